//! Sweeps of services and suites that no seed generates. They use these parts of the program:
//!
//! - With the option `Leak`, each failed request to the store leaks one of the API's three
//!   connections. Without any, the API fails as it does with [`Bug::NoRecovery`].
//! - With the option `Breaker`, the API refuses requests for a minute after the third such error.
//! - A case of the kind `RetriedDeposit` sends a failed deposit again, and asserts nothing.
//! - A case of the kind `OwnRoute` sends one deposit to a route with the case's name.
//! - A case of the kind `Dependent` expects the deposit of the previous case.

use serde_json::Value;

use super::has_seen;
use super::scenario::Bug;
use crate::generated_suites::format::Format;
use crate::generated_suites::project::{CommandError, POINTS, Program, Project, Sweep, Verdict};

const RESETS: &[&str] = &["reset"];
const KILLS: &[&str] = &["kill"];
const RESETS_AND_KILLS: &[&str] = &["reset", "kill"];

fn new_project() -> Option<Project> {
    Program::compile("bank").as_ref().map(Project::new)
}

fn cluster_file(options: &str, faults: &[&str], format: Format, cases: &str) -> String {
    let keys = format!("ready.log = 'listening'\nfaults = {faults:?}");
    let host = |role| format!("[host.{role}]\nrun = './bank {role} {options}'\n{keys}\n");
    let test = format.test_table(&format!("./bank suite RequestTimeout {format:?} {cases}"), false);
    format!("version = 4\n{}{}{test}", host("store"), host("api"))
}

/// The names have no hexadecimal digits, which would look like the IDs of one route.
fn independent_cases(count: usize) -> String {
    let names = ('g'..='z').flat_map(|first| ('g'..='z').map(move |last| format!("{first}{last}")));
    Vec::from_iter(names.take(count).map(|name| format!("OwnRoute={name}"))).join(" ")
}

/// Sweeps the whole plan, and also returns the result of each seed in the order of the report.
fn sweep_with_seeds(project: &Project) -> Result<(Sweep, Vec<Value>), CommandError> {
    let sweep = project.sweep(None, &format!("{POINTS} --out seeds.jsonl"))?;
    let text = project.read("seeds.jsonl");
    let lines = text.lines().map(|line| line.parse::<Value>().expect("each line is JSON"));
    Ok((sweep, lines.filter(|line| line["seed"].is_u64()).collect()))
}

/// The stored run of a wrong row in which the API has stopped serving.
fn run_with_stuck_api<'a>(project: &Project, sweep: &'a Sweep) -> &'a str {
    assert_eq!(sweep.verdict, Verdict::Invalid, "{}", sweep.report);
    let mut runs = sweep.rows.iter().filter(|row| row.is_wrong).flat_map(|row| &row.run);
    runs.find(|run| has_seen(project, Bug::NoRecovery, run)).expect(&sweep.report)
}

#[track_caller]
fn assert_is_valid_and_complete(sweep: &Sweep) -> Result<(), CommandError> {
    assert_eq!(sweep.verdict, Verdict::Valid, "{}", sweep.report);
    let [tried, known] = ["planned-runs/tried", "planned-runs/known"].map(|it| sweep.coverage(it));
    assert_eq!(tried?, known?, "{}", sweep.report);
    Ok(())
}

#[test]
#[ignore = "full: takes long"]
fn a_leak_that_needs_several_faults_is_found_and_replays() -> Result<(), CommandError> {
    let Some(project) = new_project() else { return Ok(()) };
    project.configure(&cluster_file("Leak", RESETS_AND_KILLS, Format::Tap, &independent_cases(3)));
    let sweep = project.sweep(None, &format!("-x {POINTS}"))?;
    let run = run_with_stuck_api(&project, &sweep);

    assert_eq!(project.replay(run)?, Verdict::Invalid);
    for file in ["faults.txt", "node-logs/api.log", "node-logs/test.log"] {
        let read = |run| project.read(&format!("{run}/{file}"));
        assert_eq!(read("store/latest"), read(run), "{file}");
    }
    Ok(())
}

#[test]
fn a_stuck_server_is_found_without_a_kill() -> Result<(), CommandError> {
    let Some(project) = new_project() else { return Ok(()) };
    let cases = independent_cases(2);
    project.configure(&cluster_file("NoRecovery", RESETS_AND_KILLS, Format::Tap, &cases));
    let sweep = project.sweep(None, &format!("-x {POINTS}"))?;
    let faults = project.read(&format!("{}/faults.txt", run_with_stuck_api(&project, &sweep)));
    assert!(!faults.contains("kill"), "{faults}");
    Ok(())
}

#[test]
#[ignore = "takes long"]
fn each_case_gets_its_kills() -> Result<(), CommandError> {
    let Some(project) = new_project() else { return Ok(()) };
    for format in [Format::Tap, Format::Pytest] {
        project.configure(&cluster_file("", KILLS, format, &independent_cases(2)));
        let sweep = project.sweep(None, POINTS)?;
        assert_is_valid_and_complete(&sweep)?;
        assert!(sweep.report.contains("reached 2 of 2 cases"), "{}", sweep.report);
    }
    Ok(())
}

