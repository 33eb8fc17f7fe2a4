use super::*;

const STARTUP: &[u8] = b"\0\0\0\x12\0\x03\0\0user\0app\0\0";
const READY: &[u8] = b"Z\0\0\0\x05I";

/// The connections from `api` to `store`.
struct Wire {
    state: State,
    tracker: Tracker,
    now: Duration,
    connection: u64,
}

impl Wire {
    fn new() -> Self {
        let tracker = Tracker { decoder: Decoder::framing(), ..Tracker::default() };
        Self { state: State::default(), tracker, now: Duration::ZERO, connection: 0 }
    }

    fn write(&mut self, from: Side, data: &[u8]) {
        let hosts = ["api", "store"].map(NodeId::from);
        let [src, dest] =
            if from == Side::Initiator { [&hosts[0], &hosts[1]] } else { [&hosts[1], &hosts[0]] };
        let connection = Some((self.connection, from));
        let payload =
            Payload { time: Time::ZERO + self.now, src, dest, connection, data, stack: &[] };
        self.state.observe_write(self.now, &payload, &self.tracker.read(self.now, &payload));
    }

    fn observe(&mut self, event: ConnectionEvent) {
        self.state.observe(self.now, self.connection, event);
    }

    /// Writes and delivers some data, a millisecond after the last step.
    fn pass(&mut self, from: Side, data: &[u8]) -> &mut Self {
        self.now += Duration::from_millis(1);
        self.write(from, data);
        self.observe(ConnectionEvent::Delivered { from, bytes: data.len() as u32 });
        self
    }

    fn send(&mut self, data: &[u8]) -> &mut Self {
        self.pass(Side::Initiator, data)
    }

    fn reply(&mut self, data: &[u8]) -> &mut Self {
        self.pass(Side::Acceptor, data)
    }

    fn sync(&mut self) -> &mut Self {
        self.state.add_sync(self.now, &"store".into());
        self
    }

    fn statuses(&self) -> Vec<(&str, Option<Status>)> {
        self.state.exchanges.iter().map(|it| (it.request.name.as_str(), it.status())).collect()
    }

    fn commits(&mut self) -> Vec<&str> {
        self.state.clear_bystanders();
        let commits = self.state.exchanges.iter().filter(|it| it.synced_at.is_some());
        commits.map(|commit| commit.request.name.as_str()).collect()
    }
}

/// Each step is a time in milliseconds, with `sync`, `reply`, or a request on a new connection.
fn commits(steps: &[(u64, &str)]) -> String {
    let mut wire = Wire::new();
    for &(ms, step) in steps {
        wire.now = Duration::from_millis(ms);
        match step {
            "sync" => drop(wire.sync()),
            "reply" => wire.write(Side::Acceptor, b"ok"),
            request => {
                wire.connection += 1;
                wire.write(Side::Initiator, request.as_bytes());
                wire.observe(ConnectionEvent::Delivered { from: Side::Initiator, bytes: 1 });
            }
        }
    }
    wire.commits().join(", ")
}

#[test]
fn a_sync_belongs_to_the_writes_that_wait_for_it() {
    assert_eq!(commits(&[(0, "BLPOP a"), (5, "RPUSH a"), (5, "sync")]), "RPUSH");
    assert_eq!(commits(&[(0, "BLPOP a"), (5_000, "sync")]), "");
    assert_eq!(commits(&[(0, "SET a"), (0, "reply"), (1, "sync")]), "");
    let group = [(0, "GET a"), (0, "reply"), (1, "SET a"), (2, "DEL b"), (3, "GET c"), (4, "sync")];
    assert_eq!(commits(&group), "SET, DEL");
}

#[test]
fn a_notice_does_not_hide_a_commit() {
    let mut wire = Wire::new();
    wire.send(STARTUP).reply(READY).send(b"Q\0\0\0\x18INSERT INTO charges\0");
    wire.reply(b"N\0\0\0\x0dSNOTICE\0\0").sync().reply(READY);
    assert_eq!(wire.commits(), ["INSERT INTO charges"]);

    // A trigger fires at this entry.
    let reply = wire.state.entries.iter().rfind(|entry| entry.is_reply).unwrap();
    assert_eq!(reply.at, Duration::from_millis(5));
}

#[test]
fn a_reply_is_not_received_with_what_precedes_it() {
    let mut wire = Wire::new();
    wire.send(b"*1\r\n$4\r\nPING\r\n");
    wire.write(Side::Acceptor, b">1\r\n+a\r\n");
    wire.write(Side::Acceptor, b"+PONG\r\n");
    for (bytes, status) in [(8, None), (7, Some(Status::Success))] {
        wire.observe(ConnectionEvent::Delivered { from: Side::Acceptor, bytes });
        assert_eq!(wire.statuses(), [("PING", status)]);
    }
}

#[test]
fn a_reply_that_loses_its_end_is_not_received() {
    let mut wire = Wire::new();
    wire.send(b"GET /a HTTP/1.1\r\n\r\n").reply(b"HTTP/1.1 200 OK\r\nContent-Length: 1\r\n\r\n");
    assert_eq!(wire.statuses(), [("GET /a", Some(Status::Http(200)))]);
    wire.observe(ConnectionEvent::Reset { cause: ResetCause::Fault });
    assert_eq!(wire.statuses(), [("GET /a", None)]);
}

#[test]
fn a_request_with_a_late_body_is_one_exchange() {
    const HEAD: &[u8] = b"PUT /files HTTP/1.1\r\nExpect: 100-continue\r\nContent-Length: 4\r\n\r\n";
    const CREATED: &[u8] = b"HTTP/1.1 201 Created\r\nContent-Length: 0\r\n\r\n";
    let mut wire = Wire::new();
    wire.send(HEAD).reply(b"HTTP/1.1 100 Continue\r\n\r\n").send(b"pl");
    wire.now += 2 * MAX_WORK;
    wire.send(b"um").sync().reply(CREATED);
    assert_eq!(wire.statuses(), [("PUT /files", Some(Status::Http(201)))]);
    assert_eq!(wire.commits(), ["PUT /files"]);

    // The digest depends on the body, but not on the writes that carry it.
    wire.send(&[HEAD, b"plum"].concat()).reply(CREATED).send(HEAD).send(b"pear");
    let digests = Vec::from_iter(wire.state.exchanges.iter().map(|exchange| exchange.digest));
    assert!(digests[0] == digests[1] && digests[1] != digests[2]);
}

#[test]
fn the_streams_of_http2_are_answered_in_any_order() {
    let mut wire = Wire::new();
    wire.send(b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n\0\0\0\x04\0\0\0\0\0");
    wire.send(
        b"\0\0\x05\x01\x05\0\0\0\x01\x83\x04\x02/a\0\0\x07\x01\x05\0\0\0\x03\x82\x04\x04/b/7",
    );
    wire.reply(b"\0\0\0\x04\0\0\0\0\0").send(b"\0\0\0\x04\x01\0\0\0\0");
    wire.reply(b"\0\0\x01\x01\x05\0\0\0\x03\x8e");
    assert_eq!(wire.statuses(), [("POST /a", None), ("GET /b/*", Some(Status::Refusal))]);
    wire.sync().reply(b"\0\0\x01\x01\x05\0\0\0\x01\x88");
    assert_eq!(wire.statuses()[0], ("POST /a", Some(Status::Http(200))));
    assert_eq!(wire.commits(), ["POST /a"]);
}
