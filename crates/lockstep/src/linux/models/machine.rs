//! The state of a private machine.
//!
//! - `paths`: where the paths that a program uses really are;
//! - `inodes`: the numbers and times of its own files; `outside`: its use of other files;
//! - `file_times`: the times of the project's files; `bytecode`: Python's cache;
//! - `listing`: the order of directory entries;
//! - `statistics`: the contents of `/proc` and other constants;
//! - `objects`: System V objects; `users`: the names of its only user.

pub(crate) mod bytecode;
mod file_times;
pub(crate) mod inodes;
pub(crate) mod listing;
pub(crate) mod objects;
pub(crate) mod outside;
pub(crate) mod paths;
pub(crate) mod statistics;
mod users;

use std::collections::BTreeMap;
use std::fs::{self, File, Metadata, Permissions};
use std::hash::{DefaultHasher, Hash, Hasher};
use std::io::{self, Write};
use std::os::unix::fs::{MetadataExt, PermissionsExt, symlink};
use std::path::{Path, PathBuf};
use std::sync::atomic::AtomicU64;
use std::sync::atomic::Ordering::Relaxed;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use nix::sys::statvfs::statvfs;

use self::bytecode::Compilers;
use self::file_times::FileTimes;
use self::inodes::{Inodes, Volume, VolumeChanges, nanoseconds};
use self::listing::Order;
use self::objects::Objects;
use self::outside::{Authors, OutsideFiles};
use self::paths::{Mount, MountKind, Mounts, Owner, Paths, as_path, bytes};
use crate::folders::{INODES, ROOT, TMP};
use crate::linux::kernel::copying::copy_rules;
use crate::machine::Machine;
use crate::neighbors::Neighbors;
use crate::program::Program;

/// The real disk's free space is checked again after this many bytes have been written.
const UNCHECKED_BYTES: u64 = 1 << 20;

/// What the machines of one run share.
#[derive(Debug, Default)]
struct Run {
    volumes: Mutex<VolumeChanges>,
    /// How often one of them has run or ended.
    activity: AtomicU64,
    authors: Arc<Authors>,
}

impl Run {
    /// `None` if later runs are meant to see the files that the program changes.
    fn of(program: &Program) -> Option<Arc<Run>> {
        program.machine.as_ref()?.folders.neighbors.as_ref().map(Neighbors::state)
    }
}

/// Dropping it removes the machine's scratch directory and System V objects.
#[derive(Debug)]
pub(crate) struct PrivateMachine {
    pub(crate) paths: Paths,
    pub(crate) inodes: Inodes,
    pub(crate) file_times: Option<FileTimes>,
    pub(crate) outside: OutsideFiles,
    pub(crate) order: Order,
    pub(crate) objects: Objects,
    pub(crate) compilers: Compilers,
    /// Precedes the names of its abstract Unix sockets, unless those are the real machine's.
    pub(crate) socket_prefix: Option<[u8; 8]>,
    /// Whether it has its own system folders, and one user who is not root owns all its copies.
    pub(crate) has_one_user: bool,
    /// How often the program has opened a file for writing, or changed one by its path.
    pub(crate) modifications: u64,
    /// The number of changes to its own files when the last step began.
    pub(crate) changes_before_step: u64,
    /// Whether the program may have opened a file whose status is virtual.
    pub(crate) may_have_own_descriptors: bool,
    /// How many more bytes are known to fit on the real disk.
    room_bytes: u64,
    scratch: PathBuf,
    /// Whether all that it changes is its own, except in the volumes.
    pub(crate) copies_all: bool,
    /// The real paths of the volumes.
    volumes: Vec<PathBuf>,
    /// The activity of its run after its last step.
    seen_activity: u64,
    run: Arc<Run>,
    /// The real path of the file that is never truncated.
    append_only: Option<PathBuf>,
}

copy_rules!(PrivateMachine {
    paths: nested,
    inodes: nested,
    file_times: same,
    outside: nested,
    order: same,
    objects: nested,
    compilers: default,
    socket_prefix: same,
    has_one_user: same,
    modifications: same,
    changes_before_step: same,
    may_have_own_descriptors: same,
    room_bytes: default,
    scratch: same,
    copies_all: same,
    volumes: empty("it has volumes"),
    seen_activity: default,
    run: new(|restorer| Ok(Run::of(&restorer.program).unwrap_or_default())),
    append_only: same,
});

