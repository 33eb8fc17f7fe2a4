//! The files on which the results of a sweep depend: modules, libraries, interpreters and data.

use std::collections::{BTreeMap, BTreeSet};
use std::fs::{self, File};
use std::io::Read;
use std::path::{Path, PathBuf};

use glomers_workbench::internal::Accepted;
use serde::{Deserialize, Serialize};
use sha2::{Digest, Sha256};

use crate::platform::system;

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
const ABSENT: &str = "absent";

/// The hash of each file. Paths in the project are relative to it, so that it can move.
/// `DIRECTORY/*.EXTENSION` stands for the names of those files, since a program may load them all.
#[derive(Debug, Default, Serialize, Deserialize)]
#[serde(transparent)]
pub(super) struct Inputs(BTreeMap<String, String>);

impl Inputs {
    /// The current state of the paths that programs have used, except the file of `results`.
    pub(super) fn of(used: &[PathBuf], project: &Path, results: &Path) -> Self {
        let output = system::canonical(results).ok();
        let mut names = BTreeSet::new();
        for path in among(used).filter(|path| Some(*path) != output.as_ref() && !path.is_dir()) {
            match (path.strip_prefix(project), path.is_file()) {
                (Ok(name), true) => {
                    let is_listed = used.iter().any(|it| Some(&**it) == path.parent());
                    let extension =
                        name.extension().filter(|it| is_listed && Some(*it) != results.extension());
                    names.extend(extension.map(|it| name.with_file_name("*").with_extension(it)));
                    names.insert(name.to_owned());
                }
                (Ok(name), false) => _ = names.insert(name.to_owned()),
                (Err(_), true) => _ = names.insert(path.clone()),
                (Err(_), false) => {}
            }
        }
        let entry = |name: &PathBuf| Some((name.to_str()?.to_owned(), state(&project.join(name))));
        Self(names.iter().filter_map(entry).collect())
    }

    pub(super) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Adds the inputs of further results. With a `project`, they must match its files. Otherwise
    /// they may come from several machines, which must agree only on the project's own files.
    ///
    /// # Errors
    /// The name of a file that differs.
    pub(super) fn add(&mut self, other: Self, project: Option<&Path>) -> Result<(), String> {
        for (name, hash) in other.0 {
            let current = || project.map_or_else(|| hash.clone(), |it| state(&it.join(&name)));
            let matters = project.is_some() || Path::new(&name).is_relative();
            if matters && *self.0.entry(name.clone()).or_insert_with(current) != hash {
                return Err(name);
            }
        }
        Ok(())
    }
}

/// The inputs among the paths that programs have used.
pub(in crate::store) fn among(used: &[PathBuf]) -> impl Iterator<Item = &PathBuf> {
    let own = system::this_program().ok();
    used.iter().filter(move |path| {
        !OF_THE_MACHINE.iter().any(|it| path.starts_with(it))
            && own.as_ref() != Some(path)
            && !is_accepted_file(path)
            // Python derives these files from sources, which it looks up too.
            && !path.iter().any(|name| name == "__pycache__")
    })
}

/// A test's runner may come across that file, but no result depends on it.
fn is_accepted_file(path: &Path) -> bool {
    path.to_string_lossy().ends_with(&format!(".{}", Accepted::EXTENSION))
}

fn state(path: &Path) -> String {
    let mut hash = Sha256::new();
    if let Some(directory) = path.parent().filter(|_| path.file_stem() == Some("*".as_ref())) {
        let entries = fs::read_dir(directory).into_iter().flatten().flatten();
        let names: BTreeSet<PathBuf> = entries.map(|entry| entry.file_name().into()).collect();
        let names = names.iter().filter(|name| !is_accepted_file(name));
        for name in names.filter(|name| name.extension() == path.extension()) {
            hash.update([name.as_os_str().as_encoded_bytes(), b"/"].concat());
        }
    } else if let Some(Ok(mut file)) = path.is_file().then(|| File::open(path)) {
        let mut buffer = vec![0; 1 << 16];
        while let Ok(count @ 1..) = file.read(&mut buffer) {
            hash.update(&buffer[..count]);
        }
    } else {
        return ABSENT.to_owned();
    }
    abbreviated(hash)
}

/// The first 16 hexadecimal digits of a hash.
pub(in crate::store) fn abbreviated(hash: Sha256) -> String {
    hash.finalize()[..8].iter().map(|byte| format!("{byte:02x}")).collect()
}
