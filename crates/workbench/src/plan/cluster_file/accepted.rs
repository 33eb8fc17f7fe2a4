//! The failures that the user has declared harmless: the entries of the file beside the cluster
//! file, and the texts of `allow-failure`.

use std::collections::BTreeSet;
use std::fmt;

use glomers_protocol::text::is_unprintable;
use serde::{Deserialize, Serialize};
use toml::Spanned;

use crate::plan::cases::{
    Assertion, CaseResult, CaseVerdict, Cause, Effect, Extent, Reason, Template, data_name,
};
use crate::plan::document::Mistake;
use crate::plan::suite::aliases;
use crate::similarity::signature;

/// In a case and in a `message`, it stands for any text.
const ANY_TEXT: char = '…';

/// One accepted failure. It displays as a table of the file.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields, rename_all = "kebab-case")]
pub struct Accepted {
    #[serde(skip_serializing_if = "Option::is_none")]
    effect: Option<AcceptedEffect>,
    /// A table or a field whose differences are harmless in any operation.
    #[serde(skip_serializing_if = "Option::is_none")]
    data: Option<String>,
    /// The request whose arrival makes the `assertions` fail.
    #[serde(skip_serializing_if = "Option::is_none")]
    request: Option<String>,
    /// Whole messages.
    #[serde(skip_serializing_if = "BTreeSet::is_empty")]
    assertions: BTreeSet<Template>,
    /// In an entry with a cause, they matter only under [`Tracing::Unreliable`].
    #[serde(skip_serializing_if = "Option::is_none")]
    cases: Option<Vec<String>>,
    /// The summary of a message, whatever its cause. `#` stands for an identifier.
    #[serde(skip_serializing_if = "Option::is_none")]
    message: Option<String>,
    /// The exit or the violated assertion of a server.
    #[serde(skip_serializing_if = "Option::is_none")]
    server: Option<Template>,
    /// Whether it also applies where control runs show that the case is wrong.
    even_if_wrong: bool,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
struct AcceptedEffect {
    operation: String,
    extent: Extent,
    #[serde(rename = "acknowledged")]
    is_acknowledged: bool,
    /// The tables and fields that may differ.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    data: BTreeSet<String>,
    /// In the entries of earlier versions, the commits that may be repeated or missing.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    writes: BTreeSet<String>,
}

/// Whether the judge has looked for the cause of a failure.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Tracing {
    Pending,
    Done,
    /// The run has no planned fault, so a failure may have a cause that the judge can't find.
    Unreliable,
}

impl Accepted {
    /// The extension of the file, whose name is otherwise that of its cluster file.
    pub const EXTENSION: &str = "accepted.toml";

    /// The entry for failures with the cause of the first one, each with its template.
    pub(crate) fn of_failures(failures: &[(&CaseResult, &Template)], verdict: CaseVerdict) -> Self {
        let mut entry = Self { even_if_wrong: verdict == CaseVerdict::Wrong, ..Self::default() };
        let mut cases = BTreeSet::new();
        for &(result, template) in failures {
            match (&result.cause, &result.assertion) {
                (Some(Cause::Effect(effect)), _) => entry.add_effect(effect),
                (Some(Cause::Request(name)), _) => entry.request = Some(name.clone()),
                (None, None) => entry.message = Some(signature(&result.message)),
                (None, Some(_)) => {}
            }
            entry.assertions.extend(result.assertion.as_ref().map(|_| template.clone()));
            cases.extend((!result.message.is_empty()).then(|| result.case.clone()));
        }
        Self { cases: (!cases.is_empty()).then(|| Vec::from_iter(cases)), ..entry }
    }

    fn add_effect(&mut self, effect: &Effect) {
        let accepted = self.effect.get_or_insert_with(|| AcceptedEffect {
            operation: effect.operation.clone(),
            extent: effect.extent,
            is_acknowledged: effect.breaks_promise(),
            data: BTreeSet::new(),
            writes: BTreeSet::new(),
        });
        accepted.data.extend(effect.names());
        if effect.differences.is_empty() {
            accepted.writes.extend(effect.wrong_writes().map(str::to_owned));
        }
    }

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

