//! The passes, in the order in which they run. Those that remove most come first.
//!
//! The next change depends only on the smallest run so far and a [`Position`]. So while one change
//! is tried, other CPUs can try the changes that follow if it is rejected.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::time::Duration;

use glomers_check::Value;
use glomers_node::Random;
use glomers_plan::{Plan, PlannedDelay, Schedule};
use glomers_protocol::NodeId;
use glomers_workloads::clients::DEFAULT_TIMEOUT;
use glomers_world::{Latency, LatencyDistribution, LinkOrder};

use super::Smallest;
use super::scenario::{MANY, Scenario, brief_period};
use super::tried::Suspects;

/// One way to make a run smaller.
pub(super) struct Pass {
    /// What it makes smaller.
    pub(super) name: &'static str,
    /// How many seeds each change is tried with.
    pub(super) seeds: u64,
    /// The next change to the smallest run, or `None` at the end of the pass. A run that is
    /// returned unchanged is not tried.
    pub(super) next: fn(&Smallest, &mut Position) -> Option<Scenario>,
}

/// The number of seeds for changes that alter delays. Removing an operation or a fault changes the
/// delays of all later messages, and another seed may bring the failure back.
const OTHER_DELAYS: u64 = 3;
/// The number of seeds for changes that only move events, so that each message keeps its delay.
const SAME_DELAYS: u64 = 1;

/// Faults end at the time limit, which must not affect the last operation that a finding names.
const END_MARGIN: Duration = Duration::from_secs(1);

/// This many passes precede the search for an earlier failure.
pub(super) const FIRST_PASSES: usize = 4;

pub(super) const PASSES: &[Pass] = &[
    Pass { name: "concurrent faults", seeds: SAME_DELAYS, next: concurrent_faults },
    Pass { name: "last stalls", seeds: SAME_DELAYS, next: last_stalls },
    Pass { name: "halves", seeds: SAME_DELAYS, next: halves },
    Pass { name: "finding", seeds: OTHER_DELAYS, next: finding },
    Pass { name: "varied values", seeds: OTHER_DELAYS, next: varied_values },
    Pass { name: "bystanders", seeds: SAME_DELAYS, next: bystanders },
    Pass { name: "beginning", seeds: SAME_DELAYS, next: beginning },
    Pass { name: "other nodes", seeds: SAME_DELAYS, next: other_nodes },
    Pass { name: "end", seeds: SAME_DELAYS, next: end },
    Pass { name: "random delays", seeds: SAME_DELAYS, next: random_delays },
    Pass { name: "faults", seeds: OTHER_DELAYS, next: faults },
    Pass { name: "stalls", seeds: SAME_DELAYS, next: stalls },
    Pass { name: "samples", seeds: SAME_DELAYS, next: samples },
    Pass { name: "operations", seeds: OTHER_DELAYS, next: operations },
    Pass { name: "nodes", seeds: OTHER_DELAYS, next: nodes },
    Pass { name: "clients", seeds: OTHER_DELAYS, next: clients },
    Pass { name: "latency", seeds: OTHER_DELAYS, next: latency },
    Pass { name: "links", seeds: OTHER_DELAYS, next: links },
    Pass { name: "targets of faults", seeds: OTHER_DELAYS, next: targets },
    Pass { name: "settings", seeds: OTHER_DELAYS, next: settings },
    Pass { name: "values", seeds: OTHER_DELAYS, next: values },
    Pass { name: "gaps", seeds: SAME_DELAYS, next: gaps },
    Pass { name: "times", seeds: SAME_DELAYS, next: times },
    Pass { name: "delays", seeds: SAME_DELAYS, next: delays },
];

/// The progress of a pass.
#[derive(Debug, Clone, Copy, Default)]
pub(super) struct Position {
    /// Whether the last change was kept.
    pub(super) was_kept: bool,
    /// The counter of `next_step`.
    step: usize,
    /// The indices below this are still to be tried. `None` at the beginning.
    end: Option<usize>,
    /// How many parts are removed at once. `None` at the beginning.
    chunk: Option<usize>,
}

impl Position {
    /// This position, marked to say that the change was kept.
    pub(super) fn after_success(self) -> Self {
        Self { was_kept: true, ..self }
    }

    /// Counts up from 0.
    fn next_step(&mut self) -> usize {
        self.step += 1;
        self.step - 1
    }

    /// Counts down from the last of `count` indices, so that a removal does not shift the indices
    /// still to be tried.
    fn previous_index(&mut self, count: usize) -> Option<usize> {
        let index = self.end.unwrap_or(count).min(count).checked_sub(1);
        self.end = Some(index.unwrap_or_default());
        index
    }

