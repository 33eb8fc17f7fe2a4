//! Which failures have the same cause.

use std::collections::{BTreeMap, BTreeSet};

use glomers_data::{CommonDefect, Difference, Effect, Extent, Site, WriteOutcome};
use glomers_run::test_host::Assertion;
use glomers_text::{Template, stable_hash};
use glomers_verdict::cases::{CaseResult, CaseVerdict, Cause};
use glomers_wire::name;

use crate::sweep::SeedResult;

/// What the failures of one row have in common, the most informative kind first.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Identity {
    Effect { operation: String, extent: Extent, is_acknowledged: bool, data: Vec<String> },
    Common(CommonDefect),
    Error(String),
    Request(String),
    Assertion(Template),
    Server(Template),
}

/// One failure in one seed.
pub(super) struct Occurrence<'a> {
    pub(super) seed: &'a SeedResult,
    pub(super) result: &'a CaseResult,
    /// The most general one that any seed has learned for its message.
    pub(super) template: Template,
}

/// The failures of one attempt of a case that have the same verdict.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct Attempt {
    seed: u64,
    index: usize,
    verdict: CaseVerdict,
}

impl Identity {
    pub(super) fn of(result: &CaseResult, template: Template) -> Self {
        match &result.cause {
            Some(Cause::Effect(effect)) => {
                effect.site.common_defect.map_or_else(|| Self::of_effect(effect), Self::Common)
            }
            Some(Cause::Error(error)) => Self::Error(error.clone()),
            Some(Cause::Request(name)) => Self::Request(name.clone()),
            None => Self::Assertion(template),
        }
    }

    /// That of an effect in its own operation.
    pub(super) fn of_effect(effect: &Effect) -> Self {
        Self::Effect {
            operation: effect.operation.clone(),
            extent: effect.extent,
            is_acknowledged: effect.breaks_promise(),
            data: effect.differences.iter().map(Difference::identity).collect(),
        }
    }

    /// Six consonants, which spell neither a word nor the number of a row.
    pub(super) fn name(&self) -> String {
        const LETTERS: &[u8; 16] = b"bcdfghkmnprstvwz";
        let hash = stable_hash(&match self {
            Self::Effect { operation, extent, is_acknowledged, data } => {
                format!("effect {} {is_acknowledged} {operation}{}", *extent as u8, data.concat())
            }
            Self::Common(defect) => format!("common {}", *defect as u8),
            Self::Error(error) => format!("error {error}"),
            Self::Request(name) => format!("request {name}"),
            Self::Assertion(message) => format!("assertion {}", message.as_str()),
            Self::Server(message) => format!("server {}", message.as_str()),
        });
        // Similar messages must not get similar names, so the bits are mixed once more.
        let hash = stable_hash(&format!("{:08x}", hash.swap_bytes())) as usize;
        (2..8).map(|digit| char::from(LETTERS[(hash >> (4 * digit)) % LETTERS.len()])).collect()
    }
}

/// The failures of each row, in the order of their seeds.
pub(super) fn group(results: &[SeedResult]) -> BTreeMap<Identity, Vec<Occurrence<'_>>> {
    let all = occurrences(results);
    let mut identities = identities(&all);
    join_defects(&all, &mut identities);
    join_loops(&all, &mut identities);
    join_consequences(&all, &mut identities);
    let mut groups: BTreeMap<_, Vec<_>> = BTreeMap::new();
    for (identity, occurrence) in identities.into_iter().zip(all) {
        groups.entry(identity).or_default().push(occurrence);
    }
    groups
}

/// A failure need not recur in the reruns of its seed, so the seeds share their templates.
fn occurrences(results: &[SeedResult]) -> Vec<Occurrence<'_>> {
    let all = results.iter().flat_map(|seed| seed.proven_cases().map(move |it| (seed, it)));
    let failures = Vec::from_iter(all.filter(|(_, result)| result.counts()));
    let learned = BTreeSet::from_iter(failures.iter().filter_map(|(_, result)| {
        Some((&result.case, result.assertion.as_ref()?.learned.as_ref()?))
    }));
    let template = |result: &CaseResult| {
        let own = result.template();
        let fitting = learned.iter().filter(|it| *it.0 == result.case && it.1.matches(&own));
        fitting.map(|it| it.1).max_by_key(|it| it.mask_count()).cloned().unwrap_or(own)
    };
    let occurrence = |&(seed, result)| Occurrence { seed, result, template: template(result) };
    failures.iter().map(occurrence).collect()
}

