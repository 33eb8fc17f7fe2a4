//! A `write` to a service that replaced a change which its node had not read. Values are only
//! compared for equality, so their format does not matter.

use glomers_check::{Text, text};
use glomers_run::rounds::REACTION;

use crate::case::Case;
use crate::recording::{Incident, Recording, Transfer};
use crate::step::{Importance, Step};
use crate::store::{Access, Effect};
use crate::wording::{key, name, short_value};

/// How many earlier accesses are searched for the read behind a write.
const MAX_DISTANCE: usize = 2_000;

pub(super) struct Overwrite<'a> {
    pub(super) write: &'a Access<'a>,
    pub(super) replaced: &'a Access<'a>,
    /// The last read of the key whose reply the node had received, since it last started.
    pub(super) read: Option<&'a Access<'a>>,
}

impl<'a> Overwrite<'a> {
    pub(super) fn new(case: &'a Case<'_>, write: &'a Access<'a>) -> Option<Self> {
        let run = case.run;
        let store = case.store();
        if write.effect != Effect::Write || !store.is_data(write) {
            return None;
        }
        let replaced = store.previous(write)?;
        let node = write.node();
        let sent = write.request.sequence();
        let has_crashed =
            |since: &Access<'_>| run.crash(node, since.request.sequence()..sent).is_some();

        let earlier =
            &store.accesses[..store.accesses.partition_point(|it| it.reply.sequence() < sent)];
        let reads = earlier.iter().rev().take(MAX_DISTANCE).filter(|read| {
            (read.key, read.effect, read.node()) == (write.key, Effect::Read, node)
                && read.reply.arrives_before(sent)
        });
        let read = reads.clone().max_by_key(|read| read.reply.arrival());
        let read = read.filter(|read| !has_crashed(read));
        if read.is_some_and(|read| read.hash == replaced.hash) {
            return None;
        }

        let is_unseen = match replaced.node() == node && !has_crashed(replaced) {
            // A node knows its own writes, unless two of its handlers read the same value.
            true => read.is_some_and(|read| {
                reads.filter(|other| other.hash == read.hash).count() > 1
                    && is_reaction(write, read)
                    && are_for_concurrent_updates(run, replaced, write)
            }),
            false => read.is_some() || write.hash != replaced.hash,
        };
        is_unseen.then_some(Self { write, replaced, read })
    }

    /// The first overwrite before `end` whose node had read neither `change` nor a later state.
    pub(super) fn of_change(case: &'a Case<'_>, change: &Access<'a>, end: u64) -> Option<Self> {
        let store = case.store();
        let later = store.accesses.iter().skip_while(|it| it.reply.index <= change.reply.index);
        let of_key = later
            .take_while(|it| it.reply.sequence() < end)
            .filter(|it| it.key == change.key && it.is_ordered());
        let mut overwrites = of_key.filter_map(|write| Self::new(case, write));
        overwrites.find(|found| found.read.is_none_or(|read| store.predates(read, change)))
    }

    /// The crash after which the node wrote the key without reading it.
    fn crash(&self, run: &'a Recording) -> Option<&'a Incident> {
        let period = self.replaced.request.sequence()..self.write.request.sequence();
        run.crash(self.write.node(), period).filter(|_| self.read.is_none())
    }

    pub(super) fn sentence(&self, run: &'a Recording) -> Text {
        let Self { write, replaced, read } = self;
        let writer = name(write.node());
        let other = name(replaced.node());
        let circumstance = match read {
            Some(_) if replaced.node() == write.node() => {
                text!(", which it had written for a concurrent request")
            }
            Some(read) if !is_reaction(write, read) => {
                text!(" from {}, which it had not read", other)
            }
            Some(read) if read.reply.sent < replaced.reply.sent => {
                text!(", which {} had written after {} read the key", other, writer.clone())
            }
            Some(_) => text!(" from {}, which its read had missed", other),
            None if self.crash(run).is_some() => text!(" after a restart, without reading the key"),
            None => text!(" from {}, without reading it first", other),
        };
        text!(
            "{} wrote {} to key {} in {}, replacing {}{}.",
            writer,
            short_value(write).unwrap_or_else(|| "a value".into()),
            key(write),
            name(&write.request.dest),
            short_value(replaced).unwrap_or_else(|| "another one".into()),
            circumstance
        )
    }

    pub(super) fn hint(&self, run: &'a Recording) -> Option<&'static str> {
        // A `cas` only helps a node that computes the new value from the old one.
        let is_based_on = |read: &Access<'_>| {
            updates_during(run, self.write).any(|update| is_during(run, read, update))
        };
        if self.crash(run).is_some() {
            Some("`init` also arrives after a restart. Create a key only if it is missing.")
        } else if self.read.is_some_and(is_based_on) {
            Some("a `write` replaces whatever is there. Use `cas`, and retry if it fails.")
        } else {
            None
        }
    }

    pub(super) fn steps(&self, run: &'a Recording) -> Vec<Step> {
        let read = self.read.filter(|read| is_reaction(self.write, read));
        let writes = run.show(&[self.replaced.request, self.write.request]);
        let mut steps = Vec::from_iter(writes.into_iter().map(|step| step.of(Importance::Cause)));
        steps.extend(run.show(read.map(|read| read.request).as_slice()));
        steps.extend(self.crash(run).map(Incident::step));
        steps
    }
}

/// Whether a node made two accesses while it handled two different updates that overlapped.
fn are_for_concurrent_updates(run: &Recording, one: &Access<'_>, other: &Access<'_>) -> bool {
    let second: Vec<&Transfer> = updates_during(run, other).collect();
    updates_during(run, one).any(|first| {
        let end = run.handling(first).end;
        second.iter().any(|second| second.index != first.index && second.arrives_before(end))
    })
}

/// The updates that a node was handling when it made an access. Another node may have forwarded
/// them.
fn updates_during<'a>(
    run: &'a Recording,
    access: &Access<'_>,
) -> impl Iterator<Item = &'a Transfer> {
    run.transfers.iter().filter(move |request| {
        is_during(run, access, request)
            && (run.call_of(request).is_some() || run.reply_to(request).is_some())
            && request.kind() != Some("read")
    })
}

fn is_during(run: &Recording, access: &Access<'_>, request: &Transfer) -> bool {
    *access.node() == request.dest && run.handling(request).contains(&access.request.sequence())
}

fn is_reaction(write: &Access<'_>, read: &Access<'_>) -> bool {
    read.reply.arrival().is_some_and(|at| write.request.sent.time.since(at.time) < REACTION)
}
