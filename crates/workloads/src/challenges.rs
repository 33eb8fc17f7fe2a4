//! The challenges: the official command of each, its targets, and the bundled node that solves it.
//! [`ALL`] has those of Gossip Glomers, and [`CONSENSUS`] three more.

mod advice;
mod consensus;
mod ideas;
mod search;

use std::time::Duration;

pub use advice::Advice;
pub use consensus::CONSENSUS;
use consensus::SCRIPTS;
pub use search::{Sweep, SweepKind};

/// A challenge.
#[derive(Debug)]
pub struct Challenge {
    /// Its number, such as `3d`.
    pub number: &'static str,
    /// A short title.
    pub title: &'static str,
    /// The task, hints and next steps.
    pub advice: Advice,
    /// The tests to pass, in order.
    pub runs: &'static [Run],
    /// The bundled node that solves it.
    pub node: &'static str,
    /// The arguments of that node.
    pub node_arguments: &'static [&'static str],
}

/// A test of a challenge.
#[derive(Debug)]
pub struct Run {
    /// The official options, without `--bin`.
    pub options: &'static str,
    /// Limits that its metrics must meet. The run must also be valid.
    pub targets: &'static [&'static str],
    /// Additional metrics to display.
    pub figures: &'static [&'static str],
}

impl Challenge {
    /// Whether all its official runs have this time limit.
    pub fn has_time_limit(&self, limit: Duration) -> bool {
        let seconds = limit.as_secs_f64().to_string();
        self.runs
            .iter()
            .flat_map(Run::settings)
            .all(|(name, value)| name != "time-limit" || value == seconds)
    }

    /// Unofficial limits, in the syntax of `--expect`. Missing one does not fail the challenge.
    pub fn goals(&self) -> &'static [&'static str] {
        if self.number == "5c" { &["net.servers.msgs-per-op<3.5"] } else { &[] }
    }

    /// The challenge that follows this one in the official order.
    pub fn next(&self) -> Option<&'static Self> {
        ALL.iter().skip_while(|other| other.number != self.number).nth(1)
    }

    /// Like [`next`](Self::next), but continues through the whole [`course`].
    pub fn next_in_course(&self) -> Option<&'static Self> {
        course().skip_while(|other| other.number != self.number).nth(1)
    }

    /// Whether it is part of Gossip Glomers.
    pub fn is_official(&self) -> bool {
        ALL.iter().any(|official| official.number == self.number)
    }

    /// The sweeps that a program must pass besides the challenge's runs.
    pub fn search(&self) -> &'static [Sweep] {
        search::of(self.number)
    }

    /// The sweep that the task itself asks for, if there is one. `glomers challenge` runs more.
    pub fn sweep(&self) -> Option<&'static Sweep> {
        self.search().iter().find(|sweep| sweep.kind == SweepKind::PowerFailures)
    }

    /// The idea that it teaches, as Markdown. It gives away the solution.
    pub fn idea(&self) -> Option<&'static str> {
        ideas::ALL.iter().find(|(number, _)| *number == self.number).map(|(_, idea)| *idea)
    }

    /// The workload of its runs. One program can solve all challenges of a workload.
    pub fn workload(&self) -> &'static str {
        self.runs[0].workload()
    }

    /// The metric that ranks solutions. Lower is better.
    pub fn rank(&self) -> &'static str {
        if self.number == "3d" { "stable-latency.p50" } else { "net.servers.msgs-per-op" }
    }
}

impl Run {
    /// Its workload.
    pub fn workload(&self) -> &'static str {
        self.options.split_whitespace().nth(1).unwrap_or_default()
    }

    /// The option, as name and value, that checks the parts of its task that Maelstrom doesn't.
    pub fn checks(&self) -> Option<(&'static str, &'static str)> {
        let is_needed = match self.workload() {
            "kafka" | "txn-rw-register" => true,
            // A write that a fault loses is more visible if its key stays in use.
            "lin-kv" => !self.options.contains("--nemesis"),
            _ => false,
        };
        is_needed.then_some(("checks", "challenge"))
    }

    /// The official options, followed by [`checks`](Self::checks).
    pub fn all_options(&self) -> String {
        let checks = self.checks().map(|(name, value)| format!(" --{name} {value}"));
        self.options.to_owned() + &checks.unwrap_or_default()
    }

    /// The text of its fault script, if it has one.
    pub fn script(&self) -> Option<&'static str> {
        let (_, name) = self.settings().find(|(option, _)| *option == "nemesis-script")?;
        script(name)
    }

    /// Its other options, each as name and value.
    pub fn settings(&self) -> impl Iterator<Item = (&'static str, &'static str)> {
        let settings = self.options.split(" --").skip(1);
        settings
            .filter_map(|setting| setting.split_once(' '))
            .map(|(name, value)| (name, value.trim()))
    }
}

