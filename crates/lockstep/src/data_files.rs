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
    /// Whether the program has written to this path since its start, and never synced the file.
    pub has_unsynced_writes: bool,
}

/// One of a program's own files, which had data at its start, and which it has emptied, removed or
/// replaced.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct DiscardedFile {
    /// Its path for the program: relative if it is in the program's directory.
    pub path: PathBuf,
    /// How long before the start it was last modified.
    pub age: Duration,
    /// Whether the program has tried to open this path read-only.
    pub has_read_attempt: bool,
    /// Whether the program has synced the file that is now at this path.
    pub is_synced: bool,
}
