//! The readings that one fault needs. Most faults leave the data exactly as it is without them, and
//! need only one. Each further reading is taken only while a difference remains.
//!
//! - `replays`: the readings; `variants`: those that show the noise; `naming`: the result in words;
//! - `concurrent`: several requests in flight; `short_lived`: records that expire during the wait.

mod concurrent;
mod naming;
mod replays;
mod short_lived;
mod variants;

use std::collections::BTreeSet;
use std::time::Duration;

use glomers_data::comparison::{Mismatch, Moment, Reference};
use glomers_data::noise::Noise;
use glomers_data::reading::Data;
use glomers_data::{DataCheck, Deviation, Difference, Effect, Gap, Site};
use glomers_plan::Plan;
use glomers_plan::test::Aim;
use glomers_protocol::NodeId;
use glomers_run::account::Account;
use glomers_run::requests::bypass::bypassed_stores;
use glomers_verdict::cases::Flaw;

use super::encounter::{Answer, Encounter, case_at};
use super::operation::{Layout, Operation, Steps};
use super::readings::Wait;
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
    /// See [`Cut`](super::readings::Cut).
    grace: Option<Duration>,
    parts: &'a FixedParts,
    /// The hosts with the key `state`.
    stores: &'a [NodeId],
    answer: Answer,
    /// Whether the data was right only after the longer wait.
    is_late_repair: bool,
    check: DataCheck,
    /// See [`Examined`].
    recovery: Duration,
}

/// The readings of one comparison.
struct Readings {
    wait: Wait,
    actual: Data,
    /// The index of the step that `before` precedes.
    step: usize,
    before: Data,
    after: Data,
    /// The tables that are compared, if not all are.
    tables: Option<BTreeSet<String>>,
}

/// Data that a correct service would not have.
#[derive(Clone)]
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
    let layout = Layout::of(usual_run, usual_case, start, &stores);
    let parts = &baselines.parts(run.plan, runs)?;
    let steps = |run| Steps::of(run, case.execution.index, layout, parts).ok_or(Gap::NoOperation);
    let usual = steps(usual_run)?;
    let actual = steps(run.account)?.aligned_with(&usual, start).ok_or(Gap::TestWentOn)?;
    let operation =
        Operation::find(&usual, &actual, start, case, &stores).ok_or(Gap::NoOperation)?;
    let encounter = &Encounter { case, usual, actual, operation, start };
    if let Some(gap) = encounter.obstacle(layout, &stores) {
        return Err(gap.into());
    }
    let receiver = &encounter.request().exchange.request.dest;
    // Where the operations are known, a request outside them may be a fixture's.
    let has_operations = || {
        bypassed_stores(&hosts, &usual_run.exchanges).contains(receiver)
            || Layout::of(usual_run, usual_case, usual_case.period.end, &stores) == Layout::Embedded
    };
    if encounter.is_unmarked(&stores) && has_operations() {
        return Err(Gap::Unmarked.into());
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
        answer: encounter.answer(),
        is_late_repair: false,
        check: DataCheck { is_read: true, ..DataCheck::default() },
        recovery: run.recovery,
    };
    let anomaly = examination.anomaly()?;
    let unseen = examination.unseen_operation().filter(|_| anomaly.is_none());
    Ok(Examined { check: examination.check, anomaly, unseen, recovery: examination.recovery })
}

impl Examination<'_, '_> {
    fn anomaly(&mut self) -> Result<Option<Anomaly>, Stop> {
        let wait = self.wait(REPAIR_TIME)?;
        let mut noise = self.no_noise();
        let mut finding = match self.compare(wait, &mut noise)? {
            Some(early) => self.compare_later(early, &noise)?,
            None => None,
        };
        if self.grace.is_some() {
            self.check.gaps.insert(Gap::ShortWait);
        }

        let encounter = self.encounter;
        if let Some(of_all) = finding.take_if(|_| encounter.operation.is_concurrent()) {
            finding = self.compare_separately(of_all, &noise)?;
        }
        match &mut finding {
            Some(finding) => self.add_short_lived(finding, wait)?,
            None => finding = self.compare_short_lived(wait)?,
        }

        if encounter.is_unmarked(self.stores) {
            self.check.gaps.insert(Gap::DirectCall);
            finding.take_if(|it| !it.has(Deviation::Repeated));
        }
        let Some(finding) = finding else { return Ok(None) };

        // Work that a longer wait would have seen is missing, and never repeated.
        let is_early =
            self.check.gaps.contains(&Gap::ShortWait) && !finding.has(Deviation::Repeated);
        let mut effect = self.effect(finding)?;
        if let Some(Aim { request, functions, .. }) = self.run.plan.test_rules.aim.clone() {
            let common_defect = encounter.common_defect(&effect, self.run.account);
            effect.site = Site { request: Some(request), functions, common_defect };
        }
        let flaw = is_early.then_some(Flaw::ShortWait);
        Ok(Some(Anomaly { effect, flaw, case: encounter.case.clone() }))
    }

