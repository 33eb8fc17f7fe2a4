//! Typed payloads, and how they are written and read alongside the reserved keys.

use std::borrow::Cow;
use std::cell::Cell;
use std::fmt;
use std::io::{self, Write};

use serde::de::value::BorrowedStrDeserializer;
use serde::de::{
    DeserializeOwned, DeserializeSeed, IgnoredAny, IntoDeserializer, MapAccess, Visitor,
};
use serde::{Deserialize, Deserializer, Serialize, forward_to_deserialize_any};
use serde_json::ser::{CompactFormatter, Formatter};
use serde_json::value::RawValue;
use thiserror::Error;

use crate::header::RESERVED_KEYS;
use crate::{MsgId, json_text};

/// A typed payload: all fields of a body except the reserved keys.
///
/// Implement it for a struct that derives serde's traits. The struct never sees the reserved keys,
/// so `deny_unknown_fields` and `flatten` work. Use `Box<RawValue>` for a value that is only passed
/// through: it is preserved exactly, at any nesting depth.
///
/// ```
/// use glomers_protocol::Body;
/// use serde::{Deserialize, Serialize};
///
/// #[derive(Serialize, Deserialize)]
/// struct Gossip { seen: Vec<u64> }
///
/// impl Body for Gossip { const TYPE: &'static str = "gossip"; }
/// ```
pub trait Body: Serialize + DeserializeOwned + 'static {
    /// The body's `type`.
    const TYPE: &'static str;

    /// A copy for a receiver in the same process, which then parses no JSON. `None` if the payload
    /// can't be copied; the receiver then parses the JSON. A copy must not share state with the
    /// original, as an `Rc<Cell<_>>` would.
    fn copy_payload(&self) -> Option<Self> {
        None
    }
}

/// A payload that expects a reply.
pub trait Request: Body {
    /// The payload of a successful reply.
    type Reply: Body;
}

/// Appends the text of a body: the reserved keys, then the payload's own, on one line.
///
/// The payload must serialize as an object; a unit struct counts as an empty one.
///
/// # Errors
/// If the payload does not serialize as an object, has a reserved key, or fails to serialize. `out`
/// is then unchanged.
pub fn write_body(
    out: &mut Vec<u8>,
    kind: &str,
    msg_id: Option<u64>,
    in_reply_to: Option<&MsgId>,
    payload: &impl Serialize,
) -> Result<(), BodyError> {
    let start = out.len();
    write_type(out, kind);
    write_ids(out, msg_id, in_reply_to);
    write_payload(out, start, kind, payload)
}

/// Opens a body with its type.
pub(crate) fn write_type(out: &mut Vec<u8>, kind: &str) {
    out.extend_from_slice(b"{\"type\":");
    json_text::write_string(out, kind);
}

/// Appends `msg_id` and `in_reply_to`.
pub(crate) fn write_ids(out: &mut Vec<u8>, msg_id: Option<u64>, in_reply_to: Option<&MsgId>) {
    if let Some(msg_id) = msg_id {
        out.extend_from_slice(b",\"msg_id\":");
        json_text::write_u64(out, msg_id);
    }
    if let Some(in_reply_to) = in_reply_to {
        out.extend_from_slice(b",\"in_reply_to\":");
        in_reply_to.write(out);
    }
}

/// Appends a payload's keys to the body that begins at `start`, and closes it. On an error, removes
/// the whole body.
pub(crate) fn write_payload(
    out: &mut Vec<u8>,
    start: usize,
    kind: &str,
    payload: &impl Serialize,
) -> Result<(), BodyError> {
    let progress = Progress::default();
    let formatter = PayloadFormatter { progress: &progress, depth: 0, in_key: false };
    let written =
        payload.serialize(&mut serde_json::Serializer::with_formatter(&mut *out, formatter));
    let error = match (progress.reserved_key.get(), written) {
        (Some(key), _) => BodyError::ReservedKey { kind: kind.to_owned(), key },
        (None, Err(source)) => BodyError::Unserializable { kind: kind.to_owned(), source },
        (None, Ok(())) if !progress.is_object.get() => {
            BodyError::NotAnObject { kind: kind.to_owned() }
        }
        (None, Ok(())) => return Ok(()),
    };
    out.truncate(start);
    Err(error)
}

