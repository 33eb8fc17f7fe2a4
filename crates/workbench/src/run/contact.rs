//! What happens on the connections of a cluster file's test program.
//!
//! A request has failed if its connection is refused, reset or closed, if the test stops waiting
//! for it, or if the reply is an explicit refusal. Concurrent executions share these facts.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::rc::Rc;
use std::time::Duration;

use glomers_check::{Operation, Process};
use glomers_node::Time;
use glomers_world::internal::Payload;
use glomers_world::{Connection, ConnectionEvent, DatagramEvent, ResetCause, Side, World};

use super::requests::is_encrypted;
use crate::plan::{Kind, Plan};
use crate::workloads::test_program::{CLOSED_PORT, Requests};

/// A test that waits less than this expected no reply, as after its farewell to a database.
const MIN_WAIT: Duration = Duration::from_millis(20);
/// All datagrams count as one connection.
const DATAGRAMS: u64 = u64::MAX;

pub(super) struct Contact {
    state: Rc<RefCell<State>>,
    starts: BTreeMap<Process, Time>,
}

#[derive(Default)]
struct State {
    /// Whether a connection or a datagram has linked the test to another host.
    is_made: bool,
    /// The connections that the test has opened, by number.
    links: BTreeMap<u64, Link>,
    last_failure: Option<Time>,
    last_answer: Option<Time>,
}

#[derive(Default)]
struct Link {
    /// Since when the test has been waiting.
    asked_at: Option<Time>,
    /// The bytes of a reply that have not arrived.
    in_flight: usize,
    /// Whether the current reply is a refusal, or may be incomplete.
    is_spoiled: bool,
    closed_by_test: Option<Time>,
    closed_by_server: Option<Time>,
}

impl Contact {
    /// Watches the traffic from now on. `None` if the plan has no test.
    pub(super) fn watch(plan: &Plan, world: &mut World) -> Option<Self> {
        let name = plan.hosts().into_iter().find(|host| host.kind == Kind::Test)?.name;
        let contact = Self { state: Rc::default(), starts: BTreeMap::new() };
        let (state, test) = (Rc::clone(&contact.state), name.clone());
        world.watch_connections(move |now, connection, event| {
            let mut state = state.borrow_mut();
            state.is_made |= *event == ConnectionEvent::Established
                && (connection.initiator == test) != (connection.acceptor == test);
            if connection.initiator == test {
                state.observe(now, connection, *event);
            }
        });
        let (state, test) = (Rc::clone(&contact.state), name);
        world.watch_datagrams(move |now, datagram, event| {
            let mut state = state.borrow_mut();
            match (event, datagram.src == test, datagram.dest == test) {
                (_, false, false) | (_, true, true) | (DatagramEvent::Sent, false, _) => {}
                (DatagramEvent::Sent, ..) => {
                    state.links.entry(DATAGRAMS).or_default().asked_at = Some(now);
                }
                (DatagramEvent::Delivered, true, _) => state.is_made = true,
                (DatagramEvent::Delivered, ..) => {
                    (state.is_made, state.last_answer) = (true, Some(now));
                    state.links.remove(&DATAGRAMS);
                }
                _ => state.last_failure = Some(now),
            }
        });
        let state = Rc::clone(&contact.state);
        world.watch_payloads(move |payload| state.borrow_mut().observe_write(payload));
        Some(contact)
    }

    pub(super) fn is_made(&self) -> bool {
        self.state.borrow().is_made
    }

