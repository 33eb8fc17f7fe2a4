//! Replaces `bar` on platforms without terminals, such as WebAssembly. There is no status line.

pub(crate) fn above<R>(print: impl FnOnce() -> R) -> R {
    print()
}

pub(crate) struct Bar;

impl Bar {
    pub(crate) fn new(_name: impl Into<String>, _length: Option<u64>, _counts: &str) -> Self {
        Self
    }

    pub(crate) fn hidden() -> Self {
        Self
    }

    pub(crate) fn is_shown(&self) -> bool {
        false
    }

    pub(crate) fn show(&self, _position: u64, _message: impl Into<String>) {}
}

pub(crate) struct SignOfLife;

impl SignOfLife {
    pub(crate) fn of(_command: &str) -> Self {
        Self
    }
}
