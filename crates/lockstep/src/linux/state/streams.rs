//! The program's standard input and output, as pipes.

use std::io::{self, Write};
use std::os::fd::{AsFd, OwnedFd};

use nix::errno::Errno;
use nix::poll::{PollFd, PollFlags};
use nix::sys::stat::{FileStat, fstat};
use nix::unistd;

use crate::error::StepError;
use crate::linux::kernel::copying::{Numbered, copy_rules};
use crate::linux::kernel::poll::poll_now;
use crate::linux::kernel::sys;
use crate::linux::loader::forks::close_everywhere;
use crate::outcome::Output;

const BUFFER_BYTES: usize = 64 << 10;

#[derive(Debug)]
pub(crate) struct Streams {
    /// `None` when it is closed.
    stdin: Option<OwnedFd>,
    /// The device and inode of its pipe.
    stdin_id: (u64, u64),
    /// What has not been written to it yet.
    input: Vec<u8>,
    /// Whether the pipe had something in it when no thread was ready, or has been written to since.
    has_unread_input: bool,
    is_closing_input: bool,
    /// Whether the program had closed stdin when its output was last read.
    is_stdin_closed: bool,
    /// Input that the program can no longer read, because it closed stdin.
    lost_input_bytes: usize,
    /// Whether a process has begun to read it.
    pub(crate) has_been_read: bool,
    stdout: OwnedFd,
    is_stdout_closed: bool,
    /// When the program last printed to standard output.
    pub(crate) printed_ns: Option<u64>,
    stderr: OwnedFd,
    buffer: Box<[u8]>,
    /// What the program has printed in this step, as far as it has been read.
    pub(crate) output: Output,
    /// How much it may print to each output stream in one step, in bytes.
    output_limit: usize,
}

copy_rules!(Streams {
    stdin: nested,
    stdin_id: translated(|old, restorer| Ok((old.0, restorer.number(Numbered::Pipe, old.1)))),
    input: same,
    has_unread_input: same,
    is_closing_input: same,
    is_stdin_closed: same,
    lost_input_bytes: same,
    has_been_read: same,
    stdout: nested,
    is_stdout_closed: same,
    printed_ns: same,
    stderr: nested,
    buffer: new(|_| Ok(vec![0; BUFFER_BYTES].into())),
    output: same,
    output_limit: same,
});

impl Streams {
    pub(crate) fn new(
        stdin: OwnedFd,
        stdout: OwnedFd,
        stderr: OwnedFd,
        output_limit: usize,
    ) -> io::Result<Self> {
        let pipe = fstat(&stdin)?;
        Ok(Self {
            stdin: Some(stdin),
            stdin_id: (pipe.st_dev, pipe.st_ino),
            input: Vec::new(),
            has_unread_input: false,
            is_closing_input: false,
            is_stdin_closed: false,
            lost_input_bytes: 0,
            has_been_read: false,
            stdout,
            is_stdout_closed: false,
            printed_ns: None,
            stderr,
            buffer: vec![0; BUFFER_BYTES].into(),
            output: Output::default(),
            output_limit,
        })
    }

    /// Whether more input waits than fits into every pipe, and stdin is such a pipe.
    pub(crate) fn has_long_input(&self, is_small: impl Fn(&OwnedFd) -> bool) -> bool {
        self.input.len() > nix::libc::PIPE_BUF && self.stdin.as_ref().is_some_and(is_small)
    }

    /// Adds input for [`feed`](Self::feed) to write.
    pub(crate) fn add_input(&mut self, input: &[u8]) {
        self.input.extend_from_slice(input);
    }

    /// Closes stdin after the input that was added before.
    pub(crate) fn close_input(&mut self) {
        self.is_closing_input = true;
    }

    /// Writes input for as long as the pipe takes it. Returns whether a reader of the pipe may find
    /// something new.
    pub(crate) fn feed(&mut self) -> Result<bool, StepError> {
        let Some(stdin) = &self.stdin else {
            self.lose_input();
            return Ok(false);
        };
        if self.has_unread_input {
            self.has_unread_input = sys::unread_bytes(stdin) > 0;
        }
        let mut has_news = false;
        if !self.input.is_empty() {
            match unistd::write(stdin, &self.input) {
                Ok(count) => {
                    self.input.drain(..count);
                    self.has_unread_input = true;
                    has_news = true;
                }
                Err(Errno::EAGAIN | Errno::EINTR) => {}
                // No process will ever read it.
                Err(Errno::EPIPE) => {
                    self.lost_input_bytes += sys::unread_bytes(stdin);
                    (self.stdin, self.is_stdin_closed) = (None, true);
                    self.lose_input();
                }
                Err(error) => return Err(StepError::Io(error.into())),
            }
        }
        if let Some(stdin) = self.stdin.take_if(|_| self.is_closing_input && self.input.is_empty())
        {
            close_everywhere(stdin);
            has_news = true;
        }
        Ok(has_news)
    }

