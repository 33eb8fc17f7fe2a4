//! The options of a simulated socket.

use std::collections::BTreeMap;
use std::time::Duration;

use nix::errno::Errno;
use nix::libc::{self, IPPROTO_IP, IPPROTO_IPV6, IPPROTO_TCP, SOL_SOCKET};

use crate::net::{KeepAlive, WINDOW_BYTES};

/// The level and name of an option.
pub(crate) type Key = (i32, i32);

pub(crate) const REUSE_ADDRESS: Key = (SOL_SOCKET, libc::SO_REUSEADDR);
pub(crate) const REUSE_PORT: Key = (SOL_SOCKET, libc::SO_REUSEPORT);
pub(crate) const LINGER: Key = (SOL_SOCKET, libc::SO_LINGER);
pub(crate) const PACKET_INFO: Key = (IPPROTO_IP, libc::IP_PKTINFO);
pub(crate) const FREE_BIND: Key = (IPPROTO_IP, libc::IP_FREEBIND);
pub(crate) const IPV6_ONLY: Key = (IPPROTO_IPV6, libc::IPV6_V6ONLY);
const KEEP_ALIVE: Key = (SOL_SOCKET, libc::SO_KEEPALIVE);
const KEEP_IDLE: Key = (IPPROTO_TCP, libc::TCP_KEEPIDLE);
const KEEP_INTERVAL: Key = (IPPROTO_TCP, libc::TCP_KEEPINTVL);
const KEEP_PROBES: Key = (IPPROTO_TCP, libc::TCP_KEEPCNT);

/// The values that an option accepts.
#[derive(Clone, Copy)]
enum Values {
    /// Any nonzero value is stored as 1.
    Flag,
    /// An inclusive range.
    Range(i32, i32),
    /// A size, which the kernel doubles.
    Buffer,
}

const ANY: Values = Values::Range(i32::MIN, i32::MAX);
const NON_NEGATIVE: Values = Values::Range(0, i32::MAX);

/// The options whose value is one `int`, with Linux's defaults. Only those that have a constant
/// above have an effect; the others tune packets, which don't exist here.
const INTEGERS: &[(Key, Values, i32)] = &[
    (REUSE_ADDRESS, Values::Flag, 0),
    (REUSE_PORT, Values::Flag, 0),
    (KEEP_ALIVE, Values::Flag, 0),
    (KEEP_IDLE, Values::Range(1, 32767), 7200),
    (KEEP_INTERVAL, Values::Range(1, 32767), 75),
    (KEEP_PROBES, Values::Range(1, 127), 9),
    ((SOL_SOCKET, libc::SO_SNDBUF), Values::Buffer, WINDOW_BYTES as i32),
    ((SOL_SOCKET, libc::SO_RCVBUF), Values::Buffer, WINDOW_BYTES as i32),
    ((SOL_SOCKET, libc::SO_BROADCAST), Values::Flag, 0),
    ((SOL_SOCKET, libc::SO_DONTROUTE), Values::Flag, 0),
    ((SOL_SOCKET, libc::SO_OOBINLINE), Values::Flag, 0),
    ((SOL_SOCKET, libc::SO_PRIORITY), ANY, 0),
    ((IPPROTO_TCP, libc::TCP_NODELAY), Values::Flag, 0),
    ((IPPROTO_TCP, libc::TCP_CORK), Values::Flag, 0),
    ((IPPROTO_TCP, libc::TCP_QUICKACK), Values::Flag, 1),
    ((IPPROTO_TCP, libc::TCP_MAXSEG), NON_NEGATIVE, 1448),
    ((IPPROTO_TCP, libc::TCP_SYNCNT), Values::Range(1, 127), 6),
    ((IPPROTO_TCP, libc::TCP_LINGER2), ANY, 60),
    ((IPPROTO_TCP, libc::TCP_DEFER_ACCEPT), ANY, 0),
    ((IPPROTO_TCP, libc::TCP_FASTOPEN), NON_NEGATIVE, 0),
    ((IPPROTO_TCP, libc::TCP_FASTOPEN_CONNECT), Values::Range(0, 1), 0),
    ((IPPROTO_TCP, libc::TCP_NOTSENT_LOWAT), ANY, 0),
    ((IPPROTO_TCP, libc::TCP_USER_TIMEOUT), NON_NEGATIVE, 0),
    ((IPPROTO_IP, libc::IP_TOS), ANY, 0),
    ((IPPROTO_IP, libc::IP_TTL), Values::Range(-1, 255), 64),
    ((IPPROTO_IP, libc::IP_BIND_ADDRESS_NO_PORT), Values::Flag, 0),
    ((IPPROTO_IP, libc::IP_MTU_DISCOVER), NON_NEGATIVE, 1),
    ((IPPROTO_IP, libc::IP_MULTICAST_ALL), Values::Flag, 1),
    (PACKET_INFO, Values::Flag, 0),
    (IPV6_ONLY, Values::Flag, 0),
    ((IPPROTO_IPV6, libc::IPV6_TCLASS), ANY, 0),
    ((IPPROTO_IPV6, libc::IPV6_MULTICAST_HOPS), ANY, 1),
    (FREE_BIND, Values::Flag, 0),
    ((IPPROTO_IP, libc::IP_RECVERR), Values::Flag, 0),
];

