//! Fault scripts: which fault happens, when, and for how long.
//!
//! ```text
//! # A leader that is cut off, and a follower that dies meanwhile.
//! at 2s for 4s      cut n1 from n2, n3
//! at 4s             kill n2; at 4.5s pause n3
//! when n1 sends append_entries 10 times, after 50ms for 1s   kill n1
//! at 8s             heal
//! ```
//!
//! A run with random faults records them in this format, so that they can be replayed, edited and
//! shrunk.

mod events;
mod history;
pub(crate) mod length;
mod parse;
mod run;
mod words;

use std::fmt;
use std::ops::Range;
use std::time::Duration;

pub(super) use events::Event;
use glomers_protocol::NodeId;
use glomers_world::MessageEnd;
use glomers_world::internal::stalls::Site;
pub use history::of_history;
pub(super) use run::{Request, ScriptRun};

use super::fault::Fault;
use super::links::BadLinks;
use super::rules::NthMessage;
use crate::plan::cluster_file::varied::Rollout;
use crate::plan::span::Span;
use crate::plan::{FaultScript, Plan};
use crate::run::cluster::DiskFault;
use crate::run::requests::{Entry, Selector};

/// A one-line description of scripts.
pub const DOC: &str = "a file that lists faults and their times, for --nemesis-script FILE";

/// The language of scripts, for `glomers explain`.
pub const EXPLANATION: &str = r#"
Each statement has a start, an optional duration, and a fault. A statement ends
at a newline or a semicolon, and `#` starts a comment.

  at 2s for 4s    cut n1 from n2, n3
  at 4s           kill n2; at 4.5s pause n3
  at 8s           heal
  when n1 sends append_entries 10 times, after 50ms for 1s   kill n1

Start
  at TIME                     this long after the workload starts; list these
                              statements in order of time
  when NODE sends TYPE        the first time after the workload starts that the
  when NODE receives TYPE     node sends or receives a message of this type,
  when NODE logs "TEXT"       logs a line that contains the text, or begins a
  when NODE syncs             sync. Add `3 times` for the third time, and
                              `after TIME` for a delay. Each fires once.
  when api requests "insert into" from db
  when db answers "insert into" from api
                              the same for a request over TCP or UDP, or for
                              its reply, while that is in flight. Give its
                              first words, such as "PUT /users/*".
  when api requests point "UPDATE accounts" from db
                              the same by the name that a sweep reports, which
                              also selects prepared statements and scripts
  when api requests "SADD" from db with retries
                              fire again at each retry of that request, up to
                              10 times within 20 s
Duration
  for TIME                    without this, the fault lasts until `heal` or the
                              time limit

Faults
  cut n1, n2 from n3          drop messages between the two groups
  cut n1 to n2 and n2 to n3   drop messages in these directions
  lose 20%                    drop messages between nodes at random
  lose 20% on n1 to n2        drop messages on these links at random
  lose message 2 from n1 to n2
                              drop the second message sent during the fault
  delay message 2 from n1 to n2 by 1s
                              delay that message instead. In both statements,
                              one end may be a built-in service.
  slow n1 by 200ms            delay messages to and from these nodes
  delay n1 to n2 by 200ms     delay messages in this direction
  hold n1 to n2               keep messages until the fault ends; then they
                              arrive, even if the link is cut
  hold n1 to n2 once          keep only the next message
  duplicate 10% within 1s     deliver messages twice, up to 1 s apart
  reorder 10% within 1s       delay messages at random, by up to 1 s
  kill n1, n2                 kill nodes; they restart when the fault ends
  pause n1                    pause nodes; they resume when the fault ends
  skew n1 by -5s              set the time of day back (or ahead, with +5s); it
                              jumps to the true time when the fault ends
  stall n1 at write(state)    hold the next thread that is about to write to
                              this file, or to `stdout` or a `socket`. Other
                              calls work too: fsync(state), rename(). Add
                              `hit 2` for its second such call without a wait.
  stall n1 at 0x4a3f:9f3a01c2 the same at an instruction of one build, as a run
                              has recorded it. `store 1` moves on to just after
                              the first store of the function that it calls.
                              `worker` spares the thread that reads stdin.
  stall syncs on n1           no fsync returns until the fault ends
  fail syncs on n1            each fsync fails with EIO
  fail write 2 on n1          the second write to the node's files during the
                              fault fails with ENOSPC
  fail change on n1           the next call that creates, renames, removes or
                              resizes one of its files fails with EIO
  reset n1                    reset the TCP connections of these nodes
  reset n1 from n2            reset only those between the two groups
  reset this connection       reset only that of `requests` or `answers`. A
                              run records it by number: `reset connection 7`.
  hold replies on this connection
                              keep its replies (or `requests`) until the fault
                              ends, or the client gives up waiting
  deploy api                  send SIGTERM to these servers, and restart them
                              when they exit; kill them when the fault ends
  deploy db-1 with program=v2 the same, and restart them with this value of
                              `vary.program`, if `rolling.program` allows it
  run compact on db-1         run the command `operator.compact` of the cluster
                              file; the fault ends when the command does
  n4 joins                    add a new node to the cluster
  n2 leaves                   remove a node from the cluster permanently
  heal                        end all faults

