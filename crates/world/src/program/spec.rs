//! How a node is started, and why that may fail.

use std::io;
use std::path::PathBuf;

use glomers_lockstep::StartError;
use glomers_lockstep::cache::InitialFiles;
use glomers_lockstep::folders::Folders;
use glomers_node::{NodeId, Random};
use thiserror::Error;

/// How a node's process is started.
///
/// As under Maelstrom, the process inherits this program's whole environment, so that an
/// interpreter finds its modules and a node its settings. Three variables are added:
/// `GLOMERS_NODE_SEED`, the node library's seed; `GLOMERS_DATA_DIR`, the node's own directory; and
/// `ANTITHESIS_SDK_LOCAL_OUTPUT`, a file in that directory for the node's assertions.
///
/// The process has its own session, and so no controlling terminal. All descriptors but the three
/// standard streams are closed, unless this program itself inherited them without `FD_CLOEXEC`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ProcessSpec {
    /// The program. A relative path is resolved against the current directory, not the node's.
    pub program: PathBuf,
    /// Its arguments.
    pub arguments: Vec<String>,
    /// The node's own working directory, created if missing. A node restarted with the same
    /// directory finds its files.
    pub directory: PathBuf,
    /// The file to which its standard error is appended, up to
    /// [`Limits::log_bytes`](crate::Limits::log_bytes).
    pub log_file: PathBuf,
}

/// How a [machine](crate::World::add_machine) or its client is started.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct HostSpec {
    /// The first process. All others end with it.
    pub process: ProcessSpec,
    /// Environment variables, which override the inherited ones.
    pub variables: Vec<(String, String)>,
    /// Its folders. Only a [container](crate::MachineModel::Container) has system folders.
    pub folders: Folders,
    /// What its directory begins with. `None` if that exists already, or begins empty.
    pub files: Option<InitialFiles>,
}

impl HostSpec {
    /// A host that runs this process, with no additional variables.
    pub fn new(process: ProcessSpec) -> Self {
        Self { process, variables: Vec::new(), folders: Folders::default(), files: None }
    }
}

