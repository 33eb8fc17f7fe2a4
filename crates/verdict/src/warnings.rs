//! Warnings, which do not affect the verdict: unusable replies, panics, many failed operations,
//! faults without effect, an overloaded machine.

use glomers_check::{Finding, Value};
use glomers_plan::{HostKind, Plan};
use glomers_protocol::ErrorCode;
use glomers_run::Lateness;
use glomers_text::{count, grouped, listed};
use glomers_workloads::clients::{ErrorTally, ReplyFault, ReplyLog, RequestTally};
use serde::de::value::{self, StrDeserializer};
use serde::{Deserialize, Serialize};

use crate::ordinary::is_result;
use crate::run_facts::OperationCounts;

/// A run gets a warning if a smaller share of its operations has a result.
const MIN_RESULT_SHARE: f64 = 0.8;
/// If faults are injected, timeouts are expected up to this share of the requests.
const EXPECTED_TIMEOUTS: f64 = 0.2;
/// If the 99th percentile of the workbench's lateness reaches this, it measures its machine and not
/// the nodes.
const SLOW_P99_MS: f64 = 10.0;
/// The clients fell behind if they invoked less than this share of the planned operations.
const MIN_RATE_SHARE: f64 = 0.8;

/// Something worth knowing about a run that does not affect the verdict.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Warning {
    /// What it is about.
    pub kind: WarningKind,
    /// How often that happened.
    pub count: u64,
    /// The warning in words. It may quote what a node sent, escaped and shortened.
    pub sentence: String,
    /// A likely cause or what to try next, without the prefix `hint:`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub hint: Option<String>,
}

/// What a [`Warning`] is about, in display order. The kinds that most often explain a failed run
/// come first.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum WarningKind {
    /// Replies that answered no request.
    UnusableReply,
    /// Requests that were answered with error 13, as by a handler that panicked.
    Crash,
    /// Requests that were answered with another error.
    ErrorReply,
    /// Requests without a usable reply in time.
    TimeOut,
    /// Requests that were answered more than once.
    SecondReply,
    /// Replies that came after the timeout.
    LateReply,
    /// Reads rarely return the writes that their own node acknowledged.
    WritesNotRead,
    /// No write became visible on another node.
    NoReplication,
    /// The nodes sent an extreme number of messages per operation.
    ManyMessages,
    /// An option had no effect.
    IgnoredOption,
    /// A remark of a checker on a run that is not invalid.
    Checker,
    /// Most operations did not succeed.
    FewSucceeded,
    /// Faults that affected no node and no link.
    IdleFault,
    /// Faults that no operation overlapped.
    FaultWithoutOperations,
    /// The machine was too busy for the latencies to mean much.
    SlowMachine,
    /// Something unusual that a node did, though it is allowed.
    NodeNote,
}

impl WarningKind {
    /// The name in results, such as `late-reply`.
    pub fn name(self) -> &'static str {
        match self {
            Self::UnusableReply => "unusable-reply",
            Self::Crash => "crash",
            Self::ErrorReply => "error-reply",
            Self::TimeOut => "time-out",
            Self::SecondReply => "second-reply",
            Self::LateReply => "late-reply",
            Self::WritesNotRead => "writes-not-read",
            Self::NoReplication => "no-replication",
            Self::ManyMessages => "many-messages",
            Self::IgnoredOption => "ignored-option",
            Self::Checker => "checker",
            Self::FewSucceeded => "few-succeeded",
            Self::IdleFault => "idle-fault",
            Self::FaultWithoutOperations => "fault-without-operations",
            Self::SlowMachine => "slow-machine",
            Self::NodeNote => "node-note",
        }
    }

    /// The kind with this [name](Self::name).
    pub(crate) fn named(name: &str) -> Option<Self> {
        Self::deserialize(StrDeserializer::<value::Error>::new(name)).ok()
    }
}

impl Warning {
    /// A warning about something that happened `count` times.
    pub fn new(kind: WarningKind, count: u64, sentence: impl Into<String>) -> Self {
        Self { kind, count, sentence: sentence.into(), hint: None }
    }

    /// Adds a hint.
    #[must_use]
    pub fn with_hint(self, hint: impl Into<String>) -> Self {
        Self { hint: Some(hint.into()), ..self }
    }

