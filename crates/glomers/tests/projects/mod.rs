//! The projects that `glomers new` creates: in each language they build, and their nodes solve the
//! challenge.

mod ci;
mod config;
mod consensus;
mod handlers;
mod libraries;
mod mistakes;
mod real_time;
mod recoveries;
mod search;
mod tasks;

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use glomers_workloads::challenges;
use handlers::{GO, JAVA, JAVASCRIPT, Lines, PYTHON, RUST, written};

use crate::support::requirements::is_installed;
use crate::support::{
    Ended, Sandbox, compile, compile_with_libraries, has_virtual_time, workbench_program,
};

/// The starter node for each workload: its Java class, its file name in other languages, and the
/// options of a short test.
const NODES: [(&str, &str, &str); 6] = [
    ("Echo", "echo", "-w echo --node-count 1"),
    ("UniqueIds", "unique_ids", "-w unique-ids --node-count 2 --availability total"),
    ("Broadcast", "broadcast", "-w broadcast --node-count 3 --nemesis partition"),
    ("GCounter", "g_counter", "-w g-counter --node-count 2"),
    ("Kafka", "kafka", "-w kafka --node-count 2 --concurrency 2n --checks challenge"),
    (
        "Txn",
        "txn",
        "-w txn-rw-register --node-count 2 --consistency-models read-committed --availability \
         total --nemesis partition --checks challenge",
    ),
];

/// Runs `glomers new` in a sandbox, and returns the project's directory.
fn new_project(sandbox: &Sandbox, language: &str, challenge: &str) -> PathBuf {
    let name = format!("{language}-{challenge}");
    // A program that was built outside the clone would name the clone's last commit, which cargo
    // can't fetch offline.
    let clone =
        Path::new(env!("CARGO_MANIFEST_DIR")).ancestors().nth(2).expect("the crate is in a clone");
    let mut new = format!("new {name} --language {language} --challenge {challenge}");
    if language == "rust" && !Path::new(env!("CARGO_BIN_EXE_glomers")).starts_with(clone) {
        let link = format!("{name}-clone");
        std::os::unix::fs::symlink(clone, sandbox.path().join(&link))
            .expect("the sandbox is writable");
        new.push_str(&format!(" --clone {link}"));
    }
    let ended = sandbox.glomers(new);
    ended.expect_code(0).expect_said(&["make test"]);
    sandbox.path().join(name)
}

/// Asserts that a skeleton names the first handler to write, and passes once the handlers are
/// written.
fn assert_unsolved_project_works(sandbox: &Sandbox, language: &str, file: &str, lines: Lines) {
    let name = format!("{language}-unsolved");
    let new = format!("new {name} --challenge 3a --unsolved --language {language}");
    sandbox.glomers(new).expect_code(0).expect_said(&[file, "make test"]);
    let project = sandbox.path().join(&name);
    let missing = format!("write the handler for `topology` in {file}");
    make(sandbox, &project, "test").expect_code(2).expect_said(&[&missing]);
    let text = fs::read_to_string(project.join(file)).expect("it has a node");
    sandbox.write(&format!("{name}/{file}"), written(&text, lines));
    make(sandbox, &project, "test").expect_code(0).expect_said(&["all of them ok"]);
}

/// `make` in a project, with the `glomers` of the tests.
fn make(sandbox: &Sandbox, project: &Path, arguments: &str) -> Ended {
    let mut command = sandbox.workbench("make".as_ref(), arguments);
    sandbox.run(
        command.current_dir(project).env("GLOMERS", workbench_program()).env_remove("MAKEFLAGS"),
    )
}

/// The first project of a language passes its own test.
fn assert_project_works(sandbox: &Sandbox, language: &str) {
    let project = new_project(sandbox, language, "1");
    make(sandbox, &project, "test").expect_code(0).expect_said(&["all of them ok"]);
}

/// Asserts that the projects' starter nodes are correct under partitions, with one seed or as many
/// as `GLOMERS_SEEDS` says. `program` gives the path for a node of [`NODES`].
fn assert_nodes_work(sandbox: &Sandbox, program: impl Fn(&str, &str) -> PathBuf) {
    let seeds = glomers_workbench::seeds(1);
    let valid = format!(": {} valid, 0 invalid, 0 unknown", seeds.end - seeds.start);
    let seeds = format!("{}..{}", seeds.start, seeds.end);
    for (class, name, options) in NODES {
        let program = program(class, name);
        let short = "--time-limit 3 --rate 20 --recovery-time 2 --nemesis-interval 1";
        let line = format!("sweep --seeds {seeds} --bin {} {short} {options}", program.display());
        sandbox.glomers(line).expect_code(0).expect_said(&[&valid]);
    }
}

