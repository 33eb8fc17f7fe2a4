//! Splits one direction of a connection into messages, wherever its writes end.

use glomers_world::Side;

use super::session::{FrameError, Message, Output, Session};

/// Only this much of a message is kept, and its length must be known by then.
pub(super) const KEPT_BYTES: usize = 64 << 10;

#[derive(Clone, Default)]
pub(super) struct Splitter {
    /// The beginning of the current message.
    kept: Vec<u8>,
    /// How much of that message has been written.
    written: usize,
    length: Option<usize>,
}

impl Splitter {
    /// Passes the messages that a write completes to the session.
    pub(super) fn read(
        &mut self,
        session: &mut dyn Session,
        from: Side,
        mut data: &[u8],
        output: &mut Output,
    ) -> Result<(), FrameError> {
        while !data.is_empty() {
            if self.length.is_none() {
                self.length = self.measure(session, from, data)?;
            }

            // A message of unknown length takes the whole write.
            let missing = self.length.map_or(data.len(), |length| length - self.written);
            let (own, rest) = data.split_at(missing.min(data.len()));
            self.kept.extend_from_slice(self.part_to_keep(own));
            self.written += own.len();
            data = rest;

            if self.length == Some(self.written) {
                let Self { kept, written, .. } = std::mem::take(self);
                session.read(from, Message { bytes: &kept, length: written }, output)?;
            }
        }
        Ok(())
    }

    pub(super) fn held_bytes(&self) -> usize {
        self.kept.len()
    }

    /// The length of the current message, if it is known once `data` is added.
    fn measure(
        &mut self,
        session: &dyn Session,
        from: Side,
        data: &[u8],
    ) -> Result<Option<usize>, FrameError> {
        let new = self.part_to_keep(data);
        let result = if self.kept.is_empty() {
            session.measure(from, new)
        } else {
            self.kept.extend_from_slice(new);
            let result = session.measure(from, &self.kept);
            self.kept.truncate(self.written);
            result
        };
        match result {
            Ok(length) if length > self.written => Ok(Some(length)),
            Err(FrameError::Incomplete) if self.written + new.len() < KEPT_BYTES => Ok(None),
            _ => Err(FrameError::Unreadable),
        }
    }

    fn part_to_keep<'a>(&self, data: &'a [u8]) -> &'a [u8] {
        &data[..data.len().min(KEPT_BYTES - self.kept.len())]
    }
}
