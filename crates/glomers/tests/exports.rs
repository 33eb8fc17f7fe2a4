//! `glomers export`: other tools can read an exported run.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::io::Write;
use std::path::{Path, PathBuf};
use std::process::Command;

use regex::Regex;
use serde_json::Value;

use crate::support::requirements::{is_installed, skip};
use crate::support::{Ended, Sandbox, hostile, program};

/// A run with faults of the network and of nodes.
fn with_faults() -> Sandbox {
    let sandbox = Sandbox::new();
    let faults =
        "at 0.3s for 0.5s cut n1 from n0\nat 0.4s for 0.5s pause n1\nat 1s for 0.4s kill n0\n";
    sandbox.write("faults", faults);
    let options = "--node-count 2 --time-limit 2 --rate 40 --seed 5 --nemesis-script faults";
    let ended = sandbox.glomers(format!("test -w echo --bin {} {options}", program("echo")));
    assert!(ended.code < Some(3), "{}{}", ended.stdout, ended.stderr);
    sandbox
}

/// Writes the last run for a tool, and returns the file.
fn export(sandbox: &Sandbox, tool: &str) -> PathBuf {
    let ended = sandbox.glomers(format!("export --to {tool} --out exported"));
    ended.expect_code(0);
    assert!(!ended.stderr.contains("warning"), "{}", ended.stderr);
    sandbox.path().join("exported")
}

/// The counts of operations, processes, nemesis actions and messages in the run's own files.
struct Expected {
    begun: u64,
    processes: u64,
    actions: u64,
    sent: u64,
    received: u64,
}

fn expected(sandbox: &Sandbox) -> Expected {
    let history = sandbox.read("history.txt");
    let (mut begun, mut nemesis) = (0, 0);
    let mut processes = BTreeSet::new();
    for line in history.lines() {
        let mut words = line.split('\t');
        match (words.next(), words.next()) {
            (Some(":nemesis"), _) => nemesis += 1,
            (Some(process), Some(":invoke")) => {
                begun += 1;
                processes.insert(process.to_owned());
            }
            _ => {}
        }
    }
    let results: Value = serde_json::from_str(&sandbox.read("results.json")).expect("it is JSON");
    let count = |name: &str| results["net"]["all"][name].as_u64().expect("the network counts");
    Expected {
        begun,
        processes: processes.len() as u64,
        actions: nemesis / 2,
        sent: count("send-count"),
        received: count("recv-count"),
    }
}

/// A field of a protobuf message: a number, or bytes.
enum Field<'a> {
    Number(u64),
    Bytes(&'a [u8]),
}

/// The fields of a protobuf message, read without the code that wrote them.
fn fields(mut bytes: &[u8]) -> Vec<(u64, Field<'_>)> {
    fn varint(bytes: &mut &[u8]) -> u64 {
        let (mut value, mut shift) = (0, 0);
        loop {
            let (byte, rest) = bytes.split_first().expect("a number ends");
            *bytes = rest;
            value |= u64::from(byte & 0x7f) << shift;
            shift += 7;
            if byte & 0x80 == 0 {
                return value;
            }
        }
    }
    let mut fields = Vec::new();
    while !bytes.is_empty() {
        let key = varint(&mut bytes);
        let field = match key & 7 {
            0 => Field::Number(varint(&mut bytes)),
            1 => {
                let (number, rest) = bytes.split_at(8);
                bytes = rest;
                Field::Number(u64::from_le_bytes(number.try_into().expect("eight bytes")))
            }
            2 => {
                let length = varint(&mut bytes) as usize;
                let (inner, rest) = bytes.split_at(length);
                bytes = rest;
                Field::Bytes(inner)
            }
            other => panic!("wire type {other}"),
        };
        fields.push((key >> 3, field));
    }
    fields
}

/// What a trace holds.
#[derive(Debug, Default)]
struct Counted {
    processes: Vec<String>,
    /// The tracks of each name.
    tracks: BTreeMap<String, u64>,
    /// The events of each category.
    categories: BTreeMap<String, u64>,
    /// The flows, and how many events each joins.
    flows: BTreeMap<u64, u64>,
    begun: u64,
    ended: u64,
}

