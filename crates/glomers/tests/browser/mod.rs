//! The pages in a browser: what they show of real runs, that nothing on them fails, and that they
//! are accessible.
//!
//! A browser takes longer to start than a page to open, so there are few tests here, each with many
//! visits.

mod chromium;
mod cluster;
mod hostile;
mod report;
mod service;
mod states;

use std::fs;
use std::path::PathBuf;
use std::process::Command;

use chromium::{Browser, Visit};
use serde_json::{Value, json};

use crate::support::Sandbox;
use crate::support::requirements::{is_installed, ran_in_own_process, skip};
use crate::support::server::Server;

/// The page of a run is drawn, and its lists are filled.
const DRAWN: &str = "performance.getEntriesByName('drawn').length > 0 && \
    document.querySelector('[data-part=history-count]').textContent";

const VISIT: Visit<'_> =
    Visit { until: "true", then: "null", width: 1280, is_dark: false, script: None };

/// Whether a browser can be driven here. If not, the calling test is skipped.
///
/// Each test needs its own process, because other tests would mistake the browser's background
/// processes for leftovers of their runs.
fn has_browser() -> bool {
    ["chromium", "node", "python3"].iter().all(|program| is_installed(program, "--version"))
}

/// The script of axe, where npm has installed it: `npm install --global axe-core`, or a directory
/// in `NODE_PATH`.
fn axe() -> Option<PathBuf> {
    let roots = Command::new("npm").args(["root", "--global"]).output().ok()?;
    let root = PathBuf::from(String::from_utf8_lossy(&roots.stdout).trim());
    let others = std::env::var_os("NODE_PATH").unwrap_or_default();
    let found = std::iter::once(root)
        .chain(std::env::split_paths(&others))
        .map(|root| root.join("axe-core/axe.min.js"));
    let axe = found.into_iter().find(|path| path.is_file());
    if axe.is_none() {
        skip("npm has not installed axe-core, so accessibility was not checked");
    }
    axe
}

/// Wide and light, and narrow and dark.
const SCREENS: [(u32, bool); 2] = [(1280, false), (400, true)];

/// Fails if axe finds an accessibility problem on a page, or if the page is wider than the screen.
fn assert_accessible(browser: &mut Browser, address: &str, until: &str, screens: &[(u32, bool)]) {
    let Some(axe) = axe() else { return };
    let then = "(async () => {
        const found = { problems: [], beyond: 0 };
        for (const tab of [null, ...document.querySelectorAll('.tabs [aria-pressed=false]')]) {
            tab?.click();
            const { violations } = await axe.run(tab ? '.shown' : document);
            found.problems.push(...violations.map(({ id, nodes }) => [id, nodes.map(({ html }) => html)]));
            found.beyond = Math.max(found.beyond, document.documentElement.scrollWidth - innerWidth);
        }
        return found;
    })()";
    for &(width, is_dark) in screens {
        let shown =
            browser.visit(address, Visit { until, then, width, is_dark, script: axe.to_str() });
        assert_eq!(shown, json!({ "problems": [], "beyond": 0 }), "{address}, {width} pixels wide");
    }
}

/// A run under virtual time of a Python program in a scratch directory, and its page's path.
fn run_of(sandbox: &Sandbox, program: &str, workload: &str, options: &str) -> String {
    sandbox.write_program("node.py", program);
    let usual = "--virtual --node-count 2 --time-limit 2 --rate 40 --seed 5 --recovery-time 0";
    let line = format!("test -w {workload} --bin ./node.py {usual} {options} -- {workload}");
    sandbox.glomers(line).expect_code(1);
    page_of_last(sandbox, workload)
}

/// The path of the last run's page.
fn page_of_last(sandbox: &Sandbox, workload: &str) -> String {
    let directory = fs::canonicalize(sandbox.run_directory()).expect("the run has a directory");
    format!("/runs/{workload}/{}", directory.file_name().expect("it has a name").to_string_lossy())
}

/// A node that shares nothing with its peers, which fails every workload.
const LOCAL: &str = include_str!("local.py");

