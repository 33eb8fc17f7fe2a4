//! The integration tests of this crate, linked as one program.

mod faults;
mod limits;
mod links;
mod trails;
mod workloads;
