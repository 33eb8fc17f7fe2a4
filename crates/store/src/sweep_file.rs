//! The results of a sweep as a file of JSON lines. It grows during the sweep, outlasts it, and can
//! be merged with other such files.
//!
//! The first line is a `Header`, and each later process that appends to the file begins with one
//! too. Every other line is the result of one seed. So the files of several machines can simply be
//! concatenated. A result also has the `inputs` that its process first used by then.
//!
//! With a budget, the results don't show whether their process was killed. So its header is marked
//! as `unfinished`, and it ends with the same header without that mark. A process that ends
//! early also writes a line for each seed that it has `abandoned` with suspects or cleared faults.

pub(crate) mod inputs;
pub mod shard;

use std::collections::{BTreeMap, BTreeSet};
use std::fs::{File, OpenOptions};
use std::io::{self, BufRead, BufReader, Read, Seek, SeekFrom, Write};
use std::ops::Range;
use std::path::{Path, PathBuf};

use glomers_check::{CompactSort, Mode};
use glomers_plan::{Plan, stored};
use glomers_platform::system::{self, Locked};
use glomers_run::servers::inspection::input_files;
use glomers_search::sweep::backlog::UnfinishedSeed;
use glomers_search::sweep::campaign::Campaign;
use glomers_search::sweep::effects::Roster;
use glomers_search::sweep::grid::Grid;
use glomers_search::sweep::limits::Limits;
use glomers_search::sweep::probe::Subject;
use glomers_search::sweep::{GENERATION, Results, SeedResult};
use glomers_world::used_files;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use sha2::{Digest, Sha256};

use self::inputs::{Inputs, ProjectFiles};
use self::shard::Shard;
use crate::run_directory::manifest::NodeProgram;

/// The format that is read and written. The earliest files have no format number.
const FORMAT: u32 = 1;
/// The key of a test that has the result of its probe.
const SUBJECT: &str = "subject";
/// The key of a test that has the hashes of the files which its cluster file names.
const FILES: &str = "files";

/// Describes the sweep that the following results belong to.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct Header {
    #[serde(default = "first_format")]
    format: u32,
    /// The hash of `test`. Results with equal hashes may be counted together.
    test_hash: String,
    /// The seeds that a verdict on the whole sweep needs. A file may have a part, and others too.
    seeds: Range<u64>,
    #[serde(default)]
    pub shard: Shard,
    /// Whether a verdict needs a later header of this shard, and one of each other shard.
    #[serde(default, rename = "unfinished", skip_serializing_if = "std::ops::Not::not")]
    pub is_unfinished: bool,
    /// The command line, word by word.
    pub argv: Vec<String>,
    /// What is known in advance to determine the result of a seed: the version of Glomers, the
    /// node's program, the files that Glomers reads, the plan, the probe.
    test: Value,
    /// The planned runs, for the page of a merged sweep.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub grids: Vec<Grid>,
    /// The strategies, for the table of a merged sweep.
    #[serde(default)]
    pub roster: Roster,
    /// The cluster file, relative to the working directory if it is below that.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub cluster: Option<PathBuf>,
}

/// The line of one seed.
#[derive(Serialize, Deserialize)]
struct Line<R> {
    #[serde(flatten)]
    result: R,
    #[serde(default, skip_serializing_if = "Inputs::is_empty")]
    inputs: Inputs,
}

/// What a [`Line`] may have.
#[derive(Deserialize)]
#[serde(untagged)]
enum Outcome {
    Finished(Box<SeedResult>),
    Abandoned { abandoned: Box<UnfinishedSeed> },
}

fn first_format() -> u32 {
    1
}

/// What determines the runs of a sweep, as far as that is known before its probe.
pub struct TestIdentity {
    test: Value,
    project: ProjectFiles,
}

impl TestIdentity {
    /// # Errors
    /// When the node's program can't be read.
    pub fn new(
        plan: &Plan,
        limits: &Limits,
        mode: Mode,
        program: &NodeProgram,
    ) -> Result<Self, SweepFileError> {
        let content = std::fs::read(&program.program)
            .map_err(|error| SweepFileError::new(&program.program, error))?;
        let mut directory = std::path::absolute(program.main_file())
            .map_err(|error| SweepFileError::new(program.main_file(), error))?;
        directory.pop();
        let mut project = ProjectFiles::new(directory, &content);
        let mut files = BTreeMap::new();
        if let Some(cluster) = &plan.cluster {
            for name in input_files(cluster, &plan.nodes) {
                let hash = project.declare(&cluster.path.with_file_name(&name));
                files.insert(name, hash);
            }
        }

        let test = json!({
            "version": env!("CARGO_PKG_VERSION"),
            "generation": GENERATION,
            "program_sha256": sha256(&content),
            "arguments": program.arguments,
            FILES: files,
            "compat": mode == Mode::Compat,
            "drawn": limits.swarm,
            // A cluster file counts as the program. Its path may differ between machines.
            "plan": Plan { seed: 0, cluster: None, ..plan.clone() },
            "search": limits,
        });
        Ok(Self { test, project })
    }