    /// The next range to remove: halves, then quarters, down to single items, from last to first.
    /// Zeller and Hildebrandt, "Simplifying and Isolating Failure-Inducing Input" (2002), without
    /// complements: those are tried when the remainder is halved again.
    fn next_part(&mut self, count: usize) -> Option<Range<usize>> {
        let mut chunk = self.chunk.unwrap_or(count);
        let mut end = self.end.unwrap_or(count).min(count);
        if end == 0 {
            (chunk, end) = (chunk / 2, count);
        }
        let start = end.saturating_sub(chunk);
        (self.chunk, self.end) = (Some(chunk), Some(start));
        (start < end).then_some(start..end)
    }
}

/// Keeps only the stalls and late messages that overlap an operation that the finding names. The
/// first try also ends the run after those operations.
fn concurrent_faults(smallest: &Smallest, position: &mut Position) -> Option<Scenario> {
    let (mut run, named) = (smallest.scenario.clone(), &smallest.run.suspects.periods);
    let overlaps = |fault: Range<Duration>| {
        named.iter().any(|operation| operation.start < fault.end && fault.start < operation.end)
    };
    run.faults.retain(|statement| brief_period(statement).is_none_or(overlaps));
    if !(1..smallest.scenario.faults.len()).contains(&run.faults.len()) {
        return None;
    }
    let end = named.iter().map(|operation| operation.end).max()?;
    match position.next_step() {
        0 => Some(run.until(end.saturating_add(END_MARGIN))),
        1 => Some(run),
        _ => None,
    }
}

/// Keeps only the last stalls, because a run ends at its first violation.
fn last_stalls(smallest: &Smallest, position: &mut Position) -> Option<Scenario> {
    const TRIES: [(usize, bool); 4] = [(1, true), (4, true), (1, false), (4, false)];
    let (run, count) = (&smallest.scenario, smallest.scenario.stalls().count());
    let &(kept, trims) = TRIES.get(position.next_step()).filter(|_| count > MANY)?;
    run.with_faults(count - kept..count, trims)
}

/// Keeps half of the stalls or late messages. A failure needs one among hundreds. As long as the
/// operations of the other half can go too, each step halves the cost of the next.
fn halves(smallest: &Smallest, position: &mut Position) -> Option<Scenario> {
    let (run, count) = (&smallest.scenario, smallest.scenario.faults.len());
    if position.was_kept {
        position.step = if position.step > 2 { 2 } else { 0 };
    }
    let step = position.next_step();
    let kept = if step.is_multiple_of(2) { count / 2..count } else { 0..count / 2 };
    (count > 1 && step < 4).then(|| run.with_faults(kept, step < 2))?
}

/// Keeps only the operations that the finding names, or else those on the same keys.
fn finding(smallest: &Smallest, position: &mut Position) -> Option<Scenario> {
    let run = &smallest.scenario;
    let Suspects { named, related, same_keys, .. } = &smallest.run.suspects;
    let suspects = [named, related, same_keys];
    let suspects = suspects.get(position.next_step()).filter(|_| !position.was_kept)?;
    let smaller = run.with_only(suspects);
    // A run that ended at its violation may have a far later time limit.
    let smaller = match smaller.operations.last().filter(|_| run.plan.fail_fast) {
        Some(last) => smaller.until(last.at + DEFAULT_TIMEOUT),
        None => smaller,
    };
    // The workload adds the final reads itself, so the plan may contain none of the suspects.
    Some(if smaller.operations.is_empty() { run.clone() } else { smaller })
}

/// Removes what is unlikely to influence the nodes before the failure: everything after the last
/// operation that the finding names, then the other operations that failed, then the other reads.
/// A failure that depends on the timing of many faults rarely survives arbitrary removals.
fn bystanders(smallest: &Smallest, position: &mut Position) -> Option<Scenario> {
    let run = &smallest.scenario;
    let Suspects { named, failed, reads, .. } = &smallest.run.suspects;
    if run.operations.len() <= MANY {
        return None;
    }
    match position.next_step() {
        0 => Some(match run.with_only(named).operations.last() {
            Some(last) => run.until(last.at + END_MARGIN),
            None => run.clone(),
        }),
        1 => Some(run.filter(|id| named.contains(id) || !failed.contains(id))),
        2 => Some(run.filter(|id| named.contains(id) || !reads.contains(id))),
        _ => None,
    }
}

