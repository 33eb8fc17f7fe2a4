//! What has kept any host from its servers in a run without faults.
//!
//! An application usually turns a wrong address or a missing table into status 500, so the test's
//! own message says nothing about the cause. Each sentence here is a fact about the traffic. Only
//! its position before the failure suggests that it is the cause.

use std::cell::RefCell;
use std::collections::{BTreeSet, VecDeque};
use std::ops::RangeInclusive;
use std::rc::Rc;

use glomers_launcher::FailureStack;
use glomers_node::Time;
use glomers_plan::cluster_file::TEST;
use glomers_protocol::NodeId;
use glomers_protocol::text::list;
use glomers_text::excerpt;
use glomers_wire::status::database_error;
use glomers_workloads::test_program::completion::CONTAINER_ADVICE;
use glomers_world::{ConnectionEvent, Miss, Payload, Secrets, Side, World};

const MAX_EVENTS: usize = 1_000;
const MAX_SENTENCES: usize = 3;
const MAX_HOSTS: usize = 8;
const QUOTED_CHARS: usize = 160;
/// Drivers of Redis expect these errors when they look for a script or a newer command.
const ROUTINE_ERRORS: [&str; 3] = ["NOSCRIPT", "ERR unknown subcommand", "ERR Unknown subcommand"];
/// What the libraries that start containers print if they find no engine, in lower case.
const CONTAINER_ERRORS: [&str; 9] = [
    "docker.sock",
    "docker daemon",
    "docker environment",
    "docker not found",
    "docker: not found",
    "docker: command not found",
    "dockerexception",
    "container runtime",
    "docker provider",
];

/// Follows a world.
#[derive(Clone)]
pub(crate) struct Obstacles {
    hosts: Vec<NodeId>,
    state: Rc<RefCell<State>>,
}

#[derive(Default)]
struct State {
    /// The latest errors, as sentences.
    errors: VecDeque<(Time, String)>,
    /// The latest refused connections: who asked whom, at which port.
    refusals: VecDeque<(Time, NodeId, (NodeId, u16))>,
    /// The ports that have accepted a connection.
    open_ports: BTreeSet<(NodeId, u16)>,
    mentions_containers: bool,
}

impl Obstacles {
    pub(crate) fn watch(hosts: &[NodeId], world: &mut World) -> Self {
        let state = Rc::<RefCell<State>>::default();
        let [of_payloads, of_connections, of_logs] = [&state; 3].map(Rc::clone);

        let secrets = world.surroundings().secrets.clone();
        world.watch_payloads(move |payload| of_payloads.borrow_mut().read(payload, &secrets));
        world.watch_connections(move |now, connection, event| {
            let mut state = of_connections.borrow_mut();
            let port = || (connection.acceptor.clone(), connection.port);
            match event {
                ConnectionEvent::Established => _ = state.open_ports.insert(port()),
                ConnectionEvent::Refused => {
                    push(&mut state.refusals, (now, connection.initiator.clone(), port()));
                }
                _ => {}
            }
        });
        world.watch_logs(move |line| {
            if line.node.as_str() == TEST && !FailureStack::is_line(line.text) {
                let text = line.text.to_ascii_lowercase();
                let is_error = CONTAINER_ERRORS.iter().any(|error| text.contains(error));
                of_logs.borrow_mut().mentions_containers |= is_error;
            }
        });
        Self { hosts: hosts.to_vec(), state }
    }

    /// The first obstacles in the period of a failure, or else the first ones before it.
    pub(crate) fn sentences(&self, world: &mut World, period: RangeInclusive<Time>) -> Vec<String> {
        let state = self.state.borrow();
        let mut events = Vec::from_iter(state.errors.iter().cloned());
        for (at, host, miss) in world.misses() {
            events.push((at, self.describe(&host, &miss)));
        }
        for (at, host, port) in state.refusals.iter().filter(|it| !state.open_ports.contains(&it.2))
        {
            let (server, number) = port;
            events.push((*at, format!("{server}:{number} refused a connection from {host}.")));
        }

        events.retain(|(at, _)| at <= period.end());
        if events.iter().any(|(at, _)| period.contains(at)) {
            events.retain(|(at, _)| period.contains(at));
        }
        events.sort();

        let mut seen = BTreeSet::new();
        let sentences = events.into_iter().map(|(_, sentence)| sentence);
        sentences.filter(|it| seen.insert(it.clone())).take(MAX_SENTENCES).collect()
    }

    /// Whether the test has printed an error about Docker or another engine for containers.
    pub(crate) fn mentions_containers(&self) -> bool {
        self.state.borrow().mentions_containers
    }

    /// All that is known so far, as further lines of a message.
    pub(crate) fn explain(&self, world: &mut World) -> String {
        let sentences = self.sentences(world, Time::ZERO..=Time::MAX).into_iter();
        let mut lines = Vec::from_iter(sentences.map(|it| format!("Before that, {it}")));
        if self.mentions_containers() {
            lines.push(format!("The test's output mentions Docker. {CONTAINER_ADVICE}"));
        }
        lines.iter().map(|line| format!("\n{line}")).collect()
    }

    fn describe(&self, host: &NodeId, miss: &Miss) -> String {
        match miss {
            Miss::UnknownName(name) => format!(
                "{host} looked up the name `{}`, but the hosts are {}.",
                excerpt(name, QUOTED_CHARS),
                list(self.hosts.iter().map(ToString::to_string), MAX_HOSTS)
            ),
            Miss::ClosedPort(port) if host.as_str() == TEST => format!(
                "localhost:{port} refused the test's connection, because no host listens on that \
                 port."
            ),
            Miss::ClosedPort(port) => format!(
                "localhost:{port} refused a connection from {host}, because no host has that port \
                 in its key `ports`."
            ),
            Miss::NoRoute(address) => {
                format!("{host} tried to connect to {address}, which is outside the cluster.")
            }
        }
    }
}

impl State {
    fn read(&mut self, payload: &Payload<'_>, secrets: &Secrets) {
        let Payload { time, src, dest, connection: Some((_, Side::Acceptor)), data, .. } = *payload
        else {
            return;
        };
        let Some(mut message) = database_error(data).map(<[u8]>::to_vec) else { return };
        if ROUTINE_ERRORS.iter().any(|error| message.starts_with(error.as_bytes())) {
            return;
        }

        secrets.mask(&mut message);
        let message = excerpt(&String::from_utf8_lossy(&message), QUOTED_CHARS);
        push(&mut self.errors, (time, format!("{src} returned an error to {dest}: {message}")));
    }
}

fn push<T>(events: &mut VecDeque<T>, event: T) {
    if events.len() == MAX_EVENTS {
        events.pop_front();
    }
    events.push_back(event);
}
