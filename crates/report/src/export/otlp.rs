//! Writes a run as OpenTelemetry spans in JSON lines, and reads the history back from them.
//!
//! Each operation is a span that carries its history entries as EDN, in the attributes
//! `glomers.begin` and `glomers.end`. So the whole history can be restored, however a collector
//! reorders and regroups the spans. Each message is a span of the host that sent it.

use std::collections::BTreeMap;
use std::hash::Hasher;
use std::io::{self, BufRead, Write};
use std::path::Path;
use std::sync::Arc;

use glomers_check::{AvailabilityGoal, Operation, OperationKind, Process, Value as Edn, edn};
use glomers_plan::{ClusterFile, Plan, stored};
use glomers_store::run_directory::journal::Passes;
use glomers_store::run_directory::manifest::{RunFile, RunStatus};
use glomers_store::run_directory::{facts, reading};
use glomers_trace::{Event, EventKind, Message, Position};
use glomers_verdict::facts::Facts;
use glomers_workloads::Definition;
use rustc_hash::{FxHashMap, FxHasher};
use serde::Deserialize;
use serde_json::{Value, json};

use super::{MAX_TEXT, kind_of, shown};

const BEGIN: &str = "glomers.begin";
const END: &str = "glomers.end";
const WORKLOAD: &str = "glomers.workload";
const WORKLOAD_FILE: &str = "glomers.workload_file";
const PLAN: &str = "glomers.plan";
const SEED: &str = "glomers.seed";
const ARGUMENTS: &str = "glomers.arguments";
const AVAILABILITY: &str = "glomers.availability";
const NODES: &str = "glomers.nodes";
const FACTS: &str = "glomers.facts";
const UNFINISHED: &str = "glomers.unfinished";

/// Span kinds of OTLP.
const KIND_INTERNAL: u8 = 1;
const KIND_CLIENT: u8 = 3;
const KIND_PRODUCER: u8 = 4;
/// The bits that keep the ids of messages apart from those of operations.
const MESSAGE_BIT: u64 = 1 << 62;
const RUN_BIT: u64 = 1 << 63;

pub(super) fn write(
    journal: &Passes<'_>,
    run: &RunFile,
    directory: &Path,
    out: &mut impl Write,
) -> io::Result<()> {
    let mut hasher = FxHasher::default();
    hasher.write(run.started.as_bytes());
    hasher.write_u64(run.plan.seed);
    let started = run.started.parse::<jiff::Timestamp>().unwrap_or_default();
    let mut writer = Writer {
        out,
        run: hasher.finish() | 1,
        started_ns: u64::try_from(started.as_nanosecond()).unwrap_or_default(),
        last_ns: 0,
        open: FxHashMap::default(),
        in_flight: BTreeMap::new(),
    };
    writer.run_span(run, directory)?;
    journal.events().try_for_each(|event| writer.event(event))?;
    writer.finish()
}

struct Writer<'a, W> {
    out: &'a mut W,
    /// The first half of every trace's id.
    run: u64,
    started_ns: u64,
    /// The time of the last entry of the history.
    last_ns: u64,
    /// The open operation of each process, with its start time.
    open: FxHashMap<Process, (Operation, u64)>,
    in_flight: BTreeMap<u64, Arc<Message>>,
}

/// The fields that differ between spans.
struct Span<'a> {
    service: &'a str,
    name: &'a str,
    kind: u8,
    /// The second half of the trace's id, and the span's.
    ids: [u64; 2],
    start_ns: u64,
    end_ns: Option<u64>,
    attributes: Vec<(&'a str, String)>,
    /// Why it failed.
    error: Option<String>,
}

