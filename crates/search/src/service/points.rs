//! Groups the requests and syncs of a run into the points at which a fault can be aimed.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use glomers_plan::PlannedHost;
use glomers_plan::cluster_file::TEST;
use glomers_plan::hosts::role;
use glomers_protocol::NodeId;
use glomers_run::requests::sources::SendingCode;
use glomers_run::requests::{Entry, PointKind};
use glomers_run::test_host::{CaseRun, likely_case};
use glomers_wire::commit_name::{SEPARATOR, is_commit};
use glomers_wire::name;
use glomers_wire::statement::StatementDigest;
use glomers_wire::transactions::Transactions;

use crate::service::survey::{Context, Owner, Point};

pub(crate) const MAX_POINTS: usize = 2_000;
const MAX_OCCURRENCES: usize = 16;
/// A handshake consists of the first requests on a connection that goes on to serve others.
const HANDSHAKE_REQUESTS: usize = 3;
/// A request is aimed at in this many of the cases that send it, since each asserts other things.
pub(crate) const MAX_CASES: usize = 4;

/// Tells the fixed parts of requests from their identifiers, which change with the seed.
pub(crate) struct Vocabulary<'a> {
    fixed: BTreeSet<&'a str>,
    /// Whether an identifier may consist of letters only.
    has_random_words: bool,
    /// The statements in SQL that each name stands for with both seeds.
    statements: BTreeMap<String, BTreeSet<StatementDigest>>,
}

impl<'a> Vocabulary<'a> {
    pub(crate) fn new(entries: &'a [Entry], with_other_seed: &'a [Entry]) -> Self {
        let [one, other] = [entries, with_other_seed].map(|all| {
            all.iter().flat_map(|entry| name::pieces(&entry.name)).collect::<BTreeSet<_>>()
        });
        let has_random_words = one.difference(&other).any(|part| is_word(part));
        let mut vocabulary =
            Self { fixed: &one & &other, has_random_words, statements: BTreeMap::new() };

        let repeated = BTreeSet::from_iter(with_other_seed.iter().map(|it| it.content.statement));
        for entry in entries.iter().filter(|it| repeated.contains(&it.content.statement)) {
            if let Some(digest) = entry.content.statement {
                let name = vocabulary.name(entry);
                vocabulary.statements.entry(name).or_default().insert(digest);
            }
        }
        vocabulary
    }

    /// The name of a request, which may be from a third run, without its identifiers. If several
    /// statements have that name, the digest of its own one follows.
    pub(crate) fn words(&self, entry: &Entry) -> String {
        let name = self.name(entry);
        match (entry.content.statement, self.statements.get(&name)) {
            (Some(digest), Some(all)) if all.len() > 1 && all.contains(&digest) => {
                format!("{name} {digest}")
            }
            _ => name,
        }
    }

    fn name(&self, entry: &Entry) -> String {
        let command = name::pieces(&entry.name).next();
        name::keep_parts(&entry.name, |part| {
            self.fixed.contains(part)
                || is_word(part) && (!self.has_random_words || Some(part) == command)
        })
    }
}

fn is_word(part: &str) -> bool {
    !part.split('_').any(glomers_text::similarity::is_variable)
}

