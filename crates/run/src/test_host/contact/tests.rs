use super::*;

type Writes = &'static [&'static [u8]];

const GET: &[u8] = b">GET /a HTTP/1.1\r\n\r\n";
const PREFACE: &[u8] = b">PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n";
const SETTINGS: &[u8] = b"<\0\0\0\x04\0\0\0\0\0";
const CALL: &[u8] = b">\0\0\x05\x01\x05\0\0\0\x01\x83\x04\x02/a";
const CLOSE: &[u8] = b"<";

/// How many answers the test gets on a connection, and its failed requests. `>` begins a write of
/// the test, and `<` one of the server. Each write arrives at once, and is followed by a long wait.
fn outcome(writes: &[&[u8]]) -> (usize, Vec<String>) {
    let mut contact = Contact::default();
    let connection = Connection::new(0, ("test".into(), 1), ("api".into(), 2));
    let mut time = Time::ZERO;
    contact.observe(time, &connection, ConnectionEvent::Opened);
    contact.observe(time, &connection, ConnectionEvent::Established);

    for write in writes {
        let from = if write[0] == b'>' { Side::Initiator } else { Side::Acceptor };
        let (src, dest, data) = (connection.host(from), connection.host(from.peer()), &write[1..]);
        let event = if *write == CLOSE {
            ConnectionEvent::Closed { from }
        } else {
            contact.observe_write(&Payload {
                time,
                src,
                dest,
                connection: Some((0, from)),
                data,
                stack: &[],
            });
            ConnectionEvent::Delivered { from, bytes: data.len() as u32 }
        };
        contact.observe(time, &connection, event);
        time += MIN_WAIT;
    }
    (contact.answers.len(), contact.failures(Time::ZERO, time).map(|it| it.kind).collect())
}

#[test]
fn only_the_status_of_a_reply_says_whether_a_request_has_failed() {
    const HINTS: &[u8] = b"<HTTP/1.1 103 Hints\r\n\r\n";
    const TRAILERS: &[u8] = b"<\0\0\x11\x01\x05\0\0\0\x01\x88\0\x0bgrpc-status\x0214";
    let table: [(Writes, usize, &[&str]); 11] = [
        (&[GET, b"<HTTP/1.0 503 Down\r\n\r\n", b"<later", CLOSE], 0, &["GET HTTP Down"]),
        (&[GET, HINTS, b"<HTTP/1.1 204 Done\r\n\r\n", CLOSE], 1, &[]),
        (&[GET, HINTS, b"<HTTP/1.1 503 Down\r\n\r\n", CLOSE], 0, &["GET HTTP Down"]),
        (&[GET, HINTS], 0, &["GET"]),
        (&[GET, HINTS, CLOSE], 0, &["GET"]),
        (&[GET, b"<HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\na", CLOSE], 1, &["GET"]),
        (&[b">MULTI\r\nEXEC\r\n", b"<+OK\r\n", b"<*1\r\n-ERR no\r\n"], 0, &["MULTI ERR no"]),
        (&[PREFACE], 0, &["PRI"]),
        (&[PREFACE, SETTINGS, b">\0\0\0\x04\x01\0\0\0\0", CLOSE], 0, &[]),
        (&[PREFACE, SETTINGS, CALL, TRAILERS, SETTINGS], 0, &["POST UNAVAILABLE"]),
        (&[PREFACE, SETTINGS, CALL, b">\0\0\x04\x03\0\0\0\0\x01\0\0\0\x08"], 0, &["POST"]),
    ];
    for (row, (writes, answers, failures)) in table.into_iter().enumerate() {
        let (actual_answers, actual_failures) = outcome(writes);
        assert_eq!(actual_answers, answers, "row {row}");
        assert_eq!(actual_failures, failures, "row {row}");
    }
}

#[test]
fn an_error_reply_is_a_failed_request() {
    let failures = vec!["INCR ERR no".to_owned()];
    assert_eq!(outcome(&[b">INCR a\r\n", b"<-ERR no\r\n"]), (0, failures));
}

#[test]
fn an_application_in_the_test_may_go_on_after_its_reply_is_lost() {
    /// The answers that the test has got after a request on a new connection.
    fn call(contact: &mut Contact, number: u64, dest: &str, end: ConnectionEvent) -> usize {
        let connection = Connection::new(number, ("test".into(), 1), (dest.into(), 2));
        let (time, src, dest) = (Time::ZERO, &connection.initiator, &connection.acceptor);
        contact.observe(time, &connection, ConnectionEvent::Opened);
        contact.observe(time, &connection, ConnectionEvent::Established);
        let from = Some((number, Side::Initiator));
        contact.observe_write(&Payload {
            time,
            src,
            dest,
            connection: from,
            data: b"ping",
            stack: &[],
        });
        contact.observe(time, &connection, end);
        contact.answers.len()
    }

    let answer = ConnectionEvent::Delivered { from: Side::Acceptor, bytes: 1 };
    let loss = ConnectionEvent::Reset { cause: ResetCause::Aborted(Side::Acceptor) };
    let mut contact = Contact::default();
    assert_eq!(call(&mut contact, 0, "db", answer), 1);
    assert_eq!(call(&mut contact, 1, "test", loss), 1);
    assert_eq!(contact.failures(Time::ZERO, Time::ZERO).count(), 1, "it is sent and lost at once");
    assert_eq!(call(&mut contact, 2, "db", answer), 1, "this call is the application's");
    assert_eq!(call(&mut contact, 3, "test", answer), 2);
    assert_eq!(call(&mut contact, 4, "db", answer), 3);
}
