//! Decides a failed case by experiments: replays of its run, each with one change.
//!
//! `reasoning` says which experiments to make and what follows from them. This file runs them.

mod reasoning;

use std::rc::Rc;
use std::time::Duration;

use glomers_world::Side;

use self::reasoning::{Cause, Experiment, Laboratory, Reaction, Situation, decide};
use super::trial::DOWNTIME;
use crate::executor::ExecuteError;
use crate::plan::Plan;
use crate::plan::cases::{CaseResult, Fate, Ground};
use crate::plan::service::{PointKind, TestRule};
use crate::run::CheckedPlan;
use crate::run::account::Account;
use crate::run::nemeses::script::{self, Start, Statement};
use crate::run::nemeses::{ConnectionFault, Fault, KILL, REACTION_TIME};
use crate::run::replay::Replay;
use crate::run::requests::{Entry, MIN_WAIT};
use crate::run::test_host::CaseRun;
use crate::similarity::{pattern, signature};
use crate::verdict::Conclusion;
use crate::workloads::test_program::completion::Requests;
use crate::workloads::test_program::execution;

/// A test that is cut off may retry forever, so it gets only this much more time than it had taken.
const OVERTIME: Duration = Duration::from_secs(5);
/// A suite may report its results only after its other cases have given up too.
const OVERTIME_OF_SUITE: Duration = Duration::from_secs(60);

type Run<'a> = &'a dyn Fn(&CheckedPlan) -> Result<Account, ExecuteError>;

/// Whether experiments may change the fate of this case. A kept test has the rulings of the code
/// that it was kept for.
pub(super) fn is_open(plan: &Plan, CaseRun { result, .. }: &CaseRun) -> bool {
    let is_ruled = |rule: &TestRule| matches!(rule, TestRule::Ruled(it) if it.covers(result));
    plan.has_cases()
        && plan.test_rules.contains(&TestRule::Lenient)
        && (result.ground == Ground::Open
            || result.ground.fate() == Fate::Wrong && plan.test_rules.iter().any(is_ruled))
}

/// The new grounds of a run's open cases, up to the first that is wrong. A held test gives the
/// service `recovery` after the faults.
pub(super) fn rulings(
    plan: &CheckedPlan,
    first: &Conclusion,
    recovery: Duration,
    run: Run<'_>,
) -> Result<Vec<CaseResult>, ExecuteError> {
    let (account, options) = (Rc::new(first.facts.account.clone()), plan.test_options());
    let replay = Replay::of_recorded_run(plan, &account.test.history, &first.faults)?;
    let (mut rulings, mut known) = (Vec::<CaseResult>::new(), Vec::new());
    for case in account.test.cases.iter().filter(|case| is_open(plan, case)) {
        if rulings.iter().any(|ruling| ruling.covers(&case.result)) {
            continue;
        }
        let mut faults = replay.checked().faults().to_vec();
        faults.retain(|fault| period(fault).0 <= case.end);
        let ground = decide(&mut Scene {
            replay: replay.plan(),
            recovery,
            run,
            known: &mut known,
            account: Rc::clone(&account),
            case: case.clone(),
            faults,
        })?;
        if ground != case.result.ground {
            rulings.push(CaseResult { ground, ..case.result.clone() });
        }
        if ground.fate() == Fate::Wrong && !options.accepts(&case.result, Fate::Wrong) {
            break;
        }
    }
    Ok(rulings)
}

/// The plan whose own verdict follows these rulings.
pub(super) fn with_rulings(plan: &Plan, rulings: &[CaseResult]) -> Plan {
    let mut plan = plan.clone();
    plan.test_rules.retain(
        |rule| !matches!(rule, TestRule::Ruled(old) if rulings.iter().any(|new| old.covers(new))),
    );
    plan.test_rules.extend(rulings.iter().cloned().map(TestRule::Ruled));
    plan
}