/// Removes everything up to shortly before the first operation that the finding names. What is left
/// takes another course, but is cheap to run, so it gets many seeds.
fn beginning(smallest: &Smallest, position: &mut Position) -> Option<Scenario> {
    const MARGINS: [Duration; 2] = [Duration::from_millis(200), Duration::from_secs(1)];
    const TRIES: usize = 24;
    let run = &smallest.scenario;
    let step = position.next_step();
    let first = run.with_only(&smallest.run.suspects.named).operations.first()?.at;
    let mut rest = run.since(first.saturating_sub(MARGINS[step % MARGINS.len()]));
    rest.plan.seed = rest.plan.seed.wrapping_add((step / MARGINS.len()) as u64);
    let is_worthwhile = rest.operations.len() * 3 < run.operations.len() * 2;
    (step < TRIES && !position.was_kept && !run.is_small())
        .then(|| if is_worthwhile { rest } else { run.clone() })
}

/// Removes all nodes at once whose clients have no operation, and no final one in the finding.
fn other_nodes(smallest: &Smallest, position: &mut Position) -> Option<Scenario> {
    let run = &smallest.scenario;
    let count = run.plan.nodes.len();
    let named = smallest.run.suspects.named.iter().map(|(thread, _)| *thread);
    let threads = run.operations.iter().map(|operation| operation.thread).chain(named);
    let involved: BTreeSet<usize> = threads.map(|thread| thread % count).collect();
    let others = (0..count).rev().filter(|index| !involved.contains(index));
    (position.next_step() == 0 && !involved.is_empty())
        .then(|| others.fold(run.clone(), |run, index| run.without_node(index)))
}

/// Makes random delays explicit. Otherwise the one message that was late enough would get another
/// delay as soon as an earlier operation is removed.
fn random_delays(smallest: &Smallest, position: &mut Position) -> Option<Scenario> {
    /// Messages may be sent a little earlier or later when less happens.
    const MARGIN: Duration = Duration::from_millis(1);
    let mut run = smallest.scenario.clone();
    let Plan { latency, schedule, .. } = &run.plan;
    let is_random =
        latency.distribution != LatencyDistribution::Constant || *schedule != Schedule::Random;
    let delays = smallest.run.delays.clone().filter(|_| is_random && run.plan.delays.is_none());
    let mut delays = delays.filter(|_| position.next_step() == 0)?;
    let mut sent: BTreeMap<(NodeId, NodeId), Duration> = BTreeMap::new();
    for delay in &mut delays {
        let before =
            sent.insert((delay.src.clone(), delay.dest.clone()), delay.at).unwrap_or_default();
        delay.at -= MARGIN.min(delay.at.saturating_sub(before) / 2);
    }
    run.plan.delays = Some(PlannedDelay::of_run(delays));
    Some(run)
}

fn faults(smallest: &Smallest, position: &mut Position) -> Option<Scenario> {
    let run = &smallest.scenario;
    position.next_part(run.faults.len()).map(|part| run.without_faults(part))
}

/// Makes a stall begin with an earlier operation, in place of the stalls since then. Those may only
/// have delayed the request that it catches.
fn stalls(smallest: &Smallest, position: &mut Position) -> Option<Scenario> {
    const OPERATIONS: usize = 4;
    let run = &smallest.scenario;
    let index = position.previous_index(run.faults.len().min(MANY) * OPERATIONS)?;
    let (fault, skipped) = (index / OPERATIONS, OPERATIONS - 1 - index % OPERATIONS);
    Some(run.with_earlier_stall(fault, skipped).unwrap_or_else(|| run.clone()))
}

/// Keeps the operations that the finding names, and a random sample of the others. Nodes with
/// random timers take another course after any removal, so a large removal keeps the failure about
/// as often as a small one.
fn samples(smallest: &Smallest, position: &mut Position) -> Option<Scenario> {
    /// The probabilities of keeping an operation on the finding's keys, and any other one.
    const SHARES: [(f64, f64); 4] = [(0.25, 0.0), (0.5, 0.0), (0.5, 0.25), (0.75, 0.5)];
    const MAX_MISSES: usize = 40;
    let run = &smallest.scenario;
    let Suspects { named, related, .. } = &smallest.run.suspects;
    position.step *= usize::from(!position.was_kept);
    let step = position.next_step();
    let (related_share, other_share) = SHARES[step % SHARES.len()];
    let mut random = Random::derive(step as u64, "samples");
    (step < MAX_MISSES && run.operations.len() > MANY && !named.is_empty()).then(|| {
        run.filter(|id| {
            named.contains(id)
                || random.chance(if related.contains(id) { related_share } else { other_share })
        })
    })
}

