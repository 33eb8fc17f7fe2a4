//! Infers the roles of fields from their names and their contents.

use super::names::{self, Class, JEPSEN, Word, letters};
use super::survey::{self, Row, column};
use super::{Layout, LayoutOptions, Notation, Order, Role, TimeUnit, Values};
use crate::formats::record::{Record, text_of};
use crate::{Chronology, HistoryError, Name, OperationKind, Value};

impl Layout {
    /// Infers the layout of these records, and flattens their envelopes.
    ///
    /// # Errors
    /// A given field does not exist, or the values of the writes cannot be found.
    pub(crate) fn infer(
        records: &mut [Record],
        notation: Notation,
        options: &LayoutOptions,
    ) -> Result<Self, HistoryError> {
        let is_whole = survey::is_whole(records, options);
        let is_jepsens =
            !is_whole && records.first().is_some_and(|first| survey::is_jepsens(first, notation));
        let envelopes = if is_jepsens { Vec::new() } else { survey::envelopes(records, options) };
        for record in &mut *records {
            envelopes.iter().for_each(|outer| record.flatten(outer));
        }
        let mut layout = Self {
            notation,
            options: options.clone(),
            is_whole,
            is_jepsens,
            envelopes,
            fields: Vec::new(),
            ignored: Vec::new(),
            time_unit: options.time_unit.unwrap_or(TimeUnit::Nanoseconds),
            values: Values::default(),
            questions: Vec::new(),
            chronology: Chronology::default(),
            recorded_indices: Vec::new(),
            has_split_sessions: false,
            lacks_times: false,
        };
        let names = survey::field_names(records);
        layout.assign_by_name(&names)?;
        if !is_jepsens {
            layout.choose_among([Role::Type, Role::Function, Role::Process, Role::Key], records);
            let rows = layout.rows(records);
            layout.drop_misnamed(&rows);
            layout.choose_times(records);
            layout.choose_among([Role::Value, Role::Input], records);
            layout.describe_values(&rows);
            layout.find_outcomes(&rows);
            layout.choose_among([Role::Output, Role::Outcome], records);
            layout.locate_results(&rows);
            layout.ask_about_flags(&rows);
            layout.require_values(&rows)?;
            layout.clear_infinite_returns(records);
            layout.infer_time_unit(&layout.rows(records));
        }
        Ok(layout)
    }

    /// The role that a field has by its name, unless the options rule it out.
    pub(super) fn role_by_name(&self, name: &str) -> Option<Role> {
        let role = match self.is_jepsens {
            true => JEPSEN.iter().find(|(_, usual)| *usual == name)?.0,
            false => names::role(name)?,
        };
        let role = match (role, self.is_whole) {
            (Role::Type, true) => Role::Outcome,
            (Role::Index | Role::Time, true)
            | (Role::Call | Role::Return | Role::Duration, false) => {
                return None;
            }
            (Role::Time, _) if self.options.order == Some(Order::Lines) => return None,
            (role, _) => role,
        };
        let is_given = self.options.fields.iter().any(|(given, _)| *given == role);
        (!is_given && self.options.role_of(name).is_none()).then_some(role)
    }

    fn assign_by_name(&mut self, names: &[Name]) -> Result<(), HistoryError> {
        for name in names {
            match self.role_by_name(name) {
                Some(role) => self.assign(role, name),
                None => self.ignore(name),
            }
        }
        for (role, name) in self.options.fields.clone() {
            // Entries are inferred from the beginning of the file, so the field may come later.
            if self.is_whole && !names.contains(&name) {
                let fields = names.iter().map(Name::as_str).collect::<Vec<_>>().join(", ");
                return Err(HistoryError::NoSuchField { field: name.to_string(), fields });
            }
            if role != Role::Ignore {
                self.assign(role, &name);
            }
        }
        Ok(())
    }

    /// The fields that have this role by inference.
    pub(super) fn inferred(&self, role: Role) -> Vec<Name> {
        self.names(role).filter(|name| self.options.role_of(name).is_none()).cloned().collect()
    }

    /// Keeps one field for each role where several contradict each other. Jepsen's name wins;
    /// without it, the choice is an open question.
    fn choose_among<const N: usize>(&mut self, roles: [Role; N], records: &[Record]) {
        for role in roles {
            let mut names = self.inferred(role);
            let differ = |record: &Record| {
                let values = names.iter().filter_map(|name| record.get(name));
                let mut values = values.filter(|value| !value.is_nil());
                values.next().is_some_and(|first| values.any(|value| value != first))
            };
            if names.len() < 2 || !records.iter().any(differ) {
                continue;
            }
            match names.iter().position(|name| JEPSEN.contains(&(role, &*letters(name)))) {
                Some(usual) => names.swap(0, usual),
                None => self
                    .questions
                    .push(names.iter().map(|name| LayoutOptions::field(role, name)).collect()),
            }
            names[1..].iter().for_each(|name| self.ignore(name));
        }
    }

