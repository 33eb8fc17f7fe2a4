//! Writes the operations and the faults of a run to its history.

use std::time::Duration;

use glomers_check::Operation;
use glomers_node::Time;

use super::Runner;
use crate::nemeses::Step;
use crate::{Event, RunError, operation_record};

impl Runner<'_> {
    pub(super) fn record_step(&mut self, mut step: Step) -> Result<(), RunError> {
        let at = self.elapsed();
        if step.has_begun && !self.plan.liveness.is_zero() {
            self.hash_before_recovery = self.world.trace_hash();
        }
        if self.clients.busy_count() > 0 {
            self.nemesis.observe_operation();
        }
        // A script names a fault differently than the random nemesis that first injected it. With
        // the recorded names, a faithful replay has the trace hash of the recorded run.
        let recorded = &self.plan.recorded_steps;
        let position = recorded.partition_point(|entry| entry.index < self.next_index);
        if let [request, result, ..] = &recorded[position..]
            && (request.index, request.time_ns) == (self.next_index, at.as_ns())
            && result.value == step.result
        {
            (step.f, step.request) = (request.f.clone(), request.value.clone());
        }
        self.observer.event(&Event::Fault { at, fault: &step.fault, has_begun: step.has_begun });
        for value in [step.request, step.result] {
            let mut operation = Operation::nemesis(step.f.clone(), value);
            self.record(&mut operation);
            self.observer.operation(operation);
        }
        self.cluster.take_spawn_failure().map_or(Ok(()), |error| Err(error.into()))
    }

    /// Gives an operation its index and time, and writes it to the journal.
    pub(super) fn record(&mut self, operation: &mut Operation) {
        operation.index = self.next_index;
        operation.time_ns = self.elapsed().as_ns();
        self.next_index += 1;
        self.cluster.replies().borrow_mut().observe_entry();
        if let Some(test) = &mut self.test {
            let is_calm = self.nemesis.is_idle_for(Duration::ZERO, Time::MAX);
            let failures = test.observe(&mut self.world, operation, is_calm);
            if !failures.is_empty() {
                self.observer.event(&Event::CasesFailed(&failures));
            }
        }
        self.record.clear();
        operation_record::encode(operation, &mut self.record);
        self.world.append_user_record(&self.record);
        self.clients.observe(operation);
    }
}
