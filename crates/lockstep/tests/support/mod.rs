//! Builds the test programs, and drives them through virtual time.

mod container;
mod oracle;
mod programs;
mod user;

use std::path::PathBuf;
use std::process::ExitStatus;
use std::sync::mpsc::{RecvTimeoutError, channel};
use std::time::Duration;
use std::{fs, thread};

use glomers_lockstep::{Counters, Notice, Output, Process, Program, StepError};

pub(crate) use self::container::enter_container;
pub(crate) use self::oracle::differences;
pub(crate) use self::programs::{
    behavior, build_once, compile, go_program, is_installed, output_of, race, ran_in_own_process,
    source, static_behavior, try_compile, waiting,
};
pub(crate) use self::user::{become_ordinary_user, is_root};

pub(crate) const SECOND_NS: u64 = 1_000_000_000;
/// No test takes nearly as long, even on a machine that is busy with other things.
const HANG: Duration = Duration::from_secs(300);

/// Runs a test that would hang if the supervisor did: after five minutes it fails instead. The
/// program dies with this process.
pub(crate) fn within_limit(test: impl FnOnce() + Send + 'static) {
    let (done, is_done) = channel();
    let run = move || {
        test();
        done.send(()).unwrap();
    };
    let thread = named_like_the_test().spawn(run).unwrap();
    match is_done.recv_timeout(HANG) {
        Ok(()) => thread.join().unwrap(),
        Err(RecvTimeoutError::Disconnected) => {
            std::panic::resume_unwind(thread.join().unwrap_err())
        }
        Err(RecvTimeoutError::Timeout) => panic!("the test hangs: it has taken more than {HANG:?}"),
    }
}

/// A thread on which the calling test may continue. `skip` identifies a test by its thread's name.
pub(crate) fn named_like_the_test() -> thread::Builder {
    thread::Builder::new().name(thread::current().name().unwrap().to_owned())
}

/// The result of running a program to its end.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Run {
    pub(crate) stdout: String,
    pub(crate) stderr: String,
    pub(crate) status: Option<ExitStatus>,
    pub(crate) end_ns: u64,
    pub(crate) counters: Counters,
    pub(crate) notices: Vec<Notice>,
}

/// Runs a program with input at the given times, until it exits, has no deadline left, or has run
/// for 100 virtual seconds.
pub(crate) fn run_with(program: &Program, inputs: &[(u64, &str)]) -> Run {
    try_run(program, inputs).unwrap()
}

/// Like `run_with`, with nothing but end-of-file at the start.
pub(crate) fn run(program: &Program) -> Run {
    run_with(program, &[])
}

pub(crate) fn try_run(program: &Program, inputs: &[(u64, &str)]) -> Result<Run, StepError> {
    try_run_until(program, inputs, 100 * SECOND_NS)
}

/// Like `try_run`, with another limit of virtual time.
pub(crate) fn try_run_until(
    program: &Program,
    inputs: &[(u64, &str)],
    limit_ns: u64,
) -> Result<Run, StepError> {
    drive(Process::start(program).unwrap(), inputs, limit_ns)
}

/// Like `try_run_until`, for a program that has been started.
pub(crate) fn drive(
    mut process: Process,
    inputs: &[(u64, &str)],
    limit_ns: u64,
) -> Result<Run, StepError> {
    let mut output = Output::default();
    let mut inputs = inputs.iter().copied().peekable();
    if inputs.peek().is_none() {
        process.close_input();
    }
    let mut now_ns = 0;
    process.step(now_ns, b"", &mut output)?;
    while process.exit_status().is_none() {
        let next_input_ns = inputs.peek().map(|&(time_ns, _)| time_ns);
        let Some(next_ns) = process.deadline_ns().into_iter().chain(next_input_ns).min() else {
            break;
        };
        if next_ns > limit_ns {
            break;
        }
        now_ns = next_ns.max(now_ns);
        let input =
            inputs.next_if(|&(time_ns, _)| time_ns <= now_ns).map_or("", |(_, input)| input);
        if inputs.peek().is_none() {
            process.close_input();
        }
        process.step(now_ns, input.as_bytes(), &mut output)?;
    }
    Ok(Run {
        stdout: String::from_utf8(output.stdout).unwrap(),
        stderr: String::from_utf8(output.stderr).unwrap(),
        status: process.exit_status(),
        end_ns: now_ns,
        counters: *process.counters(),
        notices: process.notices().to_vec(),
    })
}

/// The children of this process, including adopted ones and zombies.
pub(crate) fn children() -> Vec<String> {
    let own = std::process::id().to_string();
    let stats = fs::read_dir("/proc")
        .unwrap()
        .filter_map(|entry| fs::read_to_string(entry.unwrap().path().join("stat")).ok());
    let is_child = |stat: &String| {
        stat.rsplit(')').next().unwrap().split_ascii_whitespace().nth(1) == Some(&*own)
    };
    stats.filter(is_child).collect()
}

/// How many descriptors this process has open.
pub(crate) fn descriptor_count() -> usize {
    fs::read_dir("/proc/self/fd").unwrap().count()
}

/// The running test programs that have this variable in their environment.
pub(crate) fn behaviors_with(mark: &str) -> Vec<PathBuf> {
    let processes = fs::read_dir("/proc").unwrap().map(|entry| entry.unwrap().path());
    let has_mark = |process: &PathBuf| {
        let is_behavior =
            fs::read(process.join("comm")).is_ok_and(|name| name.starts_with(b"behaviors"));
        let environment = fs::read(process.join("environ")).unwrap_or_default();
        is_behavior
            && environment.split(|&byte| byte == 0).any(|variable| variable == mark.as_bytes())
    };
    processes.filter(has_mark).collect()
}

/// Steps several programs alternately on one thread, and returns what each printed.
pub(crate) fn interleaved(seeds: std::ops::Range<u64>) -> Vec<Vec<u8>> {
    let start = |seed| (Process::start(&behavior("race").seed(seed)).unwrap(), Output::default());
    let mut programs = seeds.map(start).collect::<Vec<_>>();
    let mut now_ns = 0;
    while let Some(next_ns) = programs.iter().filter_map(|(process, _)| process.deadline_ns()).min()
    {
        now_ns = next_ns.max(now_ns);
        for (process, output) in &mut programs {
            if process.deadline_ns().is_some_and(|deadline_ns| deadline_ns <= now_ns) {
                process.step(now_ns, b"", output).unwrap();
            }
        }
    }
    assert!(
        programs
            .iter()
            .all(|(process, _)| process.exit_status().is_some_and(|status| status.success()))
    );
    programs.into_iter().map(|(_, output)| output.stdout).collect()
}
