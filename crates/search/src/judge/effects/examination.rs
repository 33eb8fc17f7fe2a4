//! The readings that one fault needs. Most faults leave the data exactly as it is without them, and
//! need only one. Each further reading is taken only while a difference remains.
//!
//! - `replays`: the readings; `variants`: those that show the noise; `naming`: the result in words.

mod naming;
mod replays;
mod variants;

use std::time::Duration;

use glomers_data::comparison::{Mismatch, Moment, Reference};
use glomers_data::noise::Noise;
use glomers_data::reading::Data;
use glomers_data::{DataCheck, Deviation, Difference, Gap};
use glomers_plan::Plan;
use glomers_protocol::NodeId;
use glomers_run::account::Account;
use glomers_run::requests::bypass::bypassed_stores;
use glomers_verdict::cases::Flaw;

use super::encounter::{Answer, Encounter, case_at};
use super::operation::{Layout, Operation, Steps, is_preparing};
use super::readings::{self, Cut, Wait};
use super::{Anomaly, Examined, FaultedRun, Stop};
use crate::judge::REPAIR_TIME;
use crate::judge::baselines::{Baselines, FixedParts, observing, without_fault};
use crate::judge::runs::{Abort, Runs};

/// A difference that outlasts `REPAIR_TIME` gets this long in all. A queue may have to expire a
/// lease, find the job and back off before it retries.
const LATE_REPAIR_TIME: Duration = Duration::from_secs(290);
/// Work in the background is traced to one of this many earlier requests.
const MAX_EARLIER_STEPS: usize = 4;

struct Examination<'a, 'r> {
    run: &'a FaultedRun<'a>,
    baselines: &'a Baselines,
    runs: &'a mut Runs<'r>,
    /// The plans of the runs with and without the fault, which end with the case's execution.
    faulted_plan: &'a Plan,
    usual_plan: &'a Plan,
    usual_run: &'a Account,
    encounter: &'a Encounter<'a>,
    layout: Layout,
    /// See [`Cut`].
    grace: Option<Duration>,
    parts: &'a FixedParts,
    /// The hosts with the key `state`.
    stores: &'a [NodeId],
    answer: Answer,
    check: DataCheck,
    /// See [`Examined`].
    recovery: Duration,
}

/// Data that a correct service would not have.
struct Finding {
    /// The index of the step to which it belongs.
    step: usize,
    /// When the data was read.
    wait: Wait,
    /// Whether that step writes to any table that differs.
    is_of_step: bool,
    /// From the data after that step.
    differences: Vec<Difference>,
    /// From the data before it.
    remains: Vec<Difference>,
}

pub(super) fn examine(
    run: &FaultedRun<'_>,
    baselines: &Baselines,
    runs: &mut Runs<'_>,
) -> Result<Examined, Stop> {
    let hosts = run.plan.hosts();
    let stores = Vec::from_iter(hosts.iter().filter(|it| it.has_state).map(|it| it.name.clone()));
    let start = run.faults[0].period().start;
    if stores.is_empty() {
        return Err(Gap::NoState.into());
    }
    if run.plan.concurrency > 1 || run.earlier.iter().any(|fault| fault.period().end >= start) {
        return Err(Gap::NoReference.into());
    }

    // The run without the fault shows what the test would have done.
    let case = case_at(run.account, start).ok_or(Gap::NoOperation)?;
    let faulted_plan = &observing(run.plan, case.execution.index + 1);
    let usual_plan = &without_fault(faulted_plan, run.earlier);
    let usual_run = &*baselines.run(usual_plan.clone(), runs)?;
    let last_case = usual_run.test.cases.iter().map(|case| case.period.end).max();
    let common = last_case.map_or(start, |end| end.min(start));
    if usual_run.test.digest.before(common) != run.account.test.digest.before(common) {
        return Err(Abort::Diverged.into());
    }

    let usual_case = case_at(usual_run, start).ok_or(Gap::NoOperation)?;
    let layout = Layout::of(usual_run, usual_case, start);
    let parts = &baselines.parts(run.plan, runs)?;
    let steps = |run| Steps::of(run, case.execution.index, layout, parts).ok_or(Gap::NoOperation);
    let usual = steps(usual_run)?;
    let actual = steps(run.account)?;
    let operation = Operation::find(&usual, &actual, start, case).ok_or(Gap::NoOperation)?;
    let encounter = &Encounter { case, usual, actual, operation, start };
    if let Some(gap) = encounter.obstacle(layout, &stores) {
        return Err(gap.into());
    }
    let receiver = &encounter.request().exchange.request.dest;
    let is_fixture = bypassed_stores(&hosts, &usual_run.exchanges).contains(receiver)
        || encounter.is_direct(&stores) && is_preparing(usual_run, usual_case, start);
    if is_fixture && encounter.is_disturbed() {
        return Err(Gap::Fixture.into());
    }

    let mut examination = Examination {
        run,
        baselines,
        runs,
        faulted_plan,
        usual_plan,
        usual_run,
        encounter,
        layout,
        grace: None,
        parts,
        stores: &stores,
        answer: encounter.answer(run, &stores),
        check: DataCheck { is_compared: true, ..DataCheck::default() },
        recovery: run.recovery,
    };
    let anomaly = examination.anomaly()?;
    Ok(Examined { check: examination.check, anomaly, recovery: examination.recovery })
}

