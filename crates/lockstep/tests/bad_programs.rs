//! Programs that fork, exec, die, or do something that virtual time does not cover either work or
//! get an explanation.

use std::os::unix::process::ExitStatusExt;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::thread;

use glomers_lockstep::{Activity, Notice, Output, Process, Program, StartError, StepError};

use crate::support::{SECOND_NS, behavior, run, run_with, static_behavior, try_run, within_limit};

/// Runs a behavior, and checks its output and that it succeeds without notices.
fn assert_prints(name: &'static str, expected: &'static str) {
    within_limit(move || {
        for program in [behavior(name), static_behavior(name)] {
            let run = run(&program);
            assert_eq!(run.stdout, expected);
            assert!(run.status.is_some_and(|status| status.success()), "{run:?}");
            assert_eq!(run.notices, []);
        }
    });
}

fn status_of(name: &'static str) -> std::process::ExitStatus {
    run(&behavior(name)).status.expect("the program ends")
}

#[test]
fn children_sleep_concurrently() {
    assert_prints("children", "2 1.000\n1 2.000\n0 3.000\n");
}

#[test]
fn waitid_waits_for_a_child() {
    assert_prints("waits-by-id", "0 0\n0 1 5 2.000\n");
}

#[test]
fn vfork_exec_and_shells_work() {
    assert_prints("programs", "vfork 0.500\nshell\nsystem 2.500\npopen\n");
}

#[test]
fn exec_ends_the_other_threads() {
    assert_prints("exec-with-threads", "2 1.001\n1 2.001\n0 3.001\n");
}

#[test]
fn a_first_thread_may_end_first() {
    assert_prints("leader-exits", "thread done 3.000\n");
    assert_prints("joins-leader", "joined 1.000\n");
}

#[test]
fn a_process_ends_with_all_its_threads() {
    within_limit(|| {
        assert_eq!(status_of("exit-with-threads").code(), Some(7));
        assert_eq!(status_of("abort-with-threads").signal(), Some(6));
        assert_eq!(status_of("fault").signal(), Some(11));
    });
}

#[test]
fn signals_between_processes_arrive() {
    within_limit(|| {
        let kills = run(&behavior("kills"));
        assert_eq!(kills.stdout, "1 9 1.000\n1 15 2.000\n");
        assert_eq!(kills.status.unwrap().signal(), Some(15));
    });
    assert_prints("kills-its-group", "9 1.000\n");
    assert_prints("signal-waits", "-1 2.000\n1 3.000\n");
}

#[test]
fn signals_restart_what_they_restart_in_real_time() {
    within_limit(|| {
        let restarts =
            run_with(&behavior("signal-restarts"), &[(1_500_000_000, "x"), (50 * SECOND_NS, "")]);
        assert_eq!(restarts.stdout, "read 1 1 1.500\nsleep -1 left 3.500 2 3.000\n");
    });
}

#[test]
fn a_wait_after_an_interrupted_one_has_its_own_deadline() {
    assert_prints("waits-again", "-1 1.000\n0 6.000\n");
}

#[test]
fn pipes_and_semaphores_between_processes_work() {
    assert_prints("pipes", "x 1.000\nx 2.000\nx 3.000\nend of file\n");
    assert_prints("shared-semaphore", "2.000\n");
}

#[test]
fn a_writer_blocked_in_the_kernel_resumes() {
    // On a busy machine, a thread that is asleep at two checks may have run in between.
    let is_done = Arc::new(AtomicBool::new(false));
    for _ in 0..4 {
        let is_done = Arc::clone(&is_done);
        thread::spawn(move || while !is_done.load(Ordering::Relaxed) {});
    }
    within_limit(move || {
        for _ in 0..20 {
            let pipe = run(&behavior("full-pipe"));
            let is_whole =
                pipe.stdout.contains("wrote 300000\n") && pipe.stdout.contains("300000 1.000\n");
            assert!(is_whole, "{pipe:?}");
        }
        is_done.store(true, Ordering::Relaxed);
    });
}

