//! Every socket option of Linux 6.6, and how the simulation treats it. Setting a later option
//! fails, and is a limit.

use nix::errno::Errno;
use nix::libc;

use self::Class::{Ancillary, Exact, Harmless, Limited, Modeled, Refused, Unsupported};
use self::Values::{Backoff, Buffer, Computed, Linger, Name, Opaque, Range};

/// The level and number of an option.
pub(crate) type Key = (i32, i32);

#[derive(Debug, Clone, Copy)]
pub(super) struct Row {
    pub(super) name: &'static str,
    number: i32,
    pub(super) values: Values,
    pub(super) class: Class,
}

/// How an option compares with Linux's.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Class {
    /// It behaves as on Linux.
    Exact,
    /// It has Linux's effect, with the sizes and times of the model.
    Modeled,
    /// It is only stored. The text is the reason why that can't change a run.
    Harmless(&'static str),
    /// Setting it fails, as it does on some machines. The text says on which.
    Refused(Errno, &'static str),
    /// It is modeled in part. The call that would observe the rest records a limit.
    Limited,
    /// It asks for control messages, which are missing. A `recvmsg` with room for them is a limit.
    Ancillary,
    /// Any value but the default fails, and is a limit.
    Unsupported,
}

const TUNES_PACKETS: Class = Harmless("it shapes packets, and no link has a limited bandwidth");
const TUNES_KERNEL: Class = Harmless("it only changes the kernel's use of processors and memory");
const SENDS_AT_ONCE: Class = Harmless("it only delays data, and a faster network is possible");
const ONE_SUBNET: Class = Harmless("there is only one route to each host, without a router");
const ONLY_LOOPBACK: Class = Harmless("IPv6 never leaves the loopback interface");
const NO_COOKIES: Class = Harmless("no server issues a cookie, so all handshakes are ordinary");
const NO_EFFECT: Class = Harmless("Linux ignores it on such a socket");
const NEVER_OCCURS: Class = Harmless("it is about something that never arrives on this network");
const LIMITED_AT_SEND: Class = Harmless("sending the traffic that it affects is a limit");
const OPTIONAL: Class = Refused(Errno::ENOPROTOOPT, "a kernel that is older, or built without it");
const PRIVILEGED: Class = Refused(Errno::EPERM, "a container without network privileges");

/// The values that an option has.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Values {
    /// Any nonzero value is stored as 1. The field is the default.
    Flag(bool),
    /// The least value, the greatest one, and the default.
    Range(i32, i32, i32),
    /// A size, which the kernel doubles. The field is the least result.
    Buffer(i32),
    /// Seconds, which the kernel rounds up to a retransmission of the handshake.
    Backoff,
    /// A `struct linger`.
    Linger,
    /// The name of an algorithm.
    Name,
    /// It can't be set, and follows from the socket's state.
    Computed,
    /// The value is not stored.
    Opaque,
}

const OFF: Values = Values::Flag(false);
const ON: Values = Values::Flag(true);
const MAX: i32 = i32::MAX;

const fn any(default: i32) -> Values {
    Range(i32::MIN, MAX, default)
}

const fn row(name: &'static str, number: i32, values: Values, class: Class) -> Row {
    Row { name, number, values, class }
}

const LEVELS: [(i32, &[Row]); 6] = [
    (libc::SOL_SOCKET, SOCKET),
    (libc::IPPROTO_IP, IP),
    (libc::IPPROTO_IPV6, IPV6),
    (libc::IPPROTO_TCP, TCP),
    (libc::IPPROTO_UDP, UDP),
    (libc::SOL_NETLINK, NETLINK),
];

pub(super) fn find((level, number): Key) -> Option<Row> {
    let (_, rows) = LEVELS.iter().find(|(known, _)| *known == level)?;
    rows.iter().find(|row| row.number == number).copied()
}

