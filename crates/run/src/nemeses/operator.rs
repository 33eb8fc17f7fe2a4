//! Operator: the hosts of a cluster file run its commands, and other faults are aimed into them.

use std::time::Duration;

use glomers_check::Value;
use glomers_node::{Random, Time};
use glomers_plan::script::Fault;
use glomers_plan::{OperatorCommand, Plan};
use glomers_protocol::NodeId;

use super::{Definition, FaultContext, InjectionId, Nemesis, Step, kill, partition, pause};

pub(crate) const DEFINITION: Definition = Definition {
    name: "operator",
    doc: "runs the operator commands of a cluster file, such as a compaction",
    explanation: "\
Each time, one of the file's `operator.NAME` commands is chosen at random, and runs on a random host
of its role. The next one waits until it has ended. A command that fails is not a finding.

Together with this fault, `kill`, `pause` and `partition` begin only during a command or just after
it, and mostly choose its host. Many of these kills land between two calls that change a file. A
sweep adds this fault by itself.

It finds compactions and snapshots that are not crash-safe, and changes of the leader or of the
members that can't be interrupted.",
    settings: &[],
    build: None,
};

/// The faults that are aimed into commands.
pub const AIMED: [&str; 3] =
    [kill::DEFINITION.name, pause::DEFINITION.name, partition::DEFINITION.name];

/// The fraction of executions that get a fault, once the command's duration is known.
const DISTURBED: f64 = 0.8;
/// A server may reply first, and do the work afterward.
const AFTERMATH: Duration = Duration::from_millis(200);

/// Chooses the commands of a run.
pub(super) struct Operator {
    commands: Vec<OperatorCommand>,
    random: Random,
    pub(super) due: Time,
    /// Whether a command waits until the cluster has served a request after the previous one.
    /// Otherwise the faults in the next command might repair what that has broken.
    awaits_service: bool,
    pub(super) last_success: Time,
}

impl Operator {
    /// `None` unless the plan has the fault.
    pub(super) fn of(plan: &Plan) -> Option<Self> {
        let mut commands = plan.has_fault(DEFINITION.name).then(|| plan.operator_commands())?;
        if let Some(index) = plan.load.only_command.and_then(|it| it.checked_rem(commands.len())) {
            commands = vec![commands.swap_remove(index)];
        }
        let mut random = Random::derive(plan.seed, "nemesis operator");
        let due = Time::ZERO + plan.nemesis_delay + plan.nemesis_interval.mul_f64(random.f64());
        let awaits_service = plan.load.waits_for_recovery && !plan.has_test();
        Some(Self { commands, random, due, awaits_service, last_success: Time::ZERO })
    }

    /// A command, and a host that can run it now.
    fn choose(&mut self, context: &FaultContext<'_>) -> Option<(String, NodeId)> {
        let FaultContext { world, cluster } = context;
        let OperatorCommand { name, hosts } = self.random.choose(&self.commands)?;
        let is_up = |index| cluster.is_running(world, index) && !cluster.is_paused(world, index);
        let hosts: Vec<_> =
            hosts.iter().filter(|it| cluster.index_of(it).is_some_and(is_up)).collect();
        Some((name.clone(), (*self.random.choose(&hosts)?).clone()))
    }
}

impl Nemesis {
    /// Runs a random command if one is due, and aims a fault into it.
    pub(super) fn run_command(
        &mut self,
        now: Time,
        context: &mut FaultContext<'_>,
    ) -> Option<Step> {
        let operator = self.operator.as_mut().filter(|operator| operator.due <= now)?;
        operator.due = now + self.mean_pause.mul_f64(operator.random.f64() * 2.0);
        if self.active.iter().any(|(_, injection)| injection.fault.is_command()) {
            return None;
        }
        let previous = self.record.iter().rfind(|it| it.fault.is_command()).and_then(|it| it.end);
        if operator.awaits_service && previous.is_some_and(|end| operator.last_success < end) {
            return None;
        }
        let (command, node) = operator.choose(context)?;
        let idle: Vec<usize> =
            (0..self.schedules.len()).filter(|it| self.schedules[*it].awaits_command()).collect();
        if let Some(duration) = context.cluster.command_duration(&command)
            && operator.random.chance(DISTURBED)
            && let Some(index) = operator.random.choose(&idle)
        {
            let hosts = std::slice::from_ref(&node);
            self.schedules[*index].aim_at(hosts, (duration, AFTERMATH), now, context);
        }
        let fault = Fault::Run { command, node };
        Some(self.begin(DEFINITION.name, fault, Value::keyword("run"), now, context).1)
    }

    /// A command that still counts as a fault at the start of the calm period, and that time. It
    /// keeps running, since half a change of members would do lasting harm.
    pub(super) fn overdue_command(&self) -> Option<(InjectionId, Time)> {
        let calm_at = self.calm_at?;
        let mut commands = self.active.iter().filter(|(_, it)| it.fault.is_command());
        commands.find(|(id, _)| self.record[id.0].start < calm_at).map(|(id, _)| (*id, calm_at))
    }
}
