//! Programs that the host of a WebAssembly module runs, such as a web page with an interpreter per
//! program.
//!
//! The module imports four functions from `glomers_programs`. Times are nanoseconds since the
//! start, as JavaScript numbers.

#![expect(unsafe_code, reason = "functions that a WebAssembly module imports have no other form")]

use std::ffi::OsString;
use std::io;
use std::net::SocketAddrV4;
use std::path::Path;
use std::time::Duration;

use crate::error::{StartError, StepError};
use crate::losses::Loss;
use crate::machine::SyncMode;
use crate::net::{Arrival, ConnectionError, ConnectionId, Datagram, DatagramError, SocketEvent};
use crate::outcome::{Counters, Notice, Output, StuckThread};
use crate::program::Program;

/// How far each read advances a fine clock, as under the supervisor.
const TICK_NS: u32 = 1;

#[link(wasm_import_module = "glomers_programs")]
unsafe extern "C" {
    /// Loads a program. `text` holds its variables as `NAME=value`, its directory (which begins
    /// with a slash), its path and its arguments, separated by zero bytes. `polls` is
    /// [`Program::polls_after_timeout`]. Each read of a fine clock advances it by `tick_ns`.
    /// Returns the program's number, or -1 if it can't be run.
    fn start(
        text: *const u8,
        length: usize,
        seed: i64,
        unix_start_ns: f64,
        polls: u32,
        tick_ns: u32,
    ) -> i32;
    /// Gives a program input, and runs it until it waits.
    fn step(program: i32, now_ns: f64, input: *const u8, length: usize, rest: *mut Rest);
    /// Copies the output of the last step, with the lengths that the step reported.
    fn take(program: i32, stdout: *mut u8, stderr: *mut u8);
    /// Kills a program, and forgets it.
    fn end(program: i32);
}

/// The state of a program after a step.
#[derive(Debug, Clone, Copy, Default)]
#[repr(C)]
struct Rest {
    /// When to step it next; negative if only input wakes it.
    deadline_ns: f64,
    /// Its exit status; negative while it runs.
    exit: i32,
    stdout_bytes: u32,
    stderr_bytes: u32,
    flags: u32,
}

/// Flag: the program did not become idle within its budget.
const IS_OVER_BUDGET: u32 = 1;
/// Flag: the program changed no file.
const KEPT_FILES: u32 = 2;

/// How a program ended.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct ExitStatus(i32);

impl ExitStatus {
    /// The status with which it exited.
    pub fn code(self) -> Option<i32> {
        Some(self.0)
    }

    /// Whether it exited with status 0.
    pub fn success(self) -> bool {
        self.0 == 0
    }
}

/// A hosted program, identified by its number.
#[derive(Debug)]
pub(crate) struct Tree {
    /// `None` once it has been killed.
    number: Option<i32>,
    output_limit: usize,
    deadline_ns: Option<u64>,
    /// Input that arrived while the program was paused.
    unread: Vec<u8>,
    pub(crate) exit: Option<ExitStatus>,
    pub(crate) is_paused: bool,
    has_synced: bool,
    may_have_written: bool,
    pub(crate) counters: Counters,
    pub(crate) notices: Vec<Notice>,
}

impl Tree {
    pub(crate) fn start(program: &Program) -> Result<Tree, StartError> {
        if program.network.is_some() {
            return Err(StartError::NotHosted { path: program.path.clone() });
        }
        let directory =
            std::path::absolute(program.directory.as_deref().unwrap_or(Path::new(".")))?;
        let variables = program.environment.iter();
        let variables = variables
            .map(|(name, value)| format!("{}={}", name.to_string_lossy(), value.to_string_lossy()));
        let command = [directory.as_os_str(), program.path.as_os_str()].into_iter();
        let command = command.chain(program.arguments.iter().map(OsString::as_os_str));
        let parts: Vec<String> =
            variables.chain(command.map(|part| part.to_string_lossy().into_owned())).collect();
        if let Some(string) = parts.iter().find(|part| part.contains('\0')) {
            return Err(StartError::NulByte { string: string.clone() });
        }
        let text = parts.join("\0");
        let (seed, unix_start_ns) = (program.seed.cast_signed(), program.unix_time_ns as f64);
        let polls = u32::try_from(program.polls_after_timeout).unwrap_or(u32::MAX);
        // SAFETY: the text is read during the call only.
        let number =
            unsafe { start(text.as_ptr(), text.len(), seed, unix_start_ns, polls, TICK_NS) };
        if number < 0 {
            return Err(StartError::NotHosted { path: program.path.clone() });
        }
        Ok(Tree {
            number: Some(number),
            output_limit: program.output_limit,
            // The program starts running in its first step.
            deadline_ns: Some(0),
            unread: Vec::new(),
            exit: None,
            is_paused: false,
            has_synced: false,
            may_have_written: false,
            counters: Counters::default(),
            notices: Vec::new(),
        })
    }

    /// A hosted program has no sockets.
    pub(crate) fn take_socket_events(&mut self) -> Vec<SocketEvent> {
        Vec::new()
    }

    pub(crate) fn listeners(&self) -> Vec<SocketAddrV4> {
        Vec::new()
    }

    pub(crate) fn accept_connection(
        &mut self,
        _local: SocketAddrV4,
        _remote: SocketAddrV4,
    ) -> Result<ConnectionId, ConnectionError> {
        Err(ConnectionError::Refused)
    }

