//! Applying a socket's options to its connection, and reporting the connection's state.

use super::Stack;
use crate::linux::net::socket::{Inode, Input, Phase, State};
use crate::net::SocketEvent;
use crate::outcome::Notice;

/// The kernel's numbers for the states of a TCP socket.
const ESTABLISHED: u8 = 1;
const SYN_SENT: u8 = 2;
const FIN_WAIT2: u8 = 5;
const CLOSE: u8 = 7;
const CLOSE_WAIT: u8 = 8;
const LISTEN: u8 = 10;
/// The size of `struct tcp_info`, and the offset of `tcpi_snd_mss`.
const INFO_BYTES: usize = 232;
const SEGMENT_SIZE_AT: usize = 16;
const SEGMENT_BYTES: usize = 1448;

impl Stack {
    /// Applies a socket's options to its connection, and reports the changes to the caller.
    pub(crate) fn apply_options(&mut self, inode: Inode) {
        let socket = &self.sockets[&inode];
        let State::Connected(id) = socket.state else { return };
        let Some(connection) = self.connections.get_mut(&id) else { return };
        let (settings, mut tuning) = (socket.options.keep_alive(), socket.options.tuning());
        if connection.is_inspected {
            tuning.update_bytes = 1;
        }
        let old_window_bytes = connection.window_bytes;
        connection.resize(&socket.options);
        if connection.window_bytes > old_window_bytes
            && connection.phase == Phase::Established
            && connection.is_writable()
        {
            connection.version += 1;
            self.has_news |= connection.wire.unplug();
        }
        let route = connection.route;
        let is_retuned = std::mem::replace(&mut connection.tuning, tuning) != tuning;
        if std::mem::replace(&mut connection.keep_alive, settings) != settings {
            self.emit(route, SocketEvent::KeepAlive { connection: id, settings });
        }
        if is_retuned {
            self.emit(route, SocketEvent::Tuned { connection: id, tuning });
            self.watch_window(id);
        }
    }

    /// The number of sent bytes that the other end has not acknowledged, and how many of those
    /// are unsent. From now on the caller acknowledges each byte, so that the counts reach zero.
    pub(crate) fn inspect_queue(&mut self, inode: Inode) -> (usize, usize) {
        let State::Connected(id) = self.socket(inode).state else { return (0, 0) };
        let Some(connection) = self.connections.get_mut(&id) else { return (0, 0) };
        connection.is_inspected = true;
        let (bytes, is_backed_up) = (connection.unacknowledged_bytes, connection.is_backed_up());
        self.apply_options(inode);
        (bytes, if is_backed_up { bytes } else { 0 })
    }

    /// The start of a `struct tcp_info` with the state, the segment size and the number of
    /// unacknowledged segments. The other statistics are zero.
    pub(crate) fn tcp_info(&mut self, inode: Inode, size: usize) -> Vec<u8> {
        let mut info = vec![0; INFO_BYTES];
        info[0] = match self.connection_of(inode) {
            None if self.socket(inode).is_listening() => LISTEN,
            None => CLOSE,
            Some((_, it)) if it.phase != Phase::Established => SYN_SENT,
            Some((_, it)) => {
                match (matches!(it.input, Input::Ending | Input::Ended), it.has_sent_shutdown) {
                    (false, false) => ESTABLISHED,
                    (false, true) => FIN_WAIT2,
                    (true, false) => CLOSE_WAIT,
                    (true, true) => CLOSE,
                }
            }
        };
        if size > SEGMENT_SIZE_AT {
            let (unacknowledged, unsent) = self.inspect_queue(inode);
            let counts = [SEGMENT_BYTES, SEGMENT_BYTES, unacknowledged.div_ceil(SEGMENT_BYTES)];
            let counts = counts.map(|count| (count as u32).to_ne_bytes()).concat();
            info[SEGMENT_SIZE_AT..][..counts.len()].copy_from_slice(&counts);
            if unsent > 0 {
                let how = "it read TCP_INFO while its data was stuck; Linux would have reported \
                           timers and retransmissions, but they were zero";
                self.notice(Notice::Differs { how: how.to_owned() });
            }
        }
        info
    }
}
