//! Deterministic models of what a program would otherwise get from the machine. They know nothing
//! about `ptrace` or threads.
//!
//! - `rng`: seeded random numbers;
//! - `cpu_files`: the files that describe the CPUs; `memory_files`: holds such replacements;
//! - `disk`: which data survives a power loss; `syncs`: how long syncs take;
//! - `machine`: the paths, statistics and System V objects of a private machine;
//! - `spin`: detects a thread that spins on the clock.

pub(super) mod cpu_files;
pub(super) mod disk;
pub(super) mod machine;
pub(super) mod memory_files;
pub(super) mod rng;
pub(super) mod spin;
pub(super) mod syncs;
