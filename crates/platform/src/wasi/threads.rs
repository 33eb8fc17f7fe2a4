//! Replaces `threads` on platforms without threads, such as WebAssembly. Work runs sequentially.

pub struct Worker<T>(Box<dyn FnOnce() -> T>);

impl<T: 'static> Worker<T> {
    pub fn start(work: impl FnOnce() -> T + 'static) -> Self {
        Self(Box::new(work))
    }

    pub fn wake(&self) {}

    pub fn finish(self) -> T {
        (self.0)()
    }
}

pub fn both<A, B>(first: impl FnOnce() -> A, second: impl FnOnce() -> B) -> (A, B) {
    (first(), second())
}
