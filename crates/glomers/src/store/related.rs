//! `related.json`: the runs and the sweep that a run belongs with. Only pages read this file, so it
//! may be missing. Runs are named by their directories, which are beside the run's own.

use std::collections::BTreeMap;
use std::io;
use std::path::{Path, PathBuf};

use glomers_workbench::diagnosis::trail::Step;
use glomers_workbench::internal::{CaseTable, Doubt, Effects, Grid};
use serde::{Deserialize, Serialize};

use super::run_directory::evidence::is_run;
use super::run_directory::{reading, start_of};
use crate::platform::atomic_file;

const FILE: &str = "related.json";
/// The file is untrusted. Those that we write are far smaller.
const MAX_BYTES: u64 = 16 << 20;

#[derive(Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct Related {
    /// The run that this one was shrunk from, and its title, which outlasts it.
    pub(crate) original: Option<String>,
    pub(crate) original_title: Option<String>,
    /// The latest result of shrinking this run.
    pub(crate) shrunk: Option<String>,
    /// The sweep that stored this run.
    pub(crate) sweep: Option<Sweep>,
}

/// The outcome of a sweep.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub(crate) struct Sweep {
    pub(crate) title: String,
    pub(crate) verdict: String,
    pub(crate) groups: Vec<Group>,
    /// The seeds that are unknown, interrupted, late or inconclusive.
    #[serde(default)]
    pub(crate) doubts: Vec<Group>,
    /// The verdict in one word. Released versions recorded only invalid sweeps.
    pub(crate) state: Option<String>,
    /// How much of its plan it has tried, as a sentence.
    pub(crate) tried: Option<String>,
    /// A sentence on each gap in its judgment of the data.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(crate) not_judged: Vec<String>,
    /// The tables and fields whose differences it has ignored, with the reasons.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(crate) ignored: Vec<(String, String)>,
    #[serde(default)]
    pub(crate) grids: Vec<Grid>,
    #[serde(default)]
    pub(crate) effects: Effects,
    #[serde(default)]
    pub(crate) cases: CaseTable,
    /// Whether it counts faults and findings instead of seeds.
    #[serde(default)]
    pub(crate) is_of_service: bool,
    /// The key steps of each stored run, by its name.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub(crate) steps: BTreeMap<String, Vec<Step>>,
}

/// The seeds of a sweep that failed in the same way.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub(crate) struct Group {
    pub(crate) kinds: Vec<String>,
    pub(crate) sentence: String,
    pub(crate) count: u64,
    /// The first few seeds, and the stored run of the first one.
    pub(crate) seeds: Vec<u64>,
    pub(crate) run: Option<String>,
    #[serde(default)]
    pub(crate) details: Vec<FailedSeed>,
    /// Whether the sweep's rows say all that is wrong with these seeds.
    #[serde(default)]
    pub(crate) is_in_rows: bool,
    /// Whether it is a doubt that keeps the sweep from being valid.
    #[serde(default)]
    pub(crate) blocks_verdict: bool,
}

#[derive(Debug, Clone, Serialize, Deserialize)]
pub(crate) struct FailedSeed {
    pub(crate) seed: u64,
    pub(crate) sentence: String,
    pub(crate) variation: String,
    pub(crate) faults: Vec<String>,
    /// The command line that runs only this seed. Empty if another version ran the sweep.
    pub(crate) command: String,
}

impl Group {
    /// Its kinds, as reports and pages call them.
    pub(crate) fn label(&self) -> String {
        let kinds = self.kinds.iter().map(|it| Doubt::label(it.trim_start_matches("workload: ")));
        Vec::from_iter(kinds).join(", ")
    }
}

impl Related {
    /// Reads the file of a run, without the runs that no longer exist.
    pub(crate) fn read(directory: &Path) -> Self {
        let text = reading::read_text(&directory.join(FILE), MAX_BYTES).unwrap_or_default();
        let mut related: Self = serde_json::from_str(&text).unwrap_or_default();
        let runs = related.sweep.iter_mut().flat_map(|Sweep { groups, doubts, cases, .. }| {
            let of_groups = groups.iter_mut().chain(doubts).map(|group| &mut group.run);
            of_groups.chain(cases.rows.iter_mut().map(|row| &mut row.run))
        });
        for run in runs.chain([&mut related.original, &mut related.shrunk]) {
            run.take_if(|name| !sibling(directory, name).is_some_and(|path| is_run(&path)));
        }
        related
    }

    pub(crate) fn write(&self, directory: &Path) -> io::Result<()> {
        atomic_file::store(&directory.join(FILE), serde_json::to_string(self)?)
    }
}

/// `None` unless `name` is the name of a run, so that no link leads elsewhere.
fn sibling(directory: &Path, name: &str) -> Option<PathBuf> {
    start_of(name).map(|_| directory.with_file_name(name))
}
