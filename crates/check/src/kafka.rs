//! Checks that logs keep all messages in one order, and that polls return them.

mod anomaly;
mod contents;
mod cycles;
mod evidence;
mod lag;
mod ledger;
mod logs;
mod positions;
mod report;
mod unseen;

use self::ledger::{Beginning, Function, Ledger};
use crate::moment::Moment;
use crate::{Checker, Mode, Operation, OperationKind, Pairing, Requirement, Stats, Value, Verdict};

/// Checks append-only logs with offsets, as in Kafka and the workload of that name.
///
/// Operations are `send`, `poll` and `txn`, whose values are lists of steps: `[:send key message]`,
/// which comes back as `[:send key [offset message]]`, and `[:poll]`, which comes back as
/// `[:poll {key [[offset message] …]}]`. `assign` and `subscribe` say which keys a process polls;
/// other functions are ignored. A message is sent to a key once; offsets may be sparse, and up to
/// 64 bits wide.
///
/// The order of each key's messages is derived from all acknowledged sends and all polls. Then the
/// checker looks for:
///
/// - `lost-write`: an acknowledged message that was never polled, though a later one of its key
///   was.
/// - `unseen`: an acknowledged message that was never polled.
/// - `G1a`: a poll of a message whose send failed.
/// - `inconsistent-offsets`: two messages at one offset.
/// - `duplicate`: one message at two offsets.
/// - `poll-skip`, `nonmonotonic-poll`: a process whose next poll skipped messages, or did not
///   advance.
/// - `int-poll-skip`, `int-nonmonotonic-poll`: the same within one poll or transaction.
/// - `nonmonotonic-send`, `int-nonmonotonic-send`: a later send that got a lower offset, within or
///   across operations.
/// - `precommitted-read`: a transaction that polled what it was sending itself.
/// - `G1c`, `G1c-process`, `G1c-realtime`: a dependency cycle, such as a poll that ended before the
///   send began.
///
/// Upstream allows `int-send-skip` and, if any client subscribes, `poll-skip` and
/// `nonmonotonic-poll`: they are reported, and leave the history valid.
///
/// Strict mode finds three more things: `unsent-read`, a polled message that was never sent
/// (upstream gives up on it); a skip or a step back across a poll that returned nothing for the
/// key; and sends that go back across an assignment of other keys. A history with no acknowledged
/// message or no polled message is unknown, and so is one whose messages may be unseen only because
/// the final polls failed. [`Mode::Compat`] gives upstream's verdict.
///
/// Time and memory are linear in the messages sent and polled, except for sorting them by offset;
/// each polled message takes about 16 bytes. Source, names and result keys: `jepsen.tests.kafka`.
/// `:errs` shows as many cases as it does there, and at most 256.
///
/// ```
/// use glomers_check::{History, Kafka, Mode, check};
///
/// /// Which anomalies a history of lines such as `0 ok send [[:send :x [0 1]]]` has. An operation
/// /// whose beginning is not among them begins just before it ends.
/// fn anomalies(lines: &[&str]) -> String {
///     let mut entries = Vec::new();
///     let mut open = Vec::new();
///     for line in lines {
///         let [process, kind, f, value] = line.splitn(4, ' ').collect::<Vec<_>>()[..] else {
///             panic!("{line}")
///         };
///         let mut entry = |kind| {
///             entries.push(format!(
///                 "{{:type :{kind}, :process {process}, :f :{f}, :value {value}}}\n"
///             ))
///         };
///         if kind == "invoke" {
///             open.push(process);
///         } else if !open.contains(&process) {
///             entry("invoke");
///         }
///         entry(kind);
///     }
///     let history = History::from_edn(&entries.concat()).expect("a history");
///     check(&history, Kafka::new(Mode::Strict))
///         .results
///         .get("error-types")
///         .expect("a key")
///         .to_string()
/// }
/// const SENT: [&str; 3] =
///     [
///         "0 ok send [[:send :x [0 1]]]",
///         "0 ok send [[:send :x [10 2]]]",
///         "0 ok send [[:send :x [20 3]]]",
///     ];
/// fn after_sends(lines: &[&'static str]) -> String {
///     anomalies(&[&SENT, lines].concat())
/// }
///
/// // Gaps between offsets are allowed.
/// assert_eq!(after_sends(&["1 ok poll [[:poll {:x [[0 1] [10 2] [20 3]]}]]"]), "()");
/// // Message 2 is never polled, though 3 was, and the poll jumped over it.
/// assert_eq!(
///     after_sends(&["1 ok poll [[:poll {:x [[0 1] [20 3]]}]]"]),
///     "(:int-poll-skip :lost-write :unseen)"
/// );
/// // Message 3 is never polled; it may yet be, but not before the end.
/// assert_eq!(after_sends(&["1 ok poll [[:poll {:x [[0 1] [10 2]]}]]"]), "(:unseen)");
/// // A second process that starts in the middle and jumps, after a first one that saw all.
/// let seen = "1 ok poll [[:poll {:x [[0 1] [10 2] [20 3]]}]]";
/// assert_eq!(
///     after_sends(&[
///         seen,
///         "2 ok poll [[:poll {:x [[0 1]]}]]",
///         "2 ok poll [[:poll {:x [[20 3]]}]]"
///     ]),
///     "(:poll-skip)"
/// );
/// // It goes back, from one poll to the next, and within one.
/// assert_eq!(after_sends(&[seen, "1 ok poll [[:poll {:x [[20 3]]}]]"]), "(:nonmonotonic-poll)");
/// assert_eq!(
///     after_sends(&[seen, "2 ok poll [[:poll {:x [[10 2] [0 1]]}]]"]),
///     "(:int-nonmonotonic-poll)"
/// );
/// // Not so after it was assigned other keys in between.
/// assert_eq!(after_sends(&[seen, "1 ok assign [:y]", "1 ok poll [[:poll {:x [[20 3]]}]]"]), "()");
/// // Two messages at one offset; one message at two.
/// assert_eq!(
///     after_sends(&[seen, "0 ok send [[:send :x [20 4]]]", "2 ok poll [[:poll {:x [[20 4]]}]]"]),
///     "(:inconsistent-offsets)"
/// );
/// assert_eq!(
///     after_sends(&["1 ok poll [[:poll {:x [[0 1] [10 2] [20 3] [30 3]]}]]"]),
///     "(:duplicate :int-nonmonotonic-poll :int-poll-skip)"
/// );
/// // A later send with a lower offset.
/// assert_eq!(
///     after_sends(&[
///         "0 ok send [[:send :x [5 4]]]",
///         "1 ok poll [[:poll {:x [[0 1] [5 4] [10 2] [20 3]]}]]",
///     ]),
///     "(:nonmonotonic-send)"
/// );
/// // A message whose send failed, and one that was never sent.
/// assert_eq!(
///     after_sends(&[
///         "0 fail send [[:send :x 4]]",
///         "1 ok poll [[:poll {:x [[0 1] [10 2] [20 3] [30 4]]}]]",
///     ]),
///     "(:G1a)"
/// );
/// assert_eq!(
///     after_sends(&["1 ok poll [[:poll {:x [[0 1] [10 2] [20 3] [30 9]]}]]"]),
///     "(:unsent-read)"
/// );
/// // A poll that ended before the message was sent.
/// assert_eq!(
///     anomalies(&[
///         "1 ok poll [[:poll {:x [[0 1]]}]]",
///         "0 invoke send [[:send :x 1]]",
///         "0 ok send [[:send :x [0 1]]]",
///     ]),
///     "(:G1c-realtime)"
/// );
/// // Transactions: one that polls what it sends, one whose sends go back, one whose sends others
/// // interleave.
/// assert_eq!(
///     anomalies(&["0 ok txn [[:send :x [0 1]] [:poll {:x [[0 1]]}]]"]),
///     "(:precommitted-read)"
/// );
/// assert_eq!(
///     anomalies(&[
///         "0 ok txn [[:send :x [1 1]] [:send :x [0 2]]]",
///         "1 ok poll [[:poll {:x [[0 2] [1 1]]}]]",
///     ]),
///     "(:int-nonmonotonic-send)"
/// );
/// let interleaved =
///     ["0 ok txn [[:send :x [0 1]] [:send :x [2 3]]]", "1 ok send [[:send :x [1 2]]]"];
/// assert_eq!(
///     anomalies(&[&interleaved[..], &["1 ok poll [[:poll {:x [[0 1] [1 2] [2 3]]}]]"]].concat()),
///     "(:int-send-skip)"
/// );
/// ```
pub struct Kafka {
    mode: Mode,
    /// Maelstrom's verdict also depends on these statistics.
    stats: Stats,
    ledger: Ledger,
    open: Pairing<Open>,
    /// The number of invocations and completions so far.
    event_count: u32,
    has_subscribers: bool,
    /// The different errors of sends and polls of unknown outcome, in the order of their first
    /// appearance.
    causes: Vec<Value>,
    /// The first operation that was not understood, and why.
    unreadable: Option<(Moment, String)>,
}

