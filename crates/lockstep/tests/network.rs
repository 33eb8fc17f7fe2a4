//! Programs on a simulated network.

mod conformance;
mod connections;
mod container;
mod isolation;
#[cfg(test)]
mod stacks;

use std::net::Ipv4Addr;

use glomers_lockstep::Program;
use glomers_lockstep::net::Network;

use crate::support::compile;

const OWN: Ipv4Addr = Ipv4Addr::new(127, 0, 1, 1);
const OTHER: Ipv4Addr = Ipv4Addr::new(127, 0, 1, 2);

fn network() -> Network {
    Network::new(OWN, "n1").host("n1", OWN).host("n2", OTHER)
}

/// `host.c` with these arguments, on the real network.
fn plain_host(arguments: &[&str]) -> Program {
    Program::new(compile("host.c", "host", &[])).arguments(arguments)
}

/// `host.c` with these arguments, as the machine `n1`.
fn host(arguments: &[&str]) -> Program {
    plain_host(arguments).network(network())
}
