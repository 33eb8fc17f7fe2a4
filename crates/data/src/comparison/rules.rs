//! When a value may differ from the usual one, and otherwise how it deviates. Each rule names the
//! test that needs it.

use std::collections::{BTreeMap, BTreeSet};

use bigdecimal::BigDecimal;
use jiff::SignedDuration;

use super::change::Change;
use crate::noise::{IdleTable, Noise, Request, Source};
use crate::patterns::parts;
use crate::records::{FieldMap, Record};
use crate::schema::Schema;
use crate::values::{self, Clock, SECOND, number, signed};
use crate::{Deviation, Variation};

const MINUTE: SignedDuration = SignedDuration::from_mins(1);
/// A delay may happen to equal a shorter step, if times are in whole seconds.
const MIN_EXTENSION: SignedDuration = SignedDuration::from_secs(30);

/// The two readings without the fault.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Moment {
    Before,
    After,
}

/// What all tables of one comparison share.
pub(super) struct Context<'a> {
    pub(super) moment: Moment,
    pub(super) clock: Clock,
    pub(super) noise: &'a Noise,
    pub(super) schema: &'a Schema,
    /// The tokens that are older than the operation.
    pub(super) old_tokens: &'a BTreeSet<&'a str>,
    /// Those that no renaming may change, because they still exist.
    pub(super) constants: &'a BTreeSet<&'a str>,
    /// For each foreign key, the keys that are older than the operation.
    pub(super) referents: &'a FieldMap<BTreeSet<String>>,
    /// For each field that seems to have a sequence, its highest number before the operation.
    pub(super) last_numbers: &'a FieldMap<BigDecimal>,
}

/// The rules for one table.
pub(super) struct Rules<'a> {
    pub(super) context: &'a Context<'a>,
    pub(super) table: &'a str,
    pub(super) change: &'a Change,
    pub(super) idle: Option<&'a IdleTable>,
    /// The kinds of records that the operation adds or removes, if an idle service adds others.
    own_records: BTreeSet<StableFields>,
}

/// What two records must share to differ only in their noise.
pub(super) type StableFields = BTreeMap<String, String>;

impl<'a> Rules<'a> {
    pub(super) fn new(context: &'a Context<'a>, table: &'a str, change: &'a Change) -> Self {
        let idle = context.noise.idling.table(table);
        let mut rules = Self { context, table, change, idle, own_records: BTreeSet::new() };
        if let Some(idle) = idle.filter(|idle| !idle.added.is_empty()) {
            let own = change.added.iter().chain(&change.removed);
            let own = BTreeSet::from_iter(own.map(|record| rules.kind_of(record)));
            let others = idle.added.iter().map(|record| rules.kind_of(record)).collect();
            rules.own_records = &own - &others;
        }
        rules
    }

    pub(super) fn stable_fields(&self, record: &Record) -> StableFields {
        self.without_noise(record, self.context.constants)
    }

    /// Like `stable_fields`, but the same for any data after a fault, and so for the self-test.
    fn kind_of(&self, record: &Record) -> StableFields {
        self.without_noise(record, self.context.old_tokens)
    }

    fn without_noise(&self, record: &Record, kept_tokens: &BTreeSet<&str>) -> StableFields {
        let stable = |(field, value): (&String, &String)| {
            let is_noise = values::is_blank(value)
                || self.context.noise.is_time(record, field)
                || self.drift(record, field).is_some()
                || self.is_of_new_heartbeat(record, field);
            let value = match self.source(field) {
                _ if is_noise => return None,
                Some(_) => {
                    Vec::from_iter(parts(value).filter(|it| kept_tokens.contains(it))).join(" ")
                }
                None => value.clone(),
            };
            (!value.is_empty()).then(|| (field.clone(), value))
        };
        record.fields.iter().filter_map(stable).collect()
    }

