//! Whether the nodes serve requests again after the faults, and whether a node hangs.
//!
//! An operation is *counted* if it is final, or if it begins after a grace period without faults.
//! The run is invalid if no counted operation is served, or if a node that once served requests has
//! sent no reply for a long time. A node that replies after the client's timeout is slow, not hung.
//! But if the client of a cluster file reports its own timeout, the server has not replied.
//!
//! A cluster must also serve each of its `functions` again, and its restarted servers must become
//! ready (`starts`). In a sweep, `outages` compares it with what it could do in the probe.

mod functions;
mod outages;
mod starts;

use std::collections::BTreeSet;
use std::time::Duration;

use glomers_check::{Finding, FindingKind, Operation, OperationKind, Validity, Value, Verdict};
use glomers_node::Time;
use glomers_plan::{KillStorage, Plan};
use glomers_protocol::text::node_or_host;
use glomers_protocol::{ErrorCode, NodeId};
use glomers_run::account::Account;
use glomers_text::{count, excerpt, grouped};
use glomers_workloads::clients::{Relay, ReplyLog, is_timeout};
use glomers_workloads::generator::LAST;

use self::functions::{Functions, Lapse};
use self::outages::WriteOutages;
use self::starts::StuckStart;
use crate::phase::Phase;
use crate::run_facts::is_local;

/// How long the nodes may take to recover.
const GRACE_PERIOD: Duration = Duration::from_secs(5);
/// How long requests must fail without any fault before the failure counts as permanent.
const PERMANENT: Duration = Duration::from_secs(8);
/// After a fault, they must also fail for this fraction of the recovery time.
const PERMANENT_AFTER_FAULT: f64 = 0.8;
/// Fewer failed requests in a row may be bad luck.
const MIN_FAILED: u64 = 3;

/// Tracks which operations the nodes served.
#[derive(Debug)]
pub(crate) struct Recovery {
    threads: Vec<Thread>,
    counted: Counted,
    node_count: usize,
    recovery_time: Duration,
    has_failure_without_fault: bool,
    relay: Option<Relay>,
    functions: Functions,
    outages: Option<WriteOutages>,
}

/// The outcomes of the counted operations since a fault last began or ended.
#[derive(Debug, Default)]
struct Counted {
    served: u64,
    timed_out: u64,
    errors: u64,
    /// The index of the first failure, and the time of the last.
    first_failure: Option<u64>,
    last_failure_ns: u64,
    /// The first error, in words.
    first_error: Option<String>,
    /// Whether an operation was served within the grace period, and whether the run ended early.
    has_served_early: bool,
    has_ended_early: bool,
}

#[derive(Debug, Clone, Default)]
struct Thread {
    /// Whether the operation in progress is counted.
    is_counted: bool,
    invoked_ns: u64,
    last_served_ns: Option<u64>,
    /// The time and the index of the last counted failure that may be a timeout.
    last_timeout: Option<(u64, u64)>,
    final_timeouts: u64,
    /// Whether its node replied to a counted operation that it is temporarily unavailable.
    was_turned_away: bool,
}

impl Recovery {
    pub(crate) fn new(plan: &Plan) -> Self {
        let threads = vec![Thread::default(); plan.concurrency];
        Self {
            threads,
            has_failure_without_fault: false,
            relay: Relay::of(plan),
            functions: Functions::default(),
            outages: WriteOutages::new(plan),
            counted: Counted::default(),
            node_count: plan.endpoints().len(),
            recovery_time: plan.recovery,
        }
    }

    /// Starts counting again, because a fault begins or ends. `phase` does not know that yet.
    pub(crate) fn observe_fault(&mut self, at: Time, has_begun: bool, phase: &Phase) {
        if let Some(outages) = &mut self.outages {
            outages.observe_fault(at, has_begun, phase);
        }
        self.counted = Counted::default();
        self.functions.observe_fault();
        for thread in &mut self.threads {
            *thread = Thread { last_served_ns: thread.last_served_ns, ..Thread::default() };
        }
    }

