//! Mistakes in the use of `lin-kv` and `seq-kv`, whose protocol is known.

use std::time::Duration;

use glomers_check::txn::Anomaly;
use glomers_check::{FindingKind, Piece, text};
use glomers_protocol::ErrorCode;
use serde_json::Value as Json;

use crate::diagnosis::case::Case;
use crate::diagnosis::evidence::{Evidence, EvidenceKind};
use crate::diagnosis::recording::{Incident, Transfer};
use crate::diagnosis::store::{Access, Effect};
use crate::diagnosis::values::{self, plain};
use crate::diagnosis::wording::{json, kind, name, seconds};
use crate::run::rounds::REACTION;
use crate::text::grouped;

/// A node that stops waiting for a reply after this time has timed out.
const TIMEOUT: Duration = Duration::from_millis(100);

fn key(access: &Access<'_>) -> Piece {
    json(&access.request.field("key").unwrap_or_default())
}

fn value(access: &Access<'_>) -> Piece {
    json(&access.value().unwrap_or_default())
}

/// Whether the case is a counter whose sum in the services is wrong, or unknown.
fn has_wrong_sum(case: &Case<'_>) -> bool {
    case.ledger.as_ref().is_some_and(|ledger| {
        let (stored, acknowledged) = (case.store().sum(None, ledger.end), ledger.sum(None));
        let is_wrong =
            |stored| stored < acknowledged || (ledger.has_subtraction && stored != acknowledged);
        ledger.may_lack_adds() && stored.is_none_or(is_wrong)
    })
}

/// A node acknowledged an update although its last `cas` had failed.
pub(super) fn ignored_cas(case: &Case<'_>) -> Option<Evidence> {
    let (run, store) = (case.run, case.store());
    // With an amount, only the accesses that add it belong to the request.
    let ignored = |request: &'_ Transfer, amount: Option<i128>| {
        let reply = run.acknowledgment(request)?;
        let adds_amount = |access: &&Access<'_>| {
            let number = |field| access.request.field(field)?.as_i64().map(i128::from);
            let difference = number("to").zip(number("from")).map(|(to, from)| to - from);
            amount.zip(difference).is_none_or(|(amount, difference)| amount == difference)
        };
        let attempts =
            store.while_handling(run, request).filter(|access| access.effect != Effect::Read);
        let attempts: Vec<&Access<'_>> = attempts.filter(adds_amount).collect();
        let last = attempts.last().filter(|last| last.reply.arrives_before(reply.sequence()))?;
        // A later attempt may be a retry, even if it adds another amount.
        let may_be_retry = |access: &Access<'_>| {
            access.request.sequence() > last.reply.sequence()
                && access.request.kind() != Some("read")
        };
        let is_ignored = attempts.iter().all(|access| access.effect == Effect::FailedCas)
            && !store.while_handling(run, request).any(may_be_retry)
            && !run.sent_while_handling(request).any(|sent| sent.is_between_nodes());
        is_ignored.then_some(last.request.index)
    };
    let found: Vec<(&Transfer, usize)> = match &case.ledger {
        Some(ledger) if has_wrong_sum(case) => {
            let adds = ledger.adds.iter().filter(|add| add.amount != 0);
            adds.filter_map(|add| Some((add.request, ignored(add.request, Some(add.amount))?)))
                .collect()
        }
        Some(_) => return None,
        None => {
            let updates = case.involved().filter(|request| is_update(request));
            updates.filter_map(|request| Some((request, ignored(request, None)?))).take(1).collect()
        }
    };
    let (request, cas) = found.first().map(|(request, cas)| (*request, &run.transfers[*cas]))?;
    let others = match found.len() as u64 {
        1 => String::new(),
        total => format!(" That happened to {} adds.", grouped(total)),
    };
    let sentence = text!(
        "{} acknowledged {} although its `cas` in {} had failed with error {}.{others}",
        name(&request.dest),
        run.operation(request),
        name(&cas.dest),
        run.reply_to(cas)?.error_code()?.0.to_string()
    );
    let hint = match run.reply_to(cas)?.error_code() {
        Some(ErrorCode::KEY_DOES_NOT_EXIST) => {
            "the key does not exist yet. Set `create_if_not_exists` in the `cas`."
        }
        _ => "a failed `cas` changes nothing. Read the key again, and retry until it succeeds.",
    };
    let evidence = Evidence::cause(EvidenceKind::IgnoredCas, sentence).hint(hint);
    Some(evidence.steps(run.show(&[request, cas])))
}

