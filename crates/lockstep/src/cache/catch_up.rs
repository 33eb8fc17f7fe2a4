//! Brings a program to a position on its tape, and makes templates on the way.

use std::ops::Range;
use std::rc::Rc;
use std::time::Duration;

use super::Cache;
use super::store::Store;
use super::tape::{Branch, Entry, Origin, Position};
use crate::calls::View;
use crate::error::StepError;
use crate::linux::copies::Template;
use crate::linux::{Stopwatch, Tree};
use crate::program::Program;

/// A template is made only after steps whose repetitions have taken this many times as long as it
/// will.
const STEPS_PER_FREEZE: u32 = 2;
/// The first run of some steps may be their only one, so they must have taken this much longer.
const NEW_STEPS_FACTOR: u32 = 4;
/// What a program's first template is assumed to take, and the least that any does.
const MIN_FREEZING: Duration = Duration::from_millis(10);
/// Each refusal in a row doubles the steps until the next attempt, up to this many times.
const MAX_DOUBLINGS: u32 = 8;

/// Why a program could not be restored.
pub(super) enum Failure {
    Interrupted,
    /// A clause that calls the program "it".
    Flaw(String),
}

pub(super) const DIFFERS: &str = "it has replied differently to the same input";

/// The calls of a branch that a program has yet to get.
type Stretch = (Rc<Branch>, Range<usize>);

pub(super) fn restore(
    cache: &Cache,
    program: &Program,
    target: &Position,
) -> Result<Tree, Failure> {
    let store = &mut *cache.store.borrow_mut();
    let (mut tree, stretches) = begin(cache, store, program, target)?;
    let origin = &target.branch.origin;
    let (mut left, mut budget) = (Duration::ZERO, program.budget);
    for (branch, range) in &stretches {
        for entry in branch.entries(range.clone()).iter() {
            (left, budget) = (left + entry.cost, budget.max(entry.budget));
        }
    }
    // These steps are known to end, and a copy is slower until it has its own pages.
    tree.set_budget(budget.saturating_mul(4));
    let (mut unsaved, mut untried) = (Duration::ZERO, Duration::ZERO);
    for (branch, range) in &stretches {
        for (index, entry) in (range.start + 1..).zip(branch.entries(range.clone()).iter()) {
            let stopwatch = Stopwatch::start();
            repeat(&mut tree, entry)?;
            cache.ledger.update(|usage| usage.repeated += stopwatch.elapsed());
            entry.repetitions.update(|count| count + 1);
            (left, unsaved) = (left - entry.cost, unsaved + entry.cost);
            untried += entry.cost * entry.repetitions.get();
            // Each template halves the way to the target, near which later runs tend to differ.
            if entry.is_step() && unsaved >= left && untried >= price(origin) && !store.is_full() {
                untried = Duration::ZERO;
                if let Some(template) = freeze(cache, store, &tree, origin) {
                    store.add_template(branch, index, template, unsaved);
                    unsaved = Duration::ZERO;
                }
            }
        }
    }
    tree.set_budget(program.budget);
    Ok(tree)
}

/// Tries to make a template of a program whose new steps have taken long enough. Returns whether it
/// has tried.
pub(super) fn save(cache: &Cache, tree: &Tree, position: &Position, unsaved: Duration) -> bool {
    let (store, Position { branch, index }) = (&mut *cache.store.borrow_mut(), position);
    let is_due = unsaved >= price(&branch.origin) * NEW_STEPS_FACTOR && !store.is_full();
    if is_due && let Some(template) = freeze(cache, store, tree, &branch.origin) {
        store.add_template(branch, *index, template, unsaved);
    }
    is_due
}

