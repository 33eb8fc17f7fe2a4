//! What a sweep reports if it can't see the data, and where the data may end up.

use std::fs;
use std::path::{Path, PathBuf};

use super::cluster_file::{cluster_file_with_store, server};
use super::design::Design;
use super::scenario::Scenario;
use crate::generated_suites::project::{POINTS, Program, Project, Sweep, Verdict};

const STATE: &str = "./shop state";

/// `driver.c` writes it into each record.
const PRIVATE_VALUE: &[u8] = b"Wilhelmina";

fn new_project() -> Option<Project> {
    Program::compile("shop").as_ref().map(Project::new)
}

fn configure(project: &Project, design: Design, state: Option<&str>) {
    let mut store = server("store", "./shop store");
    if let Some(state) = state {
        store += &format!("state = {state:?}\n");
    }
    project.configure(&cluster_file_with_store(&Scenario::smallest(design), store));
}

/// Loses the reply to the only write of a design, and then that write.
fn sweep(project: &Project, design: Design, state: Option<&str>) -> Sweep {
    configure(project, design, state);
    project.sweep(0..2, POINTS).expect("the sweep has a verdict")
}

#[test]
#[ignore = "takes long"]
fn a_state_that_fails_or_is_too_large_stops_the_probe() {
    let Some(project) = new_project() else { return };
    let control = sweep(&project, Design::IdempotentRetry, Some(STATE));
    assert_eq!(control.verdict, Verdict::Valid, "{}", control.report);
    for (ending, error) in [("echo no table >&2; exit 1", "no table"), ("seq 60000", "lines")] {
        let state = format!("sh -c '{{here}}/shop state; {ending}'");
        configure(&project, Design::IdempotentRetry, Some(&state));
        let ended = project.sweep_with(POINTS);
        assert!(ended.code > Some(2), "{ending}\n{}{}", ended.stdout, ended.stderr);
        ended.expect_noted(&["`state`", error]);
    }
}

#[test]
fn a_store_whose_data_is_unknown_is_listed_as_not_judged() {
    let Some(project) = new_project() else { return };
    for state in [None, Some("echo constant")] {
        let report = sweep(&project, Design::DriverRetry, state).report;
        let (_, omissions) = report.split_once("not judged").expect(&report);
        let omissions = omissions.split("\n\n").next().unwrap_or_default();
        assert!(omissions.contains("store") && omissions.contains("`state`"), "{report}");
    }
}

#[test]
#[ignore = "takes long"]
fn only_the_captured_payloads_have_the_data() {
    let Some(project) = new_project() else { return };
    let sweep = sweep(&project, Design::DriverRetry, Some(STATE));
    assert_eq!(sweep.rows.len(), 1, "{}", sweep.report);
    project.sweep(0..2, "--strategy points --out results.jsonl").expect("it has a verdict");
    project.accept(&["1".to_owned()]).expect("the row exists");
    let outputs = ["store", "results.jsonl", "cluster.accepted.toml"];
    let mut private = outputs.map(|name| files(&project.path().join(name))).concat();
    private.retain(|file| has_private_value(file));
    assert!(!private.is_empty(), "no run has captured the value");
    assert!(private.iter().all(|file| file.ends_with("run.payloads")), "{private:?}");
}

fn files(path: &Path) -> Vec<PathBuf> {
    match fs::read_dir(path) {
        Ok(entries) => entries.flatten().flat_map(|entry| files(&entry.path())).collect(),
        Err(_) => vec![path.to_owned()],
    }
}

fn has_private_value(file: &Path) -> bool {
    let bytes = fs::read(file).expect("readable");
    bytes.windows(PRIVATE_VALUE.len()).any(|window| window == PRIVATE_VALUE)
}
