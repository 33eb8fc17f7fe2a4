//! The command line as a script sees it: exit statuses and stdout.

mod encodings;
mod help;
mod options;
mod output;
mod recorded;
mod signals;
mod stale;

use std::fs;
use std::os::unix::fs::symlink;

use crate::support::{Ended, Sandbox, hostile, program};

/// The command line of a test of the echo node.
fn echo_test(options: &str) -> String {
    format!("test -w echo --node-count 1 --bin {} {options}", program("echo"))
}

/// The commands that a help page lists.
fn subcommands(help: &str) -> Vec<&str> {
    if !help.lines().any(|line| line.starts_with("Usage:") && line.ends_with("<COMMAND>")) {
        return Vec::new();
    }
    let mut names = Vec::new();
    for section in help.split("\n\n").filter(|section| !section.starts_with("Options")) {
        if let Some(others) = section.strip_prefix("Other commands:") {
            names.extend(others.split(',').map(str::trim));
        } else {
            names.extend(section.lines().filter_map(|it| it.strip_prefix("  ")?.split(' ').next()));
        }
    }
    names.retain(|name| !name.is_empty() && *name != "help");
    names
}

fn json(ended: &Ended) -> serde_json::Value {
    serde_json::from_str(&ended.expect_code(0).stdout).expect("JSON")
}

#[test]
fn edn_and_json_are_the_only_output_on_stdout() {
    let sandbox = Sandbox::new();
    let ended = sandbox.glomers(echo_test("--time-limit 1 --format edn"));
    ended.expect_code(0);
    assert_eq!(ended.stdout, sandbox.read("results.edn"));
    assert!(ended.stdout.trim_end().ends_with(":valid? true}"));
    assert_eq!(json(&sandbox.glomers(echo_test("--time-limit 1 --format json")))["valid?"], true);
}

#[test]
fn the_sentence_the_seed_and_the_command_are_printed() {
    let sandbox = Sandbox::new();
    let ended = sandbox.glomers(echo_test("--time-limit 1 --seed 42"));
    ended.expect_code(0).expect_said(&[
        "Everything looks good!",
        "seed",
        "--seed 42",
        "store/echo/",
        "between nodes",
    ]);
}

#[test]
fn two_runs_with_one_seed_send_the_same_requests() {
    let sandbox = Sandbox::new();
    let asked = || {
        sandbox.glomers(echo_test("--time-limit 1 --rate 50 --seed 9")).expect_code(0);
        let history = sandbox.read("history.edn");
        let invocations = history.lines().filter(|line| line.contains(":invoke"));
        invocations
            .map(|line| line.split(":value").nth(1).unwrap_or_default().to_owned())
            .collect::<Vec<_>>()
    };
    let (first, second) = (asked(), asked());
    let both = first.len().min(second.len());
    assert!(both > 10);
    assert_eq!(first[..both], second[..both]);
}

#[test]
fn mistakes_in_the_arguments_exit_with_254_and_say_what_was_meant() {
    let (sandbox, echo) = (Sandbox::new(), program("echo"));
    for (line, hint) in [
        ("test -w echo --bin missing", "does not exist"),
        (&*format!("test -w ecko --bin {echo}"), "echo"),
        (&format!("test -w echo --bin {echo} –-nemesis partition"), "--nemesis"),
        (&format!("test -w echo --bin {echo} --time-limits 3"), "--time-limit"),
        ("test -w echo", "--bin"),
        ("tset", "test"),
    ] {
        sandbox.glomers(line).expect_code(254).expect_noted(&[hint]);
        assert!(!sandbox.store().exists(), "{line} made a store");
    }
}

#[test]
fn a_path_that_does_not_exist_exits_with_254_and_is_named() {
    let (sandbox, echo) = (Sandbox::new(), program("echo"));
    for line in [
        "challenge 1 --bin absent",
        "challenge 1 --nodes absent",
        "check absent",
        "diff -w echo absent absent",
        "doc --workload-file absent",
        "export absent --to shiviz",
        "keep absent",
        "merge absent",
        "replay absent",
        "serve absent.zip",
        "shrink absent",
        "store list --store absent",
        &format!("sweep -w echo --bin {echo} --seeds 0..1 --out absent/seeds.jsonl"),
        &format!("test -w echo --bin {echo} --nemesis-script absent"),
        &format!("test -w echo --bin {echo} --nodes-file absent"),
        &format!("test --bin {echo} --workload-file absent"),
        "why absent",
    ] {
        sandbox.glomers(line).expect_code(254).expect_noted(&["absent"]);
    }
    sandbox.write("directory/file", "");
    for line in ["merge directory", "merge directory/file/seeds.jsonl"] {
        sandbox.glomers(line).expect_code(254).expect_noted(&["directory"]);
    }
}

