//! The command lines, options and names of 4ed5946, which are listed in text files beside this one.

use std::collections::BTreeSet;
use std::fs;

use serde_json::Value;

use super::stores::{copy, kept};
use crate::support::requirements::is_installed;
use crate::support::{Sandbox, has_virtual_time};

const COMMAND_LINES: &str = include_str!("command_lines.txt");
const NAMES: &str = include_str!("names.txt");
const RUN: &str = "test --no-config --virtual --bin ./keeper.py --store s --seed 1 --rate 20";

/// The lines of a section that are neither empty nor comments.
fn section<'a>(text: &'a str, name: &str) -> impl Iterator<Item = &'a str> {
    let begin = format!("\n[{name}]\n");
    let (_, section) =
        text.split_once(&begin).unwrap_or_else(|| panic!("there is no section {name:?}"));
    let end = section.find("\n[").unwrap_or(section.len());
    section[..end].lines().filter(|line| !line.is_empty() && !line.starts_with('#'))
}

/// The lists of a section of `names.txt`, keyed by the text before the colon.
fn lists(name: &str) -> Vec<(&'static str, Vec<&'static str>)> {
    let mut lists: Vec<(&str, Vec<&str>)> = Vec::new();
    for line in section(NAMES, name) {
        let words = match line.split_once(": ") {
            Some((title, words)) if !line.starts_with(' ') => {
                lists.push((title, Vec::new()));
                words
            }
            _ => line,
        };
        lists.last_mut().unwrap().1.extend(words.split_ascii_whitespace());
    }
    lists
}

/// A folder with the files, a valid run `right` and an invalid one `wrong`. `None` if programs
/// can't run under virtual time.
fn prepared() -> Option<Sandbox> {
    if !has_virtual_time() || !is_installed("python3", "--version") {
        return None;
    }
    let sandbox = Sandbox::new();
    copy(&kept("files"), sandbox.path());
    for (name, arguments) in [("wrong", "echo wrong"), ("right", "echo")] {
        let run = RUN.replace("--store s ", "--store kept ");
        let run = format!("{run} -w echo --node-count 1 --time-limit 0.5 -- {arguments}");
        sandbox.glomers(run).expect_code(i32::from(name == "wrong"));
        copy(
            &fs::canonicalize(sandbox.path().join("kept/latest")).unwrap(),
            &sandbox.path().join(name),
        );
    }
    Some(sandbox)
}

/// Runs the command lines of a section.
fn check_section(name: &str) {
    let Some(sandbox) = prepared() else { return };
    let mut differences = Vec::new();
    for line in section(COMMAND_LINES, name) {
        let (status, command) = line.split_once(' ').unwrap();
        let command = command.replacen("RUN", RUN, 1);
        let ended = sandbox.glomers(&command);
        if ended.code != status.parse().ok() {
            differences.push(format!(
                "expected {status}, is {:?}: glomers {command}\n{}{}",
                ended.code, ended.stdout, ended.stderr
            ));
        }
    }
    assert!(differences.is_empty(), "{}", differences.join("\n"));
}

#[test]
#[ignore = "needs Python"]
fn tests_end_as_before() {
    check_section("test");
}

#[test]
#[ignore = "needs Python"]
fn faults_end_as_before() {
    check_section("faults");
}

#[test]
#[ignore = "needs Python"]
fn workloads_end_as_before() {
    check_section("workloads");
}

#[test]
#[ignore = "needs Python"]
fn many_runs_end_as_before() {
    check_section("many runs");
}

#[test]
#[ignore = "needs Python"]
fn histories_end_as_before() {
    check_section("histories");
}

#[test]
#[ignore = "needs Python"]
fn all_other_commands_end_as_before() {
    check_section("the rest");
}

#[test]
fn no_option_has_left_its_page_of_help() {
    let sandbox = Sandbox::new();
    for (commands, options) in lists("options") {
        for command in commands.split(", ") {
            let help = sandbox.glomers(format!("{command} --help")).stdout;
            let listed: BTreeSet<&str> = help
                .split(|character: char| !character.is_alphanumeric() && character != '-')
                .collect();
            let gone: Vec<&&str> =
                options.iter().filter(|option| !listed.contains(**option)).collect();
            assert!(gone.is_empty(), "glomers {command} --help no longer lists {gone:?}");
        }
    }
}

/// The paths of all values, such as `stats.count`.
fn paths(value: &Value, path: &str, found: &mut BTreeSet<String>) {
    found.insert(path.to_owned());
    for (key, value) in value.as_object().into_iter().flatten() {
        paths(value, &if path.is_empty() { key.clone() } else { format!("{path}.{key}") }, found);
    }
}

#[test]
#[ignore = "needs Python"]
fn what_scripts_read_has_its_names() {
    let Some(sandbox) = prepared() else { return };
    let read = |path: &str| fs::read_to_string(sandbox.path().join(path)).unwrap();
    let glomers = |line: &str| sandbox.glomers(line).stdout;
    for (title, names) in lists("names") {
        let mut found = BTreeSet::new();
        let mut add = |text: &str| paths(&serde_json::from_str(text).unwrap(), "", &mut found);
        match title {
            "results.json" => {
                ["right/results.json", "wrong/results.json"]
                    .iter()
                    .for_each(|path| add(&read(path)));
            }
            "run.json" => add(&read("wrong/run.json")),
            "check --format json" => add(&glomers("check wrong --format json")),
            "store list --format json" => {
                let runs: Vec<Value> =
                    serde_json::from_str(&glomers("store list --store kept --format json"))
                        .unwrap();
                add(&runs[0].to_string());
            }
            "files of a run" => {
                let files = fs::read_dir(sandbox.path().join("wrong")).unwrap();
                found.extend(files.map(|file| file.unwrap().file_name().into_string().unwrap()));
            }
            "a node's environment" => {
                // The program prints its environment and ends, so the run fails.
                glomers("test --no-config -w echo --bin ./environment.sh --node-count 1 --store e");
                let log = read("e/current/node-logs/n0.log");
                found.extend(
                    log.lines().filter_map(|line| line.split('=').next()).map(str::to_owned),
                );
            }
            _ => panic!("{title:?} is read nowhere"),
        }
        let gone: Vec<&&str> = names.iter().filter(|name| !found.contains(**name)).collect();
        assert!(gone.is_empty(), "{title} has lost {gone:?}");
    }
}
