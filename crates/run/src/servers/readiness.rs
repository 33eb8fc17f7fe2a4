//! The start of a run: starts each role once those that it needs are ready, waits for its servers,
//! and runs its `setup` command.

use std::net::SocketAddrV4;
use std::ops::Range;
use std::time::Duration;

use glomers_node::Time;
use glomers_plan::cluster_file::definition::{Ready, SETUP};
use glomers_protocol::NodeId;
use glomers_protocol::text::{list, node_or_host};
use glomers_text::excerpt;
use glomers_text::span::Span;
use glomers_world::{HostIndex, World};

use super::Servers;
use super::exit::server_name;
use super::logs::{Logs, quote_end};
use crate::account::Unready;

/// How many listening addresses a message lists.
const MAX_LISTED: usize = 4;

/// How far each role has come.
pub(crate) struct Readiness(Vec<Stage>);

enum Stage {
    /// A role that it needs is not ready.
    Blocked,
    Starting(Starting),
    /// Its `setup` command is running on this host.
    SettingUp(HostIndex),
    Ready,
}

/// What to do next for a cluster that is starting.
pub(crate) enum Progress {
    /// Start the hosts with these indices.
    Start(Range<usize>),
    /// Ask this host to run its `setup` command.
    SetUp(NodeId),
    /// Check again after the next event, or at this time.
    Waiting(Time),
    Ready,
    Failed {
        node: NodeId,
        reason: String,
        hint: Option<&'static str>,
    },
}

impl Readiness {
    pub(crate) fn new(servers: &Servers) -> Self {
        Self(servers.definition.roles.iter().map(|_| Stage::Blocked).collect())
    }

    /// Starts only the stores.
    pub(super) fn of_stores(servers: &Servers) -> Self {
        let roles = servers.definition.roles.iter();
        Self(roles.map(|role| if role.is_store { Stage::Blocked } else { Stage::Ready }).collect())
    }

    pub(crate) fn check(&mut self, servers: &Servers, world: &World) -> Progress {
        let mut deadline = None::<Time>;
        for role in 0..self.0.len() {
            if self.is_ready(role) {
                continue;
            }
            match self.advance(role, servers, world) {
                Progress::Waiting(until) => deadline = Some(until.min(deadline.unwrap_or(until))),
                Progress::Ready => {
                    // An earlier role may have waited for this one.
                    self.0[role] = Stage::Ready;
                    return self.check(servers, world);
                }
                action => return action,
            }
        }
        deadline.map_or(Progress::Ready, Progress::Waiting)
    }

    fn is_ready(&self, role: usize) -> bool {
        matches!(self.0[role], Stage::Ready)
    }

    fn advance(&mut self, index: usize, servers: &Servers, world: &World) -> Progress {
        let role = &servers.definition.roles[index];
        let hosts = role.hosts.start..role.hosts.end.min(servers.hosts.len());
        let first = servers.hosts[hosts.start].clone();
        let may_start = role.needs.iter().all(|needed| self.is_ready(*needed));
        match &mut self.0[index] {
            Stage::Blocked if may_start => {
                self.0[index] = Stage::Starting(Starting::new(servers, hosts.clone(), world.now()));
                Progress::Start(hosts)
            }
            Stage::Blocked => Progress::Waiting(Time::MAX),
            Stage::Starting(starting) => match (starting.check(world), world.find(&first)) {
                (Progress::Ready, Some(host)) if role.tasks.contains_key(SETUP) => {
                    self.0[index] = Stage::SettingUp(host);
                    Progress::SetUp(first)
                }
                (progress, _) => progress,
            },
            Stage::SettingUp(host) => {
                let outcome = match servers.logs.has_succeeded(&first, SETUP) {
                    Some(true) => return Progress::Ready,
                    None if world.is_alive(*host) => return Progress::Waiting(Time::MAX),
                    None => "was killed, because the host's server exited",
                    Some(false) => "failed",
                };
                let log = quote_end(&servers.logs.lines(&first, SETUP));
                let reason = format!("The `setup` command on {first} {outcome}.{log}");
                Progress::Failed { node: first, reason, hint: None }
            }
            Stage::Ready => Progress::Ready,
        }
    }
}

impl Servers {
    /// Whether a host that has restarted meets its keys `ready`. Its launcher probes no port then.
    pub(crate) fn is_ready(
        &self,
        index: usize,
        listeners: &[SocketAddrV4],
        uptime: Duration,
    ) -> bool {
        self.definition.servers_on(index).all(|(server, _, settings)| {
            let Ready { port, after, .. } = settings.ready;
            self.logs.awaited(&self.hosts[index], &server.name).is_none()
                && port.is_none_or(|port| listeners.iter().any(|address| address.port() == port))
                && uptime >= after
        })
    }

    /// Why a host that has restarted is not ready. A server may log its line only at its first
    /// start, so a missing line counts only if the host listens on no port either.
    pub(crate) fn unready(
        &self,
        index: usize,
        listeners: &[SocketAddrV4],
        uptime: Duration,
    ) -> Option<Unready> {
        let host = &self.hosts[index];
        self.definition.servers_on(index).find_map(|(server, _, settings)| {
            let is_closed = |port: &u16| listeners.iter().all(|address| address.port() != *port);
            let closed = settings.ready.port.filter(is_closed).map(Condition::Port);
            let awaited = self.logs.awaited(host, &server.name).filter(|_| listeners.is_empty());
            let (problem, _) = closed.or(awaited.map(Condition::Log))?.explain(listeners);
            let last_line = self.logs.lines(host, &server.name).pop();
            let timeout = settings.ready.timeout;
            Some(Unready { host: host.clone(), uptime, timeout, problem, last_line })
        })
    }

