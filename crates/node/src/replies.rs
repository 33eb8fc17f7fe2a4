//! The requests that wait for a reply.

use std::task::Waker;

use glomers_protocol::{Header, MsgId};
use rustc_hash::FxHashMap;

use crate::incoming::{Incoming, Reply};

/// A node's pending requests, by `msg_id`.
#[derive(Default)]
pub(crate) struct Replies {
    pending: FxHashMap<u64, Pending>,
    last_msg_id: u64,
}

enum Pending {
    Waiting(Option<Waker>),
    Arrived(Reply),
}

impl Replies {
    pub(crate) fn set_first_msg_id(&mut self, first_msg_id: u64) {
        self.last_msg_id = first_msg_id.saturating_sub(1);
    }

    /// Registers a new request, and returns its id.
    pub(crate) fn open(&mut self) -> u64 {
        self.last_msg_id += 1;
        self.pending.insert(self.last_msg_id, Pending::Waiting(None));
        self.last_msg_id
    }

    /// Takes the first available reply to any of the requests. Otherwise registers `waker` for the
    /// next reply.
    pub(crate) fn take(&mut self, msg_ids: &[u64], waker: &Waker) -> Option<(u64, Reply)> {
        for msg_id in msg_ids {
            match self.pending.get_mut(msg_id) {
                Some(Pending::Arrived(_)) => {
                    let Some(Pending::Arrived(reply)) = self.pending.remove(msg_id) else {
                        return None;
                    };
                    return Some((*msg_id, reply));
                }
                Some(Pending::Waiting(waiting)) => match waiting {
                    Some(waiting) => waiting.clone_from(waker),
                    None => *waiting = Some(waker.clone()),
                },
                None => {}
            }
        }
        None
    }

    pub(crate) fn close(&mut self, msg_ids: &[u64]) {
        for msg_id in msg_ids {
            self.pending.remove(msg_id);
        }
    }

    /// Accepts a reply from the network; `false` if no request waits for it.
    pub(crate) fn arrive(&mut self, header: &Header<'_>, body: Incoming<'_>) -> bool {
        let msg_id = header.in_reply_to.as_ref().and_then(MsgId::as_u64);
        let Some(pending) = msg_id.and_then(|msg_id| self.pending.get_mut(&msg_id)) else {
            return false;
        };
        let Pending::Waiting(waker) = pending else { return false };
        let waker = waker.take();
        *pending = Pending::Arrived(Reply::new(header, body));
        if let Some(waker) = waker {
            waker.wake();
        }
        true
    }

    #[cfg(test)]
    pub(crate) fn is_empty(&self) -> bool {
        self.pending.is_empty()
    }
}
