//! A server's copy of the replicated data.

use std::cell::{Cell, Ref, RefCell};
use std::collections::BTreeSet;
use std::fmt;
use std::rc::Rc;
use std::time::Duration;

use glomers_node::{Node, NodeId, Notify, Router, Time};

use crate::gossip::{self, Fetch, Share};
use crate::peers::Peers;
use crate::{Interval, Origin, Part, Parts};

/// How long a starting node delays requests while it fetches from its peers. Longer than a round
/// trip over a slow link, and much shorter than a client's timeout.
const CATCH_UP_TIMEOUT: Duration = Duration::from_secs(1);

/// A node's copy of the replicated data. Cheap to clone; all clones are the same.
///
/// ```
/// use crdt::Replica;
/// use glomers_node::{Node, Router, RpcError, messages};
/// # use crdt::{Interval, Part};
/// # #[derive(Default)] struct Sum { adds: u64, total: u64 }
/// # impl Part for Sum {
/// #     type Change = u64;
/// #     type Delta = u64;
/// #     fn version(&self) -> u64 { self.adds }
/// #     fn since(&self, since: u64) -> Interval<u64> {
/// #         Interval { since, until: self.adds, delta: self.total }
/// #     }
/// #     fn extended_by(&self, changes: Vec<u64>) -> Interval<u64> {
/// #         let until = self.adds + changes.len() as u64;
/// #         Interval { since: self.adds, until, delta: self.total + changes.iter().sum::<u64>() }
/// #     }
/// #     fn absorb(&mut self, interval: Interval<u64>) {
/// #         (self.adds, self.total) = (interval.until, interval.delta);
/// #     }
/// # }
///
/// messages! { "count" struct Count {} => "count_ok" struct CountOk { total: u64 }; }
///
/// /// Counts how often it was asked, over all nodes. `Sum` is the part of the example at `Part`.
/// struct Counter { replica: Replica<Sum> }
///
/// impl Counter {
///     fn router(node: Node) -> Router<Self> {
///         let replica = Replica::start(node);
///         replica.serve(Router::new(Self { replica: replica.clone() }).on(Self::count))
///     }
///
///     async fn count(&self, _request: Count) -> Result<CountOk, RpcError> {
///         self.replica.change(1);
///         Ok(CountOk { total: self.replica.parts().iter().map(|(_, part)| part.total).sum() })
///     }
/// }
///
/// let mut cluster = glomers_node::testing::Cluster::new(&["n0", "n1"], Counter::router);
/// cluster.call("n0", Count {})?;
/// cluster.advance(std::time::Duration::from_millis(10));
/// assert_eq!(cluster.call("n1", Count {})?.total, 2);
/// # Ok::<(), RpcError>(())
/// ```
pub struct Replica<P> {
    pub(crate) shared: Rc<Shared<P>>,
}

/// The state shared by all handles on a replica.
pub(crate) struct Shared<P> {
    pub(crate) node: Node,
    started_at: Time,
    /// This incarnation, the writer of the node's own part.
    pub(crate) origin: Origin,
    pub(crate) parts: RefCell<Parts<P>>,
    pub(crate) peers: RefCell<Peers>,
    /// Notified whenever the parts grow, and when a peer answers the initial fetch.
    pub(crate) news: Notify,
    /// The peers that have answered this incarnation's initial fetch.
    pub(crate) fetched_from: RefCell<BTreeSet<NodeId>>,
    /// The peers that a task is bringing up to date.
    pub(crate) updating: RefCell<BTreeSet<NodeId>>,
    /// Whether a task is offering parts whose writers are gone.
    pub(crate) is_offering: Cell<bool>,
}

impl<P> Clone for Replica<P> {
    fn clone(&self) -> Self {
        Self { shared: Rc::clone(&self.shared) }
    }
}

impl<P: Part> Replica<P> {
    /// An empty replica, which begins to fetch what the other nodes hold.
    pub fn start(node: Node) -> Self {
        let shared = Shared {
            origin: Origin::generate(&node),
            parts: RefCell::default(),
            peers: RefCell::default(),
            news: Notify::new(),
            fetched_from: RefCell::default(),
            updating: RefCell::default(),
            is_offering: Cell::new(false),
            started_at: node.now(),
            node,
        };
        let replica = Self { shared: Rc::new(shared) };
        gossip::catch_up(&replica);
        replica
    }

    /// Adds the handlers of the messages between replicas.
    #[must_use]
    pub fn serve<S: 'static>(&self, router: Router<S>) -> Router<S> {
        let (sharing, fetching) = (self.clone(), self.clone());
        router
            .on_from(async move |_: &S, src, share: Share<P::Delta>| {
                sharing.on_share(&src, share).await
            })
            .on_from(async move |_: &S, src, fetch: Fetch<P::Delta>| {
                fetching.on_fetch(&src, &fetch)
            })
    }

    /// Waits until every peer has answered the initial fetch, but at most until one second after
    /// startup. A restarted node should not answer as if nothing had happened before, but must not
    /// wait for an unreachable peer.
    pub async fn caught_up(&self) {
        let shared = &self.shared;
        let everyone_answered = || shared.fetched_from.borrow().len() == shared.node.peers().len();
        let end = shared.started_at + CATCH_UP_TIMEOUT;
        // Continue in either case: all peers have answered, or the time is up.
        let _ = shared.node.timeout_at(end, shared.news.until(everyone_answered)).await;
    }

    /// The node's current copy of all parts. Don't hold the borrow across an await.
    pub fn parts(&self) -> Ref<'_, Parts<P>> {
        self.shared.parts.borrow()
    }

    /// Changes the node's own part, and sends the change to its peers.
    pub fn change(&self, change: P::Change) {
        let interval = self.parts().extended_by(&self.shared.origin, vec![change]);
        self.adopt(&self.shared.origin, interval);
    }

    /// Applies an interval that this node wrote, in this or an earlier incarnation, and updates its
    /// peers.
    pub(crate) fn adopt(&self, origin: &Origin, interval: Interval<P::Delta>) {
        if self.absorb([(origin.clone(), interval)]) {
            gossip::update_peers(self);
        }
    }

    /// Applies intervals in one step. Returns whether any of them had new changes.
    pub(crate) fn absorb(
        &self,
        intervals: impl IntoIterator<Item = (Origin, Interval<P::Delta>)>,
    ) -> bool {
        let mut is_news = false;
        for (origin, interval) in intervals {
            is_news |= self.shared.parts.borrow_mut().absorb(&origin, interval);
        }
        if is_news {
            self.shared.news.notify();
            gossip::offer_orphans(self);
        }
        is_news
    }
}

impl<P> fmt::Debug for Replica<P> {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(formatter, "Replica({})", self.shared.origin)
    }
}
