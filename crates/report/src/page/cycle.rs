//! An anomaly of transactions as a picture: the transactions in a column, with an arrow for the
//! dependency between each and the next.
//!
//! Arrows begin and end at the step of the transaction that they are about. The last one leads back
//! to the top: that is the contradiction.

use std::collections::BTreeSet;

use askama::Template;
use glomers_check::{Finding, Value};

use crate::escape::shortened;

/// The maximum number of transactions in a picture. A longer cycle is only described in text.
const MAX_TRANSACTIONS: usize = 8;
/// The maximum number of steps shown per transaction. Steps that are part of the cycle are always
/// shown.
const MAX_STEPS: usize = 8;
/// The maximum length of a line, in characters.
const LINE_CHARS: usize = 44;
/// The maximum length of a value in an arrow's label, in characters.
const VALUE_CHARS: usize = 12;

const LEFT: u32 = 34;
const WIDTH: u32 = 360;
const HEADER: u32 = 28;
const ROW: u32 = 20;
const GAP: u32 = 54;

/// A picture of the transactions of one finding.
#[derive(Debug, Template)]
#[template(path = "cycle.html")]
pub(super) struct Cycle {
    name: String,
    height: u32,
    transactions: Vec<Transaction>,
    arrows: Vec<Arrow>,
    /// In a picture without arrows, what the transactions have in common: text and y coordinate.
    notes: Vec<(String, u32)>,
}

#[derive(Debug)]
struct Transaction {
    title: String,
    /// The index of its operation.
    operation: Option<u64>,
    top: u32,
    height: u32,
    rows: Vec<Row>,
}

#[derive(Debug)]
struct Row {
    text: String,
    /// The middle of the line.
    y: u32,
    /// Which step of the transaction it is; `None` for `…`.
    step: Option<usize>,
    is_involved: bool,
}

/// A dependency between two transactions.
#[derive(Debug)]
struct Arrow {
    /// `ww`, `wr`, `rw`, or `rt` for real-time order.
    kind: &'static str,
    path: String,
    /// The path of the arrowhead.
    head: String,
    label: String,
    label_y: u32,
    /// Whether it leads back to the first transaction, on the right side.
    is_last: bool,
}

impl Cycle {
    /// The picture for a finding, from the anomalies in a run's results. `None` unless it is a
    /// cycle or a lost update.
    pub(super) fn of(finding: &Finding, results: &Value) -> Option<Self> {
        let anomalies = results.get("workload")?.get("anomalies")?.as_map()?;
        anomalies.iter().find_map(|(name, cases)| {
            let name = name.as_keyword()?;
            // One set of transactions can be an example of several anomalies. Runs of earlier
            // versions don't say which one is meant.
            if finding.kind.as_deref().is_some_and(|kind| kind != name) {
                return None;
            }
            let is_wanted = |case: &&Value| {
                // A finding cites the members of its cycle first, and then any further evidence.
                let members: BTreeSet<u64> = transactions_of(case).filter_map(index).collect();
                finding.operations.iter().take(members.len()).copied().collect::<BTreeSet<_>>()
                    == members
            };
            let case = cases.as_elements()?.iter().find(is_wanted)?;
            Self::new(name, case)
        })
    }

    /// What the picture shows, in words.
    pub(super) fn caption(&self) -> &'static str {
        match self.arrows.is_empty() {
            true => "No transaction saw the others' writes, so all but the last write are lost.",
            false => {
                "Each arrow shows why one transaction must precede the next. The arrows form a \
                 cycle, so no order satisfies them all."
            }
        }
    }

    fn new(name: &str, case: &Value) -> Option<Self> {
        let steps = case.get("steps").and_then(Value::as_elements).unwrap_or_default();
        let mut operations: Vec<&Value> = transactions_of(case).collect();
        if !steps.is_empty() {
            // A cycle ends with the transaction that it began with.
            operations.truncate(steps.len());
        }
        if !(2..=MAX_TRANSACTIONS).contains(&operations.len())
            || (!steps.is_empty() && steps.len() != operations.len())
        {
            return None;
        }
        let mut involved: Vec<BTreeSet<usize>> = vec![BTreeSet::new(); operations.len()];
        for (position, step) in steps.iter().enumerate() {
            involved[position].extend(step_index(step, "a-mop-index"));
            involved[(position + 1) % operations.len()].extend(step_index(step, "b-mop-index"));
        }
        let key = case.get("key").filter(|_| steps.is_empty());
        let mut top = 2;
        let mut transactions: Vec<Transaction> = Vec::new();
        for (position, operation) in operations.iter().enumerate() {
            let transaction = Transaction::new(position, operation, &involved[position], key, top);
            top += transaction.height + GAP;
            transactions.push(transaction);
        }
        let arrows = steps
            .iter()
            .enumerate()
            .map(|(position, step)| Arrow::new(position, step, &transactions))
            .collect();
        let notes = key.map(|key| {
            let read = case.get("value").map(short).unwrap_or_default();
            let note = format!("each read key {} as {read}, then wrote it", short(key));
            transactions.windows(2).map(|pair| (note.clone(), pair[0].bottom() + GAP / 2)).collect()
        });
        Some(Self {
            name: name.to_owned(),
            height: top - GAP + 2,
            transactions,
            arrows,
            notes: notes.unwrap_or_default(),
        })
    }
}

