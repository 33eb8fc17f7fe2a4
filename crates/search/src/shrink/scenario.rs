//! A run as its choices, and the edits that make it smaller.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::time::Duration;

use glomers_plan::script::{self, Fault, Start, Statement};
use glomers_plan::{FaultScript, Plan, PlannedOperation};
use glomers_run::CheckedPlan;
use glomers_run::nemeses::{REACTION_TIME, STALL};
use glomers_workloads::generator::LAST;

use super::Size;
use super::tried::OperationId;

/// With at most this many operations, coarse changes are skipped: later passes try each operation.
pub(super) const MANY: usize = 10;

/// A run as its choices.
#[derive(Debug, Clone, PartialEq)]
pub(super) struct Scenario {
    /// The rest of the plan; its operations and its script are empty.
    pub(super) plan: Plan,
    pub(super) operations: Vec<PlannedOperation>,
    pub(super) faults: Vec<Statement>,
}

fn stall_period(statement: &Statement) -> Option<Range<Duration>> {
    let Start::At(start) = statement.start else { return None };
    (statement.fault.as_ref()?.name() == STALL).then_some(start..start + statement.lasts?)
}

/// The period of a stall, or about when a late message is in flight. A run has hundreds of those.
pub(super) fn brief_period(statement: &Statement) -> Option<Range<Duration>> {
    match (&statement.start, statement.fault.as_ref()?) {
        (Start::At(start), Fault::OneMessage { delay, .. }) => Some(*start..*start + (*delay)?),
        _ => stall_period(statement),
    }
}

impl Scenario {
    /// The choices of a plan.
    pub(super) fn of(plan: &CheckedPlan) -> Self {
        let mut this = Self {
            operations: plan.operations.clone().unwrap_or_default(),
            faults: plan.faults().to_vec(),
            plan: Plan { operations: None, nemesis_script: None, ..plan.clone().into_plan() },
        };
        // The end must not depend on an operation that may be removed.
        if let Some(last) = this.operations.last_mut()
            && last.extra.pop_if(|(name, _)| *name == LAST).is_some()
        {
            this.plan.time_limit = last.at + REACTION_TIME;
        }
        this
    }

    pub(super) fn to_plan(&self) -> Plan {
        Plan {
            operations: Some(self.operations.clone()),
            nemesis_script: (!self.faults.is_empty()).then(|| FaultScript::new(&self.faults[..])),
            ..self.plan.clone()
        }
    }

    pub(super) fn size(&self) -> Size {
        Size {
            nodes: self.plan.nodes.len(),
            operations: self.operations.len(),
            faults: self.faults.len(),
        }
    }

    pub(super) fn is_small(&self) -> bool {
        self.operations.len() <= MANY && self.faults.len() <= MANY
    }

    /// Keeps these operations and no others.
    pub(super) fn with_only(&self, kept: &BTreeSet<OperationId>) -> Self {
        self.filter(|id| kept.contains(id))
    }

    /// Keeps the operations for which `is_kept` is true.
    pub(super) fn filter(&self, mut is_kept: impl FnMut(&OperationId) -> bool) -> Self {
        let mut smaller = self.clone();
        let mut begun: BTreeMap<usize, usize> = BTreeMap::new();
        smaller.operations.retain(|operation| {
            let count = begun.entry(operation.thread).or_default();
            *count += 1;
            is_kept(&(operation.thread, *count - 1))
        });
        smaller
    }

    /// Removes everything that begins at or after `end`.
    pub(super) fn until(&self, end: Duration) -> Self {
        let mut shorter = self.clone();
        shorter.operations.retain(|operation| operation.at < end);
        script::remove(
            &mut shorter.faults,
            |statement| matches!(statement.start, Start::At(time) if time >= end),
        );
        shorter.plan.time_limit = shorter.plan.time_limit.min(end);
        shorter
    }

    /// Removes everything that is over before `start`, but leaves the nodes time to start up.
    pub(super) fn since(&self, start: Duration) -> Self {
        const STARTUP: Duration = Duration::from_secs(1);
        let mut rest = self.clone();
        rest.operations.retain(|operation| operation.at >= start);
        script::remove(&mut rest.faults, |statement| match (&statement.start, statement.lasts) {
            (Start::At(time), Some(lasts)) => *time + lasts < start,
            _ => false,
        });
        rest.with_gap(Duration::ZERO..start, STARTUP.min(start))
    }

