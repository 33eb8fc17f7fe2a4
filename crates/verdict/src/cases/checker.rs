//! Judges the executions of a test program.
//!
//! A failure counts against the servers only if a fault or a concurrent execution may have caused
//! it. Otherwise the test or its configuration is more likely to be wrong, and the run is unknown.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::rc::Rc;
use std::time::Duration;

use glomers_check::{
    Checker, CompactSort, Finding, FindingKind, Operation, OperationKind, Pairing, RemarkKind,
    Validity, Value, Verdict,
};
use glomers_launcher::CHECK;
use glomers_text::similarity::pattern;
use glomers_text::{count, joined};
use glomers_wire::commit_name;
use glomers_workloads::clients::is_timeout;
use glomers_workloads::test_program::completion::{
    CONTAINER_ADVICE, LENIENT, MENTIONS_CONTAINERS, OBSTACLES, Requests, outcome,
};

use crate::cases::without_cases::{self, Circumstances};
use crate::cases::{CaseResult, CaseVerdict, Cause, Reason, Ruling};

/// The key in the results that lists the messages of the first failures that a fault explains.
pub const ALLOWED_FAILURES: &str = "allowed-failures";
/// In stored histories, the key of a failed execution's last closed port of `localhost`.
const CLOSED_PORT: &str = "closed-localhost-port";
const MAX_ALLOWED_FAILURES: usize = 50;

/// Parts of the messages with which systems and libraries report a failed request, in lower case.
/// Some stored histories have no other evidence.
const CONNECTION_ERRORS: [&str; 10] = [
    "connection",
    "econn",
    "disconnected",
    "broken pipe",
    ": eof",
    "hang up",
    "fetch failed",
    "timed out",
    "timeout",
    "unavailable",
];

/// The rulings of a run. Those on an execution must be there before its completion is observed.
pub(crate) type Rulings = Rc<RefCell<Vec<Ruling>>>;

#[derive(Default)]
pub(crate) struct Executions {
    rulings: Rulings,
    /// The index of each open invocation.
    open: Pairing<u64>,
    open_count: usize,
    /// Whether a fault has begun, or two executions have overlapped.
    is_disturbed: bool,
    /// The executions of `run` that succeeded, and those that did not.
    ok_count: u64,
    fail_count: u64,
    /// The first failure of each kind that counts against the servers.
    violations: Vec<Failed>,
    /// What control runs have shown about the first one, and its hint.
    remarks: Vec<Finding>,
    /// Why the failures of this run prove nothing.
    doubts: Vec<Finding>,
    allowed: Vec<Failed>,
    /// The first failure that may or may not count against the servers.
    undecided: Vec<Finding>,
    /// The entries of the nemesis that began faults, less those that ended them.
    active_faults: i64,
    /// The index and the time of its last entry.
    last_fault: Option<(u64, u64)>,
    /// Whether it is a run of a sweep, which has seen the test pass without faults.
    is_checked: bool,
}

/// An execution that did not succeed.
struct Failed {
    kind: FindingKind,
    /// The launcher's description, such as `exited with status 1: assert 2 == 1`. Further lines
    /// quote the output.
    outcome: String,
    operations: Vec<u64>,
}

impl Checker for Executions {
    fn observe(&mut self, operation: &Operation) {
        if !operation.is_client() {
            self.is_disturbed = true;
            let is_end = matches!(operation.f.as_str(), "start" | "resume")
                || operation.f.starts_with("stop-");
            self.active_faults += if is_end { -1 } else { 1 };
            self.last_fault = Some((operation.index, operation.time_ns));
        } else if operation.is_invoke() {
            self.open.begin(operation.process, operation.index);
            self.open_count += 1;
            self.is_disturbed |= self.open_count > 1;
        } else if let Some(invocation) = self.open.end(operation.process) {
            self.open_count -= 1;
            self.complete(invocation, operation);
        }
    }

    fn has_violation(&self) -> bool {
        !self.violations.is_empty()
    }

