//! The program to run, and the machine that it should see.

use std::ffi::OsString;
use std::ops::RangeInclusive;
use std::path::PathBuf;
use std::sync::atomic::AtomicUsize;
use std::time::Duration;

use crate::exec_filter::ExecFilter;
use crate::host::Features;
use crate::machine::Machine;
use crate::net::Network;
use crate::stalls::Stalling;

/// A program to run, with everything that determines its view of time and randomness.
///
/// Two processes behave identically if they have the same `Program`, the same directory and files,
/// and the same steps.
#[derive(Debug, Clone)]
#[cfg_attr(not(supervisor), expect(dead_code, reason = "only the supervisor reads all fields"))]
pub struct Program {
    pub(crate) path: PathBuf,
    pub(crate) arguments: Vec<OsString>,
    pub(crate) directory: Option<PathBuf>,
    pub(crate) inherits_environment: bool,
    pub(crate) environment: Vec<(OsString, OsString)>,
    pub(crate) network: Option<Network>,
    pub(crate) seed: u64,
    pub(crate) unix_time_ns: u64,
    pub(crate) cpu_count: usize,
    pub(crate) cpu: Option<usize>,
    pub(crate) shares_cpu: bool,
    pub(crate) has_virtual_counter: bool,
    pub(crate) has_clock_page: bool,
    pub(crate) polls_after_timeout: u64,
    pub(crate) has_go_event_loop: bool,
    pub(crate) budget: Duration,
    pub(crate) interrupt: Option<&'static AtomicUsize>,
    pub(crate) output_limit: usize,
    pub(crate) disk_scratch: Option<PathBuf>,
    pub(crate) sync_latency: RangeInclusive<Duration>,
    pub(crate) machine: Option<Machine>,
    pub(crate) stalling: Stalling,
    pub(crate) is_launcher: bool,
    pub(crate) logs_calls: bool,
    pub(crate) exec_filter: Option<ExecFilter>,
    pub(crate) has_random_nudges: bool,
    pub(crate) features: Features,
}

impl Program {
    /// Creates a program from its path. A path with a slash is relative to the current directory; a
    /// bare name is looked up in `PATH`.
    pub fn new(path: impl Into<PathBuf>) -> Program {
        Program {
            path: path.into(),
            arguments: Vec::new(),
            directory: None,
            inherits_environment: true,
            environment: Vec::new(),
            network: None,
            seed: 0,
            // 2026-01-01T00:00:00Z.
            unix_time_ns: 1_767_225_600_000_000_000,
            cpu_count: 4,
            cpu: None,
            shares_cpu: false,
            has_virtual_counter: true,
            has_clock_page: true,
            polls_after_timeout: 0,
            has_go_event_loop: false,
            budget: Duration::from_secs(10),
            interrupt: None,
            output_limit: 64 << 20,
            disk_scratch: None,
            sync_latency: Duration::ZERO..=Duration::ZERO,
            machine: None,
            stalling: Stalling::Nowhere,
            is_launcher: false,
            logs_calls: false,
            exec_filter: None,
            has_random_nudges: false,
            features: Features::default(),
        }
    }

    /// Sets where its threads can be stalled. If its first process only launches the others, that
    /// one is never stalled.
    #[must_use]
    pub fn stalling(self, stalling: Stalling, is_launcher: bool) -> Program {
        Program { stalling, is_launcher, ..self }
    }

    /// Whether both behave identically, given equal files and calls and enough CPU time.
    #[cfg(supervisor)]
    pub(crate) fn is_like(&self, other: &Program) -> bool {
        let without_run = |machine: &Option<Machine>| {
            machine.clone().map(|mut machine| (machine.folders.neighbors.take().is_some(), machine))
        };
        macro_rules! compare {
            ($($field:ident)*; $($ignored:ident)*) => {{
                let Program { $($field,)* $($ignored: _,)* machine } = self;
                $(*$field == other.$field &&)* without_run(machine) == without_run(&other.machine)
            }};
        }
        compare!(
            seed path arguments directory inherits_environment environment network unix_time_ns
            cpu_count has_virtual_counter has_clock_page polls_after_timeout has_go_event_loop
            output_limit disk_scratch sync_latency stalling is_launcher logs_calls
            has_random_nudges features;
            cpu shares_cpu budget interrupt exec_filter
        )
    }

