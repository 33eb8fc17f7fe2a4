//! Compares a timeline with that of the same run without faults.
//!
//! A fault shifts all later times and interleavings, so each *stream* is compared on its own: a
//! host's log, its requests, or its replies to one peer. Numbers that only one of the runs has,
//! such as timestamps, all count as equal. Rows that recur all the time, such as polls, are not
//! aligned, and differ only if they stop.

use std::collections::{BTreeMap, VecDeque};
use std::iter;

use glomers_protocol::NodeId;
use glomers_protocol::text::shorten;
use glomers_text::similarity::{is_variable, pattern};
use rustc_hash::{FxHashMap, FxHashSet};
use similar::DiffTag;
use similar::algorithms::{Capture, myers};

use super::{Mark, RECENT_US, Row, RowKind, log_text};

/// Memory limits how many rows of a run are compared, and by how much of their text.
const MAX_ROWS: usize = 50_000;
const MAX_CHARS: usize = 300;
/// Aligning takes quadratic time, so it ends after this many rows of a stream.
const MAX_ALIGNED: usize = 3_000;
/// A row that occurs more often without faults is routine.
const MAX_OCCURRENCES: usize = 12;
/// Of several consecutive rows that are missing, this many are shown.
const MAX_MISSING: usize = 3;
/// A fault may interrupt the work of this many rows.
const MAX_REDONE: usize = 3;
/// A row is only missing if the run has continued for this long without it.
const SLACK_US: i64 = 500_000;

/// The marks for the rows of a run.
#[derive(Debug, Default)]
pub struct Differences {
    /// By the index of the row.
    marks: FxHashMap<usize, Mark>,
    /// The rows to insert by their times: the missing ones, and notices.
    inserted: Vec<Row>,
}

/// The host, the kind of rows, and the receiver of replies.
type StreamId = (NodeId, RowKind, Option<NodeId>);

#[derive(Default)]
struct Run {
    streams: BTreeMap<StreamId, Vec<Item>>,
    /// The words that look like numbers or identifiers.
    variables: FxHashSet<String>,
    /// When each fault began, with its host.
    faults: Vec<(i64, Option<NodeId>)>,
    end_us: i64,
    is_cut: bool,
}

struct Item {
    index: usize,
    time_us: i64,
    row: Row,
    /// What must be equal in a repetition.
    message: String,
}

/// A stream without faults, and with them.
#[derive(Clone, Copy)]
struct Pair<'a> {
    expected: &'a [Item],
    actual: &'a [Item],
    host: &'a NodeId,
    /// The run with faults.
    run: &'a Run,
}

impl Differences {
    /// Compares the rows of a run with those of the same run without faults.
    pub fn between(
        rows: &mut dyn Iterator<Item = Row>,
        without_faults: &mut dyn Iterator<Item = Row>,
    ) -> Self {
        let calm = Run::read(without_faults, i64::MAX);
        let run = Run::read(rows, if calm.is_cut { calm.end_us } else { i64::MAX });
        let is_shared = |word: &str| calm.variables.contains(word) && run.variables.contains(word);
        let key = |item: &Item| {
            let words = words(&item.message).filter(|word| !is_variable(word) || is_shared(word));
            words.collect::<Vec<_>>().join(" ")
        };
        let mut differences = Self::default();
        let only_calm = calm.streams.keys().filter(|id| !run.streams.contains_key(id));
        for id in run.streams.keys().chain(only_calm) {
            let [expected, actual] =
                [&calm, &run].map(|it| it.streams.get(id).map_or(&[][..], Vec::as_slice));
            differences.add(Pair { expected, actual, host: &id.0, run: &run }, &key);
        }
        differences.inserted.extend(run.is_cut.then(|| notice("The runs", run.end_us)));
        differences.inserted.sort_by_key(|row| row.time_us);
        differences
    }

    /// The rows that were compared, with their marks, and with the missing rows between them.
    pub fn apply(self, rows: impl Iterator<Item = Row>) -> impl Iterator<Item = Row> {
        let (mut inserted, mut rows) = (VecDeque::from(self.inserted), rows.enumerate().peekable());
        iter::from_fn(move || {
            let is_next = |row: &Row| inserted.front().is_none_or(|it| row.time_us <= it.time_us);
            match rows.next_if(|(_, row)| is_next(row)) {
                Some((index, row)) => {
                    Some(Row { mark: row.mark.or(self.marks.get(&index).copied()), ..row })
                }
                None => inserted.pop_front(),
            }
        })
    }

