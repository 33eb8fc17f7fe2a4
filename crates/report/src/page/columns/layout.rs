//! Encodes the columns: in the format that the server sends, and in a compact one for the
//! single-file page.
//!
//! The server's format is little-endian, so a browser reads a million messages without parsing:
//!
//! | bytes | content |
//! |---|---|
//! | 4 | `GLMP` |
//! | 4 | the length of the head, which ends at a multiple of 8 |
//! | head | [`Head`] as JSON, padded with spaces |
//! | 8 per row | messages: time sent, time ended (NaN if in flight), number |
//! | 8 per row | operations: time invoked, time completed |
//! | 4 per row | messages: order sent, order ended |
//! | 4 per row | operations: index, index of the completion, process (-1 for the nemesis) |
//! | 2 per row | messages: type, sender, receiver, as indices into the head's names |
//! | 2 per row | operations: function, likewise |
//! | 1 per row | messages: fate (0 in flight, 1 delivered, from 2 the reason for a drop) |
//! | 1 per row | operations: outcome (0 open, 1 ok, 2 fail, 3 info) |
//!
//! Times are nanoseconds on the history's clock, so the start of the nodes is negative. A message
//! has one row for each copy, in the order of sending. So does each write to a TCP connection; its
//! number is the index of the connection in the head.

use glomers_trace::{ConnectionSummary, Position};
use glomers_world::Side;
use serde::Serialize;

use super::{Bar, Columns, Event, IN_FLIGHT, Message, NEVER, Omitted, to_u16, to_u32};

/// What the page reads before the columns.
#[derive(Serialize)]
struct Head<'a> {
    version: u32,
    /// When the journal begins and ends, counted from when the first operation could start.
    start_ns: i64,
    end_ns: i64,
    hosts: Vec<Host<'a>>,
    kinds: &'a [String],
    functions: &'a [String],
    reasons: &'a [String],
    messages: usize,
    operations: usize,
    events: Vec<EventShown<'a>>,
    omitted: &'a Omitted,
    trouble: Option<&'a str>,
    /// The time ranges whose messages are included, in nanoseconds; empty if all are.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    kept: Vec<[i64; 2]>,
    /// The time, order, host and JSON text of each published state.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    states: Vec<(i64, u32, u16, Option<&'a str>)>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    connections: Vec<Connection>,
    /// If sockets were used, the size of each row that is a write or a datagram, and 0 for a
    /// message.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    sizes: Vec<u32>,
}

#[derive(Serialize)]
struct Host<'a> {
    name: &'a str,
    role: &'static str,
    /// For a client program, its server.
    #[serde(skip_serializing_if = "Option::is_none")]
    node: Option<u16>,
}

#[derive(Serialize)]
struct Connection {
    /// The initiator and the acceptor, and the bytes that each sent.
    hosts: [u16; 2],
    bytes: [u64; 2],
    port: u16,
    opened_ns: i64,
    ended_ns: Option<i64>,
    ending: Option<String>,
    holds: Vec<(i64, Option<i64>)>,
}

#[derive(Serialize)]
struct EventShown<'a> {
    time_ns: i64,
    #[serde(flatten)]
    event: &'a Event,
}

impl Columns {
    /// Converts a time of the journal to the page's time.
    fn shown(&self, time_ns: u64) -> i64 {
        (time_ns as i64).wrapping_sub(self.origin_ns.unwrap_or_default() as i64)
    }

