//! The node without I/O, for programs that run nodes, such as a simulator or your own driver.
//!
//! [`NodeCore`] takes messages and the time, and returns the messages that the node sends.
//! [`run`](crate::run) drives it on stdin and stdout, and [`testing`](crate::testing) in memory. A
//! [`Report`] has the node's state, or a result of its [assertions](mod@crate::assertions).
//! [`Agreements`] compares the reports of several nodes. [`CrashLoss`] selects how much of its
//! [`Storage`](crate::Storage) a simulated crash loses.
//!
//! [`RawRpc`] and [`Attempts`] are for proxies: nodes that forward the requests of others.

pub use crate::assertions::agreement::{Agreements, Comparison, Disagreement, KeyedValue};
pub use crate::assertions::assertion::{AssertType, Assertion, Location};
pub use crate::assertions::report::Report;
pub use crate::attempts::Attempts;
#[cfg(unix)]
pub use crate::driver::run_core;
pub use crate::incoming::SentBody;
pub use crate::line_core::LineCore;
pub use crate::logging::{init_logging, log_to};
pub use crate::node_core::{CoreOptions, Input, NodeCore};
pub use crate::outputs::{Output, Outputs};
pub use crate::rpc::RawRpc;
pub use crate::storage::CrashLoss;
