//! The integration tests of this crate, linked as one program.

mod copies;
mod faults;
mod limits;
mod links;
mod model_limits;
mod shrinking;
mod sufficiency;
mod trails;
mod workloads;
