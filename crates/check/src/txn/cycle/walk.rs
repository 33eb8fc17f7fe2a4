//! Shortest paths and cycles, by breadth-first search.

use crate::txn::graph::NO_VERTEX;

/// Calls the callback with each successor of a vertex.
type Step<'s> = dyn FnMut(u32, &mut dyn FnMut(u32)) + 's;

/// A breadth-first search that reuses its memory between runs.
pub(super) struct Walk {
    parents: Vec<u32>,
    met: Vec<u32>,
    round: u32,
    queue: Vec<u32>,
}

impl Walk {
    pub(super) fn new(vertex_count: usize) -> Self {
        Self {
            parents: vec![NO_VERTEX; vertex_count],
            met: vec![0; vertex_count],
            round: 0,
            queue: Vec::new(),
        }
    }

    /// The shortest cycle through `start`.
    pub(super) fn back_to(
        &mut self,
        start: u32,
        limit: usize,
        budget: &mut u64,
        mut step: impl FnMut(u32, &mut dyn FnMut(u32)),
    ) -> Option<Vec<u32>> {
        let is_last = |vertex: u32, step: &mut Step<'_>| {
            let mut closes = false;
            step(vertex, &mut |target| closes |= target == start);
            closes
        };
        self.search(start, limit, budget, is_last, &mut step)
    }

    /// The shortest path from `start` to a goal.
    pub(super) fn path(
        &mut self,
        start: u32,
        limit: usize,
        budget: &mut u64,
        is_goal: impl Fn(u32) -> bool,
        mut step: impl FnMut(u32, &mut dyn FnMut(u32)),
    ) -> Option<Vec<u32>> {
        self.search(start, limit, budget, |vertex, _| is_goal(vertex), &mut step)
    }

    /// The shortest path of at most `limit` vertices from `start` to a vertex that satisfies
    /// `is_last`.
    fn search(
        &mut self,
        start: u32,
        limit: usize,
        budget: &mut u64,
        is_last: impl Fn(u32, &mut Step<'_>) -> bool,
        step: &mut Step<'_>,
    ) -> Option<Vec<u32>> {
        self.round += 1;
        let Self { parents, met, round, queue } = self;
        queue.clear();
        queue.push(start);
        met[start as usize] = *round;
        parents[start as usize] = NO_VERTEX;
        let mut depth = 1;
        let mut shell = 0;
        while shell < queue.len() && depth <= limit {
            let end = queue.len();
            for position in shell..end {
                let vertex = queue[position];
                if is_last(vertex, step) {
                    let mut path = vec![vertex];
                    while parents[path[path.len() - 1] as usize] != NO_VERTEX {
                        path.push(parents[path[path.len() - 1] as usize]);
                    }
                    path.reverse();
                    return Some(path);
                }
                step(vertex, &mut |target| {
                    *budget = budget.saturating_sub(1);
                    if met[target as usize] != *round {
                        met[target as usize] = *round;
                        parents[target as usize] = vertex;
                        queue.push(target);
                    }
                });
            }
            shell = end;
            depth += 1;
        }
        None
    }
}
