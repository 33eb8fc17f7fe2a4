use std::collections::BTreeSet;
use std::num::NonZero;
use std::time::Duration;

use glomers_check::Value;
use glomers_run::cancel::Cancel;
use glomers_world::LinkDelay;

use super::tried::Suspects;
use super::*;
use crate::executor::pool;

/// A replay with operations of four threads on three nodes, and faults.
fn replay(lines: &str) -> Replay {
    let mut plan = Plan::new("g-set", 7);
    plan.nodes = glomers_plan::numbered_nodes(3);
    plan.concurrency = 6;
    plan.time_limit = Duration::from_secs(100);
    let json = serde_json::to_string(&plan).expect("a plan is JSON");
    format!("plan {json}\n{lines}").parse().unwrap_or_else(|error| panic!("{error}"))
}

fn failure() -> Failure {
    Failure::of(&["workload: lost"])
}

fn failed(has_failed: bool) -> TriedRun {
    TriedRun { failure: has_failed.then(failure), ..TriedRun::default() }
}

/// The text of the replay of this plan.
fn text_of(plan: &Plan) -> String {
    Replay::new(plan.clone()).expect("a shrink tries only valid plans").to_string()
}

/// Shrinks a run on one thread, until `stops` returns true. `run` replaces the execution of a plan.
fn shrink_until(
    replay: &Replay,
    max_runs: u64,
    mut run: impl FnMut(&Plan) -> TriedRun,
    stops: impl Fn(Progress) -> bool,
) -> Shrunk {
    let shrinker =
        Shrinker::new(run(replay.plan()), replay, &failure(), max_runs).expect("it fails");
    let cancel = Cancel::default();
    let mut progress = |progress| {
        if stops(progress) {
            cancel.cancel();
        }
    };
    let shrunk = shrinker.run_with(&mut progress, &mut |plans, see| {
        pool::sequential(&cancel, plans, |plan| Ok(run(&plan)), see)
    });
    shrunk.expect("`run` has no errors").0
}

fn shrink(replay: &Replay, max_runs: u64, run: impl FnMut(&Plan) -> TriedRun) -> Shrunk {
    shrink_until(replay, max_runs, run, |_| false)
}

/// Shrinks [`LONG`] on several threads. `run` gets the token that cancels it.
fn shrink_parallel(
    threads: usize,
    max_runs: u64,
    cancel: &Cancel,
    run: impl Fn(&Plan, &Cancel) -> TriedRun + Sync,
) -> Shrunk {
    let threads = NonZero::new(threads).expect("there is a thread");
    let shrinker =
        Shrinker::new(failed(true), &replay(LONG), &failure(), max_runs).expect("it fails");
    let shrunk = shrinker.run_with(&mut |_| {}, &mut |plans, see| {
        pool::parallel(threads, cancel, plans, |plan, _, cancel| Ok(run(&plan, cancel)), || (), see)
    });
    shrunk.expect("`run` has no errors").0
}

/// Shrinks a run that fails whenever `fails` returns true for its plan and text.
#[track_caller]
fn shrunk(lines: &str, fails: impl Fn(&Plan, &str) -> bool) -> (Shrunk, Vec<String>) {
    let run = |plan: &Plan| {
        let text = text_of(plan);
        failed(fails(plan, &text))
    };
    let shrunk = shrink(&replay(lines), 10_000, run);
    let lines = shrunk.replay.to_string().lines().skip(1).map(str::to_owned).collect();
    (shrunk, lines)
}

const LONG: &str = "\
at 123ms client 0 add 1
at 1.5s client 4 add 2
at 2s for 4.2s cut n0 from n1, n2
at 2.2s client 1 add 3
at 3s kill n1, n2
at 3.1s client 2 add 4
at 4s client 5 read nil
at 5s for 1s pause n2
at 7.77s client 3 add 5
at 9s heal
";

