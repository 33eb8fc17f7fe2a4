//! The result of a diagnosis: the cause of a failure, and the steps that led to it.

use std::time::Duration;
use std::{fmt, mem};

use glomers_check::{CompactSort, Finding, Text, Validity, Value};
use glomers_data::Effect;
use glomers_text::count;
use glomers_trace::rows::{Row, microseconds};
use glomers_world::journal::Record;
use serde::{Deserialize, Serialize};

pub use crate::carried::CarriedValue;
use crate::evidence::{Claim, Evidence, EvidenceKind, Suspect};
use crate::excerpt::{Excerpt, Selection, WrongWrites};
use crate::execution::StackFinder;
use crate::experiment;
use crate::losses::Losses;
use crate::question::Question;
pub use crate::step::Step;
use crate::step::{self, Importance};
use crate::story::Story;
pub use crate::wording::name;

/// The maximum number of steps in a trail. Further steps are only counted.
const MAX_STEPS: usize = 24;
/// The maximum number of further steps for faults.
const MAX_FAULT_STEPS: usize = 40;

/// What happened to some values, some operations or a node, and why.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub struct Trail {
    /// What the trail is about: `value 5`, `operation 12 (read)`.
    pub subject: String,
    /// What happened, in order: at most 24 steps, apart from faults and log lines.
    pub steps: Vec<Step>,
    /// How many steps were omitted.
    pub left_out: u64,
    /// The [cause](Self::cause), if there is one, followed by other relevant facts.
    pub conclusions: Vec<String>,
    #[serde(flatten)]
    pub details: Details,
}

/// The private fields of a [`Trail`].
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub struct Details {
    /// The conclusions as structured text, which the run page turns into links. Stored in the
    /// results, but omitted from output for scripts.
    #[serde(default, skip_serializing)]
    conclusion_pieces: Vec<Text>,
    #[serde(default, skip_serializing)]
    cause: Option<Text>,
    #[serde(default, skip_serializing)]
    hint: Option<Text>,
    #[serde(default, skip_serializing)]
    states: Option<Text>,
    #[serde(default, skip_serializing)]
    pub experiment: Option<Text>,
    /// The varied values of the run, and what happened in replays with their defaults.
    #[serde(default, skip_serializing)]
    pub varied: Option<Text>,
    #[serde(skip)]
    evidence: Vec<EvidenceKind>,
    #[serde(skip)]
    claims: Vec<Claim>,
    /// Whether a cause or a default explanation has chosen the key steps.
    #[serde(skip)]
    pub(crate) has_lead: bool,
    #[serde(skip)]
    suspect: Option<Suspect>,
    #[serde(skip)]
    pub(crate) excerpt: Option<Excerpt>,
    #[serde(skip)]
    losses: Losses,
    #[serde(skip)]
    stack_finder: Option<StackFinder>,
}

impl Trail {
    /// Combines the detectors' evidence, with the cause first, and the story.
    pub(crate) fn new(subject: String, evidence: Vec<Evidence>, story: Story) -> Self {
        let cause = evidence.first().filter(|first| first.is_cause);
        let mut trail = Self {
            subject,
            steps: Vec::new(),
            left_out: 0,
            conclusions: Vec::new(),
            details: Details {
                conclusion_pieces: Vec::new(),
                cause: cause.map(|cause| cause.sentence.clone()),
                hint: cause.and_then(|cause| cause.hint.clone()),
                states: story.states.clone(),
                experiment: None,
                varied: None,
                evidence: Vec::new(),
                claims: story.claims,
                has_lead: evidence
                    .first()
                    .is_some_and(|first| first.can_lead() && !first.steps.is_empty()),
                suspect: None,
                excerpt: None,
                losses: Losses::default(),
                stack_finder: None,
            },
        };
        for (index, found) in evidence.into_iter().enumerate() {
            let importance =
                if index == 0 && found.can_lead() { Importance::Key } else { Importance::Normal };
            let raise = |step: Step| {
                let importance = importance.max(step.importance());
                step.of(importance)
            };
            trail.steps.extend(found.steps.into_iter().map(raise));
            trail.details.conclusion_pieces.push(found.sentence);
            trail.details.conclusion_pieces.extend(found.details);
            trail.details.evidence.push(found.kind);
            trail.details.claims.extend(found.claims);
        }
        trail.details.conclusion_pieces.extend(story.states);
        trail.conclusions =
            trail.details.conclusion_pieces.iter().map(ToString::to_string).collect();
        trail.steps.extend(story.steps);
        trail.left_out = step::arrange(&mut trail.steps, MAX_STEPS);
        trail.left_out += story.faults.len().saturating_sub(MAX_FAULT_STEPS) as u64;
        trail.steps.extend(story.faults.into_iter().take(MAX_FAULT_STEPS));
        trail.steps.compact_sort_by_key(|step| step.sequence);
        trail
    }

