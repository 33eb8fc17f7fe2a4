//! How replicas keep each other up to date.
//!
//! - `share` contains the sender's clock, and the unconfirmed changes of its own part. The reply is
//!   the receiver's clock.
//! - `fetch` contains the sender's clock. The reply is all changes that the sender lacks.
//!
//! Every message names the incarnation that sent it, in `start`.

use std::collections::BTreeMap;
use std::marker::PhantomData;
use std::time::Duration;

use glomers_node::{Body, NodeId, Request, RpcError};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

use crate::parts::Bundle;
use crate::{Clock, Interval, Origin, Part, Replica};

/// The timeout of a request. On any usable link it exceeds a round trip plus
/// [`DEPENDENCY_TIMEOUT`].
const REQUEST_TIMEOUT: Duration = Duration::from_secs(1);
/// How long a receiver waits for a change's causal dependencies, which are usually in flight,
/// before it fetches them.
const DEPENDENCY_TIMEOUT: Duration = Duration::from_millis(200);
/// The backoff for a peer that does not answer: it doubles from the first pause to the longest.
const FIRST_PAUSE: Duration = Duration::from_millis(50);
pub(crate) const LONGEST_PAUSE: Duration = Duration::from_secs(1);
/// How often orphaned parts, whose writers are gone, are offered to peers that have not confirmed
/// them.
const OFFER_INTERVAL: Duration = Duration::from_secs(1);

/// Sends a peer this node's clock and changes.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub(crate) struct Share<D> {
    start: Origin,
    clock: Clock,
    #[serde(skip_serializing_if = "Option::is_none")]
    changes: Option<Interval<D>>,
}

/// Answers [`Share`].
#[derive(Debug, Clone, Serialize, Deserialize)]
pub(crate) struct ShareOk {
    start: Origin,
    clock: Clock,
}

/// Asks for all changes that this node lacks. `D` is the delta type of the reply.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub(crate) struct Fetch<D> {
    start: Origin,
    clock: Clock,
    #[serde(skip)]
    deltas: PhantomData<fn() -> D>,
}

/// Answers [`Fetch`].
#[derive(Debug, Clone, Serialize, Deserialize)]
pub(crate) struct FetchOk<D> {
    start: Origin,
    clock: Clock,
    parts: BTreeMap<Origin, Interval<D>>,
}

impl<D: Serialize + DeserializeOwned + Clone + 'static> Body for Share<D> {
    const TYPE: &'static str = "share";

    fn copy_payload(&self) -> Option<Self> {
        Some(self.clone())
    }
}

impl Body for ShareOk {
    const TYPE: &'static str = "share_ok";

    fn copy_payload(&self) -> Option<Self> {
        Some(self.clone())
    }
}

impl<D: Serialize + DeserializeOwned + Clone + 'static> Request for Share<D> {
    type Reply = ShareOk;
}

impl<D: Serialize + DeserializeOwned + Clone + 'static> Body for Fetch<D> {
    const TYPE: &'static str = "fetch";

    fn copy_payload(&self) -> Option<Self> {
        Some(self.clone())
    }
}

impl<D: Serialize + DeserializeOwned + Clone + 'static> Body for FetchOk<D> {
    const TYPE: &'static str = "fetch_ok";

    fn copy_payload(&self) -> Option<Self> {
        Some(self.clone())
    }
}

impl<D: Serialize + DeserializeOwned + Clone + 'static> Request for Fetch<D> {
    type Reply = FetchOk<D>;
}

/// Fetches from every peer, retrying each until it answers.
pub(crate) fn catch_up<P: Part>(replica: &Replica<P>) {
    for peer in replica.shared.node.peers().to_vec() {
        let asking = replica.clone();
        replica.shared.node.spawn(async move {
            let mut pause = FIRST_PAUSE;
            while let Err(error) = asking.fetch(&peer).await {
                tracing::debug!("{asking:?}: {peer} did not answer the fetch: {error}");
                asking.rest(&mut pause).await;
            }
            asking.shared.fetched_from.borrow_mut().insert(peer);
            asking.shared.news.notify();
        });
    }
}

/// Brings every peer up to date that has not confirmed all of this node's own part.
pub(crate) fn update_peers<P: Part>(replica: &Replica<P>) {
    for peer in replica.shared.node.peers() {
        update_peer(replica, peer);
    }
}

/// Starts a task that brings a peer up to date, unless one is running or there is nothing to send.
fn update_peer<P: Part>(replica: &Replica<P>, peer: &NodeId) {
    if !replica.needs_update(peer) || !replica.shared.updating.borrow_mut().insert(peer.clone()) {
        return;
    }
    let (update, peer) = (replica.clone(), peer.clone());
    replica.shared.node.spawn(async move {
        let mut pause = FIRST_PAUSE;
        while update.needs_update(&peer) {
            match update.share(&peer).await {
                Ok(()) => pause = FIRST_PAUSE,
                Err(error) => {
                    tracing::debug!("{update:?}: {peer} did not acknowledge: {error}");
                    update.rest(&mut pause).await;
                }
            }
        }
        update.shared.updating.borrow_mut().remove(&peer);
    });
}

