//! The names that recorders use for fields, functions and outcomes.

use compact_str::CompactString;

use super::{LayoutOptions, Role, TimeUnit};
use crate::formats::record::text_of;
use crate::{OperationKind, Value};

/// A name in lower case, without `-`, `_` and spaces.
pub(crate) fn letters(name: &str) -> CompactString {
    let letters = name.chars().filter(|letter| !matches!(letter, '-' | '_' | ' '));
    letters.map(|letter| letter.to_ascii_lowercase()).collect()
}

/// The fields of Jepsen's entries.
pub(super) const JEPSEN: [(Role, &str); 8] = [
    (Role::Index, "index"),
    (Role::Type, "type"),
    (Role::Process, "process"),
    (Role::Function, "f"),
    (Role::Key, "key"),
    (Role::Value, "value"),
    (Role::Error, "error"),
    (Role::Time, "time"),
];

/// Fields that checkers look up by name.
pub(super) const READ_BY_CHECKERS: [&str; 3] = ["final?", "exception", "process-name"];

/// The role that the name of a field suggests.
pub(crate) fn role(field: &str) -> Option<Role> {
    if let Some((outer, inner)) = field.split_once('.')
        && let Some(outer @ (Role::Input | Role::Output)) = role(outer)
    {
        return role(inner).map(|inner| if inner == Role::Value { outer } else { inner });
    }
    Some(match &*letters(field) {
        "index" => Role::Index,
        "type" => Role::Type,
        "process" | "client" | "clientid" | "worker" | "workerid" | "thread" | "threadid" => {
            Role::Process
        }
        "f" | "op" | "operation" | "function" => Role::Function,
        "key" | "k" | "register" => Role::Key,
        "value" | "val" => Role::Value,
        "input" | "args" | "arg" | "argument" => Role::Input,
        "output" | "result" | "response" => Role::Output,
        "expected" | "expect" | "expectedvalue" | "old" | "oldvalue" | "from" => Role::Expected,
        "new" | "newvalue" | "update" | "desired" | "to" => Role::New,
        "status" | "outcome" | "httpstatus" | "httpstatuscode" | "statuscode" | "httpcode" => {
            Role::Outcome
        }
        "ok" | "success" | "succeeded" | "successful" => Role::Success,
        "timedout" | "timeout" | "unknown" | "indeterminate" => Role::TimedOut,
        "applied" | "swapped" | "acquired" => Role::Applied,
        "found" | "exists" => Role::Found,
        "error" | "err" => Role::Error,
        name => return time_role(split_unit(name).0),
    })
}

/// The role of a name such as `start`, `start_time` or `invoked_at`.
fn time_role(name: &str) -> Option<Role> {
    const SUFFIXES: [&str; 8] = ["", "ed", "time", "ts", "timestamp", "at", "edat", "dat"];
    if matches!(name, "time" | "timestamp" | "ts") {
        return Some(Role::Time);
    }
    SUFFIXES.iter().find_map(|suffix| match name.strip_suffix(suffix)? {
        "call" | "start" | "begin" | "invoke" | "invocation" => Some(Role::Call),
        "return" | "end" | "finish" | "complete" | "completion" | "response" => Some(Role::Return),
        "duration" | "latency" | "elapsed" | "took" => Some(Role::Duration),
        _ => None,
    })
}

/// The unit at the end of a field's name.
pub(super) fn unit(field: &str) -> Option<TimeUnit> {
    let name = letters(field);
    let (rest, unit) = split_unit(&name);
    // In an unknown name such as `status`, the last letters are not a unit.
    let is_separate =
        field.rsplit_once(['_', '-', ' ']).is_some_and(|(start, _)| letters(start) == rest);
    unit.filter(|_| is_separate || time_role(rest).is_some())
}

fn split_unit(name: &str) -> (&str, Option<TimeUnit>) {
    const UNITS: [(&[&str], TimeUnit); 4] = [
        (&["ns", "nanos", "nano"], TimeUnit::Nanoseconds),
        (&["us", "micros"], TimeUnit::Microseconds),
        (&["ms", "millis"], TimeUnit::Milliseconds),
        (&["seconds", "secs", "sec", "s"], TimeUnit::Seconds),
    ];
    let split = |(suffixes, unit): &(&[&str], TimeUnit)| {
        Some((suffixes.iter().find_map(|suffix| name.strip_suffix(suffix))?, Some(*unit)))
    };
    UNITS.iter().find_map(split).filter(|_| time_role(name).is_none()).unwrap_or((name, None))
}

