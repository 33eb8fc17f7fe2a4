//! The measurements of a run, as rows of a report.

use glomers_check::{Validity, Value};
use glomers_plan::expectation::Expectation;
use glomers_platform::shell;
use glomers_protocol::text::{count, grouped};
use glomers_store::run_directory::files;
use glomers_text::size;
use glomers_verdict::OperationCounts;
use glomers_world::ClockKind;

use crate::execution::Report;

type Row = (&'static str, String);

/// The metrics of `glomers test` and the command that runs it again. Like Maelstrom's results, the
/// rows end with `:valid?`.
pub(super) fn of_test(report: &Report) -> Vec<Row> {
    let conclusion = &report.conclusion;
    let OperationCounts { invoked, ok, failed, unknown, timed_out, .. } = conclusion.counts;
    let timed_out = if timed_out > 0 { format!("; {timed_out} timed out") } else { String::new() };
    let outcomes = format!("{ok} ok, {failed} failed, {unknown} unknown{timed_out}");
    let mut rows = vec![("operations", format!("{invoked} ({outcomes})"))];
    let latency = conclusion.perf.summary().ok;
    if latency.count > 0 {
        let [p50, p95, p99, max] =
            [latency.p50_ms, latency.p95_ms, latency.p99_ms, latency.max_ms].map(milliseconds);
        rows.push(("latency", format!("p50 {p50} ms, p95 {p95} ms, p99 {p99} ms, max {max} ms")));
    }
    let statistics = &conclusion.statistics;
    let (all, between_nodes) = (statistics.all.msg_count, statistics.servers.msg_count);
    let mut messages =
        format!("{} in total, {} between nodes", grouped(all), grouped(between_nodes));
    if invoked > 0 && between_nodes > 0 {
        messages += &format!(" ({:.2} per operation)", between_nodes as f64 / invoked as f64);
    }
    let connections = connections(&conclusion.results);
    // Servers exchange no messages, so a count of 0 would mislead.
    rows.extend((connections.is_none() || between_nodes > 0).then_some(("messages", messages)));
    rows.extend(connections);
    rows.extend(datagrams(&conclusion.results));
    rows.extend(targets(report).into_iter().map(|target| ("target", target)));
    if report.clock == ClockKind::Virtual {
        let virtual_s = conclusion.ended_at.as_ns() as f64 / 1e9;
        let real_s = report.real_time.as_secs_f64();
        rows.push(("time", format!("{virtual_s:.1} s of virtual time in {real_s:.2} s")));
    }
    let real_time = || ("seed", format!("{} (deterministic only with --virtual)", report.seed));
    rows.push(trace_hash(report).unwrap_or_else(real_time));
    rows.push(("results", shell::path(&report.directory)));
    let page = report.directory.join(files::REPORT);
    if page.is_file() {
        rows.push(("page", shell::path(&page)));
    }
    rows.push(("again", shell::again(&report.argv, &report.directory)));
    rows.push(("valid", format!(":valid? {}", conclusion.validity.to_value())));
    rows
}

/// The totals of a run's TCP connections, if it simulated TCP.
fn connections(results: &Value) -> Option<Row> {
    let total = |key| u64::try_from(results.get("tcp")?.get(key)?.as_int()?).ok();
    let opened = count(total("connection-count")?, "connection");
    let (refused, reset) = (grouped(total("refused-count")?), grouped(total("reset-count")?));
    let delivered = size(total("byte-count")?);
    Some(("TCP", format!("{opened} ({refused} refused, {reset} reset), {delivered} delivered")))
}

/// The totals of a run's simulated UDP datagrams, if it had any.
fn datagrams(results: &Value) -> Option<Row> {
    let total = |key| u64::try_from(results.get("udp")?.get(key)?.as_int()?).ok();
    let sent = count(total("send-count")?, "datagram");
    let (refused, dropped) = (grouped(total("refused-count")?), grouped(total("drop-count")?));
    Some(("UDP", format!("{sent} ({refused} refused, {dropped} dropped)")))
}

/// The seed and the trace hash of a run under virtual time.
pub(super) fn trace_hash(report: &Report) -> Option<Row> {
    let (seed, hash) = (report.seed, report.conclusion.trace_hash);
    (report.clock == ClockKind::Virtual)
        .then(|| ("seed", format!("{seed} (trace hash {hash:016x})")))
}

/// Each metric that has a target, in words.
pub(crate) fn targets(report: &Report) -> Vec<String> {
    // A target on warnings or services is a requirement. Its finding explains a miss.
    let judgements = report.conclusion.expectations.iter();
    let judgements = judgements.filter(|judgement| {
        !["warnings.", "net.services."].iter().any(|path| judgement.expectation.starts_with(path))
    });
    let target = judgements.filter_map(|judgement| {
        let path = judgement.expectation.split(['<', '>', '=', '≤', '≥']).next()?;
        let limit = judgement.expectation.parse::<Expectation>().ok()?.limit_in_words();
        let label = match judgement.validity() {
            Validity::Valid => "ok:",
            Validity::Invalid | Validity::Unknown => "must be",
        };
        Some(format!("{} ({label} {limit})", in_words(path, judgement.figure)))
    });
    target.collect()
}

/// A metric with its value. `path` names it as `--expect` does.
pub(crate) fn in_words(path: &str, value: Option<f64>) -> String {
    let Some(value) = value else { return format!("{path} was not measured") };
    match path {
        "net.servers.msgs-per-op" => format!("{value:.2} messages between nodes per operation"),
        "stable-latency.p50" => format!("{value:.0} ms median time to reach every node"),
        "stable-latency.max" => format!("{value:.0} ms maximum time to reach every node"),
        "latency.p50" => format!("{} ms median latency", milliseconds(value)),
        "latency.max" => format!("{} ms maximum latency", milliseconds(value)),
        "availability.longest-outage" => format!("{:.1} s longest downtime", value / 1e3),
        "availability.ok-fraction" => {
            // Rounding down keeps a single failure from reading as 100%.
            format!("{}% of the operations succeeded", (value * 1e3).floor() / 10.0)
        }
        _ => format!("{path} is {}", (value * 1e3).round() / 1e3),
    }
}

/// Milliseconds, with about three significant digits.
fn milliseconds(value: f64) -> String {
    match value {
        value if value < 1.0 => format!("{value:.3}"),
        value if value < 100.0 => format!("{value:.1}"),
        value => format!("{value:.0}"),
    }
}
