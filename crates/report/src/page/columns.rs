//! The messages and operations of a journal as columns, in bounded memory.
//!
//! `tcp` adds connections, `udp` datagrams and `states` the nodes' states. `layout` encodes them
//! all, and `nearest` chooses those that fit.

mod layout;
pub(crate) mod nearest;
mod states;
mod tcp;
mod udp;

use glomers_check::{Operation, OperationKind, Process, Value};
use glomers_node::Time;
use glomers_protocol::NodeId;
use glomers_store::run_directory::journal::Journal;
use glomers_trace::{EventKind, HostEvent};
use glomers_world::{DropReason, HostRole, machine_of_client};
use rustc_hash::FxHashMap;
use serde::Serialize;

use self::states::States;
use self::tcp::Tcp;
use crate::escape::shortened;

/// A truncated or damaged journal is read up to that point, and the page says so.
pub(crate) fn read_columns(journal: &Journal) -> Columns {
    let (mut columns, damage) = journal.read(|journal| Columns::new(&mut journal.events()));
    columns.trouble = damage.map(|damage| damage.cause.to_string());
    columns
}

/// The maximum number of messages in a page. The rest are counted.
pub(crate) const MAX_MESSAGES: usize = 2_000_000;
/// The maximum number of operations in a page. The rest are counted.
const MAX_OPERATIONS: usize = 500_000;
/// The maximum number of other events in a page. The rest are counted.
const MAX_EVENTS: usize = 20_000;
/// The maximum number of cut links in a page, over all partitions. Later ones have no walls.
const MAX_CUT_LINKS: usize = 100_000;
/// The maximum number of distinct names of one kind, since nodes choose the types and receivers of
/// their messages. Any further names share the last entry.
const MAX_NAMES: usize = 4096;
/// How many characters of a name or a sentence are sent.
const MAX_NAME: usize = 80;
const MAX_SENTENCE: usize = 300;

/// The fate of a message that has not ended.
const IN_FLIGHT: u8 = 0;
/// The fate of a delivered message. Higher numbers are reasons for a drop, from [`Head::reasons`].
const DELIVERED: u8 = 1;
const FIRST_REASON: u8 = 2;
/// The order or index of an end that has not happened.
const NEVER: u32 = u32::MAX;

/// A journal's content for the page, in the journal's time.
#[derive(Debug, Default)]
pub(crate) struct Columns {
    messages: Vec<Message>,
    operations: Vec<Bar>,
    /// The row of each message's latest copy.
    rows: FxHashMap<u64, usize>,
    open: FxHashMap<Process, usize>,
    hosts: Names,
    kinds: Names,
    functions: Names,
    reasons: Names,
    roles: FxHashMap<u16, &'static str>,
    events: Vec<Event>,
    cut_link_count: usize,
    states: States,
    tcp: Tcp,
    /// The first row of each datagram.
    datagram_rows: FxHashMap<u64, usize>,
    /// The host of each server's client program, by the server's host.
    client_programs: FxHashMap<u16, u16>,
    omitted: Omitted,
    end_ns: u64,
    /// When the first operation could start, in the journal's time. Times in the history and in
    /// findings count from here.
    origin_ns: Option<u64>,
    /// Why the rest of the journal could not be read.
    pub(crate) trouble: Option<String>,
    kept: Vec<(u64, u64)>,
}

/// One copy of a message: a duplicated message has several rows with the same number. A row may
/// also be a datagram, or a write to a connection, which has the connection's index as its number.
#[derive(Clone, Copy, Debug)]
struct Message {
    number: u64,
    sent_ns: u64,
    end_ns: u64,
    sent_order: u32,
    end_order: u32,
    /// The size of a datagram or of a write to a connection, or 0 for a message.
    bytes: u32,
    kind: u16,
    src: u16,
    dest: u16,
    fate: u8,
}

impl Message {
    /// `None` for a datagram or a write to a connection.
    fn message_number(&self) -> Option<u64> {
        (self.bytes == 0).then_some(self.number)
    }
}

/// An operation from its invocation to its completion.
#[derive(Debug)]
struct Bar {
    start_ns: u64,
    end_ns: u64,
    index: u32,
    end_index: u32,
    process: i32,
    function: u16,
    outcome: u8,
}

/// An event of a host or of the network.
#[derive(Debug, Serialize)]
struct Event {
    #[serde(skip)]
    time_ns: u64,
    order: u32,
    what: &'static str,
    #[serde(skip_serializing_if = "Option::is_none")]
    host: Option<u16>,
    #[serde(skip_serializing_if = "Option::is_none")]
    rule: Option<u64>,
    #[serde(skip_serializing_if = "Option::is_none")]
    text: Option<String>,
    /// The sender and the receiver of each link that the rule cuts.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    cut: Vec<[u16; 2]>,
}

