//! How the seeds of a sweep without a probe vary its plan.

use std::collections::BTreeSet;
use std::time::Duration;

use glomers_check::AvailabilityGoal;
use glomers_plan::{FaultScript, numbered_nodes};
use glomers_run::nemeses::adversary::{FAULTS, pin_tactic};
use glomers_run::nemeses::{ADVERSARY, STALL};
use glomers_run::{nemeses, registry};
use glomers_world::{Latency, LatencyDistribution, LinkOrder};

use super::*;
use crate::sweep::Swarm;

fn vary(plan: &Plan, swarm: Swarm, seed: u64) -> (Plan, String) {
    Campaign::unprobed(plan.clone(), Limits::only(swarm)).plan(seed)
}

fn plan() -> Plan {
    let mut plan = Plan::new("broadcast", 0);
    plan.nemesis = nemeses::names().map(str::to_owned).collect();
    plan.settings
        .set(registry::find_setting("nemesis-kill-nodes", &plan).expect("kill is on"), "one")
        .expect("one is a valid value");
    plan
}

#[test]
fn every_seed_gives_a_valid_plan() {
    let (mut distinct, mut busy) = (BTreeSet::new(), 0);
    for seed in 0..500 {
        let (varied, choices) = vary(&plan(), Swarm::ALL, seed);
        glomers_run::CheckedPlan::new(varied.clone())
            .unwrap_or_else(|error| panic!("seed {seed} ({choices}): {error}"));
        assert!(
            !varied.nemesis.is_empty() && varied.nemesis_interval <= plan().time_limit / 4,
            "{choices}"
        );
        assert!(varied.nodes.len() >= 2 && varied.concurrency >= varied.nodes.len(), "{choices}");
        busy += u32::from(varied.rate_hz >= 50.0);
        assert_eq!(vary(&plan(), Swarm::ALL, seed), (varied, choices.clone()), "seed {seed}");
        distinct.insert(choices);
    }
    assert!(distinct.len() > 490, "{} different plans", distinct.len());
    assert!(distinct.iter().any(|choices| choices.contains("no latency")));
    assert!((25..125).contains(&busy), "{busy} of 500 seeds reach 50 operations a second");
}

#[test]
fn no_option_turns_off_the_calm_period() {
    let random = Plan { nemesis: vec!["partition".to_owned()], ..Plan::new("lin-kv", 0) };
    let script = Some(FaultScript::from_text("at 1s cut n5 from n1"));
    let scripted = Plan { nemesis_script: script, ..Plan::new("lin-kv", 0) };
    for plan in [random, scripted] {
        for bits in 0..32 {
            let [nodes, faults, latency, rate, clients] =
                [1, 2, 4, 8, 16].map(|bit| bits & bit > 0);
            let varied = vary(&plan, Swarm { nodes, faults, latency, rate, clients }, bits).0;
            assert_eq!(varied.time_limit.checked_sub(varied.liveness), Some(plan.time_limit));
            assert_eq!(varied.liveness, Duration::from_secs(10));
            glomers_run::CheckedPlan::new(varied).expect("the plan is valid");
        }
    }
}

#[test]
fn a_long_recovery_time_extends_the_calm_period() {
    for (recovery_s, expected_s) in [(1, 10), (45, 45)] {
        let recovery = Duration::from_secs(recovery_s);
        let plan = Plan { nemesis: vec!["kill".to_owned()], recovery, ..Plan::new("lin-kv", 0) };
        assert_eq!(vary(&plan, Swarm::ALL, 1).0.liveness.as_secs(), expected_s);
    }
}

#[test]
fn every_named_fault_occurs_with_the_adversary() {
    for fault in
        nemeses::definitions().map(|it| it.name).filter(|it| ![ADVERSARY, STALL].contains(it))
    {
        let mut plan = Plan::new("lin-kv", 0);
        plan.nemesis = vec![ADVERSARY.to_owned(), fault.to_owned()];
        plan.settings.set(&FAULTS, "pause").expect("a valid value");
        let varied = (0..30).map(|seed| vary(&plan, Swarm::ALL, seed).0);
        let is_used = varied
            .filter(|it| it.has_fault(ADVERSARY))
            .any(|it| it.nemesis == plan.nemesis || it.settings.words(&FAULTS).contains(&fault));
        assert!(is_used, "{fault}");
    }
}

#[test]
fn a_varied_plan_keeps_its_tactic_with_another_seed() {
    let plan = Plan { nemesis: vec![ADVERSARY.to_owned()], ..Plan::new("lin-kv", 0) };
    let tactic = |seed| pin_tactic(&mut Plan { seed: 9, ..vary(&plan, Swarm::ALL, seed).0 });
    let expected = ["stale", "rollback", "race", "interrupt", "hold", "restart"];
    assert_eq!([0, 1, 2, 3, 4, 5].map(tactic), expected);
}

#[test]
fn consensus_gets_three_nodes_unless_the_plan_has_fewer() {
    for (count, expected) in [(5, 3), (2, 2)] {
        let plan = Plan { nodes: numbered_nodes(count), ..Plan::new("lin-kv", 0) };
        let counts = (0..50).map(|seed| vary(&plan, Swarm::ALL, seed).0.nodes.len());
        assert_eq!(counts.min(), Some(expected));
    }
}

