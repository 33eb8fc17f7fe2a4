//! `run.json`: what was run, and how it ended.

use std::io;
use std::path::{Path, PathBuf};

use glomers_check::{Finding, Mode};
use glomers_plan::Plan;
use glomers_platform::system;
use glomers_run::Ending;
use glomers_search::sweep::GENERATION;
use glomers_verdict::{Conclusion, Warning};
use glomers_world::ClockKind;
use serde::de::Error as _;
use serde::{Deserialize, Deserializer, Serialize, Serializer};

use super::{RunDirectory, StoreError, files, reading, stored};

/// The format of `run.json` that this version writes. Files of format 1 have no format number and
/// no kinds of findings. Those of the first release have no headline either;
/// `why::headline` recovers it.
const FORMAT: u32 = 2;
/// `run.json` is never longer than this, in bytes: its findings are bounded when they are made.
const MAX_BYTES: u64 = 64 << 20;

/// `run.json`: what was run. It is written before the first process starts, and again at the end.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct RunFile {
    /// The number of the file's format.
    #[serde(default = "first_format")]
    pub format: u32,
    /// The version of Glomers.
    pub version: String,
    /// When the run began, in UTC.
    pub started: String,
    /// Whether the run is in progress, or how it ended.
    pub status: RunStatus,
    /// The plan.
    pub plan: Plan,
    /// Whether the run used real or virtual time.
    #[serde(default)]
    pub clock: RunClock,
    /// What every node ran.
    pub program: NodeProgram,
    /// The arguments of the command that reruns the test.
    pub argv: Vec<String>,
    /// The verdict in one sentence, once there is one.
    pub sentence: Option<String>,
    /// The finding that the sentence quotes.
    #[serde(default)]
    pub headline: Option<Finding>,
    /// The other findings that decide the verdict.
    #[serde(default)]
    pub findings: Vec<Finding>,
    /// Warnings, which do not affect the verdict.
    #[serde(default)]
    pub warnings: Vec<Warning>,
    /// The hash over every event, once the run has ended. In real time it differs from run to run;
    /// under virtual time equal runs have equal hashes.
    pub trace_hash: Option<String>,
    /// The mode of the checkers: `strict` or `compat`. Older files have it only in `argv`.
    #[serde(default)]
    mode: String,
    /// The [architecture](NodeProgram::architecture) of the machine, if the run depends on it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    architecture: Option<String>,
    /// The [`GENERATION`] of the sweep that stored the run.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    sweep_generation: Option<u32>,
}

fn first_format() -> u32 {
    1
}

/// Which clock a run had.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum RunClock {
    /// The machine's clock.
    #[default]
    Real,
    /// A clock that advances while all nodes wait. The same seed gives the same run.
    Virtual,
}

impl From<ClockKind> for RunClock {
    fn from(kind: ClockKind) -> Self {
        match kind {
            ClockKind::Real => Self::Real,
            ClockKind::Virtual => Self::Virtual,
        }
    }
}

/// Whether a run is in progress, or how it ended.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum RunStatus {
    /// It is in progress, or the workbench was killed. Use [`is_under_way`](super::is_under_way) to
    /// distinguish them.
    Running,
    /// It is complete.
    Finished,
    /// A signal ended it.
    Interrupted,
    /// A node failed before the first operation.
    Failed,
    /// Glomers itself failed.
    Error,
}

impl RunFile {
    /// The file's content at the start of a run.
    pub fn new(
        directory: &RunDirectory,
        plan: &Plan,
        clock: ClockKind,
        mode: Mode,
        program: &NodeProgram,
        argv: &[String],
    ) -> Self {
        Self {
            format: FORMAT,
            version: env!("CARGO_PKG_VERSION").to_owned(),
            started: format!("{:.3}", directory.started()),
            status: RunStatus::Running,
            plan: plan.clone(),
            clock: clock.into(),
            program: program.clone(),
            argv: argv.to_vec(),
            sentence: None,
            headline: None,
            findings: Vec::new(),
            warnings: Vec::new(),
            trace_hash: None,
            mode: if mode == Mode::Compat { "compat" } else { "strict" }.to_owned(),
            architecture: program.architecture(plan).map(str::to_owned),
            sweep_generation: argv.get(1).filter(|it| *it == "sweep").map(|_| GENERATION),
        }
    }

    /// Adds the outcome of the run.
    pub fn conclude(&mut self, conclusion: &Conclusion) {
        self.status = match conclusion.ending {
            Ending::Interrupted { .. } => RunStatus::Interrupted,
            Ending::NotStarted { .. } => RunStatus::Failed,
            _ => RunStatus::Finished,
        };
        self.sentence = Some(conclusion.sentence.clone());
        self.headline.clone_from(&conclusion.headline);
        self.findings.clone_from(&conclusion.findings);
        self.warnings.clone_from(&conclusion.warnings);
        self.trace_hash = Some(format!("{:016x}", conclusion.trace_hash));
    }

    /// Records the error that stopped the workbench.
    pub fn fail(&mut self, error: String) {
        self.status = RunStatus::Error;
        self.sentence = Some(error);
    }

