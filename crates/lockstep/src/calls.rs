//! What the caller does to a program and learns from it, as values that a tape can hold.

use std::borrow::Cow;
use std::collections::BTreeMap;
use std::net::SocketAddrV4;
use std::rc::Rc;
use std::time::Duration;

use crate::error::StepError;
use crate::host::Miss;
use crate::imp::{ExitStatus, Tree};
use crate::machine::SyncMode;
use crate::net::{
    Arrival, ConnectionError, ConnectionId, Datagram, DatagramError, ServedPorts, SocketEvent,
};
use crate::outcome::{Counters, Notice, Output};

/// A method of [`Process`](crate::Process) that changes the program, with its arguments.
#[derive(Debug, PartialEq)]
pub(crate) enum Call<'a> {
    Step {
        now_ns: u64,
        input: Cow<'a, [u8]>,
    },
    CloseInput,
    SetPaused(bool),
    SetSyncMode(SyncMode),
    SetClockOffset(i64),
    FailWrite(u32),
    FailChange(bool),
    Accept {
        local: SocketAddrV4,
        remote: SocketAddrV4,
    },
    Deliver(ConnectionId, Cow<'a, [u8]>),
    /// Anything but data.
    Arrive(ConnectionId, Arrival<'static>),
    DeliverDatagram(Cow<'a, Datagram>),
    RefuseDatagram {
        local: SocketAddrV4,
        remote: SocketAddrV4,
    },
    TakeEvents,
    TakeDatagrams,
    TakeLoopbackPairs,
    TakeMisses,
}

#[derive(Debug, Clone, PartialEq)]
#[cfg_attr(not(supervisor), expect(dead_code, reason = "only the supervisor has these calls"))]
pub(crate) enum Reply {
    None,
    Printed(Output),
    Accepted(Result<ConnectionId, ConnectionError>),
    Delivered(Result<(), DatagramError>),
    Events(Vec<SocketEvent>),
    Datagrams(Vec<Datagram>),
    LoopbackPairs(BTreeMap<ConnectionId, ConnectionId>),
    Misses(Vec<Miss>),
}

/// The answers to the frequent queries, between two calls.
#[derive(Debug, Clone, Default, PartialEq)]
pub(crate) struct View {
    pub(crate) deadline_ns: Option<u64>,
    pub(crate) exit: Option<ExitStatus>,
    pub(crate) is_paused: bool,
    pub(crate) unread_input_bytes: usize,
    pub(crate) is_stdin_closed: bool,
    pub(crate) is_stdout_closed: bool,
    pub(crate) may_have_written: bool,
    pub(crate) file_creations: Option<u64>,
    pub(crate) has_synced: bool,
    pub(crate) pending_syncs: usize,
    pub(crate) counters: Counters,
    pub(crate) notices: Rc<[Notice]>,
    pub(crate) served_ports: Rc<ServedPorts>,
    /// Whether any of the calls that take something may get something.
    pub(crate) has_traffic: bool,
    pub(crate) file_changes: u64,
    pub(crate) failed_writes: u64,
    pub(crate) spin_duration: Duration,
}

impl Call<'_> {
    /// Whether it brings data or a connection from another program.
    #[cfg(supervisor)]
    pub(crate) fn is_input(&self) -> bool {
        match self {
            Call::Step { input, .. } => !input.is_empty(),
            Call::Accept { .. }
            | Call::Deliver(..)
            | Call::Arrive(..)
            | Call::DeliverDatagram(_) => true,
            _ => false,
        }
    }

    /// Only a step can fail, and it then replies too.
    pub(crate) fn apply(&self, tree: &mut Tree) -> (Reply, Result<(), StepError>) {
        let mut reply = Reply::None;
        match *self {
            Call::Step { now_ns, ref input } => {
                let mut output = Output::default();
                let result = tree.step(now_ns, input, &mut output);
                return (Reply::Printed(output), result);
            }
            Call::CloseInput => tree.close_input(),
            Call::SetPaused(is_paused) => tree.is_paused = is_paused,
            Call::SetSyncMode(mode) => tree.set_sync_mode(mode),
            Call::SetClockOffset(offset_ns) => tree.set_clock_offset_ns(offset_ns),
            Call::Accept { local, remote } => {
                reply = Reply::Accepted(tree.accept_connection(local, remote));
            }
            Call::Deliver(connection, ref bytes) => tree.arrive(connection, Arrival::Data(bytes)),
            Call::Arrive(connection, arrival) => tree.arrive(connection, arrival),
            Call::DeliverDatagram(ref it) => reply = Reply::Delivered(tree.deliver_datagram(it)),
            Call::RefuseDatagram { local, remote } => tree.refuse_datagram(local, remote),
            Call::TakeEvents => reply = Reply::Events(tree.take_socket_events()),
            Call::TakeDatagrams => reply = Reply::Datagrams(tree.take_datagrams()),
            #[cfg(supervisor)]
            Call::FailWrite(position) => tree.storage.data_files.failing_write = position,
            #[cfg(supervisor)]
            Call::FailChange(fails) => tree.storage.data_files.fails_change = fails,
            #[cfg(supervisor)]
            Call::TakeLoopbackPairs => reply = Reply::LoopbackPairs(tree.take_loopback_pairs()),
            #[cfg(supervisor)]
            Call::TakeMisses => reply = Reply::Misses(tree.take_misses()),
            #[cfg(not(supervisor))]
            _ => {}
        }
        (reply, Ok(()))
    }

    #[cfg(supervisor)]
    pub(crate) fn into_owned(self) -> Call<'static> {
        match self {
            Call::Step { now_ns, input } => Call::Step { now_ns, input: input.into_owned().into() },
            Call::CloseInput => Call::CloseInput,
            Call::SetPaused(is_paused) => Call::SetPaused(is_paused),
            Call::SetSyncMode(mode) => Call::SetSyncMode(mode),
            Call::SetClockOffset(offset_ns) => Call::SetClockOffset(offset_ns),
            Call::FailWrite(position) => Call::FailWrite(position),
            Call::FailChange(fails) => Call::FailChange(fails),
            Call::Accept { local, remote } => Call::Accept { local, remote },
            Call::Deliver(connection, bytes) => {
                Call::Deliver(connection, bytes.into_owned().into())
            }
            Call::Arrive(connection, arrival) => Call::Arrive(connection, arrival),
            Call::DeliverDatagram(it) => Call::DeliverDatagram(Cow::Owned(it.into_owned())),
            Call::RefuseDatagram { local, remote } => Call::RefuseDatagram { local, remote },
            Call::TakeEvents => Call::TakeEvents,
            Call::TakeDatagrams => Call::TakeDatagrams,
            Call::TakeLoopbackPairs => Call::TakeLoopbackPairs,
            Call::TakeMisses => Call::TakeMisses,
        }
    }
}

