//! The set under virtual time: the default workload, all faults at once, and determinism.

use std::time::Duration;

use g_set::GSetServer;
use glomers_workbench::run::nemeses;
use glomers_workbench::{AvailabilityGoal, Mode, Simulation, seeds};

/// The workload with partitions.
fn challenge() -> Simulation {
    Simulation::new("g-set")
        .rate_hz(20.0)
        .time_limit(Duration::from_secs(30))
        .nemesis(&["partition"], Duration::from_secs(5))
        .availability(AvailabilityGoal::Total)
}

fn stressed(faults: &[&str]) -> Simulation {
    Simulation::under_stress("g-set", faults)
}

#[test]
#[ignore = "full: takes long"]
fn under_all_faults_every_seed_is_valid() {
    let stressed = stressed(&nemeses::all()).setting("repeated-adds", "0.2");
    for outcome in stressed.sweep(seeds(20), GSetServer::router) {
        outcome.assert_valid();
    }
}

#[test]
#[ignore = "full: takes long"]
fn every_node_answers_whatever_the_network_does() {
    let simulation =
        stressed(&nemeses::all_but(&["kill", "pause"])).availability(AvailabilityGoal::Total);
    for outcome in simulation.sweep(seeds(20), GSetServer::router) {
        outcome.assert_valid();
    }
}

#[test]
fn maelstrom_agrees() {
    challenge().mode(Mode::Compat).run(GSetServer::router).assert_valid();
}

#[test]
fn a_run_under_all_faults_is_valid_and_deterministic() {
    stressed(&nemeses::all()).seed(7).assert_deterministic(GSetServer::router).assert_valid();
}

#[test]
fn nodes_that_are_cut_off_stay_totally_available() {
    challenge().run(GSetServer::router).assert_valid();
}
