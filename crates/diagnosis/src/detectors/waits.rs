//! Nodes that stop making progress: deadlocks, lost requests, and no recovery after a fault.

use std::time::Duration;

use glomers_check::{FindingKind, Text, text};
use glomers_node::Time;
use glomers_run::rounds::INSTANT;
use glomers_text::{count, grouped};
use glomers_trace::Position;

use super::replies::{failed_request, unanswered};
use crate::case::Case;
use crate::evidence::{Evidence, EvidenceKind};
use crate::question::Limit;
use crate::recording::{Recording, Transfer};
use crate::step::Step;
use crate::wording::{and, duration, error, fate, kind, message_counts, name, seconds, tally};

/// A node that takes this long to reply is stalled.
const STALL: Duration = Duration::from_millis(450);
/// A node that pauses for less than this is not waiting, even on a busy machine.
const SLACK: Duration = Duration::from_millis(50);
/// How many stalled requests are searched for a cycle.
const MAX_STALLED: usize = 200;

/// Each node of a cycle waits for a reply from the next one, and meanwhile replies to nothing.
pub(super) fn wait_cycle(case: &Case<'_>) -> Option<Evidence> {
    let run = case.run;
    let is_stalled = |request: &&Transfer| {
        let is_slow = |at: Time| replied_at(run, request).since(at) >= STALL;
        request.is_between_nodes()
            && request.is_request()
            && request.arrival().is_some_and(|at| is_slow(at.time))
    };
    let stalled: Vec<&Transfer> =
        run.transfers.iter().filter(is_stalled).take(MAX_STALLED).collect();
    let cycle = stalled.iter().find_map(|first| cycle_from(run, first, &stalled))?;
    let began = cycle.iter().map(|request| request.sent.time).max()?;
    let is_in_cycle = |sent: &Transfer| cycle.iter().any(|request| request.src == sent.src);
    let replies =
        run.transfers.iter().filter(|sent| sent.in_reply_to().is_some() && is_in_cycle(sent));
    let (early, late): (Vec<Time>, Vec<Time>) =
        replies.map(|reply| reply.sent.time).partition(|at| *at <= began + SLACK);
    let (began, resumed) =
        (early.last().map_or(began, |last| began.max(*last)), late.first().copied());
    let mut incidents = run.incidents.iter().filter(|incident| incident.at.time < began + STALL);
    if resumed.is_some_and(|at| at.since(began) < STALL)
        || incidents.any(|incident| cycle.iter().any(|request| request.src == incident.node))
    {
        return None;
    }
    let waits = cycle.iter().enumerate().map(|(index, request)| match index {
        0 => text!("{} waits for a reply from {}", name(&request.src), name(&request.dest)),
        _ if index + 1 == cycle.len() => {
            text!("and {} for one from {}", name(&request.src), name(&request.dest))
        }
        _ => text!("{} for one from {}", name(&request.src), name(&request.dest)),
    });
    let silence = match resumed {
        Some(at) => text!("for {}", duration(at.since(began))),
        None => text!("after {}", seconds(began)),
    };
    let subject = if cycle.len() == 1 { "It" } else { "They" };
    let sentence = text!("{}. {subject} answered no request {}.", Text::join(waits, ", "), silence);
    let is_relevant = resumed.is_none()
        || failed_request(case).is_some_and(|failed| cycle.iter().any(|it| it.src == failed.dest))
        || matches!(case.question.limit, Some(Limit::Latency(_)));
    let evidence = Evidence::cause(EvidenceKind::WaitCycle, sentence)
        .only_if(is_relevant && case.question.kind != Some(FindingKind::NodeExited))
        .hint("don't hold a lock, or block the loop that reads stdin, while you wait for a reply.");
    Some(evidence.steps(run.show(&cycle)))
}

/// When a request was answered, or else the end of the run.
fn replied_at(run: &Recording, request: &Transfer) -> Time {
    run.reply_to(request).map_or(run.end, |reply| reply.sent.time)
}

