//! Reads the data of the stores with their key `state`, at the times that a plan lists.
//!
//! A host's launcher runs the command, and logs its output as [`StateLine`]s. No such run is
//! stored.

use std::cell::{Cell, RefCell};
use std::collections::BTreeMap;
use std::rc::Rc;
use std::time::Duration;

use glomers_launcher::{STATE, StateLine};
use glomers_node::Time;
use glomers_plan::Plan;
use glomers_protocol::NodeId;
use glomers_world::{Side, World};

use super::Cluster;
use crate::account::{Snapshot, StateError};

/// Takes the snapshots of a run. It omits those of a host that is down or paused.
#[derive(Default)]
pub(crate) struct SnapshotReader {
    origin: Time,
    /// In the order of time.
    planned: Vec<(Duration, NodeId)>,
    has_begun: bool,
    open: Rc<RefCell<BTreeMap<NodeId, Reading>>>,
    done: Vec<Snapshot>,
    /// Whether the hosts have sent more requests than the plan allows.
    is_over_limit: Rc<Cell<bool>>,
    /// When that has ended the wait.
    pub(crate) cut_short_at: Option<Duration>,
}

/// A snapshot in progress.
#[derive(Default)]
struct Reading {
    at: Duration,
    /// How often its host had started.
    starts: u64,
    unix_time: Duration,
    lines: Vec<String>,
    /// The parts of the next line.
    line: String,
    is_too_large: bool,
}

impl SnapshotReader {
    pub(crate) fn start(plan: &Plan, world: &mut World) -> Self {
        let times = plan.test_rules.intervention.readings.iter().copied();
        let stores = Vec::from_iter(plan.hosts().into_iter().filter(|host| host.has_state));
        let planned = times.flat_map(|at| stores.iter().map(move |it| (at, it.name.clone())));
        let reader = Self { origin: world.now(), planned: planned.collect(), ..Self::default() };
        let open = Rc::clone(&reader.open);
        world.watch_logs(move |line| {
            if let Some(reading) = open.borrow_mut().get_mut(line.node)
                && let Some(line) = StateLine::parse(line.text)
            {
                reading.add(line);
            }
        });
        if let Some((limit, since)) = plan.test_rules.intervention.max_requests {
            let (start, is_over_limit) = (reader.origin + since, Rc::clone(&reader.is_over_limit));
            let mut count = 0;
            world.watch_payloads(move |payload| {
                let is_reply = matches!(payload.connection, Some((_, Side::Acceptor)));
                count += u64::from(!is_reply && payload.time >= start);
                is_over_limit.set(count > limit);
            });
        }
        reader
    }

    /// When it must [`act`](Self::act) at the latest.
    pub(crate) fn due(&self) -> Option<Time> {
        let next = self.planned.iter().find(|(_, host)| !self.open.borrow().contains_key(host));
        next.map(|(at, _)| self.origin + *at)
    }

    /// Whether the run has had snapshots, and has taken them all.
    pub(crate) fn is_done(&self) -> bool {
        self.has_begun && self.planned.is_empty() && self.open.borrow().is_empty()
    }

    /// Call it after each turn.
    pub(crate) fn act(&mut self, world: &mut World, cluster: &Cluster) {
        self.collect(world, cluster);
        let now = world.now().since(self.origin);
        if self.is_over_limit.get() && !self.has_begun {
            (self.cut_short_at, self.has_begun) = (Some(now), true);
            self.planned.iter_mut().for_each(|(at, _)| *at = now);
        }
        let is_due = |(at, host): &mut (Duration, NodeId)| {
            *at <= now && !self.open.borrow().contains_key(host)
        };
        for (at, host) in self.planned.extract_if(.., is_due) {
            self.has_begun = true;
            let index = cluster.index_of(&host).filter(|&index| !cluster.is_paused(world, index));
            let Some(index) = index else { continue };
            let Some(process) = cluster.running_host(world, index) else { continue };
            let reading = Reading { at, starts: cluster.hosts[index].starts, ..Reading::default() };
            self.open.borrow_mut().insert(host, reading);
            cluster.servers().start_task(world, process, STATE);
        }
    }

    pub(crate) fn finish(self) -> Vec<Snapshot> {
        self.done
    }

    fn collect(&mut self, world: &World, cluster: &Cluster) {
        for (host, reading) in self.open.take() {
            let is_same_process = cluster.index_of(&host).is_some_and(|index| {
                cluster.hosts[index].starts == reading.starts && cluster.is_running(world, index)
            });
            match cluster.servers().task_result(&host, STATE) {
                Some(result) => self.done.push(reading.finish(host, result)),
                None if is_same_process => _ = self.open.borrow_mut().insert(host, reading),
                None => {}
            }
        }
    }
}

impl Reading {
    fn add(&mut self, line: StateLine<'_>) {
        match line {
            StateLine::Clock(unix_time) => self.unix_time = unix_time,
            StateLine::Part(text) => self.line += text,
            StateLine::End(text) => self.lines.push(std::mem::take(&mut self.line) + text),
            StateLine::TooLarge => self.is_too_large = true,
        }
    }

    /// `result` has the lines of a task that has failed.
    fn finish(mut self, host: NodeId, result: Result<(), Vec<String>>) -> Snapshot {
        let lines = match result {
            _ if self.is_too_large => Err(StateError::TooLarge),
            // The launcher adds a line if the task times out or can't start.
            Err(mut of_launcher) => Err(StateError::Failed(of_launcher.pop().or(self.lines.pop()))),
            Ok(()) => {
                self.lines.sort_unstable();
                Ok(self.lines.into())
            }
        };
        Snapshot { host, at: self.at, unix_time: self.unix_time, lines }
    }
}