    /// A checker's finding that does not decide the verdict.
    pub(crate) fn of_finding(finding: Finding) -> Self {
        Self::new(WarningKind::Checker, 1, finding.sentence)
    }
}

/// `:warnings` of the results.
pub(crate) fn to_value(warnings: &[Warning]) -> Value {
    let entry = |warning: &Warning| {
        let entries = [
            ("kind", Value::keyword(warning.kind.name())),
            ("count", Value::from(warning.count)),
            ("sentence", Value::from(warning.sentence.as_str())),
        ];
        let hint = warning.hint.as_deref().map(|hint| ("hint", Value::from(hint)));
        Value::record(entries.into_iter().chain(hint))
    };
    Value::Vector(warnings.iter().map(entry).collect())
}

/// The failed requests that are normal in a run, and get no warning.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Expected {
    /// The run has no faults.
    Nothing,
    SomeTimeouts,
    /// Requests failed only around faults, and within the plan's limits on the availability.
    Unavailability,
    /// Under faults, the drivers of real servers report all kinds of errors.
    Errors,
}

impl Expected {
    fn includes(self, code: ErrorCode) -> bool {
        // Maelstrom's libraries reply with `crash` when a handler's own request times out.
        const UNAVAILABLE: [ErrorCode; 4] = [
            ErrorCode::TIMEOUT,
            ErrorCode::TEMPORARILY_UNAVAILABLE,
            ErrorCode::CRASH,
            ErrorCode::ABORT,
        ];
        self == Self::Errors || (self == Self::Unavailability && UNAVAILABLE.contains(&code))
    }

    /// The share of the requests that may time out.
    fn timeouts(self) -> f64 {
        match self {
            Self::Nothing => 0.0,
            Self::SomeTimeouts | Self::Errors => EXPECTED_TIMEOUTS,
            Self::Unavailability => 1.0,
        }
    }
}

/// The warnings about the clients' requests.
pub(crate) fn of_replies(replies: &ReplyLog, expected: Expected, hosts: HostKind) -> Vec<Warning> {
    let is_expected = |fault| fault == ReplyFault::Late && expected == Expected::Unavailability;
    let unusable = replies.unusable().filter(|it| !is_expected(it.fault)).map(|unusable| {
        let kind = match unusable.fault {
            ReplyFault::SecondReply => WarningKind::SecondReply,
            ReplyFault::Late => WarningKind::LateReply,
            ReplyFault::NoInReplyTo
            | ReplyFault::InReplyToNotAnInteger
            | ReplyFault::UnknownRequest
            | ReplyFault::NoType
            | ReplyFault::RepeatedKey => WarningKind::UnusableReply,
        };
        let warning = Warning::new(kind, unusable.count, unusable.to_string());
        // A late reply has too many possible causes.
        match unusable.fault {
            ReplyFault::Late => warning,
            fault => warning.with_hint(format!("this usually means that {}.", fault.usual_cause())),
        }
    });
    let requests = replies.requests().iter();
    unusable
        .chain(requests.flat_map(|request| of_request(request, replies, expected, hosts)))
        .collect()
}

/// The texts of the error replies that get a warning.
pub(crate) fn error_texts(replies: &ReplyLog) -> Vec<String> {
    let errors = replies.requests().iter().flat_map(|RequestTally { kind, errors, .. }| {
        errors.iter().filter(|(code, error)| !is_result(kind, **code) && !error.text.is_empty())
    });
    errors.map(|(_, error)| error.text.clone()).collect()
}