/// Reads the payload of a body, skipping the reserved keys. The body's `type` is not checked.
///
/// # Errors
/// If the payload does not match `B`. The error includes the message type, what was expected, and
/// where.
pub fn decode_body<B: Body>(body: &RawValue) -> Result<B, DecodeError> {
    decode_text(body.get())
}

/// Like `decode_body`, for a text that is known to be one JSON value.
pub fn decode_text<B: Body>(body: &str) -> Result<B, DecodeError> {
    let mut deserializer = serde_json::Deserializer::from_str(body);
    B::deserialize(Payload(&mut deserializer))
        .map_err(|source| DecodeError { kind: B::TYPE, source })
}

/// Why a payload cannot be serialized. Each variant is a bug in the payload's Rust type.
#[derive(Debug, Error)]
pub enum BodyError {
    /// The payload serializes as something other than an object.
    #[error(
        "the payload of `{kind}` does not serialize as a JSON object: use a struct with named \
         fields, or a map"
    )]
    NotAnObject {
        /// The body's type.
        kind: String,
    },
    /// The payload has a key that the protocol reserves.
    #[error("the payload of `{kind}` has the key `{key}`, which the protocol reserves: rename it")]
    ReservedKey {
        /// The body's type.
        kind: String,
        /// The key.
        key: &'static str,
    },
    /// The payload's own serialization failed.
    #[error("the payload of `{kind}` cannot be serialized as JSON: {source}")]
    Unserializable {
        /// The body's type.
        kind: String,
        /// Serde's error.
        source: serde_json::Error,
    },
}

/// Why a payload cannot be deserialized.
#[derive(Debug, Error)]
#[error("malformed `{kind}`: {source}")]
pub struct DecodeError {
    kind: &'static str,
    source: serde_json::Error,
}

#[derive(Default)]
struct Progress {
    is_object: Cell<bool>,
    reserved_key: Cell<Option<&'static str>>,
}

/// Writes a payload's keys into the object that the reserved keys have opened, and detects reserved
/// keys among them.
struct PayloadFormatter<'a> {
    progress: &'a Progress,
    depth: u32,
    in_key: bool,
}

impl Formatter for PayloadFormatter<'_> {
    fn begin_object<W: ?Sized + Write>(&mut self, writer: &mut W) -> io::Result<()> {
        self.depth += 1;
        if self.depth == 1 {
            self.progress.is_object.set(true);
            return Ok(());
        }
        writer.write_all(b"{")
    }

    fn end_object<W: ?Sized + Write>(&mut self, writer: &mut W) -> io::Result<()> {
        self.depth -= 1;
        writer.write_all(b"}")
    }

    fn begin_array<W: ?Sized + Write>(&mut self, writer: &mut W) -> io::Result<()> {
        self.depth += 1;
        writer.write_all(b"[")
    }

    fn end_array<W: ?Sized + Write>(&mut self, writer: &mut W) -> io::Result<()> {
        self.depth -= 1;
        writer.write_all(b"]")
    }

    fn begin_object_key<W: ?Sized + Write>(
        &mut self,
        writer: &mut W,
        first: bool,
    ) -> io::Result<()> {
        self.in_key = self.depth == 1;
        if first && !self.in_key { Ok(()) } else { writer.write_all(b",") }
    }

    fn end_object_key<W: ?Sized + Write>(&mut self, _writer: &mut W) -> io::Result<()> {
        self.in_key = false;
        Ok(())
    }

    // Most integers are small, and a reply may list thousands of them.
    #[inline]
    fn write_u64<W: ?Sized + Write>(&mut self, writer: &mut W, value: u64) -> io::Result<()> {
        // Each arm copies a fixed length, which needs no call.
        match (value, usize::try_from(value).ok().and_then(|value| DIGITS.get(value))) {
            (_, None) => write_large(writer, value),
            (100.., Some(digits)) => writer.write_all(digits),
            (10.., Some(digits)) => writer.write_all(&digits[1..]),
            (_, Some(digits)) => writer.write_all(&digits[2..]),
        }
    }

    // A reserved key contains no escapes, so it arrives as one fragment.
    fn write_string_fragment<W: ?Sized + Write>(
        &mut self,
        writer: &mut W,
        fragment: &str,
    ) -> io::Result<()> {
        if self.in_key
            && let Some(key) = RESERVED_KEYS.into_iter().find(|key| *key == fragment)
        {
            self.progress.reserved_key.set(Some(key));
        }
        writer.write_all(fragment.as_bytes())
    }

    fn write_raw_fragment<W: ?Sized + Write>(
        &mut self,
        writer: &mut W,
        fragment: &str,
    ) -> io::Result<()> {
        writer.write_all(json_text::on_one_line(fragment).as_bytes())
    }

    // A unit struct is a payload without keys.
    fn write_null<W: ?Sized + Write>(&mut self, writer: &mut W) -> io::Result<()> {
        if self.depth == 0 {
            self.progress.is_object.set(true);
            return writer.write_all(b"}");
        }
        writer.write_all(b"null")
    }
}

