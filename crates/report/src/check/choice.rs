//! Chooses the checkers for a history: from the command line, from the run, or from its operations.

use glomers_check::recognition::Recognition;
use glomers_check::registry::{self, CheckOptions, Entry, Keys};
use glomers_check::{Availability, Checker, Exceptions, Stats, Value};
use glomers_plan::cluster_file::TEST;
use glomers_verdict::cases::checker::checker_with_rulings;
use glomers_verdict::facts::Part;
use glomers_workloads::Definition;

use super::source::Metadata;
use super::{Question, Watch};

/// The checkers for a history, and the reason for choosing them.
pub(super) struct Choice {
    pub(super) checked_as: String,
    pub(super) reason: String,
    /// The checkers that apply to every workload.
    pub(super) general: Vec<(Part, Box<dyn Checker>)>,
    pub(super) checker: Box<dyn Checker>,
    /// The checker whose rule for too few successes applies if the general checkers pass.
    pub(super) coverage: Option<&'static Entry>,
    /// Whether `checker` can't decide an incomplete history.
    pub(super) needs_the_end: bool,
    /// Whether `checker` depends on the order of each session, but not on real time.
    pub(super) needs_sessions: bool,
    /// Whether `checker` takes an initial value, and none was given.
    pub(super) lacks_initial: bool,
    /// Whether `checker` is that of registers, for a text that another program has recorded.
    pub(super) is_recorded_register: bool,
    /// The guess from the beginning of the history.
    pub(super) guess: Guess,
}

/// A guess based on the beginning of a history. The rest of the history may contradict it.
pub(super) struct Guess {
    pub(super) checker: Option<&'static str>,
    entry: &'static Entry,
    /// Where the operations name their key, if that is a guess.
    pub(super) keys: Option<Keys>,
}

impl Choice {
    /// Makes a checker of registers take `zero` for a missing value.
    pub(super) fn assume_missing(&mut self, zero: &Value, watch: &Watch) {
        let options = CheckOptions {
            keys: self.guess.keys.unwrap_or_default(),
            initial: zero.clone(),
            interrupt: watch.interrupt().clone(),
            ..CheckOptions::default()
        };
        self.checker = Box::new(registry::ZEROED_REGISTER.build(&options));
        self.reason += &format!("; {zero} was read as a missing value");
        (self.is_recorded_register, self.lacks_initial) = (false, false);
    }
}

impl Guess {
    /// Whether the checker treats the history as one object, because no keys were found.
    pub(super) fn lacks_keys(&self) -> bool {
        self.keys == Some(Keys::None) && !self.entry.has_steps
    }

    /// Why a violation would prove nothing, if the checker is a guess that the values don't fit.
    pub(super) fn doubt(&self, all: &Recognition, initial: &Value) -> Option<String> {
        let checker = self.checker?;
        let misfit = all.misfit(checker, self.keys.unwrap_or(Keys::None), initial)?;
        Some(format!(
            "The operations' names suggest the checker {checker}, but {misfit}. If that checker \
             is right, the history is invalid, and `--checker {checker}` shows why."
        ))
    }

    /// Checks the guess against the whole history.
    ///
    /// # Errors
    /// A sentence that says what the history turned out to be.
    pub(super) fn confirm(&self, all: &Recognition) -> Result<(), String> {
        if let Some(guessed) = self.checker {
            let found = all.kind().map(|kind| kind.checker);
            if found.as_ref() != Ok(&guessed) {
                let found = found
                    .map_or_else(|reason| reason, |found| format!("The whole history is {found}."));
                return Err(format!(
                    "The first operations look like {guessed}, but later ones do not. {found} \
                     Select a checker with --checker."
                ));
            }
        }
        if self.keys.is_some() {
            all.check_keys(self.entry)?;
        }
        match self.keys {
            Some(guessed) if guessed != all.keys_for(self.entry) => Err(
                "The first operations specify their keys differently from later ones. Split the \
                 history, or specify every key in the same way: as a [key, value] pair, or in a \
                 field that you name with --fields key=NAME."
                    .to_owned(),
            ),
            _ => Ok(()),
        }
    }
}

/// Chooses by the question first, then by the history's directory, then by its first operations.
///
/// # Errors
/// A sentence that lists what the operations could be, and how to choose.
pub(super) fn choose(
    question: &Question,
    metadata: &Metadata,
    beginning: &Recognition,
    watch: &Watch,
) -> Result<Choice, String> {
    if let Some(name) = &question.checker {
        let entry =
            registry::find(name).ok_or_else(|| format!("There is no checker named {name:?}."))?;
        return single(entry, None, beginning, question, metadata, "selected by --checker", watch);
    }
    if let Some((workload, who)) =
        question.workload.map(|workload| (workload, "selected by --workload")).or(metadata.workload)
    {
        return workload_choice(workload, who, beginning, question, metadata, watch);
    }
    let kind = beginning.kind()?;
    let entry = registry::find(kind.checker)
        .ok_or_else(|| format!("There is no checker named {:?}.", kind.checker))?;
    single(entry, Some(kind.checker), beginning, question, metadata, &kind.reason, watch)
}

/// A single checker.
fn single(
    entry: &'static Entry,
    guessed: Option<&'static str>,
    beginning: &Recognition,
    question: &Question,
    metadata: &Metadata,
    reason: &str,
    watch: &Watch,
) -> Result<Choice, String> {
    require_use_of_options(entry, question)?;
    let keys = beginning.keys_for(entry);
    Ok(Choice {
        guess: Guess { checker: guessed, entry, keys: entry.takes_keys.then_some(keys) },
        checked_as: name_with(entry, keys, question, metadata),
        reason: reason_with(reason, entry, question) + ignored_results(entry),
        is_recorded_register: entry.name == registry::ZEROED_REGISTER.name
            && question.mode == glomers_check::Mode::Strict
            && metadata.format.is_some()
            && metadata.plan.is_none(),
        general: Vec::new(),
        coverage: None,
        checker: Box::new(entry.build(&options(keys, false, question, metadata, watch))),
        lacks_initial: entry.takes_initial && question.initial.is_none() && metadata.plan.is_none(),
        needs_the_end: entry.needs_the_end,
        needs_sessions: needs_sessions(entry, question, metadata),
    })
}

