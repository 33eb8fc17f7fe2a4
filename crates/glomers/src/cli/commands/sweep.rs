//! `glomers sweep`: one test, many seeds, all CPUs.

mod account;
mod budget;
mod ending;
mod examples;
mod exhaustive;
mod probing;
mod progress;
mod report;
mod run;
pub(super) mod summary;
mod suspects;
mod totals;

use std::collections::BTreeSet;
use std::num::NonZero;
use std::ops::Range;
use std::path::PathBuf;
use std::time::Duration;

use clap::Args;
use glomers_check::Mode;
use glomers_plan::{KillStorage, Plan};
use glomers_protocol::text::escape;
use glomers_search::executor::ExecuteError;
use glomers_search::service::baseline::ProbeError;
use glomers_search::sweep::acceptance::Acceptance;
use glomers_search::sweep::campaign::Campaign;
use glomers_search::sweep::strategies::STRATEGIES;
use glomers_store::sweep_file::TestIdentity;
use glomers_store::sweep_file::shard::Shard;
use glomers_world::used_files;

use self::budget::{Budget, NO_END};
use self::probing::Probed;
use self::run::Test;
use crate::cli::args::{Sources, limits, values};
use crate::cli::error::CliError;
use crate::cli::exit::ExitStatus;
use crate::cli::settings::TestDescription;
use crate::cli::terminal::output;
use crate::cli::terminal::verdict::Format;
use crate::cli::{baseline, cluster};
use crate::execution::shard::ShardArgument;

/// The options of `glomers sweep`.
#[derive(Debug, Args)]
pub(crate) struct SweepArguments {
    #[command(flatten)]
    test: TestDescription,

    /// The seeds to run, such as 0..1000. The end of the range is excluded. For a service, the
    /// default covers its planned faults, and one round of random ones. With --budget, the range
    /// needs no end, and the default is `0..`.
    #[arg(long, value_name = "RANGE", default_value = "0..100", value_parser = open_range)]
    seeds: Range<u64>,

    /// Stop after this much real time, such as 10m, and give a verdict on the finished seeds. The
    /// time includes the probe, but a sweep always waits for its first seed or finding. A service
    /// gets no verdict until each of its writes has had one fault. Judging its last suspects may
    /// take up to 50% longer.
    #[arg(long, value_name = "TIME", value_parser = values::positive_seconds)]
    budget: Option<Duration>,

    /// Give all seeds to these strategies, separated by commas. By default, the seeds are shared
    /// among all that apply.
    #[arg(
        long,
        value_name = "NAMES",
        value_delimiter = ',',
        value_parser = values::Name::new(STRATEGIES.iter().map(|strategy| strategy.name))
    )]
    strategy: Vec<String>,

    /// Run only this seed, with the options and faults that it has in any sweep, and store its run.
    #[arg(long, value_name = "NUMBER", value_parser = clap::value_parser!(u64).range(..u64::MAX))]
    seed: Option<u64>,

    /// Vary only the seed. By default, each seed also chooses what the options leave open: the
    /// number of nodes and clients, the faults and their frequency, the latency and the rate.
    #[arg(long)]
    fixed: bool,

    /// Try every order of this many message arrivals, instead of many seeds [default: 20]. The
    /// operations are those of the first seed, and all begin at once.
    #[arg(
        long,
        value_name = "ARRIVALS",
        num_args = 0..=1,
        require_equals = true,
        default_missing_value = "20",
        conflicts_with_all = ["out", "schedule"]
    )]
    exhaustive: Option<usize>,

    /// How many runs execute in parallel, at most four per CPU [default: one per CPU]. The result
    /// does not depend on it.
    #[arg(short, long, value_name = "NUMBER", value_parser = values::jobs)]
    jobs: Option<NonZero<usize>>,

    /// Stop at the first invalid run.
    #[arg(short = 'x', long)]
    stop_at_first: bool,

    /// Run only one part of the seeds: 3/16 takes the third of every 16. With `auto`, read the part
    /// from the environment of GNU parallel, Slurm, Kubernetes, GitLab, Buildkite, Bazel or
    /// HyperQueue. Some of them need the number of parts: `auto/16`.
    #[arg(long, value_name = "NUMBER/COUNT")]
    shard: Option<ShardArgument>,

    /// Append each result to this JSON Lines file. Seeds that are already in the file are skipped,
    /// and failed runs are stored only for a cluster. `glomers merge` combines such files.
    #[arg(long, value_name = "FILE")]
    out: Option<PathBuf>,

    /// Print only the report, without progress.
    #[arg(short, long)]
    quiet: bool,

    /// For a service, also print the seeds and the strategies behind its faults.
    #[arg(short, long)]
    verbose: bool,

    /// The output format. With a machine-readable format, the report goes to stderr.
    #[arg(long, value_name = "FORMAT", default_value = "human")]
    format: Format,
}

