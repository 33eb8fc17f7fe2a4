//! Processes that break the protocol: each gets a violation that a newcomer understands, and the
//! world keeps running.

use std::thread::{self, JoinHandle};
use std::time::Duration;

use glomers_node::sans_io::{CoreOptions, NodeCore};
use glomers_node::{Node, NodeId, Router};
use glomers_world::journal::{Entry, Record};
use glomers_world::{DropReason, HostRole, Journal, Latency, Limits, ViolationKind, WorldOptions};

use crate::cluster::{
    Cluster, Echo, Forward, Word, add_client, in_lockstep, real, simulated, with_programs,
};

pub(crate) fn with_program(script: &str) -> Cluster {
    with_program_under(real(), script)
}

fn with_program_under(options: WorldOptions, script: &str) -> Cluster {
    let mut cluster = Cluster::without_nodes(options, Journal::in_memory());
    let node = cluster.add_program(NodeId::from("n0"), script);
    cluster.nodes.push(node);
    cluster
}

/// Runs a script until there are `count` violations, and returns them as sentences.
fn violations_of(script: &str, count: usize) -> Vec<String> {
    let mut cluster = with_program(script);
    cluster.turn_until(|world| world.protocol_violations().kept().len() >= count);
    cluster.world.protocol_violations().kept().iter().map(ToString::to_string).collect()
}

#[test]
fn every_bad_line_is_named_with_its_number_rule_and_hint() {
    let script = r#"
        printf 'Server started\n'
        printf '{"src":"n0","body":{}}\n'
        printf '{"src":"n0","dest":"c0","body":[]}\n'
        printf '{"src":"n0","dest":"n77","body":{"type":"x"}}\n'
        printf '\377\376\n'
        printf '{"src":"n0","dest":"c0","body":{}}{"src":"n0","dest":"c0","body":{}}\n'
        exec sleep 60"#;
    let violations = violations_of(script, 6);
    let expected = [
        ("not JSON at column 1", "Line 1", "log to stderr"),
        ("`dest` is missing", "Line 2", "has the form"),
        ("expected `body` to be an object", "Line 3", "has the form"),
        ("a message to \"n77\", but no node or client has that name", "Line 4", "node_ids"),
        ("not valid UTF-8", "Line 5", "UTF-8"),
        ("not JSON at column", "Line 6", "print a newline"),
    ];
    for (violation, (rule, line, cause)) in violations.iter().zip(expected) {
        for part in [rule, line, cause] {
            assert!(violation.contains(part), "{violation:?} does not contain {part:?}");
        }
    }
}

#[test]
fn good_lines_count_after_bad_ones() {
    let script = r#"echo 'not a message'; printf '{"src":"n0","dest":"c0","body":{"type":"hello"}}\n'; exec sleep 60"#;
    let mut cluster = with_program(script);
    cluster.turn_until(|world| world.network_statistics().all.recv_count == 1);
    assert_eq!(cluster.world.protocol_violations().kept().len(), 1);
}

#[test]
fn a_flood_of_garbage_is_counted_but_not_kept() {
    let mut cluster = with_program("while :; do echo garbage; done");
    cluster.turn_until(|world| {
        world.protocol_violations().count_by_node().values().sum::<u64>() > 5000
    });
    assert_eq!(cluster.world.protocol_violations().kept().len(), 32);
    let (finished, _) = cluster.finish();
    assert!(finished.record_count < 100, "{}", finished.record_count);
}

#[test]
fn an_overlong_line_is_discarded() {
    let limits = Limits { line_bytes: 1 << 20, ..Limits::default() };
    let script = r#"head -c 5000000 /dev/zero | tr '\0' x; echo; printf '{"src":"n0","dest":"c0","body":{"type":"hello"}}\n'; exec sleep 60"#;
    let mut cluster = with_program_under(WorldOptions { limits, ..real() }, script);
    cluster.turn_until(|world| world.network_statistics().all.recv_count == 1);
    let violations = cluster.world.protocol_violations().kept();
    assert_eq!(violations.len(), 1);
    assert_eq!(violations[0].kind, ViolationKind::LineTooLong { limit_bytes: 1 << 20 });
    assert_eq!(violations[0].line_number, Some(1));
}

