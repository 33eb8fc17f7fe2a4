//! The handlers of trapped system calls, one file per family. Each handler is a method of `Tree`
//! that returns an `Action`: execute the call, return a result instead, or park the thread.
//!
//! - `dispatch`: routes a call to its handler;
//! - `clock`: reading clocks and sleeping; `clock_jumps`: changing the time of day;
//! - `futex`, `files`, `signals`: waiting for a futex, a file descriptor or a signal;
//! - `reads`: reading files, sockets and random bytes;
//! - `sockets`: creating sockets, and their options;
//! - `net`: sockets on a simulated network, and writes;
//! - `attempts`: waiting for file locks and System V objects;
//! - `ids`, `machine`: process ids, and queries about CPUs;
//! - `private_machine`: translates paths, statistics and System V objects;
//! - `syncs`: making files durable.

mod attempts;
mod clock;
mod clock_jumps;
mod dispatch;
mod files;
mod futex;
mod ids;
mod machine;
mod net;
mod private_machine;
mod reads;
mod signals;
mod sockets;
mod syncs;
