//! Bodies that are forwarded unchanged.

use std::fmt;

use compact_str::CompactString;
use serde::de::{MapAccess, Visitor};
use serde::{Deserialize, Deserializer, Serialize};
use serde_json::value::RawValue;

use crate::body::{write_ids, write_payload, write_type};
use crate::{Body, BodyError, DecodeError, Header, HeaderError, MsgId, decode_text, json_text};

/// A body of any type, without `msg_id` and `in_reply_to`, which are specific to one hop.
///
/// A proxy takes a request as a `RawBody`, forwards it with its own `msg_id`, and passes the reply
/// back. All other keys keep their order and the text of their values.
///
/// ```
/// use glomers_protocol::RawBody;
///
/// let body = RawBody::new(serde_json::from_str(
///     r#"{"msg_id":1,"x":1.50,"type":"add","y":99999999999999999999}"#,
/// )?)?;
/// assert_eq!(body.kind(), "add");
/// let mut out = Vec::new();
/// body.write(&mut out, Some(8), None);
/// assert_eq!(out, br#"{"x":1.50,"type":"add","msg_id":8,"y":99999999999999999999}"#);
/// # Ok::<(), Box<dyn std::error::Error>>(())
/// ```
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct RawBody {
    kind: CompactString,
    text: String,
    /// The offset at which the next hop's ids are inserted: after the value of `type`.
    header_end: usize,
}

impl RawBody {
    /// Copies a body that came over the network. Costs two passes over its text.
    ///
    /// # Errors
    /// If the reserved keys cannot be parsed.
    pub fn new(body: &RawValue) -> Result<Self, HeaderError> {
        let header = Header::parse(body)?;
        let malformed =
            |error: serde_json::Error| HeaderError::Malformed { reason: error.to_string() };
        let entries: Entries<'_> = serde_json::from_str(body.get()).map_err(malformed)?;
        let mut text = Vec::with_capacity(body.get().len());
        let mut header_end = 0;
        for (key, value) in &entries.0 {
            if key == "msg_id" || key == "in_reply_to" {
                continue;
            }
            text.push(if text.is_empty() { b'{' } else { b',' });
            json_text::write_string(&mut text, key);
            text.push(b':');
            text.extend_from_slice(json_text::on_one_line(value.get()).as_bytes());
            if key == "type" {
                header_end = text.len();
            }
        }
        text.push(b'}');
        let text = String::from_utf8(text).expect("pieces of JSON text are UTF-8");
        Ok(Self { kind: header.kind.into(), text, header_end })
    }

    /// The body of a typed payload.
    ///
    /// # Errors
    /// If the payload cannot be serialized: see [`write_body`](crate::write_body).
    pub fn of<B: Body>(payload: &B) -> Result<Self, BodyError> {
        Self::with_kind(B::TYPE, payload)
    }

    /// The body of a payload whose type is only known at run time.
    ///
    /// # Errors
    /// If the payload cannot be serialized: see [`write_body`](crate::write_body).
    pub fn with_kind(kind: &str, payload: &impl Serialize) -> Result<Self, BodyError> {
        const USUAL_BYTES: usize = 128;
        let mut text = Vec::with_capacity(USUAL_BYTES);
        write_type(&mut text, kind);
        let header_end = text.len();
        write_payload(&mut text, 0, kind, payload)?;
        let text = String::from_utf8(text).expect("JSON text is UTF-8");
        Ok(Self { kind: kind.into(), text, header_end })
    }

    /// The body's `type`.
    pub fn kind(&self) -> &str {
        &self.kind
    }

    /// The body's JSON text, on one line.
    pub fn text(&self) -> &str {
        &self.text
    }

    /// Decodes the payload as `B`. Ignores the body's `type`.
    ///
    /// # Errors
    /// If the payload does not match `B`.
    pub fn decode<B: Body>(&self) -> Result<B, DecodeError> {
        decode_text(&self.text)
    }

    /// Appends the body with the ids for its next hop.
    pub fn write(&self, out: &mut Vec<u8>, msg_id: Option<u64>, in_reply_to: Option<&MsgId>) {
        let (head, tail) = self.text.as_bytes().split_at(self.header_end);
        out.extend_from_slice(head);
        write_ids(out, msg_id, in_reply_to);
        out.extend_from_slice(tail);
    }
}

struct Entries<'a>(Vec<(String, &'a RawValue)>);

impl<'de> Deserialize<'de> for Entries<'de> {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        deserializer.deserialize_map(EntriesVisitor)
    }
}

struct EntriesVisitor;

impl<'de> Visitor<'de> for EntriesVisitor {
    type Value = Entries<'de>;

    fn expecting(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str("an object")
    }

    fn visit_map<A: MapAccess<'de>>(self, mut map: A) -> Result<Entries<'de>, A::Error> {
        let mut entries = Vec::new();
        while let Some(entry) = map.next_entry()? {
            entries.push(entry);
        }
        Ok(Entries(entries))
    }
}
