//! Tells the errors of a program from those of its supervisor.

use std::io;

use nix::errno::Errno;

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
    /// The supervisor itself has failed. The step ends, and the program never sees this error.
    Supervisor(Errno),
    /// The program's call fails with this error.
    Program(ProgramError),
}

/// An error that the program's own call would have had. Only this module creates one.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct ProgramError(Errno);

impl Error {
    /// Interprets the error of a request that accesses another process.
    pub(super) fn of_access(error: Errno) -> Error {
        match error {
            Errno::ESRCH => Error::Gone,
            Errno::EFAULT | Errno::EIO => Error::BadAddress,
            Errno::EPERM | Errno::EACCES => Error::NotPermitted,
            error => error.into(),
        }
    }

    /// The error that the program's call returns, if the error is the program's.
    pub(crate) fn errno(self) -> Option<Errno> {
        match self {
            Error::BadAddress => Some(Errno::EFAULT),
            Error::Program(ProgramError(error)) => Some(error),
            Error::Gone | Error::NotPermitted | Error::Supervisor(_) => None,
        }
    }
}

impl From<Errno> for Error {
    fn from(error: Errno) -> Error {
        match error {
            // The supervisor acts for the program, but with its own descriptors and memory. The
            // program reaches its limits only in calls that the kernel executes.
            Errno::EMFILE | Errno::ENFILE | Errno::ENOMEM | Errno::ETOOMANYREFS => {
                Error::Supervisor(error)
            }
            error => Error::Program(ProgramError(error)),
        }
    }
}

impl From<Error> for io::Error {
    fn from(error: Error) -> io::Error {
        match error {
            Error::Supervisor(Errno::EMFILE) => io::Error::other(
                "Glomers has too many open files; raise the limit with `ulimit -n`",
            ),
            Error::Supervisor(error) | Error::Program(ProgramError(error)) => error.into(),
            Error::Gone => Errno::ESRCH.into(),
            Error::BadAddress => Errno::EFAULT.into(),
            Error::NotPermitted => Errno::EPERM.into(),
        }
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
