//! Ends an analysis: collects the facts, has them decided, and adds the warnings.

use std::mem;

use glomers_check::{CompactSort, Finding, Validity, Value};
use glomers_plan::Plan;
use glomers_world::{Deviation, Note, NoteKind};

use super::checkers::Observers;
use super::{Analysis, Location, Observed};
use crate::decision::{Outcome, decide};
use crate::facts::{End, Facts, Part, Policy};
use crate::findings::{MAX_SENTENCE_BYTES, bounded};
use crate::perf::Latencies;
use crate::results::{Entry, Results, metrics, render};
use crate::warnings::{Expected, Warning, WarningKind};
use crate::{RunFacts, effects, expectations, figure, last_errors, nodes, overload, warnings};

impl Analysis {
    /// The results, once the run has ended.
    pub fn finish(self, reports: &RunFacts<'_>) -> Results {
        let Self { location, mut run, .. } = self;
        if run.ending.is_early() {
            // Operations in progress at an early end had no chance to complete.
            run.counts.invoked = run.counts.ok + run.counts.failed + run.counts.unknown;
        }
        let checked = match location {
            Location::Inline(checkers) => checkers.finish(),
            Location::Thread(thread) => thread.finish(),
        };
        let attempts = checked.observers.successes.attempts(&checked.stats);
        let (mut facts, mut entries, observers) = run.collect(checked, reports);

        // An expectation may limit warnings, so those are of the run without its expectations.
        let unlimited = decide(&facts);
        let is_available = meets_availability_limits(&run.plan, &entries);
        let (warnings, explanations) =
            run.warnings(&facts, &unlimited, &observers, reports, is_available);
        if !warnings.is_empty() {
            entries.push(Entry::Metrics("warnings", warnings::to_value(&warnings)));
        }
        let totals = run.observations.socket_totals.into_iter();
        entries.extend(totals.map(|(key, totals)| Entry::Metrics(key, totals)));
        let (limits, mut judgements) = (&run.observations.expectations, Vec::new());
        if !limits.is_empty() {
            let (metrics, latencies) = (metrics(&entries), observers.perf.summary().ok);
            judgements =
                limits.iter().map(|it| expectations::judge(it, &metrics, &latencies)).collect();
            facts.checks.extend(expectations::checks(
                limits,
                &judgements,
                &metrics,
                unlimited.validity,
            ));
            entries.push(Entry::Metrics(
                Part::Expectations.key(),
                expectations::to_value(&judgements),
            ));
        }

        let outcome = decide(&facts);
        let map = render(entries, &outcome);
        let has_dead_node = outcome.validity_of(Part::Nodes) == Some(Validity::Invalid);
        let Outcome { validity, mut findings, mut doubts, failure, excused, .. } = outcome;
        explanations.into_iter().for_each(|it| last_errors::explain_headline(&mut findings, it));
        doubts.retain(|_| unlimited.validity != Validity::Invalid);
        Results {
            validity,
            map,
            findings: bounded(findings),
            doubts: bounded(doubts),
            failure,
            excused,
            warnings,
            is_aborted: facts.policy == Policy::Maelstrom && has_dead_node,
            facts,
            judgements,
            attempts,
            counts: run.counts,
            perf: observers.perf,
        }
    }
}

impl Observed {
    /// The warnings, and the remarks that may explain an invalid run.
    fn warnings(
        &self,
        facts: &Facts,
        outcome: &Outcome,
        observers: &Observers,
        reports: &RunFacts<'_>,
        is_available: bool,
    ) -> (Vec<Warning>, Vec<Finding>) {
        let Self { plan, counts, observations, .. } = self;
        let (validity, hosts) = (outcome.validity, plan.host_kind());
        // Once there is a violation, undecided parts are only warnings.
        let doubts = outcome.doubts.iter().filter(|_| validity == Validity::Invalid);
        let remarks = outcome.remarks.iter().chain(doubts).cloned();
        let (mut all, mut explanations) =
            (Vec::from_iter(remarks.map(Warning::of_finding)), Vec::new());
        let expected = match plan.has_faults() {
            false => Expected::Nothing,
            true if hosts.has_servers() && validity != Validity::Unknown => Expected::Errors,
            true if is_available && !observers.recovery.has_failure_without_fault() => {
                Expected::Unavailability
            }
            true => Expected::SomeTimeouts,
        };
        // A sanitizer's report would be quoted twice.
        let is_notable = expected != Expected::Unavailability || validity != Validity::Valid;
        if is_notable && !facts.has(Part::Sanitizers) {
            last_errors::report(&observations.last_errors, validity, &mut explanations, &mut all);
        }
        last_errors::report_spinning(&observations.spinning, validity, &mut explanations, &mut all);
        // The executions of a test program are few, and its checker reports their failures.
        let has_requests = facts.policy != Policy::Test;
        if has_requests {
            all.extend(warnings::of_replies(reports.replies, expected, hosts));
        }
        all.extend(nodes::warnings(reports));
        let sent = reports.network.servers.send_count;
        if !outcome.failure.is_flood() {
            all.extend(overload::warning(&observations.traffic, sent, observers.invoked));
        }
        if facts.end == End::Complete {
            all.extend(effects::warnings(facts, validity, counts.invoked));
        }
        if facts.end == End::Complete && has_requests {
            all.extend(warnings::of_counts(counts).filter(|_| !is_available));
            if validity != Validity::Invalid {
                all.extend(observers.visibility.warnings(sent));
            }
            if validity == Validity::Valid && sent == 0 && !observations.has_sockets {
                all.extend(warnings::of_silence(plan));
            }
            // With a dead node, clients invoke fewer operations however fast the machine is.
            if !self.has_death {
                let counts = Some(counts).filter(|_| reports.not_started.is_none());
                all.extend(warnings::of_lateness(reports.lateness, plan, counts));
            }
        }
        all.extend(reports.notes.iter().map(|note| Warning::new(WarningKind::NodeNote, 1, note)));
        all.extend(nodes::of_excused_exits(&facts.account.excused_exits));
        all.extend(nodes::of_notes(
            observations.notes.iter().filter(|it| !self.is_reported(it, outcome)),
        ));
        all.compact_sort_by_key(|warning| warning.kind);
        for warning in &mut all {
            warning.sentence =
                glomers_text::bounded(mem::take(&mut warning.sentence), MAX_SENTENCE_BYTES);
        }
        (all, explanations)
    }

    /// Whether a note needs no warning: a finding names its limit, or it is about a blocked thread,
    /// whose call has a note of its own. An excused exit has a warning with its last line.
    fn is_reported(&self, note: &Note, outcome: &Outcome) -> bool {
        if note.kind == NoteKind::ExitAfterFailedSync {
            return true;
        }
        self.observations.model_limits.iter().zip(&outcome.named_limits).any(|(limit, is_named)| {
            (*is_named || limit.deviation == Deviation::BlockedThread) && limit.note() == *note
        })
    }
}

/// Whether the plan has limits on the availability, and the run meets them.
fn meets_availability_limits(plan: &Plan, entries: &[Entry]) -> bool {
    let key = Part::Availability.key();
    let mut limits = plan
        .expectations
        .iter()
        .filter(|it| it.figure().path().first().is_some_and(|it| it == key))
        .peekable();
    let results: Value =
        metrics(entries.iter().filter(|it| matches!(it, Entry::Part(Part::Availability, _))));
    limits.peek().is_some()
        && limits.all(|limit| {
            figure(limit.figure(), &results, &Latencies::default())
                .is_some_and(|it| limit.is_met_by(it))
        })
}