/// Whether a language's projects can be tried here. If not, the calling test is skipped.
fn can_try(compiler: &str, argument: &str) -> bool {
    has_virtual_time() && is_installed(compiler, argument)
}

fn templates(language: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("projects").join(language)
}

#[test]
#[ignore = "needs Python"]
fn in_python() {
    if can_try("python3", "--version") {
        let sandbox = Sandbox::new();
        assert_project_works(&sandbox, "python");
        assert_unsolved_project_works(&sandbox, "python", "broadcast.py", PYTHON);
        // A bundled node does not count as a solution, and a learner's node counts wherever it is.
        let said = ["example only", "Solved: 1 of 14.", "Next is 1, Echo"];
        sandbox.glomers("challenge").expect_code(0).expect_said(&said);
        assert_nodes_work(&sandbox, |_, name| templates("python").join(format!("{name}.py")));
        assert_missing_handler_is_named(&sandbox, &templates("python").join("echo.py"));
    }
}

/// From the first failure to the fix, as a user types it.
#[test]
#[ignore = "full: needs Python"]
fn a_failed_run_becomes_a_test_of_the_project() {
    if !can_try("python3", "--version") {
        return;
    }
    let sandbox = Sandbox::new();
    let project = new_project(&sandbox, "python", "3a");
    let glomers = |line: &str| sandbox.run(sandbox.command(line).current_dir(&project));
    let node = project.join("broadcast.py");
    let solution = fs::read_to_string(&node).expect("it has a node");
    let bug = solution.replace("pass  # Retry in the next round.", "acknowledged += len(values)");
    assert_ne!(bug, solution);
    fs::write(&node, bug).expect("writable");
    let options = "--node-count 2 --time-limit 5 --nemesis partition --nemesis-interval 2";
    let first = format!("test broadcast ./broadcast.py {options} --virtual --seed 0 -- 50");
    glomers(&first).expect_code(1).expect_said(&["glomers shrink "]);
    let kept = "regressions/broadcast-lost.txt";
    glomers("keep").expect_code(0).expect_said(&[
        kept,
        "is missing from",
        "`make test` also runs it",
    ]);
    glomers("keep").expect_code(0).expect_said(&["already saved", kept]);
    assert_eq!(fs::read_dir(project.join("regressions")).expect("it is there").count(), 1);
    // As in CI, there is no store. The current options must not affect the regression test.
    fs::remove_dir_all(project.join("store")).expect("it is ours");
    fs::write(project.join("glomers.toml"), "[profile.default.test]\nnode-count = 1\n")
        .expect("writable");
    let test = || make(&sandbox, &project, "test");
    test().expect_code(2).expect_said(&["fails ", kept, "is missing from", "0 passed, 1 failed"]);
    fs::write(&node, solution).expect("writable");
    test().expect_code(0).expect_said(&["passes ", kept, "1 passed, 0 failed", "all of them ok"]);
    // A valid run would test nothing.
    glomers(&first).expect_code(0);
    glomers("keep").expect_code(2).expect_noted(&["This run can't be kept as a test"]);
}

/// A project moves on with the command that a passed challenge suggests.
#[test]
#[ignore = "needs Python"]
fn the_next_step_keeps_the_node_and_the_language() {
    if !can_try("python3", "--version") {
        return;
    }
    let sandbox = Sandbox::new();
    for (number, next) in [("3a", " test CHALLENGE=3b"), ("1", "2 --unsolved --language python")] {
        let project = new_project(&sandbox, "python", number);
        // An edited solution counts as the user's own.
        let file = project.join(if number == "1" { "echo.py" } else { "broadcast.py" });
        fs::write(&file, fs::read_to_string(&file).expect("readable") + "\n").expect("writable");
        make(&sandbox, &project, "test").expect_code(0).expect_said(&[next]);
    }
    let overview = ["Solved: 2 of 14.", "new 2 --unsolved --language python"];
    sandbox.glomers("challenge").expect_code(0).expect_said(&overview);
}

