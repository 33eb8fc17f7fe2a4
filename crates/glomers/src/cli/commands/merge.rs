//! `glomers merge`: the results of a sweep's shards as one report.

use std::path::PathBuf;

use clap::Args;
use glomers_protocol::text::count;

use super::sweep::summary::Summary;
use super::sweep::{replay_commands, total};
use crate::cli::args::store::StoreArgument;
use crate::cli::error::CliError;
use crate::cli::exit::ExitStatus;
use crate::cli::terminal::output;
use crate::cli::terminal::verdict::Format;
use crate::store::sweep_file::{Collected, Header, list_ranges};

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
        let missing = collected.missing();
        let Collected { results, header, damaged, .. } = collected;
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
        if !missing.is_empty() {
            output::note(&format!(
                "warning: no result for {} of the sweep: {}. Run the missing shards again with the \
                 same --out.",
                count(total(&missing), "seed"),
                list_ranges(&missing)
            ));
        }
        let report = results.report().with_skipped(total(&missing));
        let seeds = report.results().iter().map(|it| it.seed..it.seed.saturating_add(1));
        let seeds = seeds.chain(missing).reduce(|a, b| a.start.min(b.start)..a.end.max(b.end));
        let workload = header.as_ref().map_or("", Header::workload);
        let roster = header.as_ref().map(|it| it.roster.clone()).unwrap_or_default();
        let mut summary =
            Summary::of_sweep(workload, &seeds.unwrap_or_default(), &report, roster, 0);
        let argv = current.map(|header| header.argv.as_slice());
        summary.details.extend(argv.map(|argv| replay_commands(&report, argv)));
        summary.add_page(&report, header.iter().flat_map(|it| it.grids.clone()).collect(), argv);
        summary.print_details(self.format)?;
        if let Some(cluster) = header.as_ref().and_then(|it| it.cluster.clone()) {
            summary.offer_rows(cluster, &self.store.path).inspect(|advice| output::note(advice));
        }
        summary.store = Some(self.store.path);
        // Without this line, stdout is the same as that of a single process with `--out`.
        if let Some(line) = summary.write_page() {
            output::note(&line);
        }
        summary.publish_verdict(self.format)?;
        Ok(ExitStatus::of(summary.validity))
    }
}
