//! What only Glomers' own crates need. Any version may change it.

mod in_process;

pub use glomers_lockstep::internal::call_log::LoggedCall;
pub use glomers_lockstep::internal::frames::{Frame, keep_shared_callers};
pub use glomers_lockstep::internal::host::Miss;
pub use glomers_lockstep::internal::{
    data_files, exec_filter, folders, neighbors, plain_path, stalls, used_files,
};
use glomers_lockstep::{Process, Program, StartError};

pub use self::in_process::{BAD_ARGUMENTS, InProcess};
pub use crate::call_log::{CallLog, HostCall};
pub use crate::lockstep::Surroundings;
pub use crate::machine::temporary_files;
pub use crate::node_files::{LOSS_PREFIX, SanitizerReport};
pub use crate::preparation::shim::behind_shim;
pub use crate::program::logged_error::positions::{frame_at, printed_frames};
pub use crate::program::logged_error::stack_trace::StackTrace;
pub use crate::program::memory_fault::is_memory_fault;
pub use crate::records::Payload;
pub use crate::secrets::Secrets;
pub use crate::stacks::{StackRecorder, Stacks};
pub use crate::transport::PublishedPort;

/// Whether this system supports and permits virtual time. Starts a process, but does not run it.
pub fn has_virtual_time() -> bool {
    let error = Process::start(&Program::new("/bin/sh")).err();
    !matches!(error, Some(StartError::Unsupported { .. } | StartError::Forbidden { .. }))
}
