//! The traffic of a run as pcapng, for Wireshark.
//!
//! The simulated network has streams instead of packets, so the headers are made up. Each write is
//! one segment at the time of its sending, and nothing is retransmitted. The file gives each host
//! an address with its name, and time zero of the run is midnight UTC.

use std::collections::BTreeMap;
use std::io::{self, Write};
use std::net::Ipv4Addr;
use std::time::Duration;

use etherparse::{PacketBuilder, TcpHeader};
use glomers_protocol::NodeId;
use glomers_store::run_directory::journal::Passes;
use glomers_trace::EventKind;
use glomers_trace::rows::Payloads;
use glomers_world::{Connection, ConnectionEvent, Datagram, DatagramEvent, ResetCause, Side};
use pcap_file::DataLink;
use pcap_file::pcapng::blocks::enhanced_packet::EnhancedPacketBlock;
use pcap_file::pcapng::blocks::interface_description::InterfaceDescriptionBlock;
use pcap_file::pcapng::blocks::name_resolution::{Ipv4Record, NameResolutionBlock, Record};
use pcap_file::pcapng::{PcapNgWriteError, PcapNgWriter};

use super::shown;

/// The start of the year 2000, since timestamps can't be negative.
const TIME_ZERO: Duration = Duration::from_secs(946_684_800);
const FIRST_ADDRESS: Ipv4Addr = Ipv4Addr::new(10, 0, 0, 1);
const TIME_TO_LIVE: u8 = 64;
/// An IP packet has less than 64 KiB.
const SEGMENT_BYTES: usize = 32 << 10;
const MAX_NAME_CHARS: usize = 63;

type Written<T = ()> = Result<T, PcapNgWriteError>;

/// Writes the packets. Returns a note if the capture was cut.
pub(super) fn write(
    journal: &Passes<'_>,
    payloads: Payloads<'_>,
    out: &mut dyn Write,
) -> io::Result<Option<String>> {
    write_packets(journal, payloads, out).map_err(|error| match error {
        PcapNgWriteError::Io(error) => error,
        error => io::Error::other(error),
    })
}

fn write_packets(
    journal: &Passes<'_>,
    mut payloads: Payloads<'_>,
    out: &mut dyn Write,
) -> Written<Option<String>> {
    let mut file = PcapNgWriter::new(out)?;
    file.write_pcapng_block(InterfaceDescriptionBlock::new(DataLink::RAW, 0))?;
    let mut packets =
        Packets { file, now: TIME_ZERO, addresses: BTreeMap::new(), streams: BTreeMap::new() };
    for event in journal.events() {
        let [now, origin] = [event.position.world_time, event.origin.unwrap_or_default()]
            .map(|time| Duration::from_nanos(time.as_ns()));
        packets.now = (TIME_ZERO + now).saturating_sub(origin);
        let bytes = match &event.kind {
            EventKind::Connection(_, ConnectionEvent::Sent { bytes, .. }) => *bytes,
            EventKind::Datagram(datagram, DatagramEvent::Sent) => datagram.bytes,
            _ => 0,
        };
        let Some(data) = payloads.take(bytes) else {
            let seconds = now.as_secs_f64() - origin.as_secs_f64();
            return Ok(Some(format!(
                "the export ends at {seconds:.3} s, where the capture was cut."
            )));
        };
        match &event.kind {
            EventKind::Connection(connection, event) => packets.tcp(connection, *event, &data)?,
            EventKind::Datagram(datagram, DatagramEvent::Sent) => packets.udp(datagram, &data)?,
            _ => {}
        }
    }
    Ok(None)
}

struct Packets<'a> {
    file: PcapNgWriter<&'a mut dyn Write>,
    now: Duration,
    addresses: BTreeMap<NodeId, Ipv4Addr>,
    /// The next sequence number of each side of a connection that has sent its SYN.
    streams: BTreeMap<(u64, Side), u32>,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Flag {
    Syn,
    Ack,
    Fin,
    Reset,
}

