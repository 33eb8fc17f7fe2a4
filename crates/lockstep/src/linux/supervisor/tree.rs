//! A program with all its threads and child processes, and the loop that schedules the threads.
//!
//! At any time all threads are stopped, except the running one and those blocked in the kernel. The
//! program is idle when no thread is ready. Only then may time advance.

mod budget;
mod network;
mod preemption;
mod streams;
mod timers;

use std::collections::BTreeMap;
use std::io;
use std::os::unix::process::ExitStatusExt;
use std::path::Path;
use std::process::ExitStatus;
use std::rc::Rc;
use std::time::Duration;

use nix::libc;

use self::budget::Usage;
use self::streams::Streams;
use self::timers::Timers;
use super::thread::{EndedProcess, Park, Resume, State, Thread, TracedProcess, Wait};
use crate::error::{StartError, StepError};
use crate::linux::kernel::affinity::SharedCpu;
use crate::linux::kernel::sys::{Gone, Status, Tid, Until};
use crate::linux::kernel::watchdog::{is_asleep, sleep_briefly};
use crate::linux::kernel::{Id, arch, sys};
use crate::linux::loader::clock_page::ClockPage;
use crate::linux::loader::inbox::Inbox;
use crate::linux::loader::launch::{Launched, launch};
use crate::linux::models::disk::Disk;
use crate::linux::models::machine::PrivateMachine;
use crate::linux::models::memory_files::MemoryFiles;
use crate::linux::models::rng::{Rng, Stream};
use crate::linux::models::syncs::Syncs;
use crate::linux::net::stack::Stack;
use crate::outcome::{Activity, Counters, Notice, Output, StuckThread, bare_call_name, call_name};
use crate::program::Program;

/// No kernel gives out ids this high (the limit is 2^22), so an id that the program sees cannot be
/// mistaken for that of another process.
const FIRST_ID: Id = 5_000_000;
/// The id that the first process sees as its parent.
pub(crate) const PARENT_ID: Id = FIRST_ID - 1;

#[derive(Debug)]
pub(crate) struct Tree {
    pub(crate) program: Program,
    pub(crate) now_ns: u64,
    pub(crate) threads: BTreeMap<Id, Thread>,
    pub(crate) processes: BTreeMap<Id, TracedProcess>,
    pub(crate) ended: Vec<EndedProcess>,
    pub(crate) root: Id,
    /// The ready threads, in the order in which they became ready.
    pub(crate) ready: Vec<Id>,
    pub(crate) next_id: Id,
    pub(crate) next_memory: u32,
    pub(crate) next_park: u64,
    /// Counts turns, and other events that may change whether a file is ready.
    pub(crate) turn: u64,
    pub(crate) schedule: Rng,
    pub(crate) rng: Rng,
    pub(crate) timers: Timers,
    /// `None` if programs make system calls to read their clocks.
    pub(crate) clock_page: Option<ClockPage>,
    /// Whether its threads may take shortcuts.
    pub(crate) has_shortcuts: bool,
    /// The durable state of its files, if the caller asked to track it.
    pub(crate) disk: Option<Disk>,
    pub(crate) syncs: Syncs,
    /// `None` if the program sees the real machine.
    pub(crate) machine: Option<PrivateMachine>,
    /// How far the time of day is ahead of the true one.
    pub(crate) clock_offset_ns: i64,
    pub(crate) memory_files: MemoryFiles,
    /// `None` if the program's descriptors may be copied directly.
    pub(crate) inbox: Option<Inbox>,
    /// A parked thread may have a signal waiting for it.
    pub(crate) has_new_signals: bool,
    /// The thread that had the last turn has woken another one, or created it.
    pub(crate) has_woken: bool,
    /// The thread that exceeded the budget in the last step, if it spun without a trapped call.
    pub(crate) spinner: Option<Id>,
    /// The signals for which the program has created a signalfd, as a set.
    pub(crate) read_signals: u64,
    /// The receive timeouts of sockets, by inode, for those that the kernel would round.
    pub(crate) receive_timeouts: BTreeMap<u64, u64>,
    /// Its sockets, if it has a simulated network.
    pub(crate) net: Option<Stack>,
    pub(crate) streams: Streams,
    /// Whether a process has begun to read standard input.
    pub(crate) has_read_input: bool,
    pub(crate) is_paused: bool,
    pub(crate) has_synced: bool,
    pub(crate) exit: Option<ExitStatus>,
    pub(crate) counters: Counters,
    pub(crate) notices: Vec<Notice>,
    usage: Usage,
    /// Held while the program lives.
    _shared_cpu: Option<Rc<SharedCpu>>,
}

