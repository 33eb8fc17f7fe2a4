//! Serves many requests in one batch.

use std::any::Any;
use std::cell::{Cell, RefCell};
use std::fmt;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::pin::{Pin, pin};
use std::rc::Rc;
use std::task::{Context, Poll, Waker};
use std::time::Duration;

use crate::alarm::yield_now;
use crate::panics::panic_text;
use crate::{Node, Notify};

/// Collects requests while one batch is being processed, and processes them together in the next.
///
/// At most one batch runs at a time. A request that arrives while the batcher is idle starts a
/// batch immediately (or after the [linger](Self::with_linger) time). Requests that arrive during a
/// batch wait for the next one. So an idle node replies without delay, and under load one round
/// trip serves any number of requests.
///
/// ```
/// use std::rc::Rc;
/// use glomers_node::{Batcher, Node, Router, RpcError, messages, testing::Harness};
///
/// messages! { "add" struct Add { delta: u64 } => "add_ok" struct AddOk {}; }
///
/// struct Counter { additions: Rc<Batcher<u64, Result<(), RpcError>>> }
///
/// impl Counter {
///     fn new(node: Node) -> Self {
///         let additions = Rc::new(Batcher::new());
///         let store = node.lin_kv();
///         // One write to the service per batch. This example ignores the key's old value.
///         additions.start(&node, async move |deltas: Vec<u64>| {
///             let written = store.write("total", deltas.iter().sum::<u64>()).await;
///             vec![written; deltas.len()]
///         });
///         Self { additions }
///     }
///
///     async fn add(&self, request: Add) -> Result<AddOk, RpcError> {
///         self.additions.submit(request.delta).await?;
///         Ok(AddOk {})
///     }
/// }
///
/// let mut harness =
///     Harness::new("n1", &["n1"], |node| Router::new(Counter::new(node)).on(Counter::add));
/// let add = |id: u64, delta: u64| {
///     format!(
///         r#"{{"src":"c1","dest":"n1","body":{{"type":"add","msg_id":{id},"delta":{delta}}}}}"#
///     )
/// };
/// assert!(harness.send_line(&add(1, 5))[0].contains(r#""value":5"#));
/// assert!(harness.send_line(&add(2, 10)).is_empty() && harness.send_line(&add(3, 20)).is_empty());
/// let sent = harness
///     .send_line(r#"{"src":"lin-kv","dest":"n1","body":{"type":"write_ok","in_reply_to":1}}"#);
/// assert!(
///     sent.iter().any(|line| line.contains(r#""value":30"#)),
///     "the two that waited go together"
/// );
/// ```
pub struct Batcher<Q, A> {
    queue: RefCell<Vec<Job<Q, A>>>,
    submitted: Notify,
    linger: Duration,
    state: Cell<State>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum State {
    /// Requests wait until the batcher is started.
    New,
    Idle,
    /// From the first request of a batch until its last answer.
    Busy,
}

impl<Q: 'static, A: 'static> Batcher<Q, A> {
    /// Creates a batcher. It queues requests until it is [started](Self::start).
    pub fn new() -> Self {
        Self::with_linger(Duration::ZERO)
    }

    /// Creates a batcher that waits for `linger` before each batch, so that more requests can join
    /// it.
    pub fn with_linger(linger: Duration) -> Self {
        Self {
            queue: RefCell::default(),
            submitted: Notify::new(),
            linger,
            state: Cell::new(State::New),
        }
    }

    /// Queues a request immediately, and returns a future of its answer. Dropping the future does
    /// not remove the request.
    pub fn submit(&self, request: Q) -> Answer<A> {
        let slot = Rc::new(RefCell::new(Slot::Waiting(None)));
        self.submit_job(Job { request, responder: Responder { slot: Rc::clone(&slot) } });
        Answer { slot }
    }

    /// Queues an unanswered job from another batcher.
    pub fn submit_job(&self, job: Job<Q, A>) {
        self.queue.borrow_mut().push(job);
        if self.state.get() == State::Idle {
            self.state.set(State::Busy);
        }
        self.submitted.notify();
    }

    /// Whether a batch is being processed, or is about to start.
    pub fn is_busy(&self) -> bool {
        self.state.get() == State::Busy
    }

    /// Spawns the task that processes batches. `serve` receives the requests of a batch in arrival
    /// order, and must return one answer per request, in the same order.
    ///
    /// If `serve` panics or returns the wrong number of answers, the handlers that are waiting for
    /// that batch panic too, and their clients receive an error. The next batch is processed as
    /// usual.
    ///
    /// # Panics
    /// If the batcher has already been started.
    pub fn start(self: &Rc<Self>, node: &Node, serve: impl AsyncFn(Vec<Q>) -> Vec<A> + 'static) {
        self.start_with_jobs(node, async move |jobs: Vec<Job<Q, A>>| {
            let (requests, responders): (Vec<Q>, Vec<_>) =
                jobs.into_iter().map(|job| (job.request, job.responder)).unzip();
            let answers = serve(requests).await;
            assert_eq!(
                answers.len(),
                responders.len(),
                "a batch must return exactly one answer per request"
            );
            responders
                .into_iter()
                .zip(answers)
                .for_each(|(responder, answer)| responder.answer(answer));
            Vec::new()
        });
    }

