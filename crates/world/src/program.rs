//! The parts common to all programs behind pipes, under either clock.
//!
//! - `spec`: [`ProcessSpec`] and [`SpawnError`], how a program is started.
//! - `input`: its pending input; `line_queue`: the part that waits for room in its pipe.
//! - `printed`: its output; `lines`: splits the output into lines.
//! - `exit`: [`ExitReport`], how it ended; `logged_error`: [`LoggedError`], an error in its log.
//! - `stepped`: [`SteppedProgram`], a program that runs only while the world steps it.

mod exit;
mod input;
mod line_queue;
mod lines;
pub(crate) mod logged_error;
pub(crate) mod memory_fault;
mod printed;
mod spec;
mod stepped;

pub(crate) use exit::stderr_tail;
pub use exit::{ExitReport, ExitStatus};
pub(crate) use input::{InputBuffer, Overflow};
pub(crate) use line_queue::LineQueue;
pub(crate) use lines::{Line, LineSplitter};
pub use logged_error::LoggedError;
pub(crate) use printed::Printed;
pub use spec::{HostSpec, ProcessSpec, SpawnError, node_seed};
pub use stepped::{StepOutcome, SteppedProgram};
