//! Runs the commands of a page: each `console` block, one after the other in one shell, so that
//! `cd` and files last. Lines that begin with `$ ` are commands, the lines below are what they
//! print. There `…` stands for anything, and every number for any number.

use std::cmp::Reverse;
use std::path::Path;
use std::process::Command;
use std::{fs, thread};

use regex::Regex;

use super::pages::Page;
use crate::support::{Sandbox, build, compile, program};

/// Substrings of the commands that are not run here, each with the reason.
const NOT_RUN: [(&str, &str); 2] = [
    ("make run", "it takes as long as the official command, to which other tests hold it equal"),
    ("make test    #", "it is what runs this test"),
];

/// Replacements that make a command quicker or deterministic.
const SHORTER: [(&str, &str); 14] = [
    // These two programs are built with the tests.
    ("cargo build -p first-steps", r#"mkdir target && ln -s "$PROGRAMS" target/debug"#),
    ("cargo run --", r#""$PROGRAMS/examples/lock""#),
    ("cargo build", "cp -R ../edits/. . && cargo build --offline --target-dir target"),
    ("--bin target/debug/", "--virtual --bin target/debug/"),
    ("glomers keep", "glomers keep --max-seeds 1"),
    ("shrink --max-runs 20", "shrink --max-runs 3"),
    ("shrink store/latest", "shrink store/latest --max-runs 2"),
    (
        "--nemesis-interval 2 --time-limit 5 --seeds 0..4",
        "--nemesis-interval 1 --time-limit 2 --recovery-time 0 --node-count 2 --rate 20 --seeds \
         3..5",
    ),
    (
        "--time-limit 5 --seeds 0..100",
        "--time-limit 2 --recovery-time 1 --node-count 2 --rate 20 --seeds 0..2",
    ),
    (
        "--seeds 0..40 --shard",
        "--node-count 2 --time-limit 2 --recovery-time 1 --seeds 0..4 --shard",
    ),
    (
        "unsynced-lost --seeds 0..1000",
        "unsynced-lost --seeds 0..1 --node-count 3 --time-limit 4 --rate 10 --recovery-time 2",
    ),
    ("sweep --budget 5m", "sweep --seeds 0..1 --time-limit 4 --rate 10 --recovery-time 3"),
    ("--time-limit 2 --rate 10", "--virtual --time-limit 2 --recovery-time 3 --seed 1 --rate 10"),
    (
        "--node-count 5 --time-limit 20 --nemesis",
        "--node-count 3 --time-limit 2 --recovery-time 1 --nemesis",
    ),
];

/// Separates the output of two commands.
const MARK: &str = "=== the next command";

/// A command and what the page shows below it.
struct Step<'a> {
    command: String,
    shown: Vec<&'a str>,
}

/// The commands of a page, without their comments.
fn steps(page: &Page) -> Vec<Step<'_>> {
    let mut steps: Vec<Step<'_>> = Vec::new();
    for block in page.blocks().into_iter().filter(|block| block.language == "console") {
        let mut continues = false;
        for line in block.lines {
            if let Some(command) = line.strip_prefix("$ ") {
                steps.push(Step { command: command.to_owned(), shown: Vec::new() });
            } else if continues {
                steps.last_mut().expect("a command was continued").command += &format!("\n{line}");
            } else {
                steps.last_mut().expect("a block begins with a command").shown.push(line);
            }
            continues = line.ends_with('\\') && (continues || line.starts_with("$ "));
        }
    }
    steps
}

/// What a command printed, and its exit status.
struct Output {
    text: String,
    status: String,
}

