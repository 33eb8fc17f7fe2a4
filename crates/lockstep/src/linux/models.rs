//! Deterministic models of what a program would otherwise get from the kernel and the machine. Each
//! has its own state, and knows nothing about `ptrace` or the scheduler.
//!
//! - `clock`: the clocks; `timers`: the timers that follow them; `futexes`: the queues of futexes;
//! - `storage`: how long syncs take; `disk`: which data survives a power loss;
//! - `aio`: the contexts of Linux AIO; `handle`: a reference to a real file, whatever its name;
//! - `machine`: the paths, files, statistics and System V objects of a private machine;
//! - `rng`: seeded random numbers; `cpu_files`: the files that describe the CPUs;
//! - `counter`: the time-stamp counter;
//! - `spin`: detects a thread that spins on the clock; `known_loops`: those that were preempted.

pub(super) mod aio;
pub(super) mod clock;
pub(super) mod counter;
pub(super) mod cpu_files;
pub(super) mod disk;
pub(super) mod futexes;
pub(super) mod handle;
pub(super) mod known_loops;
pub(super) mod machine;
pub(super) mod pipes;
pub(super) mod rng;
pub(super) mod spin;
pub(super) mod storage;
pub(super) mod timers;
