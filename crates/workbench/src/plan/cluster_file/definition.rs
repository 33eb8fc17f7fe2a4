//! What a cluster file says about each node.

use std::collections::BTreeMap;
use std::ops::Range;
use std::time::Duration;

use super::template::Template;
use crate::plan::document::Mistake;

/// How long a server may take to become ready, unless its file says otherwise.
const DEFAULT_TIMEOUT: Duration = Duration::from_secs(60);

/// A parsed cluster file.
#[derive(Debug)]
pub(crate) struct Definition {
    /// A text that [`Date::resolve`](crate::plan::Date::resolve) accepts.
    pub(crate) date: Option<String>,
    /// In the order of the file.
    pub(crate) servers: Vec<Server>,
    pub(crate) client: Command,
    pub(crate) client_variables: Templates,
}

/// Files or environment variables, by name.
pub(crate) type Templates = BTreeMap<String, Template>;

/// A table `[server.NAME]`.
#[derive(Debug)]
pub(crate) struct Server {
    pub(crate) name: String,
    pub(crate) prepare: Option<Command>,
    /// Whether it must not run as root.
    pub(crate) is_unprivileged: bool,
    /// Its settings on the first node, with the overrides applied.
    pub(crate) first: Settings,
    /// Its settings on the other nodes.
    pub(crate) others: Settings,
}

/// The settings of a server that may differ on the first node.
#[derive(Debug, Clone, Default)]
pub(crate) struct Settings {
    /// `None` if the server does not run on these nodes.
    pub(crate) run: Option<Command>,
    pub(crate) files: Templates,
    pub(crate) variables: Templates,
    pub(crate) ready: Ready,
}

/// A command line, with its position in the file.
#[derive(Debug, Clone)]
pub(crate) struct Command {
    pub(crate) line: Template,
    pub(crate) span: Range<usize>,
    /// Its first `#` comment, whose words are arguments like any others.
    pub(super) comment: Option<Mistake>,
    /// Its first word that may be meant for a shell.
    pub(super) warning: Option<Mistake>,
}

/// When a server is ready.
#[derive(Debug, Clone)]
pub(crate) struct Ready {
    /// A text that a line of its log must contain.
    pub(crate) log: Option<Template>,
    /// A port on which its node must listen.
    pub(crate) port: Option<u16>,
    /// How long to wait once `log` and `port` are satisfied.
    pub(crate) after: Duration,
    /// How long `log` and `port` may take.
    pub(crate) timeout: Duration,
}

impl Default for Ready {
    fn default() -> Self {
        Self { log: None, port: None, after: Duration::ZERO, timeout: DEFAULT_TIMEOUT }
    }
}

impl Definition {
    /// Every command once, in the order of the file.
    pub(super) fn commands(&self) -> Vec<&Command> {
        let of_servers = self
            .servers
            .iter()
            .flat_map(|server| [&server.prepare, &server.first.run, &server.others.run]);
        let mut commands: Vec<&Command> = of_servers.flatten().chain([&self.client]).collect();
        commands.sort_by_key(|command| command.span.start);
        commands.dedup_by_key(|command| command.span.start);
        commands
    }

    /// The servers that run on the node with this index.
    pub(crate) fn servers_on(
        &self,
        index: usize,
    ) -> impl Iterator<Item = (&Server, &Command, &Settings)> {
        self.servers.iter().filter_map(move |server| {
            let settings = if index == 0 { &server.first } else { &server.others };
            Some((server, settings.run.as_ref()?, settings))
        })
    }
}
