//! Nodes that are servers, with opaque traffic.

use glomers_protocol::NodeId;
use glomers_trace::rows::{self, Log, RowSources};
use glomers_world::journal::Extension;
use glomers_world::{Connection, ConnectionEvent, Side};

use super::*;

/// The connections of [`Script::of_servers`], by their numbers.
const ROUTES: [(&str, &str); 6] = [
    ("n0", "n1"),
    ("n1", "n2"),
    ("n0", "n2"),
    ("n0-client", "n0"),
    ("n1-client", "n1"),
    ("n2-client", "n0"),
];

impl Script {
    /// Three servers with their client programs. The client of n2 connects to n0.
    fn of_servers() -> Self {
        let mut script = Self::new();
        for host in ["n0-client", "n1-client", "n2-client"] {
            script.push(Entry::HostAdded { host: host.into(), role: HostRole::Node });
        }
        for number in 0..ROUTES.len() {
            script.tcp(number, ConnectionEvent::Opened);
        }
        script.wait(1000 - script.records.len() as u64);
        script
    }

    fn tcp(&mut self, number: usize, event: ConnectionEvent) {
        let (from, to) = ROUTES[number];
        let connection = Connection::new(number as u64, (from.into(), 300), (to.into(), 80));
        self.push(Entry::UserRecord(Extension::Connection(connection, event).encode()));
    }

    fn transfer(&mut self, number: usize, from: Side) {
        self.tcp(number, ConnectionEvent::Sent { from, bytes: 9, hash: 0 });
        self.tcp(number, ConnectionEvent::Delivered { from, bytes: 9 });
    }

    /// An operation whose client program receives data from its server.
    fn serve(&mut self, node: usize, request: Json, reply: Json) -> u64 {
        let index = self.invoke(&format!("n{node}"), request);
        self.transfer(3 + node, Side::Acceptor);
        self.reply(index, reply);
        index
    }

    /// Adds value 7 through one node's client, and then misses it in a read at n1.
    fn miss(&mut self, writer: usize, meanwhile: impl FnOnce(&mut Self)) -> Finding {
        let write = self.serve(writer, json!({"type": "add", "element": 7}), json!({}));
        meanwhile(self);
        let read = self.serve(1, json!({"type": "read"}), json!({"value": []}));
        Finding::of("lost", "", [write + 1, read]).about(&7.into())
    }

    fn isolate_n1(&mut self) {
        self.push(Entry::RuleInstalled { rule: 0, description: "n1 is cut off".into() });
        for number in [0, 1] {
            self.tcp(number, ConnectionEvent::Held { from: Side::Initiator });
        }
    }

    fn heal(&mut self) {
        self.push(Entry::RuleRemoved { rule: 0 });
        for number in [0, 1] {
            self.tcp(number, ConnectionEvent::Released { from: Side::Initiator });
        }
    }
}

#[test]
fn held_connections_are_facts_and_no_cause() {
    let mut script = Script::of_servers();
    script.isolate_n1();
    let finding = script.miss(2, |script| script.transfer(2, Side::Initiator));
    script.heal();
    let trail = script.explain(&finding);
    assert_eq!((trail.cause(), trail.evidence()), (None, &[EvidenceKind::Disruption][..]));
    insta::assert_snapshot!(trail.conclusions.join("\n"), @r"
    n1's connections to n0 and n2 were held from 1.001 s to 1.023 s.
    No data from another node reached n1 between the `add` at 1.004 s and the `read` at 1.014 s.
    During the `add` at 1.004 s, n2's client last received data from n0.
    ");
    assert_eq!(
        key_steps(&trail),
        ["fault until 1.021 s: n1 is cut off", "add 7, acknowledged", "read, without value 7"]
    );
}

#[test]
fn a_server_without_messages_is_not_said_to_have_sent_nothing() {
    let mut script = Script::of_servers();
    let finding = script.miss(0, |script| script.transfer(0, Side::Initiator));
    let trail = script.explain(&finding);
    assert_eq!(trail.conclusions, [""; 0]);
    assert!(trail.claims().is_empty() && trail.hint().is_none() && !trail.steps.is_empty());
}

#[test]
fn only_disruptions_between_the_write_and_the_read_are_reported() {
    let mut script = Script::of_servers();
    script.isolate_n1();
    script.heal();
    script.restart("n1");
    let finding = script.miss(1, |script| {
        script.push(Entry::HostPaused { host: "n1".into() });
        script.restart("n1");
    });
    let expected = "n1 was killed 0.004 s after value 7 was acknowledged.";
    assert_eq!(script.explain(&finding).conclusions, [expected]);
}

/// Adds the logs that `open` returns for the nodes. Their lines begin with a virtual time.
fn add_log_lines(trail: &mut Trail, open: impl Fn(&NodeId) -> Option<&'static [u8]>) {
    let excerpt = trail.details.excerpt.as_ref().expect("the run has TCP traffic");
    let log = |host: &NodeId| {
        Some(Log { host: host.clone(), text: Box::new(open(host)?), origin_us: Some(0) })
    };
    let logs = excerpt.nodes.iter().filter_map(log).collect();
    let sources = RowSources { origin: excerpt.origin, logs, ..RowSources::default() };
    trail.add_rows(&mut rows::read(&mut std::iter::empty(), sources));
}

#[test]
fn log_lines_of_the_period_become_steps_once_and_as_text() {
    let mut script = Script::of_servers();
    script.isolate_n1();
    let finding = script.miss(0, |script| script.wait(500));
    let mut trail = script.explain(&finding);
    let log = "[0.500000] [a] too early\n[1.100000] [a] term 1 \x1b[2J\nno time\n\
        [1.200000] [a] term 2 \x1b[2J\n[1.300000] [a] no leader\n[9.000000] [a] too late\n";
    add_log_lines(&mut trail, |node| (node.as_str() == "n1").then_some(log.as_bytes()));
    let steps = key_steps(&trail);
    assert_eq!((steps.len(), &*steps[3]), (5, "n1 logs [a] no leader"), "{steps:?}");
    assert!(steps[2].starts_with("n1 logs [a] term 1 ") && !steps[2].contains('\x1b'));
    assert!(trail.steps.is_sorted_by_key(|step| (step.time, step.sequence)));
}

#[test]
fn lines_with_the_value_and_warnings_come_first_whichever_node_logged_them() {
    let mut script = Script::of_servers();
    let write = script.serve(0, json!({"type": "add", "element": 75}), json!({}));
    script.wait(500);
    let read = script.serve(1, json!({"type": "read"}), json!({"value": []}));
    let mut trail = script.explain(&Finding::of("lost", "", [write, read]).about(&75.into()));
    add_log_lines(&mut trail, |node| {
        Some(match node.as_str() {
            "n0" => &b"[1.100000] retrying 175\n[1.200000] retrying 75\n[1.300000] idle\n"[..],
            _ => b"[1.100000] up\n[1.300000] WARN no peer\n[1.400000] idle\n",
        })
    });
    assert_eq!(key_steps(&trail)[1..3], ["n0 logs retrying 75", "n1 logs no peer"]);
}