    /// How long a host needs after its `log` and `port`. `None` if it has no key `ready`.
    pub(crate) fn settling_time(&self, index: usize) -> Option<Duration> {
        let is_set = |it: &&Ready| it.log.is_some() || it.port.is_some() || !it.after.is_zero();
        let conditions = self.definition.servers_on(index).map(|(.., settings)| &settings.ready);
        conditions.filter(is_set).map(|ready| ready.after).max()
    }

    /// Whether the role of a host needs that of another, directly or through further roles.
    pub(crate) fn needs(&self, index: usize, other: usize) -> bool {
        let mut needed = self.definition.role_of(index).needs.iter();
        needed.any(|&role| {
            let hosts = &self.definition.roles[role].hosts;
            hosts.contains(&other) || self.needs(hosts.start, other)
        })
    }
}

/// The servers of a role that are not ready yet.
struct Starting {
    /// Those whose `log` or `port` is not satisfied.
    pending: Vec<Pending>,
    /// When the `after` of all others has passed.
    settled_at: Time,
    started_at: Time,
    logs: Logs,
}

struct Pending {
    node: NodeId,
    server: String,
    ready: Ready,
}

impl Starting {
    fn new(servers: &Servers, hosts: Range<usize>, now: Time) -> Self {
        let mut pending = Vec::new();
        for index in hosts {
            for (server, _, settings) in servers.definition.servers_on(index) {
                let (node, ready) = (servers.hosts[index].clone(), settings.ready.clone());
                pending.push(Pending { node, server: server.name.clone(), ready });
            }
        }
        Self { pending, settled_at: now, started_at: now, logs: servers.logs.clone() }
    }

    fn check(&mut self, world: &World) -> Progress {
        let now = world.now();
        let mut deadline = None::<Time>;
        for server in std::mem::take(&mut self.pending) {
            let timeout = self.started_at + server.ready.timeout;
            match self.unmet_condition(&server) {
                None => self.settled_at = self.settled_at.max(now + server.ready.after),
                Some(condition) if now >= timeout => {
                    return self.timed_out(server, &condition, world);
                }
                Some(_) => {
                    deadline = Some(deadline.map_or(timeout, |deadline| deadline.min(timeout)));
                    self.pending.push(server);
                }
            }
        }
        let deadline = deadline.or(Some(self.settled_at).filter(|at| *at > now));
        deadline.map_or(Progress::Ready, Progress::Waiting)
    }

    fn unmet_condition(&self, pending: &Pending) -> Option<Condition> {
        let Pending { node, server, ready } = pending;
        let closed = ready.port.filter(|_| !self.logs.is_listening(node, server));
        self.logs.awaited(node, server).map(Condition::Log).or(closed.map(Condition::Port))
    }

    fn timed_out(&self, pending: Pending, unmet: &Condition, world: &World) -> Progress {
        let Pending { node, server, ready } = pending;
        let listeners = world.find(&node).map(|host| world.listeners(host)).unwrap_or_default();
        let (problem, hint) = unmet.explain(&listeners);
        let reason = format!(
            "{} {} was not ready within {}: {problem}.{}",
            node_or_host(node.as_str()),
            server_name(&node, &server),
            Span(ready.timeout),
            quote_end(&self.logs.lines(&node, &server)),
        );
        Progress::Failed { node, reason, hint: Some(hint) }
    }
}

enum Condition {
    Log(String),
    Port(u16),
}

impl Condition {
    /// Why the condition is not met on a node with these listeners, and a hint.
    fn explain(&self, listeners: &[SocketAddrV4]) -> (String, &'static str) {
        const CHECK_READY: &str = "check `ready` in the cluster file. If the server needs more \
            time, raise `ready.timeout`.";
        const FLUSH: &str = "a server's output goes to a pipe, so it must flush that line, as with \
            `python3 -u`. Otherwise check `ready.log`, or raise `ready.timeout`.";
        const USE_IP: &str = "make the server listen on `{ip}`, the address of its host.";
        let port = match self {
            Self::Log(text) => {
                return (format!("it has not logged \"{}\"", excerpt(text, 200)), FLUSH);
            }
            Self::Port(port) => *port,
        };
        // Before version 3 of the file, the nodes' own addresses are 127.0.1.x.
        let is_loopback = |address: &&SocketAddrV4| address.ip().octets().starts_with(&[127, 0, 0]);
        if let Some(address) =
            listeners.iter().filter(is_loopback).find(|address| address.port() == port)
        {
            return (format!("it listens on {address}, which other hosts can't reach"), USE_IP);
        }
        let mut problem = format!("nothing listens on port {port} of its address");
        if !listeners.is_empty() {
            let addresses = list(listeners.iter().map(ToString::to_string), MAX_LISTED);
            problem += &format!(". The node listens on {addresses}");
        }
        (problem, CHECK_READY)
    }
}
