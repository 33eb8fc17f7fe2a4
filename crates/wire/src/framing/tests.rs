//! A conversation is a list of writes, each with the steps that it must have. `>` begins a write of
//! the client, and `<` one of the server.

use std::time::Duration;

use proptest::prelude::*;

use super::*;
use crate::status::Status;

type Conversation = Vec<(Vec<u8>, &'static str)>;

/// Each part is bytes or text.
macro_rules! bytes {
    ($($part:expr),+) => { [$(AsRef::<[u8]>::as_ref(&$part)),+].concat() };
}

/// The steps of a write in words, except for the commands and bodies that any write may have.
fn describe(steps: Option<Vec<Step>>) -> Vec<String> {
    let Some(steps) = steps else { return vec!["unknown".to_owned()] };
    let describe = |step| match step {
        Step::Commands(_) | Step::Body { .. } => None,
        Step::Head { id, head, .. } => {
            Some(format!("{id} {}", String::from_utf8_lossy(&head).split(" HTTP").next()?))
        }
        Step::Cancel(id) => Some(format!("{id} canceled")),
        Step::Push => Some("push".to_owned()),
        Step::Reply(ReplyPart { id, status, is_last, .. }) => {
            let status = match status {
                Status::Http(code) => code.to_string(),
                other => format!("{other:?}").to_lowercase(),
            };
            Some(format!("{id} {status}{}", if is_last { "" } else { "…" }))
        }
    };
    steps.into_iter().filter_map(describe).collect()
}

fn side(write: &[u8]) -> Side {
    if write[0] == b'>' { Side::Initiator } else { Side::Acceptor }
}

/// Checks the steps of each write, and that a write has the same outcome wherever it is split. Only
/// the first write must be whole.
fn check(conversation: &Conversation) {
    let mut framer = Framer::default();
    for (index, (write, expected)) in conversation.iter().enumerate() {
        let now = Time::ZERO + Duration::from_millis(index as u64);
        let (from, data, before) = (side(write), &write[1..], framer.clone());
        let whole = describe(framer.read(now, from, data));
        assert_eq!(whole.join(", "), *expected, "{}", write.escape_ascii());
        if index == 0 || *expected == "unknown" {
            continue;
        }

        let halves = (1..data.len()).map(|end| vec![&data[..end], &data[end..]]);
        for pieces in halves.chain([data.chunks(1).collect()]) {
            let mut split = before.clone();
            let steps = pieces.iter().flat_map(|piece| describe(split.read(now, from, piece)));
            assert_eq!(outcome(steps.collect()), outcome(whole.clone()), "{pieces:?}");
            assert_eq!(split.debt(), framer.debt(), "{pieces:?}");
        }
    }
}

/// The steps without those parts of replies that a later part supersedes.
fn outcome(steps: Vec<String>) -> Vec<String> {
    let mut kept = Vec::<String>::new();
    for step in steps {
        let id = step.split(' ').next();
        kept.retain(|it| it.split(' ').next() != id || !(it.ends_with('…') || *it == step));
        kept.push(step);
    }
    kept
}

fn text(writes: &[(&str, &'static str)]) -> Conversation {
    writes.iter().map(|(write, steps)| (write.as_bytes().to_vec(), *steps)).collect()
}

fn http1() -> Conversation {
    text(&[
        (">PUT /a HTTP/1.1\r\nExpect: 100-continue\r\nContent-Length: 5\r\n\r\n", "1 PUT /a"),
        ("<HTTP/1.1 100 Continue\r\n\r\n", ""),
        (">GET /", ""),
        ("<HTTP/1.1 201 Created\r\ncontent-length: 12\r\n\r\n", "1 201…"),
        ("<HTTP/1.1 500", "1 201"),
        (">POST /b HTTP/1.1\r\nTransfer-Encoding: gzip, Chunked\r\n\r\n", "2 POST /b"),
        (">3;x=y\r\nabc\r\n0\r\nDigest: a\r\n\r\n", ""),
        ("<HTTP/1.1 103 Early Hints\r\nLink: </a>\r\n\r\n", ""),
        ("<HTTP/1.1 503 No\r\nTransfer-Encoding: chunked\r\n\r\n2\r\n\r\n\r\n", "2 refusal…"),
        ("<0\r\n\r\n", "2 refusal"),
        (">HEAD /c HTTP/1.1\r\n\r\n\r\nGET /d HTTP/1.1\r\n\r\n", "3 HEAD /c, 4 GET /d"),
        (
            "<HTTP/1.1 200 OK\r\nContent-Length: 9\r\n\r\n\
             HTTP/1.1 304 -\r\nContent-Length: 9\r\n\r\n",
            "3 200, 4 304",
        ),
        (">GET /e HTTP/1.0\r\n\r\n", "5 GET /e"),
        ("<HTTP/1.0 429 Later\r\n\r\nuntil the connection ends", "5 refusal…"),
    ])
}

fn redis() -> Conversation {
    const GET: &str = ">*2\r\n$3\r\nGET\r\n$1\r\na\r\n";
    text(&[
        (GET, ""),
        ("<$8\r\n-ERR a\r\n\r\n", "0 success"),
        (">*1\r\n$5\r\nMULTI\r\n*2\r\n$4\r\nINCR\r\n$1\r\na\r\n*1\r\n$4\r\nEXEC\r\n", ""),
        ("<+OK\r\n+QUEUED\r\n", ""),
        ("<*1\r\n-ERR value is not an integer or out of range\r\n", "1 refusal"),
        // Two requests are in flight, and the first has two inline commands.
        (">SET a 1\r\nLPUSH a 1\r\n", ""),
        (GET, ""),
        ("<+OK\r\n-WRONGTYPE Operation against a key\r\n$-1\r\n", "2 refusal, 3 success"),
        (GET, ""),
        ("<>2\r\n$10\r\ninvalidate\r\n*1\r\n$1\r\na\r\n", "push"),
        ("<!9\r\nERR later\r\n", "4 refusal"),
        (GET, ""),
        ("<|1\r\n+ttl\r\n-none\r\n", ""),
        ("<%2\r\n+a\r\n~2\r\n#t\r\n|1\r\n+a\r\n:1\r\n,1.5\r\n=5\r\ntxt:a\r\n", ""),
        ("<*3\r\n*0\r\n*-1\r\n_\r\n", "5 success"),
    ])
}

/// Each message begins with its type.
fn postgres(direction: &str, messages: &[&str]) -> Vec<u8> {
    let mut write = direction.as_bytes().to_vec();
    for message in messages {
        let (kind, body) = message.split_at(1);
        write.extend(bytes!(kind, (body.len() as u32 + 4).to_be_bytes(), body));
    }
    write
}

const ERROR: &str = "ESERROR\0VERROR\0C23505\0Mduplicate key\0\0";
const NOTICE: &str = "NSNOTICE\0VNOTICE\0C00000\0Mcharged\0\0";

/// Requests 0 to 3 log in without TLS, and with SCRAM.
fn postgres_session(rest: &[(&str, &[&str], &'static str)]) -> Conversation {
    let mut conversation = vec![
        (bytes!(b">\0\0\0\x08\x04\xd2\x16\x2f"), ""),
        (bytes!("<N"), "0 success"),
        (bytes!(">\0\0\0\x12\0\x03\0\0user\0app\0\0"), ""),
        (postgres("<", &["R\0\0\0\x0aSCRAM-SHA-256\0\0"]), "1 success"),
        (postgres(">", &["pSCRAM-SHA-256\0"]), ""),
        (postgres("<", &["R\0\0\0\x0br=a"]), "2 success"),
        (postgres(">", &["pc=biws"]), ""),
        (postgres("<", &["R\0\0\0\x0cv=a", "R\0\0\0\0", "STimeZone\0UTC\0", "K12345678"]), ""),
        (postgres("<", &["ZI"]), "3 success"),
    ];
    for (direction, messages, steps) in rest {
        conversation.push((postgres(direction, messages), steps));
    }
    conversation
}

fn postgres_queries() -> Conversation {
    postgres_session(&[
        (">", &["QINSERT INTO charges VALUES (1)\0"], ""),
        ("<", &[NOTICE], ""),
        ("<", &["A\0\0\0\x01jobs\0\0"], "push"),
        ("<", &["CINSERT 0 1\0", "ZI"], "4 success"),
        (">", &["CSold\0", "P\0SELECT 1\0\0\0", "B\0\0", "DP\0", "E\0\0\0\0\0", "S"], ""),
        ("<", &["3", "1", "2", "STimeZone\0UTC\0", "T\0\0", "D\0\0", ERROR], "5 refusal…"),
        ("<", &["ZI"], "5 refusal"),
        // A client may wait for the steps before a `Flush`.
        (">", &["Pa\0SELECT 1\0\0\0", "DSa\0", "H"], ""),
        ("<", &["1", "t\0\0", "n"], "6 success"),
        // The server skips the second request after an error, but not the third.
        (">", &["B\0a\0", "E\0\0\0\0\0"], ""),
        (">", &["B\0a\0", "E\0\0\0\0\0", "S"], ""),
        (">", &["B\0a\0", "E\0\0\0\0\0", "S"], ""),
        ("<", &["2", ERROR, "ZI", "2", "CSELECT 1\0"], "7 refusal, 8 refusal"),
        ("<", &["ZI"], "9 success"),
    ])
}

fn packets(direction: &str, first: u8, bodies: &[&[u8]]) -> Vec<u8> {
    let mut write = direction.as_bytes().to_vec();
    for (sequence, body) in (first..).zip(bodies) {
        write.extend(bytes!([body.len() as u8, 0, 0, sequence], body));
    }
    write
}

const COLUMN: &[u8] = b"\x03def\0\0\0\x01n\0\x0c\x3f\0\x01\0\0\0\x03\0\0\0\0\0";
const OK: &[u8] = b"\0\0\0\x02\0\0\0";
const ERR: &[u8] = b"\xff\xb5\x04#HY000Lock wait timeout";

/// Request 0 logs in with these capabilities.
fn mysql_session(capabilities: u32, rest: &[(&str, &[&[u8]], &'static str)]) -> Conversation {
    let mut conversation = vec![
        (packets("<", 0, &[b"\x0a8.4.0\0"]), ""),
        (packets(">", 1, &[&bytes!(capabilities.to_le_bytes(), "app\0")]), ""),
        (packets("<", 2, &[b"\x01\x03"]), ""),
        (packets("<", 3, &[OK]), "0 success"),
    ];
    for (direction, bodies, steps) in rest {
        conversation.push((packets(direction, u8::from(*direction == "<"), bodies), steps));
    }
    conversation
}

fn mysql_with_eof_packets() -> Conversation {
    const EOF: &[u8] = b"\xfe\0\0\x02\0";
    mysql_session(
        0x8200,
        &[
            (">", &[b"\x03SELECT n"], ""),
            ("<", &[b"\x01", COLUMN, EOF, b"\0", b"\xfb"], ""),
            ("<", &[EOF], "1 success"),
            (">", &[b"\x03SELECT n"], ""),
            ("<", &[b"\x01", COLUMN, EOF, b"\x011", ERR], "2 refusal"),
            (">", &[b"\x16SELECT ?, ?"], ""),
            ("<", &[b"\0\x07\0\0\0\x01\0\x02\0\0\0\0", COLUMN, COLUMN, EOF, COLUMN], ""),
            ("<", &[EOF], "3 success"),
            // A cursor leaves the rows to `COM_STMT_FETCH`.
            (">", &[b"\x17\x07\0\0\0\x01"], ""),
            ("<", &[b"\x01", COLUMN, b"\xfe\0\0\x42\0"], "4 success"),
            (">", &[b"\x1c\x07\0\0\0\x01\0\0\0"], ""),
            ("<", &[b"\0\0\x01", EOF], "5 success"),
            // `COM_STMT_CLOSE` has no reply.
            (">", &[b"\x19\x07\0\0\0"], ""),
            (">", &[b"\x03CALL p()"], ""),
            ("<", &[b"\x01", COLUMN, EOF, b"\xfe\0\0\x0a\0"], ""),
            ("<", &[OK], "6 success"),
        ],
    )
}

fn frame(kind: u8, flags: u8, stream: u8, payload: &[u8]) -> Vec<u8> {
    bytes!([0, 0, payload.len() as u8, kind, flags, 0, 0, 0, stream], payload)
}

fn http2() -> Conversation {
    const POST: &[u8] = b"\x83\x86\x44\x04/a/B";
    const POST_AGAIN: &[u8] = b"\x83\x86\xbe";
    const GRPC: &[u8] = b"\x88\x5f\x10application/grpc";
    let (data, headers, reset, settings, promise, ping, goaway, window, continuation) =
        (0, 1, 3, 4, 5, 6, 7, 8, 9);
    vec![
        (bytes!("<", frame(settings, 0, 0, b"")), ""),
        (bytes!(">PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n", frame(settings, 0, 0, b"")), ""),
        (
            bytes!(">", frame(headers, 4, 1, POST), frame(headers, 4, 3, POST_AGAIN)),
            "1 POST /a/B, 3 POST /a/B",
        ),
        (bytes!(">", frame(data, 1, 1, b"\0\0\0\0\0"), frame(window, 0, 0, b"\0\0\0\x05")), ""),
        (bytes!("<", frame(ping, 0, 0, &[0; 8]), frame(headers, 4, 3, GRPC)), ""),
        (bytes!("<", frame(headers, 5, 3, b"\x40\x0bgrpc-status\x0214")), "3 refusal"),
        (bytes!("<", frame(headers, 4, 1, b"\x88\xbf"), frame(data, 0, 1, &[0; 5])), "1 200…"),
        (bytes!("<", frame(headers, 5, 1, b"\x7e\x015")), "1 404"),
        // The headers have padding, a priority and a continuation.
        (bytes!(">", frame(headers, 0x29, 5, b"\x02\0\0\0\0\x10\x82\x04\x02\0\0")), ""),
        (bytes!(">", frame(continuation, 4, 5, b"/c")), "5 GET /c"),
        (bytes!("<", frame(headers, 4, 5, b"\x08\x03103")), ""),
        (bytes!("<", frame(promise, 4, 5, b"\0\0\0\x02\x48\x03503")), ""),
        (bytes!("<", frame(headers, 4, 5, b"\xbe")), "5 refusal…"),
        (bytes!("<", frame(data, 1, 5, b"down")), "5 refusal"),
        (
            bytes!(">", [7, 9, 11, 13].map(|id| frame(headers, 5, id, b"\x82\x84")).concat()),
            "7 GET /, 9 GET /, 11 GET /, 13 GET /",
        ),
        (bytes!(">", frame(reset, 0, 7, b"\0\0\0\x08")), "7 canceled"),
        (bytes!("<", frame(reset, 0, 9, b"\0\0\0\x07")), "9 refusal"),
        (bytes!("<", frame(goaway, 0, 0, b"\0\0\0\x0b\0\0\0\0")), "13 refusal"),
        (bytes!("<", frame(headers, 5, 11, b"\x89")), "11 204"),
    ]
}

#[test]
fn http1_is_framed_by_lengths_and_chunks() {
    check(&http1());
}

#[test]
fn each_stream_of_http2_is_a_request() {
    check(&http2());
}

#[test]
fn each_command_of_redis_has_one_value_as_its_reply() {
    check(&redis());
}

#[test]
fn a_published_message_of_redis_answers_nothing() {
    const MESSAGE: &str = "<*3\r\n$7\r\nmessage\r\n$1\r\na\r\n$2\r\nhi\r\n";
    check(&text(&[
        (">*3\r\n$9\r\nSUBSCRIBE\r\n$1\r\na\r\n$1\r\nb\r\n", ""),
        ("<*3\r\n$9\r\nsubscribe\r\n$1\r\na\r\n:1\r\n", "0 success"),
        (">PING\r\n", ""),
        ("<*3\r\n$9\r\nsubscribe\r\n$1\r\nb\r\n:2\r\n", ""),
        (MESSAGE, "push"),
        ("<*2\r\n$4\r\npong\r\n$0\r\n\r\n", "1 success"),
        (">UNSUBSCRIBE\r\n", ""),
        ("<*3\r\n$11\r\nunsubscribe\r\n$1\r\na\r\n:1\r\n", "2 success"),
        ("<*3\r\n$11\r\nunsubscribe\r\n$1\r\nb\r\n:0\r\n", ""),
        (">LRANGE words 0 -1\r\n", ""),
        (MESSAGE, "3 success"),
    ]));
}

#[test]
fn a_reply_of_postgres_lasts_until_the_server_is_ready() {
    check(&postgres_queries());
}

#[test]
fn the_rows_of_a_copy_are_a_request_of_their_own() {
    check(&postgres_session(&[
        (">", &["QCOPY t FROM STDIN\0"], ""),
        ("<", &["G\0\0\0"], "4 success"),
        (">", &["d1\n"], ""),
        (">", &["c"], ""),
        ("<", &["CCOPY 1\0"], ""),
        ("<", &["ZI"], "5 success"),
        (">", &["B\0a\0", "E\0\0\0\0\0", "S"], ""),
        ("<", &["2", "G\0\0\0"], "6 success"),
        (">", &["d1\n", "c", "S"], ""),
        ("<", &["CCOPY 1\0", "ZI"], "7 success"),
        // This client sends its rows before it learns that the statement has failed.
        (">", &["QCOPY u FROM STDIN\0"], ""),
        (">", &["d1\n", "c"], ""),
        ("<", &[ERROR, "ZI"], "8 refusal"),
        (">", &["QSELECT\0"], ""),
        ("<", &["CSELECT 1\0", "ZI"], "9 refusal, 10 success"),
    ]));
}

#[test]
fn a_reply_of_mysql_lasts_until_its_last_result() {
    const END: &[u8] = b"\xfe\0\0\x02\0\0\0";
    check(&mysql_with_eof_packets());
    check(&mysql_session(
        0x0100_8200,
        &[
            (">", &[b"\x03SELECT n"], ""),
            ("<", &[b"\x01", COLUMN, ERR], "1 refusal"),
            (">", &[b"\x03DO 1; SELECT n"], ""),
            ("<", &[b"\0\xfc\0\x01\0\x0a\0\0\0", b"\xff\xff\xff\x01", b"\x01", COLUMN], ""),
            ("<", &[END], "2 success"),
            // MariaDB omits the definitions that its client has cached.
            (">", &[b"\x17\x07\0\0\0\0"], ""),
            ("<", &[b"\x02\0", END], "3 success"),
            (">", &[b"\x03LOAD DATA LOCAL"], ""),
            ("<", &[b"\xfbrows.csv"], "4 success"),
            (">", &[b"\x03,4\n", b""], ""),
            ("<", &[OK], "5 success"),
            (">", &[b"\x0e"], ""),
            ("<", &[OK], "6 success"),
        ],
    ));
}

#[test]
fn a_long_row_of_mysql_is_neither_kept_nor_taken_for_the_end() {
    let mut framer = Framer::default();
    let query = [(">", &[&b"\x03SELECT n"[..]][..], ""), ("<", &[b"\x01", COLUMN], "")];
    for (write, _) in mysql_session(0x0100_8200, &query) {
        framer.read(Time::ZERO, side(&write), &write[1..]);
    }
    let mut read = |data: &[u8]| {
        let steps = describe(framer.read(Time::ZERO, Side::Acceptor, data));
        assert!(framer.held_bytes() <= splitter::KEPT_BYTES);
        steps.concat()
    };
    assert_eq!(read(&bytes!(b"\xff\xff\xff\x03", vec![0xfe; 0xff_fffe])), "");
    assert_eq!(read(b"\xfe\x01\0\0\x04\xff"), "");
    assert_eq!(read(b"\x07\0\0\x05\xfe\0\0\x02\0\0\0"), "1 success");
}

#[test]
fn a_connection_is_unknown_from_its_first_unreadable_write_on() {
    const GET: (&str, &str) = (">GET /a HTTP/1.1\r\n\r\n", "1 GET /a");
    const PING: (&str, &str) = (">*1\r\n$4\r\nPING\r\n", "");
    for conversation in [
        text(&[(">GET /a\n", "unknown"), (GET.0, "unknown")]),
        text(&[("<220 mail ready\r\n", "unknown"), (PING.0, "unknown")]),
        text(&[(">\x16\x03\x01\0\x05hello", "unknown")]),
        text(&[GET, ("<pong\n", "unknown"), (GET.0, "unknown")]),
        text(&[GET, ("<HTTP/1.1 101 -\r\n\r\n", "1 101"), (GET.0, "unknown")]),
        text(&[PING, ("<pong\n", "unknown")]),
        text(&[PING, (">CLIENT REPLY OFF\r\n", "unknown")]),
        vec![(bytes!(b">\0\0\0\x08\x04\xd2\x16\x2f"), ""), (bytes!("<S"), "unknown")],
        vec![
            (packets("<", 0, &[b"\x0a8.4.0\0"]), ""),
            (packets(">", 1, &[b"\0\x8a\0\0"]), "unknown"),
        ],
    ] {
        check(&conversation);
    }
}

proptest! {
    #[test]
    fn damaged_traffic_causes_no_panic(
        protocol in 0..5_usize,
        damage in prop::collection::vec(any::<(usize, usize, u8)>(), 1..4),
    ) {
        let conversations = [http1, http2, redis, postgres_queries, mysql_with_eof_packets];
        let mut writes = Vec::from_iter(conversations[protocol]().into_iter().map(|it| it.0));
        for (write, offset, byte) in damage {
            let write = write % writes.len();
            let offset = 1 + offset % (writes[write].len() - 1);
            writes[write][offset] = byte;
        }
        let mut framer = Framer::default();
        for write in writes {
            let steps = framer.read(Time::ZERO, side(&write), &write[1..]);
            prop_assert_eq!(steps.is_some(), framer.debt().is_some());
        }
    }
}