    /// Adds an argument.
    #[must_use]
    pub fn argument(mut self, argument: impl Into<OsString>) -> Program {
        self.arguments.push(argument.into());
        self
    }

    /// Adds arguments.
    #[must_use]
    pub fn arguments<A: Into<OsString>>(
        mut self,
        arguments: impl IntoIterator<Item = A>,
    ) -> Program {
        self.arguments.extend(arguments.into_iter().map(Into::into));
        self
    }

    /// Sets the working directory. The default is the current directory.
    #[must_use]
    pub fn directory(mut self, directory: impl Into<PathBuf>) -> Program {
        self.directory = Some(directory.into());
        self
    }

    /// Sets an environment variable.
    #[must_use]
    pub fn variable(mut self, name: impl Into<OsString>, value: impl Into<OsString>) -> Program {
        self.environment.push((name.into(), value.into()));
        self
    }

    /// Starts with an empty environment instead of a copy of this process's.
    #[must_use]
    pub fn clear_environment(mut self) -> Program {
        self.inherits_environment = false;
        self
    }

    /// Makes the program a machine on a [simulated network](crate::net), in place of this machine's
    /// network. Every write is then a trapped call. Starting it raises this process's soft limit
    /// on descriptors to the hard limit.
    #[must_use]
    pub fn network(mut self, network: Network) -> Program {
        self.network = Some(network);
        self
    }

    /// Sets the seed of the program's random numbers, process ids and thread schedule. The default
    /// is 0.
    ///
    /// Programs that represent different machines need different seeds, or they generate the same
    /// random numbers.
    #[must_use]
    pub fn seed(mut self, seed: u64) -> Program {
        self.seed = seed;
        self
    }

    /// Sets the wall-clock time at virtual time 0, in nanoseconds since 1970. The default is the
    /// start of 2026.
    #[must_use]
    pub fn unix_time_ns(mut self, unix_time_ns: u64) -> Program {
        self.unix_time_ns = unix_time_ns;
        self
    }

    /// The wall-clock time at virtual time 0, in nanoseconds since 1970.
    pub fn unix_start_ns(&self) -> u64 {
        self.unix_time_ns
    }

    /// Sets how many CPUs the program sees; runtimes size their thread pools by it. The default is
    /// 4, and the minimum is 1.
    ///
    /// Only one thread runs at a time, regardless of this number.
    #[must_use]
    pub fn cpu_count(mut self, cpu_count: usize) -> Program {
        self.cpu_count = cpu_count.max(1);
        self
    }

    /// Runs the program on the CPU of the thread that starts it, and keeps the thread there while
    /// any such program of that thread is alive.
    ///
    /// Supervisor and program never run concurrently, so on one CPU they switch without waking
    /// another. On a virtual machine that may halve the cost of a trap. Off by default. The program
    /// cannot observe this setting.
    #[must_use]
    pub fn share_cpu(mut self) -> Program {
        self.shares_cpu = true;
        self
    }

    /// Binds the program to one CPU of this machine. It is unbound by default. The program cannot
    /// observe this setting.
    #[must_use]
    pub fn cpu(mut self, cpu: usize) -> Program {
        self.cpu = Some(cpu);
        self
    }

    /// Sets whether the processor's time-stamp counter (the RDTSC instruction) follows virtual
    /// time. On by default, because some runtimes, such as Go 1.19, seed their schedulers from it.
    ///
    /// Turning it off makes each switch between program and supervisor cheaper: slightly on most
    /// machines, and by up to half where the hypervisor intercepts the switch.
    /// [`share_counter_trap`](crate::share_counter_trap) saves as much, and keeps the counter
    /// virtual.
    #[must_use]
    pub fn virtual_counter(mut self, is_virtual: bool) -> Program {
        self.has_virtual_counter = is_virtual;
        self
    }

    /// Makes the program read its clocks from a page of memory, as in real time, instead of by
    /// system calls that each stop it. On by default, if the system permits it. The program sees
    /// the same times either way. The page also answers other frequent calls; see the crate's
    /// section on performance.
    #[must_use]
    pub fn clock_page(mut self, has_clock_page: bool) -> Program {
        self.has_clock_page = has_clock_page;
        self
    }

