//! Turns the services that are built-in servers into hosts, and says why the others are omitted.
//!
//! - `variables`: a service's environment;
//! - `arguments`: its command;
//! - `files`: its mounts.

mod arguments;
mod files;
mod variables;

use std::collections::BTreeSet;
use std::path::Path;

use glomers_plan::cluster_file::parse::is_reserved_name;
use glomers_plan::cluster_file::variables::Variables;

use super::service::Service;
use crate::project::paths;
use crate::project::servers::{self, Flavor, Server};

/// A table `[host.NAME]`. Paths start at the cluster file.
#[derive(Debug, Clone)]
pub(super) struct Host {
    pub(super) name: String,
    pub(super) server: &'static Server,
    pub(super) builtin: String,
    pub(super) variables: Variables,
    pub(super) env_files: Vec<String>,
    pub(super) arguments: Vec<String>,
    pub(super) init: Vec<String>,
    pub(super) ports: Vec<(u16, u16)>,
}

pub(super) fn of_services(root: &Path, all: &[Service], omissions: &mut Vec<String>) -> Vec<Host> {
    let mut hosts = Vec::new();
    let mut taken_ports = BTreeSet::new();
    for service in all {
        let Service { name, image, profiles, .. } = service;
        let is_on = profiles.is_empty() || profiles.iter().any(|profile| profile.contains("test"));
        let reason = match service.server() {
            _ if !is_on => format!("it runs only in the profile {}", profiles[0]),
            Some((server, flavor)) => {
                let host = Host::new(server, flavor);
                let mut host = Translation { root, service, host, omissions }.finish();
                host.ports.retain(|(port, _)| taken_ports.insert(*port));
                hosts.push(host);
                continue;
            }
            None if service.is_built => "it is built from the project".to_owned(),
            None if image.is_empty() => "its image is not known".to_owned(),
            None => format!("{} is not a built-in server", service.image_parts().0),
        };
        omissions.push(format!("the service {name}: {reason}"));
    }
    hosts
}

/// A host for each server whose driver appears in the text of the project's manifests.
pub(super) fn of_drivers(manifests: &str) -> Vec<Host> {
    let manifests = manifests.to_lowercase();
    let is_used = |server: &&Server| server.drivers.iter().any(|it| manifests.contains(it));
    servers::ALL
        .iter()
        .filter(is_used)
        .map(|server| Host::new(server, &server.flavors[0]))
        .collect()
}

/// The nearest name that a host may have.
pub(super) fn host_name(name: &str) -> String {
    let name = name.replace(|it: char| !it.is_ascii_alphanumeric() && it != '_', "-");
    if is_reserved_name(&name) { name + "-server" } else { name }
}

impl Host {
    fn new(server: &'static Server, flavor: &Flavor) -> Self {
        Self {
            name: flavor.name.clone(),
            server,
            builtin: flavor.name.clone(),
            variables: Variables::new(),
            env_files: Vec::new(),
            arguments: Vec::new(),
            init: Vec::new(),
            ports: Vec::new(),
        }
    }
}

/// Makes the host of one service.
struct Translation<'a> {
    root: &'a Path,
    service: &'a Service,
    host: Host,
    omissions: &'a mut Vec<String>,
}

impl Translation<'_> {
    fn finish(mut self) -> Host {
        let Self { root, service, host, .. } = &mut self;
        host.name = host_name(&service.name);
        let tag = service.image_parts().1;
        if let Some(version) = servers::major_version(tag.trim_start_matches("pg")) {
            host.builtin += &format!(":{version}");
        }
        host.ports.clone_from(&service.ports);
        host.env_files = service.env_files.iter().map(|path| paths::relative(root, path)).collect();

        self.add_variables();
        self.add_arguments();
        self.add_files();
        self.host
    }

    fn omit(&mut self, what: &str, why: &str) {
        self.omissions.push(format!("{what} of {}: {why}", self.service.name));
    }
}
