//! Replaces `tty` on platforms without terminals, such as WebAssembly.

// Windows also compiles this module, and lacks `AsFd`. Its only error must be the one in `lib.rs`.
pub(crate) use std::io::IsTerminal as Stream;

pub(crate) fn columns(_: &impl Stream) -> Option<usize> {
    None
}

pub(crate) fn show_progress(_percent: u8) {}

pub(crate) fn restore() {}

pub(crate) struct Keys;

impl Keys {
    pub(crate) fn read(_on_t: fn()) -> Option<Self> {
        None
    }
}
