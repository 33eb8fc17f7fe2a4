//! A node inside this process that behaves like a program.

use std::cell::RefCell;
use std::io::Write;
use std::sync::OnceLock;

use glomers_node::Time;
use glomers_node::sans_io::{LineCore, Report, log_to};
use tracing::{Dispatch, dispatcher};

use crate::{ExitStatus, StepOutcome, SteppedProgram, VirtualLog};

/// The exit status of a node that rejects its arguments.
pub const BAD_ARGUMENTS: u8 = 254;

/// A bundled node that the world steps. It reads and prints as its process would.
pub struct InProcess {
    /// The node, or the error about its arguments.
    core: Result<LineCore, String>,
    log: VirtualLog,
    /// The time of the first step, which is zero on the node's clock.
    started_at: Option<Time>,
}

impl InProcess {
    /// A node that has not started. With an error instead of a core, it logs the error and exits.
    pub fn new(core: Result<LineCore, String>, log: VirtualLog) -> Self {
        Self { core, log, started_at: None }
    }
}

impl SteppedProgram for InProcess {
    fn step(&mut self, now: Time, input: &[u8], stdout: &mut Vec<u8>) -> StepOutcome {
        let started_at = *self.started_at.get_or_insert(now);
        let core = match &mut self.core {
            Ok(core) => core,
            Err(error) => {
                let log_end = self.log.write(now, error.as_bytes());
                let exit = Some(ExitStatus::Exited(BAD_ARGUMENTS.into()));
                return StepOutcome {
                    exit,
                    violations: log_end.into_iter().collect(),
                    ..StepOutcome::default()
                };
            }
        };
        let own_now = Time::ZERO + now.since(started_at);
        let logged = logged(|| {
            if input.is_empty() {
                core.tick(own_now);
            }
            // The world writes whole lines.
            let mut start = 0;
            for end in memchr::memchr_iter(b'\n', input) {
                core.step_line(own_now, &input[start..=end]);
                start = end + 1;
            }
        });
        stdout.append(core.printed());
        StepOutcome {
            deadline: core.deadline().map(|deadline| started_at + deadline.since(Time::ZERO)),
            violations: self.log.write(now, &logged).into_iter().collect(),
            ..StepOutcome::default()
        }
    }

    fn take_reports(&mut self) -> Vec<Report> {
        self.core.as_mut().map(LineCore::take_reports).unwrap_or_default()
    }

    fn kill(&mut self) -> std::io::Result<()> {
        Ok(())
    }

    fn stderr_tail(&self) -> Vec<String> {
        self.log.last_lines()
    }

    fn last_error(&self) -> Vec<String> {
        self.log.last_error()
    }
}

impl std::fmt::Debug for InProcess {
    fn fmt(&self, formatter: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        formatter
            .debug_struct("InProcess")
            .field("started_at", &self.started_at)
            .finish_non_exhaustive()
    }
}

thread_local! {
    /// What the node that is being stepped has logged.
    static LOGGED: RefCell<Vec<u8>> = const { RefCell::new(Vec::new()) };
}

/// Runs `work` and returns what it logged.
fn logged(work: impl FnOnce()) -> Vec<u8> {
    static LOG: OnceLock<Dispatch> = OnceLock::new();
    let log = LOG.get_or_init(|| log_to(|| Lines));
    dispatcher::with_default(log, work);
    LOGGED.take()
}

/// Writes to [`LOGGED`].
struct Lines;

impl Write for Lines {
    fn write(&mut self, bytes: &[u8]) -> std::io::Result<usize> {
        LOGGED.with_borrow_mut(|logged| logged.extend_from_slice(bytes));
        Ok(bytes.len())
    }

    fn flush(&mut self) -> std::io::Result<()> {
        Ok(())
    }
}
