//! How a node commits.

use std::cell::{Cell, RefCell};
use std::time::Duration;

use glomers_node::{ErrorCode, Job, Node, RpcError, Time};

use crate::archive::{Archive, CatchUp, Replacement};
use crate::database::Database;
use crate::history::SegmentId;
use crate::transaction::{MicroOperation, TxnOk};

/// A transaction that keeps losing to other commits is aborted after this long. Clients wait for
/// five seconds.
const COMMIT_TIMEOUT: Duration = Duration::from_millis(4500);

/// A transaction that waits to be committed.
#[derive(Debug)]
pub(crate) struct Waiting {
    pub(crate) transaction: Vec<MicroOperation>,
    pub(crate) came_at: Time,
}

/// A transaction, with a handle for answering it.
pub(crate) type TxnJob = Job<Waiting, Result<TxnOk, RpcError>>;

/// Holds a node's copy of the lists and commits changes to it, one commit at a time.
#[derive(Debug)]
pub(crate) struct Committer {
    node: Node,
    archive: Archive,
    database: RefCell<Database>,
    /// Distinguishes this life's commits from those of all other lives and nodes.
    life: u64,
    commit_count: Cell<u64>,
    /// Whether another node has committed since this one did.
    has_rival: Cell<bool>,
}

impl Committer {
    pub(crate) fn new(node: &Node, life: u64) -> Self {
        Self {
            node: node.clone(),
            archive: Archive::new(node),
            database: RefCell::default(),
            life,
            commit_count: Cell::new(0),
            has_rival: Cell::new(false),
        }
    }

    /// Tries once to commit these transactions atomically, and answers them. If another node
    /// committed first, catches up with its commits and returns the transactions for a retry.
    pub(crate) async fn commit(&self, round: Vec<TxnJob>) -> Vec<TxnJob> {
        let began = self.node.now();
        match self.attempt(&round).await {
            Ok(Some(completed)) => {
                for (job, txn) in round.into_iter().zip(completed) {
                    job.answer(Ok(TxnOk { txn }));
                }
                if self.has_rival.replace(false) {
                    // Back off: the node that has just committed knows the root, and could starve
                    // the others.
                    let chance = self.node.rng().f64();
                    self.node.sleep((self.node.now() - began).mul_f64(2.0 * chance)).await;
                }
                Vec::new()
            }
            Ok(None) => round,
            Err(error) => {
                round.into_iter().for_each(|job| job.answer(Err(error.clone())));
                Vec::new()
            }
        }
    }

    /// Answers the transactions that have waited too long, and returns the others.
    pub(crate) fn abort_overdue(&self, round: Vec<TxnJob>) -> Vec<TxnJob> {
        let now = self.node.now();
        let (late, on_time): (Vec<TxnJob>, Vec<TxnJob>) =
            round.into_iter().partition(|job| now.since(job.request.came_at) > COMMIT_TIMEOUT);
        for job in late {
            let text = "the transaction conflicted with other commits too often: try again";
            job.answer(Err(RpcError::new(ErrorCode::TXN_CONFLICT, text)));
        }
        on_time
    }

    /// The completed transactions; `None` if another node committed first.
    async fn attempt(
        &self,
        round: &[TxnJob],
    ) -> Result<Option<Vec<Vec<MicroOperation>>>, RpcError> {
        let (completed, appends) = self.execute(round);
        if appends.is_empty() {
            // The root was read after all of these transactions arrived, so they may read its
            // state.
            let root = self.archive.root().await.map_err(without_effect)?;
            self.catch_up(root).await.map_err(without_effect)?;
            return Ok(Some(self.execute(round).0));
        }
        let former = self.database.borrow().head().cloned();
        let draft = self.database.borrow().draft(self.next_id(), appends);
        let root = self.archive.write(&draft).await.map_err(without_effect)?;
        if root != former {
            self.catch_up(root).await.map_err(without_effect)?;
            return Ok(None);
        }
        let attempts = match self.archive.replace_root(former.as_ref(), &draft).await? {
            Replacement::Committed => {
                self.database.borrow_mut().advance(&draft.id, draft.appends);
                return Ok(Some(completed));
            }
            Replacement::Overtaken(attempts) => attempts,
        };
        let conclude = |error| attempts.conclude(without_effect(error));
        let root = self.archive.root().await.map_err(conclude)?;
        let passed = self.catch_up(root).await.map_err(conclude)?;
        if !attempts.may_have_taken_effect() {
            return Ok(None);
        }
        match passed {
            Some(passed) => Ok(passed.contains(&draft.id).then_some(completed)),
            None => {
                let text = "the outcome is unknown, because too many other commits have followed";
                Err(attempts.conclude(RpcError::new(ErrorCode::ABORT, text)))
            }
        }
    }

    fn execute(&self, round: &[TxnJob]) -> (Vec<Vec<MicroOperation>>, crate::history::Appends) {
        self.database.borrow().execute(round.iter().map(|job| job.request.transaction.as_slice()))
    }

    /// Advances to the commit that the root names. Returns the names of the commits applied, if
    /// they are known.
    async fn catch_up(&self, root: Option<SegmentId>) -> Result<Option<Vec<SegmentId>>, RpcError> {
        let Some(root) = root.filter(|root| self.database.borrow().head() != Some(root)) else {
            return Ok(Some(Vec::new()));
        };
        self.has_rival.set(true);
        let head = self.database.borrow().head().cloned();
        match self.archive.catch_up(head.as_ref(), &root).await? {
            CatchUp::Commits(commits) => {
                let mut database = self.database.borrow_mut();
                let ids = commits.iter().map(|(id, _)| id.clone()).collect();
                commits.into_iter().for_each(|(id, appends)| database.advance(&id, appends));
                Ok(Some(ids))
            }
            CatchUp::Everything(database) => {
                self.database.replace(database);
                Ok(None)
            }
        }
    }

    fn next_id(&self) -> SegmentId {
        let count = self.commit_count.get() + 1;
        self.commit_count.set(count);
        format!("{}-{}-{count}", self.node.id(), self.life)
    }
}

/// Makes an error definite: a failure before the root is replaced commits nothing.
#[expect(clippy::needless_pass_by_value, reason = "that is how errors are mapped")]
fn without_effect(error: RpcError) -> RpcError {
    RpcError::new(
        ErrorCode::ABORT,
        format!("nothing was committed, since lin-kv could not be used: {error}"),
    )
}
