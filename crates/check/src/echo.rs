//! Checks that every echo is returned unchanged.

use std::collections::VecDeque;

use crate::wording::{node_of, report_first};
use crate::{
    Checker, Finding, FindingKind, Mode, Operation, OperationKind, Pairing, Piece, Process,
    Requirement, Validity, Value, Verdict, text,
};

/// How many requests are remembered, to find the one that a wrong reply belongs to.
const RECENT_LIMIT: usize = 64;

/// Compares the payload of every `echo` with that of its reply.
///
/// In strict mode, a successful operation must return the payload, either under `:echo` as
/// Maelstrom records it or as its value. A failed operation is neither right nor wrong. A history
/// without a successful operation is unknown, not valid.
///
/// [`Mode::Compat`] follows Maelstrom: an operation that failed or never completed counts as wrong,
/// one of unknown outcome is ignored, and an empty history is valid.
///
/// A finding names the recent request that the reply belongs to, if there is one.
///
/// Stores the open operations and the wrong replies; takes constant time per operation. `:errors`
/// lists `["Expected a message with :echo" payload "But received" reply]`, in the history's order
/// (upstream's order is that of its hash table).
#[derive(Debug)]
pub struct Echo {
    mode: Mode,
    open: Pairing<(u64, Value)>,
    /// The latest requests: invocation index and payload.
    recent: VecDeque<(u64, Value)>,
    ok_count: u64,
    errors: Vec<Wrong>,
}

/// A reply that does not match its request.
#[derive(Debug)]
struct Wrong {
    process: Process,
    /// The indices of the invocation and, if there is one, the completion.
    operations: Vec<u64>,
    sent: Value,
    received: Value,
    /// The index of another operation that sent what this one received.
    owner: Option<u64>,
}

impl Echo {
    /// A checker in this mode.
    pub fn new(mode: Mode) -> Self {
        let (open, recent) = (Pairing::new(), VecDeque::new());
        Self { mode, open, recent, ok_count: 0, errors: Vec::new() }
    }

    fn remember(&mut self, request: (u64, Value)) {
        if self.recent.len() == RECENT_LIMIT {
            self.recent.pop_front();
        }
        self.recent.push_back(request);
    }
}

impl Checker for Echo {
    fn observe(&mut self, operation: &Operation) {
        if !operation.is_client() {
            return;
        }
        let begun = match operation.kind {
            OperationKind::Invoke => {
                self.open.begin(operation.process, (operation.index, operation.value.clone()));
                self.remember((operation.index, operation.value.clone()));
                return;
            }
            OperationKind::Ok | OperationKind::Fail | OperationKind::Info => {
                self.open.end(operation.process)
            }
        };
        let Some((index, sent)) = begun else { return };
        let judged = match operation.kind {
            OperationKind::Ok => {
                self.ok_count += 1;
                true
            }
            OperationKind::Fail => self.mode == Mode::Compat,
            OperationKind::Invoke | OperationKind::Info => false,
        };
        let echo = operation.value.get("echo");
        let is_same = echo.unwrap_or(&Value::Nil) == &sent
            || (self.mode == Mode::Strict && operation.value == sent);
        if judged && !is_same {
            let operations = vec![index, operation.index];
            let owner =
                self.recent.iter().rfind(|(_, other)| Some(other) == echo).map(|(owner, _)| *owner);
            self.errors.push(Wrong {
                process: operation.process,
                operations,
                sent,
                received: operation.value.clone(),
                owner,
            });
        }
    }

    fn has_violation(&self) -> bool {
        !self.errors.is_empty()
    }

    fn requirement(&self) -> Requirement {
        self.mode.requirement()
    }

    fn finish(mut self: Box<Self>) -> Verdict {
        if self.mode == Mode::Compat {
            let unanswered = std::mem::take(&mut self.open).into_open();
            let sent = unanswered.into_iter().filter(|(_, (_, sent))| !sent.is_nil());
            self.errors.extend(sent.map(|(process, (index, sent))| Wrong {
                process,
                operations: vec![index],
                sent,
                received: Value::Nil,
                owner: None,
            }));
        }
        let nothing_succeeded = self.mode == Mode::Strict && self.ok_count == 0;
        let validity = match () {
            () if !self.errors.is_empty() => Validity::Invalid,
            () if nothing_succeeded => Validity::Unknown,
            () => Validity::Valid,
        };
        let mut findings = Vec::new();
        report_first(
            &mut findings,
            &self.errors,
            ["reply was wrong", "replies were wrong"],
            Wrong::finding,
        );
        if nothing_succeeded {
            findings.push(Finding::new("No echo succeeded, so nothing was checked.", []));
        }
        let errors = Value::List(self.errors.into_iter().map(Wrong::into_value).collect());
        Verdict { findings, ..Verdict::new(validity, [("errors", errors)]) }
    }
}

impl Wrong {
    fn finding(&self) -> Finding {
        let Self { process, operations, sent, received, owner } = self;
        let echoed = received.get("echo").unwrap_or(received);
        let mut text =
            text!("{} was asked to echo {}, but returned {}", node_of(*process), sent, echoed);
        let violating = operations.clone();
        let mut operations = operations.clone();
        if let Some(owner) = *owner {
            operations.push(owner);
            text.push_str(", the payload of ");
            text.push(Piece::Operation { operation: owner, text: "another request".to_owned() });
        }
        text.push_str(".");
        Finding::of(FindingKind::WrongEcho, text.capitalized(), operations).violated_by(violating)
    }

    fn into_value(self) -> Value {
        Value::Vector(vec![
            Value::string("Expected a message with :echo"),
            self.sent,
            Value::string("But received"),
            self.received,
        ])
    }
}