/// The distinct requests and syncs between roles, once for each of the `cases` that reaches them.
/// Without cases, the whole run is one.
pub(crate) fn points(
    hosts: &[PlannedHost],
    entries: &[Entry],
    cases: &[CaseRun],
    words_of: impl Fn(&Entry) -> String,
) -> Vec<Point> {
    let mut known = BTreeMap::new();
    let mut groups = Vec::<Group>::new();
    let mut connections = BTreeMap::new();
    let mut seen = BTreeMap::new();
    let mut transactions = Transactions::default();
    let first_end =
        cases.iter().find(|case| case.execution.index > 0).map(|case| case.execution.start);
    let executed = Vec::from_iter((0..entries.len()).filter(|&index| is_executed(entries, index)));
    let writes = executed.iter().filter(|&&index| causes_sync(entries, index));
    let enclosing = enclosing_requests(entries);
    let writing_routes = writes.clone().filter_map(|&index| enclosing[index]).map(&words_of);
    let writing_routes = BTreeSet::from_iter(writing_routes);
    let writes = BTreeSet::from_iter(writes.map(|&index| words_of(&entries[index])));

    // A direct call has no connection that could fail.
    for index in executed.into_iter().filter(|&index| entries[index].content.mark.is_none()) {
        let entry = &entries[index];
        let sent_for = owner(entry, enclosing[index]);
        let within = enclosing[index].filter(|_| sent_for == Owner::Operation).map(&words_of);
        let words = words_of(entry);
        let SendingCode { test_file, functions, .. } = entry.code.clone();
        let mut context = Context { owner: sent_for, test_file, functions, ..Context::default() };
        let mut position = usize::MAX;
        if entry.kind == PointKind::Request {
            let is_synced = causes_sync(entries, index);
            let writes = transactions.observe(entry.connection, &words, is_synced);
            context.after = writes.filter(|_| is_synced);
            // The connection may have been opened during startup.
            let count = connections.entry(entry.connection).or_insert(entry.content.position);
            (position, *count) = (*count, *count + 1);
        }

        let candidates = cases.iter().filter(|case| case.period.contains(&entry.at));
        let likely = likely_case(cases, entry.at);
        let case = likely.or_else(|| candidates.clone().min_by_key(|case| case.is_shared));
        context.case = likely.map(|case| case.name.clone());
        context.is_shared = likely.is_none() && case.is_some_and(|case| case.is_shared);
        context.has_sleep = case.is_some_and(|case| case.traffic.has_slept);

        let roles = (role(hosts, &entry.src), role(hosts, &entry.dest));
        // Each route has its own code for the error of a write, and for that of a read which may
        // feed one. A commit need not cause a sync.
        let is_write = writes.contains(&words) || is_commit(&words);
        let route = within
            .clone()
            .filter(|it| !is_sync(entry) && (is_write || writing_routes.contains(it)));
        let request = (entry.kind, roles, words.clone(), context.after.clone(), route, sent_for);
        context.within.clone_from(&within);

        // Outside the first execution's cases, only a new request is a point.
        let is_later =
            first_end.is_some_and(|end| end <= entry.at) || case.is_none() && !cases.is_empty();
        let earlier = *seen.entry(request.clone()).and_modify(|count| *count += 1).or_insert(0);
        if earlier > 0 && is_later {
            continue;
        }

        let case_key = match case.filter(|_| context.is_shared) {
            Some(case) => CaseKey::Unknown(case.period.start, earlier % candidates.count()),
            None => CaseKey::Known(context.case.clone()),
        };
        let group = *known.entry((request, case_key)).or_insert_with(|| {
            groups.push(Group { words, context, indices: Vec::new(), last_position: 0 });
            groups.len() - 1
        });
        groups[group].add(index, position, within.as_deref());
    }

    let mut repetitions = BTreeMap::new();
    for ((request, _), group) in &known {
        repetitions.entry(request).or_insert_with(Vec::new).push(*group);
    }
    choose(entries, groups, repetitions.into_values(), |it| connections[&it.connection])
}

/// The points of a few cases for each request. `repetitions` has the indices of each request's
/// groups, and `requests_beside` counts the requests on the connection of an entry.
fn choose(
    entries: &[Entry],
    mut groups: Vec<Group>,
    repetitions: impl Iterator<Item = Vec<usize>>,
    requests_beside: impl Fn(&Entry) -> usize,
) -> Vec<Point> {
    let mut chosen = Vec::new();
    for mut same in repetitions {
        same.sort_unstable();

        let is_handshake = same.iter().all(|&group| {
            let Group { last_position, indices, .. } = &groups[group];
            *last_position < HANDSHAKE_REQUESTS
                && requests_beside(&entries[indices[0]]) > HANDSHAKE_REQUESTS
                && !causes_sync(entries, indices[0])
        });

        for (repetition, &group) in same.iter().step_by(same.len().div_ceil(MAX_CASES)).enumerate()
        {
            groups[group].context.is_routine = is_handshake;
            groups[group].context.repetition = repetition;
            chosen.push((repetition, group));
        }
    }

    chosen.sort_unstable();
    chosen.into_iter().take(MAX_POINTS).map(|(_, group)| groups[group].to_point(entries)).collect()
}

