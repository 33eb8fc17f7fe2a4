//! Follows the executions of a cluster file's test program.
//!
//! - `record`: the result; `assertion`: the message of a failure in it;
//! - `contact`: what happens to the test's requests; `traffic`: to those of one case;
//! - `cases`: the runner's report, joined with that traffic; `spans`: the order of its cases;
//! - `restraint`, `turnstile` and `hold`: what experiments do to the test;
//! - `digest`: whether they repeat a run; `watchdog`: ends a wait beside a busy poller.

mod assertion;
mod cases;
mod contact;
mod digest;
mod hold;
mod record;
mod restraint;
#[cfg(any(test, feature = "samples"))]
pub mod samples;
mod spans;
mod traffic;
mod turnstile;
mod watchdog;

use std::cell::RefCell;
use std::collections::{BTreeMap, VecDeque};
use std::rc::Rc;

use glomers_check::{Operation, Process, Value};
use glomers_launcher::{SuiteEnd, SuiteReport};
use glomers_node::Time;
use glomers_plan::cluster_file::TEST;
use glomers_plan::cluster_file::definition::{Definition, TestOptions};
use glomers_plan::test::TestPlan;
use glomers_plan::{Kind, Plan};
use glomers_workloads::test_program::completion::{MENTIONS_CONTAINERS, OBSTACLES, failures_entry};
use glomers_world::{MessageEnd, World};

pub use self::assertion::Assertion;
use self::cases::EndedExecution;
use self::contact::Contact;
use self::digest::TrafficDigest;
use self::hold::Holds;
use self::record::Execution;
pub use self::record::{CaseFailure, CaseRun, FailureId, TestRecord, likely_case};
use self::restraint::Restraint;
use self::traffic::ExecutionTraffic;
pub use self::traffic::TEARDOWN;
use self::turnstile::Turnstile;
use self::watchdog::Watchdog;
use crate::obstacles::Obstacles;

pub(crate) struct TestHost {
    contact: Rc<RefCell<Contact>>,
    digest: Rc<RefCell<TrafficDigest>>,
    restraint: Restraint,
    turnstile: Turnstile,
    watchdog: Watchdog,
    /// How many processes of its host had crashed when an execution last began or ended.
    crashes: u64,
    holds: Holds,
    /// The cases in the launcher's replies, each with the time at which it was sent, until their
    /// executions complete.
    reports: Rc<RefCell<VecDeque<(SuiteReport, Time)>>>,
    rules: TestPlan,
    options: TestOptions,
    /// `None` if the plan has faults.
    obstacles: Option<Obstacles>,
    origin: Time,
    /// The executions in progress.
    open: BTreeMap<Process, Execution>,
    started: usize,
    /// The time of the first fault or overlap.
    disturbed_at: Option<Time>,
    /// The time of the first fault.
    faulted_at: Option<Time>,
    /// When the last execution ended.
    ended_at: Time,
    /// When the last fault ended. `None` while one is active.
    healed_at: Option<Time>,
    record: TestRecord,
}

impl TestHost {
    /// Watches the test from now on. `None` if the plan has none.
    pub(crate) fn watch(
        plan: &Plan,
        obstacles: Option<Obstacles>,
        world: &mut World,
    ) -> Option<Self> {
        let test = plan.hosts().into_iter().find(|host| host.kind == Kind::Test);
        // The constant keeps this module out of the playground's download.
        let name = test.filter(|_| glomers_world::HAS_SUPERVISOR)?.name;
        let host = Self {
            contact: Contact::watch(&name, world),
            digest: TrafficDigest::watch(world),
            restraint: Restraint::new(plan, world.now()),
            turnstile: Turnstile::new(plan, world.now()),
            watchdog: Watchdog::new(&plan.test_rules, world),
            crashes: 0,
            holds: Holds::new(plan, world.now()),
            reports: Rc::default(),
            rules: plan.test_rules.clone(),
            options: plan.test_options(),
            obstacles,
            origin: world.now(),
            open: BTreeMap::new(),
            started: 0,
            disturbed_at: None,
            faulted_at: None,
            ended_at: Time::ZERO,
            healed_at: None,
            record: TestRecord::default(),
        };
        let (reports, mut in_flight) = (Rc::clone(&host.reports), BTreeMap::new());
        world.watch(move |message| match message.end {
            _ if *message.src != name => {}
            MessageEnd::Sent => drop(in_flight.insert(message.message, message.time)),
            MessageEnd::Delivered => {
                let reply = serde_json::from_str(message.body).unwrap_or_default();
                let sent_at = in_flight.remove(&message.message).unwrap_or(message.time);
                reports.borrow_mut().push_back((reply, sent_at));
            }
        });
        Some(host)
    }

    /// Whether the test has reached no server, although there is one.
    pub(crate) fn is_isolated(&self, plan: &Plan, world: &World) -> bool {
        !self.contact.borrow().is_made && has_server(plan, world)
    }

    /// When it must [`act`](Self::act) at the latest.
    pub(crate) fn due(&self) -> Option<Time> {
        [self.restraint.due(), self.turnstile.due(), self.holds.due()].into_iter().flatten().min()
    }

    /// Call it after each turn.
    pub(crate) fn act(&mut self, world: &mut World) {
        self.restraint.act(world, &self.contact);
        self.turnstile.act(world, &self.contact);
        self.holds.act(world);
        let calm_since = self.healed_at.map(|at| at.max(self.holds.released_at()));
        let is_late = !self.open.is_empty() && calm_since.is_some_and(|at| at < world.now());
        self.watchdog.act(is_late, world);
    }

