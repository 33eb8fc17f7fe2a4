//! Finds the moment at which a run's failure became inevitable.
//!
//! The run is replayed up to a moment. After that moment no new fault begins, and the network is
//! reseeded. The operations are kept, since the failure would not be visible without them. The
//! share of runs that still fail is 0 before the cause and 1 after it. The failure became
//! inevitable where that share rises most.

use std::fmt;
use std::ops::ControlFlow;
use std::time::Duration;

use glomers_node::Time;
use glomers_protocol::NodeId;
use glomers_protocol::text::escape;
use glomers_world::journal::Record;
use serde::{Deserialize, Serialize};

use super::judge::judge_replay;
use crate::executor::{ExecuteError, Executor, Job};
use crate::plan::{Plan, Reseed};
use crate::run::CheckedPlan;
use crate::run::nemeses::script::{self, Start};
use crate::run::replay::Replay;
use crate::trace::{self, Event, EventKind, HostEvent, Message};
use crate::verdict::Failure;

/// How many runs try each moment.
pub const TRIES: u64 = 10;
/// How many moments are tried at most.
const MAX_POINTS: usize = 24;

/// The probability of the failure after each of several moments.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Inevitability {
    /// How many runs tried each moment.
    tries: u64,
    points: Vec<Point>,
    /// The faults of the failed run.
    #[serde(default)]
    faults: Vec<FaultOfRun>,
}

/// A fault of the failed run.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct FaultOfRun {
    /// When it began, in nanoseconds after the first operation could start; 0 if it waited for a
    /// message.
    pub time_ns: u64,
    /// The fault, in the language that [`crate::run::nemeses::script`] describes.
    pub statement: String,
}

/// How many runs still failed after following the failed run up to a moment.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Point {
    /// The moment, in nanoseconds after the first operation could start.
    pub time_ns: u64,
    /// The event at that moment; `None` for the first point, which precedes all events.
    pub event: Option<String>,
    /// How many runs failed in the same way.
    pub failed: u64,
}

/// Something that happened in the failed run.
#[derive(Debug, Clone, PartialEq, Eq)]
struct Moment {
    time: Duration,
    event: String,
}

impl Inevitability {
    /// Bisects the moments of a run's journal. Tries the beginning and the end, then repeatedly the
    /// middle of the interval in which the share of failures rises most, until that interval has no
    /// moment inside. `progress` is called after each run.
    ///
    /// Takes up to 240 runs. Returns `None` if `max_runs` are not enough.
    ///
    /// # Errors
    /// As [`Executor::for_each`].
    pub fn find(
        executor: &Executor<'_>,
        max_runs: u64,
        replay: &Replay,
        failure: &Failure,
        journal: impl IntoIterator<Item = Record>,
        progress: &mut dyn FnMut(),
    ) -> Result<Option<Self>, ExecuteError> {
        Self::search(max_runs, replay, failure, journal, &mut |plans| {
            failures(plans, executor, progress)
        })
    }

    /// `run_all` runs the plans for one moment, and returns their failures.
    fn search(
        max_runs: u64,
        replay: &Replay,
        failure: &Failure,
        journal: impl IntoIterator<Item = Record>,
        run_all: &mut dyn FnMut(Vec<Plan>) -> Result<Vec<Failure>, ExecuteError>,
    ) -> Result<Option<Self>, ExecuteError> {
        let (tries, moments) = (TRIES, moments(journal));
        let can_measure = |points: usize| points as u64 <= max_runs / tries;
        if !can_measure(1 + usize::from(!moments.is_empty())) {
            return Ok(None);
        }
        let mut measure = |moment: Option<usize>| -> Result<Point, ExecuteError> {
            let moment = moment.map(|moment| &moments[moment]);
            let time = moment.map(|moment| moment.time);
            let plans: Vec<Plan> =
                (0..tries).map(|seed| reseeded(replay.checked(), time, seed)).collect();
            let failed = run_all(plans)?.into_iter().filter(|found| failure.is_shown_by(found));
            Ok(Point {
                time_ns: moment.map_or(0, |moment| moment.time.as_nanos() as u64),
                event: moment.map(|moment| moment.event.clone()),
                failed: failed.count() as u64,
            })
        };
        // Each point has its index among the moments, counted from 1; 0 is the beginning.
        let mut points = vec![(0, measure(None)?)];
        if let Some(last) = moments.len().checked_sub(1) {
            points.push((last + 1, measure(Some(last))?));
        }
        while points.len() < MAX_POINTS {
            let rises = points.windows(2).enumerate().filter(|(_, pair)| pair[1].0 - pair[0].0 > 1);
            // Ties go to the earliest rise.
            let steepest = rises
                .max_by_key(|(index, pair)| (rise(&pair[0].1, &pair[1].1), usize::MAX - index));
            let Some((index, pair)) = steepest else { break };
            let steepest_rise = rise(&pair[0].1, &pair[1].1);
            let is_found =
                points.windows(2).any(|pair| rise(&pair[0].1, &pair[1].1) > steepest_rise);
            if steepest_rise == 0 || is_found {
                break;
            }
            if !can_measure(points.len() + 1) {
                return Ok(None);
            }
            let middle = usize::midpoint(pair[0].0, pair[1].0);
            points.insert(index + 1, (middle, measure(Some(middle - 1))?));
        }
        let faults = script::timed_lines(replay.checked().faults());
        let fault = |(time, statement): (Duration, String)| FaultOfRun {
            time_ns: time.as_nanos() as u64,
            statement,
        };
        Ok(Some(Self {
            tries,
            points: points.into_iter().map(|(_, point)| point).collect(),
            faults: faults.map(fault).collect(),
        }))
    }

