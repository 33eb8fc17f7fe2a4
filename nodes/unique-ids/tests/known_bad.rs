//! A buggy server, which the workbench must detect.

use std::cell::Cell;
use std::time::Duration;

use glomers_node::{Node, Router, RpcError};
use glomers_workbench::Simulation;
use unique_ids::{Generate, GenerateOk};

use crate::caught::assert_caught;

/// Counts, and starts from zero again after a restart.
struct Forgetful {
    node: Node,
    given_out: Cell<u64>,
}

impl Forgetful {
    fn router(node: Node) -> Router<Self> {
        Router::new(Self { node, given_out: Cell::new(0) }).on(Self::generate)
    }

    async fn generate(&self, _request: Generate) -> Result<GenerateOk, RpcError> {
        self.given_out.set(self.given_out.get() + 1);
        Ok(GenerateOk { id: format!("{}-{}", self.node.id(), self.given_out.get()) })
    }
}

#[test]
fn a_count_that_begins_again_after_a_kill_is_caught() {
    let simulation = Simulation::new("unique-ids")
        .node_count(3)
        .rate_hz(100.0)
        .time_limit(Duration::from_secs(30))
        .nemesis(&["kill"], Duration::from_secs(2));
    let outcome = simulation.run(Forgetful::router);
    assert_caught(&outcome, "duplicated");
}
