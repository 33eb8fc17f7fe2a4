//! What became of the messages that carried a value. Most of these detectors need a proven flow.

use glomers_check::txn::Anomaly;
use glomers_check::{FindingKind, Text, text};
use glomers_protocol::NodeId;
use glomers_run::rounds::REACTION;
use glomers_text::count;
use glomers_trace::Position;

use crate::case::{Case, Gap};
use crate::evidence::{Claim, Evidence, EvidenceKind};
use crate::flow::{Flow, ValueId};
use crate::recording::{Recording, Transfer};
use crate::wording::{all, common_fate, kind, name, names, seconds};

pub(super) const RETRY_HINT: &str =
    "resend a message until it is acknowledged, or gossip periodically.";
const TIMER_HINT: &str = "send pending values on a timer. A node may receive no message for a long \
    time.";
const DUPLICATE_HINT: &str =
    "a message can arrive more than once. Ignore a value that the node already has.";
/// The kinds of finding about a value that appears twice.
const DUPLICATES: [FindingKind; 3] = [
    FindingKind::Duplicated,
    FindingKind::Duplicate,
    FindingKind::Anomaly(Anomaly::DUPLICATE_ELEMENTS),
];

/// Adjusts the evidence about a gap to the kind of request that missed the write.
pub(super) fn advise(run: &Recording, gap: &Gap<'_>, evidence: Evidence) -> Evidence {
    let is_local_read = !gap.is_of_set()
        && gap.read.kind() == Some("read")
        && run.is_local(gap.read)
        && !run
            .forwards(gap.write)
            .any(|sent| sent.dest == *gap.reader() && sent.arrives_before(gap.read.sequence()));
    let hint = "the node replied from its own copy. A linearizable read must first confirm that \
        the copy is current.";
    evidence.only_if(gap.is_decisive).hint_if(is_local_read, hint)
}

/// Follows the value of a gap to the point where it stopped.
pub(super) fn not_delivered(case: &Case<'_>) -> Option<Evidence> {
    let run = case.run;
    // A node that asks another node for its answer needs no copy of the value.
    let needs_copy = |gap: &&Gap<'_>| gap.is_of_set() || !gap.asks_others;
    case.gaps.iter().filter(|gap| gap.origin() != gap.reader()).filter(needs_copy).find_map(|gap| {
        let flow = case.complete_flow()?;
        let (id, end) = (flow.id(&gap.value)?, gap.period.end);
        let sent = || run.sent_in(gap.period.clone()).iter().filter(|sent| sent.is_internal());
        let carriers: Vec<&Transfer> = sent().filter(|sent| flow.carries(sent, id)).collect();
        let has_value = |host: &NodeId| {
            let deadline = if host == gap.reader() { deadline(gap) } else { end };
            host == gap.origin()
                || carriers.iter().any(|sent| sent.dest == *host && sent.arrives_before(deadline))
        };
        let evidence = if has_value(gap.reader()) {
            ignored(run, gap, &carriers)?
        } else if sent().any(|sent| !has_value(&sent.dest) && flow.may_carry(sent, id))
            || carriers.iter().any(|sent| sent.is_to_service())
        {
            return None;
        } else {
            let blocked = || carriers.iter().filter(|sent| !has_value(&sent.dest));
            let target =
                blocked().find(|sent| sent.dest == *gap.reader()).or_else(|| blocked().next());
            match target {
                Some(target) => blocked_on_way(run, flow, id, gap, &target.dest),
                None => not_forwarded(run, flow, id, gap, &carriers),
            }
        };
        let evidence =
            evidence.steps(run.show(&[gap.write])).steps(run.show_lacking(gap.read, &gap.value));
        Some(advise(run, gap, evidence))
    })
}

/// The sequence number before which the reader needed the value. A node that asks no other host
/// may have computed its reply as soon as the read of a set arrived.
fn deadline(gap: &Gap<'_>) -> u64 {
    let arrival = gap.read.arrival().filter(|_| gap.is_of_set() && !gap.asks_others);
    arrival.map_or(gap.period.end, |arrival| arrival.sequence)
}

/// ` before n1 replied`, if a message carried the value to a host after the gap.
fn time_bound(run: &Recording, flow: &Flow<'_>, id: ValueId, gap: &Gap<'_>, to: &NodeId) -> Text {
    let mut later = run.sent_in(gap.period.end..u64::MAX).iter().filter(|sent| sent.dest == *to);
    match later.any(|sent| flow.carries(sent, id) || flow.may_carry(sent, id)) {
        true => text!(" before {} replied", name(gap.reader())),
        false => Text::default(),
    }
}

