//! A row as text and as a value of the results.

use std::fmt::Write as _;
use std::iter;

use glomers_check::Value;
use glomers_data::{Difference, Effect, Extent, Write, WriteOutcome};
use glomers_protocol::text::{count, escape, list};
use glomers_run::test_host::Assertion;
use glomers_text::{bounded, joined};
use glomers_verdict::cases::{CaseVerdict, Cause, Reason};
use glomers_wire::commit_name::label;
use glomers_workloads::test_program::case_name;

use super::CaseRow;

/// The page and the results have whole messages.
const MAX_LINES: usize = 12;
const MAX_LINE_BYTES: usize = 400;
/// The same for a line that only accompanies a diff, or introduces another message.
const CONTEXT_CHARS: usize = 136;

/// The lines between the exceptions of a chain.
const CHAINED: [&str; 2] =
    ["During handling of the above exception", "The above exception was the"];

impl CaseRow {
    /// Its effect, or else its message, in one line of any length.
    pub fn headline(&self) -> String {
        self.effect().map_or_else(|| joined(self.message.split_whitespace(), " "), Effect::headline)
    }

    /// Its verdict in one word.
    pub fn result(&self) -> &'static str {
        if self.verdict == CaseVerdict::Wrong { "bug" } else { self.verdict.name() }
    }

    /// Its cause in one short line. Text from programs is escaped.
    pub fn title(&self) -> String {
        self.title_within(CONTEXT_CHARS)
    }

    /// Its [title](Self::title) in at most this many characters.
    pub fn title_within(&self, limit_chars: usize) -> String {
        let (None, Some(template)) = (self.effect(), &self.template) else {
            // One operation may have several rows.
            let first = self.effect().and_then(|effect| effect.differences.first());
            let difference = first.map(|it| format!(": {it}")).unwrap_or_default();
            return without_end(&escape(&(self.headline() + &difference)), limit_chars);
        };

        let message = joined(template.as_str().lines().map(escape), " ");
        let with_case = format!("{message} (in {})", escape(&list(&self.cases, 1)));
        if with_case.chars().count() <= limit_chars {
            with_case
        } else {
            without_end(&message, limit_chars)
        }
    }

    /// The differences in the data, and then the writes behind them. Each line has a label.
    pub fn writes(&self) -> Vec<(&'static str, String)> {
        let mut data = Vec::new();
        if let Some(effect) = self.effect() {
            let differences = ends(effect.differences.iter().map(ToString::to_string).collect());
            data.extend(iter::once("data").chain(iter::repeat("")).zip(differences));
            if effect.extent == Extent::Part && !effect.remains.is_empty() {
                let names = effect.remains.iter().map(|name| format!("`{name}`"));
                data.push(("written", list(names, MAX_LINES)));
            }
        }

        let mut writes = self.effect().map(Effect::proven_writes).unwrap_or_default();
        // A repeated write was obviously committed too.
        let all = writes.clone();
        let is_repeated = |name: &str| all.contains(&Write::new(name, WriteOutcome::Repeated));
        writes.retain(|it| it.outcome != WriteOutcome::Committed || !is_repeated(&it.name));
        let writes = writes.chunk_by(Write::eq).map(|equal| {
            let outcome = equal[0].outcome.name();
            let name = label(&equal[0].name);
            match equal.len() {
                1 => (outcome, name),
                times => (outcome, format!("{name} ({times} times)")),
            }
        });
        let others = self.other_writes.first().map(|_| {
            let names = list(self.other_writes.iter().map(|name| label(name)), MAX_LINES);
            ("also", format!("missing or repeated after other faults: {names}"))
        });
        data.into_iter().chain(writes).chain(others).collect()
    }

    /// The first line of its paragraph. Text from programs is escaped.
    pub fn heading(&self, number: usize) -> String {
        let result = if self.verdict == CaseVerdict::Wrong { "is a bug" } else { "needs review" };
        let effect = self.effect().map(|effect| format!(" {}", escape(&effect.headline())));
        format!("Finding {number} ({}) {result}:{}", self.name, effect.unwrap_or_default())
    }

    /// The lines below its heading. Each has a label, which is empty if it continues the last one.
    pub fn facts(&self) -> Vec<(&'static str, String)> {
        let has_cases = self.cases.iter().any(|case| case != case_name::WHOLE);
        let case = Vec::from_iter(has_cases.then(|| ("case", list(&self.cases, 2))));
        let fault = vec![("fault", self.fault.clone())];
        let others = vec![("also in", list(&self.other_operations, MAX_LINES))];
        let error = match &self.cause {
            Some(Cause::Error(error)) => vec![("error", error.clone())],
            _ => Vec::new(),
        };
        let why = Vec::from_iter(self.why().map(|reason| ("why", reason.to_owned())));
        let mut lines = match self.effect() {
            Some(_) => [self.writes(), fault, others, case, self.message_lines(), why].concat(),
            None => [error, case, self.message_lines(), fault, why].concat(),
        };
        lines.retain(|(_, line)| !line.is_empty());
        lines
    }

    /// Its reason, unless the difference in the data says it all.
    pub fn why(&self) -> Option<&str> {
        let is_plain = self.reason == Reason::Effect.sentence();
        let is_proven = self.has_effect() && self.verdict == CaseVerdict::Wrong;
        (!is_plain && !is_proven).then_some(&self.reason)
    }

    /// Its heading, and its facts and its hint as indented lines. Text from programs is escaped.
    pub fn paragraph(&self, number: usize) -> String {
        let mut lines = self.facts();
        lines.extend(self.hint.clone().map(|hint| ("hint", hint)));
        let width = lines.iter().map(|(label, _)| label.len()).max().unwrap_or(0);
        let mut text = self.heading(number) + "\n";
        for (label, line) in lines {
            let _ = writeln!(text, "  {label:width$}  {}", escape(&line));
        }
        text
    }

    fn message_lines(&self) -> Vec<(&'static str, String)> {
        // The check often fails with the same words, after those on its exit.
        let own = Assertion::headline(&self.message);
        let others = self.other_messages.iter().map(|message| Assertion::headline(message));
        let others = others.filter(|line| own.is_empty() || !line.ends_with(&format!(": {own}")));
        let others = others.map(|line| without_middle(&line, CONTEXT_CHARS)).collect();
        let labeled = |label, lines| iter::once(label).chain(iter::repeat("")).zip(lines);
        labeled("message", excerpt(&self.message)).chain(labeled("also", ends(others))).collect()
    }

    /// Its map in the results.
    pub fn to_value(&self) -> Value {
        let strings = |texts: &[String]| Value::Vector(texts.iter().map(Value::string).collect());
        let cause = self.cause.as_ref().map(|cause| match cause {
            Cause::Request(name) => ("request", Value::string(name)),
            Cause::Error(error) => ("error", Value::string(error)),
            Cause::Effect(effect) => (
                "effect",
                effect_value(
                    effect,
                    [&self.other_writes, &self.other_operations].map(|it| strings(it)),
                ),
            ),
        });
        let entries = [
            ("name", Value::string(&self.name)),
            ("fate", self.verdict.name().into()),
            ("cases", strings(&self.cases)),
            ("message", Value::string(&self.message)),
            ("other-messages", strings(&self.other_messages)),
            ("fault", Value::string(&self.fault)),
            ("reason", Value::string(&self.reason)),
            ("hint", self.hint.as_ref().map_or(Value::Nil, Value::string)),
            ("seeds", Value::Vector(self.seeds.iter().map(|&seed| seed.into()).collect())),
            ("run", self.run.as_ref().map_or(Value::Nil, Value::string)),
        ];
        Value::record(entries.into_iter().chain(cause))
    }
}

