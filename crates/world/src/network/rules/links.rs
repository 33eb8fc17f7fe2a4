//! The links that a rule affects.

use std::fmt;

use glomers_node::NodeId;
use glomers_protocol::text::list;
use rustc_hash::FxHashSet;

use super::Packet;

/// Descriptions list at most this many nodes or links, and count larger groups.
const MAX_LISTED: usize = 6;

/// Directed links between nodes. Links to clients and services are never included.
///
/// Displays as a short phrase that can end a sentence: `from n1 to n0 and n2`, `to and from n1`,
/// `on 150 links among 25 nodes`.
#[derive(Debug, Clone, Default)]
pub struct Links {
    pairs: FxHashSet<(NodeId, NodeId)>,
    shape: Shape,
}

/// The pattern that the links form.
#[derive(Debug, Clone, Default)]
enum Shape {
    #[default]
    Empty,
    /// All links between two groups, in both directions. The smaller group comes first.
    Split(Vec<NodeId>, Vec<NodeId>),
    /// All links from one group to another.
    OneWay(Vec<NodeId>, Vec<NodeId>),
    /// All links of these nodes.
    Around(Vec<NodeId>),
    /// No pattern; the text is a noun phrase for the links.
    Scattered(String),
}

impl Links {
    /// The links with these pairs of sender and receiver. List a link twice to include both
    /// directions.
    pub fn directed(pairs: impl IntoIterator<Item = (NodeId, NodeId)>) -> Self {
        let mut ordered: Vec<(NodeId, NodeId)> = pairs.into_iter().collect();
        ordered.sort();
        ordered.dedup();
        let shape = Shape::detect(&ordered);
        Self { pairs: ordered.into_iter().collect(), shape }
    }

    /// All links between different groups, in both directions.
    pub fn between(groups: &[Vec<NodeId>]) -> Self {
        let mut pairs = Vec::new();
        for (index, group) in groups.iter().enumerate() {
            for other in groups[..index].iter().chain(&groups[index + 1..]).flatten() {
                pairs.extend(group.iter().map(|node| (node.clone(), other.clone())));
            }
        }
        Self::directed(pairs)
    }

    /// All links to and from `nodes`, in a cluster that consists of `cluster`.
    pub fn around(nodes: &[NodeId], cluster: &[NodeId]) -> Self {
        let mut pairs = FxHashSet::default();
        for node in nodes {
            for other in cluster.iter().filter(|other| *other != node) {
                pairs.insert((node.clone(), other.clone()));
                pairs.insert((other.clone(), node.clone()));
            }
        }
        let shape = if pairs.is_empty() { Shape::Empty } else { Shape::Around(nodes.to_vec()) };
        Self { pairs, shape }
    }

    /// Whether there are no links.
    pub fn is_empty(&self) -> bool {
        self.pairs.is_empty()
    }

    /// Whether the packet travels on one of the links.
    pub fn contain(&self, packet: &Packet<'_>) -> bool {
        packet.is_between_nodes() && self.pairs.contains(&(packet.src.clone(), packet.dest.clone()))
    }

    /// A clause that says that these links are cut.
    pub(super) fn describe_cut(&self) -> String {
        match &self.shape {
            Shape::Empty => "no link is cut".to_owned(),
            Shape::Split(few, many) => {
                let verb = if few.len() == 1 { "is" } else { "are" };
                format!("{} {verb} cut off from {}", names(few), others(many))
            }
            Shape::OneWay(from, to) => format!("{} cannot send to {}", names(from), others(to)),
            Shape::Around(nodes) => format!("all links of {} are cut", names(nodes)),
            Shape::Scattered(links) => format!("{links} are cut"),
        }
    }
}

impl fmt::Display for Links {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str(&match &self.shape {
            Shape::Empty => "on no link".to_owned(),
            Shape::Split(few, many) => format!("from {} to {}, and back", names(few), others(many)),
            Shape::OneWay(from, to) => format!("from {} to {}", names(from), others(to)),
            Shape::Around(nodes) => format!("to and from {}", names(nodes)),
            Shape::Scattered(links) => format!("on {links}"),
        })
    }
}

impl Shape {
    /// `pairs` is sorted, and has no duplicates.
    fn detect(pairs: &[(NodeId, NodeId)]) -> Self {
        let has =
            |src: &NodeId, dest: &NodeId| pairs.binary_search(&(src.clone(), dest.clone())).is_ok();
        let by_sender: Vec<_> = pairs.chunk_by(|left, right| left.0 == right.0).collect();
        let Some(first) = by_sender.first() else { return Self::Empty };
        // If the links form a pattern, the receivers of any one sender are one of its groups.
        let receivers: Vec<NodeId> = first.iter().map(|(_, dest)| dest.clone()).collect();
        let mut senders: Vec<NodeId> = by_sender.iter().map(|links| links[0].0.clone()).collect();
        senders.retain(|sender| !receivers.contains(sender));
        let all_links = |from: &[NodeId], to: &[NodeId]| {
            from.iter().all(|src| to.iter().all(|dest| has(src, dest)))
        };
        if all_links(&senders, &receivers) {
            let one_way_count = senders.len() * receivers.len();
            if pairs.len() == one_way_count {
                return Self::OneWay(senders, receivers);
            }
            if pairs.len() == 2 * one_way_count && all_links(&receivers, &senders) {
                return if senders.len() <= receivers.len() {
                    Self::Split(senders, receivers)
                } else {
                    Self::Split(receivers, senders)
                };
            }
        }
        let mut links = Vec::new();
        for (src, dest) in pairs {
            if !has(dest, src) {
                links.push(format!("{src}→{dest}"));
            } else if src.counted() <= dest.counted() {
                links.push(format!("{src}–{dest}"));
            }
        }
        Self::Scattered(if links.len() <= MAX_LISTED {
            format!("the links {}", list(links, MAX_LISTED))
        } else {
            let nodes: FxHashSet<&NodeId> =
                pairs.iter().flat_map(|(src, dest)| [src, dest]).collect();
            format!("{} links among {} nodes", links.len(), nodes.len())
        })
    }
}

/// `n0 and n2`, or `n0, n2, n5 and 9 more`.
fn names(nodes: &[NodeId]) -> String {
    let mut names: Vec<_> = nodes.iter().map(NodeId::counted).collect();
    names.sort_unstable();
    let limit = if nodes.len() <= MAX_LISTED { MAX_LISTED } else { 3 };
    list(names.into_iter().map(|(_, _, name)| name), limit)
}

/// `n0 and n2`, or `24 other nodes`.
fn others(nodes: &[NodeId]) -> String {
    if nodes.len() <= MAX_LISTED { names(nodes) } else { format!("{} other nodes", nodes.len()) }
}