    /// Removes the harmless tables and fields from a failure's cause. Returns whether the failure,
    /// which would otherwise have this verdict, is then accepted.
    pub(crate) fn apply<'a>(
        mut entries: impl Iterator<Item = &'a Self> + Clone,
        result: &mut CaseResult,
        verdict: CaseVerdict,
        tracing: Tracing,
    ) -> bool {
        if let Some(effect) = result.effect().filter(|_| verdict <= CaseVerdict::Review) {
            // The entry of a whole row may be older than those of its fields.
            if entries.clone().any(|entry| entry.covers(result, verdict, tracing)) {
                return true;
            }
            match effect.without(|name| entries.clone().any(|entry| entry.covers_data(name))) {
                Some(rest) => result.cause = Some(Cause::Effect(rest)),
                None if result.message.is_empty() => return true,
                // Harmless data does not explain why an assertion has failed.
                None if result.reason == Reason::Effect => {
                    (result.cause, result.reason) = (None, Reason::Undecided);
                }
                None => result.cause = None,
            }
        }
        entries.any(|entry| entry.covers(result, verdict, tracing))
    }

    pub(crate) fn of_server(message: Template) -> Self {
        Self { server: Some(message), ..Self::default() }
    }

    /// Any failure with this text in its message.
    pub(super) fn containing(text: &str) -> Self {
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

    fn problem(&self) -> Option<&'static str> {
        let Self { effect, data, request, assertions, cases, message, server, .. } = self;
        let has_cause = effect.is_some() || request.is_some();
        let is_assertion = !(has_cause || assertions.is_empty());
        let kinds = [
            effect.is_some(),
            data.is_some(),
            request.is_some(),
            is_assertion,
            message.is_some(),
            server.is_some(),
        ];
        if kinds.into_iter().filter(|is_present| *is_present).count() != 1 {
            Some(
                "expected exactly one of `effect`, `data`, `request`, `assertions`, `message` or \
                 `server`",
            )
        } else if request.is_some() && assertions.is_empty() {
            Some("missing field `assertions`")
        } else {
            let needs_cases = is_assertion || message.is_some();
            (needs_cases && cases.is_none()).then_some("missing field `cases`")
        }
    }

    /// Whether it excuses a failure that would otherwise have this verdict.
    pub(crate) fn covers(
        &self,
        result: &CaseResult,
        verdict: CaseVerdict,
        tracing: Tracing,
    ) -> bool {
        if !(verdict == CaseVerdict::Review || verdict == CaseVerdict::Wrong && self.even_if_wrong)
        {
            return false;
        }
        if let Some(pattern) = &self.message {
            let message = &result.message;
            return !message.is_empty()
                && self.has_case(result)
                && (matches(pattern, message) || matches(pattern, &signature(message)));
        }
        match (&result.cause, tracing) {
            (_, Tracing::Pending) => false,
            (Some(Cause::Effect(effect)), _) => self.effect.iter().any(|it| it.covers(effect)),
            (Some(Cause::Request(name)), _) => {
                self.request.as_ref() == Some(name) && self.has_assertion(result)
            }
            (None, Tracing::Done) if self.effect.is_some() || self.request.is_some() => false,
            (None, _) => self.has_case(result) && self.has_assertion(result),
        }
    }

    pub(crate) fn covers_server(&self, message: &Template) -> bool {
        self.server.as_ref().is_some_and(|server| server.matches(message))
    }

    fn has_case(&self, result: &CaseResult) -> bool {
        let mut patterns = self.cases.iter().flatten();
        patterns.any(|pattern| aliases(&result.case).any(|name| matches(pattern, &name)))
    }

    fn has_assertion(&self, result: &CaseResult) -> bool {
        let message = result.assertion.as_ref().map(Assertion::literal);
        message.is_some_and(|message| self.assertions.iter().any(|it| it.matches(&message)))
    }

    /// A line by which the user can find it in the file.
    pub(crate) fn title(&self) -> &str {
        let operation = self.effect.as_ref().map(|effect| effect.operation.as_str());
        let operation = operation.or(self.data.as_deref());
        let template = self.server.as_ref().or(self.assertions.first()).map(Template::as_str);
        let text = operation.or(template).or(self.message.as_deref()).unwrap_or_default();
        text.lines().next().unwrap_or_default()
    }
}

