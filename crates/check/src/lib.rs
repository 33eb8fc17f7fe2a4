//! Checkers of distributed histories: a history in, a verdict out.
//!
//! A test of a distributed system records the clients' requests and their results. This crate
//! decides whether such a history meets the system's guarantees. It knows nothing about networks or
//! processes, so anything that can produce a history can use it.
//!
//! - To check calls in your own types for linearizability, use [`linear::Calls`].
//! - To check transactions in your own types against an isolation level, use [`txn::Transactions`].
//! - To check a file from Jepsen, Maelstrom, Elle, Porcupine or another tool, use
//!   [`History::read`], then a checker from the [`registry`].
//! - To check operations as they happen, use a [`Checker`] from the [`registry`].
//!
//! ```
//! use glomers_check::registry::{self, CheckOptions};
//! use glomers_check::{History, Validity, check};
//!
//! let history = History::from_edn(
//!     "{:type :invoke, :process 0, :f :write, :value 1}
//!      {:type :ok,     :process 0, :f :write, :value 1}
//!      {:type :invoke, :process 1, :f :read,  :value nil}
//!      {:type :ok,     :process 1, :f :read,  :value 0}",
//! )?;
//! let register = registry::find("register").expect("registry::ALL lists the names");
//! let verdict = check(
//!     &history,
//!     register.build(&CheckOptions { initial: 0.into(), ..CheckOptions::default() }),
//! );
//! assert_eq!(verdict.validity, Validity::Invalid);
//! assert_eq!(
//!     verdict.findings[0].sentence,
//!     "The history is not linearizable: client 1 read 0 after client 0 wrote 1."
//! );
//! # Ok::<(), glomers_check::HistoryError>(())
//! ```
//!
//! A [`Verdict`] is valid, invalid or unknown, with [`Finding`]s for people and results for
//! scripts. A history is a list of [`Operation`]s, which carry [`Value`]s that can be read and
//! written as [`edn`] or JSON. [`formats`] reads the formats of other tools, and OpenTelemetry
//! spans. To check a guarantee that is not covered here, write a [`Checker`].

pub mod edn;
pub mod formats;
pub mod linear;
pub mod recognition;
pub mod registry;

mod anomaly;
mod availability;
mod bank;
mod checker;
mod chronology;
mod comments;
mod counter;
mod coverage;
mod echo;
mod exceptions;
mod final_reads;
mod history;
mod interner;
mod interrupt;
mod kafka;
mod long_fork;
mod missing;
mod moment;
mod name;
mod notation;
mod operation;
mod per_key;
mod pn_counter;
mod quantile;
mod reduce;
mod run_options;
mod scope;
mod set_full;
mod sort;
mod stats;
mod sums;
pub mod txn;
mod unique_ids;
mod unordered_queue;
mod value;
mod verdict;
mod weak_isolation;
mod well_formed;
mod wording;

pub use availability::{Availability, AvailabilityGoal};
pub use bank::Bank;
pub use checker::{Checker, Compared, Guarded, Mode, check, upstream_sentence};
pub use chronology::{Chronology, Sorted};
pub use comments::Comments;
pub use counter::Counter;
pub use echo::Echo;
pub use exceptions::Exceptions;
pub use formats::HistoryError;
pub use history::{History, Pairing};
pub use interrupt::Interrupt;
pub use kafka::Kafka;
pub use long_fork::LongFork;
pub use missing::ZeroValue;
pub use name::Name;
pub use operation::{Operation, OperationKind, Process, REFUSALS};
pub use pn_counter::PnCounter;
pub use quantile::{at_quantile, nearest_rank};
pub use run_options::RunOptions;
pub use set_full::SetFull;
pub use sort::CompactSort;
pub use stats::{Stats, is_meant_to_succeed};
pub use unique_ids::UniqueIds;
pub use unordered_queue::{TotalQueue, UnorderedQueue};
pub use value::{JsonError, MAX_DEPTH, Number, Value};
pub use verdict::{Finding, FindingKind, Pen, Piece, RemarkKind, Subject, Text, Validity, Verdict};
pub use weak_isolation::WeakIsolation;
pub use well_formed::{Malformed, Requirement};

/// The README's examples are tests.
#[cfg(doctest)]
#[doc = include_str!("../README.md")]
struct Readme;
