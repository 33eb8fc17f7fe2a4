//! The project that a test belongs to.

use std::path::Path;
use std::time::Duration;

use glomers_world::folders::{Checkout, REPOSITORY};

use crate::{ClusterFile, Date};

/// The name of a project's configuration.
pub const CONFIG_FILE: &str = "glomers.toml";
/// How long before a run its project appears to have been checked out.
const CHECKOUT_AGE: Duration = Duration::from_secs(24 * 60 * 60);

/// The root of the project around a directory: its repository, or else the nearest directory with a
/// configuration, or else the directory itself.
pub fn project_root(directory: &Path) -> &Path {
    let with = |name| directory.ancestors().find(|ancestor| ancestor.join(name).exists());
    with(REPOSITORY).or_else(|| with(CONFIG_FILE)).unwrap_or(directory)
}

impl ClusterFile {
    /// The file's project, as the hosts see it in a run on this date.
    pub fn checkout(&self, date: Option<Date>) -> Checkout {
        let time = date.unwrap_or_default().unix_time().saturating_sub(CHECKOUT_AGE);
        let root = project_root(self.directory()).to_owned();
        Checkout { root, unix_time_ns: time.as_nanos() as u64 }
    }
}