    pub(crate) fn observe(&mut self, operation: &Operation, phase: &Phase) {
        self.observe_outages(operation, phase);
        let Some(thread) = phase.thread(operation).filter(|_| !is_local(operation)) else { return };
        self.observe_function(operation, thread, phase);
        let (thread, counted) = (&mut self.threads[thread], &mut self.counted);
        if operation.is_invoke() {
            thread.invoked_ns = operation.time_ns;
            counted.has_ended_early |= operation.get(LAST).is_some();
            thread.is_counted =
                phase.is_final || phase.fault_free_for(operation.time_ns) >= GRACE_PERIOD;
        } else if is_served(operation) {
            thread.last_served_ns = Some(operation.time_ns);
            counted.has_served_early |= !thread.is_counted;
            counted.served += u64::from(thread.is_counted);
        } else if thread.is_counted {
            counted.first_failure.get_or_insert(operation.index);
            self.has_failure_without_fault = true;
            counted.last_failure_ns = operation.time_ns;
            if is_timeout(operation) || self.relay.is_some() {
                thread.last_timeout = Some((operation.time_ns, operation.index));
                thread.final_timeouts += u64::from(phase.is_final);
            }
            if is_timeout(operation) {
                counted.timed_out += 1;
            } else {
                counted.errors += 1;
                thread.was_turned_away |=
                    operation.error_name() == ErrorCode::TEMPORARILY_UNAVAILABLE.name();
                counted.first_error.get_or_insert_with(|| describe_error(operation));
            }
        }
    }

    fn observe_function(&mut self, operation: &Operation, thread: usize, phase: &Phase) {
        let Some(relay) = self.relay.filter(|_| !operation.is_invoke()) else { return };
        let Thread { is_counted, invoked_ns, .. } = self.threads[thread];
        if is_served(operation) {
            self.functions.observe_served(operation, phase.node(thread));
        } else if !phase.is_final {
            let waited = Duration::from_nanos(operation.time_ns.saturating_sub(invoked_ns));
            // A follower that serves other functions may refuse this one with any text.
            let code = error_code(operation);
            let is_unanswered = is_timeout(operation)
                || !code.is_definite() && relay.has_given_up(code, error_text(operation), waited);
            if is_counted {
                self.functions.observe_failure(operation, phase.node(thread), is_unanswered);
            } else if is_unanswered {
                self.functions.observe_early_timeout(operation, phase.node(thread));
            }
        }
    }

    fn observe_outages(&mut self, operation: &Operation, phase: &Phase) {
        let Some(outages) = &mut self.outages else { return };
        let Some(thread) = phase.thread(operation) else {
            return outages.observe_nemesis(operation);
        };
        // A node may answer a read, or reject a `cas`, without its peers.
        if operation.is_invoke() || operation.f == "read" || is_local(operation) {
            return;
        }
        if operation.is_ok() {
            outages.observe_success(operation, phase.node(thread));
        } else if !is_served(operation) {
            outages.observe_failure(operation, phase.node(thread));
        }
    }

    /// Whether a counted operation has ever failed.
    pub(crate) fn has_failure_without_fault(&self) -> bool {
        self.has_failure_without_fault
    }