impl SweepArguments {
    pub(crate) fn run(mut self, sources: &mut Sources) -> Result<ExitStatus, CliError> {
        if self.out.is_some() {
            used_files::record_all_lookups();
        }
        let budget = self.budget.map(Budget::start);
        self.choose_seeds(sources)?;
        let (plan, settings) = self.test.resolve(self.seeds.start, sources)?;
        if let Some(arrivals) = self.exhaustive {
            if plan.has_tcp() {
                let problem = "--exhaustive explores the orders of messages, not of TCP segments, \
                    so it can't be used with --cluster or --simulate-tcp.";
                return Err(CliError::Arguments(problem.to_owned()));
            }
            let unused = ["fixed", "jobs", "stop-at-first", "shard", "budget", "strategy"];
            sources.warn_unused(&unused, "with --exhaustive");
            return exhaustive::run(&plan, &settings, arrivals, self.format, self.quiet);
        }
        warn_about_one_seed(sources);
        let acceptance =
            Acceptance(plan.cluster.iter().flat_map(|it| it.accepted.clone()).collect());
        let plan = cluster::with_accepted(plan, &[])?;
        if self.out.is_some() && plan.cluster.is_none() {
            sources.warn_unused(&["store"], "with --out, since no run is stored");
        }
        warn_about_unchecked_recovery(&plan, settings.mode);
        let shard = self.find_shard()?;
        let mut limits = limits::of(sources, self.fixed, !plan.nemesis.is_empty());
        limits.strategies = BTreeSet::from_iter(self.strategy.clone()).into_iter().collect();
        let describe = |_| TestIdentity::new(&plan, &limits, settings.mode, &settings.program);
        let identity = self.out.as_ref().map(describe).transpose()?;
        let known = self.out.as_ref().zip(identity.as_ref());
        let known = known.and_then(|(path, identity)| identity.probe_in(path));
        let Probed { subject, is_nondeterministic, durations } = match known {
            Some(subject) => Probed { subject, ..Probed::default() },
            None => match self.probe(&plan, &limits, &settings) {
                Ok(probed) => probed,
                Err(ProbeError::Execute(ExecuteError::Canceled)) => {
                    return self.report_no_seeds(&plan, shard);
                }
                Err(error) => return baseline::report(error, &settings, self.format),
            },
        };
        let campaign = Campaign::new(Plan::clone(&plan), limits, subject)
            .map_err(|reason| CliError::Arguments(format!("the strategy {}.", escape(&reason))))?;
        if !sources.has("seeds") && self.seed.is_none() && self.budget.is_none() {
            self.seeds.end = campaign.default_seeds().unwrap_or(self.seeds.end);
        }
        // A default range may have fewer seeds than there are shards.
        self.seeds.end = self.seeds.end.max(self.seeds.start + shard.count);
        let test =
            Test { plan, campaign, settings, acceptance, identity, shard, is_nondeterministic };
        let pace = self.announce_plan(&test, durations);
        let swept = self.run_seeds(&test, budget, pace)?;
        self.report(&test, swept)
    }

    fn choose_seeds(&mut self, sources: &Sources) -> Result<(), CliError> {
        if sources.is_typed("seeds") {
            sources.warn_unused(&["seed"], "with --seeds");
            self.seed = None;
        } else if let Some(seed) = self.seed {
            self.seeds = seed..seed + 1;
        } else if self.budget.is_some() && !sources.has("seeds") {
            self.seeds.end = NO_END;
        }
        let is_open = sources.value("seeds").is_some_and(|it| it.trim_end().ends_with(".."));
        if is_open && self.budget.is_none() {
            let problem = "a range of seeds without an end needs a budget, such as --budget 10m.";
            return Err(CliError::Arguments(problem.to_owned()));
        }
        Ok(())
    }