    fn add(&mut self, pair: Pair<'_>, key: &dyn Fn(&Item) -> String) {
        let occurrences = tally(pair.expected.iter().map(key));
        let [(expected, old), (actual, new)] = [pair.expected, pair.actual].map(|items| {
            let keyed = items.iter().map(|item| (item, key(item)));
            let rare = keyed.filter(|(_, key)| occurrences.get(key) <= Some(&MAX_OCCURRENCES));
            rare.take(MAX_ALIGNED).collect::<(Vec<_>, Vec<_>)>()
        });
        let mut edits = Capture::new();
        let Ok(()) = myers::diff(&mut edits, &old, 0..old.len(), &new, 0..new.len());
        let mut equal = Vec::new();
        for edit in edits.ops().iter().filter(|edit| edit.tag() == DiffTag::Equal) {
            equal.extend(edit.old_range().zip(edit.new_range()));
        }
        if old.len().max(new.len()) < MAX_ALIGNED {
            equal.push((old.len(), new.len()));
        } else {
            let end_us = equal.last().map_or(0, |(_, last)| actual[*last].time_us);
            self.inserted.push(notice("Some rows", end_us));
        }
        let (repeated, stopped) = (pair.repeated(), pair.stopped());
        // The rows after the last equal pair, its time, and how much the faults have delayed it.
        let (mut from, mut last_us, mut delay_us) = ((0, 0), 0, 0);
        for to in equal {
            let (missing, added) = (&expected[from.0..to.0], &actual[from.1..to.1]);
            for item in added {
                let mark =
                    if repeated.contains(&item.index) { Mark::Repeated } else { Mark::Added };
                self.marks.insert(item.index, mark);
            }
            let next_us = actual.get(to.1).map_or(i64::MAX, |next| next.time_us);
            // A host that starts over has left out its next step, even if it takes that step later.
            let interrupted = expected.get(to.0).filter(|next| {
                let resumed = added.first().filter(|first| next.time_us + delay_us < first.time_us);
                missing.is_empty()
                    && resumed.is_some_and(|first| pair.is_hit(last_us, first.time_us))
            });
            for item in missing.iter().take(MAX_MISSING).chain(interrupted) {
                let time_us = (item.time_us + delay_us).min(next_us);
                let stop = stopped.get(&pattern(&item.message));
                if stop.is_none_or(|stop| item.index < stop[0].index) {
                    self.inserted.extend(pair.absent(item, time_us, Mark::Missing));
                }
            }
            if let Some(item) = expected.get(to.0) {
                (from, last_us, delay_us) = ((to.0 + 1, to.1 + 1), next_us, next_us - item.time_us);
            }
        }
        self.inserted.extend(
            stopped
                .values()
                .filter_map(|it| pair.absent(it[0], it[0].time_us, Mark::Stopped(it.len()))),
        );
    }
}

impl<'a> Pair<'a> {
    /// The indices of the rows that repeat one of the last before a fault, and are less frequent
    /// without faults.
    fn repeated(self) -> FxHashSet<usize> {
        let [expected, actual] = [self.expected, self.actual]
            .map(|items| tally(items.iter().map(|it| it.message.clone())));
        let is_extra = |item: &&Item| expected.get(&item.message) < actual.get(&item.message);
        let mut repeated = FxHashSet::default();
        for (fault_us, _) in &self.run.faults {
            let (before, after) =
                self.actual.split_at(self.actual.partition_point(|it| it.time_us <= *fault_us));
            let recent = before
                .iter()
                .rev()
                .take(MAX_REDONE)
                .filter(|it| it.time_us + RECENT_US >= *fault_us);
            let again = recent
                .filter(is_extra)
                .filter_map(|it| after.iter().find(|later| later.message == it.message));
            repeated.extend(again.map(|item| item.index));
        }
        repeated
    }

    /// For each pattern that the host stops too soon, the rows after it has stopped.
    fn stopped(self) -> BTreeMap<String, Vec<&'a Item>> {
        let [mut expected, actual] = [self.expected, self.actual].map(|items| {
            let mut groups = BTreeMap::<_, Vec<_>>::new();
            for item in items {
                groups.entry(pattern(&item.message)).or_default().push(item);
            }
            groups
        });
        expected.retain(|pattern, items| {
            let last =
                actual.get(pattern).filter(|it| it.len() < items.len()).and_then(|it| it.last());
            items.retain(|item| {
                last.is_some_and(|last| item.time_us > last.time_us)
                    && self.is_overdue(item.time_us)
            });
            // A single row may belong to a poll that has only changed its phase.
            items.len() > 1
        });
        expected
    }

    fn is_overdue(self, due_us: i64) -> bool {
        due_us + SLACK_US <= self.run.end_us
    }

    /// Whether the host was killed or paused in this period.
    fn is_hit(self, from_us: i64, to_us: i64) -> bool {
        let mut faults = self.run.faults.iter();
        faults.any(|(at, host)| (from_us..to_us).contains(at) && host.as_ref() == Some(self.host))
    }

    /// The row for an item that was due at this time. A missing reply only echoes its request.
    fn absent(self, item: &Item, time_us: i64, mark: Mark) -> Option<Row> {
        (self.is_overdue(time_us) && item.row.kind != RowKind::Reply).then(|| Row {
            time_us: Some(time_us),
            sequence: u64::MAX,
            mark: Some(mark),
            ..item.row.clone()
        })
    }
}

