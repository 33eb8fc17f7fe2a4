//! Selects rows of the timeline as steps of a trail. The text of a row is not interpreted: the
//! selection depends on its mark, its level and its time, and on the values that it mentions.

mod hits;
mod traces;
mod writes;

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};
use std::ops::RangeInclusive;
use std::time::Duration;

use glomers_check::{CompactSort, Piece, text};
use glomers_launcher::LAUNCHER_PREFIX;
use glomers_node::Time;
use glomers_plan::cluster_file::TEST;
use glomers_protocol::NodeId;
use glomers_text::similarity::pattern;
use glomers_trace::Position;
use glomers_trace::interruptions::{Interruption, Progress};
use glomers_trace::rows::{Mark, Name, RECENT_US, Row, RowKind, log_text, microseconds};
use rustc_hash::FxHashSet;

use self::hits::{Hit, HitFinder};
use self::writes::WriteFinder;
pub(super) use self::writes::WrongWrites;
use crate::case::{Case, Scope};
use crate::faults;
use crate::step::{Importance, Step};
use crate::wording::{clip, name};

/// How much of a row a step quotes, in characters.
const ROW_CHARS: usize = 110;
/// The maximum number of different rows that are considered.
const MAX_CANDIDATES: usize = 10_000;
/// How many rows a trail gets, and how many of them are key steps. The trail of a test program has
/// few other steps.
const ROWS: [usize; 2] = [5, 2];
const ROWS_OF_TEST: [usize; 2] = [12, 6];
/// How many nodes' rows are read, except for a test program, which may depend on any.
const MAX_NODES: usize = 5;
/// So many of the last faults are searched for the requests that they have interrupted.
const MAX_HITS: usize = 16;
/// So many of the writes that the judge has found missing get steps.
const MAX_MISSING: usize = 2;

/// Which rows can add steps to a trail.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Excerpt {
    /// The most relevant first.
    pub(crate) nodes: Vec<NodeId>,
    /// When the first operation could start, on the world's clock.
    pub(crate) origin: Time,
    /// The values in question.
    values: Vec<String>,
    /// When the last request in question was answered.
    end: Option<Time>,
    pub(crate) is_about_test: bool,
    /// The requests that the faults of a test have interrupted.
    interruptions: Vec<Interruption>,
    pub(crate) writes: WrongWrites,
}

pub(crate) struct Selection {
    pub(crate) steps: Vec<Step>,
    /// When a host repeated a request, or stopped sending one.
    pub(crate) differs_at: Option<Time>,
}

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
enum Relevance {
    MentionsValue,
    /// A request that a fault has interrupted.
    Hit,
    /// A request that the judge has found to take effect twice.
    RepeatedWrite,
    Repeated,
    /// The test's request that has led to a hit.
    Enclosing,
    /// The last row of a host before it was killed or paused, or exited.
    Interrupted,
    Stopped,
    Missing,
    /// The first reply to the test with a status from 500 on.
    ServerError,
    Warning,
    Added,
    Other,
}

impl Relevance {
    /// Ranks the rows of one node, which are in the order of time.
    fn sort(self, rows: &mut [(usize, Row)]) {
        match self {
            Self::RepeatedWrite | Self::Repeated | Self::Interrupted | Self::Missing => {}
            Self::Stopped => rows.compact_sort_by_key(|(_, row)| Reverse(row.mark)),
            // The last row, the first, and then backward from the end.
            _ => {
                rows.reverse();
                if rows.len() > 2 {
                    rows[1..].rotate_right(1);
                }
            }
        }
    }
}

/// A row with its index, and the index of its node.
type Candidate = (usize, usize, Row);

/// The rows that may become steps.
struct Found {
    candidates: Vec<(Relevance, Candidate)>,
    hits: Vec<Hit>,
    /// The requests of the run without faults that the judge has found missing.
    missing: Vec<Row>,
}

