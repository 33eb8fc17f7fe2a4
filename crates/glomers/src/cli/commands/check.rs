//! `glomers check`: existing histories, of Glomers or of another tool.

mod layout;
mod trace;

use std::path::PathBuf;
use std::time::Duration;

use clap::Args;
use clap::builder::{PossibleValue, PossibleValuesParser};
use glomers_check::registry::{self, Entry};
use glomers_check::txn::{Model, VersionOrders};
use glomers_check::{Mode, Value};
use glomers_report::check::{Answer, Question, Source, function_names, report};
use glomers_report::junit::Case;

use self::layout::LayoutArguments;
use self::trace::TraceArguments;
use super::watched;
use super::watched::Ended;
use crate::cli::args::{Sources, runs, values, workload};
use crate::cli::error::CliError;
use crate::cli::exit::ExitStatus;
use crate::cli::terminal::output;
use crate::cli::terminal::verdict::Format;

/// The options of `glomers check`.
#[derive(Debug, Args)]
pub(crate) struct CheckArguments {
    /// History files, run directories or zip files of runs; `-` is standard input.
    ///
    /// The format is detected from the first lines: Jepsen's history.edn; the same entries as JSON
    /// (one object per line, or an array) or CSV; whole operations with call and return times;
    /// history.txt and Jepsen's log; Knossos's vectors; and the text formats of AWDIT, Plume and
    /// PolySI.
    #[arg(value_name = "FILE", required = true)]
    files: Vec<PathBuf>,

    /// The workload that recorded the histories. By default it is read from the run, or inferred
    /// from the operations.
    #[arg(
        short,
        long,
        value_name = "NAME",
        value_parser = PossibleValuesParser::new(glomers_workloads::names())
    )]
    workload: Option<String>,

    /// The file that defines a custom workload. A run directory already contains it.
    #[arg(long, value_name = "FILE", conflicts_with_all = ["workload", "checker"])]
    workload_file: Option<PathBuf>,

    /// The property to check.
    #[arg(
        long,
        value_name = "NAME",
        conflicts_with = "workload",
        value_parser = PossibleValuesParser::new(checker_values())
    )]
    checker: Option<String>,

    /// Consistency models that transactions must satisfy. Separate them with commas. The default is
    /// the run's models, or strict-serializable.
    #[arg(long, value_name = "MODELS", value_parser = parse_models)]
    consistency_models: Option<Models>,

    /// Assumptions for inferring the order of a register's versions. They are added to what the
    /// models guarantee. Separate them with commas: wfr-keys (writes follow reads, which Maelstrom
    /// assumes), sequential-keys, linearizable-keys; or none.
    #[arg(long, value_name = "LIST")]
    version_orders: Option<VersionOrders>,

    /// Stop checking after this time. In seconds, or with a unit such as 500ms. An
    /// undecided history is then unknown.
    #[arg(long, value_name = "SECONDS", value_parser = values::positive_seconds)]
    time_limit: Option<Duration>,

    /// The initial value of a register, as EDN [default: nil].
    #[arg(long, value_name = "VALUE", value_parser = values::edn)]
    initial: Option<Value>,

    /// Treat the first transaction as writing the initial values. It precedes all others, and is
    /// not checked.
    #[arg(long, conflicts_with = "initial")]
    initial_transaction: bool,

    /// Rename the history's functions, as in 'put=write,get=read'. Common names are recognized
    /// automatically. In a trace (--otlp), spans with other names are skipped: 'GET /kv=read,PUT
    /// /kv=write'.
    #[arg(
        long,
        value_name = "NAME=FUNCTION,…",
        value_delimiter = ',',
        value_parser = trace::parse_pair
    )]
    functions: Vec<(String, String)>,

    /// Use the strict verdict, and report where Maelstrom's differs. This is the default.
    #[arg(long, overrides_with = "compat")]
    strict: bool,

    /// Use Maelstrom's verdict instead of the strict one.
    #[arg(long, overrides_with = "strict")]
    compat: bool,

    /// The output format.
    #[arg(long, value_name = "FORMAT", default_value = "human")]
    format: Format,

    #[command(flatten)]
    layout: LayoutArguments,

    #[command(flatten)]
    trace: TraceArguments,
}

/// The options of `glomers analyze`.
#[derive(Debug, Args)]
#[command(mut_arg("files", |files| files.required(false)))]
pub(crate) struct AnalyzeArguments {
    /// The run: its directory, or its index in the store. 0 is the first run, and -1 the last.
    #[arg(short, long, value_name = "RUN", default_value = "-1", allow_negative_numbers = true)]
    test: String,

