//! Runs one test under many seeds, and reports which failures occurred, and how often.
//!
//! A seed gets its plan in `campaign`, runs in `seed`, and gets its verdict from `judge`.
//!
//! - `limits`: what the user has decided; `probe`: what the system has; `promise`: what it must
//!   survive; `setup`: these together;
//! - `strategies`: the table of the ways to look for bugs; `turn` and `swarm`: their shared steps;
//! - `varied`: the values of a cluster file's settings in each seed, and their upgrades;
//! - `backlog`: the seeds whose failed runs have no verdict yet;
//! - `goals`: the nodes' assertions that must hold in at least one run;
//! - `cases`: the verdicts on a test program's cases; `problems`: a seed's other failures;
//! - `rows`: the failures by cause; `acceptance`: their filter;
//! - `doubts`: the seeds that are unknown, or valid only with an excuse;
//! - `findings`: the rows, failures and doubts as one list, from which every report is rendered;
//! - `report`: the results of all seeds, and the verdict; `effects`: what each strategy did;
//! - `tried`: the planned faults of one seed; `coverage` and `grid`: those of all seeds;
//! - `comparisons`: how far the data was compared after them;
//! - `table`: the events by faults, from which a workload gets its episodes.

pub mod acceptance;
pub mod backlog;
pub mod campaign;
pub mod cases;
mod comparisons;
pub mod coverage;
pub mod doubts;
pub mod effects;
mod findings;
mod goals;
pub mod grid;
pub mod limits;
pub mod probe;
pub(crate) mod problems;
mod promise;
pub mod report;
pub mod rows;
mod seed;
pub mod setup;
pub mod strategies;
mod swarm;
mod table;
pub(crate) mod tried;
mod turn;
mod varied;

use std::collections::btree_map::Entry;
use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

use glomers_check::{RemarkKind, Validity};
use glomers_run::account::CommandTally;
use glomers_run::nemeses::STALL;
use glomers_text::count;
use glomers_verdict::cases::CaseResult;
use glomers_verdict::cases::checker::ALLOWED_FAILURES;
use glomers_verdict::effects::{Untested, omissions};
use glomers_verdict::facts::Policy;
use glomers_verdict::{Conclusion, Failure};
use serde::{Deserialize, Serialize};

use self::backlog::UnfinishedSeed;
pub use self::findings::{Finding, Findings, Group};
pub use self::goals::Goals;
pub use self::limits::Swarm;
use self::problems::Problem;
pub use self::report::Report;
pub use self::seed::Seed;
use self::tried::{EpisodeResult, ServiceResult, TrialResult};
use crate::judge::{Judged, Replacement, is_inconclusive};
use crate::service::results::case_results;

/// Increases whenever the same options and seed give a different run or verdict than in an earlier
/// release. Results of different generations must not be counted together.
pub const GENERATION: u32 = 8;

/// The outcome of one run of a sweep.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct SeedResult {
    /// The seed.
    pub seed: u64,
    /// The variation of the plan that the seed chose; empty if nothing is varied.
    pub variation: String,
    /// The strategy that planned the seed; empty in the results of earlier versions.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub strategy: String,
    /// How often each kind of fault took effect.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub effects: BTreeMap<String, u64>,
    /// Whether the run is valid.
    pub validity: Verdict,
    /// How it failed, if it is invalid.
    pub failure: Option<Failure>,
    /// Whether the run is inconclusive, and so counts neither as valid nor as invalid. Its verdict
    /// is then [`Verdict::Unknown`].
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub tested_too_little: bool,
    /// The verdict in one sentence.
    pub sentence: String,
    /// How many operations were invoked.
    pub operations: u64,
    /// How many of them succeeded, if the run had faults.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub succeeded_under_faults: Option<u64>,
    /// How long the run took in virtual time, in milliseconds.
    pub virtual_ms: u64,
    /// The hash over every event.
    #[serde(with = "hex")]
    pub trace_hash: u64,
    /// The nodes' assertions that must hold in at least one run.
    #[serde(default, skip_serializing_if = "Goals::is_empty")]
    pub goals: Goals,
    /// What the run did not test. A sweep needs a valid run that lacks nothing.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub untested: Option<Untested>,
    /// The first part of the fault script that was left out, in a sentence.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub omission: Option<String>,
    /// How often a thread was stalled, if the run looked for races.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub stalls: Option<u64>,
    /// The kinds of stalls that were impossible, in a sentence.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub stall_restriction: Option<String>,
    /// What it tried, if the sweep has planned its faults.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub service: Option<ServiceResult>,
    /// Which episodes it tried.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub episodes: Option<EpisodeResult>,
    /// The exits of nodes that a disk error or SIGTERM has excused, with their last lines.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub excused_exits: Vec<String>,
    /// The messages of the test program's failures that a fault explains.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub allowed_failures: Vec<String>,
    /// The cases of a test program that met a fault, or failed.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub cases: Vec<CaseResult>,
    /// What else keeps the run of a cluster from being valid.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub problems: Vec<Problem>,
    /// The first limitation because of which the seed may not repeat, in a sentence.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub unrepeatable: Option<String>,
    /// What would decide the run, or rule out a choice that its failure may need.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub hint: Option<String>,
    /// What tells its failure from others of the same kind.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub symptom: Option<String>,
    /// Its first faults as lines of a script, if it has failed.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub faults: Vec<String>,
    /// What became of its operator commands.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub commands: Vec<CommandTally>,
    /// Whether it is valid only with a longer recovery time.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub recovered_slowly: bool,
}

