//! `glomers store`: lists, shows and deletes runs.

use std::io;
use std::path::Path;

use clap::builder::PossibleValuesParser;
use clap::{Args, Subcommand};
use comfy_table::{Table, presets};
use glomers_platform::{clock, shell, system};
use glomers_protocol::text;
use glomers_store::overview::Overview;
use glomers_store::retention::Expired;
use glomers_store::summary::{RunSummary, STATES, State};
use glomers_store::{RunPath, Store, retention};
use glomers_text::size;
use serde_json::{Value, json};

use crate::cli::args::store::{LimitArguments, StoreArgument};
use crate::cli::args::{PlainFormat, Sources};
use crate::cli::error::CliError;
use crate::cli::exit::ExitStatus;
use crate::cli::terminal::{output, verdict};
use crate::text::wrap;

/// The options of `glomers store`.
#[derive(Debug, Args)]
pub(crate) struct StoreArguments {
    #[command(subcommand)]
    command: StoreCommand,
}

#[derive(Debug, Subcommand)]
enum StoreCommand {
    /// List stored runs, newest first.
    List(ListArguments),
    /// Show a run's verdict, metrics and command line.
    Show(ShowArguments),
    /// Delete old runs by age, count or total size, except those in progress.
    Prune(PruneArguments),
}

/// The options of every `glomers store` command.
#[derive(Debug, Args)]
struct CommonArguments {
    #[command(flatten)]
    store: StoreArgument,

    /// Output format.
    #[arg(long, value_name = "FORMAT", default_value = "human")]
    format: PlainFormat,
}

#[derive(Debug, Args)]
struct ListArguments {
    /// List only runs of this workload.
    #[arg(short, long, value_name = "NAME")]
    workload: Option<String>,

    /// List only runs with this verdict or state.
    #[arg(
        long,
        value_name = "STATE",
        value_parser = PossibleValuesParser::new(STATES.map(State::name))
    )]
    verdict: Option<String>,

    /// Maximum number of runs to list; 0 lists all.
    #[arg(short = 'n', long, value_name = "NUMBER", default_value_t = 20)]
    limit: usize,

    #[command(flatten)]
    common: CommonArguments,
}

#[derive(Debug, Args)]
struct ShowArguments {
    /// Directory of a run, or its path in the store.
    #[arg(value_name = "RUN", default_value = "latest")]
    path: String,

    #[command(flatten)]
    common: CommonArguments,
}

#[derive(Debug, Args)]
struct PruneArguments {
    #[command(flatten)]
    limits: LimitArguments,

    /// List the runs that would be deleted, without deleting them.
    #[arg(long)]
    dry_run: bool,

    #[command(flatten)]
    common: CommonArguments,
}

impl StoreArguments {
    pub(super) fn run(self, sources: &Sources) -> Result<ExitStatus, CliError> {
        match self.command {
            StoreCommand::List(list) => sources.merge(list)?.run(),
            StoreCommand::Show(show) => sources.merge(show)?.run(),
            StoreCommand::Prune(prune) => sources.merge(prune)?.run(&sources.limits),
        }
    }
}

fn print_json(value: &Value) -> Result<(), CliError> {
    Ok(output::print_document(&format!("{value:#}\n"))?)
}

/// Opens a store that exists.
fn open(path: &Path) -> Result<Store, CliError> {
    Store::open(path).map_err(|error| {
        let path = path.display();
        CliError::Arguments(match error.kind() {
            io::ErrorKind::NotFound => {
                format!(
                    "the store {path} does not exist. Run a test first, or choose another store \
                     with --store."
                )
            }
            _ => {
                format!("can't open the store {path}: {error}. Choose another store with --store.")
            }
        })
    })
}

impl ListArguments {
    fn run(self) -> Result<ExitStatus, CliError> {
        let store = open(&self.common.store.path)?;
        let runs = store.runs();
        let limit = if self.limit == 0 { usize::MAX } else { self.limit };
        let wanted = runs.iter().filter(|run| {
            self.workload
                .as_deref()
                .is_none_or(|workload| run.relative.split('/').next() == Some(workload))
        });
        let mut wanted = wanted.map(|run| (run, store.overview(run))).filter(|(_, overview)| {
            self.verdict.as_deref().is_none_or(|state| overview.state.name() == state)
        });
        let listed: Vec<(&RunPath, Overview)> = wanted.by_ref().take(limit).collect();
        let is_cut = wanted.next().is_some();
        store.keep_overviews();
        match self.common.format {
            PlainFormat::Json => {
                let runs = listed.iter().map(|(run, overview)| listed_json(run, overview));
                print_json(&Value::Array(runs.collect()))?;
            }
            PlainFormat::Human if listed.is_empty() => output::print("No matching runs.\n")?,
            PlainFormat::Human => {
                let more =
                    if is_cut { "Older runs are not shown; --limit 0 lists all.\n" } else { "" };
                output::print(&format!("{}\n{more}", table(&listed)))?;
            }
        }
        Ok(ExitStatus::Valid)
    }
}

fn table(listed: &[(&RunPath, Overview)]) -> String {
    let mut table = Table::new();
    table.load_style(presets::NOTHING);
    table.set_header(["run", "verdict", "operations", "size", "seed"]);
    for (run, overview) in listed {
        table.add_row([
            text::escape(&run.relative).into_owned(),
            overview.state.name().to_owned(),
            overview.operations.map(text::grouped).unwrap_or_default(),
            size(run.size_bytes()),
            text::escape(overview.seed.as_deref().unwrap_or_default()).into_owned(),
        ]);
    }
    table.lines().map(|line| line.trim().to_owned()).collect::<Vec<_>>().join("\n")
}

