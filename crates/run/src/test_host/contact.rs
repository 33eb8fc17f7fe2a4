//! What happens on the connections of a cluster file's test program.
//!
//! A request has failed if its connection is refused, reset or closed, if the test stops waiting
//! for it, or if the reply is an explicit refusal. Concurrent executions share these facts.
//!
//! If the application runs on the test's host, its requests to other hosts are not the test's. They
//! are known by beginning while the test waits for a reply from its own host, or after it has lost
//! that reply. The requests of a marked call are the test's own, and its mark is none.

use std::cell::RefCell;
use std::collections::{BTreeMap, VecDeque};
use std::rc::Rc;
use std::time::Duration;

use glomers_node::Time;
use glomers_protocol::NodeId;
use glomers_text::similarity::pattern;
use glomers_wire::framing::{Debt, Framer, RequestId, Step};
use glomers_wire::mark::begins_call;
use glomers_wire::status::{ERROR_BYTES, Status, is_refusal, without_progress};
use glomers_wire::{is_encrypted, name};
use glomers_workloads::test_program::completion::Requests;
use glomers_world::{
    Connection, ConnectionEvent, DatagramEvent, Payload, ResetCause, Secrets, Side, World,
};

use crate::requests::MIN_WAIT;

/// All datagrams count as one connection.
pub(super) const DATAGRAMS: u64 = u64::MAX;
/// The launcher's times are rounded.
pub(super) const CLOCK_ERROR: Duration = Duration::from_micros(5);

/// The traffic of the executions in progress. Each list is in the order of time.
#[derive(Default)]
pub(super) struct Contact {
    /// Whether a connection or a datagram has linked the test to another host.
    pub(super) is_made: bool,
    /// The connections that the test has opened, by number.
    links: BTreeMap<u64, Link>,
    /// The time and the connection of each write of the test, in the whole run.
    pub(super) writes: Vec<(Time, u64)>,
    pub(super) answers: Vec<Time>,
    failures: Vec<FailedRequest>,
    /// The long waits that have ended with a reply, each with its start.
    waits: Vec<(Time, FailedRequest)>,
    /// Whether a connection to its own host has broken before a reply, and none was used since.
    has_lost_own_reply: bool,
}

#[derive(Debug, Clone)]
pub(super) struct FailedRequest {
    /// When the test could notice.
    pub(super) at: Time,
    /// The index of the write that began the request, or would have.
    pub(super) write: usize,
    /// The request's first word, and the words of its refusal.
    pub(super) kind: String,
    /// Whether the test has waited in vain for its own host.
    is_ignored_by_own_host: bool,
}

#[derive(Default)]
struct Link {
    /// Whether it leads to the test's own host.
    is_own: bool,
    /// Whether its current request is that of an application on the test's host.
    is_of_application: bool,
    /// Since when the test has been waiting.
    asked_at: Option<Time>,
    write: usize,
    kind: String,
    refusal: String,
    /// The bytes of a reply that have not arrived.
    in_flight: usize,
    /// Whether the current reply is a refusal, or may be incomplete.
    is_spoiled: bool,
    /// Whether the test has been told that the connection is gone.
    is_broken: bool,
    closed_by_test: Option<Time>,
    closed_by_server: Option<Time>,
    framer: Framer,
    /// The bytes that the server has written.
    replied: usize,
    /// The framed writes that are in flight and tell the test something, each with where it ends.
    news: VecDeque<(usize, News)>,
    /// The framed request whose refusal has begun, but not ended.
    refused: Option<RequestId>,
}

/// What the test learns from a write of a server.
enum News {
    Answer,
    Refusal(String),
}

impl Link {
    /// The time of the request for which the test has waited in vain.
    fn abandoned(&self, now: Time) -> Option<Time> {
        let end = self.closed_by_test.map_or(now, |closed| closed.min(now));
        self.asked_at.filter(|at| *at + MIN_WAIT <= end && !self.is_of_application)
    }

    fn failure(&self, at: Time) -> FailedRequest {
        let is_ignored_by_own_host = self.is_own && !self.is_broken && self.abandoned(at).is_some();
        FailedRequest { at, write: self.write, kind: self.kind.clone(), is_ignored_by_own_host }
    }

    fn is_waiting(&self) -> bool {
        self.asked_at.is_some()
            && self.closed_by_test.is_none()
            && !(self.is_broken || self.is_spoiled || self.is_refused() || self.is_of_application)
    }

