//! Custom workloads, defined in a file and in Rust, against correct and broken Go nodes.

use std::fs;
use std::path::{Path, PathBuf};

use crate::support::requirements::is_installed;
use crate::support::{Ended, Sandbox, build, compile, has_virtual_time, workbench_program};

/// A file that the book lists.
fn listing(file: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("../../docs/src/own-workloads").join(file)
}

/// The program of an example of this package.
fn example(name: &str) -> PathBuf {
    // Cargo builds it with all tests, but not with one test program alone.
    build(&["--example", name]);
    workbench_program().with_file_name("examples").join(name)
}

/// Builds one of the book's nodes; `None` if Go is not installed.
fn node(sandbox: &Sandbox, name: &str) -> Option<String> {
    if !is_installed("go", "version") {
        return None;
    }
    let source = listing(&format!("{name}.go"));
    compile(sandbox.path(), &format!("go build -o {name} {}", source.display()));
    Some(format!("./{name}"))
}

/// A command line of the workbench with another program.
fn run(sandbox: &Sandbox, workbench: &Path, line: &str) -> Ended {
    sandbox.run(&mut sandbox.workbench(workbench, line))
}

/// The command of this name that a run suggests, with its arguments.
fn proposed(ended: &Ended, command: &str) -> String {
    // Commands are indented; sentences are not.
    let mut commands = ended.stdout.lines().filter(|line| line.starts_with("  "));
    let words = commands.find_map(|line| Some(line.split_once(&format!("glomers {command} "))?.1));
    format!("{command} {}", words.unwrap_or_else(|| panic!("no {command} in\n{}", ended.stdout)))
}

#[test]
#[ignore = "needs Go"]
fn a_workload_file_runs_in_real_time_and_is_stored_with_its_run() {
    let sandbox = Sandbox::new();
    let Some(queue) = node(&sandbox, "queue") else { return };
    let file = sandbox.path().join("queue.toml");
    fs::copy(listing("queue.toml"), &file).expect("writable");
    let test = format!(
        "test --workload-file queue.toml --bin {queue} --node-count 1 --concurrency 4 --rate 100 \
         --time-limit 2"
    );
    sandbox.glomers(&test).expect_code(0).expect_said(&["queue operations on 1 node"]);
    sandbox.glomers(format!("{test} -- -capacity 2")).expect_code(1);
    // The run does not need the file any longer.
    fs::remove_file(&file).expect("it is ours");
    assert_eq!(
        sandbox.read("workload.toml"),
        fs::read_to_string(listing("queue.toml")).expect("readable")
    );
    sandbox.glomers("check store/current").expect_code(1).expect_said(&["queue (queue)"]);
}

#[test]
#[ignore = "needs Go"]
fn a_lost_job_is_found_shrunk_and_replayed() {
    if !has_virtual_time() {
        return;
    }
    let sandbox = Sandbox::new();
    let Some(queue) = node(&sandbox, "queue") else { return };
    let file = listing("queue.toml").display().to_string();
    let options =
        format!("--workload-file {file} --bin {queue} --node-count 1 --rate 20 --time-limit 5");
    sandbox.glomers(format!("sweep {options} --fixed --seeds 0..2")).expect_code(0);
    let sweep = sandbox.glomers(format!("sweep {options} --fixed --seeds 0..2 -- -capacity 2"));
    let shrink = sandbox.glomers(proposed(sweep.expect_code(1), "shrink"));
    sandbox.glomers(proposed(shrink.expect_code(1), "replay")).expect_code(1);
}

#[test]
fn errors_in_a_workload_file_are_reported_before_the_run() {
    let sandbox = Sandbox::new();
    let text = fs::read_to_string(listing("queue.toml")).expect("readable");
    sandbox.write("queue.toml", text.replace("\"queue\"", "\"queu\"").replace("request", "reqest"));
    sandbox
        .glomers("test --workload-file queue.toml --bin /usr/bin/true")
        .expect_code(254)
        .expect_noted(&[
            "queue.toml, line 3, column 11: there is no checker \"queu\". Did you mean `queue`?",
            "glomers doc workload-file",
        ]);
    assert!(!sandbox.store().exists());
}

#[test]
#[ignore = "needs Go"]
fn a_program_with_a_workload_in_rust_has_the_whole_command_line() {
    if !has_virtual_time() {
        return;
    }
    let sandbox = Sandbox::new();
    let Some(lock) = node(&sandbox, "lock") else { return };
    let workbench = example("lock");
    run(&sandbox, &workbench, "test --help").expect_code(0).expect_said(&["--lock-count"]);
    run(&sandbox, &workbench, "doc protocol")
        .expect_code(0)
        .expect_said(&["### lock\n", "\"type\": \"acquire\", \"lock\": an integer"]);
    let test = format!(
        "test -w lock --bin {lock} --node-count 1 --concurrency 4 --rate 50 --time-limit 2"
    );
    run(&sandbox, &workbench, &test).expect_code(0).expect_said(&["lock operations on 1 node"]);
    run(&sandbox, &workbench, &format!("{test} --virtual --seed 1 --lock-count 1 -- -lease 20ms"))
        .expect_code(1);
    let checked = run(&sandbox, &workbench, "check store/current");
    checked.expect_code(1).expect_said(&["lock (mutex of each key)"]);
    let shrink = run(&sandbox, &workbench, "shrink store/current");
    shrink.expect_code(1).expect_said(&["lock replay "]);
    // Another program does not know the workload, and says so.
    let unknown = sandbox.glomers("replay store/current");
    unknown.expect_code(254).expect_noted(&["workload \"lock\""]);
}
