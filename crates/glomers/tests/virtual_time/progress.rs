//! Hosts that compute or wait for each other get to finish.

use crate::support::requirements::is_installed;
use crate::support::{Ended, Sandbox, has_virtual_time, program};

const PROGRESS: &str = include_str!("progress.py");

/// A sandbox with this Python program. `None` if the test is skipped.
fn project(source: &str) -> Option<Sandbox> {
    let sandbox =
        (has_virtual_time() && is_installed("python3", "--version")).then(Sandbox::new)?;
    sandbox.write_program("main.py", &format!("#!/usr/bin/env python3\n{source}"));
    Some(sandbox)
}

/// Runs the program as a server and as its test, with one argument each.
fn test(sandbox: &Sandbox, [server, test]: [&str; 2], options: &str) -> Ended {
    let file = format!(
        "version = 4\nvolumes = ['/srv/volume']\n\
         [host.server]\nrun = '{{here}}/main.py {server}'\nready.log = 'ready'\n\
         [test]\nrun = '{{here}}/main.py {test}'\nrepeat = false\ncheck = 'true'"
    );
    sandbox.write("cluster.toml", file);
    sandbox.glomers(format!("test cluster.toml --seed 1 {options}"))
}

#[test]
#[ignore = "needs Python"]
fn each_answer_renews_the_cpu_limit_of_a_server() {
    let Some(sandbox) = project(PROGRESS) else { return };
    let options = "--nemesis none --cpu-limit 0.5";
    test(&sandbox, ["server", "client"], options).expect_code(0);
    test(&sandbox, ["endless", "client"], options).expect_said(&["than 0.5 s of CPU time"]);
}

#[test]
#[ignore = "needs Python"]
fn each_reply_renews_the_cpu_limit_of_a_node() {
    let Some(sandbox) = project(PROGRESS) else { return };
    let options = "-w echo -n 1 --time-limit 0.5 --rate 200 --seed 1 --cpu-limit 0.5";
    sandbox.glomers(format!("test --virtual {options} --bin ./main.py -- node")).expect_code(0);
}

#[test]
#[ignore = "needs Python"]
fn waits_on_a_volume_end_when_another_host_acts_or_dies() {
    let Some(sandbox) = project(include_str!("volume.py")) else { return };
    sandbox.write("faults", "at 15s for 20s kill server");
    let options = "--nemesis-script faults --time-limit 40 --check-determinism";
    test(&sandbox, ["actor", "waiter"], options).expect_code(0);
    assert!(sandbox.read("node-logs/test.log").contains("the last wait took 6 s"));
}

#[test]
#[ignore = "needs Java"]
fn java_waits_for_its_compiler() {
    if !has_virtual_time() || !is_installed("java", "--version") {
        return;
    }
    let (sandbox, echo) = (Sandbox::new(), program("echo"));
    let script = format!("#!/bin/sh\njava -XX:+PrintCommandLineFlags -version >&2; exec {echo}");
    sandbox.write_program("node", &script);
    sandbox.glomers("test --virtual -w echo -n 1 --time-limit 1 --bin ./node").expect_code(0);
    assert!(sandbox.read("node-logs/n0.log").contains("-BackgroundCompilation"));
}
