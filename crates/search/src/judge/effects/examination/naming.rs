//! Turns a finding into the effect that a row shows.

use glomers_data::{Deviation, Difference, Effect};
use glomers_wire::name;

use super::{Examination, Finding};
use crate::judge::effects::Stop;
use crate::judge::effects::encounter::Answer;
use crate::judge::effects::writes::Commits;

/// The name of the operation, if a difference has nothing to do with any request.
const RECOVERY: &str = "the recovery";

impl Examination<'_, '_> {
    /// Names a finding after its request, and adds the commits that explain it.
    pub(super) fn effect(&mut self, finding: Finding) -> Result<Effect, Stop> {
        let Finding { step, wait, is_of_step, differences, remains } = finding;
        let is_acknowledged = self.answer != Answer::Failed;
        if is_acknowledged
            && !is_of_step
            && differences.iter().all(|it| it.deviation == Deviation::Other)
        {
            let remains = differences.iter().map(Difference::name).collect();
            return Ok(Effect::new(RECOVERY.to_owned(), true, Vec::new(), differences, remains));
        }

        let first = &self.encounter.usual.all[step];
        let cuts = [self.faulted_cut(), self.cut_after()];
        let replays = [self.faulted_replay(wait)?, self.replay(cuts[1], wait)?];
        let is_own = step == self.encounter.operation.usual.start;
        let runs = [0, 1].map(|side| {
            let end = if is_own { cuts[side].at } else { self.encounter.usual.after(step + 1) };
            (&*replays[side], first.at()..end)
        });
        let tables = differences.iter().chain(&remains).map(|it| it.table.clone()).collect();
        let commits = Commits::new(&runs, self.stores, tables, self.parts);

        let own_name = self.name_of(step);
        let operation = match commits.first() {
            // Requests over TLS are told apart by what they write.
            Some(commit) if name::is_opaque(&own_name) && !name::is_opaque(commit) => {
                format!("the request with {commit}")
            }
            _ => own_name,
        };
        let remains = remains.iter().map(Difference::name).collect();
        Ok(Effect::new(operation, is_acknowledged, commits.writes(), differences, remains))
    }

    /// What reports call the step with this index.
    pub(super) fn name_of(&self, step: usize) -> String {
        let first = &self.encounter.usual.all[step];
        let is_own = step == self.encounter.operation.usual.start;
        let name = if is_own { self.encounter.name() } else { &first.name };
        let is_to_store = self.stores.contains(&first.exchange.request.dest);
        match name.split_once(':') {
            // Each case chooses keys of its own.
            Some((start, _)) if is_to_store && !name::is_route(start) => format!("{start}:*"),
            _ => name.to_owned(),
        }
    }
}
