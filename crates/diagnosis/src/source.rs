//! A line of the user's code.

use std::fmt;

use glomers_check::Value;
use serde::{Deserialize, Serialize};

/// A line in the project. It displays as `worker.py:18, in credit`. Its text is not escaped.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct SourceLine {
    /// The path from the root of the project.
    pub file: String,
    /// The first line is 1.
    pub line: u32,
    /// The name of its function, if that is known.
    #[serde(default)]
    pub function: Option<String>,
    /// The statement that begins there, without credentials.
    pub text: String,
}

impl SourceLine {
    /// Whether both are the same line.
    pub fn is_at(&self, other: &Self) -> bool {
        (&self.file, self.line) == (&other.file, other.line)
    }

    pub(crate) fn to_value(&self) -> Value {
        Value::record([
            ("file", Value::string(&self.file)),
            ("line", u64::from(self.line).into()),
            ("function", self.function.as_ref().map_or(Value::Nil, Value::string)),
            ("text", Value::string(&self.text)),
        ])
    }
}

impl fmt::Display for SourceLine {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(formatter, "{}:{}", self.file, self.line)?;
        self.function.iter().try_for_each(|function| write!(formatter, ", in {function}"))
    }
}
