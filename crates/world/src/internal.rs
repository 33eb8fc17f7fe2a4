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
pub use crate::world::hardware::{
    discarded_files, fail_change, file_changes, recovered_files, surroundings, thaw,
};
pub use crate::world::machines::{
    connection, hold_connection, misses, publish_ports, reset_connection, withhold_own_requests,
};
pub use crate::world::stalls::take_census;
pub use crate::world::stuck::{kill_if_spinning_for, spin_duration};
pub use crate::world::work::work;

/// From now on, a long-tailed latency has no late messages.
pub fn end_long_tail(world: &mut crate::World) {
    world.network.end_long_tail();
}

/// From now on, `seq-kv` acts on its newest state, as `lin-kv` does.
pub fn end_stale_reads(world: &mut crate::World) {
    world.stale_reads.have_ended.set(true);
}

/// Whether `seq-kv` has answered a request from a value that had been replaced.
pub fn has_stale_reads(world: &crate::World) -> bool {
    world.stale_reads.have_occurred.get()
}

/// From now on, messages that multiply are a [storm](crate::MessageStorm), under either clock.
pub fn limit_copies(world: &mut crate::World) {
    world.records.traffic.limit_copies();
}

/// Records the stacks of the threads that send requests or stall, once the world has its
/// [origin](crate::World::set_origin). The run is the same, but slower.
pub fn record_stacks(world: &mut crate::World) -> StackRecorder {
    world.records.stacks.get_or_insert_default().clone()
}

/// Whether this system supports and permits virtual time. Starts a process, but does not run it.
pub fn has_virtual_time() -> bool {
    let error = Process::start(&Program::new("/bin/sh")).err();
    !matches!(error, Some(StartError::Unsupported { .. } | StartError::Forbidden { .. }))
}
