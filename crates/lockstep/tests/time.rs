//! A program sees the time that its caller sets.

use std::collections::BTreeSet;

use glomers_lockstep::{Notice, Output, Process};

use crate::requirements::skip;
use crate::support::{
    SECOND_NS, behavior, go_program, race, run, run_with, static_behavior, within_limit,
};

/// Each read of the clock adds a nanosecond.
const SLEEPS: &str = "sleep 5.000000000\nusleep 5.001500001\nabsolute 7.001500004\n";

#[test]
fn sleeps_are_exact() {
    within_limit(|| {
        let sleeps = run(&behavior("sleeps"));
        assert_eq!(sleeps.stdout, SLEEPS);
        assert_eq!(sleeps.end_ns, 7_001_500_001);
        assert_eq!(sleeps.counters.wakeups, 3);
    });
}

#[test]
fn sleeps_of_a_static_program_are_exact() {
    within_limit(|| assert_eq!(run(&static_behavior("sleeps")).stdout, SLEEPS));
}

#[test]
fn every_clock_returns_virtual_time() {
    within_limit(|| {
        let clocks = run(&behavior("clocks").unix_time_ns(1_500_000_000_123_456_789));
        assert_eq!(
            clocks.stdout,
            "1500000000.123456789 1500000000.123456 1500000000\n0.000000 0 0 100000 0\n"
        );
    });
}

#[test]
fn timeouts_are_exact() {
    within_limit(|| {
        let timeouts = run_with(&behavior("timeouts"), &[(50 * SECOND_NS, "late")]);
        let expected = "poll 0 0 1.500\nselect 0 0 2.000\nppoll 0 3.000\npselect 0 0 4.000\n\
            epoll_wait 0 4.250\ncondition 1 7.250\n";
        assert_eq!(timeouts.stdout, expected);
    });
}

#[test]
fn input_ends_a_wait_before_its_timeout() {
    within_limit(|| {
        let timeouts =
            run_with(&behavior("timeouts"), &[(SECOND_NS / 2, "early"), (50 * SECOND_NS, "late")]);
        let expected = "poll 1 1 0.500\nselect 1 1 0.500\nppoll 0 1.500\npselect 1 1 1.500\n\
            epoll_wait 1 1.500\ncondition 1 4.500\n";
        assert_eq!(timeouts.stdout, expected);
    });
}

#[test]
fn timers_of_every_kind_are_exact() {
    within_limit(|| {
        let expected = "alarm 8 1 2.000\n\
            interval 2.050\n\
            interval 2.150\n\
            interval 2.250\n\
            off 100000 100000\n\
            posix 3.250 left 9.000000000\n\
            posix 3.550 left 9.700000000\n\
            timerfd 1 1 4.550\n\
            timerfd 1 1 4.800\n\
            timerfd 1 1 5.050\n\
            closed 0 5.550\n";
        assert_eq!(run(&behavior("timers")).stdout, expected);
    });
}

/// Skips the calling test on a kernel for arm64 before 6.12.
fn can_trap_counter() -> bool {
    let setting = rustix::process::time_stamp_counter_readability();
    setting.inspect_err(|_| skip("this kernel can't trap the counter")).is_ok()
}

#[test]
fn the_time_stamp_counter_follows_virtual_time() {
    if !can_trap_counter() {
        return;
    }
    within_limit(|| {
        let ticks: u64 = run(&behavior("counter")).stdout.trim().parse().unwrap();
        // The reads before the sleep, such as the loader's, have put the counter slightly ahead.
        assert!(ticks.abs_diff(1_000_000_000) < 10_000, "{ticks}");
    });
}

#[test]
fn the_counter_advances_by_small_seeded_steps() {
    if !can_trap_counter() {
        return;
    }
    within_limit(|| {
        let output = |seed| run(&behavior("counter-steps").seed(seed)).stdout;
        let steps: BTreeSet<u64> = output(1).lines().map(|line| line.parse().unwrap()).collect();
        assert!(steps.len() > 32 && steps.iter().all(|it| (1..=64).contains(it)), "{steps:?}");
        assert_eq!(output(1), output(1));
        assert_ne!(output(1), output(2));
    });
}

#[test]
fn a_program_that_spins_on_the_counter_is_given_time() {
    if !can_trap_counter() {
        return;
    }
    within_limit(|| {
        let spin = run(&behavior("spin-on-counter"));
        assert_eq!(spin.stdout, "1.0\n");
        assert_eq!(spin.notices, [Notice::LookedAtClockWithoutWaiting]);
        assert_eq!(run(&behavior("spin-on-counter")), spin);
    });
}

#[test]
fn a_program_that_spins_on_the_clock_is_given_time_and_noticed() {
    within_limit(|| {
        let spin = run(&behavior("spin-on-clock"));
        assert_eq!(spin.stdout, "1.0\n");
        assert_eq!(spin.notices, [Notice::LookedAtClockWithoutWaiting]);
        assert!(spin.counters.pauses > 0);
        assert_eq!(run(&behavior("spin-on-clock")), spin);
        assert_eq!(run(&behavior("spin-on-yield")).stdout, "thread done 3.000\n4\n");
    });
}

#[test]
fn a_busy_timer_shows_in_the_counters() {
    within_limit(|| {
        let busy = run(&behavior("many-wakeups"));
        assert_eq!(busy.end_ns, SECOND_NS / 2);
        assert_eq!(busy.counters.wakeups, 5000);
        assert!(run(&behavior("sleeps")).notices.is_empty());
    });
}