Specify nodes by name or as `all`. After `from` and `to`, `others` also works.
Times need a unit: ns, us, ms, s, min or h. TEXT is a JSON string. `logs`,
`syncs`, `skew`, `stall`, `fail` and `reset` need virtual time.

Every run with faults writes them to faults.txt in its directory, in this
language, so you can replay, edit and reduce the faults of a random run.
"#;

/// The position of an error in a script, and what was expected there.
pub use crate::plan::document::Mistake as ScriptError;

/// Checks that a script can run in a cluster of these nodes.
///
/// # Errors
/// The first error in the script.
pub fn check(script: &FaultScript, nodes: &[NodeId]) -> Result<(), ScriptError> {
    statements(script, nodes).map(drop)
}

pub(crate) fn statements(
    script: &FaultScript,
    nodes: &[NodeId],
) -> Result<Vec<Statement>, ScriptError> {
    parse::statements(script.text(), nodes, &[], None, None)
}

/// The statements of a plan's script.
pub(crate) fn of_plan(plan: &Plan) -> Result<Vec<Statement>, ScriptError> {
    let Some(script) = &plan.nemesis_script else { return Ok(Vec::new()) };
    let drivers = plan.drivers();
    let commands = (!plan.has_unknown_cluster()).then(|| plan.operator_commands());
    let rollout = (!plan.has_unknown_cluster()).then(|| Rollout::of(plan));
    parse::statements(script.text(), &plan.nodes, &drivers, commands.as_deref(), rollout)
}

/// The statements of a script that may name any host of a plan.
pub(crate) fn in_plan(text: &str, plan: &Plan) -> Result<Vec<Statement>, ScriptError> {
    let drivers = plan.drivers();
    let commands = (!plan.has_unknown_cluster()).then(|| plan.operator_commands());
    parse::statements(text, &plan.nodes, &drivers, commands.as_deref(), None)
}

/// Statements as text, each with its time. Those that wait for a trigger have the time 0.
pub(crate) fn timed_lines(statements: &[Statement]) -> impl Iterator<Item = (Duration, String)> {
    let time = |statement: &Statement| match statement.start {
        Start::At(time) => time,
        Start::When { .. } => Duration::ZERO,
    };
    statements.iter().map(move |statement| (time(statement), statement.to_string()))
}

/// A script with these statements.
pub(crate) fn write(statements: &[Statement]) -> FaultScript {
    let text: String = statements.iter().map(|statement| format!("{statement}\n")).collect();
    FaultScript::new(text)
}

/// Removes statements. If a removed statement made a node join, that node is also removed from the
/// other statements.
pub(crate) fn remove(
    statements: &mut Vec<Statement>,
    is_removed: impl FnMut(&mut Statement) -> bool,
) {
    let removed: Vec<Statement> = statements.extract_if(.., is_removed).collect();
    for fault in removed.into_iter().filter_map(|statement| statement.fault) {
        if let Fault::Join(node) = fault {
            statements.retain_mut(|other| other.leave_out(&node));
        }
    }
}

/// One statement: a fault, or the end of all faults.
#[derive(Debug, Clone, PartialEq)]
pub(crate) struct Statement {
    pub(crate) start: Start,
    /// How long the fault lasts; otherwise until `heal`, or the end of the operations.
    pub(crate) lasts: Option<Duration>,
    /// The fault; `None` for `heal`.
    pub(crate) fault: Option<Fault>,
}

