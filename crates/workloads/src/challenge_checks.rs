//! The operations that `--checks challenge` adds: final reads of every key on every node, and
//! after faults a last write on each.

use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::ops::Range;
use std::rc::Rc;
use std::time::Duration;

use glomers_node::Time;

use crate::prelude::*;

pub(crate) const CHECKS: Setting = Setting {
    name: "checks",
    doc: "What to check: standard, or challenge to add the operations and requirements of \
        challenges 5 to 7a",
    default: "standard",
    kind: SettingKind::Word(&["standard", "challenge"]),
};

/// Kafka's operation that reads committed offsets. It turns a list of keys into a map.
pub const LIST_COMMITS: &str = "list_committed_offsets";
/// The field of a completed `assign` that has the committed offsets that its node listed.
pub const LISTED_COMMITS: &str = "committed";

/// No more than a transaction has by default.
const KEYS_PER_READ: usize = 4;
/// A node may catch up only once it is asked, so keys on which nodes disagree are read again.
const MAX_ROUNDS: usize = 3;
const ROUND_PAUSE: Duration = Duration::from_secs(1);
/// After this many failed reads, a node gets no more in that round. Each may be a timeout.
const MAX_FAILURES: usize = 2;

/// Whether a plan has `--checks challenge`.
pub fn is_checked(plan: &Plan) -> bool {
    plan.settings.text(&CHECKS) == "challenge"
}

/// Whether the plan is of challenge 5, whose nodes may keep their committed offsets in `seq-kv`.
///
/// A stale offset and a lost commit look the same to a client. So `seq-kv` stops returning stale
/// values when the load ends, and only what is still wrong in the final reads is a violation.
pub fn allows_stale_commits(plan: &Plan) -> bool {
    plan.workload == "kafka" && is_checked(plan)
}

