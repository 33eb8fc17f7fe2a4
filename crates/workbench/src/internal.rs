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
pub use crate::plan::script::length::fit_time_limit;
pub use crate::plan::service::Survey;
pub use crate::plan::suite::{
    CaseReport, CaseStatus, GROUP_SEPARATOR, Message, NESTED_CLASS_SEPARATOR, SuiteEnd, SuiteReport,
};
pub use crate::plan::test::TestPlan;
pub use crate::regressions::kept_fault::KeptFault;
pub use crate::run::account::{Account, CommandTally};
pub use crate::run::cluster::snapshots::StateLine;
pub use crate::run::replay::triggers::{has_single_fault, with_triggers};
pub use crate::run::servers::command::TERMINATE;
pub use crate::run::servers::folders::VOLUMES;
pub use crate::run::servers::inspection::{
    Build, build, file_variables, input_files, secrets, variable_names, written_secrets,
};
pub use crate::run::servers::preparation::{observe, prepare_for};
pub use crate::search::experiment::run_experiment_with;
pub use crate::search::judge::{Run, judge_replay, judge_seed, without_faults};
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
pub use crate::search::sweep::report::Unit;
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

/// The timeline of a run.
pub mod rows {
    pub use crate::trace::rows::{
        Differences, Log, Mark, Payloads, Row, RowKind, RowSources, microseconds, origin, read,
        restamp,
    };
}
