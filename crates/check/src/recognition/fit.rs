//! Whether the values of a history fit the model that the names of its functions suggest.
//!
//! Every model has two things in common: what comes out of an object has the shape of what went in,
//! and a function that only takes something out needs no argument. A history that breaks one of
//! these rules may be a correct history of another model.

use std::collections::BTreeMap;
use std::hash::BuildHasher;

use rustc_hash::FxBuildHasher;

use crate::{Operation, Process, Value};

/// The most shapes that are remembered, and the most arguments that wait for their results.
const MAX_SHAPES: usize = 64;
const MAX_PENDING: usize = 1_000;

/// What is left of a value without its data.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Shape {
    Bool,
    Integer,
    Float,
    Text,
    Keyword,
    List,
    Table,
    /// With a hash of its keys.
    Map(u64),
}

/// Some shapes, each with the index of the first operation that had it.
#[derive(Debug, Default)]
struct Shapes(BTreeMap<Shape, u64>);

/// The shapes of a history's values, without their keys.
#[derive(Debug, Default)]
pub(super) struct Fit {
    sent: Shapes,
    returned: Shapes,
    /// The same with the elements in place of each returned list.
    elements: Shapes,
    /// The arguments of the operations in progress that need none.
    pending: Vec<(Process, Value)>,
    /// The first such argument that is not a copy of its result.
    argument: Option<Value>,
    /// The first operation whose argument selects something.
    selecting: Option<u64>,
    /// The first operation that reports a failure only in its result.
    refusing: Option<u64>,
}

impl Shape {
    /// `None` for nil, which any model may return.
    fn of(value: &Value) -> Option<Self> {
        Some(match value {
            Value::Nil => return None,
            Value::Bool(_) => Self::Bool,
            Value::Int(_) | Value::Number(_) => Self::Integer,
            Value::Float(_) => Self::Float,
            Value::String(_) | Value::Tagged(_) => Self::Text,
            Value::Keyword(_) | Value::Symbol(_) => Self::Keyword,
            Value::List(items) | Value::Vector(items) | Value::Set(items) => {
                items.first().and_then(Value::as_elements).map_or(Self::List, |_| Self::Table)
            }
            Value::Map(entries) => {
                let hashes = entries.iter().map(|(key, _)| FxBuildHasher.hash_one(key));
                Self::Map(hashes.fold(0, u64::wrapping_add))
            }
        })
    }

    fn noun(self) -> &'static str {
        match self {
            Self::Bool => "a Boolean",
            Self::Integer => "an integer",
            Self::Float => "a floating-point number",
            Self::Text => "a string",
            Self::Keyword => "a keyword",
            Self::List => "a list",
            Self::Table => "a list of lists",
            Self::Map(_) => "a map with such keys",
        }
    }
}

impl Shapes {
    fn add(&mut self, value: &Value, index: u64) {
        if let Some(shape) = Shape::of(value).filter(|_| self.0.len() < MAX_SHAPES) {
            self.0.entry(shape).or_insert(index);
        }
    }
}

impl Fit {
    /// Adds an operation of a client, whose argument or result is `value`.
    pub(super) fn observe(&mut self, operation: &Operation, value: &Value) {
        let (f, index) = (operation.f.as_str(), operation.index);
        let takes_out = matches!(f, "read" | "get" | "dequeue" | "generate");
        if takes_out || f == "acquire" {
            self.observe_argument(operation, value);
        }
        if operation.is_invoke() && !takes_out {
            let new = value.as_sequence().filter(|_| f == "cas").and_then(<[Value]>::last);
            self.sent.add(new.unwrap_or(value), index);
        } else if operation.is_ok() && takes_out {
            self.add_result(value, index);
        } else if operation.is_ok()
            && f == "cas"
            && let Some([expected, _]) = value.as_sequence()
        {
            self.add_result(expected, index);
        } else if operation.is_ok() && f == "echo" {
            self.add_result(value.get("echo").unwrap_or(value), index);
        } else if operation.is_ok() && *value == Value::Bool(false) {
            self.refusing.get_or_insert(index);
        }
    }

