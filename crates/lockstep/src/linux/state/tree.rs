//! A program with all its threads and child processes.
//!
//! At any time all threads are stopped, except the running one and those blocked in the kernel. The
//! program is idle when no thread is ready. Only then may time advance.

use std::collections::{BTreeMap, BTreeSet};
use std::os::fd::OwnedFd;
use std::process::ExitStatus;
use std::rc::Rc;
use std::sync::atomic::AtomicU64;
use std::sync::atomic::Ordering::Relaxed;

use nix::sys::stat::fstat;

use super::budget::Budget;
use super::stacks::Stacks;
use super::stalls::Stalls;
use super::streams::Streams;
use super::tasks::Tasks;
use super::thread::{Park, Resume, State};
use super::wait::{Event, Wait};
use crate::call_log::LoggedCall;
use crate::linux::kernel::affinity::SharedCpu;
use crate::linux::kernel::copying::{Numbered, copy_rules};
use crate::linux::kernel::ptrace::Signals;
use crate::linux::kernel::{Id, sockets};
use crate::linux::loader::clock_page::ClockPage;
use crate::linux::models::clock::{Clock, Deadline, FINE_CLOCKS};
use crate::linux::models::counter::Counter;
use crate::linux::models::futexes::{Futexes, Word};
use crate::linux::models::handle::FileKey;
use crate::linux::models::machine::PrivateMachine;
use crate::linux::models::pipes::Pipes;
use crate::linux::models::rng::{Rng, Stream};
use crate::linux::models::spin::Workload;
use crate::linux::models::storage::Storage;
use crate::linux::models::timers::Timers;
use crate::linux::net::stack::Stack;
use crate::outcome::{Counters, Notice};
use crate::program::Program;

/// Some notices contain names that the program chooses, so their number is limited.
const MAX_NOTICES_OF_A_KIND: usize = 16;

/// How often in a row the choice of a straggler is rejected. If it has held an interpreter's lock,
/// the other threads can overtake it only now. They may also spin for it, so it must not starve.
const STRAGGLER_SKIPS: usize = 3;

#[derive(Debug)]
pub(crate) struct Tree {
    pub(crate) program: Program,
    pub(crate) tasks: Tasks,
    pub(crate) scheduler: Scheduler,
    pub(crate) clock: Clock,
    pub(crate) counter: Counter,
    /// `None` if programs make system calls to read their clocks.
    pub(crate) page: Option<ClockPage>,
    pub(crate) timers: Timers,
    pub(crate) futexes: Futexes,
    pub(crate) signals: SignalState,
    pub(crate) storage: Storage,
    /// `None` if the program sees the real machine.
    pub(crate) machine: Option<PrivateMachine>,
    /// Its sockets, if it has a simulated network.
    pub(crate) net: Option<Stack>,
    /// The timeouts of sockets by inode and option, as they were before the kernel rounded them.
    pub(crate) socket_timeouts: BTreeMap<(u64, i32), u64>,
    /// The inodes of the pairs of sockets that it has created. Some have been closed.
    pub(crate) socket_pairs: BTreeSet<[u64; 2]>,
    /// The files that it has created by binding a Unix socket, each with that socket's inode.
    pub(crate) socket_files: BTreeMap<FileKey, u64>,
    /// Whether it has asked for the credentials of the senders on any socket.
    pub(crate) passes_credentials: bool,
    pub(crate) streams: Streams,
    pub(crate) pipes: Pipes,
    /// The program's own random numbers.
    pub(crate) rng: Rng,
    pub(crate) spinning: Spinning,
    pub(crate) stalls: Stalls,
    pub(crate) budget: Budget,
    pub(crate) is_paused: bool,
    pub(crate) exit: Option<ExitStatus>,
    pub(crate) counters: Counters,
    pub(crate) notices: Vec<Notice>,
    pub(crate) call_log: Vec<LoggedCall>,
    /// `None` unless the caller has asked for them.
    pub(crate) stacks: Option<Stacks>,
    /// Only in tests of the supervisor.
    pub(crate) random_nudges: Option<Rng>,
}