    /// Whether the output names seeds. Those of a service only number its faults.
    fn shows_seeds(&self, plan: &Plan) -> bool {
        self.verbose || !plan.has_test()
    }

    /// Whether only the budget ends the sweep.
    fn is_endless(&self) -> bool {
        self.budget.is_some() && self.seeds.end == NO_END
    }

    fn find_shard(&self) -> Result<Shard, CliError> {
        let Some(shard) = self.shard else { return Ok(Shard::default()) };
        let refused = |reason| CliError::Arguments(format!("--shard: {reason}."));
        if self.out.is_none() {
            return Err(refused("a shard needs a file for its results; add --out FILE".to_owned()));
        }
        let (shard, length) = (shard.find().map_err(refused)?, self.seeds.end - self.seeds.start);
        if length < shard.count {
            let count = shard.count;
            return Err(refused(format!("--seeds has {length} seeds, too few for {count} shards")));
        }
        Ok(shard)
    }
}

/// Whether a search was interrupted, so that its results so far can be reported. Other errors are
/// returned.
pub(super) fn is_interrupted(ended: Result<(), ExecuteError>) -> Result<bool, ExecuteError> {
    match ended {
        Err(ExecuteError::Canceled) => Ok(true),
        ended => ended.map(|()| false),
    }
}

/// Warns about the options with which the nodes are not required to recover from faults.
fn warn_about_unchecked_recovery(plan: &Plan, mode: Mode) {
    let option = match (mode, plan.nemesis_kill_storage) {
        _ if !plan.has_faults() => return,
        (Mode::Compat, _) => "--compat",
        (_, KillStorage::Lost) => "--nemesis-kill-storage lost",
        _ => return,
    };
    output::note(&format!(
        "warning: with {option}, the sweep does not check that the nodes recover from faults."
    ));
}

/// Warns that `--seeds 100` is one seed. Stored runs have such command lines, so it can't change.
pub(super) fn warn_about_one_seed(sources: &Sources) {
    if let Some(seed @ 2..) = sources.value("seeds").and_then(|text| text.parse::<u64>().ok()) {
        output::note(&format!(
            "warning: --seeds {seed} runs only seed {seed}. For {seed} seeds, use --seeds \
             0..{seed}."
        ));
    }
}

/// Like [`seed_range`], or `100..`.
fn open_range(text: &str) -> Result<Range<u64>, String> {
    match text.trim_end().strip_suffix("..").map(|start| start.trim().parse()) {
        Some(Ok(start)) if start < NO_END => Ok(start..NO_END),
        _ => seed_range(text),
    }
}

/// `0..1000`, or one seed.
pub(crate) fn seed_range(text: &str) -> Result<Range<u64>, String> {
    let number = |text: &str| {
        text.trim()
            .parse::<u64>()
            .map_err(|_| format!("expected a range of seeds such as 0..1000, found {text:?}"))
    };
    match text.split_once("..") {
        None => {
            let seed = number(text)?;
            let end = seed
                .checked_add(1)
                .ok_or_else(|| format!("the seed {seed} is too large for a range"))?;
            Ok(seed..end)
        }
        Some((start, end)) => {
            let (start, end) = (number(start)?, number(end)?);
            if start < end {
                Ok(start..end)
            } else {
                Err(format!("the range {text} is empty: its start must be less than its end"))
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use std::path::Path;

    use glomers_search::sweep::Swarm;

    use super::*;
    use crate::cli::args::gather;
    use crate::cli::commands::definition;

    #[test]
    fn options_fix_choices_but_arguments_of_the_node_do_not() {
        let open = |options: &str| {
            let line = format!("glomers sweep --bin x {options}");
            let argv: Vec<String> = line.split(' ').map(str::to_owned).collect();
            let matches = definition().get_matches_from(&argv);
            let sources = gather(&definition(), &matches, &argv, Path::new("/")).expect("valid");
            limits::of(&sources, false, false).swarm
        };
        assert_eq!(open("-- --rate 1 --latency 2"), Swarm::ALL);
        assert_eq!(open("-nn1 -nn2"), Swarm { nodes: false, ..Swarm::ALL });
        assert_eq!(
            open("--rate=7 --latency 2ms"),
            Swarm { rate: false, latency: false, ..Swarm::ALL }
        );
        assert_eq!(open("3a"), Swarm { nodes: false, rate: false, ..Swarm::ALL });
    }
}