    /// Processes an entry of the history. To a failed execution, it adds what happened to its
    /// requests and its cases. `is_calm` says that no fault is active. Returns its failures.
    pub(crate) fn observe(
        &mut self,
        world: &mut World,
        entry: &mut Operation,
        is_calm: bool,
    ) -> Vec<CaseFailure> {
        let now = world.now();
        let mut failures = Vec::new();
        if !entry.is_client() {
            self.contact.borrow_mut().observe_fault(now);
            self.faulted_at.get_or_insert(now);
            self.healed_at = is_calm.then_some(now);
        } else if entry.is_invoke() {
            let (start, is_final) = (now.since(self.origin), entry.get("final?").is_some());
            self.open.insert(entry.process, Execution { index: self.started, start, is_final });
            self.started += 1;
            if self.open.len() == 1 {
                self.take_crashes(world);
            }
        } else if let Some(execution) = self.open.remove(&entry.process) {
            if !entry.is_ok() {
                let start = self.origin + execution.start;
                entry.extra.push(self.contact.borrow().requests(start, now).to_entry());
            }
            let crashes = self.take_crashes(world);
            self.record.crashes = self.record.crashes.max(crashes);
            failures = self.add_cases(entry, execution, now, crashes > self.rules.habits.crashes);
            if !entry.is_ok() {
                self.add_obstacles(entry, execution, world);
            }
            self.ended_at = now;
            if self.open.is_empty() {
                self.contact.borrow_mut().clear();
                self.restraint.reconnect(world);
            }
        }
        if !entry.is_client() || self.open.len() > 1 {
            self.disturbed_at.get_or_insert(now);
        }
        self.record.history.push(entry.clone());
        failures
    }

    pub(crate) fn finish(self) -> TestRecord {
        let writes = self.contact.take().writes.into_iter().map(|(at, _)| at.since(self.origin));
        let losses = self.restraint.losses.iter().map(|at| at.since(self.origin)).collect();
        TestRecord { writes: writes.collect(), losses, digest: self.digest.take(), ..self.record }
    }

    /// How many processes of its host have crashed since the last call.
    fn take_crashes(&mut self, world: &World) -> u64 {
        let count = world.find(&TEST.into()).map_or(0, |host| world.crash_count(host));
        count.saturating_sub(std::mem::replace(&mut self.crashes, count))
    }

    /// Adds what has gone wrong on any host until the first failure of an execution.
    fn add_obstacles(&self, completion: &mut Operation, execution: Execution, world: &mut World) {
        let Some(obstacles) = &self.obstacles else { return };
        let mut cases = self.record.cases.iter().filter(|case| case.execution == execution);
        let period = match cases.find(|case| case.has_failed()) {
            Some(case) => self.origin + case.period.start..=self.origin + case.period.end,
            None => self.origin + execution.start..=world.now(),
        };

        let sentences = obstacles.sentences(world, period);
        if !sentences.is_empty() {
            let sentences = sentences.iter().map(|sentence| Value::from(sentence.as_str()));
            completion.extra.push((OBSTACLES.into(), Value::Vector(sentences.collect())));
        }
        if obstacles.mentions_containers() {
            completion.extra.push((MENTIONS_CONTAINERS.into(), true.into()));
        }
    }

    fn add_cases(
        &mut self,
        completion: &mut Operation,
        execution: Execution,
        now: Time,
        has_crashed: bool,
    ) -> Vec<CaseFailure> {
        let reply = self.reports.borrow_mut().pop_front();
        let (ref report, reported_at) = reply.unwrap_or((SuiteReport::default(), now));
        let (holds, is_cut_short) = (&self.holds, self.watchdog.reset());
        let traffic = ExecutionTraffic {
            contact: &self.contact.borrow(),
            rules: &self.rules,
            origin: self.origin,
            start: self.origin + execution.start,
            disturbed_at: self.disturbed_at,
            faulted_at: self.faulted_at,
            is_concurrent: !self.open.is_empty() || self.origin + execution.start < self.ended_at,
            calm_since: self.healed_at.map(|at| at.max(holds.released_at())),
        };
        let follows_failure = self.record.cases.iter().any(CaseRun::has_failed);
        let ended = EndedExecution {
            execution,
            completion,
            report,
            reported_at,
            traffic,
            holds,
            directory: &self.options.directory,
            now,
            follows_failure,
            has_crashed,
            is_cut_short,
        };
        let cases = ended.cases();

        let failures = Vec::from_iter(cases.iter().flat_map(|case| case.failures.clone()));
        if !failures.is_empty() {
            let listed = failures.iter().map(|it| (it.case.as_str(), it.summary.as_str()));
            completion.extra.push(failures_entry(listed));
        }
        self.record.cases.extend(cases);
        self.record.is_unplanned |= report.end == SuiteEnd::Unplanned;
        failures
    }
}

/// Whether a test has anything to reach: a host that listens, or one that announces its readiness.
fn has_server(plan: &Plan, world: &World) -> bool {
    let mut servers = plan.cluster_definition().into_iter().flat_map(Definition::servers);
    let mut hosts = plan.nodes.iter().filter_map(|node| world.find(node));
    servers.any(|server| server.first.ready.log.is_some())
        || hosts.any(|host| !world.listeners(host).is_empty())
}