fn counted(trace: &[u8]) -> Counted {
    let mut counted = Counted::default();
    let text = |bytes: &[u8]| String::from_utf8(bytes.to_vec()).expect("it is UTF-8");
    let inner = |fields: Vec<(u64, Field<'_>)>, wanted: u64| {
        fields.into_iter().find_map(|(number, field)| match field {
            Field::Bytes(bytes) if number == wanted => Some(bytes.to_vec()),
            _ => None,
        })
    };
    for (_, packet) in fields(trace) {
        let Field::Bytes(packet) = packet else { panic!("a trace has packets only") };
        if let Some(track) = inner(fields(packet), 60) {
            match inner(fields(&track), 3) {
                Some(process) => {
                    counted.processes.push(text(&inner(fields(&process), 6).expect("a name")));
                }
                None => {
                    let name = text(&inner(fields(&track), 2).expect("a name"));
                    *counted.tracks.entry(name).or_default() += 1;
                }
            }
        }
        let Some(event) = inner(fields(packet), 11) else { continue };
        for (number, field) in fields(&event) {
            match (number, field) {
                (9, Field::Number(1)) => counted.begun += 1,
                (9, Field::Number(2)) => counted.ended += 1,
                (22, Field::Bytes(category)) => {
                    *counted.categories.entry(text(category)).or_default() += 1;
                }
                (47, Field::Number(flow)) => *counted.flows.entry(flow).or_default() += 1,
                _ => {}
            }
        }
    }
    counted
}

#[test]
#[ignore = "needs Perfetto"]
fn a_trace_for_perfetto_has_every_operation_message_and_fault() {
    let sandbox = with_faults();
    let expected = expected(&sandbox);
    let path = export(&sandbox, "perfetto");
    let counted = counted(&fs::read(&path).expect("it was written"));
    for process in ["operations", "faults", "n0", "n1"] {
        assert_eq!(
            counted.processes.iter().filter(|name| *name == process).count(),
            1,
            "{process}"
        );
    }
    let tracks = |start: &str| {
        counted
            .tracks
            .iter()
            .filter(|(name, _)| name.starts_with(start))
            .map(|(_, count)| count)
            .sum::<u64>()
    };
    assert_eq!(tracks("process "), expected.processes);
    assert_eq!(tracks("nemesis"), 1);
    assert_eq!(tracks("messages"), counted.processes.len() as u64 - 2, "one for each host");
    let category = |name: &str| counted.categories.get(name).copied().unwrap_or_default();
    assert!(expected.begun > 20 && expected.sent > 40, "too little happened");
    assert_eq!(category("operation"), expected.begun);
    assert_eq!(category("nemesis"), expected.actions);
    assert_eq!(category("sent"), expected.sent);
    assert_eq!(counted.flows.len() as u64, expected.sent, "a flow for each message");
    assert!(
        category("received") >= expected.received,
        "{} < {}",
        category("received"),
        expected.received
    );
    assert!(category("lost") > 0, "some message meets a dead node");
    // The partition, the pause, the kill; a rule may be in several parts.
    assert!(category("fault") >= 3, "{:?}", counted.categories);
    assert_eq!(counted.begun, category("operation") + category("nemesis") + category("fault"));
    assert!(counted.ended <= counted.begun && counted.ended + 5 > counted.begun, "{counted:?}");
    official_bindings_agree(&path, &counted);
    trace_processor_agrees(&path, &expected, &counted);
}

/// Perfetto's own schema reads the same: its Python package has it.
fn official_bindings_agree(trace: &Path, counted: &Counted) {
    const SCRIPT: &str = r#"
import sys
from google.protobuf.unknown_fields import UnknownFieldSet
from perfetto.protos.perfetto.trace.perfetto_trace_pb2 import Trace
trace = Trace()
trace.ParseFromString(open(sys.argv[1], "rb").read())
events = [packet.track_event for packet in trace.packet if packet.HasField("track_event")]
tracks = {packet.track_descriptor.uuid for packet in trace.packet if packet.HasField("track_descriptor")}
assert all(event.track_uuid in tracks and event.type in (1, 2, 3) for event in events)
assert all(event.name and event.categories for event in events if event.type != 2)
assert not any(len(UnknownFieldSet(part)) for packet in trace.packet for part in (packet, packet.track_event, packet.track_descriptor))
print(len(tracks), sum(event.type == 1 for event in events), len({flow for event in events for flow in event.flow_ids}))
"#;
    let python = std::env::var("GLOMERS_PERFETTO_PYTHON").unwrap_or_else(|_| "python3".to_owned());
    let has_package = Command::new(&python)
        .args(["-c", "import perfetto.protos.perfetto.trace.perfetto_trace_pb2"])
        .output()
        .is_ok_and(|output| output.status.success());
    if !has_package {
        return skip("Python has no package perfetto (GLOMERS_PERFETTO_PYTHON names one that has)");
    }
    let output =
        Command::new(&python).args(["-c", SCRIPT]).arg(trace).output().expect("Python starts");
    let ended = Ended::from(output);
    ended.expect_code(0);
    let tracks = counted.processes.len() as u64 + counted.tracks.values().sum::<u64>();
    assert_eq!(ended.stdout.trim(), format!("{tracks} {} {}", counted.begun, counted.flows.len()));
}

