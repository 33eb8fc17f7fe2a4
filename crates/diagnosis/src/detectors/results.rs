//! Mistakes that are visible in the replies to clients alone.

use std::time::Duration;

use glomers_check::{FindingKind, text};
use glomers_protocol::ErrorCode;
use glomers_text::count;
use rustc_hash::FxHashMap;
use serde_json::Value as Json;

use crate::case::Case;
use crate::evidence::{Evidence, EvidenceKind};
use crate::recording::Transfer;
use crate::values::{self, ClientValue, plain};
use crate::wording::{clip, name, seconds};

/// The zero values of Go's types, as plain text.
const ZEROS: [&str; 3] = ["0", "", "false"];

/// A key that had not been written was read as zero, and no read ever reported a missing key.
pub(super) fn zero_value(case: &Case<'_>) -> Option<Evidence> {
    let run = case.run;
    let (read, zero) = case.violating.iter().find_map(|read| {
        let is_zero =
            |value: &ClientValue| value.key.is_some() && ZEROS.contains(&value.value.as_str());
        let mut zeros = run.returned(read).into_iter().filter(is_zero);
        let is_unwritten = |zero: &ClientValue| {
            let mut earlier =
                run.client_requests().take_while(|other| other.sequence() < run.handling(read).end);
            // An acknowledged write of another value would make this a lost write.
            !earlier.any(|other| {
                let is_settled =
                    run.call_of(other).is_some_and(|call| call.ends_before(read.sequence()))
                        && run.acknowledgment(other).is_some()
                        && other.dest == read.dest;
                let written = values::written(&other.json());
                written.iter().any(|value| value == zero || (is_settled && value.key == zero.key))
            })
        };
        Some((*read, zeros.find(is_unwritten).filter(|_| read.kind() != Some("poll"))?))
    })?;
    let mut replies =
        run.client_requests().filter_map(|request| Some((request, run.reply_to(request)?)));
    if replies.any(|(request, reply)| reports_missing_key(request, reply)) {
        return None;
    }
    let value = if zero.value.is_empty() { "\"\"".to_owned() } else { zero.bare() };
    let sentence = text!(
        "{} returned {value} for key {} before any client had written {value} to it. No read in \
         this run reported a missing key.",
        name(&read.dest),
        clip(zero.key.as_deref()?, 40)
    );
    let hint = match read.kind() {
        Some("txn") => "a key that was never written must read as null. Go's maps return 0.",
        _ => "a read of a missing key must fail with error 20. Go's maps return 0.",
    };
    Some(
        Evidence::cause(EvidenceKind::ZeroValue, sentence)
            .hint(hint)
            .steps(run.show_group(&[read], Some(&zero))),
    )
}

fn reports_missing_key(request: &Transfer, reply: &Transfer) -> bool {
    let body = reply.json();
    let is_missing = reply.error_code() == Some(ErrorCode::KEY_DOES_NOT_EXIST)
        || (!reply.is_error() && body.get("value").is_none_or(Json::is_null));
    (request.kind() == Some("read") && is_missing)
        || values::micro_operations(&body).any(|[f, _, value]| f == "r" && value.is_null())
}

/// Every list that a node returned began with as many zeros as it had values.
pub(super) fn zero_padding(case: &Case<'_>) -> Option<Evidence> {
    let run = case.run;
    let node = &case.last_request()?.dest;
    if !case.question.is_one_of(&[FindingKind::Duplicated, FindingKind::Unexpected])
        || case.values.first()?.value != "0"
    {
        return None;
    }
    let mut longest = None;
    for read in run.client_requests().filter(|read| read.dest == *node) {
        let values = run.returned(read);
        let half = values.len() / 2;
        if values.len() % 2 == 1 || values[..half].iter().any(|value| value.value != "0") {
            return None;
        }
        longest = if half >= 2 { Some((read, half as u64)) } else { longest };
    }
    let (read, half) = longest?;
    let sentence = text!(
        "In every list that {} returned, the first half consists of zeros: {} in the last one.",
        name(node),
        count(half, "zero")
    );
    let evidence = Evidence::cause(EvidenceKind::ZeroPadding, sentence)
        .hint("in Go, `make([]int, n)` already has n zeros. Append to `make([]int, 0, n)`.");
    Some(evidence.steps(run.show(&[read])))
}

/// Every polled record disagrees with its `send` in the same way.
pub(super) fn shifted_offsets(case: &Case<'_>) -> Option<Evidence> {
    let run = case.run;
    if !case.question.is_one_of(&[
        FindingKind::InconsistentOffsets,
        FindingKind::Duplicate,
        FindingKind::UnsentRead,
        FindingKind::LostWrite,
    ]) {
        return None;
    }
    let mut sends: FxHashMap<ClientValue, (&Transfer, i64)> = FxHashMap::default();
    for send in run.client_requests().filter(|request| request.kind() == Some("send")) {
        let offset = run.acknowledgment(send).and_then(|reply| reply.field("offset")?.as_i64());
        sends.extend(values::written(&send.json()).pop().zip(offset.map(|offset| (send, offset))));
    }
    // For each hypothesis: an example, and whether a record contradicts it.
    let (mut shifted, mut swapped) = ((None, false), (None, false));
    for poll in run.client_requests().filter(|request| request.kind() == Some("poll")) {
        let reply = run.acknowledgment(poll).map(Transfer::json).unwrap_or_default();
        for (key, first, second) in values::polled(&reply) {
            let send = |value| {
                sends.get(&ClientValue { key: Some(key.clone()), value: plain(value) }).copied()
            };
            if let Some((send, offset)) = send(second) {
                let shift = first.as_i64()?.checked_sub(offset)?;
                shifted.1 |= shift == 0 || shifted.0.get_or_insert((send, poll, shift)).2 != shift;
            }
            match send(first) {
                Some((send, offset)) if second.as_i64() == Some(offset) => {
                    swapped.0 = swapped.0.or((first != second).then_some((send, poll)));
                }
                _ => swapped.1 = true,
            }
        }
    }
    let (sentence, send, poll) = match (swapped, shifted) {
        ((Some((send, poll)), false), _) => (
            text!("`poll` returns each record as [value, offset] instead of [offset, value]."),
            send,
            poll,
        ),
        (_, (Some((send, poll, shift)), false)) => {
            let (distance, side) =
                (shift.unsigned_abs(), if shift < 0 { "lower" } else { "higher" });
            let sentence = text!(
                "`poll` returns every value at an offset that is {distance} {side} than the one \
                 that `send` returned."
            );
            (sentence, send, poll)
        }
        _ => return None,
    };
    Some(Evidence::cause(EvidenceKind::ShiftedOffsets, sentence).steps(run.show(&[send, poll])))
}

