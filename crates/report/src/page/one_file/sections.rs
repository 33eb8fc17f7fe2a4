//! The data of a run that is embedded in its page. If not everything fits, the parts nearest in
//! time to the verdict's operations and messages are kept.

use std::io::{self, Write};
use std::path::Path;

use base64::Engine;
use base64::prelude::BASE64_STANDARD;
use flate2::Compression;
use flate2::write::DeflateEncoder;
use glomers_store::run_directory::journal::Journal;
use glomers_store::run_directory::{files, reading};
use glomers_store::summary::RunSummary;
use glomers_trace::{EventKind, Reader};
use glomers_world::journal::Record;
use serde_json::json;

use crate::escape::shortened;
use crate::page::columns::nearest::{Moments, limit};
use crate::page::columns::{Columns, read_columns};
use crate::page::history::{Values, history_line};
use crate::page::rows::PageRows;
use crate::pictures::axis::grouped;

/// The maximum number of bodies and of history entries that are considered, and the approximate
/// limit in bytes for each.
const MAX_LINES: usize = 60_000;
const MAX_BYTES: usize = 48 << 20;
/// The maximum length of a body, in characters.
const MAX_BODY: usize = 4000;
/// The maximum size of the results, in bytes before they are deflated.
const MAX_RESULTS: u64 = 8 << 20;

/// The data that is embedded in a page.
#[derive(Default)]
pub(super) struct Sections {
    /// The remaining room, in bytes of base64.
    room: usize,
    pub(super) parts: Vec<(&'static str, String)>,
    pub(super) left_out: Vec<String>,
}

/// Lines, each with its distance in time from the nearest important moment.
#[derive(Default)]
struct Lines {
    lines: Vec<(u64, Box<str>)>,
    bytes: usize,
    total: usize,
}

impl Lines {
    /// Adds a line if it is near enough. `line` is only called in that case.
    fn add(&mut self, distance_ns: u64, limit_ns: u64, line: impl FnOnce() -> String) {
        self.total += 1;
        if distance_ns <= limit_ns && self.bytes < MAX_BYTES && self.lines.len() < 2 * MAX_LINES {
            let line = line();
            self.bytes += line.len();
            self.lines.push((distance_ns, line.into()));
        }
    }
}

impl Sections {
    /// Reads as much of a run as fits into `room` bytes of base64.
    pub(super) fn read(directory: &Path, room: usize, has_payloads: bool) -> io::Result<Self> {
        let mut sections = Self { room, ..Self::default() };
        let summary = RunSummary::read(directory);
        let journal = Journal::open(directory)?;
        let mut columns = read_columns(&journal);
        let steps = summary.trail.iter().flat_map(|trail| &trail.steps);
        let messages: Vec<u64> = steps.flat_map(|step| &step.messages).copied().collect();
        let findings = summary.headline.iter().chain(&summary.findings);
        let operations: Vec<u64> =
            findings.flat_map(|finding| &finding.operations).copied().collect();
        let moments = columns.moments(&messages, &operations);
        // The columns already report any damage to the journal.
        let ([history, values, bodies], _) =
            journal.read(|journal| lines(journal.records(), &columns, &moments));
        sections.add_columns(&mut columns, &moments);
        sections.add_lines("history", 0.3, &history, ["", "", ""], "history entries");
        sections.add_values(&values);
        sections.add_results(directory);
        sections.add_lines("bodies", 0.7, &bodies, ["[", ",", "]"], "message bodies");
        sections.add_rows(directory, &summary, has_payloads)?;
        Ok(sections)
    }

    /// How many deflated bytes a share of the room holds.
    fn share(&self, share: f64) -> usize {
        (self.room as f64 * share * 0.75) as usize
    }

    fn add(&mut self, name: &'static str, deflated: &[u8]) {
        let text = BASE64_STANDARD.encode(deflated);
        self.room = self.room.saturating_sub(text.len());
        self.parts.push((name, text));
    }

