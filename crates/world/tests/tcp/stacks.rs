//! The stacks of senders, by the records of the journal.

use glomers_node::Time;
use glomers_world::journal::{Entry, Extension, JournalReader};
use glomers_world::{ConnectionEvent, DatagramEvent, Side, Stacks};

use super::machines::Machines;
use crate::cluster::in_lockstep;

/// The trace hash, the journal and the stacks of a run with one request during the startup. Then it
/// has a request with a reply, and two datagrams.
fn run(records_stacks: bool) -> (u64, Vec<u8>, Stacks) {
    let mut machines = Machines::new();
    let recorder = records_stacks.then(|| machines.world.record_stacks());
    machines.start("n0", "listen 80 accept read 1 read 5 write 3");
    let commands = "connect n0 80 write 1 sleep 100 write 5 read 3 connect-udp n0 53 send 2";
    machines.start("n1", commands);
    machines.run_until(50);
    machines.world.set_origin(Time::ZERO);
    machines.run_until(300);

    let finished = machines.world.finish().unwrap();
    let stacks = recorder.map(|recorder| recorder.take()).unwrap_or_default();
    (finished.trace_hash, finished.journal.unwrap(), stacks)
}

#[test]
fn requests_have_stacks_from_the_origin_on_and_the_run_is_the_same() {
    in_lockstep(|| {
        let (trace_hash, journal, stacks) = run(true);
        assert_eq!(trace_hash, run(false).0);

        let mut senders = Vec::new();
        for record in JournalReader::new(&journal[..]).map(Result::unwrap) {
            let Some(innermost) = stacks.at(record.sequence).into_iter().next() else { continue };
            assert!(innermost.file.ends_with("tests/tcp/peer.c"), "{innermost:?}");
            let Entry::UserRecord(bytes) = &record.entry else { panic!("{record:?}") };
            senders.push(match Extension::decode(bytes) {
                Some(Extension::Datagram(_, DatagramEvent::Sent)) => "datagram".to_owned(),
                Some(Extension::Connection(_, ConnectionEvent::Sent { from, bytes, .. })) => {
                    assert_eq!(from, Side::Initiator);
                    format!("{bytes} bytes")
                }
                other => panic!("{other:?}"),
            });
        }
        assert_eq!(senders, ["5 bytes", "datagram", "datagram"]);
    });
}
