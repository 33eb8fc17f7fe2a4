//! Waits for the point of an episode, or collects the events of a recovery.
//!
//! A log line or a send is awaited like the trigger of a script, and a call like the moment of an
//! aimed kill.

use std::cell::RefCell;
use std::collections::BTreeSet;
use std::rc::Rc;
use std::time::Duration;

use glomers_node::Time;
use glomers_protocol::NodeId;
use glomers_world::internal::stalls::{CENSUS_CALLS, Search};
use glomers_world::internal::take_census;
use glomers_world::{MessageEnd, World};

use crate::plan::episodes::{Episode, Point};
use crate::run::nemeses::script::{Event, TriggerEvent};
use crate::run::requests::{Decoder, Selector};

/// How much of a recovery is collected.
const MAX_EVENTS: usize = 5_000;
const MAX_LINE_BYTES: usize = 400;

pub(super) struct PointWatcher {
    watch: Rc<RefCell<Watch>>,
    hosts: Vec<NodeId>,
    search: Search,
    events: Vec<(Duration, Point)>,
}

#[derive(Default)]
struct Watch {
    hosts: Vec<NodeId>,
    awaited: Vec<TriggerEvent>,
    /// The first host that has had an awaited event.
    reached: Option<NodeId>,
    /// The events of this turn, if they are collected.
    collected: Option<Vec<Point>>,
}

impl PointWatcher {
    pub(super) fn new(nodes: &[NodeId], world: &mut World) -> Self {
        let (watch, nodes) = (Rc::<RefCell<Watch>>::default(), nodes.to_vec());
        let shared = Rc::clone(&watch);
        // Episodes use only the first words of requests, which need no earlier traffic.
        Event::watch(world, &Decoder::default(), move |host, event| {
            shared.borrow_mut().observe(host, event, &nodes);
        });
        Self { watch, hosts: Vec::new(), search: Search::Off, events: Vec::new() }
    }

    /// Begins to watch these hosts, whose peers are among `nodes`.
    pub(super) fn begin(&mut self, episode: &Episode, hosts: Vec<NodeId>, nodes: &[NodeId]) {
        let request = |words: &String, peer: &NodeId| TriggerEvent::Request {
            is_reply: false,
            selector: Selector::FirstWords(words.clone()),
            peer: peer.clone(),
        };
        let awaited = match &episode.point {
            Some(Point::Log(text)) => vec![TriggerEvent::Log(text.clone())],
            Some(Point::Message(kind)) => {
                vec![TriggerEvent::Message(MessageEnd::Sent, kind.clone())]
            }
            Some(Point::Request(name)) => nodes.iter().map(|peer| request(name, peer)).collect(),
            Some(Point::Call(..)) | None => Vec::new(),
        };
        let collected = episode.strike.is_none().then(Vec::new);
        self.search = match &episode.point {
            Some(Point::Call(call, skip)) => Search::call(call, *skip),
            _ if collected.is_some() => Search::Census,
            _ => Search::Off,
        };
        self.watch.replace(Watch { hosts: hosts.clone(), awaited, reached: None, collected });
        self.hosts = hosts;
    }

    /// Waits for a stall of this host instead.
    pub(super) fn await_stall(&mut self, host: NodeId, search: Search) {
        self.end();
        (self.hosts, self.search) = (vec![host], search);
    }

    /// Stops watching, and returns the collected events.
    pub(super) fn end(&mut self) -> Vec<(Duration, Point)> {
        self.watch.take();
        self.search = Search::Off;
        std::mem::take(&mut self.events)
    }

    /// The hosts whose calls are watched, and how.
    pub(super) fn search(&self) -> Option<(&[NodeId], Search)> {
        (self.search != Search::Off).then_some((&self.hosts, self.search))
    }

    /// The host that has reached the point in the last turn, unless that is a call.
    pub(super) fn poll(&mut self, now: Time, world: &mut World) -> Option<NodeId> {
        let mut watch = self.watch.borrow_mut();
        if let Some(collected) = &mut watch.collected {
            for host in &self.hosts {
                let calls = world.find(host).map(|it| take_census(world, it)).unwrap_or_default();
                collected.extend(calls.into_iter().map(|(call, skip)| Point::Call(call, skip)));
            }
            let events = collected.drain(..).map(|event| (now.since(Time::ZERO), event));
            self.events.extend(events.take(MAX_EVENTS - self.events.len()));
        }
        watch.reached.take()
    }
}

impl Watch {
    fn observe(&mut self, host: &NodeId, event: Event<'_>, nodes: &[NodeId]) {
        if !self.hosts.contains(host) {
            return;
        }
        if self.awaited.iter().any(|awaited| event.matches(awaited)) {
            self.reached.get_or_insert_with(|| host.clone());
        }
        let Some(collected) = self.collected.as_mut().filter(|it| it.len() < MAX_EVENTS) else {
            return;
        };
        let is_peer = |dest: &NodeId| dest != host && nodes.contains(dest);
        collected.extend(match event {
            Event::Log(line) => {
                let start = line.char_indices().take_while(|(index, _)| *index < MAX_LINE_BYTES);
                Some(Point::Log(start.map(|(_, character)| character).collect()))
            }
            Event::Message(message) if is_peer(message.dest) => {
                event.message_type().map(Point::Message)
            }
            Event::Request(entry) if !entry.is_reply && is_peer(&entry.dest) => {
                // Only its first word is likely to recur, since the rest may be a size or data.
                entry.first_word().map(|word| Point::Request(word.to_owned()))
            }
            _ => None,
        });
    }
}

/// Whether the collected events have reached no limit, so that none can be missing.
pub(super) fn is_within_limits(events: &[(Duration, Point)]) -> bool {
    let calls = events.iter().filter_map(|(_, event)| match event {
        Point::Call(name, _) => Some(name),
        _ => None,
    });
    events.len() < MAX_EVENTS && BTreeSet::from_iter(calls).len() < CENSUS_CALLS
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_limit_of_a_collection_is_noticed() {
        let call = |file| (Duration::ZERO, Point::Call(format!("write({file})"), 0));
        let different = Vec::from_iter((0..CENSUS_CALLS).map(call));
        for events in [different, vec![call(0); MAX_EVENTS]] {
            assert!(!is_within_limits(&events));
            assert!(is_within_limits(&events[1..]));
        }
    }
}
