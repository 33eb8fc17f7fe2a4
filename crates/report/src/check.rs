//! Runs the checkers on an existing history.
//!
//! [`Source`] opens a file or a run directory. A [`Question`] holds what is known about the
//! history; the rest is recognized from its operations. [`check()`] returns an [`Answer`], which
//! [`report`] and [`crate::junit`] print. A [`Watch`] shows the progress of a long check
//! and can interrupt it.

mod choice;
mod examination;
mod functions;
mod input;
mod pass;
mod records;
pub mod report;
mod source;
mod watch;
mod weaker;

use std::path::{Path, PathBuf};
use std::sync::Arc;

use glomers_check::formats::otlp::Mapping;
use glomers_check::formats::{Layout, LayoutOptions, Reading, settle};
use glomers_check::recognition::Recognition;
use glomers_check::txn::{InitialTransaction, Model, VersionOrders};
use glomers_check::{Checker, Finding, Mode, Operation, Validity, Value, Verdict};
use glomers_verdict::OperationCounts;
use glomers_verdict::facts::Policy;
use glomers_workloads::Definition;

use self::examination::Examination;
use self::functions::Names;
use self::pass::{Operations, Origin, Pass};
use self::source::Metadata;
pub use self::source::{OpenError, Source, function_names};
pub use self::watch::Watch;

/// The number of entries read before the kind of history is guessed.
const BEGINNING: usize = 1_000;

/// The most entries read if the first ones are not enough for a guess.
const LONG_BEGINNING: usize = 200_000;

/// What is known about a history from the command line. The rest is recognized.
#[derive(Clone)]
pub struct Question {
    /// The workload that produced the history.
    pub workload: Option<&'static Definition>,
    /// The checker to use, by its name in [`glomers_check::registry::ALL`].
    pub checker: Option<String>,
    /// The consistency models that transactions must satisfy. If empty, the run's models or
    /// Maelstrom's default apply.
    pub models: Vec<Model>,
    /// How to infer the order of a register's versions, beyond what the models guarantee.
    pub version_orders: Option<VersionOrders>,
    /// The value of a register before the first write. The default is nil.
    pub initial: Option<Value>,
    /// Whether the first transaction writes the initial values.
    pub has_initial_transaction: bool,
    /// Whether the verdict is ours or Maelstrom's.
    pub mode: Mode,
}

/// The result of checking a history.
#[derive(Debug, Clone)]
pub struct Answer {
    /// The file or directory as given.
    pub path: PathBuf,
    /// The verdict.
    pub validity: Validity,
    /// The verdict in one sentence. It may quote what a node sent: escape it before it reaches a
    /// terminal.
    pub sentence: String,
    /// The findings, the most important first.
    pub findings: Vec<Finding>,
    /// The results map, with Maelstrom's keys.
    pub results: Value,
    /// Counts of the client operations that were read.
    pub counts: OperationCounts,
    /// The checker or workload that was used; `None` if it could not be determined.
    pub checked_as: Option<String>,
    /// Why that checker was chosen.
    pub reason: String,
    /// The run's seed, if it was recorded.
    pub seed: Option<u64>,
}

/// A history that has been checked, and can be checked again.
pub struct Checked {
    pub answer: Answer,
    guessed: Guessed,
    source: Source,
}

/// The name of the checker, if it was guessed.
type Guessed = Option<&'static str>;

/// What a pass found out that requires another pass.
enum Retry {
    /// The checker needs this missing invocation first.
    Missing(Box<Operation>),
    /// The checker needs sessions that the reader split.
    KeepSessions,
    /// The history has this invalid answer, unless the value stands for a missing one.
    Zero(Box<(Answer, Value)>),
}

/// Reads a history to its end and checks it.
///
/// Only the checkers' state is kept in memory. A history that cannot be read to its end is
/// `unknown`, unless the part that was read is invalid however it continues. The same holds if the
/// watch interrupts the check.
///
/// A text is read again if its times contradict the order of its lines, or if several layouts fit
/// it. If their verdicts differ, the answer is `unknown` and names two of them.
pub fn check(path: &Path, source: Source, question: &Question, watch: &Watch) -> Answer {
    Checked::new(path, source, question, watch).answer
}

impl Checked {
    fn new(path: &Path, mut source: Source, question: &Question, watch: &Watch) -> Self {
        let (mut answer, guessed) = ask(path, &mut source, question, watch);
        match (answer.validity, guessed.and(answer.checked_as.as_ref())) {
            (Validity::Valid, Some(_)) => answer.sentence += " The checker was guessed.",
            (Validity::Invalid, Some(checker)) => {
                answer.sentence += &format!(" The checker ({checker}) was guessed.");
            }
            _ => {}
        }
        Self { answer, guessed, source }
    }

