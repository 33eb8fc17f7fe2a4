//! Reads the other nodes' entries, and closes the past of nodes whose promises are overdue.

use std::rc::Rc;
use std::time::Duration;

use futures::future::join_all;

use crate::entry::Entry;
use crate::state::{Core, LastHeard};
use crate::store::ENTRIES_PER_VOLUME;

/// The interval between two reads of the other nodes' tails.
const INTERVAL: Duration = Duration::from_millis(50);

/// How long messages wait for the promise of a silent node before its past is closed.
const SILENCE_TIMEOUT: Duration = Duration::from_millis(500);

/// On slow links, the timeout is this multiple of the last exchange's duration. Closing the past of
/// a live node costs it a round of requests. If that took longer than the timeout, the node would
/// never get to write.
const TIMEOUT_IN_EXCHANGES: u32 = 4;

/// The most concurrent requests while a journal is read.
const MAX_REQUESTS: u64 = 32;

impl Core {
    /// Schedules an exchange: publishes this node's tail and reads the others, at most once per
    /// interval. Called for every client request, so an idle cluster sends nothing.
    pub(crate) fn ask_for_news(self: &Rc<Self>) {
        let mut exchange = self.exchange.borrow_mut();
        exchange.is_wanted = true;
        if self.owners.len() > 1 && !exchange.is_looking {
            exchange.is_looking = true;
            self.node.spawn(Rc::clone(self).exchange_news());
        }
    }

    async fn exchange_news(self: Rc<Self>) {
        // A node that is writing an entry must keep showing that it is alive, or its past is closed
        // again and again.
        while self.exchange.borrow().is_wanted || self.writer.is_busy() {
            let last_look = self.exchange.borrow().last_look;
            if let Some(last_look) = last_look {
                self.node.sleep_until(last_look + INTERVAL).await;
            }
            let started = self.now();
            self.exchange.borrow_mut().last_look = Some(started);
            self.exchange.borrow_mut().is_wanted = false;
            self.publish().await;
            let others = (0..self.owners.len()).filter(|journal| *journal != self.own);
            join_all(others.map(|journal| self.check_peer(journal))).await;
            self.exchange.borrow_mut().look_duration = self.now().since(started);
        }
        self.exchange.borrow_mut().is_looking = false;
    }

    /// Writes this node's tail, if it has changed or an entry is being written.
    async fn publish(&self) {
        let tail = {
            let (replica, mut exchange) = (self.replica.borrow(), self.exchange.borrow_mut());
            let now_told = Some((replica.read(), replica.promise(self.own)));
            if exchange.told == now_told && !self.writer.is_busy() {
                return;
            }
            exchange.told = now_told;
            exchange.tail_count += 1;
            let tail = replica.tail(exchange.tail_count);
            serde_json::value::to_raw_value(&tail).expect("a tail is JSON")
        };
        self.store.write_tail(&self.owners[self.own], &tail).await;
    }

    /// Reads another node's tail, and closes that node's past if messages have waited too long for
    /// its promise.
    async fn check_peer(&self, journal: usize) {
        let tail = self.store.tail(&self.owners[journal]).await;
        let number = tail.as_ref().map(|tail| tail.number);
        let is_complete = match tail {
            Some(tail) => self.replica.borrow_mut().learn(journal, tail),
            None => true,
        };
        let is_overdue = self.is_overdue(journal, number);
        if !is_complete || is_overdue {
            self.catch_up(journal).await;
        }
        if is_overdue && self.replica.borrow().is_awaited(journal) {
            self.close(journal).await;
        }
    }

    /// Whether messages are waiting for the promise of a node that has shown no sign of life for
    /// too long.
    fn is_overdue(&self, journal: usize, tail: Option<u64>) -> bool {
        let replica = self.replica.borrow();
        let promise = replica.promise(journal);
        let mut exchange = self.exchange.borrow_mut();
        let timeout = SILENCE_TIMEOUT.max(exchange.look_duration * TIMEOUT_IN_EXCHANGES);
        let heard = &mut exchange.last_heard[journal];
        if heard.tail != tail || heard.promise != promise || !replica.is_awaited(journal) {
            *heard = LastHeard { tail, promise, since: self.now() };
        }
        self.now().since(heard.since) >= timeout
    }

    /// Writes a promise into another node's journal: all its later entries come after everything
    /// that this node has read. The next writer finds the slot taken, reads the promise, and
    /// honors it.
    async fn close(&self, journal: usize) {
        let owner = &self.owners[journal];
        let (slot, seen) = {
            let replica = self.replica.borrow();
            (replica.next_slot(journal), replica.read())
        };
        let life = *self.life.get().expect("news is exchanged by nodes that have recovered");
        let entry = Entry::without_content(self.node.id().clone(), life, seen);
        if self.store.claim(owner, slot, &entry).await {
            tracing::debug!("{} closes the past of {owner} at slot {slot}", self.node.id());
            self.replica.borrow_mut().apply(journal, slot, entry);
        }
    }

    /// Reads a journal up to its end at some moment during the call. Reads whole volumes if they
    /// exist, otherwise single entries, and doubles the number of concurrent requests each round.
    pub(crate) async fn catch_up(&self, journal: usize) {
        let owner = &self.owners[journal];
        let mut width = 1;
        let mut missing_volume = None;
        loop {
            let start = self.replica.borrow().next_slot(journal);
            let (volume, behind_boundary) =
                (start / ENTRIES_PER_VOLUME, start % ENTRIES_PER_VOLUME);
            if behind_boundary == 0 && missing_volume != Some(volume) {
                let volumes =
                    (volume..volume + width).map(|volume| self.store.volume(owner, volume));
                let volumes = join_all(volumes).await;
                let gathered: Vec<_> = volumes.into_iter().map_while(|volume| volume).collect();
                if (gathered.len() as u64) < width {
                    missing_volume = Some(volume + gathered.len() as u64);
                    width = 1;
                }
                self.apply_from(journal, start, gathered.into_iter().flatten());
            } else {
                let end = (start + width).min(start - behind_boundary + ENTRIES_PER_VOLUME);
                let entries = (start..end).map(|slot| self.store.entry(owner, slot));
                let entries = join_all(entries).await;
                let found: Vec<_> = entries.into_iter().map_while(|entry| entry).collect();
                let is_end = (found.len() as u64) < end - start;
                self.apply_from(journal, start, found);
                if is_end {
                    return;
                }
            }
            width = (width * 2).min(MAX_REQUESTS);
        }
    }

    fn apply_from(&self, journal: usize, first: u64, entries: impl IntoIterator<Item = Entry>) {
        let mut replica = self.replica.borrow_mut();
        for (slot, entry) in (first..).zip(entries) {
            replica.apply(journal, slot, entry);
        }
    }
}