#[test]
fn a_write_larger_than_its_pipe_is_not_cut_short() {
    within_limit(|| {
        let write = run(&behavior("big-write"));
        assert_eq!((write.stdout.len(), &*write.stderr), (1 << 20, "1048576"));
        assert_eq!(write.notices, []);
    });
}

#[test]
fn network_connections_work_and_are_noticed() {
    within_limit(|| {
        let network = run(&behavior("network"));
        assert_eq!(network.stdout, "accepted 1.000\nhello 2.000\n");
        assert!(network.notices.contains(&Notice::OpenedNetworkSocket));
    });
}

#[test]
fn io_uring_is_refused() {
    assert_prints("rings", "-1 1\n");
}

#[test]
fn a_program_may_not_trace() {
    within_limit(|| assert!(run(&behavior("traces")).stdout.starts_with("-1 ")));
}

#[test]
fn a_program_that_stops_itself_is_reported_as_stopped() {
    within_limit(|| {
        let mut process = Process::start(&behavior("stops-itself")).unwrap();
        let mut output = Output::default();
        process.step(0, b"", &mut output).unwrap();
        assert_eq!((&output.stdout[..], process.deadline_ns()), (&b""[..], None));
        let activities: Vec<_> =
            process.stuck_threads().into_iter().map(|it| it.activity).collect();
        assert_eq!(activities, [Activity::Stopped]);
    });
}

#[test]
#[cfg(target_arch = "x86_64")]
fn a_32_bit_call_kills_and_is_noticed() {
    within_limit(|| {
        let call = run(&behavior("old-call"));
        assert_eq!(call.status.unwrap().signal(), Some(31));
        assert_eq!(call.notices, [Notice::ForeignCall]);
    });
}

#[test]
#[cfg(target_arch = "x86_64")]
fn a_32_bit_program_is_refused() {
    let directory = tempfile::tempdir().unwrap();
    let (source, file) = (directory.path().join("exit.s"), directory.path().join("exit"));
    std::fs::write(&source, ".globl _start\n_start: mov $1, %eax\nxor %ebx, %ebx\nint $0x80\n")
        .unwrap();
    let mut compiler = std::process::Command::new("cc");
    compiler.args(["-m32", "-nostdlib", "-static", "-o"]).args([&file, &source]);
    if !crate::support::output_of(&mut compiler).unwrap().status.success() {
        return crate::requirements::skip("the C compiler cannot build 32-bit programs");
    }
    within_limit(move || {
        let error = Process::start(&Program::new(&file)).unwrap_err();
        assert!(
            error.to_string().ends_with(
                "is a 32-bit program; build it for 64 bits to run it under virtual time"
            )
        );
        let error = try_run(&Program::new("sh").argument("-c").argument(&file), &[]).unwrap_err();
        assert!(matches!(error, StepError::Not64Bit { .. }), "{error}");
    });
}

#[test]
fn leftover_processes_are_killed() {
    within_limit(|| {
        let leaves = run(&behavior("leaves-children"));
        assert_eq!(leaves.stdout, "gone\n");
        assert!(
            matches!(leaves.notices[..], [Notice::KilledRemainingProcesses { .. }]),
            "{:?}",
            leaves.notices
        );
    });
}

#[test]
fn calls_with_bad_addresses_fail() {
    assert_prints("bad-addresses", "-1 -1 -1 -1\n");
}

