//! The server: request handlers, and recovery at startup.

use std::cell::{Cell, OnceCell, RefCell};
use std::collections::BTreeMap;
use std::rc::Rc;

use futures::future::{FutureExt, LocalBoxFuture, Shared, join_all};
use glomers_node::{Batcher, ErrorCode, Node, NodeId, Router, RpcError};

use crate::entry::Entry;
use crate::group::Group;
use crate::messages::{
    CommitOffsets, CommitOffsetsOk, ListCommittedOffsets, ListCommittedOffsetsOk, Poll, PollOk,
    Send, SendOk, Subscribe, SubscribeOk, Txn, TxnOk,
};
use crate::replica::{Content, Replica};
use crate::state::{Core, Exchange};
use crate::store::{ENTRIES_PER_VOLUME, Store};
use crate::writer::LINGER;

/// A server that keeps append-only logs. The crate's documentation describes the algorithm.
pub struct Broker {
    core: Rc<Core>,
    group: RefCell<Group>,
    /// Completes once the node has read everything that its earlier lives' promises may cover.
    recovery: Shared<LocalBoxFuture<'static, ()>>,
}

impl Broker {
    /// Creates the server after init, and starts reading the entries of earlier lives and other
    /// nodes.
    pub fn new(node: Node) -> Self {
        let mut owners = node.node_ids().to_vec();
        owners.sort();
        let own = owners
            .iter()
            .position(|owner| owner == node.id())
            .expect("init names the node among the nodes");
        let core = Rc::new(Core {
            store: Store::new(&node),
            replica: RefCell::new(Replica::new(own, owners.len())),
            exchange: RefCell::new(Exchange::new(owners.len())),
            writer: Rc::new(Batcher::with_linger(LINGER)),
            gathered_volumes: Cell::new(0),
            life: OnceCell::new(),
            owners,
            own,
            node,
        });
        core.start_writing();
        let recovery = Rc::clone(&core).recover().boxed_local().shared();
        core.node.spawn(recovery.clone());
        Self { core, group: RefCell::default(), recovery }
    }

    /// The server with its handlers.
    pub fn router(node: Node) -> Router<Self> {
        Router::new(Self::new(node))
            .on(Self::send)
            .on_from(Self::poll)
            .on(Self::commit)
            .on(Self::list_committed)
            .on_from(Self::subscribe)
            .on_from(Self::transact)
    }

    /// Replies once the message is durable in `lin-kv`.
    async fn send(&self, request: Send) -> Result<SendOk, RpcError> {
        self.recovery.clone().await;
        self.core.ask_for_news();
        let offset = self.core.append(request.key, request.msg).await;
        self.core.ask_for_news();
        Ok(SendOk { offset })
    }

    /// Replies at once with the messages that this node knows to be final.
    async fn poll(&self, client: NodeId, request: Poll) -> Result<PollOk, RpcError> {
        self.recovery.clone().await;
        if self.group.borrow_mut().is_outdated(&client, self.core.now()) {
            let text = "the keys were reassigned: subscribe again";
            return Err(RpcError::new(ErrorCode::PRECONDITION_FAILED, text));
        }
        self.core.ask_for_news();
        let mut replica = self.core.replica.borrow_mut();
        let polled = request.offsets.into_iter().map(|(key, first)| {
            let messages = replica.poll(&key, first);
            (key, messages)
        });
        Ok(PollOk { msgs: polled.filter(|(_, messages)| !messages.is_empty()).collect() })
    }

    /// Replies once a single entry in `lin-kv` holds both the sent messages and the polled offsets.
    async fn transact(&self, client: NodeId, request: Txn) -> Result<TxnOk, RpcError> {
        let PollOk { msgs } = self.poll(client, Poll { offsets: request.offsets }).await?;
        let last =
            |(key, messages): (&String, &Vec<(u64, _)>)| Some((key.clone(), messages.last()?.0));
        let content =
            Content { messages: request.sends, commits: msgs.iter().filter_map(last).collect() };
        let offsets = self.core.submit(content).await;
        self.core.ask_for_news();
        Ok(TxnOk { msgs, offsets })
    }

    /// Replies once the offsets are in `lin-kv`.
    async fn commit(&self, request: CommitOffsets) -> Result<CommitOffsetsOk, RpcError> {
        self.recovery.clone().await;
        let news: BTreeMap<String, u64> = {
            let replica = self.core.replica.borrow();
            let is_news = |key: &str, offset| {
                replica.committed(key).is_none_or(|committed| committed < offset)
            };
            request.offsets.into_iter().filter(|(key, offset)| is_news(key, *offset)).collect()
        };
        if !news.is_empty() {
            self.core.ask_for_news();
            self.core.commit(news).await;
            self.core.ask_for_news();
        }
        Ok(CommitOffsetsOk {})
    }

    async fn list_committed(
        &self,
        request: ListCommittedOffsets,
    ) -> Result<ListCommittedOffsetsOk, RpcError> {
        self.recovery.clone().await;
        self.core.ask_for_news();
        let replica = self.core.replica.borrow();
        let committed = |key: String| replica.committed(&key).map(|offset| (key, offset));
        Ok(ListCommittedOffsetsOk {
            offsets: request.keys.into_iter().filter_map(committed).collect(),
        })
    }

    /// Replies at once, based on the committed offsets that this node knows.
    async fn subscribe(&self, client: NodeId, request: Subscribe) -> Result<SubscribeOk, RpcError> {
        self.recovery.clone().await;
        self.core.ask_for_news();
        let share = self.group.borrow_mut().subscribe(&client, request.keys, self.core.now());
        let replica = self.core.replica.borrow();
        let next = |key: String| {
            let next = replica.committed(&key).map_or(0, |committed| committed + 1);
            (key, next)
        };
        Ok(SubscribeOk { offsets: share.into_iter().map(next).collect() })
    }
}

impl Core {
    /// Begins a life: fences off any write of an earlier life that is still in flight, and reads
    /// every entry that an earlier life's promises may cover.
    async fn recover(self: Rc<Self>) {
        let own = &self.owners[self.own];
        let life = loop {
            let slot = self.replica.borrow().next_slot(self.own);
            let beginning = Entry::without_content(own.clone(), slot, vec![0; self.owners.len()]);
            if self.store.claim(own, slot, &beginning).await {
                self.replica.borrow_mut().apply(self.own, slot, beginning);
                break slot;
            }
            self.catch_up(self.own).await;
        };
        let others = (0..self.owners.len()).filter(|journal| *journal != self.own);
        join_all(others.map(|journal| self.catch_up(journal))).await;
        self.replica.borrow_mut().settle();
        self.gathered_volumes.set(life / ENTRIES_PER_VOLUME);
        self.life.set(life).expect("a node recovers once");
        tracing::info!("{own} begins a life at slot {life} of its journal");
    }
}

#[cfg(test)]
mod tests;
