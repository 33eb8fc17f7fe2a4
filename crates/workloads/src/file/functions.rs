//! The operations that each checker supports, with their arguments and results.

use glomers_check::Value;
use glomers_node::Random;

use crate::transactions::micro_operation;

/// The operations of a data type, and the checkers that support them.
pub struct DataType {
    pub checkers: &'static [&'static str],
    /// Empty if the checker accepts any operation.
    pub functions: &'static [Function],
}

/// An operation as checkers know it.
#[derive(Debug)]
pub struct Function {
    pub name: &'static str,
    pub takes: Argument,
    pub output: Output,
    /// Whether it changes nothing, so that a request without an answer has simply failed.
    pub(super) is_read: bool,
}

/// The argument of an operation.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Argument {
    Nothing,
    /// A number that no other operation has: 0, 1, 2, …
    New,
    /// One of a few numbers, so that values repeat.
    Few,
    /// Two of those few numbers: the expected value and its replacement.
    Change,
    /// One of `count` consecutive numbers, starting at `lowest`.
    Amount {
        lowest: i64,
        count: u64,
    },
    /// Reads and writes of some keys; the function that writes has this name.
    Transaction(&'static str),
    /// An amount from one account to another.
    Transfer,
    /// A write of a key that no other operation writes.
    NewKey,
    /// Reads of two keys that are written at about this time.
    RecentKeys,
}

/// The result that a reply carries.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Output {
    /// Nothing that a checker looks at.
    Nothing,
    /// Any value.
    Value,
    /// A value, or that there is none.
    ValueOrNothing,
    Integer,
    /// All values.
    Elements,
    /// The balance of each account.
    Balances,
    /// The transaction, with what its reads saw.
    Transaction,
}

/// How many numbers [`Argument::Few`] has.
pub(super) const FEW: u64 = 5;
/// How many accounts a bank has, as Jepsen's.
pub(super) const ACCOUNTS: u64 = 8;
/// The largest transfer.
pub(super) const MAX_TRANSFER: u64 = 5;

const fn changes(name: &'static str, takes: Argument) -> Function {
    Function { name, takes, output: Output::Nothing, is_read: false }
}

const fn reads(name: &'static str, output: Output) -> Function {
    Function { name, takes: Argument::Nothing, output, is_read: true }
}

const fn transaction(write: &'static str) -> Function {
    let takes = Argument::Transaction(write);
    Function { name: "txn", takes, output: Output::Transaction, is_read: false }
}

/// All checkers that a workload file can use.
pub const ALL: &[DataType] = &[
    DataType {
        checkers: &["register", "cas-register"],
        functions: &[
            reads("read", Output::ValueOrNothing),
            changes("write", Argument::Few),
            changes("cas", Argument::Change),
            changes("delete", Argument::Nothing),
        ],
    },
    DataType {
        checkers: &["mutex"],
        functions: &[changes("acquire", Argument::Nothing), changes("release", Argument::Nothing)],
    },
    DataType {
        checkers: &["set", "set-full"],
        functions: &[changes("add", Argument::New), reads("read", Output::Elements)],
    },
    DataType {
        checkers: &["broadcast"],
        functions: &[changes("broadcast", Argument::New), reads("read", Output::Elements)],
    },
    DataType {
        checkers: &["queue", "unordered-queue", "total-queue"],
        functions: &[
            changes("enqueue", Argument::New),
            Function { is_read: false, ..reads("dequeue", Output::ValueOrNothing) },
        ],
    },
    DataType {
        checkers: &["log"],
        functions: &[
            changes("append", Argument::New),
            changes("put", Argument::New),
            reads("read", Output::Elements),
        ],
    },
    DataType {
        checkers: &["counter"],
        functions: &[
            changes("add", Argument::Amount { lowest: 1, count: 5 }),
            reads("read", Output::Integer),
        ],
    },
    DataType {
        checkers: &["pn-counter"],
        functions: &[
            changes("add", Argument::Amount { lowest: -5, count: 10 }),
            reads("read", Output::Integer),
        ],
    },
    DataType { checkers: &["list-append"], functions: &[transaction("append")] },
    DataType {
        checkers: &[
            "rw-register",
            "multi-register",
            "read-committed",
            "monotonic-atomic-view",
            "read-atomic",
            "causal",
        ],
        functions: &[transaction("w")],
    },
    DataType {
        checkers: &["unique-ids"],
        functions: &[Function { is_read: false, ..reads("generate", Output::Value) }],
    },
    DataType {
        checkers: &["echo"],
        functions: &[Function { takes: Argument::New, ..reads("echo", Output::Value) }],
    },
    DataType {
        checkers: &["bank"],
        functions: &[changes("transfer", Argument::Transfer), reads("read", Output::Balances)],
    },
    DataType {
        checkers: &["comments"],
        functions: &[changes("write", Argument::New), reads("read", Output::Elements)],
    },
    DataType {
        checkers: &["long-fork"],
        functions: &[
            changes("write", Argument::NewKey),
            Function { takes: Argument::RecentKeys, ..reads("read", Output::Transaction) },
        ],
    },
    DataType { checkers: &["stats"], functions: &[] },
];

