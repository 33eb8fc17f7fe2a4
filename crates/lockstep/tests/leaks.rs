//! A program leaves nothing behind: no process, zombie or descriptor.

use std::sync::atomic::{AtomicBool, Ordering};
use std::thread;
use std::time::Duration;

use glomers_lockstep::{Notice, Output, Process};
use nix::sys::signal::{Signal, kill};
use nix::unistd::Pid;

use crate::support::{behavior, children, descriptor_count, ran_in_own_process, within_limit};

const RUNS: usize = 200;

#[test]
#[ignore = "takes long"]
fn hundreds_of_runs_leave_nothing_behind() {
    // It counts the children and descriptors of the whole process.
    if ran_in_own_process() {
        return;
    }
    within_limit(|| {
        let names = [
            "sleeps",
            "children",
            "leaves-children",
            "exit-with-threads",
            "race",
            "kills",
            "fork-bomb",
            "timers",
        ];
        let mut counts = Vec::new();
        for number in 0..RUNS {
            let mut process =
                Process::start(&behavior(names[number % names.len()]).seed(number as u64)).unwrap();
            let mut output = Output::default();
            // Some programs are dropped before they start, some while running, and some after they
            // exit.
            for _ in 0..number % 7 {
                let Some(deadline_ns) = process.deadline_ns() else { break };
                process.step(deadline_ns, b"", &mut output).unwrap();
            }
            drop(process);
            counts.push(descriptor_count());
            assert_eq!(children(), Vec::<String>::new(), "after run {number}");
        }
        assert_eq!(counts.first(), counts.last());
    });
}

/// On a busy machine, the watchdog's SIGSTOP can interrupt a `fork`. Here it is sent all the time.
#[test]
#[expect(clippy::disallowed_methods, reason = "the signals are paced in real time")]
#[ignore = "takes long"]
fn an_interrupted_fork_leaves_no_child_behind() {
    if ran_in_own_process() {
        return;
    }
    within_limit(|| {
        let mut process = Process::start(&behavior("forks-in-turn")).unwrap();
        let root = Pid::from_raw(children()[0].split(' ').next().unwrap().parse().unwrap());
        let is_done = AtomicBool::new(false);
        thread::scope(|scope| {
            scope.spawn(|| {
                // Each signal restarts a fork, which may take longer than a fixed interval.
                let mut interval = Duration::from_micros(200);
                while !is_done.load(Ordering::Relaxed) && kill(root, Signal::SIGSTOP).is_ok() {
                    thread::sleep(interval);
                    interval += Duration::from_nanos(200);
                }
            });
            let result = process.step(0, b"", &mut Output::default());
            is_done.store(true, Ordering::Relaxed);
            result.unwrap();
        });
        let waited = Notice::WaitedInKernel { call_number: nix::libc::SYS_clone };
        assert!(!process.notices().contains(&waited), "a fork was mistaken for a wait");
        drop(process);
        assert_eq!(children(), Vec::<String>::new());
    });
}
