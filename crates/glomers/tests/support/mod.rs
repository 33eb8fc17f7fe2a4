//! Helpers for tests with real processes: programs to run, a scratch store, and a check that
//! nothing is left behind.

#[path = "../../../../tests/requirements.rs"]
pub(crate) mod requirements;
pub(crate) mod server;

use std::fs;
use std::os::unix::fs::PermissionsExt;
use std::os::unix::process::{CommandExt, ExitStatusExt};
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Output, Stdio};
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use nix::sys::signal::{Signal, kill};
use nix::sys::wait::{WaitPidFlag, WaitStatus, waitpid};
use nix::unistd::{Pid, getsid};
use signal_hook::consts::SIGINT;

/// The path of a program of this workspace.
pub(crate) fn program(package: &str) -> String {
    static BUILT: OnceLock<()> = OnceLock::new();
    // Cargo builds the programs of other packages only on demand.
    BUILT.get_or_init(|| {
        build(&["echo", "hostile", "lin-kv", "broadcast"].map(|node| ["--bin", node]).concat());
    });
    workbench_program().with_file_name(package).display().to_string()
}

/// The command line of a test of the hostile node with one kind of misbehavior, for one second.
pub(crate) fn hostile(misbehavior: &str, options: &str) -> String {
    let always = "--node-count 1 --time-limit 1 --rate 20 --seed 7";
    format!("test -w echo --bin {} {always} {options} -- {misbehavior}", program("hostile"))
}

/// The `glomers` program, or the build at the absolute path in `GLOMERS_PROGRAM`. An interrupt ends
/// it even if this process ignores interrupts, as a shell's background job does.
pub(crate) fn workbench_program() -> &'static Path {
    static HEEDED: OnceLock<()> = OnceLock::new();
    HEEDED.get_or_init(|| {
        let status = fs::read_to_string("/proc/self/status").unwrap_or_default();
        let ignored = status
            .lines()
            .find_map(|line| u64::from_str_radix(line.strip_prefix("SigIgn:")?.trim(), 16).ok());
        if ignored.is_some_and(|ignored| ignored >> (SIGINT - 1) & 1 == 1) {
            // A child inherits ignored signals, but not signal handlers.
            signal_hook::flag::register(SIGINT, Arc::default())
                .expect("an interrupt can be caught");
        }
    });
    static PROGRAM: OnceLock<PathBuf> = OnceLock::new();
    PROGRAM.get_or_init(|| {
        std::env::var_os("GLOMERS_PROGRAM").map_or(env!("CARGO_BIN_EXE_glomers").into(), Into::into)
    })
}

/// Builds more of this workspace, as the tests are built and into the same directory.
pub(crate) fn build(what: &[&str]) {
    if std::env::var_os("GLOMERS_NODES_ARE_BUILT").is_some() {
        return;
    }
    let profile = workbench_program().parent().expect("a program lies in a directory");
    let target = profile.parent().expect("a profile's directory lies in the target directory");
    let mut build = Command::new(env!("CARGO"));
    build.args(["build", "--quiet", "--locked", "--workspace"]).args(what);
    build.arg("--target-dir").arg(target);
    if profile.ends_with("release") {
        build.arg("--release");
    }
    let status = build.current_dir(env!("CARGO_MANIFEST_DIR")).status().expect("cargo runs");
    assert!(status.success(), "what the tests need could not be built");
}

/// Runs a compiler with a space-separated command line, and asserts that it succeeds.
#[track_caller]
pub(crate) fn compile(directory: &Path, line: &str) {
    run_compiler(directory, line).expect_code(0);
}

/// Like [`compile`], but skips the calling test and returns `false` if Go can't fetch a library.
#[must_use]
#[track_caller]
pub(crate) fn compile_with_libraries(directory: &Path, line: &str) -> bool {
    let built = run_compiler(directory, line);
    let signs = ["dial tcp", "proxyconnect", "GOPROXY=off", ": reading http"];
    if built.code != Some(0) && signs.iter().any(|sign| built.stderr.contains(sign)) {
        requirements::skip(&format!("a Go library can't be fetched: {}", built.stderr.trim()));
        return false;
    }
    built.expect_code(0);
    true
}

/// Programs in Go have no cgo: with it, Antithesis's library claims something about its platform
/// that is false here.
fn run_compiler(directory: &Path, line: &str) -> Ended {
    let mut words = line.split_ascii_whitespace();
    let mut compiler = Command::new(words.next().expect("a compiler is named"));
    compiler.args(words).env("CGO_ENABLED", "0").current_dir(directory);
    Ended::from(compiler.output().expect("the compiler starts"))
}

/// One use of `glomers` in a scratch directory.
pub(crate) struct Sandbox {
    scratch: tempfile::TempDir,
    mark: String,
}

