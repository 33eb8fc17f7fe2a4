//! Finds the conditions that a failure of the search needs, by replays without each of them.
//!
//! The name of a stage is no evidence: its runs also differ from the official test in their seeds,
//! their load, and the stale reads of `seq-kv`.

use glomers_check::Validity;
use glomers_diagnosis::EvidenceKind;
use glomers_plan::{KillStorage, Plan};
use glomers_run::CheckedPlan;
use glomers_search::executor::{Executor, Job};
use glomers_search::judge::without_faults;
use glomers_workloads::challenges::SweepKind;
use glomers_world::Latency;

use super::budget::Budget;
use crate::cli::error::CliError;
use crate::execution::Report;

/// Another load gives another run, which may pass by chance. So it must pass with this many seeds.
const SEEDS_OF_OTHER_LOAD: u64 = 3;

/// Replays of a failed run, within the budget.
pub(super) struct Replays<'a> {
    pub(super) plan: &'a Plan,
    pub(super) executor: &'a Executor<'a>,
    pub(super) budget: &'a mut Budget,
}

impl Replays<'_> {
    /// The conditions without which the run is valid, each as a phrase to follow "with". `report`
    /// is its failure, in a stage of this `kind`. Omits those that the budget can't test.
    pub(super) fn needed_conditions(
        mut self,
        kind: SweepKind,
        report: &Report,
    ) -> Result<Vec<&'static str>, CliError> {
        let plan = self.plan;
        let mut needed = Vec::new();
        let evidence = report.conclusion.trail.as_ref().map_or(&[][..], |trail| trail.evidence());
        if evidence.contains(&EvidenceKind::StaleSeqKv) && self.passes_with_current_reads()? {
            needed.push(SweepKind::StaleReads.phrase());
        }

        let is_needed = match kind {
            SweepKind::StaleReads => false,
            // Load only makes a stale read likelier.
            SweepKind::Overlap if !needed.is_empty() => false,
            SweepKind::Overlap => return Ok(Vec::from_iter(self.needed_load()?)),
            SweepKind::LateReplies | SweepKind::Stalls | SweepKind::Adversary => {
                self.passes(without_faults(plan))?
            }
            SweepKind::PowerFailures => {
                self.passes(Plan { nemesis_kill_storage: KillStorage::Kept, ..plan.clone() })?
            }
        };
        if is_needed {
            needed.push(kind.phrase());
        }
        Ok(needed)
    }

    /// The stage of overlapping requests adds clients and latency, which also reorders messages.
    fn needed_load(&mut self) -> Result<Option<&'static str>, CliError> {
        let plan = self.plan;
        if self.always_passes(&Plan { concurrency: plan.nodes.len(), ..plan.clone() })? {
            return Ok(Some(SweepKind::Overlap.phrase()));
        }
        let latency = Latency { mean_ms: 0.0, ..plan.latency };
        Ok(self.always_passes(&Plan { latency, ..plan.clone() })?.then_some("random latency"))
    }

    fn always_passes(&mut self, changed: &Plan) -> Result<bool, CliError> {
        for seed in changed.seed..changed.seed + SEEDS_OF_OTHER_LOAD {
            if !self.passes(Plan { seed, ..changed.clone() })? {
                return Ok(false);
            }
        }
        Ok(true)
    }

    fn passes(&mut self, changed: Plan) -> Result<bool, CliError> {
        self.is_valid(Job::new(&CheckedPlan::new(changed)?))
    }

    fn passes_with_current_reads(&mut self) -> Result<bool, CliError> {
        let plan = CheckedPlan::new(self.plan.clone())?;
        let mut job = Job::new(&plan);
        job.world().end_stale_reads();
        self.is_valid(job)
    }

    fn is_valid(&mut self, job: Job<'_>) -> Result<bool, CliError> {
        if self.budget.spent() >= 1.0 {
            return Ok(false);
        }
        let run = self.executor.run(job)?.conclusion;
        self.budget.charge(run.work());
        Ok(run.validity == Validity::Valid)
    }
}
