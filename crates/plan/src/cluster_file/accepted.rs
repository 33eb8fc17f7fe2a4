//! The failures that the user has declared harmless: the entries of the file beside the cluster
//! file, and the texts of `allow-failure`.

use std::collections::BTreeSet;
use std::fmt;

use glomers_data::{Extent, data_name};
use glomers_protocol::text::is_unprintable;
use glomers_text::Template;
use serde::{Deserialize, Serialize};
use toml::Spanned;

use crate::document::Mistake;

/// In a case and in a `message`, it stands for any text.
pub const ANY_TEXT: char = '…';

/// One accepted failure. It displays as a table of the file.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields, rename_all = "kebab-case")]
pub struct Accepted {
    #[serde(skip_serializing_if = "Option::is_none")]
    pub effect: Option<AcceptedEffect>,
    /// A table or a field whose differences are harmless in any operation.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub data: Option<String>,
    /// The request whose arrival makes the `assertions` fail.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub request: Option<String>,
    /// The error with which a call fails after a lost request.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub error: Option<String>,
    /// Whole messages.
    #[serde(skip_serializing_if = "BTreeSet::is_empty")]
    pub assertions: BTreeSet<Template>,
    /// In an entry with a cause, they matter only in a run without a planned fault.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub cases: Option<Vec<String>>,
    /// The summary of a message, whatever its cause. `#` stands for an identifier.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub message: Option<String>,
    /// The exit or the violated assertion of a server.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub server: Option<Template>,
    /// Whether it also applies where control runs show that the case is wrong.
    pub even_if_wrong: bool,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct AcceptedEffect {
    pub operation: String,
    pub extent: Extent,
    #[serde(rename = "acknowledged")]
    pub is_acknowledged: bool,
    /// The tables and fields that may differ.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub data: BTreeSet<String>,
    /// A fault at one of these requests may have the same effect in any operation.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub requests: BTreeSet<String>,
    /// In the entries of earlier versions, the commits that may be repeated or missing.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub writes: BTreeSet<String>,
}

impl Accepted {
    /// The extension of the file, whose name is otherwise that of its cluster file.
    pub const EXTENSION: &str = "accepted.toml";

    /// The entry for a table, or for a field such as `jobs.attempts`.
    pub fn of_data(name: &str) -> Self {
        Self { data: Some(name.to_owned()), ..Self::default() }
    }

    /// Whether it declares a table or a field harmless, by its name or that of a parent: `queue`
    /// covers both `queue.size` and `queue:failed`.
    pub fn covers_data(&self, name: &str) -> bool {
        let rest = self.data.as_deref().and_then(|own| data_name::strip_prefix(name, own));
        rest.is_some_and(|rest| rest.is_empty() || rest.starts_with(['.', ':']))
    }

    pub fn of_server(message: Template) -> Self {
        Self { server: Some(message), ..Self::default() }
    }

    /// Any failure with this text in its message.
    pub fn containing(text: &str) -> Self {
        Self {
            cases: Some(vec![ANY_TEXT.into()]),
            message: Some(format!("{ANY_TEXT}{text}{ANY_TEXT}")),
            even_if_wrong: true,
            ..Self::default()
        }
    }

    /// Reads the file.
    ///
    /// # Errors
    /// Its first mistake.
    pub fn parse(text: &str) -> Result<Vec<Self>, Mistake> {
        #[derive(Deserialize)]
        #[serde(deny_unknown_fields)]
        struct File {
            #[serde(default)]
            failure: Vec<Spanned<Accepted>>,
        }
        let file = toml::from_str::<File>(text)
            .map_err(|it| Mistake::new(text, it.span().unwrap_or_default(), it.message()))?;
        let check = |entry: Spanned<Self>| match entry.get_ref().problem() {
            Some(problem) => Err(Mistake::new(text, entry.span(), problem)),
            None => Ok(entry.into_inner()),
        };
        file.failure.into_iter().map(check).collect()
    }

    /// Whether it is about what the judge has traced a failure to.
    pub fn has_cause(&self) -> bool {
        self.effect.is_some() || self.request.is_some() || self.error.is_some()
    }

