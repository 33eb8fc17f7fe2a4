//! `glomers merge`: the results of a sweep's shards as one report.

use std::path::{Path, PathBuf};

use clap::Args;
use glomers_platform::shell;
use glomers_protocol::text::{count, escape};
use glomers_search::sweep::acceptance::Acceptance;
use glomers_store::sweep_file::shard::Shard;
use glomers_store::sweep_file::{Collected, Header, list_ranges};

use super::sweep::summary::{Seeds, Summary};
use crate::cli::args::store::StoreArgument;
use crate::cli::cluster::read_accepted;
use crate::cli::error::CliError;
use crate::cli::exit::ExitStatus;
use crate::cli::terminal::output;
use crate::cli::terminal::verdict::Format;

/// The options of `glomers merge`.
#[derive(Debug, Args)]
pub(crate) struct MergeArguments {
    /// The files written by `glomers sweep --out`.
    #[arg(value_name = "FILE", required = true)]
    files: Vec<PathBuf>,

    /// The output format. With a machine-readable format, the report goes to stderr.
    #[arg(long, value_name = "FORMAT", default_value = "human")]
    format: Format,

    #[command(flatten)]
    store: StoreArgument,
}

impl MergeArguments {
    pub(crate) fn run(self) -> Result<ExitStatus, CliError> {
        let mut collected = Collected::default();
        for file in &self.files {
            collected.read(file)?;
        }
        let (range, skipped) = (collected.range(), warn_about_gaps(&collected));
        let Collected { mut results, header, damaged, .. } = collected;
        if damaged > 0 {
            let lines = count(damaged, "line");
            output::note(&format!("warning: {lines} could not be read. Was a process killed?"));
        }
        let current = header.as_ref().filter(|header| {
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
            let advice = match current {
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
        let cluster = header.as_ref().and_then(|it| it.cluster.clone());
        let notes = acceptance(cluster.as_deref())?.apply_to(&mut results);
        let report = results.report().with_skipped(skipped);
        if skipped == 0 && report.unjudged().next().is_some() {
            output::note(
                "warning: some suspects are not judged. Run their shards again with the same \
                 --out.",
            );
        }
        let workload = header.as_ref().map_or("", Header::workload);
        let roster = header.as_ref().map(|it| it.roster.clone()).unwrap_or_default();
        let grids = header.iter().flat_map(|it| it.grids.clone()).collect();
        let seeds = Seeds {
            range: range.clone(),
            report,
            argv: current.map(|header| header.argv.as_slice()),
            // The results of earlier versions don't show which entries they have matched.
            acceptance_notes: current.map(|_| notes),
            ..Seeds::default()
        };
        let mut summary = Summary::of_seeds(workload, seeds, roster, grids);
        summary.print_details(self.format)?;
        if let Some(cluster) = cluster {
            summary.offer_rows(cluster, range, &self.store.path);
        }
        // Without this line, stdout is the same as that of a single process with `--out`.
        if let Some(page) = summary.write_page(Some(&self.store.path)) {
            output::note(&format!("Report: {page}"));
        }
        summary.publish(None, self.format)?;
        Ok(ExitStatus::of(summary.validity()))
    }
}

/// Warns about the shards and seeds that a verdict lacks. Returns how many seeds count as not run.
fn warn_about_gaps(collected: &Collected) -> u64 {
    const MAX_LISTED: usize = 5;
    let mut unfinished = 0;
    for Shard { number, count } in collected.unfinished().take(MAX_LISTED) {
        unfinished += 1;
        let problem = match count {
            1 => "the sweep did not finish".to_owned(),
            _ => format!("shard {number}/{count} is missing or did not finish"),
        };
        output::note(&format!("warning: {problem}. Run it again with the same --out."));
    }
    let missing = collected.missing();
    let total = missing.iter().map(|range| range.end - range.start).sum();
    if total > 0 {
        output::note(&format!(
            "warning: no result for {} of the sweep: {}. Run their shards again with the same \
             --out.",
            count(total, "seed"),
            list_ranges(&missing)
        ));
    }
    total.max(unfinished)
}

/// The failures that are now accepted for the sweep's cluster file.
fn acceptance(cluster: Option<&Path>) -> Result<Acceptance, CliError> {
    let Some(cluster) = cluster else { return Ok(Acceptance::default()) };
    let (_, entries) = read_accepted(cluster)?;
    if entries.is_empty() && !cluster.exists() {
        output::note(&format!(
            "warning: can't find {}, so no failure counts as accepted. Merge in the directory in \
             which the sweep ran.",
            escape(&shell::path(cluster))
        ));
    }
    Ok(Acceptance(entries))
}
