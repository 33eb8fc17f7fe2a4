//! Why a counter's read is wrong. A detector that relies on arithmetic must account for the exact
//! difference.

use glomers_check::{Text, text};
use glomers_protocol::NodeId;
use glomers_run::rounds::REACTION;
use glomers_text::count;
use rustc_hash::FxHashMap;
use serde_json::Value as Json;

use super::delivery::RETRY_HINT;
use super::missed_writes::explain_unreachable;
use crate::case::{Add, Case, Ledger};
use crate::evidence::{Evidence, EvidenceKind};
use crate::reach::Reach;
use crate::recording::{Incident, Transfer};
use crate::store::{Access, Effect};
use crate::wording::{and, common_fate, crashed, key, kind, message_counts, name, seconds};

/// `5 too high` or `5 too low`.
fn error(excess: i128) -> String {
    format!("{} too {}", excess.unsigned_abs(), if excess > 0 { "high" } else { "low" })
}

/// A node has stored the sum of its adds under a key that no node reads.
pub(super) fn unread_subtotal(case: &Case<'_>) -> Option<Evidence> {
    let store = case.store();
    let ledger = case.ledger.as_ref()?;
    let missing = -ledger.excess()?;
    let write = store.accesses.iter().rfind(|it| {
        let is_missing_sum = it.number == Some(missing) && ledger.sum(Some(it.node())) == missing;
        is_missing_sum && it.is_change() && !store.is_data(it) && it.reply.sequence() < ledger.end
    })?;
    let sentence = text!(
        "The read is {}, which is exactly the sum of {}'s adds. That node wrote it to key {} in \
         {}, which no node ever read.",
        error(-missing),
        name(write.node()),
        key(write),
        name(&write.request.dest)
    );
    let steps = case.run.show(&[write.request, ledger.read]);
    Some(Evidence::cause(EvidenceKind::UnbalancedWrites, sentence).steps(steps))
}

/// The services hold a wrong sum, because one node's changes differ from its adds.
pub(super) fn unbalanced_writes(case: &Case<'_>) -> Option<Evidence> {
    let (run, ledger) = (case.run, case.ledger.as_ref()?);
    let stored = |node| case.store().sum(node, ledger.end);
    let excess = ledger
        .excess()
        .or(Some(-1).filter(|_| !ledger.has_subtraction && ledger.may_lack_adds()))?;
    // Nodes that forward their adds to one writer are unbalanced by design.
    if stored(None)? != ledger.returned || run.transfers.iter().any(|sent| sent.is_between_nodes())
    {
        return None;
    }
    let (node, acknowledged, changed) = run.nodes.iter().find_map(|node| {
        let (acknowledged, changed) = (ledger.sum(Some(node)), stored(Some(node))?);
        ((changed - acknowledged).signum() == excess.signum()).then_some((
            node,
            acknowledged,
            changed,
        ))
    })?;
    let sentence = text!(
        "{} acknowledged adds that total {acknowledged}, but changed the keys that nodes read \
         by {changed} in all.",
        name(node)
    );
    let is_repeated = ledger
        .adds
        .iter()
        .find(|add| add.request.dest == *node && applications(case, add).len() > 1);
    let repeated = is_repeated.filter(|add| add.amount.signum() == excess.signum());
    let mut evidence = Evidence::cause(EvidenceKind::UnbalancedWrites, sentence).hint_if(
        repeated.is_some(),
        "a request that timed out may have succeeded, and a retry then adds twice.",
    );
    if let Some(add) = repeated {
        let changes = applications(case, add);
        evidence = evidence.steps(run.show(&[add.request, changes[0], changes[1]]));
    }
    evidence.steps.extend(run.crash(node, 0..ledger.end).map(Incident::step));
    Some(evidence.steps(run.show(&[ledger.read])))
}

/// The requests with which a node changed a number by the amount of an add, while it handled that
/// add.
fn applications<'a>(case: &Case<'a>, add: &Add<'_>) -> Vec<&'a Transfer> {
    let store = case.store();
    let adds_amount = |access: &&Access<'_>| {
        let old = store.previous(access).map_or(Some(0), |old| old.number);
        access.is_change()
            && access.number.zip(old).is_some_and(|(new, old)| new - old == add.amount)
    };
    store.while_handling(case.run, add.request).filter(adds_amount).map(|it| it.request).collect()
}

