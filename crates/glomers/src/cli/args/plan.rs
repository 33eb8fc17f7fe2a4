//! The options that make up a plan: workload, nodes, load, network and faults.

mod cluster;
mod registered;

use std::fs;
use std::path::{Path, PathBuf};
use std::time::Duration;

use clap::{Args, Parser, ValueEnum};
use glomers_check::AvailabilityGoal;
use glomers_plan::cluster_file::TEST;
use glomers_plan::expectation::Expectation;
use glomers_plan::script::length::fit_time_limit;
use glomers_plan::{
    ClusterFile, Concurrency, Date, FaultScript, KillStorage, Plan, Schedule, numbered_nodes,
};
use glomers_platform::system::HAS_PROCESSES;
use glomers_protocol::NodeId;
use glomers_run::{CheckedPlan, PlanError, nemeses};
use glomers_workloads::challenges;
use glomers_world::{Latency, LatencyDistribution, LinkOrder};

use self::registered::RegisteredArguments;
use super::ignored::obeys;
use super::run_limits::RunLimitArguments;
use super::sources::Sources;
use super::workload::WorkloadArguments;
use super::{limits, values};
use crate::cli::error::CliError;

/// Turns off the default faults of a sweep.
const NO_FAULTS: &str = "none";

/// The options of a plan.
#[derive(Debug, Args)]
pub(crate) struct PlanArguments {
    #[command(flatten)]
    workload: WorkloadArguments,

    /// Number of nodes [default: 5]. They are named n0, n1 and so on, or n1 to n5 by default.
    #[arg(long, value_name = "NUMBER", value_parser = clap::value_parser!(u16).range(1..=1000))]
    node_count: Option<u16>,

    /// Name of a node to run; may be repeated. A single number sets the node count instead.
    #[arg(short = 'n', long = "node", value_name = "NAME")]
    node: Vec<String>,

    /// Comma-separated names of the nodes to run.
    #[arg(long, value_name = "NAMES", value_delimiter = ',')]
    nodes: Vec<String>,

    /// File with the names of the nodes to run, one per line.
    #[arg(long, value_name = "FILE")]
    nodes_file: Option<PathBuf>,

    /// How long clients send requests, in seconds. Accepts a unit, such as 500ms.
    #[arg(long, value_name = "TIME", default_value = "60", value_parser = values::seconds)]
    time_limit: Duration,

    /// Mean operations per second. This is the total for all clients; 0 disables operations.
    #[arg(long, value_name = "HZ", default_value = "5", value_parser = values::rate_hz)]
    rate: f64,

    /// Number of concurrent clients. Either a total such as 10, or a number per node such as 2n.
    #[arg(long, value_name = "NUMBER", default_value = "1n")]
    concurrency: Concurrency,

    /// Mean latency between nodes, in milliseconds. Accepts a unit, such as 2s. Links to clients
    /// have no latency.
    #[arg(long, value_name = "TIME", default_value = "0", value_parser = values::milliseconds)]
    latency: Duration,

    /// Distribution of the latency. `uniform` ranges from 0 to twice the mean. With `long-tail`,
    /// one message in 100 takes up to 100 times the mean, and the others take up to the mean. The
    /// final operations have no such late messages.
    #[arg(long, value_name = "KIND", default_value = "constant")]
    latency_dist: Distribution,

    /// Whether messages between two nodes keep their order. Either `unordered`; `ordered`, as with
    /// TCP; or `ordered,notify`, which also notifies both nodes when their connection breaks.
    #[arg(long, value_name = "ORDER", default_value = "unordered")]
    links: LinkOrder,

    /// Send the nodes' TCP connections and UDP datagrams through the simulated network, so that
    /// faults affect them. Each node gets its own address and host name, and can reach only the
    /// others. Implies --virtual.
    #[arg(long)]
    simulate_tcp: bool,

