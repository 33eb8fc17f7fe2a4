//! Challenge 7c: Consensus against an adversary.

mod lin_kv;

use std::process::ExitCode;

use glomers_node::{Node, Router};

use self::lin_kv::Raft;

fn start(node: Node) -> Router<Raft> {
    Raft::router(node)
}

fn main() -> ExitCode {
    glomers_node::run(start)
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use glomers_workbench::{Simulation, seeds};

    use super::start;

    #[test]
    fn tolerates_kills() {
        let faults = "
            at 2s for 1s kill n0
            at 5s for 1s kill n1
            at 8s for 1s kill n2
            at 12s for 200ms kill n0, n1, n2
            at 17s for 200ms kill n0, n1, n2
            at 22s for 200ms kill n0, n1, n2
            at 27s for 200ms kill n0, n1, n2
        ";
        let simulation = Simulation::new("lin-kv")
            .node_count(3)
            .concurrency(6)
            .time_limit(Duration::from_secs(30))
            .rate_hz(50.0)
            .nemesis_script(faults)
            .expect("net.services.msg-count=0")
            .expect("availability.longest-outage<5s");
        for outcome in simulation.sweep(seeds(1), start) {
            outcome.assert_valid();
        }
    }

    #[test]
    fn tolerates_partitions() {
        let faults = "
            at 2s for 8s cut n0 from n1, n2
            at 11s for 8s cut n1 from n0, n2
            at 20s for 8s cut n2 from n0, n1
        ";
        let simulation = Simulation::new("lin-kv")
            .node_count(3)
            .concurrency(6)
            .time_limit(Duration::from_secs(30))
            .rate_hz(50.0)
            .nemesis_script(faults)
            .expect("net.services.msg-count=0")
            .expect("availability.longest-outage<5s");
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
