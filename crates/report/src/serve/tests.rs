//! Tests of requests and responses, without a socket.

mod untrusted;

use std::io::{Cursor, Read};
use std::path::Path;

use axum::body::{Body, to_bytes};
use axum::http::{HeaderMap, Request, StatusCode};
use nix::fcntl::{Flock, FlockArg};
use tower::ServiceExt;

use super::*;

/// Text that a node might use to attack the reader of a page.
const HOSTILE: &str = "<script>alert(1)</script>\u{1b}[2J\u{202e}\"'&";

struct Answer {
    status: StatusCode,
    headers: HeaderMap,
    body: Vec<u8>,
}

impl Answer {
    fn text(&self) -> String {
        String::from_utf8(self.body.clone()).unwrap()
    }

    fn header(&self, name: &str) -> &str {
        self.headers[name].to_str().unwrap()
    }
}

/// A store with a valid, an invalid, a running and a killed run, with hostile text wherever a node
/// can put text.
struct TestStore {
    root: tempfile::TempDir,
    /// The lock that the workbench of the running run holds.
    _lock: Flock<std::fs::File>,
}

impl TestStore {
    fn path(&self) -> &Path {
        self.root.path()
    }
}

fn store() -> TestStore {
    let root = tempfile::tempdir().unwrap();
    let write = |path: &str, content: &[u8]| {
        let path = root.path().join(path);
        std::fs::create_dir_all(path.parent().unwrap()).unwrap();
        std::fs::write(path, content).unwrap();
    };
    write(
        "echo/20261101T000000/run.json",
        br#"{"plan":{"workload":"echo","seed":7,"nodes":["n0"]},"argv":["glomers","test","-w","echo"],"status":"finished","sentence":"All 12 echoes came back."}"#,
    );
    write(
        "echo/20261101T000000/results.edn",
        b"{:stats {:count 12, :ok-count 12}, :net {:servers {:msgs-per-op 2.5}}, :valid? true}",
    );
    write("echo/20261101T000000/elle/G1c-1.svg", b"<svg xmlns=\"http://www.w3.org/2000/svg\"/>");
    write("echo/20261101T000000/node-logs/n0.log", format!("starting\n{HOSTILE}\n").as_bytes());
    write("echo/20261101T000000/latency-raw.svg", b"<svg xmlns=\"http://www.w3.org/2000/svg\"/>");
    write("echo/20261101T000000/timeline.html", b"<!doctype html><title>timeline</title>");
    let trail = serde_json::json!({
        "subject": format!("7 {HOSTILE}"),
        "left-out": 5,
        "steps": [{
            "time-ns": 15_000_000, "sequence": 9, "hosts": ["n0"], "messages": [12],
            "text": format!("n0 sends it {HOSTILE}"),
        }],
        "conclusions": [format!("n0 answered operation 3 without it {HOSTILE}.")],
        "conclusion-pieces": [[
            "n0 answered ",
            { "operation": 3, "text": "operation 3" },
            format!(" without it {HOSTILE}."),
        ]],
    });
    let trail = glomers_diagnosis::trail::Trail::from_value(
        &glomers_check::Value::from_json(&trail.to_string()).unwrap(),
    );
    let results = format!("{{:trail {}, :valid? false}}", trail.unwrap().to_value());
    write("lin-kv/20261102T000000/results.edn", results.as_bytes());
    let run = serde_json::json!({
        "sentence": HOSTILE,
        "findings": [{ "sentence": HOSTILE, "operations": [3] }],
        "warnings": [
            { "kind": "time-out", "count": 1, "sentence": format!("A warning: {HOSTILE}") },
        ],
    });
    write("lin-kv/20261102T000000/run.json", run.to_string().as_bytes());
    write("lin-kv/20261102T000000/evil.html", HOSTILE.as_bytes());
    write(
        "lin-kv/20261103T000000/run.json",
        br#"{"plan":{"workload":"lin-kv"},"status":"running"}"#,
    );
    write(
        "lin-kv/20261104T000000/run.json",
        br#"{"plan":{"workload":"lin-kv"},"status":"running"}"#,
    );
    std::os::unix::fs::symlink("lin-kv/20261104T000000", root.path().join("current")).unwrap();
    std::os::unix::fs::symlink("/etc", root.path().join("echo/20261101T000000/etc")).unwrap();
    write("lin-kv/20261103T000000/jepsen.log", b"");
    write("lin-kv/20261104T000000/jepsen.log", b"");
    let log = std::fs::File::open(root.path().join("lin-kv/20261104T000000/jepsen.log")).unwrap();
    let lock =
        Flock::lock(log, FlockArg::LockExclusiveNonblock).map_err(|(_, error)| error).unwrap();
    TestStore { root, _lock: lock }
}

async fn get(root: &Path, path: &str) -> Answer {
    let request = Request::get(path).header("host", "127.0.0.1:8080").body(Body::empty()).unwrap();
    let response = router(Store::open(root).unwrap(), Vec::new()).oneshot(request).await.unwrap();
    let (parts, body) = response.into_parts();
    Answer {
        status: parts.status,
        headers: parts.headers,
        body: to_bytes(body, usize::MAX).await.unwrap().to_vec(),
    }
}

