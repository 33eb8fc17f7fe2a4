//! Links the pages of runs that belong together: a shrunk run and its original, and the failures of
//! a sweep, which has a page of its own.

use std::io;
use std::path::{Path, PathBuf};

use askama::Template;
use glomers_check::Value;
use serde::Deserialize;

use super::page::title::{test_name, title};
use super::page::{one_file, style_sheet};
use crate::platform::atomic_file;
use crate::store::related::{Group, Related, Sweep};
use crate::store::run_directory::files;
use crate::store::summary::RunSummary;

/// The page of a sweep, in the directory of each run that it stored.
const SWEEP_PAGE: &str = "sweep.html";
/// How many seeds of a group the page lists.
const MAX_SEEDS: usize = 40;

#[derive(Template)]
#[template(path = "sweep.html")]
pub(super) struct SweepPage<'a> {
    pub(super) sweep: &'a Sweep,
    /// The address of a run's page, before and after the run's name.
    pub(super) around_run: [&'a str; 2],
    /// The style, if the page must work without a server.
    pub(super) inlined: Option<String>,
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

/// Writes the page of a sweep, and returns its path; `None` if the sweep stored no run. `scope`
/// names the seeds, and `failures` are those of `glomers sweep --format json`.
pub(crate) fn link_sweep(
    scope: &str,
    verdict: &str,
    failures: &Value,
) -> io::Result<Option<PathBuf>> {
    #[derive(Deserialize)]
    struct Failure {
        kinds: Vec<String>,
        sentence: String,
        seeds: Vec<u64>,
        directory: Option<PathBuf>,
    }
    let failures: Vec<Failure> = serde_json::from_str(&failures.to_json())?;
    let stored: Vec<PathBuf> = failures.iter().filter_map(|it| it.directory.clone()).collect();
    let Some(first) = stored.first() else { return Ok(None) };
    let groups = failures.into_iter().map(|Failure { kinds, sentence, seeds, directory }| Group {
        kinds,
        sentence,
        count: seeds.len() as u64,
        seeds: seeds.into_iter().take(MAX_SEEDS).collect(),
        run: directory.as_deref().and_then(name),
    });
    let sweep = Sweep {
        title: format!("{} · {scope}", test_name(&RunSummary::read(first).into())),
        verdict: verdict.to_owned(),
        groups: groups.collect(),
    };
    let inlined = Some(style_sheet().map_err(io::Error::other)?);
    let page = SweepPage { sweep: &sweep, around_run: ["../", "/report.html"], inlined };
    let page = page.render().map_err(io::Error::other)?;
    for directory in &stored {
        atomic_file::store(&directory.join(SWEEP_PAGE), &page)?;
        update(directory, |related| related.sweep = Some(sweep.clone()))?;
    }
    Ok(Some(first.join(SWEEP_PAGE)))
}

/// Changes the relations of a run, and rewrites its page.
fn update(directory: &Path, change: impl FnOnce(&mut Related)) -> io::Result<()> {
    let mut related = Related::read(directory);
    change(&mut related);
    related.write(directory)?;
    let page = one_file::page(directory).map_err(io::Error::other)?;
    atomic_file::store(&directory.join(files::REPORT), page)
}

fn name(directory: &Path) -> Option<String> {
    Some(directory.file_name()?.to_str()?.to_owned())
}