/// A failed case, with its run and the faults before its end.
struct Scene<'a> {
    replay: &'a Plan,
    recovery: Duration,
    run: Run<'a>,
    /// The experiments so far, which the cases of a run often share.
    known: &'a mut Vec<(Plan, Rc<Account>)>,
    account: Rc<Account>,
    case: CaseRun,
    faults: Vec<Statement>,
}

impl Laboratory for Scene<'_> {
    type Error = ExecuteError;

    fn situation(&self) -> Situation {
        let (CaseRun { result, requests, .. }, case) = (&self.case, &self.case);
        Situation {
            earlier_ruling: Some(result.ground).filter(|ground| *ground != Ground::Open),
            cause: match &self.faults[..] {
                [] => Cause::Overlap,
                all if all.iter().all(|it| matches!(it.fault, Some(Fault::Stall { .. }))) => {
                    Cause::Stall
                }
                _ => Cause::Fault,
            },
            is_final: result.is_final,
            is_check: result.case == CaseResult::CHECK,
            is_concurrent: self.replay.concurrency > 1,
            follows_trouble: self.trouble().next().is_some(),
            retries: !self.replay.test_rules.contains(&TestRule::Fragile),
            has_failed_request: *requests != Requests::Answered,
            has_polled: case.has_polled,
            has_gone_on: case.has_gone_on,
            has_slept: case.has_slept,
            is_refused: case.is_refused,
            hangs: case.hangs,
        }
    }

    fn drop_later_faults(&mut self) -> Result<(), ExecuteError> {
        while let [earlier @ .., last] = &self.faults[..]
            && !earlier.is_empty()
            && period(last).0 >= self.case.execution.1
        {
            let account = self.execute(self.plan(earlier, []))?;
            let Some(case) =
                self.counterpart(&account).filter(|it| self.compare(it) == Reaction::Same)
            else {
                break;
            };
            self.case = CaseRun { result: self.case.result.clone(), ..case.clone() };
            self.faults.pop();
            self.account = account;
        }
        Ok(())
    }

    fn reaction(&mut self, experiment: Experiment) -> Result<Reaction, ExecuteError> {
        let Some(plan) = self.plan_of(experiment) else { return Ok(Reaction::Impossible) };
        let account = self.execute(plan)?;
        let case = match experiment {
            Experiment::OnlyInterrupted { .. } => {
                account.test.cases.iter().rfind(|it| it.result.case == self.case.result.case)
            }
            _ => self.counterpart(&account),
        };
        Ok(case.map_or(Reaction::Different, |case| self.compare(case)))
    }
}

