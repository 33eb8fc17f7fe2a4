//! Why a node's reply did not reflect a write. These detectors don't interpret the nodes' messages.

use glomers_check::{Text, text};
use glomers_protocol::NodeId;
use rustc_hash::FxHashSet;

use super::delivery::{RETRY_HINT, advise, has_healed};
use crate::case::{Case, Gap};
use crate::evidence::{Claim, Evidence, EvidenceKind};
use crate::reach::Reach;
use crate::recording::{Recording, Transfer};
use crate::values::{self, ClientValue};
use crate::wording::{all, common_fate, crashed, duration, kind, message_counts, name, seconds};

/// The last request during a gap in which the reader received the value from a client, or returned
/// it to one.
fn last_sighting<'a>(run: &'a Recording, gap: &Gap<'a>) -> Option<&'a Transfer> {
    let mut reads = run.client_requests().filter(|read| {
        let is_earlier = run.reply_to(read).is_some_and(|reply| reply.sent < gap.read.sent);
        read.dest == *gap.reader() && read.index > gap.write.index && is_earlier
    });
    let is_acknowledged =
        run.acknowledgment(gap.write).is_some_and(|reply| reply.sent < gap.read.sent);
    let own = (gap.origin() == gap.reader() && is_acknowledged).then_some(gap.write);
    reads.rfind(|read| run.returned(read).contains(&gap.value)).or(own)
}

/// A node crashed with the value, and did not have it afterward.
pub(super) fn lost_in_crash(case: &Case<'_>) -> Option<Evidence> {
    let run = case.run;
    // A replica of a register may have a value on disk that it has not applied yet.
    let is_alone = !run.transfers.iter().any(Transfer::is_internal);
    let is_read = |gap: &&Gap<'_>| gap.is_of_set() || (is_alone && gap.read.kind() == Some("read"));
    case.gaps.iter().filter(is_read).find_map(|gap| {
        let (value, end) = (&gap.value, gap.period.end);
        let delivery =
            case.complete_flow().and_then(|flow| flow.arrival(gap.reader(), flow.id(value)?));
        let delivery = delivery.filter(|sent| sent.is_internal() && sent.index > gap.write.index);
        let evidence = match last_sighting(run, gap).or(delivery) {
            Some(sighting) => {
                let crash = run.crash(gap.reader(), sighting.arrival()?.sequence..end)?;
                let sentence = text!(
                    "{} had {value} when it {} at {}, and did not return it after the restart.",
                    name(gap.reader()),
                    crashed(crash),
                    seconds(crash.at.time)
                );
                let carriers = if sighting.is_internal() { vec![sighting] } else { Vec::new() };
                let evidence = Evidence::cause(EvidenceKind::LostInCrash, sentence)
                    .carried_by(value, &carriers);
                evidence.steps(vec![crash.step()]).steps(run.show_group(&[sighting], Some(value)))
            }
            None => {
                let crash = run.crash(gap.origin(), gap.period.clone())?;
                let acknowledged = run.acknowledgment(gap.write)?.sent;
                let period = gap.period.start..crash.at.sequence;
                let reach = Reach::new(run, gap.origin(), period);
                let mut later = run.client_requests().filter(|read| read.sent > crash.at);
                // A node that never sends anything, or that kept the value, has another problem.
                let ever_sends = run
                    .transfers
                    .iter()
                    .any(|sent| sent.src == *gap.origin() && sent.is_internal());
                if !reach.sent.is_empty()
                    || !ever_sends
                    || later.any(|read| run.returned(read).contains(value))
                {
                    return None;
                }
                let sentence = text!(
                    "{} {} {} after it acknowledged {value}. It had sent no message since \
                     receiving the value, and no later read returned it.",
                    name(gap.origin()),
                    crashed(crash),
                    duration(crash.at.time.since(acknowledged.time))
                );
                Evidence::cause(EvidenceKind::LostInCrash, sentence).steps(vec![crash.step()])
            }
        };
        let hint = "a restart clears memory. Store a value durably, or replicate it, before you \
            acknowledge it.";
        Some(
            evidence
                .hint(hint)
                .steps(run.show(&[gap.write]))
                .steps(run.show_lacking(gap.read, value)),
        )
    })
}

/// A node returned a value of a set, and later did not.
pub(super) fn forgotten(case: &Case<'_>) -> Option<Evidence> {
    let run = case.run;
    case.gaps.iter().filter(|gap| gap.is_of_set()).find_map(|gap| {
        let (value, sighting) = (&gap.value, last_sighting(run, gap)?);
        if run.crash(gap.reader(), sighting.sequence()..gap.period.end).is_some() {
            return None;
        }
        let sentence = text!(
            "{} itself {} {value} at {}, and did not restart before this read.",
            name(gap.reader()),
            if sighting.index == gap.write.index { "acknowledged" } else { "returned" },
            seconds(run.reply_to(sighting)?.sent.time)
        );
        let evidence = Evidence::cause(EvidenceKind::Forgotten, sentence)
            .steps(run.show(&[gap.write, sighting]));
        Some(evidence.steps(run.show_lacking(gap.read, value)))
    })
}

