//! Selects lines from the logs of servers, as steps of a trail. A log is not interpreted: the
//! selection depends only on the times of the lines, and on which of them repeat.

use std::io::BufRead;
use std::ops::RangeInclusive;
use std::time::Duration;

use glomers_check::{Piece, text};
use glomers_node::Time;
use glomers_protocol::NodeId;
use rustc_hash::FxHashSet;

use super::step::Step;
use super::wording::{clip, name};
use crate::trace::Position;

/// How much of a line a step quotes, in characters.
const LINE_CHARS: usize = 110;
/// Lines are compared by this many of their words.
const SHAPE_WORDS: usize = 12;
/// The maximum number of different lines that are considered.
const MAX_SHAPES: usize = 10_000;
/// A server's own timestamp must begin within this many bytes of a line.
const TIMESTAMP_BYTES: usize = 48;

/// The logs that can add steps to a trail.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct LogSources {
    /// The most relevant first.
    pub(super) nodes: Vec<NodeId>,
    /// When the first operation could start, on the clock of the logs' timestamps.
    pub(super) origin: Time,
}

/// A step for each line that a node logged in a period, except for lines that differ from an
/// earlier one only in words with digits. The steps have no sequence numbers yet.
pub(super) fn steps_of_log(
    node: &NodeId,
    log: &mut dyn BufRead,
    origin: Time,
    period: &RangeInclusive<Time>,
) -> Vec<Step> {
    let mut shapes: FxHashSet<String> = FxHashSet::default();
    let mut steps = Vec::new();
    for line in log.split(b'\n').map_while(Result::ok) {
        let line = String::from_utf8_lossy(&line);
        let Some((world_time, text)) = parse(&line).filter(|(time, _)| *time > origin) else {
            continue;
        };
        let time = Time::ZERO + world_time.since(origin);
        if time > *period.end() || shapes.len() == MAX_SHAPES {
            break;
        }
        let text = without_timestamp(text);
        let is_word = |word: &&str| !word.contains(|character: char| character.is_ascii_digit());
        let shape: String = text.split([' ', ',']).filter(is_word).take(SHAPE_WORDS).collect();
        if period.contains(&time) && !shape.is_empty() && shapes.insert(shape) {
            let value = clip(&text, LINE_CHARS);
            let text = text!("{} logs {}", name(node), Piece::Value { value });
            steps.push(Step::event(Position { sequence: 0, time, world_time }, Some(node), text));
        }
    }
    steps
}

/// The time and the text of a line such as `[1.250000] text`.
fn parse(line: &str) -> Option<(Time, &str)> {
    let (stamp, text) = line.strip_prefix('[')?.split_once("] ")?;
    let (seconds, microseconds) = stamp.split_once('.')?;
    let microseconds = seconds.parse::<u32>().ok().map(u64::from)? * 1_000_000
        + microseconds.parse::<u32>().ok().map(u64::from)?;
    Some((Time::ZERO + Duration::from_micros(microseconds), text))
}

/// Removes the beginning of a line up to the server's own time of day, which only takes room. The
/// server's name in brackets stays.
fn without_timestamp(text: &str) -> String {
    let name_end = text.find("] ").filter(|_| text.starts_with('[')).map_or(0, |end| end + 2);
    let (server, rest) = text.split_at(name_end);
    let is_time = |window: &[u8]| {
        let matches = |(byte, pattern): (&u8, &u8)| match pattern {
            b'0' => byte.is_ascii_digit(),
            _ => byte == pattern,
        };
        window.iter().zip(b"00:00:00").all(matches)
    };
    let start = rest.as_bytes().windows(8).take(TIMESTAMP_BYTES).position(is_time);
    let message = start.and_then(|start| rest[start..].split_once([' ', ',']));
    format!("{server}{}", message.map_or(rest, |(_, message)| message).trim())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_server_s_own_timestamp_is_removed() {
        for (line, expected) in [
            ("[etcd] raft2026/01/01 00:00:03 INFO: elected", "[etcd] INFO: elected"),
            ("[redis] 12:M 01 Jan 2026 00:00:03.120 # Lost replica", "[redis] # Lost replica"),
            (r#"[a] {"ts":"2026-01-01T00:00:03.1Z","msg":"é"}"#, r#"[a] "msg":"é"}"#),
            ("no time: 12:30", "no time: 12:30"),
            ("[a] up since 00:00:03", "[a] up since 00:00:03"),
        ] {
            assert_eq!(without_timestamp(line), expected);
        }
    }
}
