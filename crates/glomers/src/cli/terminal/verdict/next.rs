//! What to do after a run that is not valid.

use std::path::Path;

use glomers_plan::Plan;
use glomers_platform::{shell, system};
use glomers_run::replay::triggers::has_single_fault;
use glomers_search::regressions::fails;
use glomers_store::run_directory::files;
use glomers_store::run_directory::manifest::RunFile;
use glomers_world::{ClockKind, has_virtual_time};

use crate::execution::Report;

/// Where a run comes from. That decides whether `shrink` and `keep` are still to be done.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Origin {
    /// A test, a sweep or a challenge.
    New,
    /// The exact replay of a regression test, which is usually shrunk already.
    KeptReplay,
    /// Another run of a regression test.
    KeptSearch,
}

/// The page of a new run, and the commands that help to find the bug. `is_last` says whether
/// `store/latest` will keep pointing to the run.
pub(crate) fn commands(report: &Report, is_last: bool) -> Vec<(&'static str, String)> {
    commands_for(report, Origin::New, is_last)
}

/// Like [`commands`], for a run of any origin.
pub(crate) fn commands_for(
    report: &Report,
    origin: Origin,
    is_last: bool,
) -> Vec<(&'static str, String)> {
    let conclusion = &report.conclusion;
    let plan = plan_of(report);
    let run = latest(&report.directory).filter(|_| is_last);
    let run = run.unwrap_or_else(|| shell::path(&report.directory));
    let mut rows = Vec::new();
    if report.directory.join(files::REPORT).is_file() {
        rows.push(("report", format!("{run}/{}", files::REPORT)));
    }
    rows.push(("details", shell::own(&format!("why {run}"))));
    if is_compared(report) {
        rows.push(("logs", shell::own(&format!("logs {run} --traffic --compare"))));
    }

    if origin != Origin::KeptReplay && can_shrink(report) {
        rows.push(("smaller", shell::own(&format!("shrink {run}"))));
    } else if plan.as_ref().is_some_and(Plan::has_tcp) {
        // A node with TCP connections can't be replayed alone.
        if !is_compared(report) {
            rows.push(("logs", shell::own(&format!("logs {run}"))));
        }
    } else if let Some(node) = conclusion.headline.as_ref().and_then(|found| found.node.as_ref()) {
        let node = shell::quoted(node);
        rows.push(("replay", shell::own(&format!("replay {run} --node {node}"))));
    }

    // A test that fails without faults is its own regression test.
    let is_service_under_faults = plan.is_some_and(|plan| plan.has_test() && plan.has_faults());
    if origin == Origin::New && is_service_under_faults && fails(conclusion) {
        rows.push(("keep", shell::own(&format!("keep {run}"))));
    }
    rows
}

/// Whether `glomers shrink` may find something to remove from a stored run.
pub(crate) fn can_shrink(report: &Report) -> bool {
    // If no operation succeeded, every run fails the same way.
    let can_pass = report.conclusion.counts.ok > 0 || is_compared(report);
    let is_minimal = plan_of(report).as_ref().is_some_and(has_single_fault);
    let is_worthwhile = report.conclusion.failure.is_some() && can_pass && !is_minimal;
    is_worthwhile && (report.clock == ClockKind::Virtual || has_virtual_time())
}

fn plan_of(report: &Report) -> Option<Plan> {
    Some(RunFile::read(&report.directory).ok()?.plan)
}

/// Whether the run is stored together with the same run without faults.
fn is_compared(report: &Report) -> bool {
    report.directory.join(files::WITHOUT_FAULTS).exists()
}

/// `store/latest` for the user's shell, if it points to this run.
fn latest(run: &Path) -> Option<String> {
    let store = run.parent()?.parent()?;
    let is_latest =
        system::canonical(&store.join("latest")).ok()? == system::canonical(run).ok()?;
    // The path of a store that is the working directory is empty.
    let store = shell::path(store);
    (is_latest && store != "''").then(|| format!("{store}/latest"))
}
