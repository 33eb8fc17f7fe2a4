//! The program as a process, without the workbench around it.

use std::fs;
use std::io::{BufRead, BufReader, Write};
use std::path::Path;
use std::process::{Command, Stdio};

#[test]
fn a_node_without_a_directory_of_its_own_leaves_no_files() {
    let directory = Path::new(env!("CARGO_TARGET_TMPDIR")).join("a-node-leaves-no-files");
    fs::create_dir_all(&directory).expect("the directory can be made");
    let mut command = Command::new(env!("CARGO_BIN_EXE_lin-kv"));
    command.env_remove("GLOMERS_DATA_DIR").env("TMPDIR", &directory).current_dir(&directory);
    let mut node = command
        .stdin(Stdio::piped())
        .stdout(Stdio::piped())
        .stderr(Stdio::null())
        .spawn()
        .expect("it starts");
    let mut input = node.stdin.take().expect("it is a pipe");
    let mut answers = BufReader::new(node.stdout.take().expect("it is a pipe")).lines();
    let mut ask = |body: &str| {
        writeln!(input, r#"{{"src":"c1","dest":"n1","body":{body}}}"#).expect("the node reads");
        answers.next().expect("the node answers").expect("it answers in UTF-8")
    };
    ask(r#"{"type":"init","msg_id":1,"node_id":"n1","node_ids":["n1"]}"#);
    // Until there is a leader, requests are refused.
    while !ask(r#"{"type":"write","msg_id":2,"key":1,"value":1}"#).contains("write_ok") {}
    node.kill().and_then(|()| node.wait()).expect("it is our child");
    assert_eq!(fs::read_dir(&directory).expect("it is there").count(), 0);
}
