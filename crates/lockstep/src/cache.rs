//! Spares a run what an earlier run has executed.
//!
//! A program is deterministic, so its replies depend only on the [`Program`], its first files, and
//! the calls so far. A *tape* records those calls with their replies. While a run makes known
//! calls, the tape replies, and the program needs no process.
//!
//! At the first new call, the program is copied from the last *template* on its tape, and gets the
//! calls from there on again. Without a template it boots. Its replies must equal the recorded
//! ones. On the way it is frozen as further templates. New steps get one only if they are slow.
//!
//! A run is the same with and without a cache, unless the cache [is spoiled](Usage::flaw).
//!
//! - `player`: follows and extends the tape of one program; `catch_up`: restores that program;
//! - `tape`: the tapes, as a tree; `store`: those of one thread, and their limit.

#[cfg(supervisor)]
mod catch_up;
#[cfg_attr(not(supervisor), path = "cache/no_player.rs")]
mod player;
#[cfg_attr(not(supervisor), path = "cache/no_store.rs")]
mod store;
#[cfg(supervisor)]
mod tape;

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::num::NonZero;
use std::panic::RefUnwindSafe;
use std::path::{Path, PathBuf};
use std::rc::Rc;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;
use std::{fmt, io};

pub(crate) use self::player::Player;
use self::store::Store;
use crate::error::StartError;
use crate::program::Program;

/// The tapes and templates of one thread.
///
/// Its programs must have the same directories in each run, all in one parent. It serves only
/// programs on a simulated network whose [files are all their own](crate::folders::SystemFolders).
#[derive(Clone)]
pub struct Cache {
    store: Rc<RefCell<Store>>,
    ledger: Ledger,
    #[cfg_attr(not(supervisor), expect(dead_code, reason = "only the supervisor makes copies"))]
    test_interval: Option<NonZero<u64>>,
}

/// What the caches of all threads have done.
#[derive(Debug, Clone, Default)]
pub struct Ledger(Arc<Mutex<Usage>>);

/// The content of a [`Ledger`]. Its times are real ones.
#[derive(Debug, Clone, Default)]
pub struct Usage {
    /// In how many runs a tape has replied.
    pub runs: u64,
    /// How many runs have been compared with their repetition from a boot.
    pub audits: u64,
    /// How many programs have booted.
    pub boots: u64,
    /// How many have been copied from a template.
    pub copies: u64,
    /// How many had a template, but could not be copied from it.
    pub failed_copies: u64,
    /// How many templates have been made.
    pub templates: u64,
    /// The time that making copies and templates has taken.
    pub copying: Duration,
    /// The time of the calls that no tape had.
    pub new: Duration,
    /// The time of those that were made again, after a boot or a copy.
    pub repeated: Duration,
    /// Why a host could not be copied, and how often. Each is a sentence without its period.
    pub refusals: BTreeMap<String, u64>,
    /// Why the runs that have used a cache can't be trusted, as such a sentence.
    pub flaw: Option<String>,
}

/// The files with which a program's directory begins.
#[derive(Clone)]
pub struct InitialFiles {
    name: String,
    write: Arc<WriteFiles>,
}

type WriteFiles = dyn Fn(&Path) -> io::Result<()> + Send + Sync + RefUnwindSafe;

impl Cache {
    /// Between runs, it keeps the programs' files in the directory `shelf`, which must be on their
    /// file system. It frees memory at the end of a run if it has more than `limit_bytes`, and
    /// makes no template until then.
    pub fn new(shelf: PathBuf, limit_bytes: usize, ledger: Ledger) -> Cache {
        let store = Rc::new(RefCell::new(Store::new(shelf, limit_bytes)));
        Cache { store, ledger, test_interval: None }
    }

    /// A cache that tests copies, and keeps nothing. It replaces each program by its copy after
    /// every so many steps, unless that is refused.
    pub fn testing(steps: NonZero<u64>, ledger: Ledger) -> Cache {
        Cache { test_interval: Some(steps), ..Cache::new(PathBuf::new(), 0, ledger) }
    }

    /// Call it when all programs of a run have been dropped. It moves their directories to its
    /// shelf. If a tape has replied in that run, returns the new count of [`Usage::runs`].
    pub fn end_run(&self) -> Option<u64> {
        let count = |usage: &mut Usage| {
            usage.runs += 1;
            usage.runs
        };
        self.store.borrow_mut().end_run().then(|| self.ledger.update(count))
    }

    /// Where it records its work.
    pub fn ledger(&self) -> &Ledger {
        &self.ledger
    }
}

impl Ledger {
    /// The totals so far.
    pub fn usage(&self) -> Usage {
        self.update(|usage| usage.clone())
    }

    /// Adds one to [`Usage::audits`].
    pub fn count_audit(&self) {
        self.update(|usage| usage.audits += 1);
    }

    /// Records a [flaw](Usage::flaw), unless there is one.
    pub fn spoil(&self, flaw: String) {
        self.update(|usage| usage.flaw = usage.flaw.take().or(Some(flaw)));
    }

    /// Whether there is a [flaw](Usage::flaw).
    pub fn is_spoiled(&self) -> bool {
        self.update(|usage| usage.flaw.is_some())
    }

    fn update<T>(&self, change: impl FnOnce(&mut Usage) -> T) -> T {
        change(&mut self.0.lock().unwrap_or_else(PoisonError::into_inner))
    }
}

impl InitialFiles {
    /// `write` gets the program's empty directory. Two values with equal names must write equal
    /// files, for as long as both exist.
    pub fn new(
        name: String,
        write: impl Fn(&Path) -> io::Result<()> + Send + Sync + RefUnwindSafe + 'static,
    ) -> InitialFiles {
        InitialFiles { name, write: Arc::new(write) }
    }

    /// The same files, after `change` has been applied to their directory.
    #[must_use]
    pub fn then(self, change: fn(&Path)) -> InitialFiles {
        InitialFiles::new(self.name, move |path| (self.write)(path).map(|()| change(path)))
    }

    pub(crate) fn write_for(&self, program: &Program) -> Result<(), StartError> {
        let directory = program.directory.as_deref().unwrap_or(Path::new("."));
        std::fs::create_dir_all(directory)
            .and_then(|()| (self.write)(directory))
            .map_err(|error| StartError::Files { error })
    }
}

impl PartialEq for InitialFiles {
    fn eq(&self, other: &InitialFiles) -> bool {
        self.name == other.name
    }
}

impl Eq for InitialFiles {}

impl fmt::Debug for InitialFiles {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.debug_struct("InitialFiles").finish_non_exhaustive()
    }
}

impl fmt::Debug for Cache {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.debug_struct("Cache").field("ledger", &self.ledger).finish_non_exhaustive()
    }
}
