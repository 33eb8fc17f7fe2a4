//! What faults that share a boot find, and what they cost. These tests use three parts of the
//! program that no generated scenario has:
//!
//! - With the option `Leak`, each failed request to the store leaks one of the API's three
//!   connections. Without any, the API fails as it does with [`Bug::NoRecovery`].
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

#[test]
fn a_leak_that_needs_several_faults_is_found_and_replays() -> Result<(), CommandError> {
    let Some(project) = new_project() else { return Ok(()) };
    project.configure(&cluster_file("Leak", RESETS_AND_KILLS, Format::Tap, &independent_cases(3)));
    let batch = project.sweep(0..1, POINTS)?;
    let run = run_with_stuck_api(&project, &batch);

    let start = batch.single_seeds()?.start;
    let singles = project.sweep(start..start + batch.coverage("planned-runs/tried")?, POINTS)?;
    assert_eq!(singles.verdict, Verdict::Valid, "{}", singles.report);

    assert_eq!(project.replay(run)?, Verdict::Invalid);
    for file in ["faults.txt", "node-logs/api.log", "node-logs/test.log"] {
        let read = |run| project.read(&format!("{run}/{file}"));
        assert_eq!(read("store/latest"), read(run), "{file}");
    }
    Ok(())
}

#[test]
fn kills_do_not_hide_a_stuck_server() -> Result<(), CommandError> {
    let Some(project) = new_project() else { return Ok(()) };
    let cases = independent_cases(2);
    project.configure(&cluster_file("NoRecovery", RESETS_AND_KILLS, Format::Tap, &cases));
    // Seed 0 only loses replies. In the rest of the plan, kills and resets alternate.
    let sweep = project.sweep(1..3, &format!("-x {POINTS}"))?;
    let faults = project.read(&format!("{}/faults.txt", run_with_stuck_api(&project, &sweep)));
    assert!(!faults.contains("kill"), "{faults}");
    Ok(())
}

#[test]
fn the_cases_after_a_kill_get_their_faults_in_the_same_execution() -> Result<(), CommandError> {
    let Some(project) = new_project() else { return Ok(()) };
    for format in [Format::Tap, Format::Pytest] {
        project.configure(&cluster_file("", KILLS, format, &independent_cases(3)));
        let sweep = project.sweep(None, &format!("--seed 0 {POINTS}"))?;
        assert_eq!(sweep.verdict, Verdict::Valid, "{}", sweep.report);
        assert_eq!(sweep.coverage("batches/cleared")?, 3, "{}", sweep.report);
        let faults = project.read("store/latest/faults.txt");
        assert_eq!(faults.matches("kill api").count(), 3, "{format:?}\n{faults}");
        let results: Value = project.read("store/latest/results.json").parse().expect("JSON");
        assert_eq!(results["stats"]["count"], 2, "one execution has the kills, and one follows");
    }
    Ok(())
}

#[test]
fn cases_that_depend_on_each_other_are_valid_after_a_fallback() -> Result<(), CommandError> {
    let Some(project) = new_project() else { return Ok(()) };
    let cases = "Deposit=deposit Dependent=statement OwnRoute=refund";
    project.configure(&cluster_file("", RESETS, Format::Tap, cases));
    let sweep = project.sweep(None, POINTS)?;
    assert_eq!(sweep.verdict, Verdict::Valid, "{}", sweep.report);
    assert_eq!(sweep.coverage("planned-runs/tried")?, sweep.coverage("planned-runs/known")?);
    let fallback = sweep.results["coverage"]["fallbacks"][0].as_str().expect(&sweep.report);
    assert!(sweep.report.contains(fallback), "{}", sweep.report);
    Ok(())
}

#[test]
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
    assert!(serial.coverage("batches/alone")? > 0, "{}", serial.report);
    assert_eq!(serial_seeds, parallel_seeds);
    Ok(())
}

/// The boots and executions of the whole plan of a correct service.
fn cost(bank: &Program, format: Format, cases: usize) -> Result<(u64, u64), CommandError> {
    // A case has two requests, and each of them or its reply is lost.
    const FAULTS_PER_CASE: u64 = 4;
    let project = Project::new(bank);
    project.configure(&cluster_file("", RESETS, format, &independent_cases(cases)));
    let (sweep, seeds) = sweep_with_seeds(&project)?;
    assert_eq!(sweep.verdict, Verdict::Valid, "{}", sweep.report);
    let faults = FAULTS_PER_CASE * cases as u64;
    assert_eq!(sweep.coverage("batches/cleared")?, faults, "{}", sweep.report);
    let executions = seeds.iter().map(|seed| seed["operations"].as_u64().expect("a count"));
    Ok((sweep.coverage("batches/boots")?, executions.sum()))
}

fn assert_constant_cost(format: Format) -> Result<(), CommandError> {
    let Some(bank) = Program::compile("bank") else { return Ok(()) };
    assert_eq!(cost(&bank, format, 12)?, cost(&bank, format, 120)?);
    Ok(())
}

#[test]
fn ten_times_the_cases_need_no_more_boots_or_executions() -> Result<(), CommandError> {
    assert_constant_cost(Format::Tap)
}

#[test]
#[ignore = "takes long"]
fn rounded_durations_of_many_cases_need_no_more_executions() -> Result<(), CommandError> {
    assert_constant_cost(Format::Pytest)
}
