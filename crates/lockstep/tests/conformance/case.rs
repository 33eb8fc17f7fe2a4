//! Runs one case on the kernel and under virtual time, and compares the runs.

use std::fs::{self, File};
use std::net::Ipv4Addr;
use std::num::NonZero;
use std::os::unix::process::CommandExt;
use std::path::{Path, PathBuf};
use std::process::{Command, ExitStatus, Stdio};
use std::sync::mpsc::{RecvTimeoutError, channel};
use std::time::Duration;
use std::{fmt, thread};

use glomers_lockstep::cache::{Cache, Ledger};
use glomers_lockstep::folders::{Folders, SystemFolders};
use glomers_lockstep::fork_lock::spawn;
use glomers_lockstep::net::Network;
use glomers_lockstep::{Machine, Notice, Process, Program};
use nix::sys::signal::{Signal, killpg};
use nix::unistd::Pid;
use tempfile::TempDir;

use super::differences::Report;
use crate::requirements::skip;
use crate::support::{
    Run, SECOND_NS, differences, drive, is_root, named_like_the_test, try_run_until,
};

/// No case takes nearly as long on the kernel, even on a busy machine.
const KERNEL_LIMIT: Duration = Duration::from_secs(30);
/// The limit for all runs of a case. The supervisor notices a hanging program much earlier.
const CASE_LIMIT: Duration = Duration::from_secs(90);
/// The longest case waits for one second.
const VIRTUAL_LIMIT_NS: u64 = 3 * SECOND_NS;
/// The CPU time after which a supervised case counts as an endless loop.
const BUDGET: Duration = Duration::from_secs(3);
/// The exit status of a case that needs a call which the kernel lacks.
const UNSUPPORTED: i32 = 77;
/// Where a private machine shows the parent of the working directory.
const VISIBLE_PARENT: &str = "/glomers-nodes";

/// One invocation of a test program.
pub(super) struct Case {
    pub(super) program: &'static Path,
    pub(super) arguments: Vec<String>,
    /// How a run reports that it differs from the kernel's, if it is known to.
    pub(super) difference: Option<Report>,
    /// Whether to print the output of each run.
    pub(super) prints_output: bool,
}

/// A supervised run of a case.
#[derive(Debug, Clone, Copy)]
pub(super) struct Trial {
    pub(super) setup: Setup,
    pub(super) seed: u64,
    /// Whether to check that further runs are identical, despite nudges, copies and a log of calls.
    pub(super) is_repeated: bool,
}

/// The optional parts of the supervisor, each of which traps further calls.
#[derive(Debug, Clone, Copy)]
pub(super) struct Setup {
    pub(super) has_machine: bool,
    has_network: bool,
}

impl Setup {
    pub(super) const ALL: [Setup; 4] = [
        Setup { has_machine: false, has_network: false },
        Setup { has_machine: true, has_network: false },
        Setup { has_machine: false, has_network: true },
        Setup { has_machine: true, has_network: true },
    ];
}

impl fmt::Display for Setup {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str(match (self.has_machine, self.has_network) {
            (false, false) => "under virtual time",
            (true, false) => "on a private machine",
            (false, true) => "with a simulated network and disk",
            (true, true) => "on a private machine with a simulated network and disk",
        })
    }
}

impl Case {
    /// Compares the kernel's run with each trial. Returns the first failure, as the end of a
    /// sentence that begins "The case fails".
    pub(super) fn check(self, trials: Vec<Trial>) -> Result<(), String> {
        let (done, is_done) = channel();
        named_like_the_test().spawn(move || done.send(self.compare(trials))).expect("it starts");
        is_done.recv_timeout(CASE_LIMIT).unwrap_or_else(|error| {
            Err(match error {
                RecvTimeoutError::Timeout => "because the supervisor hangs\n".to_owned(),
                RecvTimeoutError::Disconnected => "with the panic above\n".to_owned(),
            })
        })
    }

