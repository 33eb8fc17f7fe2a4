//! `glomers test`: one stored run per seed.

use std::num::NonZero;

use clap::Args;
use glomers_plan::{KillStorage, Plan, Schedule};
use glomers_platform::shell;
use glomers_platform::system::HAS_PROCESSES;
use glomers_protocol::text::escape;
use glomers_report::relations;
use glomers_run::{CheckedPlan, nemeses};
use glomers_search::service::baseline::baseline;
use glomers_search::sweep::setup::fit_to_test;
use glomers_world::ClockKind;

use crate::cli::args::{NoiseArguments, Sources, limits};
use crate::cli::baseline;
use crate::cli::error::CliError;
use crate::cli::exit::ExitStatus;
use crate::cli::settings::{Settings, TestDescription};
use crate::cli::terminal::output;
use crate::cli::terminal::progress::Terminal;
use crate::cli::terminal::results::RunResults;
use crate::cli::terminal::verdict::{self, Detail, Format};
use crate::execution::call_logs::CallLogs;
use crate::execution::determinism::first_difference;
use crate::execution::{self, Hooks, Report, Request, history};

/// The options of `glomers test`.
#[derive(Debug, Args)]
pub(crate) struct TestArguments {
    #[command(flatten)]
    test: TestDescription,

    /// Write report.html for valid runs too.
    #[arg(long)]
    report: bool,

    /// Maximum number of entries in history.edn and history.txt. Each file also stops at 100 MB, or
    /// at 100 bytes per entry of a higher limit. The journal is never truncated.
    #[arg(long, value_name = "NUMBER", default_value_t = history::DEFAULT_LIMIT)]
    history_limit: u64,

    /// Run under virtual time: fast and deterministic. Requires Linux.
    #[arg(long = "virtual")]
    is_virtual: bool,

    /// Run each test twice, and show the first event and system call that differ.
    /// Requires --virtual.
    #[arg(long)]
    check_determinism: bool,

    #[command(flatten)]
    noise: NoiseArguments,

    /// Show what the nodes print to stderr.
    #[arg(long)]
    log_stderr: bool,

    /// Log every message as it is sent.
    #[arg(long)]
    log_net_send: bool,

    /// Log every message as it is received.
    #[arg(long)]
    log_net_recv: bool,

    /// The number of runs, with consecutive seeds.
    #[arg(
        long,
        value_name = "NUMBER",
        default_value_t = 1,
        value_parser = clap::value_parser!(u32).range(1..)
    )]
    test_count: u32,

    /// The random seed. By default, a new one is generated and printed.
    #[arg(long, value_name = "NUMBER")]
    seed: Option<u64>,

    /// The format of the results on stdout.
    #[arg(long, value_name = "FORMAT", default_value = "human")]
    format: Format,
}

impl TestArguments {
    pub(super) fn run(self, sources: &mut Sources) -> Result<ExitStatus, CliError> {
        let seed = self.seed.unwrap_or_else(execution::fresh_seed);
        let (plan, settings) = self.test.resolve(seed, sources)?;
        if clock(self.is_virtual || plan.has_tcp()) == ClockKind::Real {
            self.require_no_virtual_time(&plan)?;
            nemeses::check_real_time(&plan)?;
        }
        if self.noise.quiet {
            sources.warn_unused(&["log-stderr"], "with --quiet");
        }
        if let Some(command) = self
            .seed
            .and_then(|seed| relations::failed_seed(&settings.store, &settings.program, seed))
        {
            output::note(&format!(
                "note: seed {seed} has failed in a sweep, which also chooses options and faults \
                 by the seed. To get that run:\n  {}",
                escape(&command)
            ));
        }
        let plan = match baseline(&plan, &settings.executor(NonZero::new(1))) {
            Ok(None) => plan,
            Ok(Some((length, run))) => {
                let mut plan = plan.into_plan();
                plan.test_rules.rollbacks.clone_from(&run.plan.test_rules.rollbacks);
                fit_to_test(&mut plan, length, &limits::of_options(&|name| sources.has(name)));
                CheckedPlan::new(plan)?
            }
            Err(error) => return baseline::report(error, &settings, self.format),
        };
        let mut results = RunResults::default();
        let status = self.run_seeds(&plan, &settings, &mut results);
        // The runs that ended are reported even if a later one could not be executed.
        if self.test_count > 1 && matches!(self.format, Format::Human | Format::Junit) {
            self.format.print_prose(&results.summary())?;
        }
        results.publish("glomers test", self.format)?;
        status
    }

