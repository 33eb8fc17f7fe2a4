//! The workload of a cluster file's `[test]`. One operation is one execution of the test, which the
//! launcher on the test's host performs.

pub mod case_name;
pub mod completion;

use std::cell::Cell;
use std::rc::Rc;
use std::time::Duration;

use glomers_check::registry::Entry;
use glomers_check::{Checker, Finding, Validity, Verdict};
use glomers_launcher::{CaseRequest, Prestart};
use glomers_node::Time;
use glomers_plan::PlannedOperation;
use glomers_plan::cluster_file::TEST;
use glomers_plan::cluster_file::definition::TestOptions;
use glomers_plan::test::{self, Hold, TestPlan};
use serde_json::json;

use self::completion::{ALLOWED_TO_FAIL, RETRIED, is_retried};
use crate::prelude::*;

pub(crate) static DEFINITION: Definition = Definition {
    name: TEST,
    doc: "The test program of a cluster file must exit with status 0.",
    rpcs: &[&RUN, &CHECK],
    build,
    settings: &[],
    checker: &Entry::new(TEST, "Every execution succeeds.", |_| Box::new(Unjudged)),
    keys: Keys::None,
};

const RUN: Rpc = Rpc {
    name: glomers_launcher::RUN,
    doc: "Executes the test.",
    request: &[],
    reply_name: "run_ok",
    reply: &[],
};

const CHECK: Rpc = Rpc {
    name: glomers_launcher::CHECK,
    doc: "Executes the check.",
    reply_name: "check_ok",
    ..RUN
};

/// [`RUN`] with the launcher's report of the cases.
const RUN_CASES: Rpc = Rpc {
    reply: &[
        Field { name: "cases", shape: Shape::Any },
        Field { name: "elapsed_us", shape: Shape::Integer },
        Field { name: "end", shape: Shape::Any },
    ],
    ..RUN
};

/// How much longer than the test's timeout a client waits for the launcher, which enforces it.
const REPLY_MARGIN: Duration = Duration::from_secs(1);

/// How often a sweep tries the execution after recovery, and how long it waits in between.
const FINAL_TRIES: u32 = 12;
const RETRY_DELAY: Duration = Duration::from_secs(1);
/// A runner gets the name of its case in a later step than its start, which all cases then share.
/// Its launcher may begin a few milliseconds after the first operation.
const HEAD_START: Duration = Duration::from_millis(5);
/// With [fixed starts](Plan::has_fixed_starts), the last execution and the check begin at a
/// multiple of this. Most faults and the recovery from them end before the first.
const START_PERIOD: Duration = Duration::from_secs(30);

/// An execution that begins as soon as its client is free.
pub fn execution(thread: usize) -> PlannedOperation {
    PlannedOperation {
        at: Duration::ZERO,
        thread,
        f: RUN.name.into(),
        value: Value::Nil,
        extra: Vec::new(),
    }
}

/// The run that must be valid before a failure of `plan` says anything about the servers: the test
/// without faults, and a second time if it must be repeatable. `None` unless the plan has a test.
pub fn baseline(plan: &Plan) -> Option<Plan> {
    let options = plan.cluster.as_ref()?.test_options()?;
    // Without a check, the final operation is the second execution.
    let count = if options.has_check && !options.runs_once { 2 } else { 1 };
    Some(Plan {
        operations: Some(vec![execution(0); count]),
        concurrency: 1,
        nemesis: Vec::new(),
        nemesis_script: None,
        expectations: Vec::new(),
        settings: plan.settings.clone().without(|_| true),
        ..plan.clone()
    })
}

fn build(plan: &Plan) -> Workload {
    let options = plan.test_options();
    let rules = &plan.test_rules;
    // Without a check, one more execution shows that the servers have recovered.
    let is_run_due = Rc::new(Cell::new(!options.has_check || rules.has_outage));
    let runs = Runs {
        remaining: if options.runs_once { plan.concurrency } else { usize::MAX },
        has_failed: if rules.is_lenient { Rc::clone(&is_run_due) } else { Rc::default() },
    };
    let ending = Ending {
        is_run_due: if options.runs_once || rules.ending == test::Ending::Check {
            Rc::default()
        } else {
            is_run_due
        },
        retries: if rules.is_lenient { FINAL_TRIES - 1 } else { 0 },
        is_check_due: options.has_check,
        recovery: plan.recovery,
        due: Some(Time::ZERO),
        period: plan.has_fixed_starts().then(|| start_period(plan)),
        is_retrying: false,
    };
    let is_unchecked = rules.ending == test::Ending::Nothing
        || rules.ending == test::Ending::Check && !options.has_check;
    let launcher = Launcher { options, rules: plan.test_rules.clone() };
    let workload = Workload::new(runs, launcher);
    if is_unchecked { workload } else { workload.ending_with(ending) }
}

/// A recovery time that the user has chosen is a requirement, so it may grow only by a tenth.
fn start_period(plan: &Plan) -> Duration {
    if plan.load.waits_for_recovery { START_PERIOD } else { START_PERIOD.min(plan.recovery / 10) }
}

