//! Recognizes the kind of a history from its operations.
//!
//! A check begins before the whole history has been read, so the kind of history is guessed from
//! the first operations. Counting continues to the end: if later operations contradict the guess,
//! the verdict is dropped.

mod acknowledgments;
mod fit;
mod hints;
mod types;

use std::collections::BTreeSet;

use self::acknowledgments::Acknowledgments;
use self::fit::Fit;
pub use self::hints::Hints;
pub use self::types::Types;
use crate::formats::Format;
use crate::per_key::keyed_transaction;
use crate::registry::{Entry, Keys};
use crate::{Name, Operation, Value};

/// The maximum number of different functions, more than any history has.
const FUNCTION_LIMIT: usize = 64;

/// What is known from the operations so far.
#[derive(Debug, Default)]
pub struct Recognition {
    format: Option<Format>,
    functions: BTreeSet<Name>,
    /// Invocations, and those that name a key under `:key`.
    invocation_count: u64,
    beside_count: u64,
    /// The invocations whose value begins with the content of their field `key`.
    repeated_key_count: u64,
    /// Invocations whose value is a pair, those with nil as its second half (reads), and
    /// compare-and-sets.
    pair_count: u64,
    read_pair_count: u64,
    cas_count: u64,
    /// Compare-and-sets whose second half is itself a pair.
    nested_cas_count: u64,
    /// Whether a `put` or a `write` had a value that is not a string.
    has_put_values: bool,
    transactions: Transactions,
    /// Whether some transaction has steps and is in a pair with a key.
    has_keyed_steps: bool,
    /// The first request that is not a pair of a key and a transaction.
    without_keyed_steps: Option<u64>,
    reads: Reads,
    /// The second halves of the pairs that reads returned.
    keyed_reads: Reads,
    /// The first invocations without a `:key`, and without a pair.
    without_key: Option<u64>,
    without_pair: Option<u64>,
    has_key: bool,
    /// Whether some read asks for a key by a pair, or returns one that no add of a pair explains.
    has_keyed_read: bool,
    /// Whether every add so far has had a pair. `None` before the first one.
    adds_pairs: Option<bool>,
    /// The shapes of whole values, of the second halves of pairs, and of micro-operations.
    fits: [Fit; 3],
    acknowledgments: Acknowledgments,
}

/// What is known from micro-operations.
#[derive(Debug, Default)]
struct Transactions {
    functions: BTreeSet<&'static str>,
    /// Whether some operation is not a transaction.
    has_others: bool,
    /// Whether some read returned a list.
    has_lists: bool,
    /// Whether some read returned a value that is neither a list nor nil.
    has_values: bool,
}

/// The kinds of value that reads returned, other than nil.
#[derive(Debug, Default)]
struct Reads {
    has_integers: bool,
    has_elements: bool,
    has_others: bool,
}

/// The checker for a history, and the reason for it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Kind {
    /// The checker's name in the registry.
    pub checker: &'static str,
    /// Why it fits the history.
    pub reason: String,
}

impl Recognition {
    /// An empty recognition, for a text in this format.
    pub fn new(format: Option<Format>) -> Self {
        Self { format, ..Self::default() }
    }

    /// Adds an entry.
    pub fn observe(&mut self, operation: &Operation) {
        if !operation.is_client() {
            return;
        }
        if !self.functions.contains(&*operation.f) && self.functions.len() < FUNCTION_LIMIT {
            self.functions.insert(operation.f.clone());
        }
        let transaction = self.observe_transaction(operation);
        self.acknowledgments.observe(operation);
        let [whole, keyed, steps] = &mut self.fits;
        whole.observe(operation, &operation.value);
        if let Some([_, .., value]) = operation.value.as_sequence() {
            keyed.observe(operation, value);
        }
        if !self.transactions.has_others || matches!(operation.f.as_str(), "send" | "poll" | "txn")
        {
            steps.observe_steps(operation, transaction);
        }
        if operation.is_invoke() {
            self.observe_invocation(operation);
        } else if operation.is_ok() && operation.f == "read" {
            self.reads.observe(&operation.value);
            if let Some([key, value]) = operation.value.as_sequence() {
                self.keyed_reads.observe(value);
                self.has_keyed_read |= self.adds_pairs == Some(true) && key.as_sequence().is_none();
            }
        }
    }

