//! Concrete faults and their injection. Random faults generate them, and scripts list them.

use std::time::Duration;

use glomers_check::{Name, Value};
use glomers_protocol::NodeId;
use glomers_world::{
    Duplication, Flakiness, Hold, Links, Loss, Partition, Reordering, Rule, RuleId, Slowness, World,
};

use super::links::BadLinks;
use super::{FaultContext, Step};

/// A fault with its targets and parameters. Equal faults have the same effect.
#[derive(Debug, Clone, PartialEq)]
pub(crate) enum Fault {
    /// Messages on these links are lost.
    Cut(BadLinks),
    /// Messages on these links are lost with this probability.
    Flaky { links: BadLinks, probability: f64 },
    /// Messages to and from these nodes are delayed.
    Slow { nodes: Vec<NodeId>, delay: Duration },
    /// Messages on these links are delayed.
    Delay { links: BadLinks, delay: Duration },
    /// Messages on these links, or only the first of them, wait until the fault ends.
    Hold { links: BadLinks, is_once: bool },
    /// Messages between nodes are lost with this probability.
    Lose { probability: f64 },
    /// Messages between nodes arrive twice with this probability, the copy up to `lag` later.
    Duplicate { probability: f64, lag: Duration },
    /// Messages between nodes are delayed with this probability, by up to `delay`.
    Reorder { probability: f64, delay: Duration },
    /// These nodes are dead.
    Kill(Vec<NodeId>),
    /// These nodes are paused.
    Pause(Vec<NodeId>),
    /// A new node joins. The fault ends when the node is a member.
    Join(NodeId),
    /// A node leaves permanently.
    Leave(NodeId),
}

impl Fault {
    /// The name of the random fault that generates faults of this kind.
    pub(crate) fn name(&self) -> &'static str {
        match self {
            Self::Cut(_) => "partition",
            Self::Flaky { .. } => "flaky",
            Self::Slow { .. } | Self::Delay { .. } => "slow",
            Self::Hold { .. } => "hold",
            Self::Lose { .. } => "loss",
            Self::Duplicate { .. } => "duplication",
            Self::Reorder { .. } => "reordering",
            Self::Kill(_) => "kill",
            Self::Pause(_) => "pause",
            Self::Join(_) | Self::Leave(_) => "membership",
        }
    }

    /// The node that joins or leaves, if one does. Such a fault ends by itself.
    pub(super) fn changing_node(&self) -> Option<&NodeId> {
        match self {
            Self::Join(node) | Self::Leave(node) => Some(node),
            _ => None,
        }
    }

    /// Removes a node from the fault's targets. Returns `false` if no target is left.
    pub(crate) fn leave_out(&mut self, node: &NodeId) -> bool {
        match self {
            Self::Cut(links)
            | Self::Flaky { links, .. }
            | Self::Delay { links, .. }
            | Self::Hold { links, .. } => {
                links.leave_out(node);
                !links.is_empty()
            }
            Self::Slow { nodes, .. } | Self::Kill(nodes) | Self::Pause(nodes) => {
                nodes.retain(|affected| affected != node);
                !nodes.is_empty()
            }
            Self::Join(changing) | Self::Leave(changing) => changing != node,
            Self::Lose { .. } | Self::Duplicate { .. } | Self::Reorder { .. } => true,
        }
    }

    /// Injects the fault. `name` is its name in the history.
    pub(super) fn begin(
        self,
        name: &'static str,
        request: Value,
        context: &mut FaultContext<'_>,
    ) -> (Injection, Step) {
        let (rule, result) = match &self {
            Self::Cut(links) => {
                let rule = Partition::directed(links.pairs());
                (Some(context.world.install_rule(rule)), links.to_value("isolated"))
            }
            Self::Flaky { links, probability } => {
                let rule = Flakiness { links: links.to_links(), probability: *probability };
                (Some(context.world.install_rule(rule)), links.to_value("flaky"))
            }
            Self::Slow { nodes, delay } => {
                let links = Links::around(nodes, &context.nodes());
                let rule = Slowness { links, delay: *delay };
                let slow = nodes.iter().map(|node| Value::from(node.as_str())).collect();
                let result = Value::Vector(vec![Value::keyword("slowed"), Value::Set(slow)]);
                (Some(context.world.install_rule(rule)), result)
            }
            Self::Delay { links, delay } => {
                let rule = Slowness { links: links.to_links(), delay: *delay };
                (Some(context.world.install_rule(rule)), links.to_value("slowed"))
            }
            Self::Hold { links, is_once } => {
                let hold = if *is_once { Hold::once } else { Hold::all };
                (Some(context.world.install_rule(hold(links.to_links()))), links.to_value("held"))
            }
            Self::Lose { probability } => {
                of_whole_network(context.world, Loss { probability: *probability })
            }
            Self::Duplicate { probability, lag } => of_whole_network(
                context.world,
                Duplication { probability: *probability, lag: *lag },
            ),
            Self::Reorder { probability, delay } => of_whole_network(
                context.world,
                Reordering { probability: *probability, delay: *delay },
            ),
            Self::Kill(nodes) => (None, each_node(context, nodes, kill)),
            Self::Pause(nodes) => (None, each_node(context, nodes, pause)),
            Self::Join(node) => (None, membership(node, context.cluster.join(context.world, node))),
            Self::Leave(node) => {
                (None, membership(node, context.cluster.leave(context.world, node)))
            }
        };
        let f = match self {
            Self::Kill(_) | Self::Pause(_) => Name::from(name),
            _ => Name::from(format!("start-{name}").as_str()),
        };
        let step = Step { fault: self.to_string(), has_begun: true, f, request, result };
        (Injection { name, fault: self, rule }, step)
    }
}

