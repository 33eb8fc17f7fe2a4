//! Groups the requests and syncs of a run into the points at which a fault can be aimed.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use glomers_protocol::NodeId;

use crate::plan::PlannedHost;
use crate::plan::service::{Context, Point, PointKind};
use crate::run::requests::{Entry, name};
use crate::run::test_host::CaseRun;

pub(super) const MAX_POINTS: usize = 2_000;
const MAX_OCCURRENCES: usize = 16;
/// A handshake consists of the first requests on a connection that goes on to serve others.
const HANDSHAKE_REQUESTS: usize = 3;
/// A request is aimed at in this many of the cases that send it, since each asserts other things.
pub(super) const MAX_CASES: usize = 4;

/// Tells the fixed parts of requests from their identifiers, which change with the seed.
pub(super) struct Vocabulary<'a> {
    fixed: BTreeSet<&'a str>,
    /// Whether an identifier may consist of letters only.
    has_random_words: bool,
}

impl<'a> Vocabulary<'a> {
    pub(super) fn new(entries: &'a [Entry], with_other_seed: &'a [Entry]) -> Self {
        let [one, other] = [entries, with_other_seed].map(|all| {
            all.iter().flat_map(|entry| name::pieces(&entry.name)).collect::<BTreeSet<_>>()
        });
        let has_random_words = one.difference(&other).any(|part| is_word(part));
        Self { fixed: &one & &other, has_random_words }
    }

    /// The name of a request, which may be from a third run, without its identifiers.
    pub(super) fn words(&self, entry: &Entry) -> String {
        let command = name::pieces(&entry.name).next();
        name::keep_parts(&entry.name, |part| {
            self.fixed.contains(part)
                || is_word(part) && (!self.has_random_words || Some(part) == command)
        })
    }
}

fn is_word(part: &str) -> bool {
    !part.split('_').any(crate::similarity::is_variable)
}

/// The distinct requests and syncs between roles, once for each of the `cases` that reaches them.
/// Without cases, the whole run is one.
pub(super) fn points(
    hosts: &[PlannedHost],
    entries: &[Entry],
    cases: &[CaseRun],
    words_of: impl Fn(&Entry) -> String,
) -> Vec<Point> {
    let (mut known, mut groups) = (BTreeMap::new(), Vec::<Group>::new());
    let (mut connections, mut seen) = (BTreeMap::<_, (usize, String)>::new(), BTreeMap::new());
    let first_end =
        cases.iter().find(|case| case.execution.index > 0).map(|case| case.execution.start);
    for (index, entry) in entries.iter().enumerate().filter(|(_, entry)| !entry.is_reply) {
        let (words, mut context, mut position) = (words_of(entry), Context::default(), usize::MAX);
        if entry.kind == PointKind::Request {
            let (count, previous) = connections.entry(entry.connection).or_default();
            let previous = std::mem::replace(previous, words.clone());
            let is_commit = !words.contains(' ') && exchange(entries, index).any(is_sync);
            context.after = Some(previous).filter(|it| is_commit && it.contains(' '));
            (position, *count) = (*count, *count + 1);
        }
        let candidates = cases.iter().filter(|case| case.period.contains(&entry.at));
        let case = candidates.clone().min_by_key(|case| case.is_shared);
        context.case = case.filter(|it| it.is_named() && !it.is_shared).map(|it| it.name.clone());
        let roles = (role(hosts, &entry.src), role(hosts, &entry.dest));
        let request = (entry.kind, roles, words.clone(), context.after.clone());
        let is_later =
            first_end.is_some_and(|end| end <= entry.at) || case.is_none() && !cases.is_empty();
        let earlier = *seen.entry(request.clone()).and_modify(|count| *count += 1).or_insert(0);
        if earlier > 0 && is_later {
            continue;
        }
        let owner = match case.filter(|case| case.is_shared) {
            Some(case) => Owner::Unknown(case.period.start, earlier % candidates.count()),
            None => Owner::Known(context.case.clone()),
        };
        let group = *known.entry((request, owner)).or_insert_with(|| {
            groups.push(Group { words, context, indices: Vec::new(), last_position: 0 });
            groups.len() - 1
        });
        groups[group].indices.push(index);
        groups[group].last_position = groups[group].last_position.max(position);
    }
    let mut repetitions = BTreeMap::new();
    for ((request, _), group) in &known {
        repetitions.entry(request).or_insert_with(Vec::new).push(*group);
    }
    let mut chosen = Vec::new();
    let case_count =
        BTreeSet::from_iter(groups.iter().filter_map(|it| it.context.case.as_ref())).len();
    for mut same in repetitions.into_values() {
        same.sort_unstable();
        let is_fixture = case_count > MAX_CASES && same.len() >= case_count;
        let is_handshake = same.iter().all(|&group| {
            let Group { last_position, indices, .. } = &groups[group];
            *last_position < HANDSHAKE_REQUESTS
                && connections[&entries[indices[0]].connection].0 > HANDSHAKE_REQUESTS
                && !exchange(entries, indices[0]).any(is_sync)
        });
        for (repetition, &group) in same.iter().step_by(same.len().div_ceil(MAX_CASES)).enumerate()
        {
            groups[group].context.is_routine = is_fixture || is_handshake;
            groups[group].context.repetition = repetition;
            chosen.push((repetition, group));
        }
    }
    chosen.sort_unstable();
    chosen.into_iter().take(MAX_POINTS).map(|(_, group)| groups[group].to_point(entries)).collect()
}

