//! The folder of a scenario, and the commands that a user would run in it.

use std::io::Write;
use std::path::{Path, PathBuf};
use std::{env, fs, mem};

use serde_json::Value;

use super::scenario::{Bug, Scenario};
use crate::support::{Ended, Sandbox, workbench_program};

/// The absolute path of another build of `glomers` to test.
const PROGRAM: &str = "GLOMERS_PROGRAM";

/// The meaning of a command's exit status.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Verdict {
    Valid,
    Invalid,
    Unknown,
}

/// A command has ended with an error instead of a verdict.
pub(super) struct CommandError;

pub(super) struct Sweep {
    pub(super) verdict: Verdict,
    /// The rows that have a stored run.
    pub(super) rows: Vec<Row>,
}

pub(super) struct Row {
    pub(super) is_wrong: bool,
    pub(super) seed: u64,
    /// The directory of the seed's run, relative to the project.
    pub(super) run: String,
}

impl Row {
    fn parse(row: &Value) -> Option<Self> {
        Some(Self {
            is_wrong: row["fate"] == "wrong",
            seed: row["seeds"][0].as_u64()?,
            run: format!("store/test/{}", row["run"].as_str()?),
        })
    }
}

pub(super) struct Project {
    sandbox: Sandbox,
    /// Each cluster file, and each command with its report.
    transcript: fs::File,
}

impl Project {
    pub(super) fn new(bank: &Path) -> Self {
        let sandbox = Sandbox::new();
        fs::hard_link(bank, sandbox.path().join("bank")).expect("both are temporary files");
        let transcript = fs::File::create(sandbox.path().join("transcript.txt")).expect("writable");
        Self { sandbox, transcript }
    }

    /// Leaves the folder on disk, and returns its path.
    pub(super) fn persist(self) -> PathBuf {
        let path = self.sandbox.path().to_owned();
        mem::forget(self.sandbox);
        path
    }

    pub(super) fn sweep(&self, scenario: &Scenario) -> Result<Sweep, CommandError> {
        let options = format!("--seeds {:?} -x --format json", scenario.sweep_seeds());
        let ended = self.sweep_with(scenario, &options);
        let results: Value = ended.stdout.parse().map_err(|_| CommandError)?;
        let rows = results["rows"].as_array().into_iter().flatten();
        Ok(Sweep { verdict: verdict(&ended)?, rows: rows.filter_map(Row::parse).collect() })
    }

    /// Sweeps one seed, whose run becomes `store/latest`.
    pub(super) fn sweep_seed(
        &self,
        scenario: &Scenario,
        seed: u64,
    ) -> Result<Verdict, CommandError> {
        verdict(&self.sweep_with(scenario, &format!("--seed {seed}")))
    }

    pub(super) fn keep(&self, run: &str) -> Result<(), CommandError> {
        let ended = self.glomers(&format!("keep {run} --max-seeds 2"));
        if ended.code == Some(0) { Ok(()) } else { Err(CommandError) }
    }

    pub(super) fn replay_regressions(&self, scenario: &Scenario) -> Result<Verdict, CommandError> {
        self.configure(scenario);
        verdict(&self.glomers("replay regressions"))
    }

    /// Whether a test case has seen the bug in a stored run, according to the programs' own logs.
    pub(super) fn has_seen(&self, bug: Bug, run: &str) -> bool {
        let logs = self.sandbox.path().join(run).join("node-logs");
        ["test.log", "api.log"].iter().any(|name| {
            fs::read_to_string(logs.join(name)).is_ok_and(|log| log.contains(bug.symptom()))
        })
    }

    fn sweep_with(&self, scenario: &Scenario, options: &str) -> Ended {
        self.configure(scenario);
        self.glomers(&format!("sweep bank.toml -j 1 {options} {}", scenario.sweep_options()))
    }

    fn configure(&self, scenario: &Scenario) {
        let text = scenario.cluster_file();
        self.sandbox.write("bank.toml", &text);
        writeln!(&self.transcript, "$ cat bank.toml\n{text}").expect("writable");
    }

    fn glomers(&self, line: &str) -> Ended {
        let program = env::var_os(PROGRAM).unwrap_or_else(|| workbench_program().into());
        let ended = self.sandbox.run(&mut self.sandbox.workbench(program.as_ref(), line));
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
