//! Collects the facts of a run that has ended, and the metrics for its results.

use std::mem;

use glomers_check::{Validity, Value, Verdict};
use glomers_plan::expectation::SERVICE_MESSAGES;
use glomers_run::Ending;

use super::Observed;
use super::checkers::{Checked, Observers};
use crate::facts::{Check, End, Facts, Limit, Part, Policy, Progress};
use crate::results::{Entry, add_entry, bound_errors, network};
use crate::{RunFacts, nodes, overload, properties, sanitizers, servers};

impl Observed {
    /// The facts, and the entries of the results in Maelstrom's order.
    pub(super) fn collect(
        &mut self,
        checked: Checked,
        reports: &RunFacts<'_>,
    ) -> (Facts, Vec<Entry>, Observers) {
        let account = mem::take(&mut self.account);
        let executions = mem::take(&mut self.executions);
        let Self { plan, ending, observations, counts, .. } = &*self;
        let Checked {
            exceptions, stats, mut availability, mut workload, challenge, observers, ..
        } = checked;
        let end = match ending {
            Ending::Interrupted { .. } => End::Interrupted,
            _ if ending.is_early() => End::Early,
            _ => End::Complete,
        };
        let is_strict = self.policy != Policy::Maelstrom;
        let judges_requests =
            end == End::Complete && matches!(self.policy, Policy::Program | Policy::Servers);
        let traffic = &observations.traffic;
        let nodes = match self.policy {
            Policy::Maelstrom => nodes::judge_as_maelstrom(reports),
            Policy::Program => nodes::judge(reports, ending, traffic),
            Policy::Servers | Policy::Test => {
                servers::judge(plan, reports, ending, traffic, self.start_hint)
            }
        };
        let assertions = properties::judge(reports.properties).filter(|_| is_strict);
        let sanitizers = is_strict.then(|| sanitizers::judge(&account.logs)).flatten();
        let recovery = observers
            .recovery
            .judge(plan, &observers.phase, reports.replies, &account)
            .filter(|_| judges_requests);

        let is_proven = checked.has_violation || !plan.definition().checker.needs_the_end;
        let mut checks = vec![
            Check::of(Part::Nodes, &nodes),
            Check::of_history(Part::Workload, &workload, is_proven),
            Check::of_history(Part::Availability, &availability, checked.is_unavailable),
            Check::of_history(Part::Stats, &stats, false),
            Check::of(Part::Exceptions, &exceptions),
        ];
        checks
            .extend(challenge.as_ref().map(|it| Check::of_history(Part::Challenge, it, is_proven)));
        checks.extend(overload::stopped(reports, ending).map(|it| Check::of(Part::Stopped, &it)));
        checks.extend(assertions.as_ref().map(|it| Check::of(Part::Assertions, it)));
        checks.extend(sanitizers.as_ref().map(|it| Check::of(Part::Sanitizers, it)));
        checks.extend(recovery.as_ref().map(|it| Check::of(Part::Recovery, it)));
        let doubts = observers.successes.doubts(plan.availability, plan.has_faults());
        if judges_requests && stats.validity == Validity::Valid && !doubts.is_empty() {
            checks.push(Check::new(Part::Stats, Validity::Unknown, doubts));
        }
        let facts = Facts {
            is_examined: false,
            policy: self.policy,
            end,
            checks,
            rulings: checked.rulings,
            account,
            limits: observations.model_limits.iter().map(Limit::from).collect(),
            exits: reports.exits.iter().map(|exit| exit.node.clone()).collect(),
            executions,
            progress: match (counts.invoked, counts.ok) {
                (0, _) => Progress::NoneInvoked,
                (_, 0) => Progress::NoneSucceeded,
                _ => Progress::SomeSucceeded,
            },
            starvation: observers.successes.starvation(&stats, plan.has_faults()),
            final_reads_agree: !observations.model_limits.is_empty()
                && observers.final_reads.agree(),
            recovery_time: plan.recovery,
        };

        if let Some(challenge) = challenge.filter(|_| workload.validity != Validity::Invalid) {
            add_entry(&mut workload.results, "challenge", challenge.results);
        }
        if is_strict {
            bound_errors(&mut workload.results);
        }
        // What seems to be lost at an early end may only be late.
        let is_premature = |it: &Check| {
            it.part == Part::Workload && it.needs_the_end && it.validity != Validity::Valid
        };
        if end != End::Complete && facts.checks.iter().any(is_premature) {
            workload.results = Value::Map(Vec::new());
        }
        if let Some(outages) = &observers.outages {
            outages.add_to(&mut availability.results);
        }
        let valid = || Verdict::bare(Validity::Valid).results;
        let graphs = [("latency-graph", valid()), ("rate-graph", valid()), ("valid?", true.into())];
        let mut entries = vec![
            Entry::Metrics("perf", Value::record(graphs)),
            Entry::Metrics("timeline", valid()),
            Entry::Part(Part::Exceptions, exceptions.results),
            Entry::Part(Part::Stats, stats.results),
            Entry::Part(Part::Availability, availability.results),
            Entry::Metrics("net", self.network(reports, observers.invoked)),
            Entry::Part(Part::Workload, workload.results),
        ];
        // Maelstrom does not check its nodes beyond the operations.
        entries.extend(is_strict.then_some(Entry::Part(Part::Nodes, nodes.results)));
        entries.extend(assertions.map(|it| Entry::Part(Part::Assertions, it.results)));
        entries.extend(sanitizers.map(|it| Entry::Part(Part::Sanitizers, it.results)));
        entries.extend(recovery.map(|it| Entry::Part(Part::Recovery, it.results)));
        (facts, entries, observers)
    }

    fn network(&self, reports: &RunFacts<'_>, invoked: u64) -> Value {
        let mut net = network(reports.network, invoked);
        if self.plan.expectations.iter().any(|limit| limit.figure().path() == SERVICE_MESSAGES) {
            let [_, key, count] = SERVICE_MESSAGES;
            let sent = Value::from(self.observations.traffic.to_services);
            add_entry(&mut net, key, Value::record([(count, sent)]));
        }
        net
    }
}
