//! Writes the node's own journal, one entry at a time. Each entry batches the requests that arrived
//! meanwhile.

use std::collections::BTreeMap;
use std::rc::Rc;
use std::time::Duration;

use glomers_node::RawValue;

use crate::replica::Content;
use crate::state::Core;
use crate::store::ENTRIES_PER_VOLUME;

/// How long the first request waits for others that could share its entry.
pub(crate) const LINGER: Duration = Duration::from_millis(3);

impl Core {
    /// Appends a message, and returns its offset when it is durable.
    pub(crate) async fn append(&self, key: String, message: Box<RawValue>) -> u64 {
        let content = Content { messages: vec![(key, message)], ..Content::default() };
        self.submit(content).await[0]
    }

    /// Commits offsets, and returns when they are durable.
    pub(crate) async fn commit(&self, offsets: BTreeMap<String, u64>) {
        self.submit(Content { commits: offsets, ..Content::default() }).await;
    }

    /// Writes the content atomically, in one entry. Returns the offsets of its messages.
    pub(crate) async fn submit(&self, content: Content) -> Vec<u64> {
        self.writer.submit(content).await
    }

    /// Starts the task that writes submitted content, one entry at a time.
    pub(crate) fn start_writing(self: &Rc<Self>) {
        let core = Rc::clone(self);
        self.writer.start(&self.node, async move |batch| core.write_batch(batch).await);
    }

    /// Writes one entry for all that was submitted. Returns the offsets of the messages of each
    /// submission.
    async fn write_batch(self: &Rc<Self>, batch: Vec<Content>) -> Vec<Vec<u64>> {
        let message_counts: Vec<usize> =
            batch.iter().map(|content| content.messages.len()).collect();
        let mut all = Content::default();
        for Content { messages, commits } in batch {
            all.messages.extend(messages);
            for (key, offset) in commits {
                let committed = all.commits.entry(key).or_default();
                *committed = (*committed).max(offset);
            }
        }
        let mut offsets = self.write(&all).await.into_iter();
        message_counts.into_iter().map(|count| offsets.by_ref().take(count).collect()).collect()
    }

    /// Writes one entry, and returns the offsets of its messages. If another node takes the slot to
    /// close this node's past, the entry moves to the next slot, and its messages get new offsets
    /// above all that the other node had read.
    async fn write(self: &Rc<Self>, content: &Content) -> Vec<u64> {
        let own = &self.owners[self.own];
        let life = *self.life.get().expect("nothing is written before the node has recovered");
        let slot = loop {
            let entry = self.replica.borrow_mut().draft(own, life, content);
            let slot = self.replica.borrow().next_slot(self.own);
            if self.store.claim(own, slot, &entry).await {
                self.replica.borrow_mut().apply(self.own, slot, entry);
                break slot;
            }
            self.catch_up(self.own).await;
            // Honor any promise that another node wrote here, even after this entry succeeded.
            loop {
                let journals = self.replica.borrow().journals_to_read();
                let Some(&journal) = journals.first() else { break };
                self.catch_up(journal).await;
            }
            if self.replica.borrow().entries(self.own, slot..slot + 1)[0].is_of(own, life) {
                // An attempt whose reply was lost did succeed.
                break slot;
            }
            tracing::debug!("{own}: slot {slot} of its journal was closed by another node");
        };
        let mut replica = self.replica.borrow_mut();
        replica.settle();
        let full_volumes = (slot + 1) / ENTRIES_PER_VOLUME;
        for volume in self.gathered_volumes.replace(full_volumes)..full_volumes {
            self.node.spawn(Rc::clone(self).write_volume(volume));
        }
        replica.entries(self.own, slot..slot + 1)[0].appends.iter().map(|append| append.1).collect()
    }

    /// Writes a volume, so that a node that is far behind need not read each entry. A missing
    /// volume only makes reading slower.
    async fn write_volume(self: Rc<Self>, volume: u64) {
        let slots = volume * ENTRIES_PER_VOLUME..(volume + 1) * ENTRIES_PER_VOLUME;
        let entries = self.replica.borrow().entries(self.own, slots).to_vec();
        let entries: Vec<_> = entries.iter().map(|entry| &**entry).collect();
        self.store.write_volume(&self.owners[self.own], volume, &entries).await;
    }
}
