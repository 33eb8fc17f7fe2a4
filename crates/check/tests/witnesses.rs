//! The operations that a finding cites prove it, for every checker.

use std::collections::BTreeSet;

use chacha20::ChaCha8Rng;
use chacha20::rand_core::{Rng, SeedableRng};
use glomers_check::registry::{self, CheckOptions, Entry};
use glomers_check::{Finding, FindingKind, History, Operation, Pairing, Process, Validity, check};

use crate::support::clients::{Clients, RegisterClients, TextOperations, texts};
use crate::support::{cases, faulty, lines};

/// These count outcomes, and check no guarantee that operations could contradict.
const STATISTICS: [&str; 2] = ["stats", "exceptions"];

/// For each entry, the index of its operation's invocation.
fn invocations(history: &[Operation]) -> Vec<u64> {
    let mut open = Pairing::new();
    let invocation = |entry: &Operation| {
        if !entry.is_invoke() {
            return open.end(entry.process).expect("it was invoked");
        }
        open.begin(entry.process, entry.index);
        entry.index
    };
    history.iter().map(invocation).collect()
}

/// Asserts that a finding's operations are a witness, and returns their number.
fn assert_witness(
    entry: &Entry,
    options: &CheckOptions,
    history: &[Operation],
    finding: &Finding,
    seed: u64,
) -> usize {
    let invocations = invocations(history);
    let id = |entry: &Operation| invocations[entry.index as usize];
    let cited: BTreeSet<u64> =
        finding.operations.iter().map(|index| invocations[*index as usize]).collect();
    let assert_invalid = |others: &str, other: &dyn Fn(&Operation) -> Option<Operation>| {
        let kept = |entry: &Operation| {
            if cited.contains(&id(entry)) { Some(entry.clone()) } else { other(entry) }
        };
        let part = History::new(history.iter().filter_map(kept).collect());
        let verdict = check(&part, entry.build(options));
        let lines: Vec<_> = part
            .operations()
            .iter()
            .filter(|_| verdict.validity != Validity::Invalid)
            .map(|it| it.to_value().to_string())
            .collect();
        assert!(
            verdict.validity == Validity::Invalid,
            "{}, case {seed}: {cited:?} with {others} is {}.\n{}\n{}",
            entry.name,
            verdict.validity,
            finding.sentence,
            lines.join("\n")
        );
        verdict
    };
    assert_invalid("nothing else", &|_| None);
    let mut random = ChaCha8Rng::seed_from_u64(seed);
    for percent in [20, 50, 80, 95] {
        let is_added: Vec<bool> =
            history.iter().map(|_| random.next_u32() % 100 < percent).collect();
        assert_invalid("some others", &|it| is_added[id(it) as usize].then(|| it.clone()));
    }
    // Most subsets of transactions are invalid merely because a read lacks its write. Here no write
    // is missing, but none of the other operations proves anything.
    if matches!(finding.kind(), Some(FindingKind::Anomaly(_) | FindingKind::LongFork))
        || entry.name == "kafka"
    {
        let verdict = assert_invalid("all other outcomes unknown", &|it| {
            let process = Process::Client(1000 + it.index);
            it.is_invoke().then(|| Operation { process, ..it.clone() })
        });
        // Without its polls, any acknowledged send is unseen.
        assert!(
            finding.is(FindingKind::Unseen)
                || !verdict.findings.iter().filter_map(Finding::kind).eq([FindingKind::Unseen]),
            "case {seed}: {finding:?}"
        );
    }
    cited.len()
}

#[test]
#[ignore = "takes long"]
fn cited_operations_stay_invalid_whichever_others_are_added() {
    let seeds = cases::numbers(50);
    let mut all = Vec::new();
    for entry in registry::ALL.iter().filter(|entry| !STATISTICS.contains(&entry.name)) {
        let mut sizes = Vec::new();
        for seed in seeds.clone() {
            let (history, options) = faulty::history(entry.name, 8 + seed % 23, seed);
            let verdict = check(&History::new(history.clone()), entry.build(&options));
            if verdict.validity == Validity::Invalid {
                let findings = verdict.findings.iter().filter(|finding| finding.kind.is_some());
                let found: Vec<usize> = findings
                    .map(|it| assert_witness(entry, &options, &history, it, seed))
                    .collect();
                sizes.push(found[0]);
            }
        }
        sizes.sort_unstable();
        let (name, count) = (entry.name, sizes.len());
        if seeds.end - seeds.start >= 50 {
            assert!(count >= 5, "only {count} histories of {name} are invalid");
            let (median, most) = (sizes[count / 2], sizes[count - 1]);
            println!("{name}: {count} invalid, median {median}, maximum {most}");
            // A sum depends on every add.
            assert!(median <= 5 || name.ends_with("counter"), "{name} cites {median} operations");
        }
        all.extend(sizes);
    }
    all.sort_unstable();
    println!("{} invalid histories, median {:?}", all.len(), all.get(all.len() / 2));
}

