//! Finds the processes that a node started, so that the workbench can pause them all.

use std::collections::BTreeSet;
use std::fs;

use nix::sys::signal::{Signal, kill, killpg};
use nix::unistd::Pid;

/// The maximum number of scans for new processes. One scan isn't enough, since a process may fork
/// while others are being stopped.
const MAX_ROUNDS: usize = 64;

/// Signals all descendants of `root`, and repeats until a scan finds no new one. If the system does
/// not list children, signals the process group of `node` instead.
pub(super) fn signal_all(root: Pid, node: Pid, signal: Signal) {
    if !fs::exists("/proc/thread-self/children").unwrap_or(false) {
        let _ = killpg(node, signal);
        return;
    }
    let mut signalled = BTreeSet::new();
    for _ in 0..MAX_ROUNDS {
        let mut new = below(root);
        new.retain(|process| signalled.insert(*process));
        if new.is_empty() {
            return;
        }
        for process in new {
            let _ = kill(process, signal);
        }
    }
    tracing::warn!("process {root} has descendants that fork faster than {signal} reaches them");
}

/// Whether a process is stopped by a signal; `None` if the system does not say.
pub(super) fn is_stopped(process: Pid) -> Option<bool> {
    let is_at_stop = |process| state(process).map(|state| matches!(state, 'T' | 't'));
    if state(process)? == 'D' {
        // It may be waiting in `vfork` for a child to start a program. Then it can't stop until
        // that child continues.
        return Some(children(process).into_iter().any(|child| is_at_stop(child) == Some(true)));
    }
    is_at_stop(process)
}

/// The process's state letter: `T` is stopped, `D` is in uninterruptible sleep, `Z` has ended.
fn state(process: Pid) -> Option<char> {
    let stat = fs::read_to_string(format!("/proc/{process}/stat")).ok()?;
    // The program's name may contain anything, even a parenthesis.
    stat.rsplit_once(") ")?.1.chars().next()
}

/// Everything that descends from `root`.
fn below(root: Pid) -> Vec<Pid> {
    let mut found = children(root);
    let mut next = 0;
    while let Some(process) = found.get(next) {
        let new = children(*process);
        next += 1;
        found.extend(new);
    }
    found
}

/// The children of all threads of a process; empty if it is gone.
fn children(process: Pid) -> Vec<Pid> {
    let Ok(threads) = fs::read_dir(format!("/proc/{process}/task")) else { return Vec::new() };
    let lists = threads
        .flatten()
        .filter_map(|thread| fs::read_to_string(thread.path().join("children")).ok());
    let numbers = lists.flat_map(|list| {
        list.split_whitespace().filter_map(|number| number.parse().ok()).collect::<Vec<i32>>()
    });
    numbers.map(Pid::from_raw).collect()
}
