//! The contents of the key-value services, reconstructed from their requests and replies. `lin-kv`
//! and `seq-kv` apply the changes to a key in the order of their replies. `lww-kv` may not.

use std::hash::BuildHasher;

use glomers_protocol::{ErrorCode, NodeId};
use rustc_hash::{FxBuildHasher, FxHashMap, FxHashSet};
use serde_json::Value as Json;

use crate::recording::{Recording, Transfer};
use crate::values::{self, ClientValue, plain};

const LIN_KV: &str = "lin-kv";
pub(crate) const SEQ_KV: &str = "seq-kv";
const LWW_KV: &str = "lww-kv";
const SERVICES: [&str; 3] = [LIN_KV, SEQ_KV, LWW_KV];

/// The answered requests to the services.
#[derive(Default)]
pub(crate) struct Store<'a> {
    /// In the order of their replies.
    pub(crate) accesses: Vec<Access<'a>>,
    /// The keys that a node has read or used in a `cas`. Nodes write other keys only to make
    /// `seq-kv` return its latest state.
    data_keys: FxHashSet<u64>,
}

/// A request to a service, and its effect.
pub(crate) struct Access<'a> {
    pub(crate) request: &'a Transfer,
    pub(crate) reply: &'a Transfer,
    pub(crate) effect: Effect,
    /// A hash of the service and the key.
    pub(crate) key: u64,
    /// A hash of the value that was read or written. `None` if the key was missing.
    pub(crate) hash: Option<u64>,
    /// That value, if it is an integer.
    pub(crate) number: Option<i128>,
    /// The index of the previous change to the key.
    previous: Option<usize>,
    /// Whether it wrote a value that the key had before. `seq-kv` may treat that as a no-op on an
    /// old state, so the latest value is then unknown.
    is_ambiguous: bool,
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Effect {
    /// A `read`, or a `cas` that changes nothing.
    Read,
    Write,
    Cas,
    /// A `cas` that found another value, or no key.
    FailedCas,
}

impl<'a> Store<'a> {
    pub(crate) fn new(run: &'a Recording) -> Self {
        let mut store = Self::default();
        let mut latest: FxHashMap<u64, usize> = FxHashMap::default();
        let mut former: FxHashSet<u64> = FxHashSet::default();
        for reply in run.prefix().iter().filter(|sent| SERVICES.contains(&sent.src.as_str())) {
            let Some(mut access) =
                run.request_of(reply).and_then(|request| Access::new(request, reply))
            else {
                continue;
            };
            access.previous = latest.get(&access.key).copied();
            if access.effect != Effect::Write {
                store.data_keys.insert(access.key);
            }
            if access.is_change() {
                let is_former = !former.insert(FxBuildHasher.hash_one((access.key, access.hash)));
                access.is_ambiguous = is_former && access.effect == Effect::Write;
                latest.insert(access.key, store.accesses.len());
            }
            store.accesses.push(access);
        }
        store
    }

    /// The latest change to the same key before an access.
    pub(crate) fn previous(&self, access: &Access<'a>) -> Option<&Access<'a>> {
        access.previous.map(|index| &self.accesses[index])
    }

    /// The changes to the same key before an access, the latest first.
    pub(crate) fn changes_before<'b>(
        &'b self,
        access: &Access<'a>,
    ) -> impl Iterator<Item = &'b Access<'a>> + use<'a, 'b> {
        std::iter::successors(self.previous(access), |change| self.previous(change))
    }

    /// Whether a read returned a state of its key from before a change.
    pub(crate) fn predates(&self, read: &Access<'a>, change: &Access<'a>) -> bool {
        let mut since =
            self.changes_before(read).take_while(|it| it.reply.index >= change.reply.index);
        since.all(|it| it.hash != read.hash)
    }

    pub(crate) fn is_data(&self, access: &Access<'a>) -> bool {
        self.data_keys.contains(&access.key)
    }

    /// The accesses that a node began while it handled a client's request.
    pub(crate) fn while_handling<'b>(
        &'b self,
        run: &Recording,
        request: &'b Transfer,
    ) -> impl DoubleEndedIterator<Item = &'b Access<'a>> + use<'a, 'b> {
        let period = run.handling(request);
        let index = |end| self.accesses.partition_point(|access| access.reply.sequence() < end);
        let accesses = &self.accesses[index(period.start)..index(period.end.max(period.start))];
        accesses.iter().filter(move |access| {
            *access.node() == request.dest && period.contains(&access.request.sequence())
        })
    }

    /// The change that a read missed, if the read was stale.
    pub(crate) fn missed_by(&self, read: &Access<'a>) -> Option<&Access<'a>> {
        let latest = self.previous(read).filter(|latest| !latest.is_ambiguous)?;
        let is_stale = read.effect == Effect::Read && read.hash != latest.hash;
        (is_stale && read.reply.src != LIN_KV).then_some(latest)
    }

    /// The net change to the numbers under data keys before a moment, by one node or by all. `None`
    /// if those keys hold no numbers, or also something else.
    pub(crate) fn sum(&self, node: Option<&NodeId>, before: u64) -> Option<i128> {
        let mut sum = None;
        let accesses = self.accesses.iter().take_while(|access| access.reply.sequence() < before);
        let changes = accesses.filter(|access| access.is_change() && access.is_ordered());
        for change in changes.filter(|change| self.is_data(change)) {
            let old = self.previous(change).map_or(Some(0), |previous| previous.number)?;
            let is_counted = node.is_none_or(|node| node == change.node());
            *sum.get_or_insert(0) += (change.number? - old) * i128::from(is_counted);
        }
        sum
    }
}

