//! The states that nodes published, for the cluster view.

use rustc_hash::{FxHashMap, FxHashSet};

/// The approximate limit on the states in a page, in bytes.
const MAX_BYTES: usize = 16 << 20;

/// A node's state from one moment on.
#[derive(Debug)]
pub(super) struct State {
    pub(super) time_ns: u64,
    pub(super) order: u32,
    pub(super) host: u16,
    /// A JSON object, or `None` for a state that was omitted. Without such an entry, the page would
    /// go on showing the previous state.
    pub(super) text: Option<String>,
}

/// The states of all nodes, in the journal's order.
#[derive(Debug, Default)]
pub(super) struct States {
    pub(super) all: Vec<State>,
    bytes: usize,
    /// The hosts that published a state beyond the limit.
    truncated: FxHashSet<u16>,
}

impl States {
    pub(super) fn add(&mut self, time_ns: u64, order: u32, host: u16, text: &str) {
        self.bytes += size_of::<State>() + text.len();
        let text = (self.bytes <= MAX_BYTES).then(|| text.to_owned());
        if text.is_some() || self.truncated.insert(host) {
            self.all.push(State { time_ns, order, host, text });
        }
    }

    /// Omits the states that neither begin nor end at a time that is kept.
    pub(super) fn keep(&mut self, is_kept: impl Fn(u64) -> bool) {
        let mut ends: FxHashMap<u16, u64> = FxHashMap::default();
        for state in self.all.iter_mut().rev() {
            let end_ns = ends.insert(state.host, state.time_ns);
            if !is_kept(state.time_ns) && end_ns.is_some_and(|end_ns| !is_kept(end_ns)) {
                state.text = None;
            }
        }
        let mut is_omitted: FxHashMap<u16, bool> = FxHashMap::default();
        self.all.retain(|state| {
            is_omitted.insert(state.host, state.text.is_none()) != Some(true)
                || state.text.is_some()
        });
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn texts(states: &States) -> Vec<(u64, Option<&str>)> {
        states.all.iter().map(|state| (state.time_ns, state.text.as_deref())).collect()
    }

    #[test]
    fn omitted_states_leave_a_marker_and_a_kept_period_has_its_first_state() {
        let mut states = States::default();
        for (time_ns, text) in [(1, "a"), (2, "b"), (3, "c"), (5, "d"), (7, "e"), (8, "f")] {
            states.add(time_ns, 0, 0, text);
        }
        states.keep(|time_ns| (4..=6).contains(&time_ns));
        let expected = [(1, None), (3, Some("c")), (5, Some("d")), (7, None), (8, Some("f"))];
        assert_eq!(texts(&states), expected);
    }

    #[test]
    fn beyond_the_limit_each_node_gets_one_marker() {
        let mut states = States { bytes: MAX_BYTES, ..States::default() };
        for (time_ns, host) in [(1, 0), (2, 0), (3, 1)] {
            states.add(time_ns, 0, host, "{}");
        }
        assert_eq!(texts(&states), [(1, None), (3, None)]);
    }
}
