//! `glomers replay`: runs a recorded run again, operation by operation.

use std::fs;
use std::path::{Path, PathBuf};
use std::time::Duration;

use clap::Args;
use glomers_plan::KillStorage;
use glomers_platform::atomic_file;
use glomers_protocol::text::{count, escape_lines, list};
use glomers_run::Ending;
use glomers_store::run_directory::manifest::NodeProgram;
use glomers_store::run_directory::{files, is_under_way};

use super::recorded::{Original, RecordedArguments, cannot_replay, open_journal, read_run_file};
use super::regressions;
use crate::cli::args::store::StoreArgument;
use crate::cli::args::{Sources, values};
use crate::cli::error::CliError;
use crate::cli::exit::ExitStatus;
use crate::cli::terminal::verdict::Format;
use crate::cli::terminal::{output, verdict};
use crate::execution::TestError;
use crate::execution::node_replay::{self, Comparison, Difference, NodeReplay, Recording};
use crate::execution::snapshot::Snapshot;

/// The options of `glomers replay`.
#[derive(Debug, Args)]
pub(crate) struct ReplayArguments {
    #[command(flatten)]
    recorded: RecordedArguments,

    /// Replay the newest invalid run, even if later runs have passed.
    #[arg(id = "last_failed", long = "last-failed", conflicts_with = "run")]
    _last_failed: bool,

    /// Replay one node's input in real time, and show where its output first differs.
    #[arg(long, value_name = "NODE")]
    node: Option<String>,

    /// Which start of the node to replay, if it was restarted. Earlier starts are replayed first,
    /// to recreate their files.
    #[arg(long, value_name = "NUMBER", default_value_t = 1, requires = "node")]
    start: u64,

    /// Skip the recorded pauses. Each line is sent as soon as the node has printed the output that
    /// preceded it.
    #[arg(long, requires = "node")]
    fast: bool,

    /// Write the node's input to this file, instead of running the node.
    #[arg(long, value_name = "FILE", requires = "node")]
    input_file: Option<PathBuf>,

    /// Run the node under a debugger, such as 'gdb --args' or 'dlv exec'. The node reads its input
    /// from a file.
    #[arg(long, value_name = "COMMAND", requires = "node")]
    exec: Option<String>,

    /// Copy every host's files and log to this new directory, instead of checking the run.
    #[arg(long, value_name = "DIRECTORY", conflicts_with = "node")]
    keep_files: Option<PathBuf>,

    /// Copy the files at this time of the run, instead of at its end. In seconds, as in reports, or
    /// with a unit.
    #[arg(long, value_name = "TIME", requires = "keep_files", value_parser = values::seconds)]
    until: Option<Duration>,

    #[command(flatten)]
    _store: StoreArgument,
}

impl ReplayArguments {
    pub(crate) fn has_debugger(&self) -> bool {
        self.exec.is_some()
    }

    pub(crate) fn run(self, sources: &Sources) -> Result<ExitStatus, CliError> {
        if let Some(node) = &self.node {
            sources.warn_unused(&["store", "compat", "cluster"], "with --node");
            return self.replay_node(node, sources);
        }
        if let Some(target) = &self.keep_files {
            return self.keep_files(target, sources);
        }
        if regressions::has_tests(&self.recorded.path) {
            return regressions::run_all(&self.recorded, sources);
        }
        let (replay, settings) = self.recorded.load_quietly(sources)?;
        let original = Original::of(&self.recorded, &replay, &settings.program);
        let report = settings.record_doubting(replay.checked(), original.doubt())?;
        verdict::print(&report, Format::Human, verdict::Detail::Screen)?;
        original.compare(replay.checked(), &report);
        Ok(verdict::exit_status(&report))
    }

    /// Replays the run until `--until`, and copies the hosts' files to `target`.
    fn keep_files(&self, target: &Path, sources: &Sources) -> Result<ExitStatus, CliError> {
        let refused = |problem: &dyn std::fmt::Display| {
            CliError::Arguments(format!("--keep-files {}: {problem}.", target.display()))
        };
        if fs::read_dir(target).is_ok_and(|mut entries| entries.next().is_some()) {
            return Err(refused(&"the directory is not empty"));
        }
        let (replay, settings) = self.recorded.load(sources)?;
        if settings.program.is_bundled {
            return Err(refused(&"the bundled nodes keep their files in memory"));
        }
        fs::create_dir_all(target).map_err(|error| refused(&error))?;
        let snapshot =
            Snapshot::take(replay.checked(), &settings.program, settings.mode, self.until)
                .map_err(TestError::Run)?;
        let seconds = snapshot.elapsed.as_secs_f64();
        let event = match snapshot.ending {
            Ending::Interrupted { signal: 0 } => format!("Stopped at {seconds:.3} s"),
            Ending::Interrupted { signal } => return Ok(ExitStatus::Interrupted { signal }),
            Ending::NotStarted { .. } => "The run ended before its first operation".to_owned(),
            _ => format!("The run ended at {seconds:.3} s"),
        };
        let hosts = list(snapshot.save(target).map_err(|error| refused(&error))?, 6);
        let target = target.display();
        output::print(&format!("{event}.\nCopied the files and logs of {hosts} to {target}.\n"))?;
        Ok(ExitStatus::Valid)
    }

