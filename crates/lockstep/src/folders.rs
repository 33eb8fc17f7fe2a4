//! What a private machine needs to know about its folders, beyond the program's own directory.

use std::path::{self, Path, PathBuf};
use std::sync::OnceLock;

use crate::neighbors::Neighbors;

/// The entry of a machine's [temporary files](crate::Machine::temporary_files) that holds what it
/// has created or changed in the system's folders.
pub const ROOT: &str = "root";
/// The entry that holds its `/tmp`.
pub const TMP: &str = "tmp";
/// The entry that holds the numbers and times of its files, by their real paths.
pub const INODES: &str = "inodes";
/// The entry that marks the root of a repository.
pub const REPOSITORY: &str = ".git";

/// The folders of one machine.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Folders {
    /// Further paths at which the program sees its own directory.
    pub aliases: Vec<PathBuf>,
    /// `None` if the system's folders, such as `/etc` and `/var`, are the real machine's.
    pub system: Option<SystemFolders>,
    /// Machines with the same role are replicas, which must not see each other's files.
    pub role: String,
    /// The machines of its run. `None` if later runs are meant to see the files that it changes.
    pub neighbors: Option<Neighbors>,
    /// It applies only with [`SystemFolders::copies_all`]. Otherwise a cache that is keyed by a
    /// virtual time could outlast the run, and hide a later edit.
    pub checkout: Option<Checkout>,
}

/// A project whose files have virtual times.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Checkout {
    /// Its directory, without links.
    pub root: PathBuf,
    /// When it appears to have been checked out.
    pub unix_time_ns: u64,
}

/// The system's folders, as a machine's own. A file is copied when the program first changes it.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct SystemFolders {
    /// The directories that remain the real machine's, wherever they are.
    pub shared: Vec<PathBuf>,
    /// Whether all other folders are copied too, such as the user's.
    pub copies_all: bool,
    /// The directories that the machines of one run share: each visible path, and its real one.
    pub volumes: Vec<(PathBuf, PathBuf)>,
    /// The user who gets the copies if the caller is root, as if that user were the caller. By
    /// default, root's copies keep their owners.
    pub owner: Option<u32>,
}

static RESULTS: OnceLock<Vec<PathBuf>> = OnceLock::new();

/// Declares where this process stores its results, which need not exist yet. Programs don't find
/// them in a listing, since a run would then depend on earlier ones. Only the first call counts.
pub fn declare_results<'a>(paths: impl Iterator<Item = &'a Path>) {
    let as_listed = |path| {
        let path = path::absolute(path).ok()?;
        Some(path.parent()?.canonicalize().ok()?.join(path.file_name()?))
    };
    RESULTS.get_or_init(|| paths.filter_map(as_listed).collect());
}

/// Whether a path is among [those](declare_results).
pub fn is_result(path: &Path) -> bool {
    RESULTS.get().is_some_and(|results| results.iter().any(|result| result == path))
}
