//! One run: nodes and clients on a simulated network, from the first node's start to the last
//! operation.
//!
//! In reading order:
//!
//! - [`CheckedPlan`]: a validated plan. [`registry`] lists the settings that a plan may have;
//! - [`cluster`]: starts, kills and pauses the nodes;
//! - [`servers`]: runs the real servers of a cluster file;
//! - `rounds`: infers the structure of the nodes' protocol;
//! - [`nemeses`]: the faults that act on the cluster;
//! - [`requests`]: the requests in the traffic between hosts;
//! - [`test_host`]: follows the cases of a test program, and their requests;
//! - `obstacles`: what has kept any host from its servers;
//! - [`Runner`]: invokes the operations under real or virtual time, and reports each [`event`];
//! - [`Ending`]: how the run ended, and `account`: what its faults and restarts did;
//! - [`operation_record`]: how an operation is stored in the journal;
//! - [`replay`]: a run as an editable list of its choices.

#![expect(missing_docs, reason = "only the crates of Glomers use it")]

pub mod account;
pub mod cancel;
mod checked_plan;
mod clients;
pub mod cluster;
mod ending;
pub mod event;
mod lateness;
pub mod nemeses;
mod obstacles;
pub mod operation_record;
mod preparation;
pub mod registry;
pub mod replay;
pub mod requests;
pub mod rounds;
mod runner;
pub mod servers;
pub mod test_host;

pub use self::checked_plan::{CheckedPlan, MAX_CLIENTS, MAX_NODES, PlanError};
pub use self::ending::{Ended, Ending, RunError};
pub use self::event::{Event, Observer};
pub use self::lateness::Lateness;
pub use self::runner::Runner;