/// Perfetto's trace_processor finds the slices, flows and tracks.
fn trace_processor_agrees(trace: &Path, expected: &Expected, counted: &Counted) {
    let processor =
        std::env::var("TRACE_PROCESSOR").unwrap_or_else(|_| "trace_processor_shell".to_owned());
    if !is_installed(&processor, "--version") {
        return;
    }
    let query = trace.with_extension("sql");
    let text = "select (select count(*) from slice where category = 'operation') as operations, \
                (select count(*) from flow) as flows, \
                (select count(*) from process where name = 'n0') as hosts, \
                (select sum(value) from stats where severity = 'error') as errors;";
    fs::write(&query, text).expect("writable");
    let output =
        Command::new(&processor).arg("-q").arg(&query).arg(trace).output().expect("it starts");
    let ended = Ended::from(output);
    ended.expect_code(0);
    // Each flow joins its events one to the next.
    let joined: u64 = counted.flows.values().map(|events| events - 1).sum();
    ended.expect_said(&[&format!("{},{joined},1,0", expected.begun)]);
}

#[test]
fn the_regular_expression_for_shiviz_matches_every_line_and_clocks_never_go_back() {
    let sandbox = with_faults();
    let expected = expected(&sandbox);
    let text = fs::read_to_string(export(&sandbox, "shiviz")).expect("it was written");
    let mut lines = text.lines();
    // As ShiViz reads a file: the expression of the first line is anchored, the second separates
    // executions.
    let pattern = format!("^{}$", lines.next().expect("the expression"));
    let pattern = Regex::new(&pattern).expect("it is a regular expression");
    assert_eq!(lines.next(), Some(""), "there is one execution");
    let mut clocks: BTreeMap<String, BTreeMap<String, u64>> = BTreeMap::new();
    let (mut sent, mut seen) = (0, 0);
    for line in lines {
        let parts = pattern.captures(line).unwrap_or_else(|| panic!("no event: {line}"));
        let clock: BTreeMap<String, u64> =
            serde_json::from_str(&parts["clock"]).expect("a clock is JSON");
        let before = clocks.insert(parts["host"].to_owned(), clock.clone()).unwrap_or_default();
        let own =
            |clock: &BTreeMap<String, u64>| clock.get(&parts["host"]).copied().unwrap_or_default();
        assert_eq!(own(&clock), own(&before) + 1, "each event of a host has its number: {line}");
        assert!(before.iter().all(|(host, count)| clock.get(host) >= Some(count)), "{line}");
        // A host's vector clock is never ahead of another host's own count.
        for (host, count) in clock.iter().filter(|(host, _)| **host != parts["host"]) {
            assert!(clocks.get(host).is_some_and(|known| known[host] >= *count), "{line}");
        }
        sent += u64::from(parts["event"].starts_with("sends "));
        seen += 1;
    }
    assert_eq!(sent, expected.sent);
    assert!(seen > 2 * sent - 20, "{seen} events of {sent} messages");
    assert!(text.contains("n0 is killed") || text.contains("} is killed"), "the kill is an event");
}

