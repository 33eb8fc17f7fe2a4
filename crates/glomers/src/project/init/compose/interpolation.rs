//! Replaces the variables in a Compose file. Those of the shell override those of `.env`.

use std::cell::RefCell;
use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use glomers_plan::cluster_file::variables::{
    Variables, interpolate, read_env_file, split_reference,
};

use crate::project::init::service::{ENV_EXAMPLES, Service};
use crate::project::init::yaml::{Node, Problem};

pub(super) struct Interpolator<'a> {
    /// The folder of the first Compose file.
    folder: &'a Path,
    shell: &'a Variables,
    /// `.env`, or else an example of it.
    env_file: Option<PathBuf>,
    of_env_file: Variables,
    /// The variables that were used without a value and without a default.
    undefined: RefCell<BTreeSet<String>>,
}

impl<'a> Interpolator<'a> {
    pub(super) fn new(folder: &'a Path, shell: &'a Variables) -> Result<Self, String> {
        let mut candidates = [".env"].iter().chain(&ENV_EXAMPLES).map(|name| folder.join(name));
        let env_file = candidates.find(|path| path.is_file());
        let mut of_env_file = Variables::new();
        if let Some(path) = &env_file {
            read_env_file(path, &mut of_env_file)?;
        }
        Ok(Self { folder, shell, env_file, of_env_file, undefined: RefCell::default() })
    }

    /// A value with the values of its variables.
    pub(super) fn resolved(&self, node: &Node) -> Result<String, Problem> {
        self.interpolate(node, &|name| self.value(name))
    }

    /// The same, but each variable of `.env` stays a reference, so that its value is not copied.
    pub(super) fn referring(&self, node: &Node) -> Result<String, Problem> {
        self.interpolate(node, &|name| self.reference(name))
    }

    /// A reference to a variable of `.env`, or the value of another variable.
    pub(super) fn reference(&self, name: &str) -> Option<String> {
        let value = self.value(name)?;
        let is_of_file = !value.is_empty() && self.of_env_file.get(name) == Some(&value);
        Some(if is_of_file { format!("${{{name}}}") } else { value })
    }

    /// The variables that were missing since the last call.
    pub(super) fn take_undefined(&self) -> BTreeSet<String> {
        self.undefined.take()
    }

    /// Gives a service `.env` if it has references.
    pub(super) fn add_env_file(&self, service: &mut Service) {
        let words = service.entrypoint.iter().chain(&service.command);
        let mut texts = service.variables.values().chain(service.texts.values()).chain(words);
        let has_references = texts.any(|text| split_reference(text).is_some());
        let Some(path) = &self.env_file else { return };
        if !has_references || service.env_files.contains(path) {
            return;
        }

        // Compose does not pass `.env` to a container, so its settings must not reach the server.
        if let Some((server, _)) = service.server() {
            let own = service.all_variables();
            for name in self.of_env_file.keys().filter(|name| !own.contains_key(*name)) {
                let plain_name = name.trim_end_matches("_FILE");
                if name == "TZ" || server.variables.iter().any(|it| it == plain_name) {
                    service.variables.insert(name.clone(), String::new());
                }
            }
        }
        service.env_files.insert(0, path.clone());
    }

    fn value(&self, name: &str) -> Option<String> {
        if name == "PWD" {
            return Some(self.folder.display().to_string());
        }
        self.shell.get(name).or_else(|| self.of_env_file.get(name)).cloned()
    }

    fn interpolate(
        &self,
        node: &Node,
        lookup: &dyn Fn(&str) -> Option<String>,
    ) -> Result<String, Problem> {
        let text = node.text().ok_or_else(|| (node.line, "expected a string".to_owned()))?;
        let noting_lookup = |name: &str| {
            let value = lookup(name);
            if value.is_none() && has_no_default(text, name) {
                self.undefined.borrow_mut().insert(name.to_owned());
            }
            value
        };
        interpolate(text, &noting_lookup).map_err(|problem| (node.line, problem))
    }
}

/// Whether a text has `$NAME` or `${NAME}`, as opposed to a form such as `${NAME:-default}`.
fn has_no_default(text: &str, name: &str) -> bool {
    let text = text.replace("$$", "");
    text.contains(&format!("${{{name}}}")) || text.contains(&format!("${name}"))
}
