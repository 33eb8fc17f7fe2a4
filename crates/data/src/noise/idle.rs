//! What a service writes without any request: heartbeats, and the records of scheduled jobs.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use bigdecimal::BigDecimal;

use crate::reading::Sides;
use crate::records::Record;
use crate::schema::Schema;
use crate::values::number;

/// A job that writes more kinds of records than this in one table may write any of its records.
const MAX_KINDS: usize = 64;

/// Whether a field of a record is a time or a generated value.
type IsVarying<'a> = &'a dyn Fn(&Record, &str) -> bool;
type Fields = BTreeMap<String, String>;

#[derive(Debug, Default)]
pub(crate) struct Idling {
    tables: BTreeMap<String, IdleTable>,
    /// For how long the service was observed.
    duration: Duration,
}

/// What an idle service does to one table.
#[derive(Debug, Default)]
pub(crate) struct IdleTable {
    pub(crate) updates: Vec<Update>,
    /// The records that it has added.
    pub(crate) added: Vec<Record>,
    /// What each kind of those records has in common.
    kinds: Vec<Fields>,
    /// Whether it changes the order of a list, and nothing else.
    pub(crate) is_reordered: bool,
}

/// A record that an idle service updates.
#[derive(Debug)]
pub(crate) struct Update {
    /// The fields that it leaves alone.
    pub(crate) like: Fields,
    /// How far each of the others has moved. That is zero unless it is a number.
    pub(crate) drifts: BTreeMap<String, BigDecimal>,
}

impl Idling {
    pub(super) fn new(
        changes: impl Iterator<Item = Sides>,
        schema: &Schema,
        duration: Duration,
        is_varying: IsVarying<'_>,
    ) -> Self {
        let mut tables = BTreeMap::<String, IdleTable>::new();
        for mut sides in changes {
            let mut records = sides.new.iter().chain(sides.new_lists.iter().flatten());
            let Some(first) = records.next() else { continue };
            let table = tables.entry(first.table.clone()).or_default();
            table.is_reordered |= sides.new.is_empty() && sides.old.is_empty();
            // See `a_record_that_replaces_an_expired_one_is_no_heartbeat`.
            let versions = sides.take_pairs_by(|it| schema.key_of(it), |_, _| true).into_iter();
            table.updates.extend(versions.filter_map(|it| Update::new(&it.0, it.1, is_varying)));
            table.added.append(&mut sides.new);
        }
        for table in tables.values_mut() {
            table.kinds = kinds(&table.added, is_varying);
            if table.updates.len() > MAX_KINDS {
                table.updates = Vec::from_iter(table.updates.drain(..).reduce(Update::merge));
            }
        }
        Self { tables, duration }
    }

    pub(crate) fn table(&self, name: &str) -> Option<&IdleTable> {
        self.tables.get(name)
    }

    /// How many times the observed writes can happen in a run of this length, at least once.
    pub(crate) fn periods_in(&self, elapsed: Duration) -> u32 {
        elapsed.div_duration_f64(self.duration.max(Duration::from_secs(1))).ceil().max(1.0) as u32
    }
}

impl IdleTable {
    /// Whether an idle service adds such records.
    pub(crate) fn adds(&self, record: &Record) -> bool {
        self.kinds.iter().any(|kind| kind.iter().all(|(name, value)| record.get(name) == value))
    }
}

impl Update {
    /// `None` if a word changes, such as a status. That is the progress of a slow job; see
    /// `the_late_progress_of_a_job_is_no_noise`.
    fn new(new: &Record, old: Record, is_varying: IsVarying<'_>) -> Option<Self> {
        let mut drifts = BTreeMap::new();
        for field in new.differing_fields(&old) {
            let drift = match number(new.get(field)) {
                Some(value) => (value - number(old.get(field)).unwrap_or_default()).abs(),
                None if is_varying(new, field) => BigDecimal::default(),
                None => return None,
            };
            drifts.insert(field.to_owned(), drift);
        }
        let mut like = old.fields;
        like.retain(|name, _| !drifts.contains_key(name));
        Some(Self { like, drifts })
    }

    fn merge(mut self, other: Self) -> Self {
        self.like.retain(|name, value| other.like.get(name) == Some(value));
        for (field, drift) in other.drifts {
            let known = self.drifts.entry(field).or_default();
            *known = drift.max(known.clone());
        }
        self
    }
}

/// Records are of one kind if they have the same words. A number is part of their kind only if
/// several of them have it, since it may count the runs of their job.
fn kinds(records: &[Record], is_varying: IsVarying<'_>) -> Vec<Fields> {
    let mut groups = BTreeMap::<Fields, Vec<Fields>>::new();
    for record in records {
        let mut fields = record.fields.clone();
        fields.retain(|name, _| !is_varying(record, name));
        let mut words = fields.clone();
        words.retain(|_, value| number(value).is_none());
        groups.entry(words).or_default().push(fields);
    }
    let kind = |(words, group): (Fields, Vec<Fields>)| match group.len() {
        1 => words,
        _ => common(group),
    };
    let kinds = BTreeSet::from_iter(groups.into_iter().map(kind));
    if kinds.len() > MAX_KINDS { vec![common(kinds)] } else { Vec::from_iter(kinds) }
}

fn common(all: impl IntoIterator<Item = Fields>) -> Fields {
    let intersect = |mut common: Fields, next: Fields| {
        common.retain(|name, value| next.get(name) == Some(value));
        common
    };
    all.into_iter().reduce(intersect).unwrap_or_default()
}
