//! The values that a node holds, and how two nodes find out what one of them lacks.

use std::cell::OnceCell;
use std::fmt;
use std::hash::{Hash, Hasher};
use std::panic::RefUnwindSafe;
use std::rc::Rc;

use glomers_node::{NodeId, RawValue};
use rustc_hash::FxHashSet;
use serde::{Deserialize, Deserializer, Serialize, Serializer};

/// All values that a node holds, each under the life of the node that first had it.
///
/// The values of one life form an append-only log, and a node always holds a prefix of each log. So
/// the lengths of the logs say exactly what a node holds: see [`Summary`].
#[derive(Debug, Default)]
pub struct Store {
    /// In the order of the summary.
    logs: Vec<Vec<Value>>,
    summary: Summary,
    /// Every value once, in order of arrival. Shared with the replies to reads.
    messages: Rc<Vec<Value>>,
    seen: FxHashSet<Value>,
    /// The membership changes, in order of arrival.
    changes: Vec<Change>,
}

/// A node joins or leaves. Changes spread like values, in a log that clients don't see.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Change {
    /// The node is a member from now on.
    Joined(NodeId),
    /// The node is no longer a member.
    Left(NodeId),
}

impl Store {
    /// A summary of the store's contents.
    pub fn summary(&self) -> &Summary {
        &self.summary
    }

    /// Every value once, in order of arrival.
    pub fn messages(&self) -> &Rc<Vec<Value>> {
        &self.messages
    }

    /// The membership changes, in order of arrival.
    pub fn changes(&self) -> &[Change] {
        &self.changes
    }

    /// The values of one life, in order.
    pub fn log(&self, life: Life) -> &[Value] {
        self.summary.find(life).map_or(&[], |place| &self.logs[place])
    }

    /// Appends a value to the log of a life, and returns the log's new length.
    pub fn append(&mut self, life: Life, value: Value) -> u64 {
        self.extend(life, &[value])
    }

    fn extend(&mut self, life: Life, values: &[Value]) -> u64 {
        let place = self.summary.find(life).unwrap_or_else(|place| {
            self.logs.insert(place, Vec::new());
            place
        });
        self.logs[place].extend_from_slice(values);
        let length = self.logs[place].len() as u64;
        self.summary.raise(life, length);
        for value in values {
            if life.is_of_changes() {
                // A change that can't be parsed comes from a different kind of node, and is
                // ignored.
                self.changes.extend(value.to_change());
            } else if self.seen.insert(value.clone()) {
                Rc::make_mut(&mut self.messages).push(value.clone());
            }
        }
        length
    }

    /// Adds the values that are new to this store. Skips a piece of a log that would leave a gap:
    /// the sender overestimated what this node holds, and resends everything once it learns that.
    pub fn join(&mut self, news: &News) {
        // Most pieces were sent before, and are skipped without a search.
        let before = self.summary.clone();
        let mut held = before.cursor();
        for piece in news.pieces().filter(|piece| held(piece.life) < piece.end()) {
            let Some(skipped) = self.summary.length(piece.life).checked_sub(piece.from) else {
                continue;
            };
            if let Some(values @ [_, ..]) = piece.values.get(skipped as usize..) {
                self.extend(piece.life, values);
            }
        }
    }

    /// Everything that a node which holds `known` lacks.
    pub fn news_for(&self, known: &Summary) -> News {
        let lacking = self.summary.total().saturating_sub(known.total()) as usize;
        let mut news =
            News { ends: Vec::with_capacity(self.logs.len()), values: Vec::with_capacity(lacking) };
        for ((life, length, from), log) in self.summary.zip_lengths(known).zip(&self.logs) {
            if from < length {
                news.add(life, from, &log[from as usize..]);
            }
        }
        news
    }
}

/// What a node holds: the length of each log, ordered by life. A clone is cheap, and compares equal
/// in constant time until one of the two changes.
#[derive(Debug, Clone, Default, Deserialize)]
#[serde(from = "Vec<(Life, u64)>")]
pub struct Summary(Rc<Lengths>);

#[derive(Debug, Clone, Default)]
struct Lengths {
    list: Vec<(Life, u64)>,
    /// The list as JSON, cached because a relay sends the same summary to all nodes.
    json: OnceCell<Rc<RawValue>>,
}

// A panic leaves the cache either empty or complete.
impl RefUnwindSafe for Lengths {}

impl From<Vec<(Life, u64)>> for Summary {
    fn from(mut list: Vec<(Life, u64)>) -> Self {
        list.sort_unstable();
        Self(Rc::new(Lengths { list, json: OnceCell::new() }))
    }
}

impl Serialize for Summary {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let to_json = || {
            serde_json::value::to_raw_value(&self.0.list).expect("a list of numbers is JSON").into()
        };
        self.0.json.get_or_init(to_json).serialize(serializer)
    }
}

impl PartialEq for Summary {
    fn eq(&self, other: &Self) -> bool {
        Rc::ptr_eq(&self.0, &other.0) || self.0.list == other.0.list
    }
}

