//! MySQL and MariaDB, by the "Client/Server Protocol" of each. A message is a packet: a length of
//! three bytes, a sequence number, and a body.
//!
//! The reply to a statement is a series of results, each an OK packet or a result set. An ERR
//! packet may replace any packet, and ends the reply.

use glomers_world::Side;

use super::session::{Debt, FrameError, Message, Output, Pipeline, Session};

pub(crate) const COM_QUIT: u8 = 0x01;
const COM_FIELD_LIST: u8 = 0x04;
const COM_STATISTICS: u8 = 0x09;
const COM_CHANGE_USER: u8 = 0x11;
const COM_BINLOG_DUMP: u8 = 0x12;
pub(crate) const COM_STMT_PREPARE: u8 = 0x16;
pub(crate) const COM_STMT_SEND_LONG_DATA: u8 = 0x18;
pub(crate) const COM_STMT_CLOSE: u8 = 0x19;
const COM_STMT_FETCH: u8 = 0x1c;
const COM_BINLOG_DUMP_GTID: u8 = 0x1e;

const OK: u8 = 0x00;
const LOCAL_INFILE: u8 = 0xfb;
const EOF: u8 = 0xfe;
const ERR: u8 = 0xff;

/// The capabilities with which a client turns on zlib, TLS and zstd.
pub(crate) const UNREADABLE_CAPABILITIES: u32 = (1 << 5) | (1 << 11) | (1 << 26);
const CLIENT_DEPRECATE_EOF: u32 = 1 << 24;
const SERVER_MORE_RESULTS_EXISTS: u16 = 0x08;
const SERVER_STATUS_CURSOR_EXISTS: u16 = 0x40;

const HEADER_BYTES: usize = 4;
/// The next packet continues a body of this length.
const MAX_BODY_BYTES: usize = 0xff_ffff;

#[derive(Clone, Default)]
pub(super) struct MySql {
    /// The first packet of each reply.
    pipeline: Pipeline<Next>,
    /// The next packet of the reply in progress.
    next: Option<Next>,
    /// `None` until the client has responded to the greeting.
    capabilities: Option<u32>,
    is_uploading: bool,
    /// Whether each side's next packet continues a long body.
    continues_request: bool,
    continues_reply: bool,
}

/// What the server sends next.
#[derive(Clone, Copy)]
enum Next {
    /// One packet, as in each round of authentication.
    Single,
    Result,
    /// This many definitions of a result's columns.
    Columns(u64),
    EndOfColumns,
    Rows,
    Prepared,
    /// This many packets about the parameters and columns of a prepared statement.
    Definitions(u64),
}

/// Whether a write of a server is a greeting: the protocol 10, and its own version.
pub(crate) fn is_greeting(data: &[u8]) -> bool {
    matches!(data, [_, 0, 0, 0, 10, b'0'..=b'9', ..])
}

impl Session for MySql {
    fn measure(&self, _: Side, data: &[u8]) -> Result<usize, FrameError> {
        let &[low, middle, high] = data.first_chunk().ok_or(FrameError::Incomplete)?;
        Ok(HEADER_BYTES + u32::from_le_bytes([low, middle, high, 0]) as usize)
    }

    fn read(
        &mut self,
        from: Side,
        Message { bytes, length }: Message<'_>,
        output: &mut Output,
    ) -> Result<(), FrameError> {
        let is_client = from == Side::Initiator;
        let is_long = length == HEADER_BYTES + MAX_BODY_BYTES;
        let continues =
            if is_client { &mut self.continues_request } else { &mut self.continues_reply };
        if std::mem::replace(continues, is_long) {
            return Ok(());
        }

        let sequence = bytes[HEADER_BYTES - 1];
        let body = &bytes[HEADER_BYTES..];
        match (is_client, is_long) {
            (true, _) => self.read_request(sequence, body, output),
            // Only a row can be this long, and it may begin like an EOF packet.
            (false, true) => Ok(()),
            (false, false) => self.read_reply(body, output).ok_or(FrameError::Unreadable),
        }
    }

    fn debt(&self) -> Debt {
        self.pipeline.debt()
    }
}

