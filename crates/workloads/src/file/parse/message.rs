//! The messages of an operation: the request, and the replies with their meanings.

use std::collections::BTreeMap;
use std::ops::Range;

use glomers_check::{OperationKind, Value};
use glomers_plan::document::{Item, Key, advice, entries};
use glomers_protocol::{Body, RpcError};
use toml::de::{DeTable, DeValue};

use super::super::functions::{Function, Output};
use super::super::keep;
use super::super::pattern::{self, ANY, Entries, Pattern};
use super::Reader;
use crate::schema::{Reply, Shape};

/// The variable for the result in a reply.
const VALUE: &str = "value";

/// The replies to a request, in the order in which they are tried.
#[derive(Default)]
pub(super) struct Answers(Vec<Answer>);

/// A reply, and what it means.
struct Answer {
    outcome: OperationKind,
    kind: AnswerKind,
    span: Range<usize>,
}

#[derive(PartialEq)]
enum AnswerKind {
    Message(&'static str, Entries),
    Error(u64),
}

impl Answer {
    fn has_value(&self) -> bool {
        matches!(&self.kind, AnswerKind::Message(_, fields) if pattern::mention(fields, VALUE))
    }

    /// Whether it matches every reply that `other` matches.
    fn covers(&self, other: &Self) -> bool {
        match (&self.kind, &other.kind) {
            (AnswerKind::Message(one, fields), AnswerKind::Message(other, others)) => {
                one == other && pattern::are_covered(others, fields)
            }
            (one, other) => one == other,
        }
    }
}

impl Answers {
    fn messages(&self) -> impl Iterator<Item = (OperationKind, &'static str, &Entries)> {
        self.0.iter().filter_map(|answer| match &answer.kind {
            AnswerKind::Message(name, fields) => Some((answer.outcome, *name, fields)),
            AnswerKind::Error(_) => None,
        })
    }

    /// The shapes of the replies other than errors.
    pub(super) fn replies(&self, function: &Function) -> Vec<Reply> {
        let shape = |variable: &str| match function.output {
            Output::Integer if variable == VALUE => Shape::Integer,
            Output::Elements | Output::Transaction if variable == VALUE => Shape::List(&Shape::Any),
            Output::Balances if variable == VALUE => Shape::Object(&Shape::Integer),
            _ => Shape::Any,
        };
        self.messages()
            .map(|(_, name, fields)| Reply { name, fields: pattern::fields(fields, &shape) })
            .collect()
    }

    /// The outcome and fields of each of those replies.
    pub(super) fn meanings(&self) -> Vec<(OperationKind, Entries)> {
        self.messages().map(|(outcome, _, fields)| (outcome, fields.clone())).collect()
    }

    /// What errors mean, by their code.
    pub(super) fn errors(&self) -> BTreeMap<u64, OperationKind> {
        let errors = self.0.iter().filter_map(|answer| match answer.kind {
            AnswerKind::Error(code) => Some((code, answer.outcome)),
            AnswerKind::Message(..) => None,
        });
        errors.collect()
    }

    /// Documents all replies but the first, for the author of a node.
    pub(super) fn describe(&self, function: &Function) -> String {
        let others = self.0.iter().skip(1).map(|answer| {
            let name = match &answer.kind {
                AnswerKind::Message(name, _) => format!("`{name}`"),
                AnswerKind::Error(code) => format!("error {code}"),
            };
            let meaning = match answer.outcome {
                OperationKind::Fail => "the operation had no effect",
                OperationKind::Info => "the outcome is unknown",
                _ if function.output == Output::ValueOrNothing && !answer.has_value() => {
                    "there is no value"
                }
                _ => "the operation succeeded",
            };
            format!(" Reply with {name} if {meaning}.")
        });
        others.collect()
    }
}

impl Reader<'_> {
    /// The type and the fields of a message.
    pub(super) fn message(
        &mut self,
        item: &Item<'_>,
        variables: &[&'static str],
    ) -> Option<(&'static str, Entries)> {
        let table = self.table(item, "a message, such as { type = \"read\" }")?;
        let Some(name) = table.get("type") else {
            self.mistake(item.span(), "a message needs its `type`");
            return None;
        };
        let kind = self.text_of(name);
        if kind == RpcError::TYPE {
            self.mistake(name.span(), "an error is written as its code alone, such as `fail = 20`");
        }
        for reserved in ["msg_id", "in_reply_to"] {
            if let Some((key, _)) = table.get_key_value(reserved) {
                self.mistake(key.span(), format!("the protocol sets `{reserved}`: remove it"));
            }
        }
        let mut fields = self.fields(table, variables);
        fields.retain(|(name, _)| *name != "type");
        Some((kind, fields))
    }

    fn fields(&mut self, table: &DeTable<'_>, variables: &[&'static str]) -> Entries {
        let field = |(key, item): (&Key<'_>, &Item<'_>)| {
            let name: &'static String = keep(key.get_ref().to_string());
            (name.as_str(), self.pattern(item, variables))
        };
        entries(table).into_iter().map(field).collect()
    }

