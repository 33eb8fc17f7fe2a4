//! Fault scripts: which fault happens, when, and for how long.
//!
//! ```text
//! # A leader that is cut off, and a follower that dies meanwhile.
//! at 2s for 4s      cut n1 from n2, n3
//! at 4s             kill n2; at 4.5s pause n3
//! when n1 sends append_entries 10 times, after 50ms for 1s   kill n1
//! at 8s             heal
//! ```
//!
//! A run with random faults records them in this format, so that they can be replayed, edited and
//! shrunk.
//!
//! A script from a file is parsed once, when its plan is checked. From then on it is a list of
//! statements, which searches construct and edit, and which is printed only to be stored or shown.
//!
//! - `statement`, `fault` and `links`: the values;
//! - `context`: checks statements against a plan;
//! - `words` and `parse`: read a text; `print`: writes one;
//! - `length`: the time limit that a script needs.

mod context;
mod fault;
pub mod length;
pub mod links;
mod parse;
mod print;
mod statement;
mod words;

use std::fmt;
use std::sync::Arc;

use glomers_protocol::NodeId;
use serde::{Deserialize, Deserializer, Serialize, Serializer};

use self::context::Context;
pub use self::fault::{ConnectionFault, DiskFault, Fault, NthMessage};
pub use self::links::BadLinks;
pub use self::statement::{Selector, Start, Statement, Trigger, TriggerEvent, remove};
use crate::Plan;
use crate::document::Mistake;

/// A one-line description of scripts.
pub const DOC: &str = "a file that lists faults and their times, for --nemesis-script FILE";

/// The language of scripts, for `glomers explain`.
pub const EXPLANATION: &str = r#"
Each statement has a start, an optional duration, and a fault. A statement ends
at a newline or a semicolon, and `#` starts a comment.

  at 2s for 4s    cut n1 from n2, n3
  at 4s           kill n2; at 4.5s pause n3
  at 8s           heal
  when n1 sends append_entries 10 times, after 50ms for 1s   kill n1

Start
  at TIME                     this long after the workload starts; list these
                              statements in order of time
  when NODE sends TYPE        the first time after the workload starts that the
  when NODE receives TYPE     node sends or receives a message of this type,
  when NODE logs "TEXT"       logs a line that contains the text, or begins a
  when NODE syncs             sync. Add `3 times` for the third time, and
                              `after TIME` for a delay. Each fires once.
  when api requests "insert into" from db
  when db answers "insert into" from api
                              the same for a request over TCP or UDP, or for
                              its reply, while that is in flight. Give its
                              first words, such as "PUT /users/*".
  when api requests point "UPDATE accounts" from db
                              the same by the name that a sweep reports, which
                              also selects prepared statements and scripts
  when api requests "SADD" from db with retries
                              fire again at each retry of that request, up to
                              10 times within 20 s
Duration
  for TIME                    without this, the fault lasts until `heal` or the
                              time limit

Faults
  cut n1, n2 from n3          drop messages between the two groups
  cut n1 to n2 and n2 to n3   drop messages in these directions
  lose 20%                    drop messages between nodes at random
  lose 20% on n1 to n2        drop messages on these links at random
  lose message 2 from n1 to n2
                              drop the second message sent during the fault
  delay message 2 from n1 to n2 by 1s
                              delay that message instead. In both statements,
                              one end may be a built-in service.
  slow n1 by 200ms            delay messages to and from these nodes
  delay n1 to n2 by 200ms     delay messages in this direction
  hold n1 to n2               keep messages until the fault ends; then they
                              arrive, even if the link is cut
  hold n1 to n2 once          keep only the next message
  duplicate 10% within 1s     deliver messages twice, up to 1 s apart
  reorder 10% within 1s       delay messages at random, by up to 1 s
  kill n1, n2                 kill nodes; they restart when the fault ends
  pause n1                    pause nodes; they resume when the fault ends
  skew n1 by -5s              set the time of day back (or ahead, with +5s); it
                              jumps to the true time when the fault ends
  stall n1 at write(state)    hold the next thread that is about to write to
                              this file, or to `stdout` or a `socket`. Other
                              calls work too: fsync(state), rename(). Add
                              `hit 2` for its second such call without a wait.
  stall n1 at 0x4a3f:9f3a01c2 the same at an instruction of one build, as a run
                              has recorded it. `store 1` moves on to just after
                              the first store of the function that it calls.
                              `worker` spares the thread that reads stdin.
  stall syncs on n1           no fsync returns until the fault ends
  fail syncs on n1            each fsync fails with EIO
  fail write 2 on n1          the second write to the node's files during the
                              fault fails with ENOSPC
  fail change on n1           the next call that creates, renames, removes or
                              resizes one of its files fails with EIO
  reset n1                    reset the TCP connections of these nodes
  reset n1 from n2            reset only those between the two groups
  reset this connection       reset only that of `requests` or `answers`. A
                              run records it by number: `reset connection 7`.
  hold replies on this connection
                              keep its replies (or `requests`) until the fault
                              ends, or the client gives up waiting
  deploy api                  send SIGTERM to these servers, and restart them
                              when they exit; kill them when the fault ends
  deploy db-1 with program=v2 the same, and restart them with this value of
                              `vary.program`, if `rolling.program` allows it
  run compact on db-1         run the command `operator.compact` of the cluster
                              file; the fault ends when the command does
  n4 joins                    add a new node to the cluster
  n2 leaves                   remove a node from the cluster permanently
  heal                        end all faults

