//! The keys that a violating request read from the services, and who had written them.
//!
//! [`describe`] is the default explanation of a wrong result. It states facts, which hold whatever
//! the values mean. An overwrite or a stale read is the cause only if it hides a cited update.

use std::cmp::Reverse;

use glomers_check::{CompactSort, FindingKind, Text, text};
use glomers_protocol::NodeId;
use glomers_text::count;
use rustc_hash::FxHashSet;

use super::overwrite::Overwrite;
use super::services::{has_wrong_sum, is_update};
use crate::case::{Case, Ledger};
use crate::evidence::{Evidence, EvidenceKind};
use crate::recording::{Call, Transfer};
use crate::step::Step;
use crate::store::{Access, Effect, SEQ_KV};
use crate::values::plain;
use crate::wording::{and, key, kind, name, seconds, short_value, value};

/// For how many keys the last writes are listed.
const MAX_KEYS: usize = 5;
/// How many writes of a key are listed.
const MAX_WRITES: usize = 3;

/// An access that a node made while it handled a client's request. If the node had other requests
/// in progress, it may belong to one of those.
#[derive(Clone, Copy)]
struct Handled<'a> {
    request: &'a Transfer,
    access: &'a Access<'a>,
}

/// A node overwrote an update that it had not read.
pub(super) fn blind_write(case: &Case<'_>) -> Option<Evidence> {
    let overwrite = match &case.ledger {
        Some(ledger) => lost_add(case, ledger),
        None => lost_update(case),
    }?;
    let evidence = Evidence::cause(EvidenceKind::BlindWrite, overwrite.sentence(case.run));
    let hint = overwrite.hint(case.run).map(Text::from);
    Some(Evidence { hint, ..evidence }.steps(overwrite.steps(case.run)))
}

/// A counter depends on all adds, so an overwrite of its data explains a wrong sum.
fn lost_add<'a>(case: &'a Case<'_>, ledger: &Ledger<'_>) -> Option<Overwrite<'a>> {
    if !has_wrong_sum(case) {
        return None;
    }
    let accesses = case.store().accesses.iter().take_while(|it| it.reply.sequence() < ledger.end);
    let suspects = unbalanced_nodes(case, ledger);
    let writes = accesses.filter(|it| it.is_ordered() && suspects.contains(&it.node()));
    // An initial zero is no loss, and a string may be a lock.
    writes.filter_map(|write| Overwrite::new(case, write)).find(|found| {
        found.replaced.value().is_some_and(|old| old != 0 && !old.is_string() && !old.is_boolean())
    })
}

/// The nodes whose changes may not total their adds. The others have made up for any overwrite.
fn unbalanced_nodes<'a>(case: &Case<'a>, ledger: &Ledger<'_>) -> Vec<&'a NodeId> {
    let is_balanced =
        |node| case.store().sum(Some(node), ledger.end) == Some(ledger.sum(Some(node)));
    case.run.nodes.iter().filter(|node| !is_balanced(node)).collect()
}

fn lost_update<'a>(case: &'a Case<'_>) -> Option<Overwrite<'a>> {
    let reads = last_reads(case);
    let end = case.run.handling(case.last_request()?).end;
    cited_changes(case).into_iter().find_map(|change| {
        let overwrite = Overwrite::of_change(case, change.access, end)?;
        // A register is meant to be overwritten.
        let is_register = matches!(change.request.kind(), Some("write" | "cas" | "txn"))
            && !change.access.value().is_some_and(|old| old.is_array() || old.is_object());
        // A read that is older than the change would have missed it anyway.
        let has_effect = match reads.iter().find(|read| read.access.key == change.access.key) {
            Some(read) => !is_stale_cause(case, *read, Some(change)),
            None => reads.is_empty(),
        };
        (has_effect && !is_register && holds_update(case, change)).then_some(overwrite)
    })
}

