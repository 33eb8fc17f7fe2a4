//! Records the requests of a run, what became of each, and which of them caused a sync.

use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};
use std::hash::BuildHasher;
use std::rc::Rc;
use std::time::Duration;

use glomers_node::Time;
use glomers_protocol::NodeId;
use glomers_world::internal::Payload;
use glomers_world::{ConnectionEvent, Side, World};
use rustc_hash::FxBuildHasher;

use super::status::Status;
use super::{Content, Decoder, Entry, FirstWords, MAX_ENTRIES, MIN_WAIT, complete_names, watch};
use crate::plan::service::PointKind;

/// A request that has waited for longer than this, as a blocking read does, has not caused a sync.
const MAX_WORK: Duration = Duration::from_secs(1);

/// A request on a connection, and what became of it. Times count from the first operation.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Exchange {
    pub(crate) request: Entry,
    /// Its fingerprint, including a body that has a write of its own.
    pub(crate) digest: u64,
    pub(crate) arrived_at: Option<Duration>,
    /// When its receiver began the last sync before the reply. Such a request is a *commit*.
    pub(crate) synced_at: Option<Duration>,
    pub(crate) reply: Option<Reply>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Reply {
    pub(crate) sent_at: Duration,
    pub(crate) status: Status,
    /// Whether it has arrived before the request's sender closed the connection.
    pub(crate) is_received: bool,
}

pub(in crate::run) struct RequestLog {
    state: Rc<RefCell<State>>,
    start: Time,
    sync_counts: BTreeMap<NodeId, u64>,
}

#[derive(Default)]
struct State {
    entries: Vec<Entry>,
    exchanges: Vec<Exchange>,
    links: BTreeMap<u64, Link>,
    /// The exchanges on which their receivers may be working, in the order of their arrival.
    in_progress: Vec<usize>,
    /// The exchanges whose sync may have been that of another one.
    sharing: BTreeSet<usize>,
    is_stopped: bool,
}

/// One connection.
#[derive(Default)]
struct Link {
    /// The exchanges whose replies have not arrived, each with the offset of its first byte.
    open: Vec<(usize, usize)>,
    sent_bytes: usize,
    arrived_bytes: usize,
    is_closed_by_sender: bool,
}

impl Exchange {
    /// The status of the reply, if the sender has received one.
    pub(crate) fn status(&self) -> Option<Status> {
        self.reply.filter(|reply| reply.is_received).map(|reply| reply.status)
    }
}

impl RequestLog {
    pub(in crate::run) fn start(world: &mut World, decoder: &Decoder) -> Self {
        let (state, start) = (Rc::<RefCell<State>>::default(), world.now());
        let [of_entries, of_payloads, of_connections] = [&state; 3].map(Rc::clone);
        watch(world, decoder, move |entry| of_entries.borrow_mut().add(entry));
        // This follows the entry of the same payload.
        world.watch_payloads(move |payload| {
            of_payloads.borrow_mut().observe_write(payload.time.since(start), payload);
        });
        world.watch_connections(move |now, connection, event| {
            of_connections.borrow_mut().observe(now.since(start), connection.number, *event);
        });
        Self { state, start, sync_counts: BTreeMap::new() }
    }

    /// Adds the syncs that a host has begun since the last call.
    pub(in crate::run) fn observe_syncs(&mut self, now: Time, host: &NodeId, count: u64) {
        let before = self.sync_counts.insert(host.clone(), count).unwrap_or(count);
        for _ in before..count {
            self.state.borrow_mut().add_sync(now.since(self.start), host);
        }
    }

    /// Ignores later requests.
    pub(in crate::run) fn stop(&mut self) {
        self.state.borrow_mut().is_stopped = true;
    }

    pub(in crate::run) fn finish(self) -> (Vec<Entry>, Vec<Exchange>) {
        self.state.borrow_mut().clear_bystanders();
        let State { mut entries, mut exchanges, .. } = self.state.take();
        complete_names(entries.iter_mut().chain(exchanges.iter_mut().map(|it| &mut it.request)));
        (entries, exchanges)
    }
}

