//! Freezes an idle program as a *template*, and makes copies that continue where it was.
//!
//! Between two steps, each thread is stopped before a call, and the kernel has no timer and no
//! waiter of the program. A template consists of a fork of each process, which never runs, and a
//! description of all that a fork loses or shares. A copy forks those again, and rebuilds the rest.
//!
//! Only known kinds of descriptors and mappings are accepted. Any other program is refused, and so
//! is one in a state that can't be rebuilt, which is usually gone a step later.
//!
//! A copy has the paths and the anonymous shared memory of its original. So of an original and all
//! the copies that descend from it, only one may exist at a time.
//!
//! - `folder`: the program's files; `content`: their data, and that of shared memory;
//! - `process`: one process; `threads`, `memory`, `descriptors`: its parts;
//! - `open_files`: what the descriptors refer to;
//! - `family`: parents, zombies, groups and sessions.
//!
//! The supervisor's own state follows the rules of `kernel::copying`.

mod content;
mod descriptors;
mod family;
mod folder;
mod memory;
mod open_files;
mod process;
mod threads;

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::path::{Path, PathBuf};

use self::family::Family;
pub(crate) use self::folder::{Files, Folder};
use self::open_files::{Collector, OpenFiles};
use self::process::{FrozenProcess, Unfinished};
use super::kernel::affinity::SharedCpu;
use super::kernel::copying::{Copyable, Refusal, Restorer, Saved, Saver, require};
use super::kernel::{Id, arch};
use super::loader::inbox::Inbox;
use super::models::handle::FileKey;
use super::state::tree::Tree;
use super::state::wait::BUSY;
use crate::linux::net::stack::Stack;
use crate::program::Program;
use crate::stalls::Stalling;

/// A frozen program. It belongs to the thread that has made it.
pub(crate) struct Template {
    state: Saved<Tree>,
    /// The indices of the open files that the state has descriptors for.
    own_files: Vec<usize>,
    files: Files,
    /// The original's key of each file.
    keys: Vec<FileKey>,
    open_files: OpenFiles,
    processes: BTreeMap<Id, FrozenProcess>,
    family: Family,
    /// The size of the state.
    state_bytes: usize,
}

impl Template {
    /// The program does not notice this, even if it is refused.
    pub(crate) fn of(tree: &Tree, folder: &mut Folder) -> Result<Template, Refusal> {
        check(tree)?;
        let mut saver = Saver::default();
        let state = tree.save(&mut saver)?;
        let mut pairs = tree.net.as_ref().map_or(Ok(Vec::new()), Stack::pairs)?;
        pairs.extend(&tree.socket_pairs);
        let family = Family::of(&tree.tasks)?;

        folder.forget_mapped(tree);
        let (files, keys) = folder.read(&roots(&tree.program)?)?;
        let mut collector = Collector::new(tree, &files, &keys, &mut folder.chunks);
        let own_files = saver.files.into_iter().map(|file| collector.add_own(file));
        let own_files = own_files.collect::<Result<_, _>>()?;
        let processes = process::freeze_all(tree, &mut collector)?;
        let open_files = collector.finish(&pairs)?;
        let state_bytes = saver.bytes;
        Ok(Template { state, own_files, files, keys, open_files, processes, family, state_bytes })
    }

