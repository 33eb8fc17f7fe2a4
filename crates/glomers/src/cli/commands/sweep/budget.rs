//! `--budget`: a sweep that ends after some time, instead of after its last seed.

use std::ops::Range;
use std::time::Duration;

use glomers_protocol::text::{count, escape_lines};

use crate::platform::clock::Stopwatch;
use crate::text::shell;

/// The end of a range such as `100..`.
pub(super) const NO_END: u64 = u64::MAX;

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
}

/// Why a sweep has no verdict, if its budget has ended this many seeds too soon.
pub(super) fn shortfall(seeds: u64) -> Option<String> {
    (seeds > 0).then(|| {
        format!(
            "A verdict needs {}, so that each write has had one fault, and each failure of \
             the probe is judged.\n\n",
            count(seeds, "more seed")
        )
    })
}

/// How to run the `rest` of the seeds. A file of results already has those before them.
pub(super) fn continuation(argv: &[String], rest: &Range<u64>, has_file: bool) -> String {
    let seeds = if rest.end == NO_END { format!("{}..", rest.start) } else { format!("{rest:?}") };
    let later = shell::with_options(argv, &["--seeds"], ["--seeds".to_owned(), seeds]);
    let command = shell::command_line(if has_file { argv } else { &later });
    escape_lines(&format!(
        "The budget is used. To continue at seed {}:\n  {command}\n\n",
        rest.start
    ))
}