    /// The bytes of `/data/RUN`: the head as JSON, then the columns, wide ones first.
    #[cfg_attr(not(unix), expect(dead_code, reason = "only Unix has the server"))]
    pub(crate) fn encode(&self) -> Vec<u8> {
        let mut out = self.head();
        let (messages, bars) = (&self.messages, &self.operations);
        out.reserve(39 * messages.len() + 31 * bars.len());
        let time = |time_ns: u64, has_come: bool| {
            (if has_come { self.shown(time_ns) as f64 } else { f64::NAN }).to_le_bytes()
        };
        write(&mut out, messages, |row| time(row.sent_ns, true));
        write(&mut out, messages, |row| time(row.end_ns, row.fate != IN_FLIGHT));
        write(&mut out, messages, |row| (row.number as f64).to_le_bytes());
        write(&mut out, bars, |bar| time(bar.start_ns, true));
        write(&mut out, bars, |bar| time(bar.end_ns, bar.end_index != NEVER));
        write(&mut out, messages, |row| row.sent_order.to_le_bytes());
        write(&mut out, messages, |row| row.end_order.to_le_bytes());
        write(&mut out, bars, |bar| bar.index.to_le_bytes());
        write(&mut out, bars, |bar| bar.end_index.to_le_bytes());
        write(&mut out, bars, |bar| bar.process.to_le_bytes());
        write(&mut out, messages, |row| row.kind.to_le_bytes());
        write(&mut out, messages, |row| row.src.to_le_bytes());
        write(&mut out, messages, |row| row.dest.to_le_bytes());
        write(&mut out, bars, |bar| bar.function.to_le_bytes());
        write(&mut out, messages, |row| [row.fate]);
        write(&mut out, bars, |bar| [bar.outcome]);
        out
    }

    /// The bytes before the columns: the name of the format, a length, and the head as JSON.
    fn head(&self) -> Vec<u8> {
        let role = |number| self.roles.get(&to_u16(number)).copied().unwrap_or("unknown");
        let server = |number| {
            let mut programs = self.client_programs.iter();
            programs.find(|(_, program)| usize::from(**program) == number).map(|(node, _)| *node)
        };
        let hosts = self.hosts.names.iter().enumerate();
        let states = self.states.all.iter();
        let connections = self.tcp.connections.summaries();
        let has_sockets = !connections.is_empty() || !self.datagram_rows.is_empty();
        let sizes = self.messages.iter().map(|row| row.bytes);
        let head = Head {
            version: 1,
            start_ns: self.shown(0),
            end_ns: self.shown(self.end_ns),
            hosts: hosts
                .map(|(number, name)| Host { name, role: role(number), node: server(number) })
                .collect(),
            kinds: &self.kinds.names,
            functions: &self.functions.names,
            reasons: &self.reasons.names,
            messages: self.messages.len(),
            operations: self.operations.len(),
            events: self
                .events
                .iter()
                .map(|event| EventShown { time_ns: self.shown(event.time_ns), event })
                .collect(),
            omitted: &self.omitted,
            trouble: self.trouble.as_deref(),
            kept: self.kept.iter().map(|(from, to)| [self.shown(*from), self.shown(*to)]).collect(),
            states: states
                .map(|state| {
                    (self.shown(state.time_ns), state.order, state.host, state.text.as_deref())
                })
                .collect(),
            connections: connections.iter().map(|summary| self.connection(summary)).collect(),
            sizes: if has_sockets { sizes.collect() } else { Vec::new() },
        };
        let mut head =
            serde_json::to_vec(&head).expect("the head has no part that JSON can't write");
        // Columns of eight bytes must begin at a multiple of eight.
        head.resize(head.len().next_multiple_of(8), b' ');
        let mut out = Vec::with_capacity(8 + head.len());
        out.extend_from_slice(b"GLMP");
        out.extend_from_slice(&to_u32(head.len() as u64).to_le_bytes());
        out.extend_from_slice(&head);
        out
    }