/// The checkers that a workload file can't use, each with the reason.
pub const UNSUPPORTED: [(&str, &str); 2] = [
    ("kafka", "its clients must track their offsets. Use `-w kafka`, or write a workload in Rust"),
    ("exceptions", "every run already uses it"),
];

impl Function {
    /// An operation of any name, for a checker that only looks at the outcome.
    pub const fn any(name: &'static str) -> Self {
        Self { takes: Argument::New, ..reads(name, Output::ValueOrNothing) }
    }

    /// Whether a history without it would leave nothing to check.
    pub(super) fn is_checked(&self) -> bool {
        self.output != Output::Nothing || self.name == "acquire"
    }
}

impl Argument {
    /// The variables that represent it in a request.
    pub(super) fn variables(self) -> &'static [&'static str] {
        match self {
            Self::Nothing => &[],
            Self::Change => &["from", "to"],
            Self::Transfer => &["from", "to", "amount"],
            _ => &["value"],
        }
    }

    /// The values of the variables in a request with this argument.
    pub(super) fn parts(self, argument: &Value) -> Vec<(&'static str, Value)> {
        let variables = self.variables().iter().enumerate();
        let value = |(index, name): (usize, &&'static str)| {
            (*name, self.part(argument, index, name).cloned().unwrap_or_default())
        };
        variables.map(value).collect()
    }

    /// The value of one variable.
    fn part<'a>(self, argument: &'a Value, index: usize, name: &str) -> Option<&'a Value> {
        match self {
            Self::Change => argument.as_sequence()?.get(index),
            Self::Transfer => argument.get(name),
            _ => Some(argument),
        }
    }

    /// Whether an argument has a value for each variable.
    pub(super) fn fits(self, argument: &Value) -> bool {
        let mut variables = self.variables().iter().enumerate();
        variables.all(|(index, name)| self.part(argument, index, name).is_some())
    }

    /// The argument's syntax in a replay.
    pub(super) fn form(self) -> &'static str {
        match self {
            Self::Nothing => "nil",
            Self::Change => "[FROM TO]",
            Self::Transfer => "{:from ACCOUNT, :to ACCOUNT, :amount NUMBER}",
            Self::Transaction(_) | Self::NewKey | Self::RecentKeys => "TRANSACTION",
            Self::New | Self::Few | Self::Amount { .. } => "VALUE",
        }
    }

    /// Whether a file may list the values to choose from.
    pub(super) fn takes_values(self) -> bool {
        matches!(self, Self::New | Self::Few | Self::Change)
    }

    /// Generates an argument. `next` is the counter for unique values. A non-empty `values`
    /// replaces the default numbers. Transactions are generated elsewhere.
    pub(super) fn generate(self, next: &mut u64, values: &[Value], random: &mut Random) -> Value {
        let mut few = || match values.len() as u64 {
            0 => Value::from(random.below(FEW)),
            count => values[random.below(count) as usize].clone(),
        };
        let mut new = || {
            *next += 1;
            *next - 1
        };
        match self {
            Self::Nothing | Self::Transaction(_) => Value::Nil,
            Self::New if values.is_empty() => Value::from(new()),
            Self::New | Self::Few => few(),
            Self::Change => Value::Vector(vec![few(), few()]),
            Self::Amount { lowest, count } => Value::from(lowest + random.below(count) as i64),
            Self::Transfer => {
                let from = random.below(ACCOUNTS);
                let to = (from + 1 + random.below(ACCOUNTS - 1)) % ACCOUNTS;
                Value::record([
                    ("from", from),
                    ("to", to),
                    ("amount", 1 + random.below(MAX_TRANSFER)),
                ])
            }
            Self::NewKey => Value::Vector(vec![micro_operation("w", new(), Value::from(1))]),
            Self::RecentKeys => {
                let first = *next / 2 * 2;
                let read = |key| micro_operation("r", key, Value::Nil);
                Value::Vector(vec![read(first), read(first + 1)])
            }
        }
    }
}
