//! Message counters.

use crate::connection::ConnectionEvent;
use crate::ids::HostRole;

/// The message counts, grouped as in Maelstrom's results.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct NetworkStatistics {
    /// Every message.
    pub all: MessageCounts,
    /// Messages to or from a client.
    pub clients: MessageCounts,
    /// Messages that involve no client: between nodes, and between nodes and services.
    pub servers: MessageCounts,
}

/// How many messages of one class were sent and received. Messages to a destination that does not
/// exist are not counted.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct MessageCounts {
    /// Messages that a host handed to the network.
    pub send_count: u64,
    /// Messages that a host received; a duplicated one counts twice. Messages that a process left
    /// unread when it ended don't count.
    pub recv_count: u64,
    /// Distinct messages; one that a fault duplicated counts once.
    pub msg_count: u64,
}

impl NetworkStatistics {
    pub(crate) fn count_sent(&mut self, src: HostRole, dest: HostRole) {
        self.all.count_sent();
        self.class_of(src, dest).count_sent();
    }

    pub(crate) fn count_received(&mut self, src: HostRole, dest: HostRole) {
        self.all.recv_count += 1;
        self.class_of(src, dest).recv_count += 1;
    }

    /// Undoes `count_received`.
    pub(crate) fn uncount_received(&mut self, src: HostRole, dest: HostRole) {
        self.all.recv_count -= 1;
        self.class_of(src, dest).recv_count -= 1;
    }

    fn class_of(&mut self, src: HostRole, dest: HostRole) -> &mut MessageCounts {
        if src == HostRole::Client || dest == HostRole::Client {
            &mut self.clients
        } else {
            &mut self.servers
        }
    }
}

impl MessageCounts {
    /// Every sent message has its own number, so it also counts as distinct.
    fn count_sent(&mut self) {
        self.send_count += 1;
        self.msg_count += 1;
    }
}

/// The totals over all connections between hosts.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct ConnectionStatistics {
    /// The calls to `connect`.
    pub opened: u64,
    /// The connections that were refused.
    pub refused: u64,
    /// The connections that were reset.
    pub reset: u64,
    /// The bytes that were delivered.
    pub bytes: u64,
}

impl ConnectionStatistics {
    pub(crate) fn count(&mut self, event: ConnectionEvent) {
        match event {
            ConnectionEvent::Opened => self.opened += 1,
            ConnectionEvent::Refused => self.refused += 1,
            ConnectionEvent::Reset { .. } => self.reset += 1,
            ConnectionEvent::Delivered { bytes, .. } => self.bytes += u64::from(bytes),
            _ => {}
        }
    }
}
