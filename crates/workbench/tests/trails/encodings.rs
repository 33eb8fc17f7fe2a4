//! The property that guards every diagnosis: if the nodes encode their messages differently, the
//! trail may say less, but nothing that it claims may be false.
//!
//! Delays and faults don't depend on a message's body. So nodes that encode and decode their
//! payloads produce the journal of the plain run with other bodies, and [`Encoding::apply`] builds
//! that journal for any node. The plain journal is the ground truth.

use std::collections::BTreeMap;
use std::ops::Range;

use glomers_check::{Finding, Value};
use glomers_diagnosis::trail::CarriedValue;
use glomers_diagnosis::{Claim, ClientValue, EvidenceKind};
use glomers_protocol::{NodeId, RESERVED_KEYS};
use glomers_trace::{EventKind, Message, VectorClocks};
use glomers_workbench::simulation::records;
use glomers_world::journal::{Entry, Record};
use serde_json::{Map, Value as Json, json};

/// The evidence that replaces a more specific kind if messages can't be read.
const FALLBACKS: [EvidenceKind; 3] =
    [EvidenceKind::Unreachable, EvidenceKind::NeverLearned, EvidenceKind::LostInCrash];

#[derive(Debug, Clone, Copy)]
enum Encoding {
    Base64,
    /// Arrays instead of objects, with a counter in front.
    Positional,
    CommaSeparated,
    /// Values under the names of counters, and counters under the names of values.
    Renamed,
    /// Only every second message is in base64.
    Mixed,
}

/// Diagnoses a run again in each encoding, and checks every claim against the plain journal.
pub(crate) fn assert_no_false_claim(journal: &[u8], finding: &Finding) {
    use Encoding::{Base64, CommaSeparated, Mixed, Positional, Renamed};
    let plain: Vec<Record> = records(journal).collect();
    let diagnose = |journal: &[Record]| {
        glomers_diagnosis::trail_of_finding(|| journal.iter().cloned(), finding)
    };
    let Some(original) = diagnose(&plain) else { return };
    let messages: Vec<_> = glomers_trace::messages(plain.iter().cloned()).collect();
    let messages: BTreeMap<u64, &Message> =
        messages.iter().map(|message| (message.number, &**message)).collect();
    for claim in original.claims() {
        assert!(is_true(claim, &plain, &messages), "{claim:?} is false:\n{original}");
    }
    if !messages.values().any(|message| message.is_between_nodes()) {
        return;
    }
    for encoding in [Base64, Positional, CommaSeparated, Renamed, Mixed] {
        let Some(trail) = diagnose(&encoding.apply(&plain, &messages)) else { continue };
        for claim in trail.claims() {
            assert!(
                is_true(claim, &plain, &messages),
                "{encoding:?}: {claim:?} is false:\n{trail}"
            );
        }
        // A flow that only an encoding reveals has been verified by its claims.
        let is_verified = trail.claims().iter().any(|claim| matches!(claim, Claim::Carries { .. }));
        for kind in trail.evidence() {
            let is_expected =
                original.evidence().contains(kind) || FALLBACKS.contains(kind) || is_verified;
            assert!(
                is_expected,
                "{encoding:?} adds {kind:?}:\n{trail}\nThe plain run:\n{original}"
            );
        }
    }
}

impl Encoding {
    fn apply(self, plain: &[Record], messages: &BTreeMap<u64, &Message>) -> Vec<Record> {
        let mut counters: BTreeMap<NodeId, u64> = BTreeMap::new();
        let mut encoded = plain.to_vec();
        for record in &mut encoded {
            let Entry::Sent { message, src, body, .. } = &mut record.entry else { continue };
            let message = messages[message];
            // Errors are part of the protocol.
            let is_own = message.is_between_nodes() && message.kind() != Some("error");
            let Some(fields) = message.parse_body().filter(|_| is_own) else { continue };
            let (mut header, payload): (Map<_, _>, Map<_, _>) =
                fields.into_iter().partition(|(name, _)| RESERVED_KEYS.contains(&name.as_str()));
            let counter = counters.entry(src.clone()).or_default();
            if let Json::Object(fields) = self.encode(Json::Object(payload), *counter) {
                header.extend(fields);
            }
            *counter += 1;
            *body = Json::Object(header).to_string().into();
        }
        encoded
    }

