//! Hosts a node's program in a run. Searches have thousands of runs, so theirs leave no directory.

use std::io;
use std::num::NonZero;
use std::path::{Path, PathBuf};

use glomers_check::Mode;
use glomers_launcher::LAUNCHER_COMMAND;
use glomers_plan::Plan;
use glomers_platform::scratch::Scratch;
use glomers_platform::{signals, system};
use glomers_protocol::NodeId;
use glomers_run::RunError;
use glomers_run::cluster::{Hosting, Specification};
use glomers_search::executor::{Executor, Hosted, Nodes};
use glomers_store::run_directory::manifest::NodeProgram;
use glomers_world::{ClockKind, ProcessSpec};

use super::bundled;
use super::caches::{self, Disks};

/// Runs plans on `program` until a signal arrives, up to `jobs` at a time (default: one per CPU).
pub(crate) fn executor(
    program: &NodeProgram,
    mode: Mode,
    jobs: Option<NonZero<usize>>,
) -> Executor<'_> {
    Executor::parallel(ProgramNodes(program), mode, jobs).until(signals::cancel())
}

/// Nodes that all run one program.
pub(crate) struct ProgramNodes<'a>(pub(crate) &'a NodeProgram);

impl Nodes for ProgramNodes<'_> {
    fn host(&self, plan: &Plan) -> Result<Hosted, RunError> {
        self.host_on(disks(plan)?, plan)
    }

    fn host_from_boot(&self, plan: &Plan) -> Result<Hosted, RunError> {
        self.host_on(Disks::new().map_err(|source| system_error(plan, source))?, plan)
    }

    fn has_cache(&self) -> bool {
        caches::is_on_thread()
    }

    fn leave_thread(&self) {
        caches::leave_thread();
    }
}

impl ProgramNodes<'_> {
    fn host_on(&self, disks: Disks, plan: &Plan) -> Result<Hosted, RunError> {
        let hosting = hosting(self.0, plan, disks.path(), disks.path())?;
        Ok(Hosted { hosting, cache: disks.cache(), guard: Box::new(disks) })
    }
}

/// How to host the nodes of a virtual-time run, with their own directories below `scratch` and
/// their logs in `logs`. A plan with a cluster file names its own programs.
pub(crate) fn hosting(
    program: &NodeProgram,
    plan: &Plan,
    scratch: &Path,
    logs: &Path,
) -> Result<Hosting, RunError> {
    if plan.host_kind().has_servers() {
        return Ok(Hosting::Lockstep(specification(&launcher(plan)?, scratch, logs)));
    }
    Ok(match bundled::start(program, logs) {
        Some(start) => Hosting::Stepped(start),
        None => Hosting::Lockstep(specification(program, scratch, logs)),
    })
}

/// Like [`hosting`], for either clock.
pub(super) fn hosting_on(
    clock: ClockKind,
    program: &NodeProgram,
    plan: &Plan,
    scratch: &Path,
    logs: &Path,
) -> Result<Hosting, RunError> {
    match clock {
        ClockKind::Real => Ok(Hosting::Processes(specification(program, scratch, logs))),
        ClockKind::Virtual => hosting(program, plan, scratch, logs),
    }
}

/// The program that starts the servers of a plan's cluster.
pub(crate) fn launcher(plan: &Plan) -> Result<NodeProgram, RunError> {
    let program = system::this_program().map_err(|source| system_error(plan, source))?;
    Ok(NodeProgram { program, arguments: vec![LAUNCHER_COMMAND.to_owned()], is_bundled: false })
}

/// How each node's process is started.
pub(crate) fn specification(program: &NodeProgram, scratch: &Path, logs: &Path) -> Specification {
    let (program, scratch, logs) = (program.clone(), scratch.to_owned(), logs.to_owned());
    Box::new(move |node, disk| ProcessSpec {
        program: program.program.clone(),
        arguments: program.arguments.clone(),
        directory: node_directory(&scratch, node, disk),
        log_file: logs.join(format!("{node}.log")),
    })
}

/// A node's own directory, below that of its run. A node whose disk is replaced gets a new one.
pub(super) fn node_directory(scratch: &Path, node: &NodeId, disk: u64) -> PathBuf {
    scratch.join(format!("{node}-{disk}"))
}

/// A temporary directory for the nodes' files during one run.
pub(crate) fn scratch_directory(plan: &Plan) -> Result<Scratch, RunError> {
    Scratch::new().map_err(|source| system_error(plan, source))
}

/// The same, for a run that may use this thread's cache.
pub(super) fn disks(plan: &Plan) -> Result<Disks, RunError> {
    Disks::for_plan(plan).map_err(|source| system_error(plan, source))
}

fn system_error(plan: &Plan, source: io::Error) -> RunError {
    let node = plan.nodes.first().cloned().unwrap_or_else(|| NodeId::from("n0"));
    RunError::Spawn(glomers_world::SpawnError::System { node, source })
}
