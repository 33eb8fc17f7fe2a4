//! What a fault did to a request. These types have only names, and never a store's data.

use serde::{Deserialize, Serialize};

use crate::outcome::{Deviation, Difference};

/// An operation that has changed the data, but neither once nor, if it failed, not at all.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Effect {
    /// The test's request to its application, or else to a store.
    pub operation: String,
    pub extent: Extent,
    /// Whether the test got the answer that it gets without faults.
    pub is_acknowledged: bool,
    /// In their order.
    pub writes: Vec<Write>,
    /// From the data after the operation without faults. Empty in the results of earlier versions.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub differences: Vec<Difference>,
    /// The names of the tables and fields that differ from the data before the operation.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub remains: Vec<String>,
    #[serde(default, skip_serializing_if = "Site::is_unknown")]
    pub site: Site,
}

/// Where a planned fault has met the code. The effects of one defect share some of this.
#[derive(Debug, Clone, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(default)]
pub struct Site {
    /// The name of the request.
    pub request: Option<String>,
    /// The two innermost functions of the project that have sent it.
    pub functions: Vec<String>,
    pub common_defect: Option<CommonDefect>,
}

/// A defect of direct calls that needs one decision, however many functions have it.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum CommonDefect {
    /// The call has stopped halfway, and has returned the error of its connection.
    Interruption,
    /// It has sent the same request again, which has only added records or counts.
    Retry,
}

impl Site {
    fn is_unknown(&self) -> bool {
        *self == Self::default()
    }
}

/// How much of an operation has taken effect.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Extent {
    None,
    Part,
    Twice,
    /// Its writes have happened, but the data is not the usual one.
    Other,
    /// The rules for noise hide all its changes, which take the place of the differences.
    Unseen,
}

/// A request that a store commits.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Write {
    pub name: String,
    pub outcome: WriteOutcome,
}

/// How a write compares with the run without faults.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum WriteOutcome {
    Committed,
    Repeated,
    Missing,
    /// It happens only under the fault, as a compensation does.
    Added,
}

impl Effect {
    pub fn new(
        operation: String,
        is_acknowledged: bool,
        writes: Vec<Write>,
        differences: Vec<Difference>,
        remains: Vec<String>,
    ) -> Self {
        let has = |deviation| differences.iter().any(|it| it.deviation == deviation);
        // A record that is inserted and then updated has a value that neither reading has.
        let has_write = |outcome| writes.iter().any(|write| write.outcome == outcome);
        let has_stopped = !is_acknowledged
            && has_write(WriteOutcome::Committed)
            && has_write(WriteOutcome::Missing)
            && !has_write(WriteOutcome::Added);

        let extent = if has(Deviation::Unseen) {
            Extent::Unseen
        } else if has(Deviation::Repeated) {
            Extent::Twice
        } else if remains.is_empty() {
            Extent::None
        } else if has(Deviation::Missing) || has_stopped {
            Extent::Part
        } else {
            Extent::Other
        };
        Self {
            operation,
            extent,
            is_acknowledged,
            writes,
            differences,
            remains,
            site: Site::default(),
        }
    }

    /// An operation whose `changes` are all unseen.
    pub fn unseen(operation: String, changes: impl Iterator<Item = String>) -> Self {
        let difference =
            |table| Difference { table, field: None, deviation: Deviation::Unseen, counts: None };
        Self {
            operation,
            extent: Extent::Unseen,
            is_acknowledged: true,
            writes: Vec::new(),
            differences: changes.map(difference).collect(),
            remains: Vec::new(),
            site: Site::default(),
        }
    }

    /// The effect without the tables and fields whose names are `harmless`. `None` if the rest of
    /// the data is as after the operation, or as before one that has failed.
    pub fn without(&self, is_harmless: impl Fn(&str) -> bool) -> Option<Self> {
        if self.differences.is_empty() {
            return Some(self.clone());
        }
        let Self { operation, is_acknowledged, writes, mut differences, mut remains, site, .. } =
            self.clone();
        differences.retain(|difference| !is_harmless(&difference.name()));
        remains.retain(|name| !is_harmless(name));
        let is_right = differences.is_empty() || remains.is_empty() && !is_acknowledged;
        let rest = Self::new(operation, is_acknowledged, writes, differences, remains);
        (!is_right).then_some(Self { site, ..rest })
    }

