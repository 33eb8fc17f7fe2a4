//! The operations of a run with a batch of planned faults.

use std::cell::RefCell;
use std::rc::Rc;

use glomers_node::Time;

use super::{Runner, Stop};
use crate::plan::batch::Batch;
use crate::plan::cluster_file::TEST;
use crate::plan::cluster_file::definition::RUN;
use crate::plan::service::TestRule;
use crate::run::batch::{Aim, Attempt, BatchRecord, Dealer, Disturbance, Order};
use crate::run::requests::Entry;
use crate::workloads::generator::{Generator, OperationRequest};

/// Each late reply that outlasts its case takes up a connection, and a pool may have only five.
const MAX_ACTIVE_FAULTS: usize = 3;

#[derive(Default)]
pub(super) struct BatchState {
    pub(super) record: BatchRecord,
    /// The requests and replies of the last turn.
    pub(super) traffic: Rc<RefCell<Vec<Entry>>>,
    /// The index of the current execution.
    execution: usize,
    /// The fault whose script is running, and how many injections preceded it.
    started: Option<(usize, usize)>,
}

impl Runner<'_> {
    /// Between two executions, the service gets its time for recovery.
    pub(super) fn run_batch(
        &mut self,
        batch: &Batch,
        generator: &mut dyn Generator,
    ) -> Result<(), Stop> {
        let mut dealer = Dealer::new(batch, self.has_fault_per_case());
        while let Some(faults) = dealer.deal() {
            if self.batch.execution > 0 {
                if self.plan.test_options().runs_once {
                    break;
                }
                self.idle_for(batch.pause, generator)?;
            }
            let earlier = self.batch.record.attempts.len();
            let executed = self.execute_with(batch, &faults, generator);
            self.record_attempt();
            executed?;
            self.nemesis.script.withdraw();
            let BatchState { record, execution, .. } = &mut self.batch;
            let Some(test) = &self.test else { break };
            let attempts = &mut record.attempts[earlier..];
            record.unreachable.extend(dealer.settle(*execution, faults, attempts, test.record()));
            *execution += 1;
        }
        Ok(())
    }

    /// Executes the test once, and waits until its faults have ended.
    fn execute_with(
        &mut self,
        batch: &Batch,
        faults: &[usize],
        generator: &mut dyn Generator,
    ) -> Result<(), Stop> {
        let (mut aim, mut deadline) = (Aim::new(batch, faults), None);
        self.batch.traffic.take();
        if let Some(&fault) = faults.iter().find(|&&fault| batch.faults[fault].target.is_none()) {
            self.start_fault(fault, None);
        }
        self.invoke(generator, OperationRequest::new(0, RUN, ()));
        loop {
            self.process_completions(generator)?;
            for entry in self.batch.traffic.take() {
                self.aim_at(&entry, &mut aim);
            }
            let now = self.elapsed();
            while let Some(step) = self.nemesis.act(now, &mut self.world, &mut self.cluster) {
                if step.has_begun {
                    aim.confirm();
                }
                self.record_step(step)?;
            }
            let mut until = self.nemesis.due();
            if self.clients.busy_count() == 0 && until.is_none() {
                // A server may reach the point of a fault only after the execution.
                let end = *deadline.get_or_insert(now + batch.pause);
                if end <= now || self.nemesis.is_finished() && !aim.is_waiting() {
                    return Ok(());
                }
                until = Some(end);
            }
            if !self.clients.have_completed() {
                self.turn(until.map_or(Time::MAX, |until| self.in_world(until)))?;
            }
        }
    }

    fn aim_at(&mut self, entry: &Entry, aim: &mut Aim<'_>) {
        if entry.src.as_str() == TEST && !entry.is_reply && !entry.content.is_preparation {
            self.follow_test(entry, aim);
        }
        let receiver = self.cluster.index_of(&entry.dest);
        let syncs = receiver.map_or(0, |index| self.cluster.sync_count(&self.world, index));
        match aim.observe(entry, syncs) {
            Some(Order::Start(fault)) if self.nemesis.active_count() < MAX_ACTIVE_FAULTS => {
                self.start_fault(fault, Some(entry));
            }
            Some(Order::Withdraw) => self.nemesis.script.withdraw(),
            _ => {}
        }
    }

    /// A late reply arrives when its case has ended, since it may block a server. But if the runner
    /// has only moved on, it would resume that case in the middle of another one.
    fn follow_test(&mut self, request: &Entry, aim: &mut Aim<'_>) {
        let Some(test) = &self.test else { return };
        let has_failed = !self.nemesis.injected.is_empty() && test.has_failed_request(&self.world);
        let is_retried = !self.plan.test_rules.contains(&TestRule::Fragile);
        let failure = has_failed.then_some(Disturbance::FailedRequest { is_retried });
        let has_ended = aim.follow(request, failure) && self.has_fault_per_case();
        if has_ended && !test.waits_beside(request.connection) {
            self.record_attempt();
            self.nemesis.script.heal_soon(self.elapsed());
        }
    }

    fn start_fault(&mut self, fault: usize, target: Option<&Entry>) {
        self.record_attempt();
        self.nemesis.script.withdraw();
        self.batch.started = Some((fault, self.nemesis.injected.len()));
        self.nemesis.script.add(self.plan.batch_faults()[fault].clone(), self.elapsed(), target);
    }

    /// Records the fault that was started last, if any part of it has happened.
    fn record_attempt(&mut self) {
        let BatchState { record, execution, started, .. } = &mut self.batch;
        let Some((fault, earlier)) = started.take() else { return };
        let own = &self.nemesis.injected[earlier..];
        record.attempts.extend(own.first().map(|first| Attempt {
            fault,
            execution: *execution,
            start: (Time::ZERO + first.start).since(self.origin),
            is_hit: own.len() >= self.plan.batch_faults()[fault].len(),
        }));
    }

    /// Holds the test while a server restarts. Otherwise one kill would fail all later cases.
    pub(super) fn await_restarts(&mut self) {
        if self.has_fault_per_case()
            && let Some(test) = &mut self.test
        {
            test.await_restart(self.cluster.is_restarting(&self.world), &mut self.world);
        }
    }

    fn has_fault_per_case(&self) -> bool {
        self.test.is_some() && self.plan.test_rules.contains(&TestRule::FaultPerCase)
    }
}