    /// A request that only reads may still shift the writes of an idle service. That is no change
    /// of its own, so the operation must have a commit, if any has.
    fn unseen_operation(&self) -> Option<Anomaly> {
        let has_commits = self.usual_run.exchanges.iter().any(|it| it.synced_at.is_some());
        let is_write = !has_commits || self.encounter.has_commit(self.usual_run);
        let operation =
            self.check.operation.clone().filter(|_| self.check.is_blind() && is_write)?;
        let effect = Effect::unseen(operation, self.check.self_test.changes.iter().cloned());
        let case = self.encounter.case.clone();
        Some(Anomaly { effect, flaw: None, case })
    }

    /// `None` if the data is right. Learns about the noise only as much as that takes.
    fn compare(&mut self, wait: Wait, noise: &mut Noise) -> Result<Option<Finding>, Stop> {
        let actual = self.read_faulted(wait)?;
        if actual.equals(&self.read(self.cut_after(), wait)?) {
            return Ok(None);
        }
        let mut readings = self.readings(actual, self.encounter.operation.usual.start, wait)?;
        let unexamined = self.check.clone();
        if self.is_right_under_other_seeds(&readings, noise)? {
            if !self.check.is_blind() {
                return Ok(None);
            }
            // That becomes a finding, which must not take a heartbeat for the operation's change.
            self.check = unexamined;
        }
        let later = self.read(self.cut_after(), self.wait_until(LATE_REPAIR_TIME))?;
        noise.learn_from_idling(&readings.after, &later);
        if self.is_right(&readings, noise) {
            return Ok(None);
        }

        // A worker may still have been busy with an earlier request, while the test only polled.
        if let Some(earlier) = self.origin(&readings, noise)? {
            (readings.step, readings.before) = earlier;
            self.answer = Answer::Acknowledged;
        }
        self.conclude(&readings, noise)
    }

    /// Adds the readings without the fault to one with it.
    fn readings(&mut self, actual: Data, step: usize, wait: Wait) -> Result<Readings, Stop> {
        let before = self.read(self.cut_before(step), wait)?;
        let after = self.read(self.cut_after(), wait)?;
        Ok(Readings { wait, actual, step, before, after, tables: None })
    }

    /// Learns the noise that only fields have. `None` if the data is right then.
    fn conclude(
        &mut self,
        readings: &Readings,
        noise: &mut Noise,
    ) -> Result<Option<Finding>, Stop> {
        if self.differs_in_field(readings, noise) {
            self.learn_from_repetition(noise, readings)?;
        }
        if self.differs_in_field(readings, noise) {
            self.learn_from_start(noise, readings)?;
        }
        if self.is_right(readings, noise) {
            return Ok(None);
        }

        let reference = readings.reference(noise);
        let Mismatch { differences, ignored } = reference.compare(&readings.actual, Moment::After);
        self.check.ignored.extend(ignored);
        let remains = reference.compare(&readings.actual, Moment::Before).differences;
        let own = reference.compare(&readings.before, Moment::After).differences;
        let (step, wait, is_of_step) =
            (readings.step, readings.wait, is_related(&own, &differences));
        let finding = Finding { step, wait, is_of_step, differences, remains };

        // Without a run that shows the noise, another value proves nothing.
        let is_only_value =
            |it: &Difference| it.deviation == Deviation::Other && it.field.is_some();
        let is_unproven = self.check.gaps.contains(&Gap::NoVariant)
            && finding.differences.iter().all(is_only_value);
        Ok((!is_unproven).then_some(finding))
    }