    /// Makes a copy, and gives it the original's files. `program` must behave like the original's.
    pub(crate) fn copy(&self, program: &Program, folder: &mut Folder) -> Result<Tree, Refusal> {
        arch::set_own_traps(program.has_virtual_counter);
        let shared_cpu = SharedCpu::of(program);
        let cpu = program.cpu.or(shared_cpu.as_ref().map(|shared| shared.number));
        let mut restorer = Restorer::new(Program { cpu, ..program.clone() });
        restorer.keys = self.keys.iter().copied().zip(folder.write(&self.files)?).collect();
        let open = self.open_files.reopen(&mut restorer)?;
        for &index in &self.own_files {
            restorer.files.push(open.get(index).try_clone()?);
        }

        let mut unfinished = Unfinished::default();
        let mut threads = BTreeMap::new();
        for (&id, process) in &self.processes {
            threads.insert(id, process.fork(cpu, &mut restorer, &mut unfinished)?);
        }
        let relatives =
            self.family.rebuild(&self.processes, &mut threads, &mut restorer, &mut unfinished)?;
        let mut tree = (self.state)(&mut restorer)?;
        relatives.add_to(&mut tree.tasks);
        // From here on, dropping the tree kills them.
        unfinished.release();

        if let Some(stack) = &mut tree.net {
            stack.adopt(&open.sockets())?;
        }
        let inbox = Inbox::new(threads[&tree.tasks.root][0].tid())?;
        for (process, threads) in self.processes.values().zip(threads.values_mut()) {
            process.equip(&mut threads[0], &inbox, &open, &mut restorer)?;
        }
        open.discard_events()?;
        for (process, threads) in self.processes.values().zip(threads.values_mut()) {
            process.finish(threads)?;
        }
        Ok(tree)
    }

    /// About how much memory it has added, apart from the contents in its folder.
    pub(crate) fn added_bytes(&self) -> usize {
        self.state_bytes + self.processes.values().map(FrozenProcess::added_bytes).sum::<usize>()
    }

    /// Its present share of the memory that it has in common with other templates.
    pub(crate) fn measure_bytes(&self) -> usize {
        self.state_bytes + self.processes.values().map(FrozenProcess::measure_bytes).sum::<usize>()
    }
}

impl Tree {
    /// Ends a program whose files no later start will use.
    pub(crate) fn abandon(mut self, folder: &mut Folder) {
        folder.forget_mapped(&self);
        if let Some(machine) = &mut self.machine {
            machine.inodes.changes = 0;
        }
    }

    /// Whether it has created the file that its caller reads after each step.
    pub(crate) fn has_append_only_file(&self) -> bool {
        let name = self.program.machine.as_ref().and_then(|machine| machine.append_only.as_ref());
        let file = self.program.directory.as_ref().zip(name);
        file.is_some_and(|(directory, name)| directory.join(name).symlink_metadata().is_ok())
    }
}

/// The directories that outlast a program: its own, and that of its temporary files.
pub(crate) fn lasting_roots(program: &Program) -> io::Result<Vec<PathBuf>> {
    let temporary = program.machine.as_ref().and_then(|it| it.temporary_files.as_deref());
    program.directory.as_deref().into_iter().chain(temporary).map(real_root).collect()
}

/// All directories with files of a running program.
fn roots(program: &Program) -> io::Result<Vec<PathBuf>> {
    let scratch = program.machine.as_ref().map(|machine| machine.scratch.as_path());
    let others = scratch.into_iter().chain(program.disk_scratch.as_deref()).map(real_root);
    lasting_roots(program)?.into_iter().map(Ok).chain(others).collect()
}

/// The root itself may be missing, or a link of the program.
fn real_root(path: &Path) -> io::Result<PathBuf> {
    let (parent, name) = path.parent().zip(path.file_name()).ok_or(io::ErrorKind::InvalidInput)?;
    Ok(parent.canonicalize()?.join(name))
}

fn check(tree: &Tree) -> Result<(), Refusal> {
    let Tree { program, tasks, .. } = tree;
    require(tree.exit.is_none(), "it has ended")?;
    require(tree.machine.is_some() && program.directory.is_some(), "it has no files of its own")?;
    require(program.stalling == Stalling::Nowhere, "its threads can stall")?;
    require(!tree.signals.come_from_files, "it has a terminal, or gets signals from files")?;
    require(!tree.passes_credentials, "it receives credentials through a socket")?;
    require(tasks.processes.values().all(|it| !it.job.is_stopped), "a process is stopped")?;
    let spaces = BTreeSet::from_iter(tasks.processes.values().map(|process| process.space));
    require(spaces.len() == tasks.processes.len(), "two of its processes share all their memory")?;
    let mut requests = tasks.threads.values().map(|thread| thread.request.as_ref());
    require(requests.all(|request| request.is_some_and(|it| !it.is_executed())), BUSY)
}
