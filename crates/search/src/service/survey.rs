//! What a sweep has learned about a service and its test.

use std::collections::BTreeSet;
use std::time::Duration;

use glomers_plan::cluster_file::TEST;
use glomers_plan::test::Aim;
use glomers_protocol::NodeId;
use glomers_run::requests::PointKind;
use glomers_wire::commit_name::AFTER;
use serde::{Deserialize, Serialize};

/// What the seeds of a sweep are planned from.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Survey {
    /// How long one execution takes without faults.
    pub(crate) duration: Duration,
    /// In the order of their first occurrence.
    pub(crate) points: Vec<Point>,
    /// Why executions never overlap, if that is so.
    pub(crate) no_overlap: Option<String>,
    /// Whether the reason is a failure that the user has yet to review.
    #[serde(default)]
    pub(crate) has_clash: bool,
    /// The cases that pass without faults.
    #[serde(default)]
    pub(crate) cases: Vec<String>,
    /// Those that may have sent requests, at times that the results don't show.
    #[serde(default)]
    pub(crate) shared_cases: Vec<String>,
    /// A sentence on each cap that the probe has reached.
    #[serde(default)]
    pub(crate) caps: Vec<String>,
    /// The data on which the effect of a fault is not judged, with the reasons.
    #[serde(default)]
    pub(crate) blind_spots: Vec<String>,
    /// The hosts that have the key `state`, or that speak the protocol of a database.
    #[serde(default)]
    pub(crate) stores: BTreeSet<NodeId>,
    /// Whether no key `state` shows any of the test's writes.
    #[serde(default)]
    pub(crate) has_constant_state: bool,
}

impl Survey {
    /// Whether the test's host does work in the background. Only stacks tell its requests from
    /// those of a concurrent call.
    pub(crate) fn has_workers_in_test(&self) -> bool {
        self.points
            .iter()
            .any(|it| it.src.as_str() == TEST && it.context.owner == Owner::Background)
    }
    /// Whether a point is a request that its receiver syncs. Where no request causes a sync, any
    /// request to a host that calls no other may be a write.
    pub(crate) fn is_write(&self, point: &Point) -> bool {
        let is_sync = |other: &Point| other.kind == PointKind::Sync;
        let mut all = self.points.iter();
        if is_sync(point) || point.after_kill_of.is_some() {
            false
        } else if all.clone().any(|other| other.causes_sync) {
            point.causes_sync && all.any(|other| is_sync(other) && other.dest == point.dest)
        } else {
            all.all(|other| is_sync(other) || other.src != point.dest)
        }
    }
}

/// One kind of request or sync, at which a fault can be aimed.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Point {
    pub(crate) kind: PointKind,
    pub(crate) src: NodeId,
    pub(crate) dest: NodeId,
    /// The request's [name](glomers_wire::name).
    pub(crate) words: String,
    /// Some of its occurrences: the count of their trigger, and their time. There is at least one.
    pub(crate) occurrences: Vec<(u64, Duration)>,
    pub(crate) is_answered: bool,
    pub(crate) causes_sync: bool,
    /// The host whose kill it follows, if it occurs only during recovery.
    pub(crate) after_kill_of: Option<NodeId>,
    #[serde(default)]
    pub(crate) context: Context,
}

impl Point {
    /// The index of the occurrence that gets the first faults. In the middle of a test, there is
    /// data to lose and work left to do.
    pub(crate) fn planned_occurrence(&self) -> usize {
        self.context.writing_occurrence.unwrap_or((self.occurrences.len() - 1) / 2)
    }

    pub(crate) fn to_aim(&self) -> Aim {
        let Context { after, functions, owner, .. } = &self.context;
        let writes = after.iter().flat_map(|writes| [AFTER, writes]);
        Aim {
            request: [self.words.as_str()].into_iter().chain(writes).collect(),
            functions: functions.clone(),
            is_background: *owner != Owner::Operation,
        }
    }
}

/// On whose behalf a request is sent.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum Owner {
    /// The test's host sends it outside any operation, and its stack says nothing.
    #[default]
    Unknown,
    /// Test code sends it, with no code of the project.
    Test,
    /// A request of the test, or a marked call.
    Operation,
    /// The test has entered the project without a mark, as through a hook of an ORM.
    Unmarked,
    Background,
}

impl Owner {
    /// Whether the request is known to be one of the code under test.
    pub(crate) fn is_project(self) -> bool {
        !matches!(self, Self::Unknown | Self::Test)
    }
}

/// Where a point occurs.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Context {
    /// The case that reaches it, if the test has several.
    pub(crate) case: Option<String>,
    /// Whether any of several cases may be that one.
    #[serde(default)]
    pub(crate) is_shared: bool,
    /// If its occurrences are those of that case alone, how long the case takes.
    pub(crate) alone: Option<Duration>,
    /// How many earlier points are the same request in other cases.
    pub(crate) repetition: usize,
    /// For a commit, the writes of its transaction.
    pub(crate) after: Option<String>,
    /// The test's request that the sender is answering, if all occurrences have the same one.
    pub(crate) within: Option<String>,
    #[serde(default)]
    pub(crate) owner: Owner,
    /// What the stack of its first occurrence has: a file of test code, and functions of the
    /// project.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) test_file: Option<String>,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(crate) functions: Vec<String>,
    /// The index of an occurrence that causes a sync.
    pub(crate) writing_occurrence: Option<usize>,
    /// Whether it belongs to a handshake.
    pub(crate) is_routine: bool,
    /// Whether its case sleeps, as one does that waits for background work.
    #[serde(default)]
    pub(crate) has_sleep: bool,
    /// How long its receiver is silent before the reply, and its sender after it.
    pub(crate) silences: [Duration; 2],
}