// The numbers are the same on x86-64 and arm64.
const SOCKET: &[Row] = &[
    row("SO_DEBUG", 1, OFF, TUNES_KERNEL),
    row("SO_REUSEADDR", 2, OFF, Modeled),
    row("SO_TYPE", 3, Computed, Exact),
    row("SO_ERROR", 4, Computed, Exact),
    row("SO_DONTROUTE", 5, OFF, ONE_SUBNET),
    row("SO_BROADCAST", 6, OFF, LIMITED_AT_SEND),
    row("SO_SNDBUF", 7, Buffer(4608), Modeled),
    row("SO_RCVBUF", 8, Buffer(2304), Modeled),
    row("SO_KEEPALIVE", 9, OFF, Modeled),
    row("SO_OOBINLINE", 10, OFF, LIMITED_AT_SEND),
    row("SO_NO_CHECK", 11, OFF, TUNES_PACKETS),
    row("SO_PRIORITY", 12, any(0), TUNES_PACKETS),
    row("SO_LINGER", 13, Linger, Limited),
    row("SO_BSDCOMPAT", 14, any(0), NO_EFFECT),
    row("SO_REUSEPORT", 15, OFF, Modeled),
    row("SO_PASSCRED", 16, OFF, Ancillary),
    row("SO_PEERCRED", 17, Computed, Exact),
    row("SO_RCVLOWAT", 18, any(1), Unsupported),
    row("SO_SNDLOWAT", 19, Computed, Exact),
    row("SO_RCVTIMEO", 20, Opaque, Exact),
    row("SO_SNDTIMEO", 21, Opaque, Exact),
    row("SO_BINDTODEVICE", 25, Opaque, Unsupported),
    row("SO_ATTACH_FILTER", 26, Opaque, Unsupported),
    row("SO_DETACH_FILTER", 27, Opaque, Unsupported),
    row("SO_PEERNAME", 28, Opaque, Unsupported),
    row("SO_TIMESTAMP", 29, OFF, Ancillary),
    row("SO_ACCEPTCONN", 30, Computed, Exact),
    row("SO_PEERSEC", 31, Opaque, OPTIONAL),
    row("SO_SNDBUFFORCE", 32, Opaque, PRIVILEGED),
    row("SO_RCVBUFFORCE", 33, Opaque, PRIVILEGED),
    row("SO_PASSSEC", 34, OFF, NO_EFFECT),
    row("SO_TIMESTAMPNS", 35, OFF, Ancillary),
    row("SO_MARK", 36, any(0), PRIVILEGED),
    row("SO_TIMESTAMPING", 37, any(0), Unsupported),
    row("SO_PROTOCOL", 38, Computed, Exact),
    row("SO_DOMAIN", 39, Computed, Exact),
    row("SO_RXQ_OVFL", 40, OFF, Ancillary),
    row("SO_WIFI_STATUS", 41, OFF, NO_EFFECT),
    row("SO_PEEK_OFF", 42, any(-1), Unsupported),
    row("SO_NOFCS", 43, OFF, NO_EFFECT),
    row("SO_LOCK_FILTER", 44, OFF, Unsupported),
    row("SO_SELECT_ERR_QUEUE", 45, OFF, Unsupported),
    row("SO_BUSY_POLL", 46, any(0), TUNES_KERNEL),
    row("SO_MAX_PACING_RATE", 47, any(-1), Unsupported),
    row("SO_BPF_EXTENSIONS", 48, Opaque, Unsupported),
    row("SO_INCOMING_CPU", 49, any(-1), TUNES_KERNEL),
    row("SO_ATTACH_BPF", 50, Opaque, Unsupported),
    row("SO_ATTACH_REUSEPORT_CBPF", 51, Opaque, Unsupported),
    row("SO_ATTACH_REUSEPORT_EBPF", 52, Opaque, Unsupported),
    row("SO_CNX_ADVICE", 53, Opaque, ONE_SUBNET),
    row("SO_MEMINFO", 55, Opaque, Unsupported),
    row("SO_INCOMING_NAPI_ID", 56, Opaque, OPTIONAL),
    row("SO_COOKIE", 57, Opaque, Unsupported),
    row("SO_PEERGROUPS", 59, Opaque, Unsupported),
    row("SO_ZEROCOPY", 60, Opaque, OPTIONAL),
    row("SO_TXTIME", 61, Opaque, Unsupported),
    row("SO_BINDTOIFINDEX", 62, any(0), Unsupported),
    row("SO_TIMESTAMP_NEW", 63, OFF, Ancillary),
    row("SO_TIMESTAMPNS_NEW", 64, OFF, Ancillary),
    row("SO_TIMESTAMPING_NEW", 65, any(0), Unsupported),
    row("SO_RCVTIMEO_NEW", 66, Opaque, Unsupported),
    row("SO_SNDTIMEO_NEW", 67, Opaque, Unsupported),
    row("SO_DETACH_REUSEPORT_BPF", 68, Opaque, Unsupported),
    row("SO_PREFER_BUSY_POLL", 69, OFF, TUNES_KERNEL),
    row("SO_BUSY_POLL_BUDGET", 70, Opaque, TUNES_KERNEL),
    row("SO_NETNS_COOKIE", 71, Opaque, OPTIONAL),
    row("SO_BUF_LOCK", 72, any(0), TUNES_KERNEL),
    row("SO_RESERVE_MEM", 73, any(0), TUNES_KERNEL),
    row("SO_TXREHASH", 74, any(1), ONE_SUBNET),
    row("SO_RCVMARK", 75, OFF, Ancillary),
];

