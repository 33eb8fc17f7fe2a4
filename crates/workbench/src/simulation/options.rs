//! What a simulation tests, and under which conditions.

use std::time::Duration;

use glomers_check::{AvailabilityGoal, Mode};
use glomers_plan::{FaultScript, KillStorage, Plan, Schedule, numbered_nodes};
use glomers_run::replay::Replay;
use glomers_workloads::Definition;
use glomers_world::{LatencyDistribution, LinkOrder};

use super::Simulation;

impl Simulation {
    /// A test with this workload. The schedule comes from `GLOMERS_SCHEDULE`, and is random by
    /// default.
    pub fn new(workload: &str) -> Self {
        Self::of_plan(Plan { schedule: Schedule::from_environment(), ..Plan::new(workload, 0) })
    }

    fn of_plan(plan: Plan) -> Self {
        Self { plan, settings: Vec::new(), mode: Mode::Strict, fixes_recovery: false }
    }

    /// A test with a workload of your own; see [`crate::workloads`].
    pub fn of(workload: &'static Definition) -> Self {
        glomers_workloads::add(workload);
        Self::new(workload.name)
    }

    /// A test with the workload that a file describes; see [`glomers_workloads::file`].
    ///
    /// # Panics
    /// If the text is not a valid workload. The message lists all errors.
    #[track_caller]
    pub fn of_file(text: &str) -> Self {
        Self::of_plan(
            glomers_workloads::file::plan(text, 0).unwrap_or_else(|error| panic!("{error}")),
        )
    }

    /// The test that a replay describes, such as [`Outcome::replay`](crate::Outcome::replay) or the
    /// replay of a shrunk run.
    ///
    /// # Panics
    /// If the text is not a valid replay, with the line and the reason.
    #[track_caller]
    pub fn replay(text: &str) -> Self {
        match text.parse::<Replay>() {
            Ok(replay) => Self::of_plan(replay.plan().clone()),
            Err(error) => panic!("invalid replay: {error}"),
        }
    }

    /// A test that is hard on the nodes: five nodes, ten clients, 20 operations a second for 30 s,
    /// exponential latency with a mean of 20 ms, and these faults, each starting or stopping every
    /// two seconds on average.
    pub fn under_stress(workload: &str, faults: &[&str]) -> Self {
        Self::new(workload)
            .node_count(5)
            .concurrency(10)
            .rate_hz(20.0)
            .time_limit(Duration::from_secs(30))
            .latency(20.0, LatencyDistribution::Exponential)
            .nemesis(faults, Duration::from_secs(2))
    }

    /// How many nodes, named `n0`, `n1`, …; each gets one client unless [`Simulation::concurrency`]
    /// follows.
    pub fn node_count(mut self, count: usize) -> Self {
        self.plan.nodes = numbered_nodes(count);
        self.plan.concurrency = count;
        self
    }

    /// The number of concurrent clients.
    pub fn concurrency(mut self, clients: usize) -> Self {
        self.plan.concurrency = clients;
        self
    }

    /// The mean number of operations a second, over all clients.
    pub fn rate_hz(mut self, rate_hz: f64) -> Self {
        self.plan.rate_hz = rate_hz;
        self
    }

    /// How long operations are invoked, in virtual time.
    pub fn time_limit(mut self, limit: Duration) -> Self {
        self.plan.time_limit = limit;
        self
    }

    /// The mean delay between nodes in milliseconds, and how delays are distributed.
    pub fn latency(mut self, mean_ms: f64, distribution: LatencyDistribution) -> Self {
        self.plan.latency.mean_ms = mean_ms;
        self.plan.latency.distribution = distribution;
        self
    }

    /// Whether messages between two nodes keep their order, as with TCP.
    pub fn links(mut self, order: LinkOrder) -> Self {
        self.plan.links = order;
        self
    }

    /// How the delivery order of messages between nodes is chosen.
    pub fn schedule(mut self, schedule: Schedule) -> Self {
        self.plan.schedule = schedule;
        self
    }

    /// The faults to inject, by name, and the mean pause between two of their actions.
    /// [`glomers_run::nemeses::all`] names them all.
    pub fn nemesis(mut self, faults: &[&str], interval: Duration) -> Self {
        self.plan.nemesis = faults.iter().map(|&name| name.to_owned()).collect();
        self.plan.nemesis_interval = interval;
        self
    }

    /// Faults at given times, in the language that [`glomers_plan::script`] describes. They
    /// are injected in addition to the random ones.
    pub fn nemesis_script(mut self, script: &str) -> Self {
        self.plan.nemesis_script = Some(FaultScript::from_text(script));
        self
    }

    /// Which data in the nodes' [`Storage`](glomers_node::Storage) survives a kill.
    pub fn kill_storage(mut self, storage: KillStorage) -> Self {
        self.plan.nemesis_kill_storage = storage;
        self
    }

    /// How long after the first operation the first random fault may begin, in virtual time.
    pub fn nemesis_delay(mut self, delay: Duration) -> Self {
        self.plan.nemesis_delay = delay;
        self
    }

    /// An option of the workload or of a fault, by its name on the command line.
    pub fn setting(mut self, name: &str, value: &str) -> Self {
        self.settings.push((name.to_owned(), value.to_owned()));
        self
    }

    /// The share of operations that must succeed.
    pub fn availability(mut self, goal: AvailabilityGoal) -> Self {
        self.plan.availability = goal;
        self
    }

    /// How long the nodes may recover from faults before the final operations, in virtual time.
    pub fn recovery_time(mut self, recovery: Duration) -> Self {
        (self.plan.recovery, self.fixes_recovery) = (recovery, true);
        self
    }

    /// A limit for a metric, such as `net.servers.msgs-per-op<20`. A run that misses it is invalid.
    ///
    /// # Panics
    /// When the text is not a comparison.
    #[track_caller]
    pub fn expect(mut self, comparison: &str) -> Self {
        match comparison.parse() {
            Ok(expectation) => self.plan.expectations.push(expectation),
            Err(error) => panic!("{error}"),
        }
        self
    }

    /// The number of messages between nodes per virtual second at which the run is stopped as a
    /// message storm. By default it scales with the cluster.
    pub fn message_limit(mut self, messages: u64) -> Self {
        self.plan.message_limit = Some(messages);
        self
    }

    /// Ends the run at the first violation that a checker sees during the run.
    pub fn fail_fast(mut self) -> Self {
        self.plan.fail_fast = true;
        self
    }

    /// The random seed.
    ///
    /// If it is a multiple of eight, nodes parse each other's messages from JSON, as they do when
    /// run as programs. With other seeds they receive the payloads directly, which is faster. So
    /// one seed in eight finds a payload that does not survive serialization.
    pub fn seed(mut self, seed: u64) -> Self {
        self.plan.seed = seed;
        self
    }

    /// Whether to check strictly, or only as Maelstrom does.
    pub fn mode(mut self, mode: Mode) -> Self {
        self.mode = mode;
        self
    }
}
