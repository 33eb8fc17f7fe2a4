//! What all strategies plan from, and the conditions that several of them have.

use std::time::Duration;

use glomers_plan::test::Ending;
use glomers_plan::{ClusterFile, KillStorage, Plan, PlannedHost};
use glomers_run::nemeses::{ADVERSARY, KILL, OPERATOR, STALL};
use glomers_run::requests::PointKind;
use glomers_workloads::test_program::case_name;
use glomers_world::{HAS_SUPERVISOR, LatencyDistribution};

use super::limits::Limits;
use super::probe::Subject;
use super::probe::survey::SECOND_SEED;
use super::promise;
use super::table::Table;
use crate::judge::Baselines;
use crate::service::survey::Survey;
use crate::service::trial::{Action, Trial};

/// After a planned outage, the recovery time grows by this much.
const GRACE: Duration = Duration::from_secs(10);
/// The mean pause between the operator commands of a planned run, and the length of their faults.
const COMMAND_INTERVAL: Duration = Duration::from_millis(400);

/// Why a strategy gets no seeds, as the report says it.
#[derive(Debug, thiserror::Error)]
pub(super) enum Reason {
    /// It is for another kind of system, or was not selected. Only the results list it.
    #[error("{0}")]
    Irrelevant(&'static str),
    /// An option, the platform or the probe's result rules it out.
    #[error("{0}")]
    Obstacle(String),
}

/// The options of a sweep, and its system.
#[derive(Debug)]
pub(super) struct Setup {
    pub(super) base: Plan,
    pub(super) limits: Limits,
    pub(super) subject: Subject,
    pub(super) table: Table,
    pub(super) baselines: Baselines,
    /// Whether its test has the command `case`.
    pub(super) selects_cases: bool,
}

impl Setup {
    pub(super) fn new(mut base: Plan, limits: Limits, subject: Subject) -> Self {
        if let Some(length) = subject.test_length {
            fit_to_test(&mut base, length, &limits);
            base.test_rules.is_lenient = true;
            base.test_rules.habits.add(&subject.habits);
            base.test_rules.rollbacks.clone_from(&subject.rollbacks);
        }
        if let Some(survey) = subject.survey.as_ref().filter(|_| limits.swarm.clients) {
            base.test_rules.overlap = Some(survey.duration);
        }
        base.durable_roles.clone_from(&subject.durable_roles);
        base.load.has_probed_roles =
            limits.adds_faults() && (subject.has_syncs || !subject.durable_roles.is_empty());
        base.load.waits_for_recovery = !limits.fixes_recovery && !promise::has_targets(&base);
        let is_probed = HAS_SUPERVISOR && !subject.phases.is_empty();
        let table = if is_probed { Table::new(&base, &limits, &subject) } else { Table::default() };
        let selects_cases = subject.survey.is_some() && base.test_options().selects_cases;
        Self {
            baselines: Baselines::new(base.clone()),
            base,
            limits,
            subject,
            table,
            selects_cases,
        }
    }

    /// Whether a seed may have this fault.
    pub(super) fn allows(&self, fault: &str) -> bool {
        match self.limits.adds_faults() {
            true => promise::is_accepted(&self.base, fault),
            false => self.base.has_fault(fault),
        }
    }

    /// The named or promised faults that have a schedule.
    pub(super) fn random_faults(&self) -> Vec<&str> {
        let mut faults = Vec::from_iter(self.base.nemesis.iter().map(String::as_str));
        faults.retain(|name| ![ADVERSARY, OPERATOR, STALL].contains(name));
        if self.limits.adds_faults() {
            let promised = promise::default_faults(&self.base);
            faults.extend(promised.into_iter().filter(|name| !self.base.has_fault(name)));
        }
        faults
    }

    /// Requires that seeds may differ in their faults.
    pub(super) fn varies_faults(&self) -> Result<(), Reason> {
        let varies = self.limits.swarm.faults || self.limits.adds_faults();
        require(varies, "the options give every seed the same faults")
    }

    /// Requires that a seed may have one of these faults.
    pub(super) fn allows_any(&self, faults: &[&str]) -> Result<(), Reason> {
        self.varies_faults()?;
        if faults.iter().any(|fault| self.allows(fault)) {
            return Ok(());
        }
        unless_ruled_out(self.limits.faults_ruled_out_by.as_deref().or(Some("the key `faults`")))
    }

    /// Requires a node that keeps its state in files, and that may get one of these faults.
    pub(super) fn has_files_for(&self, faults: &[&str]) -> Result<(), Reason> {
        self.allows_any(faults)?;
        unless_ruled_out(self.base.nemesis_script.as_ref().map(|_| "--nemesis-script"))?;
        unless_ruled_out(promise::has_targets(&self.base).then_some("--expect or --availability"))?;
        require(HAS_SUPERVISOR, "needs the `glomers` program on Linux")?;
        require(promise::is_accepted(&self.base, KILL), "the key `faults` allows no restart")?;
        self.has_observed(
            !self.subject.durable_roles.is_empty(),
            "no node reads its files after a restart",
        )
    }

