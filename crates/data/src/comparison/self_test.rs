//! Tests the comparison of one table on the wrong data that its operation could leave: with one
//! change missing, or applied twice.

use super::rules::Rules;
use super::table::{self, Mismatch};
use crate::noise::Source;
use crate::reading::Sides;
use crate::records::{ORDER, Record};
use crate::values::{is_blank, number};
use crate::{IgnoredData, SelfTest, Variation};

pub(super) fn add(rules: &Rules<'_>, result: &mut SelfTest) {
    let change = rules.change;
    let surplus = |record: &Record| Sides { new: vec![record.clone()], ..Sides::default() };
    let lacking = |record: &Record| Sides { old: vec![record.clone()], ..Sides::default() };
    let with = |record: &Record, field: &str, value: &str| {
        let mut sides = Sides { old: vec![record.clone()], ..surplus(record) };
        sides.new[0].set(field, value);
        sides
    };

    for record in &change.added {
        // The first increment of a counter adds its record.
        let fields = record.fields.keys();
        let doubled = fields.filter_map(|it| Some(with(record, it, &twice(rules, record, it)?)));
        let repeated = doubled.chain([surplus(record)]);
        test(rules, record.table.clone(), lacking(record), repeated, result);
    }
    // If a job's records have the same kind, the operation's own may be any of them; see
    // `a_job_that_numbers_the_same_records_makes_them_unseen`.
    if rules.idle.is_some_and(|idle| change.added.iter().any(|record| idle.adds(record))) {
        result
            .unseen
            .insert(IgnoredData { name: rules.table.to_owned(), variation: Variation::Idle });
    }
    for record in &change.removed {
        test(rules, record.table.clone(), surplus(record), [], result);
    }
    for (later, earlier) in &change.earlier {
        for field in later.differing_fields(earlier).filter(|it| !is_drift(rules, later, it)) {
            let missing = with(later, field, earlier.get(field));
            let repeated = twice(rules, later, field).map(|value| with(later, field, &value));
            test(rules, later.name_of(field), missing, repeated, result);
        }
    }
    for reordering in &change.reorderings {
        let ordered = |list: &Vec<Record>| Sides {
            new_lists: vec![list.clone()],
            old_lists: vec![reordering.after.clone()],
            ..Sides::default()
        };
        let (missing, repeated) = (ordered(&reordering.before), ordered(&reordering.twice));
        test(rules, reordering.after[0].name_of(ORDER), missing, [repeated], result);
    }
}

/// Tests the change with this name.
fn test(
    rules: &Rules<'_>,
    name: String,
    missing: Sides,
    repeated: impl IntoIterator<Item = Sides>,
    result: &mut SelfTest,
) {
    let mut is_seen = |sides| {
        let mut mismatch = Mismatch::default();
        table::compare(rules, sides, &mut mismatch);
        if mismatch.differences.is_empty() {
            result.unseen.extend(mismatch.ignored);
        }
        !mismatch.differences.is_empty()
    };
    let sees_missing = is_seen(missing);
    repeated.into_iter().for_each(|sides| _ = is_seen(sides));
    result.sees_any |= sees_missing;
    result.changes.insert(name);
}

/// The value of a field after a second step like the operation's. `None` if the operation assigns
/// the value, so that its repetition changes nothing.
fn twice(rules: &Rules<'_>, record: &Record, field: &str) -> Option<String> {
    let noise = rules.context.noise;
    if let Some(time) = noise.time(record, field) {
        return noise.time_format(record, field)?.write(time + rules.extension(record, field)?);
    }
    let value = number(record.get(field))?;
    let before = match rules.change.earlier.get(record) {
        Some(earlier) => number(earlier.get(field)).unwrap_or_default(),
        None if is_blank(record.get(field)) => return None,
        None => Default::default(),
    };
    (rules.source(field) != Some(Source::Sequence)).then(|| (value.double() - before).to_string())
}

/// Whether the readings before and after the operation differ only because it has shifted the
/// writes of other work; see `a_heartbeat_is_no_change_of_the_operation`.
fn is_drift(rules: &Rules<'_>, record: &Record, field: &str) -> bool {
    let is_varying = rules.context.noise.is_time(record, field) || rules.source(field).is_some();
    is_varying && (rules.drift(record, field).is_some() || rules.is_idle_record(record))
        || rules.is_shifted(record, field)
}
