//! Replaces `tty` on platforms without terminals, such as WebAssembly.

// Windows also compiles this module, and lacks `AsFd`. Its only error must be the one in `lib.rs`.
pub use std::io::IsTerminal as Stream;

pub fn columns(_: &impl Stream) -> Option<usize> {
    None
}

pub fn show_progress(_percent: u8) {}

pub fn restore() {}

pub struct Keys;

impl Keys {
    pub fn read(_on_t: fn()) -> Option<Self> {
        None
    }
}