    /// Requires something that the probe sees only while the nodes serve operations.
    pub(super) fn has_observed(&self, is_seen: bool, otherwise: &str) -> Result<(), Reason> {
        require(
            is_seen || !self.subject.is_uncertain,
            "unknown: too few operations succeeded in the probe, before or after its restart",
        )?;
        require(is_seen, otherwise)
    }

    /// Requires a test program whose faults may be planned.
    pub(super) fn survey(&self) -> Result<&Survey, Reason> {
        // The constant keeps the planner out of the playground's download.
        let survey = self.subject.survey.as_ref().filter(|_| HAS_SUPERVISOR);
        if survey.is_none() && self.base.has_test() {
            unless_ruled_out(self.limits.faults_ruled_out_by.as_deref())?;
        }
        survey.ok_or(Reason::Irrelevant("needs a cluster file with a [test]"))
    }

    /// Whether a planned kill of this host may lose its unsynced data.
    pub(super) fn may_lose_power(&self, host: &PlannedHost) -> bool {
        let keeps_all =
            self.limits.fixes_storage && self.base.nemesis_kill_storage == KillStorage::Kept;
        host.accepts(KILL) && !host.is_volatile && !keeps_all
    }

    /// The run of a trial, with what suits it where the options are open.
    pub(super) fn plan_of(&self, trial: &Trial, seed: u64) -> Plan {
        let (mut plan, limits) = (Plan { seed, ..trial.plan(&self.base) }, &self.limits);
        if trial.unpowered().is_some() && !limits.fixes_storage {
            plan.nemesis_kill_storage = KillStorage::UnsyncedLost;
        }
        match trial.action {
            Action::Outage { .. } if !limits.fixes_recovery => plan.recovery += GRACE,
            Action::Command { .. } if limits.swarm.faults => {
                plan.nemesis_interval = COMMAND_INTERVAL;
            }
            // This is the run in which the probe has seen the clash.
            Action::Overlap(count) if self.survey().is_ok_and(|survey| survey.has_clash) => {
                (plan.seed, plan.stalls_threads) = (SECOND_SEED, true);
                plan.operations.iter_mut().for_each(|all| all.truncate(count));
                plan.test_rules.ending = Ending::Nothing;
            }
            Action::Overlap(count) => {
                if limits.swarm.latency {
                    plan.latency.distribution = LatencyDistribution::Uniform;
                }
                // The cases of a suite meet each other often enough in one round.
                if self.survey().is_ok_and(|survey| survey.cases.len() > 1) {
                    plan.operations.iter_mut().for_each(|all| all.truncate(count));
                }
            }
            Action::LoseReply | Action::LoseRequest | Action::LateReply
                if self.is_of_library(trial) =>
            {
                plan.test_rules.ending = Ending::Check;
            }
            _ => {}
        }
        plan
    }

    /// Whether the point is in a suite whose servers call no others, so that the code which meets
    /// the fault ends with the test's process.
    fn is_of_library(&self, trial: &Trial) -> bool {
        let (Some(point), Ok(survey)) = (&trial.point, self.survey()) else { return false };
        survey.cases.iter().any(|case| case_name::is_named(case))
            && point.after_kill_of.is_none()
            && survey
                .points
                .iter()
                .all(|it| it.kind == PointKind::Sync || !self.base.nodes.contains(&it.src))
    }
}

pub(super) fn require(holds: bool, otherwise: &str) -> Result<(), Reason> {
    if holds { Ok(()) } else { Err(Reason::Obstacle(otherwise.to_owned())) }
}

pub(super) fn relevant_if(holds: bool, otherwise: &'static str) -> Result<(), Reason> {
    if holds { Ok(()) } else { Err(Reason::Irrelevant(otherwise)) }
}

pub(super) fn unless_ruled_out(option: Option<&str>) -> Result<(), Reason> {
    option.map_or(Ok(()), |option| Err(Reason::Obstacle(format!("ruled out by {option}"))))
}

/// Makes the faults last for a whole execution of a test with this length.
pub fn fit_to_test(plan: &mut Plan, length: Duration, limits: &Limits) {
    if limits.fixes_length {
        return;
    }
    // A test that doesn't retry may never succeed under faults, so it first gets time without them.
    if !limits.fixes_delay && plan.cluster.as_ref().is_some_and(ClusterFile::repeats_failing_test) {
        // A sweep may double the latency.
        plan.nemesis_delay = 2 * length;
    }
    plan.time_limit = plan.nemesis_delay + plan.time_limit.max(length);
}
