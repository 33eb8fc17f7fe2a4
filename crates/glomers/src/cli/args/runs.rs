//! Resolves the names of stored runs.

use std::path::{Path, PathBuf};

use clap::Args;
use glomers_check::Validity;
use glomers_platform::{shell, system};
use glomers_protocol::text::count;
use glomers_store::Store;
use glomers_store::summary::State;

use super::path_as_text;
use super::sources::Sources;
use super::words::PathKind;
use crate::cli::error::CliError;

/// The run that a command reads.
#[derive(Debug, Args)]
pub(crate) struct RunArgument {
    /// Directory of a run, or its path in the store.
    #[arg(id = "run", value_name = "RUN", default_value = "store/latest")]
    pub(crate) path: PathBuf,
}

/// Replaces the command's run by its canonical path, because `store/latest` changes as soon as the
/// command stores a run itself. Looks in the project's store first, and then in `--store`.
///
/// # Errors
/// If there is no such run.
pub(super) fn resolve(sources: &mut Sources, directory: &Path) -> Result<(), CliError> {
    if sources.argument("run").is_none() {
        return Ok(());
    }
    if sources.has("last-failed") {
        let store = sources.value("store").map_or(sources.project_store.as_path(), Path::new);
        let run = path_as_text(&last_failed(store)?, directory)?;
        sources.remove("last-failed");
        sources.set("run", &[run]);
    }
    let typed = sources.value("run");
    let stores = [Some(sources.project_store.as_path()), sources.value("store").map(Path::new)];
    let in_stores = stores.into_iter().flatten().map(|store| store.join(typed.unwrap_or("latest")));
    let candidates: Vec<PathBuf> = typed.map(PathBuf::from).into_iter().chain(in_stores).collect();
    let run = candidates.into_iter().find_map(|path| match PathKind::of(&path) {
        PathKind::Store => Some(path.join("latest")),
        PathKind::Run => Some(path),
        PathKind::File | PathKind::Directory | PathKind::Missing => None,
    });
    // Any other path is a replay file, or a folder of them.
    let run = run.or(typed.map(PathBuf::from)).and_then(|run| system::canonical(&run).ok());
    let run = run.ok_or_else(|| {
        CliError::Arguments(match typed {
            Some(text) => format!(
                "there is no run {text:?}. `{}` lists the stored runs.",
                shell::own("store list")
            ),
            None => format!(
                "there is no run in {} yet. Run a test first, or pass the path of a run:\n  {}",
                shell::path(&sources.project_store),
                shell::own(&format!("{} my-project/store/latest", sources.command_name()))
            ),
        })
    })?;
    let run = match shell::relative(&run).into_os_string().into_string() {
        Ok(run) => run,
        Err(_) => path_as_text(&run, directory)?,
    };
    // Without `./`, the path could be mistaken for an option.
    let prefix = if run.is_empty() || run.starts_with('-') { "./" } else { "" };
    sources.set("run", &[format!("{prefix}{run}")]);
    Ok(())
}

/// The newest invalid run of a store.
fn last_failed(path: &Path) -> Result<PathBuf, CliError> {
    let run = Store::open(path).ok().and_then(|store| {
        let is_invalid = |run: &_| store.overview(run).state == State::Finished(Validity::Invalid);
        store.runs().into_iter().find(is_invalid)
    });
    run.map(|run| run.directory).ok_or_else(|| {
        CliError::Arguments(format!("--last-failed: {} has no invalid run.", shell::path(path)))
    })
}

/// The run that Jepsen's `--test` names: a directory, or a chronological index such as 0 for the
/// first run and -1 for the last.
///
/// # Errors
/// If the store has no run at that index.
pub(crate) fn by_index(test: &str, store: &Path) -> Result<PathBuf, CliError> {
    let Ok(index) = test.parse::<isize>() else { return Ok(test.into()) };
    let newest_first = Store::open(store).map(|store| store.runs()).unwrap_or_default();
    let run = match index {
        ..0 => newest_first.get(index.unsigned_abs() - 1),
        0.. => newest_first.iter().rev().nth(index.unsigned_abs()),
    };
    run.map(|run| shell::relative(&run.directory)).ok_or_else(|| {
        let (store, runs) = (shell::path(store), count(newest_first.len() as u64, "run"));
        CliError::Arguments(format!("there is no run at --test {test}: {store} has {runs}."))
    })
}