/// The outcome of a command.
pub(crate) struct Ended {
    pub(crate) code: Option<i32>,
    pub(crate) stdout: String,
    pub(crate) stderr: String,
}

impl Sandbox {
    pub(crate) fn new() -> Self {
        static COUNT: AtomicU64 = AtomicU64::new(0);
        // Any process that outlives a workbench becomes a child of this program, however it tries
        // to hide.
        #[cfg(target_os = "linux")]
        nix::sys::prctl::set_child_subreaper(true).expect("Linux has this");
        let mark = format!("{}-{}", std::process::id(), COUNT.fetch_add(1, Ordering::Relaxed));
        Self { scratch: tempfile::tempdir().expect("a scratch directory"), mark }
    }

    pub(crate) fn path(&self) -> &Path {
        self.scratch.path()
    }

    pub(crate) fn store(&self) -> PathBuf {
        self.path().join("store")
    }

    /// The directory of the last run that began.
    pub(crate) fn run_directory(&self) -> PathBuf {
        self.store().join("current")
    }

    pub(crate) fn read(&self, file: &str) -> String {
        let path = self.run_directory().join(file);
        fs::read_to_string(&path)
            .unwrap_or_else(|error| panic!("{} can't be read: {error}", path.display()))
    }

    /// Writes a file, and returns its path.
    pub(crate) fn write(&self, name: &str, text: impl AsRef<[u8]>) -> PathBuf {
        let path = self.path().join(name);
        fs::create_dir_all(path.parent().expect("it is in the sandbox")).expect("writable");
        fs::write(&path, text).expect("writable");
        path
    }

    /// Writes a program that can be started.
    pub(crate) fn write_program(&self, name: &str, text: &str) {
        let path = self.write(name, text);
        fs::set_permissions(path, fs::Permissions::from_mode(0o755)).expect("it is ours");
    }

    /// `glomers` with a space-separated command line. All of its descendants carry this sandbox's
    /// mark.
    pub(crate) fn command(&self, line: impl AsRef<str>) -> Command {
        let mut command = self.workbench(workbench_program(), line);
        // Reports quote this name, and a long path would leave less room on their screen.
        command.arg0("glomers");
        command
    }

    /// Like `command`, for another program with the command line of `glomers`.
    pub(crate) fn workbench(&self, program: &Path, line: impl AsRef<str>) -> Command {
        let mut command = Command::new(program);
        command.args(line.as_ref().split_ascii_whitespace()).current_dir(self.path());
        // Under make, paths in hints are absolute.
        command
            .env("GLOMERS_TEST_MARK", &self.mark)
            .env_remove("GLOMERS_LOG")
            .env_remove("GITHUB_ACTIONS")
            .env_remove("MAKELEVEL");
        command.stdin(Stdio::null()).stdout(Stdio::piped()).stderr(Stdio::piped());
        command
    }

    /// Runs `glomers` with a command line to its end.
    pub(crate) fn glomers(&self, line: impl AsRef<str>) -> Ended {
        self.run(&mut self.command(line))
    }

    /// Runs a command to its end, and makes sure that it left no process behind.
    pub(crate) fn run(&self, command: &mut Command) -> Ended {
        let output = command.output().expect("the command starts");
        self.assert_nothing_left();
        Ended::from(output)
    }

    /// Waits for a started command's end, and makes sure that it left no process behind.
    pub(crate) fn wait(&self, child: Child) -> Ended {
        let output = child.wait_with_output().expect("the workbench ends");
        self.assert_nothing_left();
        Ended::from(output)
    }

    /// The processes that carry this sandbox's mark.
    pub(crate) fn marked_processes(&self) -> Vec<i32> {
        let mark = format!("GLOMERS_TEST_MARK={}", self.mark);
        let Ok(entries) = fs::read_dir("/proc") else { return Vec::new() };
        let numbers =
            entries.filter_map(|entry| entry.ok()?.file_name().to_str()?.parse::<i32>().ok());
        let carries_mark = |process: &i32| {
            let environment = fs::read(format!("/proc/{process}/environ")).unwrap_or_default();
            environment.split(|byte| *byte == 0).any(|variable| variable == mark.as_bytes())
        };
        numbers.filter(carries_mark).collect()
    }

    pub(crate) fn assert_nothing_left(&self) {
        if let Some(left) = self.what_is_left() {
            panic!("processes are left: {left}");
        }
    }

