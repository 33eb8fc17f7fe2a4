//! The state of a supervised program. Handlers and the engine change it; nothing here runs a
//! thread.
//!
//! - `tree`: the whole state, and the operations that involve several of its parts;
//! - `tasks`: the threads and processes, and their ids; `thread`: one of them;
//! - `request`: a trapped call, and its handler's decision; `wait`: what a thread waits for;
//! - `readiness`: whether the files of a wait are ready; `signals`: which signals end a wait;
//! - `agenda`: the waits that may end next; `jobs`: processes that a signal has stopped;
//! - `spinning`: pauses for threads that never wait; `budget`: the limit on CPU time;
//! - `stalls`: where threads are to be held in the middle of their work;
//! - `stacks`: the source lines of threads; `senders`: records those of the threads that send;
//! - `streams`: standard input and output; `syncs`: the syncs in progress;
//! - `data_files`: the reads of its own files, and the writes that a fault fails;
//! - `volumes`: the waits that another machine can end;
//! - `go_event_loop`, `go_monitor`: save the needless turns of Go's runtime.

mod agenda;
pub(super) mod budget;
pub(super) mod data_files;
pub(super) mod go_event_loop;
pub(super) mod go_monitor;
pub(super) mod jobs;
pub(super) mod readiness;
pub(super) mod request;
mod senders;
pub(super) mod signals;
pub(super) mod spinning;
mod stacks;
pub(super) mod stalls;
pub(super) mod streams;
pub(super) mod syncs;
pub(super) mod tasks;
pub(super) mod thread;
pub(super) mod tree;
pub(super) mod volumes;
pub(super) mod wait;