impl<W: Write> Writer<'_, W> {
    /// Writes the first span, which represents the run. It carries what a check needs besides the
    /// operations.
    fn run_span(&mut self, run: &RunFile, directory: &Path) -> io::Result<()> {
        let nodes = reading::recorded_nodes(directory);
        // Checkers need only the hosts, and the text may have credentials.
        let mut plan = run.plan.clone();
        plan.cluster.iter_mut().for_each(ClusterFile::remove_text);
        let mut attributes = vec![
            (WORKLOAD, run.plan.workload.clone()),
            (SEED, run.plan.seed.to_string()),
            (PLAN, serde_json::to_string(&plan)?),
            (ARGUMENTS, serde_json::to_string(&run.argv)?),
            (FACTS, facts::to_text(&facts::read(directory, run))),
            (AVAILABILITY, serde_json::to_string(&run.plan.availability)?),
        ];
        attributes.extend(
            run.plan.workload_file.iter().map(|file| (WORKLOAD_FILE, file.text().to_owned())),
        );
        attributes.extend(nodes.map(|nodes| (NODES, nodes.to_string())));
        attributes
            .extend((run.status != RunStatus::Finished).then(|| (UNFINISHED, true.to_string())));
        attributes.extend(run.sentence.clone().map(|sentence| ("glomers.verdict", sentence)));
        let start_ns = self.started_ns;
        self.span(Span {
            service: "glomers",
            name: &format!("run of {}", run.plan.workload),
            kind: KIND_INTERNAL,
            ids: [0, RUN_BIT],
            start_ns,
            end_ns: Some(start_ns),
            attributes,
            error: None,
        })
    }

    fn event(&mut self, event: Event) -> io::Result<()> {
        let time_ns = self.unix_ns(event.position);
        let (message, lost) = match event.kind {
            EventKind::Sent(message) => {
                self.in_flight.insert(message.number, message);
                return Ok(());
            }
            EventKind::Delivered { message, .. } => (message, None),
            EventKind::Dropped { message, reason, .. } | EventKind::Revoked { message, reason } => {
                (message, Some(shown(&reason.to_string(), MAX_TEXT)))
            }
            EventKind::Operation(operation) => {
                // A trace treats events with the same time as concurrent, but in the run they had
                // an order.
                self.last_ns = time_ns.max(self.last_ns + 1);
                return self.operation(operation, self.last_ns);
            }
            _ => return Ok(()),
        };
        self.in_flight.remove(&message.number);
        self.message(&message, Some(time_ns), event.position.sequence, lost)
    }

    fn unix_ns(&self, position: Position) -> u64 {
        self.started_ns.saturating_add(position.world_time.as_ns())
    }

    fn operation(&mut self, operation: Operation, time_ns: u64) -> io::Result<()> {
        if operation.is_invoke() {
            self.open.insert(operation.process, (operation, time_ns));
            return Ok(());
        }
        match self.open.remove(&operation.process) {
            Some((begun, start_ns)) => {
                self.operation_span(&begun, start_ns, Some((&operation, time_ns)))
            }
            None => self.operation_span(&operation, time_ns, None),
        }
    }

    fn operation_span(
        &mut self,
        begun: &Operation,
        start_ns: u64,
        end: Option<(&Operation, u64)>,
    ) -> io::Result<()> {
        let mut attributes = vec![
            (BEGIN, begun.to_string()),
            ("glomers.process", begun.process.to_string()),
            ("glomers.value", begun.value.to_string()),
        ];
        let mut error = None;
        if let Some((ended, _)) = end {
            attributes.push((END, ended.to_string()));
            attributes.push(("glomers.outcome", ended.kind.name().to_owned()));
            attributes.push(("glomers.result", ended.value.to_string()));
            let failed = matches!(ended.kind, OperationKind::Fail | OperationKind::Info);
            let reason =
                ended.error.as_ref().map_or_else(|| ended.kind.name().to_owned(), Edn::to_string);
            error = failed.then_some(reason);
        }
        // Only an operation can be open. A nemesis entry is an instant.
        let end_ns = match end {
            Some((_, end_ns)) => Some(end_ns),
            None if begun.is_invoke() => None,
            None => Some(start_ns),
        };
        let is_client = begun.is_client();
        self.span(Span {
            service: if is_client { "clients" } else { "nemesis" },
            name: &begun.f,
            kind: if is_client { KIND_CLIENT } else { KIND_INTERNAL },
            ids: [begun.index + 1, begun.index + 1],
            start_ns,
            end_ns,
            attributes,
            error,
        })
    }

    /// Writes the span of one copy of a message, which has ended or is still in flight.
    fn message(
        &mut self,
        message: &Message,
        end_ns: Option<u64>,
        sequence: u64,
        lost: Option<String>,
    ) -> io::Result<()> {
        let attributes = vec![
            ("messaging.destination.name", shown(message.dest.as_str(), MAX_TEXT)),
            ("messaging.message.id", message.number.to_string()),
            ("glomers.body", shown(&message.body, MAX_TEXT)),
        ];
        self.span(Span {
            service: &shown(message.src.as_str(), MAX_TEXT),
            name: &kind_of(message),
            kind: KIND_PRODUCER,
            ids: [MESSAGE_BIT, MESSAGE_BIT + sequence],
            start_ns: self.unix_ns(message.sent),
            end_ns,
            attributes,
            error: lost,
        })
    }

    /// Writes the operations and messages that never ended.
    fn finish(mut self) -> io::Result<()> {
        let mut open: Vec<(Operation, u64)> = self.open.drain().map(|(_, open)| open).collect();
        open.sort_by_key(|(operation, _)| operation.index);
        for (operation, start_ns) in &open {
            self.operation_span(operation, *start_ns, None)?;
        }
        for (number, message) in std::mem::take(&mut self.in_flight) {
            // No record of the journal has such a number.
            self.message(&message, None, MESSAGE_BIT / 2 + number, None)?;
        }
        Ok(())
    }

    fn span(&mut self, span: Span<'_>) -> io::Result<()> {
        let attribute =
            |(key, text): &(&str, String)| json!({ "key": key, "value": { "stringValue": text } });
        let mut line = json!({
            "traceId": format!("{:016x}{:016x}", self.run, span.ids[0]),
            "spanId": format!("{:016x}", span.ids[1]),
            "name": shown(span.name, MAX_TEXT),
            "kind": span.kind,
            "startTimeUnixNano": span.start_ns.to_string(),
            "attributes": span.attributes.iter().map(attribute).collect::<Vec<_>>(),
        });
        if let Some(end_ns) = span.end_ns {
            line["endTimeUnixNano"] = json!(end_ns.to_string());
        }
        if let Some(error) = span.error {
            line["status"] = json!({ "code": 2, "message": error });
        }
        let service = attribute(&("service.name", span.service.to_owned()));
        let line = json!({ "resourceSpans": [{
            "resource": { "attributes": [service] },
            "scopeSpans": [{ "scope": { "name": "glomers" }, "spans": [line] }],
        }]});
        writeln!(self.out, "{line}")
    }
}

