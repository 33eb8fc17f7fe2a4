//! A seed with several planned faults, which share their boots.
//!
//! A boot only screens. Each suspect then runs alone, as the later seed that has only that fault. A
//! failure that none of those runs has had goes to the judge with its whole boot.
//!
//! - `packing`: which faults share a boot; `screening`: what it shows about each;
//! - `explained`: which of its failures have recurred.

mod explained;
pub(super) mod packing;
mod screening;

use std::collections::{BTreeMap, BTreeSet};
use std::mem::take;

use glomers_check::Validity;

use self::explained::Explained;
use self::packing::MAX_EXECUTIONS;
use self::screening::{NEAREST_FAULTS, Screening, Status, failed_cases, screen};
use super::backlog::{Backlog, UnfinishedSeed};
use super::seed::{Scope, Seed, effects};
use super::tried::{BatchResult, TrialResult};
use super::{Behavior, SeedResult, Verdict};
use crate::executor::ExecuteError;
use crate::plan::cases::{CaseResult, Reason};
use crate::run::CheckedPlan;
use crate::run::account::Account;
use crate::search::judge::{EffectScreen, Run};
use crate::search::trial::Trial;
use crate::similarity::signature;
use crate::text::count;
use crate::verdict::effects::Untested;

/// A batch gets this many boots, and one more for each `FAULTS_PER_BOOT` of its faults. The rest
/// then run alone, since their suite evidently needs a fresh service.
const MIN_BOOTS: usize = 3;
const FAULTS_PER_BOOT: usize = 4;

/// Runs the plan of a seed.
pub(super) type Execute<'a, T> = &'a dyn Fn(Seed) -> Result<Run<(Behavior, T)>, ExecuteError>;

/// A batch in progress. Its trials are known by their indices among all those of the sweep.
pub(super) struct BatchSeed<'a, T> {
    seed: Seed,
    trials: BTreeMap<usize, &'a Trial>,
    /// The last one is next.
    groups: Vec<Group>,
    boots: Vec<Boot<T>>,
    cleared: BTreeMap<usize, Option<CaseResult>>,
    /// Those that are not judged yet, each with the cases that have failed in its execution.
    suspects: BTreeMap<usize, Vec<String>>,
    /// See [`Status::MaybeInterrupted`].
    maybe_interrupted: BTreeMap<usize, Vec<CaseResult>>,
    /// The runs alone that were ever requested, and those that have yet to be taken.
    requested: BTreeSet<(usize, Scope)>,
    due: BTreeSet<(usize, Scope)>,
    /// The trials that have run alone.
    judged: BTreeSet<usize>,
    /// The trials that have got an execution of their own, because cases depend on each other.
    separated: BTreeSet<usize>,
    explained: Explained,
    summary: BatchResult,
}

/// The trials of one boot.
struct Group {
    trials: Vec<usize>,
    is_per_case: bool,
}

struct Boot<T> {
    trials: Vec<usize>,
    run: Run<(Behavior, T)>,
}

impl<'a, T> BatchSeed<'a, T> {
    pub(super) fn new(seed: Seed, trials: BTreeMap<usize, &'a Trial>) -> Self {
        let is_per_case = seed.setup.survey().is_ok_and(|survey| {
            trials.values().all(|trial| packing::own_case(trial, survey).is_some())
        });
        Self {
            groups: vec![Group { trials: trials.keys().copied().collect(), is_per_case }],
            seed,
            trials,
            boots: Vec::new(),
            cleared: BTreeMap::new(),
            suspects: BTreeMap::new(),
            maybe_interrupted: BTreeMap::new(),
            requested: BTreeSet::new(),
            due: BTreeSet::new(),
            judged: BTreeSet::new(),
            separated: BTreeSet::new(),
            explained: Explained::default(),
            summary: BatchResult::default(),
        }
    }

