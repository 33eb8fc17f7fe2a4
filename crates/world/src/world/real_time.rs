//! Real time: the world waits for its processes, reads their output, and writes their pending
//! input.

use std::io;
use std::os::fd::AsFd;
use std::time::Duration;

use glomers_node::Time;
use nix::errno::Errno;
use nix::poll::{PollFd, PollFlags};

use crate::clock::ClockKind;
use crate::host::{Engine, Host};
use crate::ids::HostIndex;
use crate::process::{Deadline, KILL_TIMEOUT};
use crate::wake::{WakeHandle, WakePipe};
use crate::world::World;
use crate::world::turn::TurnOutcome;

/// At most this many planned events are handled in a turn before the processes are polled again.
const MAX_PLANNED_PER_TURN: usize = 4096;
/// Once this many messages are queued for a process, they are written, so that it can work while
/// the world produces more. Each further batch of the turn is [`EARLY_GROWTH`] times as large. A
/// smaller batch would not be worth waking the process.
const FIRST_EARLY_COUNT: usize = 16;
const EARLY_GROWTH: usize = 4;
/// At most this much is read from one process in a turn, so that one that floods cannot starve the
/// others.
const READ_BYTES: usize = 256 << 10;
/// After writing to a process, the world polls this many times before it sleeps. A lightly loaded
/// node replies within microseconds, and a wake-up costs more than that.
const SPIN_POLLS: usize = 32;
/// How often the processes' report files are read, which is the precision of their times.
const REPORT_INTERVAL: Duration = Duration::from_millis(10);

/// The state that only a world in real time needs.
#[derive(Debug, Default)]
pub(crate) struct RealTime {
    /// The running processes, in the order in which they were started.
    processes: Vec<HostIndex>,
    wake_pipe: Option<WakePipe>,
    /// When the report files are next read.
    reports_due: Time,
    /// Whether any process has a report file. If none has, the world does not wake up to read.
    has_reports: bool,
}

/// What became readable or writable while the world waited.
#[derive(Clone, Copy)]
enum Readiness {
    Output(HostIndex),
    Input(HostIndex),
    InputClosed(HostIndex),
    Report(HostIndex),
    Wake,
}

impl RealTime {
    pub(crate) fn add(&mut self, process: HostIndex) {
        self.processes.push(process);
    }
}

impl World {
    /// A handle that lets another thread or a signal handler end a waiting turn.
    ///
    /// # Errors
    /// If the system can't create a pipe.
    pub fn wake_handle(&mut self) -> io::Result<WakeHandle> {
        let pipe = match self.real_time.wake_pipe.take() {
            Some(pipe) => pipe,
            None => WakePipe::new()?,
        };
        Ok(self.real_time.wake_pipe.insert(pipe).handle())
    }

    /// The machine's one-minute load average per CPU. `None` if the system does not report it, and
    /// under virtual time, which waits for every node.
    pub fn load_per_cpu(&self) -> Option<f64> {
        let cpus = std::thread::available_parallelism().ok()?.get();
        let text = std::fs::read_to_string("/proc/loadavg")
            .ok()
            .filter(|_| self.clock.kind() == ClockKind::Real)?;
        Some(text.split(' ').next()?.parse::<f64>().ok()? / cpus as f64)
    }

    /// Reads what processes have reported so far. Otherwise that is done every 10 ms, and when a
    /// process ends.
    pub fn read_assertions(&mut self) {
        for host in self.real_time.processes.clone() {
            self.collect_reports(host);
        }
    }

    fn read_due_reports(&mut self) {
        if self.clock.now() < self.real_time.reports_due {
            return;
        }
        self.read_assertions();
        self.real_time.reports_due = self.clock.now() + REPORT_INTERVAL;
        self.real_time.has_reports = self.real_time.processes.iter().any(|host| {
            self.hosts[host.slot()].process_mut().is_some_and(|process| process.has_reported())
        });
    }

