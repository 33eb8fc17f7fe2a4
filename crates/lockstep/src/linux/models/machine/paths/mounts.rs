//! The directories of a private machine that are not simply the real machine's.

use std::collections::BTreeSet;
use std::path::Path;

use rustix::fs::FileType;

use super::{PROCESSES, below, bytes};
use crate::linux::kernel::arch::PRIVATE_PREFIX_COUNT;

/// The folders of `/` that belong to the system. Its other folders hold the users' files.
const SYSTEM_FOLDERS: [&[u8]; 11] = [
    b"/bin",
    b"/etc",
    b"/lib",
    b"/lib32",
    b"/lib64",
    b"/opt",
    b"/run",
    b"/sbin",
    b"/srv",
    b"/usr",
    VARIABLE_DATA,
];
const VARIABLE_DATA: &[u8] = b"/var";
/// Its files describe the real machine's processes.
const RUNTIME_DATA: &[u8] = b"/run";
const DEVICES: &[u8] = b"/dev";
/// Servers change their defaults if they find this file.
const DOCKER_MARK: &[u8] = b"/.dockerenv";

/// A real directory, and the path at which the program sees it.
#[derive(Debug, Clone)]
pub(crate) struct Mount {
    /// Empty for `/`.
    pub(super) visible: Vec<u8>,
    /// A canonical path.
    pub(super) real: Vec<u8>,
    pub(super) kind: MountKind,
    /// Whether it copies the directories that its kind would share.
    copies_all: bool,
}

/// What a mount does with the real machine's entries at its path.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum MountKind {
    /// It hides them.
    Alias,
    /// It consists of them.
    Shared,
    /// It shares the directories, and hides the rest.
    SharedMemory,
    /// It shares the directories, since programs may be installed there, and copies the files.
    Temporary,
    /// It copies the files and the system's folders, and shares the other directories.
    Root,
}

/// What a mount does with one of the real machine's entries.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Treatment {
    Hide,
    Share,
    /// The entry is visible until the program changes it, which gives it a copy.
    Copy,
}

#[derive(Debug, Clone)]
pub(crate) struct Mounts(pub(crate) Vec<Mount>);

impl Mount {
    /// `real` must be canonical.
    pub(crate) fn new(visible: &Path, real: &Path, kind: MountKind) -> Mount {
        Mount { visible: bytes(visible), real: bytes(real), kind, copies_all: false }
    }

    pub(crate) fn copying_all(self, copies_all: bool) -> Mount {
        Mount { copies_all, ..self }
    }

    /// The real path of the program's own entry at a visible path.
    pub(super) fn own_path(&self, visible: &[u8]) -> Vec<u8> {
        [&self.real, &visible[self.visible.len()..]].concat()
    }

    /// Whether a link counts as the file or the directory to which it leads.
    pub(super) fn follows_links(&self) -> bool {
        self.kind != MountKind::Root && !self.copies_all
    }

    /// Sockets, pipes and devices are always hidden, because they lead out of the machine.
    pub(super) fn treatment(&self, visible: &[u8], kind: FileType) -> Treatment {
        let is_in = |folder: &&[u8]| below(visible, folder).is_some();
        match self.kind {
            _ if self.copies_all && (kind.is_dir() || kind.is_symlink()) && visible != DEVICES => {
                Treatment::Copy
            }
            MountKind::Root if kind.is_dir() => {
                let is_copied = SYSTEM_FOLDERS.iter().any(is_in);
                if is_copied { Treatment::Copy } else { Treatment::Share }
            }
            MountKind::Root if kind.is_symlink() => Treatment::Copy,
            MountKind::Root if visible == DOCKER_MARK || is_in(&RUNTIME_DATA) => Treatment::Hide,
            MountKind::Root | MountKind::Temporary if kind.is_file() => Treatment::Copy,
            MountKind::SharedMemory | MountKind::Temporary if kind.is_dir() => Treatment::Share,
            _ => Treatment::Hide,
        }
    }
}

impl Mounts {
    /// The index of the mount at exactly this visible path.
    pub(super) fn at(&self, visible: &[u8]) -> Option<usize> {
        self.0.iter().position(|mount| mount.visible == visible)
    }

    /// The path that the program sees for a real one, if that is in a mount of its own. The first
    /// such mount decides.
    pub(crate) fn visible(&self, real: &[u8]) -> Option<Vec<u8>> {
        self.private().find_map(|mount| Some([&mount.visible, below(real, &mount.real)?].concat()))
    }

    /// The real path of the program's own `/run`, if it has one.
    pub(crate) fn runtime_data(&self) -> Option<Vec<u8>> {
        self.at(b"").map(|root| self.0[root].own_path(RUNTIME_DATA))
    }

    pub(super) fn contains(&self, real: &[u8]) -> bool {
        self.private().any(|mount| below(real, &mount.real).is_some())
    }

    /// The first bytes of every absolute path that differs from the real machine's while the
    /// system's folders are unchanged. `None` if there are too many, or if a path is shorter.
    pub(super) fn prefixes<'a>(
        &'a self,
        directories: impl Iterator<Item = &'a [u8]>,
    ) -> Option<[[u8; 4]; PRIVATE_PREFIX_COUNT]> {
        let paths = self.private().flat_map(|mount| match mount.kind {
            MountKind::Root => vec![VARIABLE_DATA, RUNTIME_DATA, DOCKER_MARK, &mount.real],
            _ => vec![&mount.visible[..], &mount.real],
        });
        let prefixes =
            paths.chain([PROCESSES]).chain(directories).map(|it| it.first_chunk().copied());
        let set = prefixes.collect::<Option<BTreeSet<[u8; 4]>>>()?;
        let mut repeated = set.iter().cycle().copied();
        (set.len() <= PRIVATE_PREFIX_COUNT)
            .then(|| std::array::from_fn(|_| repeated.next().unwrap_or_default()))
    }

    fn private(&self) -> impl Iterator<Item = &Mount> {
        self.0.iter().filter(|mount| mount.kind != MountKind::Shared)
    }
}
