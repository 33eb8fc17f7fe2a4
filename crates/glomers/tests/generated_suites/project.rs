//! The folder of a scenario, and the commands that a user would run in it.

use std::io::Write;
use std::ops::Range;
use std::path::{Path, PathBuf};
use std::{fs, mem};

use serde_json::Value;

use crate::support::{Ended, Sandbox, compile, has_virtual_time};

/// The options of a sweep that has only the planned faults at requests and syncs.
pub(super) const POINTS: &str = "--strategy points";

/// The meaning of a command's exit status.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Verdict {
    Valid,
    Invalid,
    Unknown,
}

/// A command has ended with an error instead of a verdict.
#[derive(Debug)]
pub(super) struct CommandError;

pub(super) struct Sweep {
    pub(super) verdict: Verdict,
    /// The rows that are wrong or need review.
    pub(super) rows: Vec<Row>,
    pub(super) report: String,
    pub(super) results: Value,
}

impl Sweep {
    fn parse(ended: Ended) -> Result<Self, CommandError> {
        let results: Value = ended.stdout.parse().map_err(|_| CommandError)?;
        let rows = results["rows"].as_array().into_iter().flatten().map(Row::parse).collect();
        Ok(Self { verdict: verdict(&ended)?, rows, report: ended.stderr, results })
    }

    /// A count below the key `coverage`, such as `planned-runs/tried`.
    pub(super) fn coverage(&self, path: &str) -> Result<u64, CommandError> {
        let count = self.results.pointer(&format!("/coverage/{path}"));
        count.and_then(Value::as_u64).ok_or(CommandError)
    }

    /// The seeds after the plan. With [`POINTS`], they repeat each planned fault once.
    pub(super) fn repeating_seeds(&self) -> Result<Range<u64>, CommandError> {
        let start = self.coverage("seeds-needed")?;
        Ok(start..start + self.coverage("planned-runs/known")?)
    }

    pub(super) fn has_accepted_result(&self) -> bool {
        let mut cases = self.results["cases"].as_array().into_iter().flatten();
        cases.any(|case| case["accepted"].as_u64() > Some(0))
    }
}

pub(super) struct Row {
    pub(super) name: Option<String>,
    pub(super) is_wrong: bool,
    pub(super) cases: Vec<String>,
    pub(super) operation: Option<String>,
    pub(super) other_operations: Vec<String>,
    /// `none`, `part`, `twice` or `other`.
    pub(super) effect: Option<String>,
    /// The table of each difference in the data.
    pub(super) tables: Vec<String>,
    pub(super) seed: u64,
    /// The directory of the seed's run, relative to the project, if it is stored.
    pub(super) run: Option<String>,
}

impl Row {
    fn parse(row: &Value) -> Self {
        let text = |value: &Value| value.as_str().map(str::to_owned);
        let differences = row["effect"]["differences"].as_array().into_iter().flatten();
        Self {
            name: text(&row["name"]),
            is_wrong: row["fate"] == "wrong",
            cases: row["cases"].as_array().into_iter().flatten().filter_map(text).collect(),
            operation: text(&row["effect"]["operation"]),
            other_operations: row["effect"]["other-operations"]
                .as_array()
                .into_iter()
                .flatten()
                .filter_map(text)
                .collect(),
            effect: text(&row["effect"]["extent"]),
            tables: differences.filter_map(|difference| text(&difference["table"])).collect(),
            seed: row["seeds"][0].as_u64().expect("a row has a seed"),
            run: row["run"].as_str().map(|run| format!("store/test/{run}")),
        }
    }
}

/// A service and its test suite, compiled from the folder with its name.
pub(super) struct Program {
    name: &'static str,
    build: Sandbox,
}

impl Program {
    /// Without virtual time, skips the calling test instead.
    pub(super) fn compile(name: &'static str) -> Option<Self> {
        let build = has_virtual_time().then(Sandbox::new)?;
        let sources = sources();
        let files = [name, "common"].map(|folder| c_files(&sources, folder)).concat().join(" ");
        let program = build.path().join(name);
        compile(&sources, &format!("cc -pthread -o {} {files}", program.display()));
        Some(Self { name, build })
    }
}

fn sources() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/generated_suites")
}

fn c_files(sources: &Path, folder: &str) -> Vec<String> {
    let entries = fs::read_dir(sources.join(folder)).expect("readable").flatten();
    let mut files: Vec<_> = entries
        .filter(|entry| entry.path().extension().is_some_and(|extension| extension == "c"))
        .map(|entry| format!("{folder}/{}", entry.file_name().to_string_lossy()))
        .collect();
    files.sort();
    files
}