    /// Adds an entry as a transaction, and returns its value without a key.
    fn observe_transaction<'a>(&mut self, operation: &'a Operation) -> &'a Value {
        // Elle's short form has only completions.
        let is_request = operation.is_invoke() || self.invocation_count == 0;
        let keyed = keyed_transaction(&operation.value);
        if is_request && keyed.is_none() {
            self.without_keyed_steps.get_or_insert(operation.index);
        }

        // A pair in reply to a request without a key is only a wrong reply.
        let keyed = keyed.filter(|_| is_request || self.without_keyed_steps.is_none());
        let steps = keyed.and_then(Value::as_sequence).unwrap_or_default();
        self.has_keyed_steps |= !steps.is_empty();
        let transaction = keyed.unwrap_or(&operation.value);
        self.transactions.observe(operation, transaction);
        transaction
    }

    fn observe_invocation(&mut self, operation: &Operation) {
        self.invocation_count += 1;
        self.beside_count += u64::from(operation.get("key").is_some());
        match operation.get("key") {
            None | Some(Value::Nil) => _ = self.without_key.get_or_insert(operation.index),
            Some(key) => {
                self.has_key = true;
                let first = operation.value.as_sequence().and_then(<[Value]>::first);
                self.repeated_key_count += u64::from(first == Some(key));
            }
        }
        if operation.f == "add" {
            *self.adds_pairs.get_or_insert(true) &=
                matches!(operation.value.as_sequence(), Some([_, _]));
        }
        if operation.f == "put" || operation.f == "write" {
            let item =
                operation.value.as_sequence().and_then(<[Value]>::last).unwrap_or(&operation.value);
            self.has_put_values |= item.as_str().is_none();
        }
        let is_cas = operation.f == "cas";
        self.cas_count += u64::from(is_cas);
        // `[key old new]` stands for `[key [old new]]`.
        if is_cas && matches!(operation.value.as_sequence(), Some([_, _, _])) {
            self.pair_count += 1;
            self.nested_cas_count += 1;
            return;
        }
        let Some([_, second]) = operation.value.as_sequence() else {
            self.without_pair.get_or_insert(operation.index);
            return;
        };
        self.has_keyed_read |=
            second.is_nil() && matches!(operation.f.as_str(), "read" | "get" | "dequeue" | "drain");
        self.pair_count += 1;
        // A compare-and-set of a single register is a pair too, but it does not read a value.
        self.read_pair_count += u64::from(second.is_nil() && !is_cas);
        self.nested_cas_count +=
            u64::from(is_cas && second.as_sequence().is_some_and(|pair| pair.len() == 2));
    }

    /// Where the operations name the keys that split the history for this checker.
    pub fn keys_for(&self, checker: &Entry) -> Keys {
        if checker.has_steps && self.has_keyed_steps {
            Keys::InValue
        } else if checker.has_steps || !checker.takes_keys {
            Keys::None
        } else {
            self.keys()
        }
    }

    /// Where the operations on single objects name their key.
    pub fn keys(&self) -> Keys {
        let all = |count: u64| count == self.invocation_count && count > 0;
        let has_keyed_cas = self.cas_count > 0 && self.nested_cas_count == self.cas_count;
        let is_in_value = all(self.pair_count) && (self.read_pair_count > 0 || has_keyed_cas);
        if is_in_value && (!all(self.beside_count) || all(self.repeated_key_count)) {
            Keys::InValue
        } else if all(self.beside_count) {
            Keys::Beside
        } else {
            Keys::None
        }
    }

    /// Whether the operations have a field `key`, and their values can't all be `[key, value]`.
    pub fn has_keys_only_beside(&self) -> bool {
        self.keys() == Keys::Beside && self.without_pair.is_some()
    }

    /// Checks that all operations have a key for this checker, or none.
    ///
    /// # Errors
    /// A sentence that names the first operation without one.
    pub fn check_keys(&self, checker: &Entry) -> Result<(), String> {
        if checker.has_steps {
            return match self.without_keyed_steps {
                Some(index) if self.has_keyed_steps => Err(format!(
                    "Operation {index} is not a [key, transaction] pair, but others are. Give \
                     every transaction a key, or none."
                )),
                _ => Ok(()),
            };
        }
        match (self.without_key, self.without_pair) {
            (Some(index), _) if self.has_key && self.keys() != Keys::InValue => Err(format!(
                "Operation {index} has no key, but others do. Give every operation a key, or add \
                 --fields ignore=key if they all use one object."
            )),
            (Some(_), Some(index)) if self.has_keyed_read => Err(format!(
                "Operation {index} has no [key, value] pair, but others do. Give every invocation \
                 a pair, such as [key, null] for a read or a delete."
            )),
            _ => Ok(()),
        }
    }

    /// What reads returned, without their keys.
    fn reads(&self) -> &Reads {
        if self.keys() == Keys::InValue { &self.keyed_reads } else { &self.reads }
    }

    /// The functions that clients called.
    pub fn functions(&self) -> &BTreeSet<Name> {
        &self.functions
    }

    /// Whether the kind of history is still ambiguous, so that more operations may settle it.
    pub fn is_open(&self) -> bool {
        let may_have_keys = self.pair_count == self.invocation_count
            && (self.beside_count < self.invocation_count
                || self.repeated_key_count == self.invocation_count)
            && self.keys() != Keys::InValue;
        let may_be_lists = !self.transactions.has_others && !self.transactions.is_decisive();
        let only =
            |allowed: &[&str]| self.functions.iter().all(|function| allowed.contains(&&**function));
        let may_be_set = only(&["add", "read"]) && !self.reads().is_decisive();
        // A queue is drained only at the end.
        let may_be_drained = only(&["enqueue", "dequeue"]);
        may_have_keys || may_be_lists || may_be_set || may_be_drained
    }

    /// A clause on how the values differ from the model of a checker that [`kind`](Self::kind) has
    /// returned, if they do. `keys` and `initial` are that checker's options.
    pub fn misfit(&self, checker: &str, keys: Keys, initial: &Value) -> Option<String> {
        let [whole, keyed, steps] = &self.fits;
        let values = if keys == Keys::InValue { keyed } else { whole };
        match checker {
            "causal" => None,
            "list-append" | "rw-register" | "kafka" => {
                steps.misfit(checker == "list-append", initial)
            }
            "bank" => values.ignored_value(),
            _ => values
                .misfit(matches!(checker, "set-full" | "broadcast" | "log"), initial)
                .or_else(|| self.acknowledgments.misfit()),
        }
    }

    /// The checker that fits, and why.
    ///
    /// # Errors
    /// A sentence that lists what the operations could be, and how to choose.
    pub fn kind(&self) -> Result<Kind, String> {
        let listed = self.functions.iter().map(Name::as_str).collect::<Vec<_>>().join(", ");
        let kind = |checker, reason: String| Ok(Kind { checker, reason });
        let because =
            |checker, what: &str| kind(checker, format!("its operations are {listed}{what}"));
        let only = |allowed: &[&str]| {
            !self.functions.is_empty()
                && self.functions.iter().all(|function| allowed.contains(&&**function))
        };
        let any =
            |wanted: &[&str]| self.functions.iter().any(|function| wanted.contains(&&**function));
        if let Some(format @ (Format::Awdit | Format::Plume)) = self.format {
            return kind("causal", format!("{format} has sessions but no times"));
        }
        if let Some(checker) = self.transactions.checker() {
            let micro = self.transactions.functions.iter().copied().collect::<Vec<_>>().join(", ");
            return kind(checker, format!("its operations are transactions of {micro}"));
        }
        if only(&["echo"]) {
            return because("echo", "");
        }
        if only(&["read", "write", "cas", "delete"]) && any(&["write", "cas"]) {
            return because("register", "; --initial sets the initial value");
        }
        if only(&["broadcast", "read"]) && any(&["broadcast"]) {
            return because("broadcast", "");
        }
        if only(&["add", "read"]) && any(&["add"]) {
            match self.reads() {
                Reads { has_integers: true, has_elements: false, has_others: false } => {
                    return because(
                        "pn-counter",
                        ", and reads return numbers; --checker counter checks all reads, not only \
                         the final ones",
                    );
                }
                Reads { has_integers: false, has_elements: true, has_others: false } => {
                    return because("set-full", ", and reads return lists");
                }
                _ => {}
            }
        }
        if only(&["transfer", "read"]) && any(&["transfer"]) {
            return because("bank", "");
        }
        if only(&["generate"]) {
            return because("unique-ids", "");
        }
        if only(&[
            "send",
            "poll",
            "txn",
            "assign",
            "subscribe",
            "crash",
            "debug-topic-partitions",
            "list_committed_offsets",
        ]) && any(&["send", "poll"])
        {
            return because("kafka", "");
        }
        if only(&["acquire", "release"]) {
            return because("mutex", "");
        }
        if only(&["enqueue", "dequeue"]) {
            return because("queue", "");
        }
        if only(&["enqueue", "dequeue", "drain"]) {
            return because("total-queue", "");
        }
        let has_texts = any(&["put"]) && !self.has_put_values;
        let is_log = only(&["append", "put", "write", "get", "read"]);
        if is_log && (any(&["append"]) || has_texts) {
            return because("log", ", as in a log or a string store");
        }
        let functions =
            if listed.is_empty() { "none by clients".to_owned() } else { listed.clone() };
        Err(format!(
            "Cannot choose a checker: the history's operations are {functions}. Select one with \
             --checker or --workload (see `glomers check --help`). If the checker uses other names \
             for the operations, map them, as in --functions push=enqueue,pop=dequeue."
        ))
    }
}