#[test]
#[ignore = "needs Go"]
fn short_sleeps_in_a_row_are_exact() {
    within_limit(|| {
        assert_eq!(run(&behavior("short-sleeps")).stdout, "0.000020 0.040000 0.040000\n");
        let Some(program) = go_program("sleeps") else { return };
        // A thousand sleeps of 20 µs, for which Go takes a millisecond, and a thousand by the
        // system call.
        assert_eq!(run(&program).stdout, "1s 20ms\n");
    });
}

#[test]
#[ignore = "needs Go"]
fn an_idle_go_program_rarely_wakes() {
    within_limit(|| {
        let Some(program) = race("go") else { return };
        let mut process = Process::start(&program).unwrap();
        let mut output = Output::default();
        process.step(0, b"", &mut output).unwrap();
        while let Some(deadline_ns) =
            process.deadline_ns().filter(|&deadline_ns| deadline_ns < 4 * SECOND_NS)
        {
            process.step(deadline_ns, b"", &mut output).unwrap();
        }
        // The program sleeps for five seconds. If no ticks were skipped, its monitor would wake
        // about sixty times in the first 10 ms.
        let steps = process.counters().steps;
        assert!(steps < 15, "{steps} steps");
    });
}

#[test]
#[ignore = "needs Go"]
fn a_go_program_replies_immediately() {
    within_limit(|| {
        let Some(program) = go_program("answers") else { return };
        for processors in [1, 4] {
            let program = program.clone().variable("PROCESSORS", processors.to_string());
            let mut process = Process::start(&program).unwrap();
            let mut output = Output::default();
            process.step(0, b"", &mut output).unwrap();
            for number in 1..=100 {
                let line = format!("{number}\n");
                let [sent_ns, next_ns] = [number, number + 1].map(|number| number * SECOND_NS / 20);
                let (mut now_ns, mut input, mut answered_ns) = (sent_ns, line.as_str(), None);
                while now_ns < next_ns {
                    output.clear();
                    process.step(now_ns, input.as_bytes(), &mut output).unwrap();
                    input = "";
                    if output.stdout == line.as_bytes() {
                        answered_ns = Some(now_ns);
                    }
                    now_ns = process.deadline_ns().unwrap_or(next_ns);
                }
                let latency_ns = answered_ns.map(|answered_ns| answered_ns - sent_ns);
                assert!(
                    latency_ns.is_some_and(|ns| ns < 100_000),
                    "line {number}: {latency_ns:?} ns"
                );
            }
        }
    });
}

#[test]
fn a_step_delivers_input_and_collects_output_at_its_time() {
    within_limit(|| {
        let mut process = Process::start(&behavior("echo")).unwrap();
        let mut output = Output::default();
        process.step(0, b"", &mut output).unwrap();
        assert_eq!((output.stdout.len(), process.deadline_ns()), (0, None));
        for number in 1..=3 {
            let line = format!("message {number}\n");
            output.clear();
            process.step(number * SECOND_NS, line.as_bytes(), &mut output).unwrap();
            assert_eq!(String::from_utf8_lossy(&output.stdout), line);
        }
        // More than the pipe holds: the rest follows as the program reads.
        let lines = "0123456789abcde\n".repeat(100_000);
        output.clear();
        process.step(4 * SECOND_NS, lines.as_bytes(), &mut output).unwrap();
        assert!(output.stdout == lines.as_bytes(), "1.6 MB come back as they were");
        assert_eq!(process.unread_input_bytes(), 0);
        assert_eq!(process.exit_status(), None);
        process.close_input();
        process.step(4 * SECOND_NS, b"", &mut output).unwrap();
        assert!(process.exit_status().unwrap().success());
        assert_eq!(process.deadline_ns(), None);
    });
}

#[test]
fn a_paused_program_oversleeps() {
    within_limit(|| {
        let mut process = Process::start(&behavior("sleeps")).unwrap();
        let mut output = Output::default();
        process.step(0, b"", &mut output).unwrap();
        assert_eq!(process.deadline_ns(), Some(5 * SECOND_NS));
        process.pause();
        assert_eq!(process.deadline_ns(), None);
        process.step(60 * SECOND_NS, b"unread", &mut output).unwrap();
        assert_eq!(output, Output::default());
        assert_eq!(process.unread_input_bytes(), 6);
        process.resume();
        assert_eq!(process.deadline_ns(), Some(5 * SECOND_NS));
        process.step(60 * SECOND_NS, b"", &mut output).unwrap();
        assert_eq!(output.stdout, b"sleep 60.000000000\n");
        assert_eq!(process.unread_input_bytes(), 6);
        assert_eq!(process.deadline_ns(), Some(60_001_500_000));
    });
}

#[test]
fn a_program_that_waits_until_the_clock_is_past_its_deadline_does_not_spin() {
    within_limit(|| {
        // Linked statically: the dynamic loader's calls depend on the CPU and on `LD_LIBRARY_PATH`.
        let polls = run(&static_behavior("polls-past-deadline"));
        assert_eq!(polls.stdout, "past 1.000001\n");
        assert_eq!(polls.counters.wakeups, 2);
        // Startup takes some calls, and the two waits take two or three each.
        assert!(polls.counters.traps < 100, "{:?}", polls.counters);
    });
}

#[test]
fn a_program_that_keeps_polling_after_a_timeout_gets_ever_more_time() {
    within_limit(|| {
        let busy = run(&behavior("busy-after-timeout"));
        assert_eq!(busy.stdout, "2.00\n3.00\n");
        // At 1 µs each, there would be two million.
        assert!(busy.counters.wakeups < 5_000, "{:?}", busy.counters);
    });
}
