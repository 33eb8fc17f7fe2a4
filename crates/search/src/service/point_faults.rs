//! One fault at each kind of request and sync of a service's test.

use std::collections::{BTreeMap, BTreeSet};

use glomers_check::CompactSort;
use glomers_plan::cluster_file::TEST;
use glomers_plan::{Plan, PlannedHost};
use glomers_protocol::NodeId;
use glomers_run::requests::{MIN_WAIT, PointKind};
use glomers_wire::commit_name::is_commit;
use glomers_wire::name;

use super::trial::{Action, ERRORS_OF_LEAK, Pass, Trial};
use crate::service::survey::{Context, Owner, Point, Survey};

/// The order of the faults at one point, on the scale of the penalties for points.
const RANKS: [usize; 8] = [0, 0, 1, 4, 8, 10, 12, 12];

/// The commands that add a record each time, since no unique key can reject their repetition.
const APPENDS: [&str; 3] = ["LPUSH", "RPUSH", "XADD"];

/// A script has a line for each loss, so only this many kinds of requests are lost repeatedly.
const MAX_REPEATED_REQUESTS: usize = 24;

/// Other cases may assert what the first one does not, so they get this many of its faults too.
const FAULTS_OF_REPETITION: usize = 3;

/// What the other points of a survey say about each one.
struct Ranking<'a> {
    survey: &'a Survey,
    /// The senders of writes, each with the test's request that it is answering.
    writing_work: BTreeSet<(&'a NodeId, &'a Option<String>)>,
    /// The hosts that the test calls.
    entrances: BTreeSet<&'a NodeId>,
    has_remote_application: bool,
    /// Whether the marks or the stacks show any code of the project on the test's host.
    has_owners: bool,
    /// Whether the test ends at its first failed request, and no check follows.
    is_fragile: bool,
    /// The writes that have their first fault.
    covered: BTreeSet<(String, Option<String>, Owner)>,
}

/// Writes come first, and routine requests last. The first fault of a write is its lost reply,
/// which needs no restart.
pub(crate) fn trials(
    plan: &Plan,
    survey: &Survey,
    may_lose_power: impl Fn(&PlannedHost) -> bool,
) -> Vec<Trial> {
    let hosts = plan.hosts();
    let is_fragile = plan.test_rules.habits.is_fragile && !plan.test_options().has_check;
    let mut ranking = Ranking::new(survey, is_fragile);
    let mut ranked = Vec::new();
    let mut reads = BTreeSet::new();
    for point in &survey.points {
        let find = |name: &NodeId| hosts.iter().find(|host| host.name == *name);
        let Some((src, dest)) = find(&point.src).zip(find(&point.dest)) else { continue };
        let actions = actions(survey, point, [src, dest], may_lose_power(dest));
        let Context { repetition, is_routine, .. } = &point.context;
        let count = if *repetition == 0 { RANKS.len() } else { FAULTS_OF_REPETITION };

        // In each further route that writes, a read is only lost once.
        let read = (&point.src, &point.dest, &point.words, &point.after_kill_of, *repetition);
        let is_known = is_read(survey, point) && !reads.insert(read);
        let is_useful = |it: &Action| *it == Action::LoseRequest && *repetition == 0 && !is_routine;

        for (rank, (action, is_possible)) in RANKS.into_iter().zip(actions).take(count) {
            if is_possible && (!is_known || is_useful(&action)) {
                let trial = ranking.trial(point, action, dest);
                ranked.push(((trial.pass, rank + ranking.penalty(point, &trial)), trial));
            }
        }
    }
    ranked.compact_sort_by_key(|(rank, _)| *rank);
    ranked.into_iter().map(|(_, trial)| trial).chain(repeated_losses(plan, survey)).collect()
}

/// The faults at a point in the order of [`RANKS`], each with whether its hosts allow it.
fn actions(
    survey: &Survey,
    point: &Point,
    [src, dest]: [&PlannedHost; 2],
    may_lose_power: bool,
) -> [(Action, bool); RANKS.len()] {
    let is_sync = point.kind == PointKind::Sync;
    let is_second = point.after_kill_of.is_some();
    let is_own = src.kind.is_driver();
    let may_kill = src.accepts("kill");
    let may_lose = match point.kind {
        PointKind::Request => src.accepts("reset") || dest.accepts("reset"),
        PointKind::Datagram => src.accepts("partition") && dest.accepts("partition"),
        PointKind::Sync => false,
    };

    // An application that stores its own data sends no request at which to kill it.
    let is_own_store =
        is_own && point.causes_sync && survey.is_write(point) && is_to_application(survey, point);
    let kill = match is_own_store {
        true => (Action::KillReceiver, may_lose && point.is_answered && dest.accepts("kill")),
        false => (Action::KillSender, !is_sync && may_kill),
    };
    let kill_waiting = |host: &PlannedHost, is_after_reply| {
        let is_waiting = point.context.silences[usize::from(is_after_reply)] >= MIN_WAIT;
        let action = Action::KillWaiting { host: host.name.clone(), is_after_reply };
        (action, is_waiting && host.accepts("kill") && !is_second)
    };
    let may_deploy = if is_sync { is_own && dest.accepts("kill") } else { may_kill };

    [
        (Action::LoseReply, may_lose && point.is_answered),
        kill,
        (Action::LoseRequest, may_lose),
        (Action::LateReply, point.is_answered && src.accepts("slow") && dest.accepts("slow")),
        // All kills of a run have the same effect on disks.
        (Action::CutPower, may_lose_power && !is_second && (is_sync || point.is_answered)),
        kill_waiting(if is_own { dest } else { src }, true),
        kill_waiting(dest, false),
        (Action::Deploy, may_deploy && !is_second),
    ]
}