    /// All findings that decide the verdict, the most important first.
    pub fn all_findings(&self) -> impl Iterator<Item = &Finding> {
        self.headline.iter().chain(&self.findings)
    }

    /// Reads `run.json` from a run directory.
    ///
    /// # Errors
    /// If the file is missing or can't be parsed, or has a later format.
    pub fn read(directory: &Path) -> io::Result<Self> {
        let run = Self::read_json(directory)?;
        let format = run.get("format").and_then(serde_json::Value::as_u64).unwrap_or(1);
        if format > FORMAT.into() {
            let problem = format!(
                "it has format {format}, and this program reads formats up to {FORMAT}: use a \
                 newer version of Glomers"
            );
            return Err(io::Error::new(io::ErrorKind::InvalidData, problem));
        }
        let mut run: Self = serde_json::from_value(run)?;
        stored::upgrade_findings(&mut run.headline, &mut run.findings);
        Ok(run)
    }

    /// Reads the file as untyped JSON, for callers that need only parts of it. The plan of another
    /// version may not parse.
    ///
    /// # Errors
    /// If the file is missing or is not JSON.
    pub(crate) fn read_json(directory: &Path) -> io::Result<serde_json::Value> {
        let text = reading::read_text(&directory.join(files::RUN), MAX_BYTES)?;
        let mut run = serde_json::from_str(&text)?;
        stored::upgrade_run(&mut run);
        Ok(run)
    }

    /// Whether a sweep whose seeds give other runs by now has stored this run.
    pub(crate) fn is_of_other_generation(run: &serde_json::Value) -> bool {
        run["argv"][1] == "sweep" && run["sweep_generation"] != GENERATION
    }

    /// The mode of a stored run's checkers. Released versions recorded only the command line.
    pub fn read_mode(directory: &Path) -> Mode {
        let run = Self::read_json(directory).unwrap_or_default();
        let mut options = run["argv"].as_array().into_iter().flatten().take_while(|it| *it != "--");
        let is_compat = run["mode"] == "compat" || options.any(|word| word == "--compat");
        if is_compat { Mode::Compat } else { Mode::Strict }
    }

    /// The [architecture](NodeProgram::architecture) of a stored run, if it was recorded.
    pub fn read_architecture(directory: &Path) -> Option<String> {
        Self::read_json(directory).ok()?["architecture"].as_str().map(str::to_owned)
    }

    /// Writes the file.
    pub fn write(&self, directory: &RunDirectory) -> Result<(), StoreError> {
        let text = serde_json::to_string_pretty(self).expect("a plan serializes to JSON");
        directory.write(files::RUN, text + "\n")
    }
}

/// The program that every node runs, as the command line names it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct NodeProgram {
    /// The executable. A path that is not UTF-8 is stored as an array of bytes.
    #[serde(serialize_with = "serialize_path", deserialize_with = "deserialize_path")]
    pub program: PathBuf,
    /// Its arguments, the same for every node.
    pub arguments: Vec<String>,
    /// Whether it came with Glomers, so that its runs don't count as the user's solutions.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_bundled: bool,
}

impl NodeProgram {
    /// The first argument of a bundled node that is a part of this program.
    pub const BUILT_IN: &str = "node";

    pub fn is_built_in(&self) -> bool {
        self.is_bundled && self.arguments.first().is_some_and(|it| it == Self::BUILT_IN)
    }

    /// The file with the node's own code. An interpreter has its script among its arguments.
    pub fn main_file(&self) -> &Path {
        let mut arguments = self.arguments.iter().map(Path::new);
        arguments.find(|it| it.is_absolute() && it.is_file()).unwrap_or(&self.program)
    }

    /// The absolute paths among the executable and its arguments.
    pub(crate) fn paths(&self) -> impl Iterator<Item = &Path> {
        let arguments = self.arguments.iter().map(Path::new);
        std::iter::once(&*self.program).chain(arguments).filter(|path| path.is_absolute())
    }

    /// This machine's architecture, if a plan's run under virtual time depends on it. Built-in
    /// nodes and those in a web page are not supervised processes, and run the same everywhere.
    pub fn architecture(&self, plan: &Plan) -> Option<&'static str> {
        let is_process = plan.host_kind().has_servers() || !self.is_built_in();
        (system::HAS_PROCESSES && is_process).then_some(std::env::consts::ARCH)
    }
}

fn serialize_path<S: Serializer>(path: &Path, serializer: S) -> Result<S::Ok, S::Error> {
    match path.to_str() {
        Some(text) => serializer.serialize_str(text),
        None => serializer.collect_seq(path.as_os_str().as_encoded_bytes()),
    }
}

/// Reads [`NodeProgram::program`].
pub(crate) fn deserialize_path<'de, D: Deserializer<'de>>(input: D) -> Result<PathBuf, D::Error> {
    match serde_json::Value::deserialize(input)? {
        serde_json::Value::String(text) => Ok(text.into()),
        bytes => {
            serde_json::from_value(bytes).map(system::path_from_bytes).map_err(D::Error::custom)
        }
    }
}
