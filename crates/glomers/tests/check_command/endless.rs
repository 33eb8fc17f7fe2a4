//! Checks that take too long, and end by a signal or a limit.

use std::io::Write;
use std::process::{Child, ChildStdin, Stdio};

use nix::sys::signal::Signal;

use crate::support::{Sandbox, send};

/// A check of an input that never ends.
fn endless(sandbox: &Sandbox, options: &str) -> (Child, ChildStdin) {
    let mut command = sandbox.command(format!("check --checker register {options} -"));
    let mut child = command.stdin(Stdio::piped()).spawn().expect("the workbench starts");
    let mut stdin = child.stdin.take().expect("a pipe");
    for number in 0..2_000 {
        for kind in ["invoke", "ok"] {
            let write = format!("{{:type :{kind}, :process 0, :f :write, :value {number}}}\n");
            // On a slow machine the time limit may pass before all input is read.
            if stdin.write_all(write.as_bytes()).is_err() {
                return (child, stdin);
            }
        }
    }
    (child, stdin)
}

#[test]
fn an_interrupt_ends_a_long_check() {
    let sandbox = Sandbox::new();
    let (child, _stdin) = endless(&sandbox, "");
    // It has read all that does not fit in the pipe, so it is already watching for signals.
    send(&child, Signal::SIGINT);
    sandbox.wait(child).expect_code(130).expect_said(&["interrupted"]);
}

#[test]
fn a_check_that_takes_longer_than_its_time_limit_is_unknown() {
    let sandbox = Sandbox::new();
    let (child, _stdin) = endless(&sandbox, "--time-limit 300ms");
    sandbox.wait(child).expect_code(2).expect_said(&["interrupted"]);
}