/// An active fault.
#[derive(Debug)]
pub(super) struct Injection {
    name: &'static str,
    pub(super) fault: Fault,
    rule: Option<RuleId>,
}

impl Injection {
    /// Heals the fault. Nodes stay dead or paused if one of `others` also kills or pauses them.
    pub(super) fn end(self, others: &[&Self], context: &mut FaultContext<'_>) -> Step {
        let is_held = |node: &NodeId| {
            others.iter().any(|other| match (&self.fault, &other.fault) {
                (Fault::Kill(_), Fault::Kill(held)) | (Fault::Pause(_), Fault::Pause(held)) => {
                    held.contains(node)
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
            _ => {
                if let Some(rule) = self.rule {
                    context.world.remove_rule(rule);
                }
                let f = Name::from(format!("stop-{}", self.name).as_str());
                (f, Value::Nil, Value::keyword("network-healed"))
            }
        };
        Step { fault: self.fault.to_string(), has_begun: false, f, request, result }
    }
}

fn of_whole_network(world: &mut World, rule: impl Rule + 'static) -> (Option<RuleId>, Value) {
    let description = rule.description();
    (Some(world.install_rule(rule)), Value::string(description))
}

/// Applies `act` to each node. Returns the results by node, for the history.
fn each_node(
    context: &mut FaultContext<'_>,
    nodes: &[NodeId],
    act: fn(&mut FaultContext<'_>, usize) -> &'static str,
) -> Value {
    let entry = |node: &NodeId| {
        let index = context.cluster.index_of(node)?;
        Some((Value::from(node.as_str()), Value::keyword(act(context, index))))
    };
    Value::Map(nodes.iter().filter_map(entry).collect())
}

/// A node's membership status as a value for the history.
fn membership(node: &NodeId, word: &'static str) -> Value {
    Value::Map([(Value::from(node.as_str()), Value::keyword(word))].into_iter().collect())
}

fn kill(context: &mut FaultContext<'_>, index: usize) -> &'static str {
    if !context.cluster.is_running(context.world, index) {
        return "not-running";
    }
    context.cluster.kill(context.world, index);
    "killed"
}

fn start(context: &mut FaultContext<'_>, index: usize) -> &'static str {
    if context.cluster.is_running(context.world, index) {
        return "already-running";
    }
    context.cluster.restart(context.world, index);
    "started"
}

fn pause(context: &mut FaultContext<'_>, index: usize) -> &'static str {
    if !context.cluster.is_running(context.world, index) {
        "not-running"
    } else if !context.cluster.is_ready(context.world, index) {
        // A node paused now could not answer init in time, and would be blamed for that.
        "starting"
    } else {
        context.cluster.pause(context.world, index);
        "paused"
    }
}

fn resume(context: &mut FaultContext<'_>, index: usize) -> &'static str {
    if !context.cluster.is_paused(context.world, index) {
        return "not-paused";
    }
    context.cluster.resume(context.world, index);
    "resumed"
}