/// What a function does, as far as the layout depends on it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Class {
    /// Returns a value, and has no argument.
    Read,
    /// Stores its argument.
    Write,
    /// A compare-and-set.
    Cas,
    /// Acquires or releases a lock.
    Lock,
    Delete,
    /// Changes something else, and needs no argument.
    Update,
    Other,
}

impl Class {
    pub(super) fn of(function: &str, options: &LayoutOptions) -> Self {
        let usual = options.functions.iter().find(|(found, _)| found == function);
        match &*letters(usual.map_or(function, |(_, usual)| usual)) {
            "read" | "get" | "load" | "fetch" | "dequeue" | "generate" => Self::Read,
            "write" | "put" | "set" | "store" | "add" | "append" | "enqueue" | "broadcast" => {
                Self::Write
            }
            "cas" | "compareandset" | "compareandswap" => Self::Cas,
            "acquire" | "release" | "lock" | "unlock" => Self::Lock,
            "delete" | "del" | "remove" => Self::Delete,
            "increment" | "inc" | "incr" | "increase" => Self::Update,
            _ => Self::Other,
        }
    }

    pub(super) fn is_update(self) -> bool {
        !matches!(self, Self::Read | Self::Other)
    }

    /// Whether a result of false means that nothing changed.
    pub(super) fn is_conditional(self) -> bool {
        matches!(self, Self::Cas | Self::Lock)
    }
}

/// The type of an entry.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum EntryType {
    Kind(OperationKind),
    /// A completion whose outcome is in its other fields, like that of a whole operation.
    Return,
}

impl EntryType {
    pub(super) const INVOKE: Self = Self::Kind(OperationKind::Invoke);

    pub(crate) fn of(value: &Value) -> Option<Self> {
        // In Porcupine's events, false is a call and true is a return.
        if let Some(is_return) = value.as_bool() {
            return Some(if is_return { Self::Return } else { Self::INVOKE });
        }
        let name = text_of(value)?;
        OperationKind::from_name(name).map(Self::Kind).or_else(|| match &*letters(name) {
            "call" | "request" => Some(Self::INVOKE),
            "return" | "response" => Some(Self::Return),
            name => OperationKind::from_name(name).map(Self::Kind),
        })
    }
}

/// The meaning of an outcome word.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Word {
    Ended(OperationKind),
    NotFound,
}

impl Word {
    pub(super) fn of(value: &Value) -> Option<Self> {
        Some(match &*letters(text_of(value)?) {
            "ok" | "success" | "succeeded" | "committed" => Self::Ended(OperationKind::Ok),
            "fail" | "failed" | "failure" | "aborted" | "mismatch" | "preconditionfailed" => {
                Self::Ended(OperationKind::Fail)
            }
            // An error does not prove that nothing happened.
            "info" | "unknown" | "error" | "timeout" | "timedout" | "indeterminate" | "pending"
            | "unavailable" => Self::Ended(OperationKind::Info),
            "notfound" | "keynotfound" | "keydoesnotexist" => Self::NotFound,
            _ => return None,
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_count_whatever_their_case() {
        for field in ["ClientId", "client_id", "client-id", "CLIENTID", "Input.Client"] {
            assert_eq!(role(field), Some(Role::Process), "{field}");
        }
        assert_eq!([role("client.id"), role("Output.Value")], [None, Some(Role::Output)]);
    }

    #[test]
    fn a_name_may_state_its_unit() {
        for (field, expected, expected_unit) in [
            ("start_ts", Some(Role::Call), None),
            ("startTimeMs", Some(Role::Call), Some(TimeUnit::Milliseconds)),
            ("time_ns", Some(Role::Time), Some(TimeUnit::Nanoseconds)),
            ("elapsed_s", Some(Role::Duration), Some(TimeUnit::Seconds)),
            ("t0_us", None, Some(TimeUnit::Microseconds)),
            ("items", None, None),
        ] {
            assert_eq!((role(field), unit(field)), (expected, expected_unit), "{field}");
        }
    }
}
