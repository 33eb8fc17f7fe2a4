//! The store, which has a directory `store/WORKLOAD/TIME/` for each run. This crate lists,
//! summarizes and deletes its runs.
//!
//! - [`run_directory`] writes and reads the files of one run; [`sweep_file`] those of a sweep.
//! - [`summary`] reads one run's metrics from its directory.
//! - [`overview`] is a run's entry in a list. It is cached, so that listing thousands of runs is
//!   fast.
//! - `project` records the location and the files of a run's project, and finds it elsewhere.
//! - `related` names the original of a shrunk run, and has the `sweep` that stored a run.
//! - [`retention`] chooses the runs to delete, by their age, number and size.

#![expect(missing_docs, reason = "only the crates of Glomers use it")]

pub mod overview;
pub mod project;
pub mod related;
pub mod retention;
pub mod rows;
pub mod run_directory;
pub mod summary;
pub mod sweep;
pub mod sweep_file;

use std::path::{Component, Path, PathBuf};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;
use std::{fs, io};

use glomers_platform::{clock, system};
use jiff::Timestamp;

use self::overview::{Overview, Overviews};
use self::run_directory::evidence::{begins_with_time, has_time_as_name, is_run};
use self::run_directory::{files, is_under_way};

/// A directory of runs. It may hold other files too, which are never listed, read or deleted.
#[derive(Clone, Debug)]
pub struct Store {
    /// Absolute and free of symbolic links.
    root: PathBuf,
    /// The only run that it shows, if that run is not in a store.
    only: Option<PathBuf>,
    overviews: Arc<Mutex<Overviews>>,
}

/// Why a run can't be deleted.
#[derive(Debug, thiserror::Error)]
pub enum DeleteError {
    /// The run is still in progress.
    #[error("the run is still in progress; stop it first")]
    UnderWay,
    /// It, or the directory that holds it, is a link.
    #[error("it is a symbolic link, which is not followed")]
    Link,
    /// An I/O error.
    #[error(transparent)]
    Io(#[from] io::Error),
}

/// The prefix of a run's name while it is being deleted. Hidden directories are not listed as runs.
const DELETED: &str = ".deleted-";

/// The files that a sweep leaves in the store itself.
const SWEEP_FILES: [&str; 2] = [rows::FILE, SWEEP_PAGE];

/// The page of a sweep, in each of its runs and in the store.
pub const SWEEP_PAGE: &str = "sweep.html";

/// A run that began this recently may not have its log yet, whose lock shows that it is in
/// progress.
const STARTUP_TIME: Duration = Duration::from_secs(10);

/// Why a path can't be resolved.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Refusal {
    /// It does not exist, or belongs to no run.
    Missing,
    /// It is outside the store: by `..`, by an absolute path, or through a symbolic link.
    Outside,
}

/// The location of a run.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RunPath {
    /// `WORKLOAD/TIME`, as pages address it.
    pub relative: String,
    /// The directory itself.
    pub directory: PathBuf,
}

impl Store {
    /// Opens a store.
    ///
    /// # Errors
    ///
    /// When there is no such directory, or it cannot be read.
    pub fn open(root: &Path) -> io::Result<Store> {
        let root = system::canonical(root)?;
        fs::read_dir(&root)?;
        Ok(Store { overviews: Arc::new(Mutex::new(Overviews::of(&root))), root, only: None })
    }

    /// Opens a store, or the store of a run. A run that is in none, such as a downloaded one, gives
    /// a store with only that run.
    ///
    /// # Errors
    ///
    /// As [`open`](Self::open).
    pub fn open_around(path: &Path) -> io::Result<Store> {
        let store = Self::open(path)?;
        if !is_run(&store.root) {
            return Ok(store);
        }
        let run = store.root;
        if let Some(root) = root_around(&run) {
            return Self::open(root);
        }
        // Pages address a run by its last two names.
        let root = run.ancestors().take(3).last().unwrap_or(&run).to_owned();
        Ok(Store { overviews: Arc::new(Mutex::new(Overviews::of(&root))), root, only: Some(run) })
    }

    /// The store's directory.
    pub fn root(&self) -> &Path {
        &self.root
    }

