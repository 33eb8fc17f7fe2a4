//! The layout of a file of records: what its fields mean, and the unit of its times.
//!
//! The layout is inferred once, and every record is read by it. `survey` has the evidence, `infer`
//! and `times` draw the conclusions, `parts` applies them to a record, and `settle` handles files
//! that fit several layouts. `advice` names the option that fixes a refusal.

mod advice;
mod infer;
pub(super) mod names;
mod options;
mod parts;
mod settle;
mod survey;
mod times;

use std::fmt;

pub use self::options::{LayoutOptions, Order, Role, TimeUnit, UnknownName};
pub(super) use self::parts::Exchange;
pub use self::settle::{Ambiguity, Reading, settle};
pub(super) use self::survey::{is_jepsens, is_whole};
use crate::{Chronology, Name, Value};

/// The most ignored fields that are listed.
const IGNORED_LIMIT: usize = 32;

/// The notation of a file's records.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Notation {
    Edn,
    /// JSON has no keywords.
    Json,
    /// A table has no keywords, and does not distinguish numeric strings from numbers.
    Table,
}

/// How the records of a file are read. It is displayed in one line.
///
/// ```
/// use glomers_check::formats::Reader;
/// let text = r#"{"client": 0, "op": "write", "val": 5, "start_ms": 1, "end_ms": 3, "host": "a"}"#;
/// let mut reader = Reader::new(text.as_bytes())?;
/// assert_eq!(reader.by_ref().count(), 2);
/// assert_eq!(
///     reader.layout().unwrap().to_string(),
///     "process=client, function=op, value=val, call=start_ms, return=end_ms; times in ms; \
///      ignored: host"
/// );
/// # Ok::<(), glomers_check::HistoryError>(())
/// ```
#[derive(Clone, Debug)]
pub struct Layout {
    notation: Notation,
    options: LayoutOptions,
    /// Whether each record is a whole operation rather than an entry.
    is_whole: bool,
    /// Whether the records are Jepsen's entries, whose additional fields have no role.
    is_jepsens: bool,
    /// The fields whose maps contain further fields, as Porcupine's `Input` and `Output` do.
    envelopes: Vec<Name>,
    fields: Vec<Field>,
    ignored: Vec<Name>,
    /// The unit of time fields whose names do not include one.
    time_unit: TimeUnit,
    values: Values,
    /// The ambiguities of the file, each with its alternatives. The first alternative was chosen.
    questions: Vec<Vec<LayoutOptions>>,
    /// How the order of the entries read so far compares with their times.
    pub(super) chronology: Chronology,
    /// The index in the file of each entry, if the entries were sorted by time.
    pub(super) recorded_indices: Vec<u64>,
    pub(super) has_split_sessions: bool,
    /// Whether an entry of a client had no time. Otherwise a time of 0 is a real time.
    pub(super) lacks_times: bool,
}

#[derive(Clone, Debug)]
struct Field {
    role: Role,
    name: Name,
    /// The unit in the name of a time field.
    unit: Option<TimeUnit>,
    /// Whether the field is a time that is written as a date.
    is_date: bool,
}

/// Properties of the file's values.
#[derive(Clone, Debug, Default)]
struct Values {
    /// Whether reads report their result as output, so that their `value` is not the result.
    reads_have_output: bool,
    /// Whether a read can return a string.
    may_be_texts: bool,
    /// The written values that look like outcomes.
    written_words: Vec<Value>,
    /// Whether digits are strings, because operations concatenate them.
    are_digits_texts: bool,
    /// Whether only reads set the field `found`, so that false is just its default elsewhere.
    is_found_unset: bool,
}

impl Layout {
    /// Whether each record is a whole operation, rather than its invocation or its completion.
    pub fn has_whole_operations(&self) -> bool {
        self.is_whole
    }

    /// Whether the operations are ordered by time. The lost end of a truncated file can then
    /// contain operations that began early.
    pub fn is_by_time(&self) -> bool {
        self.is_whole || self.options.order == Some(Order::Time)
    }

    /// The index in the file of each entry, if entries were sorted by time. Otherwise empty.
    pub fn recorded_indices(&self) -> &[u64] {
        &self.recorded_indices
    }

    /// Whether a client became several processes that [`LayoutOptions::keeps_sessions`] would keep
    /// together.
    pub fn has_split_sessions(&self) -> bool {
        self.has_split_sessions
    }

    /// The layout as a map of `:fields`, `:time-unit`, `:order`, `:ignored` and `:summary`.
    pub fn to_value(&self) -> Value {
        let text = |name: &Name| Value::string(name);
        let roles = self.fields.chunk_by(|one, other| one.role == other.role).map(|fields| {
            let names = fields.iter().map(|field| text(&field.name)).collect();
            (fields[0].role.name(), Value::Vector(names))
        });
        let order = if self.is_by_time() { Order::Time } else { Order::Lines };
        Value::record([
            ("fields", Value::record(roles)),
            ("time-unit", self.units().into()),
            ("order", order.name().into()),
            ("ignored", Value::Vector(self.ignored.iter().map(text).collect())),
            ("summary", self.to_string().into()),
        ])
    }

    /// The name of a field that has this role.
    pub fn field(&self, role: Role) -> Option<&Name> {
        self.names(role).next()
    }

    pub(super) fn has(&self, role: Role) -> bool {
        self.fields.iter().any(|field| field.role == role)
    }

    fn names(&self, role: Role) -> impl Iterator<Item = &Name> {
        self.fields.iter().filter(move |field| field.role == role).map(|field| &field.name)
    }

    fn assign(&mut self, role: Role, name: &Name) {
        let unit = role.is_time().then(|| names::unit(name)).flatten();
        let index = self.fields.partition_point(|field| field.role <= role);
        self.fields.insert(index, Field { role, name: name.clone(), unit, is_date: false });
        self.ignored.retain(|ignored| ignored != name);
    }

    fn ignore(&mut self, name: &Name) {
        self.fields.retain(|field| field.name != *name);
        let is_listed = self.ignored.contains(name) || names::READ_BY_CHECKERS.contains(&&**name);
        if !is_listed && self.ignored.len() < IGNORED_LIMIT {
            self.ignored.push(name.clone());
        }
    }

    /// The units of the times, such as `ms`. `None` if there are no times.
    fn units(&self) -> Option<String> {
        let times = self.fields.iter().filter(|field| field.role.is_time());
        let unit = |field: &Field| match field.is_date {
            true => "ISO 8601",
            false => field.unit.unwrap_or(self.time_unit).name(),
        };
        let mut units: Vec<&str> = times.map(unit).collect();
        units.dedup();
        (!units.is_empty()).then(|| units.join(" and "))
    }

    fn ignored_list(&self) -> String {
        self.ignored.iter().map(Name::as_str).collect::<Vec<_>>().join(", ")
    }
}

impl fmt::Display for Layout {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        for (index, Field { role, name, .. }) in self.fields.iter().enumerate() {
            formatter.write_str(if index == 0 { "" } else { ", " })?;
            if name != role.name() {
                write!(formatter, "{}=", role.name())?;
            }
            write!(formatter, "{name}")?;
        }
        if let Some(units) = self.units() {
            write!(formatter, "; times in {units}")?;
        }
        if !self.recorded_indices.is_empty() {
            formatter.write_str("; sorted by time")?;
        }
        if !self.ignored.is_empty() {
            write!(formatter, "; ignored: {}", self.ignored_list())?;
        }
        Ok(())
    }
}
