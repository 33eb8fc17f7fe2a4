//! Turns an outcome into a verdict, with results and findings.

use super::counterexample::{Counterexample, Described};
use super::search::Outcome;
use super::witness::Witness;
use super::{Model, maelstrom};
use crate::sort::CompactSort;
use crate::wording::{client, counted};
use crate::{
    Finding, FindingKind, Interrupt, Operation, Piece, RemarkKind, Text, Validity, Value, Verdict,
    text,
};

/// How many operations of a witness are put into words.
const NARRATED: usize = 8;

/// An action in words.
#[derive(Clone, Debug)]
struct ActionText {
    text: String,
    /// The action in the past tense, if the model provides that.
    narration: Option<String>,
}

/// The outcome for one object with its actions and states in words, and its verdict. `failed` holds
/// the actions that the object's failed operations attempted.
pub(super) fn explain<M: Model>(
    model: &M,
    key: Option<&Value>,
    mut outcome: Outcome<M::Action, M::State>,
    failed: &[Described<M::Action>],
    interrupt: &Interrupt,
) -> (Outcome<String, String>, Verdict) {
    let mut findings = Vec::new();
    if let Outcome::Violated(found) = &mut outcome {
        let witness = Witness::find(model, std::mem::take(&mut found.history), failed, interrupt);
        let witness = witness.map(|action| ActionText {
            text: model.describe_action(&action),
            narration: model.narrate(&action),
        });
        findings.push(violation(&witness, key.or(model.key(&found.operation.action))));
        findings.extend(proof(&witness));
    }
    let outcome = outcome.map(|action| model.describe_action(&action), |state| state.to_string());
    let verdict = match &outcome {
        Outcome::Linearizable => Verdict::bare(Validity::Valid),
        Outcome::GaveUp(reason) => {
            Verdict::unknown(format!("The check of {} did not finish: {reason}.", object(key)))
        }
        Outcome::Violated(found) => {
            Verdict { findings, ..Verdict::new(Validity::Invalid, results(found)) }
        }
    };
    (outcome, verdict)
}

/// The outcome for one key.
pub(super) struct OfKey {
    pub(super) key: Value,
    pub(super) outcome: Outcome<String, String>,
    pub(super) verdict: Verdict,
    /// Its operations, if the results must look like Maelstrom's.
    pub(super) operations: Option<Vec<Operation>>,
}

/// The verdict on all keys.
pub(super) fn verdict_by_key(mut keys: Vec<OfKey>) -> Verdict {
    keys.sort_by(|one, other| one.key.cmp(&other.key));
    let mut results = Vec::new();
    let mut failures = Vec::new();
    let mut findings = Vec::new();
    let mut validity = Validity::Valid;
    for OfKey { key, outcome, verdict, operations } in keys {
        let rank = outcome.rank();
        let as_maelstrom = operations.map(|operations| maelstrom::results(&operations, &outcome));
        validity = validity.max(verdict.validity);
        findings.push((rank, verdict.findings));
        if verdict.validity == Validity::Invalid {
            failures.push(key.clone());
        }
        let timeline =
            as_maelstrom.is_some().then(|| ("timeline", Value::record([("valid?", true)])));
        let entries = [("linearizable", as_maelstrom.unwrap_or(verdict.results))];
        let entries =
            entries.into_iter().chain(timeline).chain([("valid?", verdict.validity.to_value())]);
        results.push((key, Value::record(entries)));
    }
    findings.compact_sort_by_key(|(rank, _)| *rank);
    let findings = findings.into_iter().flat_map(|(_, findings)| findings).collect();
    let entries = [("results", Value::Map(results)), ("failures", Value::Vector(failures))];
    Verdict { findings, ..Verdict::new(validity, entries) }
}