/// The services had the right sum, and the node did not ask them.
pub(super) fn cached_read(case: &Case<'_>) -> Option<Evidence> {
    let (run, ledger) = (case.run, case.ledger.as_ref()?);
    let sum = case.store().sum(None, ledger.end).filter(|sum| *sum == ledger.sum(None))?;
    let sentence = text!(
        "{} replied from memory, without a request. The built-in services held the correct \
         sum, {sum}.",
        name(ledger.reader())
    );
    let last = case.store().accesses.iter().rfind(|access| {
        access.is_change() && case.store().is_data(access) && access.reply.sequence() < ledger.end
    })?;
    let evidence = Evidence::cause(EvidenceKind::CachedRead, sentence);
    run.is_local(ledger.read).then(|| evidence.steps(run.show(&[last.request, ledger.read])))
}

/// The services had the right sum, and the read lacks exactly the number in an overtaken reply.
pub(super) fn overtaken_reply(case: &Case<'_>) -> Option<Evidence> {
    let (run, store, ledger) = (case.run, case.store(), case.ledger.as_ref()?);
    let excess =
        ledger.excess().filter(|_| store.sum(None, ledger.end) == Some(ledger.sum(None)))?;
    let reads = || store.while_handling(run, ledger.read).filter(|it| it.effect == Effect::Read);
    let (late, other) = reads().filter(|it| it.number == Some(-excess)).find_map(|late| {
        let deadline = late.reply.arrival().map_or(ledger.end, |at| at.sequence.min(ledger.end));
        let has_overtaken = |other: &&Access<'_>| {
            other.key != late.key
                && other.request.sent > late.request.sent
                && other.reply.arrives_before(deadline)
        };
        Some((late, reads().find(has_overtaken)?))
    })?;
    let sentence = text!(
        "The read is {}, which is exactly the value of key {} in {}. {} requested it before key \
         {}, whose reply arrived first.",
        error(excess),
        key(late),
        name(&late.request.dest),
        name(ledger.reader()),
        key(other)
    );
    let evidence = Evidence::cause(EvidenceKind::Reordered, sentence)
        .hint("replies can arrive in any order. Wait for all of them.");
    Some(evidence.steps(run.show(&[ledger.read, late.request, other.request])))
}

/// The extra copies of messages that the reader received add up to the error.
pub(super) fn counted_twice(case: &Case<'_>) -> Option<Evidence> {
    let (run, ledger) = (case.run, case.ledger.as_ref()?);
    let excess = ledger.excess()?;
    let received: Vec<&Transfer> = (run.sent_in(0..ledger.end).iter())
        .filter(|sent| {
            sent.dest == *ledger.reader() && sent.is_between_nodes() && sent.in_reply_to().is_none()
        })
        .filter(|sent| sent.arrives_before(ledger.end))
        .collect();
    // If messages have ids, equal payloads are copies.
    let mut seen: FxHashMap<String, usize> = FxHashMap::default();
    let by_payload = received.iter().map(|sent| {
        let copies =
            seen.entry(format!("{} {}", sent.src, Json::Object(sent.payload()))).or_default();
        let is_first = std::mem::replace(copies, 1) == 0;
        (*sent, sent.deliveries.len() - usize::from(is_first))
    });
    let by_payload: Vec<(&Transfer, usize)> = by_payload.collect();
    // Otherwise, a request whose reply was dropped will be sent again.
    let by_reply = received.iter().map(|sent| {
        let is_resent = run.reply_to(sent).is_some_and(|reply| reply.loss().is_some());
        (*sent, sent.deliveries.len() - usize::from(!is_resent))
    });
    let copies = [by_payload, by_reply.collect()].into_iter().find_map(|mut copies| {
        copies.retain(|(_, extra)| *extra > 0);
        adds_up(ledger, &copies, excess).then_some(copies)
    })?;
    let copy = copies[0].0;
    let is_twin = |sent: &&&Transfer| {
        sent.index != copy.index && sent.src == copy.src && sent.payload() == copy.payload()
    };
    let twin = received.iter().find(is_twin).filter(|_| copy.deliveries.len() == 1);
    let sentence = text!(
        "The read is {}, which is exactly the amount in the {} of `{}` that {} received.",
        error(excess),
        match copies.iter().map(|(_, extra)| *extra as u64).sum() {
            1 => "extra copy".to_owned(),
            extra => count(extra, "extra copy"),
        },
        kind(copy),
        name(ledger.reader())
    );
    let evidence = Evidence::cause(EvidenceKind::DuplicateDelivery, sentence).hint(
        "a message can arrive twice. Give each add an id, or send totals instead of amounts.",
    );
    Some(evidence.steps(run.show(twin.copied().as_slice())).steps(run.show(&[copy, ledger.read])))
}

