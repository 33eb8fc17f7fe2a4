//! The journal: the fate of every message and all other events, in one total order.
//!
//! - `record`: [`Record`] and [`Entry`], what a reader sees.
//! - `wire`: how a record is encoded.
//! - `extension`: [`Extension`], the kinds of records that format 2 added.
//! - `frame`: the container, which survives a killed run.
//! - `packing`: compression, with the feature `zstd`.
//! - `writer`: numbers and encodes records.
//! - `recorder`: compresses and writes, on its own thread if the platform has threads.
//! - `reader`: [`JournalReader`].

mod encoding;
mod extension;
mod frame;
mod packing;
mod reader;
mod record;
mod recorder;
mod wire;
mod writer;

#[cfg(test)]
mod tests;

use std::fmt;
use std::path::Path;

pub use encoding::append_encoded;
pub use extension::Extension;
pub use reader::{JournalReadError, JournalReader};
pub use record::{Entry, Record};
pub use recorder::JournalError;
use recorder::Recorder;
pub(crate) use wire::{Name, WireEntry};
pub(crate) use writer::JournalWriter;

/// The destination of a world's records.
pub struct Journal {
    sink: Sink,
}

pub(crate) enum Sink {
    File(Recorder),
    Memory(Vec<u8>),
    Nowhere,
}

impl Journal {
    /// Records into a file, replacing any existing one. A thread compresses (with the feature
    /// `zstd`) and writes. On a slow disk the run waits for that thread instead of buffering
    /// without limit.
    ///
    /// # Errors
    /// If the file cannot be created. Later errors come from [`World::turn`](crate::World::turn).
    pub fn to_file(path: &Path) -> Result<Self, JournalError> {
        Ok(Self { sink: Sink::File(Recorder::start(path.to_owned())?) })
    }

    /// Records into memory, uncompressed: for short simulated runs.
    /// [`World::finish`](crate::World::finish) returns the bytes.
    pub fn in_memory() -> Self {
        Self { sink: Sink::Memory(Vec::new()) }
    }

    /// Records nothing but the trace hash: for sweeps over many seeds.
    pub fn hash_only() -> Self {
        Self { sink: Sink::Nowhere }
    }
}

impl fmt::Debug for Journal {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str(match self.sink {
            Sink::File(_) => "Journal::to_file",
            Sink::Memory(_) => "Journal::in_memory",
            Sink::Nowhere => "Journal::hash_only",
        })
    }
}
