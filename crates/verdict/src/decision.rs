//! The one function that turns facts into a verdict, for every command.

use glomers_check::{CompactSort, Finding, FindingKind, Validity};

use crate::facts::{Check, End, Facts, Part, Policy, Progress, Starvation};
use crate::failure::Failure;
use crate::model_limits::ModelLimits;
use crate::restarts;
use crate::tally::Tally;

/// The verdict on a run, and its reasons.
#[derive(Debug, Clone, Default, PartialEq)]
pub struct Outcome {
    /// The verdict.
    pub validity: Validity,
    /// The proven violations, the most important first.
    pub findings: Vec<Finding>,
    /// Why parts of the run are unknown.
    pub doubts: Vec<Finding>,
    /// The remarks of valid parts.
    pub remarks: Vec<Finding>,
    /// The verdict on each check that counts.
    pub(crate) parts: Vec<(Part, Validity)>,
    /// The reason for each part that has no checker, and is not valid.
    pub(crate) errors: Vec<(Part, String)>,
    /// The kinds of `findings`.
    pub failure: Failure,
    /// See [`Conclusion::excused`](crate::Conclusion::excused).
    pub(crate) excused: Option<Failure>,
    /// For each limit of virtual time, whether a finding names it.
    pub(crate) named_limits: Vec<bool>,
}

/// How much a check counts, given the rest of the run.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Weight {
    Full,
    /// Its violations are not proven.
    Doubt,
    /// It is at worst unknown, for a reason that another fact gives.
    Consequence,
    /// It never decides the verdict, and its findings are warnings.
    Advice,
    /// It asks what another part answers better.
    Irrelevant,
    /// It assumes something that another check has refuted.
    Superseded,
}

/// Decides whether a run is valid. It is invalid if a violation is proven, valid if everything was
/// checked to the end, and otherwise unknown.
pub fn decide(facts: &Facts) -> Outcome {
    let mut outcome = Outcome::default();
    let restarts = restarts::check(facts);
    outcome.errors.extend(restarts.first().map(|it| (it.part, it.findings[0].sentence.clone())));
    let mut checks: Vec<&Check> = facts.checks.iter().chain(&restarts).collect();
    checks.compact_sort_by_key(|check| rank(check.part, facts));

    let mut limits = ModelLimits::new(facts);
    let weighed = checks.into_iter().filter_map(|check| weigh(check, facts));
    let mut checks: Vec<Check> = weighed.map(|check| limits.excuse(check)).collect();
    if let Some((check, reason)) = limits.doubt_success() {
        outcome.errors.push((check.part, reason));
        checks.insert(checks.partition_point(|it| it.part < check.part), check);
    }
    (outcome.excused, outcome.named_limits) = limits.finish();

    let is_empty = facts.progress == Progress::NoneInvoked && facts.policy != Policy::Maelstrom;
    let tally = Tally::from_iter(checks.iter().map(|check| check.validity));
    outcome.validity = match facts.end {
        End::Complete => tally.skipped(is_empty.into()).validity(),
        End::Early => tally.skipped(1).validity(),
        End::Interrupted => Validity::Unknown,
    };
    checks.into_iter().for_each(|check| outcome.add(check, facts));
    outcome
}

/// A part's position in a report. A broken handler causes what the workload's checker finds.
fn rank(part: Part, facts: &Facts) -> (Part, Part) {
    let is_cause = part == Part::Stats && has_broken_function(facts);
    (if is_cause { Part::Assertions } else { part }, part)
}

fn has_broken_function(facts: &Facts) -> bool {
    facts.starvation == Starvation::BrokenFunction
        && facts.reported(Part::Stats) == Validity::Invalid
        && facts.end == End::Complete
        && matches!(facts.policy, Policy::Program | Policy::Servers)
}

