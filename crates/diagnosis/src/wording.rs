//! Phrases that several sentences share. Everything that a node wrote is escaped here.

use std::time::Duration;

use glomers_check::{CompactSort, Piece, Text, text};
use glomers_node::Time;
use glomers_protocol::NodeId;
use glomers_protocol::text::{escape, excerpt};
use glomers_text::grouped;
use glomers_trace::HostEvent;
use glomers_world::DropReason;
use rustc_hash::FxHashMap;
use serde_json::Value as Json;

use crate::recording::{Incident, Transfer};
use crate::store::Access;

/// How many names a sentence lists.
const MAX_NAMES: usize = 5;
/// How much of a type, a key or a value a sentence quotes, in characters.
const WORD_CHARS: usize = 40;

/// The name of a node or a service.
pub fn name(host: &NodeId) -> Piece {
    Piece::Node { node: host.to_string(), text: escape(host.as_str()).into_owned() }
}

/// `n1`, `n1 and n2`, or `n1, n2, n3, n4 and 21 more`, without duplicates.
pub(crate) fn names(hosts: &mut dyn Iterator<Item = &NodeId>) -> Text {
    let mut distinct: Vec<&NodeId> = Vec::new();
    for host in hosts {
        if let Err(index) = distinct.binary_search_by(|other| other.counted().cmp(&host.counted()))
        {
            distinct.insert(index, host);
        }
    }
    let mut names: Vec<Text> = distinct.into_iter().map(|host| name(host).into()).collect();
    if names.len() > MAX_NAMES {
        let rest = names.split_off(MAX_NAMES - 1).len();
        names.push(text!("{rest} more"));
    }
    and(names)
}

/// `a`, `a and b`, or `a, b and c`.
pub(crate) fn and(mut parts: Vec<Text>) -> Text {
    match parts.pop() {
        Some(last) if !parts.is_empty() => text!("{} and {}", Text::join(parts, ", "), last),
        last => last.unwrap_or_default(),
    }
}

/// `Both` or `All 3`.
pub(crate) fn all(number: usize) -> String {
    if number == 2 { "Both".to_owned() } else { format!("All {}", grouped(number as u64)) }
}

/// The type of a message.
pub(crate) fn kind(message: &Transfer) -> String {
    excerpt(message.kind().unwrap_or("(no type)").as_bytes(), WORD_CHARS)
}

/// The beginning of a JSON value.
pub(crate) fn json(value: &Json) -> Piece {
    Piece::Value { value: clip(&value.to_string(), WORD_CHARS) }
}

/// The key of a request to a service.
pub(crate) fn key(access: &Access<'_>) -> Piece {
    json(&access.request.field("key").unwrap_or_default())
}

/// The value that a request to a service read or wrote.
pub(crate) fn value(access: &Access<'_>) -> Piece {
    json(&access.value().unwrap_or_default())
}

/// That value, unless it is too long. The beginnings of two long values rarely differ.
pub(crate) fn short_value(access: &Access<'_>) -> Option<Text> {
    let value = access.value().unwrap_or_default();
    (value.to_string().chars().count() <= WORD_CHARS).then(|| json(&value).into())
}

/// The beginning of a text, escaped.
pub(crate) fn clip(text: &str, limit_chars: usize) -> String {
    match text.char_indices().nth(limit_chars) {
        Some((end, _)) => format!("{}…", escape(&text[..end])),
        None => escape(text).into_owned(),
    }
}

/// `error 11 ("no quorum")`.
pub(crate) fn error(reply: &Transfer) -> String {
    let text = reply.field("text").and_then(|text| Some(clip(text.as_str()?.lines().next()?, 80)));
    let text = text.map(|text| format!(" (\"{text}\")")).unwrap_or_default();
    match reply.error_code() {
        Some(code) => format!("error {}{text}", code.0),
        None => format!("an error without a `code`{text}"),
    }
}

/// Why a message did not arrive, to follow "was": `dropped by the partition`.
pub(crate) fn fate(message: &Transfer) -> String {
    let dest = escape(message.dest.as_str());
    match message.loss().map(|(_, reason)| reason) {
        None if message.is_cut_off => "not analyzed further".to_owned(),
        None => "still in flight".to_owned(),
        Some(DropReason::Partition) => "dropped by the partition".to_owned(),
        Some(DropReason::Loss) => "dropped by the network".to_owned(),
        Some(DropReason::DeadHost) => format!("dropped because {dest} was down"),
        Some(DropReason::RemovedHost) => "dropped because its receiver had left".to_owned(),
        Some(DropReason::Unread) => format!("never read by {dest}"),
        Some(reason) => format!("dropped ({})", clip(&reason.to_string(), WORD_CHARS)),
    }
}

/// The fate of several messages, none of which arrived in time.
pub(crate) fn common_fate(messages: &[&Transfer]) -> String {
    match &tally(&mut messages.iter().map(|message| fate(message)))[..] {
        [(fate, _)] => fate.clone(),
        _ if messages.iter().all(|message| message.loss().is_some()) => "dropped".to_owned(),
        _ => "dropped or still in flight".to_owned(),
    }
}

/// `was killed` or `exited`.
pub(crate) fn crashed(incident: &Incident) -> &'static str {
    if incident.event == HostEvent::Killed { "was killed" } else { "exited" }
}

pub(crate) fn seconds(time: Time) -> Piece {
    Piece::At { time_ns: time.as_ns(), text: format!("{:.3} s", time.as_ns() as f64 / 1e9) }
}

pub(crate) fn duration(duration: Duration) -> String {
    format!("{:.3} s", duration.as_secs_f64())
}

/// How often each text occurs: the most frequent first, and otherwise in order of appearance.
pub(crate) fn tally(texts: &mut dyn Iterator<Item = String>) -> Vec<(String, u64)> {
    let mut indices: FxHashMap<String, usize> = FxHashMap::default();
    let mut counts: Vec<(String, u64)> = Vec::new();
    for text in texts {
        let index = *indices.entry(text).or_insert_with_key(|text| {
            counts.push((text.clone(), 0));
            counts.len() - 1
        });
        counts[index].1 += 1;
    }
    counts.compact_sort_by_key(|(_, count)| std::cmp::Reverse(*count));
    counts
}

/// The most frequent types among messages: ``52 `ping` and 50 `ping_ok` messages``.
pub(crate) fn message_counts(messages: &[&Transfer]) -> Text {
    const MAX_KINDS: usize = 3;
    let mut kinds = tally(&mut messages.iter().map(|message| format!("`{}`", kind(message))));
    if kinds.len() > MAX_KINDS {
        let rest = kinds.split_off(MAX_KINDS).iter().map(|(_, count)| count).sum();
        kinds.push(("other".to_owned(), rest));
    }
    let parts = kinds.iter().map(|(kind, count)| text!("{} {kind}", grouped(*count)));
    text!("{} {}", and(parts.collect()), if messages.len() == 1 { "message" } else { "messages" })
}
