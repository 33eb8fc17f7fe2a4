//! `project.json`: where a run's project was, and the files that its programs used.
//!
//! Paths in the project are relative to its root, and all others are absolute. With them,
//! [`relocation`] finds the project in another checkout, and a replay names the changed files.

pub mod relocation;

use std::collections::BTreeMap;
use std::env;
use std::fs::{File, Metadata};
use std::io::Read;
use std::path::{Path, PathBuf};

use glomers_check::CompactSort;
use glomers_plan::project::project_root;
use glomers_platform::system;
use glomers_world::used_files::{self, Use};
use serde::{Deserialize, Serialize};
use sha2::{Digest, Sha256};

use self::relocation::Relocation;
use crate::run_directory::manifest::NodeProgram;
use crate::run_directory::{RunDirectory, StoreError, files, reading};
use crate::sweep_file::inputs;

const MAX_BYTES: u64 = 64 << 20;
/// How much of a file is hashed. Hashing a whole runtime would take longer than most runs, and a
/// binary has its build ID near its start.
const HASHED_BYTES: u64 = 256 << 10;

type Fingerprints = BTreeMap<PathBuf, String>;

#[derive(Debug, Serialize, Deserialize)]
pub struct Project {
    root: PathBuf,
    /// The cluster file, or the nodes' program or script. Every checkout has it.
    subject: PathBuf,
    /// The directory in which the run was stored.
    run: PathBuf,
    /// The files that were executed, and those that were only read, by any run of the command.
    programs: Fingerprints,
    files: Fingerprints,
}

/// The files of a recorded run that are not as they were, by their present paths. Programs come
/// first, and then the project's own files.
#[derive(Debug, Default)]
pub struct Changes {
    pub changed: Vec<PathBuf>,
    pub missing: Vec<PathBuf>,
}

impl Project {
    /// Writes the file for a run of `program`, unless the project's path is not UTF-8.
    pub fn record(run: &RunDirectory, program: &NodeProgram) -> Result<(), StoreError> {
        let here = env::current_dir().unwrap_or_default();
        let (root, subject) = locate(program, &here);
        let relative = |path: &Path| path.strip_prefix(root).unwrap_or(path).to_owned();
        let fingerprints = |uses: &[Use]| {
            let used = Vec::from_iter(uses.iter().copied().flat_map(used_files::with_use));
            inputs::among(&used)
                .filter(|path| path.to_str().is_some())
                .filter_map(|path| Some((relative(path), fingerprint(path)?)))
                .collect()
        };
        let project = Self {
            root: root.to_owned(),
            subject: relative(subject),
            run: relative(&system::canonical(run.path()).unwrap_or_default()),
            programs: fingerprints(&[Use::Execution]),
            files: fingerprints(&[Use::Lookup, Use::Read]),
        };
        serde_json::to_string_pretty(&project)
            .map_or(Ok(()), |text| run.write(files::PROJECT, text + "\n"))
    }

    /// `None` for a run of an earlier version, or one that was killed.
    pub fn read(run: &Path) -> Option<Self> {
        serde_json::from_str(&reading::read_text(&run.join(files::PROJECT), MAX_BYTES).ok()?).ok()
    }

    /// Compares the recorded files with the present ones.
    pub fn changes(&self, relocation: &Relocation) -> Changes {
        let mut files = Vec::from_iter(&self.files);
        // Installed packages are deeper in a project than its own code.
        files.compact_sort_by_key(|(name, _)| (name.is_absolute(), name.iter().count()));
        let mut changes = Changes::default();
        for (name, recorded) in self.programs.iter().chain(files) {
            let path = relocation.path(&self.root.join(name));
            match fingerprint(&path) {
                Some(present) if present == *recorded => {}
                Some(_) => changes.changed.push(path),
                None => changes.missing.push(path),
            }
        }
        changes
    }

    /// The programs of this run that the `recorded` one did not execute, under any name.
    pub fn new_programs(&self, recorded: &Self) -> Vec<PathBuf> {
        let is_known = |hash| recorded.programs.values().any(|known| known == hash);
        let new = self.programs.iter().filter(|(_, hash)| !is_known(*hash));
        new.map(|(name, _)| self.root.join(name)).collect()
    }
}

/// The root and the subject of a program's project. That is the project around the working
/// directory, unless the program has no path in it.
fn locate<'a>(program: &'a NodeProgram, here: &'a Path) -> (&'a Path, &'a Path) {
    // `/` contains every interpreter, but is no project.
    let root = Some(project_root(here)).filter(|root| root.parent().is_some());
    let subject = root.and_then(|root| program.paths().find(|path| path.starts_with(root)));
    root.zip(subject).unwrap_or_else(|| {
        let file = program.main_file();
        (project_root(file.parent().unwrap_or(file)), file)
    })
}

/// A hash of the length and the start of a regular file.
fn fingerprint(path: &Path) -> Option<String> {
    let length = path.metadata().ok().filter(Metadata::is_file)?.len();
    let mut bytes = length.to_le_bytes().to_vec();
    File::open(path).ok()?.take(HASHED_BYTES.min(length)).read_to_end(&mut bytes).ok()?;
    Some(inputs::abbreviated(Sha256::new_with_prefix(bytes)))
}