    pub(crate) fn arrive(&mut self, _connection: ConnectionId, _arrival: Arrival<'_>) {}

    pub(crate) fn take_datagrams(&mut self) -> Vec<Datagram> {
        Vec::new()
    }

    pub(crate) fn deliver_datagram(&mut self, _datagram: &Datagram) -> Result<(), DatagramError> {
        Err(DatagramError::Refused)
    }

    pub(crate) fn refuse_datagram(&mut self, _local: SocketAddrV4, _remote: SocketAddrV4) {}

    pub(crate) fn step(
        &mut self,
        now_ns: u64,
        input: &[u8],
        output: &mut Output,
    ) -> Result<(), StepError> {
        self.unread.extend_from_slice(input);
        let Some(number) = self.number.filter(|_| !self.is_paused && self.exit.is_none()) else {
            return Ok(());
        };
        let mut rest = Rest::default();
        // SAFETY: the input is read and `rest` is written during the call only.
        unsafe {
            step(number, now_ns as f64, self.unread.as_ptr(), self.unread.len(), &raw mut rest)
        };
        self.unread.clear();
        self.may_have_written = rest.flags & KEPT_FILES == 0;
        let lengths = [rest.stdout_bytes, rest.stderr_bytes].map(|bytes| bytes as usize);
        if lengths.into_iter().any(|bytes| bytes > self.output_limit) {
            return Err(StepError::OutputLimit { limit: self.output_limit });
        }
        let [stdout_end, stderr_end] = [output.stdout.len(), output.stderr.len()];
        output.stdout.resize(stdout_end + lengths[0], 0);
        output.stderr.resize(stderr_end + lengths[1], 0);
        // SAFETY: both buffers have room after their old contents for as many bytes as the step
        // reported.
        unsafe {
            take(
                number,
                output.stdout[stdout_end..].as_mut_ptr(),
                output.stderr[stderr_end..].as_mut_ptr(),
            );
        }
        self.counters.steps += 1;
        self.counters.stdout_bytes += u64::from(rest.stdout_bytes);
        self.counters.stderr_bytes += u64::from(rest.stderr_bytes);
        self.exit = (rest.exit >= 0).then_some(ExitStatus(rest.exit));
        let has_deadline = self.exit.is_none() && rest.deadline_ns >= 0.0;
        // Rounded up: a program that is stepped too early would be stepped again at the same time.
        self.deadline_ns = has_deadline.then(|| rest.deadline_ns.ceil() as u64);
        if rest.flags & IS_OVER_BUDGET == 0 { Ok(()) } else { Err(StepError::Endless) }
    }

    pub(crate) fn deadline_ns(&self) -> Option<u64> {
        self.deadline_ns.filter(|_| !self.is_paused)
    }

    /// Does nothing: a hosted program's input never ends.
    pub(crate) fn close_input(&mut self) {}

    /// Always false: nothing else writes to a hosted program's files or sockets.
    pub(crate) fn has_news(&self) -> bool {
        false
    }

    pub(crate) fn file_creations(&self) -> Option<u64> {
        None
    }

    pub(crate) fn may_have_written(&self) -> bool {
        self.may_have_written
    }

    pub(crate) fn is_stdout_closed(&self) -> bool {
        self.exit.is_some()
    }

    pub(crate) fn is_stdin_closed(&self) -> bool {
        self.exit.is_some()
    }

    pub(crate) fn unread_input_bytes(&self) -> usize {
        self.unread.len()
    }

    /// Always 0: a hosted program's syncs are not observed.
    pub(crate) fn pending_syncs(&self) -> usize {
        0
    }

    /// Does nothing: a hosted program's syncs are not observed.
    pub(crate) fn set_sync_mode(&mut self, _mode: SyncMode) {}

    /// Does nothing: the host sets a program's time of day only at its start.
    pub(crate) fn set_clock_offset_ns(&mut self, _offset_ns: i64) {}

    /// Always `None`: a hosted program makes no system calls.
    pub(crate) fn uncontrolled_call(&self) -> Option<String> {
        None
    }

    pub(crate) fn has_synced(&self) -> bool {
        self.has_synced
    }

    pub(crate) fn process_count(&self) -> usize {
        1
    }

    pub(crate) fn stuck_threads(&self) -> Vec<StuckThread> {
        Vec::new()
    }

    /// The host has a budget of its own.
    pub(crate) fn set_budget(&mut self, _budget: Duration) {}

    pub(crate) fn kill(&mut self) {
        if let Some(number) = self.number.take() {
            // SAFETY: the number identifies a live program, and is not used again.
            unsafe { end(number) };
        }
        self.deadline_ns = None;
    }

    pub(crate) fn losses(&self) -> &[Loss] {
        &[]
    }

    pub(crate) fn lose_power(&mut self, _may_tear: bool) -> io::Result<()> {
        self.kill();
        let reason = "syncs are not tracked in a web page, so no data is discarded";
        Err(io::Error::new(io::ErrorKind::Unsupported, reason))
    }
}

impl Drop for Tree {
    fn drop(&mut self) {
        self.kill();
    }
}

pub(crate) fn bind_this_thread(_cpu: usize) -> io::Result<()> {
    Err(io::ErrorKind::Unsupported.into())
}

pub(crate) fn bind_worker_thread(_number: usize) {}

pub(crate) fn share_counter_trap() {}
