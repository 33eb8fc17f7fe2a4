//! A node's durable storage: named files that survive a kill.
//!
//! The driver keeps them in the node's data directory, if it has one. A simulation keeps them in
//! memory, so that a test can drop unsynced writes.

mod directory;
mod memory;

use std::cell::RefCell;
use std::path::PathBuf;
use std::rc::Rc;
use std::{fmt, io};

use directory::Directory;
use memory::Memory;
use serde::Serialize;
use serde::de::DeserializeOwned;
use thiserror::Error;

use crate::Random;

/// Named files that survive a kill of the node. Cloning is cheap, and all clones refer to the same
/// files.
///
/// A write can be read back immediately, but only [`sync`](Self::sync) makes it durable. A machine
/// failure, or a simulated kill with [`CrashLoss::Unsynced`], loses unsynced writes. So write, then
/// sync, and only then send messages that rely on the write.
///
/// ```
/// use glomers_node::Storage;
///
/// let storage = Storage::in_memory();
/// storage.append("log", b"first\n")?;
/// storage.append("log", b"second\n")?;
/// storage.replace("term", b"7")?;
/// storage.sync()?;
/// assert_eq!(storage.read("log")?.as_deref(), Some(&b"first\nsecond\n"[..]));
/// assert_eq!(storage.read("vote")?, None);
/// # Ok::<(), glomers_node::StorageError>(())
/// ```
///
/// A write costs a system call, and a sync typically takes a few milliseconds. Both block the node.
/// With in-memory storage, both are free.
#[derive(Clone)]
pub struct Storage {
    files: Rc<RefCell<dyn Files>>,
}

/// A storage backend: a directory or memory.
trait Files {
    /// The location of the files, for debug output.
    fn location(&self) -> String;

    fn read(&mut self, name: &str) -> io::Result<Option<Vec<u8>>>;
    fn append(&mut self, name: &str, bytes: &[u8]) -> io::Result<()>;
    fn replace(&mut self, name: &str, bytes: &[u8]) -> io::Result<()>;
    fn sync(&mut self) -> Result<(), StorageError>;

    fn has_synced(&self) -> bool {
        false
    }

    fn sync_count(&self) -> u64 {
        0
    }

    /// Fault injection, only for tests and simulations.
    fn fail_syncs(&mut self, _is_failing: bool) {}
    fn crash(&mut self, _loss: CrashLoss, _random: &mut Random) {}
    fn fail_after(&mut self, _calls: u64, _kind: io::ErrorKind) {}
}

/// How much of an in-memory storage a crash loses.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub enum CrashLoss {
    /// Nothing, as when only the process is killed.
    #[default]
    Nothing,
    /// All unsynced writes, as when a machine loses power.
    Unsynced,
    /// For each file, the unsynced writes after a random point, which may lie within an append.
    Torn,
    /// Everything, as when the disk is replaced.
    Everything,
}

/// Why a file could not be read or written.
#[derive(Debug, Error)]
#[error("storage: can't {action} {name:?}: {source}")]
pub struct StorageError {
    action: &'static str,
    name: String,
    source: io::Error,
}

impl StorageError {
    fn new(action: &'static str, name: &str, source: io::Error) -> Self {
        Self { action, name: name.to_owned(), source }
    }

    /// The kind of the I/O error.
    pub fn kind(&self) -> io::ErrorKind {
        self.source.kind()
    }
}

impl Storage {
    /// Creates in-memory storage, which lasts until the last clone of this value is dropped.
    pub fn in_memory() -> Self {
        Self { files: Rc::new(RefCell::new(Memory::default())) }
    }

    /// Creates storage in a directory. The directory is created on first use.
    pub fn in_directory(path: impl Into<PathBuf>) -> Self {
        Self { files: Rc::new(RefCell::new(Directory::new(path.into()))) }
    }

    /// Reads a file, including its unsynced writes. Returns `None` if the file does not exist.
    ///
    /// # Errors
    /// An I/O error, or an invalid name. A name consists of ASCII letters, digits, `-`, `_` and
    /// `.`, and does not begin with a dot.
    pub fn read(&self, name: &str) -> Result<Option<Vec<u8>>, StorageError> {
        self.on(name, "read", |files| files.read(name))
    }

    /// Appends to a file, creating it if necessary.
    ///
    /// # Errors
    /// An I/O error such as a full disk, which may leave a partial write; or an invalid name (see
    /// [`read`](Self::read)).
    pub fn append(&self, name: &str, bytes: &[u8]) -> Result<(), StorageError> {
        self.on(name, "append to", |files| files.append(name, bytes))
    }

    /// Replaces a file's contents atomically: even after a crash, the file has either the old or
    /// the new contents.
    ///
    /// # Errors
    /// An I/O error, which leaves the file unchanged; or an invalid name (see
    /// [`read`](Self::read)).
    pub fn replace(&self, name: &str, bytes: &[u8]) -> Result<(), StorageError> {
        self.on(name, "replace", |files| files.replace(name, bytes))
    }

