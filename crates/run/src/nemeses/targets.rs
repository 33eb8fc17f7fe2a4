//! Which nodes a fault affects. Each time, one of the kinds that an option allows is chosen at
//! random.

use glomers_check::Value;
use glomers_node::Random;
use glomers_plan::script::Fault;
use glomers_plan::settings::{Setting, Settings};
use glomers_protocol::NodeId;

use super::{Generated, Generator};

/// Some of the nodes.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Target {
    /// Any of them, at least one.
    Some,
    /// One.
    One,
    /// The largest group that is less than a third of the nodes. With up to three nodes it is
    /// empty, so another kind is chosen if the option allows one.
    MinorityThird,
    /// All but the smallest majority.
    Minority,
    /// The smallest majority.
    Majority,
    /// All.
    All,
}

impl Target {
    /// The option value of each kind, in declaration order.
    pub(super) const WORDS: &[&str] =
        &["some", "one", "minority-third", "minority", "majority", "all"];
    const ALL: [Self; 6] =
        [Self::Some, Self::One, Self::MinorityThird, Self::Minority, Self::Majority, Self::All];

    /// The kinds that a setting names.
    pub(super) fn of(settings: &Settings, setting: &Setting) -> Vec<Self> {
        let kinds = Self::WORDS.iter().zip(Self::ALL);
        let allowed = settings.words(setting);
        kinds.filter(|(word, _)| allowed.contains(word)).map(|(_, kind)| kind).collect()
    }

    /// Chooses a kind, and then the nodes, as indices in ascending order. The choices depend only
    /// on the number of nodes.
    pub(super) fn choose(
        kinds: &[Self],
        node_count: usize,
        random: &mut Random,
    ) -> (Self, Vec<usize>) {
        let kind = choose_effective(kinds, |kind| kind.selects_any(node_count), random);
        let mut indices: Vec<usize> = (0..node_count).collect();
        random.shuffle(&mut indices);
        indices.truncate(kind.size(node_count, random));
        indices.sort_unstable();
        (kind, indices)
    }

    /// A generator that chooses target nodes as `setting` allows, and applies `fault` to them.
    pub(super) fn generator(
        settings: &Settings,
        setting: &Setting,
        fault: impl Fn(Vec<NodeId>) -> Fault + 'static,
    ) -> Generator {
        let kinds = Self::of(settings, setting);
        Box::new(move |nodes, random| {
            let (kind, indices) = Self::choose(&kinds, nodes.len(), random);
            let affected = indices.into_iter().map(|index| nodes[index].clone()).collect();
            Generated { fault: fault(affected), request: kind.to_value() }
        })
    }

    /// Whether it selects at least one of `node_count` nodes.
    fn selects_any(self, node_count: usize) -> bool {
        match self {
            Self::MinorityThird => node_count > 3,
            Self::Minority => node_count > 1,
            Self::Some | Self::One | Self::Majority | Self::All => node_count > 0,
        }
    }

    fn size(self, node_count: usize, random: &mut Random) -> usize {
        match self {
            _ if node_count == 0 => 0,
            Self::Some => 1 + random.below(node_count as u64) as usize,
            Self::One => 1,
            Self::MinorityThird => (node_count - 1) / 3,
            Self::Minority => node_count / 2,
            Self::Majority => node_count / 2 + 1,
            Self::All => node_count,
        }
    }

    /// The value for the history. `Some` is nil.
    pub(super) fn to_value(self) -> Value {
        if self == Self::Some { Value::Nil } else { Value::keyword(Self::WORDS[self as usize]) }
    }
}

/// Chooses one of `kinds`, preferring those that affect at least one node in a cluster of this
/// size.
pub(super) fn choose_effective<K: Copy>(
    kinds: &[K],
    selects_any: impl Fn(&K) -> bool,
    random: &mut Random,
) -> K {
    let effective: Vec<K> = kinds.iter().copied().filter(selects_any).collect();
    let chosen = random.choose(if effective.is_empty() { kinds } else { &effective });
    *chosen.expect("an option lists at least one kind")
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    fn sizes(kind: Target, node_count: usize) -> BTreeSet<usize> {
        let mut random = Random::derive(1, "targets");
        (0..200).map(|_| Target::choose(&[kind], node_count, &mut random).1.len()).collect()
    }

    #[test]
    fn a_kind_selects_as_many_nodes_as_its_name_says() {
        for (node_count, third, minority, majority) in
            [(1, 0, 0, 1), (3, 0, 1, 2), (5, 1, 2, 3), (7, 2, 3, 4)]
        {
            assert_eq!(sizes(Target::One, node_count), BTreeSet::from([1]));
            assert_eq!(sizes(Target::MinorityThird, node_count), BTreeSet::from([third]));
            assert_eq!(sizes(Target::Minority, node_count), BTreeSet::from([minority]));
            assert_eq!(sizes(Target::Majority, node_count), BTreeSet::from([majority]));
            assert_eq!(sizes(Target::All, node_count), BTreeSet::from([node_count]));
            assert_eq!(sizes(Target::Some, node_count), (1..=node_count).collect());
        }
    }

    #[test]
    fn a_fault_in_a_small_cluster_affects_at_least_one_node() {
        let mut random = Random::derive(3, "targets");
        for node_count in 1..4 {
            let is_affected =
                |_| !Target::choose(&Target::ALL, node_count, &mut random).1.is_empty();
            assert!((0..200).all(is_affected), "{node_count} nodes");
        }
    }

    #[test]
    fn every_node_is_eventually_selected() {
        let mut random = Random::derive(2, "targets");
        let affected: BTreeSet<usize> =
            (0..100).flat_map(|_| Target::choose(&[Target::One], 5, &mut random).1).collect();
        assert_eq!(affected, (0..5).collect());
    }

    #[test]
    fn words_and_kinds_have_the_same_order() {
        let words: Vec<String> =
            Target::ALL[1..].iter().map(|kind| kind.to_value().to_string()).collect();
        assert_eq!(
            words,
            Target::WORDS[1..].iter().map(|word| format!(":{word}")).collect::<Vec<_>>()
        );
        assert_eq!(Target::Some.to_value(), Value::Nil);
    }
}
