//! Why a client received no reply.

use glomers_check::{Text, text};
use glomers_text::{count, grouped};

use crate::case::Case;
use crate::evidence::{Evidence, EvidenceKind};
use crate::question::Limit;
use crate::recording::{Call, Recording, Transfer};
use crate::step::Step;
use crate::wording::{and, clip, crashed, fate, kind, name, names, seconds, tally};

/// How many types of message describe what a silent node was doing. A retry loop has two.
const MAX_KINDS: usize = 2;

/// The last request of an operation without a result, if the case is about such a failure. In a
/// safety violation, it is irrelevant why one of the operations timed out.
pub(super) fn failed_request<'a>(case: &Case<'a>) -> Option<&'a Transfer> {
    let question = case.question;
    let is_relevant = question.kind.is_none()
        || question.is_about_liveness()
        || question.limit.is_some_and(|limit| limit != Limit::Outage);
    let call = case.calls.iter().find(|call| is_relevant && !call.has_result())?;
    case.run.requests_of(call).last()
}

/// A request that reached its node, and has no reply.
pub(super) fn unanswered<'a>(case: &Case<'a>) -> Option<&'a Transfer> {
    failed_request(case)
        .filter(|request| request.arrival().is_some() && case.run.reply_to(request).is_none())
}

/// The node replied to another client, or without the request's id.
pub(super) fn misaddressed(case: &Case<'_>) -> Option<Evidence> {
    let (run, request) = (case.run, unanswered(case)?);
    let stray = run.sent_in(run.handling(request)).iter().find(|sent| {
        let is_answer = run
            .request_of(sent)
            .and_then(|other| run.reply_to(other))
            .is_some_and(|first| first.index == sent.index);
        let has_id = sent.in_reply_to() == request.msg_id();
        sent.src == request.dest
            && sent.dest.is_client()
            && !is_answer
            && (has_id || sent.dest == request.src)
    })?;
    let (node, operation) = (name(&request.dest), run.operation(request));
    let id = request.msg_id().unwrap_or_default();
    let sentence = match stray.in_reply_to() {
        _ if stray.dest != request.src => text!(
            "{} sent the reply to {} to the wrong client: `dest` was {} instead of {}.",
            node,
            operation,
            name(&stray.dest),
            name(&request.src)
        ),
        None => {
            text!("{} replied to {} without `in_reply_to`, which must be {id}.", node, operation)
        }
        Some(wrong) => {
            text!(
                "{} replied to {} with `in_reply_to` {} instead of {id}.",
                node,
                operation,
                clip(wrong, 40)
            )
        }
    };
    Some(
        Evidence::cause(EvidenceKind::MisaddressedReply, sentence)
            .steps(run.show(&[request, stray])),
    )
}

/// The node forwarded the request and received a reply, but did not answer its client.
pub(super) fn not_relayed(case: &Case<'_>) -> Option<Evidence> {
    unanswered(case)
        .and_then(|request| explain_unrelayed(case.run, request))
        .or_else(|| never_relays(case))
}

/// A node that acknowledged no write during an outage never completes a request that it forwards.
fn never_relays(case: &Case<'_>) -> Option<Evidence> {
    let (run, end) = (case.run, case.outage_end()?);
    case.requests.iter().find_map(|failed| {
        let is_forwarded = |request: &&Transfer| {
            request.dest == failed.dest && run.forwards(request).next().is_some()
        };
        let forwarded = || run.client_requests().filter(is_forwarded);
        if forwarded().any(|request| run.call_of(request).is_some_and(Call::has_result)) {
            return None;
        }
        let is_unanswered_write = |request: &&Transfer| {
            (failed.sequence()..=end).contains(&request.sequence())
                && request.kind() != Some("read")
                && run.reply_to(request).is_none()
        };
        forwarded().filter(is_unanswered_write).find_map(|write| explain_unrelayed(run, write))
    })
}

fn explain_unrelayed(run: &Recording, request: &Transfer) -> Option<Evidence> {
    let period = run.handling(request);
    let forward = run.forwards(request).find(|forward| forward.kind() == request.kind())?;
    // A verbatim copy has the client's `msg_id`, and its reply is paired like any other.
    let reply = run.reply_to(forward).filter(|reply| reply.arrives_before(period.end))?;
    // In a broadcast the node may be waiting for other copies.
    let mut others = run.sent_while_handling(request).filter(|sent| sent.kind() == request.kind());
    if run.incidents_of(&request.dest, period).next().is_some()
        || others.any(|sent| sent.dest != forward.dest)
    {
        return None;
    }
    let sentence = text!(
        "{} forwarded {} to {} and received `{}`, but never replied to the client.",
        name(&request.dest),
        run.operation(request),
        name(&forward.dest),
        kind(reply)
    );
    Some(
        Evidence::cause(EvidenceKind::ReplyNotRelayed, sentence)
            .steps(run.show(&[request, forward, reply])),
    )
}

