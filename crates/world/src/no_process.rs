//! Replaces `process` on platforms without processes, such as WebAssembly. Starting one fails with
//! an error that says so.

use std::convert::Infallible;
use std::io;
use std::time::Duration;

use glomers_node::NodeId;
use glomers_node::sans_io::Report;

use crate::options::Limits;
use crate::program::{ExitStatus, InputBuffer, ProcessSpec, SpawnError};

/// Uninhabited, so its methods are never called.
#[derive(Debug)]
pub(crate) struct RealProcess(Infallible);

impl RealProcess {
    pub(crate) fn spawn(
        node: &NodeId,
        _: &ProcessSpec,
        _: u64,
        _: Limits,
    ) -> Result<Self, SpawnError> {
        Err(no_processes(node))
    }

    pub(crate) fn input_buffer(limits: Limits) -> InputBuffer {
        InputBuffer::without_pipe(limits.input_bytes)
    }

    pub(crate) fn pause(&mut self) {
        match self.0 {}
    }

    pub(crate) fn resume(&mut self) {
        match self.0 {}
    }

    pub(crate) fn is_stopped(&mut self) -> bool {
        match self.0 {}
    }

    pub(crate) fn unread_bytes(&self) -> usize {
        match self.0 {}
    }

    pub(crate) fn last_error(&self) -> Vec<String> {
        match self.0 {}
    }

    pub(crate) fn stderr_tail(&self) -> Vec<String> {
        match self.0 {}
    }

    pub(crate) fn take_reports(&mut self) -> Vec<Report> {
        match self.0 {}
    }
}

/// A process without a world. Uninhabited on this platform.
#[derive(Debug)]
pub struct LoneProcess(Infallible);

/// What a [`LoneProcess`] did.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum LoneEvent {
    /// It printed a line.
    Line(Vec<u8>),
    /// It ended; the text says how.
    Ended(String),
}

impl LoneProcess {
    /// Fails, because this platform can't start programs.
    ///
    /// # Errors
    /// Always.
    pub fn start(node: &NodeId, _: &ProcessSpec, _: u64, _: Limits) -> Result<Self, SpawnError> {
        Err(no_processes(node))
    }

    /// Never called.
    pub fn push(&mut self, _line: &str) {
        match self.0 {}
    }

    /// Never called.
    pub fn next(&mut self, _timeout: Duration) -> Option<LoneEvent> {
        match self.0 {}
    }
}

impl From<glomers_lockstep::ExitStatus> for ExitStatus {
    fn from(status: glomers_lockstep::ExitStatus) -> Self {
        Self::Exited(status.code().unwrap_or_default())
    }
}

fn no_processes(node: &NodeId) -> SpawnError {
    let source = io::Error::new(io::ErrorKind::Unsupported, "this platform has no processes");
    SpawnError::System { node: node.clone(), source }
}
