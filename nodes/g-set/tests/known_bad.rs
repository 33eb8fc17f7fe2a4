//! Buggy servers, each of which the workbench must detect.

use std::time::Duration;

use crdt::Replica;
use g_set::{Add, AddOk, Elements, GSetServer, Read, ReadOk};
use glomers_node::{Node, RawValue, Router, RpcError};
use glomers_workbench::{Outcome, Simulation, Validity};

use crate::caught::assert_caught;

/// The real server with one bug.
struct Buggy {
    replica: Replica<Elements>,
    bug: Bug,
}

#[derive(Clone, Copy)]
enum Bug {
    /// Acknowledges elements that are in no journal.
    KeepsAllInMemory,
    /// Returns an element once for each time that it was added.
    CountsTwins,
    /// Occasionally acknowledges an element without storing it.
    DropsSome,
}

impl Buggy {
    fn router(node: Node, bug: Bug) -> Router<Self> {
        let replica = Replica::start(node);
        replica
            .serve(Router::new(Self { replica: replica.clone(), bug }).on(Self::add).on(Self::read))
    }

    async fn add(&self, request: Add) -> Result<AddOk, RpcError> {
        let times = match self.bug {
            Bug::KeepsAllInMemory => 1,
            Bug::CountsTwins => 2,
            Bug::DropsSome => u64::from(!request.element.get().ends_with('7')),
        };
        for _ in 0..times {
            self.replica.change(request.element.clone());
        }
        Ok(AddOk {})
    }

    async fn read(&self, _request: Read) -> Result<ReadOk, RpcError> {
        let parts = self.replica.parts();
        Ok(ReadOk {
            value: parts.iter().flat_map(|(_, part)| part.iter()).map(RawValue::to_owned).collect(),
        })
    }
}

fn simulation() -> Simulation {
    Simulation::new("g-set").rate_hz(20.0).time_limit(Duration::from_secs(20))
}

fn run(simulation: &Simulation, bug: Bug) -> Outcome {
    let outcome = simulation.run(move |node| Buggy::router(node, bug));
    assert_eq!(outcome.validity, Validity::Invalid, "{}", outcome.sentence);
    outcome
}

#[test]
fn forgetting_an_acknowledged_element_is_caught() {
    let outcome = run(&simulation(), Bug::DropsSome);
    assert_caught(&outcome, "lost");
}

#[test]
fn showing_an_element_twice_is_caught() {
    let outcome = run(&simulation(), Bug::CountsTwins);
    assert_caught(&outcome, "duplicated");
}

#[test]
fn a_list_in_place_of_a_set_is_caught_by_repeated_additions() {
    let start = |node| Buggy::router(node, Bug::KeepsAllInMemory);
    simulation().run(start).assert_valid();
    let repeated = simulation().setting("repeated-adds", "0.3");
    assert_caught(&run(&repeated, Bug::KeepsAllInMemory), "duplicated");
    repeated.run(GSetServer::router).assert_valid();
}

#[test]
fn losing_with_all_nodes_what_only_they_knew_is_caught() {
    let killed = simulation()
        .nemesis(&["kill"], Duration::from_secs(2))
        .setting("nemesis-kill-nodes", "all");
    let outcome = run(&killed, Bug::KeepsAllInMemory);
    assert_caught(&outcome, "lost");
}

#[test]
fn a_failure_is_shrunk_to_what_it_needs() {
    let shrunk = |simulation: &Simulation, bug| {
        let start = move |node| Buggy::router(node, bug);
        let shrunk = simulation.shrink(start).expect("the run is invalid");
        // The replay fails by itself, in the same way.
        let outcome = Simulation::replay(&shrunk.replay.to_string()).run(start);
        assert_caught(&outcome, "lost");
        shrunk
    };
    let dropped = shrunk(&simulation(), Bug::DropsSome);
    assert_eq!((dropped.after.nodes, dropped.after.operations, dropped.after.faults), (1, 1, 0));
    let faults = ["kill", "partition", "loss"];
    let killed =
        simulation().nemesis(&faults, Duration::from_secs(2)).setting("nemesis-kill-nodes", "all");
    let killed = shrunk(&killed, Bug::KeepsAllInMemory);
    assert_eq!((killed.after.nodes, killed.after.operations, killed.after.faults), (1, 1, 1));
}

#[test]
#[should_panic(expected = "cargo test -p g-set \
        known_bad::a_sweep_prints_the_seed_and_the_command_that_replays_it -- --exact")]
fn a_sweep_prints_the_seed_and_the_command_that_replays_it() {
    let start = |node| Buggy::router(node, Bug::DropsSome);
    simulation().swarm(0..5, start).assert_none_invalid();
}