/// The results for a violation.
fn results(counterexample: &Counterexample<String, String>) -> Vec<(&'static str, Value)> {
    let Counterexample {
        operation,
        prefix,
        order,
        left_out,
        is_exact,
        possible,
        possible_count,
        ..
    } = counterexample;
    let configs = possible.iter().map(|(state, pending)| {
        let pending = pending.iter().map(Value::string).collect();
        Value::record([("model", Value::string(state)), ("pending", Value::Vector(pending))])
    });
    let path = order.iter().map(|(operation, state)| {
        Value::record([("op", described(operation)), ("model", Value::string(state))])
    });
    let mut entries = vec![
        ("op", described(operation)),
        ("prefix-count", Value::from(*prefix)),
        ("configs-count", Value::from(*possible_count)),
        ("configs", Value::List(configs.collect())),
    ];
    if *is_exact {
        entries.push(("final-paths-left-out", Value::from(*left_out)));
        entries.push(("final-paths", Value::List(vec![Value::Vector(path.collect())])));
    }
    entries
}

fn described(operation: &Described<String>) -> Value {
    let Described { span, action } = operation;
    Value::record([
        ("index", Value::from(span.end_index.unwrap_or(span.begin_index))),
        ("process", span.process.to_value()),
        ("action", Value::string(action)),
    ])
}

fn object(key: Option<&Value>) -> Text {
    key.map_or_else(|| "the history".into(), |key| text!("key {}", key))
}

/// `n1 read 3`, with a link to the operation.
fn narrated(Described { span, action }: &Described<ActionText>) -> Text {
    let text = match (span.end_index, &action.narration) {
        (None, _) => format!("tried to {} (outcome unknown)", action.text),
        (Some(_), None) => format!("executed `{}`", action.text),
        (Some(_), Some(narration)) => narration.clone(),
    };
    let operation = span.end_index.unwrap_or(span.begin_index);
    text!("{} {}", client(span.process), Piece::Operation { operation, text })
}

fn precedes<A>(one: &Described<A>, other: &Described<A>) -> bool {
    one.span.end_index.is_some_and(|end| end < other.span.begin_index)
}

/// The finding that names both sides of the contradiction.
fn violation(witness: &Witness<ActionText>, key: Option<&Value>) -> Finding {
    let Witness { last, others, opponent, failed } = witness;
    let reason = match (failed, opponent.map(|position| &others[position])) {
        (Some(Described { span, action }), _) => {
            let attempt =
                Piece::Operation { operation: span.begin_index, text: action.text.clone() };
            text!(", although {}'s attempt to {} failed", client(span.process), attempt)
        }
        (None, Some(other)) if precedes(other, last) => text!(" after {}", narrated(other)),
        (None, Some(other)) => text!(" while {}", narrated(other)),
        (None, None) => ", which the earlier and concurrent operations cannot explain".into(),
    };
    let text = text!("{} is not linearizable: {}{}.", object(key), narrated(last), reason);
    Finding::of(FindingKind::NotLinearizable, text.capitalized(), witness.indices())
        .violated_by([last.span.begin_index])
}

/// The whole witness in words, unless the finding already mentions all of it.
fn proof(witness: &Witness<ActionText>) -> Option<Finding> {
    if witness.others.len() <= usize::from(witness.opponent.is_some()) {
        return None;
    }
    let omitted = witness.others.len().saturating_sub(NARRATED - 1);
    let mut operations: Vec<_> = witness.others[omitted..].iter().chain([&witness.last]).collect();
    operations.compact_sort_by_key(|it| it.span.begin_index);
    let mut text = match omitted {
        0 => narrated(operations[0]),
        _ => text!("{}; {}", counted(omitted, "earlier operation"), narrated(operations[0])),
    };
    for pair in operations.windows(2) {
        let link = if precedes(pair[0], pair[1]) { "then" } else { "meanwhile" };
        text = text!("{}; {link} {}", text, narrated(pair[1]));
    }
    let indices: Vec<u64> = operations.iter().flat_map(|it| it.span.indices()).collect();
    let text = text!("No order fits these operations: {}.", text);
    Some(Finding::remark(text, indices).containing(RemarkKind::Witness))
}
