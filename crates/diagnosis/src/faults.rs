//! The faults that touched some nodes in a period. Every trail takes its faults from here.

use std::ops::Range;

use glomers_check::{CompactSort, Text, text};
use glomers_protocol::NodeId;
use glomers_run::nemeses::Targets;
use glomers_trace::{HostEvent, Position};

use crate::recording::{Fault, Incident, LateMessage, Recording};
use crate::step::{Importance, Step};
use crate::wording::{clip, names, seconds};

/// How much of a fault's description a step quotes, in characters.
const DESCRIPTION_CHARS: usize = 600;
/// How many faults precede the steps of a cause when a report is short of room.
const KEY_FAULTS: usize = 2;
/// The same for a shrunk run, whose failure needs each of its faults.
const KEY_FAULTS_OF_SHRUNK: usize = 4;

/// A fault of any kind, from its start to its end.
pub(crate) struct Disruption<'a> {
    pub(crate) began: Position,
    pub(crate) ended: Option<Position>,
    source: Source<'a>,
}

enum Source<'a> {
    Rule(&'a Fault),
    /// It lasts until the message arrives.
    Late(&'a Fault, LateMessage<'a>),
    /// The kills or the pauses that began together and ended together.
    Incidents(Vec<&'a Incident>),
}

/// Each fault that touched one of `nodes` in a range of sequence numbers, in order of their starts.
pub(crate) fn touching<'a>(
    run: &'a Recording,
    nodes: &[&NodeId],
    period: &Range<u64>,
) -> Vec<Disruption<'a>> {
    let mut faults = all(run);
    faults.retain(|fault| {
        fault.overlaps(period) && nodes.iter().any(|node| fault.touches(run, node))
    });
    faults
}

/// All faults of a run, in order of their starts.
pub(crate) fn all(run: &Recording) -> Vec<Disruption<'_>> {
    let mut faults = kills_and_pauses(run);
    faults.extend(run.faults.iter().map(|fault| Disruption::of_rule(run, fault)));
    faults.compact_sort_by_key(|fault| fault.began);
    faults
}

fn kills_and_pauses(run: &Recording) -> Vec<Disruption<'_>> {
    let mut faults: Vec<Disruption<'_>> = Vec::new();
    for (index, start) in run.incidents.iter().enumerate() {
        let is_end: fn(&Incident) -> bool = match start.event {
            HostEvent::Killed => |end| matches!(end.event, HostEvent::Added(_)),
            HostEvent::Paused => |end| end.event == HostEvent::Resumed || end.is_crash(),
            _ => continue,
        };
        let mut later = run.incidents[index + 1..].iter();
        let end = later.find(|end| end.node == start.node && is_end(end)).map(|end| end.at);
        if let Some(Disruption { began, ended, source: Source::Incidents(group) }) =
            faults.last_mut()
            && (began.time, &group[0].event) == (start.at.time, &start.event)
            && ended.map(|at| at.time) == end.map(|at| at.time)
        {
            group.push(start);
        } else {
            let source = Source::Incidents(vec![start]);
            faults.push(Disruption { began: start.at, ended: end, source });
        }
    }
    faults
}

/// The steps for faults, the most relevant first. Those of the period lead: those that the steps of
/// the cause refer to, then those that stop a node or a link, and among equals the latest.
pub(crate) fn steps(
    run: &Recording,
    mut faults: Vec<Disruption<'_>>,
    period: &Range<u64>,
    cause: &[Step],
    is_shrunk: bool,
) -> Vec<Step> {
    faults.compact_sort_by_key(|fault| {
        let is_cited = cause.iter().any(|step| fault.explains(step));
        let is_total = fault.rule().is_none_or(Fault::is_partition);
        std::cmp::Reverse((fault.overlaps(period), is_cited, is_total, fault.began))
    });
    let key_faults = if is_shrunk { KEY_FAULTS_OF_SHRUNK } else { KEY_FAULTS };
    let mut steps = Vec::new();
    for (rank, fault) in faults.iter().enumerate() {
        let importance = if rank < key_faults { Importance::Key } else { Importance::Normal };
        let (start, end) =
            fault.steps(run, |end| rank < key_faults && period.contains(&end.sequence));
        steps.push(start.of(importance));
        steps.extend(end.map(|end| end.of(Importance::Minor)));
    }
    steps
}

impl<'a> Disruption<'a> {
    fn of_rule(run: &'a Recording, fault: &'a Fault) -> Self {
        if let Some(late @ LateMessage { message, .. }) = run.late_message(fault) {
            let ended = message.arrival().or(message.loss().map(|(at, _)| at));
            return Self { began: message.sent, ended, source: Source::Late(fault, late) };
        }
        let ended = if fault.is_instant { Some(fault.began) } else { fault.ended };
        Self { began: fault.began, ended, source: Source::Rule(fault) }
    }