impl Tree {
    pub(crate) fn start(program: &Program) -> Result<Tree, StartError> {
        // The program would inherit the trap.
        arch::set_own_counter_trap(false);
        let mut program = program.clone();
        let shared_cpu = if program.shares_cpu { SharedCpu::of_this_thread() } else { None };
        program.cpu = program.cpu.or(shared_cpu.as_ref().map(|shared| shared.number));
        let directory = program.directory.as_deref().unwrap_or(Path::new("."));
        let disk = program
            .synced_copies
            .as_deref()
            .map(|copies| Disk::new(directory, copies))
            .transpose()?;
        let new_stack = |network| Stack::new(network, &mut Rng::new(program.seed, Stream::Ports));
        let net = program.network.clone().map(new_stack).transpose().map_err(io::Error::from)?;
        let machine = program
            .machine
            .as_ref()
            .map(|machine| PrivateMachine::new(machine, directory))
            .transpose()?;
        let Launched { tid, pidfd, is_open, stdin, stdout, stderr } = launch(&program)?;
        let root = FIRST_ID + Rng::new(program.seed, Stream::Ids).below(1_000_000) as Id;
        let mut tree = Tree {
            now_ns: 0,
            threads: BTreeMap::from([(root, Thread::new(tid, root, 0))]),
            processes: BTreeMap::from([(root, TracedProcess::new(tid, pidfd, PARENT_ID, 0))]),
            ended: Vec::new(),
            root,
            ready: vec![root],
            next_id: root + 1,
            next_memory: 1,
            next_park: 0,
            turn: 0,
            schedule: Rng::new(program.seed, Stream::Schedule),
            rng: Rng::new(program.seed, Stream::Program),
            timers: Timers::default(),
            clock_page: program.has_clock_page.then(ClockPage::new).and_then(Result::ok),
            has_shortcuts: true,
            disk,
            syncs: Syncs::new(program.seed, program.sync_latency.clone()),
            machine,
            clock_offset_ns: 0,
            memory_files: MemoryFiles::default(),
            inbox: None,
            has_new_signals: false,
            has_woken: false,
            spinner: None,
            read_signals: 0,
            receive_timeouts: BTreeMap::new(),
            net,
            streams: Streams::new(stdin, stdout, stderr, program.output_limit)?,
            has_read_input: false,
            is_paused: false,
            has_synced: false,
            exit: None,
            counters: Counters::default(),
            notices: Vec::new(),
            usage: Usage::default(),
            _shared_cpu: shared_cpu,
            program,
        };
        if !is_open {
            // Dropping the tree kills the program.
            tree.inbox = Some(Inbox::new(tid)?);
        }
        match tree.prepare_program(tid) {
            Ok(true) => Ok(tree),
            // Dropping the tree kills the program.
            Ok(false) => Err(StartError::Not64Bit { path: tree.program.path.clone() }),
            Err(Gone) => Err(StartError::Io(io::ErrorKind::BrokenPipe.into())),
        }
    }

    /// Passes the input and the time to the program, and runs it until it is idle.
    pub(crate) fn step(
        &mut self,
        now_ns: u64,
        input: &[u8],
        output: &mut Output,
    ) -> Result<(), StepError> {
        assert!(now_ns >= self.now_ns, "time went back from {} to {now_ns} ns", self.now_ns);
        self.counters.steps += 1;
        self.now_ns = now_ns;
        self.update_clock_page();
        self.streams.add_input(input);
        if self.exit.is_some() || self.is_paused {
            return Ok(());
        }
        arch::set_own_counter_trap(self.program.has_virtual_counter);
        let result = self.run_metered().and_then(|()| self.streams.drain());
        let printed = &mut self.streams.output;
        self.counters.stdout_bytes += printed.stdout.len() as u64;
        self.counters.stderr_bytes += printed.stderr.len() as u64;
        output.append(printed);
        result
    }

    /// No more input will come: the program reads end-of-file after what it has been given.
    pub(crate) fn close_input(&mut self) {
        self.streams.close_input();
    }

    /// Whether all processes of the program have closed stdout.
    pub(crate) fn is_stdout_closed(&self) -> bool {
        self.streams.is_stdout_closed()
    }

    /// Whether all processes of the program have closed stdin.
    pub(crate) fn is_stdin_closed(&self) -> bool {
        self.streams.is_stdin_closed()
    }

