//! One-way: some nodes can't receive from the others, or can't send to them, while the other
//! direction works.

use glomers_check::Value;
use glomers_node::Random;
use glomers_plan::script::{BadLinks, Fault};
use glomers_plan::settings::{Setting, SettingKind};
use glomers_protocol::NodeId;

use super::targets::Target;
use super::{Definition, Generated};

pub(crate) const DEFINITION: Definition = Definition {
    name: "one-way",
    doc: "stops some nodes from receiving from the others, or from sending to them",
    explanation: "\
Each time, some nodes and a direction are chosen at random. Deaf nodes can send to the others but
not receive from them; mute nodes can receive from the others but not send to them. Links within
each group still work.

It finds nodes that assume that links work in both directions: a leader that keeps sending
heartbeats but receives no replies, or a follower that starts one election after another.",
    settings: &[&NODES],
    build: Some(|settings| {
        let kinds = Target::of(settings, &NODES);
        Box::new(move |nodes, random| {
            let (kind, direction, cut) = choose(&kinds, nodes, random);
            let request = Value::Vector(vec![kind.to_value(), Value::keyword(direction)]);
            Generated { fault: Fault::Cut(cut), request }
        })
    }),
};

const NODES: Setting = Setting {
    name: "nemesis-one-way-nodes",
    doc: "How many nodes become deaf or mute: one of these is chosen each time; `some` means any \
        number",
    default: "one,minority-third,minority,majority",
    kind: SettingKind::Words(Target::WORDS),
};

fn choose(
    kinds: &[Target],
    nodes: &[NodeId],
    random: &mut Random,
) -> (Target, &'static str, BadLinks) {
    let (kind, indices) = Target::choose(kinds, nodes.len(), random);
    let affected: Vec<NodeId> = indices.into_iter().map(|index| nodes[index].clone()).collect();
    let rest: Vec<NodeId> = nodes.iter().filter(|node| !affected.contains(node)).cloned().collect();
    let mut cut = BadLinks::default();
    let direction = if random.chance(0.5) {
        cut.add_all(&rest, &affected);
        "deaf"
    } else {
        cut.add_all(&affected, &rest);
        "mute"
    };
    (kind, direction, cut)
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use glomers_plan::numbered_nodes;

    use super::*;

    #[test]
    fn links_are_cut_in_one_direction_only_and_in_either() {
        let mut random = Random::derive(1, "nemesis one-way");
        let mut directions = BTreeSet::new();
        for _ in 0..50 {
            let (_, direction, cut) = choose(&[Target::Minority], &numbered_nodes(5), &mut random);
            let pairs: BTreeSet<(NodeId, NodeId)> = cut.pairs().collect();
            assert_eq!(pairs.len(), 6);
            assert!(pairs.iter().all(|(src, dest)| !pairs.contains(&(dest.clone(), src.clone()))));
            let silenced: BTreeSet<&NodeId> = pairs.iter().map(|(src, _)| src).collect();
            assert_eq!(silenced.len(), if direction == "mute" { 2 } else { 3 });
            directions.insert(direction);
        }
        assert_eq!(directions.len(), 2);
    }
}