fn effect_value(effect: &Effect, [other_writes, other_operations]: [Value; 2]) -> Value {
    let write = |it: &Write| Value::record([("name", &*it.name), ("outcome", it.outcome.name())]);
    let difference = |it: &Difference| {
        Value::record([
            ("table", Value::string(&it.table)),
            ("field", it.field.as_ref().map_or(Value::Nil, Value::string)),
            ("text", Value::string(it.to_string())),
        ])
    };
    Value::record([
        ("headline", Value::string(effect.headline())),
        ("operation", Value::string(&effect.operation)),
        ("extent", serde_json::json!(effect.extent).as_str().map_or(Value::Nil, Value::from)),
        ("acknowledged?", effect.breaks_promise().into()),
        ("differences", Value::Vector(effect.differences.iter().map(difference).collect())),
        ("writes", Value::Vector(effect.writes.iter().map(write).collect())),
        ("other-writes", other_writes),
        ("other-operations", other_operations),
    ])
}

/// The lines of a message that show what differs. Of a long diff, those are its changes.
fn excerpt(message: &str) -> Vec<String> {
    let lines = message.lines().map(|line| joined(line.split_whitespace(), " "));
    let mut lines = Vec::from_iter(lines.filter(|line| !line.is_empty()));
    // Python prints the exceptions that were handled before the one that has failed the case.
    if let Some(last) = lines.iter().rposition(|line| CHAINED.iter().any(|it| line.starts_with(it)))
    {
        lines.drain(..=last);
    }
    // Go's runner has the position of an assertion on a line of its own.
    if lines.len() > 1 && lines[0].ends_with(':') && !lines[0].contains(' ') {
        let position = lines.remove(0);
        lines[0] = format!("{position} {}", lines[0]);
    }

    let is_change = |line: &String| line.starts_with(['-', '+']);
    let is_long = lines.len() > MAX_LINES || lines.iter().any(|it| it.len() > MAX_LINE_BYTES);
    if is_long && lines[1..].iter().any(is_change) {
        lines[0] = without_middle(&lines[0], CONTEXT_CHARS);
        lines[1..].iter_mut().filter(|line| !is_change(line)).for_each(|line| *line = "…".into());
        lines.dedup_by(|line, previous| line == "…" && previous == "…");
    }
    ends(lines).into_iter().map(|line| bounded(line, MAX_LINE_BYTES)).collect()
}

/// The first and the last lines.
fn ends(mut lines: Vec<String>) -> Vec<String> {
    if lines.len() > MAX_LINES + 1 {
        let omitted = MAX_LINES / 2..lines.len() - MAX_LINES / 2;
        let note = format!("… {}", count(omitted.len() as u64, "more line"));
        lines.splice(omitted, [note]);
    }
    lines
}

/// A title of at most this length.
fn without_end(title: &str, limit_chars: usize) -> String {
    if title.chars().count() <= limit_chars {
        return title.to_owned();
    }
    title.chars().take(limit_chars - 1).chain(['…']).collect()
}

/// A line of at most this length. Its end often has the result.
fn without_middle(line: &str, limit_chars: usize) -> String {
    let mut characters = Vec::from_iter(line.chars());
    if characters.len() > limit_chars {
        let end = characters.len() - (limit_chars - 1) / 2;
        characters.splice(limit_chars / 2..end, ['…']);
    }
    String::from_iter(characters)
}
