//! Tests Raft's safety properties (Figure 3) on a bad network, with partitions, kills, and disks
//! that lose unsynced writes or all data.
//!
//! - Election Safety: a term has at most one leader.
//! - Log Matching and State Machine Safety: no two servers ever apply different entries at the same
//!   index.
//! - Leader Completeness: nothing that was applied anywhere is missing in the end.

use std::collections::BTreeMap;
use std::time::Duration;

use glomers_node::sans_io::CrashLoss;
use glomers_node::{Json, NodeId, Random, Storage, Time};
use glomers_workbench::seeds;

use super::*;
use crate::rpcs::{AppendEntriesResult, RequestVoteResult};

/// The servers, the messages in flight, and the global state for the safety checks.
struct TestCluster {
    names: Vec<NodeId>,
    servers: BTreeMap<NodeId, Raft>,
    storages: BTreeMap<NodeId, Storage>,
    /// How often each server has started. A result reaches only the incarnation that sent the
    /// request.
    starts: BTreeMap<NodeId, u64>,
    /// When the servers that are down start again.
    down: BTreeMap<NodeId, Time>,
    in_flight: BTreeMap<(Time, u64), Message>,
    sent_count: u64,
    /// On which side of the partition each server is.
    sides: BTreeMap<NodeId, bool>,
    now: Time,
    random: Random,
    faults: Faults,
    /// The entry applied at each index, as text.
    applied: BTreeMap<u64, String>,
    /// The index up to which each server's log has been checked.
    seen: BTreeMap<NodeId, u64>,
    leaders: BTreeMap<u64, NodeId>,
    proposed_count: u64,
    /// The server that is joining (`true`) or leaving. `answers` has the leaders' pending answers
    /// to that change.
    change: Option<(NodeId, bool)>,
    answers: Vec<oneshot::Receiver<Outcome>>,
    change_count: u64,
}

#[derive(Clone)]
struct Message {
    from: NodeId,
    to: NodeId,
    /// The incarnation of the server that sent the request.
    start: u64,
    content: Content,
}

#[derive(Clone)]
enum Content {
    Request(Request),
    Vote((u64, bool), RequestVoteResult),
    Append(Sent, AppendEntriesResult),
}

#[derive(Clone, Copy)]
struct Faults {
    loss: f64,
    duplication: f64,
    mean_delay_ms: f64,
    /// The probability of a kill in each 50 ms step.
    kills: f64,
    /// The probability that a kill hits all servers.
    kills_all: f64,
    disk: CrashLoss,
    partitions: f64,
    /// The probability in each 50 ms step that a server joins or leaves.
    changes: f64,
    /// The promises for which all servers skip the sync.
    careless: &'static [Promise],
}

const NONE: Faults = Faults {
    loss: 0.0,
    duplication: 0.0,
    mean_delay_ms: 1.0,
    kills: 0.0,
    kills_all: 0.0,
    disk: CrashLoss::Nothing,
    partitions: 0.0,
    changes: 0.0,
    careless: &[],
};

const MANY: Faults = Faults {
    loss: 0.1,
    duplication: 0.1,
    mean_delay_ms: 20.0,
    kills: 0.05,
    kills_all: 0.1,
    disk: CrashLoss::Torn,
    partitions: 0.05,
    changes: 0.0,
    careless: &[],
};

const TUNING: Tuning =
    Tuning { snapshot_at: 30, kept_entries: 10, max_entries: 3, ..Tuning::DEFAULT };

fn ms(ms: u64) -> Duration {
    Duration::from_millis(ms)
}

impl TestCluster {
    fn new(server_count: usize, seed: u64, faults: Faults) -> Self {
        let names: Vec<NodeId> =
            (1..=server_count).map(|number| format!("n{number}").into()).collect();
        let mut cluster = Self {
            servers: BTreeMap::new(),
            storages: names.iter().map(|name| (name.clone(), Storage::in_memory())).collect(),
            starts: BTreeMap::new(),
            down: names.iter().map(|name| (name.clone(), Time::ZERO)).collect(),
            in_flight: BTreeMap::new(),
            sent_count: 0,
            sides: BTreeMap::new(),
            now: Time::ZERO,
            random: Random::derive(seed, "test cluster"),
            faults,
            names,
            applied: BTreeMap::new(),
            seen: BTreeMap::new(),
            leaders: BTreeMap::new(),
            proposed_count: 0,
            change: None,
            answers: Vec::new(),
            change_count: 0,
        };
        cluster.start_due_servers();
        cluster
    }

