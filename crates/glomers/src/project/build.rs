//! Runs a test's command `build` on the real machine, where it has its caches and the network.

use std::fs::{self, File};
use std::io;
use std::path::Path;
use std::process::{Command, ExitStatus, Stdio};

use glomers_protocol::text::{escape, shorten};
use glomers_workbench::internal::Build;
use glomers_world::internal::{Secrets, plain_path};

use super::expansion::BUILD_FOLDER;
use crate::platform::scratch::Scratch;

const QUOTED_LINES: usize = 20;
const QUOTED_CHARS: usize = 240;

/// `here` is the directory of the cluster file.
///
/// # Errors
/// A message with the end of the command's output.
pub(crate) fn run(build: &Build, here: &Path) -> Result<(), String> {
    let (status, mut output) =
        execute(build, here).map_err(|error| format!("can't run the command `build`: {error}"))?;
    if status.success() {
        return Ok(());
    }

    let mut secrets = Secrets::default();
    for (name, value) in &build.command.variables {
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

fn execute(Build { command, files }: &Build, here: &Path) -> io::Result<(ExitStatus, Vec<u8>)> {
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
    let status = Command::new(&command.program)
        .args(command.arguments.iter().map(real))
        .envs(command.variables.iter().map(|(name, value)| (name, real(value))))
        .env("GLOMERS_DATA_DIR", &data)
        .env("PWD", directory)
        .current_dir(directory)
        .stdin(Stdio::null())
        .stdout(output.try_clone()?)
        .stderr(output)
        .status()?;
    Ok((status, fs::read(log)?))
}
