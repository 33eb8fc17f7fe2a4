//! A cluster file: the real servers that run on each node, and their client or test.
//!
//! `docs/src/cluster-file.md` describes the format. `glomers_run::servers` runs it.
//!
//! - `template`: texts with placeholders;
//! - `case_placeholder`: the placeholders for the name of a test's case;
//! - `words`: splits a command into words, and finds shell syntax in it;
//! - `definition`: what a file says about each node;
//! - `parse`: reads a file with its expansion, and reports mistakes with line and column;
//! - `varied`: the settings with several values, and which changes of them are allowed;
//! - `variables`: the files of the key `env-file`;
//! - `accepted`: the failures of the test that are harmless;
//! - `image`: the files that the `prepare` commands have created.

pub mod accepted;
pub mod definition;
pub mod image;
pub mod parse;
pub mod template;
pub mod variables;
pub mod varied;
pub(crate) mod words;

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::SystemTime;

use glomers_protocol::NodeId;
use glomers_world::MachineModel;
use serde::{Deserialize, Serialize};

use self::accepted::Accepted;
use self::definition::{Definition, Driver, Role, TestOptions};
use self::image::Image;
use crate::date::Date;
use crate::document::{Mistake, advice};

/// The name of the workload that executes a file's `[test]`, and of the test's host.
pub const TEST: &str = "test";

/// A parsed cluster file, which is stored as its text.
/// `servers::check` validates it against this machine.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(from = "StoredFile")]
pub struct ClusterFile {
    /// Where the file is. The path is absolute, except in a regression test, where it is relative
    /// to the test's own file.
    pub path: PathBuf,
    /// Its text. A regression test has none, because it tests the file's current version.
    #[serde(skip_serializing_if = "String::is_empty")]
    text: String,
    /// The keys that its built-in servers and its runner supply, as TOML with the same tables.
    /// Those of the text override them.
    #[serde(skip_serializing_if = "String::is_empty")]
    expansion: String,
    /// Arguments that are appended to the command `run` of the client or the test.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub arguments: Vec<String>,
    /// The failures of its test that the user has accepted.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub accepted: Vec<Accepted>,
    /// The variables of its env files whose values are secret, whatever their names are.
    #[serde(skip_serializing_if = "BTreeSet::is_empty")]
    pub private_variables: BTreeSet<String>,
    /// All copies of a plan share it. It is an error only if the file has no text, or if this
    /// version rejects a stored text. Such a plan still opens, and can run with another file.
    #[serde(skip)]
    definition: Result<Arc<Definition>, Mistake>,
    /// The result of `servers::prepare` for each role, and then
    /// for each volume. It follows from the text, and all copies of a plan share it.
    #[serde(skip)]
    pub images: Option<Arc<[Image]>>,
}

/// The keys of a [`ClusterFile`] in a stored plan.
#[derive(Default, Deserialize)]
struct StoredFile {
    path: PathBuf,
    #[serde(default)]
    text: String,
    #[serde(default)]
    expansion: String,
    #[serde(default)]
    arguments: Vec<String>,
    #[serde(default)]
    accepted: Vec<Accepted>,
    #[serde(default)]
    private_variables: BTreeSet<String>,
}

impl ClusterFile {
    /// Parses a text, with the keys that its built-in servers and its runner supply.
    ///
    /// # Errors
    /// The first mistake in the file.
    pub fn parse(path: impl Into<PathBuf>, text: &str, expansion: &str) -> Result<Self, Mistake> {
        let file = Self::from(StoredFile {
            path: path.into(),
            text: text.to_owned(),
            expansion: expansion.to_owned(),
            ..StoredFile::default()
        });
        file.require_definition()?;
        Ok(file)
    }

    /// How a regression test refers to a file, which is read when the test runs.
    pub fn reference(path: PathBuf, arguments: Vec<String>) -> Self {
        Self::from(StoredFile { path, arguments, ..StoredFile::default() })
    }

    /// Its text, which is empty for a [reference](Self::reference).
    pub fn text(&self) -> &str {
        &self.text
    }

    /// Keeps the text out of the stored form, because it may have credentials.
    pub fn remove_text(&mut self) {
        self.text.clear();
    }

    /// Looks for shell syntax that the commands would pass on as arguments, and returns a warning
    /// for each command that has some. Don't lint the text of a stored run, which must replay as it
    /// is.
    ///
    /// # Errors
    /// The first `#` comment in a command.
    pub fn lint(&self) -> Result<Vec<Mistake>, Mistake> {
        let definition = self.require_definition()?;
        let commands = definition.commands();
        match commands.iter().find_map(|command| command.comment.clone()) {
            Some(comment) => Err(comment),
            None => Ok(commands.iter().filter_map(|command| command.warning.clone()).collect()),
        }
    }

