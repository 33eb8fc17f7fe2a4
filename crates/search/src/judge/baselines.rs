//! The runs without faults of servers, which the seeds of a search share.

use std::collections::{BTreeSet, VecDeque};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use glomers_plan::cluster_file::definition::STATE_TIMEOUT;
use glomers_plan::script::Statement;
use glomers_plan::test::{CaseScope, Habits, Intervention, TestPlan};
use glomers_plan::{FaultScript, KillStorage, Load, Plan};
use glomers_run::account::Account;
use glomers_run::requests::Exchange;
use glomers_wire::name;
use glomers_wire::transactions::Transactions;
use glomers_workloads::test_program::execution;
use glomers_world::Limits;

use super::runs::{Execute, Runs};
use crate::executor::ExecuteError;
use crate::judge::{DOWNTIME, PROBE_SEED};

/// Beyond this size, the runs that were not used for the longest time are forgotten.
const MAX_BYTES: usize = 256 << 20;
/// About what an entry of the requests takes, with its exchange.
const BYTES_PER_REQUEST: usize = 500;
/// What each reading of the data adds to the CPU limit of the hosts.
const CPU_PER_READING: Duration = Duration::from_secs(30);
/// This step changes the second, the minute and the Unix time.
const DATE_STEP: Duration = Duration::from_secs(61);

/// Executes each run when it is first needed. No result depends on which seed that is.
#[derive(Debug)]
pub(crate) struct Baselines {
    plan: Plan,
    /// The one that was used last comes last.
    known: Mutex<VecDeque<(Plan, Arc<Account>)>>,
}

/// The parts of the names of a run's requests. Those that a run with another seed has too are no
/// identifiers.
#[derive(Debug)]
pub(super) struct FixedParts(BTreeSet<String>);

impl Baselines {
    pub(crate) fn new(plan: Plan) -> Self {
        Self { plan: Plan { seed: PROBE_SEED, ..plan }, known: Mutex::default() }
    }

    /// Two threads may execute the same plan, but neither waits for the other's run.
    pub(super) fn run(
        &self,
        plan: Plan,
        runs: &mut Runs<'_>,
    ) -> Result<Arc<Account>, ExecuteError> {
        let mut known = self.known();
        let index = known.iter().rposition(|(known, _)| *known == plan);
        let found = index.and_then(|index| known.remove(index));
        if let Some((plan, account)) = found {
            known.push_back((plan, Arc::clone(&account)));
            return Ok(account);
        }
        drop(known);

        let account = runs.execute(plan.clone())?;
        let mut known = self.known();
        known.push_back((plan, Arc::clone(&account)));
        while known.iter().map(|(_, account)| size(account)).sum::<usize>() > MAX_BYTES {
            known.pop_front();
        }
        Ok(account)
    }

    /// The run of one case with the command `case`, and the work that follows it. It may have
    /// failed.
    pub(crate) fn of_case(
        &self,
        name: &str,
        reads_stacks: bool,
        execute: Execute<'_>,
    ) -> Result<Arc<Account>, ExecuteError> {
        let mut plan = self.plain(CaseScope::Only(name.to_owned()));
        plan.test_rules.ends_early = false;
        plan.time_limit = self.plan.time_limit + self.plan.recovery;
        plan.test_rules.intervention.reads_stacks = reads_stacks;
        self.run(plan, &mut Runs::new(execute))
    }

    /// The executions of a plan in which only the test loses requests, with the shared seed.
    pub(super) fn interrupted(
        &self,
        plan: &Plan,
        runs: &mut Runs<'_>,
    ) -> Result<Arc<Account>, ExecuteError> {
        let Plan { operations, time_limit, test_rules: own, .. } = plan.clone();
        let mut shared = Plan { operations, time_limit, ..self.plain(own.scope.executed()) };
        let rounded = |limit: Duration| Duration::from_secs(limit.as_secs().next_power_of_two());
        let Intervention { loss, timeout, .. } = own.intervention;
        shared.test_rules.habits = own.habits;
        shared.test_rules.intervention =
            Intervention { loss, timeout: timeout.map(rounded), ..Intervention::default() };
        self.run(shared, runs)
    }

    /// The fixed parts of the requests in the cases that a plan executes.
    pub(super) fn parts(
        &self,
        plan: &Plan,
        runs: &mut Runs<'_>,
    ) -> Result<FixedParts, ExecuteError> {
        let run = self.run(varied(&self.plain(plan.test_rules.scope.executed())), runs)?;
        let parts = run.exchanges.iter().flat_map(|exchange| name::pieces(&exchange.request.name));
        Ok(FixedParts(parts.map(str::to_owned).collect()))
    }

