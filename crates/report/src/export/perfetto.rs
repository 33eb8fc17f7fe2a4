//! A trace for Perfetto, in its native format. Chrome's JSON has only microseconds, and its flows
//! can't join events of asynchronous tracks.
//!
//! - `operations` is a process with a track for each process of the history, and a slice for each
//!   operation on it.
//! - Each host is a process with a track `messages`. It has an event for each message that the host
//!   sent, received or missed; a flow joins the events of one message.
//! - `faults` is a process with a track for the actions of the nemesis, and one for what they did
//!   to the network and to hosts.

mod message;

use std::io::{self, Write};

use glomers_check::{Operation, OperationKind, Process};
use glomers_protocol::NodeId;
use glomers_store::run_directory::journal::Passes;
use glomers_trace::{Event, EventKind, HostEvent};
use glomers_world::HostRole;
use rustc_hash::FxHashMap;

use self::message::{EventType, Message, field};
use super::{MAX_TEXT, kind_of, shown};

/// All packets belong to one sequence.
const SEQUENCE: u64 = 1;
/// The maximum length of a slice's name, in characters.
const MAX_NAME: usize = 100;

pub(super) fn write(journal: &Passes<'_>, out: &mut impl Write) -> io::Result<()> {
    let mut writer = Writer::new(out)?;
    journal.events().try_for_each(|event| writer.observe(&event))
}

/// A track, by its number in the trace.
type Track = u64;

struct Writer<'a, W> {
    out: &'a mut W,
    /// How many tracks and processes there are.
    tracks: Track,
    processes: u64,
    /// The tracks of each host: its messages, and what else happens to it.
    hosts: FxHashMap<NodeId, [Track; 2]>,
    /// The process of all operations, and its tracks.
    operations: Track,
    of_process: FxHashMap<Process, Track>,
    is_open: FxHashMap<Process, bool>,
    faults: Lanes,
}

/// Tracks with the same name, for faults that may overlap. Each fault has a track to itself while
/// it lasts.
struct Lanes {
    parent: Track,
    lanes: Vec<(Track, Option<String>)>,
}

impl<'a, W: Write> Writer<'a, W> {
    fn new(out: &'a mut W) -> io::Result<Self> {
        let mut writer = Self {
            out,
            tracks: 0,
            processes: 0,
            hosts: FxHashMap::default(),
            operations: 0,
            of_process: FxHashMap::default(),
            is_open: FxHashMap::default(),
            faults: Lanes { parent: 0, lanes: Vec::new() },
        };
        writer.operations = writer.process("operations")?;
        writer.faults.parent = writer.process("faults")?;
        let nemesis = writer.track("nemesis", writer.faults.parent)?;
        writer.of_process.insert(Process::Nemesis, nemesis);
        Ok(writer)
    }

    fn observe(&mut self, event: &Event) -> io::Result<()> {
        let time_ns = event.position.world_time.as_ns();
        let name = |host: &NodeId| shown(host.as_str(), MAX_NAME);
        match &event.kind {
            EventKind::Sent(sent) => {
                let title = format!("{} to {}", kind_of(sent), name(&sent.dest));
                let body = text("body", &shown(&sent.body, MAX_TEXT));
                self.message_event(time_ns, &sent.src, "sent", &title, sent.number, &[body])
            }
            EventKind::Delivered { message, .. } => {
                let title = format!("{} from {}", kind_of(message), name(&message.src));
                self.message_event(time_ns, &message.dest, "received", &title, message.number, &[])
            }
            EventKind::Dropped { message, reason, .. } | EventKind::Revoked { message, reason } => {
                let title = format!("{} to {} lost", kind_of(message), name(&message.dest));
                // A receiver that does not exist has no track.
                let exists = self.hosts.contains_key(&message.dest);
                let host = if exists { &message.dest } else { &message.src };
                let reason = text("reason", &shown(&reason.to_string(), MAX_TEXT));
                self.message_event(time_ns, host, "lost", &title, message.number, &[reason])
            }
            EventKind::RuleInstalled(rule, description) => {
                self.fault_begins(time_ns, &format!("rule {rule}"), description)
            }
            EventKind::RuleRemoved(rule) => self.fault_ends(time_ns, &format!("rule {rule}")),
            EventKind::Host(host, event) => self.host_event(time_ns, host, event),
            EventKind::Operation(operation) => self.operation(time_ns, operation),
            _ => Ok(()),
        }
    }

