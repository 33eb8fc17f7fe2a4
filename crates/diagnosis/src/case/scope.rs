//! The nodes that a case involves, and the period that it is about.

use std::ops::Range;
use std::time::Duration;

use glomers_check::CompactSort;
use glomers_protocol::NodeId;
use glomers_world::machine_of_client;

use super::Case;
use crate::faults;
use crate::question::Limit;
use crate::recording::{Fault, Transfer};
use crate::step::Step;

/// For about this long after a fault, nodes elect a leader and catch up.
const AFTERMATH: Duration = Duration::from_secs(1);

/// The part of a run that can have caused a failure.
pub(crate) struct Scope<'a> {
    /// The nodes at which the failure appeared, the last one first.
    pub(crate) principals: Vec<&'a NodeId>,
    /// The principals, followed by the nodes that they relied on.
    pub(crate) nodes: Vec<&'a NodeId>,
    /// A range of sequence numbers. It ends when the failure appeared.
    pub(crate) period: Range<u64>,
}

impl<'a> Scope<'a> {
    /// The scope of a case, which also covers the steps of its cause.
    pub(crate) fn new(case: &Case<'a>, cause: &[Step]) -> Self {
        let (run, question) = (case.run, case.question);
        let mut requests: Vec<&Transfer> = case.involved().collect();
        requests.compact_sort_by_key(|request| std::cmp::Reverse(request.index));
        let mut scope = Self {
            principals: Vec::new(),
            nodes: Vec::new(),
            period: period(case, &requests, cause),
        };
        if question.is_about_test() {
            return scope.of_test(case);
        }
        let conflict = case.error().and_then(|error| run.conflict_of(error));
        let servers = requests.iter().map(|request| run.server_of(request));
        scope.add(
            case,
            question.node.iter().chain(conflict.map(|it| &it.first_node)).chain(servers),
        );
        scope.principals.clone_from(&scope.nodes);
        scope.add(case, cause.iter().flat_map(|step| &step.hosts));
        for request in &requests {
            let asked =
                run.sent_while_handling(request).filter(|sent| sent.in_reply_to().is_none());
            let answered = run.sockets.senders_to(run.server_of(request), run.handling(request));
            scope.add(case, asked.map(|sent| &sent.dest).chain(answered).chain([&request.dest]));
        }
        if let Some(error) = case.error() {
            // A node's state can depend on everything that it has received.
            let earlier = run.sent_in(scope.period.clone()).iter();
            scope.add(case, earlier.filter(|sent| sent.dest == error.node).map(|sent| &sent.src));
        }
        let is_about_cluster =
            case.requests.is_empty() && (case.error().is_none() || run.is_opaque());
        if is_about_cluster || question.is_about_run() || case.ledger.is_some() {
            scope.add(case, &run.nodes);
        }
        scope.include_earlier_faults(case);
        scope
    }

    /// A test program can depend on any host. Those that crashed or were paused come first.
    fn of_test(mut self, case: &Case<'a>) -> Self {
        let run = case.run;
        let all: Vec<&NodeId> = run.nodes.iter().collect();
        if faults::touching(run, &all, &self.period).is_empty() {
            self.period.start = 0;
        }
        let period = self.period.clone();
        let incidents = run.incidents.iter().rev().filter(|it| period.contains(&it.at.sequence));
        self.add(case, incidents.map(|incident| &incident.node).chain(all));
        self
    }

    /// Adds those of the hosts that are nodes. A client program stands for its node.
    fn add<'b>(&mut self, case: &Case<'a>, hosts: impl IntoIterator<Item = &'b NodeId>) {
        for host in hosts {
            let machine = machine_of_client(host);
            let node = case.run.nodes.iter().find(|node| *node == machine.as_ref().unwrap_or(host));
            self.nodes.extend(node.filter(|node| !self.nodes.contains(node)));
        }
    }

    /// Moves the start of the period back to faults whose effects can last into it.
    fn include_earlier_faults(&mut self, case: &Case<'_>) {
        let start = self.period.start;
        let earlier = faults::touching(case.run, &self.nodes, &(0..start));
        let is_stall =
            case.question.is_about_liveness() || case.question.limit == Some(Limit::Outage);
        let last =
            earlier.iter().max_by_key(|fault| fault.ended.map_or(u64::MAX, |at| at.sequence));
        // A node that is cut off can't learn what it missed during a pause or a restart.
        let partition = earlier.iter().find(|fault| {
            fault.rule().is_some_and(Fault::is_partition)
                && fault.ended.is_none_or(|at| at.sequence >= start)
        });
        let began = case.involved().map(|request| request.sent.time).min();
        let is_aftermath = case.question.is_about_register()
            && last.and_then(|fault| fault.ended).zip(began).is_some_and(|(ended, began)| {
                ended.sequence < start && began.since(ended.time) < AFTERMATH
            });
        let first = partition.or(last.filter(|_| is_stall || is_aftermath));
        self.period.start = first.map_or(start, |fault| fault.began.sequence);
    }
}

/// From the first of the requests to the end of the last one. Without any, from the run's start.
fn period(case: &Case<'_>, requests: &[&Transfer], cause: &[Step]) -> Range<u64> {
    let end_of = |request: &&Transfer| case.run.handling(request).end.max(request.sequence());
    let end = match case.error() {
        Some(error) if case.requests.is_empty() => error.at.sequence,
        _ if case.requests.is_empty() => u64::MAX,
        _ if case.question.is_about_register() => case.last_request().as_ref().map_or(0, end_of),
        _ => requests.iter().map(end_of).chain(case.outage_end()).max().unwrap_or(u64::MAX),
    };
    // A counter depends on all adds.
    let first = requests.last().filter(|_| case.ledger.is_none());
    let start = first.map_or(0, |request| request.sequence());
    let sequences = || cause.iter().map(|step| step.sequence);
    sequences().fold(start, u64::min)..sequences().fold(end, u64::max).saturating_add(1)
}
