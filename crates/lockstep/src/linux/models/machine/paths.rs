//! Translates between the paths that a program sees and the real ones, as mounts would.
//!
//! A temporary directory is private, but programs may be installed in the real one. So the real
//! one's subdirectories remain what they are, and its files are visible until the program changes
//! them, which gives it a copy. Everything that the program creates there is its own.

use std::collections::BTreeSet;
use std::ffi::OsStr;
use std::fs;
use std::os::unix::ffi::OsStrExt;
use std::path::Path;

use crate::internal::{plain_path, used_files};
use crate::linux::kernel::arch::PRIVATE_PREFIX_COUNT;

pub(crate) const PROCESSES: &[u8] = b"/proc";

#[derive(Debug)]
pub(crate) struct Paths {
    /// A mount comes before those whose real directories contain its own.
    mounts: Vec<Mount>,
    /// The real path of the program's own directory.
    directory: Vec<u8>,
    /// The host's directories that have been found in a mount.
    host_directories: BTreeSet<Vec<u8>>,
    /// The host's files that the program has replaced or removed, for itself.
    hidden: BTreeSet<Vec<u8>>,
    /// The first bytes of every absolute path that is translated or has a virtual status, unless it
    /// begins with two slashes. `None` if one of those directories has a shorter name, or if
    /// every path is recorded.
    pub(crate) private_prefixes: Option<[[u8; 4]; PRIVATE_PREFIX_COUNT]>,
}

/// A real directory, and the path at which the program sees it.
#[derive(Debug)]
pub(super) struct Mount {
    visible: Vec<u8>,
    real: Vec<u8>,
    host: HostEntries,
    /// Whether the program has used one of the host's files there.
    has_used_host_file: bool,
}

/// Which of the host's entries at a mount's path remain visible.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum HostEntries {
    None,
    Directories,
    DirectoriesAndFiles,
}

/// What a call does with a path.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Intent {
    Read,
    Change,
}

/// A path that a program has used.
#[derive(Debug)]
pub(crate) struct Resolved {
    /// The absolute path as the program sees it.
    pub(crate) visible: Vec<u8>,
    pub(crate) real: Vec<u8>,
    /// Whether the kernel needs `real` instead of the program's own argument.
    pub(crate) is_moved: bool,
    /// Whether the file has just been copied from the host.
    pub(crate) is_copy: bool,
}

impl Mount {
    /// `real` must be canonical.
    pub(super) fn new(visible: &Path, real: &Path, host: HostEntries) -> Mount {
        Mount { visible: bytes(visible), real: bytes(real), host, has_used_host_file: false }
    }
}

impl Paths {
    pub(super) fn new(mounts: Vec<Mount>, directory: &Path) -> Paths {
        let directory = bytes(directory);
        let mounted = mounts.iter().flat_map(|mount| [&mount.visible[..], &mount.real]);
        let prefixes = mounted.chain([PROCESSES, &directory]).map(|it| it.first_chunk().copied());
        let private_prefixes = prefixes.collect::<Option<BTreeSet<[u8; 4]>>>().and_then(|set| {
            let mut repeated = set.iter().cycle().copied();
            let prefixes = std::array::from_fn(|_| repeated.next().unwrap_or_default());
            (set.len() <= PRIVATE_PREFIX_COUNT && !used_files::is_recording()).then_some(prefixes)
        });
        let (host_directories, hidden) = Default::default();
        Paths { mounts, directory, host_directories, hidden, private_prefixes }
    }

    /// Resolves a path. If it is relative, `base` is the real path of the directory where it
    /// starts.
    pub(crate) fn resolve(&mut self, base: &[u8], path: &[u8], intent: Intent) -> Resolved {
        let mut visible = match (path.starts_with(b"/"), base) {
            (true, _) | (false, b"/") => Vec::new(),
            _ => self.visible(base).unwrap_or_else(|| base.to_vec()),
        };
        let start = self.mount_of(&visible, Intent::Read).0;
        let mut has_left_start = false;
        for name in path.split(|&byte| byte == b'/').filter(|name| !matches!(*name, b"" | b".")) {
            if name == b".." && !visible.ends_with(b"/..") {
                let (mount, _) = self.mount_of(&visible, Intent::Read);
                let real = self.real(mount, &visible);
                // After a symbolic link, only the kernel knows the parent.
                if visible.is_empty()
                    || as_path(&real).symlink_metadata().is_ok_and(|it| it.is_dir())
                {
                    let is_root = mount.is_some_and(|index| self.mounts[index].visible == visible);
                    has_left_start |= is_root || mount != start;
                    visible.truncate(visible.iter().rposition(|&byte| byte == b'/').unwrap_or(0));
                    continue;
                }
            }
            if visible.is_empty() && name == plain_path::ROOT.as_bytes() {
                has_left_start = true;
                continue;
            }
            let decoded = plain_path::decode_name(name);
            has_left_start |= decoded.is_some();
            visible.push(b'/');
            visible.extend(decoded.as_deref().unwrap_or(name));
        }
        let (mount, is_copy) = self.mount_of(&visible, intent);
        let mut real = self.real(mount, &visible);
        // A final slash or dot requires a directory.
        match path.rsplit(|&byte| byte == b'/').find(|name| !name.is_empty()) {
            Some(b"." | b"..") => real.extend(b"/."),
            _ if path.ends_with(b"/") || real.is_empty() => real.push(b'/'),
            _ => {}
        }
        Resolved { visible, real, is_moved: has_left_start || mount != start, is_copy }
    }

    /// The path that the program sees for a real one, if they differ.
    pub(crate) fn visible(&self, real: &[u8]) -> Option<Vec<u8>> {
        let translate = |mount: &Mount| Some([&mount.visible, below(real, &mount.real)?].concat());
        self.mounts.iter().find_map(translate)
    }

