//! Compares the search with an enumeration of all cycles of small graphs.

use std::collections::BTreeSet;

use proptest::prelude::*;

use super::*;
use crate::txn::component::Edge;

const VERTICES: u32 = 5;

fn component(edges: &[Edge]) -> Option<Component> {
    Component::cut(vec![(0..VERTICES).collect()], edges.iter().copied(), VERTICES as usize).pop()
}

/// The kinds of all simple cycles, for every choice of relation on each edge.
fn every_kind(
    edges: &[Edge],
    path: &mut Vec<u32>,
    relations: &mut Vec<Relation>,
    kinds: &mut BTreeSet<CycleKind>,
) {
    let last = path[path.len() - 1];
    for edge in edges.iter().filter(|edge| edge.source == last) {
        relations.push(edge.relation);
        if edge.target == path[0] {
            kinds.extend(CycleKind::of(relations));
        } else if !path.contains(&edge.target) {
            path.push(edge.target);
            every_kind(edges, path, relations, kinds);
            path.pop();
        }
        relations.pop();
    }
}

/// The kinds that no other one implies.
fn most_severe(kinds: &BTreeSet<CycleKind>) -> BTreeSet<CycleKind> {
    let is_gravest =
        |kind: &&CycleKind| !kinds.iter().any(|other| other != *kind && other.implies(**kind));
    kinds.iter().filter(is_gravest).copied().collect()
}

fn tiny_graph() -> impl Strategy<Value = Vec<Edge>> {
    let edge = (0..VERTICES, 0..VERTICES, 0_usize..4).prop_filter_map(
        "an edge",
        |(one, other, relation)| {
            let relation = [
                Relation::WriteWrite,
                Relation::WriteRead,
                Relation::ReadWrite,
                Relation::RealTime,
            ][relation];
            // Time goes forwards.
            let (source, target) = if relation == Relation::RealTime {
                (one.min(other), one.max(other))
            } else {
                (one, other)
            };
            (source != target).then_some(Edge { source, target, relation })
        },
    );
    prop::collection::vec(edge, 0..11)
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(400))]

    #[test]
    fn the_search_finds_exactly_the_most_severe_kinds(edges in tiny_graph()) {
        let is_dominated = |edge: &Edge| {
            let is_written =
                |other: &Edge| matches!(other.relation, Relation::WriteWrite | Relation::WriteRead);
            let is_beside =
                |other: &&Edge| (other.source, other.target) == (edge.source, edge.target);
            edge.relation == Relation::ReadWrite && edges.iter().filter(is_beside).any(is_written)
        };
        let remaining: Vec<Edge> =
            edges.iter().filter(|edge| !is_dominated(edge)).copied().collect();
        let mut kinds = BTreeSet::new();
        for start in 0..VERTICES {
            every_kind(&remaining, &mut vec![start], &mut Vec::new(), &mut kinds);
        }
        let Some(component) = component(&edges) else { return Ok(()) };
        let cycles = search(&component.without_dominated(), &[Scope::Data, Scope::RealTime]);
        let found: BTreeSet<CycleKind> = cycles.iter().map(|cycle| cycle.kind).collect();
        let mut expected = most_severe(&kinds);
        if kinds.iter().any(|kind| kind.family <= Family::G1c) {
            // The documented exception: a more severe cycle may hide one of nonadjacent
            // anti-dependencies.
            expected.retain(|kind| kind.family <= Family::GSingle);
            prop_assert!(expected.is_subset(&found), "expected {:?}, found {:?}", expected, found);
            prop_assert!(found.is_subset(&kinds), "found {:?} among {:?}", found, kinds);
        } else {
            prop_assert_eq!(found, expected);
        }
        for cycle in cycles {
            let relations: Vec<Relation> = cycle.steps.iter().map(|step| step.1).collect();
            prop_assert_eq!(CycleKind::of(&relations), Some(cycle.kind));
        }
    }
}

#[test]
fn of_two_cycles_the_shorter_is_shown() {
    let edge = |source, target| Edge { source, target, relation: Relation::WriteWrite };
    let edges = [edge(0, 1), edge(1, 2), edge(2, 0), edge(2, 3), edge(3, 2)];
    let cycles =
        component(&edges).map(|component| search(&component, &[Scope::Data])).unwrap_or_default();
    assert_eq!(cycles.len(), 1);
    assert_eq!(cycles[0].steps, [(2, Relation::WriteWrite), (3, Relation::WriteWrite)]);
}