/// A failure without a cause gets the one that another seed has found for its case and message,
/// unless that is an effect which its own data does not have.
fn identities(all: &[Occurrence<'_>]) -> Vec<Identity> {
    let own = |it: &Occurrence<'_>| Identity::of(it.result, it.template.clone());
    let mut causes = BTreeMap::new();
    for traced in all.iter().filter(|it| it.result.cause.is_some()) {
        causes.entry((&traced.result.case, &traced.template)).or_insert(traced);
    }
    let identity = |it: &Occurrence<'_>| match causes.get(&(&it.result.case, &it.template)) {
        Some(traced) if traced.result.effect().is_some() && it.seed.has_compared_data() => own(it),
        Some(traced) if it.result.cause.is_none() => own(traced),
        _ => own(it),
    };
    all.iter().map(identity).collect()
}

/// Equal effects have one defect if they share their operation, the request that the fault has met
/// or repeated, or the command and functions of the former. Lines don't count, since they change
/// with each edit.
fn join_defects(all: &[Occurrence<'_>], identities: &mut [Identity]) {
    let mut firsts = BTreeMap::new();
    for (index, effect) in
        all.iter().enumerate().filter_map(|(index, it)| Some((index, it.result.effect()?)))
    {
        let Site { request, functions, .. } = &effect.site;
        let at = |site: String| Identity::of_effect(&Effect { operation: site, ..effect.clone() });
        let written = if effect.is_of_whole_operation() { &[][..] } else { &effect.remains };

        let mut keys = vec![(Identity::of_effect(effect), None)];
        if let Some(request) = request {
            keys.push((at(request.clone()), Some(written)));
            let command = name::commands(request).next().filter(|_| !functions.is_empty());
            keys.extend(command.map(|it| (at(format!("{it} {functions:?}")), Some(written))));
        }
        let repeated = effect.writes.iter().find(|it| it.outcome == WriteOutcome::Repeated);
        keys.extend(repeated.map(|write| (at(write.name.clone()), Some(written))));
        for key in keys {
            let first = *firsts.entry(key).or_insert(index);
            join(identities, index, first);
        }
    }
}

/// An assertion in a loop has a message for each input. Messages that it has reported together get
/// the least of their identities.
fn join_loops(all: &[Occurrence<'_>], identities: &mut [Identity]) {
    let mut firsts = BTreeMap::new();
    for (index, attempt) in attempts(all, identities) {
        if let Some(position) = all[index].result.assertion.as_ref().and_then(Assertion::position) {
            let first = *firsts.entry((attempt, position)).or_insert(index);
            match identities[first] < identities[index] {
                true => join(identities, index, first),
                false => join(identities, first, index),
            }
        }
    }
}

/// A message that is never the first of its attempt joins the row of the message that it follows.
fn join_consequences(all: &[Occurrence<'_>], identities: &mut [Identity]) {
    let attempts = attempts(all, identities);
    let mut firsts = BTreeMap::new();
    for &(index, attempt) in &attempts {
        firsts.entry(attempt).or_insert(index);
    }
    let independent = BTreeSet::from_iter(firsts.values().map(|&it| identities[it].clone()));
    for (index, attempt) in attempts {
        if !independent.contains(&identities[index]) {
            join(identities, index, firsts[&attempt]);
        }
    }
}

/// The index and the attempt of each failure that has no known cause.
fn attempts(all: &[Occurrence<'_>], identities: &[Identity]) -> Vec<(usize, Attempt)> {
    let untraced = (0..all.len()).filter(|&it| matches!(identities[it], Identity::Assertion(_)));
    let attempt = |Occurrence { seed, result, .. }: &Occurrence<'_>| {
        let index = result.assertion.as_ref()?.attempt?;
        Some(Attempt { seed: seed.seed, index, verdict: result.reason.verdict() })
    };
    untraced.filter_map(|index| Some((index, attempt(&all[index])?))).collect()
}

/// Gives all failures with the identity at index `from` the one at index `to`.
fn join(identities: &mut [Identity], from: usize, to: usize) {
    if identities[from] != identities[to] {
        let (old, new) = (identities[from].clone(), identities[to].clone());
        identities.iter_mut().filter(|it| **it == old).for_each(|it| it.clone_from(&new));
    }
}
