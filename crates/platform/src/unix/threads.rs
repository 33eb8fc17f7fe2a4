//! Background and parallel work. On platforms without threads, `wasi::threads` replaces this module
//! and runs the work sequentially.

use std::panic::resume_unwind;
use std::sync::{Arc, Mutex, PoisonError};
use std::thread::{self, JoinHandle};

/// Work that either of two threads may take. If the system can't start a thread, the calling thread
/// does the work.
struct Pending<F>(Mutex<Option<F>>);

impl<T, F: FnOnce() -> T> Pending<F> {
    fn new(work: F) -> Self {
        Self(Mutex::new(Some(work)))
    }

    fn run(&self) -> T {
        let work = self.0.lock().unwrap_or_else(PoisonError::into_inner).take();
        work.expect("only one thread runs the work")()
    }
}

/// Work on a background thread, and its result.
pub enum Worker<T> {
    Started(JoinHandle<T>),
    /// No thread could be started, so [`finish`](Self::finish) does the work.
    Deferred(Box<dyn FnOnce() -> T + Send>),
}

impl<T: Send + 'static> Worker<T> {
    /// Starts the work at the lowest priority, so it may make little progress on a busy machine.
    pub fn start(work: impl FnOnce() -> T + Send + 'static) -> Self {
        let work = Arc::new(Pending::new(work));
        let shared = Arc::clone(&work);
        let started = thread::Builder::new().spawn(move || {
            lower_priority();
            shared.run()
        });
        started.map_or_else(|_| Self::Deferred(Box::new(move || work.run())), Self::Started)
    }

    /// Wakes the worker from [`thread::park_timeout`].
    pub fn wake(&self) {
        if let Self::Started(handle) = self {
            handle.thread().unpark();
        }
    }

    /// Waits for the result. A panic in the work is propagated.
    pub fn finish(self) -> T {
        match self {
            Self::Started(handle) => handle.join().unwrap_or_else(|panic| resume_unwind(panic)),
            Self::Deferred(work) => work(),
        }
    }
}

/// Gives this thread the lowest priority, on systems with per-thread priorities.
fn lower_priority() {
    // If that is refused, the work keeps its normal priority.
    #[cfg(target_os = "linux")]
    let _ = rustix::process::nice(19);
}

/// Runs two functions in parallel: the first on another thread, the second on this one.
pub fn both<A: Send, B>(first: impl FnOnce() -> A + Send, second: impl FnOnce() -> B) -> (A, B) {
    let first = Pending::new(first);
    thread::scope(|scope| {
        let started = thread::Builder::new().spawn_scoped(scope, || first.run());
        let second = second();
        match started {
            Ok(handle) => (handle.join().unwrap_or_else(|panic| resume_unwind(panic)), second),
            Err(_) => (first.run(), second),
        }
    })
}
