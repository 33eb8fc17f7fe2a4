//! Each built-in runner, with the real program: `glomers init` detects it, a correct suite passes,
//! each fault runs exactly one case, a retry that doubles a write gets a row, and nothing connects
//! to a real server.
//!
//! Each suite in this folder has two cases that write to Redis. Their names have special
//! characters, and are parts of the names of other cases. Where a runner can retry a case, the
//! suite asks for that, which would double its write.

mod build;
mod calls;
mod marks;

use std::io::ErrorKind;
use std::net::TcpListener;
use std::os::unix::fs::symlink;
use std::path::Path;
use std::{env, fs};

use glomers_workbench::simulation::records;
use ignore::WalkBuilder;
use serde_json::Value;

use crate::support::requirements::{is_installed, skip};
use crate::support::{Ended, Sandbox, compile, has_virtual_time};

/// A sweep mentions this if the run of one case selects anything else.
const SELECTION_PROBLEM: &str = "command `case`";
/// With `repeat = false`, this executes the suite once.
const ONE_RUN: &str = "test --nemesis none --time-limit 0.1 --recovery-time 0";
const SUITE_IN_JAVASCRIPT: &str = include_str!("bank.test.js");

/// A project with Redis in its Compose file, if a program succeeds with an argument.
fn project((program, argument): (&str, &str), files: &[(&str, &str)]) -> Option<Sandbox> {
    let is_ready = is_installed("redis-server", "--version") && is_installed(program, argument);
    let sandbox = (is_ready && has_virtual_time()).then(Sandbox::new)?;
    sandbox.write("compose.yaml", "services:\n  cache:\n    image: redis\n");
    for (path, text) in files {
        sandbox.write(path, text);
    }
    Some(sandbox)
}

/// A project with the packages that `.ci/run` has installed. Without them, the test is skipped.
fn node_project(manifest: &str, path: &str, suite: &str) -> Option<Sandbox> {
    let sandbox = project(("node", "--version"), &[("package.json", manifest), (path, suite)])?;
    let folder = env::var_os("GLOMERS_TEST_RUNNERS").map(|it| Path::new(&it).join("node_modules"));
    let Some(folder) = folder.and_then(|path| path.canonicalize().ok()) else {
        skip("GLOMERS_TEST_RUNNERS is not a folder with node_modules, as `.ci/run` creates it");
        return None;
    };
    symlink(folder, sandbox.path().join("node_modules")).expect("the project is writable");
    Some(sandbox)
}

/// Writes `changed.toml`, in which the table `[test]` of the cluster file is edited.
fn change_test(sandbox: &Sandbox, edit: impl FnOnce(&mut toml::Table)) {
    let text = fs::read_to_string(sandbox.path().join("cluster.toml")).expect("it is written");
    let mut file: toml::Table = text.parse().expect("it is TOML");
    edit(file["test"].as_table_mut().expect("it is a table"));
    sandbox.write("changed.toml", file.to_string());
}

fn set_items(test: &mut toml::Table, items: &[&str]) {
    test.insert("tests".to_owned(), items.to_vec().into());
}

fn set_variable(test: &mut toml::Table, name: &str) {
    let variables = test.entry("env").or_insert_with(|| toml::Table::new().into());
    variables.as_table_mut().expect("it is a table").insert(name.to_owned(), "1".into());
}

/// Sweeps the first seeds of the plan, which begins with a lost reply in each case that writes.
/// Kills and overlap are ruled out, because the probe would execute the suite for them.
fn sweep_lost_replies(sandbox: &Sandbox, file: &str, seeds: u64) -> Ended {
    let text = fs::read_to_string(sandbox.path().join(file)).expect("it is written");
    sandbox.write("resets.toml", text.replace("[host.cache]", "[host.cache]\nfaults = ['reset']"));
    let options = "--strategy points --concurrency 1 --format json";
    sandbox.glomers(format!("sweep resets.toml {options} --seeds 0..{seeds}"))
}

/// Executes the suite once, with these items in the key `tests`.
fn run_items(sandbox: &Sandbox, items: &[&str]) -> Ended {
    change_test(sandbox, |test| {
        set_items(test, items);
        test.insert("repeat".to_owned(), false.into());
    });
    sandbox.glomers(format!("{ONE_RUN} --cluster changed.toml"))
}