/// The case of a request.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
enum CaseKey {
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
    fn add(&mut self, index: usize, position: usize, within: Option<&str>) {
        self.indices.push(index);
        self.last_position = self.last_position.max(position);
        self.context.within.take_if(|known| Some(known.as_str()) != within);
    }

    /// Some of its entries, each with the count of its trigger and its index. If any causes a sync,
    /// the middle one of those is included, and its position is returned too.
    fn sample(&self, entries: &[Entry]) -> (Vec<(u64, usize)>, Option<usize>) {
        let Entry { kind, src, dest, .. } = entries[self.indices[0]].clone();
        // A trigger counts all syncs of a host, and all requests that begin with its words.
        let is_counted = |it: &Entry| {
            it.kind == kind
                && !it.is_reply
                && it.dest == dest
                && (is_sync(it) || it.src == src && it.has_name(&self.words))
        };
        let counted =
            (0..=self.indices[self.indices.len() - 1]).filter(|&it| is_counted(&entries[it]));
        let own: Vec<(u64, usize)> = (1..)
            .zip(counted)
            .filter(|(_, index)| self.indices.binary_search(index).is_ok())
            .collect();
        let writes = Vec::from_iter(own.iter().filter(|(_, index)| causes_sync(entries, *index)));
        let write = writes.get(writes.len().saturating_sub(1) / 2).copied();
        let spread = own.iter().step_by(own.len().div_ceil(MAX_OCCURRENCES));
        let sample = BTreeSet::from_iter(spread.chain(write).copied());
        let position = sample.iter().position(|it| Some(it) == write);
        (sample.into_iter().collect(), position)
    }

    fn to_point(&self, entries: &[Entry]) -> Point {
        let Entry { kind, src, dest, .. } = entries[self.indices[0]].clone();
        let (own, writing_occurrence) = self.sample(entries);
        let middle = own[writing_occurrence.unwrap_or((own.len() - 1) / 2)].1;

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
            causes_sync: reply.is_some() && writing_occurrence.is_some(),
            after_kill_of: None,
            context: Context {
                silences: reply
                    .map(|it| [silence(middle, &dest), silence(it, &src)])
                    .unwrap_or_default(),
                writing_occurrence,
                ..self.context.clone()
            },
            words: self.words.clone(),
            kind,
            src,
            dest,
        }
    }
}

/// `enclosing` is the operation during which the request is sent. A server in the test's process
/// answers on a thread of its own, but a call has test code on its stack.
fn owner(request: &Entry, enclosing: Option<&Entry>) -> Owner {
    let SendingCode { has_test_code, functions, .. } = &request.code;
    let has_project_code = !functions.is_empty();
    match enclosing {
        Some(call) if call.is_call() && has_project_code && !has_test_code => Owner::Background,
        Some(_) => Owner::Operation,
        None if has_project_code && *has_test_code => Owner::Unmarked,
        None if has_project_code || request.src.as_str() != TEST => Owner::Background,
        None if *has_test_code => Owner::Test,
        None => Owner::Unknown,
    }
}