impl AcceptedEffect {
    fn covers(&self, effect: &Effect) -> bool {
        let is_same_outcome = (&self.operation, self.extent, self.is_acknowledged)
            == (&effect.operation, effect.extent, effect.breaks_promise());
        if !self.data.is_empty() {
            let is_listed = |name: &str| self.data.iter().any(|it| data_name::matches(name, it));
            return is_same_outcome
                && !effect.differences.is_empty()
                && effect.names().all(|name| is_listed(&name));
        }

        // Earlier versions saw only commits, and named the effect of a worker or a library after
        // its write.
        let is_of_write = !self.is_acknowledged
            && (self.extent == Extent::Twice) == (effect.extent == Extent::Twice)
            && effect
                .wrong_writes()
                .any(|name| name.starts_with(self.operation.trim_end_matches('*')));
        (is_same_outcome || is_of_write && !effect.differences.is_empty())
            && effect.wrong_writes().next().is_some()
            && effect.wrong_writes().all(|name| self.has_write(name))
    }

    /// Earlier versions named a commit after its last statement, which may be any write of its
    /// transaction, or else a query or the release of a savepoint.
    fn has_write(&self, name: &str) -> bool {
        let Some((commit, writes)) = name.split_once(" after ") else {
            return self.writes.contains(name);
        };
        let mut known =
            self.writes.iter().filter_map(|it| it.strip_prefix(commit)?.strip_prefix(" after "));
        known.any(|last| {
            let is_write =
                !["SELECT", "RELEASE"].iter().any(|it| last.to_uppercase().starts_with(it));
            last == writes || !is_write || writes.split("; ").any(|write| write == last)
        })
    }
}

fn matches(pattern: &str, text: &str) -> bool {
    let mut parts = pattern.split(ANY_TEXT);
    let (first, last) = (parts.next().unwrap_or_default(), parts.next_back());
    let Some(last) = last else { return pattern == text };
    let middle = text.strip_prefix(first).and_then(|rest| rest.strip_suffix(last));
    middle.and_then(|it| parts.try_fold(it, |rest, part| Some(rest.split_once(part)?.1))).is_some()
}

impl fmt::Display for Accepted {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { effect, data, request, assertions, cases, message, server, even_if_wrong } =
            self;
        let names =
            |all: &BTreeSet<String>| all.first().map(|_| array(all.iter().map(|it| quoted(it))));
        let effect = effect.as_ref();
        let keys = [
            ("effect.operation", effect.map(|it| quoted(&it.operation))),
            ("effect.extent", effect.map(|it| serde_json::json!(it.extent).to_string())),
            ("effect.acknowledged", effect.map(|it| it.is_acknowledged.to_string())),
            ("effect.data", effect.and_then(|it| names(&it.data))),
            ("effect.writes", effect.and_then(|it| names(&it.writes))),
            ("data", data.as_deref().map(quoted)),
            ("request", request.as_deref().map(quoted)),
            ("assertions", assertions.first().map(|_| array(assertions.iter().map(block)))),
            ("message", message.as_deref().map(quoted)),
            ("server", server.as_ref().map(block)),
            ("cases", cases.as_ref().map(|cases| array(cases.iter().map(|case| quoted(case))))),
            ("even-if-wrong", even_if_wrong.then(|| true.to_string())),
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

#[cfg(test)]
mod tests;