impl Excerpt {
    pub(crate) fn new(case: &Case<'_>, scope: &Scope<'_>) -> Self {
        let is_about_test = case.run.nodes.iter().any(|node| node.as_str() == TEST);
        // A single digit mostly appears by coincidence.
        let values = case.values.iter().map(|it| it.value.clone()).filter(|it| it.len() > 1);
        // The finding already quotes the output of a failed test.
        let nodes = scope.nodes.iter().filter(|node| node.as_str() != TEST);
        let faults = faults::touching(case.run, &scope.nodes, &scope.period);
        let last = faults.iter().rev().take(if is_about_test { MAX_HITS } else { 0 });
        Self {
            interruptions: last
                .filter_map(|it| case.run.sockets.interrupted_at(it.began.time))
                .collect(),
            nodes: nodes
                .take(if is_about_test { usize::MAX } else { MAX_NODES })
                .copied()
                .cloned()
                .collect(),
            origin: case.run.origin,
            values: values.collect(),
            end: case.last_request().and_then(|last| Some(case.run.reply_to(last)?.sent.time)),
            is_about_test,
            writes: WrongWrites::default(),
        }
    }

    /// The most relevant rows of a period, in order. Among equals, the nodes take turns.
    pub(crate) fn select(
        &self,
        rows: &mut dyn Iterator<Item = Row>,
        period: RangeInclusive<Time>,
    ) -> Selection {
        let end = self.end.unwrap_or_default().max(*period.end());
        // Rows and steps round their times differently.
        let period = microseconds(*period.start()) - 1..=microseconds(end) + 1;
        let Found { candidates, hits, missing } = self.find(rows, &period);
        let mut groups: BTreeMap<_, Vec<_>> = BTreeMap::new();
        for (relevance, (index, node, row)) in candidates {
            groups.entry((relevance, node, row.kind)).or_default().push((index, row));
        }
        let [limit, key_limit] = if self.is_about_test { ROWS_OF_TEST } else { ROWS };
        let mut ranked = Vec::new();
        for ((relevance, ..), mut equals) in groups {
            relevance.sort(&mut equals);
            for (turn, row) in equals.into_iter().take(limit).enumerate() {
                // One difference of each kind says more than many of one kind.
                let turns =
                    if matches!(relevance, Relevance::Hit | Relevance::Stopped) { 2 } else { 1 };
                let is_extra =
                    self.is_about_test && (turn >= turns || relevance == Relevance::Other);
                ranked.push(((is_extra, relevance, turn), row));
            }
        }
        ranked.compact_sort_by_key(|(rank, _)| *rank);
        let differs = |row: &&Row| matches!(row.mark, Some(Mark::Repeated | Mark::Stopped(_)));
        let difference = ranked
            .iter()
            .map(|(_, (_, row))| row)
            .filter(|row| row.kind.is_traffic())
            .find(differs);
        let differs_at = difference.and_then(|row| Some(self.step(row, None)?.time));
        let mut steps = BTreeMap::new();
        for ((is_extra, relevance, _), (index, row)) in ranked {
            let is_key = steps.len() < if is_extra { ROWS[1] } else { key_limit };
            if steps.len() < limit {
                let importance = match relevance {
                    _ if !is_key => Importance::Minor,
                    Relevance::Hit | Relevance::RepeatedWrite => Importance::Cause,
                    Relevance::Repeated if row.kind.is_traffic() => Importance::Cause,
                    _ => Importance::Key,
                };
                let lost_at =
                    hits.iter().find(|hit| hit.request.0 == index).and_then(|it| it.lost_at);
                steps
                    .entry(index)
                    .or_insert_with(|| Some(self.step(&row, lost_at)?.of(importance)));
            }
        }

        let missing = missing.iter().take(MAX_MISSING).filter_map(|row| self.step(row, None));
        let missing = missing.map(|step| step.of(Importance::Cause));
        Selection { steps: steps.into_values().flatten().chain(missing).collect(), differs_at }
    }

