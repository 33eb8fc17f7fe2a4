//! What differs between runs without faults, and so says nothing about a fault.
//!
//! | noise | the run that shows it |
//! |---|---|
//! | a time | It moves with the clock, in a run that begins later. |
//! | a random value | It differs under another seed. |
//! | a number from a sequence | A second execution writes another one, where both began alike. |
//! | a heartbeat, a scheduled job | The service writes it while it idles. |
//! | pending work | It is written after the operation begins, even without that operation. |
//!
//! A value that follows from the test's random input, such as a total, is compared exactly. It is
//! treated as random if the test sends other bytes under the fault, or if the test's host also
//! serves requests.

mod idle;

use std::collections::{BTreeMap, BTreeSet};
use std::ops::{Range, RangeInclusive};
use std::time::Duration;

use jiff::SignedDuration;

pub(crate) use self::idle::IdleTable;
use self::idle::Idling;
use crate::Difference;
use crate::patterns::{parts, pattern_of_field};
use crate::reading::{Data, Sides};
use crate::records::{FieldMap, ORDER, Record};
use crate::values::{Clock, SECOND, TimeFormat, signed};

/// A shorter word may recur by chance.
const MIN_TOKEN_CHARS: usize = 5;
/// Any two small numbers may differ by about a minute, so they prove nothing about the clock.
const MIN_COUNTED_TIME: SignedDuration = SignedDuration::from_secs(100_000_000);
/// Under another seed, a write may happen this much earlier or later.
const MAX_JITTER: SignedDuration = SignedDuration::from_secs(5);

/// What the runs without faults have shown so far. By default, nothing is noise.
#[derive(Debug, Default)]
pub struct Noise {
    /// The words of keys that depend on the seed.
    pub random_words: BTreeSet<String>,
    pub(crate) times: FieldMap<TimeFormat>,
    pub(crate) generated: FieldMap<Source>,
    /// The words that are too random to occur twice by chance, such as the parts of a UUID.
    pub(crate) tokens: BTreeSet<String>,
    /// The words that the data after the fault has under two seeds.
    pub(crate) fixed_words: BTreeSet<String>,
    /// For each field that refers to earlier records by number, the numbers of those records.
    pub(crate) referents: FieldMap<BTreeSet<String>>,
    /// The fields that vary only with the test's input.
    inputs: FieldMap<()>,
    pub(crate) idling: Idling,
    /// The fields that earlier requests write only after the operation has begun.
    pub(crate) pending: FieldMap<()>,
    /// The data at that moment.
    pub(crate) start: Option<Data>,
    /// Whether a store could not be read then, so that any field may be pending.
    pub(crate) has_unknown_start: bool,
    pub(crate) request: Option<Request>,
}

/// The time that the operation's request has taken, with the fault or without it. That limits the
/// delay of whatever is written before its end.
#[derive(Debug)]
pub(crate) struct Request {
    pub(crate) duration: Duration,
    /// Since the start of the run.
    pub(crate) end: Duration,
    /// The times that are stored by then. `None` stands for all, until they are learned.
    pub(crate) times: Option<BTreeSet<SignedDuration>>,
}

/// Where a generated value comes from.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Source {
    Random,
    Sequence,
}

impl Noise {
    /// No noise yet, for a request that runs in this period since the start of the run.
    pub fn of_request(period: Range<Duration>) -> Self {
        let duration = period.end.saturating_sub(period.start);
        Self {
            request: Some(Request { duration, end: period.end, times: None }),
            ..Self::default()
        }
    }

    /// Whether a difference is in a field that stores times.
    pub fn is_in_time(&self, difference: &Difference) -> bool {
        let mut fields = self.times.of_table(&difference.table);
        fields.any(|(field, _)| Some(pattern_of_field(field)) == difference.field)
    }

    /// Compares the data at the end of the request with and without the fault, if both can be read.
    /// A time that is not there yet is a worker's, which may have any delay.
    pub fn learn_from_end_of_request(&mut self, readings: Option<[&Data; 2]>) {
        let tables = readings.map(|[actual, usual]| actual.since(usual, &self.random_words));
        let sides = tables.iter().flat_map(BTreeMap::values);
        let records = sides.flat_map(|sides| sides.new.iter().chain(&sides.old));
        let times =
            records.flat_map(|it| it.fields.keys().filter_map(|field| self.time(it, field)));
        let times = times.collect();
        if let Some(request) = &mut self.request {
            request.times = Some(times);
        }
    }

