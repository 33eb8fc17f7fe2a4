//! Explains why a node is not ready.

use glomers_protocol::NodeId;
use glomers_world::World;

use crate::cluster::{Cluster, INIT_TIMEOUT, Preparation};

/// The load, in processes per CPU, at which a node may take seconds to start.
const BUSY: f64 = 3.0;

/// What a node did instead of answering init or the workload's setup. `None` if it did answer.
pub(crate) fn why_not_ready(
    node: &NodeId,
    preparation: &Preparation,
    cluster: &Cluster,
    world: &mut World,
) -> Option<String> {
    let node = &cluster.responder(node);
    match preparation {
        Preparation::Ready => None,
        Preparation::NoInit => Some(why_no_init(node, cluster, world)),
        Preparation::WrongInit(what) => Some(format!("Node {node} {what}.")),
        Preparation::SetUp { kind, failure } => {
            let instead = instead(node, cluster, world);
            Some(format!(
                "Node {node} did not reply correctly to its {kind:?} message: {failure}.{instead}"
            ))
        }
    }
}

fn why_no_init(node: &NodeId, cluster: &Cluster, world: &mut World) -> String {
    let host = world.find(node);
    let is_stopped = host.is_some_and(|host| world.is_stopped(host));
    let unfinished = host.and_then(|host| world.unfinished_line(host));
    let instead = instead(node, cluster, world);
    let reason = if is_stopped {
        " It was stopped by a signal such as SIGSTOP, and never resumed.".to_owned()
    } else if !instead.is_empty() {
        instead
    } else if let Some(line) = unfinished {
        format!(" It printed part of a line without a newline: {line}")
    } else if host.is_some_and(|host| world.printed_line_count(host) > 0) {
        " It sent messages, but none of them to the client.".to_owned()
    } else {
        format!(" It printed nothing to stdout.\nhint: {}", hint_for_silence(world))
    };
    format!(
        "Node {node} did not answer its init message within {} s.{reason}",
        INIT_TIMEOUT.as_secs()
    )
}

fn hint_for_silence(world: &World) -> String {
    match world.load_per_cpu() {
        Some(load) if load >= BUSY => format!(
            "this machine is busy ({load:.0} processes per CPU), so the node may not have had time \
             to start. Also check that the node flushes stdout."
        ),
        _ => "check that the node reads stdin, and flushes stdout after every line.".to_owned(),
    }
}

/// What a node did instead of answering, as sentences with a space before each.
fn instead(node: &NodeId, cluster: &Cluster, world: &World) -> String {
    let replies = cluster.replies().borrow();
    let unusable = replies.unusable_of(node).map(|unusable| format!(" {unusable}"));
    let mut violations = world.protocol_violations().kept().iter();
    let violation = violations.find(|violation| violation.node == *node);
    let violation = violation.map(|violation| format!(" {violation}"));
    [unusable, violation].into_iter().flatten().collect()
}