impl Transactions {
    fn observe(&mut self, operation: &Operation, transaction: &Value) {
        // A nil value, or the completion of an operation that did not succeed, says nothing about
        // the kind.
        if self.has_others || transaction.is_nil() || !(operation.is_invoke() || operation.is_ok())
        {
            return;
        }
        let Some(steps) = transaction.as_sequence() else {
            self.has_others = true;
            return;
        };
        for step in steps {
            match step.as_sequence() {
                Some([function, _, value]) => match function.as_keyword() {
                    Some("append") => _ = self.functions.insert("append"),
                    Some("w") => _ = self.functions.insert("w"),
                    Some("r") => {
                        self.functions.insert("r");
                        self.has_lists |= value.as_sequence().is_some();
                        self.has_values |= value.as_sequence().is_none() && !value.is_nil();
                    }
                    _ => self.has_others = true,
                },
                Some([function, _]) if function.as_keyword() == Some("r") => {
                    self.functions.insert("r");
                }
                _ => self.has_others = true,
            }
        }
    }

    /// Whether the transactions are known to work on lists or on registers.
    fn is_decisive(&self) -> bool {
        self.functions.len() > 1 || self.has_lists || self.has_values
    }

    fn checker(&self) -> Option<&'static str> {
        if self.has_others || self.functions.is_empty() {
            return None;
        }
        let [writes, appends] = ["w", "append"].map(|function| self.functions.contains(function));
        match (appends, writes) {
            (true, true) => None,
            (true, false) => Some("list-append"),
            (false, true) => Some("rw-register"),
            // Nothing is written, so the values of reads decide.
            (false, false) if self.has_lists && !self.has_values => Some("list-append"),
            (false, false) => Some("rw-register"),
        }
    }
}

