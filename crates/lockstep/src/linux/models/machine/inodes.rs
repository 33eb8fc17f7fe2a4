//! The numbers and times of a program's own files. The real ones depend on the file system and on
//! the real clock.
//!
//! Each call that changes a file updates its entry here. When the program ends, the modification
//! times are stored in the real files, and the rest in a table, where its next start finds them.

use std::collections::{BTreeMap, BTreeSet};
use std::fs::{self, Metadata};
use std::io;
use std::ops::RangeInclusive;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};
use std::time::Duration;

use nix::fcntl::AT_FDCWD;
use nix::sys::stat::{UtimensatFlags, major, minor, utimensat};
use nix::sys::time::TimeSpec;

use super::replace_file;
use crate::linux::kernel::copying::copy_rules;
use crate::linux::models::handle::{FileKey, key_of};

const NS_PER_S: i128 = 1_000_000_000;
const FIRST_NUMBER: u64 = 1000;
/// The first number on a real device, beyond those of its real files.
const FIRST_UNUSED_NUMBER: u64 = 1 << 48;

/// The states that the files in the volumes of a run have had, oldest first.
pub(super) type VolumeChanges = Vec<(FileKey, Inode)>;

#[derive(Debug, Clone)]
pub(crate) struct Inodes {
    files: BTreeMap<FileKey, Inode>,
    /// The files that existed when the program started, with their modification times then.
    inherited: BTreeMap<FileKey, i128>,
    /// Those of them that had data on the disk, by their real paths then.
    inherited_data: BTreeMap<PathBuf, (FileKey, i128)>,
    /// The inherited files that the program has truncated to nothing.
    emptied: BTreeSet<FileKey>,
    /// The files that the program has synced.
    synced: BTreeSet<FileKey>,
    count: u64,
    /// The directories of the program's own files, each with the volume of its new files.
    roots: Vec<(PathBuf, Volume)>,
    /// The file with the table: the count, and `DEVICE NUMBER CREATED CHANGED PATH` for each file
    /// on the disk, separated by zero bytes. The kernel reuses keys, so they would not do.
    table: PathBuf,
    /// The number of changes since the program started.
    pub(crate) changes: u64,
    /// The files in volumes that have changed since the last [exchange](Self::exchange), and the
    /// length of the run's list of changes then.
    unpublished: Vec<FileKey>,
    published: usize,
}

copy_rules!(Inodes {
    files: by_key,
    inherited: by_key,
    inherited_data: translated(|old, restorer| {
        let mut new = old.clone();
        new.values_mut().for_each(|(key, _)| *key = restorer.key(*key));
        Ok(new)
    }),
    emptied: keys,
    synced: keys,
    count: same,
    roots: same,
    table: same,
    changes: same,
    unpublished: keys,
    published: same,
});

/// A file system of the machine. Programs tell them apart by their device numbers: InnoDB does not
/// sync a log that is on the device of `/dev/shm`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Volume {
    Disk,
    SharedMemory,
    /// The directories that the machines of a run share.
    OfRun,
    /// The real device of a system folder, whose own and original files must appear to be on one.
    Real(u64),
}

impl Volume {
    pub(super) fn of_real_root() -> io::Result<Volume> {
        Ok(Volume::Real(Path::new("/").metadata()?.dev()))
    }

    /// The major and the minor number.
    pub(crate) fn device(self) -> (u64, u64) {
        match self {
            Volume::Disk => (259, 255),
            Volume::SharedMemory => (259, 254),
            Volume::OfRun => (259, 253),
            Volume::Real(device) => (major(device), minor(device)),
        }
    }
}

/// Times are in nanoseconds since 1970. Reading does not change the access time, as with `noatime`.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Inode {
    pub(crate) volume: Volume,
    pub(crate) number: u64,
    pub(crate) accessed: i128,
    pub(crate) modified: i128,
    pub(crate) changed: i128,
    pub(crate) created: i128,
}

