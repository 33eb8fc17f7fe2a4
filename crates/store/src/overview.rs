//! A run's entry in a list, and the file that caches these entries. Without the cache, reading ten
//! thousand results takes a minute.
//!
//! A cached entry is used only while `run.json` and `results.edn` have the same inode, size and
//! change time as when it was read. Only runs with results are cached: the state of any other run
//! can change while its files don't.

use std::collections::BTreeMap;
use std::fs;
use std::io::Write;
use std::path::{Path, PathBuf};

use glomers_platform::{atomic_file, system};
use glomers_protocol::text;
use serde::{Deserialize, Serialize};

use crate::RunPath;
use crate::run_directory::{files, reading};
use crate::summary::{RunSummary, State};

/// The cache file, in the directory of the store.
const FILE: &str = ".overviews.json";

/// The largest cache file that is read, in bytes.
const MAX_BYTES: u64 = 1 << 30;

/// The file is rewritten only for at least this many new entries. Fewer are quick enough to read
/// again.
const MIN_NEW_ENTRIES: usize = 50;

/// How much of the verdict's sentence is kept, in characters.
const SENTENCE_CHARS: usize = 600;

/// A run's entry in a list.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Overview {
    /// Whether the run is in progress, or how it ended.
    pub state: State,
    /// The workload's name.
    pub workload: String,
    /// The random seed.
    pub seed: Option<String>,
    /// The command that reruns it, quoted for a shell.
    pub command: Option<String>,
    /// The verdict in one sentence.
    pub sentence: String,
    /// How many operations completed.
    pub operations: Option<u64>,
    /// The fraction that succeeded, from 0 to 1.
    pub ok_share: Option<f64>,
    /// Messages between nodes per operation.
    pub messages_per_operation: Option<f64>,
    /// The name of the program that the nodes ran.
    pub program: Option<String>,
}

impl From<RunSummary> for Overview {
    fn from(summary: RunSummary) -> Self {
        Self {
            state: summary.state,
            command: summary.command(),
            sentence: text::shorten(&summary.sentence(), SENTENCE_CHARS).into_owned(),
            workload: summary.workload.unwrap_or_default(),
            seed: summary.seed,
            operations: summary.operations,
            ok_share: summary
                .operations
                .filter(|count| *count > 0)
                .zip(summary.outcomes)
                .map(|(count, [ok, ..])| ok as f64 / count as f64),
            program: summary.program,
            messages_per_operation: summary.messages_per_operation,
        }
    }
}

/// The overviews of a store.
#[derive(Debug)]
pub(crate) struct Overviews {
    root: PathBuf,
    /// By the path of the run in the store. `None` until the first request.
    cached: Option<BTreeMap<String, Cached>>,
    new_entries: usize,
}

/// Must change whenever the same files yield a different overview.
const VERSION: &str = concat!(env!("CARGO_PKG_VERSION"), "+3");

/// The cache file's content. It is ignored if its version differs.
#[derive(Serialize, Deserialize)]
struct Content {
    version: String,
    runs: BTreeMap<String, Cached>,
}

/// An overview, and the files that it was read from.
#[derive(Clone, Debug, Serialize, Deserialize)]
struct Cached {
    files: [Identity; 2],
    overview: Overview,
}

/// The metadata that changes when a file is written or replaced.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
struct Identity {
    inode: u64,
    size_bytes: u64,
    changed_s: i64,
    changed_ns: i64,
}

impl Identity {
    fn of(path: &Path) -> Option<Self> {
        let metadata = fs::symlink_metadata(path).ok().filter(fs::Metadata::is_file)?;
        let (inode, changed_s, changed_ns) = system::identity(&metadata);
        Some(Self { inode, size_bytes: metadata.len(), changed_s, changed_ns })
    }

    fn of_run(directory: &Path) -> Option<[Self; 2]> {
        Some([
            Self::of(&directory.join(files::RUN))?,
            Self::of(&directory.join(files::RESULTS_EDN))?,
        ])
    }
}

impl Overviews {
    pub(crate) fn of(root: &Path) -> Self {
        Self { root: root.to_owned(), cached: None, new_entries: 0 }
    }

    pub(crate) fn get(&mut self, run: &RunPath) -> Overview {
        let cached = self.cached.get_or_insert_with(|| read(&self.root).unwrap_or_default());
        // Take the files' identity before reading them, so that a file that changes meanwhile is
        // read again next time.
        let Some(files) = Identity::of_run(&run.directory) else {
            cached.remove(&run.relative);
            return RunSummary::read(&run.directory).into();
        };
        if let Some(cached) = cached.get(&run.relative).filter(|cached| cached.files == files) {
            return cached.overview.clone();
        }
        let overview = Overview::from(RunSummary::read(&run.directory));
        if matches!(overview.state, State::Finished(_)) {
            cached.insert(run.relative.clone(), Cached { files, overview: overview.clone() });
            self.new_entries += 1;
        }
        overview
    }

    /// Writes the cache file. If the store is not writable, it keeps working without one.
    pub(crate) fn save(&mut self) {
        let Some(cached) = self.cached.as_mut().filter(|_| self.new_entries >= MIN_NEW_ENTRIES)
        else {
            return;
        };
        cached.retain(|run, _| self.root.join(run).exists());
        let content = Content { version: VERSION.to_owned(), runs: std::mem::take(cached) };
        let text = serde_json::to_vec(&content).expect("an overview serializes to JSON");
        *cached = content.runs;
        let _ = atomic_file::replace(&self.root.join(FILE), &mut |file| file.write_all(&text));
        self.new_entries = 0;
    }
}

/// Reads the cache. `None` if it is missing or of another version.
fn read(root: &Path) -> Option<BTreeMap<String, Cached>> {
    let text = reading::read_text(&root.join(FILE), MAX_BYTES).ok()?;
    let content: Content = serde_json::from_str(&text).ok()?;
    (content.version == VERSION).then_some(content.runs)
}
