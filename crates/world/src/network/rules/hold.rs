//! Links that hold messages back.

use super::{Links, Packet, Rule};

/// Holds the messages that become due on some links. They arrive in order when the rule is removed,
/// even if the links are cut by then.
#[derive(Debug, Clone)]
pub struct Hold {
    links: Links,
    is_once: bool,
    is_spent: bool,
}

impl Hold {
    /// Holds every message on these links.
    pub fn all(links: Links) -> Self {
        Self { links, is_once: false, is_spent: false }
    }

    /// Holds only the first message that becomes due on these links.
    pub fn once(links: Links) -> Self {
        Self { is_once: true, ..Self::all(links) }
    }
}

impl Rule for Hold {
    fn name(&self) -> &'static str {
        "hold"
    }

    fn description(&self) -> String {
        let subject = if self.is_once { "the next message is" } else { "messages are" };
        format!("{subject} held {}", self.links)
    }

    fn holds(&mut self, packet: &Packet<'_>) -> bool {
        let holds = !self.is_spent && self.links.contain(packet);
        self.is_spent |= holds && self.is_once;
        holds
    }
}
