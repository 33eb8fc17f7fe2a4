//! Runs a suite without faults, to learn whether a sweep of it would be of any use.

use std::collections::BTreeSet;

use glomers_check::{Operation, Validity};
use glomers_plan::Plan;
use glomers_plan::cluster_file::TEST;
use glomers_run::CheckedPlan;
use glomers_run::account::Account;
use glomers_run::requests::Entry;

use super::rollbacks::run_without_faults;
use crate::executor::{ExecuteError, Executor};
use crate::judge::Run;

/// What to do about a suite that commits nothing.
pub const COMMIT_ADVICE: &str = "If the tests roll back their transactions, choose ones that \
    commit: in Rails, those with `use_transactional_tests = false`, and in Spring, those without \
    @Transactional.";

/// The run of a suite without faults.
#[derive(Debug)]
pub struct Rehearsal {
    /// The plan of that run.
    pub plan: CheckedPlan,
    /// How it has ended.
    pub end: RehearsalEnd,
    /// The cases of the first execution that may have sent a request to another host.
    pub cases: usize,
    /// The hosts that have received a request, except that of the test.
    pub reached: BTreeSet<String>,
    /// Whether any request has caused a sync, and no host has only rolled back.
    pub has_commits: bool,
    /// The verdict and its findings, one below the other.
    pub report: String,
}

/// How the run of a suite without faults has ended.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum RehearsalEnd {
    /// The run is valid.
    Passes,
    /// Only the first execution passes.
    PassesOnce,
    /// The first execution passes, but no case has reached a server.
    Isolated,
    /// Anything else.
    Fails,
}

impl RehearsalEnd {
    /// Whether a sweep can use the suite.
    pub fn has_passed(self) -> bool {
        matches!(self, Self::Passes | Self::PassesOnce)
    }
}

/// Executes the test of a plan twice.
///
/// # Errors
/// If the run can't be executed.
///
/// # Panics
/// If the plan has no test.
pub fn rehearse(plan: &Plan, executor: &Executor<'_>) -> Result<Rehearsal, ExecuteError> {
    let plan = glomers_workloads::baseline(plan).expect("the plan has a test");
    let Run { plan, conclusion, .. } = run_without_faults(plan, executor)?;
    let account = &conclusion.facts.account;

    let completions = account.test.history.iter().filter(|it| it.is_client() && !it.is_invoke());
    let successes = Vec::from_iter(completions.map(Operation::is_ok));
    let cases = reaching_cases(account);
    let end = match successes[..] {
        [true, ..] if cases == 0 => RehearsalEnd::Isolated,
        _ if conclusion.validity == Validity::Valid => RehearsalEnd::Passes,
        [true, false, ..] => RehearsalEnd::PassesOnce,
        _ => RehearsalEnd::Fails,
    };

    let findings = conclusion.findings.iter().map(|finding| finding.sentence.as_str());
    let report = Vec::from_iter([conclusion.sentence.as_str()].into_iter().chain(findings));
    let hosts = account.exchanges.iter().map(|exchange| exchange.request.dest.as_str());
    Ok(Rehearsal {
        end,
        cases,
        reached: hosts.filter(|host| *host != TEST).map(str::to_owned).collect(),
        has_commits: has_commits(account),
        report: report.join("\n"),
        plan,
    })
}

/// A suite that rolls back in its database may still write to a cache.
fn has_commits(account: &Account) -> bool {
    let synced = account.exchanges.iter().filter(|exchange| exchange.synced_at.is_some());
    let committing = BTreeSet::from_iter(synced.map(|exchange| &exchange.request.dest));
    let mut rollbacks = account.requests.iter().filter(|request| is_rollback(request));
    !committing.is_empty() && rollbacks.all(|request| committing.contains(&request.dest))
}

pub(super) fn is_rollback(request: &Entry) -> bool {
    request.name.to_ascii_uppercase().starts_with("ROLLBACK")
}

fn reaching_cases(account: &Account) -> usize {
    let requests = account.exchanges.iter().map(|exchange| &exchange.request);
    let times = Vec::from_iter(requests.filter(|it| it.dest.as_str() != TEST).map(|it| it.at));
    let cases = account.test.cases_of(0).iter();
    cases.filter(|case| times.iter().any(|at| case.period.contains(at))).count()
}
