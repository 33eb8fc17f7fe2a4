//! The program that every node runs, checked before the first run.

mod source;
mod stale;

use std::path::{Path, PathBuf};
use std::{fs, io};

use clap::Args;
use glomers_plan::ClusterFile;
use glomers_platform::{shell, system};
use glomers_protocol::text::escape;
use glomers_store::run_directory::manifest::NodeProgram;
use glomers_world::behind_shim;

pub(super) use self::source::missing_advice;
use self::stale::Stale;
use super::sources::warn;
use crate::cli::error::CliError;
use crate::cli::{bundled, cluster};
use crate::course::new::is_unchanged_solution;

/// The program of a test.
#[derive(Debug, Args)]
pub(crate) struct ProgramArguments {
    /// Program that every node runs. It inherits this command's environment.
    #[arg(long, value_name = "FILE")]
    bin: Option<PathBuf>,

    /// Cluster file with the real servers to test, instead of --bin. Implies --virtual. See
    /// `glomers doc cluster-file`.
    #[arg(long, value_name = "FILE", conflicts_with = "bin")]
    cluster: Option<PathBuf>,

    /// Workload or challenge, and program: `3c ./node`. Short for --workload and --bin.
    #[arg(id = "words", value_name = "WORDS")]
    _words: Vec<String>,

    #[command(flatten)]
    node: NodeArguments,
}

/// The arguments of the nodes' program.
#[derive(Debug, Args)]
pub(crate) struct NodeArguments {
    /// Arguments for the nodes, or for the client of a cluster, after `--`.
    #[arg(value_name = "ARGUMENTS", last = true)]
    pub(crate) arguments: Vec<String>,
}

impl ProgramArguments {
    /// The program, and the cluster file if it takes the program's role.
    pub(crate) fn resolve(&self) -> Result<(NodeProgram, Option<ClusterFile>), CliError> {
        if let Some(path) = &self.cluster {
            let file = cluster::read(path, &self.node.arguments)?;
            return Ok((cluster::as_program(&file), Some(file)));
        }
        let path = self.bin.as_deref().expect("`require_subject` has checked it");
        Ok((resolve(path, &self.node.arguments)?, None))
    }
}

/// Like [`validate`], and warns if the program is older than its source code.
pub(crate) fn resolve(path: &Path, arguments: &[String]) -> Result<NodeProgram, CliError> {
    let program = validate(path, arguments)?;
    warn_if_stale(&program);
    Ok(program)
}

/// Warns if a program is older than its source code.
pub(crate) fn warn_if_stale(program: &NodeProgram) {
    if system::HAS_PROCESSES
        && let Some(Stale { product, source }) = stale::find(&program.program, &program.arguments)
    {
        let (product, source) = (shell::path(&product), shell::path(&source));
        warn(&escape(&format!(
            "{product} is older than {source}; rebuild it to test your changes"
        )));
    }
}

/// Checks that `path` is an executable file, and makes it absolute.
pub(crate) fn validate(path: &Path, arguments: &[String]) -> Result<NodeProgram, CliError> {
    let error = |problem: &str, advice: &str| CliError::Program {
        problem: problem.to_owned(),
        path: path.to_owned(),
        advice: advice.to_owned(),
    };
    let inaccessible =
        |cause: io::Error| error(&cause.to_string(), "Check the path and its permissions.");
    let metadata = fs::metadata(path).map_err(|cause| match cause.kind() {
        io::ErrorKind::NotFound => {
            error("the file does not exist", &missing_advice(&path.to_string_lossy(), arguments))
        }
        _ => inaccessible(cause),
    })?;
    if metadata.is_dir() {
        return Err(error("it is a directory, not a program", &source::directory_advice(path)));
    }
    if !metadata.is_file() {
        return Err(error("it is not a regular file", "Pass the path of an executable."));
    }
    if path.extension().is_some_and(|extension| extension == "toml") {
        return Err(error("it is not a program", "Pass a cluster file with --cluster."));
    }
    // In a web page, the file's name determines what runs it.
    if system::HAS_PROCESSES
        && let Some(advice) = source::advice(path)
    {
        return Err(error("it is source code, not a program", &advice));
    }
    if !system::is_executable(&metadata) {
        let chmod = || format!("Run `chmod +x {}`.", shell::quoted(&path.display().to_string()));
        return Err(error(
            "it is not executable",
            &source::built_advice(path).unwrap_or_else(chmod),
        ));
    }
    let program = system::canonical(path).map_err(inaccessible)?;
    let is_bundled = bundled::directory().is_some_and(|nodes| bundled::is_one(&program, &nodes))
        || is_unchanged_solution(&program);
    let program = if is_bundled { program } else { as_called(path).map_err(inaccessible)? };
    Ok(NodeProgram { program, arguments: arguments.to_vec(), is_bundled })
}

/// The absolute path by which to start a program in another directory. A link stays, since an
/// interpreter finds its virtual environment by it. A shim is asked now, in the user's directory.
fn as_called(path: &Path) -> io::Result<PathBuf> {
    let path = std::path::absolute(path)?;
    let Some((folder, name)) = path.parent().zip(path.file_name()) else { return Ok(path) };
    let program = system::canonical(folder)?.join(name);
    let selected = std::env::current_dir().ok().and_then(|here| behind_shim(&program, &here));
    Ok(selected.unwrap_or(program))
}

#[cfg(test)]
mod tests {
    use std::os::unix::fs::PermissionsExt;

    use super::*;

    #[test]
    fn a_program_that_cannot_be_started_is_named_with_the_reason() {
        let problem = |path: &Path| validate(path, &[]).expect_err("it can't run").to_string();
        let file = |scratch: &tempfile::TempDir, name: &str, text: &str, mode: u32| {
            let path = scratch.path().join(name);
            fs::write(&path, text).expect("writable");
            fs::set_permissions(&path, fs::Permissions::from_mode(mode)).expect("it is ours");
            path
        };
        let scratch = tempfile::tempdir().expect("a scratch directory");
        assert!(problem(&scratch.path().join("missing")).contains("does not exist"));
        assert!(problem(scratch.path()).contains("is a directory"));
        assert!(problem(&file(&scratch, "plain", "", 0o644)).contains("chmod +x"));
        assert!(
            problem(&file(&scratch, "node.py", "#!/usr/bin/env python3\n", 0o644))
                .contains("chmod +x")
        );
        for (name, advice) in [
            ("main.go", "go build -o "),
            ("main.rs", "rustc -o "),
            ("Node.java", "--bin \"$(command -v java)\" -- "),
            ("node.py", "--bin \"$(command -v python3)\" -- "),
        ] {
            // A shell would run its lines as commands.
            for mode in [0o644, 0o755] {
                let said = problem(&file(&scratch, name, "package main\n", mode));
                assert!(said.contains(advice) && !said.contains("chmod"), "{said}");
            }
        }
    }
}
