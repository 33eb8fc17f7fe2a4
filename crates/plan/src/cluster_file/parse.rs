//! Parses a cluster file, and reports the first mistake with its line and column.
//!
//! This file reads the document and its values. `roles` reads the hosts, `servers` their programs,
//! `varied` their settings with several values, and `drivers` the client or the test. `expansion`
//! first adds the keys of built-ins.

mod drivers;
mod expansion;
mod roles;
mod servers;
mod varied;

use std::ops::Range;
use std::path::Path;
use std::time::{Duration, SystemTime};

use glomers_launcher::STATE;
use glomers_protocol::NodeId;
use glomers_text::span::Span;
use glomers_world::MachineModel;
use toml::de::{DeTable, DeValue};

pub use self::roles::{is_reserved_name, port_pair};
use super::definition::{Command, Definition, Environment, TASK_TIMEOUT, Templates};
use super::template::{NamedRole, Names, Scope, Template};
use super::varied::VariedSetting;
use super::words::{ShellSyntax, Split, SyntaxKind};
use crate::date::{self, Date};
use crate::document::{Item, Mistake, advice, entries};
use crate::numbered_nodes;

/// The latest version of the format.
const VERSION: i64 = 4;
/// The keys that a file without roles can't have.
const NEED_ROLES: [&str; 11] = [
    "host",
    "operator",
    "test",
    "count",
    "needs",
    "restart",
    "setup",
    "state",
    "faults",
    "hosts",
    "bootstrap",
];

pub(super) fn definition(text: &str, expansion: &str) -> Result<Definition, Mistake> {
    let mut document = DeTable::parse(text)
        .map_err(|error| Mistake::new(text, error.span().unwrap_or_default(), error.message()))?
        .into_inner();
    expansion::add(&mut document, text, expansion)?;
    Reader { text, has_roles: true, roles: Vec::new(), nodes: Vec::new(), varied: Vec::new() }
        .definition(&document)
}

struct Reader<'a> {
    text: &'a str,
    /// Whether it has tables `[host.NAME]`. Otherwise its tables `[server.NAME]` are for all nodes.
    has_roles: bool,
    /// Empty without roles, as is `nodes`.
    roles: Vec<NamedRole>,
    nodes: Vec<NodeId>,
    varied: Vec<VariedSetting>,
}

