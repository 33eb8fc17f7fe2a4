//! The progress of a search that may take hours: a bar on a terminal, plain lines elsewhere.

use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::thread::{self, ThreadId};
use std::time::Duration;

use glomers_platform::clock::Stopwatch;
use glomers_protocol::text::{count, escape, grouped};
use glomers_search::executor::Executor;
use glomers_search::executor::progress::{Activity, Watcher, watched};

use super::bar::Bar;
use super::output;

/// Only the durations of a probe are used, so those of later runs are not kept.
const MAX_DURATIONS: usize = 64;

/// The shortest time between two lines in a file or a pipe.
const LINE_INTERVAL: Duration = Duration::from_secs(10);

/// Whole seconds, or whole minutes from two minutes on.
pub(crate) fn rough_time(time: Duration) -> String {
    match time.as_secs() {
        seconds @ ..120 => format!("{seconds} s"),
        seconds => format!("{} min", seconds / 60),
    }
}

/// A bar, or a line now and then if there is no terminal.
struct StatusLine {
    bar: Bar,
    last_line: Stopwatch,
    is_quiet: bool,
}

impl StatusLine {
    /// The arguments are those of [`Bar::new`]. `is_quiet` omits the lines.
    fn new(name: &str, length: Option<u64>, counts: &str, is_quiet: bool) -> Self {
        Self { bar: Bar::new(name, length, counts), last_line: Stopwatch::start(), is_quiet }
    }

    fn show(&mut self, position: u64, message: &str, line: impl FnOnce() -> String) {
        self.bar.show(position, message);
        if !self.is_quiet && !self.bar.is_shown() && self.last_line.elapsed() >= LINE_INTERVAL {
            self.last_line = Stopwatch::start();
            output::note(&line());
        }
    }
}

/// Counts the completed units of a search, such as seeds.
pub(crate) struct SearchProgress {
    status: StatusLine,
    unit: &'static str,
    total: Option<u64>,
}

impl SearchProgress {
    pub(crate) fn new(name: &str, unit: &'static str, total: Option<u64>, is_quiet: bool) -> Self {
        let template = match total {
            Some(_) => format!("{{pos}} of {{len}} {unit}s{{pace}}"),
            None => format!("{unit}s tried: {{pos}}"),
        };
        Self { status: StatusLine::new(name, total, &template, is_quiet), unit, total }
    }

    pub(crate) fn show(&mut self, done: u64) {
        self.show_with(done, 0, None);
    }

    /// Also shows how many units are invalid, and how much of a budget is left.
    pub(crate) fn show_with(&mut self, done: u64, invalid: u64, left: Option<Duration>) {
        let invalid = (invalid > 0).then(|| format!(", {} invalid", grouped(invalid)));
        let left = left.map(|left| format!(", {} left", rough_time(left)));
        let rest: String = invalid.into_iter().chain(left).collect();
        self.status.show(done, &rest, || match self.total {
            Some(total) => format!("{} of {} tried{rest}", grouped(done), count(total, self.unit)),
            None => format!("{} tried{rest}", count(done, self.unit)),
        });
    }
}

/// Says what each run of a search is for. One fault of a service may take minutes of control runs.
///
/// The status line is removed when this and the executors that it watches are dropped.
pub(crate) struct RunProgress(Arc<Mutex<RunStatus>>);

struct RunStatus {
    line: StatusLine,
    stopwatch: Stopwatch,
    /// What the runs without a task are for, and how many of them have begun.
    stage: String,
    runs_of_stage: u64,
    totals: Totals,
    /// When the totals were last updated.
    updated: Duration,
    /// When the run of each thread has begun.
    beginnings: Vec<(ThreadId, Duration)>,
    /// How long the first runs have taken.
    durations: Vec<Duration>,
}

/// What a search has achieved so far.
#[derive(Clone, Copy, Default)]
pub(crate) struct Totals {
    /// The position of the bar.
    pub(crate) done: u64,
    pub(crate) findings: u64,
    /// How much longer the search will take, if that is known.
    pub(crate) left: Option<Duration>,
}