/// When a statement is executed.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum Start {
    /// This long after the start of the workload.
    At(Duration),
    /// Some time after an event of a node.
    When { trigger: Trigger, after: Duration },
}

/// An event that a statement waits for.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Trigger {
    pub(crate) node: NodeId,
    pub(crate) event: TriggerEvent,
    /// Which matching event triggers the statement, counted from 1.
    pub(crate) count: u64,
    /// Whether each retry of that request triggers the statement again.
    pub(crate) with_retries: bool,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum TriggerEvent {
    /// The node sends or receives a message of this type.
    Message(MessageEnd, String),
    /// The node logs a line that contains this text.
    Log(String),
    /// The node sends `peer` such a request, or replies to one.
    Request { is_reply: bool, selector: Selector, peer: NodeId },
    /// The node begins a sync.
    Sync,
}

impl TriggerEvent {
    /// Whether it is this request or reply, if the trigger's node has sent that.
    pub(crate) fn is_request(&self, entry: &Entry) -> bool {
        let Self::Request { is_reply, selector, peer } = self else { return false };
        let receiver = if entry.is_reply { &entry.src } else { &entry.dest };
        (*is_reply, peer) == (entry.is_reply, receiver) && entry.matches(selector)
    }
}

impl Statement {
    /// When its fault is active. With a trigger, the times count from that event.
    pub(crate) fn period(&self) -> Range<Duration> {
        let (Start::At(start) | Start::When { after: start, .. }) = self.start;
        start..start + self.lasts.unwrap_or_default()
    }

    /// Removes a node from the statement. Returns `false` if nothing is left of the statement.
    pub(crate) fn leave_out(&mut self, node: &NodeId) -> bool {
        if let Start::When { trigger, .. } = &self.start
            && (trigger.node == *node
                || matches!(&trigger.event, TriggerEvent::Request { peer, .. } if peer == node))
        {
            return false;
        }
        self.fault.as_mut().is_none_or(|fault| fault.leave_out(node))
    }
}

impl fmt::Display for Statement {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        match &self.start {
            Start::At(time) => write!(formatter, "at {}", Span(*time))?,
            Start::When { trigger: Trigger { node, event, count, with_retries }, after } => {
                write!(formatter, "when {node} {event}")?;
                if *count > 1 {
                    write!(formatter, " {count} times")?;
                }
                if *with_retries {
                    formatter.write_str(" with retries")?;
                }
                if !after.is_zero() {
                    write!(formatter, " after {}", Span(*after))?;
                }
            }
        }
        if let Some(duration) = self.lasts {
            write!(formatter, " for {}", Span(duration))?;
        }
        match &self.fault {
            Some(fault) => write!(formatter, " {fault}"),
            None => formatter.write_str(" heal"),
        }
    }
}

impl fmt::Display for TriggerEvent {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Message(MessageEnd::Sent, kind) => write!(formatter, "sends {kind}"),
            Self::Message(MessageEnd::Delivered, kind) => write!(formatter, "receives {kind}"),
            Self::Log(text) => write!(formatter, "logs {}", serde_json::Value::from(text.as_str())),
            Self::Request { is_reply, selector, peer } => {
                let verb = if *is_reply { "answers" } else { "requests" };
                let (keyword, words) = match selector {
                    Selector::Point(words) => (" point", words.as_str()),
                    Selector::FirstWords(words) => ("", words.as_str()),
                };
                write!(formatter, "{verb}{keyword} {} from {peer}", serde_json::Value::from(words))
            }
            Self::Sync => formatter.write_str("syncs"),
        }
    }
}

impl fmt::Display for NthMessage {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(formatter, "message {} from {} to {}", self.position, self.src, self.dest)
    }
}

