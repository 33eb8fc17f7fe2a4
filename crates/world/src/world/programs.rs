//! Nodes that are programs: their input, when the world steps them, and how they end.

use std::collections::{BTreeMap, VecDeque};
use std::sync::atomic::AtomicUsize;
use std::time::Duration;

use glomers_lockstep::stalls::{Stall, Stalling};
use glomers_node::sans_io::{CrashLoss, Report};
use glomers_node::{NodeId, Time};

use crate::clock::ClockKind;
use crate::host::{Engine, Host, Program};
use crate::ids::{HostIndex, HostRole};
use crate::journal::WireEntry;
use crate::lockstep::{Launch, Purpose, Surroundings, is_power_failure, start_in_lockstep};
use crate::machine::MachineModel;
use crate::model_limit::{Deviation, ModelLimit};
use crate::network::{Arrival, DropReason, EndpointKind, Presence, Trace};
use crate::note::NoteKind;
use crate::process::RealProcess;
use crate::program::{
    ExitReport, ExitStatus, HostSpec, Overflow, ProcessSpec, SpawnError, SteppedProgram, node_seed,
};
use crate::violation::ViolationKind;
use crate::world::World;
use crate::world::turn::Timer;

/// A program that closes a stream is usually about to exit. If it is still alive after this long,
/// that is a violation.
const CLOSED_STREAM_GRACE: Duration = Duration::from_millis(200);
/// How long programs under virtual time take to notice data sent over the machine's own network,
/// bypassing the world's, or a change in a volume.
const LOCAL_NETWORK_LATENCY: Duration = Duration::from_micros(50);
/// Staggered starts are at least this far apart, so that they differ even in milliseconds. Each
/// waits up to this much longer, at random.
const START_GAP_NS: u64 = 1_000_000;
/// With staggered starts, the clocks of all programs are ahead by up to this much, at random.
const MAX_CLOCK_OFFSET_NS: u64 = 3_600_000_000_000;

/// The state that a world keeps about all its programs.
#[derive(Debug, Default)]
pub(crate) struct Programs {
    /// Programs with pending work: input to read, or an expired deadline.
    pub(crate) ready: Vec<HostIndex>,
    /// The programs that exited on their own since the last turn.
    pub(crate) exits: Vec<ExitReport>,
    /// See [`work`](super::work).
    pub(crate) work: u64,
    /// A reusable buffer for one program's output.
    pub(crate) output: Vec<u8>,
    /// Whether a program that uses the machine's own network or a volume has been stepped or killed
    /// since the others were last checked for news.
    may_have_news: bool,
    /// The earliest time at which the next program may start.
    next_start: Time,
    /// A program that has run before starts at a multiple of this.
    restart_period: Option<Duration>,
    /// How often a program has been [renewed](World::renew_test_machine).
    renewals: usize,
    /// The machine of the programs that start next.
    pub(crate) machine: MachineModel,
    pub(crate) surroundings: Surroundings,
    /// Where their threads can stall.
    pub(crate) stalling: Stalling,
    /// The stalls that have begun, until the caller takes them.
    pub(crate) stalls: VecDeque<(HostIndex, Stall)>,
    /// The same for the calls of a census.
    pub(crate) census: Vec<(String, u32)>,
    /// How many writes a fault has failed. A program may exit in the step of such a write.
    pub(crate) failed_writes: BTreeMap<HostIndex, u64>,
    /// When nonzero, ends the steps of programs early.
    interrupt: Option<&'static AtomicUsize>,
}

impl World {
    /// Starts a process and adds it as a node.
    ///
    /// # Errors
    /// If the process cannot be started; the error says what to do about it.
    pub fn add_process(&mut self, id: NodeId, spec: &ProcessSpec) -> Result<HostIndex, SpawnError> {
        self.check_start(&id, ClockKind::Real)?;
        let process =
            RealProcess::spawn(&id, spec, self.seed_of_process(&id), self.options.limits)?;
        let host = self.add_program(id, Engine::Process(process));
        self.real_time.add(host);
        Ok(host)
    }

