//! Records the requests, replies and syncs of a run.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::rc::Rc;

use glomers_node::Time;
use glomers_protocol::NodeId;
use glomers_world::World;

use super::{Entry, MAX_ENTRIES, watch};
use crate::plan::service::PointKind;

/// The requests, replies and syncs of a run.
pub(in crate::run) struct RequestLog {
    entries: Rc<RefCell<Vec<Entry>>>,
    start: Time,
    /// How many entries count.
    length: usize,
    sync_counts: BTreeMap<NodeId, u64>,
}

impl RequestLog {
    pub(in crate::run) fn start(world: &mut World) -> Self {
        let entries = Rc::<RefCell<Vec<Entry>>>::default();
        let log = Self {
            entries: Rc::clone(&entries),
            start: world.now(),
            length: MAX_ENTRIES,
            sync_counts: BTreeMap::new(),
        };
        watch(world, move |entry| {
            if entries.borrow().len() < MAX_ENTRIES {
                entries.borrow_mut().push(entry.clone());
            }
        });
        log
    }

    /// Attributes a host's new syncs to the last request that was sent to it.
    pub(in crate::run) fn observe_syncs(&mut self, now: Time, host: &NodeId, count: u64) {
        let before = self.sync_counts.insert(host.clone(), count).unwrap_or(count);
        let mut entries = self.entries.borrow_mut();
        for _ in (before..count).take(MAX_ENTRIES - entries.len()) {
            let request = entries.iter().rfind(|it| it.dest == *host && !it.is_reply);
            let (src, name) = request.map_or((host, ""), |it| (&it.src, &it.name));
            let sync = Entry {
                at: now.since(self.start),
                kind: PointKind::Sync,
                is_reply: false,
                src: src.clone(),
                dest: host.clone(),
                connection: request.and_then(|it| it.connection),
                name: name.to_owned(),
                shape: String::new(),
            };
            entries.push(sync);
        }
    }

    /// Ignores what follows.
    pub(in crate::run) fn stop(&mut self) {
        self.length = self.entries.borrow().len();
    }

    pub(in crate::run) fn finish(self) -> Vec<Entry> {
        self.entries.take().into_iter().take(self.length).collect()
    }
}
