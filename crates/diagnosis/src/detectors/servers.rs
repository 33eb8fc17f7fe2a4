//! Facts about nodes that use sockets: how soon a kill followed a write, and which connections were
//! held. The content of the traffic is unknown, so none is called a cause.

use glomers_check::{Text, text};
use glomers_protocol::NodeId;
use glomers_trace::{ConnectionSummary, Position};
use glomers_world::Side;

use crate::case::{Case, Scope};
use crate::evidence::{Evidence, EvidenceKind};
use crate::faults::{self, Disruption};
use crate::recording::{Fault, Recording, Transfer};
use crate::wording::{duration, kind, name, names, seconds};

/// What the faults did to the servers between a case's first request and its last.
pub(super) fn disruptions(case: &Case<'_>) -> Option<Evidence> {
    case.involved().next()?;
    let scope = Scope::new(case, &[]);
    let faults = faults::touching(case.run, &scope.nodes, &scope.period);
    let facts = [kill(case, &faults), hold(case.run, &scope, &faults), silence(case)];
    let mut sentences = facts.into_iter().flatten();
    let mut evidence = Evidence::fact(EvidenceKind::Disruption, sentences.next()?);
    evidence.details.extend(sentences.chain(other_server(case)));
    Some(evidence)
}

/// The first kill after a missed write.
fn kill(case: &Case<'_>, faults: &[Disruption<'_>]) -> Option<Text> {
    let gap = case.gaps.first()?;
    let acknowledged = case.run.acknowledgment(gap.write)?.sent;
    let kill = faults.iter().find(|it| it.began > acknowledged && it.killed().count() > 0)?;
    Some(text!(
        "{} {} killed {} after {} was acknowledged.",
        names(&mut kill.killed()),
        if kill.killed().count() > 1 { "were" } else { "was" },
        duration(kill.began.time.since(acknowledged.time)),
        gap.value.to_string()
    ))
}

/// The host at the other end of one of a node's connections.
fn peer_of<'a>(summary: &'a ConnectionSummary, node: &NodeId) -> Option<&'a NodeId> {
    let side = Side::BOTH.into_iter().find(|side| summary.connection.host(*side) == node)?;
    Some(summary.connection.host(side.peer()))
}

/// The connections of one node that were held during one fault.
struct Held<'a> {
    node: &'a NodeId,
    peers: Vec<&'a NodeId>,
    /// Sorted, and not empty.
    periods: Vec<(Position, Option<Position>)>,
}

impl<'a> Held<'a> {
    fn new(run: &'a Recording, node: &'a NodeId, fault: &'a Fault) -> Option<Self> {
        let mut held = Self { node, peers: Vec::new(), periods: Vec::new() };
        for summary in run.sockets.connections() {
            let Some(peer) = peer_of(summary, node).filter(|peer| run.nodes.contains(peer)) else {
                continue;
            };
            for period in summary.holds.iter().filter(|(from, _)| fault.is_active_at(*from)) {
                held.peers.extend((!held.peers.contains(&peer)).then_some(peer));
                held.periods.push(*period);
            }
        }
        held.periods.sort_unstable();
        (!held.periods.is_empty()).then_some(held)
    }

    /// From the first hold to the end of the last, and whether some connection was held throughout.
    fn span(&self) -> (Position, Option<Position>, bool) {
        let (from, mut to) = self.periods[0];
        let mut is_continuous = true;
        for (start, end) in &self.periods {
            is_continuous &= to.is_none_or(|to| *start <= to);
            to = to.zip(*end).map(|(to, end)| to.max(end));
        }
        (from, to, is_continuous)
    }
}

/// The fault that held the connections of a server to the most other nodes. Of several, the first.
fn hold(run: &Recording, scope: &Scope<'_>, faults: &[Disruption<'_>]) -> Option<Text> {
    /// Each fault takes a pass over all connections.
    const MAX_FAULTS: usize = 16;
    let faults = faults.iter().filter_map(Disruption::rule).filter(|fault| fault.affects_messages);
    let candidates = faults.take(MAX_FAULTS).flat_map(|fault| {
        scope.principals.iter().filter_map(move |node| Held::new(run, node, fault))
    });
    let held = candidates.min_by_key(|held| std::cmp::Reverse(held.peers.len()))?;
    let (from, to, is_continuous) = held.span();
    let (from, to) = (seconds(from.time), to.map(|to| seconds(to.time)));
    let period = match to {
        Some(to) if is_continuous => text!("from {} to {}", from, to),
        Some(to) => text!("at times between {} and {}", from, to),
        None if is_continuous => text!("from {} on", from),
        None => text!("at times from {} on", from),
    };
    let peers = names(&mut held.peers.iter().copied());
    Some(text!("{}'s connections to {} were held {}.", name(held.node), peers, period))
}

/// Nothing from another node reached the server of a read after a write at another server.
fn silence(case: &Case<'_>) -> Option<Text> {
    let (run, gap) = (case.run, case.gaps.first()?);
    let reader = run.server_of(gap.read);
    let mut senders = run.sockets.senders_to(reader, gap.period.clone());
    let has_message = run.transfers.iter().any(|sent| sent.is_internal() && sent.dest == *reader);
    let is_silent = !has_message && !senders.any(|sender| run.nodes.contains(sender));
    (is_silent && reader != run.server_of(gap.write)).then(|| {
        let [write, read] = [gap.write, gap.read].map(describe);
        let node = name(reader);
        text!("No data from another node reached {} between {} and {}.", node, write, read)
    })
}

/// ``the `read` at 1.217 s``. The shortest report has no operation numbers.
fn describe(request: &Transfer) -> Text {
    text!("the `{}` at {}", kind(request), seconds(request.sent.time))
}

/// Reports name a request by the node whose client handled it, which may mislead.
fn other_server(case: &Case<'_>) -> Option<Text> {
    let run = case.run;
    let request = case.involved().find(|request| *run.server_of(request) != request.dest)?;
    Some(text!(
        "During {}, {}'s client last received data from {}.",
        describe(request),
        name(&request.dest),
        name(run.server_of(request))
    ))
}
