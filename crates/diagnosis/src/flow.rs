//! Which messages carried which of the clients' values.
//!
//! Nodes choose their own encoding, and a 7 in a message may be a value, a term or a counter. So a
//! field counts as carrying values only if the run proves it:
//!
//! 1. Everything in the field is a value that its sender had already received.
//! 2. Nodes returned values to clients that only this field had brought to them.
//! 3. Together, such fields account for every value that any node returned.
//!
//! If the third condition fails, values travel in an opaque encoding, and there is no [`Flow`].

mod fields;

use glomers_protocol::NodeId;
use glomers_world::HostRole;
use rustc_hash::{FxHashMap, FxHashSet};
use serde_json::Value as Json;

use self::fields::{Field, Scanner};
use crate::recording::{Recording, Transfer};
use crate::values::{self, ClientValue};

/// The maximum number of message bytes to parse.
const MAX_BYTES: usize = 32 << 20;
/// The maximum number of pairs of a host and a value.
const MAX_PAIRS: usize = 1 << 21;
/// How many messages with values are examined for their shape.
const SHAPE_SAMPLE: usize = 100;
/// The evidence that proves a field; see [`weight`].
const PROOF: u32 = 3;

/// A value, by its index in [`Flow::values`].
pub(crate) type ValueId = u32;

/// How the clients' values traveled.
pub(crate) struct Flow<'a> {
    /// The transfers that were analyzed: a prefix of the run.
    pub(crate) transfers: &'a [Transfer],
    pub(crate) values: Vec<ClientValue>,
    ids: FxHashMap<ClientValue, ValueId>,
    hosts: FxHashMap<&'a NodeId, usize>,
    /// For each transfer, the values in it. `None` is the clients' protocol.
    contents: Vec<Vec<(Option<Field>, ValueId)>>,
    proven: FxHashSet<Field>,
    /// The shapes of the messages that carried values. Such a message is readable even if empty.
    shapes: FxHashSet<Field>,
    /// For each pair of a host and a value, the first transfer that brought the value.
    arrivals: Vec<Option<&'a Transfer>>,
}

/// What brought a value to a host before the host first used it.
#[derive(Clone, Copy, PartialEq)]
enum Source {
    Nothing,
    Only(Field),
    Ambiguous,
}

impl<'a> Flow<'a> {
    /// `None` unless the run proves that values can be followed.
    pub(crate) fn new(run: &'a Recording) -> Option<Self> {
        let mut bytes = 0;
        let transfers = run.prefix().iter().take_while(|sent| {
            bytes += sent.body.len();
            bytes <= MAX_BYTES
        });
        let mut flow = Self {
            transfers: &run.transfers[..transfers.count()],
            values: Vec::new(),
            ids: FxHashMap::default(),
            hosts: FxHashMap::default(),
            contents: Vec::new(),
            proven: FxHashSet::default(),
            shapes: FxHashSet::default(),
            arrivals: Vec::new(),
        };
        flow.parse(run)?;
        // Rejecting one field can leave a sender without a value that it sent in another.
        loop {
            let rejected = flow.trace(false).0;
            if rejected.is_empty() {
                break;
            }
            flow.reject(&rejected);
        }
        flow.prove();
        let (rejected, is_complete) = flow.trace(true);
        if !rejected.is_empty() || !is_complete || flow.proven.is_empty() {
            return None;
        }
        let carriers = flow.arrivals.iter().flatten().filter(|sent| sent.is_internal());
        flow.shapes = carriers.take(SHAPE_SAMPLE).map(|sent| fields::shape(sent)).collect();
        Some(flow)
    }

    pub(crate) fn id(&self, value: &ClientValue) -> Option<ValueId> {
        self.ids.get(value).copied()
    }

    /// The values that a message is proven to carry.
    pub(crate) fn carried(&self, transfer: &Transfer) -> impl Iterator<Item = ValueId> {
        let contents = self.contents.get(transfer.index).into_iter().flatten();
        contents.filter(|(field, _)| self.is_proven(*field)).map(|(_, value)| *value)
    }

    pub(crate) fn carries(&self, transfer: &Transfer, value: ValueId) -> bool {
        self.carried(transfer).any(|carried| carried == value)
    }

    /// Whether a message might carry a value without proof: in a field that is neither proven nor
    /// refuted, or in a second encoding that the run never needed.
    pub(crate) fn may_carry(&self, transfer: &Transfer, value: ValueId) -> bool {
        let mut contents = self.contents.get(transfer.index).into_iter().flatten();
        // The numbers in a reply are usually the ids of what it acknowledges.
        let is_reply = transfer.in_reply_to().is_some();
        let is_unreadable =
            || transfer.payload().values().any(|part| self.has_data(part, !is_reply));
        match self.carried(transfer).next() {
            None if !self.shapes.contains(&fields::shape(transfer)) && is_unreadable() => true,
            _ => contents.any(|(_, found)| *found == value) && !self.carries(transfer, value),
        }
    }

    /// Whether a part of a payload has a string other than a host's name, or a number that counts.
    fn has_data(&self, part: &Json, counts_numbers: bool) -> bool {
        match part {
            Json::Array(items) => items.iter().any(|item| self.has_data(item, counts_numbers)),
            Json::Object(entries) => {
                entries.values().any(|item| self.has_data(item, counts_numbers))
            }
            Json::String(text) => !self.hosts.contains_key(&NodeId::from(text.as_str())),
            Json::Number(_) => counts_numbers,
            Json::Null | Json::Bool(_) => false,
        }
    }