impl Transaction {
    fn new(
        position: usize,
        operation: &Value,
        involved: &BTreeSet<usize>,
        key: Option<&Value>,
        top: u32,
    ) -> Self {
        let process = operation
            .get("process")
            .map(|process| format!(", client {process}"))
            .unwrap_or_default();
        let index = index(operation);
        let title = match index {
            Some(index) => format!("T{}: transaction {index}{process}", position + 1),
            None => format!("T{}{process}", position + 1),
        };
        let steps = operation.get("value").and_then(Value::as_sequence).unwrap_or_default();
        let is_involved = |at: usize, step: &Value| {
            involved.contains(&at)
                || key
                    .is_some_and(|key| step.as_sequence().and_then(|step| step.get(1)) == Some(key))
        };
        let mut rows: Vec<Row> = Vec::new();
        let mut room = MAX_STEPS.saturating_sub(
            steps.iter().enumerate().filter(|(at, step)| is_involved(*at, step)).count(),
        );
        for (at, step) in steps.iter().enumerate() {
            let is_involved = is_involved(at, step);
            let y = top + HEADER + ROW * rows.len() as u32 + ROW / 2;
            if is_involved || room > 0 {
                room -= usize::from(!is_involved);
                rows.push(Row { text: step_text(step), y, step: Some(at), is_involved });
            } else if rows.last().is_none_or(|row| row.step.is_some()) {
                rows.push(Row { text: "…".to_owned(), y, step: None, is_involved });
            }
        }
        let height = HEADER + ROW * rows.len() as u32 + 8;
        Self { title: shortened(&title, LINE_CHARS), operation: index, top, height, rows }
    }

    fn bottom(&self) -> u32 {
        self.top + self.height
    }

    /// The y coordinate at which an arrow for `step` begins or ends. Without a step, that of the
    /// title.
    fn height_of(&self, step: Option<usize>) -> u32 {
        let row = self.rows.iter().find(|row| step.is_some() && row.step == step);
        row.map_or(self.top + HEADER / 2, |row| row.y)
    }
}

impl Arrow {
    fn new(position: usize, step: &Value, transactions: &[Transaction]) -> Self {
        let next = (position + 1) % transactions.len();
        let from = transactions[position].height_of(step_index(step, "a-mop-index"));
        let to = transactions[next].height_of(step_index(step, "b-mop-index"));
        let is_last = next == 0;
        let above = if is_last { &transactions[position - 1] } else { &transactions[position] };
        let (kind, label) = reason(step, position + 1, next + 1);
        // The arrow back to the top uses all the room beside the boxes.
        let (edge, bow) =
            if is_last { (LEFT + WIDTH, LEFT + WIDTH + 30) } else { (LEFT, LEFT - 30) };
        let (tip, back) = if is_last { (edge + 6, 8) } else { (edge - 6, -8) };
        Self {
            kind,
            path: format!("M{edge} {from}C{bow} {from} {bow} {to} {tip} {to}"),
            head: format!("M{edge} {to}l{back} -4v8z"),
            label,
            label_y: above.bottom() + if is_last { 41 } else { 21 },
            is_last,
        }
    }
}

/// The kind of a dependency, and a label that says why one transaction came before the next.
fn reason(step: &Value, one: usize, next: usize) -> (&'static str, String) {
    let part = |name: &str| step.get(name).map(short).unwrap_or_default();
    let (key, value, later) = (part("key"), part("value"), part("value'"));
    match step.get("type").and_then(Value::as_keyword) {
        Some("ww") => ("ww", format!("ww key {key}: {value}, later {later}")),
        Some("wr") => ("wr", format!("wr key {key}: T{next} read T{one}'s {value}")),
        Some("rw") => ("rw", format!("rw key {key}: T{one} did not see T{next}'s {later}")),
        Some("realtime") => ("rt", format!("rt T{one} had ended when T{next} began")),
        Some("process") => ("rt", format!("the same client ran T{one}, then T{next}")),
        other => ("rt", shortened(other.unwrap_or("before"), LINE_CHARS)),
    }
}

/// The completed operations of a cycle or of a lost update.
fn transactions_of(case: &Value) -> impl Iterator<Item = &Value> {
    let operations = case.get("cycle").or_else(|| case.get("txns")).and_then(Value::as_elements);
    operations.unwrap_or_default().iter()
}

fn index(operation: &Value) -> Option<u64> {
    operation.get("index").and_then(Value::as_int).and_then(|index| u64::try_from(index).ok())
}

