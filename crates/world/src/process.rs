//! Nodes that are operating system processes, in real time.
//!
//! - `real_process`: a node's process; `pipe`: the number of bytes in its pipe.
//! - `lone_process`: [`LoneProcess`], a process without a world.
//! - `guard`: the process between the workbench and the node, which makes sure that nothing
//!   outlives either; `process_guard`: the workbench's end of it.
//! - `descendants`: finds the processes that a node started, to pause them all.
//! - `deadline`: how long to wait for other processes.
//! - `sys`: the unsafe calls, except for one in `pipe`.
//!
//! A node can't make the workbench wait indefinitely. On Linux, which can adopt orphans and list
//! children, nothing that the node starts outlives the run; elsewhere, a descendant that leaves the
//! node's process group survives. On every platform, a job that the node starts through another
//! service (`systemd-run`, `at`, `docker run`) survives, since it is not a descendant.

mod deadline;
mod descendants;
mod guard;
mod lone_process;
mod pipe;
mod process_guard;
mod real_process;
mod sys;

pub(crate) use deadline::Deadline;
pub use lone_process::{LoneEvent, LoneProcess};
pub(crate) use process_guard::KILL_TIMEOUT;
pub(crate) use real_process::RealProcess;
