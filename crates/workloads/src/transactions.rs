//! Shared code of the two transactional workloads: how transactions are generated and sent, and the
//! options for both. The kafka workload takes its keys and messages from here too.
//!
//! Keys are chosen from a small set, some much more often than others, so that some are contended
//! and others live long. A key that has been written often enough is replaced by a new one, so no
//! value grows without bound.

use std::collections::BTreeMap;

use glomers_plan::settings::Settings;

use crate::prelude::*;

pub(crate) const SETTINGS: &[&Setting] =
    &[&CONSISTENCY_MODELS, &KEY_COUNT, &MAX_TXN_LENGTH, &MAX_WRITES_PER_KEY];
/// The settings without the consistency models, for checkers of one fixed level.
pub(crate) const SETTINGS_OF_ONE_LEVEL: &[&Setting] =
    &[&KEY_COUNT, &MAX_TXN_LENGTH, &MAX_WRITES_PER_KEY];
/// The settings for operations on a single key.
pub(crate) const SETTINGS_OF_KEYS: &[&Setting] = &[&KEY_COUNT, &MAX_WRITES_PER_KEY];

pub(crate) const CONSISTENCY_MODELS: Setting = Setting {
    name: "consistency-models",
    doc: "The consistency models that the transactions must satisfy, separated by commas",
    default: "strict-serializable",
    kind: SettingKind::Models,
};

pub(crate) const KEY_COUNT: Setting = Setting {
    name: "key-count",
    doc: "The number of keys in use at any time",
    default: "10",
    kind: SettingKind::Count,
};

pub(crate) const MAX_TXN_LENGTH: Setting = Setting {
    name: "max-txn-length",
    doc: "The maximum number of micro-operations per transaction",
    default: "4",
    kind: SettingKind::Count,
};

pub(crate) const MAX_WRITES_PER_KEY: Setting = Setting {
    name: "max-writes-per-key",
    doc: "The number of writes after which a key is replaced by a new one",
    default: "16",
    kind: SettingKind::Count,
};

/// A read in a request.
pub(crate) const READ_REQUEST: Shape = Shape::Tuple(&[Shape::Word("r"), Shape::Any, Shape::Null]);

/// The keys in use. Each is chosen twice as often as the one before it. A key is replaced once it
/// has been written often enough.
pub(crate) struct Keys {
    in_use: Vec<u64>,
    next: u64,
    write_counts: BTreeMap<u64, usize>,
    max_writes: usize,
}

impl Keys {
    pub(crate) fn new(settings: &Settings) -> Self {
        /// With more keys than this, the first ones are never chosen.
        const MAX_CHOSEN: u64 = 64;
        let count = settings.count(&KEY_COUNT) as u64;
        let max_writes = settings.count(&MAX_WRITES_PER_KEY);
        let in_use = (count.saturating_sub(MAX_CHOSEN)..count).collect();
        Self { in_use, next: count, write_counts: BTreeMap::new(), max_writes }
    }

    /// Chooses the index of a key.
    pub(crate) fn generate(&self, random: &mut Random) -> usize {
        let from_the_end = (1.0 - random.f64()).log2().abs() as usize;
        // Indices before the first key wrap around to the last.
        self.in_use.len() - 1 - from_the_end % self.in_use.len()
    }

    /// The key at this index, for a read.
    pub(crate) fn read(&self, index: usize) -> u64 {
        self.in_use[index]
    }

    /// The key at this index, for a write, and the number of that write to the key, from 1.
    pub(crate) fn write(&mut self, index: usize) -> (u64, u64) {
        let mut key = self.in_use[index];
        if self.write_counts.get(&key).is_some_and(|count| *count >= self.max_writes) {
            self.write_counts.remove(&key);
            key = self.next;
            self.in_use[index] = key;
            self.next += 1;
        }
        let count = self.write_counts.entry(key).or_insert(0);
        *count += 1;
        (key, *count as u64)
    }
}

/// Generates transactions: reads, and writes whose values are 1, 2, 3, … for each key.
pub(crate) struct Transactions {
    /// The function that writes: `append` or `w`.
    write: &'static str,
    keys: Keys,
    max_length: u64,
    read_probability: f64,
}

/// A micro-operation on a key.
pub(crate) struct Access {
    pub(crate) key: u64,
    /// What is written to it. `None` for a read.
    pub(crate) written: Option<u64>,
}

impl Transactions {
    pub(crate) fn new(write: &'static str, settings: &Settings) -> Self {
        Self {
            write,
            keys: Keys::new(settings),
            max_length: settings.count(&MAX_TXN_LENGTH) as u64,
            read_probability: 0.5,
        }
    }

    /// Mostly writes, and replaces each key after two writes, unless a setting is about keys. A
    /// race in creating a key needs concurrent first writes.
    pub(crate) fn with_short_lived_keys(mut self, settings: &Settings) -> Self {
        if !settings.names().any(|name| SETTINGS_OF_KEYS.iter().any(|it| it.name == name)) {
            (self.keys.in_use, self.keys.next, self.keys.max_writes) = (vec![0], 1, 2);
            self.read_probability = 0.125;
        }
        self
    }

