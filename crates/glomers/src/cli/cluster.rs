//! Loads cluster files: reads, expands and checks them, and runs the commands that precede a run.

use std::collections::BTreeSet;
use std::fs;
use std::path::{Component, Path, PathBuf};
use std::sync::atomic::Ordering;

use glomers_plan::cluster_file::accepted::Accepted;
use glomers_plan::cluster_file::definition::MIGRATE;
use glomers_plan::document::Mistake;
use glomers_plan::{ClusterFile, Plan};
use glomers_platform::{shell, signals, system};
use glomers_protocol::NodeId;
use glomers_protocol::text::escape;
use glomers_run::CheckedPlan;
use glomers_run::cluster::LINK_FAULTS;
use glomers_run::servers::preparation::prepare_for;
use glomers_run::servers::{self, PrepareError, inspection, preparation};
use glomers_search::executor::ExecuteError;
use glomers_store::run_directory::manifest::NodeProgram;
use glomers_world::ProcessSpec;
use glomers_world::exec_filter::ExecFilter;

use super::error::CliError;
use super::terminal::output;
use crate::execution::{TestError, caches, virtual_run};
use crate::project::expansion::{Expansion, expand};
use crate::project::{self, git};
use crate::text::docker;

/// The random faults that choose nodes, besides [`LINK_FAULTS`].
pub(super) const NODE_FAULTS: [&str; 7] =
    ["clock", "kill", "pause", "stall", "sync-failure", "sync-stall", "write-failure"];

/// The file that `init` writes, and that `test` and `sweep` use if they have no other program.
pub(super) const DEFAULT_FILE: &str = "cluster.toml";

pub(super) fn require_supervisor() -> Result<(), CliError> {
    if glomers_world::HAS_SUPERVISOR {
        return Ok(());
    }
    let problem = "a cluster runs under virtual time, which requires Linux on x86-64 or arm64.";
    let advice = docker::advice().map(|advice| format!("\n{advice}")).unwrap_or_default();
    Err(CliError::Arguments(format!("{problem}{advice}")))
}

/// Reads a cluster file and lints it. `arguments` are for its client or test.
pub(super) fn read(path: &Path, arguments: &[String]) -> Result<ClusterFile, CliError> {
    require_supervisor()?;
    let unreadable = |cause: &dyn std::fmt::Display| {
        CliError::Arguments(format!("can't read the cluster file {}: {cause}.", shown(path)))
    };
    let text = fs::read_to_string(path).map_err(|error| unreadable(&error))?;
    let path = system::canonical(path).map_err(|error| unreadable(&error))?;
    of_text(&path, &text, arguments, false)
}

/// Like [`read`], for a file at an absolute path that need not exist yet.
pub(super) fn of_text(
    path: &Path,
    text: &str,
    arguments: &[String],
    is_quiet: bool,
) -> Result<ClusterFile, CliError> {
    if path.to_str().is_none() {
        let problem = "its path is not valid UTF-8";
        return Err(CliError::Arguments(format!(
            "can't read the cluster file {}: {problem}.",
            shown(path)
        )));
    }
    // TOML would keep these line ends in strings of several lines.
    let text = text.replace("\r\n", "\n");
    let invalid = |mistake| CliError::Arguments(located(path, &mistake));
    let Expansion { text: expansion, mut warnings } = expand(path, &text).map_err(invalid)?;
    let mut file = ClusterFile::parse(path, &text, &expansion).map_err(invalid)?;
    file.arguments = arguments.to_vec();
    file.accepted = read_accepted(path)?.1;

    file.check_faults(&[&NODE_FAULTS[..], &LINK_FAULTS].concat(), &LINK_FAULTS).map_err(invalid)?;
    warnings.extend(file.lint().map_err(invalid)?.iter().map(|it| located(path, it)));
    for warning in warnings.iter().filter(|_| !is_quiet) {
        output::note(&format!("warning: {warning}"));
    }
    file.private_variables = private_variables(&file);
    Ok(file)
}

