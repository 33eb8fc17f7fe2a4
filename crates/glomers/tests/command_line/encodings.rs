//! Paths and arguments that are not UTF-8 work or are refused, and never cause a panic.

use std::ffi::OsStr;
use std::fs;
use std::os::unix::ffi::OsStrExt;
use std::os::unix::fs::symlink;

use crate::support::{Sandbox, has_virtual_time, program, workbench_program};

#[test]
fn commands_work_in_a_directory_with_a_latin_1_name() {
    if !has_virtual_time() {
        return;
    }
    let sandbox = Sandbox::new();
    let project = sandbox.path().join(OsStr::from_bytes(b"caf\xe9"));
    fs::create_dir_all(project.join("inner")).expect("writable");
    fs::write(project.join("glomers.toml"), "[store]\ndirectory = 'runs'").expect("writable");
    let (glomers, node) = (project.join("glomers"), project.join("node"));
    symlink(workbench_program(), &glomers).expect("writable");
    sandbox.write_program("node", &format!("#!/bin/sh\nexec {} \"$@\"\n", program("hostile")));
    fs::rename(sandbox.path().join("node"), &node).expect("writable");
    let test = "echo ../node -n 1 --time-limit 0.2 --rate 20";
    for (line, status) in [
        (&*format!("test {test} --virtual --seed 1 -- wrong-echo"), 1),
        (&format!("sweep {test} --seeds 0..1 --fixed --out seeds.jsonl -- wrong-echo"), 1),
        ("replay", 1),
        ("why", 0),
        ("store list --format json", 0),
        ("store show --format json", 0),
        ("export --to otlp", 0),
        ("check ../runs/latest --format junit", 1),
        ("challenge --format json", 0),
    ] {
        let mut command = sandbox.workbench(&glomers, line);
        sandbox.run(command.current_dir(project.join("inner"))).expect_code(status);
    }
    assert_eq!(fs::read_dir(sandbox.path()).expect("readable").count(), 1, "a stray directory");
    sandbox.run(sandbox.command("test echo").arg(&node)).expect_code(254).expect_noted(&["UTF-8"]);
}