    /// The answer with the option of a weaker model that accepts the history, if a guessed one has
    /// rejected it. This may take longer than the check itself.
    pub fn with_weaker_model(mut self, question: &Question, watch: &Watch) -> Option<Answer> {
        let is_text = matches!(self.source.origin, Origin::Text(_));
        let guessed =
            self.guessed.filter(|_| is_text && self.answer.validity == Validity::Invalid)?;
        let (option, _) =
            weaker::questions(guessed, question).into_iter().find(|(_, weaker)| {
                ask(&self.answer.path, &mut self.source, weaker, watch).0.validity
                    == Validity::Valid
            })?;
        self.answer.sentence += &format!(" The history is valid with `{option}`.");
        Some(self.answer)
    }
}

/// Reads a history as often as one question needs.
fn ask(path: &Path, source: &mut Source, question: &Question, watch: &Watch) -> (Answer, Guessed) {
    let Source { origin, options, metadata } = source;
    // A run is judged by its own rules, unless the question names a checker.
    let is_compat = metadata.facts.policy == Policy::Maelstrom
        && question.checker.is_none()
        && question.workload.is_none();
    let question = &Question {
        mode: if is_compat { Mode::Compat } else { question.mode },
        ..question.clone()
    };
    let settled = settle(options, |options| {
        let (mut options, mut missing) = (options.clone(), None);
        let mut literal: Option<Box<(Answer, Value)>> = None;
        loop {
            let mut pass = origin.pass(&options, metadata.unfinished, watch);
            metadata.format = pass.format();
            let zero = literal.as_ref().map(|literal| &literal.1);
            match examine(path, &mut pass, metadata, question, watch, missing.as_deref(), zero) {
                Ok((answer, guessed)) => {
                    let answer = match literal {
                        Some(literal) => settle_zero(*literal, answer, question),
                        None => answer,
                    };
                    let validity = answer.validity;
                    return Reading::new((answer, guessed), validity, pass.layout().cloned());
                }
                Err(Retry::Missing(beginning)) => missing = Some(beginning),
                Err(Retry::KeepSessions) => options.keeps_sessions = true,
                Err(Retry::Zero(first)) => literal = Some(first),
            }
        }
    });
    match settled {
        Ok(Reading { result: (mut answer, guessed), layout, .. }) => {
            if let Some(layout) = layout {
                answer.results.insert("layout", layout.to_value());
            }
            (answer, guessed)
        }
        Err(_) if watch.interrupt().is_raised() => {
            (undecided(path, "The check was interrupted.", metadata.seed), None)
        }
        Err(ambiguity) => (undecided(path, &ambiguity.to_string(), metadata.seed), None),
    }
}

/// Chooses between the answers in which `zero` is an ordinary value, and a missing one.
fn settle_zero((literal, zero): (Answer, Value), zeroed: Answer, question: &Question) -> Answer {
    let culprit = |answer: &Answer| answer.findings.first()?.operations.last().copied();
    match zeroed.validity {
        Validity::Invalid if culprit(&literal) == culprit(&zeroed) => literal,
        // A store of strings has no other way to say it, but 0 may also be a wrong result.
        Validity::Valid if zero == Value::Int(0) && question.initial.is_none() => {
            let reason = "The verdict depends on whether a missing value reads as 0: the history \
                is valid with `--initial 0`, and invalid with `--initial nil`.";
            undecided(&zeroed.path, reason, zeroed.seed)
        }
        _ => zeroed,
    }
}

/// Opens and checks the history at `path`. If `trace` is given, the file is read as a trace with
/// that mapping, and `layout` does not apply.
///
/// # Errors
/// If the history can't be opened.
pub fn check_at(
    path: &Path,
    trace: Option<&Mapping>,
    layout: &LayoutOptions,
    question: &Question,
    watch: &Watch,
) -> Result<Checked, OpenError> {
    let source = match trace {
        Some(mapping) => Source::open_trace(path, mapping, watch)?,
        None => Source::open(path, watch)?.with_layout(layout.clone()),
    };
    Ok(Checked::new(path, source, question, watch))
}

