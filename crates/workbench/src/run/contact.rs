//! Whether the test program of a cluster file reaches a server.

use std::cell::Cell;
use std::rc::Rc;

use glomers_protocol::NodeId;
use glomers_world::{ConnectionEvent, DatagramEvent, World};

use crate::plan::{Kind, Plan};

/// Whether a connection or a datagram has linked the test to another host.
pub(super) struct Contact(Rc<Cell<bool>>);

impl Contact {
    /// Watches the traffic from now on. `None` if the plan has no test.
    pub(super) fn watch(plan: &Plan, world: &mut World) -> Option<Self> {
        let test = plan.hosts().into_iter().find(|host| host.kind == Kind::Test)?.name;
        let is_made = Rc::new(Cell::new(false));
        let contact = Self(Rc::clone(&is_made));
        let on_connection = move |one: &NodeId, other: &NodeId| {
            is_made.set(is_made.get() || (*one == test) != (*other == test));
        };
        let on_datagram = on_connection.clone();
        world.watch_connections(move |_, connection, event| {
            if *event == ConnectionEvent::Established {
                on_connection(&connection.initiator, &connection.acceptor);
            }
        });
        world.watch_datagrams(move |_, datagram, event| {
            if *event == DatagramEvent::Delivered {
                on_datagram(&datagram.src, &datagram.dest);
            }
        });
        Some(contact)
    }

    pub(super) fn is_made(&self) -> bool {
        self.0.get()
    }
}
