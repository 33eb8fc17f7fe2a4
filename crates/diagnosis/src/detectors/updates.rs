//! Updates with a wrong outcome: failed writes that took effect, and concurrent updates.

use glomers_check::txn::Anomaly;
use glomers_check::{FindingKind, OperationKind, text};

use crate::case::Case;
use crate::evidence::{Evidence, EvidenceKind};
use crate::recording::Transfer;
use crate::values;
use crate::wording::{clip, error, key, name};

/// A read returned the value of a write that failed with a definite error.
pub(super) fn failed_write_visible(case: &Case<'_>) -> Option<Evidence> {
    let (run, read) =
        (case.run, case.last_request().filter(|_| case.question.is_about_register())?);
    let value = case.observed.as_ref()?;
    let end = run.handling(read).end;
    let is_write = |request: &&Transfer| {
        request.index != read.index
            && request.sequence() < end
            && values::written(&request.json()).contains(value)
    };
    let writes: Vec<&Transfer> = run.client_requests().filter(is_write).collect();
    let outcome = |write: &Transfer| run.call_of(write)?.outcome();
    // A cas returns no value, and may have succeeded without comparing.
    let is_only_source = values::written(&read.json()).is_empty()
        && writes.iter().all(|write| outcome(write) == Some(OperationKind::Fail));
    let (write, forward) = writes.iter().rev().find_map(|write| {
        let call = run.call_of(write).filter(|call| !call.has_result())?;
        let is_overwritten = case.gaps.iter().any(|gap| call.ends_before(gap.write.sequence()));
        // Unless the node passed the write on, the read may be a stale read of an earlier write.
        let forward = run.forwards(write).find(|forward| {
            forward.arrives_before(end)
                && run.reply_to(forward).is_none_or(|reply| !reply.is_error())
        });
        let is_source = is_only_source || (forward.is_some() && !is_overwritten);
        (outcome(write) == Some(OperationKind::Fail) && is_source).then_some((*write, forward))
    })?;
    let forwarded = forward.map(|forward| text!(" after forwarding it to {}", name(&forward.dest)));
    let sentence = text!(
        "{} failed {} with {}{}, but {} observed its value.",
        name(&write.dest),
        run.operation(write),
        error(run.reply_to(write)?),
        forwarded.unwrap_or_default(),
        run.operation(read)
    );
    let evidence = Evidence::cause(EvidenceKind::FailedWriteVisible, sentence).hint(
        "that error promises that nothing happened. If the outcome is unknown, use error 0 or 13.",
    );
    Some(evidence.steps(run.show(&[write, read])).steps(run.show(forward.as_slice())))
}

/// A transaction read a value that an aborted transaction wrote.
pub(super) fn aborted_read(case: &Case<'_>) -> Option<Evidence> {
    let run = case.run;
    let (index, write) = *case
        .writes
        .first()
        .filter(|_| case.question.is_one_of(&[FindingKind::Anomaly(Anomaly::G1A)]))?;
    let value = &case.values[index];
    let read = case.violating.iter().find(|read| run.returned(read).contains(value))?;
    let (abort, reply) =
        (run.reply_to(write).filter(|reply| reply.is_error())?, run.reply_to(read)?);
    let is_later = abort.sent < read.sent;
    let sentence = text!(
        "{} returned {value} {} {} failed {}, which wrote it, with {}.",
        name(&read.dest),
        if abort.sent < reply.sent { "after" } else { "before" },
        name(&write.dest),
        run.operation(write),
        error(abort)
    );
    let hint = "an aborted transaction must leave no writes. If its outcome is unknown, use error \
        0 or 13.";
    let evidence =
        Evidence::cause(EvidenceKind::FailedWriteVisible, sentence).hint_if(is_later, hint);
    Some(evidence.steps(run.show(&[write, read])))
}

/// Two updates of a key were pending at one node. It may still have handled them one at a time.
pub(super) fn concurrent_updates(case: &Case<'_>) -> Option<Evidence> {
    let run = case.run;
    let [(one, first), (other, second)] = case.writes[..] else { return None };
    let (first, second) =
        if first.arrival() < second.arrival() { (first, second) } else { (second, first) };
    let key =
        case.values[one].key.as_ref().filter(|key| case.values[other].key.as_ref() == Some(key))?;
    let replies = [run.acknowledgment(first)?, run.acknowledgment(second)?];
    if !case
        .question
        .is_one_of(&[FindingKind::InconsistentOffsets, FindingKind::Anomaly(Anomaly::LOST_UPDATE)])
        || first.index == second.index
        || first.dest != second.dest
        || !second.arrives_before(replies[0].sequence())
    {
        return None;
    }
    let has_same_result = replies[0].payload() == replies[1].payload();
    let sentence = text!(
        "{} received {} before it replied to {}{}. Both update key {}.",
        name(&first.dest),
        run.operation(second),
        run.operation(first),
        if has_same_result { ", and returned the same result for both" } else { "" },
        clip(key, 40)
    );
    let evidence = Evidence::cause(EvidenceKind::ConcurrentUpdates, sentence)
        .only_if(has_same_result)
        .hint("another handler can run between reading the state and updating it.");
    Some(evidence.steps(run.show(&[first, second])))
}

/// In a service, each of two transactions overwrote a value of the other.
pub(super) fn interleaved_writes(case: &Case<'_>) -> Option<Evidence> {
    let [(one, first), (other, second)] = case.writes[..] else { return None };
    if !case.question.is_one_of(&[FindingKind::Anomaly(Anomaly::G0)]) {
        return None;
    }
    let (run, store) = (case.run, case.store());
    let overwrite = |value, winner, loser| {
        let mut accesses = store.while_handling(run, winner);
        let write = accesses.rfind(|access| access.is_change() && access.copies_of(value) > 0)?;
        Some([store.previous(write).filter(|replaced| replaced.stores(run, loser))?, write])
    };
    let pairs = [
        overwrite(&case.values[one], first, second)?,
        overwrite(&case.values[other], second, first)?,
    ];
    let [[_, of_first], [_, of_second]] = pairs;
    let sentence = text!(
        "The transactions wrote their keys to {} separately, and the writes interleaved: keys {} \
         and {} received them in opposite orders.",
        name(&of_first.request.dest),
        key(of_first),
        key(of_second)
    );
    let writes = Vec::from_iter(pairs.iter().flatten().map(|write| write.request));
    let evidence = Evidence::cause(EvidenceKind::InterleavedWrites, sentence);
    (of_first.key != of_second.key).then(|| evidence.steps(run.show(&writes)))
}
