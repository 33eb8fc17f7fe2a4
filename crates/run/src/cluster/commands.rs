//! Executes the operator commands of a cluster file. A host's launcher runs them beside its
//! servers, and announces the outcome in its log.

use std::time::Duration;

use glomers_node::Time;
use glomers_plan::cluster_file::definition::operator_task;
use glomers_protocol::NodeId;
use glomers_world::World;

use super::Cluster;
use crate::account::{CommandFailure, CommandTally};

/// How many of a failed command's last lines are kept.
const KEPT_LINES: usize = 5;

pub(super) struct Execution {
    node: usize,
    command: String,
    /// How many times its host had been started.
    starts: u64,
    began: Time,
    /// Its outcome and its duration, once it has ended.
    end: Option<(CommandOutcome, Duration)>,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum CommandOutcome {
    Succeeded,
    /// With the end of its output.
    Failed(Vec<String>),
    /// Its host was killed, or has exited.
    Interrupted,
}

impl Cluster {
    /// Starts a command, unless its host is down or still executes it. Returns whether it did.
    pub(crate) fn run_command(&mut self, world: &mut World, node: &NodeId, command: &str) -> bool {
        let index = self.index_of(node).filter(|_| !self.is_executing(node, command));
        let Some((node, host)) = index.and_then(|it| Some((it, self.running_host(world, it)?)))
        else {
            return false;
        };
        self.servers().start_task(world, host, &operator_task(command));
        let (command, starts) = (command.to_owned(), self.hosts[node].starts);
        self.executions.push(Execution { node, command, starts, began: world.now(), end: None });
        true
    }

    /// Records the executions that have ended.
    pub(crate) fn observe_commands(&mut self, world: &World) {
        let mut executions = std::mem::take(&mut self.executions);
        for execution in executions.iter_mut().filter(|it| it.end.is_none()) {
            let duration = world.now().since(execution.began);
            execution.end = self.outcome_of(execution, world).map(|outcome| (outcome, duration));
        }
        self.executions = executions;
    }

    fn outcome_of(&self, execution: &Execution, world: &World) -> Option<CommandOutcome> {
        let host = &self.hosts[execution.node];
        if host.starts != execution.starts {
            return Some(CommandOutcome::Interrupted);
        }
        match self.servers().task_result(&host.name, &operator_task(&execution.command)) {
            Some(Ok(())) => Some(CommandOutcome::Succeeded),
            Some(Err(mut lines)) => Some(CommandOutcome::Failed(
                lines.split_off(lines.len().saturating_sub(KEPT_LINES)),
            )),
            None => {
                (!self.is_running(world, execution.node)).then_some(CommandOutcome::Interrupted)
            }
        }
    }

    pub(crate) fn is_executing(&self, node: &NodeId, command: &str) -> bool {
        self.latest_execution(node, command).is_some_and(|it| it.end.is_none())
    }

    /// The outcome of a host's latest execution of a command, if that has ended.
    pub(crate) fn command_outcome(&self, node: &NodeId, command: &str) -> Option<&CommandOutcome> {
        Some(&self.latest_execution(node, command)?.end.as_ref()?.0)
    }

    fn latest_execution(&self, node: &NodeId, command: &str) -> Option<&Execution> {
        self.executions
            .iter()
            .rfind(|it| it.command == command && self.hosts[it.node].name == *node)
    }

    /// How long a command takes if no fault delays it: its quickest success, or else its quickest
    /// failure.
    pub(crate) fn command_duration(&self, command: &str) -> Option<Duration> {
        let executions = self.executions.iter().filter(|it| it.command == command);
        let ends = executions.filter_map(|it| it.end.as_ref());
        let ends = ends.filter(|(outcome, _)| *outcome != CommandOutcome::Interrupted);
        let ends =
            ends.map(|(outcome, duration)| (*outcome != CommandOutcome::Succeeded, *duration));
        ends.min().map(|(_, duration)| duration)
    }

    /// What became of each command that was started.
    pub(crate) fn command_tallies(&mut self, world: &World) -> Vec<CommandTally> {
        self.observe_commands(world);
        let tally = |Execution { node, command, end, .. }: &Execution| CommandTally {
            name: command.clone(),
            executions: 1,
            successes: u64::from(matches!(end, Some((CommandOutcome::Succeeded, _)))),
            failure: match end {
                Some((CommandOutcome::Failed(output), _)) => Some(CommandFailure {
                    node: self.hosts[*node].name.clone(),
                    output: output.clone(),
                }),
                _ => None,
            },
        };
        CommandTally::sum(self.executions.iter().map(tally))
    }
}
