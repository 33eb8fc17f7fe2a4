//! The search for an order of blind writes: against an exhaustive search, in long histories, and at
//! its limit.

use std::collections::BTreeSet;

use glomers_check::txn::{Options, RwRegister, VersionOrders};
use glomers_check::{History, Operation, OperationKind, Validity, Value, Verdict, check, edn};
use proptest::prelude::*;

use crate::support::cases::{require, try_cases};
use crate::support::snapshot_store::{Isolation, Store};

const SERIALIZABLE: &str = "serializable";
const SNAPSHOT: &str = "snapshot-isolation";

/// Two keys with two values each pass through three states, but four were read.
const LONG_FORK: [&str; 8] = [
    "[[:w :x 1]]",
    "[[:w :x 2]]",
    "[[:w :y 1]]",
    "[[:w :y 2]]",
    "[[:r :x 1] [:r :y 1]]",
    "[[:r :x 1] [:r :y 2]]",
    "[[:r :x 2] [:r :y 1]]",
    "[[:r :x 2] [:r :y 2]]",
];

/// Snapshot-isolated, but not serializable in any order of the writes.
const WRITE_SKEW: [&str; 5] = [
    "[[:w :x 1]]",
    "[[:w :y 1]]",
    "[[:r :x 1] [:w :y 2]]",
    "[[:r :y 1] [:w :x 2]]",
    "[[:r :y 2] [:r :x 2]]",
];

fn options(models: &[&str]) -> Options {
    let models = models.iter().map(|name| name.parse().expect("a model")).collect();
    Options { models, ..Options::default() }
}

fn verdict(history: &History, options: Options) -> Verdict {
    check(history, RwRegister::new(options, VersionOrders::NONE))
}

/// Appends transactions that run concurrently, each in a new process.
fn with_concurrent(mut history: Vec<Operation>, transactions: &[impl AsRef<str>]) -> History {
    let steps = |text: &str| edn::read(text).expect("EDN");
    let invocations: Vec<Operation> = (1_000_u64..)
        .zip(transactions)
        .map(|(process, text)| Operation::invoke(process, "txn", steps(text.as_ref())))
        .collect();
    let completions =
        invocations.iter().map(|one| one.completed(OperationKind::Ok, one.value.clone()));
    for operation in invocations.iter().cloned().chain(completions) {
        let index = history.len() as u64;
        history.push(operation.at(index, index * 1_000));
    }
    History::new(history)
}

fn store(isolation: Isolation, commits: usize) -> Store {
    Store {
        isolation,
        commits,
        clients: 10,
        keys: 20,
        writes_per_key: u64::MAX,
        max_steps: 4,
        max_lag: 0,
        seed: 1,
    }
}

#[test]
fn a_store_with_old_snapshots_is_valid_at_its_level() {
    for (isolation, models) in [
        (Isolation::Serializable, [SERIALIZABLE, SNAPSHOT]),
        (Isolation::Snapshot, [SNAPSHOT, "parallel-snapshot-isolation"]),
    ] {
        let history = History::new(Store { max_lag: 5, ..store(isolation, 1_000) }.history());
        for model in models {
            let verdict = verdict(&history, options(&[model]));
            assert_eq!(verdict.validity, Validity::Valid, "{model}: {:?}", verdict.findings);
        }
    }
}

#[test]
fn a_broken_store_is_invalid() {
    for isolation in [Isolation::LongForks, Isolation::LostUpdates] {
        let store = Store { keys: 10, max_steps: 8, clients: 5, ..store(isolation, 1_000) };
        let verdict = verdict(&History::new(store.history()), options(&[SNAPSHOT]));
        assert_eq!(verdict.validity, Validity::Invalid, "{isolation:?}");
    }
}

#[test]
fn a_small_violation_is_found_after_a_long_correct_history() {
    let correct = store(Isolation::Serializable, 5_000).history();
    for (transactions, model, anomaly) in [
        (&LONG_FORK[..], SNAPSHOT, "(:G-nonadjacent-item)"),
        (&LONG_FORK[..], "strict-serializable", "(:G-nonadjacent-item-realtime)"),
        (&WRITE_SKEW[..], SERIALIZABLE, "(:G2-item)"),
    ] {
        let verdict = verdict(&with_concurrent(correct.clone(), transactions), options(&[model]));
        let anomalies = verdict.results.get("anomaly-types").map(Value::to_string);
        assert_eq!(anomalies.as_deref(), Some(anomaly), "{model}");
        let blamed = &verdict.findings[0].operations;
        assert!(blamed.iter().all(|&index| index >= correct.len() as u64), "{model}: {blamed:?}");
    }
}

/// The first model prohibits `G2-item`, and only the second involves real time.
#[test]
fn a_refutation_under_two_models_is_invalid() {
    let transactions =
        ["[[:w :x 1] [:w :y 1]]", "[[:w :x 2]]", "[[:r :x 1] [:w :y 2]]", "[[:r :x 2] [:r :y 1]]"];
    let history = with_concurrent(Vec::new(), &transactions);
    let verdict = verdict(&history, options(&[SERIALIZABLE, "strong-snapshot-isolation"]));
    assert_eq!(verdict.validity, Validity::Invalid);
}

#[test]
fn a_refutation_explains_each_order() {
    let history = with_concurrent(Vec::new(), &LONG_FORK);
    let verdict = verdict(&history, options(&[SNAPSHOT]));
    let sentence = &verdict.findings[0].sentence;
    for (x, y) in [(1, 1), (1, 2), (2, 1), (2, 2)] {
        let order = format!(
            r#"f {x} was written to key "x" before {} and {y} was written to key "y" before {}, then"#,
            3 - x,
            3 - y
        );
        assert!(sentence.contains(&order), "{sentence}");
    }
}

