//! A program without a world: the caller writes lines to it and reads its lines.

use std::collections::VecDeque;
use std::io;
use std::os::fd::AsFd;
use std::time::Duration;

use glomers_node::NodeId;
use nix::poll::{PollFd, PollFlags, PollTimeout, poll};

use super::deadline::Deadline;
use super::real_process::RealProcess;
use crate::options::Limits;
use crate::program::{ExitStatus, Line, LineQueue, LineSplitter, ProcessSpec, SpawnError};

/// The size of one read.
const READ_BYTES: usize = 256 << 10;

/// A node's process, started and guarded like those of a [`World`](crate::World), but not connected
/// to one.
///
/// Dropping it kills the process and all that it started.
#[derive(Debug)]
pub struct LoneProcess {
    process: RealProcess,
    waiting: LineQueue<()>,
    printed: LineSplitter,
    events: VecDeque<LoneEvent>,
    end: Option<ExitStatus>,
}

/// What a [`LoneProcess`] did.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum LoneEvent {
    /// It printed this line, given without its newline. A line longer than [`Limits::line_bytes`]
    /// is truncated.
    Line(Vec<u8>),
    /// It ended; the text says how: `exited with status 1`. This is the last event.
    Ended(String),
}

impl LoneProcess {
    /// Starts a program. `seed` is the value of `GLOMERS_NODE_SEED`.
    ///
    /// # Errors
    /// If the program cannot be started; the error says what to do about it.
    pub fn start(
        node: &NodeId,
        spec: &ProcessSpec,
        seed: u64,
        limits: Limits,
    ) -> Result<Self, SpawnError> {
        Ok(Self {
            process: RealProcess::spawn(node, spec, seed, limits)?,
            waiting: LineQueue::new(),
            printed: LineSplitter::new(limits.line_bytes),
            events: VecDeque::new(),
            end: None,
        })
    }

    /// Queues a line, given without its newline, for the process's stdin. [`next`](Self::next)
    /// writes it.
    pub fn push(&mut self, line: &str) {
        self.waiting.push((), |bytes| {
            bytes.extend_from_slice(line.as_bytes());
            bytes.push(b'\n');
        });
    }

    /// The number of queued bytes not yet written to the process's pipe.
    pub fn waiting_bytes(&self) -> usize {
        self.waiting.unwritten().len()
    }

    /// Waits up to `timeout` for the next event, and writes queued lines meanwhile. Returns `None`
    /// on timeout, and at once if the process has ended.
    pub fn next(&mut self, timeout: Duration) -> Option<LoneEvent> {
        let deadline = Deadline::after(timeout);
        loop {
            if let Some(event) = self.events.pop_front() {
                return Some(event);
            }
            if self.end.is_some() {
                return None;
            }
            self.write();
            let left = deadline.left();
            self.wait(left);
            self.read();
            self.take_end();
            if left.is_zero() && self.events.is_empty() {
                return None;
            }
        }
    }

    /// Waits for room in its input, for output, or for its end.
    fn wait(&self, timeout: Duration) {
        let notice = self.process.notice();
        let wanted = |stream, flags| PollFd::new(stream, flags);
        let mut descriptors = vec![wanted(notice, PollFlags::POLLIN)];
        descriptors
            .extend(self.process.stdout.as_ref().map(|out| wanted(out.as_fd(), PollFlags::POLLIN)));
        let blocked = self.process.stdin.as_ref().filter(|_| self.waiting_bytes() > 0);
        descriptors.extend(blocked.map(|stdin| wanted(stdin.as_fd(), PollFlags::POLLOUT)));
        let timeout_ms = timeout.as_micros().div_ceil(1000);
        // An interrupted wait just returns early.
        let _ =
            poll(&mut descriptors, PollTimeout::try_from(timeout_ms).unwrap_or(PollTimeout::MAX));
    }