/// The program at the last template from which it can be copied, or else at its start.
fn begin(
    cache: &Cache,
    store: &mut Store,
    program: &Program,
    target: &Position,
) -> Result<(Tree, Vec<Stretch>), Failure> {
    let files = &target.branch.origin.files;
    store.unshelve(&files.roots);
    for Position { branch, index } in target.ancestry() {
        let templates = branch.templates.borrow();
        templates.range(..=index).for_each(|(_, kept)| kept.used_in.set(store.run));
    }
    let mut stretches = Vec::new();
    for Position { branch, index } in target.ancestry() {
        let mut templates = branch.templates.borrow_mut();
        while let Some((&start, kept)) = templates.range(..=index).next_back() {
            let stopwatch = Stopwatch::start();
            let copy = kept.template.copy(program, &mut store.folder);
            cache.ledger.update(|usage| usage.copying += stopwatch.elapsed());
            match copy {
                Ok(tree) => {
                    cache.ledger.update(|usage| usage.copies += 1);

                    stretches.insert(0, (Rc::clone(branch), start..*index));
                    return Ok((tree, stretches));
                }
                Err(refusal) => {
                    cache.ledger.update(|usage| usage.failed_copies += 1);
                    cache.refuse(program, &refusal);
                    templates.remove(&start);
                }
            }
        }
        stretches.insert(0, (Rc::clone(branch), 0..*index));
    }
    let flaw =
        |error: &dyn ToString| Failure::Flaw(format!("it can't start: {}", error.to_string()));
    store.folder.write(files).map_err(|refusal| flaw(&refusal))?;
    cache.ledger.update(|usage| usage.boots += 1);
    Ok((Tree::start(program).map_err(|error| flaw(&error))?, stretches))
}

fn repeat(tree: &mut Tree, entry: &Entry) -> Result<(), Failure> {
    match entry.call.apply(tree) {
        (_, Err(StepError::Interrupted)) => Err(Failure::Interrupted),
        (reply, Ok(())) if reply == entry.reply && has_view(tree, &entry.view) => Ok(()),
        _ => Err(Failure::Flaw(DIFFERS.to_owned())),
    }
}

/// Whether a program has the recorded view. It first gets the recorded count of traps, which can
/// depend on when the kernel reuses the number of a file.
pub(super) fn has_view(tree: &mut Tree, recorded: &View) -> bool {
    tree.counters.traps = recorded.counters.traps;
    recorded.updated(tree) == *recorded
}

/// How long the steps since the last attempt must have taken to justify another.
fn price(origin: &Origin) -> Duration {
    let doublings = origin.refusals.get().min(MAX_DOUBLINGS);
    origin.freezing.get().max(MIN_FREEZING) * (STEPS_PER_FREEZE << doublings)
}

fn freeze(cache: &Cache, store: &mut Store, tree: &Tree, origin: &Origin) -> Option<Template> {
    let stopwatch = Stopwatch::start();
    let template = Template::of(tree, &mut store.folder);
    origin.freezing.set(stopwatch.elapsed());
    origin.refusals.update(|count| if template.is_ok() { 0 } else { count + 1 });
    cache.ledger.update(|usage| {
        usage.copying += origin.freezing.get();
        usage.templates += u64::from(template.is_ok());
    });
    template.inspect_err(|refusal| cache.refuse(&tree.program, refusal)).ok()
}

impl Cache {
    /// Records why a program can't be copied.
    pub(super) fn refuse(&self, program: &Program, reason: &dyn std::fmt::Display) {
        /// Some reasons have a path that the program chooses.
        const MAX_REASONS: usize = 32;
        let sentence = format!("{} was not copied, because {reason}", name_of(program));
        self.ledger.update(|usage| {
            if usage.refusals.len() < MAX_REASONS || usage.refusals.contains_key(&sentence) {
                *usage.refusals.entry(sentence).or_default() += 1;
            }
        });
    }

    pub(super) fn spoil(&self, program: &Program, reason: &str) {
        self.ledger.spoil(format!("{} can't be cached, because {reason}", name_of(program)));
    }
}

fn name_of(program: &Program) -> String {
    let host = program.network.as_ref().map(|network| format!("Host {}", network.host_name));
    host.unwrap_or_else(|| "A program".to_owned())
}