    pub(crate) fn turn_real(&mut self, until: Time) -> TurnOutcome {
        self.clock.refresh();
        let now = self.clock.now();
        let planned_count = (0..MAX_PLANNED_PER_TURN).take_while(|_| self.handle_next(now)).count();
        let received_count = self.network.statistics().all.recv_count;
        self.write_inputs();
        let has_delivered = self.network.statistics().all.recv_count > received_count;
        let wait_until = if planned_count > 0 {
            self.clock.now()
        } else {
            let reading = self.real_time.has_reports.then_some(self.real_time.reports_due);
            self.next_due().into_iter().chain(reading).fold(until, Time::min)
        };
        let ready = match self.wait(wait_until, has_delivered) {
            Ok(ready) => ready,
            // Interrupted, or short of memory for a moment.
            Err(Errno::EINTR | Errno::EAGAIN | Errno::ENOMEM) => return TurnOutcome::Woken,
            Err(error) => {
                panic!("poll was given descriptors that the world owns, and refused them: {error}")
            }
        };
        self.clock.refresh();
        self.records.journal.flush_if_old(self.clock.now());
        self.read_due_reports();
        let mut was_woken = false;
        for readiness in &ready {
            match *readiness {
                Readiness::Output(host) => self.read_output(host),
                Readiness::Input(host) => self.write_input(host),
                Readiness::InputClosed(host) => self.end_input(host),
                Readiness::Report(host) => self.read_reports(host),
                Readiness::Wake => {
                    was_woken |= self.real_time.wake_pipe.as_mut().is_some_and(WakePipe::clear);
                }
            }
        }
        let is_quiet = ready.is_empty() && planned_count == 0 && !has_delivered;
        match (was_woken, is_quiet && self.clock.now() >= until) {
            (true, _) => TurnOutcome::Woken,
            (false, true) => TurnOutcome::Reached,
            (false, false) => TurnOutcome::Handled,
        }
    }

    /// Waits for the processes until the given time. If a message was just delivered, only spins
    /// briefly, since the caller may be waiting for that message. Returns what the processes are
    /// ready for: output before exits, so that a node's last lines are read.
    fn wait(&self, until: Time, has_delivered: bool) -> Result<Vec<Readiness>, Errno> {
        let capacity = self.real_time.processes.len() * 3 + 1;
        let (mut descriptors, mut meanings) =
            (Vec::with_capacity(capacity), Vec::with_capacity(capacity));
        let mut add = |descriptor, flags, meaning| {
            descriptors.push(PollFd::new(descriptor, flags));
            meanings.push(meaning);
        };
        for host in self.real_time.processes.iter().copied() {
            let Some(program) = self.hosts[host.slot()].program() else { continue };
            let Engine::Process(process) = &program.engine else { continue };
            if let Some(stdout) = process.stdout.as_ref().filter(|_| !program.is_output_closed) {
                add(stdout.as_fd(), PollFlags::POLLIN, Readiness::Output(host));
            }
            if let Some(stdin) = process.stdin.as_ref().filter(|_| !program.is_input_closed) {
                // `poll` reports a pipe without a reader even if no event is requested.
                let (flags, meaning) = if process.is_blocked {
                    (PollFlags::POLLOUT, Readiness::Input(host))
                } else {
                    (PollFlags::empty(), Readiness::InputClosed(host))
                };
                add(stdin.as_fd(), flags, meaning);
            }
            add(process.notice(), PollFlags::POLLIN, Readiness::Report(host));
        }
        if let Some(pipe) = &self.real_time.wake_pipe {
            add(pipe.readable(), PollFlags::POLLIN, Readiness::Wake);
        }
        let timeout = until.since(self.clock.now());
        if has_delivered && !timeout.is_zero() {
            spin(&mut descriptors)?;
        } else {
            poll(&mut descriptors, timeout)?;
        }
        let is_ready = |descriptor: &PollFd<'_>| descriptor.any() != Some(false);
        let ready = descriptors.iter().zip(meanings).filter(|(descriptor, _)| is_ready(descriptor));
        Ok(ready.map(|(_, meaning)| meaning).collect())
    }

    /// Reads once, and routes every line that is complete.
    fn read_output(&mut self, host: HostIndex) {
        let Some(process) = self.hosts[host.slot()].process_mut() else { return };
        let mut buffer = std::mem::take(&mut self.programs.output);
        buffer.resize(READ_BYTES, 0);
        match process.read(&mut buffer) {
            Ok(count @ 1..) => self.route_chunk(host, &buffer[..count]),
            Err(error)
                if matches!(
                    error.kind(),
                    io::ErrorKind::WouldBlock | io::ErrorKind::Interrupted
                ) => {}
            Ok(0) | Err(_) => self.end_output(host),
        }
        self.programs.output = buffer;
    }

    /// Reads the output that an exited process left in its pipe.
    fn drain_output(&mut self, host: HostIndex) {
        // A descendant that holds the pipe open could print forever. No pipe holds more than this.
        const MAX_READS: usize = 8;
        for _ in 0..MAX_READS {
            self.read_output(host);
        }
        self.end_output(host);
    }

    fn write_inputs(&mut self) {
        let mut ready = std::mem::take(&mut self.programs.ready);
        for host in ready.drain(..) {
            let Some(program) = self.hosts[host.slot()].program_mut() else { continue };
            program.is_listed = false;
            if let Engine::Process(process) = &mut program.engine {
                process.early_count = FIRST_EARLY_COUNT;
            }
            self.write_input(host);
        }
        self.programs.ready = ready;
    }