fn of_request(
    request: &RequestTally,
    replies: &ReplyLog,
    expected: Expected,
    hosts: HostKind,
) -> Vec<Warning> {
    let RequestTally { kind, sent, timed_out, timeout, timed_out_by_node, errors } = request;
    let share = |number: u64| match sent {
        1 => format!("The only `{kind}` request"),
        _ => format!("{} of {} `{kind}` requests", grouped(number), grouped(*sent)),
    };
    let describe = |error: &ErrorTally, name: &str| {
        let first = if error.count == 1 { "on" } else { "first on" };
        let text = match error.text.as_str() {
            "" => String::new(),
            text => format!(": \"{text}\""),
        };
        format!("{} failed with {name}, {first} {}{text}.", share(error.count), error.node)
    };
    let mut warnings = Vec::new();
    for (&code, error) in
        errors.iter().filter(|(code, _)| !is_result(kind, **code) && !expected.includes(**code))
    {
        // The client of a server reports an exception of its driver with this code.
        if code == ErrorCode::CRASH && hosts.has_servers() {
            let sentence = format!(
                "The outcome of {} of {} `{kind}` requests is unknown. The client of {} reported: \
                 \"{}\".",
                grouped(error.count),
                grouped(*sent),
                error.node,
                error.text
            );
            warnings.push(Warning::new(WarningKind::ErrorReply, error.count, sentence));
            continue;
        }
        let name = code.name().map_or_else(String::new, |name| format!(" ({name})"));
        let sentence = describe(error, &format!("error {}{name}", code.0));
        let kind =
            if code == ErrorCode::CRASH { WarningKind::Crash } else { WarningKind::ErrorReply };
        warnings.push(Warning::new(kind, error.count, sentence));
    }
    if let Some(error) = replies.errors_without_code(kind) {
        let sentence = describe(error, "an error without a `code`");
        warnings.push(Warning::new(WarningKind::ErrorReply, error.count, sentence).with_hint(
            "every error needs an integer `code`; without it, the client can't know whether the \
             operation took effect.",
        ));
    }
    if *timed_out as f64 > expected.timeouts() * *sent as f64 {
        let sentence = format!(
            "{} timed out: no usable reply from {} within {} s.",
            share(*timed_out),
            listed(timed_out_by_node.keys()),
            timeout.as_secs_f64()
        );
        warnings.push(Warning::new(WarningKind::TimeOut, *timed_out, sentence));
    }
    warnings
}

/// A warning if only few operations have a result.
pub(crate) fn of_counts(counts: &OperationCounts) -> Option<Warning> {
    let with_result = counts.ok + counts.refused;
    if counts.ok == 0 || with_result as f64 >= MIN_RESULT_SHARE * counts.invoked as f64 {
        return None;
    }
    let sentence = format!(
        "Only {} of {} succeeded ({:.0}%).",
        grouped(counts.ok),
        count(counts.invoked, "operation"),
        100.0 * counts.ok as f64 / counts.invoked as f64
    );
    Some(Warning::new(WarningKind::FewSucceeded, counts.invoked - with_result, sentence))
}

/// A warning for a valid run without messages between nodes, if its workload needs some. Weakly
/// isolated transactions need none, and have a warning of their own.
pub(crate) fn of_silence(plan: &Plan) -> Option<Warning> {
    const REPLICATED: [&str; 6] =
        ["broadcast", "g-set", "g-counter", "pn-counter", "kafka", "lin-kv"];
    let has_peers = plan.nodes.len().min(plan.concurrency) > 1 && plan.operations.is_none();
    let sentence = "The nodes sent no message to each other or to a built-in service. If they \
        share files or sockets instead, latency and network faults have no effect on them.";
    (has_peers && REPLICATED.contains(&plan.workload.as_str()))
        .then(|| Warning::new(WarningKind::NodeNote, 1, sentence))
}