impl RunProgress {
    /// With a `length`, it has a bar.
    pub(crate) fn new(command: &str, length: Option<u64>, is_quiet: bool) -> Self {
        Self(Arc::new(Mutex::new(RunStatus {
            line: StatusLine::new(command, length, "", is_quiet),
            stopwatch: Stopwatch::start(),
            stage: String::new(),
            runs_of_stage: 0,
            totals: Totals::default(),
            updated: Duration::ZERO,
            beginnings: Vec::new(),
            durations: Vec::new(),
        })))
    }

    /// The progress of a command that has a single stage.
    pub(crate) fn of_stage(command: &str, stage: &str) -> Self {
        let progress = Self::new(command, None, false);
        progress.begin_stage(stage);
        progress
    }

    /// The same executor, whose runs are shown here.
    pub(crate) fn watch<'a>(&self, executor: Executor<'a>) -> Executor<'a> {
        watched(executor, Arc::new(Self(Arc::clone(&self.0))))
    }

    /// Describes the next runs that are not part of a task.
    pub(crate) fn begin_stage(&self, stage: &str) {
        let mut status = self.status();
        (status.stage, status.runs_of_stage) = (stage.to_owned(), 0);
    }

    /// Changes the description of the stage, and continues to count its runs.
    pub(crate) fn describe_stage(&self, stage: &str) {
        stage.clone_into(&mut self.status().stage);
    }

    /// The next run shows these totals.
    pub(crate) fn update(&self, totals: Totals) {
        let mut status = self.status();
        (status.totals, status.updated) = (totals, status.stopwatch.elapsed());
    }

    /// The real times of the first runs.
    pub(crate) fn durations(&self) -> Vec<Duration> {
        self.status().durations.clone()
    }

    fn status(&self) -> MutexGuard<'_, RunStatus> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Watcher for RunProgress {
    fn run_begins(&self, activity: Option<Activity<'_>>) {
        let status = &mut *self.status();
        let now = status.stopwatch.elapsed();
        status.beginnings.push((thread::current().id(), now));

        let mut text = if let Some(activity) = activity {
            describe(activity)
        } else {
            status.runs_of_stage += 1;
            with_run(&status.stage, status.runs_of_stage)
        };
        let Totals { done, findings, left } = status.totals;
        if findings > 0 {
            text += &format!("; {}", count(findings, "finding"));
        }
        // An estimate may have run out.
        let since_update = now.saturating_sub(status.updated);
        if let Some(left) = left.and_then(|left| left.checked_sub(since_update)) {
            text += &format!("; {} left", rough_time(left));
        }
        let text = escape(&text);
        status.line.show(done, &text, || text.to_string());
    }

    fn run_ends(&self) {
        let status = &mut *self.status();
        let began = status.beginnings.extract_if(.., |it| it.0 == thread::current().id()).next();
        let duration = began.map(|(_, began)| status.stopwatch.elapsed().saturating_sub(began));
        status.durations.extend(duration.filter(|_| status.durations.len() < MAX_DURATIONS));
    }
}

/// `fault 7 of 101: checking a failure at worker → db, run 3`.
fn describe(Activity { task, run, follows_failure }: Activity<'_>) -> String {
    let mut text = task.label.as_ref().map(|label| format!("{label}: ")).unwrap_or_default();
    text += if follows_failure { "checking a failure" } else { &task.action };
    if let Some(location) = &task.location {
        text += &format!(" at {location}");
    }
    with_run(&text, run)
}

fn with_run(text: &str, run: u64) -> String {
    if run > 1 { format!("{text}, run {}", grouped(run)) } else { text.to_owned() }
}

#[cfg(test)]
mod tests {
    use glomers_search::executor::progress::Task;

    use super::*;

    #[test]
    fn a_run_is_described_by_its_fault_and_its_purpose() {
        let task = &Task {
            label: Some("fault 7 of 101".to_owned()),
            action: "lost reply".to_owned(),
            location: Some("worker → db".to_owned()),
        };
        for (run, follows_failure, expected) in [
            (1, false, "fault 7 of 101: lost reply at worker → db"),
            (2, false, "fault 7 of 101: lost reply at worker → db, run 2"),
            (3, true, "fault 7 of 101: checking a failure at worker → db, run 3"),
        ] {
            assert_eq!(describe(Activity { task, run, follows_failure }), expected);
        }
    }
}
