//! The search of each challenge: short sweeps for the mistakes that its official test rarely shows.
//!
//! A search demands only what the task states. It keeps the number of nodes, loses no message and
//! kills no node unless the task does, and judges no target.

use std::ops::Range;

/// A sweep that a program must pass besides the runs of a challenge.
#[derive(Debug)]
#[non_exhaustive]
pub struct Sweep {
    /// The options of `glomers sweep`, without `--bin` and `--seeds`.
    pub options: &'static str,
    /// The seeds.
    pub seeds: Range<u64>,
    pub kind: SweepKind,
}

/// What a sweep adds to the official test.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum SweepKind {
    /// Every sweep has these in its even seeds.
    StaleReads,
    Overlap,
    LateReplies,
    Adversary,
    PowerFailures,
    /// Only for nodes with threads.
    Stalls,
}

impl Sweep {
    /// Its options, including `--seeds`.
    pub fn all_options(&self) -> String {
        format!("{} --seeds {:?}", self.options, self.seeds)
    }
}

impl SweepKind {
    /// A phrase to follow "with".
    pub fn phrase(self) -> &'static str {
        match self {
            Self::Overlap => "overlapping requests",
            Self::LateReplies => "late replies",
            Self::StaleReads => "stale reads of seq-kv",
            Self::Stalls => "stalled threads",
            Self::Adversary => "attacks on the leader",
            Self::PowerFailures => "power failures",
        }
    }

    /// Whether the task itself demands every seed, whatever that costs.
    pub fn is_of_task(self) -> bool {
        self == Self::PowerFailures
    }

    /// Whether a run has hundreds of faults, of which a failure needs about one.
    pub fn has_many_faults(self) -> bool {
        matches!(self, Self::LateReplies | Self::Stalls)
    }

    /// Whether it works neither in real time nor in the playground.
    pub fn needs_supervisor(self) -> bool {
        matches!(self, Self::Stalls | Self::PowerFailures)
    }
}

/// `sweep!(KIND, NUMBER OF SEEDS, OPTIONS…)`
macro_rules! sweep {
    ($kind:ident, $seeds:literal, $first:literal $(, $more:literal)*) => {
        Sweep {
            options: concat!($first $(, " ", $more)*),
            seeds: 0..$seeds,
            kind: SweepKind::$kind,
        }
    };
}

/// Several clients per node, and messages that take long enough for other requests to arrive.
macro_rules! overlap {
    ($seeds:literal, $($options:literal),*) => {
        sweep!(Overlap, $seeds, $($options),*, "--concurrency 4n --latency-dist exponential")
    };
}

/// A few messages take so long that requests overtake them, and the usual timeouts expire. The
/// others are fast, so that even a slow design completes its final reads.
macro_rules! late {
    ($seeds:literal, $($options:literal),*) => {
        sweep!(LateReplies, $seeds, $($options),*, "--concurrency 4n --latency 1 --nemesis late")
    };
}

macro_rules! stalls {
    ($seeds:literal, $($options:literal),*) => {
        sweep!(Stalls, $seeds, $($options),*, "--time-limit 6 --latency 1 --nemesis stall")
    };
}

