//! From operations to results: the checkers of a run, which see every operation as it happens, and
//! the results map.

mod checkers;
mod collect;
mod finish;
mod prefix;
mod thread;

use std::collections::BTreeMap;
use std::time::Duration;

use glomers_check::{Interrupt, Mode, Operation, Process, Value};
use glomers_node::Time;
use glomers_plan::HostKind;
use glomers_plan::expectation::Expectation;
use glomers_run::account::Account;
use glomers_run::{CheckedPlan, Ending, Event};
use glomers_world::{ModelLimit, Note, Traffic};

use self::checkers::{Checkers, Input};
use self::prefix::PrefixCheck;
use self::thread::CheckerThread;
use crate::facts::{Execution, Policy};
use crate::last_errors::{LastError, SpinningNode};
use crate::rulings::rule_without_runs;
use crate::run_facts::OperationCounts;

/// The checkers of one run.
pub struct Analysis {
    location: Location,
    prefix: Option<PrefixCheck>,
    run: Observed,
}

/// What an analysis knows about its run, apart from the state of the checkers.
struct Observed {
    counts: OperationCounts,
    /// Whether a node has died, and whether one has broken the protocol.
    has_death: bool,
    has_violation: bool,
    /// When the first operation could start, by the world's clock.
    ready_at: Time,
    /// A likely reason why the servers did not start.
    start_hint: Option<&'static str>,
    ending: Ending,
    policy: Policy,
    account: Account,
    /// The executions of a test program, and the start of those in progress.
    executions: Vec<Execution>,
    execution_starts: BTreeMap<Process, Duration>,
    observations: Observations,
    plan: CheckedPlan,
    mode: Mode,
}

/// What the world knows about the nodes at the end of a run, besides the
/// [`RunFacts`](crate::RunFacts).
#[derive(Default)]
pub(crate) struct Observations {
    pub(crate) last_errors: Vec<LastError>,
    pub(crate) spinning: Vec<SpinningNode>,
    pub(crate) notes: Vec<Note>,
    pub(crate) model_limits: Vec<ModelLimit>,
    pub(crate) traffic: Traffic,
    /// Whether `seq-kv` has returned a stale value.
    pub(crate) has_stale_reads: bool,
    /// Whether the network also carried TCP and UDP.
    pub(crate) has_sockets: bool,
    /// The totals of that traffic, as entries of the results.
    pub(crate) socket_totals: Vec<(&'static str, Value)>,
    /// The limits that the run's metrics must meet.
    pub(crate) expectations: Vec<Expectation>,
}

/// The thread on which the checkers run.
enum Location {
    /// On the thread of the run: they have seen each operation before the next one begins.
    Inline(Box<Checkers>),
    /// On a thread of their own.
    Thread(CheckerThread),
}

impl Analysis {
    /// The checkers for this plan, on the calling thread.
    pub fn of(plan: &CheckedPlan, mode: Mode) -> Self {
        Self::until(plan, mode, Interrupt::default())
    }

    /// Like `of`, but a checker's search gives up once `interrupt` is raised.
    pub fn until(plan: &CheckedPlan, mode: Mode, interrupt: Interrupt) -> Self {
        let prefix = PrefixCheck::of(plan, mode, &interrupt);
        let location = Location::Inline(Box::new(Checkers::of(plan, mode, interrupt)));
        Self { prefix, ..Self::at(location, plan, mode) }
    }

    /// The checkers for a run in real time, on their own thread if the platform has threads. With
    /// `fail_fast` they stay on the calling thread, since they must judge each operation before the
    /// next one begins.
    pub fn beside(plan: &CheckedPlan, mode: Mode) -> Self {
        let thread = if plan.fail_fast { None } else { CheckerThread::start(plan, mode).ok() };
        thread.map_or_else(
            || Self::of(plan, mode),
            |thread| Self::at(Location::Thread(thread), plan, mode),
        )
    }