impl fmt::Display for Fault {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Cut(links) => write!(formatter, "cut {links}"),
            Self::Flaky { links, probability } => {
                write!(formatter, "lose {} on {links}", Percent(*probability))
            }
            Self::Slow { nodes, delay } => {
                write!(formatter, "slow {} by {}", list(nodes), Span(*delay))
            }
            Self::Delay { links, delay } => write!(formatter, "delay {links} by {}", Span(*delay)),
            Self::Hold { links, is_once: false } => write!(formatter, "hold {links}"),
            Self::Hold { links, is_once: true } => write!(formatter, "hold {links} once"),
            Self::Lose { probability } => write!(formatter, "lose {}", Percent(*probability)),
            Self::Duplicate { probability, lag } => {
                write!(formatter, "duplicate {} within {}", Percent(*probability), Span(*lag))
            }
            Self::Reorder { probability, delay } => {
                write!(formatter, "reorder {} within {}", Percent(*probability), Span(*delay))
            }
            Self::OneMessage { message, delay: None } => write!(formatter, "lose {message}"),
            Self::OneMessage { message, delay: Some(delay) } => {
                write!(formatter, "delay {message} by {}", Span(*delay))
            }
            Self::Skew { nodes, offset_ns } => {
                let sign = if *offset_ns < 0 { '-' } else { '+' };
                let size = Span(Duration::from_nanos(offset_ns.unsigned_abs()));
                write!(formatter, "skew {} by {sign}{size}", list(nodes))
            }
            Self::Disk(DiskFault::Stall, nodes) => {
                write!(formatter, "stall syncs on {}", list(nodes))
            }
            Self::Disk(DiskFault::Failure, nodes) => {
                write!(formatter, "fail syncs on {}", list(nodes))
            }
            Self::Disk(DiskFault::Write(position), nodes) => {
                write!(formatter, "fail write {position} on {}", list(nodes))
            }
            Self::Disk(DiskFault::Change, nodes) => {
                write!(formatter, "fail change on {}", list(nodes))
            }
            Self::Reset { nodes, peers: None } => write!(formatter, "reset {}", list(nodes)),
            Self::Reset { nodes, peers: Some(peers) } => {
                write!(formatter, "reset {} from {}", list(nodes), list(peers))
            }
            Self::Connection(fault) => fault.fmt(formatter),
            Self::Deploy(nodes, None) => write!(formatter, "deploy {}", list(nodes)),
            Self::Deploy(nodes, Some(change)) => {
                write!(formatter, "deploy {} with {change}", list(nodes))
            }
            Self::Kill(nodes) => write!(formatter, "kill {}", list(nodes)),
            Self::Pause(nodes) => write!(formatter, "pause {}", list(nodes)),
            Self::Stall { node, site: Site { point, hit, stores, is_of_worker } } => {
                let worker = if *is_of_worker { " worker" } else { "" };
                write!(formatter, "stall {node} at {point}{worker}")?;
                if *hit > 1 {
                    write!(formatter, " hit {hit}")?;
                }
                if *stores > 0 {
                    write!(formatter, " store {stores}")?;
                }
                Ok(())
            }
            Self::Join(node) => write!(formatter, "{node} joins"),
            Self::Leave(node) => write!(formatter, "{node} leaves"),
            Self::Run { command, node } => write!(formatter, "run {command} on {node}"),
        }
    }
}

/// `n1 from n2, n3` where two groups are cut off from each other, otherwise
/// `n1 to n2, n3 and n2 to n1`.
impl fmt::Display for BadLinks {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        if let Some((one, other)) = self.groups() {
            return write!(formatter, "{} from {}", sorted(one), sorted(other));
        }
        let describe = |(sources, dests)| format!("{} to {}", sorted(sources), sorted(dests));
        let groups: Vec<String> = self.by_sender().into_iter().map(describe).collect();
        formatter.write_str(&if groups.is_empty() { list(&[]) } else { groups.join(" and ") })
    }
}

/// Sorts and lists nodes, since links keep them in no useful order.
fn sorted(mut nodes: Vec<NodeId>) -> String {
    nodes.sort_by(|one, other| one.counted().cmp(&other.counted()));
    list(&nodes)
}

fn list(nodes: &[NodeId]) -> String {
    if nodes.is_empty() {
        return "nobody".to_owned();
    }
    nodes.iter().map(NodeId::as_str).collect::<Vec<_>>().join(", ")
}

/// A probability in script syntax: the shortest text that parses to the same number.
struct Percent(f64);

impl fmt::Display for Percent {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        let percent = format!("{}", self.0 * 100.0);
        match percent.parse::<f64>() {
            Ok(number) if number / 100.0 == self.0 => write!(formatter, "{percent}%"),
            _ => write!(formatter, "{}", self.0),
        }
    }
}

#[cfg(test)]
mod tests;
