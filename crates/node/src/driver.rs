//! Runs a node's core on stdin and stdout.
//!
//! There is no async runtime and no second thread. The driver blocks in `read`, or in `poll` if a
//! timer is armed. Each burst of input costs one `read` and at most one `write`.

mod assertion_file;
mod lines;

use std::env;
use std::hash::{BuildHasher, Hasher, RandomState};
use std::io::{self, Read, Write};
use std::os::fd::AsFd;
use std::process::ExitCode;
use std::time::{Duration, Instant, SystemTime};

use assertion_file::AssertionFile;
use lines::LineBuffer;
use nix::errno::Errno;
use nix::poll::{PollFd, PollFlags, PollTimeout, poll};
use thiserror::Error;

use crate::line_core::LineCore;
use crate::logging::init_logging;
use crate::node::TimeOfDay;
use crate::node_core::{CoreOptions, NodeCore};
use crate::{Node, Router, Storage, Time};

/// Runs a node on stdin and stdout until stdin is closed. `start` creates the server when the
/// `init` message arrives.
///
/// After stdin is closed, running handlers have five seconds to finish, and spawned tasks are
/// dropped. A line that is not a message is logged and skipped. The exit status is 1 if reading
/// stdin or writing stdout fails, and 0 otherwise.
///
/// The log goes to stderr. These environment variables configure the node:
///
/// - `GLOMERS_LOG`, or else `RUST_LOG`: the log filter, such as `debug`. The default is `info`.
/// - `GLOMERS_DATA_DIR`: the directory of the node's [`Storage`]. By default, files are kept in
///   memory.
/// - `GLOMERS_NODE_SEED`: the seed of the node's random numbers. By default, the seed is random.
/// - `ANTITHESIS_SDK_LOCAL_OUTPUT`: the file to which [assertions](mod@crate::assertions) are
///   reported. By default, they are only logged.
pub fn run<S: 'static>(start: impl FnOnce(Node) -> Router<S> + 'static) -> ExitCode {
    run_core(|options| NodeCore::new(options, start))
}

/// Like `run`, but with the core that `make` returns.
pub fn run_core(make: impl FnOnce(CoreOptions) -> NodeCore) -> ExitCode {
    init_logging();
    let mut core = make(CoreOptions::of_program(seed(), storage()));
    // Not derived from the seed, which stays the same across restarts. At most 48 bits, so that
    // every JSON parser reads it exactly.
    core.set_first_msg_id((entropy() >> 16) + 1);
    core.node().shared().time_of_day.set(TimeOfDay::Driver(Clock::time_of_day));
    match Driver::new(core, io::stdin(), io::stdout()).run() {
        Ok(()) => ExitCode::SUCCESS,
        Err(error) => {
            tracing::error!("{error}");
            ExitCode::FAILURE
        }
    }
}

/// The environment variable with the node's data directory, which Glomers keeps across restarts.
const DATA_DIRECTORY: &str = "GLOMERS_DATA_DIR";

/// Storage in the node's data directory. Without one, as under Maelstrom, a restarted node could
/// not find its files, so they are kept in memory and nothing is left on disk.
fn storage() -> Storage {
    let directory = env::var_os(DATA_DIRECTORY).filter(|path| !path.is_empty());
    directory.map_or_else(Storage::in_memory, Storage::in_directory)
}

/// How long handlers may run after stdin is closed. Equal to the default timeout of a client.
const SHUTDOWN_GRACE: Duration = Duration::from_secs(5);

