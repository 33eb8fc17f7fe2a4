//! The progress and current state of a run, for a user who is waiting for it.

use std::fmt;

use glomers_check::{CompactSort, Name, Operation, OperationKind, Process};
use glomers_node::Time;
use glomers_plan::Plan;
use glomers_protocol::NodeId;
use glomers_protocol::text::{count, escape, grouped};
use glomers_run::Event;
use glomers_verdict::OperationCounts;
use glomers_workloads::assignment::Assignment;
use glomers_world::World;

/// The progress of a run.
#[derive(Debug, Clone, Copy, Default)]
pub struct Progress {
    /// The time since the first operation could start.
    pub elapsed: Time,
    /// The operations so far.
    pub operations: OperationCounts,
    /// The messages so far.
    pub messages: u64,
    /// The number of protocol violations so far.
    pub complaints: u64,
}

/// A snapshot of a run's state.
#[derive(Debug, Clone)]
pub struct Status {
    /// The progress of the run.
    pub progress: Progress,
    /// Every member of the cluster, with its state.
    pub nodes: Vec<(NodeId, NodeState)>,
    /// The operations that have begun and not ended, the oldest first.
    pub operations: Vec<OpenOperation>,
    /// The number of messages in flight.
    pub messages_in_flight: usize,
    /// The active faults, each with its start time.
    pub faults: Vec<(String, Time)>,
}

/// The state of a node.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum NodeState {
    /// It is running.
    Alive,
    /// It was paused.
    Paused,
    /// It was killed, has ended, or has not been started yet.
    Dead,
}

/// An operation that has not ended.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct OpenOperation {
    /// Its index in the history.
    pub index: u64,
    /// Its function.
    pub f: Name,
    /// The node that the client sent it to.
    pub node: NodeId,
    /// When it began.
    pub since: Time,
}

/// Follows a run, for its status.
pub(crate) struct Activity {
    assignment: Assignment,
    /// The open operation of each client: its index, function and start time.
    open: Vec<Option<(u64, Name, Time)>>,
    faults: Vec<(String, Time)>,
}

impl Activity {
    pub(crate) fn new(plan: &Plan) -> Self {
        Self {
            assignment: Assignment::new(plan),
            open: vec![None; plan.concurrency],
            faults: Vec::new(),
        }
    }

    /// Adds the next entry of the history.
    pub(crate) fn observe(&mut self, operation: &Operation) {
        self.assignment.observe(operation);
        let Process::Client(process) = operation.process else { return };
        // A process that replaces another uses the same slot.
        let thread = process as usize % self.open.len();
        self.open[thread] = (operation.kind == OperationKind::Invoke)
            .then(|| (operation.index, operation.f.clone(), Time::from_ns(operation.time_ns)));
    }

    pub(crate) fn observe_event(&mut self, event: &Event<'_>) {
        let Event::Fault { at, fault, has_begun } = event else { return };
        if *has_begun {
            self.faults.push(((*fault).to_owned(), *at));
        } else if let Some(index) = self.faults.iter().position(|(active, _)| active == fault) {
            self.faults.remove(index);
        }
    }

    /// The nodes that have clients.
    pub(crate) fn members(&self) -> &[NodeId] {
        self.assignment.members()
    }

    pub(crate) fn status(&self, world: &World, progress: Progress) -> Status {
        let state = |node: &NodeId| match world.find(node) {
            Some(host) if world.is_paused(host) => NodeState::Paused,
            Some(host) if world.is_alive(host) => NodeState::Alive,
            _ => NodeState::Dead,
        };
        let operation = |(thread, open): (usize, &Option<(u64, Name, Time)>)| {
            let (index, f, since) = open.clone()?;
            Some(OpenOperation { index, f, node: self.assignment.node(thread).clone(), since })
        };
        let mut operations: Vec<OpenOperation> =
            self.open.iter().enumerate().filter_map(operation).collect();
        operations.compact_sort_by_key(|operation| operation.index);
        Status {
            progress,
            nodes: self.members().iter().map(|node| (node.clone(), state(node))).collect(),
            operations,
            messages_in_flight: world.messages_in_flight(),
            faults: self.faults.clone(),
        }
    }
}

