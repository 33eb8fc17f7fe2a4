//! The ways to implement an operation, and what a fault can do to each.

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Design {
    /// Three writes, each with its own commit.
    NoTransaction,
    /// The driver retries an increment at once.
    DriverRetry,
    /// The application retries a whole transaction after a backoff.
    ApplicationRetry,
    /// The application reports success after the driver's retries have failed.
    SwallowedError,
    /// A worker runs a job that is not idempotent, and then deletes it.
    RepeatedJob,
    /// A worker deletes a job, and then runs it.
    LostJob,
    /// Like `DriverRetry`, but the counter expires before the recovery ends.
    ExpiringCount,

    /// Two writes with one commit.
    Transaction,
    /// The driver retries a write of a constant, which the store syncs again.
    IdempotentRetry,
    /// Like `IdempotentRetry`, but the retry changes the record's timestamp.
    TimestampRetry,
    /// A write and a job have one commit, and the worker is idempotent.
    Outbox,
    /// Two commits, which the application undoes after an error. It does not survive a kill.
    Compensation,
    /// A write under a lock, which expires if its release fails.
    Lock,
    /// The test retries its request, and the application commits a key with the write.
    IdempotencyKey,
}

impl Design {
    pub(super) const BUGS: [Self; 7] = [
        Self::NoTransaction,
        Self::DriverRetry,
        Self::ApplicationRetry,
        Self::SwallowedError,
        Self::RepeatedJob,
        Self::LostJob,
        Self::ExpiringCount,
    ];

    /// Correct designs whose traffic under a fault resembles that of a bug.
    pub(super) const LOOK_ALIKES: [Self; 7] = [
        Self::Transaction,
        Self::Compensation,
        Self::IdempotencyKey,
        Self::Lock,
        Self::IdempotentRetry,
        Self::Outbox,
        Self::TimestampRetry,
    ];

    pub(super) fn is_bug(self) -> bool {
        Self::BUGS.contains(&self)
    }

    /// The effects that describe its bug.
    pub(super) fn effects(self) -> &'static [&'static str] {
        match self {
            Self::NoTransaction => &["part"],
            Self::DriverRetry
            | Self::ApplicationRetry
            | Self::RepeatedJob
            | Self::ExpiringCount => &["twice"],
            Self::SwallowedError => &["none"],
            // The job has no effect, which leaves its request half done.
            Self::LostJob => &["none", "part"],
            _ => &[],
        }
    }

    pub(super) fn has_job(self) -> bool {
        matches!(self, Self::RepeatedJob | Self::LostJob | Self::Outbox)
    }

    /// The number of its commits without faults.
    pub(super) fn commits(self) -> u64 {
        match self {
            Self::NoTransaction | Self::RepeatedJob | Self::LostJob | Self::Outbox | Self::Lock => {
                3
            }
            Self::Compensation => 2,
            _ => 1,
        }
    }
}
