//! The display while a test runs: a bar on a terminal, plain lines elsewhere.

use std::time::Duration;

use glomers_node::Time;
use glomers_plan::Plan;
use glomers_platform::clock::CoarseStopwatch;
use glomers_platform::tty::Keys;
use glomers_platform::{signals, tty};
use glomers_protocol::text::{count, grouped};
use glomers_report::escape::shortened;
use glomers_world::ClockKind;

use super::bar::Bar;
use super::output;
use crate::execution::status::{Progress, Status};
use crate::execution::{Request, Screen};

/// The interval between plain progress lines.
const PLAIN_INTERVAL: Duration = Duration::from_secs(5);

/// A run in real time with a longer time limit prints its events, such as faults, as they happen.
const SHORT_RUN: Duration = Duration::from_secs(30);

/// How often the bar is redrawn.
const BAR_INTERVAL: Duration = Duration::from_millis(100);

/// The terminal, or the file or pipe that replaces it. Dropping this restores the terminal.
pub(crate) struct Terminal {
    bar: Bar,
    keys: Option<Keys>,
    /// The value last sent to the terminal's own progress indicator.
    percent: Option<u8>,
    time_limit: Duration,
    /// Under virtual time, which is much faster, the machine's clock schedules the updates.
    stopwatch: Option<CoarseStopwatch>,
    next_update: Duration,
    is_quiet: bool,
    /// Whether events are printed. The run's log has them in any case.
    prints_events: bool,
    /// The latest event. After the time limit, it shows what the run is waiting for.
    last_event: String,
}

impl Terminal {
    pub(crate) fn new(request: &Request<'_>) -> Self {
        let Request { plan, clock, show_operations: is_verbose, .. } = *request;
        let mut terminal = Self::quiet(plan);
        terminal.is_quiet = false;
        terminal.prints_events =
            is_verbose || (clock == ClockKind::Real && plan.time_limit > SHORT_RUN);
        terminal.bar = Bar::new(&plan.workload, Some(plan.time_limit.as_millis() as u64), "");
        terminal.stopwatch = (clock == ClockKind::Virtual).then(CoarseStopwatch::start);
        terminal.next_update = Duration::ZERO;
        if terminal.bar.is_shown() {
            terminal.keys = Keys::read(signals::ask_for_status);
        }
        terminal
    }

    /// A display that shows nothing while the test runs.
    pub(crate) fn quiet(plan: &Plan) -> Self {
        Self {
            bar: Bar::hidden(),
            keys: None,
            percent: None,
            time_limit: plan.time_limit,
            stopwatch: None,
            next_update: Duration::MAX,
            is_quiet: true,
            prints_events: false,
            last_event: String::new(),
        }
    }

    /// The real time that has passed when the run's clock shows `elapsed`.
    fn real_time(&self, elapsed: Time) -> Duration {
        self.stopwatch.map_or(elapsed.since(Time::ZERO), CoarseStopwatch::elapsed)
    }

    /// Shows the run's progress outside the terminal's window, such as in its tab.
    fn show_percent(&mut self, elapsed: Time) {
        let share =
            elapsed.since(Time::ZERO).as_secs_f64() / self.time_limit.as_secs_f64().max(1e-9);
        let percent = (share * 100.0).min(100.0) as u8;
        if self.percent != Some(percent) {
            self.percent = Some(percent);
            tty::show_progress(percent);
        }
    }
}

impl Drop for Terminal {
    fn drop(&mut self) {
        self.bar = Bar::hidden();
        drop(self.keys.take());
        if self.percent.is_some() {
            tty::restore();
        }
    }
}

impl Screen for Terminal {
    fn event(&mut self, line: &str) {
        line.clone_into(&mut self.last_event);
        if !self.prints_events {
            return;
        }
        // Cut the event to one line of the terminal. The log has the full text.
        match output::columns(&std::io::stderr()).filter(|_| self.bar.is_shown()) {
            Some(columns) => self.line(&shortened(line, columns)),
            None => self.line(line),
        }
    }

    fn line(&mut self, line: &str) {
        if !self.is_quiet {
            output::note(line);
        }
    }

    fn is_status_wanted(&mut self) -> bool {
        signals::is_status_wanted()
    }

    fn status(&mut self, status: &Status) {
        // A status request is answered even in a quiet run.
        output::note(&status.to_string());
    }