    /// Sets how many empty polls return immediately after a thread's wait has timed out. The next
    /// one lasts 1 µs, because some programs poll until the clock is past their deadline. The
    /// default is 0.
    ///
    /// An event loop such as Python's polls between the callbacks that a timer triggers. With a
    /// count of a few, it runs them all in one step instead of one step each.
    #[must_use]
    pub fn polls_after_timeout(mut self, count: u64) -> Program {
        self.polls_after_timeout = count;
        self
    }

    /// Sets whether Go programs run as an event loop on one thread, which saves most of their
    /// turns. Off by default.
    ///
    /// The program gets `GOMAXPROCS=1`. If its first process is a Go program that reads `os.Stdin`,
    /// it gets a non-blocking input. Goroutines then run in the order of Go's own queue, whatever
    /// the seed, and timers may fire a millisecond late.
    #[must_use]
    pub fn go_event_loop(mut self, is_enabled: bool) -> Program {
        self.has_go_event_loop = is_enabled;
        self
    }

    /// Sets how much CPU time the program may use without progress, 10 s by default. Beyond that, a
    /// step fails with [`StepError::OverBudget`](crate::StepError::OverBudget). Progress is a
    /// second of virtual time, or an answer on its [network](Program::network).
    ///
    /// The time of all its threads and processes counts, including those that have ended, and so
    /// does the supervisor's time in its system calls. CPU time is not deterministic: a program
    /// close to its budget may exceed it in one run and not in another. A run that stays within the
    /// budget depends on it only if a thread is [preempted](crate::Notice::Preempted).
    #[must_use]
    pub fn budget(mut self, budget: Duration) -> Program {
        self.budget = budget;
        self
    }

    /// Ends a step early, with [`StepError::Interrupted`](crate::StepError::Interrupted), once this
    /// number is nonzero. A signal handler may set it. Without it, a program that keeps computing
    /// blocks its caller until its budget is used up.
    #[must_use]
    pub fn interrupt(mut self, interrupt: &'static AtomicUsize) -> Program {
        self.interrupt = Some(interrupt);
        self
    }

    /// Sets how many bytes the program may print in one step before the step fails. The default is
    /// 64 MiB.
    #[must_use]
    pub fn output_limit(mut self, bytes: usize) -> Program {
        self.output_limit = bytes;
        self
    }

    /// Tracks which data below the program's [directory](Program::directory) is durable, so that
    /// [`Process::lose_power`](crate::Process::lose_power) can discard the rest. `copies` is a
    /// directory for the supervisor's own files, outside the program's directory and on the same
    /// file system; its previous contents are removed.
    ///
    /// What a write overwrites is kept in memory until it is synced or written back. A file with a
    /// writable shared mapping is copied, and each sync compares its range with the copy.
    #[must_use]
    pub fn keep_synced(mut self, copies: impl Into<PathBuf>) -> Program {
        self.disk_scratch = Some(copies.into());
        self
    }

    /// Sets how much virtual time a sync or a synchronous write takes; none by default. Each
    /// sync's latency is derived from the seed, and short ones are the most frequent.
    ///
    /// A sync makes the data that was written before it began durable, but only when it returns.
    #[must_use]
    pub fn sync_latency(mut self, latency: RangeInclusive<Duration>) -> Program {
        self.sync_latency = latency;
        self
    }

    /// Gives the program a private machine. By default it sees the real one.
    #[must_use]
    pub fn machine(mut self, machine: Machine) -> Program {
        self.machine = Some(machine);
        self
    }

    /// Sets whether its calls are [logged](crate::call_log). The run is the same, but
    /// slower.
    #[must_use]
    pub fn call_log(self, logs_calls: bool) -> Program {
        Program { logs_calls, ..self }
    }

    /// Sets the filter for the programs that its processes execute.
    #[must_use]
    pub fn exec_filter(self, exec_filter: Option<ExecFilter>) -> Program {
        Program { exec_filter, ..self }
    }

    /// Makes the supervisor interrupt it at random moments, to test that this changes nothing.
    #[must_use]
    pub fn random_nudges(self) -> Program {
        Program { has_random_nudges: true, ..self }
    }
}
