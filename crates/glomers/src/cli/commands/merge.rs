//! `glomers merge`: the results of a sweep's shards as one report.

use std::path::PathBuf;

use clap::Args;
use glomers_protocol::text::count;

use super::sweep::{replay_commands, total};
use crate::cli::error::CliError;
use crate::cli::exit::ExitStatus;
use crate::cli::terminal::output;
use crate::store::sweep_file::{Collected, list_ranges};

/// The options of `glomers merge`.
#[derive(Debug, Args)]
pub(crate) struct MergeArguments {
    /// The files written by `glomers sweep --out`.
    #[arg(value_name = "FILE", required = true)]
    files: Vec<PathBuf>,
}

impl MergeArguments {
    pub(crate) fn run(self) -> Result<ExitStatus, CliError> {
        let mut collected = Collected::default();
        for file in &self.files {
            collected.read(file)?;
        }
        let missing = collected.missing();
        let Collected { results, header, damaged, .. } = collected;
        if damaged > 0 {
            let lines = count(damaged, "line");
            output::note(&format!("warning: {lines} could not be read. Was a process killed?"));
        }
        let header = header.filter(|header| {
            if !header.is_current() {
                output::note(
                    "warning: another version of Glomers wrote these results. Its seeds give \
                     different runs in this version, so they can't be replayed here.",
                );
            }
            header.is_current()
        });
        if let Some(seed) = results.differing().first() {
            let seeds = count(results.differing().len() as u64, "seed");
            let advice = match header {
                Some(_) => {
                    "`glomers test --virtual --check-determinism` shows where two runs differ"
                }
                None => "The files may come from different versions",
            };
            output::note(&format!(
                "warning: {seeds} had two different results, first seed {seed}; the worse result \
                 counts. {advice}."
            ));
        }
        if !missing.is_empty() {
            output::note(&format!(
                "warning: no result for {} of the sweep: {}. Run the missing shards again with the \
                 same --out.",
                count(total(&missing), "seed"),
                list_ranges(&missing)
            ));
        }
        let report = results.report().with_skipped(total(&missing));
        let commands = header.map(|header| replay_commands(&report, &header.argv));
        let commands = commands.unwrap_or_default();
        output::print(&format!("{}{commands}{}\n", report.details(), report.summary()))?;
        Ok(ExitStatus::of(report.tally().validity()))
    }
}
