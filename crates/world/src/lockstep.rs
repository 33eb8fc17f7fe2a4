//! A real program under virtual time. It runs only during the world's steps.

use std::ffi::OsString;
use std::net::Ipv4Addr;
use std::sync::atomic::AtomicUsize;
use std::time::Duration;
use std::{env, io, mem};

use glomers_lockstep::cache::Cache;
use glomers_lockstep::exec_filter::ExecFilter;
use glomers_lockstep::folders::{Checkout, Folders};
use glomers_lockstep::host::Features;
use glomers_lockstep::neighbors::Neighbors;
use glomers_lockstep::net::Network;
use glomers_lockstep::stalls::Stalling;
use glomers_lockstep::{Activity, Impact, Notice, Output, Process, Program, StartError, StepError};
use glomers_node::sans_io::{CrashLoss, Report};
use glomers_node::{NodeId, Time};

use crate::call_log::CallLog;
use crate::idle_meter::IdleMeter;
use crate::machine::{self, MachineModel};
use crate::model_limit::{Deviation, ModelLimit};
use crate::node_files::{ASSERTION_FILE, ASSERTION_VARIABLE, AssertionFile, VirtualLog};
use crate::note::NoteKind;
use crate::options::Limits;
use crate::preparation::{
    DATA_VARIABLE, Prepared, SEED_VARIABLE, explain, interpreter_behind_shim, prepare,
};
use crate::program::{ExitStatus, HostSpec, SpawnError, StepOutcome, SteppedProgram};
use crate::secrets::Secrets;
use crate::stuck_thread::StuckThread;
use crate::violation::ViolationKind;

/// Variables that nodes don't inherit. They describe where and how this program was started, and
/// would make runs from different directories or shells differ.
const LEFT_OUT: [&str; 7] =
    ["PWD", "OLDPWD", "SHLVL", "_", SEED_VARIABLE, DATA_VARIABLE, ASSERTION_VARIABLE];
/// Variables that nodes on a private machine don't inherit, because each has its own `/tmp`.
const TEMPORARY_DIRECTORIES: [&str; 3] = ["TMPDIR", "TMP", "TEMP"];
/// The only variables that a machine inherits. The size of the environment alone changes the
/// schedule of a server such as etcd, so a seed would give another run in each shell.
const INHERITED_BY_MACHINES: [&str; 4] = ["PATH", "HOME", "LD_LIBRARY_PATH", "JAVA_HOME"];
/// Default variables, which the user's environment overrides. Without them a .NET program would
/// wait for a debugger on a named pipe, which virtual time does not cover, and its idle threads
/// would spin for a long time before blocking.
const DEFAULTS: [(&str, &str); 2] =
    [("DOTNET_EnableDiagnostics", "0"), ("DOTNET_ThreadPool_UnfairSemaphoreSpinLimit", "0")];
/// Node.js parses these certificates at each start, which can take longer than all the rest of it.
/// They are for TLS to hosts outside the run.
const NODE_CERTIFICATES: &str = "NODE_EXTRA_CA_CERTS";
/// One start of a Go node in this many gets several processors. They are slower than an event
/// loop, but run goroutines in other orders.
const STARTS_PER_THREADED_GO: u64 = 16;
/// How many bytes beyond the longest line a program may print without waiting.
const OUTPUT_BEYOND_LINE_BYTES: usize = 1 << 20;

/// A program in lock step with the virtual clock.
#[derive(Debug)]
struct Lockstep {
    node: NodeId,
    process: Process,
    assertions: AssertionFile,
    /// The process's count when the assertion file was last looked for.
    file_creations: Option<u64>,
    /// What its files lose when it is killed.
    kill_loss: CrashLoss,
    started_at: Time,
    /// The process's own virtual time at `started_at`.
    start_ns: u64,
    cpu_limit: Duration,
    log: VirtualLog,
    call_log: Option<CallLog>,
    purpose: Purpose,
    secrets: Secrets,
    /// After a step, `stderr` holds everything that the program logged in it.
    output: Output,
    /// How many of its notices have been taken.
    taken_notices: usize,
    /// `None` for a program on the simulated network, whose input does not all come from stdin.
    idle: Option<IdleMeter>,
}

