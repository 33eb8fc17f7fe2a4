//! The table of a plan's hosts, and which of them a search may remove.

use std::time::Duration;

use glomers_launcher::STATE;
use glomers_protocol::NodeId;
use glomers_world::client_name;

use crate::Plan;
use crate::cluster_file::definition::{Definition, Faults, TestOptions};
use crate::cluster_file::{ClusterFile, TEST};

/// A row of [`Plan::hosts`].
#[derive(Debug, Clone)]
pub struct PlannedHost {
    pub name: NodeId,
    pub kind: Kind,
    /// The random faults that may choose it.
    pub faults: Faults,
    /// The name of a server's role. Empty for other hosts.
    pub role: String,
    pub is_volatile: bool,
    /// Whether its role has the key `builtin`.
    pub is_built_in: bool,
    /// Whether its role has the key `state`.
    pub has_state: bool,
    /// The patterns of its role's key `state-exclude`.
    pub excluded_data: Vec<String>,
}

/// A key `operator.NAME` of a cluster file, and the hosts of its role.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct OperatorCommand {
    pub name: String,
    pub hosts: Vec<NodeId>,
}

/// What one host is. This decides how it starts, which faults it accepts, and what its exit means.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Kind {
    /// A program that speaks the protocol.
    Node,
    /// Real servers. After an exit they restart with this delay, if they have one.
    Server { restart: Option<Duration> },
    /// The program that answers messages for the server with this index.
    Client { of: usize },
    /// The launcher of a test program.
    Test,
}

impl PlannedHost {
    pub fn node(name: &NodeId) -> Self {
        Self {
            name: name.clone(),
            kind: Kind::Node,
            faults: Faults::All,
            role: String::new(),
            is_volatile: false,
            is_built_in: false,
            has_state: false,
            excluded_data: Vec::new(),
        }
    }

    /// Whether a planned fault may choose it.
    pub fn accepts(&self, fault: &str) -> bool {
        self.faults.allow(fault) && !(self.kind.is_driver() && matches!(fault, "kill" | "pause"))
    }
}

impl Kind {
    /// Whether it sends requests to the hosts under test. Faults affect only its links.
    pub fn is_driver(self) -> bool {
        matches!(self, Self::Client { .. } | Self::Test)
    }
}

/// What the hosts of a plan run, as a whole.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum HostKind {
    /// One program that speaks the protocol.
    Program,
    /// The servers of a cluster file, whose clients execute a workload.
    ServersWithClients,
    /// The servers of a cluster file, and an ordinary test program.
    ServersWithTest,
}

impl HostKind {
    /// Whether the nodes run real servers, which know nothing about messages.
    pub fn has_servers(self) -> bool {
        self != Self::Program
    }
}

impl Plan {
    /// What its hosts run.
    pub fn host_kind(&self) -> HostKind {
        match &self.cluster {
            None => HostKind::Program,
            Some(_) if self.workload == TEST && self.workload_file.is_none() => {
                HostKind::ServersWithTest
            }
            Some(_) => HostKind::ServersWithClients,
        }
    }

    /// The nodes, followed by the test or the clients of a cluster file.
    pub fn hosts(&self) -> Vec<PlannedHost> {
        let definition = self.cluster_definition();
        let role = |index| definition.map(|it| it.role_of(index));
        let faults = |index| role(index).map(|role| role.faults.clone()).unwrap_or_default();
        let nodes = self.nodes.iter().enumerate();
        let servers = nodes.clone().map(|(index, name)| PlannedHost {
            name: name.clone(),
            kind: Kind::Server { restart: role(index).and_then(|role| role.restart) },
            faults: faults(index),
            role: role(index)
                .and_then(|it| Some(it.servers.first()?.name.clone()))
                .unwrap_or_default(),
            is_volatile: role(index).is_some_and(|role| role.is_volatile),
            is_built_in: role(index).is_some_and(|role| role.is_built_in),
            has_state: role(index).is_some_and(|role| role.tasks.contains_key(STATE)),
            excluded_data: role(index).map(|role| role.excluded_data.clone()).unwrap_or_default(),
        });
        match self.host_kind() {
            HostKind::Program => self.nodes.iter().map(PlannedHost::node).collect(),
            HostKind::ServersWithTest => {
                let faults = faults(self.nodes.len());
                servers
                    .chain([PlannedHost {
                        kind: Kind::Test,
                        faults,
                        ..PlannedHost::node(&TEST.into())
                    }])
                    .collect()
            }
            HostKind::ServersWithClients => {
                let table = definition.and_then(Definition::clients);
                let served =
                    nodes.filter(|(index, _)| definition.is_none_or(|it| it.has_client(*index)));
                let clients = served.map(|(of, server)| PlannedHost {
                    kind: Kind::Client { of },
                    faults: table.map(|it| it.faults.clone()).unwrap_or_default(),
                    ..PlannedHost::node(&client_name(server))
                });
                servers.chain(clients).collect()
            }
        }
    }

