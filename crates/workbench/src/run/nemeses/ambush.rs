//! Times random kills so that they hit a node during a sync.
//!
//! A sync takes a few milliseconds, so a kill at a random time rarely falls between a reply and the
//! sync that should have preceded it. So most kills of programs that sync wait for such a moment.

use std::cell::RefCell;
use std::collections::BTreeSet;
use std::rc::Rc;
use std::time::Duration;

use glomers_node::{Random, Time};
use glomers_protocol::NodeId;
use glomers_world::{ConnectionEvent, DatagramEvent, MessageEnd, World, machine_of_client};

use super::fault::Fault;
use super::{FaultContext, Generated};

/// How long a kill waits for its moment before it happens anyway.
const LONGEST_WAIT: Duration = Duration::from_secs(1);

pub(super) struct Ambush {
    random: Random,
    /// The nodes that have sent something to a client since the last check.
    replied: Rc<RefCell<BTreeSet<NodeId>>>,
    waiting: Option<(Generated, Moment)>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Moment {
    /// A target has a sync in progress.
    Syncing,
    /// A target has a sync in progress, and has just replied to a client.
    Replied,
    /// The moment has come, and the kill is due.
    Arrived,
}

impl Ambush {
    pub(super) fn new(world: &mut World) -> Self {
        let replied: Rc<RefCell<BTreeSet<NodeId>>> = Rc::default();
        let senders = Rc::clone(&replied);
        world.watch(move |event| {
            if event.end == MessageEnd::Sent && event.dest.is_client() {
                senders.borrow_mut().insert(event.src.clone());
            }
        });
        let senders = Rc::clone(&replied);
        world.watch_connections(move |_, connection, event| {
            if let ConnectionEvent::Sent { from, .. } = *event
                && machine_of_client(connection.host(from.peer())).is_some()
            {
                senders.borrow_mut().insert(connection.host(from).clone());
            }
        });
        let senders = Rc::clone(&replied);
        world.watch_datagrams(move |_, datagram, event| {
            if *event == DatagramEvent::Sent && machine_of_client(&datagram.dest).is_some() {
                senders.borrow_mut().insert(datagram.src.clone());
            }
        });
        Self { random: world.random("nemesis kill moment"), replied, waiting: None }
    }

    /// Holds back a kill that is due, and returns the latest time for it. Returns the kill instead
    /// if it should happen now.
    pub(super) fn hold(
        &mut self,
        kill: Generated,
        now: Time,
        context: &FaultContext<'_>,
    ) -> Result<Time, Generated> {
        let moment = [None, Some(Moment::Syncing), Some(Moment::Replied), Some(Moment::Replied)]
            [self.random.below(4) as usize];
        let has_synced = |node: &NodeId| {
            context.world.find(node).is_some_and(|host| context.world.sync_count(host) > 0)
        };
        match moment {
            Some(moment) if targets(&kill).iter().any(has_synced) => {
                self.waiting = Some((kill, moment));
                Ok(now + LONGEST_WAIT)
            }
            _ => Err(kill),
        }
    }

    /// Whether the moment for the held kill has just come. Call it after each event.
    pub(super) fn observe(&mut self, world: &World) -> bool {
        let replied = self.replied.take();
        let Some((kill, moment)) = &mut self.waiting else { return false };
        let is_exposed = |node: &NodeId| {
            (*moment == Moment::Syncing || *moment == Moment::Replied && replied.contains(node))
                && world.find(node).is_some_and(|host| world.pending_syncs(host) > 0)
        };
        let has_come = targets(kill).iter().any(is_exposed);
        if has_come {
            *moment = Moment::Arrived;
        }
        has_come
    }

    /// Takes the held kill, if there is one.
    pub(super) fn release(&mut self) -> Option<Generated> {
        self.waiting.take().map(|(kill, _)| kill)
    }
}

fn targets(kill: &Generated) -> &[NodeId] {
    match &kill.fault {
        Fault::Kill(nodes) => nodes,
        _ => &[],
    }
}
