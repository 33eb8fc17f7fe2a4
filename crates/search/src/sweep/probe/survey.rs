//! The probe of a service: its test runs with lost requests, with overlap, and with a restart of
//! each role. Filibuster plans faults from such runs too (Meiklejohn et al., 2021).

use std::time::Duration;

use glomers_plan::{FaultScript, Plan, PlannedHost};
use glomers_protocol::NodeId;
use glomers_run::nemeses::KILL;
use glomers_run::requests::{Entry, MAX_ENTRIES, PointKind};
use glomers_text::grouped;
use glomers_verdict::Conclusion;
use glomers_workloads::test_program::execution;

use super::failed::FailedProbe;
use super::subject::Subject;
use crate::executor::Executor;
use crate::judge::{DOWNTIME, Run, may_clash};
use crate::service::baseline::ProbeError;
use crate::service::fixtures::{Flushes, remove_own_requests};
use crate::service::points::{MAX_POINTS, Vocabulary, covers, points};
use crate::service::profile::{TestProfile, cases, has_failed, lost_requests, shared_cases};
use crate::service::survey::{Point, Survey};
use crate::service::{rollbacks, stores, trial};
use crate::sweep::limits::Limits;

/// The seed of the run with overlap. The other runs have seed 0.
pub(in crate::sweep) const SECOND_SEED: u64 = 1;
/// How long the requests after a restart are observed.
const RECOVERY: Duration = Duration::from_secs(5);
/// A server with a thread per request switches this often for a test with one request.
const MIN_SWITCHES: u64 = 3;

/// `baseline` is the test's valid run without faults.
pub(super) fn survey(
    plan: &Plan,
    baseline: &Conclusion,
    limits: &Limits,
    restarts: bool,
    executor: &Executor<'_>,
) -> Result<Subject, ProbeError> {
    let mut profile = TestProfile::of(baseline);
    let probe = profile.probe(plan);
    let ruled_out = overlap_ruled_out_by(plan, limits);
    let victims = victims(plan);
    let second = second_plan(&probe, if ruled_out.is_some() { 1 } else { 2 });
    let kills = victims.iter().map(|victim| kill_plan(&probe, &victim.host.name, profile.duration));
    let others = [second].into_iter().chain(kills).filter(|_| restarts);
    let runs =
        Run::execute_all([lost_requests(&probe, baseline)].into_iter().chain(others), executor)?;

    profile.add_losses(&runs[0].conclusion);
    runs[1..].iter().for_each(|run| profile.add_faults(&run.conclusion));
    let switches = runs.iter().map(|run| run.conclusion.facts.account.thread_switches).max();
    let has_threads = switches >= Some(MIN_SWITCHES);
    let mut subject = Subject { habits: profile.habits, has_threads, ..Subject::default() };
    let [losses, second, kills @ ..] = &runs[..] else { return Ok(subject) };

    // A test that has failed has not sent all its requests.
    let again = has_failed(&second.conclusion).then(|| Plan { seed: SECOND_SEED, ..probe.clone() });
    let again = Run::execute_all(again, executor)?.pop();
    let is_clash = again.is_some() && limits.swarm.clients && ruled_out.is_none();
    let runs = SurveyRuns {
        baseline,
        losses,
        other_seed: again.as_ref().unwrap_or(second),
        clash: is_clash.then_some(second),
        kills: victims.into_iter().zip(kills).collect(),
    };
    subject.failed_runs = runs.failed(plan, limits);
    runs.add_restarts(&mut subject);
    if !limits.adds_faults() {
        return Ok(subject);
    }

    let with_other_seed = requests(&runs.other_seed.conclusion);
    let vocabulary = Vocabulary::new(requests(baseline), with_other_seed);
    let flushes = Flushes::find(requests(baseline), cases(baseline), with_other_seed);
    let mut points = runs.points(&plan.hosts(), &vocabulary);
    let caps = caps(requests(baseline), &points);
    let account = &baseline.facts.account;
    let stores = stores::find(&plan.hosts(), account);
    let of_test_code = remove_own_requests(&plan.hosts(), &account.exchanges, &stores, &mut points);
    let left_out = rollbacks::leave_out(&plan.test_rules, &mut points);
    let flush = flushes.prevent_overlap(is_clash).filter(|_| limits.swarm.clients);
    let clash = runs.clash.map(|run| fails_beside_itself(&run.conclusion.sentence));
    let visibility = stores::examine(&probe, account, executor)?;
    let survey = Survey {
        duration: profile.duration,
        caps,
        points,
        no_overlap: ruled_out.map(str::to_owned).or(flush.clone()).or(clash),
        has_clash: is_clash && flush.is_none() && !may_clash(plan, baseline),
        cases: profile.cases,
        shared_cases: shared_cases(baseline),
        blind_spots: visibility
            .blind_spots
            .into_iter()
            .chain(left_out)
            .chain(of_test_code)
            .collect(),
        stores,
        has_constant_state: visibility.is_constant,
    };
    Ok(Subject { survey: Some(survey), ..subject })
}

