//! Three projects as `glomers new` creates them, built and tested here so that their libraries are
//! compiled only once. A test in `crates/glomers` keeps these files up to date.

#![expect(unreachable_pub, dead_code, reason = "each is a program of its own elsewhere")]

use std::time::Duration;

use glomers_workbench::Simulation;

#[path = "2/main.rs"]
mod project_2;
#[path = "3d/main.rs"]
mod project_3d;
#[path = "7c/main.rs"]
mod project_7c;
#[path = "3a/unsolved.rs"]
#[expect(
    clippy::allow_attributes,
    clippy::allow_attributes_without_reason,
    reason = "learners write this"
)]
mod unsolved;
#[path = "7c/unsolved.rs"]
#[expect(
    clippy::allow_attributes,
    clippy::allow_attributes_without_reason,
    reason = "learners write this"
)]
mod unsolved_7c;
#[path = "3a/written.rs"]
#[expect(
    clippy::allow_attributes,
    clippy::allow_attributes_without_reason,
    reason = "learners write this"
)]
mod written;

/// The node of `glomers new 3a --unsolved`, and the same after a learner's work.
#[test]
fn an_unsolved_node_says_what_to_write_and_is_valid_once_it_is_written() {
    let simulation = Simulation::new("broadcast").node_count(1).rate_hz(10.0);
    let simulation = simulation.time_limit(Duration::from_secs(20));
    let missing = "write the handler for `topology` in src/broadcast.rs";
    simulation.run(unsolved::Server::router).assert_invalid(missing);
    simulation.run(written::Server::router).assert_valid();
}

#[test]
fn the_skeleton_of_a_store_says_what_to_write() {
    let simulation = Simulation::new("lin-kv").time_limit(Duration::from_secs(5));
    simulation.run(unsolved_7c::Server::router).assert_invalid("in src/lin_kv.rs");
}