    /// What is left of a finding after more time. Records that have merely expired are no repair.
    fn compare_later(&mut self, early: Finding, noise: &Noise) -> Result<Option<Finding>, Stop> {
        let repair_time = LATE_REPAIR_TIME.max(self.run.recovery);
        let wait = self.wait(repair_time)?;
        let actual = match self.read_faulted(wait) {
            Err(Stop::NotJudged(_)) => return Ok(Some(early)),
            reading => reading?,
        };
        let readings = self.readings(actual, early.step, wait)?;
        let expired = self
            .read(self.cut_after(), early.wait)?
            .tables_with_lost_records(&readings.after, &noise.random_words);
        if early.differences.iter().any(|difference| expired.contains(&difference.table)) {
            return Ok(Some(early));
        }

        let [differences, remains] = readings.differences(noise);
        if differences != early.differences {
            self.recovery = repair_time;
        }
        let finding = Finding { wait, differences, remains, ..early };
        self.is_late_repair = self.is_right(&readings, noise);
        Ok((!self.is_late_repair).then_some(finding))
    }

    /// The readings that the data may equal: the operation has taken effect once, or has failed and
    /// has had no effect.
    fn right_moments(&self) -> &'static [Moment] {
        match self.answer == Answer::Failed && self.acknowledged_steps().is_empty() {
            true => &[Moment::After, Moment::Before],
            false => &[Moment::After],
        }
    }

    fn is_right(&mut self, readings: &Readings, noise: &Noise) -> bool {
        let reference = readings.reference(noise);
        let mut moments = self.right_moments().iter();
        moments.any(|moment| self.accepts(&reference, &readings.actual, *moment, readings.step))
    }

    /// Whether any value differs from a reading that would be right.
    fn differs_in_field(&self, readings: &Readings, noise: &Noise) -> bool {
        let reference = readings.reference(noise);
        let mismatches =
            self.right_moments().iter().map(|it| reference.compare(&readings.actual, *it));
        mismatches.flat_map(|it| it.differences).any(|it| it.field.is_some())
    }

    /// Whether a comparison finds only noise. Its rules must then pass the self-test for this step.
    fn accepts(
        &mut self,
        reference: &Reference<'_>,
        actual: &Data,
        moment: Moment,
        step: usize,
    ) -> bool {
        let Mismatch { differences, ignored } = reference.compare(actual, moment);
        if differences.is_empty() && !ignored.is_empty() {
            self.check.clear(ignored, reference.self_test(actual));
            self.check.operation = Some(self.name_of(step));
        }
        differences.is_empty()
    }

    /// The earlier step that has caused some differences, and the data before it. `None` if the
    /// operation itself writes to their tables, or if no step does and it writes anything.
    fn origin(
        &mut self,
        readings: &Readings,
        noise: &Noise,
    ) -> Result<Option<(usize, Data)>, Stop> {
        let Readings { wait, actual, before, after, .. } = readings;
        let reference = readings.reference(noise);
        let differences = &reference.compare(actual, Moment::After).differences;
        let own = reference.compare(before, Moment::After).differences;
        // What an operation leaves behind when it fails is its own, in any table.
        let is_write = !own.is_empty() || self.encounter.has_commit(self.usual_run);
        if is_related(&own, differences) || is_write && self.answer == Answer::Failed {
            return Ok(None);
        }

        let mut last_write = None;
        for step in self.encounter.earlier_steps(self.usual_run).take(MAX_EARLIER_STEPS) {
            let data = self.read(self.cut_before(step), *wait)?;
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
}

impl Readings {
    fn reference<'a>(&'a self, noise: &'a Noise) -> Reference<'a> {
        let reference = Reference::new(&self.before, &self.after, noise);
        match &self.tables {
            Some(tables) => reference.within(tables),
            None => reference,
        }
    }

    /// The differences from the data after the step, and from that before it.
    fn differences(&self, noise: &Noise) -> [Vec<Difference>; 2] {
        let reference = self.reference(noise);
        [Moment::After, Moment::Before].map(|it| reference.compare(&self.actual, it).differences)
    }
}

impl Finding {
    fn has(&self, deviation: Deviation) -> bool {
        self.differences.iter().any(|difference| difference.deviation == deviation)
    }
}

/// Whether two lists of differences have a table in common.
fn is_related(one: &[Difference], other: &[Difference]) -> bool {
    one.iter().any(|difference| other.iter().any(|it| it.table == difference.table))
}