    /// The first message that brought a value to a host.
    pub(crate) fn arrival(&self, host: &NodeId, value: ValueId) -> Option<&'a Transfer> {
        self.arrivals[self.pair(host, value)?]
    }

    fn is_proven(&self, field: Option<Field>) -> bool {
        field.is_none_or(|field| self.proven.contains(&field))
    }

    /// The index of a pair in the tables. `None` for a client.
    fn pair(&self, host: &NodeId, value: ValueId) -> Option<usize> {
        Some(self.hosts.get(host)? * self.values.len() + value as usize)
    }

    /// Finds the candidates in each message. `None` if there are no values, or too many.
    fn parse(&mut self, run: &Recording) -> Option<()> {
        for sent in self.transfers {
            let mut contents = Vec::new();
            if sent.src.is_client() {
                for value in values::written(&sent.json()) {
                    let id = *self.ids.entry(value.clone()).or_insert(self.values.len() as ValueId);
                    self.values.extend((id as usize == self.values.len()).then_some(value));
                    contents.push((None, id));
                }
            }
            self.contents.push(contents);
            for host in [&sent.src, &sent.dest].into_iter().filter(|host| !host.is_client()) {
                let next = self.hosts.len();
                self.hosts.entry(host).or_insert(next);
            }
        }
        if !(1..=MAX_PAIRS).contains(&(self.hosts.len() * self.values.len())) {
            return None;
        }
        let mut scanner = Scanner::new(&self.ids, &self.values);
        for (sent, contents) in self.transfers.iter().zip(&mut self.contents) {
            let request = run.request_of(sent);
            if sent.is_internal() {
                *contents = scanner.scan(sent, request);
            } else if let Some(request) = request.filter(|_| sent.dest.is_client()) {
                let returned = values::returned(&request.json(), &sent.json());
                contents.extend(
                    returned.iter().filter_map(|value| Some((None, *self.ids.get(value)?))),
                );
            }
        }
        let rejected = scanner.finish(&mut self.contents);
        self.reject(&rejected);
        Some(())
    }

    fn reject(&mut self, fields: &FxHashSet<Field>) {
        for contents in &mut self.contents {
            contents.retain(|(field, _)| field.is_none_or(|field| !fields.contains(&field)));
        }
    }

    /// Computes the arrivals. Returns the fields in which a host sent a value that it lacked, and
    /// whether each returned value had arrived.
    fn trace(&mut self, is_proven_only: bool) -> (FxHashSet<Field>, bool) {
        let mut arrivals: Vec<Option<&Transfer>> = vec![None; self.hosts.len() * self.values.len()];
        let (mut rejected, mut is_complete) = (FxHashSet::default(), true);
        for (sent, contents) in self.transfers.iter().zip(&self.contents) {
            let [src, dest] = [&sent.src, &sent.dest].map(|host| self.pair(host, 0));
            for &(field, value) in contents {
                if is_proven_only && !self.is_proven(field) {
                    continue;
                }
                let had = |src: usize| {
                    arrivals[src + value as usize]
                        .is_some_and(|first| first.arrives_before(sent.sequence()))
                };
                if !src.is_none_or(had) {
                    is_complete &= field.is_some();
                    rejected.extend(field);
                } else if let (Some(dest), Some(at)) = (dest, sent.arrival()) {
                    let first = &mut arrivals[dest + value as usize];
                    if first.is_none_or(|first| !first.arrives_before(at.sequence)) {
                        *first = Some(sent);
                    }
                }
            }
        }
        self.arrivals = arrivals;
        (rejected, is_complete)
    }

    /// Finds the fields that were the only source of enough values that a node later returned.
    fn prove(&mut self) {
        let pairs = self.arrivals.len();
        let (mut first_use, mut is_confirmed) = (vec![u64::MAX; pairs], vec![false; pairs]);
        let mut sources = vec![Source::Nothing; pairs];
        let occurrences = || {
            let transfers = self.transfers.iter().zip(&self.contents);
            transfers.flat_map(|(sent, contents)| contents.iter().map(move |found| (sent, *found)))
        };
        for (sent, (_, value)) in occurrences() {
            if let Some(pair) = self.pair(&sent.src, value) {
                first_use[pair] = first_use[pair].min(sent.sequence());
                // A service returns only what it has stored.
                is_confirmed[pair] |=
                    sent.dest.is_client() || sent.roles[0] == Some(HostRole::Service);
            }
        }
        for (sent, (field, value)) in occurrences() {
            let pair = self.pair(&sent.dest, value);
            if let Some(pair) = pair.filter(|pair| sent.arrives_before(first_use[*pair])) {
                sources[pair] = match (sources[pair], field) {
                    (Source::Nothing, Some(field)) => Source::Only(field),
                    (Source::Only(one), Some(other)) if one == other => Source::Only(one),
                    _ => Source::Ambiguous,
                };
            }
        }
        let mut counted = FxHashSet::default();
        let mut evidence: FxHashMap<Field, u32> = FxHashMap::default();
        for (pair, source) in sources.into_iter().enumerate() {
            let value = pair % self.values.len();
            if let Source::Only(field) = source
                && is_confirmed[pair]
                && counted.insert(fields::child(field, value))
            {
                let total = evidence.entry(field).or_default();
                *total += weight(&self.values[value]);
                self.proven.extend((*total >= PROOF).then_some(field));
            }
        }
    }
}

/// How much one value proves. A single digit easily matches by accident, though less so beside its
/// key.
fn weight(value: &ClientValue) -> u32 {
    if value.value.len() > 1 { PROOF } else { 1 + u32::from(value.key.is_some()) }
}
