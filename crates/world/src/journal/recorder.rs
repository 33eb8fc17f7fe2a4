//! Compresses frames and writes them to disk, on a separate thread if the platform has threads.

#[cfg_attr(not(unix), path = "recorder/in_turn.rs")]
mod thread;

use std::fs::File;
use std::io::{self, Write};
use std::path::{Path, PathBuf};

use thiserror::Error;
pub(crate) use thread::Recorder;

use super::frame::{FrameHeader, HEADER_BYTES};
use super::packing::Packer;

/// A buffer that a long record has grown beyond this size is not reused.
const KEPT_BUFFER_BYTES: usize = 1 << 20;

/// The journal cannot be written. The run continues without it.
#[derive(Debug, Error)]
#[error("the journal {} could not be written: {source}; its earlier records can still be \
    read", path.display())]
pub struct JournalError {
    /// The journal's file.
    pub path: PathBuf,
    /// The system's error, such as a full disk.
    pub source: io::Error,
}

/// A full frame, not yet packed.
pub(crate) struct Frame {
    pub(crate) header: FrameHeader,
    pub(crate) payload: Vec<u8>,
}

/// The recorder has stopped; [`Recorder::finish`] says why.
pub(crate) struct Stopped;

/// The journal file, with its compressor and write buffer.
struct FrameFile {
    file: File,
    packer: Packer,
    stored: Vec<u8>,
}

impl FrameFile {
    fn create(path: &Path) -> io::Result<Self> {
        Ok(Self { file: File::create(path)?, packer: Packer::new()?, stored: Vec::new() })
    }

    /// Writes a frame. Returns its buffer for reuse, unless the buffer is too large to keep.
    fn write(&mut self, Frame { header, mut payload }: Frame) -> io::Result<Option<Vec<u8>>> {
        self.stored.clear();
        self.stored.resize(HEADER_BYTES, 0);
        let is_packed = self.packer.pack(&payload, &mut self.stored)?;
        let stored_bytes = (self.stored.len() - HEADER_BYTES) as u32;
        let header = FrameHeader { is_packed, stored_bytes, ..header };
        let header = header.encode(&self.stored[HEADER_BYTES..]);
        self.stored[..HEADER_BYTES].copy_from_slice(&header);
        // One write for a whole frame: a killed run leaves at most one frame cut short.
        self.file.write_all(&self.stored)?;
        if payload.capacity() > KEPT_BUFFER_BYTES {
            self.stored = Vec::new();
            return Ok(None);
        }
        payload.clear();
        Ok(Some(payload))
    }
}
