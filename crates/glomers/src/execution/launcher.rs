//! The first process of a node that runs real servers: this program, started again under virtual
//! time. [`glomers_workbench::run::servers`] describes what it does.
//!
//! It has one thread and waits in one call, so that it adds little to the cost of a step.

use std::io::{self, BufRead, PipeReader, Read, Write};
use std::net::TcpStream;
use std::os::fd::AsFd;
use std::os::unix::fs::lchown;
use std::os::unix::net::UnixStream;
use std::os::unix::process::{CommandExt, ExitStatusExt};
use std::path::Path;
use std::process::{self, Child, Command, ExitStatus, Stdio};
use std::{env, fs};

use glomers_workbench::run::servers::{Announcement, ServerCommand};
use nix::errno::Errno;
use nix::fcntl::{FcntlArg, OFlag, fcntl};
use nix::poll::{PollFd, PollFlags, PollTimeout, poll};
use signal_hook::consts::SIGCHLD;
use signal_hook::low_level;

use super::virtual_run::LAUNCHER_COMMAND;

/// The user and the group of unprivileged servers. Linux reserves this ID for a user who owns no
/// files.
const UNPRIVILEGED_ID: u32 = 65_534;
/// The time between two attempts to connect to a server's port.
const PROBE_INTERVAL_MS: u8 = 10;
/// The capacity of each server's pipe. A server that fills its pipe has to wait for the launcher.
const PIPE_BYTES: i32 = 1 << 20;
/// Longer lines are split.
const MAX_LINE_BYTES: usize = 64 << 10;
/// The status with which a shell reports that it can't execute a program.
const CANNOT_EXECUTE: i32 = 126;

/// Runs the launcher, and never returns, if this process was started as one.
pub(crate) fn run_if_requested() {
    let mut arguments = env::args_os().skip(1);
    if arguments.next().is_none_or(|command| command != LAUNCHER_COMMAND) {
        return;
    }
    let commands = arguments.map(|json| serde_json::from_slice(json.as_encoded_bytes()));
    let commands = commands.collect::<Result<_, _>>().map_err(io::Error::from);
    match commands.and_then(supervise) {
        Ok(status) => exit_like(status),
        Err(error) => {
            log(format!("the launcher failed: {error}\n").as_bytes());
            process::exit(CANNOT_EXECUTE)
        }
    }
}

/// Runs the servers until one of them ends, and returns its status.
fn supervise(commands: Vec<ServerCommand>) -> io::Result<ExitStatus> {
    if commands.is_empty() {
        // A node on which no server runs. It still has an address, and can be killed.
        loop {
            std::thread::park();
        }
    }
    let (mut signals, handler) = UnixStream::pair()?;
    low_level::pipe::register(SIGCHLD, handler)?;
    let is_root = rustix::process::geteuid().is_root();
    if is_root && commands.iter().any(|command| command.is_unprivileged) {
        change_owner(Path::new("."))?;
    }
    let mut servers = Vec::new();
    for command in commands {
        let (name, program) = (command.name.clone(), command.program.clone());
        match Server::start(command, is_root) {
            Ok(server) => servers.push(server),
            Err(error) => {
                log(format!("[{name}] can't execute {}: {error}\n", program.display()).as_bytes());
                announce(Announcement::Ended(&name));
                stop(&mut servers);
                process::exit(CANNOT_EXECUTE);
            }
        }
    }
    loop {
        let has_signal = wait(&signals, &servers)?;
        if has_signal {
            let _count = signals.read(&mut [0; 64])?;
        }
        for server in &mut servers {
            server.copy_output()?;
            server.probe();
        }
        for server in servers.iter_mut().filter(|_| has_signal) {
            if let Some(status) = server.process.try_wait()? {
                server.end_line();
                announce(Announcement::Ended(&server.command.name));
                stop(&mut servers);
                return Ok(status);
            }
        }
    }
}

