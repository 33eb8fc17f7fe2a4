//! The system calls. `table` lists them all, and the other modules have the handlers.
//!
//! A handler gets the program's state and a request, and decides: the kernel executes the call, the
//! call returns a result instead, or the thread waits.
//!
//! - `clock`, `timers`: clocks, sleeps and timers;
//! - `futex`, `polls`, `signals`, `processes`: waiting for a futex, a file, a signal or a child;
//! - `reads`, `writes`: transfers that may block; `buffers`: their arguments;
//! - `attempts`, `deadlocks`: locks and System V objects; `queues`: POSIX message queues;
//! - `owners`, `messages`: the ids in `ioctl` requests, and the ids and paths in messages;
//! - `privileges`: capabilities, `chroot` and namespaces;
//! - `sockets`: real sockets; `unix_names`: their names; `net`: those of a simulated network;
//! - `paths`, `open`, `exec`, `status`, `directories`, `old_listing`: the files of a private
//!   machine; `lookup`: finds the one that a call names; `bytecode`: Python's cache;
//! - `files`, `mappings`, `aio`: ways to write a file; `edits`: announces each write to the models;
//! - `syncs`: makes files durable;
//! - `machine`: CPUs and memory, and the calls that would change the real machine.

mod aio;
mod attempts;
pub(super) mod buffers;
mod bytecode;
mod clock;
mod deadlocks;
mod directories;
mod edits;
mod exec;
mod files;
pub(super) mod futex;
mod lookup;
mod machine;
mod mappings;
mod messages;
mod net;
mod old_listing;
mod open;
mod owners;
mod paths;
mod polls;
mod privileges;
mod processes;
mod queues;
mod reads;
mod signals;
mod sockets;
mod status;
mod syncs;
pub(super) mod table;
mod timers;
mod unix_names;
mod writes;
