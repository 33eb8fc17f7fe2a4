//! What a terminal shows during and after a command.

use std::fs::File;
use std::io::Read;

use nix::pty::{Winsize, openpty};

use crate::support::requirements::is_installed;
use crate::support::{Sandbox, has_virtual_time, hostile, program};

/// What a command writes to a terminal of 80 × 24.
pub(crate) fn on_terminal(sandbox: &Sandbox, line: &str) -> String {
    let size = Winsize { ws_row: 24, ws_col: 80, ws_xpixel: 0, ws_ypixel: 0 };
    let terminal = openpty(&size, None).expect("Linux has terminals");
    let mut command = sandbox.command(line);
    let stdout = terminal.slave.try_clone().expect("a descriptor is free");
    command.env("TERM", "xterm").env_remove("GITHUB_ACTIONS").stdout(stdout).stderr(terminal.slave);
    let mut child = command.spawn().expect("the workbench starts");
    // The command holds the terminal's other end open.
    drop(command);
    let mut screen = File::from(terminal.master);
    let (mut written, mut part) = (Vec::new(), [0; 4096]);
    while let Ok(length @ 1..) = screen.read(&mut part) {
        written.extend_from_slice(&part[..length]);
    }
    child.wait().expect("it ends");
    String::from_utf8_lossy(&written).into_owned()
}

/// The lines that stay on the screen: what was written after a line was last cleared.
fn lines_that_stay(written: &str) -> impl Iterator<Item = &str> {
    written.lines().map(|line| line.rsplit("\u{1b}[2K").next().unwrap_or(line))
}

#[test]
#[ignore = "needs Python"]
fn the_progress_stays_below_all_that_is_printed_and_leaves_no_copy() {
    if !is_installed("python3", "--version") {
        return;
    }
    let sandbox = Sandbox::new();
    let text = "#!/usr/bin/env python3
import json, sys
for line in sys.stdin:
    message = json.loads(line)
    reply = dict(message['body'], type=message['body']['type'] + '_ok', in_reply_to=message['body']['msg_id'])
    print('a log line')
    print(json.dumps({'src': message['dest'], 'dest': message['src'], 'body': reply}), flush=True)
";
    sandbox.write_program("node.py", text);
    let test = "test -w echo --node-count 1 --time-limit 1 --rate 20 --bin ./node.py -v";
    let written = on_terminal(&sandbox, test);
    assert!(written.contains("s left, "), "there is no bar: {written:?}");
    assert!(lines_that_stay(&written).any(|line| line.contains("a log line")), "{written:?}");
    let copies: Vec<&str> =
        lines_that_stay(&written).filter(|line| line.contains("s left, ")).collect();
    assert!(copies.is_empty(), "{copies:?} in {written:?}");
}

/// The text that a command leaves on a terminal, without colors.
fn screen(sandbox: &Sandbox, line: &str) -> Vec<String> {
    let written = on_terminal(sandbox, line);
    let lines =
        lines_that_stay(&written).map(|line| anstream::adapter::strip_str(line).to_string());
    let lines = lines.map(|line| line.trim_matches('\r').to_owned());
    let mut lines: Vec<String> = lines.collect();
    // The terminal's state is restored after the last line.
    lines.pop_if(|line| line.is_empty());
    lines
}

#[test]
fn a_document_is_not_wrapped_on_a_terminal() {
    let sandbox = Sandbox::new();
    sandbox.write("history.jsonl", include_str!("../../../docs/src/histories/history.jsonl"));
    for format in ["junit", "json", "edn"] {
        let command = format!("check history.jsonl --format {format}");
        let piped = sandbox.glomers(&command).stdout;
        assert_eq!(screen(&sandbox, &command), Vec::from_iter(piped.lines()));
    }
}