fn first_finding(checker: &str, options: &CheckOptions, history: &History) -> Option<Finding> {
    let verdict = check(history, registry::named(checker).build(options));
    verdict.findings.into_iter().find(|finding| finding.kind.is_some())
}

#[test]
fn no_subset_of_the_other_operations_makes_a_short_witness_linearizable() {
    for checker in ["register", "mutex", "set", "queue", "log", "multi-register", "counter"] {
        for seed in cases::numbers(30) {
            let (history, options) = faulty::history(checker, 7, seed);
            let Some(finding) = first_finding(checker, &options, &History::new(history.clone()))
            else {
                continue;
            };
            let invocations = invocations(&history);
            let mut others: BTreeSet<u64> = invocations.iter().copied().collect();
            finding.operations.iter().for_each(|it| _ = others.remove(&invocations[*it as usize]));
            for omitted in 0..1 << others.len() {
                let mut part = history.clone();
                part.retain(|entry| {
                    let bit = others.iter().position(|id| *id == invocations[entry.index as usize]);
                    bit.is_none_or(|bit| omitted >> bit & 1 == 0)
                });
                let found = first_finding(checker, &options, &History::new(part));
                assert!(found.is_some(), "{checker}, case {seed}, without {omitted:b}");
            }
        }
    }
}

#[test]
fn long_concurrent_histories_have_small_witnesses() {
    let options = CheckOptions { initial: 0.into(), ..CheckOptions::default() };
    for (clients, values, crashes_per_mille) in [(8, 0, 20), (5, 5, 0), (8, 20, 1)] {
        let clients = Clients { clients, operations: 5_000, crashes_per_mille, seed: 1 };
        let history = RegisterClients { clients, values, stale_per_mille: 20 }.history();
        let finding = first_finding("register", &options, &history).unwrap();
        assert!(finding.operations.len() <= 12, "{clients:?}: {}", finding.operations.len());
    }
    let clients = Clients { clients: 10, operations: 3_000, crashes_per_mille: 10, seed: 1 };
    let mix =
        TextOperations { keys: 1, gets_per_mille: 300, puts_per_mille: 5, stale_read: Some(800) };
    let options = CheckOptions { keys: registry::Keys::Beside, ..CheckOptions::default() };
    assert!(first_finding("log", &options, &texts(&clients, mix)).unwrap().operations.len() <= 8);
}

#[test]
fn the_headline_names_both_sides() {
    let headline = |operations: &[&str]| {
        let finding =
            first_finding("register", &CheckOptions::default(), &lines::sequential(operations))
                .unwrap();
        format!("{} {:?}", finding.sentence, finding.operations)
    };
    let forced = ["0 ok write 1", "1 info cas [1 2]", "2 ok read 2", "3 ok read 1"];
    insta::assert_snapshot!(headline(&forced), @"The history is not linearizable: client 3 read 1 after client 2 read 2. [0, 1, 2, 4, 5, 6, 7]");
    let repeated = [&["0 ok write 1", "0 ok write 2"], &forced[..]].concat();
    insta::assert_snapshot!(headline(&repeated), @"The history is not linearizable: client 3 read 1 after client 2 read 2. [4, 5, 6, 8, 9, 10, 11]");
    let rejected = ["0 ok write 1", "1 fail cas [1 2]", "2 ok read 2"];
    insta::assert_snapshot!(headline(&rejected), @"The history is not linearizable: client 2 read 2, although client 1's attempt to compare-and-set from 1 to 2 failed. [2, 3, 4, 5]");
}
