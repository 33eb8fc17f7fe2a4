//! The scheduler: the state of a process tree, and the loop that runs one thread at a time.
//!
//! - `tree`: the state and the loop; `thread`: the state of one thread or process;
//! - `turn`: runs a thread until it waits, yields or exits;
//! - `family`: fork, exec, exit and wait;
//! - `counter`: emulates the time-stamp counter;
//! - `shortcuts`: lets a thread make frequent calls without stopping;
//! - `go_monitor`: skips needless wake-ups of Go's monitor thread;
//! - `go_event_loop`: runs a Go program on one thread; `go_stack`: finds the callers of its calls.

mod counter;
mod family;
mod go_event_loop;
mod go_monitor;
mod go_stack;
mod shortcuts;
pub(super) mod thread;
pub(super) mod tree;
mod turn;
