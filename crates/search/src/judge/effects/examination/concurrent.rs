//! Several requests in flight. Each must take effect once, or not at all if it fails.
//!
//! Replays hold all of them, and release some one at a time. That shows the right data for each
//! choice among the failed ones. A fault may also change their order, so other data is wrong only
//! if the reverse order gives the usual result.

use std::collections::BTreeSet;
use std::time::Duration;

use glomers_data::comparison::{Moment, Reference};
use glomers_data::noise::Noise;
use glomers_data::reading::Data;
use glomers_data::{Deviation, Difference, Gap, WriteOutcome};
use glomers_plan::test::Release;
use glomers_run::account::Account;
use glomers_run::requests::MIN_WAIT;

use super::{Examination, Finding, Readings};
use crate::judge::effects::Stop;
use crate::judge::effects::encounter::Answer;
use crate::judge::effects::operation::{Step, has_succeeded};
use crate::judge::effects::readings::{self, Cut, Wait};

/// Each failed request doubles the number of replays.
const MAX_FAILED: usize = 3;
/// A released request has arrived after this time, and no reply can have.
const DELIVERY: Duration = Duration::from_micros(150);

/// What the replays say about the data.
enum Outcome {
    Right,
    Wrong(Finding),
    Unknown,
}

impl<'a> Examination<'a, '_> {
    /// What is left of a finding that has taken the requests for one.
    pub(super) fn compare_separately(
        &mut self,
        finding: Finding,
        noise: &Noise,
    ) -> Result<Option<Finding>, Stop> {
        let is_own = finding.step == self.encounter.operation.usual.start;
        let outcome = match is_own && self.are_separable() {
            true => self.compare_with_each_choice(&finding, noise)?,
            false => Outcome::Unknown,
        };
        Ok(match outcome {
            Outcome::Right => None,
            Outcome::Wrong(finding) => Some(finding),
            Outcome::Unknown => {
                self.check.gaps.insert(Gap::ConcurrentRequests);
                self.is_repetition(&finding)?.then_some(finding)
            }
        })
    }

    /// Whether a finding holds in any order of the requests. A number may be twice its usual value
    /// only because two requests have swapped their positions.
    fn is_repetition(&mut self, finding: &Finding) -> Result<bool, Stop> {
        if !finding.has(Deviation::Repeated) {
            return Ok(false);
        }
        let is_surplus =
            |it: &Difference| it.deviation == Deviation::Repeated && it.counts.is_some();
        let writes = self.effect(finding.clone())?.writes;
        Ok(finding.differences.iter().any(is_surplus)
            || writes.iter().any(|write| write.outcome == WriteOutcome::Repeated))
    }

    /// The indices of the concurrent requests that have succeeded, although others have failed.
    pub(super) fn acknowledged_steps(&self) -> BTreeSet<usize> {
        let steps = self.steps();
        let attempts = self.encounter.attempts();
        let mut successes = Vec::from_iter(attempts.iter().filter(|it| has_succeeded(it, steps)));
        // The marks of one function are equal, but none is ever retried.
        let mut has_success = |index: usize| {
            if self.encounter.is_call() {
                return attempts
                    .get(index)
                    .is_some_and(|it| has_succeeded(it, &steps[index..=index]));
            }
            let own =
                successes.iter().position(|it| it.exchange.digest == steps[index].exchange.digest);
            own.map(|position| successes.swap_remove(position)).is_some()
        };
        let indices = BTreeSet::from_iter((0..steps.len()).filter(|it| has_success(*it)));

        // If all have the usual status, the test has rejected one of them.
        let is_partial = indices.len() < steps.len() && !steps[0].is_to_store(self.stores);
        if is_partial { indices } else { BTreeSet::new() }
    }

    fn steps(&self) -> &'a [Step<'a>] {
        &self.encounter.usual.all[self.encounter.operation.usual.clone()]
    }

    /// Whether each request has a connection of its own, and none waits for another one's reply.
    fn are_separable(&self) -> bool {
        let steps = self.steps();
        let connections = steps.iter().filter_map(|step| step.exchange.request.connection);
        let last_sent = steps.iter().map(Step::at).max();
        BTreeSet::from_iter(connections).len() == steps.len()
            && steps.iter().all(|step| step.replied_at() > last_sent)
            && !steps[0].is_to_store(self.stores)
    }

    fn compare_with_each_choice(
        &mut self,
        of_all: &Finding,
        noise: &Noise,
    ) -> Result<Outcome, Stop> {
        let &Finding { step, wait, .. } = of_all;
        let all = Vec::from_iter(0..self.steps().len());
        let mut failed = if self.answer == Answer::Failed { all.clone() } else { Vec::new() };
        let acknowledged = self.acknowledged_steps();
        failed.retain(|index| !acknowledged.contains(index));
        if failed.len() > MAX_FAILED {
            return Ok(Outcome::Unknown);
        }

        let actual = self.read_faulted(wait)?;
        let Readings { actual, before, after, .. } = self.readings(actual, step, wait)?;
        let mut orders = Vec::new();
        for choice in 1..1_usize << failed.len() {
            let is_dropped =
                |it: &usize| failed.binary_search(it).is_ok_and(|bit| choice >> bit & 1 == 1);
            orders.push(Vec::from_iter(all.iter().copied().filter(|it| !is_dropped(it))));
        }
        orders.retain(|order| !order.is_empty());
        let has_acknowledged = !failed.is_empty() && failed.len() < all.len();
        orders.push(all.into_iter().rev().collect());

        let mut references = Vec::new();
        for order in orders {
            let Some(data) = self.read_released(&order, wait)? else { return Ok(Outcome::Unknown) };
            if self.accepts(&Reference::new(&before, &data, noise), &actual, Moment::After, step) {
                return Ok(Outcome::Right);
            }
            references.push(data);
        }

        let usual = Reference::new(&before, &after, noise);
        let reversed = references.pop().map(|it| usual.compare(&it, Moment::After));
        if !reversed.is_some_and(|it| it.differences.is_empty()) {
            return Ok(Outcome::Unknown);
        }

        // The differences are those of the failed requests, after the others.
        let before = references.pop().filter(|_| has_acknowledged).unwrap_or(before);
        let readings = Readings { wait, actual, step, before, after, tables: None };
        let [differences, remains] = readings.differences(noise);
        let is_wrong = !differences.is_empty() && (failed.is_empty() || !remains.is_empty());
        let finding = Finding { differences, remains, ..*of_all };
        Ok(if is_wrong { Outcome::Wrong(finding) } else { Outcome::Right })
    }

    /// The data after only these requests, one at a time. `None` if they can't be run like that.
    fn read_released(&mut self, order: &[usize], wait: Wait) -> Result<Option<Data>, Stop> {
        let steps = self.steps();
        let from = steps[0].at();
        let end = steps.iter().filter_map(Step::replied_at).max().unwrap_or(from);
        let turn = 2 * end.saturating_sub(from) + MIN_WAIT;
        let times = (1..).map(|number| from + number * turn);
        let release = Release {
            from,
            ports: steps.iter().map(|step| step.exchange.port).collect(),
            times: order.iter().copied().zip(times).collect(),
        };

        let at = from + order.len() as u32 * turn + DELIVERY;
        let mut plan = Cut { at, ..self.cut_after() }.plan(wait);
        plan.test_rules.intervention.release = Some(release.clone());
        let replay = self.baselines.run(plan, self.runs)?;
        Ok(readings::data(&replay).filter(|_| is_released(&replay, steps, &release, turn)))
    }
}

/// Whether exactly the chosen requests have arrived, and each was answered within its turn.
fn is_released(replay: &Account, steps: &[Step<'_>], release: &Release, turn: Duration) -> bool {
    let sender = &steps[0].exchange.request.src;
    let held = Vec::from_iter(replay.exchanges.iter().filter(|it| {
        it.request.src == *sender
            && it.request.at >= release.from
            && release.ports.contains(&it.port)
    }));
    held.len() >= steps.len()
        && held.iter().enumerate().all(|(index, exchange)| match release.times.get(&index) {
            None => exchange.arrived_at.is_none(),
            Some(&time) => {
                exchange.digest == steps[index].exchange.digest
                    && exchange.arrived_at >= Some(time)
                    && exchange.reply.is_some_and(|reply| reply.sent_at < time + turn)
            }
        })
}
