//! Buggy servers, each of which the workbench must detect.

use std::time::Duration;

use g_counter::{Add, AddOk, Read, ReadOk};
use glomers_node::{ErrorCode, Node, Router, RpcError};
use glomers_workbench::{LatencyDistribution, Outcome, Simulation, Validity};

use crate::caught::assert_caught;

/// A single number in the store, which all nodes increment.
struct Naive {
    node: Node,
    bug: Bug,
}

#[derive(Clone, Copy)]
enum Bug {
    /// Returns a possibly stale read.
    ReadsThePast,
    /// Retries after a timeout, although the first attempt may have succeeded.
    AddsAgain,
}

impl Naive {
    fn router(node: Node, bug: Bug) -> Router<Self> {
        Router::new(Self { node, bug }).on(Self::add).on(Self::read)
    }

    async fn add(&self, request: Add) -> Result<AddOk, RpcError> {
        let timeout = match self.bug {
            Bug::ReadsThePast => Duration::from_secs(5),
            Bug::AddsAgain => Duration::from_millis(30),
        };
        let store = self.node.seq_kv().timeout(timeout);
        loop {
            let former: u64 = store.read_or("total", 0).await.unwrap_or_default();
            match store.cas_or_create("total", former, former + request.delta).await {
                Ok(()) => return Ok(AddOk {}),
                Err(error) if error.code == ErrorCode::PRECONDITION_FAILED => {}
                Err(error) if error.code == ErrorCode::TIMEOUT => {}
                Err(error) => return Err(error),
            }
        }
    }

    async fn read(&self, _request: Read) -> Result<ReadOk, RpcError> {
        let store = self.node.seq_kv();
        if matches!(self.bug, Bug::AddsAgain) {
            let token = self.node.rng().next_u64();
            store.write("fence", token).await?;
        }
        Ok(ReadOk { value: store.read_or("total", 0).await? })
    }
}

fn run(bug: Bug) -> Outcome {
    let simulation = Simulation::new("g-counter")
        .node_count(3)
        .rate_hz(20.0)
        .time_limit(Duration::from_secs(10))
        .latency(10.0, LatencyDistribution::Exponential);
    let outcome = simulation.run(move |node| Naive::router(node, bug));
    assert_eq!(outcome.validity, Validity::Invalid, "{}", outcome.sentence);
    outcome
}

#[test]
fn a_read_that_shows_the_past_is_caught() {
    let outcome = run(Bug::ReadsThePast);
    assert_caught(&outcome, "wrong-read");
}

#[test]
fn adding_twice_because_an_answer_was_late_is_caught() {
    let outcome = run(Bug::AddsAgain);
    assert_caught(&outcome, "wrong-read");
}