#[test]
fn what_a_node_does_not_read_is_dropped_beyond_the_limit() {
    let limits = Limits { input_bytes: 64 << 10, ..Limits::default() };
    let mut cluster = with_program_under(WorldOptions { limits, ..real() }, "exec sleep 60");
    let client = cluster.world.node(cluster.client).expect("the client lives").clone();
    for _ in 0..20 {
        for echo in 0..2000 {
            client.send("n0", &Echo { echo });
        }
        cluster.world.spawn(cluster.client, async {});
        cluster.settle(Duration::ZERO);
    }
    let violations = cluster.world.protocol_violations().kept();
    assert!(!violations.is_empty());
    assert!(violations[0].to_string().contains("reads its stdin too slowly"), "{}", violations[0]);
    assert_eq!(violations.len(), 1, "an overflow is said once");
    assert!(cluster.world.protocol_violations().dropped_count() > 1000);
    let (_, records) = cluster.finish();
    assert!(records.iter().any(|record| {
        matches!(record.entry, Entry::Dropped { reason: DropReason::Overflow, .. })
    }));
}

#[test]
fn an_overflow_at_a_paused_node_is_not_a_violation() {
    let limits = Limits { input_bytes: 1 << 10, ..Limits::default() };
    let latency = Latency::constant_ms(1.0);
    for options in [real(), simulated(1)] {
        let mut cluster = Cluster::start(WorldOptions { limits, latency, ..options }, 2);
        cluster.world.pause(cluster.nodes[1]);
        for word in 0..2000 {
            cluster.ask("n0", Forward { word }).expect("the other node answers");
        }
        cluster.settle(Duration::from_millis(50));
        assert_eq!(cluster.world.protocol_violations().kept(), []);
        let (_, records) = cluster.finish();
        let is_overflow =
            |entry: &Entry| matches!(entry, Entry::Dropped { reason: DropReason::Overflow, .. });
        assert!(records.iter().any(|record| is_overflow(&record.entry)));
    }
}

#[test]
fn closed_streams_of_a_living_node_are_its_fault() {
    with_programs(|options| {
        let mut cluster = with_program_under(options.clone(), "exec >&-; exec sleep 60");
        cluster.turn_until(|world| !world.protocol_violations().is_empty());
        let violation = cluster.world.protocol_violations().kept()[0].to_string();
        assert!(violation.contains("closed its stdout but is still running"), "{violation}");
        let mut cluster = with_program_under(options, "exec <&-; exec sleep 60");
        cluster.turn_until(|world| !world.protocol_violations().is_empty());
        let violation = cluster.world.protocol_violations().kept()[0].to_string();
        assert!(violation.contains("closed its stdin but is still running"), "{violation}");
        cluster.world.spawn(cluster.client, {
            let client = cluster.world.node(cluster.client).expect("the client lives").clone();
            async move { client.send("n0", &Echo { echo: 0 }) }
        });
        cluster.settle(Duration::from_millis(1));
        let (_, records) = cluster.finish();
        assert!(records.iter().any(|record| {
            matches!(record.entry, Entry::Dropped { reason: DropReason::InputClosed, .. })
        }));
    });
}

/// A new child has a copy of each descriptor, which would keep the stream open.
#[test]
fn a_closed_stream_is_noticed_while_another_thread_starts_real_nodes() {
    in_lockstep(|| {
        let start = || (0..50).for_each(|_| drop(with_program("exit")));
        let starters = [(); 6].map(|()| thread::spawn(start));
        while !starters.iter().all(JoinHandle::is_finished) {
            for script in ["exec >&-; exec sleep 60", "exec <&-; exec sleep 60"] {
                let mut cluster = with_program_under(simulated(1), script);
                cluster.turn_until(|world| !world.protocol_violations().is_empty());
            }
        }
        starters.into_iter().for_each(|starter| starter.join().expect("the real nodes start"));
    });
}

