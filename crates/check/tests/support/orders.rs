//! A brute-force check of linearizability.

use std::hash::Hash;

use rustc_hash::FxHashSet;

/// When a call began, and when it ended. One without an end may be left out.
pub(crate) type Interval = (u64, Option<u64>);

/// Whether some order of the calls, each between its beginning and its end, is valid. `step`
/// returns the states to which the call with this number can lead.
pub(crate) fn some_order_fits<S: Clone + Eq + Hash, After: IntoIterator<Item = S>>(
    initial: &S,
    calls: &[Interval],
    step: &impl Fn(&S, usize) -> After,
) -> bool {
    rest_fits(initial, 0, calls, step, &mut FxHashSet::default())
}

/// Like `some_order_fits`, after the calls whose bit is in `done` have led to this state. Their
/// order does not affect the rest.
fn rest_fits<S: Clone + Eq + Hash, After: IntoIterator<Item = S>>(
    state: &S,
    done: u32,
    calls: &[Interval],
    step: &impl Fn(&S, usize) -> After,
    tried: &mut FxHashSet<(u32, S)>,
) -> bool {
    let left = || (0..calls.len()).filter(|call| done & 1 << call == 0);
    let Some(earliest_end) = left().filter_map(|call| calls[call].1).min() else { return true };
    tried.insert((done, state.clone()))
        && left().filter(|&call| calls[call].0 <= earliest_end).any(|call| {
            step(state, call)
                .into_iter()
                .any(|after| rest_fits(&after, done | 1 << call, calls, step, tried))
        })
}
