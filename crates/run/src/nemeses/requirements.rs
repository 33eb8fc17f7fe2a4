//! Refuses the faults and triggers that can't work with the nodes of a run.

use glomers_plan::script::{Start, TriggerEvent};

use super::{clock, reset, syncs};
use crate::cluster::NodeKind;
use crate::{CheckedPlan, PlanError};

/// Checks that the faults and triggers of a plan work in real time.
///
/// # Errors
/// The first one that needs virtual time.
pub fn check_real_time(plan: &CheckedPlan) -> Result<(), PlanError> {
    check(plan, NodeKind::RealTime)
}

pub(crate) fn check(plan: &CheckedPlan, nodes: NodeKind) -> Result<(), PlanError> {
    use NodeKind::{InPage, InProcess, Supervised};
    let has_fault = |name: &str| {
        let mut scripted = plan.faults().iter().filter_map(|statement| statement.fault.as_ref());
        plan.has_fault(name) || scripted.any(|it| it.name() == name)
    };
    let has_trigger = |is_match: fn(&TriggerEvent) -> bool| {
        let mut starts = plan.faults().iter().map(|statement| &statement.start);
        starts.any(|start| matches!(start, Start::When { trigger, .. } if is_match(&trigger.event)))
    };
    let has_reset = has_fault(reset::DEFINITION.name);
    if (has_reset || has_trigger(|it| matches!(it, TriggerEvent::Request { .. })))
        && !plan.has_tcp()
    {
        return Err(PlanError::OutOfRange {
            what: if has_reset { "the fault `reset`" } else { "`requests` or `answers`" },
            expected: "needs simulated TCP (--cluster or --simulate-tcp)",
            value: "used without it".to_owned(),
        });
    }
    if plan.has_fault(super::OPERATOR) && !plan.has_operator_commands() {
        return Err(PlanError::OutOfRange {
            what: "the fault `operator`",
            expected: "needs a cluster file with a key `operator.NAME`",
            value: "used without one".to_owned(),
        });
    }
    if has_fault("deploy") && plan.cluster.is_none() {
        return Err(PlanError::OutOfRange {
            what: "the fault `deploy`",
            expected: "needs a cluster file",
            value: "used without one".to_owned(),
        });
    }
    let uses = [
        ("the fault `clock` (`skew`)", has_fault(clock::DEFINITION.name), Some(InProcess)),
        ("the fault `stall`", has_fault(super::STALL), None),
        ("the fault `sync-stall` (`stall syncs`)", has_fault(syncs::STALL.name), None),
        (
            "the fault `sync-failure` (`fail syncs`)",
            has_fault(syncs::FAILURE.name),
            Some(InProcess),
        ),
        ("the fault `write-failure` (`fail write`)", has_fault(syncs::WRITE_FAILURE.name), None),
        ("`when NODE syncs`", has_trigger(|it| *it == TriggerEvent::Sync), Some(InProcess)),
        ("`when NODE logs`", has_trigger(|it| matches!(it, TriggerEvent::Log(_))), Some(InPage)),
    ];
    let refused = uses.into_iter().find(|&(_, is_used, also_works_with)| {
        is_used && nodes != Supervised && Some(nodes) != also_works_with
    });
    let Some((what, ..)) = refused else { return Ok(()) };
    let (expected, value) = match nodes {
        InPage => ("needs the `glomers` program on Linux", "used in a web page"),
        InProcess => ("needs a program under virtual time", "used with nodes inside the process"),
        NodeKind::RealTime | Supervised => ("needs --virtual", "used in real time"),
    };
    Err(PlanError::OutOfRange { what, expected, value: value.to_owned() })
}
