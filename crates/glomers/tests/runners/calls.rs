//! The runners mark each call from test code into the project.
//!
//! Each suite in the folder `calls` prepares its data with a request of its own, calls a method
//! that makes two writes, and then a function that reads. With `ATOMIC`, the method makes one
//! write.

use serde_json::Value;

use super::marks::traffic;
use super::{node_project, project};
use crate::support::requirements::is_installed;
use crate::support::{Ended, Sandbox};

/// A project, and the name of its runner.
struct Suite {
    sandbox: Sandbox,
    runner: &'static str,
    /// Further keys of the table `[test]`.
    keys: &'static str,
    /// The names of the method and the function.
    calls: [&'static str; 2],
    /// The position of the method's first write. Ruby has no stacks.
    position: Option<&'static str>,
}

impl Suite {
    fn test_keys(&self) -> String {
        format!("runner = '{}'\n{}", self.runner, self.keys)
    }

    fn assert_has_marks(&self) {
        let mut marks = traffic(&self.sandbox, &self.test_keys(), "");
        marks.retain(|line| line.starts_with("CALL") || line == "write");
        let [transfer, register] = self.calls.map(|name| format!("CALL /{name}"));
        let position = |text: &str| marks.iter().position(|line| line == text);

        let (transfer, register) =
            position(&transfer).zip(position(&register)).expect("it has both");
        assert_eq!(marks[..transfer], ["write"], "only the fixture precedes the call");
        assert!(marks[transfer + 1..register].iter().all(|line| line == "write"), "{marks:?}");
    }

    fn sweep(&self, keys: &str, seeds: u64) -> Ended {
        let host = "[host.cache]\nbuiltin = 'redis'\nfaults = ['reset']";
        let test = format!("[test]\n{}\n{keys}", self.test_keys());
        self.sandbox.write("cluster.toml", format!("version = 4\n{host}\n{test}"));
        let options = "--strategy points --concurrency 1 --format json";
        self.sandbox.glomers(format!("sweep {options} --seeds 0..{seeds}"))
    }