#[tokio::test]
async fn the_index_lists_runs_with_their_verdicts() {
    let root = store();
    let index = get(root.path(), "/").await.text();
    for part in [
        "badge valid",
        "badge invalid",
        "badge running",
        "badge killed",
        "/runs/echo/20261101T000000",
        ">2.50<",
        ">12<",
    ] {
        assert!(index.contains(part), "the index lacks {part}");
    }
    assert!(!index.contains("http-equiv"), "a reload would empty the filter");
    assert!(index.contains(">echo · seed 7<"), "{index}");
    assert!(index.find("20261104").unwrap() < index.find("20261101").unwrap());
}

#[tokio::test]
async fn the_index_is_filtered() {
    let root = store();
    let valid = get(root.path(), "/?verdict=valid").await.text();
    assert!(valid.contains("20261101T000000") && !valid.contains("20261102T000000"));
    let workload = get(root.path(), "/?workload=lin-kv").await.text();
    assert!(!workload.contains("20261101T000000") && workload.contains("20261102T000000"));
    assert!(
        get(root.path(), "/?workload=kafka")
            .await
            .text()
            .contains("No run matches the filter (4 in the store)")
    );
}

#[tokio::test]
async fn a_run_shows_what_its_directory_has() {
    let root = store();
    let run = get(root.path(), "/runs/echo/20261101T000000").await.text();
    for part in [
        "All 12 echoes came back.",
        "glomers test -w echo",
        "/files/echo/20261101T000000/latency-raw.svg",
        "/files/echo/20261101T000000/timeline.html",
        "/text/echo/20261101T000000/node-logs/n0.log",
        "/files/echo/20261101T000000/elle/G1c-1.svg",
        "/zip/echo/20261101T000000.zip",
    ] {
        assert!(run.contains(part), "the page lacks {part}");
    }
    assert!(!run.contains("messages.svg"));
    assert!(
        get(root.path(), "/runs/lin-kv/20261103T000000")
            .await
            .text()
            .contains("Glomers was killed")
    );
}

#[tokio::test]
async fn the_trail_follows_the_verdict_and_links_into_the_drawing() {
    let root = store();
    let page = get(root.path(), "/runs/lin-kv/20261102T000000").await.text();
    let trail = &page[page.find("What happened to 7 &").expect("the run has a trail")..];
    assert!(trail.contains("0.015 s") && trail.contains("Steps not shown: 5."), "{trail}");
    assert!(
        !page.contains("<script>alert") && !trail.contains("#op3"),
        "without a journal nothing is drawn"
    );
    std::fs::write(root.path().join("lin-kv/20261102T000000/run.journal"), "").unwrap();
    let page = get(root.path(), "/runs/lin-kv/20261102T000000").await.text();
    for link in [
        r#"data-message="12" data-node="n0""#,
        r##"n0 answered <a href="#op3">operation 3</a> without it"##,
    ] {
        assert!(page.contains(link), "{page}");
    }
}

#[tokio::test]
async fn a_shrunk_run_shows_when_its_failure_became_inevitable() {
    let root = store();
    let run = "/runs/lin-kv/20261102T000000";
    assert!(!get(root.path(), run).await.text().contains("inevitable"));
    let found = serde_json::json!({
        "tries": 10,
        "faults": [{ "time_ns": 500_000_000, "statement": "at 500ms kill n1" }],
        "points": [
            { "time_ns": 0, "event": null, "failed": 0 },
            { "time_ns": 500_000_000, "event": format!("n1 is killed {HOSTILE}"), "failed": 9 },
        ],
    });
    let directory = root.path().join("lin-kv/20261102T000000");
    std::fs::write(directory.join("inevitable.json"), found.to_string()).unwrap();
    std::fs::write(directory.join("run.journal"), "").unwrap();
    let page = get(root.path(), run).await.text();
    assert!(page.matches("n1 is killed &lt;script&gt;").count() == 2, "{page}");
    let offsets =
        ["before the first message", "at 500ms kill n1", "<tr class=\"turning\">", "9 of 10"];
    let offsets =
        offsets.map(|part| page.find(part).unwrap_or_else(|| panic!("the page lacks {part}")));
    assert!(
        offsets.is_sorted() && page.contains("<a href=\"#t500000000\">0.500000 s</a>"),
        "{page}"
    );
}