/// What the violating request read, and the last writes of those keys.
pub(super) fn describe(case: &Case<'_>) -> Option<Evidence> {
    let store = case.store();
    let changes = cited_changes(case);
    let cited =
        |read: &Handled<'_>| changes.iter().copied().find(|it| it.access.key == read.access.key);
    let mut reads = last_reads(case);
    reads.compact_sort_by_key(|read| {
        Reverse((
            is_stale_cause(case, *read, cited(read)),
            may_hold_key(case, read.access),
            cited(read).is_some(),
            names_key(case, read.access),
            store.missed_by(read.access).is_some(),
            store.previous(read.access).is_some(),
        ))
    });
    let Some(&first) = reads.first() else { return local_reply(case) };

    let is_cause = is_stale_cause(case, first, cited(&first));
    let is_of_other_key = !is_cause && !may_hold_key(case, first.access);
    let own_change = changes.iter().rfind(|change| names_key(case, change.access));
    if is_of_other_key && let Some(change) = own_change {
        return Some(unread_change(case, first.request, change.access));
    }

    let mut evidence = match store.missed_by(first.access) {
        Some(latest) => stale_read(case, first, latest).only_if(is_cause),
        None => current_read(case, first, cited(&first)),
    };

    // The result may just as well come from another service.
    let service = &first.access.request.dest;
    let other = reads.iter().map(|read| read.access).find(|it| it.request.dest != *service);
    if let Some(other) = other.filter(|_| !evidence.is_cause) {
        evidence.steps.extend(case.run.show(&[other.request]));
        if store.previous(other).is_none() {
            let key = key(other);
            let service = name(&other.request.dest);
            evidence.details.push(text!("No node had written key {} in {}.", key, service));
        }
    }

    let mut keys = FxHashSet::default();
    reads.retain(|read| keys.insert(read.access.key));
    let listed = reads.iter().take(MAX_KEYS);
    evidence.details.extend(listed.filter_map(|read| list_writes(case, read.access)));
    if reads.len() > MAX_KEYS {
        let rest = count((reads.len() - MAX_KEYS) as u64, "more key");
        evidence.details.push(text!("{} also used {rest}.", name(&first.request.dest)));
    }
    Some(evidence)
}

/// That a node replied from memory, unless that is what its workload expects.
fn local_reply(case: &Case<'_>) -> Option<Evidence> {
    let run = case.run;
    let request = answered_requests(case).last()?;
    let uses_services = !case.store().accesses.is_empty();
    let shares_keys =
        run.nodes.len() > 1 && !case.question.keys.is_empty() && request.kind() != Some("txn");
    // For a counter, `cached_read` says more.
    if !(uses_services || shares_keys) || case.ledger.is_some() || !run.is_local(request) {
        return None;
    }
    let sentence = text!(
        "While {} handled the `{}`, it sent nothing to a service or another node.",
        name(&request.dest),
        kind(request)
    );
    Some(Evidence::fact(EvidenceKind::LastWrites, sentence))
}

/// That a node read only keys which are named after other keys of the clients.
fn unread_change(case: &Case<'_>, request: &Transfer, change: &Access<'_>) -> Evidence {
    let sentence = text!(
        "While {} handled the `{}`, it did not read key {} from {}, which {} wrote at {}.",
        name(&request.dest),
        kind(request),
        key(change),
        name(&change.request.dest),
        name(change.node()),
        seconds(change.reply.sent.time)
    );
    Evidence::fact(EvidenceKind::LastWrites, sentence).steps(case.run.show(&[change.request]))
}

fn stale_read(
    case: &Case<'_>,
    Handled { request, access: read }: Handled<'_>,
    latest: &Access<'_>,
) -> Evidence {
    let returned = match read.hash {
        Some(_) => text!("{} for key {}", value(read), key(read)),
        None => text!("no value for key {}", key(read)),
    };
    let sentence = text!(
        "{} returned stale data to {}: {}, although {} had written {} at {}.",
        name(&read.reply.src),
        name(read.node()),
        returned,
        name(latest.node()),
        value(latest),
        seconds(latest.reply.sent.time)
    );
    let hint = "seq-kv may do that. `glomers explain seq-kv` shows how to read the latest value.";
    Evidence::cause(EvidenceKind::StaleSeqKv, sentence)
        .hint_if(read.reply.src == SEQ_KV, hint)
        .steps(case.run.show(&[latest.request, request, read.request]))
}