/// The variables of the env files whose values the project's repository does not have.
pub(super) fn private_variables(file: &ClusterFile) -> BTreeSet<String> {
    let nodes = file.nodes().unwrap_or_else(|| vec!["n0".into()]);
    let variables = inspection::file_variables(file, &nodes);
    let here = file.path.parent().unwrap_or(&file.path);
    if variables.is_empty() || !git::is_repository(here) {
        return BTreeSet::new();
    }
    let committed = git::committed(here, variables.iter().map(|(_, value)| value.as_str()));
    let private = variables.iter().filter(|(_, value)| !committed.contains(value.as_str()));
    private.map(|(name, _)| name.clone()).collect()
}

/// Whether the keys `env` of a plan's file have a credential that is not committed.
pub(super) fn has_secrets(plan: &Plan) -> bool {
    let Some(file) = &plan.cluster else { return false };
    let secrets = inspection::written_secrets(file, &plan.nodes);
    let values = secrets.values().iter().map(String::as_str);
    git::committed(file.path.parent().unwrap_or(&file.path), values).len() < secrets.values().len()
}

/// The file with the accepted failures of a cluster file.
pub(super) fn accepted_path(cluster: &Path) -> PathBuf {
    cluster.with_extension(Accepted::EXTENSION)
}

/// The text and the entries of that file. Both are empty if there is none.
pub(super) fn read_accepted(cluster: &Path) -> Result<(String, Vec<Accepted>), CliError> {
    let path = accepted_path(cluster);
    let text = if path.exists() { fs::read_to_string(&path) } else { Ok(String::new()) };
    let text = text
        .map_err(|error| CliError::Arguments(format!("can't read {}: {error}.", shown(&path))))?;
    let entries = Accepted::parse(&text).map_err(|it| CliError::Arguments(located(&path, &it)))?;
    Ok((text, entries))
}

/// The plan with these accepted failures in place of its own.
pub(super) fn with_accepted(
    plan: CheckedPlan,
    entries: &[Accepted],
) -> Result<CheckedPlan, CliError> {
    let Some(mut file) = plan.cluster.clone() else { return Ok(plan) };
    file.accepted = entries.to_vec();
    Ok(plan.with_cluster(file)?)
}

/// Runs all that precedes the first run of `plan`.
pub(super) fn prepare(
    file: ClusterFile,
    plan: &Plan,
    is_quiet: bool,
) -> Result<ClusterFile, CliError> {
    build(&file, is_quiet)?;
    create_images(file, plan, is_quiet)
}

/// Runs the test's command `build`, if it has one.
pub(super) fn build(file: &ClusterFile, is_quiet: bool) -> Result<(), CliError> {
    let invalid = |mistake| CliError::Arguments(located(&file.path, &mistake));
    let Some(command) = inspection::build(file).map_err(invalid)? else { return Ok(()) };
    if !is_quiet {
        output::note("Building the tests");
    }

    // The cache can't tell the programs of an earlier build from the new ones.
    caches::leave_thread();
    let signal = signals::watch();
    let result = project::build::run(&command, file.path.parent().unwrap_or(&file.path), signal);
    if signal.load(Ordering::Relaxed) != 0 {
        return Err(ExecuteError::Canceled.into());
    }
    result.map_err(CliError::Arguments)
}

/// Checks a file for the nodes of `plan`, and runs its commands `prepare` and `migrate`.
pub(super) fn create_images(
    mut file: ClusterFile,
    plan: &Plan,
    is_quiet: bool,
) -> Result<ClusterFile, CliError> {
    let mut announce = |server: &str| match server {
        _ if is_quiet => {}
        MIGRATE => output::note("Running the migration"),
        _ => output::note(&format!("Preparing the files of {server}")),
    };
    let warnings = with_launcher(&mut file, plan, |file, launcher| {
        prepare_for(plan, file, launcher, signals::watch(), &mut announce)
    })?;
    for warning in warnings {
        output::note(&format!("warning: {warning}"));
    }
    Ok(file)
}

