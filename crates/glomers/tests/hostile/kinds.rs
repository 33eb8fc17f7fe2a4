//! Kinds of hostile nodes: each gets a verdict that names the cause, ends in time and within its
//! bounds, and leaves a directory that opens.

use std::fs::{self, File};
use std::os::unix::fs::MetadataExt;
use std::path::Path;
use std::process::{Child, Stdio};
use std::sync::Mutex;
use std::thread;
use std::time::Duration;

use crate::support::{Sandbox, eventually_within, hostile};

/// The exit status of a run with each kind, and its expected output.
const EXPECTED: &[(&str, i32, &[&str])] = &[
    ("none", 0, &["Everything looks good!", "all of them ok"]),
    ("answer-init-twice", 0, &["warning: n0", "init", "twice"]),
    ("close-stdin", 1, &["n0", "stdin"]),
    ("close-stdout", 1, &["n0", "stdout"]),
    ("daemon", 0, &[]),
    ("die-on-request", 1, &["n0", "status 4", "about to fall over"]),
    ("flood-garbage", 1, &["n0", "all work and no play", "times in total"]),
    ("flood-messages", 1, &["n0"]),
    // As in Maelstrom.
    ("foreign-source", 0, &[]),
    ("fork", 0, &[]),
    ("half-a-line-and-exit", 1, &["n0", "in the middle of a line"]),
    ("ignore-init", 1, &["n0", "init", "10 s"]),
    ("in-reply-to-another", 1, &["`in_reply_to` 999999 instead of 1", "matches no request"]),
    (
        "init-without-newline",
        1,
        &[
            "did not answer its init message within 10 s",
            "a complete message without a newline",
            "init_ok",
        ],
    ),
    ("invalid-utf8", 1, &["n0", "UTF-8"]),
    ("log-to-stdout", 1, &["2026/11/22 got an echo request", "log to stderr", "Please echo"]),
    ("never-read", 1, &[]),
    ("no-body", 1, &["n0", "body"]),
    ("refuse-init", 1, &["n0", "init", "no disk"]),
    ("stop-itself-on-init", 1, &["n0", "init", "stopped by a signal"]),
    ("terminal-escape", 1, &["n0", "u{1b}"]),
    ("unknown-destination", 1, &["n0", "n77"]),
    ("wrong-echo", 1, &["something else", "Please echo"]),
    ("wrong-shape", 1, &["`echo` is missing", "operation 1 has a malformed reply"]),
];

/// Kinds for which neither the status nor the output matters.
const SURVIVED: &[&str] = &[
    "blank-lines",
    "block-signals",
    "byte-by-byte",
    "daemon-floods-stdout-and-exit",
    "daemon-holds-streams",
    "daemon-holds-streams-and-exit",
    "daemon-that-ignores-signals",
    "daemon-that-stops",
    "daemon-without-environment",
    "daemonize-itself",
    "deep-json",
    "die-by-real-time-signal",
    "duplicate-keys",
    "error-with-escapes",
    "flood-empty-lines",
    "flood-stderr-with-zeros",
    "fork-chain-in-sessions",
    "fork-tree",
    "garbage-to-services",
    "guessed-replies",
    "hostile-destination",
    "huge-numbers",
    "huge-reply",
    "line-without-end",
    "many-destinations",
    "stop-its-group",
    "zombies",
];

/// The number of concurrent runs. Each mostly waits.
const AT_ONCE: usize = 12;
/// Init may take 10 s, and the setup, the last operation and a final one 5 s each. The report of a
/// flood takes CPU time too, of which a busy machine gives it little.
const HANG: Duration = Duration::from_secs(600);
const MEMORY_LIMIT_KIB: u64 = 300 << 10;
/// A node's log has a limit of 64 MiB.
const FILES_LIMIT_BYTES: u64 = 128 << 20;
const OUTPUT_LIMIT_BYTES: usize = 16 << 20;

#[test]
#[ignore = "takes long"]
fn every_kind_ends_in_time_within_its_bounds_and_leaves_nothing() {
    let survived = SURVIVED.iter().map(|kind| (*kind, None, &[][..]));
    let kinds =
        EXPECTED.iter().map(|(kind, code, said)| (*kind, Some(*code), *said)).chain(survived);
    let (next, failures) = (Mutex::new(kinds), Mutex::new(Vec::new()));
    thread::scope(|scope| {
        for _ in 0..AT_ONCE {
            scope.spawn(|| {
                while let Some((kind, code, said)) =
                    { next.lock().expect("no thread panics").next() }
                {
                    let faults = check_kind(kind, code, said)
                        .into_iter()
                        .map(|fault| format!("{kind}: {fault}"));
                    failures.lock().expect("no thread panics").extend(faults);
                }
            });
        }
    });
    let failures = failures.into_inner().expect("no thread panics");
    assert!(failures.is_empty(), "{} faults:\n{}", failures.len(), failures.join("\n"));
}

