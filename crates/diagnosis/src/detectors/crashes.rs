//! Why a node exited, as far as its messages show. Its log is part of the finding.

use std::time::Duration;

use glomers_check::{FindingKind, text};
use glomers_trace::HostEvent;

use crate::case::Case;
use crate::evidence::{Evidence, EvidenceKind};
use crate::recording::{Incident, Transfer};
use crate::wording::{duration, fate, kind, name};

/// The longest plausible timeout of a request.
const MAX_TIMEOUT: Duration = Duration::from_secs(11);
/// Words with which a program's last output reports a timeout.
const TIMEOUT_WORDS: [&str; 4] = ["timeout", "timed out", "timedout", "deadline"];

/// The first exit of the case's node.
fn exit<'a>(case: &Case<'a>) -> Option<&'a Incident> {
    let mut incidents = case.run.incidents_of(case.question.node.as_ref()?, 0..u64::MAX);
    let exit = incidents.find(|incident| matches!(incident.event, HostEvent::Exited(_)));
    exit.filter(|_| case.question.is_one_of(&[FindingKind::NodeExited]))
}

/// The node's last output names a reply that it received to a message without `msg_id`.
pub(super) fn unexpected_reply(case: &Case<'_>) -> Option<Evidence> {
    let (run, exit) = (case.run, exit(case)?);
    let earlier = run.sent_in(0..exit.at.sequence);
    let (original, reply) = earlier.iter().find_map(|reply| {
        let is_stray = reply.dest == exit.node
            && reply.is_between_nodes()
            && reply.arrives_before(exit.at.sequence)
            && reply.in_reply_to().is_none_or(|id| id == "0")
            && run.request_of(reply).is_none();
        let answered = reply.kind().filter(|_| is_stray)?.strip_suffix("_ok")?;
        let is_original = |sent: &&Transfer| {
            (&sent.src, &sent.dest) == (&reply.dest, &reply.src) && sent.kind() == Some(answered)
        };
        Some((earlier[..reply.index].iter().rfind(is_original)?, reply))
    })?;
    if original.msg_id().is_some() || !case.question.sentence.contains(reply.kind()?) {
        return None;
    }
    let sentence = text!(
        "Before it exited, {} received `{}` from {}: a reply to a `{}` that had no `msg_id`.",
        name(&exit.node),
        kind(reply),
        name(&reply.src),
        kind(original)
    );
    let evidence = Evidence::cause(EvidenceKind::UnexpectedReply, sentence)
        .hint("reply only to messages that have a `msg_id`, or send this one as a request.");
    Some(evidence.steps(run.show(&[original, reply])).steps(vec![exit.step()]))
}

/// The node exited with a timeout, soon after the first of its requests that a fault dropped.
pub(super) fn uncaught_timeout(case: &Case<'_>) -> Option<Evidence> {
    let (run, exit) = (case.run, exit(case)?);
    let earlier = run.sent_in(0..exit.at.sequence);
    let mut requests = earlier.iter().filter(|sent| sent.src == exit.node && sent.is_request());
    let (request, dropped) = requests.find_map(|request| {
        let mut both = [Some(request), run.reply_to(request)].into_iter().flatten();
        Some((request, both.find(|message| message.is_dropped_by_fault())?))
    })?;
    let waited = Some(exit.at.time.since(request.sent.time)).filter(|time| *time <= MAX_TIMEOUT)?;
    let error = case.question.sentence.lines().next()?.to_lowercase();
    TIMEOUT_WORDS.iter().find(|word| error.contains(**word))?;
    let (node, kind, peer) = (name(&exit.node), kind(request), name(&request.dest));
    let subject = match dropped.index == request.index {
        true => text!("{}'s `{kind}` to {}", node.clone(), peer),
        false => text!("The reply to {}'s `{kind}` to {}", node.clone(), peer),
    };
    let (fate, waited) = (fate(dropped), duration(waited));
    let sentence = text!("{} was {fate}, and {} exited {waited} after the request.", subject, node);
    let evidence = Evidence::cause(EvidenceKind::UncaughtTimeout, sentence)
        .hint("a request can time out. Catch the error, and retry.");
    Some(evidence.steps(run.show(&[request, dropped])).steps(vec![exit.step()]))
}
