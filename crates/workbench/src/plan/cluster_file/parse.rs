//! Parses a cluster file, and reports the first mistake with its line and column.

use std::ops::Range;
use std::path::{Component, Path};
use std::time::{Duration, SystemTime};

use toml::de::{DeTable, DeValue};

use super::definition::{Command, Definition, Ready, Server, Settings, Templates};
use super::template::{Scope, Template};
use super::words::{ShellSyntax, Split, SyntaxKind};
use crate::plan::date::{self, Date};
use crate::plan::document::{Item, Key, Mistake, advice, entries};
use crate::plan::numbered_nodes;
use crate::plan::span::Span;

/// The version of the format that this program reads.
const VERSION: i64 = 1;
/// The keys of a server. `first` may override the first four.
const SERVER_KEYS: [&str; 7] = ["run", "files", "env", "ready", "first", "prepare", "unprivileged"];
/// The name under which Glomers itself writes to a node's log.
const RESERVED_NAME: &str = "glomers";

pub(super) fn definition(text: &str) -> Result<Definition, Mistake> {
    let document = DeTable::parse(text)
        .map_err(|error| Mistake::new(text, error.span().unwrap_or_default(), error.message()))?;
    Reader { text }.definition(document.get_ref())
}

struct Reader<'a> {
    text: &'a str,
}

