use super::*;

pub(super) fn result(seed: u64, operations: u64, failure: Option<&str>) -> SeedResult {
    let failure = failure.map(|kind| Failure::of(&[&format!("workload: {kind}")]));
    SeedResult {
        cases: Vec::new(),
        problems: Vec::new(),
        strategy: String::new(),
        effects: BTreeMap::new(),
        untested: None,
        omission: None,
        stalls: None,
        service: None,
        episodes: None,
        excused_exits: Vec::new(),
        commands: Vec::new(),
        unrepeatable: None,
        recovered_slowly: false,
        allowed_failures: Vec::new(),
        hint: None,
        symptom: None,
        faults: Vec::new(),
        stall_restriction: None,
        seed,
        variation: format!("{operations} things"),
        validity: if failure.is_some() { Verdict::Invalid } else { Verdict::Valid },
        failure,
        tested_too_little: false,
        sentence: format!("Sentence {seed}."),
        operations,
        succeeded_under_faults: None,
        virtual_ms: 1,
        trace_hash: seed,
        goals: Goals::default(),
    }
}

fn run(seed: u64) -> SeedResult {
    match seed % 5 {
        3 => result(seed, 1_000_000 - seed, Some("lost")),
        4 if seed > 10 => result(seed, seed, Some("stale")),
        _ => result(seed, seed, None),
    }
}

fn report(seeds: Range<u64>) -> Report {
    collect(seeds.map(run))
}

fn collect(all: impl IntoIterator<Item = SeedResult>) -> Report {
    let mut results = Results::default();
    all.into_iter().for_each(|mut result| results.add(&mut result));
    results.report()
}

#[test]
fn unmet_goals_do_not_depend_on_the_order_of_results() {
    let with_goals = |seed: u64| {
        let goals = serde_json::json!({
            "Sometimes \"a\" at a.rs:1": seed == 7,
            "Reachable \"b\" at a.rs:2": false,
        });
        SeedResult { goals: serde_json::from_value(goals).expect("goals"), ..result(seed, 1, None) }
    };
    let mut results = Results::default();
    let mut sizes = Vec::new();
    for seed in [3, 7, 1, 7] {
        let mut result = with_goals(seed);
        results.add(&mut result);
        sizes.push(result.goals.len());
    }
    assert_eq!(sizes, [2, 1, 0, 0], "a result keeps only what is new");
    let report = results.report();
    assert_eq!(Vec::from_iter(report.goals().not_seen()), ["Reachable \"b\" at a.rs:2"]);
    assert!(report.to_string().contains("never held:\n  Reachable \"b\" at a.rs:2\n"), "{report}");
}

fn missing(results: &Results, seeds: Range<u64>) -> Vec<u64> {
    results.missing(seeds).into_iter().flatten().collect()
}

