//! Membership: nodes join and leave.

use glomers_check::Value;
use glomers_plan::script::Fault;
use glomers_protocol::NodeId;

use super::{Definition, Generated};

pub(crate) const DEFINITION: Definition = Definition {
    name: "membership",
    doc: "adds and removes nodes; the nodes must support membership changes",
    explanation: "\
Each time, either a new node joins or a member leaves, so the cluster's size stays within one of its
initial size. The next change starts when the previous one has finished. Clients talk only to
members, and some of them move to each new member.

A joining node starts under a new name. Its init message lists the members, but not the node itself.
Once it has replied, a member receives `add_member` with the new name, and replies `add_member_ok`
when the node is permanently a member. After an error, or 5 s without a reply, the next member is
asked.

A leaving node receives `remove_member` with its own name, and replies `remove_member_ok` when the
others no longer need it. It is then killed and never restarted. If it has not agreed within 10 s,
it is killed anyway, and the others are asked to remove it.

A node that is not a member replies to clients with error 40 (not-a-member).

It finds majorities that are computed from the initial members, new nodes that miss earlier data,
and data that is lost when its only replica leaves.",
    settings: &[],
    build: Some(|_| {
        let mut first_count = None;
        let mut newest = 0;
        Box::new(move |nodes, random| {
            let first_count = *first_count.get_or_insert(nodes.len());
            newest = nodes.iter().filter_map(number).chain([newest]).max().unwrap_or_default();
            // Always make both choices, so that the random stream advances the same way for either
            // outcome.
            let (is_even, leaving) = (random.chance(0.5), random.choose(nodes).cloned());
            let joins = match nodes.len() {
                0 | 1 => true,
                count if count == first_count => is_even,
                count => count < first_count,
            };
            let (fault, word, node) = match leaving.filter(|_| !joins) {
                Some(node) => (Fault::Leave(node.clone()), "leave", node),
                None => {
                    newest += 1;
                    let node = NodeId::from(format!("n{newest}"));
                    (Fault::Join(node.clone()), "join", node)
                }
            };
            Generated {
                fault,
                request: Value::Vector(vec![Value::keyword(word), Value::from(node.as_str())]),
            }
        })
    }),
};

/// The number in a name such as `n3`.
fn number(node: &NodeId) -> Option<u64> {
    node.as_str().strip_prefix('n')?.parse().ok()
}

#[cfg(test)]
mod tests {
    use glomers_node::Random;
    use glomers_plan::numbered_nodes;
    use glomers_plan::settings::Settings;

    use super::*;

    #[test]
    fn the_cluster_keeps_its_size_and_no_name_is_reused() {
        for count in [1, 2, 5] {
            let mut nodes = numbered_nodes(count);
            let mut names = nodes.clone();
            let mut choose = DEFINITION.build.expect("it is random")(&Settings::default());
            let mut random = Random::derive(1, "nemesis membership");
            for _ in 0..100 {
                match choose(&nodes, &mut random).fault {
                    Fault::Join(node) => {
                        assert!(!names.contains(&node), "{node} joins again");
                        names.push(node.clone());
                        nodes.push(node);
                    }
                    Fault::Leave(node) => nodes.retain(|other| *other != node),
                    other => panic!("{other}"),
                }
                assert!(!nodes.is_empty() && nodes.len().abs_diff(count) <= 1, "{nodes:?}");
            }
            assert!(!nodes.contains(&names[0]), "the first members leave too");
        }
    }
}