    /// How many runs tried each moment.
    pub fn tries(&self) -> u64 {
        self.tries
    }

    /// The faults of the failed run, in order.
    pub fn faults(&self) -> &[FaultOfRun] {
        &self.faults
    }

    /// The moments that were tried, in order.
    pub fn points(&self) -> &[Point] {
        &self.points
    }

    /// The two consecutive points between which the share of failures rose most. `None` if it never
    /// rose: then the operations alone cause the failure, whatever the network does.
    pub fn turning_point(&self) -> Option<(&Point, &Point)> {
        let pairs = self.points.windows(2).map(|pair| (&pair[0], &pair[1]));
        let steepest = pairs.rev().max_by_key(|(before, after)| rise(before, after))?;
        (rise(steepest.0, steepest.1) > 0).then_some(steepest)
    }

    /// The turning point in a sentence.
    pub fn sentence(&self) -> String {
        match self.turning_point() {
            None => format!(
                "The failure is inevitable from the start: without faults and with new delays, {} \
                 of {} runs fail.",
                self.points.first().map_or(0, |point| point.failed),
                self.tries
            ),
            Some((_, after)) => {
                format!("The failure became inevitable at {}: {}.", seconds(after), after.event())
            }
        }
    }
}

impl Point {
    /// What happened at the moment, in words.
    pub fn event(&self) -> &str {
        self.event.as_deref().unwrap_or("before the first message")
    }
}

/// Runs the plans, and returns the failures of those that fail.
fn failures(
    plans: Vec<Plan>,
    executor: &Executor<'_>,
    progress: &mut dyn FnMut(),
) -> Result<Vec<Failure>, ExecuteError> {
    let run = |plan, executor: &Executor<'_>| {
        let plan = CheckedPlan::new(plan)?;
        Ok(judge_replay(&plan, executor.run(Job::new(&plan))?.conclusion, executor)?.failure)
    };
    let mut failures = Vec::new();
    executor.for_each(plans, run, |failure| {
        progress();
        failures.extend(failure);
        ControlFlow::Continue(())
    })?;
    Ok(failures)
}

fn rise(before: &Point, after: &Point) -> u64 {
    after.failed.saturating_sub(before.failed)
}

/// A plan that replays the run up to `after`, then drops later faults and reseeds the network.
fn reseeded(plan: &CheckedPlan, after: Option<Duration>, seed: u64) -> Plan {
    let mut faults = plan.faults().to_vec();
    script::remove(&mut faults, |statement| match statement.start {
        Start::At(time) => after.is_none_or(|after| time > after),
        Start::When { .. } => after.is_none(),
    });
    let fresh_chance = Some(Reseed { after: after.unwrap_or_default(), seed });
    Plan { fresh_chance, ..plan.clone().with_faults(faults).into_plan() }
}

/// The events of a run after the first operation could start, grouped by time. Faults are listed
/// before messages.
fn moments(journal: impl IntoIterator<Item = Record>) -> Vec<Moment> {
    let mut moments: Vec<Moment> = Vec::new();
    for event in trace::read(journal).skip_while(|event| event.operation().is_none()) {
        let time = event.position.time.since(Time::ZERO);
        let is_fault = matches!(event.kind, EventKind::RuleInstalled(..) | EventKind::Host(..));
        let Some(event) = describe(&event) else { continue };
        match moments.last_mut().filter(|last| last.time == time) {
            Some(last) if is_fault => last.event = format!("{event}; {}", last.event),
            Some(last) if last.event.len() < 200 => last.event.push_str(&format!("; {event}")),
            Some(_) => {}
            None => moments.push(Moment { time, event }),
        }
    }
    moments
}

/// Describes an event that may decide a failure. `None` for other events.
fn describe(event: &Event) -> Option<String> {
    let names = |message: &Message| {
        let kind = message.kind().unwrap_or("a message");
        let host = |id: &NodeId| match id.is_client() {
            true => "a client".to_owned(),
            false => escape(id.as_str()).into_owned(),
        };
        [host(&message.src), escape(kind).into_owned(), host(&message.dest)]
    };
    Some(match &event.kind {
        EventKind::RuleInstalled(_, fault) => format!("a fault starts: {}", escape(fault)),
        EventKind::Host(host, HostEvent::Killed) => format!("{host} is killed"),
        EventKind::Host(host, HostEvent::Paused) => format!("{host} is paused"),
        EventKind::Host(host, HostEvent::Exited(status)) => {
            format!("{host} exits: {}", escape(status))
        }
        EventKind::Sent(message) => {
            let [src, kind, dest] = names(message);
            format!("{src} sends {kind} to {dest}")
        }
        EventKind::Delivered { message, .. } => {
            let [src, kind, dest] = names(message);
            format!("{dest} receives {kind} from {src}")
        }
        _ => return None,
    })
}

/// The moments with the share of failures as bars, below the [sentence](Inevitability::sentence).
impl fmt::Display for Inevitability {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { tries, points, .. } = self;
        writeln!(formatter, "{}", self.sentence())?;
        if let Some((before, after)) = self.turning_point() {
            writeln!(
                formatter,
                "Rerun from just before this event, {} of {tries} runs fail; from just after it, \
                 {} do:",
                before.failed, after.failed
            )?;
        }
        for point in points {
            let bar: String =
                (0..*tries).map(|number| if number < point.failed { '█' } else { '·' }).collect();
            writeln!(formatter, "  {:>11}  {bar}  {}", seconds(point), point.event())?;
        }
        Ok(())
    }
}

fn seconds(point: &Point) -> String {
    format!("{:.6} s", point.time_ns as f64 / 1e9)
}

#[cfg(test)]
mod tests;