    /// Compares the data at the same request of the test, under two seeds and two clocks. Learns
    /// only the names of the tables, and which fields are times.
    pub fn learn_from_clock(&mut self, own: &Data, later: &Data) {
        let tables = own.since(later, &BTreeSet::new());
        for (data, is_own) in [(later, true), (own, false)] {
            let vocabulary = BTreeSet::from_iter(data.words());
            let unique = tables.values().flat_map(|it| if is_own { &it.new } else { &it.old });
            let words = unique.flat_map(|record| parts(&record.table));
            self.random_words
                .extend(words.filter(|it| !vocabulary.contains(it)).map(str::to_owned));
        }

        for ((_, table), sides) in own.since(later, &self.random_words) {
            for (field, values) in unique_values(&sides.new, &sides.old) {
                let moves =
                    |it: &TimeFormat| moves_with_clock(*it, &values, own.clock, later.clock);
                if let Some(format) = TimeFormat::ALL.into_iter().find(moves) {
                    self.times.insert(&table, field, format);
                }
            }
        }
    }

    /// Learns the random values from the same two readings.
    pub fn learn_from_seed(&mut self, own: &Data, other: &Data) {
        self.generated = FieldMap::default();
        for (table, field) in self.fields_of_seed(own, other) {
            self.generated.insert(&table, &field, Source::Random);
        }

        // A time or a counter keeps its first digits under another seed.
        let stems = BTreeSet::from_iter(other.words().filter_map(stem));
        let tokens = own.words().filter(|word| stem(word).is_some_and(|it| !stems.contains(&it)));
        self.tokens = tokens.map(str::to_owned).collect();
    }

    /// Compares the data after the fault under two seeds. What both have is no new token.
    pub fn learn_from_fault(&mut self, actual: &Data, other: &Data) {
        let [own, others] = [actual, other].map(|data| BTreeSet::from_iter(data.words()));
        self.fixed_words = own.intersection(&others).map(|word| (*word).to_owned()).collect();
    }

    /// Compares the data again, with another seed and clock only for the servers. What is equal
    /// now follows from the test's input, such as a total of random prices.
    pub fn learn_from_servers(&mut self, own: &Data, other: &Data) {
        let of_any_host = std::mem::take(&mut self.generated);
        for (table, field) in self.fields_of_seed(own, other) {
            self.generated.insert(&table, &field, Source::Random);
        }
        for (table, field) in of_any_host.names() {
            if !self.generated.contains(table, field) {
                self.inputs.insert(table, field, ());
            }
        }
    }

    fn fields_of_seed(&self, own: &Data, other: &Data) -> Vec<(String, String)> {
        // A time that has not moved exactly with the clock has a random part; see
        // `a_time_may_have_jitter_or_be_rounded`.
        let shift = other.clock.start() - own.clock.start();
        let leeway = SECOND + signed(own.clock.elapsed.abs_diff(other.clock.elapsed));
        let offsets = shift - leeway..=shift + leeway;
        let mut fields = Vec::new();
        for ((_, table), sides) in own.since(other, &self.random_words) {
            let mut varying = self.varying_fields(&sides.new, &sides.old, &offsets);
            if self.is_shuffled(&sides, &varying) {
                varying.insert(ORDER.to_owned());
            }
            fields.extend(varying.into_iter().map(|field| (table.clone(), field)));
        }
        fields
    }

    /// Whether two readings have the same elements in another order, apart from `varying` fields.
    fn is_shuffled(&self, sides: &Sides, varying: &BTreeSet<String>) -> bool {
        let fixed = |record: &Record| {
            let mut fields = record.fields.clone();
            fields.retain(|name, _| !varying.contains(name) && !self.is_time(record, name));
            fields
        };
        let [new, old] = [&sides.new_lists, &sides.old_lists].map(|lists| {
            BTreeSet::from_iter(lists.iter().map(|list| Vec::from_iter(list.iter().map(fixed))))
        });
        new != old && new.iter().flatten().count() == old.iter().flatten().count()
    }

