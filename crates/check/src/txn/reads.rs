//! Forbidden reads, found without a graph.

use rustc_hash::FxHashSet;

use super::cycle::Scope;
use super::report::{Case, Report};
use super::transactions::{Action, DataType, TransactionId, Transactions, Unusable};
use crate::anomaly::Anomaly;
use crate::interner::{ElementId, KeyId};
use crate::wording::{Json, transaction};
use crate::{Subject, Text, Value, text};

/// A read, and what it saw.
pub(crate) struct Read<R> {
    pub(crate) transaction: TransactionId,
    /// Its position among the transaction's steps.
    pub(crate) position: usize,
    pub(crate) key: KeyId,
    pub(crate) observed: R,
}

impl<D: DataType> Transactions<D> {
    /// Whether the history can be judged with this order of execution.
    pub(crate) fn check_usable(&mut self, order: Scope) -> Result<(), Unusable> {
        if let Some(unusable) = self.unusable.take() {
            return Err(unusable);
        }
        match self.without_invocation {
            Some(index) if order == Scope::RealTime => Err(Unusable::NoInvocation { index }),
            _ => Ok(()),
        }
    }

    /// Every write that its own transaction followed by another to the same key.
    pub(crate) fn intermediate_writes(&self) -> FxHashSet<ElementId> {
        let mut intermediate = FxHashSet::default();
        let mut last: Vec<(KeyId, ElementId)> = Vec::new();
        for transaction in self.ids() {
            last.clear();
            for step in self.micro_operations(transaction) {
                let Action::Write(element) = step.action else { continue };
                match last.iter_mut().find(|(key, _)| *key == step.key) {
                    Some((_, previous)) => {
                        intermediate.insert(std::mem::replace(previous, element));
                    }
                    None => last.push((step.key, element)),
                }
            }
        }
        intermediate
    }

    /// Every read of a committed transaction.
    pub(crate) fn committed_reads(&self) -> impl Iterator<Item = Read<D::Observed>> {
        self.ids().filter(|&transaction| self.is_ok(transaction)).flat_map(move |transaction| {
            let steps = self.micro_operations(transaction).iter().enumerate();
            steps.filter_map(move |(position, step)| match step.action {
                Action::Read(observed) => {
                    Some(Read { transaction, position, key: step.key, observed })
                }
                Action::ReadUnknown | Action::Write(_) => None,
            })
        })
    }

    /// Builds the case for a wrong read. `fault` completes the sentence, and `entries` extend the
    /// results.
    pub(crate) fn wrong_read(
        &self,
        reader: TransactionId,
        position: usize,
        fault: impl Into<Text>,
        entries: impl IntoIterator<Item = (&'static str, Value)>,
    ) -> Case {
        let index = self.span(reader).index;
        let mop = self.step_value(self.micro_operations(reader), position);
        let Some([_, key, seen]) = mop.as_sequence() else {
            unreachable!("a step has three parts")
        };
        let text = text!("{} read {} from key {}, {}.", transaction(index), seen, key, fault);
        let first = [("op", self.operation_value(reader)), ("mop", mop)];
        let value = Value::record(first.into_iter().chain(entries));
        Case { text, operations: vec![index], violating: vec![index], subjects: Vec::new(), value }
    }

    /// Reports a read that contradicts the transaction's own earlier steps.
    pub(crate) fn report_internal(
        &self,
        report: &mut Report,
        reader: TransactionId,
        position: usize,
        expected: Value,
    ) {
        report.add(Anomaly::INTERNAL, || {
            let fault = text!("but its own earlier steps imply {}", &expected);
            self.wrong_read(reader, position, fault, [("expected", expected)])
        });
    }

    /// Reports the replies that do not match their requests.
    pub(crate) fn report_mismatches(&self, report: &mut Report) {
        for mismatch in &self.mismatches {
            let span = self.span(mismatch.transaction);
            report.add(Anomaly::REPLY_MISMATCH, || Case {
                text: text!(
                    "the reply to {} does not match its request: the request was {}, and the reply \
                     was {}.",
                    transaction(span.index),
                    &mismatch.expected,
                    &mismatch.found
                ),
                operations: vec![span.invoked_index, span.index],
                violating: vec![span.index],
                subjects: Vec::new(),
                value: Value::record([
                    ("op", self.operation_value(mismatch.transaction)),
                    ("expected", mismatch.expected.clone()),
                    ("found", mismatch.found.clone()),
                ]),
            });
        }
    }

    /// Reports a read of an element that no transaction tried to write. If that is uncertain,
    /// returns the reason instead.
    pub(crate) fn report_unwritten(
        &self,
        report: &mut Report,
        reader: TransactionId,
        position: usize,
        element: ElementId,
    ) -> Option<String> {
        if self.lost_writes {
            let (index, element) = (self.span(reader).index, self.interner.element_value(element));
            return Some(format!(
                "Transaction {index} read {}, which no recorded transaction wrote, but the writes \
                 of some transactions of unknown outcome were not recorded. Record the value of \
                 every invocation.",
                Json(&element)
            ));
        }
        report.add(Anomaly::UNWRITTEN_READ, || {
            let (key, element) = self.named(element);
            let fault = text!("but no transaction wrote {} to that key", &element);
            let subjects = vec![Subject::entry(&key, &element)];
            Case { subjects, ..self.wrong_read(reader, position, fault, [("element", element)]) }
        });
        None
    }

    /// Reports a read of a write that never became final: of a failed transaction, or overwritten
    /// by its own.
    pub(crate) fn report_dirty_read(
        &self,
        report: &mut Report,
        anomaly: Anomaly,
        reader: TransactionId,
        position: usize,
        element: ElementId,
        writer: TransactionId,
    ) {
        report.add(anomaly, || {
            let (key, element) = self.named(element);
            let (index, writer_index) = (self.span(reader).index, self.span(writer).index);
            let writer_name = transaction(writer_index);
            let fault = match (anomaly == Anomaly::G1A, D::IS_LIST) {
                (true, true) => text!("but {}, which appended {}, failed", writer_name, &element),
                (true, false) => text!("but {}, which wrote it, failed", writer_name),
                (false, true) => {
                    text!(
                        "but {} appended more after {} before it committed",
                        writer_name,
                        &element
                    )
                }
                (false, false) => text!("which {} wrote and then overwrote", writer_name),
            };
            let subjects = vec![Subject::entry(&key, &element)];
            // For a register, the micro-operation already names the element.
            let element = D::IS_LIST.then_some(("element", element));
            let entries = [("writer", self.operation_value(writer))].into_iter().chain(element);
            let case = self.wrong_read(reader, position, fault, entries);
            Case { operations: vec![writer_index, index], subjects, ..case }
        });
    }

    /// The key of an element, and the element.
    fn named(&self, element: ElementId) -> (Value, Value) {
        (
            self.interner.key_value(self.interner.key_of(element)),
            self.interner.element_value(element),
        )
    }

    /// Why a history with an element of unknown origin cannot be judged as upstream does.
    pub(crate) fn unknown_writer(&self, element: ElementId) -> Unusable {
        let (key, element) = self.named(element);
        Unusable::UnknownWriter { key: Json(&key).to_string(), element: Json(&element).to_string() }
    }
}
