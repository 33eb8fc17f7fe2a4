//! Findings and their diagnoses, with real programs: in the terminal, in the groups of a sweep, and
//! on the run page.

#[path = "../../workbench/tests/trails/encodings.rs"]
mod encodings;

use glomers_check::Finding;
use glomers_diagnosis::{EvidenceKind, trail_of_finding};
use glomers_workbench::simulation::records;
use nix::sys::signal::Signal;

use crate::support::requirements::is_installed;
use crate::support::{Ended, Sandbox, eventually, has_virtual_time, program, send};

/// Runs a command with the hostile node.
fn run(sandbox: &Sandbox, command: &str, misdeed: &str) -> Ended {
    let options = "--time-limit 1 --rate 20";
    sandbox
        .glomers(format!("{command} -w echo --bin {} {options} -- {misdeed}", program("hostile")))
}

#[test]
fn the_page_links_node_names_but_not_words_with_the_same_spelling() {
    let sandbox = Sandbox::new();
    run(&sandbox, "test --nodes a", "log-to-stdout").expect_code(1);
    let page = sandbox.read("report.html");
    let link = r##"<a href="#host-a">a</a>"##;
    assert!(page.contains(&format!("Node {link} printed a line that is not a message")), "{page}");
    let verdict = page.split("</section>").next().expect("the verdict is the first section");
    assert!(
        !verdict.contains(&format!("printed {link}")) && !verdict.contains(&format!("not {link}"))
    );
}

#[test]
fn a_headline_and_its_steps_use_the_same_clock() {
    let sandbox = Sandbox::new();
    let said = run(&sandbox, "test --node-count 1", "die-on-request").expect_code(1).stdout.clone();
    let before = |sign: &str| {
        said.match_indices(sign).find_map(|(end, _)| {
            said[..end].split_ascii_whitespace().last().filter(|time| time.contains('.'))
        })
    };
    let times =
        [" s", " s  n0 exited"].map(|sign| before(sign).and_then(|time| time.parse::<f64>().ok()));
    let [Some(headline), Some(step)] = times else { panic!("a time is missing in\n{said}") };
    // The headline has whole milliseconds.
    assert!((headline - step).abs() <= 0.0005 + f64::EPSILON, "{headline} and {step} in\n{said}");
}

#[test]
fn one_failure_is_one_group_whichever_node_it_happens_to() {
    if !has_virtual_time() {
        return;
    }
    let command = "sweep --seeds 0..6 --fixed --fail-fast --nodes a,b,c";
    let sweep = run(&Sandbox::new(), command, "die-on-request");
    sweep.expect_code(1).expect_said(&["6 seeds failed with `node-exited`"]);
}

#[test]
fn the_headline_of_a_run_of_the_first_release_is_explained_too() {
    let sandbox = Sandbox::new();
    run(&sandbox, "test --seed 7 --nodes n1,n2 --expect net.clients.msg-count<1", "wrong-echo")
        .expect_code(1);
    let why = || sandbox.glomers("why store/current").stdout;
    let now = why();
    let mut run: serde_json::Value =
        serde_json::from_str(&sandbox.read("run.json")).expect("it is JSON");
    // The first release had one sentence for the headline, and findings without kinds and pieces.
    let headline =
        run.as_object_mut().and_then(|run| run.remove("headline")).expect("it has a headline");
    run.as_object_mut().and_then(|run| run.remove("format")).expect("the format has a number");
    for finding in run["findings"].as_array_mut().expect("a list") {
        finding
            .as_object_mut()
            .expect("a map")
            .retain(|key, _| key == "sentence" || key == "operations");
    }
    assert!(run["findings"].as_array().is_some_and(|findings| !findings.is_empty()), "{run}");
    sandbox.write("store/current/run.json", run.to_string());
    let operation = headline["operations"][0].as_u64().expect("it names an operation");
    assert!(now.contains(&format!("What happened to operation {operation} ")), "{now}");
    assert_eq!(why(), now);
}