fn current_read<'a>(
    case: &'a Case<'_>,
    Handled { request, access: read }: Handled<'a>,
    cited: Option<Handled<'a>>,
) -> Evidence {
    let latest = case.store().previous(read);
    let service = name(&read.request.dest);
    let action = match read.request.kind() {
        Some("read") => text!("read key {} from {}", key(read), service),
        _ => text!("sent a `cas` of key {} to {}", key(read), service),
    };
    let origin = match latest {
        Some(latest) => {
            let time = seconds(latest.reply.sent.time);
            text!("The last write was by {} at {}", name(latest.node()), time)
        }
        None => text!("No node had written it yet"),
    };
    let node = name(&request.dest);
    let kind = kind(request);
    let sentence = text!("While {} handled the `{kind}`, it {}. {}.", node, action, origin);

    match describe_loss(case, read, cited) {
        Some((loss, steps)) => {
            Evidence::fact(EvidenceKind::LastWrites, text!("{} {}", sentence, loss)).steps(steps)
        }
        None => {
            let accesses = [cited.map(|cited| cited.access), latest, Some(read)];
            let requests = Vec::from_iter(accesses.into_iter().flatten().map(|it| it.request));
            Evidence::fact(EvidenceKind::LastWrites, sentence).steps(case.run.show(&requests))
        }
    }
}

/// An earlier write of a key that may have lost an update, although that is not proven.
fn describe_loss<'a>(
    case: &'a Case<'_>,
    read: &'a Access<'a>,
    cited: Option<Handled<'a>>,
) -> Option<(Text, Vec<Step>)> {
    // A proven loss has its own sentence.
    if blind_write(case).is_some() {
        return None;
    }
    let overwrite = match (cited, &case.ledger) {
        (Some(cited), _) => Overwrite::of_change(case, cited.access, read.reply.sequence()),
        // A counter depends on all writes.
        (None, Some(ledger)) if read.is_ordered() => {
            let suspects = unbalanced_nodes(case, ledger);
            let writes = case.store().changes_before(read);
            let mut writes = writes.filter(|write| suspects.contains(&write.node()));
            writes.find_map(|write| Overwrite::new(case, write))
        }
        (None, _) => None,
    };
    if let Some(overwrite) = overwrite {
        let time = seconds(overwrite.write.reply.sent.time);
        let sentence = text!("At {}, {}", time, overwrite.sentence(case.run));
        return Some((sentence, overwrite.steps(case.run)));
    }

    let Handled { request, access: change } = cited?;
    let next = unread_successor(case, change, read)?;
    let sentence = text!(
        "The write during the `{}` was replaced by {} at {}, without a read in between.",
        kind(request),
        name(next.node()),
        seconds(next.reply.sent.time)
    );
    Some((sentence, case.run.show(&[change.request, next.request, read.request])))
}

/// The `write` that followed a change before `read`, if its node did not read the key in between.
fn unread_successor<'a>(
    case: &'a Case<'_>,
    change: &Access<'a>,
    read: &Access<'a>,
) -> Option<&'a Access<'a>> {
    let store = case.store();
    let later = store.changes_before(read).take_while(|it| it.reply.index > change.reply.index);
    let next = later.last().filter(|next| next.effect == Effect::Write && next.is_ordered())?;
    let has_read = store.accesses.iter().any(|it| {
        (it.key, it.effect, it.node()) == (next.key, Effect::Read, next.node())
            && (change.reply.index..next.reply.index).contains(&it.reply.index)
    });
    (!has_read).then_some(next)
}

/// `None` if no node had written the key.
fn list_writes<'a>(case: &'a Case<'_>, read: &Access<'a>) -> Option<Text> {
    let store = case.store();
    let describe = |write: &'a Access<'a>| {
        let mark = match Overwrite::new(case, write) {
            Some(_) => " (without having read the previous one)",
            None => "",
        };
        let value = short_value(write).map(|value| text!("{} ", value)).unwrap_or_default();
        text!("{}by {} at {}{mark}", value, name(write.node()), seconds(write.reply.sent.time))
    };
    let mut writes = Vec::from_iter(store.changes_before(read).take(MAX_WRITES).map(describe));
    writes.reverse();

    let noun = match writes.len() {
        0 => return None,
        1 => "The only write",
        _ => "The last writes",
    };
    let staleness = match store.missed_by(read) {
        Some(_) => text!(" {}'s read was stale.", name(read.node())),
        None => Text::default(),
    };
    Some(text!(
        "{noun} of key {} in {} until then: {}.{}",
        key(read),
        name(&read.request.dest),
        and(writes),
        staleness
    ))
}

/// The violating requests that have a result. A poll's commit does not affect what it returned.
fn answered_requests<'a>(case: &'a Case<'_>) -> impl Iterator<Item = &'a Transfer> {
    case.violating.iter().copied().filter(|request| {
        !case.question.is_about_run()
            && request.kind() != Some("commit_offsets")
            && case.run.call_of(request).is_some_and(Call::has_result)
    })
}