    #[command(flatten)]
    check: CheckArguments,
}

impl AnalyzeArguments {
    pub(crate) fn run(mut self, sources: &Sources) -> Result<ExitStatus, CliError> {
        self.check.files.insert(0, runs::by_index(&self.test, &sources.project_store)?);
        self.check.run()
    }
}

/// `--consistency-models`: one argument with any number of names.
#[derive(Debug, Clone)]
struct Models(Vec<Model>);

impl CheckArguments {
    pub(crate) fn run(self) -> Result<ExitStatus, CliError> {
        let question = self.question()?;
        // Report a wrong path first, since checking the other histories may take long.
        let trace = self.trace.mapping(&self.functions);
        for path in &self.files {
            if trace.is_some() { Source::find_trace(path)? } else { Source::find(path)? }
        }
        let mut layout = self.layout.options();
        layout.functions = function_names(&self.functions);
        let mut answers = Vec::new();
        let mut status = ExitStatus::Valid;
        for path in &self.files {
            let Ended { answer, signal } =
                watched::check(path, trace.as_ref(), &layout, &question, self.time_limit)?;
            status = status.worst(ExitStatus::of(answer.validity));
            answers.push(answer);
            if let Some(signal) = signal {
                status = ExitStatus::Interrupted { signal };
                break;
            }
        }
        match self.format {
            Format::Human => output::print(&report::human(&answers))?,
            Format::Edn | Format::Json => self.format.print_map(&report::results(&answers))?,
            Format::Junit => print_junit(&answers)?,
        }
        Ok(status)
    }

    /// Refuses options that the chosen checker would ignore. `--initial` was always accepted, so it
    /// only gets a note in the report.
    fn require_use_of_options(&self) -> Result<(), CliError> {
        type Takes = fn(&Entry) -> bool;
        let Some(checker) = self.checker.as_deref().and_then(registry::find) else { return Ok(()) };
        let options: [(&str, bool, Takes); 2] = [
            ("--consistency-models", self.consistency_models.is_some(), |entry| entry.takes_models),
            ("--version-orders", self.version_orders.is_some(), |entry| entry.takes_version_orders),
        ];
        let Some((option, _, takes)) =
            options.iter().find(|(_, is_given, takes)| *is_given && !takes(checker))
        else {
            return Ok(());
        };
        let takers: Vec<&str> =
            registry::ALL.iter().filter(|entry| takes(entry)).map(|entry| entry.name).collect();
        Err(CliError::Arguments(format!(
            "{option} has no effect on --checker {}; it is for {}.",
            checker.name,
            takers.join(if takers.len() == 2 { " and " } else { ", " })
        )))
    }

    fn question(&self) -> Result<Question, CliError> {
        self.require_use_of_options()?;
        let workload = match (&self.workload_file, &self.workload) {
            (Some(path), _) => Some(workload::read(path)?.0),
            (None, name) => name.as_deref().and_then(glomers_workloads::find),
        };
        Ok(Question {
            workload,
            checker: self.checker.clone(),
            models: self.consistency_models.clone().map_or_else(Vec::new, |models| models.0),
            version_orders: self.version_orders.clone(),
            initial: self.initial.clone(),
            has_initial_transaction: self.initial_transaction,
            mode: if self.compat { Mode::Compat } else { Mode::Strict },
        })
    }
}

/// Prints one test for each history, named after it.
fn print_junit(answers: &[Answer]) -> Result<(), CliError> {
    let paths: Vec<String> =
        answers.iter().map(|answer| answer.path.display().to_string()).collect();
    let cases = answers.iter().zip(&paths).map(|(answer, path)| Case {
        name: path,
        class: answer.checked_as.as_deref().unwrap_or("unknown"),
        validity: answer.validity,
        sentence: &answer.sentence,
        findings: &answer.findings,
        output: "",
        time: None,
    });
    output::print_junit("glomers check", cases)
}

fn checker_values() -> impl Iterator<Item = PossibleValue> {
    registry::ALL.iter().map(|entry| PossibleValue::new(entry.name).help(entry.doc))
}

fn parse_models(text: &str) -> Result<Models, String> {
    let models: Result<Vec<Model>, String> = text
        .split(',')
        .map(|name| match name.trim() {
            "" => Err("a name is missing next to a comma. If there are spaces after commas, \
                       quote the list: \"a, b\""
                .to_owned()),
            name => name
                .trim_start_matches(':')
                .parse()
                .map_err(|error: glomers_check::txn::UnknownModel| error.to_string()),
        })
        .collect();
    models.map(Models)
}
