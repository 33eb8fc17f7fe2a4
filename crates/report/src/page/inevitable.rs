//! The part of the run page that shows when the failure of a shrunk run became inevitable. Only
//! the runs of earlier versions have that file.

use std::path::Path;

use glomers_check::CompactSort;
use glomers_store::run_directory::{files, reading};
use serde::Deserialize;

/// The file is untrusted. Those that Glomers wrote are far smaller.
const MAX_BYTES: u64 = 1 << 20;
/// How many lines the page shows.
const MAX_LINES: usize = 200;

/// The share of runs that fail after each moment, and the faults between the moments.
pub(super) struct InevitabilityView {
    pub(super) sentence: String,
    /// The number of runs per moment.
    pub(super) tries: u64,
    pub(super) moments: Vec<Moment>,
}

/// A moment that was tried, or a fault.
pub(super) struct Moment {
    pub(super) time: String,
    /// Where the moment is in the drawing.
    pub(super) link: Option<String>,
    /// How many runs failed; `None` for a fault.
    pub(super) failed: Option<u64>,
    pub(super) event: String,
    pub(super) is_turning: bool,
}

impl InevitabilityView {
    /// Reads the result of `glomers shrink` from a run directory. `nodes` are the run's nodes, or
    /// `None` if there is no journal and so no drawing to link to.
    pub(super) fn read(directory: &Path, nodes: Option<&[String]>) -> Option<Self> {
        let text = reading::read_text(&directory.join(files::INEVITABLE), MAX_BYTES).ok()?;
        let found: Inevitability = serde_json::from_str(&text).ok()?;
        let tries = found.tries.max(1);
        let turning_point = found.turning_point();
        let moment = |time_ns: u64, failed: Option<u64>, event: &str| Moment {
            time: seconds(time_ns),
            link: nodes.map(|_| format!("#t{time_ns}")),
            failed: failed.map(|failed| failed.min(tries)),
            event: event.to_owned(),
            is_turning: false,
        };
        let tried = |point: &Point| Moment {
            is_turning: turning_point == Some(point),
            ..moment(point.time_ns, Some(point.failed), point.event())
        };
        let faults = found
            .faults
            .iter()
            .map(|fault| (fault.time_ns, moment(fault.time_ns, None, &fault.statement)));
        let mut points = found.points.iter().map(|point| (point.time_ns, tried(point)));
        // The beginning comes first, and a fault comes before a moment with the same time.
        let mut moments: Vec<(u64, Moment)> =
            points.next().into_iter().chain(faults).chain(points).collect();
        moments.compact_sort_by_key(|(time_ns, _)| *time_ns);
        Some(Self {
            sentence: found.sentence(),
            tries,
            moments: moments.into_iter().take(MAX_LINES).map(|(_, moment)| moment).collect(),
        })
    }
}

/// `inevitable.json`: the probability of the failure after each of several moments.
#[derive(Deserialize)]
struct Inevitability {
    /// How many runs tried each moment.
    tries: u64,
    points: Vec<Point>,
    #[serde(default)]
    faults: Vec<Fault>,
}

/// How many runs still failed after following the failed run up to a moment.
#[derive(PartialEq, Deserialize)]
struct Point {
    time_ns: u64,
    /// `None` for the first point, which precedes all events.
    event: Option<String>,
    failed: u64,
}

/// A fault of the failed run, as a statement of a script.
#[derive(Deserialize)]
struct Fault {
    time_ns: u64,
    statement: String,
}

impl Inevitability {
    /// The first point at which the share of failures rose most. `None` if it never rose: then the
    /// operations alone cause the failure.
    fn turning_point(&self) -> Option<&Point> {
        let rise = |pair: &&[Point]| pair[1].failed.saturating_sub(pair[0].failed);
        let steepest = self.points.windows(2).rev().max_by_key(rise)?;
        (rise(&steepest) > 0).then(|| &steepest[1])
    }

    fn sentence(&self) -> String {
        match self.turning_point() {
            None => format!(
                "The failure is inevitable from the start: without faults and with new delays, {} \
                 of {} runs fail.",
                self.points.first().map_or(0, |point| point.failed),
                self.tries
            ),
            Some(point) => {
                let time = seconds(point.time_ns);
                format!("The failure became inevitable at {time}: {}.", point.event())
            }
        }
    }
}

impl Point {
    fn event(&self) -> &str {
        self.event.as_deref().unwrap_or("before the first message")
    }
}

fn seconds(time_ns: u64) -> String {
    format!("{:.6} s", time_ns as f64 / 1e9)
}