/// What a program is in its run.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Purpose {
    /// A node, which prints messages.
    Node,
    /// The servers of a node. Their standard output is a log, and they may close their standard
    /// streams.
    Machine,
    /// The client of a machine, which prints messages.
    Client,
    /// The launcher of a test program. It prints messages, but has a machine's environment.
    Test,
}

/// What the programs of a run have in common.
#[derive(Debug, Clone, Default)]
pub struct Surroundings {
    /// `None` if later runs are meant to see the files that they change.
    pub neighbors: Option<Neighbors>,
    /// The credentials in their environment.
    pub secrets: Secrets,
    /// Further names of machines. A name may have several addresses.
    pub aliases: Vec<(String, Ipv4Addr)>,
    /// It is added to the seed of each program.
    pub seed_offset: u64,
    /// Whether the test's program is exempt from that.
    pub keeps_seed_of_test: bool,
    /// Where their system calls are logged, if anywhere.
    pub call_log: Option<CallLog>,
    /// Decides about the programs that they execute.
    pub exec_filter: Option<ExecFilter>,
    /// The project, if its files have virtual times.
    pub checkout: Option<Checkout>,
    /// Spares them the steps that earlier runs have had.
    pub cache: Option<Cache>,
}

/// How a program is started.
pub(crate) struct Launch {
    /// Determines its thread schedule and its random numbers.
    pub(crate) seed: u64,
    /// The value of `GLOMERS_NODE_SEED`.
    pub(crate) node_seed: u64,
    pub(crate) kill_loss: CrashLoss,
    pub(crate) machine: MachineModel,
    pub(crate) surroundings: Surroundings,
    pub(crate) stalling: Stalling,
    /// The time of its first step.
    pub(crate) starts_at: Time,
    /// How far all its clocks are ahead of the world's. With `None`, its time of day follows the
    /// world's clock, and its other clocks count from its own start.
    pub(crate) clock_offset_ns: Option<u64>,
    /// How far the date of the run is ahead of the default one.
    pub(crate) date_shift_ns: i64,
    pub(crate) limits: Limits,
    pub(crate) interrupt: Option<&'static AtomicUsize>,
    pub(crate) purpose: Purpose,
    /// The simulated network. Without one, it uses the real machine's.
    pub(crate) network: Option<Network>,
}

