//! The guard of a node: a small process between the workbench and the node, which outlives neither.
//!
//! Every node is started by its own guard, which is forked from the workbench and never runs
//! another program. On Linux the guard is a *subreaper* (`PR_SET_CHILD_SUBREAPER`): every orphaned
//! descendant of the node becomes the guard's child, whatever its process group, session or
//! environment. So the guard always finds all of them among its own children. A PID from that list
//! cannot have been reused, because only the guard reaps its children. Other systems have no
//! subreapers, so there the guard kills only the node's process group.
//!
//! - When a descendant of the node is orphaned and ends, the guard reaps it, so no zombie remains.
//! - When the node writes to stderr, the guard copies it to the log, up to the limit.
//! - When the node ends, or the workbench asks to kill it, the guard kills all that is left,
//!   reports how the node ended, and exits.
//! - When the workbench ends, for any reason, the guard kills all that is left and exits, without a
//!   report.
//!
//! The guard protects against buggy nodes. A node that attacks its guard could just as well attack
//! the user's files.
//!
//! The guard is forked from a process that may have many threads, so nothing here may allocate,
//! lock or panic.

use std::fs::File;
use std::io::{self, PipeReader};
use std::os::fd::RawFd;
use std::os::unix::net::UnixStream;
use std::process::Command;

use nix::errno::Errno;
#[cfg(target_os = "linux")]
use nix::sys::prctl;
use nix::sys::select::{FdSet, pselect};
use nix::sys::signal::{SigSet, SigmaskHow, Signal, kill, killpg, sigprocmask};
use nix::sys::time::{TimeSpec, TimeValLike};
use nix::unistd::{
    Pid, dup2_stderr, dup2_stdin, dup2_stdout, getpid, getppid, read, setsid, write,
};

use super::sys::{self, Waited};

/// The only command that the workbench sends.
pub(super) const KILL: u8 = b'K';
/// The size of a report. The control socket has room for thousands, so no report is ever split.
pub(super) const REPORT_BYTES: usize = 8;

/// What the guard reports to the workbench.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Report {
    /// The node has started with this PID.
    Started(i32),
    /// Logging has stopped: the log reached its limit (0), or a write failed (an errno).
    LogEnded(i32),
    /// The node ended with this wait status, and nothing that it started is left.
    Ended(i32),
}

impl Report {
    pub(super) fn encode(self) -> [u8; REPORT_BYTES] {
        let (kind, value) = match self {
            Self::Started(value) => (1_u32, value),
            Self::LogEnded(value) => (2, value),
            Self::Ended(value) => (3, value),
        };
        (u64::from(kind) << 32 | u64::from(value.cast_unsigned())).to_le_bytes()
    }

    pub(super) fn decode(bytes: [u8; REPORT_BYTES]) -> Option<Self> {
        let word = u64::from_le_bytes(bytes);
        let value = (word as u32).cast_signed();
        match word >> 32 {
            1 => Some(Self::Started(value)),
            2 => Some(Self::LogEnded(value)),
            3 => Some(Self::Ended(value)),
            _ => None,
        }
    }
}

/// The descriptors and limits that a guard is given.
#[derive(Debug)]
pub(super) struct GuardSetup {
    /// The guard's end of the control socket. If the other end closes, the workbench is gone.
    pub(super) control: UnixStream,
    /// What the node writes to stderr. Reading it must not block.
    pub(super) stderr: PipeReader,
    /// The file to which stderr is copied.
    pub(super) log: File,
    /// How many bytes may be written to the log.
    pub(super) log_budget_bytes: u64,
    /// The last line of a log that reached its limit.
    pub(super) log_notice: String,
}

/// Makes the command start its program under a guard. The child that the command returns is the
/// guard.
pub(super) fn guard(command: &mut Command, setup: GuardSetup) {
    sys::before_exec(command, move || become_guard_or_node(&setup));
}