/// For each entry, the reply to the one request of the test that its sender is answering.
fn enclosing_requests(entries: &[Entry]) -> Vec<Option<&Entry>> {
    let (mut open, mut enclosing) = (BTreeMap::<_, &Entry>::new(), vec![None; entries.len()]);
    // Going backward leaves out the requests that are never answered.
    for (index, entry) in entries.iter().enumerate().rev() {
        // The test's host also sends the requests of an application that runs there.
        let is_of_application =
            entry.src != entry.dest && open.values().any(|it| it.dest == entry.src);
        if entry.src.as_str() != TEST || is_of_application {
            let mut served = open.values().copied().filter(|reply| reply.dest == entry.src);
            enclosing[index] = served.next().filter(|first| served.all(|it| it.name == first.name));
        } else if entry.is_reply {
            open.insert(entry.exchange_key(), entry);
        } else if !is_sync(entry) {
            open.remove(&entry.exchange_key());
        }
    }
    enclosing
}

/// Whether an entry is a sync, or a request that does more than prepare another one.
pub(crate) fn is_executed(entries: &[Entry], index: usize) -> bool {
    let entry = &entries[index];
    let is_refused = |end: &Entry| end.is_reply && end.content.is_preparation;
    is_sync(entry)
        || !entry.is_reply
            && !entry.content.is_preparation
            && !exchange(entries, index).last().is_some_and(is_refused)
}

/// Whether an entry is a request before whose reply its receiver syncs, or a host that it calls.
pub(crate) fn causes_sync(entries: &[Entry], index: usize) -> bool {
    let request = &entries[index];
    let is_caused = |it: &Entry| it.connection == request.connection || it.src == request.dest;
    !is_sync(request) && exchange(entries, index).iter().any(|it| is_sync(it) && is_caused(it))
}

fn is_sync(entry: &Entry) -> bool {
    entry.kind == PointKind::Sync
}

fn ends_exchange(request: &Entry, later: &Entry) -> bool {
    !is_sync(later) && later.exchange_key() == request.exchange_key()
}

/// The entries after a request, up to and including its reply, or the request that takes its place.
fn exchange(entries: &[Entry], index: usize) -> &[Entry] {
    const MAX_LENGTH: usize = 200;
    let request = &entries[index];
    let later = &entries[index + 1..];
    let end = later.iter().take(MAX_LENGTH).position(|it| ends_exchange(request, it));
    end.map_or(&[], |end| &later[..=end])
}

impl Point {
    /// The point with the hosts and the occurrences that it has in another run. If that has
    /// `cases`, only the point's own one counts.
    pub(crate) fn counterpart(
        &self,
        hosts: &[PlannedHost],
        entries: &[Entry],
        cases: &[CaseRun],
    ) -> Option<Self> {
        let Context { after, within, case, .. } = &self.context;
        let others =
            after.iter().flat_map(|writes| writes.split(SEPARATOR)).chain(within.as_deref());
        let words = |entry: &Entry| {
            if entry.has_name(&self.words) {
                return self.words.clone();
            }
            let known = others.clone().filter(|words| entry.has_name(words));
            known.max_by_key(|words| words.len()).unwrap_or(&entry.name).to_owned()
        };
        let mut candidates = points(hosts, entries, cases, words);
        candidates.retain(|new| {
            covers(hosts, self, new) && (cases.is_empty() || new.context.case == *case)
        });
        let distance = |Self { context, .. }: &Self| {
            (
                context.after != *after,
                context.owner != self.context.owner,
                context.within != *within,
            )
        };
        let Self { src, dest, occurrences, context, .. } =
            candidates.into_iter().min_by_key(distance)?;
        let Context { after, within, writing_occurrence, .. } = context;
        let context = Context { after, within, writing_occurrence, ..self.context.clone() };
        Some(Self { src, dest, occurrences, context, ..self.clone() })
    }
}

/// Whether `other` is between the same roles, and begins with the same words.
pub(crate) fn covers(hosts: &[PlannedHost], point: &Point, other: &Point) -> bool {
    let key = |it: &Point| (it.kind, role(hosts, &it.src), role(hosts, &it.dest));
    key(point) == key(other) && name::begins_with(&other.words, &point.words)
}

#[cfg(test)]
mod tests;
