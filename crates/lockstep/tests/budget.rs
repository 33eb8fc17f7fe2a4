//! Every endless loop exceeds the budget of CPU time, and a program that waits enough does not.

use std::os::unix::process::ExitStatusExt;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::thread;
use std::time::Duration;

use glomers_lockstep::{Output, Process, Program, StepError, bind_this_thread};

use crate::support::{behavior, go_program, run, static_behavior, try_run, within_limit};

const BUDGET: Duration = Duration::from_millis(200);

/// Returns the thread and the activity that the error reports.
fn exceed_budget(program: Program) -> (String, String) {
    exceed(program, BUDGET)
}

fn exceed(program: Program, budget: Duration) -> (String, String) {
    match try_run(&program.budget(budget), &[]) {
        Err(StepError::OverBudget { thread, activity, cpu_time }) => {
            assert!(cpu_time >= budget, "{cpu_time:?}");
            (thread, activity)
        }
        other => panic!("expected the budget to be exceeded, got {other:?}"),
    }
}

#[test]
fn the_error_names_the_thread_and_its_activity() {
    within_limit(|| {
        let (thread, activity) = exceed_budget(behavior("spin"));
        assert!(thread.contains("(behaviors)"), "{thread}");
        assert_eq!(activity, "computing");
    });
}

#[test]
fn a_loop_of_system_calls_is_stopped() {
    // The loop is paused so that it makes 100,000 calls per virtual second. No machine traps that
    // many within this budget.
    within_limit(|| drop(exceed(behavior("spin-in-calls"), Duration::from_millis(50))));
}

#[test]
fn a_loop_that_sleeps_for_microseconds_is_stopped() {
    within_limit(|| drop(exceed_budget(behavior("spin-with-short-sleeps"))));
}

#[test]
fn a_loop_of_handled_faults_is_stopped() {
    within_limit(|| drop(exceed_budget(behavior("spin-in-faults"))));
}

#[test]
#[ignore = "needs Go"]
fn a_go_loop_that_allocates_is_stopped() {
    within_limit(|| drop(go_program("allocates").map(exceed_budget)));
}

#[test]
fn the_time_of_ended_children_counts() {
    within_limit(|| {
        let mut process = Process::start(&behavior("spin-in-children").budget(BUDGET)).unwrap();
        let mut output = Output::default();
        while process.step(process.deadline_ns().unwrap(), b"", &mut output).is_ok() {}
        // A child computes for at least 2 ms. The parent alone would last for many more children.
        let children = output.stdout.len() / "done\n".len();
        assert!(children <= 100, "{children} children ran");
    });
}

#[test]
fn each_virtual_second_has_a_new_budget() {
    within_limit(|| {
        let program = behavior("computes-every-second").budget(Duration::from_millis(50));
        assert_eq!(run(&program).stdout, "done\n");
    });
}

#[test]
fn a_busy_machine_uses_up_no_budget() {
    // All threads share one CPU, so the program gets a tenth of the elapsed time.
    const RIVALS: usize = 9;
    let is_done = Arc::new(AtomicBool::new(false));
    for _ in 0..RIVALS {
        let is_done = Arc::clone(&is_done);
        thread::spawn(move || {
            bind_this_thread(0).unwrap();
            while !is_done.load(Ordering::Relaxed) {}
        });
    }
    within_limit(move || {
        let run = run(&static_behavior("computes").cpu(0).budget(Duration::from_millis(100)));
        is_done.store(true, Ordering::Relaxed);
        assert_eq!(run.stdout, "done\n");
    });
}

#[test]
fn a_program_over_its_budget_can_continue() {
    within_limit(|| {
        let mut process =
            Process::start(&behavior("spin").budget(Duration::from_millis(100))).unwrap();
        let mut output = Output::default();
        for _ in 0..3 {
            process.step(0, b"", &mut output).unwrap_err();
            assert_eq!(process.deadline_ns(), Some(0));
        }
        process.kill();
        assert_eq!(process.exit_status().unwrap().signal(), Some(9));
        process.step(1, b"", &mut output).unwrap();
    });
}
