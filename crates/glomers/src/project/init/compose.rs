//! Reads the services of [Compose files](https://compose-spec.io).
//!
//! A value is interpolated only when it is needed, so a missing variable of an unrelated service is
//! no error. The user's shell is never consulted, and a value from `.env` stays a reference.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use glomers_workbench::internal::{Variables, interpolate, read_env_file, split_reference};

use super::service::{ENV_EXAMPLES, Service, Setup, parse_ports};
use super::yaml::{self, Node, Problem, Value};
use crate::project::paths;

/// The names without their extension, in the order in which Compose looks for them.
const STEMS: [&str; 2] = ["compose", "docker-compose"];
const EXTENSIONS: [&str; 2] = ["yaml", "yml"];
/// A second file is merged into the first. One for the tests takes the place of the usual one.
const VARIANTS: [&str; 6] = [".test", "-test", ".tests", ".ci", "-ci", ".override"];
const INIT_FOLDER: &str = "/docker-entrypoint-initdb.d";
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
    let Some(folder) = files.first().and_then(|first| first.parent()) else {
        return Ok(Setup::default());
    };
    let mut env_files = [".env"].iter().chain(&ENV_EXAMPLES).map(|name| folder.join(name));
    let mut reader = Reader {
        folder,
        env_file: env_files.find(|path| path.is_file()),
        variables: Variables::new(),
        services: BTreeMap::new(),
        jobs: Vec::new(),
        omissions: Vec::new(),
    };
    if let Some(path) = &reader.env_file {
        read_env_file(path, &mut reader.variables)?;
    }
    for path in files {
        let document = yaml::read(root, path)?;
        reader.add(&document).map_err(|problem| yaml::located(root, path, problem))?;
    }

    let Reader { services, jobs, omissions, .. } = reader;
    let jobs = jobs.iter().filter_map(|name| services.get(name));
    let commands = jobs.map(|job| crate::text::shell::command_line(&job.command)).collect();
    let source = Vec::from_iter(files.iter().map(|path| paths::relative(root, path))).join(" and ");
    let services = services.into_values().collect();
    Ok(Setup { source, services, commands, omissions, ..Setup::default() })
}

struct Reader<'a> {
    /// Relative paths start at the first file.
    folder: &'a Path,
    env_file: Option<PathBuf>,
    variables: Variables,
    services: BTreeMap<String, Service>,
    /// The services that run once before another, as a migration does.
    jobs: Vec<String>,
    omissions: Vec<String>,
}

impl Reader<'_> {
    fn add(&mut self, document: &Node) -> Result<(), Problem> {
        const RESOLVE: &str =
            "to resolve it, pass the output of `docker compose config` with --from";
        if !matches!(document.value, Value::Map(_) | Value::Null) {
            return Err((document.line, "expected a map with the key `services`".to_owned()));
        }
        if document.get("include").is_some() {
            self.omissions.push(format!("the files of `include`: {RESOLVE}"));
        }

        for (name, node) in document.entries("services")? {
            let earlier = self.services.remove(name).filter(|_| node.tag.is_none());
            if has_tag(node, "reset") {
                continue;
            }
            if !matches!(node.value, Value::Map(_) | Value::Null) {
                return Err((node.line, format!("the service `{name}` must be a map")));
            }
            if node.get("extends").is_some() {
                self.omissions.push(format!("what the service {name} `extends`: {RESOLVE}"));
            }

            let mut service = Service { name: name.clone(), ..earlier.unwrap_or_default() };
            let merged = self.merge(node, &mut service);
            if service.server().is_some() {
                merged?;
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
                "environment" => self.environment(value, &mut service.variables)?,
                "env_file" | "ports" | "profiles" | "volumes" => {
                    for item in node.items(key) {
                        self.append(key, item, service)?;
                    }
                }
                _ => {}
            }
        }

        let mut texts = service.variables.values().chain(&service.command);
        if let Some(file) = self.env_file.as_ref().filter(|it| !service.env_files.contains(it))
            && texts.any(|text| split_reference(text).is_some())
        {
            service.env_files.insert(0, file.clone());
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
            _ => {
                let mount = match part("target")? {
                    Some(target) => format!("{}:{target}", part("source")?.unwrap_or_default()),
                    None => self.resolved(item)?,
                };
                if let Some((source, _)) = mount.split_once(&format!(":{INIT_FOLDER}")) {
                    service.init.push(self.path(source));
                }
            }
        }
        Ok(())
    }

    fn command(&self, node: &Node) -> Result<Vec<String>, Problem> {
        match &node.value {
            Value::List(words) => words.iter().map(|word| self.referring(word)).collect(),
            Value::Null => Ok(Vec::new()),
            _ => crate::text::shell::split(&self.referring(node)?)
                .map_err(|problem| (node.line, problem)),
        }
    }

    /// It is a map, or a list of `NAME=value`. A name without a value is that of `.env`.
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
            match value.or_else(|| self.reference(&name)) {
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

    /// A value with the values of its variables.
    fn resolved(&self, node: &Node) -> Result<String, Problem> {
        let own = |name: &str| (name == "PWD").then(|| self.folder.display().to_string());
        interpolated(node, &|name| self.variables.get(name).cloned().or_else(|| own(name)))
    }

    /// A value with references to its variables, which may be secret.
    fn referring(&self, node: &Node) -> Result<String, Problem> {
        interpolated(node, &|name| self.reference(name))
    }

    fn reference(&self, name: &str) -> Option<String> {
        let value = self.variables.get(name)?;
        Some(if value.is_empty() { String::new() } else { format!("${{{name}}}") })
    }
}

fn interpolated(node: &Node, lookup: &dyn Fn(&str) -> Option<String>) -> Result<String, Problem> {
    let text = node.text().ok_or_else(|| (node.line, "expected a string".to_owned()))?;
    interpolate(text, lookup).map_err(|problem| (node.line, problem))
}

fn has_tag(node: &Node, tag: &str) -> bool {
    node.tag.as_deref() == Some(tag)
}

/// Forgets an attribute of the earlier files, for the tags `!reset` and `!override`.
fn clear(service: &mut Service, key: &str) {
    match key {
        "command" => service.command.clear(),
        "environment" => service.variables.clear(),
        "env_file" => service.env_files.clear(),
        "ports" => service.ports.clear(),
        "profiles" => service.profiles.clear(),
        "volumes" => service.init.clear(),
        _ => {}
    }
}
