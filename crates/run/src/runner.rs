//! One run, from the first node's start to the last operation. [`Runner`] has a function for each
//! of its phases, in their order. Those before the first operation are in `startup`.
//!
//! Real and virtual time differ only in the hosts of the nodes.

mod account;
mod failures;
mod history;
mod startup;

use std::cell::RefCell;
use std::mem;
use std::rc::Rc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use glomers_check::{Mode, Operation, OperationKind};
use glomers_node::{Random, Time};
use glomers_plan::Plan;
use glomers_protocol::NodeId;
use glomers_wire::decoder::Decoder;
use glomers_workloads::Workload;
use glomers_workloads::challenge_checks::allows_stale_commits;
use glomers_workloads::clients::{DEFAULT_TIMEOUT, is_timeout};
use glomers_workloads::generator::{
    Generator, Idle, Next, OperationRequest, Scripted, Stagger, TimeLimit,
};
use glomers_world::{ClockKind, DeliveryOrder, ExitReport, World};

use crate::CheckedPlan;
use crate::cancel::Cancel;
use crate::clients::Clients;
use crate::cluster::{Circumstances, Cluster, Hosting, SnapshotReader};
use crate::ending::{Ended, Ending, RunError};
use crate::event::{Event, Observer};
use crate::lateness::Lateness;
use crate::nemeses::{self, Nemesis};
use crate::obstacles::Obstacles;
use crate::requests::RequestLog;
use crate::test_host::TestHost;

/// For this long after a fault, a server may fail to start because others are still recovering.
const FAULT_AFTERMATH: Duration = Duration::from_secs(60);
/// In real time, a run notices its cancellation after at most this long.
const CANCEL_INTERVAL: Duration = Duration::from_millis(100);

/// A run in progress.
pub struct Runner<'a> {
    plan: &'a CheckedPlan,
    workload: Workload,
    world: World,
    cluster: Cluster,
    clients: Clients,
    nemesis: Nemesis,
    test: Option<TestHost>,
    requests: Option<RequestLog>,
    snapshots: Option<SnapshotReader>,
    /// Reads the traffic before the first operation.
    startup_decoder: Rc<RefCell<Decoder>>,
    /// In a run without faults, until the test takes them over.
    obstacles: Option<Obstacles>,
    observer: &'a mut dyn Observer,
    /// The number of the signal that ends the run; zero until there is one.
    signal: &'a AtomicUsize,
    /// Ends a run whose result is no longer needed.
    cancel: Option<&'a Cancel>,
    /// Ends a run without a sign of a failure, as interrupted.
    max_work: Option<u64>,
    /// When to stop without healing, counted from `origin`.
    stop_at: Option<Time>,
    /// The delivery order of messages between nodes. It takes effect once the first operation may
    /// start.
    order: Option<DeliveryOrder>,
    /// When the first operation could start.
    origin: Time,
    /// The index of the next operation.
    next_index: u64,
    /// A buffer for encoding an operation.
    record: Vec<u8>,
    /// See [`Account`](crate::account::Account).
    hash_before_recovery: u64,
    has_waited: bool,
    lateness: Lateness,
    exits: Vec<ExitReport>,
    failures: Vec<(NodeId, String)>,
    /// The ending, once a node has exceeded a limit.
    exceeded: Option<Ending>,
    /// When the run ends because of `fail_fast`, in the world's time.
    failing_at: Option<Time>,
    /// How many protocol violations the observer has received.
    reported_violations: usize,
    /// How many violated assertions it has received.
    reported_assertions: usize,
}

/// Why a run stops before its next phase.
enum Stop {
    Early(Ending),
    Failed(RunError),
}

impl<E: Into<RunError>> From<E> for Stop {
    fn from(error: E) -> Self {
        Self::Failed(error.into())
    }
}

impl<'a> Runner<'a> {
    /// Prepares a run of `plan` in `world`. Storing a signal's number in `signal` interrupts the
    /// run.
    pub fn of(
        plan: &'a CheckedPlan,
        mode: Mode,
        mut world: World,
        hosting: Hosting,
        observer: &'a mut dyn Observer,
        signal: &'a AtomicUsize,
    ) -> Self {
        // A limit of the user's replaces the whole default, and Maelstrom has none.
        if plan.message_limit.is_none() && mode == Mode::Strict {
            world.limit_copies();
        }
        let workload = plan.workload(mode);
        Self {
            cluster: Cluster::new(plan, hosting, workload.set_up.clone()),
            clients: Clients::new(plan),
            nemesis: Nemesis::default(),
            test: None,
            requests: None,
            snapshots: None,
            obstacles: None,
            startup_decoder: Rc::default(),
            order: (world.options().clock == ClockKind::Virtual).then(|| plan.delivery_order()),
            plan,
            workload,
            world,
            observer,
            signal,
            cancel: None,
            max_work: None,
            stop_at: None,
            origin: Time::ZERO,
            next_index: 0,
            record: Vec::new(),
            hash_before_recovery: 0,
            has_waited: false,
            lateness: Lateness::default(),
            exits: Vec::new(),
            failures: Vec::new(),
            exceeded: None,
            failing_at: None,
            reported_violations: 0,
            reported_assertions: 0,
        }
    }