fn is_update(request: &Transfer) -> bool {
    request.kind() == Some("generate") || !values::written(&request.json()).is_empty()
}

/// A `write` that replaced a change which its node had not seen.
struct Overwrite<'a, 'b> {
    write: &'b Access<'a>,
    replaced: &'b Access<'a>,
    /// The node's last read of the key, since it last started.
    read: Option<&'b Access<'a>>,
}

impl<'a, 'b> Overwrite<'a, 'b> {
    fn new(case: &'b Case<'a>, index: usize) -> Option<Self> {
        /// How many earlier accesses are searched for the read.
        const MAX_DISTANCE: usize = 2_000;
        let (run, store) = (case.run, case.store());
        let write = Some(&store.accesses[index]).filter(|access| access.effect == Effect::Write)?;
        let (replaced, node, sent) =
            (store.previous(write)?, write.node(), write.request.sequence());
        let has_crashed =
            |since: &Access<'_>| run.crash(node, since.request.sequence()..sent).is_some();
        let earlier = store.accesses[..index].iter().rev().take(MAX_DISTANCE);
        let mut reads = earlier.filter(|read| {
            (read.key, read.effect, read.node()) == (write.key, Effect::Read, node)
                && read.reply.arrives_before(sent)
        });
        let read = reads.next().filter(|read| !has_crashed(read));
        let is_seen = read.is_some_and(|read| read.hash == replaced.hash);
        let is_unseen = match replaced.node() == node && !has_crashed(replaced) {
            // A node knows its own writes, unless two of its handlers read the same value.
            true => read.is_some_and(|read| {
                reads.next().is_some_and(|other| other.hash == read.hash)
                    && is_reaction(write, read)
                    && are_for_concurrent_updates(case, replaced, write)
            }),
            false => read.is_some() || write.hash != replaced.hash,
        };
        (!is_seen && is_unseen && store.is_data(write)).then_some(Self { write, replaced, read })
    }

    fn is_during(case: &Case<'_>, access: &Access<'_>, request: &Transfer) -> bool {
        let period = case.run.handling(request);
        *access.node() == request.dest && period.contains(&access.request.sequence())
    }

    /// Whether it explains the case.
    fn is_relevant(&self, case: &Case<'_>) -> bool {
        let Self { write, replaced, read } = self;
        let (old, new) = (replaced.value().unwrap_or_default(), write.value().unwrap_or_default());
        let is_collection = old.is_array() || old.is_object();
        let removes_value = case.writes.iter().any(|(index, request)| {
            let value = &case.values[*index].value;
            let is_plain_register =
                !is_collection && matches!(request.kind(), Some("write" | "cas" | "txn"));
            // A bare number may be an offset that equals the value by accident.
            Self::is_during(case, replaced, request)
                && !is_plain_register
                && (is_collection || read.is_none())
                && occurrences(&old, value) > occurrences(&new, value)
        });
        let updates = || {
            case.involved().filter(|request| {
                is_update(request) && !matches!(request.kind(), Some("write" | "cas"))
            })
        };
        let is_conflict = updates().any(|one| {
            let is_other =
                |other: &Transfer| other.index != one.index && Self::is_during(case, write, other);
            Self::is_during(case, replaced, one) && updates().any(is_other)
        });
        removes_value || (is_conflict && read.is_some())
    }
}

/// Whether a node made two accesses while it handled two different updates that overlapped.
fn are_for_concurrent_updates(case: &Case<'_>, one: &Access<'_>, other: &Access<'_>) -> bool {
    let second: Vec<&Transfer> = updates_during(case, other).collect();
    updates_during(case, one).any(|first| {
        let end = case.run.handling(first).end;
        second.iter().any(|second| second.index != first.index && second.arrives_before(end))
    })
}

/// The clients' updates that a node was handling when it made an access.
fn updates_during<'a>(case: &Case<'a>, access: &Access<'_>) -> impl Iterator<Item = &'a Transfer> {
    case.run.client_requests().filter(move |request| {
        Overwrite::is_during(case, access, request) && request.kind() != Some("read")
    })
}

fn is_reaction(write: &Access<'_>, read: &Access<'_>) -> bool {
    read.reply.arrival().is_some_and(|at| write.request.sent.time.since(at.time) < REACTION)
}

