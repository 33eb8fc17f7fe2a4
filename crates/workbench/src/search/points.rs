//! Groups the requests and syncs of a run into the points at which a fault can be aimed.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use glomers_protocol::NodeId;

use crate::plan::PlannedHost;
use crate::plan::service::{Point, PointKind};
use crate::run::requests::Entry;

const MAX_POINTS: usize = 500;
const MAX_OCCURRENCES: usize = 16;
/// A word with more variants than this, after the same words, is an identifier.
const MAX_VARIANTS: usize = 12;

/// Tells the fixed words of requests from their identifiers.
pub(super) struct Vocabulary<'a> {
    /// The words that follow each beginning of a shape.
    variants: BTreeMap<&'a str, BTreeSet<&'a str>>,
    /// The beginnings that also occur with another seed.
    stable: BTreeSet<&'a str>,
}

impl<'a> Vocabulary<'a> {
    pub(super) fn new(entries: &'a [Entry], with_other_seed: &'a [Entry]) -> Self {
        let mut variants: BTreeMap<_, BTreeSet<_>> = BTreeMap::new();
        for entry in entries {
            for (shorter, longer) in beginnings(entry).zip(beginnings(entry).skip(1)) {
                variants.entry(shorter).or_default().insert(longer);
            }
        }
        Self { variants, stable: with_other_seed.iter().flat_map(beginnings).collect() }
    }

    pub(super) fn words(&self, entry: &Entry) -> String {
        let mut pairs = beginnings(entry).zip(beginnings(entry).skip(1));
        let last = pairs.find(|(shorter, longer)| {
            let is_random = self.stable.contains(shorter) && !self.stable.contains(longer);
            is_random || self.variants.get(shorter).is_some_and(|it| it.len() > MAX_VARIANTS)
        });
        last.map_or(&*entry.shape, |(shorter, _)| shorter).to_owned()
    }
}

fn beginnings(Entry { shape, .. }: &Entry) -> impl Iterator<Item = &str> {
    shape.match_indices(' ').map(|(end, _)| &shape[..end]).chain([shape.as_str()])
}

/// The distinct requests and syncs between roles. Each has its occurrences before `end`, or else
/// its first one.
pub(crate) fn points(
    hosts: &[PlannedHost],
    entries: &[Entry],
    end: Duration,
    words_of: impl Fn(&Entry) -> String,
) -> Vec<Point> {
    let mut known = BTreeSet::new();
    let firsts =
        entries.iter().filter(|entry| !entry.is_reply).map(|entry| (entry, words_of(entry)));
    let firsts = firsts.filter(|(entry, words)| {
        known.insert((entry.kind, role(hosts, &entry.src), role(hosts, &entry.dest), words.clone()))
    });
    let point = |(first, words): (&Entry, String)| {
        let Entry { kind, src, dest, .. } = first.clone();
        let is_same = |it: &Entry| (&it.src, &it.dest) == (&src, &dest) && it.has_words(&words);
        // A trigger counts all syncs of a host.
        let counted =
            entries.iter().filter(|it| it.kind == kind && !it.is_reply && it.dest == dest);
        let counted = counted.filter(|it| kind == PointKind::Sync || is_same(it));
        let all =
            (1..).zip(counted).filter(|(_, it)| is_same(it)).map(|(count, it)| (count, it.at));
        let early: Vec<_> = all.take_while(|(_, at)| *at < end || *at <= first.at).collect();
        let has = |is_wanted: fn(&Entry) -> bool| {
            kind != PointKind::Sync && entries.iter().any(|it| is_wanted(it) && is_same(it))
        };
        Point {
            occurrences: early
                .iter()
                .copied()
                .step_by(early.len().div_ceil(MAX_OCCURRENCES))
                .collect(),
            is_answered: has(|it| it.is_reply),
            causes_sync: has(|it| it.kind == PointKind::Sync),
            after_kill_of: None,
            kind,
            src,
            dest,
            words,
        }
    };
    firsts.take(MAX_POINTS).map(point).collect()
}

/// Whether `other` is between the same roles, and begins with the same words.
pub(super) fn covers(hosts: &[PlannedHost], point: &Point, other: &Point) -> bool {
    let key = |it: &Point| (it.kind, role(hosts, &it.src), role(hosts, &it.dest));
    key(point) == key(other)
        && format!("{} ", other.words).starts_with(&format!("{} ", point.words))
}

pub(super) fn role<'a>(hosts: &'a [PlannedHost], name: &NodeId) -> &'a str {
    hosts.iter().find(|host| host.name == *name).map_or("", |host| &host.role)
}