/// A node that fails in the way that its argument names, with as much noise as it can.
const NOISY: &str = r#"#!/usr/bin/env python3
import json, sys
for count, line in enumerate(sys.stdin):
    message = json.loads(line)
    body = message["body"]
    reply = {"type": body["type"] + "_ok", "in_reply_to": body["msg_id"]}
    if count > 0:
        print("noise " * 60, file=sys.stderr, flush=True)
        reply["echo"] = body["echo"]
    if count > 3 and sys.argv[1] == "exits":
        raise RuntimeError("\n".join(["a long message " * 20] * 40))
    if count > 3 and sys.argv[1] == "echoes":
        reply["echo"] = {"numbers": list(range(500)), "text": "日本" * 500}
    if count > 0 and sys.argv[1] == "refuses":
        reply.update(type="error", code=11 + count % 4, text="no " * 500)
        del reply["echo"]
    if count == 0 or sys.argv[1] != "hangs":
        envelope = {"src": message["dest"], "dest": message["src"], "body": reply}
        print(json.dumps(envelope, separators=(",", ":")), flush=True)
"#;

#[test]
#[ignore = "needs Python"]
fn a_failed_run_fits_on_one_screen_and_ends_with_its_verdict() {
    if !is_installed("python3", "--version") || !has_virtual_time() {
        return;
    }
    let sandbox = Sandbox::new();
    sandbox.write_program("noisy.py", NOISY);
    sandbox.write_program("local.py", include_str!("browser/local.py"));
    let short = "--virtual --seed 5 --time-limit 1";
    let noisy = ["exits", "echoes", "refuses", "hangs"].map(|how| {
        format!("test -w echo --node-count 1 --rate 20 {short} --bin ./noisy.py -- {how}")
    });
    let local = ["unique-ids", "g-counter", "kafka", "lin-kv", "txn-list-append"].map(|workload| {
        let options = "--node-count 2 --rate 150 --recovery-time 0 --bin ./local.py";
        format!("test -w {workload} {short} {options} -- {workload}")
    });
    let others = [
        format!("challenge 3c {short} --bin ./local.py -- broadcast"),
        format!(
            "test -w echo --node-count 1 {short} --bin {} --expect latency.max<0",
            program("echo")
        ),
    ];
    for command in noisy.iter().chain(&local).chain(&others) {
        let lines = screen(&sandbox, command);
        let shown = format!("{command}\n{}", lines.join("\n"));
        // The command line and the next prompt need a row each.
        assert!(lines.len() <= 22, "{} rows: {shown}", lines.len());
        let width = |line: &String| line.chars().count() + line.matches(['日', '本']).count();
        assert!(lines.iter().all(|line| width(line) <= 80), "{shown}");
        assert!(
            ["Analysis invalid!", "No verdict."].iter().any(|head| lines[0].starts_with(head)),
            "{shown}"
        );
        assert!(lines[lines.len() - 1].contains(" with seed 5"), "{shown}");
        assert!(shown.contains(" store/latest/report.html"), "{shown}");
        assert!(
            ![":valid?", " nil", "{:", "process "].iter().any(|edn| shown.contains(edn)),
            "{shown}"
        );
    }
}

#[test]
fn scripts_find_maelstroms_phrases_at_every_level_of_detail() {
    let sandbox = Sandbox::new();
    let test = format!("test -w echo --node-count 1 --time-limit 0.2 --bin {}", program("echo"));
    let valid = screen(&sandbox, &test);
    assert!(valid[0].starts_with("Everything looks good!"), "{valid:?}");
    assert!(valid[valid.len() - 1].ends_with(":valid? true"), "{valid:?}");
    let [quiet, usual, verbose] = ["--quiet", "", "--verbose"].map(|option| {
        let ended = sandbox.glomers(hostile("wrong-echo", option));
        assert!(ended.expect_code(1).stdout.starts_with("Analysis invalid!"), "{}", ended.stdout);
        ended.stdout
    });
    assert_eq!(quiet.lines().count(), 1, "{quiet}");
    assert!(usual.contains(":valid? false") && verbose.contains(":valid? false"), "{usual}");
    assert!(verbose.lines().count() > usual.lines().count(), "{verbose}");
}