    /// Boots until some trials have to run alone. Returns false if none is left.
    pub(super) fn advance(
        &mut self,
        execute: Execute<'_, T>,
        backlog: &Backlog,
    ) -> Result<bool, ExecuteError> {
        while self.due.is_empty() {
            if !self.maybe_interrupted.is_empty() {
                self.test_messages();
                continue;
            }
            if self.groups.is_empty() {
                self.pursue_failures();
            }
            let Some(group) = self.groups.pop() else { break };
            let is_spent = self.boots.len() >= MIN_BOOTS + self.trials.len() / FAULTS_PER_BOOT;
            if is_spent || group.trials.len() == 1 {
                self.summary.own_boots += if is_spent { group.trials.len() } else { 0 };
                for trial in group.trials {
                    let is_separated = self.separated.contains(&trial);
                    self.request(trial, if is_separated { Scope::Suite } else { Scope::Case });
                }
            } else {
                self.record_in(backlog);
                self.boot(group, execute)?;
            }
        }
        self.record_in(backlog);
        Ok(!self.due.is_empty())
    }

    /// The trials that have to run alone. [`explain`](Self::explain) needs their results.
    pub(super) fn take_due(&mut self) -> BTreeSet<(usize, Scope)> {
        take(&mut self.due)
    }

    pub(super) fn explain(&mut self, alone: &SeedResult) {
        self.explained.add(alone);
        let Some(&TrialResult { index, .. }) = alone.trial() else {
            return;
        };
        self.judged.insert(index);
        // Where the times of cases are unknown, the fault may have met another case alone.
        let is_shared = self.trials[&index].point.iter().any(|point| point.context.is_shared);
        if is_shared && self.suspects.get(&index).is_some_and(|cases| !accounts_for(alone, cases)) {
            self.request(index, Scope::Suite);
        }
        if !self.due.contains(&(index, Scope::Suite)) {
            self.suspects.remove(&index);
        }
    }

    /// Records what its boots have shown, since the sweep may end before its next run does.
    pub(super) fn record_in(&self, backlog: &Backlog) {
        if self.boots.is_empty() {
            return;
        }
        let trials = self.suspects.keys().chain(self.maybe_interrupted.keys());
        let mut suspects = Vec::from_iter(trials.map(|index| self.trials[index].to_string()));
        let mut runs = self.boots.iter().map(|boot| &boot.run.conclusion);
        if suspects.is_empty() && runs.any(|run| self.explained.lacks_any(run)) {
            suspects.push(format!("a failure in {}", self.seed.variation));
        }
        let cleared = SeedResult { behaviour: Behavior::default(), ..self.result_of_cleared() };
        backlog.update(UnfinishedSeed { seed: self.seed.number, suspects, cleared: Some(cleared) });
    }

    fn boot(&mut self, mut group: Group, execute: Execute<'_, T>) -> Result<(), ExecuteError> {
        let (setup, run) = (&*self.seed.setup, |plan| execute(self.seed.with_plan(plan)));
        let account_of = |plan| Ok(run(plan)?.conclusion.facts.account);
        let effects = EffectScreen::new(&setup.base, &setup.baselines, &account_of)?;
        if group.is_per_case && effects.as_ref().is_some_and(EffectScreen::has_background_writes) {
            (group.is_per_case, self.summary.has_background_writes) = (false, true);
        }
        if !group.is_per_case && group.trials.len() > MAX_EXECUTIONS {
            self.groups.push(Group { trials: group.trials.split_off(MAX_EXECUTIONS), ..group });
        }
        let trials = Vec::from_iter(group.trials.iter().map(|index| self.trials[index]));
        let seed = self.seed.number + self.boots.len() as u64;
        let run = run(CheckedPlan::new(packing::plan(setup, &trials, group.is_per_case, seed))?)?;
        let account = &run.conclusion.facts.account;
        let by_effect = effects.map(|it| it.suspects(&run.plan, account)).unwrap_or_default();
        self.sort(&group, screen(&run.plan, &run.conclusion, &by_effect), account);
        self.boots.push(Boot { trials: group.trials, run });
        Ok(())
    }