impl Eq for Summary {}

impl Summary {
    /// How many values of this life there are.
    pub fn length(&self, life: Life) -> u64 {
        self.find(life).map_or(0, |place| self.0.list[place].1)
    }

    /// Whether this summary includes everything in `other`.
    pub fn covers(&self, other: &Self) -> bool {
        Rc::ptr_eq(&self.0, &other.0)
            || other.zip_lengths(self).all(|(_, length, own)| length <= own)
    }

    /// The logs in their order, each with its length here and in `other`.
    fn zip_lengths(&self, other: &Self) -> impl Iterator<Item = (Life, u64, u64)> {
        let mut there = other.cursor();
        self.0.list.iter().map(move |&(life, length)| (life, length, there(life)))
    }

    /// Like [`length`](Self::length), in one pass for lives in ascending order. A life out of order
    /// has length 0.
    fn cursor(&self) -> impl FnMut(Life) -> u64 {
        let mut rest = self.0.list.as_slice();
        move |life| {
            while let [(next, length), later @ ..] = rest
                && *next <= life
            {
                rest = later;
                if *next == life {
                    return *length;
                }
            }
            0
        }
    }

    /// How many values there are in all logs.
    fn total(&self) -> u64 {
        self.0.list.iter().fold(0, |total, (_, length)| total.saturating_add(*length))
    }

    /// Adds what `other` holds.
    pub fn raise_to(&mut self, other: &Self) {
        if other.covers(self) {
            self.clone_from(other);
            return;
        }
        for (life, length, _) in
            other.zip_lengths(&self.clone()).filter(|(_, length, own)| own < length)
        {
            self.raise(life, length);
        }
    }

    /// Adds the values of one life up to this length.
    fn raise(&mut self, life: Life, length: u64) {
        let place = self.find(life);
        let Lengths { list, json } = Rc::make_mut(&mut self.0);
        json.take();
        match place {
            Ok(place) => list[place].1 = list[place].1.max(length),
            Err(place) => list.insert(place, (life, length)),
        }
    }

    /// The index of this life's entry, or else the index at which to insert it.
    fn find(&self, life: Life) -> Result<usize, usize> {
        self.0.list.binary_search_by_key(&life, |(life, _)| *life)
    }
}

/// Pieces of logs, for a node that lacks them.
#[derive(Debug, Clone, Default, PartialEq, Eq, Deserialize)]
#[serde(from = "Vec<(Life, u64, Vec<Value>)>")]
pub struct News {
    /// For each piece the life, the position of its first value in the log, and where its values
    /// end in `values`.
    ends: Vec<(Life, u64, usize)>,
    /// The values of all pieces. Many pieces have only a value or two, so a `Vec` for each would
    /// cost more than its values.
    values: Vec<Value>,
}

/// The values of one log from a position on.
struct Piece<'a> {
    life: Life,
    from: u64,
    values: &'a [Value],
}

impl Piece<'_> {
    /// The length of the log with this piece.
    fn end(&self) -> u64 {
        self.from.saturating_add(self.values.len() as u64)
    }
}

impl News {
    /// Whether there are no pieces.
    pub fn is_empty(&self) -> bool {
        self.ends.is_empty()
    }

    fn add(&mut self, life: Life, from: u64, values: &[Value]) {
        self.values.extend_from_slice(values);
        self.ends.push((life, from, self.values.len()));
    }

    fn pieces(&self) -> impl Iterator<Item = Piece<'_>> {
        let mut start = 0;
        self.ends.iter().map(move |&(life, from, end)| {
            let values = &self.values[std::mem::replace(&mut start, end)..end];
            Piece { life, from, values }
        })
    }
}

impl From<Vec<(Life, u64, Vec<Value>)>> for News {
    fn from(pieces: Vec<(Life, u64, Vec<Value>)>) -> Self {
        let mut news = Self::default();
        for (life, from, values) in pieces {
            news.add(life, from, &values);
        }
        news
    }
}

impl Serialize for News {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer
            .collect_seq(self.pieces().map(|Piece { life, from, values }| (life, from, values)))
    }
}

/// One incarnation of a node, from its init message to its end, identified by a random number. A
/// restarted node begins a new life, and so a new log: it can't know how long its former log was.
///
/// The number is below 2^53, so that every JSON parser reads it exactly. It is even; the next odd
/// number identifies this life's log of membership changes.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(transparent)]
pub struct Life(u64);

impl Life {
    /// A life that is named by the lower 52 of these random bits.
    pub fn new(random: u64) -> Self {
        Self((random << 1) % (1 << 53))
    }

    /// The id of the log of membership changes that originate in this life.
    pub fn of_changes(self) -> Self {
        Self(self.0 | 1)
    }

    fn is_of_changes(self) -> bool {
        self.0 % 2 == 1
    }
}

/// A broadcast value: any JSON, as it was written. Two values are equal when their texts are.
#[derive(Clone)]
pub struct Value(Form);