/// A run that was exported.
#[derive(Debug, Default)]
pub(crate) struct Recorded {
    workload: Option<String>,
    workload_file: Option<String>,
    /// The plan, which determines the node of each client. Earlier versions did not export it.
    pub(crate) plan: Option<Plan>,
    pub(crate) seed: Option<u64>,
    pub(crate) arguments: Vec<String>,
    pub(crate) availability: Option<AvailabilityGoal>,
    pub(crate) nodes: Option<Edn>,
    pub(crate) facts: Option<Facts>,
    pub(crate) is_unfinished: bool,
    /// The entries of the history in order, each with its span. If an entry is missing, the list
    /// ends with an error that says so.
    pub(crate) entries: Vec<Result<(Operation, Arc<str>), String>>,
}

impl Recorded {
    /// The run's workload, if it is known here.
    pub(crate) fn workload(&self) -> Option<&'static Definition> {
        match &self.workload_file {
            Some(text) => glomers_workloads::file::read(text).ok(),
            None => glomers_workloads::find(self.workload.as_deref()?),
        }
    }
}

/// Whether a trace that begins like this is an exported run.
pub(crate) fn is_ours(beginning: &[u8]) -> bool {
    [WORKLOAD, BEGIN].iter().any(|name| {
        let name = format!("\"{name}\"");
        beginning.windows(name.len()).any(|window| window == name.as_bytes())
    })
}