#[test]
fn unnecessary_choices_are_removed() {
    let (shrunk, lines) = shrunk(LONG, |_, text| text.contains("add 3") && text.contains("cut "));
    assert_eq!(lines, ["at 0s for 0s cut n0 from n1", "at 0s client 1 add 3"]);
    assert!(shrunk.is_minimal);
    assert_eq!(shrunk.before, Size { nodes: 3, operations: 6, faults: 4 });
    assert_eq!(shrunk.after, Size { nodes: 2, operations: 1, faults: 1 });
    assert_eq!(shrunk.before.to_string(), "6 operations, 4 faults, 3 nodes");
    assert!(shrunk.replay.plan().time_limit < Duration::from_secs(1));
    let (tried, kept) = shrunk
        .passes
        .iter()
        .fold((0, 0), |(tried, kept), pass| (tried + pass.tried, kept + pass.kept));
    assert!(kept > 5 && tried > kept && shrunk.runs > tried, "{:?}", shrunk.passes);
}

#[test]
fn the_operations_of_the_finding_are_tried_first() {
    let lines: String =
        (0..2_000).map(|n| format!("at {n}ms client {} add {n}\n", n % 6)).collect();
    let needed = [Value::from(700_u64), Value::from(1_301_u64)];
    let run = |plan: &Plan| {
        let operations = plan.operations.as_deref().unwrap_or_default();
        let id_of = |value: &Value| {
            let index = operations.iter().position(|operation| operation.value == *value)?;
            let thread = operations[index].thread;
            let before = operations[..index].iter().filter(|operation| operation.thread == thread);
            Some((thread, before.count()))
        };
        let named: BTreeSet<_> = needed.iter().filter_map(id_of).collect();
        let has_failed = named.len() == needed.len();
        let suspects = Suspects { named, ..Suspects::default() };
        TriedRun { suspects, ..failed(has_failed) }
    };
    let shrunk = shrink(&replay(&lines), 10_000, run);
    assert_eq!((shrunk.before.operations, shrunk.after.operations), (2_000, 2));
    assert!(shrunk.runs < 60, "{} runs", shrunk.runs);
}

#[test]
fn the_stall_during_the_operations_of_the_finding_is_isolated_in_one_run() {
    let stall = |n: u64| format!("at {}ms for 50ms stall n0 at write(log) hit {n}\n", 100 * n);
    let lines = String::from_iter((1..=200).map(stall)) + "at 3010ms client 0 add 1\n";
    let mut sizes = Vec::new();
    let run = |plan: &Plan| {
        let text = text_of(plan);
        sizes.push((text.matches("stall n0").count(), plan.time_limit.as_secs()));
        let periods = vec![Duration::from_millis(3_010)..Duration::from_millis(3_060)];
        let suspects = Suspects { periods, ..Suspects::default() };
        TriedRun { suspects, ..failed(text.contains("hit 30\n")) }
    };
    shrink(&replay(&lines), 10_000, run);
    assert_eq!(sizes[..2], [(200, 100), (1, 4)]);
}

#[test]
fn bystanders_are_removed_in_few_runs_if_all_other_operations_are_needed() {
    // Thread 0 adds, thread 1 is refused, and thread 2 reads. The finding names add number 29.
    let lines: String = (0..300_usize)
        .map(|n| {
            format!(
                "at {}ms client {} {} {n}\n",
                n * 333 + n / 3,
                n % 3,
                ["add", "add", "read"][n % 3]
            )
        })
        .collect();
    let run = |plan: &Plan| {
        let adds = plan.operations.iter().flatten().filter(|operation| operation.thread == 0);
        let of_thread = |thread| (0..100).map(|index| (thread, index)).collect();
        let (named, failed, reads) = ([(0, 29)].into(), of_thread(1), of_thread(2));
        let suspects = Suspects { named, failed, reads, ..Suspects::default() };
        TriedRun { suspects, ..self::failed(adds.count() >= 30) }
    };
    assert_eq!(shrink(&replay(&lines), 7, run).after.operations, 30);
}

