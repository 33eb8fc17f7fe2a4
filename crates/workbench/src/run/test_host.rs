//! Follows the executions of a cluster file's test program.
//!
//! - `contact`: what happens to its requests;
//! - `case`: one case with its own requests, and its provisional fate;
//! - `restraint`: what control runs do to it.

mod case;
mod contact;
mod restraint;

use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::rc::Rc;
use std::time::Duration;

use glomers_check::{Operation, OperationKind, Process};
use glomers_node::Time;
use glomers_world::{MessageEnd, World};

pub(crate) use self::case::CaseRun;
use self::case::hash;
use self::contact::{Contact, Failure};
use self::restraint::Restraint;
use super::requests::MIN_WAIT;
use crate::plan::cases::{CaseResult, Ground};
use crate::plan::cluster_file::definition::TestOptions;
use crate::plan::service::TestRule;
use crate::plan::suite::{CaseReport, CaseStatus, SuiteReport};
use crate::plan::{Kind, Plan};
use crate::workloads::test_program::completion::{Requests, failures_entry, is_retried};
use crate::workloads::test_program::{CLOSED_PORT, whole};

/// A pool's dead connections fail some requests after a fault, but not for this long.
const PERSISTENT: Duration = Duration::from_secs(5);
/// A test that times out this long after the faults was not merely slowed by them.
const AFTERMATH: Duration = Duration::from_secs(30);
/// A case cleans up within this time.
const TEARDOWN: Duration = Duration::from_secs(1);

/// What control runs need to know about a run. Times count from the first operation.
#[derive(Debug, Clone, Default, PartialEq)]
pub(crate) struct TestRecord {
    pub(crate) cases: Vec<CaseRun>,
    pub(crate) history: Vec<Operation>,
    /// When the test wrote to a socket.
    pub(crate) writes: Vec<Duration>,
}

pub(super) struct TestHost {
    contact: Rc<RefCell<Contact>>,
    restraint: Restraint,
    /// The cases in the launcher's replies, until their executions complete.
    reports: Rc<RefCell<VecDeque<SuiteReport>>>,
    rules: BTreeSet<TestRule>,
    /// `None` if the plan judges each execution as a whole.
    options: Option<TestOptions>,
    origin: Time,
    /// The executions in progress, each with its position and its start.
    open: BTreeMap<Process, (usize, Time)>,
    started: usize,
    /// The time of the first fault or overlap.
    disturbed_at: Option<Time>,
    /// When the last fault ended. `None` while one is active.
    healed_at: Option<Time>,
    record: TestRecord,
}

impl TestHost {
    /// Watches the test from now on. `None` if the plan has none.
    pub(super) fn watch(plan: &Plan, world: &mut World) -> Option<Self> {
        let test = plan.hosts().into_iter().find(|host| host.kind == Kind::Test);
        // The constant keeps this module out of the playground's download.
        let name = test.filter(|_| glomers_world::HAS_SUPERVISOR)?.name;
        let host = Self {
            contact: Contact::watch(&name, world),
            restraint: Restraint::new(plan, world.now()),
            reports: Rc::default(),
            rules: plan.test_rules.clone(),
            options: plan.has_cases().then(|| plan.test_options()),
            origin: world.now(),
            open: BTreeMap::new(),
            started: 0,
            disturbed_at: None,
            healed_at: None,
            record: TestRecord::default(),
        };
        host.contact.borrow_mut().has_cases = plan.has_cases();
        let reports = Rc::clone(&host.reports);
        world.watch(move |message| {
            if message.end == MessageEnd::Delivered && *message.src == name {
                let reply = serde_json::from_str(message.body).unwrap_or_default();
                reports.borrow_mut().push_back(reply);
            }
        });
        Some(host)
    }

    /// Whether the test has reached no server, although there is one.
    pub(super) fn is_isolated(&self, plan: &Plan, world: &World) -> bool {
        !self.contact.borrow().is_made && has_server(plan, world)
    }

