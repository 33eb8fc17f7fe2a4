//! `glomers official`: the parts of a challenge's command, from which the Makefile assembles a test
//! for Glomers or for Maelstrom.

use clap::{Args, ValueEnum};
use glomers_platform::shell;

use crate::cli::args::words;
use crate::cli::error::CliError;
use crate::cli::exit::ExitStatus;
use crate::cli::terminal::output;

/// The options of `glomers official`.
#[derive(Debug, Args)]
pub(crate) struct OfficialArguments {
    /// The part to print, quoted for a shell.
    part: Part,

    /// An official challenge, such as `3e` or `broadcast-3e`. For any other name, nothing is
    /// printed.
    challenge: String,
}

#[derive(Debug, Clone, Copy, ValueEnum)]
enum Part {
    /// The bundled node that solves it.
    Node,
    /// Its workload.
    Workload,
    /// Its other options, which Maelstrom accepts too.
    Options,
    /// The options that only Glomers accepts: its targets and checks.
    Targets,
    /// The arguments of the bundled node.
    Arguments,
}

impl OfficialArguments {
    pub(crate) fn run(self) -> Result<ExitStatus, CliError> {
        let challenge = words::challenge_of_folder(&self.challenge);
        let Some(challenge) = challenge.filter(|challenge| challenge.is_official()) else {
            return Ok(ExitStatus::Valid);
        };
        // Choose the run with targets, or else the last run, which is the hardest.
        let run = challenge.runs.iter().rev().min_by_key(|run| run.targets.is_empty());
        let run = run.expect("every challenge has a run");
        let checks = run.checks().map(|(name, value)| format!("--{name}={value}"));
        let words: Vec<&str> = match self.part {
            Part::Node => vec![challenge.node],
            Part::Workload => vec![run.workload()],
            Part::Options => run.options.split_whitespace().skip(2).collect(),
            Part::Targets => run
                .targets
                .iter()
                .flat_map(|target| ["--expect", target])
                .chain(checks.as_deref())
                .collect(),
            Part::Arguments => challenge.node_arguments.to_vec(),
        };
        let words: Vec<String> = words.into_iter().map(shell::quoted).collect();
        output::print_page(&format!("{}\n", words.join(" ")))?;
        Ok(ExitStatus::Valid)
    }
}