    /// Shortens the time limit to leave as much time after the last event as `other` does. That
    /// makes all later runs cheaper.
    pub(super) fn ending_like(mut self, other: &Self) -> Self {
        /// The minimum margin. An event at the time limit is not executed, and the margin of
        /// `other` is zero if a fault lasts beyond its limit.
        const MIN_MARGIN: Duration = Duration::from_millis(1);
        let rest = other.plan.time_limit.saturating_sub(other.last_event()).max(MIN_MARGIN);
        self.plan.time_limit = self.plan.time_limit.min(self.last_event() + rest);
        self
    }

    /// The scenario with all times, delays and the seed cleared.
    pub(super) fn without_times(&self) -> Self {
        let mut timeless = self.clone();
        (timeless.plan.time_limit, timeless.plan.delays, timeless.plan.seed) =
            (Duration::ZERO, None, 0);
        timeless.operations.iter_mut().for_each(|operation| operation.at = Duration::ZERO);
        for statement in &mut timeless.faults {
            if let Start::At(time) = &mut statement.start {
                *time = Duration::ZERO;
            }
            statement.lasts = statement.lasts.map(|_| Duration::ZERO);
        }
        timeless
    }

    pub(super) fn without_operations(&self, range: Range<usize>) -> Self {
        let mut smaller = self.clone();
        smaller.operations.drain(range);
        smaller
    }

    pub(super) fn without_faults(&self, range: Range<usize>) -> Self {
        let mut smaller = self.clone();
        let mut indices = 0..;
        script::remove(&mut smaller.faults, |_| {
            indices.next().is_some_and(|index| range.contains(&index))
        });
        smaller
    }

    /// Moves the start of a stall back to an operation, past `skipped` others, and removes the
    /// stalls that it then overlaps. `None` if there are none.
    pub(super) fn with_earlier_stall(&self, index: usize, skipped: usize) -> Option<Self> {
        let old = stall_period(&self.faults[index])?;
        let start = self.operations.iter().filter(|it| it.at < old.start).nth_back(skipped)?.at;
        let mut moved = self.clone();
        let stall = Statement {
            start: Start::At(start),
            lasts: Some(old.end - start),
            ..moved.faults.remove(index)
        };
        moved.faults.retain(|other| {
            stall_period(other).is_none_or(|it| it.end <= start || it.start > old.start)
        });
        let is_later = |other: &Statement| matches!(other.start, Start::At(time) if time > start);
        let position = moved.faults.iter().position(is_later).unwrap_or(moved.faults.len());
        moved.faults.insert(position, stall);
        (moved.faults.len() < self.faults.len()).then_some(moved)
    }

    /// Keeps the first or the last faults, and if it `trims`, only the operations of their period.
    /// `None` unless all faults are stalls or late messages.
    pub(super) fn with_faults(&self, kept: Range<usize>, trims: bool) -> Option<Self> {
        /// A stalled thread may serve an earlier request, and a later one may reveal the damage.
        const MARGIN: Duration = Duration::from_millis(50);
        let periods: Vec<Range<Duration>> =
            self.faults.iter().map(brief_period).collect::<Option<_>>()?;
        let fewer = self.without_faults(kept.end..periods.len()).without_faults(0..kept.start);
        let start = periods[kept.clone()].iter().map(|period| period.start).min()?;
        let end = periods[kept.clone()].iter().map(|period| period.end).max()?;
        Some(match (trims, kept.start) {
            (false, _) => fewer,
            (true, 0) => fewer.until(end + MARGIN + self.plan.liveness),
            (true, _) => fewer.since(start.saturating_sub(MARGIN)),
        })
    }

    /// The periods of the stalls.
    pub(super) fn stalls(&self) -> impl Iterator<Item = Range<Duration>> {
        self.faults.iter().filter_map(stall_period)
    }

    pub(super) fn without_delays(&self, range: Range<usize>) -> Self {
        let mut smaller = self.clone();
        smaller.plan.delays.iter_mut().for_each(|delays| drop(delays.drain(range.clone())));
        smaller
    }

