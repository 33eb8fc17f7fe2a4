use glomers_node::Time;
use proptest::prelude::*;

use super::*;

const STARTUP: &[u8] = b"\0\0\0\x10\0\x03\0\0user\0a\0\0";
const GREETING: &[u8] = b"\x08\0\0\0\x0a11.4.2\0";
const SCRIPT: &str = "if redis.call('EXISTS', KEYS[1]) == 0 then rcall(\"lpush\", 'plum') end";
const SCRIPT_SHA: &str = "e70aa43c0f5ee812532f50041903c5df27b36f98";

/// The connections from `api` to `db`. Each reply takes a millisecond.
#[derive(Default)]
struct Wire {
    tracker: Tracker,
    now: Duration,
    connection: u64,
}

impl Wire {
    fn write(&mut self, from: Side, data: &[u8]) -> Option<Entry> {
        let [src, dest] = &["api", "db"].map(NodeId::from);
        let connection = Some((self.connection, from));
        let payload =
            Payload { time: Time::ZERO + self.now, src, dest, connection, data, stack: &[] };
        self.tracker.read(self.now, &payload).entries.pop()
    }

    fn send(&mut self, data: &[u8]) -> Entry {
        self.write(Side::Initiator, data).expect("it is a request")
    }

    fn reply(&mut self, data: &[u8]) -> Option<Entry> {
        self.now += Duration::from_millis(1);
        self.write(Side::Acceptor, data)
    }

    fn ask(&mut self, data: &[u8]) -> Entry {
        let request = self.send(data);
        self.reply(b"ok");
        request
    }

    fn reconnect(&mut self) -> &mut Self {
        self.connection += 1;
        self
    }
}

/// Each message begins with its type.
fn postgres(messages: &[&str]) -> Vec<u8> {
    let frame = |message: &&str| {
        let (kind, body) = message.as_bytes().split_at(1);
        [kind, &(body.len() as u32 + 4).to_be_bytes(), body].concat()
    };
    messages.iter().flat_map(frame).collect()
}

fn mysql(sequence: u8, body: &[u8]) -> Vec<u8> {
    [&[body.len() as u8, 0, 0, sequence], body].concat()
}

/// `;` separates the commands, and `|` their words.
fn redis(commands: &str) -> Vec<u8> {
    let frame = |command: &str| {
        let words =
            Vec::from_iter(command.split('|').map(|it| format!("${}\r\n{it}\r\n", it.len())));
        format!("*{}\r\n{}", words.len(), words.concat()).into_bytes()
    };
    commands.split(';').flat_map(frame).collect()
}

fn begins(entry: &Entry, words: &str) -> bool {
    entry.matches(&Selector::FirstWords(words.to_owned()))
}

#[test]
fn a_shape_has_neither_identifiers_nor_lengths() {
    for (data, expected) in [
        (&b"PUT /users/17/cafe-12ab HTTP/1.1\r\nHost: api\r\n"[..], "PUT users HTTP Host"),
        (b"*2\r\n$7\r\nHGETALL\r\n$9\r\nrq:job:4f\r\n", "HGETALL rq job"),
        (b"Q\0\0\0xinsert into wallets values ('a')", "insert into wallets values"),
        (b"\x17\x03\x03\0\x0cby pure luck", "16-31B 17B"),
        (b"1234\n", "0-15B 5B"),
    ] {
        assert_eq!(shape(data, data.len()), expected);
    }
}

