//! Computes the verdict on a finished run.

use glomers_check::{Finding, FindingKind, Mode, Validity, Value};
use glomers_data::Effect;
use glomers_diagnosis::trail::Trail;
use glomers_node::Time;
use glomers_plan::{FaultScript, Plan};
use glomers_run::nemeses::STALL;
use glomers_run::{Ended, Ending};
use glomers_world::journal::Record;
use glomers_world::{JournalError, LinkDelay, ModelLimit, NetworkStatistics, Properties};

use crate::analysis::{Analysis, Observations};
use crate::cases::CaseVerdict;
use crate::facts::Facts;
use crate::failure::Failure;
use crate::judgement::Judgement;
use crate::perf::Perf;
use crate::results::add_entry;
use crate::run_facts::{OperationCounts, RunFacts};
use crate::sufficiency::Sufficiency;
use crate::warnings::{self, Warning};
use crate::{last_errors, results, sentence};

/// How a run ended, its verdict and its metrics.
#[derive(Clone)]
pub struct Conclusion {
    /// How it ended.
    pub ending: Ending,
    /// When, in the time of the run.
    pub ended_at: Time,
    /// The verdict over all checkers.
    pub validity: Validity,
    /// Whether the run tested enough for that verdict to count among many runs.
    pub sufficiency: Sufficiency,
    /// The verdict in one sentence.
    pub sentence: String,
    /// The kind of failure, without the specific values. `None` unless the run is invalid.
    pub failure: Option<Failure>,
    /// `Some` if the run is unknown because of a limit of virtual time: the failure that the limit
    /// may have caused. It has no kinds if the limit may only have hidden one.
    pub excused: Option<Failure>,
    /// The limits of virtual time that the nodes have reached.
    pub model_limits: Vec<ModelLimit>,
    /// The finding that the sentence quotes.
    pub headline: Option<Finding>,
    /// The other findings behind the verdict, the most important first.
    pub findings: Vec<Finding>,
    /// The trail of the first finding's subject; see [`Conclusion::explain`].
    pub trail: Option<Trail>,
    /// Warnings, which do not affect the verdict.
    pub warnings: Vec<Warning>,
    /// See [`Results::is_aborted`](crate::Results::is_aborted).
    pub is_aborted: bool,
    /// The results map.
    pub results: Value,
    /// Whether each expectation of the plan was met.
    pub expectations: Vec<Judgement>,
    /// The operations, counted.
    pub counts: OperationCounts,
    /// The latencies and rates.
    pub perf: Perf,
    /// The messages, counted.
    pub statistics: NetworkStatistics,
    /// The results of the nodes' assertions.
    pub properties: Properties,
    /// The delay of each message between nodes. `None` in real time, or if there were more than
    /// 20,000 messages.
    pub delays: Option<Vec<LinkDelay>>,
    /// The injected faults, as a script. Empty if there were none.
    pub faults: FaultScript,
    /// The hash over every event.
    pub trace_hash: u64,
    /// The journal, if it was kept in memory.
    pub journal: Option<Vec<u8>>,
    /// What the verdict was decided from.
    pub facts: Facts,
}

impl Conclusion {
    /// Shuts down the world and all its processes, and collects the checkers' results.
    ///
    /// # Errors
    /// When the journal could not be completed.
    pub fn draw(plan: &Plan, ended: Ended, mut analysis: Analysis) -> Result<Self, JournalError> {
        let Ended { ending, replies, lateness, failures, mut exits, faults, world } = ended;
        let statistics = world.network_statistics();
        let datagrams = world.datagram_statistics();
        let tcp =
            world.has_tcp().then(|| ("tcp", results::connections(&world.connection_statistics())));
        let udp = (datagrams.sent > 0).then(|| ("udp", results::datagrams(&datagrams)));
        let violations = world.protocol_violations().clone();
        let model_limits = world.model_limits().to_vec();
        let ended_at = world.now();
        let (not_ready, not_started) = match &ending {
            Ending::NotStarted { node, reason } => (Some(node), Some(reason.as_str())),
            _ => (None, None),
        };
        // Real servers log errors whenever a peer is unreachable, so theirs explain nothing.
        let last_errors = match plan.host_kind().has_servers() {
            true => Vec::new(),
            false => last_errors::find(&world, &plan.nodes, &replies, not_ready),
        };
        let observations = Observations {
            last_errors,
            spinning: last_errors::find_spinning(&world, &replies, not_ready),
            notes: world.notes().to_vec(),
            model_limits: model_limits.clone(),
            traffic: world.traffic(),
            has_stale_reads: world.has_stale_reads(),
            has_sockets: world.has_tcp(),
            socket_totals: tcp.into_iter().chain(udp).collect(),
            // The limits apply to complete runs.
            expectations: if ending == Ending::Complete {
                plan.expectations.clone()
            } else {
                Vec::new()
            },
        };
        analysis.end_with(&ending, observations);
        let finished = world.finish()?;
        exits.extend(finished.exits);
        exits.iter_mut().for_each(|exit| exit.time = analysis.in_run(exit.time));
        let mut results = analysis.finish(&RunFacts {
            network: &statistics,
            violations: &violations,
            properties: &finished.properties,
            replies: &replies,
            lateness: &lateness,
            notes: &[],
            failures: &failures,
            exits: &exits,
            not_started,
        });
        let sufficiency = Sufficiency::of(&results);
        let mut findings = std::mem::take(&mut results.findings);
        findings.append(&mut results.doubts);
        let mut headline = match results.validity {
            Validity::Valid => None,
            Validity::Unknown | Validity::Invalid => sentence::take_headline(&mut findings),
        };
        if let Some(headline) = &mut headline {
            headline.errors = warnings::error_texts(&replies);
        }
        let sentence = sentence::verdict(
            plan,
            &results.facts,
            results.validity,
            results.counts,
            headline.as_ref(),
        );
        Ok(Self {
            ending,
            ended_at,
            validity: results.validity,
            sufficiency,
            failure: (results.validity == Validity::Invalid).then_some(results.failure),
            excused: results.excused.filter(|_| results.validity == Validity::Unknown),
            model_limits,
            sentence,
            headline,
            findings,
            trail: None,
            warnings: results.warnings,
            is_aborted: results.is_aborted,
            results: results.map,
            expectations: results.judgements,
            facts: results.facts,
            counts: results.counts,
            perf: results.perf,
            statistics,
            properties: finished.properties,
            delays: finished.delays,
            faults,
            trace_hash: finished.trace_hash,
            journal: finished.journal,
        })
    }