    /// Why a field may differ without a fault, if it may.
    pub(super) fn variation(
        &self,
        actual: &Record,
        expected: &Record,
        field: &str,
    ) -> Option<Variation> {
        if let Some(variation) = self.variation_of_time(actual, expected, field) {
            Some(variation)
        } else if let Some(drift) = self.drift(expected, field) {
            self.is_within_drift(actual, expected, field, &drift).then_some(Variation::Idle)
        } else if self.is_of_new_heartbeat(expected, field) {
            Some(Variation::Idle)
        } else if self.is_shifted(expected, field)
            && self.deviation(actual, expected, field) == Deviation::Missing
        {
            Some(Variation::Pending)
        } else {
            self.is_renamed(actual, expected, field)
                .then(|| self.renaming(actual, expected, field))?
        }
    }

    /// What another value of a generated field is. `None` if a constant has replaced a token; see
    /// `a_constant_is_no_new_token` and `another_value_without_a_token_is_not_called_compared`.
    fn renaming(&self, actual: &Record, expected: &Record, field: &str) -> Option<Variation> {
        let Noise { tokens, fixed_words, .. } = self.context.noise;
        if self.has_declared_sequence(field) {
            Some(Variation::Generated)
        } else if self.source(field) == Some(Source::Sequence) {
            // See `a_running_total_does_not_pass_for_a_sequence`.
            (!self.has_gone_back(actual, expected, field)).then_some(Variation::Opaque)
        } else if parts(expected.get(field)).any(|word| tokens.contains(word)) {
            let is_new = parts(actual.get(field)).any(|word| !fixed_words.contains(word));
            is_new.then_some(Variation::Generated)
        } else {
            Some(Variation::Opaque)
        }
    }

    /// How a field deviates from the data after the operation.
    pub(super) fn deviation(&self, actual: &Record, expected: &Record, field: &str) -> Deviation {
        let noise = self.context.noise;
        let (value, usual) = (actual.get(field), expected.get(field));
        let before = self.change.earlier.get(expected).map(|record| record.get(field));
        if before == Some(value) {
            return Deviation::Missing;
        }
        let source = self.source(field);
        let is_repeated = match noise.time(actual, field).zip(noise.time(expected, field)) {
            Some((time, usual)) => self.is_extended_again(expected, field, time, usual),
            // The second number of a sequence is twice its first; see
            // `a_sequence_is_noise_and_a_counter_is_not`.
            None => source != Some(Source::Sequence) && values::is_multiple(value, usual, before),
        };
        if is_repeated { Deviation::Repeated } else { Deviation::Other }
    }

    /// Where the values of a field come from, if they are generated.
    pub(super) fn source(&self, field: &str) -> Option<Source> {
        let learned = self.context.noise.generated.get(self.table, field).copied();
        self.has_declared_sequence(field).then_some(Source::Sequence).or(learned)
    }

    fn has_declared_sequence(&self, field: &str) -> bool {
        let Schema { sequences, references, .. } = self.context.schema;
        sequences.contains(self.table, field) || references.contains(self.table, field)
    }

    /// Whether a number is usually higher than all earlier ones of its field, and now is not.
    fn has_gone_back(&self, actual: &Record, expected: &Record, field: &str) -> bool {
        let Some(last) = self.context.last_numbers.get(self.table, field) else { return false };
        let is_higher = |record: &Record| number(record.get(field)).map(|it| it > *last);
        (is_higher(actual), is_higher(expected)) == (Some(false), Some(true))
    }

    /// Whether an idle service adds such records, and the operation does not; see
    /// `a_scheduled_job_hides_no_record_of_the_operation`.
    pub(super) fn is_idle_record(&self, record: &Record) -> bool {
        self.idle.is_some_and(|idle| idle.adds(record))
            && !self.own_records.contains(&self.kind_of(record))
    }

    /// How many times the idle service's observed writes may have happened.
    pub(super) fn idle_periods(&self) -> u32 {
        self.context.noise.idling.periods_in(self.context.clock.elapsed)
    }

    /// How far an idle service moves this field of such a record, if it updates that field.
    pub(super) fn drift(&self, record: &Record, field: &str) -> Option<BigDecimal> {
        let updates = self.idle?.updates.iter();
        let mut own = updates.filter(|it| it.drifts.contains_key(field));
        let update = own.find(|update| self.is_like(record, &update.like))?;
        Some(&update.drifts[field] * BigDecimal::from(self.idle_periods()))
    }