#[test]
#[ignore = "takes long"]
fn cases_that_depend_on_each_other_are_valid() -> Result<(), CommandError> {
    let Some(project) = new_project() else { return Ok(()) };
    let cases = "Deposit=deposit Dependent=statement OwnRoute=refund";
    project.configure(&cluster_file("", RESETS, Format::Tap, cases));
    assert_is_valid_and_complete(&project.sweep(None, POINTS)?)
}

#[test]
#[ignore = "takes long"]
fn the_number_of_threads_changes_no_result() -> Result<(), CommandError> {
    let Some(bank) = Program::compile("bank") else { return Ok(()) };
    let sweep_with = |jobs| {
        let mut project = Project::new(&bank);
        project.jobs = jobs;
        let cases = "Deposit=deposit OwnRoute=refund";
        project.configure(&cluster_file("Doubled ApiRetries", RESETS, Format::Tap, cases));
        sweep_with_seeds(&project)
    };
    let ((serial, serial_seeds), (parallel, parallel_seeds)) = (sweep_with(1)?, sweep_with(3)?);
    assert_eq!([serial.verdict, parallel.verdict], [Verdict::Invalid; 2], "{}", serial.report);
    assert!(serial_seeds.len() > 3, "{}", serial.report);
    assert_eq!(serial_seeds, parallel_seeds);
    Ok(())
}

#[test]
#[ignore = "takes long"]
fn a_service_may_recover_slowly_from_repeated_faults() -> Result<(), CommandError> {
    let Some(project) = new_project() else { return Ok(()) };
    project.configure(&cluster_file("Breaker", RESETS, Format::Junit, &independent_cases(3)));
    let sweep = project.sweep(None, POINTS)?;
    assert_is_valid_and_complete(&sweep)?;
    assert!(sweep.report.contains("the service recovered only"), "{}", sweep.report);
    Ok(())
}

#[test]
#[ignore = "takes long"]
fn a_route_gets_its_faults_in_each_case_that_calls_it() -> Result<(), CommandError> {
    let Some(project) = new_project() else { return Ok(()) };
    // Both deposits have one route, and the results list the cases in reverse.
    let cases = "RetriedDeposit=retried UncheckedDeposit=once OwnRoute=refund";
    let file = cluster_file("Doubled", RESETS, Format::Junit, cases)
        .replace("[host.store]", "[host.store]\nstate = './bank state'");
    project.configure(&format!("{file}case = './bank suite Junit {cases} --only {{case}}'"));
    let sweep = project.sweep(None, POINTS)?;
    let effects = Vec::from_iter(sweep.rows.iter().map(|row| row.effect.as_deref()));
    assert_eq!(effects, [Some("twice")], "{}", sweep.report);
    Ok(())
}

#[test]
#[ignore = "full: takes long"]
fn a_resumed_sweep_has_the_results_of_a_whole_one() -> Result<(), CommandError> {
    let Some(project) = new_project() else { return Ok(()) };
    let cases = "Deposit=deposit Deposit=again Deposit=third";
    project.configure(&cluster_file("Doubled ApiRetries", RESETS, Format::Tap, cases));
    let abandoned = project.sweep(0..8, &format!("{POINTS} --budget 1ns --out results"))?;
    let run = abandoned.rows.first().and_then(|row| row.run.as_ref());
    assert!(project.path().join(run.expect(&abandoned.report)).is_dir());

    project.accept(&["1".to_owned()])?;
    let merged = project.merge("results")?;
    assert!(merged.rows.is_empty(), "{}", merged.report);
    assert_eq!(merged.results["coverage"], abandoned.results["coverage"]);

    project.sweep(0..8, &format!("{POINTS} --out results"))?;
    let (resumed, whole) = (project.merge("results")?, project.sweep(0..8, POINTS)?);
    for key in ["valid?", "coverage", "cases"] {
        assert_eq!(resumed.results[key], whole.results[key]);
    }
    Ok(())
}

#[test]
#[ignore = "takes long"]
fn shards_try_distinct_faults_and_merge_to_valid() -> Result<(), CommandError> {
    let Some(mut project) = new_project() else { return Ok(()) };
    project.jobs = 2;
    project.configure(&cluster_file("", RESETS, Format::Junit, &independent_cases(2)));
    let mut tried = 0;
    for shard in [1, 2] {
        let options = format!("{POINTS} --shard {shard}/2 --out {shard}");
        tried += project.sweep(None, &options)?.coverage("planned-runs/tried")?;
    }
    let merged = project.merge("1 2")?;
    assert_eq!(merged.coverage("planned-runs/tried")?, tried);
    assert_is_valid_and_complete(&merged)
}
