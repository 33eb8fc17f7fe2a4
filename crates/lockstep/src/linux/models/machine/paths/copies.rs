//! Gives a program its own copies of the real machine's files. A copy is durable at once.

use std::collections::BTreeSet;
use std::fs::{self, File, Metadata, Permissions};
use std::io::{self, Write};
use std::os::unix::fs::{MetadataExt, PermissionsExt, symlink};
use std::path::Path;
use std::rc::Rc;

use nix::errno::Errno;
use nix::libc::S_IWUSR;

use super::layers::{Entry, Kind, Layer, Layers};
use super::mounts::MountKind;
use super::{Intent, as_path, shown};
use crate::linux::kernel::copying::copy_rules;
use crate::linux::kernel::errno_of;
use crate::linux::models::handle::{FileKey, Handle, copy_data, key_of};
use crate::outcome::Notice;

/// Every host makes its copies again in every run.
const MAX_BYTES: u64 = 1 << 30;

#[derive(Debug, Default)]
pub(super) struct Copier {
    bytes: u64,
    /// The visible paths of the directories that are empty because their originals are private.
    emptied: BTreeSet<Vec<u8>>,
    /// What has happened since the caller last took these.
    pub(super) copies: Vec<Copy>,
    pub(super) notices: Vec<Notice>,
}

copy_rules!(Copier {
    bytes: same,
    emptied: same,
    copies: empty("it is copying a file"),
    notices: same,
});

/// A file that has just been copied.
#[derive(Debug)]
pub(crate) struct Copy {
    pub(crate) visible: Vec<u8>,
    pub(crate) key: FileKey,
    pub(crate) original: Metadata,
    /// Whether the original is in a temporary directory, where an earlier run may have left it.
    pub(crate) is_temporary: bool,
}

impl Copier {
    /// Reports a private directory on the way to a missing file, which its original may have.
    pub(super) fn report_missing(&mut self, path: &[Rc<Entry>]) {
        if let Some(directory) = path.iter().find(|it| self.emptied.contains(&it.visible)) {
            self.notices.push(Notice::PrivateFile { path: shown(&directory.visible) });
        }
    }

    /// Makes the last of the entries ready for a call. They are a path, from `/` on.
    pub(super) fn prepare(
        &mut self,
        layers: &mut Layers,
        path: &mut [Rc<Entry>],
        intent: Intent,
    ) -> nix::Result<()> {
        let originals = path.iter().rev().take_while(|it| matches!(it.layer, Layer::Original(_)));
        let first = path.len() - originals.count();
        for entry in &mut path[first..] {
            *entry = self.copy(layers, entry, intent)?;
        }
        let last = path.last().filter(|it| layers.mounts.at(&it.visible).is_none());
        match last.filter(|it| matches!(it.layer, Layer::Merged(_))) {
            Some(directory) if intent == Intent::Move => self.copy_entries(layers, directory),
            Some(directory) if intent == Intent::Remove => self.cover_if_empty(layers, directory),
            _ => Ok(()),
        }
    }

    /// Copies everything in a merged directory, and covers its original.
    fn copy_entries(&mut self, layers: &mut Layers, directory: &Entry) -> nix::Result<()> {
        let mut names: Vec<_> = layers.list(directory).into_iter().map(|it| it.name).collect();
        names.sort_unstable();
        for name in names {
            let entry = layers.child(directory, &name);
            self.prepare(layers, &mut [entry], Intent::Move)?;
        }
        cover(layers, directory);
        Ok(())
    }

    /// Makes the copy of a directory empty exactly if the merged directory is.
    fn cover_if_empty(&mut self, layers: &mut Layers, directory: &Entry) -> nix::Result<()> {
        let Some(name) = layers.list(directory).into_iter().map(|it| it.name).min() else {
            cover(layers, directory);
            return Ok(());
        };
        let entry = layers.child(directory, &name);
        self.prepare(layers, &mut [entry], Intent::Own)
    }