    /// Reads the rows for those that may become steps.
    fn find(&self, rows: &mut dyn Iterator<Item = Row>, period: &RangeInclusive<i64>) -> Found {
        let mut hit_finder = HitFinder::new(&self.interruptions);
        let mut write_finder = WriteFinder::new(&self.writes);
        let mut restarted = BTreeSet::new();
        let mut rows = traces::fold(rows).enumerate().inspect(|(index, row)| {
            hit_finder.observe(*index, row);
            write_finder.observe(*index, row);
            if row.kind == RowKind::Recovery {
                restarted.extend(row.host.clone());
            }
        });
        let mut others = self.candidates(&mut rows, period);
        if !self.writes.is_empty() {
            // A worker may repeat its job after the test has ended.
            rows.for_each(drop);
        }
        let mut hits = hit_finder.finish();
        let (repeated, missing) = write_finder.finish(&hits);

        // Equal bytes may also be a handshake, or the next iteration of a loop.
        let is_repeated = |row: &Row| row.kind.is_traffic() && row.mark == Some(Mark::Repeated);
        if self.writes.is_empty() {
            let is_retry = |row: &Row| {
                let has_restarted = row.host.as_ref().is_some_and(|it| restarted.contains(it));
                has_restarted || hits.iter().any(|hit| hit.request.1.name == row.name)
            };
            others.retain(|(_, (.., row))| !is_repeated(row) || is_retry(row));
        } else {
            // The judge knows which writes are repeated or missing.
            let is_absent = |row: &Row| row.mark.is_some_and(Mark::is_absent);
            others.retain(|(_, (.., row))| !is_repeated(row) && !is_absent(row));
            for hit in &mut hits {
                hit.request.1.mark = None;
            }
        }
        Found { candidates: with_requests(others, &hits, repeated), hits, missing }
    }

    /// The rows of a period, except those that differ from an earlier one only in their numbers.
    fn candidates(
        &self,
        rows: &mut dyn Iterator<Item = (usize, Row)>,
        period: &RangeInclusive<i64>,
    ) -> Vec<(Relevance, Candidate)> {
        let (mut found, mut patterns) = (Vec::new(), FxHashSet::default());
        let mut latest = BTreeMap::new();
        let mut first_error = None;
        let mut latest_traces = BTreeMap::new();
        for (index, row) in rows {
            let Some(time_us) = row.time_us.filter(|time_us| *time_us > 0) else { continue };
            if time_us > *period.end() || found.len() >= MAX_CANDIDATES {
                break;
            }
            let node = self.nodes.iter().position(|node| Some(node) == row.host.as_ref());
            // The test is not among the nodes, but its driver may be the one that retries.
            let is_retry = row.kind == RowKind::Request && row.mark == Some(Mark::Repeated);
            let node = node.or(is_retry.then_some(self.nodes.len()));
            let Some(node) = node.filter(|_| self.is_about_test || !row.kind.is_traffic()) else {
                continue;
            };
            let is_within = period.contains(&time_us);
            match row.kind {
                RowKind::Fault | RowKind::Exit if is_within && self.is_about_test => {
                    let is_recent =
                        |(.., last): &Candidate| last.time_us >= Some(time_us - RECENT_US);
                    let last =
                        [RowKind::Log, RowKind::Request].map(|it| latest.remove(&(node, it)));
                    // The lines with which a program shuts down say less than its error.
                    let trace = latest_traces.remove(&node).filter(|_| row.kind == RowKind::Exit);
                    found.extend(
                        trace
                            .into_iter()
                            .chain(last.into_iter().flatten())
                            .filter(is_recent)
                            .map(|it| (Relevance::Interrupted, it)),
                    );
                }
                RowKind::Reply if is_within && first_error.is_none() && is_error_to_test(&row) => {
                    first_error = Some((Relevance::ServerError, (index, node, row)));
                }
                RowKind::Log
                    if row.text.starts_with(LAUNCHER_PREFIX)
                        || !log_text::begins_message(&row.text) => {}
                RowKind::Log | RowKind::Request => {
                    if let Some((relevance, pattern)) = is_within.then(|| self.rate(&row)).flatten()
                        && (is_retry || patterns.insert((node, relevance, pattern)))
                    {
                        found.push((relevance, (index, node, row.clone())));
                    }
                    if traces::is_trace(&row) {
                        latest_traces.insert(node, (index, node, row.clone()));
                    }
                    if !row.mark.is_some_and(Mark::is_absent) {
                        latest.insert((node, row.kind), (index, node, row));
                    }
                }
                _ => {}
            }
        }
        found.into_iter().chain(first_error).collect()
    }

    /// The relevance of a log line or a request, and its pattern.
    fn rate(&self, row: &Row) -> Option<(Relevance, String)> {
        let (text, is_warning) = message(row);
        let mut words =
            text.split([' ', ',', '=', '"', '\'']).map(|it| it.trim_end_matches([':', '.']));
        let relevance = match row.mark {
            Some(Mark::Repeated) => Relevance::Repeated,
            Some(Mark::Stopped(_)) => Relevance::Stopped,
            // A line that is only late would have two times: one here, and one in its log.
            Some(Mark::Missing) if row.kind == RowKind::Log => return None,
            Some(Mark::Missing) => Relevance::Missing,
            _ if row.kind != RowKind::Log => return None,
            _ if words.any(|word| self.values.iter().any(|value| value == word)) => {
                Relevance::MentionsValue
            }
            _ if is_warning || traces::is_trace(row) => Relevance::Warning,
            Some(Mark::Added) => Relevance::Added,
            None => Relevance::Other,
        };
        Some((relevance, pattern(&text))).filter(|(_, pattern)| !pattern.is_empty())
    }

