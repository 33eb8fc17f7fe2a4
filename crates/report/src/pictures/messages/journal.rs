//! Converts the world's journal into events of the diagram.

use glomers_node::Time;
use glomers_trace::{EventKind, HostEvent, Message, Reader};
use glomers_world::HostRole;
use glomers_world::journal::Record;

use super::{Event, MAX_MESSAGES, Messages};

impl Messages {
    /// Adds the next record of a run's journal: messages and their fates, network rules, and nodes
    /// that are down or paused. The first operation sets the origin of times. Other records are
    /// ignored.
    pub fn observe_record(&mut self, record: &Record) {
        self.read(record.clone());
    }

    /// Like `observe_record`, and returns what happened, so that a record is decoded only once.
    /// `None` for a message that the diagram has no room for.
    pub fn read(&mut self, record: Record) -> Option<EventKind> {
        // In a long run, most messages are beyond the limit.
        if self.messages.len() == MAX_MESSAGES && Reader::is_sending(&record) {
            self.omitted += 1;
            return None;
        }
        let event = self.reader.read(record)?;
        let time_ns = event.position.world_time.as_ns();
        self.origin_ns = event.origin.map(Time::as_ns);
        match &event.kind {
            EventKind::Sent(message) => {
                let Message { number, src, dest, body, .. } = &**message;
                let (src, dest) = (src.as_str(), dest.as_str());
                self.observe(&Event::Sent { message: *number, time_ns, src, dest, body });
            }
            EventKind::Delivered { message, .. } => {
                self.observe(&Event::Delivered { message: message.number, time_ns });
            }
            EventKind::Dropped { message, reason, .. } | EventKind::Revoked { message, reason } => {
                let reason = &reason.to_string();
                self.observe(&Event::Dropped { message: message.number, time_ns, reason });
            }
            EventKind::RuleInstalled(rule, description) => {
                self.faults.begin(description, time_ns);
                self.rules.insert(*rule, description.clone());
            }
            EventKind::RuleRemoved(rule) => self.faults.end(&self.rules.remove(rule)?, time_ns),
            EventKind::Host(host, HostEvent::Killed | HostEvent::Exited(_)) => {
                self.faults.begin(&format!("{host} is down"), time_ns);
            }
            // A restarted node is a new host with the old name.
            EventKind::Host(host, HostEvent::Added(HostRole::Node)) => {
                self.faults.end(&format!("{host} is down"), time_ns);
            }
            EventKind::Host(host, HostEvent::Paused) => {
                self.faults.begin(&format!("{host} is paused"), time_ns);
            }
            EventKind::Host(host, HostEvent::Resumed) => {
                self.faults.end(&format!("{host} is paused"), time_ns);
            }
            _ => {}
        }
        Some(event.kind)
    }
}
