//! Reads the services of [Compose files](https://compose-spec.io).
//!
//! A value is interpolated only when it is needed, so a missing variable of an unrelated service is
//! no error.

mod interpolation;
mod merging;
#[cfg(test)]
mod tests;

use std::collections::BTreeMap;
use std::env;
use std::ffi::OsString;
use std::path::{Path, PathBuf};

use glomers_plan::cluster_file::variables::Variables;
use glomers_platform::shell;

use self::interpolation::Interpolator;
use self::merging::Document;
use super::service::{Service, parse_ports};
use super::setup::Setup;
use super::yaml::{Node, Problem, Value};
use crate::project::paths;

/// The names without their extension, in the order in which Compose looks for them.
const STEMS: [&str; 2] = ["compose", "docker-compose"];
const EXTENSIONS: [&str; 2] = ["yaml", "yml"];
/// A second file is merged into the first. One for the tests takes the place of the usual one.
const VARIANTS: [&str; 6] = [".test", "-test", ".tests", ".ci", "-ci", ".override"];
/// Without a main file, one of these will do.
const FALLBACKS: [&str; 4] = [".dev", "-dev", ".local", ".development"];

/// The files to merge: those of the project, or else of its first folder that has any, or else of
/// its repository.
pub(super) fn files(root: &Path) -> Vec<PathBuf> {
    let in_folder = |folder: &Path| {
        let find = |variants: &[&str]| {
            let stems = variants.iter().flat_map(|it| STEMS.map(|stem| format!("{stem}{it}")));
            let mut paths =
                stems.flat_map(|it| EXTENSIONS.map(|end| folder.join(format!("{it}.{end}"))));
            paths.find(|path| path.is_file())
        };
        let files = Vec::from_iter(find(&[""]).into_iter().chain(find(&VARIANTS)));
        if files.is_empty() { Vec::from_iter(find(&FALLBACKS)) } else { files }
    };
    let folders = [root.to_owned()].into_iter().chain(paths::children(root));
    let folders = folders.chain([paths::repository(root).to_owned()]);
    folders.map(|folder| in_folder(&folder)).find(|files| !files.is_empty()).unwrap_or_default()
}

pub(super) fn read(root: &Path, files: &[PathBuf]) -> Result<Setup, String> {
    let as_text = |(name, value): (OsString, OsString)| {
        Some((name.into_string().ok()?, value.into_string().ok()?))
    };
    read_in_shell(root, files, &env::vars_os().filter_map(as_text).collect())
}

/// `shell` has the variables with which the user would run Compose.
fn read_in_shell(root: &Path, files: &[PathBuf], shell: &Variables) -> Result<Setup, String> {
    let Some(folder) = files.first().and_then(|first| first.parent()) else {
        return Ok(Setup::default());
    };
    let mut omissions = Vec::new();
    let documents = merging::documents(root, files, shell, &mut omissions)?;
    let mut reader = Reader {
        folder,
        documents: &documents,
        interpolator: Interpolator::new(folder, shell)?,
        services: BTreeMap::new(),
        jobs: Vec::new(),
        omissions,
    };
    for Document { name, node } in &documents {
        reader.add(node).map_err(|(line, problem)| format!("{name}, line {line}: {problem}"))?;
    }

    let Reader { interpolator, mut services, jobs, omissions, .. } = reader;
    for service in services.values_mut() {
        interpolator.add_env_file(service);
    }
    let jobs = jobs.iter().filter_map(|name| services.get(name));
    let commands = jobs.map(|job| shell::command_line(&job.command)).collect();
    let source = Vec::from_iter(files.iter().map(|path| paths::relative(root, path))).join(" and ");
    let services = services.into_values().collect();
    Ok(Setup { source, files: files.to_vec(), services, commands, omissions, ..Setup::default() })
}

struct Reader<'a> {
    /// Relative paths start at the first file.
    folder: &'a Path,
    documents: &'a [Document],
    interpolator: Interpolator<'a>,
    services: BTreeMap<String, Service>,
    /// The services that run once before another, as a migration does.
    jobs: Vec<String>,
    omissions: Vec<String>,
}

