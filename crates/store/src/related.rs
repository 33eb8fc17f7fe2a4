//! `related.json`: the runs and the sweep that a run belongs with. Only pages read this file, so it
//! may be missing. Runs are named by their directories, which are beside the run's own.

use std::io;
use std::path::{Path, PathBuf};

use glomers_platform::atomic_file;
use glomers_search::sweep::Finding;
use serde::{Deserialize, Serialize};

use crate::run_directory::evidence::is_run;
use crate::run_directory::{reading, start_of};
use crate::sweep::Sweep;

const FILE: &str = "related.json";
/// The file is untrusted. Those that we write are far smaller.
const MAX_BYTES: u64 = 16 << 20;

#[derive(Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct Related {
    /// The run that this one was shrunk from, and its title, which outlasts it.
    pub original: Option<String>,
    pub original_title: Option<String>,
    /// The latest result of shrinking this run.
    pub shrunk: Option<String>,
    /// The sweep that stored this run.
    pub sweep: Option<Sweep>,
}

impl Related {
    /// Reads the file of a run, without the runs that no longer exist.
    pub fn read(directory: &Path) -> Self {
        let text = reading::read_text(&directory.join(FILE), MAX_BYTES).unwrap_or_default();
        let mut related: Self = serde_json::from_str(&text).unwrap_or_default();
        let findings = related.sweep.iter_mut().flat_map(|sweep| sweep.findings.iter_mut());
        let runs = findings.map(Finding::run_mut);
        for run in runs.chain([&mut related.original, &mut related.shrunk]) {
            run.take_if(|name| !sibling(directory, name).is_some_and(|path| is_run(&path)));
        }
        related
    }

    pub fn write(&self, directory: &Path) -> io::Result<()> {
        atomic_file::store(&directory.join(FILE), serde_json::to_string(self)?)
    }
}

/// `None` unless `name` is the name of a run, so that no link leads elsewhere.
fn sibling(directory: &Path, name: &str) -> Option<PathBuf> {
    start_of(name).map(|_| directory.with_file_name(name))
}
