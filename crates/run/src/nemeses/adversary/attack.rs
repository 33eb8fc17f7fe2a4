//! The adversary's attacks, and which of them the user allows.

use std::mem;
use std::time::Duration;

use glomers_node::Random;
use glomers_plan::Plan;
use glomers_plan::script::{BadLinks, Fault};
use glomers_plan::settings::{Setting, SettingKind};
use glomers_protocol::NodeId;

use super::super::FaultContext;
use super::traffic::Kind;
use crate::cluster::NodeKind;

/// Allows killing the nodes that have synced a file, or that a sweep has seen keep files.
const KILL_DURABLE: &str = "kill-durable";

pub const FAULTS: Setting = Setting {
    name: "nemesis-adversary-faults",
    doc: "The faults that the adversary may use; `slow` includes holding and reordering messages, \
        and `kill-durable` kills only nodes that have synced a file",
    default: "partition,one-way,slow,pause,kill-durable",
    kind: SettingKind::Words(&[
        "partition",
        "one-way",
        "slow",
        "pause",
        KILL_DURABLE,
        "kill",
        "clock",
    ]),
};

/// A move against a node.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct Attack {
    pub(super) action: Move,
    pub(super) node: usize,
    /// The node that it last dealt with.
    pub(super) peer: usize,
    pub(super) lasts: Duration,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Move {
    Isolate,
    /// Cuts only the link to the peer.
    CutPeer,
    /// Cuts all links except the one to the peer.
    CutOthers,
    /// Drops outgoing messages.
    Mute,
    /// Drops incoming messages.
    Deafen,
    DelayOutgoing(Duration),
    DelayIncoming(Duration),
    Pause,
    Kill,
    /// A kill so short that the node misses almost nothing.
    Restart,
    /// Holds the node's reply to the peer's request of this kind.
    Hold(Kind),
    /// Holds the node's next message to the peer.
    HoldNext,
    /// Sets the time of day back.
    SetBack(Duration),
    /// Delays some messages between all nodes, by up to this much.
    Reorder(Duration),
}

impl Move {
    pub(super) const RESTART_TIME: Duration = Duration::from_millis(2);
}

impl Attack {
    /// Whether the attack takes its node out of the majority.
    pub(super) fn has_victim(&self) -> bool {
        !matches!(self.action, Move::Restart | Move::Hold(_) | Move::HoldNext | Move::Reorder(_))
    }

    /// Whether it would add nothing to an attack that is in progress.
    pub(super) fn repeats(&self, other: &Self) -> bool {
        self.node == other.node
            && mem::discriminant(&self.action) == mem::discriminant(&other.action)
            && !matches!(self.action, Move::Hold(_) | Move::HoldNext)
    }

    pub(super) fn fault(&self, nodes: &[NodeId]) -> Fault {
        let (node, peer) = (&nodes[self.node..=self.node], &nodes[self.peer..=self.peer]);
        let directed = |sources: &[NodeId], dests: &[NodeId]| {
            let mut links = BadLinks::default();
            links.add_all(sources, dests);
            links
        };
        match self.action {
            Move::CutOthers if nodes.len() > 2 => {
                let others: Vec<NodeId> =
                    nodes.iter().filter(|id| **id != peer[0]).cloned().collect();
                Fault::Cut(BadLinks::between(node, &others))
            }
            Move::Isolate | Move::CutOthers => Fault::Cut(BadLinks::between(node, nodes)),
            Move::CutPeer => Fault::Cut(BadLinks::between(node, peer)),
            Move::Mute => Fault::Cut(directed(node, nodes)),
            Move::Deafen => Fault::Cut(directed(nodes, node)),
            Move::DelayOutgoing(delay) => Fault::Delay { links: directed(node, nodes), delay },
            Move::DelayIncoming(delay) => Fault::Delay { links: directed(nodes, node), delay },
            Move::Pause => Fault::Pause(node.to_vec()),
            Move::Kill | Move::Restart => Fault::Kill(node.to_vec()),
            Move::SetBack(by) => Fault::Skew {
                nodes: node.to_vec(),
                offset_ns: -1_000_000 * (by.as_millis() as i64 + 1),
            },
            Move::Reorder(delay) => Fault::Reorder { probability: 0.3, delay },
            Move::Hold(_) | Move::HoldNext => {
                Fault::Hold { links: directed(node, peer), is_once: true }
            }
        }
    }
}

