//! The reserved keys of a body.

use std::borrow::Cow;

use serde::Deserialize;
use serde_json::value::RawValue;
use thiserror::Error;

use crate::{MsgId, json_text};

/// The keys that the protocol reserves in a body. A payload must not use them.
pub const RESERVED_KEYS: [&str; 3] = ["type", "msg_id", "in_reply_to"];

/// The reserved keys of a body.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Header<'a> {
    /// The message's `type`.
    pub kind: Cow<'a, str>,
    /// The id for the reply's `in_reply_to`; absent (or null) if the sender wants no reply.
    pub msg_id: Option<MsgId>,
    /// The `msg_id` of the request that this message replies to; absent (or null) in a request.
    pub in_reply_to: Option<MsgId>,
}

impl<'a> Header<'a> {
    /// Reads the reserved keys and skips all others.
    ///
    /// Takes one pass, and allocates only if `type` contains an escape. A body with unusual ids
    /// takes a second pass.
    ///
    /// # Errors
    /// If the body is not an object, has no `type`, or has a reserved key with a value of the wrong
    /// type.
    pub fn parse(body: &'a RawValue) -> Result<Self, HeaderError> {
        match serde_json::from_str::<Keys<'a>>(body.get()) {
            Ok(Keys { kind, msg_id, in_reply_to }) => {
                let (msg_id, in_reply_to) = (msg_id.map(MsgId::from), in_reply_to.map(MsgId::from));
                Ok(Self { kind, msg_id, in_reply_to })
            }
            Err(error) => Self::parse_unusual(body, &error),
        }
    }

    /// Parses a body whose ids are not plain numbers, or determines what is wrong with it.
    fn parse_unusual(body: &'a RawValue, error: &serde_json::Error) -> Result<Self, HeaderError> {
        if !json_text::is_object(body) {
            return Err(HeaderError::NotAnObject { found: json_text::describe(body) });
        }
        let malformed =
            |error: &serde_json::Error| HeaderError::Malformed { reason: error.to_string() };
        let keys = serde_json::from_str::<RawKeys<'a>>(body.get()).map_err(|_| malformed(error))?;
        let (msg_id, in_reply_to) =
            (keys.msg_id.map(MsgId::from_raw), keys.in_reply_to.map(MsgId::from_raw));
        let Some(kind) = keys.kind else { return Err(HeaderError::MissingType { msg_id }) };
        if json_text::describe(kind) != "a string" {
            let (expected, found) = ("a string", json_text::describe(kind));
            return Err(HeaderError::WrongType { key: "type", expected, found, msg_id });
        }
        for (key, value) in [("msg_id", keys.msg_id), ("in_reply_to", keys.in_reply_to)] {
            if let Some(value) = value
                && !json_text::is_integer(value)
                && !json_text::is_string(value)
            {
                let (expected, found) = ("an integer or a string", json_text::describe(value));
                return Err(HeaderError::WrongType { key, expected, found, msg_id });
            }
        }
        let kind = serde_json::from_str::<String>(kind.get()).map_err(|error| malformed(&error))?;
        Ok(Self { kind: Cow::Owned(kind), msg_id, in_reply_to })
    }
}

/// Why the reserved keys of a body cannot be read.
#[derive(Debug, Error)]
pub enum HeaderError {
    /// The body is not an object.
    #[error("expected a body to be an object, found {found}")]
    NotAnObject {
        /// The kind of value that was found.
        found: &'static str,
    },
    /// The body has no `type`.
    #[error("`type` is missing: every body needs a string `type`")]
    MissingType {
        /// The body's id, so that an error reply can carry it.
        msg_id: Option<MsgId>,
    },
    /// A reserved key has a value of the wrong type.
    #[error("expected `{key}` to be {expected}, found {found}")]
    WrongType {
        /// The key.
        key: &'static str,
        /// The expected kind of value.
        expected: &'static str,
        /// The kind of value that was found.
        found: &'static str,
        /// The body's id, so that an error reply can carry it.
        msg_id: Option<MsgId>,
    },
    /// The object is malformed in another way, such as having a duplicate key.
    #[error("expected each reserved key once: {reason}")]
    Malformed {
        /// The JSON parser's message.
        reason: String,
    },
}

impl HeaderError {
    /// The `msg_id` of the faulty body, if it is readable, so that an error reply can carry it. The
    /// value is returned unchanged, even if it is the cause of the error.
    pub fn msg_id(&self) -> Option<&MsgId> {
        match self {
            Self::MissingType { msg_id } | Self::WrongType { msg_id, .. } => msg_id.as_ref(),
            Self::NotAnObject { .. } | Self::Malformed { .. } => None,
        }
    }
}

/// The reserved keys in their usual form, for the fast path.
#[derive(Deserialize)]
struct Keys<'a> {
    #[serde(borrow, rename = "type")]
    kind: Cow<'a, str>,
    msg_id: Option<u64>,
    in_reply_to: Option<u64>,
}

