//! The first process of a host that runs real servers or a test, and the types in which a run talks
//! to it.
//!
//! A launcher is the `glomers` program, started again under virtual time with one argument per
//! server: a [`ServerCommand`] as JSON. It starts the servers, and copies each line that they print
//! to its own output, after `[NAME] `. Its own lines are [`Announcement`]s. When a server ends, the
//! launcher ends with the same status.
//!
//! A *task* is a command that the launcher runs when it receives a message with the task's name as
//! its type: `setup`, `operator.NAME`, or the test's `run` and `check`. The test's host is a
//! launcher without servers. It replies with `NAME_ok`, or with an error that quotes the task's
//! output. A [`SuiteReport`] has the test's cases.
//!
//! `host` is the process itself. The other modules compile on every target.

#![expect(missing_docs, reason = "only the crates of Glomers use it")]

mod case_placeholder;
mod command;
mod failure_stack;
#[cfg(target_os = "linux")]
mod host;
mod lines;
pub mod pattern;
pub mod suite;

pub use self::case_placeholder::CasePlaceholder;
pub use self::command::{
    CASE, CHECK, CaseRequest, EXPIRE, LAUNCHER_COMMAND, NODE_PRELOAD, POSTGRES_STATE, Prestart,
    RUN, STATE, ServerCommand, TERMINATE, UNPRIVILEGED_ID,
};
pub use self::failure_stack::FailureStack;
#[cfg(target_os = "linux")]
pub use self::host::run_if_requested;
pub use self::lines::{Announcement, LAUNCHER_PREFIX, StateLine, failed_test};
pub use self::suite::{
    CaseReport, CaseStatus, GROUP_SEPARATOR, Message, NESTED_CLASS_SEPARATOR, SuiteEnd,
    SuiteReport, aliases,
};
