//! One fault at each kind of request and sync of a service's test.

use std::collections::{BTreeMap, BTreeSet};

use glomers_check::internal::CompactSort;
use glomers_protocol::NodeId;

use super::trial::{Action, ERRORS_OF_LEAK, Pass, Trial};
use crate::plan::cluster_file::TEST;
use crate::plan::service::{Context, Point, PointKind, Survey};
use crate::plan::{Plan, PlannedHost};
use crate::run::requests::transactions::{SEPARATOR, is_commit};
use crate::run::requests::{MIN_WAIT, name};

/// The order of the faults at one point, on the scale of the penalties for points.
const RANKS: [usize; 8] = [0, 0, 1, 4, 8, 10, 12, 12];

/// The commands that add a record each time. A repeated one always shows in the data.
const APPENDS: [&str; 4] = ["INSERT", "LPUSH", "RPUSH", "XADD"];

/// A script has a line for each loss, so only this many kinds of requests are lost repeatedly.
const MAX_REPEATED_REQUESTS: usize = 24;

/// Writes come first, and routine requests last. The first fault of a write is its lost reply,
/// which needs no restart.
pub(in crate::search) fn trials(
    plan: &Plan,
    survey: &Survey,
    may_lose_power: impl Fn(&PlannedHost) -> bool,
) -> Vec<Trial> {
    let hosts = plan.hosts();
    let requests = || survey.points.iter().filter(|it| it.kind != PointKind::Sync);
    let calls =
        |src: &NodeId, dest: &NodeId| requests().any(|it| (&it.src, &it.dest) == (src, dest));
    let test = NodeId::from(TEST);
    let has_application = requests().any(|it| it.src != test);
    let is_fragile = plan.test_rules.habits.is_fragile && !plan.test_options().has_check;
    let (mut ranked, mut writes) = (Vec::new(), BTreeSet::new());
    let all_writes = survey.points.iter().filter(|point| survey.is_write(point));
    let writing_work = BTreeSet::from_iter(all_writes.map(work_of));
    for point in &survey.points {
        let find = |name: &NodeId| hosts.iter().find(|host| host.name == *name);
        let Some((src, dest)) = find(&point.src).zip(find(&point.dest)) else { continue };
        let (is_sync, is_second) = (point.kind == PointKind::Sync, point.after_kill_of.is_some());
        let may_lose = match point.kind {
            PointKind::Request => src.accepts("reset") || dest.accepts("reset"),
            PointKind::Datagram => src.accepts("partition") && dest.accepts("partition"),
            PointKind::Sync => false,
        };
        let Context { silences, repetition, is_routine, .. } = point.context;
        let (may_kill, is_own) = (src.accepts("kill"), src.kind.is_driver());
        let kill_waiting = |host: &PlannedHost, is_after_reply| {
            let is_possible =
                host.accepts("kill") && silences[usize::from(is_after_reply)] >= MIN_WAIT;
            (
                Action::KillWaiting { host: host.name.clone(), is_after_reply },
                is_possible && !is_second,
            )
        };
        let is_write = survey.is_write(point);
        // An application that stores its own data sends no request at which to kill it.
        let is_own_store =
            is_own && is_write && point.causes_sync && is_to_application(survey, point);
        let kill = match is_own_store {
            true => (Action::KillReceiver, may_lose && point.is_answered && dest.accepts("kill")),
            false => (Action::KillSender, !is_sync && may_kill),
        };
        let actions = [
            (Action::LoseReply, may_lose && point.is_answered),
            kill,
            (Action::LoseRequest, may_lose),
            (Action::LateReply, point.is_answered && src.accepts("slow") && dest.accepts("slow")),
            // All kills of a run have the same effect on disks.
            (
                Action::CutPower,
                may_lose_power(dest) && !is_second && (is_sync || point.is_answered),
            ),
            kill_waiting(if is_own { dest } else { src }, true),
            kill_waiting(dest, false),
            (
                Action::Deploy,
                !is_second && if is_sync { is_own && dest.accepts("kill") } else { may_kill },
            ),
        ];
        let penalties = [(!point.causes_sync, 5), (is_routine, 10), (is_second, 10)];
        let penalties = penalties.map(|(applies, penalty)| if applies { penalty } else { 0 });
        let penalty = repetition + penalties.iter().sum::<usize>();
        // If the sender ignores the error of such a read, it may write the wrong value.
        let may_feed_write = repetition == 0
            && !(is_sync || is_routine || is_second)
            && writing_work.contains(&work_of(point));
        // Other cases may assert what the first one does not, so they get the likeliest faults too.
        let count = if repetition == 0 { actions.len() } else { 3 };
        for (rank, (action, is_possible)) in actions.into_iter().enumerate().take(count) {
            if !is_possible {
                continue;
            }
            // A test that does not retry ends at once if its own request to the application fails.
            let ends_test = match action {
                Action::KillSender | Action::Deploy => calls(&test, &point.src),
                _ => is_own && has_application,
            };
            let penalty = penalty + if ends_test && is_fragile { 8 } else { 0 };
            let loses_retries = action == Action::LoseRequest && loses_retries(survey, point);
            let pass = if is_write && writes.insert(point.to_string()) {
                Pass::First
            } else if is_write || is_sync || point.causes_sync && !is_second {
                Pass::Likely
            } else if may_feed_write && action == Action::LoseRequest {
                Pass::Likely
            } else {
                Pass::Rest
            };
            let penalty = penalty + usize::from(pass == Pass::First && !is_append(point));
            let trial = Trial::new(action, Some(point), survey.duration);
            ranked.push(((pass, RANKS[rank] + penalty), Trial { loses_retries, pass, ..trial }));
        }
    }
    ranked.compact_sort_by_key(|(rank, _)| *rank);
    ranked.into_iter().map(|(_, trial)| trial).chain(repeated_losses(plan, survey)).collect()
}

