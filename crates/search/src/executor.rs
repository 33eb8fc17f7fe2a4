//! Runs plans under virtual time, for every search and for simulations.
//!
//! [`Executor::run`] takes one [`Job`] to its conclusion. [`Executor::for_each`] spreads many over
//! threads and returns the results in order, so a search's outcome never depends on the number of
//! threads. A canceled run has no result, so a search can't mistake it for a verdict.
//!
//! - `audit`: repeats runs without the cache;
//! - `job`: one plan, and what to record of its run;
//! - `pool`: the threads;
//! - `progress`: reports each run, and what it is for.

mod audit;
pub(crate) mod job;
pub(crate) mod pool;
pub mod progress;

use std::any::Any;
use std::num::NonZero;
use std::ops::ControlFlow;
use std::sync::Arc;
use std::{io, thread};

use glomers_check::{Mode, Validity};
use glomers_plan::Plan;
use glomers_plan::test::Intervention;
use glomers_run::cancel::Cancel;
use glomers_run::cluster::Hosting;
use glomers_run::{PlanError, RunError};
use glomers_world::bind_worker_thread;
use glomers_world::cache::Cache;

pub use self::job::{Finished, Job};
use self::progress::Progress;

/// Runs under virtual time never wait, so more threads would only take memory and delay the
/// reaction to a signal.
const MAX_THREADS_PER_CPU: usize = 4;
/// Each thread has a cache of its own, and its first run boots. For this many items, that takes
/// longer than to run them all on a thread that has a cache.
const FEW_ITEMS: usize = 8;

/// The nodes under test.
pub trait Nodes {
    /// How to host the nodes of one run.
    ///
    /// # Errors
    /// If the system lacks something that the nodes need.
    fn host(&self, plan: &Plan) -> Result<Hosted, RunError>;

    /// The same without a cache, for a run that must leave no logs.
    ///
    /// # Errors
    /// As [`host`](Self::host).
    fn host_from_boot(&self, plan: &Plan) -> Result<Hosted, RunError> {
        self.host(plan)
    }

    /// Whether an earlier run on this thread has left a cache.
    fn has_cache(&self) -> bool {
        false
    }

    /// Each thread of a pool calls it after its last run.
    fn leave_thread(&self) {}
}

/// The nodes of one run.
pub struct Hosted {
    /// How they are started.
    pub hosting: Hosting,
    /// What spares them the steps of earlier runs.
    pub cache: Option<Cache>,
    /// It is dropped after they have stopped, as a temporary directory must be.
    pub guard: Box<dyn Any>,
}

impl<F: Fn() -> Hosting> Nodes for F {
    fn host(&self, _: &Plan) -> Result<Hosted, RunError> {
        Ok(Hosted { hosting: self(), cache: None, guard: Box::new(()) })
    }
}

/// Why a run or a search has no result.
#[derive(Debug, thiserror::Error)]
pub enum ExecuteError {
    /// The executor's [`Cancel`] was canceled.
    #[error("interrupted before there was a result")]
    Canceled,
    /// A run needed more work than its search allows.
    #[error("a run exceeded the budget of its search")]
    OverBudget,
    /// A cache has changed a run, so all runs that have used one must be repeated.
    #[error("the runs with copies of hosts can't be trusted")]
    SpoiledCache,
    /// The system refused another thread.
    #[error("can't start a thread for parallel runs: {0}")]
    Thread(#[source] io::Error),
    /// A plan could not be run.
    #[error(transparent)]
    Run(#[from] RunError),
}

impl From<PlanError> for ExecuteError {
    fn from(error: PlanError) -> Self {
        Self::Run(error.into())
    }
}

/// Runs plans on the same nodes, in the same mode.
#[derive(Clone)]
#[must_use]
pub struct Executor<'a> {
    nodes: Hosts<'a>,
    mode: Mode,
    cancel: Cancel,
    /// The number of the pool's thread that this executor is on.
    worker: Option<usize>,
    progress: Progress,
}

/// The nodes of an executor, and the threads on which they may run.
#[derive(Clone)]
enum Hosts<'a> {
    OnThisThread(&'a dyn Nodes),
    OnThreads(Arc<dyn Nodes + Send + Sync + 'a>, NonZero<usize>),
}

impl<'a> Executor<'a> {
    /// Runs everything on the calling thread.
    pub fn new(nodes: &'a dyn Nodes, mode: Mode) -> Self {
        Self::on(Hosts::OnThisThread(nodes), mode)
    }

    fn on(nodes: Hosts<'a>, mode: Mode) -> Self {
        Self { nodes, mode, cancel: Cancel::default(), worker: None, progress: Progress::default() }
    }

    /// Uses up to `threads` threads, by default one per CPU, and never more than four per CPU. On
    /// WebAssembly it uses none.
    pub fn parallel(
        nodes: impl Nodes + Send + Sync + 'a,
        mode: Mode,
        threads: Option<NonZero<usize>>,
    ) -> Self {
        let cpus = thread::available_parallelism().map_or(1, NonZero::get);
        let threads = threads.map_or(cpus, NonZero::get).min(cpus * MAX_THREADS_PER_CPU);
        let threads = NonZero::new(threads).filter(|_| !cfg!(target_family = "wasm"));
        Self::on(Hosts::OnThreads(Arc::new(nodes), threads.unwrap_or(NonZero::<usize>::MIN)), mode)
    }

    /// Abandons all runs once `cancel` is canceled.
    pub fn until(self, cancel: &Cancel) -> Self {
        Self { cancel: cancel.clone(), ..self }
    }

    /// An executor for other nodes on the calling thread, with the same mode and cancellation.
    pub fn with_nodes<'b>(&self, nodes: &'b dyn Nodes) -> Executor<'b> {
        let executor = Executor::new(nodes, self.mode).until(&self.cancel);
        Executor { worker: self.worker, progress: self.progress.clone(), ..executor }
    }

