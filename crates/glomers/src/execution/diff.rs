//! `glomers diff`: compares two programs on the same runs.

use std::fmt::{self, Write as _};

use comfy_table::{CellAlignment, Table, TableStyle, presets};
use glomers_check::{Operation, Validity};
use glomers_protocol::NodeId;
use glomers_protocol::text::{count, escape, escape_lines, excerpt};
use glomers_verdict::{Conclusion, Tally};
use glomers_workbench::simulation::records;
use serde::Serialize;
use serde_json::Value;

/// How much of a message is shown, in characters.
const BODY_CHARS: usize = 200;
/// How many seeds with different verdicts are shown.
const MAX_SHOWN: usize = 5;

/// What two programs did with the same operations, faults and delays.
#[derive(Debug, Serialize)]
pub(crate) struct Comparison {
    workload: String,
    /// The number of seeds that were compared.
    seeds: u64,
    /// The number of seeds with different behavior.
    seeds_that_differ: u64,
    programs: [Metrics; 2],
    /// The seeds with different verdicts.
    verdicts_that_differ: Vec<Verdicts>,
    /// The first difference in behavior of the first seed that has one.
    first_difference: Option<Difference>,
}

/// One seed with both programs.
#[derive(Debug)]
pub(crate) struct SeedComparison {
    pub(crate) seed: u64,
    pub(crate) runs: [Run; 2],
    pub(crate) difference: Option<Difference>,
}

/// The metrics of one run.
#[derive(Debug)]
pub(crate) struct Run {
    validity: Validity,
    sentence: String,
    operations: u64,
    server_messages: u64,
    /// The latencies of the operations that succeeded.
    latencies_ns: Vec<u64>,
}

/// One program over all seeds.
#[derive(Debug, Serialize)]
struct Metrics {
    program: String,
    valid: u64,
    invalid: u64,
    unknown: u64,
    operations: u64,
    ok_operations: u64,
    /// Messages between nodes per operation.
    messages_per_operation: f64,
    latency_p50_ms: f64,
    latency_p95_ms: f64,
    latency_max_ms: f64,
}

#[derive(Debug, Serialize)]
struct Verdicts {
    seed: u64,
    /// One sentence for each program.
    sentences: [String; 2],
}

/// The first message of a node that one program sent and the other did not.
#[derive(Debug, Serialize)]
pub(crate) struct Difference {
    seed: u64,
    /// What each program sent at that point, with its time. `None` if that run had ended.
    events: [Option<String>; 2],
}

impl Run {
    pub(crate) fn new(conclusion: &Conclusion, history: &[Operation]) -> Self {
        let latencies = glomers_trace::latencies(history);
        Self {
            validity: conclusion.validity,
            sentence: conclusion.sentence.clone(),
            operations: conclusion.counts.invoked,
            server_messages: conclusion.statistics.servers.msg_count,
            latencies_ns: latencies.map(|(latency_ns, _)| latency_ns).collect(),
        }
    }
}

impl Difference {
    /// Compares the messages of each node in order. Message ids and times are ignored, because
    /// programs number their messages differently and take different times to compute.
    pub(crate) fn find(seed: u64, nodes: &[NodeId], journals: [&[u8]; 2]) -> Option<Self> {
        let [one, other] = journals.map(|journal| sent_messages(journal, nodes));
        let first_difference = |(one, other): (&Vec<Message>, &Vec<Message>)| {
            let count = one.len().max(other.len());
            let mut pairs = (0..count).map(|index| [one.get(index), other.get(index)]);
            let pair = pairs
                .find(|[one, other]| one.map(Message::content) != other.map(Message::content))?;
            let first_ns = pair.iter().flatten().map(|message| message.time_ns).min();
            Some((first_ns, pair.map(|message| message.map(ToString::to_string))))
        };
        let differences = one.iter().zip(&other).filter_map(first_difference);
        let (_, events) = differences.min_by_key(|(first_ns, _)| *first_ns)?;
        Some(Self { seed, events })
    }
}

/// A message that a node sent.
#[derive(Debug)]
struct Message {
    time_ns: u64,
    src: NodeId,
    dest: NodeId,
    body: Value,
}

impl Message {
    fn content(&self) -> (&NodeId, &Value) {
        (&self.dest, &self.body)
    }
}

