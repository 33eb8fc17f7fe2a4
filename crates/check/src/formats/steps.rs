//! Formats that list the steps and sessions of transactions, one step per line, without times.

use std::collections::VecDeque;
use std::io::BufRead;

use super::excerpt;
use super::lines::Lines;
use crate::{HistoryError, Operation, OperationKind, Value};

/// A line-based format of transaction steps.
pub(super) trait StepFormat: Default {
    /// Processes the next line. The error says what was expected instead.
    fn read(&mut self, line: &str, executed: &mut Executed) -> Result<(), &'static str>;

    /// Handles the end of the text.
    fn end(&mut self, executed: &mut Executed);
}

/// Reads the transactions of a text.
///
/// Each session is a process, and each transaction begins and ends before the next one. The text
/// says nothing of time, so the order of transactions in different sessions means nothing.
pub(super) struct StepReader<R, F> {
    lines: Lines<R>,
    format: F,
    executed: Executed,
    is_at_end: bool,
}

impl<R: BufRead, F: StepFormat> StepReader<R, F> {
    pub(super) fn new(source: R) -> Self {
        Self {
            lines: Lines::new(source),
            format: F::default(),
            executed: Executed::default(),
            is_at_end: false,
        }
    }

    pub(super) fn next_operation(&mut self) -> Result<Option<Operation>, HistoryError> {
        while self.executed.ready.is_empty() && !self.is_at_end {
            match self.lines.next_line()? {
                Some((line, text)) => {
                    let error =
                        |expected| HistoryError::Line { line, expected, found: excerpt(text) };
                    self.format.read(text, &mut self.executed).map_err(error)?;
                }
                None => {
                    self.is_at_end = true;
                    self.format.end(&mut self.executed);
                }
            }
        }
        Ok(self.executed.ready.pop_front())
    }
}

/// A queue of transaction entries waiting to be read.
#[derive(Default)]
pub(super) struct Executed {
    ready: VecDeque<Operation>,
    next_index: u64,
}

impl Executed {
    /// Adds a transaction of a session, unless it has no steps.
    pub(super) fn push(&mut self, session: u64, kind: OperationKind, steps: Vec<Value>) {
        if steps.is_empty() {
            return;
        }
        let asked = steps.iter().map(question);
        let invoke = Operation::invoke(session, "txn", Value::Vector(asked.collect()));
        let completed = invoke.completed(kind, Value::Vector(steps));
        for operation in [invoke, completed] {
            self.ready.push_back(operation.at(self.next_index, 0));
            self.next_index += 1;
        }
    }
}

/// The step as it appears in the invocation: a read has no value yet.
fn question(step: &Value) -> Value {
    match step.as_sequence() {
        Some([function, key, _]) if function.as_keyword() == Some("r") => {
            Value::Vector(vec![function.clone(), key.clone(), Value::Nil])
        }
        _ => step.clone(),
    }
}