copy_rules!(Tree {
    program: new(|restorer| Ok(restorer.program.clone())),
    tasks: nested,
    scheduler: nested,
    clock: nested,
    counter: same,
    page: nested,
    timers: nested,
    futexes: nested,
    signals: same,
    storage: nested,
    machine: nested,
    net: nested,
    socket_timeouts: translated(|old, restorer| {
        let mut translate = |(inode, option)| (restorer.number(Numbered::Socket, inode), option);
        Ok(old.iter().map(|(&key, &ns)| (translate(key), ns)).collect())
    }),
    socket_pairs: socket_pairs,
    socket_files: translated(|old, restorer| {
        let new = |(&key, &inode)| (restorer.key(key), restorer.number(Numbered::Socket, inode));
        Ok(old.iter().map(new).collect())
    }),
    passes_credentials: same,
    streams: nested,
    pipes: nested,
    rng: same,
    spinning: same,
    // A program that can stall is never copied.
    stalls: new(|restorer| Ok(Stalls::new(restorer.program.seed))),
    budget: new(|restorer| Ok(Budget::new(restorer.program.budget))),
    is_paused: same,
    exit: same,
    counters: same,
    notices: same,
    call_log: same,
    stacks: empty("its stacks are being read"),
    random_nudges: same,
});

/// Decides which thread runs next.
#[derive(Debug)]
pub(crate) struct Scheduler {
    /// The ready threads, in the order in which they became ready.
    pub(crate) ready: Vec<Id>,
    /// The thread whose turn was cut short by an error of the last step.
    pub(crate) interrupted: Option<Id>,
    pub(crate) rng: Rng,
    /// Counts turns, and other events that may end a wait.
    pub(crate) epoch: u64,
    /// The epoch in which the kernel was last asked about the registered waits.
    pub(crate) registrations_checked_in: u64,
    /// Whether the thread that had the last turn has woken another one, or created it.
    pub(crate) has_woken: bool,
    /// The thread that had the last turn.
    pub(crate) last: Id,
    /// The thread whose stall has ended at this instant.
    pub(crate) straggler: Option<Id>,
    parks: u64,
    /// Held while the program lives.
    _shared_cpu: Option<Rc<SharedCpu>>,
}

copy_rules!(Scheduler {
    ready: same,
    interrupted: same,
    rng: same,
    epoch: same,
    registrations_checked_in: same,
    has_woken: same,
    last: same,
    straggler: same,
    parks: same,
    _shared_cpu: new(|restorer| Ok(SharedCpu::of(&restorer.program))),
});

#[derive(Debug, Clone, Default)]
pub(crate) struct SignalState {
    /// The number of events that may have sent a signal.
    pub(crate) sent: u64,
    /// Whether a parked thread has not been checked since the last of them.
    pub(crate) needs_check: bool,
    /// The signals for which the program has created a signalfd.
    pub(crate) read_from_files: Signals,
    /// Whether the running thread has just sent SIGKILL.
    pub(crate) may_have_killed: bool,
    /// Whether the program has a terminal, or has asked for signals when files become ready.
    pub(crate) come_from_files: bool,
}

/// The state of the detection of threads that never wait.
#[derive(Debug, Clone)]
pub(crate) struct Spinning {
    pub(crate) workload: Workload,
    /// Since when the program has always had such a thread.
    pub(crate) since_ns: Option<u64>,
    /// When a thread was last stopped in a loop without calls.
    pub(crate) looped_at_ns: Option<u64>,
    /// The number of instructions in the longest such loop.
    pub(crate) longest_loop: usize,
    /// How many probes in a row have found no such loop.
    pub(crate) fruitless_probes: u32,
    pub(crate) has_preempted: bool,
    /// How often a thread has used up the time that a computation may take.
    pub(crate) overruns: u32,
    pub(crate) rng: Rng,
}

