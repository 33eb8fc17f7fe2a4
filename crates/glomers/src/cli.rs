//! The command line: parses the arguments, runs the command, and sets the exit status.
//!
//! `args` resolves all sources of options into typed arguments, `settings` holds the settings
//! shared by a command's runs, `cluster` loads cluster files, `baseline` tries their tests without
//! faults, `commands` has one file per command, `caching` runs one with copies of hosts, `help`
//! lays out the help pages, and `terminal` prints.

mod args;
mod baseline;
mod bundled;
mod caching;
mod cluster;
mod commands;
mod error;
mod exit;
mod help;
mod settings;
mod terminal;

use std::path::Path;

use clap::FromArgMatches;
use clap::error::{ContextKind, ContextValue};
use glomers_platform::{clock, shell, signals, system};
use glomers_protocol::text;
use glomers_search::executor::ExecuteError;
use glomers_store::{Store, retention};
use glomers_world::folders::declare_results;
use jiff::Timestamp;

use self::args::Sources;
use self::args::store::DEFAULT_STORE;
use self::commands::CommandLine;
#[cfg(feature = "nodes")]
pub(crate) use self::commands::node::run as run_bundled_node;
pub use self::error::{CliError, ConfigError};
pub use self::exit::ExitStatus;
use self::terminal::bar::SignOfLife;
use self::terminal::output;
use crate::text::docker;

/// Runs the command line of this process, prints its output, and returns the exit status.
pub fn main() -> ExitStatus {
    #[cfg(target_os = "linux")]
    glomers_launcher::run_if_requested();
    #[cfg(all(target_os = "linux", any(target_arch = "x86_64", target_arch = "aarch64")))]
    crate::project::build::steps::run_if_requested();
    run().unwrap_or_else(|error| error.report())
}

fn run() -> Result<ExitStatus, CliError> {
    let root = commands::definition();
    let argv = args::words::respell(&root, args::of_this_process()?)?;
    let parsed = root.clone().try_get_matches_from(&argv);
    let parsed = parsed.and_then(|matches| Ok((CommandLine::from_arg_matches(&matches)?, matches)));
    let (CommandLine { command }, matches) = match parsed {
        Ok(parsed) => parsed,
        Err(error) => return Ok(print_usage(&root, &argv, &error)),
    };
    let directory = std::env::current_dir().unwrap_or_default();
    let mut sources = args::gather(&root, &matches, &argv, &directory)?;

    let is_quiet = sources.has("quiet");
    for note in sources.notes.iter().filter(|_| !is_quiet) {
        output::note(note);
    }
    if system::HAS_PROCESSES {
        show_warnings(command.is_search());
        hide_results(&sources);
    }
    let prunes_store = command.prunes_store();
    // Run names have a resolution of one millisecond.
    let began = clock::time_of_day() - jiff::SignedDuration::from_millis(1);
    let sign_of_life =
        (!is_quiet && !command.is_interactive()).then(|| SignOfLife::of(sources.command_name()));
    let reread = || Some(CommandLine::from_arg_matches(&matches).ok()?.command);
    let result = caching::run(command, &mut sources, reread);
    drop(sign_of_life);
    let status = result.unwrap_or_else(|error| error.report());
    if prunes_store {
        let store = Path::new(sources.value("store").unwrap_or(DEFAULT_STORE));
        delete_expired(store, &sources.limits.retention(), began, is_quiet);
    }
    Ok(status)
}

/// Hides the store and the file of `--out` from the nodes' listings. A folder of that name may also
/// be a package of the project, and then stays.
fn hide_results(sources: &Sources) {
    let store = Path::new(sources.value("store").unwrap_or(DEFAULT_STORE));
    let is_package = store
        .read_dir()
        .into_iter()
        .flatten()
        .flatten()
        .any(|entry| entry.path().extension().is_some_and(|it| it != "html" && it != "json"));
    let out = sources.value("out").map(Path::new);
    declare_results(out.into_iter().chain((!is_package).then_some(store)));
}

impl CliError {
    /// Prints the error to stderr and returns its exit status.
    pub fn report(&self) -> ExitStatus {
        if matches!(self, Self::Search(ExecuteError::Canceled))
            && let Some(signal) = signals::cancel().signal()
        {
            return ExitStatus::Interrupted { signal };
        }
        let style = anstyle::AnsiColor::Red.on_default().bold();
        output::note(&format!("{style}error:{style:#} {self}"));
        if let Some(advice) = self.is_about_virtual_time().then(docker::advice).flatten() {
            output::note(&advice);
        }
        self.status()
    }
}

/// Prints the requested help or version, or else the usage error.
fn print_usage(root: &clap::Command, argv: &[String], error: &clap::Error) -> ExitStatus {
    if !error.use_stderr() {
        let _ = error.print();
        return ExitStatus::Valid;
    }
    if argv.len() == 1 {
        output::note(&help::overview(root));
        return ExitStatus::BadArguments;
    }
    output::note(error.render().ansi().to_string().trim_end());
    if let Some(advice) = advice_on_challenge(root, argv, error) {
        output::note(&advice);
    }
    ExitStatus::BadArguments
}

/// Advice for the user who gave `glomers challenge` an option that only `glomers test` takes.
fn advice_on_challenge(
    command: &clap::Command,
    arguments: &[String],
    error: &clap::Error,
) -> Option<String> {
    let ContextValue::String(refused) = error.get(ContextKind::InvalidArg)? else { return None };
    let name = refused.strip_prefix("--")?;
    let mut options = command.find_subcommand("test")?.get_arguments();
    let is_of_test = options.any(|option| option.get_long() == Some(name));
    let is_of_challenge = arguments.get(1).is_some_and(|word| word == "challenge");
    (is_of_test && is_of_challenge).then(|| {
        let line = shell::own(&format!("test NUMBER ./my-node {refused} …"));
        format!("A challenge always uses its official options. To change them, run `{line}`.")
    })
}

/// Deletes the runs that have expired under `retention`, except those that started since `began`.
fn delete_expired(
    store: &Path,
    retention: &retention::Retention,
    began: Timestamp,
    is_quiet: bool,
) {
    if retention.is_empty() {
        return;
    }
    // Without a store there was no run, and that error has already been reported.
    let Ok(store) = Store::open(store) else { return };
    let expired = retention.expired(&store, clock::time_of_day(), Some(began));
    let pruned = retention::prune(&store, expired);
    if !pruned.deleted.is_empty() && !is_quiet {
        let runs = text::count(pruned.deleted.len() as u64, "old run");
        output::note(&format!("Deleted {runs} to stay within the limits in glomers.toml."));
    }
    for (expired, error) in &pruned.failed {
        output::note(&format!(
            "warning: can't delete {}: {error}.",
            text::escape(&expired.run.relative)
        ));
    }
}

/// Shows the workbench's warnings about processes on stderr, such as a guard that is gone.
/// `GLOMERS_LOG` is for the nodes and has no effect here. Commands with thousands of runs show no
/// warnings: their verdicts are enough.
fn show_warnings(has_many_runs: bool) {
    let subscriber = tracing_subscriber::fmt()
        .with_max_level(if has_many_runs { tracing::Level::ERROR } else { tracing::Level::WARN })
        .with_writer(|| output::Above)
        .log_internal_errors(false)
        .without_time()
        .with_target(false)
        .finish();
    // This fails if a test has set another subscriber, which then shows them.
    let _ = tracing::subscriber::set_global_default(subscriber);
}
