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
    /// The test retries its request, and the application does not recognize the retry.
    ClientRetry,
    /// The application stores a default price if it can't read the real one.
    SwallowedRead,
    /// The application retries a charge with a new key, at a test double that never syncs.
    DoubleCharge,
    /// The driver retries a write that adds an hour to a time in the future.
    ExtendedTwice,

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
    /// Like `SwallowedRead`, but the request fails with the read.
    CheckedRead,
    /// Like `DoubleCharge`, but the retry has the key of the first attempt.
    KeyedCharge,
    /// The driver retries a write that sets a time to an hour from now.
    Renewal,
    /// Three commits. After an error, a worker finishes the request within 45 seconds.
    Reconciler,
}

impl Design {
    pub(super) const BUGS: [Self; 11] = [
        Self::DriverRetry,
        Self::NoTransaction,
        Self::ApplicationRetry,
        Self::SwallowedError,
        Self::RepeatedJob,
        Self::LostJob,
        Self::ExpiringCount,
        Self::ClientRetry,
        Self::SwallowedRead,
        Self::DoubleCharge,
        Self::ExtendedTwice,
    ];

    /// Correct designs whose traffic under a fault resembles that of a bug.
    pub(super) const LOOK_ALIKES: [Self; 11] = [
        Self::IdempotentRetry,
        Self::Transaction,
        Self::Compensation,
        Self::Lock,
        Self::Outbox,
        Self::Reconciler,
        Self::TimestampRetry,
        Self::IdempotencyKey,
        Self::CheckedRead,
        Self::KeyedCharge,
        Self::Renewal,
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
            | Self::ExpiringCount
            | Self::ClientRetry
            | Self::DoubleCharge => &["twice"],
            Self::SwallowedError => &["none"],
            // The job has no effect, which leaves its request half done.
            Self::LostJob => &["none", "part"],
            Self::SwallowedRead => &["other"],
            // The data alone does not show that the later time comes from a repetition.
            Self::ExtendedTwice => &["twice", "other"],
            _ => &[],
        }
    }

    /// Whether its bug needs a retry of the test, which belongs only to a request and not to a
    /// call.
    pub(super) fn needs_request(self) -> bool {
        self == Self::ClientRetry
    }

    pub(super) fn has_worker(self) -> bool {
        matches!(self, Self::RepeatedJob | Self::LostJob | Self::Outbox | Self::Reconciler)
    }

    pub(super) fn has_provider(self) -> bool {
        matches!(self, Self::DoubleCharge | Self::KeyedCharge)
    }

    pub(super) fn has_expiring_record(self) -> bool {
        matches!(self, Self::ExpiringCount | Self::Lock)
    }

    /// Whether its count is still 1 after a second request for the same account.
    pub(super) fn is_idempotent(self) -> bool {
        matches!(
            self,
            Self::SwallowedError
                | Self::SwallowedRead
                | Self::IdempotentRetry
                | Self::TimestampRetry
                | Self::Outbox
                | Self::IdempotencyKey
                | Self::CheckedRead
                | Self::KeyedCharge
                | Self::Renewal
                | Self::Reconciler
        )
    }
}