    /// How the delivery order of messages between nodes is chosen under virtual time. `random`
    /// gives each message a random latency. `pct` (link priorities) and `pos` (partial order
    /// sampling) find rare orders sooner, and delay no message by more than twice the mean latency.
    #[arg(long, value_name = "KIND", default_value = "random")]
    schedule: Schedule,

    /// Comma-separated faults to inject, or `none`. `glomers explain FAULT` describes each one.
    #[arg(
        long,
        value_name = "FAULTS",
        value_delimiter = ',',
        value_parser = values::Name::new(fault_names())
    )]
    nemesis: Vec<String>,

    /// Mean time between the starts and ends of faults. In seconds, or with a unit.
    #[arg(long, value_name = "TIME", default_value = "10", value_parser = values::positive_seconds)]
    nemesis_interval: Duration,

    /// Time from the first operation until random faults may start. In seconds, or with a unit.
    #[arg(long, value_name = "TIME", default_value = "0", value_parser = values::seconds)]
    nemesis_delay: Duration,

    /// What happens to a node's files when it is killed. `kept` keeps everything, `lost` nothing,
    /// `unsynced-lost` only synced data, and `torn` synced data and part of the rest. The last two
    /// need --virtual.
    #[arg(long, value_name = "MODE", default_value = "kept", value_parser = values::kill_storage)]
    nemesis_kill_storage: KillStorage,

    /// File that schedules faults, such as `at 2s for 4s cut n1 from n2, n3`. See
    /// `glomers explain nemesis-script`.
    #[arg(long, value_name = "FILE")]
    nemesis_script: Option<PathBuf>,

    /// Fraction of operations that must succeed: `total`, or a number from 0 to 1. By default there
    /// is no minimum.
    #[arg(long, value_name = "FRACTION", value_parser = values::availability)]
    availability: Option<AvailabilityGoal>,

    /// Time for the nodes to recover from faults, before a workload's final operations or the end
    /// of a sweep's run. In seconds, or with a unit.
    #[arg(long, value_name = "TIME", default_value = "10", value_parser = values::seconds)]
    recovery_time: Duration,

    /// Target for a metric of the results, such as net.servers.msgs-per-op<20 or
    /// stable-latency.p50<400ms; may be repeated.
    #[arg(long, value_name = "COMPARISON")]
    expect: Vec<Expectation>,

    /// Stop the run at the first violation.
    #[arg(long)]
    fail_fast: bool,

    #[command(flatten)]
    limits: RunLimitArguments,

    /// Date at which a run under virtual time begins, in UTC: 2030-06-15, 2030-06-15T12:00, or
    /// `today` for the next full hour. The default is 2026-01-01.
    #[arg(long, value_name = "DATE", value_parser = values::date)]
    date: Option<Date>,

    /// Value of a key `vary` of the cluster file, such as snapshots=20; may be repeated. By
    /// default, a test has the last value of the list, and each seed of a sweep chooses one.
    #[arg(long, value_name = "NAME=VALUE", value_parser = assignment)]
    vary: Vec<(String, String)>,

    /// Has no effect. Shared links of the playground may contain it.
    #[arg(id = "revision", long = "revision", value_name = "NUMBER", hide = true)]
    _revision: Option<u32>,

    #[command(flatten)]
    registered: RegisteredArguments,
}

/// `--latency-dist`.
#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
enum Distribution {
    Constant,
    Uniform,
    Exponential,
    LongTail,
}

impl From<Distribution> for LatencyDistribution {
    fn from(distribution: Distribution) -> Self {
        match distribution {
            Distribution::Constant => Self::Constant,
            Distribution::Uniform => Self::Uniform,
            Distribution::Exponential => Self::Exponential,
            Distribution::LongTail => Self::LongTail,
        }
    }
}

