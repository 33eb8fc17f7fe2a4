//! Injects and heals a fault, whether it is random or from a script.

use std::cell::Cell;
use std::rc::Rc;
use std::time::Duration;

use glomers_check::{Name, Value};
use glomers_plan::script::{DiskFault, Fault};
use glomers_protocol::NodeId;
use glomers_text::span::Span;
use glomers_text::{count, listed};
use glomers_world::stalls::StallId;
use glomers_world::{
    Duplication, Flakiness, Hold, HostIndex, Links, Loss, Partition, Reordering, Rule, RuleId,
    Slowness,
};

use super::host_actions::{
    NO_EFFECT, break_disk, each_node, end_grace_period, kill, membership, pause, repair_disks,
    resume, skew, start, terminate,
};
use super::rules::{Label, Observed, OneMessage};
use super::{FaultContext, Step, command_entry, connection};
use crate::account::Effect;

/// Injects the fault. `name` is its name in the history.
pub(super) fn begin(
    fault: Fault,
    name: &'static str,
    request: Value,
    context: &mut FaultContext<'_>,
) -> (Injection, Step) {
    let has_hit = Rc::new(Cell::new(false));
    let disk_hits = disk_hits(&fault, context);
    let mut installed = None;
    let (rule, result): (Option<Box<dyn Rule>>, Value) = match &fault {
        Fault::Cut(links) => {
            let rule = Partition::directed(links.pairs());
            (Some(Box::new(rule)), links.to_value("isolated"))
        }
        Fault::Flaky { links, probability } => {
            let rule = Flakiness { links: links.to_links(), probability: *probability };
            (Some(Box::new(rule)), links.to_value("flaky"))
        }
        Fault::Slow { nodes, delay } => {
            let links =
                Links::around(nodes, &[context.nodes(), context.cluster.targets("slow")].concat());
            let rule = Slowness { links, delay: *delay };
            let slow = nodes.iter().map(|node| Value::from(node.as_str())).collect();
            let result = Value::Vector(vec![Value::keyword("slowed"), Value::Set(slow)]);
            (Some(Box::new(rule)), result)
        }
        Fault::Delay { links, delay } => {
            let rule = Slowness { links: links.to_links(), delay: *delay };
            (Some(Box::new(rule)), links.to_value("slowed"))
        }
        Fault::Hold { links, is_once } => {
            let hold = if *is_once { Hold::once } else { Hold::all };
            (Some(Box::new(hold(links.to_links()))), links.to_value("held"))
        }
        Fault::Lose { probability } => of_whole_network(Loss { probability: *probability }),
        Fault::Duplicate { probability, lag } => {
            of_whole_network(Duplication { probability: *probability, lag: *lag })
        }
        Fault::Reorder { probability, delay } => {
            of_whole_network(Reordering { probability: *probability, delay: *delay })
        }
        Fault::OneMessage { message, delay } => {
            let rule = OneMessage { message: message.clone(), delay: *delay, sent: 0 };
            of_whole_network(rule)
        }
        Fault::Skew { nodes, offset_ns } => {
            let size = Span(Duration::from_nanos(offset_ns.unsigned_abs()));
            let side = if *offset_ns < 0 { "behind" } else { "ahead" };
            let label = Label(format!("the time of day on {} is {size} {side}", listed(nodes)));
            (Some(Box::new(label)), skew(context, nodes, *offset_ns, "skewed"))
        }
        Fault::Disk(fault, nodes) => {
            let what = match fault {
                DiskFault::Stall => "syncs stall",
                DiskFault::Failure => "syncs fail",
                DiskFault::Write(_) => "one write fails",
                DiskFault::Change => "one change of a file fails",
            };
            let label = Label(format!("{what} on {}", listed(nodes)));
            let result = each_node(context, nodes, |it, node| break_disk(it, node, *fault));
            (Some(Box::new(label)), result)
        }
        Fault::Reset { nodes, peers } => {
            let is_hit = |one: &NodeId, other: &NodeId| {
                nodes.contains(one) && peers.as_ref().is_none_or(|peers| peers.contains(other))
            };
            let reset_count = context.world.reset_connections(|a, b| is_hit(a, b) || is_hit(b, a));
            has_hit.set(reset_count > 0);
            let connections = count(reset_count as u64, "connection");
            let label = Label(format!("a reset ends {connections} of {}", listed(nodes)));
            let result =
                nodes.iter().map(|node| (Value::from(node.as_str()), Value::keyword("reset")));
            (Some(Box::new(label)), Value::Map(result.collect()))
        }
        Fault::Connection(fault) => {
            let (rule, result) = connection::begin(*fault, context.world).unzip();
            has_hit.set(rule.is_some());
            installed = rule;
            (None, result.unwrap_or_else(|| Value::keyword(NO_EFFECT)))
        }
        Fault::Deploy(nodes, change) => {
            let change = change.as_ref();
            let of_value = change.map(|change| format!(" of {change}")).unwrap_or_default();
            let label = Label(format!("a deploy{of_value} sends SIGTERM to {}", listed(nodes)));
            let result =
                each_node(context, nodes, |it, node| terminate(it, node, change, &has_hit));
            (Some(Box::new(label)), result)
        }
        Fault::Kill(nodes) => {
            (None, each_node(context, nodes, |it, node| kill(it, node, &has_hit)))
        }
        Fault::Pause(nodes) => (None, each_node(context, nodes, pause)),
        Fault::Stall { .. } => unreachable!("a stall begins when a thread reaches its site"),
        Fault::Join(node) => (None, membership(node, context.cluster.join(context.world, node))),
        Fault::Leave(node) => (None, membership(node, context.cluster.leave(context.world, node))),
        Fault::Run { command, node } => {
            has_hit.set(context.cluster.run_command(context.world, node, command));
            let (description, result) = command_entry::of_start(command, node, has_hit.get());
            (Some(Box::new(Label(description))), result)
        }
    };
    let rule = rule
        .map(|rule| context.world.install_rule(Observed { rule, has_hit: Rc::clone(&has_hit) }));
    let rule = rule.or(installed);
    let without_hit = match &fault {
        Fault::Connection(_) => Some(Effect::NoConnection),
        Fault::Cut(links)
        | Fault::Flaky { links, .. }
        | Fault::Delay { links, .. }
        | Fault::Hold { links, .. } => (!links.is_empty()).then_some(Effect::NoTraffic),
        Fault::Slow { nodes, .. } => nodes.first().map(|_| Effect::NoTraffic),
        Fault::Lose { .. }
        | Fault::Duplicate { .. }
        | Fault::Reorder { .. }
        | Fault::OneMessage { .. } => Some(Effect::NoTraffic),
        Fault::Reset { nodes, .. } => nodes.first().map(|_| Effect::NoConnection),
        Fault::Disk(_, nodes) if spared(&fault, context) == *nodes => None,
        Fault::Disk(DiskFault::Write(_) | DiskFault::Change, _) => Some(Effect::NoWrite),
        Fault::Disk(..) => Some(Effect::NoSync),
        Fault::Pause(nodes) => (spared(&fault, context) != *nodes).then_some(Effect::Hit),
        Fault::Skew { nodes, .. } => nodes.first().map(|_| Effect::Hit),
        Fault::Join(node) | Fault::Leave(node) => {
            context.cluster.is_changing(node).then_some(Effect::Hit)
        }
        Fault::Kill(_) | Fault::Deploy(..) | Fault::Stall { .. } | Fault::Run { .. } => None,
    };
    let without_hit = without_hit.unwrap_or(Effect::NoTarget);
    let f = match fault {
        Fault::Kill(_) | Fault::Pause(_) => Name::from(name),
        _ => Name::from(format!("start-{name}").as_str()),
    };
    let step = Step { fault: fault.to_string(), has_begun: true, f, request, result };
    (Injection { name, fault, rule, stall: None, has_hit, without_hit, disk_hits }, step)
}

