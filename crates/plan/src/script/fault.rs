//! Faults as values. Random faults generate them, and scripts list them.

use std::time::Duration;

use glomers_protocol::NodeId;
use glomers_world::Side;
use glomers_world::stalls::Site;

use super::links::BadLinks;
use crate::cluster_file::varied::Assignment;

/// A fault with its targets and parameters. Equal faults have the same effect.
#[derive(Debug, Clone, PartialEq)]
pub enum Fault {
    /// Messages on these links are lost.
    Cut(BadLinks),
    /// Messages on these links are lost with this probability.
    Flaky { links: BadLinks, probability: f64 },
    /// Messages to and from these nodes are delayed.
    Slow { nodes: Vec<NodeId>, delay: Duration },
    /// Messages on these links are delayed.
    Delay { links: BadLinks, delay: Duration },
    /// Messages on these links, or only the first of them, wait until the fault ends.
    Hold { links: BadLinks, is_once: bool },
    /// Messages between nodes are lost with this probability.
    Lose { probability: f64 },
    /// Messages between nodes arrive twice with this probability, the copy up to `lag` later.
    Duplicate { probability: f64, lag: Duration },
    /// Messages between nodes are delayed with this probability, by up to `delay`.
    Reorder { probability: f64, delay: Duration },
    /// One message is delayed, or lost if there is no delay.
    OneMessage { message: NthMessage, delay: Option<Duration> },
    /// The time of day of these nodes is ahead, or behind if the offset is negative.
    Skew { nodes: Vec<NodeId>, offset_ns: i64 },
    /// The syncs of these nodes stall or fail, or one write or other change of each fails.
    Disk(DiskFault, Vec<NodeId>),
    /// The TCP connections of these nodes are reset: those with `peers`, or else all.
    Reset { nodes: Vec<NodeId>, peers: Option<Vec<NodeId>> },
    /// One TCP connection is reset or held.
    Connection(ConnectionFault),
    /// The servers of these nodes get SIGTERM, and restart when they exit or the fault ends.
    /// From then on, they have any varied value that it assigns.
    Deploy(Vec<NodeId>, Option<Assignment>),
    /// These nodes are dead.
    Kill(Vec<NodeId>),
    /// These nodes are paused.
    Pause(Vec<NodeId>),
    /// The first thread of a node that reaches a site is held there.
    Stall { node: NodeId, site: Site },
    /// A new node joins. The fault ends when the node is a member.
    Join(NodeId),
    /// A node leaves permanently.
    Leave(NodeId),
    /// A host runs an operator command. The fault ends when the command does.
    Run { command: String, node: NodeId },
}