#[test]
fn a_statement_of_postgres_has_one_name_however_it_is_sent() {
    const TEXT: &str = "-- name: Pay\nUPDATE \"shop\".\"accounts\" SET owner = 'plum'\0";
    let mut wire = Wire::default();
    wire.ask(STARTUP);
    let mut executions = vec![wire.ask(&postgres(&[&format!("Q{TEXT}")]))];
    for statement in ["s7", ""] {
        let (parse, bind) = (format!("P{statement}\0{TEXT}"), format!("B\0{statement}\0pear"));
        assert!(wire.ask(&postgres(&[&parse, "S"])).content.is_preparation);
        executions.push(wire.ask(&postgres(&[&bind, "E\0", "S"])));
        executions.push(wire.ask(&postgres(&[&parse, &bind, "E\0", "S"])));
    }
    assert!(executions.iter().all(|it| it.name == "UPDATE shop.accounts"), "{executions:?}");
    let fingerprint = executions[1].content.fingerprint;
    assert!(executions[1..].iter().all(|it| it.content.fingerprint == fingerprint));
    assert!(begins(&executions[1], "s7") && !begins(&executions[1], "UPDATE"));
    assert!(begins(&executions[3], "EXECUTE"));
    let query = postgres(&["QSELECT id, password FROM users WHERE password = 'plum'\0"]);
    assert_eq!(wire.ask(&query).name, "SELECT … FROM users");
}

#[test]
fn a_sync_after_a_flush_commits_unless_a_transaction_block_is_open() {
    for (status, is_commit) in [("ZI", true), ("ZT", false)] {
        let mut wire = Wire::default();
        wire.send(STARTUP);
        wire.reply(&postgres(&[status]));
        wire.ask(&postgres(&["P\0INSERT INTO orders VALUES (1)\0", "DS\0", "H"]));
        assert!(wire.ask(&postgres(&["S"])).content.is_preparation);

        let insert = wire.ask(&postgres(&["B\0\0", "E\0", "H"]));
        let [sync, again] = [(); 2].map(|()| wire.ask(&postgres(&["S"])));
        assert_eq!(insert.name, "INSERT INTO orders");
        assert_eq!((sync.name == "COMMIT", sync.content.is_preparation), (is_commit, !is_commit));
        assert!(again.content.is_preparation);
    }
}

#[test]
fn a_statement_of_mysql_is_found_by_its_number() {
    let mut wire = Wire::default();
    wire.reply(GREETING);
    assert_eq!(wire.ask(&mysql(1, b"\0\0\0\0alice\0plum")).name, "authenticate");
    for (number, text) in [(7, "\x16INSERT INTO `orders` VALUES (?)"), (8, "\x16DELETE FROM carts")]
    {
        assert!(wire.send(&mysql(0, text.as_bytes())).content.is_preparation);
        wire.reply(&[12, 0, 0, 1, 0, number, 0, 0, 0]);
    }
    let insert = wire.ask(&mysql(0, b"\x17\x07\0\0\0plum"));
    assert!(insert.name == "INSERT INTO orders" && begins(&insert, "EXECUTE stmt7"));
    assert_eq!(wire.ask(&mysql(0, b"\x17\xff\xff\xff\xff")).name, "DELETE FROM carts");

    // The end of a statement has no reply, so the next request follows at once.
    let close = wire.send(&mysql(0, b"\x19\x07\0\0\0"));
    let commit = wire.send(&mysql(0, b"\x03COMMIT"));
    let reply = wire.reply(b"ok").expect("it is a reply");
    assert_eq!([&commit.name, &reply.name], ["COMMIT"; 2]);
    assert_eq!([close, commit, reply].map(|it| begins(&it, "data 9B")), [true, false, true]);
}

#[test]
fn a_script_has_one_name_on_all_connections() {
    let (mut wire, by_hash) = (Wire::default(), redis(&format!("evalsha|{SCRIPT_SHA}|1|jobs")));
    let mut early = wire.send(&by_hash);
    assert!(wire.reply(b"-NOSCRIPT").is_some_and(|reply| reply.content.is_preparation));
    for request in [
        redis(&format!("EVAL|{SCRIPT}|1|jobs")),
        format!("EVALSHA {SCRIPT_SHA} 1 jobs\r\n").into_bytes(),
        by_hash.clone(),
    ] {
        assert_eq!(wire.reconnect().ask(&request).name, "EVAL LPUSH #e70a");
    }
    let mut late = wire.ask(&by_hash);
    assert!(early.has_name(&late.name) && early.content.fingerprint == late.content.fingerprint);
    complete_names([&mut early, &mut late].into_iter());
    assert_eq!(early.name, late.name);
    assert_ne!(wire.ask(&redis(&format!("EVAL|{SCRIPT} return 1|0"))).name, "EVAL LPUSH #e70a");
}