fn needs_sessions(entry: &Entry, question: &Question, metadata: &Metadata) -> bool {
    let models = models(question, metadata);
    let is_real_time = |name: &str| {
        name.starts_with("strong-") && !name.starts_with("strong-session-")
            || name.starts_with("strict-")
            || name == "linearizable"
    };
    entry.name == "causal"
        || entry.takes_models
            && !models.is_empty()
            && !models.iter().any(|model| is_real_time(&model.to_string()))
            && question.version_orders.as_ref().is_none_or(|orders| !orders.linearizable_keys)
}

/// Adds a note to `reason` if `--initial` has no effect. That is not an error, because the option
/// was always accepted.
fn reason_with(reason: &str, entry: &Entry, question: &Question) -> String {
    let is_useless = question.initial.is_some() && !entry.takes_initial;
    format!("{reason}{}", if is_useless { "; --initial has no effect on this checker" } else { "" })
}

/// A note on the results that the checker ignores, although a history may record them.
fn ignored_results(entry: &Entry) -> &'static str {
    match entry.name {
        // An increment often returns the new sum.
        "counter" | "pn-counter" => "; any values that adds return are ignored",
        _ => "",
    }
}

/// Refuses options that would have no effect.
fn require_use_of_options(entry: &Entry, question: &Question) -> Result<(), String> {
    let options = [
        ("--consistency-models", !question.models.is_empty() && !entry.takes_models),
        ("--version-orders", question.version_orders.is_some() && !entry.takes_version_orders),
    ];
    match options.iter().find(|(_, is_useless)| *is_useless) {
        None => Ok(()),
        Some((option, _)) => Err(format!(
            "{option} has no effect on the checker {}. Omit the option, or choose another \
             --checker, such as rw-register.",
            entry.name
        )),
    }
}

/// The checkers for a run of a workload: the workload's own, and the general ones.
fn workload_choice(
    workload: &Definition,
    who: &str,
    beginning: &Recognition,
    question: &Question,
    metadata: &Metadata,
    watch: &Watch,
) -> Result<Choice, String> {
    let entry = workload.checker;
    require_use_of_options(entry, question)?;
    let other_keys = other_keys(workload, beginning, metadata);
    let keys = other_keys.unwrap_or(workload.keys);
    let options = options(keys, workload.is_maelstroms(), question, metadata, watch);
    let rulings = &metadata.facts.rulings;
    let checker: Box<dyn Checker> = match workload.name == TEST {
        true => checker_with_rulings(rulings),
        false => Box::new(entry.build_for_run(&options)),
    };
    let checked_as = format!("{} ({})", workload.name, name_with(entry, keys, question, metadata));
    let mut general: Vec<(Part, Box<dyn Checker>)> = vec![
        (Part::Exceptions, Box::<Exceptions>::default()),
        (Part::Stats, Box::new(Stats::new(question.mode))),
    ];
    if let Some(goal) = metadata.availability {
        general.push((Part::Availability, Box::new(Availability::new(goal))));
    }
    Ok(Choice {
        guess: Guess { checker: None, entry, keys: other_keys },
        is_recorded_register: false,
        checked_as,
        reason: reason_with(who, entry, question),
        general,
        // A stored run keeps the verdict that it had.
        coverage: (metadata.plan.is_none() && question.mode == glomers_check::Mode::Strict)
            .then_some(entry),
        checker,
        lacks_initial: entry.takes_initial && question.initial.is_none() && metadata.plan.is_none(),
        needs_the_end: entry.needs_the_end,
        needs_sessions: needs_sessions(entry, question, metadata),
    })
}

/// Where a history has its keys, if that is not where the workload's own clients record them.
fn other_keys(workload: &Definition, beginning: &Recognition, metadata: &Metadata) -> Option<Keys> {
    let is_recorded = metadata.plan.is_none();
    let has_pairs = beginning.keys_for(workload.checker) == Keys::InValue;
    match workload.keys {
        Keys::InValue if beginning.has_keys_only_beside() => Some(Keys::Beside),
        Keys::None if is_recorded && has_pairs => Some(Keys::InValue),
        _ => None,
    }
}

fn options(
    keys: Keys,
    is_workload: bool,
    question: &Question,
    metadata: &Metadata,
    watch: &Watch,
) -> CheckOptions {
    CheckOptions {
        mode: question.mode,
        keys,
        initial: question.initial.clone().unwrap_or_default(),
        models: models(question, metadata).to_vec(),
        version_orders: question.version_orders.clone(),
        is_workload,
        interrupt: watch.interrupt().clone(),
    }
}

fn models<'a>(question: &'a Question, metadata: &'a Metadata) -> &'a [glomers_check::txn::Model] {
    if question.models.is_empty() { &metadata.models } else { &question.models }
}

fn name_with(entry: &Entry, keys: Keys, question: &Question, metadata: &Metadata) -> String {
    let mut name = entry.name.to_owned();
    if keys != Keys::None {
        name.push_str(" of each key");
    }
    if entry.takes_models {
        let names: Vec<String> =
            models(question, metadata).iter().map(ToString::to_string).collect();
        let promised =
            if names.is_empty() { "strict-serializable".to_owned() } else { names.join(", ") };
        name.push_str(&format!(", {promised}"));
    }
    name
}
