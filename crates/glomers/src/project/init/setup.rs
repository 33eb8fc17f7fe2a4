//! What a project's files say about the surroundings of its tests.

use std::path::{Path, PathBuf};

use glomers_plan::cluster_file::variables::Variables;

use super::hosts::{self, Host};
use super::service::Service;

/// A job and the Compose files that it may use. Either can be empty.
#[derive(Debug, Default)]
pub(super) struct Surroundings {
    pub(super) job: Setup,
    pub(super) compose: Setup,
}

/// One job of a workflow, or the Compose files.
#[derive(Debug, Default)]
pub(super) struct Setup {
    /// The files, in words.
    pub(super) source: String,
    pub(super) files: Vec<PathBuf>,
    pub(super) services: Vec<Service>,
    /// Those that all steps have.
    pub(super) variables: Variables,
    /// The steps that run the tests, and the earlier ones that may configure them.
    pub(super) steps: Vec<Step>,
    /// The shell's lines that may create a schema.
    pub(super) commands: Vec<String>,
    /// What could not be translated, each with its reason.
    pub(super) omissions: Vec<String>,
}

/// A script for a shell.
#[derive(Debug, Clone, PartialEq)]
pub(super) struct Step {
    pub(super) script: String,
    pub(super) directory: PathBuf,
    pub(super) variables: Variables,
}

impl Step {
    pub(super) fn new(directory: &Path, script: String) -> Self {
        Self { script, directory: directory.to_owned(), variables: Variables::new() }
    }
}

impl Setup {
    pub(super) fn has_server(&self) -> bool {
        self.services.iter().any(|service| service.server().is_some())
    }
}

impl Surroundings {
    pub(super) fn parts(&self) -> [&Setup; 2] {
        [&self.job, &self.compose]
    }

    /// The files that have the servers, in words.
    pub(super) fn source(&self) -> String {
        let parts = self.parts().into_iter().filter(|part| part.has_server());
        Vec::from_iter(parts.map(|part| part.source.as_str())).join(" and ")
    }

    /// Also adds the omissions of both parts.
    pub(super) fn hosts(&self, root: &Path, omissions: &mut Vec<String>) -> Vec<Host> {
        let mut all: Vec<Host> = Vec::new();
        for part in self.parts() {
            omissions.extend_from_slice(&part.omissions);
            let mut hosts = hosts::of_services(root, &part.services, omissions);
            hosts.retain(|host| all.iter().all(|other| other.server.port != host.server.port));
            all.extend(hosts);
        }
        all
    }

    /// The first service that is built from the project, and has any variables.
    pub(super) fn application(&self) -> Option<&Service> {
        let is_configured = |it: &&Service| !it.variables.is_empty() || !it.env_files.is_empty();
        self.compose.services.iter().filter(|service| service.is_built).find(is_configured)
    }
}
