//! What the messages were for, in a run that sent too many.

use std::hash::BuildHasher;

use glomers_check::{Text, text};
use glomers_text::{count, grouped};
use rustc_hash::{FxBuildHasher, FxHashMap, FxHashSet};
use serde_json::Value as Json;

use crate::case::Case;
use crate::evidence::{Claim, Evidence, EvidenceKind};
use crate::flow::Flow;
use crate::question::Limit;
use crate::recording::{Recording, Transfer};
use crate::store::{Effect, Store};
use crate::wording::{and, kind, message_counts, name, names, tally};

/// How many shares are listed.
const MAX_SHARES: usize = 5;
/// A smaller share is not mentioned, in percent.
const MIN_PERCENT: u64 = 3;
/// The size of the sample of messages whose contents are recorded as claims.
const MAX_CLAIMS: usize = 500;

const REDUNDANT: &str = "carried only values that their receiver already had";
const USEFUL: &str = "brought their receiver a new value";

/// The messages that circulate in a flood, and whether they are all the same.
pub(super) fn message_loop(case: &Case<'_>) -> Option<Evidence> {
    /// How many messages are searched for repetitions.
    const SAMPLE: usize = 5_000;
    /// A payload that is sent this often on one link is repeated.
    const REPEATED: u64 = 20;
    let run = Some(case.run).filter(|_| case.question.is_about_flood())?;
    let messages: Vec<&Transfer> = run.prefix().iter().filter(|sent| sent.is_internal()).collect();
    let mut sample = messages[messages.len().saturating_sub(SAMPLE)..].to_vec();
    sample.retain(|sent| sent.in_reply_to().is_none());
    let identity = |sent: &Transfer| {
        format!("{} {} {} {}", sent.src, sent.dest, kind(sent), Json::Object(sent.payload()))
    };
    let (repeated, times) =
        tally(&mut sample.iter().map(|sent| identity(sent))).into_iter().next()?;
    let senders = names(&mut messages.iter().map(|sent| &sent.src));
    let at_least = if run.truncated_at.is_some() { "at least " } else { "" };
    let totals = text!("{} sent {at_least}{}.", senders, message_counts(&messages));
    let mut evidence = Evidence::fact(EvidenceKind::MessageLoop, totals);
    if times >= REPEATED {
        sample.retain(|sent| identity(sent) == repeated);
        let (src, dest, times) = (name(&sample[0].src), name(&sample[0].dest), grouped(times));
        let sentence = text!(
            "{} sent the same `{}` to {} at least {times} times.",
            src,
            kind(sample[0]),
            dest
        );
        let hint = "forward a value only if it is new to the node, and pause before a retry.";
        let details = vec![evidence.sentence];
        evidence =
            Evidence { details, ..Evidence::cause(EvidenceKind::MessageLoop, sentence).hint(hint) };
    }
    Some(evidence.steps(run.show(&sample[..sample.len().min(3)])))
}

/// The purposes of the messages that count toward a limit, the most common first.
pub(super) fn shares(case: &Case<'_>) -> Option<Evidence> {
    if case.question.limit != Some(Limit::Messages) {
        return None;
    }
    let (run, flow) = (case.run, case.flow());
    let analyzed = flow.map_or(run.prefix(), |flow| flow.transfers);
    let messages = || analyzed.iter().filter(|sent| sent.is_internal());
    let total = messages().count() as u64;
    let purposes = tally(&mut messages().map(|sent| purpose(run, flow, sent)));
    let mut sentences =
        purposes.iter().take(MAX_SHARES).enumerate().filter_map(|(index, (shared, number))| {
            let percent = Some((100 * number + total / 2) / total)
                .filter(|percent| *percent >= MIN_PERCENT)?;
            let first = if analyzed.len() < run.transfers.len() || run.truncated_at.is_some() {
                "first "
            } else {
                ""
            };
            let whole = if index == 0 {
                format!(" of the {first}{}", count(total, "message"))
            } else {
                String::new()
            };
            let members: Vec<&Transfer> =
                messages().filter(|sent| purpose(run, flow, sent) == *shared).collect();
            let detail = match flow {
                Some(flow) if shared == REDUNDANT => most_repeated(flow, &members),
                Some(flow) if shared == USEFUL => batch_size(flow, &members),
                _ => outcomes(case.store(), &members),
            };
            Some(text!("{percent}%{whole} {shared}.{}", detail))
        });
    let mut evidence = Evidence::cause(EvidenceKind::Traffic, sentences.next()?);
    evidence.details.extend(sentences);
    if let Some(flow) = flow {
        let claim = |sent: &Transfer| {
            let value = flow.values[flow.carried(sent).last()? as usize].clone();
            Some(Claim::Carries { message: sent.number, value })
        };
        evidence.claims.extend(messages().filter_map(claim).take(MAX_CLAIMS));
    }
    Some(evidence)
}

