//! Stalls: one thread is held in the middle of its work, while the others run and input arrives.
//!
//! The caller either names a [`Site`], or lets the supervisor [search](Search) for sites. A search
//! has no effect on the run apart from its stalls, so naming the same sites repeats the run.

use std::fmt;
use std::hash::{BuildHasher, BuildHasherDefault, DefaultHasher};
use std::str::FromStr;

use crate::frames::Frame;

/// Where the threads of a program can be stalled. This is fixed when the program starts.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub enum Stalling {
    /// No thread can be stalled.
    #[default]
    Nowhere,
    /// Before system calls. Until a thread is stalled, the run is the same as with `Nowhere`.
    AtCalls,
    /// Also before instructions.
    Anywhere,
}

/// The stalls that the supervisor chooses by itself, from the program's seed.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub enum Search {
    /// Nowhere.
    #[default]
    Off,
    /// Before calls that change a file or send data.
    Effects,
    /// Before a call that changes a file, after `skip` others since the search began. A call counts
    /// once for each call that precedes it, so the steps of a rare procedure outweigh a busy loop.
    Changes {
        /// How many calls pass first.
        skip: u32,
    },
    /// Before the call whose name has this hash, after `skip` equal ones since the search began.
    Call {
        /// The hash of the call's name; see [`Search::call`].
        hash: u64,
        /// How many calls pass first.
        skip: u32,
    },
    /// Nowhere. It only lists the first few of each call that [`Search::Call`] can wait for.
    Census,
    /// At any kind of site, if the program has several threads.
    Races,
    /// The same without calls. Those are known sooner, so one of them would be the first stall.
    Instructions,
}

/// A [`Search::Census`] ends once it has listed this many different calls.
pub const CENSUS_CALLS: usize = 64;

impl Search {
    /// The search for a call such as `fsync(wal)`.
    pub fn call(name: &str, skip: u32) -> Search {
        Search::Call { hash: BuildHasherDefault::<DefaultHasher>::default().hash_one(name), skip }
    }
}

/// A system call or an instruction. It displays and parses as one word.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub enum Point {
    /// A call that changes a file or sends data: `rename()`, `write(stdout)`, `fsync(wal-*.log)`.
    Call(String),
    /// An instruction of an executable or a library: `0x4a3f10:9f3a01c2`.
    Code {
        /// The address at which it is linked.
        address: u64,
        /// A hash of the code around it. In another build, the address may be inside an
        /// instruction, and a breakpoint would corrupt that.
        fingerprint: u32,
    },
    /// An instruction that the program has generated: `0x65fe41a0c7`.
    Generated(u64),
}

/// Where a thread is stalled.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Site {
    /// The call or instruction before which it waits.
    pub point: Point,
    /// How often the thread must reach the point without waiting in between, counted from 1.
    pub hit: u32,
    /// If the point calls a function: how many of its stores the thread executes first.
    pub stores: u32,
    /// Whether the thread that reads stdin passes it. That thread would be the first to reach code
    /// that all threads share, and no request can overtake it.
    pub is_of_worker: bool,
}

/// Identifies a stall of one program.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct StallId(pub(crate) u64);

/// A stall that has begun.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Stall {
    /// The handle with which the caller ends it.
    pub id: StallId,
    /// Where the thread waits.
    pub site: Site,
    /// For this long before, no other thread has reached the site.
    pub unreached_ns: u64,
    /// What is known about the thread's position: `in main.add (node.go:58)`. Not escaped.
    pub location: String,
    /// The thread's stack, if [stacks are read](crate::Process::read_stacks). Unlike the location,
    /// it has directories and the lines of Python, and so is no part of a run's journal.
    pub frames: Vec<Frame>,
}

/// Why some kinds of sites can't be used. It displays as a clause that calls the program "it".
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Restriction {
    /// The program handles `SIGTRAP` itself.
    HandlesTraps,
    /// The supervisor can't write breakpoints into its code.
    UnwritableCode,
    /// The machine's debug registers are not available.
    NoDebugRegisters,
}

/// The calls that are points, and whose first argument is a descriptor.
pub(crate) const DESCRIPTOR_CALLS: &str = "write writev pwrite64 pwritev pwritev2 sendto sendmsg \
    sendmmsg sendfile ftruncate fallocate fsync fdatasync";
/// The other calls that are points. An `open` must create or truncate its file.
pub(crate) const OTHER_CALLS: &str = "open openat creat truncate rename renameat renameat2 link \
    linkat symlink symlinkat unlink unlinkat mkdir mkdirat rmdir msync copy_file_range io_submit";

impl Point {
    /// Whether it is a call that changes a file, and not one that sends data.
    #[cfg(supervisor)]
    pub(crate) fn changes_file(&self) -> bool {
        let streams = ["(socket)", "(stdout)", "(stderr)"];
        matches!(self, Point::Call(call) if !streams.iter().any(|it| call.ends_with(it)))
    }

    /// A call on a file. Files whose names differ only in their numbers are the same point.
    pub(crate) fn call(name: &str, file: &str) -> Point {
        let plain =
            |it: char| if it.is_ascii_alphabetic() || "._-".contains(it) { it } else { '*' };
        let mut file: Vec<char> = file.chars().map(plain).collect();
        file.dedup_by(|one, other| (*one, *other) == ('*', '*'));
        Point::Call(format!("{name}({})", String::from_iter(file)))
    }
}

impl From<Point> for Site {
    fn from(point: Point) -> Site {
        Site { point, hit: 1, stores: 0, is_of_worker: false }
    }
}

impl FromStr for Point {
    type Err = ();

    fn from_str(word: &str) -> Result<Point, ()> {
        if let Some((name, file)) = word.strip_suffix(')').and_then(|it| it.split_once('(')) {
            let names = if file.is_empty() { OTHER_CALLS } else { DESCRIPTOR_CALLS };
            return names
                .split(' ')
                .any(|it| it == name)
                .then(|| Point::call(name, file))
                .ok_or(());
        }
        let digits = word.strip_prefix("0x").ok_or(())?;
        let address = |digits| u64::from_str_radix(digits, 16).map_err(drop);
        let Some((digits, fingerprint)) = digits.split_once(':') else {
            return address(digits).map(Point::Generated);
        };
        let fingerprint = u32::from_str_radix(fingerprint, 16).map_err(drop)?;
        Ok(Point::Code { address: address(digits)?, fingerprint })
    }
}

impl fmt::Display for Point {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Point::Call(call) => formatter.write_str(call),
            Point::Code { address, fingerprint } => {
                write!(formatter, "{address:#x}:{fingerprint:08x}")
            }
            Point::Generated(address) => write!(formatter, "{address:#x}"),
        }
    }
}

impl fmt::Display for Restriction {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str(match self {
            Restriction::HandlesTraps => {
                "one of its processes handles SIGTRAP, and can stall only at system calls"
            }
            Restriction::UnwritableCode => {
                "this system forbids breakpoints, so it can stall only at system calls"
            }
            Restriction::NoDebugRegisters => {
                "this machine has no debug registers, so it can't stall in generated code"
            }
        })
    }
}
