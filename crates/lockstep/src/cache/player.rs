//! Follows the tape of one program, and extends it.

use std::any::TypeId;
use std::cell::{Cell, OnceCell};
use std::fmt;
use std::rc::Rc;
use std::time::Duration;

use super::catch_up::{self, DIFFERS, Failure};
use super::tape::{Entry, Origin, Position};
use super::{Cache, InitialFiles};
use crate::calls::{Call, Reply, View};
use crate::error::{StartError, StepError};
use crate::linux::copies::{Files, Template, lasting_roots};
use crate::linux::{Refusal, Stopwatch, Tree};
use crate::outcome::{Impact, Notice};
use crate::program::Program;
use crate::stalls::Stalling;

pub(crate) struct Player {
    cache: Cache,
    /// It has the present budget.
    program: Program,
    /// `None` once the program has done something that no tape can hold.
    position: Option<Position>,
    /// The count of its creations of files when it last had no append-only one.
    file_creations: Option<u64>,
    is_lost: Cell<bool>,
    /// The time of its calls that no tape had.
    new: Duration,
    /// The part of that since its last template.
    unsaved: Duration,
}

/// A program's player, the program itself unless its tape replies, and its view.
type Started = (Player, Option<Tree>, View);

impl Player {
    /// `None` if the cache does not serve such a program.
    pub(crate) fn start(
        cache: &Cache,
        program: &Program,
        files: Option<&InitialFiles>,
    ) -> Option<Result<Started, StartError>> {
        if let Some(reason) = obstacle(program).filter(|_| cache.test_interval.is_none()) {
            cache.refuse(program, &reason);
            return None;
        }
        let player = Player {
            cache: cache.clone(),
            program: program.clone(),
            position: None,
            file_creations: None,
            is_lost: Cell::new(false),
            new: Duration::ZERO,
            unsaved: Duration::ZERO,
        };
        Some(player.begin(files))
    }

    fn begin(mut self, initial: Option<&InitialFiles>) -> Result<Started, StartError> {
        let files = match self.cache.test_interval {
            Some(_) => initial.map(|it| it.write_for(&self.program)).transpose().map(|_| None)?,
            None => self.first_files(initial)?,
        };
        let mut store = self.cache.store.borrow_mut();
        self.position = files.as_ref().and_then(|files| store.find(&self.program, files));
        if let Some(view) = self.position.as_ref().map(|it| it.branch.origin.view.clone()) {
            drop(store);
            return Ok((self, None, view));
        }
        if let Some(files) = files.as_ref().filter(|_| initial.is_some()) {
            store.unshelve(&files.roots);
            store.folder.write(files).map_err(not_written)?;
        }

        let tree = Tree::start(&self.program)?;
        self.cache.ledger.update(|usage| usage.boots += 1);
        let view = View::default().updated(&tree);
        self.position = files.map(|files| {
            let (program, view) = (self.program.clone(), view.clone());
            let (freezing, refusals) = Default::default();
            store.add_origin(Origin { program, files, view, freezing, refusals })
        });
        drop(store);
        Ok((self, Some(tree), view))
    }

    /// The files with which the program starts. Its directories have them if they are not known
    /// initial ones, or if they can't be read.
    fn first_files(&self, initial: Option<&InitialFiles>) -> Result<Option<Rc<Files>>, StartError> {
        let (store, roots) = (&mut *self.cache.store.borrow_mut(), lasting_roots(&self.program)?);
        let mut known = store.initial.iter();
        if let Some((_, files)) = known.find(|it| Some(&it.0) == initial && it.1.roots == roots) {
            return Ok(Some(Rc::clone(files)));
        }
        store.claim(&roots);
        initial.map(|initial| initial.write_for(&self.program)).transpose()?;
        let read = store.folder.read(&roots).inspect_err(|it| self.cache.refuse(&self.program, it));
        let files = read.ok().map(|(files, _)| Rc::new(files));
        store.initial.extend(initial.cloned().zip(files.clone()));
        Ok(files)
    }