/// The last read or `cas` of each key during a violating request, the latest first. A node that
/// reads again, or whose `cas` succeeds, has caught up with an earlier stale read.
fn last_reads<'a>(case: &'a Case<'_>) -> Vec<Handled<'a>> {
    let mut reads = Vec::new();
    for request in answered_requests(case) {
        let is_query = matches!(request.kind(), Some("read" | "poll" | "list_committed_offsets"));
        let mut keys = FxHashSet::default();
        for access in case.store().while_handling(case.run, request).rev() {
            // During a query, a `cas` that changes a value belongs to a concurrent request.
            let is_read = match access.effect {
                Effect::Read => true,
                Effect::Write => false,
                Effect::Cas | Effect::FailedCas => !is_query,
            };
            let is_last = is_read && keys.insert(access.key);
            // The later reads may belong to concurrent requests.
            if is_last || is_returned_by_counter(case, access) {
                reads.push(Handled { request, access });
            }
        }
    }
    reads.compact_sort_by_key(|read| Reverse(read.access.reply.index));
    reads
}

/// Whether a read was stale, and a counter's result is exactly what that would make it.
fn is_returned_by_counter(case: &Case<'_>, read: &Access<'_>) -> bool {
    let latest = case.store().missed_by(read).and_then(|latest| latest.number);
    let Some((ledger, new)) = case.ledger.as_ref().zip(latest) else { return false };
    let old = read.number.unwrap_or_default();
    ledger.returned == old || ledger.excess() == Some(old - new)
}

/// The last change of each key during each update that the finding cites.
fn cited_changes<'a>(case: &'a Case<'_>) -> Vec<Handled<'a>> {
    let is_about_commit = case.question.is_one_of(&[FindingKind::WrongCommit]);
    let is_cited = |request: &&Transfer| match is_about_commit {
        true => request.kind() == Some("commit_offsets"),
        false => is_update(request),
    };
    let mut changes = Vec::new();
    for request in case.involved().filter(is_cited) {
        let mut keys = FxHashSet::default();
        let accesses = case.store().while_handling(case.run, request).rev();
        let last = accesses.filter(|access| access.is_change() && keys.insert(access.key));
        changes.extend(last.map(|access| Handled { request, access }));
    }
    changes.compact_sort_by_key(|change| change.access.reply.index);
    changes
}

/// Whether a read was stale in a way that explains the violation.
fn is_stale_cause(case: &Case<'_>, read: Handled<'_>, cited: Option<Handled<'_>>) -> bool {
    let store = case.store();
    if store.missed_by(read.access).is_none() {
        return false;
    }
    match &case.ledger {
        Some(ledger) => {
            ledger.may_lack_adds() && store.sum(None, ledger.end) != Some(ledger.returned)
        }
        None => cited.is_some_and(|change| {
            change.access.reply.index < read.access.reply.index
                && store.predates(read.access, change.access)
                && holds_update(case, change)
        }),
    }
}

/// Whether a change stores the update of its request, and not that of a concurrent one. Either it
/// contains the value, or its key only ever changes during requests of that type.
fn holds_update(case: &Case<'_>, Handled { request, access }: Handled<'_>) -> bool {
    let run = case.run;
    let store = case.store();
    if access.stores(run, request) {
        return true;
    }
    let is_of_key = |other: &&Access<'_>| other.key == access.key && other.is_change();
    let similar = run.client_requests().filter(|other| other.kind() == request.kind());
    let explained = similar.flat_map(|other| store.while_handling(run, other)).filter(is_of_key);
    let explained: FxHashSet<usize> = explained.map(|change| change.reply.index).collect();
    // The first change may have initialized the key.
    let mut changes = store.accesses.iter().filter(is_of_key).skip(1);
    may_hold_key(case, access) && changes.all(|change| explained.contains(&change.reply.index))
}

/// Whether the name of a service's key contains one of the keys that the finding is about.
fn names_key(case: &Case<'_>, access: &Access<'_>) -> bool {
    case.question.keys.iter().any(|key| access.key_contains(key))
}

/// False for a service's key that seems to be named after another key of the clients.
fn may_hold_key(case: &Case<'_>, access: &Access<'_>) -> bool {
    let name = plain(&access.request.field("key").unwrap_or_default());
    case.question.keys.is_empty() || names_key(case, access) || !name.contains(char::is_numeric)
}
