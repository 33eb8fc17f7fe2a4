//! The page of a run: its data over HTTP, and its scripts in Node.js.

use std::fs;
use std::path::Path;
use std::process::Command;

use crate::support::requirements::is_installed;
use crate::support::server::Server;
use crate::support::{Sandbox, program};

/// A run of the echo node, and the path of its page below `/runs/`.
fn echo_run(sandbox: &Sandbox) -> String {
    let options = "--node-count 2 --time-limit 1 --rate 40";
    sandbox.glomers(format!("test -w echo --bin {} {options}", program("echo"))).expect_code(0);
    let directory = fs::canonicalize(sandbox.run_directory()).expect("the run has a directory");
    format!("echo/{}", directory.file_name().expect("it has a name").to_string_lossy())
}

/// The JSON before the columns.
fn head_of(data: &[u8]) -> serde_json::Value {
    assert_eq!(&data[..4], b"GLMP");
    let length = u32::from_le_bytes(data[4..8].try_into().expect("four bytes")) as usize;
    serde_json::from_slice(&data[8..8 + length]).expect("the head is JSON")
}

#[test]
fn the_data_has_every_message_and_operation() {
    let sandbox = Sandbox::new();
    let run = echo_run(&sandbox);
    let server = Server::start(&sandbox);
    let (_, data) = server.get(&format!("/data/{run}"));
    let head = head_of(&data);
    let results: serde_json::Value =
        serde_json::from_str(&sandbox.read("results.json")).expect("the results are JSON");
    assert_eq!(head["messages"], results["net"]["all"]["msg-count"]);
    assert_eq!(head["operations"], results["stats"]["count"]);
    assert_eq!(head["trouble"], serde_json::Value::Null);
    let kinds: Vec<&str> =
        head["kinds"].as_array().expect("a list").iter().filter_map(|kind| kind.as_str()).collect();
    assert_eq!(kinds, ["init", "init_ok", "echo", "echo_ok"]);
    let [messages, operations] =
        ["messages", "operations"].map(|name| head[name].as_u64().expect("a number"));
    let head_bytes = u64::from(u32::from_le_bytes(data[4..8].try_into().expect("four bytes")));
    assert_eq!(data.len() as u64, 8 + head_bytes + 39 * messages + 31 * operations);

    // Messages and operations share a clock. The first four messages initialize the nodes, and the
    // fifth is the request of the first operation.
    let number = |index: u64| {
        let at = (8 + head_bytes + 8 * index) as usize;
        f64::from_le_bytes(data[at..at + 8].try_into().expect("eight bytes"))
    };
    let [sent, begun, ended] = [number(4), number(3 * messages), number(3 * messages + operations)];
    assert!(
        number(0) < 0.0 && begun <= sent && sent <= ended,
        "{begun} to {ended}, sent at {sent}"
    );

    let (_, body) = server.get(&format!("/detail/{run}?message=0"));
    assert!(String::from_utf8_lossy(&body).contains("init"));
    let (_, found) = server.get(&format!("/detail/{run}?text=init_ok"));
    let found: serde_json::Value = serde_json::from_slice(&found).expect("it is JSON");
    assert_eq!(found["messages"].as_array().map(Vec::len), Some(2));
    let (_, trail) = server.get(&format!("/detail/{run}?value=n0"));
    let trail: serde_json::Value = serde_json::from_slice(&trail).expect("it is JSON");
    assert_eq!(
        (trail["subject"].as_str(), trail["left-out"].as_u64()),
        (Some("value n0"), Some(0))
    );
    assert_eq!(trail["steps"][0]["messages"][0], 0, "the first step is `init`: {trail}");
    assert!(
        server.get(&format!("/detail/{run}?finding=0")).0.starts_with("HTTP/1.1 404"),
        "it is valid"
    );
    assert!(server.get(&format!("/detail/{run}?message=99999999")).0.starts_with("HTTP/1.1 404"));
}

#[test]
fn a_journal_that_ends_early_or_is_damaged_is_shown_up_to_there() {
    let sandbox = Sandbox::new();
    let run = echo_run(&sandbox);
    let server = Server::start(&sandbox);
    let journal = sandbox.run_directory().join("run.journal");
    let whole = fs::read(&journal).expect("the run has a journal");
    for (bytes, trouble) in [
        (&whole[..whole.len() - 5], "cut short"),
        (&b"no journal at all, whatever its length may be now"[..], "damaged"),
    ] {
        fs::write(&journal, bytes).expect("writable");
        let head = head_of(&server.get(&format!("/data/{run}")).1);
        assert!(head["trouble"].as_str().is_some_and(|text| text.contains(trouble)), "{head}");
    }
}