    /// Starts a program and adds it as a node that runs in lock step with the virtual clock. It
    /// starts running in the next turn, or a little later if starts are staggered.
    ///
    /// `kill_loss` says what the files in its directory lose on a kill. If they lose everything,
    /// the caller restarts the node in another directory.
    ///
    /// # Errors
    /// If the program can't be started, or can't be run under virtual time here; the error says
    /// what to do about it.
    pub fn add_lockstep(
        &mut self,
        id: NodeId,
        spec: &ProcessSpec,
        kill_loss: CrashLoss,
    ) -> Result<HostIndex, SpawnError> {
        self.start_lockstep(id, &HostSpec::new(spec.clone()), kill_loss, Purpose::Node)
    }

    pub(crate) fn start_lockstep(
        &mut self,
        id: NodeId,
        spec: &HostSpec,
        kill_loss: CrashLoss,
        purpose: Purpose,
    ) -> Result<HostIndex, SpawnError> {
        self.check_start(&id, ClockKind::Virtual)?;
        let launch = self.launch_of(&id, self.network.count_named(&id), kill_loss, purpose)?;
        let program = start_in_lockstep(&id, spec, &launch)?;
        let host = self.add_stepped(id, program)?;
        self.attach(host, &launch);
        Ok(host)
    }

    /// Replaces the launcher of a test by a new one, with other random numbers. Its host keeps its
    /// files, and the run has no record of the change. The next execution then does not depend on
    /// the memory of the last one. Does nothing if the test has left a process behind.
    ///
    /// # Errors
    /// If the program can't be started.
    pub fn renew_test_machine(
        &mut self,
        host: HostIndex,
        spec: &HostSpec,
    ) -> Result<(), SpawnError> {
        let process = self.hosts[host.slot()].lockstep_mut();
        let Some(process) = process.filter(|it| it.process_count() == 1) else { return Ok(()) };
        process.backdate_files();
        self.end_program(host);
        self.collect_reports(host);
        self.with_transport(|stack| stack.detach(host, false));
        self.hosts[host.slot()] = Host::Gone;
        self.programs.renewals += 1;
        let id = self.id(host).clone();
        let launch =
            self.launch_of(&id, self.programs.renewals, CrashLoss::Nothing, Purpose::Test)?;
        let engine = Engine::Stepped(start_in_lockstep(&id, spec, &launch)?);
        self.hosts[host.slot()] =
            Host::Program(Box::new(Program::new(engine, self.options.limits)));
        self.mark_ready(host);
        self.attach(host, &launch);
        Ok(())
    }

    /// Delays each later restart of a machine to a multiple of this period. Runs that differ in the
    /// time of a kill then share the restart.
    pub fn set_restart_period(&mut self, period: Duration) {
        self.programs.restart_period = Some(period);
    }

    fn attach(&mut self, host: HostIndex, launch: &Launch) {
        if let Some(program) = self.hosts[host.slot()].program_mut() {
            program.starts_at = launch.starts_at;
        }
        self.with_transport(|stack| stack.attach(host, is_power_failure(launch.kill_loss)));
    }

    /// How to start a program that has had `starts` starts.
    fn launch_of(
        &mut self,
        id: &NodeId,
        starts: usize,
        kill_loss: CrashLoss,
        purpose: Purpose,
    ) -> Result<Launch, SpawnError> {
        let seed = self.random(&format!("lockstep {id}, start {starts}")).next_u64();
        let surroundings = self.programs.surroundings.clone();
        let seed = match purpose {
            Purpose::Test if surroundings.keeps_seed_of_test => seed,
            _ => seed.wrapping_add(surroundings.seed_offset),
        };
        let (starts_at, clock_offset_ns) = if self.options.staggers_starts {
            let starts_at = self.staggered_start(id, starts, purpose);
            (starts_at, Some(self.random("clock offset").below(MAX_CLOCK_OFFSET_NS)))
        } else {
            (self.clock.now(), None)
        };
        Ok(Launch {
            seed,
            node_seed: node_seed(self.options.seed, id, starts as u64),
            kill_loss,
            machine: self.programs.machine,
            surroundings,
            stalling: self.programs.stalling,
            starts_at,
            clock_offset_ns,
            date_shift_ns: self.date_shift_ns,
            limits: self.options.limits,
            interrupt: self.programs.interrupt,
            purpose,
            network: self.network_of(id, purpose)?,
        })
    }

