//! `--workload` and `--workload-file`: the choice of a test's workload.

use std::fs;
use std::path::{Path, PathBuf};

use clap::Args;
use glomers_plan::{Plan, WorkloadFile};
use glomers_workloads::Definition;

use super::values;
use crate::cli::error::CliError;

/// The options that choose a workload.
#[derive(Debug, Args)]
pub(crate) struct WorkloadArguments {
    /// Workload to run. It defines the clients' requests and how the replies are checked.
    #[arg(
        short,
        long,
        value_name = "NAME",
        default_value = "lin-kv",
        value_parser = values::Name::new(glomers_workloads::names())
    )]
    workload: String,

    /// File that defines a custom workload. See `glomers doc workload-file`.
    #[arg(long, value_name = "FILE", conflicts_with = "workload")]
    workload_file: Option<PathBuf>,
}

impl WorkloadArguments {
    /// A plan of this workload, with defaults for everything else.
    pub(crate) fn plan(&self, seed: u64) -> Result<Plan, CliError> {
        let Some(path) = &self.workload_file else { return Ok(Plan::new(&self.workload, seed)) };
        let (workload, text) = read(path)?;
        Ok(Plan { workload_file: Some(WorkloadFile::new(text)), ..Plan::new(workload.name, seed) })
    }
}

/// Reads the workload that a file describes, and its text.
///
/// # Errors
/// Lists every mistake in the file, with its location.
pub(crate) fn read(path: &Path) -> Result<(&'static Definition, String), CliError> {
    let shown = path.display();
    let text = fs::read_to_string(path).map_err(|cause| {
        CliError::Arguments(format!("can't read --workload-file {shown}: {cause}."))
    })?;
    let workload = glomers_workloads::file::read(&text).map_err(|error| {
        let mistakes = error.mistakes.iter().map(|mistake| format!("\n  {shown}, {mistake}"));
        CliError::Arguments(format!(
            "the workload file is invalid:{}\n`glomers doc workload-file` lists its keys.",
            mistakes.collect::<String>()
        ))
    })?;
    Ok((workload, text))
}