impl Scheduler {
    pub(crate) fn new(seed: u64, root: Id, shared_cpu: Option<Rc<SharedCpu>>) -> Scheduler {
        Scheduler {
            ready: vec![root],
            interrupted: None,
            rng: Rng::new(seed, Stream::Schedule),
            epoch: 0,
            registrations_checked_in: 0,
            has_woken: false,
            last: root,
            straggler: None,
            parks: 0,
            _shared_cpu: shared_cpu,
        }
    }

    /// Chooses the next thread to run, at random.
    pub(crate) fn choose(&mut self) -> Option<Id> {
        match self.ready.len() {
            0 => None,
            1 => self.ready.pop(),
            count => {
                let mut choices = std::iter::repeat_with(|| self.rng.below(count));
                let other = choices
                    .by_ref()
                    .take(STRAGGLER_SKIPS)
                    .find(|&index| Some(self.ready[index]) != self.straggler);
                other.or_else(|| choices.next()).map(|index| self.ready.remove(index))
            }
        }
    }
}

impl SignalState {
    /// Records that a signal may have been sent.
    pub(crate) fn note_sent(&mut self) {
        (self.sent, self.needs_check) = (self.sent + 1, true);
    }
}

impl Spinning {
    pub(crate) fn new(seed: u64) -> Spinning {
        Spinning {
            workload: Workload::default(),
            since_ns: None,
            looped_at_ns: None,
            longest_loop: 0,
            fruitless_probes: 0,
            has_preempted: false,
            overruns: 0,
            rng: Rng::new(seed, Stream::Spins),
        }
    }
}

impl Tree {
    pub(crate) fn notice(&mut self, notice: Notice) {
        let kind = std::mem::discriminant(&notice);
        let similar = self.notices.iter().filter(|it| std::mem::discriminant(*it) == kind);
        if similar.count() < MAX_NOTICES_OF_A_KIND && !self.notices.contains(&notice) {
            self.notices.push(notice);
        }
    }

    pub(crate) fn park(&mut self, id: Id, wait: Wait) {
        self.scheduler.parks += 1;
        let thread = self.tasks.thread_mut(id);
        // The call may unblock a pending signal, or wait for one.
        if wait.mask.is_some() || matches!(wait.event, Event::Signal(_)) {
            thread.signals_seen = u64::MAX;
        }
        self.signals.needs_check |= thread.signals_seen != self.signals.sent;
        let park = Park {
            wait,
            sequence: self.scheduler.parks,
            checked_in_epoch: self.scheduler.epoch,
            signals: 0,
            is_without_signals: false,
            empty_polls: 0,
        };
        self.tasks.set_state(id, State::Parked(park));
    }

    /// Ends a thread's wait, if it has one, and queues it for a turn.
    pub(crate) fn make_ready(&mut self, id: Id, resume: Resume) {
        if !self.tasks.threads.contains_key(&id) {
            return;
        }
        let mut is_queued = false;
        if let State::Parked(park) = self.tasks.set_state(id, State::Ready(resume)) {
            let thread = self.tasks.thread_mut(id);
            is_queued = park.signals != 0;
            if let Some(request) = thread.request.as_mut().filter(|_| !park.wait.is_forced()) {
                request.deadline = park.wait.deadline;
            }
        }
        if !is_queued {
            self.scheduler.ready.push(id);
        }
    }

    /// Wakes up to `limit` waiters of a futex, and returns how many.
    pub(crate) fn wake(&mut self, word: &Word, mask: u32, limit: usize) -> usize {
        let woken = self.futexes.dequeue(word, mask, limit);
        self.scheduler.has_woken |= !woken.is_empty();
        for &id in &woken {
            self.make_ready(id, Resume::Return(0));
        }
        woken.len()
    }

