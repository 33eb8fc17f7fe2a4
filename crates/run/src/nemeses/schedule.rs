//! When a random fault begins and ends.

use std::time::Duration;

use glomers_node::{Random, Time};
use glomers_plan::Plan;
use glomers_plan::script::{BadLinks, Fault};
use glomers_protocol::NodeId;
use glomers_world::World;

use super::ambush::Ambush;
use super::disk_errors::DiskErrors;
use super::targets::Target;
use super::{
    AIMED_AT_COMMANDS, Definition, FaultContext, Generated, Generator, InjectionId, Nemesis,
    OPERATOR, REACTION_TIME, Step, syncs,
};
use crate::account::Effect;
use crate::cluster::NodeKind;

/// The probability that a fault which is aimed into the work of some hosts chooses those hosts.
const ON_HOSTS: f64 = 0.75;
/// In a crash test, the fraction of restarts that another kill interrupts.
const INTERRUPTED: f64 = 0.5;
/// About how long a host reads and repairs its files, and how long it then catches up.
const RECOVERY: (Duration, Duration) = (Duration::from_millis(50), Duration::from_millis(1_500));

/// A random fault, which alternately starts and ends.
pub(super) struct Schedule {
    name: &'static str,
    generate: Generator,
    random: Random,
    /// `None` while it waits for an operator command, and once it is over.
    pub(super) due: Option<Time>,
    active: Option<InjectionId>,
    /// Chooses the exact moment of a kill, a pause or a reset.
    pub(super) ambush: Option<Ambush>,
    pace: Pace,
    /// The probability that an aimed fault chooses the hosts at whose work it is aimed.
    on_hosts: f64,
    kills_only_durable: bool,
    only_victim: Option<usize>,
}

enum Pace {
    /// Faults and pauses have the same mean length.
    Even,
    /// Faults are shorter, and some kills interrupt the recovery from the previous one.
    CrashTest,
    InCommands,
    DiskErrors(DiskErrors),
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
        let pace = if plan.has_fault(OPERATOR) && AIMED_AT_COMMANDS.contains(&name) {
            Pace::InCommands
        } else if name == syncs::WRITE_FAILURE.name
            || name == syncs::FAILURE.name && plan.load.is_crash_test
        {
            Pace::DiskErrors(DiskErrors::new(plan))
        } else if plan.load.is_crash_test {
            Pace::CrashTest
        } else {
            Pace::Even
        };
        let start = Time::ZERO + plan.nemesis_delay;
        let has_targets = plan.settings.names().any(|set| settings.iter().any(|it| it.name == set));
        Some(Self {
            name,
            generate: build?(&plan.settings),
            random: Random::derive(plan.seed, &format!("nemesis {name}")),
            due: match pace {
                Pace::Even | Pace::DiskErrors(_) => Some(start),
                // A crash needs data to lose.
                Pace::CrashTest => Some(start + plan.nemesis_interval),
                Pace::InCommands => None,
            },
            active: None,
            ambush: (nodes == NodeKind::Supervised)
                .then(|| Ambush::of(name, plan, world))
                .flatten(),
            pace,
            on_hosts: match (plan.load.is_planned, has_targets) {
                (true, _) => 1.0,
                (_, true) => 0.0,
                _ => ON_HOSTS,
            },
            kills_only_durable: plan.load.kills_only_durable,
            only_victim: plan.load.only_victim,
        })
    }

    pub(super) fn awaits_command(&self) -> bool {
        matches!(self.pace, Pace::InCommands) && self.due.is_none()
    }

    /// Plans the fault for some work that these hosts begin now. `lengths` are those of the work
    /// and of its aftermath.
    pub(super) fn aim_at(
        &mut self,
        hosts: &[NodeId],
        lengths: (Duration, Duration),
        now: Time,
        context: &FaultContext<'_>,
    ) {
        let targets = context.cluster.targets(self.name);
        let mut generated = (self.generate)(&targets, &mut self.random);
        if self.random.chance(self.on_hosts) && hosts.iter().all(|host| targets.contains(host)) {
            let fault = match generated.fault {
                Fault::Kill(_) => Fault::Kill(hosts.to_vec()),
                Fault::Pause(_) => Fault::Pause(hosts.to_vec()),
                _ => Fault::Cut(BadLinks::between(hosts, &targets)),
            };
            generated = Generated { fault, request: Target::Some.to_value() };
        }
        if self.permit(&mut generated.fault, context)
            && let Some(ambush) = &mut self.ambush
        {
            self.due = Some(now + ambush.hold_within(generated, lengths));
        }
    }

    /// Removes the nodes that must not be killed, which a disk error may do too, or replaces all by
    /// the only victim. Returns whether the fault is still needed.
    fn permit(&self, fault: &mut Fault, context: &FaultContext<'_>) -> bool {
        let FaultContext { world, cluster } = context;
        let is_durable = |node: &NodeId| {
            cluster.index_of(node).is_some_and(|index| cluster.was_ever_durable(world, index))
        };
        match (fault, self.only_victim) {
            (Fault::Kill(nodes), Some(victim)) => {
                let all = Vec::from_iter(cluster.targets(self.name).into_iter().filter(is_durable));
                *nodes = Vec::from_iter(victim.checked_rem(all.len()).map(|it| all[it].clone()));
                !nodes.is_empty()
            }
            (Fault::Kill(nodes) | Fault::Disk(_, nodes), _) if self.kills_only_durable => {
                nodes.retain(is_durable);
                !nodes.is_empty()
            }
            _ => true,
        }
    }

    /// The fault that begins now. If there is none, the schedule is due later or never.
    fn next_fault(
        &mut self,
        now: Time,
        mean_pause: Duration,
        context: &FaultContext<'_>,
    ) -> Option<Generated> {
        if let Some(held) = self.ambush.as_mut().and_then(Ambush::release) {
            return Some(held);
        }
        let mut generated = (self.generate)(&context.cluster.targets(self.name), &mut self.random);
        let is_permitted = self.permit(&mut generated.fault, context);
        if let Pace::DiskErrors(errors) = &mut self.pace {
            self.due = None;
            return errors.next(generated, &context.cluster.targets("kill"), now, &mut self.random);
        }
        if !is_permitted {
            self.due = Some(now + mean_pause / 4 + REACTION_TIME);
            return None;
        }
        let Some(ambush) = &mut self.ambush else { return Some(generated) };
        ambush.hold(generated, now, context).map(|latest| self.due = Some(latest)).err()
    }

    /// Plans what follows the start or the end of a fault.
    fn advance(
        &mut self,
        fault: Option<&Fault>,
        now: Time,
        mean_pause: Duration,
        context: &FaultContext<'_>,
    ) {
        let (share, is_active) = (self.random.f64(), self.active.is_some());
        let pause = match (&self.pace, is_active) {
            (Pace::InCommands, false) => None,
            (Pace::CrashTest, true) => Some(mean_pause.mul_f64(share * share)),
            (Pace::DiskErrors(_), _) => {
                Some(DiskErrors::pause(fault.filter(|_| is_active), &mut self.random))
            }
            _ => Some(mean_pause.mul_f64(share * 2.0)),
        };
        self.due = pause.map(|pause| now + pause);
        if let (Pace::CrashTest, Some(Fault::Kill(restarted)), false) =
            (&self.pace, fault, is_active)
            && self.random.chance(INTERRUPTED)
        {
            self.aim_at(restarted, RECOVERY, now, context);
        }
    }
}

