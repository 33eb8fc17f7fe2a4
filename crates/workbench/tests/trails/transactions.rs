//! Transactions on asynchronous replicas, and on lists in `lin-kv`.

use std::cell::RefCell;
use std::collections::BTreeMap;

use glomers_diagnosis::EvidenceKind;
use glomers_node::{ErrorCode, Node, NodeId, Router, RpcError, messages};

use super::{explained, plan, run_plan};

/// `["r", key, null]` or `["append", key, value]`, with the result of a read in the reply.
type Step = (String, u64, Read);

#[derive(Debug, Clone, serde::Serialize, serde::Deserialize)]
#[serde(untagged)]
enum Read {
    List(Vec<u64>),
    Value(Option<u64>),
}

messages! {
    "txn" struct Transaction { txn: Vec<Step> } => "txn_ok" struct TransactionOk { txn: Vec<Step> };
    "apply" struct Apply { txn: Vec<Step> };
}

/// Executes each transaction locally, and replicates it afterward.
struct Replica {
    node: Node,
    lists: RefCell<BTreeMap<u64, Vec<u64>>>,
}

impl Replica {
    fn router(node: Node) -> Router<Self> {
        Router::new(Self { node, lists: RefCell::default() })
            .on(Self::transact)
            .on_notice(Self::apply)
    }

    fn execute(&self, steps: &[Step]) -> Vec<Step> {
        let mut lists = self.lists.borrow_mut();
        let step = |(name, key, value): &Step| {
            let list = lists.entry(*key).or_default();
            match value {
                Read::Value(Some(element)) if name == "append" => {
                    list.push(*element);
                    (name.clone(), *key, value.clone())
                }
                _ => (name.clone(), *key, Read::List(list.clone())),
            }
        };
        steps.iter().map(step).collect()
    }

    async fn transact(&self, Transaction { txn }: Transaction) -> Result<TransactionOk, RpcError> {
        let done = self.execute(&txn);
        for peer in self.node.peers() {
            self.node.send(peer, &Apply { txn: txn.clone() });
        }
        Ok(TransactionOk { txn: done })
    }

    async fn apply(&self, _: NodeId, Apply { txn }: Apply) {
        self.execute(&txn);
    }
}

#[test]
fn transactions_that_do_not_see_each_other() {
    let mut plan = plan("txn-list-append");
    plan.latency.mean_ms = 50.0;
    let script = "at 1s client 0 txn [[:append 1 5] [:r 2 nil]]\n\
        at 1s client 1 txn [[:append 2 6] [:r 1 nil]]\n\
        at 2s client 2 txn [[:r 1 nil] [:r 2 nil]]\n";
    let outcome = run_plan(&plan, script, Replica::router);
    insta::assert_snapshot!(explained(&outcome, EvidenceKind::InFlight));
}

/// Keeps each list under its key in `lin-kv`, and retries a compare-and-set after any error.
struct Retrying {
    node: Node,
}

impl Retrying {
    fn router(node: Node) -> Router<Self> {
        Router::new(Self { node }).on(Self::transact)
    }

    async fn transact(
        &self,
        Transaction { mut txn }: Transaction,
    ) -> Result<TransactionOk, RpcError> {
        let [(_, key, value)] = &mut txn[..] else {
            return Err(RpcError::new(ErrorCode::NOT_SUPPORTED, "a transaction has one step here"));
        };
        let store = self.node.lin_kv();
        loop {
            let list: Vec<u64> = store.read_or(*key, Vec::new()).await?;
            let Read::Value(Some(element)) = *value else {
                *value = Read::List(list);
                break;
            };
            if store.cas_or_create(*key, &list, [&list[..], &[element]].concat()).await.is_ok() {
                break;
            }
        }
        Ok(TransactionOk { txn })
    }
}

/// The reply to the first compare-and-set comes after the node's timeout of a second.
const LATE_REPLY: &str = "at 0s client 0 txn [[:append 1 5]]\n\
    at 2s client 1 txn [[:r 1 nil]]\n\
    at 0s n0 to lin-kv takes 10ms\n\
    at 15ms lin-kv to n0 takes 3s\n\
    at 500ms lin-kv to n0 takes 1ms\n";

#[test]
fn an_append_that_is_retried_after_a_timeout() {
    let outcome = run_plan(&plan("txn-list-append"), LATE_REPLY, Retrying::router);
    insta::assert_snapshot!(explained(&outcome, EvidenceKind::RetriedWrite));
}
