//! Follows the test through its usual sequence of requests.
//!
//! After a fault, a case may retry, reconnect, skip to its teardown or end, and the next request
//! often fits several of these. So this is a beam search for the alignment with the least cost.

use crate::plan::batch::Sequence;

const MAX_GUESSES: usize = 16;
/// A guess is dropped once it costs this much more than the best one.
const MAX_EXCESS: u32 = 12;
/// How many requests a case may leave out, and how many its teardown may have.
const MAX_GAP: usize = 12;
/// How many cases in a row may end before their first request.
const MAX_SILENT_CASES: usize = 3;
const SILENT_CASE: u32 = 3;

/// What has happened since the test's previous request.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(in crate::run) enum Disturbance {
    None,
    /// The case has met a fault, but its request was answered.
    Fault,
    FailedRequest {
        is_retried: bool,
    },
}

/// The costs of the explanations for one request.
struct Costs {
    next: u32,
    repetition: u32,
    extra: u32,
    gap: u32,
    next_case: u32,
}

/// The best guess comes first.
pub(super) struct Cursor<'a> {
    sequence: &'a Sequence,
    guesses: Vec<Guess>,
}

#[derive(Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord)]
struct Guess {
    cost: u32,
    position: usize,
}

impl Disturbance {
    fn costs(self) -> Costs {
        let usual = Costs { next: 0, repetition: 2, extra: 3, gap: 2, next_case: 5 };
        match self {
            Self::None => usual,
            Self::Fault => Costs { next_case: 1, ..usual },
            Self::FailedRequest { is_retried: true } => {
                Costs { next: 1, repetition: 0, next_case: 1, ..usual }
            }
            Self::FailedRequest { is_retried: false } => Costs { next: 1, next_case: 0, ..usual },
        }
    }
}

impl<'a> Cursor<'a> {
    pub(super) fn new(sequence: &'a Sequence) -> Self {
        Self { sequence, guesses: vec![Guess::default()] }
    }

    pub(super) fn position(&self) -> usize {
        self.guesses[0].position
    }

    pub(super) fn section(&self) -> usize {
        self.sequence.section_at(self.position())
    }

    /// Adds the test's next request.
    pub(super) fn advance(&mut self, has_name: impl Fn(&str) -> bool, disturbance: Disturbance) {
        let (Sequence { names, requests, .. }, costs) = (self.sequence, disturbance.costs());
        let (mut known, mut next) = (vec![None; names.len()], Vec::new());
        for &Guess { cost, position } in &self.guesses {
            next.push(Guess { cost: cost + costs.extra, position });
            for (index, added) in self.candidates(position, &costs) {
                if let Some(&name) = requests.get(index)
                    && *known[name].get_or_insert_with(|| has_name(&names[name]))
                {
                    next.push(Guess { cost: cost + added, position: index + 1 });
                }
            }
        }
        next.sort_unstable_by_key(|guess| (guess.position, guess.cost));
        next.dedup_by_key(|guess| guess.position);
        next.sort_unstable();
        let affordable = next.partition_point(|guess| guess.cost <= next[0].cost + MAX_EXCESS);
        next.truncate(affordable.min(MAX_GUESSES));
        self.guesses = next;
    }

    /// The index of each request that may follow a position, with its cost.
    fn candidates(&self, position: usize, costs: &Costs) -> Vec<(usize, u32)> {
        let Sequence { requests, section_starts, .. } = self.sequence;
        let later = &section_starts[section_starts.partition_point(|start| *start < position)..];
        let end = later.first().copied().unwrap_or(requests.len());
        let mut all = vec![(position, costs.next)];
        all.extend(position.checked_sub(1).map(|previous| (previous, costs.repetition)));
        all.extend((position..end).take(MAX_GAP).map(|index| (index, costs.gap)));
        all.extend((position..end).rev().take(MAX_GAP).map(|index| (index, costs.next_case + 1)));
        for (silent, &start) in (0..).zip(later.iter().take(1 + MAX_SILENT_CASES)) {
            let cost = if start == position { 0 } else { costs.next_case + silent * SILENT_CASE };
            all.push((start, cost));
            all.extend((start..start + MAX_GAP).map(|index| (index, cost + costs.gap)));
        }
        all
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Each letter is a request, and `|` begins a case. After `!`, a request has failed.
    fn sections(usual: &str, actual: &str, is_retried: bool) -> String {
        let names = ('a'..='z').map(String::from).collect();
        let mut sequence = Sequence { names, ..Sequence::default() };
        for case in usual.split('|') {
            sequence.section_starts.push(sequence.requests.len());
            sequence.requests.extend(case.bytes().map(|letter| usize::from(letter - b'a')));
        }
        let (mut cursor, mut disturbance) = (Cursor::new(&sequence), Disturbance::None);
        let follow = |letter: char| {
            if letter == '!' {
                disturbance = Disturbance::FailedRequest { is_retried };
                return letter.to_string();
            }
            cursor.advance(|name| name.starts_with(letter), disturbance);
            disturbance = Disturbance::None;
            cursor.section().to_string()
        };
        actual.chars().map(follow).collect()
    }

    #[test]
    fn the_cursor_finds_the_case_of_each_request() {
        for (what, usual, actual, is_retried, expected) in [
            ("no fault", "aab|aac|d", "aabaacd", false, "0001112"),
            ("an early end", "aab|aac|d", "a!aacd", false, "0!1112"),
            ("a retry", "ab|ac", "a!abac", true, "0!0011"),
            ("an unexpected retry", "ab|ac", "a!abac", false, "0!1011"),
            ("a reconnection", "hab|ac", "ha!habac", true, "00!00011"),
            ("a teardown", "abcz|adz", "ab!zadz", false, "00!0111"),
            ("fewer polls", "apppp|bp|c", "apbpc", false, "00112"),
            ("more polls", "ap|bp|c", "apppbpc", false, "0000112"),
            ("a case without a connection", "ab|cd|ef", "a!ef", false, "0!22"),
        ] {
            assert_eq!(sections(usual, actual, is_retried), expected, "{what}");
        }
    }
}