#[test]
fn an_exit_is_reported_with_its_status_and_last_output() {
    let script = r#"echo 'last words' >&2; printf '{"src":"n0","dest":"c0","body":{"type":"hello"}}\nend' ; exit 3"#;
    let mut cluster = with_program(script);
    while cluster.exits.is_empty() {
        let turn = cluster
            .world
            .turn(crate::cluster::milliseconds(30_000))
            .expect("memory takes the journal");
        cluster.exits.extend(turn.exits);
    }
    let report = cluster.exits[0].to_string();
    for part in ["Node n0 exited with status 3", "after logging: last words", "    end"] {
        assert!(report.contains(part), "{report:?} does not contain {part:?}");
    }
    assert!(!report.contains("hello"), "a valid message is not quoted: {report}");
    assert!(cluster.exits[0].stdout_tail[0].contains("hello"));
    assert_eq!(
        cluster.world.network_statistics().all.recv_count,
        1,
        "what it printed before counts"
    );
    assert!(!cluster.world.is_alive(cluster.nodes[0]));
    let (_, records) = cluster.finish();
    assert!(records.iter().any(|record| matches!(
        &record.entry,
        Entry::ProcessExited { status, .. } if status == "exited with status 3"
    )));
}

#[test]
fn a_program_that_cannot_start_says_what_to_do() {
    with_programs(|options| {
        let mut cluster = Cluster::without_nodes(options, Journal::hash_only());
        let id = NodeId::from("n0");
        let directory = tempfile::tempdir().expect("a temporary directory can be made");
        let mut refuse = |name: &str, contents: &[u8], mode: u32, words: &str| {
            use std::os::unix::fs::PermissionsExt;
            let program = directory.path().join(name);
            if mode != 0 {
                std::fs::write(&program, contents).expect("the file can be written");
                std::fs::set_permissions(&program, std::fs::Permissions::from_mode(mode))
                    .expect("the mode can be set");
            }
            let spec = glomers_world::ProcessSpec { program, ..cluster.spec(&id, "") };
            let error = cluster.add_spec(id.clone(), &spec).expect_err("the program cannot start");
            assert!(error.is_about_program(), "{error}");
            assert!(error.to_string().contains(words), "{error} does not contain {words:?}");
        };
        let elf = |machine: u8| {
            let mut start = b"\x7fELF\x02\x01\x01".to_vec();
            start.resize(64, 0);
            start[16..20].copy_from_slice(&[2, 0, machine, 0]);
            start
        };
        refuse("absent", b"", 0, "there is no file");
        refuse("plain", b"#!/bin/sh\n", 0o644, "chmod +x");
        refuse(
            "orphan",
            b"#!/no/such/interpreter -u\n",
            0o755,
            "\"/no/such/interpreter\", does not; is it installed",
        );
        refuse("windows-script", b"#!/bin/sh\r\necho hello\r\n", 0o755, "carriage return");
        refuse("empty", b"", 0o755, "an empty file");
        let foreign = if cfg!(target_arch = "x86_64") { 183 } else { 62 };
        refuse("foreign", &elf(foreign), 0o755, "a Linux program for");
        refuse("windows", b"MZ\x90\0", 0o755, "a program for Windows");
    });
}

#[test]
fn a_script_without_an_interpreter_is_a_shell_script() {
    use std::os::unix::fs::PermissionsExt;
    with_programs(|options| {
        let mut cluster = Cluster::without_nodes(options, Journal::in_memory());
        let directory = tempfile::tempdir().expect("a temporary directory can be made");
        let program = directory.path().join("script");
        std::fs::write(&program, "exit 7\n").expect("the file can be written");
        std::fs::set_permissions(&program, std::fs::Permissions::from_mode(0o755))
            .expect("the mode can be set");
        let id = NodeId::from("n0");
        let spec = glomers_world::ProcessSpec { program, ..cluster.spec(&id, "") };
        cluster.add_spec(id, &spec).expect("a shell runs it");
        assert_eq!(first_exit(&mut cluster).status_in_words(), "exited with status 7");
    });
}