impl Scene<'_> {
    fn plan_of(&self, experiment: Experiment) -> Option<Plan> {
        let Self { case, faults, .. } = self;
        Some(match experiment {
            Experiment::WithoutFaults => self.plan(&[], []),
            Experiment::CutOff => {
                let plan = self.plan(faults, self.cut_off(self.writes_before(case.failed_at?)));
                Plan { time_limit: plan.time_limit.min(case.end + DOWNTIME), ..plan }
            }
            Experiment::Held => self.plan(faults, [self.hold(self.recovery)?]),
            Experiment::HeldAndCutOff => {
                let cut = self.cut_off(self.writes_before(self.hold_start()?));
                self.plan(faults, cut.into_iter().chain(self.hold(self.recovery)))
            }
            Experiment::OnlyHeld => self.plan(&[], [self.delay(self.recovery)?]),
            Experiment::OnlyDelayed => self.plan(&[], [self.delay(MIN_WAIT)?]),
            Experiment::NeverArrived => self.never_arrived()?,
            Experiment::OnlyInterrupted { has_arrived } => self.only_interrupted(has_arrived)?,
            Experiment::Restarted => {
                // A volatile host would also forget the test's leftovers.
                let hosts = self
                    .replay
                    .hosts()
                    .into_iter()
                    .filter(|it| it.accepts(KILL) && !it.is_volatile);
                let (kill, at) =
                    (Fault::Kill(hosts.map(|it| it.name).collect()), self.replay.time_limit);
                let faults = [&faults[..], &[statement(at, Some(DOWNTIME), kill)]].concat();
                Plan { time_limit: at + 2 * DOWNTIME, ..self.plan(&faults, []) }
            }
        })
    }

    /// The replay until the end of the case, with these faults and further rules.
    fn plan(&self, faults: &[Statement], rules: impl IntoIterator<Item = TestRule>) -> Plan {
        let nemesis_script = Some(script::write(faults));
        let mut plan = Plan { nemesis_script, fail_fast: false, ..self.replay.clone() };
        plan.test_rules.extend(rules);
        if !self.case.result.is_final {
            plan.test_rules.extend([TestRule::Probe, TestRule::EndsEarly]);
            plan.operations.iter_mut().for_each(|all| {
                all.retain(|it| it.at < self.case.end || it.at <= self.case.execution.1);
            });
        }
        plan
    }

    fn writes_before(&self, time: Duration) -> usize {
        self.account.test.writes.partition_point(|at| *at < time)
    }

    fn cut_off(&self, write: usize) -> [TestRule; 3] {
        let overtime = if self.case.result.is_named() { OVERTIME_OF_SUITE } else { OVERTIME };
        let lengths =
            self.account.test.cases.iter().map(|it| it.end.saturating_sub(it.execution.1));
        let timeout =
            (lengths.max().unwrap_or_default() + overtime).min(self.replay.test_options().timeout);
        [TestRule::LosesWrite(write as u64), TestRule::StaysCutOff, TestRule::Timeout(timeout)]
    }

    /// The test is held once the fault has done its damage, which may take the test's own timeout.
    fn hold_start(&self) -> Option<Duration> {
        let (case, last) = (&self.case, self.faults.last()?);
        let mut start = period(last).0.max(case.execution.1);
        if !case.is_refused && !case.hangs {
            start = start.max(case.failed_at.unwrap_or_default());
        }
        // The error of a disk waits for a request.
        if let Some(Fault::Disk(..)) = last.fault {
            let last_write = self.account.test.writes[..self.writes_before(case.end)].last()?;
            start = start.max(last_write.saturating_sub(2 * REACTION_TIME));
        }
        Some(start + REACTION_TIME).filter(|start| *start < case.end)
    }

    /// Holds the test until this long after the faults.
    fn hold(&self, margin: Duration) -> Option<TestRule> {
        let (start, healed) =
            (self.hold_start()?, self.faults.iter().map(|it| period(it).1).max()?);
        Some(TestRule::Held(start, healed.saturating_sub(start) + margin))
    }

    /// For a run without faults: holds the test from where the first fault met the case, until this
    /// long after the case could go on.
    fn delay(&self, margin: Duration) -> Option<TestRule> {
        let (case, mut periods) = (&self.case, self.faults.iter().map(period));
        let healed = periods.clone().map(|(_, end)| end).chain(case.failed_at).max()?;
        let mut writes = self.account.test.writes.iter().copied();
        let resumed = writes.find(|at| (healed..case.end).contains(at)).unwrap_or(healed);
        let start = periods
            .find(|(_, end)| case.start <= *end)
            .map_or(case.start, |it| it.0.max(case.start));
        Some(TestRule::Held(start + REACTION_TIME, resumed.saturating_sub(start) + margin))
    }

    /// The same faults, but the request that was in flight at the last one is held, and then lost.
    fn never_arrived(&self) -> Option<Plan> {
        let last = self.faults.last()?;
        let (start, end) = period(last);
        let is_hit = |entry: &&Entry| match &last.fault {
            Some(Fault::Connection(fault)) => fault.number == entry.connection,
            Some(
                Fault::Kill(hosts)
                | Fault::Pause(hosts)
                | Fault::Deploy(hosts)
                | Fault::Reset { nodes: hosts, .. },
            ) => hosts.contains(&entry.src) || hosts.contains(&entry.dest),
            _ => false,
        };
        let mut earlier = self
            .account
            .requests
            .iter()
            .filter(|it| it.at < start && it.kind == PointKind::Request);
        let number =
            earlier.clone().rfind(is_hit).filter(|it| start < it.at + MIN_WAIT)?.connection;
        let sent = earlier.rfind(|it| it.connection == number && !it.is_reply)?.at + REACTION_TIME;
        let fault = |held| Fault::Connection(ConnectionFault { held, number });
        let mut faults = self.faults.clone();
        faults.push(statement(
            sent,
            Some(end.saturating_sub(sent) + REACTION_TIME),
            fault(Some(Side::Initiator)),
        ));
        faults.push(statement(end, None, fault(None)));
        faults.sort_by_key(|fault| period(fault).0);
        Some(self.plan(&faults, []))
    }

    /// No server has a fault, but the test loses the request where its trouble began, or the next.
    fn only_interrupted(&self, has_arrived: bool) -> Option<Plan> {
        let is_same_execution = |it: &&CaseRun| it.execution == self.case.execution;
        let trouble = self.trouble().find(is_same_execution).or_else(|| self.trouble().next())?;
        let write =
            trouble.failed_write.or_else(|| self.writes_before(trouble.end).checked_sub(1))?;
        let write =
            write.checked_sub(self.writes_before(trouble.execution.1))? + usize::from(has_arrived);
        let (mut plan, count) = match is_same_execution(&trouble) {
            true => (self.plan(&[], [TestRule::LosesWrite(write as u64)]), 1),
            false => (self.plan(&[], self.cut_off(write)), 2),
        };
        plan.test_rules.extend([TestRule::Probe, TestRule::EndsEarly]);
        let time_limit = plan.test_options().timeout + DOWNTIME;
        Some(Plan { operations: Some(vec![execution(0); count]), time_limit, ..plan })
    }

    /// The earlier cases that may have left something undone. A fixture may ignore its errors.
    fn trouble(&self) -> impl Iterator<Item = &CaseRun> {
        let key = |it: &CaseRun| (it.execution, it.result.case.clone());
        let earlier =
            self.account.test.cases.iter().take_while(move |it| key(it) != key(&self.case));
        earlier.filter(|it| {
            !it.result.is_final
                && (it.has_failed() || it.result.is_named() && it.failed_at.is_some())
        })
    }

    fn execute(&mut self, plan: Plan) -> Result<Rc<Account>, ExecuteError> {
        if let Some((_, account)) = self.known.iter().find(|(known, _)| *known == plan) {
            return Ok(Rc::clone(account));
        }
        let account = Rc::new((self.run)(&CheckedPlan::new(plan.clone())?)?);
        self.known.push((plan, Rc::clone(&account)));
        Ok(account)
    }

    /// The case in another run. One that stands for a whole execution has none if that passes, so
    /// the worst case of the execution takes its place.
    fn counterpart<'a>(&self, account: &'a Account) -> Option<&'a CaseRun> {
        let (own, cases) = (&self.case.result, &account.test.cases);
        let is_check = |it: &CaseResult| it.case == CaseResult::CHECK;
        let position = match own.is_final {
            true => cases.iter().rfind(|it| is_check(&it.result) == is_check(own))?.execution.0,
            false => self.case.execution.0,
        };
        let cases = cases.iter().filter(|it| it.execution.0 == position);
        cases
            .filter(|it| !own.is_named() || it.result.case == own.case)
            .max_by_key(|it| it.has_failed())
    }

    fn compare(&self, other: &CaseRun) -> Reaction {
        let (own, message) = (&self.case.result.message, &other.result.message);
        if !other.has_failed() {
            Reaction::Passes
        } else if pattern(own) != pattern(message) || self.case.is_refused && !other.is_refused {
            Reaction::Different
        } else if signature(own) == signature(message) {
            Reaction::Same
        } else {
            Reaction::Similar
        }
    }
}

/// The start and the end of a recorded fault.
fn period(statement: &Statement) -> (Duration, Duration) {
    let (Start::At(start) | Start::When { after: start, .. }) = statement.start;
    (start, start + statement.lasts.unwrap_or_default())
}

fn statement(at: Duration, lasts: Option<Duration>, fault: Fault) -> Statement {
    Statement { start: Start::At(at), lasts, fault: Some(fault) }
}