/// Waits for output, a signal or the next probe. Returns whether a signal has arrived.
fn wait(signals: &UnixStream, servers: &[Server]) -> io::Result<bool> {
    let outputs = servers.iter().filter_map(|server| Some(server.output.as_ref()?.as_fd()));
    let files = [signals.as_fd()].into_iter().chain(outputs);
    let mut files: Vec<PollFd<'_>> =
        files.map(|file| PollFd::new(file, PollFlags::POLLIN)).collect();
    let is_probing = servers.iter().any(|server| server.command.probe.is_some());
    let timeout = PollTimeout::from(is_probing.then_some(PROBE_INTERVAL_MS));
    match poll(&mut files, timeout) {
        Ok(_) => Ok(files[0].any().unwrap_or(false)),
        Err(Errno::EINTR) => Ok(false),
        Err(error) => Err(error.into()),
    }
}

struct Server {
    command: ServerCommand,
    process: Child,
    /// Its stdout and stderr, until it closes both.
    output: Option<PipeReader>,
    /// The incomplete line at the end of its output.
    line: Vec<u8>,
}

impl Server {
    fn start(command: ServerCommand, is_root: bool) -> io::Result<Self> {
        let (output, input) = io::pipe()?;
        fcntl(&output, FcntlArg::F_SETFL(OFlag::O_NONBLOCK))?;
        // The system may limit the size. The default is enough for all but bursts of output.
        let _ = fcntl(&output, FcntlArg::F_SETPIPE_SZ(PIPE_BYTES));
        let mut process = Command::new(&command.program);
        process.args(&command.arguments).envs(command.variables.iter().cloned());
        process.stdin(Stdio::null()).stdout(input.try_clone()?).stderr(input);
        if is_root && command.is_unprivileged {
            process.uid(UNPRIVILEGED_ID).gid(UNPRIVILEGED_ID);
        }
        Ok(Self { process: process.spawn()?, command, output: Some(output), line: Vec::new() })
    }

    /// Copies the complete lines that it has printed to the node's log.
    fn copy_output(&mut self) -> io::Result<()> {
        let Some(output) = &mut self.output else { return Ok(()) };
        let mut bytes = Vec::new();
        match output.read_to_end(&mut bytes) {
            Ok(_) => self.output = None,
            Err(error) if error.kind() == io::ErrorKind::WouldBlock => {}
            Err(error) => return Err(error),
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
        log(&text);
        Ok(())
    }

    /// Copies its incomplete line to the node's log.
    fn end_line(&mut self) {
        let mut text = Vec::new();
        self.take_line(&mut text);
        log(&text);
    }

    /// Moves the current line to `text`, with the server's name and a newline.
    fn take_line(&mut self, text: &mut Vec<u8>) {
        if !self.line.is_empty() {
            let line = self.line.strip_suffix(b"\n").unwrap_or(&self.line);
            for part in [b"[", self.command.name.as_bytes(), b"] ", line, b"\n"] {
                text.extend_from_slice(part);
            }
            self.line.clear();
        }
    }

    fn probe(&mut self) {
        if self.command.probe.take_if(|address| TcpStream::connect(*address).is_ok()).is_some() {
            announce(Announcement::Listening(&self.command.name));
        }
    }
}

/// Kills the servers that still run. The supervisor kills their children when the launcher ends.
fn stop(servers: &mut [Server]) {
    for server in servers {
        let _ = server.process.kill().and_then(|()| server.process.wait());
    }
}

/// Gives a directory and everything in it, which Glomers has created as root, to the unprivileged
/// user.
fn change_owner(path: &Path) -> io::Result<()> {
    lchown(path, Some(UNPRIVILEGED_ID), Some(UNPRIVILEGED_ID)).map_err(|error| {
        io::Error::other(format!(
            "can't give the node's files to user {UNPRIVILEGED_ID}: {error}. Run Glomers as an \
             ordinary user."
        ))
    })?;
    if fs::symlink_metadata(path)?.is_dir() {
        fs::read_dir(path)?.try_for_each(|entry| change_owner(&entry?.path()))?;
    }
    Ok(())
}

fn exit_like(status: ExitStatus) -> ! {
    if let Some(signal) = status.signal() {
        let _ = low_level::emulate_default_handler(signal);
    }
    process::exit(status.code().unwrap_or(CANNOT_EXECUTE))
}

fn announce(announcement: Announcement<'_>) {
    log(format!("{announcement}\n").as_bytes());
}

fn log(lines: &[u8]) {
    // The supervisor holds the other end for as long as this process lives.
    let _ = io::stderr().write_all(lines);
}
