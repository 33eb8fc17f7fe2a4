//! What workflows and Compose files have in common.

mod docker_run;

use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};

use glomers_plan::cluster_file::variables::{Variables, read_env_file};

pub(super) use self::docker_run::of_docker_run;
use crate::project::servers::{self, Flavor, Server};

/// A project's instructions usually say to copy one of these to `.env`.
pub(super) const ENV_EXAMPLES: [&str; 3] = [".env.example", ".env.sample", ".env.template"];

/// A container. In its texts, `${NAME}` stands for a variable of `env_files`.
#[derive(Debug, Default)]
pub(super) struct Service {
    pub(super) name: String,
    pub(super) image: String,
    /// Whether its image is built from the project.
    pub(super) is_built: bool,
    pub(super) profiles: Vec<String>,
    pub(super) variables: Variables,
    pub(super) env_files: Vec<PathBuf>,
    pub(super) entrypoint: Vec<String>,
    pub(super) command: Vec<String>,
    /// Each port of `localhost`, with the container's port that it leads to.
    pub(super) ports: Vec<(u16, u16)>,
    /// The project's files and folders, by their paths in the container.
    pub(super) mounts: BTreeMap<PathBuf, PathBuf>,
    /// The same for the files whose text is in the Compose file or in a variable.
    pub(super) texts: BTreeMap<PathBuf, String>,
}

impl Service {
    /// The last part of its image's name, and its tag.
    pub(super) fn image_parts(&self) -> (&str, &str) {
        let without_digest = self.image.split('@').next().unwrap_or_default();
        let last = without_digest.rsplit('/').next().unwrap_or_default();
        last.split_once(':').unwrap_or((last, ""))
    }

    pub(super) fn server(&self) -> Option<(&'static Server, &'static Flavor)> {
        servers::named(self.image_parts().0)
    }

    /// Shows the file or folder at the absolute path `source` in the container, as `target`.
    pub(super) fn mount(&mut self, source: impl Into<PathBuf>, target: &str) {
        self.mounts.insert(target.into(), source.into());
    }

    /// The project's file or folder that the container has at this path. It may not exist.
    pub(super) fn source_of(&self, target: &Path) -> Option<PathBuf> {
        let mounted = target.ancestors().find(|folder| self.mounts.contains_key(*folder))?;
        let mut source = self.mounts[mounted].clone();
        source.extend(target.strip_prefix(mounted).ok()?);
        Some(source)
    }

    /// The text of the file that the container has at this path, without its last line break.
    pub(super) fn text_of(&self, target: &Path) -> Option<String> {
        let read = || fs::read_to_string(self.source_of(target)?).ok();
        let text = self.texts.get(target).cloned().or_else(read)?;
        Some(text.trim_end_matches('\n').to_owned())
    }

    /// Its variables, including a reference to each of its env files' variables.
    pub(super) fn all_variables(&self) -> Variables {
        let references = self.file_variables().into_keys().map(|name| {
            let reference = format!("${{{name}}}");
            (name, reference)
        });
        references.chain(self.variables.clone()).collect()
    }

    /// The variables of its env files. A run reports a file that can't be read.
    pub(super) fn file_variables(&self) -> Variables {
        let mut variables = Variables::new();
        for path in &self.env_files {
            let _result = read_env_file(path, &mut variables);
        }
        variables
    }
}

/// The TCP ports in Docker's short syntax, `[[IP:]HOST:]CONTAINER[/PROTOCOL]`, or `None` if it is
/// malformed. Where Docker would choose the host's port, this takes the first that it may.
pub(super) fn parse_ports(text: &str) -> Option<Vec<(u16, u16)>> {
    let (text, protocol) = text.trim().split_once('/').unwrap_or((text.trim(), "tcp"));
    let mut parts = text.rsplitn(3, ':');
    let container = parts.next()?;
    let host = parts.next().filter(|host| !host.is_empty()).unwrap_or(container);

    let range = |text: &str| {
        let (first, last) = text.split_once('-').unwrap_or((text, text));
        Some(first.parse::<u16>().ok()?..=last.parse().ok()?)
    };
    let pairs = range(host)?.zip(range(container)?);
    Some(pairs.filter(|(port, _)| *port > 0 && protocol.eq_ignore_ascii_case("tcp")).collect())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_ports_of_the_specification_are_read() {
        for (text, expected) in [
            ("3000", &[(3000, 3000)][..]),
            ("3000-3001", &[(3000, 3000), (3001, 3001)]),
            ("9090-9091:8080-8081", &[(9090, 8080), (9091, 8081)]),
            ("49100:22", &[(49100, 22)]),
            ("8000-9000:80", &[(8000, 80)]),
            ("127.0.0.1:8001:8001", &[(8001, 8001)]),
            ("127.0.0.1:5000-5001:5000-5001", &[(5000, 5000), (5001, 5001)]),
            ("::1:6000:6000", &[(6000, 6000)]),
            ("[::1]:6001:6001", &[(6001, 6001)]),
            ("6060:6060/udp", &[]),
        ] {
            assert_eq!(parse_ports(text).as_deref(), Some(expected), "{text}");
        }
        assert_eq!(parse_ports("http"), None);
    }
}
