//! `glomers demo`: runs every bundled node on its workload.

use std::time::Duration;

use clap::Args;
use glomers_workloads::challenges;

use super::{CommonArguments, Task, override_options};
use crate::cli::args::values;
use crate::cli::bundled;
use crate::cli::error::CliError;
use crate::cli::exit::ExitStatus;

/// The options of `glomers demo`.
#[derive(Debug, Args)]
pub(crate) struct DemoArguments {
    /// How long each test invokes operations, in seconds unless a unit is given.
    #[arg(long, value_name = "TIME", default_value = "10", value_parser = values::seconds)]
    time_limit: Duration,

    /// The number of nodes in each test.
    #[arg(long, value_name = "NUMBER", value_parser = clap::value_parser!(u16).range(1..=1000))]
    node_count: Option<u16>,

    /// The mean number of operations per second in each test.
    #[arg(long, value_name = "HZ", value_parser = values::rate_hz)]
    rate: Option<f64>,

    /// The mean latency between nodes, in milliseconds unless a unit is given.
    #[arg(long, value_name = "TIME", value_parser = values::milliseconds)]
    latency: Option<Duration>,

    /// Show what the nodes print to stderr.
    #[arg(long)]
    log_stderr: bool,

    #[command(flatten)]
    common: CommonArguments,
}

impl DemoArguments {
    pub(crate) fn run(self) -> Result<ExitStatus, CliError> {
        let overrides = [
            ("--node-count", self.node_count.map(|count| count.to_string())),
            ("--rate", self.rate.map(|rate| rate.to_string())),
            ("--latency", self.latency.map(|latency| (latency.as_secs_f64() * 1e3).to_string())),
        ];
        let tasks = challenges::DEMONSTRATIONS.iter().map(|demonstration| {
            Ok(Task {
                title: demonstration.node,
                options: override_options(demonstration.options, &overrides),
                search: Vec::new(),
                jobs: None,
                runs_whole_search: false,
                time_limit: Some(self.time_limit),
                targets: &[],
                figures: &["net.servers.msgs-per-op", "latency.p50", "latency.max"],
                challenge: None,
                is_default_program: true,
                log_stderr: self.log_stderr,
                program: bundled::program(demonstration.node, self.common.nodes.as_deref())?,
            })
        });
        self.common.run("glomers demo", &tasks.collect::<Result<Vec<_>, CliError>>()?)
    }
}
