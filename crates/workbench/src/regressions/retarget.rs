//! Looks for the point of a kept fault again, after its request has changed or gone.

use crate::plan::Plan;
use crate::plan::service::{Point, PointKind};
use crate::run::CheckedPlan;
use crate::run::nemeses::script::{self, Start, Trigger, TriggerEvent};
use crate::run::requests::Entry;
use crate::search::points::points;

/// A planned run with its fault at each point between the same hosts, among these requests.
pub(super) fn at_each_point(plan: &CheckedPlan, requests: &[Entry]) -> Vec<Plan> {
    let points = points(&plan.hosts(), requests, &[], |entry| entry.name.clone());
    let aimed_at = |point: &Point| {
        let (count, at) = point.occurrences[(point.occurrences.len() - 1) / 2];
        let mut statements = plan.faults().to_vec();
        for statement in &mut statements {
            if let Start::When { trigger, .. } = &mut statement.start {
                (trigger.event, trigger.count) = (event_at(point, trigger)?, count);
            }
        }
        Some(Plan {
            nemesis_script: Some(script::write(&statements)),
            time_limit: plan.time_limit + at,
            ..plan.clone().into_plan()
        })
    };
    points.iter().filter_map(aimed_at).collect()
}

/// The trigger's kind of event at a point, if the point has such an event on the trigger's hosts.
fn event_at(point: &Point, Trigger { node, event, .. }: &Trigger) -> Option<TriggerEvent> {
    match (event, point.kind) {
        (TriggerEvent::Sync, PointKind::Sync) => {
            (point.dest == *node).then_some(TriggerEvent::Sync)
        }
        (
            TriggerEvent::Request { is_reply, peer, .. },
            PointKind::Request | PointKind::Datagram,
        ) => {
            let hosts = if *is_reply { (peer, node) } else { (node, peer) };
            ((&point.src, &point.dest) == hosts).then(|| TriggerEvent::Request {
                is_reply: *is_reply,
                words: point.words.clone(),
                peer: peer.clone(),
            })
        }
        _ => None,
    }
}
