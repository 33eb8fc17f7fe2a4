//! Goals: the nodes' assertions that must hold in at least one run of a sweep.

use std::collections::BTreeMap;
use std::collections::btree_map::Entry;

use glomers_world::Properties;
use serde::{Deserialize, Serialize};

/// The description of each goal, and whether a run has reached it.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(transparent)]
pub struct Goals {
    is_seen: BTreeMap<String, bool>,
}

impl Goals {
    /// The goals of one run.
    pub fn of(properties: &Properties) -> Self {
        let goals = properties.by_message().iter().filter(|(_, property)| property.must_be_seen);
        let is_seen = goals.map(|(message, property)| {
            (format!("{} \"{message}\" at {}", property.kind, property.place), property.is_seen)
        });
        Self { is_seen: is_seen.collect() }
    }

    /// Whether there are none.
    pub fn is_empty(&self) -> bool {
        self.is_seen.is_empty()
    }

    /// How many there are.
    pub fn len(&self) -> usize {
        self.is_seen.len()
    }

    /// The goals that no run has reached.
    pub fn not_seen(&self) -> impl Iterator<Item = &str> {
        self.is_seen.iter().filter(|(_, is_seen)| !**is_seen).map(|(goal, _)| goal.as_str())
    }

    /// Merges in the goals of a run, and strips the redundant ones from `run`.
    pub(super) fn keep_new(&mut self, run: &mut Self) {
        run.is_seen.retain(|goal, is_seen| match self.is_seen.entry(goal.clone()) {
            Entry::Vacant(entry) => {
                entry.insert(*is_seen);
                true
            }
            Entry::Occupied(mut entry) => *is_seen && !entry.insert(true),
        });
    }
}
