//! The behavior of a run as a set of features, and an estimate of how many features are still
//! unseen.

use std::cell::RefCell;
use std::collections::BTreeSet;
use std::collections::hash_map::Entry;
use std::fmt;
use std::hash::{BuildHasher, Hash};
use std::rc::Rc;

use glomers_protocol::NodeId;
use glomers_protocol::internal::message_type;
use glomers_world::{Connection, ConnectionEvent, MessageEnd, MessageEvent, Side, World, services};
use rustc_hash::{FxBuildHasher, FxHashMap, FxHashSet};
use serde::{Deserialize, Serialize};

use crate::text::count;

/// The features of a run, as hashes. A feature is the types of three consecutive messages that one
/// node sent or received, regardless of node and time. A restart shows as the `init` between them.
/// The events of a node's TCP connections count as messages, except for the data, whose meaning is
/// unknown.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(transparent)]
pub struct Behavior {
    features: BTreeSet<u64>,
}

/// A handle on the features seen so far in a watched world.
#[derive(Debug, Clone, Default)]
pub struct BehaviorHandle(Rc<RefCell<Observer>>);

#[derive(Debug, Default)]
struct Observer {
    features: FxHashSet<u64>,
    /// The last two messages of each node, as hashes of direction and type.
    recent: FxHashMap<NodeId, [u64; 2]>,
}

impl Behavior {
    /// Watches a world from now on.
    pub fn watch(world: &mut World) -> BehaviorHandle {
        let handle = BehaviorHandle::default();
        let observer = Rc::clone(&handle.0);
        world.watch(move |event| observer.borrow_mut().observe(event));
        let observer = Rc::clone(&handle.0);
        world.watch_connections(move |_, connection, event| {
            observer.borrow_mut().observe_connection(connection, *event);
        });
        handle
    }

    /// How many features.
    pub fn len(&self) -> usize {
        self.features.len()
    }

    /// Whether nothing was seen.
    pub fn is_empty(&self) -> bool {
        self.features.is_empty()
    }
}

impl BehaviorHandle {
    /// Returns the features so far, and clears them.
    pub fn take(&self) -> Behavior {
        Behavior { features: self.0.borrow_mut().features.drain().collect() }
    }
}

impl Observer {
    fn observe(&mut self, event: &MessageEvent<'_>) {
        let node = match event.end {
            MessageEnd::Sent => event.src,
            MessageEnd::Delivered => event.dest,
        };
        if node.is_client() || services::find(node.as_str()).is_some() {
            return;
        }
        let Some(kind) = message_type(event.body) else { return };
        self.add(node, hash(&(event.end == MessageEnd::Sent, kind.as_bytes())));
    }

    fn observe_connection(&mut self, connection: &Connection, event: ConnectionEvent) {
        let (name, side) = match event {
            ConnectionEvent::Established => ("established", Side::Initiator),
            ConnectionEvent::Refused => ("refused", Side::Initiator),
            ConnectionEvent::Held { from } => ("held", from),
            ConnectionEvent::Released { from } => ("released", from),
            ConnectionEvent::Closed { from } => ("closed", from),
            ConnectionEvent::Reset { .. } => ("reset", Side::Initiator),
            ConnectionEvent::TimedOut { side } => ("timed out", side),
            _ => return,
        };
        self.add(connection.host(side), hash(&(name.as_bytes(), side == Side::Initiator)));
    }

    fn add(&mut self, node: &NodeId, kind: u64) {
        // Look up first, so that a node's name is cloned only once.
        let recent = match self.recent.get_mut(node) {
            Some(recent) => recent,
            None => self.recent.entry(node.clone()).or_default(),
        };
        self.features.insert(hash(&(recent[0], recent[1], kind)));
        *recent = [recent[1], kind];
    }
}

fn hash(value: &impl Hash) -> u64 {
    // 53 bits, which every JSON parser reads exactly.
    FxBuildHasher.hash_one(value) >> 11
}

/// How much of the nodes' behavior a sweep has seen.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Coverage {
    /// How many runs there were.
    pub runs: u64,
    /// How many different features they had.
    pub features: u64,
    /// How many of these only one run had.
    pub seen_once: u64,
    /// How many features were new in the last tenth of the runs.
    pub new_in_last_tenth: u64,
}

/// For each feature, the data that [`Coverage`] needs: its first seed, and whether only one run had
/// it.
#[derive(Debug, Clone, Default)]
pub(super) struct Features(FxHashMap<u64, Runs>);

#[derive(Debug, Clone, Copy)]
struct Runs {
    first_seed: u64,
    is_single: bool,
}

impl Features {
    /// Adds a run, and strips its redundant features: those that two earlier runs had, one of them
    /// with a lower seed.
    pub(super) fn keep_new(&mut self, seed: u64, run: &mut Behavior) {
        run.features.retain(|feature| match self.0.entry(*feature) {
            Entry::Vacant(entry) => {
                entry.insert(Runs { first_seed: seed, is_single: true });
                true
            }
            Entry::Occupied(mut entry) => {
                let runs = entry.get_mut();
                let is_new = seed < runs.first_seed || (runs.is_single && seed != runs.first_seed);
                if is_new {
                    *runs = Runs { first_seed: runs.first_seed.min(seed), is_single: false };
                }
                is_new
            }
        });
    }

    /// Coverage over `runs` runs; `last_tenth` is the first seed of the last tenth.
    pub(super) fn coverage(&self, runs: usize, last_tenth: u64) -> Coverage {
        let count = |is_counted: &dyn Fn(&Runs) -> bool| {
            self.0.values().filter(|runs| is_counted(runs)).count() as u64
        };
        Coverage {
            runs: runs as u64,
            features: self.0.len() as u64,
            seen_once: count(&|runs| runs.is_single),
            new_in_last_tenth: count(&|runs| runs.first_seed >= last_tenth),
        }
    }
}

impl Coverage {
    /// The expected number of runs until the next new feature, by the Good-Turing estimate ("The
    /// Population Frequencies of Species and the Estimation of Population Parameters", 1953): new
    /// features appear at the rate of those seen only once. `None` if no feature was seen only
    /// once; then the estimate is just "more runs than so far".
    pub fn runs_to_next_new(&self) -> Option<u64> {
        self.runs.checked_div(self.seen_once).map(|runs| runs.max(1))
    }
}

/// Whether more seeds are likely to show anything new.
impl fmt::Display for Coverage {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.runs_to_next_new() {
            Some(1) => writeln!(formatter, "Runs still show new behavior; try more seeds."),
            Some(runs) => {
                writeln!(formatter, "New behavior appears about once in {}.", count(runs, "seed"))
            }
            None => writeln!(formatter, "The last seeds showed no new pattern of messages."),
        }
    }
}