    /// Lets time pass, with a chance of faults and a proposed change every 50 milliseconds.
    fn run_for(&mut self, duration: Duration) {
        let end = self.now + duration;
        while self.now < end {
            self.run_until(self.now + ms(50));
            self.inject_faults();
            self.start_due_servers();
            self.propose();
            self.change_members();
        }
    }

    fn run_until(&mut self, end: Time) {
        loop {
            let arrival = self.in_flight.keys().next().map(|(due, _)| *due);
            let timer =
                self.servers.iter().map(|(name, server)| (server.due(), name.clone())).min();
            let next = arrival.into_iter().chain(timer.as_ref().map(|(due, _)| *due)).min();
            let Some(due) = next.filter(|due| *due <= end) else { break };
            self.now = self.now.max(due);
            match timer {
                Some((due, name)) if arrival.is_none_or(|arrival| due < arrival) => {
                    self.call(&name, Raft::tick);
                }
                _ => {
                    let (_, message) = self.in_flight.pop_first().unwrap();
                    self.deliver(message);
                }
            }
        }
        self.now = end;
    }

    fn deliver(&mut self, message: Message) {
        let Message { from, to, start, content } = message;
        let result = match content {
            Content::Request(Request::RequestVote(request)) => {
                let asked = (request.term, request.pre_vote);
                self.call(&to, |raft| raft.request_vote(request))
                    .map(|result| Content::Vote(asked, result))
            }
            Content::Request(Request::AppendEntries(request, sent)) => self
                .call(&to, |raft| raft.append_entries(request))
                .map(|result| Content::Append(sent, result)),
            Content::Request(Request::InstallSnapshot(request, sent)) => {
                let result = self.call(&to, |raft| raft.install_snapshot(request));
                result.map(|result| Content::Append(sent, result.into()))
            }
            _ if self.starts[&to] != start => None,
            Content::Vote(asked, result) => {
                self.call(&to, |raft| raft.request_vote_result(from.clone(), asked, &result));
                None
            }
            Content::Append(sent, result) => {
                self.call(&to, |raft| raft.append_entries_result(&from, sent, &result));
                None
            }
        };
        if let Some(content) = result {
            self.send(&Message { from: to, to: from, start, content });
        }
    }

    /// Calls a server if it is running, sends its requests, and checks the entries that it has
    /// applied.
    fn call<T>(
        &mut self,
        name: &NodeId,
        call: impl FnOnce(&mut Raft) -> Result<T, DiskError>,
    ) -> Option<T> {
        let server = self.servers.get_mut(name)?;
        server.set_now(self.now);
        let result = call(server).expect("memory can be written");
        if server.has_unsent() {
            server.flush().expect("memory can be written");
        }
        if let Some((leader, term)) = server.leader() {
            let first = self.leaders.entry(term).or_insert_with(|| leader.clone());
            assert_eq!(*first, leader, "term {term} has two leaders");
        }
        for (to, request) in server.take_requests() {
            let message = Message {
                from: name.clone(),
                to,
                start: self.starts[name],
                content: Content::Request(request),
            };
            self.send(&message);
        }
        self.check_agreement(name);
        Some(result)
    }

    fn send(&mut self, message: &Message) {
        let copies = 1 + usize::from(self.random.chance(self.faults.duplication));
        for _ in 0..copies {
            let is_cut = self.sides.get(&message.from) != self.sides.get(&message.to);
            if is_cut || self.random.chance(self.faults.loss) {
                continue;
            }
            let delay_ms = self.random.exponential(self.faults.mean_delay_ms);
            self.sent_count += 1;
            let due = self.now + Duration::from_secs_f64(delay_ms / 1e3);
            self.in_flight.insert((due, self.sent_count), message.clone());
        }
    }

