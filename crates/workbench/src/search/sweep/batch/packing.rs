//! Which planned faults share a boot, and the plan of that boot.

use std::collections::{BTreeMap, BTreeSet};

use glomers_protocol::NodeId;

use crate::plan::Plan;
use crate::plan::batch::Batch;
use crate::plan::service::{Survey, TestRule};
use crate::search::sweep::setup::Setup;
use crate::search::trial::{Action, Outage, Pass, Trial};

/// A boot and its last execution cost about as much as four executions. A longer batch would save
/// little, and delay its results.
pub(super) const MAX_EXECUTIONS: usize = 16;
/// The same for restarts, unless the suite has more cases.
const MAX_RESTARTS: usize = 32;

/// What all faults of a batch have in common.
#[derive(PartialEq, Eq)]
struct Class<'a> {
    pass: Pass,
    /// A restart would hide that an earlier fault has left a host stuck, or has made it leak.
    restarted: BTreeSet<&'a NodeId>,
    /// All kills of a run have the same effect on disks.
    is_power_failure: bool,
    is_per_case: bool,
    /// Its reset might repair a connection that another fault has broken.
    needs_reconnection: bool,
}

/// The faults of one seed.
#[derive(Debug, Default)]
pub(in crate::search::sweep) struct Pack {
    /// Their indices among the trials of their strategy.
    pub(in crate::search::sweep) trials: Vec<usize>,
    /// How many of them each case has.
    load: BTreeMap<Option<String>, usize>,
}

impl Pack {
    /// How many executions it takes if no fault misses.
    pub(in crate::search::sweep) fn executions(&self) -> usize {
        self.load.values().copied().max().unwrap_or_default()
    }
}

impl<'a> Class<'a> {
    /// `None` if the trial needs a boot of its own.
    fn of(trial: &'a Trial, survey: &Survey) -> Option<Self> {
        let has_own_executions = matches!(
            trial.action,
            Action::Overlap(_)
                | Action::Command { .. }
                | Action::Outage { kind: Outage::Busy(_), .. }
        );
        let is_located = trial.point.as_ref().is_none_or(|point| point.after_kill_of.is_some())
            || trial.needs_reconnection
            || trial.target().is_some();
        (is_located && !has_own_executions).then(|| Self {
            pass: trial.pass,
            needs_reconnection: trial.needs_reconnection,
            restarted: trial.restarted(),
            is_power_failure: trial.unpowered().is_some(),
            is_per_case: own_case(trial, survey).is_some(),
        })
    }
}

/// The case of a trial, if the other cases of its execution may get faults too.
pub(super) fn own_case<'a>(trial: &'a Trial, survey: &Survey) -> Option<&'a String> {
    trial.target()?.case.as_ref().filter(|_| trial.outage().is_none() && survey.cases.len() > 1)
}

/// Puts each trial into the first pack that has room for it, so the packs keep their order.
pub(in crate::search::sweep) fn pack(trials: &[Trial], plan: &Plan, survey: &Survey) -> Vec<Pack> {
    let max_executions = if plan.test_options().runs_once { 1 } else { MAX_EXECUTIONS };
    let max_restarts = MAX_RESTARTS.max(survey.cases.len());
    let mut packs = Vec::<(Option<Class<'_>>, Pack)>::new();
    for (index, trial) in trials.iter().enumerate() {
        let (class, case) = (Class::of(trial, survey), own_case(trial, survey).cloned());
        let has_room = |(other, pack): &(Option<Class<'_>>, Pack)| {
            class
                .as_ref()
                .is_some_and(|it| it.restarted.is_empty() || pack.trials.len() < max_restarts)
                && class == *other
                && pack.load.get(&case).is_none_or(|load| *load < max_executions)
        };
        let chosen = packs.iter().position(has_room).unwrap_or_else(|| {
            packs.push((class, Pack::default()));
            packs.len() - 1
        });
        let (_, pack) = &mut packs[chosen];
        pack.trials.push(index);
        *pack.load.entry(case).or_default() += 1;
    }
    packs.into_iter().map(|(_, pack)| pack).collect()
}

/// The run of some trials of one pack. It has the options that each of them would have alone.
pub(super) fn plan(setup: &Setup, trials: &[&Trial], is_per_case: bool, seed: u64) -> Plan {
    let mut plan = setup.plan_of(trials[0], seed);
    let is_of_class = |rule: &TestRule| matches!(rule, TestRule::Outage | TestRule::NoRecovery);
    plan.test_rules.retain(|rule| is_of_class(rule) || setup.base.test_rules.contains(rule));
    plan.test_rules.extend(is_per_case.then_some(TestRule::FaultPerCase));
    plan.test_rules.insert(TestRule::Batch(Batch {
        pause: plan.recovery,
        sequence: setup.survey().map(|survey| survey.sequence.clone()).unwrap_or_default(),
        faults: trials.iter().map(|trial| trial.in_batch(&setup.base)).collect(),
    }));
    Plan { operations: Some(Vec::new()), nemesis_script: None, ..plan }
}