/// Returns only in the node, which then executes its program.
fn become_guard_or_node(setup: &GuardSetup) -> io::Result<()> {
    let guard = getpid();
    // Block signals: one sent to all processes with the workbench's name or terminal is not meant
    // for the guard.
    sigprocmask(SigmaskHow::SIG_SETMASK, Some(&SigSet::all()), None)?;
    #[cfg(target_os = "linux")]
    prctl::set_child_subreaper(true)?;
    // Before the fork: a program that can't be run ends at once.
    sys::wake_for_children();
    if let Some(node) = sys::fork_again()? {
        Guard::new(node, setup).watch();
    }
    // A session of its own: no controlling terminal to write to or to be stopped by.
    setsid()?;
    #[cfg(target_os = "linux")]
    prctl::set_pdeathsig(Signal::SIGKILL)?;
    // The guard may have died before the line above: then no signal will come.
    if getppid() != guard {
        return Err(Errno::ESRCH.into());
    }
    sigprocmask(SigmaskHow::SIG_SETMASK, Some(&SigSet::empty()), None)?;
    Ok(())
}

struct Guard<'a> {
    node: Pid,
    node_status: Option<i32>,
    is_stderr_open: bool,
    /// Set after a short read. The next read then waits a moment, so that a node which logs line by
    /// line doesn't wake the guard for each line.
    is_stderr_resting: bool,
    is_log_open: bool,
    log_budget_bytes: u64,
    log_notice: &'a str,
}

impl<'a> Guard<'a> {
    const CONTROL: RawFd = 0;
    const LOG: RawFd = 1;
    const STDERR: RawFd = 2;
    const READ_BYTES: usize = 64 << 10;
    const REST_MS: i64 = 5;

    /// Sets up the guard: keeps its three descriptors, closes all others, and reports the node's
    /// PID.
    fn new(node: Pid, setup: &'a GuardSetup) -> Self {
        let _ = dup2_stdin(&setup.control);
        let _ = dup2_stdout(&setup.log);
        let _ = dup2_stderr(&setup.stderr);
        sys::close_from(3);
        #[cfg(target_os = "linux")]
        let _ = prctl::set_name(c"glomers-guard");
        let _ = nix::unistd::chdir(c"/");
        report(Report::Started(node.as_raw()));
        Self {
            node,
            node_status: None,
            is_stderr_open: true,
            is_stderr_resting: false,
            is_log_open: true,
            log_budget_bytes: setup.log_budget_bytes,
            log_notice: &setup.log_notice,
        }
    }

    fn watch(mut self) -> ! {
        while self.node_status.is_none() && !self.is_asked_to_end() {
            let is_listening = self.is_stderr_open && !self.is_stderr_resting;
            let streams: &[RawFd] =
                if is_listening { &[Self::CONTROL, Self::STDERR] } else { &[Self::CONTROL] };
            wait(streams, self.is_stderr_resting.then_some(Self::REST_MS));
            self.is_stderr_resting = false;
            self.collect();
            self.copy_stderr();
        }
        self.end();
    }

    /// Whether the workbench has asked to kill the node, or has itself ended.
    fn is_asked_to_end(&self) -> bool {
        let mut word = [0; 16];
        match read(sys::standard_stream(Self::CONTROL), &mut word) {
            Ok(count) => count == 0 || word.contains(&KILL),
            Err(Errno::EAGAIN | Errno::EINTR) => false,
            Err(_) => true,
        }
    }

    /// Reaps the children that have ended. Returns whether any are left.
    fn collect(&mut self) -> bool {
        loop {
            match sys::collect_child() {
                Waited::Ended(process, status) if process == self.node => {
                    self.node_status = Some(status);
                }
                Waited::Ended(..) => {}
                Waited::NoneReady => return true,
                Waited::NoChild => return false,
            }
        }
    }

    /// Kills whatever is left, and reports.
    fn end(&mut self) -> ! {
        // The guard inherits the children of a killed process, so each round reaches one generation
        // further down. A process that waits for a device can't be killed until the device answers.
        // The guard waits for that; the workbench does not.
        let mut pause_ms = 0;
        loop {
            kill_children(self.node);
            if !self.collect() {
                break;
            }
            wait(&[], Some(pause_ms));
            pause_ms = if pause_ms < 50 { pause_ms + 1 } else { 50 };
        }
        // Enough reads to empty a pipe. The bound is needed because a process that is not a
        // descendant may hold the other end and write forever.
        const MAX_READS: usize = 32;
        for _ in 0..MAX_READS {
            if !self.copy_stderr() {
                break;
            }
        }
        report(Report::Ended(self.node_status.unwrap_or(0)));
        sys::exit_now();
    }