/// The case of a request.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
enum Owner {
    Known(Option<String>),
    /// Several cases share the period with this start. The occurrences of a request are dealt to as
    /// many groups, so that faults still meet different cases.
    Unknown(Duration, usize),
}

/// The entries of one point.
struct Group {
    words: String,
    context: Context,
    indices: Vec<usize>,
    /// The most requests that precede one of them on its connection.
    last_position: usize,
}

impl Group {
    fn to_point(&self, entries: &[Entry]) -> Point {
        let Entry { kind, src, dest, .. } = entries[self.indices[0]].clone();
        // A trigger counts all syncs of a host, and all requests that begin with its words.
        let is_counted = |it: &Entry| {
            it.kind == kind
                && !it.is_reply
                && it.dest == dest
                && (is_sync(it) || it.src == src && it.has_words(&self.words))
        };
        let counted =
            (0..=self.indices[self.indices.len() - 1]).filter(|&it| is_counted(&entries[it]));
        let own: Vec<(u64, usize)> = (1..)
            .zip(counted)
            .filter(|(_, index)| self.indices.binary_search(index).is_ok())
            .collect();
        let own: Vec<_> =
            own.iter().copied().step_by(own.len().div_ceil(MAX_OCCURRENCES)).collect();
        let middle = own[(own.len() - 1) / 2].1;
        let reply = (middle..)
            .zip(&entries[middle..])
            .skip(1)
            .find(|(_, later)| ends_exchange(&entries[middle], later));
        let reply = reply
            .filter(|(_, it)| it.is_reply && kind == PointKind::Request)
            .map(|(index, _)| index);
        let silence = |index: usize, host: &NodeId| {
            let mut later = entries[index + 1..].iter().filter(|it| !is_sync(it));
            let next = later.find(|it| host == if it.is_reply { &it.dest } else { &it.src });
            next.map_or(Duration::ZERO, |next| next.at.saturating_sub(entries[index].at))
        };
        Point {
            occurrences: own.iter().map(|&(count, index)| (count, entries[index].at)).collect(),
            is_answered: reply.is_some(),
            causes_sync: reply.is_some()
                && own.iter().any(|&(_, index)| exchange(entries, index).any(is_sync)),
            after_kill_of: None,
            context: Context {
                silences: reply
                    .map(|it| [silence(middle, &dest), silence(it, &src)])
                    .unwrap_or_default(),
                ..self.context.clone()
            },
            words: self.words.clone(),
            kind,
            src,
            dest,
        }
    }
}

fn is_sync(entry: &Entry) -> bool {
    entry.kind == PointKind::Sync
}

fn ends_exchange(request: &Entry, later: &Entry) -> bool {
    !is_sync(later) && later.connection == request.connection
}

/// What happens between a request and its reply, on any host, as far as the request may cause it.
fn exchange(entries: &[Entry], index: usize) -> impl Iterator<Item = &Entry> {
    const MAX_LENGTH: usize = 200;
    let (request, later) = (&entries[index], &entries[index + 1..]);
    let length = later.iter().take(MAX_LENGTH).position(|it| ends_exchange(request, it));
    later[..length.unwrap_or(0)]
        .iter()
        .filter(|it| it.connection == request.connection || it.src == request.dest)
}

/// Whether `other` is between the same roles, and begins with the same words.
pub(super) fn covers(hosts: &[PlannedHost], point: &Point, other: &Point) -> bool {
    let key = |it: &Point| (it.kind, role(hosts, &it.src), role(hosts, &it.dest));
    key(point) == key(other) && name::begins_with(&other.words, &point.words)
}

pub(crate) fn role<'a>(hosts: &'a [PlannedHost], name: &NodeId) -> &'a str {
    hosts.iter().find(|host| host.name == *name).map_or("", |host| &host.role)
}