    /// Whether writes are missing although the test got its usual answer. A repetition is the same
    /// defect with any answer.
    pub fn breaks_promise(&self) -> bool {
        self.is_acknowledged && matches!(self.extent, Extent::None | Extent::Part)
    }

    /// Whether its differences say all about it. After any other, what the operation has written
    /// matters too.
    pub fn is_of_whole_operation(&self) -> bool {
        self.extent == Extent::Twice || self.breaks_promise()
    }

    /// The names of the tables and fields that differ.
    pub fn names(&self) -> impl Iterator<Item = String> {
        self.differences.iter().map(Difference::name)
    }

    /// `POST /transfer is half done`.
    pub fn headline(&self) -> String {
        let predicate = match (self.extent, self.is_acknowledged) {
            (Extent::None, true) => "is acknowledged, but has no effect",
            (Extent::None, false) => "is missing after the recovery",
            (Extent::Part, true) => "is acknowledged, but half done",
            (Extent::Part, false) => "is half done",
            (Extent::Twice, _) => "takes effect twice",
            (Extent::Other, _) => "leaves unexpected data",
            (Extent::Unseen, _) => "writes nothing that can be compared",
        };
        format!("{} {predicate}", self.operation)
    }

    /// Its writes for a report. Unless the data shows a repetition, another write with a known name
    /// may have other values, as a compensation does.
    pub fn proven_writes(&self) -> Vec<Write> {
        let mut writes = self.writes.clone();
        for write in &mut writes {
            if write.outcome == WriteOutcome::Repeated && self.extent != Extent::Twice {
                write.outcome = WriteOutcome::Added;
            }
        }
        writes
    }

    /// The names of the writes that are repeated or missing.
    pub fn wrong_writes(&self) -> impl Iterator<Item = &str> {
        use WriteOutcome::{Missing, Repeated};
        let wrong = self.writes.iter().filter(|write| matches!(write.outcome, Repeated | Missing));
        wrong.map(|write| write.name.as_str())
    }
}

impl Write {
    pub fn new(name: &str, outcome: WriteOutcome) -> Self {
        Self { name: name.to_owned(), outcome }
    }
}

impl WriteOutcome {
    /// Its name in reports and results.
    pub fn name(self) -> &'static str {
        ["committed", "repeated", "missing", "added"][self as usize]
    }
}

#[cfg(test)]
mod tests {
    use super::WriteOutcome::{Added, Committed, Missing, Repeated};
    use super::*;

    #[test]
    fn a_failed_request_that_stops_between_two_writes_of_a_record_is_half_done() {
        let extent = |is_acknowledged, outcomes: &[WriteOutcome]| {
            let writes = outcomes.iter().map(|outcome| Write::new("write", *outcome)).collect();
            let (table, field) = ("files".to_owned(), Some("path".to_owned()));
            let value = Difference { table, field, deviation: Deviation::Other, counts: None };
            Effect::new("POST /".into(), is_acknowledged, writes, vec![value], vec!["files".into()])
                .extent
        };
        assert_eq!(extent(false, &[Committed, Missing]), Extent::Part);
        assert_eq!(extent(false, &[Committed, Missing, Added]), Extent::Other);
        assert_eq!(extent(true, &[Committed, Missing]), Extent::Other);
    }

    #[test]
    fn a_report_calls_a_write_repeated_only_if_the_data_shows_that() {
        for (deviation, expected) in [(Deviation::Repeated, Repeated), (Deviation::Other, Added)] {
            let (table, field) = ("accounts".to_owned(), Some("balance".to_owned()));
            let differences = vec![Difference { table, field, deviation, counts: None }];
            let (writes, remains) = (vec![Write::new("UPDATE", Repeated)], vec!["accounts".into()]);
            let effect = Effect::new("POST /".into(), true, writes, differences, remains);
            assert_eq!(effect.proven_writes(), [Write::new("UPDATE", expected)]);
        }
    }
}