impl Packets<'_> {
    fn tcp(&mut self, connection: &Connection, event: ConnectionEvent, data: &[u8]) -> Written {
        let mut send = |from, flag| self.segment(connection, from, flag, &[]);
        match event {
            ConnectionEvent::Opened => send(Side::Initiator, Flag::Syn),
            ConnectionEvent::Reset {
                cause: ResetCause::Aborted(from) | ResetCause::HostEnded(from),
            } => send(from, Flag::Reset),
            ConnectionEvent::Refused | ConnectionEvent::Reset { .. } => {
                send(Side::Acceptor, Flag::Reset)
            }
            ConnectionEvent::Established => self.accept(connection),
            ConnectionEvent::Closed { from } => {
                self.accept(connection)?;
                self.segment(connection, from, Flag::Fin, &[])
            }
            ConnectionEvent::Sent { from, .. } => {
                self.accept(connection)?;
                data.chunks(SEGMENT_BYTES)
                    .try_for_each(|it| self.segment(connection, from, Flag::Ack, it))
            }
            _ => Ok(()),
        }
    }

    /// Completes the handshake, once. A server may write before its client's `connect` returns.
    fn accept(&mut self, connection: &Connection) -> Written {
        if self.streams.contains_key(&(connection.number, Side::Acceptor)) {
            return Ok(());
        }
        self.segment(connection, Side::Acceptor, Flag::Syn, &[])?;
        self.segment(connection, Side::Initiator, Flag::Ack, &[])
    }

    fn segment(&mut self, connection: &Connection, from: Side, flag: Flag, data: &[u8]) -> Written {
        let &Connection { number, initiator_port, port, .. } = connection;
        let ports =
            if from == Side::Initiator { (initiator_port, port) } else { (port, initiator_port) };
        let acknowledged = self.streams.get(&(number, from.peer())).copied();
        // Wireshark tells connections with the same ports apart by their first sequence numbers.
        let next = self.streams.entry((number, from)).or_insert(number as u32);
        let header = TcpHeader {
            syn: flag == Flag::Syn,
            fin: flag == Flag::Fin,
            rst: flag == Flag::Reset,
            psh: !data.is_empty(),
            ack: acknowledged.is_some(),
            acknowledgment_number: acknowledged.unwrap_or(0),
            ..TcpHeader::new(ports.0, ports.1, *next, u16::MAX)
        };
        *next = next.wrapping_add(data.len() as u32 + u32::from(header.syn || header.fin));
        let (src, dest) =
            (self.address(connection.host(from))?, self.address(connection.host(from.peer()))?);
        let mut packet = Vec::new();
        let headers = PacketBuilder::ipv4(src, dest, TIME_TO_LIVE).tcp_header(header);
        headers.write(&mut packet, data).map_err(io::Error::other)?;
        self.add(packet)
    }

    fn udp(&mut self, datagram: &Datagram, data: &[u8]) -> Written {
        let (src, dest) = (self.address(&datagram.src)?, self.address(&datagram.dest)?);
        let mut packet = Vec::new();
        let headers =
            PacketBuilder::ipv4(src, dest, TIME_TO_LIVE).udp(datagram.src_port, datagram.dest_port);
        headers.write(&mut packet, data).map_err(io::Error::other)?;
        self.add(packet)
    }

    /// The address of a host. Its first use also writes its name.
    fn address(&mut self, host: &NodeId) -> Written<[u8; 4]> {
        let unused = Ipv4Addr::from_bits(FIRST_ADDRESS.to_bits() + self.addresses.len() as u32);
        let ip_addr = *self.addresses.entry(host.clone()).or_insert(unused);
        if ip_addr == unused {
            let names = vec![shown(host.as_str(), MAX_NAME_CHARS).into()];
            let records = vec![Record::Ipv4(Ipv4Record { ip_addr, names })];
            self.file.write_pcapng_block(NameResolutionBlock { records, options: Vec::new() })?;
        }
        Ok(ip_addr.octets())
    }

    fn add(&mut self, packet: Vec<u8>) -> Written {
        let block = EnhancedPacketBlock {
            interface_id: 0,
            timestamp: self.now,
            original_len: packet.len() as u32,
            data: packet.into(),
            options: Vec::new(),
        };
        self.file.write_pcapng_block(block).map(drop)
    }
}
