//! Works on a stream of items, and delivers the results in the order of the items.

use std::collections::VecDeque;
use std::num::NonZero;
use std::ops::ControlFlow;
use std::panic::{AssertUnwindSafe, catch_unwind, resume_unwind};
use std::sync::{Mutex, PoisonError, mpsc};
use std::thread;

use glomers_run::cancel::Cancel;

use super::ExecuteError;

/// Unfinished items per thread: one in progress, and one queued so that the thread never waits.
const UNFINISHED: usize = 2;
/// Undelivered items per thread. Runs differ widely in length, and the other threads should stay
/// busy during a long one.
const UNDELIVERED: usize = 64;

/// [`Executor::for_each`](super::Executor::for_each) on the calling thread.
pub(crate) fn sequential<I, T>(
    cancel: &Cancel,
    items: impl IntoIterator<Item = I>,
    mut work: impl FnMut(I) -> Result<T, ExecuteError>,
    mut on_result: impl FnMut(T) -> ControlFlow<()>,
) -> Result<(), ExecuteError> {
    for item in items {
        check(cancel)?;
        if on_result(work(item)?).is_break() {
            break;
        }
    }
    Ok(())
}

/// [`Executor::for_each`](super::Executor::for_each) on threads. `work` gets its thread's number,
/// and a token that is canceled once its result is no longer needed. Each thread ends with `leave`.
pub(crate) fn parallel<I: Send, T: Send>(
    threads: NonZero<usize>,
    cancel: &Cancel,
    items: impl IntoIterator<Item = I>,
    work: impl Fn(I, usize, &Cancel) -> Result<T, ExecuteError> + Sync,
    leave: impl Fn() + Sync,
    mut on_result: impl FnMut(T) -> ControlFlow<()>,
) -> Result<(), ExecuteError> {
    let (cancel, threads, mut items) = (cancel.child(), threads.get(), items.into_iter().fuse());
    let (queue, queued) = mpsc::channel::<(usize, I)>();
    let (finish, finished) = mpsc::channel();
    let queued = Mutex::new(queued);
    let next = || queued.lock().unwrap_or_else(PoisonError::into_inner).recv();
    let serve = |worker: usize| {
        while let Ok((index, item)) = next() {
            let work = || check(&cancel).and_then(|()| work(item, worker, &cancel));
            let result = catch_unwind(AssertUnwindSafe(work));
            finish.send((index, result)).expect("the receiver outlives the threads");
        }
        leave();
    };
    thread::scope(|scope| {
        // Dropping these two stops the threads, even if the closure panics.
        let (queue, _guard) = (queue, CancelOnDrop(&cancel));
        // The results from index `delivered` on; `None` for an unfinished item.
        let mut results = VecDeque::new();
        let (mut delivered, mut unfinished) = (0, 0);
        loop {
            check(&cancel)?;
            let has_room =
                unfinished / UNFINISHED < threads && results.len() / UNDELIVERED < threads;
            if let Some(result) = results.front_mut().and_then(Option::take) {
                results.pop_front();
                delivered += 1;
                let result = thread::Result::unwrap_or_else(result, |panic| resume_unwind(panic));
                if on_result(result?).is_break() {
                    return Ok(());
                }
            } else if has_room && let Some(item) = items.next() {
                let index = delivered + results.len();
                if index < threads {
                    let builder = thread::Builder::new().name(format!("worker {index}"));
                    builder
                        .spawn_scoped(scope, move || serve(index))
                        .map_err(ExecuteError::Thread)?;
                }
                queue.send((index, item)).expect("the receiver outlives the threads");
                results.push_back(None);
                unfinished += 1;
            } else if unfinished > 0 {
                let (index, result) = finished.recv().expect("the sender outlives the threads");
                results[index - delivered] = Some(result);
                unfinished -= 1;
            } else {
                return Ok(());
            }
        }
    })
}

/// Turns cancellation into an error.
pub(super) fn check(cancel: &Cancel) -> Result<(), ExecuteError> {
    if cancel.is_canceled() { Err(ExecuteError::Canceled) } else { Ok(()) }
}

struct CancelOnDrop<'a>(&'a Cancel);

impl Drop for CancelOnDrop<'_> {
    fn drop(&mut self) {
        self.0.cancel();
    }
}

#[cfg(test)]
mod tests;
