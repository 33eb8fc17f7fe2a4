//! Begins and ends the faults of a run, and records what each one did.

use std::time::Duration;

use glomers_check::Value;
use glomers_node::Time;
use glomers_plan::Plan;
use glomers_plan::script::Fault;

use super::fault::{self, Injection};
use super::{FaultContext, InjectionId, Nemesis, Recorded, Step};
use crate::account::{Effect, InjectedFault, Omission};

impl Nemesis {
    /// Records that an operation is in progress.
    pub(crate) fn observe_operation(&mut self) {
        self.active.iter().for_each(|(id, _)| self.injected[id.0].overlaps_operation = true);
    }

    /// How long a host that crashes now may stay down, so that a planned outage does not start it
    /// hundreds of times: half as long as the outage has lasted, but not beyond its end.
    pub(crate) fn backoff(&self, plan: &Plan, now: Time) -> Duration {
        let of_outage =
            self.active.first().filter(|_| plan.test_rules.has_outage).and_then(|(id, _)| {
                let end = self.script.statement_of(*id)?.1?;
                Some((now.since(self.record[id.0].start) / 2).min(end.since(now)))
            });
        of_outage.unwrap_or_default()
    }

    /// The world's time at which the last fault that could make a request fail has ended.
    /// [`Time::MAX`] while one is active.
    pub(crate) fn disrupted_until(&self) -> Option<Time> {
        let faults = self.record.iter().zip(&self.injected);
        let disruptions = faults.filter(|(recorded, _)| recorded.fault.may_fail_requests());
        disruptions
            .map(|(recorded, it)| recorded.end.map_or(Time::MAX, |_| Time::ZERO + it.end))
            .max()
    }

    /// Ends the script at the time limit, and records what that leaves out.
    pub(crate) fn end_script(&mut self, now: Time) {
        for (id, _) in &self.active {
            if let Some((text, Some(end))) = self.script.statement_of(*id)
                && end > now
            {
                let lasted = now.since(self.record[id.0].start);
                self.omissions.push((text.to_owned(), Omission::CutShort(lasted)));
            }
        }
        self.omissions.extend(self.script.not_begun());
        self.script.cancel();
    }

    pub(super) fn begin(
        &mut self,
        name: &'static str,
        fault: Fault,
        request: Value,
        now: Time,
        context: &mut FaultContext<'_>,
    ) -> (InjectionId, Step) {
        let (injection, step) = fault::begin(fault, name, request, context);
        (self.activate(injection, now, context), step)
    }

    /// Records a fault that has begun, with the start of its statement.
    pub(super) fn activate(
        &mut self,
        injection: Injection,
        start: Time,
        context: &FaultContext<'_>,
    ) -> InjectionId {
        let id = InjectionId(self.record.len());
        self.record.push(Recorded { fault: injection.fault.clone(), start, end: None });
        let start = context.world.now().since(Time::ZERO);
        self.injected.push(InjectedFault {
            name: injection.name.to_owned(),
            start,
            end: start,
            effect: injection.effect(context),
            overlaps_operation: false,
        });
        self.active.push((id, injection));
        id
    }

    /// Ends a fault, if it is active.
    pub(super) fn end(
        &mut self,
        id: InjectionId,
        now: Time,
        context: &mut FaultContext<'_>,
    ) -> Option<Step> {
        let index = self.active.iter().position(|(active, _)| *active == id)?;
        let (_, injection) = self.active.remove(index);
        self.record[id.0].end = Some(now);
        self.injected[id.0].end = context.world.now().since(Time::ZERO);
        self.injected[id.0].effect = injection.effect(context);
        let mut spared = fault::spared(&injection.fault, context);
        // A node that another fault keeps down has not escaped this one.
        spared.retain(|node| !context.cluster.is_killed(node));
        if let Some((text, _)) = self.script.statement_of(id)
            && !spared.is_empty()
            && !self.is_replay
        {
            self.omissions.push((text.to_owned(), Omission::Spared(spared)));
        }
        if injection.fault.is_command() && self.injected[id.0].effect != Effect::Hit {
            let statement = self.script.statement_of(id).filter(|_| !self.is_replay);
            self.omissions.extend(statement.map(|(text, _)| (text.to_owned(), Omission::NotRun)));
        }
        let others: Vec<&Injection> = self.active.iter().map(|(_, other)| other).collect();
        Some(injection.end(&others, context))
    }
}