    fn write(&mut self) {
        let Some(stdin) = self.process.stdin.as_mut().filter(|_| !self.waiting.is_empty()) else {
            return;
        };
        if self.waiting.write_to(stdin, |(), _| {}).is_err() {
            // The process has closed its stdin, but may keep running.
            self.process.stdin = None;
            self.waiting = LineQueue::new();
        }
    }

    /// Reads once. Returns whether there may be more.
    fn read(&mut self) -> bool {
        let mut buffer = vec![0; READ_BYTES];
        let count = match self.process.read(&mut buffer) {
            Ok(count) => count,
            Err(error)
                if matches!(
                    error.kind(),
                    io::ErrorKind::WouldBlock | io::ErrorKind::Interrupted
                ) =>
            {
                return false;
            }
            Err(_) => 0,
        };
        let events = &mut self.events;
        let mut each = |_number, line: Line<'_>| {
            let (Line::Whole(bytes) | Line::Unfinished(bytes) | Line::TooLong(bytes)) = line;
            events.push_back(LoneEvent::Line(bytes.to_owned()));
        };
        if count == 0 {
            self.process.stdout = None;
            self.printed.finish(&mut each);
        } else {
            self.printed.split(&buffer[..count], &mut each);
        }
        count > 0
    }

    /// Queues the end of the process, if it has ended, after all its remaining output.
    fn take_end(&mut self) {
        let Some(end) = self.process.read_reports() else { return };
        // Enough reads to empty a pipe. Another process that holds the pipe open could print
        // forever.
        const MAX_READS: usize = 8;
        for _ in 0..MAX_READS {
            if self.process.stdout.is_none() || !self.read() {
                break;
            }
        }
        self.end = Some(end);
        self.events.push_back(LoneEvent::Ended(end.to_string()));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn start(script: &str) -> (tempfile::TempDir, LoneProcess) {
        let directory = tempfile::tempdir().expect("a temporary directory can be made");
        let spec = ProcessSpec {
            program: "/bin/sh".into(),
            arguments: vec!["-c".into(), script.into()],
            directory: directory.path().to_owned(),
            log_file: directory.path().join("n1.log"),
        };
        let process = LoneProcess::start(&NodeId::from("n1"), &spec, 7, Limits::default());
        (directory, process.expect("there is a shell"))
    }

    const LONG: Duration = Duration::from_secs(30);

    #[test]
    fn lines_go_in_and_come_out_and_the_end_comes_last() {
        let (directory, mut process) = start(
            "read line; echo \"$line $GLOMERS_NODE_SEED\"; echo words >&2; printf 'the end'; exit \
             3",
        );
        assert_eq!(process.next(Duration::from_millis(1)), None);
        process.push("hello");
        assert_eq!(process.next(LONG), Some(LoneEvent::Line(b"hello 7".to_vec())));
        assert_eq!(process.next(LONG), Some(LoneEvent::Line(b"the end".to_vec())));
        assert_eq!(process.next(LONG), Some(LoneEvent::Ended("exited with status 3".into())));
        assert_eq!(process.next(LONG), None);
        let log = std::fs::read_to_string(directory.path().join("n1.log")).expect("there is a log");
        assert_eq!(log, "words\n");
    }

    #[test]
    fn a_process_that_does_not_read_does_not_block_the_caller() {
        let (_directory, mut process) = start("echo ready; exec sleep 60");
        let line = "x".repeat(1 << 20);
        process.push(&line);
        assert_eq!(process.next(LONG), Some(LoneEvent::Line(b"ready".to_vec())));
        assert_eq!(process.next(Duration::from_millis(20)), None);
        assert!(process.waiting_bytes() > 0);
    }

    #[test]
    fn a_closed_input_is_not_the_end() {
        let (_directory, mut process) = start("exec <&-; echo closed; sleep 0.1; echo end");
        assert_eq!(process.next(LONG), Some(LoneEvent::Line(b"closed".to_vec())));
        process.push("hello");
        assert_eq!(process.next(LONG), Some(LoneEvent::Line(b"end".to_vec())));
        assert_eq!(process.next(LONG), Some(LoneEvent::Ended("exited with status 0".into())));
    }
}