const fn run(options: &'static str) -> Run {
    Run { options, targets: &[], figures: &[] }
}

const AVAILABILITY: &[&str] = &["availability.ok-fraction"];
const TRAFFIC: &[&str] = &["net.servers.msgs-per-op"];
const PROPAGATION: &[&str] =
    &["net.servers.msgs-per-op", "stable-latency.p50", "stable-latency.max"];

/// The second run of 3d and 3e, whose solutions must still tolerate partitions.
const BROADCAST_UNDER_PARTITIONS: Run = Run {
    figures: PROPAGATION,
    ..run(
        "-w broadcast --node-count 25 --time-limit 20 --rate 100 --latency 100 --nemesis partition",
    )
};

/// Every challenge of Gossip Glomers, in the official order.
pub const ALL: &[Challenge] = &[
    Challenge {
        number: "1",
        title: "Echo",
        advice: advice::ECHO,
        runs: &[run("-w echo --node-count 1 --time-limit 10")],
        node: "echo",
        node_arguments: &[],
    },
    Challenge {
        number: "2",
        title: "Unique IDs",
        advice: advice::UNIQUE_IDS,
        runs: &[Run {
            figures: AVAILABILITY,
            ..run("-w unique-ids --time-limit 30 --rate 1000 --node-count 3 --availability total \
                 --nemesis partition")
        }],
        node: "unique-ids",
        node_arguments: &[],
    },
    Challenge {
        number: "3a",
        title: "Broadcast on one node",
        advice: advice::BROADCAST_SINGLE_NODE,
        runs: &[run("-w broadcast --node-count 1 --time-limit 20 --rate 10")],
        node: "broadcast",
        node_arguments: &[],
    },
    Challenge {
        number: "3b",
        title: "Broadcast on five nodes",
        advice: advice::BROADCAST,
        runs: &[Run {
            figures: PROPAGATION,
            ..run("-w broadcast --node-count 5 --time-limit 20 --rate 10")
        }],
        node: "broadcast",
        node_arguments: &[],
    },
    Challenge {
        number: "3c",
        title: "Broadcast under partitions",
        advice: advice::BROADCAST_PARTITIONED,
        runs: &[Run {
            figures: PROPAGATION,
            ..run("-w broadcast --node-count 5 --time-limit 20 --rate 10 --nemesis partition")
        }],
        node: "broadcast",
        node_arguments: &[],
    },
    Challenge {
        number: "3d",
        title: "Broadcast with low latency",
        advice: advice::BROADCAST_FAST,
        runs: &[
            Run {
                targets: &[
                    "net.servers.msgs-per-op<30",
                    "stable-latency.p50<400ms",
                    "stable-latency.max<600ms",
                ],
                ..run("-w broadcast --node-count 25 --time-limit 20 --rate 100 --latency 100")
            },
            BROADCAST_UNDER_PARTITIONS,
        ],
        node: "broadcast",
        node_arguments: &["--profile", "low-latency"],
    },
    Challenge {
        number: "3e",
        title: "Broadcast with few messages",
        advice: advice::BROADCAST_EFFICIENT,
        runs: &[
            Run {
                targets: &[
                    "net.servers.msgs-per-op<20",
                    "stable-latency.p50<1s",
                    "stable-latency.max<2s",
                ],
                ..run("-w broadcast --node-count 25 --time-limit 20 --rate 100 --latency 100")
            },
            BROADCAST_UNDER_PARTITIONS,
        ],
        node: "broadcast",
        node_arguments: &["--profile", "low-traffic"],
    },
    Challenge {
        number: "4",
        title: "Grow-only counter",
        advice: advice::COUNTER,
        runs: &[Run {
            figures: TRAFFIC,
            ..run("-w g-counter --node-count 3 --rate 100 --time-limit 20 --nemesis partition")
        }],
        node: "g-counter",
        node_arguments: &[],
    },
    Challenge {
        number: "5a",
        title: "Kafka-style log on one node",
        advice: advice::LOG_SINGLE_NODE,
        runs: &[run("-w kafka --node-count 1 --concurrency 2n --time-limit 20 --rate 1000")],
        node: "kafka",
        node_arguments: &[],
    },
    Challenge {
        number: "5b",
        title: "Kafka-style log on two nodes",
        advice: advice::LOG,
        runs: &[Run {
            figures: TRAFFIC,
            ..run("-w kafka --node-count 2 --concurrency 2n --time-limit 20 --rate 1000")
        }],
        node: "kafka",
        node_arguments: &[],
    },
    Challenge {
        number: "5c",
        title: "Kafka-style log with few messages",
        advice: advice::LOG_EFFICIENT,
        runs: &[Run {
            figures: &["net.servers.msgs-per-op", "availability.ok-fraction"],
            ..run("-w kafka --node-count 2 --concurrency 2n --time-limit 20 --rate 1000")
        }],
        node: "kafka",
        node_arguments: &[],
    },
    Challenge {
        number: "6a",
        title: "Transactions on one node",
        advice: advice::TRANSACTIONS_SINGLE_NODE,
        runs: &[run(
            "-w txn-rw-register --node-count 1 --time-limit 20 --rate 1000 --concurrency 2n \
             --consistency-models read-uncommitted --availability total",
        )],
        node: "txn-rw-register",
        node_arguments: &[],
    },
    Challenge {
        number: "6b",
        title: "Read-uncommitted transactions",
        advice: advice::TRANSACTIONS,
        runs: &[
            Run {
                figures: TRAFFIC,
                ..run("-w txn-rw-register --node-count 2 --concurrency 2n --time-limit 20 --rate \
                     1000 --consistency-models read-uncommitted")
            },
            Run {
                figures: AVAILABILITY,
                ..run("-w txn-rw-register --node-count 2 --concurrency 2n --time-limit 20 --rate \
                     1000 --consistency-models read-uncommitted --availability total --nemesis \
                     partition")
            },
        ],
        node: "txn-rw-register",
        node_arguments: &[],
    },
    Challenge {
        number: "6c",
        title: "Read-committed transactions",
        advice: advice::TRANSACTIONS_COMMITTED,
        runs: &[Run {
            figures: AVAILABILITY,
            ..run("-w txn-rw-register --node-count 2 --concurrency 2n --time-limit 20 --rate 1000 \
                 --consistency-models read-committed --availability total --nemesis partition")
        }],
        node: "txn-rw-register",
        node_arguments: &[],
    },
];