    /// The absolute path of a path in the store, with every symbolic link resolved. It is in a run,
    /// is a directory above one, or is a file of the latest sweep.
    ///
    /// # Errors
    ///
    /// [`Refusal::Outside`] for a path that is not inside the store, whether it exists or not;
    /// links within the store, such as `latest`, are followed. [`Refusal::Missing`] for any other
    /// path.
    pub fn resolve(&self, relative: &str) -> Result<PathBuf, Refusal> {
        let path = Path::new(relative);
        if path
            .components()
            .any(|component| !matches!(component, Component::Normal(_) | Component::CurDir))
        {
            return Err(Refusal::Outside);
        }
        let resolved = system::canonical(&self.root.join(path)).map_err(|_| Refusal::Missing)?;
        if !resolved.starts_with(&self.root) {
            return Err(Refusal::Outside);
        }
        if self.shows(&resolved) { Ok(resolved) } else { Err(Refusal::Missing) }
    }

    /// The run at a path in the store, which may be a link such as `latest`.
    ///
    /// # Errors
    ///
    /// As [`resolve`](Self::resolve).
    pub fn run(&self, relative: &str) -> Result<RunPath, Refusal> {
        self.run_at(&self.resolve(relative)?).ok_or(Refusal::Missing)
    }

    /// Whether [`resolve`](Self::resolve) may return this path, which has no links.
    pub fn shows(&self, path: &Path) -> bool {
        if path == self.root || path.ancestors().any(|it| self.run_at(it).is_some()) {
            return true;
        }
        if path.parent() != Some(&self.root) {
            return false;
        }
        if SWEEP_FILES.iter().any(|name| path.ends_with(name)) {
            return self.only.is_none() && has_links(&self.root);
        }
        self.runs_in(path).next().is_some()
    }

    /// The run in a directory whose path has no links. Every listed, served or deleted run comes
    /// from here.
    fn run_at(&self, directory: &Path) -> Option<RunPath> {
        let relative = directory.strip_prefix(&self.root).ok()?.to_str()?;
        let is_shown = match &self.only {
            Some(only) => only == directory,
            None => {
                let names = Vec::from_iter(relative.split('/'));
                names.len() == 2 && !names.iter().any(|name| name.starts_with('.'))
            }
        };
        let run = RunPath { relative: relative.to_owned(), directory: directory.to_owned() };
        (is_shown && is_run(directory)).then_some(run)
    }

    /// The runs in the directory of a workload.
    fn runs_in(&self, workload: &Path) -> impl Iterator<Item = RunPath> {
        // A run has directories that look like runs, such as `without-faults`.
        let candidates = if is_run(workload) { Vec::new() } else { directories(workload) };
        candidates.into_iter().filter_map(|directory| self.run_at(&directory))
    }

    /// All runs, the newest first. Links are left out, since their targets are listed.
    pub fn runs(&self) -> Vec<RunPath> {
        if let Some(only) = &self.only {
            return Vec::from_iter(self.run_at(only));
        }
        let mut runs = Vec::new();
        for workload in directories(&self.root) {
            runs.extend(self.runs_in(&workload));
        }
        // A run's directory is named after its start, in a format that sorts by time.
        runs.sort_by(|left, right| right.directory.file_name().cmp(&left.directory.file_name()));
        runs
    }

    /// A run's entry in a list. Costs two `stat` calls if the run had ended when it was last asked
    /// for; otherwise reads its results.
    pub fn overview(&self, run: &RunPath) -> Overview {
        self.overviews.lock().unwrap_or_else(PoisonError::into_inner).get(run)
    }

    /// Saves the cached overviews for later processes, if there are enough new ones and the store
    /// is writable.
    pub fn keep_overviews(&self) {
        self.overviews.lock().unwrap_or_else(PoisonError::into_inner).save();
    }

    /// Deletes a run that has ended. Links such as `latest` then point to the newest remaining run,
    /// or are removed.
    ///
    /// The run is first hidden by a rename, so that no reader finds it half deleted.
    ///
    /// # Errors
    /// [`DeleteError`]. A run in progress is never touched, nor anything behind a link. Neither is
    /// a directory with a name of the user's choice, which may have other files beside a run's.
    pub fn delete(&self, run: &RunPath) -> Result<(), DeleteError> {
        let (Some(workload), Some(name)) = (run.directory.parent(), run.directory.file_name())
        else {
            return Err(DeleteError::Link);
        };
        let is_directory = fs::symlink_metadata(&run.directory)?.is_dir();
        if !is_directory
            || system::canonical(workload)? != workload
            || !workload.starts_with(&self.root)
        {
            return Err(DeleteError::Link);
        }
        if self.run_at(&run.directory).is_none() || !has_time_as_name(&run.directory) {
            let reason = "it is not a run with its original name, so delete it yourself";
            return Err(io::Error::new(io::ErrorKind::InvalidInput, reason).into());
        }
        if is_under_way(&run.directory) || has_just_begun(&run.directory) {
            return Err(DeleteError::UnderWay);
        }
        let mut hidden = std::ffi::OsString::from(DELETED);
        hidden.push(name);
        let hidden = workload.join(hidden);
        fs::rename(&run.directory, &hidden)?;
        if self.only.is_none() {
            self.repair_links(workload)?;
        }
        Ok(ignore_missing(fs::remove_dir_all(hidden))?)
    }