    /// Ignores the fields whose contents do not fit the role that their name suggests.
    fn drop_misnamed(&mut self, rows: &[Row<'_>]) {
        let has_cas = rows.iter().any(|row| row.class == Class::Cas);
        for role in
            [Role::Expected, Role::New, Role::TimedOut, Role::Applied, Role::Found, Role::Outcome]
        {
            for name in self.inferred(role) {
                let mut values = column(rows, &name).map(|(_, value)| value);
                let fits = match role {
                    Role::Expected | Role::New => has_cas,
                    // The type of an entry is its outcome, unless another field corrects it.
                    Role::Outcome => {
                        rows.iter().any(|row| row.lacks_outcome)
                            || values.any(|value| Word::of(value).is_some())
                    }
                    _ => values.all(|value| flag(value).is_some()),
                };
                if !fits {
                    self.ignore(&name);
                }
            }
        }
    }

    fn describe_values(&mut self, rows: &[Row<'_>]) {
        let updates = rows.iter().filter(|row| row.begins && row.class.is_update());
        let arguments = updates.flat_map(|row| self.arguments(row.record));
        // The argument may be a pair, such as that of a compare-and-set.
        let written: Vec<&Value> = arguments
            .flat_map(|value| value.as_sequence().unwrap_or(std::slice::from_ref(value)))
            .collect();
        let words = written.iter().filter(|value| Word::of(value).is_some());
        let mut written_words: Vec<Value> = words.map(|&word| word.clone()).collect();
        written_words.sort();
        written_words.dedup();
        let appends = |row: &Row<'_>| {
            let function = self.find(row.record, Role::Function).and_then(text_of);
            function.is_some_and(|function| letters(function) == "append")
        };
        let has_list = |row: &Row<'_>| {
            row.record.fields.iter().any(|(_, value)| value.as_elements().is_some())
        };
        let has_found = |class, truth| {
            let mut rows = rows.iter().filter(|row| row.class == class);
            rows.any(|row| self.find(row.record, Role::Found).and_then(flag) == Some(truth))
        };
        self.values = Values {
            is_found_unset: has_found(Class::Write, false) && !has_found(Class::Delete, true),
            reads_have_output: false,
            may_be_texts: written.is_empty()
                || written.iter().any(|value| text_of(value).is_some()),
            written_words,
            are_digits_texts: self.notation == Notation::Table
                && rows.iter().any(appends)
                && !rows.iter().any(has_list),
        };
    }

    /// Finds the fields that contain outcome words, although their names do not suggest it.
    fn find_outcomes(&mut self, rows: &[Row<'_>]) {
        let is_output = |name: &&Name| {
            self.options.role_of(name).is_none() && names::role(name) == Some(Role::Output)
        };
        let outputs: Vec<Name> =
            self.names(Role::Output).chain(&self.ignored).filter(is_output).cloned().collect();
        for name in outputs {
            let is_outcome = |(row, value): (Row<'_>, &Value)| {
                let has_value = self.names(Role::Value).any(|name| row.record.get(name).is_some());
                match Word::of(value) {
                    None => false,
                    Some(_) if row.class.is_update() => {
                        self.arguments(row.record).all(|argument| argument != value)
                    }
                    Some(_) if self.values.written_words.contains(value) => false,
                    Some(word) => has_value || word != Word::Ended(OperationKind::Ok),
                }
            };
            if !column(rows, &name).any(is_outcome) {
                // Only reads have the field, and they return "ok", which was never written.
                let is_word = |(_, value): (Row<'_>, &Value)| {
                    Word::of(value).is_some() && !self.values.written_words.contains(value)
                };
                if !self.ignored.contains(&name) && column(rows, &name).any(is_word) {
                    let roles = [Role::Output, Role::Reply];
                    self.questions.push(roles.map(|role| LayoutOptions::field(role, &name)).into());
                }
                continue;
            }
            let has_other_result = |row: &Row<'_>| {
                let others = self.names(Role::Value).chain(self.names(Role::Output));
                let mut values = others
                    .filter(|other| **other != name)
                    .filter_map(|other| row.record.get(other));
                row.class == Class::Read && row.ends && values.any(|value| !value.is_nil())
            };
            let only_words = column(rows, &name).all(|(_, value)| text_of(value).is_some());
            let is_pure = only_words
                && !self.has(Role::Outcome)
                && (rows.iter().any(has_other_result)
                    || self.values.written_words.is_empty()
                        && column(rows, &name).all(|(_, value)| Word::of(value).is_some()));
            self.ignore(&name);
            self.assign(if is_pure { Role::Outcome } else { Role::Reply }, &name);
        }
        for name in self.undecided() {
            let mut words = column(rows, &name).map(|(_, value)| Word::of(value));
            if !self.has(Role::Outcome) && words.any(|word| word.is_some()) {
                let only_words = column(rows, &name).all(|(_, value)| Word::of(value).is_some());
                if only_words {
                    self.assign(Role::Outcome, &name);
                } else {
                    self.ask(&name, Role::Reply);
                }
            }
        }
    }