impl fmt::Display for Status {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        /// Operations beyond this number are only counted.
        const MAX_OPERATIONS: usize = 10;
        let now = self.progress.elapsed;
        let lasting = |since: Time| format!("{:.1} s", now.since(since.min(now)).as_secs_f64());
        writeln!(formatter, "Status after {:.1} s:", now.since(Time::ZERO).as_secs_f64())?;
        let nodes = |state| self.nodes.iter().filter(move |(_, of)| *of == state);
        write!(formatter, "  nodes       {} alive", nodes(NodeState::Alive).count())?;
        for (state, word) in [(NodeState::Paused, "paused"), (NodeState::Dead, "dead")] {
            let names: Vec<_> = nodes(state).map(|(node, _)| escape(node.as_str())).collect();
            if !names.is_empty() {
                write!(formatter, ", {} {word} ({})", names.len(), names.join(", "))?;
            }
        }
        write!(formatter, "\n  operations  {} in progress", grouped(self.operations.len() as u64))?;
        for operation in self.operations.iter().take(MAX_OPERATIONS) {
            let OpenOperation { index, f, node, since } = operation;
            let (f, node) = (escape(f), escape(node.as_str()));
            write!(formatter, "\n              {index} ({f}) on {node} for {}", lasting(*since))?;
        }
        if let more @ 1.. = self.operations.len().saturating_sub(MAX_OPERATIONS) {
            write!(formatter, "\n              and {more} more")?;
        }
        let in_flight = grouped(self.messages_in_flight as u64);
        let sent = grouped(self.progress.messages);
        write!(formatter, "\n  messages    {in_flight} in flight, {sent} so far")?;
        if self.faults.is_empty() {
            write!(formatter, "\n  faults      none")?;
        }
        for (index, (fault, since)) in self.faults.iter().enumerate() {
            let head = if index == 0 { "faults" } else { "" };
            write!(formatter, "\n  {head:<10}  {fault}, for {}", lasting(*since))?;
        }
        if self.progress.complaints > 0 {
            let errors = count(self.progress.complaints, "protocol error");
            write!(formatter, "\n  so far      {errors}")?;
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_status_lists_pending_operations_and_active_faults() {
        let plan = Plan::new("lin-kv", 1);
        let mut activity = Activity::new(&plan);
        let operation = |process, kind, index| Operation {
            index,
            time_ns: index * 1_000_000_000,
            kind,
            ..Operation::invoke(process, "read", ())
        };
        activity.observe(&operation(1, OperationKind::Invoke, 1));
        activity.observe(&operation(2, OperationKind::Invoke, 2));
        activity.observe(&operation(1, OperationKind::Ok, 3));
        let at = Time::from_ns(2_000_000_000);
        for (fault, has_begun) in
            [("pause n1", true), ("cut n1 from n2", true), ("pause n1", false)]
        {
            activity.observe_event(&Event::Fault { at, fault, has_begun });
        }
        let world = World::new(
            glomers_world::WorldOptions::new(glomers_world::ClockKind::Virtual, 1),
            glomers_world::Journal::in_memory(),
        );
        let progress = Progress {
            elapsed: Time::from_ns(5_000_000_000),
            messages: 1234,
            ..Progress::default()
        };
        let text = activity.status(&world, progress).to_string();
        let expected = "Status after 5.0 s:
  nodes       0 alive, 5 dead (n1, n2, n3, n4, n5)
  operations  1 in progress
              2 (read) on n3 for 3.0 s
  messages    0 in flight, 1,234 so far
  faults      cut n1 from n2, for 3.0 s";
        assert_eq!(text, expected);
    }
}