    /// Replaces the plan's delivery order. Real time has none.
    pub fn in_order(self, order: DeliveryOrder) -> Self {
        Self { order: self.order.is_some().then_some(order), ..self }
    }

    /// Ends the run as interrupted once `cancel` is canceled, or after `max_work`.
    #[must_use]
    pub fn until(self, cancel: &'a Cancel, max_work: Option<u64>) -> Self {
        Self { cancel: Some(cancel), max_work, ..self }
    }

    /// Ends the run as interrupted, this long after its first operation could start.
    #[must_use]
    pub fn stop_at(self, elapsed: Option<Duration>) -> Self {
        Self { stop_at: elapsed.map(|elapsed| Time::ZERO + elapsed), ..self }
    }

    /// Executes the run.
    ///
    /// # Errors
    /// [`RunError`], when the workbench itself can't continue. A node's failure is an [`Ending`] or
    /// a protocol violation.
    pub fn run(mut self) -> Result<Ended, RunError> {
        let ending = match self.run_phases() {
            Ok(()) => Ending::Complete,
            Err(Stop::Early(ending)) => ending,
            Err(Stop::Failed(error)) => return Err(error),
        };
        if ending == Ending::FailedFast {
            self.observer.event(&Event::FailedFast);
        }
        // Read them now, because the nodes' directories may be removed before the world ends.
        self.world.read_assertions();
        self.world.report_blocked_programs();
        self.report_assertions();
        self.observer.event(&Event::TearingDown);
        let account = self.take_account();
        self.observer.event(&Event::Ended(&account));
        Ok(Ended {
            ending,
            replies: self.cluster.replies().take(),
            lateness: self.lateness,
            failures: self.failures,
            exits: self.exits,
            faults: self.nemesis.script(),
            world: self.world,
        })
    }

    fn run_phases(&mut self) -> Result<(), Stop> {
        nemeses::check(self.plan, self.cluster.node_kind())?;
        self.start_nodes()?;
        self.set_up_nodes()?;
        let mut generator = self.generator();
        self.operate(&mut generator)?;
        self.nemesis.end_script(self.elapsed());
        self.drain(&mut generator, false)?;
        if self.plan.liveness.is_zero() {
            self.hash_before_recovery = self.world.trace_hash();
        }
        self.finish()
    }

    /// Runs the generator's operations and the nemesis until the generator is done.
    fn operate(&mut self, generator: &mut dyn Generator) -> Result<(), Stop> {
        loop {
            self.process_completions(generator)?;
            let now = self.elapsed();
            while let Some(step) = self.nemesis.act(now, &mut self.world, &mut self.cluster) {
                self.record_step(step)?;
            }
            self.clients.follow_members(&mut self.cluster, &mut self.world);
            let aim = self.nemesis.aim(self.plan);
            self.clients.free.favor(aim, self.plan.nodes.len());
            let calm = self.nemesis.calm();
            self.clients.free.calm = calm;
            let is_over =
                calm.is_some_and(|it| it.is_final && now >= it.since + self.plan.liveness);
            let wake = loop {
                match generator.next(&mut self.clients.context(now)) {
                    Next::Operation(request) if is_over || request.is_last() => {
                        self.invoke(generator, request.into_last());
                        return Ok(());
                    }
                    Next::Operation(request) => {
                        if self.has_waited && self.plan.has_fixed_starts() {
                            self.cluster.renew_test(&mut self.world)?;
                        }
                        self.invoke(generator, request);
                    }
                    Next::Later(at) => break Some(at),
                    Next::WhenFree => break None,
                    Next::Done => return Ok(()),
                }
            };
            if self.plan.test_rules.ends_early
                && wake == Some(Time::ZERO + self.plan.time_limit)
                && self.clients.busy_count() == 0
                && self.nemesis.is_finished()
            {
                return Ok(());
            }
            // An operation that needs no message has completed by now, so the next need not wait.
            if !self.clients.have_completed() {
                let until = wake.into_iter().chain(self.nemesis.due()).min();
                self.turn(until.map_or(Time::MAX, |until| self.in_world(until)))?;
            }
        }
    }