impl PrivateMachine {
    /// Without a directory, a program runs in the caller's, whose files keep their real times.
    /// `provided` has the contents that replace some of the real machine's files.
    pub(crate) fn new(
        machine: &Machine,
        program: &Program,
        mut provided: BTreeMap<Vec<u8>, Vec<u8>>,
    ) -> io::Result<PrivateMachine> {
        // Usually there is nothing to remove.
        let _result = fs::remove_dir_all(&machine.scratch);
        // A program that root starts may change its user.
        let scratch = create_directory(&machine.scratch, 0o711)?;
        let temporary = match &machine.temporary_files {
            Some(path) => create_directory(path, 0o711)?,
            None => scratch.clone(),
        };
        let working = program.directory.as_deref().unwrap_or(Path::new(".")).canonicalize()?;
        let system = machine.folders.system.as_ref();
        let copies_all = system.is_some_and(|system| system.copies_all);
        let (mut own, mut mounts) = (Vec::new(), Vec::new());
        own.extend(program.directory.as_ref().map(|_| (working.clone(), Volume::Disk)));
        for (visible, real, kind, volume) in [
            ("/dev/shm", scratch.join("shm"), MountKind::SharedMemory, Volume::SharedMemory),
            ("/tmp", temporary.join(TMP), MountKind::Temporary, Volume::Disk),
            match system {
                Some(_) => ("", temporary.join(ROOT), MountKind::Root, Volume::of_real_root()?),
                None => ("/var/tmp", temporary.join("var"), MountKind::Temporary, Volume::Disk),
            },
        ] {
            // An earlier start may have replaced it with a link.
            if real.is_symlink() {
                fs::remove_file(&real)?;
            }
            create_directory(&real, if kind == MountKind::Root { 0o755 } else { 0o1777 })?;
            let mount = Mount::new(visible.as_ref(), &real, kind);
            mounts.push(mount.copying_all(copies_all && kind != MountKind::SharedMemory));
            own.push((real, volume));
        }
        let mut volumes = Vec::new();
        for (visible, real) in system.iter().flat_map(|system| &system.volumes) {
            let real = real.canonicalize()?;
            create_parents(visible, &temporary)?;
            mounts.push(Mount::new(visible, &real, MountKind::Alias));
            own.push((real.clone(), Volume::OfRun));
            volumes.push(real);
        }
        if let Some((real, visible)) = &machine.alias {
            mounts.push(Mount::new(visible, &real.canonicalize()?, MountKind::Alias));
        }
        let aliases = machine.folders.aliases.iter();
        mounts.extend(aliases.map(|visible| Mount::new(visible, &working, MountKind::Alias)));
        let owner = Owner::new(system.and_then(|system| system.owner));
        if let Some(system) = system {
            owner.take(&temporary.join(ROOT), &Path::new("/").metadata()?);
            let shared = system.shared.iter().filter_map(|path| path.canonicalize().ok());
            let shared = shared.chain([&working, &scratch, &temporary].map(Clone::clone));
            mounts.extend(shared.map(|path| Mount::new(&path, &path, MountKind::Shared)));
        }
        if system.is_some() && matches!(owner, Owner::Caller) {
            provided.extend(users::files());
        }
        let covered = temporary.join("covered");
        let run = Run::of(program);
        let authors = run.as_ref().map(|run| Arc::clone(&run.authors));
        let (run, table) = (run.unwrap_or_default(), temporary.join(INODES));
        let inodes = Inodes::new(own, table, program.unix_time_ns, &mut lock(&run.volumes));
        let checkout = machine.folders.checkout.as_ref().filter(|_| copies_all);
        let file_times = checkout.and_then(FileTimes::of);
        let project = file_times.as_ref().map(|times| &*times.root);
        Ok(PrivateMachine {
            append_only: machine.append_only.as_ref().map(|name| working.join(name)),
            paths: Paths::new(Mounts(mounts), &working, covered, provided, owner, project),
            inodes,
            file_times,
            outside: OutsideFiles::new(authors, &machine.folders.role, &working),
            order: Order::new(program.seed),
            objects: Objects::default(),
            compilers: Compilers::default(),
            socket_prefix: system.map(|_| socket_prefix(&scratch)),
            has_one_user: system.is_some() && !matches!(owner, Owner::Original),
            modifications: 0,
            changes_before_step: 0,
            may_have_own_descriptors: false,
            room_bytes: 0,
            scratch,
            copies_all,
            volumes,
            seen_activity: 0,
            run,
        })
    }

    /// Keeps the status of the files in the volumes equal on all machines. Call it before and after
    /// each step.
    pub(crate) fn share_volumes(&mut self) {
        if self.has_volumes() {
            self.inodes.exchange(&mut lock(&self.run.volumes));
        }
    }

