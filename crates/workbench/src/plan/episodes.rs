//! Attacks on a recovering cluster, as a sweep plans them.
//!
//! They name no node. The run casts the nodes, because only it knows which one leads.

use std::fmt;
use std::time::Duration;

use serde::{Deserialize, Serialize};

/// The attacks that the adversary executes one after another, in place of a tactic.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Episodes {
    pub(crate) list: Vec<Episode>,
    /// How long a step waits for a cluster that makes no progress.
    pub(crate) timeout: Duration,
}

/// A recovery, and a second fault at one of its points.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Episode {
    /// The role of its hosts.
    pub(crate) role: String,
    pub(crate) recovery: Recovery,
    /// `None` for the end of the recovery.
    pub(crate) point: Option<Point>,
    /// `None` if the episode only observes.
    pub(crate) strike: Option<Strike>,
    /// Whether a thread stalls before the strike, while the others go on.
    pub(crate) has_stall: bool,
    /// Whether as many other hosts are away during the recovery as a majority can spare.
    pub(crate) has_bare_majority: bool,
    /// How many further writes an absent host misses.
    pub(crate) backlog: u32,
}

/// What a cluster does while it is attacked.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum Recovery {
    /// Nothing special. This shows which events are routine.
    Routine,
    /// A follower returns from a partition.
    Rejoin,
    /// A follower returns from a kill.
    Restart,
    /// Another host replaces the leader.
    Failover,
    /// A host runs this operator command.
    Command(String),
    /// A follower returns after the leader has run this command.
    RejoinAfter(String),
}

/// An event of the recovering host.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum Point {
    /// It is about to make a call that changes a file or sends data, after this many equal ones.
    Call(String, u32),
    /// It logs a line that contains this text.
    Log(String),
    /// It sends a peer a message of this type.
    Message(String),
    /// It sends a peer a request with this name, over TCP or UDP.
    Request(String),
}

/// The second fault.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum Strike {
    Kill,
    KillWithLeader,
    LosePeer,
    Reset,
}

/// What became of an episode that has begun.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) struct Outcome {
    /// It began after this entry of the history.
    pub(crate) after_index: u64,
    /// Whether its point was reached. `None` if the run ended before that was known.
    pub(crate) is_reached: Option<bool>,
    /// If it only observes: the events and their times, with whole lines of the log.
    pub(crate) events: Vec<(Duration, Point)>,
    /// Whether its recovery was observed to the end, and no limit has cut `events` short.
    pub(crate) has_all_events: bool,
}

impl Episodes {
    /// An episode takes no more than this many timeouts, unless the cluster barely works.
    const TIMEOUTS: u32 = 8;
    const MIN_TIMEOUT: Duration = Duration::from_secs(10);

    /// `recovery` is the plan's recovery time.
    pub(crate) fn new(list: Vec<Episode>, recovery: Duration) -> Self {
        Self { list, timeout: recovery.max(Self::MIN_TIMEOUT) }
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.list.is_empty()
    }

    /// A time limit that has room for all of them.
    pub(crate) fn time_limit(&self) -> Duration {
        self.timeout.saturating_mul(Self::TIMEOUTS * self.list.len() as u32)
    }
}

impl Episode {
    /// The recovery without a second fault.
    pub(crate) fn observing(role: &str, recovery: Recovery) -> Self {
        Self {
            role: role.to_owned(),
            recovery,
            point: None,
            strike: None,
            has_stall: false,
            has_bare_majority: false,
            backlog: 0,
        }
    }

    /// Without the parts that did not happen. A strike that misses its point follows the recovery.
    pub(crate) fn as_executed(&self, outcome: &Outcome) -> Self {
        match outcome.is_reached {
            Some(true) => self.clone(),
            Some(false) => Self { point: None, has_stall: false, ..self.clone() },
            None => Self { strike: None, ..self.clone() },
        }
    }
}

/// A clause. It quotes text from the program, and does not escape it.
impl fmt::Display for Episode {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        let host = if self.role.is_empty() { "node" } else { "host" };
        match &self.recovery {
            Recovery::Routine => write!(formatter, "a {host} serves requests"),
            Recovery::Rejoin => write!(formatter, "a {host} returns from a partition"),
            Recovery::Restart => write!(formatter, "a {host} restarts"),
            Recovery::Failover => write!(formatter, "a {host} has lost its leader"),
            Recovery::Command(name) => write!(formatter, "a {host} runs `{name}`"),
            Recovery::RejoinAfter(name) => write!(formatter, "a {host} returns after `{name}`"),
        }?;
        if self.backlog > 0 {
            write!(formatter, " with a backlog of {} writes", self.backlog)?;
        }
        if self.has_bare_majority {
            formatter.write_str(" while a peer is away")?;
        }
        let strike = match self.strike {
            None => return Ok(()),
            Some(Strike::Kill) => "is killed",
            Some(Strike::KillWithLeader) if self.recovery == Recovery::Failover => {
                "is killed with its peer"
            }
            Some(Strike::KillWithLeader) => "is killed with the leader",
            Some(Strike::LosePeer) => "loses a peer",
            Some(Strike::Reset) => "loses its connections",
        };
        let stall = if self.has_stall { " during a stall" } else { "" };
        write!(formatter, ", and {strike}{stall} ")?;
        match &self.point {
            None => formatter.write_str("afterward"),
            Some(Point::Call(call, 0)) => write!(formatter, "before {call}"),
            Some(Point::Call(call, skip)) => write!(formatter, "before {call} number {}", skip + 1),
            Some(Point::Log(text)) => write!(formatter, "after it logs \"{text}\""),
            Some(Point::Message(name) | Point::Request(name)) => {
                write!(formatter, "after it sends `{name}`")
            }
        }
    }
}
