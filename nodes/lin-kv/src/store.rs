//! The state machine: registers, and the changes that the log orders.

use std::collections::BTreeMap;

use glomers_node::{ErrorCode, Json, RawValue, RpcError};
use serde::{Deserialize, Serialize};

/// The registers. The same changes in the same order give the same store.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
#[serde(from = "Vec<(Json, Json)>", into = "Vec<(Json, Json)>")]
pub struct Store {
    registers: BTreeMap<Json, Json>,
}

/// A change that a client requests.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Change {
    /// Sets a register, whatever it holds.
    Write {
        /// The register.
        key: Json,
        /// The new value.
        value: Json,
    },
    /// Clears a register, whatever it holds.
    Delete {
        /// The register.
        key: Json,
    },
    /// Replaces one value with another.
    Cas {
        /// The register.
        key: Json,
        /// The expected value.
        from: Json,
        /// The new value.
        to: Json,
        /// Whether an empty register gets the new value rather than an error.
        creates: bool,
    },
}

/// The value that the register has after the operation, null if it has none, or why the operation
/// failed.
pub type Outcome = Result<Json, RpcError>;

impl Store {
    /// The value under a key.
    ///
    /// # Errors
    /// [`ErrorCode::KEY_DOES_NOT_EXIST`].
    pub fn read(&self, key: &Json) -> Outcome {
        self.registers.get(key).cloned().ok_or_else(|| {
            RpcError::new(ErrorCode::KEY_DOES_NOT_EXIST, format!("key {key} does not exist"))
        })
    }

    /// Makes a change.
    ///
    /// # Errors
    /// [`ErrorCode::KEY_DOES_NOT_EXIST`] or [`ErrorCode::PRECONDITION_FAILED`] from a
    /// compare-and-set. The store is then unchanged.
    pub fn apply(&mut self, change: &Change) -> Outcome {
        let (key, value) = match change {
            Change::Write { key, value } => (key, value),
            Change::Delete { key } => {
                self.registers.remove(key);
                return Ok(Json::new(RawValue::NULL.to_owned()));
            }
            Change::Cas { key, from, to, creates } => match self.read(key) {
                Ok(current) if current == *from => (key, to),
                Ok(current) => {
                    let text = format!("current value {current} of key {key} is not {from}");
                    return Err(RpcError::new(ErrorCode::PRECONDITION_FAILED, text));
                }
                Err(_) if *creates => (key, to),
                Err(missing) => return Err(missing),
            },
        };
        self.registers.insert(key.clone(), value.clone());
        Ok(value.clone())
    }
}

// Serialized as pairs: JSON object keys must be strings, but a register's key may be any JSON.
impl From<Vec<(Json, Json)>> for Store {
    fn from(registers: Vec<(Json, Json)>) -> Self {
        Self { registers: registers.into_iter().collect() }
    }
}

impl From<Store> for Vec<(Json, Json)> {
    fn from(store: Store) -> Self {
        store.registers.into_iter().collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn json(text: &str) -> Json {
        serde_json::from_str(text).unwrap()
    }

    fn cas(from: &str, to: &str, creates: bool) -> Change {
        Change::Cas { key: json("1"), from: json(from), to: json(to), creates }
    }

    #[test]
    fn cas_needs_the_old_value() {
        let mut store = Store::default();
        let mut code = |change| store.apply(&change).map_err(|error| error.code);
        assert_eq!(code(cas("1", "2", false)), Err(ErrorCode::KEY_DOES_NOT_EXIST));
        assert_eq!(code(cas("1", "2", true)), Ok(json("2")));
        assert_eq!(code(cas("1", "3", true)), Err(ErrorCode::PRECONDITION_FAILED));
        assert_eq!(code(cas("2", "3", false)), Ok(json("3")));
    }

    #[test]
    fn a_deleted_key_is_as_if_it_had_never_been_written() {
        let mut store = Store::default();
        let delete = Change::Delete { key: json("1") };
        for change in [&cas("1", "2", true), &delete, &delete] {
            store.apply(change).expect("nothing can be wrong with it");
        }
        let code = store.apply(&cas("2", "3", false)).map_err(|error| error.code);
        assert_eq!(code, Err(ErrorCode::KEY_DOES_NOT_EXIST));
    }

    #[test]
    fn keys_and_values_may_be_any_json() {
        let mut store = Store::default();
        let (key, value) = (json(r#"{"a": [1, 2]}"#), json("null"));
        store.apply(&Change::Write { key, value: value.clone() }).unwrap();
        let text = serde_json::to_string(&store).unwrap();
        let copy: Store = serde_json::from_str(&text).unwrap();
        assert_eq!(copy.read(&json(r#"{"a":[1,2]}"#)), Ok(value));
    }
}
