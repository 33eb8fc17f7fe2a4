//! All nodes of this crate in one program: `first echo|unique-ids|broadcast
//! [INTERVAL_MS]|g-counter|kafka|txn|raft`.

use std::process::ExitCode;
use std::time::Duration;

use first_steps::{Broadcast, Counter, Echo, Kafka, Raft, Transactions, UniqueIds};

fn main() -> ExitCode {
    let mut arguments = std::env::args().skip(1);
    let (name, interval_ms) = (arguments.next().unwrap_or_default(), arguments.next());
    match name.as_str() {
        "echo" => glomers_node::run(Echo::router),
        "unique-ids" => glomers_node::run(UniqueIds::router),
        "broadcast" => match interval_ms.map_or(Ok(50), |text| text.parse()) {
            Ok(ms) => {
                glomers_node::run(move |node| Broadcast::router(node, Duration::from_millis(ms)))
            }
            Err(error) => {
                refuse(&format!("the interval must be a number of milliseconds: {error}"))
            }
        },
        "g-counter" => glomers_node::run(Counter::router),
        "kafka" => glomers_node::run(Kafka::router),
        "txn" => glomers_node::run(Transactions::router),
        "raft" => glomers_node::run(Raft::router),
        name => refuse(&format!(
            "unknown node {name:?}; expected one of echo, unique-ids, broadcast, g-counter, kafka, \
             txn, raft"
        )),
    }
}

#[expect(clippy::print_stderr, reason = "logging is not initialized yet")]
fn refuse(text: &str) -> ExitCode {
    eprintln!("first: {text}");
    ExitCode::from(254)
}