    /// Compares what an operation writes in two executions of the test. The second gets other
    /// numbers from each sequence. A counter also continues, but then differs before the operation.
    pub fn learn_from_repetition(&mut self, first: [&Data; 2], second: [&Data; 2]) {
        let [own, mut other] =
            [first, second].map(|[before, after]| after.since(before, &self.random_words));
        let delay = signed(first[1].clock.elapsed.max(second[1].clock.elapsed));
        let offsets = &(-delay..=delay);
        let numberings = self.numberings(first, second[0]);
        let schema = second[1].schema(&self.random_words);
        for (table, own) in own {
            let Some(mut other) = other.remove(&table) else { continue };
            // A worker may still be busy with the records of the first execution.
            if own.old.is_empty() {
                other.take_versions(&schema);
            }
            if other.old.is_empty() != own.old.is_empty() {
                continue;
            }
            let (_, table) = table;
            let before = self.varying_fields(&own.old, &other.old, offsets);
            let varying = &self.varying_fields(&own.new, &other.new, offsets) - &before;
            let updates = varying.iter().map(|field| (field.as_str(), field.as_str()));
            for (field, other_field) in updates.chain(varying_elements(&own, &other)) {
                let values = values_of(&own.new, field);
                let others = values_of(&other.new, other_field);
                // The backlog of the first execution may leave another status in the second; see
                // `the_late_progress_of_a_job_is_no_noise`.
                let has_digit = values.iter().any(|it| it.contains(|it: char| it.is_ascii_digit()));
                let is_known =
                    self.inputs.contains(&table, field) || self.generated.contains(&table, field);
                if !has_digit || is_known {
                    continue;
                }
                self.generated.insert(&table, field, Source::Sequence);
                let is_target = |[old, new]: &&[BTreeSet<String>; 2]| {
                    values.iter().any(|it| old.contains(*it))
                        && others.iter().any(|it| new.contains(*it))
                };
                let targets = numberings.iter().filter(is_target);
                self.referents.insert(
                    &table,
                    field,
                    targets.flat_map(|it| it[0].clone()).collect(),
                );
            }
        }
    }

    /// For each field that never repeats a value: the values that it has both before and after an
    /// operation, and the further ones in a later reading. A scheduled job takes the operation's
    /// numbers if that is left out.
    fn numberings(&self, first: [&Data; 2], later: &Data) -> Vec<[BTreeSet<String>; 2]> {
        let mut all = Vec::new();
        for ((_, table), Sides { new, .. }) in later.since(first[0], &self.random_words) {
            let fields = BTreeSet::from_iter(new.iter().flat_map(|record| record.fields.keys()));
            let [before, after] = first.map(|data| data.records_of(&table, &self.random_words));
            for field in fields {
                let [before, after, new] = [&before, &after, &new].map(|it| values_of(it, field));
                if before.is_disjoint(&new) {
                    let values = [&before & &after, new];
                    all.push(values.map(|it| it.into_iter().map(str::to_owned).collect()));
                }
            }
        }
        all
    }

    /// Compares two readings of a service that has had no request between them.
    pub fn learn_from_idling(&mut self, earlier: &Data, later: &Data) {
        let tables = later.since(earlier, &self.random_words).into_values();
        let schema = later.schema(&self.random_words);
        let duration = later.clock.elapsed.saturating_sub(earlier.clock.elapsed);
        let is_varying = |record: &Record, field: &str| {
            self.is_time(record, field) || self.generated.contains(&record.table, field)
        };
        self.idling = Idling::new(tables, &schema, duration, &is_varying);
    }

    /// Compares the data when an operation begins with what becomes of it without that operation.
    pub fn learn_from_pending_work(&mut self, at_start: Option<&Data>, later: &Data) {
        self.start = at_start.filter(|it| it.stores.len() >= later.stores.len()).cloned();
        self.has_unknown_start = self.start.is_none();
        let Some(at_start) = at_start else { return };
        let schema = later.schema(&self.random_words);
        for ((_, table), mut sides) in later.since(at_start, &self.random_words) {
            for (new, old) in sides.take_versions(&schema) {
                new.differing_fields(&old).for_each(|it| self.pending.insert(&table, it, ()));
            }
            let added = sides.new.iter().flat_map(|record| record.fields.keys());
            added.for_each(|field| self.pending.insert(&table, field, ()));
            if !sides.new_lists.is_empty() {
                self.pending.insert(&table, ORDER, ());
            }
        }
    }

    pub fn has_generated_fields(&self) -> bool {
        !self.generated.is_empty()
    }

