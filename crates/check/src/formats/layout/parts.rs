//! Reads one record by a layout.

use super::infer::{flag, may_be_time_limit};
use super::names::{self, Class, JEPSEN, Word};
use super::{Layout, Notation, Role};
use crate::formats::keywords;
use crate::formats::record::{Record, RecordError, text_of};
use crate::{Name, OperationKind, Value};

/// The values of a record, by role. Times are integers of nanoseconds.
pub(crate) struct Parts {
    by_role: Vec<(Role, Value)>,
    /// Whether the entry's type says that its operation ended, but not how.
    pub(crate) is_return: bool,
    /// The key, and the fields without a role.
    pub(crate) extra: Vec<(Name, Value)>,
}

/// An operation's argument, result and outcome.
pub(crate) struct Exchange {
    pub(crate) asked: Value,
    pub(crate) found: Value,
    pub(crate) kind: OperationKind,
    pub(crate) error: Option<Value>,
}

impl Parts {
    /// Removes the value of this role. It is nil only if all fields of the role are.
    pub(crate) fn field(&mut self, role: Role) -> Option<Value> {
        let mut found: Option<Value> = None;
        for (_, value) in self.by_role.iter_mut().filter(|(other, _)| *other == role) {
            if found.as_ref().is_none_or(Value::is_nil) {
                found = Some(std::mem::take(value));
            }
        }
        found
    }

    /// Removes the value of this role, unless it is nil.
    pub(crate) fn take(&mut self, role: Role) -> Option<Value> {
        self.field(role).filter(|value| !value.is_nil())
    }

    pub(crate) fn get(&self, role: Role) -> Option<&Value> {
        let found = self.by_role.iter().find(|(other, value)| *other == role && !value.is_nil());
        found.map(|(_, value)| value)
    }

    /// Whether a word for the outcome says that the operation failed.
    pub(crate) fn reports_failure(&self) -> bool {
        let mut words =
            [Role::Outcome, Role::Reply].into_iter().filter_map(|role| Word::of(self.get(role)?));
        words.any(|word| word == Word::Ended(OperationKind::Fail))
    }

    fn flag(&self, role: Role) -> Option<bool> {
        self.get(role).and_then(flag)
    }
}

impl Layout {
    /// Sorts the fields of a record by role.
    pub(crate) fn parts(&mut self, mut record: Record) -> Result<Parts, RecordError> {
        self.envelopes.iter().for_each(|outer| record.flatten(outer));
        let mut parts = Parts {
            by_role: Vec::with_capacity(record.fields.len()),
            is_return: false,
            extra: Vec::new(),
        };
        for (name, mut value) in record.fields {
            let position =
                |layout: &Self| layout.fields.iter().position(|field| field.name == name);
            let known = match position(self) {
                None if !self.ignored.contains(&name) => {
                    self.admit(&name, &value)?;
                    position(self)
                }
                known => known,
            };
            let Some(index) = known else {
                if name == "exception" && self.notation != Notation::Edn {
                    value = keywords::exception(value);
                }
                // Checkers find the key by this name, even if another field has that role.
                let is_ignored =
                    self.options.role_of(&name).is_some() || name == "key" && self.has(Role::Key);
                let is_empty_cell = value.is_nil() && self.notation == Notation::Table;
                if !is_ignored
                    && !is_empty_cell
                    && (self.notation == Notation::Edn || Name::is_plain(&name))
                {
                    parts.extra.push((name, value));
                }
                continue;
            };
            // Only options give a field several roles.
            if !self.options.fields.is_empty() {
                let others = self.fields[index + 1..].iter().filter(|field| field.name == name);
                parts.by_role.extend(others.map(|field| (field.role, value.clone())));
            }
            let field = &self.fields[index];
            match field.role {
                // An empty cell is a missing field.
                Role::Key | Role::Process | Role::Function
                    if value.is_nil() && self.notation == Notation::Table => {}
                Role::Key => parts.extra.push((Name::from_static("key"), value)),
                role if role.is_time() && !value.is_nil() => {
                    parts.by_role.push((role, Value::Int(self.nanoseconds(field, &value)?)));
                }
                role => parts.by_role.push((role, self.typed(role, value))),
            }
        }
        Ok(parts)
    }