    /// `None` for a kill or a pause.
    pub(crate) fn rule(&self) -> Option<&'a Fault> {
        match self.source {
            Source::Rule(fault) | Source::Late(fault, _) => Some(fault),
            Source::Incidents(_) => None,
        }
    }

    /// The nodes that it killed.
    pub(crate) fn killed(&self) -> impl Iterator<Item = &'a NodeId> {
        self.kills().map(|kill| &kill.node)
    }

    pub(crate) fn kills(&self) -> impl Iterator<Item = &'a Incident> {
        self.incidents().iter().copied().filter(|incident| incident.is_crash())
    }

    /// Whether a step is one of its kills or pauses, or its late message.
    pub(crate) fn includes(&self, step: &Step) -> bool {
        self.incidents().iter().any(|incident| incident.at.sequence == step.sequence)
            || self.delays(step)
    }

    /// Whether a step is that of its late message.
    pub(crate) fn delays(&self, step: &Step) -> bool {
        matches!(self.source, Source::Late(_, late) if late.shown().sequence() == step.sequence)
    }

    fn incidents(&self) -> &[&'a Incident] {
        match &self.source {
            Source::Incidents(group) => group,
            Source::Rule(_) | Source::Late(..) => &[],
        }
    }

    fn explains(&self, step: &Step) -> bool {
        let is_active = self.overlaps(&(step.sequence..step.sequence + 1));
        let may_drop = is_active && self.rule().is_none_or(|fault| fault.affects_messages);
        self.includes(step) || (may_drop && !step.lost.is_empty())
    }

    fn overlaps(&self, period: &Range<u64>) -> bool {
        self.began.sequence < period.end && self.ended.is_none_or(|at| at.sequence >= period.start)
    }

    fn touches(&self, run: &Recording, node: &NodeId) -> bool {
        let Some(fault) = self.rule() else {
            return self.incidents().iter().any(|incident| incident.node == *node);
        };
        match &fault.targets {
            Targets::All => true,
            Targets::Links(links) => links.iter().any(|(src, dest)| src == node || dest == node),
            Targets::LateMessage(message, _) => message.src == *node || message.dest == *node,
            // A reset also hits the other end of each connection.
            Targets::Nodes(nodes) => {
                nodes.contains(node)
                    || (fault.is_instant && run.sockets.lost_connection(node, fault.began.time))
            }
        }
    }

    /// Its start, and its end if that gets a step. The summary of the start has both times.
    fn steps(&self, run: &Recording, has_step: impl Fn(&Position) -> bool) -> (Step, Option<Step>) {
        let ended = self.ended.filter(|at| *at != self.began);
        let at_end = |words: &str| -> Text {
            ended.map(|at| text!("{words} {}", seconds(at.time))).unwrap_or_default()
        };
        let (start, summary, end) = match &self.source {
            Source::Late(_, late) => return (run.show_late(*late), None),
            Source::Rule(fault) if fault.is_stall || fault.is_command => {
                let what = clip(&fault.description, DESCRIPTION_CHARS);
                let end = fault.ending.as_deref().unwrap_or("the stall ends");
                (text!("{what}"), text!("{what}{}", at_end(" until")), end.into())
            }
            Source::Rule(fault) => {
                let noun = if fault.is_partition() { "partition" } else { "fault" };
                let what = fault.partition.as_ref().unwrap_or(&fault.description);
                let what = clip(what, DESCRIPTION_CHARS);
                let end = fault.ending.as_deref().unwrap_or("the fault ends");
                (
                    text!("{noun} starts: {what}"),
                    text!("{noun}{}: {what}", at_end(" until")),
                    end.into(),
                )
            }
            Source::Incidents(group) => {
                let nodes = names(&mut group.iter().map(|incident| &incident.node));
                let (is, restarts) =
                    if group.len() > 1 { ("are", "restart") } else { ("is", "restarts") };
                let (verb, link, end) = match group[0].is_crash() {
                    true => {
                        ("killed", format!(", and {restarts} at"), text!("{} {restarts}", &nodes))
                    }
                    false => ("paused", " until".to_owned(), text!("the pause of {} ends", &nodes)),
                };
                let start = text!("{} {is} {verb}", nodes);
                (start.clone(), text!("{}{}", start, at_end(&link)), end)
            }
        };
        let host = self.incidents().first().map(|incident| &incident.node);
        let end = ended.filter(has_step).map(|at| Step::event(at, host, end));
        let start = if end.is_some() { start } else { summary.clone() };
        (Step::fault(self.began, host, [summary, start]), end)
    }
}
