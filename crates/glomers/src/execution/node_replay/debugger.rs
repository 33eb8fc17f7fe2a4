//! Runs a replayed node under a debugger, with its input from a file.

use std::fs::File;
use std::path::Path;
use std::process::{Command, ExitStatus, Stdio};
use std::{io, thread};

use glomers_store::run_directory::manifest::NodeProgram;

/// How a debugger redirects its program's input from a file.
enum Redirection {
    /// The user types this command and the file at the debugger's prompt.
    AtPrompt(&'static str),
    /// The debugger has an option for it. The program's arguments follow `--`.
    Option,
    /// The program inherits the command's standard input.
    StandardInput,
}

impl Redirection {
    fn of(debugger: &str) -> Self {
        match Path::new(debugger).file_name().and_then(|name| name.to_str()).unwrap_or_default() {
            name if name.starts_with("gdb") || name == "rust-gdb" => Self::AtPrompt("run <"),
            name if name.starts_with("lldb") || name == "rust-lldb" => {
                Self::AtPrompt("process launch -i")
            }
            "dlv" => Self::Option,
            _ => Self::StandardInput,
        }
    }
}

/// Runs `command` on the program. If the user must start the program at a prompt, `note` receives
/// the instructions.
pub(crate) fn debug(
    command: &str,
    program: &NodeProgram,
    input: &Path,
    note: impl FnOnce(&str),
) -> io::Result<ExitStatus> {
    let mut words = command.split_whitespace();
    let first = words.next().ok_or_else(|| io::Error::other("the command is empty"))?;
    let input = std::path::absolute(input)?;
    let mut debugger = Command::new(first);
    debugger.args(words).arg(&program.program);
    match Redirection::of(first) {
        Redirection::AtPrompt(start) => {
            note(&format!("Start the node with `{start} {}`.", input.display()));
        }
        Redirection::Option => {
            debugger.arg("-r").arg(format!("stdin:{}", input.display())).arg("--");
        }
        Redirection::StandardInput => {
            let mut lines = File::open(&input)?;
            let mut process = debugger.args(&program.arguments).stdin(Stdio::piped()).spawn()?;
            // Use a pipe, since not every runtime accepts a file: Python's asyncio refuses it.
            if let Some(mut stdin) = process.stdin.take() {
                thread::Builder::new().spawn(move || {
                    // The program may exit before it has read everything.
                    let _copied = io::copy(&mut lines, &mut stdin);
                })?;
            }
            return process.wait();
        }
    }
    debugger.args(&program.arguments).status()
}