fn step_index(step: &Value, name: &str) -> Option<usize> {
    step.get(name).and_then(Value::as_int).and_then(|index| usize::try_from(index).ok())
}

fn short(value: &Value) -> String {
    shortened(&value.to_json(), VALUE_CHARS)
}

/// `append 16 to key 7`, `read key 15: [5,6,7]`. A long list is cut to its end, which has the
/// newest values.
fn step_text(step: &Value) -> String {
    let text = match step.as_sequence() {
        Some([kind, key, value]) => match kind.as_keyword().or_else(|| kind.as_str()) {
            Some("append") => format!("append {} to key {}", short(value), short(key)),
            Some("w") => format!("write {} to key {}", short(value), short(key)),
            Some("r") => {
                let before = format!("read key {}: ", short(key));
                let value = value.to_json();
                let room = LINE_CHARS.saturating_sub(before.chars().count());
                let excess = value.chars().count().saturating_sub(room);
                match value.starts_with('[') && excess > 0 {
                    true => {
                        format!("{before}[…{}", value.chars().skip(excess + 2).collect::<String>())
                    }
                    false => format!("{before}{value}"),
                }
            }
            _ => step.to_json(),
        },
        _ => step.to_json(),
    };
    shortened(&text, LINE_CHARS)
}

#[cfg(test)]
mod tests {
    use glomers_check::edn;

    use super::*;

    fn picture(kind: &str, operations: &[u64], anomalies: &str) -> Option<Cycle> {
        let finding = Finding::of(kind, "No order explains them.", operations);
        Cycle::of(
            &finding,
            &edn::read(&format!("{{:workload {{:anomalies {anomalies}}}}}")).expect("EDN"),
        )
    }

    const CYCLE: &str =
        "{:G0 [{:cycle [{:index 3, :process 4, :value [[:r 14 [5]] [:append 7 14] [:append 15 3]]}
         {:index 5, :process 1, :value [[:append 7 16] [:append 15 15]]} {:index 3}], :type :G0,
         :steps ({:type :ww, :key 7, :value 14, :value' 16, :a-mop-index 1, :b-mop-index 0}
                 {:type :ww, :key 15, :value 15, :value' 3, :a-mop-index 1, :b-mop-index 2})}]}";

    #[test]
    fn arrows_connect_the_conflicting_steps() {
        let cycle = picture("G0", &[3, 5], CYCLE).expect("it is a cycle");
        let [first, second] = &cycle.transactions[..] else { panic!("{cycle:?}") };
        assert_eq!(first.title, "T1: transaction 3, client 4");
        let involved = |of: &Transaction| -> Vec<String> {
            of.rows.iter().filter(|row| row.is_involved).map(|row| row.text.clone()).collect()
        };
        assert_eq!(involved(first), ["append 14 to key 7", "append 3 to key 15"]);
        assert_eq!(involved(second), ["append 16 to key 7", "append 15 to key 15"]);
        let labels: Vec<&str> = cycle.arrows.iter().map(|arrow| arrow.label.as_str()).collect();
        assert_eq!(labels, ["ww key 7: 14, later 16", "ww key 15: 15, later 3"]);
        let ends = format!("M{LEFT} {}C", first.rows[1].y);
        assert!(cycle.arrows[0].path.starts_with(&ends), "{cycle:?}");
        assert!(cycle.arrows[1].path.ends_with(&format!(" {}", first.rows[2].y)), "{cycle:?}");
        let markup = cycle.render().expect("it can be rendered");
        assert!(markup.contains(r##"<a href="#op5">"##), "{markup}");
    }

    #[test]
    fn a_finding_gets_its_own_anomaly_or_none() {
        assert!(picture("G0", &[3, 7], CYCLE).is_none());
        assert!(picture("G1c", &[3, 5], CYCLE).is_none());
        for case in [
            "{:cycle [], :steps ()}",
            "{:cycle [{:index 3} {:index 5}], :steps ({:type :ww})}",
            "nil",
            "3",
        ] {
            assert!(picture("G0", &[3, 5], &format!("{{:G0 [{case}]}}")).is_none(), "{case}");
        }
    }

    #[test]
    fn values_from_nodes_are_escaped_and_truncated() {
        let long = "x".repeat(5000);
        let hostile = format!(
            "{{:lost-update [{{:key \"</svg><script>\", :value nil, :txns [
               {{:index 1, :value [[:r \"</svg><script>\" \"{long}\"]]}} {{:index 2, :value [\"<b>\" {}]}}]}}]}}",
            "[:w 1 2] ".repeat(100)
        );
        let cycle = picture("lost-update", &[1, 2], &hostile).expect("it is a picture");
        assert!(cycle.transactions[1].rows.len() <= MAX_STEPS + 1);
        let markup = cycle.render().expect("it can be rendered");
        assert!(
            !markup.contains("<script") && !markup.contains("<b>") && markup.len() < 8000,
            "{markup}"
        );
    }
}
