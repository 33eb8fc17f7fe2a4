//! Faults of clocks and disks, and triggers, with a real program under virtual time.

use std::path::PathBuf;
use std::process::Command;
use std::sync::LazyLock;
use std::time::Duration;

use glomers_check::{Mode, OperationKind, Validity};
use glomers_lockstep::fork_lock;
use glomers_plan::{Date, FaultScript, KillStorage, Plan, numbered_nodes};
use glomers_run::cluster::Hosting;
use glomers_run::replay::Replay;
use glomers_run::{CheckedPlan, Ending};
use glomers_search::executor::{Executor, Finished, Job};
use glomers_search::regressions::Regression;
use glomers_verdict::Conclusion;
use glomers_world::{Deviation, ProcessSpec};
use tempfile::TempDir;

use super::machines::{clock_offsets_s, first_day};

fn program() -> PathBuf {
    static BUILT: LazyLock<TempDir> = LazyLock::new(|| {
        let directory = tempfile::tempdir().expect("a temporary directory");
        let source = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/faults/node.c");
        let mut cc = Command::new("cc");
        cc.args(["-w", "-pthread", source, "-o"]).arg(directory.path().join("node"));
        let status = fork_lock::spawn(&mut cc).and_then(|mut cc| cc.wait());
        assert!(status.expect("these tests need a C compiler").success());
        directory
    });
    BUILT.path().join("node")
}

/// Two seconds on one node, whose kills are power failures.
fn plan(workload: &str, script: &str) -> Plan {
    Plan {
        nodes: numbered_nodes(1),
        concurrency: 1,
        rate_hz: 20.0,
        time_limit: Duration::from_secs(2),
        recovery: Duration::from_secs(1),
        nemesis_script: Some(FaultScript::from_text(script)).filter(|_| !script.is_empty()),
        nemesis_kill_storage: KillStorage::UnsyncedLost,
        ..Plan::new(workload, 1)
    }
}

fn run(bug: &'static str, plan: Plan) -> Finished {
    let plan = CheckedPlan::new(plan).expect("the plan is valid");
    with_executor(bug, |executor| executor.run(Job::new(&plan).with_history())).expect("it runs")
}

fn with_executor<T>(bug: &'static str, act: impl FnOnce(&Executor<'_>) -> T) -> T {
    let scratch = tempfile::tempdir().expect("a temporary directory");
    let hosting = || {
        let scratch = scratch.path().to_owned();
        Hosting::Lockstep(Box::new(move |node, _| ProcessSpec {
            program: program(),
            arguments: vec![bug.to_owned()],
            directory: scratch.join(node.as_str()),
            log_file: scratch.join("log"),
        }))
    };
    act(&Executor::new(&hosting, Mode::Strict))
}

#[track_caller]
fn assert_verdict(run: &Finished, expected: Validity) {
    assert_eq!(run.conclusion.validity, expected, "{}", run.conclusion.sentence);
}

fn warnings(run: &Finished) -> String {
    run.conclusion.warnings.iter().map(|warning| warning.sentence.to_string()).collect()
}

#[test]
fn a_kill_on_a_trigger_falls_between_a_reply_and_its_sync() {
    let script = r#"when n0 logs "\"; syncing" 3 times for 10ms kill n0"#;
    let early = run("early", plan("g-set", script));
    assert_verdict(&early, Validity::Invalid);
    assert_verdict(&run("none", plan("g-set", script)), Validity::Valid);
    assert_verdict(
        &run("early", plan("g-set", &early.conclusion.faults.to_string())),
        Validity::Invalid,
    );
}

#[test]
fn a_kill_at_a_sync_interrupts_that_operation() {
    let killed = run("none", plan("g-set", "when n0 syncs 5 times for 10ms kill n0"));
    let completions = killed.history.iter().filter(|it| it.is_client() && !it.is_invoke());
    let succeeded = completions.take_while(|operation| operation.kind == OperationKind::Ok);
    assert_eq!(succeeded.count(), 4);
}

#[test]
fn random_kills_find_an_early_reply() {
    let failures = |bug| {
        let runs = (0..6).map(|seed| {
            let (nemesis, nemesis_interval) = (vec!["kill".to_owned()], Duration::from_millis(300));
            let nemesis_delay = Duration::from_millis(300);
            run(bug, Plan { nemesis, nemesis_interval, nemesis_delay, seed, ..plan("g-set", "") })
        });
        runs.filter(|run| run.conclusion.validity == Validity::Invalid).count()
    };
    assert!(failures("early") >= 2);
    assert_eq!(failures("none"), 0);
}

