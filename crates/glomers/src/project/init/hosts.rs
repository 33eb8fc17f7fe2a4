//! Turns the services that are built-in servers into hosts, and says why the others are omitted.

use std::collections::BTreeSet;
use std::path::Path;

use glomers_workbench::internal::{Variables, is_reserved_name};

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
                let mut host = translate(root, service, server, flavor, omissions);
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

fn translate(
    root: &Path,
    service: &Service,
    server: &'static Server,
    flavor: &Flavor,
    omissions: &mut Vec<String>,
) -> Host {
    let mut host = Host::new(server, flavor);
    let mut omit =
        |what: &str, why: &str| omissions.push(format!("{what} of {}: {why}", service.name));

    host.name = host_name(&service.name);
    if let Some(version) = servers::major_version(service.image_parts().1.trim_start_matches("pg"))
    {
        host.builtin += &format!(":{version}");
    }
    host.ports.clone_from(&service.ports);
    host.env_files = service.env_files.iter().map(|path| paths::relative(root, path)).collect();

    for (name, value) in &service.variables {
        if server.variables.contains(name) {
            host.variables.insert(name.clone(), value.clone());
        } else if !server.needless_variables.contains(name) {
            omit(&format!("the variable {name}"), "the built-in server does not read it");
        }
    }
    for path in &service.init {
        let relative = paths::relative(root, path);
        match path.exists() {
            true => host.init.push(relative),
            false => omit(&format!("the script {relative}"), "it does not exist"),
        }
    }

    // An official image adds the server's name before options.
    let is_server = |word: &String| server.flavors.iter().any(|it| word.ends_with(&it.server));
    let words = match &service.command[..] {
        [first, rest @ ..] if is_server(first) => rest,
        [first, ..] if !first.starts_with('-') => {
            omit("the command", "it is not the server itself");
            &[]
        }
        words => words,
    };
    for option in words.chunk_by(|_, next| !next.starts_with('-')) {
        let name = if option[0] == "-c" { option.last() } else { option.first() };
        let name = name.and_then(|it| it.trim_start_matches('-').split('=').next()).unwrap_or("");
        if server.durability_options.contains(&name.replace('-', "_")) {
            omit(&format!("the option {name}"), "a sweep needs the data to survive a kill");
        } else if option.iter().any(|word| word.starts_with('/') || word.contains("=/")) {
            omit(&format!("the argument {name}"), "it is a path in the container");
        } else {
            host.arguments.extend_from_slice(option);
        }
    }
    host
}