#[derive(Deserialize)]
#[serde(rename_all = "camelCase", default)]
#[derive(Default)]
struct Batch {
    resource_spans: Vec<ResourceSpans>,
}

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct ResourceSpans {
    #[serde(default)]
    scope_spans: Vec<ScopeSpans>,
}

#[derive(Deserialize)]
struct ScopeSpans {
    #[serde(default)]
    spans: Vec<WrittenSpan>,
}

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct WrittenSpan {
    #[serde(default)]
    span_id: String,
    #[serde(default)]
    name: String,
    #[serde(default)]
    attributes: Vec<Attribute>,
}

#[derive(Deserialize)]
struct Attribute {
    key: String,
    #[serde(default)]
    value: Value,
}

/// Reads the output of [`write`], however a collector has reordered and regrouped it. Holds the
/// whole history in memory.
///
/// # Errors
/// If the text is not JSON, is truncated, or has a malformed entry.
pub(crate) fn read(mut source: impl BufRead) -> Result<Recorded, String> {
    let mut recorded = Recorded::default();
    let mut entries = Vec::new();
    let (mut line, mut number) = (String::new(), 0_u64);
    loop {
        line.clear();
        number += 1;
        let wrong = |reason: &dyn std::fmt::Display| {
            format!("Line {number} of the trace can't be read: {reason}")
        };
        if source.read_line(&mut line).map_err(|error| wrong(&error))? == 0 {
            break;
        }
        if line.trim().is_empty() {
            continue;
        }
        let batch: Batch = serde_json::from_str(&line).map_err(|error| wrong(&error))?;
        let scopes = batch.resource_spans.into_iter().flat_map(|resource| resource.scope_spans);
        for span in scopes.flat_map(|scope| scope.spans) {
            let label: Arc<str> =
                format!("the span {:?} with the id {:?}", span.name, span.span_id).into();
            for Attribute { key, value } in span.attributes {
                let Some(text) = value["stringValue"].as_str() else { continue };
                match key.as_str() {
                    BEGIN | END => {
                        let value = edn::read(text).map_err(|error| wrong(&error))?;
                        let operation =
                            Operation::from_value(value).map_err(|error| wrong(&error))?;
                        entries.push((operation, Arc::clone(&label)));
                    }
                    WORKLOAD => recorded.workload = Some(text.to_owned()),
                    WORKLOAD_FILE => recorded.workload_file = Some(text.to_owned()),
                    PLAN => {
                        recorded.plan =
                            serde_json::from_str::<Value>(text).and_then(stored::plan).ok();
                    }
                    SEED => recorded.seed = text.parse().ok(),
                    ARGUMENTS => {
                        recorded.arguments = serde_json::from_str(text).unwrap_or_default();
                    }
                    AVAILABILITY => recorded.availability = serde_json::from_str(text).ok(),
                    UNFINISHED => recorded.is_unfinished = true,
                    FACTS => recorded.facts = Some(facts::parse(text)),
                    NODES => recorded.nodes = edn::read(text).ok(),
                    _ => {}
                }
            }
        }
    }
    entries.sort_by_key(|(operation, _)| operation.index);
    entries.dedup_by(|(one, _), (other, _)| one == other);
    for (index, (operation, label)) in (0_u64..).zip(entries) {
        if operation.index != index {
            recorded.entries.push(Err(format!(
                "The trace lacks entry {index} of the history; a collector may have dropped its \
                 span"
            )));
            break;
        }
        recorded.entries.push(Ok((operation, label)));
    }
    Ok(recorded)
}