/// A test of the echo workload, for two seconds, on nodes that make a mistake.
fn mistake(sandbox: &Sandbox, name: &str, options: &str) -> Ended {
    let node = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/nodes/slips.py");
    let line = format!("test -v -w echo --bin {node} --time-limit 2 --rate 20 {options} -- {name}");
    sandbox.run(sandbox.command(line).env("HOME", sandbox.path()))
}

#[test]
#[ignore = "needs Python"]
fn the_cause_of_a_mistake_is_named() {
    if !is_installed("python3", "--version") {
        return;
    }
    let mistakes: [(&str, &[&str]); 3] = [
        (
            "dies-beside-a-timer",
            &[
                "No `echo` succeeded",
                "Node n0 logged an error and kept running:",
                "KeyError: 'ehco'",
            ],
        ),
        (
            "asks-a-service-that-is-not-there",
            &["Did you mean seq-kv? The built-in services are lin-kv, lin-tso, lww-kv, seq-kv"],
        ),
        (
            "numbers-its-messages",
            &["expected `src` to be a string, found a number", "a message has the form"],
        ),
    ];
    std::thread::scope(|scope| {
        for (name, words) in mistakes {
            scope.spawn(move || {
                let options = "--node-count 1 --concurrency 5";
                mistake(&Sandbox::new(), name, options).expect_code(1).expect_said(words);
            });
        }
    });
}

#[test]
#[ignore = "needs Python"]
fn equal_violations_are_reported_once() {
    if !is_installed("python3", "--version") {
        return;
    }
    let said = mistake(&Sandbox::new(), "numbers-its-messages", "--node-count 3").stdout;
    assert_eq!(
        said.matches("found a number").count(),
        2,
        "once in the verdict, once in the trail:\n{said}"
    );
    assert!(
        said.contains("The same happened on n") && said.contains("3 nodes violated the protocol"),
        "{said}"
    );
}

#[test]
#[ignore = "needs Python"]
fn the_habits_of_libraries_are_allowed() {
    if !is_installed("python3", "--version") {
        return;
    }
    let sandbox = Sandbox::new();
    let greeting = mistake(&sandbox, "greets-as-the-sdk-does", "--node-count 1");
    greeting.expect_code(0).expect_said(&["all of them ok"]);
    let without_code = mistake(&sandbox, "leaves-out-a-code", "--node-count 1");
    without_code.expect_code(0).expect_said(&["without a `code`", "try again"]);
    assert!(!without_code.stdout.contains("malformed"), "{}", without_code.stdout);
    sandbox.glomers("why store/current").expect_code(0).expect_said(&["without a `code`"]);
}

#[test]
#[ignore = "needs Python"]
fn a_log_of_an_earlier_run_is_named() {
    if !is_installed("python3", "--version") {
        return;
    }
    let sandbox = Sandbox::new();
    let log = sandbox.path().join("echo.log");
    let run = || mistake(&sandbox, "keeps-a-log-at-home", "--node-count 1");
    run().expect_code(0);
    let ended = run();
    // Not every file system records when a file was created.
    if std::fs::metadata(&log).and_then(|log| log.created()).is_ok() {
        ended.expect_code(1).expect_said(&["echo.log, which existed before this run"]);
    }
}

#[test]
fn an_interrupted_run_has_no_verdict() {
    let sandbox = Sandbox::new();
    let options = "--availability total --node-count 5 --latency 200 --time-limit 60 --rate 100";
    let mut command =
        sandbox.command(format!("test -w broadcast --bin {} {options}", program("broadcast")));
    let child = command.spawn().expect("the workbench starts");
    let journal = || std::fs::metadata(sandbox.run_directory().join("run.journal"));
    assert!(
        eventually(|| journal().is_ok_and(|journal| journal.len() > 20_000)),
        "no operation ran"
    );
    send(&child, Signal::SIGINT);
    let ended = sandbox.wait(child);
    ended.expect_code(130).expect_said(&["No verdict. The run was interrupted.", "all of them ok"]);
    let results = sandbox.read("results.edn");
    assert!(!results.contains(":valid? false"), "{results}");
    for command in ["store list", "store show"] {
        let said = sandbox.glomers(command).stdout;
        assert!(said.contains("interrupted") && !said.contains("valid"), "{said}");
    }
    sandbox.glomers("check store/latest").expect_code(2).expect_said(&["The run was interrupted"]);
}

