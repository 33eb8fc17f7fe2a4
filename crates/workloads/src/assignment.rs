//! Which node each client talks to, as nodes join and leave. It follows from the history, so a
//! reader of the history can derive it too.

use glomers_check::{Operation, Process, Value};
use glomers_plan::Plan;
use glomers_protocol::NodeId;

/// The history's keyword for a node that has become a member. The node gets clients.
pub const JOINED: &str = "joined";
/// The history's keyword for a node that was asked to leave. Its clients move to other nodes.
pub const LEAVING: &str = "leaving";

/// The node of each thread's client.
#[derive(Debug, Clone)]
pub struct Assignment {
    members: Vec<NodeId>,
    by_thread: Vec<NodeId>,
    /// Whether a change of membership has moved clients.
    has_moved: bool,
}

impl Assignment {
    /// The initial assignment: threads go to the nodes round-robin.
    pub fn new(plan: &Plan) -> Self {
        let members = plan.endpoints();
        let by_thread = members.iter().cycle().take(plan.concurrency).cloned().collect();
        Self { members, by_thread, has_moved: false }
    }

    /// The nodes that have clients.
    pub fn members(&self) -> &[NodeId] {
        &self.members
    }

    /// The node to which a thread's client talks from now on.
    pub fn node(&self, thread: usize) -> &NodeId {
        &self.by_thread[thread]
    }

    /// The node to which a client sent all its requests so far, by its process number. `None` once
    /// clients have moved between nodes.
    pub fn node_of(&self, process: u64) -> Option<&NodeId> {
        let thread = process.checked_rem(self.by_thread.len() as u64)?;
        (!self.has_moved).then(|| self.node(thread as usize))
    }

    /// Processes the next entry of the history. Returns whether clients have to move.
    pub fn observe(&mut self, operation: &Operation) -> bool {
        let (Process::Nemesis, Value::Map(nodes)) = (operation.process, &operation.value) else {
            return false;
        };
        let mut has_changed = false;
        for (node, what) in nodes {
            let node = match node {
                Value::String(name) => NodeId::from(&**name),
                _ => continue,
            };
            match what.as_keyword() {
                Some(JOINED) => self.add(node),
                Some(LEAVING) => self.remove(&node),
                _ => continue,
            }
            has_changed = true;
        }
        self.has_moved |= has_changed;
        has_changed
    }

    /// Moves a fair share of the clients, at least one, from the busiest members to a new member.
    fn add(&mut self, node: NodeId) {
        if self.members.contains(&node) {
            return;
        }
        let share = (self.by_thread.len() / (self.members.len() + 1)).max(1);
        for _ in 0..share {
            let Some(busiest) = self.members.iter().max_by_key(|member| self.load(member)).cloned()
            else {
                break;
            };
            if let Some(moved) = self.by_thread.iter_mut().rev().find(|target| **target == busiest)
            {
                *moved = node.clone();
            }
        }
        self.members.push(node);
    }

    /// Moves the clients of a leaving node to the least busy members. The last member keeps its
    /// clients.
    fn remove(&mut self, node: &NodeId) {
        if self.members.iter().all(|member| member == node) {
            return;
        }
        self.members.retain(|member| member != node);
        for thread in 0..self.by_thread.len() {
            if self.by_thread[thread] == *node
                && let Some(idlest) = self.members.iter().min_by_key(|member| self.load(member))
            {
                self.by_thread[thread] = idlest.clone();
            }
        }
    }

    fn load(&self, node: &NodeId) -> usize {
        self.by_thread.iter().filter(|target| *target == node).count()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn nodes(assignment: &Assignment) -> String {
        assignment.by_thread.iter().map(NodeId::as_str).collect::<Vec<_>>().join(" ")
    }

    fn after(assignment: &mut Assignment, node: &str, word: &'static str) -> String {
        let done = Value::Map([(Value::from(node), Value::keyword(word))].into_iter().collect());
        assignment.observe(&Operation::nemesis("start-membership", done));
        nodes(assignment)
    }

    #[test]
    fn only_the_necessary_clients_move_when_members_change() {
        let mut plan = Plan::new("echo", 0);
        (plan.nodes, plan.concurrency) = (glomers_plan::numbered_nodes(3), 6);
        let mut assignment = Assignment::new(&plan);
        assert_eq!(nodes(&assignment), "n0 n1 n2 n0 n1 n2");
        assert_eq!(after(&mut assignment, "n3", "joining"), "n0 n1 n2 n0 n1 n2");
        assert_eq!(after(&mut assignment, "n3", JOINED), "n0 n1 n2 n0 n1 n3");
        assert_eq!(Assignment::new(&plan).node_of(7), Some(&NodeId::from("n1")));
        assert_eq!(assignment.node_of(7), None);
        assert_eq!(after(&mut assignment, "n0", LEAVING), "n2 n1 n2 n3 n1 n3");
        for node in ["n1", "n2", "n3"] {
            after(&mut assignment, node, LEAVING);
        }
        assert_eq!(nodes(&assignment), "n3 n3 n3 n3 n3 n3", "the last member keeps the clients");
    }

    #[test]
    fn a_new_member_gets_a_client_where_there_are_few() {
        let mut plan = Plan::new("echo", 0);
        (plan.nodes, plan.concurrency) = (glomers_plan::numbered_nodes(3), 3);
        assert_eq!(after(&mut Assignment::new(&plan), "n3", JOINED), "n0 n1 n3");
    }
}