    /// The probe of this test, if a file has it. That needs a result, whose inputs show later
    /// whether the program's other files have changed.
    pub fn probe_in(&self, path: &Path) -> Option<Subject> {
        let mut lines = BufReader::new(path.is_file().then(|| File::open(path))?.ok()?).lines();
        let Header { mut test, .. } = Header::parse(lines.next()?.ok()?.as_bytes())?;
        // A process that was killed early has left only its header.
        while serde_json::from_str::<SeedResult>(&lines.next()?.ok()?).is_err() {}
        let subject = test.as_object_mut()?.remove(SUBJECT)?;
        serde_json::from_value(subject).ok().filter(|_| test == self.test)
    }
}

impl Header {
    pub fn new(
        identity: &TestIdentity,
        campaign: &Campaign,
        seeds: &Range<u64>,
        argv: &[String],
    ) -> Self {
        let mut test = identity.test.clone();
        test[SUBJECT] = json!(campaign.subject());
        Self {
            format: FORMAT,
            test_hash: sha256(test.to_string().as_bytes()),
            seeds: seeds.clone(),
            shard: Shard::default(),
            is_unfinished: false,
            argv: argv.to_vec(),
            test,
            grids: campaign.grids(),
            roster: campaign.roster(),
            cluster: None,
        }
    }

    /// `None` if the line is not a header.
    fn parse(line: &[u8]) -> Option<Self> {
        let mut header: Self = serde_json::from_slice(line).ok()?;
        if let Some(plan) = header.test.get_mut("plan") {
            stored::upgrade_plan(plan);
        }
        if let Some(subject) = header.test.get_mut(SUBJECT) {
            stored::upgrade_subject(subject);
        }
        Some(header)
    }

    pub fn workload(&self) -> &str {
        self.test["plan"]["workload"].as_str().unwrap_or_default()
    }

    /// Whether its seeds give the same runs in this version of Glomers.
    pub fn is_current(&self) -> bool {
        self.test["generation"] == GENERATION
    }
}

/// Why a file of results can't be read or written.
#[derive(Debug, thiserror::Error)]
pub enum SweepFileError {
    /// An I/O error.
    #[error("can't access {}: {source}.", path.display())]
    Io {
        /// The file.
        path: PathBuf,
        /// The cause.
        source: io::Error,
    },
    /// The file does not begin with a header.
    #[error("{} is not a results file of `glomers sweep --out`: it has no header", path.display())]
    NoHeader {
        /// The file.
        path: PathBuf,
    },
    /// A later version has written it.
    #[error("{} has format {format}, and this program reads format {FORMAT}: use a newer version \
        of Glomers", path.display())]
    Format {
        /// The file.
        path: PathBuf,
        /// Its format.
        format: u32,
    },
    /// Its results are of another test.
    #[error("{}, line {line}, belongs to a different test: {difference}. Results of different \
        tests can't be combined, so use a new file", path.display())]
    OtherTest {
        /// The file.
        path: PathBuf,
        /// The line, from 1.
        line: usize,
        /// The first difference.
        difference: String,
    },
    /// Another process is writing to it.
    #[error(
        "{} is being written by another process. Is the same shard running twice?",
        path.display()
    )]
    Locked {
        /// The file.
        path: PathBuf,
    },
}

impl SweepFileError {
    fn new(path: &Path, source: io::Error) -> Self {
        Self::Io { path: path.to_owned(), source }
    }

    /// Whether the system failed, and not the choice of the file.
    pub fn is_of_system(&self) -> bool {
        use io::ErrorKind::{IsADirectory, NotADirectory, NotFound};
        let Self::Io { source, .. } = self else { return false };
        !matches!(source.kind(), NotFound | NotADirectory | IsADirectory)
    }
}

/// The results of any number of files.
#[derive(Debug, Default)]
pub struct Collected {
    pub results: Results,
    pub header: Option<Header>,
    seeds: Vec<Range<u64>>,
    /// The number of shards of each sweep with a budget.
    shard_counts: BTreeSet<u64>,
    /// The shards whose last header in some file is not marked as unfinished.
    finished: BTreeSet<Shard>,
    inputs: Inputs,
    /// The project, if the results must be those of its current files.
    project: Option<ProjectFiles>,
    /// The number of unreadable lines, such as the last line of a process that was killed while
    /// writing.
    pub damaged: u64,
}