fn first_exit(cluster: &mut Cluster) -> glomers_world::ExitReport {
    while cluster.exits.is_empty() {
        let turn = cluster
            .world
            .turn(crate::cluster::milliseconds(30_000))
            .expect("memory takes the journal");
        cluster.exits.extend(turn.exits);
    }
    cluster.exits[0].clone()
}

#[test]
fn a_message_without_its_newline_is_named_once() {
    let message = r#"{"src":"n0","dest":"c0","body":{"type":"hello"}}"#;
    for script in [
        format!("printf '%s' '{message}'; exec sleep 60"),
        format!("echo '{message}'; printf '%s' '{message}{message}'; exec sleep 60"),
    ] {
        let violations = violations_of(&script, 1);
        assert!(violations[0].contains("a complete message without a newline"), "{violations:?}");
        assert!(violations[0].contains("hello"), "{violations:?}");
    }
    // An incomplete message is not a violation while the node is running, and a message whose
    // newline comes late is valid.
    let mut cluster = with_program(&format!(
        "printf '%s' '{message}'; sleep 0.2; echo; printf '{{\"src\":'; exec sleep 60"
    ));
    cluster.turn_until(|world| world.network_statistics().all.recv_count == 1);
    cluster.settle(Duration::from_millis(1500));
    assert_eq!(cluster.world.protocol_violations().kept(), []);
    assert_eq!(cluster.world.unfinished_line(cluster.nodes[0]).as_deref(), Some("{\"src\":"));
}

