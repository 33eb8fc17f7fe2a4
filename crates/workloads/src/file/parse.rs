//! The parser for workload files. It reports every error with its position.

mod message;

use std::ops::Range;
use std::time::Duration;

use glomers_check::registry::{self, Entry, Keys};
use glomers_check::{CompactSort, Value};
use glomers_plan::document::{Item, Key, Mistake, advice, entries};
use glomers_text::span::Span;
use toml::de::{DeTable, DeValue};

use super::functions::{self, Argument, DataType, Function};
use super::keys::{self, Key as KnownKey};
use super::pattern::{self, ANY};
use super::{FileOperation, FileSetUp, FileWorkload, FinalPhase, keep};
use crate::clients::DEFAULT_TIMEOUT;
use crate::schema::{Reply, Rpc, Shape};
use crate::{Definition, MAELSTROMS, transactions};

/// The variable for an operation's key, for checkers that judge each key separately.
const KEY: &str = "key";

/// Reads a workload.
///
/// # Errors
/// All errors, in the order of the text.
pub(super) fn read(text: &str) -> Result<FileWorkload, Vec<Mistake>> {
    let mut reader = Reader { text, mistakes: Vec::new() };
    let (document, errors) = DeTable::parse_recoverable(text);
    for error in errors {
        reader.mistake(error.span().unwrap_or_default(), error.message());
    }
    let workload =
        if reader.mistakes.is_empty() { reader.workload(document.get_ref()) } else { None };
    reader.mistakes.compact_sort_by_key(|mistake| (mistake.line, mistake.column));
    workload.filter(|_| reader.mistakes.is_empty()).ok_or(reader.mistakes)
}

/// Notes mistakes, and continues with the rest.
struct Reader<'a> {
    text: &'a str,
    mistakes: Vec<Mistake>,
}

/// A checker, and the operations that a file can have for it.
#[derive(Clone, Copy)]
struct Checker {
    entry: &'static Entry,
    data_type: &'static DataType,
}