impl Collected {
    /// Reads a file.
    ///
    /// # Errors
    /// [`SweepFileError`]. A damaged line is not an error.
    pub fn read(&mut self, path: &Path) -> Result<(), SweepFileError> {
        let file = File::open(path).map_err(|error| SweepFileError::new(path, error))?;
        self.read_lines(path, &file)
    }

    fn read_lines(&mut self, path: &Path, source: &File) -> Result<(), SweepFileError> {
        let mut is_finished = BTreeMap::new();
        for (number, line) in BufReader::new(source).split(b'\n').enumerate() {
            let line = line.map_err(|error| SweepFileError::new(path, error))?;
            if let Some(header) = Header::parse(&line) {
                if header.format > FORMAT {
                    let format = header.format;
                    return Err(SweepFileError::Format { path: path.to_owned(), format });
                }
                is_finished.insert(header.shard, !header.is_unfinished);
                self.add_header(header).map_err(|difference| SweepFileError::OtherTest {
                    path: path.to_owned(),
                    line: number + 1,
                    difference,
                })?;
            } else if is_finished.is_empty() {
                return Err(SweepFileError::NoHeader { path: path.to_owned() });
            } else if let Ok(Line { result, inputs }) = serde_json::from_slice(&line) {
                self.inputs.add(inputs, self.project.as_ref()).map_err(|name| {
                    SweepFileError::OtherTest {
                        path: path.to_owned(),
                        line: number + 1,
                        difference: changed_file(&name),
                    }
                })?;
                match result {
                    Outcome::Finished(mut result) => self.results.add(&mut result),
                    Outcome::Abandoned { abandoned } => abandoned.add_to(&mut self.results),
                }
            } else if !line.is_empty() {
                self.damaged += 1;
            }
        }
        self.finished.extend(is_finished.keys().filter(|shard| is_finished[shard]));
        Ok(())
    }

    /// Adds a header. The error describes how its test differs from the first header's.
    fn add_header(&mut self, header: Header) -> Result<(), String> {
        if let Some(first) = &self.header
            && let Some(difference) = difference_of_tests(&first.test, &header.test)
        {
            return Err(difference);
        }
        self.seeds.push(header.seeds.clone());
        self.shard_counts.extend(header.is_unfinished.then_some(header.shard.count));
        self.header.get_or_insert(header);
        Ok(())
    }

    /// The shards with a budget that are missing or were killed.
    pub fn unfinished(&self) -> impl Iterator<Item = Shard> {
        let shards = |&count: &u64| (1..=count).map(move |number| Shard { number, count });
        self.shard_counts.iter().flat_map(shards).filter(|shard| !self.finished.contains(shard))
    }

    /// The range of the required seeds, and of the results that follow them without a gap.
    pub fn range(&self) -> Range<u64> {
        let start = self.seeds.iter().map(|it| it.start).min().unwrap_or_default();
        let end = self.seeds.iter().map(|it| it.end).max().unwrap_or_default();
        start..self.results.missing(end..u64::MAX).first().map_or(end, |gap| gap.start)
    }

    /// The seeds of the sweeps for which there is no result.
    pub fn missing(&self) -> Vec<Range<u64>> {
        let mut seeds = self.seeds.clone();
        seeds.compact_sort_by_key(|range| (range.start, range.end));
        let mut next = 0;
        let mut missing = Vec::new();
        for range in seeds {
            missing.extend(self.results.missing(range.start.max(next)..range.end));
            next = next.max(range.end);
        }
        missing
    }
}

/// A file to which a sweep appends its results.
#[derive(Debug)]
pub struct SweepFile {
    path: PathBuf,
    file: Locked,
    project: ProjectFiles,
    header: Header,
    /// Its length when it was opened.
    first_bytes: u64,
}

impl SweepFile {
    /// Opens a file for the sweep that `header` describes, and returns what is in it already. No
    /// other process may write to it until it is dropped.
    ///
    /// # Errors
    /// [`SweepFileError`], such as when its results are of another test.
    pub fn open(
        path: &Path,
        header: Header,
        identity: &TestIdentity,
    ) -> Result<(Self, Results), SweepFileError> {
        let error = |error| SweepFileError::new(path, error);
        let file =
            OpenOptions::new().create(true).read(true).append(true).open(path).map_err(error)?;
        let file = system::lock(file).map_err(|cause| match cause.kind() {
            io::ErrorKind::WouldBlock => SweepFileError::Locked { path: path.to_owned() },
            _ => error(cause),
        })?;
        let project = identity.project.clone();
        let mut collected = Collected { project: Some(project.clone()), ..Collected::default() };
        let length = file.metadata().map_err(error)?.len();
        let mut file = Self {
            path: path.to_owned(),
            file,
            project,
            header: header.clone(),
            first_bytes: length,
        };
        if length > 0 {
            collected.add_header(header).expect("the first header has nothing to differ from");
            collected.read_lines(path, &file.file)?;
            // A process that was killed may have left the beginning of a line.
            let mut last = [0];
            file.file.seek(SeekFrom::Start(length - 1)).map_err(error)?;
            file.file.read_exact(&mut last).map_err(error)?;
            if last != *b"\n" {
                file.write("")?;
            }
        }
        file.write_header()?;
        Ok((file, collected.results))
    }

