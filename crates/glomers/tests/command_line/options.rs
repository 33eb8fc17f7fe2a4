//! Two rules for the whole command line: every option in a command's help has an effect, and every
//! machine-readable `--format` prints nothing but a document that parses. `options.txt` has the
//! examples.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::Path;
use std::process::Command;
use std::sync::LazyLock;
use std::time::Duration;

use glomers_store::run_directory::manifest::{RunClock, RunFile};
use regex::Regex;

use crate::support::server::Server;
use crate::support::{Ended, Sandbox, has_virtual_time, program, workbench_program};

const EXAMPLES: &str = include_str!("options.txt");

/// What a row of the examples expects of its option.
enum Effect {
    Results,
    Stderr(&'static str),
    TestedIn(&'static str),
}

struct Example {
    /// The command line, with `{}` in place of the option.
    line: String,
    option: &'static str,
    effect: Effect,
    /// Whether every command with this option runs the example, or only `test`.
    is_for_all: bool,
}

impl Example {
    fn name(&self) -> &'static str {
        self.option.split(' ').next().expect("a row begins with an option")
    }
}

/// The rows of a section. `to_line` turns the text after `>` into a command line.
fn section(name: &str, to_line: impl Fn(&str) -> String) -> Vec<Example> {
    let title = format!("[{name}]");
    let rows = EXAMPLES.lines().skip_while(|row| *row != title).skip(1);
    let (mut line, mut examples) = (String::new(), Vec::new());
    for row in rows.take_while(|row| !row.is_empty()) {
        if let Some(text) = row.strip_prefix("> ") {
            line = to_line(text);
            continue;
        }
        let (is_for_all, row) =
            row.strip_prefix("* ").map_or((name != "plan", row), |row| (true, row));
        let (context, row) = row.split_once(" | ").unwrap_or(("", row));
        let (option, effect) = match (row.split_once(" => "), row.split_once(" in ")) {
            (Some((option, text)), _) => (option, Effect::Stderr(text)),
            (None, Some((option, file))) => (option, Effect::TestedIn(file)),
            (None, None) => (row, Effect::Results),
        };
        examples.push(Example {
            line: line.replace("{}", &format!("{context} {{}}")),
            option,
            effect,
            is_for_all,
        });
    }
    examples
}

/// The examples of the plan's options for a command, or none if it has no plan.
fn plan_examples(command: &str) -> Vec<Example> {
    let start = match command {
        "test" => "test --bin PROGRAM --virtual --seed 1",
        // The limit makes the seed fail, so that its run is stored.
        "sweep" => "sweep --bin PROGRAM --seeds 1..2 --fixed --expect stats.count>999",
        "diff" => "diff PROGRAM PROGRAM --seeds 1..2 --format json",
        _ => return Vec::new(),
    };
    let mut examples = section("plan", |text| {
        let (node, options) = text.split_once(' ').unwrap_or((text, ""));
        let (workload, program, arguments) = match node {
            "wrong-echo" | "unknown-destination" => ("echo", "HOSTILE", node.to_owned()),
            _ => (node, "GLOMERS", format!("node {node}")),
        };
        let start = start.replace("PROGRAM", program);
        let options = format!("--time-limit 0.5 --rate 50 --recovery-time 2 {options}");
        format!("{start} -w {workload} {options} {{}} -- {arguments}")
    });
    examples.retain(|example| command != "diff" || example.name() != "--bin");
    for example in examples.iter_mut().filter(|example| example.name() == "--workload-file") {
        example.line = example.line.replace("-w echo", "");
    }
    examples
}

fn examples(command: &str) -> Vec<Example> {
    section(command, str::to_owned).into_iter().chain(plan_examples(command)).collect()
}

/// The entries of a list in a help page.
fn listed(help: &str, pattern: &str) -> BTreeSet<String> {
    let pattern = Regex::new(pattern).expect("it is a pattern");
    pattern.captures_iter(help).map(|found| found[1].to_owned()).collect()
}

/// The help page of every command that has no subcommands.
fn help_pages(sandbox: &Sandbox, command: &str) -> BTreeMap<String, String> {
    let help = sandbox.glomers(format!("{command} --help")).stdout;
    let inner = super::subcommands(&help);
    if inner.is_empty() {
        return BTreeMap::from([(command.to_owned(), help)]);
    }
    inner.iter().flat_map(|name| help_pages(sandbox, format!("{command} {name}").trim())).collect()
}

#[test]
fn every_option_in_a_help_page_has_an_example() {
    let sandbox = Sandbox::new();
    let mut pages = help_pages(&sandbox, "");
    pages.extend(help_pages(&sandbox, "playground"));
    assert!(pages.len() > 20, "only {} commands were found", pages.len());
    for (command, help) in pages {
        let mut offered = BTreeSet::new();
        for section in help.split("\n\n") {
            match section.split_once("):\n").filter(|_| section.starts_with("Options of ")) {
                Some((_, names)) => offered.extend(listed(names, "(--[a-z-]+)")),
                None if section.starts_with("Accepted for compatibility") => {}
                None => offered.extend(listed(section, r"(?m)^ {2,6}(?:-\w, )?(--[a-z-]+)")),
            }
        }
        assert!(offered.remove("--help"), "no option was found in:\n{help}");
        let examples = examples(&command);
        let covered = examples.iter().map(|example| example.name().to_owned()).collect();
        assert_eq!(offered, covered, "the help of `glomers {command}`, and options.txt");
        assert!(examples.is_empty() || TESTED.contains(&command.as_str()), "{command} is not run");
    }
}

/// The files that the examples use.
fn fixture() -> Sandbox {
    let sandbox = Sandbox::new();
    for (name, text) in [
        ("nodes.txt", "a\nb\n"),
        ("faults.txt", "at 0s for 400ms cut n1 from n2, n3, n4, n5\n"),
        ("queue.toml", include_str!("../released/files/queue.toml")),
        ("echo.toml", include_str!("options/echo.toml")),
        ("register.jsonl", include_str!("../released/files/register.json")),
        ("late.jsonl", include_str!("../histories/at-end-milliseconds.jsonl")),
        ("set.edn", include_str!("options/set.edn")),
        ("skew.edn", include_str!("../histories/rw-skew-serializable.edn")),
        ("stale.edn", include_str!("../histories/rw-session.edn")),
        ("spans.json", include_str!("options/spans.json")),
        ("empty/.keep", ""),
    ] {
        sandbox.write(name, text);
    }
    sandbox.write_program(
        "nodes/echo",
        &format!("#!/bin/sh\nexec {} wrong-echo\n", program("hostile")),
    );
    for (name, kind) in
        [("right", "none"), ("stray", "unknown-destination"), ("wrong", "wrong-echo")]
    {
        let options = "--virtual --node-count 1 --time-limit 0.2 --rate 20 --seed 1 --store runs";
        glomers(&sandbox, &format!("test echo HOSTILE {options} -- {kind}"));
        copy(&sandbox.path().join("runs/latest/."), &sandbox.path().join(name));
        if name == "right" {
            copy(&sandbox.path().join("runs"), &sandbox.path().join("first"));
        }
    }
    glomers(&sandbox, "sweep echo ECHO --fixed -n 1 --time-limit 0.2 --seed 0 --out shard.jsonl");
    sandbox.write("glomers.toml", include_str!("options/glomers.toml"));
    sandbox
}

fn copy(from: &Path, to: &Path) {
    let status = Command::new("cp").arg("-RP").args([from, to]).status().expect("cp starts");
    assert!(status.success());
}

fn glomers(sandbox: &Sandbox, line: &str) -> Ended {
    let line = line.replace("GLOMERS", &workbench_program().display().to_string());
    sandbox.glomers(line.replace("HOSTILE", &program("hostile")).replace("ECHO", &program("echo")))
}

/// What a command did, without what differs between equal commands, and without its own command
/// line, which it prints and stores.
#[derive(Debug, PartialEq)]
struct Observation {
    status: Option<i32>,
    stdout: String,
    files: BTreeSet<(String, String)>,
}

fn observe(fixture: &Sandbox, line: &str) -> (Observation, String) {
    let sandbox = Sandbox::new();
    copy(&fixture.path().join("."), sandbox.path());
    let ended = glomers(&sandbox, line);
    let Ended { code, stdout, stderr } = &ended;
    assert!(matches!(code, Some(0..=2)), "glomers {line}\nended with {code:?}:\n{stdout}{stderr}");
    static VARYING: LazyLock<Regex> = LazyLock::new(|| {
        let lines = r"(?m)^.*(glomers (test|sweep) |virtual in | (in|about) [0-9.]+ s).*$";
        Regex::new(&format!("[0-9]{{8}}T[0-9.]+Z|{lines}")).expect("it is a pattern")
    });
    let own = sandbox.path().display().to_string();
    let clean = |text: &str| VARYING.replace_all(&text.replace(&own, ""), "").into_owned();
    let mut files = BTreeSet::new();
    let mut directories = vec![sandbox.path().to_owned()];
    while let Some(directory) = directories.pop() {
        for entry in fs::read_dir(directory).expect("readable").flatten() {
            let (path, name) = (entry.path(), entry.file_name().to_string_lossy().into_owned());
            let is_compared = matches!(name.as_str(), "history.edn" | "Cargo.toml" | "main.rs");
            let text = is_compared.then(|| fs::read_to_string(&path).expect("it is text"));
            files.insert((clean(&path.display().to_string()), text.unwrap_or_default()));
            directories.extend(entry.file_type().is_ok_and(|kind| kind.is_dir()).then_some(path));
        }
    }
    (Observation { status: ended.code, stdout: clean(stdout), files }, ended.stderr)
}

fn assert_options_have_effects(fixture: &Sandbox, command: &str) {
    let mut without: BTreeMap<String, (Observation, String)> = BTreeMap::new();
    let mut idle = Vec::new();
    for example in examples(command).into_iter().filter(|it| it.is_for_all || command == "test") {
        if let Effect::TestedIn(file) = example.effect {
            let path = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests").join(file);
            let tests = fs::read_to_string(path).expect("the file exists");
            assert!(tests.contains(example.option), "{file}: {}", example.option);
            continue;
        }
        let is_first = without.is_empty();
        let (before, stderr_before) = without.entry(example.line.clone()).or_insert_with(|| {
            let line = example.line.replace("{}", "");
            let observed = observe(fixture, &line);
            // Otherwise any option would seem to have an effect.
            if is_first {
                assert_eq!(observed.0, observe(fixture, &line).0, "glomers {line}");
            }
            observed
        });
        let line = example.line.replace("{}", example.option);
        let (after, stderr) = observe(fixture, &line);
        let has_effect = match example.effect {
            Effect::Stderr(text) => stderr.contains(text) != stderr_before.contains(text),
            _ => after != *before,
        };
        idle.extend((!has_effect).then_some(format!("{}, in: glomers {line}", example.option)));
    }
    assert!(idle.is_empty(), "these options had no effect:\n{}", idle.join("\n"));
}

macro_rules! commands {
    ($($(#[$attribute:meta])* $test:ident: $($command:literal),+;)*) => {
        const TESTED: &[&str] = &[$($($command),+),*];
        $(#[test]
        $(#[$attribute])*
        fn $test() {
            if has_virtual_time() {
                let fixture = fixture();
                $(assert_options_have_effects(&fixture, $command);)+
            }
        })*
    };
}

commands! {
    #[ignore = "takes long"]
    every_option_of_test_has_an_effect: "test";
    #[ignore = "takes long"]
    every_option_of_a_search_has_an_effect: "sweep", "merge", "diff", "shrink", "replay",
        "keep", "accept";
    every_option_of_the_course_has_an_effect: "challenge", "demo", "new", "init", "doc";
    every_option_of_a_reader_has_an_effect: "check", "why", "export", "serve", "playground",
        "logs", "store list", "store show", "store prune";
}

#[test]
fn the_options_of_servers_have_an_effect() {
    let sandbox = Sandbox::new();
    sandbox.write("other/echo/20260101T000000.000Z/run.json", r#"{"plan":{"workload":"echo"}}"#);
    let copied = sandbox.path().join("glomers");
    if fs::hard_link(workbench_program(), &copied).is_err() {
        copy(workbench_program(), &copied);
    }

    // A playground is looked for beside the program, and only offered if there is one.
    let help = || sandbox.run(&mut sandbox.workbench(&copied, "--help")).stdout;
    assert!(!help().contains("playground"));
    sandbox.write("playground/cell.html", "");
    sandbox.write("playground/index.html", "20260101T000000.000Z");
    assert!(help().contains("playground"));

    for command in ["serve --store other", "playground"] {
        let line = format!("{command} --port 0 --host 127.0.0.2 --allow-host lab.test");
        let server = Server::of(sandbox.workbench(&copied, line));
        let (host, port) = server.address.split_once(':').expect("an address has a port");
        assert!(host == "127.0.0.2" && port != "8080", "{}", server.address);
        let get = |host| server.send(&format!("GET / HTTP/1.0\r\nhost: {host}\r\n\r\n"));
        assert!(get("other.test").0.contains(" 421 "));
        let (head, body) = get("lab.test");
        assert!(String::from_utf8_lossy(&body).contains("20260101T000000.000Z"), "{head}");
    }
}

#[test]
fn the_options_of_the_demonstration_have_an_effect() {
    let sandbox = Sandbox::new();
    sandbox.glomers("demo --nodes missing").expect_code(254).expect_noted(&["missing/echo"]);
    if !has_virtual_time() {
        return;
    }
    let demo = "demo --virtual --time-limit 0.05 --seed 7 --store other --format json";
    let verbose = sandbox.glomers(format!("{demo} --verbose"));
    verbose.expect_said(&[r#""valid?""#]).expect_noted(&[":invoke", "test -w echo"]);
    let run = RunFile::read(&sandbox.path().join("other/latest")).expect("it is stored");
    let limit = Duration::from_millis(50);
    assert_eq!((run.clock, run.plan.seed, run.plan.time_limit), (RunClock::Virtual, 7, limit));
    let of_maelstrom = "--node-count 2 --rate 7 --latency 3 --log-stderr --nemesis partition";
    let overridden = sandbox.glomers(format!("{demo} {of_maelstrom}"));
    overridden.expect_noted(&["\nn1: ", "warning: --nemesis "]);
    let plan = RunFile::read(&sandbox.path().join("other/latest")).expect("it is stored").plan;
    assert_eq!((plan.nodes.len(), plan.rate_hz, plan.latency.mean_ms), (2, 7.0, 3.0));
    let quiet = sandbox.glomers(format!("{demo} --quiet")).stderr;
    assert!(!quiet.contains(":invoke") && !quiet.contains("test -w echo"), "{quiet}");
}

#[test]
fn the_cpu_limit_ends_an_endless_loop() {
    if !has_virtual_time() {
        return;
    }
    let sandbox = Sandbox::new();
    sandbox.write_program("spin", "#!/bin/sh\nwhile :; do :; done\n");
    for command in ["test echo ./spin -n 1", "challenge 1 ./spin"] {
        let ended =
            sandbox.glomers(format!("{command} --virtual --cpu-limit 0.1 --message-limit 7"));
        ended.expect_code(1).expect_said(&["CPU"]);
        let plan = RunFile::read(&sandbox.run_directory()).expect("it is stored").plan;
        assert_eq!(
            (plan.cpu_limit, plan.message_limit),
            (Some(Duration::from_millis(100)), Some(7))
        );
    }
}

#[test]
fn a_comparison_does_not_depend_on_the_number_of_jobs() {
    if !has_virtual_time() {
        return;
    }
    let sandbox = Sandbox::new();
    let [one, three] = ["--jobs 1", "--jobs 3"].map(|jobs| {
        let options = "-n 1 --time-limit 0.2 --rate 20 --seeds 0..3 --format json";
        let ended =
            glomers(&sandbox, &format!("diff echo ECHO HOSTILE {options} {jobs} -- wrong-echo"));
        ended.expect_code(1);
        ended.stdout
    });
    assert_eq!(one, three);
}

/// Command lines for each command with `--format`, chosen so that it has the most to say.
const FORMATTED: [(&str, &str); 17] = [
    ("merge", "shard.jsonl {}"),
    ("test", "echo HOSTILE --virtual -n 1 --time-limit 0.5 --check-determinism -v {} -- none"),
    ("test", "echo HOSTILE --virtual -n 1 --time-limit 0.5 --test-count 2 {} -- terminal-escape"),
    ("sweep", "echo HOSTILE -n 1 --time-limit 0.2 --seeds 0..2 {} -- none"),
    ("sweep", "echo HOSTILE -n 1 --time-limit 0.2 --seeds 0..2 {} -- terminal-escape"),
    ("sweep", "echo HOSTILE -n 1 --time-limit 0.2 --seeds 0..2 --out $ {} -- wrong-echo"),
    ("sweep", "echo HOSTILE -n 1 --time-limit 0.1 --rate 20 --exhaustive 2 {} -- wrong-echo"),
    ("diff", "echo ECHO HOSTILE -n 1 --time-limit 0.2 --seeds 0..1 {} -- wrong-echo"),
    ("check", "right wrong nodes.txt {}"),
    ("challenge", "{}"),
    ("challenge", "3c --explain {}"),
    ("challenge", "3c --hint {}"),
    ("challenge", "1 HOSTILE --virtual --time-limit 1 {} -- wrong-echo"),
    ("demo", "--virtual --time-limit 0.05 {}"),
    ("store list", "--store runs {}"),
    ("store show", "--store runs {}"),
    ("store prune", "--store runs --max-runs 1 --dry-run {}"),
];

#[test]
#[ignore = "takes long"]
fn every_format_for_programs_parses() {
    if !has_virtual_time() {
        return;
    }
    let sandbox = fixture();
    for (command, help) in help_pages(&sandbox, "") {
        let Some((_, below)) = help.split_once("--format <FORMAT>") else { continue };
        let values = below.split("[default: human]").next().unwrap_or_default();
        let mut formats = listed(values, r"(?m)^ +- (\w+):");
        assert!(formats.remove("human") && !formats.is_empty(), "{command}: {values}");
        let lines: Vec<_> = FORMATTED.iter().filter(|(name, _)| *name == command).collect();
        assert!(!lines.is_empty(), "`glomers {command}` has no example");
        for (format, (_, line)) in
            formats.iter().flat_map(|it| lines.iter().map(move |line| (it, line)))
        {
            let line = format!("{command} {}", line.replace("{}", &format!("--format {format}")));
            let Ended { stdout, stderr, .. } = glomers(&sandbox, &line.replace('$', format));
            // Several runs print one JSON or EDN document each.
            let documents = match format.as_str() {
                "json" => serde_json::Deserializer::from_str(&stdout)
                    .into_iter::<serde_json::Value>()
                    .map(|value| value.is_ok_and(|value| value.is_object() || value.is_array()))
                    .take(100)
                    .collect(),
                "edn" => match glomers_check::edn::read(&format!("[{stdout}]")) {
                    Ok(all) => all
                        .as_sequence()
                        .into_iter()
                        .flatten()
                        .map(|it| it.as_map().is_some())
                        .collect(),
                    Err(_) => Vec::new(),
                },
                "junit" => vec![roxmltree::Document::parse(&stdout).is_ok()],
                _ => panic!("no parser for --format {format}"),
            };
            let parses = !documents.is_empty() && !documents.contains(&false);
            assert!(parses, "glomers {line}\n{stdout}\n{stderr}");
        }
    }
}
