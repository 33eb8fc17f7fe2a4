//! The further runs without the fault, which show what is noise.

use super::Examination;
use crate::plan::Plan;
use crate::search::judge::baselines::varied;
use crate::search::judge::effects::Stop;
use crate::search::judge::effects::data::Data;
use crate::search::judge::effects::encounter::Encounter;
use crate::search::judge::effects::noise::Noise;
use crate::search::judge::effects::operation::Steps;
use crate::search::judge::effects::readings::{self, Cut, Wait};
use crate::workloads::test_program::execution;

impl Examination<'_, '_> {
    pub(super) fn learn_from_seed(
        &mut self,
        noise: &mut Noise,
        after: &Data,
        wait: Wait,
    ) -> Result<(), Stop> {
        let plan = varied(self.usual_plan);
        let execution = self.encounter.case.execution.index;
        let step = self.encounter.operation.usual.start;
        if let Some([_, other]) = self.read_variant(&plan, execution, step, wait)? {
            noise.learn_from_seed(after, &other);
        }
        Ok(())
    }

    pub(super) fn learn_from_repetition(
        &mut self,
        noise: &mut Noise,
        step: usize,
        first: [&Data; 2],
        wait: Wait,
    ) -> Result<(), Stop> {
        if self.usual_plan.test_options().runs_once || !self.run.earlier.is_empty() {
            return Ok(());
        }
        let plan = Plan { operations: Some(vec![execution(0); 2]), ..self.usual_plan.clone() };
        let plan = Plan { time_limit: plan.time_limit + self.encounter.usual.end, ..plan };
        if let Some([before, after]) = self.read_variant(&plan, 1, step, wait)? {
            noise.learn_from_repetition(first, [&before, &after]);
        }
        Ok(())
    }

    /// The data before a step and after the operation, in one execution of another run without the
    /// fault. `None` if that run does not get there.
    fn read_variant(
        &mut self,
        plan: &Plan,
        execution: usize,
        step: usize,
        wait: Wait,
    ) -> Result<Option<[Data; 2]>, Stop> {
        let (run, Encounter { usual, operation, .. }) =
            (&*self.baselines.run(plan.clone(), self.runs)?, self.encounter);
        let Some(steps) = Steps::of(run, execution, self.layout, self.parts) else {
            return Ok(None);
        };
        let start = steps.before(steps.counterpart(usual, step));
        let end = steps.after(steps.counterpart(usual, operation.usual.end));
        let wait = wait.delayed(end.saturating_sub(self.cut_after().at));
        let mut read = |at| {
            let replay = self.replay(Cut { plan, run, layout: self.layout, at }, wait)?;
            Ok::<_, Stop>(readings::data(&replay))
        };
        Ok(read(start)?.zip(read(end)?).map(Into::into))
    }
}
