//! The integration tests of this crate, linked as one program.

mod adversary;
#[path = "../../../tests/caught.rs"]
mod caught;
mod cluster;
mod known_bad;
mod process;
mod simulated;
