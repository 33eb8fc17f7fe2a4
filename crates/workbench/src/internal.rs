//! Items for the `glomers` program. Any version may change them.

pub use crate::diagnosis::additions::{
    add_source_lines, add_usual_rows, is_central, is_complete, is_explained, needs_usual_rows,
    source_lines,
};
pub use crate::diagnosis::source::SourceLine;
pub use crate::diagnosis::stall_frames::add_stall_frames;
pub use crate::executor::progress::{Activity, Task, Watcher, watched};
pub use crate::plan::cases::{CaseRequest, CaseResult, CaseVerdict, Ruling};
pub use crate::plan::cluster_file::TEST;
pub use crate::plan::cluster_file::accepted::Accepted;
pub use crate::plan::cluster_file::case_placeholder::CasePlaceholder;
pub use crate::plan::cluster_file::definition::{CASE, CHECK, MIGRATE, RUN, STATE};
pub use crate::plan::cluster_file::parse::{is_reserved_name, port_pair};
pub use crate::plan::cluster_file::template::escape_placeholders;
pub use crate::plan::cluster_file::variables::{
    Variables, interpolate, read_env_file, split_reference,
};
pub use crate::plan::failure_stack::FailureStack;
pub use crate::plan::project::{CONFIG_FILE, project_root};
pub use crate::plan::service::Survey;
pub use crate::plan::suite::{
    CaseReport, CaseStatus, GROUP_SEPARATOR, Message, NESTED_CLASS_SEPARATOR, SuiteEnd, SuiteReport,
};
pub use crate::plan::test::TestPlan;
pub use crate::regressions::kept_fault::KeptFault;
pub use crate::run::account::{Account, CommandTally};
pub use crate::run::cluster::snapshots::StateLine;
pub use crate::run::nemeses::script::length::fit_time_limit;
pub use crate::run::replay::triggers::{has_single_fault, with_triggers};
pub use crate::run::servers::command::TERMINATE;
pub use crate::run::servers::folders::VOLUMES;
pub use crate::run::servers::inspection::{
    Build, build, file_variables, input_files, secrets, variable_names, written_secrets,
};
pub use crate::run::servers::preparation::{observe, prepare_for};
pub use crate::search::experiment::run_experiment_with;
pub use crate::search::judge::{Run, judge_replay, judge_seed};
pub use crate::search::service::baseline::{ProbeError, baseline};
pub use crate::search::service::rehearsal::{COMMIT_ADVICE, Rehearsal, RehearsalEnd, rehearse};
pub use crate::search::shrink::brief::shrink_briefly;
pub use crate::search::sweep::acceptance::Acceptance;
pub use crate::search::sweep::backlog::{Backlog, UnfinishedSeed};
pub use crate::search::sweep::campaign::{Campaign, Estimate, Recorder, RunJob};
pub use crate::search::sweep::cases::{CaseTable, CaseTally};
pub use crate::search::sweep::coverage::PlanCoverage;
pub use crate::search::sweep::doubts::Doubt;
pub use crate::search::sweep::effects::{Effects, Roster, StrategyEffects};
pub use crate::search::sweep::grid::{Cell, Grid};
pub use crate::search::sweep::limits::Limits;
pub use crate::search::sweep::probe::{Subject, is_nondeterministic, probe};
pub use crate::search::sweep::problems::Problem;
pub use crate::search::sweep::report::{
    Unit, describe_tried, details_without_rows, doubts, is_in_rows, unjudged, with_partial_results,
};
pub use crate::search::sweep::rows::CaseRow;
pub use crate::search::sweep::setup::fit_to_test;
pub use crate::search::sweep::strategies::{STRATEGIES, Strategy};
pub use crate::search::sweep::tried::ServiceResult;
pub use crate::verdict::conclusion::explain_shrunk;
pub use crate::verdict::decision::{Outcome, decide};
pub use crate::verdict::effects::Untested;
pub use crate::verdict::facts::{Check, End, Facts, Part, Policy};
pub use crate::verdict::failure::failed_test;
pub use crate::verdict::results::{Entry, render};
pub use crate::workloads::test_program::{CONTAINER_ADVICE, checker_with_rulings};

/// The keys that the built-ins of a cluster file supply, as TOML.
pub fn expansion_mut(file: &mut crate::plan::ClusterFile) -> &mut String {
    &mut file.expansion
}

/// Gives a file the results of `prepare` and `migrate` from another one with the same stores.
pub fn share_images(from: &crate::plan::ClusterFile, to: &mut crate::plan::ClusterFile) {
    to.images.clone_from(&from.images);
}

/// The failure that a regression test of this run looks for, if it has one.
pub fn kept_failure(run: &crate::verdict::Conclusion) -> Option<crate::verdict::Failure> {
    crate::regressions::kept_failure(run)
}

/// What to call the finding of a test program's run, the best title first.
pub fn finding_titles(run: &crate::verdict::Conclusion) -> Vec<String> {
    crate::regressions::finding_titles(run)
}

/// The credentials that the messages of a task must not quote.
pub fn secrets_of(task: &crate::run::servers::ServerCommand) -> &glomers_world::internal::Secrets {
    &task.secrets
}

/// Whether the plan is from a version that did not yet follow a challenge's run with a search.
pub fn predates_challenge_searches(plan: &crate::plan::Plan) -> bool {
    !plan.has(crate::plan::Behavior::CHALLENGE_SEARCHES)
}

/// The [work](glomers_world::internal::work) that the programs of a run have done.
pub fn work(run: &crate::verdict::Conclusion) -> u64 {
    run.facts.account.work
}

/// Whether a thread of some node has taken over from another, since the first operation.
pub fn has_thread_switches(run: &crate::verdict::Conclusion) -> bool {
    run.facts.account.thread_switches > 0
}

/// A job on either clock.
pub fn job_on_clock(
    plan: &crate::run::CheckedPlan,
    journal: glomers_world::Journal,
    clock: glomers_world::ClockKind,
) -> crate::executor::Job<'_> {
    crate::executor::Job::on_clock(plan, journal, clock)
}

/// The same run, which ends as interrupted once `cancel` is canceled.
pub fn run_until<'a>(
    runner: crate::run::Runner<'a>,
    cancel: &'a crate::executor::Cancel,
) -> crate::run::Runner<'a> {
    runner.until(cancel, None)
}

/// The same plan without its random and scripted faults.
pub fn without_faults(plan: &crate::plan::Plan) -> crate::plan::Plan {
    crate::search::judge::without_faults(plan)
}

/// Whether a thread has stalled in a run.
pub fn has_stalls(run: &crate::verdict::Conclusion) -> bool {
    let stall = crate::run::nemeses::stall::DEFINITION.name;
    run.facts.account.faults.iter().any(|fault| fault.name == stall)
}

/// Which of its varied values a failure needs, as replays with their defaults have shown.
pub fn needed_values(trail: &crate::diagnosis::trail::Trail) -> Option<&glomers_check::Text> {
    trail.details.varied.as_ref()
}

/// The timeline of a run.
pub mod rows {
    pub use crate::trace::rows::{
        Differences, Log, Mark, Payloads, Row, RowKind, RowSources, microseconds, origin, read,
        restamp,
    };
}
