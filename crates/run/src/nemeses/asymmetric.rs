//! Asymmetric: many links work in one direction only.

use glomers_check::Value;
use glomers_node::Random;
use glomers_plan::script::links::all_links;
use glomers_plan::script::{BadLinks, Fault};
use glomers_plan::settings::{Setting, SettingKind};
use glomers_protocol::NodeId;

use super::{Definition, Generated};

pub(crate) const DEFINITION: Definition = Definition {
    name: "asymmetric",
    doc: "cuts random links in one direction only: A can send to B, but B cannot send to A",
    explanation: "\
Each time, some pairs of nodes are chosen at random, and the link between each pair is cut in one
direction. No link is cut in both directions. Every node may see a different network: reachability
is neither symmetric nor transitive.

It finds protocols that assume that a reply can take the request's path back, and failure detectors
that suspect nodes that are alive but can't reach them.",
    settings: &[&LINKS],
    build: Some(|settings| {
        let share = settings.fraction(&LINKS);
        Box::new(move |nodes, random| {
            let cut = choose(share, nodes, random);
            Generated { fault: Fault::Cut(cut), request: Value::record([("links", share)]) }
        })
    }),
};

const LINKS: Setting = Setting {
    name: "nemesis-asymmetric-links",
    doc: "The fraction of node pairs whose link is cut in one direction",
    default: "0.5",
    kind: SettingKind::Fraction,
};

/// Chooses the links to cut: at least one, if there are links and `share` is above zero.
fn choose(share: f64, nodes: &[NodeId], random: &mut Random) -> BadLinks {
    let mut cut = BadLinks::default();
    for (index, first) in nodes.iter().enumerate() {
        for second in &nodes[index + 1..] {
            // Make both choices for every pair, so that changing the share only adds or removes
            // links and keeps their directions.
            let (is_cut, is_forwards) = (random.chance(share), random.chance(0.5));
            if is_cut {
                let (src, dest) = if is_forwards { (first, second) } else { (second, first) };
                cut.add(src, dest);
            }
        }
    }
    if let (true, Some((src, dest))) =
        (cut.is_empty() && share > 0.0, random.choose(&all_links(nodes)))
    {
        cut.add(src, dest);
    }
    cut
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use glomers_plan::numbered_nodes;

    use super::*;

    fn pairs(share: f64) -> BTreeSet<(NodeId, NodeId)> {
        choose(share, &numbered_nodes(20), &mut Random::derive(4, "nemesis asymmetric"))
            .pairs()
            .collect()
    }

    #[test]
    fn about_the_share_of_the_pairs_is_cut_and_none_both_ways() {
        let cut = pairs(0.5);
        assert!((70..120).contains(&cut.len()), "{} of 190", cut.len());
        assert!(cut.iter().all(|(src, dest)| !cut.contains(&(dest.clone(), src.clone()))));
        assert_eq!(pairs(1.0).len(), 190);
        assert_eq!(pairs(0.0).len(), 0);
    }

    #[test]
    fn in_a_small_cluster_at_least_one_link_is_cut() {
        let mut random = Random::derive(5, "nemesis asymmetric");
        for _ in 0..50 {
            assert_eq!(choose(0.1, &numbered_nodes(2), &mut random).pairs().count(), 1);
            assert_eq!(choose(0.1, &numbered_nodes(1), &mut random).pairs().count(), 0);
        }
    }

    #[test]
    fn a_smaller_share_cuts_some_of_the_same_links() {
        let (few, many) = (pairs(0.2), pairs(0.7));
        assert!(few.is_subset(&many));
    }
}