    /// Heals every fault, and waits until the operations in progress have completed.
    fn drain(&mut self, generator: &mut dyn Generator, is_final: bool) -> Result<(), Stop> {
        self.heal()?;
        self.observer.event(&Event::Draining { is_final, operations: self.clients.busy_count() });
        while self.clients.busy_count() > 0 {
            if !self.clients.have_completed() {
                self.turn(Time::MAX)?;
            }
            self.process_completions(generator)?;
            self.clients.follow_members(&mut self.cluster, &mut self.world);
        }
        Ok(())
    }

    /// Gives the nodes time to recover, and runs the final operations, if the workload has any.
    fn finish(&mut self) -> Result<(), Stop> {
        let Some(mut generator) = self.workload.final_generator.take() else { return Ok(()) };
        // Late messages could fail the final reads of a correct node.
        self.world.end_long_tail();
        if allows_stale_commits(self.plan) {
            self.world.end_stale_reads();
        }
        self.observer.event(&Event::Recovering { pause: self.plan.recovery });
        self.idle_for(self.plan.recovery, &mut generator)?;
        self.has_waited = true;
        // A replay has not used the stream of the other operations.
        self.clients.random = Random::derive(self.plan.seed, "final operations");
        self.requests.iter_mut().for_each(RequestLog::stop);
        self.observer.event(&Event::Finishing);
        self.operate(&mut generator)?;
        self.drain(&mut generator, true)
    }

    fn idle_for(&mut self, pause: Duration, generator: &mut dyn Generator) -> Result<(), Stop> {
        let end = self.elapsed() + pause;
        while self.elapsed() < end {
            self.process_completions(generator)?;
            self.turn(self.in_world(end))?;
        }
        Ok(())
    }

    /// The operations until the time limit.
    fn generator(&mut self) -> TimeLimit<Box<dyn Generator>> {
        let generated = mem::replace(&mut self.workload.generator, Box::new(Idle));
        let spread: Box<dyn Generator> = if let Some(operations) = &self.plan.operations {
            Box::new(Scripted::new(generated, operations, self.plan.concurrency))
        } else if self.plan.rate_hz > 0.0 {
            let Plan { rate_hz, time_limit, liveness, load, .. } = **self.plan;
            // The first operations after the faults still reveal their damage.
            let quiet_from = Time::ZERO + time_limit.saturating_sub(liveness.mul_f64(0.9));
            let stagger = Stagger::new(rate_hz, generated).with_bursts(load.has_bursts);
            Box::new(stagger.quiet_from(load.has_quiet_end.then_some(quiet_from)))
        } else {
            Box::new(Idle)
        };
        TimeLimit::new(self.plan.time_limit, spread)
    }

    /// Processes the results of the last turn, unless the run must end early.
    fn process_completions(&mut self, generator: &mut dyn Generator) -> Result<(), Stop> {
        let is_spent = self.max_work.is_some_and(|max| self.world.work() > max)
            && self.reported_assertions == 0
            && !self.observer.has_failed();
        let has_read_data = self.snapshots.as_ref().is_some_and(SnapshotReader::is_done);
        if is_spent || has_read_data || self.stop_at.is_some_and(|at| at <= self.elapsed()) {
            return Err(Stop::Early(Ending::Interrupted { signal: 0 }));
        }
        let has_failed = self.failing_at.is_some_and(|at| at <= self.world.now());
        // In real time, each request to a dead node would cost a timeout, and change no verdict.
        let has_dead_node = self.is_in_real_time() && !self.exits.is_empty();
        let is_decided = has_failed || has_dead_node && self.observer.has_failed();
        if let Some(ending) = self.early_ending().or(is_decided.then_some(Ending::FailedFast)) {
            return self.stop(ending);
        }
        while let Some((thread, mut operation)) = self.clients.next_completed() {
            if self.clients.retry(thread, &operation, &*self.workload.client, &mut self.world) {
                continue;
            }
            self.record(&mut operation);
            generator.observe(thread, &operation);
            // A fault can keep a correct node from answering, and it may poll meanwhile.
            if is_timeout(&operation) && self.nemesis.is_idle_for(DEFAULT_TIMEOUT, self.elapsed()) {
                self.kill_if_spinning(&self.clients.node(thread).clone());
            }
            let node = self.clients.node(thread);
            let has_answered =
                self.cluster.replies().borrow().unanswered().all(|(silent, _)| silent != node);
            self.nemesis.observe_response(node, has_answered);
            if operation.kind == OperationKind::Ok {
                self.nemesis.observe_success(self.elapsed(), node, &operation);
            }
            let is_unknown = operation.kind == OperationKind::Info;
            self.observer.operation(operation);
            if is_unknown {
                let is_reusable = self.workload.client.is_reusable();
                self.clients.crash(thread, is_reusable, &mut self.cluster, &mut self.world);
            }
            self.clients.free.give_back(thread);
        }
        if self.plan.fail_fast && self.observer.has_failed() {
            self.failing_at.get_or_insert(self.world.now() + nemeses::REACTION_TIME);
        }
        self.observer.turn(&self.world, self.elapsed());
        self.process_preparations();
        self.exceeded.take().map_or(Ok(()), |ending| self.stop(ending))
    }