    /// Copies the data of one read. Returns whether there may be more.
    fn copy_stderr(&mut self) -> bool {
        let mut buffer = [0; Self::READ_BYTES];
        match read(sys::standard_stream(Self::STDERR), &mut buffer) {
            Ok(0) => {
                self.is_stderr_open = false;
                false
            }
            Ok(count) => {
                self.is_stderr_resting = count < Self::READ_BYTES / 16;
                self.write_log(buffer.get(..count).unwrap_or_default());
                true
            }
            Err(error) => error == Errno::EINTR,
        }
    }

    /// Writes as much as the log may still take. The rest is read and discarded: a node must not
    /// hang because it logs too much.
    fn write_log(&mut self, bytes: &[u8]) {
        if !self.is_log_open {
            return;
        }
        let room = usize::try_from(self.log_budget_bytes).unwrap_or(usize::MAX);
        let kept = bytes.get(..room).unwrap_or(bytes);
        self.log_budget_bytes -= kept.len() as u64;
        let is_full = kept.len() < bytes.len();
        let notice = if is_full { self.log_notice } else { "" };
        let end = match write_all(kept).and_then(|()| write_all(notice.as_bytes())) {
            Ok(()) if !is_full => return,
            Ok(()) => 0,
            Err(error) => error as i32,
        };
        self.is_log_open = false;
        report(Report::LogEnded(end));
    }
}

/// Waits until one of the guard's streams is readable, a child ends, or the time is up.
fn wait(streams: &[RawFd], timeout_ms: Option<i64>) {
    let mut readable = FdSet::new();
    for stream in streams {
        readable.insert(sys::standard_stream(*stream));
    }
    // SIGCHLD is unblocked only during the wait, so that no child can end unnoticed just before it.
    let mut blocked = SigSet::all();
    blocked.remove(Signal::SIGCHLD);
    let timeout = timeout_ms.map(TimeSpec::milliseconds);
    let _ = pselect(3, &mut readable, None, None, timeout.as_ref(), &blocked);
}

fn write_all(mut bytes: &[u8]) -> nix::Result<()> {
    while !bytes.is_empty() {
        match write(sys::standard_stream(Guard::LOG), bytes) {
            Ok(count) => bytes = bytes.get(count..).unwrap_or_default(),
            Err(Errno::EINTR) => {}
            Err(error) => return Err(error),
        }
    }
    Ok(())
}

/// Sends a report, which is lost only if the workbench is gone.
fn report(report: Report) {
    let _ = write(sys::standard_stream(Guard::CONTROL), &report.encode());
}

/// Kills the guard's children. Only the guard reaps them, so none of their PIDs can have been
/// reused.
fn kill_children(node: Pid) {
    let is_listed = for_each_child(|child| {
        let _ = kill(child, Signal::SIGKILL);
    });
    if !is_listed {
        // Without the list there is only the node's own process group to go by.
        let _ = killpg(node, Signal::SIGKILL);
    }
}

/// Calls `each` with some of this process's children, at least one if there are any. Returns
/// whether the system lists children.
fn for_each_child(mut each: impl FnMut(Pid)) -> bool {
    use nix::fcntl::{OFlag, open};
    use nix::sys::stat::Mode;
    let Ok(list) =
        open(c"/proc/thread-self/children", OFlag::O_RDONLY | OFlag::O_CLOEXEC, Mode::empty())
    else {
        return false;
    };
    let mut buffer = [0; 4096];
    let Ok(count) = read(&list, &mut buffer) else { return false };
    let mut number = 0_i32;
    for byte in buffer.iter().take(count) {
        match byte {
            b'0'..=b'9' => {
                number = number.saturating_mul(10).saturating_add(i32::from(byte - b'0'));
            }
            // A PID that the buffer cuts off has no space after it, so it is left for the next
            // round.
            _ => {
                if number > 1 {
                    each(Pid::from_raw(number));
                }
                number = 0;
            }
        }
    }
    true
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn reports_survive_a_round_trip() {
        for report in
            [Report::Started(i32::MAX), Report::LogEnded(28), Report::Ended(-1), Report::Ended(256)]
        {
            assert_eq!(Report::decode(report.encode()), Some(report));
        }
        assert_eq!(Report::decode([0xff; 8]), None);
    }
}
