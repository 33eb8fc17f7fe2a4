//! Two ways to test a node in an ordinary unit test.
//!
//! - [`Harness`] drives a single node: send it a line, inspect the lines it sends, and advance
//!   time.
//! - [`Cluster`] runs several nodes on an in-memory network under virtual time: send requests, cut
//!   links and heal them.

mod cluster;
mod harness;
mod violations;

pub use cluster::Cluster;
pub use harness::Harness;