    /// Handles a field that did not appear in the records from which the layout was inferred.
    fn admit(&mut self, name: &Name, value: &Value) -> Result<(), RecordError> {
        match self.role_by_name(name) {
            None => self.ignore(name),
            Some(role @ (Role::Error | Role::TimedOut)) if !may_be_time_limit(name, value) => {
                self.assign(role, name);
            }
            Some(role) if !self.has(role) && JEPSEN.contains(&(role, &*names::letters(name))) => {
                self.assign(role, name);
            }
            Some(Role::Process | Role::Function | Role::Time) => self.ignore(name),
            Some(_) => return Err(RecordError::LateField(name.clone())),
        }
        Ok(())
    }

    /// Restores the types that the notation cannot express.
    fn typed(&self, role: Role, value: Value) -> Value {
        match (role, value) {
            (_, value) if self.notation == Notation::Edn => value,
            (Role::Function | Role::Process, value) => keywords::keyword(value),
            (Role::Error, value) => keywords::error(value),
            (
                Role::Value | Role::Input | Role::Output | Role::Reply | Role::Expected | Role::New,
                value,
            ) => match value {
                Value::Int(digits) if self.values.are_digits_texts => digits.to_string().into(),
                value => keywords::payload(value),
            },
            (_, value) => value,
        }
    }

    /// Whether a reply is a word for the outcome rather than a result.
    pub(super) fn is_outcome(&self, reply: &Value, class: Class) -> bool {
        match text_of(reply) {
            None | Some("") => false,
            Some(_) if class.is_update() => true,
            Some(_) if Word::of(reply).is_some() => !self.values.written_words.contains(reply),
            Some(_) => class == Class::Read && !self.values.may_be_texts,
        }
    }

    /// Reads the argument, the result and the outcome. `kind` is the type of an entry; a whole
    /// operation has none.
    pub(crate) fn exchange(
        &self,
        parts: &mut Parts,
        function: &str,
        kind: Option<OperationKind>,
    ) -> Result<Exchange, RecordError> {
        let has_outcome = kind.is_some() && !parts.is_return;
        if let Some(kind) =
            kind.filter(|_| has_outcome && self.is_jepsens && self.options.fields.is_empty())
        {
            let (value, error) = (parts.field(Role::Value), parts.field(Role::Error));
            let value = value.unwrap_or_default();
            let (asked, found) = match kind {
                OperationKind::Invoke => (value, Value::Nil),
                _ => (Value::Nil, value),
            };
            return Ok(Exchange { asked, found, kind, error });
        }
        let class = Class::of(function, &self.options);
        let (mut value, input) = (parts.take(Role::Value), parts.take(Role::Input));
        let mut output = parts.field(Role::Output);
        let mut word = None;
        match parts.field(Role::Reply) {
            Some(reply)
                if self.is_outcome(&reply, class)
                    && Some(&reply) != value.as_ref().or(input.as_ref()) =>
            {
                word = Some(reply);
            }
            reply => output = output.filter(|output| !output.is_nil()).or(reply),
        }
        let is_result = |output: &Value| {
            !output.is_nil() || class == Class::Read && self.values.reads_have_output
        };
        let mut output = output.filter(is_result);
        if output.is_none() && class == Class::Read && kind != Some(OperationKind::Invoke) {
            output = Some(value.take().unwrap_or_default());
        }
        let mut asked = value.or(input).unwrap_or_default();
        if class == Class::Cas && self.has(Role::Expected) {
            asked = change(parts, asked, kind);
        }
        let mut found = output.unwrap_or_else(|| asked.clone());
        let mut error = parts.field(Role::Error).filter(|error| {
            has_outcome && self.notation != Notation::Table
                || ![Value::Nil, "".into(), false.into()].contains(error)
        });
        // A field with both roles means "found" in reads, and "success" in other operations.
        let is_shared = |name: &Name| self.names(Role::Found).any(|found| found == name);
        if class == Class::Read && self.names(Role::Success).any(is_shared) {
            parts.take(Role::Success);
        }
        if class == Class::Delete
            && (self.values.is_found_unset || self.names(Role::Success).any(is_shared))
        {
            parts.take(Role::Found);
        }
        let kind = match kind {
            None | Some(OperationKind::Ok) => {
                let is_reported = has_outcome || error.is_none();
                match outcome(parts, word, class, is_reported)? {
                    Word::NotFound if class == Class::Read => {
                        found = Value::Nil;
                        OperationKind::Ok
                    }
                    Word::NotFound if class == Class::Delete => {
                        error = Some(Value::Vector(vec![Value::keyword("key-does-not-exist")]));
                        OperationKind::Fail
                    }
                    Word::NotFound if class.is_conditional() => OperationKind::Fail,
                    Word::NotFound => OperationKind::Info,
                    Word::Ended(OperationKind::Ok) if found == Value::Bool(false) => match class {
                        Class::Cas | Class::Lock => OperationKind::Fail,
                        // It may have failed, or have found nothing to replace.
                        Class::Write | Class::Delete | Class::Update if asked != found => {
                            OperationKind::Info
                        }
                        _ => OperationKind::Ok,
                    },
                    Word::Ended(kind) => kind,
                }
            }
            Some(kind) => kind,
        };
        // Go writes 0 for the result of a function that has none.
        if parts.is_return && class == Class::Write && found == Value::Int(0) {
            found = Value::Nil;
        }
        Ok(Exchange { asked, found, kind, error })
    }
}