/// A history alone can't show whether a failed execution is a bug, so the verdict on a run comes
/// from a checker that has the run's rulings.
struct Unjudged;

impl Checker for Unjudged {
    fn observe(&mut self, _: &Operation) {}

    fn finish(self: Box<Self>) -> Verdict {
        let reason = Finding::new("The executions of a test need the rulings of their run.", []);
        Verdict {
            findings: vec![reason],
            ..Verdict::new(Validity::Unknown, [("executions", 0); 0])
        }
    }
}

/// Generates the executions under faults, on any threads.
struct Runs {
    remaining: usize,
    has_failed: Rc<Cell<bool>>,
}

impl Generator for Runs {
    fn next(&mut self, context: &mut Context<'_>) -> Next {
        // `Next::Done` would also heal the faults.
        let thread = (self.remaining > 0).then(|| context.free.pick(context.random)).flatten();
        let Some(thread) = thread else { return Next::WhenFree };
        self.remaining -= 1;
        Next::Operation(OperationRequest::new(thread, RUN.name, ()))
    }

    fn observe(&mut self, _: usize, operation: &Operation) {
        self.has_failed.set(self.has_failed.get() || !operation.is_invoke() && !operation.is_ok());
    }
}

/// Generates the executions after recovery: the test if it is due, and then the check.
struct Ending {
    is_run_due: Rc<Cell<bool>>,
    retries: u32,
    is_check_due: bool,
    /// The check may expect that the work of the last execution has had this time to finish.
    recovery: Duration,
    /// `None` while an execution is in progress.
    due: Option<Time>,
    /// All but retries begin at a multiple of this.
    period: Option<Duration>,
    is_retrying: bool,
}

impl Generator for Ending {
    fn next(&mut self, context: &mut Context<'_>) -> Next {
        if !self.is_run_due.get() && !self.is_check_due {
            return Next::Done;
        }
        let period = self.period.filter(|_| !self.is_retrying);
        let period_ns = period.map_or(0, |period| period.as_nanos() as u64).max(1);
        let start =
            |due: Time| Time::from_ns(due.max(context.now).as_ns().next_multiple_of(period_ns));
        let thread = match self.due.map(start) {
            Some(due) if context.now < due => return Next::Later(due),
            due => due.and_then(|_| context.free.pick(context.random)),
        };
        let Some(thread) = thread else { return Next::WhenFree };
        let request = |rpc: Rpc| OperationRequest::new(thread, rpc.name, ()).with("final?", true);
        self.due = None;
        Next::Operation(if !self.is_run_due.get() {
            self.is_check_due = false;
            request(CHECK)
        } else if self.retries > 0 {
            self.retries -= 1;
            request(RUN).with(RETRIED, true)
        } else {
            self.is_run_due.set(false);
            request(RUN)
        })
    }

    fn observe(&mut self, _: usize, operation: &Operation) {
        if !operation.is_invoke() {
            self.is_retrying = is_retried(operation);
            self.is_run_due.set(self.is_retrying);
            let pause = if self.is_retrying { RETRY_DELAY } else { self.recovery };
            self.due = Some(Time::from_ns(operation.time_ns) + pause);
        }
    }
}

/// Completions carry the rules by which they are judged, since a checker sees only the history.
struct Launcher {
    options: TestOptions,
    rules: TestPlan,
}

impl Client for Launcher {
    fn check(&self, f: &str, _: &Value) -> Result<(), String> {
        if f == RUN.name { Ok(()) } else { Err("`run nil`".to_owned()) }
    }

    fn invoke(&self, connection: Connection, mut operation: Operation) -> Completion {
        let options = &self.options;
        let is_run = operation.f == RUN.name;
        let allowance = options.allows_failure.then_some(ALLOWED_TO_FAIL);
        let keys = completion::keys(&self.rules).chain(allowance);
        operation.extra.extend(keys.map(|key| (key.into(), true.into())));

        let TestPlan { scope, intervention, .. } = &self.rules;
        let request = CaseRequest {
            only: scope.executed().case().cloned(),
            results: options.results.clone(),
            timeout_ms: intervention.timeout.map(|limit| limit.as_millis() as u64),
        };
        let mut timeout =
            options.timeout.max(intervention.timeout.unwrap_or_default()) + REPLY_MARGIN;
        if let Some(hold) = intervention.hold.as_ref().and_then(Hold::period) {
            timeout = timeout.saturating_add(hold.end.saturating_sub(hold.start));
        }
        let prestart = Prestart::of(&request, &options.case_placeholders).filter(|_| is_run);
        Box::pin(async move {
            if let Some(prestart) = prestart {
                connection.announce(&prestart, HEAD_START).await;
            }
            let (rpc, body) = if is_run {
                (&RUN_CASES, json!({ "cases": request }))
            } else {
                (&CHECK, json!({}))
            };
            let reply = connection.call(rpc, &body, timeout).await;
            complete(operation, reply.map(|_| Value::Nil), false)
        })
    }
}
