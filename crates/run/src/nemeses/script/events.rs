//! The events of hosts that a fault can wait for, in a script or in an episode.

use std::rc::Rc;

use glomers_launcher::FailureStack;
use glomers_plan::script::TriggerEvent;
use glomers_protocol::{Header, NodeId, RawValue};
use glomers_wire::decoder::Decoder;
use glomers_world::{MessageEnd, MessageEvent, World};

use crate::requests::{self, Entry};

/// Something that a host has just done.
#[derive(Clone, Copy)]
pub(in crate::nemeses) enum Event<'a> {
    Message(&'a MessageEvent<'a>),
    /// It has sent a request or its reply.
    Request(&'a Entry),
    Log(&'a str),
    /// The world does not report these, so the caller counts them.
    Sync,
}

impl Event<'_> {
    /// Reports each event from now on, with its host.
    pub(in crate::nemeses) fn watch(
        world: &mut World,
        decoder: &Decoder,
        see: impl Fn(&NodeId, Event<'_>) + 'static,
    ) {
        let see_log = Rc::new(see);
        let (see_message, see_request) = (Rc::clone(&see_log), Rc::clone(&see_log));
        world.watch(move |message| {
            let node = if message.end == MessageEnd::Sent { message.src } else { message.dest };
            see_message(node, Event::Message(message));
        });
        requests::watch(world, decoder, move |entry| {
            see_request(entry.sender(), Event::Request(entry));
        });
        world.watch_logs(move |line| {
            if !FailureStack::is_line(line.text) {
                see_log(line.node, Event::Log(line.text));
            }
        });
    }

    /// Whether a trigger of its host waits for it.
    pub(in crate::nemeses) fn matches(self, awaited: &TriggerEvent) -> bool {
        match (self, awaited) {
            (Self::Message(message), TriggerEvent::Message(end, kind)) => {
                message.end == *end && self.message_type().as_ref() == Some(kind)
            }
            (Self::Request(entry), _) => entry.is_awaited(awaited),
            (Self::Log(line), TriggerEvent::Log(text)) => line.contains(text),
            (Self::Sync, TriggerEvent::Sync) => true,
            _ => false,
        }
    }

    pub(in crate::nemeses) fn message_type(self) -> Option<String> {
        let Self::Message(message) = self else { return None };
        let body = serde_json::from_str::<&RawValue>(message.body).ok()?;
        Some(Header::parse(body).ok()?.kind.to_string())
    }
}
