//! Where each replay holds the test, and when it reads the data.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use glomers_data::Gap;
use glomers_data::reading::Data;
use glomers_plan::script::{Fault, Statement};
use glomers_protocol::NodeId;
use glomers_run::account::Account;

use super::Examination;
use crate::judge::effects::operation::Layout;
use crate::judge::effects::readings::{self, Cut, Wait};
use crate::judge::effects::{FaultedRun, Stop};
use crate::judge::runs::Abort;

impl<'a> Examination<'a, '_> {
    /// When to read the data, so that the service has had this time after the faults and the hold.
    pub(super) fn wait(&mut self, repair_time: Duration) -> Result<Wait, Stop> {
        let wait = self.wait_until(repair_time);
        if self.layout == Layout::Remote {
            return Ok(wait);
        }

        // A test that shares its application's host keeps running, and may stop waiting. It may
        // have started its timeout long before the cut.
        if self.grace.is_none() {
            let cut = self.cut_after();
            let mut report = self.baselines.run(cut.plan_of_report(wait), self.runs)?;
            if let Some(end) = report.wait_cut_short_at {
                let mut plan = cut.plan_of_report(Wait::Until(end));
                plan.test_rules.intervention.max_requests = None;
                report = self.baselines.run(plan, self.runs)?;
            }
            self.grace = cut.timeout_in(&report, wait).map(|timeout| timeout / 2);
        }
        if let Some(timeout) = self.faulted_cut().timeout_in(&*self.faulted_replay(wait)?, wait) {
            self.grace = Some(timeout / 2);
        }
        Ok(wait)
    }

    pub(super) fn wait_until(&self, repair_time: Duration) -> Wait {
        Wait::at_least_until(self.calm_since() + repair_time)
    }

    /// When the faults have ended, and the test is held in both runs.
    pub(super) fn calm_since(&self) -> Duration {
        let Cut { at, healed_at, .. } = self.faulted_cut();
        at.max(healed_at).max(self.cut_after().at)
    }

    pub(super) fn faulted_cut(&self) -> Cut<'a> {
        let at = self.encounter.actual.after(self.encounter.operation.actual_end);
        let ends = self.run.faults.iter().map(|fault| fault.period().end);
        let healed_at = ends.max().unwrap_or_default();
        Cut { plan: self.faulted_plan, run: self.run.account, at, healed_at, ..self.cut_after() }
    }

    pub(super) fn cut_after(&self) -> Cut<'a> {
        let at = self.encounter.usual.after(self.encounter.operation.usual.end);
        Cut {
            plan: self.usual_plan,
            run: self.usual_run,
            layout: self.layout,
            at,
            healed_at: Duration::ZERO,
            grace: self.grace,
        }
    }

    pub(super) fn cut_before(&self, step: usize) -> Cut<'a> {
        Cut { at: self.encounter.usual.before(step), ..self.cut_after() }
    }

    /// A replay without the fault, which the seeds of a sweep share.
    pub(super) fn replay(&mut self, cut: Cut<'_>, wait: Wait) -> Result<Arc<Account>, Stop> {
        let replay = self.baselines.run(cut.plan(wait), self.runs)?;
        self.checked(cut, replay)
    }

    pub(super) fn faulted_replay(&mut self, wait: Wait) -> Result<Arc<Account>, Stop> {
        let cut = self.faulted_cut();
        let replay = self.runs.execute(cut.plan(wait))?;
        self.checked(cut, replay)
    }

    fn checked(&mut self, cut: Cut<'_>, replay: Arc<Account>) -> Result<Arc<Account>, Stop> {
        self.check.gaps.extend(replay.wait_cut_short_at.map(|_| Gap::ShortWait));
        if cut.is_repeated_in(&replay) { Ok(replay) } else { Err(Abort::Diverged.into()) }
    }

    pub(super) fn read(&mut self, cut: Cut<'_>, wait: Wait) -> Result<Data, Stop> {
        Ok(readings::data(&*self.replay(cut, wait)?).ok_or(Gap::StateFailed)?)
    }

    /// The data under the fault, without the stores that were allowed to forget theirs.
    pub(super) fn read_faulted(&mut self, wait: Wait) -> Result<Data, Stop> {
        let replay = self.faulted_replay(wait)?;
        // After the cut, an application in the test may be a little faster than it was.
        let start = replay.ready + self.encounter.start.min(self.faulted_cut().at);
        if !replay.hits().any(|fault| fault.end >= start) {
            return Err(Gap::NotRepeated.into());
        }
        let data = readings::data(&replay).ok_or(Gap::StateFailed)?;
        if data.stores.len() < self.stores.len() {
            self.check.gaps.insert(Gap::StateFailed);
        }
        let data = self.without_forgetful_stores(data);
        if data.stores.is_empty() { Err(Gap::Forgetful.into()) } else { Ok(data) }
    }

    pub(super) fn without_forgetful_stores(&mut self, mut data: Data) -> Data {
        for store in forgetful_stores(self.run, self.usual_run) {
            data.stores.remove(&store);
            self.check.gaps.insert(Gap::Forgetful);
        }
        data
    }
}

/// The stores that the faults have restarted, and that are `volatile` or keep nothing in files.
/// A fault may prevent a store's only write, so the `usual` run counts too.
fn forgetful_stores(run: &FaultedRun<'_>, usual: &Account) -> BTreeSet<NodeId> {
    let restarts = |statement: &Statement, host: &NodeId| match &statement.fault {
        Some(Fault::Kill(hosts) | Fault::Deploy(hosts, _)) => hosts.contains(host),
        _ => false,
    };
    let mut stores = BTreeSet::new();
    for (index, host) in run.plan.hosts().into_iter().enumerate() {
        let mut uses = [run.account, usual].into_iter().filter_map(|it| it.file_uses.get(index));
        let has_files = uses.any(|files| files.has_synced || files.has_written);
        let is_forgetful = host.is_volatile || !has_files;
        if host.has_state && is_forgetful && run.faults.iter().any(|it| restarts(it, &host.name)) {
            stores.insert(host.name);
        }
    }
    stores
}
