//! What a comparison of the data has found, and what it has left out. These types have only the
//! names of tables and fields, and never a store's values.

use std::collections::BTreeSet;
use std::fmt;

use glomers_protocol::text::{count, grouped};
use serde::{Deserialize, Serialize};

/// A table or a field that is not as it is after an operation without faults.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Difference {
    pub table: String,
    /// `None` if the number of records differs.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub field: Option<String>,
    pub deviation: Deviation,
    /// That number under the fault, and without it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub counts: Option<[usize; 2]>,
}

/// What became of the operation's usual change.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Deviation {
    Repeated,
    Missing,
    Other,
    /// A rule for noise would hide any of those.
    Unseen,
}

/// How far the data was compared after one fault.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct DataCheck {
    /// Whether any of it was compared.
    #[serde(rename = "is_compared")]
    pub is_read: bool,
    /// Why it was not compared, or only in part. The fault counts as compared only without any.
    #[serde(skip_serializing_if = "BTreeSet::is_empty")]
    pub gaps: BTreeSet<Gap>,
    #[serde(skip_serializing_if = "BTreeSet::is_empty")]
    pub ignored: BTreeSet<IgnoredData>,
    /// The request that the fault has met, if a rule for noise has cleared the fault.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub operation: Option<String>,
    /// The self-test of that request with those rules.
    #[serde(skip_serializing_if = "SelfTest::is_empty")]
    pub self_test: SelfTest,
}

/// Which changes of an operation the comparison can see.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct SelfTest {
    /// The tables to which it adds records or from which it removes some, and the updated fields.
    pub changes: BTreeSet<String>,
    /// Those that could be missing or repeated without a difference, each with the rule to blame.
    pub unseen: BTreeSet<IgnoredData>,
    /// Whether any change would give a difference if it were missing.
    pub sees_any: bool,
}

/// A reason for a limited comparison, or for none. [`Gap::sentence`] describes each.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Gap {
    NoState,
    ConstantState,
    StateFailed,
    Diverged,
    NotRepeated,
    NoReference,
    NoOperation,
    #[serde(alias = "fixture")]
    Unmarked,
    TestWentOn,
    OtherWork,
    Forgetful,
    DirectCall,
    ConcurrentRequests,
    ShortWait,
    ShortLife,
    NoVariant,
    Unseen,
}

/// A table or a field that has differed after a fault, but also does so without one.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct IgnoredData {
    pub name: String,
    pub variation: Variation,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Variation {
    Time,
    Refresh,
    Generated,
    /// A generated value that is neither a token nor a number from a sequence of the schema.
    Opaque,
    Idle,
    Pending,
}

impl Difference {
    /// `orders`, or `orders.price`.
    pub fn name(&self) -> String {
        match &self.field {
            Some(field) => format!("{}.{field}", self.table),
            None => self.table.clone(),
        }
    }

    /// What it has in common with the same difference after another fault. No record and too few
    /// records may come from different defects.
    pub fn identity(&self) -> String {
        let is_empty = matches!(self.counts, Some([0, _]));
        format!("{} {} {is_empty}", self.name(), self.deviation as u8)
    }
}

impl fmt::Display for Difference {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        let name = self.name();
        match (self.counts.map(|counts| counts.map(|it| it as u64)), self.deviation) {
            (Some([0, usual]), _) => {
                write!(formatter, "no record in `{name}`, not {}", grouped(usual))
            }
            (Some([actual, usual]), _) => {
                write!(formatter, "{} in `{name}`, not {}", count(actual, "record"), grouped(usual))
            }
            (None, Deviation::Repeated) => write!(formatter, "`{name}` has changed more than once"),
            (None, Deviation::Missing) => write!(formatter, "`{name}` is not updated"),
            (None, Deviation::Other) => write!(formatter, "`{name}` has another value"),
            (None, Deviation::Unseen) => {
                write!(formatter, "a change of `{name}` would not be noticed")
            }
        }
    }
}

impl DataCheck {
    pub fn omitted(gap: Gap) -> Self {
        Self { gaps: BTreeSet::from([gap]), ..Self::default() }
    }

    /// Records the rules that have cleared the fault, and what they hide of its operation.
    pub fn clear(&mut self, ignored: BTreeSet<IgnoredData>, mut self_test: SelfTest) {
        // These rules excuse wrong data by themselves, whatever the self-test has tried.
        let hides_damage = |it: &&IgnoredData| {
            matches!(it.variation, Variation::Opaque | Variation::Refresh | Variation::Pending)
        };
        self_test.unseen.extend(ignored.iter().filter(hides_damage).cloned());
        if !ignored.is_disjoint(&self_test.unseen) {
            self.gaps.insert(Gap::Unseen);
        }
        self.ignored.extend(ignored);
        self.self_test.changes.extend(self_test.changes);
        self.self_test.unseen.extend(self_test.unseen);
        self.self_test.sees_any |= self_test.sees_any;
    }

    /// Whether a rule has cleared the fault, although the rules hide all changes of its operation.
    pub fn is_blind(&self) -> bool {
        let has_all_stores =
            ![Gap::Forgetful, Gap::StateFailed].iter().any(|it| self.gaps.contains(it));
        let SelfTest { changes, sees_any, .. } = &self.self_test;
        self.gaps.contains(&Gap::Unseen) && has_all_stores && !changes.is_empty() && !sees_any
    }
}

impl SelfTest {
    pub fn is_empty(&self) -> bool {
        self.changes.is_empty() && self.unseen.is_empty()
    }
}

impl Gap {
    /// What is not judged, and why. `faults` is a count with its noun.
    pub fn sentence(self, faults: &str) -> String {
        let (subject, reason) = match self {
            Self::NoState => ("the data", "no host has the key `state`"),
            Self::ConstantState => ("the data", "`state` shows none of the test's writes"),
            Self::StateFailed => ("a database", "its `state` failed, or its host was down"),
            Self::Diverged => ("the data", "the run does not repeat"),
            Self::NotRepeated => ("the data", "the fault occurs only if the test goes on"),
            Self::NoReference => ("the data", "the run has several faults or executions at once"),
            Self::NoOperation => ("the data", "the test had sent no request yet, or never ended"),
            Self::Unmarked => ("the data", "the test's process called the database without a mark"),
            Self::TestWentOn => {
                ("the data", "the test got no reply from its own host, so it can't be held")
            }
            Self::OtherWork => ("the data", "the test sent other writes while it retried"),
            Self::Forgetful => ("a database", "it restarted, and is volatile or has no files"),
            Self::DirectCall => {
                ("all but repeated writes", "the test's process retried a request without a mark")
            }
            Self::ConcurrentRequests => (
                "all but repeated writes",
                "the test's concurrent requests can't be separated, or their order matters",
            ),
            Self::ShortWait => {
                ("late work", "a timeout of the test or a busy poller cut the wait short")
            }
            Self::ShortLife => ("short-lived records", "they are gone too soon for a comparison"),
            Self::NoVariant => ("wrong values", "a run with another seed does not get that far"),
            Self::Unseen => ("some changes", "a rule for noise hides them"),
        };
        format!("{subject} after {faults}: {reason}")
    }
}

impl Variation {
    /// Why it is ignored.
    pub fn reason(self) -> &'static str {
        match self {
            Self::Time => "a time that only the delay has changed",
            Self::Refresh => "a time that is only refreshed",
            Self::Generated => "varies between runs without faults",
            Self::Opaque => "varies without faults, but is neither a token nor a time",
            Self::Idle => "changes while the service is idle",
            Self::Pending => "the work of earlier requests changes it too",
        }
    }
}
