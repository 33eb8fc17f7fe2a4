//! The machine that a program sees under virtual time.

use std::env;
use std::ffi::OsString;
use std::path::{Path, PathBuf};
use std::time::Duration;

use glomers_lockstep::folders::Folders;
use glomers_lockstep::{Machine, Program};

use crate::node_files::ASSERTION_FILE;

/// Where a node sees the directory that contains its own.
const VISIBLE_PARENT: &str = "/glomers-nodes";
/// The latency of a sync ranges from that of a fast SSD to that of a hard disk.
const FASTEST_SYNC: Duration = Duration::from_micros(100);
const SLOWEST_SYNC: Duration = Duration::from_millis(10);
/// Enough for the callbacks that one timer triggers in Python's event loop.
const POLLS_AFTER_TIMEOUT: u64 = 4;

/// The machine on which each program runs under virtual time.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
#[non_exhaustive]
pub enum MachineModel {
    /// A [machine of its own](glomers_lockstep::Machine), on which its directory has a
    /// [fixed path](visible_directory). A sync takes 0.1 to 10 ms, and the first few
    /// [polls after a timeout](Program::polls_after_timeout) take no time.
    #[default]
    Private,
    /// A private machine that resembles a container. It also has a private address, IPv6 sockets,
    /// a name server, and its own copy of the system's folders.
    Container,
}

/// The path at which a node sees its directory under virtual time: `/glomers-nodes/` and the
/// directory's name.
pub fn visible_directory(directory: &Path) -> PathBuf {
    aliased(directory).map_or_else(|| directory.to_owned(), |(_, name)| name)
}

/// The real parent of a node's directory, and the visible path of the directory.
fn aliased(directory: &Path) -> Option<(PathBuf, PathBuf)> {
    let directory = std::path::absolute(directory).ok()?;
    let parent = directory.parent().filter(|parent| parent.parent().is_some())?;
    Some((parent.to_owned(), Path::new(VISIBLE_PARENT).join(directory.file_name()?)))
}

/// Where a private machine with this directory keeps its other files.
pub fn temporary_files(directory: &Path) -> PathBuf {
    beside(directory, ".tmp")
}

fn beside(directory: &Path, suffix: &str) -> PathBuf {
    [directory.as_os_str(), suffix.as_ref()].into_iter().collect::<OsString>().into()
}

/// Gives a program its directory and its machine. `keeps_synced` prepares for a power failure.
pub(crate) fn configure(
    mut program: Program,
    directory: &Path,
    model: MachineModel,
    mut folders: Folders,
    keeps_synced: bool,
) -> Program {
    program = program.directory(directory);
    if keeps_synced {
        program = program.keep_synced(beside(directory, ".synced"));
    }
    program = program
        .polls_after_timeout(POLLS_AFTER_TIMEOUT)
        .variable("PWD", visible_directory(directory));
    // A web page has no system calls to translate. It links `PWD` to the directory instead.
    if cfg!(target_os = "wasi") {
        return program;
    }
    folders.system = (model == MachineModel::Container).then(|| {
        let mut system = folders.system.take().unwrap_or_default();
        system.shared.extend(env::var_os("HOME").filter(|_| !system.copies_all).map(PathBuf::from));
        system
    });
    let mut machine = Machine::new(beside(directory, ".machine"))
        .temporary_files(temporary_files(directory))
        .folders(folders)
        .append_only(ASSERTION_FILE);
    if let Some((parent, _)) = aliased(directory) {
        machine = machine.alias(parent, VISIBLE_PARENT);
    }
    program.machine(machine).sync_latency(FASTEST_SYNC..=SLOWEST_SYNC)
}
