//! The parts of the verdict that differ for the real servers of a cluster file.
//!
//! The servers are under test, but their file and their client are not. A run that fails because of
//! those has proven nothing about the servers, so it is unknown.

use glomers_check::{Finding, FindingKind, Validity, Verdict};
use glomers_plan::Plan;
use glomers_run::Ending;
use glomers_run::servers::exit::{Exit, start_hint};
use glomers_world::{ExitReport, Traffic};

use crate::findings::with_hint;
use crate::nodes;
use crate::run_facts::RunFacts;

/// `:nodes` of the results. Only a server that exits after the start makes it invalid. `hint` is
/// about a start that failed.
pub(crate) fn judge(
    plan: &Plan,
    facts: &RunFacts<'_>,
    ending: &Ending,
    traffic: &Traffic,
    hint: Option<&str>,
) -> Verdict {
    if let Some(reason) = facts.not_started {
        let hint = start_hint(hint, plan.machine_model());
        let finding = Finding::of(FindingKind::NotStarted, reason, []);
        let mut findings = with_hint(finding, hint.as_deref());
        findings.extend(violations(facts, ending, traffic));
        return nodes::verdict(findings, Validity::Unknown);
    }
    let (crashes, others): (Vec<_>, Vec<_>) =
        facts.exits.iter().partition(|exit| Exit::of(exit).server.is_some());
    let mut findings = [describe(plan, &crashes), describe(plan, &others)].concat();
    findings.extend(violations(facts, ending, traffic));
    nodes::verdict(findings, if crashes.is_empty() { Validity::Unknown } else { Validity::Invalid })
}

/// The findings that are the same as for ordinary nodes, such as a client's invalid output.
fn violations(facts: &RunFacts<'_>, ending: &Ending, traffic: &Traffic) -> Vec<Finding> {
    nodes::judge(&RunFacts { exits: &[], not_started: None, ..*facts }, ending, traffic).findings
}

/// The findings about these exits. If several have the same status, only the first quotes its log.
fn describe(plan: &Plan, exits: &[&ExitReport]) -> Vec<Finding> {
    let finding = |(index, report): (usize, &&ExitReport)| {
        let exit = Exit::of(report);
        let kind = if report.status.code().is_some() {
            FindingKind::NodeExited
        } else {
            FindingKind::NodeKilled
        };
        let text = format!("{exit:#}");
        let is_repeated = exits[..index].iter().any(|earlier| earlier.status == report.status);
        let text = if is_repeated { text.lines().next().unwrap_or_default() } else { &text };
        let finding = Finding::of(kind, text, []).of_node(report.node.as_str());
        with_hint(finding, exit.hint_in(plan).filter(|_| !is_repeated))
    };
    exits.iter().enumerate().flat_map(finding).collect()
}
