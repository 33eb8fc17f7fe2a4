//! Reports each run of a search, for a status line.
//!
//! A watcher returns nothing and sees no result, so it can't influence the search.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};

use glomers_protocol::NodeId;
use glomers_run::requests::PointKind;

use super::Executor;

/// Is called on the thread of each run.
pub trait Watcher: Send + Sync {
    /// `activity` is `None` if the run is not part of a task.
    fn run_begins(&self, activity: Option<Activity<'_>>);

    /// Follows each call of [`Self::run_begins`], even if the run has no result.
    fn run_ends(&self);
}

/// A part of a search that takes one run or more, such as one fault with its control runs.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Task {
    /// Its position in the search: `fault 7 of 101`.
    pub label: Option<String>,
    /// What it tries: `lost reply`.
    pub action: String,
    /// Where it tries that: `worker → db`.
    pub location: Option<String>,
}

/// A run of a task.
#[derive(Debug, Clone, Copy)]
pub struct Activity<'a> {
    /// Its task.
    pub task: &'a Task,
    /// Its number in that task, from 1.
    pub run: u64,
    /// Whether an earlier run of that task was not valid, other than a control run.
    pub follows_failure: bool,
}

/// Where an executor reports its runs. The executors that are derived from it inherit this.
#[derive(Clone, Default)]
pub(super) struct Progress {
    watcher: Option<Arc<dyn Watcher>>,
    task: Option<Arc<RunningTask>>,
}

struct RunningTask {
    task: Task,
    runs: AtomicU64,
    has_failed: AtomicBool,
}

/// The same executor, which reports each run to `watcher`.
pub fn watched(executor: Executor<'_>, watcher: Arc<dyn Watcher>) -> Executor<'_> {
    Executor { progress: Progress { watcher: Some(watcher), task: None }, ..executor }
}

/// The location of a task whose fault is aimed at a request from `src`, or at a sync of `dest`.
pub(crate) fn location(kind: PointKind, src: &NodeId, dest: &NodeId) -> String {
    match kind {
        PointKind::Sync => format!("a sync of {dest}"),
        PointKind::Request | PointKind::Datagram => format!("{src} → {dest}"),
    }
}

impl Executor<'_> {
    /// The same executor, whose runs belong to this task.
    pub(crate) fn for_task(&self, task: Task) -> Self {
        let task = RunningTask { task, runs: AtomicU64::new(0), has_failed: false.into() };
        let mut executor = self.clone();
        executor.progress.task = Some(Arc::new(task));
        executor
    }
}

impl Progress {
    pub(super) fn begin_run(&self) {
        let Some(watcher) = &self.watcher else { return };
        watcher.run_begins(self.task.as_deref().map(|running| Activity {
            task: &running.task,
            run: running.runs.fetch_add(1, Ordering::Relaxed) + 1,
            follows_failure: running.has_failed.load(Ordering::Relaxed),
        }));
    }

    pub(super) fn end_run(&self, has_failed: bool) {
        if let Some(running) = &self.task {
            running.has_failed.fetch_or(has_failed, Ordering::Relaxed);
        }
        if let Some(watcher) = &self.watcher {
            watcher.run_ends();
        }
    }
}