/// Such signals occur when a user requests the run's status or resizes the terminal.
#[test]
#[expect(
    unsafe_code,
    reason = "a signal for one thread, and a handler for it, are unsafe by signature"
)]
fn a_signal_to_the_supervisor_does_not_affect_the_program() {
    use std::os::unix::thread::JoinHandleExt;
    extern "C" fn nothing(_signal: i32) {}
    // SAFETY: the handler does nothing.
    unsafe {
        nix::libc::signal(nix::libc::SIGUSR2, nothing as *const () as usize);
    }
    let supervisor = thread::spawn(|| {
        let mut process = Process::start(&behavior("echo")).unwrap();
        let mut output = Output::default();
        (0..5000)
            .try_for_each(|now_ns| process.step(now_ns, b"x\n", &mut output))
            .map(|()| output.stdout.len())
    });
    while !supervisor.is_finished() {
        // SAFETY: a thread that has not been joined has an id.
        unsafe {
            nix::libc::pthread_kill(supervisor.as_pthread_t() as _, nix::libc::SIGUSR2);
        }
    }
    assert_eq!(supervisor.join().unwrap().unwrap(), 10_000);
}

#[test]
fn a_program_that_prints_forever_is_stopped() {
    within_limit(|| {
        let error = try_run(&behavior("prints-forever").output_limit(1 << 20), &[]).unwrap_err();
        assert!(matches!(error, StepError::OutputLimit { .. }), "{error}");
    });
}

#[test]
fn a_script_with_an_interpreter_works() {
    within_limit(|| {
        let directory = tempfile::tempdir().unwrap();
        let script = directory.path().join("node");
        std::fs::write(
            &script,
            "#!/bin/sh\nsleep 3\necho \"$GREETING from $(basename \"$PWD\")\"\nexec cat\n",
        )
        .unwrap();
        let error = Process::start(&Program::new(&script)).unwrap_err();
        assert!(error.to_string().ends_with("is it marked as executable?"), "{error}");

        let mode = std::os::unix::fs::PermissionsExt::from_mode(0o755);
        std::fs::set_permissions(&script, mode).unwrap();
        let program =
            Program::new(&script).directory(directory.path()).variable("GREETING", "hello");
        let run = run_with(&program, &[(5 * SECOND_NS, "line\n"), (6 * SECOND_NS, "")]);
        let name = directory.path().file_name().unwrap().to_string_lossy();
        assert_eq!(run.stdout, format!("hello from {name}\nline\n"));
    });
}

#[test]
fn start_errors_explain_their_cause() {
    let start = |program: &Program| Process::start(program).unwrap_err();
    let absent = start(&Program::new("no-such-program-anywhere"));
    assert_eq!(
        absent.to_string(),
        "program `no-such-program-anywhere` was not found in PATH; specify its path, as in \
         `./no-such-program-anywhere`"
    );
    assert!(matches!(start(&Program::new("/nowhere/node")), StartError::Exec { .. }));
    assert!(matches!(
        start(&Program::new("true").directory("/nowhere")),
        StartError::Directory { .. }
    ));
    assert!(matches!(start(&Program::new("true").argument("a\0b")), StartError::NulByte { .. }));
    let text = start(&Program::new(crate::support::source("race.py")));
    assert!(text.to_string().contains("cannot be run"), "{text}");
}

/// Set for the copy of this test that is itself supervised, and so can't attach to its own child.
const NESTED: &str = "LOCKSTEP_TEST_NESTED";

#[test]
fn where_ptrace_is_not_permitted_the_error_says_what_to_do() {
    if std::env::var_os(NESTED).is_some() {
        let error = Process::start(&Program::new("true")).unwrap_err();
        assert!(matches!(error, StartError::Forbidden { request: "ptrace", .. }), "{error}");
        println!("{error}");
        return;
    }
    within_limit(|| {
        let name = "bad_programs::where_ptrace_is_not_permitted_the_error_says_what_to_do";
        let program = Program::new(std::env::current_exe().unwrap())
            .arguments(["--exact", name, "--nocapture", "--test-threads=1"])
            .variable(NESTED, "yes");
        let nested = run(&program);
        assert!(nested.status.is_some_and(|status| status.success()), "{nested:?}");
        assert!(nested.stdout.contains("this system does not permit ptrace"), "{}", nested.stdout);
        assert!(nested.stdout.contains("--security-opt seccomp=unconfined"), "{}", nested.stdout);
    });
}