#[test]
fn removing_a_fault_that_outlasts_the_run_keeps_the_last_operation() {
    let (shrunk, lines) =
        shrunk("at 99.5s client 1 add 3\nat 99.9s for 5s kill n1\n", |plan, _| {
            plan.operations.iter().flatten().any(|operation| operation.at < plan.time_limit)
        });
    assert_eq!((shrunk.after.operations, shrunk.after.faults), (1, 0), "{lines:?}");
}

#[test]
fn parts_that_only_matter_together_stay_together() {
    let is_needed = |text: &str, element: u8| text.contains(&format!("add {element}"));
    let (_, lines) = shrunk(LONG, |plan, text| {
        is_needed(text, 1) && is_needed(text, 4) && is_needed(text, 5) && plan.nodes.len() == 3
    });
    let values: Vec<&str> =
        lines.iter().filter_map(|line| line.rsplit_once("add ")).map(|(_, value)| value).collect();
    assert_eq!(values, ["1", "4", "5"]);
    assert!(!lines.iter().any(|line| line.contains("kill") || line.contains("cut")), "{lines:?}");
}

#[test]
fn an_unnecessary_joining_node_is_removed_everywhere() {
    let (_, lines) = shrunk(
        "when n9 receives add_member kill n0\nat 1s n9 joins\nat 2s kill n1, n9\nat 3s n9 leaves\n",
        |_, text| text.contains("kill n1"),
    );
    assert_eq!(lines, ["at 0s kill n1"]);
}

#[test]
fn operations_move_from_a_removed_node_to_another() {
    let (shrunk, lines) = shrunk(LONG, |_, text| text.contains("add 1") && text.contains("add 3"));
    assert_eq!(shrunk.after.nodes, 1, "{lines:?}");
    assert_eq!(shrunk.after.operations, 2);
}

#[test]
fn removing_a_node_removes_its_clients() {
    let plan = Replay::new(Plan { concurrency: 2, ..replay("").plan().clone() })
        .expect("the plan is valid");
    let clients = |index| Scenario::of(plan.checked()).without_node(index).plan.concurrency;
    assert_eq!([0, 1, 2].map(clients), [1, 1, 2]);
}

#[test]
fn a_time_that_matters_is_rounded() {
    let (_, lines) = shrunk(LONG, |plan, _| {
        let at = |f: &str| {
            plan.operations
                .iter()
                .flatten()
                .filter(|operation| operation.f == f)
                .map(|operation| operation.at)
                .max()
        };
        matches!(
            (at("add"), at("read")),
            (Some(add), Some(read)) if add >= read + Duration::from_millis(3770)
        )
    });
    assert_eq!(lines.len(), 2, "{lines:?}");
    assert_eq!(lines, ["at 0s client 0 read nil", "at 4s client 0 add 5"]);
}

#[test]
fn unnecessary_micro_operations_are_removed() {
    let mut plan = Plan::new("txn-list-append", 1);
    plan.nodes = glomers_plan::numbered_nodes(1);
    let json = serde_json::to_string(&plan).expect("a plan is JSON");
    let text =
        format!("plan {json}\nat 1s client 0 txn [[:append 1 1] [:r 2 nil] [:append 3 1]]\n");
    let replay: Replay = text.parse().expect("it is a replay");
    let run = |plan: &Plan| failed(text_of(plan).contains("[:r 2 nil]"));
    let shrunk = shrink(&replay, 1_000, run);
    assert!(
        shrunk.replay.to_string().ends_with("client 0 txn [[:r 2 nil]]\n"),
        "{}",
        shrunk.replay
    );
}