impl Nemesis {
    /// Begins or ends a random fault, if one is due.
    pub(super) fn follow_schedules(
        &mut self,
        now: Time,
        context: &mut FaultContext<'_>,
    ) -> Option<Step> {
        for Schedule { ambush, due, pace, active, .. } in &mut self.schedules {
            if ambush.as_mut().is_some_and(|ambush| ambush.watcher.poll(context.world).is_some()) {
                *due = Some(now + REACTION_TIME);
            }
            if let Pace::DiskErrors(errors) = pace
                && let Some((_, injection)) = self.active.iter().find(|it| Some(it.0) == *active)
                && injection.effect(context) == Effect::Hit
                && errors.observe_hit(&injection.fault)
            {
                *due = due.map(|due| due.min(now + REACTION_TIME));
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
        let begun = schedule.active.take();
        let (id, step) = match self.active.iter().find(|(id, _)| Some(*id) == begun) {
            Some((_, injection)) if !injection.fault.has_duration() => {
                schedule.active = begun;
                (None, None)
            }
            Some(&(id, _)) => (begun, self.end(id, now, context)),
            // A script has healed it.
            None if begun.is_some() && matches!(schedule.pace, Pace::InCommands) => (None, None),
            None => {
                let Generated { fault, request } =
                    schedule.next_fault(now, self.mean_pause, context)?;
                let name = if let Fault::Kill(_) = fault { fault.name() } else { schedule.name };
                let (id, step) = self.begin(name, fault, request, now, context);
                self.schedules[index].active = Some(id);
                (Some(id), Some(step))
            }
        };
        let fault = id.map(|id| &self.record[id.0].fault);
        self.schedules[index].advance(fault, now, self.mean_pause, context);
        step
    }
}
