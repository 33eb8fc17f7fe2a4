//! Translates between the paths that a program sees and the real ones, as mounts would.
//!
//! Links have the targets that the program sees, so the kernel can't be left to follow them.
//!
//! - `mounts`: the directories that differ from the real machine's;
//! - `layers`: finds one name; `walk`: follows a path;
//! - `copies`: copies a real file before its first change; `owner`: the user who gets the copy.

mod copies;
mod layers;
mod mounts;
mod owner;
mod walk;

use std::collections::BTreeMap;
use std::ffi::OsStr;
use std::os::unix::ffi::OsStrExt;
use std::path::{Path, PathBuf};
use std::{fs, mem};

use nix::errno::Errno;

use self::copies::Copier;
pub(crate) use self::copies::Copy;
use self::layers::{Entry, Kind, Layer, Layers, Listed};
pub(crate) use self::mounts::{Mount, MountKind, Mounts};
pub(super) use self::owner::Owner;
use self::walk::Walk;
use super::replace_file;
use crate::linux::kernel::arch::PRIVATE_PREFIX_COUNT;
use crate::linux::kernel::copying::copy_rules;
use crate::outcome::Notice;
use crate::used_files::{self, Use};

pub(crate) const PROCESSES: &[u8] = b"/proc";

/// Dropping it stores which originals are covered, for the program's next start.
#[derive(Debug)]
pub(crate) struct Paths {
    layers: Layers,
    copier: Copier,
    /// The real path of the program's own directory.
    directory: Vec<u8>,
    /// The file with the covered paths, each followed by a zero byte.
    covered_file: PathBuf,
    /// The first bytes of every absolute path that is translated or has a virtual status, unless it
    /// begins with two slashes. `None` if any path may be, or if every path is recorded.
    pub(crate) private_prefixes: Option<[[u8; 4]; PRIVATE_PREFIX_COUNT]>,
    /// Whether the program has used a file beside its own directories, such as another host's.
    pub(crate) has_used_neighbor: bool,
}

copy_rules!(Paths {
    layers: same,
    copier: nested,
    directory: same,
    covered_file: same,
    private_prefixes: same,
    has_used_neighbor: same,
});

/// What a call does with a path.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Intent {
    Read,
    /// It changes nothing, but its effect concerns later changes, as that of a lock does.
    Own,
    Change,
    /// It changes the content of a file, and can't read it.
    Write,
    Create,
    /// It removes or replaces the name.
    Remove,
    /// It gives the file another name.
    Move,
}

/// How a call uses a path.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Lookup {
    pub(crate) intent: Intent,
    /// Whether it follows a link at the end of the path.
    pub(crate) follows: bool,
    pub(crate) forbids_links: bool,
    pub(crate) confinement: Confinement,
}

/// How `openat2` keeps a path below the directory where it starts.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Confinement {
    None,
    /// Leaving the directory is an error.
    Beneath,
    /// The directory acts as `/`.
    InRoot,
}

/// A path that a program has used.
#[derive(Debug)]
pub(crate) struct Resolved {
    /// The absolute path as the program sees it, without links.
    pub(crate) visible: Vec<u8>,
    pub(crate) real: Vec<u8>,
    /// Whether the kernel needs `real` instead of the program's own argument.
    pub(crate) is_moved: bool,
    pub(crate) is_directory: bool,
}

impl Resolved {
    /// Adds a read to the [`used_files`]. The program's own copy has the content of its original.
    pub(crate) fn record_read(&self) {
        for path in [&self.real, &self.visible] {
            used_files::add_read(as_path(path));
        }
    }
}

impl Intent {
    pub(crate) fn is_change(self) -> bool {
        !matches!(self, Intent::Read | Intent::Own)
    }

    pub(crate) fn changes_in_place(self) -> bool {
        matches!(self, Intent::Change | Intent::Write)
    }

    pub(super) fn is_about_name(self) -> bool {
        matches!(self, Intent::Create | Intent::Remove | Intent::Move)
    }
}

impl From<Intent> for Lookup {
    fn from(intent: Intent) -> Lookup {
        Lookup { intent, follows: true, forbids_links: false, confinement: Confinement::None }
    }
}