/// Offers orphaned parts to peers until all have confirmed them. A live writer shares its own part,
/// so this ends at once if no node was killed.
pub(crate) fn offer_orphans<P: Part>(replica: &Replica<P>) {
    if replica.shared.is_offering.replace(true) {
        return;
    }
    let offering = replica.clone();
    replica.shared.node.spawn(async move {
        loop {
            let in_need = offering.peers_lacking_orphans();
            if in_need.is_empty() {
                break;
            }
            for peer in in_need {
                let offer = offering.clone();
                offering.shared.node.spawn(async move {
                    if let Err(error) = offer.share(&peer).await {
                        tracing::debug!("{offer:?}: {peer} did not acknowledge: {error}");
                    }
                });
            }
            offering.shared.node.sleep(OFFER_INTERVAL).await;
        }
        offering.shared.is_offering.set(false);
    });
}

impl<P: Part> Replica<P> {
    /// Handles a peer's clock and changes.
    pub(crate) async fn on_share(
        &self,
        src: &NodeId,
        share: Share<P::Delta>,
    ) -> Result<ShareOk, RpcError> {
        self.observe(src, &share.start, &share.clock);
        let causes = share.clock.without(&share.start);
        let holds_causes = || self.parts().clock().covers(&causes);
        let node = &self.shared.node;
        let _ = node.timeout(DEPENDENCY_TIMEOUT, self.shared.news.until(holds_causes)).await;
        if holds_causes() {
            self.absorb(share.changes.map(|changes| (share.start, changes)));
        } else {
            // The sender has the missing dependencies. Fetching them also brings its own changes.
            self.fetch(src).await?;
        }
        Ok(ShareOk { start: self.shared.origin.clone(), clock: self.parts().clock() })
    }

    /// Returns the changes that a peer lacks.
    pub(crate) fn on_fetch(
        &self,
        src: &NodeId,
        fetch: &Fetch<P::Delta>,
    ) -> Result<FetchOk<P::Delta>, RpcError> {
        self.observe(src, &fetch.start, &fetch.clock);
        let parts = self.parts();
        let start = self.shared.origin.clone();
        Ok(FetchOk { start, clock: parts.clock(), parts: parts.beyond(&fetch.clock) })
    }

    /// Sends a peer one `share`, and records its reply.
    async fn share(&self, peer: &NodeId) -> Result<(), RpcError> {
        let shared = &self.shared;
        let (origin, changes) = (&shared.origin, shared.peers.borrow().changes(peer));
        let confirmed = shared.peers.borrow().confirmed(peer, origin);
        let request = Share {
            start: origin.clone(),
            clock: self.parts().clock(),
            changes: self.parts().since(origin, confirmed),
        };
        let answer = shared.node.rpc(peer, request).timeout(REQUEST_TIMEOUT).await?;
        self.observe(peer, &answer.start, &answer.clock);
        shared.peers.borrow_mut().settle(peer, changes);
        Ok(())
    }

    /// Fetches all changes that this node lacks from a peer. Applying them together keeps causal
    /// consistency, because the peer held all their dependencies.
    async fn fetch(&self, peer: &NodeId) -> Result<(), RpcError> {
        let request = Fetch {
            start: self.shared.origin.clone(),
            clock: self.parts().clock(),
            deltas: PhantomData::<fn() -> P::Delta>,
        };
        let answer = self.shared.node.rpc(peer, request).timeout(REQUEST_TIMEOUT).await?;
        self.observe(peer, &answer.start, &answer.clock);
        let parts: Bundle<P> = answer.parts;
        self.absorb(parts);
        Ok(())
    }

    fn observe(&self, peer: &NodeId, start: &Origin, clock: &Clock) {
        let is_other_start = self.shared.peers.borrow_mut().observe(peer, start, clock);
        if is_other_start {
            // The part of the peer's previous incarnation is now an orphan.
            offer_orphans(self);
        }
        update_peer(self, peer);
    }

    /// Whether a peer has not confirmed all of this node's part, or may have restarted since it
    /// did.
    fn needs_update(&self, peer: &NodeId) -> bool {
        let (peers, origin) = (self.shared.peers.borrow(), &self.shared.origin);
        peers.is_in_doubt(peer) || peers.confirmed(peer, origin) < self.parts().version(origin)
    }

    /// The peers that have not confirmed all orphaned parts.
    fn peers_lacking_orphans(&self) -> Vec<NodeId> {
        let (parts, peers) = (self.parts(), self.shared.peers.borrow());
        let is_orphan =
            |origin: &Origin| *origin != self.shared.origin && !peers.is_present(origin);
        let orphans: Vec<(&Origin, &P)> =
            parts.iter().filter(|(origin, _)| is_orphan(origin)).collect();
        let is_in_need = |peer: &&NodeId| {
            orphans.iter().any(|(origin, part)| peers.confirmed(peer, origin) < part.version())
        };
        self.shared.node.peers().iter().filter(is_in_need).cloned().collect()
    }

    /// Sleeps for `pause`, shortened by up to half at random, and then doubles `pause`.
    async fn rest(&self, pause: &mut Duration) {
        let chance = self.shared.node.rng().f64();
        self.shared.node.sleep(pause.mul_f64(1.0 - chance / 2.0)).await;
        *pause = LONGEST_PAUSE.min(*pause * 2);
    }
}