    /// Small counters are added as decoys, since they equal the clients' first values.
    fn encode(self, payload: Json, counter: u64) -> Json {
        match self {
            Self::Mixed if counter.is_multiple_of(2) => payload,
            Self::Base64 | Self::Mixed => {
                json!({"data": base64(&payload.to_string()), "seq": counter, "term": 1})
            }
            Self::Positional => json!({"fields": [counter % 5, positional(payload)]}),
            Self::CommaSeparated => {
                let text = positional(payload).to_string().replace(['[', ']', '"'], "");
                json!({"values": text, "round": 0})
            }
            Self::Renamed => {
                let fields = payload.as_object().into_iter().flatten().enumerate();
                let name = |index: usize| {
                    ["seq", "count", "offset", "term"]
                        .get(index)
                        .map_or_else(|| format!("size{index}x"), ToString::to_string)
                };
                let renamed = fields.map(|(index, (_, part))| (name(index), part.clone()));
                let decoys = [("key", 0), ("value", counter % 3)]
                    .map(|(name, decoy)| (name.to_owned(), decoy.into()));
                Json::Object(renamed.chain(decoys).collect())
            }
        }
    }
}

/// Replaces each object by its values, and unwraps an object with one field.
fn positional(part: Json) -> Json {
    match part {
        Json::Array(items) => items.into_iter().map(positional).collect(),
        Json::Object(fields) if fields.len() == 1 => {
            fields.into_values().map(positional).next().unwrap_or_default()
        }
        Json::Object(fields) => fields.into_values().map(positional).collect(),
        scalar => scalar,
    }
}

fn base64(text: &str) -> String {
    const DIGITS: &[u8] = b"ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/";
    let digits = text.as_bytes().chunks(3).flat_map(|chunk| {
        let bits =
            (0..3).fold(0, |bits, index| bits << 8 | usize::from(*chunk.get(index).unwrap_or(&0)));
        (0..=chunk.len()).map(move |index| char::from(DIGITS[bits >> (18 - 6 * index) & 63]))
    });
    digits.collect()
}

fn is_true(claim: &Claim, plain: &[Record], messages: &BTreeMap<u64, &Message>) -> bool {
    let holds =
        |message: &Message, value| holds(&message.parse_body().unwrap_or_default().into(), value);
    match claim {
        Claim::Carries { message, value } if value.key.is_none() => holds(messages[message], value),
        // The key may be in the request, or in a structure that only the node knows.
        Claim::Carries { message, value } => {
            CarriedValue::new(&Value::string(&value.value)).is_in(&messages[message].body)
        }
        Claim::NotCarried { value, to, period, except } => !messages.values().any(|message| {
            let is_meant = message.dest == *to
                && !message.src.is_client()
                && period.contains(&message.sent.sequence);
            is_meant && !except.contains(&message.number) && holds(message, value)
        }),
        Claim::Unreachable { from, to, period } => !happens_before(plain, from, to, period),
    }
}

/// Whether a plain body has a value where the nodes of this test suite put theirs.
fn holds(part: &Json, wanted: &ClientValue) -> bool {
    let is = |part: &Json, text: &str| {
        part.as_str().map_or_else(|| part.to_string(), str::to_owned) == text
    };
    let is_or_lists = |part: &Json| {
        is(part, &wanted.value)
            || part.as_array().is_some_and(|items| items.iter().any(|item| is(item, &wanted.value)))
    };
    match (part, &wanted.key) {
        (Json::Array(items), Some(key)) if items.len() == 3 && items[0].is_string() => {
            is(&items[1], key) && is_or_lists(&items[2])
        }
        (Json::Array(items), _) => items.iter().any(|item| holds(item, wanted)),
        (Json::Object(fields), key) => {
            let has_key = key
                .as_ref()
                .is_none_or(|key| fields.get("key").is_some_and(|found| is(found, key)));
            let names = ["message", "messages", "value", "values", "msg", "to"];
            (has_key && names.iter().filter_map(|name| fields.get(*name)).any(is_or_lists))
                || fields.values().any(|field| holds(field, wanted))
        }
        _ => false,
    }
}

/// Whether an event of `from` happened before one of `to` within a period, by vector clocks.
fn happens_before(plain: &[Record], from: &NodeId, to: &NodeId, period: &Range<u64>) -> bool {
    let (mut clocks, mut before) = (VectorClocks::default(), 0);
    let events = glomers_trace::read(plain.iter().cloned())
        .take_while(|event| event.position.sequence < period.end);
    // A node that is killed never sees the messages that it had not read.
    let mut unread = Vec::new();
    let events: Vec<_> = events.collect();
    for event in &events {
        if let EventKind::Revoked { message, .. } = &event.kind {
            unread.push(message.number);
        }
    }
    events.iter().any(|event| {
        let (EventKind::Sent(message) | EventKind::Delivered { message, .. }) = &event.kind else {
            return false;
        };
        if message.src.is_client() || message.dest.is_client() || unread.contains(&message.number) {
            return false;
        }
        let known = clocks.observe(event).and_then(|clock| clock.get(from)).copied().unwrap_or(0);
        if event.host() == Some(from) && event.position.sequence < period.start {
            before = known;
        }
        event.host() == Some(to) && known > before
    })
}