impl Reader<'_> {
    fn add(&mut self, document: &Node) -> Result<(), Problem> {
        if !matches!(document.value, Value::Map(_) | Value::Null) {
            return Err((document.line, "expected a map with the key `services`".to_owned()));
        }

        for (name, node) in document.entries("services")? {
            let earlier = self.services.remove(name).filter(|_| node.tag.is_none());
            if has_tag(node, "reset") {
                continue;
            }
            if !matches!(node.value, Value::Map(_) | Value::Null) {
                return Err((node.line, format!("the service `{name}` must be a map")));
            }

            let mut service = Service { name: name.clone(), ..earlier.unwrap_or_default() };
            let merged = self.merge(node, &mut service);
            if service.server().is_some() {
                merged?;
            }
            for variable in self.interpolator.take_undefined() {
                if service.server().is_some() || service.is_built {
                    self.omissions.push(format!(
                        "the value of ${variable} in {name}: neither the shell nor .env defines it"
                    ));
                }
            }
            self.services.insert(name.clone(), service);

            for (other, dependency) in node.entries("depends_on").unwrap_or_default() {
                if dependency.text_of("condition") == Some("service_completed_successfully") {
                    self.jobs.push(other.clone());
                }
            }
        }
        Ok(())
    }

    /// Lists are appended to those of an earlier file, and other values replace them.
    fn merge(&self, node: &Node, service: &mut Service) -> Result<(), Problem> {
        let Value::Map(attributes) = &node.value else { return Ok(()) };
        service.is_built |= node.get("build").is_some();
        if let Some(image) = node.get("image") {
            service.image = self.resolved(image)?;
        }

        for (key, value) in attributes {
            if value.tag.is_some() {
                clear(service, key);
            }
            if has_tag(value, "reset") {
                continue;
            }
            match key.as_str() {
                "command" => service.command = self.command(value)?,
                "entrypoint" => service.entrypoint = self.command(value)?,
                "environment" => self.environment(value, &mut service.variables)?,
                "configs" | "env_file" | "ports" | "profiles" | "secrets" | "volumes" => {
                    for item in node.items(key) {
                        self.append(key, item, service)?;
                    }
                }
                _ => {}
            }
        }
        Ok(())
    }

    fn append(&self, key: &str, item: &Node, service: &mut Service) -> Result<(), Problem> {
        let part = |name| item.get(name).map(|it| self.resolved(it)).transpose();
        match key {
            "profiles" => service.profiles.push(self.resolved(item)?),
            "env_file" => {
                let path = self.path(&self.resolved(item.get("path").unwrap_or(item))?);
                if path.is_file() && !service.env_files.contains(&path) {
                    service.env_files.push(path);
                }
            }
            "ports" => {
                let text = match part("target")? {
                    Some(target) => format!(
                        "{}:{target}/{}",
                        part("published")?.unwrap_or_default(),
                        part("protocol")?.unwrap_or_else(|| "tcp".to_owned())
                    ),
                    None => self.resolved(item)?,
                };
                let expected = || (item.line, "expected a port such as 5433:5432".to_owned());
                service.ports.extend(parse_ports(&text).ok_or_else(expected)?);
            }
            "volumes" => {
                let text = match part("target")? {
                    Some(target) => format!("{}:{target}", part("source")?.unwrap_or_default()),
                    None => self.resolved(item)?,
                };
                // Any other source is the name of a volume, which starts empty.
                let is_bind = item.text_of("type") == Some("bind") || text.starts_with(['.', '/']);
                if let [source, target, ..] = Vec::from_iter(text.split(':'))[..]
                    && is_bind
                {
                    service.mount(self.path(source), target);
                }
            }
            _ => self.grant(key, item, service)?,
        }
        Ok(())
    }

    /// Mounts an item of the key `secrets` or `configs`.
    fn grant(&self, key: &str, item: &Node, service: &mut Service) -> Result<(), Problem> {
        let name = self.resolved(item.get("source").unwrap_or(item))?;
        let target = item.get("target").map(|it| self.resolved(it)).transpose()?;
        let folder = Path::new(if key == "secrets" { "/run/secrets" } else { "/" });
        let target = folder.join(target.as_ref().unwrap_or(&name));

        let mut documents = self.documents.iter().rev();
        let Some(definition) = documents.find_map(|it| it.node.get(key)?.get(&name)) else {
            return Ok(());
        };
        if let Some(file) = definition.get("file") {
            service.mounts.insert(target, self.path(&self.resolved(file)?));
        } else if let Some(content) = definition.get("content") {
            service.texts.insert(target, self.referring(content)?);
        } else if let Some(variable) = definition.text_of("environment") {
            service.texts.extend(self.interpolator.reference(variable).map(|it| (target, it)));
        }
        Ok(())
    }

    fn command(&self, node: &Node) -> Result<Vec<String>, Problem> {
        match &node.value {
            Value::List(words) => words.iter().map(|word| self.referring(word)).collect(),
            Value::Null => Ok(Vec::new()),
            _ => shell::split(&self.referring(node)?).map_err(|problem| (node.line, problem)),
        }
    }

    /// It is a map, or a list of `NAME=value`. A name alone has the value of the shell or `.env`.
    fn environment(&self, node: &Node, variables: &mut Variables) -> Result<(), Problem> {
        let mut entries = Vec::new();
        match &node.value {
            Value::Map(map) => {
                for (name, value) in map {
                    if has_tag(value, "reset") {
                        variables.remove(name);
                    } else {
                        let text = value.text().map(|_| self.referring(value)).transpose()?;
                        entries.push((name.clone(), text));
                    }
                }
            }
            Value::List(items) => {
                for item in items {
                    let text = self.referring(item)?;
                    entries.push(match text.split_once('=') {
                        Some((name, value)) => (name.to_owned(), Some(value.to_owned())),
                        None => (text, None),
                    });
                }
            }
            Value::Null => {}
            Value::Text(_) => return Err((node.line, "expected a map or a list".to_owned())),
        }

        for (name, value) in entries {
            match value.or_else(|| self.interpolator.reference(&name)) {
                Some(value) => variables.insert(name, value),
                None => variables.remove(&name),
            };
        }
        Ok(())
    }

    fn path(&self, relative: &str) -> PathBuf {
        let relative = relative.trim_start_matches("./");
        let path = self.folder.join(relative);
        if relative.contains("..") { path.canonicalize().unwrap_or(path) } else { path }
    }

    fn resolved(&self, node: &Node) -> Result<String, Problem> {
        self.interpolator.resolved(node)
    }

    fn referring(&self, node: &Node) -> Result<String, Problem> {
        self.interpolator.referring(node)
    }
}

fn has_tag(node: &Node, tag: &str) -> bool {
    node.tag.as_deref() == Some(tag)
}

/// Forgets an attribute of the earlier files, for the tags `!reset` and `!override`.
fn clear(service: &mut Service, key: &str) {
    match key {
        "command" => service.command.clear(),
        "entrypoint" => service.entrypoint.clear(),
        "environment" => service.variables.clear(),
        "env_file" => service.env_files.clear(),
        "ports" => service.ports.clear(),
        "profiles" => service.profiles.clear(),
        "volumes" => service.mounts.retain(|target, _| target.starts_with("/run/secrets")),
        _ => {}
    }
}
