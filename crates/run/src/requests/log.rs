//! Records the requests of a run, what became of each, and which of them caused a sync.

use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};
use std::hash::BuildHasher;
use std::rc::Rc;
use std::time::Duration;

use glomers_node::Time;
use glomers_plan::Plan;
use glomers_plan::cluster_file::definition::TestOptions;
use glomers_protocol::NodeId;
use glomers_wire::decoder::{Content, Decoder};
use glomers_wire::framing::{ReplyPart, Step};
use glomers_wire::mark::CallEnd;
use glomers_wire::status::Status;
use glomers_world::{ConnectionEvent, HAS_SUPERVISOR, Payload, ResetCause, Side, World};
use rustc_hash::FxBuildHasher;

use super::calls::keep_operations;
use super::sources::Sources;
use super::{Entry, FirstWords, MAX_ENTRIES, MIN_WAIT, Reading, Tracker, complete_names};
use crate::requests::PointKind;

/// A request that has waited for longer than this, as a blocking read does, has not caused a sync.
const MAX_WORK: Duration = Duration::from_secs(1);
/// A runner has started by then, and has had no time to open a connection.
const RUNNER_START: Duration = Duration::from_millis(3);

/// A request on a connection, and what became of it. Times count from the first operation.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Exchange {
    pub request: Entry,
    /// The receiver's port. Zero if the connection is older than the first operation.
    pub port: u16,
    /// When its sender began to connect, if it is the first request on its connection.
    pub connected_at: Option<Duration>,
    /// Its fingerprint, including a body that has a write of its own.
    pub digest: u64,
    pub arrived_at: Option<Duration>,
    /// When its receiver began the last sync before the reply ended. Such a request is a *commit*.
    pub synced_at: Option<Duration>,
    pub reply: Option<Reply>,
    /// How its call has ended, if it is the mark of one.
    pub call_end: Option<CallEnd>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Reply {
    /// When its end was sent, or its status if it has no end.
    pub sent_at: Duration,
    pub status: Status,
    /// Whether its status has arrived before the request's sender closed the connection.
    pub is_received: bool,
}

pub(crate) struct RequestLog {
    state: Rc<RefCell<State>>,
    start: Time,
    sync_counts: BTreeMap<NodeId, u64>,
}

#[derive(Default)]
struct State {
    entries: Vec<Entry>,
    exchanges: Vec<Exchange>,
    links: BTreeMap<u64, Link>,
    /// The exchanges on which their receivers may be working, each with the time at which its last
    /// part arrived, and in that order.
    in_progress: Vec<(usize, Duration)>,
    /// The exchanges whose sync may have been that of another one.
    sharing: BTreeSet<usize>,
    is_stopped: bool,
}

/// One connection.
#[derive(Default)]
struct Link {
    port: u16,
    /// When it was opened, until it has had a request.
    opened_at: Option<Duration>,
    /// The exchanges whose replies have not fully arrived.
    open: Vec<Open>,
    requests: Progress,
    replies: Progress,
    is_closed_by_sender: bool,
}

/// The bytes of one direction.
#[derive(Default)]
struct Progress {
    sent: usize,
    arrived: usize,
}

/// An exchange in progress. Offsets count the bytes of their direction.
struct Open {
    index: usize,
    /// Where the request begins.
    start: usize,
    /// Where its next part begins, while that is in flight.
    in_flight: Option<usize>,
    /// Where the status of its reply has been sent, and where that reply ends.
    status_end: Option<usize>,
    reply_end: Option<usize>,
}

impl Exchange {
    /// The status of the reply, if the sender has received one.
    pub fn status(&self) -> Option<Status> {
        self.reply.filter(|reply| reply.is_received).map(|reply| reply.status)
    }
}

impl RequestLog {
    pub(crate) fn start(world: &mut World, decoder: &Decoder, plan: &Plan) -> Self {
        let (state, start) = (Rc::<RefCell<State>>::default(), world.now());
        let [of_payloads, of_connections] = [&state; 2].map(Rc::clone);
        let mut tracker = Tracker::new(world, decoder);
        // The constant keeps the patterns out of the playground's download.
        if HAS_SUPERVISOR && plan.test_rules.intervention.reads_stacks {
            world.read_stacks_after(RUNNER_START);
            let TestOptions { directory, test_code, .. } = plan.test_options();
            tracker.sources = Some(Sources::new(&directory, &test_code));
        }
        world.watch_payloads(move |payload| {
            let now = payload.time.since(start);
            of_payloads.borrow_mut().observe_write(now, payload, &tracker.read(now, payload));
        });
        world.watch_connections(move |now, connection, event| {
            let mut state = of_connections.borrow_mut();
            if *event == ConnectionEvent::Opened && !state.is_stopped {
                let link = state.links.entry(connection.number).or_default();
                (link.port, link.opened_at) = (connection.port, Some(now.since(start)));
            }
            state.observe(now.since(start), connection.number, *event);
        });
        Self { state, start, sync_counts: BTreeMap::new() }
    }

