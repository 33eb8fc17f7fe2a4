//! Describes a server or a client that has exited.

use std::fmt;

use glomers_launcher::Announcement;
use glomers_plan::Plan;
use glomers_protocol::NodeId;
use glomers_world::{ExitReport, MachineModel};

use super::logs::Logs;

/// How many of a server's last lines are searched for the cause of its exit.
const SEARCHED_LINES: usize = 10;

/// Replaces the log in a node's exit report with the lines of the server that has ended, followed
/// by the launcher's line that names it.
pub(super) fn attribute(exit: &mut ExitReport, logs: &Logs) {
    if let Some(server) = logs.ended(&exit.node) {
        exit.stderr_tail = logs.lines(&exit.node, &server);
        exit.stderr_tail.push(Announcement::Ended(&server).to_string());
    }
}

/// The hint about a cluster that did not start. For an older file, it ends with the newer version.
pub fn start_hint(hint: Option<&str>, machine: MachineModel) -> Option<String> {
    let version = (machine != MachineModel::Container)
        .then_some("a packaged server may need `version = 4`, whose hosts are like containers.");
    match (hint, version) {
        (Some(hint), Some(version)) => Some(format!("{hint} Also, {version}")),
        _ => hint.or(version).map(str::to_owned),
    }
}

/// The exit of a host in a cluster. It displays as a sentence with the relevant lines of the log.
pub struct Exit {
    /// The server that has ended. `None` for a client, or if the launcher itself has failed.
    pub server: Option<String>,
    /// Without the launcher's own line.
    pub(crate) report: ExitReport,
}

impl Exit {
    pub fn of(report: &ExitReport) -> Self {
        let mut report = ExitReport { stdout_tail: Vec::new(), ..report.clone() };
        let server = match report.stderr_tail.last().and_then(|line| Announcement::parse(line)) {
            Some(Announcement::Ended(server)) => Some(server.to_owned()),
            _ => None,
        };
        report.stderr_tail.pop_if(|_| server.is_some());
        Self { server, report }
    }

    /// The status and the fatal error: `exited with status 1: KeyError: 7`.
    pub(crate) fn summary(&self) -> String {
        match self.report.fatal_line() {
            Some(error) => format!("{}: {error}", self.report.status),
            None => format!("{}.", self.report.status),
        }
    }

    /// A likely cause, if the log or the status points to one.
    pub(crate) fn hint(&self) -> Option<&'static str> {
        let lines = self.report.stderr_tail.iter().rev().take(SEARCHED_LINES);
        let lines: Vec<String> = lines.map(|line| line.to_lowercase()).collect();
        let has =
            |texts: &[&str]| lines.iter().any(|line| texts.iter().any(|text| line.contains(text)));
        if self.server.is_some() && has(&["as root", "\"root\" execution", "as the root"]) {
            Some(
                "if the server refuses to run as root, add `unprivileged = true` to its table in \
                 the cluster file.",
            )
        } else if self.server.is_some() && self.report.status.success() {
            Some("a server must stay in the foreground. If it daemonizes, turn that off.")
        } else if self.server.is_some() && has(&["permission denied"]) {
            Some(
                "if Glomers runs as root, an `unprivileged` server runs as user 65534, who must be \
                 able to read the server's program and files.",
            )
        } else if has(&[
            "no module named",
            "cannot find package",
            "cannot load such file",
            "classnotfound",
        ]) {
            Some(
                "install the missing module for the program that `run` names. Hosts don't inherit \
                 variables such as PYTHONPATH, so set those in `env`.",
            )
        } else if has(&["no such file or directory", "cannot find module"]) {
            Some(
                "each host runs in its own directory. Refer to a file beside the cluster file as \
                 {here}/FILE.",
            )
        } else {
            None
        }
    }

    /// Like `hint`, or else advice on the key `restart`.
    pub fn hint_in(&self, plan: &Plan) -> Option<&'static str> {
        self.hint().or_else(|| {
            let definition = plan.cluster_definition()?;
            let index = definition.nodes.as_ref()?.iter().position(|it| *it == self.report.node)?;
            Some(match definition.role_of(index).restart {
                Some(_) => {
                    "`restart` gives up on a host that keeps failing at its start, without a fault."
                }
                None => {
                    "if this program is meant to exit when another host is unavailable, give it \
                     `restart = true` and `needs` in the cluster file."
                }
            })
        })
    }
}

/// Use the alternate form, `{:#}`, which omits the hints for ordinary nodes.
impl fmt::Display for Exit {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        let node = &self.report.node;
        match &self.server {
            Some(server) => self.report.write(formatter, &server_name(node, server)),
            None => self.report.write(formatter, node),
        }
    }
}

/// What a report calls a server. A role's own server has the name of the role.
pub(super) fn server_name(node: &NodeId, server: &str) -> String {
    if node.as_str().starts_with(server) {
        node.to_string()
    } else {
        format!("{node}'s server `{server}`")
    }
}