const NODES: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/nodes");
const GOSSIP_OPTIONS: &str = "-w broadcast --node-count 3 --rate 20 --time-limit 3 --recovery-time \
    1 --nemesis partition --nemesis-interval 1";

/// The mistakes of `nearly_right.py`, each with the options of a run that reveals it, and its
/// cause.
const NEARLY_RIGHT: [(&str, &str, Option<EvidenceKind>); 6] = [
    ("gossips-once", GOSSIP_OPTIONS, Some(EvidenceKind::Dropped)),
    ("shared-variable", "-w echo --node-count 1 --concurrency 5 --rate 300 --time-limit 1", None),
    (
        "forgotten-counter",
        "-w unique-ids --node-count 1 --rate 20 --time-limit 12 --nemesis kill --nemesis-delay 1 \
         --nemesis-interval 2",
        Some(EvidenceKind::DuplicateId),
    ),
    (
        "maximum-of-parts",
        "-w pn-counter --node-count 2 --rate 20 --time-limit 2 --recovery-time 2",
        Some(EvidenceKind::MergedByMaximum),
    ),
    (
        "split-cas",
        "-w lin-kv --node-count 2 --concurrency 10 --rate 200 --time-limit 4 --latency 10",
        Some(EvidenceKind::SplitCas),
    ),
    (
        "denied-write",
        "-w lin-kv --node-count 2 --concurrency 2n --rate 50 --time-limit 8 --nemesis loss \
         --nemesis-interval 3",
        Some(EvidenceKind::FailedWriteVisible),
    ),
];

/// The journal and the headline of the latest run, and the kind of the headline's cause.
fn diagnosis(sandbox: &Sandbox) -> (Vec<u8>, Finding, Option<EvidenceKind>) {
    let journal = std::fs::read(sandbox.run_directory().join("run.journal")).expect("it exists");
    let mut run: serde_json::Value = serde_json::from_str(&sandbox.read("run.json")).expect("JSON");
    let headline: Finding = serde_json::from_value(run["headline"].take()).expect("a headline");
    let cause =
        trail_of_finding(|| records(&journal), &headline).and_then(|trail| trail.cause_kind());
    (journal, headline, cause)
}

#[test]
#[ignore = "full: needs Python"]
fn the_cause_is_named_in_any_encoding_and_a_repaired_node_passes() {
    if !is_installed("python3", "--version") || !has_virtual_time() {
        return;
    }
    for (mistake, options, expected) in NEARLY_RIGHT {
        let line =
            format!("test {options} --virtual --seed 1 --bin {NODES}/nearly_right.py -- {mistake}");
        let sandbox = Sandbox::new();
        let report = sandbox.glomers(&line).expect_code(1).stdout.clone();
        let (journal, headline, cause) = diagnosis(&sandbox);
        assert_eq!(cause, expected, "{report}");
        if mistake == "shared-variable" {
            assert!(report.contains("another request"), "the finding names the cause:\n{report}");
        }
        encodings::assert_no_false_claim(&journal, &headline);
        sandbox.glomers(format!("{line} repaired")).expect_code(0);
    }
}

#[test]
#[ignore = "needs Python"]
fn a_replay_confirms_the_cause_for_a_program_whose_messages_are_opaque() {
    if !is_installed("python3", "--version") || !has_virtual_time() {
        return;
    }
    let sandbox = Sandbox::new();
    let program = format!("{NODES}/base64_proxy.py -- {NODES}/nearly_right.py gossips-once");
    let ended =
        sandbox.glomers(format!("test {GOSSIP_OPTIONS} --virtual --seed 1 --bin {program}"));
    assert_eq!(diagnosis(&sandbox).2, None, "only a replay can show it:\n{}", ended.stdout);
    ended.expect_code(1).expect_said(&["In a replay that delivers the dropped `gossip`"]);
}