/// Loads a program. It starts running with its first step.
pub(crate) fn start_in_lockstep(
    node: &NodeId,
    HostSpec { process: spec, variables, folders, files }: &HostSpec,
    launch: &Launch,
) -> Result<Box<dyn SteppedProgram>, SpawnError> {
    let Launch {
        seed, node_seed, kill_loss, starts_at, clock_offset_ns, limits, interrupt, ..
    } = *launch;
    let Prepared { program: path, log, assertions } = prepare(node, spec, limits)?;
    let Surroundings { neighbors, secrets, aliases, checkout, call_log, cache, .. } =
        launch.surroundings.clone();
    // A host's own variables may select another interpreter.
    let interpreter = env::var_os("PATH")
        .filter(|_| crate::HAS_SUPERVISOR && variables.is_empty())
        .and_then(|search| interpreter_behind_shim(&path, &search));
    let defaults = match interpreter {
        Some(interpreter) => Program::new(interpreter).argument(&path),
        None => Program::new(&path),
    };
    let date_ns = defaults.unix_start_ns().saturating_add_signed(launch.date_shift_ns);
    let (unix_time_ns, start_ns) = match clock_offset_ns {
        Some(offset_ns) => (date_ns, offset_ns + starts_at.as_ns()),
        None => (date_ns + starts_at.as_ns(), 0),
    };
    let data_directory = machine::visible_directory(&spec.directory);
    let assertion_file = data_directory.join(ASSERTION_FILE);
    let keeps_synced = is_power_failure(kill_loss);
    let mut program = machine::configure(
        defaults,
        &spec.directory,
        launch.machine,
        Folders { neighbors, checkout, ..folders.clone() },
        keeps_synced,
    )
    .arguments(&spec.arguments)
    .clear_environment()
    .share_cpu()
    .seed(seed)
    .unix_time_ns(unix_time_ns)
    .budget(limits.cpu_time)
    .output_limit(limits.line_bytes + OUTPUT_BEYOND_LINE_BYTES)
    .variable(DATA_VARIABLE, data_directory)
    .variable(ASSERTION_VARIABLE, assertion_file)
    .variable(SEED_VARIABLE, node_seed.to_string());
    for (name, value) in DEFAULTS {
        program = program.variable(name, value);
    }
    if launch.purpose == Purpose::Node && env::var_os("GOMAXPROCS").is_none() {
        // No goroutine could overtake one that stalls on the only processor.
        let has_threads =
            launch.stalling == Stalling::Anywhere || seed.is_multiple_of(STARTS_PER_THREADED_GO);
        program = program.go_event_loop(!has_threads);
    }
    if matches!(launch.purpose, Purpose::Node | Purpose::Machine) {
        program = program.stalling(launch.stalling, launch.purpose == Purpose::Machine);
    }
    let is_kept = |name: &OsString| {
        let is_among = |names: &[&str]| names.iter().any(|known| name == known);
        match launch.purpose {
            Purpose::Machine | Purpose::Test => is_among(&INHERITED_BY_MACHINES),
            _ if name == NODE_CERTIFICATES || is_among(&TEMPORARY_DIRECTORIES) => false,
            Purpose::Node | Purpose::Client => !is_among(&LEFT_OUT),
        }
    };
    for (name, value) in env::vars_os().filter(|(name, _)| is_kept(name)) {
        program = program.variable(name, value);
    }
    if matches!(launch.purpose, Purpose::Machine | Purpose::Test) {
        program = program.variable("LANG", "C.UTF-8");
    }
    for (name, value) in variables {
        program = program.variable(name, value);
    }
    if let Some(network) = &launch.network {
        let network = aliases.into_iter().fold(network.clone(), |all, it| all.host(it.0, it.1));
        // Servers that were built with Go 1.19 or older read the time-stamp counter.
        program = program.network(network).virtual_counter(true);
    }
    if let Some(interrupt) = interrupt {
        program = program.interrupt(interrupt);
    }
    // A node that runs for seconds is usually stuck, but a server may be generating a key.
    let allows_long_computations = launch.purpose != Purpose::Node;
    // The application under test may run inside the test, and be called through a loopback port.
    let exposes_loopback = launch.purpose == Purpose::Test;
    let program = Features { allows_long_computations, exposes_loopback }.apply_to(program);
    let program =
        program.call_log(call_log.is_some()).exec_filter(launch.surroundings.exec_filter.clone());
    let files = files.clone().map(|files| files.then(AssertionFile::remove));
    let process = Process::start_host(&program, files.as_ref(), cache.as_ref());
    let process = process.map_err(|source| match source {
        StartError::Files { error } => SpawnError::System { node: node.clone(), source: error },
        StartError::Exec { error, .. } => explain(node, &path, &spec.directory, error),
        source => SpawnError::Lockstep { node: node.clone(), source: Box::new(source) },
    })?;
    Ok(Box::new(Lockstep {
        node: node.clone(),
        process,
        assertions,
        file_creations: None,
        kill_loss,
        started_at: starts_at,
        start_ns,
        cpu_limit: limits.cpu_time,
        log: VirtualLog::of(log, spec.log_file.clone()),
        call_log,
        purpose: launch.purpose,
        secrets,
        output: Output::default(),
        taken_notices: 0,
        idle: launch.network.is_none().then(|| IdleMeter::since(starts_at)),
    }))
}