    fn staggered_start(&mut self, id: &NodeId, earlier_starts: usize, purpose: Purpose) -> Time {
        let mut random = self.random(&format!("start time {id}, start {earlier_starts}"));
        let jitter = Duration::from_nanos(random.below(START_GAP_NS));
        let now = self.clock.now();
        let is_restart = earlier_starts > 0 && purpose == Purpose::Machine;
        if let Some(period) = self.programs.restart_period.filter(|_| is_restart) {
            return Time::from_ns(now.as_ns().next_multiple_of(period.as_nanos() as u64)) + jitter;
        }
        let start = now.max(self.programs.next_start) + jitter;
        self.programs.next_start = start + Duration::from_nanos(START_GAP_NS);
        start
    }

    /// Makes a turn end soon once `interrupt` is nonzero, even if a lock-step program is computing.
    /// Without it, such a program can block the world for ten seconds. Applies to programs started
    /// after this call.
    pub fn set_interrupt(&mut self, interrupt: &'static AtomicUsize) {
        self.programs.interrupt = Some(interrupt);
    }

    /// Adds a program as a node that the world steps under its virtual clock. It begins to run with
    /// the next turn.
    ///
    /// # Errors
    /// If a host with that name is alive, or the clock is real.
    pub fn add_stepped(
        &mut self,
        id: NodeId,
        program: Box<dyn SteppedProgram>,
    ) -> Result<HostIndex, SpawnError> {
        self.check_start(&id, ClockKind::Virtual)?;
        let host = self.add_program(id, Engine::Stepped(program));
        self.mark_ready(host);
        Ok(host)
    }

    fn check_start(&self, id: &NodeId, clock: ClockKind) -> Result<(), SpawnError> {
        let node = id.clone();
        match self.clock.kind() {
            kind if kind == clock && self.is_taken(id) => Err(SpawnError::NameTaken { node }),
            kind if kind == clock => Ok(()),
            ClockKind::Virtual => Err(SpawnError::VirtualTime { node }),
            ClockKind::Real => Err(SpawnError::RealTime { node }),
        }
    }

    /// The first process with a name gets the world's seed. A restarted one gets another, or it
    /// would repeat its random identifiers.
    fn seed_of_process(&self, id: &NodeId) -> u64 {
        node_seed(self.options.seed, id, self.network.count_named(id) as u64)
    }

    fn add_program(&mut self, id: NodeId, engine: Engine) -> HostIndex {
        let kind = match &engine {
            Engine::Process(_) => EndpointKind::Process,
            Engine::Stepped(_) => EndpointKind::Local,
        };
        let program = Program::new(engine, self.options.limits);
        self.add_host(id, HostRole::Node, kind, false, Host::Program(Box::new(program)))
    }

    /// Gives a message to a program. It is delivered when the program's pipe has taken it.
    pub(crate) fn hand_to_program(&mut self, arrival: &Arrival, body: &str) {
        let (host, now) = (arrival.dest, self.clock.now());
        let Some(program) = self.hosts[host.slot()].program_mut() else { return };
        if program.is_input_closed {
            return self.network.lose(now, arrival, &DropReason::InputClosed, &mut self.records);
        }
        let (src, dest) = (self.network.src_name(arrival), self.network.endpoint(host).name());
        let pushed =
            program.input.push(arrival, program.unread_input_bytes, src, dest.as_str(), body);
        let was_overflowing = std::mem::replace(&mut program.is_overflowing, pushed.is_err());
        match pushed {
            Ok(()) => {
                self.mark_ready(host);
                self.write_early(host);
            }
            Err(Overflow) => {
                self.network.lose(now, arrival, &DropReason::Overflow, &mut self.records);
                if !was_overflowing {
                    let limit_bytes = self.options.limits.input_bytes;
                    self.violation(host, ViolationKind::InputOverflow { limit_bytes });
                }
            }
        }
    }

    /// Adds a program to the list of those with pending work.
    pub(crate) fn mark_ready(&mut self, host: HostIndex) {
        if let Some(program) = self.hosts[host.slot()].program_mut()
            && !std::mem::replace(&mut program.is_listed, true)
        {
            self.programs.ready.push(host);
        }
    }

