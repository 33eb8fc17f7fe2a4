//! Checks the statements of a script against their plan, whether they are parsed or constructed.

use std::time::Duration;

use glomers_protocol::NodeId;
use glomers_text::span::Span;
use glomers_world::services;

use super::fault::Fault;
use super::statement::{Start, Statement};
use crate::cluster_file::varied::Rollout;
use crate::document::Mistake;
use crate::{OperatorCommand, Plan};

/// What the next statement may say, given the plan and the statements before it.
pub(super) struct Context {
    /// The nodes that exist at this point of the script.
    pub(super) nodes: Vec<NodeId>,
    /// The test or the clients of a cluster file. Only triggers and faults of links may name them.
    pub(super) drivers: Vec<NodeId>,
    /// The operator commands, if they are known.
    pub(super) commands: Option<Vec<OperatorCommand>>,
    /// The varied values of the hosts, if they are known.
    rollout: Option<Rollout>,
    /// The time and the line of the last statement that starts with `at`.
    latest: Option<(Duration, usize)>,
}

impl Context {
    /// The start of a plan's script.
    pub(super) fn of(plan: &Plan) -> Self {
        let mut context = Self::of_hosts(plan.nodes.clone(), plan.drivers());
        if !plan.has_unknown_cluster() {
            context.commands = Some(plan.operator_commands());
            context.rollout = Some(Rollout::of(plan));
        }
        context
    }

    /// A context that allows any operator command, and any change of a varied value.
    pub(super) fn of_hosts(nodes: Vec<NodeId>, drivers: Vec<NodeId>) -> Self {
        Self { nodes, drivers, commands: None, rollout: None, latest: None }
    }

    /// Checks what an edit of a script or its plan can break. Each statement counts as one line.
    pub(super) fn check(mut self, statements: &[Statement]) -> Result<(), Mistake> {
        let joining = statements.iter().filter_map(|statement| match &statement.fault {
            Some(Fault::Join(node)) => Some(node),
            _ => None,
        });
        let joining = Vec::from_iter(joining);

        for (line, statement) in (1..).zip(statements) {
            let mistake = |problem| Mistake { line, column: 1, problem };
            if let Some(host) = self.unknown_host(statement, &joining) {
                let expected = known_nodes(&self.nodes);
                return Err(mistake(format!("expected {expected}, found {:?}", host.as_str())));
            }
            self.advance(statement, line).map_err(mistake)?;
        }
        Ok(())
    }

    /// Moves past a statement.
    ///
    /// # Errors
    /// Why it can't follow the earlier ones.
    pub(super) fn advance(&mut self, statement: &Statement, line: usize) -> Result<(), String> {
        if let Start::At(time) = statement.start {
            if let Some((earlier, earlier_line)) = self.latest
                && time < earlier
            {
                return Err(format!(
                    "{} is before {} of line {earlier_line}; list the statements in order of time",
                    Span(time),
                    Span(earlier)
                ));
            }
            self.latest = Some((time, line));
        }
        if let Some(Fault::Join(node)) = &statement.fault {
            self.nodes.push(node.clone());
        }
        if let Some(Fault::Deploy(hosts, Some(change))) = &statement.fault {
            // Whether a change is allowed depends on those before it.
            if !matches!(statement.start, Start::At(_)) {
                return Err("a deploy that changes a value needs `at` as its start".to_owned());
            }
            if let Some(rollout) = &mut self.rollout {
                hosts.iter().try_for_each(|host| rollout.change(host, change))?;
            }
        }
        Ok(())
    }

    /// A host that the statement names, but may not. The parser checks that word by word.
    fn unknown_host<'a>(
        &self,
        statement: &'a Statement,
        joining: &[&NodeId],
    ) -> Option<&'a NodeId> {
        // A `when` statement may fire after statements that follow it in the script.
        let (of_trigger, joining) = match &statement.start {
            Start::At(_) => (Vec::new(), &[][..]),
            Start::When { trigger, .. } => (trigger.hosts().to_vec(), joining),
        };
        let is_node = |host: &NodeId| self.nodes.contains(host) || joining.contains(&host);
        let is_host = |host: &NodeId| is_node(host) || self.drivers.contains(host);
        if let Some(host) = of_trigger.into_iter().find(|host| !is_host(host)) {
            return Some(host);
        }

        let fault = statement.fault.as_ref()?;
        let is_allowed = |host: &NodeId| match fault {
            Fault::Join(_) => true,
            Fault::OneMessage { .. } => is_host(host) || services::find(host.as_str()).is_some(),
            Fault::Cut(_)
            | Fault::Flaky { .. }
            | Fault::Slow { .. }
            | Fault::Delay { .. }
            | Fault::Hold { .. }
            | Fault::Reset { .. } => is_host(host),
            _ => is_node(host),
        };
        fault.hosts().into_iter().find(|host| !is_allowed(host))
    }
}

/// What is expected instead of an unknown host: `a node of this run (n0, n1)`.
pub(super) fn known_nodes(nodes: &[NodeId]) -> String {
    let known: Vec<&str> = nodes.iter().take(10).map(NodeId::as_str).collect();
    let more = if nodes.len() > known.len() { ", …" } else { "" };
    format!("a node of this run ({}{more})", known.join(", "))
}
