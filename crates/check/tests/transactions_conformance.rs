//! Our verdicts on transactions agree with upstream's, case by case.

use std::collections::BTreeSet;

use glomers_check::txn::{ListAppend, Options, RwRegister, VersionOrders};
use glomers_check::{Checker, History, Mode, Validity, Value, Verdict, check, edn};

use crate::requirements::recorded_verdicts;

fn names(value: Option<&Value>) -> Vec<String> {
    let elements = value.and_then(Value::as_elements).unwrap_or_default();
    let names: BTreeSet<String> =
        elements.iter().filter_map(Value::as_keyword).map(str::to_owned).collect();
    names.into_iter().collect()
}

fn options(given: &Value) -> Options {
    let mut options = Options { mode: Mode::Compat, ..Options::default() };
    if let Some(models) = given.get("consistency-models") {
        options.models =
            names(Some(models)).iter().map(|name| name.parse().expect("a model")).collect();
    }
    options.anomalies = names(given.get("anomalies"))
        .iter()
        .map(|name| name.parse().expect("an anomaly"))
        .collect();
    options
}

fn orders(given: &Value) -> VersionOrders {
    let is_on = |name| given.get(name).and_then(Value::as_bool).unwrap_or(false);
    let indices = given.get("transaction-order").and_then(Value::as_map).map(|indices| {
        let number = |value: &Value| value.as_int().expect("a number");
        indices.iter().map(|(index, position)| (number(index) as u64, number(position))).collect()
    });
    VersionOrders {
        transactions: indices,
        writes_follow_reads: is_on("wfr-keys?"),
        sequential_keys: is_on("sequential-keys?"),
        linearizable_keys: is_on("linearizable-keys?"),
    }
}

fn history(case: &Value) -> History {
    let entries = case.get("history").and_then(Value::as_sequence).expect("a history");
    let operations = entries.iter().map(history_entry);
    History::new(operations.collect())
}

fn history_entry(entry: &Value) -> glomers_check::Operation {
    History::from_edn(&entry.to_string()).expect("an operation").operations()[0].clone()
}

#[test]
#[ignore = "needs recorded verdicts"]
fn every_recorded_verdict_of_elle_is_ours() {
    let Some(folder) = recorded_verdicts("elle") else { return };
    let cases = edn::read(&std::fs::read_to_string(folder.join("cases.edn")).expect("the cases"))
        .expect("EDN");
    let mut wrong = Vec::new();
    for (number, case) in cases.as_sequence().expect("a list").iter().enumerate() {
        let given = case.get("opts").expect("options");
        let checker: Box<dyn Checker> = match case.get("kind").and_then(Value::as_keyword) {
            Some("la") => Box::new(ListAppend::new(options(given))),
            _ => Box::new(RwRegister::new(options(given), orders(given))),
        };
        let verdict = run(&history(case), checker);
        // Where upstream crashed, the file has no validity.
        let valid = case.get("valid?").expect("a validity");
        let validity = Validity::from_value(valid).unwrap_or(Validity::Unknown);
        let ours = (
            verdict.validity,
            names(verdict.results.get("anomaly-types")),
            names(verdict.results.get("not")),
            verdict.results.get("also-not").and_then(Value::as_elements).map_or(0, <[Value]>::len),
        );
        let also_not = case.get("also-not").and_then(Value::as_int).expect("a number") as usize;
        let theirs = (validity, names(case.get("anomaly-types")), names(case.get("not")), also_not);
        // Where two lists contradict each other there is no one order of versions, and the kinds of
        // cycle that Elle shows differ from run to run: the complete search may find more of them.
        let is_contradictory = theirs.1.iter().any(|name| name == "incompatible-order");
        let agrees = ours == theirs
            || is_contradictory
                && (ours.0, &ours.2, ours.3) == (theirs.0, &theirs.2, theirs.3)
                && theirs.1.iter().all(|name| ours.1.contains(name));
        if !agrees {
            wrong.push(format!(
                "case {number}: {}\n{case}\nours   {ours:?}\ntheirs {theirs:?}",
                verdict.results
            ));
        }
    }
    assert!(wrong.is_empty(), "{} differ:\n{}", wrong.len(), wrong.join("\n\n"));
}

fn run(history: &History, mut checker: Box<dyn Checker>) -> Verdict {
    for operation in history.operations() {
        checker.observe(operation);
    }
    checker.finish()
}

#[test]
#[ignore = "needs recorded verdicts"]
fn every_recorded_run_of_maelstrom_has_its_verdict() {
    let Some(folder) = recorded_verdicts("maelstrom") else { return };
    let mut wrong = Vec::new();
    for entry in std::fs::read_dir(folder).expect("a folder") {
        let path = entry.expect("an entry").path();
        let name = path.file_name().expect("a name").to_string_lossy().into_owned();
        let is_register = name.starts_with("rw-");
        if !is_register && !name.starts_with("append-") {
            continue;
        }
        let history = History::read(path.join("history.edn")).expect("a history");
        let command = std::fs::read_to_string(path.join("command.txt")).expect("a command");
        let mut options = Options { mode: Mode::Compat, ..Options::default() };
        if let Some((_, rest)) = command.split_once("--consistency-models ") {
            let models = rest.split_whitespace().next().expect("models");
            options.models =
                models.split(',').map(|model| model.parse().expect("a model")).collect();
        }
        let verdict = if is_register {
            check(
                &history,
                RwRegister::new(options, VersionOrders::default()).as_maelstrom_reports(),
            )
        } else {
            check(&history, ListAppend::new(options))
        };
        let results =
            edn::read(&std::fs::read_to_string(path.join("results.edn")).expect("results"))
                .expect("EDN");
        let theirs = results.get("workload").expect("a workload").clone();
        let parts = |results: &Value| {
            let valid = results.get("valid?").cloned();
            (
                valid,
                names(results.get("anomaly-types")),
                names(results.get("not")),
                names(results.get("also-not")),
            )
        };
        let (ours, mut theirs) = (parts(&verdict.results), parts(&theirs));
        if name == "rw-hat-as-serializable" {
            // When upstream runs out of time in a component, it shows an arbitrary cycle: here one
            // of a kind that its other findings imply. Which one depends on the clock and on
            // hashes.
            theirs.1.retain(|anomaly| anomaly != "G-nonadjacent-item-realtime");
        }
        if ours != theirs {
            wrong.push(format!("{name}\nours   {ours:?}\ntheirs {theirs:?}"));
        }
    }
    assert!(wrong.is_empty(), "{} differ:\n{}", wrong.len(), wrong.join("\n\n"));
}

#[test]
#[ignore = "needs recorded verdicts"]
fn the_strict_mode_refuses_no_recorded_run_that_was_valid() {
    let Some(folder) = recorded_verdicts("maelstrom") else { return };
    let history =
        |name: &str| History::read(folder.join(name).join("history.edn")).expect("a history");
    let verdict = check(&history("append-ok-datomic"), ListAppend::new(Options::default()));
    assert_eq!(verdict.validity, Validity::Valid, "{}", verdict.results);
    let options =
        Options { models: vec!["read-committed".parse().expect("a model")], ..Options::default() };
    let verdict = check(
        &history("rw-ok-hat-read-committed"),
        RwRegister::new(options, VersionOrders::default()),
    );
    assert_eq!(verdict.validity, Validity::Valid, "{}", verdict.results);
}
