//! The files on which the results of a sweep depend: modules, libraries, interpreters and data.
//!
//! A file of results is shared, and an input may hold little more than a password. So each hash
//! has a key that the file lacks: the content of the cluster file, or of the nodes' program. For a
//! reader who has that too, the hash of a likely secret is so short that many guesses match it.

use std::collections::{BTreeMap, BTreeSet};
use std::fs::{self, File};
use std::io::Read;
use std::path::{Path, PathBuf};

use glomers_plan::cluster_file::accepted::Accepted;
use glomers_platform::system;
use glomers_world::used_files::{self, Use};
use serde::{Deserialize, Serialize};
use sha2::{Digest, Sha256};
use walkdir::WalkDir;

/// What describes the machine, and differs between two containers of one image.
const OF_THE_MACHINE: [&str; 9] = [
    "/dev",
    "/etc/hostname",
    "/etc/hosts",
    "/etc/machine-id",
    "/etc/mtab",
    "/etc/resolv.conf",
    "/proc",
    "/run",
    "/sys",
];
/// The states of a file whose content does not matter.
const ABSENT: &str = "absent";
const PRESENT: &str = "present";
/// A short hash has this many hexadecimal digits, so it misses one change in 65,536.
const SHORT_DIGITS: usize = 4;
/// A file of at most this size may be one secret, and gets a short hash.
const MAX_SECRET_BYTES: u64 = 256;

/// The state of each file. Paths in the project are relative to it, so that it can move.
/// `DIRECTORY/*.EXTENSION` stands for the names of those files, since a program may load them all.
#[derive(Debug, Default, Serialize, Deserialize)]
#[serde(transparent)]
pub(super) struct Inputs(BTreeMap<String, String>);

/// The present files of a project.
#[derive(Debug, Clone)]
pub(super) struct ProjectFiles {
    directory: PathBuf,
    /// A hash that has consumed the key.
    keyed: Sha256,
    /// The [declared](Self::declare) paths, without links.
    declared: BTreeSet<PathBuf>,
}

impl Inputs {
    pub(super) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Adds the inputs of further results. With a `project`, they must match its files. Otherwise
    /// they may come from several machines, which must agree only on the project's own files.
    ///
    /// # Errors
    /// The name of a file that differs.
    pub(super) fn add(
        &mut self,
        other: Self,
        project: Option<&ProjectFiles>,
    ) -> Result<(), String> {
        for (name, state) in other.0 {
            if project.is_none() && Path::new(&name).is_absolute() {
                continue;
            }
            let current = || project.map_or_else(|| state.clone(), |it| it.state(name.as_ref()));
            let known = self.0.entry(name.clone()).or_insert_with(current);
            match (known.as_str(), state.as_str()) {
                (known, state) if known == state => {}
                (ABSENT, _) | (_, ABSENT) => return Err(name),
                (_, PRESENT) => {}
                (PRESENT, _) => *known = state,
                _ => return Err(name),
            }
        }
        Ok(())
    }
}

impl ProjectFiles {
    pub(super) fn new(directory: PathBuf, key: &[u8]) -> Self {
        // The results have the plain hash of the key, from which this one must not follow.
        let keyed = Sha256::new_with_prefix("inputs\0").chain_update(key);
        Self { directory, keyed, declared: BTreeSet::new() }
    }

    /// The short hash of a file or a folder that Glomers itself reads, such as an env file. It gets
    /// no other hash if a program reads it too.
    pub(super) fn declare(&mut self, path: &Path) -> String {
        let path = system::canonical(path).unwrap_or_else(|_| path.to_owned());
        let mut hash = self.keyed.clone();
        for entry in WalkDir::new(&path).sort_by_file_name().into_iter().flatten() {
            let name = entry.path().strip_prefix(&path).unwrap_or(entry.path());
            if let Some(content) = self.hash_content(entry.path()) {
                hash.update([name.as_os_str().as_encoded_bytes(), b"\0"].concat());
                hash.update(content.finalize());
            }
        }
        self.declared.insert(path);
        abbreviated(hash)[..SHORT_DIGITS].to_owned()
    }

