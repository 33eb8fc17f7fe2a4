//! Faults of clocks and disks, and triggers, with a real program under virtual time.

use std::path::PathBuf;
use std::process::Command;
use std::sync::LazyLock;
use std::time::Duration;

use glomers_check::{Mode, OperationKind, Validity};
use glomers_workbench::executor::{Executor, Finished, Job};
use glomers_workbench::plan::{FaultScript, KillStorage, Plan, numbered_nodes};
use glomers_workbench::run::CheckedPlan;
use glomers_workbench::run::cluster::Hosting;
use glomers_world::ProcessSpec;
use tempfile::TempDir;

use super::machines::clock_offsets_s;

fn program() -> PathBuf {
    static BUILT: LazyLock<TempDir> = LazyLock::new(|| {
        let directory = tempfile::tempdir().expect("a temporary directory");
        let source = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/faults/node.c");
        let mut cc = Command::new("cc");
        cc.args(["-w", "-pthread", source, "-o"]).arg(directory.path().join("node"));
        assert!(cc.status().expect("these tests need a C compiler").success());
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
        nemesis_script: Some(FaultScript::new(script)).filter(|_| !script.is_empty()),
        nemesis_kill_storage: KillStorage::UnsyncedLost,
        ..Plan::new(workload, 1)
    }
}

fn run(bug: &'static str, plan: Plan) -> Finished {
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
    let plan = CheckedPlan::new(plan).expect("the plan is valid");
    Executor::new(&hosting, Mode::Strict).run(Job::new(&plan).with_history()).expect("it runs")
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
    assert_verdict(&run("early", plan("g-set", early.conclusion.faults.text())), Validity::Invalid);
    // Stored plans keep their instant syncs.
    assert_verdict(&run("early", Plan { revision: 1, ..plan("g-set", script) }), Validity::Valid);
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
    assert!(warnings(&exited).contains("exited after an injected sync failure"));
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
fn a_node_is_not_blamed_for_the_limits_of_virtual_time() {
    let cpu_limit = Some(Duration::from_millis(500));
    for (bug, reason) in [("fifo", "the system call `openat`"), ("spin", "does not preempt")] {
        let stalled = run(bug, Plan { cpu_limit, ..plan("g-set", "") });
        assert_verdict(&stalled, Validity::Unknown);
        assert!(stalled.conclusion.sentence.contains(reason), "{}", stalled.conclusion.sentence);
    }
}