/// Shows `filter` the programs that the file's command `migrate` starts. See
/// [`preparation::observe`].
pub(super) fn observe(
    mut file: ClusterFile,
    plan: &Plan,
    filter: ExecFilter,
) -> Result<String, CliError> {
    with_launcher(&mut file, plan, |file, launcher| {
        preparation::observe(plan, file.clone(), launcher, signals::watch(), filter)
    })
}

/// Checks a file for the nodes of `plan`, and runs some of its commands in a scratch directory.
fn with_launcher<T>(
    file: &mut ClusterFile,
    plan: &Plan,
    run: impl FnOnce(&mut ClusterFile, &ProcessSpec) -> Result<T, PrepareError>,
) -> Result<T, CliError> {
    let path = file.path.clone();
    let invalid = |mistake: Mistake| CliError::Arguments(located(&path, &mistake));
    servers::check(file, file.nodes().as_ref().unwrap_or(&plan.nodes)).map_err(invalid)?;
    let scratch = virtual_run::scratch_directory(plan).map_err(TestError::Run)?;
    let launcher = virtual_run::launcher(plan).map_err(TestError::Run)?;
    let specification = virtual_run::specification(&launcher, scratch.path(), scratch.path());
    run(file, &specification(&NodeId::from("prepare"), 0)).map_err(|error| match error {
        PrepareError::File(mistake) => invalid(mistake),
        PrepareError::Interrupted => ExecuteError::Canceled.into(),
        PrepareError::Run(error) => TestError::Run(error).into(),
        error => CliError::Arguments(format!("{}: {error}", shown(&path))),
    })
}

/// The file in the role of the nodes' program, by which reports and lists name a run.
pub(super) fn as_program(file: &ClusterFile) -> NodeProgram {
    NodeProgram { program: file.path.clone(), arguments: file.arguments.clone(), is_bundled: false }
}

/// The cluster that a run recorded, with `arguments` for its client.
///
/// A stored run has the file's text. A regression test in `folder` has only its path.
pub(super) fn of_recording(
    recorded: &ClusterFile,
    folder: &Path,
    arguments: &[String],
) -> Result<ClusterFile, CliError> {
    let path = folder.join(&recorded.path);
    if recorded.text().is_empty() {
        return read(&path, arguments);
    }
    if fs::read_to_string(&path).is_ok_and(|text| text != recorded.text()) {
        output::note(&format!(
            "warning: {0} has changed since the run, so its recorded version is used. To use the \
             current one, add --cluster {0}.",
            shown(&path)
        ));
    }
    let mut file = recorded.clone();
    file.path = path;
    file.arguments = arguments.to_vec();
    file.private_variables = private_variables(&file);
    Ok(file)
}

/// How a regression test in `folder` refers to a file: by a relative path, so that the test works
/// in every checkout of its project, and fails until the file or the server is fixed.
pub(super) fn for_regression(file: &ClusterFile, folder: &Path) -> ClusterFile {
    let folder = system::canonical(folder).unwrap_or_default();
    let pairs = folder.components().zip(file.path.components());
    let shared = pairs.take_while(|(one, other)| one == other).count();
    let up = folder.components().skip(shared).map(|_| Component::ParentDir);
    let path: PathBuf = up.chain(file.path.components().skip(shared)).collect();
    ClusterFile::reference(path, file.arguments.clone())
}

/// A mistake, after the name of its file.
fn located(path: &Path, mistake: &Mistake) -> String {
    let mistake = mistake.to_string();
    // Only the commands that install a server have lines of their own.
    let lines = Vec::from_iter(mistake.split("\n  ").map(escape));
    format!("{}, {}", shown(path), lines.join("\n  "))
}

fn shown(path: &Path) -> String {
    escape(&shell::path(path)).into_owned()
}
