//! All checkers by name, for command lines, fuzzers, tests and services to choose from.
//!
//! ```
//! use glomers_check::registry::{self, CheckOptions};
//! use glomers_check::{Checker, Operation, OperationKind, Validity};
//!
//! let entry = registry::find("register").expect("there is a checker of registers");
//! let mut checker = entry.build(&CheckOptions::default());
//! let read = Operation::invoke(0, "read", ());
//! checker.observe(&read);
//! checker.observe(&read.completed(OperationKind::Ok, 7).at(1, 0));
//! assert_eq!(Box::new(checker).finish().validity, Validity::Invalid);
//! ```

use crate::coverage::Required;
use crate::linear::models::{Builtin, Keyed, Log, MultiRegister, Mutex, Queue, Register, Set};
use crate::linear::{Linearizability, Model as Object};
use crate::missing::NilAsZero;
use crate::name::are_equal;
use crate::per_key::PerKey;
use crate::scope::Scope;
use crate::txn::weak::Level;
use crate::txn::{ListAppend, Model, Options, RwRegister, VersionOrders};
use crate::{
    Bank, Checker, Comments, Compared, Counter, Echo, Exceptions, Guarded, Interrupt, Kafka,
    LongFork, Mode, PnCounter, SetFull, Stats, TotalQueue, UniqueIds, UnorderedQueue, Value,
    WeakIsolation,
};

/// A checker and the options that it accepts.
pub struct Entry {
    /// Its name on the command line.
    pub name: &'static str,
    /// What it checks, in one sentence.
    pub doc: &'static str,
    /// Whether it accepts consistency models.
    pub takes_models: bool,
    /// Whether it infers the order of a register's versions.
    pub takes_version_orders: bool,
    /// Whether it can check each key separately.
    pub takes_keys: bool,
    /// Whether it accepts an initial value.
    pub takes_initial: bool,
    /// Whether it needs the complete history, because a truncated one can appear to have lost data.
    pub needs_the_end: bool,
    /// The functions that it knows, if it would skip others.
    functions: &'static [&'static str],
    /// Whether it checks one object, unless [`CheckOptions::keys`] says otherwise.
    is_single: bool,
    /// Whether its values are transactions. Their steps name the objects, so a field `key` does
    /// not, and only pairs split the history.
    pub has_steps: bool,
    /// Whether it knows nothing about keys, so that each key needs its own checker.
    needs_split: bool,
    /// What a history must have tested to be valid.
    pub(crate) coverage: Required,
    new: fn(&CheckOptions) -> Box<dyn Checker>,
}

impl Entry {
    /// Describes a custom checker for a custom workload: its name, a one-sentence description and
    /// its constructor.
    pub const fn new(
        name: &'static str,
        doc: &'static str,
        new: fn(&CheckOptions) -> Box<dyn Checker>,
    ) -> Self {
        Self {
            name,
            doc,
            takes_models: false,
            takes_version_orders: false,
            takes_keys: false,
            takes_initial: false,
            needs_the_end: false,
            functions: &[],
            is_single: false,
            has_steps: false,
            needs_split: false,
            coverage: Required::Nothing,
            new,
        }
    }

    /// Whether it checks that each key is a linearizable object.
    pub fn is_linear(&self) -> bool {
        self.takes_keys && !self.needs_split && !self.has_steps
    }

    /// Builds the checker. It is [`Guarded`]: a malformed history is `unknown`. In strict mode, so
    /// is one in which every operation or every read was unsuccessful, for the checkers of [`ALL`].
    pub fn build(&self, options: &CheckOptions) -> Guarded {
        let is_single = self.is_single && !(self.takes_keys && options.keys != Keys::None);
        // Maelstrom and Jepsen skip what they do not know.
        let scope = (options.mode == Mode::Strict)
            .then(|| Scope::new(self.name, self.functions, is_single));
        let has_keys = match options.keys {
            Keys::None => false,
            Keys::InValue => true,
            Keys::Beside => !self.has_steps,
        };
        let checker = if self.needs_split && has_keys {
            let (new, of_key) = (self.new, CheckOptions { keys: Keys::None, ..options.clone() });
            Box::new(PerKey::new(options.keys == Keys::InValue, move || new(&of_key)))
        } else {
            (self.new)(options)
        };
        let checker = Guarded::new(checker).within(scope);
        if options.mode == Mode::Strict { checker.requiring(self.coverage) } else { checker }
    }

    /// Like [`build`](Self::build), for a run, which has its own rules for too few successes.
    pub fn build_for_run(&self, options: &CheckOptions) -> Guarded {
        self.build(options).requiring(Required::Nothing)
    }