/// The plan of a challenge or a demonstration, whose `options` are in Maelstrom's syntax.
/// A later option overrides an earlier one, and `time_limit` overrides the one in `options`.
pub(crate) fn official(
    options: &str,
    targets: &[&str],
    time_limit: Option<Duration>,
    seed: u64,
) -> Result<CheckedPlan, CliError> {
    #[derive(Parser)]
    #[command(no_binary_name = true, args_override_self = true)]
    struct Official {
        #[command(flatten)]
        plan: PlanArguments,
    }
    let Official { mut plan } = Official::try_parse_from(options.split_whitespace())
        .map_err(|error| CliError::Arguments(error.to_string()))?;
    plan.time_limit = time_limit.unwrap_or(plan.time_limit);
    plan.expect = targets.iter().map(|target| target.parse().expect("it is a target")).collect();
    plan.check(plan.registered.apply(plan.unchecked(seed)?)?, false)
}

/// The plan of `glomers test` with a cluster file and no options.
///
/// # Errors
/// If the file does not allow that plan.
pub(crate) fn default_for_cluster(
    file: &ClusterFile,
    sources: &Sources,
) -> Result<CheckedPlan, CliError> {
    let mut plan = Plan::new(TEST, 0);
    cluster::apply(file, &mut plan, sources);
    Ok(CheckedPlan::new(Plan { concurrency: 1, ..plan })?)
}

impl PlanArguments {
    /// The plan with this seed. Warns about options that have no effect on it.
    ///
    /// # Errors
    /// If a file can't be read, or the options contradict each other.
    pub(crate) fn resolve(
        &self,
        seed: u64,
        file: Option<&ClusterFile>,
        sources: &mut Sources,
    ) -> Result<CheckedPlan, CliError> {
        let mut plan = self.unchecked(seed)?;
        if let Some(file) = file {
            cluster::apply(file, &mut plan, sources);
            plan.concurrency = self.concurrency.clients(plan.endpoints().len());
        }
        if !sources.has("time-limit") {
            fit_time_limit(&mut plan);
        }
        let registered = self.registered.without_unused(&plan, sources)?;
        let adds_faults = limits::adds_faults(sources);
        if plan.nemesis.is_empty() && !adds_faults {
            sources.warn_unused(&["nemesis-interval", "nemesis-delay"], "without --nemesis");
        }
        if plan.nemesis == [nemeses::ADVERSARY] {
            sources.warn_unused(&["nemesis-interval"], "with the adversary, which times itself");
        }
        if self.latency.is_zero() && self.latency_dist != Distribution::Constant {
            sources.warn_unused(&["latency-dist"], "without a --latency above 0");
        }
        if sources.has("cluster") {
            let unused = ["simulate-tcp", "links", "schedule", "message-limit"];
            sources.warn_unused(&unused, "with --cluster, whose nodes always use simulated TCP");
        }
        let is_virtual =
            ["virtual", "cluster", "simulate-tcp"].iter().any(|name| sources.has(name));
        if HAS_PROCESSES && obeys(sources, "virtual") && !is_virtual {
            sources.warn_unused(&["cpu-limit", "date"], "without --virtual");
        }
        if self.node_count.is_some() {
            sources.warn_unused(&["node", "nodes", "nodes-file"], "with --node-count");
        }
        self.check(registered.apply(plan)?, adds_faults)
    }

    /// The plan without the options of its workload and faults.
    fn unchecked(&self, seed: u64) -> Result<Plan, CliError> {
        let workload_plan = self.workload.plan(seed)?;
        let nodes = self.node_names()?.unwrap_or_else(|| workload_plan.nodes.clone());
        Ok(Plan {
            concurrency: self.concurrency.clients(nodes.len()),
            nodes,
            rate_hz: self.rate,
            time_limit: self.time_limit,
            latency: Latency {
                mean_ms: self.latency.as_secs_f64() * 1e3,
                distribution: self.latency_dist.into(),
            },
            links: self.links,
            simulates_tcp: self.simulate_tcp,
            schedule: self.schedule,
            nemesis: self.nemesis.iter().filter(|name| *name != NO_FAULTS).cloned().collect(),
            nemesis_interval: self.nemesis_interval,
            nemesis_delay: self.nemesis_delay,
            nemesis_kill_storage: self.nemesis_kill_storage,
            nemesis_script: self.nemesis_script.as_deref().map(read_script).transpose()?,
            availability: self.availability.unwrap_or(AvailabilityGoal::None),
            recovery: self.recovery_time,
            fail_fast: self.fail_fast,
            expectations: self.expect.clone(),
            message_limit: self.limits.message_limit,
            cpu_limit: self.limits.cpu_limit,
            date: self.date,
            varied: self.vary.iter().cloned().collect(),
            ..workload_plan
        })
    }

