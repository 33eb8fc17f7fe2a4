//! Waits until every server is ready, at the start of a run.

use glomers_node::Time;
use glomers_protocol::NodeId;

use super::logs::{Logs, quote_end};
use crate::plan::cluster_file::definition::{Definition, Ready};
use crate::plan::cluster_file::template::Scope;
use crate::plan::span::Span;
use crate::text::excerpt;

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

    pub(crate) fn check(&mut self, now: Time) -> Progress {
        let mut deadline = None::<Time>;
        for server in std::mem::take(&mut self.pending) {
            let timeout = self.started_at + server.ready.timeout;
            match self.unmet_condition(&server) {
                None => self.settled_at = self.settled_at.max(now + server.ready.after),
                Some(condition) if now >= timeout => return self.timed_out(server, &condition),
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

    fn timed_out(&self, Pending { node, server, ready }: Pending, unmet: &Condition) -> Progress {
        let unmet = match unmet {
            Condition::Log(text) => format!("it has not logged \"{}\"", excerpt(text, 200)),
            Condition::Port(port) => format!("nothing listens on port {port} of its address"),
        };
        let reason = format!(
            "Node {node}'s server `{server}` was not ready within {}: {unmet}.{}\nhint: check \
             `ready` in the cluster file. If the server needs more time, raise `ready.timeout`.",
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
