//! What follows the exit of a host. Servers with the key `restart` are restarted, as by a service
//! manager. Whether that excuses their exit is for the verdict to decide. Other servers are
//! restarted only after an exit that a fault excuses.

use std::time::Duration;

use glomers_launcher::TERMINATE;
use glomers_node::Time;
use glomers_plan::Kind;
use glomers_plan::cluster_file::definition::RESTART_DELAY;
use glomers_protocol::NodeId;
use glomers_world::{ExitReport, ExitStatus, NoteKind, SpawnError, World, is_memory_fault};

use super::Cluster;
use super::host::{Host, State};
use crate::account::Restart;
use crate::servers::exit::Exit;

/// A server that fails this many starts in a row, with no fault to explain it, stays down.
const MAX_FAILED_STARTS: u32 = 5;
const SIGABRT: i32 = 6;
const SIGTERM: i32 = 15;

/// The faults at the time of an exit.
pub(crate) struct Circumstances {
    /// Whether a fault is active, or so recent that hosts may still be recovering from it.
    pub(crate) is_after_fault: bool,
    /// The end of the last fault that could make a request fail. [`Time::MAX`] if one is active.
    pub(crate) disrupted_until: Option<Time>,
    /// The least time until a restart.
    pub(crate) backoff: Duration,
}

impl Cluster {
    /// Updates the state of a host that has exited. Returns the exit if the host stays down.
    pub(crate) fn observe_exit(
        &mut self,
        world: &mut World,
        mut exit: ExitReport,
        circumstances: &Circumstances,
    ) -> Option<ExitReport> {
        let Some(index) = self.hosts.iter().position(|host| host.name == exit.node) else {
            return Some(exit);
        };
        if self.hosts[index].kind != Kind::Node {
            self.servers().attribute(&mut exit);
        }
        let host = &mut self.hosts[index];
        // In real time, a fault may restart a node before its exit is reported.
        if host.process == Some(exit.host) {
            host.state = State::Down;
        }
        let is_requested = host.terminated == Some(exit.host);
        // Exiting is a correct response to an error of the disk.
        let is_response = host.disk_state.has_failed_call && is_deliberate(&exit);
        if is_requested && !is_memory_fault(&exit) || is_response {
            if !is_requested {
                world.add_note(exit.host, NoteKind::ExitAfterFailedSync);
                self.excused_exits.push(describe(&exit, "an injected failure of its disk"));
            } else if !is_clean_stop(exit.status) {
                self.excused_exits.push(describe(&exit, "SIGTERM"));
            }
            self.restart(world, index);
            return None;
        }

        let Kind::Server { restart } = host.kind else { return Some(exit) };
        let delay = restart.unwrap_or(RESTART_DELAY).max(circumstances.backoff);
        if restart.is_none() {
            if !is_deliberate(&exit) || !self.is_start_disturbed(world, index, circumstances) {
                return Some(exit);
            }
            self.excused_exits.push(describe(&exit, "a fault had disturbed its start"));
            self.hosts[index].state = State::RestartAt(exit.time + delay);
            return None;
        }

        let restart = Restart {
            host: exit.node.clone(),
            started: host.started_at.since(Time::ZERO),
            exited: exit.time.since(Time::ZERO),
            delay,
            code: exit.status.code(),
            description: Exit::of(&exit).summary(),
        };
        let has_failed = restart.is_failed_start() && !circumstances.is_after_fault;
        host.failed_starts = if has_failed { host.failed_starts + 1 } else { 0 };
        if host.failed_starts >= MAX_FAILED_STARTS {
            self.restarts.retain(|earlier| earlier.host != exit.node);
            return Some(exit);
        }
        host.state = State::RestartAt(exit.time + delay);
        self.restarts.push(restart);
        None
    }

    /// Sends SIGTERM to the servers of a host. Returns false if it is down.
    pub(crate) fn terminate(&mut self, world: &mut World, node: usize) -> bool {
        let Some(host) = self.running_host(world, node) else { return false };
        self.servers().start_task(world, host, TERMINATE);
        self.hosts[node].terminated = Some(host);
        true
    }

    /// Whether a host has not exited since its SIGTERM.
    pub(crate) fn is_terminating(&self, world: &World, name: &NodeId) -> bool {
        let process = self.index_of(name).and_then(|index| self.hosts[index].terminated);
        process.is_some_and(|process| world.is_alive(process))
    }

    /// Kills and restarts a host that has not exited after SIGTERM. Returns whether it had to.
    pub(crate) fn end_grace_period(&mut self, world: &mut World, node: usize) -> bool {
        let is_overdue = self.hosts[node].terminated.is_some_and(|host| world.is_alive(host));
        if is_overdue {
            self.kill(world, node);
            self.restart(world, node);
        }
        is_overdue
    }

    /// When the next restart is due.
    pub(crate) fn next_restart(&self) -> Option<Time> {
        // This runs at every turn, and most runs have no servers.
        self.real_servers.as_ref()?;
        self.hosts.iter().filter_map(restart_time).min()
    }

    pub(crate) fn restart_due(&mut self, world: &mut World) -> Result<(), SpawnError> {
        for node in 0..self.hosts.len() {
            if restart_time(&self.hosts[node]).is_some_and(|due| due <= world.now()) {
                self.restart(world, node);
            }
        }
        self.take_spawn_failure().map_or(Ok(()), Err)
    }
}

fn restart_time(host: &Host) -> Option<Time> {
    if let State::RestartAt(due) = host.state { Some(due) } else { None }
}

/// Whether a program has given up, with an exit status or an abort, as opposed to a crash.
fn is_deliberate(exit: &ExitReport) -> bool {
    exit.status.signal().is_none_or(|signal| signal == SIGABRT) && !is_memory_fault(exit)
}

/// Shells and the JVM report a signal as a status.
fn is_clean_stop(status: ExitStatus) -> bool {
    status.success() || status.signal() == Some(SIGTERM) || status.code() == Some(128 + SIGTERM)
}

fn describe(exit: &ExitReport, cause: &str) -> String {
    let Exit { report, .. } = Exit::of(exit);
    let line = report.fatal_line().or_else(|| report.stderr_tail.last().cloned());
    format!(
        "{} exited after {cause}: {}",
        exit.node,
        line.unwrap_or_else(|| format!("it {}", exit.status))
    )
}
