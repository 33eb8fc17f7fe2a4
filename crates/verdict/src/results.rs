//! The results of a run, and the parts of their map that no checker provides.
//!
//! The map has Maelstrom's keys in Maelstrom's order. We add `:nodes` (nodes that died or broke the
//! protocol), `:assertions` (the nodes' own assertions) and `:warnings` (notes that do not affect
//! the verdict).

use glomers_check::{Finding, Validity, Value};
use glomers_world::{ConnectionStatistics, DatagramStatistics, MessageCounts, NetworkStatistics};

use crate::decision::Outcome;
use crate::facts::{Facts, Part};
use crate::failure::Failure;
use crate::judgement::Judgement;
use crate::perf::Perf;
use crate::run_facts::OperationCounts;
use crate::successes::Attempts;
use crate::warnings::Warning;

/// The maximum size of the errors in a checker's results, in bytes.
const MAX_ERROR_BYTES: usize = 1 << 20;

/// The results of a run.
pub struct Results {
    /// The verdict over all checkers.
    pub validity: Validity,
    /// The results map.
    pub map: Value,
    /// Why the run is invalid, the most important first.
    pub findings: Vec<Finding>,
    /// Why a part of it is unknown.
    pub doubts: Vec<Finding>,
    /// The kinds of the findings; empty unless the run is invalid.
    pub(crate) failure: Failure,
    /// See [`Conclusion::excused`](crate::Conclusion::excused).
    pub(crate) excused: Option<Failure>,
    pub(crate) facts: Facts,
    pub(crate) judgements: Vec<Judgement>,
    pub(crate) attempts: Attempts,
    /// Warnings, which do not affect the verdict.
    pub warnings: Vec<Warning>,
    /// With [`Mode::Compat`](glomers_check::Mode::Compat): whether Maelstrom would have ended with
    /// status 255 and without results, because a node died or did not answer init.
    pub is_aborted: bool,
    /// The operations, counted.
    pub counts: OperationCounts,
    /// The latencies and rates, for the plots.
    pub perf: Perf,
}

/// An entry of the results, before the verdict is known.
#[derive(Debug, Clone)]
pub enum Entry {
    /// The results of a checker.
    Part(Part, Value),
    /// Values that don't depend on the verdict, with their key.
    Metrics(&'static str, Value),
}

/// The results map. Each part gets its verdict from the outcome, and is omitted if it has none.
pub fn render(entries: Vec<Entry>, outcome: &Outcome) -> Value {
    let errors = outcome.errors.iter().map(|(part, error)| {
        Entry::Part(*part, Value::record([("valid?", Value::Nil), ("error", Value::string(error))]))
    });
    let rendered = entries.into_iter().chain(errors).filter_map(|entry| match entry {
        Entry::Metrics(key, metrics) => Some((key, metrics)),
        Entry::Part(part, results) => {
            let validity = outcome.validity_of(part)?;
            let mut results =
                if validity == Validity::Unknown { unproven(results) } else { results };
            results.insert("valid?", validity.to_value());
            Some((part.key(), results))
        }
    });
    Value::record(rendered.chain([("valid?", outcome.validity.to_value())]))
}

/// The results of an unknown part, in which no key or function is shown as invalid.
fn unproven(results: Value) -> Value {
    let Value::Map(entries) = results else { return results };
    let entry = |(key, value): (Value, Value)| match (key.as_keyword(), value) {
        (Some("valid?"), Value::Bool(false)) => (key, Validity::Unknown.to_value()),
        (_, value) => (key, unproven(value)),
    };
    Value::Map(entries.into_iter().map(entry).collect())
}

/// Entries as a map in which to look up metrics.
pub(crate) fn metrics<'a>(entries: impl IntoIterator<Item = &'a Entry>) -> Value {
    Value::record(entries.into_iter().map(|entry| match entry {
        Entry::Part(part, results) => (part.key(), results.clone()),
        Entry::Metrics(key, metrics) => (*key, metrics.clone()),
    }))
}

/// Adds an entry to a results map, before `:valid?`. Scripts expect the verdict on the last line.
pub(crate) fn add_entry(results: &mut Value, key: &'static str, value: impl Into<Value>) {
    let validity = results.remove("valid?");
    results.insert(key, value);
    results.insert("valid?", validity.unwrap_or_default());
}

/// Truncates a checker's `:errors`, which quote what nodes sent, and counts the rest under
/// `:errors-left-out`.
pub(crate) fn bound_errors(results: &mut Value) {
    let Some(errors) = results.get("errors").and_then(Value::as_sequence) else { return };
    let mut left_bytes = MAX_ERROR_BYTES;
    let fitting = errors.iter().take_while(|error| {
        let bytes = error.to_string().len();
        let fits = bytes <= left_bytes;
        left_bytes = left_bytes.saturating_sub(bytes);
        fits
    });
    let kept: Vec<Value> = fitting.cloned().collect();
    let left_out = (errors.len() - kept.len()) as u64;
    if left_out > 0 {
        results.insert("errors", Value::List(kept));
        add_entry(results, "errors-left-out", left_out);
    }
}

/// `:tcp`: the totals of the simulated TCP connections.
pub(crate) fn connections(statistics: &ConnectionStatistics) -> Value {
    let ConnectionStatistics { opened, refused, reset, bytes, .. } = *statistics;
    let counts = [
        ("connection-count", opened),
        ("refused-count", refused),
        ("reset-count", reset),
        ("byte-count", bytes),
    ];
    Value::record(counts.map(|(key, count)| (key, Value::from(count))))
}

/// `:udp`: the totals of the simulated UDP datagrams.
pub(crate) fn datagrams(statistics: &DatagramStatistics) -> Value {
    let DatagramStatistics { sent, delivered, refused, dropped, .. } = *statistics;
    let counts = [
        ("send-count", sent),
        ("recv-count", delivered),
        ("refused-count", refused),
        ("drop-count", dropped),
    ];
    Value::record(counts.map(|(key, count)| (key, Value::from(count))))
}

/// `:net`: the message counts, and the messages per operation.
pub(crate) fn network(statistics: &NetworkStatistics, invoked: u64) -> Value {
    let counts = |counts: &MessageCounts| {
        [
            ("send-count", counts.send_count),
            ("recv-count", counts.recv_count),
            ("msg-count", counts.msg_count),
        ]
        .map(|(key, count)| (key, Value::from(count)))
    };
    let per_operation = |counts: &MessageCounts| {
        (invoked > 0).then(|| ("msgs-per-op", Value::ratio(counts.msg_count, invoked)))
    };
    let with_ratio =
        |of: &MessageCounts| Value::record(counts(of).into_iter().chain(per_operation(of)));
    Value::record([
        ("all", with_ratio(&statistics.all)),
        ("clients", Value::record(counts(&statistics.clients))),
        ("servers", with_ratio(&statistics.servers)),
        ("valid?", Value::Bool(true)),
    ])
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_errors_of_a_checker_are_bounded_and_the_rest_is_counted() {
        let results = |count: usize| {
            let errors = vec![Value::string("x".repeat(1 << 10)); count];
            Value::record([("errors", Value::List(errors)), ("valid?", Value::Bool(false))])
        };
        let mut few = results(100);
        bound_errors(&mut few);
        assert_eq!(few, results(100));
        let mut many = results(5_000);
        bound_errors(&mut many);
        let kept = many.get("errors").and_then(Value::as_sequence).expect("a list").len();
        assert!((900..1025).contains(&kept), "{kept}");
        assert_eq!(many.get("errors-left-out").and_then(Value::as_int), Some(5_000 - kept as i128));
    }
}