    /// `:recovery` of the results. `None` if the plan does not ask for it and the nodes kept
    /// serving.
    pub(crate) fn judge(
        &self,
        plan: &Plan,
        phase: &Phase,
        replies: &ReplyLog,
        account: &Account,
    ) -> Option<Verdict> {
        // Nodes that have lost their disks may never be able to serve again.
        if plan.nemesis_kill_storage == KillStorage::Lost {
            return None;
        }
        let is_required = !plan.liveness.is_zero();
        let failed = self.counted.timed_out + self.counted.errors;
        // A shrink may remove the last operations, so the calm period alone proves no wait.
        let has_waited = match phase.fault_changed_at {
            Some(_) => self.is_past_recovery(phase, self.counted.last_failure_ns),
            None => is_required,
        };
        let lapses = self.lapses(phase, replies);
        let is_overdue = |lapse: &&Lapse<'_>| {
            lapse.is_proven() && self.is_past_recovery(phase, lapse.last_failure_ns())
        };
        let stuck = self.relay.and_then(|_| StuckStart::longest(account, phase));
        let violation = (stuck.as_ref().and_then(StuckStart::violation))
            .or_else(|| self.cluster_is_down(is_required, phase, replies).filter(|_| has_waited))
            .or_else(|| self.hang(phase, replies))
            .or_else(|| lapses.iter().find(is_overdue).map(Lapse::finding))
            .or_else(|| self.outages.as_ref()?.lost_redundancy(replies));
        let slow_recovery = self.outages.as_ref().and_then(|it| it.slow_recovery(replies));
        // A replay lists its operations, and a shrunk one may have none after the faults.
        let is_unconfirmed = self.counted.served == 0
            && !(self.counted.has_served_early && self.counted.has_ended_early && failed == 0)
            && (failed > 0 || plan.operations.is_none());
        let (validity, finding) = match violation {
            // The election timeouts of real servers can exceed the default recovery time.
            Some(finding) if plan.host_kind().has_servers() && phase.fault_changed_at.is_some() => {
                let hint = "If the servers need longer, raise --recovery-time.";
                let sentence = format!("{} {hint}", finding.sentence);
                (Validity::Invalid, Some(finding.with_text(sentence)))
            }
            Some(finding) => (Validity::Invalid, Some(finding)),
            // An unconfirmed recovery comes first, because a longer wait may prove a violation.
            None if slow_recovery.is_some() && !(is_required && is_unconfirmed) => {
                (Validity::Unknown, slow_recovery)
            }
            None if !is_required => return None,
            None if is_unconfirmed && self.counted.timed_out >= MIN_FAILED => {
                let sentence = format!(
                    "Recovery could not be checked: the nodes still replied after the faults, but \
                     {} timed out first. They may be overloaded.",
                    count(self.counted.timed_out, "operation")
                );
                (Validity::Unknown, Some(Finding::of(FindingKind::Recovery, sentence, [])))
            }
            None if is_unconfirmed => {
                let sentence = format!(
                    "Recovery could not be checked: {} began at least {} s after the faults \
                     ended, and none succeeded.",
                    count(failed, "operation"),
                    GRACE_PERIOD.as_secs()
                );
                (Validity::Unknown, Some(Finding::of(FindingKind::Recovery, sentence, [])))
            }
            None => match stuck.map(|it| it.doubt()).or_else(|| lapses.first().map(Lapse::doubt)) {
                Some(doubt) => (Validity::Unknown, Some(doubt)),
                None => (Validity::Valid, None),
            },
        };
        let entries = [("answered-count", self.counted.served), ("unanswered-count", failed)];
        Some(Verdict { findings: Vec::from_iter(finding), ..Verdict::new(validity, entries) })
    }

    /// Whether no fault can explain a failure at this time.
    fn is_past_recovery(&self, phase: &Phase, time_ns: u64) -> bool {
        let allowed =
            phase.fault_changed_at.map(|_| self.recovery_time.mul_f64(PERMANENT_AFTER_FAULT));
        phase.fault_free_for(time_ns) >= PERMANENT.max(allowed.unwrap_or_default())
    }

    /// Whether some nodes, but not all, turned clients away. Correct followers may do that.
    fn may_have_missed_the_leader(&self) -> bool {
        let threads = self.threads.iter().enumerate().filter(|(_, thread)| thread.was_turned_away);
        let nodes: BTreeSet<usize> = threads.map(|(index, _)| index % self.node_count).collect();
        (1..self.node_count).contains(&nodes.len())
    }

    /// The finding if no node served a counted operation.
    fn cluster_is_down(
        &self,
        is_required: bool,
        phase: &Phase,
        replies: &ReplyLog,
    ) -> Option<Finding> {
        let Counted { served, timed_out, errors, first_failure, first_error, .. } = &self.counted;
        let unserved = replies.unserved();
        // A request that is served late resets the count of its node.
        let is_slow = unserved < *timed_out && (phase.is_final || *errors == 0);
        // Clients that wait for their timeouts invoke few operations, so unanswered requests from
        // before the grace period count as well.
        let has_evidence =
            timed_out + errors > 1 && errors + unserved.max(*timed_out) >= MIN_FAILED;
        let is_excused =
            is_slow || (is_required && *timed_out == 0 && self.may_have_missed_the_leader());
        if *served > 0 || is_excused || !has_evidence {
            return None;
        }
        let (all, grace_s) = (grouped(timed_out + errors), GRACE_PERIOD.as_secs());
        let outcome = match first_error {
            None => "timed out".to_owned(),
            Some(error) if *timed_out == 0 => format!("failed, the first with {error}"),
            Some(error) => {
                format!("failed: {} timed out, and one failed with {error}", grouped(*timed_out))
            }
        };
        // The faults may have nothing to do with it, so the sentence begins with the last success.
        let stopped = match self.threads.iter().filter_map(|thread| thread.last_served_ns).max() {
            Some(at_ns) => {
                format!("last served a request at {}, and did not recover", seconds(at_ns))
            }
            None => "never served a request".to_owned(),
        };
        let sentence = match phase.fault_changed_at.map(|at| seconds(at.as_ns())) {
            Some(healed) if phase.is_final => format!(
                "The nodes {stopped}. No fault was active after {healed}, but all {all} final \
                 operations {outcome}."
            ),
            Some(healed) => format!(
                "The nodes {stopped}. No fault was active after {healed}, but all {all} \
                 operations that began at least {grace_s} s later {outcome}."
            ),
            None => format!(
                "The nodes stopped serving requests: all {all} operations that began after the \
                 first {grace_s} s {outcome}."
            ),
        };
        Some(Finding::of(FindingKind::Recovery, sentence, first_failure.as_slice()))
    }

    /// The finding for the first node that served requests and then fell silent.
    fn hang(&self, phase: &Phase, replies: &ReplyLog) -> Option<Finding> {
        let hang_of = |(node, unanswered): (&NodeId, u64)| {
            let threads = self.threads.iter().enumerate();
            let threads = threads.filter(|(index, _)| phase.node(*index) == node);
            let threads = threads.map(|(_, thread)| thread);
            let served_ns = threads.clone().filter_map(|thread| thread.last_served_ns).max()?;
            let (timeout_ns, index) =
                threads.clone().filter_map(|thread| thread.last_timeout).max()?;
            let silence = Duration::from_nanos(timeout_ns.saturating_sub(served_ns));
            // Final reads may be far more expensive than other requests, so they are not enough.
            let final_timeouts: u64 = threads.map(|thread| thread.final_timeouts).sum();
            if unanswered < MIN_FAILED.max(final_timeouts + 1)
                || silence < PERMANENT
                || !self.is_past_recovery(phase, timeout_ns)
            {
                return None;
            }
            let (name, served) = (excerpt(node.as_str(), 80), seconds(served_ns));
            let facts = format!(
                "it last served a request at {served}, and never replied to its last {}",
                count(unanswered, "request")
            );
            let noun = node_or_host(&name);
            let sentence = match phase.fault_changed_at.map(Time::as_ns) {
                Some(healed_ns) if served_ns < healed_ns => format!(
                    "{noun} {name} did not recover: {facts}, although the last fault ended at {}.",
                    seconds(healed_ns)
                ),
                _ => format!("{noun} {name} stopped replying: {facts}."),
            };
            Some(Finding::of(FindingKind::Recovery, sentence, [index]).of_node(node.as_str()))
        };
        replies.unanswered().find_map(hang_of)
    }

    /// The functions that are no longer served, although others may be.
    fn lapses(&self, phase: &Phase, replies: &ReplyLog) -> Vec<Lapse<'_>> {
        let Some(healed_at) = phase.fault_changed_at else { return Vec::new() };
        let mut lapses = self.functions.lapses(healed_at.as_ns(), self.node_count);
        lapses.retain(|lapse| !self.functions.is_only_slow(lapse, replies));
        lapses
    }
}

