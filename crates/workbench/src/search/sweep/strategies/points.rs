//! One fault at each kind of request and sync of a service's test.

use glomers_check::internal::CompactSort;
use glomers_protocol::NodeId;

use super::Strategy;
use crate::plan::service::{PointKind, Survey};
use crate::search::sweep::setup::{Reason, Setup, require};
use crate::search::trial::{Action, Trial};

pub(super) const STRATEGY: Strategy = Strategy {
    name: "points",
    weight: 20,
    does: "loses each kind of request and its reply, and kills its sender and its receiver",
    needs: "a cluster file with a `[test]`",
    effects: &[],
    applies,
    trials: Some(trials),
    plan: |turn| turn.next_trial(),
};

fn applies(setup: &Setup) -> Result<(), Reason> {
    let survey = setup.survey()?;
    require(!survey.points.is_empty(), "the hosts exchange no requests")?;
    require(!trials(setup, survey).is_empty(), "ruled out by the key `faults`")
}

/// Requests that cause a sync come first, since they change something, and second faults last.
fn trials(setup: &Setup, survey: &Survey) -> Vec<Trial> {
    let hosts = setup.base.hosts();
    let mut ranked = Vec::new();
    for point in &survey.points {
        let find = |name: &NodeId| hosts.iter().find(|host| host.name == *name);
        let Some((src, dest)) = find(&point.src).zip(find(&point.dest)) else { continue };
        let (is_sync, is_second) = (point.kind == PointKind::Sync, point.after_kill_of.is_some());
        let may_lose = match point.kind {
            PointKind::Request => src.accepts("reset") || dest.accepts("reset"),
            PointKind::Datagram => src.accepts("partition") && dest.accepts("partition"),
            PointKind::Sync => false,
        };
        let actions = [
            (Action::KillSender, !is_sync && src.accepts("kill")),
            (Action::LoseReply, may_lose && point.is_answered),
            // All kills of a run have the same effect on disks.
            (
                Action::CutPower,
                setup.may_lose_power(dest) && !is_second && (is_sync || point.is_answered),
            ),
            (Action::LoseRequest, may_lose),
        ];
        let penalty = if is_second {
            6
        } else if point.causes_sync {
            0
        } else {
            3
        };
        for (rank, (action, _)) in actions.into_iter().enumerate().filter(|(_, it)| it.1) {
            ranked.push((2 * rank + penalty, Trial::new(action, Some(point), survey.duration)));
        }
    }
    ranked.compact_sort_by_key(|(rank, _)| *rank);
    ranked.into_iter().map(|(_, trial)| trial).collect()
}