impl Examination<'_, '_> {
    fn anomaly(&mut self) -> Result<Option<Anomaly>, Stop> {
        let wait = self.wait(REPAIR_TIME)?;
        let mut noise = Noise::default();
        let mut finding = match self.compare(wait, &mut noise)? {
            Some(early) => self.compare_later(early, &noise)?,
            None => None,
        };
        if self.grace.is_some() {
            self.check.gaps.insert(Gap::ShortWait);
        }
        if finding.is_none() {
            finding = self.expired_repetition(wait)?;
        }

        // The traffic does not show where one of several requests ends, or one call of a library.
        let encounter = self.encounter;
        let is_direct = self.encounter.is_direct(self.stores);
        let has =
            |finding: &Finding, kind| finding.differences.iter().any(|it| it.deviation == kind);
        if encounter.operation.is_concurrent() {
            self.check.gaps.insert(Gap::ConcurrentRequests);
            finding.take_if(|it| !has(it, Deviation::Repeated));
        } else if is_direct {
            self.check.gaps.insert(Gap::DirectCall);
            let is_missing =
                |it: &Finding| has(it, Deviation::Missing) && self.answer != Answer::Failed;
            finding.take_if(|it| !has(it, Deviation::Repeated) && !is_missing(it));
        }
        let Some(finding) = finding else { return Ok(None) };

        let is_repeated = has(&finding, Deviation::Repeated);
        let flaw = if is_direct && is_repeated && encounter.may_be_fixture() {
            Some(Flaw::MaybeFixture)
        } else {
            // Work that a frozen application would have finished is missing, and never repeated.
            (self.grace.is_some() && !is_repeated).then_some(Flaw::ShortWait)
        };
        let needs_symptom = self.answer == Answer::MaybeHidden && !is_repeated;
        let effect = self.effect(finding)?;
        Ok(Some(Anomaly { effect, flaw, needs_symptom, case: encounter.case.clone() }))
    }

    /// `None` if the data is right. Learns about the noise only as much as that takes.
    fn compare(&mut self, wait: Wait, noise: &mut Noise) -> Result<Option<Finding>, Stop> {
        let actual = self.read_faulted(wait)?;
        let after = self.read(self.cut_after(), wait)?;

        // Only the earlier data tells a long delay from a deadline that was extended twice.
        let prompt = actual.with_strict_clock();
        if self.accepts(Reference::new(&after, &after, noise).compare(&prompt, Moment::After)) {
            return Ok(None);
        }
        let mut step = self.encounter.operation.usual.start;
        let mut before = self.read(self.cut_before(step), wait)?;
        if self.is_right(&Reference::new(&before, &after, noise), &actual) {
            return Ok(None);
        }

        self.learn_from_seed(noise, &after, wait)?;
        if self.is_right(&Reference::new(&before, &after, noise), &actual) {
            return Ok(None);
        }
        let later = self.read(self.cut_after(), self.wait_until(LATE_REPAIR_TIME))?;
        noise.learn_from_idling(&after, &later);
        let reference = Reference::new(&before, &after, noise);
        if self.is_right(&reference, &actual) {
            return Ok(None);
        }

        // A worker may still have been busy with an earlier request, while the test only polled.
        let differences = reference.compare(&actual, Moment::After).differences;
        if let Some(earlier) = self.origin(&differences, [&before, &after], noise, wait)? {
            (step, before) = earlier;
            self.answer = Answer::Acknowledged;
        }
        if self.differs_in_field(&Reference::new(&before, &after, noise), &actual) {
            self.learn_from_repetition(noise, step, [&before, &after], wait)?;
        }
        if self.differs_in_field(&Reference::new(&before, &after, noise), &actual) {
            self.learn_from_pending_work(noise, step, &before, wait)?;
        }
        let reference = Reference::new(&before, &after, noise);
        if self.is_right(&reference, &actual) {
            return Ok(None);
        }

        let Mismatch { differences, ignored } = reference.compare(&actual, Moment::After);
        self.check.ignored.extend(ignored);
        let remains = reference.compare(&actual, Moment::Before).differences;
        let is_of_step =
            is_related(&reference.compare(&before, Moment::After).differences, &differences);
        Ok(Some(Finding { step, wait, is_of_step, differences, remains }))
    }

