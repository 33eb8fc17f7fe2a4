//! What to do after a run that is not valid.

use std::path::Path;

use crate::execution::Report;
use crate::platform::system;
use crate::store::run_directory::files;
use crate::store::run_directory::manifest::RunFile;
use crate::text::shell;

/// The page of the run, and the commands that help to find the bug. `is_last` says whether
/// `store/latest` will keep pointing to the run.
pub(crate) fn commands(report: &Report, is_last: bool) -> Vec<(&'static str, String)> {
    let conclusion = &report.conclusion;
    let run = latest(&report.directory).filter(|_| is_last);
    let run = run.unwrap_or_else(|| shell::path(&report.directory));
    let mut rows = Vec::new();
    if report.directory.join(files::REPORT).is_file() {
        rows.push(("report", format!("{run}/{}", files::REPORT)));
    }
    rows.push(("details", shell::own(&format!("why {run}"))));
    let is_compared = report.directory.join(files::WITHOUT_FAULTS).exists();
    if is_compared {
        rows.push(("logs", shell::own(&format!("logs {run} --traffic --compare"))));
    }
    // Shrinking needs virtual time. If no operation succeeded, every run fails the same way.
    let can_shrink = glomers_world::HAS_SUPERVISOR || cfg!(target_os = "wasi");
    if can_shrink && conclusion.failure.is_some() && (conclusion.counts.ok > 0 || is_compared) {
        rows.push(("smaller", shell::own(&format!("shrink {run}"))));
    } else if RunFile::read(&report.directory).is_ok_and(|file| file.plan.has_tcp()) {
        // A node with TCP connections can't be replayed alone.
        rows.push(("logs", shell::own(&format!("logs {run}"))));
    } else if let Some(node) = conclusion.headline.as_ref().and_then(|found| found.node.as_ref()) {
        let node = shell::quoted(node);
        rows.push(("replay", shell::own(&format!("replay {run} --node {node}"))));
    }
    rows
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