    /// Removes a node, with the operations of its clients and its part in faults. The others keep
    /// their names and their clients. The last host of a role stays.
    pub(super) fn without_node(&self, index: usize) -> Self {
        let count = self.plan.nodes.len();
        let mut smaller = self.clone();
        if !self.plan.may_remove_node(index) {
            return smaller;
        }
        let node = smaller.plan.nodes.remove(index);
        smaller.operations.retain(|operation| operation.thread % count != index);
        let renumber = |thread: usize| {
            let (round, old) = (thread / count, thread % count);
            round * (count - 1) + old - usize::from(old > index)
        };
        for operation in &mut smaller.operations {
            operation.thread = renumber(operation.thread);
        }
        // Add no client: an extra one could observe what the failure depends on.
        smaller.plan.concurrency =
            (0..self.plan.concurrency).filter(|thread| thread % count != index).count().max(1);
        smaller.faults.retain_mut(|statement| statement.leave_out(&node));
        if let Some(delays) = &mut smaller.plan.delays {
            delays.retain(|delay| delay.0.src != node && delay.0.dest != node);
        }
        smaller
    }

    /// Moves the operations of the clients of one node to those of another.
    pub(super) fn with_clients_moved(&self, from: usize, to: usize) -> Self {
        let count = self.plan.nodes.len();
        let rounds = self.plan.concurrency.div_ceil(count);
        let mut moved = self.clone();
        for operation in
            moved.operations.iter_mut().filter(|operation| operation.thread % count == from)
        {
            operation.thread = (operation.thread / count + rounds) * count + to;
        }
        moved.plan.concurrency = 2 * rounds * count;
        moved
    }

    /// Merges the clients of each node into one.
    pub(super) fn with_one_client_per_node(&self) -> Self {
        let count = self.plan.endpoints().len();
        let mut merged = self.clone();
        for operation in &mut merged.operations {
            operation.thread %= count;
        }
        merged.plan.concurrency = count;
        merged
    }

    /// The time of the last operation or fault.
    pub(super) fn last_event(&self) -> Duration {
        self.event_times().pop().unwrap_or_default()
    }

    /// Zero, and the times at which an operation begins or a fault begins or ends, in order.
    pub(super) fn event_times(&self) -> Vec<Duration> {
        let mut times = BTreeSet::from([Duration::ZERO]);
        times.extend(self.operations.iter().map(|operation| operation.at));
        for statement in &self.faults {
            if let Start::At(time) = statement.start {
                times.extend([time, time + statement.lasts.unwrap_or_default()]);
            }
        }
        times.into_iter().collect()
    }

    /// Rounds the time of every operation and fault down to a multiple of `step`.
    pub(super) fn on_grid(&self, step: Duration) -> Self {
        let floor = |time: Duration| {
            let step_ns = step.as_nanos();
            Duration::from_nanos((time.as_nanos() / step_ns * step_ns) as u64)
        };
        let mut rounded = self.clone();
        for operation in &mut rounded.operations {
            operation.at = floor(operation.at);
        }
        for statement in &mut rounded.faults {
            if let Start::At(time) = &mut statement.start {
                *time = floor(*time);
            }
            // A fault that is shorter than a step keeps its length.
            statement.lasts =
                statement.lasts.map(|lasts| if lasts < step { lasts } else { floor(lasts) });
        }
        rounded
    }

    /// Changes the length of a gap between two events. Later events move with its end.
    pub(super) fn with_gap(&self, gap: Range<Duration>, length: Duration) -> Self {
        let end = gap.start + length;
        let moved = |time: Duration| time.checked_sub(gap.end).map_or(time.min(end), |by| end + by);
        let mut changed = self.clone();
        for operation in &mut changed.operations {
            operation.at = moved(operation.at);
        }
        for statement in &mut changed.faults {
            if let Start::At(time) = &mut statement.start {
                statement.lasts = statement.lasts.map(|lasts| moved(*time + lasts) - moved(*time));
                *time = moved(*time);
            }
        }
        for delay in changed.plan.delays.iter_mut().flatten() {
            delay.0.at = moved(delay.0.at);
        }
        changed.plan.time_limit += end.saturating_sub(gap.end);
        changed
    }
}
