use std::collections::BTreeSet;
use std::time::Duration;

use glomers_node::Random;
use glomers_plan::episodes::{self, Phase, Strike};
use glomers_plan::{ClusterFile, KillStorage};
use glomers_run::nemeses::adversary::{FAULTS, TACTICS};
use glomers_run::nemeses::{ADVERSARY, OPERATOR, STALL};
use glomers_run::requests::PointKind;

use super::*;
use crate::judge::PROBE_SEED;
use crate::service::survey::{Context, Point, Survey};
use crate::sweep::Swarm;
use crate::sweep::probe::PhasePoints;
use crate::sweep::turn::fault_name;

const CLIENT: &str = "[client]\nrun = 'client'";
const TEST: &str = "[test]\nrun = 'test'";

fn cluster(workload: &str, keys: &str, driver: &str) -> Plan {
    let text = format!("version = 4\n[host.db]\nrun = 'db'\ncount = 3\n{keys}\n{driver}");
    let file = ClusterFile::parse("/cluster.toml", &text, "").expect("the file is valid");
    let nodes = file.nodes().expect("the file has roles");
    Plan { nodes, concurrency: 3, cluster: Some(file), ..Plan::new(workload, 0) }
}

fn no_options() -> Limits {
    Limits {
        faults_ruled_out_by: None,
        stalls_ruled_out_by: None,
        commands_ruled_out_by: None,
        fixes_length: false,
        fixes_storage: false,
        fixes_recovery: false,
        ..Limits::only(Swarm::ALL)
    }
}

fn durable(plan: &Plan, syncs: bool) -> Subject {
    let durable_roles = [(plan.hosts()[0].role.clone(), syncs)].into();
    Subject { durable_roles, has_syncs: syncs, ..Subject::default() }
}

fn survey(plan: &Plan, points: u64) -> Survey {
    let point = |number| Point {
        kind: PointKind::Request,
        src: "test".into(),
        dest: plan.nodes[0].clone(),
        words: format!("put{number}"),
        occurrences: vec![(1, Duration::ZERO), (2, Duration::from_millis(5))],
        is_answered: true,
        causes_sync: false,
        after_kill_of: None,
        context: Context::default(),
    };
    let points = (0..points).map(point).collect();
    Survey { duration: Duration::from_secs(1), points, ..Survey::default() }
}

/// A random system, with random options.
fn any_case(case: u64) -> (Plan, Limits, Subject) {
    use KillStorage::{Kept, Torn, UnsyncedLost};
    let mut random = Random::derive(case, "campaign");
    let keys = ["", "operator.compact = 'compact'", "volatile = true", "faults = ['pause']"];
    let keys = *random.choose(&keys).unwrap();
    let workload = *random.choose(&["lin-kv", "g-set"]).unwrap();
    let mut plan = match random.below(3) {
        0 => Plan::new(workload, 0),
        1 => cluster(workload, keys, CLIENT),
        _ => cluster("test", keys, TEST),
    };
    let (storage, points) = (*random.choose(&[Kept, UnsyncedLost, Torn]).unwrap(), random.below(9));
    let mut sometimes = || random.chance(0.3);
    let [nodes, faults, latency, rate, clients] = [(); 5].map(|()| !sometimes());
    let mut limits = Limits {
        swarm: Swarm { nodes, faults, latency, rate, clients },
        fixes_length: sometimes(),
        fixes_storage: sometimes(),
        fixes_recovery: sometimes(),
        ..no_options()
    };
    if limits.fixes_storage {
        plan.nemesis_kill_storage = storage;
    }
    if sometimes() {
        let all = [ADVERSARY, STALL, "kill", "loss", "partition", "sync-failure", "write-failure"];
        plan.nemesis = all.into_iter().filter(|_| sometimes()).map(str::to_owned).collect();
        limits.faults_ruled_out_by = Some("--nemesis".to_owned());
        limits.stalls_ruled_out_by = Some("--nemesis".to_owned());
    }
    let mut subject = if sometimes() { Subject::default() } else { durable(&plan, !sometimes()) };
    subject.has_threads = !sometimes();
    subject.survey = (plan.has_test() && limits.adds_faults()).then(|| survey(&plan, points));
    if limits.episodes_ruled_out_by().is_none() && !plan.has_test() {
        let observed = |phase| PhasePoints {
            role: plan.hosts()[0].role.clone(),
            phase,
            points: (0..points as u32)
                .map(|it| episodes::Point::Call("rename()".into(), it))
                .collect(),
            is_whole: true,
        };
        subject.phases = [Phase::Routine, Phase::Rejoin, Phase::Failover].map(observed).into();
    }
    (plan, limits, subject)
}