    /// Adds the rule for too few successes that [`build_for_run`](Self::build_for_run) omits.
    pub fn require_coverage(&self, checker: Guarded) -> Guarded {
        checker.requiring(self.coverage)
    }
}

/// The options of a check. Each checker uses only some; its [`Entry`] says which.
#[derive(Debug, Clone, Default)]
pub struct CheckOptions {
    /// Whether the verdict is the strict one or Maelstrom's.
    pub mode: Mode,
    /// Where operations name their key.
    pub keys: Keys,
    /// The initial value of a register.
    pub initial: Value,
    /// The consistency models of transactions; empty for strict serializability.
    pub models: Vec<Model>,
    /// Assumptions for inferring the order of a register's versions, beyond what the models
    /// guarantee. `None` means Maelstrom's assumptions in compat mode, and no assumptions in strict
    /// mode.
    pub version_orders: Option<VersionOrders>,
    /// Whether the history comes from a Maelstrom workload, so that Maelstrom's verdict can be
    /// reported too.
    pub is_workload: bool,
    /// Ends a long search from another thread.
    pub interrupt: Interrupt,
}

impl CheckOptions {
    /// The options for one of Maelstrom's workloads.
    pub fn of_workload(keys: Keys, models: Vec<Model>, mode: Mode) -> Self {
        Self { mode, keys, models, is_workload: true, ..Self::default() }
    }

    /// In a workload, a counter that reads nil violates the protocol.
    fn counter(&self, checker: impl Checker + 'static) -> Box<dyn Checker> {
        match self.mode {
            Mode::Strict if !self.is_workload => Box::new(NilAsZero(checker)),
            Mode::Strict | Mode::Compat => Box::new(checker),
        }
    }

    /// Builds a checker in this mode. The strict one also reports when Maelstrom's verdict differs.
    fn compared<C: Checker + 'static>(&self, new: impl Fn(Mode) -> C) -> Box<dyn Checker> {
        match self.mode {
            Mode::Strict => Box::new(Compared::new(new(Mode::Strict), new(Mode::Compat))),
            Mode::Compat => Box::new(new(Mode::Compat)),
        }
    }
}

/// Where an operation names its key.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub enum Keys {
    /// Nowhere: there is one object.
    #[default]
    None,
    /// Each value is a vector of the key and the value.
    InValue,
    /// Under `:key`.
    Beside,
}

/// Every checker, in the order in which `--help` lists them.
pub const ALL: &[Entry] = &ENTRIES;

