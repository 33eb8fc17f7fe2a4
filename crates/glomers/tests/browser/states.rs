//! Runs that are in progress or ended abnormally, and directories that are damaged.

use std::fs::Permissions;
use std::os::unix::fs::PermissionsExt;
use std::path::Path;

use nix::sys::signal::{Signal, kill};
use nix::unistd::Pid;

use super::*;
use crate::support::program;

/// A node that exits at its tenth request.
const CRASHING: &str = r#"#!/usr/bin/env python3
import json, sys
for number, line in enumerate(sys.stdin):
    message = json.loads(line)
    body = message["body"]
    if number == 10:
        print("no room left", file=sys.stderr, flush=True)
        sys.exit(3)
    reply = dict(body, type=body["type"] + "_ok", in_reply_to=body["msg_id"])
    print(json.dumps({"src": message["dest"], "dest": message["src"], "body": reply}), flush=True)
"#;

/// The badge, whether there is a drawing, and the text of the page.
const SHOWN: &str = "[document.querySelector('h1 .badge').textContent, \
    performance.getEntriesByName('drawn').length > 0, document.querySelector('main').textContent]";

#[test]
#[ignore = "full: needs Chromium, Node.js and Python"]
fn a_run_has_a_page_however_it_ended() {
    if !has_browser() || ran_in_own_process() {
        return;
    }
    let sandbox = Sandbox::new();
    let crashed = run_of(&sandbox, CRASHING, "echo", "");
    let test = format!("test -w echo --node-count 1 --bin {}", program("echo"));
    let many = "--time-limit 2 --rate 1000 --concurrency 50 --virtual";
    sandbox.glomers(format!("{test} {many}")).expect_code(0);
    let large = page_of_last(&sandbox, "echo");
    let broken = copy_of(&sandbox, &crashed, "20200101T000000.000Z");
    for file in ["results.edn", "results.json", "run.json"] {
        fs::write(broken.join(file), "{:valid? ").expect("writable");
    }
    let whole = fs::read(broken.join("run.journal")).expect("it has a journal");
    fs::write(broken.join("run.journal"), &whole[..whole.len() * 2 / 3]).expect("writable");
    let killed = copy_of(&sandbox, &crashed, "20200102T000000.000Z");
    fs::remove_file(killed.join("results.edn")).expect("it is there");
    fs::write(killed.join("run.json"), r#"{"status": "running"}"#).expect("writable");
    fs::create_dir(sandbox.store().join("echo/20200103T000000.000Z")).expect("writable");

    let long = sandbox.command(format!("{test} --time-limit 100 --rate 50")).spawn();
    let mut child = long.expect("the workbench starts");
    let number = |text: &str| {
        text.split_once(" of ")
            .and_then(|(_, rest)| rest.split(' ').next()?.replace(',', "").parse::<u64>().ok())
    };
    assert!(
        crate::support::eventually(|| page_of_last(&sandbox, "echo") != large),
        "no run begins"
    );
    let running = page_of_last(&sandbox, "echo");
    let server = Server::start(&sandbox);
    let mut browser = Browser::start();
    let at = |page: &str| format!("http://{}{page}", server.address);

    // During the run, the page grows by itself.
    let then = "(async () => {
        const count = () => document.querySelector('[data-part=history-count]').textContent;
        const before = count();
        while (count() === before) await new Promise((resolve) => setTimeout(resolve, 50));
        return [document.querySelector('h1 .badge').textContent, before, count()];
    })()";
    let shown = browser.visit(&at(&running), Visit { until: DRAWN, then, ..VISIT });
    let counts = [&shown[1], &shown[2]].map(|text| number(text.as_str().expect("a text")));
    assert!(shown[0] == "running" && counts[0] < counts[1], "{shown}");
    // When it ends, the page shows the verdict by itself.
    let end = || {
        let process = Pid::from_raw(i32::try_from(child.id()).expect("a process number"));
        kill(process, Signal::SIGINT).expect("it runs");
        child.wait().expect("it ends");
    };
    let badge = "document.querySelector('h1 .badge').textContent";
    let [is_running, has_ended] =
        ["===", "!=="].map(|is| format!("{badge} {is} 'running' && {DRAWN}"));
    browser.stay(&at(&running), &is_running, end, &has_ended);
    let page = |name: &str| format!("/runs/echo/{name}");
    for (page, until, state, is_drawn, text) in [
        (running, DRAWN, "", true, "echo"),
        (crashed, DRAWN, "invalid", true, "no room left"),
        (page("20200101T000000.000Z"), DRAWN, "interrupted", true, "is not complete"),
        (page("20200102T000000.000Z"), DRAWN, "killed", true, "Glomers was killed"),
        (page("20200103T000000.000Z"), "true", "interrupted", false, "ended without results"),
    ] {
        let shown = browser.visit(&at(&page), Visit { until, then: SHOWN, ..VISIT });
        assert!(state.is_empty() || shown[0] == state, "{page}: {shown}");
        assert_eq!(shown[1], is_drawn, "{page}");
        assert!(shown[2].as_str().is_some_and(|found| found.contains(text)), "{page}: {shown}");
    }

    // This many messages are drawn as densities rather than arrows.
    let then = "(async () => {
        const part = (name) => document.querySelector(`[data-part=${name}]`);
        part('tabs').querySelector('[value=timeline]').click();
        part('panes').dispatchEvent(new KeyboardEvent('keydown', { key: '+' }));
        while (!part('lanes').style.height) await new Promise((resolve) => setTimeout(resolve, 50));
        const canvas = part('lanes').getContext('2d').getImageData(0, 0, part('lanes').width, part('lanes').height).data;
        return [part('history-count').textContent, canvas.some((value) => value > 0)];
    })()";
    let shown = browser.visit(&at(&large), Visit { until: DRAWN, then, ..VISIT });
    assert!(
        number(shown[0].as_str().expect("a text")) > Some(3_000) && shown[1] == true,
        "{shown}"
    );
}

/// A copy of a run's directory under another name.
fn copy_of(sandbox: &Sandbox, page: &str, name: &str) -> PathBuf {
    let from = sandbox.store().join(&page["/runs/".len()..]);
    let to = from.with_file_name(name);
    copy(&from, &to);
    to
}

fn copy(from: &Path, to: &Path) {
    fs::create_dir(to).expect("writable");
    for entry in fs::read_dir(from).expect("readable").flatten() {
        let target = to.join(entry.file_name());
        if entry.path().is_dir() {
            copy(&entry.path(), &target);
        } else {
            fs::copy(entry.path(), &target).expect("a file can be copied");
            fs::set_permissions(&target, Permissions::from_mode(0o644)).expect("it is ours");
        }
    }
}