/// The value of a set reached the reader.
fn ignored(run: &Recording, gap: &Gap<'_>, carriers: &[&Transfer]) -> Option<Evidence> {
    let value = &gap.value;
    let reader = gap.reader();
    let arrived = gap.read.arrival()?.sequence;
    let carrier =
        carriers.iter().find(|sent| sent.dest == *reader && sent.arrives_before(arrived))?;
    let arrival = carrier.arrival().filter(|_| gap.is_of_set())?;
    let sentence = text!(
        "{} received {value} in a `{}` from {} at {}, but did not return it.",
        name(reader),
        kind(carrier),
        name(&carrier.src),
        seconds(arrival.time)
    );
    let evidence = Evidence::cause(EvidenceKind::Ignored, sentence).carried_by(value, &[carrier]);
    let has_crashed = run.crash(reader, arrival.sequence..gap.period.end).is_some();
    (!has_crashed).then(|| evidence.steps(run.show_group(&[carrier], Some(value))))
}

/// Messages with the value were sent to `target`, and none arrived in time.
fn blocked_on_way(
    run: &Recording,
    flow: &Flow<'_>,
    id: ValueId,
    gap: &Gap<'_>,
    target: &NodeId,
) -> Evidence {
    let value = &gap.value;
    let later = || {
        run.sent_in(gap.period.start..u64::MAX)
            .iter()
            .filter(|sent| sent.is_internal() && sent.dest == *target)
    };
    let in_period = later().take_while(|sent| sent.sequence() < gap.period.end);
    let attempts: Vec<&Transfer> = in_period.filter(|sent| flow.carries(sent, id)).collect();
    // The drops come first: a message that was too late may only be their consequence.
    let dropped = Vec::from_iter(attempts.iter().copied().filter(|sent| sent.loss().is_some()));
    let late = attempts.iter().copied().find(|sent| sent.loss().is_none());
    let last = attempts[attempts.len() - 1];
    let may_retry = |sent: &Transfer| {
        sent.index > last.index && (flow.carries(sent, id) || flow.may_carry(sent, id))
    };
    let gave_up = gap.is_of_set()
        && late.is_none()
        && has_healed(run, &attempts, gap.read)
        && !later().any(may_retry);

    let dest = name(target);
    let lost = common_fate(&dropped);
    let bound = time_bound(run, flow, id, gap, target);
    let mut sentence = match (&dropped[..], late) {
        ([], _) => {
            let first = attempts[0];
            let delay = describe_delay(run, gap, attempts[0]);
            text!("{}'s `{}` to {} with {value}{}.", name(&first.src), kind(first), dest, delay)
        }
        ([only], None) if gave_up => text!(
            "{} sent {value} to {} once, and never retried after the message was {lost}.",
            name(&only.src),
            dest
        ),
        ([only], None) => text!(
            "The only message that carried {value} to {}{}, a `{}` from {}, was {lost}.",
            dest,
            bound,
            kind(only),
            name(&only.src)
        ),
        (_, None) => {
            let all = all(dropped.len());
            text!("{all} messages that carried {value} to {}{} were {lost}.", dest, bound)
        }
        (_, Some(late)) => text!(
            "{} to {} with {value} {} {lost}. Another one{}.",
            count(dropped.len() as u64, "message"),
            dest,
            if dropped.len() == 1 { "was" } else { "were" },
            describe_delay(run, gap, late)
        ),
    };
    if gave_up && dropped.len() > 1 {
        sentence = text!("{} No node retried after {}.", sentence, seconds(last.sent.time));
    }
    if target != gap.reader() {
        let bound = time_bound(run, flow, id, gap, gap.reader());
        sentence = text!("{} No message carried it to {}{}.", sentence, name(gap.reader()), bound);
    }

    let evidence = match dropped.first() {
        Some(first) => Evidence::cause(EvidenceKind::Dropped, sentence)
            .suspect(first, gap.is_of_set().then(|| (value.clone(), gap.reader().clone()))),
        None => Evidence::cause(EvidenceKind::InFlight, sentence),
    };
    let mut evidence = evidence
        .hint_if(gave_up, RETRY_HINT)
        .hint_if(late.is_some_and(|late| follows_final_read(run, late)), TIMER_HINT)
        .steps(run.show_group(&dropped, Some(value)))
        .steps(run.show_group(late.as_slice(), Some(value)))
        .carried_by(value, &attempts);
    let period = gap.period.start..if gave_up { u64::MAX } else { gap.period.end };
    let except = attempts.iter().map(|sent| sent.number).collect();
    if target != gap.reader() {
        evidence.claims.push(not_carried(gap, gap.reader()));
    }
    evidence.claim(Claim::NotCarried { value: value.clone(), to: target.clone(), period, except })
}

