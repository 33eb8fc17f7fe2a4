//! Finds state that reaches a program through the real machine's files, from another run or from a
//! replica. What counts is what the program has seen: a file that it only writes is a log, and one
//! that no program changes is part of the installation.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};
use std::sync::atomic::AtomicBool;
use std::sync::atomic::Ordering::Relaxed;
use std::sync::{Arc, Mutex, Weak};
use std::{mem, ptr};

use super::lock;
use super::paths::{as_path, below, bytes, shown};
use crate::linux::kernel::copying::copy_rules;
use crate::linux::models::handle::{FileKey, key_of};
use crate::outcome::Notice;

/// The file by which a tool marks a folder as its cache.
pub(crate) const CACHE_TAG: &str = "CACHEDIR.TAG";

/// The run of this process that has last changed each path, and whether there is any.
static LAST_RUNS: Mutex<BTreeMap<Vec<u8>, Weak<Authors>>> = Mutex::new(BTreeMap::new());
static HAS_CHANGES: AtomicBool = AtomicBool::new(false);

/// The machine of one run that has last changed each path.
pub(super) type Authors = Mutex<BTreeMap<Vec<u8>, Author>>;

#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Author {
    role: String,
    directory: PathBuf,
}

#[derive(Debug)]
pub(crate) struct OutsideFiles {
    run: Option<Arc<Authors>>,
    this: Author,
    read: BTreeSet<Vec<u8>>,
    changed: BTreeSet<Vec<u8>>,
    /// The changed files that still have older content, with what a read of them would mean.
    stale: BTreeMap<Vec<u8>, Notice>,
    /// Those of them that are open for reading too.
    unread: BTreeMap<FileKey, Vec<u8>>,
    /// The files of others whose existence it has seen. A logger then appends, which clears that.
    seen: BTreeMap<Vec<u8>, Notice>,
    findings: BTreeMap<Vec<u8>, Notice>,
}

copy_rules!(OutsideFiles {
    run: new(|restorer| Ok(super::Run::of(&restorer.program).map(|it| Arc::clone(&it.authors)))),
    this: same,
    read: same,
    changed: same,
    stale: same,
    unread: by_key,
    seen: same,
    findings: same,
});

impl OutsideFiles {
    pub(super) fn new(run: Option<Arc<Authors>>, role: &str, directory: &Path) -> Self {
        let this = Author { role: role.to_owned(), directory: directory.to_owned() };
        let (read, changed, stale, unread, seen, findings) = Default::default();
        Self { run, this, read, changed, stale, unread, seen, findings }
    }

    /// Whether the supervisor must see every read, and every look at a path.
    pub(crate) fn awaits_read(&self) -> bool {
        !self.unread.is_empty()
    }

    pub(crate) fn awaits_look(&self) -> bool {
        self.run.is_some() && HAS_CHANGES.load(Relaxed)
    }

    /// Records that the program has asked whether a file exists.
    pub(crate) fn look(&mut self, path: &[u8]) {
        if !self.changed.contains(path)
            && let Some(notice) = self.of_another(path)
        {
            self.seen.insert(path.to_vec(), notice);
        }
    }

    /// Records a listing. An interpreter lists the folders of its sources, which may have a log.
    pub(crate) fn list(&mut self, directory: &[u8]) {
        let entries = self.awaits_look().then(|| as_path(directory).read_dir().ok()).flatten();
        let entries = entries.into_iter().flatten().flatten();
        let plain = entries.filter(|it| !it.file_name().as_encoded_bytes().starts_with(b"."));
        let paths: BTreeSet<Vec<u8>> = plain.map(|entry| bytes(&entry.path())).collect();
        if paths.iter().all(|path| lock(&LAST_RUNS).contains_key(path)) {
            paths.iter().for_each(|path| self.look(path));
        }
    }

    /// Records that the program has read a file, or opened it for nothing else.
    pub(crate) fn read(&mut self, path: &[u8]) {
        if let Some(notice) = self.of_another(path).or_else(|| self.stale.remove(path)) {
            self.findings.insert(path.to_vec(), notice);
        }
        if !self.read.contains(path) {
            self.read.insert(path.to_vec());
        }
    }

    /// Records that a file is open for writing and reading, as many logs are.
    pub(crate) fn may_read(&mut self, path: &[u8], real: &[u8]) {
        if self.stale.contains_key(path)
            && let Ok(file) = as_path(real).metadata()
        {
            self.unread.insert(key_of(&file), path.to_vec());
        }
    }

    /// Records a read from any open file that is not empty.
    pub(crate) fn read_open_file(&mut self, key: FileKey) {
        if let Some(path) = self.unread.remove(&key) {
            self.read(&path);
        }
    }

    /// Records that a file is about to be created, changed or removed, or that its copy is.
    pub(crate) fn change(&mut self, path: &[u8], is_copy: bool) {
        if [&b"/proc"[..], b"/dev"].iter().any(|it| below(path, it).is_some()) || is_cache(path) {
            return;
        }
        self.seen.remove(path);
        let is_first = self.changed.insert(path.to_vec()) && as_path(path).is_file();
        let older = is_first.then(|| Notice::EarlierState { path: shown(path) });
        if let Some(notice) = self.of_another(path).or(older) {
            let known = if self.read.contains(path) { &mut self.findings } else { &mut self.stale };
            known.entry(path.to_vec()).or_insert(notice);
        }
        if let Some(run) = self.run.as_ref().filter(|_| !is_copy) {
            lock(run).insert(path.to_vec(), self.this.clone());
            lock(&LAST_RUNS).insert(path.to_vec(), Arc::downgrade(run));
            HAS_CHANGES.store(true, Relaxed);
        }
    }

    /// Records that the change has discarded the file's content.
    pub(crate) fn discard(&mut self, path: &[u8]) {
        self.stale.remove(path);
    }

    /// Forgets what a toolchain has seen, when it starts the program that it has built.
    pub(crate) fn forget_toolchain(&mut self) {
        (self.stale, self.unread, self.seen, self.findings) = Default::default();
    }

    /// The foreign state that the program has seen since the last call.
    pub(crate) fn take_findings(&mut self) -> impl Iterator<Item = Notice> + use<> {
        mem::take(&mut self.findings).into_values().chain(mem::take(&mut self.seen).into_values())
    }

    /// The notice for a file that a replica or another run has last changed. Hosts of different
    /// roles may share files on purpose.
    fn of_another(&self, path: &[u8]) -> Option<Notice> {
        let run = self.run.as_ref().filter(|_| self.awaits_look())?;
        let is_of_this_run = ptr::eq(lock(&LAST_RUNS).get(path)?.as_ptr(), Arc::as_ptr(run));
        let is_replica = |author: &Author| author.role == self.this.role && *author != self.this;
        match lock(run).get(path).is_some_and(is_replica) {
            _ if !as_path(path).is_file() => None,
            true => Some(Notice::SharedState { path: shown(path) }),
            false => (!is_of_this_run).then(|| Notice::EarlierState { path: shown(path) }),
        }
    }
}

/// Whether a path is in a folder that its name or a `CACHEDIR.TAG` marks as a cache, which must not
/// affect what a program does.
pub(crate) fn is_cache(path: &[u8]) -> bool {
    as_path(path).ancestors().skip(1).any(|folder| {
        let name = folder.file_name().unwrap_or_default().to_string_lossy();
        name.to_ascii_lowercase().contains("cache") || folder.join(CACHE_TAG).exists()
    })
}