    /// The next transaction.
    pub(crate) fn generate(&mut self, random: &mut Random) -> (Name, Value) {
        let length = 1 + random.below(self.max_length);
        let micro_operations = (0..length).map(|_| self.next_micro_operation(random)).collect();
        ("txn".into(), Value::Vector(micro_operations))
    }

    fn next_micro_operation(&mut self, random: &mut Random) -> Value {
        let Access { key, written } = self.next_access(random);
        micro_operation(if written.is_some() { self.write } else { "r" }, key, written.into())
    }

    /// Generates a micro-operation.
    pub(crate) fn next_access(&mut self, random: &mut Random) -> Access {
        let index = self.keys.generate(random);
        if random.chance(self.read_probability) {
            return Access { key: self.keys.read(index), written: None };
        }
        let (key, written) = self.keys.write(index);
        Access { key, written: Some(written) }
    }
}

pub(crate) fn micro_operation(f: &'static str, key: u64, value: Value) -> Value {
    Value::Vector(vec![Value::keyword(f), Value::from(key), value])
}

/// A workload of transactions that are sent as `rpc`. `write` is the function that writes.
pub(crate) fn workload(plan: &Plan, rpc: &'static Rpc, write: &'static str) -> Workload {
    let mut transactions = Transactions::new(write, &plan.settings);
    Workload::new(
        repeat(move |random| transactions.generate(random)),
        TransactionClient { rpc, write },
    )
}

/// Sends each transaction as one request, and completes it by the reply.
struct TransactionClient {
    rpc: &'static Rpc,
    /// The function that writes.
    write: &'static str,
}

impl Client for TransactionClient {
    fn check(&self, f: &str, value: &Value) -> Result<(), String> {
        if f == "txn" && self.rpc.request[0].shape.fits(value) {
            return Ok(());
        }
        Err(format!("`txn` with a list of `[:r KEY nil]` and `[:{} KEY VALUE]`", self.write))
    }

    fn invoke(&self, connection: Connection, operation: Operation) -> Completion {
        let rpc = self.rpc;
        Box::pin(async move {
            let request = fields([("txn", &operation.value)]);
            let result = connection.call(rpc, &request, DEFAULT_TIMEOUT).await;
            let result = result.map(|mut body| body.remove("txn").unwrap_or_default());
            complete(operation, result.map(with_keywords), false)
        })
    }

    fn is_reusable(&self) -> bool {
        true
    }
}

/// JSON has no keywords, so the functions of a reply come as strings.
pub(crate) fn with_keywords(transaction: Value) -> Value {
    let Value::Vector(mut micro_operations) = transaction else { return transaction };
    for micro_operation in &mut micro_operations {
        if let Value::Vector(parts) = micro_operation
            && let Some(Value::String(f)) = parts.first()
        {
            parts[0] = Value::keyword(f.as_str());
        }
    }
    Value::Vector(micro_operations)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn generated(settings: &Settings, count: usize) -> Vec<Vec<(String, u64, Value)>> {
        let mut random = Random::derive(3, "workload");
        let mut transactions = Transactions::new("append", settings);
        let parts = |micro: &Value| match micro.as_sequence() {
            Some([f, key, value]) => (
                f.as_keyword().expect("a function").to_owned(),
                key.as_int().expect("a key") as u64,
                value.clone(),
            ),
            _ => panic!("{micro} is not a micro-operation"),
        };
        let generate = |_| {
            transactions
                .generate(&mut random)
                .1
                .as_sequence()
                .expect("a list")
                .iter()
                .map(parts)
                .collect()
        };
        (0..count).map(generate).collect()
    }

    #[test]
    fn every_value_is_written_once_to_a_key_and_in_order() {
        let mut last = BTreeMap::new();
        for (f, key, value) in generated(&Settings::default(), 2_000).into_iter().flatten() {
            if f == "append" {
                let former = last.insert(key, value.as_int().expect("a number")).unwrap_or(0);
                assert_eq!(value.as_int(), Some(former + 1), "key {key}");
            }
        }
        assert!(last.values().all(|written| *written <= 16));
        assert!(last.len() > 20, "keys that are full make room for new ones");
    }

    #[test]
    fn transactions_have_every_length_and_keys_differ_in_how_often_they_are_used() {
        let transactions = generated(&Settings::default(), 2_000);
        let lengths: std::collections::BTreeSet<usize> =
            transactions.iter().map(Vec::len).collect();
        assert_eq!(lengths.into_iter().collect::<Vec<_>>(), [1, 2, 3, 4]);
        let mut settings = Settings::default();
        settings.set(&MAX_WRITES_PER_KEY, "1000000").expect("a count");
        let mut uses = BTreeMap::new();
        for (_, key, _) in generated(&settings, 5_000).into_iter().flatten() {
            *uses.entry(key).or_insert(0) += 1;
        }
        assert_eq!(uses.len(), 10);
        assert!(uses[&9] > 3 * uses[&7] && uses[&7] > 3 * uses[&5], "{uses:?}");
    }
}
