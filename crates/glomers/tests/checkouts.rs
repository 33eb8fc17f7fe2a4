//! A run does not depend on the time of its checkout, and replays in another one.

use std::fs::{self, File};
use std::time::{Duration, SystemTime};

use crate::support::requirements::is_installed;
use crate::support::{Ended, Sandbox, compile, has_virtual_time, program};

const TEST: &str = "test --cluster tests/cluster.toml --seed 1 --nemesis none";
const SAME: &str = "The replay was the same run.";
const DIFFERS: &str = "the replay differs from the recorded run";

/// A repository in `ci`, whose test is this script. Its server counts its starts in a volume.
fn project(script: &str) -> Option<Sandbox> {
    let sandbox = has_virtual_time().then(Sandbox::new)?;
    let host = "run = \"sh -c 'echo >>/shared/starts; echo up; exec sleep 99'\"\nready.log = 'up'";
    let test = "run = 'sh -e test.sh'\ndirectory = '..'\nrepeat = false";
    let file = format!("version = 4\nvolumes = ['/shared']\n[host.db]\n{host}\n[test]\n{test}");
    sandbox.write("ci/tests/cluster.toml", file);
    sandbox.write("ci/test.sh", script);
    sandbox.write("ci/.git", "");
    Some(sandbox)
}

fn glomers_in(sandbox: &Sandbox, directory: &str, line: &str) -> Ended {
    sandbox.run(sandbox.command(line).current_dir(sandbox.path().join(directory)))
}

/// Writes a file of `ci`, this many seconds after a time long ago.
fn write_at(sandbox: &Sandbox, name: &str, text: &str, seconds: u64) {
    let time = SystemTime::UNIX_EPOCH + Duration::from_secs(1_500_000_000 + seconds);
    let path = sandbox.write(&format!("ci/{name}"), text);
    File::open(path).and_then(|file| file.set_modified(time)).expect("it is ours");
}

/// The log of a passing test in `ci`.
fn output(sandbox: &Sandbox) -> String {
    glomers_in(sandbox, "ci", TEST).expect_code(0);
    let log = sandbox.path().join("ci/store/latest/node-logs/test.log");
    fs::read_to_string(log).expect("it is stored")
}

#[test]
fn the_times_of_files_do_not_depend_on_the_checkout() {
    let script = "stat -c '%x %y %z' page - <page; date -r page; chmod +x page; stat -c %y page";
    let Some(sandbox) = project(script) else { return };
    write_at(&sandbox, "page", "", 0);
    let first = output(&sandbox);
    assert_eq!(first.matches("2025").count(), 8, "{first}");
    write_at(&sandbox, "page", "", 1000);
    assert_eq!(output(&sandbox), first);
}

#[test]
fn make_rebuilds_only_a_target_that_is_out_of_date() {
    let Some(sandbox) = project("make -s; cat target") else { return };
    sandbox.write("ci/Makefile", "target: source\n\tcp source target\n");
    write_at(&sandbox, "target", "as built\n", 1);
    for (seconds, expected) in [(0, "as built"), (2, "rebuilt")] {
        write_at(&sandbox, "source", "rebuilt\n", seconds);
        assert!(output(&sandbox).contains(expected), "{expected}");
    }
}

#[test]
#[ignore = "needs Python"]
fn bytecode_is_used_until_its_source_is_edited() {
    let sandbox = project("python3 -Sc 'import module'");
    let Some(sandbox) = sandbox.filter(|_| is_installed("python3", "--version")) else { return };
    write_at(&sandbox, "module.py", "print('cached')", 0);
    compile(&sandbox.path().join("ci"), "python3 -Em py_compile module.py");
    // Python itself notices only another time or length.
    for (seconds, expected) in [(0, "cached"), (1, "edited")] {
        write_at(&sandbox, "module.py", "print('edited')", seconds);
        assert!(output(&sandbox).contains(expected), "{expected}");
    }
}

#[test]
fn a_run_of_a_cluster_is_replayed_shrunk_and_kept_in_another_checkout() {
    let script = "sleep 1; test $(wc -l </shared/starts) = 1 || { echo error in $PWD; exit 1; }";
    let Some(sandbox) = project(script) else { return };
    sandbox.write("ci/kill.txt", "at 100ms for 100ms kill db");
    glomers_in(&sandbox, "ci", &format!("{TEST} --nemesis-script kill.txt")).expect_code(1);
    compile(sandbox.path(), "cp -rL ci/store/latest artifact");
    compile(sandbox.path(), "mv ci laptop");
    sandbox.glomers("replay artifact").expect_noted(&["does not exist", "--cluster"]);
    let glomers = |line| glomers_in(&sandbox, "laptop", line);
    glomers("replay ../artifact").expect_code(1).expect_noted(&["the same run, except for texts"]);
    glomers("shrink ../artifact --max-runs 1 --out ../shrunk.txt").expect_code(1);
    glomers("keep ../artifact --max-seeds 0").expect_code(0);

    sandbox.write("laptop/test.sh", "sleep 2");
    let ended = glomers("replay ../artifact");
    ended.expect_code(0).expect_noted(&[DIFFERS, "changed   test.sh\n", "may miss the bug"]);
    compile(sandbox.path(), "mv laptop desktop");
    let ended = glomers_in(&sandbox, "desktop", "replay ../shrunk.txt");
    ended.expect_code(0).expect_noted(&["no stored run to compare"]);
}

#[test]
fn a_copied_store_replays_the_program_of_the_copy() {
    let Some(sandbox) = project(&format!("exec {}", program("echo"))) else { return };
    let script = sandbox.path().join("ci/test.sh");
    let test = "test -w echo --virtual --node-count 1 --time-limit 1 --bin /bin/sh";
    glomers_in(&sandbox, "ci", &format!("{test} -- {}", script.display())).expect_code(0);
    compile(sandbox.path(), "cp -r ci copy");
    sandbox.write("copy/test.sh", format!("sleep 1; exec {}", program("echo")));
    let replay = |run| glomers_in(&sandbox, "copy", &format!("replay {run} --store other"));
    replay("store/latest").expect_noted(&[DIFFERS, "changed   test.sh\n", "/sleep"]);
    replay("../ci/store/latest").expect_noted(&[SAME]);
}