impl View {
    /// It shares what has not changed with this one.
    pub(crate) fn updated(&self, tree: &Tree) -> View {
        let view = View {
            deadline_ns: tree.deadline_ns(),
            exit: tree.exit,
            is_paused: tree.is_paused,
            unread_input_bytes: tree.unread_input_bytes(),
            is_stdin_closed: tree.is_stdin_closed(),
            is_stdout_closed: tree.is_stdout_closed(),
            may_have_written: tree.may_have_written(),
            file_creations: tree.file_creations(),
            has_synced: tree.has_synced(),
            pending_syncs: tree.pending_syncs(),
            counters: tree.counters,
            notices: match tree.notices == *self.notices {
                true => Rc::clone(&self.notices),
                false => tree.notices.as_slice().into(),
            },
            ..self.clone()
        };
        #[cfg(supervisor)]
        let view = View {
            served_ports: match tree.net.as_ref().map(|stack| &stack.served_ports) {
                Some(ports) if *ports != *view.served_ports => Rc::new(ports.clone()),
                _ => Rc::clone(&view.served_ports),
            },
            has_traffic: tree.has_traffic(),
            file_changes: tree.machine.as_ref().map_or(0, |machine| machine.inodes.changes),
            failed_writes: tree.storage.data_files.failed_writes,
            spin_duration: tree.spin_duration(),
            ..view
        };
        view
    }
}
