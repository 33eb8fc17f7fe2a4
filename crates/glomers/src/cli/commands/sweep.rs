//! `glomers sweep`: one test, many seeds, all CPUs.

mod exhaustive;
mod summary;

use std::collections::{BTreeMap, BTreeSet};
use std::num::NonZero;
use std::ops::{ControlFlow, Range};
use std::path::PathBuf;

use clap::Args;
use glomers_check::Mode;
use glomers_protocol::text::{escape, escape_lines};
use glomers_workbench::executor::ExecuteError;
use glomers_workbench::internal::{
    Additions, OpenChoices, Untested, default_seeds, inspect, survey,
};
use glomers_workbench::plan::{KillStorage, Plan};
use glomers_workbench::run::CheckedPlan;
use glomers_workbench::search::sweep::{self, Report, Results, SeedResult, Swarm, Verdict};
use glomers_workbench::verdict::{Conclusion, Failure};
use glomers_world::internal::used_files;

use self::summary::Summary;
use crate::cli::args::Sources;
use crate::cli::baseline;
use crate::cli::error::CliError;
use crate::cli::exit::ExitStatus;
use crate::cli::settings::{Settings, TestDescription};
use crate::cli::terminal::bar::Bar;
use crate::cli::terminal::output;
use crate::cli::terminal::search::SearchProgress;
use crate::cli::terminal::verdict::Format;
use crate::execution::seeds::{self, UnstoredRun};
use crate::execution::shard::ShardArgument;
use crate::store::sweep_file::{Header, SweepFile};
use crate::text::shell;

/// How many failures get a run directory, each the quickest of its group.
const MAX_STORED: usize = 5;

/// A sweep gives up on a cluster that does not start in this many seeds. Each may take seconds.
const MAX_FAILED_STARTS: u32 = 3;

/// The options of `glomers sweep`.
#[derive(Debug, Args)]
pub(crate) struct SweepArguments {
    #[command(flatten)]
    test: TestDescription,

    /// The seeds to run, such as 0..1000. The end of the range is excluded. For a service, the
    /// default grows to cover its planned faults, up to 0..200.
    #[arg(long, value_name = "RANGE", default_value = "0..100", value_parser = seed_range)]
    seeds: Range<u64>,

    /// Run only this seed, with the options and faults that it has in any sweep.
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
    #[arg(short, long, value_name = "NUMBER")]
    jobs: Option<NonZero<usize>>,

    /// Stop at the first invalid run.
    #[arg(short = 'x', long)]
    stop_at_first: bool,

    /// Run only one part of the seeds, such as 3/16. With `auto`, read the part from the
    /// environment of GNU parallel, Slurm, Kubernetes, GitLab, Buildkite, Bazel or HyperQueue. Some
    /// of them need the number of parts: `auto/16`.
    #[arg(long, value_name = "NUMBER/COUNT")]
    shard: Option<ShardArgument>,

    /// Append each result to this JSON Lines file, instead of storing failed runs. Seeds that are
    /// already in the file are skipped. `glomers merge` combines such files.
    #[arg(long, value_name = "FILE")]
    out: Option<PathBuf>,

    /// Print only the report, without progress.
    #[arg(short, long)]
    quiet: bool,

    /// The output format. With a machine-readable format, the report goes to stderr.
    #[arg(long, value_name = "FORMAT", default_value = "human")]
    format: Format,
}