#[test]
fn no_operation_completes_while_syncs_stall() {
    let stalled = run("none", plan("g-set", "at 500ms for 1s stall syncs on n0"));
    assert_verdict(&stalled, Validity::Valid);
    let successes = stalled.history.iter().filter(|it| it.kind == OperationKind::Ok);
    let tenths: Vec<u64> = successes.map(|operation| operation.time_ns / 100_000_000).collect();
    assert!(tenths.contains(&15) && !tenths.iter().any(|it| (6..15).contains(it)), "{tenths:?}");
}

#[test]
fn a_node_may_exit_after_a_failed_sync_but_must_not_ignore_it() {
    let script = "at 500ms for 1s fail syncs on n0; at 1.4s for 10ms kill n0";
    let exited = run("none", plan("g-set", script));
    assert_verdict(&exited, Validity::Valid);
    assert!(warnings(&exited).contains("exited after an injected failure"));
    assert_verdict(&run("careless", plan("g-set", script)), Validity::Invalid);
}

#[test]
fn a_skewed_clock_survives_a_restart() {
    let script = "at 500ms for 1s skew n0 by -1min; at 600ms for 1ms kill n0";
    let skewed = run("none", plan("unique-ids", script));
    assert_eq!(clock_offsets_s(&skewed.history), [0, -60, 0]);
}

#[test]
fn statements_without_an_effect_are_reported() {
    let script = r#"when n0 logs "elected" kill n0; at 1s stall syncs on n0"#;
    let warnings = warnings(&run("none", plan("unique-ids", script)));
    assert!(warnings.contains(r#"never triggered `when n0 logs "elected" kill n0`"#), "{warnings}");
    assert!(warnings.contains("`sync-stall` had no effect"), "{warnings}");
}

#[test]
fn a_node_is_not_blamed_for_stalling_in_an_uncontrolled_call() {
    let stalled = run("fifo", plan("g-set", ""));
    assert_verdict(&stalled, Validity::Unknown);
    let Conclusion { sentence, headline, excused, .. } = stalled.conclusion;
    assert!(headline.is_some_and(|finding| finding.kind.is_some()) && excused.is_some());
    assert!(sentence.contains("the system call `openat`"), "{sentence}");
}

#[test]
fn an_idle_thread_in_an_uncontrolled_call_does_not_hide_lost_values() {
    let conclusion = run("lossy", plan("g-set", "")).conclusion;
    assert!(conclusion.model_limits.iter().any(|it| it.deviation == Deviation::BlockedThread));
    assert_eq!(conclusion.failure.expect("it is invalid").signs(), ["workload: lost"]);
}

#[test]
fn a_short_regression_test_does_not_pass_because_of_a_limit() {
    let plan = Plan { nodes: numbered_nodes(2), concurrency: 2, ..plan("g-set", "") };
    let empty = Replay::of_run(&plan, &[], &FaultScript::from_text(""));
    let replay: Replay = format!("{empty}at 0s client 0 add 1").parse().expect("it is a replay");
    // The nodes don't replicate, but their blocked threads might have.
    let excused = run("idle", replay.plan().clone()).conclusion.excused;
    assert_eq!(excused.expect("it is unknown").signs(), ["workload: lost"]);
    let test = Regression { path: PathBuf::new(), replay };
    let result = with_executor("idle", |executor| test.run(executor)).expect("it runs");
    assert_eq!(result.validity, Validity::Unknown, "{}", result.sentence);
}

#[test]
fn a_thread_may_spin_until_another_one_has_run() {
    assert_verdict(&run("spin", plan("g-set", "")), Validity::Valid);
}

#[test]
fn short_work_during_a_timeout_is_not_called_a_loop() {
    let run = run("working", plan("g-set", ""));
    assert_eq!(run.conclusion.ending, Ending::Complete, "{}", run.conclusion.sentence);
    let findings = run.conclusion.all_findings().map(|finding| finding.sentence.as_str());
    let report = findings.collect::<String>() + &warnings(&run);
    assert!(report.contains("timed out") && !report.contains("loop"), "{report}");
}

#[test]
fn an_endless_loop_ends_the_run_and_is_located() {
    for bug in ["loop", "ticking"] {
        let Conclusion { ending, sentence, failure, counts, .. } =
            run(bug, plan("g-set", "")).conclusion;
        assert!(counts.timed_out <= 1, "the first timeout shows the loop");
        assert_eq!(ending, Ending::EndlessLoop { node: "n0".into() }, "{sentence}");
        assert_eq!(failure.expect("it is invalid").signs(), ["endless-loop"]);
        assert!(sentence.contains("`loop_forever`"), "{sentence}");
    }
}

#[test]
fn a_program_sees_the_date_of_the_plan() {
    let date: Date = "2040-03-01".parse().expect("a date");
    let history = run("none", Plan { date: Some(date), ..plan("unique-ids", "") }).history;
    assert_eq!(first_day(&history), date.unix_time().as_secs() / 86_400);
}