    /// The current state of the paths that programs have used, except the file of `results`.
    pub(super) fn inputs(&self, used: &[PathBuf], results: &Path) -> Inputs {
        let output = system::canonical(results).ok();
        let mut states = BTreeMap::new();
        for path in among(used) {
            let target = system::canonical(path).unwrap_or_else(|_| path.clone());
            if Some(&target) == output.as_ref() || self.declared.contains(&target) || path.is_dir()
            {
                continue;
            }
            let name = path.strip_prefix(&self.directory).unwrap_or(path);
            let is_in_project = name.is_relative();
            let is_listed = is_in_project && path.parent().is_some_and(is_read);
            if !path.is_file() {
                if is_in_project {
                    states.insert(name.to_owned(), ABSENT.to_owned());
                }
            } else if is_read(&target) {
                states.insert(name.to_owned(), self.state(name));
                let extension = name.extension().filter(|it| Some(*it) != results.extension());
                if let Some(extension) = extension.filter(|_| is_listed) {
                    let pattern = name.with_file_name("*").with_extension(extension);
                    states.entry(pattern).or_insert_with_key(|pattern| self.state(pattern));
                }
            } else if is_in_project && !is_listed {
                // A program that lists a directory also queries files that it has no use for.
                states.insert(name.to_owned(), PRESENT.to_owned());
            }
        }
        let entry = |(name, state): (PathBuf, _)| Some((name.to_str()?.to_owned(), state));
        Inputs(states.into_iter().filter_map(entry).collect())
    }

    fn state(&self, name: &Path) -> String {
        let path = self.directory.join(name);
        if path.file_stem() == Some("*".as_ref()) {
            return abbreviated(self.hash_names(&path));
        }
        let Some(hash) = self.hash_content(&path) else { return ABSENT.to_owned() };
        let mut state = abbreviated(hash);
        if path.metadata().is_ok_and(|it| it.len() <= MAX_SECRET_BYTES) {
            state.truncate(SHORT_DIGITS);
        }
        state
    }

    /// `None` unless it is a regular file.
    fn hash_content(&self, path: &Path) -> Option<Sha256> {
        let mut file = path.is_file().then(|| File::open(path))?.ok()?;
        let mut hash = self.keyed.clone();
        let mut buffer = vec![0; 1 << 16];
        while let Ok(count @ 1..) = file.read(&mut buffer) {
            hash.update(&buffer[..count]);
        }
        Some(hash)
    }

    /// Hashes the names that match `DIRECTORY/*.EXTENSION`. As in a shell, hidden ones don't.
    fn hash_names(&self, pattern: &Path) -> Sha256 {
        let entries = pattern.parent().into_iter().flat_map(fs::read_dir).flatten().flatten();
        let names: BTreeSet<PathBuf> = entries.map(|entry| entry.file_name().into()).collect();
        let mut hash = self.keyed.clone();
        for name in names.iter().filter(|name| name.extension() == pattern.extension()) {
            let bytes = name.as_os_str().as_encoded_bytes();
            if !bytes.starts_with(b".") && !is_accepted_file(name) {
                hash.update([bytes, b"/"].concat());
            }
        }
        hash
    }
}

fn is_read(path: &Path) -> bool {
    matches!(used_files::use_of(path), Some(Use::Read | Use::Execution))
}

/// The inputs among the paths that programs have used.
pub(crate) fn among(used: &[PathBuf]) -> impl Iterator<Item = &PathBuf> {
    let own = system::this_program().ok();
    used.iter().filter(move |path| {
        !OF_THE_MACHINE.iter().any(|it| path.starts_with(it))
            && own.as_ref() != Some(path)
            && !is_accepted_file(path)
            // Python derives these files from sources, which count as read too.
            && !path.iter().any(|name| name == "__pycache__")
    })
}

/// A test's runner may come across that file, but no result depends on it.
fn is_accepted_file(path: &Path) -> bool {
    path.to_string_lossy().ends_with(&format!(".{}", Accepted::EXTENSION))
}

/// The first 16 hexadecimal digits of a hash.
pub(crate) fn abbreviated(hash: Sha256) -> String {
    hash.finalize()[..8].iter().map(|byte| format!("{byte:02x}")).collect()
}
