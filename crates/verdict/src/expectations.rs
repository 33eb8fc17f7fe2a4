//! Whether the metrics of a run are within the plan's limits.

use glomers_check::{Finding, FindingKind, Validity, Value};
use glomers_plan::expectation::{Expectation, Figure, LONGEST_OUTAGE, quantile};

use crate::facts::{Check, Part};
use crate::judgement::Judgement;
use crate::outage;
use crate::perf::Latencies;
use crate::warnings::WarningKind;

/// The key of the warnings in the results. The metric `warnings.KIND` counts those of one kind.
const WARNINGS: &str = "warnings";

/// A check for each expectation that is not met. `rest` is the verdict without the expectations.
pub(crate) fn checks(
    expectations: &[Expectation],
    judgements: &[Judgement],
    metrics: &Value,
    rest: Validity,
) -> Vec<Check> {
    // In a run that is not valid, a missing metric is usually a consequence.
    let judged = expectations
        .iter()
        .zip(judgements)
        .filter(|(_, it)| it.figure.is_some() || rest == Validity::Valid);
    let checks = judged.filter_map(|(expectation, judgement)| {
        let finding = finding(expectation, judgement, metrics)?;
        Some(Check::new(Part::Expectations, judgement.validity(), vec![finding]))
    });
    checks.collect()
}

/// `:expectations` of the results.
pub(crate) fn to_value(judgements: &[Judgement]) -> Value {
    let entries = judgements.iter().map(|judgement| {
        Value::record([
            ("expected", Value::from(judgement.expectation.as_str())),
            ("figure", judgement.figure.map_or(Value::Nil, Value::Float)),
            ("valid?", judgement.validity().to_value()),
        ])
    });
    Value::Vector(entries.collect())
}

/// A metric of the results. `latencies` are those of the successful operations.
pub fn figure(figure: &Figure, results: &Value, latencies: &Latencies) -> Option<f64> {
    match figure.latency_quantile() {
        Some("p50") => Some(latencies.p50_ms),
        Some("p95") => Some(latencies.p95_ms),
        Some("p99") => Some(latencies.p99_ms),
        Some("max") => Some(latencies.max_ms),
        Some(_) => None,
        None => match figure.path() {
            [warnings, kind] if warnings == WARNINGS => {
                let of_kind = warnings_of_kind(results, WarningKind::named(kind)?);
                let counts = of_kind.filter_map(|warning| warning.get("count")?.as_int());
                Some(counts.sum::<i128>() as f64)
            }
            path => path.iter().try_fold(results, |value, part| step(value, part)).and_then(number),
        },
    }
}

/// The entries of `:warnings` with this kind.
fn warnings_of_kind(results: &Value, kind: WarningKind) -> impl Iterator<Item = &Value> {
    let all = results.get(WARNINGS).and_then(Value::as_sequence).unwrap_or_default();
    all.iter()
        .filter(move |warning| warning.get("kind").and_then(Value::as_keyword) == Some(kind.name()))
}

pub(crate) fn judge(
    expectation: &Expectation,
    results: &Value,
    latencies: &Latencies,
) -> Judgement {
    let figure = figure(expectation.figure(), results, latencies);
    Judgement {
        expectation: expectation.to_string(),
        figure,
        is_met: figure.is_some_and(|figure| expectation.is_met_by(figure)),
        margin: figure.and_then(|figure| expectation.margin(figure)),
    }
}

/// The finding, if the limit was missed or the metric is missing.
fn finding(expectation: &Expectation, judgement: &Judgement, results: &Value) -> Option<Finding> {
    if judgement.is_met {
        return None;
    }
    let path = expectation.figure().path();
    let kind = match path {
        [warnings, kind] if warnings == WARNINGS => Some(kind),
        _ => None,
    };
    let warning = kind
        .and_then(|kind| warnings_of_kind(results, WarningKind::named(kind)?).next())
        .and_then(|warning| warning.get("sentence")?.as_str());
    let (outage, operations) = outage::describe(results).filter(|_| path == LONGEST_OUTAGE).unzip();
    let (metric, limit) = (expectation.figure(), expectation.limit_in_words());
    let sentence = match (judgement.figure, kind, warning.or(outage.as_deref())) {
        (_, Some(_), Some(warning)) => format!("{warning} Expected {expectation}."),
        (_, None, Some(outage)) => format!("{outage} The longest downtime must be {limit}."),
        (Some(value), ..) => {
            let value = metric.with_unit(rounded(value, expectation));
            format!("{} was {value}, but must be {limit}.", metric.in_words())
        }
        (None, Some(kind), _) => {
            format!("Expected {expectation}, but there is no kind of warning named `{kind}`.")
        }
        (None, None, _) => format!(
            "Expected {expectation}, but the results have no metric {}. Available here: {}.",
            expectation.figure(),
            deepest(results, path).join(", ")
        ),
    };
    let mut finding = Finding::of(
        FindingKind::Limit.with_detail(expectation),
        sentence,
        operations.unwrap_or_default(),
    );
    finding.limit = Some(expectation.to_string());
    // The results list the values that took longest to become visible. Name the slowest.
    let is_about_values = path.iter().any(|part| part == "stable-latencies");
    let worst = results
        .get("workload")
        .and_then(|workload| workload.get("worst-stale")?.as_sequence()?.first()?.get("element"));
    Some(match worst.filter(|_| is_about_values) {
        Some(element) => finding.about(element),
        None => finding,
    })
}

