//! A real program under virtual time. It runs only during the world's steps.

use std::ffi::OsString;
use std::sync::atomic::AtomicUsize;
use std::time::Duration;
use std::{env, io, mem};

use glomers_lockstep::net::Network;
use glomers_lockstep::{Output, Process, Program, StartError, StepError};
use glomers_node::sans_io::Report;
use glomers_node::{CrashLoss, NodeId, Time};

use crate::machine::{self, MachineModel};
use crate::node_files::{ASSERTION_FILE, ASSERTION_VARIABLE, AssertionFile, VirtualLog};
use crate::note::NoteKind;
use crate::options::Limits;
use crate::preparation::{
    DATA_VARIABLE, Prepared, SEED_VARIABLE, explain, interpreter_behind_shim, prepare,
};
use crate::program::{ExitStatus, HostSpec, SpawnError, StepOutcome, SteppedProgram};
use crate::violation::ViolationKind;

/// Variables that nodes don't inherit. They describe where and how this program was started, and
/// would make runs from different directories or shells differ.
const LEFT_OUT: [&str; 7] =
    ["PWD", "OLDPWD", "SHLVL", "_", SEED_VARIABLE, DATA_VARIABLE, ASSERTION_VARIABLE];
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
/// An idle program that wakes up more often than this per second is polling, which slows the run.
const MAX_WAKEUPS_PER_S: u64 = 2_000;
/// A program counts as idle this long after its last input. Before that, runtimes such as Go's wake
/// up often by themselves, which is not the node's fault.
const HANDLED_AFTER: Duration = Duration::from_millis(10);

/// A program in lock step with the virtual clock.
#[derive(Debug)]
struct Lockstep {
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
    stdout: Stdout,
    /// After a step, `stderr` holds everything that the program logged in it.
    output: Output,
    /// How many of its notices have been taken.
    taken_notices: usize,
    /// `None` for a program on the simulated network, whose input does not all come from stdin.
    idle: Option<IdleMeter>,
}

/// Counts how often a program wakes up while idle.
#[derive(Debug, Default)]
struct IdleMeter {
    /// When it was last given input, and when it was last stepped.
    last_input: Time,
    stepped: Time,
    /// Its total number of wake-ups at the last step.
    wakeups: u64,
    /// The idle time since the rate was last computed, and the wake-ups in that time.
    lasted: Duration,
    wakeups_in_it: u64,
}

impl IdleMeter {
    /// Records a step. Returns the wake-ups per second if they exceed the limit.
    fn observe(&mut self, now: Time, has_input: bool, wakeups: u64) -> Option<u64> {
        if has_input {
            self.last_input = now;
        } else if now.since(self.last_input) > HANDLED_AFTER {
            self.lasted += now.since(self.stepped.max(self.last_input + HANDLED_AFTER));
            self.wakeups_in_it += wakeups - self.wakeups;
        }
        (self.stepped, self.wakeups) = (now, wakeups);
        if self.lasted < Duration::from_secs(1) {
            return None;
        }
        let per_s = (self.wakeups_in_it as f64 / self.lasted.as_secs_f64()) as u64;
        (self.lasted, self.wakeups_in_it) = (Duration::ZERO, 0);
        Some(per_s).filter(|per_s| *per_s > MAX_WAKEUPS_PER_S)
    }
}

/// What a program's standard output carries.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Stdout {
    Messages,
    /// Its log, as standard error does. Such a program may close its standard streams.
    Log,
}

/// How a program is started.
pub(crate) struct Launch {
    /// Determines its thread schedule and its random numbers.
    pub(crate) seed: u64,
    /// The value of `GLOMERS_NODE_SEED`.
    pub(crate) node_seed: u64,
    pub(crate) kill_loss: CrashLoss,
    pub(crate) machine: MachineModel,
    /// The time of its first step.
    pub(crate) starts_at: Time,
    /// How far all its clocks are ahead of the world's. With `None`, its time of day follows the
    /// world's clock, and its other clocks count from its own start.
    pub(crate) clock_offset_ns: Option<u64>,
    pub(crate) limits: Limits,
    pub(crate) interrupt: Option<&'static AtomicUsize>,
    pub(crate) stdout: Stdout,
    /// The simulated network. Without one, it uses the real machine's.
    pub(crate) network: Option<Network>,
}

