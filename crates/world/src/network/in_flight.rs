//! Storage for the messages in flight.

use super::Arrival;

/// A message in flight.
#[derive(Debug)]
pub(super) struct InFlight {
    /// The message, and the host that had its receiver's name when it was sent.
    pub(super) arrival: Arrival,
    pub(super) body: String,
    /// Whether the message has arrived already and was held back. Rules do not apply to it again.
    pub(super) has_arrived: bool,
}

/// The messages in flight. Their memory is reused, so a simulation allocates nothing per message.
#[derive(Debug, Default)]
pub(super) struct InFlightStore {
    slots: Vec<Option<InFlight>>,
    free: Vec<u32>,
    spare: Vec<String>,
}

impl InFlightStore {
    /// Keeps a message, and returns its slot.
    pub(super) fn insert(&mut self, message: InFlight) -> u32 {
        match self.free.pop() {
            Some(slot) => {
                self.slots[slot as usize] = Some(message);
                slot
            }
            None => {
                self.slots.push(Some(message));
                u32::try_from(self.slots.len() - 1)
                    .expect("four billion messages in flight exceed any memory")
            }
        }
    }

    /// The number of messages in flight.
    pub(super) fn count(&self) -> usize {
        self.slots.len() - self.free.len()
    }

    /// The message in a slot.
    pub(super) fn get(&self, slot: u32) -> &InFlight {
        self.slots[slot as usize].as_ref().expect("a slot is planned or held once, and taken once")
    }

    /// Takes a message out. Give its body back with [`recycle`](Self::recycle).
    pub(super) fn take(&mut self, slot: u32) -> InFlight {
        self.free.push(slot);
        self.slots[slot as usize].take().expect("a slot is planned or held once, and taken once")
    }

    /// A copy of a body, in the memory of an earlier one.
    pub(super) fn copy(&mut self, text: &str) -> String {
        let mut body = self.spare.pop().unwrap_or_default();
        body.push_str(text);
        body
    }

    /// Keeps the memory of a body for a later message.
    pub(super) fn recycle(&mut self, mut body: String) {
        const KEPT_BODIES: usize = 1024;
        const KEPT_BYTES: usize = 4096;
        if self.spare.len() < KEPT_BODIES && body.capacity() <= KEPT_BYTES {
            body.clear();
            self.spare.push(body);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::ids::HostIndex;

    #[test]
    fn a_taken_message_leaves_its_slot_and_memory_to_the_next() {
        let (src, dest) = (HostIndex(0), HostIndex(1));
        let arrival =
            |number| Arrival { number, src, dest, claimed_src: None, connection: None, sent: None };
        let mut store = InFlightStore::default();
        let body = store.copy("{}");
        let slot = store.insert(InFlight { arrival: arrival(1), body, has_arrived: false });
        assert_eq!(store.count(), 1);
        let taken = store.take(slot);
        assert_eq!(store.count(), 0);
        assert_eq!((taken.arrival.number, taken.body.as_str()), (1, "{}"));
        let memory = taken.body.as_ptr();
        store.recycle(taken.body);
        let body = store.copy("[]");
        assert_eq!((body.as_str(), body.as_ptr()), ("[]", memory));
        assert_eq!(store.insert(InFlight { arrival: arrival(2), body, has_arrived: false }), slot);
    }
}
