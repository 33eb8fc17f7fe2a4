//! `--budget`: a sweep that ends after some time, instead of after its last seed.
//!
//! No seed starts after that time. The running ones are abandoned as soon as none has a suspect,
//! and at the latest after a grace period.

use std::ops::Range;
use std::sync::Arc;
use std::sync::mpsc::{self, RecvTimeoutError, Sender};
use std::thread;
use std::time::Duration;

use glomers_platform::clock::Stopwatch;
use glomers_platform::shell;
use glomers_protocol::text::{count, escape_lines};
use glomers_run::cancel::Cancel;
use glomers_search::sweep::backlog::Backlog;

use crate::cli::terminal::search::rough_time;

/// The end of a range such as `100..`.
pub(super) const NO_END: u64 = u64::MAX;
/// How often the grace period checks whether a suspect is left.
const POLL_INTERVAL: Duration = Duration::from_millis(100);

/// The real time that a sweep may take.
#[derive(Clone, Copy)]
pub(super) struct Budget {
    limit: Duration,
    stopwatch: Stopwatch,
}

impl Budget {
    pub(super) fn start(limit: Duration) -> Self {
        Self { limit, stopwatch: Stopwatch::start() }
    }

    pub(super) fn left(self) -> Duration {
        self.limit.saturating_sub(self.stopwatch.elapsed())
    }

    /// Whether the running seeds have to be abandoned. Most suspects are harmless, so without the
    /// grace period, a correct service would often get no verdict.
    pub(super) fn is_over(self, backlog: &Backlog) -> bool {
        self.left().is_zero() && (self.overrun() >= self.limit / 2 || !backlog.has_suspects())
    }

    pub(super) fn overrun(self) -> Duration {
        self.stopwatch.elapsed().saturating_sub(self.limit)
    }

    /// Cancels `runs` when the budget is over, unless the deadline is dropped before.
    pub(super) fn enforce(self, runs: &Cancel, backlog: &Arc<Backlog>) -> Deadline {
        let (runs, backlog) = (runs.clone(), Arc::clone(backlog));
        let (timer, dropped) = mpsc::channel();
        // Without this thread, the sweep ends with its first result after the deadline.
        let _ = thread::Builder::new().name("deadline".to_owned()).spawn(move || {
            while !self.is_over(&backlog) {
                let wait = self.left().max(POLL_INTERVAL);
                if dropped.recv_timeout(wait) != Err(RecvTimeoutError::Timeout) {
                    return;
                }
            }
            runs.cancel();
        });
        Deadline { overrun: self.overrun(), _timer: timer }
    }
}

/// The end of a budget that is being enforced.
pub(super) struct Deadline {
    /// How long after that end the enforcement began.
    pub(super) overrun: Duration,
    _timer: Sender<()>,
}

/// How a budget has ended a sweep.
#[derive(Clone, Copy)]
pub(super) struct Expiry {
    /// As in [`Deadline`].
    pub(super) overrun: Duration,
    /// How long after the end of the budget the last seed ended.
    pub(super) total_overrun: Duration,
    /// Whether the first seed without a result was running.
    pub(super) has_abandoned_seed: bool,
    /// Whether the texts name seeds, or else faults.
    pub(super) shows_seeds: bool,
}

impl Expiry {
    /// `next` is the first seed without a result.
    pub(super) fn describe(self, next: u64) -> String {
        let excess = rough_time(self.total_overrun);
        let (unit, preparation) =
            if self.shows_seeds { ("seed", "the probe") } else { ("fault", "its plan") };
        let mut text = match (self.overrun.as_secs(), self.total_overrun.as_secs()) {
            (0, 0) => "The budget is used.\n".to_owned(),
            (0, _) => format!("The budget is used, and the last {unit}s took {excess} more.\n"),
            _ => format!(
                "The sweep exceeded its budget by {excess}, because it always waits for \
                 {preparation}\nand for its first {unit} or finding.\n"
            ),
        };
        if self.has_abandoned_seed && self.shows_seeds {
            text += &format!("Seed {next} was abandoned, and has no result.\n");
        } else if self.has_abandoned_seed {
            text += "The next fault was abandoned, and has no result.\n";
        }
        text
    }

    /// Why a sweep has no verdict, if its budget has ended this many seeds too soon.
    pub(super) fn shortfall(self, seeds: u64) -> Option<String> {
        let (unit, failures) = if self.shows_seeds {
            ("more seed", "failure of the probe is judged")
        } else {
            ("more fault", "earlier failure is checked")
        };
        (seeds > 0).then(|| {
            format!(
                "A verdict needs {}, so that each write has had one fault, and each \
                 {failures}.\n\n",
                count(seeds, unit)
            )
        })
    }

    /// How to run the `rest` of the seeds. A file of results already has those before them.
    pub(super) fn continuation(self, argv: &[String], rest: &Range<u64>, has_file: bool) -> String {
        let start = rest.start;
        let seeds = if rest.end == NO_END { format!("{start}..") } else { format!("{rest:?}") };
        let later = shell::with_options(argv, &["--seeds"], ["--seeds".to_owned(), seeds]);
        let command = shell::command_line(if has_file { argv } else { &later });
        let position =
            if self.shows_seeds { format!("at seed {start}") } else { "at the next fault".into() };
        escape_lines(&format!("To continue {position}:\n  {command}\n\n"))
    }
}