/// A warning if the machine was so slow that it may have affected a latency limit, the number of
/// operations, or a node's first answer. `counts` is `None` if the run did not start.
pub(crate) fn of_lateness(
    lateness: &Lateness,
    plan: &Plan,
    counts: Option<&OperationCounts>,
) -> Option<Warning> {
    if lateness.p99_ms() < SLOW_P99_MS {
        return None;
    }
    let judges_latency =
        plan.expectations.iter().any(|expectation| expectation.figure().is_latency());
    let wanted = (plan.rate_hz * plan.time_limit.as_secs_f64()) as u64;
    let is_scripted = plan.operations.is_some();
    let consequence = match counts {
        None => "A node that did not reply in time may not be at fault.".to_owned(),
        // Clients that wait for a timeout fall behind on any machine.
        Some(&OperationCounts { invoked, timed_out: 0, .. })
            if !is_scripted && (invoked as f64) < MIN_RATE_SHARE * wanted as f64 =>
        {
            format!(
                "The clients invoked {} instead of about {}.",
                count(invoked, "operation"),
                grouped(wanted)
            )
        }
        _ if judges_latency => "That may explain a latency above its target.".to_owned(),
        _ => return None,
    };
    let sentence = format!(
        "This machine was overloaded: timers fired up to {:.0} ms late (p99 {:.0} ms). \
         {consequence}",
        lateness.max_ms(),
        lateness.p99_ms()
    );
    Some(Warning::new(WarningKind::SlowMachine, lateness.count(), sentence))
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use glomers_protocol::RpcError;
    use glomers_workloads::clients::reply_log_of;

    use super::*;

    #[test]
    fn errors_are_reported_with_their_share_code_and_text() {
        let replies = reply_log_of(|client| {
            for number in 0..40 {
                client.sent("read");
                if number < 12 {
                    let error = RpcError::new(ErrorCode::TEMPORARILY_UNAVAILABLE, "no leader yet");
                    client.failed("read", &"n1".into(), &error);
                }
            }
            client.sent("cas");
            client.failed(
                "cas",
                &"n1".into(),
                &RpcError::new(ErrorCode::PRECONDITION_FAILED, "expected 1"),
            );
        });
        let warnings = of_replies(&replies, Expected::Nothing, HostKind::Program);
        assert_eq!(
            warnings.iter().map(|warning| warning.sentence.as_str()).collect::<Vec<_>>(),
            [
                r#"12 of 40 `read` requests failed with error 11 (temporarily-unavailable), first on n1: "no leader yet"."#
            ]
        );
    }

    #[test]
    fn timeouts_are_reported_unless_faults_explain_them() {
        let replies = reply_log_of(|client| {
            for number in 0..10 {
                let msg_id = client.sent("read");
                if number < 2 {
                    client.timed_out("read", msg_id, &"n1".into(), Duration::from_secs(5));
                }
            }
        });
        let sentence = "2 of 10 `read` requests timed out: no usable reply from n1 within 5 s.";
        assert_eq!(
            of_replies(&replies, Expected::Nothing, HostKind::Program),
            [Warning::new(WarningKind::TimeOut, 2, sentence)]
        );
        assert_eq!(of_replies(&replies, Expected::SomeTimeouts, HostKind::Program), []);
    }

    #[test]
    fn a_limit_on_the_availability_covers_only_the_errors_that_faults_cause() {
        let warnings = |code, expected| {
            let replies = reply_log_of(|client| {
                client.sent("read");
                client.failed("read", &"n1".into(), &RpcError::new(code, ""));
            });
            of_replies(&replies, expected, HostKind::Program).len()
        };
        assert_eq!(warnings(ErrorCode::CRASH, Expected::SomeTimeouts), 1);
        assert_eq!(warnings(ErrorCode::CRASH, Expected::Unavailability), 0);
        assert_eq!(warnings(ErrorCode::NOT_SUPPORTED, Expected::Unavailability), 1);
    }

    #[test]
    fn a_low_share_of_results_is_reported() {
        let counts = |ok, refused| OperationCounts {
            invoked: 100,
            ok,
            refused,
            ..OperationCounts::default()
        };
        let warning = of_counts(&counts(44, 0)).expect("44% is too low");
        assert!(
            warning.sentence.starts_with("Only 44 of 100 operations succeeded (44%)"),
            "{warning:?}"
        );
        assert_eq!(of_counts(&counts(44, 50)), None);
        assert_eq!(of_counts(&counts(100, 0)), None);
    }

    #[test]
    fn a_slow_machine_is_reported_only_if_it_matters() {
        let mut lateness = Lateness::default();
        (0..100).for_each(|_| lateness.record(Duration::from_millis(34)));
        let mut plan = Plan::new("echo", 1);
        let counts = |invoked, timed_out| OperationCounts {
            invoked,
            timed_out,
            ..OperationCounts::default()
        };
        assert_eq!(of_lateness(&lateness, &plan, Some(&counts(18, 6))), None);
        assert_eq!(of_lateness(&lateness, &plan, Some(&counts(290, 0))), None);
        let sentence = |plan: &Plan, invoked: Option<&OperationCounts>| {
            of_lateness(&lateness, plan, invoked).expect("34 ms is too late").sentence
        };
        assert!(
            sentence(&plan, Some(&counts(150, 0)))
                .contains("invoked 150 operations instead of about 300")
        );
        assert!(sentence(&plan, None).contains("may not be at fault"));
        plan.expectations = vec!["latency.p99<100ms".parse().expect("an expectation")];
        let judged = sentence(&plan, Some(&counts(290, 0)));
        assert!(
            judged.contains("34 ms late") && judged.contains("a latency above its target"),
            "{judged}"
        );
        assert_eq!(of_lateness(&Lateness::default(), &plan, None), None);
    }
}