    /// The processes that are left after ten seconds, each with its command line: those that carry
    /// this sandbox's mark, and those that have lost it and their parents.
    pub(crate) fn what_is_left(&self) -> Option<String> {
        let mut left = Vec::new();
        let is_clean = eventually_within(Duration::from_secs(10), || {
            left = self.marked_processes();
            left.extend(adopted_processes());
            left.is_empty()
        });
        let command_line = |process: &i32| {
            let line = fs::read(format!("/proc/{process}/cmdline")).unwrap_or_default();
            format!("{process} ({})", String::from_utf8_lossy(&line).replace('\0', " "))
        };
        (!is_clean).then(|| left.iter().map(command_line).collect::<Vec<_>>().join(", "))
    }
}

/// A test that fails while its command runs must not leave it running.
impl Drop for Sandbox {
    fn drop(&mut self) {
        if std::thread::panicking() {
            for process in self.marked_processes() {
                let _ = kill(Pid::from_raw(process), Signal::SIGKILL);
            }
        }
    }
}

impl From<Output> for Ended {
    fn from(output: Output) -> Self {
        Self {
            code: output.status.code().or_else(|| output.status.signal().map(|signal| -signal)),
            stdout: String::from_utf8_lossy(&output.stdout).into_owned(),
            stderr: String::from_utf8_lossy(&output.stderr).into_owned(),
        }
    }
}

impl Ended {
    /// Asserts the exit status, and shows all output if it differs.
    #[track_caller]
    pub(crate) fn expect_code(&self, code: i32) -> &Self {
        assert_eq!(
            self.code,
            Some(code),
            "\n--- stdout\n{}\n--- stderr\n{}",
            self.stdout,
            self.stderr
        );
        self
    }

    /// Asserts that stdout has these words.
    #[track_caller]
    pub(crate) fn expect_said(&self, words: &[&str]) -> &Self {
        self.expect_in(&self.stdout, words)
    }

    /// Asserts that stderr has these words.
    #[track_caller]
    pub(crate) fn expect_noted(&self, words: &[&str]) -> &Self {
        self.expect_in(&self.stderr, words)
    }

    #[track_caller]
    fn expect_in(&self, stream: &str, words: &[&str]) -> &Self {
        for word in words {
            assert!(
                stream.contains(word),
                "no {word:?}\n--- stdout\n{}\n--- stderr\n{}",
                self.stdout,
                self.stderr
            );
        }
        self
    }
}

/// Whether programs can run under virtual time here. If not, the calling test is skipped.
pub(crate) fn has_virtual_time() -> bool {
    static SAID: OnceLock<String> = OnceLock::new();
    let said = SAID.get_or_init(|| {
        Sandbox::new().glomers("test -w echo --virtual --bin /usr/bin/true --node-count 1").stderr
    });
    let problems = ["virtual time can", "virtual time requires", "which virtual time needs"];
    let is_refused = problems.iter().any(|problem| said.contains(problem));
    if is_refused {
        requirements::skip(&format!("no virtual time here: {}", said.trim()));
    }
    !is_refused
}

/// The children of this program that it did not start: nodes have sessions of their own, and so has
/// whatever they start. Collects those that have ended.
fn adopted_processes() -> Vec<i32> {
    if cfg!(not(target_os = "linux")) {
        return Vec::new();
    }
    let own_session = getsid(None);
    let threads = fs::read_dir("/proc/self/task").expect("Linux has this").flatten();
    let lists =
        threads.filter_map(|thread| fs::read_to_string(thread.path().join("children")).ok());
    let children: Vec<i32> = lists
        .flat_map(|list| {
            list.split_whitespace().filter_map(|child| child.parse().ok()).collect::<Vec<_>>()
        })
        .collect();
    let is_adopted = |child: &i32| {
        getsid(Some(Pid::from_raw(*child))).is_ok_and(|session| Ok(session) != own_session)
    };
    let adopted = children.into_iter().filter(is_adopted);
    // A process that has ended is not a leftover; reaping it takes it off the list.
    adopted
        .filter(|child| {
            let ended = waitpid(Pid::from_raw(*child), Some(WaitPidFlag::WNOHANG));
            matches!(ended, Ok(WaitStatus::StillAlive))
        })
        .collect()
}

/// Sends a signal to a workbench.
pub(crate) fn send(workbench: &Child, signal: Signal) {
    kill(Pid::from_raw(workbench.id().cast_signed()), signal).expect("it runs");
}

/// Waits until something holds. Even on a busy machine, only a hang reaches the limit.
pub(crate) fn eventually(holds: impl FnMut() -> bool) -> bool {
    eventually_within(Duration::from_secs(300), holds)
}

/// Waits until a condition holds, for at most `limit`.
#[expect(clippy::disallowed_methods, reason = "there is no notification to wait for")]
pub(crate) fn eventually_within(limit: Duration, mut holds: impl FnMut() -> bool) -> bool {
    let end = std::time::Instant::now() + limit;
    while std::time::Instant::now() < end {
        if holds() {
            return true;
        }
        std::thread::sleep(Duration::from_millis(10));
    }
    holds()
}
