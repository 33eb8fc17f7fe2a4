//! `glomers accept`: declares rows of the latest sweep harmless.

use std::fs;

use clap::Args;
use glomers_protocol::text::escape;
use glomers_workbench::internal::CaseVerdict;

use crate::cli::args::store::StoreArgument;
use crate::cli::cluster::{accepted_path, read_accepted};
use crate::cli::error::CliError;
use crate::cli::exit::ExitStatus;
use crate::cli::terminal::output;
use crate::store::rows::LatestRows;
use crate::text::shell;

const HEADER: &str = "\
# Failures of the test under faults that are not bugs. `glomers accept` adds them.
# In a message, # stands for an identifier. In a message or a case, … stands for any text.
";

/// The options of `glomers accept`.
#[derive(Debug, Args)]
pub(crate) struct AcceptArguments {
    /// The numbers of the rows [default: all that need review]. A wrong row is accepted only by its
    /// number.
    #[arg(value_name = "ROW", value_delimiter = ',')]
    rows: Vec<usize>,

    #[command(flatten)]
    store: StoreArgument,
}

impl AcceptArguments {
    pub(crate) fn run(self) -> Result<ExitStatus, CliError> {
        let refusal = |problem: String| CliError::Arguments(escape(&problem).into_owned());
        let LatestRows { cluster, rows } = LatestRows::read(&self.store.path).map_err(|_| {
            let store = shell::path(&self.store.path);
            refusal(format!("{store} has no rows. Sweep a cluster file with a [test] first."))
        })?;
        if let Some(number) = self.rows.iter().find(|it| !(1..=rows.len()).contains(it)) {
            return Err(refusal(format!("the latest sweep has no row {number}.")));
        }
        if !cluster.is_file() {
            return Err(refusal(format!(
                "can't find the sweep's cluster file {}.",
                shell::path(&cluster)
            )));
        }
        let (old, known) = read_accepted(&cluster)?;
        let (mut added, mut report) = (String::new(), String::new());
        for (number, row) in (1..).zip(&rows) {
            let is_chosen = self.rows.contains(&number)
                || self.rows.is_empty() && row.verdict == CaseVerdict::Review;
            let new =
                Vec::from_iter(row.entries.iter().filter(|it| is_chosen && !known.contains(it)));
            if !new.is_empty() {
                report += &format!("Accepted row {number}: {}\n", escape(&row.message));
            }
            added.extend(new.iter().map(|entry| format!("\n# {}\n{entry}", escape(&row.fault))));
        }
        let path = accepted_path(&cluster);
        if added.is_empty() {
            report += "Nothing new needs review. To accept a wrong row, give its number.\n";
        } else {
            let shown = shell::path(&path);
            fs::write(&path, [if old.is_empty() { HEADER } else { &old }, &added].concat())
                .map_err(|error| refusal(format!("can't write {shown}: {error}.")))?;
            report += &format!("\nCommit {}. Later sweeps report only new rows.\n", escape(&shown));
        }
        output::print(&report)?;
        Ok(ExitStatus::of(glomers_check::Validity::Valid))
    }
}