    /// Adds the syncs that a host has begun since the last call.
    pub(crate) fn observe_syncs(&mut self, now: Time, host: &NodeId, count: u64) {
        let before = self.sync_counts.insert(host.clone(), count).unwrap_or(count);
        for _ in before..count {
            self.state.borrow_mut().add_sync(now.since(self.start), host);
        }
    }

    /// Ignores later requests.
    pub(crate) fn stop(&mut self) {
        self.state.borrow_mut().is_stopped = true;
    }

    pub(crate) fn finish(self) -> (Vec<Entry>, Vec<Exchange>) {
        self.state.borrow_mut().clear_bystanders();
        let State { mut entries, mut exchanges, .. } = self.state.take();
        complete_names(entries.iter_mut().chain(exchanges.iter_mut().map(|it| &mut it.request)));
        keep_operations(&mut entries, &mut exchanges);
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
        let start = link.requests.sent;
        link.open.push(Open {
            index: self.exchanges.len(),
            start,
            in_flight: Some(start),
            status_end: None,
            reply_end: None,
        });

        let (request, digest) = (entry.clone(), entry.content.fingerprint);
        let exchange = Exchange {
            request,
            port: link.port,
            connected_at: link.opened_at.take().filter(|_| !entry.is_call()),
            digest,
            arrived_at: None,
            synced_at: None,
            reply: None,
            call_end: None,
        };
        self.exchanges.push(exchange);
    }

    fn observe_write(&mut self, now: Duration, payload: &Payload<'_>, reading: &Reading) {
        for entry in &reading.entries {
            self.add(entry);
        }

        let Self { exchanges, links, in_progress, .. } = self;
        let Some((number, from)) = payload.connection else { return };
        let Some(link) = links.get_mut(&number) else { return };
        if from == Side::Initiator {
            link.add_bodies(payload.data, reading.steps.as_deref(), exchanges);
            link.requests.sent += payload.data.len();
            return;
        }

        link.replies.sent += payload.data.len();
        match &reading.steps {
            None => link.add_unframed_reply(now, Status::guess(payload.data), exchanges),
            Some(steps) => {
                for step in steps {
                    if let Step::Reply(part) = step {
                        link.add_reply(now, part, exchanges);
                    }
                }
            }
        }
        for open in link.open.iter().filter(|open| open.reply_end.is_some()) {
            in_progress.retain(|(index, _)| *index != open.index);
            let Exchange { request, call_end, .. } = &mut exchanges[open.index];
            if request.is_call() {
                call_end.get_or_insert_with(|| CallEnd::of(payload.data));
            }
        }
    }

