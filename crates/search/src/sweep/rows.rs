//! One row for each cause of a sweep's failures.
//!
//! - `grouping`: which failures have the same cause, and its name;
//! - `text`: a row in the terminal and in the results.

mod grouping;
mod text;

use std::collections::{BTreeMap, BTreeSet};

use glomers_check::{CompactSort, FindingKind, Validity};
use glomers_data::{Effect, Extent};
use glomers_plan::cluster_file::accepted::Accepted;
use glomers_text::Template;
use glomers_verdict::cases::acceptance::Tracing;
use glomers_verdict::cases::{CaseResult, CaseVerdict, Cause, Reason, acceptance};
use serde::{Deserialize, Serialize};

use self::grouping::{Identity, Occurrence};
use super::SeedResult;
use super::problems::Problem;

/// A cause of failures that is wrong or needs review.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct CaseRow {
    /// It follows from the cause in its lowest seed. Empty in the files of earlier versions.
    #[serde(default)]
    pub name: String,
    /// Wrong if any seed has proven that.
    #[serde(rename = "fate")]
    pub verdict: CaseVerdict,
    /// The cause in its first seed.
    #[serde(default)]
    cause: Option<Cause>,
    /// The writes that are repeated or missing only in other seeds.
    #[serde(default)]
    other_writes: Vec<String>,
    /// The further operations that have the same defect.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    other_operations: Vec<String>,
    /// The cases that had it. Empty for the failure of a server.
    pub cases: Vec<String>,
    /// The whole message in its first seed. Empty if no assertion has seen the effect.
    pub message: String,
    /// What that message is in any seed.
    #[serde(default)]
    template: Option<Template>,
    /// One example of each further message.
    #[serde(default)]
    pub other_messages: Vec<String>,
    /// The fault of its first seed.
    pub fault: String,
    /// What the control runs have shown.
    pub reason: String,
    /// What to change, without the prefix `hint:`.
    #[serde(default)]
    pub hint: Option<String>,
    /// The seeds that had it. The first is the best example, and the others are in order.
    pub seeds: Vec<u64>,
    /// The entries that would accept it.
    pub entries: Vec<Accepted>,
    /// The name of the run of its first seed that is stored.
    pub run: Option<String>,
}

/// What a row rests on, the strongest first.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Evidence {
    /// The data lacks a write, or has one twice.
    WrongWrite,
    CommonDefect,
    WrongError,
    OtherData,
    Assertion,
    Unseen,
}

fn of_servers(results: &[SeedResult]) -> impl Iterator<Item = CaseRow> {
    let mut rows = BTreeMap::new();
    for result in results {
        for problem in &result.problems {
            let Some(message) = &problem.server else { continue };
            let row = rows.entry(message).or_insert_with(|| CaseRow {
                name: Identity::Server(message.clone()).name(),
                verdict: CaseVerdict::Wrong,
                cause: None,
                other_writes: Vec::new(),
                other_operations: Vec::new(),
                cases: Vec::new(),
                message: problem.sentence.clone(),
                template: None,
                other_messages: Vec::new(),
                fault: result.variation.clone(),
                reason: String::new(),
                hint: result.hint.clone().or_else(|| hint_for_server(problem)),
                seeds: Vec::new(),
                entries: vec![Accepted::of_server(message.clone())],
                run: None,
            });
            row.seeds.push(result.seed);
        }
    }
    rows.into_values()
}

fn hint_for_server(problem: &Problem) -> Option<String> {
    let has_exited = problem.kinds.iter().any(|kind| kind == FindingKind::NodeExited.name());
    let hint = "handle the error instead of exiting. If a supervisor restarts this program, set \
        `restart = true` for its host.";
    has_exited.then(|| hint.to_owned())
}

impl SeedResult {
    /// Whether the rows of its cases explain its verdict, and no other problem is as serious.
    pub(super) fn has_rows(&self) -> bool {
        let validity = Validity::from(self.validity);
        self.cases.iter().any(|it| it.counts() && it.reason.verdict().validity() == validity)
            && self.problems.iter().all(|problem| problem.validity() < validity)
    }

    /// Like [`Self::has_rows`], but the rows of servers count too.
    pub(super) fn is_in_rows(&self) -> bool {
        let failures = || self.problems.iter().filter(|it| it.validity() == Validity::Invalid);
        self.has_rows() || failures().next().is_some() && failures().all(|it| it.server.is_some())
    }
}

impl CaseRow {
    /// The verdict and the name of the row that a result would have alone. `None` if it does not
    /// count.
    pub fn alone(result: &CaseResult) -> Option<(CaseVerdict, String)> {
        let name = || Identity::of(result, result.template()).name();
        result.counts().then(|| (result.reason.verdict(), name()))
    }

    /// The rows of the cases, those with the best evidence first, and then the failures of servers.
    pub fn of(results: &[SeedResult]) -> Vec<Self> {
        let groups = grouping::group(results).into_iter();
        let mut rows = Vec::from_iter(groups.map(|(identity, all)| Self::new(&identity, all)));
        rows.extend(of_servers(results));
        rows.compact_sort_by_key(|row| {
            (row.is_of_server(), row.verdict, row.evidence(), row.seeds[0])
        });
        rows
    }