/// Follows the requests on which each receiver was waiting, until they form a cycle.
fn cycle_from<'a>(
    run: &Recording,
    first: &'a Transfer,
    stalled: &[&'a Transfer],
) -> Option<Vec<&'a Transfer>> {
    let mut path = vec![first];
    loop {
        let last = path[path.len() - 1];
        if let Some(start) = path.iter().position(|request| request.src == last.dest) {
            // A node that ignored a request before it began to wait has another problem.
            let was_idle = |own: &&Transfer| {
                let is_earlier = |at: Position| at.time + SLACK < own.sent.time;
                stalled
                    .iter()
                    .any(|other| other.dest == own.src && other.arrival().is_some_and(is_earlier))
            };
            return Some(path.split_off(start)).filter(|cycle| !cycle.iter().any(was_idle));
        }
        let arrival = last.arrival()?.time;
        let next = stalled.iter().find(|next| {
            next.src == last.dest
                && next.sent.time <= arrival + SLACK
                && replied_at(run, next) > arrival + SLACK
        })?;
        path.push(next);
    }
}

/// An operation failed because the network dropped its forwarded request. Any other message that
/// its node sent at once is only a suspect, which a replay then delivers.
pub(super) fn blocked_by_drop(case: &Case<'_>) -> Option<Evidence> {
    let (run, failed) = (case.run, failed_request(case)?);
    let (arrival, period) = (failed.arrival()?.time, run.handling(failed));
    let reactions = run.sent_while_handling(failed).filter(|sent| sent.in_reply_to().is_none());
    let reactions = reactions.take_while(|sent| sent.sent.time <= arrival + INSTANT);
    let (sent, dropped) = run.forwards(failed).chain(reactions).find_map(|sent| {
        let mut both = [Some(sent), run.reply_to(sent)].into_iter().flatten();
        Some((
            sent,
            both.find(|message| message.loss().is_some_and(|(at, _)| at.sequence < period.end))?,
        ))
    })?;
    // If such operations also failed before any message was dropped, the drop explains nothing.
    let first_drop =
        run.transfers.iter().find(|sent| sent.is_internal() && sent.loss().is_some())?;
    let failed_before = run.calls.iter().any(|call| {
        let mut requests = run.requests_of(call).filter(|request| request.kind() == failed.kind());
        !call.has_result()
            && requests.any(|request| request.sent.time + STALL < first_drop.sent.time)
    });
    let is_retry = |other: &&Transfer| {
        other.index > sent.index && other.dest == sent.dest && other.kind() == sent.kind()
    };
    let retries: Vec<&Transfer> = run.sent_while_handling(failed).filter(is_retry).collect();
    let recovers =
        |retry: &&Transfer| run.reply_to(retry).is_some_and(|reply| reply.arrival().is_some());
    if failed_before || retries.iter().any(recovers) || run.crash(&failed.dest, period).is_some() {
        return None;
    }
    let (node, operation) = (name(&failed.dest), run.operation(failed));
    let result = match run.reply_to(failed) {
        None => text!("{} never replied to {}", node, operation),
        Some(reply) if reply.is_error() => {
            text!("{} failed {} with {}", node, operation, error(reply))
        }
        Some(_) => return None,
    };
    let which = if dropped.index == sent.index { "Its" } else { "The reply to its" };
    let sentence = text!(
        "{}. {which} `{}` to {} was {}.",
        result,
        kind(sent),
        name(&sent.dest),
        fate(dropped)
    );
    let hangs = run.reply_to(failed).is_none() && retries.is_empty() && sent.is_request();
    let evidence = Evidence::cause(EvidenceKind::BlockedByDrop, sentence)
        .only_if(run.forwards(failed).any(|forward| forward.index == sent.index))
        .hint_if(hangs, "a request can be lost. Give it a timeout, and retry it.")
        .suspect(dropped, None);
    Some(evidence.steps(run.show(&[failed, sent, dropped])))
}