/// A static array, because the closures in a constant or behind a reference are compiled again in
/// every crate that uses them.
static ENTRIES: [Entry; 27] = [
    entry("echo", &[], "Every reply repeats exactly what was sent.", echo),
    entry(
        "register",
        &[Takes::Keys, Takes::Initial],
        "Linearizable reads, writes and compare-and-sets of one value. A read of nil means that \
         there was no value.",
        register,
    ),
    entry(
        "cas-register",
        &[Takes::Keys, Takes::Initial],
        "A register as Knossos checks it: a read of nil matches any value, and failed operations \
         are ignored.",
        |options| linear(register_model(options, Mode::Compat), options),
    ),
    entry(
        "multi-register",
        &[Takes::Transactions, Takes::Keys, Takes::Initial],
        "Linearizable transactions that read and write several registers. Decided by search, so \
         only for short histories.",
        |options| {
            let model = Builtin::MultiRegister(MultiRegister::new(options.initial.clone()));
            match options.keys {
                Keys::InValue => Box::new(search(model, options).by_key()),
                Keys::None | Keys::Beside => Box::new(search(model, options)),
            }
        },
    ),
    entry("mutex", &[Takes::Keys], "A linearizable lock: acquire and release.", |options| {
        linear(Builtin::Mutex(Mutex), options)
    }),
    entry(
        "set",
        &[Takes::Keys],
        "A linearizable set: add one element, and read all of them.",
        |options| linear(Builtin::Set(Set), options),
    ),
    entry("queue", &[Takes::Keys], "A linearizable FIFO queue: enqueue and dequeue.", |options| {
        linear(Builtin::Queue(Queue), options)
    }),
    entry(
        "log",
        &[Takes::Keys],
        "A linearizable append-only log: append one item, and read or get all of them.",
        |options| linear(Builtin::Log(Log), options),
    ),
    entry(
        "list-append",
        &[Takes::Transactions, Takes::Models],
        "Isolation of transactions that append to lists and read them.",
        list_append,
    ),
    entry(
        "rw-register",
        &[Takes::Transactions, Takes::Models, Takes::VersionOrders, Takes::Initial],
        "Isolation of transactions that write registers and read them.",
        rw_register,
    ),
    entry(
        "read-committed",
        &[Takes::Transactions, Takes::Initial],
        "Transactions over registers read only committed, final values, and never depend on each \
         other in a cycle. Decided exactly.",
        |options| weak(Level::ReadCommitted, options),
    ),
    entry(
        "monotonic-atomic-view",
        &[Takes::Transactions, Takes::Initial],
        "Transactions over registers: after reading from a transaction, nothing older than its \
         writes is read. Decided exactly.",
        |options| weak(Level::MonotonicAtomicView, options),
    ),
    entry(
        "read-atomic",
        &[Takes::Transactions, Takes::Initial],
        "Transactions over registers see either all of another transaction's writes or none. \
         Decided exactly.",
        |options| weak(Level::ReadAtomic, options),
    ),
    entry(
        "causal",
        &[Takes::Transactions, Takes::Initial],
        "Transactions over registers: seeing an effect means seeing its causes, and each process \
         keeps its order. Decided exactly.",
        |options| weak(Level::Causal, options),
    ),
    entry(
        "set-full",
        &[Takes::WholeHistory, Takes::Object(&["add", "read"])],
        "An eventually consistent set: every element that was acknowledged or read is present at \
         the end.",
        |options| {
            Box::new(SetFull::new(options.mode).with_unmarked_final_reads(options.is_workload))
        },
    ),
    entry(
        "broadcast",
        &[Takes::WholeHistory, Takes::Object(&["broadcast", "read"])],
        "Like set-full, but the function that adds an element is broadcast.",
        |options| Box::new(SetFull::new(options.mode).adding_with("broadcast")),
    ),
    entry(
        "pn-counter",
        &[Takes::WholeHistory, Takes::Object(&["add", "read"])],
        "An eventually consistent counter: final reads equal the sum of the adds.",
        |options| options.counter(PnCounter::new(options.mode)),
    ),
    entry(
        "unique-ids",
        &[Takes::Object(&["generate"])],
        "No two operations generate the same id.",
        |options| Box::new(UniqueIds::new(options.mode)),
    ),
    entry(
        "kafka",
        &[
            Takes::WholeHistory,
            Takes::Functions(&[
                "send",
                "poll",
                "txn",
                "assign",
                "subscribe",
                "crash",
                "debug-topic-partitions",
                "list_committed_offsets",
            ]),
        ],
        "Logs with send and poll: acknowledged messages are neither lost nor duplicated, and all \
         clients poll them in the same order.",
        |options| Box::new(Kafka::new(options.mode)),
    ),
    entry(
        "counter",
        &[Takes::Object(&["add", "read"])],
        "A strict version of Jepsen's counter: adds and reads are linearizable.",
        |options| {
            options.counter(Counter::new(options.mode).with_interrupt(options.interrupt.clone()))
        },
    ),
    entry(
        "bank",
        &[Takes::Object(&["transfer", "read"])],
        "Jepsen's bank: transfers between accounts never change the total.",
        |options| Box::new(Bank::new(options.mode)),
    ),
    entry(
        "long-fork",
        &[Takes::Transactions],
        "Jepsen's long fork: no two reads see two writes in opposite orders.",
        |options| Box::new(LongFork::new(options.mode)),
    ),
    entry(
        "comments",
        &[Takes::Object(&["write", "read"])],
        "Jepsen's comments: inserts, and reads of the whole table, are strictly serializable.",
        |options| Box::new(Comments::new(options.mode)),
    ),
    entry(
        "unordered-queue",
        &[Takes::Object(&["enqueue", "dequeue", "drain"])],
        "Jepsen's unordered queue: only elements that are in the queue are dequeued.",
        |options| Box::new(UnorderedQueue::new(options.mode)),
    ),
    entry(
        "total-queue",
        &[Takes::WholeHistory, Takes::Object(&["enqueue", "dequeue", "drain"])],
        "Jepsen's total queue: every element that was enqueued is dequeued exactly once, if the \
         queue is drained at the end.",
        |options| Box::new(TotalQueue::new(options.mode)),
    ),
    entry(
        "stats",
        &[Takes::NoReads],
        "At least one operation of each function succeeded.",
        |options| Box::new(Stats::new(options.mode)),
    ),
    entry(
        "exceptions",
        &[Takes::NoReads],
        "Lists the malformed replies that clients received. Never invalid.",
        |_| Box::<Exceptions>::default(),
    ),
];

/// The checker `register`, for a recorder that reports a missing value as the initial one.
pub static ZEROED_REGISTER: Entry =
    entry("register", &[Takes::Keys, Takes::Initial], "", |options| {
        linear(Builtin::Register(Register::zeroed(options.initial.clone())), options)
    });