struct SurveyRuns<'a> {
    baseline: &'a Conclusion,
    losses: &'a Run<()>,
    /// It has no faults, like the baseline.
    other_seed: &'a Run<()>,
    /// The run in which the test has failed concurrently with itself, if it has.
    clash: Option<&'a Run<()>>,
    kills: Vec<(Victim, &'a Run<()>)>,
}

/// A host that the probe kills.
struct Victim {
    /// Its position among the hosts.
    index: usize,
    host: PlannedHost,
}

impl SurveyRuns<'_> {
    /// Those that are not valid, although the options and the cluster file allow their faults.
    fn failed(&self, plan: &Plan, limits: &Limits) -> Vec<FailedProbe> {
        let hosts = plan.hosts();
        let may_reset =
            |name: &NodeId| hosts.iter().any(|host| host.name == *name && host.accepts("reset"));
        let mut own = requests(self.baseline).iter().filter(|it| !plan.nodes.contains(&it.src));
        let may_lose =
            limits.adds_faults() && own.all(|it| may_reset(&it.src) || may_reset(&it.dest));
        let kills = self.kills.iter().filter(|_| limits.adds_faults() || plan.has_fault(KILL));
        let kills = kills
            .map(|(victim, run)| FailedProbe::of(run, &format!("a kill of {}", victim.host.name)));
        let others = [
            FailedProbe::of(self.losses, "lost requests").filter(|_| may_lose),
            FailedProbe::of(self.other_seed, "another seed"),
            // The strategy `overlap` reports a clash of the test, but a server may have failed too.
            self.clash.and_then(|run| FailedProbe::of(run, "overlap")).filter(|run| run.is_urgent),
        ];
        others.into_iter().chain(kills).flatten().collect()
    }

    fn add_restarts(&self, subject: &mut Subject) {
        for (Victim { index, host }, Run { conclusion: run, .. }) in &self.kills {
            let Some(mut used) = run.facts.account.file_uses.get(*index).cloned() else { continue };
            // A server may open its files for each request, and this test has sent no more.
            used.recovered.take_if(|files| files.is_empty() && has_failed(run));
            // The test may write only in its second half, so the age of a file says nothing.
            subject.add_restart(&host.role, &used, Duration::MAX);
        }
    }

    /// The points of the baseline, and the requests that occur only after a kill.
    fn points(&self, hosts: &[PlannedHost], vocabulary: &Vocabulary<'_>) -> Vec<Point> {
        let words = |entry: &Entry| vocabulary.words(entry);
        let mut all = points(hosts, requests(self.baseline), cases(self.baseline), words);
        for (victim, run) in &self.kills {
            for point in points(hosts, requests(&run.conclusion), &[], words) {
                let is_known = all.iter().any(|known| covers(hosts, known, &point));
                if !is_known && point.kind != PointKind::Sync {
                    all.push(Point { after_kill_of: Some(victim.host.name.clone()), ..point });
                }
            }
        }
        all
    }
}

fn overlap_ruled_out_by(plan: &Plan, limits: &Limits) -> Option<&'static str> {
    if plan.test_options().runs_once {
        return Some("the test has `repeat = false`");
    }
    (!limits.swarm.clients && plan.concurrency == 1).then_some("--concurrency is 1")
}

/// One host of each role that may be killed.
fn victims(plan: &Plan) -> Vec<Victim> {
    let hosts = plan.hosts().into_iter().enumerate().filter(|(_, host)| host.accepts(KILL));
    let mut victims = Vec::from_iter(hosts.map(|(index, host)| Victim { index, host }));
    victims.dedup_by(|one, other| one.host.role == other.host.role);
    victims
}

fn second_plan(probe: &Plan, concurrency: usize) -> Plan {
    let operations = Some((0..concurrency).map(execution).collect());
    Plan { seed: SECOND_SEED, concurrency, operations, stalls_threads: true, ..probe.clone() }
}

fn kill_plan(probe: &Plan, host: &NodeId, execution: Duration) -> Plan {
    Plan {
        nemesis_script: Some(FaultScript::new([trial::kill_midway(host, execution)])),
        time_limit: execution + DOWNTIME + RECOVERY,
        ..probe.clone()
    }
}

/// A sentence on each limit that these observations have reached.
fn caps(entries: &[Entry], points: &[Point]) -> Vec<String> {
    let describe = |(length, cap, noun): (usize, usize, &str)| {
        (length >= cap).then(|| format!("only the first {} {noun} are known", grouped(cap as u64)))
    };
    let all = [
        (entries.len(), MAX_ENTRIES, "requests and replies"),
        (points.len(), MAX_POINTS, "points"),
    ];
    all.into_iter().filter_map(describe).collect()
}

fn requests(run: &Conclusion) -> &[Entry] {
    &run.facts.account.requests
}

/// Why executions don't overlap, given the verdict on a run in which they did.
pub(in crate::sweep) fn fails_beside_itself(sentence: &str) -> String {
    format!("the test fails concurrently with itself. {sentence}")
}