fn operations(smallest: &Smallest, position: &mut Position) -> Option<Scenario> {
    let run = &smallest.scenario;
    position.next_part(run.operations.len()).map(|part| run.without_operations(part))
}

/// Ends the run as early as possible: halves a long run while that succeeds, then ends it after the
/// last event. The recovery time is unchanged, because with less time to resend, correct nodes
/// would lack values too.
fn end(smallest: &Smallest, position: &mut Position) -> Option<Scenario> {
    const EIGHTHS: [u32; 2] = [4, 6];
    const MARGINS: [Duration; 3] =
        [Duration::from_millis(1), Duration::from_secs(1), Duration::from_secs(5)];
    let mut run = smallest.scenario.clone();
    if position.chunk.is_none() {
        position.step *= usize::from(!position.was_kept);
        let eighths = EIGHTHS.get(position.next_step()).filter(|_| run.operations.len() > MANY);
        if let Some(eighths) = eighths {
            return Some(run.until(run.plan.time_limit / 8 * *eighths));
        }
        *position = Position { chunk: Some(1), ..Position::default() };
    }
    let margin = MARGINS.get(position.next_step()).filter(|_| !position.was_kept)?;
    run.plan.time_limit = run.plan.time_limit.min(run.last_event() + *margin);
    Some(run)
}

/// Removes nodes, last first. If that fails, tries again with the node's operations moved to
/// another node.
fn nodes(smallest: &Smallest, position: &mut Position) -> Option<Scenario> {
    let run = &smallest.scenario;
    let count = run.plan.nodes.len();
    let is_needed = std::mem::take(&mut position.step) > 0 && !position.was_kept;
    if let (true, Some(index)) = (is_needed, position.end) {
        let moved = run.with_clients_moved(index, (index + 1) % count);
        let has_operations = moved.operations != run.operations;
        return Some(if has_operations { moved.without_node(index) } else { run.clone() });
    }
    let index = if count > 1 { position.previous_index(count)? } else { return None };
    position.step = usize::from(run.plan.may_remove_node(index));
    Some(run.without_node(index))
}

fn clients(smallest: &Smallest, position: &mut Position) -> Option<Scenario> {
    let mut run = smallest.scenario.clone();
    match position.next_step() {
        0 if run.plan.concurrency > run.plan.endpoints().len() => {
            Some(run.with_one_client_per_node())
        }
        0 => Some(run),
        1 => {
            let used =
                run.operations.iter().map(|operation| operation.thread + 1).max().unwrap_or(1);
            run.plan.concurrency = run.plan.concurrency.min(used);
            Some(run)
        }
        _ => None,
    }
}

fn latency(smallest: &Smallest, position: &mut Position) -> Option<Scenario> {
    let mut run = smallest.scenario.clone();
    // With explicit delays, the latency has no effect.
    if run.plan.delays.is_some() || position.was_kept {
        return None;
    }
    let latency = run.plan.latency;
    let simpler = [
        Latency::NONE,
        Latency::constant_ms(1.0),
        Latency::constant_ms(10.0),
        Latency::constant_ms(100.0),
        Latency { distribution: LatencyDistribution::Constant, ..latency },
    ];
    let other = *simpler.get(position.next_step())?;
    if other.mean_ms < latency.mean_ms || latency.distribution != LatencyDistribution::Constant {
        run.plan.latency = other;
    }
    Some(run)
}

/// Makes the links unordered.
fn links(smallest: &Smallest, position: &mut Position) -> Option<Scenario> {
    let mut run = smallest.scenario.clone();
    run.plan.links = LinkOrder::Unordered;
    (position.next_step() == 0).then_some(run)
}

/// Removes single nodes from the targets of faults.
fn targets(smallest: &Smallest, position: &mut Position) -> Option<Scenario> {
    let run = &smallest.scenario;
    let nodes = &run.plan.nodes;
    let index = position.previous_index(run.faults.len() * nodes.len())?;
    let mut fewer = run.clone();
    let is_possible = fewer.faults[index / nodes.len()].leave_out(&nodes[index % nodes.len()]);
    Some(if is_possible { fewer } else { run.clone() })
}

/// Resets settings to their defaults.
fn settings(smallest: &Smallest, position: &mut Position) -> Option<Scenario> {
    let mut run = smallest.scenario.clone();
    let names: Vec<String> = run.plan.settings.names().map(str::to_owned).collect();
    let index = position.previous_index(names.len())?;
    run.plan.settings = run.plan.settings.without(|other| other == names[index]);
    Some(run)
}

