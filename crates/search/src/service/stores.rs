//! Tests the key `state` of each store, and finds the data that a sweep can't see.

use std::collections::BTreeSet;
use std::time::Duration;

use glomers_data::schema::{is_data, omitted};
use glomers_plan::{Plan, PlannedHost};
use glomers_protocol::NodeId;
use glomers_protocol::text::list;
use glomers_run::CheckedPlan;
use glomers_run::account::{Account, Snapshot, StateError};
use glomers_run::requests::{MIN_WAIT, PointKind};
use glomers_wire::status::Status;

use super::baseline::ProbeError;
use super::rehearsal::{COMMIT_ADVICE, is_rollback};
use crate::executor::{ExecuteError, Executor};
use crate::judge::{REPAIR_TIME, Run, with_readings};

/// The data is read this often during the execution, since the suite may end with a flush.
const SAMPLES: usize = 6;
const MAX_LISTED: usize = 5;

/// What a sweep can see of the data.
#[derive(Default)]
pub(crate) struct Visibility {
    /// A sentence on each role whose data is not judged, or only in part.
    pub(crate) blind_spots: Vec<String>,
    /// Whether there are stores, but none shows any change.
    pub(crate) is_constant: bool,
}

/// The hosts that have the key `state`, or that have replied in the protocol of a database.
pub(crate) fn find(hosts: &[PlannedHost], baseline: &Account) -> BTreeSet<NodeId> {
    let declared = hosts.iter().filter(|host| host.has_state).map(|host| &host.name);
    let queries = baseline.exchanges.iter().filter(|it| it.status() == Some(Status::Success));
    declared.chain(queries.map(|query| &query.request.dest)).cloned().collect()
}

/// `probe` executes the test once, and `baseline` has done so too.
pub(crate) fn examine(
    probe: &Plan,
    baseline: &Account,
    executor: &Executor<'_>,
) -> Result<Visibility, ProbeError> {
    let mut snapshots = Vec::new();
    if probe.reads_state() {
        snapshots = sample(probe, baseline, executor)?;
    }

    // A timer or a queue may write long after the test has ended.
    let hosts = probe.hosts();
    if hosts.iter().any(|host| host.has_state && !has_changed(host, &snapshots)) {
        snapshots.extend(read(probe, &[end_of_execution(baseline) + REPAIR_TIME], executor)?);
    }

    let mut visibility = Visibility { is_constant: probe.reads_state(), ..Visibility::default() };
    for replicas in hosts.chunk_by(|one, next| one.role == next.role) {
        let role = &replicas[0].role;
        let excluded = &replicas[0].excluded_data;
        if !excluded.is_empty() {
            let patterns = excluded.join(", ");
            visibility
                .blind_spots
                .push(format!("the data in `state-exclude` of {role}: {patterns}"));
        }

        let own = snapshots.iter().filter(|it| replicas.iter().any(|host| host.name == it.host));
        let unprintable = own.flat_map(|it| &it.lines).flat_map(|lines| omitted(lines));
        let unprintable = BTreeSet::from_iter(unprintable);
        if !unprintable.is_empty() {
            let all = list(unprintable, MAX_LISTED);
            visibility
                .blind_spots
                .push(format!("the data of {role} that `state` can't print: {all}"));
        }

        let mut syncs = baseline.requests.iter().filter(|entry| entry.kind == PointKind::Sync);
        if replicas.iter().any(|host| has_changed(host, &snapshots)) {
            visibility.is_constant = false;
        } else if replicas[0].has_state {
            let advice = match baseline.requests.iter().any(is_rollback) {
                true => COMMIT_ADVICE,
                false => "Does it read the right database, and do the tests commit?",
            };
            visibility.blind_spots.push(format!(
                "the data of {role}: its `state` shows none of the test's writes. {advice}"
            ));
        } else if syncs.any(|sync| replicas.iter().any(|host| host.name == sync.dest)) {
            visibility.blind_spots.push(format!("the data of {role}, which has no key `state`"));
        }
    }
    Ok(visibility)
}

fn has_changed(host: &PlannedHost, snapshots: &[Snapshot]) -> bool {
    let own = snapshots.iter().filter(|it| it.host == host.name).flat_map(|it| &it.lines);
    let mut data = own.map(|lines| lines.iter().filter(|line| is_data(line)));
    data.next().is_some_and(|first| data.any(|later| later.ne(first.clone())))
}

fn end_of_execution(baseline: &Account) -> Duration {
    baseline.test.cases_of(0).iter().map(|case| case.period.end).max().unwrap_or_default()
}

/// Reads the data before, during and after an execution. The last reading must succeed, since no
/// transaction can be in its way then.
fn sample(
    probe: &Plan,
    baseline: &Account,
    executor: &Executor<'_>,
) -> Result<Vec<Snapshot>, ProbeError> {
    let end = end_of_execution(baseline) + probe.recovery.max(MIN_WAIT);
    let hosts = probe.hosts();
    let is_store = |name: &NodeId| hosts.iter().any(|host| host.name == *name && host.has_state);
    let exchanges = baseline.exchanges.iter().filter(|it| is_store(&it.request.dest));
    let (commits, others): (Vec<_>, Vec<_>) = exchanges.partition(|it| it.synced_at.is_some());
    let replies = if commits.is_empty() { others } else { commits };
    let mut replies = Vec::from_iter(replies.iter().filter_map(|it| Some(it.reply?.sent_at)));
    replies.retain(|at| *at < end);
    let during = replies.iter().copied().step_by(1 + replies.len() / SAMPLES);
    let times = Vec::from_iter([Duration::ZERO, end].into_iter().chain(during));

    let snapshots = read(probe, &times, executor)?;
    for Snapshot { host, at, lines, .. } in &snapshots {
        if let Err(error) = lines
            && (*at == end || *error == StateError::TooLarge)
        {
            return Err(ProbeError::State(format!("the command `state` of {host} {error}")));
        }
    }
    Ok(snapshots)
}

fn read(
    probe: &Plan,
    times: &[Duration],
    executor: &Executor<'_>,
) -> Result<Vec<Snapshot>, ExecuteError> {
    let plan = CheckedPlan::new(with_readings(probe.clone(), times))?;
    Ok(Run::execute(plan, executor)?.conclusion.facts.account.snapshots)
}
