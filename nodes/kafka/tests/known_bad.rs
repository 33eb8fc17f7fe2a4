//! Buggy servers, each of which the workbench must detect.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::time::Duration;

use glomers_node::{Node, RawValue, Router, RpcError};
use glomers_workbench::{Outcome, Simulation};
use kafka::{
    CommitOffsets, CommitOffsetsOk, ListCommittedOffsets, ListCommittedOffsetsOk, Poll, PollOk,
    Send, SendOk, Subscribe, SubscribeOk, Txn, TxnOk,
};

use crate::caught::assert_caught;

/// A server that keeps its logs in memory, and knows no other node.
struct Buggy {
    node: Node,
    bug: Bug,
    logs: RefCell<BTreeMap<String, BTreeMap<u64, Box<RawValue>>>>,
    committed: RefCell<BTreeMap<String, u64>>,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Bug {
    /// Occasionally acknowledges a message without keeping it.
    Forgets,
    /// Occasionally appends a message twice.
    Doubles,
    /// Occasionally puts a message below the offsets already polled, where no client looks any
    /// more.
    FillsGaps,
    /// Occasionally returns the messages of a poll in the wrong order.
    Reorders,
    /// Starts a new subscriber at the end of the log, not at the first unprocessed message.
    SkipsToTheEnd,
    /// Executes a transaction's steps in order, so that it polls its own sends.
    TransactsStepByStep,
    /// Assigns offsets without coordinating with the second node.
    ActsAlone,
}

impl Buggy {
    fn router(node: Node, bug: Bug) -> Router<Self> {
        let server = Self { node, bug, logs: RefCell::default(), committed: RefCell::default() };
        Router::new(server)
            .on(Self::send)
            .on(Self::poll)
            .on(Self::commit)
            .on(Self::list_committed)
            .on(Self::subscribe)
            .on(Self::transact)
    }

    fn triggers(&self, bug: Bug) -> bool {
        self.bug == bug && self.node.rng().chance(0.05)
    }

    async fn send(&self, request: Send) -> Result<SendOk, RpcError> {
        let mut logs = self.logs.borrow_mut();
        let log = logs.entry(request.key).or_default();
        // Offsets are even, which leaves gaps to be filled.
        let mut offset = log.last_key_value().map_or(0, |(last, _)| last / 2 * 2 + 2);
        if self.triggers(Bug::Forgets) {
            return Ok(SendOk { offset });
        }
        if self.triggers(Bug::FillsGaps) {
            offset = offset.saturating_sub(3);
        }
        if self.triggers(Bug::Doubles) {
            log.insert(offset + 2, request.msg.clone());
        }
        log.insert(offset, request.msg);
        Ok(SendOk { offset })
    }

    async fn poll(&self, request: Poll) -> Result<PollOk, RpcError> {
        let logs = self.logs.borrow();
        let mut msgs = BTreeMap::new();
        for (key, first) in request.offsets {
            let log = logs.get(&key).into_iter().flat_map(|log| log.range(first..));
            let mut messages: Vec<_> =
                log.map(|(offset, message)| (*offset, message.clone())).collect();
            if self.triggers(Bug::Reorders) {
                messages.reverse();
            }
            if !messages.is_empty() {
                msgs.insert(key, messages);
            }
        }
        Ok(PollOk { msgs })
    }

    async fn commit(&self, request: CommitOffsets) -> Result<CommitOffsetsOk, RpcError> {
        self.committed.borrow_mut().extend(request.offsets);
        Ok(CommitOffsetsOk {})
    }

    async fn list_committed(
        &self,
        request: ListCommittedOffsets,
    ) -> Result<ListCommittedOffsetsOk, RpcError> {
        let committed = self.committed.borrow();
        let offset = |key: String| committed.get(&key).map(|offset| (key, *offset));
        Ok(ListCommittedOffsetsOk {
            offsets: request.keys.into_iter().filter_map(offset).collect(),
        })
    }

    async fn transact(&self, request: Txn) -> Result<TxnOk, RpcError> {
        let poll = Poll { offsets: request.offsets };
        let polled = if self.bug == Bug::TransactsStepByStep {
            None
        } else {
            Some(self.poll(poll.clone()).await?)
        };
        let mut offsets = Vec::new();
        for (key, msg) in request.sends {
            offsets.push(self.send(Send { key, msg }).await?.offset);
        }
        let PollOk { msgs } = match polled {
            Some(polled) => polled,
            None => self.poll(poll).await?,
        };
        Ok(TxnOk { msgs, offsets })
    }

    /// Every client gets every key, which is allowed.
    async fn subscribe(&self, request: Subscribe) -> Result<SubscribeOk, RpcError> {
        let (logs, committed) = (self.logs.borrow(), self.committed.borrow());
        let next = |key: String| {
            let end = logs.get(&key).and_then(|log| log.last_key_value()).map(|(last, _)| last);
            let last = if self.bug == Bug::SkipsToTheEnd { end } else { committed.get(&key) };
            let next = last.map_or(0, |last| last + 1);
            (key, next)
        };
        Ok(SubscribeOk { offsets: request.keys.into_iter().map(next).collect() })
    }
}

fn simulation(node_count: usize) -> Simulation {
    Simulation::new("kafka")
        .node_count(node_count)
        .concurrency(4)
        .rate_hz(100.0)
        .time_limit(Duration::from_secs(10))
}

fn run(bug: Bug, node_count: usize) -> Outcome {
    simulation(node_count).run(move |node| Buggy::router(node, bug))
}

#[test]
fn a_server_that_forgets_is_caught() {
    assert_caught(&run(Bug::Forgets, 1), "lost-write");
}

#[test]
fn a_server_that_doubles_is_caught() {
    assert_caught(&run(Bug::Doubles, 1), "duplicate");
}

#[test]
fn a_server_that_fills_gaps_is_caught() {
    assert_caught(&run(Bug::FillsGaps, 1), "poll-skip");
}

#[test]
fn a_server_that_reorders_is_caught() {
    assert_caught(&run(Bug::Reorders, 1), "int-nonmonotonic-poll");
}

#[test]
fn two_servers_that_know_nothing_of_each_other_are_caught() {
    assert_caught(&run(Bug::ActsAlone, 2), "inconsistent-offsets");
}

#[test]
fn a_group_that_skips_messages_is_caught() {
    run(Bug::SkipsToTheEnd, 1).assert_valid();
    let group = simulation(1).setting("sub-via", "subscribe");
    let outcome = group.run(|node| Buggy::router(node, Bug::SkipsToTheEnd));
    assert_caught(&outcome, "lost-write");
}

#[test]
fn a_transaction_that_polls_its_own_messages_is_caught() {
    run(Bug::TransactsStepByStep, 1).assert_valid();
    let transactions = simulation(1).setting("max-txn-length", "4");
    let outcome = transactions.run(|node| Buggy::router(node, Bug::TransactsStepByStep));
    assert_caught(&outcome, "precommitted-read");
}