#[test]
fn an_exported_run_has_the_same_verdict_whatever_a_collector_does_to_it() {
    let (valid, invalid) = (with_faults(), Sandbox::new());
    invalid.glomers(hostile("wrong-echo", "")).expect_code(1);
    for (sandbox, code) in [(&valid, 0), (&invalid, 1)] {
        let of_run = sandbox.glomers("check store/current --format json");
        of_run.expect_code(code);
        let path = export(sandbox, "otlp");
        let of_trace = sandbox.glomers("check --otlp exported --format json");
        of_trace.expect_code(code);
        let verdict = |ended: &Ended| {
            let mut results: Value = serde_json::from_str(&ended.stdout).expect("it is JSON");
            let map = results.as_object_mut().expect("results are a map");
            // Remove the fields that may differ: the file, and the names of spans.
            assert!(map.remove("file").is_some() && map.remove("reason").is_some());
            let findings = map["findings"].as_array_mut().expect("findings are a list");
            findings.retain(|finding| !finding.to_string().contains("In the trace: "));
            results
        };
        assert_eq!(
            verdict(&of_trace),
            verdict(&of_run),
            "the results are the same, entry by entry"
        );
        // A collector groups and reorders spans.
        let text = fs::read_to_string(&path).expect("it was written");
        let mut batches: Vec<Value> = text
            .lines()
            .rev()
            .map(|line| serde_json::from_str(line).expect("a line is JSON"))
            .collect();
        let half = batches.split_off(batches.len() / 2);
        let group = |lines: Vec<Value>| {
            let spans = lines.into_iter().flat_map(|mut line| match line["resourceSpans"].take() {
                Value::Array(spans) => spans,
                other => panic!("{other}"),
            });
            serde_json::json!({ "resourceSpans": spans.collect::<Vec<_>>() }).to_string()
        };
        sandbox.write("regrouped", format!("{}\n{}\n", group(batches), group(half)));
        let regrouped = sandbox.glomers("check --otlp regrouped --format json");
        assert_eq!(verdict(regrouped.expect_code(code)), verdict(&of_run));
        // Spans that a collector drops are noticed as missing.
        let without =
            text.lines().filter(|line| !line.contains(":index 4,")).collect::<Vec<_>>().join("\n");
        sandbox.write("dropped", without);
        let missed = sandbox.glomers("check --otlp dropped");
        assert_ne!(missed.code, Some(0), "{}", missed.stdout);
        missed.expect_said(&["The trace lacks entry "]);
    }
    let finding = invalid.glomers("check --otlp exported");
    finding.expect_code(1).expect_said(&["In the trace: the span \"echo\" with the id"]);
}

#[test]
fn a_damaged_journal_is_exported_up_to_the_damage_and_a_directory_without_a_run_is_refused() {
    let sandbox = with_faults();
    let journal = sandbox.run_directory().join("run.journal");
    let bytes = fs::read(&journal).expect("it is there");
    fs::write(&journal, &bytes[..bytes.len() - 3]).expect("writable");
    for tool in ["perfetto", "shiviz", "otlp"] {
        let ended = sandbox.glomers(format!("export --to {tool} --out exported"));
        ended.expect_code(0).expect_noted(&["warning: the export is incomplete"]);
    }
    let refused = sandbox.glomers("export /tmp --to otlp --out none");
    refused.expect_code(254).expect_noted(&["Pass the directory of a run"]);
    assert!(!sandbox.path().join("none").exists(), "nothing is left of an export that failed");
}

/// The files of a directory in a zip file, as a person packs them.
fn packed(directory: &Path, path: &Path) {
    let mut archive = zip::ZipWriter::new(fs::File::create(path).expect("writable"));
    for entry in fs::read_dir(directory).expect("readable") {
        let entry = entry.expect("readable");
        if entry.file_type().expect("readable").is_file() {
            let name = format!("run/{}", entry.file_name().display());
            archive.start_file(name, zip::write::SimpleFileOptions::default()).expect("writable");
            archive.write_all(&fs::read(entry.path()).expect("readable")).expect("writable");
        }
    }
    archive.finish().expect("writable");
}

#[test]
fn a_run_in_a_zip_file_is_checked_as_the_run_and_other_zip_files_are_refused() {
    let sandbox = Sandbox::new();
    sandbox.glomers(hostile("wrong-echo", "")).expect_code(1);
    let directory = sandbox.run_directory();
    packed(&directory, &sandbox.path().join("run.zip"));
    let check = |path: &str| {
        let ended = sandbox.glomers(format!("check {path} --format json"));
        let mut results: Value =
            serde_json::from_str(&ended.expect_code(1).stdout).expect("it is JSON");
        results["file"] = Value::Null;
        results
    };
    assert_eq!(check("run.zip"), check("store/current"));
    packed(&directory.join("node-logs"), &sandbox.path().join("other.zip"));
    for command in ["check", "serve"] {
        let refused = sandbox.glomers(format!("{command} other.zip"));
        refused.expect_code(254).expect_noted(&["it contains no run"]);
    }
}