/// Every challenge in order: the official ones, and then those on consensus.
pub fn course() -> impl Iterator<Item = &'static Challenge> + Clone {
    ALL.iter().chain(CONSENSUS)
}

/// Finds a challenge by its number.
pub fn find(number: &str) -> Option<&'static Challenge> {
    course().find(|challenge| challenge.number == number)
}

/// The text of the built-in fault script with this name, such as `builtin:kills`.
pub fn script(name: &str) -> Option<&'static str> {
    SCRIPTS.iter().find(|script| script.name == name).map(|script| script.text)
}

/// A bundled node and its workload.
#[derive(Debug)]
pub struct Demonstration {
    /// The node.
    pub node: &'static str,
    /// The options of the test, without `--bin`.
    pub options: &'static str,
}

/// Every bundled node on its workload. Raft starts only after all nodes have been connected once,
/// so its faults must be short.
pub const DEMONSTRATIONS: &[Demonstration] = &[
    Demonstration { node: "echo", options: "-w echo" },
    Demonstration {
        node: "unique-ids",
        options: "-w unique-ids --rate 1000 --nemesis partition --availability total",
    },
    Demonstration { node: "broadcast", options: "-w broadcast --nemesis partition" },
    Demonstration { node: "g-set", options: "-w g-set --nemesis partition" },
    Demonstration { node: "pn-counter", options: "-w pn-counter --nemesis partition" },
    Demonstration { node: "g-counter", options: "-w g-counter --nemesis partition" },
    Demonstration { node: "kafka", options: "-w kafka --node-count 2 --concurrency 2n --rate 100" },
    Demonstration {
        node: "lin-kv",
        options: "-w lin-kv --concurrency 10 --rate 100 --nemesis partition --nemesis-interval 2",
    },
    Demonstration { node: "txn-list-append", options: "-w txn-list-append --rate 100" },
    Demonstration {
        node: "txn-rw-register",
        options: "-w txn-rw-register --node-count 2 --rate 100 --consistency-models read-committed \
            --availability total --nemesis partition",
    },
];