impl State {
    fn add(&mut self, entry: &Entry) {
        if self.is_stopped {
            return;
        }
        self.entries.push(entry.clone());
        self.is_stopped = self.entries.len() == MAX_ENTRIES;
        let is_request = entry.kind == PointKind::Request && !entry.is_reply;
        let Some(number) = entry.connection.filter(|_| is_request) else { return };
        let link = self.links.entry(number).or_default();
        link.open.push((self.exchanges.len(), link.sent_bytes));
        let (request, digest) = (entry.clone(), entry.content.fingerprint);
        let exchange = Exchange { request, digest, arrived_at: None, synced_at: None, reply: None };
        self.exchanges.push(exchange);
    }

    fn observe_write(&mut self, now: Duration, &Payload { connection, data, .. }: &Payload<'_>) {
        let Some((number, from)) = connection else { return };
        let Some(link) = self.links.get_mut(&number) else { return };
        if from == Side::Initiator {
            if let Some(&(index, _)) =
                link.open.last().filter(|(_, start)| *start < link.sent_bytes)
            {
                let digest = &mut self.exchanges[index].digest;
                *digest = FxBuildHasher.hash_one((*digest, data));
            }
            link.sent_bytes += data.len();
            return;
        }
        // One write may answer a pipeline, but not the requests that arrived during its sync.
        let mut read_at = now;
        for &(index, _) in &link.open {
            let Exchange { arrived_at, synced_at, reply, .. } = &mut self.exchanges[index];
            if reply.is_none() && arrived_at.is_some_and(|at| at <= read_at) {
                *reply = Some(Reply { sent_at: now, status: Status::of(data), is_received: false });
                read_at = synced_at.unwrap_or(read_at);
            }
        }
    }

    fn observe(&mut self, now: Duration, number: u64, event: ConnectionEvent) {
        let Self { exchanges, links, in_progress, .. } = self;
        let Some(link) = links.get_mut(&number) else { return };
        match event {
            ConnectionEvent::Delivered { from: Side::Initiator, bytes } => {
                link.arrived_bytes += bytes as usize;
                for &(index, offset) in &link.open {
                    if offset < link.arrived_bytes && exchanges[index].arrived_at.is_none() {
                        exchanges[index].arrived_at = Some(now);
                        in_progress.extend(
                            (!exchanges[index].request.content.is_preparation).then_some(index),
                        );
                    }
                }
            }
            ConnectionEvent::Delivered { .. } => link.open.retain(|&(index, _)| {
                let reply = exchanges[index].reply.as_mut();
                reply.map(|reply| reply.is_received = !link.is_closed_by_sender).is_none()
            }),
            ConnectionEvent::Closed { from: Side::Initiator } => link.is_closed_by_sender = true,
            ConnectionEvent::Closed { .. } => {
                in_progress.retain(|&index| {
                    let Exchange { request, reply, .. } = &exchanges[index];
                    reply.is_none() && request.connection != Some(number)
                });
            }
            _ => {}
        }
    }

    fn add_sync(&mut self, now: Duration, host: &NodeId) {
        if self.is_stopped {
            return;
        }
        let causes = self.causes_of_sync(now, host);
        causes.iter().for_each(|&index| self.exchanges[index].synced_at = Some(now));
        self.sharing.extend(causes.iter().filter(|_| causes.len() > 1));
        // A host may also sync after its reply.
        let last = || self.entries.iter().rfind(|entry| entry.dest == *host && !entry.is_reply);
        let request = causes.first().map(|&index| &self.exchanges[index].request).or_else(last);
        let (src, name) = request.map_or((host, ""), |request| (&request.src, &request.name));
        let sync = Entry {
            at: now,
            kind: PointKind::Sync,
            is_reply: false,
            src: src.clone(),
            dest: host.clone(),
            connection: request.and_then(|request| request.connection),
            name: name.to_owned(),
            content: Content::default(),
            first_words: FirstWords::default(),
        };
        self.add(&sync);
    }

