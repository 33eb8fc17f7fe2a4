//! The operations of `lin-kv` in a sweep that aims its load.
//!
//! With Maelstrom's five values, any write that timed out explains most wrong reads. Here every
//! change has a new value, and a compare-and-set expects the value that was last observed. All
//! clients share two keys, so that each stale node soon serves a key that has changed elsewhere.

use glomers_check::OperationKind;

use crate::workloads::prelude::*;

/// A key is retired after this many operations with an unknown outcome, because each of them makes
/// the key harder to check.
const MAX_UNKNOWN: u32 = 12;

pub(super) struct UniqueValues {
    registers: [Register; 2],
    last_value: u64,
    /// The fraction of the writes that delete.
    deletes: f64,
}

struct Register {
    key: u64,
    last_observed: Value,
    unknown_count: u32,
}

impl Register {
    fn new(key: u64) -> Self {
        Self { key, last_observed: Value::from(0_u64), unknown_count: 0 }
    }
}

impl UniqueValues {
    pub(super) fn new(deletes: f64) -> Self {
        Self { registers: [0, 1].map(Register::new), last_value: 0, deletes }
    }
}

impl Generator for UniqueValues {
    fn next(&mut self, context: &mut Context<'_>) -> Next {
        let Some(thread) = context.free.pick(context.random) else { return Next::WhenFree };
        let register = &self.registers[context.random.below(2) as usize];
        let mut new_value = || {
            self.last_value += 1;
            Value::from(self.last_value)
        };
        let (f, argument) = match context.random.below(6) {
            0..3 => ("read", Value::Nil),
            3 if context.random.chance(self.deletes) => ("delete", Value::Nil),
            3 => ("write", new_value()),
            _ => ("cas", Value::Vector(vec![register.last_observed.clone(), new_value()])),
        };
        let value = Value::Vector(vec![Value::from(register.key), argument]);
        Next::Operation(OperationRequest::new(thread, f, value))
    }

    fn observe(&mut self, _: usize, operation: &Operation) {
        let Some([key, argument]) = operation.value.as_sequence() else { return };
        let is_current = |register: &&mut Register| Value::from(register.key) == *key;
        let Some(register) = self.registers.iter_mut().find(is_current) else { return };
        match (operation.kind, argument.as_sequence()) {
            (OperationKind::Ok, Some([_, to])) => register.last_observed = to.clone(),
            (OperationKind::Ok, _) if argument.as_int().is_some() => {
                register.last_observed = argument.clone();
            }
            (OperationKind::Info, _) if register.unknown_count == MAX_UNKNOWN => {
                *register = Register::new(register.key + 2);
            }
            (OperationKind::Info, _) => register.unknown_count += 1,
            _ => {}
        }
    }
}
