//! Why a client received no reply.

use glomers_check::text;

use crate::diagnosis::case::Case;
use crate::diagnosis::evidence::{Evidence, EvidenceKind};
use crate::diagnosis::question::Limit;
use crate::diagnosis::recording::{Call, Recording, Transfer};
use crate::diagnosis::wording::{clip, crashed, fate, kind, name, seconds};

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
fn unanswered<'a>(case: &Case<'a>) -> Option<&'a Transfer> {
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

/// Where a request or its reply ended up.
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
    let is_undisturbed = run.incidents_of(&request.dest, 0..u64::MAX).next().is_none();
    let hint = "the node contacted no other host in that time. A handler that sleeps or blocks \
        delays every later message.";
    let evidence = evidence.hint_if(is_slow && is_undisturbed && run.is_local(request), hint);
    Some(evidence.only_if(explains))
}