impl SweepArguments {
    pub(crate) fn run(mut self, sources: &mut Sources) -> Result<ExitStatus, CliError> {
        if self.out.is_some() {
            used_files::start_recording();
        }
        if sources.is_typed("seeds") {
            sources.warn_unused(&["seed"], "with --seeds");
        } else if let Some(seed) = self.seed {
            self.seeds = seed..seed + 1;
        }
        let (plan, settings) = self.test.resolve(self.seeds.start, sources)?;
        if let Some(arrivals) = self.exhaustive {
            if plan.has_tcp() {
                let problem = "--exhaustive explores the orders of messages, not of TCP segments, \
                    so it can't be used with --cluster or --simulate-tcp.";
                return Err(CliError::Arguments(problem.to_owned()));
            }
            let unused = ["fixed", "jobs", "stop-at-first", "shard"];
            sources.warn_unused(&unused, "with --exhaustive");
            return exhaustive::run(&plan, &settings, arrivals, self.format, self.quiet);
        }
        warn_about_one_seed(sources);
        if self.out.is_some() {
            sources.warn_unused(&["store"], "with --out, since no run is stored");
        }
        let swarm = if self.fixed { Swarm::NONE } else { open_choices(&|name| sources.has(name)) };
        let is_bare = !sources.has("nemesis") && !sources.has_challenge() && !plan.has_faults();
        let faulty = sweep::with_default_faults(&plan).filter(|_| is_bare && swarm.faults);
        let mut plan = faulty.unwrap_or_else(|| plan.into_plan());
        let additions = self.allow_additions(&mut plan, is_bare, swarm, sources);
        match inspect(&mut plan, additions, &settings.executor(NonZero::new(1))) {
            // The report says that no seed has run. A file must not get the wrong plan.
            Err(ExecuteError::Canceled) if self.out.is_none() => {}
            inspected => inspected?,
        }
        // The header of a file of results has the plan, so it lists only what matters.
        plan.load.adds_faults &= plan.load.runs_commands || !plan.durable_roles.is_empty();
        plan.load.adds_power_failures &= plan.load.adds_faults;
        let plan = CheckedPlan::new(plan)?;
        warn_about_unchecked_recovery(&plan, settings.mode);
        // A wrong shard is refused before any run.
        self.seeds_of_shard()?;
        let plan = match baseline::run(plan, &settings, sources, self.format)? {
            ControlFlow::Continue((plan, Some(baseline))) if glomers_world::HAS_SUPERVISOR => {
                self.plan_faults(plan.into_plan(), &baseline, &settings, sources)?
            }
            ControlFlow::Continue((plan, _)) => plan,
            ControlFlow::Break(status) => return Ok(status),
        };
        let shard = self.seeds_of_shard()?;
        let (seeds, mut file, mut results) = match &self.out {
            None => (Vec::from([shard.clone()]), None, Results::default()),
            Some(path) => {
                let Settings { program, mode, argv, .. } = &settings;
                let header = Header::new(&plan, swarm, *mode, program, &self.seeds, argv)?;
                let (file, results) = SweepFile::open(path, header, program)?;
                (results.missing(shard.clone()), Some(file), results)
            }
        };
        let executor = settings.executor(self.jobs);
        let seed_count = total(&seeds);
        let mut progress =
            SearchProgress::new(&plan.workload, "seed", Some(seed_count), self.quiet);
        let (mut done, mut written, mut reported) = (0, Ok(()), BTreeSet::new());
        // Counts the seeds of a cluster until one of them reaches its first operation.
        let mut failed_starts = plan.host_kind().has_servers().then_some(0);
        let (mut shortest, stores_runs) = (ShortestFailures::default(), file.is_none());
        let has_official_faults = sources.has_challenge()
            && !sources.is_typed("nemesis")
            && plan.nemesis_script.is_none();
        let mut see = |mut result: SeedResult| {
            done += 1;
            progress.show(done);
            let is_invalid = result.validity == Verdict::Invalid;
            if is_invalid
                && !self.quiet
                && reported.insert(result.failure.as_ref().map(Failure::identity))
            {
                output::note(&format!("seed {}: {}", result.seed, escape(&result.sentence)));
            }
            // A challenge may be solved without any message that its partitions could drop.
            result.untested.take_if(|it| *it == Untested::Faults && has_official_faults);
            results.add(&mut result);
            written = file.as_mut().map_or(Ok(()), |file| file.add(&result));
            failed_starts = failed_starts.filter(|_| result.operations == 0).map(|it| it + 1);
            let is_over = written.is_err()
                || (is_invalid && self.stop_at_first)
                || failed_starts == Some(MAX_FAILED_STARTS);
            if is_over { ControlFlow::Break(()) } else { ControlFlow::Continue(()) }
        };
        let seeds = seeds.into_iter().flatten();
        let swept = if stores_runs {
            seeds::sweep(&executor, &settings.program, (&plan, swarm), seeds, |result, run| {
                shortest.add(&result, run);
                see(result)
            })
        } else {
            sweep::sweep(&executor, &plan, swarm, seeds, see)
        };
        drop(progress);
        written?;
        let is_interrupted = is_interrupted(swept)?;
        let skipped = total(&results.missing(shard));
        if failed_starts == Some(MAX_FAILED_STARTS) {
            output::note(&format!(
                "The sweep stopped, because its first {MAX_FAILED_STARTS} seeds ran no operation. \
                 To see the servers' logs, run `{}` with the same cluster.",
                shell::own("test")
            ));
        }
        let report = results.report().with_skipped(skipped);
        let reused = report.results().len() - done as usize;
        let mut summary = Summary::of_sweep(&plan, &self.seeds, &report, reused);
        if stores_runs {
            summary.add_page(&plan, &report, &settings);
        }
        if is_bare && (plan.nodes.len() > 1 || plan.load.adds_faults) {
            self.format.print_prose(&describe_default_faults(&plan))?;
        }
        self.format.print_prose(&summary.details)?;
        if !is_interrupted {
            for (group, failure) in report.groups().iter().zip(&mut summary.failures) {
                let Some((_, run)) = shortest.0.remove(&group.failure.identity()) else { continue };
                let name = format!("seed {}", run.plan.seed);
                failure.store(&name, self.format, || settings.store_seed(run))?;
            }
        }
        // These sweeps have not stored all their failures.
        if file.is_some() || executor.check().is_err() {
            self.format.print_prose(&replay_commands(&report, &settings.argv))?;
        }
        if executor.check().is_err() {
            output::note("The sweep was interrupted.");
        }
        summary.publish(self.format)?;
        executor.check()?;
        Ok(ExitStatus::of(summary.validity))
    }