    fn run_seeds(
        &self,
        plan: &CheckedPlan,
        settings: &Settings,
        results: &mut RunResults,
    ) -> Result<ExitStatus, CliError> {
        let detail = Detail::new(self.noise.quiet, self.noise.verbose);
        let mut status = ExitStatus::Valid;
        for number in 0..self.test_count {
            let plan = plan.clone().with_seed(plan.seed.wrapping_add(u64::from(number)));
            let request = Request {
                argv: &shell::with_seed(&settings.argv, plan.seed),
                clock: clock(self.is_virtual || plan.has_tcp()),
                log_stderr: self.log_stderr,
                log_sent: self.log_net_send,
                log_received: self.log_net_recv,
                show_operations: self.noise.verbose,
                always_report: self.report,
                history_limit: self.history_limit,
                ..settings.request(&plan)
            };
            let logs = self.check_determinism.then(|| CallLogs::new(&plan)).transpose()?;
            let hooks =
                Hooks { call_log: logs.as_ref().map(|logs| &logs.first), ..Hooks::default() };
            let report = run_on_terminal(&request, self.noise.quiet, hooks)?;
            results.add(&format!("{}, seed {}", report.workload, report.seed), &report);
            let is_last = number + 1 == self.test_count && !self.check_determinism;
            verdict::print_one_of(&report, self.format, detail, is_last)?;
            status = status.worst(verdict::exit_status(&report));
            if let Some(logs) = logs.filter(|_| !matches!(status, ExitStatus::Interrupted { .. })) {
                status = status.worst(rerun_and_compare(&request, &report, logs, self.format)?);
            }
            if matches!(status, ExitStatus::Interrupted { .. }) {
                break;
            }
        }
        Ok(status)
    }

    /// Refuses the options that need virtual time.
    fn require_no_virtual_time(&self, plan: &Plan) -> Result<(), CliError> {
        let text = if self.check_determinism {
            "--check-determinism requires --virtual, because real-time runs are not deterministic."
        } else if plan.schedule != Schedule::Random {
            "--schedule requires --virtual: in real time, the operating system decides the order \
             of messages."
        } else if matches!(plan.nemesis_kill_storage, KillStorage::UnsyncedLost | KillStorage::Torn)
        {
            "this --nemesis-kill-storage mode requires --virtual: in real time, Glomers can't see \
             what a node has synced. Add --virtual, or use `kept` or `lost`."
        } else {
            return Ok(());
        };
        Err(CliError::Arguments(text.to_owned()))
    }
}

/// The clock that `--virtual` selects. A web page has only virtual time.
pub(super) fn clock(is_virtual: bool) -> ClockKind {
    if is_virtual || !HAS_PROCESSES { ClockKind::Virtual } else { ClockKind::Real }
}

/// Executes a request, and shows its progress unless `is_quiet`.
pub(super) fn run_on_terminal(
    request: &Request<'_>,
    is_quiet: bool,
    hooks: Hooks<'_>,
) -> Result<Report, CliError> {
    let mut terminal =
        if is_quiet { Terminal::quiet(request.plan) } else { Terminal::new(request) };
    let report = execution::run_with(request, &mut terminal, hooks)?;
    drop(terminal);
    for problem in &report.problems {
        output::note(&format!("warning: {problem}"));
    }
    Ok(report)
}

/// Runs a test again, and reports whether the two runs are identical.
fn rerun_and_compare(
    request: &Request<'_>,
    first: &Report,
    logs: CallLogs,
    format: Format,
) -> Result<ExitStatus, CliError> {
    let hooks = Hooks { call_log: Some(&logs.second), ..Hooks::default() };
    let second = execution::run_with(request, &mut Terminal::quiet(request.plan), hooks)?;
    if let status @ ExitStatus::Interrupted { .. } = verdict::exit_status(&second) {
        return Ok(status);
    }
    let calls = match logs.compare(&first.directory) {
        Ok(difference) => difference.map(|difference| difference.to_string()),
        Err(error) => Some(format!("Not all system calls could be compared: {error}.\n")),
    };
    if second.conclusion.trace_hash == first.conclusion.trace_hash {
        format.print_prose(&format!(
            "A second run with seed {} was the same, event by event.\n",
            request.plan.seed
        ))?;
        if let Some(calls) = calls {
            format
                .print_prose(&format!("Logs, files and other seeds may still differ.\n{calls}"))?;
        }
        return Ok(ExitStatus::Valid);
    }
    let compared = first_difference(&first.directory, &second.directory);
    let text = match compared {
        Ok(Some(difference)) => {
            let limits = [first, &second].into_iter().flat_map(|run| &run.conclusion.model_limits);
            difference.caused_by(limits).to_string()
        }
        Ok(None) => {
            "The two runs have different hashes, but their journals are the same.".to_owned()
        }
        Err(error) => {
            format!("The two runs differ, and their journals can't be compared: {error}.")
        }
    };
    let (calls, directory) = (calls.unwrap_or_default(), second.directory.display());
    format.print_prose(&format!("{text}\n{calls}The second run is in {directory}\n"))?;
    Ok(ExitStatus::Invalid)
}