impl Inodes {
    /// Adopts the files below these directories. `changes` are those in the run's volumes.
    pub(super) fn new(
        mut roots: Vec<(PathBuf, Volume)>,
        table: PathBuf,
        now_ns: u64,
        changes: &mut VolumeChanges,
    ) -> Inodes {
        // The first machine adopts the files of the volumes for all.
        roots.retain(|(_, volume)| *volume != Volume::OfRun || changes.is_empty());
        let stored = fs::read(&table).unwrap_or_default();
        let mut rows = stored.split(|&byte| byte == 0);
        let count = rows.next().and_then(parse).unwrap_or(0);
        let known: BTreeMap<_, _> = rows.filter_map(parse_row).collect();
        let (files, inherited) = Default::default();
        let mut inodes = Inodes {
            files,
            inherited,
            inherited_data: BTreeMap::new(),
            emptied: BTreeSet::new(),
            synced: BTreeSet::new(),
            count,
            roots,
            table,
            changes: 0,
            unpublished: Vec::new(),
            published: 0,
        };
        inodes.exchange(changes);
        for (path, metadata, volume) in inodes.walk() {
            let (key, modified) =
                (key_of(&metadata), stored_time(&metadata).unwrap_or(now_ns.into()));
            inodes.inherited.extend((volume != Volume::OfRun).then_some((key, modified)));
            if let Some(&(device, number, created, changed)) =
                known.get(path.as_os_str().as_encoded_bytes())
            {
                let volume = if device == 0 { volume } else { Volume::Real(device) };
                inodes.files.insert(
                    key,
                    Inode { volume, number, accessed: modified, modified, changed, created },
                );
            } else {
                inodes.add(key, volume, modified);
            }
            let is_on_disk = matches!(volume, Volume::Disk | Volume::Real(_));
            if is_on_disk && metadata.is_file() && metadata.len() > 0 {
                inodes.inherited_data.insert(path, (key, modified));
            }
        }
        inodes.roots.retain(|(_, volume)| *volume != Volume::OfRun);
        inodes.exchange(changes);
        inodes.changes = 0;
        inodes
    }

    /// Learns what other machines have changed in the volumes, and publishes its own changes. Only
    /// one machine runs at a time, so call it before and after each step.
    pub(super) fn exchange(&mut self, changes: &mut VolumeChanges) {
        self.files.extend(changes[self.published..].iter().copied());
        let own = self.unpublished.drain(..).filter_map(|key| Some((key, *self.files.get(&key)?)));
        changes.extend(own.filter(|(_, inode)| inode.volume == Volume::OfRun));
        self.published = changes.len();
    }

    pub(crate) fn get(&self, key: FileKey) -> Option<&Inode> {
        self.files.get(&key)
    }

    /// How long before the program's start a file was last modified, if it existed then.
    pub(crate) fn age_at_start(&self, key: FileKey, started_ns: u64) -> Option<Duration> {
        Some(age(*self.inherited.get(&key)?, started_ns))
    }

    /// Whether a file with data was at this real path when the program started.
    pub(crate) fn had_data_at(&self, path: &Path) -> bool {
        self.inherited_data.contains_key(path)
    }

    /// The real paths of the inherited files whose data is gone, with their ages at the program's
    /// start. A file that was only renamed still has its data.
    pub(crate) fn discarded(&self, started_ns: u64) -> Vec<(&Path, Duration)> {
        if self.inherited_data.is_empty() {
            return Vec::new();
        }
        let present = self.walk().into_iter().map(|(_, metadata, _)| key_of(&metadata));
        let intact: BTreeSet<FileKey> = present
            .filter(|key| self.inherited.contains_key(key) && !self.is_emptied(*key))
            .collect();
        let gone = self.inherited_data.iter().filter(|(_, (key, _))| !intact.contains(key));
        gone.map(|(path, (_, modified))| (path.as_path(), age(*modified, started_ns))).collect()
    }

