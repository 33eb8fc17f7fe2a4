//! The regression test of a planned fault.
//!
//! The time and the count of a request change with almost any edit of a service. So the test keeps
//! only the case, the kind of fault and the two roles, and finds their requests again.
//!
//! Each request costs several runs. If the kept one occurs as often as it did, its count still
//! selects it, and the test skips the requests that only repeat an earlier one.

use std::collections::BTreeMap;
use std::fmt;
use std::time::Duration;

use glomers_launcher::aliases;
use glomers_plan::cluster_file::TEST;
use glomers_plan::hosts::role;
use glomers_plan::script::{Fault, Selector, Start, Statement, Trigger, TriggerEvent};
use glomers_plan::test::{CaseScope, Ending};
use glomers_plan::{FaultScript, Plan, PlannedHost};
use glomers_protocol::NodeId;
use glomers_run::CheckedPlan;
use glomers_run::account::Account;
use glomers_run::replay::Replay;
use glomers_run::replay::triggers::common_trigger;
use glomers_run::requests::{Entry, Exchange, PointKind};
use glomers_wire::statement::StatementDigest;

use crate::executor::progress::location;
use crate::executor::{ExecuteError, Executor};
use crate::judge::Run;
use crate::service::baseline::ProbeError;
use crate::service::profile::{TestProfile, expectations};

/// How many occurrences of each request get the fault, if it begins with the kept words, and if
/// not. A worker that polls sends the same request without end.
const MAX_KEPT_OCCURRENCES: usize = 32;
const MAX_OTHER_OCCURRENCES: usize = 4;

/// A fault that a sweep has aimed at a request or a sync. It displays as the events that it meets.
pub struct KeptFault {
    /// The plan of its seed.
    plan: Plan,
    hosts: Vec<PlannedHost>,
    trigger: Trigger,
    /// The statements that wait for the trigger, and those that don't.
    aimed: Vec<Statement>,
    timed: Vec<Statement>,
    /// What [`Self::count_occurrences`] returned when the test was kept.
    occurrences: Option<u64>,
}

/// The runs that test a kept fault on the present code.
pub(super) struct Targets {
    /// The plan that all others are derived from.
    pub(super) base: Plan,
    /// Each plan with the location of its fault. The likeliest comes first.
    pub(super) plans: Vec<(Plan, String)>,
    /// How many events there are, including those without a plan.
    pub(super) events: usize,
    /// The kept case, if the suite no longer has it. The plans then cover all cases.
    pub(super) missing_case: Option<String>,
}

/// The present code, without the fault.
struct Observation {
    plan: Plan,
    account: Account,
    /// As in [`Targets`].
    missing_case: Option<String>,
}

