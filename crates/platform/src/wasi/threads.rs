//! Replaces `threads` on platforms without threads, such as WebAssembly. Work runs sequentially.

pub(crate) struct Worker<T>(Box<dyn FnOnce() -> T>);

impl<T: 'static> Worker<T> {
    pub(crate) fn start(work: impl FnOnce() -> T + 'static) -> Self {
        Self(Box::new(work))
    }

    pub(crate) fn wake(&self) {}

    pub(crate) fn finish(self) -> T {
        (self.0)()
    }
}

pub(crate) fn both<A, B>(first: impl FnOnce() -> A, second: impl FnOnce() -> B) -> (A, B) {
    (first(), second())
}