#[tokio::test]
async fn the_details_of_the_headline_appear_once_below_the_verdict() {
    let root = store();
    let directory = root.path().join("echo/20261105T000000");
    std::fs::create_dir(&directory).unwrap();
    let details = "The end of its stderr:\n    no room left";
    let run = serde_json::json!({
        "status": "finished", "sentence": "Node n0 exited.",
        "headline": { "sentence": format!("Node n0 exited.\n{details}"), "operations": [] },
        "findings": [
            { "sentence": details, "operations": [] },
            { "sentence": "Node n1 exited.", "operations": [] },
        ],
    });
    std::fs::write(directory.join("run.json"), run.to_string()).unwrap();
    std::fs::write(directory.join("results.edn"), "{:valid? false}").unwrap();
    let page = get(root.path(), "/runs/echo/20261105T000000").await.text();
    let parts = ["Node n0 exited.", "no room left", ">Other findings</h2>", "Node n1 exited."];
    let offsets =
        parts.map(|part| page.find(part).unwrap_or_else(|| panic!("the page lacks {part}")));
    assert!(offsets.is_sorted() && page.matches("no room left").count() == 1, "{page}");
}

#[tokio::test]
async fn warnings_follow_the_findings() {
    let root = store();
    let page = get(root.path(), "/runs/lin-kv/20261102T000000").await.text();
    let findings = page.find(">Other findings</h2>").expect("the run has a finding");
    let warnings = page.find(">Warnings</h2>").expect("the run has a warning");
    assert!(
        findings < warnings && page[warnings..].contains("A warning: &lt;script&gt;"),
        "{page}"
    );
    let without = get(root.path(), "/runs/echo/20261101T000000").await.text();
    assert!(!without.contains("Warnings"));
}

#[tokio::test]
async fn a_link_leads_to_its_run() {
    let root = store();
    let answer = get(root.path(), "/runs/current").await;
    assert_eq!(
        (answer.status, answer.header("location")),
        (StatusCode::TEMPORARY_REDIRECT, "/runs/lin-kv/20261104T000000")
    );
}

#[tokio::test]
async fn a_large_file_is_shown_from_its_end_with_its_own_line_numbers() {
    let root = store();
    let log: String = (1..=100_000).map(|number| format!("line {number}\n")).collect();
    std::fs::write(root.path().join("echo/20261101T000000/jepsen.log"), &log).unwrap();
    let page = get(root.path(), "/text/echo/20261101T000000/jepsen.log").await.text();
    assert!(
        page.contains("id=\"L100000\"")
            && page.contains("<code>line 100000</code>")
            && !page.contains("<code>line 50000</code>")
    );
    assert_eq!(
        get(root.path(), "/files/echo/20261101T000000/jepsen.log").await.body,
        log.as_bytes()
    );
}

#[tokio::test]
async fn a_run_is_packed_whole_and_without_links() {
    let root = store();
    let answer = get(root.path(), "/zip/echo/20261101T000000.zip").await;
    assert_eq!(
        answer.header("content-disposition"),
        "attachment; filename=\"echo-20261101T000000.zip\""
    );
    let mut archive = zip::ZipArchive::new(Cursor::new(answer.body.clone())).unwrap();
    let names: Vec<String> = archive.file_names().map(|name| name.unwrap().into_owned()).collect();
    assert_eq!(names.len(), 6, "{names:?}");
    let mut log = String::new();
    archive
        .by_name("echo-20261101T000000/node-logs/n0.log")
        .unwrap()
        .read_to_string(&mut log)
        .unwrap();
    assert!(log.starts_with("starting\n"));
    // The downloaded archive opens as the same run.
    let file = root.path().join("downloaded");
    std::fs::write(&file, answer.body).unwrap();
    let unpacked = glomers_store::run_directory::archive::unpack(&file).unwrap();
    let page = get(unpacked.store(), "/runs/echo/20261101T000000").await;
    assert!(page.status.is_success() && page.text().contains("All 12 echoes came back."));
    let log = get(unpacked.store(), "/files/echo/20261101T000000/node-logs/n0.log").await;
    assert_eq!(
        log.body,
        get(root.path(), "/files/echo/20261101T000000/node-logs/n0.log").await.body
    );
}

#[tokio::test]
async fn two_runs_have_their_metrics_side_by_side() {
    let root = store();
    let page =
        get(root.path(), "/compare?a=echo/20261101T000000&b=lin-kv/20261102T000000").await.text();
    assert!(
        page.contains(
            "<th scope=\"row\">workload</th><td>echo</td><td>lin-kv</td><td>differs</td>"
        ),
        "{page}"
    );
    assert!(
        page.contains("The histories can&#39;t be compared") && !page.contains("<script>alert"),
        "{page}"
    );
    let missing = get(root.path(), "/compare?a=echo/20261101T000000&b=../x").await;
    assert_eq!(missing.status, StatusCode::FORBIDDEN);
    assert_eq!(get(root.path(), "/compare").await.status, StatusCode::NOT_FOUND);
}

#[tokio::test]
async fn the_index_is_searched() {
    let root = store();
    let found = get(root.path(), "/?text=ALL%2012%20echoes").await.text();
    assert!(
        found.contains("/runs/echo/20261101T000000") && !found.contains("/runs/lin-kv/"),
        "{found}"
    );
    assert!(get(root.path(), "/?text=nowhere").await.text().contains("No run matches the filter"));
}