/// Rounds a metric that missed its limit to two decimals, unless it would then appear to meet the
/// limit.
fn rounded(figure: f64, expectation: &Expectation) -> f64 {
    let rounded = (figure * 100.0).round() / 100.0;
    if expectation.is_met_by(rounded) { figure } else { rounded }
}

/// The entry of a map that one part of a path names.
fn step<'a>(value: &'a Value, part: &str) -> Option<&'a Value> {
    let quantile = quantile(part);
    let is_named = |key: &Value| match key {
        Value::Keyword(name) => name.as_str() == part,
        Value::Int(_) | Value::Float(_) => number(key).is_some_and(|key| Some(key) == quantile),
        Value::String(text) => text.as_str() == part,
        _ => false,
    };
    value.as_map()?.iter().find_map(|(key, value)| is_named(key).then_some(value))
}

/// The keys of the deepest map that a path reaches.
fn deepest(results: &Value, path: &[String]) -> Vec<String> {
    let mut here = results;
    for part in path {
        match step(here, part) {
            Some(next) if next.as_map().is_some() => here = next,
            _ => break,
        }
    }
    let name = |key: &Value| key.as_keyword().map_or_else(|| key.to_string(), str::to_owned);
    here.as_map().unwrap_or_default().iter().map(|(key, _)| name(key)).collect()
}

fn number(value: &Value) -> Option<f64> {
    match value {
        Value::Int(number) => Some(*number as f64),
        Value::Float(number) => Some(*number),
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use glomers_check::edn;

    use super::*;

    fn judgement(text: &str) -> Judgement {
        let results = edn::read(
            "{:net {:servers {:msgs-per-op 11.5}} :workload {:stable-latencies {0 0, 0.05 30, 0.5 \
             390, 1 1200}} :stats {:ok-count 7}}",
        )
        .expect("valid EDN");
        let latencies = Latencies { count: 1, p50_ms: 1.5, p95_ms: 2.0, p99_ms: 2.5, max_ms: 3.0 };
        judge(&text.parse().expect("an expectation"), &results, &latencies)
    }

    #[test]
    fn metrics_are_found_by_path_and_by_short_name() {
        for met in [
            "net.servers.msgs-per-op<20",
            "net.servers.msgs-per-op <= 11.5",
            "stable-latency.p50<400ms",
            "stable-latency.p5=30",
            "stable-latency.p100=1200",
            "workload.stable-latencies.max<1.5s",
            "stable-latency.max>=1200",
            "latency.p99<3",
            "stats.ok-count=7",
            "stats.ok-count==7",
        ] {
            assert!(judgement(met).is_met, "{met}");
        }
        for missed in [
            "net.servers.msgs-per-op<11.5",
            "stable-latency.p50<0.39s",
            "stats.ok-count>7",
            "workload.nothing<1",
        ] {
            assert!(!judgement(missed).is_met, "{missed}");
        }
    }

    #[test]
    fn a_metric_is_rounded_unless_it_would_appear_to_meet_its_limit() {
        for (limit, figure, shown) in [
            ("net.all.msgs-per-op<20", 22.054054, 22.05),
            ("net.all.msgs-per-op<=20", 20.001, 20.001),
        ] {
            assert_eq!(rounded(figure, &limit.parse().expect("an expectation")), shown);
        }
    }

    #[test]
    fn the_margin_is_the_share_of_the_limit_that_is_left() {
        assert_eq!(judgement("net.servers.msgs-per-op<23").margin, Some(0.5));
        assert_eq!(judgement("stats.ok-count>3").margin, None);
    }
}