    fn finish(mut self: Box<Self>) -> Verdict {
        // The test's own assertions say more than its failed requests.
        self.violations
            .compact_sort_by_key(|failed| failed.kind == FindingKind::TestConnectionError);
        let (validity, findings) = if let Some(first) = self.violations.first() {
            let mut findings: Vec<_> = self.violations.iter().map(|it| it.finding("The")).collect();
            if first.kind == FindingKind::TestConnectionError {
                self.remarks.push(hint(
                    "requests are expected to fail under faults. Retry them in the test, or set \
                     `allow-failure = true` in [test].",
                ));
            }
            // A remark belongs to the finding before it.
            findings.splice(1..1, self.remarks);
            (Validity::Invalid, findings)
        } else if !self.doubts.is_empty() {
            (Validity::Unknown, self.doubts)
        } else if !self.undecided.is_empty() {
            (Validity::Unknown, self.undecided)
        } else if self.ok_count == 0 && !self.is_checked {
            (Validity::Unknown, self.nothing_succeeded())
        } else {
            let remark = |(message, times)| {
                Finding::new(
                    format!("A fault explains {} that {message}", count(times, "execution")),
                    [],
                )
            };
            (
                Validity::Valid,
                grouped_messages(self.allowed.iter().map(Failed::message))
                    .into_iter()
                    .map(remark)
                    .collect(),
            )
        };
        let counts = [("ok-executions", self.ok_count), ("failed-executions", self.fail_count)];
        let mut verdict = Verdict { findings, ..Verdict::new(validity, counts) };
        if !self.allowed.is_empty() {
            let messages = self.allowed.iter().map(|failed| Value::from(failed.message()));
            verdict.results.insert(ALLOWED_FAILURES, Value::Vector(messages.collect()));
        }
        verdict
    }
}

impl Executions {
    pub(crate) fn new(rulings: Rulings) -> Self {
        Self { rulings, ..Self::default() }
    }

    fn complete(&mut self, invocation: u64, completion: &Operation) {
        let is_in_sweep = completion.get(LENIENT).is_some();
        let cases = CaseResult::listed_in(completion, &self.rulings.borrow());
        self.is_checked |= is_in_sweep && (completion.is_ok() || cases.is_some());
        if completion.f != CHECK {
            self.ok_count += u64::from(completion.is_ok());
            self.fail_count += u64::from(!completion.is_ok());
        }
        // An execution succeeds despite the failed attempts that its runner has repeated.
        if completion.is_ok() && cases.is_none() || !self.doubts.is_empty() {
            return;
        }
        let failed = Failed::new(invocation, completion);
        if is_timeout(completion) {
            let sentence = "The host of the test did not report the end of an execution.";
            self.doubts.push(Finding::new(sentence, failed.operations));
        } else if let Some(cases) = cases.as_ref().filter(|_| self.is_disturbed || is_in_sweep) {
            for case in cases {
                self.add(failed.of_case(case), case);
            }
        } else if !self.is_disturbed {
            // A runner's last lines are often only its summary.
            let first = cases.iter().flatten().next().filter(|case| case.is_named());
            let outcome = first.map_or(failed.outcome, CaseResult::outcome);
            self.doubts = self.without_faults(Failed { outcome, ..failed }, completion);
        } else {
            let is_calm = self.active_faults <= 0;
            let since =
                |(_, time_ns)| Duration::from_nanos(completion.time_ns.saturating_sub(time_ns));
            let circumstances = Circumstances {
                calm_for: is_calm.then(|| self.last_fault.map_or(Duration::MAX, since)),
                overlaps_fault: !is_calm
                    || self.last_fault.is_some_and(|(index, _)| index > invocation),
                follows_failure: !self.allowed.is_empty() || !self.undecided.is_empty(),
            };
            let reason = without_cases::of(completion, circumstances);
            self.add(failed, &CaseResult::of_whole(completion, reason));
        }
    }

    /// The findings on an execution that has failed although nothing has disturbed it.
    fn without_faults(&self, failed: Failed, completion: &Operation) -> Vec<Finding> {
        let obstacles = completion.get(OBSTACLES).and_then(Value::as_sequence).unwrap_or_default();
        let obstacles = Vec::from_iter(obstacles.iter().filter_map(Value::as_str));

        let advice = if completion.f != CHECK && self.ok_count > 0 {
            "an earlier execution succeeded. Each one finds the data of those before it, so use \
             fresh keys, or set `repeat = false` in [test]."
                .to_owned()
        } else if completion.get(MENTIONS_CONTAINERS).is_some() {
            format!("the test's output mentions Docker. {CONTAINER_ADVICE}")
        } else if let Some(port) = completion.get(CLOSED_PORT) {
            format!(
                "localhost:{port} refused the test's connection, because no host listens on that \
                 port. Check the port, and that `ready` waits for it."
            )
        } else if Requests::of(completion).is_none()
            && failed.outcome.to_lowercase().contains("refused")
        {
            "the test runs on a host of its own. If it connects to `localhost`, use the name of \
             the server's host instead."
                .to_owned()
        } else {
            "it must pass before faults can reveal anything. `glomers logs` prints the output of \
             all hosts."
                .to_owned()
        };

        // The obstacles say more than the lines of output that follow the message.
        let mut lines = failed.outcome.lines().map(str::to_owned);
        let obstacles = obstacles.iter().map(|sentence| format!("Before that, {sentence}"));
        let lines = Vec::from_iter(lines.next().into_iter().chain(obstacles).chain(lines));
        let failed = Failed { outcome: lines.join("\n"), ..failed };
        vec![failed.finding("Without any fault, the"), hint(&advice)]
    }