/// Whether a node executed the operation, or rejected it because of the data.
fn is_served(operation: &Operation) -> bool {
    // The `fail` replies of a workload file are recorded by their type.
    let is_declared_failure =
        operation.kind == OperationKind::Fail && matches!(operation.error, Some(Value::String(_)));
    operation.is_ok() || operation.is_refused() || is_declared_failure
}

/// `error temporarily-unavailable ("no quorum")`.
fn describe_error(operation: &Operation) -> String {
    let Some(name) = operation.error_name() else { return "an unusable reply".to_owned() };
    match error_text(operation) {
        "" => format!("error {name}"),
        text => format!("error {name} (\"{}\")", excerpt(text, 80)),
    }
}

/// A code without a name is indefinite, like a crash.
fn error_code(operation: &Operation) -> ErrorCode {
    let known = ErrorCode::REGISTRY.iter().find(|it| Some(it.name) == operation.error_name());
    known.map_or(ErrorCode::CRASH, |it| it.code)
}

fn error_text(operation: &Operation) -> &str {
    let text = operation.error.as_ref().and_then(|error| error.as_sequence()?.get(1)?.as_str());
    text.unwrap_or_default()
}

fn seconds(time_ns: u64) -> String {
    format!("{:.3} s", time_ns as f64 / 1e9)
}