/// The targets on which the active fault is not in force. A pause and a fault of the disk need
/// a running process, and end with it.
pub(super) fn spared(fault: &Fault, context: &FaultContext<'_>) -> Vec<NodeId> {
    let FaultContext { world, cluster } = context;
    let (Fault::Pause(nodes) | Fault::Disk(_, nodes)) = fault else { return Vec::new() };
    let is_affected = |node| match fault {
        Fault::Disk(fault, _) => cluster.has_hit_call(world, node, *fault).is_some(),
        _ => cluster.is_paused(world, node),
    };
    nodes.iter().filter(|it| !cluster.index_of(it).is_some_and(is_affected)).cloned().collect()
}

fn disk_hits(fault: &Fault, FaultContext { cluster, .. }: &FaultContext<'_>) -> u64 {
    let Fault::Disk(_, nodes) = fault else { return 0 };
    nodes.iter().filter_map(|node| Some(cluster.disk_hits(cluster.index_of(node)?))).sum()
}

/// An active fault.
#[derive(Debug)]
pub(super) struct Injection {
    pub(super) name: &'static str,
    pub(super) fault: Fault,
    rule: Option<RuleId>,
    stall: Option<(HostIndex, StallId)>,
    /// Whether it has affected a packet, a connection or a process.
    has_hit: Rc<Cell<bool>>,
    without_hit: Effect,
    /// The hits on its disks before it began.
    disk_hits: u64,
}

