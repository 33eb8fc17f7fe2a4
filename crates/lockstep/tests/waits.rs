//! Uncommon kinds of waits end at the right virtual time, and never block in the kernel.

use std::sync::atomic::{AtomicUsize, Ordering};
use std::thread;
use std::time::Duration;

use glomers_lockstep::{Notice, Output, Process, StepError};

use crate::support::{behavior, run, waiting, within_limit};

/// Runs a program, and checks its output and that it succeeds without notices.
fn assert_prints(name: &'static str, expected: &'static str) {
    assert_prints_with(name, &[], expected);
}

fn assert_prints_with(name: &'static str, notices: &'static [Notice], expected: &'static str) {
    within_limit(move || {
        let run = run(&waiting(name));
        assert_eq!(run.stdout, expected);
        assert!(run.status.is_some_and(|status| status.success()), "{run:?}");
        assert_eq!(run.notices, notices);
        assert_eq!(run.counters.kernel_waits, 0);
    });
}

#[test]
fn sockets_have_their_timeouts() {
    assert_prints_with(
        "sockets",
        // It binds a Unix socket.
        &[Notice::OpenedNetworkSocket],
        "read -1 EAGAIN 0.100000\n\
         recv -1 EAGAIN 0.200000\n\
         recvmsg -1 EAGAIN 0.300000\n\
         at once -1 EAGAIN 0.300000\n\
         1234 us -1 EAGAIN 0.301234\n\
         in time 1 1.301234\n\
         forever 1 8.301234\n\
         accept -1 EAGAIN 8.551234\n",
    );
}

#[test]
fn system_v_semaphores_wait_in_virtual_time() {
    assert_prints(
        "semaphores",
        "semtimedop -1 EAGAIN 0.100000\n\
         at once -1 EAGAIN 0.100000\n\
         semop 0 1.100000\n\
         in time 0 2.100000\n\
         signal -1 EINTR 4.100000\n",
    );
}

#[test]
fn message_queues_wait_in_virtual_time() {
    assert_prints(
        "queues",
        "mq_timedreceive -1 ETIMEDOUT 1.000000\n\
         mq_send 0 1.000000\n\
         mq_timedsend -1 ETIMEDOUT 2.000000\n\
         in time 0 3.000000\n\
         msgrcv 1 4.000000\n\
         at once 1 4.000000\n",
    );
}

#[test]
fn file_locks_are_handed_over_in_virtual_time() {
    assert_prints(
        "locks",
        "flock 0 1.000000\nflock 0 2.000000\nflock 0 3.000000\nfcntl 0 4.000000\nfcntl 0 \
         5.000000\n",
    );
}

#[test]
fn signals_are_read_from_files() {
    assert_prints(
        "signal-files",
        "read 1 1.000000\npoll 1 2.000000\ntoo early 0 2.500000\nepoll_wait 1 3.500000\n",
    );
}

#[test]
fn a_calibration_loop_ends() {
    within_limit(|| assert_eq!(run(&waiting("calibrates")).stdout, "done\n"));
}

#[test]
fn a_loop_that_polls_a_file_is_given_time_and_noticed() {
    within_limit(|| {
        let run = run(&waiting("asks-again"));
        assert_eq!(run.stdout, "x\n");
        assert_eq!(run.notices, [Notice::LookedAtClockWithoutWaiting]);
    });
}

#[test]
fn an_unsupported_wait_works_and_is_noticed() {
    within_limit(|| {
        let pipe = run(&waiting("named-pipe"));
        assert_eq!(pipe.stdout, "open 1 2.000\n");
        assert!(matches!(pipe.notices[..], [Notice::WaitedInKernel { .. }]), "{:?}", pipe.notices);
    });
}

#[test]
#[expect(clippy::disallowed_methods, reason = "the interrupt comes in real time, from outside")]
fn an_interrupt_ends_the_step_of_a_program_that_computes() {
    static INTERRUPT: AtomicUsize = AtomicUsize::new(0);
    within_limit(|| {
        for name in ["spin", "spin-in-calls"] {
            INTERRUPT.store(0, Ordering::Relaxed);
            let program = behavior(name).budget(Duration::from_secs(200)).interrupt(&INTERRUPT);
            let mut process = Process::start(&program).unwrap();
            let interrupter = thread::spawn(|| {
                thread::sleep(Duration::from_millis(50));
                INTERRUPT.store(2, Ordering::Relaxed);
            });
            let error = loop {
                let now_ns = process.deadline_ns().unwrap();
                if let Err(error) = process.step(now_ns, b"", &mut Output::default()) {
                    break error;
                }
            };
            assert!(matches!(error, StepError::Interrupted), "{error}");
            interrupter.join().unwrap();
        }
    });
}
