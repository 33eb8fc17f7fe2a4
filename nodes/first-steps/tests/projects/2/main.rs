//! Challenge 2: Unique IDs.

mod unique_ids;

use std::process::ExitCode;

use glomers_node::{Node, Router};

use self::unique_ids::UniqueIds;

fn start(node: Node) -> Router<UniqueIds> {
    UniqueIds::router(node)
}

fn main() -> ExitCode {
    glomers_node::run(start)
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use glomers_workbench::{AvailabilityGoal, Simulation, seeds};

    use super::start;

    #[test]
    fn tolerates_partitions() {
        let simulation = Simulation::new("unique-ids")
            .time_limit(Duration::from_secs(30))
            .rate_hz(1000.0)
            .node_count(3)
            .availability(AvailabilityGoal::Total)
            .nemesis(&["partition"], Duration::from_secs(10));
        for outcome in simulation.sweep(seeds(1), start) {
            outcome.assert_valid();
        }
    }

    /// Replays the regression tests that `glomers keep` has saved.
    #[test]
    fn passes_the_regression_tests() {
        Simulation::assert_no_regression("regressions", start);
    }
}