    /// Whether a refusal is on its way to the test.
    fn is_refused(&self) -> bool {
        self.news.iter().any(|(_, news)| matches!(news, News::Refusal(_)))
    }

    /// Whether the server has ended the connection before the end of a reply that is no refusal.
    fn is_cut_short(&self) -> bool {
        match self.framer.debt() {
            None => self.asked_at.is_some() && self.in_flight == 0,
            Some(Debt::Nothing) => false,
            Some(Debt::Rest) => self.refused.is_none(),
            Some(Debt::Reply) => true,
        }
    }

    /// Adds a framed write of the server. Notices, the frames that manage a connection and the rest
    /// of a refusal are no news.
    fn add_news(&mut self, steps: &[Step]) {
        let mut news = None;
        for step in steps {
            match step {
                Step::Reply(part) if self.refused == Some(part.id) => {}
                Step::Reply(part) if part.status == Status::Refusal => {
                    self.refused = Some(part.id);
                    news = Some(News::Refusal(pattern(&String::from_utf8_lossy(&part.error))));
                }
                _ => news = news.or(Some(News::Answer)),
            }
            if matches!(step, Step::Reply(part) if part.is_last) {
                self.refused = None;
            }
        }
        self.news.extend(news.map(|news| (self.replied, news)));
    }

    /// What the test learns when some bytes of the server arrive.
    fn receive(&mut self, bytes: usize) -> Vec<News> {
        self.in_flight = self.in_flight.saturating_sub(bytes);
        let arrived = self.replied - self.in_flight;
        let count = self.news.partition_point(|(end, _)| *end <= arrived);
        let news = Vec::from_iter(self.news.drain(..count).map(|(_, news)| news));
        match (self.is_spoiled, self.framer.debt()) {
            (true, _) => vec![News::Refusal(self.refusal.clone())],
            (false, None) => vec![News::Answer],
            (false, Some(_)) => news,
        }
    }

    /// Whether the test has a request whose reply has not arrived.
    fn expects_more(&self) -> bool {
        match self.framer.debt() {
            None => self.in_flight > 0,
            Some(debt) => debt == Debt::Reply || !self.news.is_empty(),
        }
    }
}

impl Contact {
    /// Watches the traffic of a host from now on.
    pub(super) fn watch(name: &NodeId, world: &mut World) -> Rc<RefCell<Self>> {
        let contact = Rc::<RefCell<Self>>::default();
        let (state, test) = (Rc::clone(&contact), name.clone());
        world.watch_connections(move |now, connection, event| {
            let mut state = state.borrow_mut();
            state.is_made |= *event == ConnectionEvent::Established
                && (connection.initiator == test) != (connection.acceptor == test);
            if connection.initiator == test {
                state.observe(now, connection, *event);
            }
        });
        let (state, test) = (Rc::clone(&contact), name.clone());
        world.watch_datagrams(move |now, datagram, event| {
            let Self { is_made, links, writes, answers, failures, .. } = &mut *state.borrow_mut();
            let link = Link { asked_at: Some(now), write: writes.len(), ..Link::default() };
            match (event, datagram.src == test, datagram.dest == test) {
                (_, false, false) | (_, true, true) | (DatagramEvent::Sent, false, _) => {}
                (DatagramEvent::Sent, ..) => {
                    links.insert(DATAGRAMS, link);
                    writes.push((now, DATAGRAMS));
                }
                (DatagramEvent::Delivered, true, _) => *is_made = true,
                (DatagramEvent::Delivered, ..) => {
                    *is_made = true;
                    answers.push(now);
                    links.remove(&DATAGRAMS);
                }
                _ => failures.push(links.get(&DATAGRAMS).unwrap_or(&link).failure(now)),
            }
        });
        let state = Rc::clone(&contact);
        world.watch_payloads(move |payload| state.borrow_mut().observe_write(payload));
        contact
    }

    /// A kill closes sockets as their program would.
    pub(super) fn observe_fault(&mut self, now: Time) {
        let open = self.links.values_mut().filter(|it| it.closed_by_test.is_none());
        for link in open.filter(|it| it.closed_by_server == Some(now)) {
            link.is_spoiled = true;
            link.refusal.clear();
            self.failures.extend((!link.is_of_application).then(|| link.failure(now)));
        }
    }

