//! A sweep finds every mutant, and raises no alarm for the original nodes.
//!
//! `GLOMERS_MUTANTS=all cargo test --release -p mutants -- --include-ignored --nocapture` tries
//! all mutants, and prints how many seeds each took. `GLOMERS_MUTANTS=kafka/` tries those of one
//! node, and by default one mutant per node is tried.
//! `GLOMERS_SEEDS` sets the number of seeds for the originals.

use std::io::{Write, stdout};
use std::time::Instant;

use glomers_workbench::search::sweep::{SeedResult, Verdict};
use glomers_workbench::seeds;
use mutants::{MUTANTS, ORIGINALS, Subject};

const MAX_SEEDS: u64 = 2000;
/// Below this fraction of successful operations, a sweep mostly measures a dead cluster.
const MIN_SUCCESS: f64 = 0.2;

#[test]
fn every_mutant_is_found() {
    assert!(!MUTANTS.is_empty(), "the nodes beside this crate have no patches");
    let problems: Vec<String> = MUTANTS.iter().filter_map(|mutant| hunt(mutant).err()).collect();
    assert!(problems.is_empty(), "{}", problems.join("\n"));
}

#[test]
#[ignore = "full: takes long"]
fn the_originals_make_progress_and_raise_no_alarm() {
    let is_tried = |original: &&Subject| MUTANTS.iter().any(|mutant| mutant.node == original.node);
    for Subject { node, run, .. } in ORIGINALS.iter().filter(is_tried) {
        let (mut succeeded, mut invoked, mut alarms) = (0, 0, Vec::new());
        for result in seeds(3).map(run) {
            succeeded += result.succeeded_under_faults.unwrap_or_default();
            invoked += result.operations;
            if result.validity == Verdict::Invalid {
                alarms.push(format!(
                    "seed {} ({}): {}",
                    result.seed, result.variation, result.sentence
                ));
            }
        }
        let success = succeeded as f64 / invoked as f64;
        println!(
            "{node}: {} alarms, {:.0}% of operations succeeded",
            alarms.len(),
            success * 100.0
        );
        assert!(alarms.is_empty(), "{node}:\n{}", alarms.join("\n"));
        assert!(success >= MIN_SUCCESS, "{node}: {succeeded} of {invoked} operations succeeded");
    }
}

/// In this seed, a node's past is closed while the reply to its last entry is delayed.
#[test]
fn kafka_honors_a_promise_that_follows_a_lost_reply() {
    let kafka = ORIGINALS.iter().find(|original| original.node == "kafka").expect("it is listed");
    let result = (kafka.run)(225);
    assert_eq!(result.validity, Verdict::Valid, "{}", result.sentence);
}

/// Sweeps until the mutant fails, and prints its row of the table.
#[expect(clippy::disallowed_methods, reason = "the table reports the time, and nothing checks it")]
fn hunt(mutant: &Subject) -> Result<(), String> {
    let Subject { node, name, bug, run } = mutant;
    let original = ORIGINALS.iter().find(|original| original.node == *node);
    let original = original.expect("every mutant has an original").run;
    let (start, first) = (Instant::now(), seeds(0).start);
    let tried = first..first + MAX_SEEDS;
    let Some(result) = tried.clone().map(run).find(shows_bug) else {
        let has_effect =
            tried.into_iter().any(|seed| run(seed).trace_hash != original(seed).trace_hash);
        let problem = if has_effect { "was not found" } else { "never changes a trace" };
        return Err(format!("{node}/{name} {problem} in {MAX_SEEDS} seeds"));
    };
    let (count, seconds) = (result.seed - first + 1, start.elapsed().as_secs_f64());
    let faults = if result.variation.contains("adversary") { "adversary" } else { "random" };
    let _ = writeln!(stdout(), "| {node} | `{name}` | {bug} | {count} | {seconds:.1} | {faults} |");
    match original(result.seed).validity {
        Verdict::Invalid => {
            Err(format!("{node}/{name}: the original also fails seed {}", result.seed))
        }
        _ => Ok(()),
    }
}

/// A low success rate under faults does not count as finding the bug.
fn shows_bug(result: &SeedResult) -> bool {
    result.failure.as_ref().is_some_and(|failure| !failure.is_about_success())
}
