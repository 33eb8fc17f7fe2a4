//! What the start and the end of a fault do to a host. Each returns its result for the history.

use std::cell::Cell;

use glomers_check::Value;
use glomers_plan::cluster_file::varied::Assignment;
use glomers_plan::script::DiskFault;
use glomers_protocol::NodeId;

use super::FaultContext;

/// The history's result for a fault that affected no sync or connection.
pub const NO_EFFECT: &str = "no-effect";

/// Applies `act` to each node. Returns the results by node, for the history.
pub(super) fn each_node(
    context: &mut FaultContext<'_>,
    nodes: &[NodeId],
    act: impl Fn(&mut FaultContext<'_>, usize) -> &'static str,
) -> Value {
    let entry = |node: &NodeId| {
        let index = context.cluster.index_of(node)?;
        Some((Value::from(node.as_str()), Value::keyword(act(context, index))))
    };
    Value::Map(nodes.iter().filter_map(entry).collect())
}

/// A node's membership status as a value for the history.
pub(super) fn membership(node: &NodeId, word: &'static str) -> Value {
    Value::Map([(Value::from(node.as_str()), Value::keyword(word))].into_iter().collect())
}

pub(super) fn kill(
    context: &mut FaultContext<'_>,
    index: usize,
    has_hit: &Cell<bool>,
) -> &'static str {
    if !context.cluster.kill(context.world, index) {
        return "not-running";
    }
    has_hit.set(true);
    "killed"
}

pub(super) fn start(context: &mut FaultContext<'_>, index: usize) -> &'static str {
    if context.cluster.is_running(context.world, index) {
        return "already-running";
    }
    context.cluster.restart(context.world, index);
    "started"
}

pub(super) fn pause(context: &mut FaultContext<'_>, index: usize) -> &'static str {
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

pub(super) fn resume(context: &mut FaultContext<'_>, index: usize) -> &'static str {
    if !context.cluster.is_paused(context.world, index) {
        return "not-paused";
    }
    context.cluster.resume(context.world, index);
    "resumed"
}

pub(super) fn skew(
    context: &mut FaultContext<'_>,
    nodes: &[NodeId],
    by_ns: i64,
    word: &'static str,
) -> Value {
    each_node(context, nodes, |context, index| {
        context.cluster.shift_clock(context.world, index, by_ns);
        word
    })
}

pub(super) fn break_disk(
    context: &mut FaultContext<'_>,
    index: usize,
    fault: DiskFault,
) -> &'static str {
    if !context.cluster.is_running(context.world, index) {
        "not-running"
    } else if fault == DiskFault::Stall && !context.cluster.is_ready(context.world, index) {
        // The node might then fail to answer init, and would be blamed for that.
        "starting"
    } else {
        context.cluster.break_disk(context.world, index, fault);
        if fault == DiskFault::Stall { "stalled" } else { "failing" }
    }
}

/// Ends a fault on the disks of those `nodes` that are also in `free`.
pub(super) fn repair_disks(
    context: &mut FaultContext<'_>,
    fault: DiskFault,
    nodes: &[NodeId],
    free: &[NodeId],
) -> Value {
    let FaultContext { world, cluster } = context;
    let mut is_idle = true;
    for node in nodes {
        let Some(index) = cluster.index_of(node) else { continue };
        // It is not known for a node that has ended since.
        is_idle &= cluster.has_hit_call(world, index, fault) == Some(false);
        if free.contains(node) {
            cluster.repair_disk(world, index, fault);
        }
    }
    Value::keyword(if is_idle { NO_EFFECT } else { "disks-healed" })
}

pub(super) fn terminate(
    context: &mut FaultContext<'_>,
    index: usize,
    change: Option<&Assignment>,
    has_hit: &Cell<bool>,
) -> &'static str {
    // A host that is down gets the value too, so the script alone decides which values it has.
    if let Some(change) = change {
        context.cluster.change_value(index, change);
    }
    if !context.cluster.terminate(context.world, index) {
        return "not-running";
    }
    has_hit.set(true);
    "terminating"
}

pub(super) fn end_grace_period(context: &mut FaultContext<'_>, index: usize) -> &'static str {
    if context.cluster.end_grace_period(context.world, index) { "killed" } else { "stopped" }
}
