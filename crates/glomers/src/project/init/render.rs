//! The text of a draft. Every credential in it is replaced by a stand-in of the same length, so
//! the tests and their servers still agree.

use std::fmt::{self, Display, Formatter};

use glomers_protocol::text::escape;
use glomers_workbench::internal::{Variables, escape_placeholders, split_reference};
use glomers_world::internal::Secrets;

use super::draft::Draft;
use super::hosts::Host;
use super::migrations::Migration;
use crate::text::wrap;

/// It is valid in hex, in base64 and in a URL.
const STAND_IN: u8 = b'a';
const MAX_COLUMNS: usize = 100;

struct Writer<'a, 'f> {
    output: &'a mut Formatter<'f>,
    secrets: Secrets,
}

impl Display for Draft {
    fn fmt(&self, output: &mut Formatter<'_>) -> fmt::Result {
        let mut writer = Writer { output, secrets: self.secrets() };
        writer.comment(&format!("From {}.", self.source))?;
        writer.comment("For the keys, run `glomers doc cluster-file`.")?;
        writeln!(writer.output, "version = 4")?;

        for (index, host) in self.hosts.iter().enumerate() {
            let schema = match &self.migration {
                Some((Migration::Scripts(pattern), owner)) if *owner == index => Some(pattern),
                _ => None,
            };
            writer.host(host, schema)?;
        }
        writer.test(self)?;

        for (index, omission) in self.all_omissions().iter().enumerate() {
            if index == 0 {
                writeln!(writer.output)?;
            }
            writer.comment(&format!("Omitted {omission}."))?;
        }
        Ok(())
    }
}

impl Draft {
    /// Its omissions, including the credentials.
    pub(crate) fn all_omissions(&self) -> Vec<String> {
        let secrets = self.secrets();
        let mut omissions = self.omissions.clone();
        for (name, value) in self.settings() {
            let omission = format!("the credential in {name}: it has a stand-in");
            if masked(value, &secrets) != value && !omissions.contains(&omission) {
                omissions.push(omission);
            }
        }
        omissions.iter().map(|omission| masked(omission, &secrets)).collect()
    }

    /// Each variable, and each argument with the word before it.
    fn settings(&self) -> impl Iterator<Item = (&str, &str)> {
        let hosts = self.hosts.iter().map(|host| (&host.variables, &host.arguments));
        hosts.chain([(&self.variables, &self.arguments)]).flat_map(|(variables, arguments)| {
            let pairs = arguments.iter().zip(arguments.iter().skip(1));
            let named =
                variables.iter().chain(pairs).map(|(name, it)| (name.as_str(), it.as_str()));
            named.chain(arguments.iter().filter_map(|argument| argument.split_once('=')))
        })
    }

    fn secrets(&self) -> Secrets {
        let mut secrets = Secrets::default();
        for (name, mut value) in self.settings() {
            let mut literal = String::new();
            while let Some((before, _, after)) = split_reference(value) {
                literal += before;
                value = after;
            }
            secrets.add_variable(name, &(literal + value));
        }
        if let Some((Migration::Command(line), _)) = &self.migration {
            line.split([' ', '\'', '"']).for_each(|word| secrets.add_variable("", word));
        }
        secrets
    }
}

impl Writer<'_, '_> {
    fn host(&mut self, host: &Host, schema: Option<&String>) -> fmt::Result {
        writeln!(self.output, "\n[host.{}]", host.name)?;
        self.key("builtin", &host.builtin)?;
        self.list("args", &host.arguments)?;
        self.list("init", &Vec::from_iter(host.init.iter().chain(schema).cloned()))?;
        if host.ports != [(host.server.port, host.server.port)] {
            let ports = host.ports.iter().map(|(port, target)| format!("{port}:{target}"));
            self.list("ports", &Vec::from_iter(ports))?;
        }
        self.environment(&host.env_files, &host.variables)
    }

    fn test(&mut self, draft: &Draft) -> fmt::Result {
        writeln!(self.output, "\n[test]")?;
        self.key("runner", &draft.runner)?;
        if draft.directory != "." {
            self.key("directory", &draft.directory)?;
        }
        self.list("tests", &draft.tests)?;
        self.list("args", &draft.arguments)?;
        if let Some((Migration::Command(line), _)) = &draft.migration {
            self.key("migrate", line)?;
        }
        if !draft.repeats {
            writeln!(
                self.output,
                "repeat = false # A second execution fails on the first one's data."
            )?;
        }
        self.environment(&draft.env_files, &draft.variables)
    }

    fn environment(&mut self, files: &[String], variables: &Variables) -> fmt::Result {
        match files {
            [file] => self.key("env-file", file)?,
            _ => self.list("env-file", files)?,
        }
        for (name, value) in variables {
            if *value == format!("${{{name}}}") {
                continue;
            }
            let is_bare = name.chars().all(|it| it.is_ascii_alphanumeric() || "_-".contains(it));
            self.key(&format!("env.{}", if is_bare { name.clone() } else { quoted(name) }), value)?;
        }
        Ok(())
    }

    fn key(&mut self, key: &str, value: &str) -> fmt::Result {
        writeln!(self.output, "{key} = {}", self.value(value))
    }

    /// Writes nothing if it is empty.
    fn list(&mut self, key: &str, values: &[String]) -> fmt::Result {
        let values = Vec::from_iter(values.iter().map(|value| self.value(value)));
        let line = format!("{key} = [{}]", values.join(", "));
        match line.len() {
            _ if values.is_empty() => Ok(()),
            ..=MAX_COLUMNS => writeln!(self.output, "{line}"),
            _ => writeln!(self.output, "{key} = [\n    {},\n]", values.join(",\n    ")),
        }
    }

    fn comment(&mut self, text: &str) -> fmt::Result {
        let text = escape(&text.replace(['\n', '\r'], " ")).into_owned();
        writeln!(self.output, "{}", wrap::reflow(&text, "# ", "# ", MAX_COLUMNS).trim_end())
    }

    fn value(&self, text: &str) -> String {
        quoted(&escape_placeholders(&masked(text, &self.secrets)))
    }
}

fn masked(text: &str, secrets: &Secrets) -> String {
    let mut bytes = Vec::from(text);
    secrets.mask_with(STAND_IN, &mut bytes);
    String::from_utf8_lossy(&bytes).into_owned()
}

fn quoted(text: &str) -> String {
    toml::Value::from(text).to_string()
}
