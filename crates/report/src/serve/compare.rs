//! Two runs side by side: their metrics, and the first history entry in which they differ.

use std::path::Path as FilePath;

use askama::Template;
use axum::extract::{Query, State};
use glomers_check::Operation;
use glomers_store::run_directory::journal::{self, Journal};
use glomers_store::summary::RunSummary;
use glomers_store::{RunPath, Store};
use serde::Deserialize;

use super::{Failure, Reply, StoreState, blocking, html};
use crate::escape::shortened;
use crate::page::address::encoded;
use crate::pictures::axis::grouped;

/// The maximum number of history entries that are compared.
const MAX_COMPARED: usize = 1_000_000;
/// How many characters of a value are shown.
const MAX_VALUE: usize = 300;

/// The two runs, as `WORKLOAD/TIME`.
#[derive(Debug, Default, Deserialize)]
#[serde(default)]
pub(super) struct Pair {
    a: String,
    b: String,
}

/// The page of two runs.
pub(super) async fn page(State(store): StoreState, Query(pair): Query<Pair>) -> Reply {
    blocking(move || html(&Comparison::read(&store, &pair)?)).await
}

#[derive(Template)]
#[template(path = "compare.html")]
struct Comparison {
    runs: [Run; 2],
    /// Each metric's name, its value in both runs, and the difference.
    metrics: Vec<(String, [String; 2], String)>,
    difference: Difference,
}

struct Run {
    address: String,
    name: String,
    state: &'static str,
    sentence: String,
}

/// Where the histories diverge.
#[derive(Debug, PartialEq)]
enum Difference {
    /// They can't be compared, or not to the end. Holds the explanation.
    Unknown(String),
    /// They are equal. Holds a sentence that says so.
    None(String),
    /// They differ. Holds a sentence, and the index and text of each history's entry there, or
    /// `None` if it has ended.
    At(String, [Option<(u64, String)>; 2]),
}

impl Comparison {
    fn read(store: &Store, pair: &Pair) -> Result<Self, Failure> {
        let find = |path: &str| store.run(path.trim_matches('/'));
        let runs = [find(&pair.a)?, find(&pair.b)?];
        let [left, right] = runs.each_ref().map(|run| RunSummary::read(&run.directory));
        let shown = |run: &RunPath, summary: &RunSummary| Run {
            address: encoded(&run.relative),
            name: run.relative.clone(),
            state: summary.state.name(),
            sentence: summary.sentence(),
        };
        Ok(Self {
            runs: [shown(&runs[0], &left), shown(&runs[1], &right)],
            metrics: metrics(&left, &right),
            difference: first_difference(&runs[0].directory, &runs[1].directory),
        })
    }
}

/// The metrics that either run has, and how the second run differs from the first.
fn metrics(left: &RunSummary, right: &RunSummary) -> Vec<(String, [String; 2], String)> {
    let mut rows = Vec::new();
    let mut words = |name: &str, left: Option<String>, right: Option<String>| {
        if left.is_some() || right.is_some() {
            let difference = if left == right { "" } else { "differs" };
            let values = [left, right].map(Option::unwrap_or_default);
            rows.push((name.to_owned(), values, difference.to_owned()));
        }
    };
    words("workload", left.workload.clone(), right.workload.clone());
    words("seed", left.seed.clone(), right.seed.clone());
    words("clock", left.clock.clone(), right.clock.clone());
    words("version", left.version.clone(), right.version.clone());
    words("command", left.command(), right.command());
    let count = |count: usize| (count > 0).then(|| count.to_string());
    words("nodes", count(left.nodes.len()), count(right.nodes.len()));
    let numbers = |summary: &RunSummary| -> Vec<(String, f64)> {
        let mut numbers = Vec::new();
        numbers.extend(summary.operations.map(|count| ("operations".to_owned(), count as f64)));
        for (name, [count, ok, info, fail]) in &summary.functions {
            for (outcome, count) in
                [("", count), (" ok", ok), (" unknown", info), (" failed", fail)]
            {
                numbers.push((format!("{name}{outcome}"), *count as f64));
            }
        }
        numbers.extend(summary.figures.iter().map(|(name, number)| ((*name).to_owned(), *number)));
        numbers
    };
    let (left, right) = (numbers(left), numbers(right));
    let only_right = right.iter().filter(|(name, _)| !left.iter().any(|(other, _)| other == name));
    let names = left.iter().chain(only_right).map(|(name, _)| name);
    for name in names {
        let of = |numbers: &[(String, f64)]| {
            numbers.iter().find(|(other, _)| other == name).map(|(_, number)| *number)
        };
        let pair = [of(&left), of(&right)];
        let difference = match pair {
            [Some(left), Some(right)] if left == right => String::new(),
            [Some(left), Some(right)] => {
                let sign = if right > left { "+" } else { "−" };
                let share = if left == 0.0 {
                    String::new()
                } else {
                    format!(" ({sign}{:.0}%)", 100.0 * ((right - left) / left).abs())
                };
                format!("{sign}{}{share}", grouped((right - left).abs()))
            }
            _ => "differs".to_owned(),
        };
        let values = pair.map(|number| number.map(grouped).unwrap_or_default());
        rows.push((name.clone(), values, difference));
    }
    rows
}