    /// Replays the input of one node.
    fn replay_node(&self, node: &str, sources: &Sources) -> Result<ExitStatus, CliError> {
        let directory = &self.recorded.path;
        let run = read_run_file(directory)?;
        if run.plan.has_tcp() {
            let reason = "--node can't replay the TCP connections of a single node";
            return Err(cannot_replay(directory, reason));
        }
        if is_under_way(directory) {
            return Err(cannot_replay(directory, "the run is still in progress"));
        }
        let journal = open_journal(directory)?;
        let read = |start| {
            Recording::read(&journal, node, start).map_err(|error| cannot_replay(directory, error))
        };
        let recording = read(self.start)?;
        if let Some(damage) = &recording.damage {
            output::note(&escape_lines(&format!(
                "warning: {damage}. Replaying only up to that point."
            )));
        }
        let program = self.recorded.settings(sources, None)?.program;
        let has_files = self.start > 1 && run.plan.nemesis_kill_storage != KillStorage::Lost;
        if self.input_file.is_some() || self.exec.is_some() {
            sources.warn_unused(&["fast"], "when the node reads its input from a file");
            if self.exec.is_none() {
                sources.warn_unused(&["bin", "arguments"], "without --exec, since no node runs");
            }
            if has_files {
                output::note(&format!(
                    "warning: this replay lacks the files from {node}'s earlier starts."
                ));
            }
            return self.debug_node(node, &recording, &program);
        }
        if has_files && run.plan.nemesis_kill_storage != KillStorage::Kept {
            output::note(&format!(
                "warning: in the recorded run {node} lost unsynced data; this replay keeps it."
            ));
        }
        let earlier = if has_files {
            (1..self.start).map(read).collect::<Result<_, _>>()?
        } else {
            Vec::new()
        };
        self.compare_node(node, &earlier, &recording, &program, run.plan.seed)
    }

    /// Writes the node's lines to a file, and runs the debugger, if there is one.
    fn debug_node(
        &self,
        node: &str,
        recording: &Recording,
        program: &NodeProgram,
    ) -> Result<ExitStatus, CliError> {
        let path = match &self.input_file {
            Some(path) => path.clone(),
            None => self.file_of_replay(&format!("{node}-input.txt"))?,
        };
        atomic_file::store(&path, recording.input_text())
            .map_err(|error| cannot_replay(&path, format!("it can't be written: {error}")))?;
        let lines = count(recording.inputs.len() as u64, "line");
        output::note(&format!("Wrote {lines} of input for {node} to {}.", path.display()));
        let Some(command) = &self.exec else { return Ok(ExitStatus::Valid) };
        let status = node_replay::debug(command, program, &path, output::note).map_err(|error| {
            CliError::Arguments(format!(
                "--exec: \"{command}\" can't be started: {error}. Is it installed, and in the PATH?"
            ))
        })?;
        output::note(&format!("{command}: {status}"));
        Ok(if status.success() { ExitStatus::Valid } else { ExitStatus::Invalid })
    }

    /// Feeds the node its recorded input, and reports where its output first differs from the
    /// recorded run.
    fn compare_node(
        &self,
        node: &str,
        earlier: &[Recording],
        recording: &Recording,
        program: &NodeProgram,
        seed: u64,
    ) -> Result<ExitStatus, CliError> {
        let log_file = self.file_of_replay(&format!("{node}.log"))?;
        if let Err(error) = fs::remove_file(&log_file)
            && error.kind() != std::io::ErrorKind::NotFound
        {
            return Err(cannot_replay(&log_file, format!("it can't be overwritten: {error}")));
        }
        output::note(&format!(
            "Sending {node} its {} of recorded input",
            count(recording.inputs.len() as u64, "line")
        ));
        let replay =
            NodeReplay { node, program, seed, log_file: log_file.clone(), is_fast: self.fast };
        let compared = replay
            .run(earlier, recording, &mut output::note)
            .map_err(|error| CliError::Arguments(escape_lines(&error.to_string())))?;
        output::print(&escape_lines(&describe(node, recording, &compared)))?;
        output::note(&format!("Its stderr is in {}.", log_file.display()));
        Ok(if compared.difference.is_some() { ExitStatus::Invalid } else { ExitStatus::Valid })
    }

    /// The path, in the run directory, for a file that a node's replay writes.
    fn file_of_replay(&self, name: &str) -> Result<PathBuf, CliError> {
        let directory = self.recorded.path.join(files::REPLAY);
        atomic_file::store_directory(&directory)
            .map_err(|error| cannot_replay(&directory, format!("it can't be created: {error}")))?;
        Ok(directory.join(name))
    }
}

/// The outcome of a node's replay, as text for a terminal.
fn describe(node: &str, recording: &Recording, compared: &Comparison<'_>) -> String {
    let recorded = compared.recorded();
    let lines = count(compared.lines_sent as u64, "line");
    let mut text = String::new();
    match &compared.difference {
        None => {
            let messages = count(recorded as u64, "message");
            text += &format!("{node} printed the same {messages}, apart from its own msg_ids.");
            if let Some(words) = &compared.exit {
                text += &format!(
                    " It {words}, at the same point as in the recorded run or after its end."
                );
            }
            if recording.damage.is_some() {
                text += " The rest of the recording is lost.";
            }
        }
        Some(Difference { part, recorded: before, now }) => {
            let location = part.as_ref().map(|part| format!(", in {part}")).unwrap_or_default();
            text += &format!(
                "{node} differs at message {} of {recorded}{location}, after {lines} \
                 of input (of {}):\n  recorded  {before}\n  now       {now}",
                compared.equal() + 1,
                recording.inputs.len(),
            );
        }
    }
    if let Some((first, number)) = &compared.invalid_lines {
        let lines = count(*number, "line");
        text += &format!("\nThe output also had {lines} without a message, starting with: {first}");
    }
    text.push('\n');
    text
}
