//! The anomalies and consistency models that reports mention, as in `glomers explain G1b`.

use glomers_check::txn::{Anomaly, Model};

use crate::text::wrap;

/// Each anomaly of transactions with its definition. A cycle's name may also have a suffix.
#[rustfmt::skip]
const ANOMALIES: &[(&str, &str)] = &[
    ("G0", "Dirty write. Transactions overwrote each other's writes in a cycle: for example, one \
        wrote key 1 last, and the other wrote key 2 last."),
    ("G1a", "Aborted read. A transaction read a value that a failed transaction wrote. In `kafka`, \
        a poll returned a message whose send failed."),
    ("G1b", "Intermediate read. A transaction read a value that its writer overwrote later in the \
        same transaction."),
    ("G1c", "Circular information flow. Transactions read or overwrote each other's writes in a \
        cycle, so each of them must precede itself."),
    ("G-single-item", "Read skew. A dependency cycle in which one transaction missed a write: for \
        example, it saw one write of another transaction, but not a second one."),
    ("G-nonadjacent-item", "A dependency cycle with several missed writes, none directly after \
        another: for example, two readers saw two writes in opposite orders (a long fork)."),
    ("G2-item", "Write skew. A dependency cycle with several missed writes: for example, each of \
        two transactions missed the other's write."),
    ("lost-update", "Two transactions read the same version of a key, and both overwrote it."),
    ("dirty-update", "A committed write was based on the write of a failed transaction."),
    ("internal", "A read contradicts an earlier read or write in the same transaction."),
    ("future-read", "A transaction read a value before writing that value itself."),
    ("unwritten-read", "A read returned a value that no transaction tried to write."),
    ("incompatible-order", "Two reads returned versions of a list, and neither version is a prefix \
        of the other."),
    ("duplicate-elements", "A value was appended once, but appears twice in a list."),
    ("append-order", "A list has two appends of one transaction in the wrong order, or has only \
        the later one."),
    ("cyclic-versions", "The versions of a key cannot be put in any order."),
    ("reply-mismatch", "The steps in a reply differ from the steps in its request."),
    ("no-monotonic-view-order", "No commit order explains the reads. After reading from a \
        transaction, a reader saw a value older than that transaction's writes."),
    ("no-read-atomic-order", "No commit order explains the reads. A reader saw only part of a \
        transaction."),
    ("no-causal-order", "No commit order explains the reads. A reader saw an effect without its \
        cause."),
    ("no-sequential-key-order", "A client saw an older version of a key after a newer one."),
    ("no-linearizable-key-order", "An operation saw an older version of a key than an operation \
        that had already completed."),
    ("empty-transaction-graph", "No two transactions depend on each other, so the result is \
        inconclusive."),
];

/// The anomalies that only the `kafka` checker reports.
#[rustfmt::skip]
const LOG_ANOMALIES: &[(&str, &str)] = &[
    ("lost-write", "No poll returned an acknowledged message, although a poll returned a later \
        message of the same key."),
    ("unseen", "No poll had returned an acknowledged message by the end of the run."),
    ("unsent-read", "A poll returned a message that no client sent."),
    ("inconsistent-offsets", "Two messages of a key have the same offset."),
    ("duplicate", "One message has two offsets."),
    ("poll-skip", "A client's poll skipped messages that follow its previous poll."),
    ("nonmonotonic-poll", "A client's poll went back to or before the last offset of its previous \
        poll."),
    ("int-poll-skip", "Messages are missing between two offsets in one poll or transaction."),
    ("int-nonmonotonic-poll", "The offsets in one poll or transaction do not increase."),
    ("nonmonotonic-send", "A client's send received an offset no higher than its previous send."),
    ("int-nonmonotonic-send", "The offsets of the sends in one transaction do not increase."),
    ("int-send-skip", "Another transaction's message lies between two sends of one transaction. \
        This is allowed."),
    ("precommitted-read", "A transaction polled a message that it had not yet committed."),
];

/// The suffixes of cycles, and what they add to the definition.
#[rustfmt::skip]
const SUFFIXES: [(&str, &str); 3] = [
    ("", ""),
    ("-process", " This variant also relies on the order of each client's transactions."),
    ("-realtime", " This variant also relies on real time: a transaction that completed before \
        another began must come first."),
];

