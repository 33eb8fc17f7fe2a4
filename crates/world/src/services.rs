//! The services that every node may use: hosts that answer requests, each with its own consistency
//! guarantee.
//!
//! The requests are those of Maelstrom's services (`doc/services.md`); their types, and the clients
//! that nodes use, are in [`glomers_node::services`]. No fault cuts a service off or slows it down,
//! though its links have the network's latency. Each store holds at most 64 MiB; beyond that a
//! write fails with code 11 and an explanation. Each has its own random stream.
//!
//! - `request`: requests with unusual ids, and those that cannot be answered.
//! - `key_value`: the requests of the three key-value stores, and what a store must do.
//! - `lin_kv`, `seq_kv`, `lww_kv`: the stores, one for each consistency model.
//! - `lin_tso`: the timestamp oracle.

mod key_value;
mod lin_kv;
mod lin_tso;
mod lww_kv;
mod request;
mod seq_kv;

use std::fmt;
use std::rc::Rc;

use glomers_node::NodeId;
use glomers_node::sans_io::{CoreOptions, NodeCore};
pub(crate) use request::Request;
pub(crate) use seq_kv::StaleReads;

use crate::{HostIndex, HostRole, World};

/// A service, before it is built.
pub struct Definition {
    /// The name that nodes send their requests to: `lin-kv`.
    pub name: &'static str,
    /// Its guarantee, in one sentence.
    pub doc: &'static str,
    build: fn(CoreOptions, NodeId) -> NodeCore,
}

/// Every service, in alphabetical order.
pub const ALL: &[Definition] =
    &[lin_kv::DEFINITION, lin_tso::DEFINITION, lww_kv::DEFINITION, seq_kv::DEFINITION];

impl Definition {
    /// Builds the service as an empty core, to be added to a world. All its randomness comes from
    /// the stream in `options`.
    pub fn build(&self, options: CoreOptions) -> NodeCore {
        (self.build)(options, self.name.into())
    }
}

impl fmt::Debug for Definition {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.debug_struct("Definition").field("name", &self.name).finish_non_exhaustive()
    }
}

/// The service of that name.
pub fn find(name: &str) -> Option<&'static Definition> {
    ALL.iter().find(|definition| definition.name == name)
}

impl World {
    /// Adds every service, in the order of [`ALL`]. Each uses the random stream `service/NAME`.
    ///
    /// # Panics
    /// If a host with the name of a built-in service is alive.
    pub fn add_services(&mut self) -> Vec<HostIndex> {
        self.add_services_with(false)
    }

    /// Like [`World::add_services`], but `seq-kv` can be as stale as it is allowed to be.
    pub fn add_services_with(&mut self, has_stalest_reads: bool) -> Vec<HostIndex> {
        let add = |definition: &Definition| {
            let options = CoreOptions::new(self.random(&format!("service/{}", definition.name)));
            let core = if definition.name == seq_kv::DEFINITION.name {
                let stale_reads = Rc::clone(&self.stale_reads);
                seq_kv::build(options, definition.name.into(), has_stalest_reads, stale_reads)
            } else {
                definition.build(options)
            };
            self.add_local(definition.name.into(), HostRole::Service, core)
        };
        ALL.iter().map(add).collect()
    }

    /// From now on, `seq-kv` acts on its newest state, as `lin-kv` does.
    pub fn end_stale_reads(&mut self) {
        self.stale_reads.have_ended.set(true);
    }

    /// Whether `seq-kv` has answered a request from a value that had been replaced.
    pub fn has_stale_reads(&self) -> bool {
        self.stale_reads.have_occurred.get()
    }
}
