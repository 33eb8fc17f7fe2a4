//! Unmodified Maelstrom nodes in other languages, run as real processes.

use std::path::{Path, PathBuf};

use crate::support::requirements::is_installed;
use crate::support::{Ended, Sandbox, compile_with_libraries, has_virtual_time};

fn node(file: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/nodes").join(file)
}

/// A starter node of `glomers new`.
fn template(file: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("projects").join(file)
}

/// Runs `glomers test` on a node.
fn test(sandbox: &Sandbox, node: &Path, options: &str) -> Ended {
    sandbox.glomers(format!("test --bin {} --recovery-time 1 {options}", node.display()))
}

/// The kind of the main finding of the sandbox's latest run.
fn headline_kind(sandbox: &Sandbox) -> String {
    let run: serde_json::Value = serde_json::from_str(&sandbox.read("run.json")).expect("JSON");
    run["headline"]["kind"].as_str().unwrap_or_default().to_owned()
}

#[test]
#[ignore = "needs Python"]
fn a_python_node_echoes() {
    if !is_installed("python3", "--version") {
        return;
    }
    let sandbox = Sandbox::new();
    let ended = test(
        &sandbox,
        &template("python/echo.py"),
        "-w echo --node-count 2 --time-limit 2 --rate 50",
    );
    ended.expect_code(0).expect_said(&["all of them ok"]);
}

#[test]
#[ignore = "needs Python"]
fn a_python_node_broadcasts_under_partitions() {
    if !is_installed("python3", "--version") {
        return;
    }
    let sandbox = Sandbox::new();
    let options = "-w broadcast --node-count 5 --topology line --time-limit 3 --rate 50 --nemesis \
        partition --nemesis-interval 1 --recovery-time 3";
    test(&sandbox, &node("broadcast.py"), options).expect_code(0).expect_said(&["all of them ok"]);
    let results = sandbox.read("results.edn");
    assert!(results.contains(":lost-count 0"), "{results}");
}

/// Each option of a workload finds a mistake that the workload doesn't find without it.
#[test]
#[ignore = "full: needs Python"]
fn workload_options_expose_additional_bugs() {
    if !is_installed("python3", "--version") {
        return;
    }
    let check = |workload: &str, option: &str, mistake: &str, kind: &str| {
        let sandbox = Sandbox::new();
        let run = |option: &str, mistake: &str| {
            let options = format!(
                "-w {workload} {option} --node-count 1 --concurrency 4 --time-limit 3 --rate 200 \
                 --seed 7 -- {mistake}"
            );
            test(&sandbox, &node("one_node.py"), &options)
        };
        run("", mistake).expect_code(0);
        run(option, "").expect_code(0);
        run(option, mistake).expect_code(1);
        assert_eq!(headline_kind(&sandbox), kind);
    };
    std::thread::scope(|scope| {
        scope.spawn(|| {
            check("g-set", "--repeated-adds 0.3", "keeps-a-list", "duplicated");
        });
        scope.spawn(|| check("broadcast", "--message-values objects", "drops-fields", "lost"));
        scope.spawn(|| check("lin-kv", "--deletes 0.5", "ignores-deletes", "not-linearizable"));
        scope.spawn(|| check("kafka", "--txn", "polls-what-it-sends", "precommitted-read"));
        scope.spawn(|| {
            if has_virtual_time() {
                check("kafka --virtual", "--sub-via subscribe", "begins-at-the-end", "lost-write");
            }
        });
    });
}

#[test]
#[ignore = "needs Python"]
fn a_python_node_finds_its_files_after_a_kill() {
    if !is_installed("python3", "--version") {
        return;
    }
    let sandbox = Sandbox::new();
    sandbox.write("kill.txt", "at 1.5s for 0.5s kill n0");
    let options = "-w g-set --node-count 1 --concurrency 5 --time-limit 3 --rate 50 \
        --nemesis-script kill.txt";
    test(&sandbox, &node("stored_set.py"), options).expect_code(0);
    // This run must not see the previous run's files either.
    let ended =
        test(&sandbox, &node("stored_set.py"), &format!("{options} --nemesis-kill-storage lost"));
    ended.expect_code(1);
    assert_eq!(headline_kind(&sandbox), "lost");
}

/// A node whose counter wraps violates its own assertion. Glomers notices under either clock.
fn assert_own_assertion_is_reported(program: &Path) {
    let broken = "violated one of its assertions: \"the counter grows\" was false at ";
    for options in ["--time-limit 1", "--time-limit 1 --fail-fast --virtual"] {
        if options.contains("--virtual") && !has_virtual_time() {
            continue;
        }
        let sandbox = Sandbox::new();
        let options = format!("-w unique-ids --node-count 1 --rate 100 {options}");
        test(&sandbox, program, &options).expect_code(0).expect_said(&["all of them ok"]);
        let results = sandbox.read("results.edn");
        assert!(results.contains(":not-seen [\"a node gives out a thousand ids\"]"), "{results}");
        test(&sandbox, program, &format!("{options} -- wrap"))
            .expect_code(1)
            .expect_said(&[broken]);
    }
}

#[test]
#[ignore = "needs Python"]
fn the_assertions_of_a_python_node_are_reported() {
    if is_installed("python3", "--version") {
        assert_own_assertion_is_reported(&node("assertions.py"));
    }
}

#[test]
#[ignore = "needs Go"]
fn the_assertions_of_a_go_node_are_reported_with_the_antithesis_sdk() {
    if !is_installed("go", "version") {
        return;
    }
    let sandbox = Sandbox::new();
    let program = sandbox.path().join("assertions");
    if compile_with_libraries(&node("go"), &format!("go build -o {}", program.display())) {
        assert_own_assertion_is_reported(&program);
    }
}

#[test]
#[ignore = "needs Node.js"]
fn a_javascript_node_forwards_requests_to_lin_kv() {
    if !is_installed("node", "--version") {
        return;
    }
    let sandbox = Sandbox::new();
    let options = "-w lin-kv --node-count 2 --concurrency 4n --time-limit 2 --rate 100";
    test(&sandbox, &node("lin_kv_proxy.js"), options).expect_code(0);
    let results = sandbox.read("results.edn");
    assert!(results.contains(":failures []"), "{results}");
}

#[test]
#[ignore = "needs Go"]
fn a_node_in_go_on_the_official_library_counts_over_seq_kv() {
    if !is_installed("go", "version") {
        return;
    }
    let sandbox = Sandbox::new();
    let program = sandbox.path().join("go-counter");
    let build = format!("go build -o {} ./g_counter", program.display());
    if !compile_with_libraries(&template("go"), &build) {
        return;
    }
    let options = "-w g-counter --node-count 3 --time-limit 2 --rate 50";
    test(&sandbox, &program, options).expect_code(0).expect_said(&["all of them ok"]);
}