    /// The operator commands of its cluster file.
    pub fn operator_commands(&self) -> Vec<OperatorCommand> {
        let roles = self.cluster_definition().into_iter().flat_map(|it| &it.roles);
        let commands = roles.flat_map(|role| {
            let hosts = self.nodes.get(role.hosts.clone()).unwrap_or_default();
            let names = role.operator.iter().map(|(name, _)| name.clone());
            names.map(|name| OperatorCommand { name, hosts: hosts.to_vec() })
        });
        commands.collect()
    }

    /// Whether its cluster file has an operator command.
    pub fn has_operator_commands(&self) -> bool {
        !self.operator_commands().is_empty()
    }

    /// Whether the operations are executions of a cluster file's test program.
    pub fn has_test(&self) -> bool {
        self.cluster.as_ref().and_then(ClusterFile::test_options).is_some()
    }

    /// Whether restarts and the last executions begin at round times, so that the runs of a search
    /// can share them. That is worth a delay only for a test with a runner.
    pub fn has_fixed_starts(&self) -> bool {
        self.test_rules.is_lenient && self.test_options().selects_cases
    }

    pub fn test_options(&self) -> TestOptions {
        self.cluster.as_ref().and_then(ClusterFile::test_options).unwrap_or_default()
    }

    /// The hosts that receive operations. Client `i` talks to number `i` modulo their count.
    pub fn endpoints(&self) -> Vec<NodeId> {
        let endpoint = |host: PlannedHost| match host.kind {
            Kind::Node | Kind::Test => Some(host.name),
            Kind::Client { of } => Some(self.nodes[of].clone()),
            Kind::Server { .. } => None,
        };
        self.hosts().into_iter().filter_map(endpoint).collect()
    }

    /// The hosts besides the nodes whose links a fault can affect: the test or the clients of a
    /// cluster file, except in version 1.
    pub fn drivers(&self) -> Vec<NodeId> {
        if self.cluster_definition().is_some_and(|it| it.nodes.is_none()) {
            return Vec::new();
        }
        self.hosts().into_iter().filter(|host| host.kind.is_driver()).map(|it| it.name).collect()
    }

    /// Whether the plan still tests the same system without the node at this index. If any node
    /// may be removed, all nodes are [endpoints](Self::endpoints).
    pub fn may_remove_node(&self, index: usize) -> bool {
        self.may_remove(&self.nodes, index)
    }

    /// The number of nodes that remain when as many as possible are removed from the end.
    pub fn min_node_count(&self) -> usize {
        let is_needed = |last: &usize| !self.may_remove(&self.nodes[..=*last], *last);
        (0..self.nodes.len()).rfind(is_needed).map_or(0, |last| last + 1)
    }

    fn may_remove(&self, nodes: &[NodeId], index: usize) -> bool {
        let Some(file) = &self.cluster else { return nodes.len() > 1 };
        // A file that names its hosts may depend on their number, and so may its programs.
        let Some(definition) = self.cluster_definition().filter(|it| it.nodes.is_none()) else {
            return false;
        };
        let mut words = file.text().split(|next: char| !next.is_ascii_alphanumeric());
        let is_mentioned = words.any(|word| word == nodes[index].as_str());
        // Overrides give the first node one role, and the other nodes another.
        let has_two_roles = definition.servers().any(|server| server.has_overrides);
        !is_mentioned && if has_two_roles { index > 0 && nodes.len() > 2 } else { nodes.len() > 1 }
    }

    #[inline]
    pub fn cluster_definition(&self) -> Option<&Definition> {
        self.cluster.as_ref()?.definition()
    }

    /// Whether it has a cluster file whose keys are unknown, as a regression test has until its
    /// file is read. What refers to those keys is checked then.
    pub(crate) fn has_unknown_cluster(&self) -> bool {
        self.cluster.is_some() && self.cluster_definition().is_none()
    }
}

/// The role of a host. Empty if there is no such host.
pub fn role<'a>(hosts: &'a [PlannedHost], name: &NodeId) -> &'a str {
    hosts.iter().find(|host| host.name == *name).map_or("", |host| &host.role)
}
