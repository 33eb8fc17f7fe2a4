//! Keeps lost data visible in the seeds of a sweep.
//!
//! If a replica loses a change, the next change of that key covers the loss. And the workload soon
//! stops using a key, although a node may lose its value much later. So some keys are written only
//! once, and after the faults, every key is read at every node. That ends the run, except in
//! the seeds that wait for a later loss, and then read all keys again. A cluster's run also goes on
//! until each function that has failed at a node is served there.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use glomers_check::{Name, OperationKind};

use crate::clients::Relay;
use crate::generator::{AFTER_FAULTS, Calm, Wanted};
use crate::prelude::*;

/// The fraction of the operations that are the only write of their key. An episode has few
/// operations, of which one must be such a write.
const SINGLE_WRITES: f64 = 0.08;
const SINGLE_WRITES_IN_EPISODES: f64 = 0.2;
/// The first of those keys. The value of each is the key itself.
const SINGLE_KEYS: u64 = 1_000;
/// In a backlog, each thread overwrites a key of its own, which keeps the history easy to check.
const BACKLOG_KEYS: usize = 100_000;
/// A run ends early only after this many operations have succeeded, which is enough for a verdict.
const MIN_SUCCESSES: u64 = 20;
/// The second reads begin after this fraction of the period without faults.
const SECOND_READS: f64 = 0.8;

pub(super) struct Reread<G> {
    inner: G,
    single_writes: f64,
    /// The fraction of those that delete the previous one instead.
    deletes: f64,
    next_value: u64,
    /// The key of the last single write, unless it was deleted.
    single_key: Option<u64>,
    /// The keys that an operation may have changed: all, and those since the last reads began.
    changed: BTreeSet<i128>,
    recent: BTreeSet<i128>,
    calm: Option<Calm>,
    /// How long after the last fault the second reads begin, if they are still to come.
    second_reads: Option<Duration>,
    nodes: Vec<Node>,
    /// The key that each thread is rereading.
    reading: Vec<Option<i128>>,
    /// How often each function has succeeded.
    successes: BTreeMap<Name, u64>,
    /// Whether each function must recover.
    awaits_functions: bool,
}

#[derive(Clone, Default)]
struct Node {
    /// Whether it has served its last operation. Otherwise reads would be wasted.
    is_serving: bool,
    unread: BTreeSet<i128>,
    /// The functions whose last operation has failed.
    failing: BTreeSet<Name>,
}

/// Whether a run of this plan has these writes and reads.
pub(super) fn is_planned(plan: &Plan) -> bool {
    plan.load.rereads || plan.load.has_quiet_end
}

impl<G> Reread<G> {
    pub(super) fn new(plan: &Plan, deletes: f64, inner: G) -> Self {
        let has_episodes = !plan.episodes.is_empty();
        Self {
            inner,
            single_writes: if has_episodes { SINGLE_WRITES_IN_EPISODES } else { SINGLE_WRITES },
            deletes,
            next_value: SINGLE_KEYS,
            single_key: None,
            changed: BTreeSet::new(),
            recent: BTreeSet::new(),
            calm: None,
            second_reads: plan.load.has_full_calm.then(|| plan.liveness.mul_f64(SECOND_READS)),
            nodes: vec![Node::default(); plan.endpoints().len()],
            reading: vec![None; plan.concurrency],
            successes: BTreeMap::new(),
            awaits_functions: Relay::of(plan).is_some(),
        }
    }

    /// Begins the reads of a period without faults.
    fn begin(&mut self, calm: Calm) {
        let recent = std::mem::take(&mut self.recent);
        for node in &mut self.nodes {
            node.is_serving = false;
            node.unread.extend(if calm.is_final { &self.changed } else { &recent });
        }
    }

    /// Nodes that were down for most of the run need more operations, or it would be inconclusive.
    fn has_tested_enough(&self) -> bool {
        let total: u64 = self.successes.values().sum();
        self.successes.values().all(|&count| count > 0) && total >= MIN_SUCCESSES
    }

