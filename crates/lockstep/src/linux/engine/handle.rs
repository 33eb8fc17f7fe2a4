//! The operations on a program that [`Process`](crate::Process) offers.

use std::collections::BTreeMap;
use std::io;
use std::net::SocketAddrV4;
use std::os::unix::process::ExitStatusExt;
use std::path::Path;
use std::process::ExitStatus;
use std::time::Duration;

use nix::libc;
use rustix::process::{Resource, getrlimit};

use super::{family, idle, stalls};
use crate::error::{StartError, StepError};
use crate::host::Miss;
use crate::linux::calls::table::filter_for;
use crate::linux::kernel::affinity::SharedCpu;
use crate::linux::kernel::arch::{self, Registers};
use crate::linux::kernel::code::Code;
use crate::linux::kernel::procfs;
use crate::linux::loader::clock_page::ClockPage;
use crate::linux::loader::launch::{Launched, launch, raise_descriptor_limit};
use crate::linux::models::clock::Clock;
use crate::linux::models::counter::Counter;
use crate::linux::models::machine::PrivateMachine;
use crate::linux::models::rng::{Rng, Stream};
use crate::linux::models::storage::Storage;
use crate::linux::net::host_files;
use crate::linux::net::stack::Stack;
use crate::linux::state::budget::Budget;
use crate::linux::state::stalls::Stalls;
use crate::linux::state::streams::Streams;
use crate::linux::state::tasks::Tasks;
use crate::linux::state::thread::State;
use crate::linux::state::tree::{Scheduler, Spinning, Tree};
use crate::linux::state::{readiness, syncs, volumes};
use crate::losses::Loss;
use crate::machine::SyncMode;
use crate::net::{Arrival, ConnectionError, ConnectionId, Datagram, DatagramError, SocketEvent};
use crate::outcome::{Activity, Notice, Output, StuckThread, call_name};
use crate::program::Program;

impl Tree {
    pub(crate) fn start(program: &Program) -> Result<Tree, StartError> {
        // The program would inherit the traps.
        arch::set_own_traps(false);
        raise_descriptor_limit();
        let (mut program, seed) = (program.clone(), program.seed);
        let shared_cpu = SharedCpu::of(&program);
        program.cpu = program.cpu.or(shared_cpu.as_ref().map(|shared| shared.number));
        let directory = program.directory.as_deref().unwrap_or(Path::new("."));
        let provided = program.network.as_ref().map(host_files::in_etc).unwrap_or_default();
        let new_machine = |it| PrivateMachine::new(it, &program, provided);
        let machine = program.machine.as_ref().map(new_machine).transpose()?;
        let storage = Storage::new(&program, directory)?;
        let exposes_loopback = program.features.exposes_loopback;
        let new_stack =
            |network| Stack::new(network, exposes_loopback, &mut Rng::new(seed, Stream::Ports));
        let net = program.network.clone().map(new_stack).transpose().map_err(io::Error::from)?;
        let Launched { tid, pidfd, is_open, stdin, stdout, stderr } =
            launch(&program, filter_for(&program))?;
        let tasks = Tasks::new(seed, tid, pidfd, is_open);
        let root = tasks.root;
        let mut tree = Tree {
            tasks,
            scheduler: Scheduler::new(seed, root, shared_cpu),
            clock: Clock::new(program.unix_time_ns),
            counter: Counter::new(seed),
            page: program.has_clock_page.then(ClockPage::new).and_then(Result::ok),
            timers: Default::default(),
            futexes: Default::default(),
            signals: Default::default(),
            storage,
            machine,
            net,
            socket_timeouts: Default::default(),
            socket_pairs: Default::default(),
            socket_files: Default::default(),
            passes_credentials: false,
            pipes: Default::default(),
            streams: Streams::new(stdin, stdout, stderr, program.output_limit)?,
            rng: Rng::new(seed, Stream::Program),
            spinning: Spinning::new(seed),
            stalls: Stalls::new(seed),
            budget: Budget::new(program.budget),
            is_paused: false,
            exit: None,
            counters: Default::default(),
            notices: Vec::new(),
            call_log: Vec::new(),
            stacks: None,
            random_nudges: program.has_random_nudges.then(|| Rng::new(seed, Stream::Nudges)),
            program,
        };
        // Dropping the tree kills the program.
        if family::prepare_program(&mut tree, root).map_err(|it| with_limit(it.into()))? {
            Ok(tree)
        } else {
            Err(StartError::Not64Bit { path: tree.program.path.clone() })
        }
    }