    /// When it must [`act`](Self::act) at the latest.
    pub(super) fn due(&self) -> Option<Time> {
        self.restraint.due
    }

    /// Call it after each turn.
    pub(super) fn act(&mut self, world: &mut World) {
        self.restraint.act(world, |index| Some(self.contact.borrow().writes.get(index)?.1));
    }

    /// Processes an entry of the history. To a failed execution, it adds what happened to its
    /// requests and its cases. `is_calm` says that no fault is active.
    pub(super) fn observe(&mut self, world: &mut World, entry: &mut Operation, is_calm: bool) {
        let now = world.now();
        if !entry.is_client() {
            self.contact.borrow_mut().observe_fault(now);
            self.healed_at = is_calm.then_some(now);
        } else if entry.is_invoke() {
            self.open.insert(entry.process, (self.started, now));
            self.started += 1;
        } else if let Some(execution @ (_, start)) = self.open.remove(&entry.process) {
            if !entry.is_ok() {
                entry.extra.push(self.contact.borrow().requests(start, now).to_entry());
                let refusal = world.last_localhost_refusal().filter(|(at, _)| *at >= start);
                entry.extra.extend(refusal.map(|it| (CLOSED_PORT.into(), u64::from(it.1).into())));
            }
            self.add_cases(entry, execution, now);
            if self.open.is_empty() {
                self.contact.borrow_mut().clear();
                self.restraint.reconnect(world);
            }
        }
        if !entry.is_client() || self.open.len() > 1 {
            self.disturbed_at.get_or_insert(now);
        }
        self.record.history.push(entry.clone());
    }

    pub(super) fn finish(self) -> TestRecord {
        let writes = self.contact.take().writes.into_iter().map(|(at, _)| at.since(self.origin));
        TestRecord { writes: writes.collect(), ..self.record }
    }

    fn add_cases(&mut self, completion: &mut Operation, execution: (usize, Time), now: Time) {
        let SuiteReport { cases: mut reports, elapsed_us, .. } =
            self.reports.borrow_mut().pop_front().unwrap_or_default();
        let Some(options) = &self.options else { return };
        let whole = whole(completion);
        // The launcher may have started the execution late, but has reported its end at once.
        let time = |us| {
            let before_end = Duration::from_micros(elapsed_us.saturating_sub(us));
            self.contact.borrow().nearest_event(self.restraint.before(now, before_end))
        };
        reports.retain(|case| matches!(case.status, CaseStatus::Passed | CaseStatus::Failed));
        let of_report = |CaseReport { name, status, messages, span_us }| {
            let failure = messages.iter().find(|it| it.logged_from.is_none()).or(messages.last());
            let failure =
                failure.filter(|_| status == CaseStatus::Failed).map(|it| it.summary.clone());
            let entries = messages.into_iter().filter(|it| it.logged_from.is_some());
            let entries = Vec::from_iter(entries.map(|it| it.summary));
            let ground = if failure.is_some() { Ground::Open } else { Ground::Passed };
            // The first entry that a passing case does not log is the cause of the later ones.
            let position = |entry: &String| hash(entry.split(' ').next().unwrap_or_default());
            let cause =
                entries.iter().find(|it| !self.rules.contains(&TestRule::Expects(position(it))));
            let cause = cause.filter(|_| self.rules.contains(&TestRule::Lenient)).cloned();
            let message = failure.map(|last| cause.unwrap_or(last)).unwrap_or_default();
            let result = CaseResult { ground, case: name, message, ..whole };
            let mut case = self.case(result, execution, time(span_us.start), time(span_us.end));
            case.errors.extend(entries.iter().map(position));
            case
        };
        let mut cases: Vec<CaseRun> = reports.into_iter().map(of_report).collect();
        if cases.is_empty() || !completion.is_ok() && !cases.iter().any(CaseRun::has_failed) {
            let hangs = completion.kind == OperationKind::Info
                && self.healed_at.is_some_and(|at| at + AFTERMATH <= now)
                && !self.rules.contains(&TestRule::Outage);
            cases.push(CaseRun { hangs, ..self.case(whole, execution, execution.1, now) });
        }
        let follows_failure = self.record.cases.iter().any(CaseRun::has_failed);
        for case in cases.iter_mut().filter(|case| case.has_failed()) {
            case.is_retried = is_retried(completion);
            case.result.ground = case.ground(&self.rules, options, follows_failure);
        }
        let failures = cases.iter().filter(|case| case.has_failed()).map(|case| &case.result);
        completion.extra.extend((!completion.is_ok()).then(|| failures_entry(failures)));
        self.record.cases.extend(cases);
    }