    /// Call it after each step. If no thread has advanced, the other machines have nothing to see.
    pub(crate) fn end_step(&mut self, has_advanced: bool) {
        self.share_volumes();
        let added = u64::from(has_advanced);
        self.seen_activity = self.run.activity.fetch_add(added, Relaxed) + added;
    }

    /// Whether another machine has run or ended since this one's last step.
    pub(crate) fn has_missed_activity(&self) -> bool {
        self.run.activity.load(Relaxed) > self.seen_activity
    }

    pub(crate) fn has_volumes(&self) -> bool {
        !self.volumes.is_empty()
    }

    /// Whether the real machine's file at a path has the [virtual times](FileTimes) of a project.
    pub(crate) fn is_in_project(&self, path: &[u8]) -> bool {
        self.file_times.as_ref().is_some_and(|times| times.covers(path))
    }

    /// The virtual time of the real machine's file at a path, if it is in the project.
    pub(crate) fn project_time(&self, path: &[u8], file: &Metadata) -> Option<i128> {
        let times = self.file_times.as_ref().filter(|times| times.covers(path))?;
        Some(times.virtual_time(nanoseconds(file.mtime(), file.mtime_nsec())))
    }

    pub(crate) fn is_in_volume(&self, real: &[u8]) -> bool {
        self.volumes.iter().any(|volume| as_path(real).starts_with(volume))
    }

    /// A real path that leads to `real`, and that ends in the same name as `named`.
    pub(crate) fn path_named(&self, real: &[u8], named: &[u8]) -> io::Result<Vec<u8>> {
        let (real, name) = (as_path(real), as_path(named).file_name());
        let Some(name) = name.filter(|&name| real.file_name() != Some(name)) else {
            return Ok(bytes(real));
        };
        let directory = self.scratch.join("programs");
        if directory.is_symlink() {
            fs::remove_file(&directory)?;
        }
        let link = create_directory(&directory, 0o711)?.join(name);
        let _missing = fs::remove_file(&link);
        symlink(real, &link).map(|()| bytes(&link))
    }

    pub(crate) fn is_append_only(&self, real: &[u8]) -> bool {
        self.append_only.as_deref() == Some(as_path(real))
    }

    /// Whether the real disk has room for a write to one of the program's files.
    pub(crate) fn has_room_for(&mut self, bytes: u64) -> bool {
        if self.room_bytes < bytes {
            // A file system without a size reports no blocks.
            let disk = statvfs(&self.scratch).ok().filter(|disk| disk.blocks() > 0);
            let free = disk.map_or(u64::MAX, |it| it.blocks_available() * it.fragment_size());
            self.room_bytes = free.min(bytes.max(UNCHECKED_BYTES));
        }
        let left = self.room_bytes.checked_sub(bytes);
        self.room_bytes = left.unwrap_or(0);
        left.is_some()
    }
}

impl Drop for PrivateMachine {
    fn drop(&mut self) {
        self.end_step(true);
        self.inodes.store();
        // Nothing more can be done about files that can't be removed.
        let _result = fs::remove_dir_all(&self.scratch);
    }
}

/// A panic in another run leaves no shared state half changed.
fn lock<T>(shared: &Mutex<T>) -> MutexGuard<'_, T> {
    shared.lock().unwrap_or_else(PoisonError::into_inner)
}

/// Gives a machine the directories above a volume, if the real machine lacks them. After its first
/// start, that path might lead through a link of the program.
fn create_parents(volume: &Path, temporary: &Path) -> io::Result<()> {
    let Some(parent) = volume.parent().filter(|parent| !parent.exists()) else { return Ok(()) };
    let root = if parent.starts_with("/tmp") { temporary.to_owned() } else { temporary.join(ROOT) };
    let own = root.join(parent.strip_prefix("/").unwrap_or(parent));
    if own.ancestors().any(Path::is_symlink) { Ok(()) } else { fs::create_dir_all(own) }
}

/// Returns its canonical path.
fn create_directory(path: &Path, mode: u32) -> io::Result<PathBuf> {
    fs::create_dir_all(path)?;
    fs::set_permissions(path, Permissions::from_mode(mode))?;
    path.canonicalize()
}

/// Writes a new file, and so never through a link that a program has left at its path.
fn replace_file(path: &Path, content: &[u8]) -> io::Result<()> {
    let _missing = fs::remove_file(path);
    File::create_new(path)?.write_all(content)
}

/// No two machines that exist at one time have the same scratch directory.
fn socket_prefix(scratch: &Path) -> [u8; 8] {
    let mut hasher = DefaultHasher::new();
    scratch.hash(&mut hasher);
    hasher.finish().to_ne_bytes()
}