/// Whether one field of the extra copies holds only amounts of adds, and sums to `excess`.
fn adds_up(ledger: &Ledger<'_>, copies: &[(&Transfer, usize)], excess: i128) -> bool {
    let mut sums: FxHashMap<String, Option<i128>> = FxHashMap::default();
    for (sent, extra) in copies {
        for (field, number) in numbers(sent) {
            let is_amount = ledger.adds.iter().any(|add| add.amount == number);
            let sum = sums.entry(field).or_insert(Some(0));
            *sum = sum.filter(|_| is_amount).map(|sum| sum + number * *extra as i128);
        }
    }
    sums.values().any(|sum| *sum == Some(excess))
}

/// The integers in a payload, each with the name of its field.
fn numbers(message: &Transfer) -> Vec<(String, i128)> {
    fn collect(name: &str, value: &Json, found: &mut Vec<(String, i128)>) {
        match value {
            Json::Array(items) => items.iter().for_each(|item| collect(name, item, found)),
            Json::Object(entries) => {
                entries.iter().for_each(|(key, part)| collect(key, part, found));
            }
            scalar => found.extend(scalar.as_i64().map(|number| (name.to_owned(), number.into()))),
        }
    }
    let mut found = Vec::new();
    collect("", &Json::Object(message.payload()), &mut found);
    found
}

/// The read equals the sum of the largest subtotal that was ever sent for each node.
pub(super) fn merged_by_maximum(case: &Case<'_>) -> Option<Evidence> {
    let (run, ledger) = (case.run, case.ledger.as_ref().filter(|ledger| ledger.has_subtraction)?);
    let mut maxima: Vec<Option<i128>> = vec![None; run.nodes.len()];
    for sent in run.sent_in(0..ledger.end).iter().filter(|sent| sent.is_between_nodes()) {
        for (field, number) in numbers(sent) {
            if let Some(node) = run.nodes.iter().position(|node| *node == *field) {
                maxima[node] = maxima[node].max(Some(number));
            }
        }
    }
    let is_last = |(node, maximum): (&NodeId, &Option<i128>)| {
        maximum.unwrap_or_default() == ledger.sum(Some(node))
    };
    if maxima.iter().flatten().count() < 2
        || maxima.iter().flatten().sum::<i128>() != ledger.returned
        || ledger.returned < ledger.sum(None)
        || run.nodes.iter().zip(&maxima).all(is_last)
    {
        return None;
    }
    let sentence = text!(
        "The read, {}, is the sum of the largest numbers that were ever sent under each node's \
         name.",
        ledger.returned.to_string()
    );
    let evidence = Evidence::cause(EvidenceKind::MergedByMaximum, sentence).hint(
        "a maximum only merges numbers that never shrink. Count increments and decrements \
         separately.",
    );
    Some(evidence.steps(run.show(&[ledger.read])))
}

/// The read lacks exactly the adds that a node had acknowledged before it crashed.
pub(super) fn lost_in_crash(case: &Case<'_>) -> Option<Evidence> {
    let (run, ledger) = (case.run, case.ledger.as_ref()?);
    let excess = ledger.excess()?;
    run.incidents
        .iter()
        .filter(|crash| crash.is_crash() && crash.at.sequence < ledger.end)
        .find_map(|crash| {
            let is_earlier =
                |add: &&Add<'_>| add.request.dest == crash.node && add.request.sent < crash.at;
            let adds: Vec<&Add<'_>> = ledger.adds.iter().filter(is_earlier).collect();
            let sum: i128 = adds.iter().map(|add| add.amount).sum();
            // Another node may never have had these adds.
            let had_them = *ledger.reader() == crash.node
                || Reach::new(
                    run,
                    &crash.node,
                    adds.first()?.request.sequence()..crash.at.sequence,
                )
                .includes(ledger.reader());
            let sentence = text!(
                "The read is {}, which is exactly what {} had acknowledged before it {} at {}.",
                error(excess),
                name(&crash.node),
                crashed(crash),
                seconds(crash.at.time)
            );
            let evidence =
                Evidence::cause(EvidenceKind::LostInCrash, sentence).steps(vec![crash.step()]);
            (sum == -excess && had_them)
                .then_some(evidence.steps(run.show(&[adds.last()?.request, ledger.read])))
        })
}

