//! A counter that retries an add if the reply to its compare-and-set is late.

use std::time::Duration;

use glomers_diagnosis::EvidenceKind;
use glomers_node::{Node, Router, RpcError, messages};
use glomers_workbench::Simulation;
use glomers_world::LatencyDistribution;

use super::{explained, run};

messages! {
    "add" struct Add { delta: i64 } => "add_ok" struct AddOk {};
    "read" struct Read {} => "read_ok" struct ReadOk { value: i64 };
}

struct Retrying {
    node: Node,
}

impl Retrying {
    fn router(node: Node) -> Router<Self> {
        Router::new(Self { node }).on(Self::add).on(Self::read)
    }

    async fn add(&self, Add { delta }: Add) -> Result<AddOk, RpcError> {
        let store = self.node.lin_kv().timeout(Duration::from_millis(100));
        loop {
            if let Ok(sum) = store.read_or("sum", 0_i64).await
                && store.cas_or_create("sum", sum, sum + delta).await.is_ok()
            {
                return Ok(AddOk {});
            }
        }
    }

    async fn read(&self, _: Read) -> Result<ReadOk, RpcError> {
        Ok(ReadOk { value: self.node.lin_kv().read_or("sum", 0).await? })
    }
}

fn with_late_messages(probability: &str) -> Simulation {
    Simulation::new("g-counter")
        .node_count(3)
        .rate_hz(50.0)
        .time_limit(Duration::from_secs(4))
        .latency(1.0, LatencyDistribution::Constant)
        .nemesis(&["late"], Duration::from_secs(1))
        .setting("nemesis-late-probability", probability)
        .seed(1)
}

#[test]
fn a_late_reply_is_shown_as_a_fault_of_its_request() {
    let script = "at 0s for 2s delay message 2 from lin-kv to n0 by 3s\nat 1s client 0 add 5\n";
    let outcome = run("g-counter", script, Retrying::router);
    insta::assert_snapshot!(explained(&outcome, EvidenceKind::UnbalancedWrites));
}

#[test]
fn a_shrink_leaves_the_late_message_that_matters() {
    let shrunk = with_late_messages("0.1").shrink(Retrying::router).expect("an add counts twice");
    assert!(shrunk.before.faults > 10 && shrunk.after.faults == 1, "{}", shrunk.replay);
    let outcome = Simulation::replay(&shrunk.replay.to_string()).run(Retrying::router);
    let trail = explained(&outcome, EvidenceKind::UnbalancedWrites);
    assert!(trail.contains("reply delayed by"), "{trail}");
}

#[test]
fn no_final_read_is_late() {
    let outcome = with_late_messages("1").run(Retrying::router);
    let history = outcome.history_edn();
    let (before, after) = history.split_once(":final? true").expect("there are final reads");
    assert!(before.contains(":start-late") && !after.contains("-late"), "{history}");
}
