//! The commands. Each has a file with its options, and takes only the shared groups that it obeys.

mod accept;
mod challenge;
mod check;
#[cfg(unix)]
mod completions;
mod diff;
mod explain;
mod export;
mod init;
mod keep;
mod logs;
mod merge;
mod new;
#[cfg(feature = "nodes")]
pub(crate) mod node;
mod recorded;
mod reference;
mod regressions;
mod replay;
mod serve;
mod shrink;
mod store;
mod sweep;
mod test;
#[cfg_attr(not(unix), path = "commands/no_watched.rs")]
mod watched;
mod why;

use clap::{CommandFactory, Parser, Subcommand};

use super::args::{self, Sources};
use super::error::CliError;
use super::exit::ExitStatus;
use super::help;

/// The workbench's command line.
#[derive(Debug, Parser)]
#[command(
    name = "glomers",
    version,
    about = "Tests distributed systems: runs your nodes on a simulated network, injects faults, \
        and checks the results.",
    after_help = "Exit status: 0 valid, 1 invalid, 2 unknown, 130 interrupted, 254 bad arguments, \
        255 internal error.",
    max_term_width = 100,
    args_override_self = true
)]
pub(super) struct CommandLine {
    #[command(subcommand)]
    pub(super) command: Command,
}

#[derive(Debug, Subcommand)]
pub(super) enum Command {
    /// Run a workload against your nodes and check the results.
    Test(Box<test::TestArguments>),
    /// Run a test with many seeds and group the failures.
    Sweep(Box<sweep::SweepArguments>),
    /// Accept findings of the latest sweep as harmless or known.
    Accept(accept::AcceptArguments),
    /// Compare two programs under the same operations and faults.
    Diff(Box<diff::DiffArguments>),
    /// Merge the results of a sweep's shards into one report.
    Merge(merge::MergeArguments),
    /// Reduce a failed run to a minimal example.
    Shrink(shrink::ShrinkArguments),
    /// Replay a stored run or a regression test under virtual time.
    Replay(replay::ReplayArguments),
    /// Save a failed run as a regression test.
    Keep(keep::KeepArguments),
    /// Check a history from Glomers, Jepsen or your own recorder.
    Check(Box<check::CheckArguments>),
    /// Run a Gossip Glomers challenge, or show your progress.
    Challenge(challenge::ChallengeArguments),
    /// Create a project for a challenge, or an example with real servers.
    New(new::NewArguments),
    /// Write a cluster file for an existing project.
    ///
    /// Reads the servers from the project's workflow or Compose files, observes how the project's
    /// own command starts its runner, and runs the tests to select those that reach a database. All
    /// that happens in the simulated machine. In an empty folder, or with a name, this is
    /// `glomers new`.
    #[command(
        mut_args(|it| match it.get_id().as_str() {
            "from" | "command" => it,
            _ => it.hide(true),
        }),
        mut_arg("name", |name| name.required(false).default_value("."))
    )]
    Init(init::InitArguments),
    /// Run every bundled node on its workload.
    Demo(challenge::DemoArguments),
    /// Run a bundled node on stdin and stdout.
    #[cfg(feature = "nodes")]
    Node(node::NodeArguments),
    /// Explain why a run failed.
    Why(why::WhyArguments),
    /// Print the logs of all hosts and the faults, in one order.
    Logs(logs::LogsArguments),
    /// Export a run for Perfetto, ShiViz, Wireshark or OpenTelemetry.
    Export(export::ExportArguments),
    /// View stored runs in a web browser.
    Serve(serve::ServeArguments),
    /// Write and test nodes in a web browser.
    Playground(serve::PlaygroundArguments),
    /// List, show or delete stored runs.
    Store(store::StoreArguments),
    /// Explain a term of a report, a challenge, a workload or a fault.
    Explain(explain::ExplainArguments),
    /// List the pages of the manual, or print one.
    Doc(reference::DocArguments),
    /// Print a shell completion script.
    #[cfg(unix)]
    Completions(completions::CompletionArguments),
    /// Write the manual pages to a directory.
    #[cfg(unix)]
    Man(completions::ManArguments),
    /// Jepsen's name for checking a stored run.
    #[command(hide = true)]
    Analyze(Box<check::AnalyzeArguments>),
    /// Print a part of a challenge's official command, for the Makefile.
    #[command(hide = true)]
    Official(challenge::OfficialArguments),
}

/// The definition of the command line, with its hidden options.
pub(super) fn definition() -> clap::Command {
    help::arrange(args::with_opposites(args::ignored::add(CommandLine::command())))
}

impl Command {
    /// Completes the command's arguments from all sources, and runs it.
    pub(super) fn run(self, sources: &mut Sources) -> Result<ExitStatus, CliError> {
        match self {
            Self::Test(test) => sources.merge(test)?.run(sources),
            Self::Sweep(sweep) => sources.merge(sweep)?.run(sources),
            Self::Shrink(shrink) => sources.merge(shrink)?.run(sources),
            Self::Replay(replay) => sources.merge(replay)?.run(sources),
            // A first visit to the playground loads this build. The page loads the full one for the
            // other commands.
            _ if cfg!(all(target_family = "wasm", not(feature = "nodes"))) => Err(
                CliError::Arguments("this build has only test, sweep, shrink and replay.".into()),
            ),
            Self::Diff(diff) => sources.merge(diff)?.run(sources),
            Self::Challenge(challenge) => sources.merge(challenge)?.run(sources),
            Self::Demo(demo) => sources.merge(demo)?.run(),
            Self::Keep(keep) => sources.merge(keep)?.run(sources),
            Self::Accept(accept) => sources.merge(accept)?.run(),
            Self::Why(why) => sources.merge(why)?.run(),
            Self::Logs(logs) => sources.merge(logs)?.run(),
            Self::Export(export) => sources.merge(export)?.run(),
            Self::Serve(serve) => sources.merge(serve)?.run(sources),
            Self::New(new) => sources.merge(new)?.run(),
            Self::Init(init) => sources.merge(init)?.run(sources),
            Self::Store(store) => store.run(sources),
            Self::Analyze(analyze) => analyze.run(sources),
            Self::Explain(explain) => explain.run(sources),
            Self::Check(check) => check.run(),
            Self::Merge(merge) => sources.merge(merge)?.run(),
            Self::Official(official) => official.run(),
            Self::Playground(playground) => playground.run(),
            Self::Doc(doc) => doc.run(&definition()),
            #[cfg(feature = "nodes")]
            Self::Node(node) => Ok(node.run()),
            #[cfg(unix)]
            Self::Completions(completions) => completions.run(CommandLine::command()),
            #[cfg(unix)]
            Self::Man(man) => man.run(definition()),
        }
    }

    /// Whether the command executes many runs and stores few of them.
    pub(super) fn is_search(&self) -> bool {
        matches!(self, Self::Sweep(_) | Self::Shrink(_) | Self::Diff(_))
    }

    /// Whether the store's limits are applied after the command.
    pub(super) fn prunes_store(&self) -> bool {
        matches!(self, Self::Test(_) | Self::Sweep(_) | Self::Challenge(_) | Self::Demo(_))
    }

    /// Whether the command waits for its user or for another program.
    pub(super) fn is_interactive(&self) -> bool {
        match self {
            #[cfg(feature = "nodes")]
            Self::Node(_) => true,
            Self::Serve(_) | Self::Playground(_) => true,
            Self::Replay(replay) => replay.has_debugger(),
            _ => false,
        }
    }
}