    pub(crate) fn with_losses(mut self, losses: Losses) -> Self {
        self.details.losses = losses;
        self
    }

    pub(crate) fn with_stack_finder(mut self, finder: Option<StackFinder>) -> Self {
        self.details.stack_finder = finder;
        self
    }

    /// Proposes a message for the experiment.
    pub(crate) fn with_suspect(mut self, suspect: Option<Suspect>) -> Self {
        self.details.suspect = suspect;
        self
    }

    /// Adapts a trail to nodes that communicate by TCP. Its minor steps would only repeat the
    /// history, and their room goes to log lines.
    pub(crate) fn of_servers(mut self, excerpt: Excerpt) -> Self {
        self.steps.retain(|step| step.importance() > Importance::Minor || step.route().is_none());
        self.details.excerpt = Some(excerpt);
        self
    }

    /// Makes the writes behind a difference in the data steps of the trail.
    pub fn explain_effect(&mut self, effect: &Effect) {
        if let Some(excerpt) = &mut self.details.excerpt {
            excerpt.writes = WrongWrites::of(effect);
        }
    }

    /// Which of its varied values the failure needs, as replays with their defaults have shown.
    pub fn needed_values(&self) -> Option<&Text> {
        self.details.varied.as_ref()
    }

    /// Whether [`add_rows`](Self::add_rows) can add anything.
    pub fn takes_rows(&self) -> bool {
        let Details { excerpt, losses, stack_finder, .. } = &self.details;
        excerpt.is_some() || losses.end().is_some() || stack_finder.is_some()
    }

    /// Adds steps from the timeline of the run, such as a few lines that the servers logged between
    /// the first key step and the last. Does nothing if called again.
    pub fn add_rows(&mut self, rows: &mut dyn Iterator<Item = Row>) {
        let mut losses = mem::take(&mut self.details.losses);
        let mut finder = self.details.stack_finder.take();
        let reported_us = finder.as_ref().map(|finder| finder.reported_us);
        let end_us = losses.end().map(microseconds).max(reported_us).map(|end_us| end_us + 1);
        let mut rows = rows.inspect(|row| {
            losses.observe(row);
            if let Some(finder) = &mut finder {
                finder.observe(row);
            }
        });
        self.add_excerpt(&mut rows);
        rows.take_while(|row| end_us.is_some() && row.time_us <= end_us).for_each(drop);
        if let Some(finder) = finder {
            finder.add_to(&mut self.steps);
        }
        for step in losses.into_steps() {
            let index = self
                .steps
                .partition_point(|it| it.sequence <= step.sequence && it.time <= step.time);
            self.steps.insert(index, step);
        }
    }

