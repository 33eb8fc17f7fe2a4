//! `glomers accept`: declares rows of the latest sweep harmless.

use std::collections::BTreeSet;

use clap::Args;
use glomers_plan::cluster_file::accepted::Accepted;
use glomers_platform::{atomic_file, shell};
use glomers_protocol::text::{escape, list};
use glomers_search::sweep::rows::CaseRow;
use glomers_store::rows::LatestRows;
use glomers_verdict::cases::CaseVerdict;

use crate::cli::args::store::StoreArgument;
use crate::cli::cluster::{accepted_path, read_accepted};
use crate::cli::error::CliError;
use crate::cli::exit::ExitStatus;
use crate::cli::terminal::output;

const HEADER: &str = "\
# Failures that are harmless or known. `glomers accept` adds them.
# <*> stands for one value that varies from run to run.
";

/// The options of `glomers accept`.
#[derive(Debug, Args)]
pub(crate) struct AcceptArguments {
    /// The names or numbers of the findings [default: all that need review, except effects on
    /// data].
    #[arg(value_name = "FINDING", value_delimiter = ',')]
    rows: Vec<String>,

    /// A table or a field of a finding, such as `jobs.attempts`, that may differ in any operation.
    #[arg(long, value_name = "NAME")]
    data: Vec<String>,

    #[command(flatten)]
    store: StoreArgument,
}

/// A row, with its number in its report.
type Numbered<'a> = (usize, &'a CaseRow);

impl AcceptArguments {
    pub(crate) fn run(self) -> Result<ExitStatus, CliError> {
        let latest = self.read_rows()?;
        let (old, mut known) = read_accepted(&latest.cluster)?;
        let (mut report, mut added) = (String::new(), String::new());
        for name in &self.data {
            let entry = data_entry(name, &latest)?;
            if !known.contains(&entry) {
                report += &format!("Accepted any difference in `{}`.\n", escape(name));
                added += &format!("\n{entry}");
                known.push(entry);
            }
        }
        for (number, row) in self.choose(&latest, &known)? {
            if !row.is_accepted(&known) {
                report += &announcement(number, row);
                added += &add_entries(row, &mut known);
            }
        }
        if added.is_empty() {
            report += "Nothing new was accepted.\n";
        } else {
            let path = accepted_path(&latest.cluster);
            let (shown, header) = (shell::path(&path), if old.is_empty() { HEADER } else { "" });
            atomic_file::write(&path, [&old, header, &added].concat())
                .map_err(|error| refusal(&format!("can't write {shown}: {error}.")))?;
            output::print(&format!("{report}\nAdded to {}:\n\n", escape(&shown)))?;
            output::print_document([header, &added].concat().trim_start())?;
            report =
                format!("\nCommit {}. Later sweeps report only new findings.\n", escape(&shown));
        }
        if self.rows.is_empty() {
            report += &describe_remaining(&latest.rows, &known);
        }
        output::print(&report)?;
        Ok(ExitStatus::Valid)
    }

    fn read_rows(&self) -> Result<LatestRows, CliError> {
        let store = shell::path(&self.store.path);
        let latest = LatestRows::read(&self.store.path).map_err(|_| {
            refusal(&format!(
                "{store} has no findings. First sweep a cluster file, or merge its shards."
            ))
        })?;
        if !latest.cluster.is_file() {
            let cluster = shell::path(&latest.cluster);
            return Err(refusal(&format!("can't find the sweep's cluster file {cluster}.")));
        }
        Ok(latest)
    }

    fn choose<'a>(
        &self,
        latest: &'a LatestRows,
        known: &[Accepted],
    ) -> Result<Vec<Numbered<'a>>, CliError> {
        if self.rows.is_empty() && self.data.is_empty() {
            let is_default =
                |row: &CaseRow| row.verdict == CaseVerdict::Review && !row.has_effect();
            return Ok((1..).zip(&latest.rows).filter(|(_, row)| is_default(row)).collect());
        }
        let mut chosen = Vec::new();
        for word in &self.rows {
            chosen.extend(find(word, latest, known)?);
        }
        Ok(chosen)
    }
}