/// Counts of the items that exceeded the limits.
#[derive(Debug, Default, Serialize)]
struct Omitted {
    messages: u64,
    operations: u64,
    events: u64,
}

/// Interned names.
#[derive(Debug, Default)]
struct Names {
    names: Vec<String>,
    numbers: FxHashMap<String, u16>,
}

impl Names {
    fn find(&self, name: &str) -> Option<u16> {
        self.numbers.get(name).copied()
    }

    fn number(&mut self, name: &str, limit: usize) -> u16 {
        if let Some(number) = self.find(name) {
            return number;
        }
        if self.names.len() + 1 >= limit {
            if self.names.len() < limit {
                self.names.push("(others)".to_owned());
            }
            return to_u16(limit - 1);
        }
        let number = to_u16(self.names.len());
        self.names.push(shortened(name, MAX_NAME));
        self.numbers.insert(name.to_owned(), number);
        number
    }
}

impl Columns {
    /// Collects the events of a journal.
    pub(crate) fn new(events: &mut dyn Iterator<Item = glomers_trace::Event>) -> Self {
        let mut columns = Self::default();
        events.for_each(|event| columns.observe(&event));
        columns.drop_stranded_writes();
        // A duplicate is discovered when it arrives, but its row belongs where it was sent.
        columns.messages.sort_by_key(|message| message.sent_order);
        columns
    }

    fn observe(&mut self, event: &glomers_trace::Event) {
        let (time_ns, order) = (event.position.world_time.as_ns(), to_u32(event.position.sequence));
        self.end_ns = self.end_ns.max(time_ns);
        self.origin_ns = event.origin.map(Time::as_ns);
        let (what, host, rule, text) = match &event.kind {
            EventKind::Sent(message) => return self.sent(message, time_ns, order),
            EventKind::Delivered { message, is_duplicate } => {
                return self.ended(message.number, *is_duplicate, DELIVERED, time_ns, order);
            }
            EventKind::Dropped { message, reason, is_duplicate } => {
                let fate = self.fate(reason);
                return self.ended(message.number, *is_duplicate, fate, time_ns, order);
            }
            EventKind::Revoked { message, reason } => {
                let fate = self.fate(reason);
                return self.revoked(message.number, fate, time_ns, order);
            }
            EventKind::Operation(operation) => {
                self.add_cut_links(operation);
                let origin_ns = self.origin_ns.unwrap_or_default();
                return self.operation(operation, operation.time_ns + origin_ns);
            }
            EventKind::Connection(connection, change) => {
                return self.connection_event(event.position, connection, *change);
            }
            EventKind::Datagram(datagram, change) => {
                return self.datagram_event(event.position, datagram, change);
            }
            EventKind::State(node, state) => {
                let host = self.hosts.number(node.as_str(), MAX_NAMES);
                return self.states.add(time_ns, order, host, state);
            }
            EventKind::RuleInstalled(rule, text) => {
                ("rule", None, Some(*rule), Some(text.as_str()))
            }
            EventKind::RuleRemoved(rule) => ("rule-removed", None, Some(*rule), None),
            EventKind::Host(host, event) if *event != HostEvent::Removed => {
                let number = self.hosts.number(host.as_str(), MAX_NAMES);
                if let HostEvent::Added(role) = event {
                    self.add_host(host, number, *role);
                }
                // Every operation may have its own client, so adding one is not worth showing.
                if *event == HostEvent::Added(HostRole::Client) {
                    return;
                }
                (event.name(), Some(number), None, event.text())
            }
            _ => return,
        };
        let text = text.map(|text| shortened(text, MAX_SENTENCE));
        if self.events.len() < MAX_EVENTS {
            self.events.push(Event { time_ns, order, what, host, rule, text, cut: Vec::new() });
        } else {
            self.omitted.events += 1;
        }
    }

    fn add_host(&mut self, name: &NodeId, host: u16, role: HostRole) {
        let server = machine_of_client(name).and_then(|node| self.hosts.find(node.as_str()));
        self.client_programs.extend(server.map(|server| (server, host)));
        self.roles.insert(host, if server.is_some() { "client-program" } else { role_name(role) });
    }