const IP: &[Row] = &[
    row("IP_TOS", 1, any(0), TUNES_PACKETS),
    row("IP_TTL", 2, Range(-1, 255, 64), ONE_SUBNET),
    row("IP_HDRINCL", 3, OFF, Unsupported),
    row("IP_OPTIONS", 4, Opaque, Unsupported),
    row("IP_ROUTER_ALERT", 5, OFF, Unsupported),
    row("IP_RECVOPTS", 6, OFF, NEVER_OCCURS),
    row("IP_RETOPTS", 7, OFF, NEVER_OCCURS),
    row("IP_PKTINFO", 8, OFF, Modeled),
    row("IP_PKTOPTIONS", 9, Opaque, Unsupported),
    row("IP_MTU_DISCOVER", 10, Range(0, 5, 1), Modeled),
    row("IP_RECVERR", 11, OFF, Limited),
    row("IP_RECVTTL", 12, OFF, Ancillary),
    row("IP_RECVTOS", 13, OFF, Ancillary),
    row("IP_MTU", 14, Computed, Modeled),
    row("IP_FREEBIND", 15, OFF, Exact),
    row("IP_IPSEC_POLICY", 16, Opaque, PRIVILEGED),
    row("IP_XFRM_POLICY", 17, Opaque, PRIVILEGED),
    row("IP_PASSSEC", 18, OFF, NEVER_OCCURS),
    row("IP_TRANSPARENT", 19, OFF, Unsupported),
    row("IP_RECVORIGDSTADDR", 20, OFF, Ancillary),
    row("IP_MINTTL", 21, any(0), Unsupported),
    row("IP_NODEFRAG", 22, OFF, Unsupported),
    row("IP_CHECKSUM", 23, OFF, Ancillary),
    row("IP_BIND_ADDRESS_NO_PORT", 24, OFF, Exact),
    row("IP_RECVFRAGSIZE", 25, OFF, NEVER_OCCURS),
    row("IP_RECVERR_RFC4884", 26, OFF, NEVER_OCCURS),
    row("IP_MULTICAST_IF", 32, any(0), LIMITED_AT_SEND),
    row("IP_MULTICAST_TTL", 33, Range(-1, 255, 1), LIMITED_AT_SEND),
    row("IP_MULTICAST_LOOP", 34, ON, LIMITED_AT_SEND),
    row("IP_ADD_MEMBERSHIP", 35, Opaque, LIMITED_AT_SEND),
    row("IP_DROP_MEMBERSHIP", 36, Opaque, LIMITED_AT_SEND),
    row("IP_UNBLOCK_SOURCE", 37, Opaque, LIMITED_AT_SEND),
    row("IP_BLOCK_SOURCE", 38, Opaque, LIMITED_AT_SEND),
    row("IP_ADD_SOURCE_MEMBERSHIP", 39, Opaque, LIMITED_AT_SEND),
    row("IP_DROP_SOURCE_MEMBERSHIP", 40, Opaque, LIMITED_AT_SEND),
    row("IP_MSFILTER", 41, Opaque, Unsupported),
    row("MCAST_JOIN_GROUP", 42, Opaque, LIMITED_AT_SEND),
    row("MCAST_BLOCK_SOURCE", 43, Opaque, LIMITED_AT_SEND),
    row("MCAST_UNBLOCK_SOURCE", 44, Opaque, LIMITED_AT_SEND),
    row("MCAST_LEAVE_GROUP", 45, Opaque, LIMITED_AT_SEND),
    row("MCAST_JOIN_SOURCE_GROUP", 46, Opaque, LIMITED_AT_SEND),
    row("MCAST_LEAVE_SOURCE_GROUP", 47, Opaque, LIMITED_AT_SEND),
    row("MCAST_MSFILTER", 48, Opaque, Unsupported),
    row("IP_MULTICAST_ALL", 49, ON, LIMITED_AT_SEND),
    row("IP_UNICAST_IF", 50, any(0), ONE_SUBNET),
    row("IP_LOCAL_PORT_RANGE", 51, Opaque, OPTIONAL),
    row("IP_PROTOCOL", 52, Opaque, OPTIONAL),
];

