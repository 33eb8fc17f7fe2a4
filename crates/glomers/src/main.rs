//! The `glomers` program.

use std::process::ExitCode;

/// A run makes about twenty allocations per message. With the C library's allocator, they take a
/// fifth of its time.
#[cfg(unix)]
#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;

fn main() -> ExitCode {
    // Not in `main_with`, since a user's own workload may start processes during a run.
    glomers_world::share_counter_trap();
    glomers::main_with([])
}
