//! Numbers and encodes records, and hands full frames to the sink.

use glomers_node::Time;
use xxhash_rust::xxh3::Xxh3Default;

use super::encoding::append_encoded;
use super::frame::FrameHeader;
use super::recorder::{Frame, JournalError};
use super::wire::{Name, WireEntry, WireRecord};
use super::{Journal, Sink};

/// A frame is flushed once it reaches this size.
const FRAME_BYTES: usize = 256 << 10;
/// Without a sink, records are hashed and dropped once they take this much: a whole frame would
/// fill half of a CPU's cache.
const HASHED_BYTES: usize = 8 << 10;
/// A frame is flushed once it is this old, which limits what a killed run loses.
const FRAME_AGE_NS: u64 = 1_000_000_000;

/// Assigns the sequence numbers of all events in a run.
pub(crate) struct JournalWriter {
    sink: Sink,
    frame: Vec<u8>,
    /// How much of the frame's beginning was hashed and dropped. It counts towards the frame's
    /// size, so that the hash does not depend on the sink.
    dropped_bytes: usize,
    first_sequence: u64,
    first_time: Time,
    record_count: u32,
    last_time: Time,
    next_sequence: u64,
    names: FrameNames,
    hasher: Xxh3Default,
    failure: Option<JournalError>,
}

/// The hosts whose names the current frame has defined. An entry from an earlier frame is stale.
#[derive(Default)]
struct FrameNames {
    by_host: Vec<(u64, u32)>,
    frame: u64,
    count: u32,
}

impl JournalWriter {
    pub(crate) fn new(journal: Journal) -> Self {
        Self {
            sink: journal.sink,
            frame: Vec::new(),
            dropped_bytes: 0,
            first_sequence: 0,
            first_time: Time::ZERO,
            record_count: 0,
            last_time: Time::ZERO,
            next_sequence: 0,
            names: FrameNames { frame: 1, ..FrameNames::default() },
            hasher: Xxh3Default::new(),
            failure: None,
        }
    }

    /// The name of a host, as the current frame encodes it. Call this only for a record that is
    /// then appended.
    pub(crate) fn host_name<'a>(&mut self, host: u32, spelling: &'a str) -> Name<'a> {
        let names = &mut self.names;
        let index = host as usize;
        if index >= names.by_host.len() {
            names.by_host.resize(index + 1, (0, 0));
        }
        let (frame, number) = names.by_host[index];
        if frame == names.frame {
            return Name::Known(number);
        }
        names.by_host[index] = (names.frame, names.count);
        names.count += 1;
        Name::Spelled(spelling)
    }

    /// A name that is not a host's own. Call this only for a record that is then appended.
    pub(crate) fn foreign_name<'a>(&mut self, spelling: &'a str) -> Name<'a> {
        self.names.count += 1;
        Name::Spelled(spelling)
    }

    /// Appends a record and returns its number. A write error is kept for [`check`](Self::check).
    pub(crate) fn append(&mut self, now: Time, entry: WireEntry<'_>) -> u64 {
        let sequence = self.next_sequence;
        self.next_sequence += 1;
        if self.record_count == 0 {
            self.first_sequence = sequence;
            self.first_time = now;
            self.last_time = now;
        }
        let elapsed_ns = now.as_ns().saturating_sub(self.last_time.as_ns());
        self.last_time = self.last_time.max(now);
        self.record_count += 1;
        append_encoded(&WireRecord { elapsed_ns, entry }, &mut self.frame);
        if self.dropped_bytes + self.frame.len() >= FRAME_BYTES {
            self.flush();
        } else if self.frame.len() >= HASHED_BYTES && matches!(self.sink, Sink::Nowhere) {
            self.hasher.update(&self.frame);
            self.dropped_bytes += self.frame.len();
            self.frame.clear();
        }
        sequence
    }

    /// Flushes the frame if it is old. Not used under virtual time, where a killed run can be run
    /// again.
    pub(crate) fn flush_if_old(&mut self, now: Time) {
        if self.record_count > 0
            && now.as_ns().saturating_sub(self.first_time.as_ns()) >= FRAME_AGE_NS
        {
            self.flush();
        }
    }

    /// Reports, once, that the journal could not be written. Recording continues without the file.
    pub(crate) fn check(&mut self) -> Result<(), JournalError> {
        match self.failure.take() {
            Some(failure) => Err(failure),
            None => Ok(()),
        }
    }

    /// The hash of all records so far.
    pub(crate) fn trace_hash(&self) -> u64 {
        let mut hasher = self.hasher.clone();
        hasher.update(&self.frame);
        hasher.digest()
    }

    /// How many records there are.
    pub(crate) fn record_count(&self) -> u64 {
        self.next_sequence
    }

    /// Flushes the remaining records and waits until they are written. Returns the journal's bytes
    /// if it was kept in memory.
    pub(crate) fn finish(&mut self) -> Result<Option<Vec<u8>>, JournalError> {
        self.flush();
        let sink = std::mem::replace(&mut self.sink, Sink::Nowhere);
        let finished = match sink {
            Sink::File(recorder) => recorder.finish().map(|()| None),
            Sink::Memory(bytes) => Ok(Some(bytes)),
            Sink::Nowhere => Ok(None),
        };
        self.check()?;
        finished
    }

    fn flush(&mut self) {
        if self.record_count == 0 {
            return;
        }
        self.hasher.update(&self.frame);
        let header = FrameHeader {
            is_packed: false,
            first_sequence: self.first_sequence,
            first_time: self.first_time,
            record_count: self.record_count,
            unpacked_bytes: u32::try_from(self.frame.len())
                .expect("a frame ends at the first record beyond its size"),
            stored_bytes: u32::try_from(self.frame.len())
                .expect("a frame ends at the first record beyond its size"),
        };
        match &mut self.sink {
            Sink::File(recorder) => {
                let spare = recorder.spare_buffer();
                let payload = std::mem::replace(&mut self.frame, spare);
                if recorder.record(Frame { header, payload }).is_err() {
                    let Sink::File(recorder) = std::mem::replace(&mut self.sink, Sink::Nowhere)
                    else {
                        unreachable!("the sink was a file just now")
                    };
                    self.failure = recorder.finish().err();
                }
            }
            Sink::Memory(bytes) => {
                bytes.extend_from_slice(&header.encode(&self.frame));
                bytes.extend_from_slice(&self.frame);
            }
            Sink::Nowhere => {}
        }
        self.frame.clear();
        self.dropped_bytes = 0;
        self.record_count = 0;
        self.names.frame += 1;
        self.names.count = 0;
    }
}
