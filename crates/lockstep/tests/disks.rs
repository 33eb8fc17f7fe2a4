//! After a power loss, a program's files contain what it synced, with any of the sync calls.

use std::fs;
use std::path::Path;

use glomers_lockstep::{Output, Process};

use crate::support::{behavior, within_limit};

/// Lets the program write its files, then simulates a power loss. Returns its output and its files.
fn run(keeps_synced: bool, may_tear: bool) -> (String, Vec<String>) {
    let scratch = tempfile::tempdir().expect("a temporary directory");
    let directory = scratch.path().join("files");
    fs::create_dir(&directory).expect("a new directory");
    let mut program = behavior("syncs").directory(&directory);
    if keeps_synced {
        program = program.keep_synced(scratch.path().join("synced"));
    }
    let mut process = Process::start(&program).expect("it starts");
    let mut output = Output::default();
    process.step(0, b"", &mut output).expect("the program becomes idle");
    process.lose_power(may_tear).expect("its files can be written");
    assert!(process.exit_status().is_some() && process.notices().is_empty());
    (String::from_utf8(output.stdout).expect("text"), files(&directory))
}

fn files(directory: &Path) -> Vec<String> {
    let read = |entry: fs::DirEntry| {
        format!(
            "{}: {}",
            entry.file_name().display(),
            fs::read_to_string(entry.path()).expect("a text file")
        )
    };
    let entries = fs::read_dir(directory).expect("a directory");
    let mut files: Vec<String> = entries.map(|entry| read(entry.expect("an entry"))).collect();
    files.sort();
    files
}

#[test]
fn synced_data_survives() {
    within_limit(|| {
        let (said, files) = run(true, false);
        assert_eq!(said, "0 -1 -1 -1\n");
        let expected = [
            "dsync: kept kept",
            "fdatasync: kept",
            "fsync: kept",
            "msync: kept",
            "nothing: ",
            "renamed: kept",
        ];
        assert_eq!(files, expected);
    });
}

#[test]
fn torn_writes_are_deterministic() {
    within_limit(|| {
        let (_, files) = run(true, true);
        assert!(files.contains(&"dsync: kept kept".to_owned()), "{files:?}");
        assert!(
            files.iter().all(|file| !file.contains("msync") || file.starts_with("msync: kept")),
            "{files:?}"
        );
        assert_eq!(run(true, true).1, files);
    });
}

#[test]
fn without_copies_all_data_survives() {
    within_limit(|| {
        let (said, files) = run(false, false);
        assert_eq!(said, "0 -1 -1 -1\n");
        let expected = [
            "dsync: kept kept",
            "fdatasync: kept lost",
            "msync: kept lost",
            "nothing: kept lost",
            "renamed: kept",
        ];
        assert_eq!(files, expected);
    });
}
