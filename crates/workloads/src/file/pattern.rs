//! Message patterns with variables, for building requests and extracting values from replies.

use glomers_check::Value;

use super::keep;
use crate::schema::{Field, Shape};

/// The wildcard variable.
pub(super) const ANY: &str = "any";

/// A part of a message.
#[derive(Debug, Clone, PartialEq)]
pub(super) enum Pattern {
    /// `"$value"`, by its name without the dollar sign.
    Variable(&'static str),
    /// Exactly this value.
    Literal(Value),
    List(Vec<Pattern>),
    Record(Entries),
}

/// The fields of a message or of a part of it, in the order of the file.
pub(super) type Entries = Vec<(&'static str, Pattern)>;

impl Pattern {
    /// Substitutes these variables into the pattern.
    pub(super) fn fill(&self, variables: &[(&'static str, Value)]) -> Value {
        match self {
            Self::Variable(name) => {
                let variable = variables.iter().find(|(variable, _)| variable == name);
                variable.map(|(_, value)| value.clone()).unwrap_or_default()
            }
            Self::Literal(value) => value.clone(),
            Self::List(parts) => {
                Value::Vector(parts.iter().map(|part| part.fill(variables)).collect())
            }
            Self::Record(entries) => {
                let entry =
                    |(name, part): &(&str, Self)| (Value::from(*name), part.fill(variables));
                Value::Map(entries.iter().map(entry).collect())
            }
        }
    }

    /// The part of `value` at the position of the variable `name`.
    pub(super) fn find<'a>(&self, name: &str, value: &'a Value) -> Option<&'a Value> {
        match self {
            Self::Variable(variable) => (*variable == name).then_some(value),
            Self::Literal(_) => None,
            Self::List(parts) => parts
                .iter()
                .zip(value.as_sequence()?)
                .find_map(|(part, item)| part.find(name, item)),
            Self::Record(entries) => entries
                .iter()
                .find_map(|(key, part)| part.find(name, value.get_value(&Value::from(*key))?)),
        }
    }

    fn mentions(&self, name: &str) -> bool {
        match self {
            Self::Variable(variable) => *variable == name,
            Self::Literal(_) => false,
            Self::List(parts) => parts.iter().any(|part| part.mentions(name)),
            Self::Record(entries) => mention(entries, name),
        }
    }

    /// The shape of the values that it matches. `of` gives the shape of a variable by its name.
    pub(super) fn shape(&self, of: &dyn Fn(&str) -> Shape) -> Shape {
        match self {
            Self::Variable(name) => of(name),
            Self::Literal(value) => Shape::Exactly(keep(value.clone())),
            Self::List(parts) => {
                Shape::Tuple(keep(parts.iter().map(|part| part.shape(of)).collect::<Vec<_>>()))
            }
            Self::Record(entries) => Shape::Record(fields(entries, of)),
        }
    }

    /// Whether it matches every value that `other` matches.
    pub(super) fn covers(&self, other: &Self) -> bool {
        match (self, other) {
            (Self::Variable(_), _) => true,
            (Self::Literal(one), Self::Literal(other)) => one == other,
            (Self::List(parts), Self::List(others)) => {
                parts.len() == others.len()
                    && parts.iter().zip(others).all(|(part, other)| part.covers(other))
            }
            (Self::Record(entries), Self::Record(others)) => are_covered(others, entries),
            _ => false,
        }
    }
}

/// The shapes of fields.
pub(super) fn fields(entries: &Entries, of: &dyn Fn(&str) -> Shape) -> &'static [Field] {
    let fields = entries.iter().map(|(name, pattern)| Field { name, shape: pattern.shape(of) });
    keep(fields.collect::<Vec<_>>())
}

/// Whether a variable occurs in one of these fields.
pub(super) fn mention(entries: &Entries, name: &str) -> bool {
    entries.iter().any(|(_, pattern)| pattern.mentions(name))
}

/// Whether every message that matches `entries` also matches `by`.
pub(super) fn are_covered(entries: &Entries, by: &Entries) -> bool {
    let is_covered = |(name, pattern): &(&str, Pattern)| {
        by.iter().any(|(other, covering)| other == name && covering.covers(pattern))
    };
    entries.len() == by.len() && entries.iter().all(is_covered)
}