#[derive(Deserialize)]
struct RawKeys<'a> {
    #[serde(borrow, rename = "type")]
    kind: Option<&'a RawValue>,
    #[serde(borrow)]
    msg_id: Option<&'a RawValue>,
    #[serde(borrow)]
    in_reply_to: Option<&'a RawValue>,
}

/// The `type` of a body that is known to be JSON, if it is a string. Unlike [`Header`], this
/// does not check the other reserved keys.
pub fn message_type(body: &str) -> Option<Cow<'_, str>> {
    #[derive(Deserialize)]
    struct Peek<'a> {
        #[serde(borrow, rename = "type")]
        kind: Cow<'a, str>,
    }
    // Most libraries write the type first, which saves parsing the body.
    if let Some(rest) = body.strip_prefix(r#"{"type":""#)
        && let Some(end) = rest.bytes().position(|byte| matches!(byte, b'"' | b'\\'))
        && rest.as_bytes()[end] == b'"'
    {
        return Some(Cow::Borrowed(&rest[..end]));
    }
    serde_json::from_str::<Peek<'_>>(body).ok().map(|peek| peek.kind)
}

#[cfg(test)]
mod tests {
    use serde_json::value::RawValue;

    use super::{Header, HeaderError, message_type};
    use crate::MsgId;

    fn parse(body: &str) -> Result<Header<'_>, HeaderError> {
        Header::parse(serde_json::from_str::<&RawValue>(body).unwrap())
    }

    #[test]
    fn reserved_keys_are_read_in_any_position() {
        let header =
            parse(r#"{"a":[{}],"in_reply_to":18446744073709551615,"type":"x_ok","msg_id":null}"#)
                .unwrap();
        let in_reply_to = Some(MsgId::from(u64::MAX));
        assert_eq!(header, Header { kind: "x_ok".into(), msg_id: None, in_reply_to });
    }

    #[test]
    fn an_id_of_any_length_or_a_string_is_kept_as_it_was_sent() {
        for id in [
            "-1",
            "-0",
            "18446744073709551616",
            "-99999999999999999999999",
            r#""a\u00e9 7""#,
            r#""""#,
        ] {
            for (key, other) in [("msg_id", "in_reply_to"), ("in_reply_to", "msg_id")] {
                let body = format!(r#"{{"type":"\u0078","{key}":{id},"{other}":3}}"#);
                let header = parse(&body).unwrap();
                assert_eq!(header.kind, "x");
                let (unusual, usual) = match key {
                    "msg_id" => (header.msg_id.unwrap(), header.in_reply_to),
                    _ => (header.in_reply_to.unwrap(), header.msg_id),
                };
                assert_eq!((unusual.to_string().as_str(), unusual.as_u64()), (id, None));
                assert_eq!(usual, Some(MsgId::from(3)));
            }
        }
    }

    #[test]
    fn errors_say_what_was_expected_and_keep_the_msg_id() {
        let refuses = |body: &str, expected: &str, msg_id: Option<&str>| {
            let error = parse(body).expect_err("the header is faulty");
            assert!(error.to_string().contains(expected), "{error} does not say {expected:?}");
            assert_eq!(error.msg_id().map(ToString::to_string).as_deref(), msg_id, "{body}");
        };
        refuses("[]", "found an array", None);
        refuses(r#"{"msg_id":3}"#, "`type` is missing", Some("3"));
        refuses(r#"{"msg_id":-3}"#, "`type` is missing", Some("-3"));
        refuses(
            r#"{"type":7,"msg_id":3}"#,
            "expected `type` to be a string, found a number",
            Some("3"),
        );
        refuses(
            r#"{"type":"x","msg_id":1.5}"#,
            "`msg_id` to be an integer or a string, found a fraction",
            Some("1.5"),
        );
        refuses(r#"{"type":"x","msg_id":[ 1 ]}"#, "found an array", Some("[ 1 ]"));
        refuses(
            r#"{"type":"x","msg_id":1,"in_reply_to":true}"#,
            "`in_reply_to` to be an integer",
            Some("1"),
        );
        refuses(r#"{"type":"x","type":"y"}"#, "duplicate field `type`", None);
    }

    #[test]
    fn the_type_is_found_anywhere_in_the_body() {
        for (body, expected) in [
            (r#"{"type":"gossip","values":[1]}"#, Some("gossip")),
            (r#"{"entry":{"type":"inner"}, "type": "append"}"#, Some("append")),
            (r#"{"type":"a\"b"}"#, Some("a\"b")),
            (r#"{"type":["read"]}"#, None),
            (r#"{"entry":{"type":"inner"}}"#, None),
        ] {
            assert_eq!(message_type(body).as_deref(), expected, "{body}");
        }
    }
}
