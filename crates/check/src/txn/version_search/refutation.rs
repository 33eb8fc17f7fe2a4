//! Explains that every order of the writes has a forbidden cycle.

use super::question::{Conflict, Pair, Question};
use crate::anomaly::Anomaly;
use crate::anomaly::set::Set;
use crate::interner::ElementId;
use crate::txn::cycle::{CycleKind, Family, Scope};
use crate::txn::explain;
use crate::txn::judged::{InferredOrder, Judged};
use crate::txn::report::Case;
use crate::wording::more_remark;
use crate::{Text, Value, text};

/// The evidence that every order has a forbidden cycle.
pub(super) fn case<V: InferredOrder>(
    history: &Judged<'_, V>,
    conflicts: &[Conflict],
    question: &Question<'_>,
) -> Case {
    /// How many conflicts are explained.
    const EXPLAINED_LIMIT: usize = 4;
    let elements = |pair: &Pair| {
        let [one, other] = [pair.0, pair.1].map(|write| question.writes[write as usize].element);
        (one, other)
    };
    let mut explained = conflicts.iter().take(EXPLAINED_LIMIT).map(|conflict| {
        let pairs: Vec<(ElementId, ElementId)> = conflict.pairs.iter().map(elements).collect();
        let case = explain::case(&Judged { assumed: &pairs, ..*history }, &conflict.cycle);
        let order = pairs.iter().map(|&(one, other)| {
            let interner = &history.transactions.interner;
            let key = interner.key_value(interner.key_of(one));
            let [one, other] = [one, other].map(|element| interner.element_value(element));
            text!("{} was written to key {} before {}", &one, &key, &other)
        });
        let text = if pairs.is_empty() {
            case.text
        } else {
            text!("if {}, then {}", Text::join(order, " and "), case.text)
        };
        Case { text, ..case }
    });
    let Some(mut all) = explained.next() else { unreachable!("a contradiction has a reason") };
    let (mut texts, mut others) = (vec![all.text], Vec::new());
    for Case { value, text, operations, violating, subjects } in explained {
        texts.push(text.capitalized());
        others.push(value);
        all.operations.extend(operations);
        all.violating.extend(violating);
        all.subjects.extend(subjects);
    }
    all.operations.sort_unstable();
    all.operations.dedup();
    all.violating.sort_unstable();
    all.violating.dedup();
    let others_count = conflicts.len().saturating_sub(EXPLAINED_LIMIT);
    let more = ["conflict rules out the other orders", "conflicts rule out the other orders"];
    texts.extend(more_remark(others_count, more).map(|remark| remark.text()));
    if !others.is_empty() {
        all.value.insert("alternatives", Value::Vector(others));
    }
    Case { text: Text::join(texts, " "), ..all }
}

/// The anomaly that every order has, given that each has one of these prohibited cycles: the least
/// severe of them. The result is always prohibited.
pub(super) fn common_anomaly(
    conflicts: &[Conflict],
    least_scope: Scope,
    prohibited: Set<Anomaly>,
) -> Anomaly {
    let kinds = || conflicts.iter().map(|conflict| conflict.cycle.kind);
    // Some of the known order rests on what G-single forbids.
    let family = kinds().map(|kind| kind.family).fold(Family::GSingle, Family::max);
    let scope = kinds().map(|kind| kind.scope).fold(least_scope, Scope::max);
    let common = CycleKind { family, scope }.anomaly();
    // Of two models, one may prohibit the family and the other the scope, and neither both.
    match kinds().max() {
        Some(least_severe) if !prohibited.contains(common) => least_severe.anomaly(),
        _ => common,
    }
}
