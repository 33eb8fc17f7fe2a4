//! The steps with which a strategy plans one seed. They change only what the options leave open.

use std::collections::BTreeSet;
use std::time::Duration;

use glomers_node::Random;
use glomers_plan::episodes::{Episode, Phase};
use glomers_plan::script::{Fault, Statement};
use glomers_plan::{FaultScript, KillStorage, Plan};
use glomers_run::nemeses::{ADVERSARY, KILL, LATE, OPERATOR, STALL};
use glomers_run::registry::find_setting;
use glomers_text::joined;

use super::limits::Swarm;
use super::promise::{POWER_FAILURE, TORN_POWER_FAILURE};
use super::setup::Setup;
use super::{promise, swarm, varied};
use crate::judge::PROBE_SEED;
use crate::service::trial::{Action, Trial};

/// The time limit of seed 0, if seeds grow. Every second seed adds a second.
const FIRST_LENGTH_S: u64 = 10;
/// The fraction of seeds that run operator commands beside the faults of another strategy.
const WITH_COMMANDS: f64 = 1.0 / 3.0;
/// The fraction of the seeds with power failures in which those tear writes.
const TORN: f64 = 0.5;
/// The range of the mean pause between commands, which is also the mean length of their faults.
const COMMAND_INTERVAL_MS: (u64, u64) = (300, 1_500);

/// One seed of a strategy.
pub(super) struct Turn<'a> {
    pub(super) setup: &'a Setup,
    pub(super) seed: u64,
    /// How many earlier seeds the strategy has had.
    pub(super) number: u64,
    /// The strategy's list of planned runs.
    pub(super) trials: &'a [Trial],
}

/// What a strategy has chosen for a seed.
pub(super) enum Draft {
    /// A plan with random faults, and its description.
    Random(Box<Plan>, String),
    /// A planned run, and its index in the strategy's list.
    Planned(usize, Box<Trial>),
}

