//! Which stored data survives a kill.

use std::time::Duration;

use glomers_check::Validity;
use glomers_node::{Node, RawValue, Router, RpcError, messages};
use glomers_workbench::Simulation;
use serde::{Deserialize, Serialize};

use super::TIME_LIMIT;

/// Appends values to a file, and reads them back. Optionally syncs before it replies.
struct Keeper {
    node: Node,
    syncs: bool,
}

#[derive(Clone, Serialize, Deserialize)]
struct Add {
    element: Box<RawValue>,
}
#[derive(Clone, Serialize, Deserialize)]
struct AddOk {}
#[derive(Clone, Serialize, Deserialize)]
struct Read {}
#[derive(Clone, Serialize, Deserialize)]
struct ReadOk {
    value: Vec<Box<RawValue>>,
}
messages! { "add" Add => "add_ok" AddOk; "read" Read => "read_ok" ReadOk; }

impl Keeper {
    /// A restarted node first truncates a write that a crash left half done. That write was never
    /// acknowledged.
    fn router(node: Node, syncs: bool) -> Router<Self> {
        let storage = node.storage();
        let bytes = storage.read("elements").expect("memory can be read").unwrap_or_default();
        let whole = bytes.iter().rposition(|byte| *byte == b'\n').map_or(0, |end| end + 1);
        if whole < bytes.len() {
            storage.replace("elements", &bytes[..whole]).expect("memory can be written");
        }
        Router::new(Self { node, syncs }).on(Self::add).on(Self::read)
    }

    async fn add(&self, request: Add) -> Result<AddOk, RpcError> {
        let storage = self.node.storage();
        storage
            .append("elements", format!("{}\n", request.element.get()).as_bytes())
            .expect("memory can be written");
        if self.syncs {
            storage.sync().expect("memory can be synced");
        }
        Ok(AddOk {})
    }

    async fn read(&self, _: Read) -> Result<ReadOk, RpcError> {
        let bytes =
            self.node.storage().read("elements").expect("memory can be read").unwrap_or_default();
        let text = String::from_utf8(bytes).expect("it was written as text");
        Ok(ReadOk {
            value: text
                .lines()
                .map(|line| serde_json::from_str(line).expect("a whole line"))
                .collect(),
        })
    }
}

#[test]
fn a_kill_loses_the_storage_that_the_plan_specifies() {
    use glomers_plan::KillStorage::{Kept, Lost, Torn, UnsyncedLost};
    for (left, syncs, expected) in [
        (Kept, false, Validity::Valid),
        (UnsyncedLost, true, Validity::Valid),
        (UnsyncedLost, false, Validity::Invalid),
        (Torn, true, Validity::Valid),
        (Torn, false, Validity::Invalid),
        (Lost, true, Validity::Invalid),
    ] {
        let simulation = Simulation::new("g-set")
            .node_count(1)
            .concurrency(5)
            .rate_hz(50.0)
            .time_limit(2 * TIME_LIMIT)
            .nemesis(&["kill"], Duration::from_secs(1))
            .setting("nemesis-kill-nodes", "all")
            .kill_storage(left);
        let outcome = simulation.run(move |node| Keeper::router(node, syncs));
        assert_eq!(outcome.validity, expected, "{left:?}, syncs {syncs}: {}", outcome.sentence);
        simulation.assert_deterministic(move |node| Keeper::router(node, syncs));
    }
}