    /// The step by which the operation extends a deadline. `None` if it takes the time from the
    /// clock. Only a step keeps the fraction of a second.
    pub(super) fn extension(&self, expected: &Record, field: &str) -> Option<SignedDuration> {
        let Context { noise, clock, .. } = self.context;
        let usual = noise.time(expected, field)?;
        let step = usual - noise.time(self.change.earlier.get(expected)?, field)?;
        let is_exact = step >= SECOND && step.subsec_nanos() == 0 && usual.subsec_nanos() != 0;
        (!clock.is_present(usual) && (step >= MIN_EXTENSION || is_exact)).then_some(step)
    }

    /// See `a_time_may_be_late_but_not_extended_twice`.
    fn variation_of_time(
        &self,
        actual: &Record,
        expected: &Record,
        field: &str,
    ) -> Option<Variation> {
        let Context { noise, moment, .. } = self.context;
        let (time, usual) = noise.time(actual, field).zip(noise.time(expected, field))?;
        let earlier = self.change.earlier.get(expected).filter(|_| *moment == Moment::After);
        if let Some(earlier) = earlier.filter(|it| it.get(field) == actual.get(field)) {
            return self.is_refresh(earlier, expected, field).then_some(Variation::Refresh);
        }
        if !self.is_delay(time, usual) {
            return None;
        }
        let step = earlier.and_then(|it| noise.time(it, field)).map(|before| usual - before);
        match step.filter(|step| *step > SECOND && is_further_step(time - usual, *step)) {
            None => Some(Variation::Time),
            // A delay may equal the step of a refresh by chance.
            Some(_) => self.extension(expected, field).is_none().then_some(Variation::Refresh),
        }
    }

    /// See `a_request_can_delay_a_time_only_for_as_long_as_it_runs`.
    fn is_delay(&self, time: SignedDuration, usual: SignedDuration) -> bool {
        let Context { noise, clock, .. } = self.context;
        let is_of_request = |request: &&Request| {
            let is_stored = |it| request.times.as_ref().is_none_or(|times| times.contains(&it));
            let is_deadline = time.max(usual) > clock.start() + signed(request.end) + SECOND;
            is_deadline && is_stored(time) && is_stored(usual)
        };
        // See `a_time_may_have_jitter_or_be_rounded`.
        let is_rounded = [time, usual].iter().all(|it| it.as_nanos() % MINUTE.as_nanos() == 0);
        let rounding = if is_rounded && time > usual { MINUTE } else { SECOND };
        match noise.request.as_ref().filter(is_of_request) {
            Some(request) => (time - usual).abs() <= signed(request.duration) + rounding,
            None => clock.is_only_timing(time, usual),
        }
    }

    /// Whether a deadline has made the operation's step again. Without an earlier deadline, that
    /// step has begun at some time of the run.
    fn is_extended_again(
        &self,
        expected: &Record,
        field: &str,
        time: SignedDuration,
        usual: SignedDuration,
    ) -> bool {
        let (clock, surplus) = (self.context.clock, time - usual);
        let elapsed = signed(clock.elapsed);
        self.extension(expected, field).is_some_and(|step| is_further_step(surplus, step))
            || surplus > elapsed && (surplus - (usual - clock.start())).abs() <= elapsed
    }

    /// Whether an update of a time may be missing. A service may ignore the error of a write that
    /// only refreshes times; see `only_a_refresh_of_times_may_be_missing`. And in whole seconds, a
    /// slightly faster write has the earlier value.
    fn is_refresh(&self, earlier: &Record, later: &Record, field: &str) -> bool {
        let noise = self.context.noise;
        let times = |field| noise.time(earlier, field).zip(noise.time(later, field));
        let is_refreshed = |field| {
            times(field).is_some_and(|(old, new)| old < new)
                && self.extension(later, field).is_none()
        };
        later.differing_fields(earlier).all(is_refreshed)
            || times(field).is_some_and(|(old, new)| new - old == SECOND && new.subsec_nanos() == 0)
    }

