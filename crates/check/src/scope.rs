//! The functions and keys that a checker covers. It must not skip or merge others.

use crate::{Name, Operation, Value};

/// Finds the first operation that a checker would skip, or attribute to the wrong object.
#[derive(Debug)]
pub(crate) struct Scope {
    checker: &'static str,
    /// The functions that it knows. Empty if it accepts any, or refuses others itself.
    functions: &'static [&'static str],
    /// Whether it treats all operations as those of one object.
    is_single: bool,
    key: Option<Value>,
}

/// An operation that a checker does not cover.
#[derive(Debug, thiserror::Error)]
pub(crate) enum Uncovered {
    #[error(
        "Operation {index} is {function}, but {checker} supports only {}. If it is one of these \
         under another name, add --functions {function}=NAME.",
        .known.join(", ")
    )]
    Function { index: u64, function: Name, checker: &'static str, known: &'static [&'static str] },
    #[error(
        "Operation {index} has key {}, and an earlier one has key {}, but {checker} would treat \
         them as one object. Add --checker {checker} to check each key, or --fields ignore=key \
         if the keys do not name objects.",
        .keys.1,
        .keys.0
    )]
    Key { index: u64, keys: Box<(Value, Value)>, checker: &'static str },
}

impl Scope {
    pub(crate) fn new(
        checker: &'static str,
        functions: &'static [&'static str],
        is_single: bool,
    ) -> Self {
        Self { checker, functions, is_single, key: None }
    }

    pub(crate) fn observe(&mut self, operation: &Operation) -> Result<(), Uncovered> {
        let Self { checker, functions: known, .. } = *self;
        let index = operation.index;
        if !operation.is_client() {
            return Ok(());
        }
        if !known.is_empty() && !known.contains(&&*operation.f) {
            return Err(Uncovered::Function {
                index,
                function: operation.f.clone(),
                checker,
                known,
            });
        }
        if self.is_single
            && let Some(key) = operation.get("key").filter(|key| !key.is_nil())
            && let first = self.key.get_or_insert_with(|| key.clone())
            && first != key
        {
            return Err(Uncovered::Key {
                index,
                keys: Box::new((first.clone(), key.clone())),
                checker,
            });
        }
        Ok(())
    }
}
