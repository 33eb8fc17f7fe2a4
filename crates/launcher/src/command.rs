//! What a run asks a launcher to do.

use std::net::SocketAddrV4;
use std::path::PathBuf;
use std::time::Duration;

use glomers_protocol::Body;
use glomers_world::Secrets;
use serde::{Deserialize, Serialize};

use crate::CasePlaceholder;
use crate::suite::split_name;

/// The first argument of the program when it is started as a launcher.
pub const LAUNCHER_COMMAND: &str = "__launch-servers";

/// The name of a program that only the launcher has. It prints the data of the built-in PostgreSQL.
pub const POSTGRES_STATE: &str = "__postgres-state";

/// If a host's directory has this file, each process of Node.js there loads it first.
pub const NODE_PRELOAD: &str = "glomers_preload.cjs";

/// The task that runs under faults.
pub const RUN: &str = "run";
/// The task that runs one of its cases instead.
pub const CASE: &str = "case";
/// The task that runs after the faults have healed.
pub const CHECK: &str = "check";
/// The task that prints a store's data. No server has a dot in its name.
pub const STATE: &str = "data.state";

/// The type of the message at which a launcher sends SIGTERM to its servers.
pub const TERMINATE: &str = "terminate";

/// The type of the message at which the timeouts of all running tasks expire.
pub const EXPIRE: &str = "expire";

/// The body of the message at which a launcher starts the command [`CASE`], which has
/// [`{case.stdin}`](CasePlaceholder::Stdin). The next request for [`RUN`] names its case.
#[derive(Debug, Serialize, Deserialize)]
pub struct Prestart {
    pub(crate) results: Option<String>,
    /// Empty unless the command needs it.
    pub(crate) class: String,
}

impl Prestart {
    /// What must precede a request, if anything, for a command [`CASE`] with these placeholders.
    pub fn of(request: &CaseRequest, placeholders: &[CasePlaceholder]) -> Option<Self> {
        let case =
            request.only.as_ref().filter(|_| placeholders.contains(&CasePlaceholder::Stdin))?;
        let (class, _) = split_name(case, request.results.is_some());
        let class = if placeholders.contains(&CasePlaceholder::Class) { class } else { "" };
        Some(Self { results: request.results.clone(), class: class.to_owned() })
    }
}

impl Body for Prestart {
    const TYPE: &'static str = "prestart";
}

/// The user and the group of unprivileged servers. Linux reserves this ID for a user who owns no
/// files.
pub const UNPRIVILEGED_ID: u32 = 65_534;

/// How the launcher starts one server or task.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct ServerCommand {
    /// The server's name in the cluster file.
    pub name: String,
    /// The absolute path of its executable.
    pub program: PathBuf,
    /// Its arguments.
    pub arguments: Vec<String>,
    /// Environment variables, in addition to the launcher's.
    pub variables: Vec<(String, String)>,
    /// Whether it must not run as root.
    pub is_unprivileged: bool,
    /// An address to connect to, until that succeeds and is [announced](crate::Announcement).
    pub probe: Option<SocketAddrV4>,
    /// Its working directory, unless that is the host's own.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub directory: Option<PathBuf>,
    /// `Some` for a task, which runs on request instead of at the start: how long it may take.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub timeout: Option<Duration>,
    /// Whether the run may ask the launcher to terminate it.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_deployed: bool,
    /// For a task, the credentials of all hosts, which its messages must not quote.
    #[serde(default, skip_serializing_if = "Secrets::is_empty")]
    pub secrets: Secrets,
}

/// What the launcher needs to know for one execution, besides its command.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub struct CaseRequest {
    /// The only case to run.
    pub only: Option<String>,
    /// The path of the results in JUnit XML.
    pub results: Option<String>,
    /// A timeout in place of the command's own.
    pub timeout_ms: Option<u64>,
}