/// The argument of a compare-and-set whose expected value, which may be nil, has its own field.
fn change(parts: &mut Parts, value: Value, kind: Option<OperationKind>) -> Value {
    let (expected, new) = (parts.take(Role::Expected), parts.take(Role::New));
    let is_completion = kind.is_some_and(|kind| kind != OperationKind::Invoke);
    if expected.is_none() && (is_completion || new.is_none() && value.as_sequence().is_some()) {
        return value;
    }
    Value::Vector(vec![expected.unwrap_or_default(), new.unwrap_or(value)])
}

/// The outcome: the first that a field reports other than success. If no field reports any, the
/// operation succeeded if it `is_reported` otherwise.
fn outcome(
    parts: &mut Parts,
    reply: Option<Value>,
    class: Class,
    is_reported: bool,
) -> Result<Word, RecordError> {
    const OK: Word = Word::Ended(OperationKind::Ok);
    const UNKNOWN: Word = Word::Ended(OperationKind::Info);
    if parts.flag(Role::TimedOut) == Some(true) {
        return Ok(UNKNOWN);
    }
    let is_missing =
        matches!(class, Class::Read | Class::Delete) && parts.flag(Role::Found) == Some(false);
    let success = parts.take(Role::Success);
    let success = success.map(|success| flag(&success).map_or(success, Value::Bool));
    let mut is_ok = is_reported;
    let reports = [
        (Role::Outcome, parts.take(Role::Outcome)),
        (Role::Reply, reply),
        (Role::Success, success),
    ];
    for (role, report) in reports {
        let Some(report) = report else { continue };
        let word = match report {
            Value::Bool(true) | Value::Int(200..300) => OK,
            // Few of the other HTTP statuses guarantee that nothing happened.
            Value::Bool(false) | Value::Int(300..600) => UNKNOWN,
            // The tags of a read's result.
            tag if role == Role::Outcome
                && class == Class::Read
                && matches!(text_of(&tag), Some("value" | "nil")) =>
            {
                OK
            }
            report => Word::of(&report).ok_or(RecordError::Outcome(role.name(), report))?,
        };
        if word != OK {
            return Ok(word);
        }
        is_ok = true;
    }
    Ok(if !is_ok {
        UNKNOWN
    } else if is_missing {
        Word::NotFound
    } else if class.is_conditional() && parts.flag(Role::Applied) == Some(false) {
        Word::Ended(OperationKind::Fail)
    } else {
        OK
    })
}
