//! AWDIT's text format of transactions by session.

use super::steps::{Executed, StepFormat};
use crate::{OperationKind, Value};

/// `w KEY VALUE` and `r KEY VALUE`, with `-----` between transactions and `=====` between sessions.
#[derive(Default)]
pub(super) struct Awdit {
    session: u64,
    steps: Vec<Value>,
}

impl StepFormat for Awdit {
    fn read(&mut self, line: &str, executed: &mut Executed) -> Result<(), &'static str> {
        match Line::of(line).ok_or("`r KEY VALUE`, `w KEY VALUE`, `-----` or `=====`")? {
            Line::Step(step) => self.steps.push(step),
            Line::TransactionEnd => self.end(executed),
            Line::SessionEnd => {
                self.end(executed);
                self.session += 1;
            }
            Line::Blank => {}
        }
        Ok(())
    }

    fn end(&mut self, executed: &mut Executed) {
        executed.push(self.session, OperationKind::Ok, std::mem::take(&mut self.steps));
    }
}

/// Whether a line has this format.
pub(super) fn is_line(text: &str) -> bool {
    matches!(Line::of(text), Some(Line::Step(_) | Line::TransactionEnd | Line::SessionEnd))
}

enum Line {
    Step(Value),
    TransactionEnd,
    SessionEnd,
    Blank,
}

impl Line {
    fn of(text: &str) -> Option<Self> {
        let mut words = text.split_whitespace();
        Some(match (words.next(), words.next(), words.next(), words.next()) {
            (None, ..) => Self::Blank,
            (Some("-----"), None, ..) => Self::TransactionEnd,
            (Some("====="), None, ..) => Self::SessionEnd,
            (Some(function @ ("r" | "w")), Some(key), Some(value), None) => {
                let number = |text: &str| text.parse::<u64>().ok().map(Value::from);
                Self::Step(Value::Vector(vec![
                    Value::keyword(function),
                    number(key)?,
                    number(value)?,
                ]))
            }
            _ => return None,
        })
    }
}
