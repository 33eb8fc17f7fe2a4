//! Partition: some nodes can't reach some others for a while. Services and clients are never cut
//! off.

use glomers_check::Value;
use glomers_node::Random;
use glomers_plan::script::{BadLinks, Fault};
use glomers_plan::settings::{Setting, SettingKind};
use glomers_protocol::NodeId;

use super::targets::choose_effective;
use super::{Definition, Generated};

pub(crate) const DEFINITION: Definition = Definition {
    name: "partition",
    doc: "splits the nodes into groups that can't reach each other",
    explanation: "\
Each time, one of four kinds is chosen at random: one node against the others (one), fewer than a
third of the nodes against the rest (minority-third), a majority against a minority (majority), or a
ring in which every node reaches a different majority (majorities-ring). A message is lost if its
link is cut when it is due to arrive. Clients and services are never cut off. With three nodes or
fewer, some kinds cut no link; they are chosen only if the option allows no other.

It finds nodes that wait forever for a reply, act without a majority, or never resend lost
messages.",
    settings: &[&KINDS],
    build: Some(|settings| {
        let allowed = settings.words(&KINDS);
        let kinds: Vec<Kind> =
            Kind::ALL.into_iter().filter(|kind| allowed.contains(&kind.name())).collect();
        Box::new(move |nodes, random| {
            let kind = choose_effective(&kinds, |kind| kind.cuts(nodes.len()), random);
            let cut = kind.choose(nodes, random);
            Generated { fault: Fault::Cut(cut), request: Value::keyword(kind.name()) }
        })
    }),
};

const KINDS: Setting = Setting {
    name: "nemesis-partition-kinds",
    doc: "The kinds of partition to choose from",
    default: "one,minority-third,majority,majorities-ring",
    kind: SettingKind::Words(Kind::WORDS),
};

/// The shape of a partition.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Kind {
    /// One node from all others.
    One,
    /// Fewer than a third of the nodes from the rest.
    MinorityThird,
    /// The nodes in two parts, one of them a majority.
    Majority,
    /// Every node still reaches a majority, and no two reach the same one.
    MajoritiesRing,
}

impl Kind {
    /// The option value of each kind, in declaration order.
    const WORDS: &[&str] = &["one", "minority-third", "majority", "majorities-ring"];
    const ALL: [Self; 4] = [Self::One, Self::MinorityThird, Self::Majority, Self::MajoritiesRing];

    fn name(self) -> &'static str {
        Self::WORDS[self as usize]
    }

    /// Whether it cuts any link between that many nodes.
    fn cuts(self, node_count: usize) -> bool {
        match self {
            Self::One => node_count > 1,
            Self::Majority => node_count > 2,
            Self::MinorityThird | Self::MajoritiesRing => node_count > 3,
        }
    }

    fn choose(self, nodes: &[NodeId], random: &mut Random) -> BadLinks {
        let mut nodes = nodes.to_vec();
        random.shuffle(&mut nodes);
        let count = nodes.len();
        let size = match self {
            Self::One => 1.min(count),
            Self::MinorityThird => count.saturating_sub(1) / 3,
            Self::Majority => count.saturating_sub(1) / 2,
            Self::MajoritiesRing => return ring(&nodes),
        };
        let (few, rest) = nodes.split_at(size);
        BadLinks::between(few, rest)
    }
}

/// Arranges the nodes in a ring. Each reaches only its nearest neighbors, enough to form a majority
/// with them.
fn ring(nodes: &[NodeId]) -> BadLinks {
    let count = nodes.len();
    let reach = (count / 2).div_ceil(2);
    let distance = |from: usize, to: usize| from.abs_diff(to).min(count - from.abs_diff(to));
    let mut cut = BadLinks::default();
    for here in 0..count {
        for there in (0..count).filter(|there| distance(here, *there) > reach) {
            cut.add(&nodes[there], &nodes[here]);
        }
    }
    cut
}

#[cfg(test)]
mod tests {
    use std::collections::{BTreeMap, BTreeSet};

    use glomers_plan::numbered_nodes;
    use glomers_plan::settings::Settings;

    use super::*;

    /// For each node, the nodes that can't reach it.
    fn chosen(kind: Kind, node_count: usize, seed: u64) -> BTreeMap<NodeId, BTreeSet<NodeId>> {
        let cut = kind
            .choose(&numbered_nodes(node_count), &mut Random::derive(seed, "nemesis partition"));
        let mut deaf: BTreeMap<NodeId, BTreeSet<NodeId>> = BTreeMap::new();
        for (src, dest) in cut.pairs() {
            deaf.entry(dest).or_default().insert(src);
        }
        deaf
    }

    #[test]
    fn every_partition_cuts_both_ways() {
        for kind in Kind::ALL {
            for (node_count, seed) in (1..12).zip(0..) {
                let deaf = chosen(kind, node_count, seed);
                for (dest, sources) in &deaf {
                    for src in sources {
                        assert!(
                            deaf[src].contains(dest),
                            "{kind:?} with {node_count} nodes cuts {src} -> {dest} one way only"
                        );
                    }
                }
            }
        }
    }

    #[test]
    fn the_small_side_has_the_size_that_its_name_says() {
        let smaller = |kind| {
            let deaf = chosen(kind, 7, 3);
            deaf.values().map(BTreeSet::len).min().expect("seven nodes can be cut")
        };
        assert_eq!(smaller(Kind::One), 1);
        assert_eq!(smaller(Kind::MinorityThird), 2);
        assert_eq!(smaller(Kind::Majority), 3);
    }

    #[test]
    fn in_a_ring_every_node_reaches_a_different_majority() {
        for node_count in 5..12 {
            let deaf = chosen(Kind::MajoritiesRing, node_count, 1);
            let mut heard = BTreeSet::new();
            for sources in deaf.values() {
                let hears = node_count - sources.len();
                assert!(hears > node_count / 2, "{hears} of {node_count}");
                heard.insert(sources);
            }
            assert_eq!(heard.len(), node_count);
        }
    }

    #[test]
    fn cuts_predicts_whether_a_kind_cuts_a_link() {
        for kind in Kind::ALL {
            for node_count in 1..9 {
                let cuts = !chosen(kind, node_count, 2).is_empty();
                assert_eq!(kind.cuts(node_count), cuts, "{kind:?} with {node_count} nodes");
            }
        }
    }

    #[test]
    fn every_partition_of_three_nodes_cuts_a_link() {
        let mut choose = DEFINITION.build.expect("it is random")(&Settings::default());
        let mut random = Random::derive(1, "nemesis partition");
        for _ in 0..200 {
            let Fault::Cut(links) = choose(&numbered_nodes(3), &mut random).fault else {
                panic!("it cuts links")
            };
            assert!(links.pairs().next().is_some());
        }
    }

    #[test]
    fn a_single_node_has_no_link_to_cut() {
        for kind in Kind::ALL {
            assert!(chosen(kind, 1, 0).is_empty());
        }
    }
}