/// Both models allow nodes that never share a write, but the tasks do not.
#[test]
#[ignore = "needs Python"]
fn a_node_without_replication_does_not_solve_6b_or_6c() {
    if !can_try("python3", "--version") {
        return;
    }
    let sandbox = Sandbox::new();
    let node = new_project(&sandbox, "python", "6c").join("txn.py");
    let challenge = |number: &str| {
        let options = "--virtual --seed 1 --time-limit 0.3";
        sandbox.glomers(format!("challenge {number} {options} --bin {}", node.display()))
    };
    challenge("6b").expect_code(0);
    let solution = fs::read_to_string(&node).expect("it has a node");
    fs::write(&node, solution.replace("node.run(start)", "node.run()")).expect("writable");
    challenge("6b").expect_code(1);
    challenge("6c").expect_code(1);
}

/// Asserts that an echo node rejects a `generate` request with error 10, and names the type.
fn assert_missing_handler_is_named(sandbox: &Sandbox, echo: &Path) {
    let options = "-w unique-ids --node-count 1 --time-limit 1 --virtual --seed 1";
    sandbox.glomers(format!("test {options} --bin {}", echo.display())).expect_code(1);
    let history = sandbox.read("history.edn");
    assert!(history.contains(":not-supported"), "{history}");
    assert!(history.contains("n0 has no handler for `generate`"), "{history}");
}

#[test]
#[ignore = "full: needs Node.js"]
fn in_javascript() {
    if can_try("node", "--version") {
        let sandbox = Sandbox::new();
        assert_project_works(&sandbox, "javascript");
        assert_unsolved_project_works(&sandbox, "javascript", "broadcast.js", JAVASCRIPT);
        assert_nodes_work(&sandbox, |_, name| templates("javascript").join(format!("{name}.js")));
        assert_missing_handler_is_named(&sandbox, &templates("javascript").join("echo.js"));
    }
}

#[test]
#[ignore = "full: needs Go"]
fn in_go() {
    if !can_try("go", "version") {
        return;
    }
    let sandbox = Sandbox::new();
    let programs = sandbox.path().join("programs");
    fs::create_dir(&programs).expect("writable");
    let build = format!("go build -o {} ./...", programs.display());
    if !compile_with_libraries(&templates("go"), &build) {
        return;
    }
    // `go` is a reserved name for a module.
    sandbox.glomers("new go --language go").expect_code(0);
    let ended = make(&sandbox, &sandbox.path().join("go"), "test");
    ended.expect_code(0).expect_said(&["all of them ok"]);
    assert_unsolved_project_works(&sandbox, "go", "main.go", GO);
    assert_nodes_work(&sandbox, |_, name| programs.join(name));
}

#[test]
#[ignore = "needs Java"]
fn a_project_in_java_builds_and_passes_a_short_run() {
    let Some(sandbox) = can_try("javac", "--version").then(Sandbox::new) else { return };
    let project = new_project(&sandbox, "java", "3b");
    make(&sandbox, &project, "build").expect_code(0);
    let options = "--virtual --seed 1 --node-count 2 --time-limit 1 --recovery-time 1";
    sandbox.glomers(format!("test broadcast java-3b/node.sh {options}")).expect_code(0);
}

#[test]
#[ignore = "full: needs Java"]
fn in_java() {
    if !can_try("javac", "--version") {
        return;
    }
    let sandbox = Sandbox::new();
    let sources = fs::read_dir(templates("java")).expect("the nodes are there");
    let sources: Vec<String> =
        sources.map(|file| file.expect("readable").file_name().display().to_string()).collect();
    let classes = sandbox.path().join("classes");
    compile(&templates("java"), &format!("javac -d {} {}", classes.display(), sources.join(" ")));
    let project = new_project(&sandbox, "java", "1");
    // The project's own script, for each of the classes.
    let script = fs::read_to_string(project.join("node.sh")).expect("it has a script");
    assert_nodes_work(&sandbox, |class, _| {
        sandbox.write_program(
            class,
            &script.replace("/build", "/classes").replace(" Echo ", &format!(" {class} ")),
        );
        sandbox.path().join(class)
    });
    assert_missing_handler_is_named(&sandbox, &sandbox.path().join("Echo"));
}