impl Run {
    /// Reads the rows after startup, which faults don't affect.
    fn read(rows: &mut dyn Iterator<Item = Row>, until_us: i64) -> Self {
        let mut run = Self::default();
        let timed = rows.enumerate().filter_map(|(index, row)| Some((index, row.time_us?, row)));
        for (count, (index, time_us, mut row)) in timed.filter(|it| it.1 >= 0).enumerate() {
            run.is_cut = count == MAX_ROWS || time_us > until_us || row.kind == RowKind::Notice;
            if run.is_cut {
                break;
            }
            run.end_us = time_us;
            run.faults.extend((row.kind == RowKind::Fault).then(|| (time_us, row.host.clone())));
            let message = match (row.kind, &row.peer) {
                (RowKind::Log, _) => log_text::message(&row.text).0,
                (RowKind::Request | RowKind::Reply, Some(peer)) => format!("{peer} {}", row.text),
                _ => continue,
            };
            let Some(host) = row.host.clone() else { continue };
            let message = shorten(&message, MAX_CHARS).into_owned();
            row.text = shorten(&row.text, MAX_CHARS).into_owned();
            run.variables.extend(words(&message).filter(|it| is_variable(it)).map(str::to_owned));
            let id = (host, row.kind, row.peer.clone().filter(|_| row.kind == RowKind::Reply));
            run.streams.entry(id).or_default().push(Item { index, time_us, row, message });
        }
        run
    }
}

/// A date, a decimal number and a UUID are each one word.
fn words(text: &str) -> impl Iterator<Item = &str> {
    text.split(|it: char| !it.is_alphanumeric() && !"-.:".contains(it)).filter(|it| !it.is_empty())
}

fn tally(keys: impl Iterator<Item = String>) -> FxHashMap<String, usize> {
    let mut counts = FxHashMap::default();
    keys.for_each(|key| *counts.entry(key).or_default() += 1);
    counts
}

fn notice(subject: &str, time_us: i64) -> Row {
    let text = format!("{subject} are compared only until {:.3} s.", time_us as f64 / 1e6);
    Row { time_us: Some(time_us), ..Row::new(RowKind::Notice, None, text) }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// One log line per second. `KILL` is a fault, and an empty text lets a second pass.
    fn rows(texts: &str) -> impl Iterator<Item = Row> {
        (0..).zip(texts.split(',')).map(|(second, text)| {
            let kind = match text {
                "KILL" => RowKind::Fault,
                "" => RowKind::Recovery,
                _ => RowKind::Log,
            };
            Row {
                time_us: Some(second * 1_000_000),
                ..Row::new(kind, Some("a".into()), text.into())
            }
        })
    }

    fn marks(calm: &str, faulty: &str) -> Vec<String> {
        let rows = Differences::between(&mut rows(faulty), &mut rows(calm)).apply(rows(faulty));
        rows.filter_map(|row| Some(format!("{} {}", row.mark?.name(), row.text))).collect()
    }

    #[test]
    fn a_kill_between_two_steps_omits_one_and_repeats_the_other() {
        let marks = marks(
            "pay,done 1,pay,done 2,pay,done 3",
            "pay,done 1,pay,KILL,hello,pay,done 2,pay,done 3",
        );
        assert_eq!(marks, ["missing done 2", "added hello", "repeated pay"]);
    }

    #[test]
    fn delays_timestamps_and_the_number_of_polls_are_no_differences() {
        let [many, few] = [20, 15].map(|count| "poll,".repeat(count));
        let (calm, faulty) =
            (format!("job 1 at 3.5,{many}end"), format!("KILL,,,,,job 1 at 8.5,{few}end"));
        assert_eq!(marks(&calm, &faulty), [""; 0]);
    }

    #[test]
    fn a_poll_has_stopped_only_if_the_run_continues_without_it() {
        assert_eq!(marks(&"poll,".repeat(20), "poll,poll,KILL,,,,"), ["stopped poll"]);
        assert_eq!(marks(&"poll,".repeat(20), "poll,KILL,poll,poll"), [""; 0]);
    }

    #[test]
    fn a_long_comparison_says_where_it_ends() {
        let long = "poll,".repeat(MAX_ROWS + 1);
        let differences = Differences::between(&mut rows(&long), &mut rows(&long));
        let inserted: Vec<_> = differences.inserted.iter().map(|row| &row.text).collect();
        assert_eq!(inserted, ["The runs are compared only until 49999.000 s."]);
    }
}
