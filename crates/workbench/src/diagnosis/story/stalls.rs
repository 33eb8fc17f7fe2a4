//! What a node received while one of its threads was stalled.

use glomers_check::text;

use crate::diagnosis::evidence::{Evidence, EvidenceKind};
use crate::diagnosis::recording::{Fault, Recording, Transfer};
use crate::diagnosis::wording::{self, name};
use crate::run::nemeses::Targets;
use crate::text::count;
use crate::trace::HostEvent;

/// With more stalls than a shrunk run has, it is not known which of them matters.
const MAX_STALLS: usize = 2;
const MAX_OVERTAKERS: usize = 3;

/// The facts about the stalls of a run. They lead its report only if they are few.
pub(in crate::diagnosis) fn describe(run: &Recording) -> Option<Evidence> {
    // A stall that ends in a kill only marks where the kill landed.
    let is_race = |fault: &&Fault| {
        let mut kills = run.incidents.iter().filter(|it| it.event == HostEvent::Killed);
        fault.is_stall && !kills.any(|kill| fault.is_active_at(kill.at))
    };
    let stalls: Vec<&Fault> = run.faults.iter().filter(is_race).collect();
    if stalls.len() <= MAX_STALLS {
        return stalls.iter().rev().find_map(|stall| overtakers(run, stall));
    }
    let times = count(stalls.len() as u64, "time");
    let sentence =
        text!("Threads stalled {times}. `glomers shrink` finds out whether that matters.");
    Some(Evidence::fact(EvidenceKind::Disruption, sentence))
}

fn overtakers(run: &Recording, stall: &Fault) -> Option<Evidence> {
    let Targets::Nodes(nodes) = &stall.targets else { return None };
    let node = nodes.first()?;
    let period = stall.began.sequence..stall.ended.map_or(u64::MAX, |at| at.sequence);
    let received = || run.transfers.iter().filter(|sent| run.server_of(sent) == node);
    let is_answered =
        |sent: &Transfer| run.reply_to(sent).is_some_and(|it| period.contains(&it.sequence()));
    let arrives = |sent: &&Transfer| sent.arrival().is_some_and(|at| period.contains(&at.sequence));
    let mut shown: Vec<&Transfer> = received().filter(arrives).take(MAX_OVERTAKERS).collect();
    // A request that arrived just before the stall can overtake it too.
    shown.extend(received().rfind(|sent| !arrives(sent) && is_answered(sent)));
    let first = *shown.iter().find(|sent| is_answered(sent)).or(shown.first())?;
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