#[test]
fn two_runs_are_compared_up_to_the_first_entry_that_differs() {
    let sandbox = Sandbox::new();
    let (first, second) = (echo_run(&sandbox), echo_run(&sandbox));
    let server = Server::start(&sandbox);
    let page = |b: &str| {
        String::from_utf8_lossy(&server.get(&format!("/compare?a={first}&b={b}")).1).into_owned()
    };
    assert!(page(&first).contains("None: the histories have the same"), "{}", page(&first));
    let other = page(&second);
    assert!(other.contains(" differ") && other.contains(&format!("/runs/{second}#op")), "{other}");
    let run = String::from_utf8_lossy(&server.get(&format!("/runs/{second}")).1).into_owned();
    assert!(run.contains(&format!("/compare?a={first}&amp;b={second}")), "{run}");
    let (head, events) = server.get(&format!("/live/{first}"));
    assert!(
        head.contains("text/event-stream")
            && String::from_utf8_lossy(&events).contains("event: ended")
    );
}

#[test]
#[cfg(target_os = "linux")]
fn a_sweep_its_failure_and_the_shrunk_run_link_to_each_other() {
    let sandbox = Sandbox::new();
    let latest = || fs::canonicalize(sandbox.run_directory()).expect("the run has a directory");
    let name = |run: &Path| run.file_name().expect("it has a name").to_string_lossy().into_owned();
    let options = "-w echo --node-count 1 --time-limit 1 --fixed --seeds 0..2";
    let sweep = format!("sweep {options} --bin {} -- die-on-request", program("hostile"));
    sandbox.glomers(sweep).expect_code(1).expect_said(&["sweep.html"]);
    let failed = latest();
    sandbox.glomers("shrink --max-runs 5").expect_code(1);
    let shrunk = latest();
    let server = Server::start(&sandbox);
    let served = |path: &str| String::from_utf8_lossy(&server.get(path).1).into_owned();
    for (from, file, route, to) in [
        (&failed, "sweep.html", "sweeps", &failed),
        (&failed, "report.html", "runs", &shrunk),
        (&shrunk, "report.html", "runs", &failed),
    ] {
        let page = fs::read_to_string(from.join(file)).expect("the run has this page");
        assert!(page.contains(&format!("href=\"../{}/report.html", name(to))), "{file}");
        let page = served(&format!("/{route}/echo/{}", name(from)));
        assert!(page.contains(&format!("/{}\">", name(to))), "{page}");
        assert!(page.contains("<title>echo · hostile · seed"), "{page}");
    }
    assert!(served("/").contains(&format!("/sweeps/echo/{}", name(&failed))));
    fs::remove_dir_all(&shrunk).expect("it is ours");
    assert!(!served(&format!("/runs/echo/{}", name(&failed))).contains(&name(&shrunk)));
}

#[test]
fn scripts_run_only_on_the_page_of_a_run_with_a_journal_and_only_ours() {
    let sandbox = Sandbox::new();
    let run = echo_run(&sandbox);
    let server = Server::start(&sandbox);
    let (head, _) = server.get(&format!("/runs/{run}"));
    assert!(
        head.contains("script-src 'self'; connect-src 'self'") && !head.contains("unsafe"),
        "{head}"
    );
    for path in ["/", &format!("/files/{run}/timeline.html"), &format!("/data/{run}")] {
        assert!(!server.get(path).0.contains("script-src"), "{path}");
    }
    assert!(server.get("/scripts/page.js").0.contains("text/javascript"));
    assert!(server.get("/scripts/..%2fpage.js").0.starts_with("HTTP/1.1 404"));
}

#[test]
#[ignore = "needs Node.js"]
fn the_unit_tests_of_the_scripts_pass() {
    if !is_installed("node", "--version") {
        return;
    }
    let tests = Path::new(env!("CARGO_MANIFEST_DIR")).join("../report/assets/page/tests");
    let output =
        Command::new("node").arg("--test").current_dir(tests).output().expect("node starts");
    let report = String::from_utf8_lossy(&output.stdout);
    assert!(
        output.status.success() && report.contains("# fail 0") && !report.contains("# pass 0"),
        "{report}"
    );
}