    /// Removes the remains of interrupted deletions.
    fn delete_remains(&self) {
        for workload in directories(&self.root) {
            for entry in fs::read_dir(&workload).into_iter().flatten().flatten() {
                let name = entry.file_name();
                if name.to_string_lossy().strip_prefix(DELETED).is_some_and(begins_with_time) {
                    // Another process may be deleting it.
                    let _ = fs::remove_dir_all(entry.path());
                }
            }
        }
    }

    /// Points `latest` and `current` to the newest remaining run, if their target is gone.
    fn repair_links(&self, workload: &Path) -> io::Result<()> {
        for link in [self.root.join("latest"), self.root.join("current"), workload.join("latest")] {
            if !is_link_to_run(&link) || link.exists() {
                continue;
            }
            let is_current = link.ends_with("current");
            let beside = link.parent().unwrap_or(&self.root);
            let runs = self.runs();
            let mut candidates = runs.iter().filter(|run| run.directory.starts_with(beside));
            let newest = candidates.find(|run| is_current || !is_under_way(&run.directory));
            match newest.and_then(|run| run.directory.strip_prefix(beside).ok()) {
                Some(target) => run_directory::replace_link(&link, target)?,
                None => ignore_missing(fs::remove_file(&link))?,
            }
        }
        Ok(())
    }
}

impl RunPath {
    /// When the run began, according to its name. `None` if the directory is not named like a run.
    pub fn started(&self) -> Option<Timestamp> {
        run_directory::start_of(self.directory.file_name()?.to_str()?)
    }

    /// The run's size on disk, in bytes. Visits each of its files, and follows no links.
    pub fn size_bytes(&self) -> u64 {
        size_bytes(&self.directory)
    }
}

/// The store that contains a run. A run that was copied elsewhere has none.
pub fn root_around(run: &Path) -> Option<&Path> {
    run.ancestors().nth(2).filter(|root| has_links(root))
}

/// Whether a directory has the links of a store.
fn has_links(root: &Path) -> bool {
    ["current", "latest"].iter().any(|name| is_link_to_run(&root.join(name)))
}

/// Whether it is a link to a run, which may have been deleted.
fn is_link_to_run(link: &Path) -> bool {
    fs::read_link(link).is_ok_and(|target| has_time_as_name(&target))
}

/// Treats a removal as successful if another process was faster.
fn ignore_missing(removal: io::Result<()>) -> io::Result<()> {
    removal
        .or_else(|error| if error.kind() == io::ErrorKind::NotFound { Ok(()) } else { Err(error) })
}

fn size_bytes(directory: &Path) -> u64 {
    let entries = fs::read_dir(directory).into_iter().flatten().flatten();
    let size = |entry: fs::DirEntry| match entry.metadata() {
        Ok(metadata) if metadata.is_dir() => size_bytes(&entry.path()),
        Ok(metadata) => system::disk_bytes(&metadata),
        Err(_) => 0,
    };
    entries.map(size).sum()
}

/// Whether a run was created a moment ago and has no log yet, so that it is unknown whether it is
/// in progress.
fn has_just_begun(directory: &Path) -> bool {
    if directory.join(files::LOG).exists() {
        return false;
    }
    let changed = fs::metadata(directory).and_then(|metadata| metadata.modified());
    let changed = changed.ok().and_then(|time| Timestamp::try_from(time).ok());
    changed
        .is_some_and(|time| clock::time_of_day().duration_since(time).unsigned_abs() < STARTUP_TIME)
}

/// The directories in a directory, sorted; hidden ones and links are left out.
fn directories(path: &Path) -> Vec<PathBuf> {
    let entries = fs::read_dir(path).into_iter().flatten().flatten();
    let directories = entries.filter(|entry| entry.file_type().is_ok_and(|kind| kind.is_dir()));
    let visible = directories.filter(|it| !it.file_name().as_encoded_bytes().starts_with(b"."));
    let mut paths = Vec::from_iter(visible.map(|entry| entry.path()));
    paths.sort();
    paths
}

#[cfg(test)]
mod tests;
