//! The launcher's process.
//!
//! It has one thread and waits in one call, so that it adds little to the cost of a step.
//!
//! - `process`: a server or a task, and its output;
//! - `tasks`: runs tasks on request;
//! - `cases`: reads the results of a test's cases;
//! - `records`: passes on the data that a store prints; `postgres`: prints that of PostgreSQL;
//! - `failure`: finds the message in the output of a failed test;
//! - `stacks`: reports where a test has failed.

mod cases;
mod clock;
mod failure;
mod postgres;
mod process;
mod records;
mod stacks;
mod tasks;

use std::env;
use std::ffi::OsString;
use std::io::{self, Read};
use std::os::fd::AsFd;
use std::os::unix::net::UnixStream;
use std::os::unix::process::ExitStatusExt;
use std::process::{ExitStatus, Stdio, exit};
use std::time::Duration;

use nix::errno::Errno;
use nix::poll::{PollFd, PollFlags, PollTimeout, poll};
use signal_hook::consts::SIGCHLD;
use signal_hook::low_level;

use self::process::{Process, announce, log};
use self::tasks::Tasks;
use crate::{Announcement, LAUNCHER_COMMAND, POSTGRES_STATE, ServerCommand};

/// The time between two attempts to connect to a server's port.
const PROBE_INTERVAL: Duration = Duration::from_millis(10);
/// The status with which a shell reports that it can't execute a program.
const CANNOT_EXECUTE: i32 = 126;

/// Runs the launcher, and never returns, if this process was started as one.
pub fn run_if_requested() {
    let mut arguments = env::args_os().skip(1);
    match arguments.next() {
        Some(command) if command == LAUNCHER_COMMAND => {}
        Some(command) if command == POSTGRES_STATE => print_state(arguments),
        _ => return,
    }
    let commands = arguments.map(|json| serde_json::from_slice(json.as_encoded_bytes()));
    let commands = commands.collect::<Result<_, _>>().map_err(io::Error::from);
    match commands.and_then(supervise) {
        Ok(status) => exit_like(status),
        Err(error) => {
            log(format!("the launcher failed: {error}\n").as_bytes());
            exit(CANNOT_EXECUTE)
        }
    }
}

fn print_state(arguments: impl Iterator<Item = OsString>) -> ! {
    let excluded = Vec::from_iter(arguments.map(|it| it.to_string_lossy().into_owned()));
    let Err(error) = postgres::print_rows(&excluded) else { exit(0) };
    log(format!("{error}\n").as_bytes());
    exit(1)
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
    let is_deployed = commands.iter().any(|command| command.is_deployed);
    let mut is_terminating = false;
    let (tasks, commands) = commands.into_iter().partition(|command| command.timeout.is_some());
    let (mut tasks, mut servers) = (Tasks::new(tasks, is_root, is_deployed)?, Vec::new());
    for command in commands {
        let (name, program) = (command.name.clone(), command.program.clone());
        match Process::start(command, is_root, Stdio::null()) {
            Ok(server) => servers.push(server),
            Err(error) => {
                log(format!("[{name}] can't execute {}: {error}\n", program.display()).as_bytes());
                announce(Announcement::Ended(&name));
                stop(&mut servers);
                exit(CANNOT_EXECUTE);
            }
        }
    }
    loop {
        let has_signal = wait(&signals, &servers, &tasks)?;
        if has_signal {
            let _count = signals.read(&mut [0; 64])?;
        }
        for server in &mut servers {
            server.copy_output()?;
            server.probe();
        }
        if tasks.advance(has_signal)? {
            is_terminating = true;
            servers.iter().for_each(Process::terminate);
        }
        // Each server gets the whole grace period.
        if is_terminating && servers.iter_mut().any(|it| matches!(it.child.try_wait(), Ok(None))) {
            continue;
        }
        for server in servers.iter_mut().filter(|_| has_signal) {
            if let Some(status) = server.child.try_wait()? {
                server.end_line();
                announce(Announcement::Ended(&server.command.name));
                stop(&mut servers);
                return Ok(status);
            }
        }
    }
}

/// Waits for output, a signal, a request or a timer. Returns whether a signal has arrived.
fn wait(signals: &UnixStream, servers: &[Process], tasks: &Tasks) -> io::Result<bool> {
    let outputs = servers.iter().filter_map(Process::output);
    let files = [signals.as_fd()].into_iter().chain(outputs).chain(tasks.files());
    let mut files: Vec<PollFd<'_>> =
        files.map(|file| PollFd::new(file, PollFlags::POLLIN)).collect();
    let is_probing = servers.iter().any(|server| server.command.probe.is_some());
    let timeout = is_probing.then_some(PROBE_INTERVAL).or_else(|| tasks.time_left());
    let timeout = timeout.map_or(PollTimeout::NONE, |timeout| {
        timeout.as_nanos().div_ceil(1_000_000).try_into().unwrap_or(PollTimeout::MAX)
    });
    match poll(&mut files, timeout) {
        Ok(_) => Ok(files[0].any().unwrap_or(false)),
        Err(Errno::EINTR) => Ok(false),
        Err(error) => Err(error.into()),
    }
}

/// Kills the servers that still run. The supervisor kills their children when the launcher ends.
fn stop(servers: &mut [Process]) {
    for server in servers {
        let _ = server.child.kill().and_then(|()| server.child.wait());
    }
}

fn exit_like(status: ExitStatus) -> ! {
    if let Some(signal) = status.signal() {
        let _ = low_level::emulate_default_handler(signal);
    }
    exit(status.code().unwrap_or(CANNOT_EXECUTE))
}