/// The moves that the user allows, and those of them that this seed favors.
pub(super) struct Arsenal {
    /// Words of [`FAULTS`].
    allowed: Vec<String>,
    /// One bit for each of [`Arsenal::moves`]. Leaving out some moves in each run finds more than
    /// always using all (Groce and others, "Swarm Testing", ISSTA 2012).
    favored: u64,
}

impl Arsenal {
    pub(super) fn new(plan: &Plan, random: &mut Random) -> Self {
        let mut allowed: Vec<String> =
            plan.settings.words(&FAULTS).into_iter().map(str::to_owned).collect();
        allowed.extend(
            plan.nemesis.iter().filter(|name| *name == "kill" || *name == "clock").cloned(),
        );
        Self { allowed, favored: random.next_u64() }
    }

    pub(super) fn allows(&self, action: Move) -> bool {
        self.has(match action {
            Move::Isolate | Move::CutPeer | Move::CutOthers => "partition",
            Move::Mute | Move::Deafen => "one-way",
            Move::DelayOutgoing(_)
            | Move::DelayIncoming(_)
            | Move::Hold(_)
            | Move::HoldNext
            | Move::Reorder(_) => "slow",
            Move::SetBack(_) => "clock",
            Move::Pause => "pause",
            Move::Kill | Move::Restart => "kill",
        })
    }

    /// Whether the user allows an attack, and its node supports it.
    pub(super) fn permits(&self, attack: &Attack, context: &FaultContext<'_>) -> bool {
        let has_clock =
            matches!(context.cluster.node_kind(), NodeKind::Supervised | NodeKind::InProcess);
        match attack.action {
            Move::Kill | Move::Restart => self.may_kill(attack.node, context),
            Move::SetBack(_) if !has_clock => false,
            action => self.allows(action),
        }
    }

    pub(super) fn may_kill(&self, node: usize, context: &FaultContext<'_>) -> bool {
        self.allows(Move::Kill)
            || (self.has(KILL_DURABLE) && context.cluster.is_durable(context.world, node))
    }

    /// The allowed move that best removes a node from the cluster.
    pub(super) fn isolation(&self, may_kill: bool, delay: Duration) -> Option<Move> {
        self.moves(may_kill, delay).next().map(|(_, action)| action)
    }

    /// Isolation half of the time, and otherwise any favored move.
    pub(super) fn choose(
        &self,
        may_kill: bool,
        delay: Duration,
        random: &mut Random,
    ) -> Option<Move> {
        let favored = self.moves(may_kill, delay).filter(|(bit, _)| self.favored >> bit & 1 == 1);
        let favored: Vec<Move> = favored.map(|(_, action)| action).collect();
        if favored.is_empty() || random.chance(0.5) {
            return self.isolation(may_kill, delay);
        }
        Some(favored[random.below(favored.len() as u64) as usize])
    }

    /// The allowed moves against a coordinator, numbered, the most isolating first.
    fn moves(&self, may_kill: bool, delay: Duration) -> impl Iterator<Item = (usize, Move)> {
        let all = [
            Move::Isolate,
            Move::Mute,
            Move::Pause,
            Move::Kill,
            Move::DelayOutgoing(delay),
            Move::DelayIncoming(delay),
            Move::Deafen,
            Move::CutOthers,
            Move::CutPeer,
        ];
        let is_allowed =
            move |action: Move| if action == Move::Kill { may_kill } else { self.allows(action) };
        all.into_iter().enumerate().filter(move |(_, action)| is_allowed(*action))
    }

    fn has(&self, word: &str) -> bool {
        self.allowed.iter().any(|allowed| allowed == word)
    }
}