pub(super) struct Project {
    sandbox: Sandbox,
    /// Each cluster file, and each command with its report.
    transcript: fs::File,
    /// The number of threads of a sweep.
    pub(super) jobs: usize,
}

impl Project {
    pub(super) fn new(program: &Program) -> Self {
        let sandbox = Sandbox::new();
        fs::hard_link(program.build.path().join(program.name), sandbox.path().join(program.name))
            .expect("both are temporary files");
        let transcript = fs::File::create(sandbox.path().join("transcript.txt")).expect("writable");
        Self { sandbox, transcript, jobs: 1 }
    }

    pub(super) fn path(&self) -> &Path {
        self.sandbox.path()
    }

    /// Copies the files of a folder of these tests into a folder of the project.
    pub(super) fn copy_sources(&self, from: &str, to: &str) {
        let entries = fs::read_dir(sources().join(from)).expect("readable").flatten();
        for entry in entries.filter(|entry| entry.path().is_file()) {
            let name = format!("{to}/{}", entry.file_name().to_string_lossy());
            self.sandbox.write(&name, fs::read(entry.path()).expect("readable"));
        }
    }

    /// Leaves the folder on disk, and returns its path.
    pub(super) fn persist(self) -> PathBuf {
        let path = self.path().to_owned();
        mem::forget(self.sandbox);
        path
    }

    /// Writes the cluster file for the following commands.
    pub(super) fn configure(&self, text: &str) {
        self.sandbox.write("cluster.toml", text);
        writeln!(&self.transcript, "$ cat cluster.toml\n{text}").expect("writable");
    }

    pub(super) fn read(&self, file: &str) -> String {
        fs::read_to_string(self.path().join(file)).expect("readable")
    }

    /// Without `seeds`, it sweeps the whole plan and one round of the random strategies.
    pub(super) fn sweep(
        &self,
        seeds: impl Into<Option<Range<u64>>>,
        options: &str,
    ) -> Result<Sweep, CommandError> {
        let seeds = seeds.into().map(|seeds| format!("--seeds {seeds:?} ")).unwrap_or_default();
        let ended = self.sweep_with(&format!("{seeds}--format json {options}"));
        Sweep::parse(ended)
    }

    pub(super) fn merge(&self, files: &str) -> Result<Sweep, CommandError> {
        Sweep::parse(self.glomers(&format!("merge {files} --format json")))
    }

    /// Sweeps one seed, whose run becomes `store/latest`.
    pub(super) fn sweep_seed(&self, seed: u64, options: &str) -> Result<Verdict, CommandError> {
        verdict(&self.sweep_with(&format!("--seed {seed} {options}")))
    }

    /// Accepts rows of the latest sweep, by their numbers or names.
    pub(super) fn accept(&self, rows: &[String]) -> Result<(), CommandError> {
        self.succeed(&format!("accept {}", rows.join(" ")))
    }

    /// Accepts every difference in a table, or in one field of it.
    pub(super) fn accept_data(&self, name: &str) -> Result<(), CommandError> {
        self.succeed(&format!("accept --data {name}"))
    }

    pub(super) fn keep(&self, row: &Row) -> Result<(), CommandError> {
        self.succeed(&format!("keep {} --max-seeds 2", row.run.as_ref().ok_or(CommandError)?))
    }

    pub(super) fn replay(&self, folder: &str) -> Result<Verdict, CommandError> {
        verdict(&self.glomers(&format!("replay {folder}")))
    }

    /// Sweeps with exactly these options, and may end without a verdict.
    pub(super) fn sweep_with(&self, options: &str) -> Ended {
        self.glomers(&format!("sweep cluster.toml -j {} {options}", self.jobs))
    }

    fn succeed(&self, line: &str) -> Result<(), CommandError> {
        if self.glomers(line).code == Some(0) { Ok(()) } else { Err(CommandError) }
    }

    fn glomers(&self, line: &str) -> Ended {
        let ended = self.sandbox.glomers(line);
        let stdout = if line.contains("--format json") { "" } else { &ended.stdout };
        writeln!(&self.transcript, "$ glomers {line}\n{}{stdout}", ended.stderr).expect("writable");
        ended
    }
}

fn verdict(ended: &Ended) -> Result<Verdict, CommandError> {
    match ended.code {
        Some(0) => Ok(Verdict::Valid),
        Some(1) => Ok(Verdict::Invalid),
        Some(2) => Ok(Verdict::Unknown),
        _ => Err(CommandError),
    }
}
