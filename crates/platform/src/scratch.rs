//! Temporary directories, for the files of nodes during a run and for unpacked archives of runs.

use std::path::Path;
use std::sync::Once;
use std::{fs, io};

use tempfile::TempDir;

use crate::system::{self, Locked};

/// The prefix of these directories. All names have the same length, since some programs behave
/// differently depending on the length of their paths.
const PREFIX: &str = "glomers-scratch-";

/// A directory that is removed when this is dropped. If the workbench is killed, the next one
/// removes it.
#[derive(Debug)]
pub struct Scratch {
    directory: TempDir,
    /// Marks the directory as in use.
    _lock: Locked,
}

impl Scratch {
    /// A new, empty directory.
    pub fn new() -> io::Result<Self> {
        static CLEANED: Once = Once::new();
        let parent = system::temporary_directory();
        CLEANED.call_once(|| remove_abandoned(&parent));
        Self::new_in(&parent)
    }

    fn new_in(parent: &Path) -> io::Result<Self> {
        loop {
            let directory = tempfile::Builder::new().prefix(PREFIX).tempdir_in(parent)?;
            // Until it is locked, another workbench may remove it as abandoned.
            if let Some(lock) = lock(directory.path()).filter(|_| directory.path().exists()) {
                return Ok(Self { directory, _lock: lock });
            }
        }
    }

    pub fn path(&self) -> &Path {
        self.directory.path()
    }

    /// Removes all that is in it.
    pub fn clear(&self) -> io::Result<()> {
        for entry in fs::read_dir(self.path())? {
            let path = entry?.path();
            fs::remove_file(&path).unwrap_or_else(|_| remove(&path));
        }
        match fs::read_dir(self.path())?.next() {
            Some(_) => Err(io::ErrorKind::DirectoryNotEmpty.into()),
            None => Ok(()),
        }
    }
}

impl Drop for Scratch {
    fn drop(&mut self) {
        remove(self.path());
    }
}

/// Removes a directory, even if a program has made parts of it read-only, as Go does with its
/// modules. Links are not followed.
fn remove(directory: &Path) {
    if fs::remove_dir_all(directory).is_ok() {
        return;
    }
    let mut pending = vec![directory.to_owned()];
    while let Some(path) = pending.pop() {
        if path.symlink_metadata().is_ok_and(|it| it.is_dir())
            && system::make_executable(&path).is_ok()
        {
            pending.extend(fs::read_dir(path).into_iter().flatten().flatten().map(|it| it.path()));
        }
    }
    let _ = fs::remove_dir_all(directory);
}

/// Removes the directories that no workbench uses any more. Failures are harmless and are ignored.
fn remove_abandoned(parent: &Path) {
    let Ok(entries) = fs::read_dir(parent) else { return };
    for entry in entries.flatten() {
        let is_scratch = entry.file_name().to_string_lossy().starts_with(PREFIX);
        if is_scratch && let Some(_lock) = lock(&entry.path()) {
            remove(&entry.path());
        }
    }
}

/// Locks a directory, unless another process holds its lock.
fn lock(directory: &Path) -> Option<Locked> {
    system::open_directory(directory).and_then(system::lock).ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_abandoned_scratch_directories_are_removed() {
        let parent = tempfile::tempdir().unwrap();
        let used = Scratch::new_in(parent.path()).unwrap();
        let abandoned = parent.path().join(format!("{PREFIX}dead00"));
        let foreign = parent.path().join("glomers-else");
        for directory in [&abandoned, &foreign] {
            fs::create_dir_all(directory.join("n1-0")).unwrap();
        }
        std::os::unix::fs::symlink(&foreign, parent.path().join(format!("{PREFIX}link00")))
            .unwrap();
        remove_abandoned(parent.path());
        assert!(used.path().exists() && foreign.join("n1-0").exists());
        assert!(!abandoned.exists());
        let path = used.path().to_owned();
        drop(used);
        assert!(!path.exists());
    }
}