    /// What is left of a finding after more time. Records that have merely expired are no repair.
    fn compare_later(&mut self, early: Finding, noise: &Noise) -> Result<Option<Finding>, Stop> {
        let repair_time = LATE_REPAIR_TIME.max(self.run.recovery);
        let wait = self.wait(repair_time)?;
        let Finding { step, is_of_step, .. } = &early;
        let actual = match self.read_faulted(wait) {
            Err(Stop::NotJudged(_)) => return Ok(Some(early)),
            reading => reading?,
        };
        let before = self.read(self.cut_before(*step), wait)?;
        let after = self.read(self.cut_after(), wait)?;
        let expired = self
            .read(self.cut_after(), early.wait)?
            .tables_with_more_than(&after, &noise.random_words);
        if early.differences.iter().any(|difference| expired.contains(&difference.table)) {
            return Ok(Some(early));
        }

        let reference = Reference::new(&before, &after, noise);
        let [differences, remains] =
            [Moment::After, Moment::Before].map(|it| reference.compare(&actual, it).differences);
        if differences != early.differences {
            self.recovery = repair_time;
        }
        let finding = Finding { step: *step, wait, is_of_step: *is_of_step, differences, remains };
        Ok((!self.is_right(&reference, &actual)).then_some(finding))
    }

    /// Whether the operation has taken effect once, or has failed and has had no effect.
    fn is_right(&mut self, reference: &Reference<'_>, actual: &Data) -> bool {
        self.accepts(reference.compare(actual, Moment::After))
            || self.answer == Answer::Failed
                && self.accepts(reference.compare(actual, Moment::Before))
    }

    /// Whether any value differs from a reading that would be right.
    fn differs_in_field(&self, reference: &Reference<'_>, actual: &Data) -> bool {
        let has_field = |moment| {
            reference.compare(actual, moment).differences.iter().any(|it| it.field.is_some())
        };
        has_field(Moment::After) || self.answer == Answer::Failed && has_field(Moment::Before)
    }

    /// Whether a comparison has found only noise, which is then recorded.
    fn accepts(&mut self, Mismatch { differences, ignored }: Mismatch) -> bool {
        if differences.is_empty() {
            self.check.ignored.extend(ignored);
        }
        differences.is_empty()
    }

    /// The earlier step that has caused some differences, and the data before it. `None` if the
    /// operation itself writes to their tables, or if no step does and it writes anything.
    fn origin(
        &mut self,
        differences: &[Difference],
        [before, after]: [&Data; 2],
        noise: &Noise,
        wait: Wait,
    ) -> Result<Option<(usize, Data)>, Stop> {
        let reference = Reference::new(before, after, noise);
        let own = reference.compare(&before.with_strict_clock(), Moment::After).differences;
        // What an operation leaves behind when it fails is its own, in any table.
        let is_write = !own.is_empty() || self.encounter.has_commit(self.usual_run);
        if is_related(&own, differences) || is_write && self.answer == Answer::Failed {
            return Ok(None);
        }

        let mut last_write = None;
        for step in self.encounter.earlier_steps().take(MAX_EARLIER_STEPS) {
            let data = self.read(self.cut_before(step), wait)?;
            let changes =
                Reference::new(&data, after, noise).compare(&data, Moment::After).differences;
            if is_related(&changes, differences) {
                return Ok(Some((step, data)));
            }
            if own.is_empty() && !changes.is_empty() {
                last_write.get_or_insert((step, data));
            }
        }
        Ok(last_write)
    }

    /// A number that the operation has changed twice, in a record that expires before the wait
    /// ends. A rate limit has such counters. Only a repeated request can have done that.
    fn expired_repetition(&mut self, wait: Wait) -> Result<Option<Finding>, Stop> {
        let step = self.encounter.operation.usual.start;
        let after_cut = self.cut_after();
        let requests = |Cut { run, at, .. }: Cut<'_>| {
            let requests = run.exchanges.iter().map(|exchange| &exchange.request);
            requests.filter(|it| it.at <= at && self.stores.contains(&it.dest)).count()
        };
        if requests(self.faulted_cut()) <= requests(after_cut) {
            return Ok(None);
        }

        // A store may still be down at these early readings.
        let Some(after) = readings::data(&*self.replay(after_cut, Wait::None)?) else {
            return Ok(None);
        };
        let late = self.read(after_cut, wait)?;
        let noise = Noise::default();
        let expiring = after.tables_with_more_than(&late, &noise.random_words);
        if expiring.is_empty() {
            return Ok(None);
        }
        let replays =
            [self.faulted_replay(Wait::None)?, self.replay(self.cut_before(step), Wait::None)?];
        let [Some(mut actual), Some(before)] = replays.map(|it| readings::data(&it)) else {
            return Ok(None);
        };

        // Work is still in progress, so a time may be that of another step, such as a lease.
        actual.clock.elapsed = Duration::MAX;
        let reference = Reference::new(&before, &after, &noise);
        let mut differences = reference.compare(&actual, Moment::After).differences;
        differences.retain(|it| {
            (it.deviation, it.counts) == (Deviation::Repeated, None) && expiring.contains(&it.table)
        });
        let remains = differences.clone();
        Ok((!differences.is_empty()).then_some(Finding {
            step,
            wait,
            is_of_step: true,
            differences,
            remains,
        }))
    }
}

/// Whether two lists of differences have a table in common.
fn is_related(one: &[Difference], other: &[Difference]) -> bool {
    one.iter().any(|difference| other.iter().any(|it| it.table == difference.table))
}
