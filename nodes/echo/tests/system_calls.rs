//! Confirms with `strace` that an unbatched message costs one `read` and one `write`.

use std::fs;
use std::io::{BufRead, BufReader, Write};
use std::process::{Command, Stdio};

use crate::requirements::is_installed;

#[test]
#[ignore = "needs strace"]
fn an_unbatched_message_costs_one_read_and_one_write() {
    // Tracing `true` also shows that this machine permits tracing.
    if !is_installed("strace", "true") {
        return;
    }
    let scratch = tempfile::tempdir().expect("a scratch directory");
    let trace = scratch.path().join("trace");
    let mut command = Command::new("strace");
    command
        .args(["-f", "-e", "trace=read,write,poll,ppoll", "-o"])
        .arg(&trace)
        .arg(env!("CARGO_BIN_EXE_echo"));
    command
        .env_remove("GLOMERS_LOG")
        .env_remove("RUST_LOG")
        .stdin(Stdio::piped())
        .stdout(Stdio::piped())
        .stderr(Stdio::null());
    let mut node = command.spawn().expect("strace starts");
    let mut stdin = node.stdin.take().expect("piped");
    let mut replies = BufReader::new(node.stdout.take().expect("piped")).lines();
    let init = r#"{"src":"c0","dest":"n0","body":{"type":"init","msg_id":1,"node_id":"n0","node_ids":["n0"]}}"#;
    let echo = r#"{"src":"c1","dest":"n0","body":{"type":"echo","msg_id":1,"echo":"hello"}}"#;
    let echo_count = 10;
    for (number, line) in
        std::iter::once(init).chain(std::iter::repeat_n(echo, echo_count)).enumerate()
    {
        // Use one write: `writeln!` writes the newline separately, which could cost the node a
        // second read.
        stdin.write_all(format!("{line}\n").as_bytes()).expect("the node reads");
        let reply = replies.next().expect("the node replies").expect("the reply is text");
        assert!(reply.contains("_ok"), "the answer to message {number} is {reply}");
    }
    drop(stdin);
    assert!(node.wait().expect("it ends with its input").success());
    let trace = fs::read_to_string(&trace).expect("strace wrote its output");
    let count = |call: &str| trace.lines().filter(|line| line.contains(call)).count();
    // The last read finds the end of the input.
    assert_eq!(count("read(0,"), echo_count + 2, "{trace}");
    assert_eq!(count("write(1,"), echo_count + 1, "{trace}");
    assert_eq!(count("events=POLLIN"), 0, "reads block, so no poll is needed: {trace}");
}