/// What people type by habit: the line, its exit status, and its output. `…` stands for options
/// that make a run short.
const TYPED: [(&str, i32, &str); 28] = [
    ("test echo ./echo …", 0, " test -w echo --bin ./echo --time-limit"),
    ("test echo --bin ./echo …", 0, " test -w echo --bin ./echo --time-limit"),
    ("run 3a ./broadcast --rate 50 …", 0, " test -w broadcast --node-count 1 --bin ./broadcast"),
    ("test -w echo --bin ./echo --nodes 3 …", 0, " on 3 nodes"),
    ("test -w echo --bin ./echo -n 3 …", 0, " on 3 nodes"),
    (
        "test --rate 50 --nemesis partition,\u{a0}slow --topology line --availability 1/2 -w echo \
         --bin ./echo …",
        0,
        "--topology has no effect with -w echo",
    ),
    ("list", 0, "echo/"),
    ("version", 0, "glomers 0."),
    ("init gossip --language python", 0, "Created gossip"),
    ("explain 3c", 0, "3c: Broadcast under partitions"),
    ("explain broadcast", 0, "\n\ntopology\n\n"),
    ("doc getting-started", 0, "# "),
    ("test ./echo", 254, " test echo ./echo"),
    ("test brodcast ./echo", 254, " test broadcast ./my-node"),
    ("test -w brodcast --bin ./echo", 254, "broadcast"),
    ("test echo ./main.go", 254, "go build -o main main.go"),
    ("test -w Echo --bin ./echo …", 0, "Everything looks good!"),
    ("test echo --bin sh main.go", 254, "--bin \"$(command -v sh)\" -- /"),
    ("test echo ./Echo.class", 254, "--bin \"$(command -v java)\" -- -cp /"),
    ("test echo --bin ./python3 … -- node.py", 0, "Everything looks good!"),
    ("test echo ./windows.sh …", 254, "sed -i"),
    ("store list --store none", 254, "Run a test first"),
    ("serve --store none", 254, "--store"),
    ("challenge 3a project/main.go", 254, "\n  (cd project && go build -o node .)\n"),
    ("challenge 3a project", 254, "Then pass project/node instead"),
    ("explain 3", 254, "3a, 3b, 3c, 3d, 3e"),
    ("test -w echo --bin ./echo -n 0", 254, "from 1 to 1000 nodes"),
    ("challenge 1 --bin ./echo --rate 5", 254, " test NUMBER ./my-node --rate"),
];

#[test]
fn habitual_command_lines_work_or_suggest_the_right_one() {
    let sandbox = Sandbox::new();
    for node in ["echo", "broadcast"] {
        symlink(program(node), sandbox.path().join(node)).expect("writable");
    }
    symlink(program("echo"), sandbox.path().join("python3")).expect("writable");
    for (name, text) in [("main.go", "package main\n"), ("Echo.class", ""), ("node.py", "")] {
        sandbox.write(name, text);
    }
    sandbox.write("project/go.mod", "");
    sandbox.write("project/main.go", "");
    sandbox.write_program("windows.sh", "#!/usr/bin/env sh\r\n");
    for (line, code, said) in TYPED {
        let line = line.replace('…', "--time-limit 0.2 --recovery-time 0 --seed 1");
        // A non-breaking space is part of a word.
        let words = line.split(' ').map(|word| word.replace('\u{a0}', " "));
        let ended = sandbox.run(sandbox.command("").args(words));
        let all = format!("{}{}", ended.stdout, ended.stderr);
        assert!(
            ended.code == Some(code) && all.contains(said),
            "glomers {line}\nended with {:?}:\n{all}",
            ended.code
        );
    }
}

