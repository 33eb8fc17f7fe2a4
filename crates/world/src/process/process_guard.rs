//! The workbench's end of a [guard](super::guard): starts a node under one, and asks it to kill the
//! node.

use std::io::{self, Read, Write};
use std::os::fd::{AsFd, BorrowedFd};
use std::os::unix::net::UnixStream;
use std::os::unix::process::{CommandExt, ExitStatusExt};
use std::process::{Child, Command, ExitStatus};
use std::time::Duration;

use glomers_lockstep::fork_lock;
use nix::fcntl::{FcntlArg, OFlag, fcntl};
use nix::poll::{PollFd, PollFlags, PollTimeout, poll};
use nix::sys::signal::{Signal, killpg};
use nix::unistd::Pid;

use super::deadline::Deadline;
use super::descendants;
use super::guard::{self, GuardSetup, KILL, REPORT_BYTES, Report};
use crate::node_files::LogTarget;
use crate::violation::ViolationKind;

/// How long the workbench waits for a node and all its descendants to die. That takes milliseconds,
/// unless a process waits for an unresponsive device. Then the guard keeps trying, and the
/// workbench continues without it.
pub(crate) const KILL_TIMEOUT: Duration = Duration::from_secs(5);

/// A guard, and the socket to it.
#[derive(Debug)]
pub(crate) struct ProcessGuard {
    guard: Child,
    control: UnixStream,
    node: Option<Pid>,
    log_limit_bytes: u64,
    /// Why logging stopped, until the caller takes it.
    log_end: Option<ViolationKind>,
    end: Option<ExitStatus>,
}

impl ProcessGuard {
    /// Starts a program as a node under a guard. Its stderr goes to the log; stdin and stdout are
    /// the command's own.
    pub(crate) fn spawn(command: &mut Command, log: LogTarget) -> io::Result<Self> {
        let (control, guards_end) = UnixStream::pair()?;
        control.set_nonblocking(true)?;
        guards_end.set_nonblocking(true)?;
        let (reader, writer) = io::pipe()?;
        fcntl(&reader, FcntlArg::F_SETFL(OFlag::O_NONBLOCK))?;
        command.stderr(writer).process_group(0);
        guard::guard(
            command,
            GuardSetup {
                control: guards_end,
                stderr: reader,
                log: log.file,
                log_budget_bytes: log.budget_bytes,
                log_notice: log.notice,
            },
        );
        let guard = fork_lock::spawn(command)?;
        Ok(Self {
            guard,
            control,
            node: None,
            log_limit_bytes: log.limit_bytes,
            log_end: None,
            end: None,
        })
    }

    /// The standard streams of the node, which the standard library believes to be the guard's.
    pub(crate) fn child(&mut self) -> &mut Child {
        &mut self.guard
    }

    /// Readable when there is something to [`read_reports`](Self::read_reports).
    pub(crate) fn notice(&self) -> BorrowedFd<'_> {
        self.control.as_fd()
    }

    /// Reads the guard's reports. Returns how the node ended, if it has.
    pub(crate) fn read_reports(&mut self) -> Option<ExitStatus> {
        let mut buffer = [0; 64 * REPORT_BYTES];
        while self.end.is_none() {
            match self.control.read(&mut buffer) {
                Ok(count @ 1..) => {
                    let (reports, _) = buffer[..count].as_chunks();
                    reports
                        .iter()
                        .filter_map(|report| Report::decode(*report))
                        .for_each(|report| self.take(report));
                }
                Err(error) if error.kind() == io::ErrorKind::Interrupted => {}
                Err(error) if error.kind() == io::ErrorKind::WouldBlock => break,
                Ok(0) | Err(_) => self.end = Some(self.end_without_guard()),
            }
        }
        self.end
    }

    /// Why logging stopped. Returned only once.
    pub(crate) fn take_log_end(&mut self) -> Option<ViolationKind> {
        self.log_end.take()
    }

    /// Asks the guard to kill the node and all its descendants.
    pub(crate) fn request_kill(&mut self) {
        if self.end.is_none() {
            // A guard that has just ended has closed the socket.
            let _ = self.control.write(&[KILL]);
        }
    }

    /// Waits for a requested kill to complete.
    pub(crate) fn await_end(&mut self, deadline: &Deadline) -> ExitStatus {
        loop {
            if let Some(end) = self.read_reports() {
                return end;
            }
            let left = deadline.left();
            if left.is_zero() {
                tracing::warn!(
                    "a node's child processes can't be killed yet; process {} keeps trying",
                    self.guard.id()
                );
                return *self.end.insert(ExitStatus::from_raw(Signal::SIGKILL as i32));
            }
            let timeout = PollTimeout::try_from(left.as_millis() + 1).unwrap_or(PollTimeout::MAX);
            // An interrupted wait just returns early.
            let _ = poll(&mut [PollFd::new(self.control.as_fd(), PollFlags::POLLIN)], timeout);
        }
    }

    /// Sends a signal to the node and all that it started, as far as the system lists them.
    pub(crate) fn signal(&mut self, signal: Signal) {
        if self.read_reports().is_none()
            && let Some(node) = self.node
        {
            descendants::signal_all(Pid::from_raw(self.guard.id().cast_signed()), node, signal);
        }
    }

    /// Whether the node is stopped by a signal such as SIGSTOP. `None` if the system does not say.
    pub(crate) fn is_stopped(&mut self) -> Option<bool> {
        self.read_reports();
        descendants::is_stopped(self.node?)
    }

    fn take(&mut self, report: Report) {
        match report {
            Report::Started(node) => self.node = Some(Pid::from_raw(node)),
            Report::LogEnded(0) => {
                self.log_end = Some(ViolationKind::LogFull { limit_bytes: self.log_limit_bytes });
            }
            Report::LogEnded(errno) => {
                let reason = io::Error::from_raw_os_error(errno).to_string();
                self.log_end = Some(ViolationKind::LogUnwritable { reason });
            }
            Report::Ended(status) => {
                // The guard exits after this report.
                let _ = self.guard.wait();
                self.end = Some(ExitStatus::from_raw(status));
            }
        }
    }

    /// The guard is gone without a report, as after the system ran out of memory. Linux kills the
    /// node with it.
    fn end_without_guard(&mut self) -> ExitStatus {
        if let Some(node) = self.node {
            let _ = killpg(node, Signal::SIGKILL);
        }
        self.guard.wait().unwrap_or_default()
    }
}

impl Drop for ProcessGuard {
    /// The last resort, on a panic. The guard would notice the closed socket anyway, but only after
    /// we had moved on.
    fn drop(&mut self) {
        if self.end.is_none() {
            self.request_kill();
            self.await_end(&Deadline::after(KILL_TIMEOUT));
        }
    }
}
