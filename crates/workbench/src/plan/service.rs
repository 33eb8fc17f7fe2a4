//! What a sweep has learned about a service and its test, and how a seed judges that test.

use std::time::Duration;

use glomers_protocol::NodeId;
use serde::{Deserialize, Serialize};

use super::batch::{Batch, Sequence, Target};
use super::cases::CaseResult;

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
    #[serde(default)]
    pub(crate) sequence: Sequence,
    /// A sentence on each cap that the probe has reached.
    #[serde(default)]
    pub(crate) caps: Vec<String>,
    /// The data on which the effect of a fault is not judged, with the reasons.
    #[serde(default)]
    pub(crate) blind_spots: Vec<String>,
}

impl Survey {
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
    /// The request's [name](crate::run::requests::name).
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
    /// The index of an occurrence that causes a sync.
    pub(crate) writing_occurrence: Option<usize>,
    /// Whether it belongs to a handshake, or to a fixture that all cases have.
    pub(crate) is_routine: bool,
    /// Whether it belongs to a handshake that occurs only once.
    #[serde(default)]
    pub(crate) is_only_handshake: bool,
    /// Whether its case sleeps, as one does that waits for background work.
    #[serde(default)]
    pub(crate) has_sleep: bool,
    /// How long its receiver is silent before the reply, and its sender after it.
    pub(crate) silences: [Duration; 2],
    /// How a batch finds its planned occurrence.
    pub(crate) target: Option<Target>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum PointKind {
    Request,
    Datagram,
    /// A sync of the receiver, after the request.
    Sync,
}

/// A rule that a sweep adds to those of a cluster file's `[test]`.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum TestRule {
    /// An execution may fail at a request that a fault breaks, but one must pass after recovery.
    Lenient,
    /// The test is known not to retry a lost request, or its retries are lost too.
    Fragile,
    /// The test is known to print TAP without a plan.
    Unplanned,
    /// The fault may outlast the test's retries and deadlines.
    Outage,
    /// In revision 5: the test is known to fail while this outage lasts.
    GivesUp,
    /// In revision 5: a failed execution is known to leave nothing harmful behind.
    Independent,
    /// The run only observes, and ends without recovery and check.
    Probe,
    /// The operations end as soon as the listed ones and the script are done.
    EndsEarly,
    /// No server has met the fault, so no execution has to show their recovery.
    NoRecovery,
    /// Each execution runs only this case.
    Only(String),
    /// The whole suite runs, but the fault is aimed at this case.
    AimsAt(String),
    /// The sweep, and not the user, lets executions overlap. One takes this long without faults.
    MayOverlap(Duration),
    /// This is the hash of an error that a case gets without faults, or of an entry that a case
    /// logs although it passes.
    Expects(u32),
    /// This is the hash of a message with which a case reports a failed request.
    Honest(u32),
    /// The ruling on a failure, in a plan that an earlier version has stored. A replay follows it,
    /// in order to have the recorded history. A regression test does not.
    Ruled(CaseResult),
    /// From the first time on, the test and its clocks stand still for the second time.
    Held(Duration, Duration),
    /// Its clocks keep running meanwhile.
    ClocksRun,
    /// The test's write with this index is lost.
    LosesWrite(u64),
    /// So are all its later writes, until the execution ends.
    StaysCutOff,
    /// From this time on, the test gets no answer, until the execution ends.
    CutOff(Duration),
    /// An execution has this timeout instead of the file's.
    Timeout(Duration),
    /// At this time, the key `state` reads the data of this host.
    ReadsState(Duration, NodeId),
    /// The run stops at this time, even during an execution.
    EndsAt(Duration),
    /// This number changes the seeds of the programs, but not those of the network and the faults.
    Reseeded(u32),
    /// The run aims these faults, and executes the test as often as they need.
    Batch(Batch),
    /// Each case of an execution may have a fault. So the test stands still while a server
    /// restarts, and the traffic is divided at the likely boundaries of the cases.
    FaultPerCase,
}

impl TestRule {
    pub(crate) fn batch(&self) -> Option<&Batch> {
        if let Self::Batch(batch) = self { Some(batch) } else { None }
    }

    /// The case that the run is about.
    pub(crate) fn case(&self) -> Option<&String> {
        if let Self::Only(case) | Self::AimsAt(case) = self { Some(case) } else { None }
    }

    /// Whether it describes one version of the test, so that it is outdated after an edit.
    pub(crate) fn is_learned(&self) -> bool {
        matches!(
            self,
            Self::Fragile | Self::Unplanned | Self::Expects(_) | Self::Honest(_) | Self::Ruled(_)
        )
    }

    /// Its key in the completions of a history, if they have it.
    pub(crate) fn key(&self) -> Option<&'static str> {
        Some(match self {
            Self::Lenient => "lenient?",
            Self::Fragile => "fragile?",
            Self::Outage => "outage?",
            Self::GivesUp => "gives-up?",
            Self::Independent => "independent?",
            Self::Probe => "probe?",
            _ => return None,
        })
    }
}

/// FNV-1a. Plans store these hashes, so the function must never change.
pub(crate) fn stable_hash(text: &str) -> u32 {
    text.bytes().fold(0x811c_9dc5, |hash, byte| (hash ^ u32::from(byte)).wrapping_mul(0x0100_0193))
}
