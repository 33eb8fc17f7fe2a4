//! Mistakes in the use of `lin-kv` and `seq-kv`, whose protocol is known.

use glomers_check::txn::Anomaly;
use glomers_check::{FindingKind, text};
use glomers_protocol::ErrorCode;
use glomers_text::grouped;
use serde_json::Value as Json;

use crate::case::Case;
use crate::evidence::{Evidence, EvidenceKind};
use crate::recording::Transfer;
use crate::store::{Access, Effect, allocated};
use crate::values::{self, plain};
use crate::wording::{json, key, kind, name, value};

/// Whether the case is a counter whose sum in the services is wrong, or unknown.
pub(super) fn has_wrong_sum(case: &Case<'_>) -> bool {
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

pub(super) fn is_update(request: &Transfer) -> bool {
    request.kind() == Some("generate") || !values::written(&request.json()).is_empty()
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
                && access.is_ordered()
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
