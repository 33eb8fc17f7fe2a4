//! The further runs that show what is noise.

use glomers_data::comparison::Moment;
use glomers_data::noise::Noise;
use glomers_data::reading::Data;
use glomers_data::{Deviation, Difference, Gap, Variation};
use glomers_plan::Plan;
use glomers_plan::cluster_file::TEST;
use glomers_workloads::test_program::execution;

use super::{Examination, Readings};
use crate::judge::baselines::{varied, with_varied_servers};
use crate::judge::effects::Stop;
use crate::judge::effects::encounter::Encounter;
use crate::judge::effects::operation::Steps;
use crate::judge::effects::readings::{self, Cut, Wait};

impl Examination<'_, '_> {
    /// The noise before any run has shown some.
    pub(super) fn no_noise(&self) -> Noise {
        let start = self.encounter.request().at().min(self.encounter.start);
        let end = self.faulted_cut().at.max(self.cut_after().at);
        Noise::of_request(self.usual_run.ready + start..self.usual_run.ready + end)
    }

    /// Learns the times, and then the random values, for as long as the data is not right.
    pub(super) fn is_right_under_other_seeds(
        &mut self,
        readings: &Readings,
        noise: &mut Noise,
    ) -> Result<bool, Stop> {
        if self.is_right(readings, noise) {
            return Ok(true);
        }
        let Readings { wait, after, .. } = readings;
        let execution = self.encounter.case.execution.index;
        let Some(other) = self.read_variant(&varied(self.usual_plan), execution, None, *wait)?
        else {
            self.check.gaps.insert(Gap::NoVariant);
            return Ok(false);
        };
        noise.learn_from_clock(after, &other);
        let is_late = |it: &Difference| it.deviation != Deviation::Missing && noise.is_in_time(it);
        if readings.differences(noise).iter().flatten().any(is_late)
            && !self.is_right(readings, noise)
        {
            let replays =
                [self.faulted_replay(Wait::None)?, self.replay(self.cut_after(), Wait::None)?];
            let [actual, usual] = replays.map(|it| readings::data(&it));
            noise.learn_from_end_of_request(actual.as_ref().zip(usual.as_ref()).map(Into::into));
        }
        if self.is_right(readings, noise) {
            return Ok(true);
        }

        noise.learn_from_seed(after, &other);
        let of_servers = with_varied_servers(self.usual_plan);
        if noise.has_generated_fields()
            && self.has_usual_input()
            && let Some(other) = self.read_variant(&of_servers, execution, None, *wait)?
        {
            noise.learn_from_servers(after, &other);
        }

        let ignored = readings.reference(noise).compare(&readings.actual, Moment::After).ignored;
        if ignored.iter().any(|it| it.variation == Variation::Generated) {
            let plan = Cut { plan: &varied(self.faulted_plan), ..self.faulted_cut() }.plan(*wait);
            if let Some(other) = readings::data(&*self.runs.execute(plan)?) {
                noise.learn_from_fault(&readings.actual, &other);
            }
        }
        Ok(self.is_right(readings, noise))
    }

    /// Whether the servers have got the same input from the test's host with and without the fault.
    /// That is unknown if this host also answers requests.
    fn has_usual_input(&self) -> bool {
        let mut receivers = self.usual_run.exchanges.iter().map(|it| it.request.dest.as_str());
        self.encounter.has_usual_requests() && !receivers.any(|receiver| receiver == TEST)
    }

    pub(super) fn learn_from_repetition(
        &mut self,
        noise: &mut Noise,
        readings: &Readings,
    ) -> Result<(), Stop> {
        if let Some(before) = self.read_repetition(Some(readings.step), readings.wait)?
            && let Some(after) = self.read_repetition(None, readings.wait)?
        {
            noise.learn_from_repetition([&readings.before, &readings.after], [&before, &after]);
        }
        Ok(())
    }

    /// Learns the work that is pending when the step begins, and the times in the records that the
    /// step removes.
    pub(super) fn learn_from_start(
        &mut self,
        noise: &mut Noise,
        readings: &Readings,
    ) -> Result<(), Stop> {
        let &Readings { step, wait, ref before, ref after, .. } = readings;
        let execution = self.encounter.case.execution.index;
        if !before.tables_with_lost_records(after, &noise.random_words).is_empty()
            && let Some(other) =
                self.read_variant(&varied(self.usual_plan), execution, Some(step), wait)?
        {
            noise.learn_from_clock(before, &other);
        }

        let at_start = readings::data(&*self.replay(self.cut_before(step), Wait::None)?);
        noise.learn_from_pending_work(at_start.as_ref(), before);

        // That work may take numbers from a sequence too.
        if let Some(at_start) = at_start.filter(|_| noise.has_pending_work())
            && let Some(start) = self.read_repetition(Some(step), Wait::None)?
            && let Some(end) = self.read_repetition(Some(step), wait)?
        {
            noise.learn_from_repetition([&at_start, before], [&start, &end]);
        }
        Ok(())
    }

    /// Like `read_variant`, in a second execution of the test.
    fn read_repetition(&mut self, step: Option<usize>, wait: Wait) -> Result<Option<Data>, Stop> {
        if self.usual_plan.test_options().runs_once || !self.run.earlier.is_empty() {
            return Ok(None);
        }
        let plan = Plan { operations: Some(vec![execution(0); 2]), ..self.usual_plan.clone() };
        let plan = Plan { time_limit: plan.time_limit + self.encounter.usual.end, ..plan };
        self.read_variant(&plan, 1, step, wait)
    }

    /// The data before a step, or else after the operation, in one execution of another run without
    /// the fault. `None` if that run does not get there.
    fn read_variant(
        &mut self,
        plan: &Plan,
        execution: usize,
        step: Option<usize>,
        wait: Wait,
    ) -> Result<Option<Data>, Stop> {
        let (run, Encounter { usual, operation, .. }) =
            (&*self.baselines.run(plan.clone(), self.runs)?, self.encounter);
        let Some(steps) = Steps::of(run, execution, self.layout, self.parts) else {
            return Ok(None);
        };
        let end = steps.after(steps.counterpart(usual, operation.usual.end));
        let wait = wait.delayed(end.saturating_sub(self.cut_after().at));
        let at = step.map_or(end, |step| steps.before(steps.counterpart(usual, step)));
        Ok(readings::data(&*self.replay(Cut { plan, run, at, ..self.cut_after() }, wait)?))
    }
}
