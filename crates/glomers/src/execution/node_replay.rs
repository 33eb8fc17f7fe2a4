//! Replays one node of a recorded run: feeds it the recorded input, and compares its output with
//! the recorded output.
//!
//! - `recording`: the node's input and output, from the journal.
//! - `comparison`: compares the new output with the recording.
//! - `debugger`: runs the node under a debugger, with its input from a file.

mod comparison;
mod debugger;
mod recording;

use std::path::{Path, PathBuf};
use std::time::Duration;

pub(crate) use comparison::{Comparison, Difference};
pub(crate) use debugger::debug;
use glomers_platform::clock::Stopwatch;
use glomers_platform::scratch::Scratch;
use glomers_protocol::{NodeId, text};
use glomers_store::run_directory::log::Follower;
use glomers_store::run_directory::manifest::NodeProgram;
use glomers_world::{Limits, LoneEvent, LoneProcess, ProcessSpec, SpawnError, node_seed};
pub(crate) use recording::Recording;

/// How much longer than in the recorded run the node may take.
const GRACE_PERIOD: Duration = Duration::from_secs(2);
/// How much earlier than in the recorded run a timer may send a message.
const TIMER_SLACK: Duration = Duration::from_millis(100);
/// How often the node's log is polled.
const STEP: Duration = Duration::from_millis(20);

/// The settings of a node's replay.
pub(crate) struct NodeReplay<'a> {
    pub(crate) node: &'a str,
    pub(crate) program: &'a NodeProgram,
    /// The run's seed.
    pub(crate) seed: u64,
    /// Where its stderr goes.
    pub(crate) log_file: PathBuf,
    /// Whether to skip the recorded delays between inputs.
    pub(crate) is_fast: bool,
}

impl NodeReplay<'_> {
    /// Starts the program, feeds it the recorded input, and compares its output. `show` receives
    /// the lines of its stderr.
    ///
    /// The node's files come from its `earlier` starts, so those are replayed first, without their
    /// gaps.
    pub(crate) fn run<'r>(
        self,
        earlier: &[Recording],
        recording: &'r Recording,
        show: &mut dyn FnMut(&str),
    ) -> Result<Comparison<'r>, SpawnError> {
        // A fresh directory, so the node sees no files of another run. It is removed when the
        // replay ends.
        let scratch = Scratch::new();
        let scratch =
            scratch.map_err(|source| SpawnError::System { node: self.node.into(), source })?;
        for (starts, life) in (0..).zip(earlier) {
            show(&format!(
                "Replaying start {} of {} first, to recreate its files",
                starts + 1,
                self.node
            ));
            if self.replay_start(starts, life, true, scratch.path(), show)?.difference.is_some() {
                show(&format!(
                    "{} behaved differently from the recorded run, so its files may differ",
                    self.node
                ));
            }
        }
        self.replay_start(earlier.len() as u64, recording, self.is_fast, scratch.path(), show)
    }

    /// Replays one start of the node; `earlier_starts` came before it.
    fn replay_start<'r>(
        &self,
        earlier_starts: u64,
        recording: &'r Recording,
        is_fast: bool,
        directory: &Path,
        show: &mut dyn FnMut(&str),
    ) -> Result<Comparison<'r>, SpawnError> {
        let node = NodeId::from(self.node);
        let spec = ProcessSpec {
            program: self.program.program.clone(),
            arguments: self.program.arguments.clone(),
            directory: directory.to_owned(),
            log_file: self.log_file.clone(),
        };
        let seed = node_seed(self.seed, &node, earlier_starts);
        let process = LoneProcess::start(&node, &spec, seed, Limits::default())?;
        let mut follower = Follower::default();
        follower.add(self.log_file.clone());
        let mut feeder = Feeder {
            process,
            comparison: Comparison::new(recording),
            follower,
            show,
            clock: Stopwatch::start(),
        };
        if is_fast {
            feeder.feed_fast(recording);
        } else {
            feeder.feed_in_time(recording);
        }
        let Feeder { process, comparison, follower, show, .. } = feeder;
        drop(process);
        follower.finish(show);
        Ok(comparison)
    }
}

/// Feeds a node its input lines.
struct Feeder<'r, 's> {
    process: LoneProcess,
    comparison: Comparison<'r>,
    follower: Follower,
    show: &'s mut dyn FnMut(&str),
    clock: Stopwatch,
}

impl Feeder<'_, '_> {
    /// Sends each line at its recorded time.
    fn feed_in_time(&mut self, recording: &Recording) {
        for input in &recording.inputs {
            self.read_until(input.at, |_| false);
            if !self.send(&input.line) {
                break;
            }
        }
        let end = recording.end.saturating_sub(TIMER_SLACK);
        self.comparison.may_end(recording.end);
        self.read_until(end, |_| false);
        self.await_rest(recording.end + GRACE_PERIOD);
    }

    /// Sends each line once the node has printed all the output that preceded it, or has taken too
    /// long for that.
    fn feed_fast(&mut self, recording: &Recording) {
        let mut last = Duration::ZERO;
        for input in &recording.inputs {
            let gap = input.at.saturating_sub(last);
            last = input.at;
            let limit = self.clock.elapsed() + gap + GRACE_PERIOD;
            self.read_until(limit, |comparison| comparison.equal() >= input.outputs_before);
            if self.comparison.equal() < input.outputs_before {
                self.comparison
                    .missing_output(&format!("nothing within {}", seconds(gap + GRACE_PERIOD)));
            }
            if !self.send(&input.line) {
                break;
            }
        }
        // Without the gaps, timers send different messages than in the recorded run.
        self.comparison.ignore_extra_timer_messages();
        self.comparison.may_end(Duration::ZERO);
        let rest = recording.end.saturating_sub(last);
        self.await_rest(self.clock.elapsed() + rest + GRACE_PERIOD);
        self.read_until(self.clock.elapsed() + TIMER_SLACK, |_| false);
    }

    /// Waits for the remaining output.
    fn await_rest(&mut self, limit: Duration) {
        let is_complete = |comparison: &Comparison<'_>| comparison.is_complete();
        self.read_until(limit, is_complete);
        let limit = seconds(GRACE_PERIOD);
        self.comparison.finish(&format!("nothing within {limit} after the recorded time"));
    }

    /// Sends a line to the node. Returns `false` if the comparison is already over.
    fn send(&mut self, line: &str) -> bool {
        if self.comparison.is_over() {
            return false;
        }
        self.process.push(&self.comparison.with_ids(line));
        self.comparison.lines_sent += 1;
        true
    }

    /// Reads until the clock reaches `limit`, `is_done` holds, or there is a difference.
    fn read_until(&mut self, limit: Duration, is_done: impl Fn(&Comparison<'_>) -> bool) {
        while !self.comparison.is_over() && !is_done(&self.comparison) {
            let left = limit.saturating_sub(self.clock.elapsed());
            let event = self.process.next(left.min(STEP));
            self.follower.follow(self.show);
            // The limit also applies to a node that never stops printing.
            let is_late = left.is_zero();
            match event {
                Some(LoneEvent::Line(line)) => self.comparison.compare(&line),
                Some(LoneEvent::Ended(words)) => self.comparison.end(words, self.clock.elapsed()),
                None => {}
            }
            if is_late {
                break;
            }
        }
    }
}

fn seconds(duration: Duration) -> String {
    format!("{:.1} s", duration.as_secs_f64())
}

/// A message, or a line, short enough for a terminal.
fn shorten(line: &str) -> String {
    text::shorten(line, 1000).into_owned()
}