/// How often a value appears in a JSON value, as a scalar or as a key.
fn occurrences(whole: &Json, value: &str) -> usize {
    match whole {
        Json::Array(items) => items.iter().map(|item| occurrences(item, value)).sum(),
        Json::Object(entries) => entries
            .iter()
            .map(|(key, part)| usize::from(key == value) + occurrences(part, value))
            .sum(),
        scalar => usize::from(plain(scalar) == value),
    }
}

/// A node overwrote an update that it had not read.
pub(super) fn blind_write(case: &Case<'_>) -> Option<Evidence> {
    let (run, store) = (case.run, case.store());
    let is_near = |index: &usize| match &case.ledger {
        Some(ledger) => store.accesses[*index].reply.sequence() < ledger.end,
        None => store.previous(&store.accesses[*index]).is_some_and(|replaced| {
            case.involved()
                .any(|request| run.handling(request).contains(&replaced.request.sequence()))
        }),
    };
    if case.ledger.is_some() && !has_wrong_sum(case) {
        return None;
    }
    let mut overwrites =
        (0..store.accesses.len()).filter(is_near).filter_map(|index| Overwrite::new(case, index));
    let Overwrite { write, replaced, read } = overwrites.find(|found| match case.ledger {
        // An initial zero is no loss, and a string may be a lock.
        Some(_) => found
            .replaced
            .value()
            .is_some_and(|old| old != 0 && !old.is_string() && !old.is_boolean()),
        None => found.is_relevant(case),
    })?;
    let crash = run.crash(write.node(), replaced.request.sequence()..write.request.sequence());
    let crash = crash.filter(|_| read.is_none());
    let circumstance = match (read, crash) {
        (Some(_), _) if replaced.node() == write.node() => {
            text!(", which it had written for a concurrent request")
        }
        (Some(read), _) if !is_reaction(write, read) => {
            text!(" from {}, which it had not read", name(replaced.node()))
        }
        (Some(read), _) if read.reply.sent < replaced.reply.sent => {
            text!(
                ", which {} had written after {} read the key",
                name(replaced.node()),
                name(write.node())
            )
        }
        (Some(_), _) => text!(" from {}, which its read had missed", name(replaced.node())),
        (None, Some(_)) => text!(" after a restart, without reading the key"),
        (None, None) => text!(" from {}, without reading the key", name(replaced.node())),
    };
    let sentence = text!(
        "{} wrote {} to key {} in {}, replacing {}{}.",
        name(write.node()),
        value(write),
        key(write),
        name(&write.request.dest),
        value(replaced),
        circumstance
    );
    let hint = match crash {
        Some(_) => "`init` also arrives after a restart. Create a key only if it is missing.",
        None => "a `write` replaces whatever is there. Use `cas`, and retry if it fails.",
    };
    // A `cas` only helps a node that computes the new value from the old one.
    let is_based_on = |read: &Access<'_>| {
        updates_during(case, write).any(|update| Overwrite::is_during(case, read, update))
    };
    let has_hint = crash.is_some() || read.is_some_and(is_based_on);
    let mut steps = run.show(&[replaced.request, write.request]);
    steps.extend(
        run.show(read.filter(|read| is_reaction(write, read)).map(|read| read.request).as_slice()),
    );
    steps.extend(crash.map(Incident::step));
    Some(Evidence::cause(EvidenceKind::BlindWrite, sentence).hint_if(has_hint, hint).steps(steps))
}