/// How many different errors are reported.
const CAUSE_LIMIT: usize = 256;

/// An operation that has begun.
struct Open {
    beginning: Beginning,
    operation: Operation,
}

impl Kafka {
    /// A checker in this mode.
    pub fn new(mode: Mode) -> Self {
        Self {
            mode,
            stats: Stats::new(Mode::Compat),
            ledger: Ledger::default(),
            open: Pairing::new(),
            event_count: 0,
            has_subscribers: false,
            causes: Vec::new(),
            unreadable: None,
        }
    }

    fn push(&mut self, function: Function, operation: &Operation, begun: Beginning, event: u32) {
        if let Err(reason) = self.ledger.push(function, operation, begun, event) {
            self.unreadable.get_or_insert_with(|| (Moment::of(operation), reason));
        }
    }
}

impl Checker for Kafka {
    fn observe(&mut self, operation: &Operation) {
        self.stats.observe(operation);
        let Some(function) = Function::named(&operation.f).filter(|_| operation.is_client()) else {
            return;
        };
        let event = self.event_count;
        self.event_count += 1;
        self.has_subscribers |= function == Function::Subscribe;
        let here = Beginning { moment: Moment::of(operation), event };
        if operation.is_invoke() {
            let open = Open { beginning: here, operation: operation.clone() };
            if let Some(Open { beginning, operation }) = self.open.begin(operation.process, open)
                && let Some(function) = Function::named(&operation.f)
            {
                let lost = Operation { kind: OperationKind::Info, ..operation };
                self.push(function, &lost, beginning, beginning.event);
            }
            return;
        }
        let begun = self.open.end(operation.process).map_or(here, |open| open.beginning);
        if operation.kind == OperationKind::Info
            && function.has_messages()
            && self.causes.len() < CAUSE_LIMIT
        {
            let cause = operation.error.clone().unwrap_or_default();
            if !self.causes.contains(&cause) {
                self.causes.push(cause);
            }
        }
        self.push(function, operation, begun, event);
    }

    fn requirement(&self) -> Requirement {
        self.mode.requirement().whole()
    }

    fn finish(mut self: Box<Self>) -> Verdict {
        // Operations that never completed may have taken effect.
        for (_, Open { beginning, operation }) in std::mem::take(&mut self.open).into_open() {
            if let Some(function) =
                Function::named(&operation.f).filter(|function| function.has_messages())
            {
                let unended = Operation { kind: OperationKind::Info, ..operation };
                self.push(function, &unended, beginning, beginning.event);
            }
        }
        report::verdict(*self)
    }
}
