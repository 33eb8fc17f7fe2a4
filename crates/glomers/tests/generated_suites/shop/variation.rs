//! Differences between shops that neither cause nor fix a bug.

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Variation {
    // The suite.
    /// The cluster file has the key `case`.
    CaseKey,
    /// Each case uses the same account in every execution.
    FixedKeys,
    /// Failed requests and wrong answers all have one message, as with `assertTrue`.
    BareAssertions,
    /// The suite exits at its first failed request.
    Crash,
    /// Each case first increments a counter in the store itself, with a driver that retries.
    Fixture,
    /// Each case's teardown flushes the store.
    Flush,
    RequestTimeout,
    /// The body of a request follows the server's `100 Continue`.
    ExpectContinue,
    /// Each attempt of a request has a new multipart boundary.
    Multipart,
    /// Each attempt of a request has the current time in its body.
    TimeInBody,

    // The application.
    /// The test calls the application's functions, with marks.
    Library,
    /// The application runs in the test's process, and serves on a loopback port.
    Loopback,
    /// A worker increments a counter in the background.
    Heartbeat,
    /// Each case first queues a job on another route, which a worker runs exactly once.
    BackgroundJobs,
    /// A worker adds a fee to the table `orders` once a minute.
    ScheduledJob,
    /// Each request also updates a timestamp in [`USERS`], and ignores an error of that write. A
    /// read changes nothing else, so its user has to accept that field.
    LastSeen,
    /// Each request is also counted in [`ACCESS_LOG`], with a driver that retries. Only the user
    /// can decide that this count does not matter.
    AccessLog,
    /// There are three operations, and the main write of each goes to [`SHARED_TABLE`].
    SharedTable,
    /// Each write has a transaction that ends with `RELEASE SAVEPOINT`, as a heartbeat's does.
    Savepoints,
    /// The connections to the store are encrypted, which hides every statement.
    Tls,
    /// The assertions are on other lines, and each operation begins with one more read.
    Edited,

    // The store.
    /// A notice precedes the reply to each commit.
    Notice,
    /// No commit is synced before its reply.
    NoSync,
    /// Only the main table of each operation is synced.
    UnloggedTables,
    /// The table `orders` begins with 500 records.
    LargeData,
    /// Each record has an ID from a sequence, which failed attempts also advance.
    SequenceIds,
    /// The store gives each record a random ID.
    RandomIds,
    /// Each write updates its record's timestamp.
    UpdatedAt,
    /// Each write makes its record valid for an hour from now.
    FutureExpiry,
    /// Timestamps are printed in milliseconds, and not as dates.
    UnixTime,
    /// The `state` command reads the store's file, and does not connect to the store.
    StateFromFile,
    /// The count of an operation shows only in the rest of a quota of two billion.
    LargeNumbers,
    /// It shows only in the order of a list, which each increment rotates.
    OrderedLists,
    /// The records of each operation expire after 90 seconds.
    ShortLives,
}

pub(super) const ACCESS_LOG: &str = "accesses";
pub(super) const SHARED_TABLE: &str = "events";
pub(super) const USERS: &str = "users";

impl Variation {
    /// The variations that seeds choose. In each round, the seed with the index `i` has at least
    /// those of group `i`, which are the likeliest to hide its bug.
    pub(super) const GROUPS: [&[Self]; 11] = [
        &[Self::Notice, Self::Tls, Self::LargeData, Self::LargeNumbers],
        &[Self::Loopback, Self::Savepoints, Self::UnloggedTables],
        &[Self::SequenceIds, Self::BareAssertions, Self::CaseKey, Self::ScheduledJob],
        &[Self::FixedKeys, Self::LastSeen, Self::Flush],
        &[Self::NoSync, Self::RandomIds, Self::OrderedLists],
        &[Self::Crash, Self::Fixture],
        &[Self::Library, Self::UpdatedAt, Self::StateFromFile],
        &[Self::ExpectContinue, Self::Multipart, Self::TimeInBody, Self::SharedTable],
        &[Self::BackgroundJobs, Self::ShortLives],
        &[Self::AccessLog, Self::Heartbeat],
        &[Self::FutureExpiry, Self::UnixTime],
    ];
}
