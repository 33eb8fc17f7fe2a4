//! The stacks of senders. Each request of a program lists the lines that its stack must have in
//! the program's source, by the comments at their ends. A request without any is `none`.

use std::fs;
use std::path::Path;

use glomers_lockstep::frames::Frame;
use glomers_lockstep::net::SocketEvent;
use glomers_lockstep::{Output, Process, Program};

use super::network;
use crate::support::{build_once, compile, is_installed, source, within_limit};

/// The text of each request with its stack, and how often threads have switched.
fn run(program: &Program, reads_stacks: bool) -> (Vec<(String, Vec<Frame>)>, u64) {
    let program = program.clone().network(network());
    let (mut process, mut output) = (Process::start(&program).unwrap(), Output::default());
    if reads_stacks {
        process.read_stacks();
    }
    let mut requests = Vec::new();
    while process.exit_status().is_none() {
        process.step(process.deadline_ns().unwrap(), b"", &mut output).unwrap();
        let mut senders = process.take_senders();
        let mut add = |bytes, frames: Option<_>| {
            requests.push((String::from_utf8(bytes).unwrap(), frames.unwrap_or_default()));
        };
        for (index, datagram) in process.take_datagrams().into_iter().enumerate() {
            add(datagram.bytes, senders.datagrams.remove(&index));
        }
        for event in process.take_socket_events() {
            match event {
                SocketEvent::Connect { connection, .. } => process.complete_connect(connection),
                SocketEvent::Data { connection, bytes } => {
                    add(bytes, senders.writes.remove(&connection));
                }
                _ => {}
            }
        }
    }
    let succeeded = process.exit_status().is_some_and(|status| status.success());
    assert!(succeeded, "{}", String::from_utf8_lossy(&output.stderr));
    (requests, process.counters().switches)
}

/// Checks the stacks of `count` requests. `file` is what their frames call the source `name`.
fn check(program: &Program, name: &str, file: &Path, count: usize) {
    let text = fs::read_to_string(source(name)).unwrap();
    let comment = |frame: &Frame| {
        let line = text.lines().nth(frame.line as usize - 1).unwrap();
        line.rsplit_once("// ").or(line.rsplit_once("# ")).map_or(line, |(_, comment)| comment)
    };
    let (requests, switches) = run(program, true);
    assert_eq!(requests.len(), count, "{requests:?}");
    for (request, frames) in &requests {
        let (own, others): (Vec<_>, Vec<_>) =
            frames.iter().partition(|frame| Path::new(&frame.file) == file);
        let comments = Vec::from_iter(own.into_iter().map(comment)).join(" ");
        assert_eq!(comments, request.trim_start_matches("none"), "{frames:#?}");
        assert!(others.iter().all(|frame| frame.file.starts_with('/')), "{others:#?}");
    }

    let texts = requests.into_iter().map(|(request, _)| (request, Vec::new()));
    assert_eq!(run(program, false), (texts.collect(), switches));
}

#[test]
fn c_has_lines_up_to_its_event_loop() {
    within_limit(|| {
        for level in ["-O0", "-O2"] {
            let options = ["-g", level, "-fno-optimize-sibling-calls"];
            let program = Program::new(compile("senders.c", &format!("senders{level}"), &options));
            check(&program, "senders.c", &source("senders.c"), 6);
        }
    });
}

#[test]
fn a_program_without_debug_information_has_no_frames() {
    within_limit(|| {
        let (requests, _) = run(&Program::new(compile("senders.c", "senders", &[])), true);
        assert!(requests.iter().all(|(_, frames)| frames.is_empty()), "{requests:?}");
    });
}

#[test]
fn rust_has_lines_up_to_its_executor() {
    within_limit(|| {
        let program = build_once("senders-rust", "rustc", |rustc, output| {
            rustc.args(["--edition=2021", "-g", "-o"]).arg(output).arg(source("senders.rs"));
        });
        check(&Program::new(program.unwrap()), "senders.rs", &source("senders.rs"), 3);
    });
}

/// Checks the frames of `senders.go`, built with an option as the package `api` of a module.
fn check_go(option: &'static str) {
    if !is_installed("go", "version") {
        return;
    }
    within_limit(move || {
        let directory = tempfile::tempdir().unwrap();
        let project = directory.path().canonicalize().unwrap();
        fs::write(project.join("go.mod"), "module example.com/shop\n\ngo 1.22\n").unwrap();
        fs::create_dir(project.join("api")).unwrap();
        let (relative, absolute) = (Path::new("api/main.go"), project.join("api/main.go"));
        fs::copy(source("senders.go"), &absolute).unwrap();
        let program = build_once(&format!("senders{option}"), "go", |go, output| {
            go.current_dir(&project).args(["build", option, "-o"]).arg(output).arg("./api");
        });
        let file = if option == "-trimpath" { relative } else { &absolute };
        check(&Program::new(program.unwrap()), "senders.go", file, 4);
    });
}

#[test]
#[ignore = "needs Go"]
fn go_has_lines_of_inlined_calls_also_without_dwarf() {
    check_go("-ldflags=-s -w");
}

/// Each of these options compiles the standard library again.
#[test]
#[ignore = "full: needs Go"]
fn go_has_lines_also_at_any_address_and_without_directories() {
    check_go("-buildmode=pie");
    check_go("-trimpath");
}

/// `GLOMERS_PYTHONS` lists other interpreters, separated by spaces.
#[test]
#[ignore = "needs Python"]
fn python_has_lines_of_the_writing_thread_up_to_its_event_loop() {
    let pythons = std::env::var("GLOMERS_PYTHONS").unwrap_or_else(|_| "python3".to_owned());
    if !pythons.split(' ').all(|python| is_installed(python, "--version")) {
        return;
    }
    within_limit(move || {
        for python in pythons.split(' ') {
            let program = Program::new(python).argument(source("senders.py"));
            check(&program, "senders.py", &source("senders.py"), 12);
        }
    });
}