    /// Decides what happens next to each trial of a boot.
    fn sort(&mut self, group: &Group, screening: Screening, account: &Account) {
        let Screening { mut statuses, has_lasting_failure } = screening;
        let (mut rest, mut entangled, mut has_suspect) = (Vec::new(), Vec::new(), false);
        for (index, &trial) in group.trials.iter().enumerate() {
            match statuses.remove(&index) {
                Some(Status::Cleared(outcome)) => drop(self.cleared.insert(trial, outcome)),
                Some(Status::MaybeInterrupted(failures)) => {
                    self.maybe_interrupted.insert(trial, failures);
                }
                Some(Status::Suspect(scope)) => {
                    has_suspect = true;
                    self.suspect(trial, scope, failed_cases(account, index));
                }
                Some(Status::Unreachable) => self.request(trial, Scope::Case),
                Some(Status::Entangled) => entangled.push(trial),
                None => rest.push(trial),
            }
        }
        // Any of them may have caused the failure, so they are bisected.
        if has_lasting_failure && !has_suspect && entangled.is_empty() {
            self.enqueue(rest.split_off(rest.len() / 2), group.is_per_case);
        }
        self.enqueue(rest, group.is_per_case);
        self.separate(entangled);
    }

    /// Clears the trials whose messages are known to be honest, and runs one alone for each other.
    fn test_messages(&mut self) {
        let mut messages = BTreeSet::new();
        for (trial, failures) in take(&mut self.maybe_interrupted) {
            if let Some(outcome) = self.explained.excuse(&failures) {
                self.cleared.insert(trial, Some(outcome));
            } else if messages.insert(signature(&failures[0].message)) {
                self.suspect(trial, Scope::Case, vec![failures[0].case.clone()]);
            } else {
                self.maybe_interrupted.insert(trial, failures);
            }
        }
    }

    /// A failure that has not recurred may need an earlier case, or the fault of one. Each call
    /// looks twice as far back.
    fn pursue_failures(&mut self) {
        let (mut alone, mut shared) = (Vec::new(), BTreeSet::new());
        let reach = NEAREST_FAULTS.max(2 * self.separated.len());
        for Boot { trials, run } in &self.boots {
            let account = &run.conclusion.facts.account;
            for case in &account.test.cases {
                let attempts = account.batch.attempts_in(case.execution.index);
                for failure in case.failures.iter().filter(|it| self.explained.lacks(it)) {
                    let earlier = attempts.iter().filter(|attempt| attempt.start <= failure.at);
                    match &Vec::from_iter(earlier.map(|attempt| trials[attempt.fault]))[..] {
                        [only] => alone.push(*only),
                        several => shared.extend(several.iter().rev().take(reach)),
                    }
                }
            }
        }
        for trial in alone {
            self.request(trial, Scope::Suite);
        }
        if self.due.is_empty() {
            self.separate(shared.into_iter().collect());
        }
    }

    fn separate(&mut self, mut trials: Vec<usize>) {
        trials.retain(|trial| self.separated.insert(*trial));
        self.enqueue(trials, false);
    }

    fn enqueue(&mut self, trials: Vec<usize>, is_per_case: bool) {
        self.groups.extend((!trials.is_empty()).then_some(Group { trials, is_per_case }));
    }

    /// Requests its run alone, unless it has had that run after an earlier boot.
    fn suspect(&mut self, trial: usize, scope: Scope, failed_cases: Vec<String>) {
        self.request(trial, scope);
        if self.due.iter().any(|(due, _)| *due == trial) {
            self.suspects.insert(trial, failed_cases);
        }
    }

    fn request(&mut self, trial: usize, scope: Scope) {
        let setup = &self.seed.setup;
        let has_choice = setup.selects_cases
            && setup.survey().is_ok_and(|survey| !self.trials[&trial].cases(survey).is_empty());
        let run = (trial, if has_choice { scope } else { Scope::Case });
        self.due.extend(self.requested.insert(run).then_some(run));
    }