/// The options that a program has set. An accepted socket inherits those of its listener.
#[derive(Debug, Clone, Default)]
pub(crate) struct Options {
    integers: BTreeMap<Key, i32>,
    /// `struct linger`: whether it is on, and the time in seconds.
    linger: [i32; 2],
}

impl Options {
    /// Sets an option. Fails with `ENOPROTOOPT` if it is not simulated.
    pub(crate) fn set(&mut self, key: Key, value: &[i32]) -> nix::Result<()> {
        if key == LINGER {
            let &[is_on, seconds, ..] = value else { return Err(Errno::EINVAL) };
            self.linger = [i32::from(is_on != 0), seconds];
            return Ok(());
        }
        let (values, _) = describe(key).ok_or(Errno::ENOPROTOOPT)?;
        let value = match (values, *value.first().ok_or(Errno::EINVAL)?) {
            (Values::Flag, value) => i32::from(value != 0),
            (Values::Buffer, bytes) => bytes.clamp(2304, 4 << 20) * 2,
            (Values::Range(min, max), value) if (min..=max).contains(&value) => value,
            (Values::Range(..), _) => return Err(Errno::EINVAL),
        };
        self.integers.insert(key, value);
        Ok(())
    }

    /// The value of an option, if it is simulated.
    pub(crate) fn get(&self, key: Key) -> Option<Vec<i32>> {
        if key == LINGER { Some(self.linger.to_vec()) } else { Some(vec![self.integer(key)?]) }
    }

    fn integer(&self, key: Key) -> Option<i32> {
        self.integers.get(&key).copied().or_else(|| describe(key).map(|(_, default)| default))
    }

    pub(crate) fn is_on(&self, key: Key) -> bool {
        self.integer(key) == Some(1)
    }

    /// Whether closing the socket resets the connection.
    pub(crate) fn aborts_on_close(&self) -> bool {
        self.linger == [1, 0]
    }

    pub(crate) fn keep_alive(&self) -> Option<KeepAlive> {
        let positive = |key| self.integer(key).map(i32::unsigned_abs);
        let seconds = |key| positive(key).map(|seconds| Duration::from_secs(seconds.into()));
        self.is_on(KEEP_ALIVE).then_some(KeepAlive {
            idle: seconds(KEEP_IDLE)?,
            interval: seconds(KEEP_INTERVAL)?,
            probes: positive(KEEP_PROBES)?,
        })
    }
}

fn describe(key: Key) -> Option<(Values, i32)> {
    INTEGERS.iter().find(|option| option.0 == key).map(|&(_, values, default)| (values, default))
}