/// The row with this name or number, in each report that the user may have read it in.
fn find<'a>(
    word: &str,
    latest: &'a LatestRows,
    known: &[Accepted],
) -> Result<Vec<Numbered<'a>>, CliError> {
    let number = word.parse::<usize>().ok();
    let is_meant =
        |it: &Numbered<'_>| Some(it.0) == number || !word.is_empty() && it.1.name == word;
    let current = (1..).zip(&latest.rows).find(is_meant);
    let earlier = latest.earlier_rows().find(is_meant).filter(|it| !it.1.is_accepted(known));
    let problem = match (current, earlier.filter(|_| number.is_some())) {
        (Some((_, current)), Some((_, earlier))) if current.name != earlier.name => format!(
            "finding {word} is {} in the latest sweep, but {} in the longer sweep before it. Give \
             the finding's name instead.",
            label(current),
            label(earlier)
        ),
        (None, Some((_, earlier))) => format!(
            "the latest sweep has no finding {word}. In the longer sweep before it, that is {}. \
             Give the finding's name instead.",
            label(earlier)
        ),
        (None, None) if earlier.is_none() => format!("the latest sweep has no finding {word}."),
        _ => return Ok(earlier.into_iter().chain(current).collect()),
    };
    Err(refusal(&problem))
}

/// The entry for a table or a field. A row must have it, so that a typo does not go unnoticed.
fn data_entry(name: &str, latest: &LatestRows) -> Result<Accepted, CliError> {
    let rows = latest.rows.iter().chain(latest.earlier_rows().map(|(_, row)| row));
    let names = BTreeSet::from_iter(rows.flat_map(CaseRow::data));
    let entry = Accepted::of_data(name);
    if names.iter().any(|name| entry.covers_data(name)) {
        return Ok(entry);
    }
    let problem = format!("no finding of the latest sweep has a difference in `{name}`.");
    Err(refusal(&match names.is_empty() {
        true => problem,
        false => {
            format!("{problem} They have {}.", list(names.iter().map(|it| format!("`{it}`")), 20))
        }
    }))
}

fn announcement(number: usize, row: &CaseRow) -> String {
    let is_short = row.headline().len() <= row.title().len();
    let cause = if is_short { row.headline() } else { row.title() };
    let caveat = match row.verdict {
        CaseVerdict::Wrong => "  This finding is a bug, and sweeps will now pass despite it.\n",
        _ => "",
    };
    format!("Accepted finding {number}: {}\n{caveat}", escape(&cause))
}

/// Adds the new entries of a row to `known`, and returns their text.
fn add_entries(row: &CaseRow, known: &mut Vec<Accepted>) -> String {
    let comment = [&*row.name, &row.fault].join(": ");
    let mut text = String::new();
    for entry in &row.entries {
        if !known.contains(entry) {
            text += &format!("\n# {}\n{entry}", escape(comment.trim_matches([':', ' '])));
            known.push(entry.clone());
        }
    }
    text
}

fn describe_remaining(rows: &[CaseRow], known: &[Accepted]) -> String {
    let remaining = (1..).zip(rows).filter(|(_, row)| !row.is_accepted(known));
    let line =
        |(number, row): Numbered<'_>| format!("  finding {number}: {}\n", escape(&label(row)));
    let lines = String::from_iter(remaining.map(line));
    if lines.is_empty() {
        return lines;
    }
    format!("\nA bug or an effect on data is accepted only by its name or number:\n{lines}")
}

fn label(row: &CaseRow) -> String {
    format!("{} `{}`", row.name, row.title())
}

fn refusal(problem: &str) -> CliError {
    CliError::Arguments(escape(problem).into_owned())
}