    fn add(&mut self, failed: Failed, result: &CaseResult) {
        let reason = result.reason;
        match reason.verdict() {
            CaseVerdict::Wrong
                if self.violations.iter().all(|earlier| earlier.kind != failed.kind) =>
            {
                if self.violations.is_empty() {
                    if reason < Reason::AfterRecovery {
                        self.remarks.push(Finding::remark(evidence(result), []));
                    }
                    self.remarks.extend(result.hint().map(hint));
                }
                self.violations.push(failed);
            }
            CaseVerdict::Review if self.undecided.is_empty() => {
                self.undecided = vec![failed.finding("The"), Finding::remark(evidence(result), [])];
                self.undecided.extend(result.hint().map(hint));
            }
            CaseVerdict::Accepted | CaseVerdict::Interrupted
                if self.allowed.len() < MAX_ALLOWED_FAILURES =>
            {
                self.allowed.push(failed);
            }
            _ => {}
        }
    }

    fn nothing_succeeded(&self) -> Vec<Finding> {
        let kind = FindingKind::NothingSucceeded;
        let Some(Failed { outcome, .. }) = self.allowed.last() else {
            return vec![Finding::of(kind, "The test was never executed.", [])];
        };
        let executions = count(self.fail_count, "execution");
        let sentence = format!("The test never succeeded in {executions}. The last one {outcome}");
        let advice =
            "leave it time between the faults, with --nemesis-interval or --nemesis-delay.";
        vec![Finding::of(kind, sentence, []), hint(advice)]
    }
}

impl Failed {
    fn new(invocation: u64, completion: &Operation) -> Self {
        let outcome = outcome(completion).to_owned();
        let message = outcome.lines().next().unwrap_or_default().to_lowercase();
        let kind = if completion.f == CHECK {
            FindingKind::CheckFailed
        } else if completion.kind == OperationKind::Info {
            FindingKind::TestTimeout
        } else if completion.get("final?").is_none()
            && Requests::of(completion).map_or_else(
                || CONNECTION_ERRORS.iter().any(|error| message.contains(error)),
                |requests| requests == Requests::LastFailed,
            )
        {
            FindingKind::TestConnectionError
        } else {
            FindingKind::TestFailed
        };
        Self { kind, outcome, operations: vec![invocation, completion.index] }
    }

    fn of_case(&self, result: &CaseResult) -> Self {
        // The launcher adds the lines around its own message.
        let is_quoted = !result.is_named() && self.message() == result.message;
        let is_examined =
            result.reason != Reason::MustPass && self.kind == FindingKind::TestConnectionError;
        Self {
            kind: if is_examined { FindingKind::TestFailed } else { self.kind },
            outcome: if is_quoted { self.outcome.clone() } else { result.outcome() },
            operations: self.operations.clone(),
        }
    }

    fn message(&self) -> &str {
        self.outcome.lines().next().unwrap_or_default()
    }

    /// A finding whose sentence begins with `opening`, which ends in an article.
    fn finding(&self, opening: &str) -> Finding {
        let Self { kind, outcome, operations } = self;
        let program = if *kind == FindingKind::CheckFailed { "check" } else { "test" };
        Finding::of(*kind, format!("{opening} {program} {outcome}"), operations.clone())
    }
}

/// The checker for the history of a finished run with these rulings.
pub fn checker_with_rulings(rulings: &[Ruling]) -> Box<dyn Checker> {
    Box::new(Executions::new(Rc::new(RefCell::new(rulings.to_vec()))))
}

/// What the judge has found out about a failure.
fn evidence(result: &CaseResult) -> String {
    let Some(Cause::Effect(effect)) = &result.cause else { return result.explanation() };
    let writes = effect
        .proven_writes()
        .into_iter()
        .map(|write| format!("{} {}", write.outcome.name(), commit_name::label(&write.name)));
    let details = effect.differences.iter().map(ToString::to_string).chain(writes);
    format!("{}: {}. {}", effect.headline(), joined(details, "; "), result.explanation())
}

/// One of each set of messages that differ only in their numbers, with their count. The most
/// frequent comes first.
pub fn grouped_messages<'a>(messages: impl Iterator<Item = &'a str>) -> Vec<(&'a str, u64)> {
    let mut groups: BTreeMap<String, (&str, u64)> = BTreeMap::new();
    for message in messages {
        groups.entry(pattern(message)).or_insert((message, 0)).1 += 1;
    }
    let mut groups = Vec::from_iter(groups.into_values());
    groups.compact_sort_by_key(|(_, count)| u64::MAX - count);
    groups
}

fn hint(advice: &str) -> Finding {
    Finding::new(advice, []).containing(RemarkKind::Hint)
}