    /// Judges the boots whose failures have not recurred, the last and smallest first. Returns the
    /// seed's result, and a run that shows it.
    pub(super) fn finish(
        mut self,
        execute: Execute<'_, T>,
    ) -> Result<(SeedResult, Option<Run<T>>), ExecuteError> {
        let (mut result, mut example) = (self.result_of_cleared(), None);
        for Boot { run, .. } in take(&mut self.boots).into_iter().rev() {
            if self.explained.lacks_any(&run.conclusion) {
                let seed = self.seed.with_plan(run.plan.clone());
                let control = |seed| Ok(self.explained.set_aside(execute(seed)?));
                let (judged, run) = seed.judge(self.explained.set_aside(run), control)?;
                self.explained.add(&judged);
                if add_failures(&mut result, judged) {
                    example = Some(run);
                }
            } else if (result.validity, run.conclusion.validity)
                == (Verdict::Valid, Validity::Valid)
            {
                let Run { plan, conclusion, record: (_, record) } = run;
                example = Some(Run { plan, conclusion, record });
            }
        }
        Ok((result, example))
    }

    /// The result of the faults that have needed no run of their own.
    fn result_of_cleared(&self) -> SeedResult {
        let alone = BTreeSet::from_iter(self.requested.iter().map(|(trial, _)| *trial));
        let cleared = self.cleared.iter().filter(|(trial, _)| !alone.contains(trial));
        let (base, first) = (&self.seed.setup.base, &self.boots[0].run);
        let is_excused = |case: &&CaseResult| case.reason != Reason::Passed;
        let describe = |(&index, outcome): (&usize, &Option<CaseResult>)| TrialResult {
            is_reached: true,
            is_excused: outcome.iter().any(|case| is_excused(&case)),
            ..TrialResult::new(index, self.trials[&index], base)
        };
        let mut service = self.seed.service.clone().unwrap_or_default();
        service.batch = Some(BatchResult {
            cleared: cleared.clone().map(describe).collect(),
            boots: self.boots.len(),
            alone: self.judged.len(),
            own_executions: self.separated.len(),
            ..self.summary.clone()
        });
        let runs = self.boots.iter().map(|boot| &boot.run.conclusion);
        let cases = Vec::from_iter(cleared.clone().filter_map(|(_, outcome)| outcome.clone()));
        let cleared = cleared.count() as u64;
        let faults = count(cleared, "fault");
        SeedResult {
            variation: self.seed.variation.clone(),
            strategy: self.seed.strategy_name().to_owned(),
            effects: effects(&first.plan, runs.clone()),
            validity: Verdict::Valid,
            failure: None,
            tested_too_little: false,
            sentence: format!("{faults} did no harm, and {} ran alone.", self.judged.len()),
            operations: runs.map(|run| run.counts.invoked).sum(),
            succeeded_under_faults: None,
            behaviour: first.record.0.clone(),
            untested: Untested::of(&first.conclusion.facts.account)
                .or((cleared == 0).then_some(Untested::Strategy)),
            omission: None,
            service: Some(service),
            allowed_failures: cases.iter().filter(is_excused).map(CaseResult::outcome).collect(),
            cases,
            problems: Vec::new(),
            hint: None,
            symptom: None,
            faults: Vec::new(),
            ..SeedResult::of_run(self.seed.number, &first.conclusion, false)
        }
    }
}

/// Whether a suspect's run alone has had one of the cases that failed in its batch. If none did,
/// only a finding accounts for the suspicion.
fn accounts_for(alone: &SeedResult, failed_cases: &[String]) -> bool {
    match failed_cases {
        [] => alone.validity != Verdict::Valid,
        names => alone.cases.iter().any(|result| names.contains(&result.case)),
    }
}

/// Adds the failures of a judged boot to the result of its batch. Returns whether they decide it.
fn add_failures(result: &mut SeedResult, mut judged: SeedResult) -> bool {
    result.cases.extend(take(&mut judged.cases).into_iter().filter(CaseResult::counts));
    result.problems.append(&mut judged.problems);
    result.recovered_slowly |= judged.recovered_slowly;
    let is_worse = Validity::from(judged.validity) > result.validity.into();
    if is_worse {
        *result = SeedResult {
            variation: format!("{}, with a failure that no suspect had alone", judged.variation),
            effects: take(&mut result.effects),
            service: result.service.take(),
            allowed_failures: take(&mut result.allowed_failures),
            cases: take(&mut result.cases),
            problems: take(&mut result.problems),
            ..judged
        };
    }
    is_worse
}