    pub fn has_pending_work(&self) -> bool {
        !self.pending.is_empty()
    }

    pub(crate) fn time_format(&self, record: &Record, field: &str) -> Option<TimeFormat> {
        self.times.get(&record.table, field).copied()
    }

    /// The value of a field, if it is a time.
    pub(crate) fn time(&self, record: &Record, field: &str) -> Option<SignedDuration> {
        self.time_format(record, field)?.read(record.get(field))
    }

    pub(crate) fn is_time(&self, record: &Record, field: &str) -> bool {
        self.time(record, field).is_some()
    }

    /// The fields that have other values in the second list of a table's records than in the first.
    /// A time may be later there by one of the `offsets`.
    fn varying_fields(
        &self,
        one: &[Record],
        other: &[Record],
        offsets: &RangeInclusive<SignedDuration>,
    ) -> BTreeSet<String> {
        let (Some(first), [_, ..]) = (one.first(), other) else { return BTreeSet::new() };
        let mut fields = unique_values(one, other);
        fields.retain(|field, [own, _]| {
            let Some(format) = self.time_format(first, field) else { return !own.is_empty() };
            let others = values_of(other, field).into_iter().filter_map(|it| format.read(it));
            let others = BTreeSet::from_iter(others);
            let is_near = |time| {
                others.range(time + *offsets.start()..=time + *offsets.end()).next().is_some()
            };
            !own.iter().all(|value| format.read(value).is_some_and(is_near))
        });
        fields.into_keys().map(str::to_owned).collect()
    }
}

fn values_of<'a>(records: &'a [Record], field: &str) -> BTreeSet<&'a str> {
    records.iter().map(|record| record.get(field)).collect()
}

/// The elements that two executions append to the same array, if they have different values; see
/// `a_sequence_is_also_noise_in_an_array`.
fn varying_elements<'a>(one: &'a Sides, other: &'a Sides) -> Vec<(&'a str, &'a str)> {
    let [own, others] = [one, other].map(|Sides { new, old, .. }| {
        let is_appended = |it: &&String| old.iter().all(|record| !record.fields.contains_key(*it));
        let fields = new.iter().filter(|_| !old.is_empty()).flat_map(|it| it.fields.keys());
        fields.filter(is_appended).map(String::as_str)
    });
    let is_counterpart = |(own, its): &(&str, &str)| {
        pattern_of_field(own) == pattern_of_field(its)
            && values_of(&one.new, own).is_disjoint(&values_of(&other.new, its))
    };
    own.zip(others).filter(is_counterpart).collect()
}

/// For each field, the values that only the first records have, and those of only the second.
fn unique_values<'a>(
    one: &'a [Record],
    other: &'a [Record],
) -> BTreeMap<&'a str, [BTreeSet<&'a str>; 2]> {
    let fields = BTreeSet::from_iter(one.iter().chain(other).flat_map(|it| it.fields.keys()));
    let unique = |field: &'a String| {
        let [own, others] = [one, other].map(|records| values_of(records, field));
        (field.as_str(), [&own - &others, &others - &own])
    };
    fields.into_iter().map(unique).collect()
}

/// Whether a value of one run is about as much later in another as that run's clock. A large
/// number may also move by a random amount, so it has less leeway than a timestamp.
fn moves_with_clock(
    format: TimeFormat,
    [values, later_values]: &[BTreeSet<&str>; 2],
    own: Clock,
    later: Clock,
) -> bool {
    let shift = later.start() - own.start();
    let (leeway, earliest) = match format {
        TimeFormat::Text => (signed(own.elapsed), SignedDuration::MIN),
        TimeFormat::Count(_) => {
            (MAX_JITTER + signed(own.elapsed.abs_diff(later.elapsed)), MIN_COUNTED_TIME)
        }
    };
    let later_times = BTreeSet::from_iter(later_values.iter().filter_map(|it| format.read(it)));
    let mut times = values.iter().filter_map(|it| format.read(it)).filter(|it| *it >= earliest);
    times.any(|it| later_times.range(it + shift - leeway..=it + shift + leeway).next().is_some())
}

/// The length and the first half of a word, if it is long enough for a token.
fn stem(word: &str) -> Option<(usize, &[u8])> {
    (word.len() >= MIN_TOKEN_CHARS).then(|| (word.len(), &word.as_bytes()[..word.len() / 2]))
}