    /// Adds the steps of a transaction, or of an operation on logs.
    pub(super) fn observe_steps(&mut self, operation: &Operation, steps: &Value) {
        let steps = steps.as_sequence().into_iter().flatten();
        for step in steps.filter_map(Value::as_sequence) {
            match (step.first().and_then(Value::as_keyword), step) {
                (Some("w" | "append"), [_, _, value]) => self.sent.add(value, operation.index),
                (Some("send"), [_, _, value]) if operation.is_invoke() => {
                    self.sent.add(value, operation.index);
                }
                (Some("r"), [_, _, value]) if operation.is_ok() => {
                    self.add_result(value, operation.index);
                }
                (Some("poll"), [_, Value::Map(logs)]) if operation.is_ok() => {
                    let records = logs.iter().filter_map(|(_, log)| log.as_sequence()?.first());
                    let values = records.filter_map(|record| record.as_sequence()?.last());
                    values.for_each(|value| self.add_result(value, operation.index));
                }
                _ => {}
            }
        }
    }

    fn add_result(&mut self, value: &Value, index: u64) {
        self.returned.add(value, index);
        // Reads of sets can be very long.
        if let Some(element) = value.as_elements().map_or(Some(value), <[Value]>::first) {
            self.elements.add(element, index);
        }
    }

    /// Some recorders copy the result into the argument, and others always write a placeholder.
    fn observe_argument(&mut self, operation: &Operation, value: &Value) {
        if operation.is_invoke() {
            if !value.is_nil() && self.selecting.is_none() && self.pending.len() < MAX_PENDING {
                self.pending.push((operation.process, value.clone()));
            }
            return;
        }
        let begun = self.pending.extract_if(.., |it| it.0 == operation.process).last();
        let Some((_, argument)) = begun.filter(|_| operation.is_ok()) else { return };
        // A lock returns nothing to copy, but its clients may name themselves.
        let is_copy = match (operation.f.as_str(), operation.process) {
            ("acquire", Process::Client(client)) => argument == Value::from(client),
            _ => argument == *value,
        };
        let is_query = match &argument {
            // All clients may name the same lock.
            _ if operation.f == "acquire" => false,
            Value::Int(number) => *number > 0,
            other => other
                .as_sequence()
                .is_some_and(|parts| parts.iter().any(|it| it.as_sequence().is_some())),
        };
        if !is_copy && (is_query || *self.argument.get_or_insert(argument.clone()) != argument) {
            self.selecting.get_or_insert(operation.index);
        }
    }

    /// A clause on how the history differs from the model. `initial` may be returned unwritten.
    pub(super) fn misfit(&self, returns_elements: bool, initial: &Value) -> Option<String> {
        let returned = if returns_elements { &self.elements } else { &self.returned };
        let is_known = |shape: &Shape| {
            !(1..MAX_SHAPES).contains(&self.sent.0.len())
                || self.sent.0.contains_key(shape)
                || Shape::of(initial) == Some(*shape)
        };
        let odd = returned.0.iter().filter(|it| !is_known(it.0)).min_by_key(|it| it.1);
        let odd = odd.map(|(shape, index)| {
            format!("operation {index} found {}, which no operation sent", shape.noun())
        });
        let single = [Shape::Integer, Shape::Keyword].iter().find_map(|it| self.returned.0.get(it));
        let single = single.filter(|_| returns_elements && self.returned.0.len() == 1);
        let single = single.map(|index| format!("operation {index} returned no collection"));
        odd.or(single).or_else(|| self.ignored_value())
    }

    /// A clause on an argument or a result that the model has no use for.
    pub(super) fn ignored_value(&self) -> Option<String> {
        let refusing = self.refusing.filter(|_| !self.sent.0.contains_key(&Shape::Bool));
        let refusing = refusing.map(|index| format!("operation {index} succeeded with `false`"));
        let selecting = |index| format!("operation {index} has an argument that it would ignore");
        self.selecting.map(selecting).or(refusing)
    }
}