    /// What has happened to all requests since `start`.
    pub(super) fn requests(&self, start: Time, now: Time) -> Requests {
        let abandoned = self.links.values().filter_map(|link| link.abandoned(now)).max();
        match abandoned.max(self.failures.last().map(|it| it.at)).filter(|at| *at >= start) {
            None => Requests::Answered,
            failure if failure >= self.answers.last().copied() => Requests::LastFailed,
            Some(_) => Requests::SomeFailed,
        }
    }

    /// The requests that failed in a period or were overdue at its end, in no order.
    pub(super) fn failures(&self, start: Time, end: Time) -> impl Iterator<Item = FailedRequest> {
        let abandoned =
            self.links.values().filter(move |it| !it.is_broken && it.abandoned(end).is_some());
        let abandoned =
            abandoned.map(move |it| it.failure(it.closed_by_test.unwrap_or(end).min(end)));
        let overdue =
            self.waits.iter().filter(move |(since, it)| *since + MIN_WAIT <= end && end < it.at);
        // A request that is slow without faults must not make its loss an expected error.
        let overdue = overdue.map(move |(_, it)| FailedRequest {
            at: end,
            write: it.write,
            kind: format!("slow {}", it.kind),
            is_ignored_by_own_host: false,
        });
        // A request to the test's own host can be sent and lost at the instant of the start.
        let is_instant = move |it: &FailedRequest| {
            self.writes.get(it.write).is_some_and(|(sent_at, _)| it.at <= *sent_at + CLOCK_ERROR)
        };
        let all = self.failures.iter().cloned().chain(abandoned).chain(overdue);
        all.filter(move |it| (start < it.at || start == it.at && is_instant(it)) && it.at <= end)
    }

    /// Whether a request was answered or has failed in a period. No fault is between the test and
    /// its own host, so it does not count if that host has merely stayed silent.
    pub(super) fn is_active(&self, start: Time, end: Time) -> bool {
        let next_answer = self.answers.get(self.answers.partition_point(|at| *at <= start));
        next_answer.is_some_and(|at| *at <= end)
            || self.failures(start, end).any(|request| !request.is_ignored_by_own_host)
    }

    /// The connections on which the test waits for a reply that is not a refusal.
    pub(super) fn waiting(&self) -> impl Iterator<Item = u64> {
        let is_waiting = |link: &Link| link.is_waiting() && link.write < self.writes.len();
        self.links.iter().filter(move |(_, link)| is_waiting(link)).map(|(number, _)| *number)
    }

    /// The exact time of what happened at about this time of the launcher, if anything did.
    pub(super) fn nearest_event(&self, time: Time) -> Time {
        let is_earlier = |at: &Time| *at + CLOCK_ERROR < time;
        let write =
            self.writes.get(self.writes.partition_point(|it| is_earlier(&it.0))).map(|it| it.0);
        let answer = self.answers.get(self.answers.partition_point(is_earlier)).copied();
        let closes = self.links.values().filter_map(|link| link.closed_by_test);
        let events = self.failures.iter().map(|it| it.at).chain(closes).chain(write).chain(answer);
        events.filter(|at| !is_earlier(at) && *at <= time + CLOCK_ERROR).max().unwrap_or(time)
    }

    /// When requests were answered, failed or were abandoned, in no order.
    pub(super) fn outcomes(&self) -> impl Iterator<Item = Time> {
        let closes = self.links.values().filter_map(|link| link.closed_by_test);
        self.answers.iter().copied().chain(self.failures.iter().map(|it| it.at)).chain(closes)
    }

    /// Forgets the executions so far.
    pub(super) fn clear(&mut self) {
        *self = Self {
            is_made: self.is_made,
            writes: std::mem::take(&mut self.writes),
            ..Self::default()
        };
    }