fn listed_json(run: &RunPath, overview: &Overview) -> Value {
    json!({
        "run": run.relative,
        "directory": run.directory.display().to_string(),
        "started": run.started().map(|time| time.to_string()),
        "state": overview.state,
        "workload": overview.workload,
        "seed": overview.seed,
        "operations": overview.operations,
        "messages-per-operation": overview.messages_per_operation,
        "sentence": overview.sentence,
        "command": overview.command,
    })
}

impl ShowArguments {
    fn run(self) -> Result<ExitStatus, CliError> {
        let store = open(&self.common.store.path)?;
        // A path as a shell completes it, or one in the store.
        let directory = system::canonical(Path::new(&self.path))
            .ok()
            .filter(|path| path.starts_with(store.root()));
        let directory = directory.or_else(|| store.resolve(&self.path).ok());
        let run = store.runs().into_iter().find(|run| Some(&run.directory) == directory.as_ref());
        let Some(run) = run else {
            let store = shell::path(&self.common.store.path);
            return Err(CliError::Arguments(format!(
                "there is no run {:?} in {store}. `glomers store list --store {store}` lists the \
                 stored runs.",
                self.path
            )));
        };
        let summary = RunSummary::read(&run.directory);
        match self.common.format {
            PlainFormat::Json => print_json(&shown_json(&run, &summary))?,
            PlainFormat::Human => output::print(&shown(&run, &summary))?,
        }
        Ok(ExitStatus::Valid)
    }
}

fn shown_json(run: &RunPath, summary: &RunSummary) -> Value {
    let mut shown = listed_json(run, &summary.clone().into());
    let findings = summary.headline.iter().chain(&summary.findings);
    shown["sentence"] = json!(summary.sentence());
    shown["findings"] = findings.map(|finding| finding.sentence.as_str()).collect();
    shown["warnings"] = json!(summary.warnings);
    shown["figures"] = summary.figures.iter().copied().collect();
    shown["size-bytes"] = json!(run.size_bytes());
    shown
}

fn shown(run: &RunPath, summary: &RunSummary) -> String {
    let mut table = Table::new();
    table.load_style(presets::NOTHING);
    let mut row = |name: &str, value: String| {
        table.add_row([name.to_owned(), text::escape(&value).into_owned()]);
    };
    row("workload", summary.workload.clone().unwrap_or_default());
    row("started", run.started().map(|time| time.to_string()).unwrap_or_default());
    if let Some((count, outcomes)) = summary.operations.zip(summary.outcomes) {
        let (count, [ok, unknown, failed]) = (text::grouped(count), outcomes.map(text::grouped));
        row("operations", format!("{count} ({ok} ok, {failed} failed, {unknown} unknown)"));
    }
    for (name, figure) in &summary.figures {
        row(name, format!("{}", (figure * 1000.0).round() / 1000.0));
    }
    if let Some(seed) = &summary.seed {
        row("seed", seed.clone());
    }
    row("files", format!("{} ({})", shell::path(&run.directory), size(run.size_bytes())));
    if !summary.arguments.is_empty() {
        row("again", shell::again(&summary.arguments, &run.directory));
    }
    let columns = verdict::columns(&io::stdout());
    let head = format!("{}: ", summary.state.name());
    let mut text = wrap::hang(&text::escape_lines(&summary.sentence()), &head, "", columns) + "\n";
    text.extend(summary.findings.iter().map(|finding| verdict::item(&finding.sentence, columns)));
    format!("{text}\n{}\n", table.trim_fmt())
}

impl PruneArguments {
    /// The limits of `glomers.toml` apply if the command line has none.
    fn run(self, configured: &LimitArguments) -> Result<ExitStatus, CliError> {
        let typed = self.limits.retention();
        let retention = if typed.is_empty() { configured.retention() } else { typed };
        if retention.is_empty() {
            let advice = "no limit is set. Pass one, such as --max-age 30d, \
                --max-runs 100 or --max-size 2GB, or set one under [store] in glomers.toml.";
            return Err(CliError::Arguments(advice.to_owned()));
        }
        let store = open(&self.common.store.path)?;
        let expired = retention.expired(&store, clock::time_of_day(), None);
        let (gone, failed) = if self.dry_run {
            (expired, Vec::new())
        } else {
            let pruned = retention::prune(&store, expired);
            (pruned.deleted, pruned.failed)
        };
        match self.common.format {
            PlainFormat::Json => {
                let runs: Vec<Value> = gone.iter().map(expired_json).collect();
                print_json(&json!({ "dry-run": self.dry_run, "deleted": runs }))?;
            }
            PlainFormat::Human => output::print(&pruned_text(&gone, self.dry_run))?,
        }
        for (expired, error) in &failed {
            output::note(&format!(
                "error: can't delete {}: {error}.",
                text::escape(&expired.run.relative)
            ));
        }
        Ok(if failed.is_empty() { ExitStatus::Valid } else { ExitStatus::Internal })
    }
}

fn expired_json(expired: &Expired) -> Value {
    json!({
        "run": expired.run.relative,
        "reason": expired.reason.to_string(),
        "size-bytes": expired.size_bytes,
    })
}

fn pruned_text(gone: &[Expired], is_dry_run: bool) -> String {
    let mut text = String::new();
    for expired in gone {
        let (run, freed) = (text::escape(&expired.run.relative), size(expired.size_bytes));
        text.push_str(&format!("{run}  {freed}  {}\n", expired.reason));
    }
    let total: u64 = gone.iter().map(|expired| expired.size_bytes).sum();
    let (runs, freed) = (text::count(gone.len() as u64, "run"), size(total));
    text.push_str(&match is_dry_run {
        true => format!("{runs} would be deleted, freeing {freed}.\n"),
        false => format!("{runs} deleted, freeing {freed}.\n"),
    });
    text
}