#[test]
fn several_runs_end_in_a_summary_and_a_junit_report() {
    let sandbox = Sandbox::new();
    let ended = sandbox.glomers(echo_test("--time-limit 0.5 --rate 20 --test-count 2 --seed 5"));
    ended.expect_code(0).expect_said(&["2 runs: 2 valid, 0 invalid, 0 unknown"]);

    let mut command = sandbox.command(hostile("wrong-echo", "--test-count 2 --format junit"));
    let summary = sandbox.path().join("summary.md");
    let ended =
        sandbox.run(command.env("GITHUB_ACTIONS", "true").env("GITHUB_STEP_SUMMARY", &summary));
    let said =
        ["2 runs: 0 valid, 2 invalid", "seed 8: invalid", "\n::error title=echo%2C seed 8::"];
    ended.expect_code(1).expect_noted(&said);
    let xml = &ended.stdout;
    assert!(xml.starts_with("<?xml") && xml.trim_end().ends_with("</testsuites>"), "{xml}");
    ended.expect_said(&["tests=\"2\"", "failures=\"2\"", "echo, seed 8"]);
    let summary = fs::read_to_string(summary).expect("the summary is there");
    assert!(
        summary.matches("❌ **invalid**").count() == 2 && summary.contains("--seed 8"),
        "{summary}"
    );
}

#[test]
fn an_invalid_run_suggests_commands_that_work() {
    let sandbox = Sandbox::new();
    let quiet = sandbox.glomers(hostile("wrong-echo", "--quiet"));
    quiet.expect_code(1).expect_said(&["Analysis invalid!"]);
    assert_eq!((quiet.stdout.lines().count(), &*quiet.stderr), (1, ""), "only the verdict");
    let ended = sandbox.glomers(hostile("wrong-echo", ""));
    ended.expect_code(1).expect_said(&["client 0 → n0", "report.html"]);
    let commands =
        ended.stdout.lines().filter_map(|line| line.strip_prefix("  ")?.split_once("  glomers "));
    let commands: Vec<&str> = commands.map(|(_, words)| words).collect();
    assert!(!commands.is_empty(), "{}", ended.stdout);
    for command in commands {
        let ended = sandbox.glomers(command);
        assert!(matches!(ended.code, Some(0..=2)), "{command}: {}", ended.stderr);
    }
}

#[test]
fn a_dead_node_ends_a_compatible_run_with_255_and_a_fast_one_at_once() {
    let sandbox = Sandbox::new();
    sandbox.glomers(hostile("die-on-request", "--compat")).expect_code(255);
    let ended = sandbox.glomers(hostile("wrong-echo", "--fail-fast --time-limit 60"));
    ended.expect_code(1).expect_noted(&["A violation was found"]);
}

#[test]
fn a_configuration_gives_options_and_limits_the_store() {
    let sandbox = Sandbox::new();
    let config = format!(
        "[profile.default.test]\nworkload = 'echo'\nbin = {:?}\nnode-count = 1\ntime-limit = 0.2\n\
         [profile.ci.test]\ntest-count = 2\n[store]\nmax-runs = 1\n",
        program("echo")
    );
    sandbox.write("glomers.toml", config);
    let ended = sandbox.glomers("test --profile ci");
    ended
        .expect_code(0)
        .expect_said(&["2 runs: 2 valid", "--no-config"])
        .expect_noted(&["Using options from glomers.toml, profile ci"]);
    let count =
        || json(&sandbox.glomers("store list --format json")).as_array().expect("a list").len();
    assert_eq!(count(), 2, "the runs of this command stay");
    sandbox.glomers("test").expect_noted(&["Deleted 2 old runs"]);
    assert_eq!(count(), 1);

    sandbox.glomers("store show").expect_code(0).expect_said(&["valid: ", "seed", "again"]);
    // Without limits of its own it takes those of the file.
    sandbox.glomers("store prune").expect_code(0);
    let dry = sandbox.glomers("store prune --max-runs 0 --dry-run");
    dry.expect_code(0).expect_said(&["1 run would be deleted"]);
    assert_eq!(count(), 1);
    sandbox.glomers("store prune --max-age 0h").expect_code(0);
    assert_eq!(count(), 0);
    assert!(fs::read_link(sandbox.store().join("latest")).is_err(), "latest leads nowhere");
}

#[test]
fn a_truncated_history_has_a_note_and_is_checked_from_the_journal() {
    let sandbox = Sandbox::new();
    sandbox.glomers(echo_test("--time-limit 1 --rate 100 --history-limit 20")).expect_code(0);
    for file in ["history.edn", "history.txt"] {
        let history = sandbox.read(file);
        assert_eq!(history.lines().count(), 21, "{file}");
        assert!(history.lines().last().expect("lines").contains("--history-limit"), "{file}");
    }
    let results = json(&sandbox.glomers("check store/current --format json"));
    let count = |results: &serde_json::Value| results["stats"]["count"].as_u64();
    let in_run: serde_json::Value =
        serde_json::from_str(&sandbox.read("results.json")).expect("JSON");
    assert!(count(&in_run) > Some(20), "{in_run}");
    assert_eq!(count(&results), count(&in_run), "{results}");
}