    fn check(&self, plan: Plan, adds_faults: bool) -> Result<CheckedPlan, CliError> {
        // Added kills may hit all nodes, and no program survives the loss of every disk.
        let may_kill = adds_faults && plan.nemesis_kill_storage != KillStorage::Lost
            || plan.nemesis_script.is_some()
            || plan.nemesis.iter().any(|fault| fault == "kill" || fault == nemeses::ADVERSARY);
        if plan.nemesis_kill_storage != KillStorage::Kept && !may_kill {
            let text =
                "--nemesis-kill-storage has no effect unless nodes are killed. Add --nemesis kill.";
            return Err(CliError::Arguments(text.to_owned()));
        }
        CheckedPlan::new(plan).map_err(|error| match (error, &self.nemesis_script) {
            (PlanError::Script(error), Some(path)) => CliError::Arguments(format!(
                "--nemesis-script {}, {error}. `glomers explain nemesis-script` describes the \
                 syntax.",
                path.display()
            )),
            (error, _) => error.into(),
        })
    }

    /// The nodes that the options name, if they name any.
    fn node_names(&self) -> Result<Option<Vec<NodeId>>, CliError> {
        if let Some(count) = self.node_count {
            return Ok(Some(numbered_nodes(usize::from(count))));
        }
        let file = self.nodes_file.as_deref();
        let file = file.map(|path| read("--nodes-file", path)).transpose()?.unwrap_or_default();
        let of_file = file.lines().map(str::trim).filter(|name| !name.is_empty());
        let typed = self.nodes.iter().chain(&self.node).map(|name| name.trim());
        // In Maelstrom's order.
        let names: Vec<NodeId> = of_file.chain(typed).map(NodeId::from).collect();
        // `-n 3` asks for three nodes, not for one named 3.
        let count = match names.as_slice() {
            [only] if self.nodes_file.is_none() => only.as_str().parse::<u16>().ok(),
            _ => None,
        };
        if let Some(count) = count.filter(|count| !(1..=1000).contains(count)) {
            return Err(CliError::Arguments(format!(
                "a run needs from 1 to 1000 nodes, not {count}."
            )));
        }
        let names = count.map_or(names, |count| numbered_nodes(usize::from(count)));
        Ok(Some(names).filter(|names| !names.is_empty()))
    }
}

fn read_script(path: &Path) -> Result<FaultScript, CliError> {
    match path.to_str().and_then(challenges::script) {
        Some(text) => Ok(FaultScript::from_text(text)),
        None => {
            let text = read("--nemesis-script", path)?;
            Ok(FaultScript::from_text(text.replace("\r\n", "\n").replace('\r', "\n")))
        }
    }
}

fn assignment(text: &str) -> Result<(String, String), &'static str> {
    let (name, value) = text.split_once('=').ok_or("expected NAME=VALUE, such as snapshots=20")?;
    Ok((name.to_owned(), value.to_owned()))
}

fn fault_names() -> impl Iterator<Item = &'static str> {
    nemeses::definitions().map(|fault| fault.name).chain([NO_FAULTS])
}

/// The text of the file that an option names.
fn read(option: &str, path: &Path) -> Result<String, CliError> {
    fs::read_to_string(path).map_err(|cause| {
        CliError::Arguments(format!("can't read {option} {}: {cause}.", path.display()))
    })
}

#[cfg(test)]
mod tests;
