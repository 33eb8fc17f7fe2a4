//! Whether the writes of transactions ever become visible.
//!
//! Weak isolation levels allow arbitrarily stale reads. So a store that drops its writes passes the
//! checker, and so does one that never replicates them. Both get a warning.

use std::time::Duration;

use glomers_check::{Operation, Value};
use glomers_plan::Plan;
use glomers_text::{count, grouped};
use rustc_hash::FxHashMap;

use crate::phase::Phase;
use crate::warnings::{Warning, WarningKind};

/// Fewer reads may all be stale by chance.
const MIN_READS: u64 = 10;
/// A warning is due if a smaller share of the reads returns the node's own latest write.
const MIN_FRESH_SHARE: f64 = 0.25;
/// How long a write may take to reach another node while no fault is active.
const REPLICATION_DELAY: Duration = Duration::from_secs(3);

/// Compares the reads of transactions with earlier writes. It relies on the generator, which writes
/// 1, 2, 3, … to each key.
#[derive(Debug)]
pub(crate) struct Visibility {
    node_count: usize,
    /// The highest acknowledged value, by key and node.
    latest: FxHashMap<(u64, u64), u64>,
    /// Reads of keys to which the same node had acknowledged a write, and those of them that
    /// returned that value or a higher one.
    local_reads: u64,
    fresh_reads: u64,
    /// `None` once a read has proved replication.
    unreplicated: Option<Unreplicated>,
}

/// The evidence that no write reaches another node.
#[derive(Debug, Default)]
struct Unreplicated {
    /// The node that received each write, by key and value.
    writers: FxHashMap<(u64, u64), u64>,
    /// The time of the first acknowledged write, by key and node.
    written_ns: FxHashMap<(u64, u64), u64>,
    /// Reads of keys that another node had written long enough before.
    overdue_reads: u64,
}

impl Visibility {
    pub(crate) fn new(plan: &Plan) -> Self {
        // Clients that move between nodes would blur who received a write.
        let has_fixed_nodes = !plan.nemesis.iter().any(|fault| fault == "membership");
        let node_count = plan.endpoints().len().min(plan.concurrency);
        Self {
            node_count,
            latest: FxHashMap::default(),
            local_reads: 0,
            fresh_reads: 0,
            unreplicated: (node_count > 1 && has_fixed_nodes).then(Unreplicated::default),
        }
    }

    pub(crate) fn observe(&mut self, operation: &Operation, phase: &Phase) {
        let Some(thread) = phase.thread(operation).filter(|_| operation.f == "txn") else { return };
        let node = (thread % self.node_count) as u64;
        let accesses = operation.value.as_sequence().unwrap_or_default().iter().filter_map(access);
        for (index, (is_write, key, value)) in accesses.clone().enumerate() {
            if is_write {
                self.observe_write(operation, node, key, value);
            } else if operation.is_ok()
                // Reading a write of the same transaction needs no storage.
                && !accesses.clone().take(index).any(|earlier| earlier.0 && earlier.1 == key)
            {
                self.observe_read(operation.time_ns, phase, node, key, value);
            }
        }
    }

    fn observe_write(&mut self, operation: &Operation, node: u64, key: u64, value: u64) {
        if operation.is_ok() {
            let latest = self.latest.entry((key, node)).or_default();
            *latest = value.max(*latest);
        }
        let Some(unreplicated) = &mut self.unreplicated else { return };
        if operation.is_invoke() {
            unreplicated.writers.insert((key, value), node);
        } else if operation.is_ok() {
            unreplicated.written_ns.entry((key, node)).or_insert(operation.time_ns);
        }
    }

    fn observe_read(&mut self, time_ns: u64, phase: &Phase, node: u64, key: u64, value: u64) {
        if let Some(latest) = self.latest.get(&(key, node)) {
            self.local_reads += 1;
            self.fresh_reads += u64::from(value >= *latest);
        }
        let Some(unreplicated) = &mut self.unreplicated else { return };
        if unreplicated.writers.get(&(key, value)).is_some_and(|writer| *writer != node) {
            self.unreplicated = None;
        } else if phase.fault_free_for(time_ns) >= REPLICATION_DELAY {
            let is_overdue = |other: u64| {
                let written_ns = unreplicated.written_ns.get(&(key, other));
                let age = written_ns.map(|ns| Duration::from_nanos(time_ns.saturating_sub(*ns)));
                other != node && age.is_some_and(|age| age >= REPLICATION_DELAY)
            };
            unreplicated.overdue_reads += u64::from((0..self.node_count as u64).any(is_overdue));
        }
    }

    /// `sent` is the number of messages between nodes and to services.
    pub(crate) fn warnings(&self, sent: u64) -> Vec<Warning> {
        let mut warnings = Vec::new();
        let (reads, fresh) = (self.local_reads, self.fresh_reads);
        if reads >= MIN_READS && (fresh as f64) < MIN_FRESH_SHARE * reads as f64 {
            let sentence = format!(
                "Most writes are never read: {} of {} missed a write that the same node had \
                 already acknowledged.",
                grouped(reads - fresh),
                count(reads, "read")
            );
            warnings.push(Warning::new(WarningKind::WritesNotRead, reads - fresh, sentence));
        }
        let Some(Unreplicated { overdue_reads, written_ns, .. }) = &self.unreplicated else {
            return warnings;
        };
        let sentence = if sent == 0 && !written_ns.is_empty() {
            "The nodes sent each other no messages, so no write was replicated."
        } else if *overdue_reads >= MIN_READS {
            "Writes are not replicated: no read returned a value that another node had written."
        } else {
            return warnings;
        };
        warnings.push(Warning::new(WarningKind::NoReplication, 1, sentence));
        warnings
    }
}

/// Whether a micro-operation writes, its key, and its value. For a read, the value is the highest
/// one returned, or 0 if there was none.
fn access(micro_operation: &Value) -> Option<(bool, u64, u64)> {
    let [f, key, value] = micro_operation.as_sequence()? else { return None };
    let number = |value: &Value| u64::try_from(value.as_int()?).ok();
    let values = value.as_sequence().unwrap_or(std::slice::from_ref(value));
    let highest = values.iter().filter_map(number).max().unwrap_or(0);
    Some((f.as_keyword()? != "r", number(key)?, highest))
}
