//! Decides which values a draft may contain: those that come from a file which Git tracks.
//!
//! A value passes through interpolation, shells and build tools before `init` sees it. So its
//! origin is found by looking for it in the texts that it can have come from.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use super::suite;
use crate::project::git;

/// The texts that the values of a draft can have come from.
#[derive(Debug, Default)]
pub(super) struct Origins {
    root: PathBuf,
    /// The words of the committed ones, and of all others.
    committed: Vec<String>,
    uncommitted: Vec<String>,
    /// The answers of Git for other values.
    searched: RefCell<BTreeMap<String, bool>>,
}

impl Origins {
    /// `own` is what Glomers itself may add to a draft, and `typed` is what the shell has supplied.
    pub(super) fn new(root: &Path, files: &[PathBuf], own: &str, typed: &str) -> Self {
        let mut origins = Self { root: root.to_owned(), ..Self::default() };
        origins.committed.extend(words(own));
        origins.uncommitted.extend(words(typed));
        // A tracked file may have a change that is not committed.
        for file in files {
            origins.committed.extend(words(&git::committed_text(root, file).unwrap_or_default()));
            origins.uncommitted.extend(words(&suite::read(file)));
        }
        origins
    }

    pub(super) fn is_committed(&self, value: &str) -> bool {
        let words = Vec::from_iter(words(value));
        if words.is_empty() {
            return self.is_in_repository(value);
        }
        let is_in = |text: &[String]| text.windows(words.len()).any(|window| window == words);
        if is_in(&self.committed) {
            return true;
        }
        if is_in(&self.uncommitted) {
            return false;
        }

        // A tool has assembled it, as from the user and the host of an address, or a test's own
        // code has it.
        words.iter().all(|word| self.committed.contains(word)) || self.is_in_repository(value)
    }

    fn is_in_repository(&self, value: &str) -> bool {
        let search = || !git::committed(&self.root, [value]).is_empty();
        *self.searched.borrow_mut().entry(value.to_owned()).or_insert_with(search)
    }
}

/// The parts of a text between the punctuation of addresses, quotes and interpolation.
fn words(text: &str) -> impl Iterator<Item = String> {
    let parts = text.split(|it: char| it.is_whitespace() || "\"'`$&(),/:;=?@[\\]{|}".contains(it));
    parts.map(|part| part.trim_matches('-')).filter(|it| !it.is_empty()).map(str::to_owned)
}