impl Paths {
    /// `provided` has the contents that replace some of the real machine's files. The files below
    /// `project` have virtual times.
    pub(super) fn new(
        mounts: Mounts,
        directory: &Path,
        covered_file: PathBuf,
        provided: BTreeMap<Vec<u8>, Vec<u8>>,
        owner: Owner,
        project: Option<&[u8]>,
    ) -> Paths {
        let stored = fs::read(&covered_file).unwrap_or_default();
        let covered = stored.split(|&byte| byte == 0).filter(|it| !it.is_empty()).map(Vec::from);
        let has_entries = |real| as_path(real).read_dir().is_ok_and(|mut it| it.next().is_some());
        let is_changed = mounts.at(b"").is_some_and(|root| has_entries(&mounts.0[root].real));
        let directory = bytes(directory);
        let private_prefixes = mounts
            .prefixes(project.into_iter().chain([&*directory]))
            .filter(|_| !is_changed && !used_files::has_all_lookups());
        let layers = Layers::new(mounts, owner, covered.collect(), provided);
        let copier = Copier::default();
        Paths {
            layers,
            copier,
            directory,
            covered_file,
            private_prefixes,
            has_used_neighbor: false,
        }
    }

    /// Resolves a path, and makes the copies that the call needs. `start` is the real path of the
    /// directory where a relative path starts, or of the file that an empty path stands for.
    /// `process_link` returns the real target of a link in `/proc`.
    pub(crate) fn resolve(
        &mut self,
        start: &[u8],
        path: &[u8],
        lookup: Lookup,
        process_link: &dyn Fn(&[u8]) -> Option<Vec<u8>>,
    ) -> nix::Result<Resolved> {
        let intent = lookup.intent;
        let mut walk = Walk::new(&mut self.layers, &mut self.copier, start);
        let rest = walk.follow(path, lookup, process_link)?;
        let original =
            matches!(walk.current().layer, Layer::Original(_)).then(|| walk.current().real.clone());
        if intent != Intent::Read {
            walk.prepare(intent)?;
        }
        let (mut is_moved, through_link) = (walk.is_moved(), walk.through_link.take());
        let entries = walk.entries;
        let Entry { visible, real, layer, kind } = &**entries.last().expect("it has `/`");
        let mount = self.layers.mounts.at(visible).map(|index| &self.layers.mounts.0[index]);
        let mut real = match mount.filter(|mount| mount.kind != MountKind::Shared) {
            Some(_) if matches!(intent, Intent::Remove | Intent::Move) => return Err(Errno::EBUSY),
            Some(mount) if mount.kind == MountKind::Root && intent != Intent::Read => {
                is_moved = true;
                mount.real.clone()
            }
            _ => real.clone(),
        };
        real.extend(if real.is_empty() && rest.is_empty() { b"/" } else { &rest[..] });
        // Other paths may lead here through links, so any of them may differ from now on.
        if self.is_in_system_folders(&real) || through_link.is_some() && self.is_own(&real) {
            self.private_prefixes = None;
        }
        if *layer != Layer::Kernel {
            let usage = if intent.is_change() { Use::Change } else { Use::Lookup };
            // A file that is moved may be read under its new name.
            let of_original = if intent == Intent::Move { Use::Read } else { Use::Lookup };
            original.iter().for_each(|path| self.record_use(path, of_original));
            through_link.iter().chain([&real]).for_each(|path| self.record_use(path, usage));
        }
        self.has_used_neighbor |= self.is_of_neighbor(&real, intent);
        if *kind == Kind::Missing && intent == Intent::Read {
            self.copier.report_missing(&entries);
        }
        let rest = if matches!(&rest[..], b"/" | b"/.") { &[] } else { &rest[..] };
        let (visible, is_directory) = ([visible, rest].concat(), *kind == Kind::Directory);
        Ok(Resolved { visible, real, is_moved, is_directory })
    }

    /// The content that the machine provides in place of the real file at a visible path.
    pub(crate) fn provided(&self, visible: &[u8]) -> Option<&[u8]> {
        self.layers.provided.get(visible).map(Vec::as_slice)
    }

    pub(crate) fn mounts(&self) -> &Mounts {
        &self.layers.mounts
    }

    /// Records that a link among the real machine's files may lead to a virtual status.
    pub(crate) fn note_shared_link(&mut self) {
        self.private_prefixes = None;
    }

    /// Call it when a call is about to move or remove a directory.
    pub(crate) fn forget_directories(&mut self) {
        self.layers.forget_directories();
    }

    /// The copies that have been made since the last call, and how they differ from the originals.
    pub(crate) fn take_copies(&mut self) -> (Vec<Copy>, Vec<Notice>) {
        (mem::take(&mut self.copier.copies), mem::take(&mut self.copier.notices))
    }

    /// The path that the program sees for a real one, if they differ.
    pub(crate) fn visible(&self, real: &[u8]) -> Option<Vec<u8>> {
        self.layers.mounts.visible(real).map(|it| if it.is_empty() { b"/".into() } else { it })
    }

    /// Whether a real path is in the program's directory or in a mount.
    pub(crate) fn is_own(&self, real: &[u8]) -> bool {
        below(real, &self.directory).is_some() || self.layers.mounts.contains(real)
    }