    /// Steps every program with pending work, in host order. Returns false if there is none.
    pub(crate) fn step_programs(&mut self) -> bool {
        if self.programs.ready.is_empty() {
            return false;
        }
        let mut hosts = std::mem::take(&mut self.programs.ready);
        hosts.sort_unstable();
        for host in hosts.drain(..) {
            self.step_program(host);
        }
        // A step may have made another host ready.
        hosts.append(&mut self.programs.ready);
        self.programs.ready = hosts;
        true
    }

    /// Schedules a step of each program that has news from the machine's own network or a volume.
    pub(crate) fn wake_programs_with_news(&mut self) {
        if !std::mem::take(&mut self.programs.may_have_news) {
            return;
        }
        let latest = self.clock.now() + LOCAL_NETWORK_LATENCY;
        let hosts =
            (0..self.hosts.len()).filter_map(|slot| Some(HostIndex(u32::try_from(slot).ok()?)));
        for host in hosts {
            if let Some(program) = self.hosts[host.slot()].program_mut()
                && let Engine::Stepped(stepped) = &program.engine
                && stepped.has_network_news() == Some(true)
            {
                program.deadline =
                    Some(program.deadline.map_or(latest, |deadline| deadline.min(latest)));
                self.arm(host);
            }
        }
    }

    fn step_program(&mut self, host: HostIndex) {
        const KEPT_BYTES: usize = 1 << 20;
        let (now, is_paused) = (self.clock.now(), self.network.endpoint(host).is_paused);
        let Some(program) = self.hosts[host.slot()].program_mut() else { return };
        program.is_listed = false;
        if now < program.starts_at {
            program.deadline = Some(program.starts_at);
            return self.arm(host);
        }
        let Engine::Stepped(stepped) = &mut program.engine else { return };
        if is_paused {
            // Resuming marks it as ready again.
            return;
        }
        let mut input = std::mem::take(&mut program.console);
        let mut output = std::mem::take(&mut self.programs.output);
        let written = program.input.write_to(&mut input, |arrival, body| {
            self.network.delivered(now, arrival, body, &mut self.records);
        });
        written.expect("memory takes whatever is written");
        if self.records.wants_stacks(now)
            && let Some(process) = stepped.process_mut()
        {
            process.read_stacks();
        }
        let work_before = super::work::of(stepped.process());
        let outcome = stepped.step(now, &input, &mut output);
        self.programs.work += super::work::of(stepped.process()) - work_before;
        let mut reports = stepped.take_reports();
        if let Some(process) = stepped.process_mut() {
            self.programs
                .stalls
                .extend(process.take_stalls().into_iter().map(|stall| (host, stall)));
            self.programs.census.append(&mut process.take_census());
            if let count @ 1.. = process.failed_writes() {
                self.programs.failed_writes.insert(host, count);
            }
        }
        self.programs.may_have_news |= stepped.has_network_news().is_some();
        self.records.log(
            now,
            self.network.endpoint(host),
            &mut program.log_lines,
            stepped.logged(),
        );
        program.input.forget_read(outcome.unread_input_bytes);
        (program.deadline, program.unread_input_bytes) =
            (outcome.deadline, outcome.unread_input_bytes);
        let fatal =
            outcome.exceeded.or(outcome.restless.map(|reason| ViolationKind::Restless { reason }));
        let must_kill = fatal.is_some()
            || outcome.model_limits.iter().any(|limit| limit.deviation == Deviation::Killed);
        if let Some(kind) = fatal {
            // Report this before routing its output, which may cause more violations than are kept.
            self.report_loop(host, kind, outcome.busy_thread);
        }
        reports.extend(outcome.assertions.into_iter().map(Box::new).map(Report::Assertion));
        self.record_reports(host, reports);
        if !output.is_empty() {
            self.route_chunk(host, &output);
        }
        output.clear();
        output.shrink_to(KEPT_BYTES);
        self.programs.output = output;
        self.with_transport(|stack| stack.collect(host));
        outcome.violations.into_iter().for_each(|violation| self.violation(host, violation));
        for limit in outcome.model_limits {
            self.records.model_limit(self.network.endpoint(host), limit);
        }
        outcome.notes.into_iter().for_each(|note| self.add_note(host, note));
        if must_kill {
            return self.kill(host);
        }
        if let Some(status) = outcome.exit {
            self.finish_lines(host);
            return self.record_exit(host, status);
        }
        if outcome.is_stdin_closed {
            self.end_input(host);
        }
        if outcome.is_stdout_closed {
            self.end_output(host);
        }
        self.arm(host);
    }