    /// A case with the traffic of its period.
    fn case(
        &self,
        result: CaseResult,
        execution: (usize, Time),
        start: Time,
        end: Time,
    ) -> CaseRun {
        let contact = self.contact.borrow();
        let error = |failure: &Failure| hash(&format!("{} {}", result.case, failure.kind));
        let answers = &contact.answers[..contact.answers.partition_point(|at| *at <= end)];
        let answers = &answers[answers.partition_point(|at| *at < start)..];
        // A case that fails without any answer may be using a connection that has failed before.
        let is_unanswered = result.ground != Ground::Passed && answers.last() <= Some(&start);
        let since = if is_unanswered { execution.1 } else { start };
        let mut failures: Vec<Failure> = contact.failures(since, end).collect();
        let errors = failures.iter().map(error).collect();
        failures.retain(|it| {
            self.disturbed_at.is_none_or(|at| at <= it.at)
                && !self.rules.contains(&TestRule::Expects(error(it)))
        });
        let times = failures.iter().map(|failure| failure.at);
        let failed_at = times.clone().max();
        let calm_since = self.healed_at.unwrap_or(Time::MAX).max(self.restraint.released_at());
        let first_in_calm = times.filter(|at| *at >= calm_since.max(start)).min();
        let next_write = |after: Time| {
            let index = contact.writes.partition_point(|(at, _)| *at < after);
            contact.writes.get(index).map_or(end, |(at, _)| end.min(*at))
        };
        let last_sleep = answers.iter().copied().rfind(|at| *at + MIN_WAIT <= next_write(*at));
        CaseRun {
            execution: (execution.0, execution.1.since(self.origin)),
            start: start.since(self.origin),
            end: end.since(self.origin),
            is_disturbed: self.disturbed_at.is_some_and(|at| at <= end),
            is_retried: false,
            requests: match failed_at {
                None => Requests::Answered,
                _ if is_unanswered || failed_at >= answers.last().copied() => Requests::LastFailed,
                _ => Requests::SomeFailed,
            },
            failed_write: failures.iter().min_by_key(|it| it.at).map(|it| it.write),
            failed_at: failed_at.map(|at| at.since(self.origin)),
            has_polled: failed_at <= last_sleep && last_sleep.is_some(),
            has_gone_on: failed_at.is_some_and(|at| at + TEARDOWN < end && Some(at) <= last_sleep),
            is_refused: first_in_calm.is_some_and(|at| Some(at + PERSISTENT) <= failed_at),
            hangs: false,
            has_slept: last_sleep.is_some(),
            errors,
            result,
        }
    }
}

/// Whether a test has anything to reach: a host that listens, or one that announces its readiness.
fn has_server(plan: &Plan, world: &World) -> bool {
    let definition = plan.cluster.as_ref().and_then(|file| file.parse().ok());
    let mut servers = definition.iter().flat_map(|it| &it.roles).flat_map(|role| &role.servers);
    let mut hosts = plan.nodes.iter().filter_map(|node| world.find(node));
    servers.any(|server| server.first.ready.log.is_some())
        || hosts.any(|host| !world.listeners(host).is_empty())
}
