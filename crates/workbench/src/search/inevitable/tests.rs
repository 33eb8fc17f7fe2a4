use glomers_check::Operation;
use glomers_protocol::NodeId;
use glomers_world::journal::Entry;

use super::*;
use crate::run::operation_record;

/// The journal of a run whose first operation could start at 1 s, and which sent a message each
/// millisecond from then on.
fn journal(messages: u64) -> Vec<Record> {
    let record = |sequence, after_ms: u64, entry| Record {
        sequence,
        time: Time::from_ns(1_000_000_000 + after_ms * 1_000_000),
        entry,
    };
    let mut note = Vec::new();
    operation_record::encode(&Operation::invoke(0, "add", 1).at(0, 0), &mut note);
    let sent = |number: u64| Entry::Sent {
        message: number,
        src: NodeId::from("n1"),
        claimed_src: None,
        dest: NodeId::from("n2"),
        body: format!(r#"{{"type":"gossip {number}"}}"#).into(),
    };
    let mut records = vec![record(0, 0, Entry::UserRecord(note))];
    records.extend((1..=messages).map(|number| record(number, number, sent(number))));
    records
}

fn replay() -> Replay {
    let json = serde_json::to_string(&Plan::new("g-set", 7)).expect("a plan is JSON");
    format!("plan {json}\nat 0s client 0 add 1\nat 300ms kill n1\nat 700ms kill n2\n")
        .parse()
        .expect("it is a replay")
}

fn failure() -> Failure {
    Failure::of(&["workload: lost"])
}

/// Searches in at most `max_runs` runs. `run` replaces the execution of a plan.
fn find_within(
    max_runs: u64,
    journal: Vec<Record>,
    run: &mut dyn FnMut(&Plan) -> Option<Failure>,
) -> Option<Inevitability> {
    let mut run_all = |plans: Vec<Plan>| Ok(plans.iter().filter_map(&mut *run).collect());
    Inevitability::search(max_runs, &replay(), &failure(), journal, &mut run_all)
        .expect("`run` has no errors")
}

fn find(journal: Vec<Record>, run: &mut dyn FnMut(&Plan) -> Option<Failure>) -> Inevitability {
    find_within(u64::MAX, journal, run).expect("the runs are unlimited")
}

fn after_ms(plan: &Plan) -> u128 {
    plan.fresh_chance.expect("the network is reseeded").after.as_millis()
}

#[test]
fn bisection_finds_the_moment_in_few_runs() {
    let mut runs = 0;
    let found = find(journal(1000), &mut |plan| {
        runs += 1;
        (after_ms(plan) >= 617).then(failure)
    });
    let (before, after) = found.turning_point().expect("the share rises");
    assert_eq!((before.time_ns, before.failed), (616_000_000, 0));
    assert_eq!((after.time_ns, after.failed), (617_000_000, TRIES));
    assert_eq!(after.event.as_deref(), Some("n1 sends gossip 617 to n2"));
    assert!(runs <= 12 * TRIES, "{runs} runs");
    insta::assert_snapshot!(
        found.sentence(),
        @"The failure became inevitable at 0.617000 s: n1 sends gossip 617 to n2."
    );
    assert!(found.to_string().contains("0.617000 s  ██████████  n1 sends"), "{found}");
    let faults: Vec<(u64, &str)> =
        found.faults().iter().map(|fault| (fault.time_ns, fault.statement.as_str())).collect();
    assert_eq!(faults, [(300_000_000, "at 300ms kill n1"), (700_000_000, "at 700ms kill n2")]);
    let json = serde_json::to_string(&found).expect("it serializes");
    assert_eq!(serde_json::from_str::<Inevitability>(&json).expect("it round-trips"), found);
}

#[test]
fn a_share_that_rises_in_steps_is_followed_to_the_highest() {
    // Some continuations fail after 200 ms, and all after 800 ms.
    let fails = |plan: &Plan| {
        let seed = plan.fresh_chance.map_or(0, |reseed| reseed.seed);
        after_ms(plan) >= 800 || (after_ms(plan) >= 200 && seed < 3)
    };
    let found = find(journal(1000), &mut |plan| fails(plan).then(failure));
    let (before, after) = found.turning_point().expect("the share rises");
    assert_eq!((before.failed, after.failed, after.time_ns), (3, TRIES, 800_000_000));
}

#[test]
fn faults_that_had_not_begun_are_left_out() {
    let mut faults = Vec::new();
    find(journal(1000), &mut |plan| {
        let script = plan.nemesis_script.as_ref().map_or(0, |script| script.text().lines().count());
        faults.push((after_ms(plan), script));
        (after_ms(plan) >= 300).then(failure)
    });
    assert!(
        faults.contains(&(0, 0)) && faults.contains(&(1000, 2)) && faults.contains(&(300, 1)),
        "{faults:?}"
    );
    let expected = |after_ms| usize::from(after_ms >= 300) + usize::from(after_ms >= 700);
    assert!(faults.iter().all(|(after_ms, count)| *count == expected(*after_ms)), "{faults:?}");
}

#[test]
fn a_failure_caused_by_the_operations_alone_has_no_turning_point() {
    let found = find(journal(50), &mut |_| Some(failure()));
    assert_eq!((found.turning_point(), found.points().len()), (None, 2));
    assert!(found.to_string().starts_with("The failure is inevitable from the start"), "{found}");
    let nothing = find(Vec::new(), &mut |_| Some(failure()));
    assert_eq!(nothing.points().len(), 1);
}

#[test]
fn a_search_respects_its_limit_of_runs() {
    let search = |max_runs| {
        let mut runs = 0;
        let found = find_within(max_runs, journal(1000), &mut |plan| {
            runs += 1;
            (after_ms(plan) >= 617).then(failure)
        });
        (found.is_some(), runs)
    };
    assert_eq!(search(0), (false, 0));
    assert_eq!(search(39), (false, 30));
    assert_eq!(search(12 * TRIES), (true, search(u64::MAX).1));
}

#[test]
fn another_failure_does_not_count() {
    let other = Some(Failure::of(&["stats"]));
    let found = find(journal(5), &mut |_| other.clone());
    assert!(found.points().iter().all(|point| point.failed == 0));
}
