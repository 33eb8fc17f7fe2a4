//! Each built-in runner, with the real program: `glomers init` detects it, a correct suite passes,
//! each fault runs exactly one case, a retry that doubles a write gets a row, and nothing connects
//! to a real server.
//!
//! Each suite in this folder has two cases that write to Redis. Their names have special
//! characters, and are parts of the names of other cases.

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

/// Sweeps the first seeds of the plan, with a variable that the suite reads.
fn sweep_with(sandbox: &Sandbox, variable: &str, seeds: &str) -> Ended {
    let text = fs::read_to_string(sandbox.path().join("cluster.toml")).expect("it is written");
    sandbox.write("changed.toml", text.replace("[test]", &format!("[test]\nenv.{variable} = '1'")));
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

/// A lost reply fails the suite at `position`: the end of a file's path, and a line.
#[track_caller]
fn check(project: Option<Sandbox>, runner: &str, case: &str, position: (&str, u32)) {
    let Some(sandbox) = project else { return };
    let real_server = listen_at_address_of_redis(&sandbox);
    sandbox.glomers("init").expect_code(0).expect_noted(&[&format!("runner {runner}")]);

    // The plan begins with a lost reply in each case that writes.
    let correct = sandbox.glomers("sweep --strategy points --seeds 0..2");
    correct.expect_code(0).expect_said(&["2 interrupted", "data compared after 2 of 2", case]);
    assert!(!correct.stdout.contains(SELECTION_PROBLEM), "{}", correct.stdout);

    let (file, line) = position;
    let log = sandbox.read("node-logs/test.log");
    assert_each_line(&log, "stack of failure", &format!(r#"{file}","line":{line}"#));

    sweep_with(&sandbox, "RETRY", "0..1").expect_code(2).expect_said(&["takes effect twice"]);

    let connection = real_server.accept().map(drop).map_err(|error| error.kind());
    assert_eq!(connection, Err(ErrorKind::WouldBlock), "the real server has a connection");
}

#[test]
#[ignore = "needs Redis and pytest"]
fn pytest() {
    let files = [("pytest.ini", ""), ("tests/test_bank.py", include_str!("test_bank.py"))];
    let case = "tests.test_bank.TestAccount::test_get[Ann Lee (owner)]";
    check(project(("python3", "-cimport pytest"), &files), "pytest", case, ("/test_bank.py", 11));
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
    check(django_project(), "django", "test_bank.BankTest.test_pay", ("/bank.py", 10));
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
    check(
        project(("go", "version"), &files),
        "go",
        "refunds › TestPay//_(GET)",
        ("bank_test.go", 27),
    );
}

#[test]
#[ignore = "needs Redis and Jest"]
fn jest() {
    // Babel would take most of the time.
    let manifest = r#"{ "jest": { "transform": {} } }"#;
    let project = node_project(manifest, "bank.test.js", SUITE_IN_JAVASCRIPT);
    check(project, "jest", "bank.test.js › balance > marker #deposit()", ("/bank.test.js", 12));
}

#[test]
#[ignore = "needs Redis and Jest"]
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
    let suite = ["import { describe, it } from 'vitest';\n", SUITE_IN_JAVASCRIPT].concat();
    let case = "bank.test.js::balance > marker > #deposit";
    check(node_project(manifest, "bank.test.js", &suite), "vitest", case, ("bank.test.js", 13));
}

#[test]
#[ignore = "needs Redis and Mocha"]
fn mocha() {
    let manifest = r#"{ "devDependencies": { "mocha": "10" } }"#;
    let project = node_project(manifest, "test/bank.js", SUITE_IN_JAVASCRIPT);
    check(project, "mocha", "balance > marker deposit()", ("test/bank.js", 12));
}

#[test]
#[ignore = "needs Redis and Node.js"]
fn node() {
    let manifest = r#"{ "scripts": { "test": "node --test" } }"#;
    let suite = ["const { describe, it } = require('node:test');\n", SUITE_IN_JAVASCRIPT].concat();
    let files = [("package.json", manifest), ("bank.test.js", &suite)];
    check(
        project(("node", "--version"), &files),
        "node",
        "balance > marker › #deposit()",
        ("/bank.test.js", 13),
    );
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
    check(
        project(("cargo", "--version"), &files),
        "cargo",
        "bank/api › account::get",
        ("tests/api.rs", 23),
    );
}

#[test]
#[ignore = "needs Redis and Maven"]
fn maven() {
    let files = [
        ("pom.xml", include_str!("pom.xml")),
        ("src/test/java/BankTest.java", include_str!("BankTest.java")),
    ];
    check(
        project(("mvn", "--version"), &files),
        "maven",
        "BankTest › names(String)[2]",
        ("BankTest.java", 14),
    );
}

#[test]
#[ignore = "needs Redis and RSpec"]
fn rspec() {
    let files = [
        (".rspec", "--format documentation"),
        ("bank.rb", include_str!("bank.rb")),
        ("spec/bank_spec.rb", include_str!("bank_spec.rb")),
    ];
    let case = "spec/bank_spec.rb › balance > marker #deposit() adds";
    check(project(("rspec", "--version"), &files), "rspec", case, ("/bank.rb", 6));
}

#[test]
#[ignore = "needs Redis and Ruby"]
fn minitest() {
    let files = [
        ("test/test_helper.rb", ""),
        ("bank.rb", include_str!("bank.rb")),
        ("test/bank_test.rb", include_str!("bank_test.rb")),
    ];
    check(
        project(("ruby", "-erequire'minitest'"), &files),
        "minitest",
        "BankTest#test_/ (GET)",
        ("/bank.rb", 6),
    );
}

#[test]
#[ignore = "needs Redis and Django"]
fn a_call_of_the_client_of_django_can_be_half_done() {
    let Some(sandbox) = django_project() else { return };
    sandbox.glomers("init").expect_code(0);
    let ended = sweep_with(&sandbox, "SPLIT", "0..4");
    ended.expect_code(2).expect_said(&["POST /first is half done", "POST /second is half done"]);
}

#[test]
#[ignore = "needs Redis, pytest, Flask and Starlette"]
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
#[ignore = "needs Redis, pytest and Starlette"]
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
#[ignore = "needs Redis and Ruby"]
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
