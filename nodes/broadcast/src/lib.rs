//! The third Gossip Glomers challenge: a value given to one node reaches every node, despite
//! faults. The node can be tuned for low latency or for few messages.
//!
//! # How values travel
//!
//! The nodes are ordered as in the init message. The first reachable one is the **relay**. Every
//! node sends its clients' values to the relay. In each round, the relay forwards the new values to
//! all nodes, in one message each. So a value takes two hops, and one message carries the values of
//! many nodes. The interval between rounds is the only trade-off between latency and message count.
//!
//! Nodes exchange one kind of message, [`Gossip`]. It always carries what its sender **has**, and
//! all that its receiver **lacks**, as far as the sender knows. A node describes what it has by one
//! number for each log (see [`Store`]), like a version vector. This one rule covers
//! acknowledgements, retries and duplicates:
//!
//! - every message says what its sender has, and so acknowledges all earlier messages;
//! - a lost value is still lacking, so the next message resends it;
//! - a duplicate or late value is already there, and is ignored.
//!
//! An acknowledgement is sent separately only if no other message goes the same way for a while. An
//! idle cluster sends nothing.
//!
//! A `low-traffic` node does not send its values immediately. It knows the relay's interval and the
//! time of its last message, and times its own to arrive shortly before the next round: one message
//! a round, and no second wait at the relay.
//!
//! # When something breaks
//!
//! A node that does not acknowledge a message in time is **silent**, whether it is dead, stopped,
//! slow or cut off. If it was a relay, the next node in the order takes its place. That node serves
//! the nodes that chose it, and is itself served by a node before it. A node that finds all nodes
//! before it silent serves all nodes. It retries the silent ones periodically, with one message
//! each, and the first answer brings both sides up to date. So one relay is enough without faults,
//! and each side of a partition has its own. No link has to work both ways, and reaching any one
//! node is enough.
//!
//! A node that has just started asks another node for all values, and answers reads once it has
//! caught up.
//!
//! # Nodes that join and leave
//!
//! A member that is asked to add or remove a node spreads the change like a value, in a separate
//! log that clients don't see. A new node comes last in the order. A node that leaves first hands
//! its values to another node, which is responsible for them from then on. A dead node can't do
//! that, so removing it loses the values that no other node holds.
//!
//! # What a node promises
//!
//! A read shows every value once. Every node eventually shows each acknowledged value, unless all
//! nodes that hold the value lose it. Whether that can happen depends on when a node answers
//! `broadcast_ok`, see [`Acknowledge`]:
//!
//! - `--acknowledge stored`, as in the profile `low-latency`: an acknowledged value is lost if its
//!   node's disk is lost before another node holds it. It costs a write to the disk, and the client
//!   waits for another node, but no longer than two round trips.
//! - `--acknowledge copied`: the value is lost if its node and the one that confirmed it die before
//!   a third holds it. The client waits for another node.
//! - `--acknowledge at-once`, as in the profile `low-traffic`: the value is lost if its node dies
//!   before its next message arrived, in a second or two. It costs nothing.
//!
//! The promise covers only acknowledged values. A node shows a value as soon as it has it, so a
//! read may show a value that is lost with that node a moment later, before it was acknowledged.
//!
//! No node can send as few messages as `low-traffic` and also keep its values when it dies. With
//! one waiting client per node, each value needs a message out and a message back before it is
//! acknowledged. That is about one message per operation, since every second operation is a
//! read.
//!
//! # What it costs
//!
//! Assume 25 nodes, a hundred operations a second, half of them broadcasts, and a latency of 100
//! ms. A round costs 24 messages down and at most 24 up. With a round every `T` seconds,
//! `low-traffic` sends `24 (1 + (1 - exp(-2 T))) / (100 T)` messages per operation: 0.45 at 1
//! s and 0.85 at 0.45 s, not counting the start and end of the run. A value waits up to `T`, and
//! travels for 200 ms plus its node's safety margin, which is `--round-trip-ms` less the real round
//! trip. A `low-latency` node sends its values up at once: `0.48 + 24 / (100 T)`, or 3.5 at 80 ms.
//!
//! The set checker counts from the acknowledgement or the first read that shows the value,
//! whichever is earlier; "from the request" counts from the client's request instead. Faults come
//! and go every five seconds or so, so that each is on for about half of the run. `cargo run
//! --release --package broadcast --example figures` measures all of it again.
//!
//! Latencies are in milliseconds: the median and maximum until a value is stable, the same from the
//! request, and the maximum after the fault ended. The rows marked "tuned" add
//! `--interval-ms 450 --round-trip-ms 250`.
//!
//! | `--profile` | fault | messages per operation | stable | from the request | after the fault |
//! |---|---|---|---|---|---|
//! | `low-latency` | none | 3.60 | 0 / 158 | 219 / 276 | - |
//! | `low-latency` | partition | 4.22 | 1110 / 9011 | 1360 / 9511 | 622 |
//! | `low-latency` | one-way | 4.45 | 45 / 5461 | 250 / 5696 | 849 |
//! | `low-latency` | asymmetric | 5.56 | 113 / 2960 | 318 / 3460 | 383 |
//! | `low-latency` | loss | 4.04 | 0 / 667 | 241 / 1148 | 527 |
//! | `low-latency` | duplication | 3.76 | 0 / 158 | 220 / 276 | 250 |
//! | `low-latency` | reordering | 4.13 | 31 / 1104 | 253 / 1604 | 374 |
//! | `low-latency` | slow | 4.76 | 0 / 481 | 219 / 795 | 237 |
//! | `low-latency` | flaky | 4.25 | 32 / 959 | 258 / 1459 | 527 |
//! | `low-latency` | pause | 3.81 | 0 / 944 | 218 / 1433 | - |
//! | `low-latency` | kill | 4.36 | 0 / 1650 | 216 / 2309 | 406 |
//! | `low-traffic` | none | 0.52 | 848 / 1396 | 848 / 1396 | - |
//! | `low-traffic` | partition | 0.73 | 2436 / 10163 | 2436 / 10163 | 1688 |
//! | `low-traffic` | one-way | 0.77 | 1113 / 8354 | 1113 / 8354 | 1243 |
//! | `low-traffic` | asymmetric | 0.88 | 1928 / 7066 | 1929 / 7066 | 2440 |
//! | `low-traffic` | loss | 0.64 | 2045 / 4934 | 2045 / 4934 | 2900 |
//! | `low-traffic` | duplication | 0.51 | 880 / 2390 | 880 / 2390 | 1033 |
//! | `low-traffic` | reordering | 0.56 | 1253 / 3098 | 1254 / 3098 | 1178 |
//! | `low-traffic` | slow | 0.52 | 1182 / 2378 | 1182 / 2379 | 1264 |
//! | `low-traffic` | flaky | 0.65 | 1999 / 7000 | 1999 / 7000 | 1703 |
//! | `low-traffic` | pause | 0.99 | 1092 / 5587 | 987 / 8760 | 1092 |
//! | `low-traffic`, tuned | none | 0.94 | 463 / 693 | 464 / 693 | - |
//! | `low-traffic`, tuned | partition | 1.17 | 1733 / 9666 | 1733 / 9666 | 1335 |
//!
//! All of these runs are valid. With `kill`, `low-traffic` loses values, as its promise says.
//!
//! # The parts
//!
//! `values` has the values that a node holds, and `peer` its view of another node. [`Replica`]
//! decides what to send, to which node and when. [`BroadcastServer`] runs that on a node.
//! [`Settings`] are the program's arguments.

mod messages;
mod peer;
#[cfg(unix)]
mod program;
mod replica;
mod server;
mod settings;
mod values;

pub use messages::{
    Adopt, AdoptOk, Broadcast, BroadcastOk, Gossip, Read, ReadOk, Sync, SyncOk, Topology,
    TopologyOk,
};
#[cfg(unix)]
pub use program::run;
pub use replica::Replica;
pub use server::BroadcastServer;
pub use settings::{Acknowledge, Settings};
pub use values::{Change, Life, News, Store, Summary, Value};