    fn add_excerpt(&mut self, rows: &mut dyn Iterator<Item = Row>) {
        /// The precision of the rows' times.
        const TICK: Duration = Duration::from_micros(1);
        let Some(excerpt) = self.details.excerpt.take() else { return };
        let key = self.key_steps(MAX_STEPS);
        let first = match excerpt.is_about_test {
            true => self.steps.first(),
            false => key.iter().copied().find(|step| !step.is_fault() || step.is_essential()),
        };
        let Some((first, last)) = first.zip(key.last()) else { return };
        let Selection { steps, differs_at } = excerpt.select(rows, first.time..=last.time);
        // The fault before a difference matters more than the last ones of the run.
        let fault = self.steps.iter_mut().rfind(|it| it.is_fault() && Some(it.time) <= differs_at);
        if let Some(fault) = fault {
            *fault = fault.clone().of(Importance::Key);
        }
        for mut row in steps {
            let index = self.steps.partition_point(|step| {
                step.time + TICK < row.time
                    || (step.time <= row.time + TICK && step.sequence < row.sequence)
            });
            let (before, after) = (self.steps[..index].last(), self.steps.get(index));
            row.sequence = before.map_or(0, |step| step.sequence);
            row.time = before.map_or(row.time, |step| step.time.max(row.time));
            row.time = after.map_or(row.time, |step| step.time.min(row.time));
            self.steps.insert(index, row);
        }
    }

    /// The trail of a value. If the run does not prove which fields hold values, the steps are the
    /// messages that [contain](CarriedValue::is_in) the value. For a small number that can be a
    /// coincidence, so no conclusion is based on those steps.
    pub fn of_value(records: impl IntoIterator<Item = Record>, value: &Value) -> Self {
        crate::diagnose(&mut records.into_iter(), &Question::of_value(value))
    }

    /// The trail of an operation, by the history index of its invocation or completion. `None` if
    /// there is no such operation. Reads the journal twice.
    pub fn of_operation<R: IntoIterator<Item = Record>>(
        journal: impl FnMut() -> R,
        index: u64,
    ) -> Option<Self> {
        let trail = crate::answer(journal, Question::of_operation(index));
        (!trail.steps.is_empty() || !trail.conclusions.is_empty()).then_some(trail)
    }

    /// The trail of everything that a finding names. `None` if it names nothing, or if the journal
    /// has nothing about it. See also [`trail_of_finding`](crate::trail_of_finding).
    pub fn of_finding<R: IntoIterator<Item = Record>>(
        journal: impl FnMut() -> R,
        finding: &Finding,
    ) -> Option<Self> {
        finding.names_something().then(|| crate::trail_of_finding(journal, finding)).flatten()
    }

    /// The cause of the failure, in a short sentence or two: a fact, or an inference that nothing
    /// in the run contradicts. `None` if the evidence is insufficient. It is also the first of the
    /// [`conclusions`](Self::conclusions).
    pub fn cause(&self) -> Option<&Text> {
        self.details.cause.as_ref()
    }

    /// The kind of the [cause](Self::cause). `None` for a trail that was read from stored results.
    pub fn cause_kind(&self) -> Option<EvidenceKind> {
        self.details.cause.as_ref().and(self.details.evidence.first().copied())
    }

    /// The kinds of all evidence behind the conclusions. Not stored in the results.
    pub fn evidence(&self) -> &[EvidenceKind] {
        &self.details.evidence
    }

    /// What the conclusions and steps assert about the nodes' messages, in a form that a test can
    /// verify. Not stored in the results.
    pub fn claims(&self) -> &[Claim] {
        &self.details.claims
    }

    /// Advice from experience, without the prefix `hint:`. There is a hint only if this run shows a
    /// sign of the mistake.
    pub fn hint(&self) -> Option<&Text> {
        self.details.hint.as_ref()
    }

    /// The states that the involved nodes had [published](glomers_node::Node::show) when the
    /// failure appeared. It is also one of the [`conclusions`](Self::conclusions).
    pub fn states(&self) -> Option<&Text> {
        self.details.states.as_ref()
    }

    /// What happened when the run was replayed with one change; see
    /// `run_experiment`.
    pub fn experiment(&self) -> Option<&Text> {
        self.details.experiment.as_ref()
    }

    /// The number of the dropped message that a replay should deliver, if there is one.
    pub fn dropped_message(&self) -> Option<u64> {
        self.details.suspect.as_ref().map(|suspect| suspect.number)
    }