impl Injection {
    /// A stall that has just begun.
    pub(super) fn of_stall(
        fault: Fault,
        stall: (HostIndex, StallId),
        description: String,
        context: &mut FaultContext<'_>,
    ) -> Self {
        Self {
            name: fault.name(),
            fault,
            rule: Some(context.world.install_rule(Label(description))),
            stall: Some(stall),
            has_hit: Rc::default(),
            without_hit: Effect::Hit,
            disk_hits: 0,
        }
    }

    /// Whether it has ended by itself.
    pub(super) fn is_over(&self, FaultContext { cluster, .. }: &FaultContext<'_>) -> bool {
        match &self.fault {
            Fault::Join(node) | Fault::Leave(node) => !cluster.is_changing(node),
            Fault::Run { command, node } => {
                !(self.has_hit.get() && cluster.is_executing(node, command))
            }
            fault => !fault.has_duration(),
        }
    }

    /// What it has done so far.
    pub(super) fn effect(&self, context: &FaultContext<'_>) -> Effect {
        let has_hit = self.has_hit.get() || disk_hits(&self.fault, context) > self.disk_hits;
        if has_hit { Effect::Hit } else { self.without_hit }
    }

    /// Heals the fault. A node stays dead, paused or without a disk if one of `others` has the same
    /// effect on it.
    pub(super) fn end(self, others: &[&Self], context: &mut FaultContext<'_>) -> Step {
        let is_held = |node: &NodeId| {
            others.iter().any(|other| match (&self.fault, &other.fault) {
                (Fault::Kill(_), Fault::Kill(held)) | (Fault::Pause(_), Fault::Pause(held)) => {
                    held.contains(node)
                }
                (Fault::Disk(fault, _), Fault::Disk(other, held)) => {
                    fault == other && held.contains(node)
                }
                _ => false,
            })
        };
        let free: Vec<NodeId> = context.nodes().into_iter().filter(|node| !is_held(node)).collect();
        let all = Value::keyword("all");
        let (f, request, result) = match &self.fault {
            Fault::Kill(_) => ("start".into(), all, each_node(context, &free, start)),
            Fault::Pause(_) => ("resume".into(), all, each_node(context, &free, resume)),
            Fault::Join(node) | Fault::Leave(node) => {
                let result = membership(node, context.cluster.describe_membership(node));
                ("stop-membership".into(), Value::Nil, result)
            }
            fault => {
                if let Some(rule) = self.rule {
                    context.world.remove_rule(rule);
                }
                if let Some((host, id)) = self.stall {
                    context.world.end_stall(host, id);
                }
                let result = match fault {
                    Fault::Stall { .. } => Value::keyword("resumed"),
                    Fault::Skew { nodes, offset_ns } => {
                        skew(context, nodes, -offset_ns, "restored")
                    }
                    Fault::Disk(fault, nodes) => repair_disks(context, *fault, nodes, &free),
                    Fault::Deploy(nodes, _) => each_node(context, nodes, end_grace_period),
                    Fault::Connection(_) | Fault::Reset { .. } | Fault::Run { .. }
                        if !self.has_hit.get() =>
                    {
                        Value::keyword(NO_EFFECT)
                    }
                    Fault::Run { command, node } => command_entry::of_end(command, node, context),
                    _ => Value::keyword("network-healed"),
                };
                (Name::from(format!("stop-{}", self.name).as_str()), Value::Nil, result)
            }
        };
        Step { fault: self.fault.to_string(), has_begun: false, f, request, result }
    }
}

fn of_whole_network(rule: impl Rule + 'static) -> (Option<Box<dyn Rule>>, Value) {
    let description = rule.description();
    (Some(Box::new(rule)), Value::string(description))
}