    /// Writes a process's pending input before the end of the turn, if it is a full batch.
    pub(crate) fn write_early(&mut self, host: HostIndex) {
        let Some(program) = self.hosts[host.slot()].program_mut() else { return };
        let Engine::Process(process) = &mut program.engine else { return };
        if process.early_count == program.input.waiting_count() && !process.is_blocked {
            process.early_count *= EARLY_GROWTH;
            self.write_input(host);
        }
    }

    /// Writes once. What the pipe takes is delivered.
    pub(crate) fn write_input(&mut self, host: HostIndex) {
        let now = self.clock.now();
        let Some(program) = self.hosts[host.slot()].program_mut() else { return };
        let Engine::Process(process) = &mut program.engine else { return };
        let Some(stdin) = process.stdin.as_mut().filter(|_| !program.is_input_closed) else {
            return;
        };
        if program.input.is_empty() {
            return;
        }
        let written = program.input.write_to(stdin, |arrival, body| {
            self.network.delivered(now, arrival, body, &mut self.records);
        });
        process.is_blocked = written.is_ok() && !program.input.is_empty();
        if written.is_err() {
            self.end_input(host);
        }
    }

    /// Checks whether processes have exited.
    pub(crate) fn notice_exits(&mut self) {
        for host in self.real_time.processes.clone() {
            self.read_reports(host);
        }
    }

    /// Handles the reports of a process's guard: its log has ended, or the process has exited.
    fn read_reports(&mut self, host: HostIndex) {
        let Some(process) = self.hosts[host.slot()].process_mut() else { return };
        let (end, violation) = (process.read_reports(), process.take_violation());
        if let Some(violation) = violation {
            self.violation(host, violation);
        }
        if let Some(status) = end {
            // Its remaining output comes first.
            self.drain_output(host);
            self.real_time.processes.retain(|process| *process != host);
            self.record_exit(host, status);
        }
    }

    /// Kills one process, and reads its remaining output.
    pub(crate) fn end_process(&mut self, host: HostIndex) {
        let Some(program) = self.hosts[host.slot()].program_mut() else { return };
        let Engine::Process(process) = &mut program.engine else { return };
        program.printed.is_killed = true;
        process.request_kill();
        process.await_end(&Deadline::after(KILL_TIMEOUT));
        let violation = process.take_violation();
        self.drain_output(host);
        if let Some(violation) = violation {
            self.violation(host, violation);
        }
        self.real_time.processes.retain(|process| *process != host);
    }

    /// Kills all processes. Their remaining output is lost, apart from their assertions.
    pub(crate) fn kill_processes(&mut self) {
        let ending = std::mem::take(&mut self.real_time.processes);
        // Request all kills before waiting for any, so that slow guards share one timeout.
        for host in &ending {
            if let Some(process) = self.hosts[host.slot()].process_mut() {
                process.request_kill();
            }
        }
        let deadline = Deadline::after(KILL_TIMEOUT);
        for host in ending {
            if let Some(process) = self.hosts[host.slot()].process_mut() {
                process.await_end(&deadline);
            }
            self.collect_reports(host);
            self.hosts[host.slot()] = Host::Gone;
        }
    }
}

/// Polls for a moment whether any of the descriptors becomes ready, and lets other threads run in
/// between.
fn spin(descriptors: &mut [PollFd<'_>]) -> Result<(), Errno> {
    for _ in 0..SPIN_POLLS {
        if poll(descriptors, Duration::ZERO)? > 0 {
            break;
        }
        std::thread::yield_now();
    }
    Ok(())
}

/// Waits for any of the descriptors, to the nanosecond where the system can.
#[cfg(any(target_os = "linux", target_os = "android", target_os = "freebsd"))]
fn poll(descriptors: &mut [PollFd<'_>], timeout: Duration) -> Result<i32, Errno> {
    nix::poll::ppoll(descriptors, Some(timeout.into()), None)
}

/// Waits for any of the descriptors, with the timeout rounded up to a millisecond.
#[cfg(not(any(target_os = "linux", target_os = "android", target_os = "freebsd")))]
fn poll(descriptors: &mut [PollFd<'_>], timeout: Duration) -> Result<i32, Errno> {
    let timeout_ms = timeout.as_nanos().div_ceil(1_000_000);
    let timeout =
        nix::poll::PollTimeout::try_from(timeout_ms).unwrap_or(nix::poll::PollTimeout::MAX);
    nix::poll::poll(descriptors, timeout)
}
