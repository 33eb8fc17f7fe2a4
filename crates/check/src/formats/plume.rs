//! The text format of transactions of Plume, PolySI and IsoVista.

use rustc_hash::FxHashSet;

use super::steps::{Executed, StepFormat};
use crate::{OperationKind, Value};

/// `w(KEY,VALUE,SESSION,TRANSACTION)` and `r(…)`, with the lines of a transaction consecutive. A
/// transaction `-1` was aborted.
///
/// Keys start at 0: a read of 0 sees the initial value, unless an earlier line writes 0 to that
/// key, as the first transaction of some files does.
#[derive(Default)]
pub(super) struct Plume {
    /// The session and the number of the transaction whose lines are being read.
    current: (u64, u64),
    steps: Vec<Value>,
    /// The transactions that have ended.
    ended: FxHashSet<(u64, u64)>,
    /// The keys that 0 was written to, and those that were read with their initial value.
    zeros: FxHashSet<u64>,
    beginnings: FxHashSet<u64>,
}

impl StepFormat for Plume {
    fn read(&mut self, line: &str, executed: &mut Executed) -> Result<(), &'static str> {
        if line.trim().is_empty() {
            return Ok(());
        }
        let step = Step::of(line)
            .ok_or("`r(KEY,VALUE,SESSION,TRANSACTION)` or `w(…)`, with numeric arguments")?;
        if step.is_write && step.value == 0 && self.beginnings.contains(&step.key) {
            return Err("no write of 0 to a key whose initial value 0 was read on an earlier line");
        }
        if step
            .transaction
            .is_some_and(|transaction| self.ended.contains(&(step.session, transaction)))
        {
            return Err("the lines of a transaction to be consecutive");
        }
        self.add(&step, executed);
        Ok(())
    }

    /// Ends the transaction whose lines were read last.
    fn end(&mut self, executed: &mut Executed) {
        if !self.steps.is_empty() {
            self.ended.insert(self.current);
            executed.push(self.current.0, OperationKind::Ok, std::mem::take(&mut self.steps));
        }
    }
}

impl Plume {
    fn add(&mut self, step: &Step, executed: &mut Executed) {
        let value = match step.value {
            0 if step.is_write => {
                self.zeros.insert(step.key);
                Value::from(0_u64)
            }
            0 if !self.zeros.contains(&step.key) => {
                self.beginnings.insert(step.key);
                Value::Nil
            }
            value => Value::from(value),
        };
        let function = if step.is_write { "w" } else { "r" };
        let value = Value::Vector(vec![Value::keyword(function), Value::from(step.key), value]);
        match step.transaction {
            Some(transaction) => {
                if self.current != (step.session, transaction) {
                    self.end(executed);
                    self.current = (step.session, transaction);
                }
                self.steps.push(value);
            }
            // An aborted transaction's writes must never be read; its reads are irrelevant.
            None if step.is_write => executed.push(step.session, OperationKind::Fail, vec![value]),
            None => {}
        }
    }
}

/// Whether a line has this format.
pub(super) fn is_line(text: &str) -> bool {
    Step::of(text).is_some()
}

struct Step {
    is_write: bool,
    key: u64,
    value: u64,
    session: u64,
    /// `None` if it was aborted.
    transaction: Option<u64>,
}

impl Step {
    fn of(text: &str) -> Option<Self> {
        let (function, rest) = text.trim().split_once('(')?;
        let mut numbers = rest.strip_suffix(')')?.split(',').map(str::trim);
        let mut number = || numbers.next()?.parse::<u64>().ok();
        let (key, value, session) = (number()?, number()?, number()?);
        let transaction = match numbers.next()? {
            "-1" => None,
            text => Some(text.parse().ok()?),
        };
        let is_write = match function {
            "w" => true,
            "r" => false,
            _ => return None,
        };
        numbers.next().is_none().then_some(Self { is_write, key, value, session, transaction })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::formats::steps::StepReader;

    fn read(text: &str) -> Result<Vec<String>, String> {
        let mut reader = StepReader::<_, Plume>::new(text.as_bytes());
        let operations = std::iter::from_fn(|| reader.next_operation().transpose());
        operations
            .map(|operation| operation.map(|operation| operation.to_text_line().replace('\t', " ")))
            .collect::<Result<_, _>>()
            .map_err(|error| error.to_string())
    }

    #[test]
    fn consecutive_lines_are_a_transaction() {
        let lines = read("w(1,2,0,0)\nw(3,4,0,0)\nr(3,0,1,7)\nr(1,2,0,1)\n").unwrap();
        assert_eq!(
            lines,
            [
                "0 :invoke :txn [[:w 1 2] [:w 3 4]]",
                "0 :ok :txn [[:w 1 2] [:w 3 4]]",
                "1 :invoke :txn [[:r 3 nil]]",
                "1 :ok :txn [[:r 3 nil]]",
                "0 :invoke :txn [[:r 1 nil]]",
                "0 :ok :txn [[:r 1 2]]",
            ]
        );
    }

    #[test]
    fn zero_is_the_initial_value_unless_it_was_written() {
        assert_eq!(read("w(1,0,0,0)\nr(1,0,1,1)\n").unwrap()[3], "1 :ok :txn [[:r 1 0]]");
        assert_eq!(read("r(1,0,1,1)\n").unwrap()[1], "1 :ok :txn [[:r 1 nil]]");
        let error = read("r(1,0,1,1)\nw(1,0,0,0)\n").unwrap_err();
        assert!(error.contains("line 2") && error.contains("no write of 0"), "{error}");
    }

    #[test]
    fn aborted_writes_fail_and_aborted_reads_are_ignored() {
        assert_eq!(
            read("w(1,2,0,-1)\nr(1,2,0,-1)\n").unwrap(),
            ["0 :invoke :txn [[:w 1 2]]", "0 :fail :txn [[:w 1 2]]"]
        );
    }

    #[test]
    fn a_malformed_line_is_reported_with_its_number() {
        for (text, expected) in [
            ("w(1,2,0,0)\nw(1,2,0)\n", "line 2"),
            ("w(1,2,0,0,5)\n", "expected `r(KEY"),
            ("w(1,x,0,0)\n", "w(1,x,0,0)"),
            ("w(1,2,0,0)\nw(1,3,0,1)\nw(1,4,0,0)\n", "to be consecutive"),
        ] {
            let error = read(text).unwrap_err();
            assert!(error.contains(expected), "{error}");
        }
    }
}