    /// Adds the result of a seed.
    ///
    /// # Errors
    /// When it can't be written, such as on a full disk.
    pub fn add(&mut self, result: &SeedResult) -> Result<(), SweepFileError> {
        self.write_outcome(result)
    }

    /// Adds a seed that the process has abandoned.
    ///
    /// # Errors
    /// As [`add`](Self::add).
    pub fn add_abandoned(&mut self, seed: &UnfinishedSeed) -> Result<(), SweepFileError> {
        self.write_outcome(json!({ "abandoned": seed }))
    }

    fn write_outcome(&mut self, result: impl Serialize) -> Result<(), SweepFileError> {
        let inputs = self.project.inputs(&used_files::take(), &self.path);
        let line =
            serde_json::to_string(&Line { result, inputs }).expect("a result serializes to JSON");
        self.write(&line)
    }

    /// Records that the process has ended on its own.
    ///
    /// # Errors
    /// As [`add`](Self::add).
    pub fn finish(mut self) -> Result<(), SweepFileError> {
        if std::mem::take(&mut self.header.is_unfinished) { self.write_header() } else { Ok(()) }
    }

    /// Removes all that this process has added.
    ///
    /// # Errors
    /// As [`add`](Self::add).
    pub fn retract(self) -> Result<(), SweepFileError> {
        self.file.set_len(self.first_bytes).map_err(|error| SweepFileError::new(&self.path, error))
    }

    fn write_header(&mut self) -> Result<(), SweepFileError> {
        let line = serde_json::to_value(&self.header)
            .map_err(|cause| SweepFileError::new(&self.path, cause.into()))?;
        self.write(&line.to_string())
    }

    /// Writes a line in one call, so that only the last line can be incomplete.
    fn write(&mut self, line: &str) -> Result<(), SweepFileError> {
        self.file
            .write_all(format!("{line}\n").as_bytes())
            .map_err(|error| SweepFileError::new(&self.path, error))
    }
}

fn sha256(content: &[u8]) -> String {
    Sha256::digest(content).iter().map(|byte| format!("{byte:02x}")).collect()
}

fn changed_file(name: &str) -> String {
    format!("the program uses {name:?}, which has changed")
}

/// Describes the most telling difference between two tests.
fn difference_of_tests(one: &Value, other: &Value) -> Option<String> {
    let difference = first_difference("", one, other)?;
    if one["generation"] != other["generation"] {
        return Some("the versions of Glomers differ, and so do the runs of their seeds".into());
    }
    let (Some(files), Some(others)) = (one[FILES].as_object(), other[FILES].as_object()) else {
        let is_same_version = one[FILES] == other[FILES];
        return Some(if is_same_version {
            difference
        } else {
            "the versions of Glomers differ".into()
        });
    };
    let mut names = files.keys().chain(others.keys());
    let changed = names.find(|name| files.get(*name) != others.get(*name));
    Some(changed.map_or(difference, |name| changed_file(name)))
}

/// Describes the first difference between two values.
fn first_difference(path: &str, one: &Value, other: &Value) -> Option<String> {
    if one == other {
        return None;
    }
    if let (Value::Object(one), Value::Object(other)) = (one, other) {
        let keys = one.keys().chain(other.keys());
        return keys.map(String::as_str).find_map(|key| {
            let path = if path.is_empty() { key.to_owned() } else { format!("{path}.{key}") };
            let [one, other] = [one, other].map(|map| map.get(key).unwrap_or(&Value::Null));
            first_difference(&path, one, other)
        });
    }
    Some(format!("its {path} is {other}, not {one}"))
}

/// The first few ranges, as text.
pub fn list_ranges(ranges: &[Range<u64>]) -> String {
    const MAX_SHOWN: usize = 5;
    let text = |range: &Range<u64>| match range.end - range.start {
        1 => range.start.to_string(),
        _ => format!("{range:?}"),
    };
    let rest = (ranges.len() > MAX_SHOWN).then(|| "…".to_owned());
    ranges.iter().take(MAX_SHOWN).map(text).chain(rest).collect::<Vec<_>>().join(", ")
}