    fn host_event(&mut self, time_ns: u64, host: &NodeId, what: &HostEvent) -> io::Result<()> {
        let (down, paused) = (format!("{host} is down"), format!("{host} is paused"));
        match what {
            HostEvent::Added(role) => {
                let role = match role {
                    HostRole::Node => "",
                    HostRole::Client => " (client)",
                    HostRole::Service => " (service)",
                };
                self.host(host, role)?;
                self.fault_ends(time_ns, &down)
            }
            HostEvent::Killed => self.fault_begins(time_ns, &down, &down),
            HostEvent::Exited(status) => {
                self.fault_begins(time_ns, &down, &format!("{host} {status}"))
            }
            HostEvent::Paused => self.fault_begins(time_ns, &paused, &paused),
            HostEvent::Resumed => self.fault_ends(time_ns, &paused),
            _ => {
                let Some(sentence) = what.text() else { return Ok(()) };
                let [_, track] = self.host(host, "")?;
                let event =
                    event(EventType::Instant, track, what.name(), &shown(sentence, MAX_NAME));
                self.event(time_ns, &annotated(event, &[text("text", &shown(sentence, MAX_TEXT))]))
            }
        }
    }

    /// A slice from the operation's beginning to its end. One that has no end stays open.
    fn operation(&mut self, time_ns: u64, operation: &Operation) -> io::Result<()> {
        let process = operation.process;
        let track = match self.of_process.get(&process) {
            Some(track) => *track,
            None => {
                let track = self.track(&format!("process {process}"), self.operations)?;
                self.of_process.insert(process, track);
                track
            }
        };
        let is_open = self.is_open.entry(process).or_default();
        // The nemesis has no invocations: its first entry begins an action, and the next ends it.
        let begins = operation.is_invoke() || process == Process::Nemesis && !*is_open;
        let ends = !begins && *is_open;
        *is_open = begins;
        let value = shown(&operation.value.to_string(), MAX_TEXT);
        let index = number("index", operation.index);
        if begins {
            let category = if process == Process::Nemesis { "nemesis" } else { "operation" };
            let event =
                event(EventType::SliceBegin, track, category, &shown(&operation.f, MAX_NAME));
            return self.event(time_ns, &annotated(event, &[index, text("value", &value)]));
        }
        if !ends {
            return Ok(());
        }
        let mut annotations = vec![text("outcome", operation.kind.name())];
        if operation.kind == OperationKind::Ok || process == Process::Nemesis {
            annotations.push(text("result", &value));
        }
        let error = operation.error.as_ref().map(|error| shown(&error.to_string(), MAX_TEXT));
        annotations.extend(error.map(|error| text("error", &error)));
        self.event(time_ns, &annotated(end(track), &annotations))
    }

    /// Writes one event of a message on the track of a host.
    fn message_event(
        &mut self,
        time_ns: u64,
        host: &NodeId,
        category: &str,
        name: &str,
        message: u64,
        annotations: &[Message],
    ) -> io::Result<()> {
        let [track, _] = self.host(host, "")?;
        // Flow id 0 means no flow.
        let event =
            event(EventType::Instant, track, category, name).fixed(field::EVENT_FLOW, message + 1);
        self.event(
            time_ns,
            &annotated(annotated(event, &[number("message", message)]), annotations),
        )
    }

