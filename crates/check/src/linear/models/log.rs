//! A log to which items are appended, and which is read as a whole.

mod monitor;

use std::fmt;

use self::monitor::LogMonitor;
use super::stack::{self, Stack};
use crate::Value;
use crate::linear::{Call, Effect, Model, Monitor, Unsuitable};
use crate::wording::Json;

/// An append-only log: `:append` adds its value at the end, and `:read` or `:get` returns the whole
/// log, as a vector of the items or, if they are strings, as their concatenation. A `:put` or
/// `:write` replaces the log with one item.
///
/// ```
/// use glomers_check::linear::{Linearizability, models::Log};
/// use glomers_check::{History, Validity, check};
/// let history = History::from_edn(
///     "{:type :invoke, :process 0, :f :append, :value 1}
///      {:type :ok,     :process 0, :f :append, :value 1}
///      {:type :invoke, :process 0, :f :append, :value 2}
///      {:type :ok,     :process 0, :f :append, :value 2}
///      {:type :invoke, :process 0, :f :read, :value nil}
///      {:type :ok,     :process 0, :f :read, :value [2 1]}",
/// )?;
/// assert_eq!(check(&history, Linearizability::new(Log)).validity, Validity::Invalid);
/// # Ok::<(), glomers_check::HistoryError>(())
/// ```
///
/// If all items are distinct, or only a few repeat, a history is decided in linear time. Other
/// histories are left to a search.
#[derive(Clone, Copy, Debug, Default)]
pub struct Log;

/// What an operation does to a log.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum LogAction {
    /// Adds this item.
    Append(Value),
    /// Replaces all items with this one.
    Put(Value),
    /// Sees all items.
    Read(Value),
}

/// The items of a log, in order.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct LogState(Stack);

impl LogState {
    fn looks_like(&self, seen: &Value) -> bool {
        match seen {
            Value::Nil => self.0.len() == 0,
            Value::String(text) => {
                let mut rest = text.as_str();
                let all = self.0.iter().all(|item| {
                    let before = item.as_str().and_then(|item| rest.strip_suffix(item));
                    rest = before.unwrap_or(rest);
                    before.is_some()
                });
                all && rest.is_empty()
            }
            _ => seen.as_sequence().is_some_and(|items| {
                items.len() == self.0.len() && items.iter().rev().eq(self.0.iter())
            }),
        }
    }
}

impl fmt::Display for LogState {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mut items: Vec<&Value> = self.0.iter().collect();
        items.reverse();
        formatter.write_str("[")?;
        for (index, item) in items.into_iter().enumerate() {
            let blank = if index == 0 { "" } else { " " };
            write!(formatter, "{blank}{item}")?;
        }
        formatter.write_str("]")
    }
}

impl Model for Log {
    type State = LogState;
    type Action = LogAction;

    fn initial(&self) -> LogState {
        LogState::default()
    }

    fn action(&self, call: &Call<'_>) -> Result<Option<LogAction>, Unsuitable> {
        let begin = call.begin();
        match (begin.f.as_str(), call) {
            ("put" | "write", Call::Ok { .. } | Call::Unknown { .. }) => {
                Ok(Some(LogAction::Put(begin.value.clone())))
            }
            ("append", Call::Ok { .. } | Call::Unknown { .. }) => {
                Ok(Some(LogAction::Append(begin.value.clone())))
            }
            ("read" | "get", Call::Ok { end, .. }) => Ok(Some(LogAction::Read(end.value.clone()))),
            ("append" | "put" | "write" | "read" | "get", _) => Ok(None),
            _ => Err(Unsuitable::function(begin, "a log supports append, put and read")),
        }
    }

    fn step(&self, state: &LogState, action: &LogAction) -> Option<LogState> {
        match action {
            LogAction::Read(seen) => state.looks_like(seen).then(|| state.clone()),
            LogAction::Put(item) => Some(LogState(Stack::default().push(item))),
            LogAction::Append(item) => Some(LogState(state.0.push(item))),
        }
    }

    fn describe_action(&self, action: &LogAction) -> String {
        match action {
            LogAction::Put(item) => format!("put {item}"),
            LogAction::Append(item) => format!("append {item}"),
            LogAction::Read(seen) => format!("read {seen}"),
        }
    }

    fn narrate(&self, action: &LogAction) -> Option<String> {
        Some(match action {
            LogAction::Put(item) => format!("wrote {}", Json(item)),
            LogAction::Append(item) => format!("appended {}", Json(item)),
            LogAction::Read(Value::Nil) => "found no value".to_owned(),
            LogAction::Read(seen) => format!("read {}", Json(seen)),
        })
    }

    fn effect(&self, action: &LogAction) -> Effect {
        match action {
            LogAction::Read(_) => Effect::Reads,
            LogAction::Put(_) => Effect::Overwrites,
            LogAction::Append(_) => Effect::Changes,
        }
    }

    fn is_refutable(&self, action: &LogAction) -> bool {
        matches!(action, LogAction::Read(_))
    }

    fn state_bytes(&self, _: &LogState) -> usize {
        size_of::<LogState>() + stack::ITEM_BYTES
    }

    fn monitor(&self) -> Option<Box<dyn Monitor<LogAction>>> {
        Some(Box::new(LogMonitor))
    }
}
