//! Leaves the keys `extends` and `include` to Compose itself, which needs no daemon for them.

use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

use glomers_plan::cluster_file::variables::Variables;

use crate::project::init::yaml::{self, Node};
use crate::project::paths;

/// Compose is a plugin of Docker, or a program of its own.
const PROGRAMS: [(&str, &[&str]); 2] = [("docker", &["compose"]), ("docker-compose", &[])];

pub(super) struct Document {
    /// What an error calls it.
    pub(super) name: String,
    pub(super) node: Node,
}

/// The documents of these files, or the one that Compose makes of them if they refer to others.
pub(super) fn documents(
    root: &Path,
    files: &[PathBuf],
    shell: &Variables,
    omissions: &mut Vec<String>,
) -> Result<Vec<Document>, String> {
    let mut documents = Vec::new();
    for path in files {
        documents
            .push(Document { name: paths::relative(root, path), node: yaml::read(root, path)? });
    }
    let unresolved = Vec::from_iter(documents.iter().flat_map(|it| references(&it.node)));
    if unresolved.is_empty() {
        return Ok(documents);
    }

    let installed = PROGRAMS.iter().filter_map(|(name, words)| {
        Some((which::which_in(name, shell.get("PATH"), root).ok()?, words))
    });
    for (program, words) in installed {
        if let Some(node) = merge(Command::new(program).args(*words).current_dir(root), files) {
            let name = "the output of `docker compose config --no-interpolate`".to_owned();
            return Ok(vec![Document { name, node }]);
        }
    }
    let reason =
        "only `docker compose config` resolves it, and that is not installed or has failed";
    omissions.extend(unresolved.iter().map(|what| format!("{what}: {reason}")));
    Ok(documents)
}

/// Describes each of a document's keys `include` and `extends`.
fn references(document: &Node) -> Vec<String> {
    let mut descriptions = Vec::new();
    if document.get("include").is_some() {
        descriptions.push("the key `include`".to_owned());
    }
    for (name, service) in document.entries("services").unwrap_or_default() {
        if service.get("extends").is_some() {
            descriptions.push(format!("the key `extends` of {name}"));
        }
    }
    descriptions
}

/// The variables stay as they are, so that an undefined one is noticed, and none is copied.
fn merge(compose: &mut Command, files: &[PathBuf]) -> Option<Node> {
    for path in files {
        compose.arg("--file").arg(path);
    }
    compose.args(["--profile", "*", "config", "--no-interpolate"]).stdin(Stdio::null());
    let output = compose.output().ok().filter(|output| output.status.success())?;
    yaml::parse(&String::from_utf8_lossy(&output.stdout)).ok()
}
