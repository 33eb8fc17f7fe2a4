//! Recorded histories of other tools have the verdicts that were recorded with them.

use std::fs;
use std::path::Path;

use glomers_check::{Validity, Value, edn};

use super::{results, validity, with_files};
use crate::support::Sandbox;
use crate::support::requirements::recorded_verdicts;

/// A table of verdicts, each row with the results that `glomers check` has for its file.
fn checked(folder: &Path, table: &str, options: &str) -> Vec<(Vec<String>, Value)> {
    let text = fs::read_to_string(folder.join(table)).expect("recorded verdicts");
    let rows = text.lines().map(|line| line.split('\t').map(str::to_owned).collect::<Vec<_>>());
    let rows: Vec<Vec<String>> = rows.collect();
    let files: Vec<String> =
        rows.iter().map(|row| folder.join(&row[0]).display().to_string()).collect();
    let results = results(&Sandbox::new(), &format!("{} {options}", files.join(" ")));
    rows.into_iter().zip(results).collect()
}

#[test]
#[ignore = "needs recorded verdicts"]
fn etcd_and_key_value_histories_are_recognized_and_have_their_recorded_verdicts() {
    let Some(folder) = recorded_verdicts("porcupine") else { return };
    for (row, result) in checked(&folder, "verdicts.tsv", "") {
        assert_eq!(validity(&result), Validity::from(row[2] == "true"), "{}", row[0]);
        let expected = if row[1] == "kv-append" { "log of each key" } else { "register" };
        assert_eq!(result.get("checked-as").and_then(Value::as_str), Some(expected), "{}", row[0]);
    }
}

#[test]
#[ignore = "needs recorded verdicts"]
fn knossos_histories_have_their_recorded_verdicts() {
    let Some(folder) = recorded_verdicts("knossos") else { return };
    for (row, result) in checked(&folder, "verdicts.tsv", "--checker cas-register --initial 0") {
        // In these two, every operation failed.
        let is_empty = ["rollback-9.edn", "rollback-10.edn"].iter().any(|it| row[0].ends_with(it));
        let expected = if is_empty { Validity::Unknown } else { Validity::from(row[2] == "true") };
        assert_eq!(validity(&result), expected, "{}", row[0]);
    }
}

#[test]
#[ignore = "needs recorded verdicts"]
fn awdit_histories_have_their_recorded_levels() {
    let Some(folder) = recorded_verdicts("awdit") else { return };
    // What AWDIT calls read committed is monotonic atomic view. Its levels all keep the order of
    // sessions; of ours only the last does, so that the others may hold where AWDIT's do not.
    const LEVELS: [(&str, &str); 3] = [
        ("read-committed", "monotonic-atomic-view"),
        ("read-atomic", "read-atomic"),
        ("causal", "causal"),
    ];
    for (position, (_, level)) in LEVELS.into_iter().enumerate() {
        for (row, result) in checked(&folder, "strongest-level.tsv", &format!("--checker {level}"))
        {
            let holds = LEVELS.iter().position(|(name, _)| *name == row[1]) >= Some(position);
            let verdict = validity(&result);
            let is_right = (verdict == Validity::Valid) == holds || !holds && level != "causal";
            assert!(is_right, "{level} of {}: {verdict}", row[0]);
            assert!(result.get("workload").and_then(|part| part.get("strongest-level")).is_some());
        }
    }
    for (row, result) in checked(&folder, "strongest-level.tsv", "") {
        assert_eq!(validity(&result), Validity::from(row[1] == "causal"), "{}", row[0]);
    }
}

#[test]
#[ignore = "needs recorded verdicts"]
fn elles_cases_have_their_recorded_verdicts() {
    let Some(folder) = recorded_verdicts("elle") else { return };
    let cases =
        edn::read(&fs::read_to_string(folder.join("cases.edn")).expect("cases")).expect("EDN");
    for (number, case) in cases.as_sequence().expect("a list").iter().enumerate() {
        let given = case.get("opts").and_then(Value::as_map).expect("options");
        // The command does not offer Elle's other options.
        let is_plain = given.iter().all(|(key, _)| key.as_keyword() == Some("consistency-models"));
        let is_register = case.get("kind").and_then(Value::as_keyword) != Some("la");
        if !is_plain || is_register || validity_of(case).is_none() {
            continue;
        }
        let history = case.get("history").expect("a history").to_string();
        let models = given.first().and_then(|(_, models)| models.as_elements()).unwrap_or_default();
        let models: Vec<&str> = models.iter().filter_map(Value::as_keyword).collect();
        let models = if models.is_empty() {
            String::new()
        } else {
            format!("--consistency-models {}", models.join(","))
        };
        let sandbox = with_files(&[("history.edn", &history)]);
        let options = format!("--checker list-append --compat {models}");
        let result = &results(&sandbox, &format!("history.edn {options}"))[0];
        assert_eq!(Some(validity(result)), validity_of(case), "case {number}: {case}\n{result}");
    }
}

fn validity_of(case: &Value) -> Option<Validity> {
    Validity::from_value(case.get("valid?")?)
}