impl Reader<'_> {
    fn definition(mut self, document: &DeTable<'_>) -> Result<Definition, Mistake> {
        // First, because a later version may have keys that this one would call mistakes.
        let version = self.version(document)?;
        let has = |key| document.get(key).is_some();
        self.has_roles = version == 2 || version > 2 && (has("host") || !has("server"));
        let hosts = if self.has_roles { "host" } else { "server" };
        self.check_keys(
            document,
            "a cluster file",
            &["version", "date", "volumes", hosts, "client", "test"],
        )?;
        let date = document.get("date").map(|value| self.date(value)).transpose()?;
        let tables = document.get(hosts).map(|value| self.table(value)).transpose()?;
        let tables = tables.filter(|tables| !tables.is_empty());
        let tables = tables.ok_or_else(|| self.missing(&format!("[{hosts}.NAME]")))?;
        self.declare_varied(tables)?;
        let mut roles =
            if self.has_roles { self.roles(tables)? } else { vec![self.only_role(tables)?] };
        let driver = self.driver(document, &mut roles)?;
        let ports = if self.has_roles { self.ports(tables)? } else { Vec::new() };
        self.check_migration(tables, &roles)?;
        let state = roles.iter().find_map(|role| role.tasks.get(STATE));
        if let Some(task) = state.filter(|_| !has("test")) {
            return Err(self.error(task.run.span.clone(), "`state` needs a table [test]"));
        }
        let machine = if version < 3 { MachineModel::Private } else { MachineModel::Container };
        let (is_isolated, volumes) = (version >= 4, document.get("volumes"));
        if let Some(volumes) = volumes.filter(|_| !is_isolated) {
            return Err(self.error(volumes.span(), "`volumes` needs `version = 4`"));
        }
        let volumes = volumes.map(|value| self.names(value)).transpose()?.unwrap_or_default();
        let nodes = self.has_roles.then(|| self.nodes.clone());
        let varied = self.varied.clone();
        let definition =
            Definition { date, machine, is_isolated, volumes, ports, nodes, roles, driver, varied };
        self.check_varied(&definition).map(|()| definition)
    }

    fn version(&self, document: &DeTable<'_>) -> Result<i64, Mistake> {
        let Some(version) = document.get("version") else {
            return Err(self.error(0..0, format!("the file must begin with `version = {VERSION}`")));
        };
        match integer(version) {
            Some(known @ 1..=VERSION) => Ok(known),
            Some(later) if later > VERSION => Err(self.error(
                version.span(),
                format!(
                    "the file has version {later}, and this program reads version {VERSION}: use a \
                     newer version of Glomers"
                ),
            )),
            _ => Err(self.expected(version, &format!("the number {VERSION}"))),
        }
    }

    /// Applies the keys `env`, `env-file` and `directory` of a table.
    fn environment(&self, table: &DeTable<'_>, into: &mut Environment) -> Result<(), Mistake> {
        if let Some(value) = table.get("env") {
            self.merge(value, &mut into.variables, variable_problem)?;
        }
        if let Some(value) = table.get("env-file") {
            into.files = self.names(value)?;
        }
        if let Some(value) = table.get("directory") {
            into.directory = Some((self.template(value)?, value.span()));
        }
        Ok(())
    }

    /// Adds the entries of a table of files or variables. The value `false` removes an entry.
    fn merge(
        &self,
        table: &Item<'_>,
        templates: &mut Templates,
        name_problem: impl Fn(&str) -> Option<String>,
    ) -> Result<(), Mistake> {
        for (key, value) in entries(self.table(table)?) {
            let name = key.get_ref().as_ref();
            if let Some(problem) = name_problem(name) {
                return Err(self.error(key.span(), problem));
            }
            match value.get_ref() {
                DeValue::Boolean(false) if templates.remove(name).is_some() => {}
                DeValue::Table(_) => {
                    let problem = "a name with a dot needs quotes, as in files.\"redis.conf\"";
                    return Err(self.error(key.span(), problem));
                }
                _ => drop(templates.insert(name.to_owned(), self.template(value)?)),
            }
        }
        Ok(())
    }

    fn command(&self, value: &Item<'_>) -> Result<Command, Mistake> {
        let line = self.template(value)?;
        let nodes = numbered_nodes(self.nodes.len().max(2));
        let example = Scope {
            nodes: &nodes,
            index: 0,
            role: &(0..2),
            ..Scope::without_nodes(Path::new("/"))
        };
        let Split { words, syntax } = line.split(example);
        let first_of = |kinds: &[SyntaxKind]| {
            let found = syntax.iter().find(|found| kinds.contains(&found.kind))?;
            Some(self.shell_syntax(value, found))
        };
        let comment = first_of(&[SyntaxKind::Comment]);
        let unsplit = words.err().map(|problem| self.error(value.span(), problem));
        if let Some(mistake) = first_of(&[SyntaxKind::Operator, SyntaxKind::Assignment]).or(unsplit)
        {
            // The mistake may be a part of the comment, such as an apostrophe.
            return Err(comment.unwrap_or(mistake));
        }
        let warning = first_of(&[SyntaxKind::Ambiguous]);
        Ok(Command { line, span: value.span(), comment, warning })
    }

    /// A mistake at the special character of `syntax`, in the command `value`.
    fn shell_syntax(&self, value: &Item<'_>, syntax: &ShellSyntax) -> Mistake {
        // Escape sequences shift the offsets in a string, so count the character's occurrences.
        let (before, rest) = value.get_ref().as_str().unwrap_or_default().split_at(syntax.offset);
        let found = rest.chars().next().and_then(|special| {
            self.text[value.span()].match_indices(special).nth(before.matches(special).count())
        });
        let start = value.span().start + found.map_or(0, |(index, _)| index);
        self.error(start..start, syntax.to_string())
    }

    fn template(&self, value: &Item<'_>) -> Result<Template, Mistake> {
        let names = Names { roles: &self.roles, varied: &self.varied };
        Template::parse(self.string(value)?, names).map_err(|error| {
            // Escape sequences shift the offsets in a string, so search the source.
            let start =
                value.span().start + self.text[value.span()].find(&error.found).unwrap_or(0);
            self.error(start..start, error.problem)
        })
    }

    fn date(&self, value: &Item<'_>) -> Result<String, Mistake> {
        let text = match value.get_ref() {
            DeValue::Datetime(date) => date.to_string(),
            other => other.as_str().unwrap_or_default().to_owned(),
        };
        match Date::resolve(&text, SystemTime::UNIX_EPOCH) {
            Ok(_) => Ok(text),
            Err(_) => Err(self.expected(value, date::EXPECTED)),
        }
    }

    fn duration(&self, value: &Item<'_>) -> Result<Duration, Mistake> {
        let span = value.get_ref().as_str().unwrap_or_default().parse::<Span>();
        span.map(|span| span.0).map_err(|expected| self.expected(value, expected))
    }

    fn string<'a>(&self, value: &'a Item<'_>) -> Result<&'a str, Mistake> {
        value.get_ref().as_str().ok_or_else(|| self.expected(value, "a string in quotes"))
    }

    fn table<'a>(&self, value: &'a Item<'a>) -> Result<&'a DeTable<'a>, Mistake> {
        value.get_ref().as_table().ok_or_else(|| self.expected(value, "a table"))
    }

    fn flag(&self, table: &DeTable<'_>, key: &str) -> Result<Option<bool>, Mistake> {
        let flag = |value: &Item<'_>| {
            value.get_ref().as_bool().ok_or_else(|| self.expected(value, "true or false"))
        };
        table.get(key).map(flag).transpose()
    }

    /// A list of names or a single one, each with its position.
    fn names(&self, value: &Item<'_>) -> Result<Vec<(String, Range<usize>)>, Mistake> {
        let name = |item: &Item<'_>| Ok((self.string(item)?.to_owned(), item.span()));
        match value.get_ref() {
            DeValue::Array(items) => items.iter().map(name).collect(),
            DeValue::String(_) => Ok(vec![name(value)?]),
            _ => Err(self.expected(value, "a list of names in quotes")),
        }
    }

    fn check_keys(&self, table: &DeTable<'_>, what: &str, known: &[&str]) -> Result<(), Mistake> {
        for (key, _) in entries(table) {
            let problem = match key.get_ref().as_ref() {
                name if !self.has_roles && NEED_ROLES.contains(&name) => {
                    format!(
                        "`{name}` needs `version = {VERSION}`, with a table [host.NAME] for each \
                         role"
                    )
                }
                name if known.contains(&name) => continue,
                "server" if known.contains(&"host") => {
                    "for a role, write [host.NAME] with a `count` instead of [server.NAME]".into()
                }
                name @ ("vary" | "rolling") => {
                    format!("`{name}` belongs in the table of a server, beside its key `run`")
                }
                name => format!("`{name}` is not a key of {what}. {}", advice(name, known)),
            };
            return Err(self.error(key.span(), problem));
        }
        Ok(())
    }

    fn missing(&self, table: &str) -> Mistake {
        self.error(0..0, format!("the file needs a table {table}, with a command in `run`"))
    }

    fn expected(&self, value: &Item<'_>, what: &str) -> Mistake {
        Mistake::unexpected(self.text, value, what)
    }

    fn error(&self, span: Range<usize>, problem: impl Into<String>) -> Mistake {
        Mistake::new(self.text, span, problem)
    }
}

fn integer(value: &Item<'_>) -> Option<i64> {
    let number = value.get_ref().as_integer()?;
    i64::from_str_radix(number.as_str(), number.radix()).ok()
}

fn variable_problem(name: &str) -> Option<String> {
    (name.is_empty() || name.contains(['=', '\0']))
        .then(|| format!("{name:?} is not a valid name for an environment variable"))
}