/// The cases of the first execution in the latest run.
fn executed_cases(sandbox: &Sandbox) -> Vec<Value> {
    let journal = fs::read(sandbox.run_directory().join("run.journal")).expect("it is stored");
    let reply = glomers_trace::messages(records(&journal)).find(|it| it.kind() == Some("run_ok"));
    let body = reply.and_then(|reply| reply.parse_body()).expect("an execution has passed");
    body["cases"].as_array().expect("it has cases").clone()
}

/// Moves the project's Redis to a port at which a socket of the real machine listens.
fn listen_at_address_of_redis(sandbox: &Sandbox) -> TcpListener {
    let server = TcpListener::bind("127.0.0.1:0").expect("a port is free");
    server.set_nonblocking(true).expect("it is a socket");
    let port = server.local_addr().expect("it is bound").port().to_string();

    for entry in WalkBuilder::new(sandbox.path()).standard_filters(false).build().flatten() {
        if let Ok(text) = fs::read_to_string(entry.path()) {
            fs::write(entry.path(), text.replace("6379", &port)).expect("the project is writable");
        }
    }
    sandbox.write(
        "compose.yaml",
        format!("services:\n  cache:\n    image: redis\n    ports: ['{port}:6379']\n"),
    );
    server
}

/// A project with a suite of this folder, and what is expected of its runner.
struct Suite {
    sandbox: Sandbox,
    runner: &'static str,
    /// A case that writes, as reports name it.
    case: &'static str,
    /// Where a lost reply fails the suite: the end of a file's path, and a line.
    position: (&'static str, u32),
    /// Items of the key `tests` that select one case each. The first case writes.
    items: [&'static str; 2],
    /// An item that selects nothing.
    absent: &'static str,
    /// Whether the project makes the writes. Otherwise test code does, and no data is compared.
    has_marks: bool,
}

impl Suite {
    fn assert_is_detected_and_passes(&self) {
        let &Self { ref sandbox, runner, case, position: (file, line), items, absent, .. } = self;
        let real_server = listen_at_address_of_redis(sandbox);
        sandbox.glomers("init").expect_code(0).expect_noted(&[&format!("runner {runner}")]);

        let correct = sweep_lost_replies(sandbox, "cluster.toml", 2);
        let results: Value = correct.expect_code(0).stdout.parse().expect("it is JSON");
        let cases = results["cases"].as_array().expect("it has cases");
        assert_eq!(cases.iter().filter(|it| it["interrupted"] == 1).count(), 2, "{results}");
        assert_eq!(
            results["coverage"]["data-compared"],
            if self.has_marks { 2 } else { 0 },
            "{results}"
        );
        correct.expect_noted(&[case]);
        assert!(!correct.stderr.contains(SELECTION_PROBLEM), "{}", correct.stderr);

        let log = sandbox.read("node-logs/test.log");
        assert_each_line(&log, "stack of failure", &format!(r#"{file}","line":{line}"#));

        run_items(sandbox, &items).expect_code(0);
        let selected = executed_cases(sandbox);
        let passed = selected.iter().filter(|it| it["status"] == "passed");
        assert_eq!(passed.count(), 2, "{selected:?}");

        let misspelled = run_items(sandbox, &[items[1], absent]);
        let report = [misspelled.stdout, misspelled.stderr].concat();
        let name = absent.rsplit([':', '#', '.']).next().expect("it has a name");
        assert!(misspelled.code != Some(0) && report.contains(name), "{report}");

        let connection = real_server.accept().map(drop).map_err(|error| error.kind());
        assert_eq!(connection, Err(ErrorKind::WouldBlock), "the real server has a connection");
    }

    /// Its probe also kills hosts, and lets executions overlap.
    fn assert_doubled_write_has_row(&self) {
        let Self { sandbox, runner, items, .. } = self;
        let file = format!("version = 4\nhost.cache.builtin = 'redis'\ntest.runner = '{runner}'");
        sandbox.write("cluster.toml", file);
        change_test(sandbox, |test| {
            set_items(test, items);
            set_variable(test, "RETRY");
        });
        let retrying = sandbox.glomers("sweep changed.toml --strategy points --seeds 0..1");
        retrying.expect_code(2).expect_said(&["2 cases", "takes effect twice"]);
    }
}

/// Declares a module of tests for each function that returns a [`Suite`].
macro_rules! test_runners {
    ($($suite:ident: $needs:literal,)*) => {$(
        mod $suite {
            #[test]
            #[ignore = $needs]
            fn is_detected_and_passes_a_sweep() {
                let Some(suite) = super::$suite() else { return };
                suite.assert_is_detected_and_passes();
            }

            #[test]
            #[ignore = "full: takes long"]
            fn a_doubled_write_has_a_row() {
                let Some(suite) = super::$suite() else { return };
                suite.assert_doubled_write_has_row();
            }
        }
    )*};
}

test_runners! {
    cargo: "needs Redis",
    django: "needs Redis and Django",
    go: "needs Redis and Go",
    jest: "needs Redis and Jest",
    maven: "needs Redis and Maven",
    minitest: "needs Redis and Ruby",
    mocha: "needs Redis and Mocha",
    node: "needs Redis and Node.js",
    pytest: "needs Redis and pytest",
    rspec: "needs Redis and RSpec",
    vitest: "needs Redis and Vitest",
}

fn pytest() -> Option<Suite> {
    let files = [("pytest.ini", ""), ("tests/test_bank.py", include_str!("test_bank.py"))];
    let sandbox = project(("python3", "-cimport pytest, pytest_rerunfailures"), &files)?;
    Some(Suite {
        sandbox,
        runner: "pytest",
        case: "tests.test_bank.TestAccount::test_get[Ann Lee (owner)]",
        position: ("/test_bank.py", 11),
        items: ["tests/test_bank.py::test_pay", "tests/test_bank.py::TestAccount::test_get[Bob]"],
        absent: "tests/test_bank.py::test_absent",
        has_marks: false,
    })
}

#[test]
#[ignore = "needs Redis and pytest"]
fn pytest_collects_garbage_in_cases_but_not_during_imports() {
    let suite = "
import gc, weakref
class Cycle:
    def __init__(self):
        self.next = self
def create_garbage():
    return [weakref.ref(Cycle()) for _ in range(100_000)]
imported = create_garbage()
assert imported[0]()
def test_garbage():
    assert not imported[0]()
    assert not create_garbage()[0]()
";
    let file =
        "version = 4\nhost.cache.builtin = 'redis'\n[test]\nrunner = 'pytest'\nrepeat = false";
    let files = [("cluster.toml", file), ("test_garbage.py", suite)];
    let Some(sandbox) = project(("python3", "-cimport pytest"), &files) else { return };
    sandbox.glomers(ONE_RUN).expect_code(0);
}

fn django_project() -> Option<Sandbox> {
    let files = [
        ("manage.py", include_str!("django/manage.py")),
        ("views.py", include_str!("django/views.py")),
        ("test_bank.py", include_str!("django/test_bank.py")),
        ("bank.py", include_str!("bank.py")),
    ];
    project(("python3", "-cimport django"), &files)
}

fn django() -> Option<Suite> {
    let sandbox = django_project()?;
    Some(Suite {
        sandbox,
        runner: "django",
        case: "test_bank.BankTest.test_pay",
        position: ("/bank.py", 10),
        items: ["test_bank.BankTest.test_pay", "test_bank.BankTest.test_get"],
        absent: "test_bank.BankTest.test_absent",
        has_marks: true,
    })
}

/// Its two packages have cases with equal names.
fn go() -> Option<Suite> {
    let files = [
        ("go.mod", "module bank\n"),
        ("orders/bank_test.go", include_str!("bank_test.go")),
        ("orders/word", "first"),
        ("refunds/bank_test.go", include_str!("bank_test.go")),
        ("refunds/word", "second"),
    ];
    let sandbox = project(("go", "version"), &files)?;
    Some(Suite {
        sandbox,
        runner: "go",
        case: "refunds › TestPay//_(GET)",
        position: ("bank_test.go", 27),
        items: ["./orders::TestPay// (GET)", "./refunds::TestPayTwice"],
        absent: "./orders::TestPay/absent",
        has_marks: false,
    })
}

fn jest() -> Option<Suite> {
    // Babel would take most of the time.
    let manifest = r#"{ "jest": { "transform": {} } }"#;
    let suite = [SUITE_IN_JAVASCRIPT, "jest.retryTimes(2);"].concat();
    let sandbox = node_project(manifest, "[id]/bank.test.js", &suite)?;
    Some(Suite {
        sandbox,
        runner: "jest",
        case: "[id]/bank.test.js › balance > marker #deposit()",
        position: ("/bank.test.js", 12),
        items: [
            "[id]/bank.test.js::balance > marker > #deposit()",
            "[id]/bank.test.js::/ (GET) twice",
        ],
        absent: "[id]/bank.test.js::absent",
        has_marks: false,
    })
}

#[test]
#[ignore = "needs Redis and Jest"]
fn no_run_of_jest_transforms_a_file_again() {
    let manifest = r#"{ "jest": { "transform": { "bank": "./transform.js" } } }"#;
    let Some(sandbox) = node_project(manifest, "bank.test.js", SUITE_IN_JAVASCRIPT) else { return };
    let transform = "exports.process = (code) => (console.error('transforming'), { code });";
    sandbox.write("transform.js", transform);
    let file =
        "version = 4\nhost.cache.builtin = 'redis'\n[test]\nrunner = 'jest'\nrepeat = false\n";
    let log_with = |keys: &str| {
        sandbox.write("cluster.toml", [file, keys].concat());
        sandbox.glomers(ONE_RUN).expect_code(0);
        sandbox.read("node-logs/test.log")
    };

    assert!(log_with("prepare = 'true'").contains("transforming"));
    assert!(!log_with("").contains("transforming"));
}

fn vitest() -> Option<Suite> {
    let manifest = r#"{ "devDependencies": { "vitest": "3" } }"#;
    let suite = SUITE_IN_JAVASCRIPT.replace("() => add", "{ retry: 2 }, () => add");
    let suite = ["import { describe, it } from 'vitest';\n", &suite].concat();
    let sandbox = node_project(manifest, "bank.test.js", &suite)?;
    Some(Suite {
        sandbox,
        runner: "vitest",
        case: "bank.test.js::balance > marker > #deposit",
        position: ("bank.test.js", 13),
        items: ["bank.test.js::balance > marker > #deposit()", "bank.test.js::/ (GET) twice"],
        absent: "bank.test.js::absent",
        has_marks: false,
    })
}

fn mocha() -> Option<Suite> {
    let manifest = r#"{
        "devDependencies": { "mocha": "10" },
        "mocha": { "spec": "other.js", "fgrep": "slow", "invert": true }
    }"#;
    let retries = "beforeEach(function () { this.currentTest.retries(2); });";
    let sandbox = node_project(manifest, "test/bank.js", &[SUITE_IN_JAVASCRIPT, retries].concat())?;
    sandbox.write("other.js", "it('is not in tests', () => {});");
    Some(Suite {
        sandbox,
        runner: "mocha",
        case: "balance > marker deposit()",
        position: ("test/bank.js", 12),
        items: ["test/bank.js::balance > marker > #deposit()", "test/bank.js::/ (GET) twice"],
        absent: "test/bank.js::absent",
        has_marks: false,
    })
}

fn node() -> Option<Suite> {
    let manifest = r#"{ "scripts": { "test": "node --test" } }"#;
    let subtests = "async (t) => { await t.test('a', () => add('first')); await t.test('b'); }";
    let suite = [
        "const { describe, it } = require('node:test');\n",
        &SUITE_IN_JAVASCRIPT.replace(r#"() => add("first")"#, subtests),
        "describe('other', () => it('#deposit()', () => {}));",
    ]
    .concat();
    let files = [("package.json", manifest), ("bank.test.js", &suite)];
    let sandbox = project(("node", "--version"), &files)?;
    Some(Suite {
        sandbox,
        runner: "node",
        case: "balance > marker › #deposit()",
        position: ("/bank.test.js", 13),
        items: ["bank.test.js::/ (GET) > a", "bank.test.js::other > #deposit()"],
        absent: "bank.test.js::absent",
        has_marks: false,
    })
}

fn cargo() -> Option<Suite> {
    let files = [
        ("Cargo.toml", "[package]\nname = 'bank'\nedition = '2021'\n"),
        (".cargo/config.toml", include_str!("cargo-config.toml")),
        ("build.rs", include_str!("build-script.rs.txt")),
        ("tests/api.rs", include_str!("bank.rs.txt")),
    ];
    let sandbox = project(("cargo", "--version"), &files)?;
    Some(Suite {
        sandbox,
        runner: "cargo",
        case: "bank/api › account::get",
        position: ("tests/api.rs", 23),
        items: ["--test=api::pay", "--test=api::account::get"],
        absent: "--test=api::absent",
        has_marks: false,
    })
}

fn maven() -> Option<Suite> {
    let files = [
        ("pom.xml", include_str!("pom.xml")),
        ("src/test/java/BankTest.java", include_str!("BankTest.java")),
    ];
    let sandbox = project(("mvn", "--version"), &files)?;
    Some(Suite {
        sandbox,
        runner: "maven",
        case: "BankTest › names(String)[2]",
        position: ("BankTest.java", 18),
        items: ["BankTest#names(String)[2]", "BankTest#payTwice"],
        absent: "BankTest#absent",
        has_marks: false,
    })
}

fn rspec() -> Option<Suite> {
    let files = [
        (".rspec", "--format documentation --require rspec/retry"),
        ("bank.rb", include_str!("bank.rb")),
        ("spec/bank_spec.rb", include_str!("bank_spec.rb")),
    ];
    let sandbox = project(("ruby", "-erequire'rspec';require'rspec/retry'"), &files)?;
    Some(Suite {
        sandbox,
        runner: "rspec",
        case: "spec/bank_spec.rb › balance > marker #deposit() adds",
        position: ("/bank.rb", 6),
        items: ["spec/bank_spec.rb[1:3:1]", "spec/bank_spec.rb:5"],
        absent: "spec/bank_spec.rb[1:77]",
        has_marks: true,
    })
}

fn minitest() -> Option<Suite> {
    let files = [
        ("test/test_helper.rb", ""),
        ("bank.rb", include_str!("bank.rb")),
        ("test/bank_test.rb", include_str!("bank_test.rb")),
    ];
    let sandbox = project(("ruby", "-erequire'minitest'"), &files)?;
    Some(Suite {
        sandbox,
        runner: "minitest",
        case: "BankTest#test_/pay/ (GET)",
        position: ("/bank.rb", 6),
        items: [
            "test/bank_test.rb::BankTest#test_pay",
            "test/bank_test.rb::BankTest#test_/pay/ (GET)",
        ],
        absent: "test/bank_test.rb::BankTest#test_absent",
        has_marks: true,
    })
}

/// Asserts that the log has lines with `marker`, and that they all have `expected`.
#[track_caller]
fn assert_each_line(log: &str, marker: &str, expected: &str) {
    let mut lines = log.lines().filter(|line| line.contains(marker));
    assert!(log.contains(marker) && lines.all(|line| line.contains(expected)), "{log}");
}

#[test]
fn a_shell_and_make_get_a_name_as_text_or_not_at_all() {
    const STORE: &str = "version = 4\n[host.store]\nrun = './server'\nready.port = 7000\n";
    let Some(sandbox) = has_virtual_time().then(Sandbox::new) else { return };
    sandbox.write("suite.c", include_str!("suite.c"));
    sandbox.write("server.c", "#include \"shop.h\"\nint main() { serve(store); }");
    sandbox.write("shop.h", include_str!("../nodes/shop.h"));
    compile(sandbox.path(), "cc -w -o suite suite.c");
    compile(sandbox.path(), "cc -w -o server server.c");
    sandbox.write("Makefile", "pasted:\n\t./suite $(CASE)\nquoted:\n\t./suite \"$$CASE\"\n");
    for (case, is_selected) in [
        ("sh -c './suite {case}'", false),
        ("make pasted CASE={case}", false),
        ("sh -c './suite \"$1\"' sh {case}", true),
        ("sh -c 'CASE=$1 make quoted' sh {case}", true),
    ] {
        let table = format!("[test]\nrun = './suite'\ncase = {case:?}\ndirectory = '.'");
        sandbox.write("cluster.toml", [STORE, &table].concat());
        let ended = sandbox.glomers("sweep --strategy points --seed 0");
        assert_eq!(ended.stdout.contains(SELECTION_PROBLEM), !is_selected, "{}", ended.stdout);
        let log = sandbox.read("node-logs/test.log");
        assert_each_line(&log, "] 1..", if is_selected { "1..1" } else { "1..2" });
        assert_eq!(log.contains("running the whole suite"), !is_selected, "{case}: {log}");
    }
}