    fn is_due(&self, elapsed: Time) -> bool {
        self.real_time(elapsed) >= self.next_update
    }

    fn progress(&mut self, progress: &Progress) {
        let elapsed = progress.elapsed;
        let with_factor = |text: String| {
            let Some(stopwatch) = self.stopwatch else { return text };
            let real_s = stopwatch.elapsed().as_secs_f64().max(1e-3);
            let factor = elapsed.since(Time::ZERO).as_secs_f64() / real_s;
            format!("{text}, {factor:.1}× real time")
        };
        if self.bar.is_shown() {
            let position = elapsed.since(Time::ZERO).as_millis() as u64;
            let text = match time_left(progress, self.time_limit) {
                Some(_) => with_factor(caption(progress, self.time_limit)),
                None => self.last_event.clone(),
            };
            self.bar.show(position, text);
            self.next_update = self.real_time(elapsed) + BAR_INTERVAL;
            self.show_percent(elapsed);
        } else {
            // The first update only starts the interval.
            if !self.next_update.is_zero() {
                output::note(&with_factor(sentence(progress, self.time_limit)));
            }
            self.next_update = self.real_time(elapsed) + PLAIN_INTERVAL;
        }
    }
}

/// The progress line for a file or a pipe, ordered like a sentence.
fn sentence(progress: &Progress, time_limit: Duration) -> String {
    let mut parts = operations(progress, time_limit);
    parts.push(count(progress.messages, "message"));
    parts.extend(problems(progress));
    parts.extend(time_left(progress, time_limit));
    parts.join(", ")
}

/// The text beside the bar: the most important first, since a narrow terminal cuts it off.
fn caption(progress: &Progress, time_limit: Duration) -> String {
    let mut parts: Vec<String> = time_left(progress, time_limit).into_iter().collect();
    parts.extend(operations(progress, time_limit));
    parts.extend(problems(progress));
    parts.push(count(progress.messages, "message"));
    parts.join(", ")
}

/// The number of operations and their rate. The time after the time limit does not count.
fn operations(progress: &Progress, time_limit: Duration) -> Vec<String> {
    let invoked = progress.operations.invoked;
    let seconds = progress.elapsed.since(Time::ZERO).min(time_limit).as_secs_f64();
    let rate_hz = if seconds > 0.0 { invoked as f64 / seconds } else { 0.0 };
    vec![count(invoked, "operation"), format!("{rate_hz:.1}/s")]
}

fn problems(progress: &Progress) -> Vec<String> {
    let mut parts = Vec::new();
    if progress.operations.failed > 0 {
        parts.push(format!("{} failed", grouped(progress.operations.failed)));
    }
    if progress.operations.unknown > 0 {
        parts.push(format!("{} unknown", grouped(progress.operations.unknown)));
    }
    if progress.complaints > 0 {
        parts.push(count(progress.complaints, "protocol error"));
    }
    parts
}

fn time_left(progress: &Progress, time_limit: Duration) -> Option<String> {
    let left = time_limit.saturating_sub(progress.elapsed.since(Time::ZERO));
    (!left.is_zero()).then(|| format!("{} s left", left.as_secs_f64().ceil()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn progress_omits_counts_that_are_zero() {
        let mut progress = Progress {
            elapsed: Time::ZERO + Duration::from_secs(2),
            messages: 21,
            ..Progress::default()
        };
        progress.operations.invoked = 10;
        assert_eq!(
            sentence(&progress, Duration::from_secs(10)),
            "10 operations, 5.0/s, 21 messages, 8 s left"
        );
        progress.operations.failed = 1;
        progress.operations.unknown = 2;
        progress.complaints = 3;
        assert_eq!(
            sentence(&progress, Duration::from_secs(1)),
            "10 operations, 10.0/s, 21 messages, 1 failed, 2 unknown, 3 protocol errors"
        );
        assert_eq!(
            caption(&progress, Duration::from_secs(4)),
            "2 s left, 10 operations, 5.0/s, 1 failed, 2 unknown, 3 protocol errors, 21 messages"
        );
    }

    #[test]
    fn one_is_singular() {
        let mut progress = Progress { messages: 1, complaints: 1, ..Progress::default() };
        progress.operations.invoked = 1;
        assert_eq!(
            sentence(&progress, Duration::from_secs(1)),
            "1 operation, 0.0/s, 1 message, 1 protocol error, 1 s left"
        );
    }
}