/// The messages of each node, in the order of the nodes.
fn sent_messages(journal: &[u8], nodes: &[NodeId]) -> Vec<Vec<Message>> {
    let mut messages: Vec<Vec<Message>> = nodes.iter().map(|_| Vec::new()).collect();
    for message in glomers_trace::messages(records(journal)) {
        let glomers_trace::Message { src, dest, body, sent, .. } = &*message;
        let Some(index) = nodes.iter().position(|node| node == src) else { continue };
        let mut body = serde_json::from_str(body).unwrap_or_else(|_| Value::from(&**body));
        if let Value::Object(body) = &mut body {
            body.remove("msg_id");
            body.remove("in_reply_to");
        }
        let (time_ns, src, dest) = (sent.world_time.as_ns(), src.clone(), dest.clone());
        messages[index].push(Message { time_ns, src, dest, body });
    }
    messages
}

impl fmt::Display for Message {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { time_ns, src, dest, body } = self;
        let (src, dest) = (escape(src.as_str()), escape(dest.as_str()));
        let body = excerpt(body.to_string().as_bytes(), BODY_CHARS);
        write!(formatter, "{:.6} s: {src} sends to {dest}: {body}", *time_ns as f64 / 1e9)
    }
}

impl Comparison {
    pub(crate) fn new(
        workload: &str,
        programs: [String; 2],
        mut seeds: Vec<SeedComparison>,
    ) -> Self {
        seeds.sort_by_key(|seed| seed.seed);
        let metrics = |side: usize, program: String| {
            Metrics::new(program, &seeds.iter().map(|seed| &seed.runs[side]).collect::<Vec<_>>())
        };
        let [one, other] = programs;
        let programs = [metrics(0, one), metrics(1, other)];
        let differ = seeds.iter().filter(|seed| seed.runs[0].validity != seed.runs[1].validity);
        let verdicts_that_differ = differ
            .map(|seed| Verdicts {
                seed: seed.seed,
                sentences: [&seed.runs[0], &seed.runs[1]].map(|run| run.sentence.clone()),
            })
            .collect();
        Self {
            workload: workload.to_owned(),
            seeds: seeds.len() as u64,
            seeds_that_differ: seeds.iter().filter(|seed| seed.difference.is_some()).count() as u64,
            programs,
            verdicts_that_differ,
            first_difference: seeds.into_iter().find_map(|seed| seed.difference),
        }
    }

    /// The verdict on the second program, which is the changed one, if `planned` seeds were to run.
    pub(crate) fn validity(&self, planned: u64) -> Validity {
        let Metrics { valid, invalid, unknown, .. } = self.programs[1];
        let mut tally = Tally::default().skipped(planned.saturating_sub(self.seeds));
        (tally.valid, tally.invalid, tally.unknown) = (valid, invalid, unknown);
        tally.validity()
    }

    pub(crate) fn to_json(&self) -> String {
        serde_json::to_string_pretty(self).expect("numbers and strings are JSON") + "\n"
    }

    /// The comparison as text for a terminal.
    pub(crate) fn to_text(&self) -> String {
        let table = self.table(presets::NOTHING);
        let mut text = format!("\n{table}\n\n");
        for Verdicts { seed, sentences } in self.verdicts_that_differ.iter().take(MAX_SHOWN) {
            let _ = writeln!(text, "The verdicts for seed {seed} differ:");
            self.add_pair(&mut text, &sentences.clone().map(Some), "  ");
        }
        text.push_str(&self.behavior());
        if let Some(difference) = &self.first_difference {
            self.add_pair(&mut text, &difference.events, "  ");
        }
        escape_lines(&text)
    }

    /// The comparison as Markdown, for a pull request.
    pub(crate) fn to_markdown(&self) -> String {
        let mut text = format!("{}\n\n", self.table(presets::ASCII_MARKDOWN));
        for Verdicts { seed, sentences } in self.verdicts_that_differ.iter().take(MAX_SHOWN) {
            let _ = write!(text, "The verdicts for seed {seed} differ:\n\n```text\n");
            self.add_pair(&mut text, &sentences.clone().map(Some), "");
            text.push_str("```\n\n");
        }
        text.push_str(&self.behavior());
        if let Some(difference) = &self.first_difference {
            text.push_str("\n```text\n");
            self.add_pair(&mut text, &difference.events, "");
            text.push_str("```\n");
        }
        escape_lines(&text)
    }

