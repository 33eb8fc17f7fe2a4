//! Reads the keys `vary` and `rolling`.

use toml::de::{DeTable, DeValue};

use super::{Reader, integer};
use crate::cluster_file::definition::{Definition, Settings};
use crate::cluster_file::template::{escape_placeholders, placeholder_name_problem};
use crate::cluster_file::varied::{Rolling, VariedSetting};
use crate::document::{Item, Key, Mistake, entries};

impl Reader<'_> {
    /// Declares the settings of all servers, since any text of the file may have their
    /// placeholders. `tables` are those of the roles, or else of the servers.
    pub(super) fn declare_varied(&mut self, tables: &DeTable<'_>) -> Result<(), Mistake> {
        for (index, (_, value)) in entries(tables).into_iter().enumerate() {
            // The readers of roles and servers report a value that is not a table.
            let Some(table) = value.get_ref().as_table() else { continue };
            let role = if self.has_roles { index } else { 0 };
            let further = table.get("server").and_then(|value| value.get_ref().as_table());
            let further = further.into_iter().flat_map(entries);
            let further = further.filter_map(|(_, value)| value.get_ref().as_table());
            for server in [table].into_iter().chain(further) {
                self.declare_settings(server, role)?;
            }
        }
        Ok(())
    }

    fn declare_settings(&mut self, server: &DeTable<'_>, role: usize) -> Result<(), Mistake> {
        let first = self.varied.len();
        for (key, list) in self.by_name(server, "vary", "[20, 100000]")? {
            let name = key.get_ref().to_string();
            if let Some(problem) = placeholder_name_problem(&name) {
                return Err(self.error(key.span(), problem));
            }
            if self.varied.iter().any(|earlier| earlier.name == name) {
                let problem = format!("an earlier server also has the key `vary.{name}`");
                return Err(self.error(key.span(), problem));
            }
            let values = self.values(list)?;
            self.varied.push(VariedSetting { name, values, role, rolling: None, span: key.span() });
        }

        for (key, value) in self.by_name(server, "rolling", "\"upgrade\"")? {
            let is_named = |setting: &VariedSetting| setting.name == key.get_ref().as_ref();
            let Some(offset) = self.varied[first..].iter().position(is_named) else {
                let problem = format!("`rolling.{key}` needs the key `vary.{key}` in this table");
                return Err(self.error(key.span(), problem));
            };
            let rolling = self.rolling(key, value, &self.varied[first + offset])?;
            self.varied[first + offset].rolling = Some(rolling);
        }
        Ok(())
    }

    /// The keys `KEY.NAME` of a table.
    fn by_name<'a>(
        &self,
        table: &'a DeTable<'a>,
        key: &str,
        example: &str,
    ) -> Result<Vec<(&'a Key<'a>, &'a Item<'a>)>, Mistake> {
        let Some(value) = table.get(key) else { return Ok(Vec::new()) };
        let expected = || self.expected(value, &format!("a name, as in {key}.size = {example}"));
        Ok(entries(value.get_ref().as_table().ok_or_else(expected)?))
    }

    fn values(&self, list: &Item<'_>) -> Result<Vec<String>, Mistake> {
        let items = list.get_ref().as_array().filter(|items| !items.is_empty());
        let expected = || self.expected(list, "a list of values that ends with the default");
        let mut values = Vec::new();
        for item in items.ok_or_else(expected)? {
            let value = match item.get_ref() {
                DeValue::String(text) => Some(text.to_string()),
                DeValue::Boolean(flag) => Some(flag.to_string()),
                DeValue::Float(number) => Some(number.as_str().to_owned()),
                _ => integer(item).map(|number| number.to_string()),
            };
            let value =
                value.ok_or_else(|| self.expected(item, "a string, a number, true or false"))?;
            if value.contains(char::is_control) {
                return Err(self.expected(item, "a value without control characters"));
            }
            if escape_placeholders(&value) != value {
                return Err(self.expected(item, "a value without placeholders"));
            }
            if values.contains(&value) {
                return Err(self.error(item.span(), format!("the list already has `{value}`")));
            }
            values.push(value);
        }
        Ok(values)
    }

    fn rolling(
        &self,
        key: &Key<'_>,
        value: &Item<'_>,
        setting: &VariedSetting,
    ) -> Result<Rolling, Mistake> {
        let named = Rolling::NAMES.into_iter().find(|it| Some(it.0) == value.get_ref().as_str());
        let Some((_, rolling)) = named else {
            return Err(self.expected(value, "\"upgrade\", \"rollback\" or \"downgrade\""));
        };
        if setting.values.len() < 2 {
            let problem = format!("`rolling.{key}` needs a second value in `vary.{key}`");
            return Err(self.error(key.span(), problem));
        }
        let ends_word = |next: char| next.is_whitespace() || ",;#".contains(next);
        if setting.values.iter().any(|value| value.contains(ends_word)) {
            let problem = format!(
                "a rolling value is one word of a fault script, so `vary.{key}` can't have a \
                 space, `,`, `;` or `#`"
            );
            return Err(self.error(key.span(), problem));
        }
        Ok(rolling)
    }

    /// Refuses a setting that would not have the effect that it promises.
    pub(super) fn check_varied(&self, definition: &Definition) -> Result<(), Mistake> {
        for VariedSetting { name, role, rolling, span, .. } in &definition.varied {
            let role = &definition.roles[*role];
            let settings = role.servers.iter().flat_map(|server| [&server.first, &server.others]);
            let is_in_file =
                settings.clone().flat_map(|it| it.files.values()).any(|it| it.uses(name));
            let is_in_start = settings.flat_map(Settings::of_start).any(|it| it.uses(name));

            let problem = if definition.clients().is_none() {
                "`vary` needs a table [client], because a sweep compares the runs of a [test] \
                 with each other"
                    .to_owned()
            } else if !is_in_file && !is_in_start {
                format!(
                    "`vary.{name}` has no effect. Write {{{name}}} in `run`, `env` or `files` of \
                     this server."
                )
            } else if rolling.is_some() && is_in_file {
                format!(
                    "`files` are written only once, so they can't have the rolling value \
                     {{{name}}}. Move it to `run` or `env`."
                )
            } else if rolling.is_some() && !role.faults.allow("kill") {
                format!("`rolling.{name}` restarts hosts, so their key `faults` must allow `kill`")
            } else {
                continue;
            };
            return Err(self.error(span.clone(), problem));
        }
        Ok(())
    }
}