    /// The token that cancels its runs.
    pub(crate) fn cancel(&self) -> &Cancel {
        &self.cancel
    }

    /// Checks for cancellation between two runs.
    ///
    /// # Errors
    /// If the executor is canceled.
    pub fn check(&self) -> Result<(), ExecuteError> {
        pool::check(&self.cancel)
    }

    /// Runs one job on the calling thread.
    ///
    /// # Errors
    /// If the run is canceled, a node can't be started, or the cache is spoiled.
    pub fn run(&self, job: Job<'_>) -> Result<Finished, ExecuteError> {
        let (plan, hosted) = (job.plan(), self.nodes().host(job.plan())?);
        let ledger = hosted.cache.as_ref().map(|cache| cache.ledger().clone());
        ledger.iter().try_for_each(audit::check)?;
        let (result, number) = self.run_hosted(job, hosted);
        let Some(ledger) = ledger else { return result };
        audit::check(&ledger)?;
        let finished = result?;
        if number.is_some_and(audit::is_sampled) {
            self.audit(Job::new(plan), &finished.conclusion, &ledger)?;
        }
        Ok(finished)
    }

    /// The same, but every program really runs from its start.
    ///
    /// # Errors
    /// As [`run`](Self::run).
    pub fn run_from_boot(&self, job: Job<'_>) -> Result<Finished, ExecuteError> {
        let hosted = self.nodes().host_from_boot(job.plan())?;
        self.run_hosted(job, hosted).0
    }

    /// Also returns the run's number among those that a cache has shortened.
    fn run_hosted(
        &self,
        mut job: Job<'_>,
        Hosted { hosting, cache, guard: _guard }: Hosted,
    ) -> (Result<Finished, ExecuteError>, Option<u64>) {
        if let (Some(worker), Hosting::Lockstep(_)) = (self.worker, &hosting) {
            // Programs share the CPU of their supervisor, so supervisors must not share one.
            bind_worker_thread(worker);
        }
        job.world().surroundings().cache.clone_from(&cache);

        // The judge holds or cuts short the test of a control run, so its verdict says nothing.
        let is_control = job.plan().test_rules.intervention != Intervention::default();

        self.progress.begin_run();
        let result = job.run(self.mode, hosting, &self.cancel);
        let has_failed = |run: &Finished| run.conclusion.validity != Validity::Valid;
        self.progress.end_run(!is_control && result.as_ref().is_ok_and(has_failed));

        (result, cache.and_then(|cache| cache.end_run()))
    }

    fn nodes(&self) -> &dyn Nodes {
        match &self.nodes {
            Hosts::OnThisThread(nodes) => *nodes,
            Hosts::OnThreads(nodes, _) => &**nodes,
        }
    }

    /// Calls `work` for each item, in parallel if possible, and passes the results to `on_result`
    /// in the order of the items. `work` runs its jobs with the executor that it is given. When
    /// `on_result` breaks, the runs of later items are canceled.
    ///
    /// Items are taken as they are needed, so there may be infinitely many. At most one thread per
    /// item is started, and all have ended when this returns.
    ///
    /// # Errors
    /// The error of the first item that has one, after the results before it. Also if the executor
    /// is canceled, or a thread can't be started.
    ///
    /// # Panics
    /// If `work` panics, in place of that item's result.
    pub fn for_each<I: Send, T: Send>(
        &self,
        items: impl IntoIterator<Item = I>,
        work: impl Fn(I, &Executor<'_>) -> Result<T, ExecuteError> + Sync,
        on_result: impl FnMut(T) -> ControlFlow<()>,
    ) -> Result<(), ExecuteError> {
        let items = items.into_iter();
        let stays =
            items.size_hint().1.is_some_and(|most| most <= FEW_ITEMS) && self.nodes().has_cache();
        let (nodes, threads) = match &self.nodes {
            Hosts::OnThreads(nodes, threads) if threads.get() > 1 && !stays => (&**nodes, *threads),
            _ => return pool::sequential(&self.cancel, items, |item| work(item, self), on_result),
        };
        let mode = self.mode;
        let progress = &self.progress;
        let work = |item, worker, cancel: &Cancel| {
            let executor = Executor::new(nodes, mode).until(cancel);
            work(item, &Executor { worker: Some(worker), progress: progress.clone(), ..executor })
        };
        pool::parallel(threads, &self.cancel, items, work, || nodes.leave_thread(), on_result)
    }
}

#[cfg(test)]
mod tests;