    fn assert_finds_only_a_half_done_call(&self) {
        let broken = self.sweep("", 3);
        broken.expect_code(2).expect_noted(&[&format!("{}() is half done", self.calls[0])]);
        broken.expect_noted(self.position.as_slice());
        let results: Value = broken.stdout.parse().expect("it is JSON");
        assert_eq!(results["rows"].as_array().map(Vec::len), Some(1), "{results}");

        let correct = self.sweep("env.ATOMIC = '1'", 1);
        let results: Value = correct.expect_code(0).stdout.parse().expect("it is JSON");
        let first_pass = &results["coverage"]["first-pass"]["known"];
        assert_eq!(first_pass, if self.position.is_some() { 1 } else { 2 }, "{results}");
    }
}

macro_rules! test_suites {
    ($($suite:ident: $needs:literal, $needs_more:literal,)*) => {$(
        mod $suite {
            #[test]
            #[ignore = $needs]
            fn marks_only_the_outermost_calls_of_the_project() {
                let Some(suite) = super::$suite() else { return };
                suite.assert_has_marks();
            }

            #[test]
            #[ignore = $needs_more]
            fn finds_a_half_done_call_and_passes_its_twin() {
                let Some(suite) = super::$suite() else { return };
                suite.assert_finds_only_a_half_done_call();
            }
        }
    )*};
}

test_suites! {
    django: "needs Redis and Django", "full: takes long",
    go: "needs Redis and Go", "needs Redis and Go",
    jest: "needs Redis and Jest", "full: takes long",
    jest_with_modules: "needs Redis and Jest", "full: takes long",
    minitest: "needs Redis and Ruby", "full: takes long",
    mocha: "needs Redis and Mocha", "full: takes long",
    node: "needs Redis and Node.js", "needs Redis and Node.js",
    pytest: "needs Redis and pytest", "full: takes long",
    rspec: "needs Redis and RSpec", "full: takes long",
    vitest: "needs Redis and Vitest", "full: takes long",
}

fn go() -> Option<Suite> {
    let files = [
        ("go.mod", "module ledger\n"),
        ("ledger.go", include_str!("calls/ledger.go")),
        ("ledger_test.go", include_str!("calls/ledger_test.go")),
        ("driver/driver.go", include_str!("calls/driver.go")),
    ];
    let sandbox = project(("go", "version"), &files)?;
    let calls = ["Account.Transfer", "Register"];
    Some(Suite { sandbox, runner: "go", keys: "", calls, position: Some("ledger.go:18") })
}

#[test]
#[ignore = "needs Redis and Go"]
fn a_handler_of_go_has_the_mark_of_its_request() {
    let Some(Suite { sandbox, .. }) = go() else { return };
    let traffic = traffic(&sandbox, "runner = 'go'", "");
    assert!(traffic.ends_with(&["POST /users", "write", "201"].map(str::to_owned)), "{traffic:?}");
}

#[test]
#[ignore = "needs Redis and Go"]
fn a_lost_request_that_is_taken_for_a_conflict_is_listed() {
    let Some(suite) = go() else { return };
    let keys = "tests = ['.::TestRegister']\n";
    suite.sweep(keys, 2).expect_code(0);

    let keys = format!("{keys}env.CONFLICT = '1'");
    suite.sweep(&keys, 2).expect_code(2).expect_noted(&["already registered"]);
    suite.sandbox.glomers("accept 1").expect_code(0);
    suite.sweep(&keys, 2).expect_code(0);
}

fn python(runner: &'static str, module: &str) -> Option<Suite> {
    let files = [
        ("ledger.py", include_str!("calls/ledger.py")),
        ("test_ledger.py", include_str!("calls/test_ledger.py")),
        ("vendor/driver.py", include_str!("calls/driver.py")),
        ("driver.py", "from vendor.driver import send\n"),
    ];
    let sandbox = project(("python3", module), &files)?;
    let calls = ["Account.transfer", "register"];
    Some(Suite { sandbox, runner, keys: "", calls, position: Some("ledger.py:19") })
}

fn pytest() -> Option<Suite> {
    python("pytest", "-cimport pytest")
}

fn django() -> Option<Suite> {
    let suite = python("django", "-cimport django")?;
    suite.sandbox.write("manage.py", include_str!("django/manage.py"));
    suite.sandbox.write("views.py", "urlpatterns = []\n");
    Some(suite)
}

/// The project consists of ES modules, and its driver is in a folder of its own.
fn javascript(runner: &'static str, manifest: &str, imports: &str) -> Option<Suite> {
    let suite = [imports, include_str!("calls/ledger.test.js")].concat();
    let sandbox = node_project(manifest, "test/ledger.test.js", &suite)?;
    sandbox.write("src/pg.js", "export { default } from \"pg\";\n");
    sandbox.write("src/ledger.js", include_str!("calls/ledger.js"));
    sandbox.write("src/node_modules/pg/package.json", r#"{ "main": "lib/client.js" }"#);
    sandbox.write("src/node_modules/pg/lib/client.js", include_str!("calls/client.js"));
    let calls = ["Account.transfer", "register"];
    Some(Suite { sandbox, runner, keys: "", calls, position: Some("src/ledger.js:8") })
}

const MODULES: &str = r#"{ "type": "module", "jest": { "transform": {} } }"#;

/// Babel compiles the modules to CommonJS, and moves their lines.
fn jest() -> Option<Suite> {
    let manifest = r#"{ "babel": { "plugins": ["@babel/plugin-transform-modules-commonjs"] } }"#;
    javascript("jest", manifest, "")
}

fn jest_with_modules() -> Option<Suite> {
    let keys = "env.NODE_OPTIONS = '--experimental-vm-modules'";
    Some(Suite { keys, ..javascript("jest", MODULES, "")? })
}

fn mocha() -> Option<Suite> {
    javascript("mocha", MODULES, "")
}

fn node() -> Option<Suite> {
    javascript("node", MODULES, "import { it } from 'node:test';\n")
}

fn vitest() -> Option<Suite> {
    javascript("vitest", MODULES, "import { it } from 'vitest';\n")
}

fn ruby(runner: &'static str, path: &str, suite: &str) -> Option<Suite> {
    let suite = suite
        .replace("TRANSFER", "send_command('SET fixture 1') && Account.new.transfer")
        .replace("REQUIRE", "require_relative '../ledger'");
    let files = [
        ("ledger.rb", include_str!("calls/ledger.rb")),
        ("vendor/driver.rb", include_str!("calls/driver.rb")),
        (path, &suite),
    ];
    let sandbox = project(("ruby", &format!("-erequire'{runner}'")), &files)?;
    Some(Suite {
        sandbox,
        runner,
        keys: "",
        calls: ["Account.transfer", "register"],
        position: None,
    })
}

fn minitest() -> Option<Suite> {
    let suite = "require 'minitest/autorun'\nREQUIRE\nclass LedgerTest < Minitest::Test\n\
        def test_both = assert(TRANSFER && register)\nend";
    ruby("minitest", "test/ledger_test.rb", suite)
}

fn rspec() -> Option<Suite> {
    let suite = "REQUIRE\nRSpec.describe('ledger') { it('pays') { TRANSFER && register } }";
    ruby("rspec", "spec/ledger_spec.rb", suite)
}

#[test]
#[ignore = "full: needs Redis and Go"]
fn a_busy_poller_cuts_the_wait_for_a_reading_short() {
    let Some(suite) = go() else { return };
    suite.sandbox.write("poller.go", include_str!("calls/poller.go"));
    let ended = suite.sweep("tests = ['.::TestTransfer']\nenv.ATOMIC = '1'\nrepeat = false", 1);
    ended.expect_code(0).expect_noted(&["busy poller"]);
}

#[test]
#[ignore = "needs Redis and pytest"]
fn a_teardown_that_waits_for_the_server_is_no_part_of_its_case() {
    let files = [
        ("cluster.toml", "version = 4\nhost.cache.builtin = 'redis'\ntest.runner = 'pytest'"),
        ("driver.py", include_str!("calls/driver.py")),
        ("test_teardown.py", include_str!("calls/test_teardown.py")),
    ];
    let Some(sandbox) = project(("python3", "-cimport pytest"), &files) else { return };
    let ended = sandbox.glomers("sweep --strategy outages --concurrency 1 --seed 0 --format json");
    let results: Value = ended.expect_code(0).stdout.parse().expect("it is JSON");
    assert_eq!(results["cases"][0]["interrupted"], 1, "{results}");
}

#[test]
#[ignore = "needs PostgreSQL and Django"]
fn the_cases_of_django_commit_unless_they_fail_that_way() {
    const CLUSTER: &str = "version = 4\n[host.db]\nbuiltin = 'postgres'\nfaults = ['reset']\n\
        env.POSTGRES_HOST_AUTH_METHOD = 'trust'\n[test]\nrunner = 'django'";
    let files = [
        ("cluster.toml", CLUSTER),
        ("manage.py", include_str!("commits/manage.py")),
        ("shop/__init__.py", ""),
        ("shop/models.py", include_str!("commits/models.py")),
        ("shop/tests.py", include_str!("commits/tests.py")),
    ];
    let sandbox = project(("python3", "-cimport django, psycopg2"), &files);
    let Some(sandbox) = sandbox.filter(|_| is_installed("initdb", "--version")) else { return };
    let ended = sandbox.glomers("sweep --strategy points --concurrency 1 --seeds 0..1");
    ended.expect_code(2).expect_said(&[
        "place_order() is half done",
        "shop/models.py:13",
        "test_b_in_transaction, which fails if it commits",
    ]);
}

#[test]
#[ignore = "full: needs PostgreSQL and Active Record"]
fn the_cases_of_rails_commit_unless_they_fail_that_way() {
    const CLUSTER: &str = "version = 4\n[host.db]\nbuiltin = 'postgres'\nfaults = ['reset']\n\
        init = 'schema.sql'\nenv.POSTGRES_HOST_AUTH_METHOD = 'trust'\n[test]\nrunner = 'minitest'";
    const SCHEMA: &str = r#"
        create table orders (id serial primary key, details jsonb);
        create table payments (id serial primary key);
        insert into orders (details) values ('{"note": "it''s old"}');"#;
    let files = [
        ("cluster.toml", CLUSTER),
        ("schema.sql", SCHEMA),
        ("shop.rb", include_str!("commits/shop.rb")),
        ("test/shop_test.rb", include_str!("commits/shop_test.rb")),
    ];
    let sandbox = project(("ruby", "-erequire'active_record';require'pg'"), &files);
    let Some(sandbox) = sandbox.filter(|_| is_installed("initdb", "--version")) else { return };
    let ended = sandbox.glomers("sweep --strategy points --concurrency 1 --seeds 0..1");
    ended.expect_code(2).expect_said(&[
        "place_order() is half done",
        "test_in_transaction, which fails if it commits",
    ]);
}