    /// Both readings without the fault have had the same idle time, so their difference is the
    /// operation's own step; see `a_step_counts_in_a_field_that_also_changes_while_idle`.
    fn is_within_drift(
        &self,
        actual: &Record,
        expected: &Record,
        field: &str,
        drift: &BigDecimal,
    ) -> bool {
        let distance = |record: &Record| {
            Some((number(record.get(field))? - number(expected.get(field))?).abs())
        };
        let step = self.other_version(expected).and_then(distance);
        match step.filter(|_| !self.context.noise.is_time(expected, field)) {
            None => true,
            Some(step) if step > *drift => distance(actual).is_some_and(|it| it <= *drift),
            Some(_) => {
                self.context.moment == Moment::Before
                    || self.deviation(actual, expected, field) != Deviation::Repeated
            }
        }
    }

    /// See `a_heartbeat_that_begins_after_the_operation_may_have_any_id`.
    fn is_of_new_heartbeat(&self, record: &Record, field: &str) -> bool {
        let mut updates = self.idle.iter().flat_map(|idle| &idle.updates);
        self.is_pending(field) && updates.any(|update| self.is_like(record, &update.like))
    }

    /// Whether a record is the one with these fields, in any run.
    fn is_like(&self, record: &Record, like: &BTreeMap<String, String>) -> bool {
        like.iter().all(|(field, value)| {
            let may_be_id = || self.source(field).is_some() || number(value).is_some();
            record.get(field) == value
                || self.change.updated_fields.contains(field)
                || self.context.noise.is_time(record, field)
                || self.is_pending(field) && may_be_id()
        })
    }

    /// Whether a generated value may have become another one; see
    /// `a_generated_field_may_have_any_new_value_but_a_blank_one`.
    fn is_renamed(&self, actual: &Record, expected: &Record, field: &str) -> bool {
        let Context { noise, moment, .. } = self.context;
        let (value, usual) = (actual.get(field), expected.get(field));
        if self.source(field).is_none()
            || values::is_blank(value) != values::is_blank(usual)
            || !self.constants_in(value).eq(self.constants_in(usual))
            || self.refers_to_old_record(field, value)
        {
            return false;
        }

        let is_written = match self.other_version(expected) {
            Some(other) => other.get(field) != usual,
            None => self.change.added.contains(expected),
        };
        if is_written && *moment == Moment::After {
            // See `the_update_of_a_generated_field_still_has_to_happen_once`.
            self.deviation(actual, expected, field) == Deviation::Other
        } else {
            // See `a_generated_value_from_before_the_operation_must_stay`.
            self.is_pending(field) || !is_written && noise.has_unknown_start
        }
    }

    /// See `a_generated_owner_must_be_the_right_one`.
    fn constants_in<'v>(&self, value: &'v str) -> impl Iterator<Item = &'v str> {
        parts(value).filter(|word| self.context.constants.contains(word))
    }

    /// See `an_owner_from_a_sequence_must_be_the_right_one`.
    fn refers_to_old_record(&self, field: &str, value: &str) -> bool {
        let Context { noise, schema, referents, .. } = self.context;
        let learned = noise.referents.get(self.table, field);
        let learned = learned.filter(|_| !schema.sequences.contains(self.table, field));
        referents.get(self.table, field).or(learned).is_some_and(|it| it.contains(value))
    }

    /// Whether earlier work generates this value, so that it gets another one if the operation
    /// takes some first; see `an_operation_may_shift_the_ids_of_earlier_work`.
    pub(super) fn is_shifted(&self, record: &Record, field: &str) -> bool {
        let earlier = self.change.earlier.get(record).map(|it| it.get(field));
        self.is_pending(field)
            && self.source(field).is_some()
            && earlier.is_some_and(|value| !values::is_blank(value))
    }

    pub(super) fn is_pending(&self, field: &str) -> bool {
        self.context.noise.pending.contains(self.table, field)
    }

    /// The same record at the other moment, if the operation updates it.
    fn other_version(&self, expected: &Record) -> Option<&Record> {
        match self.context.moment {
            Moment::Before => self.change.later.get(expected),
            Moment::After => self.change.earlier.get(expected),
        }
    }
}

/// Whether a time has moved by its step once more, or several times more.
fn is_further_step(surplus: SignedDuration, step: SignedDuration) -> bool {
    values::is_repetition(1.0 + surplus.div_duration_f64(step))
}