    fn is_all_read(&self) -> bool {
        self.nodes.iter().all(|node| node.is_serving && node.unread.is_empty())
            && self.reading.iter().all(Option::is_none)
    }
}

fn request(
    thread: usize,
    f: &'static str,
    key: impl Into<Value>,
    value: Value,
) -> OperationRequest {
    OperationRequest::new(thread, f, Value::Vector(vec![key.into(), value]))
}

impl<G: Generator> Generator for Reread<G> {
    fn next(&mut self, context: &mut Context<'_>) -> Next {
        let wanted = context.free.wanted();
        let is_own = wanted == Some(Wanted::Backlog)
            || wanted.is_none()
                && context.free.count() > 0
                && context.free.calm.is_none_or(|calm| !calm.is_final)
                && context.random.chance(self.single_writes);
        if !is_own {
            return self.inner.next(context);
        }
        let Some(thread) = context.free.pick(context.random) else { return Next::WhenFree };
        let value = self.next_value;
        self.next_value += 1;
        Next::Operation(if wanted.is_some() {
            request(thread, "write", BACKLOG_KEYS + thread, value.into())
        } else if let Some(key) = self.single_key.take_if(|_| context.random.chance(self.deletes)) {
            request(thread, "delete", key, Value::Nil)
        } else {
            request(thread, "write", *self.single_key.insert(value), value.into())
        })
    }

    fn next_unpaced(&mut self, context: &Context<'_>) -> Option<OperationRequest> {
        let calm = context.free.calm?;
        let is_due = |after: &mut Duration| calm.is_final && context.now >= calm.since + *after;
        if self.calm.replace(calm) != Some(calm) || self.second_reads.take_if(is_due).is_some() {
            self.begin(calm);
        }
        let mut free = (0..self.reading.len()).filter(|thread| context.free.contains(*thread));
        if calm.is_final
            && context.now >= calm.since + AFTER_FAULTS
            && self.second_reads.is_none()
            && self.is_all_read()
            && self.has_tested_enough()
            && self.nodes.iter().all(|node| node.failing.is_empty())
        {
            return Some(request(free.next()?, "read", 0_u64, Value::Nil).into_last());
        }
        let count = self.nodes.len();
        free.find_map(|thread| {
            let node = Some(&mut self.nodes[thread % count]).filter(|node| node.is_serving)?;
            let key = *self.reading[thread].insert(node.unread.pop_last()?);
            Some(request(thread, "read", Value::Int(key), Value::Nil))
        })
    }

