//! The exit statuses.

use std::process::ExitCode;

use glomers_check::Validity;

/// The exit statuses, which are Maelstrom's, and 130 and 143 for a run that a signal ended.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ExitStatus {
    /// Everything was valid.
    Valid,
    /// Something was invalid.
    Invalid,
    /// Nothing was invalid, but something could not be decided.
    Unknown,
    /// A signal interrupted the command.
    Interrupted {
        /// The signal's number: 2 for Ctrl-C.
        signal: u8,
    },
    /// The arguments are invalid, so nothing was run.
    BadArguments,
    /// Glomers itself failed.
    Internal,
}

impl ExitStatus {
    /// The status of a finished run.
    pub fn of(validity: Validity) -> Self {
        match validity {
            Validity::Valid => Self::Valid,
            Validity::Invalid => Self::Invalid,
            Validity::Unknown => Self::Unknown,
        }
    }

    /// The meaning of each status, for the reference page.
    pub(crate) const MEANINGS: [(Self, &str); 6] = [
        (Self::Valid, "Valid: everything was checked, and no violation was found."),
        (Self::Invalid, "Invalid: a violation was found."),
        (
            Self::Unknown,
            "Unknown: no violation was found, but the check was incomplete or inconclusive.",
        ),
        (
            Self::Interrupted { signal: 2 },
            "Interrupted by Ctrl-C. For other signals, the status is 128 plus the signal's number.",
        ),
        (
            Self::BadArguments,
            "The arguments are invalid, or refer to something that does not exist. Nothing was \
             run.",
        ),
        (Self::Internal, "Glomers itself failed, for example because the disk is full."),
    ];

    /// The number that a shell sees.
    pub fn code(self) -> u8 {
        match self {
            Self::Valid => 0,
            Self::Invalid => 1,
            Self::Unknown => 2,
            Self::Interrupted { signal } => 128 + signal,
            Self::BadArguments => 254,
            Self::Internal => 255,
        }
    }

    /// The status of several runs: an interruption first, then the worst verdict.
    pub fn worst(self, other: Self) -> Self {
        let rank = |status| match status {
            Self::Valid => 0,
            Self::Unknown => 1,
            Self::Invalid => 2,
            Self::BadArguments => 3,
            Self::Internal => 4,
            Self::Interrupted { .. } => 5,
        };
        if rank(other) > rank(self) { other } else { self }
    }
}

impl From<ExitStatus> for ExitCode {
    fn from(status: ExitStatus) -> Self {
        Self::from(status.code())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_worst_of_several_runs_is_the_status() {
        use ExitStatus::{Interrupted, Invalid, Unknown, Valid};
        assert_eq!(Valid.worst(Unknown), Unknown);
        assert_eq!(Invalid.worst(Unknown), Invalid);
        assert_eq!(Invalid.worst(Interrupted { signal: 2 }).code(), 130);
        assert_eq!(Valid.worst(Valid).code(), 0);
    }
}