    /// Passes the input and the time to the program, and runs it until it is idle.
    pub(crate) fn step(
        &mut self,
        now_ns: u64,
        input: &[u8],
        output: &mut Output,
    ) -> Result<(), StepError> {
        assert!(
            now_ns >= self.clock.now_ns,
            "time went back from {} to {now_ns} ns",
            self.clock.now_ns
        );
        self.counters.steps += 1;
        stalls::begin_step(self, now_ns);
        self.advance_clock(now_ns);
        self.storage.data_files.started_ns.get_or_insert(self.clock.unix_time_ns());
        syncs::track(self, |disk| disk.advance(now_ns));
        if let Some(machine) = &mut self.machine {
            machine.share_volumes();
            machine.changes_before_step = machine.inodes.changes;
        }
        self.streams.add_input(input);
        if self.streams.has_long_input(|stdin| self.pipes.is_small(stdin)) {
            self.notice(Notice::SmallPipe);
        }
        if self.exit.is_some() || self.is_paused {
            return Ok(());
        }
        arch::set_own_traps(self.program.has_virtual_counter);
        self.budget.begin_step(&self.tasks, now_ns, self.spinning.since_ns);
        volumes::wake_futex_waiters(self);
        // The retry of a call is not a turn, and reaches the next trap only if it succeeds.
        let before = (self.counters.turns, self.counters.traps);
        let result = idle::run_until_idle(self);
        self.budget.end_step();
        if let Err(StepError::OverBudget { .. }) = result {
            // A caller that steps the program again grants it a new budget.
            self.budget.renew();
        }
        let result = result.and(self.streams.drain());
        let printed = &mut self.streams.output;
        self.counters.stdout_bytes += printed.stdout.len() as u64;
        self.counters.stderr_bytes += printed.stderr.len() as u64;
        if !printed.stdout.is_empty() {
            self.streams.printed_ns = Some(now_ns);
        }
        output.append(printed);
        if let Some(machine) = &mut self.machine {
            machine.end_step((self.counters.turns, self.counters.traps) != before);
        }
        if self.counters.stdout_bytes > 0 || self.net.as_ref().is_some_and(Stack::is_communicating)
        {
            self.report_outside_state();
        }
        result
    }

    /// When the program next needs to run, even without input.
    pub(crate) fn deadline_ns(&self) -> Option<u64> {
        if self.exit.is_some() || self.is_paused {
            return None;
        }
        let now_ns = self.clock.now_ns;
        if !self.scheduler.ready.is_empty() || self.net.as_ref().is_some_and(|it| it.has_news) {
            // The program was just started, the last step did not finish, or something has arrived.
            return Some(now_ns);
        }
        let waits = self.tasks.agenda.next_deadline_ns().into_iter();
        let waits = waits.chain(self.net.as_ref().and_then(|stack| stack.deadline_ns(now_ns)));
        waits.chain(self.timers.deadline_ns()).chain(self.storage.deadline_ns(now_ns)).min()
    }

    pub(crate) fn close_input(&mut self) {
        self.streams.close_input();
    }

    pub(crate) fn is_stdout_closed(&self) -> bool {
        self.streams.is_stdout_closed()
    }

    pub(crate) fn is_stdin_closed(&self) -> bool {
        self.streams.is_stdin_closed()
    }

    pub(crate) fn unread_input_bytes(&self) -> usize {
        self.streams.unread_input_bytes()
    }

    /// Whether the program, which is idle, would run if it were stepped now.
    pub(crate) fn has_news(&self) -> bool {
        volumes::have_news(self)
            || self.tasks.threads.iter().any(|(&id, thread)| match thread.state {
                State::InKernel { .. } => {
                    !procfs::is_asleep(self.tasks.process(id).tid, thread.tid)
                }
                _ => readiness::is_ready(self, id),
            })
    }

    /// A private machine sees every call that changes one of its files.
    pub(crate) fn may_have_written(&self) -> bool {
        self.machine.as_ref().is_none_or(|it| it.inodes.changes > it.changes_before_step)
    }

    pub(crate) fn file_creations(&self) -> Option<u64> {
        self.machine.as_ref().map(|machine| machine.modifications)
    }

    pub(crate) fn has_synced(&self) -> bool {
        self.storage.has_synced
    }

    pub(crate) fn pending_syncs(&self) -> usize {
        self.storage.pending_count()
    }

    pub(crate) fn set_sync_mode(&mut self, mode: SyncMode) {
        self.storage.mode = mode;
    }

    pub(crate) fn set_clock_offset_ns(&mut self, offset_ns: i64) {
        self.jump(|clock| clock.fault_offset_ns = offset_ns);
    }

    pub(crate) fn set_budget(&mut self, budget: Duration) {
        self.budget.limit = budget;
        self.budget.renew();
    }

    pub(crate) fn record_reply(&mut self) {
        self.budget.has_answered |= self.spinning.since_ns.is_none();
    }

    pub(crate) fn spin_duration(&self) -> Duration {
        let since_ns = self.spinning.since_ns.unwrap_or(self.clock.now_ns);
        Duration::from_nanos(self.clock.now_ns - since_ns)
    }