    fn check_agreement(&mut self, name: &NodeId) {
        let server = &self.servers[name];
        let last = server.applied.last_included_index;
        for index in self.seen.get(name).copied().unwrap_or_default() + 1..=last {
            let Some(entry) = server.state.log.get(index) else { continue };
            let text = serde_json::to_string(entry).unwrap();
            let former = self.applied.entry(index).or_insert_with(|| text.clone());
            assert_eq!(*former, text, "{name} disagrees about entry {index}");
        }
        self.seen.insert(name.clone(), last);
    }

    fn inject_faults(&mut self) {
        if self.random.chance(self.faults.kills) {
            let one = self.random.choose(&self.names).unwrap().clone();
            let kills_all = self.random.chance(self.faults.kills_all);
            // A new disk is restored from the others, so lose another only after the last has the
            // log again.
            let spares = self.faults.disk == CrashLoss::Everything && !self.is_whole();
            for name in self.names.clone() {
                if spares || !(kills_all || name == one) || self.servers.remove(&name).is_none() {
                    continue;
                }
                self.storages[&name].crash(self.faults.disk, &mut self.random);
                self.seen.remove(&name);
                self.down.insert(name, self.now + ms(self.random.below(2000)));
            }
        }
        if self.random.chance(self.faults.partitions) {
            let random = &mut self.random;
            self.sides = self.names.iter().map(|name| (name.clone(), random.chance(0.5))).collect();
        } else if self.random.chance(self.faults.partitions) {
            self.sides.clear();
        }
    }

    /// Whether every server is running, and is a voting member with its current disk.
    fn is_whole(&self) -> bool {
        let is_member = |name: &NodeId| {
            let server = self.servers.get(name);
            server.is_some_and(|server| {
                server.counts() && server.applied.members.len() == self.names.len()
            })
        };
        self.names.iter().all(is_member)
    }

    fn start_due_servers(&mut self) {
        let due: Vec<NodeId> = self
            .down
            .iter()
            .filter(|(_, at)| **at <= self.now)
            .map(|(name, _)| name.clone())
            .collect();
        for name in due {
            self.down.remove(&name);
            *self.starts.entry(name.clone()).or_default() += 1;
            let (random, storage) = (self.random.fork("start"), self.storages[&name].clone());
            let tuning = Tuning { unsafe_no_fsync: self.faults.careless, ..TUNING };
            let server = Raft::new(name.clone(), &self.names, tuning, random, storage, self.now);
            self.servers.insert(name, server.expect("memory can be read"));
        }
    }

    /// Proposes a change to every server that believes it is the leader.
    fn propose(&mut self) {
        for name in self.names.clone() {
            self.proposed_count += 1;
            let json = |number: u64| serde_json::from_str::<Json>(&number.to_string()).unwrap();
            let change = Change::Write {
                key: json(self.proposed_count % 7),
                value: json(self.proposed_count),
            };
            self.call(&name, |raft| raft.propose(change));
        }
    }

    /// Continues a membership change, or starts one.
    fn change_members(&mut self) {
        let Some((changing, joins)) = self.change.clone() else {
            if self.random.chance(self.faults.changes) {
                let joins =
                    self.names.len() <= 3 || (self.names.len() < 5 && self.random.chance(0.5));
                let changing = if joins {
                    self.change_count += 1;
                    let name = NodeId::from(format!("n{}", 100 + self.change_count));
                    self.storages.insert(name.clone(), Storage::in_memory());
                    self.down.insert(name.clone(), self.now);
                    name
                } else {
                    self.random.choose(&self.names).unwrap().clone()
                };
                self.change = Some((changing, joins));
            }
            return;
        };
        if self.answers.iter_mut().any(|answer| matches!(answer.try_recv(), Ok(Some(Ok(_))))) {
            if joins {
                self.names.push(changing);
            } else {
                self.names.retain(|name| *name != changing);
                self.servers.remove(&changing);
                self.down.remove(&changing);
            }
            self.change = None;
            return self.answers.clear();
        }
        for name in self.servers.keys().cloned().collect::<Vec<_>>() {
            let answer = self.call(&name, |raft| Ok(raft.change_member(changing.clone(), joins)));
            self.answers.extend(answer.flatten());
        }
    }

