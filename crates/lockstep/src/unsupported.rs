//! Supervision on unsupported systems: starting a program is an error.

use std::io;
use std::net::SocketAddrV4;
pub use std::process::ExitStatus;
use std::time::Duration;

use crate::error::{StartError, StepError};
use crate::losses::Loss;
use crate::machine::SyncMode;
use crate::net::{Arrival, ConnectionError, ConnectionId, Datagram, DatagramError, SocketEvent};
use crate::outcome::{Counters, Notice, Output, StuckThread};
use crate::program::Program;

/// Uninhabited, so its methods are never called.
#[derive(Debug)]
pub(crate) struct Tree {
    never: std::convert::Infallible,
    pub(crate) exit: Option<ExitStatus>,
    pub(crate) is_paused: bool,
    pub(crate) counters: Counters,
    pub(crate) notices: Vec<Notice>,
}

impl Tree {
    pub(crate) fn start(_program: &Program) -> Result<Tree, StartError> {
        Err(StartError::Unsupported {
            os: std::env::consts::OS,
            architecture: std::env::consts::ARCH,
        })
    }

    pub(crate) fn step(
        &mut self,
        _now_ns: u64,
        _input: &[u8],
        _output: &mut Output,
    ) -> Result<(), StepError> {
        match self.never {}
    }

    pub(crate) fn deadline_ns(&self) -> Option<u64> {
        match self.never {}
    }

    pub(crate) fn take_socket_events(&mut self) -> Vec<SocketEvent> {
        match self.never {}
    }

    pub(crate) fn listeners(&self) -> Vec<SocketAddrV4> {
        match self.never {}
    }

    pub(crate) fn accept_connection(
        &mut self,
        _local: SocketAddrV4,
        _remote: SocketAddrV4,
    ) -> Result<ConnectionId, ConnectionError> {
        match self.never {}
    }

    pub(crate) fn arrive(&mut self, _connection: ConnectionId, _arrival: Arrival<'_>) {
        match self.never {}
    }

    pub(crate) fn take_datagrams(&mut self) -> Vec<Datagram> {
        match self.never {}
    }

    pub(crate) fn deliver_datagram(&mut self, _datagram: &Datagram) -> Result<(), DatagramError> {
        match self.never {}
    }

    pub(crate) fn refuse_datagram(&mut self, _local: SocketAddrV4, _remote: SocketAddrV4) {
        match self.never {}
    }

    pub(crate) fn close_input(&mut self) {
        match self.never {}
    }

    pub(crate) fn has_news(&self) -> bool {
        match self.never {}
    }

    pub(crate) fn may_have_written(&self) -> bool {
        match self.never {}
    }

    pub(crate) fn file_creations(&self) -> Option<u64> {
        match self.never {}
    }

    pub(crate) fn is_stdout_closed(&self) -> bool {
        match self.never {}
    }

    pub(crate) fn is_stdin_closed(&self) -> bool {
        match self.never {}
    }

    pub(crate) fn unread_input_bytes(&self) -> usize {
        match self.never {}
    }

    pub(crate) fn pending_syncs(&self) -> usize {
        match self.never {}
    }

    pub(crate) fn set_sync_mode(&mut self, _mode: SyncMode) {
        match self.never {}
    }

    pub(crate) fn set_clock_offset_ns(&mut self, _offset_ns: i64) {
        match self.never {}
    }

    pub(crate) fn uncontrolled_call(&self) -> Option<String> {
        match self.never {}
    }

    pub(crate) fn has_synced(&self) -> bool {
        match self.never {}
    }

    pub(crate) fn process_count(&self) -> usize {
        match self.never {}
    }

    pub(crate) fn stuck_threads(&self) -> Vec<StuckThread> {
        match self.never {}
    }

    pub(crate) fn set_budget(&mut self, _budget: Duration) {
        match self.never {}
    }

    pub(crate) fn kill(&mut self) {
        match self.never {}
    }

    pub(crate) fn losses(&self) -> &[Loss] {
        match self.never {}
    }

    pub(crate) fn lose_power(&mut self, _may_tear: bool) -> io::Result<()> {
        match self.never {}
    }
}

pub(crate) fn bind_this_thread(_cpu: usize) -> io::Result<()> {
    Err(io::ErrorKind::Unsupported.into())
}

pub(crate) fn bind_worker_thread(_number: usize) {}

pub(crate) fn share_counter_trap() {}