impl MySql {
    fn read_request(
        &mut self,
        sequence: u8,
        body: &[u8],
        output: &mut Output,
    ) -> Result<(), FrameError> {
        if self.capabilities.is_none() {
            self.capabilities = body.first_chunk().copied().map(u32::from_le_bytes);
            if self.capabilities.is_none_or(|flags| flags & UNREADABLE_CAPABILITIES != 0) {
                return Err(FrameError::Unreadable);
            }
        }

        let first = match (sequence, body) {
            // An empty packet ends the file of `LOAD DATA LOCAL`.
            (_, []) if self.is_uploading => Next::Result,
            _ if self.is_uploading => return Ok(()),
            (0, [COM_QUIT | COM_STMT_CLOSE | COM_STMT_SEND_LONG_DATA, ..]) => return Ok(()),
            (0, [COM_BINLOG_DUMP | COM_BINLOG_DUMP_GTID, ..]) => {
                return Err(FrameError::Unreadable);
            }
            (0, [COM_STMT_PREPARE, ..]) => Next::Prepared,
            (0, [COM_STMT_FETCH | COM_FIELD_LIST, ..]) => Next::Rows,
            (0, [COM_STATISTICS | COM_CHANGE_USER, ..]) | (1.., _) => Next::Single,
            (0, _) => Next::Result,
        };
        self.is_uploading = false;
        self.pipeline.expect(first, output)
    }

    /// `None` if the packet is malformed.
    fn read_reply(&mut self, body: &[u8], output: &mut Output) -> Option<()> {
        // Neither the greeting nor the error before an idle connection is closed has a request.
        let Some(expected) = self.next.or(self.pipeline.due()) else { return Some(()) };

        self.next = match (expected, body) {
            // MariaDB reports progress with the error code 0xffff.
            (_, [ERR, 0xff, 0xff, ..]) => Some(expected),
            (_, [ERR, error @ ..]) => {
                self.pipeline.refuse(error, output);
                None
            }
            // An OK packet follows when `caching_sha2_password` finds the password in its cache.
            (Next::Single, [1, 3]) => Some(expected),
            (Next::Single, _) => None,
            (Next::Result, [OK, ..]) | (Next::Result | Next::Rows, [EOF, ..]) => {
                let has_more = self.status_flags(body)? & SERVER_MORE_RESULTS_EXISTS != 0;
                has_more.then_some(Next::Result)
            }
            (Next::Result, [LOCAL_INFILE, ..]) => {
                self.is_uploading = true;
                None
            }
            (Next::Result, _) => match split_integer(body)? {
                // A client may have agreed to do without the definitions.
                (_, [0]) => Some(self.after_columns()),
                (count, _) => Some(Next::Columns(count)),
            },
            (Next::Columns(..=1), _) => Some(self.after_columns()),
            (Next::Columns(count), _) => Some(Next::Columns(count - 1)),
            (Next::EndOfColumns, _) => {
                let has_cursor = self.status_flags(body)? & SERVER_STATUS_CURSOR_EXISTS != 0;
                (!has_cursor).then_some(Next::Rows)
            }
            (Next::Rows, _) => Some(Next::Rows),
            (Next::Prepared, _) => match self.count_definitions(body)? {
                0 => None,
                count => Some(Next::Definitions(count)),
            },
            (Next::Definitions(count), _) => (count > 1).then(|| Next::Definitions(count - 1)),
        };
        if self.next.is_none() {
            self.pipeline.finish(output);
        }
        Some(())
    }

    fn has_eof_packets(&self) -> bool {
        self.capabilities.is_some_and(|flags| flags & CLIENT_DEPRECATE_EOF == 0)
    }

    fn after_columns(&self) -> Next {
        if self.has_eof_packets() { Next::EndOfColumns } else { Next::Rows }
    }

    /// The flags follow the count of warnings in an EOF packet, and two integers in an OK packet.
    fn status_flags(&self, body: &[u8]) -> Option<u16> {
        let rest = match body {
            [EOF, _, _, rest @ ..] if self.has_eof_packets() => rest,
            [OK | EOF, rest @ ..] => split_integer(split_integer(rest)?.1)?.1,
            _ => return None,
        };
        rest.first_chunk().copied().map(u16::from_le_bytes)
    }

    /// How many packets follow the first one in the reply to `COM_STMT_PREPARE`.
    fn count_definitions(&self, body: &[u8]) -> Option<u64> {
        let mut packets = 0;
        for offset in [5, 7] {
            let count = u16::from_le_bytes(*body.get(offset..)?.first_chunk()?);
            packets += u64::from(count) + u64::from(count > 0 && self.has_eof_packets());
        }
        let omits_definitions = body.get(12) == Some(&0);
        Some(if omits_definitions { 0 } else { packets })
    }
}

/// A length-encoded integer, and the bytes after it.
fn split_integer(data: &[u8]) -> Option<(u64, &[u8])> {
    let (digits, rest) = match data {
        [0xfc, rest @ ..] => rest.split_at_checked(2)?,
        [0xfd, rest @ ..] => rest.split_at_checked(3)?,
        [0xfe, rest @ ..] => rest.split_at_checked(8)?,
        _ => data.split_at_checked(1)?,
    };
    Some((digits.iter().rfold(0, |value, digit| (value << 8) | u64::from(*digit)), rest))
}
