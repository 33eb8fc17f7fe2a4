//! The requests whose connections ended or were held before a reply had arrived.

use std::collections::BTreeMap;

use glomers_node::Time;
use glomers_world::{ConnectionEvent, Side};

use crate::message::Position;

/// Follows the request in progress on each TCP connection.
#[derive(Default)]
pub struct Interruptions {
    open: BTreeMap<u64, (Position, Progress)>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Interruption {
    /// The last write of the request.
    pub request: Position,
    /// How far it had come, if a reset has discarded the data in flight.
    pub lost_at: Option<Progress>,
    at: Time,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Progress {
    Sent,
    Arrived,
    Answered,
}

impl Interruptions {
    /// Returns the interruption that an event of a connection is, if it is one.
    pub fn observe(
        &mut self,
        at: Position,
        connection: u64,
        event: ConnectionEvent,
    ) -> Option<Interruption> {
        use ConnectionEvent::{Closed, Delivered, Held, Reset, Sent, TimedOut};
        match event {
            Sent { from: Side::Initiator, .. } => {
                self.open.insert(connection, (at, Progress::Sent));
            }
            Delivered { from: Side::Initiator, .. } => {
                self.open.get_mut(&connection)?.1 = Progress::Arrived;
            }
            Sent { .. } => self.open.get_mut(&connection)?.1 = Progress::Answered,
            Delivered { .. } => {
                self.open.remove(&connection);
            }
            // A server may close the connection while its reply is in flight.
            Closed { from: Side::Acceptor }
                if self.open.get(&connection)?.1 == Progress::Answered => {}
            Closed { .. } | Held { .. } | Reset { .. } | TimedOut { .. } => {
                let (request, progress) = self.open.remove(&connection)?;
                let lost_at = matches!(event, Reset { .. }).then_some(progress);
                return Some(Interruption { request, lost_at, at: at.time });
            }
            _ => {}
        }
        None
    }
}

impl Interruption {
    /// Whether the request was in progress at this time.
    pub fn spans(&self, time: Time) -> bool {
        (self.request.time..=self.at).contains(&time)
    }
}
