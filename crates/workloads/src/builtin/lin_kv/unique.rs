//! The operations of `lin-kv` in a sweep that aims its load, or makes its clients contend.
//!
//! With Maelstrom's five values, any write that timed out explains most wrong reads. Here every
//! change has a new value, and a compare-and-set expects the value that was last observed. All
//! clients share two keys, so that each stale node soon serves a key that has changed elsewhere.
//!
//! Even a unique write hides a lost update if it times out, since it may have taken effect later.
//! So most keys are *chains*: once they have a value, only compare-and-sets change them.

use glomers_check::OperationKind;

use crate::generator::Wanted;
use crate::prelude::*;

/// A key is retired after this many operations with an unknown outcome, because each of them makes
/// the key harder to check.
const MAX_UNKNOWN: u32 = 12;

/// A short-lived key is retired after this many changes. The creation of a key has races of its
/// own, and a shrunk run needs the whole chain.
const MAX_SHORT_CHAIN: u32 = 5;
/// One key in this many is not a chain, beginning with the first.
const KEYS_PER_OVERWRITTEN: u64 = 4;
/// The fraction of the operations that read a retired key, which a node may have lost since.
const REVISITS: f64 = 0.15;
/// How many of a register's last retired keys they choose from.
const REVISITED_KEYS: u64 = 5;

pub(super) struct UniqueValues {
    registers: [Register; 2],
    last_value: u64,
    /// The fraction of the writes that delete.
    deletes: f64,
    has_short_lived_keys: bool,
}

struct Register {
    key: u64,
    last_observed: Option<Value>,
    /// The value of the last change in progress, while consecutive changes go to one node.
    pending: Option<Value>,
    /// Whether a compare-and-set has failed since a value was last observed.
    is_outdated: bool,
    unknown_count: u32,
    change_count: u32,
}

impl Register {
    fn new(key: u64) -> Self {
        Self {
            key,
            last_observed: None,
            pending: None,
            is_outdated: false,
            unknown_count: 0,
            change_count: 0,
        }
    }

    fn is_chain(&self) -> bool {
        !self.key.is_multiple_of(KEYS_PER_OVERWRITTEN)
    }
}

impl UniqueValues {
    pub(super) fn new(deletes: f64) -> Self {
        Self {
            registers: [0, 1].map(Register::new),
            last_value: 0,
            deletes,
            has_short_lived_keys: false,
        }
    }

    pub(super) fn with_short_lived_keys(self, has_short_lived_keys: bool) -> Self {
        Self { has_short_lived_keys, ..self }
    }

    /// A change of the busier key, which succeeds if the earlier ones do.
    fn next_change(&mut self, thread: usize) -> OperationRequest {
        self.last_value += 1;
        let (register, new) = (&mut self.registers[1], Value::from(self.last_value));
        let from = register.pending.replace(new.clone()).or_else(|| register.last_observed.clone());
        let (f, argument) = match from {
            Some(from) => ("cas", Value::Vector(vec![from, new])),
            None => ("write", new),
        };
        OperationRequest::new(thread, f, Value::Vector(vec![register.key.into(), argument]))
    }
}

impl Generator for UniqueValues {
    fn next(&mut self, context: &mut Context<'_>) -> Next {
        let Some(thread) = context.free.pick(context.random) else { return Next::WhenFree };
        let wanted = context.free.wanted();
        if wanted == Some(Wanted::Writes) && !self.registers[1].is_outdated {
            return Next::Operation(self.next_change(thread));
        }
        self.registers[1].pending = None;
        // One key gets three operations in four, so that more of them conflict.
        let register = &self.registers[context.random.below(4).min(1) as usize];
        if register.key >= 2 && context.random.chance(REVISITS) {
            let age = 1 + context.random.below((register.key / 2).min(REVISITED_KEYS));
            let value = Value::Vector(vec![Value::from(register.key - 2 * age), Value::Nil]);
            return Next::Operation(OperationRequest::new(thread, "read", value));
        }
        let mut new_value = || {
            self.last_value += 1;
            Value::from(self.last_value)
        };
        let (f, argument) = match context.random.below(6) {
            0..3 => ("read", Value::Nil),
            _ if wanted == Some(Wanted::Reads) => ("read", Value::Nil),
            3 if !register.is_chain() && context.random.chance(self.deletes) => {
                ("delete", Value::Nil)
            }
            3 if !register.is_chain() || register.last_observed.is_none() => ("write", new_value()),
            _ => {
                let from = register.last_observed.clone().unwrap_or(Value::from(0_u64));
                ("cas", Value::Vector(vec![from, new_value()]))
            }
        };
        let value = Value::Vector(vec![Value::from(register.key), argument]);
        Next::Operation(OperationRequest::new(thread, f, value))
    }

    fn observe(&mut self, _: usize, operation: &Operation) {
        let Some([key, argument]) = operation.value.as_sequence() else { return };
        let is_current = |register: &&mut Register| Value::from(register.key) == *key;
        let Some(register) = self.registers.iter_mut().find(is_current) else { return };
        if operation.is_ok() || (operation.kind == OperationKind::Fail && operation.f == "cas") {
            register.is_outdated = !operation.is_ok();
        }
        register.change_count += u32::from(operation.is_ok() && operation.f != "read");
        match (operation.kind, argument.as_sequence()) {
            _ if self.has_short_lived_keys && register.change_count > MAX_SHORT_CHAIN => {
                *register = Register::new(register.key + 2);
            }
            (OperationKind::Ok, Some([_, to])) => register.last_observed = Some(to.clone()),
            (OperationKind::Ok, _) if argument.as_int().is_some() => {
                register.last_observed = Some(argument.clone());
            }
            (OperationKind::Info, _) if register.unknown_count == MAX_UNKNOWN => {
                *register = Register::new(register.key + 2);
            }
            (OperationKind::Info, _) => register.unknown_count += 1,
            _ => {}
        }
    }
}

#[cfg(test)]
mod tests {
    use glomers_node::{Random, Time};

    use super::*;
    use crate::generator::FreeThreads;

    #[test]
    fn a_chain_is_written_once_and_then_only_compared_and_set() {
        let (mut random, free) = (Random::derive(1, "workload"), FreeThreads::all(1));
        let mut context =
            Context { now: Time::ZERO, free: &free, processes: &[0], random: &mut random };
        let mut generator = UniqueValues::new(0.0);
        let (mut values, mut writes, mut swaps) = ([Value::Nil, Value::Nil], [0; 2], [0; 2]);
        for _ in 0..1200 {
            let Next::Operation(request) = generator.next(&mut context) else {
                panic!("a thread is free")
            };
            let Some([key, argument]) = request.value.as_sequence() else { panic!("no key") };
            let index = usize::from(*key == Value::from(1_u64));
            match argument.as_sequence() {
                Some([_, _]) if values[index].is_nil() => continue,
                Some([from, to]) => {
                    assert_eq!(*from, values[index]);
                    (values[index], swaps[index]) = (to.clone(), swaps[index] + 1);
                }
                _ if argument.is_nil() => continue,
                _ => (values[index], writes[index]) = (argument.clone(), writes[index] + 1),
            }
            let invocation = Operation::invoke(0, request.f.clone(), request.value.clone());
            generator.observe(0, &invocation.completed(OperationKind::Ok, request.value));
        }
        assert!(writes[0] > 20 && writes[1] == 1, "{writes:?}");
        assert!(swaps.iter().all(|count| *count > 50), "{swaps:?}");
    }
}
