//! Ends a build with all its descendants when Glomers ends, even by SIGKILL.
//!
//! The guard is the build's parent, and its stdin is a pipe that Glomers holds open. Killing a
//! process group would miss the children that leave it, and a build in a group of its own could not
//! ask for the passphrase of a key.

use std::os::fd::AsFd;
use std::os::unix::process::ExitStatusExt;
use std::process::{Command, Stdio};
use std::sync::atomic::Ordering;
use std::{fs, io};

use glomers_platform::signals;
use nix::errno::Errno;
use nix::poll::{PollFd, PollFlags, poll};
use nix::sys::prctl::set_child_subreaper;
use nix::sys::signal::{Signal, kill};
use nix::sys::wait::waitpid;
use nix::unistd::Pid;

const POLL_INTERVAL_MS: u8 = 10;
/// A shell adds this to the number of the signal that has ended a program.
const SIGNALED: i32 = 128;

/// Runs a program, and returns its status as a shell would.
pub(super) fn run(program: &str, arguments: &[String]) -> io::Result<i32> {
    // Orphans become children of this process, so that it can find them.
    set_child_subreaper(true)?;
    let signal = signals::watch();
    let mut child = Command::new(program)
        .args(arguments)
        .stdin(Stdio::null())
        .spawn()
        .map_err(|error| io::Error::other(format!("can't execute {program}: {error}")))?;

    loop {
        let is_abandoned = has_input_ended()?;
        let status = child.try_wait()?;
        // Ctrl-C also reaches the build, which may end first and leave its children behind.
        if is_abandoned || signal.load(Ordering::Relaxed) != 0 {
            kill_descendants()?;
            return Ok(SIGNALED + Signal::SIGKILL as i32);
        }
        if let Some(status) = status {
            return Ok(status.code().unwrap_or(SIGNALED + status.signal().unwrap_or_default()));
        }
    }
}

/// Waits for one interval at most.
fn has_input_ended() -> io::Result<bool> {
    let input = io::stdin();
    match poll(&mut [PollFd::new(input.as_fd(), PollFlags::POLLIN)], POLL_INTERVAL_MS) {
        Ok(ready) => Ok(ready > 0),
        Err(Errno::EINTR) => Ok(false),
        Err(error) => Err(error.into()),
    }
}

/// Kills one generation after the other. A child that has changed its user may be left.
fn kill_descendants() -> io::Result<()> {
    loop {
        let mut killed = children()?;
        killed.retain(|child| kill(*child, Signal::SIGKILL).is_ok());
        if killed.is_empty() {
            return Ok(());
        }
        for child in killed {
            let _ = waitpid(child, None);
        }
    }
}

fn children() -> io::Result<Vec<Pid>> {
    let parent_line = format!("PPid:\t{}", Pid::this());
    let mut children = Vec::new();
    for entry in fs::read_dir("/proc")?.flatten() {
        let Ok(id) = entry.file_name().to_string_lossy().parse() else { continue };
        let status = fs::read(entry.path().join("status")).unwrap_or_default();
        if String::from_utf8_lossy(&status).lines().any(|line| line == parent_line) {
            children.push(Pid::from_raw(id));
        }
    }
    Ok(children)
}