    /// Records that a file is truncated to a length.
    pub(crate) fn truncate(&mut self, key: FileKey, length: u64) {
        if length == 0 && self.inherited.contains_key(&key) {
            self.emptied.insert(key);
        }
    }

    pub(crate) fn is_emptied(&self, key: FileKey) -> bool {
        self.emptied.contains(&key)
    }

    /// Records a sync of a file.
    pub(crate) fn sync(&mut self, key: FileKey) {
        self.synced.insert(key);
    }

    pub(crate) fn is_synced(&self, key: FileKey) -> bool {
        self.synced.contains(&key)
    }

    /// Records a new file, which is the program's own if it has a volume. The kernel may have
    /// reused the key of a removed one.
    pub(crate) fn create(&mut self, key: FileKey, volume: Option<Volume>, now_ns: u64) {
        self.forget(key);
        if let Some(volume) = volume {
            self.add(key, volume, now_ns.into());
        } else {
            self.files.remove(&key);
        }
    }

    /// Records the copy of a real file, which keeps that file's number, and its virtual `time` or
    /// else its real ones.
    pub(crate) fn adopt(&mut self, copy: FileKey, original: &Metadata, time: Option<i128>) {
        let modified = time.unwrap_or(nanoseconds(original.mtime(), original.mtime_nsec()));
        let changed = time.unwrap_or(nanoseconds(original.ctime(), original.ctime_nsec()));
        let (volume, number) = (Volume::Real(original.dev()), original.ino());
        let inode =
            Inode { volume, number, accessed: modified, modified, changed, created: changed };
        self.files.insert(copy, inode);
        self.forget(copy);
        self.changes += 1;
    }

    /// Records a change of a file's attributes. Returns its entry, if it is the program's own.
    pub(crate) fn change(&mut self, key: FileKey, now_ns: u64) -> Option<&mut Inode> {
        let inode = self.files.get_mut(&key)?;
        (inode.changed, self.changes) = (now_ns.into(), self.changes + 1);
        if inode.volume == Volume::OfRun && self.unpublished.last() != Some(&key) {
            self.unpublished.push(key);
        }
        Some(inode)
    }

    /// Records a change of a file's content. Returns whether it is the program's own.
    pub(crate) fn modify(&mut self, key: FileKey, now_ns: u64) -> bool {
        self.change(key, now_ns).map(|inode| inode.modified = now_ns.into()).is_some()
    }

    /// Sets all times in this period to its start.
    pub(crate) fn backdate(&mut self, period_ns: RangeInclusive<u64>) {
        let period = i128::from(*period_ns.start())..=i128::from(*period_ns.end());
        for Inode { accessed, modified, changed, created, .. } in self.files.values_mut() {
            for time in [accessed, modified, changed, created] {
                if period.contains(time) {
                    *time = *period.start();
                }
            }
        }
    }

    /// Records that a power failure has brought a removed file back, as another real file.
    pub(crate) fn restore(&mut self, removed: FileKey, copy: FileKey) {
        match self.files.remove(&removed) {
            Some(inode) => self.files.insert(copy, inode),
            None => self.files.remove(&copy),
        };
    }

    /// Saves the entries for the next start. If that fails, the files appear to have changed.
    pub(crate) fn store(&self) {
        if self.changes == 0 {
            return;
        }
        let (mut table, mut names) = (self.count.to_string().into_bytes(), BTreeMap::new());
        for (path, metadata, _) in self.walk() {
            let Some(inode) = self.get(key_of(&metadata)) else { continue };
            let Inode { number, created, changed, modified, .. } = *inode;
            let device = match inode.volume {
                Volume::SharedMemory | Volume::OfRun => continue,
                Volume::Disk => 0,
                Volume::Real(device) => device,
            };
            table.extend(format!("\0{device} {number} {created} {changed} ").bytes());
            table.extend(path.as_os_str().as_encoded_bytes());
            // A file with a further name elsewhere may be the user's.
            let found = names.entry(key_of(&metadata)).and_modify(|count| *count += 1).or_insert(1);
            let is_stored = nanoseconds(metadata.mtime(), metadata.mtime_nsec()) == modified;
            if !is_stored && (metadata.is_dir() || *found == metadata.nlink()) {
                let time = TimeSpec::from(Duration::from_nanos(modified.max(0) as u64));
                let _result =
                    utimensat(AT_FDCWD, &path, &time, &time, UtimensatFlags::NoFollowSymlink);
            }
        }
        let _result = replace_file(&self.table, &table);
    }

