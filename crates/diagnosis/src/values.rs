//! The values in the clients' protocol: what a request writes, and what a reply returns. Unlike the
//! nodes' own messages, these formats are known.

use std::fmt;

use glomers_check::{Subject, Value};
use glomers_protocol::text::excerpt;
use glomers_trace::payload;
use serde_json::{Map, Value as Json};

/// How much of a key or a value a sentence quotes, in characters.
const NAME_CHARS: usize = 60;

/// The body of a message.
pub(crate) type Body = Map<String, Json>;

/// A value that a client wrote or read. Strings have no quotes, so `7` and `"7"` are equal.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub struct ClientValue {
    /// Its key, in a workload that has keys.
    pub key: Option<String>,
    /// The value as text.
    pub value: String,
}

impl ClientValue {
    pub(crate) fn new(key: Option<&Json>, value: &Json) -> Self {
        Self { key: key.map(plain), value: plain(value) }
    }

    pub(crate) fn of_subject(Subject { key, value }: &Subject) -> Self {
        Self::new(key.as_ref().map(to_json).as_ref(), &to_json(value))
    }

    /// The value alone, escaped: `7`.
    pub(crate) fn bare(&self) -> String {
        excerpt(self.value.as_bytes(), NAME_CHARS)
    }
}

/// `value 7`, or `value 7 of key 3`.
impl fmt::Display for ClientValue {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(formatter, "value {}", self.bare())?;
        let Some(key) = &self.key else { return Ok(()) };
        write!(formatter, " of key {}", excerpt(key.as_bytes(), NAME_CHARS))
    }
}

/// The values that a client's request writes.
pub(crate) fn written(request: &Body) -> Vec<ClientValue> {
    if request.contains_key("txn") {
        let writes = micro_operations(request).filter(|[f, ..]| f != "r");
        return writes.map(|[_, key, value]| ClientValue::new(Some(key), value)).collect();
    }
    let key = request.get("key");
    let fields: &[&str] =
        if key.is_some() { &["value", "msg", "to"] } else { &["message", "element", "value"] };
    let value = fields.iter().find_map(|field| request.get(*field));
    value.map(|value| ClientValue::new(key, value)).into_iter().collect()
}

/// The values that a reply returns, each as often as it appears.
pub(crate) fn returned(request: &Body, reply: &Body) -> Vec<ClientValue> {
    let mut values = Vec::new();
    let mut add = |key: Option<&Json>, found: &Json| {
        let items = found.as_array().map_or(std::slice::from_ref(found), Vec::as_slice);
        let items = items.iter().filter(|item| !item.is_null());
        values.extend(items.map(|item| ClientValue::new(key, item)));
    };
    for [_, key, found] in micro_operations(reply).filter(|[f, ..]| f == "r") {
        add(Some(key), found);
    }
    for (key, _, found) in polled(reply) {
        add(Some(&key.as_str().into()), found);
    }
    if is_read(request) {
        for (_, found) in
            payload(reply).filter(|(name, _)| ["value", "messages"].contains(&name.as_str()))
        {
            add(request.get("key"), found);
        }
    }
    values
}

/// Whether a request is a plain `read`.
pub(crate) fn is_read(request: &Body) -> bool {
    request.get("type").is_some_and(|kind| kind == "read")
}

/// Whether a request reads or writes a key.
pub(crate) fn touches(request: &Body, key: &str) -> bool {
    let is_poll = request.get("type").is_some_and(|kind| kind == "poll");
    request.get("key").is_some_and(|found| plain(found) == key)
        || micro_operations(request).any(|[_, found, _]| plain(found) == key)
        || (is_poll && request.get("offsets").is_some_and(|offsets| offsets.get(key).is_some()))
}

/// The function, key and value of each part of a transaction.
pub(crate) fn micro_operations(body: &Body) -> impl Iterator<Item = &[Json; 3]> {
    let parts = body.get("txn").and_then(Json::as_array).into_iter().flatten();
    parts.filter_map(|part| part.as_array()?.as_slice().try_into().ok())
}

/// The key, offset and value of each record in the reply to a `poll`.
pub(crate) fn polled(reply: &Body) -> impl Iterator<Item = (&String, &Json, &Json)> {
    let logs = reply.get("msgs").and_then(Json::as_object).into_iter().flatten();
    logs.flat_map(|(key, log)| {
        log.as_array().into_iter().flatten().filter_map(move |record| match &record.as_array()?[..]
        {
            [offset, value] => Some((key, offset, value)),
            _ => None,
        })
    })
}

/// A JSON value as text: a string without its quotes, and `7.0` as `7`.
pub(crate) fn plain(value: &Json) -> String {
    match value {
        Json::String(text) => text.clone(),
        Json::Number(number) if number.is_f64() => number.as_f64().unwrap_or_default().to_string(),
        other => other.to_string(),
    }
}

pub(crate) fn to_json(value: &Value) -> Json {
    serde_json::from_str(&value.to_json()).unwrap_or_else(|_| Json::String(value.to_string()))
}
