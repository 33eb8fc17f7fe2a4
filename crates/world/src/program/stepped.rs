//! Programs that run only while they are stepped.

use std::time::Duration;
use std::{fmt, io};

use glomers_lockstep::Process;
use glomers_node::Time;
use glomers_node::sans_io::{Assertion, Report};

use super::exit::ExitStatus;
use crate::model_limit::ModelLimit;
use crate::note::NoteKind;
use crate::stuck_thread::StuckThread;
use crate::violation::ViolationKind;

/// A program behind pipes that runs only inside [`step`](Self::step), for a [`World`](crate::World)
/// under virtual time.
///
/// It may be a program of the operating system under supervision, or an interpreter inside this
/// process. Equal steps must have equal outcomes, or runs aren't reproducible.
pub trait SteppedProgram: fmt::Debug {
    /// Gives the program more input, runs it until it blocks, and appends its output to `stdout`.
    /// Virtual time does not advance meanwhile.
    fn step(&mut self, now: Time, input: &[u8], stdout: &mut Vec<u8>) -> StepOutcome;

    /// Takes what the program has reported in its last step, apart from
    /// [`StepOutcome::assertions`]. The world calls this after each step.
    fn take_reports(&mut self) -> Vec<Report> {
        Vec::new()
    }

    /// Whether another program may have ended one of its waits since its last step, through the
    /// machine's own network or a volume. `None` if it uses neither.
    ///
    /// The world calls this after each step of another program that uses one of them.
    fn has_network_news(&self) -> Option<bool> {
        None
    }

    /// Whether the program is known to have synced a file.
    fn has_synced(&self) -> bool {
        false
    }

    /// What the program logged in its last step.
    fn logged(&self) -> &[u8] {
        &[]
    }

    /// The supervised process, if the program is one. The world uses it for the program's sockets,
    /// clock and disk.
    fn process(&self) -> Option<&Process> {
        None
    }

    /// Like [`process`](Self::process).
    fn process_mut(&mut self) -> Option<&mut Process> {
        None
    }

    /// Replaces the program's limit of CPU time, if it has one.
    fn set_cpu_limit(&mut self, _limit: Duration) {}

    /// Keeps this much of the time before its next step from passing on the program's clocks.
    fn skip_time(&mut self, _duration: Duration) {}

    /// A thread that spins, and for how long, if the program has printed nothing since it began.
    fn silent_spin(&self, _now: Time) -> Option<(StuckThread, Duration)> {
        None
    }

    /// Ends the program, and applies the kill's data loss to its files. It is not stepped again.
    ///
    /// # Errors
    /// If that loss can't be applied, for example because its files can't be written.
    fn kill(&mut self) -> io::Result<()>;

    /// Like [`kill`](Self::kill), for a program whose loss depends on the time since its last step.
    fn kill_at(&mut self, _now: Time) -> io::Result<()> {
        self.kill()
    }

    /// The last lines that it wrote to stderr, free of control characters.
    fn stderr_tail(&self) -> Vec<String> {
        Vec::new()
    }

    /// The last error that it wrote to stderr, such as a traceback, in lines that are free of
    /// control characters.
    fn last_error(&self) -> Vec<String> {
        Vec::new()
    }
}

/// The state of a program after a step, and its effects other than printing.
#[derive(Debug, Default)]
pub struct StepOutcome {
    /// When to step it next, even if no input comes.
    pub deadline: Option<Time>,
    /// How it ended, if it has.
    pub exit: Option<ExitStatus>,
    /// If it never became idle: what it was doing, as a sentence without a final period. The world
    /// then kills it.
    pub restless: Option<String>,
    /// If it exceeded a limit: the violation. The world then kills it.
    pub exceeded: Option<ViolationKind>,
    /// The thread that was running when it exceeded that limit.
    pub busy_thread: Option<StuckThread>,
    /// The limits of virtual time that it has reached. The world kills it if one of them is
    /// [`Deviation::Killed`](crate::Deviation::Killed).
    pub model_limits: Vec<ModelLimit>,
    /// How many bytes of its input it has not read.
    pub unread_input_bytes: usize,
    /// Whether its stdin is closed.
    pub is_stdin_closed: bool,
    /// Whether its stdout is closed.
    pub is_stdout_closed: bool,
    /// What its assertions reported.
    pub assertions: Vec<Assertion>,
    /// Other rules that it broke.
    pub violations: Vec<ViolationKind>,
    /// Notes for its author.
    pub notes: Vec<NoteKind>,
}