    pub(crate) fn uncontrolled_call(&self) -> Option<String> {
        self.tasks.threads.values().find_map(|thread| match thread.state {
            State::InKernel { call_number } => Some(call_name(call_number)),
            _ => None,
        })
    }

    pub(crate) fn process_count(&self) -> usize {
        self.tasks.processes.len()
    }

    pub(crate) fn stuck_threads(&self) -> Vec<StuckThread> {
        let stuck = self.tasks.threads.iter().filter_map(|(&id, thread)| {
            let activity = match (&thread.state, self.spinning.since_ns) {
                _ if self.scheduler.interrupted == Some(id) => Activity::Running,
                _ if self.tasks.processes.get(&id).is_some_and(|it| it.job.is_stopped) => {
                    Activity::Stopped
                }
                (&State::InKernel { call_number }, _) => {
                    Activity::Blocked { call: arch::call_name(call_number) }
                }
                (State::Parked(park), Some(since_ns)) if park.wait.is_forced() => {
                    Activity::Spinning { since_ns, printed_ns: self.streams.printed_ns }
                }
                _ => return None,
            };
            let stack =
                Registers::of(thread.tid).map(|it| Code::of(thread.tid).stack(thread.tid, &it));
            Some(StuckThread {
                name: self.tasks.describe(id),
                activity,
                stack: stack.unwrap_or_default(),
                last_calls: thread.last_calls.iter().map(|&it| arch::call_name(it)).collect(),
            })
        });
        stuck.collect()
    }

    /// Kills all processes of the program, and waits for their end.
    pub(crate) fn kill(&mut self) {
        family::kill_all(self);
        self.exit.get_or_insert(ExitStatus::from_raw(libc::SIGKILL));
    }

    pub(crate) fn losses(&self) -> &[Loss] {
        &self.storage.losses
    }

    pub(crate) fn lose_power(&mut self, may_tear: bool) -> io::Result<()> {
        self.kill();
        self.storage.lose_power(may_tear)
    }

    pub(crate) fn take_socket_events(&mut self) -> Vec<SocketEvent> {
        let Some(stack) = &mut self.net else { return Vec::new() };
        if self.exit.is_some() {
            stack.poll();
        }
        stack.take_events()
    }

    pub(crate) fn take_loopback_pairs(&mut self) -> BTreeMap<ConnectionId, ConnectionId> {
        self.net.as_mut().map(Stack::take_loopback_pairs).unwrap_or_default()
    }

    pub(crate) fn take_misses(&mut self) -> Vec<Miss> {
        self.net.as_mut().map(|stack| std::mem::take(&mut stack.misses)).unwrap_or_default()
    }

    /// Whether there may be events, datagrams, loopback pairs or misses to take.
    pub(crate) fn has_traffic(&self) -> bool {
        self.net.as_ref().is_some_and(|stack| self.exit.is_some() || stack.has_traffic())
    }

    pub(crate) fn listeners(&self) -> Vec<SocketAddrV4> {
        let stack = self.net.as_ref().filter(|_| self.exit.is_none());
        stack.map(Stack::listening_addresses).unwrap_or_default()
    }

    pub(crate) fn accept_connection(
        &mut self,
        local: SocketAddrV4,
        remote: SocketAddrV4,
    ) -> Result<ConnectionId, ConnectionError> {
        let stack =
            self.net.as_mut().filter(|_| self.exit.is_none()).ok_or(ConnectionError::Refused)?;
        let result = stack.accept_connection(local, remote);
        if stack.is_exhausted {
            self.notice(Notice::TooManyConnections);
        }
        result
    }

    pub(crate) fn arrive(&mut self, connection: ConnectionId, arrival: Arrival<'_>) {
        if let Some(stack) = &mut self.net {
            stack.arrive(connection, arrival);
        }
    }

    pub(crate) fn take_datagrams(&mut self) -> Vec<Datagram> {
        self.net.as_mut().map(Stack::take_datagrams).unwrap_or_default()
    }

    pub(crate) fn deliver_datagram(&mut self, datagram: &Datagram) -> Result<(), DatagramError> {
        self.net.as_mut().ok_or(DatagramError::Refused)?.deliver_datagram(datagram)
    }

    pub(crate) fn refuse_datagram(&mut self, local: SocketAddrV4, remote: SocketAddrV4) {
        if let Some(stack) = &mut self.net {
            stack.refuse_datagram(local, remote);
        }
    }
}

/// Names a limit on the address space, if that may be why a program could not be prepared.
fn with_limit(error: io::Error) -> io::Error {
    let is_limited = getrlimit(Resource::As).current.is_some();
    if error.kind() != io::ErrorKind::OutOfMemory || !is_limited {
        return error;
    }
    io::Error::other(
        "virtual time reserves more address space than `ulimit -v` allows. Remove that limit",
    )
}

impl Drop for Tree {
    fn drop(&mut self) {
        self.kill();
        arch::set_own_traps(false);
    }
}