/// Where a request or its reply ended up, and what a silent node was doing meanwhile.
pub(super) fn no_reply(case: &Case<'_>) -> Option<Evidence> {
    let run = case.run;
    if case.question.kind.is_some() {
        failed_request(case)?;
    }
    let call = case.calls.iter().find(|call| !call.has_result() || !call.has_request())?;
    let operation = call.name();
    let Some(request) = run.requests_of(call).last() else {
        let sentence = text!("{} sent no request.", operation).capitalized();
        return Some(Evidence::fact(EvidenceKind::NoReply, sentence));
    };
    let (node, ended) = (name(&request.dest), call.completion.as_ref().map(|(at, _)| *at));
    let crash = run.crash(&request.dest, run.handling(request));
    let (sentence, explains) = match (run.reply_to(request), request.arrival(), crash) {
        (None, None, _) => {
            let sentence = text!("The request of {} was {}.", operation, fate(request));
            (sentence, request.loss().is_some())
        }
        (None, Some(_), Some(crash)) => {
            (text!("{} {} before it replied to {}.", node, crashed(crash), operation), true)
        }
        (None, Some(at), None) => (
            text!("{} received {} at {}, and never replied.", node, operation, seconds(at.time)),
            false,
        ),
        (Some(reply), ..) => match ended {
            Some(ended) if ended < reply.sent => {
                let (late, timeout) = (seconds(reply.sent.time), seconds(ended.time));
                let sentence = text!(
                    "{} replied to {} at {}, after the client had timed out at {}.",
                    node,
                    operation,
                    late,
                    timeout
                );
                (sentence, true)
            }
            _ if reply.arrival().is_some() => return None,
            _ => (text!("The reply to {} was {}.", operation, fate(reply)), reply.loss().is_some()),
        },
    };
    let mut evidence = Evidence::cause(EvidenceKind::NoReply, sentence).steps(run.show(&[request]));
    evidence.steps.extend(run.show(run.reply_to(request).as_slice()));
    let is_slow =
        run.reply_to(request).is_some_and(|reply| ended.is_some_and(|ended| ended < reply.sent));
    let was_silent = is_slow || (run.reply_to(request).is_none() && crash.is_none());
    if was_silent && let Some((activity, steps)) = activity(run, request) {
        evidence.sentence = text!("{} {}", evidence.sentence, activity);
        evidence.steps.extend(steps);
    }
    let is_undisturbed = run.incidents_of(&request.dest, 0..u64::MAX).next().is_none();
    let is_local = run.truncated_at.is_none() && run.is_local(request);
    let hint = "the node contacted no other host in that time. A handler that sleeps or blocks \
        delays every later message.";
    let evidence = evidence.hint_if(is_slow && is_undisturbed && is_local, hint);
    Some(evidence.only_if(explains))
}

/// The most frequent messages that a node sent while its client waited for a reply.
fn activity(run: &Recording, request: &Transfer) -> Option<(Text, Vec<Step>)> {
    let arrival = request.arrival()?;
    let timeout = run.call_of(request)?.completion.as_ref().map(|(at, _)| *at);
    let end = timeout.map_or(u64::MAX, |at| at.sequence);
    let own = |range| run.sent_in(range).iter().filter(|sent| sent.src == request.dest);

    let mut parts = Vec::new();
    let mut steps = Vec::new();
    let kinds = tally(&mut own(arrival.sequence..end).map(kind));
    for (frequent, _) in kinds.iter().take(MAX_KINDS) {
        let group = Vec::from_iter(own(arrival.sequence..end).filter(|it| kind(it) == *frequent));
        parts.push(describe_group(run, &group));
        steps.extend(run.show_group(&group, None));
    }
    if !parts.is_empty() {
        let bound = if run.truncated_at.is_some() { "at least " } else { "" };
        let rest: u64 = kinds.iter().skip(MAX_KINDS).map(|(_, total)| total).sum();
        if rest > 0 {
            parts.push(count(rest, "other message").into());
        }
        return Some((
            text!("While the client waited, the node sent {bound}{}.", and(parts)),
            steps,
        ));
    }

    // That a node sent nothing is known only from the whole journal.
    if run.truncated_at.is_some() {
        return None;
    }
    let is_pending =
        |sent: &&Transfer| !run.reply_to(sent).is_some_and(|reply| reply.arrives_before(end));
    let last = own(0..arrival.sequence).rfind(|sent| sent.is_request()).filter(is_pending);
    let wait = last.map(|last| {
        text!(
            " Its last request, a `{}` to {} at {}, still had no reply.",
            kind(last),
            name(&last.dest),
            seconds(last.sent.time)
        )
    });
    Some((
        text!("While the client waited, the node sent nothing.{}", wait.unwrap_or_default()),
        run.show(last.as_slice()),
    ))
}

/// Messages of one type, with their usual outcome: ``9 `cas` requests to lin-kv (8 failed …)``.
fn describe_group(run: &Recording, group: &[&Transfer]) -> Text {
    let outcome = |sent: &&Transfer| match run.reply_to(sent) {
        _ if sent.loss().is_some() => Some("dropped".to_owned()),
        Some(reply) if reply.loss().is_some() => Some("had the reply dropped".to_owned()),
        Some(reply) => Some(match reply.error_code() {
            Some(code) => format!("failed with error {}", code.0),
            None => format!("answered with `{}`", kind(reply)),
        }),
        None => sent.is_request().then(|| "unanswered".to_owned()),
    };
    let total = group.len() as u64;
    let usual = match tally(&mut group.iter().filter_map(outcome)).first() {
        Some((outcome, _)) if total == 1 => format!(" ({outcome})"),
        Some((outcome, times)) if *times == total => format!(" (all {outcome})"),
        Some((outcome, times)) => format!(" ({} {outcome})", grouped(*times)),
        None => String::new(),
    };
    let receivers = match group.iter().any(|sent| sent.dest.is_client()) {
        true => "clients".into(),
        false => names(&mut group.iter().map(|sent| &sent.dest)),
    };
    let noun = if group[0].is_request() { "request" } else { "message" };
    let messages = count(total, &format!("`{}` {noun}", kind(group[0])));
    text!("{messages} to {}{usual}", receivers)
}