/// A separate test, because each run starts the JVM several times.
#[test]
#[ignore = "full: needs Java"]
fn in_java_unsolved() {
    if can_try("javac", "--version") {
        assert_unsolved_project_works(&Sandbox::new(), "java", "Broadcast.java", JAVA);
    }
}

/// Asserts that a file which other tests build equals the project's.
#[track_caller]
fn assert_built(path: &Path, text: &str) {
    if std::env::var_os("GLOMERS_UPDATE_DOCS").is_some() {
        fs::write(path, text).expect("writable");
    }
    let built = fs::read_to_string(path).unwrap_or_default();
    assert_eq!(
        built,
        text,
        "{}: run this test with GLOMERS_UPDATE_DOCS=1 to regenerate it",
        path.display()
    );
}

/// The tests of `nodes/first-steps` build and run three of these projects, so that no second set of
/// crates is compiled here.
#[test]
fn in_rust() {
    let sandbox = Sandbox::new();
    let first_steps = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../nodes/first-steps");
    for challenge in ["2", "3d", "7c"] {
        let project = new_project(&sandbox, "rust", challenge);
        let main = fs::read_to_string(project.join("src/main.rs")).expect("it has a program");
        assert_built(&first_steps.join("tests/projects").join(challenge).join("main.rs"), &main);
        // Cargo finds the libraries in the linked clone. The lock file pins all other crates to
        // versions that are available offline.
        let lock = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../Cargo.lock");
        fs::copy(lock, project.join("Cargo.lock")).expect("writable");
        // Only this platform's tree: the crates of other platforms have not been fetched.
        let tree = Command::new(env!("CARGO"))
            .args(["tree", "--offline"])
            .current_dir(&project)
            .output()
            .expect("cargo starts");
        assert!(tree.status.success(), "{}", String::from_utf8_lossy(&tree.stderr));
        let tree = String::from_utf8_lossy(&tree.stdout);
        assert!(tree.contains("── glomers-workbench v"), "{tree}");
    }
}

#[test]
fn in_rust_unsolved() {
    let sandbox = Sandbox::new();
    sandbox.glomers("new 3a --unsolved").expect_code(0);
    let text =
        fs::read_to_string(sandbox.path().join("3a/src/broadcast.rs")).expect("it has a node");
    let projects =
        Path::new(env!("CARGO_MANIFEST_DIR")).join("../../nodes/first-steps/tests/projects");
    assert_built(&projects.join("3a/unsolved.rs"), &text);
    assert_built(&projects.join("3a/written.rs"), &written(&text, RUST));
    sandbox.glomers("new 7c --unsolved").expect_code(0);
    let text = fs::read_to_string(sandbox.path().join("7c/src/lin_kv.rs")).expect("it has a node");
    assert_built(&projects.join("7c/unsolved.rs"), &text);
}

/// The types of messages that a node in Python has handlers for.
fn handlers(project: &Path) -> Vec<String> {
    let files =
        fs::read_dir(project).expect("it is there").map(|file| file.expect("readable").path());
    let is_node = |path: &PathBuf| {
        path.extension().is_some_and(|end| end == "py") && !path.ends_with("node.py")
    };
    let text = fs::read_to_string(files.into_iter().find(is_node).expect("it has a node"))
        .expect("readable");
    let names =
        text.lines().filter_map(|line| line.strip_prefix("@node.on(\"")?.strip_suffix("\")"));
    names.map(str::to_owned).collect()
}