    fn table(&self, style: TableStyle) -> String {
        let [one, other] = &self.programs;
        let mut table = Table::new();
        table.load_style(style).set_header(vec![
            format!("{}, {}", self.workload, count(self.seeds, "seed")),
            one.program.clone(),
            other.program.clone(),
        ]);
        let mut add = |name: &str, cell: &dyn Fn(&Metrics) -> String| {
            table.add_row(vec![name.to_owned(), cell(one), cell(other)]);
        };
        add("valid", &|metrics| metrics.valid.to_string());
        add("invalid", &|metrics| metrics.invalid.to_string());
        add("unknown", &|metrics| metrics.unknown.to_string());
        add("successful operations", &|metrics| {
            format!("{} of {}", metrics.ok_operations, metrics.operations)
        });
        add("messages between nodes per operation", &|metrics| {
            format!("{:.2}", metrics.messages_per_operation)
        });
        add("latency, median", &|metrics| format!("{:.1} ms", metrics.latency_p50_ms));
        add("latency, 95th percentile", &|metrics| format!("{:.1} ms", metrics.latency_p95_ms));
        add("latency, maximum", &|metrics| format!("{:.1} ms", metrics.latency_max_ms));
        for column in table.column_iter_mut().skip(1) {
            column.set_cell_alignment(CellAlignment::Right);
        }
        table.trim_fmt()
    }

    fn behavior(&self) -> String {
        match &self.first_difference {
            None => "Both programs sent the same messages in every run.\n".to_owned(),
            Some(difference) => format!(
                "The programs behaved differently in {} of {}. First difference, with seed {}:\n",
                self.seeds_that_differ,
                count(self.seeds, "seed"),
                difference.seed
            ),
        }
    }

    /// One line for each program.
    fn add_pair(&self, text: &mut String, pair: &[Option<String>; 2], indent: &str) {
        let width =
            self.programs.iter().map(|metrics| metrics.program.len()).max().unwrap_or_default();
        for (metrics, what) in self.programs.iter().zip(pair) {
            let what = what.as_deref().unwrap_or("no further message");
            let _ = writeln!(text, "{indent}{:<width$}  {}", metrics.program, escape(what));
        }
    }
}

impl Metrics {
    fn new(program: String, runs: &[&Run]) -> Self {
        let count = |validity| runs.iter().filter(|run| run.validity == validity).count() as u64;
        let sum = |metric: &dyn Fn(&Run) -> u64| runs.iter().map(|run| metric(run)).sum::<u64>();
        let operations = sum(&|run| run.operations);
        let mut latencies_ns: Vec<u64> =
            runs.iter().flat_map(|run| run.latencies_ns.iter().copied()).collect();
        latencies_ns.sort_unstable();
        let quantile_ms = |quantile| {
            let rank = glomers_check::nearest_rank(latencies_ns.len() as u64, quantile) as usize;
            latencies_ns.get(rank - 1).map_or(0.0, |latency| *latency as f64 / 1e6)
        };
        Self {
            program,
            valid: count(Validity::Valid),
            invalid: count(Validity::Invalid),
            unknown: count(Validity::Unknown),
            operations,
            ok_operations: latencies_ns.len() as u64,
            messages_per_operation: sum(&|run| run.server_messages) as f64
                / operations.max(1) as f64,
            latency_p50_ms: quantile_ms(0.5),
            latency_p95_ms: quantile_ms(0.95),
            latency_max_ms: quantile_ms(1.0),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn run(latencies_ms: &[u64], validity: Validity) -> Run {
        Run {
            validity,
            sentence: format!("It is {validity:?}."),
            operations: latencies_ms.len() as u64 + 1,
            server_messages: 6,
            latencies_ns: latencies_ms.iter().map(|latency| latency * 1_000_000).collect(),
        }
    }

    #[test]
    fn metrics_cover_all_runs() {
        let (one, other) = (run(&[4, 1, 2], Validity::Valid), run(&[3], Validity::Unknown));
        let metrics = Metrics::new("node".to_owned(), &[&one, &other]);
        assert_eq!((metrics.valid, metrics.invalid, metrics.unknown), (1, 0, 1));
        assert_eq!((metrics.operations, metrics.ok_operations), (6, 4));
        assert_eq!(metrics.messages_per_operation, 2.0);
        assert_eq!(
            (metrics.latency_p50_ms, metrics.latency_p95_ms, metrics.latency_max_ms),
            (2.0, 4.0, 4.0)
        );
    }

    #[test]
    fn the_new_program_determines_the_verdict() {
        let verdict = |validity, planned| {
            let seed = SeedComparison {
                seed: 1,
                runs: [run(&[1], Validity::Invalid), run(&[1], validity)],
                difference: None,
            };
            Comparison::new("echo", ["a".to_owned(), "b".to_owned()], vec![seed]).validity(planned)
        };
        for validity in [Validity::Valid, Validity::Invalid, Validity::Unknown] {
            assert_eq!(verdict(validity, 1), validity);
        }
        assert_eq!(verdict(Validity::Valid, 2), Validity::Unknown, "a seed was not run");
    }
}
