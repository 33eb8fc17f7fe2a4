//! Waits until every server is ready, at the start of a run.

use std::net::SocketAddrV4;

use glomers_node::Time;
use glomers_protocol::NodeId;
use glomers_protocol::text::list;
use glomers_world::World;

use super::logs::{Logs, quote_end};
use crate::plan::cluster_file::definition::{Definition, Ready};
use crate::plan::cluster_file::template::Scope;
use crate::plan::span::Span;
use crate::text::excerpt;

/// How many listening addresses a message lists.
const MAX_LISTED: usize = 4;

/// The servers that are not ready yet.
pub(crate) struct Readiness {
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

/// The state of a cluster that is starting.
pub(crate) enum Progress {
    Ready,
    /// Check again after the next event, or at this time.
    Waiting(Time),
    TimedOut {
        node: NodeId,
        reason: String,
    },
}

impl Readiness {
    pub(super) fn new<'a>(
        definition: &Definition,
        scopes: impl Iterator<Item = Scope<'a>>,
        logs: &Logs,
        now: Time,
    ) -> Self {
        let mut pending = Vec::new();
        for scope in scopes {
            for (server, _, settings) in definition.servers_on(scope.index) {
                let (node, ready) = (scope.nodes[scope.index].clone(), settings.ready.clone());
                if let Some(text) = &ready.log {
                    logs.await_text(&node, &server.name, text.text(scope));
                }
                pending.push(Pending { node, server: server.name.clone(), ready });
            }
        }
        Self { pending, settled_at: now, started_at: now, logs: logs.clone() }
    }

    pub(crate) fn check(&mut self, world: &World) -> Progress {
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
            "Node {node}'s server `{server}` was not ready within {}: {problem}.{}\nhint: {hint}",
            Span(ready.timeout),
            quote_end(&self.logs.lines(&node, &server)),
        );
        Progress::TimedOut { node, reason }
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
        const USE_IP: &str = "make the server listen on `{ip}`, the address of its node.";
        let port = match self {
            Self::Log(text) => {
                return (format!("it has not logged \"{}\"", excerpt(text, 200)), CHECK_READY);
            }
            Self::Port(port) => *port,
        };
        // The nodes' own addresses are 127.0.1.x.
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
