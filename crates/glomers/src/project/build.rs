//! Runs a test's command `build` on the real machine, where it has its caches.

#[cfg(all(target_os = "linux", any(target_arch = "x86_64", target_arch = "aarch64")))]
pub(crate) mod steps;

use std::fs::{self, File};
use std::path::Path;
use std::process::{Child, Command, ExitStatus, Stdio};
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::mpsc::{self, RecvTimeoutError};
use std::time::Duration;
use std::{io, thread};

use glomers_platform::scratch::Scratch;
use glomers_platform::system;
use glomers_protocol::text::{escape, shorten};
use glomers_run::servers::inspection::Build;
use glomers_world::{Secrets, plain_path};

use super::expansion::BUILD_FOLDER;
use super::script::withheld_name;

/// The first argument with which this program runs a step of a build.
const STEP_COMMAND: &str = "__build";
const GUARD_STEP: &str = "guard";
/// The variable with the path of this program, for the scripts of the built-in runners.
const BUILDER: &str = "GLOMERS_BUILDER";

const SIGNAL_CHECK_INTERVAL: Duration = Duration::from_millis(50);
const QUOTED_LINES: usize = 20;
const QUOTED_CHARS: usize = 240;

/// `here` is the directory of the cluster file. The build is killed once `signal` is not 0.
///
/// # Errors
/// A message with the end of the command's output.
pub(crate) fn run(build: &Build, here: &Path, signal: &AtomicUsize) -> Result<(), String> {
    let (status, mut output) = execute(build, here, signal)
        .map_err(|error| format!("can't run the command `build`: {error}"))?;
    if status.success() {
        return Ok(());
    }

    let mut secrets = Secrets::default();
    for (name, value) in build.command.variables.iter().chain(&build.withheld) {
        secrets.add_variable(name, value);
    }
    secrets.mask(&mut output);
    let output = anstream::adapter::strip_str(&String::from_utf8_lossy(&output)).to_string();
    let lines = Vec::from_iter(output.lines().filter(|line| !line.trim().is_empty()));
    let quote = |line: &&str| {
        format!("\n    {}", escape(&shorten(&line.replace('\t', "    "), QUOTED_CHARS)))
    };
    let end =
        String::from_iter(lines[lines.len().saturating_sub(QUOTED_LINES)..].iter().map(quote));
    Err(format!("the build of the tests failed ({status}). The end of its output:{end}"))
}

fn execute(build: &Build, here: &Path, signal: &AtomicUsize) -> io::Result<(ExitStatus, Vec<u8>)> {
    let Build { command, files, .. } = build;
    let scratch = Scratch::new()?;
    let data = scratch.path().join("data");
    let log = scratch.path().join("log");
    fs::create_dir(&data)?;
    for (name, text) in files {
        let path = data.join(name);
        fs::create_dir_all(path.parent().unwrap_or(&data))?;
        fs::write(path, text)?;
    }

    let directory = command.directory.as_deref().unwrap_or(here);
    if let Some((_, folder)) = command.variables.iter().find(|(name, _)| name == BUILD_FOLDER) {
        fs::create_dir_all(directory.join(folder))?;
        fs::write(directory.join(folder).join(".gitignore"), "*\n")?;
    }

    // The aliases of paths exist only under virtual time.
    let real = |text: &String| Vec::from_iter(text.split(':').map(plain_path::decode)).join(":");
    let output = File::create(&log)?;
    let builder = system::this_program()?;
    let guard = Command::new(&builder)
        .args([STEP_COMMAND, GUARD_STEP])
        .arg(&command.program)
        .args(command.arguments.iter().map(real))
        .envs(command.variables.iter().map(|(name, value)| (name, real(value))))
        .envs(referenced_variables(build).map(|(name, value)| (name, real(value))))
        .env(BUILDER, &builder)
        .env("GLOMERS_DATA_DIR", &data)
        .env("PWD", directory)
        .current_dir(directory)
        .stdin(Stdio::piped())
        .stdout(output.try_clone()?)
        .stderr(output)
        .spawn()?;
    Ok((wait(guard, signal)?, fs::read(log)?))
}

/// The withheld variables to which the keys `args` and `tests` of a built-in runner refer. They get
/// other names, under which no build tool looks for them.
fn referenced_variables(build: &Build) -> impl Iterator<Item = (String, &String)> {
    let renamed = build.withheld.iter().map(|(name, value)| (withheld_name(name), value));
    renamed.filter(|(name, _)| {
        build.command.arguments.iter().any(|script| script.contains(&format!("${{{name}-")))
    })
}

/// Closes the stdin of the guard after a signal, which makes it kill the build.
fn wait(mut guard: Child, signal: &AtomicUsize) -> io::Result<ExitStatus> {
    let mut input = guard.stdin.take();
    let (sender, receiver) = mpsc::channel();
    thread::Builder::new().name("build".to_owned()).spawn(move || sender.send(guard.wait()))?;
    loop {
        match receiver.recv_timeout(SIGNAL_CHECK_INTERVAL) {
            Err(RecvTimeoutError::Timeout) if signal.load(Ordering::Relaxed) == 0 => {}
            Err(RecvTimeoutError::Timeout) => drop(input.take()),
            result => return result.map_err(io::Error::other)?,
        }
    }
}
