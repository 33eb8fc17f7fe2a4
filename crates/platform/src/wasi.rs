//! The platform modules for WebAssembly in a web page.

pub mod signals;
pub mod system;
pub mod threads;
pub mod tty;