fn any_campaign(case: u64) -> Campaign {
    let (plan, limits, subject) = any_case(case);
    Campaign::new(plan, limits, subject).expect("some strategy applies")
}

#[test]
fn every_plan_respects_the_options() {
    let mut seen = BTreeSet::new();
    for case in 0..150 {
        let ((base, limits, _), campaign) = (any_case(case), any_campaign(case));
        for seed in (0..9).chain([17 + case, u64::MAX - case]) {
            let Seed { plan, strategy, trial, .. } = campaign.seed(seed).expect("a valid plan");
            let (open, is_random) = (limits.swarm, trial.is_none());
            let length = plan.time_limit.saturating_sub(plan.liveness);
            let keeps_storage = plan.nemesis_kill_storage == base.nemesis_kill_storage;
            let is_named = |fault: &String| match fault.as_str() {
                _ if base.has_fault(fault) => true,
                ADVERSARY => plan.settings.words(&FAULTS).iter().all(|it| base.has_fault(it)),
                _ => fault == OPERATOR,
            };
            let strategy = strategy.expect("no run of the probe has failed");
            for (option, is_respected) in [
                ("nodes", open.nodes || plan.nodes == base.nodes),
                ("rate", open.rate || plan.rate_hz.total_cmp(&base.rate_hz).is_eq()),
                ("even rate", open.rate || !plan.load.has_bursts && !plan.load.has_quiet_end),
                ("latency", open.latency || plan.latency == base.latency),
                ("interval", open.faults || plan.nemesis_interval == base.nemesis_interval),
                ("storage", !limits.fixes_storage || keeps_storage),
                ("volatile", !base.hosts()[0].is_volatile || keeps_storage),
                ("recovery", !limits.fixes_recovery || plan.recovery == base.recovery),
                ("wait", limits.fixes_recovery != plan.load.waits_for_recovery),
                ("faults", limits.adds_faults() || plan.nemesis.iter().all(is_named)),
                // A planned fault needs one execution, and a time limit that fits it.
                ("most clients", open.clients || plan.concurrency <= base.concurrency),
                ("clients", open.clients || !is_random || plan.concurrency == base.concurrency),
                ("length", !limits.fixes_length || !is_random || length == base.time_limit),
            ] {
                assert!(is_respected, "{option} in case {case}, seed {seed} ({})", strategy.name);
            }
            seen.insert(strategy.name);
        }
    }
    assert_eq!(seen.len(), STRATEGIES.len());
}

#[test]
fn each_strategy_gets_one_of_the_first_seeds_and_its_share_of_the_rest() {
    for case in 0..150 {
        let Campaign { members, period, .. } = any_campaign(case);
        assert!(
            period.iter().map(|it| it.member).take(members.len()).eq(0..members.len()),
            "{case}"
        );
        let rounds = members.iter().map(|it| it.trials.len().div_ceil(it.weight));
        let rounds = rounds.fold(1, usize::max);
        for (index, Member { strategy, weight, trials, .. }) in members.iter().enumerate() {
            let share = if trials.is_empty() { rounds * weight } else { trials.len() };
            let turns = period.iter().filter(|it| it.member == index).map(|it| it.turn);
            assert!(turns.eq(0..share), "{} in case {case}", strategy.name);
        }
    }
}