    /// Like [`start`](Self::start), but `serve` answers each job itself and returns the jobs to
    /// carry over. They go into the next batch, ahead of newer jobs. Dropping a job without an
    /// answer makes its handler panic.
    ///
    /// # Panics
    /// If the batcher has already been started.
    pub fn start_with_jobs(
        self: &Rc<Self>,
        node: &Node,
        serve: impl AsyncFn(Vec<Job<Q, A>>) -> Vec<Job<Q, A>> + 'static,
    ) {
        let former = self.state.replace(State::Idle);
        assert_eq!(former, State::New, "the batcher has already been started");
        let (batcher, node) = (Rc::clone(self), node.clone());
        node.clone().spawn(async move { batcher.serve_batches(&node, serve).await });
    }

    async fn serve_batches(
        &self,
        node: &Node,
        serve: impl AsyncFn(Vec<Job<Q, A>>) -> Vec<Job<Q, A>> + 'static,
    ) {
        let mut rest: Vec<Job<Q, A>> = Vec::new();
        loop {
            if rest.is_empty() {
                if self.queue.borrow().is_empty() {
                    self.state.set(State::Idle);
                }
                self.submitted.until(|| !self.queue.borrow().is_empty()).await;
            } else {
                // Yield, so that a `serve` that returns every job without waiting hits the
                // executor's poll limit.
                yield_now().await;
            }
            self.state.set(State::Busy);
            if !self.linger.is_zero() {
                node.sleep(self.linger).await;
            }
            let mut batch = std::mem::take(&mut rest);
            batch.append(&mut self.queue.borrow_mut());
            match without_unwinding(serve(batch)).await {
                Ok(unanswered) => rest = unanswered,
                Err(panic) => {
                    tracing::error!("{node:?}: a batch panicked: {}", panic_text(panic.as_ref()));
                }
            }
        }
    }
}

impl<Q: 'static, A: 'static> Default for Batcher<Q, A> {
    fn default() -> Self {
        Self::new()
    }
}

impl<Q, A> fmt::Debug for Batcher<Q, A> {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        let queued = self.queue.borrow().len();
        formatter
            .debug_struct("Batcher")
            .field("state", &self.state.get())
            .field("queued", &queued)
            .finish()
    }
}

/// A request in a batch, with a handle for answering it.
pub struct Job<Q, A> {
    /// The submitted request.
    pub request: Q,
    responder: Responder<A>,
}

impl<Q, A> Job<Q, A> {
    /// Answers the request. Does nothing if the future of the answer was dropped.
    pub fn answer(self, answer: A) {
        self.responder.answer(answer);
    }
}

impl<Q: fmt::Debug, A> fmt::Debug for Job<Q, A> {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.debug_struct("Job").field("request", &self.request).finish_non_exhaustive()
    }
}

/// The future answer to a [submitted](Batcher::submit) request. Dropping it does not cancel the
/// request.
///
/// # Panics
/// If it is polled after its batch has panicked.
#[must_use = "futures do nothing unless they are awaited"]
pub struct Answer<A> {
    slot: Rc<RefCell<Slot<A>>>,
}

impl<A> fmt::Debug for Answer<A> {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str("Answer")
    }
}

enum Slot<A> {
    Waiting(Option<Waker>),
    Answered(A),
    /// The batch was dropped without an answer, or the answer has been taken.
    Empty,
}

struct Responder<A> {
    slot: Rc<RefCell<Slot<A>>>,
}

impl<A> Responder<A> {
    fn answer(self, answer: A) {
        self.fill(Slot::Answered(answer));
    }

    fn fill(&self, slot: Slot<A>) {
        if let Slot::Waiting(Some(waker)) = self.slot.replace(slot) {
            waker.wake();
        }
    }
}

impl<A> Drop for Responder<A> {
    fn drop(&mut self) {
        let is_waiting = matches!(*self.slot.borrow(), Slot::Waiting(_));
        if is_waiting {
            self.fill(Slot::Empty);
        }
    }
}

impl<A> Future for Answer<A> {
    type Output = A;

    fn poll(self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<A> {
        let mut slot = self.slot.borrow_mut();
        match std::mem::replace(&mut *slot, Slot::Empty) {
            Slot::Answered(answer) => Poll::Ready(answer),
            Slot::Waiting(_) => {
                *slot = Slot::Waiting(Some(context.waker().clone()));
                Poll::Pending
            }
            Slot::Empty => {
                panic!("this request's batch panicked, or dropped the request without answering it")
            }
        }
    }
}

/// Runs a future to completion, catching a panic.
async fn without_unwinding<F: Future>(future: F) -> Result<F::Output, Box<dyn Any + Send>> {
    let mut future = pin!(future);
    std::future::poll_fn(|context| {
        // After a panic the future is not polled again.
        match catch_unwind(AssertUnwindSafe(|| future.as_mut().poll(context))) {
            Ok(poll) => poll.map(Ok),
            Err(panic) => Poll::Ready(Err(panic)),
        }
    })
    .await
}

#[cfg(test)]
mod tests;
