//! The options of a simulated socket: their values, and what those mean for the model.

mod table;

use std::collections::BTreeMap;
use std::time::Duration;

use nix::errno::Errno;
use nix::libc::{self, IPPROTO_IP, IPPROTO_IPV6, IPPROTO_TCP, SOL_SOCKET};

pub(crate) use self::table::Key;
use self::table::{Class, Row, Values};
use crate::net::{KeepAlive, Tuning, WINDOW_BYTES};

pub(crate) const REUSE_ADDRESS: Key = (SOL_SOCKET, libc::SO_REUSEADDR);
pub(crate) const REUSE_PORT: Key = (SOL_SOCKET, libc::SO_REUSEPORT);
pub(crate) const BROADCAST: Key = (SOL_SOCKET, libc::SO_BROADCAST);
pub(crate) const SEND_BUFFER: Key = (SOL_SOCKET, libc::SO_SNDBUF);
pub(crate) const RECEIVE_BUFFER: Key = (SOL_SOCKET, libc::SO_RCVBUF);
pub(crate) const PACKET_INFO: Key = (IPPROTO_IP, libc::IP_PKTINFO);
pub(crate) const FREE_BIND: Key = (IPPROTO_IP, libc::IP_FREEBIND);
pub(crate) const BIND_WITHOUT_PORT: Key = (IPPROTO_IP, libc::IP_BIND_ADDRESS_NO_PORT);
pub(crate) const RECEIVE_ERRORS: Key = (IPPROTO_IP, libc::IP_RECVERR);
pub(crate) const IPV6_ONLY: Key = (IPPROTO_IPV6, libc::IPV6_V6ONLY);
pub(crate) const IPV6_PACKET_INFO: Key = (IPPROTO_IPV6, libc::IPV6_RECVPKTINFO);
pub(crate) const IPV6_FREE_BIND: Key = (IPPROTO_IPV6, libc::IPV6_FREEBIND);
pub(crate) const IPV6_RECEIVE_ERRORS: Key = (IPPROTO_IPV6, libc::IPV6_RECVERR);
const KEEP_ALIVE: Key = (SOL_SOCKET, libc::SO_KEEPALIVE);
const KEEP_IDLE: Key = (IPPROTO_TCP, libc::TCP_KEEPIDLE);
const KEEP_INTERVAL: Key = (IPPROTO_TCP, libc::TCP_KEEPINTVL);
const KEEP_PROBES: Key = (IPPROTO_TCP, libc::TCP_KEEPCNT);
const SYN_RETRIES: Key = (IPPROTO_TCP, libc::TCP_SYNCNT);
const USER_TIMEOUT: Key = (IPPROTO_TCP, libc::TCP_USER_TIMEOUT);
const DEFER_ACCEPT: Key = (IPPROTO_TCP, libc::TCP_DEFER_ACCEPT);
const UNSENT_LIMIT: Key = (IPPROTO_TCP, libc::TCP_NOTSENT_LOWAT);
const WINDOW_CLAMP: Key = (IPPROTO_TCP, libc::TCP_WINDOW_CLAMP);
const ORPHAN_TIMEOUT: Key = (IPPROTO_TCP, libc::TCP_LINGER2);
const MTU_DISCOVERY: Key = (IPPROTO_IP, libc::IP_MTU_DISCOVER);

/// The largest size that a program may request for a buffer (`rmem_max` and `wmem_max`).
const MAX_BUFFER_BYTES: u32 = 4 << 20;
/// What may be in flight besides the unsent bytes of `TCP_NOTSENT_LOWAT`.
const IN_FLIGHT_BYTES: usize = 64 << 10;
/// The size of an algorithm's name, which is also the most that any option needs.
pub(crate) const MAX_VALUE_BYTES: usize = 16;

/// Why a call on an option fails.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Failure {
    /// Linux could fail in the same way.
    Error(Errno),
    /// The simulation does not support it.
    Limit,
}

