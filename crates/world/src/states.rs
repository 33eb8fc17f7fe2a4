//! Decides which of the states that nodes [show](glomers_node::Node::show) go into the journal.

use std::collections::BTreeMap;

use crate::ids::HostIndex;
use crate::note::NoteKind;

/// The maximum size of one state's JSON.
const MAX_STATE_BYTES: usize = 1024;
/// The maximum total size of a run's states.
const MAX_RUN_BYTES: usize = 16 << 20;
/// Replaces a state that is left out, so that a stale state does not remain on display.
const NO_STATE: &str = "{}";

/// The last journaled state of each host. A restarted node is a new host.
#[derive(Debug, Default)]
pub(crate) struct States {
    last: BTreeMap<u32, String>,
    used_bytes: usize,
}

impl States {
    /// Takes a host's new state, which is JSON. Returns the state to journal if it has changed, and
    /// a note if the host's own text is left out.
    pub(crate) fn update<'a>(
        &mut self,
        host: HostIndex,
        state: &'a str,
    ) -> (Option<&'a str>, Option<NoteKind>) {
        let reason = if !state.starts_with('{') {
            Some("it is not a JSON object".to_owned())
        } else if state.len() > MAX_STATE_BYTES {
            Some(format!("it has {} bytes, and the limit is {MAX_STATE_BYTES}", state.len()))
        } else if self.used_bytes >= MAX_RUN_BYTES {
            Some(format!("the run's states have reached {} MiB", MAX_RUN_BYTES >> 20))
        } else {
            None
        };
        let state = if reason.is_some() { NO_STATE } else { state };
        let last = self.last.entry(host.0).or_insert_with(|| NO_STATE.to_owned());
        let has_changed = last != state;
        if has_changed {
            state.clone_into(last);
            self.used_bytes += state.len();
        }
        (has_changed.then_some(state), reason.map(|reason| NoteKind::IgnoredState { reason }))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_changes_within_the_limits_are_journaled() {
        let mut states = States::default();
        let mut update = |host, state: &str| {
            let (state, note) = states.update(HostIndex(host), state);
            (state.map(str::to_owned), note.is_some())
        };
        let of_size = |bytes: usize, digit: usize| {
            format!(r#"{{"a":"{}"}}"#, digit.to_string().repeat(bytes - r#"{"a":""}"#.len()))
        };
        let largest = of_size(MAX_STATE_BYTES, 0);
        assert_eq!(update(0, &largest), (Some(largest.clone()), false));
        assert_eq!(update(0, &largest), (None, false));
        assert_eq!(update(1, &largest), (Some(largest), false));
        assert_eq!(update(0, &of_size(MAX_STATE_BYTES + 1, 0)), (Some(NO_STATE.to_owned()), true));
        assert_eq!(update(0, "[1]"), (None, true));
        let flood = (0..20_000).filter_map(|step| update(0, &of_size(1024, step % 2)).0);
        let journaled: Vec<String> = flood.collect();
        assert_eq!(journaled.len(), MAX_RUN_BYTES / 1024 - 1);
        assert_eq!(journaled.last().map(String::as_str), Some(NO_STATE));
    }
}