    /// Describes a replay that delivered the [dropped message](Self::dropped_message). `None`
    /// unless that made a difference.
    pub fn describe_delivery(&self, journal: &[u8], validity: Validity) -> Option<Text> {
        experiment::describe_delivery(self.details.suspect.as_ref()?, journal, validity)
    }

    /// The most important steps, at most `limit`, in order. The witness is chosen first, then the
    /// closest faults, the steps of the cause, and further faults. Print each as its time, its
    /// [`route`](Step::route) and its [`summary`](Step::summary).
    pub fn key_steps(&self, limit: usize) -> Vec<&Step> {
        let is_key = |step: &Step| {
            matches!(step.importance(), Importance::Key | Importance::Cause) && !step.is_fault()
        };
        let needs_context = self.cause().is_none() && !self.steps.iter().any(is_key);
        let rank = |step: &Step| match (step.importance(), step.is_fault()) {
            (Importance::Witness, _) => Some(0),
            (Importance::Key, true) => Some(1),
            (Importance::Cause, _) => Some(2),
            (Importance::Key, false) => Some(3),
            (Importance::Normal, true) => Some(4),
            (Importance::Normal, false) => needs_context.then_some(5),
            (Importance::Minor, _) => None,
        };
        let mut chosen: Vec<usize> = Vec::new();
        for next in 0..=5 {
            let indices = 0..self.steps.len();
            let mut peers = indices.filter(|at| rank(&self.steps[*at]) == Some(next)).collect();
            step::remove_middle(&mut peers, limit - chosen.len());
            chosen.extend(peers);
        }
        chosen.sort_unstable();
        chosen.into_iter().map(|index| &self.steps[index]).collect()
    }

    /// The conclusions as structured text; see [`Step::pieces`].
    pub fn conclusion_pieces(&self) -> impl Iterator<Item = Text> {
        let pieces = self
            .details
            .conclusion_pieces
            .iter()
            .cloned()
            .chain(std::iter::repeat(Text::default()));
        self.conclusions.iter().zip(pieces).map(|(sentence, pieces)| pieces.or_plain(sentence))
    }

    /// The trail as the results store it under `:trail`.
    pub fn to_value(&self) -> Value {
        let pieces = self.details.conclusion_pieces.iter().map(Text::to_value).collect();
        let mut value = Value::record([
            ("subject", Value::from(self.subject.as_str())),
            ("steps", Value::Vector(self.steps.iter().map(Step::to_value).collect())),
            ("left-out", self.left_out.into()),
            ("conclusions", self.conclusions.clone().into()),
            ("conclusion-pieces", Value::Vector(pieces)),
        ]);
        for (key, text) in [
            ("cause", &self.details.cause),
            ("hint", &self.details.hint),
            ("states", &self.details.states),
            ("experiment", &self.details.experiment),
            ("varied", &self.details.varied),
        ] {
            if let Some(text) = text {
                value.insert(key, text.to_value());
            }
        }
        let kind = serde_json::to_value(self.cause_kind()).unwrap_or_default();
        if let Some(kind) = kind.as_str() {
            value.insert("cause-kind", kind);
        }
        value
    }

    /// Reads what [`Trail::to_value`] wrote. `None` for any other value.
    pub fn from_value(value: &Value) -> Option<Self> {
        serde_json::from_str(&value.to_json()).ok()
    }
}

impl fmt::Display for Trail {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        writeln!(formatter, "What happened to {}:", self.subject)?;
        for step in &self.steps {
            writeln!(formatter, "  {:>10.6} s  {}", step.time.as_ns() as f64 / 1e9, step.text)?;
        }
        if self.left_out > 0 {
            writeln!(formatter, "                ({} omitted)", count(self.left_out, "step"))?;
        }
        self.conclusions.iter().try_for_each(|conclusion| writeln!(formatter, "  {conclusion}"))?;
        self.details.experiment.iter().try_for_each(|result| writeln!(formatter, "  {result}"))?;
        self.details.hint.iter().try_for_each(|hint| writeln!(formatter, "  hint: {hint}"))
    }
}
