//! Faults at the events of a cluster's hosts, as a sweep plans them.
//!
//! Their faults name no node. The run casts the nodes, because only it knows which one leads.

use std::collections::BTreeSet;
use std::fmt;
use std::time::Duration;

use glomers_protocol::NodeId;
use glomers_world::stalls::CENSUS_CALLS;
use serde::{Deserialize, Serialize};

use crate::cluster_file::varied::Assignment;
use crate::script::DiskFault;

/// The attacks that the adversary executes one after another, in place of a tactic.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Episodes {
    pub list: Vec<Episode>,
    /// How long a step waits for a cluster that makes no progress.
    pub timeout: Duration,
}

/// A phase, and a fault at one of its points.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Episode {
    /// The role of its hosts.
    pub role: String,
    /// Whether they don't replace each other, so that it involves only one.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_alone: bool,
    #[serde(rename = "recovery")]
    pub phase: Phase,
    /// `None` for the end of the phase.
    pub point: Option<Point>,
    /// Whether the point is a change of a file that ordinary requests cause too.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_routine_change: bool,
    /// `None` if the episode only observes.
    pub strike: Option<Strike>,
    /// Whether a thread stalls before the strike, while the others go on.
    pub has_stall: bool,
    /// Whether as many other hosts are away during the phase as a majority can spare.
    pub has_bare_majority: bool,
    /// How many further writes an absent host misses.
    pub backlog: u32,
    /// For a stop that is a step of a rolling upgrade: the host, and the value that it gets.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub change: Option<(NodeId, Assignment)>,
}

/// What a cluster does while it is attacked.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Phase {
    /// The hosts serve requests.
    Routine,
    /// A follower returns from a partition.
    Rejoin,
    /// A follower or a single host returns from a kill.
    Restart,
    /// Another host replaces the leader.
    Failover,
    /// A host runs this operator command.
    Command(String),
    /// A follower returns after the leader has run this command.
    RejoinAfter(String),
    /// A host shuts down after SIGTERM.
    Stop,
    /// No client sends a request for some minutes.
    Idle,
}

/// An event of the attacked host.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Point {
    /// It is about to make a call that changes a file or sends data, after this many equal ones.
    Call(String, u32),
    /// It logs a line that contains this text.
    Log(String),
    /// It sends a peer a message of this type.
    Message(String),
    /// It sends a peer a request with this name, over TCP or UDP.
    Request(String),
    /// Such a message or request is on its way to the host.
    Incoming(String),
}

/// The kinds of points.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum EventKind {
    Request,
    Change,
    Send,
    /// Also the end of a phase, which a host without a log has too.
    Log,
}

/// The fault at the point.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Strike {
    Kill,
    KillWithLeader,
    /// The call fails, and the host is restarted soon afterward.
    Fail,
    LosePeer,
    /// The data in flight is lost.
    Reset,
    /// It is late.
    Delay,
    Pause,
    /// The leader is paused until it has a successor, and hears from clients before it does from
    /// peers.
    Depose,
    /// The held messages of a former leader arrive.
    OldMessages,
}

/// What became of an episode that has begun.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Outcome {
    /// It began after this entry of the history.
    pub after_index: u64,
    /// Whether its point was reached. `None` if the run ended before that was known.
    pub is_reached: Option<bool>,
    /// If it only observes: the events and their times, with whole lines of the log.
    pub events: Vec<(Duration, Point)>,
    /// The hosts that the cluster then served without, each with the longest pause between writes.
    pub absences: Vec<(NodeId, Duration)>,
}

impl Outcome {
    const MAX_EVENTS: usize = 5_000;

    pub fn add_events(&mut self, at: Duration, events: impl Iterator<Item = Point>) {
        let room = Self::MAX_EVENTS - self.events.len();
        self.events.extend(events.take(room).map(|event| (at, event)));
    }