#[test]
fn commands_of_redis_are_named_by_their_writes_wherever_a_write_ends() {
    for (commands, expected) in [
        ("set|user:7|plum", "SET user:*"),
        ("DEL|q:{mail}:0b9e4f3a-77c1-4e0d-abcd-5d1f0c2a9e11", "DEL q:{mail}:*"),
        ("AUTH|plum", "AUTH"),
        ("HELLO|3|AUTH|alice|plum", "HELLO"),
        ("GET|a;TTL|a", "GET+TTL a"),
        ("SELECT|2;LPUSH|q:1|plum;LPUSH|q:2|pear;INCR|n", "LPUSH q:*, INCR n"),
    ] {
        assert_eq!(Wire::default().ask(&redis(commands)).name, expected);
    }
    let block = redis("MULTI;HSET|job:1|a|b;PTTL|job:1;EXPIRE|job:1|5;LPUSH|jobs|1;EXEC");
    for split in "*1\r\n".len()..block.len() {
        let mut wire = Wire::default();
        assert!(wire.send(&block[..split]).content.is_preparation);
        assert_eq!(wire.send(&block[split..]).name, "MULTI HSET+EXPIRE job:*, LPUSH jobs");
    }
}

#[test]
fn retries_outlast_a_handshake_but_not_another_request() {
    let (mut wire, hello, add) = (Wire::default(), redis("HELLO|3"), redis("SADD|jobs|1"));
    wire.ask(&hello);
    let lost = wire.send(&add);
    let mut retries = Retries::of(&lost);
    let (handshake, retry) = (wire.reconnect().ask(&hello), wire.ask(&add));
    assert!(!retries.end_at(&handshake) && !retries.observe(&handshake));
    assert!(retries.end_at(&wire.ask(&redis("SADD|jobs|2"))));
    let answer = Entry { is_reply: true, src: "test".into(), dest: "api".into(), ..lost.clone() };
    assert!(retries.end_at(&answer));
    assert!(retries.end_at(&Entry { at: 2 * RETRY_WINDOW, ..lost }));
    let lost = (0..100).take_while(|_| !retries.end_at(&retry) && retries.observe(&retry));
    assert_eq!(lost.count(), 10);
}

#[test]
fn retries_outlast_the_requests_of_another_thread() {
    let mut wire = Wire::default();
    wire.send(&redis("GET|a"));
    let mut retries = Retries::of(&wire.reconnect().send(&redis("SADD|jobs|1")));
    wire.connection = 0;
    retries.observe(&wire.reply(b"ok").expect("it is a reply"));
    assert!(!retries.end_at(&wire.ask(&redis("GET|b"))));
}

proptest! {
    #[test]
    fn damaged_traffic_has_names_that_a_script_can_quote(
        protocol in 0..3_usize,
        damage in prop::collection::vec(any::<(usize, u8)>(), 0..4),
        write_bytes in 1..80_usize,
    ) {
        let mut data = match protocol {
            0 => postgres(&["Pa\0SELECT 1\0", "B\0a\0", "E\0", "CSa\0", "S", "Q\0"]),
            1 => [mysql(0, b"\x16SELECT 1"), mysql(0, b"\x17\xff\xff\xff\xff")].concat(),
            _ => redis(&format!("MULTI;EXEC;MULTI;SET|a|b;EVAL|{SCRIPT}|0;EXEC;EVALSHA|x")),
        };
        let (mut wire, length) = (Wire::default(), data.len());
        for (index, byte) in damage {
            data[index % length] = byte;
        }
        wire.reply(if protocol == 1 { GREETING } else { b"" });
        wire.ask(&[STARTUP.to_vec(), mysql(1, &[0; 4]), redis("PING")][protocol]);
        for write in data.chunks(write_bytes) {
            let name = wire.ask(write).name;
            prop_assert!(!name.is_empty() && !name.contains(char::is_control), "{name:?}");
            prop_assert!(name::begins_with(&name, &name::keep_parts(&name, |_| false)));
        }
    }
}