    /// One execution of the suite, or of only one case.
    fn plain(&self, scope: CaseScope) -> Plan {
        let test_rules = TestPlan { scope, ..self.plan.test_rules.observing(Habits::default()) };
        let plan = Plan { test_rules, ..calm(&self.plan) };
        without_fault(&observing(&plan, 1), &[])
    }

    fn known(&self) -> MutexGuard<'_, VecDeque<(Plan, Arc<Account>)>> {
        self.known.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

fn size(account: &Account) -> usize {
    let lines = account.snapshots.iter().flat_map(|it| &it.lines).flat_map(|lines| lines.iter());
    lines.map(String::len).sum::<usize>() + (1 + account.requests.len()) * BYTES_PER_REQUEST
}

/// One execution of a plan's test, without faults.
pub(crate) fn calm(base: &Plan) -> Plan {
    Plan {
        operations: Some(vec![execution(0)]),
        concurrency: 1,
        nemesis: Vec::new(),
        nemesis_script: None,
        nemesis_delay: Duration::ZERO,
        expectations: Vec::new(),
        settings: base.settings.clone().without(|_| true),
        load: Load {
            is_planned: true,
            waits_for_recovery: base.load.waits_for_recovery,
            ..Load::default()
        },
        fail_fast: true,
        ..base.clone()
    }
}

/// The first executions of a plan, without the recovery and the check.
pub(super) fn observing(plan: &Plan, executions: usize) -> Plan {
    let mut plan = Plan { fail_fast: false, ..plan.clone() };
    plan.test_rules.cut_short();
    plan.operations.iter_mut().for_each(|all| all.truncate(executions));
    plan
}

/// A plan with only its `earlier` faults. Without any, it keeps none of the options that a trial
/// has for the sake of its fault, so all faults of a case get the same plan.
pub(super) fn without_fault(plan: &Plan, earlier: &[Statement]) -> Plan {
    let mut plan = Plan { nemesis_script: Some(FaultScript::new(earlier)), ..plan.clone() };
    if earlier.is_empty() {
        let rules = &mut plan.test_rules;
        (rules.scope, rules.habits) = (rules.scope.executed(), Habits::default());
        (rules.has_outage, rules.overlap, rules.aim) = (false, None, None);
        (plan.nemesis_kill_storage, plan.recovery) = (KillStorage::Kept, Duration::ZERO);
        if plan.operations.as_ref().is_some_and(|all| all.len() == 1 && all[0].at.is_zero()) {
            plan.time_limit = DOWNTIME;
        }
    }
    plan
}

/// The same faults and latencies, with other seeds for the programs and at a later time of day.
pub(crate) fn reseeded(original: &Plan, number: u32) -> Plan {
    let date = original.date.unwrap_or_default().checked_add(number * DATE_STEP);
    let mut plan = Plan { date: date.or(original.date), ..original.clone() };
    plan.test_rules.intervention.reseeding = number;
    plan
}

/// The run that shows which values are generated.
pub(super) fn varied(plan: &Plan) -> Plan {
    reseeded(plan, 1)
}

/// The run that shows which of those values come from the servers, and not from the test.
pub(super) fn with_varied_servers(plan: &Plan) -> Plan {
    let mut plan = varied(plan);
    plan.test_rules.intervention.keeps_seed_of_test = true;
    plan
}

/// The plan that reads the data of all stores at these times, and then ends.
pub(crate) fn with_readings(mut plan: Plan, times: &[Duration]) -> Plan {
    let cpu_limit = plan.cpu_limit.unwrap_or(Limits::default().cpu_time);
    plan.cpu_limit = Some(cpu_limit + CPU_PER_READING * times.len() as u32);
    plan.time_limit = times.iter().max().map_or(plan.time_limit, |last| *last + 2 * STATE_TIMEOUT);
    plan.test_rules.ends_early = false;
    plan.test_rules.intervention.readings.extend(times);
    plan
}

impl FixedParts {
    /// The names of the requests of a run with another seed, without their identifiers. A commit
    /// also gets those of its transaction's writes.
    pub(super) fn names(&self, exchanges: &[Exchange]) -> Vec<String> {
        let mut transactions = Transactions::default();
        let name = |Exchange { request, synced_at, .. }: &Exchange| {
            let command = name::pieces(&request.name).next();
            let is_kept = |part: &str| Some(part) == command || self.0.contains(part);
            let name = name::keep_parts(&request.name, is_kept);
            if request.content.is_preparation {
                return name;
            }
            transactions.name(request.connection, &name, synced_at.is_some())
        };
        exchanges.iter().map(name).collect()
    }
}