    /// Whether its phase was observed to the end, and no limit has cut the events short.
    pub fn has_all_events(&self) -> bool {
        let calls = self.events.iter().filter_map(|(_, event)| match event {
            Point::Call(name, _) => Some(name),
            _ => None,
        });
        self.is_reached.is_some()
            && self.events.len() < Self::MAX_EVENTS
            && BTreeSet::from_iter(calls).len() < CENSUS_CALLS
    }
}

impl Phase {
    /// The phases of a role with these commands. Those come last, since they may change members.
    pub fn all(commands: &[String]) -> impl Iterator<Item = Self> {
        let of_command = |it: &String| [Self::Command(it.clone()), Self::RejoinAfter(it.clone())];
        let others =
            [Self::Routine, Self::Rejoin, Self::Restart, Self::Failover, Self::Stop, Self::Idle];
        others.into_iter().chain(commands.iter().flat_map(of_command))
    }

    pub fn needs_peers(&self) -> bool {
        matches!(self, Self::Rejoin | Self::Failover | Self::RejoinAfter(_))
    }

    /// Whether it follows a fault.
    pub fn is_recovery(&self) -> bool {
        self.needs_peers() || *self == Self::Restart
    }
}

impl Point {
    /// The fault that fails the call of a thread which is stalled here.
    pub fn disk_fault(&self) -> DiskFault {
        if self.calls("sync") {
            DiskFault::Failure
        } else if self.calls("write") {
            DiskFault::Write(1)
        } else {
            DiskFault::Change
        }
    }

    /// Whether it is this event, which has a whole line if it is of the log.
    pub fn matches(&self, event: &Self) -> bool {
        match (self, event) {
            (Self::Log(text), Self::Log(line)) => line.contains(text),
            _ => self == event,
        }
    }

    /// Whether it is a system call with this word in its name, as `pwrite64` has `write`.
    pub fn calls(&self, word: &str) -> bool {
        let Self::Call(call, _) = self else { return false };
        call.split_once('(').is_some_and(|(name, _)| name.contains(word))
    }
}

impl EventKind {
    pub fn of(point: Option<&Point>) -> Self {
        match point {
            Some(Point::Incoming(_)) => Self::Request,
            Some(Point::Call(call, _)) if !call.ends_with("(socket)") => Self::Change,
            Some(Point::Call(..) | Point::Message(_) | Point::Request(_)) => Self::Send,
            Some(Point::Log(_)) | None => Self::Log,
        }
    }
}

impl Strike {
    pub const ALL: [Self; 9] = [
        Self::KillWithLeader,
        Self::LosePeer,
        Self::Kill,
        Self::Fail,
        Self::Reset,
        Self::Delay,
        Self::Pause,
        Self::Depose,
        Self::OldMessages,
    ];
}

impl Episodes {
    /// An episode takes no more than this many timeouts, unless the cluster barely works.
    const TIMEOUTS: u32 = 8;
    const MIN_TIMEOUT: Duration = Duration::from_secs(10);
    /// Servers commonly take a snapshot or a checkpoint at least every five minutes.
    pub const IDLE: Duration = Duration::from_secs(310);

    /// `recovery` is the plan's recovery time.
    pub fn new(list: Vec<Episode>, recovery: Duration) -> Self {
        Self { list, timeout: recovery.max(Self::MIN_TIMEOUT) }
    }

    pub fn is_empty(&self) -> bool {
        self.list.is_empty()
    }

    /// Whether there are some, and none involves a second host.
    pub fn need_one_node(&self) -> bool {
        !self.is_empty() && self.list.iter().all(|episode| episode.is_alone)
    }

    /// A time limit that has room for all of them.
    pub fn time_limit(&self) -> Duration {
        let idle = self.list.iter().filter(|episode| episode.phase == Phase::Idle).count();
        let busy = self.timeout.saturating_mul(Self::TIMEOUTS * self.list.len() as u32);
        busy.saturating_add(Self::IDLE * idle as u32)
    }
}