    /// Whether a real path is in the program's directory or in a mount.
    pub(crate) fn is_own(&self, real: &[u8]) -> bool {
        below(real, &self.directory).is_some()
            || self.mounts.iter().any(|mount| below(real, &mount.real).is_some())
    }

    /// Adds a real path to the [`used_files`], unless it leads to one of the program's own.
    pub(crate) fn record_use(&self, real: &[u8], intent: Intent) {
        if !used_files::is_recording() || below(real, PROCESSES).is_some() {
            return;
        }
        if !self.is_own(real) {
            used_files::add(as_path(real), intent == Intent::Change);
        } else if let Ok(target) = as_path(real).canonicalize()
            && !self.is_own(&bytes(&target))
        {
            used_files::add(&target, intent == Intent::Change);
        }
    }

    /// The entries that the listing of a real directory has in addition to its own, each with its
    /// real path: mounts, and the host's entries once the program has used one of its files. An
    /// interpreter finds the modules beside a script by listing them.
    pub(crate) fn extra_entries(&self, real: &[u8]) -> Vec<(Vec<u8>, Vec<u8>)> {
        let parent = as_path(real);
        let mut entries = Vec::new();
        for mount in &self.mounts {
            let visible = as_path(&mount.visible);
            if let Some(name) = visible.file_name().filter(|_| visible.parent() == Some(parent)) {
                entries.push((name.as_bytes().to_vec(), mount.real.clone()));
            }
            if mount.has_used_host_file && mount.real == real {
                let host = visible.read_dir().into_iter().flatten().flatten();
                let shown = host.filter(|entry| {
                    !self.hidden.contains(&bytes(&entry.path()))
                        && entry.path().metadata().is_ok_and(|it| it.is_dir() || it.is_file())
                });
                entries.extend(shown.map(|it| (bytes(it.file_name().as_ref()), bytes(&it.path()))));
            }
        }
        entries
    }

    fn real(&self, mount: Option<usize>, visible: &[u8]) -> Vec<u8> {
        match mount.map(|index| &self.mounts[index]) {
            Some(mount) => [&mount.real, &visible[mount.visible.len()..]].concat(),
            None => visible.to_vec(),
        }
    }

    /// The mount that holds a visible path, and whether the file has been copied there now.
    fn mount_of(&mut self, visible: &[u8], intent: Intent) -> (Option<usize>, bool) {
        let found = self.mounts.iter().position(|mount| below(visible, &mount.visible).is_some());
        let Some(mount) = found.map(|index| &mut self.mounts[index]) else { return (None, false) };
        let rest = &visible[mount.visible.len()..];
        let name_length = rest.iter().skip(1).take_while(|&&byte| byte != b'/').count();
        if mount.host == HostEntries::None || name_length == 0 {
            return (found, false);
        }
        let host = &visible[..mount.visible.len() + 1 + name_length];
        if self.host_directories.contains(host) {
            return (None, false);
        }
        let own = [&mount.real, &rest[..=name_length]].concat();
        if self.hidden.contains(host) || as_path(&own).symlink_metadata().is_ok() {
            return (found, false);
        }
        match as_path(host).metadata() {
            Ok(entry) if entry.is_dir() => {
                self.host_directories.insert(host.to_vec());
                (None, false)
            }
            Ok(entry) if entry.is_file() && mount.host == HostEntries::DirectoriesAndFiles => {
                mount.has_used_host_file = true;
                if intent == Intent::Read {
                    return (None, false);
                }
                self.hidden.insert(host.to_vec());
                // The program may have replaced the directory with a link.
                let is_own = !as_path(&mount.real).is_symlink();
                (found, is_own && fs::copy(as_path(host), as_path(&own)).is_ok())
            }
            _ => (found, false),
        }
    }
}

pub(crate) fn as_path(bytes: &[u8]) -> &Path {
    OsStr::from_bytes(bytes).as_ref()
}

fn bytes(path: &Path) -> Vec<u8> {
    path.as_os_str().as_bytes().to_vec()
}

/// The part of a path after a directory: nothing, or a slash and more.
pub(crate) fn below<'a>(path: &'a [u8], directory: &[u8]) -> Option<&'a [u8]> {
    path.strip_prefix(directory).filter(|rest| matches!(rest.first(), None | Some(b'/')))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn paths_are_resolved_as_if_their_directories_were_mounted() {
        let scratch = tempfile::tempdir().unwrap();
        let real = scratch.path().canonicalize().unwrap();
        fs::create_dir(real.join("n0")).unwrap();
        let mounts = vec![Mount::new("/nodes".as_ref(), &real, HostEntries::None)];
        let mut paths = Paths::new(mounts, &real.join("n0"));
        for (base, path, expected) in [
            ("", "/nodes", Some("REAL")),
            ("", "//nodes/./n0/", Some("REAL/n0/")),
            ("", "/nodes/n0/./", Some("REAL/n0/.")),
            ("", "/nodes/n0/../../etc", Some("/etc")),
            ("", "/nodes/missing/../n0", Some("REAL/missing/../n0")),
            ("/", "nodes/n0", Some("REAL/n0")),
            ("/etc", "../nodes", Some("REAL")),
            ("REAL", "..", Some("/.")),
            ("REAL/n0", "../n0/file", None),
            ("/etc", "nodes", None),
            ("", "/nodes2", None),
        ] {
            let expand = |text: &str| text.replace("REAL", real.to_str().unwrap()).into_bytes();
            let found = paths.resolve(&expand(base), path.as_bytes(), Intent::Read);
            assert_eq!(found.is_moved.then_some(found.real), expected.map(expand), "{base} {path}");
        }
    }
}