#[test]
#[ignore = "needs Chromium, Node.js and Python"]
fn the_page_of_an_invalid_run_of_each_workload_says_why() {
    if !has_browser() || ran_in_own_process() {
        return;
    }
    let sandbox = Sandbox::new();
    // The workload, the heading of what its checker saw, and whether there is a picture of
    // transactions.
    let workloads = [
        ("echo", "", false),
        ("unique-ids", "", false),
        ("broadcast", "The history of each value", false),
        ("g-set", "The history of each value", false),
        ("g-counter", "", false),
        ("pn-counter", "", false),
        ("kafka", "The log of a key", false),
        ("lin-kv", "The longest linearizable prefix of key ", false),
        ("txn-list-append", "", true),
        ("txn-rw-register", "", true),
    ];
    // Several transactions are needed before two of them conflict.
    let pages = workloads.map(|(workload, _, has_picture)| {
        run_of(&sandbox, LOCAL, workload, if has_picture { "--rate 150" } else { "" })
    });
    let server = Server::start(&sandbox);
    let mut browser = Browser::start();
    let then = "({
        verdict: document.querySelector('h1 .badge').textContent,
        links: document.querySelectorAll('.verdict a').length > 0,
        steps: document.querySelectorAll('.steps li').length > 0,
        fits: document.documentElement.scrollHeight <= innerHeight,
        picture: document.querySelectorAll('svg.cycle a').length > 1,
        heading: document.querySelector('[data-part=checker] h2')?.textContent ?? '',
    })";
    for ((workload, heading, has_picture), page) in workloads.into_iter().zip(&pages) {
        let address = format!("http://{}{page}", server.address);
        let until = format!("{DRAWN} && !document.querySelector('[data-part=checker]').hidden");
        let until = if heading.is_empty() { DRAWN } else { &until };
        let mut shown = browser.visit(&address, Visit { until, then, ..VISIT });
        let found = shown["heading"].take();
        assert!(
            found.as_str().is_some_and(|text| text.starts_with(heading)),
            "{workload}: {found}"
        );
        let expected = json!({
            "verdict": "invalid",
            "links": true,
            "steps": true,
            "fits": true,
            "picture": has_picture,
            "heading": null,
        });
        assert_eq!(shown, expected, "{workload}");
        // The other pages have no further kinds of elements.
        if ["g-set", "lin-kv", "txn-list-append"].contains(&workload) {
            assert_accessible(&mut browser, &address, until, &SCREENS);
        }
    }
    let [first, second] = [&pages[2][6..], &pages[3][6..]];
    for path in [
        "/".to_owned(),
        format!("/compare?a={first}&b={second}"),
        format!("/delete/{first}"),
        "/files/".to_owned(),
    ] {
        assert_accessible(
            &mut browser,
            &format!("http://{}{path}", server.address),
            "true",
            &SCREENS,
        );
    }
}

#[test]
#[ignore = "needs Chromium, Node.js and Python"]
fn the_page_answers_its_address_the_pointer_and_the_keys() {
    if !has_browser() || ran_in_own_process() {
        return;
    }
    let sandbox = Sandbox::new();
    let run = run_of(&sandbox, LOCAL, "g-set", "");
    let server = Server::start(&sandbox);
    let mut browser = Browser::start();
    let address = format!("http://{}{run}", server.address);
    let status = "document.querySelector('[data-part=status]').textContent";
    for (fragment, sentence) in [
        ("#m99999", "There is no message 99999 in this run."),
        ("#op99999", "There is no operation 99999 in this run."),
        ("#host-n9", "There is no node n9 in this run."),
        ("#host-%", "There is no node % in this run."),
        ("#host-n1", "Only messages from and to n1 are shown."),
    ] {
        let shown = browser
            .visit(&format!("{address}{fragment}"), Visit { until: DRAWN, then: status, ..VISIT });
        assert_eq!(shown, sentence, "{fragment}");
    }
    let then = "(async () => {
        const part = (name) => document.querySelector(`[data-part=${name}]`);
        const until = async (holds) => { for (let tries = 0; tries < 400 && !holds(); tries++) await new Promise((resolve) => setTimeout(resolve, 50)); return holds(); };
        const selected = (name) => part(name).querySelector('[aria-selected=true]')?.textContent ?? '';
        const found = { moment: part('clock').textContent };
        const open = (tab) => part('tabs').querySelector(`[value=${tab}]`).click();
        open('logs');
        // The log follows the moment: under virtual time its lines have times.
        found.log = await until(() => /^0\\.4/.test(selected('log-lines')));
        open('history');
        part('history-text').value = 'INVOKE  READ';
        part('history-text').dispatchEvent(new Event('input'));
        found.searched = await until(() => {
            const lines = [...part('history').querySelectorAll('.line')].map((line) => line.textContent);
            return lines.length > 0 && lines.every((line) => line.includes('invoke  read'));
        });
        part('history').dispatchEvent(new KeyboardEvent('keydown', { key: 'End' }));
        found.chosen = await until(() => part('inspector').querySelector('h3')?.textContent.startsWith('read by client') && location.hash.startsWith('#op'));
        open('timeline');
        part('panes').dispatchEvent(new KeyboardEvent('keydown', { key: 't' }));
        found.trail = await until(() => part('status').textContent.startsWith('Showing the '));
        await new Promise((resolve) => requestAnimationFrame(() => requestAnimationFrame(resolve)));
        const lanes = part('lanes');
        const { width, height, left, top } = lanes.getBoundingClientRect();
        const pointer = (type, x, y) => lanes.dispatchEvent(new PointerEvent(type, { clientX: left + x, clientY: top + y, pointerId: 1, bubbles: true }));
        lanes.setPointerCapture = () => {};
        // Scan the pane until the pointer hits an arrow.
        for (let x = 92; x < width && part('hint').hidden; x += 4) for (let y = 20; y < height && part('hint').hidden; y += 8) {
            pointer('pointermove', x, y);
            if (part('hint').hidden) continue;
            pointer('pointerdown', x, y);
            pointer('pointerup', x, y);
        }
        found.hint = / to (n\\d|client)\\n/.test(part('hint').textContent);
        found.body = await until(() => part('inspector').textContent.includes('\"type\"'));
        return found;
    })()";
    let shown =
        browser.visit(&format!("{address}#t500000000"), Visit { until: DRAWN, then, ..VISIT });
    let expected = json!({
        "moment": "0.500 s", "log": true, "searched": true, "chosen": true, "trail": true,
        "hint": true, "body": true,
    });
    assert_eq!(shown, expected);
}
