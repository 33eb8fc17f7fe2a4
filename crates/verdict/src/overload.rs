//! Nodes that flood each other with messages, and runs that reach a resource limit.

use glomers_check::{Finding, FindingKind, Validity, Verdict};
use glomers_protocol::text::list;
use glomers_run::Ending;
use glomers_text::{count, excerpt, grouped, listed};
use glomers_world::{ProtocolViolation, ProtocolViolations, StuckThread, Traffic, ViolationKind};

use crate::findings::with_hint;
use crate::run_facts::RunFacts;
use crate::warnings::{Warning, WarningKind};

/// If queues overflow at this many messages between nodes per client message, the cause is a flood
/// and not a slow reader.
const FLOOD_PER_CLIENT_MESSAGE: u64 = 100;
/// A run gets a warning from this many messages between nodes per operation, and this many in
/// total. Heartbeats and gossip stay far below the rate, except in runs with few operations.
const MANY_PER_OPERATION: u64 = 1_000;
const MANY_IN_TOTAL: u64 = 5_000;

/// One finding for all nodes, with its hint, if they exceeded the message limit or made queues
/// overflow.
pub(crate) fn flood(
    facts: &RunFacts<'_>,
    ending: &Ending,
    traffic: &Traffic,
) -> Option<Vec<Finding>> {
    if let Ending::MessageStorm(storm) = ending {
        let finding = Finding::of(FindingKind::EndlessExchange, storm.to_string(), []);
        return Some(with_hint(finding, Some(storm.hint())));
    }
    let receiver = facts.violations.kept().iter().find_map(|violation| match &violation.kind {
        ViolationKind::InputOverflow { .. } => Some(violation.node.as_str()),
        ViolationKind::NetworkOverflow { dest, .. } => Some(dest),
        _ => None,
    })?;
    let (servers, clients) = (facts.network.servers.send_count, facts.network.clients.send_count);
    if servers < FLOOD_PER_CLIENT_MESSAGE * clients {
        return None;
    }
    let sentence = format!(
        "The nodes flooded each other with messages: {}. The queue of {} overflowed, and {} were \
         dropped.",
        describe(traffic, servers),
        excerpt(receiver, 80),
        count(facts.violations.dropped_count(), "message"),
    );
    Some(vec![Finding::of(FindingKind::TooManyMessages, sentence, [])])
}

/// An unknown verdict that says which limit stopped the run, if one did.
pub(crate) fn stopped(facts: &RunFacts<'_>, ending: &Ending) -> Option<Verdict> {
    let findings = match ending {
        Ending::MessageStorm(_) => flood(facts, ending, &Traffic::default())?,
        Ending::CpuLimit { node, .. } | Ending::EndlessLoop { node } => {
            let mut violations = facts.violations.kept().iter();
            let violation = violations.find(|it| it.node == *node && it.kind.is_loop())?;
            let sentence = format!("{violation:#}{}", busy_thread(facts.violations, violation));
            with_hint(Finding::new(sentence, []).of_node(node.as_str()), violation.hint())
        }
        _ => return None,
    };
    Some(Verdict { findings, ..Verdict::bare(Validity::Unknown) })
}

/// Where a node was when it was killed in a loop, as a sentence after a space, and further lines.
/// Empty for other violations.
pub(crate) fn busy_thread(all: &ProtocolViolations, violation: &ProtocolViolation) -> String {
    let thread = all.busy_thread(&violation.node).filter(|_| violation.kind.is_loop());
    let describe = |thread: &StuckThread| format!(" It was running {thread}.{}", thread.details());
    thread.map(describe).unwrap_or_default()
}

/// A warning if the nodes sent an extreme number of messages per operation.
pub(crate) fn warning(traffic: &Traffic, sent: u64, operations: u64) -> Option<Warning> {
    (sent >= MANY_IN_TOTAL.max(MANY_PER_OPERATION.saturating_mul(operations))).then(|| {
        let sentence =
            format!("{} for only {}.", describe(traffic, sent), count(operations, "operation"));
        Warning::new(WarningKind::ManyMessages, sent, sentence)
    })
}

/// ``n0 and n1 sent 12,000 messages (12,000 `outbid`)``.
fn describe(traffic: &Traffic, sent: u64) -> String {
    let senders = listed(traffic.senders.iter().map(|(node, _)| node));
    let types = traffic.types.iter().map(|(name, count)| format!("{} `{name}`", grouped(*count)));
    let verb = if traffic.to_services > 0 { "sent or received" } else { "sent" };
    format!("{senders} {verb} {} ({})", count(sent, "message"), list(types, 3))
}
