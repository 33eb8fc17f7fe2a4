//! Histories in many recorders' formats, each with the expected verdict of `glomers check`.

use std::path::Path;
use std::process::Command;

#[test]
fn every_history_has_its_verdict() {
    let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/histories");
    let table = std::fs::read_to_string(folder.join("verdicts.tsv")).expect("the table");
    let mut wrong = Vec::new();
    for line in table.lines().filter(|line| !line.starts_with('#')) {
        let [file, options, expected, why] = line.split('\t').collect::<Vec<_>>()[..] else {
            panic!("four columns in {line:?}")
        };
        let mut check = Command::new(env!("CARGO_BIN_EXE_glomers"));
        check.current_dir(&folder).args(["check", file]).args(options.split_whitespace());
        let ended = check.output().expect("the workbench starts");
        let verdict = match ended.status.code() {
            Some(0) => "valid",
            Some(1) => "invalid",
            Some(2) => "unknown",
            _ => "refused",
        };
        let is_right = match expected.strip_prefix("not-") {
            Some(other) => verdict != other && verdict != "refused",
            None => verdict == expected,
        };
        if !is_right {
            let said = String::from_utf8_lossy(&ended.stdout);
            wrong.push(format!("{file} is {expected} ({why}), and not {verdict}: {said}"));
        }
    }
    assert!(wrong.is_empty(), "{}", wrong.join("\n"));
}
