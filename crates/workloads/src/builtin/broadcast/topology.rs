//! The topologies that a node may use or ignore.

use glomers_plan::settings::{Setting, SettingKind};
use glomers_protocol::NodeId;

pub(super) const TOPOLOGY_SETTING: Setting = Setting {
    name: "topology",
    doc: "The topology that is suggested to the nodes: grid, line, tree (tree2), tree3, \
        tree4 or total",
    default: "grid",
    kind: SettingKind::Word(&["grid", "line", "tree", "tree2", "tree3", "tree4", "total"]),
};

/// Every node with its neighbors, in the order of the nodes.
pub(super) fn neighbors(topology: &str, nodes: &[NodeId]) -> Vec<(NodeId, Vec<NodeId>)> {
    let count = nodes.len();
    let named =
        |indices: Vec<usize>| indices.into_iter().map(|index| nodes[index].clone()).collect();
    let of = |index: usize| match topology {
        "line" => near(index, count),
        "tree" | "tree2" => tree(2, index, count),
        "tree3" => tree(3, index, count),
        "tree4" => tree(4, index, count),
        "total" => (0..count).filter(|other| *other != index).collect(),
        _ => grid(index, count),
    };
    (0..count).map(|index| (nodes[index].clone(), named(of(index)))).collect()
}

/// A line: the neighbors are the nodes before and after.
fn near(index: usize, count: usize) -> Vec<usize> {
    index.checked_sub(1).into_iter().chain(Some(index + 1).filter(|after| *after < count)).collect()
}

/// A grid of rows, as square as possible: the neighbors below, above, to the right and to the
/// left.
fn grid(index: usize, count: usize) -> Vec<usize> {
    let side = (1..).find(|side| side * side >= count).unwrap_or(1);
    let column = index % side;
    let below = Some(index + side);
    let above = index.checked_sub(side);
    let right = (column + 1 < side).then_some(index + 1);
    let left = (column > 0).then(|| index - 1);
    [below, above, right, left].into_iter().flatten().filter(|other| *other < count).collect()
}

/// A tree in which every node has this many children, filled row by row: the parent, then the
/// children.
fn tree(branches: usize, index: usize, count: usize) -> Vec<usize> {
    let parent = index.checked_sub(1).map(|before| before / branches);
    let children = (branches * index + 1)..=(branches * index + branches);
    parent.into_iter().chain(children.filter(|child| *child < count)).collect()
}

#[cfg(test)]
mod tests {
    use glomers_plan::numbered_nodes;

    use super::*;

    fn generated(topology: &str, count: usize) -> Vec<String> {
        let list = |nodes: &[NodeId]| {
            nodes.iter().map(|node| &node.as_str()[1..]).collect::<Vec<_>>().join(" ")
        };
        neighbors(topology, &numbered_nodes(count)).iter().map(|(_, nodes)| list(nodes)).collect()
    }

    #[test]
    fn each_topology_has_its_shape() {
        assert_eq!(generated("line", 4), ["1", "0 2", "1 3", "2"]);
        assert_eq!(generated("grid", 5), ["3 1", "4 2 0", "1", "0 4", "1 3"]);
        assert_eq!(generated("tree", 6), ["1 2", "0 3 4", "0 5", "1", "1", "2"]);
        assert_eq!(generated("tree3", 5), ["1 2 3", "0 4", "0", "0", "1"]);
        assert_eq!(generated("tree4", 6), ["1 2 3 4", "0 5", "0", "0", "0", "1"]);
        assert_eq!(generated("total", 3), ["1 2", "0 2", "0 1"]);
        assert_eq!(generated("line", 1), [""]);
    }

    #[test]
    fn neighbors_are_mutual_and_every_node_is_reachable() {
        let SettingKind::Word(names) = TOPOLOGY_SETTING.kind else {
            panic!("a topology is one word")
        };
        for name in names {
            for count in 1..30 {
                let nodes = numbered_nodes(count);
                let all = neighbors(name, &nodes);
                let of = |node: &NodeId| &all.iter().find(|(id, _)| id == node).expect("a node").1;
                assert!(
                    all.iter().all(|(id, near)| near.iter().all(|other| of(other).contains(id))),
                    "{name} {count}"
                );
                let mut reached = vec![nodes[0].clone()];
                let mut next = 0;
                while next < reached.len() {
                    let new: Vec<NodeId> = of(&reached[next])
                        .iter()
                        .filter(|node| !reached.contains(node))
                        .cloned()
                        .collect();
                    reached.extend(new);
                    next += 1;
                }
                assert_eq!(reached.len(), count, "{name} of {count}");
            }
        }
    }
}