    /// Lets the seeds add to the plan what the options leave open.
    fn allow_additions(
        &self,
        plan: &mut Plan,
        is_bare: bool,
        swarm: Swarm,
        sources: &Sources,
    ) -> Additions {
        let is_open = !self.fixed && plan.nemesis_script.is_none();
        let has_limits = sources.has("availability") || sources.has("expect");
        let names_no_fault = sources.has("nemesis") && plan.nemesis.is_empty();
        plan.load.runs_commands = is_open && !names_no_fault && plan.has_operator_commands();
        plan.load.adds_faults = is_bare && swarm.faults && !has_limits;
        plan.load.adds_power_failures = may_cut_power(sources);
        plan.load.waits_for_recovery =
            !(self.fixed || has_limits || sources.has_challenge() || sources.has("recovery-time"));
        // A fixed interval between faults may not fit into a short run.
        plan.load.grows_with_seed = swarm.faults && !sources.has("time-limit");
        Additions {
            stalls: is_open && (!sources.has("nemesis") || sources.is_official("nemesis")),
            crashes: is_open && swarm.faults && !has_limits && !sources.has_challenge(),
        }
    }

    /// Adds what a few more runs reveal about a test program, and fits the default seeds to that.
    fn plan_faults(
        &mut self,
        plan: Plan,
        baseline: &Conclusion,
        settings: &Settings,
        sources: &Sources,
    ) -> Result<CheckedPlan, CliError> {
        let _bar = Bar::new("sweep", None, "learning the requests of the service");
        let fixing = ["nemesis", "nemesis-script", "expect", "availability"];
        let open = OpenChoices {
            faults: !self.fixed && !fixing.iter().any(|name| sources.has(name)),
            overlap: !sources.has("concurrency"),
            power: may_cut_power(sources),
        };
        let plan = survey(plan, baseline, open, &settings.executor(self.jobs))?;
        if !sources.has("seeds") && self.seed.is_none() {
            self.seeds.end = default_seeds(&plan, self.seeds.end);
        }
        Ok(CheckedPlan::new(plan)?)
    }

