//! An encoder for Protocol Buffers, and the fields of `perfetto_trace.proto` that an export writes.
//!
//! On the wire, a message is a sequence of fields. Each has a field number and a wire type, then
//! the value.

/// A message under construction.
#[derive(Default)]
pub(super) struct Message(Vec<u8>);

impl Message {
    /// A field of the types `uint64`, `int32` (not negative) or an enumeration.
    pub(super) fn number(mut self, field: u64, value: u64) -> Self {
        self.varint(field << 3);
        self.varint(value);
        self
    }

    /// A field of the type `fixed64`.
    pub(super) fn fixed(mut self, field: u64, value: u64) -> Self {
        self.varint(field << 3 | 1);
        self.0.extend(value.to_le_bytes());
        self
    }

    pub(super) fn text(self, field: u64, value: &str) -> Self {
        self.bytes(field, value.as_bytes())
    }

    pub(super) fn message(self, field: u64, value: &Message) -> Self {
        self.bytes(field, &value.0)
    }

    pub(super) fn as_bytes(&self) -> &[u8] {
        &self.0
    }

    fn bytes(mut self, field: u64, value: &[u8]) -> Self {
        self.varint(field << 3 | 2);
        self.varint(value.len() as u64);
        self.0.extend(value);
        self
    }

    /// Seven bits per byte, least significant first. All bytes but the last have their highest bit
    /// set.
    fn varint(&mut self, mut value: u64) {
        while value > 0x7f {
            self.0.push(value as u8 | 0x80);
            value >>= 7;
        }
        self.0.push(value as u8);
    }
}

/// Field numbers, named after the message and the field.
pub(super) mod field {
    pub(crate) const TRACE_PACKET: u64 = 1;

    /// In nanoseconds.
    pub(crate) const PACKET_TIMESTAMP: u64 = 8;
    pub(crate) const PACKET_SEQUENCE: u64 = 10;
    pub(crate) const PACKET_EVENT: u64 = 11;
    pub(crate) const PACKET_TRACK: u64 = 60;

    pub(crate) const EVENT_ANNOTATION: u64 = 4;
    pub(crate) const EVENT_TYPE: u64 = 9;
    pub(crate) const EVENT_TRACK: u64 = 11;
    pub(crate) const EVENT_CATEGORY: u64 = 22;
    pub(crate) const EVENT_NAME: u64 = 23;
    pub(crate) const EVENT_FLOW: u64 = 47;

    pub(crate) const ANNOTATION_UINT: u64 = 3;
    pub(crate) const ANNOTATION_STRING: u64 = 6;
    pub(crate) const ANNOTATION_NAME: u64 = 10;

    pub(crate) const TRACK_UUID: u64 = 1;
    pub(crate) const TRACK_NAME: u64 = 2;
    pub(crate) const TRACK_PROCESS: u64 = 3;
    pub(crate) const TRACK_PARENT: u64 = 5;

    pub(crate) const PROCESS_PID: u64 = 1;
    pub(crate) const PROCESS_NAME: u64 = 6;
}

/// What an event does to its track: the values of `TrackEvent.Type`.
#[derive(Clone, Copy)]
pub(super) enum EventType {
    SliceBegin = 1,
    SliceEnd = 2,
    Instant = 3,
}
