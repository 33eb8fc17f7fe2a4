//! Killing the supervisor kills its programs.

use std::process::{Command, Stdio};
use std::{env, fs};

use glomers_lockstep::fork_lock::spawn;
use glomers_lockstep::{Output, Process};

use crate::support::{behavior, behaviors_with, within_limit};

/// Set for the copy of this test that is to be killed.
const VICTIM: &str = "LOCKSTEP_TEST_VICTIM";

/// Runs in a child process, which the next test kills.
#[test]
#[ignore = "not a test: the next test runs it as a child process"]
fn child_process_victim() {
    let Some(path) = env::var_os(VICTIM) else { return };
    let mut process = Process::start(&behavior("leaves-children")).unwrap();
    let mut sleeper = Process::start(&behavior("fork-bomb").variable(VICTIM, &path)).unwrap();
    let mut output = Output::default();
    sleeper.step(0, b"", &mut output).unwrap();
    process.step(0, b"", &mut output).unwrap();
    fs::write(path, "ready").unwrap();
    loop {
        std::thread::park();
    }
}

#[test]
fn the_death_of_the_supervisor_kills_its_programs() {
    within_limit(|| {
        let directory = tempfile::tempdir().unwrap();
        let ready = directory.path().join("ready");
        let mut command = Command::new(env::current_exe().unwrap());
        command
            .args(["--ignored", "--exact", "death::child_process_victim"])
            .env(VICTIM, &ready)
            .stdout(Stdio::null());
        let mut victim = spawn(&mut command).unwrap();
        while !ready.exists() {
            assert!(victim.try_wait().unwrap().is_none(), "the victim ended by itself");
            std::thread::yield_now();
        }
        let mark = format!("{VICTIM}={}", ready.display());
        assert!(!behaviors_with(&mark).is_empty());
        victim.kill().unwrap();
        victim.wait().unwrap();
        // The kernel kills the programs immediately, but they take a moment to exit.
        while !behaviors_with(&mark).is_empty() {
            std::thread::yield_now();
        }
    });
}
