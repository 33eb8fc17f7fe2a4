//! The shape of requests and replies: what a workload sends, what it expects back, and how a
//! mismatch is described.
//!
//! A workload declares its RPCs as constants. The client checks every body against them, the error
//! messages quote them, and the protocol page is generated from them, so the three always agree.

use std::borrow::Cow;
use std::fmt;

use glomers_check::Value;
use glomers_text::joined;

/// One kind of request that clients send, and the reply to it.
#[derive(Debug)]
pub struct Rpc {
    /// The `type` of the request.
    pub name: &'static str,
    /// Its documentation, for the author of a node.
    pub doc: &'static str,
    /// The request's own fields, without `type` and `msg_id`.
    pub request: &'static [Field],
    /// The `type` of the reply.
    pub reply_name: &'static str,
    /// The reply's own fields, without `type`, `msg_id` and `in_reply_to`.
    pub reply: &'static [Field],
}

/// One kind of reply.
#[derive(Debug, Clone, Copy)]
pub struct Reply {
    /// Its `type`.
    pub name: &'static str,
    /// Its own fields, without `type`, `msg_id` and `in_reply_to`.
    pub fields: &'static [Field],
}

/// A field of a body.
#[derive(Debug)]
pub struct Field {
    /// Its key.
    pub name: &'static str,
    /// The shape of its value.
    pub shape: Shape,
}