/// The options that a program has set. An accepted socket inherits those of its listener.
#[derive(Debug, Clone, Default)]
pub(crate) struct Options {
    integers: BTreeMap<Key, i32>,
    /// `struct linger`: whether it is on, and the time in seconds.
    linger: [i32; 2],
    congestion_control: Option<Vec<u8>>,
}

impl Options {
    pub(crate) fn set(&mut self, key: Key, bytes: &[u8]) -> Result<(), Failure> {
        const INVALID: Failure = Failure::Error(Errno::EINVAL);
        let Row { values, class, .. } = table::find(key).ok_or(Failure::Limit)?;
        let word = |index: usize| match (bytes.as_chunks().0.get(index), bytes) {
            (Some(word), _) => Ok(i32::from_ne_bytes(*word)),
            (None, [byte, ..]) if key.0 == IPPROTO_IP => Ok(i32::from(*byte)),
            (None, _) => Err(INVALID),
        };
        let value = match (class, values) {
            (Class::Refused(error, _), _) => return Err(Failure::Error(error)),
            (_, Values::Computed) => return Err(Failure::Error(Errno::ENOPROTOOPT)),
            (Class::Unsupported, Values::Opaque) => return Err(Failure::Limit),
            (_, Values::Opaque) => return Ok(()),
            (_, Values::Name) => {
                self.congestion_control = Some(bytes.to_vec());
                return Ok(());
            }
            (_, Values::Linger) => {
                self.linger = [i32::from(word(0)? != 0), word(1)?];
                return Ok(());
            }
            (_, Values::Flag(_)) => i32::from(word(0)? != 0),
            (_, Values::Buffer(least)) => {
                least.max(2 * word(0)?.cast_unsigned().min(MAX_BUFFER_BYTES).cast_signed())
            }
            (_, Values::Backoff) => {
                let (wanted, mut rounded) = (word(0)?, (0..=255).map(backoff_s));
                rounded.find(|&seconds| seconds >= wanted).unwrap_or(backoff_s(255))
            }
            (_, Values::Range(least, most, _)) => {
                Some(word(0)?).filter(|value| (least..=most).contains(value)).ok_or(INVALID)?
            }
        };
        // With a negative `TCP_LINGER2`, Linux resets a connection after its FIN. Any other timeout
        // is unobservable, since data for a closed socket resets the connection anyway.
        if class == Class::Unsupported && Some(value) != self.integer(key)
            || key == ORPHAN_TIMEOUT && value < 0
        {
            return Err(Failure::Limit);
        }
        self.integers.insert(key, value);
        Ok(())
    }

    /// The value of an option that does not follow from the socket's state.
    pub(crate) fn get(&self, key: Key) -> Result<Vec<u8>, Failure> {
        const ABSENT: Failure = Failure::Error(Errno::ENOPROTOOPT);
        let Row { values, class, .. } = table::find(key).ok_or(ABSENT)?;
        match values {
            Values::Linger => Ok(self.linger.map(i32::to_ne_bytes).concat()),
            Values::Name => {
                let mut name = self.congestion_control.clone().unwrap_or(b"cubic".into());
                name.resize(MAX_VALUE_BYTES, 0);
                Ok(name)
            }
            Values::Opaque if class == Class::Unsupported => Err(Failure::Limit),
            _ => Ok(self.integer(key).ok_or(ABSENT)?.to_ne_bytes().to_vec()),
        }
    }

    fn integer(&self, key: Key) -> Option<i32> {
        self.integers.get(&key).copied().or_else(|| match table::find(key)?.values {
            Values::Flag(default) => Some(default.into()),
            Values::Range(_, _, default) => Some(default),
            Values::Buffer(_) => Some(WINDOW_BYTES as i32),
            Values::Backoff => Some(0),
            Values::Linger | Values::Name | Values::Computed | Values::Opaque => None,
        })
    }