const IPV6: &[Row] = &[
    row("IPV6_ADDRFORM", 1, Opaque, Unsupported),
    row("IPV6_2292PKTINFO", 2, OFF, Ancillary),
    row("IPV6_2292HOPOPTS", 3, OFF, NEVER_OCCURS),
    row("IPV6_2292DSTOPTS", 4, OFF, NEVER_OCCURS),
    row("IPV6_2292RTHDR", 5, OFF, NEVER_OCCURS),
    row("IPV6_2292PKTOPTIONS", 6, Opaque, Unsupported),
    row("IPV6_2292HOPLIMIT", 8, OFF, Ancillary),
    row("IPV6_FLOWINFO", 11, OFF, Ancillary),
    row("IPV6_UNICAST_HOPS", 16, Range(-1, 255, 64), ONE_SUBNET),
    row("IPV6_MULTICAST_IF", 17, any(0), LIMITED_AT_SEND),
    row("IPV6_MULTICAST_HOPS", 18, Range(-1, 255, 1), LIMITED_AT_SEND),
    row("IPV6_MULTICAST_LOOP", 19, ON, LIMITED_AT_SEND),
    row("IPV6_ADD_MEMBERSHIP", 20, Opaque, LIMITED_AT_SEND),
    row("IPV6_DROP_MEMBERSHIP", 21, Opaque, LIMITED_AT_SEND),
    row("IPV6_ROUTER_ALERT", 22, OFF, Unsupported),
    row("IPV6_MTU_DISCOVER", 23, Range(0, 5, 1), ONLY_LOOPBACK),
    row("IPV6_MTU", 24, Opaque, ONLY_LOOPBACK),
    row("IPV6_RECVERR", 25, OFF, Limited),
    row("IPV6_V6ONLY", 26, OFF, Exact),
    row("IPV6_JOIN_ANYCAST", 27, Opaque, PRIVILEGED),
    row("IPV6_LEAVE_ANYCAST", 28, Opaque, Unsupported),
    row("IPV6_MULTICAST_ALL", 29, ON, LIMITED_AT_SEND),
    row("IPV6_ROUTER_ALERT_ISOLATE", 30, OFF, NEVER_OCCURS),
    row("IPV6_RECVERR_RFC4884", 31, OFF, NEVER_OCCURS),
    row("IPV6_FLOWLABEL_MGR", 32, Opaque, Unsupported),
    row("IPV6_FLOWINFO_SEND", 33, OFF, TUNES_PACKETS),
    row("IPV6_IPSEC_POLICY", 34, Opaque, PRIVILEGED),
    row("IPV6_XFRM_POLICY", 35, Opaque, PRIVILEGED),
    row("MCAST_JOIN_GROUP", 42, Opaque, LIMITED_AT_SEND),
    row("MCAST_BLOCK_SOURCE", 43, Opaque, LIMITED_AT_SEND),
    row("MCAST_UNBLOCK_SOURCE", 44, Opaque, LIMITED_AT_SEND),
    row("MCAST_LEAVE_GROUP", 45, Opaque, LIMITED_AT_SEND),
    row("MCAST_JOIN_SOURCE_GROUP", 46, Opaque, LIMITED_AT_SEND),
    row("MCAST_LEAVE_SOURCE_GROUP", 47, Opaque, LIMITED_AT_SEND),
    row("MCAST_MSFILTER", 48, Opaque, Unsupported),
    row("IPV6_RECVPKTINFO", 49, OFF, Modeled),
    row("IPV6_PKTINFO", 50, Opaque, Unsupported),
    row("IPV6_RECVHOPLIMIT", 51, OFF, Ancillary),
    row("IPV6_RECVHOPOPTS", 53, OFF, NEVER_OCCURS),
    row("IPV6_HOPOPTS", 54, Opaque, PRIVILEGED),
    row("IPV6_RTHDRDSTOPTS", 55, Opaque, PRIVILEGED),
    row("IPV6_RECVRTHDR", 56, OFF, NEVER_OCCURS),
    row("IPV6_RTHDR", 57, Opaque, Unsupported),
    row("IPV6_RECVDSTOPTS", 58, OFF, NEVER_OCCURS),
    row("IPV6_DSTOPTS", 59, Opaque, PRIVILEGED),
    row("IPV6_RECVPATHMTU", 60, OFF, NEVER_OCCURS),
    row("IPV6_PATHMTU", 61, Opaque, Unsupported),
    row("IPV6_DONTFRAG", 62, OFF, ONLY_LOOPBACK),
    row("IPV6_USE_MIN_MTU", 63, Opaque, OPTIONAL),
    row("IP6T_SO_SET_REPLACE", 64, Opaque, PRIVILEGED),
    row("IP6T_SO_SET_ADD_COUNTERS", 65, Opaque, PRIVILEGED),
    row("IPV6_RECVTCLASS", 66, OFF, Ancillary),
    row("IPV6_TCLASS", 67, Range(-1, 255, 0), TUNES_PACKETS),
    row("IP6T_SO_GET_REVISION_MATCH", 68, Opaque, PRIVILEGED),
    row("IP6T_SO_GET_REVISION_TARGET", 69, Opaque, PRIVILEGED),
    row("IPV6_AUTOFLOWLABEL", 70, ON, TUNES_PACKETS),
    row("IPV6_ADDR_PREFERENCES", 72, any(1280), ONLY_LOOPBACK),
    row("IPV6_MINHOPCOUNT", 73, any(0), Unsupported),
    row("IPV6_RECVORIGDSTADDR", 74, OFF, Ancillary),
    row("IPV6_TRANSPARENT", 75, OFF, Unsupported),
    row("IPV6_UNICAST_IF", 76, any(0), ONLY_LOOPBACK),
    row("IPV6_RECVFRAGSIZE", 77, OFF, NEVER_OCCURS),
    row("IPV6_FREEBIND", 78, OFF, Exact),
];

