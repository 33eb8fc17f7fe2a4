//! Prints statements in the language of scripts. The parser returns them unchanged.

use std::fmt;
use std::time::Duration;

use glomers_protocol::NodeId;
use glomers_text::span::Span;
use glomers_world::stalls::Site;
use glomers_world::{MessageEnd, Side};

use super::fault::{ConnectionFault, DiskFault, Fault, NthMessage};
use super::links::BadLinks;
use super::statement::{Selector, Start, Statement, Trigger, TriggerEvent};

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

impl fmt::Display for ConnectionFault {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        let action = match self.held {
            None => "reset",
            Some(Side::Acceptor) => "hold replies on",
            Some(_) => "hold requests on",
        };
        match self.number {
            Some(number) => write!(formatter, "{action} connection {number}"),
            None => write!(formatter, "{action} this connection"),
        }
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