/// Resets the varied values of a cluster file to their defaults.
fn varied_values(smallest: &Smallest, position: &mut Position) -> Option<Scenario> {
    let mut run = smallest.scenario.clone();
    let index = position.previous_index(run.plan.varied.len())?;
    let name = run.plan.varied.keys().nth(index)?.clone();
    run.plan.varied.remove(&name);
    Some(run)
}

/// Removes elements of values that are lists of lists, such as the micro-operations of a
/// transaction.
fn values(smallest: &Smallest, position: &mut Position) -> Option<Scenario> {
    let mut run = smallest.scenario.clone();
    let of_operation =
        |(index, value): (usize, &Value)| (0..parts(value)).map(move |part| (index, part));
    let values = run.operations.iter().map(|operation| &operation.value).enumerate();
    let indices: Vec<(usize, usize)> = values.flat_map(of_operation).collect();
    let (operation, part) = indices[position.previous_index(indices.len())?];
    if let Value::Vector(list) = &mut run.operations[operation].value {
        list.remove(part);
    }
    Some(run)
}

/// How many parts of a value can be removed one by one. A sole remaining part stays.
fn parts(value: &Value) -> usize {
    match value {
        Value::Vector(list)
            if list.len() > 1 && list.iter().all(|part| matches!(part, Value::Vector(_))) =>
        {
            list.len()
        }
        _ => 0,
    }
}

/// Gives each gap between two events the shortest round length with which the run still fails.
/// The shortest length of all would be hard to read, and would fail only by a hair.
fn gaps(smallest: &Smallest, position: &mut Position) -> Option<Scenario> {
    let run = &smallest.scenario;
    let events = run.event_times();
    let mut is_next = position.end.is_none() || position.was_kept;
    loop {
        if is_next {
            position.previous_index(events.len() - 1)?;
            position.step = 0;
        }
        let index = position.end?;
        let &[from, to] = events.get(index..index + 2)? else { return None };
        // A report should show which request is stalled, and which one overtakes it.
        let is_stalled = run.stalls().any(|stall| stall.contains(&from));
        let lengths = round_lengths(to - from, u64::from(is_stalled));
        if let Some(length) = lengths.get(position.next_step()) {
            return Some(run.with_gap(from..to, *length));
        }
        is_next = true;
    }
}

/// The lengths to try for a gap, the best first. Only a gap that is not round may grow.
fn round_lengths(gap: Duration, min_ms: u64) -> Vec<Duration> {
    let mut lengths = [min_ms, 100, 1_000, 2_000, 5_000].map(Duration::from_millis).to_vec();
    lengths.retain(|length| *length < gap);
    let gap_ms = gap.as_millis() as u64;
    let unit_ms = 10_u64.pow(gap_ms.max(1).ilog10());
    let floor_ms = gap_ms / unit_ms * unit_ms;
    if Duration::from_millis(floor_ms) < gap {
        lengths.extend([floor_ms, floor_ms + unit_ms, gap_ms].map(Duration::from_millis));
    }
    lengths.retain(|length| *length >= Duration::from_millis(min_ms));
    lengths
}

/// Rounds the times of all events at once, unless they are round already.
fn times(smallest: &Smallest, position: &mut Position) -> Option<Scenario> {
    const STEPS_MS: [u64; 3] = [100, 10, 1];
    let run = &smallest.scenario;
    let is_round = run.on_grid(Duration::from_millis(1)) == *run;
    let steps_ms = if run.stalls().next().is_some() { &STEPS_MS[2..] } else { &STEPS_MS };
    let step_ms = steps_ms.get(position.next_step()).filter(|_| !position.was_kept && !is_round)?;
    Some(run.on_grid(Duration::from_millis(*step_ms)))
}

/// Makes the delays of messages explicit, and then removes those that do not matter.
fn delays(smallest: &Smallest, position: &mut Position) -> Option<Scenario> {
    let run = &smallest.scenario;
    if let (0, Some(delays)) = (position.next_step(), &smallest.run.delays) {
        let delays = PlannedDelay::of_run(delays.clone());
        // There may be thousands of messages that are no longer sent.
        if run.plan.delays.as_ref().is_none_or(|known| known.len() > delays.len()) {
            let mut written = run.clone();
            written.plan.delays = Some(delays);
            return Some(written);
        }
    }
    position
        .next_part(run.plan.delays.as_ref().map_or(0, Vec::len))
        .map(|part| run.without_delays(part))
}