    fn at(location: Location, plan: &CheckedPlan, mode: Mode) -> Self {
        let run = Observed {
            counts: OperationCounts::default(),
            has_death: false,
            has_violation: false,
            ready_at: Time::ZERO,
            start_hint: None,
            ending: Ending::Complete,
            policy: match (mode, plan.host_kind()) {
                (Mode::Compat, _) => Policy::Maelstrom,
                (Mode::Strict, HostKind::Program) => Policy::Program,
                (Mode::Strict, HostKind::ServersWithClients) => Policy::Servers,
                (Mode::Strict, HostKind::ServersWithTest) => Policy::Test,
            },
            account: Account::default(),
            executions: Vec::new(),
            execution_starts: BTreeMap::new(),
            observations: Observations::default(),
            plan: plan.clone(),
            mode,
        };
        Self { location, prefix: None, run }
    }

    /// Processes the next operation of the history.
    pub fn observe(&mut self, operation: &Operation) {
        match &mut self.location {
            Location::Inline(checkers) => {
                checkers.observe(operation);
                self.tally(operation);
            }
            Location::Thread(_) => self.take(operation.clone()),
        }
    }

    /// Like `observe`, but takes the operation by value.
    pub fn take(&mut self, operation: Operation) {
        self.tally(&operation);
        self.push(Input::Operation(operation));
    }

    fn tally(&mut self, operation: &Operation) {
        self.run.counts.observe(operation);
        if self.run.policy == Policy::Test && operation.is_client() {
            let now = self.run.ready_at.since(Time::ZERO) + Duration::from_nanos(operation.time_ns);
            if operation.is_invoke() {
                self.run.execution_starts.insert(operation.process, now);
            } else if let Some(start) = self.run.execution_starts.remove(&operation.process) {
                let (index, is_ok) = (operation.index, operation.is_ok());
                self.run.executions.push(Execution { index, start, end: now, is_ok });
            }
        }
        if let Some(prefix) = &mut self.prefix {
            prefix.observe(operation);
        }
    }

    fn push(&mut self, input: Input) {
        match &mut self.location {
            Location::Inline(checkers) => checkers.observe_input(&input),
            Location::Thread(thread) => thread.push(input),
        }
    }

    /// Records how the run ended. Without this call, the run counts as complete.
    pub(crate) fn end_with(&mut self, ending: &Ending, observations: Observations) {
        if observations.has_stale_reads {
            self.push(Input::StaleReads);
        }
        self.run.ending = ending.clone();
        self.run.observations = observations;
        if let Location::Thread(thread) = &mut self.location {
            thread.end();
        }
    }

    /// Processes an event other than an operation.
    pub fn observe_event(&mut self, event: &Event<'_>) {
        match event {
            Event::Fault { at, has_begun, .. } => {
                self.push(Input::Fault { at: *at, has_begun: *has_begun });
            }
            Event::Finishing => self.push(Input::FinalPhase),
            Event::Ready { after } => self.run.ready_at = *after,
            Event::StartFailed { hint } => self.run.start_hint = *hint,
            // The constant keeps these rules out of the playground's download.
            Event::CasesFailed(failures) if glomers_world::HAS_SUPERVISOR => {
                self.push(Input::Rulings(rule_without_runs(&self.run.plan, failures)));
            }
            Event::Ended(account) => self.run.account = (*account).clone(),
            Event::NodeExited { .. } => self.run.has_death = true,
            Event::ProtocolViolation { .. } | Event::AssertionViolated { .. } => {
                self.run.has_violation = true;
            }
            _ => {}
        }
    }

    /// Whether the run is certain to be invalid. The findings of checkers on [their own
    /// thread](Self::beside) are known only at the end.
    pub fn has_failed(&self) -> bool {
        let by_nodes =
            self.run.has_death || (self.run.has_violation && self.run.mode == Mode::Strict);
        by_nodes
            || self.prefix.as_ref().is_some_and(|prefix| prefix.has_violation)
            || matches!(&self.location, Location::Inline(checkers) if checkers.has_violation())
    }

    /// Converts a time on the world's clock to the clock of the run's operations, faults and
    /// trails.
    pub(crate) fn in_run(&self, time: Time) -> Time {
        Time::ZERO + time.since(self.run.ready_at)
    }

