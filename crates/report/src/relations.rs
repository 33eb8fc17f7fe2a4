//! Links the pages of runs that belong together: a shrunk run and its original, and the failures of
//! a sweep, which has a page of its own.

use std::io;
use std::path::{Path, PathBuf};

use askama::Template;
use glomers_platform::atomic_file;
use glomers_store::related::Related;
use glomers_store::run_directory::files;
use glomers_store::run_directory::manifest::{NodeProgram, RunFile};
use glomers_store::summary::RunSummary;
use glomers_store::sweep::Sweep;
use glomers_store::{SWEEP_PAGE, Store};

use crate::page::title::{test_name, title};
use crate::page::{one_file, style_sheet};
use crate::sweep_page::SweepPage;

/// Records that a run was shrunk from `original`. An original in another store is not changed.
pub fn link_shrunk(original: &Path, shrunk: &Path) -> io::Result<()> {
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
pub fn link_sweep(
    sweep: &Sweep,
    stored: &[&Path],
    store: Option<&Path>,
) -> io::Result<Option<PathBuf>> {
    let first = stored.first().copied();
    let Some(home) = store.or(first) else { return Ok(None) };
    let mut sweep = sweep.clone();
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
pub fn failed_seed(store: &Path, program: &NodeProgram, seed: u64) -> Option<String> {
    const RECENT_RUNS: usize = 20;
    Store::open(store).ok()?.runs().into_iter().take(RECENT_RUNS).find_map(|run| {
        let mut sweep = Related::read(&run.directory).sweep?;
        let has_failed = sweep.findings.failures().any(|(_, group)| group.seeds.contains(&seed));
        let failed = sweep.seeds.remove(&seed).filter(|_| has_failed)?;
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
pub fn name(directory: &Path) -> Option<String> {
    Some(directory.file_name()?.to_str()?.to_owned())
}
