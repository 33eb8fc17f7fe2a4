//! The workbench is killed (SIGKILL) at some moment of a run: nothing outlives it, and its run
//! directory opens.
//!
//! `GLOMERS_KILLS=60` sets the number of kills.

use std::collections::BTreeSet;
use std::fs;
use std::path::{Path, PathBuf};
use std::time::Duration;

use nix::sys::signal::Signal;

use crate::support::server::Server;
use crate::support::{Sandbox, eventually, eventually_within, program, send};

/// The hostile kinds that are run in turn. Their child processes are hard to find.
const KINDS: [&str; 4] =
    ["none", "daemon-without-environment", "fork-chain-in-sessions", "daemon-holds-streams"];
/// The latest moment of a kill: the duration of a one-second run, including its reports.
const LATEST_KILL_MS: u64 = 2500;

#[test]
fn a_workbench_that_is_killed_leaves_no_process_and_a_directory_that_opens() {
    let count = std::env::var("GLOMERS_KILLS")
        .map_or(4, |count| count.parse().expect("GLOMERS_KILLS is a number"));
    let sandbox = Sandbox::new();
    for round in 0..count {
        // Multiples of the golden ratio spread the kills evenly over the run.
        let moment_ms = (round * 1545) % LATEST_KILL_MS;
        kill_a_run(
            &sandbox,
            KINDS[usize::try_from(round).expect("it is small") % KINDS.len()],
            moment_ms,
        );
    }
    let runs = runs(&sandbox.store());
    assert!(!runs.is_empty(), "no run got as far as its directory");
    let mut statuses = Vec::new();
    for run in &runs {
        let ended = sandbox.glomers(format!("check {}", run.display()));
        let is_explained = !ended.stdout.trim().is_empty() || !ended.stderr.trim().is_empty();
        assert!(
            is_explained && !ended.stderr.contains("panicked"),
            "{}: {}",
            run.display(),
            ended.stderr
        );
        statuses.push(ended.code.expect("it was not killed"));
    }
    let mut server = Server::start(&sandbox);
    let page = |run: &PathBuf| {
        format!("/runs/echo/{}", run.file_name().expect("a run has a name").display())
    };
    let pages = std::iter::once("/".to_owned()).chain(runs.iter().map(page));
    let pages: Vec<String> = pages.map(|path| server.get(&path).0).collect();
    println!("{count} kills, {} runs; `glomers check` ended with {statuses:?}", runs.len());
    assert!(statuses.iter().all(|status| matches!(status, 0..=2 | 254)), "{statuses:?}");
    assert!(pages.iter().all(|head| head.starts_with("HTTP/1.1 200")), "{pages:?}");
    send(&server.child, Signal::SIGINT);
    let has_ended = || matches!(server.child.try_wait(), Ok(Some(_)));
    assert!(eventually(has_ended), "Ctrl-C did not end the server");
}

fn kill_a_run(sandbox: &Sandbox, node_kind: &str, moment_ms: u64) {
    let options =
        "--node-count 3 --time-limit 1 --rate 100 --nemesis kill,pause --nemesis-interval 0.2";
    let line = format!("test -w echo --bin {} {options} -- {node_kind}", program("hostile"));
    let mut child = sandbox.command(line).spawn().expect("the workbench starts");
    eventually_within(Duration::from_millis(moment_ms), || false);
    child.kill().and_then(|()| child.wait()).expect("it is our child");
    if let Some(left) = sandbox.what_is_left() {
        panic!("killed after {moment_ms} ms, with {node_kind} nodes, it left {left}");
    }
}

/// The directories of all runs, in order.
fn runs(store: &Path) -> Vec<PathBuf> {
    let Ok(entries) = fs::read_dir(store.join("echo")) else { return Vec::new() };
    let directories = entries
        .flatten()
        .map(|entry| entry.path())
        .filter(|path| !path.is_symlink() && path.is_dir());
    directories.collect::<BTreeSet<_>>().into_iter().collect()
}