/// A verdict as sweeps store it.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Verdict {
    /// No violation was found.
    Valid,
    /// A violation was found.
    Invalid,
    /// The run proves nothing, or a checker gave up.
    Unknown,
}

impl From<Validity> for Verdict {
    fn from(validity: Validity) -> Self {
        match validity {
            Validity::Valid => Self::Valid,
            Validity::Invalid => Self::Invalid,
            Validity::Unknown => Self::Unknown,
        }
    }
}

impl From<Verdict> for Validity {
    fn from(verdict: Verdict) -> Self {
        match verdict {
            Verdict::Valid => Self::Valid,
            Verdict::Invalid => Self::Invalid,
            Verdict::Unknown => Self::Unknown,
        }
    }
}

impl SeedResult {
    /// The result of a seed. No search fails one in another way, and only the accepted failures
    /// change its verdict.
    pub(crate) fn of<T>(seed: u64, judged: &Judged<T>, is_varied: bool) -> Self {
        let result = Self::of_run(seed, &judged.run().conclusion, is_varied);
        let has_waited = judged.replacement() == Some(&Replacement::LongerWait);
        Self { recovered_slowly: has_waited && result.validity == Verdict::Valid, ..result }
    }

    /// The message of a valid seed's first excused failure, or else the seed's verdict.
    pub fn message(&self) -> &str {
        let excused = self.allowed_failures.first().filter(|_| self.validity == Verdict::Valid);
        excused.unwrap_or(&self.sentence)
    }

    /// Its planned fault, if it has exactly one.
    fn trial(&self) -> Option<&TrialResult> {
        self.service.as_ref()?.trial.as_ref()
    }

    fn has_compared_data(&self) -> bool {
        self.trial().and_then(|trial| trial.data.as_ref()).is_some_and(|data| data.is_read)
    }

    /// Its cases, without the wrong ones of an unknown seed. A limit of virtual time may have
    /// caused those.
    fn proven_cases(&self) -> impl Iterator<Item = &CaseResult> {
        self.cases.iter().filter(|case| case.reason.verdict().validity() <= self.validity.into())
    }

    fn of_run(seed: u64, conclusion: &Conclusion, is_varied: bool) -> Self {
        let is_inconclusive = is_inconclusive(conclusion, is_varied);
        let sentence = match conclusion.headline {
            None if is_inconclusive => {
                format!("Only {} succeeded.", count(conclusion.counts.ok, "operation"))
            }
            _ => conclusion.sentence.clone(),
        };
        let account = &conclusion.facts.account;
        let allowed = conclusion
            .results
            .get("workload")
            .and_then(|it| it.get(ALLOWED_FAILURES)?.as_sequence());
        let is_undecided_test =
            (conclusion.facts.policy, conclusion.validity) == (Policy::Test, Validity::Unknown);
        let has_own_hint = is_undecided_test || conclusion.facts.has_failed_restarts();
        let hint = conclusion
            .all_findings()
            .find(|it| has_own_hint && it.remark == Some(RemarkKind::Hint));
        let mut limits = conclusion.model_limits.iter();
        let unrepeatable = limits.find(|limit| limit.deviation.affects_repeatability());
        let cases = case_results(&conclusion.facts);
        Self {
            service: None,
            episodes: None,
            excused_exits: account.excused_exits.clone(),
            problems: problems::of(conclusion, &cases),
            cases,
            unrepeatable: unrepeatable.map(ToString::to_string),
            recovered_slowly: false,
            commands: account.commands.clone(),
            symptom: conclusion.failure.as_ref().and_then(|failure| failure.symptom.clone()),
            faults: conclusion
                .failure
                .iter()
                .flat_map(|_| first_faults(&conclusion.faults.to_string()))
                .collect(),
            allowed_failures: allowed
                .into_iter()
                .flatten()
                .filter_map(|it| Some(it.as_str()?.to_owned()))
                .collect(),
            hint: hint.map(|hint| hint.sentence.clone()),
            seed,
            variation: String::new(),
            strategy: String::new(),
            effects: BTreeMap::new(),
            validity: if is_inconclusive { Verdict::Unknown } else { conclusion.validity.into() },
            failure: conclusion.failure.clone().filter(|_| !is_inconclusive),
            tested_too_little: is_inconclusive,
            sentence,
            operations: conclusion.counts.invoked,
            succeeded_under_faults: account
                .hits()
                .find(|it| it.name != STALL)
                .map(|_| conclusion.counts.ok),
            virtual_ms: conclusion.ended_at.as_ns() / 1_000_000,
            trace_hash: conclusion.trace_hash,
            goals: Goals::of(&conclusion.properties),
            untested: Untested::of(account),
            stalls: account.stalls_threads.then(|| account.stalls()),
            stall_restriction: account.stall_restriction.clone(),
            omission: omissions(account).next().map(|warning| warning.sentence),
        }
    }
}