/// No chain of messages led from the write to the reader.
pub(super) fn unreachable(case: &Case<'_>) -> Option<Evidence> {
    let run = case.run;
    case.gaps.iter().find_map(|gap| {
        let missing = gap.is_of_set().then(|| (gap.value.clone(), gap.reader().clone()));
        // The values of a register repeat, so the node may know the value from another write.
        let subject = match case.question.is_about_register() {
            true => text!("the write of {} at {}", gap.value.bare(), seconds(gap.write.sent.time)),
            false => gap.value.to_string().into(),
        };
        let evidence = explain_unreachable(run, gap.write, gap.read, &subject, missing)?;
        Some(advise(run, gap, evidence.steps(run.show_lacking(gap.read, &gap.value))))
    })
}

/// Why the node of `read` could not have known of `write`, if that is so.
pub(super) fn explain_unreachable(
    run: &Recording,
    write: &Transfer,
    read: &Transfer,
    subject: &Text,
    missing: Option<(ClientValue, NodeId)>,
) -> Option<Evidence> {
    let (origin, reader) = (&write.dest, &read.dest);
    let period = write.arrival()?.sequence..run.reply_to(read)?.sequence();
    let reach =
        Some(Reach::new(run, origin, period.clone())).filter(|reach| !reach.includes(reader))?;
    let direct = reach.sent_to(reader);
    let blocked = direct.first().or_else(|| {
        reach.sent.iter().find(|sent| sent.loss().is_some() && !reach.includes(&sent.dest))
    });
    let fate = |messages: &[&Transfer]| match messages.iter().all(|sent| sent.arrival().is_some()) {
        true => "still in flight".to_owned(),
        false => common_fate(messages),
    };
    let reason = match &direct[..] {
        [only] => text!(
            "{}'s `{}`, the only message that could have carried it there, was {}",
            name(&only.src),
            kind(only),
            fate(&direct)
        ),
        [_, ..] => text!(
            "{} messages that could have carried it there were {}",
            all(direct.len()).to_lowercase(),
            fate(&direct)
        ),
        [] if reach.sent.is_empty() => text!(
            "{} had sent nothing to another node or a built-in service since receiving it",
            name(origin)
        ),
        [] if !reach.has_spread() => {
            text!(
                "no message that {} sent after receiving it had reached another host",
                name(origin)
            )
        }
        [] => text!(
            "no later message from {} had reached {}, even through other nodes",
            name(origin),
            name(reader)
        ),
    };
    let sentence = text!("{} could not have known of {}: {}.", name(reader), subject, reason);
    let claim = Claim::Unreachable { from: origin.clone(), to: reader.clone(), period };
    let is_dropped = direct.iter().any(|sent| sent.is_dropped_by_fault());
    let is_eventual = read.field("key").is_none() && read.kind() == Some("read");
    let mut evidence = Evidence::cause(EvidenceKind::Unreachable, sentence)
        .hint_if(is_dropped && is_eventual && has_healed(run, &direct, read), RETRY_HINT)
        .claim(claim)
        .steps(run.show(&[write]));
    // Without a blocked message, show where the news stopped.
    evidence.steps.extend(run.show(blocked.or(reach.sent.first()).copied().as_slice()));
    Some(match blocked {
        Some(blocked) => evidence.suspect(blocked, missing),
        None => evidence,
    })
}

/// The reader received messages, but never returned a value that was written elsewhere.
pub(super) fn never_learned(case: &Case<'_>) -> Option<Evidence> {
    let (run, gap) =
        (case.run, case.gaps.iter().find(|gap| gap.is_of_set() && gap.origin() != gap.reader())?);
    let own_requests = || run.client_requests().filter(|request| request.dest == *gap.reader());
    let own: FxHashSet<ClientValue> =
        own_requests().flat_map(|request| values::written(&request.json())).collect();
    if own_requests().any(|read| run.returned(read).iter().any(|value| !own.contains(value))) {
        return None;
    }
    let is_received = |sent: &&Transfer| {
        sent.dest == *gap.reader()
            && sent.is_between_nodes()
            && sent.in_reply_to().is_none()
            && sent.arrives_before(gap.period.end)
    };
    let received: Vec<&Transfer> = run.transfers.iter().filter(is_received).collect();
    let example = received.iter().find(|sent| sent.index > gap.write.index)?;
    let sentence = text!(
        "{} received {} from other nodes, but never returned a value that was written at another \
         node.",
        name(gap.reader()),
        message_counts(&received)
    );
    // If anything was dropped, the messages that arrived may have had no values.
    let is_lossless =
        !run.transfers.iter().any(|sent| sent.dest == *gap.reader() && sent.loss().is_some());
    let evidence = Evidence::cause(EvidenceKind::NeverLearned, sentence)
        .steps(run.show(&[gap.write, example]));
    is_lossless.then(|| evidence.steps(run.show_lacking(gap.read, &gap.value)))
}