#[derive(Debug, Error)]
enum DriveError {
    #[error("cannot read stdin: {0}")]
    Input(#[source] io::Error),
    #[error("cannot write to stdout, so this node cannot send messages: {0}")]
    Output(#[source] io::Error),
}

struct Driver<I, O> {
    core: LineCore,
    input: Descriptor<I>,
    output: Descriptor<O>,
    lines: LineBuffer,
    assertions: AssertionFile,
    clock: Clock,
}

impl<I: AsFd, O: AsFd> Driver<I, O> {
    fn new(core: NodeCore, input: I, output: O) -> Self {
        Self {
            core: LineCore::new(core),
            input: Descriptor(input),
            output: Descriptor(output),
            lines: LineBuffer::new(),
            assertions: AssertionFile::default(),
            clock: Clock::start(),
        }
    }

    fn run(mut self) -> Result<(), DriveError> {
        while self.read_burst()? {
            self.step_lines();
            self.write_burst()?;
        }
        if let Some(line) = self.lines.take_rest() {
            self.core.step_line(self.clock.now(), &line);
            self.write_burst()?;
        }
        self.finish_handlers()
    }

    /// Waits for input, firing timers meanwhile. Returns `false` at the end of the input.
    fn read_burst(&mut self) -> Result<bool, DriveError> {
        loop {
            if let Some(deadline) = self.core.deadline()
                && !self.is_readable_before(deadline)?
            {
                self.tick()?;
                continue;
            }
            match self.lines.read_from(&mut self.input) {
                Ok(count) => return Ok(count > 0),
                Err(error) if error.kind() == io::ErrorKind::Interrupted => {}
                // Another process has made the pipe non-blocking.
                Err(error) if error.kind() == io::ErrorKind::WouldBlock => {
                    wait_for(&self.input.0, PollFlags::POLLIN).map_err(DriveError::Input)?;
                }
                Err(error) => return Err(DriveError::Input(error)),
            }
        }
    }

    fn is_readable_before(&self, deadline: Time) -> Result<bool, DriveError> {
        let timeout = poll_timeout(deadline.since(self.clock.now()));
        let mut watched = [PollFd::new(self.input.0.as_fd(), PollFlags::POLLIN)];
        match poll(&mut watched, timeout) {
            Ok(count) => Ok(count > 0),
            Err(Errno::EINTR) => Ok(false),
            Err(error) => Err(DriveError::Input(error.into())),
        }
    }

    fn tick(&mut self) -> Result<(), DriveError> {
        self.core.tick(self.clock.now());
        self.write_burst()
    }

    fn step_lines(&mut self) {
        // Read the clock once per burst: its lines arrived together.
        let now = self.clock.now();
        while let Some(line) = self.lines.next_line() {
            self.core.step_line(now, line);
        }
    }

    fn write_burst(&mut self) -> Result<(), DriveError> {
        /// The buffer shrinks to this size after a larger burst.
        const KEPT_BYTES: usize = 1 << 20;
        // Write the reports first: the node may be killed as soon as its output is read.
        self.assertions.write(&self.core.take_reports());
        let text = self.core.printed();
        let mut rest = text.as_slice();
        while !rest.is_empty() {
            match self.output.write(rest) {
                Ok(count) => rest = &rest[count..],
                Err(error) if error.kind() == io::ErrorKind::Interrupted => {}
                Err(error) if error.kind() == io::ErrorKind::WouldBlock => {
                    wait_for(&self.output.0, PollFlags::POLLOUT).map_err(DriveError::Output)?;
                }
                Err(error) => return Err(DriveError::Output(error)),
            }
        }
        text.clear();
        text.shrink_to(KEPT_BYTES);
        Ok(())
    }

    /// Runs the remaining handlers after the end of input, when only timers can wake them.
    fn finish_handlers(&mut self) -> Result<(), DriveError> {
        let end = self.clock.now() + SHUTDOWN_GRACE;
        while !self.core.is_answered() {
            let now = self.clock.now();
            let Some(deadline) = self.core.deadline().filter(|_| now < end) else {
                tracing::warn!("stdin was closed; dropping the handlers that are still waiting");
                break;
            };
            // Only a sleep. If it is interrupted, the next iteration waits for the rest.
            let _ = poll(&mut [], poll_timeout(deadline.min(end).since(now)));
            self.tick()?;
        }
        Ok(())
    }
}

/// An unbuffered file descriptor. The standard library's stdin reads ahead, and its stdout is
/// line-buffered.
struct Descriptor<F>(F);

impl<F: AsFd> Read for Descriptor<F> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        Ok(nix::unistd::read(&self.0, buffer)?)
    }
}

impl<F: AsFd> Write for Descriptor<F> {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        Ok(nix::unistd::write(&self.0, bytes)?)
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

/// The time since the node started.
struct Clock {
    start: Instant,
}

impl Clock {
    #[expect(clippy::disallowed_methods, reason = "the driver is where real time enters the core")]
    fn start() -> Self {
        Self { start: Instant::now() }
    }

    #[expect(clippy::disallowed_methods, reason = "the driver is where real time enters the core")]
    fn time_of_day() -> SystemTime {
        SystemTime::now()
    }

    fn now(&self) -> Time {
        Time::ZERO + self.start.elapsed()
    }
}

/// Rounds up, so that a timer is due when the wait ends.
fn poll_timeout(duration: Duration) -> PollTimeout {
    let ms = duration.as_nanos().div_ceil(1_000_000);
    PollTimeout::from(u16::try_from(ms).unwrap_or(u16::MAX))
}

fn wait_for(descriptor: &impl AsFd, event: PollFlags) -> io::Result<()> {
    match poll(&mut [PollFd::new(descriptor.as_fd(), event)], PollTimeout::NONE) {
        Ok(_) | Err(Errno::EINTR) => Ok(()),
        Err(error) => Err(error.into()),
    }
}

fn seed() -> u64 {
    let Ok(text) = env::var("GLOMERS_NODE_SEED") else { return entropy() };
    text.parse().unwrap_or_else(|error| {
        let expected = "an integer from 0 to 2^64 - 1";
        tracing::error!(
            "GLOMERS_NODE_SEED is {text:?}, expected {expected} ({error}); using a random seed \
             instead"
        );
        entropy()
    })
}

/// Uses the random keys of std's hash maps, which avoids a dependency.
fn entropy() -> u64 {
    RandomState::new().build_hasher().finish()
}

#[cfg(test)]
mod tests;