    fn observe(&mut self, now: Time, connection: &Connection, event: ConnectionEvent) {
        if event == ConnectionEvent::Opened {
            let is_own = connection.initiator == connection.acceptor;
            let link = Link {
                is_own,
                is_of_application: !is_own && self.is_serving(),
                asked_at: Some(now),
                write: self.writes.len(),
                ..Link::default()
            };
            self.links.insert(connection.number, link);
        }

        let Some(link) = self.links.get_mut(&connection.number) else { return };
        let mut has_failed = false;
        match event {
            ConnectionEvent::Established => {
                self.waits.extend(link.abandoned(now).map(|since| (since, link.failure(now))));
                link.asked_at = None;
            }
            ConnectionEvent::Delivered { from: Side::Acceptor, bytes } => {
                self.has_lost_own_reply &= !link.is_own;
                // The test keeps waiting through whatever precedes its reply.
                let news = link.receive(bytes as usize);
                if !news.is_empty() || !link.expects_more() {
                    self.waits.extend(link.abandoned(now).map(|since| (since, link.failure(now))));
                    link.asked_at = link.expects_more().then_some(now);
                }
                for news in news {
                    match news {
                        _ if link.is_of_application => {}
                        News::Answer => self.answers.push(now),
                        News::Refusal(refusal) => {
                            let kind = format!("{} {refusal}", link.kind);
                            self.failures.push(FailedRequest { kind, ..link.failure(now) });
                        }
                    }
                }
            }
            ConnectionEvent::Closed { from: Side::Acceptor } => {
                link.closed_by_server = Some(now);
                has_failed = link.is_cut_short() && link.closed_by_test.is_none();
            }
            ConnectionEvent::Closed { .. }
            | ConnectionEvent::Reset { cause: ResetCause::Aborted(Side::Initiator) } => {
                link.closed_by_test.get_or_insert(now);
            }
            ConnectionEvent::Reset { cause: ResetCause::Aborted(_) } => {
                has_failed = link.asked_at.is_some() && link.closed_by_test.is_none();
            }
            ConnectionEvent::Refused
            | ConnectionEvent::Reset { .. }
            | ConnectionEvent::TimedOut { .. } => has_failed = true,
            _ => {}
        }

        link.is_broken |= has_failed;
        self.has_lost_own_reply |= has_failed && link.is_own && link.asked_at.is_some();
        // The application there may have had no chance to call a server.
        self.is_made |= self.has_lost_own_reply;
        if has_failed && !link.is_of_application {
            self.failures.push(link.failure(now));
        }
    }

    /// Whether an application on the test's host may be working on a request.
    fn is_serving(&self) -> bool {
        self.has_lost_own_reply || self.links.values().any(|link| link.is_own && link.is_waiting())
    }

    fn observe_write(&mut self, &Payload { time, connection, data, .. }: &Payload<'_>) {
        let Some((number, from)) = connection else { return };
        if from == Side::Initiator && begins_call(data) {
            self.links.remove(&number);
        }
        let Some(link) = self.links.get_mut(&number) else { return };
        let steps = link.framer.read(time, from, data);
        if from == Side::Initiator {
            self.observe_request(time, number, data, steps.as_deref());
            return;
        }

        link.replied += data.len();
        let reply = without_progress(data);
        match steps {
            Some(steps) => link.add_news(&steps),
            None if link.asked_at.is_some() && link.in_flight == 0 && is_refusal(reply) => {
                link.is_spoiled = true;
                link.refusal = pattern(&String::from_utf8_lossy(first_bytes(reply)));
            }
            None => {}
        }
        link.in_flight += data.len();
    }

    fn observe_request(&mut self, now: Time, number: u64, data: &[u8], steps: Option<&[Step]>) {
        let is_serving = self.is_serving();
        let Some(link) = self.links.get_mut(&number) else { return };
        if link.asked_at.is_none() {
            (link.write, link.kind) = (self.writes.len(), first_word(data));
            link.is_of_application = is_serving && !link.is_own;
        }
        self.has_lost_own_reply &= !link.is_own;
        if !link.is_of_application {
            self.writes.push((now, number));
        }

        for step in steps.unwrap_or_default() {
            match step {
                Step::Head { head, .. } => link.kind = first_word(head),
                // The test has stopped waiting, as at the deadline of a call of gRPC.
                Step::Cancel(_) => {
                    self.failures.extend(link.abandoned(now).map(|_| link.failure(now)));
                    link.asked_at.take_if(|_| link.framer.debt() != Some(Debt::Reply));
                }
                _ => {}
            }
        }

        // A farewell or an acknowledgment asks for nothing.
        if link.framer.debt().is_some_and(|debt| debt != Debt::Reply) {
            return;
        }
        if link.closed_by_server.is_none() {
            link.asked_at.get_or_insert(now);
            link.is_spoiled = false;
        } else if !(is_encrypted(data) || link.is_of_application) {
            // TLS answers the end of a connection with a record of its own.
            self.failures.push(link.failure(now));
        }
    }
}

fn first_bytes(data: &[u8]) -> &[u8] {
    &data[..data.len().min(ERROR_BYTES)]
}

fn first_word(request: &[u8]) -> String {
    name::pieces(&name::of(first_bytes(request), &Secrets::default())).take(1).collect()
}

#[cfg(test)]
mod tests;
