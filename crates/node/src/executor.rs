//! Runs the node's tasks, all on one thread, each until it next waits.

use std::cell::{Cell, RefCell};
use std::collections::VecDeque;
use std::pin::Pin;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::task::{Context, Poll, Wake, Waker};

use crate::origin::RequestOrigin;
use crate::panics::catch_in_task;

pub(crate) type TaskFuture = Pin<Box<dyn Future<Output = ()>>>;

/// A task that is polled more often than this in one step, during which no time passes, is a busy
/// loop.
const MAX_POLLS_PER_STEP: u32 = 100_000;

const BUSY_LOOP: &str = "busy loop: a task was polled 100,000 times without time passing. Messages \
    and timers are handled only while all tasks wait, so wait with node.sleep, an Alarm or a \
    Notify";

const FOREIGN_WAKE: &str = "a task was woken from another thread, but a node runs only when a \
    message arrives or one of its timers is due. Inside a node, await only node.rpc, node.sleep, \
    Notify and other futures that the same node completes; futures from Tokio, async-std or other \
    threads do not work";

/// A future, and the request that it handles.
pub(crate) struct Task {
    pub(crate) future: TaskFuture,
    /// The origin of the message that the task handles; `None` for a task that the node's author
    /// spawned.
    pub(crate) origin: Option<RequestOrigin>,
}

/// A task that panicked, with the panic's text.
pub(crate) struct Panicked {
    pub(crate) origin: Option<RequestOrigin>,
    pub(crate) text: String,
}

/// The tasks, and the queue of those that are ready.
///
/// A slot keeps its waker when its task ends, so a message costs one allocation: its future. A
/// waker that outlives its task can wake the slot's next task. That is harmless, because futures
/// must tolerate spurious polls.
#[derive(Default)]
pub(crate) struct Executor {
    slots: RefCell<Slots>,
    queue: Arc<ReadyQueue>,
    handler_count: Cell<usize>,
    step: Cell<u64>,
}

#[derive(Default)]
struct Slots {
    all: Vec<Slot>,
    free: Vec<usize>,
}

struct Slot {
    /// Taken out while it runs, so that it can reach the executor.
    task: Option<Task>,
    waker: Option<Waker>,
    signal: Arc<SlotSignal>,
    /// The last step in which the task was woken, and how often.
    step: u64,
    polls: u32,
}

impl Executor {
    /// Begins a step, which resets the poll counts that detect busy loops.
    pub(crate) fn begin_step(&self) {
        self.step.set(self.step.get() + 1);
    }

    /// Adds a task at the back of the ready queue.
    pub(crate) fn spawn(&self, task: Task) {
        let index = self.insert(task);
        self.slots.borrow().all[index].signal.schedule();
    }

    /// Adds a task and runs it at once, until it first waits.
    pub(crate) fn start(&self, task: Task) -> Result<(), Panicked> {
        let index = self.insert(task);
        self.poll(index)
    }

    /// Runs the task that has been ready the longest; `None` if no task is ready.
    pub(crate) fn run_next(&self) -> Option<Result<(), Panicked>> {
        let index = self.queue.lock().pop_front()?;
        let fault = {
            let slot = &mut self.slots.borrow_mut().all[index];
            slot.signal.is_queued.store(false, Ordering::Relaxed);
            if slot.step != self.step.get() {
                (slot.step, slot.polls) = (self.step.get(), 0);
            }
            slot.polls += 1;
            if slot.signal.is_woken_by_other_thread.swap(false, Ordering::Relaxed) {
                Some(FOREIGN_WAKE)
            } else if slot.polls > MAX_POLLS_PER_STEP {
                Some(BUSY_LOOP)
            } else {
                None
            }
        };
        Some(match fault {
            None => self.poll(index),
            Some(text) => self.end(index, text),
        })
    }

    /// Whether no task is left.
    pub(crate) fn is_idle(&self) -> bool {
        let slots = self.slots.borrow();
        slots.all.len() == slots.free.len()
    }

    /// Whether all message handlers have finished. Spawned tasks don't count.
    pub(crate) fn is_answered(&self) -> bool {
        self.handler_count.get() == 0
    }

    /// Drops all tasks. They hold the node, which holds this executor, so the cycle must be broken
    /// explicitly.
    pub(crate) fn clear(&self) {
        let slots = std::mem::take(&mut *self.slots.borrow_mut()).all;
        self.queue.lock().clear();
        drop(slots);
        // Dropping a task may have woken other tasks, which are gone too.
        self.queue.lock().clear();
    }