    /// Heals every fault, and ends the run.
    fn stop(&mut self, ending: Ending) -> Result<(), Stop> {
        self.heal()?;
        Err(Stop::Early(ending))
    }

    /// Runs the world until something happens, or until the given time.
    fn turn(&mut self, mut until: Time) -> Result<(), RunError> {
        until = until.min(self.failing_at.unwrap_or(Time::MAX));
        if self.cancel.is_some() && self.is_in_real_time() {
            until = until.min(self.world.now() + CANCEL_INTERVAL);
        }
        let stop = self.stop_at.filter(|at| *at > self.elapsed()).map(|at| self.in_world(at));
        let restart = self.cluster.next_restart();
        let of_test = self.test.as_ref().and_then(TestHost::due);
        let snapshot = self.snapshots.as_ref().and_then(SnapshotReader::due);
        let until = [stop, restart, of_test, snapshot].into_iter().flatten().fold(until, Time::min);
        let turn = self.world.turn(until)?;
        self.test.iter_mut().for_each(|test| test.act(&mut self.world));
        self.snapshots.iter_mut().for_each(|reader| reader.act(&mut self.world, &self.cluster));
        if restart.is_some() {
            self.cluster.restart_due(&mut self.world)?;
        }
        if self.world.now() >= until {
            self.lateness.record(self.world.now().since(until));
        }
        self.cluster.observe_disks(&self.world);
        self.log_syncs();
        self.cluster.end_due_startups(&mut self.world);
        self.cluster.observe_readiness(&self.world);
        for exit in turn.exits {
            let circumstances = Circumstances {
                is_after_fault: !self.nemesis.is_idle_for(FAULT_AFTERMATH, self.elapsed()),
                disrupted_until: self.nemesis.disrupted_until(),
                backoff: self.nemesis.backoff(self.plan, self.elapsed()),
            };
            if let Some(exit) = self.cluster.observe_exit(&mut self.world, exit, &circumstances) {
                self.observer.event(&Event::NodeExited { exit: &exit });
                self.exits.push(exit);
            }
        }
        self.report_violations();
        self.report_assertions();
        Ok(())
    }

    /// Hands an operation to a thread's client.
    fn invoke(&mut self, generator: &mut dyn Generator, request: OperationRequest) {
        let OperationRequest { thread, f, value, extra } = request;
        let process = self.clients.processes[thread];
        let mut operation = Operation { extra, ..Operation::invoke(process, f, value) };
        self.record(&mut operation);
        generator.observe(thread, &operation);
        self.observer.operation(operation.clone());
        self.nemesis.observe_operation();
        self.clients.invoke(thread, operation, &*self.workload.client, &mut self.world);
    }

    fn heal(&mut self) -> Result<(), RunError> {
        while let Some(step) = self.nemesis.stop(self.elapsed(), &mut self.world, &mut self.cluster)
        {
            // A replay records the end of each fault before it ends the next.
            self.record_step(step)?;
        }
        Ok(())
    }

    fn is_in_real_time(&self) -> bool {
        self.world.options().clock == ClockKind::Real
    }

    /// The time since the first operation could start.
    fn elapsed(&self) -> Time {
        Time::ZERO + self.world.now().since(self.origin)
    }

    /// Converts a time since the first operation could start to the world's time.
    fn in_world(&self, elapsed: Time) -> Time {
        self.origin + elapsed.since(Time::ZERO)
    }

    /// The ending, if a signal, a cancellation or an exceeded limit has stopped the run.
    fn early_ending(&mut self) -> Option<Ending> {
        let signal = self.signal.load(Ordering::Relaxed);
        if signal != 0 || self.cancel.is_some_and(Cancel::is_canceled) {
            return Some(Ending::Interrupted { signal: u8::try_from(signal).unwrap_or(u8::MAX) });
        }
        let storm = self.world.message_storm().cloned();
        self.exceeded.take().or(storm.map(|storm| Ending::MessageStorm(Box::new(storm))))
    }
}