/// Reads a history once. The checker sees the `missing` invocation before all other entries, and
/// takes `zero` for a missing value.
///
/// # Errors
/// If another pass is needed.
fn examine(
    path: &Path,
    pass: &mut Pass,
    metadata: &Metadata,
    question: &Question,
    watch: &Watch,
    missing: Option<&Operation>,
    zero: Option<&Value>,
) -> Result<(Answer, Guessed), Retry> {
    let mut operations: Operations<'_> = Box::new(&mut *pass);
    if question.has_initial_transaction {
        operations = after_initial_transaction(operations);
    }
    let mut beginning = Vec::new();
    let mut damage = None;
    let mut recognition = Recognition::new(metadata.format);
    while damage.is_none()
        && (beginning.len() < BEGINNING
            || beginning.len() < LONG_BEGINNING && recognition.is_open())
    {
        match operations.next() {
            Some(Ok(operation)) => {
                watch.count_operation();
                recognition.observe(&operation);
                beginning.push(operation);
            }
            Some(Err(reason)) => damage = Some(reason),
            None => break,
        }
    }
    let names = usual_names(&beginning, &mut recognition, question, metadata);
    beginning.iter_mut().for_each(|operation| names.rename(operation));
    let chosen = if beginning.is_empty() {
        if let Some(answer) = examination::without_operations(path, metadata) {
            return Ok((answer, None));
        }
        Err(damage
            .take()
            .filter(|reason| metadata.unfinished != Some(reason))
            .unwrap_or_else(|| "It contains no operations, so nothing was checked.".to_owned()))
    } else {
        choice::choose(question, metadata, &recognition, watch)
    };
    let mut examination = match chosen {
        Ok(mut choice) => {
            choice.reason.push_str(&names.explanation());
            if let Some(zero) = zero {
                choice.assume_missing(zero, watch);
            }
            let keys = choice.guess.keys.unwrap_or(recognition.keys());
            Examination::new(choice, keys, metadata, question.mode)
        }
        // If the damage comes so early that nothing can be recognized, report the damage.
        Err(reason) => {
            return Ok((undecided(path, &damage.unwrap_or(reason), metadata.seed), None));
        }
    };
    missing.into_iter().for_each(|operation| examination.workload.observe(operation));
    beginning.iter().for_each(|operation| examination.observe(operation));
    drop(beginning);
    if damage.is_none() {
        for operation in &mut operations {
            match operation {
                Ok(mut operation) => {
                    names.rename(&mut operation);
                    watch.count_operation();
                    recognition.observe(&operation);
                    examination.observe(&operation);
                    if watch.interrupt().is_raised() {
                        damage = Some(format!(
                            "The check was interrupted at operation {}",
                            operation.index
                        ));
                        break;
                    }
                }
                Err(reason) => {
                    damage = Some(reason);
                    break;
                }
            }
        }
    }
    drop(operations);
    let layout = pass.layout();
    if examination.needs_sessions && layout.is_some_and(Layout::has_split_sessions) {
        return Err(Retry::KeepSessions);
    }
    if let Some(beginning) = examination.workload.missing_beginning()
        && metadata.format.is_some()
        && missing.is_none()
    {
        return Err(Retry::Missing(Box::new(beginning.clone())));
    }
    let refuted = examination.guess.confirm(&recognition).err();
    // Operations that were still open when the recording stopped may be missing, even from the
    // beginning.
    examination.needs_the_end |= layout.is_some_and(Layout::is_by_time);
    let initial = zero.or(question.initial.as_ref()).cloned().unwrap_or_default();
    let doubt = examination.guess.doubt(&recognition, &initial);
    let zero = examination.zero.as_ref().and_then(|zero| zero.get().cloned());
    let zero = zero.filter(|zero| question.initial.as_ref().is_none_or(|initial| initial == zero));
    // The next pass decides if the odd value may stand for a missing one.
    examination.doubt = doubt.filter(|_| zero.is_none());
    let guessed = examination.guess.checker;
    let mut answer = examination.finish(path, damage, refuted, layout, metadata.seed);
    let indices = layout.map_or(&[][..], Layout::recorded_indices);
    if !indices.is_sorted() {
        let note = as_recorded(answer.findings.first(), indices);
        records::annotate_first(&mut answer.findings, note);
    }
    if let Some(first) = answer.findings.first()
        && let Some(spans) = spans_of(first, &metadata.spans)
    {
        let note = Finding::new(spans, first.operations.clone());
        records::annotate_first(&mut answer.findings, note);
    }
    match zero.filter(|_| answer.validity == Validity::Invalid) {
        Some(zero) => Err(Retry::Zero(Box::new((answer, zero)))),
        None => Ok((answer, guessed)),
    }
}

