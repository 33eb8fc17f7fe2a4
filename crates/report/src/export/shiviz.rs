//! Events with vector clocks, for ShiViz: what each host sent and received, and what happened to
//! it.
//!
//! The first line is the regular expression that parses the events. The second would be the
//! delimiter between executions. ShiViz reads both from the file.

use std::collections::BTreeMap;
use std::io::{self, Write};

use glomers_protocol::NodeId;
use glomers_store::run_directory::journal::Passes;
use glomers_trace::{Event, EventKind, HostEvent, VectorClocks};
use rustc_hash::FxHashMap;

use super::{kind_of, shown};

/// The most events that are written. A browser can't draw more.
const MAX_EVENTS: usize = 100_000;
/// The maximum length of a body in an event, in characters.
const MAX_BODY: usize = 300;

/// The pattern of every line after the second. `.` matches any character but a line break.
const PATTERN: &str = r"(?<date>\d+\.\d{9}) (?<host>\S+) (?<clock>\{[^{}]*\}) (?<event>.*)";

/// Writes the events; returns a sentence about what is left out.
pub(super) fn write(journal: &Passes<'_>, out: &mut impl Write) -> io::Result<Option<String>> {
    // A message's loss is noted on its send event, where a reader looks for it.
    let loss = |event: Event| event.loss().map(|(message, why)| (message.number, why.to_string()));
    let losses: FxHashMap<u64, String> = journal.events().filter_map(loss).collect();
    let (mut clocks, mut count) = (VectorClocks::default(), 0);
    writeln!(out, "{PATTERN}\n")?;
    for event in journal.events() {
        let Some((host, text)) = event.host().zip(describe(&event, &losses)) else { continue };
        let clock = clocks.observe(&event).into_iter().flatten();
        let clock: BTreeMap<String, &u64> =
            clock.map(|(host, count)| (name(host), count)).collect();
        let (clock, time_ns) = (serde_json::to_string(&clock)?, event.position.world_time.as_ns());
        let (seconds, rest_ns) = (time_ns / 1_000_000_000, time_ns % 1_000_000_000);
        writeln!(out, "{seconds}.{rest_ns:09} {} {clock} {text}", name(host))?;
        count += 1;
        if count >= MAX_EVENTS {
            let time_s = time_ns as f64 / 1e9;
            return Ok(Some(format!(
                "only the first {MAX_EVENTS} events (up to {time_s:.3} s) were exported, because \
                 ShiViz can't display more."
            )));
        }
    }
    Ok(None)
}

/// The text of an event. `None` if the event is not exported.
fn describe(event: &Event, losses: &FxHashMap<u64, String>) -> Option<String> {
    Some(match &event.kind {
        EventKind::Sent(message) => {
            let loss =
                losses.get(&message.number).map(|why| format!(" (lost: {})", shown(why, MAX_BODY)));
            let (kind, dest, loss) =
                (kind_of(message), name(&message.dest), loss.unwrap_or_default());
            format!("sends {kind} to {dest}{loss}: {}", shown(&message.body, MAX_BODY))
        }
        EventKind::Delivered { message, .. } => {
            format!("receives {} from {}", kind_of(message), name(&message.src))
        }
        EventKind::Host(_, HostEvent::Killed) => "is killed".to_owned(),
        EventKind::Host(_, HostEvent::Paused) => "is paused".to_owned(),
        EventKind::Host(_, HostEvent::Resumed) => "resumes".to_owned(),
        EventKind::Host(_, HostEvent::Exited(text) | HostEvent::Violation(text)) => {
            shown(text, MAX_BODY)
        }
        _ => return None,
    })
}

/// The name of a host, as one word without the braces that end a clock.
fn name(host: &NodeId) -> String {
    let word = host
        .as_str()
        .chars()
        .map(|character| {
            let is_kept =
                !character.is_whitespace() && !character.is_control() && !"{}".contains(character);
            if is_kept { character } else { '_' }
        })
        .take(80)
        .collect::<String>();
    if word.is_empty() { "_".to_owned() } else { word }
}
