//! Delegates commits to one node, so that nodes don't keep conflicting.
//!
//! Every node sends transactions with appends to the first responsive node, which commits them in a
//! batch with all others that have arrived. Nodes need not agree on that choice: the root decides
//! what is committed, and two committers only slow each other down. If the committer does not
//! reply, the outcome of the delegated transactions is unknown.
//!
//! The network may deliver a request twice, even to a node that has restarted in between. So every
//! request names the receiver's *life* (its incarnation), which the sender must ask for first, and
//! carries a sequence number. Each request is executed at most once.

use std::cell::{Cell, RefCell};
use std::collections::BTreeMap;
use std::time::Duration;

use futures::future::{FutureExt, LocalBoxFuture, Shared};
use glomers_node::{ErrorCode, Node, NodeId, RpcError, Time, messages};
use serde::{Deserialize, Serialize};

use crate::committer::TxnJob;
use crate::transaction::{MicroOperation, TxnOk};

/// How long a node waits for the committer: half of a client's timeout.
const TIMEOUT: Duration = Duration::from_millis(2500);
/// How long a node is skipped after it has failed to answer.
const SUSPICION: Duration = Duration::from_secs(5);

/// The outcome of a transaction.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Outcome {
    /// It was committed.
    Committed(TxnOk),
    /// It failed. The code says whether it may still have been committed.
    Failed(RpcError),
}

messages! {
    /// Asks which life a node is in.
    "introduce" pub(crate) struct Introduce {} =>
    /// Answers [`Introduce`].
    "introduce_ok" pub(crate) struct IntroduceOk { pub(crate) life: u64 };

    /// Asks another node to commit transactions.
    "delegate" pub(crate) struct Delegate {
        /// The sender's life.
        pub(crate) from: u64,
        /// The life of the receiver.
        pub(crate) to: u64,
        /// A sequence number that increases within the sender's life.
        pub(crate) number: u64,
        /// The micro-operations of each transaction.
        pub(crate) transactions: Vec<Vec<MicroOperation>>,
    } =>
    /// Answers [`Delegate`].
    "delegate_ok" pub(crate) struct DelegateOk {
        /// The outcome of each transaction, in the same order.
        pub(crate) outcomes: Vec<Outcome>,
    };
}

impl From<Result<TxnOk, RpcError>> for Outcome {
    fn from(result: Result<TxnOk, RpcError>) -> Self {
        result.map_or_else(Self::Failed, Self::Committed)
    }
}

impl From<Outcome> for Result<TxnOk, RpcError> {
    fn from(outcome: Outcome) -> Self {
        match outcome {
            Outcome::Committed(reply) => Ok(reply),
            Outcome::Failed(error) => Err(error),
        }
    }
}

/// The other nodes, as candidates to commit for this node.
#[derive(Debug)]
pub(crate) struct Delegates {
    node: Node,
    /// This node's own life.
    life: u64,
    count: Cell<u64>,
    /// The known life of each peer.
    lives: RefCell<BTreeMap<NodeId, u64>>,
    /// The nodes that have failed to answer, and the time until which each is skipped.
    suspected: RefCell<BTreeMap<NodeId, Time>>,
}

impl Delegates {
    pub(crate) fn new(node: &Node, life: u64) -> Self {
        Self {
            node: node.clone(),
            life,
            count: Cell::new(0),
            lives: RefCell::default(),
            suspected: RefCell::default(),
        }
    }

    /// The node that commits for this node; `None` if this node commits itself.
    pub(crate) fn committer(&self) -> Option<&NodeId> {
        let suspected = self.suspected.borrow();
        let answers =
            |id: &&NodeId| suspected.get(*id).is_none_or(|until| *until <= self.node.now());
        self.node.node_ids().iter().find(answers).filter(|id| *id != self.node.id())
    }

    /// Delegates these transactions, and answers them. Returns them instead if delegation
    /// definitely had no effect.
    pub(crate) async fn delegate(&self, round: Vec<TxnJob>) -> Vec<TxnJob> {
        let Some(committer) = self.committer() else { return round };
        let Some(to) = self.life_of(committer).await else { return round };
        self.count.set(self.count.get() + 1);
        let transactions = round.iter().map(|job| job.request.transaction.clone()).collect();
        let request = Delegate { from: self.life, to, number: self.count.get(), transactions };
        match self.node.rpc(committer, request).timeout(TIMEOUT).await {
            Ok(DelegateOk { outcomes }) => {
                for (job, outcome) in round.into_iter().zip(outcomes) {
                    job.answer(outcome.into());
                }
                Vec::new()
            }
            Err(error) => {
                self.suspect(committer);
                if error.code.is_definite() {
                    return round;
                }
                let text = format!(
                    "{committer} was asked to commit this, and may have done so: {}",
                    error.text
                );
                let unknown = RpcError::new(ErrorCode::TIMEOUT, text);
                round.into_iter().for_each(|job| job.answer(Err(unknown.clone())));
                Vec::new()
            }
        }
    }

    /// A node's current life; `None` if it does not answer.
    async fn life_of(&self, committer: &NodeId) -> Option<u64> {
        let known = self.lives.borrow().get(committer).copied();
        if known.is_some() {
            return known;
        }
        if let Ok(IntroduceOk { life }) = self.node.rpc(committer, Introduce {}).await {
            self.lives.borrow_mut().insert(committer.clone(), life);
            return Some(life);
        }
        self.suspect(committer);
        None
    }

    fn suspect(&self, committer: &NodeId) {
        self.lives.borrow_mut().remove(committer);
        self.suspected.borrow_mut().insert(committer.clone(), self.node.now() + SUSPICION);
    }
}

/// Deduplicates the requests of other nodes.
#[derive(Debug, Default)]
pub(crate) struct Delegated {
    /// The last request of each life of each node. Requests from an earlier life may still arrive
    /// late.
    last: RefCell<BTreeMap<(NodeId, u64), LastRequest>>,
}

#[derive(Debug)]
struct LastRequest {
    number: u64,
    reply: Shared<LocalBoxFuture<'static, DelegateOk>>,
}

impl Delegated {
    /// The reply to a request. Calls `execute` only if the request is not a duplicate.
    pub(crate) async fn once<F: Future<Output = DelegateOk> + 'static>(
        &self,
        src: NodeId,
        request: Delegate,
        execute: impl FnOnce(Vec<Vec<MicroOperation>>) -> F,
    ) -> Result<DelegateOk, RpcError> {
        let Delegate { from, number, transactions, .. } = request;
        let reply = {
            let mut last = self.last.borrow_mut();
            match last.get(&(src.clone(), from)) {
                Some(last) if last.number == number => last.reply.clone(),
                // Its sender has moved on, and no longer waits for a reply.
                Some(last) if last.number > number => return Err(is_outdated()),
                _ => {
                    let reply = execute(transactions).boxed_local().shared();
                    last.insert((src, from), LastRequest { number, reply: reply.clone() });
                    reply
                }
            }
        };
        Ok(reply.await)
    }
}

/// The error for a request that is stale or addressed to another life.
pub(crate) fn is_outdated() -> RpcError {
    RpcError::new(
        ErrorCode::ABORT,
        "the request is stale, or addressed to an earlier incarnation, and was not executed",
    )
}
