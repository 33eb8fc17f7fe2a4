//! The machines on the network: their names and addresses, and the hosts that run on them.

use std::net::Ipv4Addr;
use std::ops::{Index, IndexMut};

use glomers_lockstep::net::{Network, ServedPorts};
use glomers_node::NodeId;

use crate::ids::HostIndex;
use crate::machine::MachineModel;

/// How many nodes can have an address.
pub const MAX_TCP_NODES: usize = 255;

const CLIENT_SUFFIX: &str = "-client";
const NODE_SUBNET: u8 = 1;
const CLIENT_SUBNET: u8 = 2;

/// The address of the node with this index: `127.0.1.index`. Its client has `127.0.2.index`.
/// `None` from [`MAX_TCP_NODES`] on.
///
/// In a [container](MachineModel::Container), the first node is `10.77.1.1` instead.
pub fn node_address(index: usize) -> Option<Ipv4Addr> {
    MachineModel::Private.address(index)
}

impl MachineModel {
    /// The address of the node with this index. `None` from [`MAX_TCP_NODES`] on.
    pub fn address(self, index: usize) -> Option<Ipv4Addr> {
        address(self, NODE_SUBNET, index)
    }
}

/// The name of the host on which a machine's client runs: `n0-client`.
pub fn client_name(node: &NodeId) -> NodeId {
    format!("{node}{CLIENT_SUFFIX}").into()
}

/// The inverse of [`client_name`]. `None` for any other name.
pub fn machine_of_client(client: &NodeId) -> Option<NodeId> {
    client.as_str().strip_suffix(CLIENT_SUFFIX).map(NodeId::from)
}

fn address(model: MachineModel, subnet: u8, index: usize) -> Option<Ipv4Addr> {
    let last = u8::try_from(index).ok().filter(|_| index < MAX_TCP_NODES)?;
    Some(match model {
        MachineModel::Container => Ipv4Addr::new(10, 77, subnet, last + 1),
        MachineModel::Private => Ipv4Addr::new(127, 0, subnet, last),
    })
}

/// An address on the network. It outlives the hosts that run on it.
#[derive(Debug)]
pub(super) struct Machine {
    pub(super) name: NodeId,
    pub(super) address: Ipv4Addr,
    is_container: bool,
    /// Whether `localhost` leads from it to the other machines.
    forwards_localhost: bool,
    /// The ports that its earlier hosts have served.
    pub(super) served_ports: ServedPorts,
    /// Whether its traffic bypasses the network's rules.
    pub(super) is_exempt: bool,
    /// The host that runs on it. Without one, the machine refuses connections.
    pub(super) host: Option<HostIndex>,
    /// Whether a kill of that host is a power failure.
    pub(super) loses_power: bool,
    /// Whether it has lost power, and so answers nothing.
    pub(super) is_off: bool,
    /// If set, nothing arrives on its connections to itself, except at these ports.
    pub(super) withholds_all_but: Option<Vec<u16>>,
}

/// Identifies a [`Machine`].
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct MachineIndex(usize);

/// One machine for each node, and one for each node's client.
#[derive(Debug)]
pub(crate) struct Machines(Vec<Machine>);

impl Machines {
    pub(super) fn new(
        nodes: &[NodeId],
        exempts_clients: bool,
        model: MachineModel,
        test: Option<&NodeId>,
    ) -> Self {
        let machine = |name: NodeId, subnet, index| {
            Some(Machine {
                forwards_localhost: test == Some(&name),
                name,
                address: address(model, subnet, index)?,
                is_container: model == MachineModel::Container,
                served_ports: ServedPorts::new(),
                is_exempt: exempts_clients && subnet == CLIENT_SUBNET,
                host: None,
                loses_power: false,
                is_off: false,
                withholds_all_but: None,
            })
        };
        let pairs = nodes.iter().enumerate().flat_map(|(index, node)| {
            [
                machine(node.clone(), NODE_SUBNET, index),
                machine(client_name(node), CLIENT_SUBNET, index),
            ]
        });
        Self(pairs.flatten().collect())
    }

    /// The network as a program on the machine of that name sees it. `None` if there is no such
    /// machine.
    pub(crate) fn network_of(&self, name: &NodeId) -> Option<Network> {
        let machine = &self[self.named(name)?];
        let mut own = Network::new(machine.address, name.as_str());
        if machine.is_container {
            own = own.container();
        }
        if machine.forwards_localhost {
            own = own.forward_localhost();
        }
        Some(
            self.0.iter().fold(own, |network, each| network.host(each.name.as_str(), each.address)),
        )
    }

    pub(super) fn indices(&self) -> impl Iterator<Item = MachineIndex> + use<> {
        (0..self.0.len()).map(MachineIndex)
    }

    pub(super) fn named(&self, name: &NodeId) -> Option<MachineIndex> {
        self.find(|machine| machine.name == *name)
    }

    pub(super) fn at(&self, address: Ipv4Addr) -> Option<MachineIndex> {
        self.find(|machine| machine.address == address)
    }

    pub(super) fn running(&self, host: HostIndex) -> Option<MachineIndex> {
        self.find(|machine| machine.host == Some(host))
    }

    fn find(&self, matches: impl Fn(&Machine) -> bool) -> Option<MachineIndex> {
        self.0.iter().position(matches).map(MachineIndex)
    }
}

impl Index<MachineIndex> for Machines {
    type Output = Machine;

    fn index(&self, index: MachineIndex) -> &Machine {
        &self.0[index.0]
    }
}

impl IndexMut<MachineIndex> for Machines {
    fn index_mut(&mut self, index: MachineIndex) -> &mut Machine {
        &mut self.0[index.0]
    }
}
