//! The tapes, templates and files of one thread. Beyond its limit, it forgets the tapes that no run
//! has used for the longest time, and the templates that save the least.

use std::cell::Cell;
use std::cmp::Reverse;
use std::collections::BTreeSet;
use std::fs;
use std::path::{Path, PathBuf};
use std::rc::Rc;
use std::time::Duration;

use super::InitialFiles;
use super::tape::{Branch, KeptTemplate, Origin, Position};
use crate::linux::copies::{Files, Folder, Template};
use crate::program::Program;

/// Most tapes are never used again, so they get only one part in this many of the memory.
const PARTS_PER_TAPES: usize = 8;

pub(super) struct Store {
    pub(super) folder: Folder,
    shelf: PathBuf,
    /// The directories that this run has taken from the shelf, or would have.
    in_use: BTreeSet<PathBuf>,
    /// What has been written for each kind of initial files. Keeping those keeps their names valid.
    pub(super) initial: Vec<(InitialFiles, Rc<Files>)>,
    /// Oldest first, so each follows its parent.
    branches: Vec<Rc<Branch>>,
    limit_bytes: usize,
    /// An estimate, which is corrected when it exceeds the limit.
    template_bytes: usize,
    pub(super) run: u64,
    pub(super) has_replied: bool,
}

impl Store {
    pub(super) fn new(shelf: PathBuf, limit_bytes: usize) -> Store {
        Store {
            folder: Folder::default(),
            shelf,
            in_use: BTreeSet::new(),
            initial: Vec::new(),
            branches: Vec::new(),
            limit_bytes,
            template_bytes: 0,
            run: 0,
            has_replied: false,
        }
    }

    /// The beginning of the tapes of a program that starts with these files.
    pub(super) fn find(&self, program: &Program, files: &Rc<Files>) -> Option<Position> {
        let mut roots = self.branches.iter().filter(|branch| branch.parent.is_none());
        let root =
            roots.find(|it| it.origin.program.is_like(program) && it.origin.files == *files)?;
        root.used_in.set(self.run);
        Some(Position { branch: Rc::clone(root), index: 0 })
    }

    pub(super) fn add_origin(&mut self, origin: Origin) -> Position {
        let branch = Branch::new(Rc::new(origin), None);
        self.add_branch(Rc::clone(&branch));
        Position { branch, index: 0 }
    }

    pub(super) fn add_branch(&mut self, branch: Rc<Branch>) {
        branch.used_in.set(self.run);
        self.branches.push(branch);
    }

    pub(super) fn add_template(
        &mut self,
        branch: &Branch,
        index: usize,
        template: Template,
        saves: Duration,
    ) {
        let bytes = template.added_bytes();
        self.template_bytes += bytes;
        let kept =
            KeptTemplate { template, saves, used_in: Cell::new(self.run), bytes: Cell::new(bytes) };
        branch.templates.borrow_mut().insert(index, Rc::new(kept));
    }

    pub(super) fn is_full(&self) -> bool {
        self.template_bytes + self.folder.bytes() > self.limit_bytes - self.tape_limit()
    }

    /// Brings back the files that a run has left in these directories, unless this run has its own
    /// there. Call it before they are written.
    pub(super) fn unshelve(&mut self, roots: &[PathBuf]) {
        for root in roots {
            if self.in_use.insert(root.clone()) {
                // It replaces only an empty directory.
                let _written_again = fs::rename(self.on_shelf(root), root);
            }
        }
    }

    /// Records that this run has its own files in these directories.
    pub(super) fn claim(&mut self, roots: &[PathBuf]) {
        for root in roots {
            if self.in_use.insert(root.clone()) {
                let _usually_missing = fs::remove_dir_all(self.on_shelf(root));
            }
        }
    }

    pub(super) fn end_run(&mut self) -> bool {
        for root in std::mem::take(&mut self.in_use) {
            let _written_again = fs::rename(&root, self.on_shelf(&root));
        }
        self.limit_tapes();
        self.limit_templates();
        self.run += 1;
        std::mem::take(&mut self.has_replied)
    }

    fn on_shelf(&self, root: &Path) -> PathBuf {
        self.shelf.join(root.file_name().unwrap_or_default())
    }

    fn tape_limit(&self) -> usize {
        self.limit_bytes / PARTS_PER_TAPES
    }

    fn limit_tapes(&mut self) {
        let bytes: usize = self.branches.iter().map(|branch| branch.bytes.get()).sum();
        let mut excess = bytes.saturating_sub(self.tape_limit());
        while excess > 0 {
            // A run that uses a branch also uses its parent, so the newest of these has no child.
            let ages =
                self.branches.iter().enumerate().map(|(at, it)| (it.used_in.get(), Reverse(at)));
            let Some((_, Reverse(index))) = ages.min() else { break };
            excess = excess.saturating_sub(self.branches.remove(index).bytes.get());
        }
    }

    /// Templates share pages, so removing one makes the others larger.
    fn limit_templates(&mut self) {
        while self.is_full() {
            let mut all = Vec::new();
            self.template_bytes = 0;
            for branch in &self.branches {
                for (&index, kept) in branch.templates.borrow().iter() {
                    kept.bytes.set(kept.template.measure_bytes());
                    self.template_bytes += kept.bytes.get();
                    all.push((kept.worth(self.run), Rc::clone(branch), index));
                }
            }
            self.folder.free_unused();
            if !self.is_full() {
                return;
            }
            if all.is_empty() {
                // Only the files of the origins are left.
                self.branches.clear();
                return self.folder.free_unused();
            }
            // Measuring is slow, so this makes room for some more.
            all.sort_by(|one, other| one.0.total_cmp(&other.0));
            for (_, branch, index) in &all[..all.len().div_ceil(4)] {
                branch.templates.borrow_mut().remove(index);
            }
        }
    }
}