/// No chain of messages led from an add to the reader.
pub(super) fn unreachable(case: &Case<'_>) -> Option<Evidence> {
    let (run, ledger) = (case.run, case.ledger.as_ref().filter(|ledger| ledger.may_lack_adds())?);
    run.nodes.iter().filter(|node| *node != ledger.reader()).find_map(|node| {
        let add = ledger.adds.iter().rfind(|add| add.request.dest == *node && add.amount != 0)?;
        let subject = text!(
            "{}, an add of {} at {}",
            run.operation(add.request),
            add.amount.to_string(),
            name(node)
        );
        let evidence = explain_unreachable(run, add.request, ledger.read, &subject, None)?;
        Some(evidence.steps(run.show(&[ledger.read])))
    })
}

/// The reader returned the sum of its own adds, although it received messages.
pub(super) fn never_learned(case: &Case<'_>) -> Option<Evidence> {
    let (run, ledger) = (case.run, case.ledger.as_ref()?);
    let reader = ledger.reader();
    // After a restart, a peer may have had nothing to report.
    if run.incidents.iter().any(Incident::is_crash) {
        return None;
    }
    let is_received = |sent: &&Transfer| {
        sent.dest == *reader && sent.is_between_nodes() && sent.arrives_before(ledger.end)
    };
    let received: Vec<&Transfer> = run.transfers.iter().filter(is_received).collect();
    let last = received.last().filter(|_| ledger.returned == ledger.sum(Some(reader)))?;
    let sentence = text!(
        "{} returned the sum of its own adds, although it had received {} from other nodes.",
        name(reader),
        message_counts(&received)
    );
    Some(
        Evidence::cause(EvidenceKind::NeverLearned, sentence).steps(run.show(&[last, ledger.read])),
    )
}

/// The read lacks exactly the adds after which the next message to the reader was dropped.
pub(super) fn dropped_adds(case: &Case<'_>) -> Option<Evidence> {
    let (run, ledger) = (case.run, case.ledger.as_ref()?);
    let excess = ledger.excess()?;
    let dropped = ledger.adds.iter().filter(|add| add.amount != 0).filter_map(|add| {
        let arrival = add.request.arrival()?;
        let later = run.sent_in(arrival.sequence..ledger.end).iter();
        let mut reactions = later.take_while(|sent| sent.sent.time.since(arrival.time) < REACTION);
        let next = reactions
            .find(|sent| (&sent.src, &sent.dest) == (&add.request.dest, ledger.reader()))?;
        next.loss().map(|_| (add, next))
    });
    let (adds, messages): (Vec<&Add<'_>>, Vec<&Transfer>) = dropped.unzip();
    if adds.iter().map(|add| add.amount).sum::<i128>() != -excess {
        return None;
    }
    let sentence = text!(
        "The read is {}, which is exactly the amount of the {} after which the message to {} was \
         {}.",
        error(excess),
        count(adds.len() as u64, "add"),
        name(ledger.reader()),
        common_fate(&messages)
    );
    let evidence = Evidence::cause(EvidenceKind::Dropped, sentence).hint(RETRY_HINT);
    Some(evidence.suspect(messages[0], None).steps(run.show(&[
        adds[0].request,
        messages[0],
        ledger.read,
    ])))
}

/// The numbers that a reader needs to check the sum by hand.
pub(super) fn totals(case: &Case<'_>) -> Option<Evidence> {
    const MAX_NODES: usize = 8;
    let (run, ledger) = (case.run, case.ledger.as_ref()?);
    let sums = run
        .nodes
        .iter()
        .take(MAX_NODES)
        .map(|node| text!("{} at {}", ledger.sum(Some(node)).to_string(), name(node)));
    let mut sums: Vec<Text> = sums.collect();
    sums.extend((run.nodes.len() > MAX_NODES).then(|| "the rest at other nodes".into()));
    let total = ledger.sum(None);
    let sentence = text!("The adds acknowledged before the read total {total}: {}.", and(sums));
    let mut evidence = Evidence::fact(EvidenceKind::CounterTotals, sentence);
    if ledger.uncertain > 0 {
        evidence
            .details
            .push(text!("{} may also have taken effect.", count(ledger.uncertain, "other add")));
    }
    if let Some(stored) = case.store().sum(None, ledger.end) {
        evidence.details.push(text!("The keys that nodes read hold {stored} in all."));
    }
    Some(evidence)
}
