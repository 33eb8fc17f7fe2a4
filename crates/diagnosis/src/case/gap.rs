//! A reply that does not reflect a write: a lost value, a stale read, or two conflicting updates.

use std::ops::Range;

use glomers_check::txn::Anomaly;
use glomers_check::{FindingKind, OperationKind};
use glomers_protocol::NodeId;

use super::Case;
use crate::recording::{Recording, Transfer};
use crate::store::allocated;
use crate::values::{self, ClientValue};

/// Whether a missed write can cause this kind of finding. For the others, such as a dirty read, it
/// is irrelevant what a node did not know.
fn may_be_missed_write(kind: FindingKind) -> bool {
    match kind {
        FindingKind::Lost
        | FindingKind::LostWrite
        | FindingKind::MissingWrite
        | FindingKind::Diverged
        | FindingKind::Stale
        | FindingKind::Unseen
        | FindingKind::MissingInsert
        | FindingKind::LongFork
        | FindingKind::InconsistentOffsets
        | FindingKind::PollSkip
        | FindingKind::Anomaly(Anomaly::INCOMPATIBLE_ORDER) => true,
        FindingKind::Anomaly(anomaly) => {
            Anomaly::implying([Anomaly::G2_REALTIME]).contains(anomaly)
        }
        _ => false,
    }
}

/// A write, and a later reply that lacks its value.
pub(crate) struct Gap<'a> {
    pub(crate) value: ClientValue,
    pub(crate) write: &'a Transfer,
    /// The request whose reply lacks the value. Usually a read, but it may be another update.
    pub(crate) read: &'a Transfer,
    /// From the arrival of the write to that reply.
    pub(crate) period: Range<u64>,
    /// Whether not knowing the value is a mistake. It is not if the two requests were concurrent
    /// and the nodes tried to coordinate them.
    pub(crate) is_decisive: bool,
    /// Whether the reader received a reply from another host before it replied itself.
    pub(crate) asks_others: bool,
}

impl<'a> Gap<'a> {
    fn new(
        run: &Recording,
        value: &ClientValue,
        write: &'a Transfer,
        read: &'a Transfer,
    ) -> Option<Self> {
        let period = write.arrival()?.sequence..run.reply_to(read)?.sequence();
        let body = read.json();
        let is_relevant = match &value.key {
            Some(key) => values::touches(&body, key) && write.index != read.index,
            None => values::is_read(&body),
        };
        let call = run.call_of(write)?;
        if period.is_empty()
            || !is_relevant
            || polls_past(run, read, write)
            || !run.call_of(read)?.has_result()
            || call.outcome() == Some(OperationKind::Fail)
            || run.returned(read).contains(value)
        {
            return None;
        }
        let coordinates = |request: &Transfer| {
            let end = run.handling(request).end;
            let mut replies =
                run.sent_while_handling(request).filter_map(|sent| run.reply_to(sent));
            replies.any(|reply| reply.arrives_before(end))
        };
        let asks_others = coordinates(read);
        let is_decisive = call.ends_before(read.sequence()) || !(asks_others || coordinates(write));
        Some(Self { value: value.clone(), write, read, period, is_decisive, asks_others })
    }

    /// The node that received the write.
    pub(crate) fn origin(&self) -> &'a NodeId {
        &self.write.dest
    }

    /// The node whose reply lacks the value.
    pub(crate) fn reader(&self) -> &'a NodeId {
        &self.read.dest
    }

    /// Whether the value belongs to a grow-only set, so that every later read must return it.
    pub(crate) fn is_of_set(&self) -> bool {
        self.value.key.is_none()
    }
}

/// Whether a poll starts after the offset of a send, so that it must not return that value.
fn polls_past(run: &Recording, poll: &Transfer, send: &Transfer) -> bool {
    let start = || poll.field("offsets")?.get(values::plain(&send.field("key")?))?.as_u64();
    start().zip(allocated(run, send)).is_some_and(|(start, offset)| offset < start)
}

/// The gaps of a case's violating requests. For a register, adds the latest write and the value
/// read to the case.
pub(super) fn find<'a>(case: &mut Case<'a>) -> Vec<Gap<'a>> {
    let (run, kind) = (case.run, case.question.kind);
    if case.question.is_about_register() && case.values.is_empty() {
        return Vec::from_iter(of_register(case));
    }
    if kind.is_some_and(|kind| !may_be_missed_write(kind)) {
        return Vec::new();
    }
    let mut reads = case.violating.clone();
    if case.requests.is_empty() {
        let last_read = |node: &NodeId| {
            run.client_requests().rfind(|read| read.dest == *node && read.kind() == Some("read"))
        };
        reads.extend(run.nodes.iter().filter_map(last_read));
    }
    let gaps = case.writes.iter().flat_map(|(value, write)| {
        reads.iter().filter_map(|read| Gap::new(run, &case.values[*value], write, read))
    });
    // Of two diverged values, either may be the newer one. A value is missing only from another
    // node's final read.
    let is_missing = |gap: &Gap<'_>| run.is_final(gap.read) && gap.origin() != gap.reader();
    gaps.filter(|gap| kind != Some(FindingKind::Diverged) || is_missing(gap)).collect()
}

/// The gap between a read of a register and the last write that was acknowledged before it. The
/// writes that the finding cites come first, because its sentence is about them.
fn of_register<'a>(case: &mut Case<'a>) -> Option<Gap<'a>> {
    let (run, read) = (case.run, case.last_request()?);
    let key = values::plain(&read.field("key")?);
    let acknowledged = run.client_requests().filter_map(|write| {
        let (at, completion) = run.call_of(write)?.completion.as_ref()?;
        let value = values::written(&write.json()).pop()?;
        (completion.is_ok() && *at < read.sent && value.key.as_ref() == Some(&key))
            .then_some((*at, write, value))
    });
    let acknowledged = Vec::from_iter(acknowledged);
    let from = read.field("from").map(|from| ClientValue::new(read.field("key").as_ref(), &from));
    let is_refused = run.acknowledgment(read).is_none();
    case.observed = from.clone().filter(|_| !is_refused).or_else(|| run.returned(read).pop());
    case.values.extend(case.observed.clone());
    case.find_writes();
    // A refused `cas` contradicts only the value that it expected.
    let is_missed = |value: &ClientValue| match from.as_ref().filter(|_| is_refused) {
        Some(expected) => value == expected,
        None => Some(value) != case.observed.as_ref(),
    };
    let is_cited = |write: &Transfer| case.requests.iter().any(|cited| cited.index == write.index);
    let cited = acknowledged.iter().filter(|(_, write, _)| is_cited(write));
    let latest = [cited.max_by_key(|(at, ..)| *at), acknowledged.iter().max_by_key(|(at, ..)| *at)];
    let (_, write, value) =
        latest.into_iter().flatten().find(|(.., value)| is_missed(value))?.clone();
    case.writes.push((case.values.len(), write));
    case.values.push(value.clone());
    Gap::new(run, &value, write, read)
}