impl Reader<'_> {
    fn workload(&mut self, table: &DeTable<'_>) -> Option<FileWorkload> {
        self.check_keys(table, 0..0, "the file", keys::FILE);
        let name = table.get("name").map(|name| self.name(name));
        let doc = self.doc(table);
        let timeout =
            table.get("timeout").map_or(DEFAULT_TIMEOUT, |timeout| self.duration(timeout));
        let set_up = table.get("set-up").and_then(|set_up| self.set_up(set_up));
        let checker = table.get("checker").and_then(|checker| self.checker(checker))?;
        let operations = self.operations(table.get("operations")?, checker);
        let has_keys = operations.iter().any(|operation| operation.has_key);
        let has_transactions = operations
            .iter()
            .any(|operation| matches!(operation.function.takes, Argument::Transaction(_)));
        let rpcs = operations.iter().map(|operation| operation.rpc);
        let definition = Definition {
            name: name?,
            doc,
            rpcs: keep(set_up.iter().map(|set_up| set_up.rpc).chain(rpcs).collect::<Vec<_>>()),
            build: super::build,
            settings: match (has_transactions, has_keys) {
                (true, _) if checker.entry.takes_models => transactions::SETTINGS,
                (true, _) => transactions::SETTINGS_OF_ONE_LEVEL,
                (false, true) => transactions::SETTINGS_OF_KEYS,
                (false, false) => &[],
            },
            checker: checker.entry,
            keys: if has_keys { Keys::InValue } else { Keys::None },
        };
        Some(FileWorkload { definition, operations, set_up, timeout })
    }

    fn name(&mut self, item: &Item<'_>) -> &'static str {
        let name = self.text_of(item);
        if !crate::is_name(name) {
            self.unexpected(item, &format!("a name of {}, such as \"job-queue\"", crate::NAME));
        } else if MAELSTROMS.iter().any(|workload| workload.name == name) {
            self.mistake(
                item.span(),
                format!("{name} is a built-in workload. Choose another name."),
            );
        }
        name
    }

    fn checker(&mut self, item: &Item<'_>) -> Option<Checker> {
        let name = self.text_of(item);
        let data_type = functions::ALL.iter().find(|data_type| data_type.checkers.contains(&name));
        if let Some((data_type, entry)) = data_type.zip(registry::find(name)) {
            return Some(Checker { entry, data_type });
        }
        let known: Vec<&str> =
            functions::ALL.iter().flat_map(|data_type| data_type.checkers).copied().collect();
        let problem = match functions::UNSUPPORTED.iter().find(|(other, _)| *other == name) {
            Some((_, reason)) => {
                format!("the checker {name} can't be used in a workload file: {reason}")
            }
            None => format!("there is no checker {name:?}. {}", advice(name, &known)),
        };
        self.mistake(item.span(), problem);
        None
    }

    fn operations(&mut self, item: &Item<'_>, checker: Checker) -> Vec<FileOperation> {
        let Some(table) = self.table(item, "a table for each operation: [operations.NAME]") else {
            return Vec::new();
        };
        let mut operations = Vec::new();
        for (name, operation) in entries(table) {
            let Some(function) = self.function(name, checker) else { continue };
            let Some(table) = self.table(operation, "a table with the messages of the operation")
            else {
                continue;
            };
            operations.extend(self.operation(name, table, function, checker));
        }
        if !self.mistakes.is_empty() {
            return operations;
        }
        if operations.iter().all(|operation| operation.weight == 0) {
            self.mistake(item.span(), "no operation would ever run: all weights are 0");
        }
        if !operations.iter().any(|operation| operation.function.is_checked()) {
            let checked =
                checker.data_type.functions.iter().filter(|function| function.is_checked());
            let checked: Vec<&str> = checked.map(|function| function.name).collect();
            let name = checker.entry.name;
            let problem = format!(
                "the checker {name} would have nothing to check: add {}",
                checked.join(" or ")
            );
            self.mistake(item.span(), problem);
        }
        let with_key = operations.iter().filter(|operation| operation.has_key).count();
        if with_key > 0 && with_key < operations.len() {
            self.mistake(
                item.span(),
                "some requests have a `$key` and some have none: use it in all of them or in none",
            );
        }
        operations
    }

    /// The operation as the checker knows it.
    fn function(&mut self, name: &Key<'_>, checker: Checker) -> Option<&'static Function> {
        let functions = checker.data_type.functions;
        if functions.is_empty() {
            return Some(keep(Function::any(keep(name.get_ref().to_string()))));
        }
        let function = functions.iter().find(|function| function.name == name.get_ref());
        if function.is_none() {
            let known: Vec<&str> = functions.iter().map(|function| function.name).collect();
            let (judge, wrong) = (checker.entry.name, name.get_ref());
            self.mistake(
                name.span(),
                format!("the checker {judge} has no operation {wrong}. {}", advice(wrong, &known)),
            );
        }
        function
    }

    fn operation(
        &mut self,
        name: &Key<'_>,
        table: &DeTable<'_>,
        function: &'static Function,
        checker: Checker,
    ) -> Option<FileOperation> {
        self.check_keys(table, name.span(), "an operation", keys::OPERATION);
        let request = table.get("request")?;
        let mut variables = function.takes.variables().to_vec();
        if checker.entry.is_linear() {
            variables.push(KEY);
        }
        let before = self.mistakes.len();
        let (kind, fields) = self.message(request, &variables)?;
        let is_any = checker.data_type.functions.is_empty();
        let is_whole = self.mistakes.len() == before;
        for variable in function.takes.variables().iter().filter(|_| is_whole && !is_any) {
            if !pattern::mention(&fields, variable) {
                let problem =
                    format!("`${variable}` is missing: the node needs it for {}", function.name);
                self.mistake(request.span(), problem);
            }
        }
        let answers = self.answers(table, function, is_any);
        let has_key = pattern::mention(&fields, KEY);
        let shapes = |_: &str| Shape::Any;
        let replies = answers.replies(function);
        let first = replies.first().copied().unwrap_or(Reply { name: "", fields: &[] });
        let rpc = Rpc {
            name: kind,
            doc: keep(
                format!("{}{}", self.doc(table), answers.describe(function)).trim().to_owned(),
            ),
            request: pattern::fields(&fields, &shapes),
            reply_name: first.name,
            reply: first.fields,
        };
        Some(FileOperation {
            function,
            rpc: keep(rpc),
            request: fields,
            errors: answers.errors(),
            meanings: answers.meanings(),
            replies,
            has_key,
            weight: table.get("weight").map_or(1, |weight| self.weight(weight)),
            values: table
                .get("values")
                .map_or_else(Vec::new, |values| self.values(values, function)),
            last: self.last(table, function, checker, has_key),
        })
    }

    /// Whether and how clients invoke an operation in the final phase.
    fn last(
        &mut self,
        table: &DeTable<'_>,
        function: &'static Function,
        checker: Checker,
        has_key: bool,
    ) -> FinalPhase {
        let can_be_last = function.takes == Argument::Nothing && !has_key;
        let Some(item) = table.get("final") else {
            let is_required = checker.entry.needs_the_end && function.is_checked() && can_be_last;
            return match is_required {
                true if function.is_read => FinalPhase::Once,
                true => FinalPhase::Drain,
                false => FinalPhase::Nothing,
            };
        };
        let last = match item.get_ref() {
            DeValue::Boolean(true) => FinalPhase::Once,
            DeValue::Boolean(false) => FinalPhase::Nothing,
            DeValue::String(word) if word == "drain" => FinalPhase::Drain,
            _ => {
                self.unexpected(item, "true, false or \"drain\"");
                FinalPhase::Nothing
            }
        };
        if last != FinalPhase::Nothing && !can_be_last {
            let problem =
                format!("{} takes an argument, so it can't be a final operation", function.name);
            self.mistake(item.span(), problem);
        }
        last
    }

    fn set_up(&mut self, item: &Item<'_>) -> Option<FileSetUp> {
        let table = self.table(item, "a table with `request` and `ok`")?;
        self.check_keys(table, item.span(), "the set-up", keys::SET_UP);
        let (name, request) = self.message(table.get("request")?, &["nodes"])?;
        let (reply_name, reply) = self.message(table.get("ok")?, &[ANY])?;
        let shapes = |_: &str| Shape::Any;
        let rpc = Rpc {
            name,
            doc: self.doc(table),
            request: pattern::fields(&request, &shapes),
            reply_name,
            reply: pattern::fields(&reply, &shapes),
        };
        Some(FileSetUp { rpc: keep(rpc), request })
    }

    fn weight(&mut self, item: &Item<'_>) -> u64 {
        let weight =
            item.get_ref().as_integer().and_then(|number| number.as_str().parse::<u32>().ok());
        if weight.is_none() {
            self.unexpected(item, "an integer, 0 or more");
        }
        weight.map_or(1, u64::from)
    }

    fn values(&mut self, item: &Item<'_>, function: &Function) -> Vec<Value> {
        if !function.takes.takes_values() {
            let problem =
                format!("the checker chooses the values for {}: remove `values`", function.name);
            self.mistake(item.span(), problem);
        }
        match item.get_ref() {
            DeValue::Array(items) if !items.is_empty() => {
                items.iter().map(|item| self.pattern(item, &[]).fill(&[])).collect()
            }
            _ => {
                self.unexpected(item, "a list of values, such as [\"red\", \"green\"]");
                Vec::new()
            }
        }
    }

    fn duration(&mut self, item: &Item<'_>) -> Duration {
        match self.text_of(item).parse() {
            Ok(Span(duration)) if !duration.is_zero() => duration,
            _ => {
                self.unexpected(item, "a time with its unit, such as \"2s\" or \"500ms\"");
                DEFAULT_TIMEOUT
            }
        }
    }

    fn doc(&mut self, table: &DeTable<'_>) -> &'static str {
        table.get("doc").map_or("", |doc| self.text_of(doc))
    }

    /// Notes unknown keys and missing ones.
    fn check_keys(
        &mut self,
        table: &DeTable<'_>,
        span: Range<usize>,
        of: &str,
        known: &[KnownKey],
    ) {
        let names: Vec<&str> = known.iter().map(|key| key.name).collect();
        for (key, _) in entries(table).iter().filter(|(key, _)| !names.contains(&&**key.get_ref()))
        {
            let name = key.get_ref();
            self.mistake(key.span(), format!("{of} has no key `{name}`. {}", advice(name, &names)));
        }
        for key in known.iter().filter(|key| key.is_required && !table.contains_key(key.name)) {
            self.mistake(span.clone(), format!("{of} needs the key `{}`: {}", key.name, key.doc));
        }
    }

    fn table<'a>(&mut self, item: &'a Item<'a>, expected: &str) -> Option<&'a DeTable<'a>> {
        let table = item.get_ref().as_table();
        if table.is_none() {
            self.unexpected(item, expected);
        }
        table
    }

    fn text_of(&mut self, item: &Item<'_>) -> &'static str {
        let text = item.get_ref().as_str();
        if text.is_none() {
            self.unexpected(item, "a string");
        }
        keep(text.unwrap_or_default().to_owned())
    }

    fn unexpected(&mut self, item: &Item<'_>, expected: &str) {
        self.mistakes.push(Mistake::unexpected(self.text, item, expected));
    }

    fn mistake(&mut self, span: Range<usize>, problem: impl Into<String>) {
        self.mistakes.push(Mistake::new(self.text, span, problem));
    }
}
