//! Replays a fault at its request, instead of at its time.
//!
//! A run records when each fault began. Once a service is a little slower, a fault at that time
//! misses its request.

use glomers_check::{CompactSort, Operation};
use glomers_plan::script::{Start, Statement, Trigger, TriggerEvent};
use glomers_plan::{FaultScript, Plan};

use super::Replay;
use crate::nemeses::script;
use crate::{CheckedPlan, PlanError};

/// Gives the replay of a run the script of its `plan`, if that waits for a request or a sync, and
/// has caused all faults. Faults that no longer match the `history` were edited, and stay.
///
/// # Errors
/// If the script does not fit the replay.
pub fn with_triggers(
    replay: Replay,
    plan: &CheckedPlan,
    history: &[Operation],
) -> Result<Replay, PlanError> {
    let is_unedited = || script::recorded_statements(plan, history) == replay.plan.faults();
    if !(plan.nemesis.is_empty() && plan.faults().iter().any(is_aimed) && is_unedited()) {
        return Ok(replay);
    }
    // A replay file has this order.
    let mut faults = plan.faults().to_vec();
    faults.compact_sort_by_key(Statement::listed_time);
    let nemesis_script = Some(FaultScript::new(faults));
    let aimed = Replay::new(Plan { nemesis_script, load: plan.load, ..replay.plan().clone() })?;
    Ok(replay.with_plan(aimed.plan))
}

/// Whether a plan has one execution of a test program and one fault, so that a shrink has nothing
/// to remove.
pub fn has_single_fault(plan: &Plan) -> bool {
    let executes_once = plan.operations.as_ref().is_some_and(|all| all.len() == 1);
    if !plan.has_test() || !executes_once || !plan.nemesis.is_empty() {
        return false;
    }

    // A planned fault may take several statements, but those of an outage are separate restarts.
    let is_one_fault = plan.load.is_planned && !plan.test_rules.has_outage;
    plan.clone().check_script().is_ok_and(|statements| {
        statements.len() <= 1 || is_one_fault && common_trigger(statements).is_some()
    })
}

/// The trigger for which all these statements wait, if there is one.
pub fn common_trigger(statements: &[Statement]) -> Option<&Trigger> {
    let mut triggers = statements.iter().map(|statement| match &statement.start {
        Start::When { trigger, .. } => Some(trigger),
        Start::At(_) => None,
    });
    let first = triggers.next()??;
    triggers.all(|trigger| trigger == Some(first)).then_some(first)
}

/// Whether a statement waits for a request, its reply or a sync.
pub(super) fn is_aimed(statement: &Statement) -> bool {
    let Start::When { trigger, .. } = &statement.start else { return false };
    matches!(trigger.event, TriggerEvent::Request { .. } | TriggerEvent::Sync)
}
