use std::sync::{Arc, Mutex};

use glomers_check::{Operation, OperationKind, Validity, Value};
use glomers_node::Router;
use glomers_run::CheckedPlan;

use super::progress::{Activity, Task, Watcher, watched};
use super::*;

fn silent_nodes() -> Hosting {
    Hosting::in_process(|_| Router::new(()))
}

#[test]
fn a_run_that_is_canceled_midway_has_no_result() {
    let (plan, cancel) = (CheckedPlan::new(Plan::new("echo", 1)).unwrap(), Cancel::default());
    let executor = Executor::new(&silent_nodes, Mode::Strict).until(&cancel);
    assert!(executor.run(Job::new(&plan)).is_ok());
    let mut job = Job::new(&plan);
    job.world().watch(move |_| cancel.cancel());
    assert!(matches!(executor.run(job), Err(ExecuteError::Canceled)));
}

#[test]
fn cancellation_reaches_the_checker_of_a_descendant() {
    let plan = CheckedPlan::new(Plan::new("lin-kv", 1)).unwrap();
    let judge = |cancel: &Cancel| {
        let definition = plan.definition();
        let mut checker =
            definition.build_checker_until(&plan.settings, Mode::Strict, cancel.interrupt());
        // Concurrent reads and writes of repeated values need a search.
        for (round, kind) in [(0, OperationKind::Invoke), (1, OperationKind::Ok)] {
            for client in 0..20_u64 {
                let value = Value::from(vec![Value::from(0_u64), Value::from(client / 2 % 6)]);
                let operation =
                    Operation::invoke(client, ["read", "write"][client as usize % 2], value);
                let index = round * 20 + client;
                checker.observe(&Operation { kind, ..operation }.at(index, index));
            }
        }
        checker.finish().validity
    };
    let search = Cancel::default();
    let run = search.child();
    assert_eq!(judge(&run), Validity::Valid);
    search.cancel();
    assert_eq!(judge(&run), Validity::Unknown);
}

#[test]
fn the_number_of_threads_is_limited_by_the_cpus() {
    let threads = |wanted| {
        let executor = Executor::parallel(silent_nodes, Mode::Strict, NonZero::new(wanted));
        let Hosts::OnThreads(_, threads) = executor.nodes else { panic!("it is parallel") };
        threads.get()
    };
    let cpus = thread::available_parallelism().unwrap().get();
    assert_eq!([1, 3, usize::MAX].map(threads), [1, 3, 4 * cpus]);
}

/// The action of each run's task, the run's number, and whether it follows a failure.
#[derive(Default)]
struct Log(Mutex<Vec<(String, u64, bool)>>);

impl Watcher for Log {
    fn run_begins(&self, activity: Option<Activity<'_>>) {
        let Activity { task, run, follows_failure } = activity.expect("each run has a task");
        self.0.lock().unwrap().push((task.action.clone(), run, follows_failure));
    }

    fn run_ends(&self) {}
}

#[test]
fn a_watcher_sees_the_runs_of_each_task_on_any_thread() {
    let plan = CheckedPlan::new(Plan::new("echo", 1)).unwrap();
    let log = Arc::new(Log::default());
    let executor = Executor::parallel(silent_nodes, Mode::Strict, NonZero::new(2));
    let run_twice = |action: &str, executor: &Executor<'_>| {
        let task = Task { label: None, action: action.to_owned(), location: None };
        let executor = executor.for_task(task);
        executor.run(Job::new(&plan))?;
        executor.with_nodes(&silent_nodes).run(Job::new(&plan)).map(drop)
    };
    watched(executor, log.clone()).for_each(["a", "b"], run_twice, ControlFlow::Continue).unwrap();

    let mut runs = log.0.lock().unwrap().clone();
    runs.sort();
    let expected = [("a", 1, false), ("a", 2, true), ("b", 1, false), ("b", 2, true)];
    assert_eq!(runs, expected.map(|(action, run, failed)| (action.to_owned(), run, failed)));
}
