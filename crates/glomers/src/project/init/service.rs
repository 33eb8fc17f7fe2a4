//! What workflows and Compose files have in common.

use std::path::PathBuf;

use glomers_workbench::internal::Variables;

use crate::project::servers::{self, Flavor, Server};

/// A project's instructions usually say to copy one of these to `.env`.
pub(super) const ENV_EXAMPLES: [&str; 3] = [".env.example", ".env.sample", ".env.template"];

/// What the files say about the tests' surroundings.
#[derive(Debug, Default)]
pub(super) struct Setup {
    /// The files, in words.
    pub(super) source: String,
    /// Whether that is the job of a workflow, which has all the tests' variables.
    pub(super) is_job: bool,
    pub(super) services: Vec<Service>,
    /// Those of the tests.
    pub(super) variables: Variables,
    /// The shell's lines that prepare and run the tests.
    pub(super) commands: Vec<String>,
    /// What could not be translated, each with its reason.
    pub(super) omissions: Vec<String>,
}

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
    pub(super) command: Vec<String>,
    /// Each port of `localhost`, with the container's port that it leads to.
    pub(super) ports: Vec<(u16, u16)>,
    /// The project's files and folders in /docker-entrypoint-initdb.d.
    pub(super) init: Vec<PathBuf>,
}

impl Setup {
    /// The first service that is built from the project, and has any variables.
    pub(super) fn application(&self) -> Option<&Service> {
        let is_configured = |it: &&Service| !it.variables.is_empty() || !it.env_files.is_empty();
        self.services.iter().filter(|service| service.is_built).find(is_configured)
    }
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
