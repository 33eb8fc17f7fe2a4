//! When a random fault begins and ends.

use std::time::Duration;

use glomers_node::{Random, Time};
use glomers_protocol::NodeId;
use glomers_world::World;

use super::ambush::Ambush;
use super::fault::Fault;
use super::links::BadLinks;
use super::targets::Target;
use super::{
    AIMED_AT_COMMANDS, Definition, FaultContext, Generated, Generator, InjectionId, Nemesis,
    OPERATOR, REACTION_TIME, Step,
};
use crate::plan::Plan;
use crate::run::cluster::NodeKind;

/// The probability that a fault which is aimed into a command chooses the command's host.
const ON_HOST: f64 = 0.75;

/// A random fault, which alternately starts and ends.
pub(super) struct Schedule {
    name: &'static str,
    generate: Generator,
    random: Random,
    /// `None` while it waits for an operator command.
    pub(super) due: Option<Time>,
    active: Option<InjectionId>,
    /// Chooses the exact moment of a kill, a pause or a reset.
    pub(super) ambush: Option<Ambush>,
    /// If it begins only in operator commands, the probability that it chooses their host.
    on_host: Option<f64>,
    kills_only_durable: bool,
}

impl Schedule {
    /// `None` for a fault that has no schedule.
    pub(super) fn new(
        definition: &Definition,
        plan: &Plan,
        world: &mut World,
        nodes: NodeKind,
    ) -> Option<Self> {
        let Definition { name, settings, build, .. } = *definition;
        let is_aimed = plan.has_fault(OPERATOR) && AIMED_AT_COMMANDS.contains(&name);
        let has_targets = plan.settings.names().any(|set| settings.iter().any(|it| it.name == set));
        let on_host = match (plan.load.is_planned, has_targets) {
            (true, _) => 1.0,
            (_, true) => 0.0,
            _ => ON_HOST,
        };
        Some(Self {
            name,
            generate: build?(&plan.settings),
            random: Random::derive(plan.seed, &format!("nemesis {name}")),
            due: (!is_aimed).then(|| Time::ZERO + plan.nemesis_delay),
            active: None,
            ambush: (nodes == NodeKind::Supervised)
                .then(|| Ambush::of(name, plan, world))
                .flatten(),
            on_host: is_aimed.then_some(on_host),
            kills_only_durable: plan.load.kills_only_durable,
        })
    }

    pub(super) fn awaits_command(&self) -> bool {
        self.due.is_none()
    }

    /// Plans the fault for a command that begins now. `lengths` are those of the command and of its
    /// aftermath.
    pub(super) fn aim_at(
        &mut self,
        host: &NodeId,
        lengths: (Duration, Duration),
        now: Time,
        context: &FaultContext<'_>,
    ) {
        let targets = context.cluster.targets(self.name);
        let mut generated = (self.generate)(&targets, &mut self.random);
        if self.random.chance(self.on_host.unwrap_or_default()) && targets.contains(host) {
            let host = vec![host.clone()];
            let fault = match generated.fault {
                Fault::Kill(_) => Fault::Kill(host),
                Fault::Pause(_) => Fault::Pause(host),
                _ => Fault::Cut(BadLinks::between(&host, &targets)),
            };
            generated = Generated { fault, request: Target::One.to_value() };
        }
        if let Some((generated, ambush)) = self.permit(generated, context).zip(self.ambush.as_mut())
        {
            self.due = Some(now + ambush.hold_within(generated, lengths));
        }
    }

    /// Removes the nodes that must not be killed. `None` if no other is left.
    fn permit(&self, mut generated: Generated, context: &FaultContext<'_>) -> Option<Generated> {
        let FaultContext { world, cluster } = context;
        if let (Fault::Kill(nodes), true) = (&mut generated.fault, self.kills_only_durable) {
            nodes.retain(|it| cluster.index_of(it).is_some_and(|it| cluster.is_durable(world, it)));
            nodes.first()?;
        }
        Some(generated)
    }

    /// The fault that begins now. `None` if it is postponed.
    fn next_fault(&mut self, now: Time, context: &FaultContext<'_>) -> Option<Generated> {
        if let Some(held) = self.ambush.as_mut().and_then(Ambush::release) {
            return Some(held);
        }
        let generated = (self.generate)(&context.cluster.targets(self.name), &mut self.random);
        let Some(ambush) = &mut self.ambush else { return Some(generated) };
        ambush.hold(generated, now, context).map(|latest| self.due = Some(latest)).err()
    }
}

impl Nemesis {
    /// Begins or ends a random fault, if one is due.
    pub(super) fn follow_schedules(
        &mut self,
        now: Time,
        context: &mut FaultContext<'_>,
    ) -> Option<Step> {
        for Schedule { ambush, due, .. } in &mut self.schedules {
            if ambush.as_mut().is_some_and(|ambush| ambush.observe(context.world)) {
                *due = Some(now + REACTION_TIME);
            }
        }
        let is_due = |schedule: &Schedule| schedule.due.is_some_and(|due| due <= now);
        while let Some(index) = self.schedules.iter().position(is_due) {
            if let Some(step) = self.act_at_random(index, now, context) {
                return Some(step);
            }
        }
        None
    }

    /// Leaves a membership change in progress alone: it ends by itself.
    fn act_at_random(
        &mut self,
        index: usize,
        now: Time,
        context: &mut FaultContext<'_>,
    ) -> Option<Step> {
        let schedule = &mut self.schedules[index];
        let active =
            schedule.active.and_then(|id| self.active.iter().find(|(other, _)| *other == id));
        let step = match active {
            Some((_, injection)) if !injection.fault.has_duration() => None,
            Some((id, _)) => {
                schedule.active = None;
                let id = *id;
                self.end(id, now, context)
            }
            // A script has healed it.
            None if schedule.on_host.is_some() && schedule.active.take().is_some() => None,
            None => {
                let Generated { fault, request } = schedule.next_fault(now, context)?;
                let name = schedule.name;
                let (id, step) = self.begin(name, fault, request, now, context);
                self.schedules[index].active = Some(id);
                Some(step)
            }
        };
        let schedule = &mut self.schedules[index];
        let pause = self.mean_pause.mul_f64(schedule.random.f64() * 2.0);
        let awaits_command = schedule.on_host.is_some() && schedule.active.is_none();
        schedule.due = (!awaits_command).then(|| now + pause);
        step
    }
}