impl<'a> Ranking<'a> {
    fn new(survey: &'a Survey, is_fragile: bool) -> Self {
        let requests = survey.points.iter().filter(|point| point.kind != PointKind::Sync);
        let (own, others): (Vec<_>, Vec<_>) = requests.partition(|point| is_of_test(point));
        let writes = survey.points.iter().filter(|point| survey.is_write(point));
        Self {
            survey,
            writing_work: writes.map(work_of).collect(),
            entrances: own.iter().map(|point| &point.dest).collect(),
            has_remote_application: !others.is_empty(),
            has_owners: own.iter().any(|it| it.context.owner.is_project()),
            is_fragile,
            covered: BTreeSet::new(),
        }
    }

    fn trial(&mut self, point: &Point, action: Action, dest: &PlannedHost) -> Trial {
        let is_lost_request = action == Action::LoseRequest;
        let tests_built_in = action == Action::CutPower && dest.is_built_in;
        let mut trial = Trial::new(action, Some(point), self.survey.duration);
        trial.loses_retries = is_lost_request && loses_retries(self.survey, point);

        let is_write = self.survey.is_write(point);
        // The name of a commit has only the tables of its writes.
        let write = (point.to_string(), point.context.after.clone(), point.context.owner);
        let is_first = is_write && self.covered.insert(write);
        let leads_to_write = point.causes_sync && point.after_kill_of.is_none();
        if !is_first && (point.context.repetition > 0 || tests_built_in) {
            trial.pass = Pass::Last;
        } else if is_first {
            trial.pass = Pass::First;
        } else if self.lacks_owner(point) {
            trial.pass = Pass::Last;
        } else if is_write || leads_to_write || point.kind == PointKind::Sync {
            trial.pass = Pass::Likely;
        } else if is_lost_request && self.may_feed_write(point) {
            // Its other faults meet another occurrence, whose request may take another path.
            (trial.pass, trial.occurrence) = (Pass::Likely, 0);
        }
        trial
    }

    /// Orders the trials of one pass.
    fn penalty(&self, point: &Point, trial: &Trial) -> usize {
        let ends_test = match trial.action {
            Action::KillSender | Action::Deploy => self.entrances.contains(&point.src),
            _ => is_of_test(point) && self.has_remote_application,
        };
        let penalties = [
            (trial.pass == Pass::First && !is_append(point), 1),
            (!point.causes_sync, 5),
            (ends_test && self.is_fragile, 8),
            (point.context.is_routine, 10),
            (point.after_kill_of.is_some(), 10),
            (self.lacks_owner(point) || point.context.owner == Owner::Unmarked, 10),
        ];
        let applicable = penalties.into_iter().filter(|(applies, _)| *applies);
        point.context.repetition + applicable.map(|(_, penalty)| penalty).sum::<usize>()
    }

    /// Whether a request to a store has no known owner, although others have.
    fn lacks_owner(&self, point: &Point) -> bool {
        self.has_owners
            && point.context.owner == Owner::Unknown
            && !is_to_application(self.survey, point)
    }

    /// If the sender ignores the error of such a read, it may write the wrong value.
    fn may_feed_write(&self, point: &Point) -> bool {
        !point.context.is_routine
            && point.after_kill_of.is_none()
            && self.writing_work.contains(&work_of(point))
    }
}

/// Whether a request writes in no route. A commit may write without a sync.
fn is_read(survey: &Survey, point: &Point) -> bool {
    let is_synced = |other: &Point| other.causes_sync && other.words == point.words;
    point.kind != PointKind::Sync
        && !is_commit(&point.words)
        && !survey.points.iter().any(is_synced)
}

fn is_of_test(point: &Point) -> bool {
    point.src.as_str() == TEST
}

fn work_of(point: &Point) -> (&NodeId, &Option<String>) {
    (&point.src, &point.context.within)
}

fn is_append(point: &Point) -> bool {
    let mut commands = name::commands(&point.words);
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
        let src = src.clone();
        let dest = dest.clone();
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
    !is_of_test(point) || !(is_to_application(survey, point) || point.context.has_sleep)
}

fn is_to_application(survey: &Survey, point: &Point) -> bool {
    name::is_route(&point.words) || !survey.stores.contains(&point.dest)
}

#[cfg(test)]
mod tests;
