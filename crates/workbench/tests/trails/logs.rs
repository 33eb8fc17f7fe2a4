//! Logs in which nodes disagree on offsets.

use std::cell::RefCell;
use std::collections::BTreeMap;

use glomers_diagnosis::EvidenceKind;
use glomers_node::{Node, NodeId, Router, RpcError, messages};

use super::{explained, plan, run, run_plan};

messages! {
    "send" struct Send { key: String, msg: u64 } => "send_ok" struct SendOk { offset: usize };
    "poll" struct Poll { offsets: BTreeMap<String, usize> }
        => "poll_ok" struct PollOk { msgs: BTreeMap<String, Vec<(usize, u64)>> };
    "commit_offsets" struct Commit {} => "commit_offsets_ok" struct CommitOk {};
    "list_committed_offsets" struct List {}
        => "list_committed_offsets_ok" struct ListOk { offsets: BTreeMap<String, usize> };
    "append" struct Append { key: String, msg: u64 };
}

/// Each node appends values in the order in which it receives them.
struct Log {
    node: Node,
    logs: RefCell<BTreeMap<String, Vec<u64>>>,
}

impl Log {
    fn router(node: Node) -> Router<Self> {
        Router::new(Self { node, logs: RefCell::default() })
            .on(Self::send)
            .on(Self::poll)
            .on(Self::commit)
            .on(Self::list)
            .on_notice(Self::append)
    }

    async fn send(&self, Send { key, msg }: Send) -> Result<SendOk, RpcError> {
        for peer in self.node.peers() {
            self.node.send(peer, &Append { key: key.clone(), msg });
        }
        let mut logs = self.logs.borrow_mut();
        let log = logs.entry(key).or_default();
        log.push(msg);
        Ok(SendOk { offset: log.len() - 1 })
    }

    async fn append(&self, _: NodeId, Append { key, msg }: Append) {
        self.logs.borrow_mut().entry(key).or_default().push(msg);
    }

    async fn poll(&self, request: Poll) -> Result<PollOk, RpcError> {
        let logs = self.logs.borrow();
        let from = |(key, first): (&String, &usize)| {
            let log = logs.get(key)?.iter().copied().enumerate().skip(*first);
            Some((key.clone(), log.collect()))
        };
        Ok(PollOk { msgs: request.offsets.iter().filter_map(from).collect() })
    }

    async fn commit(&self, _: Commit) -> Result<CommitOk, RpcError> {
        Ok(CommitOk {})
    }

    async fn list(&self, _: List) -> Result<ListOk, RpcError> {
        Ok(ListOk { offsets: BTreeMap::new() })
    }
}

#[test]
fn nodes_that_assign_offsets_independently() {
    let script = "at 1s client 0 assign [\"k\"]\nat 1s client 1 assign [\"k\"]\n\
                  at 2s client 0 send [[:send \"k\" 7]]\nat 2s client 1 send [[:send \"k\" 8]]\n\
                  at 3s client 0 poll [[:poll]]\nat 3.5s client 1 poll [[:poll]]\n";
    let mut plan = plan("kafka");
    plan.latency.mean_ms = 20.0;
    let outcome = run_plan(&plan, script, Log::router);
    insta::assert_snapshot!(explained(&outcome, EvidenceKind::InFlight));
}

/// Keeps each log under its key in `lin-kv`: reads it, and writes it back with the message at its
/// end.
struct Stored {
    node: Node,
}

impl Stored {
    async fn log(&self, key: &str) -> Result<Vec<u64>, RpcError> {
        self.node.lin_kv().read_or(key, Vec::new()).await
    }

    async fn send(&self, Send { key, msg }: Send) -> Result<SendOk, RpcError> {
        let mut log = self.log(&key).await?;
        log.push(msg);
        self.node.lin_kv().write(&key, &log).await?;
        Ok(SendOk { offset: log.len() - 1 })
    }

    async fn poll(&self, request: Poll) -> Result<PollOk, RpcError> {
        let mut msgs = BTreeMap::new();
        for (key, first) in request.offsets {
            let log = self.log(&key).await?;
            msgs.insert(key, log.into_iter().enumerate().skip(first).collect());
        }
        Ok(PollOk { msgs })
    }
}

#[test]
fn nodes_that_overwrite_the_log_of_others() {
    let script = "at 1s client 0 assign [\"k\"]\nat 2s client 0 send [[:send \"k\" 7]]\n\
                  at 2s client 1 send [[:send \"k\" 8]]\nat 3s client 0 poll [[:poll]]\n";
    let start = |node| {
        Router::new(Stored { node })
            .on(Stored::send)
            .on(Stored::poll)
            .on(async |_: &Stored, _: Commit| Ok::<_, RpcError>(CommitOk {}))
            .on(async |_: &Stored, _: List| Ok::<_, RpcError>(ListOk { offsets: BTreeMap::new() }))
    };
    let outcome = run("kafka", script, start);
    insta::assert_snapshot!(explained(&outcome, EvidenceKind::BlindWrite));
}