    /// Processes an entry of the history. To a failed execution, it adds what happened to its
    /// requests.
    pub(super) fn observe(&mut self, world: &World, entry: &mut Operation) {
        let now = world.now();
        let State { links, last_failure, last_answer, .. } = &mut *self.state.borrow_mut();
        if !entry.is_client() {
            // A kill closes sockets as their program would.
            for link in links.values_mut().filter(|it| it.closed_by_server == Some(now)) {
                (link.is_spoiled, *last_failure) = (true, Some(now));
            }
        } else if entry.is_invoke() {
            self.starts.insert(entry.process, now);
        } else if let Some(start) = self.starts.remove(&entry.process) {
            let abandoned = links.values().filter_map(|link| link.abandoned(now)).max();
            let requests = match abandoned.max(*last_failure).filter(|at| *at >= start) {
                None => Requests::Answered,
                failure if failure >= *last_answer => Requests::LastFailed,
                Some(_) => Requests::SomeFailed,
            };
            entry.extra.extend((!entry.is_ok()).then(|| requests.to_entry()));
            let refusal =
                world.last_localhost_refusal().filter(|(at, _)| *at >= start && !entry.is_ok());
            entry
                .extra
                .extend(refusal.map(|(_, port)| (CLOSED_PORT.into(), u64::from(port).into())));
            links.retain(|_, _| !self.starts.is_empty());
        }
    }
}

impl Link {
    /// The time of the request for which the test has waited in vain.
    fn abandoned(&self, now: Time) -> Option<Time> {
        self.asked_at.filter(|at| self.closed_by_test.unwrap_or(now).since(*at) >= MIN_WAIT)
    }
}

impl State {
    fn observe(&mut self, now: Time, connection: &Connection, event: ConnectionEvent) {
        if event == ConnectionEvent::Opened {
            self.links.insert(connection.number, Link { asked_at: Some(now), ..Link::default() });
        }
        let Some(link) = self.links.get_mut(&connection.number) else { return };
        let mut has_failed = false;
        match event {
            ConnectionEvent::Established => link.asked_at = None,
            ConnectionEvent::Delivered { from: Side::Acceptor, bytes } => {
                link.in_flight = link.in_flight.saturating_sub(bytes as usize);
                link.asked_at = (link.in_flight > 0).then_some(now);
                *if link.is_spoiled { &mut self.last_failure } else { &mut self.last_answer } =
                    Some(now);
            }
            ConnectionEvent::Closed { from: Side::Acceptor } => {
                link.closed_by_server = Some(now);
                has_failed =
                    link.asked_at.is_some() && link.in_flight == 0 && link.closed_by_test.is_none();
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
        self.last_failure = self.last_failure.max(has_failed.then_some(now));
    }

    fn observe_write(&mut self, &Payload { time, connection, data, .. }: &Payload<'_>) {
        let Some((number, from)) = connection else { return };
        let Some(link) = self.links.get_mut(&number) else { return };
        if from == Side::Acceptor {
            link.is_spoiled |= link.asked_at.is_some() && link.in_flight == 0 && is_refusal(data);
            link.in_flight += data.len();
        } else if link.closed_by_server.is_none() {
            link.asked_at.get_or_insert(time);
            link.is_spoiled = false;
        } else if !is_encrypted(data) {
            // TLS answers the end of a connection with a record of its own.
            self.last_failure = Some(time);
        }
    }
}

/// Whether a reply begins as an error does in HTTP (5xx, 408 or 429), Redis, PostgreSQL or MySQL.
fn is_refusal(reply: &[u8]) -> bool {
    match reply.strip_prefix(b"HTTP/1.").and_then(|rest| rest.get(2..5)) {
        Some(status) => matches!(status, [b'5', ..] | b"408" | b"429"),
        None => matches!(
            reply,
            [b'-', b'A'..=b'Z', ..]
                | [b'E', 0, 0, _, _, b'S', ..]
                | [_, _, 0, _, 0xff, _, _, b'#', ..]
        ),
    }
}

/// Whether a test has anything to reach: a host that listens, or one that announces its readiness.
pub(super) fn has_server(plan: &Plan, world: &World) -> bool {
    let definition = plan.cluster.as_ref().and_then(|file| file.parse().ok());
    let mut servers = definition.iter().flat_map(|it| &it.roles).flat_map(|role| &role.servers);
    let mut hosts = plan.nodes.iter().filter_map(|node| world.find(node));
    servers.any(|server| server.first.ready.log.is_some())
        || hosts.any(|host| !world.listeners(host).is_empty())
}
