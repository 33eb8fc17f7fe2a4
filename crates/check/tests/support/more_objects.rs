//! More reference implementations of objects.

use std::collections::BTreeMap;

use glomers_check::{Operation, Value};

use super::objects::{Object, SimpleRegister};

#[derive(Clone, PartialEq, Eq, Hash)]
pub(crate) struct SimpleQueue(pub(crate) Vec<Value>);

impl Object for SimpleQueue {
    fn call(&mut self, operation: &Operation) -> Option<Value> {
        match operation.f.as_str() {
            "enqueue" => self.0.push(operation.value.clone()),
            _ if self.0.is_empty() => return Some(Value::Nil),
            _ => return Some(self.0.remove(0)),
        }
        Some(operation.value.clone())
    }
}

#[derive(Clone, PartialEq, Eq, Hash)]
pub(crate) struct SimpleMutex(pub(crate) bool);

impl Object for SimpleMutex {
    fn call(&mut self, operation: &Operation) -> Option<Value> {
        let wanted = operation.f == "acquire";
        (std::mem::replace(&mut self.0, wanted) != wanted).then_some(Value::Nil)
    }

    fn is_same(&self, _: &Value, _: &Value) -> bool {
        true
    }
}

#[derive(Clone, PartialEq, Eq, Hash)]
pub(crate) struct SimpleSet(pub(crate) Vec<Value>);

impl Object for SimpleSet {
    fn call(&mut self, operation: &Operation) -> Option<Value> {
        if operation.f == "read" {
            return Some(Value::Vector(self.0.clone()));
        }
        if !self.0.contains(&operation.value) {
            self.0.push(operation.value.clone());
        }
        Some(Value::Nil)
    }

    fn is_same(&self, seen: &Value, returned: &Value) -> bool {
        let (Some(seen), Some(returned)) = (seen.as_sequence(), returned.as_sequence()) else {
            return true;
        };
        seen.len() == returned.len() && returned.iter().all(|element| seen.contains(element))
    }

    fn lie(&self, returned: &Value, other: u8) -> Value {
        let Some(elements) = returned.as_sequence() else { return returned.clone() };
        let mut elements = elements.to_vec();
        if other.is_multiple_of(2) && !elements.is_empty() {
            elements.remove(usize::from(other) % elements.len());
        } else {
            elements.push(Value::from(other));
        }
        Value::Vector(elements)
    }
}

/// Logs under their keys; those that hold texts are read as one text.
#[derive(Clone, Default, PartialEq, Eq, Hash)]
pub(crate) struct SimpleLogs(BTreeMap<Value, Vec<Value>>);

impl Object for SimpleLogs {
    fn call(&mut self, operation: &Operation) -> Option<Value> {
        let log = self.0.entry(operation.get("key").cloned().unwrap_or_default()).or_default();
        match operation.f.as_str() {
            "append" => log.push(operation.value.clone()),
            "put" => *log = vec![operation.value.clone()],
            "get" => {
                let text: String = log.iter().filter_map(Value::as_str).collect();
                return Some(if text.is_empty() { Value::Nil } else { Value::from(text.as_str()) });
            }
            _ => return Some(Value::Vector(log.clone())),
        }
        Some(operation.value.clone())
    }

    fn lie(&self, returned: &Value, other: u8) -> Value {
        match returned {
            Value::Vector(items) if items.len() > 1 => {
                let mut items = items.clone();
                let last = items.len() - 1;
                match other {
                    0 => items.swap(0, last),
                    1 => items.truncate(last),
                    2 => items.push(Value::from(77)),
                    _ => drop(items.remove(0)),
                }
                Value::Vector(items)
            }
            Value::String(text) if text.len() > 2 => match other {
                0 => Value::from(&text[2..]),
                1 => Value::from(&text[..text.len() - 2]),
                2 => Value::from(format!("{}{}", &text[2..], &text[..2]).as_str()),
                _ => Value::from(&text[1..]),
            },
            other => other.clone(),
        }
    }
}

#[derive(Clone, PartialEq, Eq, Hash)]
pub(crate) struct SimpleRegisters(pub(crate) Vec<Value>);

impl Object for SimpleRegisters {
    fn call(&mut self, operation: &Operation) -> Option<Value> {
        let micros = operation.value.as_sequence()?.iter().map(|micro| {
            let [f, key, value] = micro.as_sequence()? else { return None };
            let register = &mut self.0[usize::try_from(key.as_int()?).ok()?];
            if f.as_keyword() == Some("w") {
                *register = value.clone();
            }
            Some(Value::Vector(vec![f.clone(), key.clone(), register.clone()]))
        });
        micros.collect::<Option<Vec<Value>>>().map(Value::Vector)
    }

    fn lie(&self, returned: &Value, other: u8) -> Value {
        let micros = returned.as_sequence().unwrap_or_default().iter();
        let micros = micros.map(|micro| match micro.as_sequence() {
            Some([f, key, seen]) if f.as_keyword() == Some("r") => {
                let other = if seen.is_nil() { Value::from(other) } else { Value::Nil };
                Value::Vector(vec![f.clone(), key.clone(), other])
            }
            _ => micro.clone(),
        });
        Value::Vector(micros.collect())
    }
}

/// Each key's register.
#[derive(Clone, Default, PartialEq, Eq, Hash)]
pub(crate) struct SimpleStore(BTreeMap<Value, Value>);

impl Object for SimpleStore {
    fn call(&mut self, operation: &Operation) -> Option<Value> {
        let value = self
            .0
            .entry(operation.get("key").cloned().unwrap_or_default())
            .or_insert(Value::from(0));
        let mut register = SimpleRegister(value.clone());
        let returned = register.call(operation)?;
        *value = register.0;
        Some(if operation.f == "read" { returned } else { operation.value.clone() })
    }

    fn refusals_tell(&self) -> bool {
        true
    }
}
