//! Finds state that a program keeps outside its own directories, where it outlasts the run.
//!
//! A file is such state if the program reads it and changes it, but did not create it. A file that
//! is only read is part of the installation, and one that is only written is a log.

use std::collections::BTreeSet;

use super::paths::as_path;

#[derive(Debug, Default)]
pub(crate) struct OutsideFiles {
    read: BTreeSet<Vec<u8>>,
    changed: BTreeSet<Vec<u8>>,
}

impl OutsideFiles {
    pub(crate) fn read(&mut self, path: &[u8]) {
        if !self.read.contains(path) {
            self.read.insert(path.to_vec());
        }
    }

    /// Records that a file is about to be created, changed or removed. Returns whether it is state
    /// from before the program's start. A cache is not: it must not affect what the program does.
    pub(crate) fn change(&mut self, path: &[u8]) -> bool {
        self.changed.insert(path.to_vec())
            && self.read.contains(path)
            && as_path(path).is_file()
            && !path.windows(5).any(|part| part.eq_ignore_ascii_case(b"cache"))
    }
}
