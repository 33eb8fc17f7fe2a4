//! Challenge 3d: Broadcast with low latency.

mod broadcast;

use std::process::ExitCode;
use std::time::Duration;

use glomers_node::{Node, Router};

use self::broadcast::Broadcast;

/// The batching interval. A longer interval means fewer messages and higher latency.
const INTERVAL: Duration = Duration::from_millis(50);

fn start(node: Node) -> Router<Broadcast> {
    Broadcast::router(node, INTERVAL)
}

fn main() -> ExitCode {
    glomers_node::run(start)
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use glomers_workbench::{LatencyDistribution, Simulation, seeds};

    use super::start;

    #[test]
    fn solves_the_challenge() {
        let simulation = Simulation::new("broadcast")
            .node_count(25)
            .time_limit(Duration::from_secs(20))
            .rate_hz(100.0)
            .latency(100.0, LatencyDistribution::Constant)
            .expect("net.servers.msgs-per-op<30")
            .expect("stable-latency.p50<400ms")
            .expect("stable-latency.max<600ms");
        for outcome in simulation.sweep(seeds(1), start) {
            outcome.assert_valid();
        }
    }

    #[test]
    fn tolerates_partitions() {
        let simulation = Simulation::new("broadcast")
            .node_count(25)
            .time_limit(Duration::from_secs(20))
            .rate_hz(100.0)
            .latency(100.0, LatencyDistribution::Constant)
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
