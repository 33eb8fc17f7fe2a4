//! The records that format 2 added. [`Entry`](super::Entry) is closed to new variants, so each of
//! them is a user record that begins with a tag.

use glomers_node::NodeId;
use serde::{Deserialize, Serialize};

use super::encoding::append_encoded;
use crate::connection::{Connection, ConnectionEvent};
use crate::datagram::{Datagram, DatagramEvent};

/// An overlong varint, which postcard never writes. So no other postcard value begins with it.
const TAG: [u8; 2] = [0x80, 0x00];

/// A record that the world itself writes as an [`Entry::UserRecord`](super::Entry::UserRecord).
// The journal stores the index of a variant. Add new ones only at the end.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub enum Extension {
    /// Something happened to a TCP connection.
    Connection(Connection, ConnectionEvent),
    /// A node [showed](glomers_node::Node::show) a new state, which is a JSON object.
    State(NodeId, String),
    /// The two reports that violate an assertion across nodes. The next record is the violation,
    /// which has the second node.
    Conflict {
        /// The node of the first report.
        first_node: NodeId,
        /// The number of the last record before the first report.
        first_sequence: u64,
        /// The time from the first report to the second, in nanoseconds.
        interval_ns: u64,
        /// Each report as a predicate for its node, escaped and shortened.
        reports: [String; 2],
    },
    /// Something happened to a UDP datagram.
    Datagram(Datagram, DatagramEvent),
}

impl Extension {
    /// Whether the payload of a user record is an extension, and not the caller's own.
    pub fn is_tagged(payload: &[u8]) -> bool {
        payload.starts_with(&TAG)
    }

    /// Decodes the payload of a user record. `None` if it is not a known extension.
    pub fn decode(payload: &[u8]) -> Option<Self> {
        postcard::from_bytes(payload.strip_prefix(&TAG)?).ok()
    }

    /// The payload of its user record.
    pub fn encode(&self) -> Vec<u8> {
        let mut payload = TAG.to_vec();
        append_encoded(self, &mut payload);
        payload
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::connection::Side;

    #[test]
    fn a_state_keeps_its_stored_form() {
        let extension = Extension::State("n1".into(), r#"{"a":1}"#.to_owned());
        assert_eq!(extension.encode(), b"\x80\x00\x01\x02n1\x07{\"a\":1}");
        assert_eq!(Extension::decode(&extension.encode()), Some(extension));
    }

    #[test]
    fn a_datagram_event_keeps_its_stored_form() {
        let datagram = Datagram::new(7, ("n0".into(), 300), ("n1".into(), 53), b"ping");
        let extension =
            Extension::Datagram(Datagram { hash: 9, ..datagram }, DatagramEvent::Refused);
        let stored = b"\x80\x00\x03\x07\x02n0\xac\x02\x02n1\x35\x04\x09\x02";
        assert_eq!(extension.encode(), stored);
        assert_eq!(Extension::decode(stored), Some(extension));
    }

    #[test]
    fn a_connection_event_keeps_its_stored_form() {
        let connection = Connection::new(7, ("n0".into(), 300), ("n1".into(), 80));
        let event = ConnectionEvent::Sent { from: Side::Acceptor, bytes: 5, hash: 9 };
        let extension = Extension::Connection(connection, event);
        let stored = b"\x80\x00\x00\x07\x02n0\xac\x02\x02n1\x50\x03\x01\x05\x09";
        assert_eq!(extension.encode(), stored);
        assert_eq!(Extension::decode(stored), Some(extension));
        assert_eq!(Extension::decode(&stored[TAG.len()..]), None);
    }
}