/// The predicate of a sentence about messages like this one.
fn purpose(run: &Recording, flow: Option<&Flow<'_>>, sent: &Transfer) -> String {
    let request = run.request_of(sent).unwrap_or(sent);
    if request.is_to_service() {
        return format!(
            "were `{}` requests to {} and their replies",
            kind(request),
            name(&request.dest).as_str()
        );
    }
    match flow {
        Some(flow) if flow.carried(sent).next().is_some() => match sent.arrival() {
            None => "carried values and did not arrive".to_owned(),
            // A node that restarted may need a value again.
            Some(at) if run.crash(&sent.dest, 0..at.sequence).is_some() => {
                "carried values to a node after its restart".to_owned()
            }
            Some(_) if new_values(flow, sent) > 0 => USEFUL.to_owned(),
            Some(_) => REDUNDANT.to_owned(),
        },
        _ if sent.in_reply_to().is_some() && sent.payload().is_empty() => {
            format!("were acknowledgments without a payload (`{}`)", kind(sent))
        }
        _ => format!("were `{}` messages between nodes", kind(sent)),
    }
}

fn new_values(flow: &Flow<'_>, sent: &Transfer) -> usize {
    let is_new = |value: &u32| {
        flow.arrival(&sent.dest, *value).is_some_and(|first| first.index == sent.index)
    };
    flow.carried(sent).filter(is_new).count()
}

fn batch_size(flow: &Flow<'_>, messages: &[&Transfer]) -> Text {
    match messages.iter().map(|sent| new_values(flow, sent)).sum::<usize>() {
        values if values == messages.len() => " Each brought only one.".into(),
        values => {
            format!(" On average, each brought {:.1}.", values as f64 / messages.len() as f64)
                .into()
        }
    }
}

/// The value that one node received most often, among redundant messages.
fn most_repeated(flow: &Flow<'_>, messages: &[&Transfer]) -> Text {
    let mut counts: FxHashMap<u64, u64> = FxHashMap::default();
    let mut most = (1, None);
    for sent in messages {
        for value in flow.carried(sent) {
            let times = counts.entry(FxBuildHasher.hash_one((&sent.dest, value))).or_default();
            *times += 1;
            if *times > most.0 {
                most = (*times, Some((&sent.dest, value)));
            }
        }
    }
    let (times, Some((node, value))) = most else { return Text::default() };
    let value = &flow.values[value as usize];
    text!(" {} received {value} in {} of them.", name(node), grouped(times))
}

/// How many requests to a service were futile.
fn outcomes(store: &Store<'_>, messages: &[&Transfer]) -> Text {
    let members: FxHashSet<u64> = messages.iter().map(|sent| sent.number).collect();
    // The value that each node saw last under each key.
    let mut seen: FxHashMap<u64, u64> = FxHashMap::default();
    let (mut requests, mut repeated, mut missing, mut failed) = (0, 0, 0, 0);
    for access in &store.accesses {
        let slot = FxBuildHasher.hash_one((access.node(), access.key));
        let is_known = access.hash.is_some_and(|hash| seen.insert(slot, hash) == Some(hash));
        if members.contains(&access.request.number) {
            requests += 1;
            repeated += u64::from(access.effect == Effect::Read && is_known);
            missing += u64::from(access.effect == Effect::Read && access.hash.is_none());
            failed += u64::from(access.effect == Effect::FailedCas);
        }
    }
    let parts = [
        (repeated, "returned what the node had already read or written there"),
        (missing, "found no such key"),
        (failed, "failed because of a conflict"),
    ];
    let parts = parts.iter().filter(|(times, _)| *times > 0);
    let parts: Vec<Text> =
        parts.map(|(times, outcome)| text!("{} {outcome}", grouped(*times))).collect();
    if parts.is_empty() {
        Text::default()
    } else {
        text!(" Of {}, {}.", count(requests, "request"), and(parts))
    }
}