    /// The value of an option, if the program has set a positive one.
    pub(crate) fn positive(&self, key: Key) -> Option<usize> {
        usize::try_from(*self.integers.get(&key)?).ok().filter(|&value| value > 0)
    }

    /// Whether a flag that is off by default has been turned on.
    pub(crate) fn is_on(&self, key: Key) -> bool {
        self.positive(key).is_some()
    }

    /// An option that asks for control messages which the simulation lacks.
    pub(crate) fn missing_control_message(&self) -> Option<&'static str> {
        let rows = self.integers.keys().filter(|&&key| self.is_on(key));
        let mut rows = rows.filter_map(|&key| table::find(key));
        rows.find(|row| row.class == Class::Ancillary).map(|row| row.name)
    }

    /// Whether closing the socket resets the connection.
    pub(super) fn aborts_on_close(&self) -> bool {
        self.linger == [1, 0]
    }

    /// Whether a datagram that is larger than a packet fails.
    pub(super) fn forbids_fragments(&self) -> bool {
        matches!(
            self.integer(MTU_DISCOVERY),
            Some(libc::IP_PMTUDISC_DO..=libc::IP_PMTUDISC_INTERFACE)
        )
    }

    /// How long a listener hides a connection that has sent no data.
    pub(super) fn accept_delay(&self) -> Option<Duration> {
        self.positive(DEFER_ACCEPT).map(|seconds| Duration::from_secs(seconds as u64))
    }

    /// How many bytes a TCP socket sends without an acknowledgment.
    pub(super) fn window_bytes(&self) -> usize {
        let unsent = self.positive(UNSENT_LIMIT).map_or(usize::MAX, |it| it + IN_FLIGHT_BYTES);
        self.positive(SEND_BUFFER).unwrap_or(WINDOW_BYTES).min(unsent)
    }

    /// The size of a TCP socket's receive buffer, if the program has chosen one.
    pub(super) fn stream_buffer_bytes(&self) -> Option<usize> {
        let clamp = self.positive(WINDOW_CLAMP).map(|bytes| bytes.min(MAX_BUFFER_BYTES as usize));
        self.positive(RECEIVE_BUFFER).into_iter().chain(clamp).min()
    }

    pub(super) fn keep_alive(&self) -> Option<KeepAlive> {
        let positive = |key| self.integer(key).map(i32::unsigned_abs);
        let seconds = |key| positive(key).map(|seconds| Duration::from_secs(seconds.into()));
        self.is_on(KEEP_ALIVE).then_some(KeepAlive {
            idle: seconds(KEEP_IDLE)?,
            interval: seconds(KEEP_INTERVAL)?,
            probes: positive(KEEP_PROBES)?,
        })
    }

    pub(super) fn tuning(&self) -> Tuning {
        let default = Tuning::default();
        let user_timeout = self.positive(USER_TIMEOUT).map(|ms| Duration::from_millis(ms as u64));
        let retried = self.positive(SYN_RETRIES).map_or(default.connect_timeout, |retries| {
            Duration::from_secs(backoff_s(retries as u32 + 1).unsigned_abs().into())
        });
        Tuning {
            connect_timeout: retried.min(user_timeout.unwrap_or(Duration::MAX)),
            user_timeout,
            lingers: self.linger[0] == 1 && self.linger[1] != 0,
            update_bytes: default.update_bytes.min(self.window_bytes() / 4),
        }
    }
}

/// An option's name, for a notice.
pub(crate) fn name(key @ (level, number): Key) -> String {
    table::find(key)
        .map_or_else(|| format!("level {level}, option {number}"), |row| row.name.into())
}

/// The total of this many timeouts of a handshake, which double from one second to two minutes.
fn backoff_s(timeouts: u32) -> i32 {
    (0..timeouts).map(|index| 2_i32.saturating_pow(index).min(120)).sum()
}