/// A service whose cases have two points each: a write and a read.
fn suite(cases: usize) -> Campaign {
    let plan =
        cluster("test", "operator.compact = 'compact'", &format!("{TEST}\ncase = 'test {{case}}'"));
    let mut survey = survey(&plan, 2 * cases as u64);
    survey.cases = (0..cases).map(|case| format!("case {case}")).collect();
    for (index, point) in survey.points.iter_mut().enumerate() {
        let case = survey.cases.get(index / 2);
        (point.causes_sync, point.context.case) = (index % 2 == 0, case.cloned());
    }
    survey.points.push(Point {
        kind: PointKind::Sync,
        is_answered: false,
        ..survey.points[1].clone()
    });
    let subject = Subject { survey: Some(survey), ..durable(&plan, true) };
    Campaign::new(plan, no_options(), subject).unwrap()
}

/// The seeds of the plan.
fn planned(campaign: &Campaign) -> Vec<Seed> {
    (0..campaign.seeds_needed()).map(|seed| campaign.seed(seed).unwrap()).collect()
}

fn index_of(seed: &Seed) -> Option<usize> {
    Some(seed.service.as_ref()?.trial.as_ref()?.index)
}

#[test]
fn the_stated_number_of_seeds_runs_every_trial_once() {
    let mut indices = Vec::from_iter(planned(&suite(6)).iter().filter_map(index_of));
    indices.sort_unstable();
    assert_eq!(indices, Vec::from_iter(0..12 * 4 + 6 + 2 + 10 + 3 + 6));
}

#[test]
fn writes_come_first_and_random_faults_last() {
    let campaign = suite(6);
    let trials = Vec::from_iter(planned(&campaign).into_iter().map(|seed| seed.trial.unwrap()));
    let first = trials[..6].iter().map(|trial| trial.point.clone().unwrap().words);
    assert!(first.eq([0, 2, 4, 6, 8, 10].map(|write| format!("put{write}"))));
    assert_eq!(campaign.first_pass(), 6);
    assert!(trials.iter().map(|trial| trial.pass).is_sorted());
    let mut random = campaign.seeds_needed()..campaign.default_seeds().unwrap();
    assert!(!random.is_empty() && random.all(|it| campaign.seed(it).unwrap().trial.is_none()));
}

#[test]
fn each_fault_at_a_point_has_the_seed_of_the_probe() {
    let mut seeds = planned(&suite(6));
    seeds.retain(|seed| seed.trial.as_ref().is_some_and(|trial| trial.point.is_some()));
    assert_eq!(BTreeSet::from_iter(seeds.iter().map(|seed| seed.plan.seed)), [PROBE_SEED].into());
}

#[test]
fn each_trial_runs_with_its_case_and_then_with_the_suite() {
    let campaign = suite(6);
    let (start, length) = (campaign.default_seeds().unwrap(), campaign.period.len() as u64);
    let later = Vec::from_iter((start..start + length).map(|seed| campaign.seed(seed).unwrap()));
    for seed in planned(&campaign) {
        let trial = seed.trial.as_ref().unwrap();
        assert_eq!(seed.cases, trial.cases(campaign.setup.survey().unwrap()));
        let again = later.iter().find(|other| index_of(other) == index_of(&seed)).unwrap();
        assert_eq!((again.trial.as_ref(), &again.cases[..]), (Some(trial), &[][..]));
    }
}

#[test]
fn every_episode_gets_a_seed_and_kills_only_durable_hosts() {
    let mut count = 0;
    for case in 0..150 {
        let (plan, limits, subject) = any_case(case);
        let limits = Limits { strategies: vec!["recovery".into()], ..limits };
        let may_kill = !subject.durable_roles.is_empty() && plan.hosts()[0].accepts("kill");
        let Ok(campaign) = Campaign::new(plan, limits, subject) else { continue };
        let all = Vec::from_iter(campaign.setup.table.episodes());
        let seeds = 0..=all.len().div_ceil(4) as u64;
        let planned = Vec::from_iter(seeds.flat_map(|seed| campaign.plan(seed).0.episodes.list));
        assert!(all.iter().all(|episode| planned.contains(episode)), "case {case}");
        let kills = [Some(Strike::Kill), Some(Strike::KillWithLeader)];
        assert_eq!(planned.iter().any(|it| kills.contains(&it.strike)), may_kill, "case {case}");
        count += 1;
    }
    assert!(count > 5, "{count} cases");
}

