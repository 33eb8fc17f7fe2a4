//! File features that need an operating system: links, locks, permissions. `wasi::system` replaces
//! this module on platforms without one, such as a web page.

use std::ffi::OsString;
use std::fs::{self, File, Metadata, OpenOptions, Permissions};
use std::os::unix::ffi::OsStringExt;
use std::os::unix::fs::{MetadataExt, OpenOptionsExt, PermissionsExt};
use std::path::{Path, PathBuf};
use std::{env, io};

use nix::fcntl::{Flock, FlockArg, OFlag};
use nix::sys::resource::{Resource, getrlimit, rlim_t, setrlimit};

/// Whether nodes can be processes, which run in real time.
pub const HAS_PROCESSES: bool = true;

/// A file that is locked until this is dropped, or this process ends.
pub type Locked = Flock<File>;

/// Takes an exclusive lock on a file.
///
/// # Errors
/// [`io::ErrorKind::WouldBlock`] if another process has locked it.
pub fn lock(file: File) -> io::Result<Locked> {
    Flock::lock(file, FlockArg::LockExclusiveNonblock).map_err(|(_, error)| error.into())
}

/// Takes a shared lock on a file.
///
/// # Errors
/// [`io::ErrorKind::WouldBlock`] if another process holds an exclusive lock.
pub fn lock_shared(file: File) -> io::Result<Locked> {
    Flock::lock(file, FlockArg::LockSharedNonblock).map_err(|(_, error)| error.into())
}

/// Opens a directory to lock it. Follows no link.
pub(crate) fn open_directory(path: &Path) -> io::Result<File> {
    let flags = (OFlag::O_DIRECTORY | OFlag::O_NOFOLLOW).bits();
    OpenOptions::new().read(true).custom_flags(flags).open(path)
}

/// Opens any kind of file for reading. Never blocks, and follows no link.
pub fn open_without_waiting(path: &Path) -> io::Result<File> {
    let flags = OFlag::O_NOFOLLOW | OFlag::O_NONBLOCK | OFlag::O_NOCTTY;
    OpenOptions::new().read(true).custom_flags(flags.bits()).open(path).map_err(|error| {
        if error.raw_os_error() == Some(nix::errno::Errno::ELOOP as i32) {
            io::Error::new(
                io::ErrorKind::InvalidInput,
                "it is a symbolic link, which is not followed",
            )
        } else {
            error
        }
    })
}

/// Creates a file that only its owner may read.
pub fn create_private(path: &Path) -> io::Result<File> {
    OpenOptions::new().write(true).create_new(true).mode(0o600).open(path)
}

/// Creates a symbolic link.
pub fn link(target: &Path, link: &Path) -> io::Result<()> {
    std::os::unix::fs::symlink(target, link)
}

/// The absolute path of an existing file, with every link resolved.
pub fn canonical(path: &Path) -> io::Result<PathBuf> {
    path.canonicalize()
}

/// The path that consists of these bytes, which need not be UTF-8.
pub fn path_from_bytes(bytes: Vec<u8>) -> PathBuf {
    OsString::from_vec(bytes).into()
}

/// Whether a file is executable.
pub fn is_executable(file: &Metadata) -> bool {
    file.permissions().mode() & 0o111 != 0
}

/// Makes a file executable.
pub fn make_executable(path: &Path) -> io::Result<()> {
    fs::set_permissions(path, Permissions::from_mode(0o755))
}

/// A file's size on disk, in bytes.
pub fn disk_bytes(file: &Metadata) -> u64 {
    /// The unit of `st_blocks`, whatever the disk's own block size.
    const BLOCK_BYTES: u64 = 512;
    file.blocks() * BLOCK_BYTES
}

/// The metadata that changes when a file is replaced or written: its inode, and its change time in
/// seconds and nanoseconds.
pub fn identity(file: &Metadata) -> (u64, i64, i64) {
    (file.ino(), file.ctime(), file.ctime_nsec())
}

/// The program that this process runs.
pub fn this_program() -> io::Result<PathBuf> {
    env::current_exe()
}

/// Enters the directory that the program was called in. Here the operating system has already done
/// so.
pub fn enter_working_directory() {}

/// The parent of temporary directories.
pub(crate) fn temporary_directory() -> PathBuf {
    env::temp_dir()
}

/// The id of this process.
pub fn process_id() -> u32 {
    std::process::id()
}

/// Lets this process open more files than macOS allows by default, which is too few for the pipes
/// of several clusters. Without that, a node's start reports the limit.
pub fn raise_file_limit() {
    /// macOS refuses more, whatever its hard limit is.
    const OPEN_MAX: rlim_t = 10_240;
    if let Ok((soft, hard)) = getrlimit(Resource::RLIMIT_NOFILE) {
        let _ = setrlimit(Resource::RLIMIT_NOFILE, soft.max(hard.min(OPEN_MAX)), hard);
    }
}