impl<'a> Access<'a> {
    fn new(request: &'a Transfer, reply: &'a Transfer) -> Option<Self> {
        let mut body = request.json();
        let key = FxBuildHasher.hash_one((&reply.src, body.get("key")?.to_string()));
        let (effect, value) = match (request.kind()?, reply.error_code()) {
            ("read", None) => (Effect::Read, reply.field("value")),
            ("read", Some(ErrorCode::KEY_DOES_NOT_EXIST)) => (Effect::Read, None),
            ("write", None) => (Effect::Write, body.remove("value")),
            ("cas", None) if body.get("from") == body.get("to") => {
                (Effect::Read, body.remove("to"))
            }
            ("cas", None) => (Effect::Cas, body.remove("to")),
            ("cas", Some(ErrorCode::PRECONDITION_FAILED | ErrorCode::KEY_DOES_NOT_EXIST)) => {
                (Effect::FailedCas, None)
            }
            _ => return None,
        };
        let hash = value.as_ref().map(|value| FxBuildHasher.hash_one(value.to_string()));
        let number = value.and_then(|value| value.as_i64()).map(i128::from);
        Some(Self {
            request,
            reply,
            effect,
            key,
            hash,
            number,
            previous: None,
            is_ambiguous: false,
        })
    }

    pub(crate) fn node(&self) -> &'a NodeId {
        &self.request.src
    }

    pub(crate) fn is_change(&self) -> bool {
        matches!(self.effect, Effect::Write | Effect::Cas)
    }

    /// Whether its service applies changes in the order of its replies.
    pub(crate) fn is_ordered(&self) -> bool {
        self.reply.src != LWW_KV
    }

    /// The value that was read or written, or that a failed `cas` tried to write.
    pub(crate) fn value(&self) -> Option<Json> {
        match self.request.kind()? {
            "read" => self.reply.field("value"),
            "write" => self.request.field("value"),
            _ => self.request.field("to"),
        }
    }

    /// Whether its key contains a client's key or an offset: `log-21/5` contains 21, but not 2.
    pub(crate) fn key_contains(&self, part: &str) -> bool {
        let key = plain(&self.request.field("key").unwrap_or_default());
        key.match_indices(part).any(|(start, _)| {
            !key[..start].ends_with(char::is_numeric)
                && !key[start + part.len()..].starts_with(char::is_numeric)
        })
    }

    /// How many copies of a client's value it has. They count only if it has the value's key too.
    pub(crate) fn copies_of(&self, ClientValue { key, value }: &ClientValue) -> usize {
        let stored = self.value().unwrap_or_default();
        let has_key = key.as_ref().is_none_or(|key| {
            self.key_contains(key) || occurrences(&stored, key) > usize::from(key == value)
        });
        if has_key { occurrences(&stored, value) } else { 0 }
    }

    /// Whether it has a value that a client's request writes.
    pub(crate) fn stores(&self, run: &Recording, request: &Transfer) -> bool {
        // A bare number may be an offset that equals the value by accident.
        let is_bare = self.value().is_some_and(|value| value.is_number());
        let is_misplaced = is_bare
            && allocated(run, request)
                .is_some_and(|offset| !self.key_contains(&offset.to_string()));
        !is_misplaced
            && values::written(&request.json()).iter().any(|value| self.copies_of(value) > 0)
    }

    /// Whether it sets a counter to the id or offset that a request returned, or to the next one.
    pub(crate) fn allocates(&self, run: &Recording, request: &Transfer) -> bool {
        let counter = self.value().and_then(|value| value.as_u64());
        counter
            .zip(allocated(run, request))
            .is_some_and(|(counter, returned)| matches!(counter.checked_sub(returned), Some(0 | 1)))
    }
}

/// The numeric id or the offset that a client's request returned.
pub(crate) fn allocated(run: &Recording, request: &Transfer) -> Option<u64> {
    let reply = run.acknowledgment(request)?.json();
    plain(reply.get("offset").or_else(|| reply.get("id"))?).parse().ok()
}

/// How often a value appears in a JSON value, as a scalar or as a key.
fn occurrences(whole: &Json, value: &str) -> usize {
    match whole {
        Json::Array(items) => items.iter().map(|item| occurrences(item, value)).sum(),
        Json::Object(entries) => entries
            .iter()
            .map(|(key, part)| usize::from(key == value) + occurrences(part, value))
            .sum(),
        scalar => usize::from(plain(scalar) == value),
    }
}