    fn observe(&mut self, now: Duration, number: u64, event: ConnectionEvent) {
        let Self { exchanges, links, in_progress, .. } = self;
        let Some(link) = links.get_mut(&number) else { return };
        match event {
            ConnectionEvent::Delivered { from: Side::Initiator, bytes } => {
                link.requests.arrived += bytes as usize;
                for open in &mut link.open {
                    if open.in_flight.take_if(|start| *start < link.requests.arrived).is_none() {
                        continue;
                    }
                    let Exchange { request, arrived_at, .. } = &mut exchanges[open.index];
                    arrived_at.get_or_insert(now);
                    in_progress.retain(|(index, _)| *index != open.index);
                    if !request.content.is_preparation && open.reply_end.is_none() {
                        in_progress.push((open.index, now));
                    }
                }
            }
            ConnectionEvent::Delivered { bytes, .. } => link.receive(bytes as usize, exchanges),
            ConnectionEvent::Closed { from: Side::Initiator } => link.is_closed_by_sender = true,
            ConnectionEvent::Closed { .. } => {
                in_progress
                    .retain(|&(index, _)| exchanges[index].request.connection != Some(number));
            }
            // A reply that has lost its end is of no use to its receiver.
            ConnectionEvent::Reset { cause: ResetCause::Fault } if !link.is_closed_by_sender => {
                for open in &link.open {
                    if let Some(reply) = &mut exchanges[open.index].reply {
                        reply.is_received = false;
                    }
                }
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
        let statement = request.and_then(|request| request.content.statement);
        let sync = Entry {
            at: now,
            kind: PointKind::Sync,
            is_reply: false,
            src: src.clone(),
            dest: host.clone(),
            connection: request.and_then(|request| request.connection),
            name: name.to_owned(),
            content: Content { statement, ..Content::default() },
            code: request.map(|request| request.code.clone()).unwrap_or_default(),
            id: None,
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
        let age = |arrived_at: Duration| now.saturating_sub(arrived_at);
        self.in_progress.retain(|&(_, arrived_at)| age(arrived_at) <= MAX_WORK);
        let mut own = self.in_progress.clone();
        own.retain(|&(index, _)| self.exchanges[index].request.dest == *host);

        let Some(least) = own.last().map(|&(_, arrived_at)| age(arrived_at)) else {
            return Vec::new();
        };
        let max_age = if least.is_zero() { least } else { least.max(MIN_WAIT) };
        own.retain(|&(_, arrived_at)| age(arrived_at) <= max_age);
        own.into_iter().map(|(index, _)| index).collect()
    }
}

impl Link {
    /// Adds a write of the client to the digests of the requests that it continues.
    fn add_bodies(&mut self, data: &[u8], steps: Option<&[Step]>, exchanges: &mut [Exchange]) {
        let offset = self.requests.sent;
        let Some(steps) = steps.filter(|steps| !matches!(steps, [Step::Commands(_)])) else {
            if let Some(open) = self.open.last().filter(|open| open.start < offset) {
                let digest = &mut exchanges[open.index].digest;
                *digest = FxBuildHasher.hash_one((*digest, data));
            }
            return;
        };

        for step in steps {
            let &Step::Body { id, digest } = step else { continue };
            let is_own = |open: &&mut Open| exchanges[open.index].request.id == Some(id);
            if let Some(open) = self.open.iter_mut().find(is_own) {
                exchanges[open.index].digest = digest;
                open.in_flight.get_or_insert(offset);
            }
        }
    }

    /// Adds a part that ends with the server's last write.
    fn add_reply(&mut self, now: Duration, part: &ReplyPart, exchanges: &mut [Exchange]) {
        for open in &mut self.open {
            let Exchange { request, reply, .. } = &mut exchanges[open.index];
            if request.id != Some(part.id) {
                continue;
            }
            match reply {
                Some(reply) if reply.status == part.status && part.is_last => reply.sent_at = now,
                Some(reply) if reply.status == part.status => {}
                _ => {
                    *reply = Some(Reply { sent_at: now, status: part.status, is_received: false });
                    open.status_end = Some(self.replies.sent);
                }
            }
            open.reply_end = part.is_last.then_some(self.replies.sent);
        }
    }

    /// One write may answer a pipeline, but not the requests that arrived during its sync. The next
    /// delivery counts as its arrival.
    fn add_unframed_reply(&mut self, now: Duration, status: Status, exchanges: &mut [Exchange]) {
        let mut read_at = now;
        for open in &mut self.open {
            let Exchange { arrived_at, synced_at, reply, .. } = &mut exchanges[open.index];
            if reply.is_none() && arrived_at.is_some_and(|at| at <= read_at) {
                *reply = Some(Reply { sent_at: now, status, is_received: false });
                open.status_end = Some(self.replies.arrived);
                read_at = synced_at.unwrap_or(read_at);
            }
            if reply.is_some() {
                open.reply_end.get_or_insert(self.replies.arrived);
            }
        }
    }

    /// Some bytes of the server have arrived.
    fn receive(&mut self, bytes: usize, exchanges: &mut [Exchange]) {
        self.replies.arrived += bytes;
        let arrived = self.replies.arrived;
        for open in &mut self.open {
            let has_status = open.status_end.take_if(|end| *end <= arrived).is_some();
            if has_status && let Some(reply) = &mut exchanges[open.index].reply {
                reply.is_received = !self.is_closed_by_sender;
            }
        }
        self.open.retain(|open| open.reply_end.is_none_or(|end| arrived < end));
    }
}

#[cfg(test)]
mod tests;