/// Whether a kill with this loss stands for a power failure of the whole machine.
pub(crate) fn is_power_failure(kill_loss: CrashLoss) -> bool {
    matches!(kill_loss, CrashLoss::Unsynced | CrashLoss::Torn)
}

impl Lockstep {
    /// The limits of virtual time that the program has reached since the last call.
    fn take_model_limits(&mut self, now: Time) -> Vec<ModelLimit> {
        let notices = self.process.notices();
        let new = &notices[mem::replace(&mut self.taken_notices, notices.len())..];
        let limit = |notice| {
            ModelLimit::new(self.node.clone(), now, Deviation::of(notice), self.describe(notice))
        };
        new.iter().map(limit).collect()
    }

    /// A notice about shared files also says how to end the sharing.
    fn describe(&self, notice: &Notice) -> String {
        use Notice::{DataOutside, EarlierState, SharedState};
        match (notice, self.purpose) {
            (EarlierState { .. } | SharedState { .. }, Purpose::Node) => {
                format!("{notice}; keep its files in {DATA_VARIABLE}")
            }
            (EarlierState { .. } | SharedState { .. } | DataOutside { .. }, purpose)
                if purpose != Purpose::Node =>
            {
                format!("{notice}. With `version = 4`, all that a host writes is its own")
            }
            _ => notice.to_string(),
        }
    }

    /// Adds the reason why a step has failed to its outcome.
    fn explain_failure(&self, error: &StepError, now: Time, outcome: &mut StepOutcome) {
        match error {
            // The program continues at the next step, if there is one.
            StepError::Interrupted => {}
            StepError::OverBudget { .. } => {
                outcome.exceeded = Some(ViolationKind::CpuLimit { limit: self.cpu_limit });
                outcome.busy_thread = self.busy_thread();
            }
            StepError::EndlessLoop { .. } => {
                outcome.exceeded = Some(ViolationKind::EndlessLoop);
                outcome.busy_thread = self.busy_thread();
            }
            StepError::Endless | StepError::OutputLimit { .. } => {
                outcome.restless = Some(error.to_string());
            }
            _ => {
                let description = format!("it had to be killed, because {error}");
                let limit = ModelLimit::new(self.node.clone(), now, Deviation::Killed, description);
                outcome.model_limits.push(limit);
            }
        }
    }

    /// The thread that was running when the last step failed, or else one that spins.
    fn busy_thread(&self) -> Option<StuckThread> {
        let threads = self.process.stuck_threads();
        let running = threads.iter().find(|thread| thread.activity == Activity::Running);
        let spinning = threads.iter().find(|it| matches!(it.activity, Activity::Spinning { .. }));
        running.or(spinning).map(StuckThread::of)
    }

    /// Converts the world's time to the process's.
    fn own_time_ns(&self, time: Time) -> u64 {
        self.start_ns + time.since(self.started_at).as_nanos() as u64
    }
}

