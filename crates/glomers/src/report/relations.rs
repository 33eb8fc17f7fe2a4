//! Links the pages of runs that belong together: a shrunk run and its original, and the failures of
//! a sweep, which has a page of its own.

use std::io;
use std::path::{Path, PathBuf};

use askama::Template;
use glomers_workbench::diagnosis::trail::Step;
use glomers_workbench::internal::{SourceLine, source_lines};

use super::findings::{self, Finding};
use super::page::title::{test_name, title};
use super::page::{one_file, style_sheet};
use crate::platform::atomic_file;
use crate::store::related::{Related, Sweep};
use crate::store::run_directory::files;
use crate::store::run_directory::manifest::{NodeProgram, RunFile};
use crate::store::summary::RunSummary;
use crate::store::{SWEEP_PAGE, Store};

#[derive(Template)]
#[template(path = "sweep.html")]
pub(super) struct SweepPage<'a> {
    pub(super) sweep: &'a Sweep,
    /// The address of a run's page, before and after the run's name.
    pub(super) around_run: [&'a str; 2],
    /// The style, if the page must work without a server.
    pub(super) inlined: Option<String>,
}

impl SweepPage<'_> {
    /// What the page counts.
    fn unit(&self) -> &'static str {
        if self.sweep.is_of_service { "run" } else { "seed" }
    }

    /// The steps of a finding's run, each with its time and the lines that no earlier one has.
    fn steps(&self, finding: &Finding<'_>) -> Vec<(String, &Step, &[SourceLine])> {
        let steps = finding.run.and_then(|run| self.sweep.steps.get(run));
        let mut rows: Vec<(String, &Step, &[SourceLine])> = Vec::new();
        for step in steps.into_iter().flatten() {
            let source = source_lines(step);
            let is_new = rows.iter().all(|(.., quoted)| *quoted != source);
            let time = format!("{:.3} s", step.time.as_ns() as f64 / 1e9);
            rows.push((time, step, if is_new { source } else { &[] }));
        }
        rows
    }

    /// The findings that count, and the others. Each comes with the ID of its element.
    fn findings(&self) -> [Vec<(String, Finding<'_>)>; 2] {
        let all = (1..).zip(findings::of(self.sweep)).map(|(index, finding)| match finding.row {
            Some((number, _)) => (format!("row-{number}"), finding),
            None => (format!("group-{index}"), finding),
        });
        all.partition::<Vec<_>, _>(|(_, finding)| finding.counts()).into()
    }
}

/// Records that a run was shrunk from `original`. An original in another store is not changed.
pub(crate) fn link_shrunk(original: &Path, shrunk: &Path) -> io::Result<()> {
    let own_title = title(&RunSummary::read(original).into(), &Related::default());
    update(shrunk, |related| {
        related.original = name(original);
        related.original_title = Related::read(original).original_title.or(Some(own_title));
    })?;
    if original.parent() == shrunk.parent() {
        update(original, |related| related.shrunk = name(shrunk))?;
    }
    Ok(())
}

/// Writes a sweep's page into the `stored` runs and into `store`, and returns a path of it.
pub(crate) fn link_sweep(
    mut sweep: Sweep,
    stored: &[PathBuf],
    store: Option<&Path>,
) -> io::Result<Option<PathBuf>> {
    let first = stored.first().map(PathBuf::as_path);
    let Some(home) = store.or(first) else { return Ok(None) };
    if let Some(first) = first {
        let name = test_name(&RunSummary::read(first).into());
        sweep.title = if sweep.is_of_service { name } else { format!("{name} · {}", sweep.title) };
    }
    let write = |directory: &Path, before_run: &str| {
        let inlined = Some(style_sheet().map_err(io::Error::other)?);
        let page = SweepPage { sweep: &sweep, around_run: [before_run, "/report.html"], inlined };
        atomic_file::store(&directory.join(SWEEP_PAGE), page.render().map_err(io::Error::other)?)
    };
    if let Some(store) = store {
        std::fs::create_dir_all(store)?;
        write(store, &(first.and_then(Path::parent).and_then(name).unwrap_or_default() + "/"))?;
    }
    for directory in stored {
        write(directory, "../")?;
        update(directory, |related| related.sweep = Some(sweep.clone()))?;
    }
    Ok(Some(home.join(SWEEP_PAGE)))
}

/// The command that runs a seed again, if it has failed in a recent sweep of this program.
pub(crate) fn failed_seed(store: &Path, program: &NodeProgram, seed: u64) -> Option<String> {
    const RECENT_RUNS: usize = 20;
    Store::open(store).ok()?.runs().into_iter().take(RECENT_RUNS).find_map(|run| {
        let groups = Related::read(&run.directory).sweep?.groups;
        let failed = groups.into_iter().flat_map(|it| it.details).find(|it| it.seed == seed)?;
        (RunFile::read(&run.directory).ok()?.program == *program).then_some(failed.command)
    })
}

/// Changes the relations of a run, and rewrites its page.
fn update(directory: &Path, change: impl FnOnce(&mut Related)) -> io::Result<()> {
    let mut related = Related::read(directory);
    change(&mut related);
    related.write(directory)?;
    let page = one_file::page(directory).map_err(io::Error::other)?;
    atomic_file::store(&directory.join(files::REPORT), page)
}

/// The name by which other runs refer to a run.
pub(crate) fn name(directory: &Path) -> Option<String> {
    Some(directory.file_name()?.to_str()?.to_owned())
}