    fn step(&self, row: &Row, lost_at: Option<Progress>) -> Option<Step> {
        let (host, elapsed) =
            (row.host.as_ref()?, Duration::from_micros(row.time_us?.unsigned_abs()));
        let at = Position {
            sequence: row.sequence,
            time: Time::ZERO + elapsed,
            world_time: self.origin + elapsed,
        };
        let text = if row.kind == RowKind::Log { message(row).0 } else { row.public_text() };
        let quote = Piece::Value { value: clip(&text, ROW_CHARS) };
        let [logs, sent] = match row.mark {
            Some(Mark::Repeated) => ["logs again:", ", again"],
            Some(Mark::Missing) => ["does not log", ", not sent"],
            Some(Mark::Stopped(_)) => ["no longer logs", ", never again"],
            _ => ["logs", ""],
        };
        let fate = match lost_at {
            Some(Progress::Sent) => ", lost",
            Some(Progress::Arrived) => ", unanswered",
            Some(Progress::Answered) => ", reply lost",
            None => "",
        };
        let step = match &row.peer {
            None => Step::event(at, Some(host), text!("{} {logs} {}", name(host), quote)),
            Some(peer) => Step::traffic(
                at,
                host,
                text!("{} → {}{sent}{fate}: {}", name(host), name(peer), quote),
            ),
        };
        Some(step.at_frames(row.frames.clone()))
    }
}

/// Adds the interrupted requests and the `repeated` writes. They are ranked together, whichever
/// nodes have sent them.
fn with_requests(
    mut rows: Vec<(Relevance, Candidate)>,
    hits: &[Hit],
    repeated: Vec<(usize, Row)>,
) -> Vec<(Relevance, Candidate)> {
    let mut requests = Vec::from_iter(hits.iter().map(|hit| (Relevance::Hit, hit.request.clone())));
    requests.extend(repeated.into_iter().map(|request| (Relevance::RepeatedWrite, request)));
    rows.retain(|(_, (index, ..))| requests.iter().all(|(_, request)| request.0 != *index));

    requests.extend(hits.last().and_then(|hit| Some((Relevance::Enclosing, hit.within.clone()?))));
    for (relevance, (index, row)) in requests {
        rows.push((relevance, (index, 0, row)));
    }
    rows
}

fn is_error_to_test(reply: &Row) -> bool {
    let is_to_test = reply.peer.as_ref().is_some_and(|peer| peer.as_str() == TEST);
    is_to_test && matches!(reply.name, Some(Name::Status(500..)))
}

/// The text that a step quotes, and whether it is a warning.
fn message(row: &Row) -> (String, bool) {
    if row.kind == RowKind::Log { log_text::message(&row.text) } else { (row.text.clone(), false) }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_blank_line_or_a_continuation_is_never_quoted() {
        let worker = NodeId::from("worker");
        let excerpt = Excerpt {
            nodes: vec![worker.clone()],
            origin: Time::ZERO,
            values: Vec::new(),
            end: None,
            is_about_test: true,
            interruptions: Vec::new(),
            writes: WrongWrites::default(),
        };
        let row = |(kind, text): (RowKind, &str)| Row {
            time_us: Some(1_000),
            sequence: 0,
            ..Row::new(kind, Some(worker.clone()), text.to_owned())
        };
        for blank in
            ["", "   ", "[pool] ", "\tor later.", "[2026-01-01 00:00:03,120: WARNING/Main] "]
        {
            let rows =
                [(RowKind::Log, "took a job"), (RowKind::Log, blank), (RowKind::Fault, "killed")];
            let period = Time::ZERO..=Time::ZERO + Duration::from_secs(1);
            let steps = excerpt.select(&mut rows.into_iter().map(row), period).steps;
            let texts = Vec::from_iter(steps.iter().map(|step| step.text.as_str()));
            assert_eq!(texts, ["worker logs took a job"], "{blank:?}");
        }
    }
}