/// An input that a checker accepts or needs besides the history.
#[derive(Clone, Copy)]
enum Takes {
    Models,
    VersionOrders,
    /// Keys, which it separates itself.
    Keys,
    /// Transactions, alone or each in a pair with a key.
    Transactions,
    Initial,
    /// A history without reads, because it only counts outcomes.
    NoReads,
    /// A history that is not truncated.
    WholeHistory,
    /// Only these functions, on one object per key.
    Object(&'static [&'static str]),
    /// Only these functions, on any number of objects.
    Functions(&'static [&'static str]),
}

const fn entry(
    name: &'static str,
    takes: &[Takes],
    doc: &'static str,
    new: fn(&CheckOptions) -> Box<dyn Checker>,
) -> Entry {
    let mut entry = Entry { coverage: Required::Read, ..Entry::new(name, doc, new) };
    let mut separates_keys = false;
    let mut index = 0;
    while index < takes.len() {
        match takes[index] {
            Takes::NoReads => entry.coverage = Required::Success,
            Takes::Models => entry.takes_models = true,
            Takes::VersionOrders => entry.takes_version_orders = true,
            Takes::Keys => (entry.takes_keys, separates_keys) = (true, true),
            Takes::Transactions => (entry.takes_keys, entry.has_steps) = (true, true),
            Takes::Initial => entry.takes_initial = true,
            Takes::WholeHistory => entry.needs_the_end = true,
            Takes::Object(functions) => (entry.functions, entry.takes_keys) = (functions, true),
            Takes::Functions(functions) => entry.functions = functions,
        }
        index += 1;
    }
    entry.is_single = entry.takes_keys && !entry.has_steps;
    entry.needs_split = entry.takes_keys && !separates_keys;
    entry
}

/// Looks up a checker by name.
pub fn find(name: &str) -> Option<&'static Entry> {
    ALL.iter().find(|entry| entry.name == name)
}

/// Looks up a checker that is known to exist. In a constant, a wrong name is a compile error.
///
/// # Panics
/// If there is no such checker.
pub const fn named(name: &str) -> &'static Entry {
    let mut index = 0;
    while index < ALL.len() {
        if are_equal(ALL[index].name, name) {
            return &ALL[index];
        }
        index += 1;
    }
    panic!("there is no checker of that name")
}

fn echo(options: &CheckOptions) -> Box<dyn Checker> {
    options.compared(Echo::new)
}

fn register(options: &CheckOptions) -> Box<dyn Checker> {
    let of = |mode| register_model(options, mode);
    if options.is_workload && options.mode == Mode::Strict && options.keys == Keys::InValue {
        return options.compared(|mode| search(of(mode), options).by_key());
    }
    linear(of(options.mode), options)
}

fn register_model(options: &CheckOptions, mode: Mode) -> Builtin {
    Builtin::Register(Register::new(options.initial.clone(), mode))
}

fn linear(model: Builtin, options: &CheckOptions) -> Box<dyn Checker> {
    match options.keys {
        Keys::None => Box::new(search(model, options)),
        Keys::InValue => Box::new(search(model, options).by_key()),
        Keys::Beside => Box::new(search(Keyed::new(model), options)),
    }
}

fn search<M: Object>(model: M, options: &CheckOptions) -> Linearizability<M> {
    let checker = Linearizability::new(model).with_interrupt(options.interrupt.clone());
    if options.is_workload && options.mode == Mode::Compat {
        checker.as_maelstrom_reports()
    } else {
        checker
    }
}

fn txn_options(options: &CheckOptions) -> Options {
    let mut txn_options = Options { mode: options.mode, ..Options::default() };
    if !options.models.is_empty() {
        txn_options.models.clone_from(&options.models);
    }
    txn_options
}

fn list_append(options: &CheckOptions) -> Box<dyn Checker> {
    let new = |mode| ListAppend::new(Options { mode, ..txn_options(options) });
    if options.is_workload { options.compared(new) } else { Box::new(new(options.mode)) }
}

fn rw_register(options: &CheckOptions) -> Box<dyn Checker> {
    let new = |mode| {
        let orders = options.version_orders.clone().unwrap_or_else(|| match mode {
            Mode::Strict => VersionOrders::NONE,
            Mode::Compat => VersionOrders::default(),
        });
        let checker = RwRegister::new(Options { mode, ..txn_options(options) }, orders)
            .with_initial(options.initial.clone());
        if options.is_workload && mode == Mode::Compat {
            checker.as_maelstrom_reports()
        } else {
            checker
        }
    };
    if options.is_workload { options.compared(new) } else { Box::new(new(options.mode)) }
}

fn weak(level: Level, options: &CheckOptions) -> Box<dyn Checker> {
    Box::new(WeakIsolation::new(level).with_initial(options.initial.clone()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_name_is_used_once() {
        let names: std::collections::BTreeSet<&str> = ALL.iter().map(|entry| entry.name).collect();
        assert_eq!(names.len(), ALL.len());
    }
}