    /// Drops what is known about a removed file, whose key another file now has.
    fn forget(&mut self, key: FileKey) {
        self.inherited.remove(&key);
        self.emptied.remove(&key);
        self.synced.remove(&key);
    }

    fn add(&mut self, key: FileKey, volume: Volume, time: i128) {
        self.unpublished.extend((volume == Volume::OfRun).then_some(key));
        let number = match volume {
            Volume::Real(_) => FIRST_UNUSED_NUMBER + self.count,
            Volume::OfRun => FIRST_NUMBER + (self.published + self.unpublished.len()) as u64,
            Volume::Disk | Volume::SharedMemory => FIRST_NUMBER + self.count,
        };
        let inode =
            Inode { volume, number, accessed: time, modified: time, changed: time, created: time };
        self.files.insert(key, inode);
        (self.count, self.changes) = (self.count + 1, self.changes + 1);
    }

    /// The roots and everything below them, in an order that is the same on every file system.
    fn walk(&self) -> Vec<(PathBuf, Metadata, Volume)> {
        let mut found = Vec::new();
        let mut paths = self.roots.clone();
        while let Some((path, volume)) = paths.pop() {
            let Ok(metadata) = path.symlink_metadata() else { continue };
            if metadata.is_dir() {
                paths.extend(sorted_entries(&path).into_iter().map(|entry| (entry, volume)));
            }
            found.push((path, metadata, volume));
        }
        found
    }
}

/// The modification time of a file, unless that is the real time of its last change.
pub(crate) fn stored_time(metadata: &Metadata) -> Option<i128> {
    let modified = nanoseconds(metadata.mtime(), metadata.mtime_nsec());
    let changed = nanoseconds(metadata.ctime(), metadata.ctime_nsec());
    // The change time is always real, so a modification time just before it is real too.
    (!(0..NS_PER_S).contains(&(changed - modified))).then_some(modified)
}

fn age(modified_ns: i128, now_ns: u64) -> Duration {
    Duration::from_nanos((i128::from(now_ns) - modified_ns).try_into().unwrap_or(0))
}

/// A file's real device or 0, its number, and the times of its creation and its last change.
type Stored = (u64, u64, i128, i128);

fn parse_row(row: &[u8]) -> Option<(&[u8], Stored)> {
    let mut fields = row.splitn(5, |&byte| byte == b' ');
    let [device, number, created, changed, path] = std::array::from_fn(|_| fields.next());
    Some((path?, (parse(device?)?, parse(number?)?, parse(created?)?, parse(changed?)?)))
}

fn parse<T: std::str::FromStr>(digits: &[u8]) -> Option<T> {
    str::from_utf8(digits).ok()?.parse().ok()
}

pub(crate) fn nanoseconds(seconds: i64, nanoseconds: i64) -> i128 {
    i128::from(seconds) * NS_PER_S + i128::from(nanoseconds)
}

/// The two words of a `timespec`.
pub(crate) fn timespec(ns: i128) -> [u64; 2] {
    [ns.div_euclid(NS_PER_S) as u64, ns.rem_euclid(NS_PER_S) as u64]
}

fn sorted_entries(directory: &Path) -> Vec<PathBuf> {
    let entries = directory.read_dir().into_iter().flatten().flatten();
    let mut paths: Vec<_> = entries.map(|entry| entry.path()).collect();
    paths.sort();
    paths
}