    fn add_columns(&mut self, columns: &mut Columns, moments: &Moments) {
        let room = self.share(0.5);
        let [messages, operations] = columns.counts();
        let mut deflated = deflate(&columns.pack());
        for _ in 0..8 {
            if deflated.len() <= room {
                break;
            }
            columns.keep_nearest(0.9 * room as f64 / deflated.len() as f64, moments);
            deflated = deflate(&columns.pack());
        }
        // Only a run with thousands of hosts or of events gets here.
        if deflated.len() > self.share(0.9) {
            self.left_out.push("the drawing".to_owned());
            return;
        }
        let [shown_messages, shown_operations] = columns.counts();
        self.note_of("messages", shown_messages, messages + columns.omitted_messages() as usize);
        self.note_of("operations in the drawing", shown_operations, operations);
        self.add("columns", &deflated);
    }

    fn note_of(&mut self, what: &str, shown: usize, all: usize) {
        if shown < all {
            let [missing, all] = [all - shown, all].map(|count| grouped(count as f64));
            self.left_out.push(format!("{missing} of {all} {what}"));
        }
    }

    /// Adds the nearest lines that fit into a share of the room, in their original order.
    fn add_lines(
        &mut self,
        name: &'static str,
        share: f64,
        lines: &Lines,
        [before, between, after]: [&str; 3],
        what: &str,
    ) {
        let room = self.share(share);
        let mut count = lines.lines.len();
        let mut shown = 0;
        let mut deflated = Vec::new();
        for _ in 0..8 {
            let mut distances: Vec<u64> =
                lines.lines.iter().map(|(distance_ns, _)| *distance_ns).collect();
            let limit_ns = match count {
                _ if count >= distances.len() => u64::MAX,
                0 => break,
                _ => *distances.select_nth_unstable(count - 1).1,
            };
            let near: Vec<&str> = lines
                .lines
                .iter()
                .filter(|(distance_ns, _)| *distance_ns <= limit_ns)
                .map(|(_, line)| &**line)
                .collect();
            let joined = near.iter().flat_map(|line| [between, line]).skip(1);
            deflated = deflate_all([before].into_iter().chain(joined).chain([after]));
            if deflated.len() <= room {
                shown = near.len();
                break;
            }
            count = (count as f64 * 0.9 * room as f64 / deflated.len() as f64) as usize;
        }
        self.note_of(what, shown, lines.total);
        // Add the section even if the run has no lines. Without it, the page would say that they
        // did not fit.
        if shown > 0 || lines.total == 0 {
            self.add(name, &deflated);
        }
    }

    /// Adds the history with full values, from which the checker views are built. It is all or
    /// nothing, since a partial history would make the views wrong.
    fn add_values(&mut self, values: &Lines) {
        let deflated = deflate_all(values.lines.iter().map(|(_, line)| &**line));
        if values.lines.len() == values.total && deflated.len() <= self.share(0.4) {
            self.add("values", &deflated);
        } else {
            self.left_out.push("the history's full values and the checker's view".to_owned());
        }
    }

    fn add_results(&mut self, directory: &Path) {
        let results = reading::read_text(&directory.join(files::RESULTS_JSON), MAX_RESULTS);
        let deflated = results.map(|text| deflate(text.as_bytes()));
        match deflated {
            Ok(deflated) if deflated.len() <= self.share(0.3) => self.add("results", &deflated),
            _ => self.left_out.push(files::RESULTS_JSON.to_owned()),
        }
    }