#[test]
fn half_a_last_line_is_reported_unless_the_node_was_killed() {
    let mut cluster = with_program(r#"printf '{"src":"n0",'; exit 0"#);
    first_exit(&mut cluster);
    let violation = cluster.world.protocol_violations().kept()[0].to_string();
    assert!(
        violation.contains("in the middle of a line") && violation.contains("{\"src\":\"n0\","),
        "{violation}"
    );
    let mut cluster = with_program(r#"printf '{"src":"n0",'; exec sleep 60"#);
    cluster.settle(Duration::from_millis(100));
    cluster.world.kill(cluster.nodes[0]);
    assert_eq!(cluster.world.protocol_violations().kept(), []);
}

#[test]
fn a_log_ends_at_its_limit_and_says_so() {
    let limits = Limits { log_bytes: 1 << 20, ..Limits::default() };
    let script = "head -c 5000000 /dev/zero | tr '\\0' x >&2; exit 2";
    let mut cluster = with_program_under(WorldOptions { limits, ..real() }, script);
    let exit = first_exit(&mut cluster);
    assert_eq!(exit.status_in_words(), "exited with status 2");
    let log = std::fs::read(cluster.log_file(&NodeId::from("n0"))).expect("the log is there");
    assert!(((1 << 20)..(1 << 20) + 200).contains(&log.len()), "{}", log.len());
    assert!(
        exit.stderr_tail.iter().any(|line| line.contains("has reached its limit of 1 MiB")),
        "{exit}"
    );
    assert_eq!(
        cluster.world.protocol_violations().kept()[0].kind,
        ViolationKind::LogFull { limit_bytes: 1 << 20 }
    );
}

#[test]
fn a_log_that_is_not_a_regular_file_is_refused() {
    let mut cluster = Cluster::without_nodes(real(), Journal::hash_only());
    let id = NodeId::from("n0");
    let log = cluster.log_file(&id);
    nix::unistd::mkfifo(&log, nix::sys::stat::Mode::S_IRWXU).expect("a pipe can be made");
    let spec = cluster.spec(&id, "exec sleep 60");
    let error = cluster.add_spec(id.clone(), &spec).expect_err("a pipe is no log").to_string();
    assert!(error.contains("expected a regular file, but it is a pipe"), "{error}");
    std::fs::remove_file(&log).expect("it is there");
    cluster.add_program(id, "exec sleep 60");
}

#[test]
fn a_node_that_is_stopped_has_not_ended() {
    let mut cluster = with_program("kill -s STOP $$; exit 6");
    while !cluster.world.is_stopped(cluster.nodes[0]) {
        cluster.settle(Duration::from_millis(5));
    }
    assert!(cluster.world.is_alive(cluster.nodes[0]));
    cluster.world.pause(cluster.nodes[0]);
    cluster.world.resume(cluster.nodes[0]);
    assert_eq!(first_exit(&mut cluster).status_in_words(), "exited with status 6");
}

#[test]
fn every_signal_has_a_name_or_a_number() {
    for (signal, words) in [("SEGV", "was killed by SIGSEGV"), ("40", "was killed by signal 40")] {
        let mut cluster = with_program(&format!("kill -s {signal} $$"));
        assert_eq!(first_exit(&mut cluster).status_in_words(), words);
    }
}

#[test]
fn processes_do_not_run_in_virtual_time() {
    let mut cluster = Cluster::without_nodes(simulated(0), Journal::hash_only());
    add_client(&mut cluster.world, "c1");
    let spec = cluster.spec(&NodeId::from("n0"), "exec sleep 60");
    let error = cluster.world.add_process(NodeId::from("n0"), &spec).expect_err("time is virtual");
    assert!(error.to_string().contains("virtual time"), "{error}");
}

#[test]
fn a_storm_on_a_slow_network_is_bounded_and_named() {
    let limits = Limits { input_bytes: 64 << 10, ..Limits::default() };
    let latency = Latency::constant_ms(60_000.0);
    let mut cluster = Cluster::start(WorldOptions { limits, latency, ..simulated(0) }, 2);
    for word in 0..1000 {
        cluster.ask("n0", Forward { word }).expect("clients have no latency");
    }
    let violation = cluster.world.protocol_violations().kept()[0].to_string();
    assert!(violation.contains("Node n0 sends faster than messages arrive"), "{violation}");
    let (_, records) = cluster.finish();
    let is_overflow =
        |entry: &Entry| matches!(entry, Entry::Dropped { reason: DropReason::Overflow, .. });
    let dropped = records.iter().filter(|record| is_overflow(&record.entry)).count();
    assert!((100..1000).contains(&dropped), "{dropped}");
}

/// Forwards every message, including duplicates.
struct Gossip(Node);

impl Gossip {
    async fn word(&self, _src: NodeId, notice: Word) {
        for peer in self.0.peers() {
            self.0.send(peer, &notice);
        }
    }
}

/// Real time limits how much such nodes can send. Virtual time would never advance.
#[test]
fn a_message_storm_is_reported_and_ended_under_virtual_time() {
    let limits = Limits { messages_per_s: None, ..Limits::default() };
    let options = WorldOptions { limits, ..simulated(1) };
    let mut cluster = Cluster::without_nodes(options, Journal::hash_only());
    let ids = ["n0", "n1", "n2"].map(NodeId::from);
    for id in &ids {
        let options = CoreOptions::new(cluster.world.random(id.as_str()));
        let core = NodeCore::started(options, id.clone(), ids.to_vec(), |node| {
            Router::new(Gossip(node)).on_notice(Gossip::word)
        });
        cluster.nodes.push(cluster.world.add_local(id.clone(), HostRole::Node, core));
    }
    let client = cluster.world.node(cluster.client).expect("the client lives").clone();
    cluster.world.spawn(cluster.client, async move { client.send("n0", &Word { word: 1 }) });
    cluster.settle(Duration::from_secs(20));
    let storm = cluster.world.message_storm().expect("the nodes never stop");
    let message_count = storm.message_count;
    assert!((storm.limit..storm.limit + 10).contains(&message_count), "{storm:?}");
    assert_eq!(storm.traffic.types, [("word".to_owned(), message_count)]);
    assert_eq!(storm.traffic.senders.iter().map(|(_, count)| count).sum::<u64>(), message_count);
    assert_eq!(cluster.world.traffic(), storm.traffic);
    let [violation] = cluster.world.protocol_violations().kept() else { panic!("one is kept") };
    assert_eq!(violation.kind, ViolationKind::EndlessExchange { message_count });
    assert_eq!(violation.node, storm.traffic.senders[0].0);
    assert!(cluster.nodes.iter().all(|node| !cluster.world.is_alive(*node)));
}

#[test]
fn unexplained_copies_of_a_message_are_a_storm_in_real_time_too() {
    let mut cluster = Cluster::without_nodes(real(), Journal::hash_only());
    cluster.world.limit_copies();
    let ids = ["n0", "n1"].map(NodeId::from);
    let [sender, _] = ids.clone().map(|id| {
        let options = CoreOptions::new(cluster.world.random(id.as_str()));
        let core = NodeCore::started(options, id.clone(), ids.to_vec(), |_| {
            Router::new(()).on_notice(async |(): &(), _: NodeId, _: Word| {})
        });
        cluster.world.add_local(id, HostRole::Node, core)
    });

    let node = cluster.world.node(sender).expect("it lives").clone();
    cluster.world.spawn(sender, async move {
        (0..3_000).for_each(|_| node.send("n1", &Word { word: 1 }));
    });
    cluster.world.turn(cluster.world.now()).expect("the journal works");
    let storm = cluster.world.message_storm().expect("nothing explains the copies");
    assert!(storm.to_string().contains("repeated messages"), "{storm}");
}

#[test]
fn a_program_that_exceeds_its_cpu_limit_is_killed() {
    in_lockstep(|| {
        let limit = Duration::from_millis(200);
        let limits = Limits { cpu_time: limit, ..Limits::default() };
        let options = WorldOptions { limits, ..simulated(1) };
        let mut cluster = with_program_under(options, "while :; do :; done");
        let node = cluster.nodes[0];
        cluster.turn_until(|world| !world.is_alive(node));
        let violations = cluster.world.protocol_violations().kept();
        assert_eq!(violations[0].kind, ViolationKind::CpuLimit { limit });
    });
}

/// Nodes may forward a request under its client's name, as Maelstrom's Raft demo does: the reply
/// then goes to the client.
#[test]
fn a_message_with_a_foreign_src_is_delivered_journaled_and_noted_once() {
    let script = r#"
        printf '{"src":"c0","dest":"n1","body":{"type":"echo","msg_id":7,"echo":1}}\n'
        printf '{"src":"c0","dest":"n1","body":{"type":"echo","msg_id":8,"echo":2}}\n'
        exec sleep 60"#;
    let mut cluster = Cluster::start(real(), 0);
    let ids = [NodeId::from("n1")];
    cluster.add_node(ids[0].clone());
    cluster.init(&ids[0], &ids);
    cluster.add_program(NodeId::from("n0"), script);
    let client = cluster.world.node(cluster.client).expect("the client lives").clone();
    cluster.turn_until(|_| client.unclaimed_replies() == 2);
    let notes: Vec<String> = cluster.world.notes().iter().map(ToString::to_string).collect();
    assert_eq!(notes.len(), 1, "{notes:?}");
    assert!(notes[0].contains("Node n0 sent a message whose `src` is \"c0\""));
    assert!(cluster.world.protocol_violations().is_empty());
    let (_, records) = cluster.finish();
    let forwarded = |record: &&Record| {
        matches!(&record.entry, Entry::Sent { src, claimed_src: Some(claimed), dest, .. }
            if src.as_str() == "n0" && claimed.as_str() == "c0" && dest.as_str() == "n1")
    };
    assert_eq!(records.iter().filter(forwarded).count(), 2);
    assert!(
        records
            .iter()
            .any(|record| matches!(&record.entry, Entry::Note { text, .. } if *text == notes[0]))
    );
}