    /// Parses a value in a message, or a standalone literal.
    pub(super) fn pattern(&mut self, item: &Item<'_>, variables: &[&'static str]) -> Pattern {
        match item.get_ref() {
            DeValue::String(text) => match text.strip_prefix('$') {
                None => Pattern::Literal(Value::from(&**text)),
                Some(rest) if rest.starts_with('$') => Pattern::Literal(Value::from(rest)),
                Some(name) => {
                    let variable = variables.iter().find(|variable| **variable == name);
                    if variable.is_none() {
                        let known: Vec<String> =
                            variables.iter().map(|name| format!("${name}")).collect();
                        let known: Vec<&str> = known.iter().map(String::as_str).collect();
                        let advice = match known.is_empty() {
                            true => "No variables are allowed here.".to_owned(),
                            false => advice(text, &known),
                        };
                        self.mistake(
                            item.span(),
                            format!("there is no variable `{text}` here. {advice}"),
                        );
                    }
                    variable.map_or(Pattern::Literal(Value::Nil), |name| Pattern::Variable(name))
                }
            },
            DeValue::Integer(number) => match i128::from_str_radix(number.as_str(), number.radix())
            {
                Ok(number) => Pattern::Literal(Value::Int(number)),
                Err(_) => self.no_pattern(item, "a smaller number"),
            },
            DeValue::Float(number) => match number.as_str().parse::<f64>() {
                Ok(number) if number.is_finite() => Pattern::Literal(Value::Float(number)),
                _ => self.no_pattern(item, "a finite number"),
            },
            DeValue::Boolean(value) => Pattern::Literal(Value::Bool(*value)),
            DeValue::Array(items) => {
                Pattern::List(items.iter().map(|item| self.pattern(item, variables)).collect())
            }
            DeValue::Table(table) => Pattern::Record(self.fields(table, variables)),
            DeValue::Datetime(_) => self.no_pattern(item, "a string, because JSON has no dates"),
        }
    }

    fn no_pattern(&mut self, item: &Item<'_>, expected: &str) -> Pattern {
        self.unexpected(item, expected);
        Pattern::Literal(Value::Nil)
    }

    /// Parses the replies of an operation. With `is_any`, the checker ignores their results.
    pub(super) fn answers(
        &mut self,
        table: &DeTable<'_>,
        function: &Function,
        is_any: bool,
    ) -> Answers {
        let before = self.mistakes.len();
        let mut answers: Vec<Answer> = Vec::new();
        for (key, outcome) in [
            ("ok", OperationKind::Ok),
            ("fail", OperationKind::Fail),
            ("info", OperationKind::Info),
        ] {
            let Some(item) = table.get(key) else { continue };
            let has_output = outcome == OperationKind::Ok && function.output != Output::Nothing;
            let variables = if has_output { &[VALUE, ANY][..] } else { &[ANY][..] };
            let one = std::slice::from_ref(item);
            let items = item.get_ref().as_array().map_or(one, |items| &items[..]);
            let found = items.iter().filter_map(|item| self.answer(item, outcome, variables));
            answers.extend(found.collect::<Vec<_>>());
        }
        if self.mistakes.len() > before || answers.is_empty() {
            return Answers(answers);
        }
        for (index, answer) in answers.iter().enumerate() {
            if answers[..index].iter().any(|earlier| earlier.covers(answer)) {
                self.mistake(
                    answer.span.clone(),
                    "this reply can never match: an earlier one already covers it",
                );
            }
        }
        let successes = || answers.iter().filter(|answer| answer.outcome == OperationKind::Ok);
        let wants_value = function.output != Output::Nothing && !is_any;
        let can_be_nothing =
            function.output == Output::ValueOrNothing && successes().any(Answer::has_value);
        let without_value =
            successes().find(|answer| wants_value && !can_be_nothing && !answer.has_value());
        if let Some(answer) = without_value {
            let problem =
                format!("`$value` is missing: the checker needs the result of {}", function.name);
            self.mistake(answer.span.clone(), problem);
        } else if !answers.iter().any(|answer| matches!(answer.kind, AnswerKind::Message(..))) {
            self.mistake(answers[0].span.clone(), "an operation needs a reply that isn't an error");
        }
        Answers(answers)
    }

    fn answer(
        &mut self,
        item: &Item<'_>,
        outcome: OperationKind,
        variables: &[&'static str],
    ) -> Option<Answer> {
        let kind = match item.get_ref() {
            DeValue::Integer(number) => match number.as_str().parse() {
                Ok(code) => AnswerKind::Error(code),
                Err(_) => {
                    self.unexpected(item, "an error code");
                    return None;
                }
            },
            DeValue::Table(_) => {
                let (name, fields) = self.message(item, variables)?;
                AnswerKind::Message(name, fields)
            }
            _ => {
                self.unexpected(item, "a reply, such as { type = \"read_ok\" }, or an error code");
                return None;
            }
        };
        Some(Answer { outcome, kind, span: item.span() })
    }
}