    /// When a thread's wait or timer with this deadline really ends. If the deadline has passed,
    /// only the other threads run first. The second such wait at one instant is [`Overtime`].
    pub(crate) fn until(&mut self, id: Id, deadline: Deadline) -> Deadline {
        let now_ns = self.clock.now_ns;
        if deadline.ns > now_ns {
            return deadline;
        }
        let is_repeated = self.tasks.thread_mut(id).expired_at_ns.replace(now_ns) == Some(now_ns);
        let length_ns = if is_repeated { self.overtime_ns(id) } else { 0 };
        self.clock.after(length_ns)
    }

    /// The length of a wait that a thread begins now, although it has asked for none.
    pub(crate) fn overtime_ns(&mut self, id: Id) -> u64 {
        self.tasks.thread_mut(id).overtime.extend(self.clock.now_ns)
    }

    /// The deadline of a call on a socket, by its `SO_RCVTIMEO` or `SO_SNDTIMEO`.
    pub(crate) fn socket_deadline(&self, socket: &OwnedFd, option: i32) -> Option<Deadline> {
        let rounded_ns = sockets::timeout_ns(socket, option)?;
        let exact =
            fstat(socket).ok().and_then(|it| self.socket_timeouts.get(&(it.st_ino, option)));
        Some(self.clock.after(exact.copied().unwrap_or(rounded_ns)))
    }

    /// Makes the time of day jump. `change` sets the clock's offsets.
    pub(crate) fn jump(&mut self, change: impl FnOnce(&mut Clock)) {
        let before_ns = self.clock.unix_time_ns();
        change(&mut self.clock);
        let forward_ns = self.clock.unix_time_ns().wrapping_sub(before_ns) as i64;
        for id in Vec::from_iter(self.tasks.agenda.due(u64::MAX)) {
            self.tasks.change_wait(id, |thread| {
                let deadline = thread.park_mut().and_then(|park| park.wait.deadline.as_mut());
                deadline.into_iter().for_each(|it| it.follow_jump(forward_ns, self.clock.now_ns));
            });
        }
        if forward_ns != 0 && self.timers.awaits_jump() {
            let how = "its clock jumped while it had a timer with TFD_TIMER_CANCEL_ON_SET; Linux \
                       cancels such a timer, but virtual time does not";
            self.notice(Notice::Differs { how: how.to_owned() });
        }
        self.timers.follow_jump(forward_ns, self.clock.now_ns);
        self.update_clock_page();
    }

    /// Begins a step at this virtual time.
    pub(crate) fn advance_clock(&mut self, now_ns: u64) {
        // A program may write to the page, and then only harms itself.
        self.clock.drift_ns += self.ticks().swap(0, Relaxed).min(u32::MAX.into());
        self.clock.now_ns = now_ns;
        self.update_clock_page();
    }

    /// Reads a clock for the program, exactly as the clock page would.
    pub(crate) fn read_clock(&self, clock: i32) -> nix::Result<u64> {
        let is_ticking = FINE_CLOCKS.checked_shr(clock as u32).is_some_and(|it| it & 1 == 1);
        let ticks = if is_ticking { self.ticks().fetch_add(1, Relaxed) } else { 0 };
        Ok(self.clock.read(clock)?.saturating_add(ticks))
    }

    fn ticks(&self) -> &AtomicU64 {
        self.page.as_ref().map_or(&self.clock.ticks, ClockPage::ticks)
    }

    fn update_clock_page(&self) {
        if let Some(page) = &self.page {
            page.set(FINE_CLOCKS, |clock| self.clock.read(clock).ok());
        }
    }

    /// The sockets of a program that is known to have a network.
    pub(crate) fn stack(&mut self) -> &mut Stack {
        self.net.as_mut().expect("only a program with a network has simulated sockets")
    }

    /// The machine of a program that is known to have a private one.
    pub(crate) fn private_machine(&mut self) -> &mut PrivateMachine {
        self.machine.as_mut().expect("the call is trapped only on a private machine")
    }
}