/// A node's process cannot be started.
#[derive(Debug, Error)]
pub enum SpawnError {
    /// There is no such program.
    #[error("node {node} cannot be started: there is no file {}; check the path, or build the node \
        first", program.display())]
    NoProgram {
        /// The node.
        node: NodeId,
        /// The program's path.
        program: PathBuf,
    },
    /// The file is not executable.
    #[error(
        "node {node} cannot be started: {} is not executable; try `chmod +x {}`",
        program.display(),
        program.display()
    )]
    NotExecutable {
        /// The node.
        node: NodeId,
        /// The program's path.
        program: PathBuf,
    },
    /// The interpreter in the script's first line does not exist.
    #[error(
        "node {node} cannot be started: {} exists, but its interpreter{} does not; {}",
        program.display(),
        interpreter.as_ref().map(|name| format!(", \"{name}\",")).unwrap_or_default(),
        if interpreter.as_ref().is_some_and(|name| name.ends_with("\\r")) {
            "the line ends in a carriage return, as on Windows: try `sed -i 's/\\r$//'` on the file"
        } else {
            "is it installed at that path? If the program is not a script, its dynamic loader is \
             missing, so it was probably built for another system"
        }
    )]
    NoInterpreter {
        /// The node.
        node: NodeId,
        /// The program's path.
        program: PathBuf,
        /// The interpreter, escaped for a terminal; `None` if the program is not a script.
        interpreter: Option<String>,
    },
    /// The file is a program for another kind of machine, or not a program at all.
    #[error(
        "node {node} cannot be started: {} is {what}, which this machine ({}) cannot run; build it \
         for this machine, or use a script that runs it",
        program.display(),
        std::env::consts::ARCH
    )]
    WrongFormat {
        /// The node.
        node: NodeId,
        /// The program's path.
        program: PathBuf,
        /// What the file is.
        what: String,
    },
    /// The program is being written to.
    #[error("node {node} cannot be started: {} is open for writing (is a build still running?); \
        try again when it is done", program.display())]
    Busy {
        /// The node.
        node: NodeId,
        /// The program's path.
        program: PathBuf,
    },
    /// This program has reached its limit of open files.
    #[error(
        "node {node} cannot be started: Glomers may have only {limit} files open, and each node \
         needs 3 (6 while it starts); raise the limit with `ulimit -n 4096`, or run fewer nodes"
    )]
    TooManyFiles {
        /// The node.
        node: NodeId,
        /// The limit, as shown by `ulimit -n`.
        limit: u64,
    },
    /// The user has reached the limit of processes, or there is no memory for more.
    #[error(
        "node {node} cannot be started: the system can't create more processes ({source}), and \
         each node needs 2; raise the limit with `ulimit -u`, stop other processes, or run fewer \
         nodes"
    )]
    TooManyProcesses {
        /// The node.
        node: NodeId,
        /// The system's error.
        source: io::Error,
    },
    /// The working directory can't be entered.
    #[error("node {node} cannot be started: its working directory {} cannot be entered: \
        {source}", directory.display())]
    Directory {
        /// The node.
        node: NodeId,
        /// The directory.
        directory: PathBuf,
        /// The system's error.
        source: io::Error,
    },
    /// The log file cannot be opened.
    #[error(
        "node {node} cannot be started: its log file {} cannot be opened: {source}",
        log_file.display()
    )]
    LogFile {
        /// The node.
        node: NodeId,
        /// The file.
        log_file: PathBuf,
        /// The system's error.
        source: io::Error,
    },
    /// A host with that name is alive.
    #[error(
        "node {node} cannot be started: a host with that name is running; kill or remove it first"
    )]
    NameTaken {
        /// The node.
        node: NodeId,
    },
    /// The program can't run in lock step.
    #[error("node {node} cannot be started under virtual time: {source}")]
    Lockstep {
        /// The node.
        node: NodeId,
        /// Why, and what to do about it.
        source: Box<StartError>,
    },
    /// A program in lock step needs a virtual clock.
    #[error(
        "node {node} cannot be started in lock step: the world's clock is real; use one with a \
         virtual clock, or a process"
    )]
    RealTime {
        /// The node.
        node: NodeId,
    },
    /// A process needs a real clock.
    #[error(
        "node {node} cannot be started: processes cannot run in virtual time; use a world with a \
         real clock, or a node core"
    )]
    VirtualTime {
        /// The node.
        node: NodeId,
    },
    /// Any other system error.
    #[error("node {node} cannot be started: {source}")]
    System {
        /// The node.
        node: NodeId,
        /// The system's error.
        source: io::Error,
    },
}

impl SpawnError {
    /// Whether the program itself is at fault, and not this machine: the user named a program that
    /// can't be run.
    pub fn is_about_program(&self) -> bool {
        matches!(
            self,
            Self::NoProgram { .. }
                | Self::NotExecutable { .. }
                | Self::NoInterpreter { .. }
                | Self::WrongFormat { .. }
                | Self::Busy { .. }
        ) || matches!(self, Self::Lockstep { source, .. } if is_about_program(source))
    }
}

fn is_about_program(error: &StartError) -> bool {
    matches!(
        error,
        StartError::NotFound { .. } | StartError::Not64Bit { .. } | StartError::NotHosted { .. }
    )
}

/// The value of `GLOMERS_NODE_SEED` for a node of a world with this seed, which was started
/// `earlier_starts` times before.
pub fn node_seed(world_seed: u64, node: &NodeId, earlier_starts: u64) -> u64 {
    match earlier_starts {
        0 => world_seed,
        lives => {
            Random::derive(world_seed, &format!("process {node}, after {lives} others")).next_u64()
        }
    }
}