    /// How much of its input the program has not read.
    pub(crate) fn unread_input_bytes(&self) -> usize {
        self.streams.unread_input_bytes()
    }

    /// When the program next needs to run, even without input.
    pub(crate) fn deadline_ns(&self) -> Option<u64> {
        if self.exit.is_some() || self.is_paused {
            return None;
        }
        if !self.ready.is_empty() || self.has_socket_news() {
            // The program was just started or resumed, the last step did not finish, or something
            // has arrived.
            return Some(self.now_ns);
        }
        let parked = self.threads.values().filter_map(|thread| match &thread.state {
            State::Parked(park) => park.deadline_ns,
            _ => None,
        });
        parked.chain(self.timers.deadline_ns()).chain(self.syncs.deadline_ns(self.now_ns)).min()
    }

    fn run_until_idle(&mut self) -> Result<(), StepError> {
        if !self.wakes_only() {
            // Something outside the program may have made a file ready.
            self.turn += 1;
        }
        while self.exit.is_none() {
            if self.has_new_signals {
                self.has_new_signals = false;
                self.check_signals();
            }
            if let Some(thread) = self.choose_next() {
                self.turn(thread)?;
                continue;
            }
            self.check_budget(None)?;
            self.turn += u64::from(self.streams.feed()?);
            // The kernel first: a thread that it resumes may write what another thread waits for.
            if self.check_blocked_threads()?
                || self.poll_sockets()?
                || self.poll_awaited_files()
                || self.try_refused()?
                || self.fire_due()
            {
                continue;
            }
            self.resume_ticks();
            return Ok(());
        }
        Ok(())
    }

    /// Whether this step only wakes threads that wait for nothing outside the program. If so, files
    /// are polled only after their turns.
    fn wakes_only(&self) -> bool {
        let due = self.threads.values().filter_map(|thread| match &thread.state {
            State::Parked(park)
                if park.deadline_ns.is_some_and(|deadline_ns| deadline_ns <= self.now_ns) =>
            {
                Some(&park.wait)
            }
            _ => None,
        });
        let mut due = due.peekable();
        due.peek().is_some()
            && due.all(|wait| matches!(wait, Wait::Sleep | Wait::Pause | Wait::Futex { .. }))
    }

    /// Chooses the next thread to run, at random.
    fn choose_next(&mut self) -> Option<Id> {
        match self.ready.len() {
            0 => None,
            1 => self.ready.pop(),
            count => Some(self.ready.remove(self.schedule.below(count))),
        }
    }

    pub(crate) fn make_ready(&mut self, id: Id, resume: Resume) {
        if let Some(thread) = self.threads.get_mut(&id) {
            thread.state = State::Ready(resume);
            self.ready.push(id);
        }
    }

    pub(crate) fn thread(&self, id: Id) -> &Thread {
        &self.threads[&id]
    }

    pub(crate) fn thread_mut(&mut self, id: Id) -> &mut Thread {
        self.threads.get_mut(&id).expect("a thread that has the turn is known")
    }

    /// The kernel's ids of a thread's process and of the thread.
    pub(crate) fn tids(&self, id: Id) -> (Tid, Tid) {
        let thread = self.thread(id);
        (self.processes[&thread.process].tid, thread.tid)
    }

    pub(crate) fn park(&mut self, id: Id, wait: Wait, deadline_ns: Option<u64>, mask: Option<u64>) {
        self.next_park += 1;
        let park = Park {
            wait,
            deadline_ns,
            mask,
            sequence: self.next_park,
            checked_at_turn: self.turn,
            is_without_signals: false,
        };
        let is_pause = matches!(park.wait, Wait::Pause | Wait::CounterPause);
        if !is_pause && park.deadline_ns.is_none_or(|deadline_ns| deadline_ns > self.now_ns) {
            self.reset_spin_detectors(id);
            self.thread_mut(id).empty_polls = 0;
        }
        self.thread_mut(id).state = State::Parked(park);
        self.wake_monitor_if_needed(id);
        if self.has_new_signals {
            return;
        }
        // The call's mask may unblock a signal that arrived while the thread ran.
        if mask.is_some() {
            self.has_new_signals = true;
        }
    }

