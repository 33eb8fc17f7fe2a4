//! What a sweep reports if it can't see the data, and where the data may end up.

use std::fs;
use std::path::{Path, PathBuf};

use super::design::Design;
use super::scenario::Scenario;
use crate::generated_suites::project::{Program, Project, Sweep, Verdict};

const STORE: &str = "run = './shop store'";
const STATE: &str = "state = './shop state'";

/// `driver.c` writes it into each record.
const PRIVATE_VALUE: &[u8] = b"Wilhelmina";

/// Loses the only write of a design, and then its reply.
fn sweep(project: &Project, design: Design, store_keys: &[&str]) -> Sweep {
    let scenario = Scenario::smallest(design);
    project.configure(&scenario.cluster_file_with_store(&store_keys.join("\n")));
    project.sweep(0..2, scenario.sweep_options()).expect("the sweep has a verdict")
}

fn new_project() -> Option<Project> {
    Program::compile("shop").as_ref().map(Project::new)
}

#[test]
#[ignore = "takes long"]
fn a_harmless_retry_needs_review_if_the_data_is_unknown() {
    let Some(project) = new_project() else { return };
    let control = sweep(&project, Design::IdempotentRetry, &[STORE, STATE]);
    assert_eq!(control.verdict, Verdict::Valid, "{}", control.report);
    for script in ["{here}/shop state; exit 1", "{here}/shop state; seq 50000", "echo constant"] {
        let state = format!("state = \"sh -c '{script}'\"");
        let sweep = sweep(&project, Design::IdempotentRetry, &[STORE, &state]);
        let effects = Vec::from_iter(sweep.rows.iter().map(|row| row.effect.as_deref()));
        assert_eq!(effects, [Some("twice")], "{script}\n{}", sweep.report);
        assert_eq!(sweep.verdict, Verdict::Unknown, "{script}\n{}", sweep.report);
    }
}

#[test]
fn the_report_mentions_a_store_whose_commits_are_not_judged() {
    let Some(project) = new_project() else { return };
    let without_state = sweep(&project, Design::DriverRetry, &[STORE]).report;
    assert!(without_state.contains("store, which has no key `state`"), "{without_state}");
    let keys = ["run = './shop store NoSync'", STATE];
    let without_syncs = sweep(&project, Design::DriverRetry, &keys).report;
    assert!(without_syncs.contains("store, which shows no commits"), "{without_syncs}");
}

#[test]
fn only_the_captured_payloads_have_the_data() {
    let Some(project) = new_project() else { return };
    let sweep = sweep(&project, Design::DriverRetry, &[STORE, STATE]);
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