    fn insert(&self, task: Task) -> usize {
        if task.origin.is_some() {
            self.handler_count.set(self.handler_count.get() + 1);
        }
        let mut slots = self.slots.borrow_mut();
        if let Some(index) = slots.free.pop() {
            slots.all[index].task = Some(task);
            return index;
        }
        let index = slots.all.len();
        let signal = Arc::new(SlotSignal {
            index,
            is_queued: AtomicBool::new(false),
            is_woken_by_other_thread: AtomicBool::new(false),
            queue: Arc::clone(&self.queue),
        });
        let waker = Some(Waker::from(Arc::clone(&signal)));
        slots.all.push(Slot { task: Some(task), waker, signal, step: 0, polls: 0 });
        index
    }

    fn poll(&self, index: usize) -> Result<(), Panicked> {
        let (mut task, waker) = {
            let slot = &mut self.slots.borrow_mut().all[index];
            // The task was woken after it had ended.
            let Some(task) = slot.task.take() else { return Ok(()) };
            (task, slot.waker.take().expect("a slot has its waker unless its task is running"))
        };
        let mut context = Context::from_waker(&waker);
        // A task that panicked is never polled again, but it may leave the server's own state
        // partially updated.
        let polled = catch_in_task(|| task.future.as_mut().poll(&mut context));
        let panic = match polled {
            Ok(Poll::Pending) => {
                let slot = &mut self.slots.borrow_mut().all[index];
                slot.task = Some(task);
                slot.waker = Some(waker);
                return Ok(());
            }
            Ok(Poll::Ready(())) => None,
            Err(text) => Some(text),
        };
        let origin = self.retire(task);
        let mut slots = self.slots.borrow_mut();
        slots.all[index].waker = Some(waker);
        slots.free.push(index);
        match panic {
            Some(text) => Err(Panicked { origin, text }),
            None => Ok(()),
        }
    }

    /// Aborts a misbehaving task, as if it had panicked with this message.
    fn end(&self, index: usize, text: &str) -> Result<(), Panicked> {
        let Some(task) = self.slots.borrow_mut().all[index].task.take() else { return Ok(()) };
        let origin = self.retire(task);
        self.slots.borrow_mut().free.push(index);
        Err(Panicked { origin, text: text.to_owned() })
    }

    /// Drops a task that has ended. Its destructors may use the executor, so the slots must not be
    /// borrowed here.
    fn retire(&self, task: Task) -> Option<RequestOrigin> {
        let Task { future, origin } = task;
        if origin.is_some() {
            self.handler_count.set(self.handler_count.get() - 1);
        }
        drop(future);
        origin
    }
}

/// The indexes of the slots whose tasks are ready. Wakers are `Send` by contract, hence the lock,
/// which is never contended.
struct ReadyQueue {
    indexes: Mutex<VecDeque<usize>>,
    /// The thread that runs the tasks.
    thread: ThreadMark,
}

impl Default for ReadyQueue {
    fn default() -> Self {
        Self { indexes: Mutex::default(), thread: ThreadMark::current() }
    }
}

impl ReadyQueue {
    fn lock(&self) -> MutexGuard<'_, VecDeque<usize>> {
        self.indexes.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// Identifies a thread among the running ones. Much cheaper to get than a `ThreadId`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
struct ThreadMark(usize);

impl ThreadMark {
    fn current() -> Self {
        thread_local! {
            static MARK: u8 = const { 0 };
        }
        MARK.with(|mark| Self(std::ptr::from_ref(mark).addr()))
    }
}

/// What a slot's waker points to.
struct SlotSignal {
    index: usize,
    is_queued: AtomicBool,
    is_woken_by_other_thread: AtomicBool,
    queue: Arc<ReadyQueue>,
}

impl SlotSignal {
    /// # Panics
    /// If called from a thread other than the node's. The task is also aborted, with the same
    /// message, when the node next runs.
    fn schedule(&self) {
        let is_foreign = ThreadMark::current() != self.queue.thread;
        if is_foreign {
            self.is_woken_by_other_thread.store(true, Ordering::Relaxed);
        }
        if !self.is_queued.swap(true, Ordering::Relaxed) {
            self.queue.lock().push_back(self.index);
        }
        assert!(!is_foreign, "{FOREIGN_WAKE}");
    }
}

impl Wake for SlotSignal {
    fn wake(self: Arc<Self>) {
        self.schedule();
    }

    fn wake_by_ref(self: &Arc<Self>) {
        self.schedule();
    }
}
