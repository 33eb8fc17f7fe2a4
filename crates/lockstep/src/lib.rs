//! Runs an unmodified program, in any language, deterministically: under virtual time, one thread
//! at a time, and with all randomness derived from a seed.
//!
//! A supervised program has the interface of a state machine. [`step`](Process::step) takes the
//! time and bytes for standard input, and returns what the program printed until it became idle.
//! [`deadline_ns`](Process::deadline_ns) returns when it next needs to run. The program never runs
//! between steps, so a simulation controls its clock: sleeping takes no real time, and identical
//! inputs produce identical runs.
//!
//! ```
//! use glomers_lockstep::{Output, Process, Program, StartError};
//!
//! # fn main() -> Result<(), Box<dyn std::error::Error>> {
//! let program = Program::new("sh")
//!     .arguments(["-c", "sleep 3600; echo an hour later; read line; echo got $line"]);
//! let mut process = match Process::start(&program) {
//!     Ok(process) => process,
//!     // Some systems can't supervise programs. The error says what is missing.
//!     Err(error @ (StartError::Unsupported { .. } | StartError::Forbidden { .. })) => {
//!         return Ok(eprintln!("{error}"));
//!     }
//!     Err(error) => return Err(error.into()),
//! };
//! let mut output = Output::default();
//! process.step(0, b"", &mut output)?;
//! assert_eq!(process.deadline_ns(), Some(3600 * 1_000_000_000));
//!
//! process.step(3600 * 1_000_000_000, b"", &mut output)?;
//! assert_eq!(output.stdout, b"an hour later\n");
//! assert_eq!(process.deadline_ns(), None); // It now waits only for input.
//!
//! output.clear();
//! process.step(3601 * 1_000_000_000, b"hello\n", &mut output)?;
//! assert_eq!(output.stdout, b"got hello\n");
//! assert!(process.exit_status().is_some_and(|status| status.success()));
//! # Ok(())
//! # }
//! ```
//!
//! # How it works
//!
//! The program runs under `ptrace`, with a seccomp filter that traps the system calls related to
//! time, waiting, randomness, threads and ids. All other calls run in the kernel at full speed.
//!
//! - **Time.** Clocks return the caller's time. Programs read them through the vDSO, a library that
//!   the kernel provides. Its functions are replaced with ones that read a shared page, which the
//!   supervisor updates once per step. Reads of the time-stamp counter are emulated. Sleeps and
//!   timers never reach the kernel: the thread stays stopped until its deadline.
//! - **Waiting.** A thread that waits for a lock, a file or a child stays stopped as well. The
//!   supervisor keeps the futex queues itself. It polls files without blocking, whenever another
//!   thread has had a turn or input has arrived. So the program is idle when no thread is ready,
//!   and the supervisor knows that without asking the kernel.
//! - **Turns.** One thread of the whole process tree runs at a time, until it waits, yields or
//!   exits. The next thread is chosen at random, so each seed selects one schedule. Time does not
//!   advance during a turn.
//! - **Spinning.** A thread that keeps making calls without waiting is paused at intervals. One
//!   that makes none is executed step by step for a moment. If it keeps returning to the same
//!   state, it is stopped at a point that the seed chooses, until the memory that it polls changes.
//! - **Randomness.** `getrandom`, `/dev/random`, `/dev/urandom` and the random bytes that the
//!   kernel passes to each program (from which Go, Python and others seed their hashes) are derived
//!   from the seed. Addresses are not randomized. The supervisor assigns process and thread ids.
//!   The caller chooses the number of CPUs, and the program sees no CPU quota.
//! - **Children.** Everything that the program forks and executes is supervised too: wrapper
//!   scripts, shells, `vfork`, static binaries. When its first process ends, or the [`Process`] is
//!   dropped, or this process dies, all of them are killed.
//! - **Disks.** A sync never waits for a real disk. It takes [virtual
//!   time](Program::sync_latency), and can [stall or fail](SyncMode). With
//!   [`Program::keep_synced`], the supervisor tracks the dirty sectors, and
//!   [`Process::lose_power`] discards them. Linux AIO completes in virtual time.
//! - **Sockets.** With [`Program::network`], the caller carries the program's TCP connections, and
//!   nothing else is reachable; see [`net`].
//! - **The machine.** With a [`Machine`], the program's paths, file times and statistics are the
//!   same in every run, and its shared memory and temporary files are private.
//! - **The host.** A program that sets the clock changes only its own. Calls that would change the
//!   real machine fail, and the program lacks the capabilities for them.
//!
//! If a program exceeds its [budget](Program::budget) of CPU time without progress, the step
//! fails with an error that names the thread. If a thread blocks in a call that the supervisor does
//! not intercept, such as opening a named pipe, a watchdog detects that in about 30 ms. The
//! program's other threads then continue, and a [`Notice`] reports it.
//!
//! # Guarantees
//!
//! On Linux 5.11 or newer, identical [`Program`]s, files and steps produce identical output,
//! provided that no thread is preempted and that the program communicates with no process outside
//! its tree. The tests check this with racing threads in C, Go, Python, Node.js, Java and Ruby, and
//! with programs built with a sanitizer. They also compare each family of calls with the kernel.
//!
//! # Limitations
//!
//! - **Other systems.** Only x86-64 and arm64 are supported, and their runs differ. Elsewhere, and
//!   where `ptrace` is forbidden, [`Process::start`] fails with an error that says what to do.
//! - **arm64.** The counter (`CNTVCT_EL0`) is real before Linux 6.12, and in Go programs. `RNDR` is
//!   hidden from the auxiliary vector, but not from the ID registers. Pointer authentication is
//!   off. A spin loop that executes an exclusive store is preempted. A program with a sanitizer has
//!   random addresses in a container. No call sites are patched, and every write is trapped.
//! - **Sanitizers.** In a container with a seccomp profile, on a kernel with `vm.mmap_rnd_bits`
//!   above 28, a sanitized program may keep its random addresses.
//! - **Data races.** Only one thread runs. Threads switch at system calls, in spin loops, and where
//!   the caller stalls one. Memory is always sequentially consistent.
//! - **Spinning on memory.** A loop without system calls whose state never repeats, such as one
//!   that counts, is [preempted](Notice::Preempted) after 15% of the budget, and sooner when it
//!   recurs. The run may then not repeat.
//! - **The processor's own randomness.** RDRAND and RDSEED bypass the kernel. They are hidden from
//!   CPUID only if the processor can trap that instruction. Reading the time-stamp counter with
//!   SIGSEGV blocked works, but makes the kernel reset the program's handler for that signal.
//! - **The real network.** Without a simulated network, sockets are the kernel's. Data from outside
//!   arrives in real time, and a program that waits for it appears idle. TCP, UDP and Unix sockets
//!   work between processes of one tree, and between programs stepped by one thread, if the caller
//!   steps each program that [has news](Process::has_news). Nagle's algorithm is always off, but
//!   `TCP_CORK` and `MSG_MORE` hold data back in real time. Port numbers that the kernel chooses
//!   differ from run to run. `connect` may wait in real time.
//! - **Stack addresses** depend on the lengths of the program's path, arguments and environment.
//!   Some runtimes, such as Ruby's, mix a stack address into their random seeds. For identical
//!   runs, use the same path, arguments and environment, including `PWD`.
//!   Python's stalls likewise depend on the names of the project's files.
//! - **A blocked `SIGCONT`** may be lost if its process computes for long before it accepts it.
//! - **CPU time.** CPU-time clocks return virtual time, and CPU-time timers never fire.
//! - **The contents of `/proc` and `/sys`**, file times, memory sizes, and `/proc` paths built from
//!   an id, since the program's ids are not the kernel's. A [`Machine`] covers the common ones, but
//!   not `/proc/self/maps`.
//! - **Rare ways to write.** Polling with Linux AIO and moving data with `fallocate` are refused.
//! - **Rare calls.** Opening a named pipe waits in real time. `io_uring` fails with `ENOSYS`. Most
//!   namespaces and `chroot` are refused, with a notice. Set-user-id files grant no privileges.
//!   32-bit code is rejected. The program can't use `ptrace`, so the leak check that a sanitizer
//!   runs at exit fails; turn it off with `LSAN_OPTIONS=detect_leaks=0`.
//!
//! # Performance
//!
//! Each trapped call costs two context switches, 5 to 10 µs. That assumes that supervisor and
//! program share a CPU ([`Program::share_cpu`]); otherwise each switch wakes another CPU and costs
//! three times as much. On a virtual machine it also assumes [`share_counter_trap`], without which
//! a trap costs up to twice as much.
//!
//! Most calls that don't end a turn are not trapped. Clocks are read from the shared page. Frequent
//! call sites are patched in memory, so that `getpid`, `gettid`, futex wake-ups, most calls of
//! `stat`, and reads and polls that can't block are answered inside the program. Only known
//! instruction sequences of Go and the GNU C library are patched, and the run is the same either
//! way. That leaves about one trap per turn: one for a message to Python or Node.js, and up to four
//! for Go, which hands work to other threads unless it [runs as an event
//! loop](Program::go_event_loop). Waiting costs nothing.
//!
//! # Threads
//!
//! Only the thread that attached to a tracee may control it, so a [`Process`] stays on the thread
//! that started it. One thread can hold many processes, and processes on different threads are
//! independent.
//!
//! Don't start ordinary processes on another thread during a step. Until its exec, such a child has
//! copies of the supervisor's descriptors, so a file that a program closes can stay open too long.
//!
//! # Modules, in reading order
//!
//! `program` and `machine` describe what to run, `process` is the caller's handle, and `outcome`
//! and `error` hold the results. `net` has the types of a simulated network. Each other public
//! module has the types of one optional feature of a process, such as [`stalls`] or [`frames`].
//!
//! [`cache`] spares runs what earlier ones have executed, and `calls` has what its tapes hold.
//!
//! `linux` is the supervisor, and lists its own modules. `hosted` replaces the supervisor on
//! WebAssembly, where the host page runs the programs through imported functions (which are
//! `unsafe`). `unsupported` covers all other systems.

pub mod cache;
pub mod call_log;
mod calls;
pub mod data_files;
mod error;
pub mod exec_filter;
pub mod folders;
#[cfg(unix)]
pub mod fork_lock;
pub mod frames;
pub mod host;
pub mod losses;
mod machine;
pub mod neighbors;
pub mod net;
mod outcome;
pub mod plain_path;
mod process;
mod program;
pub mod stalls;
pub mod used_files;

#[cfg(supervisor)]
mod linux;
#[cfg(supervisor)]
use linux as imp;
#[cfg(target_os = "wasi")]
mod hosted;
#[cfg(target_os = "wasi")]
use hosted as imp;
#[cfg(not(any(supervisor, target_os = "wasi")))]
mod unsupported;
pub use error::{StartError, StepError};
pub use imp::ExitStatus;
pub use machine::{Machine, SyncMode};
pub use outcome::{Activity, Counters, Impact, Notice, Output, StuckThread};
pub use process::{Process, bind_this_thread, bind_worker_thread, share_counter_trap};
pub use program::Program;
#[cfg(not(any(supervisor, target_os = "wasi")))]
use unsupported as imp;

/// Whether programs can run as supervised processes on this target.
pub const HAS_SUPERVISOR: bool = cfg!(supervisor);
