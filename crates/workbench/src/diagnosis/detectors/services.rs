//! Mistakes in the use of `lin-kv` and `seq-kv`, whose protocol is known.

use glomers_check::txn::Anomaly;
use glomers_check::{FindingKind, Piece, text};
use glomers_protocol::ErrorCode;
use serde_json::Value as Json;

use crate::diagnosis::case::Case;
use crate::diagnosis::evidence::{Evidence, EvidenceKind};
use crate::diagnosis::recording::{Incident, Transfer};
use crate::diagnosis::store::{Access, Effect, allocated};
use crate::diagnosis::values::{self, ClientValue, plain};
use crate::diagnosis::wording::{json, key, kind, name, seconds};
use crate::run::rounds::REACTION;
use crate::text::grouped;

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
        let is_own = amount.is_some() || last.stores(run, request) || last.allocates(run, request);
        let is_ignored = is_own
            && attempts.iter().all(|access| access.effect == Effect::FailedCas)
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

    /// Whether it removed a value that one of the case's requests had stored.
    fn removes_value(&self, case: &Case<'_>) -> bool {
        let Self { write, replaced, .. } = self;
        let is_collection = replaced.value().is_some_and(|old| old.is_array() || old.is_object());
        let is_removed = |value: &ClientValue| {
            (case.values.is_empty() || case.values.contains(value))
                && replaced.copies_of(value) > write.copies_of(value)
        };
        case.involved().any(|request| {
            // A register is meant to be overwritten.
            let is_register =
                !is_collection && matches!(request.kind(), Some("write" | "cas" | "txn"));
            !is_register
                && Self::is_during(case, replaced, request)
                && replaced.stores(case.run, request)
                && values::written(&request.json()).iter().any(is_removed)
        })
    }

    /// Whether both changes allocated the id or offset that two of the case's requests returned.
    fn allocates_twice(&self, case: &Case<'_>) -> bool {
        let (run, Self { write, replaced, read }) = (case.run, self);
        let is_for = |access: &Access<'_>, request: &Transfer| {
            Self::is_during(case, access, request) && access.allocates(run, request)
        };
        let has_twin = |one: &Transfer| {
            case.involved().any(|other| {
                other.index != one.index
                    && is_for(write, other)
                    && allocated(run, other) == allocated(run, one)
            })
        };
        read.is_some() && case.involved().any(|one| is_for(replaced, one) && has_twin(one))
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
        None => found.removes_value(case) || found.allocates_twice(case),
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

/// A value appears twice, and its node stored it again without waiting for the first reply.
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
        let written = values::written(&request.json());
        let (first, second) = changes.iter().find_map(|first| {
            let is_retry = |second: &&&Access<'_>| {
                second.key == first.key
                    && written
                        .iter()
                        .any(|it| (1..second.copies_of(it)).contains(&first.copies_of(it)))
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

/// A poll went past an offset after it had found the key of that offset's value still missing.
pub(super) fn skipped_offset(case: &Case<'_>) -> Option<Evidence> {
    let (run, store) = (case.run, case.store());
    case.gaps.iter().find_map(|gap| {
        let (send, poll, offset) = (gap.write, gap.read, allocated(run, gap.write)?);
        let reply = run.acknowledgment(poll)?.json();
        values::polled(&reply).find(|(key, later, _)| {
            gap.value.key.as_ref() == Some(key) && later.as_u64() > Some(offset)
        })?;
        let write = store.accesses.iter().find(|access| {
            access.is_change()
                && access.key_contains(&offset.to_string())
                && access.stores(run, send)
        })?;
        let read = store.while_handling(run, poll).find(|read| {
            (read.key, read.effect, read.hash) == (write.key, Effect::Read, None)
                && read.reply.sent < write.reply.sent
        })?;
        let sentence = text!(
            "{} read key {} in {} before {}'s `{}` of value {} had arrived there. Its poll \
             skipped offset {offset}, and returned a later one.",
            name(read.node()),
            key(read),
            name(&read.request.dest),
            name(write.node()),
            kind(write.request),
            gap.value.bare()
        );
        let evidence = Evidence::cause(EvidenceKind::InFlight, sentence)
            .hint("end a poll at the first offset that is reserved, but not yet written.");
        Some(evidence.steps(run.show(&[write.request, read.request])))
    })
}

/// Whether the case's reply is wrong in the way that a read which missed `latest` would make it.
fn shows_staleness(case: &Case<'_>, read: &Access<'_>, latest: &Access<'_>) -> bool {
    if let Some(ledger) = &case.ledger {
        return ledger.may_lack_adds()
            && case.store().sum(None, ledger.end) != Some(ledger.returned);
    }
    case.gaps.iter().any(|gap| {
        latest.stores(case.run, gap.write)
            && latest.copies_of(&gap.value) > read.copies_of(&gap.value)
    })
}

/// The last read of a key from `seq-kv` during an operation was stale.
pub(super) fn stale_seq_kv(case: &Case<'_>) -> Option<Evidence> {
    let (run, store) = (case.run, case.store());
    let keys =
        || case.question.keys.iter().chain(case.values.iter().filter_map(|it| it.key.as_ref()));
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
            let is_relevant = case.question.kind.is_none()
                || keys().any(|key| read.key_contains(key))
                || shows_staleness(case, read, latest);
            (is_relevant && (is_last || is_returned)).then_some((*request, *read, latest))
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
    let evidence = Evidence::cause(EvidenceKind::StaleSeqKv, sentence)
        .only_if(shows_staleness(case, read, latest))
        .hint("seq-kv may do that. `glomers explain seq-kv` shows how to read the latest value.");
    Some(evidence.steps(run.show(&[latest.request, request, read.request])))
}
