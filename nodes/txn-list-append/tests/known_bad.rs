//! A buggy database, which the checker must reject.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::time::Duration;

use glomers_node::{Json, Node, Router, RpcError};
use glomers_workbench::{LatencyDistribution, Simulation};
use txn_list_append::transaction::{MicroOperation, Txn, TxnOk};

use crate::caught::assert_caught;

type Lists = BTreeMap<String, Vec<Json>>;

/// All lists are one register of `lin-kv`. Transactions that append are committed by
/// compare-and-set; the others are answered from the root that the node has seen last, which may be
/// stale.
struct StaleReader {
    node: Node,
    seen: RefCell<Lists>,
}

impl StaleReader {
    fn router(node: Node) -> Router<Self> {
        Router::new(Self { node, seen: RefCell::default() }).on(Self::transact)
    }

    async fn transact(&self, request: Txn) -> Result<TxnOk, RpcError> {
        let appends =
            request.txn.iter().any(|operation| matches!(operation, MicroOperation::Append { .. }));
        if !appends {
            return Ok(TxnOk { txn: execute(&mut self.seen.borrow_mut(), request.txn) });
        }
        let root = self.node.lin_kv().read_or("root", Lists::new()).await?;
        let mut lists = root.clone();
        let txn = execute(&mut lists, request.txn);
        self.node.lin_kv().cas_or_create("root", root, &lists).await?;
        self.seen.replace(lists);
        Ok(TxnOk { txn })
    }
}

fn execute(lists: &mut Lists, txn: Vec<MicroOperation>) -> Vec<MicroOperation> {
    let step = |operation| match operation {
        MicroOperation::Read { key, .. } => {
            let list = lists.get(key.canonical()).cloned().unwrap_or_default();
            MicroOperation::Read { key, list: Some(list) }
        }
        MicroOperation::Append { key, element } => {
            lists.entry(key.canonical().to_owned()).or_default().push(element.clone());
            MicroOperation::Append { key, element }
        }
    };
    txn.into_iter().map(step).collect()
}

#[test]
fn a_stale_root_is_caught() {
    let outcome = Simulation::new("txn-list-append")
        .node_count(3)
        .rate_hz(50.0)
        .latency(5.0, LatencyDistribution::Exponential)
        .time_limit(Duration::from_secs(10))
        .run(StaleReader::router);
    assert_caught(&outcome, "G-single-item-realtime");
}