/// Loads a program. It starts running with its first step.
pub(crate) fn start_in_lockstep(
    node: &NodeId,
    HostSpec { process: spec, variables }: &HostSpec,
    launch: &Launch,
) -> Result<Box<dyn SteppedProgram>, SpawnError> {
    let Launch {
        seed, node_seed, kill_loss, starts_at, clock_offset_ns, limits, interrupt, ..
    } = *launch;
    let Prepared { program: path, log, assertions } = prepare(node, spec, limits)?;
    let is_private = launch.machine == MachineModel::Private;
    // Without the shim's processes, a program gets other ids and random numbers, so the shared
    // machine keeps them. A host's own variables may select another interpreter.
    let interpreter = env::var_os("PATH")
        .filter(|_| is_private && variables.is_empty())
        .and_then(|search| interpreter_behind_shim(&path, &search));
    let defaults = match interpreter {
        Some(interpreter) => Program::new(interpreter).argument(&path),
        None => Program::new(&path),
    };
    let (unix_time_ns, start_ns) = match clock_offset_ns {
        Some(offset_ns) => (defaults.unix_start_ns(), offset_ns + starts_at.as_ns()),
        None => (defaults.unix_start_ns() + starts_at.as_ns(), 0),
    };
    let keeps_synced = is_power_failure(kill_loss);
    let mut program = machine::configure(defaults, &spec.directory, launch.machine, keeps_synced)
        .arguments(&spec.arguments)
        .clear_environment()
        .share_cpu()
        .seed(seed)
        .unix_time_ns(unix_time_ns)
        .budget(limits.cpu_time)
        .output_limit(limits.line_bytes + OUTPUT_BEYOND_LINE_BYTES)
        // Not the absolute path, which may differ between runs.
        .variable(DATA_VARIABLE, ".")
        .variable(ASSERTION_VARIABLE, ASSERTION_FILE)
        .variable(SEED_VARIABLE, node_seed.to_string());
    for (name, value) in DEFAULTS {
        program = program.variable(name, value);
    }
    if is_private && launch.stdout == Stdout::Messages && env::var_os("GOMAXPROCS").is_none() {
        program = program.go_event_loop(!seed.is_multiple_of(STARTS_PER_THREADED_GO));
    }
    let is_kept = |name: &OsString| match launch.stdout {
        Stdout::Messages if is_private && name == NODE_CERTIFICATES => false,
        Stdout::Messages => !LEFT_OUT.iter().any(|left_out| *name == **left_out),
        Stdout::Log => INHERITED_BY_MACHINES.iter().any(|inherited| *name == **inherited),
    };
    for (name, value) in env::vars_os().filter(|(name, _)| is_kept(name)) {
        program = program.variable(name, value);
    }
    if launch.stdout == Stdout::Log {
        program = program.variable("LANG", "C.UTF-8");
    }
    for (name, value) in variables {
        program = program.variable(name, value);
    }
    if let Some(network) = &launch.network {
        // Servers that were built with Go 1.19 or older read the time-stamp counter.
        program = program.network(network.clone()).virtual_counter(true);
    }
    if let Some(interrupt) = interrupt {
        program = program.interrupt(interrupt);
    }
    let process = Process::start(&program).map_err(|source| match source {
        StartError::Exec { error, .. } => explain(node, &path, &spec.directory, error),
        source => SpawnError::Lockstep { node: node.clone(), source: Box::new(source) },
    })?;
    Ok(Box::new(Lockstep {
        process,
        assertions,
        file_creations: None,
        kill_loss,
        started_at: starts_at,
        start_ns,
        cpu_limit: limits.cpu_time,
        log: VirtualLog::of(log, spec.log_file.clone()),
        stdout: launch.stdout,
        output: Output::default(),
        taken_notices: 0,
        idle: launch.network.is_none().then(|| IdleMeter {
            last_input: starts_at,
            stepped: starts_at,
            ..IdleMeter::default()
        }),
    }))
}

/// Whether a kill with this loss stands for a power failure of the whole machine.
pub(crate) fn is_power_failure(kill_loss: CrashLoss) -> bool {
    matches!(kill_loss, CrashLoss::Unsynced | CrashLoss::Torn)
}

