//! The result of handling one stop of a thread.

use crate::error::StepError;
use crate::linux::kernel::ptrace::Status;
use crate::linux::kernel::{Error, Id};

/// Whether the thread that had the turn still has it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Flow {
    /// It is running; after an exec, under the id of its process.
    Runs(Id),
    /// It has already stopped again, with a status that has not been handled.
    Reported(Status),
    Stopped,
}

pub(super) type Handled = Result<Flow, Failure>;

#[derive(Debug)]
pub(super) enum Failure {
    Kernel(Error),
    Step(StepError),
}

impl From<Error> for Failure {
    fn from(error: Error) -> Failure {
        Failure::Kernel(error)
    }
}

impl From<StepError> for Failure {
    fn from(error: StepError) -> Failure {
        Failure::Step(error)
    }
}
