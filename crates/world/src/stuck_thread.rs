//! Where a thread of a program under virtual time is stuck.

use std::fmt;

use glomers_protocol::text::excerpt;

/// How many functions of a stack are kept.
const MAX_FRAMES: usize = 16;
/// How much of a name is kept, in characters. Those of C++ functions can have thousands.
const NAME_CHARS: usize = 120;

/// A thread that makes no progress. It displays as ``thread 5000001 (node), in `main.retry` ``.
///
/// All text in it is escaped and shortened: it can be printed on a terminal.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct StuckThread {
    /// Its id and name: `thread 5000001 (node)`.
    pub name: String,
    /// Its function and the callers, as far as they are known.
    pub stack: Vec<String>,
    /// Its last trapped system calls, oldest first.
    pub last_calls: Vec<&'static str>,
}

impl StuckThread {
    pub(crate) fn of(thread: &glomers_lockstep::StuckThread) -> Self {
        let shortened = |name: &String| excerpt(name.as_bytes(), NAME_CHARS);
        Self {
            name: shortened(&thread.name),
            stack: thread.stack.iter().take(MAX_FRAMES).map(shortened).collect(),
            last_calls: thread.last_calls.clone(),
        }
    }

    /// Its stack and its last calls, with a line break before each line. Empty if nothing is known
    /// but its function.
    pub fn details(&self) -> String {
        let mut text = String::new();
        if self.stack.len() > 1 {
            text += &format!("\nThe stack of {}:\n    {}", self.name, self.stack.join("\n    "));
        }
        if !self.last_calls.is_empty() {
            text += &format!("\nThe thread's last system calls: {}.", self.last_calls.join(", "));
        }
        text
    }
}

impl fmt::Display for StuckThread {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str(&self.name)?;
        self.stack.first().map_or(Ok(()), |function| write!(formatter, ", in `{function}`"))
    }
}