const TCP: &[Row] = &[
    row("TCP_NODELAY", 1, OFF, SENDS_AT_ONCE),
    row("TCP_MAXSEG", 2, Range(0, MAX, 1448), TUNES_PACKETS),
    row("TCP_CORK", 3, OFF, SENDS_AT_ONCE),
    row("TCP_KEEPIDLE", 4, Range(1, 32767, 7200), Modeled),
    row("TCP_KEEPINTVL", 5, Range(1, 32767, 75), Modeled),
    row("TCP_KEEPCNT", 6, Range(1, 127, 9), Modeled),
    row("TCP_SYNCNT", 7, Range(1, 127, 6), Modeled),
    row("TCP_LINGER2", 8, any(60), Limited),
    row("TCP_DEFER_ACCEPT", 9, Backoff, Modeled),
    row("TCP_WINDOW_CLAMP", 10, any(0), Modeled),
    row("TCP_INFO", 11, Computed, Limited),
    row("TCP_QUICKACK", 12, ON, TUNES_PACKETS),
    row("TCP_CONGESTION", 13, Name, TUNES_PACKETS),
    row("TCP_MD5SIG", 14, Opaque, Unsupported),
    row("TCP_THIN_LINEAR_TIMEOUTS", 16, OFF, Unsupported),
    row("TCP_THIN_DUPACK", 17, any(0), NO_EFFECT),
    row("TCP_USER_TIMEOUT", 18, Range(0, MAX, 0), Modeled),
    row("TCP_REPAIR", 19, any(0), PRIVILEGED),
    row("TCP_REPAIR_QUEUE", 20, Opaque, PRIVILEGED),
    row("TCP_QUEUE_SEQ", 21, Opaque, PRIVILEGED),
    row("TCP_REPAIR_OPTIONS", 22, Opaque, PRIVILEGED),
    row("TCP_FASTOPEN", 23, Range(0, MAX, 0), NO_COOKIES),
    row("TCP_TIMESTAMP", 24, Opaque, PRIVILEGED),
    row("TCP_NOTSENT_LOWAT", 25, any(0), Modeled),
    row("TCP_CC_INFO", 26, Opaque, Unsupported),
    row("TCP_SAVE_SYN", 27, any(0), Unsupported),
    row("TCP_SAVED_SYN", 28, Opaque, Unsupported),
    row("TCP_REPAIR_WINDOW", 29, Opaque, PRIVILEGED),
    row("TCP_FASTOPEN_CONNECT", 30, Range(0, 1, 0), NO_COOKIES),
    row("TCP_ULP", 31, Opaque, OPTIONAL),
    row("TCP_MD5SIG_EXT", 32, Opaque, Unsupported),
    row("TCP_FASTOPEN_KEY", 33, Opaque, NO_COOKIES),
    row("TCP_FASTOPEN_NO_COOKIE", 34, OFF, Unsupported),
    row("TCP_ZEROCOPY_RECEIVE", 35, Opaque, OPTIONAL),
    row("TCP_INQ", 36, Opaque, OPTIONAL),
    row("TCP_TX_DELAY", 37, any(0), Unsupported),
];