impl Episode {
    /// The phase without a strike.
    pub fn observing(role: &str, phase: Phase) -> Self {
        Self {
            role: role.to_owned(),
            is_alone: false,
            phase,
            point: None,
            is_routine_change: false,
            strike: None,
            has_stall: false,
            has_bare_majority: false,
            backlog: 0,
            change: None,
        }
    }

    pub fn event(&self) -> EventKind {
        EventKind::of(self.point.as_ref())
    }

    /// Without the parts that did not happen. A strike that misses its point follows the phase.
    pub fn as_executed(&self, outcome: &Outcome) -> Self {
        match outcome.is_reached {
            Some(true) => self.clone(),
            Some(false) => {
                let strike =
                    self.strike.map(|it| if it == Strike::Fail { Strike::Kill } else { it });
                Self { point: None, strike, has_stall: false, ..self.clone() }
            }
            None => Self { strike: None, ..self.clone() },
        }
    }
}

/// A clause. It quotes text from the program, and does not escape it.
impl fmt::Display for Episode {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        if let Some((host, value)) = &self.change {
            return write!(formatter, "{host} restarts with {value}");
        }
        let host = if self.role.is_empty() { "node" } else { "host" };
        match &self.phase {
            Phase::Routine => write!(formatter, "a {host} serves requests"),
            Phase::Rejoin => write!(formatter, "a {host} returns from a partition"),
            Phase::Restart => write!(formatter, "a {host} restarts"),
            Phase::Failover => write!(formatter, "a {host} has lost its leader"),
            Phase::Command(name) => write!(formatter, "a {host} runs `{name}`"),
            Phase::RejoinAfter(name) => write!(formatter, "a {host} returns after `{name}`"),
            Phase::Stop => write!(formatter, "a {host} shuts down"),
            Phase::Idle => write!(formatter, "a {host} is idle"),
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
            Some(Strike::KillWithLeader) if self.phase == Phase::Failover => {
                "is killed with its peer"
            }
            Some(Strike::KillWithLeader) => "is killed with the leader",
            Some(Strike::LosePeer) => "loses a peer",
            Some(Strike::Fail) => "gets a disk error",
            Some(Strike::Reset) => "loses its traffic",
            Some(Strike::Delay) => "has its traffic delayed",
            Some(Strike::Pause) => "is paused",
            Some(Strike::Depose) => "is paused and cut off",
            Some(Strike::OldMessages) => "receives a former leader's messages",
        };
        let stall = if self.has_stall { " during a stall" } else { "" };
        write!(formatter, ", and {strike}{stall} ")?;
        let at = if self.strike == Some(Strike::Fail) { "in" } else { "before" };
        match &self.point {
            None => formatter.write_str("afterward"),
            Some(Point::Call(call, 0)) => write!(formatter, "{at} {call}"),
            Some(Point::Call(call, skip)) => write!(formatter, "{at} {call} number {}", skip + 1),
            Some(Point::Log(text)) => write!(formatter, "after it logs \"{text}\""),
            Some(Point::Incoming(name)) => write!(formatter, "before it receives `{name}`"),
            Some(Point::Message(name) | Point::Request(name)) => {
                write!(formatter, "after it sends `{name}`")
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_limit_of_a_collection_is_noticed() {
        let call = |file| Point::Call(format!("write({file})"), 0);
        let has_all = |events: &[Point]| {
            let mut outcome = Outcome { is_reached: Some(true), ..Outcome::default() };
            outcome.add_events(Duration::ZERO, events.iter().cloned());
            outcome.has_all_events()
        };
        let different = Vec::from_iter((0..CENSUS_CALLS).map(call));
        for events in [different, vec![call(0); Outcome::MAX_EVENTS]] {
            assert!(!has_all(&events) && has_all(&events[1..]));
        }
    }
}