/// What the traffic shows of the code that has sent a request. Requests with equal situations are
/// iterations of one loop.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct Situation<'a> {
    hosts: [&'a NodeId; 2],
    name: &'a str,
    statement: Option<StatementDigest>,
    /// The name of the last request that its sender received.
    cause: Option<&'a str>,
    /// If it has the kept words or causes a sync, the names of the sender's previous and next
    /// requests. A commit is known only by them.
    neighbors: Option<[Option<&'a str>; 2]>,
    /// If it has the kept words, the hashes of its values, and of those that its sender received.
    /// The test may check only one of several accounts.
    values: Option<(u64, Option<u64>)>,
}

impl KeptFault {
    /// `None` unless the run is from a seed with such a fault.
    pub fn of(replay: &Replay) -> Option<Self> {
        // The constant keeps this module out of the playground's download.
        let plan =
            replay.origin().filter(|_| glomers_world::HAS_SUPERVISOR && replay.is_planned())?;
        let statements = plan.nemesis_script.as_ref()?.statements()?.iter().cloned();
        let (timed, aimed): (Vec<_>, Vec<_>) =
            statements.partition(|statement| matches!(statement.start, Start::At(_)));
        // A run of the probe has faults at several requests.
        let trigger = common_trigger(&aimed)?.clone();
        let occurrences = replay.search().and_then(|search| search.occurrences);
        Some(Self { hosts: plan.hosts(), plan, trigger, aimed, timed, occurrences })
    }

    pub(super) fn plan(&self) -> &Plan {
        &self.plan
    }

    /// Runs the case without the fault, and aims the fault at each event between the roles.
    pub(super) fn targets(
        &self,
        profile: &TestProfile,
        executor: &Executor<'_>,
    ) -> Result<Targets, ExecuteError> {
        let Observation { plan, account, missing_case } = self.observe(profile, executor)?;
        let events = self.events(&plan, &account);

        let mut plans = Vec::new();
        for index in self.choose(&events, &account) {
            let Entry { kind, src, dest, .. } = &account.requests[index];
            if let Some(aimed) = self.aimed_at(&plan, &account.requests[..=index]) {
                plans.push((aimed, location(*kind, src, dest)));
            }
        }
        Ok(Targets { base: plan, plans, events: events.len(), missing_case })
    }

    /// How many events its trigger counts without the fault. `None` if the test fails even then.
    pub(super) fn count_occurrences(
        &self,
        executor: &Executor<'_>,
    ) -> Result<Option<u64>, ExecuteError> {
        let profile = match TestProfile::learn(&self.plan, executor) {
            Ok(profile) => profile,
            Err(ProbeError::Execute(error)) => return Err(error),
            Err(ProbeError::State(_) | ProbeError::FailsWithoutFaults(_)) => return Ok(None),
        };
        let entries = self.observe(&profile, executor)?.account.requests;
        Ok(Some(entries.iter().filter(|entry| counts(&self.trigger, entry)).count() as u64))
    }

    fn observe(
        &self,
        profile: &TestProfile,
        executor: &Executor<'_>,
    ) -> Result<Observation, ExecuteError> {
        let mut plan = profile.applied_to(self.plan.clone());
        if self.trigger.with_retries && self.trigger.node.as_str() == TEST {
            plan.test_rules.habits.is_fragile = true;
        }
        let names = || profile.cases.iter().flat_map(|case| aliases(case));
        let missing_case = self.case().filter(|case| !names().any(|name| name == **case)).cloned();
        if missing_case.is_some() {
            plan.test_rules.scope = CaseScope::Suite;
        }
        let run = Run::execute(self.observing(&plan, profile.duration)?, executor)?.conclusion;
        if self.timed.is_empty() {
            plan.test_rules.habits.add(&expectations(&run.facts.account));
        }
        Ok(Observation { plan, account: run.facts.account, missing_case })
    }

    fn case(&self) -> Option<&String> {
        self.plan.test_rules.scope.case()
    }

    /// The run without the fault. It also shows the work that follows an execution.
    fn observing(&self, plan: &Plan, execution: Duration) -> Result<CheckedPlan, ExecuteError> {
        let mut plan = Plan {
            nemesis_script: Some(FaultScript::new(&self.timed[..])),
            time_limit: 2 * execution + plan.recovery,
            ..plan.clone()
        };
        plan.operations.iter_mut().for_each(|all| all.retain(|operation| operation.at.is_zero()));
        plan.test_rules.ends_early = false;
        plan.test_rules.ending = Ending::Nothing;
        Ok(CheckedPlan::new(plan)?)
    }

    /// The indices of the case's entries that are of the trigger's kind, and between its roles.
    fn events(&self, plan: &Plan, account: &Account) -> Vec<usize> {
        let in_suite = match &plan.test_rules.scope {
            CaseScope::AimsAt(name) => Some(name),
            _ => None,
        };
        let is_of_case = |entry: &Entry| {
            let mut own = account.test.cases.iter().filter(|case| Some(&case.name) == in_suite);
            in_suite.is_none() || own.any(|case| case.period.contains(&entry.at))
        };
        let roles = |trigger: &Trigger| trigger.hosts().map(|host| role(&self.hosts, host));
        let is_event = |entry: &Entry| {
            self.trigger_like(entry).is_some_and(|it| roles(&it) == roles(&self.trigger))
                && is_of_case(entry)
        };
        (0..account.requests.len()).filter(|&index| is_event(&account.requests[index])).collect()
    }

    /// The event that the kept trigger selects, then others with its words, and then the rest.
    fn choose(&self, events: &[usize], account: &Account) -> Vec<usize> {
        let entries = &account.requests;
        let counted = (0..entries.len()).filter(|&index| counts(&self.trigger, &entries[index]));
        let counted = Vec::from_iter(counted);
        let original = counted.get(self.trigger.count.saturating_sub(1) as usize).copied();
        let original = original.filter(|index| events.contains(index));

        // Once the count has changed, the bug may be at any one of several equal requests.
        let is_in_place = self.occurrences == Some(counted.len() as u64);
        let candidates = match original {
            Some(original) if is_in_place => self.without_repetitions(events, original, account),
            _ => events.to_vec(),
        };

        let mut by_name = BTreeMap::<_, Vec<usize>>::new();
        for index in candidates {
            let is_other = !self.has_kept_words(&entries[index]);
            by_name.entry((is_other, &entries[index].name)).or_default().push(index);
        }
        let mut chosen = Vec::from_iter(original);
        for ((is_other, _), indices) in by_name {
            let limit = if is_other { MAX_OTHER_OCCURRENCES } else { MAX_KEPT_OCCURRENCES };
            let sample = indices.iter().copied().step_by(indices.len().div_ceil(limit));
            chosen.extend(sample.filter(|index| Some(*index) != original));
        }
        chosen
    }

    /// One event of each situation: the `original`, or else the middle one, as in a sweep.
    fn without_repetitions(
        &self,
        events: &[usize],
        original: usize,
        account: &Account,
    ) -> Vec<usize> {
        let mut distinct = Vec::new();
        let mut groups = BTreeMap::<_, Vec<usize>>::new();
        for &index in events {
            match self.situation(&account.requests[index], &account.exchanges) {
                Some(situation) => groups.entry(situation).or_default().push(index),
                None => distinct.push(index),
            }
        }
        for group in groups.into_values() {
            let middle = group[(group.len() - 1) / 2];
            distinct.push(if group.contains(&original) { original } else { middle });
        }
        distinct.sort_unstable();
        distinct
    }

    /// That of a request, or of the request that a reply answers. `None` for a sync or a datagram.
    fn situation<'a>(&self, entry: &Entry, exchanges: &'a [Exchange]) -> Option<Situation<'a>> {
        if entry.kind != PointKind::Request {
            return None;
        }
        let is_own = |Exchange { request, .. }: &Exchange| {
            request.exchange_key() == entry.exchange_key()
                && request.content == entry.content
                && request.at <= entry.at
        };
        let index = exchanges.iter().rposition(is_own)?;
        let earlier = &exchanges[..index];
        let later = &exchanges[index + 1..];
        let Exchange { request, digest, synced_at, .. } = &exchanges[index];

        let previous = earlier.iter().rfind(|other| other.request.src == request.src);
        let next = later.iter().find(|other| other.request.src == request.src);
        let received = earlier.iter().rfind(|other| other.request.dest == request.src);
        let name = |exchange: Option<&'a Exchange>| Some(exchange?.request.name.as_str());
        let is_kept = self.has_kept_words(entry);
        Some(Situation {
            hosts: [&request.src, &request.dest],
            name: &request.name,
            statement: request.content.statement,
            cause: name(received),
            neighbors: (is_kept || synced_at.is_some()).then(|| [previous, next].map(name)),
            values: is_kept.then_some((*digest, received.map(|it| it.digest))),
        })
    }

    fn has_kept_words(&self, entry: &Entry) -> bool {
        match &self.trigger.event {
            TriggerEvent::Request { selector, .. } => entry.matches(selector),
            _ => true,
        }
    }

    /// A trigger for the first entry like this one. `None` if the kept one waits for another kind.
    fn trigger_like(&self, entry: &Entry) -> Option<Trigger> {
        let Entry { src, dest, is_reply, name, .. } = entry.clone();
        let (node, event) = match (&self.trigger.event, entry.kind == PointKind::Sync) {
            (TriggerEvent::Sync, true) => (dest, TriggerEvent::Sync),
            (TriggerEvent::Request { is_reply: kept, .. }, false) if *kept == is_reply => {
                let (node, peer) = if is_reply { (dest, src) } else { (src, dest) };
                (node, TriggerEvent::Request { is_reply, selector: Selector::Point(name), peer })
            }
            _ => return None,
        };
        Some(Trigger { node, event, count: 1, with_retries: self.trigger.with_retries })
    }

    /// The plan with the fault at the last of these entries, which are the start of a run.
    fn aimed_at(&self, plan: &Plan, entries: &[Entry]) -> Option<Plan> {
        let event = entries.last()?;
        let mut new = self.trigger_like(event)?;
        new.count = entries.iter().filter(|entry| counts(&new, entry)).count() as u64;
        let mut aimed = self.aimed.clone();
        for statement in &mut aimed {
            if let Some(fault) = &mut statement.fault {
                swap_hosts(fault, self.trigger.hosts(), new.hosts());
            }
            if let Start::When { trigger, .. } = &mut statement.start {
                trigger.clone_from(&new);
            }
        }
        let mut plan = Plan {
            nemesis_script: Some(FaultScript::new([self.timed.clone(), aimed].concat())),
            time_limit: plan.time_limit + event.at,
            ..plan.clone()
        };
        plan.test_rules.ends_early = true;
        Some(plan)
    }
}

