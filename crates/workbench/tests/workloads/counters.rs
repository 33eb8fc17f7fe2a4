//! g-counter and pn-counter.

use std::cell::Cell;
use std::rc::Rc;
use std::time::Duration;

use glomers_check::Value;
use glomers_node::{ErrorCode, Node, Router, RpcError, messages};
use glomers_workbench::{Outcome, Simulation};
use serde::{Deserialize, Serialize};

use super::{assert_caught, busy};

#[derive(Clone, Serialize, Deserialize)]
struct Add {
    delta: i64,
}
#[derive(Clone, Serialize, Deserialize)]
struct AddOk {}
#[derive(Clone, Serialize, Deserialize)]
struct Read {}
#[derive(Clone, Serialize, Deserialize)]
struct ReadOk {
    value: i64,
}

messages! {
    "add" Add => "add_ok" AddOk;
    "read" Read => "read_ok" ReadOk;
}

struct Server {
    total: Rc<Cell<i64>>,
}

impl Server {
    async fn add(&self, request: Add) -> Result<AddOk, RpcError> {
        self.total.set(self.total.get() + request.delta);
        Ok(AddOk {})
    }

    async fn read(&self, _: Read) -> Result<ReadOk, RpcError> {
        Ok(ReadOk { value: self.total.get() })
    }
}

/// Keeps the total in `lin-kv`.
struct Stored {
    node: Node,
    /// The bug: a compare-and-set that timed out may have succeeded.
    retries_after_timeout: bool,
}

impl Stored {
    async fn add(&self, request: Add) -> Result<AddOk, RpcError> {
        loop {
            let total = self.read(Read {}).await?.value;
            match self.node.lin_kv().cas_or_create("total", total, total + request.delta).await {
                Err(error) if error.code == ErrorCode::PRECONDITION_FAILED => {}
                Err(error) if error.code == ErrorCode::TIMEOUT && self.retries_after_timeout => {}
                outcome => return outcome.map(|()| AddOk {}),
            }
        }
    }

    async fn read(&self, _: Read) -> Result<ReadOk, RpcError> {
        Ok(ReadOk { value: self.node.lin_kv().read_or("total", 0).await? })
    }
}

/// All nodes share one counter, or each keeps a private one.
fn run(workload: &str, is_shared: bool) -> Outcome {
    let shared = Rc::new(Cell::new(0));
    busy(workload, 5).run(move |_: Node| {
        let total = if is_shared { Rc::clone(&shared) } else { Rc::default() };
        Router::new(Server { total }).on(Server::add).on(Server::read)
    })
}

#[test]
fn a_counter_that_all_share_is_valid() {
    for workload in ["g-counter", "pn-counter"] {
        run(workload, true).assert_valid();
    }
}

#[test]
fn unreplicated_counters_are_caught() {
    for workload in ["g-counter", "pn-counter"] {
        assert_caught(&run(workload, false), &["read"]);
    }
}

#[test]
#[ignore = "takes long"]
fn a_swarm_without_faults_finds_a_compare_and_set_that_is_retried_after_a_timeout() {
    let swarm = |retries_after_timeout| {
        Simulation::new("g-counter").time_limit(Duration::from_secs(20)).swarm(0..40, move |node| {
            Router::new(Stored { node, retries_after_timeout }).on(Stored::add).on(Stored::read)
        })
    };
    assert!(swarm(true).findings().has_failures());
    swarm(false).assert_none_invalid();
}

#[test]
fn only_a_pn_counter_goes_down_and_deltas_are_small() {
    let deltas = |workload: &str| {
        let history = run(workload, true).history;
        let adds = history.into_iter().filter(|operation| operation.f == "add");
        let deltas: std::collections::BTreeSet<i128> =
            adds.filter_map(|add| add.value.as_int()).collect();
        deltas.into_iter().collect::<Vec<_>>()
    };
    assert_eq!(deltas("pn-counter"), (-5..=4).collect::<Vec<_>>());
    assert_eq!(deltas("g-counter"), (0..=4).collect::<Vec<_>>());
}

#[test]
fn the_last_reads_are_marked_one_for_each_client() {
    let history = run("pn-counter", true).history;
    let last =
        history.iter().filter(|operation| operation.get("final?") == Some(&Value::Bool(true)));
    assert_eq!(last.count(), 2 * 6);
}
