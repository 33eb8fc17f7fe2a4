//! Errors of the nodes themselves: dying, not answering init, or breaking the protocol.

use std::collections::BTreeSet;
use std::fmt;

use glomers_check::{Finding, FindingKind, RemarkKind, Text, Validity, Value, Verdict, text};
use glomers_diagnosis::trail;
use glomers_protocol::NodeId;
use glomers_protocol::text::node_or_host;
use glomers_run::Ending;
use glomers_text::{count, listed};
use glomers_world::{
    ExitReport, Note, NoteKind, ProtocolViolation, ProtocolViolations, Traffic, ViolationKind,
};

use crate::cases::checker::grouped_messages;
use crate::findings::with_hint;
use crate::overload;
use crate::run_facts::RunFacts;
use crate::warnings::{Warning, WarningKind};

/// `:nodes` of the results.
pub(crate) fn judge(facts: &RunFacts<'_>, ending: &Ending, traffic: &Traffic) -> Verdict {
    let mut findings = exits(facts);
    findings.extend(facts.failures.iter().map(|(node, reason)| {
        Finding::of(FindingKind::NotReady, reason.as_str(), []).of_node(node.as_str())
    }));
    let flood = overload::flood(facts, ending, traffic);
    let is_flood = flood.is_some();
    findings.extend(flood.into_iter().flatten());
    findings.extend(violations(facts.violations, is_flood));
    verdict(findings, Validity::Invalid)
}

/// Warnings about the nodes' use of the protocol.
pub(crate) fn warnings(facts: &RunFacts<'_>) -> Vec<Warning> {
    let repeated = facts.replies.second_init_replies();
    let second_init_reply = (!repeated.is_empty()).then(|| {
        let sentence = format!(
            "{} replied to `init` twice. Maelstrom may reject the second reply with \"Invalid \
             dest\".",
            listed(repeated.keys())
        );
        Warning::new(WarningKind::SecondReply, repeated.values().sum(), sentence)
            .with_hint("if the node's library replies to `init`, your handler must not.")
    });
    let mut warnings = Vec::from_iter(second_init_reply);
    for (first, others) in by_rule(facts.violations, &ViolationKind::is_warning) {
        warnings.push(shared_warning(format!("{first:#}"), &others));
    }
    warnings
}

/// A warning for each note. Nodes with the same note share one.
pub(crate) fn of_notes<'a>(notes: impl Iterator<Item = &'a Note>) -> Vec<Warning> {
    let mut groups: Vec<(&Note, BTreeSet<&NodeId>)> = Vec::new();
    for note in notes {
        let is_like = |first: &Note| match (&first.kind, &note.kind) {
            (NoteKind::BusyTimer { .. }, NoteKind::BusyTimer { .. }) => true,
            (one, other) => one == other,
        };
        match groups.iter_mut().find(|(first, _)| is_like(first)) {
            Some((_, others)) => _ = others.insert(&note.node),
            None => groups.push((note, BTreeSet::new())),
        }
    }
    groups.iter().map(|(first, others)| shared_warning(first.to_string(), others)).collect()
}

/// One warning for each kind of exit that a disk error, SIGTERM or a disturbed start has excused.
pub(crate) fn of_excused_exits(exits: &[String]) -> impl Iterator<Item = Warning> {
    grouped_messages(exits.iter().map(String::as_str)).into_iter().map(|(exit, times)| {
        let noun = node_or_host(exit);
        let sentence = format!("{noun} {exit}\nThat is allowed, and it was restarted.");
        Warning::new(WarningKind::NodeNote, times, sentence)
    })
}

/// A warning about one node, which also applies to `others`.
fn shared_warning(mut sentence: String, others: &BTreeSet<&NodeId>) -> Warning {
    if !others.is_empty() {
        sentence += &format!(" The same happened on {}.", listed(others.iter().copied()));
    }
    Warning::new(WarningKind::NodeNote, 1 + others.len() as u64, sentence)
}

/// Like `judge`, by Maelstrom's rules: a run in which a node died or did not answer init has no
/// results, and everything else passes.
pub(crate) fn judge_as_maelstrom(facts: &RunFacts<'_>) -> Verdict {
    let mut findings = exits(facts);
    if !findings.is_empty() {
        let sentence = "Maelstrom ends such a run with status 255 and without results.";
        findings.push(Finding::new(sentence, []));
    }
    verdict(findings, Validity::Invalid)
}

/// Why the run never began, or which nodes died. If several died in the same way, only the first
/// has its last output quoted.
fn exits(facts: &RunFacts<'_>) -> Vec<Finding> {
    if let Some(reason) = facts.not_started {
        return vec![Finding::of(FindingKind::NotStarted, reason, [])];
    }
    let died = |(index, exit): (usize, &ExitReport)| {
        let kind = if exit.status.code().is_some() {
            FindingKind::NodeExited
        } else {
            FindingKind::NodeKilled
        };
        let text = naming(&exit.node, |formatter, node| exit.write(formatter, node));
        let is_repeated = facts.exits[..index].iter().any(|earlier| earlier.status == exit.status);
        let text = if is_repeated { text.split_line().0 } else { text };
        with_hint(Finding::of(kind, text, []).of_node(exit.node.as_str()), exit.hint())
    };
    facts.exits.iter().enumerate().flat_map(died).collect()
}

