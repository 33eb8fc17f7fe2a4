//! Each built-in runner, with the real program: `glomers init` detects it, a correct suite passes,
//! each fault runs exactly one case, a retry that doubles a write gets a row, and nothing connects
//! to a real server.
//!
//! Each suite in this folder has two cases that write to Redis. Their names have special
//! characters, and are parts of the names of other cases. Where a runner can retry a case, the
//! suite asks for that, which would double its write.

mod build;

use std::io::ErrorKind;
use std::net::TcpListener;
use std::os::unix::fs::symlink;
use std::path::Path;
use std::{env, fs};

use ignore::WalkBuilder;

use crate::support::requirements::{is_installed, skip};
use crate::support::{Ended, Sandbox, compile, has_virtual_time};

/// A sweep mentions this if the run of one case selects anything else.
const SELECTION_PROBLEM: &str = "command `case`";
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

/// Sweeps the first seeds of the plan, with a variable that the suite reads.
fn sweep_with(sandbox: &Sandbox, variable: &str, seeds: &str) -> Ended {
    change_test(sandbox, |test| set_variable(test, variable));
    sandbox.glomers(format!("sweep changed.toml --strategy points --seeds {seeds}"))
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

/// What [`check`] expects of a project.
struct Expected<'a> {
    runner: &'a str,
    /// A case that writes, as reports name it.
    case: &'a str,
    /// Where a lost reply fails the suite: the end of a file's path, and a line.
    position: (&'a str, u32),
    /// Items of the key `tests` that select one case each. The first case writes.
    items: [&'a str; 2],
    /// An item that selects nothing.
    absent: &'a str,
}

#[track_caller]
fn check(project: Option<Sandbox>, expected: &Expected<'_>) {
    let &Expected { runner, case, position: (file, line), items, absent } = expected;
    let Some(sandbox) = project else { return };
    let real_server = listen_at_address_of_redis(&sandbox);
    sandbox.glomers("init").expect_code(0).expect_noted(&[&format!("runner {runner}")]);

    // The plan begins with a lost reply in each case that writes.
    let correct = sandbox.glomers("sweep --strategy points --seeds 0..2");
    correct.expect_code(0).expect_said(&["2 interrupted", "data compared after 2 of 2", case]);
    assert!(!correct.stdout.contains(SELECTION_PROBLEM), "{}", correct.stdout);

    let log = sandbox.read("node-logs/test.log");
    assert_each_line(&log, "stack of failure", &format!(r#"{file}","line":{line}"#));

    change_test(&sandbox, |test| {
        set_items(test, &items);
        set_variable(test, "RETRY");
    });
    let retrying = sandbox.glomers("sweep changed.toml --strategy points --seeds 0..1");
    retrying.expect_code(2).expect_said(&["2 cases", "takes effect twice"]);

    change_test(&sandbox, |test| set_items(test, &[items[1], absent]));
    let misspelled = sandbox.glomers("test --cluster changed.toml --nemesis none --time-limit 1");
    let report = [misspelled.stdout, misspelled.stderr].concat();
    let name = absent.rsplit([':', '#', '.']).next().expect("it has a name");
    assert!(misspelled.code != Some(0) && report.contains(name), "{report}");

    let connection = real_server.accept().map(drop).map_err(|error| error.kind());
    assert_eq!(connection, Err(ErrorKind::WouldBlock), "the real server has a connection");
}

#[test]
#[ignore = "needs Redis and pytest"]
fn pytest() {
    let files = [("pytest.ini", ""), ("tests/test_bank.py", include_str!("test_bank.py"))];
    let project = project(("python3", "-cimport pytest, pytest_rerunfailures"), &files);
    let expected = Expected {
        runner: "pytest",
        case: "tests.test_bank.TestAccount::test_get[Ann Lee (owner)]",
        position: ("/test_bank.py", 11),
        items: ["tests/test_bank.py::test_pay", "tests/test_bank.py::TestAccount::test_get[Bob]"],
        absent: "tests/test_bank.py::test_absent",
    };
    check(project, &expected);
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
    let file = "version = 4\nhost.cache.builtin = 'redis'\ntest.runner = 'pytest'\n";
    let files = [("cluster.toml", file), ("test_garbage.py", suite)];
    let Some(sandbox) = project(("python3", "-cimport pytest"), &files) else { return };
    sandbox.glomers("test --nemesis none --time-limit 1").expect_code(0);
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

#[test]
#[ignore = "needs Redis and Django"]
fn django() {
    let project = django_project();
    let expected = Expected {
        runner: "django",
        case: "test_bank.BankTest.test_pay",
        position: ("/bank.py", 10),
        items: ["test_bank.BankTest.test_pay", "test_bank.BankTest.test_get"],
        absent: "test_bank.BankTest.test_absent",
    };
    check(project, &expected);
}

#[test]
#[ignore = "needs Redis and Go"]
fn go_with_equal_names_in_two_packages() {
    let files = [
        ("go.mod", "module bank\n"),
        ("orders/bank_test.go", include_str!("bank_test.go")),
        ("orders/word", "first"),
        ("refunds/bank_test.go", include_str!("bank_test.go")),
        ("refunds/word", "second"),
    ];
    let project = project(("go", "version"), &files);
    let expected = Expected {
        runner: "go",
        case: "refunds › TestPay//_(GET)",
        position: ("bank_test.go", 27),
        items: ["./orders::TestPay// (GET)", "./refunds::TestPayTwice"],
        absent: "./orders::TestPay/absent",
    };
    check(project, &expected);
}

#[test]
#[ignore = "needs Redis and Jest"]
fn jest() {
    // Babel would take most of the time.
    let manifest = r#"{ "jest": { "transform": {} } }"#;
    let suite = [SUITE_IN_JAVASCRIPT, "jest.retryTimes(2);"].concat();
    let project = node_project(manifest, "[id]/bank.test.js", &suite);
    let expected = Expected {
        runner: "jest",
        case: "[id]/bank.test.js › balance > marker #deposit()",
        position: ("/bank.test.js", 12),
        items: [
            "[id]/bank.test.js::balance > marker > #deposit()",
            "[id]/bank.test.js::/ (GET) twice",
        ],
        absent: "[id]/bank.test.js::absent",
    };
    check(project, &expected);
}

#[test]
#[ignore = "full: needs Redis and Jest"]
fn no_run_of_jest_transforms_a_file_again() {
    let manifest = r#"{ "jest": { "transform": { "bank": "./transform.js" } } }"#;
    let Some(sandbox) = node_project(manifest, "bank.test.js", SUITE_IN_JAVASCRIPT) else { return };
    let transform = "exports.process = (code) => (console.error('transforming'), { code });";
    sandbox.write("transform.js", transform);
    let file = "version = 4\nhost.cache.builtin = 'redis'\ntest.runner = 'jest'\n";
    let log_with = |keys: &str| {
        sandbox.write("cluster.toml", [file, keys].concat());
        sandbox.glomers("test --nemesis none --time-limit 1").expect_code(0);
        sandbox.read("node-logs/test.log")
    };

    assert!(log_with("test.prepare = 'true'").contains("transforming"));
    assert!(!log_with("").contains("transforming"));
}

#[test]
#[ignore = "needs Redis and Vitest"]
fn vitest() {
    let manifest = r#"{ "devDependencies": { "vitest": "3" } }"#;
    let suite = SUITE_IN_JAVASCRIPT.replace("() => add", "{ retry: 2 }, () => add");
    let suite = ["import { describe, it } from 'vitest';\n", &suite].concat();
    let project = node_project(manifest, "bank.test.js", &suite);
    let expected = Expected {
        runner: "vitest",
        case: "bank.test.js::balance > marker > #deposit",
        position: ("bank.test.js", 13),
        items: ["bank.test.js::balance > marker > #deposit()", "bank.test.js::/ (GET) twice"],
        absent: "bank.test.js::absent",
    };
    check(project, &expected);
}

#[test]
#[ignore = "needs Redis and Mocha"]
fn mocha() {
    let manifest = r#"{
        "devDependencies": { "mocha": "10" },
        "mocha": { "spec": "other.js", "fgrep": "slow", "invert": true }
    }"#;
    let retries = "beforeEach(function () { this.currentTest.retries(2); });";
    let project = node_project(manifest, "test/bank.js", &[SUITE_IN_JAVASCRIPT, retries].concat());
    if let Some(sandbox) = &project {
        sandbox.write("other.js", "it('is not in tests', () => {});");
    }
    let expected = Expected {
        runner: "mocha",
        case: "balance > marker deposit()",
        position: ("test/bank.js", 12),
        items: ["test/bank.js::balance > marker > #deposit()", "test/bank.js::/ (GET) twice"],
        absent: "test/bank.js::absent",
    };
    check(project, &expected);
}

#[test]
#[ignore = "needs Redis and Node.js"]
fn node() {
    let manifest = r#"{ "scripts": { "test": "node --test" } }"#;
    let subtests = "async (t) => { await t.test('a', () => add('first')); await t.test('b'); }";
    let suite = [
        "const { describe, it } = require('node:test');\n",
        &SUITE_IN_JAVASCRIPT.replace(r#"() => add("first")"#, subtests),
        "describe('other', () => it('#deposit()', () => {}));",
    ]
    .concat();
    let files = [("package.json", manifest), ("bank.test.js", &suite)];
    let project = project(("node", "--version"), &files);
    let expected = Expected {
        runner: "node",
        case: "balance > marker › #deposit()",
        position: ("/bank.test.js", 13),
        items: ["bank.test.js::/ (GET) > a", "bank.test.js::other > #deposit()"],
        absent: "bank.test.js::absent",
    };
    check(project, &expected);
}

#[test]
#[ignore = "needs Redis"]
fn cargo() {
    let files = [
        ("Cargo.toml", "[package]\nname = 'bank'\nedition = '2021'\n"),
        (".cargo/config.toml", include_str!("cargo-config.toml")),
        ("build.rs", include_str!("build-script.rs.txt")),
        ("tests/api.rs", include_str!("bank.rs.txt")),
    ];
    let project = project(("cargo", "--version"), &files);
    let expected = Expected {
        runner: "cargo",
        case: "bank/api › account::get",
        position: ("tests/api.rs", 23),
        items: ["--test=api::pay", "--test=api::account::get"],
        absent: "--test=api::absent",
    };
    check(project, &expected);
}

#[test]
#[ignore = "needs Redis and Maven"]
fn maven() {
    let files = [
        ("pom.xml", include_str!("pom.xml")),
        ("src/test/java/BankTest.java", include_str!("BankTest.java")),
    ];
    let project = project(("mvn", "--version"), &files);
    let expected = Expected {
        runner: "maven",
        case: "BankTest › names(String)[2]",
        position: ("BankTest.java", 18),
        items: ["BankTest#names(String)[2]", "BankTest#payTwice"],
        absent: "BankTest#absent",
    };
    check(project, &expected);
}

#[test]
#[ignore = "needs Redis and RSpec"]
fn rspec() {
    let files = [
        (".rspec", "--format documentation --require rspec/retry"),
        ("bank.rb", include_str!("bank.rb")),
        ("spec/bank_spec.rb", include_str!("bank_spec.rb")),
    ];
    let project = project(("ruby", "-erequire'rspec';require'rspec/retry'"), &files);
    let expected = Expected {
        runner: "rspec",
        case: "spec/bank_spec.rb › balance > marker #deposit() adds",
        position: ("/bank.rb", 6),
        items: ["spec/bank_spec.rb[1:3:1]", "spec/bank_spec.rb:5"],
        absent: "spec/bank_spec.rb[1:77]",
    };
    check(project, &expected);
}

#[test]
#[ignore = "needs Redis and Ruby"]
fn minitest() {
    let files = [
        ("test/test_helper.rb", ""),
        ("bank.rb", include_str!("bank.rb")),
        ("test/bank_test.rb", include_str!("bank_test.rb")),
    ];
    let project = project(("ruby", "-erequire'minitest'"), &files);
    let expected = Expected {
        runner: "minitest",
        case: "BankTest#test_/pay/ (GET)",
        position: ("/bank.rb", 6),
        items: [
            "test/bank_test.rb::BankTest#test_pay",
            "test/bank_test.rb::BankTest#test_/pay/ (GET)",
        ],
        absent: "test/bank_test.rb::BankTest#test_absent",
    };
    check(project, &expected);
}

#[test]
#[ignore = "full: needs Redis and Django"]
fn a_call_of_the_client_of_django_can_be_half_done() {
    let Some(sandbox) = django_project() else { return };
    sandbox.glomers("init").expect_code(0);
    let ended = sweep_with(&sandbox, "SPLIT", "0..4");
    ended.expect_code(2).expect_said(&["POST /first is half done", "POST /second is half done"]);
}

#[test]
#[ignore = "full: needs Redis, pytest, Flask and Starlette"]
fn a_call_of_the_clients_of_flask_and_starlette_can_be_half_done() {
    let files = [
        ("pytest.ini", ""),
        ("bank.py", include_str!("bank.py")),
        ("test_clients.py", include_str!("test_clients.py")),
    ];
    let needs = ("python3", "-cimport pytest, flask, starlette, httpx");
    let Some(sandbox) = project(needs, &files) else { return };
    sandbox.glomers("init").expect_code(0);

    let ended = sweep_with(&sandbox, "SPLIT", "0..8");
    let rows = ["flask", "wsgi", "starlette", "httpx"].map(|it| format!("POST /{it} is half done"));
    ended.expect_code(2).expect_said(&rows.each_ref().map(String::as_str));
    assert!(!ended.stdout.contains("at test → test"), "a fault has hit a mark: {}", ended.stdout);
}

#[test]
#[ignore = "full: needs Redis, pytest and Starlette"]
fn a_mark_has_the_request_and_the_status_that_a_client_on_a_socket_would_see() {
    let files = [
        ("pytest.ini", ""),
        ("bank.py", include_str!("bank.py")),
        ("test_responses.py", include_str!("test_responses.py")),
    ];
    let Some(sandbox) = project(("python3", "-cimport pytest, starlette"), &files) else { return };
    sandbox.glomers("init").expect_code(0);

    let ended = sandbox.glomers("sweep --strategy points --seeds 0..3");
    ended.expect_code(2).expect_said(&["\"SET saved\", in POST /later"]);
    assert!(!ended.stdout.contains("half done"), "{}", ended.stdout);
}

#[test]
#[ignore = "full: needs Redis and Ruby"]
fn the_mark_of_the_guide_makes_a_call_of_rack_an_operation() {
    const SUITE: &str = "APP = GlomersMark.new(->(_) { add('first') && add('second') && [200] })\n\
        class RackTest < Minitest::Test\n\
        def test_pay = assert APP.call('REQUEST_METHOD' => 'POST', 'PATH_INFO' => '/pay')\nend";
    let guide = include_str!("../../../../docs/src/direct-calls.md");
    let (_, rest) = guide.split_once("```ruby").expect("the guide has the listing");
    let (mark, _) = rest.split_once("```").expect("it ends");

    let suite = ["require 'minitest/autorun'\n", include_str!("bank.rb"), mark, SUITE].concat();
    let files = [("test/test_helper.rb", ""), ("test/rack_test.rb", &suite)];
    let Some(sandbox) = project(("ruby", "-erequire'minitest'"), &files) else { return };
    sandbox.glomers("init").expect_code(0);
    let ended = sandbox.glomers("sweep --strategy points --seeds 0..2");
    ended.expect_code(2).expect_said(&["POST /pay is half done"]);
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