    /// Copies an original whose directory has been copied, and returns the new entry.
    fn copy(
        &mut self,
        layers: &mut Layers,
        entry: &Entry,
        intent: Intent,
    ) -> nix::Result<Rc<Entry>> {
        let Layer::Original(index) = entry.layer else { unreachable!("only originals are copied") };
        let mount = &layers.mounts.0[index];
        let is_temporary = mount.kind == MountKind::Temporary && mount.follows_links();
        let mut own =
            Entry { real: mount.own_path(&entry.visible), layer: Layer::Own, ..entry.clone() };
        if entry.kind == Kind::Missing {
            return Ok(Rc::new(own));
        }
        let (from, to) = (as_path(&entry.real), as_path(&own.real));
        let original =
            if entry.kind == Kind::Link { from.symlink_metadata() } else { from.metadata() };
        let original = original.map_err(|error| errno_of(&error))?;
        let is_usable = layers.owner.may_use(from, &original);
        if original.is_file() && is_usable {
            self.count(entry, original.len().min(original.blocks() * 512))?;
        }
        let provided = layers.provided.get(&entry.visible);
        let key = in_own_directory(to, || {
            match (entry.kind, provided) {
                (Kind::Directory | Kind::PrivateDirectory, _) => fs::create_dir(to)?,
                (Kind::Link, _) => symlink(fs::read_link(from)?, to)?,
                (_, Some(content)) => File::create_new(to)?.write_all(content)?,
                _ if is_usable => copy_data(&File::open(from)?, &File::create_new(to)?)?,
                _ => drop(File::create_new(to)?),
            }
            layers.owner.take(to, &original);
            if entry.kind != Kind::Link {
                let _unsupported = copy_attributes(from, to);
                fs::set_permissions(to, original.permissions())?;
            }
            Ok(key_of(&to.symlink_metadata()?))
        });
        let key = key.map_err(|error| self.report_failure(entry, &error))?;
        if entry.kind == Kind::Directory {
            own.layer = Layer::Merged(index);
            layers.forget_directories();
        } else {
            own.kind = if original.is_dir() { Kind::Directory } else { own.kind };
            cover(layers, &own);
        }
        self.report_differences(entry, &original, is_usable, intent);
        self.copies.push(Copy { visible: entry.visible.clone(), key, original, is_temporary });
        Ok(Rc::new(own))
    }

    fn count(&mut self, entry: &Entry, bytes: u64) -> nix::Result<()> {
        if self.bytes + bytes <= MAX_BYTES {
            self.bytes += bytes;
            return Ok(());
        }
        let how = format!(
            "it could not change {}, because its copies of the real machine's files would exceed \
             1 GiB",
            shown(&entry.visible)
        );
        self.notices.push(Notice::Differs { how });
        Err(Errno::ENOSPC)
    }

    fn report_failure(&mut self, entry: &Entry, error: &io::Error) -> Errno {
        let how = format!("it could not get its own copy of {}: {error}", shown(&entry.visible));
        self.notices.push(Notice::Differs { how });
        errno_of(error)
    }

    fn report_differences(
        &mut self,
        entry: &Entry,
        original: &Metadata,
        is_usable: bool,
        intent: Intent,
    ) {
        // The program can't have noticed the content of a file that it only writes or removes.
        let is_needed = original.len() > 0 && !matches!(intent, Intent::Write | Intent::Remove);
        if !is_usable && original.is_dir() {
            self.emptied.insert(entry.visible.clone());
        } else if !is_usable && is_needed {
            self.notices.push(Notice::PrivateFile { path: shown(&entry.visible) });
        } else if original.is_file() && original.nlink() > 1 && intent.changes_in_place() {
            let how = format!(
                "it changed its copy of {}, which did not affect that file's other hard links",
                shown(&entry.visible)
            );
            self.notices.push(Notice::WrongResult { how });
        }
    }
}

fn copy_attributes(from: &Path, to: &Path) -> io::Result<()> {
    match Handle::follow(from)?.attributes()? {
        attributes if attributes.is_empty() => Ok(()),
        attributes => Handle::at(to)?.set_attributes(&attributes),
    }
}

fn cover(layers: &mut Layers, entry: &Entry) {
    layers.covered.insert(entry.visible.clone());
    if entry.kind == Kind::Directory {
        layers.forget_directories();
    }
}

/// Calls `create` while the directory of a new entry is writable. The program may have replaced
/// that directory with a link, through which nothing must be written.
fn in_own_directory<T>(path: &Path, create: impl FnOnce() -> io::Result<T>) -> io::Result<T> {
    let directory = path.parent().ok_or(Errno::EINVAL)?;
    if directory.canonicalize()? != directory {
        return Err(Errno::ELOOP.into());
    }
    let mode = directory.metadata()?.mode();
    if mode & S_IWUSR != 0 {
        return create();
    }
    fs::set_permissions(directory, Permissions::from_mode(mode | S_IWUSR))?;
    let result = create();
    fs::set_permissions(directory, Permissions::from_mode(mode))?;
    result
}
