//! The steps of a case: its operations, the messages with its values, and its node's errors. They
//! are facts that need no detector, so a trail has them even if the engine abstains.

mod assertion;
mod keyed;
pub(crate) mod stalls;
pub(crate) mod states;
mod steps;

use glomers_check::{FindingKind, Text, text};
use glomers_protocol::NodeId;
use glomers_trace::HostEvent;
use rustc_hash::FxHashMap;

use self::steps::MAX_MESSAGES;
use crate::carried::CarriedValue;
use crate::case::{Case, Gap};
use crate::evidence::Claim;
use crate::recording::{Call, Incident, Transfer};
use crate::step::{Importance, Step};
use crate::wording::{message_counts, name, names};

/// How many requests of one operation get steps.
const MAX_REQUESTS: usize = 4;
/// If a node sent more messages while it handled a request, one step summarizes them.
const MAX_EXCHANGED: usize = 4;
/// How many of a node's errors get steps.
const MAX_ERRORS: usize = 3;
/// How many groups of messages with one value get steps.
const MAX_GROUPS: usize = 200;

/// The steps, in any order, and what they assert.
#[derive(Default)]
pub(crate) struct Story {
    pub(crate) steps: Vec<Step>,
    pub(crate) claims: Vec<Claim>,
    /// The steps of faults, the most relevant first.
    pub(crate) faults: Vec<Step>,
    /// A sentence with the published states.
    pub(crate) states: Option<Text>,
}

impl Story {
    pub(crate) fn new(case: &Case<'_>) -> Self {
        let mut story = Self::default();
        for call in &case.calls {
            story.add_call(case, call);
        }
        if let (Some(gap), [search]) = (case.gaps.first(), &case.question.searches[..]) {
            story.add_mention(case, gap, search);
        }
        for index in 0..case.values.len() {
            story.add_value(case, index);
        }
        if let Some(violation) = case.question.assertion().and(case.error()) {
            story.steps.extend(assertion::steps(case.run, violation));
        }
        if let Some(node) = &case.question.node {
            story.add_errors(case, node);
        }
        story
    }

    fn add(&mut self, steps: Vec<Step>, importance: Importance) {
        self.steps.extend(steps.into_iter().map(|step| step.of(importance)));
    }

    fn add_call(&mut self, case: &Case<'_>, call: &Call) {
        let run = case.run;
        let end = call.completion.as_ref().map_or(u64::MAX, |(at, _)| at.sequence);
        // The operations of a finding about the whole run are only examples.
        let is_witness = case.question.kind.is_some() && !case.question.is_about_run();
        let mut has_reply = false;
        let is_about_commit = case.question.is_one_of(&[FindingKind::WrongCommit]);
        let routine = if is_about_commit { "poll" } else { "commit_offsets" };
        for request in run.requests_of(call).take(MAX_REQUESTS) {
            let is_routine = request.kind() == Some(routine) && call.has_result();
            let importance = match is_witness {
                true if is_routine => Importance::Minor,
                true => Importance::Witness,
                false => Importance::Normal,
            };
            let steps = match case.gaps.iter().find(|gap| gap.read.index == request.index) {
                Some(gap) => run.show_lacking(request, &gap.value),
                None => run.show_group(&[request], case.values.first()),
            };
            self.add(steps, importance);
            if importance == Importance::Witness {
                let forward = run.forwards(request).filter(|sent| sent.is_between_nodes()).last();
                self.steps.extend(run.show(forward.as_slice()));
            }
            let reply = run.reply_to(request);
            has_reply = reply.is_some_and(|reply| reply.arrives_before(end));
            if let Some(reply) = reply {
                // The request's summary includes a reply that arrived in time.
                let importance = if has_reply { Importance::Minor } else { Importance::Normal };
                self.add(run.show_group(&[reply], case.values.first()), importance);
            }
            self.add_exchange(case, request);
            let incidents = run.incidents_of(&request.dest, request.sequence()..end);
            let errors = incidents.filter(|incident| incident.event.text().is_some());
            self.steps.extend(errors.take(MAX_ERRORS).map(Incident::step));
        }
        let importance = if is_witness { Importance::Minor } else { Importance::Normal };
        self.steps.extend(call.abnormal_end(has_reply).map(|step| step.of(importance)));
    }

    /// Adds the requests that a node sent to others between a request and its reply.
    fn add_exchange(&mut self, case: &Case<'_>, request: &Transfer) {
        let run = case.run;
        let sent: Vec<&Transfer> =
            run.sent_while_handling(request).filter(|sent| sent.in_reply_to().is_none()).collect();
        let importance = if case.calls.len() == 1 && case.values.is_empty() {
            Importance::Normal
        } else {
            Importance::Minor
        };
        let Some(arrival) = request.arrival().filter(|_| sent.len() > MAX_EXCHANGED) else {
            return self.add(run.show(&sent), importance);
        };
        let receivers = names(&mut sent.iter().map(|message| &message.dest));
        let text = text!(
            "meanwhile {} sends {} to {}",
            name(&request.dest),
            message_counts(&sent),
            receivers
        );
        let mut summary = Step::event(arrival, Some(&request.dest), text);
        summary.messages = sent.iter().take(MAX_MESSAGES).map(|message| message.number).collect();
        self.steps.push(summary.of(importance));
        if let Some(dropped) = sent.iter().find(|message| message.loss().is_some()) {
            self.add(run.show(&[dropped]), importance);
        }
    }

