//! The messages that took far longer than the others, in a run without faults.

use std::time::Duration;

use glomers_check::internal::CompactSort;
use glomers_check::text;

use crate::diagnosis::evidence::{Evidence, EvidenceKind};
use crate::diagnosis::recording::{Recording, Transfer};
use crate::diagnosis::wording::{duration, kind, name};

/// A late message takes this many times the median, which an exponential latency hardly ever does.
const FACTOR: u32 = 20;
/// In real time, a busy machine causes shorter delays.
const MIN_DELAY: Duration = Duration::from_millis(50);
/// With more of them than a shrunk run has, it is not known which one matters.
const MAX_LATE: usize = 3;

pub(in crate::diagnosis) fn describe(run: &Recording) -> Option<Evidence> {
    if !run.faults.is_empty() || run.is_opaque() {
        return None;
    }
    let delay = |sent: &Transfer| Some(sent.arrival()?.time.since(sent.sent.time));
    // Before the first operation, a message waits until its receiver has started.
    let start = run.requests_of(run.calls.first()?).next()?.sequence();
    let internal = run.sent_in(start..u64::MAX).iter().filter(|sent| {
        sent.is_internal() && run.incidents_of(&sent.dest, start..u64::MAX).next().is_none()
    });
    let mut delays = Vec::from_iter(internal.filter_map(|sent| Some((delay(sent)?, sent))));
    delays.compact_sort_by_key(|(delay, _)| *delay);
    let median = delays.get(delays.len() / 2)?.0;
    let late = &delays[delays.partition_point(|it| it.0 < MIN_DELAY.max(median * FACTOR))..];
    let (longest, slowest) = late.last().filter(|_| late.len() <= MAX_LATE)?;
    let sentence = text!(
        "A `{}` from {} to {} took {}, and a typical message {}.",
        kind(slowest),
        name(&slowest.src),
        name(&slowest.dest),
        duration(*longest),
        duration(median)
    );
    Some(Evidence::fact(EvidenceKind::Disruption, sentence).steps(run.show(&[slowest])))
}
