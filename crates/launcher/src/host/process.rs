//! A server or a task that the launcher has started, and the lines that it prints.

use std::collections::VecDeque;
use std::env;
use std::io::{self, BufRead, PipeReader, Read, Write};
use std::net::TcpStream;
use std::os::fd::{AsFd, BorrowedFd};
use std::os::unix::process::CommandExt;
use std::path::Path;
use std::process::{Child, Command, Stdio};

use nix::fcntl::{FcntlArg, OFlag, fcntl};
use nix::sys::signal::{Signal, kill};
use nix::unistd::Pid;

use super::cases::Reader;
use super::records::Records;
use crate::host::clock::time_of_day;
use crate::{Announcement, NODE_PRELOAD, POSTGRES_STATE, STATE, ServerCommand, UNPRIVILEGED_ID};

/// The capacity of each server's pipe. A server that fills its pipe has to wait for the launcher.
const PIPE_BYTES: i32 = 1 << 20;
/// Longer lines are split.
const MAX_LINE_BYTES: usize = 64 << 10;
/// How many of a task's last lines are searched for its failure message.
const KEPT_LINES: usize = 2_000;

pub(super) struct Process {
    pub(super) command: ServerCommand,
    /// The last lines of a task.
    pub(super) lines: VecDeque<String>,
    /// For a test, the reader of its results.
    pub(super) cases: Option<Reader>,
    /// For the task that prints a store's data, which no message may quote.
    records: Option<Records>,
    pub(super) child: Child,
    /// Its stdout and stderr, until it closes both.
    output: Option<PipeReader>,
    /// The incomplete line at the end of its output.
    line: Vec<u8>,
}

/// The variable that makes Node.js load [`NODE_PRELOAD`], if the host has that file.
fn node_options(command: &ServerCommand) -> Option<(&'static str, String)> {
    const NAME: &str = "NODE_OPTIONS";
    let file = Path::new(&env::var_os("GLOMERS_DATA_DIR")?).join(NODE_PRELOAD);
    let own = command.variables.iter().find(|(name, _)| name == NAME).map_or("", |(_, it)| it);
    file.exists().then(|| (NAME, format!("--require={:?} {own}", file.to_string_lossy())))
}

impl Process {
    pub(super) fn start(command: ServerCommand, is_root: bool, stdin: Stdio) -> io::Result<Self> {
        let (output, input) = io::pipe()?;
        fcntl(&output, FcntlArg::F_SETFL(OFlag::O_NONBLOCK))?;
        // The system may limit the size. The supervisor reports it if that affects the run.
        let _ = fcntl(&output, FcntlArg::F_SETPIPE_SZ(PIPE_BYTES));
        let is_own = command.program == Path::new(POSTGRES_STATE);
        let mut process =
            Command::new(if is_own { env::current_exe()? } else { command.program.clone() });
        process.args(is_own.then_some(POSTGRES_STATE));
        process.args(&command.arguments).envs(command.variables.iter().cloned());
        process.envs(node_options(&command));
        process.stdin(stdin).stdout(input.try_clone()?).stderr(input);
        // Another user may not reach the folder in which Glomers is installed.
        if is_root && command.is_unprivileged && !is_own {
            process.uid(UNPRIVILEGED_ID).gid(UNPRIVILEGED_ID);
        }
        if let Some(directory) = &command.directory {
            process.current_dir(directory).env("PWD", directory);
        }
        if command.timeout.is_some() {
            // A timeout also kills the task's children.
            process.process_group(0);
        }
        let child = process.spawn()?;
        Ok(Self {
            records: (command.name == STATE).then(Records::default),
            command,
            lines: VecDeque::new(),
            cases: None,
            child,
            output: Some(output),
            line: Vec::new(),
        })
    }

    pub(super) fn output(&self) -> Option<BorrowedFd<'_>> {
        Some(self.output.as_ref()?.as_fd())
    }

    /// Copies the complete lines that it has printed to the node's log.
    pub(super) fn copy_output(&mut self) -> io::Result<()> {
        let Some(output) = &mut self.output else { return Ok(()) };
        let mut bytes = Vec::new();
        match output.read_to_end(&mut bytes) {
            Ok(_) => self.output = None,
            Err(error) if error.kind() == io::ErrorKind::WouldBlock => {}
            Err(error) => return Err(error),
        }
        if let Some(records) = &mut self.records {
            records.add(&bytes);
            // A closed pipe ends the command.
            self.output.take_if(|_| records.has_too_many_bytes());
            return Ok(());
        }
        // Each write is a trapped call, so all lines share one.
        let mut text = Vec::with_capacity(bytes.len() + bytes.len() / 4);
        let mut rest = &bytes[..];
        while !rest.is_empty() {
            rest.read_until(b'\n', &mut self.line)?;
            if self.line.ends_with(b"\n") || self.line.len() > MAX_LINE_BYTES {
                self.take_line(&mut text);
            }
        }
        if let Some(cases) = self.cases.as_mut().filter(|_| !self.line.is_empty()) {
            cases.begin_line();
        }
        log(&text);
        Ok(())
    }

    /// Copies its incomplete line to the node's log, or its records.
    pub(super) fn end_line(&mut self) {
        if let Some(records) = self.records.take() {
            log(records.to_log(time_of_day()).as_bytes());
        }
        let mut text = Vec::new();
        self.take_line(&mut text);
        log(&text);
    }

    /// Moves the current line to `text`, with the server's name and a newline.
    fn take_line(&mut self, text: &mut Vec<u8>) {
        if !self.line.is_empty() {
            self.command.secrets.mask(&mut self.line);
            let line = self.line.strip_suffix(b"\n").unwrap_or(&self.line);
            for part in [b"[", self.command.name.as_bytes(), b"] ", line, b"\n"] {
                text.extend_from_slice(part);
            }
            if self.command.timeout.is_some() {
                self.cases.iter_mut().for_each(|cases| cases.read(&String::from_utf8_lossy(line)));
                if self.lines.len() == KEPT_LINES {
                    self.lines.pop_front();
                }
                self.lines.push_back(String::from_utf8_lossy(line).into_owned());
            }
            self.line.clear();
        }
    }

    pub(super) fn terminate(&self) {
        let _ = kill(Pid::from_raw(self.child.id().cast_signed()), Signal::SIGTERM);
    }

    pub(super) fn probe(&mut self) {
        if self.command.probe.take_if(|address| TcpStream::connect(*address).is_ok()).is_some() {
            announce(Announcement::Listening(&self.command.name));
        }
    }
}

pub(super) fn announce(announcement: Announcement<'_>) {
    log(format!("{announcement}\n").as_bytes());
}

pub(super) fn log(lines: &[u8]) {
    // The supervisor holds the other end for as long as this process lives.
    let _ = io::stderr().write_all(lines);
}