fn weight(check: &Check, facts: &Facts) -> Weight {
    let nodes = facts.reported(Part::Nodes);
    match (check.part, facts.policy) {
        (Part::Exceptions, _) => Weight::Advice,
        // Only the test's own checker knows which executions had to succeed.
        (Part::Stats, Policy::Test) => Weight::Irrelevant,
        (Part::Challenge, _) if facts.reported(Part::Workload) == Validity::Invalid => {
            Weight::Superseded
        }
        // A dead node or a broken handler already explains why requests fail.
        (Part::Stopped | Part::Recovery, _) if nodes != Validity::Valid => Weight::Superseded,
        (Part::Recovery, _) if has_broken_function(facts) => Weight::Superseded,
        // What is missing at an early end might have come later.
        _ if check.needs_the_end && facts.end != End::Complete => Weight::Consequence,
        // Stalls make a correct program slow.
        (Part::Availability | Part::Expectations, _) if facts.account.stalls() > 0 => Weight::Doubt,
        // A function that never succeeds is more likely the client's fault, and so is low
        // availability after a client has failed.
        (Part::Stats, Policy::Servers) => Weight::Doubt,
        (Part::Availability, Policy::Servers) if nodes == Validity::Unknown => Weight::Consequence,
        (Part::Stats, Policy::Program) if facts.starvation == Starvation::BadLuck => Weight::Doubt,
        (Part::Workload | Part::Challenge, _)
            if check.validity != Validity::Invalid && had_nothing_to_check(facts) =>
        {
            Weight::Consequence
        }
        _ => Weight::Full,
    }
}

fn had_nothing_to_check(facts: &Facts) -> bool {
    match facts.progress {
        Progress::NoneInvoked => true,
        Progress::NoneSucceeded => {
            facts.policy != Policy::Test && facts.reported(Part::Stats) == Validity::Invalid
        }
        Progress::SomeSucceeded => false,
    }
}

/// A check as it counts.
fn weigh(check: &Check, facts: &Facts) -> Option<Check> {
    let (worst, findings) = match weight(check, facts) {
        Weight::Full if facts.end == End::Early => (Validity::Invalid, proven(&check.findings)),
        Weight::Full => (Validity::Invalid, check.findings.clone()),
        Weight::Doubt => (Validity::Unknown, check.findings.clone()),
        Weight::Consequence => (Validity::Unknown, Vec::new()),
        Weight::Advice => (Validity::Valid, check.findings.clone()),
        Weight::Irrelevant => (Validity::Valid, Vec::new()),
        Weight::Superseded => return None,
    };
    Some(Check { validity: check.validity.min(worst), findings, ..*check })
}

/// The findings of a run that has ended at a violation. A value that is missing then might still
/// have arrived, unless that is the violation. Remarks belong to the finding before them.
fn proven(findings: &[Finding]) -> Vec<Finding> {
    let groups = findings.chunk_by(|_, next| next.kind.is_none());
    let others: Vec<Finding> =
        groups.filter(|it| !it[0].is(FindingKind::Lost)).flatten().cloned().collect();
    if others.iter().any(|finding| finding.kind.is_some()) { others } else { findings.to_vec() }
}

impl Outcome {
    fn add(&mut self, Check { part, validity, mut findings, .. }: Check, facts: &Facts) {
        // Maelstrom's verdict is of interest only where it has one, and it differs.
        let has_upstream = facts.policy == Policy::Program && facts.exits.is_empty();
        let differs = |upstream| has_upstream && upstream != self.validity;
        findings.retain(|finding| finding.upstream_validity().is_none_or(differs));
        self.parts.push((part, validity));
        match validity {
            Validity::Invalid => {
                self.failure.add(part, &findings);
                self.findings.extend(findings);
            }
            Validity::Unknown if facts.end == End::Interrupted && part != Part::Input => {}
            Validity::Unknown => self.doubts.extend(findings),
            Validity::Valid => self.remarks.extend(findings),
        }
    }

    /// The verdict under a part's key in the results. `None` if the part does not count.
    pub(crate) fn validity_of(&self, part: Part) -> Option<Validity> {
        self.parts.iter().filter(|(it, _)| it.key() == part.key()).map(|(_, it)| *it).max()
    }
}

#[cfg(test)]
mod tests;
