//! The files from which a program restores its state.

use std::path::PathBuf;
use std::time::Duration;

/// One of a program's own files, which existed before its start, and which it has read or mapped.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct RecoveredFile {
    /// Its path for the program: relative if it is in the program's directory.
    pub path: PathBuf,
    /// How long before the start it was last modified. Unknown for a mapped file.
    pub age: Option<Duration>,
}

/// A program whose reads are observed.
pub trait Recovering {
    /// The files that it has recovered so far, in no particular order.
    fn recovered_files(&self) -> Vec<RecoveredFile>;
}