impl Turn<'_> {
    /// Each choice has its own stream, so fixing one does not change the others.
    pub(super) fn stream(&self, name: &str) -> Random {
        swarm::stream(self.seed, name)
    }

    /// The item whose turn it is.
    pub(super) fn cycle<T: Copy>(&self, items: &[T]) -> T {
        items[(self.number % items.len() as u64) as usize]
    }

    /// Whether each trial of the strategy has had its seeds: one alone, and one with the suite.
    pub(super) fn is_repetition(&self) -> bool {
        self.number >= self.trials.len() as u64 * if self.setup.selects_cases { 2 } else { 1 }
    }

    /// The run of a draft should be limited to one of these cases.
    pub(super) fn cases(&self, draft: &Draft) -> Vec<String> {
        let (true, Ok(survey)) = (self.setup.selects_cases, self.setup.survey()) else {
            return Vec::new();
        };
        match draft {
            Draft::Planned(..) if self.number / self.trials.len() as u64 == 1 => Vec::new(),
            Draft::Planned(_, trial) => trial.cases(survey).to_vec(),
            Draft::Random(..) => {
                let known = survey.points.iter().flat_map(|point| &point.context.case);
                let all = Vec::from_iter(BTreeSet::from_iter(known.chain(&survey.shared_cases)));
                Vec::from_iter(self.stream("case").choose(&all).copied().cloned())
            }
        }
    }

    /// The next planned run. Repetitions aim at other occurrences of its point.
    pub(super) fn next_trial(&self) -> Draft {
        let index = (self.number % self.trials.len() as u64) as usize;
        let mut trial = self.trials[index].clone();
        if self.is_repetition() {
            trial.occurrence = self.stream("occurrence").below(1 << 16) as usize;
        }
        Draft::Planned(index, Box::new(trial))
    }

    /// The unchecked plan of a draft, and its description.
    pub(super) fn expand(&self, draft: &Draft) -> (Plan, String) {
        match draft {
            Draft::Random(plan, variation) => {
                let mut plan = Plan::clone(plan);
                let values = varied::choose(&mut plan, &self.setup.limits);
                self.require_redundancy(&mut plan);
                let choices = [variation].into_iter().chain(&values).filter(|it| !it.is_empty());
                (plan, joined(choices, ", "))
            }
            Draft::Planned(_, trial) => {
                (self.setup.plan_of(trial, self.seed_of(trial)), trial.to_string())
            }
        }
    }

    /// A fault at a point has the seed of the probe, so its run equals the probe's until the fault,
    /// and can't miss that point. Each later cycle of repetitions shares a seed of its own.
    fn seed_of(&self, trial: &Trial) -> u64 {
        match trial.action {
            Action::Overlap(_) | Action::Command { .. } => self.seed,
            _ if self.is_repetition() => self.number / self.trials.len() as u64,
            _ => PROBE_SEED,
        }
    }

    /// The plan of the options, with these faults. Early seeds are short.
    pub(super) fn begin(&self, faults: &[&str]) -> Plan {
        let nemesis = faults.iter().map(|&name| name.to_owned()).collect();
        let mut plan = Plan { seed: self.seed, nemesis, ..self.setup.base.clone() };
        self.shorten(&mut plan, Duration::from_secs(FIRST_LENGTH_S + self.seed / 2));
        plan
    }

    /// Lowers the time limit, unless an option depends on it.
    pub(super) fn shorten(&self, plan: &mut Plan, length: Duration) {
        let limits = &self.setup.limits;
        let is_open = !limits.fixes_length
            && limits.swarm.faults
            && plan.nemesis_script.is_none()
            && plan.operations.is_none()
            && plan.nemesis_delay.is_zero()
            && plan.liveness.is_zero()
            && plan.rate_hz * FIRST_LENGTH_S as f64 >= 2.0 * swarm::MIN_OPERATIONS
            && !plan.has_test()
            && !promise::has_targets(plan);
        if is_open {
            plan.time_limit = plan.time_limit.min(length);
        }
    }

    /// A random time in this range, of which the run has room for several.
    pub(super) fn interval(&self, plan: &Plan, (min_ms, max_ms): (u64, u64)) -> Duration {
        let interval_ms = min_ms + self.stream("interval").below(max_ms - min_ms);
        Duration::from_millis(interval_ms).min(plan.time_limit / 4)
    }

    pub(super) fn set_interval(&self, plan: &mut Plan, interval: Duration) {
        if self.setup.limits.swarm.faults {
            plan.nemesis_interval = Duration::from_millis(interval.as_millis().max(1) as u64);
        }
    }

    /// Adds some of these faults, at least one, with a random interval, and describes them.
    pub(super) fn add_some(&self, plan: &mut Plan, mut faults: Vec<&str>) -> Option<String> {
        let mut random = self.stream("faults");
        let fallback = *random.choose(&faults)?;
        faults.retain(|_| random.chance(0.5));
        faults.extend(faults.is_empty().then_some(fallback));
        plan.nemesis.extend(faults.iter().map(|&name| name.to_owned()));
        if faults == [LATE] {
            return Some("late messages".to_owned());
        }
        let interval = plan.nemesis_interval.mul_f64(0.2 * 10_f64.powf(random.f64()));
        self.set_interval(plan, interval.min(plan.time_limit / 4));
        Some(format!("{} every {} s", faults.join(" and "), plan.nemesis_interval.as_secs_f64()))
    }

    /// Adds operator commands, at their own pace.
    pub(super) fn add_commands(&self, plan: &mut Plan) {
        plan.nemesis.push(OPERATOR.to_owned());
        self.set_interval(plan, self.interval(plan, COMMAND_INTERVAL_MS));
    }

    /// Makes added kills lose unsynced data, in some seeds only a part of it. They then spare the
    /// roles that never sync, and those that are `volatile`.
    pub(super) fn cut_power(&self, plan: &mut Plan) {
        self.cut_power_with(plan, self.stream("torn writes").chance(TORN));
    }

    /// The same, with torn writes if `tears`, where the sweep may have any.
    pub(super) fn cut_power_with(&self, plan: &mut Plan, tears: bool) {
        let (limits, hosts) = (&self.setup.limits, plan.hosts());
        let mut volatile = hosts.iter().filter(|host| host.is_volatile && host.accepts(KILL));
        let mut roles = plan.durable_roles.clone();
        roles.retain(|role, syncs| *syncs && volatile.clone().all(|host| host.role != *role));
        let is_promised =
            if plan.load.has_probed_roles { !roles.is_empty() } else { volatile.next().is_none() };
        if limits.fixes_storage || !limits.adds_faults() || !is_promised {
            return;
        }
        // These seeds are about disks, so a test learns in the end that its connections are gone.
        if plan.has_test() {
            let victims = hosts.iter().filter(|host| roles.contains_key(&host.role));
            let nodes = victims.map(|host| host.name.clone()).collect();
            let end = plan.time_limit.saturating_sub(Duration::from_nanos(1));
            let reset = Statement::at(end, None, Fault::Reset { nodes, peers: None });
            plan.nemesis_script = Some(FaultScript::new([reset]));
        }
        // The seeds of a challenge are fixed, and a service does not answer for its database's log.
        let is_torn = tears && !limits.is_official && !plan.has_test();
        plan.nemesis_kill_storage =
            if is_torn { KillStorage::Torn } else { KillStorage::UnsyncedLost };
        plan.durable_roles = roles;
    }

    /// Lets executions of a test overlap, if they can. For a test that does not retry, it would not
    /// be known which execution a failed request belongs to.
    pub(super) fn overlap(&self, plan: &mut Plan) {
        let Setup { limits, subject, .. } = self.setup;
        let can_overlap = self.setup.survey().is_ok_and(|survey| survey.no_overlap.is_none());
        if can_overlap && !subject.habits.is_fragile && limits.swarm.clients {
            plan.concurrency = 2;
            plan.rate_hz *= if limits.swarm.rate { 2.0 } else { 1.0 };
        }
    }

    /// Varies the load of a plan whose faults are chosen, and adds commands to some plans.
    pub(super) fn finish(&self, mut plan: Plan, faults: impl IntoIterator<Item = String>) -> Draft {
        let Setup { base, limits, .. } = self.setup;
        // The kills of a crash test must not wait for commands, and episodes have their own.
        let is_mixed = limits.commands_ruled_out_by.is_none()
            && !plan.load.is_crash_test
            && plan.episodes.is_empty()
            && self.stream("operator").chance(WITH_COMMANDS)
            && base.has_operator_commands();
        if (is_mixed || base.has_fault(OPERATOR)) && !plan.has_fault(OPERATOR) {
            match plan.nemesis.iter().all(|name| name == ADVERSARY || name == STALL) {
                true => self.add_commands(&mut plan),
                false => plan.nemesis.push(OPERATOR.to_owned()),
            }
        }
        // The options of faults that are off would be rejected.
        let is_off = |it: &str| find_setting(it, base).is_ok() && find_setting(it, &plan).is_err();
        plan.settings = plan.settings.clone().without(is_off);
        let mut choices = swarm::vary_load(&mut plan, limits);
        choices.extend(faults);
        if limits.swarm != Swarm::NONE {
            plan.fail_fast = true;
            plan.has_stalest_reads = self.cycle(&[true, false]) && !plan.host_kind().has_servers();
            let others = [
                (plan.has_fault(OPERATOR), "operator commands"),
                (plan.has_fault(STALL), "stalls of threads"),
            ];
            choices.extend(others.into_iter().filter(|it| it.0).map(|it| it.1.to_owned()));
        }
        Draft::Random(Box::new(plan), choices.join(", "))
    }

    /// Makes a plan require what the cluster could do in the probe.
    fn require_redundancy(&self, plan: &mut Plan) {
        let Setup { base, limits, subject, .. } = self.setup;
        plan.redundancy.clone_from(&subject.redundancy);

        // A command may remove a member on purpose, and a setting may change the quorum.
        let is_command =
            |it: &Episode| matches!(it.phase, Phase::Command(_) | Phase::RejoinAfter(_));
        if plan.episodes.is_empty()
            || plan.episodes.list.iter().any(is_command)
            || plan.varied != varied::for_probe(base, limits).varied
        {
            plan.redundancy.dispensable.clear();
        }
        if plan.redundancy.applies_to(&plan.nodes) {
            let absences = plan.redundancy.time_limit(plan.episodes.timeout);
            plan.time_limit = plan.time_limit.saturating_add(absences);
        }
    }
}

/// What the report calls a fault of this plan.
pub(super) fn fault_name<'a>(plan: &Plan, name: &'a str) -> &'a str {
    match (name, plan.nemesis_kill_storage) {
        (KILL, KillStorage::UnsyncedLost) => POWER_FAILURE,
        (KILL, KillStorage::Torn) => TORN_POWER_FAILURE,
        _ => name,
    }
}

/// The random faults of a plan.
pub(super) fn describe_faults(plan: &Plan) -> String {
    joined(plan.nemesis.iter().map(|name| fault_name(plan, name)), " and ")
}