/// The allowed shape of a value.
#[derive(Debug)]
pub enum Shape {
    /// Anything at all.
    Any,
    /// An integer.
    Integer,
    /// Any text.
    Text,
    /// `null`.
    Null,
    /// Exactly this text.
    Word(&'static str),
    /// Exactly this value.
    Exactly(&'static Value),
    /// An array of values that all have this shape. `null` is accepted as an empty one: some
    /// libraries write it for a list that was never filled.
    List(&'static Shape),
    /// An object with any keys, whose values all have this shape.
    Object(&'static Shape),
    /// An object with exactly these fields.
    Record(&'static [Field]),
    /// An array with one element for each of these shapes.
    Tuple(&'static [Shape]),
    /// Any one of these shapes.
    Either(&'static [Shape]),
}

impl Shape {
    /// Adds the problems of the value at `path` in its body. The path is formatted only if there is
    /// a problem: a reply may hold thousands of values.
    fn check(&self, value: &Value, path: &dyn fmt::Display, wrong: &mut Vec<String>) {
        let fits = match (self, value) {
            // A list of arbitrary values may be long, and its elements need no check.
            (Self::Any, _)
            | (Self::List(Self::Any), Value::Vector(_) | Value::List(_))
            | (Self::Integer, Value::Int(_))
            | (Self::Text, Value::String(_))
            | (Self::Null | Self::List(_), Value::Nil) => true,
            (Self::Word(word), Value::String(text)) => text.as_str() == *word,
            // An operation has a keyword where its request has a string.
            (Self::Word(word), Value::Keyword(name)) => name.as_str() == *word,
            (Self::Exactly(expected), value) => value == *expected,
            (Self::List(shape), Value::Vector(items) | Value::List(items)) => {
                for (position, item) in items.iter().enumerate() {
                    shape.check(item, &format_args!("{path}[{position}]"), wrong);
                }
                true
            }
            (Self::Object(shape), Value::Map(entries)) => {
                for (key, item) in entries {
                    shape.check(item, &format_args!("{path}.{}", plain(key)), wrong);
                }
                true
            }
            (Self::Record(fields), Value::Map(entries)) => {
                for (key, item) in entries {
                    let key = plain(key);
                    match fields.iter().find(|field| field.name == key) {
                        Some(field) => {
                            field.shape.check(item, &format_args!("{path}.{key}"), wrong);
                        }
                        None => wrong.push(format!("`{path}.{key}` is not expected")),
                    }
                }
                let is_missing =
                    |field: &&Field| !entries.iter().any(|(key, _)| plain(key) == field.name);
                for field in fields.iter().filter(is_missing) {
                    wrong.push(format!("`{path}.{}` is missing", field.name));
                }
                true
            }
            (Self::Tuple(shapes), Value::Vector(items) | Value::List(items))
                if items.len() == shapes.len() =>
            {
                for (position, (shape, item)) in shapes.iter().zip(items).enumerate() {
                    shape.check(item, &format_args!("{path}[{position}]"), wrong);
                }
                true
            }
            (Self::Either(shapes), value) => shapes.iter().any(|shape| shape.fits(value)),
            _ => false,
        };
        if !fits {
            wrong.push(format!("`{path}` should be {self}, but is {}", value.to_json()));
        }
    }

    /// Whether a value has this shape.
    pub(crate) fn fits(&self, value: &Value) -> bool {
        let mut wrong = Vec::new();
        self.check(value, &"", &mut wrong);
        wrong.is_empty()
    }
}

/// Formats the shape as in the documentation.
impl fmt::Display for Shape {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Any => formatter.write_str("any JSON value"),
            Self::Integer => formatter.write_str("an integer"),
            Self::Text => formatter.write_str("a string"),
            Self::Null => formatter.write_str("null"),
            Self::Word(word) => write!(formatter, "\"{word}\""),
            Self::Exactly(value) => formatter.write_str(&value.to_json()),
            Self::List(shape) => write!(formatter, "[{shape}, …]"),
            Self::Object(shape) => write!(formatter, "{{any key: {shape}, …}}"),
            Self::Record(fields) => {
                let fields =
                    fields.iter().map(|field| format!("\"{}\": {}", field.name, field.shape));
                write!(formatter, "{{{}}}", joined(fields, ", "))
            }
            Self::Tuple(shapes) => write!(formatter, "[{}]", joined(*shapes, ", ")),
            Self::Either(shapes) => formatter.write_str(&joined(*shapes, " or ")),
        }
    }
}

/// A key without a keyword's colon or a string's quotes.
fn plain(key: &Value) -> Cow<'_, str> {
    match key {
        Value::Keyword(name) => name.as_str().into(),
        Value::String(text) => text.as_str().into(),
        other => other.to_string().into(),
    }
}

/// Why a reply does not match its request. Displays the problems, key by key.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Mismatch(Vec<String>);

impl fmt::Display for Mismatch {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str(&self.0.join("; "))
    }
}

impl Reply {
    /// Checks a reply's body: a map with keyword keys, as histories hold it.
    ///
    /// # Errors
    /// Lists each key that is missing, has a wrong value, or does not belong in this reply.
    pub fn check(&self, body: &Value) -> Result<(), Mismatch> {
        let Value::Map(entries) = body else {
            return Err(Mismatch(vec!["the body is not an object".to_owned()]));
        };
        let mut wrong = Vec::new();
        let (mut has_type, mut has_in_reply_to) = (false, false);
        let mut found = 0;
        for (key, value) in entries {
            let Value::Keyword(key) = key else {
                wrong.push(format!("the key {key} is not a string"));
                continue;
            };
            match key.as_str() {
                "type" => {
                    has_type = true;
                    if !matches!(value, Value::String(name) if name == self.name) {
                        wrong.push(format!("`type` should be \"{}\", but is {value}", self.name));
                    }
                }
                "msg_id" | "in_reply_to" => {
                    has_in_reply_to |= key == "in_reply_to";
                    if !matches!(value, Value::Int(_)) {
                        wrong.push(format!("`{key}` should be an integer, but is {value}"));
                    }
                }
                _ => match self.fields.iter().find(|field| field.name == key.as_str()) {
                    Some(field) => {
                        found += 1;
                        field.shape.check(value, &field.name, &mut wrong);
                    }
                    None => wrong.push(format!("`{key}` is not a key of this reply")),
                },
            }
        }
        if !has_type {
            wrong.push("`type` is missing".to_owned());
        }
        if !has_in_reply_to {
            wrong.push("`in_reply_to` is missing".to_owned());
        }
        if found < self.fields.len() {
            let missing = self.fields.iter().filter(|field| body.get(field.name).is_none());
            wrong.extend(missing.map(|field| format!("`{}` is missing", field.name)));
        }
        if wrong.is_empty() { Ok(()) } else { Err(Mismatch(wrong)) }
    }

    /// The reply as it is documented: `{"type": "echo_ok", "echo": any JSON value, …}`.
    pub fn describe(&self) -> String {
        describe(self.name, self.fields, "\"in_reply_to\": the request's msg_id")
    }
}

impl Rpc {
    /// The expected reply.
    pub fn expected(&self) -> Reply {
        Reply { name: self.reply_name, fields: self.reply }
    }

    /// Checks a reply's body.
    ///
    /// # Errors
    /// As [`Reply::check`].
    pub fn check_reply(&self, body: &Value) -> Result<(), Mismatch> {
        self.expected().check(body)
    }

    /// The reply as it is documented.
    pub fn describe_reply(&self) -> String {
        self.expected().describe()
    }

    /// The request as it is documented.
    pub fn describe_request(&self) -> String {
        describe(self.name, self.request, "\"msg_id\": an integer")
    }
}

/// The index of the reply that a body matches.
///
/// # Errors
/// If no reply matches: the mismatch against the first reply of the same type.
pub(crate) fn which(replies: &[Reply], body: &Value) -> Result<usize, Mismatch> {
    let kind = body.get("type").and_then(Value::as_str);
    if let Some(index) = replies.iter().position(|reply| reply.check(body).is_ok()) {
        return Ok(index);
    }
    let closest = replies.iter().find(|reply| kind == Some(reply.name)).or(replies.first());
    let mismatch = closest.and_then(|reply| reply.check(body).err());
    Err(mismatch.unwrap_or_else(|| Mismatch(vec!["no reply was expected".to_owned()])))
}

fn describe(kind: &str, fields: &[Field], id: &str) -> String {
    let fields = fields.iter().map(|field| format!(", \"{}\": {}", field.name, field.shape));
    format!("{{\"type\": \"{kind}\"{}, {id}}}", fields.collect::<String>())
}

#[cfg(test)]
mod tests {
    use super::*;

    const ECHO: Rpc = Rpc {
        name: "echo",
        doc: "",
        request: &[Field { name: "echo", shape: Shape::Any }],
        reply_name: "echo_ok",
        reply: &[Field { name: "echo", shape: Shape::Any }],
    };

    fn check(body: &str) -> String {
        let body = Value::from_json_body(body).expect("valid JSON");
        ECHO.check_reply(&body).map_or_else(|mismatch| mismatch.to_string(), |()| "fits".to_owned())
    }

    #[test]
    fn a_reply_fits_with_and_without_its_own_message_id() {
        assert_eq!(check(r#"{"type":"echo_ok","echo":{"a":[1]},"in_reply_to":1}"#), "fits");
        assert_eq!(check(r#"{"type":"echo_ok","echo":null,"in_reply_to":1,"msg_id":7}"#), "fits");
    }

    #[test]
    fn every_mismatch_is_reported() {
        assert_eq!(check(r#"{"type":"echo_ok","in_reply_to":1}"#), "`echo` is missing");
        assert_eq!(
            check(r#"{"type":"echo","echo":1,"in_reply_to":1}"#),
            r#"`type` should be "echo_ok", but is "echo""#
        );
        assert_eq!(
            check(r#"{"type":"echo_ok","echo":1,"in_reply_to":1,"extra":2}"#),
            "`extra` is not a key of this reply"
        );
        assert_eq!(
            check(r#"{"type":"echo_ok","echo":1,"in_reply_to":"1"}"#),
            r#"`in_reply_to` should be an integer, but is "1""#
        );
        assert_eq!(check("{}"), "`type` is missing; `in_reply_to` is missing; `echo` is missing");
    }

    #[test]
    fn a_nested_mismatch_is_reported_with_its_path() {
        const READ: Shape =
            Shape::Tuple(&[Shape::Word("r"), Shape::Any, Shape::List(&Shape::Integer)]);
        const APPEND: Shape = Shape::Tuple(&[Shape::Word("append"), Shape::Any, Shape::Integer]);
        let wrong = |shape: &Shape, json: &str| {
            let mut wrong = Vec::new();
            shape.check(&Value::from_json(json).expect("valid JSON"), &"txn", &mut wrong);
            wrong.join("; ")
        };
        let transaction = Shape::List(&Shape::Either(&[READ, APPEND]));
        assert_eq!(wrong(&transaction, r#"[["r", 1, [2, 3]], ["append", 1, 4]]"#), "");
        assert_eq!(
            wrong(&transaction, r#"[["append", 1, 4], ["r", 1, 2]]"#),
            r#"`txn[1]` should be ["r", any JSON value, [an integer, …]] or ["append", any JSON value, an integer], but is ["r",1,2]"#
        );
        const ITEM: Shape = Shape::Record(&[
            Field { name: "id", shape: Shape::Integer },
            Field { name: "is_new", shape: Shape::Exactly(&Value::Bool(true)) },
        ]);
        assert_eq!(wrong(&ITEM, r#"{"id": 1, "is_new": true}"#), "");
        assert_eq!(
            wrong(&ITEM, r#"{"is_new": false, "x": 1}"#),
            "`txn.is_new` should be true, but is false; `txn.x` is not expected; `txn.id` is \
             missing"
        );
        assert_eq!(ITEM.to_string(), r#"{"id": an integer, "is_new": true}"#);
        assert_eq!(
            wrong(&Shape::Object(&Shape::List(&Shape::Integer)), r#"{"k": [1, "2"]}"#),
            "`txn.k[1]` should be an integer, but is \"2\""
        );
    }

    #[test]
    fn both_ends_are_described_in_json() {
        assert_eq!(
            ECHO.describe_request(),
            r#"{"type": "echo", "echo": any JSON value, "msg_id": an integer}"#
        );
        assert_eq!(
            ECHO.describe_reply(),
            r#"{"type": "echo_ok", "echo": any JSON value, "in_reply_to": the request's msg_id}"#
        );
    }
}