impl Lockstep {
    /// The notes since the last call: behavior that virtual time doesn't cover, or that makes it
    /// slow.
    fn take_notes(&mut self, now: Time, has_input: bool) -> Vec<NoteKind> {
        let notices = self.process.notices();
        let new = notices.iter().skip(self.taken_notices);
        let mut notes: Vec<NoteKind> =
            new.map(|notice| NoteKind::Lockstep { notice: notice.to_string() }).collect();
        self.taken_notices = notices.len();
        let wakeups = self.process.counters().wakeups;
        let per_s = self.idle.as_mut().and_then(|idle| idle.observe(now, has_input, wakeups));
        notes.extend(per_s.map(|per_s| NoteKind::BusyTimer { per_s }));
        notes
    }
}

impl SteppedProgram for Lockstep {
    fn step(&mut self, now: Time, input: &[u8], stdout: &mut Vec<u8>) -> StepOutcome {
        self.output.clear();
        mem::swap(&mut self.output.stdout, stdout);
        let result = self.process.step(
            self.start_ns + now.since(self.started_at).as_nanos() as u64,
            input,
            &mut self.output,
        );
        mem::swap(&mut self.output.stdout, stdout);
        let has_messages = self.stdout == Stdout::Messages;
        if !has_messages {
            self.output.stderr.splice(..0, stdout.drain(..));
        }
        let log_end = self.log.write(now, &self.output.stderr);
        let (restless, exceeded) = match result {
            // An interrupted program continues at the next step, if there is one.
            Ok(()) | Err(StepError::Interrupted) => (None, None),
            Err(StepError::OverBudget { .. }) => {
                let kind = match self.process.kill_and_explain_spin() {
                    Some(thread) => ViolationKind::NotPreempted { thread },
                    None => ViolationKind::CpuLimit { limit: self.cpu_limit },
                };
                (None, Some(kind))
            }
            Err(StepError::Restless { .. }) => (None, Some(ViolationKind::Overloaded)),
            Err(error) => (Some(error.to_string()), None),
        };
        StepOutcome {
            deadline: self
                .process
                .deadline_ns()
                .map(|ns| self.started_at + Duration::from_nanos(ns.saturating_sub(self.start_ns))),
            exit: self.process.exit_status().map(ExitStatus::from),
            restless,
            exceeded,
            unread_input_bytes: self.process.unread_input_bytes(),
            is_stdin_closed: has_messages && self.process.is_stdin_closed(),
            is_stdout_closed: has_messages && self.process.is_stdout_closed(),
            assertions: Vec::new(),
            violations: log_end.into_iter().collect(),
            notes: self.take_notes(now, !input.is_empty()),
        }
    }

    fn take_reports(&mut self) -> Vec<Report> {
        let creations = self.process.file_creations();
        let is_unchanged =
            creations.is_some() && creations == mem::replace(&mut self.file_creations, creations);
        if !self.process.may_have_written() || (is_unchanged && !self.assertions.exists()) {
            return Vec::new();
        }
        self.assertions.read_new()
    }

    fn has_network_news(&self) -> Option<bool> {
        self.process.is_networked().then(|| self.process.has_news())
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

    fn kill(&mut self) -> io::Result<()> {
        self.process.kill();
        match self.kill_loss {
            CrashLoss::Unsynced | CrashLoss::Torn => {
                self.process.lose_power(self.kill_loss == CrashLoss::Torn)
            }
            CrashLoss::Nothing | CrashLoss::Everything => Ok(()),
        }
    }

    fn stderr_tail(&self) -> Vec<String> {
        self.log.last_lines()
    }

    fn last_error(&self) -> Vec<String> {
        self.log.last_error()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The reported wake-up rate of a program that wakes every `pause_us` for three seconds and
    /// gets input every `input_ms`.
    fn noticed(pause_us: u64, input_ms: u64) -> Option<u64> {
        let mut quiet = IdleMeter::default();
        (1..3_000_000 / pause_us).find_map(|wakeups| {
            let now = Time::ZERO + Duration::from_micros(wakeups * pause_us);
            let has_input = (wakeups * pause_us) % (input_ms * 1_000) < pause_us;
            quiet.observe(now, has_input, wakeups)
        })
    }

    #[test]
    fn only_frequent_idle_wakeups_count_as_polling() {
        let per_s = noticed(100, 5_000).expect("a wake-up every 100 µs is polling");
        assert!((9_900..=10_000).contains(&per_s), "{per_s}");
        assert_eq!(noticed(1_000, 5_000), None);
        assert_eq!(noticed(100, 8), None, "it may be busy with its input");
    }
}
