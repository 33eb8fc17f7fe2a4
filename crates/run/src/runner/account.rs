//! Collects what the parts of a run have recorded.

use std::mem;

use glomers_node::Time;
use glomers_world::stalls::Stalling;

use super::Runner;
use crate::account::Account;
use crate::cluster::SnapshotReader;
use crate::nemeses;
use crate::requests::RequestLog;
use crate::test_host::TestHost;

impl Runner<'_> {
    pub(super) fn log_syncs(&mut self) {
        let Some(log) = &mut self.requests else { return };
        for (index, node) in self.plan.nodes.iter().enumerate() {
            log.observe_syncs(self.world.now(), node, self.cluster.sync_count(&self.world, index));
        }
    }

    pub(super) fn take_account(&mut self) -> Account {
        let (requests, exchanges) =
            self.requests.take().map(RequestLog::finish).unwrap_or_default();
        Account {
            ready: self.origin.since(Time::ZERO),
            ended: self.world.now().since(Time::ZERO),
            has_planned_faults: !self.plan.nemesis.is_empty()
                || self.plan.faults().iter().any(|statement| statement.fault.is_some()),
            faults: mem::take(&mut self.nemesis.injected),
            omissions: mem::take(&mut self.nemesis.omissions),
            episodes: mem::take(&mut self.nemesis.episodes),
            stalls_threads: nemeses::stalling(self.plan) == Stalling::Anywhere,
            stall_restriction: self.cluster.stall_restriction(&self.world),
            thread_switches: self.cluster.thread_switches(&self.world),
            work: self.world.work(),
            hash_before_recovery: self.hash_before_recovery,
            has_waited: self.has_waited,
            restarts: mem::take(&mut self.cluster.restarts),
            excused_exits: mem::take(&mut self.cluster.excused_exits),
            commands: self.cluster.command_tallies(&self.world),
            file_uses: self.cluster.file_uses(&self.world),
            unready: self.cluster.unready_hosts(&self.world),
            logs: mem::take(&mut self.cluster.logs),
            requests,
            exchanges,
            wait_cut_short_at: self.snapshots.as_ref().and_then(|reader| reader.cut_short_at),
            snapshots: self.snapshots.take().map(SnapshotReader::finish).unwrap_or_default(),
            is_test_isolated: self
                .test
                .as_ref()
                .is_some_and(|it| it.is_isolated(self.plan, &self.world)),
            test: self.test.take().map(TestHost::finish).unwrap_or_default(),
        }
    }
}