/// The common models. The others are described only by what they forbid.
#[rustfmt::skip]
const MODELS: &[(&str, &str)] = &[
    ("read-uncommitted", "Writes of different transactions do not interleave. Reads may return \
        uncommitted values."),
    ("read-committed", "Transactions read only committed values, and do not depend on each other's \
        writes in a cycle."),
    ("monotonic-atomic-view", "Once a transaction has seen one write of another transaction, its \
        later reads see all of them."),
    ("read-atomic", "A transaction sees either all writes of another transaction or none."),
    ("causal", "A transaction that sees an effect also sees its causes."),
    ("snapshot-isolation", "Each transaction reads from one consistent snapshot. Of two concurrent \
        transactions that write the same key, at most one commits."),
    ("serializable", "The results are those of executing the transactions one at a time, in some \
        order."),
    ("strict-serializable", "Serializable, in an order that respects real time."),
    ("sequential", "Operations appear to execute one at a time, in an order that respects each \
        client's own order."),
    ("linearizable", "Each operation appears to take effect at one instant between its request \
        and its reply."),
];

/// The page of an anomaly or a model, whose name may be in any case.
pub(crate) fn page(topic: &str) -> Option<String> {
    let parts = anomaly(topic).or_else(|| model(topic))?;
    let parts: Vec<String> = parts.iter().map(|part| wrap::lines(part, "", "")).collect();
    Some(format!(
        "{}\n\nFor all models and anomalies, see `glomers doc consistency-models`.",
        parts.join("\n\n")
    ))
}

fn anomaly(topic: &str) -> Option<Vec<String>> {
    if let Some((name, text)) = LOG_ANOMALIES.iter().find(|it| it.0.eq_ignore_ascii_case(topic)) {
        return Some(vec![format!("{name}: an anomaly of the `kafka` workload. {text}")]);
    }
    let mut variants = ANOMALIES.iter().flat_map(|base| SUFFIXES.map(|suffix| (base, suffix)));
    variants.find_map(|((base, text), (suffix, addition))| {
        let name = Some(format!("{base}{suffix}")).filter(|it| it.eq_ignore_ascii_case(topic))?;
        let weakest = Model::boundary([name.parse::<Anomaly>().ok()?]).not;
        let weakest: Vec<&str> = weakest.iter().map(Model::name).collect();
        let mut parts = vec![format!("{name}: {text}{addition}")];
        if !weakest.is_empty() {
            parts.push(format!("Forbidden by {}, and every stronger model.", weakest.join(", ")));
        }
        Some(parts)
    })
}

fn model(topic: &str) -> Option<Vec<String>> {
    let name = Model::names().into_iter().find(|name| name.eq_ignore_ascii_case(topic))?;
    let model: Model = name.parse().ok()?;
    let definition = MODELS.iter().find(|(other, _)| other.parse() == Ok(model));
    let definition = definition.map_or("", |(_, text)| text);
    let mut parts = vec![format!("{name}: a consistency model. {definition}")];
    let forbidden = Model::prohibited([model]);
    let forbidden: Vec<&str> =
        forbidden.iter().map(Anomaly::name).filter(|name| anomaly(name).is_some()).collect();
    if !forbidden.is_empty() {
        parts.push(format!("It forbids these anomalies: {}.", forbidden.join(", ")));
    }
    Some(parts)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_anomaly_in_the_book_and_every_model_has_a_page() {
        let path = concat!(env!("CARGO_MANIFEST_DIR"), "/../../docs/src/consistency-models.md");
        let book = std::fs::read_to_string(path).expect("the page exists");
        let cells = book.lines().filter_map(|row| row.strip_prefix("| `")?.split(" | ").next());
        let names: Vec<&str> = cells.flat_map(|cell| cell.split('`').step_by(2)).collect();
        assert!(names.len() >= ANOMALIES.len(), "{names:?}");
        for name in names.into_iter().filter(|name| !name.is_empty()).chain(Model::names()) {
            let page = page(name).unwrap_or_else(|| panic!("{name} has no page"));
            assert!(page.lines().all(|line| line.len() <= wrap::PAGE_COLUMNS), "{page}");
        }
        for (name, _) in MODELS {
            assert!(name.parse::<Model>().is_ok(), "{name}");
        }
    }

    #[test]
    fn pages_link_anomalies_and_models() {
        let has = |topic: &str, part: &str| page(topic).is_some_and(|page| page.contains(part));
        assert!(has("g1b", "read-committed") && has("read-committed", "G1b"));
        assert!(!has("read-uncommitted", "G1b"));
        assert!(has("G1c-realtime", "strong-read-committed"));
        assert_eq!(page("G1b-realtime"), None);
    }
}
