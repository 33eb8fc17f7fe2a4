//! A test client calls its application without a socket. Marks make each such call an operation.

use super::{change_test, django_project, project, set_variable};
use crate::support::{Ended, Sandbox};

/// Sweeps the first seeds of the plan, with a variable that the suite reads.
fn sweep_with(sandbox: &Sandbox, variable: &str, seeds: &str) -> Ended {
    change_test(sandbox, |test| set_variable(test, variable));
    sandbox.glomers(format!("sweep changed.toml --strategy points --seeds {seeds}"))
}

/// Executes the suite once under these faults. Returns the requests and the statuses of its marks,
/// and `write` for each request to Redis, in their order.
pub(super) fn traffic(sandbox: &Sandbox, keys: &str, faults: &str) -> Vec<String> {
    let test = format!("[test]\n{keys}\nrepeat = false");
    sandbox.write("cluster.toml", format!("version = 4\nhost.cache.builtin = 'redis'\n{test}"));
    sandbox.write("faults.txt", faults);
    sandbox.glomers("test --nemesis-script faults.txt --time-limit 1 --recovery-time 0 --seed 0");

    let logs = sandbox.glomers("logs --traffic");
    let entries = logs.expect_code(0).stdout.lines().filter_map(|line| {
        let (hosts, text) = line.split_once(" | ")?;
        match hosts.split_once("test → ")?.1.trim() {
            "test" => Some(text),
            _ => (!text.starts_with("connection ")).then_some("write"),
        }
    });
    entries.map(str::to_owned).collect()
}

#[test]
#[ignore = "needs Redis and Django"]
fn the_client_of_django_has_marks() {
    let Some(sandbox) = django_project() else { return };
    let expected = [["POST /first", "write", "200"], ["POST /second", "write", "200"]];
    assert_eq!(traffic(&sandbox, "runner = 'django'", ""), expected.concat());
}

#[test]
#[ignore = "needs Redis, pytest, Flask and Starlette"]
fn the_clients_of_flask_and_starlette_have_marks() {
    let files = [
        ("bank.py", include_str!("bank.py")),
        ("test_clients.py", include_str!("test_clients.py")),
        ("test_responses.py", include_str!("test_responses.py")),
    ];
    let needs = ("python3", "-cimport pytest, flask, starlette, httpx");
    let Some(sandbox) = project(needs, &files) else { return };
    let fails_background_task = r#"when cache answers "SET saved" from test reset this connection"#;
    let expected = [
        ["POST /flask", "write", "200"],
        ["POST /wsgi", "write", "200"],
        ["POST /starlette", "write", "200"],
        ["POST /httpx", "write", "200"],
        ["POST /order", "write", "303"],
        ["GET /receipt", "write", "200"],
        ["POST /later", "write", "200"],
    ];
    assert_eq!(traffic(&sandbox, "runner = 'pytest'", fails_background_task), expected.concat());
    assert!(sandbox.read("node-logs/test.log").contains("ConnectionResetError"));
}

#[test]
#[ignore = "needs Redis, Ruby and Rack::Test"]
fn the_client_of_rack_has_marks() {
    const SUITE: &str = "require 'minitest/autorun'\nrequire 'rack/test'\n\
        require_relative '../bank'\n\
        class RackTest < Minitest::Test\ninclude Rack::Test::Methods\n\
        def app = ->(_) { add('first') && [201, {}, []] }\n\
        def test_pay = assert(post('/pay').created?)\nend";
    let files = [("bank.rb", include_str!("bank.rb")), ("test/rack_test.rb", SUITE)];
    let Some(sandbox) = project(("ruby", "-erequire'rack/test'"), &files) else { return };
    assert_eq!(traffic(&sandbox, "runner = 'minitest'", ""), ["POST /pay", "write", "201"]);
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
