//! Challenges 7a to 7c, which are not part of Gossip Glomers: a linearizable store by consensus.

use super::{AVAILABILITY, Challenge, Run, advice};

/// A fault script that a challenge uses.
#[derive(Debug)]
pub(super) struct Script {
    /// The value of `--nemesis-script` that selects it.
    pub(super) name: &'static str,
    pub(super) text: &'static str,
}

/// Random faults might spare a fixed leader, or never kill all copies of a value. These scripts
/// can't.
pub(super) const SCRIPTS: [Script; 2] = [
    Script {
        name: "builtin:partitions",
        text: "\
at 2s for 8s cut n0 from n1, n2
at 11s for 8s cut n1 from n0, n2
at 20s for 8s cut n2 from n0, n1
",
    },
    Script {
        name: "builtin:kills",
        text: "\
at 2s for 1s kill n0
at 5s for 1s kill n1
at 8s for 1s kill n2
at 12s for 200ms kill n0, n1, n2
at 17s for 200ms kill n0, n1, n2
at 22s for 200ms kill n0, n1, n2
at 27s for 200ms kill n0, n1, n2
",
    },
];

/// A node that forwards requests to the `lin-kv` service would pass every other check.
const NO_SERVICES: &str = "net.services.msg-count=0";
const UNDER_FAULTS: &[&str] = &[NO_SERVICES, "availability.longest-outage<5s"];

const PARTITIONS: Run = Run {
    options: "-w lin-kv --node-count 3 --concurrency 2n --time-limit 30 --rate 50 --nemesis-script \
        builtin:partitions",
    targets: UNDER_FAULTS,
    figures: AVAILABILITY,
};

/// Without latency, a partition never separates a request from its reply, and votes never split.
const SHORT_PARTITIONS: Run = Run {
    options: "-w lin-kv --node-count 3 --concurrency 2n --time-limit 15 --rate 50 --latency 20 \
        --nemesis partition --nemesis-interval 0.25",
    targets: &[NO_SERVICES],
    figures: AVAILABILITY,
};

const KILLS: Run = Run {
    options: "-w lin-kv --node-count 3 --concurrency 2n --time-limit 30 --rate 50 --nemesis-script \
        builtin:kills",
    ..PARTITIONS
};

/// The challenges on consensus, which follow the official ones.
pub const CONSENSUS: &[Challenge] = &[
    Challenge {
        number: "7a",
        title: "Linearizable store",
        advice: advice::STORE,
        runs: &[Run {
            options: "-w lin-kv --node-count 3 --concurrency 2n --time-limit 20 --rate 100",
            targets: &[NO_SERVICES, "availability.ok-fraction>0.55"],
            figures: &["net.servers.msgs-per-op"],
        }],
        node: "lin-kv",
        node_arguments: &[],
    },
    Challenge {
        number: "7b",
        title: "Consensus under partitions",
        advice: advice::STORE_PARTITIONED,
        runs: &[PARTITIONS, SHORT_PARTITIONS],
        node: "lin-kv",
        node_arguments: &[],
    },
    Challenge {
        number: "7c",
        title: "Consensus against an adversary",
        advice: advice::STORE_DURABLE,
        runs: &[KILLS, PARTITIONS],
        node: "lin-kv",
        node_arguments: &[],
    },
];
