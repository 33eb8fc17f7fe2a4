//! One run, from a plan to its conclusion.

use std::sync::atomic::AtomicUsize;

use glomers_check::{Mode, Operation};
use glomers_node::Time;
use glomers_run::cancel::Cancel;
use glomers_run::cluster::Hosting;
use glomers_run::{CheckedPlan, Ending, Event, Observer, RunError, Runner};
use glomers_verdict::{Analysis, Conclusion};
use glomers_world::{ClockKind, DeliveryOrder, Journal, World};

use super::ExecuteError;
use super::pool::check;

/// A plan to run, and what to record of its run.
#[must_use = "a job does nothing until an executor runs it"]
pub struct Job<'a> {
    plan: &'a CheckedPlan,
    world: World,
    order: DeliveryOrder,
    keeps_history: bool,
    max_work: Option<u64>,
    on_event: Option<EventHandler<'a>>,
}

type EventHandler<'a> = &'a mut dyn FnMut(&Event<'_>);

/// The result of a [`Job`].
pub struct Finished {
    /// The verdict and the metrics.
    pub conclusion: Conclusion,
    /// The operations; empty unless the job [asked for them](Job::with_history).
    pub history: Vec<Operation>,
}

impl<'a> Job<'a> {
    /// Records neither the journal nor the history, which take most of a run's memory.
    pub fn new(plan: &'a CheckedPlan) -> Self {
        Self::with_journal(plan, Journal::hash_only())
    }

    /// Writes the run to this journal. One in memory is returned in the conclusion.
    pub fn with_journal(plan: &'a CheckedPlan, journal: Journal) -> Self {
        Self::on_clock(plan, journal, ClockKind::Virtual)
    }

    /// A job on either clock. In real time, the executor's nodes must be processes.
    pub fn on_clock(plan: &'a CheckedPlan, journal: Journal, clock: ClockKind) -> Self {
        let world = World::new(plan.world_options(clock), journal);
        Self {
            plan,
            world,
            order: plan.delivery_order(),
            keeps_history: false,
            max_work: None,
            on_event: None,
        }
    }

    /// Also records the history.
    pub fn with_history(self) -> Self {
        Self { keeps_history: true, ..self }
    }

    /// Calls `handler` with each event of the run.
    pub fn on_event(self, handler: &'a mut dyn FnMut(&Event<'_>)) -> Self {
        Self { on_event: Some(handler), ..self }
    }

    /// Replaces the plan's delivery order.
    pub fn in_order(self, order: DeliveryOrder) -> Self {
        Self { order, ..self }
    }

    /// Abandons the run after this much work, unless it has a sign of a failure.
    pub(crate) fn within(self, max_work: Option<u64>) -> Self {
        Self { max_work, ..self }
    }

    /// The world before the run, for example to watch its messages.
    pub fn world(&mut self) -> &mut World {
        &mut self.world
    }

    pub(super) fn plan(&self) -> &'a CheckedPlan {
        self.plan
    }

    pub(super) fn run(
        self,
        mode: Mode,
        hosting: Hosting,
        cancel: &Cancel,
    ) -> Result<Finished, ExecuteError> {
        let Self { plan, mut world, order, keeps_history, max_work, on_event } = self;
        if let Some(signal) = cancel.signal_source() {
            world.set_interrupt(signal);
        }
        let analysis = Analysis::until(plan, mode, cancel.interrupt());
        let mut recorder = Recorder { analysis, history: keeps_history.then(Vec::new), on_event };
        let no_signal = AtomicUsize::new(0);
        let runner = Runner::of(plan, mode, world, hosting, &mut recorder, &no_signal);
        let ended = runner.in_order(order).until(cancel, max_work).run();
        check(cancel)?;
        let ended = ended?;
        if max_work.is_some() && matches!(ended.ending, Ending::Interrupted { .. }) {
            return Err(ExecuteError::OverBudget);
        }
        let conclusion = Conclusion::draw(plan, ended, recorder.analysis);
        // The checkers may have been interrupted in the meantime.
        check(cancel)?;
        let conclusion = conclusion.map_err(RunError::Journal)?;
        Ok(Finished { conclusion, history: recorder.history.unwrap_or_default() })
    }
}

/// Passes a run to its checkers, and collects its history.
pub(crate) struct Recorder<'a> {
    pub(crate) analysis: Analysis,
    pub(crate) history: Option<Vec<Operation>>,
    pub(crate) on_event: Option<EventHandler<'a>>,
}

impl Observer for Recorder<'_> {
    fn event(&mut self, event: &Event<'_>) {
        self.analysis.observe_event(event);
        if let Some(handler) = &mut self.on_event
            && !matches!(event, Event::CasesFailed(_) | Event::Ended(_))
        {
            handler(event);
        }
    }

    fn operation(&mut self, operation: Operation) {
        self.analysis.observe(&operation);
        if let Some(history) = &mut self.history {
            history.push(operation);
        }
    }

    fn turn(&mut self, _: &World, _: Time) {}

    fn has_failed(&self) -> bool {
        self.analysis.has_failed()
    }
}
