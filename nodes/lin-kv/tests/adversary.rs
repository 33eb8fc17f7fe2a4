//! The adversary against Raft: its aim, its timing, and the replay of its runs.

use std::time::Duration;

use glomers_workbench::plan::{Plan, numbered_nodes};
use glomers_workbench::run::{CheckedPlan, nemeses};
use glomers_workbench::{LatencyDistribution, Outcome, Simulation};
use lin_kv::LinKvServer;
use lin_kv::raft::Tuning;

fn simulation(seed: u64) -> Simulation {
    Simulation::new("lin-kv")
        .node_count(3)
        .concurrency(9)
        .rate_hz(10.0)
        .time_limit(Duration::from_secs(15))
        .latency(5.0, LatencyDistribution::Exponential)
        .nemesis(&[nemeses::ADVERSARY], Duration::from_secs(1))
        .seed(seed)
}

/// The outcome and time of each client operation.
fn operations(outcome: &Outcome) -> Vec<String> {
    let of_clients = outcome.history.iter().filter(|operation| operation.is_client());
    of_clients.map(ToString::to_string).collect()
}

/// The words of each statement that name its fault, without `at TIME for TIME`.
fn faults(outcome: &Outcome) -> Vec<Vec<&str>> {
    outcome.faults.lines().map(|line| line.split(' ').skip(4).collect()).collect()
}

#[test]
fn every_attack_is_a_statement_that_replays_exactly() {
    let mut verbs = Vec::new();
    for seed in 0..8 {
        let outcome = simulation(seed).run(LinKvServer::router);
        outcome.assert_valid();
        let replayed = Simulation::replay(&outcome.replay.to_string()).run(LinKvServer::router);
        assert_eq!(operations(&outcome), operations(&replayed), "seed {seed}:\n{}", outcome.faults);
        let plan = Plan { nodes: numbered_nodes(3), ..Plan::new("lin-kv", seed) };
        let plan = CheckedPlan::new(plan).expect("the plan is valid");
        let recovered = nemeses::script::of_history(&plan, &outcome.history);
        assert_eq!(recovered.to_string(), outcome.faults, "seed {seed}");
        verbs.extend(faults(&outcome).iter().map(|fault| fault[0].to_owned()));
    }
    for verb in ["cut", "hold", "kill"] {
        assert!(verbs.iter().any(|used| used == verb), "no seed used `{verb}`");
    }
}

#[test]
fn it_isolates_the_first_leader_and_then_its_successor() {
    for seed in 0..4 {
        let only_cuts = simulation(seed).setting("nemesis-adversary-faults", "partition");
        let outcome = only_cuts.time_limit(Duration::from_secs(8)).run(LinKvServer::router);
        let faults = faults(&outcome);
        // The first node founds the cluster.
        assert_eq!(faults[0], ["cut", "n0", "from", "n1,", "n2"], "seed {seed}");
        assert_ne!(faults[1], faults[0], "seed {seed}");
        assert!(faults.iter().all(|fault| fault[0] == "cut" && fault[2] == "from"), "{faults:?}");
    }
}

#[test]
fn its_pace_follows_the_election_timeout() {
    let attacks = |election_ms| {
        let election_timeout = Duration::from_millis(election_ms);
        let tuning =
            Tuning { election_timeout, heartbeat: election_timeout / 4, ..Tuning::DEFAULT };
        let run = |seed| {
            let only_cuts = simulation(seed).setting("nemesis-adversary-faults", "partition");
            only_cuts
                .run(move |node| LinKvServer::tuned_router(node, tuning))
                .faults
                .lines()
                .count()
        };
        (0..3).map(run).sum::<usize>()
    };
    let (quick, slow) = (attacks(200), attacks(1600));
    assert!(quick > 3 * slow && slow >= 3, "{quick} and {slow} attacks");
}