    fn lose_input(&mut self) {
        self.lost_input_bytes += self.input.len();
        self.input.clear();
    }

    pub(crate) fn is_stdout_closed(&self) -> bool {
        self.is_stdout_closed
    }

    /// Whether the program has closed its end of stdin.
    pub(crate) fn is_stdin_closed(&self) -> bool {
        self.is_stdin_closed
    }

    pub(crate) fn unread_input_bytes(&self) -> usize {
        let stdin = self.stdin.as_ref().filter(|_| self.has_unread_input);
        self.lost_input_bytes + self.input.len() + stdin.map_or(0, sys::unread_bytes)
    }

    /// Whether this file is the pipe of stdin.
    pub(crate) fn is_stdin(&self, file: &FileStat) -> bool {
        self.stdin_id == (file.st_dev, file.st_ino)
    }

    /// What has been printed to a file, if that is the pipe of stdout or stderr.
    pub(crate) fn printed_to(&mut self, file: &FileStat) -> Option<&mut Vec<u8>> {
        let is_same = |it: FileStat| (it.st_dev, it.st_ino) == (file.st_dev, file.st_ino);
        let Output { stdout, stderr } = &mut self.output;
        let mut pipes = [(&self.stdout, stdout), (&self.stderr, stderr)].into_iter();
        pipes.find(|(pipe, _)| fstat(pipe).is_ok_and(is_same)).map(|(_, printed)| printed)
    }

    /// Whether a read of stdin would return at once, as of the last time that no thread was ready.
    pub(crate) fn has_input(&self) -> bool {
        self.stdin.is_none() || self.has_unread_input
    }

    /// Reads what the program has printed, and notes which streams it has closed.
    pub(crate) fn drain(&mut self) -> Result<(), StepError> {
        let mut streams = [
            PollFd::new(self.stdout.as_fd(), PollFlags::POLLIN),
            PollFd::new(self.stderr.as_fd(), PollFlags::POLLIN),
            PollFd::new(self.stdin.as_ref().unwrap_or(&self.stderr).as_fd(), PollFlags::empty()),
        ];
        let count = if self.stdin.is_some() { 3 } else { 2 };
        if poll_now(&mut streams[..count]).map_err(io::Error::from)? == 0 {
            return Ok(());
        }
        self.is_stdin_closed |= streams[2].any() == Some(true);
        // Hung up, with nothing left to read.
        self.is_stdout_closed = streams[0].revents() == Some(PollFlags::POLLHUP);
        let has_data = |stream: &PollFd<'_>| {
            stream.revents().is_some_and(|events| events.contains(PollFlags::POLLIN))
        };
        let [from_stdout, from_stderr] = [has_data(&streams[0]), has_data(&streams[1])];
        if from_stdout {
            read_available(&self.stdout, &mut self.buffer, &mut self.output.stdout)?;
        }
        if from_stderr {
            read_available(&self.stderr, &mut self.buffer, &mut self.output.stderr)?;
        }
        self.check_limit()
    }

    /// Fails if the program has printed too much in this step, as far as it has been read.
    pub(crate) fn check_limit(&self) -> Result<(), StepError> {
        let limit = self.output_limit;
        if self.output.stdout.len().max(self.output.stderr.len()) > limit {
            return Err(StepError::OutputLimit { limit });
        }
        Ok(())
    }

    /// How much the program has printed in this step, as far as it has been read.
    pub(crate) fn output_length(&self) -> usize {
        self.output.stdout.len() + self.output.stderr.len()
    }
}

/// Reads until the pipe is empty. A short read says that it is, which saves another call.
fn read_available(
    stream: &OwnedFd,
    buffer: &mut [u8],
    into: &mut Vec<u8>,
) -> Result<(), StepError> {
    loop {
        match unistd::read(stream, buffer) {
            Ok(count) => {
                into.write_all(&buffer[..count])?;
                if count < buffer.len() {
                    return Ok(());
                }
            }
            Err(Errno::EAGAIN) => return Ok(()),
            Err(Errno::EINTR) => {}
            Err(error) => return Err(StepError::Io(error.into())),
        }
    }
}
