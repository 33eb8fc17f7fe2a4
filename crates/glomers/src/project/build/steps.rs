//! The steps of a build for which this program is started again, as `glomers __build STEP …`.
//!
//! - `guard`: ends a build with its descendants;
//! - `offline`: takes the network from a compilation;
//! - `cargo` and `go`: the builds of those runners; `suites`: the scripts that they write.

mod cargo;
mod go;
mod guard;
mod offline;
mod suites;

use std::env;
use std::io::{self, Write};
use std::os::unix::process::CommandExt;
use std::process::{Command, exit};

use super::{GUARD_STEP, STEP_COMMAND};

/// Runs a step, and never returns, if this process was started for one.
pub(crate) fn run_if_requested() {
    let mut arguments = env::args_os().skip(1);
    if arguments.next().is_none_or(|command| command != STEP_COMMAND) {
        return;
    }
    let words = Vec::from_iter(arguments.map(|word| word.to_string_lossy().into_owned()));
    let status = run(&words).unwrap_or_else(|error| {
        let _ = writeln!(io::stderr(), "{error}");
        1
    });
    exit(status)
}

/// Returns the exit status.
fn run(words: &[String]) -> io::Result<i32> {
    match words {
        [step, program, arguments @ ..] if step == GUARD_STEP => guard::run(program, arguments),
        [step, program, arguments @ ..] if step == "offline" => {
            offline::deny_sockets()?;
            Err(Command::new(program).args(arguments).exec())
        }
        [step, arguments @ ..] if step == "cargo" => cargo::build(arguments).map(|()| 0),
        [step, arguments @ ..] if step == "go" => go::build(arguments).map(|()| 0),
        _ => Err(io::Error::other("expected a step of a build")),
    }
}
