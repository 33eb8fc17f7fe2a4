//! The timeline of a run, as the page's script reads it.
//!
//! The first line is JSON, with the `hosts`, `notes` on what is lacking, the index of the row to
//! `focus` on, and whether the run `is_compared`. Each further line is a row, with tabs between its
//! time in microseconds, kind, host, peer, mark and text.

use std::collections::BTreeMap;
use std::fmt::Write;
use std::io;
use std::path::Path;

use glomers_protocol::NodeId;
use glomers_protocol::text::{escape, shorten};
use glomers_store::run_directory::timeline::Timeline;
use glomers_store::summary::RunSummary;
use glomers_trace::rows::{Mark, Row, RowKind, microseconds};
use serde_json::json;

/// How much a browser is given.
const MAX_ROWS: usize = 1_200_000;
const MAX_BYTES: usize = 192 << 20;
const MAX_CHARS: usize = 2_000;
/// How many rows are considered for a single file, and how much of the end of all logs.
const MAX_NEAREST: usize = 30_000;
const NEAREST_LOG_BYTES: u64 = 16 << 20;

pub(crate) struct PageRows {
    timeline: Timeline,
    /// The time of the first fault that the report needs, or else of its last step.
    focus_us: Option<i64>,
    /// The times of the report's steps.
    steps_us: Vec<i64>,
    pub(super) notes: Vec<String>,
}

/// Rows in order, each with its distance from the failure.
#[derive(Default)]
pub(super) struct Nearest {
    pub(super) rows: Vec<(u64, Row)>,
    pub(super) total: usize,
}

/// The lines of rows, and the index of the first one at the focus.
#[derive(Default)]
struct Body {
    text: String,
    focus: Option<usize>,
    is_cut: bool,
}

impl PageRows {
    pub(crate) fn of(directory: &Path, summary: &RunSummary) -> Self {
        let steps = summary.trail.as_ref().map_or(&[][..], |trail| &trail.steps);
        let focus = steps.iter().find(|it| it.is_fault() && it.is_essential()).or(steps.last());
        Self {
            timeline: Timeline::of(directory),
            focus_us: focus.map(|step| microseconds(step.time)),
            steps_us: steps.iter().map(|step| microseconds(step.time)).collect(),
            notes: Vec::new(),
        }
    }

    /// Encodes all rows, with their payloads.
    #[cfg(unix)]
    pub(crate) fn encode_all(mut self) -> io::Result<String> {
        let mut body = Body::default();
        self.notes = self.timeline.read(&mut |rows| body = self.body(rows))?;
        Ok(self.with_header(body))
    }

    pub(super) fn encode(&self, nearest: &Nearest) -> String {
        let mut body = self.body(&mut nearest.rows.iter().map(|(_, row)| row.clone()));
        body.is_cut |= nearest.rows.len() < nearest.total;
        self.with_header(body)
    }

    /// The faults, and the rows that are nearest to the report's steps, or else to the end.
    pub(super) fn nearest(&mut self, has_payloads: bool) -> io::Result<Nearest> {
        self.timeline.log_bytes = NEAREST_LOG_BYTES / self.timeline.hosts().len().max(1) as u64;
        let (mut nearest, mut untimed) = (Nearest::default(), BTreeMap::<_, Vec<Row>>::new());
        self.notes = self.timeline.read(&mut |rows| {
            for row in rows {
                nearest.total += 1;
                let row = if has_payloads { row } else { row.without_payload() };
                let Some(time_us) = row.time_us else {
                    let lines = untimed.entry(row.host.clone()).or_default();
                    lines.push(row);
                    lines.drain(..lines.len() / MAX_NEAREST * (MAX_NEAREST / 2));
                    continue;
                };
                let is_rare = row.kind != RowKind::Log && !row.kind.is_traffic();
                let distance = self.steps_us.iter().map(|it| it.abs_diff(time_us)).min();
                nearest.add(
                    if is_rare { 0 } else { distance.unwrap_or(time_us.abs_diff(i64::MAX)) },
                    row,
                );
            }
        })?;
        for lines in untimed.into_values() {
            (1..=lines.len() as u64)
                .rev()
                .zip(lines)
                .for_each(|(distance, row)| nearest.add(distance, row));
        }
        Ok(nearest)
    }

    fn body(&self, rows: &mut dyn Iterator<Item = Row>) -> Body {
        let mut body = Body::default();
        for (index, row) in rows.enumerate() {
            body.is_cut = index == MAX_ROWS || body.text.len() > MAX_BYTES;
            if body.is_cut {
                break;
            }
            // Rows and steps round their times differently.
            let offset_us =
                row.time_us.zip(self.focus_us).map(|(time, focus)| time.saturating_sub(focus));
            if matches!(
                (offset_us, body.focus, row.kind),
                (Some(-1..), None, _) | (Some(-1..=1), _, RowKind::Fault)
            ) {
                body.focus = Some(index);
            }
            let time = row.time_us.map(|time_us| time_us.to_string()).unwrap_or_default();
            let [host, peer] =
                [&row.host, &row.peer].map(|it| escape(it.as_ref().map_or("", NodeId::as_str)));
            let (kind, mark) = (row.kind.name(), row.mark.map_or("", Mark::name));
            let text = shorten(&row.text, MAX_CHARS);
            let _ = writeln!(body.text, "{time}\t{kind}\t{host}\t{peer}\t{mark}\t{text}");
        }
        body
    }

    fn with_header(&self, Body { mut text, focus, is_cut }: Body) -> String {
        let cut =
            is_cut.then_some("Not all lines fit into this page. `glomers logs` prints them all.");
        let header = json!({
            "hosts": Vec::from_iter(self.timeline.hosts().iter().map(|host| escape(host.as_str()))),
            "notes": Vec::from_iter(self.notes.iter().map(String::as_str).chain(cut)),
            "focus": focus,
            "is_compared": self.timeline.without_faults.is_some(),
        });
        text.insert_str(0, &format!("{header}\n"));
        text
    }
}

impl Nearest {
    fn add(&mut self, distance: u64, row: Row) {
        self.rows.push((distance, row));
        if self.rows.len() == 2 * MAX_NEAREST {
            self.halve();
        }
    }

    /// Keeps the nearer half of the rows, and among equals the later ones.
    pub(super) fn halve(&mut self) {
        let mut distances: Vec<u64> = self.rows.iter().map(|(distance, _)| *distance).collect();
        let (_, &mut limit, farther) = distances.select_nth_unstable(self.rows.len() / 2);
        let mut ties = 0..=farther.iter().filter(|distance| **distance == limit).count();
        self.rows.retain(|(distance, _)| {
            *distance < limit || (*distance == limit && ties.next().is_none())
        });
    }
}