/// Valid without findings, and `otherwise` with some.
pub(crate) fn verdict(findings: Vec<Finding>, otherwise: Validity) -> Verdict {
    let errors = findings.iter().filter(|finding| finding.remark != Some(RemarkKind::Hint));
    let errors = Value::List(errors.map(|error| Value::string(&error.sentence)).collect());
    let validity = if findings.is_empty() { Validity::Valid } else { otherwise };
    Verdict { findings, ..Verdict::new(validity, [("errors", errors)]) }
}

/// One finding for each broken rule, with the first offending line and the other nodes that broke
/// the rule; then the total count. In a flood of messages, the overflows of individual nodes are
/// omitted.
fn violations(violations: &ProtocolViolations, is_flood: bool) -> Vec<Finding> {
    let rules = by_rule(violations, &|kind| !kind.is_warning());
    let reported = rules.iter().map(|(_, others)| 1 + others.len() as u64).sum::<u64>();
    let finding = |(first, others): &(&ProtocolViolation, BTreeSet<&NodeId>)| {
        let text = naming(&first.node, |formatter, node| first.write(formatter, node));
        let text = match others.is_empty() {
            true => text,
            false => text!("{} The same happened on {}.", text, listed(others.iter().copied())),
        };
        let text = text!("{}{}", text, overload::busy_thread(violations, first));
        with_hint(Finding::of(kind(first), text, []).of_node(first.node.as_str()), first.hint())
    };
    let is_reported = |(first, _): &&(&ProtocolViolation, BTreeSet<&NodeId>)| {
        let is_storm = matches!(first.kind, ViolationKind::EndlessExchange { .. });
        !(is_flood && (is_storm || first.kind.is_overflow()))
    };
    let mut findings: Vec<Finding> = rules.iter().filter(is_reported).flat_map(finding).collect();
    let broken: u64 = violations.count_by_node().values().sum();
    if broken > reported {
        let nodes = violations.count_by_node().len();
        let who = match violations.count_by_node().keys().next() {
            Some(only) if nodes == 1 => format!("Node {only}"),
            _ => count(nodes as u64, "node"),
        };
        let sentence = format!("{who} violated the protocol {} in total.", count(broken, "time"));
        findings.push(Finding::new(sentence, []));
    }
    findings
}

/// The first violation of each selected rule, and the other nodes that violated the rule.
fn by_rule<'a>(
    violations: &'a ProtocolViolations,
    is_selected: &dyn Fn(&ViolationKind) -> bool,
) -> Vec<(&'a ProtocolViolation, BTreeSet<&'a NodeId>)> {
    let mut rules: Vec<(&ProtocolViolation, BTreeSet<&NodeId>)> = Vec::new();
    for violation in violations.kept().iter().filter(|violation| is_selected(&violation.kind)) {
        let rule = std::mem::discriminant(&violation.kind);
        match rules.iter_mut().find(|(first, _)| std::mem::discriminant(&first.kind) == rule) {
            Some((first, others)) if first.node != violation.node => {
                others.insert(&violation.node);
            }
            Some(_) => {}
            None => rules.push((violation, BTreeSet::new())),
        }
    }
    rules
}

/// Captures the output of `write`, without its hint, as structured text in which the node's name is
/// marked.
fn naming(
    node: &NodeId,
    write: impl Fn(&mut fmt::Formatter<'_>, &dyn fmt::Display) -> fmt::Result,
) -> Text {
    // Text from nodes is escaped, so it can't contain this placeholder.
    const NAME: char = '\0';
    let written = Written(|formatter: &mut fmt::Formatter<'_>| write(formatter, &NAME));
    let written = format!("{written:#}");
    match written.split_once(NAME) {
        Some((before, after)) => text!("{before}{}{after}", trail::name(node)),
        None => written.into(),
    }
}

/// Implements `Display` by calling a function.
struct Written<F>(F);

impl<F: Fn(&mut fmt::Formatter<'_>) -> fmt::Result> fmt::Display for Written<F> {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        (self.0)(formatter)
    }
}

fn kind(violation: &ProtocolViolation) -> FindingKind {
    match violation.kind {
        ViolationKind::NotUtf8
        | ViolationKind::NotAMessage(_)
        | ViolationKind::MalformedMessage(_) => FindingKind::NotAMessage,
        ViolationKind::UnknownDestination { .. } => FindingKind::UnknownDestination,
        ViolationKind::LineTooLong { .. } => FindingKind::LineTooLong,
        ViolationKind::MissingNewline | ViolationKind::UnfinishedLine => {
            FindingKind::UnfinishedLine
        }
        ViolationKind::InputOverflow { .. } | ViolationKind::InputClosed => {
            FindingKind::InputNotRead
        }
        ViolationKind::NetworkOverflow { .. } => FindingKind::TooManyMessages,
        ViolationKind::OutputClosed => FindingKind::OutputClosed,
        ViolationKind::CpuLimit { .. } => FindingKind::CpuLimit,
        ViolationKind::EndlessLoop | ViolationKind::Spinning { .. } => FindingKind::EndlessLoop,
        ViolationKind::Restless { .. } => FindingKind::NeverWaits,
        ViolationKind::EndlessExchange { .. } => FindingKind::EndlessExchange,
        _ => FindingKind::ProtocolViolation,
    }
}
