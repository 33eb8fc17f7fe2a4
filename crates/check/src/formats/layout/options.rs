//! The parts of a layout that the caller can set.

use std::fmt;
use std::str::FromStr;

use crate::Name;

/// What a field of a record means.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
#[non_exhaustive]
pub enum Role {
    /// The position of an entry in the history.
    Index,
    /// Whether an entry is an invocation, or how its operation ended.
    Type,
    /// The client.
    Process,
    /// The function, such as `read`.
    Function,
    /// The key of the object that the operation accesses.
    Key,
    /// The argument of a write, and the result of a read.
    Value,
    /// The argument.
    Input,
    /// The result.
    Output,
    /// Either the result, or an outcome word such as `ok`.
    Reply,
    /// The value that a compare-and-set expects.
    Expected,
    /// The value that a compare-and-set writes.
    New,
    /// A word for the outcome, or an HTTP status.
    Outcome,
    /// False if the operation was not acknowledged, so that its outcome is unknown.
    Success,
    /// True if the client gave up.
    TimedOut,
    /// False if a compare-and-set or a lock was refused.
    Applied,
    /// False if a read found nothing.
    Found,
    /// The error.
    Error,
    /// The time of an entry.
    Time,
    /// The time at which a whole operation began.
    Call,
    /// The time at which a whole operation ended.
    Return,
    /// The time between call and return.
    Duration,
    /// Nothing: the field is not read.
    Ignore,
}

/// The unit of a time.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum TimeUnit {
    /// `s`
    Seconds,
    /// `ms`
    Milliseconds,
    /// `us`
    Microseconds,
    /// `ns`
    Nanoseconds,
}

/// What decides the order of entries.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Order {
    /// Their position in the file. Their times are ignored.
    Lines,
    /// Their times.
    Time,
}

/// A word that is not the name of a role, a unit or an order.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{found:?} is not one of {}", .expected.join(", "))]
pub struct UnknownName {
    found: String,
    expected: Vec<&'static str>,
}

/// Gives each variant the name that command lines and reports use.
macro_rules! named {
    ($type:ty { $($variant:ident $name:literal),* $(,)? }) => {
        impl $type {
            /// The name on the command line and in reports.
            pub fn name(self) -> &'static str {
                match self { $(Self::$variant => $name),* }
            }
        }

        impl FromStr for $type {
            type Err = UnknownName;

            fn from_str(text: &str) -> Result<Self, UnknownName> {
                match text {
                    $($name => Ok(Self::$variant),)*
                    _ => Err(UnknownName { found: text.to_owned(), expected: vec![$($name),*] }),
                }
            }
        }
    };
}

named!(Role {
    Index "index", Type "type", Process "process", Function "function", Key "key", Value "value",
    Input "input", Output "output", Reply "reply", Expected "expected", New "new",
    Outcome "outcome", Success "success", TimedOut "timed-out", Applied "applied", Found "found",
    Error "error", Time "time", Call "call", Return "return", Duration "duration", Ignore "ignore",
});
named!(TimeUnit { Seconds "s", Milliseconds "ms", Microseconds "us", Nanoseconds "ns" });
named!(Order { Lines "lines", Time "time" });

impl Role {
    pub(crate) fn is_time(self) -> bool {
        matches!(self, Self::Time | Self::Call | Self::Return | Self::Duration)
    }
}

/// The parts of a [`Layout`](super::Layout) that are given rather than inferred. They are displayed
/// as options of `glomers check`.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct LayoutOptions {
    /// The meaning of fields. A nested field is written as `Input.Value`.
    pub fields: Vec<(Role, Name)>,
    /// The unit of time fields whose names do not include one.
    pub time_unit: Option<TimeUnit>,
    /// What decides the order of entries.
    pub order: Option<Order>,
    /// The file's names of functions, each with the usual name. They are used to distinguish reads
    /// from writes; the operations keep the file's names.
    pub functions: Vec<(Name, Name)>,
    /// Whether a client stays one process even if that puts operations of different clients with
    /// equal times in an arbitrary order. Set it for checkers that ignore real time.
    pub keeps_sessions: bool,
}

impl LayoutOptions {
    pub(super) fn field(role: Role, name: &Name) -> Self {
        Self { fields: vec![(role, name.clone())], ..Self::default() }
    }

    /// These options, extended by a choice.
    pub(super) fn and(&self, choice: &Self) -> Self {
        Self {
            fields: [&self.fields[..], &choice.fields].concat(),
            time_unit: choice.time_unit.or(self.time_unit),
            order: choice.order.or(self.order),
            ..self.clone()
        }
    }

    /// The role that was given to this field.
    pub(crate) fn role_of(&self, field: &str) -> Option<Role> {
        self.fields.iter().find(|(_, name)| name == field).map(|(role, _)| *role)
    }
}

impl fmt::Display for LayoutOptions {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        let fields: Vec<String> =
            self.fields.iter().map(|(role, name)| format!("{}={name}", role.name())).collect();
        let options = [
            (!fields.is_empty()).then(|| format!("--fields {}", fields.join(","))),
            self.time_unit.map(|unit| format!("--time-unit {}", unit.name())),
            self.order.map(|order| format!("--order {}", order.name())),
        ];
        formatter.write_str(&options.into_iter().flatten().collect::<Vec<_>>().join(" "))
    }
}