    /// Adds the links of a partition to its rule. The journal has only the rule's description, but
    /// the nemesis's next entry in the history lists the senders that each node can't hear.
    fn add_cut_links(&mut self, operation: &Operation) -> Option<()> {
        let [word, Value::Map(links)] = operation.value.as_sequence()? else { return None };
        let is_cut = operation.process == Process::Nemesis && *word == Value::keyword("isolated");
        let is_wanted = is_cut && self.cut_link_count < MAX_CUT_LINKS && self.omitted.events == 0;
        let rule = self.events.last_mut().filter(|event| is_wanted && event.what == "rule")?;
        let number = |name: &Value| self.hosts.find(name.as_str()?);
        for (dest, sources) in links {
            let sources = sources.as_elements()?.iter();
            rule.cut.extend(sources.filter_map(|src| Some([number(src)?, number(dest)?])));
        }
        self.cut_link_count += rule.cut.len();
        Some(())
    }

    fn fate(&mut self, reason: &DropReason) -> u8 {
        let number = self.reasons.number(&reason.to_string(), usize::from(u8::MAX - FIRST_REASON));
        FIRST_REASON + u8::try_from(number).unwrap_or(u8::MAX - FIRST_REASON)
    }

    fn sent(&mut self, message: &glomers_trace::Message, time_ns: u64, order: u32) {
        if self.messages.len() >= MAX_MESSAGES {
            self.omitted.messages += 1;
            return;
        }
        let &glomers_trace::Message { number, ref src, ref dest, .. } = message;
        let kind = self.kinds.number(message.kind().unwrap_or("(no type)"), MAX_NAMES);
        // A server's client program sends and receives messages under the server's name.
        let [src, dest] = [src, dest].map(|name| {
            let host = self.hosts.number(name.as_str(), MAX_NAMES);
            self.client_programs.get(&host).copied().unwrap_or(host)
        });
        self.rows.insert(number, self.messages.len());
        self.messages.push(Message {
            number,
            sent_ns: time_ns,
            end_ns: 0,
            sent_order: order,
            end_order: NEVER,
            bytes: 0,
            kind,
            src,
            dest,
            fate: IN_FLIGHT,
        });
    }

    fn ended(&mut self, number: u64, is_duplicate: bool, fate: u8, end_ns: u64, end_order: u32) {
        let Some(&row) = self.rows.get(&number) else { return };
        let ended = Message { fate, end_ns, end_order, ..self.messages[row] };
        if !is_duplicate {
            self.messages[row] = ended;
        } else if self.messages.len() < MAX_MESSAGES {
            self.rows.insert(number, self.messages.len());
            self.messages.push(ended);
        } else {
            self.omitted.messages += 1;
        }
    }

    /// Changes the fate of the latest delivered copy of a message.
    fn revoked(&mut self, number: u64, fate: u8, end_ns: u64, end_order: u32) {
        let Some(&row) = self.rows.get(&number) else { return };
        let mut rows = self.messages[..=row].iter_mut();
        if let Some(copy) =
            rows.rfind(|copy| copy.message_number() == Some(number) && copy.fate == DELIVERED)
        {
            *copy = Message { fate, end_ns, end_order, ..*copy };
        }
    }

    fn operation(&mut self, operation: &Operation, time_ns: u64) {
        let open = self.open.remove(&operation.process);
        let is_start =
            operation.is_invoke() || (operation.process == Process::Nemesis && open.is_none());
        match open {
            Some(row) if !is_start => {
                let bar = &mut self.operations[row];
                bar.end_ns = time_ns;
                bar.end_index = to_u32(operation.index);
                bar.outcome = match operation.kind {
                    OperationKind::Invoke => 0,
                    OperationKind::Ok => 1,
                    OperationKind::Fail => 2,
                    OperationKind::Info => 3,
                };
            }
            _ if is_start && self.operations.len() >= MAX_OPERATIONS => {
                self.omitted.operations += 1;
            }
            _ if is_start => {
                self.open.insert(operation.process, self.operations.len());
                let process = match operation.process {
                    Process::Client(number) => i32::try_from(number).unwrap_or(i32::MAX),
                    Process::Nemesis => -1,
                };
                self.operations.push(Bar {
                    start_ns: time_ns,
                    end_ns: 0,
                    index: to_u32(operation.index),
                    end_index: NEVER,
                    process,
                    function: self.functions.number(&operation.f, MAX_NAMES),
                    outcome: 0,
                });
            }
            _ => {}
        }
    }
}

fn role_name(role: HostRole) -> &'static str {
    match role {
        HostRole::Node => "node",
        HostRole::Client => "client",
        HostRole::Service => "service",
    }
}

fn to_u32(number: u64) -> u32 {
    u32::try_from(number).unwrap_or(NEVER)
}

fn to_u16(number: usize) -> u16 {
    u16::try_from(number).unwrap_or(u16::MAX)
}
