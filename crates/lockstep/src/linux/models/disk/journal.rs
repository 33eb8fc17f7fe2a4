//! The changes of names and extended attributes that are not durable yet.
//!
//! Each change is atomic, and is kept with what it has replaced. A sync commits the changes of its
//! file or directory, and all changes before those, as the journals of ext4 and XFS do.

use std::collections::VecDeque;
use std::ffi::OsString;
use std::io;
use std::path::{Path, PathBuf};
use std::rc::Rc;

use crate::linux::kernel::copying::copy_rules;
use crate::linux::models::handle::{Attributes, FileKey, Handle, if_found, key_of};
use crate::linux::models::rng::Rng;

/// A change holds descriptors, and each sync examines all changes. Beyond this number the oldest is
/// committed, as when the journal of a real file system is full.
const MAX_CHANGES: usize = 128;

#[derive(Debug, Default)]
pub(super) struct Journal {
    /// Oldest first.
    changes: VecDeque<Change>,
    /// The names that the last call may have changed, until they have been examined.
    announced: Option<Change>,
    /// Whether a change was committed because the journal was full.
    pub(super) has_overflowed: bool,
}

copy_rules!(Journal { changes: nested, announced: nested, has_overflowed: same });

#[derive(Debug)]
pub(super) struct Change {
    sequence: u64,
    time_ns: u64,
    pub(super) names: Vec<Name>,
    /// A file, and its previous extended attributes.
    pub(super) attributes: Option<(Handle, Attributes)>,
}

copy_rules!(Change {
    sequence: same,
    time_ns: same,
    names: nested,
    attributes: empty("it has changed extended attributes without a sync"),
});

/// An entry of a directory, before and after a change.
#[derive(Debug)]
pub(super) struct Name {
    pub(super) directory: Rc<Handle>,
    pub(super) name: OsString,
    pub(super) before: Option<Handle>,
    after: Option<FileKey>,
}

copy_rules!(Name { directory: nested, name: same, before: nested, after: optional_key });

impl Journal {
    /// `time` is the sequence number and the time of the call. Ignores names outside `roots`.
    pub(super) fn before_naming(
        &mut self,
        roots: &[PathBuf],
        paths: &[&Path],
        (sequence, time_ns): (u64, u64),
    ) -> io::Result<()> {
        let mut names = Vec::new();
        for path in paths {
            let (Some(parent), Some(name)) = (path.parent(), path.file_name()) else { continue };
            let Some(directory) = find_below(roots, parent)? else { continue };
            let before = match Handle::at(&directory.link().join(name)) {
                Err(error) if is_bad_path(&error) => continue,
                result => if_found(result)?,
            };
            names.push(Name {
                directory: self.share(directory),
                name: name.to_owned(),
                before,
                after: None,
            });
        }
        self.announced = Some(Change { sequence, time_ns, names, attributes: None });
        Ok(())
    }

    /// Keeps the announced names that have really changed.
    pub(super) fn after_naming(&mut self) -> io::Result<()> {
        let Some(mut change) = self.announced.take() else { return Ok(()) };
        for name in &mut change.names {
            name.after = if_found(name.path().symlink_metadata())?.as_ref().map(key_of);
        }
        change.names.retain(|name| name.before_key() != name.after);
        if !change.names.is_empty() {
            self.push(change);
        }
        Ok(())
    }

    pub(super) fn before_attribute(
        &mut self,
        roots: &[PathBuf],
        path: &Path,
        (sequence, time_ns): (u64, u64),
    ) -> io::Result<()> {
        if let Some(file) = find_below(roots, path)? {
            let attributes = Some(file.attributes().map(|attributes| (file, attributes))?);
            self.push(Change { sequence, time_ns, names: Vec::new(), attributes });
        }
        Ok(())
    }

    pub(super) fn is_empty(&self) -> bool {
        self.changes.is_empty()
    }

    /// Whether a change is about this file.
    pub(super) fn involves(&self, key: FileKey) -> bool {
        self.changes.iter().any(|change| change.files().any(|file| file == key))
    }

    /// Commits the changes of a file, or of a directory and its entries, that precede a sync, and
    /// the names of the directories that lead to it.
    pub(super) fn commit(&mut self, key: FileKey, ancestors: &[FileKey], sequence: u64) {
        let is_covered = |change: &&Change| {
            change.files().any(|file| file == key || ancestors.contains(&file))
                || change.names.iter().any(|name| name.directory.key == key)
        };
        let preceding = self.changes.iter().take_while(|change| change.sequence <= sequence);
        if let Some(last) = preceding.filter(is_covered).last() {
            self.commit_before(last.sequence);
        }
    }

    /// Commits all changes up to a sequence number.
    pub(super) fn commit_before(&mut self, sequence: u64) {
        self.changes.retain(|change| change.sequence > sequence);
    }

    /// Commits all changes up to a time.
    pub(super) fn commit_until(&mut self, time_ns: u64) {
        self.changes.retain(|change| change.time_ns > time_ns);
    }

    /// The changes that a power failure loses, oldest first. With `rng`, those before a random
    /// point survive.
    pub(super) fn into_lost(mut self, rng: Option<&mut Rng>) -> Vec<Change> {
        let count = self.changes.len();
        let surviving = rng.map_or(0, |rng| [0, rng.below(count + 1), count][rng.below(3)]);
        self.changes.split_off(surviving).into()
    }

    fn push(&mut self, change: Change) {
        if self.changes.len() == MAX_CHANGES {
            self.changes.pop_front();
            self.has_overflowed = true;
        }
        self.changes.push_back(change);
    }

    /// Saves a descriptor if another change has the same directory.
    fn share(&self, directory: Handle) -> Rc<Handle> {
        let mut known = self.changes.iter().rev().flat_map(|change| &change.names);
        let same = known.find(|name| name.directory.key == directory.key);
        same.map_or_else(|| Rc::new(directory), |name| Rc::clone(&name.directory))
    }
}

impl Change {
    /// The files that gain or lose a name, or whose attributes change.
    fn files(&self) -> impl Iterator<Item = FileKey> {
        let named = self.names.iter().flat_map(|name| [name.before_key(), name.after]).flatten();
        named.chain(self.attributes.as_ref().map(|(file, _)| file.key))
    }
}

impl Name {
    fn path(&self) -> PathBuf {
        self.directory.link().join(&self.name)
    }

    fn before_key(&self) -> Option<FileKey> {
        self.before.as_ref().map(|file| file.key)
    }
}

/// The file at a path, if it exists and is below one of `roots`.
fn find_below(roots: &[PathBuf], path: &Path) -> io::Result<Option<Handle>> {
    let found = match Handle::follow(path) {
        Err(error) if is_bad_path(&error) => None,
        result => if_found(result)?,
    };
    let Some(file) = found else { return Ok(None) };
    let real = file.path()?;
    Ok(roots.iter().any(|root| real.starts_with(root)).then_some(file))
}

/// Whether the program's own call fails with this error too.
fn is_bad_path(error: &io::Error) -> bool {
    use nix::libc::{EACCES, ELOOP, ENAMETOOLONG, ENOTDIR};
    matches!(error.raw_os_error(), Some(EACCES | ELOOP | ENAMETOOLONG | ENOTDIR))
}