/// Why a message that was not dropped came too late, to follow its name.
fn describe_delay(run: &Recording, gap: &Gap<'_>, late: &Transfer) -> Text {
    let reader = name(gap.reader());
    if follows_final_read(run, late) {
        let time = seconds(late.sent.time);
        let src = name(&late.src);
        text!(" was sent only at {}, when {} received a final read", time, src)
    } else if late.arrives_before(gap.period.end) {
        text!(" arrived only after {} had received the read", reader)
    } else {
        text!(" was still in flight when {} replied", reader)
    }
}

/// Whether a node sent a message right after it had received a final read.
fn follows_final_read(run: &Recording, sent: &Transfer) -> bool {
    let is_just_before = |at: Position| at < sent.sent && sent.sent.time.since(at.time) < REACTION;
    run.client_requests().any(|read| {
        read.dest == sent.src && read.arrival().is_some_and(is_just_before) && run.is_final(read)
    })
}

fn not_carried(gap: &Gap<'_>, to: &NodeId) -> Claim {
    Claim::NotCarried {
        value: gap.value.clone(),
        to: to.clone(),
        period: gap.period.clone(),
        except: Vec::new(),
    }
}

/// The nodes that had the value did not send it on.
fn not_forwarded(
    run: &Recording,
    flow: &Flow<'_>,
    id: ValueId,
    gap: &Gap<'_>,
    carriers: &[&Transfer],
) -> Evidence {
    let (value, reader) = (&gap.value, gap.reader());
    let mut delivered = carriers.to_vec();
    delivered.retain(|sent| sent.arrives_before(gap.period.end));
    let holders = || [gap.origin()].into_iter().chain(delivered.iter().map(|sent| &sent.dest));
    // The most telling holder is one that sent other values to the reader.
    let neighbor = run.transfers.iter().find(|sent| {
        sent.dest == *reader
            && sent.is_between_nodes()
            && flow.carried(sent).next().is_some()
            && holders().any(|holder| *holder == sent.src)
    });
    let others = neighbor
        .map(|sent| text!(", although {} sent other values to {}", name(&sent.src), name(reader)));
    let sentence = text!(
        "{} had {value}, but no message carried it to {}{}{}.",
        names(&mut holders()),
        name(reader),
        time_bound(run, flow, id, gap, reader),
        others.unwrap_or_default()
    );
    let example =
        delivered.iter().find(|sent| neighbor.is_none_or(|neighbor| sent.dest == neighbor.src));
    let relays = run.transfers.iter().any(|sent| {
        let is_relayed = |id| flow.arrival(&sent.src, id).is_some_and(Transfer::is_internal);
        sent.is_between_nodes()
            && sent.in_reply_to().is_none()
            && flow.carried(sent).any(is_relayed)
    });
    let hint = "no node ever forwarded a value that it received from another node. Neighbors must \
        pass values on.";
    Evidence::cause(EvidenceKind::NotForwarded, sentence)
        .hint_if(
            gap.is_of_set() && !relays && neighbor.is_some_and(|sent| sent.src != *gap.origin()),
            hint,
        )
        .carried_by(value, &delivered)
        .claim(not_carried(gap, reader))
        .steps(run.show_group(example.copied().as_slice(), Some(value)))
}