/// Nearly all values are integers, which need no text. Lists of them are long, hence the thin
/// pointer.
#[derive(Clone)]
enum Form {
    Integer(u64),
    Text(Rc<Box<RawValue>>),
}

impl From<Box<RawValue>> for Value {
    fn from(json: Box<RawValue>) -> Self {
        Self::from(&*json)
    }
}

impl From<&RawValue> for Value {
    fn from(json: &RawValue) -> Self {
        // JSON has one text for each of these integers.
        let integer = json.get().parse().map(Form::Integer);
        Self(integer.unwrap_or_else(|_| Form::Text(Rc::new(json.to_owned()))))
    }
}

impl From<&Change> for Value {
    fn from(change: &Change) -> Self {
        let json = serde_json::value::to_raw_value(change);
        Self::from(json.expect("a change is an object with a name"))
    }
}

impl Value {
    fn to_change(&self) -> Option<Change> {
        if let Form::Text(text) = &self.0 { serde_json::from_str(text.get()).ok() } else { None }
    }
}

impl PartialEq for Value {
    fn eq(&self, other: &Self) -> bool {
        match (&self.0, &other.0) {
            (Form::Integer(one), Form::Integer(other)) => one == other,
            (Form::Text(one), Form::Text(other)) => one.get() == other.get(),
            _ => false,
        }
    }
}

impl Eq for Value {}

impl Hash for Value {
    fn hash<H: Hasher>(&self, state: &mut H) {
        match &self.0 {
            Form::Integer(integer) => integer.hash(state),
            Form::Text(text) => text.get().hash(state),
        }
    }
}

impl fmt::Debug for Value {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        match &self.0 {
            Form::Integer(integer) => write!(formatter, "{integer}"),
            Form::Text(text) => formatter.write_str(text.get()),
        }
    }
}

impl Serialize for Value {
    #[inline]
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        match &self.0 {
            Form::Integer(integer) => serializer.serialize_u64(*integer),
            Form::Text(text) => text.serialize(serializer),
        }
    }
}

impl<'de> Deserialize<'de> for Value {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        <&RawValue>::deserialize(deserializer).map(Self::from)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn value(json: &str) -> Value {
        RawValue::from_string(json.to_owned()).unwrap().into()
    }

    /// The life of a node that is named `n` and one digit.
    fn life(node: &str) -> Life {
        Life::new(node.as_bytes()[1].into())
    }

    /// A store that holds these values under these lives.
    fn store(held: &[(&str, &[&str])]) -> Store {
        let mut store = Store::default();
        for (node, values) in held {
            for json in *values {
                store.append(life(node), value(json));
            }
        }
        store
    }

    #[test]
    fn what_one_lacks_the_other_sends() {
        let full = store(&[("n1", &["1", "2", "3"]), ("n2", &["4"])]);
        let mut part = store(&[("n1", &["1"]), ("n3", &["9"])]);
        part.join(&full.news_for(part.summary()));
        assert_eq!(format!("{:?}", part.messages()), "[1, 9, 2, 3, 4]");
        assert!(part.summary().covers(full.summary()));
        assert!(!full.summary().covers(part.summary()), "n3's value is only here");
        assert!(full.news_for(part.summary()).is_empty());
    }

    #[test]
    fn news_may_come_twice_and_overlap() {
        let full = store(&[("n1", &["1", "2", "3"])]);
        let mut part = store(&[("n1", &["1", "2"])]);
        part.join(&full.news_for(&Summary::default()));
        part.join(&full.news_for(&Summary::default()));
        assert_eq!(format!("{:?}", part.messages()), "[1, 2, 3]");
    }

    #[test]
    fn pieces_may_come_in_any_order() {
        let mut part = store(&[("n1", &["1"]), ("n2", &["3"])]);
        let pieces = [("n2", ["3", "4"]), ("n1", ["1", "2"]), ("n2", ["3", "4"])];
        let pieces = pieces.map(|(node, values)| (life(node), 0, values.map(value).to_vec()));
        part.join(&News::from(pieces.to_vec()));
        assert_eq!(part.summary(), store(&[("n1", &["1", "2"]), ("n2", &["3", "4"])]).summary());
    }

    #[test]
    fn a_piece_behind_a_gap_is_left_out() {
        let full = store(&[("n1", &["1", "2", "3"])]);
        let believed = store(&[("n1", &["1", "2"])]);
        let mut empty = Store::default();
        empty.join(&full.news_for(believed.summary()));
        assert!(empty.messages().is_empty());
        assert_eq!(empty.summary(), &Summary::default());
    }

    #[test]
    fn a_value_that_two_clients_broadcast_is_read_once() {
        let texts =
            ["1", "\"1\"", "1.0", "18446744073709551615", "18446744073709551616", "-0", "0"];
        let store = store(&[("n1", &texts), ("n2", &texts)]);
        let messages = serde_json::to_string(&**store.messages()).unwrap();
        assert_eq!(messages, format!("[{}]", texts.join(",")));
        assert_eq!(serde_json::from_str::<Vec<Value>>(&messages).unwrap(), **store.messages());
    }
}