/// The integers below 1,000, with leading zeros.
static DIGITS: [[u8; 3]; 1000] = {
    let (mut table, mut value) = ([[0; 3]; 1000], 0);
    while value < table.len() {
        table[value] =
            [b'0' + (value / 100) as u8, b'0' + (value / 10 % 10) as u8, b'0' + (value % 10) as u8];
        value += 1;
    }
    table
};

/// Not inlined, so that the loop over a list stays short.
#[inline(never)]
fn write_large<W: ?Sized + Write>(writer: &mut W, value: u64) -> io::Result<()> {
    CompactFormatter.write_u64(writer, value)
}

/// A deserializer of a body that hides the reserved keys.
struct Payload<'a, 'de>(&'a mut serde_json::Deserializer<serde_json::de::StrRead<'de>>);

impl<'de> Deserializer<'de> for Payload<'_, 'de> {
    type Error = serde_json::Error;

    fn deserialize_any<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Self::Error> {
        self.0.deserialize_map(SkipReserved(visitor))
    }

    fn deserialize_unit<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Self::Error> {
        self.0.deserialize_map(IgnoredAny)?;
        visitor.visit_unit()
    }

    fn deserialize_unit_struct<V: Visitor<'de>>(
        self,
        _name: &'static str,
        visitor: V,
    ) -> Result<V::Value, Self::Error> {
        self.deserialize_unit(visitor)
    }

    fn deserialize_newtype_struct<V: Visitor<'de>>(
        self,
        _name: &'static str,
        visitor: V,
    ) -> Result<V::Value, Self::Error> {
        visitor.visit_newtype_struct(self)
    }

    fn deserialize_option<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Self::Error> {
        visitor.visit_some(self)
    }

    forward_to_deserialize_any! {
        bool i8 i16 i32 i64 i128 u8 u16 u32 u64 u128 f32 f64 char str string bytes byte_buf
        seq tuple tuple_struct map struct enum identifier ignored_any
    }
}

struct SkipReserved<T>(T);

impl<'de, V: Visitor<'de>> Visitor<'de> for SkipReserved<V> {
    type Value = V::Value;

    fn expecting(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.expecting(formatter)
    }

    fn visit_map<A: MapAccess<'de>>(self, map: A) -> Result<V::Value, A::Error> {
        self.0.visit_map(SkipReserved(map))
    }
}

impl<'de, A: MapAccess<'de>> MapAccess<'de> for SkipReserved<A> {
    type Error = A::Error;

    fn next_key_seed<K: DeserializeSeed<'de>>(
        &mut self,
        seed: K,
    ) -> Result<Option<K::Value>, A::Error> {
        while let Some(Key(key)) = self.0.next_key::<Key<'de>>()? {
            match key {
                key if RESERVED_KEYS.contains(&&*key) => drop(self.0.next_value::<IgnoredAny>()?),
                Cow::Borrowed(key) => {
                    return seed.deserialize(BorrowedStrDeserializer::new(key)).map(Some);
                }
                Cow::Owned(key) => return seed.deserialize(key.into_deserializer()).map(Some),
            }
        }
        Ok(None)
    }

    fn next_value_seed<T: DeserializeSeed<'de>>(&mut self, seed: T) -> Result<T::Value, A::Error> {
        self.0.next_value_seed(seed)
    }
}

/// A key, which is borrowed unless it contains an escape.
#[derive(Deserialize)]
struct Key<'a>(#[serde(borrow)] Cow<'a, str>);

#[cfg(test)]
mod tests;