/// The function and the argument of an operation that reads these keys.
type Read = fn(&[Value]) -> (&'static str, Value);
/// The same for an operation that writes a key.
type Write = fn(Value) -> (&'static str, Value);
type SharedKeys = Rc<RefCell<BTreeSet<Value>>>;

/// With `--checks challenge`, starts a workload's final phase by reading every written key.
///
/// The backlog of a fault can flush writes that a node would otherwise hold back forever. So with
/// `write`, each node then writes a new key, which gets the recovery time to reach the others.
pub(crate) fn with_final_reads(
    workload: Workload,
    plan: &Plan,
    read: Read,
    write: Option<Write>,
) -> Workload {
    if !is_checked(plan) {
        return workload;
    }
    let (keys, threads) = (SharedKeys::default(), plan.nodes.len().min(plan.concurrency));
    let reads = |max_rounds| -> Box<dyn Generator> {
        Box::new(FinalReads {
            keys: Rc::clone(&keys),
            read,
            batches: Vec::new(),
            readers: vec![Reader::default(); threads],
            round: 0,
            max_rounds,
            round_due: Time::ZERO,
        })
    };
    let mut phases = VecDeque::from([reads(MAX_ROUNDS)]);
    if let Some(write) = write.filter(|_| plan.has_faults() && threads > 1) {
        let waits = plan.recovery.div_duration_f64(ROUND_PAUSE).ceil() as usize;
        phases.push_back(Box::new(LastWrites {
            keys: Rc::clone(&keys),
            write,
            threads: 0..threads,
        }));
        phases.push_back(reads(MAX_ROUNDS.saturating_add(waits)));
    }
    phases.extend(workload.final_generator);
    Workload {
        generator: Box::new(WrittenKeys { inner: workload.generator, keys }),
        final_generator: Some(Box::new(Phases(phases))),
        ..workload
    }
}

/// One or more generators in turn.
struct Phases(VecDeque<Box<dyn Generator>>);

impl Generator for Phases {
    fn next(&mut self, context: &mut Context<'_>) -> Next {
        loop {
            match self.0[0].next(context) {
                Next::Done if self.0.len() == 1 => return Next::Done,
                Next::Done if !context.free.are_all() => return Next::WhenFree,
                Next::Done => drop(self.0.pop_front()),
                next => return next,
            }
        }
    }

    fn observe(&mut self, thread: usize, operation: &Operation) {
        self.0[0].observe(thread, operation);
    }
}

/// Writes one new key per thread, and leaves only these in `keys`.
struct LastWrites {
    keys: SharedKeys,
    write: Write,
    threads: Range<usize>,
}

impl Generator for LastWrites {
    fn next(&mut self, _: &mut Context<'_>) -> Next {
        let Some(thread) = self.threads.next() else { return Next::Done };
        let mut keys = self.keys.borrow_mut();
        let highest = keys.iter().rev().find_map(Value::as_int);
        let key = Value::Int(highest.map_or(0, |key| key + 1));
        if thread == 0 {
            keys.clear();
        }
        keys.insert(key.clone());
        let (f, value) = (self.write)(key);
        Next::Operation(OperationRequest::new(thread, f, value).with("final?", true))
    }

    fn observe(&mut self, _: usize, _: &Operation) {}
}

/// Records the keys that a generator's operations write.
struct WrittenKeys {
    inner: Box<dyn Generator>,
    keys: SharedKeys,
}

impl Generator for WrittenKeys {
    fn next(&mut self, context: &mut Context<'_>) -> Next {
        self.inner.next(context)
    }

    fn observe(&mut self, thread: usize, operation: &Operation) {
        let steps = operation.value.as_sequence().filter(|_| operation.is_invoke());
        for step in steps.unwrap_or_default() {
            if let Some([_, key, written]) = step.as_sequence()
                && !written.is_nil()
            {
                self.keys.borrow_mut().insert(key.clone());
            }
        }
        self.inner.observe(thread, operation);
    }
}

struct FinalReads {
    keys: SharedKeys,
    read: Read,
    /// The keys of this round's reads.
    batches: Vec<Vec<Value>>,
    /// The first threads, of which each has a different node.
    readers: Vec<Reader>,
    round: usize,
    max_rounds: usize,
    round_due: Time,
}

/// One thread's progress in a round.
#[derive(Clone, Default)]
struct Reader {
    completed: usize,
    /// The results of its successful reads, by batch.
    results: BTreeMap<usize, Value>,
}

impl FinalReads {
    fn has_more(&self, reader: &Reader) -> bool {
        reader.completed < self.batches.len()
            && reader.completed - reader.results.len() < MAX_FAILURES
    }

    fn start_round(&mut self, now: Time) {
        if self.round == 0 {
            let keys = Vec::from_iter(self.keys.borrow().iter().cloned());
            self.batches = keys.chunks(KEYS_PER_READ).map(<[_]>::to_vec).collect();
        } else {
            let is_settled = |batch: &usize| {
                let first = self.readers[0].results.get(batch);
                first.is_some() && self.readers.iter().all(|it| it.results.get(batch) == first)
            };
            let batches = std::mem::take(&mut self.batches).into_iter().enumerate();
            let open =
                batches.filter(|(batch, _)| self.round < self.max_rounds && !is_settled(batch));
            self.batches = open.map(|(_, keys)| keys).collect();
            self.round_due = now + ROUND_PAUSE;
        }
        self.round += 1;
        self.readers.fill(Reader::default());
    }
}

impl Generator for FinalReads {
    fn next(&mut self, context: &mut Context<'_>) -> Next {
        if !self.readers.iter().any(|reader| self.has_more(reader)) {
            self.start_round(context.now);
        }
        if self.batches.is_empty() {
            return Next::Done;
        }
        if context.now < self.round_due {
            return Next::Later(self.round_due);
        }
        for (thread, reader) in self.readers.iter().enumerate() {
            if self.has_more(reader) && context.free.contains(thread) {
                let (f, value) = (self.read)(&self.batches[reader.completed]);
                let read = OperationRequest::new(thread, f, value);
                return Next::Operation(read.with("final?", true));
            }
        }
        Next::WhenFree
    }

    fn observe(&mut self, thread: usize, operation: &Operation) {
        if let Some(reader) = self.readers.get_mut(thread)
            && !operation.is_invoke()
        {
            if operation.is_ok() {
                reader.results.insert(reader.completed, operation.value.clone());
            }
            reader.completed += 1;
        }
    }
}