#[test]
fn a_shard_with_a_stored_probe_gets_the_same_plans_in_any_order() {
    for case in 0..30 {
        let ((plan, limits, subject), whole) = (any_case(case), any_campaign(case));
        let stored = serde_json::from_str(&serde_json::to_string(&subject).unwrap()).unwrap();
        let shard = Campaign::new(Plan { seed: 10, ..plan }, limits, stored).unwrap();
        let plans: Vec<_> = (0..20).map(|seed| whole.plan(seed)).collect();
        assert!((10..20).rev().all(|seed| shard.plan(seed) == plans[seed as usize]), "{case}");
    }
}

/// The first plans of a sweep without options.
fn plans(plan: Plan, subject: Subject) -> Vec<Plan> {
    let campaign = Campaign::new(plan, no_options(), subject).unwrap();
    (0..78).map(|seed| campaign.plan(seed).0).collect()
}

#[test]
fn no_other_strategy_takes_the_turn_of_a_tactic() {
    let plan = cluster("lin-kv", "operator.compact = 'compact'", CLIENT);
    let plans = plans(plan.clone(), Subject { has_threads: true, ..durable(&plan, true) });
    let attacks = plans.iter().filter(|plan| plan.has_fault(ADVERSARY));
    let tactics = attacks.map(|plan| plan.settings.text(&TACTICS));
    assert!(tactics.eq(TACTICS.default.split(',').cycle().take(24)));
}

#[test]
fn a_system_gets_the_faults_that_it_promises_to_survive() {
    let faults = |plan: Plan, syncs: Option<bool>| {
        let subject = syncs.map(|syncs| durable(&plan, syncs)).unwrap_or_default();
        let mut names = BTreeSet::new();
        for plan in plans(plan, subject) {
            names.extend(plan.nemesis.iter().map(|name| fault_name(&plan, name).to_owned()));
            names.extend(plan.load.only_victim.map(|_| "crash loop".to_owned()));
        }
        Vec::from_iter(names).join(" ")
    };
    let (set, network) =
        (|| Plan::new("g-set", 0), "adversary loss one-way partition pause reordering");
    assert_eq!(faults(set(), None), "");
    assert_eq!(faults(set(), Some(false)), "crash loop kill write-failure");
    let disks = "crash loop kill power failure sync-failure torn power failure write-failure";
    assert_eq!(faults(set(), Some(true)), disks);
    assert_eq!(faults(Plan::new("lin-kv", 0), None), network);
    assert_eq!(faults(Plan::new("txn-rw-register", 0), None), network);
    assert_eq!(faults(cluster("g-set", "", CLIENT), None), format!("{network} reset"));
    assert_eq!(faults(cluster("lin-kv", "faults = ['reset']", CLIENT), None), "reset");
    let cache = cluster("g-set", "faults = ['kill']\nvolatile = true", CLIENT);
    assert_eq!(faults(cache, Some(true)), "crash loop kill");
}

#[test]
fn the_seeds_of_a_challenge_have_no_torn_writes_and_no_crash_loops() {
    let (plan, limits) = (Plan::new("lin-kv", 0), Limits { is_official: true, ..no_options() });
    let campaign = Campaign::new(plan.clone(), limits, durable(&plan, true)).unwrap();
    for (plan, _) in (0..200).map(|seed| campaign.plan(seed)) {
        assert!(plan.nemesis_kill_storage != KillStorage::Torn && plan.load.only_victim.is_none());
    }
}
