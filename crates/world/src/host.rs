//! The core or program that runs as a host. The network sees only its
//! [`Endpoint`](crate::network::Endpoint).

use std::fmt;

use glomers_lockstep::Process;
use glomers_node::Time;
use glomers_node::sans_io::NodeCore;

use crate::network::Arrival;
use crate::options::Limits;
use crate::process::RealProcess;
use crate::program::{InputBuffer, LineSplitter, Printed, SteppedProgram};

/// Watchers of a log see only the beginning of a longer line.
const LOG_LINE_BYTES: usize = 64 << 10;

/// The implementation of a host.
pub(crate) enum Host {
    /// A core that the world itself steps: a client, a service, or a node in simulation.
    Local(Box<NodeCore>),
    /// A node behind pipes.
    Program(Box<Program>),
    /// Killed, exited or removed.
    Gone,
}

/// A node behind pipes, with its buffered input and output.
#[derive(Debug)]
pub(crate) struct Program {
    pub(crate) engine: Engine,
    pub(crate) input: InputBuffer,
    /// Input for its next step that is not a message.
    pub(crate) console: Vec<u8>,
    pub(crate) printed: Printed,
    /// Splits its log into lines, for the watchers of logs.
    pub(crate) log_lines: LineSplitter,
    /// It is not stepped before this time.
    pub(crate) starts_at: Time,
    /// When to step it next. `None` for a process.
    pub(crate) deadline: Option<Time>,
    /// Bytes of input left unread after the last step. 0 for a process, whose pipe bounds them.
    pub(crate) unread_input_bytes: usize,
    /// Whether messages are being dropped because the program does not read.
    pub(crate) is_overflowing: bool,
    /// Whether the program has closed its standard input, as far as the world has noticed.
    pub(crate) is_input_closed: bool,
    /// Whether it has closed its standard output, as far as the world has noticed.
    pub(crate) is_output_closed: bool,
    /// Whether the host is in the world's list of programs with pending work.
    pub(crate) is_listed: bool,
}

/// What runs a program.
#[derive(Debug)]
pub(crate) enum Engine {
    /// The operating system, in real time.
    Process(RealProcess),
    /// The world, a step at a time, under virtual time.
    Stepped(Box<dyn SteppedProgram>),
}

impl Host {
    /// When it wants to be woken, if the world steps it.
    pub(crate) fn deadline(&self) -> Option<Time> {
        match self {
            Self::Local(core) => core.deadline(),
            Self::Program(program) => program.deadline,
            Self::Gone => None,
        }
    }

    pub(crate) fn program(&self) -> Option<&Program> {
        if let Self::Program(program) = self { Some(program) } else { None }
    }

    pub(crate) fn program_mut(&mut self) -> Option<&mut Program> {
        if let Self::Program(program) = self { Some(program) } else { None }
    }

    /// The output of its program; `None` if the host is not a program.
    pub(crate) fn printed_mut(&mut self) -> Option<&mut Printed> {
        self.program_mut().map(|program| &mut program.printed)
    }

    /// Its supervised process, if it is a real program under virtual time.
    pub(crate) fn lockstep(&self) -> Option<&Process> {
        match &self.program()?.engine {
            Engine::Process(_) => None,
            Engine::Stepped(stepped) => stepped.process(),
        }
    }

    pub(crate) fn lockstep_mut(&mut self) -> Option<&mut Process> {
        match &mut self.program_mut()?.engine {
            Engine::Process(_) => None,
            Engine::Stepped(stepped) => stepped.process_mut(),
        }
    }

    pub(crate) fn process_mut(&mut self) -> Option<&mut RealProcess> {
        match &mut self.program_mut()?.engine {
            Engine::Process(process) => Some(process),
            Engine::Stepped(_) => None,
        }
    }
}

impl Program {
    pub(crate) fn new(engine: Engine, limits: Limits) -> Self {
        let input = match &engine {
            Engine::Process(_) => RealProcess::input_buffer(limits),
            Engine::Stepped(_) => InputBuffer::without_pipe(limits.input_bytes),
        };
        Self {
            engine,
            input,
            console: Vec::new(),
            printed: Printed::new(limits.line_bytes),
            log_lines: LineSplitter::new(LOG_LINE_BYTES),
            starts_at: Time::ZERO,
            deadline: None,
            unread_input_bytes: 0,
            is_overflowing: false,
            is_input_closed: false,
            is_output_closed: false,
            is_listed: false,
        }
    }

    /// Empties the buffer of a program that has stopped reading. Returns the messages written to it
    /// but not read, and the messages still queued.
    pub(crate) fn abandon_input(&mut self) -> (Vec<Arrival>, Vec<Arrival>) {
        let unread_bytes = match &self.engine {
            Engine::Process(process) => process.unread_bytes(),
            Engine::Stepped(_) => self.unread_input_bytes,
        };
        self.input.abandon(unread_bytes)
    }

    /// The last error that it wrote to stderr.
    pub(crate) fn last_error(&self) -> Vec<String> {
        match &self.engine {
            Engine::Process(process) => process.last_error(),
            Engine::Stepped(stepped) => stepped.last_error(),
        }
    }

    /// The last lines that it wrote to stderr.
    pub(crate) fn stderr_tail(&self) -> Vec<String> {
        match &self.engine {
            Engine::Process(process) => process.stderr_tail(),
            Engine::Stepped(stepped) => stepped.stderr_tail(),
        }
    }
}

impl fmt::Debug for Host {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Local(_) => formatter.write_str("Local"),
            Self::Program(program) => program.fmt(formatter),
            Self::Gone => formatter.write_str("Gone"),
        }
    }
}