    /// Ends all faults. All servers must then agree, and nothing may be lost.
    fn check_recovery(&mut self, seed: u64) {
        self.faults = NONE;
        self.sides.clear();
        self.run_for(ms(20_000));
        assert!(self.is_whole(), "seed {seed}: a server has not become a member again");
        let last = self.applied.keys().last().copied().unwrap_or_default();
        assert!(last > 100, "seed {seed}: only {last} entries were applied");
        for (name, server) in &self.servers {
            let applied = server.applied.last_included_index;
            assert!(
                applied + 5 > last,
                "seed {seed}: {name} has applied {applied} of {last} entries"
            );
            assert!(
                server.state.log.discarded_up_to() > 0,
                "seed {seed}: {name} never took a snapshot"
            );
        }
    }
}

#[track_caller]
fn check(faults: Faults) {
    for seed in seeds(10) {
        for server_count in [3, 5] {
            let mut cluster = TestCluster::new(server_count, seed, faults);
            cluster.run_for(ms(30_000));
            cluster.check_recovery(seed);
        }
    }
}

#[test]
fn nothing_is_lost_when_machines_lose_power() {
    check(MANY);
}

/// How many seeds it takes to break one of Raft's safety properties.
fn seeds_until_broken(faults: Faults, seeds: u64) -> Option<u64> {
    (0..seeds).find(|seed| {
        let run = || TestCluster::new(3, *seed, faults).run_for(ms(30_000));
        std::panic::catch_unwind(run).is_err()
    })
}

/// Without a sync before it votes, a server that loses power votes twice in a term.
#[test]
fn a_missing_sync_before_a_vote_is_found() {
    let faults =
        Faults { disk: CrashLoss::Unsynced, kills: 0.2, careless: &[Promise::Vote], ..MANY };
    assert_eq!(seeds_until_broken(Faults { careless: &[], ..faults }, 20), None);
    let found = seeds_until_broken(faults, 500);
    assert!(found.is_some(), "no server has voted twice in 500 runs");
}

#[test]
fn nothing_is_lost_when_disks_are_lost_one_by_one() {
    check(Faults { disk: CrashLoss::Everything, kills_all: 0.0, ..MANY });
}

#[test]
fn nothing_is_lost_when_servers_join_and_leave() {
    check(Faults { changes: 0.2, ..MANY });
}

/// The old server may leave only when the new one counts, although both changes are asked for at
/// once.
#[test]
fn a_server_alone_is_replaced_by_another() {
    let mut cluster = TestCluster::new(1, 1, NONE);
    cluster.run_for(ms(1_000));
    let (old, new) = (NodeId::from("n1"), NodeId::from("n2"));
    cluster.storages.insert(new.clone(), Storage::in_memory());
    cluster.down.insert(new.clone(), cluster.now);
    let answers = [(&new, true), (&old, false)].map(|(id, joins)| {
        cluster
            .call(&old, |raft| Ok(raft.change_member(id.clone(), joins)))
            .flatten()
            .expect("n1 leads")
    });
    cluster.run_for(ms(3_000));
    for mut answer in answers {
        assert!(matches!(answer.try_recv(), Ok(Some(Ok(_)))));
    }
    cluster.names = vec![new];
    assert!(cluster.is_whole());
}

#[test]
fn a_majority_without_disks_is_not_trusted() {
    let mut cluster = TestCluster::new(3, 1, NONE);
    cluster.run_for(ms(2_000));
    for name in ["n1", "n2"].map(NodeId::from) {
        cluster.servers.remove(&name);
        cluster.storages[&name].crash(CrashLoss::Everything, &mut Random::derive(1, "crash"));
        cluster.down.insert(name, cluster.now);
    }
    cluster.seen.clear();
    cluster.run_for(ms(10_000));
    assert!(cluster.servers.values().all(|server| server.leader().is_none()));
}

#[test]
fn when_every_disk_is_lost_the_cluster_starts_empty() {
    let mut cluster = TestCluster::new(3, 1, NONE);
    cluster.run_for(ms(2_000));
    for name in cluster.names.clone() {
        cluster.servers.remove(&name);
        cluster.storages[&name].crash(CrashLoss::Everything, &mut Random::derive(1, "crash"));
        cluster.down.insert(name, cluster.now);
    }
    (cluster.seen, cluster.applied, cluster.leaders) = Default::default();
    cluster.run_for(ms(5_000));
    assert!(cluster.is_whole() && cluster.applied.len() > 50);
}