    fn fault_begins(&mut self, time_ns: u64, key: &str, name: &str) -> io::Result<()> {
        let free = self.faults.lanes.iter().position(|(_, fault)| fault.is_none());
        let lane = match free {
            Some(lane) => lane,
            None => {
                let track = self.track("network and hosts", self.faults.parent)?;
                self.faults.lanes.push((track, None));
                self.faults.lanes.len() - 1
            }
        };
        let (track, fault) = &mut self.faults.lanes[lane];
        *fault = Some(key.to_owned());
        let event = event(EventType::SliceBegin, *track, "fault", &shown(name, MAX_NAME));
        self.event(time_ns, &annotated(event, &[text("text", &shown(name, MAX_TEXT))]))
    }

    fn fault_ends(&mut self, time_ns: u64, key: &str) -> io::Result<()> {
        // A node that is killed after it has exited has two open slices.
        while let Some((track, fault)) =
            self.faults.lanes.iter_mut().find(|(_, fault)| fault.as_deref() == Some(key))
        {
            *fault = None;
            let end = end(*track);
            self.event(time_ns, &end)?;
        }
        Ok(())
    }

    /// The tracks of a host, which is a process of the trace.
    fn host(&mut self, name: &NodeId, role: &str) -> io::Result<[Track; 2]> {
        if let Some(tracks) = self.hosts.get(name) {
            return Ok(*tracks);
        }
        let process = self.process(&format!("{}{role}", shown(name.as_str(), MAX_NAME)))?;
        let tracks = [self.track("messages", process)?, self.track("protocol", process)?];
        self.hosts.insert(name.clone(), tracks);
        Ok(tracks)
    }

    fn process(&mut self, name: &str) -> io::Result<Track> {
        self.processes += 1;
        let process = Message::default().number(field::PROCESS_PID, self.processes);
        let process = process.text(field::PROCESS_NAME, name);
        self.describe(Message::default().message(field::TRACK_PROCESS, &process))
    }

    fn track(&mut self, name: &str, parent: Track) -> io::Result<Track> {
        self.describe(
            Message::default().text(field::TRACK_NAME, name).number(field::TRACK_PARENT, parent),
        )
    }

    fn describe(&mut self, track: Message) -> io::Result<Track> {
        self.tracks += 1;
        let track = track.number(field::TRACK_UUID, self.tracks);
        self.packet(Message::default().message(field::PACKET_TRACK, &track))?;
        Ok(self.tracks)
    }

    fn event(&mut self, time_ns: u64, event: &Message) -> io::Result<()> {
        let packet = Message::default().number(field::PACKET_TIMESTAMP, time_ns);
        self.packet(packet.message(field::PACKET_EVENT, event))
    }

    fn packet(&mut self, packet: Message) -> io::Result<()> {
        let packet = packet.number(field::PACKET_SEQUENCE, SEQUENCE);
        // Concatenated one-packet traces form a single trace.
        self.out.write_all(Message::default().message(field::TRACE_PACKET, &packet).as_bytes())
    }
}

fn event(kind: EventType, track: Track, category: &str, name: &str) -> Message {
    typed(kind, track).text(field::EVENT_CATEGORY, category).text(field::EVENT_NAME, name)
}

/// The end of the last slice that is open on a track.
fn end(track: Track) -> Message {
    typed(EventType::SliceEnd, track)
}

fn typed(kind: EventType, track: Track) -> Message {
    Message::default().number(field::EVENT_TYPE, kind as u64).number(field::EVENT_TRACK, track)
}

fn annotated(event: Message, annotations: &[Message]) -> Message {
    annotations
        .iter()
        .fold(event, |event, annotation| event.message(field::EVENT_ANNOTATION, annotation))
}

fn text(name: &str, value: &str) -> Message {
    Message::default().text(field::ANNOTATION_NAME, name).text(field::ANNOTATION_STRING, value)
}

fn number(name: &str, value: u64) -> Message {
    Message::default().text(field::ANNOTATION_NAME, name).number(field::ANNOTATION_UINT, value)
}
