//! The links that a fault affects.

use std::collections::{BTreeMap, BTreeSet};

use glomers_check::Value;
use glomers_protocol::NodeId;
use glomers_world::Links;

/// Faulty directed links, as the set of senders for each receiver.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct BadLinks {
    sources: BTreeMap<NodeId, BTreeSet<NodeId>>,
}

impl BadLinks {
    pub fn add(&mut self, src: &NodeId, dest: &NodeId) {
        self.sources.entry(dest.clone()).or_default().insert(src.clone());
    }

    /// Adds every link from a node in `sources` to one in `dests`.
    pub fn add_all(&mut self, sources: &[NodeId], dests: &[NodeId]) {
        for dest in dests {
            sources.iter().filter(|src| *src != dest).for_each(|src| self.add(src, dest));
        }
    }

    /// Every link between the two groups, in both directions.
    pub fn between(one: &[NodeId], other: &[NodeId]) -> Self {
        let mut links = Self::default();
        links.add_all(one, other);
        links.add_all(other, one);
        links
    }

    /// Removes all links of a node.
    pub(crate) fn leave_out(&mut self, node: &NodeId) {
        self.sources.remove(node);
        for sources in self.sources.values_mut() {
            sources.remove(node);
        }
        self.sources.retain(|_, sources| !sources.is_empty());
    }

    /// The senders and the receivers.
    pub(super) fn hosts(&self) -> BTreeSet<&NodeId> {
        self.sources.keys().chain(self.sources.values().flatten()).collect()
    }

    /// Lets `replace` change both ends of each link.
    pub(super) fn replace_hosts(&mut self, replace: &dyn Fn(&mut NodeId)) {
        for (mut src, mut dest) in std::mem::take(self).pairs() {
            replace(&mut src);
            replace(&mut dest);
            self.add(&src, &dest);
        }
    }

    pub fn is_empty(&self) -> bool {
        self.sources.is_empty()
    }

    /// The pairs of sender and receiver.
    pub fn pairs(&self) -> impl Iterator<Item = (NodeId, NodeId)> {
        self.sources
            .iter()
            .flat_map(|(dest, sources)| sources.iter().map(|src| (src.clone(), dest.clone())))
    }

    pub fn to_links(&self) -> Links {
        Links::directed(self.pairs())
    }

    /// The links as a value for the history: a vector of `word` and a map from each receiver to the
    /// set of its senders.
    pub fn to_value(&self, word: &'static str) -> Value {
        let entry = |(dest, sources): (&NodeId, &BTreeSet<NodeId>)| {
            let sources = sources.iter().map(|src| Value::from(src.as_str())).collect();
            (Value::from(dest.as_str()), Value::Set(sources))
        };
        Value::Vector(vec![
            Value::keyword(word),
            Value::Map(self.sources.iter().map(entry).collect()),
        ])
    }

    /// The inverse of [`to_value`](Self::to_value).
    pub fn from_value(value: &Value) -> Option<Self> {
        let mut links = Self::default();
        for (dest, sources) in value.as_sequence()?.get(1)?.as_map()? {
            links.add_all(&node_ids(sources)?, &[NodeId::from(dest.as_str()?)]);
        }
        Some(links)
    }

    /// Groups the senders that have the same receivers. Returns each group with its receivers.
    pub(super) fn by_sender(&self) -> Vec<(Vec<NodeId>, Vec<NodeId>)> {
        let mut dests_by_src: BTreeMap<NodeId, Vec<NodeId>> = BTreeMap::new();
        for (src, dest) in self.pairs() {
            dests_by_src.entry(src).or_default().push(dest);
        }
        let mut groups: Vec<(Vec<NodeId>, Vec<NodeId>)> = Vec::new();
        for (src, dests) in dests_by_src {
            match groups.iter_mut().find(|(_, shared)| *shared == dests) {
                Some((sources, _)) => sources.push(src),
                None => groups.push((vec![src], dests)),
            }
        }
        groups
    }

    /// The two groups that are cut off from each other, if these links are all the links between
    /// two groups.
    pub(super) fn groups(&self) -> Option<(Vec<NodeId>, Vec<NodeId>)> {
        match &self.by_sender()[..] {
            [(one, from_one), (other, from_other)] if one == from_other && other == from_one => {
                let (few, many) =
                    if one.len() <= other.len() { (one, other) } else { (other, one) };
                Some((few.clone(), many.clone()))
            }
            _ => None,
        }
    }
}

/// Every link between two nodes, each direction separately.
pub fn all_links(nodes: &[NodeId]) -> Vec<(NodeId, NodeId)> {
    let pairs = nodes.iter().flat_map(|src| nodes.iter().map(move |dest| (src, dest)));
    pairs.filter(|(src, dest)| src != dest).map(|(src, dest)| (src.clone(), dest.clone())).collect()
}

/// The nodes in a set of names from the history.
pub fn node_ids(names: &Value) -> Option<Vec<NodeId>> {
    names.as_elements()?.iter().map(|name| name.as_str().map(NodeId::from)).collect()
}
