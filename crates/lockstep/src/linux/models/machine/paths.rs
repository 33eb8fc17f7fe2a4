//! Translates between the paths that a program sees and the real ones, and gives its files virtual
//! times.

use std::ffi::OsStr;
use std::fs;
use std::os::unix::ffi::OsStrExt;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};
use std::time::Duration;

use nix::fcntl::AT_FDCWD;
use nix::sys::stat::{UtimensatFlags, utimensat};
use nix::sys::time::TimeSpec;

use crate::linux::kernel::arch::PRIVATE_PREFIX_COUNT;

const PROCESSES: &str = "/proc";
const SHARED_MEMORY: &str = "/dev/shm";
/// A modification time that is at most this much before a file's change time, which is always real,
/// was set by the kernel.
const KERNEL_TIME_SPAN_S: i64 = 24 * 3600;

#[derive(Debug)]
pub(crate) struct Paths {
    /// A real directory, and the path at which the program sees it.
    alias: Option<(PathBuf, PathBuf)>,
    /// The directory that the program sees as `/dev/shm`.
    shared_memory: PathBuf,
    /// The program's own directory.
    directory: PathBuf,
    /// The first bytes of every absolute path that is translated or has a virtual time, unless it
    /// begins with two slashes. `None` if one of those directories has a shorter name.
    pub(crate) private_prefixes: Option<[[u8; 4]; PRIVATE_PREFIX_COUNT]>,
}

impl Paths {
    /// All real paths must be canonical.
    pub(super) fn new(
        alias: Option<(PathBuf, PathBuf)>,
        shared_memory: PathBuf,
        directory: PathBuf,
    ) -> Paths {
        let visible = alias.as_ref().map_or(&directory, |(_, visible)| visible);
        let private: [&Path; PRIVATE_PREFIX_COUNT] =
            [PROCESSES.as_ref(), SHARED_MEMORY.as_ref(), visible, &shared_memory, &directory];
        let prefixes = private.map(|path| path.as_os_str().as_bytes().first_chunk().copied());
        let private_prefixes =
            prefixes.iter().all(Option::is_some).then(|| prefixes.map(Option::unwrap_or_default));
        Paths { alias, shared_memory, directory, private_prefixes }
    }

    /// Whether a path that the program uses may lead to one of its own files.
    pub(crate) fn may_be_own(&self, path: &[u8]) -> bool {
        as_path(path).is_relative()
            || self.real(path).is_some()
            || self.is_own(as_path(path))
            || as_path(path).starts_with(PROCESSES)
    }

    fn is_own(&self, real: &Path) -> bool {
        real.starts_with(&self.directory) || real.starts_with(&self.shared_memory)
    }

    /// The real path for one that the program uses, if they differ.
    pub(crate) fn real(&self, path: &[u8]) -> Option<Vec<u8>> {
        let alias = self.alias.as_ref();
        alias.and_then(|(real, visible)| replace_prefix(path, visible, real)).or_else(|| {
            let real = replace_prefix(path, SHARED_MEMORY.as_ref(), &self.shared_memory)?;
            // The machine's own directories stay visible: the program itself may be in one.
            let top =
                as_path(path).ancestors().find(|it| it.parent() == Some(SHARED_MEMORY.as_ref()));
            (!top.is_some_and(Path::is_dir)).then_some(real)
        })
    }

    /// The path that the program sees for a real one, if they differ.
    pub(crate) fn visible(&self, path: &[u8]) -> Option<Vec<u8>> {
        replace_prefix(path, &self.shared_memory, SHARED_MEMORY.as_ref()).or_else(|| {
            self.alias.as_ref().and_then(|(real, visible)| replace_prefix(path, real, visible))
        })
    }

    /// The virtual modification time of the file at a real path, if it is the program's own.
    ///
    /// Writes are not trapped, so the kernel stamps a file with the real time. This replaces such a
    /// stamp with `now`, which the file then keeps until its next change.
    pub(crate) fn file_time(&self, path: &Path, now: Duration) -> Option<Duration> {
        if !self.is_own(path) {
            return None;
        }
        // It may be an open file that has been removed.
        let Ok(path) = path.canonicalize() else { return Some(now) };
        let metadata = fs::metadata(&path).ok().filter(|_| self.is_own(&path))?;
        if !(0..KERNEL_TIME_SPAN_S).contains(&(metadata.ctime() - metadata.mtime())) {
            let seconds = u64::try_from(metadata.mtime()).ok()?;
            return Some(Duration::new(seconds, metadata.mtime_nsec() as u32));
        }
        let stamp = TimeSpec::from_duration(now);
        // If this fails, the file always appears to have just changed.
        let _result = utimensat(AT_FDCWD, &path, &stamp, &stamp, UtimensatFlags::FollowSymlink);
        Some(now)
    }
}

pub(crate) fn as_path(bytes: &[u8]) -> &Path {
    OsStr::from_bytes(bytes).as_ref()
}

/// Works on bytes, because a trailing slash or dot is significant.
fn replace_prefix(path: &[u8], old: &Path, new: &Path) -> Option<Vec<u8>> {
    // Careless joining doubles the first slash.
    let slashes = path.iter().take_while(|&&byte| byte == b'/').count();
    let rest = path[slashes.saturating_sub(1)..].strip_prefix(old.as_os_str().as_bytes())?;
    matches!(rest.first(), None | Some(b'/')).then(|| [new.as_os_str().as_bytes(), rest].concat())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_whole_components_are_translated() {
        let alias = Some(("/tmp/a1".into(), "/nodes".into()));
        let paths = Paths::new(alias, "/tmp/a1/shm".into(), "/tmp/a1/n0".into());
        for (visible, real) in
            [("/nodes", "/tmp/a1"), ("/nodes/n0/", "/tmp/a1/n0/"), ("/dev/shm/x", "/tmp/a1/shm/x")]
        {
            assert_eq!(paths.real(visible.as_bytes()), Some(real.into()));
            assert_eq!(paths.visible(real.as_bytes()), Some(visible.into()));
        }
        for other in ["", "/", "nodes/n0", "/nodes2", "/dev/shmem", "/tmp/a12"] {
            assert_eq!(
                (paths.real(other.as_bytes()), paths.visible(other.as_bytes())),
                (None, None)
            );
        }
    }
}
