//! Gives each thread a [`Cache`] for the hosts of services, with the directories that it needs.
//!
//! A command opens the caches before its first run. If an audit spoils them, it is repeated
//! without them.

use std::cell::RefCell;
use std::num::NonZero;
use std::path::Path;
use std::sync::{PoisonError, RwLock};
use std::{env, fs, io};

use glomers_plan::Plan;
use glomers_platform::scratch::Scratch;
use glomers_world::HAS_SUPERVISOR;
use glomers_world::cache::{Cache, Ledger, Usage};

/// Replaces each host by its copy after this many steps, to test copying. Nothing is cached then.
const TEST_VARIABLE: &str = "GLOMERS_TEST_COPIES";
/// All caches together take at most one part in this many of the machine's memory.
const PARTS_OF_MEMORY: usize = 4;
const MAX_BYTES_PER_THREAD: usize = 4 << 30;

static OPEN: RwLock<Option<Caches>> = RwLock::new(None);

thread_local! {
    /// Empty during a run that uses it.
    static WORKPLACE: RefCell<Option<Workplace>> = const { RefCell::new(None) };
}

#[derive(Clone)]
struct Caches {
    ledger: Ledger,
    bytes_per_thread: usize,
    test_interval: Option<NonZero<u64>>,
}

/// A copy has the paths of its template, so all runs with one cache use one directory.
struct Workplace {
    cache: Cache,
    directory: Scratch,
    _shelf: Scratch,
}

/// The directory for the nodes' files during one run. It is emptied when this is dropped.
pub(crate) struct Disks(Option<Place>);

enum Place {
    Own(Scratch),
    OfThread(Workplace),
}

/// Lets the following runs use caches, on this thread and on `jobs` others.
pub(crate) fn open(jobs: NonZero<usize>) {
    // A single job runs on this thread.
    let threads = jobs.get() + usize::from(jobs.get() > 1);
    let share = memory_bytes().map_or(0, |bytes| bytes / PARTS_OF_MEMORY / threads);
    let caches = Caches {
        ledger: Ledger::default(),
        bytes_per_thread: share.min(MAX_BYTES_PER_THREAD),
        test_interval: env::var(TEST_VARIABLE).ok().and_then(|steps| steps.parse().ok()),
    };
    *OPEN.write().unwrap_or_else(PoisonError::into_inner) = Some(caches);
}

/// Ends the use of caches, and returns what they have done. Other threads must have left theirs.
pub(crate) fn close() -> Usage {
    leave_thread();
    let caches = OPEN.write().unwrap_or_else(PoisonError::into_inner).take();
    caches.map(|caches| caches.ledger.usage()).unwrap_or_default()
}

/// Removes this thread's cache, with its processes and files. The destructor of a thread's
/// variables would not do: the process may exit before it has run.
pub(crate) fn leave_thread() {
    WORKPLACE.take();
}

/// Whether this thread has a cache.
pub(crate) fn is_on_thread() -> bool {
    WORKPLACE.with_borrow(Option::is_some)
}

/// The ledger of the open caches, if they have shortened a run or are spoiled.
pub(crate) fn ledger() -> Option<Ledger> {
    current().map(|caches| caches.ledger).filter(|it| it.usage().runs > 0 || it.is_spoiled())
}

/// The cache of the test mode, which applies to every run.
pub(crate) fn testing() -> Option<Cache> {
    current().and_then(|caches| Some(Cache::testing(caches.test_interval?, caches.ledger)))
}

fn current() -> Option<Caches> {
    OPEN.read().unwrap_or_else(PoisonError::into_inner).clone().filter(|_| HAS_SUPERVISOR)
}

/// The memory of the machine, or the limit of the container if that is lower.
fn memory_bytes() -> Option<usize> {
    let statistics = fs::read_to_string("/proc/meminfo").ok()?;
    let total = statistics.lines().find_map(|line| line.strip_prefix("MemTotal:"))?;
    let kibibytes: usize = total.split_whitespace().next()?.parse().ok()?;
    let limit = fs::read_to_string("/sys/fs/cgroup/memory.max").unwrap_or_default();
    Some(limit.trim().parse().unwrap_or(usize::MAX).min(kibibytes.saturating_mul(1024)))
}

impl Disks {
    /// For a run whose hosts boot.
    pub(crate) fn new() -> io::Result<Self> {
        Ok(Self(Some(Place::Own(Scratch::new()?))))
    }

    /// For a run that may use this thread's cache. Only the runs of a service share their
    /// beginnings: in other searches, each has another seed.
    pub(crate) fn for_plan(plan: &Plan) -> io::Result<Self> {
        let caches = current().filter(|caches| plan.has_test() && caches.test_interval.is_none());
        let Some(Caches { ledger, bytes_per_thread, .. }) = caches else { return Self::new() };
        let workplace = match WORKPLACE.take() {
            Some(workplace) => workplace,
            None => {
                let shelf = Scratch::new()?;
                let cache = Cache::new(shelf.path().to_owned(), bytes_per_thread, ledger);
                Workplace { cache, directory: Scratch::new()?, _shelf: shelf }
            }
        };
        Ok(Self(Some(Place::OfThread(workplace))))
    }

    pub(crate) fn path(&self) -> &Path {
        match self.0.as_ref().expect("it is taken only when this is dropped") {
            Place::Own(directory) | Place::OfThread(Workplace { directory, .. }) => {
                directory.path()
            }
        }
    }

    pub(crate) fn cache(&self) -> Option<Cache> {
        match &self.0 {
            Some(Place::OfThread(workplace)) => Some(workplace.cache.clone()),
            _ => testing(),
        }
    }
}

impl Drop for Disks {
    fn drop(&mut self) {
        if let Some(Place::OfThread(workplace)) = self.0.take()
            && workplace.directory.clear().is_ok()
        {
            WORKPLACE.set(Some(workplace));
        }
    }
}