    fn observe(&mut self, thread: usize, operation: &Operation) {
        self.inner.observe(thread, operation);
        if operation.is_invoke() {
            return;
        }
        *self.successes.entry(operation.f.clone()).or_default() += u64::from(operation.is_ok());
        let index = thread % self.nodes.len();
        let node = &mut self.nodes[index];
        node.is_serving = operation.is_ok() || operation.is_refused();
        if node.is_serving {
            node.failing.remove(&operation.f);
        } else if self.awaits_functions {
            node.failing.insert(operation.f.clone());
        }
        node.unread.extend(self.reading[thread].take().filter(|_| !node.is_serving));
        if operation.f != "read"
            && operation.kind != OperationKind::Fail
            && let Some(key) = operation.value.as_sequence().and_then(|it| it.first()?.as_int())
        {
            self.recent.insert(key);
            // The write may have been in progress when the reads began.
            if self.changed.insert(key) && self.calm.is_some_and(|calm| calm.is_final) {
                self.nodes.iter_mut().for_each(|node| _ = node.unread.insert(key));
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use glomers_node::Time;

    use super::*;
    use crate::generator::{FreeThreads, repeat};

    #[test]
    fn the_last_operation_follows_a_successful_read_of_every_key_at_every_node() {
        let (mut random, mut free) = (Random::derive(1, "workload"), FreeThreads::all(5));
        let reads = repeat(|_| ("read".into(), Value::Vector(vec![Value::Int(0), Value::Nil])));
        let mut generator = Reread::new(&Plan::new("lin-kv", 0), 0.0, reads);
        let (mut written, mut unread) = (BTreeSet::new(), BTreeSet::new());
        for step in 0..2_000 {
            free.calm = (step >= 200).then_some(Calm { since: Time::ZERO, is_final: true });
            let (now, processes) = (Time::ZERO + AFTER_FAULTS, &[0, 1, 2, 3, 4]);
            let mut context = Context { now, free: &free, processes, random: &mut random };
            let next = generator.next_unpaced(&context).map(Next::Operation);
            let Next::Operation(request) = next.unwrap_or_else(|| generator.next(&mut context))
            else {
                panic!("all threads are free")
            };
            if request.is_last() {
                return assert!(written.len() > 5 && unread.is_empty(), "{written:?} {unread:?}");
            }
            let key = request.value.as_sequence().and_then(|pair| pair[0].as_int());
            let kind = if random.chance(0.7) { OperationKind::Ok } else { OperationKind::Info };
            if request.f == "write" {
                assert!(written.insert(key), "{key:?} is written twice");
                unread.extend((0..5).map(|node| (node, key)));
            } else if kind == OperationKind::Ok {
                unread.remove(&(request.thread, key));
            }
            let invocation = Operation::invoke(0, request.f, request.value.clone());
            generator.observe(request.thread, &invocation.completed(kind, request.value));
        }
        panic!("the reads never end");
    }

    #[test]
    fn a_clusters_run_continues_until_each_failed_function_is_served_at_its_node() {
        let inner = repeat(|_| ("read".into(), Value::Nil));
        let mut generator =
            Reread { awaits_functions: true, ..Reread::new(&Plan::new("lin-kv", 0), 0.0, inner) };
        let (mut random, mut free) = (Random::derive(1, "workload"), FreeThreads::all(5));
        free.calm = Some(Calm { since: Time::ZERO, is_final: true });
        let (now, processes) = (Time::ZERO + AFTER_FAULTS, &[0, 1, 2, 3, 4]);
        let context = Context { now, free: &free, processes, random: &mut random };
        assert_eq!(generator.next_unpaced(&context), None);

        let completed = |f, kind| Operation::invoke(0, f, Value::Nil).completed(kind, Value::Nil);
        generator.observe(1, &completed("write", OperationKind::Info));
        generator.observe(0, &completed("write", OperationKind::Ok));
        (0..30).for_each(|it| generator.observe(it % 5, &completed("read", OperationKind::Ok)));
        assert_eq!(generator.next_unpaced(&context), None);

        generator.observe(1, &completed("write", OperationKind::Ok));
        assert!(generator.next_unpaced(&context).is_some_and(|it| it.is_last()));
    }

    #[test]
    fn a_run_continues_until_enough_operations_have_succeeded_for_a_verdict() {
        for (reads, has_cas, ends) in [(30, true, true), (5, true, false), (30, false, false)] {
            let inner = repeat(|_| ("read".into(), Value::Nil));
            let mut generator = Reread::new(&Plan::new("lin-kv", 0), 0.0, inner);
            let (mut random, mut free) = (Random::derive(1, "workload"), FreeThreads::all(5));
            free.calm = Some(Calm { since: Time::ZERO, is_final: true });
            let (now, processes) = (Time::ZERO + AFTER_FAULTS, &[0, 1, 2, 3, 4]);
            let context = Context { now, free: &free, processes, random: &mut random };
            assert_eq!(generator.next_unpaced(&context), None);
            for (f, kind, count) in [
                ("cas", OperationKind::Fail, 30),
                ("cas", OperationKind::Ok, usize::from(has_cas)),
                ("read", OperationKind::Ok, reads),
            ] {
                let completion = Operation::invoke(0, f, Value::Nil).completed(kind, Value::Nil);
                (0..count).for_each(|index| generator.observe(index % 5, &completion));
            }
            let is_last = generator.next_unpaced(&context).is_some_and(|it| it.is_last());
            assert_eq!(is_last, ends, "{reads} reads");
        }
    }
}
