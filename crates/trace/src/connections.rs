//! Summarizes the events of each TCP connection.

use std::fmt;
use std::sync::Arc;

use glomers_world::{Connection, ConnectionEvent, ResetCause, Side};
use rustc_hash::FxHashMap;

use crate::message::Position;

/// The connections of a run, in the order in which they were opened.
#[derive(Debug, Default)]
pub struct Connections {
    summaries: Vec<ConnectionSummary>,
    /// The index of each summary, by the number of its connection.
    indices: FxHashMap<u64, usize>,
}

/// What happened to a connection.
#[derive(Debug)]
pub struct ConnectionSummary {
    /// Its hosts and ports.
    pub connection: Arc<Connection>,
    /// When its initiator called `connect`.
    pub opened: Position,
    /// When and how it first ended for either side. `None` if it outlasted the journal.
    pub ended: Option<(Position, ConnectionEnding)>,
    /// The number of bytes that the initiator and the acceptor sent.
    pub sent_bytes: [u64; 2],
    /// The start and the end of each period in which at least one direction was held.
    pub holds: Vec<(Position, Option<Position>)>,
    is_held: [bool; 2],
    is_closed: [bool; 2],
}

/// How a connection ended. Displays as a past participle: `timed out`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ConnectionEnding {
    /// Both sides closed it.
    Closed,
    /// Nothing listened on the port.
    Refused,
    /// It was reset.
    Reset(ResetCause),
    /// A side gave up.
    TimedOut,
}

impl Connections {
    /// Processes the next event of a connection, and returns the index of its summary. `None` if
    /// its [`Opened`](ConnectionEvent::Opened) event was not observed.
    pub fn observe(
        &mut self,
        at: Position,
        connection: &Arc<Connection>,
        event: ConnectionEvent,
    ) -> Option<usize> {
        if event == ConnectionEvent::Opened {
            self.indices.insert(connection.number, self.summaries.len());
            self.summaries.push(ConnectionSummary {
                connection: Arc::clone(connection),
                opened: at,
                ended: None,
                sent_bytes: [0; 2],
                holds: Vec::new(),
                is_held: [false; 2],
                is_closed: [false; 2],
            });
        }
        let index = *self.indices.get(&connection.number)?;
        self.summaries[index].observe(at, event);
        Some(index)
    }

    /// The summary of each connection so far.
    pub fn summaries(&self) -> &[ConnectionSummary] {
        &self.summaries
    }
}

impl ConnectionSummary {
    fn observe(&mut self, at: Position, event: ConnectionEvent) {
        let index = |side| usize::from(side == Side::Acceptor);
        match event {
            ConnectionEvent::Sent { from, bytes, .. } => {
                self.sent_bytes[index(from)] += u64::from(bytes);
            }
            ConnectionEvent::Held { from } => self.is_held[index(from)] = true,
            ConnectionEvent::Released { from } => self.is_held[index(from)] = false,
            ConnectionEvent::Closed { from } => {
                self.is_closed[index(from)] = true;
                // Earlier data is still on its way, and may be held.
                if self.is_closed == [true; 2] {
                    self.ended.get_or_insert((at, ConnectionEnding::Closed));
                }
            }
            ConnectionEvent::Refused => self.fail(at, ConnectionEnding::Refused),
            ConnectionEvent::Reset { cause } => self.fail(at, ConnectionEnding::Reset(cause)),
            ConnectionEvent::TimedOut { .. } => self.fail(at, ConnectionEnding::TimedOut),
            _ => {}
        }
        let is_held = self.is_held.contains(&true);
        match self.holds.last_mut() {
            Some((_, end @ None)) => *end = (!is_held).then_some(at),
            _ => self.holds.extend(is_held.then_some((at, None))),
        }
    }

    fn fail(&mut self, at: Position, ending: ConnectionEnding) {
        self.ended.get_or_insert((at, ending));
        self.is_held = [false; 2];
    }
}

impl fmt::Display for ConnectionEnding {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str(match self {
            Self::Closed => "closed",
            Self::Refused => "refused",
            Self::Reset(ResetCause::Fault) => "reset by a fault",
            Self::Reset(_) => "reset",
            Self::TimedOut => "timed out",
        })
    }
}

#[cfg(test)]
mod tests {
    use ConnectionEvent::{Closed, Held, Opened, Released, Reset, Sent};
    use Side::{Acceptor, Initiator};
    use glomers_node::Time;

    use super::*;

    /// The connections after these events of one connection, whose indices are their positions.
    fn after(events: &[ConnectionEvent]) -> Connections {
        let connection = Arc::new(Connection::new(4, ("n0".into(), 300), ("n1".into(), 80)));
        let mut connections = Connections::default();
        for (sequence, event) in (0..).zip(events) {
            let at = Position { sequence, time: Time::ZERO, world_time: Time::ZERO };
            connections.observe(at, &connection, *event);
        }
        connections
    }

    #[test]
    fn a_hold_lasts_until_both_directions_are_released_or_the_connection_fails() {
        let connections = after(&[
            Opened,
            Held { from: Initiator },
            Held { from: Acceptor },
            Released { from: Initiator },
            Released { from: Acceptor },
            Held { from: Acceptor },
            Reset { cause: ResetCause::Fault },
        ]);
        let holds = connections.summaries()[0].holds.iter();
        let holds: Vec<_> =
            holds.map(|(from, to)| (from.sequence, to.map(|to| to.sequence))).collect();
        assert_eq!(holds, [(1, Some(4)), (5, Some(6))]);
    }

    #[test]
    fn a_connection_is_closed_once_both_sides_have_closed_it() {
        let sent = Sent { from: Acceptor, bytes: 7, hash: 0 };
        let events = [Opened, sent, Closed { from: Initiator }, sent, Closed { from: Acceptor }];
        assert_eq!(after(&events[..4]).summaries()[0].ended, None);
        let connections = after(&events);
        let ConnectionSummary { ended, sent_bytes, .. } = &connections.summaries()[0];
        assert_eq!(ended.map(|(at, how)| (at.sequence, how)), Some((4, ConnectionEnding::Closed)));
        assert_eq!(*sent_bytes, [0, 14]);
        assert!(after(&events[1..]).summaries().is_empty());
    }
}