#[test]
fn a_search_that_reaches_its_limit_is_unknown() {
    let history = with_concurrent(Vec::new(), &LONG_FORK);
    // `update-serializable` is searched twice: for itself, and for `serializable`.
    for model in [SERIALIZABLE, SNAPSHOT, "update-serializable"] {
        let mut gave_up = false;
        for edge_limit in 0..100 {
            let options = Options { edge_limit, ..options(&[model]) };
            let checker = RwRegister::new(options, VersionOrders::NONE).as_maelstrom_reports();
            let verdict = check(&history, checker);
            assert_ne!(verdict.validity, Validity::Valid, "{model}, limit {edge_limit}");
            if verdict.findings[0].sentence.contains("reached its limit") {
                assert_eq!(verdict.results.get("valid?"), Some(&Validity::Unknown.to_value()));
                gave_up = true;
            }
        }
        assert!(gave_up, "{model}");
    }
}

/// A transaction's keys. For a read, the index of the transaction whose write it returns.
type Steps = Vec<(u8, Option<usize>)>;

/// Two blind writes to each of three keys, then transactions that write two keys or read any
/// earlier write to them.
fn blind_transactions() -> impl Strategy<Value = Vec<Steps>> {
    let steps = prop::collection::btree_map(0_u8..3, prop::option::weighted(0.9, 0_usize..6), 2);
    prop::collection::vec(steps, 7..=11).prop_map(|choices| {
        let mut all: Vec<Steps> = (0..6).map(|index| vec![(index % 3, None)]).collect();
        for steps in choices {
            let step = |(key, choice): (u8, Option<usize>)| {
                let writers: Vec<usize> =
                    (0..all.len()).filter(|&other| all[other].contains(&(key, None))).collect();
                (key, choice.map(|choice| writers[choice % writers.len()]))
            };
            all.push(steps.into_iter().map(step).collect());
        }
        all
    })
}

/// Tries every interleaving of begins and commits with at most this many running transactions
/// (Biswas and Enea, OOPSLA 2019). The state is the sets that have begun and committed.
fn can_execute(all: &[Steps], concurrency: u32) -> bool {
    let (mut pending, mut seen) = (vec![(0_u32, 0_u32)], BTreeSet::new());
    // A transaction that only reads or only writes gains nothing from a delay before its commit.
    let is_instant =
        |steps: &Steps| steps.iter().all(|step| step.1.is_some() == steps[0].1.is_some());
    let instant: u32 =
        (0..all.len()).map(|index| u32::from(is_instant(&all[index])) << index).sum();
    while let Some((begun, committed)) = pending.pop() {
        if committed.count_ones() as usize == all.len() {
            return true;
        }
        let has = |set: u32, index: usize| set & (1 << index) != 0;
        let running = begun & !committed;
        let movable = if running & instant == 0 { !committed } else { running & instant };
        for (index, steps) in all.iter().enumerate().filter(|(index, _)| has(movable, *index)) {
            let writes = |key: u8| steps.contains(&(key, None));
            let any_step = |set: u32, test: &dyn Fn(u8, Option<usize>) -> bool| {
                let members = all.iter().enumerate().filter(|(other, _)| has(set, *other));
                members.flat_map(|(_, steps)| steps).any(|&(key, source)| test(key, source))
            };
            let next = if has(begun, index) {
                let hides = |key, source: Option<usize>| {
                    writes(key) && source.is_some_and(|source| has(committed, source))
                };
                (!any_step(!begun, &hides)).then_some((begun, committed | 1 << index))
            } else {
                let can_begin = running.count_ones() < concurrency
                    && steps.iter().filter_map(|step| step.1).all(|source| has(committed, source))
                    && !any_step(running, &|key, source| source.is_none() && writes(key));
                can_begin.then_some((begun | 1 << index, committed))
            };
            pending.extend(next.filter(|&next| seen.insert(next)));
        }
    }
    false
}

#[test]
fn the_verdict_is_that_of_an_exhaustive_search() {
    try_cases(60, blind_transactions(), |all| {
        let text = |(index, steps): (usize, &Steps)| {
            let step = |&(key, source): &(u8, Option<usize>)| match source {
                Some(source) => format!("[:r {key} {source}]"),
                None => format!("[:w {key} {index}]"),
            };
            format!("[{}]", steps.iter().map(step).collect::<String>())
        };
        let mut texts: Vec<String> = all.iter().enumerate().map(text).collect();
        // Keeps real time from hinting at the order, and the graph from being empty.
        texts.sort();
        texts.extend(["[[:w :x 1]]", "[[:r :x 1]]"].map(str::to_owned));
        let history = with_concurrent(Vec::new(), &texts);
        let (is_serial, is_snapshot) = (can_execute(&all, 1), can_execute(&all, u32::MAX));
        for (models, holds) in [
            (&[SERIALIZABLE][..], is_serial),
            (&[SNAPSHOT], is_snapshot),
            (&["strong-snapshot-isolation"], is_snapshot),
            (&[SERIALIZABLE, "strong-snapshot-isolation"], is_serial),
        ] {
            let verdict = verdict(&history, options(models));
            require(verdict.validity == holds.into(), || {
                format!("{models:?} holds: {holds}, but {}\n{texts:#?}", verdict.results)
            })?;
        }
        Ok(())
    });
}