    /// The reply to a call that the tape has. Updates the view.
    pub(crate) fn follow(&mut self, call: &Call<'_>, view: &mut View) -> Option<Reply> {
        let next = self.position.as_ref().filter(|_| !self.is_lost.get())?.after(call)?;
        let entry = next.entry().filter(|entry| entry.budget <= self.program.budget)?;
        view.clone_from(&entry.view);
        let reply = entry.reply.clone();
        drop(entry);
        self.cache.store.borrow_mut().has_replied = true;
        self.move_to(next);
        Some(reply)
    }

    /// Call it before each call that the running program gets. After much new work, such as its
    /// start, it makes a template before the next input. Later runs may differ only from there on.
    pub(crate) fn prepare(&mut self, call: &Call<'_>, tree: &Tree) {
        let Some(position) = self.position.as_ref().filter(|_| call.is_input()) else { return };
        if catch_up::save(&self.cache, tree, position, self.unsaved) {
            self.unsaved = Duration::ZERO;
        }
    }

    /// Returns the result of a call and its real time.
    pub(crate) fn measure<T>(&self, call: impl FnOnce() -> T) -> (T, Duration) {
        let stopwatch = Stopwatch::start();
        (call(), stopwatch.elapsed())
    }

    /// Call it after each call that the running program has got.
    pub(crate) fn record(
        &mut self,
        call: Call<'_>,
        (reply, result): &(Reply, Result<(), StepError>),
        cost: Duration,
        view: &View,
        running: &mut OnceCell<Tree>,
    ) {
        let is_step = matches!(call, Call::Step { .. });
        if let Some(interval) = self.cache.test_interval {
            if is_step && result.is_ok() && view.counters.steps % interval == 0 {
                self.replace_with_copy(running);
            }
            return;
        }
        let Some(tree) = running.get() else { return };
        if tree.machine.as_ref().is_some_and(|machine| machine.paths.has_used_neighbor) {
            self.cache.spoil(&self.program, "it uses files beside its own directory");
        }
        let is_end = result.is_err() || view.exit.is_some();
        if self.position.is_some() && (is_end || is_step && !self.is_repeatable(tree, view)) {
            self.leave_tape();
        }
        let Some(position) = &mut self.position else { return self.new += cost };
        if let Some(next) = position.after(&call) {
            if next.entry().is_some_and(|entry| entry.reply != *reply) {
                self.cache.spoil(&self.program, DIFFERS);
            }
            self.cache.ledger.update(|usage| usage.repeated += cost);
            return self.move_to(next);
        }
        (self.new, self.unsaved) = (self.new + cost, self.unsaved + cost);
        let last = position.entry().map(|entry| Rc::clone(&entry.view));
        let view = last.filter(|last| **last == *view).unwrap_or_else(|| Rc::new(view.clone()));
        if !position.is_at_end() {
            self.cache.store.borrow_mut().add_branch(position.branch_off());
        }
        // A computation may take half of the budget before it is preempted.
        let budget = self.program.budget.min(2 * tree.budget.bound());
        let (call, reply, repetitions) = (call.into_owned(), reply.clone(), Cell::new(0));
        position.push(Entry { call, reply, view, cost, repetitions, budget });
    }