    /// Redis also delays a read until the sync of another request. Such a command is answered
    /// without a sync elsewhere in the run, and never has one to itself.
    fn clear_bystanders(&mut self) {
        let command = |request: &Entry| request.name.split(' ').next().map(str::to_owned);
        let (mut reads, mut writes) = (BTreeSet::new(), BTreeSet::new());
        for (index, Exchange { request, synced_at, reply, .. }) in self.exchanges.iter().enumerate()
        {
            if reply.is_some() && !self.sharing.contains(&index) {
                let commands = if synced_at.is_some() { &mut writes } else { &mut reads };
                commands.insert(command(request));
            }
        }
        let bystanders = &reads - &writes;
        for &index in &self.sharing {
            let Exchange { request, synced_at, .. } = &mut self.exchanges[index];
            synced_at.take_if(|_| bystanders.contains(&command(request)));
        }
    }

    /// The unanswered requests that have just arrived. Otherwise those that have waited for an
    /// earlier sync, and now share this one, or else the last one.
    fn causes_of_sync(&mut self, now: Duration, host: &NodeId) -> Vec<usize> {
        let Self { exchanges, in_progress, .. } = self;
        let age = |index: usize| now.saturating_sub(exchanges[index].arrived_at.unwrap_or(now));
        in_progress.retain(|&index| exchanges[index].reply.is_none() && age(index) <= MAX_WORK);
        let mut own = in_progress.clone();
        own.retain(|&index| exchanges[index].request.dest == *host);
        let Some(least) = own.last().map(|&index| age(index)) else { return own };
        let max_age = if least.is_zero() { least } else { least.max(MIN_WAIT) };
        own.retain(|&index| age(index) <= max_age);
        own
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Each step is a time in milliseconds, with an arriving request, `sync` or `reply`.
    fn commits(steps: &[(u64, &str)]) -> Vec<String> {
        let (mut state, store) = (State::default(), NodeId::from("store"));
        for (number, &(ms, step)) in (0..).zip(steps) {
            let at = Duration::from_millis(ms);
            let reply = Reply { sent_at: at, status: Status::Other, is_received: true };
            match step {
                "sync" => state.add_sync(at, &store),
                "reply" => state.exchanges.iter_mut().for_each(|open| open.reply = Some(reply)),
                name => {
                    state.add(&Entry {
                        at,
                        kind: PointKind::Request,
                        is_reply: false,
                        src: "api".into(),
                        dest: store.clone(),
                        connection: Some(number),
                        name: name.to_owned(),
                        content: Content::default(),
                        first_words: FirstWords::default(),
                    });
                    let arrival = ConnectionEvent::Delivered { from: Side::Initiator, bytes: 1 };
                    state.observe(at, number, arrival);
                }
            }
        }
        state.clear_bystanders();
        state.exchanges.retain(|exchange| exchange.synced_at.is_some());
        state.exchanges.into_iter().map(|commit| commit.request.name).collect()
    }

    #[test]
    fn a_sync_belongs_to_the_writes_that_wait_for_it() {
        assert_eq!(commits(&[(0, "BLPOP a"), (5, "RPUSH a"), (5, "sync")]), ["RPUSH a"]);
        assert_eq!(commits(&[(0, "BLPOP a"), (5_000, "sync")]), [""; 0]);
        assert_eq!(commits(&[(0, "SET a"), (0, "reply"), (1, "sync")]), [""; 0]);
        let group =
            [(0, "GET a"), (0, "reply"), (1, "SET a"), (2, "DEL b"), (3, "GET c"), (4, "sync")];
        assert_eq!(commits(&group), ["SET a", "DEL b"]);
    }
}
