//! The tables of sockets in `/proc/net`. Scripts read them, through `ss`, `lsof` or `netstat`, to
//! find out whether a server listens yet.

use std::net::{IpAddr, SocketAddr};

use super::Stack;
use crate::linux::net::address::Family;
use crate::linux::net::interfaces;
use crate::linux::net::socket::{Inode, Phase, State};

const HEADING: &str = "  sl  local_address rem_address   st tx_queue rx_queue tr tm->when \
                       retrnsmt   uid  timeout inode\n";
/// The kernel's numbers for the states of a socket.
const ESTABLISHED: u8 = 1;
const SYN_SENT: u8 = 2;
const CLOSE: u8 = 7;
const LISTEN: u8 = 10;

impl Stack {
    /// The content of the file with this name in `/proc/net`, if it is simulated. Queues, timers
    /// and owners are zero, and a connection is listed only while the program has it open.
    pub(crate) fn table(&mut self, name: &[u8]) -> nix::Result<Option<String>> {
        let (is_tcp, family) = match name {
            b"tcp" => (true, Family::V4),
            b"tcp6" => (true, Family::V6),
            b"udp" => (false, Family::V4),
            b"udp6" => (false, Family::V6),
            b"raw" | b"raw6" => return Ok(Some(HEADING.to_owned())),
            _ => return Ok(interfaces::table(&self.network, name)),
        };
        self.sweep()?;
        let mut sockets: Vec<_> = self.sockets.iter().collect();
        sockets.sort_by_key(|(_, socket)| socket.number);
        let listed = sockets
            .into_iter()
            .filter(|(_, socket)| socket.is_tcp() == is_tcp && socket.family == family);
        let rows = listed.filter_map(|(&inode, _)| self.row(inode));
        let numbered = rows.enumerate().map(|(index, row)| format!("{index:4}: {row}\n"));
        Ok(Some([HEADING.to_owned()].into_iter().chain(numbered).collect()))
    }

    fn row(&self, inode: Inode) -> Option<String> {
        let socket = self.socket(inode);
        let unbound = socket.family.unbound();
        let (local, remote, state) = match (&socket.state, self.connection_of(inode)) {
            (State::Listening { .. }, _) => (socket.local, unbound, LISTEN),
            (_, Some((_, connection))) => {
                let is_open = connection.phase == Phase::Established;
                (connection.local, connection.remote, if is_open { ESTABLISHED } else { SYN_SENT })
            }
            _ if socket.is_tcp() || socket.local == unbound => return None,
            _ => match self.peer_address(inode) {
                Some(peer) => (socket.local, peer, ESTABLISHED),
                None => (socket.local, unbound, CLOSE),
            },
        };
        let [local, remote] = [local, remote].map(|it| hexadecimal(socket.family.present(it)));
        Some(format!(
            "{local} {remote} {state:02X} 00000000:00000000 00:00000000 00000000     0        0 \
             {inode:<10} 1 0000000000000000"
        ))
    }
}

fn hexadecimal(address: SocketAddr) -> String {
    let octets = match address.ip() {
        IpAddr::V4(ip) => ip.octets().to_vec(),
        IpAddr::V6(ip) => ip.octets().to_vec(),
    };
    let words =
        octets.as_chunks().0.iter().map(|word| format!("{:08X}", u32::from_ne_bytes(*word)));
    format!("{}:{:04X}", words.collect::<String>(), address.port())
}
