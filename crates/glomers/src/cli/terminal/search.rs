//! The progress of a search that may take hours: a bar on a terminal, plain lines elsewhere.

use std::time::Duration;

use glomers_protocol::text::{count, grouped};

use super::bar::Bar;
use super::output;
use crate::platform::clock::Stopwatch;

/// The shortest time between two lines in a file or a pipe.
const LINE_INTERVAL: Duration = Duration::from_secs(10);

/// Whole seconds, or whole minutes from two minutes on.
pub(crate) fn rough_time(time: Duration) -> String {
    match time.as_secs() {
        seconds @ ..120 => format!("{seconds} s"),
        seconds => format!("{} min", seconds / 60),
    }
}

/// Counts the completed units of a search, such as seeds.
pub(crate) struct SearchProgress {
    bar: Bar,
    unit: &'static str,
    total: Option<u64>,
    last_line: Stopwatch,
    is_quiet: bool,
}

impl SearchProgress {
    pub(crate) fn new(name: &str, unit: &'static str, total: Option<u64>, is_quiet: bool) -> Self {
        let template = match total {
            Some(_) => format!("{{pos}} of {{len}} {unit}s{{pace}}"),
            None => format!("{unit}s tried: {{pos}}"),
        };
        Self {
            bar: Bar::new(name, total, &template),
            unit,
            total,
            last_line: Stopwatch::start(),
            is_quiet,
        }
    }

    pub(crate) fn show(&mut self, done: u64) {
        self.show_with(done, 0, None);
    }

    /// Also shows how many units are invalid, and how much of a budget is left.
    pub(crate) fn show_with(&mut self, done: u64, invalid: u64, left: Option<Duration>) {
        let invalid = (invalid > 0).then(|| format!(", {} invalid", grouped(invalid)));
        let left = left.map(|left| format!(", {} left", rough_time(left)));
        let rest: String = invalid.into_iter().chain(left).collect();
        self.bar.show(done, rest.as_str());
        if !self.is_quiet && !self.bar.is_shown() && self.last_line.elapsed() >= LINE_INTERVAL {
            self.last_line = Stopwatch::start();
            output::note(&match self.total {
                Some(total) => {
                    format!("{} of {} tried{rest}", grouped(done), count(total, self.unit))
                }
                None => format!("{} tried{rest}", count(done, self.unit)),
            });
        }
    }
}