    /// The program has closed its standard input, or is about to exit. Its unread input is dropped
    /// once it is clear which.
    pub(crate) fn end_input(&mut self, host: HostIndex) {
        if let Some(program) = self.hosts[host.slot()].program_mut()
            && !std::mem::replace(&mut program.is_input_closed, true)
        {
            self.timers.plan(self.clock.now() + CLOSED_STREAM_GRACE, Timer::InputClosed(host));
        }
    }

    /// The program has closed its standard output, or is about to exit.
    pub(crate) fn end_output(&mut self, host: HostIndex) {
        if let Some(program) = self.hosts[host.slot()].program_mut()
            && !std::mem::replace(&mut program.is_output_closed, true)
        {
            self.finish_lines(host);
            self.timers.plan(self.clock.now() + CLOSED_STREAM_GRACE, Timer::OutputClosed(host));
        }
    }

    /// Reports a stream that a program closed some time ago, if the program is still alive.
    pub(crate) fn report_closed_stream(&mut self, host: HostIndex, kind: ViolationKind) {
        if self.is_alive(host) {
            self.violation(host, kind);
        }
    }

    /// Drops a program's unread input.
    pub(crate) fn abandon_input(&mut self, host: HostIndex, reason: &DropReason) {
        let now = self.clock.now();
        let Some(program) = self.hosts[host.slot()].program_mut() else { return };
        let (unread, waiting) = program.abandon_input();
        for arrival in &unread {
            self.network.lost_unread(now, arrival, reason, &mut self.records);
        }
        for arrival in &waiting {
            self.records.dropped(now, arrival.number, reason);
        }
    }

    /// Whether the host is a program under virtual time that has synced a file.
    pub fn has_synced(&self, host: HostIndex) -> bool {
        let engine = self.hosts[host.slot()].program().map(|program| &program.engine);
        matches!(engine, Some(Engine::Stepped(stepped)) if stepped.has_synced())
    }

    /// Kills a program.
    pub(crate) fn end_program(&mut self, host: HostIndex) {
        let Some(program) = self.hosts[host.slot()].program_mut() else { return };
        let Engine::Stepped(stepped) = &mut program.engine else { return self.end_process(host) };
        self.programs.may_have_news |= stepped.has_network_news().is_some();
        if let Err(error) = stepped.kill_at(self.clock.now()) {
            let description = format!(
                "a power failure could not be simulated, so its files may not be those that a \
                 disk would have kept: {error}"
            );
            let endpoint = self.network.endpoint(host);
            let (node, now) = (endpoint.id.clone(), self.clock.now());
            let limit = ModelLimit::new(node, now, Deviation::WrongFiles, description);
            self.records.model_limit(endpoint, limit);
        }
    }

    /// Removes a program that has exited on its own, and reports its exit.
    pub(crate) fn record_exit(&mut self, host: HostIndex, status: ExitStatus) {
        self.collect_reports(host);
        let now = self.clock.now();
        let status_words = status.to_string();
        self.records.host_entry(now, self.network.endpoint(host), |host| {
            WireEntry::ProcessExited { host, status: &status_words }
        });
        self.abandon_input(host, &DropReason::Unread);
        let gone = std::mem::replace(&mut self.hosts[host.slot()], Host::Gone);
        self.network.end(now, host, Presence::Dead, &mut self.records);
        self.with_transport(|stack| stack.detach(host, false));
        let Host::Program(program) = gone else { return };
        self.programs.exits.push(ExitReport {
            node: self.network.endpoint(host).id.clone(),
            host,
            time: now,
            status,
            stdout_tail: program.printed.tail.lines(),
            stderr_tail: program.stderr_tail(),
        });
    }

    /// Records a note about a node, unless it has one of that kind.
    pub fn add_note(&mut self, host: HostIndex, kind: NoteKind) {
        self.records.note(self.clock.now(), self.network.endpoint(host), kind);
    }
}