#[test]
#[ignore = "needs other languages"]
fn every_challenge_has_an_unsolved_project_with_a_handler_for_each_of_its_messages() {
    let sandbox = Sandbox::new();
    let checks = [
        ("rust", "rustfmt", &["--check", "--edition", "2024", "src/main.rs"] as &[&str]),
        ("go", "gofmt", &["-d", "main.go"]),
        ("python", "python3", &["-m", "compileall", "-q", "."]),
    ];
    let checks = checks.map(|(language, program, arguments)| {
        let is_there = program == "gofmt" || is_installed(program, "--version");
        (language, program, arguments, is_there)
    });
    for challenge in challenges::course() {
        let number = challenge.number;
        for (language, program, arguments, is_there) in checks {
            let name = format!("{language}-{number}-unsolved");
            sandbox
                .glomers(format!("new {name} --unsolved --language {language} -c {number}"))
                .expect_code(0);
            if is_there
                && let Ok(output) = Command::new(program)
                    .args(arguments)
                    .current_dir(sandbox.path().join(&name))
                    .output()
            {
                let said = String::from_utf8_lossy(&output.stdout);
                assert!(output.status.success() && said.is_empty(), "{name}: {said}");
            }
        }
        let mut asked = match challenge.is_official() {
            true => handlers(&new_project(&sandbox, "python", number)),
            false => ["read", "write", "cas"].map(str::to_owned).to_vec(),
        };
        // Messages between nodes are part of the solution.
        asked.retain(|name| name != "gossip" && name != "replicate");
        let mut found = handlers(&sandbox.path().join(format!("python-{number}-unsolved")));
        found.sort_by_key(|name| asked.iter().position(|other| other == name));
        assert_eq!(found, asked, "{number}");
    }
}

#[test]
#[ignore = "needs rustfmt"]
fn every_challenge_has_a_project_whose_run_is_the_official_command() {
    let sandbox = Sandbox::new();
    let has_rustfmt = is_installed("rustfmt", "--version");
    for challenge in challenges::ALL {
        for language in ["rust", "go", "python", "javascript", "java"] {
            let project = new_project(&sandbox, language, challenge.number);
            let said = make(&sandbox, &project, "-n run").stdout;
            assert!(said.contains(&format!(" test {} --bin ", challenge.number)), "{said}");
            // `make test` runs a challenge in every language, and can move on to another one.
            let said = make(&sandbox, &project, "-n test CHALLENGE=3c").stdout;
            assert!(said.contains(" challenge 3c ") && !said.contains("cargo test"), "{said}");
            let workflow = project.join(".github/workflows/test.yml");
            let workflow = fs::read_to_string(workflow).expect("it has a CI file");
            assert!(workflow.ends_with("- run: make test\n"), "{workflow}");
            if language == "rust" && has_rustfmt {
                let arguments = ["--check", "--edition", "2024", "src/main.rs"];
                let output = Command::new("rustfmt").args(arguments).current_dir(&project).output();
                let output = output.expect("rustfmt starts");
                assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stdout));
            }
        }
    }
}

#[test]
fn existing_files_are_kept_and_an_invalid_clone_is_refused() {
    let sandbox = Sandbox::new();
    new_project(&sandbox, "python", "1");
    for directory in ["python-1", "."] {
        let ended = sandbox.glomers(format!("new {directory}"));
        ended.expect_code(254).expect_noted(&["not empty"]);
        assert!(!ended.stderr.contains("remove"), "{}", ended.stderr);
    }
    sandbox
        .glomers("new other --clone /usr")
        .expect_code(254)
        .expect_noted(&["not a clone of Glomers"]);
}

/// People name directories after challenges, which then selects the challenge. Packages can't have
/// such names.
#[test]
fn any_directory_can_hold_a_project() {
    let sandbox = Sandbox::new();
    for (directory, package) in [
        ("3c", "node-3c"),
        ("1-echo", "node-1-echo"),
        ("my node", "my-node"),
        ("build", "node-build"),
        ("glomers-node", "node-glomers-node"),
    ] {
        sandbox.run(sandbox.command("new").arg(directory)).expect_code(0);
        let manifest = fs::read_to_string(sandbox.path().join(directory).join("Cargo.toml"));
        let manifest = manifest.expect("it has a manifest");
        assert!(manifest.contains(&format!("\nname = \"{package}\"\n")), "{manifest}");
    }
    for (directory, number) in [("3c", "3c"), ("1-echo", "1"), ("my node", "1")] {
        let makefile = fs::read_to_string(sandbox.path().join(directory).join("Makefile"));
        let title = format!("# Challenge {number}: ");
        assert!(makefile.expect("it has a Makefile").starts_with(&title), "{directory}");
    }
    sandbox.glomers("new a:b").expect_code(254).expect_noted(&["without `:`"]);
    let here = sandbox.path().join("here");
    fs::create_dir_all(here.join(".git")).expect("writable");
    sandbox.run(sandbox.command("new .").current_dir(&here)).expect_code(0);
    assert!(here.join("src/main.rs").is_file());
}
