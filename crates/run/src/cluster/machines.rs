//! The nodes that run the real servers of a cluster file. Their clients and the test run on hosts
//! of their own, which receive the requests and are never killed.

use std::io;
use std::time::Duration;

use glomers_plan::cluster_file::definition::SETUP;
use glomers_plan::cluster_file::varied::Assignment;
use glomers_plan::test::ALL_CASES;
use glomers_plan::{Kind, Plan};
use glomers_protocol::{Body, NodeId};
use glomers_world::{SpawnError, TcpOptions, World};
use serde::{Deserialize, Serialize};

use super::host::State;
use super::{Cluster, Hosting};
use crate::servers::{Servers, require_own_directory};

/// The random faults that can choose the test or a client. They affect only its links.
pub const LINK_FAULTS: [&str; 6] = ["asymmetric", "flaky", "one-way", "partition", "reset", "slow"];

/// With [fixed starts](Plan::has_fixed_starts), a host restarts at a multiple of this.
const RESTART_PERIOD: Duration = Duration::from_secs(1);

/// Asks a launcher to run its `setup` command.
#[derive(Serialize, Deserialize)]
struct Setup {}

impl Body for Setup {
    const TYPE: &'static str = SETUP;
}

impl Cluster {
    /// Sets up simulated TCP and real servers, if the plan has them. Call it before the first
    /// launch.
    pub(crate) fn configure(&mut self, plan: &Plan, world: &mut World) -> Result<(), SpawnError> {
        let Some(file) = &plan.cluster else {
            if plan.has_tcp() {
                world.enable_tcp(TcpOptions::new(plan.nodes.clone()));
            }
            return Ok(());
        };
        if !matches!(self.hosting, Hosting::Lockstep(_)) {
            let source = io::Error::other("only the `glomers` program can run a cluster file");
            return Err(SpawnError::System { node: plan.nodes[0].clone(), source });
        }
        let mut servers = Servers::new(file, &plan.nodes, world)?;
        servers.start_with(&plan.varied);
        servers.rollbacks.extend(plan.test_rules.rollbacks.keys().cloned());
        // Concurrent executions would restore each other's data.
        servers.rollbacks.extend((plan.concurrency > 1).then(|| ALL_CASES.to_owned()));
        let mut options = TcpOptions::new(servers.hosts.clone());
        options.exempts_clients = plan.drivers().is_empty();
        servers.enable_tcp(options, world);
        if plan.has_fixed_starts() {
            world.set_restart_period(RESTART_PERIOD);
        }
        self.real_servers = Some(servers);
        Ok(())
    }

    /// The cluster file's commands. Only a host of the kind [`Kind::Node`] has none.
    pub(crate) fn servers(&self) -> &Servers {
        self.real_servers.as_ref().expect("the plan has a cluster file")
    }

    /// Gives a host another varied value, from its next start on.
    pub(crate) fn change_value(&mut self, node: usize, change: &Assignment) {
        self.real_servers.as_mut().expect("the plan has a cluster file").change(node, change);
    }

    /// Asks a host to run its `setup` command. The launcher announces the outcome in its log.
    pub(crate) fn request_setup(&mut self, world: &mut World, node: NodeId) {
        let (host, client) = self.open_client(world);
        world.spawn(host, async move { client.send(node, &Setup {}) });
    }

    /// Starts the clients, once the servers are ready. A node without a client is then ready too.
    pub(crate) fn launch_clients(&mut self, world: &mut World) -> Result<(), SpawnError> {
        self.real_servers.iter_mut().for_each(|servers| servers.are_ready = true);
        for index in 0..self.hosts.len() {
            let client = self.client_of(index);
            let host = &mut self.hosts[index];
            match (host.kind, client, host.process) {
                (Kind::Server { .. }, Some(client), _) => self.launch(world, client)?,
                (Kind::Server { .. }, None, Some(process)) => {
                    if host.state == State::Starting {
                        host.state = State::Up;
                    }
                    self.startups.end(world, process);
                }
                _ => {}
            }
        }
        Ok(())
    }

    /// Gives the next execution of the test a launcher of its own.
    pub(crate) fn renew_test(&mut self, world: &mut World) -> Result<(), SpawnError> {
        let Hosting::Lockstep(specification) = &self.hosting else { return Ok(()) };
        let Some(index) = self.hosts.iter().position(|it| it.kind == Kind::Test) else {
            return Ok(());
        };
        let Some(host) = self.running_host(world, index) else { return Ok(()) };
        let spec = specification(&self.hosts[index].name, self.hosts[index].disk);
        require_own_directory(&self.hosts[index].name, &spec)?;
        world.renew_test_machine(host, &self.servers().prepare_host(index, spec)?)?;
        self.startups.begin(world, host);
        Ok(())
    }

    /// The indices of the hosts that get init: the nodes, and the servers that have a client.
    pub(crate) fn initialized(&self) -> Vec<usize> {
        let addressees = self.hosts.iter().enumerate().map(|(index, host)| match host.kind {
            Kind::Node => Some(index),
            Kind::Client { of } => Some(of),
            Kind::Server { .. } | Kind::Test => None,
        });
        addressees.flatten().collect()
    }

    /// The hosts that the random fault with this name may choose.
    pub(crate) fn targets(&self, fault: &str) -> Vec<NodeId> {
        let allowed =
            self.hosts.iter().filter(|host| host.is_present() && host.faults.allow(fault));
        let targets = allowed.filter(|host| !host.kind.is_driver() || LINK_FAULTS.contains(&fault));
        targets.map(|host| host.name.clone()).collect()
    }

    /// The name of the host that answers a node's messages.
    pub(crate) fn responder(&self, node: &NodeId) -> NodeId {
        let client = self.index_of(node).and_then(|index| self.client_of(index));
        client.map_or(node, |client| &self.hosts[client].name).clone()
    }

    fn client_of(&self, server: usize) -> Option<usize> {
        self.hosts.iter().position(|host| host.kind == Kind::Client { of: server })
    }
}