    /// Adds the messages with a value. Messages between nodes are included if they provably carry
    /// it, or if the user asked for a literal search.
    fn add_value(&mut self, case: &Case<'_>, index: usize) {
        let (run, value) = (case.run, &case.values[index]);
        let write = case.writes.iter().find(|(of, _)| *of == index).map(|(_, write)| *write);
        self.steps.extend(run.show(write.as_slice()));
        // The values of a register repeat, so only the time around the operations matters.
        let is_register = case.question.values.is_empty();
        let end = case.last_request().filter(|_| is_register).map(|last| run.handling(last).end);
        let period = write.map_or(0, Transfer::sequence)..end.unwrap_or(u64::MAX);
        let followed =
            write.and_then(|_| case.complete_flow()).and_then(|flow| Some((flow, flow.id(value)?)));
        let is_literal = followed.is_none() && case.question.kind.is_none();
        let search = case.question.searches.get(index);
        let has_value = |sent: &&Transfer| match followed {
            Some((flow, id)) => flow.carries(sent, id),
            None if is_literal => search.is_some_and(|search| search.is_in(&sent.body)),
            None => {
                sent.dest.is_client()
                    && search.is_none_or(|search| search.may_be_in(&sent.body))
                    && run
                        .request_of(sent)
                        .is_some_and(|request| run.returned(request).contains(value))
            }
        };
        let messages = run.sent_in(if is_literal { 0..u64::MAX } else { period.clone() });
        for group in group_by_route(&mut messages.iter().filter(has_value)) {
            let first = group[0];
            let is_new = followed.is_some_and(|(flow, id)| {
                flow.arrival(&first.dest, id).is_none_or(|arrival| arrival.index >= first.index)
            });
            let is_normal =
                case.calls.is_empty() && (is_literal || (is_new && first.is_internal()));
            let importance = if is_normal { Importance::Normal } else { Importance::Minor };
            self.add(run.show_group(&group, Some(value)), importance);
            if followed.is_some() && first.is_internal() {
                let claim = |sent: &&Transfer| Claim::Carries {
                    message: sent.number,
                    value: value.clone(),
                };
                self.claims.extend(group.iter().take(MAX_MESSAGES).map(claim));
            }
        }
    }

    /// Adds the first message to the reader that mentions the missing value of a set.
    fn add_mention(&mut self, case: &Case<'_>, gap: &Gap<'_>, search: &CarriedValue) {
        let mention = case.run.sent_in(gap.period.clone()).iter().find(|sent| {
            gap.is_of_set()
                && sent.is_between_nodes()
                && sent.dest == *gap.reader()
                && search.is_in(&sent.body)
        });
        self.steps.extend(case.run.show_group(mention.as_slice(), Some(&gap.value)));
    }

    /// Adds a node's first errors, each with the last message that it had received.
    fn add_errors(&mut self, case: &Case<'_>, node: &NodeId) {
        /// Violations of one rule differ only after this many characters, in the quoted line.
        const RULE_CHARS: usize = 50;
        let mut rules: Vec<String> = Vec::new();
        let errors = case.run.incidents_of(node, 0..u64::MAX).filter(|incident| {
            let rule: String =
                incident.event.text().unwrap_or_default().chars().take(RULE_CHARS).collect();
            let is_error = matches!(incident.event, HostEvent::Violation(_) | HostEvent::Exited(_));
            let is_new = is_error && !rules.contains(&rule);
            rules.extend(is_new.then_some(rule));
            is_new
        });
        for error in errors.take(MAX_ERRORS) {
            let received = case.run.sent_in(0..error.at.sequence).iter();
            let received = received
                .filter(|sent| sent.dest == *node && sent.arrives_before(error.at.sequence));
            self.steps.extend(case.run.show(received.max_by_key(|sent| sent.arrival()).as_slice()));
            self.steps.push(error.step());
        }
    }
}

/// Groups messages with the same sender, receiver, type and fate. All clients count as one.
fn group_by_route<'a>(messages: &mut dyn Iterator<Item = &'a Transfer>) -> Vec<Vec<&'a Transfer>> {
    let mut indices: FxHashMap<String, usize> = FxHashMap::default();
    let mut groups: Vec<Vec<&Transfer>> = Vec::new();
    for sent in messages {
        let dest = if sent.dest.is_client() { "" } else { sent.dest.as_str() };
        let route = format!("{} {dest} {:?} {}", sent.src, sent.kind(), sent.loss().is_some());
        let index = *indices.entry(route).or_insert(groups.len());
        if index == groups.len() && index < MAX_GROUPS {
            groups.push(Vec::new());
        }
        if let Some(group) = groups.get_mut(index) {
            group.push(sent);
        }
    }
    groups
}