impl SteppedProgram for Lockstep {
    fn step(&mut self, now: Time, input: &[u8], stdout: &mut Vec<u8>) -> StepOutcome {
        self.output.clear();
        mem::swap(&mut self.output.stdout, stdout);
        let result = self.process.step(self.own_time_ns(now), input, &mut self.output);
        if let Some(log) = &self.call_log {
            log.add(now, &self.node, &self.process.take_calls(), &self.secrets);
        }
        self.secrets.mask(&mut self.output.stdout);
        self.secrets.mask(&mut self.output.stderr);
        mem::swap(&mut self.output.stdout, stdout);
        let has_messages = self.purpose != Purpose::Machine;
        if !has_messages {
            self.output.stderr.splice(..0, stdout.drain(..));
        }
        let log_end = self.log.write(now, &self.output.stderr);
        let wakeups = self.process.counters().wakeups;
        let per_s = self.idle.as_mut().and_then(|it| it.observe(now, !input.is_empty(), wakeups));
        let mut outcome = StepOutcome {
            deadline: self
                .process
                .deadline_ns()
                .map(|ns| self.started_at + Duration::from_nanos(ns.saturating_sub(self.start_ns))),
            exit: self.process.exit_status().map(ExitStatus::from),
            unread_input_bytes: self.process.unread_input_bytes(),
            is_stdin_closed: has_messages && self.process.is_stdin_closed(),
            is_stdout_closed: has_messages && self.process.is_stdout_closed(),
            model_limits: self.take_model_limits(now),
            violations: log_end.into_iter().collect(),
            notes: per_s.map(|per_s| NoteKind::BusyTimer { per_s }).into_iter().collect(),
            ..StepOutcome::default()
        };
        if let Err(error) = result {
            self.explain_failure(&error, now, &mut outcome);
        }
        outcome
    }

    fn take_reports(&mut self) -> Vec<Report> {
        if !self.process.may_have_written() {
            return Vec::new();
        }
        let creations = self.process.file_creations();
        let is_unchanged =
            creations.is_some() && creations == mem::replace(&mut self.file_creations, creations);
        if !is_unchanged {
            self.assertions.open_current();
        }
        self.assertions.read_new()
    }

    fn has_network_news(&self) -> Option<bool> {
        let is_reachable = self.process.is_networked() || self.process.has_volumes();
        is_reachable.then(|| self.process.has_news())
    }

    fn has_synced(&self) -> bool {
        self.process.has_synced()
    }

    fn logged(&self) -> &[u8] {
        &self.output.stderr
    }

    fn process(&self) -> Option<&Process> {
        Some(&self.process)
    }

    fn process_mut(&mut self) -> Option<&mut Process> {
        Some(&mut self.process)
    }

    fn set_cpu_limit(&mut self, limit: Duration) {
        self.cpu_limit = limit;
        self.process.set_budget(limit);
    }

    fn skip_time(&mut self, duration: Duration) {
        self.started_at += duration;
    }

    fn silent_spin(&self, now: Time) -> Option<(StuckThread, Duration)> {
        self.process.stuck_threads().iter().find_map(|thread| match thread.activity {
            Activity::Spinning { since_ns, printed_ns } if printed_ns <= Some(since_ns) => {
                let duration_ns = self.own_time_ns(now).saturating_sub(since_ns);
                Some((StuckThread::of(thread), Duration::from_nanos(duration_ns)))
            }
            _ => None,
        })
    }

    fn kill(&mut self) -> io::Result<()> {
        self.process.kill();
        if !is_power_failure(self.kill_loss) {
            return Ok(());
        }
        self.process.lose_power(self.kill_loss == CrashLoss::Torn)?;
        let doubt = self.process.notices().iter().find(|it| it.impact() == Impact::Durability);
        doubt.map_or(Ok(()), |notice| Err(io::Error::other(self.describe(notice))))
    }

    fn kill_at(&mut self, now: Time) -> io::Result<()> {
        self.process.kill();
        // The disk has written data back while the program was idle or paused.
        let now_ns = self.own_time_ns(now);
        self.process.step(now_ns, &[], &mut Output::default()).map_err(io::Error::other)?;
        let result = self.kill();
        self.log.write_losses(now, self.process.losses());
        result
    }

    fn stderr_tail(&self) -> Vec<String> {
        self.log.last_lines()
    }

    fn last_error(&self) -> Vec<String> {
        self.log.last_error()
    }
}

/// Whether this system supports and permits virtual time. Starts a process, but does not run it.
pub fn has_virtual_time() -> bool {
    let error = Process::start(&Program::new("/bin/sh")).err();
    !matches!(error, Some(StartError::Unsupported { .. } | StartError::Forbidden { .. }))
}