pub(super) fn of(challenge: &str) -> &'static [Sweep] {
    match challenge {
        // At a higher rate than the official one, requests would be closer than real ones can be.
        "2" => &[stalls!(6, "-w unique-ids --node-count 3")],
        "3a" => &[
            overlap!(
                1,
                "-w broadcast --node-count 1 --time-limit 0.2 --rate 1000",
                "--latency 1 --nemesis none"
            ),
            stalls!(8, "-w broadcast --node-count 1"),
        ],
        "3b" => &[
            overlap!(
                2,
                "-w broadcast --node-count 5 --time-limit 3 --rate 50",
                "--latency 50 --nemesis none"
            ),
            stalls!(8, "-w broadcast --node-count 5"),
        ],
        "3c" => &[
            overlap!(
                4,
                "-w broadcast --node-count 5 --time-limit 5 --rate 30",
                "--latency 50 --nemesis partition"
            ),
            late!(2, "-w broadcast --node-count 5 --time-limit 3 --rate 30"),
            stalls!(8, "-w broadcast --node-count 5"),
        ],
        // Their official tests have latency, and requests that overlap.
        "3d" | "3e" => &[stalls!(2, "-w broadcast --node-count 25")],
        "4" => &[
            sweep!(
                StaleReads,
                3,
                "-w g-counter --node-count 3 --time-limit 1 --rate 100",
                "--concurrency 1n --latency 0 --nemesis none"
            ),
            // Every client is always busy. Some mistakes show only in the last adds of a run.
            overlap!(
                8,
                "-w g-counter --node-count 3 --time-limit 0.5 --rate 1000",
                "--latency 10 --nemesis none"
            ),
            late!(6, "-w g-counter --node-count 3 --time-limit 4 --rate 50"),
            stalls!(6, "-w g-counter --node-count 3"),
        ],
        "5a" => &[
            overlap!(
                1,
                "-w kafka --checks challenge --node-count 1 --time-limit 1 --rate 500",
                "--latency 1 --nemesis none"
            ),
            stalls!(8, "-w kafka --checks challenge --node-count 1"),
        ],
        "5b" | "5c" => &[
            overlap!(
                3,
                "-w kafka --checks challenge --node-count 2 --time-limit 3 --rate 300",
                "--latency 2 --nemesis none"
            ),
            late!(
                2,
                "-w kafka --checks challenge --node-count 2 --time-limit 3 --rate 300",
                "--nemesis-late-delay 200"
            ),
            late!(2, "-w kafka --checks challenge --node-count 2 --time-limit 10 --rate 50"),
            stalls!(6, "-w kafka --checks challenge --node-count 2"),
        ],
        "6a" => &[stalls!(
            8,
            "-w txn-rw-register --checks challenge --node-count 1",
            "--consistency-models read-uncommitted"
        )],
        "6b" => &[
            overlap!(
                3,
                "-w txn-rw-register --checks challenge --node-count 2",
                "--time-limit 2 --rate 300",
                "--consistency-models read-uncommitted --latency 10 --nemesis none"
            ),
            late!(
                2,
                "-w txn-rw-register --checks challenge --node-count 2",
                "--time-limit 5 --rate 100 --consistency-models read-uncommitted"
            ),
            stalls!(
                6,
                "-w txn-rw-register --checks challenge --node-count 2",
                "--consistency-models read-uncommitted"
            ),
        ],
        "6c" => &[
            overlap!(
                3,
                "-w txn-rw-register --checks challenge --node-count 2",
                "--time-limit 2 --rate 300",
                "--consistency-models read-committed --latency 10 --nemesis none"
            ),
            late!(
                2,
                "-w txn-rw-register --checks challenge --node-count 2",
                "--time-limit 5 --rate 100 --consistency-models read-committed"
            ),
            stalls!(
                6,
                "-w txn-rw-register --checks challenge --node-count 2",
                "--consistency-models read-committed"
            ),
        ],
        "7a" => &[
            overlap!(
                3,
                "-w lin-kv --node-count 3 --time-limit 10 --rate 100",
                "--latency 5 --nemesis none"
            ),
            late!(2, "-w lin-kv --node-count 3 --time-limit 10 --rate 50"),
            STALLED_STORE,
        ],
        "7b" => &[
            sweep!(
                Adversary,
                16,
                "-w lin-kv --node-count 3 --time-limit 30 --rate 10 --nemesis adversary",
                "--nemesis-adversary-faults partition,one-way,slow,pause"
            ),
            STALLED_STORE,
        ],
        "7c" => &[
            sweep!(
                PowerFailures,
                50,
                "-w lin-kv --node-count 3 --time-limit 20",
                "--nemesis adversary,kill,partition,loss,reordering",
                "--nemesis-kill-storage unsynced-lost"
            ),
            STALLED_STORE,
        ],
        _ => &[],
    }
}

/// It leaves time for an election.
const STALLED_STORE: Sweep =
    sweep!(Stalls, 6, "-w lin-kv --node-count 3 --time-limit 10 --latency 1 --nemesis stall");