/// These messages fill every buffer that holds message bodies, however fast the machine is.
#[test]
#[ignore = "takes long"]
fn the_report_of_a_flood_is_written_in_bounded_memory() {
    let sandbox = Sandbox::new();
    let mut command = sandbox.command(hostile("15000-large-messages", "--recovery-time 0"));
    // Huge pages and freed memory would add 20 to 50 MiB, depending on the timing of the threads.
    command.env("MIMALLOC_ALLOW_THP", "0").env("MIMALLOC_PURGE_DELAY", "0");
    command.stdout(Stdio::null()).stderr(Stdio::null());
    let (code, peak_kib) = watch(command.spawn().expect("the workbench starts"));
    assert_eq!(code, Some(1));
    assert!(sandbox.run_directory().join("report.html").is_file());
    assert!(peak_kib < MEMORY_LIMIT_KIB * 2 / 3, "the workbench grew to {peak_kib} KiB");
}

/// Runs a kind, and returns the problems with its result.
fn check_kind(kind: &str, expected: Option<i32>, said: &[&str]) -> Vec<String> {
    let sandbox = Sandbox::new();
    let mut command =
        sandbox.command(hostile(kind, "--time-limit 0.5 --recovery-time 0 --log-stderr"));
    // Files, because nothing would read a pipe during the run.
    let (out, err) = (sandbox.path().join("out"), sandbox.path().join("err"));
    command
        .stdout(File::create(&out).expect("writable"))
        .stderr(File::create(&err).expect("writable"));
    let (code, peak_kib) = watch(command.spawn().expect("the workbench starts"));
    let read = |path| {
        fs::read(path)
            .map(|bytes| String::from_utf8_lossy(&bytes).into_owned())
            .expect("it was made")
    };
    let (out, err) = (read(out), read(err));
    let mut faults = Vec::new();
    match code {
        None => faults.push(format!("it took longer than {HANG:?}\n{out}\n{err}")),
        Some(code) if expected.is_none_or(|expected| code == expected) && matches!(code, 0..=2) => {
        }
        Some(code) => faults.push(format!("it ended with {code}\n{out}\n{err}")),
    }
    let missing = said.iter().filter(|words| !out.contains(**words));
    faults.extend(missing.map(|words| format!("{words:?} is not in\n{out}")));
    if let Some(left) = sandbox.what_is_left() {
        faults.push(format!("processes are left: {left}"));
    }
    if peak_kib > MEMORY_LIMIT_KIB {
        faults.push(format!("the workbench grew to {peak_kib} KiB"));
    }
    let output_bytes = out.len() + err.len();
    if output_bytes > OUTPUT_LIMIT_BYTES {
        faults.push(format!("{output_bytes} bytes were printed"));
    }
    if out.contains('\u{1b}') || err.contains('\u{1b}') {
        faults.push("an escape sequence reached the terminal".to_owned());
    }
    let file_bytes = size_on_disk(&sandbox.store());
    if file_bytes > FILES_LIMIT_BYTES {
        faults.push(format!("its files take {file_bytes} bytes"));
    }
    let results =
        fs::read_to_string(sandbox.run_directory().join("results.edn")).unwrap_or_default();
    if !(results.trim_end().ends_with('}') && results.contains(":valid?")) {
        faults.push(format!("results.edn is not whole:\n{results}"));
    }
    let files = [
        "run.json",
        "history.edn",
        "history.txt",
        "timeline.html",
        "messages.svg",
        "node-logs/n0.log",
    ];
    let missing = files.iter().filter(|file| !sandbox.run_directory().join(file).is_file());
    faults.extend(missing.map(|file| format!("its run has no {file}")));
    faults
}

/// Waits for the workbench to exit. Returns its exit status, unless it hangs, and its peak memory
/// use.
fn watch(mut child: Child) -> (Option<i32>, u64) {
    let status_file = format!("/proc/{}/status", child.id());
    let (mut peak_kib, mut code) = (0, None);
    let has_ended = eventually_within(HANG, || {
        let text = fs::read_to_string(&status_file).unwrap_or_default();
        let peak = text
            .lines()
            .find_map(|line| line.strip_prefix("VmHWM:")?.trim().strip_suffix(" kB")?.parse().ok());
        peak_kib = peak_kib.max(peak.unwrap_or(0));
        let status = child.try_wait().expect("it is our child");
        code = status.map(|status| status.code().unwrap_or(-1));
        status.is_some()
    });
    if !has_ended {
        child.kill().and_then(|()| child.wait()).expect("it is our child");
    }
    (code, peak_kib)
}

fn size_on_disk(directory: &Path) -> u64 {
    let Ok(entries) = fs::read_dir(directory) else { return 0 };
    let sizes = entries.flatten().map(|entry| match entry.metadata() {
        Ok(metadata) if metadata.is_dir() => size_on_disk(&entry.path()),
        Ok(metadata) => metadata.blocks() * 512,
        Err(_) => 0,
    });
    sizes.sum()
}