    fn connection(&self, summary: &ConnectionSummary) -> Connection {
        let shown = |at: Position| self.shown(at.world_time.as_ns());
        // Hosts beyond the limit on names share the last one.
        let last = to_u16(self.hosts.names.len().saturating_sub(1));
        let host = |side| self.hosts.find(summary.connection.host(side).as_str()).unwrap_or(last);
        Connection {
            hosts: Side::BOTH.map(host),
            bytes: summary.sent_bytes,
            port: summary.connection.port,
            opened_ns: shown(summary.opened),
            ended_ns: summary.ended.map(|(at, _)| shown(at)),
            ending: summary.ended.map(|(_, ending)| ending.to_string()),
            holds: summary.holds.iter().map(|(from, to)| (shown(*from), to.map(shown))).collect(),
        }
    }

    /// A compact encoding, about eight bytes per message once deflated. Each number is a varint of
    /// the difference from an earlier one. Signed numbers have their sign in the lowest bit. For
    /// optional numbers, 0 means missing.
    pub(crate) fn pack(&self) -> Vec<u8> {
        let mut out = self.head();
        let (messages, bars) = (&self.messages, &self.operations);
        let origin_ns = self.origin_ns.unwrap_or_default();
        let has_ended = |bar: &Bar| bar.end_index != NEVER;
        sequence(&mut out, messages, origin_ns, 0, |row| row.sent_ns);
        spans(&mut out, messages, |row| {
            (row.fate != IN_FLIGHT).then_some([row.sent_ns, row.end_ns])
        });
        sequence(&mut out, messages, 0, 1, |row| row.number);
        sequence(&mut out, bars, origin_ns, 0, |bar| bar.start_ns);
        spans(&mut out, bars, |bar| has_ended(bar).then_some([bar.start_ns, bar.end_ns]));
        sequence(&mut out, messages, 0, 1, |row| row.sent_order.into());
        spans(&mut out, messages, |row| {
            (row.end_order != NEVER).then_some([row.sent_order.into(), row.end_order.into()])
        });
        sequence(&mut out, bars, 0, 1, |bar| bar.index.into());
        spans(&mut out, bars, |bar| {
            has_ended(bar).then_some([bar.index.into(), bar.end_index.into()])
        });
        bars.iter().for_each(|bar| signed(&mut out, bar.process.into()));
        for number in [|row: &Message| row.kind, |row: &Message| row.src, |row: &Message| row.dest]
        {
            messages.iter().for_each(|row| signed(&mut out, number(row).into()));
        }
        bars.iter().for_each(|bar| signed(&mut out, bar.function.into()));
        messages.iter().for_each(|row| signed(&mut out, row.fate.into()));
        bars.iter().for_each(|bar| signed(&mut out, bar.outcome.into()));
        out
    }
}

fn write<T, const N: usize>(out: &mut Vec<u8>, rows: &[T], bytes: impl Fn(&T) -> [u8; N]) {
    for row in rows {
        out.extend_from_slice(&bytes(row));
    }
}

fn unsigned(out: &mut Vec<u8>, mut number: u64) {
    while number >= 128 {
        out.push(number as u8 | 128);
        number >>= 7;
    }
    out.push(number as u8);
}

/// Moves the sign to the lowest bit, so that small negative numbers make short varints.
fn zigzag(number: i64) -> u64 {
    ((number << 1) ^ (number >> 63)) as u64
}

fn signed(out: &mut Vec<u8>, number: i64) {
    unsigned(out, zigzag(number));
}

/// Writes how much each value differs from the previous one plus the usual `step`.
fn sequence<T>(out: &mut Vec<u8>, rows: &[T], mut last: u64, step: u64, value: impl Fn(&T) -> u64) {
    for value in rows.iter().map(value) {
        signed(out, value.wrapping_sub(last).wrapping_sub(step) as i64);
        last = value;
    }
}

/// Writes the length of each span plus one, so that 0 means that it has no end.
fn spans<T>(out: &mut Vec<u8>, rows: &[T], span: impl Fn(&T) -> Option<[u64; 2]>) {
    for span in rows.iter().map(span) {
        unsigned(out, span.map_or(0, |[from, to]| zigzag(to.wrapping_sub(from) as i64) + 1));
    }
}