impl Reads {
    fn observe(&mut self, value: &Value) {
        match value {
            Value::Nil => {}
            Value::Int(_) => self.has_integers = true,
            value if value.as_elements().is_some() => self.has_elements = true,
            _ => self.has_others = true,
        }
    }

    fn is_decisive(&self) -> bool {
        self.has_integers || self.has_elements || self.has_others
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::History;

    fn recognized(history: &str) -> Recognition {
        let mut recognition = Recognition::default();
        let history = History::from_edn(history).expect("a history");
        history.operations().iter().for_each(|operation| recognition.observe(operation));
        recognition
    }

    fn checker(history: &str) -> Option<&'static str> {
        recognized(history).kind().ok().map(|kind| kind.checker)
    }

    #[test]
    fn reads_distinguish_a_set_from_a_counter() {
        let history = |read: &str| {
            checker(&format!(
                "{{:type :invoke, :process 0, :f :add, :value 3}} {{:type :ok, :process 0, :f :add, :value 3}}
                 {{:type :invoke, :process 1, :f :read, :value nil}} {{:type :ok, :process 1, :f :read, :value {read}}}"
            ))
        };
        assert_eq!(history("[3]"), Some("set-full"));
        assert_eq!(history("3"), Some("pn-counter"));
        assert_eq!(history("nil"), None);
    }

    #[test]
    fn reads_distinguish_lists_from_registers() {
        let read = |value: &str| {
            checker(&format!(
                "{{:type :invoke, :process 0, :f :txn, :value [[:r 6 nil]]}} {{:type :ok, :process \
                 0, :f :txn, :value [[:r 6 {value}]]}}"
            ))
        };
        assert_eq!(read("[]"), Some("list-append"));
        assert_eq!(read("7"), Some("rw-register"));
        assert_eq!(
            checker("{:type :invoke, :process 0, :f :txn, :value [[:w 6 1] [:append 6 1]]}"),
            None
        );
    }

    #[test]
    fn keys_are_detected_from_reads_and_compare_and_sets() {
        let keys = |value: &str, f: &str| {
            recognized(&format!(
                "{{:type :invoke, :process 0, :f :write, :value [1 2]}} {{:type :invoke, :process \
                 1, :f {f}, :value {value}}}"
            ))
            .keys()
        };
        assert_eq!(keys("[1 nil]", ":read"), Keys::InValue);
        assert_eq!(keys("[1 [nil 2]]", ":cas"), Keys::InValue);
        assert_eq!(keys("[1 nil]", ":cas"), Keys::None);
        assert_eq!(keys("nil", ":read"), Keys::None);
    }
}
