//! The interface to the kernel and the processor. It knows nothing about virtual time.
//!
//! - `call`: a stopped thread's system call; `injection`: makes other calls in its name;
//! - `memory`: a traced program's memory; `procfs`: what `/proc` reports about it;
//! - `ptrace`, `sys`, `sockets`, `poll`: wrappers for the supervisor's own system calls;
//! - `arch`: the registers, call numbers, addresses and machine code of one processor;
//! - `elf`, `symbols`: executables, and the names of their functions;
//! - `affinity`: the CPUs of the supervising threads;
//! - `watchdog`: the only code that measures real time and CPU time.

pub(super) mod affinity;
pub(super) mod arch;
pub(super) mod call;
pub(super) mod elf;
pub(super) mod injection;
pub(super) mod memory;
pub(super) mod poll;
pub(super) mod procfs;
pub(super) mod ptrace;
pub(super) mod sockets;
pub(super) mod symbols;
pub(super) mod sys;
pub(super) mod watchdog;

use std::io;

use nix::errno::Errno;

/// The id of a thread or process as the program sees it: the same in every run. A process has the
/// id of its first thread.
pub(crate) type Id = i32;

/// The id of a thread or process in the kernel.
pub(crate) type Tid = i32;

pub(crate) type Result<T> = std::result::Result<T, Error>;

/// Why a request about a traced thread failed.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Error {
    /// The thread has been killed. The next wait for it reports how it ended.
    Gone,
    /// The program's memory is not mapped or not writable there, so its call fails with `EFAULT`.
    BadAddress,
    /// The kernel denies the supervisor access to the process. The program never sees this error.
    NotPermitted,
    /// The program's call fails with this error.
    Errno(Errno),
}

impl Error {
    /// Interprets the error of a request that accesses another process.
    fn of_access(error: Errno) -> Error {
        match error {
            Errno::ESRCH => Error::Gone,
            Errno::EFAULT | Errno::EIO => Error::BadAddress,
            Errno::EPERM | Errno::EACCES => Error::NotPermitted,
            error => Error::Errno(error),
        }
    }

    /// The error that the program's call returns, if the error is the program's.
    pub(crate) fn errno(self) -> Option<Errno> {
        match self {
            Error::BadAddress => Some(Errno::EFAULT),
            Error::Errno(error) => Some(error),
            Error::Gone | Error::NotPermitted => None,
        }
    }
}

impl From<Errno> for Error {
    fn from(error: Errno) -> Error {
        Error::Errno(error)
    }
}

impl From<Error> for io::Error {
    fn from(error: Error) -> io::Error {
        let other = if error == Error::Gone { Errno::ESRCH } else { Errno::EPERM };
        error.errno().unwrap_or(other).into()
    }
}

/// The error number of a failed call of the standard library.
pub(crate) fn errno_of(error: &io::Error) -> Errno {
    error.raw_os_error().map_or(Errno::EIO, Errno::from_raw)
}

/// Turns an error of the program into `None`, for a step that it may fail without harm.
pub(crate) fn optional<T>(result: Result<T>) -> Result<Option<T>> {
    match result {
        Err(error) if error.errno().is_some() => Ok(None),
        result => result.map(Some),
    }
}
