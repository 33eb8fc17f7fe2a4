//! What the spans in a runner's report show about the order of its cases.

use glomers_launcher::CaseReport;

/// The most that the rounded duration of one case adds to the overlap of spans.
const ROUNDING_US: u64 = 2_000;

/// For each case, whether the span of another one contains the middle of its own.
pub(super) fn shared_spans(cases: &[CaseReport]) -> impl Iterator<Item = bool> {
    let (mut starts, mut ends): (Vec<u64>, Vec<u64>) =
        cases.iter().map(|case| (case.span_us.start, case.span_us.end)).unzip();
    starts.sort_unstable();
    ends.sort_unstable();
    cases.iter().map(move |CaseReport { span_us, .. }| {
        let middle = span_us.start.midpoint(span_us.end);
        let [started, ended] = [&starts, &ends].map(|all| all.partition_point(|us| *us <= middle));
        started > ended + 1
    })
}

/// The likely start of each case, and the end of the last one, if the spans come from a sequence of
/// rounded durations. All neighbors then overlap by the sum of the errors, which is spread evenly.
pub(super) fn likely_boundaries_us(cases: &[CaseReport]) -> Option<Vec<u64>> {
    let [first, .., last] = cases else { return None };
    let mut overlaps =
        cases.windows(2).map(|pair| pair[0].span_us.end.checked_sub(pair[1].span_us.start));
    let (overlap, count) = (overlaps.next()??, cases.len() as u64);
    let is_sequence = first.span_us.start < last.span_us.start
        && (1..=ROUNDING_US * count).contains(&overlap)
        && overlaps.all(|other| other == Some(overlap));
    let starts = (0..).zip(cases).map(|(index, case)| case.span_us.start + overlap * index / count);
    is_sequence.then(|| starts.chain([last.span_us.end]).collect())
}

#[cfg(test)]
mod tests {
    use std::ops::Range;

    use super::*;

    #[test]
    fn only_a_sequence_of_rounded_durations_has_likely_boundaries() {
        let boundaries = |spans: [Range<u64>; 3]| {
            likely_boundaries_us(&spans.map(|span_us| CaseReport { span_us, ..Default::default() }))
        };
        let rounded = [0..5_000, 3_500..9_500, 8_000..12_000];
        assert_eq!(boundaries(rounded), Some(vec![0, 4_000, 9_000, 12_000]));
        assert_eq!(boundaries([0..900, 0..900, 0..900]), None, "parallel cases");
        assert_eq!(boundaries([0..53_500, 3_500..58_000, 8_000..60_000]), None, "a slow hook");
    }
}