    fn new(identity: &Identity, mut all: Vec<Occurrence<'_>>) -> Self {
        let seeds = BTreeSet::from_iter(all.iter().map(|it| it.seed.seed));
        all.compact_sort_by_key(|it| (it.result.reason.verdict(), it.result.cause.is_none()));
        let Occurrence { seed, result, .. } = all[0];
        let verdict = result.reason.verdict();
        // A seed's own hint rules out the kind of fault that a wrong result needs.
        let hint = seed.hint.as_deref().filter(|_| verdict == CaseVerdict::Wrong);

        let effects = Vec::from_iter(all.iter().filter_map(|it| it.result.effect()));
        let (own, others): (Vec<&Effect>, Vec<_>) =
            effects.iter().partition(|it| it.operation == effects[0].operation);
        let other_operations = distinct(others.iter().map(|effect| effect.operation.clone()));
        let mut writes = distinct(own.iter().flat_map(|effect| effect.wrong_writes()));
        writes.retain(|name| !effects[0].wrong_writes().any(|shown| shown == *name));

        let mut seen = BTreeSet::from([&all[0].template]);
        let others =
            all.iter().filter(|it| !it.result.message.is_empty() && seen.insert(&it.template));
        let has_details = result.reason == Reason::Overlap;
        Self {
            name: identity.name(),
            verdict,
            cause: all.iter().find_map(|it| it.result.cause.clone()),
            other_writes: writes.into_iter().map(str::to_owned).collect(),
            other_operations,
            cases: distinct(all.iter().map(|it| it.result.case.clone())),
            message: if has_details { &seed.sentence } else { result.text() }.to_owned(),
            template: Some(all[0].template.clone()),
            other_messages: others.map(|it| it.result.text().to_owned()).collect(),
            fault: seed.variation.clone(),
            reason: result.explanation(),
            hint: hint.or(result.hint()).map(str::to_owned),
            seeds: distinct([seed.seed].into_iter().chain(seeds)),
            entries: entries(&all),
            run: None,
        }
    }

    fn evidence(&self) -> Evidence {
        match &self.cause {
            Some(Cause::Effect(effect)) if effect.extent == Extent::Unseen => Evidence::Unseen,
            Some(Cause::Effect(effect)) if effect.site.common_defect.is_some() => {
                Evidence::CommonDefect
            }
            Some(Cause::Effect(effect)) if effect.extent == Extent::Other => Evidence::OtherData,
            Some(Cause::Effect(_)) => Evidence::WrongWrite,
            Some(Cause::Error(_)) => Evidence::WrongError,
            Some(Cause::Request(_)) | None => Evidence::Assertion,
        }
    }

    /// Whether it is an exit or a violated assertion of a server.
    pub fn is_of_server(&self) -> bool {
        self.cases.is_empty()
    }

    /// Whether a fault has left the data in a state that it should never have.
    pub fn has_effect(&self) -> bool {
        self.effect().is_some()
    }

    /// The tables and fields in which the data differs from that before or after its operation.
    pub fn data(&self) -> Vec<String> {
        let effect = self.effect().into_iter();
        distinct(effect.flat_map(|effect| effect.names().chain(effect.remains.iter().cloned())))
    }

    /// Whether these entries have it, or leave nothing of its effect.
    pub fn is_accepted(&self, known: &[Accepted]) -> bool {
        let is_harmless = |name: &str| known.iter().any(|entry| entry.covers_data(name));
        self.entries.iter().all(|entry| known.contains(entry))
            || self.message.is_empty()
                && self.effect().is_some_and(|it| it.without(is_harmless).is_none())
    }

    fn effect(&self) -> Option<&Effect> {
        self.cause.as_ref()?.effect()
    }
}

/// One entry for the cause in each operation, and one for the planned faults that had only its
/// message.
fn entries(all: &[Occurrence<'_>]) -> Vec<Accepted> {
    let has_cause = all.iter().any(|it| it.result.cause.is_some());
    let (unexplained, explained): (Vec<_>, Vec<_>) = all.iter().partition(|it| {
        has_cause && it.result.cause.is_none() && it.seed.tracing() == Tracing::Done
    });
    let entry = |part: Vec<&Occurrence<'_>>| {
        let verdict = part.iter().map(|it| it.result.reason.verdict()).min()?;
        let failures = Vec::from_iter(part.iter().map(|it| (it.result, &it.template)));
        Some(acceptance::entry_for(&failures, verdict))
    };
    let effect_of = |it: &Occurrence<'_>| it.result.effect().map(Identity::of_effect);
    let first = all.iter().find_map(effect_of);
    let mut parts = BTreeMap::<_, Vec<_>>::new();
    for occurrence in explained {
        parts.entry(effect_of(occurrence).or(first.clone())).or_default().push(occurrence);
    }
    parts.into_values().chain([unexplained]).filter_map(entry).collect()
}

/// The first of each set of equal items, in their order.
fn distinct<T: Ord + Clone>(items: impl Iterator<Item = T>) -> Vec<T> {
    let mut seen = BTreeSet::new();
    items.filter(|item| seen.insert(item.clone())).collect()
}

#[cfg(test)]
mod tests;