    pub fn is_inconclusive(&self) -> bool {
        self.sufficiency == Sufficiency::TooFewOperations
    }

    /// Whether the run has no verdict because final reads failed.
    pub fn lacks_final_reads(&self) -> bool {
        self.validity == Validity::Unknown
            && self.headline.as_ref().is_some_and(|headline| headline.is(FindingKind::NoFinalRead))
    }

    /// Adds a possible explanation of a run that is not valid, right after the headline.
    pub fn add_explanation(&mut self, sentence: impl Into<String>) {
        self.findings.insert(0, Finding::remark(sentence.into(), []));
    }

    /// Adds a warning, also to the results.
    pub fn add_warning(&mut self, warning: Warning) {
        let index = self.warnings.partition_point(|other| other.kind <= warning.kind);
        self.warnings.insert(index, warning);
        add_entry(&mut self.results, "warnings", warnings::to_value(&self.warnings));
    }

    /// The headline and the other findings, the most important first.
    pub fn all_findings(&self) -> impl Iterator<Item = &Finding> {
        self.headline.iter().chain(&self.findings)
    }

    /// For an invalid run, or a test's failure that needs review, reconstructs the trail of the
    /// first finding that has one. Adds it to the results as `:trail`, except in Maelstrom's mode.
    /// Reads the journal twice, or more often if the first findings yield no trail.
    pub fn explain<R: IntoIterator<Item = Record>>(
        &mut self,
        journal: impl FnMut() -> R,
        mode: Mode,
    ) {
        self.add_trail(journal, mode, false);
    }

    fn add_trail<R: IntoIterator<Item = Record>>(
        &mut self,
        mut journal: impl FnMut() -> R,
        mode: Mode,
        is_shrunk: bool,
    ) {
        /// How many findings are tried.
        const MAX_TRIED: usize = 4;
        if self.validity != Validity::Invalid && !self.needs_review() {
            return;
        }
        let findings = self.all_findings().filter(|finding| glomers_diagnosis::has_trail(finding));
        let trail = findings
            .take(MAX_TRIED)
            .find_map(|finding| glomers_diagnosis::trail_of(&mut journal, finding, is_shrunk));
        self.trail = trail;
        if let (Some(trail), Some(effect)) = (&mut self.trail, effect_of(&self.facts)) {
            trail.explain_effect(effect);
        }
        if let (Some(trail), Mode::Strict) = (&self.trail, mode) {
            add_entry(&mut self.results, "trail", trail.to_value());
        }
    }

    /// Whether the judge has left a failure of a test program to the user.
    fn needs_review(&self) -> bool {
        let mut rulings = self.facts.rulings.iter();
        self.validity == Validity::Unknown
            && rulings.any(|ruling| ruling.reason.verdict() == CaseVerdict::Review)
    }

    /// The [work](glomers_world::World::work) that the programs of the run have done.
    pub fn work(&self) -> u64 {
        self.facts.account.work
    }

    /// Whether a thread of some node has taken over from another, since the first operation.
    pub fn has_thread_switches(&self) -> bool {
        self.facts.account.thread_switches > 0
    }

    /// Whether a thread has stalled.
    pub fn has_stalls(&self) -> bool {
        self.facts.account.faults.iter().any(|fault| fault.name == STALL)
    }
}

/// Like [`Conclusion::explain`], for a shrunk run. Its trail has every fault, because the failure
/// needs each one that remains.
pub fn explain_shrunk<R: IntoIterator<Item = Record>>(
    conclusion: &mut Conclusion,
    journal: impl FnMut() -> R,
    mode: Mode,
) {
    conclusion.add_trail(journal, mode, true);
}

/// The effect on the data that the most serious ruling of a run has found, if any.
fn effect_of(facts: &Facts) -> Option<&Effect> {
    let effects = facts
        .rulings
        .iter()
        .filter_map(|ruling| Some((ruling.reason.verdict(), ruling.cause.as_ref()?.effect()?)));
    let (verdict, effect) = effects.min_by_key(|(verdict, _)| *verdict)?;
    (verdict.validity() != Validity::Valid).then_some(effect)
}
