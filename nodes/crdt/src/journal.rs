//! Makes changes durable.
//!
//! The journal uses the `lin-kv` service, which faults never affect, in place of a disk:
//!
//! - `NAME NODE`: the incarnations of this node that have written anything, oldest first.
//! - `NAME START 0`, `NAME START 1`, …: the delta of each batch of changes of the incarnation
//!   `START`.
//!
//! Each batch has its own key, which is written once, so a repeated or late write changes nothing.
//! The list of incarnations is replaced by compare-and-set, and only by an incarnation that has
//! read all earlier ones. A late message from a killed incarnation can't undo anything. Its
//! compare-and-set fails. Its batch, which was never acknowledged, lands under that incarnation's
//! next key, where a later incarnation may find it.

use std::cell::Cell;
use std::fmt;
use std::rc::Rc;

use futures::future::join_all;
use glomers_node::services::KeyValue;
use glomers_node::{Batcher, ErrorCode, Node, Notify, Retry, RpcError};

use crate::{Interval, Origin, Part, Replica};

/// Persists a replica's changes before any client or peer sees them. At startup it reads back the
/// changes of the node's earlier incarnations. Cheap to clone; all clones are the same journal.
///
/// A change that was [committed](Self::commit) survives any kills, even of all nodes at once.
pub struct Journal<P: Part> {
    shared: Rc<Shared<P>>,
}

struct Shared<P: Part> {
    node: Node,
    replica: Replica<P>,
    store: KeyValue,
    name: &'static str,
    /// The changes to be committed.
    commits: Rc<Batcher<P::Change, ()>>,
    /// The number of the next batch.
    next_batch: Cell<u64>,
    is_open: Cell<bool>,
    /// Notified when the journal is open.
    progress: Notify,
}

impl<P: Part> Clone for Journal<P> {
    fn clone(&self) -> Self {
        Self { shared: Rc::clone(&self.shared) }
    }
}

impl<P: Part> Journal<P> {
    /// Creates a replica's journal, and starts reading the changes of the node's earlier
    /// incarnations. `name` distinguishes it from other journals in the store.
    pub fn start(replica: &Replica<P>, name: &'static str) -> Self {
        let node = &replica.shared.node;
        let shared = Shared {
            node: node.clone(),
            replica: replica.clone(),
            store: node.lin_kv().retry(Retry::forever()),
            name,
            commits: Rc::new(Batcher::new()),
            next_batch: Cell::new(0),
            is_open: Cell::new(false),
            progress: Notify::new(),
        };
        let journal = Self { shared: Rc::new(shared) };
        let (opening, writing) = (journal.clone(), journal.clone());
        node.spawn(async move { opening.open().await });
        journal.shared.commits.start(node, async move |changes| writing.write_batch(changes).await);
        journal
    }

    /// Waits until the changes of this node's earlier incarnations have been read.
    pub async fn opened(&self) {
        self.shared.progress.until(|| self.shared.is_open.get()).await;
    }

    /// Persists a change, applies it to the node's own part, and then returns. Changes that arrive
    /// while a batch is being written share the next batch, which costs one round trip whatever its
    /// size.
    pub async fn commit(&self, change: P::Change) {
        self.shared.commits.submit(change).await;
    }

    async fn write_batch(&self, changes: Vec<P::Change>) -> Vec<()> {
        self.opened().await;
        let shared = &self.shared;
        let origin = &shared.replica.shared.origin;
        let answers = vec![(); changes.len()];
        let batch = shared.replica.parts().extended_by(origin, changes);
        let key = self.batch_key(origin, shared.next_batch.get());
        self.retry_forever(async || shared.store.write(&key, &batch).await).await;
        shared.next_batch.set(shared.next_batch.get() + 1);
        shared.replica.adopt(origin, batch);
        answers
    }

    /// Reads the batches of earlier incarnations, and adds this incarnation to the list.
    async fn open(&self) {
        let shared = &self.shared;
        let key = format!("{} {}", shared.name, shared.node.id());
        let own = &shared.replica.shared.origin;
        let mut read_count = 0;
        loop {
            let starts: Vec<Origin> =
                self.retry_forever(async || shared.store.read_or(&key, Vec::new()).await).await;
            // An earlier compare-and-set may have succeeded although its reply was lost.
            if starts.contains(own) {
                break;
            }
            for former in &starts[read_count..] {
                self.read_batches(former).await;
            }
            read_count = starts.len();
            let entered: Vec<&Origin> = starts.iter().chain([own]).collect();
            match shared.store.cas_or_create(&key, &starts, &entered).await {
                Ok(()) => break,
                Err(error) => {
                    tracing::debug!(
                        "{self:?}: the list of incarnations changed concurrently: {error}"
                    );
                }
            }
        }
        shared.is_open.set(true);
        shared.progress.notify();
    }

    /// Reads all batches of an incarnation, doubling the number of parallel reads each round, until
    /// a key is missing.
    async fn read_batches(&self, origin: &Origin) {
        let mut numbers = 0..1;
        loop {
            let reads = numbers.clone().map(|number| self.read_batch(origin, number));
            for batch in join_all(reads).await {
                let Some(batch) = batch else { return };
                self.shared.replica.adopt(origin, batch);
            }
            let size = 2 * (numbers.end - numbers.start);
            numbers = numbers.end..numbers.end + size;
        }
    }

    async fn read_batch(&self, origin: &Origin, number: u64) -> Option<Interval<P::Delta>> {
        self.retry_forever(async || {
            match self.shared.store.read(self.batch_key(origin, number)).await {
                Ok(batch) => Ok(Some(batch)),
                Err(error) if error.code == ErrorCode::KEY_DOES_NOT_EXIST => Ok(None),
                Err(error) => Err(error),
            }
        })
        .await
    }

    fn batch_key(&self, origin: &Origin, number: u64) -> String {
        format!("{} {origin} {number}", self.shared.name)
    }

    /// Retries an idempotent request until it succeeds. The node can't continue without its store.
    async fn retry_forever<T>(&self, request: impl AsyncFn() -> Result<T, RpcError>) -> T {
        loop {
            match request().await {
                Ok(answer) => return answer,
                Err(error) => {
                    tracing::warn!("{self:?}: the store returned an error; retrying: {error}");
                }
            }
            self.shared.node.sleep(crate::gossip::LONGEST_PAUSE).await;
        }
    }
}

impl<P: Part> fmt::Debug for Journal<P> {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(formatter, "Journal({} of {})", self.shared.name, self.shared.replica.shared.origin)
    }
}
