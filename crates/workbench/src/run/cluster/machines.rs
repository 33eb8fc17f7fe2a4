//! The nodes that run the real servers of a cluster file. Each has a client on a host of its own,
//! which receives the node's messages and survives its kills.

use std::io;

use glomers_protocol::NodeId;
use glomers_world::{SpawnError, TcpOptions, World, client_name};

use super::{Cluster, Hosting};
use crate::plan::Plan;
use crate::run::servers::Servers;

impl Cluster {
    /// Sets up simulated TCP and real servers, if the plan has them. Call it before the first
    /// launch.
    pub(crate) fn configure(&mut self, plan: &Plan, world: &mut World) -> Result<(), SpawnError> {
        if plan.has_tcp() {
            world.enable_tcp(TcpOptions::new(plan.nodes.clone()));
        }
        let Some(file) = &plan.cluster else { return Ok(()) };
        if !matches!(self.hosting, Hosting::Lockstep(_)) {
            let source = io::Error::other("only the `glomers` program can run a cluster file");
            return Err(SpawnError::System { node: plan.nodes[0].clone(), source });
        }
        self.real_servers = Some(Servers::new(file, &plan.nodes, world)?);
        Ok(())
    }

    pub(crate) fn real_servers(&self) -> Option<&Servers> {
        self.real_servers.as_ref()
    }

    /// Starts the client of each node that runs real servers.
    pub(crate) fn launch_clients(&mut self, world: &mut World) -> Result<(), SpawnError> {
        if let (Some(servers), Hosting::Lockstep(specification)) =
            (&self.real_servers, &self.hosting)
        {
            for (index, node) in self.ids.iter().enumerate() {
                let spec = specification(&client_name(node), 0);
                let host = servers.start_client(world, index, spec)?;
                self.startups.begin(world, host);
            }
        }
        Ok(())
    }

    /// The name of the host that answers a node's messages.
    pub(crate) fn responder(&self, node: &NodeId) -> NodeId {
        if self.real_servers.is_some() { client_name(node) } else { node.clone() }
    }
}
