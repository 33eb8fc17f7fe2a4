//! A process that runs by itself, in real time: its guard, its pipes and its files.

use std::io::{self, Read};
use std::os::fd::{AsFd, BorrowedFd};
use std::os::unix::process::ExitStatusExt;
use std::path::PathBuf;
use std::process::{ChildStdin, ChildStdout, Command, Stdio};

use glomers_node::NodeId;
use glomers_node::sans_io::Report;
use nix::fcntl::{FcntlArg, OFlag, fcntl};
use nix::sys::signal::Signal;

use super::deadline::Deadline;
use super::pipe::{self, PIPE_BYTES};
use super::process_guard::ProcessGuard;
use crate::node_files::{
    ASSERTION_FILE, ASSERTION_VARIABLE, AssertionFile, last_error_of_log, last_lines_of_log,
};
use crate::options::Limits;
use crate::preparation::{DATA_VARIABLE, Prepared, SEED_VARIABLE, explain, prepare};
use crate::program::{ExitStatus, InputBuffer, ProcessSpec, SpawnError};
use crate::violation::ViolationKind;

/// A running process with the world's ends of its pipes.
#[derive(Debug)]
pub(crate) struct RealProcess {
    guard: ProcessGuard,
    /// Kept after the process has closed its end, to see what was left unread.
    pub(crate) stdin: Option<ChildStdin>,
    pub(crate) stdout: Option<ChildStdout>,
    /// Whether the pipe was full at the last write: write again when there is room.
    pub(crate) is_blocked: bool,
    /// The number of queued messages that triggers a write in the middle of a turn.
    pub(crate) early_count: usize,
    log_file: PathBuf,
    assertions: AssertionFile,
}

impl RealProcess {
    /// Starts a program. `seed` is the value of `GLOMERS_NODE_SEED`.
    pub(crate) fn spawn(
        node: &NodeId,
        spec: &ProcessSpec,
        seed: u64,
        limits: Limits,
    ) -> Result<Self, SpawnError> {
        let Prepared { program, log, assertions } = prepare(node, spec, limits)?;
        let explain = |error| explain(node, &program, &spec.directory, error);
        let directory = std::path::absolute(&spec.directory).map_err(explain)?;
        let mut command = Command::new(&program);
        command
            .args(&spec.arguments)
            .current_dir(&spec.directory)
            .env(SEED_VARIABLE, seed.to_string())
            .env(DATA_VARIABLE, &directory)
            .env(ASSERTION_VARIABLE, directory.join(ASSERTION_FILE))
            .stdin(Stdio::piped())
            .stdout(Stdio::piped());
        let mut guard = ProcessGuard::spawn(&mut command, log).map_err(explain)?;
        let (stdin, stdout) = (guard.child().stdin.take(), guard.child().stdout.take());
        for pipe in [stdin.as_ref().map(AsFd::as_fd), stdout.as_ref().map(AsFd::as_fd)]
            .into_iter()
            .flatten()
        {
            prepare_pipe(pipe).map_err(|error| explain(error.into()))?;
        }
        let log_file = spec.log_file.clone();
        Ok(Self { guard, stdin, stdout, is_blocked: false, early_count: 0, log_file, assertions })
    }

    /// A buffer for a process's pending input.
    pub(crate) fn input_buffer(limits: Limits) -> InputBuffer {
        InputBuffer::new(limits.input_bytes, PIPE_BYTES as u64)
    }

    /// Readable when there is something for [`read_reports`](Self::read_reports).
    pub(crate) fn notice(&self) -> BorrowedFd<'_> {
        self.guard.notice()
    }

    /// Reads its guard's reports. Returns how the process ended, if it has.
    pub(crate) fn read_reports(&mut self) -> Option<ExitStatus> {
        self.guard.read_reports().map(ExitStatus::from)
    }

    /// Why logging stopped. Returned only once.
    pub(crate) fn take_violation(&mut self) -> Option<ViolationKind> {
        self.guard.take_log_end()
    }

    /// Asks the guard to kill the process and its descendants. Does not wait, so several kills can
    /// be requested before waiting for any.
    pub(crate) fn request_kill(&mut self) {
        self.guard.request_kill();
    }

    /// Waits until the process and its descendants are dead, or until the deadline.
    pub(crate) fn await_end(&mut self, deadline: &Deadline) {
        self.guard.await_end(deadline);
    }

    /// Stops the process and all that it started.
    pub(crate) fn pause(&mut self) {
        self.guard.signal(Signal::SIGSTOP);
    }

    /// Lets the process and all that it started continue.
    pub(crate) fn resume(&mut self) {
        self.guard.signal(Signal::SIGCONT);
    }

    /// Whether the process is stopped by a signal.
    pub(crate) fn is_stopped(&mut self) -> bool {
        self.guard.is_stopped().unwrap_or(false)
    }

    /// Reads the available output, up to the size of `buffer`. `Ok(0)` means end of file.
    pub(crate) fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        match &mut self.stdout {
            Some(stdout) => stdout.read(buffer),
            None => Ok(0),
        }
    }

    /// How much of its input the process has not read.
    pub(crate) fn unread_bytes(&self) -> usize {
        self.stdin.as_ref().map_or(0, |stdin| pipe::unread_bytes(stdin.as_fd()))
    }

    /// The last lines of its log.
    pub(crate) fn stderr_tail(&self) -> Vec<String> {
        last_lines_of_log(&self.log_file)
    }

    /// The last error in its log.
    pub(crate) fn last_error(&self) -> Vec<String> {
        last_error_of_log(&self.log_file)
    }

    /// What it has reported since the last call.
    pub(crate) fn take_reports(&mut self) -> Vec<Report> {
        self.assertions.open_current();
        self.assertions.read_new()
    }

    /// Whether it has reported anything.
    pub(crate) fn has_reported(&self) -> bool {
        self.assertions.exists()
    }
}

impl From<std::process::ExitStatus> for ExitStatus {
    fn from(status: std::process::ExitStatus) -> Self {
        match (status.code(), status.signal().unwrap_or_default()) {
            (Some(code), _) => Self::Exited(code),
            (None, signal) => {
                Self::Killed { signal, name: Signal::try_from(signal).ok().map(Signal::as_str) }
            }
        }
    }
}

fn prepare_pipe(pipe: BorrowedFd<'_>) -> nix::Result<()> {
    let flags = OFlag::from_bits_retain(fcntl(pipe, FcntlArg::F_GETFL)?);
    fcntl(pipe, FcntlArg::F_SETFL(flags | OFlag::O_NONBLOCK))?;
    // The system caps the total size of a user's pipes. A smaller pipe works too, only slower.
    #[cfg(target_os = "linux")]
    let _ = fcntl(pipe, FcntlArg::F_SETPIPE_SZ(PIPE_BYTES));
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn statuses_are_displayed_in_words() {
        let words =
            |status| ExitStatus::from(std::process::ExitStatus::from_raw(status)).to_string();
        assert_eq!(words(256), "exited with status 1");
        assert_eq!(words(11), "was killed by SIGSEGV");
    }
}