    fn compare(&self, trials: Vec<Trial>) -> Result<(), String> {
        let scratch = Scratch::new();
        let (status, expected) = self.run_on_kernel(&scratch);
        self.print("on the kernel", &expected);
        if status.code() == Some(UNSUPPORTED) {
            let call = expected.lines().last().unwrap_or_default();
            skip(&format!("the kernel lacks a call of case {}: {call}", self.arguments.join(" ")));
            return Ok(());
        }
        if !status.success() || expected.is_empty() || expected.contains("FAILED") {
            return Err(format!("on the kernel ({status}), so the case is wrong:\n{expected}"));
        }
        let mut differs = false;
        for trial in trials {
            let checked = match self.difference {
                Some(report) => self
                    .check_difference(&scratch, trial, &expected, report)
                    .map(|it| differs |= it),
                None => self.check_trial(&scratch, trial, &expected),
            };
            checked.map_err(|it| format!("{}, with seed {}: {it}", trial.setup, trial.seed))?;
        }
        if self.difference.is_some() && !differs {
            return Err("because it is no longer a difference\n".to_owned());
        }
        Ok(())
    }

    /// Returns whether the trial differs from the kernel's run. Fails if it does so silently.
    fn check_difference(
        &self,
        scratch: &Scratch,
        trial: Trial,
        expected: &str,
        report: Report,
    ) -> Result<bool, String> {
        let program = self.supervised(scratch, trial.setup).seed(trial.seed);
        let run = try_run_until(&program, &[], VIRTUAL_LIMIT_NS);
        let differs =
            !run.as_ref().is_ok_and(|it| it.stdout == expected && problem_of(it).is_none());
        if differs && !report.is_in(run.as_ref().map(|run| &run.notices[..])) {
            return Err(format!("it differs without the report {report:?}\n{run:?}\n"));
        }
        Ok(differs)
    }

    /// Returns the exit status and standard output. A run that hangs is killed.
    fn run_on_kernel(&self, scratch: &Scratch) -> (ExitStatus, String) {
        // Unlike a pipe, a file can be read to its end while a stray process has it open.
        let output = scratch.root.join("stdout");
        let file = File::options().create(true).append(true).open(&output).expect("it is ours");
        let mut command = Command::new(self.program);
        command
            .args(&self.arguments)
            .current_dir(scratch.empty_directory())
            .env_clear()
            .env("UNIQUE_NAME", &scratch.unique_name)
            .stdin(Stdio::null())
            .stdout(file)
            .stderr(Stdio::null())
            .process_group(0);
        let mut child = spawn(&mut command).expect("it starts");
        let group = Pid::from_raw(child.id().try_into().expect("an id fits"));
        let (ended, has_ended) = channel();
        thread::spawn(move || ended.send(child.wait().expect("it is a child")));
        let status = has_ended.recv_timeout(KERNEL_LIMIT).unwrap_or_else(|_| {
            // This fails only if the case has just ended.
            let _ = killpg(group, Signal::SIGKILL);
            has_ended.recv().expect("a killed process ends")
        });
        (status, fs::read_to_string(output).expect("it is text"))
    }

    fn check_trial(&self, scratch: &Scratch, trial: Trial, expected: &str) -> Result<(), String> {
        let Trial { setup, seed, is_repeated } = trial;
        let program = || self.supervised(scratch, setup).seed(seed);
        let run = |program: Program| {
            try_run_until(&program, &[], VIRTUAL_LIMIT_NS).map_err(|error| format!("{error}\n"))
        };
        let first = run(program())?;
        self.print(setup, &first.stdout);
        let wrong_lines = differences(expected, &first.stdout);
        if let Some(problem) = problem_of(&first) {
            return Err(format!("{problem}\n{wrong_lines}"));
        }
        if !wrong_lines.is_empty() {
            return Err(format!("its output differs\n{wrong_lines}"));
        }
        // Such a limit would excuse the program's own bugs.
        let is_limit =
            |it: &&Notice| matches!(it, Notice::Differs { .. } | Notice::WrongResult { .. });
        if let Some(limit) = first.notices.iter().find(is_limit) {
            return Err(format!("it does not differ, but it reports that {limit}\n"));
        }
        if !is_repeated {
            return Ok(());
        }
        require_same(&first, &run(program().random_nudges())?, "with random nudges")?;
        if setup.has_machine && setup.has_network {
            let cache = Cache::testing(NonZero::<u64>::MIN, Ledger::default());
            let process = Process::start_host(&program(), None, Some(&cache)).expect("it starts");
            let copied = drive(process, &[], VIRTUAL_LIMIT_NS);
            let flaw = cache.ledger().usage().flaw.unwrap_or_default();
            let mut copied = copied.map_err(|error| format!("{error}: {flaw}\n"))?;
            // It depends on when the kernel reuses the number of a file.
            copied.counters.traps = first.counters.traps;
            require_same(&first, &copied, "that is copied after each step")?;
        }
        let mut logged = run(program().call_log(true))?;
        // A log needs further traps.
        logged.counters.traps = first.counters.traps;
        require_same(&first, &logged, "with a log of calls")
    }