    /// Finds the field with the results of reads. If there is none, an ignored field is a
    /// candidate.
    fn locate_results(&mut self, rows: &[Row<'_>]) {
        let reads = || rows.iter().filter(|row| row.class == Class::Read && row.ends);
        let has = |role| {
            let mut values = reads().filter_map(|row| self.find(row.record, role));
            values.any(|value| role != Role::Reply || !self.is_outcome(value, Class::Read))
        };
        let (has_output, has_value) = (has(Role::Output) || has(Role::Reply), has(Role::Value));
        self.values.reads_have_output = has_output;
        let is_given = |(role, _): &(Role, Name)| matches!(role, Role::Output | Role::Reply);
        if has_output || has_value || self.options.fields.iter().any(is_given) {
            return;
        }
        for name in self.undecided() {
            if column(rows, &name).any(|(row, _)| row.class == Class::Read && row.ends) {
                self.ask(&name, Role::Output);
            }
        }
    }

    /// Records an ambiguity for each boolean field that may have another meaning.
    fn ask_about_flags(&mut self, rows: &[Row<'_>]) {
        for name in self.inferred(Role::TimedOut) {
            let mut values = column(rows, &name).peekable();
            if values.peek().is_some() && values.all(|(_, value)| may_be_time_limit(&name, value)) {
                let roles = [Role::TimedOut, Role::Ignore];
                self.questions.push(roles.map(|role| LayoutOptions::field(role, &name)).into());
            }
        }
        for name in self.inferred(Role::Success) {
            let any = |truth, test: fn(Class) -> bool| {
                column(rows, &name)
                    .any(|(row, value)| flag(value) == Some(truth) && test(row.class))
            };
            let success = LayoutOptions::field(Role::Success, &name);
            let mut choices = vec![success.clone()];
            // Go writes false where a field does not apply.
            let is_plain = |class: Class| !class.is_conditional();
            if any(false, is_plain)
                && !any(true, is_plain)
                && rows.iter().any(|row| row.class.is_conditional())
            {
                choices.push(LayoutOptions::field(Role::Applied, &name));
            }
            // In the reply to a read, it may say whether the key exists.
            if name.contains('.')
                && !self.has(Role::Found)
                && any(false, |class| class == Class::Read)
            {
                choices.push(success.and(&LayoutOptions::field(Role::Found, &name)));
            }
            if choices.len() > 1 {
                self.questions.push(choices);
            }
        }
        let has_outcome = !rows.iter().any(|row| row.lacks_outcome)
            || [Role::Outcome, Role::Success, Role::Reply].into_iter().any(|role| self.has(role));
        for name in self.undecided() {
            let with = |truth| {
                column(rows, &name).filter(move |(_, value)| value.as_bool() == Some(truth))
            };
            let varies = with(true).next().is_some() && with(false).next().is_some();
            let may_refuse = with(false).any(|(row, _)| row.class.is_conditional())
                && (varies || with(false).all(|(row, _)| row.class.is_conditional()));
            if may_refuse && !self.has(Role::Applied) {
                self.ask(&name, Role::Applied);
            }
            if varies && !has_outcome {
                self.ask(&name, Role::Success);
                self.ask(&name, Role::TimedOut);
            }
        }
    }

    /// The ignored fields that the options do not mention.
    pub(crate) fn undecided(&self) -> Vec<Name> {
        let is_open =
            |name: &&Name| self.options.role_of(name).is_none() && names::role(name).is_none();
        self.ignored.iter().filter(is_open).cloned().collect()
    }

    /// Notes that an ignored field may have this role.
    fn ask(&mut self, name: &Name, role: Role) {
        let [ignore, choice] = [Role::Ignore, role].map(|role| LayoutOptions::field(role, name));
        match self.questions.iter_mut().find(|choices| choices[0] == ignore) {
            Some(choices) => choices.push(choice),
            None => self.questions.push(vec![ignore, choice]),
        }
    }

    /// Refuses a file in which no write has a value, since every read of nil would fit.
    fn require_values(&self, rows: &[Row<'_>]) -> Result<(), HistoryError> {
        let lacks_values = [Class::Write, Class::Cas].into_iter().any(|class| {
            let mut writes = rows.iter().filter(|row| row.begins && row.class == class).peekable();
            writes.peek().is_some() && writes.all(|row| self.arguments(row.record).next().is_none())
        });
        // Clojure programs omit keys whose value is nil.
        let may_be_nil =
            self.ignored.is_empty() && (self.notation == Notation::Edn || self.has(Role::Value));
        if !lacks_values || may_be_nil {
            return Ok(());
        }
        let ignored = if self.ignored.is_empty() { "none".to_owned() } else { self.ignored_list() };
        Err(HistoryError::NoValues { ignored })
    }
}

/// Whether a field may be a limit of one second, rather than a flag that the client gave up.
pub(super) fn may_be_time_limit(name: &str, value: &Value) -> bool {
    letters(name).ends_with("timeout") && *value == Value::Int(1)
}

/// True or false, which may be written as 1 or 0.
pub(super) fn flag(value: &Value) -> Option<bool> {
    match value {
        Value::Bool(truth) => Some(*truth),
        Value::Int(number @ (0 | 1)) => Some(*number == 1),
        _ => None,
    }
}
