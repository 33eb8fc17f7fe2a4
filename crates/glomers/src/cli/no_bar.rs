//! Replaces `bar` on platforms without terminals, such as WebAssembly. There is no status line.

use std::io::{self, Write};

pub(super) fn above<R>(print: impl FnOnce() -> R) -> R {
    print()
}

pub(super) struct Above;

impl Write for Above {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        io::stderr().write(bytes)
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

pub(super) struct Bar;

impl Bar {
    pub(super) fn new(_name: impl Into<String>, _length: Option<u64>, _figures: &str) -> Self {
        Self
    }

    pub(super) fn hidden() -> Self {
        Self
    }

    pub(super) fn is_shown(&self) -> bool {
        false
    }

    pub(super) fn show(&self, _position: u64, _message: impl Into<String>) {}

    pub(super) fn advance(&self) {}
}

pub(super) struct SignOfLife;

impl SignOfLife {
    pub(super) fn of(_command: &str) -> Self {
        Self
    }
}
