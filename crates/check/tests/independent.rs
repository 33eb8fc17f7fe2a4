//! A history whose values are pairs of a key and a value is checked key by key.

use chacha20::ChaCha8Rng;
use chacha20::rand_core::{Rng, SeedableRng};
use glomers_check::recognition::Recognition;
use glomers_check::registry::{self, CheckOptions, Entry, Keys};
use glomers_check::{History, Operation, Process, Validity, Value, Verdict, check};

use crate::support::{cases, faulty};

/// Each key has its own range of clients.
const CLIENTS_PER_KEY: u64 = 10_000;

/// Merges the histories of the keys 0, 1, … at random, with operations of the nemesis in between.
fn interleaved(parts: &[Vec<Operation>], seed: u64) -> Vec<Operation> {
    let mut random = ChaCha8Rng::seed_from_u64(seed);
    let mut rests: Vec<_> = (0_u64..).zip(parts.iter().map(|part| part.iter())).collect();
    let mut history = Vec::new();
    while !rests.is_empty() {
        let chosen = random.next_u32() as usize % rests.len();
        let (key, rest) = &mut rests[chosen];
        let Some(entry) = rest.next() else {
            _ = rests.remove(chosen);
            continue;
        };
        let Process::Client(client) = entry.process else { continue };
        let extra = entry.extra.iter().filter(|(name, _)| name != "key");
        history.push(Operation {
            extra: extra.cloned().collect(),
            process: Process::Client(*key * CLIENTS_PER_KEY + client),
            value: Value::Vector(vec![(*key).into(), entry.value.clone()]),
            ..entry.clone()
        });
        if random.next_u32().is_multiple_of(20) {
            history.push(Operation::nemesis("start", vec!["n1", "n2"]));
        }
    }
    (0..).zip(history).map(|(index, entry)| entry.at(index, index + 1)).collect()
}

fn verdict(entry: &Entry, options: &CheckOptions, history: &[Operation]) -> Verdict {
    check(&History::new(history.to_vec()), entry.build(options))
}

fn recognized_keys(entry: &Entry, history: &[Operation]) -> Keys {
    let mut recognition = Recognition::default();
    history.iter().for_each(|operation| recognition.observe(operation));
    recognition.keys_for(entry)
}

/// Asserts that the first finding names a key, and cites only that key's entries of the history.
fn assert_names_its_key(verdict: &Verdict, history: &[Operation]) {
    let finding = &verdict.findings[0];
    for index in &finding.operations {
        let key = &history[*index as usize].value.as_sequence().expect("a pair")[0];
        assert!(finding.sentence.starts_with(&format!("Key {key}")), "{finding:?}");
    }
}

#[test]
#[ignore = "takes long"]
fn a_keyed_history_has_the_worst_verdict_of_its_parts() {
    for entry in registry::ALL.iter().filter(|entry| entry.takes_keys) {
        let mut invalid_count = 0;
        for seed in cases::numbers(40) {
            let (_, options) = faulty::history(entry.name, 1, seed);
            let part = |key| faulty::history(entry.name, 30, 3 * seed + key).0;
            let parts: Vec<Vec<Operation>> = (0..=seed % 3).map(part).collect();
            let history = interleaved(&parts, seed);
            let case = format!("{}, seed {seed}", entry.name);

            let mut validities = Vec::new();
            for part in &parts {
                assert_ne!(recognized_keys(entry, part), Keys::InValue, "{case}");
                let options = CheckOptions { keys: Keys::None, ..options.clone() };
                validities.push(verdict(entry, &options, part).validity);
            }

            let keys = recognized_keys(entry, &history);
            let whole = verdict(entry, &CheckOptions { keys, ..options }, &history);
            assert_eq!(whole.validity, Validity::merge(validities), "{case}: {:?}", whole.findings);
            if whole.validity == Validity::Invalid {
                assert_names_its_key(&whole, &history);
                invalid_count += 1;
            }
        }
        assert!(invalid_count > 0, "{}", entry.name);
    }
}

#[test]
fn only_checkers_of_a_whole_history_take_no_keys() {
    let whole = registry::ALL.iter().filter(|entry| !entry.takes_keys).map(|entry| entry.name);
    assert_eq!(Vec::from_iter(whole), ["echo", "kafka", "stats", "exceptions"]);
}
