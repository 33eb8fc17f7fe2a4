//! The index of runs: a table that can be filtered and sorted. It never reloads itself, which would
//! empty the filter.

use std::cmp::Ordering;

use askama::Template;
use axum::extract::{Query, State};
use glomers_search::sweep::Finding;
use glomers_store::overview::Overview;
use glomers_store::related::Related;
use glomers_store::{RunPath, Store};
use serde::Deserialize;

use super::{Reply, StoreState, blocking, html};
use crate::page::address::encoded;
use crate::page::title::title;
use crate::pictures::axis::grouped;

/// How many runs a page has.
const RUNS_PER_PAGE: usize = 100;
/// The maximum length of a verdict's sentence in a row, in characters.
const SENTENCE_CHARS: usize = 160;

/// Which runs are listed, and in which order.
#[derive(Clone, Debug, Default, Deserialize)]
#[serde(default)]
pub(super) struct Filter {
    workload: String,
    verdict: String,
    /// A text in the time, the title, the command or the verdict's sentence.
    text: String,
    /// One of [`SORTS`]; anything else is the newest first.
    sort: String,
    /// The page number, from 0.
    page: usize,
}

/// The words that the index can be filtered by.
const VERDICTS: [&str; 7] =
    ["valid", "invalid", "unknown", "running", "interrupted", "killed", "error"];

/// What the table can be sorted by: the word in the address, the heading, and what it means.
const SORTS: [(&str, &str, &str); 3] = [
    ("", "Run", "newest first"),
    ("operations", "Operations", "most operations first"),
    ("messages", "msgs/op", "most messages between nodes per operation first"),
];

/// The page.
pub(super) async fn page(State(store): StoreState, Query(filter): Query<Filter>) -> Reply {
    blocking(move || html(&Index::read(&store, filter))).await
}

#[derive(Template)]
#[template(path = "index.html")]
struct Index {
    rows: Vec<Row>,
    workloads: Vec<String>,
    filter: Filter,
    total: usize,
    /// The next page, if there is one.
    next: Option<usize>,
}

/// A run as a line of the table.
struct Row {
    address: String,
    time: String,
    title: String,
    state: &'static str,
    sentence: String,
    operations: String,
    messages_per_operation: String,
    /// How many seeds failed in the sweep that stored the run.
    failed_seeds: Option<String>,
}

impl Index {
    fn read(store: &Store, filter: Filter) -> Index {
        let runs = store.runs();
        let mut workloads: Vec<String> = runs
            .iter()
            .filter_map(|run| Some(run.relative.split_once('/')?.0.to_owned()))
            .collect();
        workloads.sort();
        workloads.dedup();
        let first = filter.page.saturating_mul(RUNS_PER_PAGE);
        let is_by_time = !SORTS.iter().skip(1).any(|(sort, ..)| *sort == filter.sort);
        // When sorting by time, read only as many runs as are shown.
        let wanted = if is_by_time { first.saturating_add(RUNS_PER_PAGE + 1) } else { usize::MAX };
        let text = filter.text.to_lowercase();
        let mut found: Vec<(&RunPath, Overview)> = runs
            .iter()
            .filter(|run| {
                filter.workload.is_empty()
                    || run.relative.split('/').next() == Some(filter.workload.as_str())
            })
            .map(|run| (run, store.overview(run)))
            .filter(|(run, overview)| filter.passes(&text, run, overview))
            .take(wanted)
            .collect();
        store.keep_overviews();
        let metric = |overview: &Overview| match filter.sort.as_str() {
            "operations" => overview.operations.map(|count| count as f64),
            _ => overview.messages_per_operation,
        };
        if !is_by_time {
            found.sort_by(|(_, left), (_, right)| {
                metric(right).partial_cmp(&metric(left)).unwrap_or(Ordering::Equal)
            });
        }
        let next = (found.len() > first.saturating_add(RUNS_PER_PAGE)).then_some(filter.page + 1);
        let rows: Vec<Row> = found
            .into_iter()
            .skip(first)
            .take(RUNS_PER_PAGE)
            .map(|(run, overview)| Row::new(run, &overview))
            .collect();
        Index { rows, workloads, filter, total: runs.len(), next }
    }

    fn page_address(&self, page: &usize) -> String {
        format!("{}&page={page}", self.sorted_address(&self.filter.sort))
    }

    fn sorted_address(&self, sort: &str) -> String {
        let Filter { workload, verdict, text, .. } = &self.filter;
        let [workload, verdict, text, sort] = [workload, verdict, text, sort].map(encoded);
        format!("/?workload={workload}&verdict={verdict}&text={text}&sort={sort}")
    }
}

impl Filter {
    /// `text` is the search text, in lower case.
    fn passes(&self, text: &str, run: &RunPath, overview: &Overview) -> bool {
        let title = title(overview, &Related::default());
        let texts = [
            Some(&run.relative),
            Some(&title),
            overview.command.as_ref(),
            Some(&overview.sentence),
        ];
        (self.verdict.is_empty() || overview.state.name() == self.verdict)
            && (text.is_empty()
                || texts.into_iter().flatten().any(|other| other.to_lowercase().contains(text)))
    }
}

impl Row {
    fn new(run: &RunPath, overview: &Overview) -> Self {
        let started = run
            .started()
            .and_then(|started| jiff::fmt::strtime::format("%-d %b %Y, %H:%M:%S", started).ok());
        let (_, name) = run.relative.split_once('/').unwrap_or(("", &run.relative));
        let metric =
            |metric: Option<f64>| metric.map(|metric| format!("{metric:.2}")).unwrap_or_default();
        let related = Related::read(&run.directory);
        let findings = related.sweep.iter().flat_map(|sweep| sweep.findings.iter());
        let groups = findings.filter_map(Finding::group);
        let failed = groups.map(|group| group.count).reduce(u64::saturating_add);
        Self {
            address: encoded(&run.relative),
            time: started.unwrap_or_else(|| name.to_owned()),
            state: overview.state.name(),
            sentence: crate::escape::shortened(&overview.sentence, SENTENCE_CHARS),
            operations: overview.operations.map(|count| grouped(count as f64)).unwrap_or_default(),
            messages_per_operation: metric(overview.messages_per_operation),
            title: title(overview, &related),
            failed_seeds: failed.map(|failed| glomers_protocol::text::count(failed, "seed")),
        }
    }
}