    /// Wakes every thread whose deadline has come. Returns whether there was one.
    fn fire_due(&mut self) -> bool {
        let now_ns = self.now_ns;
        let mut due = self
            .threads
            .iter()
            .filter_map(|(&id, thread)| match &thread.state {
                State::Parked(Park { deadline_ns: Some(deadline_ns), sequence, .. })
                    if *deadline_ns <= now_ns =>
                {
                    Some((*deadline_ns, *sequence, id))
                }
                _ => None,
            })
            .collect::<Vec<_>>();
        due.sort_unstable();
        for &(_, _, id) in &due {
            let State::Parked(park) = &self.thread(id).state else { continue };
            let resume = match park.wait {
                Wait::Sleep => Resume::Return(0),
                Wait::Pause => Resume::Again,
                Wait::CounterPause => Resume::Go,
                Wait::Futex { .. } => Resume::Return(-i64::from(libc::ETIMEDOUT)),
                Wait::Signal { .. } => Resume::Return(-i64::from(libc::EAGAIN)),
                Wait::Refusal => Resume::Return(-i64::from(libc::EAGAIN)),
                Wait::Files(_) => {
                    self.thread_mut(id).expired_at_ns = Some(now_ns);
                    Resume::TimedOut
                }
                Wait::Child | Wait::Vfork(_) | Wait::Sync => {
                    unreachable!("these waits have no deadline")
                }
            };
            self.make_ready(id, resume);
        }
        self.counters.wakeups += due.len() as u64;
        let has_fired = self.fire_timers() | self.finish_syncs();
        !due.is_empty() || has_fired
    }

    /// Describes a thread by its name, which programs set or inherit, and its id.
    pub(crate) fn describe(&self, id: Id) -> String {
        let (process, tid) = self.tids(id);
        let name = std::fs::read(format!("/proc/{process}/task/{tid}/comm")).unwrap_or_default();
        let name = String::from_utf8_lossy(&name);
        format!("thread {id} ({})", name.trim_end().escape_debug())
    }

    pub(crate) fn notice(&mut self, notice: Notice) {
        if !self.notices.contains(&notice) {
            self.notices.push(notice);
        }
    }

    /// The name of a call in which a thread is blocked in the kernel.
    pub(crate) fn uncontrolled_call(&self) -> Option<String> {
        self.threads.values().find_map(|thread| match thread.state {
            State::InKernel { call_number } => Some(call_name(call_number)),
            _ => None,
        })
    }

    pub(crate) fn stuck_threads(&self) -> Vec<StuckThread> {
        let stuck = self.threads.iter().filter_map(|(&id, thread)| {
            let activity = match thread.state {
                State::InKernel { call_number } => {
                    Activity::Blocked { call: bare_call_name(call_number).unwrap_or("unknown") }
                }
                _ if self.spinner == Some(id) => Activity::Running,
                _ => return None,
            };
            let name = self.describe(id);
            Some(StuckThread { name, activity, stack: Vec::new(), last_calls: Vec::new() })
        });
        stuck.collect()
    }

    pub(crate) fn set_budget(&mut self, budget: Duration) {
        self.program.budget = budget;
    }

    /// Whether a thread that was blocked in the kernel has returned. Waits while one may be about
    /// to.
    fn check_blocked_threads(&mut self) -> Result<bool, StepError> {
        let in_kernel = self
            .threads
            .iter()
            .filter(|(_, thread)| matches!(thread.state, State::InKernel { .. }));
        let in_kernel = in_kernel.map(|(&id, _)| id).collect::<Vec<_>>();
        if in_kernel.is_empty() {
            return Ok(false);
        }
        self.turn += 1;
        loop {
            let mut has_news = false;
            let mut is_busy = false;
            for &id in &in_kernel {
                if !self.threads.contains_key(&id) {
                    continue;
                }
                let (process, tid) = self.tids(id);
                match sys::try_wait(tid) {
                    // The restarted call is trapped again, but it has already been handled.
                    Some(Status::Trap) => {
                        is_busy = true;
                        let _gone = sys::resume(tid, Until::CallBoundary, 0);
                    }
                    Some(status) => {
                        has_news = true;
                        self.on_kernel_return(id, status);
                    }
                    // It has reported nothing: it is still asleep, or running.
                    None => is_busy |= !is_asleep(process, tid),
                }
            }
            if has_news || !is_busy {
                return Ok(has_news);
            }
            self.check_budget(None)?;
            sleep_briefly();
        }
    }

    /// Kills all processes of the program, and waits for their end.
    pub(crate) fn kill(&mut self) {
        self.kill_all();
        if self.exit.is_none() {
            self.exit = Some(ExitStatus::from_raw(libc::SIGKILL));
        }
    }
}

impl Drop for Tree {
    fn drop(&mut self) {
        self.kill();
        arch::set_own_counter_trap(false);
    }
}
