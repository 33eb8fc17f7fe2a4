//! The statements that inject a planned fault.

use std::slice;
use std::time::Duration;

use glomers_plan::Plan;
use glomers_plan::script::{
    BadLinks, ConnectionFault, Fault, Selector, Start, Statement, Trigger, TriggerEvent,
};
use glomers_protocol::NodeId;
use glomers_run::requests::PointKind;
use glomers_world::Side;

use super::{
    Action, ERRORS_OF_LEAK, FLAP_PERIOD_S, GRACE_PERIOD, MAX_LATENESS, Outage, Trial, peers,
};
use crate::judge::DOWNTIME;
use crate::service::survey::Point;

/// A datagram has no connection to reset, so its link is cut for this long.
const DATAGRAM_LOSS: Duration = Duration::from_millis(100);

/// The faults of the connection on which a trigger has fired.
const RESET_CONNECTION: Fault = Fault::Connection(ConnectionFault { held: None, number: None });
const HOLD_REPLIES: Fault =
    Fault::Connection(ConnectionFault { held: Some(Side::Acceptor), number: None });

impl Trial {
    /// Its script, without the kill that its point may need.
    pub(crate) fn statements(&self, plan: &Plan) -> Vec<Statement> {
        let aimed = |lasts, fault| self.statement(self.delay(), lasts, fault);
        let kill = |host: &NodeId| aimed(Some(DOWNTIME), Fault::Kill(vec![host.clone()]));
        match (&self.action, &self.point) {
            (Action::Outage { kind, hosts, lasts }, _) => {
                let fault = match kind {
                    Outage::Flap => return self.flaps(hosts, *lasts),
                    Outage::Kill | Outage::Busy(_) | Outage::Vanish => Fault::Kill(hosts.clone()),
                    Outage::Pause => Fault::Pause(hosts.clone()),
                    Outage::Isolate => Fault::Cut(BadLinks::between(hosts, &peers(plan, hosts))),
                };
                vec![aimed(Some(*lasts), fault)]
            }
            (Action::RepeatedLosses { src, dest, requests, .. }, _) => {
                repeated_losses(src, dest, requests)
            }
            (Action::Overlap(_) | Action::Command { .. }, _) | (_, None) => Vec::new(),
            (Action::KillSender, Some(Point { src: host, .. }))
            | (Action::KillWaiting { host, .. }, _) => vec![kill(host)],
            (Action::KillReceiver, Some(Point { dest, .. })) => {
                vec![aimed(None, RESET_CONNECTION), kill(dest)]
            }
            (Action::Deploy, Some(Point { kind, src, dest, .. })) => {
                let host = if *kind == PointKind::Sync { dest } else { src };
                vec![aimed(Some(GRACE_PERIOD), Fault::Deploy(vec![host.clone()], None))]
            }
            (Action::LateReply, _) => vec![aimed(Some(MAX_LATENESS), HOLD_REPLIES)],
            // This trial is about the disk, so the peers learn that their connections are gone.
            (Action::CutPower, Some(Point { dest, .. })) => {
                let reset = Fault::Reset { nodes: vec![dest.clone()], peers: None };
                vec![kill(dest), self.statement(DOWNTIME / 2, None, reset)]
            }
            (_, Some(Point { kind: PointKind::Datagram, src, dest, .. })) => {
                let mut link = BadLinks::default();
                link.add_all(slice::from_ref(src), slice::from_ref(dest));
                vec![aimed(Some(DATAGRAM_LOSS), Fault::Cut(link))]
            }
            _ => vec![aimed(None, RESET_CONNECTION)],
        }
    }

    fn flaps(&self, hosts: &[NodeId], lasts: Duration) -> Vec<Statement> {
        let delays = (0..lasts.as_secs()).step_by(FLAP_PERIOD_S).map(Duration::from_secs);
        let kill = |delay| self.statement(delay, Some(DOWNTIME), Fault::Kill(hosts.to_vec()));
        delays.map(kill).collect()
    }

    /// A fault that begins this long after the trial's point, or else after the execution.
    fn statement(&self, delay: Duration, lasts: Option<Duration>, fault: Fault) -> Statement {
        let start = match self.trigger() {
            Some(trigger) => Start::When { trigger, after: delay },
            None => Start::At(2 * self.duration + delay),
        };
        Statement { start, lasts, fault: Some(fault) }
    }

    fn trigger(&self) -> Option<Trigger> {
        let Point { kind, src, dest, words, .. } = self.point.as_ref()?;
        let (count, _) = self.aim()?;
        let is_at_reply = matches!(
            self.action,
            Action::LoseReply
                | Action::KillReceiver
                | Action::LateReply
                | Action::CutPower
                | Action::KillWaiting { is_after_reply: true, .. }
        );
        let selector = Selector::Point(words.clone());
        let (node, event) = if *kind == PointKind::Sync {
            (dest, TriggerEvent::Sync)
        } else if is_at_reply {
            (dest, TriggerEvent::Request { is_reply: true, selector, peer: src.clone() })
        } else {
            (src, TriggerEvent::Request { is_reply: false, selector, peer: dest.clone() })
        };
        Some(Trigger { node: node.clone(), event, count, with_retries: self.loses_retries })
    }
}

/// The statement that makes a host and its peers recover, in an execution of this duration.
pub(crate) fn kill_midway(host: &NodeId, duration: Duration) -> Statement {
    Statement::at(duration / 2, Some(DOWNTIME), Fault::Kill(vec![host.clone()]))
}

/// Resets the connection at every other occurrence of each request.
fn repeated_losses(src: &NodeId, dest: &NodeId, requests: &[String]) -> Vec<Statement> {
    let mut statements = Vec::new();
    for words in requests {
        for count in (1..).step_by(2).take(ERRORS_OF_LEAK) {
            let selector = Selector::Point(words.clone());
            let event = TriggerEvent::Request { is_reply: false, selector, peer: dest.clone() };
            let trigger = Trigger { node: src.clone(), event, count, with_retries: false };
            let start = Start::When { trigger, after: Duration::ZERO };
            statements.push(Statement { start, lasts: None, fault: Some(RESET_CONNECTION) });
        }
    }
    statements
}
