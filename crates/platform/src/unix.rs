//! The platform modules for Unix.

pub mod signals;
pub mod system;
pub mod threads;
pub mod tty;