/// A value appears twice, and its node forwarded the client's request twice.
pub(super) fn forwarded_twice(case: &Case<'_>) -> Option<Evidence> {
    let run = case.run;
    let (index, write) = *case.writes.first().filter(|_| case.question.is_one_of(&DUPLICATES))?;
    case.values[index].key.as_ref()?;
    let forwards: Vec<&Transfer> =
        run.forwards(write).filter(|sent| sent.arrival().is_some()).collect();
    let copies = forwards.iter().find_map(|first| {
        let mut copies = forwards.clone();
        copies.retain(|other| other.dest == first.dest && other.kind() == first.kind());
        (copies.len() > 1 || first.deliveries.len() > 1).then_some(copies)
    })?;
    let sentence = text!(
        "{} received {} copies of the `{}` in which {} forwarded {}.",
        name(&copies[0].dest),
        copies.iter().map(|sent| sent.deliveries.len()).sum::<usize>().to_string(),
        kind(copies[0]),
        name(&write.dest),
        run.operation(write)
    );
    let evidence = Evidence::cause(EvidenceKind::DuplicateDelivery, sentence).hint(DUPLICATE_HINT);
    Some(evidence.steps(run.show(&[write])).steps(run.show(&copies[..copies.len().min(2)])))
}

/// A reply has a value exactly as often as its node had received it.
pub(super) fn received_twice(case: &Case<'_>) -> Option<Evidence> {
    let run = case.run;
    let value = case.values.first().filter(|_| case.question.is_one_of(&DUPLICATES))?;
    let (read, flow) = (case.last_request()?, case.complete_flow()?);
    let (id, end) = (flow.id(value)?, run.reply_to(read)?.sequence());
    let is_received = |sent: &&Transfer| {
        sent.dest == read.dest && sent.arrives_before(end) && flow.carries(sent, id)
    };
    let received: Vec<&Transfer> = run.transfers.iter().filter(is_received).collect();
    let deliveries =
        received.iter().flat_map(|sent| &sent.deliveries).filter(|at| at.sequence < end).count();
    let copies = run.returned(read).iter().filter(|found| *found == value).count();
    if copies < 2 || copies != deliveries {
        return None;
    }
    let sentence = text!(
        "{} received {value} in {copies} messages, and returned it {copies} times.",
        name(&read.dest)
    );
    let evidence = Evidence::cause(EvidenceKind::DuplicateDelivery, sentence).hint(DUPLICATE_HINT);
    let shown = run.show(&received[..received.len().min(3)]);
    Some(evidence.carried_by(value, &received).steps(shown).steps(run.show(&[read])))
}

/// Two values of a key reached a node in the opposite order to that in which one node sent them.
pub(super) fn reordered(case: &Case<'_>) -> Option<Evidence> {
    let run = case.run;
    let [(one, first_write), (other, second_write)] = case.writes[..] else { return None };
    let (one, other) = (&case.values[one], &case.values[other]);
    if one.key.is_none() || one.key != other.key || case.gaps.is_empty() {
        return None;
    }
    let (flow, read) = (case.complete_flow()?, case.last_request()?);
    let end = run.reply_to(read)?.sequence();
    // With several messages per value, it is unknown which one the node applied.
    let only_carrier = |value, write: &Transfer| {
        let id = flow.id(value)?;
        let sent = run.sent_in(write.sequence()..end).iter();
        let mut carriers = sent.filter(|sent| {
            sent.dest == read.dest && sent.is_between_nodes() && flow.carries(sent, id)
        });
        let first = carriers.next().filter(|sent| sent.arrives_before(end));
        first.filter(|_| carriers.next().is_none()).map(|sent| (value, sent))
    };
    let (one, other) = (only_carrier(one, first_write)?, only_carrier(other, second_write)?);
    let ((old, earlier), (new, later)) =
        if one.1.index < other.1.index { (one, other) } else { (other, one) };
    if earlier.src != later.src || earlier.arrival() <= later.arrival() {
        return None;
    }
    let sentence = text!(
        "{} sent {old} to {} before value {}, but the messages arrived in the opposite order.",
        name(&earlier.src),
        name(&read.dest),
        new.bare()
    );
    let evidence = Evidence::cause(EvidenceKind::Reordered, sentence).hint(
        "messages can overtake each other. Number the updates, and apply them in that order.",
    );
    Some(
        evidence
            .carried_by(old, &[earlier])
            .carried_by(new, &[later])
            .steps(run.show(&[earlier, later, read])),
    )
}

/// Whether the faults that dropped these messages had ended before a read.
pub(super) fn has_healed(run: &Recording, dropped: &[&Transfer], read: &Transfer) -> bool {
    let mut faults = dropped.iter().flat_map(|sent| run.faults_behind(sent));
    faults.all(|fault| fault.ended.is_some_and(|ended| ended < read.sent))
}
