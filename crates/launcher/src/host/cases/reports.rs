//! Collects the reports of an execution, within the size that a reply may have.

use std::collections::BTreeSet;

use crate::{CaseReport, CaseStatus, GROUP_SEPARATOR};

/// The limit for all reports as JSON: half of the longest line that the workbench reads.
pub(super) const MAX_BYTES: usize = 8 << 20;
/// The size to which they are reduced at that limit.
const REDUCED_BYTES: usize = MAX_BYTES / 4 * 3;

/// What a reader has found.
#[derive(Debug, Default)]
pub(in crate::host) struct Reports {
    pub(in crate::host) cases: Vec<CaseReport>,
    /// Why results are missing, as the end of a sentence that begins with "The test exited, but".
    pub(in crate::host) truncation: Option<String>,
    /// Whether they are from TAP without a plan.
    pub(in crate::host) lacks_plan: bool,
    bytes: usize,
}

impl Reports {
    pub(super) fn push(&mut self, case: CaseReport) {
        self.bytes += size(&case);
        self.cases.push(case);
        self.enforce_limit();
    }

    /// Adds a case. A failure that directly follows another one of the same name is a further
    /// message of that attempt.
    pub(super) fn push_or_extend_failure(&mut self, case: CaseReport) {
        let attempt = self.cases.last_mut().filter(|last| {
            last.name == case.name && [last.status, case.status] == [CaseStatus::Failed; 2]
        });
        let Some(attempt) = attempt else { return self.push(case) };
        self.bytes += size(&case);
        attempt.messages.extend(case.messages);
        attempt.span_us.end = attempt.span_us.end.max(case.span_us.end);
        self.enforce_limit();
    }

    pub(super) fn append(&mut self, other: Self) {
        self.truncation = self.truncation.take().or(other.truncation);
        self.lacks_plan |= other.lacks_plan;
        other.cases.into_iter().for_each(|case| self.push(case));
    }

    /// Puts all cases into a group.
    pub(super) fn qualify(&mut self, group: &str) {
        for case in &mut self.cases {
            case.name = [group, GROUP_SEPARATOR, &case.name].concat();
        }
    }

    /// Records that results are missing. The first reason is kept.
    pub(super) fn mark_truncated(&mut self, reason: impl Into<String>) {
        self.truncation.get_or_insert_with(|| reason.into());
    }

    fn enforce_limit(&mut self) {
        if self.bytes > MAX_BYTES {
            self.drop_repeated_logs();
            if self.bytes > REDUCED_BYTES {
                self.drop_cases();
            }
        }
    }

    /// The entries of passing cases only show which positions are logs, and one of each does that.
    fn drop_repeated_logs(&mut self) {
        let mut positions = BTreeSet::new();
        for case in self.cases.iter_mut().filter(|case| case.status == CaseStatus::Passed) {
            case.messages.retain(|entry| positions.insert(entry.logged_from.clone()));
        }
        self.bytes = self.cases.iter().map(size).sum();
    }

    /// Keeps failures before passing cases, and the first and the last ones before the others.
    fn drop_cases(&mut self) {
        self.mark_truncated(format!("its results exceed the limit of {} MiB", MAX_BYTES >> 20));
        let count = self.cases.len();
        let mut ranked = Vec::from_iter(self.cases.drain(..).enumerate());
        ranked.sort_by_key(|(index, case)| {
            (case.status == CaseStatus::Passed, (count - 1 - index).min(*index))
        });
        self.bytes = 0;
        ranked.retain_mut(|(_, case)| {
            while size(case) > REDUCED_BYTES / 2 && case.messages.len() > 2 {
                let third = case.messages.len() / 3;
                case.messages.drain(third..2 * third);
            }
            let total = self.bytes + size(case);
            let fits = total <= REDUCED_BYTES;
            if fits {
                self.bytes = total;
            }
            fits
        });
        ranked.sort_by_key(|(index, _)| *index);
        self.cases.extend(ranked.into_iter().map(|(_, case)| case));
    }
}

fn size(case: &CaseReport) -> usize {
    serde_json::to_vec(case).expect("a report has only texts and numbers").len()
}
