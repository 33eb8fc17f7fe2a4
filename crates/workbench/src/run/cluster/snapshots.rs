//! Reads the data of stores with their key `state`, at the times that a plan lists.
//!
//! A host's launcher runs the command, and logs only a hash of each line. Computing takes no
//! virtual time, so the other hosts notice nothing.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::hash::BuildHasher;
use std::rc::Rc;
use std::time::Duration;

use glomers_node::Time;
use glomers_protocol::NodeId;
use glomers_world::World;
use rustc_hash::FxBuildHasher;

use super::Cluster;
use crate::plan::Plan;
use crate::plan::cases::Flaw;
use crate::plan::cluster_file::definition::{STATE, STATE_TOO_LARGE};
use crate::plan::service::TestRule;
use crate::run::account::Snapshot;
use crate::run::requests::MIN_WAIT;

/// Takes the snapshots of a run. It omits those of a host that is down or paused.
#[derive(Default)]
pub(in crate::run) struct SnapshotReader {
    origin: Time,
    /// In the order of time.
    planned: Vec<(Duration, NodeId)>,
    /// The one in progress on each host, with that host's count of starts.
    open: Rc<RefCell<BTreeMap<NodeId, (Snapshot, u64)>>>,
    done: Vec<Snapshot>,
}

impl SnapshotReader {
    pub(in crate::run) fn start(plan: &Plan, world: &mut World) -> Self {
        let planned = plan.test_rules.iter().filter_map(|rule| match rule {
            TestRule::ReadsState(at, host) => Some((*at, host.clone())),
            _ => None,
        });
        let reader = Self { origin: world.now(), planned: planned.collect(), ..Self::default() };
        let (open, prefix) = (Rc::clone(&reader.open), format!("[{STATE}] "));
        world.watch_logs(move |line| {
            if let Some(text) = line.text.strip_prefix(&prefix)
                && let Some((snapshot, _)) = open.borrow_mut().get_mut(line.node)
            {
                snapshot.add_line(text);
            }
        });
        reader
    }

    /// When it must [`act`](Self::act) at the latest.
    pub(in crate::run) fn due(&self) -> Option<Time> {
        let next = self.planned.iter().find(|(_, host)| !self.open.borrow().contains_key(host));
        next.map(|(at, _)| self.origin + *at)
    }

    /// Call it after each turn.
    pub(in crate::run) fn act(&mut self, world: &mut World, cluster: &Cluster) {
        self.collect(world, cluster);
        let now = world.now().since(self.origin);
        let is_due = |(at, host): &mut (Duration, NodeId)| {
            *at <= now && !self.open.borrow().contains_key(host)
        };
        for (at, host) in self.planned.extract_if(.., is_due) {
            let index = cluster.index_of(&host).filter(|&index| !cluster.is_paused(world, index));
            let Some(index) = index else { continue };
            let Some(process) = cluster.running_host(world, index) else { continue };
            let snapshot = Snapshot { host: host.clone(), at, records: Ok(Vec::new()) };
            self.open.borrow_mut().insert(host, (snapshot, cluster.hosts[index].starts));
            cluster.servers().start_task(world, process, STATE);
        }
    }

    pub(in crate::run) fn finish(self) -> Vec<Snapshot> {
        self.done
    }

    fn collect(&mut self, world: &World, cluster: &Cluster) {
        for (host, (mut snapshot, starts)) in self.open.take() {
            let is_same_process = cluster.index_of(&host).is_some_and(|index| {
                cluster.hosts[index].starts == starts && cluster.is_running(world, index)
            });
            match cluster.servers().task_result(&host, STATE) {
                Some(result) => {
                    snapshot.records.iter_mut().for_each(|records| records.sort_unstable());
                    // It may wait for a sync in progress. After that, it would show later commits.
                    let is_late = world.now() > self.origin + snapshot.at + 2 * MIN_WAIT;
                    let failure = (result.is_err() || is_late).then_some(Flaw::StateFailed);
                    let records = snapshot.records.and_then(|all| failure.map_or(Ok(all), Err));
                    self.done.push(Snapshot { records, ..snapshot });
                }
                None if is_same_process => {
                    self.open.borrow_mut().insert(host, (snapshot, starts));
                }
                None => {}
            }
        }
    }
}

impl Snapshot {
    fn add_line(&mut self, text: &str) {
        if text == STATE_TOO_LARGE {
            self.records = Err(Flaw::StateTooLarge);
        } else if let Ok(records) = &mut self.records {
            // A hash need not be a number anymore, if some digits look like a credential.
            records.extend(text.split_whitespace().map(|word| FxBuildHasher.hash_one(word)));
        }
    }
}
