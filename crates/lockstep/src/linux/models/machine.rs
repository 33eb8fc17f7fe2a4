//! The state of a private machine.
//!
//! - `paths`: where the paths that a program uses really are;
//! - `inodes`: the numbers and times of its own files; `outside`: its use of other files;
//! - `listing`: the order of directory entries;
//! - `statistics`: the contents of `/proc` and other constants;
//! - `objects`: System V objects.

pub(crate) mod inodes;
pub(crate) mod listing;
pub(crate) mod objects;
pub(crate) mod outside;
pub(crate) mod paths;
pub(crate) mod statistics;

use std::fs::{self, Permissions};
use std::io;
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};

use nix::sys::statvfs::statvfs;

use self::inodes::Inodes;
use self::listing::Order;
use self::objects::Objects;
use self::outside::OutsideFiles;
use self::paths::{HostEntries, Mount, Paths};
use crate::machine::Machine;

/// The real disk's free space is checked again after this many bytes have been written.
const UNCHECKED_BYTES: u64 = 1 << 20;

/// Dropping it removes the machine's scratch directory and System V objects.
#[derive(Debug)]
pub(crate) struct PrivateMachine {
    pub(crate) paths: Paths,
    pub(crate) inodes: Inodes,
    pub(crate) outside: OutsideFiles,
    pub(crate) order: Order,
    pub(crate) objects: Objects,
    /// How often the program has opened a file for writing, or changed one by its path.
    pub(crate) modifications: u64,
    /// The number of changes to its own files when the last step began.
    pub(crate) changes_before_step: u64,
    /// Whether the program may have opened one of its own files, whose status is virtual.
    pub(crate) may_have_own_descriptors: bool,
    /// How many more bytes are known to fit on the real disk.
    room_bytes: u64,
    scratch: PathBuf,
    /// The real path of the file that is never truncated.
    append_only: Option<PathBuf>,
}

impl PrivateMachine {
    /// `directory` is the program's own, and `now_ns` its time of day. Without one, the program
    /// runs in the caller's directory, whose files keep their real times.
    pub(crate) fn new(
        machine: &Machine,
        directory: Option<&Path>,
        seed: u64,
        now_ns: u64,
    ) -> io::Result<PrivateMachine> {
        // Usually there is nothing to remove.
        let _result = fs::remove_dir_all(&machine.scratch);
        // A program that root starts may change its user.
        let scratch = create_directory(&machine.scratch, 0o711)?;
        let temporary = match &machine.temporary_files {
            Some(path) => create_directory(path, 0o711)?,
            None => scratch.clone(),
        };
        let working = directory.unwrap_or(Path::new(".")).canonicalize()?;
        let mut own = Vec::from_iter(directory.map(|_| working.clone()));
        let (shared_memory, mut mounts) = (scratch.join("shm"), Vec::new());
        for (visible, real, host) in [
            ("/dev/shm", shared_memory.clone(), HostEntries::Directories),
            ("/tmp", temporary.join("tmp"), HostEntries::DirectoriesAndFiles),
            ("/var/tmp", temporary.join("var"), HostEntries::DirectoriesAndFiles),
        ] {
            // An earlier start may have replaced it with a link.
            if real.is_symlink() {
                fs::remove_file(&real)?;
            }
            create_directory(&real, 0o1777)?;
            mounts.push(Mount::new(visible.as_ref(), &real, host));
            own.push(real);
        }
        if let Some((real, visible)) = &machine.alias {
            mounts.push(Mount::new(visible, &real.canonicalize()?, HostEntries::None));
        }
        Ok(PrivateMachine {
            append_only: machine.append_only.as_ref().map(|name| working.join(name)),
            paths: Paths::new(mounts, &working),
            inodes: Inodes::new(own, &shared_memory, temporary.join("inodes"), now_ns),
            outside: OutsideFiles::default(),
            order: Order::new(seed),
            objects: Objects::default(),
            modifications: 0,
            changes_before_step: 0,
            may_have_own_descriptors: false,
            room_bytes: 0,
            scratch,
        })
    }

    pub(crate) fn is_append_only(&self, real: &[u8]) -> bool {
        self.append_only.as_deref() == Some(paths::as_path(real))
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
        self.inodes.store();
        // Nothing more can be done about files that can't be removed.
        let _result = fs::remove_dir_all(&self.scratch);
    }
}

/// Returns its canonical path.
fn create_directory(path: &Path, mode: u32) -> io::Result<PathBuf> {
    fs::create_dir_all(path)?;
    fs::set_permissions(path, Permissions::from_mode(mode))?;
    path.canonicalize()
}