impl fmt::Display for KeptFault {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        let [own, peer] = self.trigger.hosts().map(|host| role_or_name(&self.hosts, host));
        match self.trigger.event {
            TriggerEvent::Request { is_reply: true, .. } => {
                write!(formatter, "replies from {own} to {peer}")?;
            }
            TriggerEvent::Request { .. } => write!(formatter, "requests from {own} to {peer}")?,
            _ => write!(formatter, "syncs of {own}")?,
        }
        self.case().iter().try_for_each(|case| write!(formatter, " in the case {case}"))
    }
}

/// Only servers have roles.
fn role_or_name<'a>(hosts: &'a [PlannedHost], host: &'a NodeId) -> &'a str {
    match role(hosts, host) {
        "" => host.as_str(),
        role => role,
    }
}

/// Whether a trigger counts this entry.
fn counts(Trigger { node, event, .. }: &Trigger, entry: &Entry) -> bool {
    match entry.kind {
        PointKind::Sync => *event == TriggerEvent::Sync && entry.dest == *node,
        _ => entry.sender() == node && entry.is_awaited(event),
    }
}

/// Makes the `old` hosts of a fault change places with other replicas of their roles.
fn swap_hosts(fault: &mut Fault, old: [&NodeId; 2], new: [&NodeId; 2]) {
    fault.replace_hosts(&|host| {
        let mut pairs = old.into_iter().zip(new).chain(new.into_iter().zip(old));
        if let Some((_, other)) = pairs.find(|(from, _)| *from == host) {
            host.clone_from(other);
        }
    });
}

#[cfg(test)]
mod tests {
    use std::slice;

    use glomers_plan::script::BadLinks;

    use super::*;

    #[test]
    fn a_host_without_a_role_goes_by_its_name() {
        let [replica, test] = ["api-1", "test"].map(NodeId::from);
        let server = PlannedHost { role: "api".to_owned(), ..PlannedHost::node(&replica) };
        let hosts = [server, PlannedHost::node(&test)];
        assert_eq!([&replica, &test].map(|host| role_or_name(&hosts, host)), ["api", "test"]);
    }

    #[test]
    fn a_fault_follows_its_request_to_another_replica() {
        let [one, other, db] = ["api-1", "api-2", "db"].map(NodeId::from);
        let peers = ["api-10", "api-2", "db"].map(NodeId::from);
        let mut fault = Fault::Cut(BadLinks::between(slice::from_ref(&one), &peers));
        swap_hosts(&mut fault, [&one, &db], [&other, &db]);
        assert_eq!(fault.to_string(), "cut api-2 from api-1, api-10, db");
    }
}
