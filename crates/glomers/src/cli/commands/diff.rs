//! `glomers diff`: compares two programs on the same runs.

use std::num::NonZero;
use std::ops::{ControlFlow, Range};
use std::path::PathBuf;

use clap::Args;
use glomers_check::Mode;
use glomers_protocol::text::count;
use glomers_run::CheckedPlan;
use glomers_run::replay::Replay;
use glomers_search::executor::{ExecuteError, Executor, Finished, Job};
use glomers_world::Journal;

use super::sweep::{is_interrupted, seed_range, warn_about_one_seed};
use crate::cli::args::plan::PlanArguments;
use crate::cli::args::program::{self, NodeArguments};
use crate::cli::args::{ModeArgument, PlainFormat, Sources, values};
use crate::cli::error::CliError;
use crate::cli::exit::ExitStatus;
use crate::cli::terminal::output;
use crate::execution::diff::{Comparison, Difference, Run, SeedComparison};
use crate::execution::virtual_run;

/// The options of `glomers diff`.
#[derive(Debug, Args)]
pub(crate) struct DiffArguments {
    /// Baseline program.
    #[arg(value_name = "OLD")]
    old: PathBuf,

    /// Program under test. Its runs determine the exit status.
    #[arg(value_name = "NEW")]
    new: PathBuf,

    /// Seeds to run; the end is exclusive.
    #[arg(long, value_name = "RANGE", default_value = "0..20", value_parser = seed_range)]
    seeds: Range<u64>,

    /// Number of runs to execute in parallel [default: one per CPU]. It does not affect the result.
    #[arg(long, value_name = "NUMBER", value_parser = values::jobs)]
    jobs: Option<NonZero<usize>>,

    /// Print Markdown, for a pull request.
    #[arg(long, conflicts_with = "format")]
    markdown: bool,

    /// Output format.
    #[arg(long, value_name = "FORMAT", default_value = "human")]
    format: PlainFormat,

    #[command(flatten)]
    plan: PlanArguments,

    #[command(flatten)]
    mode: ModeArgument,

    /// Workload or challenge, such as `3c`. Short for --workload.
    #[arg(id = "words", value_name = "WORDS")]
    _words: Vec<String>,

    #[command(flatten)]
    node: NodeArguments,
}

impl DiffArguments {
    pub(crate) fn run(self, sources: &mut Sources) -> Result<ExitStatus, CliError> {
        let plan = self.plan.resolve(self.seeds.start, None, sources)?;
        warn_about_one_seed(sources);
        // The old program is expected to be older than the source code.
        let old = program::validate(&self.old, &self.node.arguments)?;
        let new = program::resolve(&self.new, &self.node.arguments)?;
        let executor = virtual_run::executor(&old, self.mode.or(Mode::Strict), self.jobs);
        let run = |seed, old: &Executor<'_>| {
            compare(
                [old, &old.with_nodes(&virtual_run::ProgramNodes(&new))],
                &plan.clone().with_seed(seed),
            )
        };
        let mut seeds = Vec::new();
        let compared = executor.for_each(self.seeds.clone(), run, |seed| {
            seeds.push(seed);
            ControlFlow::Continue(())
        });
        if is_interrupted(compared)? {
            let compared = count(seeds.len() as u64, "seed");
            output::note(&format!("The comparison was interrupted after {compared}."));
        }
        if seeds.is_empty() {
            executor.check()?;
        }
        let names = [&self.old, &self.new].map(|path| path.display().to_string());
        let comparison = Comparison::new(&plan.workload, names, seeds);
        match self.format {
            _ if self.markdown => output::print_page(&comparison.to_markdown())?,
            PlainFormat::Json => output::print_document(&comparison.to_json())?,
            PlainFormat::Human => output::print(&comparison.to_text())?,
        }
        executor.check()?;
        Ok(ExitStatus::of(comparison.validity(self.seeds.end - self.seeds.start)))
    }
}

/// Runs one seed with both programs. An initial run of the first program fixes the operations and
/// faults, since they can depend on the replies.
fn compare(
    programs: [&Executor<'_>; 2],
    plan: &CheckedPlan,
) -> Result<SeedComparison, ExecuteError> {
    let first = programs[0].run(Job::new(plan).with_history())?;
    let replay = Replay::of_recorded_run(plan, &first.history, &first.conclusion.faults)?;
    let run = |program: &Executor<'_>| -> Result<(Run, Vec<u8>), ExecuteError> {
        let job = Job::with_journal(replay.checked(), Journal::in_memory()).with_history();
        let Finished { mut conclusion, history, .. } = program.run(job)?;
        Ok((Run::new(&conclusion, &history), conclusion.journal.take().unwrap_or_default()))
    };
    let [(old, old_journal), (new, new_journal)] = [run(programs[0])?, run(programs[1])?];
    Ok(SeedComparison {
        seed: plan.seed,
        runs: [old, new],
        difference: Difference::find(plan.seed, &plan.nodes, [&old_journal, &new_journal]),
    })
}