Specify nodes by name or as `all`. After `from` and `to`, `others` also works.
Times need a unit: ns, us, ms, s, min or h. TEXT is a JSON string. `logs`,
`syncs`, `skew`, `stall`, `fail` and `reset` need virtual time.

Every run with faults writes them to faults.txt in its directory, in this
language, so you can replay, edit and reduce the faults of a random run.
"#;

/// The faults that a plan lists, or that a run has injected. It displays, and is stored, as text.
#[derive(Debug, Clone)]
pub struct FaultScript(Form);

#[derive(Debug, Clone)]
enum Form {
    /// The meaning of a text depends on its plan: `all` stands for the plan's nodes.
    Unparsed(String),
    /// The text is stored as it was written, with its comments.
    Parsed {
        text: String,
        statements: Arc<[Statement]>,
    },
    Constructed(Arc<[Statement]>),
}

impl FaultScript {
    /// A script that `CheckedPlan::new` will parse for its plan.
    pub fn from_text(text: impl Into<String>) -> Self {
        Self(Form::Unparsed(text.into()))
    }

    /// A script with these statements.
    pub fn new(statements: impl Into<Arc<[Statement]>>) -> Self {
        Self(Form::Constructed(statements.into()))
    }

    /// Its statements. `None` for a text whose plan has not been checked.
    pub fn statements(&self) -> Option<&[Statement]> {
        match &self.0 {
            Form::Unparsed(_) => None,
            Form::Parsed { statements, .. } | Form::Constructed(statements) => Some(statements),
        }
    }

    /// Whether its text is empty.
    pub fn is_empty(&self) -> bool {
        match &self.0 {
            Form::Unparsed(text) | Form::Parsed { text, .. } => text.is_empty(),
            Form::Constructed(statements) => statements.is_empty(),
        }
    }
}

impl Plan {
    /// Checks its script, and returns the statements. A text is parsed only the first time.
    pub fn check_script(&mut self) -> Result<&[Statement], Mistake> {
        let context = Context::of(self);
        let Some(FaultScript(form)) = &mut self.nemesis_script else { return Ok(&[]) };
        match form {
            Form::Unparsed(text) => {
                let statements = parse::statements(text, context)?.into();
                *form = Form::Parsed { text: std::mem::take(text), statements };
            }
            Form::Parsed { statements, .. } | Form::Constructed(statements) => {
                context.check(statements)?;
            }
        }
        Ok(self.nemesis_script.as_ref().and_then(FaultScript::statements).unwrap_or_default())
    }

    /// Parses its script again, after its cluster file has been replaced. A script that does not
    /// fit the new file stays text.
    pub fn reparse_script(&mut self) -> Result<(), Mistake> {
        if let Some(script) = &mut self.nemesis_script {
            *script = FaultScript::from_text(script.to_string());
        }
        self.check_script().map(drop)
    }
}

/// The statement that an entry of a history quotes, if the text is one.
pub fn parse_quoted(text: &str, nodes: &[NodeId], drivers: &[NodeId]) -> Option<Statement> {
    parse::statements(text, Context::of_hosts(nodes.to_vec(), drivers.to_vec())).ok()?.pop()
}

impl fmt::Display for FaultScript {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        match &self.0 {
            Form::Unparsed(text) | Form::Parsed { text, .. } => formatter.write_str(text),
            Form::Constructed(statements) => {
                statements.iter().try_for_each(|statement| writeln!(formatter, "{statement}"))
            }
        }
    }
}

/// Scripts are equal if they are stored as the same text.
impl PartialEq for FaultScript {
    fn eq(&self, other: &Self) -> bool {
        match (&self.0, &other.0) {
            (Form::Constructed(own), Form::Constructed(other)) => own == other,
            _ => self.to_string() == other.to_string(),
        }
    }
}

impl Serialize for FaultScript {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.serialize_str(&self.to_string())
    }
}

/// Any text is accepted, so that a run opens even if this version rejects its script.
impl<'de> Deserialize<'de> for FaultScript {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        String::deserialize(deserializer).map(Self::from_text)
    }
}

#[cfg(test)]
mod tests;