impl Reader<'_> {
    fn definition(&self, document: &DeTable<'_>) -> Result<Definition, Mistake> {
        // First, because a later version may have keys that this one would call mistakes.
        self.check_version(document)?;
        let (mut servers, mut client, mut date) = (Vec::new(), None, None);
        for (key, value) in entries(document) {
            match key.get_ref().as_ref() {
                "version" => {}
                "date" => date = Some(self.date(value)?),
                "server" => {
                    for (name, server) in entries(self.table(value)?) {
                        let server = self.server(name, server, &servers)?;
                        servers.push(server);
                    }
                }
                "client" => client = Some(self.client(key, value)?),
                _ => {
                    return Err(self.unknown(
                        key,
                        "a cluster file",
                        &["version", "date", "server", "client"],
                    ));
                }
            }
        }
        let missing = |table: &str| {
            self.error(0..0, format!("the file needs a table {table}, with a command in `run`"))
        };
        if servers.is_empty() {
            return Err(missing("[server.NAME]"));
        }
        let (client, client_variables) = client.ok_or_else(|| missing("[client]"))?;
        Ok(Definition { date, servers, client, client_variables })
    }

    fn check_version(&self, document: &DeTable<'_>) -> Result<(), Mistake> {
        let Some(version) = document.get("version") else {
            return Err(self.error(0..0, format!("the file must begin with `version = {VERSION}`")));
        };
        match integer(version) {
            Some(VERSION) => Ok(()),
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

    fn server(
        &self,
        key: &Key<'_>,
        value: &Item<'_>,
        earlier: &[Server],
    ) -> Result<Server, Mistake> {
        let name = key.get_ref().to_string();
        let Some(table) = value.get_ref().as_table() else {
            let problem = format!("a server needs a name: move `{name}` under [server.NAME]");
            return Err(self.error(key.span(), problem));
        };
        let is_plain = |next: char| next.is_ascii_alphanumeric() || "-_".contains(next);
        if name.is_empty() || !name.chars().all(is_plain) || name == RESERVED_NAME {
            let problem = format!(
                "a server's name may contain only letters, digits, `-` and `_`, and can't be \
                 `{RESERVED_NAME}`"
            );
            return Err(self.error(key.span(), problem));
        }
        let (mut others, mut prepare, mut is_unprivileged) = (Settings::default(), None, false);
        for (key, value) in entries(table) {
            match key.get_ref().as_ref() {
                "first" => {}
                "prepare" => prepare = Some(self.prepare(value)?),
                "unprivileged" => {
                    let flag = value.get_ref().as_bool();
                    is_unprivileged = flag.ok_or_else(|| self.expected(value, "true or false"))?;
                }
                _ => self.setting(key, value, &mut others, earlier, &SERVER_KEYS)?,
            }
        }
        let mut first = others.clone();
        if let Some(overrides) = table.get("first") {
            for (key, value) in entries(self.table(overrides)?) {
                self.setting(key, value, &mut first, earlier, &SERVER_KEYS[..4])?;
            }
        }
        if first.run.is_none() {
            return Err(self.error(key.span(), format!("server `{name}` needs a command in `run`")));
        }
        Ok(Server { name, prepare, is_unprivileged, first, others })
    }

    /// Applies one of the keys that may differ on the first node.
    fn setting(
        &self,
        key: &Key<'_>,
        value: &Item<'_>,
        settings: &mut Settings,
        earlier: &[Server],
        known: &[&str],
    ) -> Result<(), Mistake> {
        match key.get_ref().as_ref() {
            "run" => settings.run = Some(self.command(value)?),
            "files" => {
                self.merge(value, &mut settings.files, |path| path_problem(path, earlier))?;
            }
            "env" => self.merge(value, &mut settings.variables, variable_problem)?,
            "ready" => settings.ready = self.ready(value)?,
            _ => return Err(self.unknown(key, "this table", known)),
        }
        Ok(())
    }

    fn client(&self, key: &Key<'_>, value: &Item<'_>) -> Result<(Command, Templates), Mistake> {
        let (mut run, mut variables) = (None, Templates::new());
        for (key, value) in entries(self.table(value)?) {
            match key.get_ref().as_ref() {
                "run" => run = Some(self.command(value)?),
                "env" => self.merge(value, &mut variables, variable_problem)?,
                _ => return Err(self.unknown(key, "[client]", &["run", "env"])),
            }
        }
        let run =
            run.ok_or_else(|| self.error(key.span(), "the client needs a command in `run`"))?;
        Ok((run, variables))
    }

    fn ready(&self, value: &Item<'_>) -> Result<Ready, Mistake> {
        let table = value.get_ref().as_table();
        let expected = "a table such as { log = \"ready\" }, { port = 2379 } or { after = \"5s\" }";
        let mut ready = Ready::default();
        let table = table.ok_or_else(|| self.expected(value, expected))?;
        for (key, value) in entries(table) {
            match key.get_ref().as_ref() {
                "log" if self.string(value)?.contains('\n') => {
                    return Err(self.expected(value, "a part of a single line"));
                }
                "log" => ready.log = Some(self.template(value)?),
                "port" => {
                    let port = integer(value).and_then(|port| u16::try_from(port).ok());
                    let port = port.filter(|port| *port > 0);
                    let expected = || self.expected(value, "a port from 1 to 65535");
                    ready.port = Some(port.ok_or_else(expected)?);
                }
                "after" => ready.after = self.duration(value)?,
                "timeout" => ready.timeout = self.duration(value)?,
                _ => {
                    return Err(self.unknown(key, "`ready`", &["log", "port", "after", "timeout"]));
                }
            }
        }
        match table.get("timeout") {
            Some(timeout) if ready.log.is_none() && ready.port.is_none() => {
                Err(self.error(timeout.span(), "`timeout` has no effect without `log` or `port`"))
            }
            _ => Ok(ready),
        }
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

    fn prepare(&self, value: &Item<'_>) -> Result<Command, Mistake> {
        let command = self.command(value)?;
        if !command.line.is_constant() {
            let problem = "`prepare` runs once for all nodes, so its only placeholder is {here}";
            return Err(self.error(value.span(), problem));
        }
        Ok(command)
    }

    fn command(&self, value: &Item<'_>) -> Result<Command, Mistake> {
        let line = self.template(value)?;
        let example = Scope { nodes: &numbered_nodes(2), index: 0, here: Path::new("/") };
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
        Template::parse(self.string(value)?).map_err(|error| {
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

    fn unknown(&self, key: &Key<'_>, table: &str, known: &[&str]) -> Mistake {
        let name = key.get_ref();
        self.error(key.span(), format!("`{name}` is not a key of {table}. {}", advice(name, known)))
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

/// Why a server can't have a file at this path. The servers of a node share its directory.
fn path_problem(path: &str, earlier: &[Server]) -> Option<String> {
    let is_inside = Path::new(path).components().all(|part| matches!(part, Component::Normal(_)));
    if path.is_empty() || path.ends_with('/') || !is_inside {
        return Some(format!(
            "expected the path of a file in the node's directory, such as \"conf/a.conf\", found \
             {path:?}"
        ));
    }
    let has_file = |server: &&Server| {
        server.first.files.contains_key(path) || server.others.files.contains_key(path)
    };
    let owner = earlier.iter().find(has_file)?;
    Some(format!("server `{}` also has the file {path:?}, in the same directory", owner.name))
}

fn variable_problem(name: &str) -> Option<String> {
    (name.is_empty() || name.contains(['=', '\0']))
        .then(|| format!("{name:?} is not a valid name for an environment variable"))
}