/// A note that the history was sorted by time, with the positions in the file of the first
/// finding's operations.
fn as_recorded(first: Option<&Finding>, indices: &[u64]) -> Finding {
    let mut sentence = "The lines are not sorted by :time, which happens when operations are \
        logged on completion. The history was sorted by time, and its operations are numbered in \
        that order."
        .to_owned();
    let operations = first.map_or(&[][..], |first| &first.operations);
    // A sum can depend on any number of operations.
    let recorded = operations[operations.len().saturating_sub(records::SHOWN)..]
        .iter()
        .filter_map(|&index| indices.get(usize::try_from(index).ok()?));
    let recorded: Vec<String> = recorded.map(|index| format!("{index}")).collect();
    if !recorded.is_empty() {
        let entries = if recorded.len() == 1 { "entry" } else { "entries" };
        sentence.push_str(&format!(
            " In the file, the first finding is about {entries} {}.",
            recorded.join(", ")
        ));
    }
    Finding::new(sentence, operations)
}

/// Maps a history's function names to those that the checkers use, if they differ. `recognition` is
/// then rebuilt with the new names.
fn usual_names(
    beginning: &[Operation],
    recognition: &mut Recognition,
    question: &Question,
    metadata: &Metadata,
) -> Names {
    let has_workload =
        question.workload.or(metadata.workload.map(|(workload, _)| workload)).is_some();
    // The names suit all checkers of a kind of object: `queue` and `total-queue`, `pn-counter` and
    // `counter`.
    let is_meant = |recognition: &Recognition| {
        let Ok(kind) = recognition.kind() else { return false };
        let is_alike =
            |checker: &str| checker.ends_with(kind.checker) || kind.checker.ends_with(checker);
        question.checker.as_deref().is_none_or(is_alike)
    };
    if has_workload && question.checker.is_none() || is_meant(recognition) {
        return Names::default();
    }
    let guesses: Vec<Names> = Names::guesses(recognition.functions()).collect();
    for names in guesses {
        let mut renamed = Recognition::new(metadata.format);
        for operation in beginning {
            let mut operation = operation.clone();
            names.rename(&mut operation);
            renamed.observe(&operation);
        }
        if is_meant(&renamed) {
            *recognition = renamed;
            return names;
        }
    }
    Names::default()
}

/// Drops the first transaction, and replaces its values in the others with nil, the initial value.
fn after_initial_transaction(mut operations: Operations<'_>) -> Operations<'_> {
    let (invoke, completed) = match (operations.next(), operations.next()) {
        (Some(Ok(invoke)), Some(Ok(completed))) => (invoke, completed),
        (Some(Err(reason)), _) | (_, Some(Err(reason))) => {
            return Box::new(std::iter::once(Err(reason)));
        }
        _ => return Box::new(std::iter::empty()),
    };
    let is_alone = invoke.is_invoke() && invoke.process == completed.process;
    let initial = match InitialTransaction::of(if is_alone { &completed } else { &invoke }) {
        Ok(initial) => initial,
        Err(reason) => return Box::new(std::iter::once(Err(capitalized(&reason)))),
    };
    Box::new(operations.map(move |operation| {
        let mut operation = operation?;
        initial.apply(&mut operation).map_err(|reason| capitalized(&reason))?;
        Ok(operation)
    }))
}

fn capitalized(sentence: &str) -> String {
    let mut characters = sentence.chars();
    characters.next().into_iter().flat_map(char::to_uppercase).chain(characters).collect()
}

/// Names the spans of a finding's operations, if the history is a trace. There is no other way to
/// find them in the trace.
fn spans_of(finding: &Finding, spans: &[Arc<str>]) -> Option<String> {
    /// A cycle can have any number of transactions. The rest can be found from the first few.
    const SHOWN: usize = 8;
    let mut names: Vec<&str> = Vec::new();
    for index in &finding.operations {
        let name = usize::try_from(*index).ok().and_then(|index| spans.get(index))?;
        if !names.contains(&&**name) {
            names.push(name);
        }
    }
    names.truncate(SHOWN);
    (!names.is_empty()).then(|| format!("In the trace: {}.", names.join("; ")))
}

/// The answer for a history that could not be checked, for `reason`.
pub fn undecided(path: &Path, reason: &str, seed: Option<u64>) -> Answer {
    let Verdict { validity, results, findings } = Verdict::unknown(reason);
    Answer {
        path: path.to_owned(),
        validity,
        sentence: reason.to_owned(),
        findings,
        results,
        counts: OperationCounts::default(),
        checked_as: None,
        reason: String::new(),
        seed,
    }
}