/// The sender of a request, and the test's request that it is answering.
fn work_of(point: &Point) -> (&NodeId, &Option<String>) {
    (&point.src, &point.context.within)
}

fn is_append(point: &Point) -> bool {
    let writes = point.context.after.as_deref().unwrap_or(&point.words);
    let mut commands = writes.split(SEPARATOR).filter_map(|write| name::pieces(write).next());
    commands.any(|command| APPENDS.iter().any(|append| command.eq_ignore_ascii_case(append)))
}

/// One trial for each pair of servers, with many errors on one boot. Each execution of the test is
/// a new process, so only a server can leak.
fn repeated_losses(plan: &Plan, survey: &Survey) -> Vec<Trial> {
    let hosts = plan.hosts();
    let may_reset = |name: &NodeId| hosts.iter().any(|it| it.name == *name && it.accepts("reset"));
    let mut pairs = BTreeMap::<_, BTreeSet<&String>>::new();
    for Point { kind, src, dest, words, after_kill_of, .. } in &survey.points {
        let is_usual_call = *kind == PointKind::Request && after_kill_of.is_none();
        if is_usual_call && plan.nodes.contains(src) && (may_reset(src) || may_reset(dest)) {
            pairs.entry((src, dest)).or_default().insert(words);
        }
    }
    let executions = match plan.test_options().runs_once {
        true => 1,
        false => ERRORS_OF_LEAK.div_ceil(survey.cases.len().max(1)).max(2),
    };
    let trial = |((src, dest), requests): ((&NodeId, &NodeId), BTreeSet<&String>)| {
        let requests = requests.into_iter().take(MAX_REPEATED_REQUESTS).cloned().collect();
        let (src, dest) = (src.clone(), dest.clone());
        Trial::new(
            Action::RepeatedLosses { src, dest, requests, executions },
            None,
            survey.duration,
        )
    };
    pairs.into_iter().map(trial).collect()
}

/// Whether a lost request stays lost, so that the sender's error path runs.
fn loses_retries(survey: &Survey, point: &Point) -> bool {
    // The retry of a commit on a new connection is a bug, which shows only if it succeeds.
    if point.kind != PointKind::Request || is_commit(&point.words) {
        return false;
    }
    // A test retries its requests to the application in order to reach its assertions.
    // A library may redo background work after the case's sleep has ended. No experiment tells that
    // from lost work, since holding the test also holds the library.
    point.src.as_str() != TEST || !(is_to_application(survey, point) || point.context.has_sleep)
}

fn is_to_application(survey: &Survey, point: &Point) -> bool {
    name::is_route(&point.words) || !survey.stores.contains(&point.dest)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_retries_of_the_code_under_test_are_lost() {
        for (src, words, has_sleep, expected) in [
            ("api", "POST /charges", true, true),
            ("api", "commit", false, false),
            (TEST, "POST /orders", false, false),
            (TEST, "SADD jobs", false, true),
            (TEST, "SADD jobs", true, false),
        ] {
            let point = Point {
                kind: PointKind::Request,
                src: src.into(),
                dest: "server".into(),
                words: words.to_owned(),
                occurrences: Vec::new(),
                is_answered: true,
                causes_sync: true,
                after_kill_of: None,
                context: Context { has_sleep, ..Context::default() },
            };
            let survey = Survey { stores: [point.dest.clone()].into(), ..Survey::default() };
            assert_eq!(loses_retries(&survey, &point), expected, "{point}");
            let is_to_application = src == TEST;
            assert!(!(is_to_application && loses_retries(&Survey::default(), &point)), "{point}");
        }
    }
}