#[test]
fn failures_are_grouped_with_the_shortest_run_first() {
    let report = report(0..20);
    let findings = report.findings();
    let seeds: Vec<&[u64]> = findings.failures().map(|(_, group)| &group.seeds[..]).collect();
    assert_eq!(seeds, [&[14, 19][..], &[18, 13, 8, 3]]);
    insta::assert_snapshot!(report, @r"
    2 seeds failed with `stale` (seeds 14 and 19):
      seed 14, 14 operations: Sentence 14.
      options: 14 things

    4 seeds failed with `lost` (seeds 3, 8, 13 and 18):
      seed 18, 999,982 operations: Sentence 18.
      options: 999982 things

    Analysis invalid! 20 seeds: 14 valid, 6 invalid, 0 unknown
    ");
}

#[test]
fn text_from_nodes_is_escaped() {
    let hidden = "\u{202e}\u{2028}\n\u{1b}";
    let goals = serde_json::json!({ hidden: false });
    let result = SeedResult {
        sentence: hidden.to_owned(),
        variation: hidden.to_owned(),
        goals: serde_json::from_value(goals).expect("goals"),
        ..result(1, 1, Some(hidden))
    };
    let text = collect([result]).to_string();
    assert_eq!(text.matches(r"\u{202e}").count(), 4, "{text}");
    assert!(
        text.chars().all(|next| next == '\n' || next == ' ' || next.is_ascii_graphic()),
        "{text}"
    );
}

#[test]
fn a_sweep_with_missing_seeds_is_not_valid() {
    let report = report(0..3);
    assert_eq!(report.verdict(), Verdict::Valid);
    assert_eq!(report.with_skipped(1).verdict(), Verdict::Unknown);
}

#[test]
fn runs_without_a_verdict_say_why() {
    let without =
        |seed| SeedResult { validity: Verdict::Unknown, ..result(seed, 100 - seed, None) };
    let report = collect([result(1, 1, None), without(2), without(3)]);
    insta::assert_snapshot!(report, @r"
    2 seeds had no verdict (seeds 2 and 3):
      seed 3, 97 operations: Sentence 3.
      options: 97 things

    No verdict. 3 seeds: 1 valid, 0 invalid, 2 unknown
    ");
}

#[test]
fn a_sweep_tolerates_only_a_few_inconclusive_seeds() {
    let scarce = |seed| SeedResult {
        validity: Verdict::Unknown,
        tested_too_little: true,
        ..result(seed, 3, None)
    };
    let all_scarce = collect([scarce(1), scarce(2)]);
    assert_eq!(all_scarce.verdict(), Verdict::Unknown);
    let with_valid =
        |count| collect((0..count).map(|seed| result(seed, 50, None)).chain([scarce(9)]));
    assert_eq!([3, 4].map(|count| with_valid(count).verdict()), [Verdict::Unknown, Verdict::Valid]);
    insta::assert_snapshot!(with_valid(4), @r"
    1 seed was inconclusive (seed 9):
      seed 9, 3 operations: Sentence 9.
      options: 3 things

    Everything looks good! 5 seeds: 4 valid, 0 invalid, 1 unknown (1 inconclusive)
    ");
    assert_eq!(report_of_failures_and(scarce(1)), Verdict::Invalid);
    let json = serde_json::to_value(scarce(1)).expect("a result is JSON");
    assert_eq!(json["tested_too_little"], true);
    assert_eq!(
        serde_json::to_value(result(1, 1, None))
            .expect("a result is JSON")
            .get("tested_too_little"),
        None
    );
}

fn report_of_failures_and(other: SeedResult) -> Verdict {
    collect([other, result(3, 50, Some("lost"))]).verdict()
}

/// Valid and failed runs, some of which reach one of a few goals.
fn runs_with_goals(seeds: Range<u64>) -> Vec<SeedResult> {
    let with_goal = |seed: u64| {
        let goals = serde_json::json!({ format!("goal {}", seed % 7): seed.is_multiple_of(49) });
        SeedResult { goals: serde_json::from_value(goals).expect("goals"), ..run(seed) }
    };
    seeds.map(with_goal).collect()
}

#[test]
fn the_order_of_results_does_not_matter() {
    let runs = runs_with_goals(0..200);
    let one = collect(runs.iter().cloned());
    let mut reversed = Results::default();
    runs.iter().rev().chain(&runs[..10]).for_each(|run| reversed.add(&mut run.clone()));
    assert_eq!(missing(&reversed, 190..210), (200..210).collect::<Vec<u64>>());
    assert!(reversed.differing().is_empty());
    assert_eq!(one, reversed.report());
}

#[test]
fn stripped_results_of_shards_merge_into_the_same_report() {
    let runs = runs_with_goals(0..200);
    let whole = collect(runs.iter().cloned());
    let mut merged = Results::default();
    let (mut all, mut kept) = (0, 0);
    // Shards that overlap, each in another order.
    for (number, seeds) in [0..90, 60..150, 140..200, 0..90].into_iter().enumerate() {
        let mut shard = runs[seeds].to_vec();
        shard.rotate_left(number * 17);
        all += shard.iter().map(|run| run.goals.len()).sum::<usize>();
        let mut results = Results::default();
        shard.iter_mut().for_each(|run| results.add(run));
        kept += shard.iter().map(|run| run.goals.len()).sum::<usize>();
        let text = serde_json::to_string(&shard).expect("results serialize");
        let read: Vec<SeedResult> = serde_json::from_str(&text).expect("it round-trips");
        read.into_iter().for_each(|mut run| merged.add(&mut run));
    }
    assert!(kept < all, "{kept} of {all} goals were kept");
    assert_eq!(merged.report(), whole);
}

#[test]
fn the_seeds_without_a_result_are_known() {
    let mut results = Results::default();
    [3, 4, 7, 20].into_iter().for_each(|seed| results.add(&mut result(seed, 1, None)));
    assert_eq!(missing(&results, 0..10), [0, 1, 2, 5, 6, 8, 9]);
    assert!(missing(&results, 3..5).is_empty());
    assert!(missing(&results, 8..8).is_empty());
    assert_eq!(missing(&results, 18..21), [18, 19]);
}

#[test]
fn a_seed_with_two_different_results_is_named() {
    let mut results = Results::default();
    for trace_hash in [1, 1, 2] {
        results.add(&mut SeedResult { trace_hash, ..result(7, 1, None) });
    }
    assert_eq!(results.differing(), &BTreeSet::from([7]));
    for mut result in [result(7, 1, Some("lost")), result(7, 1, None)] {
        results.add(&mut result);
    }
    assert_eq!(results.report().verdict(), Verdict::Invalid, "the worse result counts");
}

#[test]
fn the_report_counts_the_seeds_that_may_not_repeat() {
    let result = |seed| SeedResult {
        unrepeatable: (seed > 0).then(|| "n0 was preempted".to_owned()),
        ..result(seed, 1, None)
    };
    let details = collect((0..3).map(result)).to_string();
    assert!(details.contains("2 seeds may not repeat:\n  seed 1: n0 was preempted"), "{details}");
}
