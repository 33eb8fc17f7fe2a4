//! The registry of detectors. Each recognizes one mistake, and returns its evidence or nothing.
//!
//! A detector's sentence must be true of the run whatever the nodes' messages mean, or rest on a
//! proven [`Flow`](crate::flow::Flow). It may call its evidence the cause only if the evidence
//! involves the case's operations or values. A node handles requests concurrently, so an access to
//! a service belongs to an operation only if the run shows that. A hint needs a sign of the mistake
//! in this run, and suggests no option, because no replay has tested one.

mod counters;
mod crashes;
mod delivery;
mod elections;
mod handlers;
mod last_writes;
mod latency;
mod missed_writes;
mod overwrite;
mod replies;
mod results;
mod servers;
mod services;
mod traffic;
mod updates;
mod waits;

use glomers_check::text;
use glomers_text::grouped;

use crate::case::Case;
use crate::evidence::{Evidence, EvidenceKind};

type Detector = fn(&Case<'_>) -> Option<Evidence>;

/// The detectors, in groups. Within a group, the first detector with evidence wins, because the
/// later ones would state the same more vaguely. Across groups, the first cause is the cause of the
/// failure: root causes come before the mechanisms that they trigger.
const DETECTORS: &[&[Detector]] = &[
    OF_PREFIX,
    &[crashes::unexpected_reply, crashes::uncaught_timeout],
    &[handlers::failing_handler, handlers::failing_client_handler],
    &[waits::wait_cycle],
    &[
        results::zero_value,
        results::zero_padding,
        results::shifted_offsets,
        results::exclusive_poll,
    ],
    &[updates::failed_write_visible, updates::aborted_read],
    &[
        services::split_cas,
        services::ignored_cas,
        last_writes::blind_write,
        services::retried_write,
        services::skipped_offset,
        counters::unread_subtotal,
        counters::unbalanced_writes,
        counters::cached_read,
        counters::overtaken_reply,
    ],
    &[last_writes::describe],
    &[delivery::forwarded_twice, delivery::received_twice, counters::counted_twice],
    &[counters::merged_by_maximum],
    &[delivery::reordered],
    &[elections::change_of_leader],
    &[
        missed_writes::lost_in_crash,
        missed_writes::forgotten,
        delivery::not_delivered,
        missed_writes::unreachable,
        missed_writes::never_learned,
    ],
    &[
        counters::lost_in_crash,
        counters::unreachable,
        counters::never_learned,
        counters::dropped_adds,
    ],
    &[results::duplicate_id],
    &[updates::concurrent_updates, updates::interleaved_writes],
    &[replies::misaddressed, replies::not_relayed, waits::blocked_by_drop, replies::no_reply],
    &[waits::deadlock, waits::no_recovery],
    &[counters::totals],
    &[results::not_found],
];

/// The detectors for nodes that communicate by TCP. The others assume that the journal's messages
/// are all the communication there was.
const OF_OPAQUE: &[&[Detector]] = &[
    &[results::shifted_offsets, results::exclusive_poll],
    &[updates::failed_write_visible, updates::aborted_read],
    &[results::duplicate_id],
    &[replies::misaddressed],
    &[servers::disruptions],
    &[counters::totals],
];

/// The detectors that need only the beginning of a run.
const OF_PREFIX: &[Detector] = &[traffic::message_loop, traffic::shares, latency::slow_path];

/// All evidence about a case. The cause comes first, or else the default explanation.
pub(crate) fn run(case: &Case<'_>) -> Vec<Evidence> {
    // A claim that something never happened needs the whole journal.
    let groups = match (case.run.truncated_at, case.run.is_opaque()) {
        _ if case.question.is_about_test() => &[],
        (None, false) => DETECTORS,
        (None, true) => OF_OPAQUE,
        (Some(_), false) => &[OF_PREFIX, &[replies::no_reply]],
        (Some(_), true) => &[],
    };
    let first = |group: &&[Detector]| group.iter().find_map(|detector| detector(case));
    let mut evidence: Vec<Evidence> = groups.iter().filter_map(first).collect();
    let cause = evidence.iter().position(|found| found.is_cause);
    if let Some(lead) = cause.or_else(|| evidence.iter().position(Evidence::can_lead)) {
        evidence[..=lead].rotate_right(1);
    }
    if let Some(messages) = case.run.truncated_at {
        let messages = grouped(messages as u64);
        let sentence = text!(
            "The run is too long to analyze beyond its first {messages} messages. `glomers shrink` \
             finds a smaller one."
        );
        evidence.push(Evidence::fact(EvidenceKind::Truncated, sentence));
    }
    evidence
}