const UDP: &[Row] = &[
    row("UDP_CORK", 1, OFF, Unsupported),
    row("UDPLITE_SEND_CSCOV", 10, Opaque, OPTIONAL),
    row("UDPLITE_RECV_CSCOV", 11, Opaque, OPTIONAL),
    row("UDP_ENCAP", 100, any(0), Unsupported),
    row("UDP_NO_CHECK6_TX", 101, OFF, Unsupported),
    row("UDP_NO_CHECK6_RX", 102, OFF, NEVER_OCCURS),
    row("UDP_SEGMENT", 103, Opaque, OPTIONAL),
    row("UDP_GRO", 104, Opaque, OPTIONAL),
];

const NETLINK: &[Row] = &[
    row("NETLINK_ADD_MEMBERSHIP", 1, Opaque, NEVER_OCCURS),
    row("NETLINK_DROP_MEMBERSHIP", 2, Opaque, NEVER_OCCURS),
    row("NETLINK_PKTINFO", 3, OFF, Ancillary),
    row("NETLINK_BROADCAST_ERROR", 4, OFF, NEVER_OCCURS),
    row("NETLINK_NO_ENOBUFS", 5, OFF, NEVER_OCCURS),
    row("NETLINK_LISTEN_ALL_NSID", 8, OFF, PRIVILEGED),
    row("NETLINK_LIST_MEMBERSHIPS", 9, Opaque, OPTIONAL),
    row("NETLINK_CAP_ACK", 10, Opaque, OPTIONAL),
    row("NETLINK_EXT_ACK", 11, Opaque, OPTIONAL),
    row("NETLINK_GET_STRICT_CHK", 12, Opaque, OPTIONAL),
];

#[cfg(test)]
mod tests {
    use rustix::net::{AddressFamily, SocketType, socket};

    use super::*;
    use crate::linux::kernel::sys;

    /// The kernel may be newer than the table, so this ignores the numbers after the last row.
    #[test]
    fn every_option_that_the_kernel_knows_has_a_class() {
        let mut known_count = 0;
        for (level, rows) in LEVELS {
            assert!(rows.is_sorted_by(|left, right| left.number < right.number), "level {level}");
            let family = match level {
                libc::IPPROTO_IPV6 => AddressFamily::INET6,
                libc::SOL_NETLINK => AddressFamily::NETLINK,
                _ => AddressFamily::INET,
            };
            let is_tcp = level == libc::IPPROTO_TCP;
            let kind = if is_tcp { SocketType::STREAM } else { SocketType::DGRAM };
            for number in 0..=rows[rows.len() - 1].number {
                // A machine may lack IPv6.
                let Ok(socket) = socket(family, kind, None) else { continue };
                Errno::clear();
                sys::socket_option::<8>(&socket, level, number);
                let is_readable = Errno::last() != Errno::ENOPROTOOPT;
                let is_known = is_readable
                    || sys::set_socket_option(&socket, level, number, 0)
                    || Errno::last() != Errno::ENOPROTOOPT;
                assert!(!is_known || find((level, number)).is_some(), "{level}, {number}");
                known_count += usize::from(is_known);
            }
        }
        assert!(known_count > 100, "the kernel knows only {known_count} options");
    }
}