/// Finds where the histories diverge. Times are ignored, since they differ between any two real
/// runs.
fn first_difference(left: &FilePath, right: &FilePath) -> Difference {
    let (left, right) = match (Journal::open(left), Journal::open(right)) {
        (Ok(left), Ok(right)) => (left, right),
        (Err(error), _) => return Difference::Unknown(unopened("first", &error)),
        (_, Err(error)) => return Difference::Unknown(unopened("second", &error)),
    };
    let ((common, pair), damage) = journal::read_both([&left, &right], |left, right| {
        let (mut left, mut right) = (left.operations(), right.operations());
        for common in 0..MAX_COMPARED {
            match [left.next(), right.next()] {
                [Some(left), Some(right)] if is_same(&left, &right) => {}
                pair => return (common, Some(pair)),
            }
        }
        (MAX_COMPARED, None)
    });
    // A damaged journal must not be mistaken for one that has ended.
    let damage = ["first", "second"].iter().zip(damage).find_map(|(which, damage)| {
        damage.map(|damage| format!("The journal of the {which} run is damaged: {damage}."))
    });
    let common_entries = in_common(common);
    match (damage, pair) {
        (Some(damage), _) => Difference::Unknown(format!("{damage} {common_entries}")),
        (None, None) => {
            Difference::Unknown(format!("{common_entries} Later entries were not compared."))
        }
        (None, Some([None, None])) => Difference::None(match common {
            0 => "None: neither history has an entry.".to_owned(),
            1 => "None: the histories have the same entry, apart from its time.".to_owned(),
            _ => format!(
                "None: the histories have the same {} entries, apart from their times.",
                grouped(common as f64)
            ),
        }),
        (None, Some(pair)) => {
            let shown = |entry: &Operation| (entry.index, described(entry));
            let sentence = match common {
                0 => "The histories differ in their first entry:".to_owned(),
                _ => format!("{common_entries} Then they differ:"),
            };
            Difference::At(sentence, pair.map(|entry| entry.as_ref().map(shown)))
        }
    }
}

fn unopened(which: &str, error: &std::io::Error) -> String {
    format!(
        "The histories can't be compared, because the journal of the {which} run can't be opened: \
         {error}."
    )
}

/// A sentence about the common prefix of two histories.
fn in_common(entries: usize) -> String {
    match entries {
        0 => "The histories have no common prefix.".to_owned(),
        1 => "The histories begin with the same entry, apart from its time.".to_owned(),
        _ => format!(
            "The histories begin with the same {} entries, apart from their times.",
            grouped(entries as f64)
        ),
    }
}

fn is_same(left: &Operation, right: &Operation) -> bool {
    (left.process, left.kind, &left.f, &left.value, &left.error)
        == (right.process, right.kind, &right.f, &right.value, &right.error)
}

fn described(entry: &Operation) -> String {
    let process = match entry.process {
        glomers_check::Process::Client(number) => format!("client {number}"),
        glomers_check::Process::Nemesis => "the nemesis".to_owned(),
    };
    let error = entry
        .error
        .as_ref()
        .map(|error| format!(", error {}", error.to_json()))
        .unwrap_or_default();
    let text = format!(
        "{:.6} s, {process}: {} {} {}{error}",
        entry.time_ns as f64 / 1e9,
        entry.kind.name(),
        entry.f,
        entry.value.to_json()
    );
    shortened(&text, MAX_VALUE)
}

#[cfg(test)]
mod tests {
    use glomers_store::run_directory::samples::{cut_short, directory_with_reads};

    use super::*;

    fn difference(left: &[u64], right: &[u64]) -> Difference {
        first_difference(directory_with_reads(left).path(), directory_with_reads(right).path())
    }

    #[test]
    fn equal_histories_have_no_difference() {
        let none = |text: &str| Difference::None(text.into());
        assert_eq!(difference(&[], &[]), none("None: neither history has an entry."));
        assert_eq!(
            difference(&[7], &[7]),
            none("None: the histories have the same entry, apart from its time.")
        );
        let two = "None: the histories have the same 2 entries, apart from their times.";
        assert_eq!(difference(&[7, 8], &[7, 8]), none(two));
    }

    #[test]
    fn the_first_entries_that_differ_are_shown() {
        let Difference::At(sentence, [left, right]) = difference(&[7, 8], &[7, 9]) else {
            panic!("they differ")
        };
        assert_eq!(
            sentence,
            "The histories begin with the same entry, apart from its time. Then they differ:"
        );
        let (left, right) = (left.expect("it has an entry"), right.expect("it has an entry"));
        assert!(
            left.0 == 1 && left.1.ends_with("read 8") && right.1.ends_with("read 9"),
            "{left:?} {right:?}"
        );
        let Difference::At(sentence, [Some(_), None]) = difference(&[7], &[]) else {
            panic!("one ends")
        };
        assert_eq!(sentence, "The histories differ in their first entry:");
    }

    #[test]
    fn a_damaged_journal_is_not_a_history_that_ends() {
        let (whole, damaged) = (directory_with_reads(&[7, 8]), directory_with_reads(&[7, 8]));
        cut_short(&damaged);
        let reason = |left: &tempfile::TempDir, right: &tempfile::TempDir| match first_difference(
            left.path(),
            right.path(),
        ) {
            Difference::Unknown(sentence) => sentence,
            other => panic!("{other:?}"),
        };
        let second = reason(&whole, &damaged);
        assert!(second.starts_with("The journal of the second run is damaged: "), "{second}");
        assert!(second.ends_with("begin with the same entry, apart from its time."), "{second}");
        assert!(reason(&damaged, &whole).contains("the first run is damaged"));
        // Both end at the same entry, which does not make them equal.
        assert!(reason(&damaged, &damaged).contains("damaged"));
    }

    #[test]
    fn a_difference_before_the_damage_is_reported() {
        let (other, damaged) = (directory_with_reads(&[9, 8]), directory_with_reads(&[7, 8]));
        cut_short(&damaged);
        let difference = first_difference(other.path(), damaged.path());
        assert!(matches!(difference, Difference::At(_, [Some(_), Some(_)])), "{difference:?}");
    }
}