    /// The operations so far.
    pub fn counts(&self) -> OperationCounts {
        self.run.counts
    }
}

#[cfg(test)]
mod tests {
    use glomers_check::{OperationKind, Value, edn};
    use glomers_plan::Plan;
    use glomers_run::Lateness;
    use glomers_workloads::clients::{ReplyLog, TIMED_OUT};
    use glomers_world::{NetworkStatistics, Properties, ProtocolViolations};

    use super::*;
    use crate::RunFacts;

    /// The results of a run with these reads of one register: a batch and a half of events, with a
    /// fault in between.
    fn results(mut analysis: Analysis, read: impl Fn(u64) -> u64) -> (String, u64) {
        let write = Operation::invoke(0, "write", edn::read("[0 1]").expect("EDN"));
        let reads = (0..800).map(|number| {
            let value = Value::Vector(vec![Value::from(0), Value::from(read(number))]);
            Operation::invoke(number % 5, "read", edn::read("[0 nil]").expect("EDN"))
                .completed(OperationKind::Ok, value)
        });
        let ends =
            std::iter::once(write.completed(OperationKind::Ok, write.value.clone())).chain(reads);
        for (index, end) in (0..).zip(ends) {
            let begin = Operation { kind: OperationKind::Invoke, ..end.clone() };
            analysis.observe(&begin.at(2 * index, 4_000 * index));
            if index == 300 {
                let at = Time::from_ns(4_000 * index);
                analysis.observe_event(&Event::Fault {
                    at,
                    fault: "cut n1 from n2",
                    has_begun: true,
                });
            }
            analysis.take(end.at(2 * index + 1, 4_000 * index + 2_000));
        }
        let results = analysis.finish(&RunFacts {
            network: &NetworkStatistics::default(),
            violations: &ProtocolViolations::default(),
            properties: &Properties::default(),
            exits: &[],
            replies: &ReplyLog::default(),
            lateness: &Lateness::default(),
            notes: &[],
            failures: &[],
            not_started: None,
        });
        let findings: Vec<String> =
            results.findings.iter().map(|finding| finding.sentence.to_string()).collect();
        (format!("{}\n{}", results.map, findings.join("\n")), results.perf.summary().ok.count)
    }

    #[test]
    fn checkers_on_a_separate_thread_return_the_same_results() {
        let plan = CheckedPlan::or_panic(&Plan::new("lin-kv", 1));
        for read in [|_| 1, |number| if number == 700 { 2 } else { 1 }] {
            let (here, beside) =
                (Analysis::of(&plan, Mode::Strict), Analysis::beside(&plan, Mode::Strict));
            assert!(matches!(beside.location, Location::Thread(_)));
            let (here, beside) = (results(here, read), results(beside, read));
            assert_eq!((&here, here.1), (&beside, 801));
            let here = here.0;
            assert_eq!(here.contains(":valid? false"), read(700) == 2, "{here}");
        }
    }

    #[test]
    fn fail_fast_detects_a_violation_immediately() {
        let plan = CheckedPlan::or_panic(&Plan { fail_fast: true, ..Plan::new("unique-ids", 1) });
        let mut analysis = Analysis::beside(&plan, Mode::Strict);
        let mut has_failed = |id: u64| {
            let ask = Operation::invoke(0, "generate", ());
            analysis.take(ask.clone());
            analysis.take(ask.completed(OperationKind::Ok, id));
            analysis.has_failed()
        };
        assert_eq!([7, 8, 7].map(&mut has_failed), [false, false, true]);
    }

    #[test]
    fn timeouts_and_refusals_are_counted_in_addition_to_the_outcome() {
        let mut counts = OperationCounts::default();
        let cas = Operation::invoke(0, "cas", ());
        counts.observe(&cas);
        for (kind, error) in [
            (OperationKind::Info, Value::keyword(TIMED_OUT)),
            (
                OperationKind::Fail,
                Value::Vector(vec![Value::keyword("precondition-failed"), "no".into()]),
            ),
            (OperationKind::Fail, Value::Vector(vec![Value::keyword("abort"), "no".into()])),
        ] {
            counts.observe(&Operation { error: Some(error), ..cas.clone().completed(kind, ()) });
        }
        let expected =
            OperationCounts { invoked: 1, failed: 2, unknown: 1, timed_out: 1, refused: 1, ok: 0 };
        assert_eq!(counts, expected);
    }
}