    /// Configures the program as `glomers-world` configures a node.
    fn supervised(&self, scratch: &Scratch, setup: Setup) -> Program {
        let mut program = Program::new(self.program)
            .arguments(&self.arguments)
            .directory(scratch.empty_directory())
            .clear_environment()
            .variable("UNIQUE_NAME", &scratch.unique_name)
            .share_cpu()
            .budget(BUDGET);
        if setup.has_machine {
            let parent = scratch.root.join("nodes");
            // With system folders, an ordinary user may do more than the kernel allows.
            let system = (setup.has_network && is_root()).then(SystemFolders::default);
            let machine = Machine::new(parent.join("n0.machine")).alias(parent, VISIBLE_PARENT);
            program = program
                .machine(machine.folders(Folders { system, ..Folders::default() }))
                .sync_latency(Duration::from_micros(100)..=Duration::from_millis(10))
                .polls_after_timeout(4);
        }
        if setup.has_network {
            // Tracking the disk traps further calls too, and needs no setups of its own.
            program = program.keep_synced(scratch.root.join("n0.synced"));
            let address = Ipv4Addr::new(127, 0, 1, 1);
            program = program.network(Network::new(address, "n0").host("n0", address));
        }
        program
    }

    fn print(&self, title: impl fmt::Display, output: &str) {
        if self.prints_output {
            println!("{} {title}:\n{output}", self.arguments.join(" "));
        }
    }
}

fn require_same(first: &Run, other: &Run, condition: &str) -> Result<(), String> {
    if first == other {
        return Ok(());
    }
    let wrong_lines = differences(&first.stdout, &other.stdout);
    let [first, other] = [first, other].map(|run| Run { stdout: String::new(), ..run.clone() });
    Err(format!("a run {condition} differs\n{first:?}\n{other:?}\n{wrong_lines}"))
}

/// What is wrong with a supervised run, apart from its output.
fn problem_of(run: &Run) -> Option<String> {
    match run.status {
        _ if run.counters.kernel_waits > 0 => {
            Some(format!("it blocked in an uncontrolled call: {:?}", run.notices))
        }
        None => Some("it hangs".to_owned()),
        Some(status) if !status.success() => Some(format!("it ended with {status}")),
        Some(_) => None,
    }
}

/// The files of a case's runs, which are removed with it.
struct Scratch {
    /// The directory's path, without symbolic links.
    root: PathBuf,
    /// The name that the case may use in `/tmp` and `/dev/shm`.
    unique_name: String,
    _directory: TempDir,
}

impl Scratch {
    fn new() -> Scratch {
        let directory = TempDir::with_prefix("conformance-").expect("there is room");
        let root = directory.path().canonicalize().expect("it exists");
        let name = root.file_name().expect("it has a name").to_string_lossy();
        Scratch { unique_name: format!("{name}-object"), root, _directory: directory }
    }

    /// Empties the working directory, whose path is the same in each run.
    fn empty_directory(&self) -> PathBuf {
        let directory = self.root.join("nodes/n0");
        if directory.exists() {
            fs::remove_dir_all(&directory).expect("it is ours");
        }
        fs::create_dir_all(&directory).expect("there is room");
        directory
    }
}

impl Drop for Scratch {
    /// Removes what a failed case may have left elsewhere.
    fn drop(&mut self) {
        for prefix in ["/tmp/", "/dev/shm/", "/dev/shm/sem."] {
            let path = format!("{prefix}{}", self.unique_name);
            let _ = fs::remove_file(&path).or_else(|_| fs::remove_dir_all(&path));
        }
    }
}