#[test]
fn seeds_grow_unless_the_plan_depends_on_its_length() {
    let lengths = |plan, fixes_length| {
        let campaign =
            Campaign::unprobed(plan, Limits { fixes_length, ..Limits::only(Swarm::ALL) });
        [0, 20, 100, u64::MAX].map(|seed| campaign.plan(seed).0.time_limit.as_secs())
    };
    assert_eq!(lengths(plan(), false), [10, 20, 60, 60]);
    assert_eq!(lengths(plan(), true), [60; 4]);
    let nemesis_script = Some(FaultScript::from_text("at 30s kill n1"));
    assert_eq!(lengths(Plan { nemesis_script, ..plan() }, false), [60; 4]);
}

#[test]
fn nodes_have_the_names_of_the_official_tests() {
    for seed in 0..20 {
        let nodes = vary(&plan(), Swarm::ALL, seed).0.nodes;
        assert_eq!(nodes, numbered_nodes(nodes.len()));
    }
}

#[test]
fn a_long_tail_is_chosen_only_if_correct_nodes_can_pass() {
    let means_ms = |plan: &Plan| -> Vec<f64> {
        let latencies = (0..300).map(|seed| vary(plan, Swarm::ALL, seed).0.latency);
        let long =
            latencies.filter(|latency| latency.distribution == LatencyDistribution::LongTail);
        long.map(|latency| latency.mean_ms).filter(|mean_ms| *mean_ms > 0.0).collect()
    };
    let longest_ms =
        |plan: &Plan| Latency::LONG_TAIL * means_ms(plan).into_iter().fold(0.0, f64::max);
    assert!((30..70).contains(&means_ms(&plan()).len()));
    assert_eq!(longest_ms(&plan()), 2_500.0);
    assert_eq!(longest_ms(&Plan { recovery: Duration::from_secs(2), ..plan() }), 500.0);
    let limit = "latency.max<1s".parse().expect("an expectation");
    for strict in [
        Plan { recovery: Duration::ZERO, ..plan() },
        Plan { availability: AvailabilityGoal::Total, ..plan() },
        Plan { expectations: vec![limit], ..plan() },
        Plan { links: LinkOrder::Ordered, ..plan() },
    ] {
        assert_eq!(longest_ms(&strict), 0.0, "{strict:?}");
    }
}

#[test]
fn fixing_one_choice_does_not_change_the_others() {
    for seed in 0..50 {
        let (all, _) = vary(&plan(), Swarm::ALL, seed);
        let (some, _) = vary(&plan(), Swarm { nodes: false, rate: false, ..Swarm::ALL }, seed);
        assert_eq!((some.nodes.len(), some.rate_hz), (5, 5.0));
        assert_eq!(
            (some.nemesis, some.nemesis_interval, some.latency),
            (all.nemesis, all.nemesis_interval, all.latency)
        );
        assert_eq!(vary(&plan(), Swarm::NONE, seed), (Plan { seed, ..plan() }, String::new()));
    }
}

/// The sets of faults that the adversary gets.
fn aimed(faults: &[&str], setting: Option<(&str, &str)>) -> Vec<String> {
    let mut plan = Plan::new("lin-kv", 0);
    plan.nemesis = faults.iter().map(|&name| name.to_owned()).collect();
    if let Some((name, value)) = setting {
        let setting = registry::find_setting(name, &plan).expect("a setting");
        plan.settings.set(setting, value).expect("a valid value");
    }
    let plans = (0..30).map(|seed| vary(&plan, Swarm::ALL, seed).0);
    let plans = plans.filter(|plan| plan.has_fault(ADVERSARY));
    BTreeSet::from_iter(plans.map(|it| it.settings.text(&FAULTS).to_owned())).into_iter().collect()
}

#[test]
fn the_adversary_gets_only_the_faults_that_were_named() {
    assert_eq!(aimed(&["partition", "loss"], None), ["partition"]);
    assert!(aimed(&["loss"], None).is_empty());
    assert_eq!(aimed(&["pause", "kill"], Some(("nemesis-kill-nodes", "all"))), ["pause"]);
    assert_eq!(aimed(&[ADVERSARY], None), ["kill-durable,one-way,partition,pause,slow"]);
    assert_eq!(aimed(&[ADVERSARY, "kill"], Some((FAULTS.name, "slow"))), ["kill,slow"]);
}

#[test]
fn only_consensus_workloads_get_faults_by_default() {
    let has_faults = |plan| {
        let limits = Limits { faults_ruled_out_by: None, ..Limits::only(Swarm::ALL) };
        let campaign = Campaign::unprobed(plan, limits);
        let plans = Vec::from_iter((0..20).map(|seed| campaign.plan(seed).0));
        assert!(!plans.iter().any(|plan| plan.has_fault("kill")));
        plans.iter().any(Plan::has_faults)
    };
    let plan = Plan::new("lin-kv", 0);
    assert!(has_faults(plan.clone()));
    assert!(!has_faults(Plan { nodes: plan.nodes[..1].to_vec(), ..plan }));
    assert!(!has_faults(Plan::new("broadcast", 0)));
}