/// A node executed a client's `cas` as a read and a write, and another write came in between.
pub(super) fn split_cas(case: &Case<'_>) -> Option<Evidence> {
    let (run, store) = (case.run, case.store());
    let last = case.last_request().filter(|_| case.question.is_about_register())?;
    let (client_key, end) = (last.field("key")?, run.handling(last).end);
    let has_key = |request: &&Transfer| {
        request.sequence() < end && request.field("key").as_ref() == Some(&client_key)
    };
    let requests: Vec<&Transfer> = run.client_requests().filter(has_key).collect();
    requests.iter().rev().filter(|request| request.kind() == Some("cas")).find_map(|request| {
        let (from, to) = (request.field("from")?, request.field("to")?);
        // Many nodes store a key under a longer name.
        let write = store.while_handling(run, request).find(|access| {
            let is_of_key = |key: Json| plain(&key).ends_with(&plain(&client_key));
            access.effect == Effect::Write
                && access.value().as_ref() == Some(&to)
                && access.request.field("key").is_some_and(is_of_key)
        })?;
        let replaced =
            store.previous(write).filter(|replaced| replaced.value().as_ref() != Some(&from))?;
        let is_rival = |other: &&Transfer| {
            other.index != request.index
                && other.dest == request.dest
                && run.handling(other).contains(&write.request.sequence())
                && other.field("value").or_else(|| other.field("to")).as_ref() == Some(&to)
        };
        if requests.iter().any(is_rival) || run.acknowledgment(request).is_none() {
            return None;
        }
        let has_read = store
            .while_handling(run, request)
            .any(|read| read.effect == Effect::Read && read.key == write.key);
        let sentence = text!(
            "{} executed {}, a `cas` from {} to {}, as {} in {}. The write replaced {}.",
            name(&request.dest),
            run.operation(request),
            json(&from),
            json(&to),
            if has_read { "a read and a write" } else { "a write" },
            name(&write.request.dest),
            value(replaced)
        );
        let evidence = Evidence::cause(EvidenceKind::SplitCas, sentence)
            .hint("a read followed by a write is not atomic. Forward the `cas` itself.");
        Some(evidence.steps(run.show(&[request, replaced.request, write.request])))
    })
}

/// A value appears twice, and its node changed a key again without waiting for the first reply.
pub(super) fn retried_write(case: &Case<'_>) -> Option<Evidence> {
    let (run, store) = (case.run, case.store());
    if !case.question.is_one_of(&[
        FindingKind::Duplicate,
        FindingKind::Anomaly(Anomaly::DUPLICATE_ELEMENTS),
        FindingKind::Duplicated,
    ]) {
        return None;
    }
    case.involved().filter(|request| is_update(request)).find_map(|request| {
        let changes: Vec<&Access<'_>> =
            store.while_handling(run, request).filter(|access| access.is_change()).collect();
        let (first, second) = changes.iter().find_map(|first| {
            let is_retry = |second: &&&Access<'_>| {
                second.key == first.key
                    && second.request.sent.time.since(first.request.sent.time) >= TIMEOUT
                    && !first.reply.arrives_before(second.request.sequence())
            };
            Some((first, changes.iter().find(is_retry)?))
        })?;
        let sentence = text!(
            "{} changed key {} in {} twice during {}. The first `{}` had taken effect, but its \
             reply had not arrived.",
            name(&request.dest),
            key(first),
            name(&first.request.dest),
            run.operation(request),
            kind(first.request)
        );
        let evidence = Evidence::cause(EvidenceKind::RetriedWrite, sentence).hint(
            "a request that timed out may have succeeded. Check before you retry, or reply with \
             error 0.",
        );
        Some(evidence.steps(run.show(&[request, first.request, first.reply, second.request])))
    })
}

/// The last read of a key from `seq-kv` during an operation was stale.
pub(super) fn stale_seq_kv(case: &Case<'_>) -> Option<Evidence> {
    let (run, store) = (case.run, case.store());
    let (request, read, latest) = case.requests.iter().rev().find_map(|request| {
        let accesses: Vec<&Access<'_>> = store.while_handling(run, request).collect();
        accesses.iter().enumerate().rev().find_map(|(index, read)| {
            // A node that reads again, or whose `cas` succeeds, has caught up.
            let is_last = accesses[index + 1..].iter().all(|later| later.key != read.key);
            let latest = store.missed_by(read)?;
            // The later accesses may belong to concurrent requests.
            let is_returned =
                case.ledger.as_ref().zip(latest.number).is_some_and(|(ledger, new)| {
                    let old = read.number.unwrap_or_default();
                    ledger.read.index == request.index
                        && (ledger.returned == old || ledger.excess() == Some(old - new))
                });
            (is_last || is_returned).then_some((*request, *read, latest))
        })
    })?;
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
    let is_relevant = case.ledger.is_some() || !case.gaps.is_empty();
    let evidence = Evidence::cause(EvidenceKind::StaleSeqKv, sentence)
        .only_if(is_relevant)
        .hint("seq-kv may do that. `glomers explain seq-kv` shows how to read the latest value.");
    Some(evidence.steps(run.show(&[latest.request, request, read.request])))
}