    /// The date that the file sets, if any. `now` resolves `today`.
    pub fn date(&self, now: SystemTime) -> Option<Date> {
        Date::resolve(self.definition()?.date.as_ref()?, now).ok()
    }

    /// Checks the keys `faults` against the faults that can choose a node, and those that can
    /// choose a client or the test.
    pub fn check_faults(&self, of_nodes: &[&str], of_drivers: &[&str]) -> Result<(), Mistake> {
        let definition = self.require_definition()?;
        let roles = definition.roles.iter().map(|role| (&role.faults, role.servers.is_empty()));
        for (faults, is_driver) in roles.chain(definition.clients().map(|it| (&it.faults, true))) {
            let known = if is_driver { of_drivers } else { of_nodes };
            if let Some((name, span)) = faults.listed().iter().find(|it| !known.contains(&&*it.0)) {
                let advice = advice(name, known);
                let problem =
                    format!("`{name}` is not a fault that can choose this host. {advice}");
                return Err(Mistake::new(&self.text, span.clone(), problem));
            }
        }
        Ok(())
    }

    /// Whether the keys `faults` keep a random fault away from all servers.
    pub fn spares_servers(&self, fault: &str) -> bool {
        let is_spared = |role: &Role| role.servers.is_empty() || !role.faults.allow(fault);
        self.definition().is_some_and(|definition| definition.roles.iter().all(is_spared))
    }

    /// The nodes, if the file has roles.
    pub fn nodes(&self) -> Option<Vec<NodeId>> {
        self.definition()?.nodes.clone()
    }

    /// The name of its workload, if the file has a `[test]`.
    pub fn workload(&self) -> Option<&'static str> {
        self.test_options().map(|_| TEST)
    }

    /// Whether it has a test that may fail under faults, and is then executed again.
    pub fn repeats_failing_test(&self) -> bool {
        self.test_options().is_some_and(|test| test.allows_failure && !test.runs_once)
    }

    pub fn test_options(&self) -> Option<TestOptions> {
        match &self.definition()?.driver {
            Driver::Test(options) => {
                let directory = self.directory().to_owned();
                Some(TestOptions { accepted: self.accepted.clone(), directory, ..options.clone() })
            }
            Driver::Clients(_) => None,
        }
    }

    /// The machine that the file's version gives each host.
    pub fn machine_model(&self) -> MachineModel {
        self.definition().map_or(MachineModel::Private, |definition| definition.machine)
    }

    /// The value of `{here}`.
    pub fn directory(&self) -> &Path {
        self.path.parent().unwrap_or(&self.path)
    }

    /// What the file says. `None` for a file that can't run, as in a plan that is only shown.
    #[inline]
    pub fn definition(&self) -> Option<&Definition> {
        self.require_definition().ok().map(Arc::as_ref)
    }

    /// The definition, or why the file can't run.
    #[inline]
    pub fn require_definition(&self) -> Result<&Arc<Definition>, Mistake> {
        require_sockets()?;
        self.definition.as_ref().map_err(Mistake::clone)
    }

    /// Takes the results of `prepare` and `migrate` from another file with the same stores.
    pub fn share_images(&mut self, other: &Self) {
        self.images.clone_from(&other.images);
    }
}

impl From<StoredFile> for ClusterFile {
    fn from(stored: StoredFile) -> Self {
        let StoredFile { path, text, expansion, arguments, accepted, private_variables } = stored;
        let definition =
            require_sockets().and_then(|()| parse::definition(&text, &expansion)).map(Arc::new);
        Self {
            path,
            text,
            expansion,
            arguments,
            accepted,
            private_variables,
            definition,
            images: None,
        }
    }
}

impl PartialEq for ClusterFile {
    fn eq(&self, other: &Self) -> bool {
        (&self.path, &self.text, &self.arguments) == (&other.path, &other.text, &other.arguments)
            && self.expansion == other.expansion
    }
}

/// Once this is inlined, the compiler removes the parser, and all code that needs a definition,
/// from the playground's download.
#[inline]
fn require_sockets() -> Result<(), Mistake> {
    if cfg!(target_family = "wasm") {
        let problem = "a web page has no sockets, so run a cluster file in a terminal";
        return Err(Mistake::new("", 0..0, problem));
    }
    Ok(())
}

#[cfg(test)]
mod tests;
