//! The events of a run, for its observers.

use std::fmt;
use std::time::Duration;

use glomers_check::Operation;
use glomers_node::Time;
use glomers_protocol::NodeId;
use glomers_protocol::text::node_or_host;
use glomers_text::{count, excerpt};
use glomers_world::{ExitReport, World};

use crate::account::Account;
use crate::test_host::CaseFailure;

/// Observes a run: the only interface between running and reporting.
pub trait Observer {
    /// Called for every event.
    fn event(&mut self, event: &Event<'_>);
    /// Receives the whole record of each invocation and completion. The run's own checkers are fed
    /// from here.
    fn operation(&mut self, operation: Operation);
    /// Called after every turn of the event loop, for showing progress.
    fn turn(&mut self, world: &World, elapsed: Time);
    /// Whether the run has already failed, so that it can end early. Called once per turn if the
    /// plan has `fail_fast`.
    fn has_failed(&self) -> bool {
        false
    }
}

/// What happens in a run.
#[derive(Debug)]
pub enum Event<'a> {
    /// A node's process is about to start.
    Launching {
        /// Its id.
        node: &'a NodeId,
    },
    /// Every node has answered init and the first operation may start.
    Ready {
        /// How long that took.
        after: Time,
    },
    /// A fault begins or ends.
    Fault {
        /// The time since the start of the workload.
        at: Time,
        /// The fault in script syntax: `cut n1 from n2, n3`.
        fault: &'a str,
        /// Whether it begins; otherwise it ends.
        has_begun: bool,
    },
    /// A node exited unexpectedly.
    NodeExited {
        /// The node, its exit status and its last output.
        exit: &'a ExitReport,
    },
    /// A node broke the protocol.
    ProtocolViolation {
        /// The node and its violation, in one sentence, escaped and shortened.
        text: &'a str,
    },
    /// An assertion of a node does not hold.
    AssertionViolated {
        /// The assertion and its node, in one sentence, escaped and shortened.
        text: &'a str,
    },
    /// No more operations are invoked; those in progress may still complete.
    Draining {
        /// Whether these are the final operations; otherwise the time limit was reached.
        is_final: bool,
        /// How many operations are still in progress.
        operations: usize,
    },
    /// Every fault is healed; the nodes may recover for this long before the final operations.
    Recovering {
        /// The recovery time.
        pause: Duration,
    },
    /// The final operations begin.
    Finishing,
    /// A violation was found, and the run ends.
    FailedFast,
    /// The nodes are being stopped.
    TearingDown,
    /// The servers could not be started, and the run ends.
    StartFailed {
        /// A likely cause.
        hint: Option<&'static str>,
    },
    /// Cases have failed in the execution of a test whose completion comes next. Pass it to the
    /// `Analysis`, which rules on them. Logs omit it.
    CasesFailed(&'a [CaseFailure]),
    /// The last event, with facts for the verdict. Logs omit it.
    Ended(&'a Account),
}

/// The maximum length of a fault in a log line, in characters.
const FAULT_CHARS: usize = 160;

impl fmt::Display for Event<'_> {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::StartFailed { .. } => formatter.write_str("The servers could not be started"),
            Self::Launching { node } => write!(formatter, "Launching {node}"),
            Self::Ready { after } => {
                let after_ms = after.since(Time::ZERO).as_secs_f64() * 1e3;
                write!(
                    formatter,
                    "All nodes were initialized in {after_ms:.0} ms; starting the clients"
                )
            }
            // A fault on individual links of many nodes takes thousands of characters. `faults.txt`
            // has the full text.
            Self::Fault { at, fault, has_begun } => {
                let what = if *has_begun { "fault starts" } else { "fault ends" };
                let at_s = at.as_ns() as f64 / 1e9;
                write!(formatter, "{at_s:.3} s  {what}: {}", excerpt(fault, FAULT_CHARS))
            }
            Self::NodeExited { exit } => {
                let noun = node_or_host(exit.node.as_str());
                write!(formatter, "{noun} {} {}", exit.node, exit.status_in_words())
            }
            Self::ProtocolViolation { text } | Self::AssertionViolated { text } => {
                formatter.write_str(text)
            }
            Self::Draining { is_final, operations } => {
                let what = if *is_final {
                    "The last operation was invoked"
                } else {
                    "The time limit was reached"
                };
                match *operations as u64 {
                    0 => formatter.write_str(what),
                    1 => write!(formatter, "{what}; 1 operation is still in progress"),
                    many => write!(
                        formatter,
                        "{what}; {} are still in progress",
                        count(many, "operation")
                    ),
                }
            }
            Self::Recovering { pause } => {
                write!(
                    formatter,
                    "Waiting {} s for the nodes to recover before the final operations",
                    pause.as_secs_f64()
                )
            }
            Self::Finishing => formatter.write_str("Starting the final operations"),
            Self::FailedFast => formatter.write_str("A violation was found; stopping the run"),
            Self::CasesFailed(_) => formatter.write_str("The test has failed"),
            Self::Ended(_) => formatter.write_str("The run has ended"),
            Self::TearingDown => formatter.write_str("Stopping the nodes"),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_fault_takes_one_line_however_many_nodes_it_affects() {
        let at = Time::from_ns(1_234_567_890);
        let fault = format!(
            "cut n1 from {}",
            (2..200).map(|node| format!("n{node}, ")).collect::<String>()
        );
        let line = Event::Fault { at, fault: &fault, has_begun: true }.to_string();
        assert!(line.starts_with("1.235 s  fault starts: cut n1 from n2, n3"), "{line}");
        assert!(line.chars().count() < 250 && line.contains('…'), "{line}");
        let line = Event::Fault { at, fault: "pause n1", has_begun: false }.to_string();
        assert_eq!(line, "1.235 s  fault ends: pause n1");
    }
}
