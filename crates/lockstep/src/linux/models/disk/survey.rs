//! Finds out what a power failure does, by looking at the affected paths before and after it.

use std::collections::BTreeMap;
use std::io;
use std::path::{Path, PathBuf};

use super::journal::{Change, Name};
use crate::linux::models::handle::{FileKey, key_of};
use crate::losses::{Content, Loss};

/// The state of real paths before the failure.
#[derive(Debug, Default)]
pub(super) struct Survey {
    entries: BTreeMap<PathBuf, Observed>,
    renames: Vec<(PathBuf, PathBuf)>,
}

#[derive(Debug)]
struct Observed {
    content: Content,
    key: Option<FileKey>,
    /// Whether some of the file's data is lost.
    is_reverted: bool,
}

impl Survey {
    /// Call it before a file's content is reverted. `revert` returns whether that changed anything.
    pub(super) fn revert(
        &mut self,
        path: &Path,
        revert: impl FnOnce() -> io::Result<bool>,
    ) -> io::Result<()> {
        let entry = self.entries.entry(path.to_owned()).or_insert_with(|| Observed::at(path));
        revert().map(|is_reverted| entry.is_reverted = is_reverted)
    }

    /// Call it before any of these changes is undone.
    pub(super) fn add_changes(&mut self, changes: &[Change]) -> io::Result<()> {
        for change in changes {
            let path_of = |name: &Name| Ok(name.directory.path()?.join(&name.name));
            let paths = change.names.iter().map(path_of).collect::<io::Result<Vec<_>>>()?;
            if let [from, to] = &paths[..] {
                self.renames.push((from.clone(), to.clone()));
            }
            for path in paths {
                self.entries.entry(path).or_insert_with_key(|path| Observed::at(path));
            }
        }
        Ok(())
    }

    /// The differences, the most harmful first. `name` describes a real path, or omits it.
    pub(super) fn into_losses(self, name: impl Fn(&Path) -> Option<String>) -> Vec<Loss> {
        let rename = |(from, to): &(PathBuf, PathBuf)| {
            Some(Loss::Rename { from: name(from)?, to: name(to)? })
        };
        let renames = self.renames.iter().filter_map(rename);
        let entries = self.entries.iter().filter_map(|(path, before)| {
            let after = Observed::at(path);
            let has_changed = before.key != after.key || before.is_reverted && after.key.is_some();
            let path = name(path).filter(|_| has_changed)?;
            Some(Loss::Entry { path, before: before.content, after: after.content })
        });
        let mut losses: Vec<Loss> = renames.chain(entries).collect();
        losses.dedup();
        losses.sort_by_key(Loss::rank);
        losses
    }
}

impl Observed {
    fn at(path: &Path) -> Observed {
        let metadata = path.symlink_metadata().ok();
        let content = match &metadata {
            Some(file) if file.is_file() => Content::File(file.len()),
            Some(_) => Content::Other,
            None => Content::Nothing,
        };
        Observed { content, key: metadata.as_ref().map(key_of), is_reverted: false }
    }
}