impl Fault {
    /// The name of the random fault that generates faults of this kind.
    pub fn name(&self) -> &'static str {
        match self {
            Self::Cut(_) => "partition",
            Self::Flaky { .. } => "flaky",
            Self::Slow { .. } | Self::Delay { .. } | Self::OneMessage { delay: Some(_), .. } => {
                "slow"
            }
            Self::Hold { .. } => "hold",
            Self::Lose { .. } | Self::OneMessage { delay: None, .. } => "loss",
            Self::Duplicate { .. } => "duplication",
            Self::Reorder { .. } => "reordering",
            Self::Skew { .. } => "clock",
            Self::Disk(fault, _) => fault.name(),
            Self::Reset { .. } => "reset",
            Self::Connection(fault) => fault.name(),
            Self::Deploy(..) => "deploy",
            Self::Kill(_) => "kill",
            Self::Pause(_) => "pause",
            Self::Stall { .. } => "stall",
            Self::Join(_) | Self::Leave(_) => "membership",
            Self::Run { .. } => "operator",
        }
    }

    /// The name by which the key `faults` allows it.
    pub fn permission(&self) -> &'static str {
        match self {
            Self::Hold { .. } => "slow",
            Self::Deploy(..) => "kill",
            _ => self.name(),
        }
    }

    /// Whether the fault lasts until it is healed. Otherwise it ends by itself.
    pub fn has_duration(&self) -> bool {
        !matches!(self, Self::Join(_) | Self::Leave(_) | Self::Run { .. }) && self.name() != "reset"
    }

    /// Whether a request may fail or wait for as long as it is active. A deploy stays active for
    /// its whole grace period, even if its hosts are back.
    pub fn may_fail_requests(&self) -> bool {
        !matches!(self, Self::Deploy(..) | Self::Skew { .. } | Self::Duplicate { .. })
    }

    /// Whether it is an operator command, which can't be healed.
    pub fn is_command(&self) -> bool {
        matches!(self, Self::Run { .. })
    }

    /// Removes a node from the fault's targets. Returns `false` if no target is left.
    pub fn leave_out(&mut self, node: &NodeId) -> bool {
        let has_others = |nodes: &mut Vec<NodeId>| {
            nodes.retain(|affected| affected != node);
            !nodes.is_empty()
        };
        match self {
            Self::Cut(links)
            | Self::Flaky { links, .. }
            | Self::Delay { links, .. }
            | Self::Hold { links, .. } => {
                links.leave_out(node);
                !links.is_empty()
            }
            Self::Slow { nodes, .. }
            | Self::Skew { nodes, .. }
            | Self::Disk(_, nodes)
            | Self::Deploy(nodes, _)
            | Self::Kill(nodes)
            | Self::Pause(nodes) => has_others(nodes),
            Self::Reset { nodes, peers } => {
                has_others(nodes) & peers.as_mut().is_none_or(has_others)
            }
            Self::OneMessage { message, .. } => message.src != *node && message.dest != *node,
            Self::Join(only)
            | Self::Leave(only)
            | Self::Stall { node: only, .. }
            | Self::Run { node: only, .. } => only != node,
            Self::Lose { .. }
            | Self::Duplicate { .. }
            | Self::Reorder { .. }
            | Self::Connection(_) => true,
        }
    }

    /// The hosts and built-in services that it names.
    pub(super) fn hosts(&self) -> Vec<&NodeId> {
        match self {
            Self::Cut(links)
            | Self::Flaky { links, .. }
            | Self::Delay { links, .. }
            | Self::Hold { links, .. } => links.hosts().into_iter().collect(),
            Self::Slow { nodes, .. }
            | Self::Skew { nodes, .. }
            | Self::Disk(_, nodes)
            | Self::Deploy(nodes, _)
            | Self::Kill(nodes)
            | Self::Pause(nodes) => nodes.iter().collect(),
            Self::Reset { nodes, peers } => nodes.iter().chain(peers.iter().flatten()).collect(),
            Self::OneMessage { message, .. } => vec![&message.src, &message.dest],
            Self::Join(node)
            | Self::Leave(node)
            | Self::Stall { node, .. }
            | Self::Run { node, .. } => vec![node],
            Self::Lose { .. }
            | Self::Duplicate { .. }
            | Self::Reorder { .. }
            | Self::Connection(_) => Vec::new(),
        }
    }

    /// Lets `replace` change each host that it names.
    pub fn replace_hosts(&mut self, replace: &dyn Fn(&mut NodeId)) {
        match self {
            Self::Cut(links)
            | Self::Flaky { links, .. }
            | Self::Delay { links, .. }
            | Self::Hold { links, .. } => links.replace_hosts(replace),
            Self::Slow { nodes, .. }
            | Self::Skew { nodes, .. }
            | Self::Disk(_, nodes)
            | Self::Deploy(nodes, _)
            | Self::Kill(nodes)
            | Self::Pause(nodes) => nodes.iter_mut().for_each(replace),
            Self::Reset { nodes, peers } => {
                nodes.iter_mut().chain(peers.iter_mut().flatten()).for_each(replace);
            }
            Self::OneMessage { message, .. } => {
                replace(&mut message.src);
                replace(&mut message.dest);
            }
            Self::Join(node)
            | Self::Leave(node)
            | Self::Stall { node, .. }
            | Self::Run { node, .. } => replace(node),
            Self::Lose { .. }
            | Self::Duplicate { .. }
            | Self::Reorder { .. }
            | Self::Connection(_) => {}
        }
    }
}

/// One message of a link, identified by its position among those sent from now on.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct NthMessage {
    pub src: NodeId,
    pub dest: NodeId,
    /// Counted from 1.
    pub position: u64,
}

/// A fault of one TCP connection.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct ConnectionFault {
    /// The side whose data waits until the fault ends. `None` for a reset.
    pub held: Option<Side>,
    /// `None` for the connection of a trigger that has not occurred yet.
    pub number: Option<u64>,
}

impl ConnectionFault {
    pub fn name(self) -> &'static str {
        if self.held.is_some() { "hold" } else { "reset" }
    }
}

/// A fault of a node's disk.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum DiskFault {
    /// Syncs don't return.
    Stall,
    /// Syncs fail.
    Failure,
    /// The write at this position fails, counted from 1.
    Write(u32),
    /// The next creation, rename, removal or resize of a file fails.
    Change,
}

impl DiskFault {
    /// Its name for `--nemesis`, and for the key `faults`.
    pub fn name(self) -> &'static str {
        match self {
            Self::Stall => "sync-stall",
            Self::Failure => "sync-failure",
            Self::Write(_) | Self::Change => "write-failure",
        }
    }
}
