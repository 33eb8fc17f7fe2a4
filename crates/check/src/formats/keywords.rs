//! Converts strings to keywords where histories have them, for notations without keywords.

use crate::{Name, Value};

/// Converts a string to a keyword, and leaves other values unchanged.
pub(super) fn keyword(value: Value) -> Value {
    let name = value.as_str().map(|text| text.strip_prefix(':').unwrap_or(text));
    match name.filter(|name| Name::is_plain(name)) {
        Some(name) => Value::keyword(name),
        None => value,
    }
}

/// The keys of a reply or of a stored object, alone or in a vector, and the functions of a
/// transaction's micro-operations.
pub(super) fn payload(value: Value) -> Value {
    match value {
        Value::Map(entries) => {
            Value::Map(entries.into_iter().map(|(key, value)| (keyword(key), value)).collect())
        }
        Value::Vector(items) => Value::Vector(items.into_iter().map(micro_operation).collect()),
        other => other,
    }
}

fn micro_operation(value: Value) -> Value {
    match value {
        Value::Vector(mut items)
            if items.first().and_then(Value::as_str).is_some_and(|function| {
                let function = function.strip_prefix(':').unwrap_or(function);
                matches!(function, "r" | "w" | "read" | "write" | "append" | "send" | "poll")
            }) =>
        {
            let function = std::mem::take(&mut items[0]);
            items[0] = keyword(function);
            Value::Vector(items)
        }
        other => payload(other),
    }
}

/// The kind of an error: alone, or before its text.
pub(super) fn error(value: Value) -> Value {
    match value {
        Value::Vector(mut items) if !items.is_empty() => {
            let kind = std::mem::take(&mut items[0]);
            items[0] = keyword(kind);
            Value::Vector(items)
        }
        other => keyword(other),
    }
}

pub(super) fn exception(value: Value) -> Value {
    match value {
        Value::Map(entries) => Value::Map(
            entries.into_iter().map(|(key, value)| (keyword(key), exception(value))).collect(),
        ),
        Value::Vector(items) => Value::Vector(items.into_iter().map(exception).collect()),
        other => other,
    }
}
