//! The checkers on a thread of their own, so that a run at full speed does not wait for them.

use std::io;
use std::panic::resume_unwind;
use std::sync::mpsc::{Receiver, Sender, SyncSender, channel, sync_channel};
use std::thread::{Builder, JoinHandle};

use glomers_check::{Interrupt, Mode};
use glomers_run::CheckedPlan;

use super::checkers::{Checked, Checkers, Input};

/// How many events are sent to the thread in one batch.
const BATCH_EVENTS: usize = 1024;
/// A batch is sent once it spans this much time, so that the checkers keep up with a slow run.
const BATCH_AGE_NS: u64 = 10_000_000;
/// How many batches may wait before the run waits too. Bounds the memory of a run that is faster
/// than its checkers.
const WAITING_BATCHES: usize = 64;

/// The checkers' thread, and the batch that is being filled for it.
pub(super) struct CheckerThread {
    /// None once the run has ended.
    batches: Option<SyncSender<Vec<Input>>>,
    /// Empty batches that the thread returns for reuse.
    spare: Receiver<Vec<Input>>,
    thread: JoinHandle<Checked>,
    batch: Vec<Input>,
    /// The time of the batch's first operation.
    first_ns: Option<u64>,
}

impl CheckerThread {
    /// Starts the thread.
    ///
    /// # Errors
    /// If the platform has no threads, or can't start another.
    pub(super) fn start(plan: &CheckedPlan, mode: Mode) -> io::Result<Self> {
        let (batches, waiting) = sync_channel(WAITING_BATCHES);
        let (used, spare) = channel();
        let plan = plan.clone();
        // Checkers stay on the thread that made them: they need not be `Send`.
        let thread = Builder::new()
            .name("checkers".into())
            .spawn(move || run(Checkers::of(&plan, mode, Interrupt::default()), &waiting, &used))?;
        Ok(Self { batches: Some(batches), spare, thread, batch: Vec::new(), first_ns: None })
    }

    pub(super) fn push(&mut self, input: Input) {
        let mut is_last = self.batch.len() + 1 >= BATCH_EVENTS;
        if let Input::Operation(operation) = &input {
            let first_ns = *self.first_ns.get_or_insert(operation.time_ns);
            is_last |= operation.time_ns.saturating_sub(first_ns) >= BATCH_AGE_NS;
        }
        self.batch.push(input);
        if is_last {
            self.flush();
        }
    }

    /// Lets the checkers compute their verdicts while the run's processes are stopped.
    pub(super) fn end(&mut self) {
        self.flush();
        self.batches = None;
    }

    /// Waits for the verdicts. A panic of the thread continues here.
    pub(super) fn finish(mut self) -> Checked {
        self.end();
        self.thread.join().unwrap_or_else(|panic| resume_unwind(panic))
    }

    fn flush(&mut self) {
        let spare = self.spare.try_recv().unwrap_or_default();
        let batch = std::mem::replace(&mut self.batch, spare);
        self.first_ns = None;
        if let Some(batches) = &self.batches {
            // This fails only if the thread has panicked, which `finish` reports.
            let _ = batches.send(batch);
        }
    }
}

fn run(
    mut checkers: Checkers,
    batches: &Receiver<Vec<Input>>,
    used: &Sender<Vec<Input>>,
) -> Checked {
    for mut batch in batches {
        batch.iter().for_each(|input| checkers.observe_input(input));
        batch.clear();
        // At the end of the run it is not needed any more.
        let _ = used.send(batch);
    }
    checkers.finish()
}