/// Runs the commands of all pages, each page in its own directory, and returns their number. A page
/// whose commands are a prefix of another's is compared with the output of that run.
pub(crate) fn check(pages: &[Page]) -> usize {
    let is_run = |step: &Step<'_>| !NOT_RUN.iter().any(|(part, _)| step.command.contains(part));
    let mut pages: Vec<(&Page, Vec<Step<'_>>)> =
        pages.iter().map(|page| (page, steps(page).into_iter().filter(is_run).collect())).collect();
    pages.sort_by_key(|(_, steps)| Reverse(steps.len()));
    let commands_of =
        |steps: &[Step<'_>]| steps.iter().map(|step| step.command.clone()).collect::<Vec<_>>();
    let mut runs: Vec<Vec<String>> = Vec::new();
    for (_, steps) in &pages {
        let commands = commands_of(steps);
        if !runs.iter().any(|others| others.starts_with(&commands)) {
            runs.push(commands);
        }
    }
    // Most commands wait for a run in real time. Each thread takes every fourth page.
    let runs = &runs;
    let said: Vec<Vec<Vec<Output>>> = thread::scope(|scope| {
        let every_fourth =
            |first| move || runs.iter().skip(first).step_by(4).map(|page| run(page)).collect();
        let threads = [0, 1, 2, 3].map(|first| scope.spawn(every_fourth(first)));
        threads.map(|thread| thread.join().expect("the commands end")).into()
    });
    let mut mismatches = Vec::new();
    for (page, steps) in &pages {
        let commands = commands_of(steps);
        let known = runs.iter().position(|others| others.starts_with(&commands));
        let index = known.expect("every page was run");
        for (step, said) in steps.iter().zip(&said[index % 4][index / 4]) {
            mismatches.extend(step.mismatch(said, &page.path));
        }
    }
    assert!(mismatches.is_empty(), "{}", mismatches.join("\n\n"));
    pages.iter().map(|(_, steps)| steps.len()).sum()
}

/// Runs commands in one shell, in a directory of their own.
fn run(commands: &[String]) -> Vec<Output> {
    let sandbox = Sandbox::new();
    prepare(sandbox.path());
    if commands.iter().any(|command| command.starts_with("glomers init")) {
        prepare_shop(&sandbox);
    }
    if commands.iter().any(|command| command.contains("server.py")) {
        prepare_server(&sandbox);
    }
    if commands.iter().any(|command| command.starts_with("cargo ")) {
        prepare_rust(&sandbox);
    }
    let mut script = String::new();
    for command in commands {
        let command = SHORTER
            .iter()
            .fold(command.clone(), |command, (long, short)| command.replace(long, short));
        script += &format!("{{ {command}\n}} 2>&1\nstatus=$?; echo; echo \"{MARK} $status\"\n");
    }
    let mut shell = Command::new("bash");
    let echo = program("echo");
    let programs = Path::new(&echo).parent().expect("a program lies in a directory").display();
    let path = std::env::var("PATH").unwrap_or_default();
    // Last in the path, since one of our nodes is called `echo`.
    shell
        .arg("-c")
        .arg(&script)
        .current_dir(sandbox.path())
        .env("PROGRAMS", programs.to_string())
        .env("PATH", format!("{path}:{programs}"));
    shell.env_remove("GLOMERS_LOG").env_remove("MAKEFLAGS").env_remove("MAKELEVEL");
    let ended = sandbox.run(&mut shell);
    let mut output = ended.stdout.as_str();
    let said = commands.iter().map(|command| {
        let (text, rest) = output
            .split_once(MARK)
            .unwrap_or_else(|| panic!("$ {command}\nended the shell:\n{output}{}", ended.stderr));
        let (status, rest) = rest.split_once('\n').unwrap_or((rest, ""));
        output = rest;
        Output { text: text.to_owned(), status: status.trim().to_owned() }
    });
    said.collect()
}

impl Step<'_> {
    /// How the output or the exit status differs from the page, if it does.
    fn mismatch(&self, Output { text, status }: &Output, page: &Path) -> Option<String> {
        // As in `1 invalid`, but not `0 invalid`. A regression test `fails` instead, JUnit counts
        // `failures`, and a finding may need review.
        let verdict = Regex::new(r#"(?i)(^|[^0] +)invalid|^fails | failures="[1-9]|needs review"#)
            .expect("an expression");
        let expects_failure = self.shown.iter().any(|line| verdict.is_match(line));
        let matches = (status != "0") == expects_failure && pattern(&self.shown).is_match(text);
        (!matches).then(|| {
            let (page, command, shown) = (
                page.display(),
                &self.command,
                self.shown.join(
                    "
",
                ),
            );
            format!(
                "{page}: $ {command}
exited with {status}:
{text}
The page shows:
{shown}"
            )
        })
    }
}

/// A regular expression for the output that a page shows.
fn pattern(shown: &[&str]) -> Regex {
    let number = Regex::new(r"\d[\d,.]*").expect("an expression");
    let lines = shown.iter().filter(|line| !line.trim().is_empty()).map(|line| {
        let parts = line.split('…').map(|part| {
            let words: Vec<String> = part.split_whitespace().map(regex::escape).collect();
            let text = words.join(r"\s+");
            number.replace_all(&text.replace("\\.", "."), r"[\d,.]+").into_owned()
        });
        parts.collect::<Vec<_>>().join(r"[\s\S]*?")
    });
    let text = lines.collect::<Vec<_>>().join(r"\s+");
    Regex::new(&text).expect("an escaped text is an expression")
}

/// Creates what the pages assume: the reader's node, called `my-node`, and the book's files.
fn prepare(directory: &Path) {
    let python = Path::new(env!("CARGO_MANIFEST_DIR")).join("projects/python");
    fs::copy(python.join("broadcast.py"), directory.join("my-node")).expect("writable");
    fs::copy(python.join("node.py"), directory.join("node.py")).expect("writable");
    let book = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../docs/src");
    for (folder, name) in [
        ("own-workloads", "queue.toml"),
        ("own-workloads", "queue.go"),
        ("own-workloads", "lock.go"),
        ("histories", "history.jsonl"),
        ("histories", "traces.jsonl"),
        ("races", "counter.go"),
        ("operator-commands", "backup.toml"),
        ("operator-commands", "set_client.py"),
    ] {
        fs::copy(book.join(folder).join(name), directory.join(name)).expect("writable");
    }
}

/// Provides the programs in Rust. `edits` has the counter that the reader pastes into a project,
/// and a manifest that takes the library from this clone instead of the network.
fn prepare_rust(sandbox: &Sandbox) {
    build(&["--bin", "first", "--example", "lock"]);
    let root = Path::new(env!("CARGO_MANIFEST_DIR")).join("../..");
    let page = Page::read(&root.join("docs/src/rust.md"));
    let counter = page.blocks().into_iter().find(|block| block.language == "rust,test_harness");
    sandbox.write("edits/src/main.rs", counter.expect("the page lists it").lines.join("\n"));
    let manifest = format!(
        "package = {{ name = 'counter', edition = '2024' }}\n\
         dependencies.glomers-node.path = '{}/crates/node'\n\
         [workspace]\n",
        root.display()
    );
    sandbox.write("edits/Cargo.toml", manifest);
    sandbox.write("edits/Cargo.lock", include_str!("../../../../Cargo.lock"));
}

/// Creates the reader's own server, with its client and its cluster file.
fn prepare_server(sandbox: &Sandbox) {
    sandbox.write("server.py", include_str!("../../../../docs/src/own-server/server.py"));
    sandbox.write("client.py", include_str!("../../../../docs/src/own-server/client.py"));
    sandbox.write("cluster.toml", include_str!("../../../../docs/src/own-server/cluster.toml"));
}

/// Creates the reader's own project, which has no cluster file yet.
fn prepare_shop(sandbox: &Sandbox) {
    const SUITE: &str = "import os, psycopg2\n\
        def test_order():\n    \
        with psycopg2.connect(os.environ['DATABASE_URL']) as db:\n        \
        db.cursor().execute('insert into orders default values')\n";
    let services = "services: {db: {image: 'postgres:17'}, mail: {image: mailcatcher}}";
    sandbox.write("compose.yaml", services);
    sandbox.write(".env", "DATABASE_URL=postgres://postgres@localhost");
    sandbox.write("schema.sql", "create table orders (id serial);");
    sandbox.write("pytest.ini", "");
    sandbox.write("Makefile", "test:\n\tset -a; . ./.env; pytest --cov shop -m 'not slow'");
    compile(sandbox.path(), "git init -q");
    compile(sandbox.path(), "git add Makefile");
    sandbox.write("tests/test_orders.py", SUITE);
}

/// The lines of a page that call `glomers` in a block that is not run. In a `text` block, only a
/// line with a prompt counts, because reports suggest commands too.
pub(crate) fn outside_console_blocks(page: &Page) -> Vec<&str> {
    let call = Regex::new(r"(^|[$|;&(])\s*(\w+=\S* +)*(\S*/)?glomers( |$)").expect("an expression");
    let mut found = Vec::new();
    for block in page.blocks().into_iter().filter(|block| block.language != "console") {
        for line in block.lines {
            let is_output = block.language == "text" && !line.trim_start().starts_with("$ ");
            if !is_output && call.is_match(line) {
                found.push(line);
            }
        }
    }
    found
}

/// Fails on an exception that no page needs any longer, since it could hide a later mistake.
pub(crate) fn assert_exceptions_are_used(pages: &[Page]) {
    let commands: Vec<String> = pages.iter().flat_map(steps).map(|step| step.command).collect();
    for (part, reason) in NOT_RUN {
        let is_used = commands.iter().any(|command| command.contains(part));
        assert!(is_used, "no page has `{part}` any longer, which was not run because {reason}");
    }
    for (long, _) in SHORTER {
        assert!(
            commands.iter().any(|command| command.contains(long)),
            "no page has `{long}` any longer"
        );
    }
}