    /// The seeds that this process is responsible for.
    fn seeds_of_shard(&self) -> Result<Range<u64>, CliError> {
        let Some(shard) = self.shard else { return Ok(self.seeds.clone()) };
        let refused = |reason| CliError::Arguments(format!("--shard: {reason}."));
        if self.out.is_none() {
            return Err(refused("a shard needs a file for its results; add --out FILE".to_owned()));
        }
        shard.find().and_then(|shard| shard.of(&self.seeds)).map_err(refused)
    }
}

/// The shortest run of each of the report's first groups, with its rank in the report.
#[derive(Default)]
struct ShortestFailures(BTreeMap<String, ((bool, u64, u64), UnstoredRun)>);

impl ShortestFailures {
    fn add(&mut self, result: &SeedResult, run: Option<UnstoredRun>) {
        let (Some(failure), Some(run)) = (&result.failure, run) else { return };
        let rank = (failure.is_about_success(), result.operations, result.seed);
        if self.0.get(&failure.identity()).is_none_or(|(best, _)| rank < *best) {
            self.0.insert(failure.identity(), (rank, run));
        }
        if self.0.len() > MAX_STORED {
            let last = self.0.values().map(|(rank, _)| *rank).max();
            self.0.retain(|_, (rank, _)| Some(*rank) != last);
        }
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

/// The commands that replay and store the shortest failure of each group.
pub(crate) fn replay_commands(report: &Report, command_line: &[String]) -> String {
    let mut text = String::new();
    for group in report.groups().iter().take(MAX_STORED) {
        let seed = group.seeds[0];
        let command = shell::command_line(&shell::with_seeds(command_line, seed));
        text.push_str(&format!("To replay and store seed {seed}:\n  {command}\n"));
    }
    if !text.is_empty() {
        text.push('\n');
    }
    escape_lines(&text)
}

fn may_cut_power(sources: &Sources) -> bool {
    sources.value("nemesis-kill-storage").is_none_or(|mode| mode != "kept")
}

/// The number of seeds in these ranges.
pub(super) fn total(seeds: &[Range<u64>]) -> u64 {
    seeds.iter().map(|range| range.end - range.start).sum()
}

/// The faults of a sweep that names none, and how to add more.
fn describe_default_faults(plan: &Plan) -> String {
    let mut added = String::new();
    if !plan.durable_roles.is_empty() {
        added += "The nodes keep files, so some seeds crash them and make their disks fail.\n";
    }
    if plan.load.runs_commands && plan.load.adds_faults {
        added += "Some seeds aim kills, pauses and partitions into the operator commands.\n";
    }
    if plan.nemesis.is_empty() {
        let faults = match (added.is_empty(), plan.load.stalls_some_seeds) {
            (false, _) => "To add other faults: --nemesis adversary,partition,loss,kill",
            (_, true) => {
                "The network had no faults. To add some: --nemesis adversary,partition,loss,stall"
            }
            _ => "No faults were injected. To add some: --nemesis adversary,partition,loss",
        };
        return format!("{added}{faults}\n\n");
    }
    let clocks = if plan.host_kind().has_servers() { "" } else { ", and sets clocks back" };
    let stall = if plan.load.stalls_some_seeds { ", stall" } else { "" };
    let durable = if plan.durable_roles.values().max() == Some(&false) { "keep" } else { "sync" };
    format!(
        "Faults: {}{stall}.\nThe adversary also kills nodes that {durable} files{clocks}.\n{added}\
         To choose the faults, list them after --nemesis, or use --nemesis none.\n\n",
        plan.nemesis.join(", ")
    )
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

/// The parameters that no option sets, which each seed may choose.
pub(super) fn open_choices(is_set: &dyn Fn(&str) -> bool) -> Swarm {
    let are_open = |names: &[&str]| !names.iter().any(|name| is_set(name));
    Swarm {
        nodes: are_open(&["node-count", "nodes", "node", "nodes-file"]),
        faults: are_open(&["nemesis-interval"]),
        latency: are_open(&["latency", "latency-dist"]),
        rate: are_open(&["rate"]),
        clients: are_open(&["concurrency"]),
    }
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
            open_choices(&|name| sources.has(name))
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
