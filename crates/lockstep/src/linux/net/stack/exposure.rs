//! Hands the caller those connections within the machine on which a test calls its application:
//! the ones within one process, and the ones that begin with an HTTP request.
//!
//! The others stay hidden, because the processes of a test runner also connect to each other, as
//! those of Gradle and of pytest-rerunfailures do. A fault there would only break the runner.
//!
//! The handshake never leaves the machine. So it takes no time, and both ends have the addresses
//! that Linux gives them.

use std::collections::BTreeMap;

use super::Stack;
use crate::linux::net::socket::{Connection, Route};
use crate::net::{ConnectionId, SocketEvent};

impl Stack {
    pub(crate) fn take_loopback_pairs(&mut self) -> BTreeMap<ConnectionId, ConnectionId> {
        std::mem::take(&mut self.loopback_pairs)
    }

    /// Call it when a listener has admitted the connection that this end has opened.
    pub(super) fn expose_if_within_process(&mut self, id: ConnectionId) {
        let Connection { is_exposable: true, socket: Some(socket), local, remote, .. } =
            self.connections[&id]
        else {
            return;
        };
        let creator = self.socket(socket).creator;
        if self.listeners(remote, local).iter().any(|&it| self.socket(it).creator == creator) {
            self.expose(id);
        }
    }

    /// Call it before an end sends these bytes.
    pub(super) fn expose_if_http(&mut self, id: ConnectionId, bytes: &[u8]) {
        let Some(connection) = self.connections.get_mut(&id) else { return };
        let is_first_write = std::mem::take(&mut connection.is_exposable);
        if is_first_write && begins_http_request(bytes) {
            self.expose(id);
        }
    }

    fn expose(&mut self, id: ConnectionId) {
        let Connection { route: Route::Loopback(Some(peer)), local, remote, .. } =
            self.connections[&id]
        else {
            return;
        };
        if !self.connections.contains_key(&peer) {
            return;
        }
        self.loopback_pairs.insert(id, peer);
        let [local, remote] = self.outbound(local, remote);
        self.emit(Route::Network, SocketEvent::Connect { connection: id, local, remote });

        // The caller has missed the settings of both ends.
        for end in [id, peer] {
            self.connections.entry(end).and_modify(|connection| connection.route = Route::Network);
            let Connection { keep_alive: settings, tuning, .. } = self.connections[&end];
            self.emit(Route::Network, SocketEvent::KeepAlive { connection: end, settings });
            self.emit(Route::Network, SocketEvent::Tuned { connection: end, tuning });
        }
    }
}

/// Whether data begins with the request line of HTTP/1, or with the preface of HTTP/2.
fn begins_http_request(data: &[u8]) -> bool {
    let line = data.split(|&byte| byte == b'\n').next().unwrap_or_default().trim_ascii_end();
    [b" HTTP/1.0", b" HTTP/1.1", b" HTTP/2.0"].iter().any(|version| line.ends_with(*version))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_request_of_http_is_recognized_by_its_first_line() {
        for (data, expected) in [
            ("POST /transfer?id=7 HTTP/1.1\r\nHost: localhost\r\n\r\n", true),
            ("PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n", true),
            ("HTTP/1.1 200 OK\r\n", false),
            ("log\nGET / HTTP/1.1\r\n", false),
            ("get|e39d163f67|r|\n", false),
            ("", false),
        ] {
            assert_eq!(begins_http_request(data.as_bytes()), expected, "{data}");
        }
    }
}