    /// Reads the records that [`append_lines`](Self::append_lines) has written to a file, in order.
    /// A missing file has no records.
    ///
    /// Syncs first, so that a restarted node may rely on every record. A crash may leave a partial
    /// last line, or zeros in place of some lines. The file is cut off before the first such line:
    /// that line was never synced, so nothing depends on it or on a later one.
    ///
    /// # Errors
    /// An I/O error, or [`InvalidData`](io::ErrorKind::InvalidData) with the line number if a
    /// complete line is not a valid record.
    ///
    /// ```
    /// use glomers_node::Storage;
    ///
    /// let storage = Storage::in_memory();
    /// storage.append_lines("votes", &[("n1", 3), ("n2", 4)])?;
    /// storage.append("votes", b"[\"n3")?;
    /// assert_eq!(
    ///     storage.read_lines::<(String, u64)>("votes")?,
    ///     [("n1".to_owned(), 3), ("n2".to_owned(), 4)]
    /// );
    /// assert_eq!(storage.read("votes")?.as_deref(), Some(&b"[\"n1\",3]\n[\"n2\",4]\n"[..]));
    /// # Ok::<(), glomers_node::StorageError>(())
    /// ```
    pub fn read_lines<T: DeserializeOwned>(&self, name: &str) -> Result<Vec<T>, StorageError> {
        let bytes = self.read(name)?.unwrap_or_default();
        let intact = bytes.split(|byte| *byte == 0).next().unwrap_or_default();
        let whole = intact.iter().rposition(|byte| *byte == b'\n').map_or(0, |last| last + 1);
        if whole < bytes.len() {
            self.replace(name, &bytes[..whole])?;
        }
        self.sync()?;
        let lines = bytes[..whole].split_inclusive(|byte| *byte == b'\n').enumerate();
        let parse = |(index, line)| {
            serde_json::from_slice(line).map_err(|error| {
                let problem = format!("line {} is corrupt: {error}", index + 1);
                StorageError::new("read", name, io::Error::new(io::ErrorKind::InvalidData, problem))
            })
        };
        lines.map(parse).collect()
    }

    /// Appends records to a file, one line of JSON each. They become durable at the next
    /// [`sync`](Self::sync).
    ///
    /// # Errors
    /// The same as for [`append`](Self::append).
    ///
    /// # Panics
    /// If a record can't be serialized as JSON, such as a map with non-string keys.
    pub fn append_lines<T: Serialize>(
        &self,
        name: &str,
        records: &[T],
    ) -> Result<(), StorageError> {
        self.append(name, &json_lines(records))
    }

    /// Replaces all records of a file atomically, like [`replace`](Self::replace).
    ///
    /// # Errors
    /// The same as for [`replace`](Self::replace).
    ///
    /// # Panics
    /// In the same cases as [`append_lines`](Self::append_lines).
    pub fn replace_lines<T: Serialize>(
        &self,
        name: &str,
        records: &[T],
    ) -> Result<(), StorageError> {
        self.replace(name, &json_lines(records))
    }

    /// Makes all earlier writes durable.
    ///
    /// # Errors
    /// An I/O error. Writes since the last sync may then be lost even if a later sync succeeds, so
    /// reload the state from the files.
    pub fn sync(&self) -> Result<(), StorageError> {
        self.files.borrow_mut().sync()
    }

    /// Whether any file has been made durable, for tests and simulations. Always `false` for files
    /// in a directory.
    pub fn has_synced(&self) -> bool {
        self.files.borrow().has_synced()
    }

    /// How often [`sync`](Self::sync) was called, for tests and simulations. Always 0 for files in
    /// a directory.
    pub fn sync_count(&self) -> u64 {
        self.files.borrow().sync_count()
    }

    /// Sets whether each [`sync`](Self::sync) fails and makes nothing durable, for tests and
    /// simulations. Does nothing to files in a directory.
    pub fn fail_syncs(&self, is_failing: bool) {
        self.files.borrow_mut().fail_syncs(is_failing);
    }

    /// Simulates a crash of the node's machine, for tests and simulations. Does nothing to files in
    /// a directory.
    pub fn crash(&self, loss: CrashLoss, random: &mut Random) {
        self.files.borrow_mut().crash(loss, random);
    }

    /// Simulates a disk failure: after `calls` more calls, every call fails with `kind`, such as
    /// [`StorageFull`](io::ErrorKind::StorageFull). Does nothing to files in a directory.
    pub fn fail_after(&self, calls: u64, kind: io::ErrorKind) {
        self.files.borrow_mut().fail_after(calls, kind);
    }

    fn on<T>(
        &self,
        name: &str,
        action: &'static str,
        act: impl FnOnce(&mut dyn Files) -> io::Result<T>,
    ) -> Result<T, StorageError> {
        let is_plain = |byte: u8| byte.is_ascii_alphanumeric() || b"-_.".contains(&byte);
        if name.is_empty() || name.starts_with('.') || !name.bytes().all(is_plain) {
            let problem = "expected a name of ASCII letters, digits, `-`, `_` and `.` that does \
                not begin with a dot";
            return Err(StorageError::new(
                action,
                name,
                io::Error::new(io::ErrorKind::InvalidInput, problem),
            ));
        }
        act(&mut *self.files.borrow_mut()).map_err(|source| StorageError::new(action, name, source))
    }
}

fn json_lines<T: Serialize>(records: &[T]) -> Vec<u8> {
    let mut lines = Vec::new();
    for record in records {
        serde_json::to_writer(&mut lines, record).expect("the record can be written as JSON");
        lines.push(b'\n');
    }
    lines
}

impl fmt::Debug for Storage {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(formatter, "Storage in {}", self.files.borrow().location())
    }
}

#[cfg(test)]
mod tests;
