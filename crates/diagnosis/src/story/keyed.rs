//! Summarizes polls, commits and transactions, of which only the keys in question matter.

use glomers_check::{Piece, Text, text};
use serde_json::Value as Json;

use crate::recording::Focus;
use crate::values::{self, Body, plain};
use crate::wording::{and, clip, json};

/// How many values of a list, or ranges of offsets, are shown.
const MAX_ITEMS: usize = 5;
/// How much of a transaction is shown, in characters.
const TXN_CHARS: usize = 100;

/// The first key in question that a poll requested or returned.
pub(super) fn polled_key<'a>(focus: &'a Focus, request: &Body, reply: &Body) -> Option<&'a String> {
    let maps = [request.get("offsets"), reply.get("msgs")];
    focus.keys.iter().find(|key| maps.iter().flatten().any(|map| map.get(key).is_some()))
}

/// ` key "7" from offset 4`.
pub(super) fn poll_request(key: &str, request: &Body) -> Text {
    match offset_of(key, request) {
        Some(offset) => text!(" key {} from offset {}", json(&key.into()), json(offset)),
        None => text!(" without key {}", json(&key.into())),
    }
}

/// `offsets 0 to 3 and 5 (value 9 at 2)`, in the order of the reply.
pub(super) fn poll_result(focus: &Focus, key: &str, reply: &Body) -> Option<Text> {
    let mut ranges: Vec<(i64, i64)> = Vec::new();
    let mut cited = Vec::new();
    for (_, offset, value) in values::polled(reply).filter(|(of, ..)| *of == key) {
        let offset = offset.as_i64()?;
        match ranges.last_mut() {
            Some((_, last)) if last.checked_add(1) == Some(offset) => *last = offset,
            _ => ranges.push((offset, offset)),
        }
        if focus.has_value(key, value) && cited.len() < MAX_ITEMS {
            cited.push(text!("value {} at {offset}", json(value)));
        }
    }
    let noun = match ranges[..] {
        [] => return Some("nothing".into()),
        [(first, last)] if first == last => "offset",
        _ => "offsets",
    };
    let range = |(first, last): &(i64, i64)| match first == last {
        true => text!("{first}"),
        false => text!("{first} to {last}"),
    };
    let more = (ranges.len() > MAX_ITEMS).then(|| "more".into());
    let offsets = and(ranges.iter().take(MAX_ITEMS).map(range).chain(more).collect());
    Some(match cited.is_empty() {
        true => text!("{noun} {}", offsets),
        false => text!("{noun} {} ({})", offsets, Text::join(cited, ", ")),
    })
}

/// ` key "7" at offset 4`.
pub(super) fn commit(focus: &Focus, request: &Body) -> Option<Text> {
    let (key, offset) = focus.keys.iter().find_map(|key| Some((key, offset_of(key, request)?)))?;
    Some(text!(" key {} at offset {}", json(&key.as_str().into()), json(offset)))
}

/// ` key "7"`, and `offset 4` if there is a reply.
pub(super) fn listed_commit(
    focus: &Focus,
    request: &Body,
    reply: Option<&Body>,
) -> Option<(Text, Option<Text>)> {
    let mut keys = request.get("keys")?.as_array()?.iter();
    let key = keys.find(|key| focus.keys.contains(&plain(key)))?;
    let result = reply.map(|reply| match offset_of(&plain(key), reply) {
        Some(offset) => text!("offset {}", json(offset)),
        None => "no offset".into(),
    });
    Some((text!(" key {}", json(key)), result))
}

fn offset_of<'a>(key: &str, body: &'a Body) -> Option<&'a Json> {
    body.get("offsets")?.get(key)
}

/// ` [r 19 [1,2]] … [append 19 6]`. A transaction without a key in question is shown in full.
pub(super) fn transaction(focus: &Focus, body: &Body) -> Option<Text> {
    let is_in_question = |[_, key, _]: &[Json; 3]| focus.keys.contains(&plain(key));
    let is_filtered = values::micro_operations(body).any(is_in_question);
    let describe = |part @ [f, key, value]: &[Json; 3]| match value.as_array() {
        _ if is_filtered && !is_in_question(part) => "…".to_owned(),
        Some(items) => format!("[{} {key} {}]", plain(f), list(focus, &plain(key), items)),
        None => format!("[{} {key} {value}]", plain(f)),
    };
    let parts = join(values::micro_operations(body).map(describe), " ");
    (!parts.is_empty()).then(|| text!(" {}", Piece::Value { value: clip(&parts, TXN_CHARS) }))
}

/// A long list is reduced to the values in question and its last two values.
fn list(focus: &Focus, key: &str, items: &[Json]) -> String {
    let describe = |(index, item): (usize, &Json)| {
        let is_shown =
            items.len() <= MAX_ITEMS || index + 2 >= items.len() || focus.has_value(key, item);
        if is_shown { item.to_string() } else { "…".to_owned() }
    };
    format!("[{}]", join(items.iter().enumerate().map(describe), ","))
}

/// Joins parts, with one ellipsis for several in a row.
fn join(parts: impl Iterator<Item = String>, separator: &str) -> String {
    let mut parts: Vec<String> = parts.collect();
    parts.dedup_by(|one, other| one == "…" && other == "…");
    parts.join(separator)
}
