//! What a node received while one of its threads was stalled.

use glomers_check::{FindingKind, text};
use glomers_run::nemeses::Targets;
use glomers_text::count;
use glomers_trace::HostEvent;

use crate::case::Case;
use crate::evidence::{Evidence, EvidenceKind};
use crate::recording::{Fault, Incident, Transfer};
use crate::wording::{self, name};

/// With more stalls than a shrunk run has, it is not known which of them matters.
const MAX_STALLS: usize = 2;
const MAX_OVERTAKERS: usize = 3;

/// Adds the facts about the stalls of a run. They lead its report only if they are few.
pub(crate) fn add_to(evidence: &mut Vec<Evidence>, case: &Case<'_>) {
    let Some(mut stalls) = describe(case) else { return };
    let is_deadlock = |found: &mut Evidence| found.kind == EvidenceKind::Deadlock;
    let deadlock = evidence.extract_if(.., is_deadlock).next();
    // The other hints assume that each handler runs without interruption.
    evidence.iter_mut().for_each(|found| found.hint = None);
    if !stalls.is_cause {
        evidence.splice(..0, deadlock);
        return evidence.push(stalls);
    }
    if let Some(Evidence { sentence, hint, .. }) = deadlock {
        (stalls.sentence, stalls.hint) = (text!("{} {}", stalls.sentence, sentence), hint);
    }
    let has_extra_zero =
        case.question.is_one_of(&[FindingKind::Duplicated, FindingKind::Unexpected])
            && case.values.first().is_some_and(|it| it.value == "0");
    let hint = "the extra 0 may be a slot of a list that an append has added, but not yet filled. \
        Reads need the lock too.";
    evidence.insert(0, if has_extra_zero { stalls.hint(hint) } else { stalls });
}

fn describe(case: &Case<'_>) -> Option<Evidence> {
    let run = case.run;
    // A stall that ends in a kill only marks where the kill landed.
    let is_race = |fault: &&Fault| {
        let mut kills = run.incidents.iter().filter(|it| it.event == HostEvent::Killed);
        fault.is_stall && !kills.any(|kill| fault.is_active_at(kill.at))
    };
    let stalls: Vec<&Fault> = run.faults.iter().filter(is_race).collect();
    if stalls.is_empty() {
        return None;
    }

    // Beside other faults, only a shrink shows that a stall matters.
    let is_fault = |it: &Incident| matches!(it.event, HostEvent::Killed | HostEvent::Paused);
    let has_other_faults = run.faults.len() > stalls.len() || run.incidents.iter().any(is_fault);
    if stalls.len() <= MAX_STALLS && (case.question.is_shrunk || !has_other_faults) {
        return stalls.iter().rev().find_map(|stall| overtakers(case, stall));
    }
    // A shrunk run may need stalls of other nodes to keep its timing.
    let own = Vec::from_iter(stalls.iter().filter(|stall| is_of_failed_node(case, stall)));
    if own.len() <= MAX_STALLS
        && let Some(evidence) = own.iter().rev().find_map(|stall| overtakers(case, stall))
    {
        return Some(evidence);
    }
    let times = count(stalls.len() as u64, "time");
    let sentence = if case.question.is_shrunk {
        text!("Threads stalled {times}.")
    } else {
        text!("Threads stalled {times}. `glomers shrink` finds out whether that matters.")
    };
    Some(Evidence::fact(EvidenceKind::Disruption, sentence))
}

/// Whether the stalled node later exits, or violates an assertion or the protocol.
fn is_of_failed_node(case: &Case<'_>, stall: &Fault) -> bool {
    let Targets::Nodes(nodes) = &stall.targets else { return false };
    case.error().is_some_and(|error| nodes.contains(&error.node) && stall.began < error.at)
}

fn overtakers(case: &Case<'_>, stall: &Fault) -> Option<Evidence> {
    let run = case.run;
    let Targets::Nodes(nodes) = &stall.targets else { return None };
    let node = nodes.first()?;
    let period = stall.began.sequence..stall.ended.map_or(u64::MAX, |at| at.sequence);
    let received = || run.transfers.iter().filter(|sent| run.server_of(sent) == node);
    let is_answered =
        |sent: &Transfer| run.reply_to(sent).is_some_and(|it| period.contains(&it.sequence()));
    let arrives = |sent: &&Transfer| sent.arrival().is_some_and(|at| period.contains(&at.sequence));
    // The finding's own request says more than any other message.
    let cited = case.involved().find(|sent| run.server_of(sent) == node && arrives(sent));
    let mut shown = match cited {
        Some(request) => vec![request],
        None => Vec::from_iter(received().filter(arrives).take(MAX_OVERTAKERS)),
    };
    // A request that arrived just before the stall can overtake it too.
    shown.extend(received().rfind(|sent| !arrives(sent) && is_answered(sent)));
    let answered = shown.iter().copied().find(|sent| is_answered(sent));
    let first = cited.or(answered).or(shown.first().copied())?;
    let (verb, kind) =
        (if is_answered(first) { "answers" } else { "receives" }, wording::kind(first));
    let sentence = text!(
        "While {}, {} {verb} `{kind}` from {}.",
        stall.description.clone(),
        name(node),
        run.host(first, &first.src)
    );
    let is_open =
        |sent: &&Transfer| run.handling(sent).contains(&period.start) && !is_answered(sent);
    shown.extend(received().rfind(is_open));
    Some(Evidence::cause(EvidenceKind::Disruption, sentence).steps(run.show(&shown)))
}
