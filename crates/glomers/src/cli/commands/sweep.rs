//! `glomers sweep`: one test, many seeds, all CPUs.

mod budget;
mod examples;
mod exhaustive;
mod run;
pub(super) mod summary;

use std::collections::BTreeSet;
use std::num::NonZero;
use std::ops::{ControlFlow, Range};
use std::path::PathBuf;
use std::time::Duration;

use clap::Args;
use glomers_check::Mode;
use glomers_protocol::text::{escape, escape_lines};
use glomers_workbench::executor::ExecuteError;
use glomers_workbench::internal::{Additions, OpenChoices, default_seeds, inspect, survey};
use glomers_workbench::plan::{KillStorage, Plan};
use glomers_workbench::run::CheckedPlan;
use glomers_workbench::search::sweep::{self, Report, Swarm};
use glomers_workbench::verdict::Conclusion;
use glomers_world::internal::used_files;

use self::budget::{Budget, NO_END};
use self::examples::MAX_STORED;
use self::run::Test;
use crate::cli::args::{Sources, values};
use crate::cli::baseline;
use crate::cli::error::CliError;
use crate::cli::exit::ExitStatus;
use crate::cli::settings::{Settings, TestDescription};
use crate::cli::terminal::bar::Bar;
use crate::cli::terminal::output;
use crate::cli::terminal::verdict::Format;
use crate::execution::shard::ShardArgument;
use crate::text::shell;

/// The options of `glomers sweep`.
#[derive(Debug, Args)]
pub(crate) struct SweepArguments {
    #[command(flatten)]
    test: TestDescription,

    /// The seeds to run, such as 0..1000. The end of the range is excluded. For a service, the
    /// default grows to cover its planned faults, up to 0..200. With --budget, the range needs no
    /// end, and the default is `0..`.
    #[arg(long, value_name = "RANGE", default_value = "0..100", value_parser = open_range)]
    seeds: Range<u64>,

    /// Run seeds until this much real time has passed, such as 10m, and give a verdict on those.
    #[arg(long, value_name = "TIME", value_parser = values::positive_seconds)]
    budget: Option<Duration>,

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
        let budget = self.budget.map(Budget::start);
        self.choose_seeds(sources)?;
        let (plan, settings) = self.test.resolve(self.seeds.start, sources)?;
        if let Some(arrivals) = self.exhaustive {
            if plan.has_tcp() {
                let problem = "--exhaustive explores the orders of messages, not of TCP segments, \
                    so it can't be used with --cluster or --simulate-tcp.";
                return Err(CliError::Arguments(problem.to_owned()));
            }
            let unused = ["fixed", "jobs", "stop-at-first", "shard", "budget"];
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
        let chosen_storage =
            sources.has("nemesis-kill-storage").then_some(plan.nemesis_kill_storage);
        let mut plan = faulty.unwrap_or_else(|| plan.into_plan());
        plan.nemesis_kill_storage = chosen_storage.unwrap_or(plan.nemesis_kill_storage);
        let additions = self.allow_additions(&mut plan, is_bare, swarm, sources);
        let bar = Bar::new("sweep", None, "looking for the threads and files of the nodes");
        let state_files = match inspect(&mut plan, additions, &settings.executor(NonZero::new(1))) {
            // The report says that no seed has run. A file must not get the wrong plan.
            Err(ExecuteError::Canceled) if self.out.is_none() => BTreeSet::new(),
            inspected => inspected?,
        };
        drop(bar);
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
        let has_default_faults = is_bare && (plan.nodes.len() > 1 || plan.load.adds_faults);
        let preface = has_default_faults.then(|| describe_default_faults(&plan, &state_files));
        let has_official_faults = sources.has_challenge()
            && !sources.is_typed("nemesis")
            && plan.nemesis_script.is_none();
        let test = Test { plan, swarm, settings, has_official_faults };
        let swept = self.run_seeds(&test, budget)?;
        self.format.print_prose(&preface.unwrap_or_default())?;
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
        let problem = if is_open && self.budget.is_none() {
            "a range of seeds without an end needs a budget, such as --budget 10m."
        } else if self.is_endless() && self.shard.is_some() {
            "--shard needs a range of seeds with an end, such as --seeds 0..10000."
        } else {
            return Ok(());
        };
        Err(CliError::Arguments(problem.to_owned()))
    }

    /// Whether only the budget ends the sweep.
    fn is_endless(&self) -> bool {
        self.budget.is_some() && self.seeds.end == NO_END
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
fn describe_default_faults(plan: &Plan, state_files: &BTreeSet<PathBuf>) -> String {
    let mut added = String::new();
    if !plan.durable_roles.is_empty() {
        let name = state_files.first().map(|path| path.to_string_lossy());
        added += &format!(
            "The nodes keep files{}, so some seeds crash them and make their disks fail.\n",
            name.map(|name| format!(", such as `{}`", escape(&name))).unwrap_or_default()
        );
    }
    if plan.load.runs_commands && plan.load.adds_faults {
        added += "Some seeds aim kills, pauses and partitions into the operator commands.\n";
    }
    if plan.nemesis.is_empty() {
        let faults = match (added.is_empty(), plan.load.stalls_some_seeds) {
            (false, _) => {
                "To choose the faults: --nemesis adversary,partition,loss,kill, or --nemesis none"
            }
            (_, true) => {
                "The network had no faults. To add some: --nemesis adversary,partition,loss,stall"
            }
            _ => "No faults were injected. To add some: --nemesis adversary,partition,loss",
        };
        return format!("{added}{faults}\n\n");
    }
    let clocks = if plan.host_kind().has_servers() { "" } else { ", and sets clocks back" };
    let stall = if plan.load.stalls_some_seeds { ", stall" } else { "" };
    format!(
        "Faults: {}{stall}.\nThe adversary also kills nodes that keep files{clocks}.\n{added}\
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