    /// The answer to a query, from the tape or else from the program.
    pub(crate) fn ask<'a, T: Clone + Default + 'static, Q: Fn(&Tree) -> T + 'static>(
        &self,
        query: Q,
        restore: impl FnOnce() -> Option<&'a Tree>,
    ) -> T {
        let position = self.position.as_ref();
        position.and_then(|position| position.answer(TypeId::of::<Q>())).unwrap_or_else(|| {
            let Some(answer) = restore().map(query) else { return T::default() };
            position.inspect(|it| it.keep_answer(TypeId::of::<Q>(), answer.clone()));
            answer
        })
    }

    /// The program at its position. `None` if the run is interrupted or the cache is spoiled.
    pub(crate) fn restore(&self) -> Option<Tree> {
        let position = self.position.as_ref().filter(|_| !self.is_lost.get())?;
        let restored = catch_up::restore(&self.cache, &self.program, position);
        if let Err(Failure::Flaw(reason)) = &restored {
            self.cache.spoil(&self.program, reason);
        }
        self.is_lost.set(restored.is_err());
        restored.ok()
    }

    pub(crate) fn set_budget(&mut self, budget: Duration) {
        self.program.budget = budget;
    }

    pub(crate) fn leave_tape(&mut self) {
        self.position = None;
    }

    /// Call it when the program is dropped.
    pub(crate) fn finish(self, running: Option<Tree>) {
        self.cache.ledger.update(|usage| usage.new += self.new);
        if let Some(tree) = running {
            tree.abandon(&mut self.cache.store.borrow_mut().folder);
        }
    }

    fn move_to(&mut self, position: Position) {
        position.branch.used_in.set(self.cache.store.borrow().run);
        self.position = Some(position);
    }

    /// Whether the last step would be the same in any run, and has told the caller everything.
    fn is_repeatable(&mut self, tree: &Tree, view: &View) -> bool {
        let has_created =
            std::mem::replace(&mut self.file_creations, view.file_creations) != view.file_creations;
        if has_created && tree.has_append_only_file() {
            self.cache.refuse(&self.program, &"it reports assertions through a file");
            return false;
        }
        let notice = view.notices.iter().find(|notice| depends_on_machine(notice));
        notice.inspect(|notice| self.cache.refuse(&self.program, notice)).is_none()
    }

    fn replace_with_copy(&self, running: &mut OnceCell<Tree>) {
        let (cache, program) = (&self.cache, &self.program);
        let folder = &mut cache.store.borrow_mut().folder;
        let Some(original) = running.get().filter(|tree| tree.exit.is_none()) else { return };
        let template = match Template::of(original, folder) {
            Ok(template) => template,
            Err(refusal) => return cache.refuse(program, &refusal),
        };
        running.take().into_iter().for_each(|original| original.abandon(folder));
        match template.copy(program, folder) {
            Ok(copy) => *running = copy.into(),
            Err(refusal) => return cache.spoil(program, &refusal.to_string()),
        }
        cache.ledger.update(|usage| usage.copies += 1);
    }
}

/// Why a program's replies may depend on more than its calls and its first files, or can't be kept.
fn obstacle(program: &Program) -> Option<&'static str> {
    let system = program.machine.as_ref().and_then(|machine| machine.folders.system.as_ref());
    let is_observed = program.logs_calls || program.exec_filter.is_some();
    match system.filter(|it| it.copies_all && program.network.is_some()) {
        None => Some("it shares files with the real machine"),
        Some(system) if !system.volumes.is_empty() => Some("it has volumes"),
        Some(_) if program.stalling != Stalling::Nowhere => Some("its threads can stall"),
        Some(_) if is_observed || program.has_random_nudges => Some("its calls are observed"),
        Some(_) => None,
    }
}

fn depends_on_machine(notice: &Notice) -> bool {
    use Notice::{HostDiskFull, Preempted, TooManyConnections, TooManyProcesses, UnknownDisk};
    notice.impact() == Impact::Repeatability
        || matches!(
            notice,
            Preempted { .. }
                | TooManyProcesses
                | TooManyConnections
                | HostDiskFull
                | UnknownDisk { .. }
        )
}

#[expect(clippy::needless_pass_by_value, reason = "it converts an error")]
fn not_written(refusal: Refusal) -> StartError {
    StartError::Files { error: std::io::Error::other(refusal.to_string()) }
}

impl fmt::Debug for Player {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.debug_struct("Player").finish_non_exhaustive()
    }
}