/// Every poll that returned records started one offset too late.
pub(super) fn exclusive_poll(case: &Case<'_>) -> Option<Evidence> {
    let run = case.run;
    let (_, send) = *case.writes.first().filter(|_| {
        case.question.is_one_of(&[
            FindingKind::LostWrite,
            FindingKind::Unseen,
            FindingKind::PollSkip,
        ])
    })?;
    let acknowledgment = run.acknowledgment(send)?;
    let (key, offset) = (plain(&send.field("key")?), acknowledgment.field("offset")?);
    let mut example = None;
    for poll in run.client_requests().filter(|request| request.kind() == Some("poll")) {
        let (Some(offsets), Some(reply)) = (poll.field("offsets"), run.acknowledgment(poll)) else {
            continue;
        };
        for (polled_key, found, _) in values::polled(&reply.json()) {
            let requested = offsets.get(polled_key)?;
            if found.as_i64()? <= requested.as_i64()? {
                return None;
            }
            // Before the acknowledgment, the record may not have been written yet.
            let is_example =
                *polled_key == key && *requested == offset && poll.sent > acknowledgment.sent;
            example = example.or(is_example.then_some(poll));
        }
    }
    let sentence =
        text!("No `poll` returned the record at the offset that it requested, only later ones.");
    let evidence = Evidence::cause(EvidenceKind::ExclusivePoll, sentence)
        .hint("a poll starts at the requested offset, not after it.");
    Some(
        evidence
            .steps(run.show_group(&[send], None))
            .steps(run.show_group(&[example?], case.values.first())),
    )
}

/// Where and when the same id was generated twice.
pub(super) fn duplicate_id(case: &Case<'_>) -> Option<Evidence> {
    /// Requests that are further apart did not read the same clock or counter.
    const SIMULTANEOUS: Duration = Duration::from_secs(1);
    let (run, id) = (case.run, case.values.first()?);
    let mut requests = run.client_requests().filter(|request| {
        let reply = run.acknowledgment(request).filter(|_| request.kind() == Some("generate"));
        reply.and_then(|reply| reply.field("id")).is_some_and(|found| plain(&found) == id.value)
    });
    let (first, second) = (requests.next()?, requests.next()?);
    let (node, id) = (name(&first.dest), id.bare());
    let mut steps = run.show(&[first, second]);
    let crash = run.crash(&first.dest, first.sequence()..second.sequence());
    let (sentence, hint) = if first.dest != second.dest {
        let sentence = text!("{} and {} both generated id {id}.", node, name(&second.dest));
        (sentence, "include the node's name in each id. The name is known only after `init`.")
    } else if let Some(crash) = crash {
        steps.push(crash.step());
        let sentence = text!("{} generated id {id} before a restart, and again after it.", node);
        (sentence, "a counter in memory starts over when the node restarts.")
    } else {
        let times = [first, second].map(|request| seconds(request.sent.time));
        let sentence = text!(
            "{} generated id {id} at {} and at {}, without a restart in between.",
            node,
            times[0].clone(),
            times[1].clone()
        );
        let hint = match second.sent.time.since(first.sent.time) < SIMULTANEOUS {
            true => "two requests can read the same clock value, or the same unprotected counter.",
            false => {
                "if ids are random, use more bits: 77,000 ids of 32 bits collide half the time."
            }
        };
        (sentence, hint)
    };
    let hint = match is_rounded(&id) {
        true => {
            "integers above 2^53 are rounded wherever they become floating-point numbers. Use \
             strings."
        }
        false => hint,
    };
    // The hints are about ids that a node generates alone, and it may already use its name.
    let has_name = first.dest != second.dest && id.contains(first.dest.as_str());
    let has_hint = run.is_local(first) && run.is_local(second) && !has_name;
    let evidence = Evidence::cause(EvidenceKind::DuplicateId, sentence);
    Some(evidence.hint_if(has_hint, hint).steps(steps))
}

/// Whether a text is a large integer that is exactly how a double prints.
fn is_rounded(text: &str) -> bool {
    let number = text.parse::<f64>().ok().filter(|number| number.abs() >= (1_u64 << 53) as f64);
    number.is_some_and(|number| number.to_string() == text)
}

/// The user asked about a value that appears nowhere.
pub(super) fn not_found(case: &Case<'_>) -> Option<Evidence> {
    let question = case.question;
    let (value, search) = (case.values.first()?, question.searches.first()?);
    let is_absent =
        question.kind.is_none() && !case.run.transfers.iter().any(|sent| search.is_in(&sent.body));
    is_absent.then(|| Evidence::fact(EvidenceKind::NotFound, text!("No message contains {value}.")))
}
