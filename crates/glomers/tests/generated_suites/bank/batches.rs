//! What faults that share a boot find, and what they cost. These tests use parts of the
//! program that no generated scenario has:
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

#[test]
#[ignore = "takes long"]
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

#[test]
fn a_batch_may_recover_slowly() -> Result<(), CommandError> {
    let Some(project) = new_project() else { return Ok(()) };
    // Here, each fault gets an execution. A longer wait must keep the pauses between them.
    project.configure(&cluster_file("Breaker", RESETS, Format::Junit, &independent_cases(3)));
    let sweep = project.sweep(0..1, POINTS)?;
    assert_eq!(sweep.verdict, Verdict::Valid, "{}", sweep.report);
    assert!(sweep.report.contains("seed 0, the nodes caught up"), "{}", sweep.report);
    Ok(())
}

#[test]
fn a_run_in_another_case_clears_no_suspect() -> Result<(), CommandError> {
    let Some(project) = new_project() else { return Ok(()) };
    // The results list the cases in reverse, so the fault at the first deposit meets `once` alone.
    let cases = "RetriedDeposit=retried UncheckedDeposit=once OwnRoute=refund";
    let file = cluster_file("Doubled", RESETS, Format::Junit, cases)
        .replace("[host.store]", "[host.store]\nstate = 'od -v ledger'");
    project.configure(&format!("{file}case = './bank suite Junit {cases} --only {{case}}'"));
    let sweep = project.sweep(0..1, POINTS)?;
    let effects = Vec::from_iter(sweep.rows.iter().map(|row| row.effect.as_deref()));
    assert_eq!(effects, [Some("twice")], "{}", sweep.report);
    Ok(())
}

#[test]
#[ignore = "takes long"]
fn an_abandoned_batch_has_no_verdict_until_its_suspects_do() -> Result<(), CommandError> {
    let Some(project) = new_project() else { return Ok(()) };
    let cases = "Deposit=deposit Deposit=again Deposit=third";
    project.configure(&cluster_file("Doubled ApiRetries", RESETS, Format::Tap, cases));
    // This starts after the first pass, and ends at the first finding.
    let abandoned = project.sweep(1..2, &format!("{POINTS} --budget 1ns --out results"))?;
    let (unjudged, report) = (&abandoned.results["unjudged"][0], &abandoned.report);
    let [suspect, command] =
        [&unjudged["suspects"][0], &unjudged["command"]].map(|it| it.as_str().expect(report));
    assert!(report.contains(suspect) && report.contains(command), "{report}");
    assert!(command.ends_with("--seeds 1..2") && !command.contains("--budget"), "{command}");
    assert!(abandoned.coverage("planned-runs/tried")? > 1, "{report}");
    assert!(project.path().join(abandoned.rows[0].run.as_ref().expect(report)).is_dir());

    project.accept(&["1".to_owned()])?;
    let merged = project.merge("results")?;
    assert_eq!((merged.verdict, merged.rows.len()), (Verdict::Unknown, 0), "{}", merged.report);
    for key in ["unjudged", "coverage"] {
        assert_eq!(merged.results[key], abandoned.results[key]);
    }

    project.sweep(1..2, &format!("{POINTS} --out results"))?;
    let resumed = project.merge("results")?;
    assert!(resumed.results["unjudged"].is_null(), "{}", resumed.report);
    let whole = project.sweep(1..2, POINTS)?;
    for key in ["valid?", "coverage", "cases"] {
        assert_eq!(resumed.results[key], whole.results[key]);
    }
    Ok(())
}

#[test]
fn shards_with_a_budget_try_distinct_faults_and_merge_to_valid() -> Result<(), CommandError> {
    let Some(mut project) = new_project() else { return Ok(()) };
    project.jobs = 2;
    project.configure(&cluster_file("", RESETS, Format::Junit, &independent_cases(2)));
    let mut tried = 0;
    for shard in [1, 2] {
        let options = format!("{POINTS} --budget 1ns --shard {shard}/2 --out {shard}");
        tried += project.sweep(None, &options)?.coverage("planned-runs/tried")?;
    }
    let merged = project.merge("1 2")?;
    assert_eq!(merged.verdict, Verdict::Valid, "{}", merged.report);
    assert!(merged.coverage("batches/alone")? > 0, "{}", merged.report);
    assert_eq!(merged.coverage("planned-runs/tried")?, tried);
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
#[ignore = "takes long"]
fn ten_times_the_cases_need_no_more_boots_or_executions() -> Result<(), CommandError> {
    assert_constant_cost(Format::Tap)
}

#[test]
#[ignore = "takes long"]
fn rounded_durations_of_many_cases_need_no_more_executions() -> Result<(), CommandError> {
    assert_constant_cost(Format::Pytest)
}