    /// Adds the rows of the timeline that are nearest to the failure.
    fn add_rows(
        &mut self,
        directory: &Path,
        summary: &RunSummary,
        has_payloads: bool,
    ) -> io::Result<()> {
        let mut rows = PageRows::of(directory, summary);
        let mut nearest = rows.nearest(has_payloads)?;
        if !has_payloads && directory.join(files::PAYLOADS).exists() {
            let note = "This file omits the content of the traffic, which may hold passwords. \
                `glomers serve` shows it.";
            rows.notes.push(note.to_owned());
        }
        loop {
            let deflated = deflate(rows.encode(&nearest).as_bytes());
            if deflated.len() <= self.share(0.9) || nearest.rows.is_empty() {
                self.add("rows", &deflated);
                self.note_of("lines of logs and traffic", nearest.rows.len(), nearest.total);
                return Ok(());
            }
            nearest.halve();
        }
    }
}

/// The history as text, the history with full values, and the message bodies, in one pass over the
/// journal.
fn lines(
    records: impl Iterator<Item = Record>,
    columns: &Columns,
    moments: &Moments,
) -> [Lines; 3] {
    let [mut history, mut values, mut bodies] = <[Lines; 3]>::default();
    let body_limit_ns = limit(columns.sendings().map(|(_, time_ns)| time_ns), MAX_LINES, moments);
    let entry_limit_ns = limit(columns.beginnings(), MAX_LINES / 2, moments);
    for event in Reader::without_fates().events(records) {
        let distance_ns = moments.distance_ns(event.position.world_time.as_ns());
        match event.kind {
            EventKind::Sent(message) => bodies.add(distance_ns, body_limit_ns, || {
                let mut line =
                    vec![json!(message.number), json!(shortened(&message.body, MAX_BODY))];
                let claimed_src = message.claimed_src.iter();
                line.extend(claimed_src.map(|name| json!(shortened(name.as_str(), MAX_BODY))));
                json!(line).to_string()
            }),
            EventKind::Operation(operation) => {
                history.add(distance_ns, entry_limit_ns, || {
                    history_line(&operation, Values::JsonText)
                });
                values.add(distance_ns, entry_limit_ns, || history_line(&operation, Values::Json));
            }
            _ => {}
        }
    }
    [history, values, bodies]
}

fn deflate(bytes: &[u8]) -> Vec<u8> {
    deflate_all([bytes])
}

/// Deflates the concatenation of `pieces` without holding it in memory.
fn deflate_all(pieces: impl IntoIterator<Item = impl AsRef<[u8]>>) -> Vec<u8> {
    let mut encoder = DeflateEncoder::new(Vec::new(), Compression::default());
    let written = pieces.into_iter().try_for_each(|piece| encoder.write_all(piece.as_ref()));
    written.and_then(|()| encoder.finish()).expect("memory can be written")
}

#[cfg(test)]
mod tests {
    use super::*;

    fn sections(room: usize, lines: &Lines) -> Sections {
        let mut sections = Sections { room, ..Sections::default() };
        sections.add_lines("history", 1.0, lines, ["", "", ""], "history entries");
        sections
    }

    #[test]
    fn the_nearest_lines_are_kept_and_the_rest_are_counted() {
        let mut lines = Lines::default();
        for number in 0_u64..5000 {
            // These lines hardly compress.
            let text = format!("{:x}\n", number.wrapping_mul(0x9e37_79b9_7f4a_7c15));
            lines.add(number.abs_diff(2500), u64::MAX, || text);
        }
        let all = sections(1 << 20, &lines);
        assert_eq!((all.parts.len(), all.left_out.len()), (1, 0));
        let some = sections(20_000, &lines);
        let size = some.parts[0].1.len();
        assert!((10_000..=20_000).contains(&size), "{size}");
        assert_eq!(some.room, 20_000 - size);
        assert!(some.left_out[0].ends_with(" of 5,000 history entries"), "{:?}", some.left_out);
        let without_any = sections(1 << 20, &Lines::default());
        assert_eq!((without_any.parts.len(), without_any.left_out.len()), (1, 0));
        let none = sections(0, &lines);
        assert_eq!(
            (none.parts.len(), &none.left_out[0][..]),
            (0, "5,000 of 5,000 history entries")
        );
    }
}
