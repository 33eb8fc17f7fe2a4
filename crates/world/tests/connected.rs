//! Programs in lock step that reach each other by the machine's own network.

use std::io::{BufRead, BufReader, Write};
use std::net::{TcpListener, TcpStream};
use std::time::Duration;
use std::{fs, thread};

use glomers_world::Journal;
use glomers_world::journal::Entry;

use crate::cluster::{Cluster, in_lockstep, role_command, simulated};

const PINGS: usize = 3;

#[test]
fn what_a_program_sends_by_tcp_arrives_at_the_same_time_in_every_run() {
    in_lockstep(|| {
        let run = || {
            let mut cluster = Cluster::without_nodes(simulated(1), Journal::in_memory());
            for (node, role) in [
                ("n0", "connected::child_process_server"),
                ("n1", "connected::child_process_client"),
            ] {
                cluster.add_program(node.into(), &role_command(role));
            }
            cluster.settle(Duration::from_secs(10));
            let (finished, records) = cluster.finish();
            let sent = records.iter().filter_map(|record| match &record.entry {
                Entry::Sent { src, body, .. } => {
                    Some((record.time.as_ns(), src.to_string(), body.to_string()))
                }
                _ => None,
            });
            (finished.trace_hash, sent.collect::<Vec<_>>())
        };
        let first = run();
        assert_eq!(first.1.len(), 2 * PINGS, "{first:?}");
        for pair in first.1.chunks(2) {
            assert_eq!((&*pair[0].1, &*pair[1].1), ("n0", "n1"), "{first:?}");
            assert_eq!(pair[1].0 - pair[0].0, 50_000, "an answer takes its time: {first:?}");
        }
        for _ in 0..4 {
            assert_eq!(run(), first);
        }
    });
}

/// Prints a message to the client of the world.
fn print(node: &str, number: usize) {
    let line =
        format!(r#"{{"src":"{node}","dest":"c0","body":{{"type":"ping","number":{number}}}}}"#);
    let mut stdout =
        fs::OpenOptions::new().write(true).open("/dev/fd/3").expect("the true stdout is there");
    stdout.write_all(format!("{line}\n").as_bytes()).expect("the world reads");
}

#[test]
#[ignore = "not a test: other tests run it as a child process"]
#[expect(clippy::disallowed_methods, reason = "it sleeps in virtual time")]
fn child_process_server() {
    if !crate::cluster::is_child_process() {
        return;
    }
    let listener = TcpListener::bind("127.0.0.1:0").expect("there is a free port");
    let port = listener.local_addr().expect("it is bound").port();
    fs::write("port.new", port.to_string())
        .and_then(|()| fs::rename("port.new", "port"))
        .expect("it can be written");
    let (mut connection, _) = listener.accept().expect("the client comes");
    let reader = BufReader::new(connection.try_clone().expect("there are descriptors"));
    for (number, line) in reader.lines().map_while(Result::ok).enumerate() {
        print("n0", number);
        connection.write_all(format!("{line}\n").as_bytes()).expect("the client reads");
    }
    thread::sleep(Duration::from_secs(1000));
}

#[test]
#[ignore = "not a test: other tests run it as a child process"]
#[expect(clippy::disallowed_methods, reason = "it sleeps in virtual time")]
fn child_process_client() {
    if !crate::cluster::is_child_process() {
        return;
    }
    thread::sleep(Duration::from_secs(1));
    let port = fs::read_to_string("port")
        .expect("the server has begun")
        .parse::<u16>()
        .expect("it is a port");
    let mut connection = TcpStream::connect(("127.0.0.1", port)).expect("the server listens");
    let mut reader = BufReader::new(connection.try_clone().expect("there are descriptors"));
    for number in 0..PINGS {
        thread::sleep(Duration::from_millis(500));
        connection.write_all(b"ping\n").expect("the server reads");
        reader.read_line(&mut String::new()).expect("the server answers");
        print("n1", number);
    }
    thread::sleep(Duration::from_secs(1000));
}