#[test]
fn only_the_delays_that_matter_are_kept() {
    let delay = |at_ms, src: &str, delay_ms| LinkDelay {
        at: Duration::from_millis(at_ms),
        src: src.into(),
        dest: "n2".into(),
        delay: Duration::from_millis(delay_ms),
    };
    let run = |plan: &Plan| {
        let is_late = |delay: &glomers_plan::PlannedDelay| {
            delay.0.src.as_str() == "n1" && delay.0.delay.as_millis() == 7
        };
        let has_failed = plan.delays.as_ref().is_none_or(|delays| delays.iter().any(is_late));
        let delays =
            Some(vec![delay(1, "n0", 7), delay(2, "n1", 7), delay(3, "n1", 7), delay(4, "n1", 9)]);
        TriedRun { delays, ..failed(has_failed && plan.nodes.len() == 3) }
    };
    let shrunk = shrink(&replay(LONG), 10_000, run);
    let text = shrunk.replay.to_string();
    let lines: Vec<&str> = text.lines().skip(1).collect();
    assert!(matches!(lines[..], [line] if line.ends_with("n1 to n2 takes 7ms")), "{text}");
}

#[test]
fn shrinking_is_deterministic() {
    let fails = |_: &Plan, text: &str| text.contains("pause") || text.contains("add 2");
    let (one, other) = (shrunk(LONG, fails), shrunk(LONG, fails));
    assert_eq!((one.1, one.0.runs, one.0.passes), (other.1, other.0.runs, other.0.passes));
}

#[test]
fn the_number_of_threads_changes_nothing() {
    let fails = |plan: &Plan| {
        let text = text_of(plan);
        // The failure also depends on the seed.
        failed(text.contains("add 3") && text.contains("cut ") && plan.seed % 3 != 2)
    };
    for max_runs in [10_000, 60] {
        let one = shrink(&replay(LONG), max_runs, fails);
        for thread_count in [1, 2, 5] {
            let many =
                shrink_parallel(thread_count, max_runs, &Cancel::default(), |plan, _| fails(plan));
            assert_eq!(many.replay.to_string(), one.replay.to_string(), "{thread_count} threads");
            assert_eq!(
                (many.runs, many.is_minimal, &many.passes),
                (one.runs, one.is_minimal, &one.passes)
            );
        }
    }
}

#[test]
fn a_parallel_search_can_be_canceled() {
    let search = Cancel::default();
    // Each run lasts until the cancellation of the search reaches it.
    let shrunk = shrink_parallel(2, 1_000, &search, |_, run| {
        search.cancel();
        while !run.is_canceled() {
            std::thread::yield_now();
        }
        failed(false)
    });
    assert_eq!((shrunk.is_minimal, shrunk.after), (false, shrunk.before));
}

#[test]
fn the_recovery_time_is_not_shortened() {
    // Like gossip on a timer: with less time the final reads lack a value whether or not the bug is
    // there.
    let (shrunk, _) = shrunk(LONG, |plan, text| {
        text.contains("pause") || plan.recovery < Duration::from_secs(10)
    });
    assert_eq!((shrunk.after.operations, shrunk.after.faults), (0, 1));
    assert_eq!(shrunk.replay.plan().recovery, replay(LONG).plan().recovery);
}

#[test]
fn a_conclusive_run_never_shrinks_to_an_inconclusive_one() {
    let shrink_from = |starts_inconclusive| {
        let run = |plan: &Plan| {
            let operations = plan.operations.as_ref().map_or(0, Vec::len);
            TriedRun { is_inconclusive: starts_inconclusive || operations < 4, ..failed(true) }
        };
        shrink(&replay(LONG), 10_000, run).after.operations
    };
    assert_eq!((shrink_from(false), shrink_from(true)), (4, 0));
}

#[test]
fn a_limit_stops_with_the_smallest_run_so_far() {
    let shrunk = shrink(&replay(LONG), 3, |_| failed(true));
    assert_eq!((shrunk.runs, shrunk.is_minimal), (3, false));
    let shrunk = shrink_until(&replay(LONG), 100, |_| failed(true), |progress| progress.runs >= 5);
    assert_eq!((shrunk.runs, shrunk.is_minimal), (5, false));
}

#[test]
fn a_run_that_does_not_fail_again_is_an_error() {
    let error = Shrinker::new(failed(false), &replay(LONG), &failure(), 10).err();
    assert_eq!(error, Some(NotRepeated { expected: failure(), found: None }));
}