    fn problem(&self) -> Option<&'static str> {
        let Self { effect, data, request, error, assertions, cases, message, server, .. } = self;
        let is_assertion = !(self.has_cause() || assertions.is_empty());
        let kinds = [
            effect.is_some(),
            data.is_some(),
            request.is_some(),
            error.is_some(),
            is_assertion,
            message.is_some(),
            server.is_some(),
        ];
        if kinds.into_iter().filter(|is_present| *is_present).count() != 1 {
            Some(
                "expected exactly one of `effect`, `data`, `request`, `error`, `assertions`, \
                 `message` or `server`",
            )
        } else if request.is_some() && assertions.is_empty() {
            Some("missing field `assertions`")
        } else {
            let needs_cases = is_assertion || message.is_some();
            (needs_cases && cases.is_none()).then_some("missing field `cases`")
        }
    }

    pub fn covers_server(&self, message: &Template) -> bool {
        self.server.as_ref().is_some_and(|server| server.matches(message))
    }

    /// A line by which the user can find it in the file.
    pub fn title(&self) -> &str {
        let operation = self.effect.as_ref().map(|effect| effect.operation.as_str());
        let operation = operation.or(self.data.as_deref()).or(self.error.as_deref());
        let template = self.server.as_ref().or(self.assertions.first()).map(Template::as_str);
        let text = operation.or(template).or(self.message.as_deref()).unwrap_or_default();
        text.lines().next().unwrap_or_default()
    }
}

impl fmt::Display for Accepted {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { effect, data, request, error, assertions, cases, message, server, .. } = self;
        let names =
            |all: &BTreeSet<String>| all.first().map(|_| array(all.iter().map(|it| quoted(it))));
        let effect = effect.as_ref();
        let keys = [
            ("effect.operation", effect.map(|it| quoted(&it.operation))),
            ("effect.extent", effect.map(|it| serde_json::json!(it.extent).to_string())),
            ("effect.acknowledged", effect.map(|it| it.is_acknowledged.to_string())),
            ("effect.data", effect.and_then(|it| names(&it.data))),
            ("effect.requests", effect.and_then(|it| names(&it.requests))),
            ("effect.writes", effect.and_then(|it| names(&it.writes))),
            ("data", data.as_deref().map(quoted)),
            ("request", request.as_deref().map(quoted)),
            ("error", error.as_deref().map(quoted)),
            ("assertions", assertions.first().map(|_| array(assertions.iter().map(block)))),
            ("message", message.as_deref().map(quoted)),
            ("server", server.as_ref().map(block)),
            ("cases", cases.as_ref().map(|cases| array(cases.iter().map(|case| quoted(case))))),
            ("even-if-wrong", self.even_if_wrong.then(|| true.to_string())),
        ];
        writeln!(formatter, "[[failure]]")?;
        let mut present = keys.into_iter().filter_map(|(key, value)| Some((key, value?)));
        present.try_for_each(|(key, value)| writeln!(formatter, "{key} = {value}"))
    }
}

/// A string of TOML that is safe to print.
fn quoted(text: &str) -> String {
    let escaped = text.chars().map(|character| match character {
        '"' | '\\' => format!("\\{character}"),
        _ if is_unprintable(character) => format!("\\U{:08x}", u32::from(character)),
        _ => character.to_string(),
    });
    format!("\"{}\"", String::from_iter(escaped))
}

/// Like [`quoted`], but keeps the lines if TOML can.
fn block(template: &Template) -> String {
    let text = template.as_str();
    let is_plain = !text.contains("'''") && !text.lines().any(|it| it.contains(is_unprintable));
    match is_plain && text.contains('\n') {
        true => format!("'''\n{text}\n'''").replace('\n', "\n    "),
        false => quoted(text),
    }
}

fn array(items: impl Iterator<Item = String>) -> String {
    match &Vec::from_iter(items)[..] {
        [] => "[]".to_owned(),
        [item] if !item.contains('\n') => format!("[{item}]"),
        items => format!("[\n    {},\n]", items.join(",\n    ")),
    }
}