    /// Adds a real path to the [`used_files`], unless it is the program's own.
    pub(crate) fn record_use(&self, real: &[u8], usage: Use) {
        if !self.is_own(real) {
            used_files::add(as_path(real), usage);
        }
    }

    /// The entries that the program sees in a real directory. Unless the second result is true,
    /// they are in addition to the real ones.
    pub(crate) fn list(&mut self, real: &[u8]) -> (Vec<Listed>, bool) {
        let walk = Walk::new(&mut self.layers, &mut self.copier, real);
        let directory = walk.current().clone();
        // An original that the program has removed, or replaced with a directory of its own.
        if walk.is_moved() || matches!(directory.layer, Layer::Original(_) | Layer::Merged(_)) {
            (self.layers.list(&directory), true)
        } else {
            (self.layers.mounted_in(&directory), false)
        }
    }

    /// Programs look for their settings in all folders above their own, so a missing one is not.
    fn is_of_neighbor(&self, real: &[u8], intent: Intent) -> bool {
        let Some(parent) = as_path(&self.directory).parent().map(Path::as_os_str) else {
            return false;
        };
        let Some(rest) = below(real, parent.as_bytes()).filter(|rest| rest.len() > 1) else {
            return false;
        };
        let name_bytes = rest[1..].iter().take_while(|&&byte| byte != b'/').count();
        let entry = &real[..=parent.len() + name_bytes];
        let is_own = self.layers.mounts.0.iter().any(|mount| below(&mount.real, entry).is_some());
        !is_own && (intent.is_change() || as_path(entry).exists())
    }

    fn is_in_system_folders(&self, real: &[u8]) -> bool {
        let root = self.layers.mounts.at(b"").map(|index| &self.layers.mounts.0[index]);
        root.is_some_and(|root| below(real, &root.real).is_some())
    }
}

impl Drop for Paths {
    fn drop(&mut self) {
        if !self.layers.covered.is_empty() {
            let rows = self.layers.covered.iter().flat_map(|path| [&path[..], &[0]]);
            // If this fails, the originals that the program has removed are back at its next start.
            let _result = replace_file(&self.covered_file, &rows.collect::<Vec<_>>().concat());
        }
    }
}

pub(crate) fn as_path(bytes: &[u8]) -> &Path {
    OsStr::from_bytes(bytes).as_ref()
}

pub(super) fn bytes(path: &Path) -> Vec<u8> {
    path.as_os_str().as_bytes().to_vec()
}

/// A path for a sentence.
pub(crate) fn shown(path: &[u8]) -> String {
    String::from_utf8_lossy(path).escape_debug().to_string()
}

/// The part of a path after a directory: nothing, or a slash and more.
pub(crate) fn below<'a>(path: &'a [u8], directory: &[u8]) -> Option<&'a [u8]> {
    path.strip_prefix(directory).filter(|rest| matches!(rest.first(), None | Some(b'/')))
}

#[cfg(test)]
mod tests {
    use std::os::unix::fs::symlink;

    use super::*;

    #[test]
    fn paths_are_resolved_as_if_their_directories_were_mounted() {
        let scratch = tempfile::tempdir().unwrap();
        let real = scratch.path().canonicalize().unwrap();
        fs::create_dir(real.join("n0")).unwrap();
        symlink("/nodes/n0", real.join("absolute")).unwrap();
        symlink("n0", real.join("relative")).unwrap();
        let mount = Mount::new("/nodes".as_ref(), &real, MountKind::Alias);
        let (own, covered) = (real.join("n0"), real.join("covered"));
        let mut paths =
            Paths::new(Mounts(vec![mount]), &own, covered, [].into(), Owner::Caller, None);
        for (base, path, expected) in [
            ("", "/nodes", Some("REAL")),
            ("", "//nodes/./n0/", Some("REAL/n0/")),
            ("", "/nodes/n0/./", Some("REAL/n0/.")),
            ("", "/nodes/n0/../../etc", Some("/etc")),
            ("", "/nodes/missing/../n0", Some("REAL/missing/../n0")),
            ("/", "nodes/n0", Some("REAL/n0")),
            ("/etc", "../nodes", Some("REAL")),
            ("REAL", "..", Some("/.")),
            ("REAL", "absolute/file", Some("REAL/n0/file")),
            ("REAL", "relative/file", None),
            ("REAL/n0", "../n0/file", None),
            ("/etc", "nodes", None),
            ("", "/nodes2", None),
        ] {
            let expand = |text: &str| text.replace("REAL", real.to_str().unwrap()).into_bytes();
            let found =
                paths.resolve(&expand(base), path.as_bytes(), Intent::Read.into(), &|_| None);
            let found = found.unwrap();
            assert_eq!(found.is_moved.then_some(found.real), expected.map(expand), "{base} {path}");
        }
    }
}