/// A node falls silent for good, although it runs and all of its own requests have their replies.
pub(super) fn deadlock(case: &Case<'_>) -> Option<Evidence> {
    /// One unanswered request may be a handler that forgets to reply.
    const MIN_UNANSWERED: usize = 2;
    let (run, node) = (case.run, &failed_request(case)?.dest);
    let own = || run.transfers.iter().filter(|sent| sent.src == *node);
    let silent_from = own().next_back()?.sent;
    let received = || run.client_requests().filter(|it| it.dest == *node && it.arrival().is_some());
    let ignored = Vec::from_iter(received().filter(|it| run.reply_to(it).is_none()));
    let first = *ignored.first()?;
    let later = ignored.iter().filter(|it| it.sent > silent_from);
    let has_reply = |it: &Transfer| run.reply_to(it).is_some_and(|reply| reply.arrival().is_some());
    let has_worked = received().any(|it| it.kind() == first.kind() && has_reply(it));
    if later.count() < MIN_UNANSWERED
        || !has_worked && !run.faults.iter().any(|fault| fault.is_stall)
        || own().any(|sent| sent.is_request() && !has_reply(sent))
        || run.faults.iter().any(|fault| !fault.is_stall && !fault.is_late_message())
        || run.incidents_of(node, first.sequence()..u64::MAX).next().is_some()
    {
        return None;
    }
    let sentence = text!(
        "After {}, {} sends nothing more, although it is running and awaits no reply.",
        seconds(silent_from.time.max(first.sent.time)),
        name(node)
    );
    let evidence = Evidence::cause(EvidenceKind::Deadlock, sentence).hint(
        "its threads may all wait for each other: a deadlock. Look for a lock that is taken twice \
         or never released, and for locks in different orders.",
    );
    Some(evidence.steps(run.show(&[first])))
}

/// What the nodes answered and sent each other after the last fault, or during an outage.
pub(super) fn no_recovery(case: &Case<'_>) -> Option<Evidence> {
    let run = case.run;
    let (failed, later) = if let Some(end) = case.outage_end() {
        let failed = *case.requests.last()?;
        (failed, run.sent_in(failed.sequence()..end + 1))
    } else {
        let failed =
            failed_request(case).filter(|_| case.question.is_one_of(&[FindingKind::Recovery]))?;
        let ends = run.faults.iter().filter_map(|fault| fault.ended);
        let healed =
            ends.chain(run.incidents.last().map(|last| last.at)).fold(failed.sent, Ord::max);
        (failed, run.sent_in(healed.sequence..u64::MAX))
    };
    let is_affected = |request: &&Transfer| {
        request.src.is_client()
            && case.question.node.as_ref().is_none_or(|node| request.dest == *node)
    };
    let outcomes =
        tally(&mut later.iter().filter(is_affected).map(|request| match run.reply_to(request) {
            Some(reply) if reply.is_error() => format!("failed with {}", error(reply)),
            Some(_) => "succeeded".to_owned(),
            None => "got no reply".to_owned(),
        }));
    let outcomes =
        outcomes.iter().take(2).enumerate().map(|(index, (outcome, total))| match index {
            0 => text!("{} {outcome}", count(*total, "request")),
            _ => text!("{} {outcome}", grouped(*total)),
        });
    let between: Vec<&Transfer> =
        later.iter().filter(|sent| sent.is_between_nodes() && sent.arrival().is_some()).collect();
    let is_without_peers = !run.transfers.iter().any(|sent| sent.is_between_nodes());
    // What a silent node was doing says more than these totals.
    let is_silent = unanswered(case).is_some();
    if is_silent && is_without_peers {
        return None;
    }
    let traffic: Text = match between[..] {
        _ if is_without_peers => Text::default(),
        [] => " No message from one node reached another.".into(),
        _ => text!(" The nodes exchanged {}.", message_counts(&between)),
    };
    let (from, to) = (later.first()?.sent.time, later.last()?.sent.time);
    let period = match from == to {
        true => text!("At {}", seconds(from)),
        false => text!("From {} to {}", seconds(from), seconds(to)),
    };
    let sentence = text!("{}, {}.{}", period, and(outcomes.collect()), traffic);
    let steps = typical_exchange(run, &between).unwrap_or_else(|| run.show(&[failed]));
    Some(Evidence::cause(EvidenceKind::NoRecovery, sentence).only_if(!is_silent).steps(steps))
}

/// A request of the most frequent type from the middle of a period, and the answer to it.
fn typical_exchange(run: &Recording, messages: &[&Transfer]) -> Option<Vec<Step>> {
    let requests = messages.iter().filter(|sent| sent.in_reply_to().is_none());
    let (frequent, _) = tally(&mut requests.map(|sent| kind(sent))).into_iter().next()?;
    let mut later = messages[messages.len() / 2..].iter().copied();
    let request = later.find(|sent| kind(sent) == frequent)?;
    let next = later.find(|sent| (&sent.src, &sent.dest) == (&request.dest, &request.src));
    Some(match run.reply_to(request).or(next) {
        Some(reply) => run.show_exchange(request, reply),
        None => run.show(&[request]),
    })
}