/// The first statements of a script, and a comment that counts the others.
fn first_faults(script: &str) -> Vec<String> {
    const MAX_FAULTS: usize = 6;
    let mut lines = script.lines().filter(|line| !line.is_empty() && !line.starts_with('#'));
    let mut faults: Vec<String> = lines.by_ref().take(MAX_FAULTS).map(str::to_owned).collect();
    faults.extend(lines.next().map(|_| format!("# and {} more", 1 + lines.count())));
    faults
}

/// Results of one sweep, from any number of machines and in any order.
#[derive(Debug, Clone, Default)]
pub struct Results {
    by_seed: BTreeMap<u64, SeedResult>,
    unfinished: BTreeMap<u64, UnfinishedSeed>,
    goals: Goals,
    differing: BTreeSet<u64>,
}

impl Results {
    /// Adds a result. If a seed is added twice, the worse result counts.
    ///
    /// Strips from `result` the goals that earlier results have. The stripped result is small, and
    /// gives the same report when merged with those.
    pub fn add(&mut self, result: &mut SeedResult) {
        self.goals.keep_new(&mut result.goals);
        if let Some(failure) = &mut result.failure {
            failure.symptom.clone_from(&result.symptom);
        }
        let kept = SeedResult { goals: Goals::default(), ..result.clone() };
        match self.by_seed.entry(result.seed) {
            Entry::Vacant(entry) => _ = entry.insert(kept),
            Entry::Occupied(mut entry) => {
                if entry.get().trace_hash != kept.trace_hash {
                    self.differing.insert(kept.seed);
                }
                if Validity::from(kept.validity) > entry.get().validity.into() {
                    entry.insert(kept);
                }
            }
        }
    }

    /// The seeds of a range that have no result, as ranges.
    pub fn missing(&self, seeds: Range<u64>) -> Vec<Range<u64>> {
        let mut missing = Vec::new();
        let mut next = seeds.start;
        if !seeds.is_empty() {
            for (&seed, _) in self.by_seed.range(seeds.clone()) {
                missing.push(next..seed);
                next = seed + 1;
            }
        }
        missing.push(next..seeds.end);
        missing.retain(|range| !range.is_empty());
        missing
    }

    /// The seeds with two different results. These runs are nondeterministic despite virtual time.
    pub fn differing(&self) -> &BTreeSet<u64> {
        &self.differing
    }

    /// The report on these results.
    pub fn report(self) -> Report {
        let mut unfinished = Vec::from_iter(self.unfinished.into_values());
        unfinished.retain(|it| !self.by_seed.contains_key(&it.seed));
        Report::new(self.by_seed.into_values().collect(), unfinished, self.goals)
    }
}

/// A hash as 16 hexadecimal digits, because some JSON parsers round large numbers.
mod hex {
    use serde::de::Error;
    use serde::{Deserialize, Deserializer, Serializer};

    pub(super) fn serialize<S: Serializer>(hash: &u64, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_str(&format_args!("{hash:016x}"))
    }

    pub(super) fn deserialize<'de, D: Deserializer<'de>>(deserializer: D) -> Result<u64, D::Error> {
        u64::from_str_radix(&String::deserialize(deserializer)?, 16).map_err(D::Error::custom)
    }
}

#[cfg(test)]
mod tests;
