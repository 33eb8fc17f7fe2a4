//! The calls of a program that has a simulated network. A call that involves neither a simulated
//! socket nor a blocking write is left to the ordinary handlers.
//!
//! - `arguments`: buffers and addresses in the program's memory;
//! - `setup`: creating, binding, connecting and accepting;
//! - `queries`: addresses, options, interfaces and the host name;
//! - `send`, `receive`: transferring data through simulated sockets;
//! - `writes`: writes to pipes and Unix sockets.

mod arguments;
mod queries;
mod receive;
mod send;
mod setup;
mod writes;

use std::os::fd::OwnedFd;

use nix::errno::Errno;
use nix::libc;
use nix::sys::stat::{FileStat, stat};

use super::reads::is_non_blocking;
use crate::linux::kernel::arch::Registers;
use crate::linux::kernel::net_call::NetCall;
use crate::linux::kernel::{CallError, Id, arch, sys};
use crate::linux::net::socket::Inode;
use crate::linux::supervisor::thread::{Action, After, AfterNet, Awaited, HeldCall, Wait, Wake};
use crate::linux::supervisor::tree::Tree;
use crate::outcome::Notice;

/// The number of notices after which unsupported calls are no longer recorded.
const MAX_NOTICES: usize = 32;

/// The decision of a handler.
enum Handled {
    /// The ordinary handler decides.
    No,
    Done(Action),
    /// The call must wait until its first argument has a `poll` event.
    Blocked {
        event: i16,
        timeout_ns: Option<u64>,
    },
}

impl Handled {
    fn returning(result: usize) -> Handled {
        Handled::Done(Action::Return(result as i64))
    }

    fn then(after: AfterNet) -> Handled {
        Handled::Done(Action::ExecuteThen(After::Net(after)))
    }
}

type NetResult = Result<Handled, CallError>;

/// A call that is being handled.
struct Request<'a> {
    id: Id,
    tid: sys::Tid,
    registers: &'a mut Registers,
    /// The number of bytes that the call has transferred, including before it blocked.
    count: usize,
    /// Whether the call may block. It may not if its wait has timed out or been interrupted.
    may_wait: bool,
}

impl Request<'_> {
    fn argument(&self, index: usize) -> u64 {
        self.registers.argument(index)
    }

    fn descriptor(&self) -> i32 {
        self.argument(0) as i32
    }

    /// The status of the file in the first argument. This is cheaper than copying the descriptor.
    fn file(&self) -> Option<FileStat> {
        stat(format!("/proc/{}/fd/{}", self.tid, self.descriptor()).as_str()).ok()
    }
}

impl Tree {
    /// Handles a call if the simulated network affects it.
    pub(super) fn dispatch_net(
        &mut self,
        id: Id,
        registers: &mut Registers,
    ) -> Result<Option<Action>, CallError> {
        let number = registers.call_number();
        let Some(call) = arch::net_call(number) else { return Ok(None) };
        let held = self.thread_mut(id).held.take();
        let wake = match held.map(|held| held.wake) {
            // Another thread may have taken the signal since.
            Some(Wake::Signal) if !self.has_deliverable_signal(id) => Wake::Ready,
            wake => wake.unwrap_or(Wake::Ready),
        };
        let (tid, count) = (self.thread(id).tid, held.map_or(0, |held| held.count));
        let mut request = Request { id, tid, registers, count, may_wait: wake == Wake::Ready };
        let handled = self.handle(call, &mut request);
        let count = request.count;
        let (event, timeout_ns) = match handled {
            Ok(Handled::Blocked { event, timeout_ns }) if request.may_wait => (event, timeout_ns),
            Ok(Handled::Done(action)) => return Ok(Some(action)),
            // However a partial transfer ends, the call returns its size.
            _ if count > 0 => return Ok(Some(Action::Return(count as i64))),
            Ok(Handled::No) => return Ok(None),
            Err(error) => return Err(error),
            Ok(Handled::Blocked { timeout_ns, .. }) => {
                return match (wake, call) {
                    (Wake::Timeout, NetCall::Connect) => Err(Errno::EINPROGRESS.into()),
                    (Wake::Timeout, _) => Err(Errno::EAGAIN.into()),
                    // A call with a timeout is never restarted.
                    _ if timeout_ns.is_some() => Err(Errno::EINTR.into()),
                    _ => {
                        registers.skip_call(0);
                        registers.store(tid)?;
                        Ok(Some(Action::ExecuteThen(After::Net(AfterNet::Interrupted { number }))))
                    }
                };
            }
        };
        let deadline_ns = match held {
            Some(held) => held.deadline_ns,
            None => timeout_ns.map(|timeout_ns| self.now_ns.saturating_add(timeout_ns)),
        };
        let file = Awaited::Descriptor(request.descriptor(), event);
        self.thread_mut(id).held = Some(HeldCall { count, deadline_ns, wake: Wake::Ready });
        Ok(Some(Action::park(Wait::Files(vec![file]), deadline_ns)))
    }

    fn handle(&mut self, call: NetCall, request: &mut Request<'_>) -> NetResult {
        match call {
            NetCall::Socket => return self.create_socket(request),
            NetCall::Uname => {
                return Ok(Handled::then(AfterNet::Uname { address: request.argument(0) }));
            }
            // Its users fall back to `read` and `write`, as for a file that doesn't support it.
            NetCall::Splice => return Err(Errno::EINVAL.into()),
            _ => {}
        }
        let Some(file) = request.file() else { return Ok(Handled::No) };
        let is_socket = file.st_mode & libc::S_IFMT == libc::S_IFSOCK;
        let socket = file.st_ino;
        if !is_socket || !self.stack().contains(socket) {
            return match call {
                NetCall::Send(layout) => self.write_without_blocking(request, layout, &file),
                NetCall::Bind | NetCall::Connect => self.address_unix_socket(request, call),
                NetCall::Control if is_socket => self.query_interfaces(request),
                _ => Ok(Handled::No),
            };
        }
        match call {
            NetCall::Bind => self.bind(request, socket),
            NetCall::Listen => self.listen(request, socket),
            NetCall::Connect => self.connect(request, socket),
            NetCall::Accept => self.accept(request, socket),
            NetCall::Shutdown => self.shut_down(request, socket),
            NetCall::LocalAddress => self.local_address(request, socket),
            NetCall::PeerAddress => self.peer_address(request, socket),
            NetCall::SetOption => self.set_option(request, socket),
            NetCall::GetOption => self.get_option(request, socket),
            NetCall::Control => self.control_socket(request, socket),
            NetCall::Send(layout) => self.send(request, socket, layout),
            NetCall::SendFile => self.send_file(request, socket),
            NetCall::SendMany => Err(self.refuse("sendmmsg", Errno::ENOSYS)),
            NetCall::Receive(layout) => self.receive_from(request, socket, layout),
            NetCall::Socket | NetCall::Uname | NetCall::Splice => unreachable!("handled above"),
        }
    }

    /// Finishes a call that the kernel has executed.
    pub(crate) fn finish_net_call(&mut self, id: Id, after: AfterNet, registers: &mut Registers) {
        let result = registers.result();
        let finished = match after {
            AfterNet::Interrupted { number } => return registers.interrupt_call(number),
            AfterNet::Created { original } => {
                original.restore(registers);
                self.created_socket(id, &original, result)
            }
            AfterNet::Accepted { original, listener } => {
                original.restore(registers);
                self.accepted(id, &original, listener, result)
            }
            _ if result < 0 => Ok(()),
            AfterNet::ConnectedUnix => self.connected_unix_socket(id, registers.argument(0) as i32),
            AfterNet::Uname { address } => self.replace_host_name(id, address),
        };
        if let Err(CallError::Errno(error)) = finished {
            registers.set_result(-i64::from(error));
        }
    }

    /// A copy of the descriptor in the first argument.
    fn copy_argument(&self, request: &Request<'_>) -> Result<OwnedFd, CallError> {
        self.copy_or_fail(request.id, request.descriptor())
    }

    fn copy_or_fail(&self, id: Id, descriptor: i32) -> Result<OwnedFd, CallError> {
        self.copy_descriptor(id, descriptor)
            .map_err(|error| CallError::Errno(error.raw_os_error().unwrap_or(libc::EBADF)))
    }

    /// Handles a send that has no room: it waits, or returns what it has sent, or fails.
    fn wait_for_room(&mut self, request: &Request<'_>, file: &OwnedFd, flags: i32) -> NetResult {
        if flags & libc::MSG_DONTWAIT == 0 && !is_non_blocking(file) {
            return Ok(Handled::Blocked {
                event: libc::POLLOUT,
                timeout_ns: send_timeout_ns(file),
            });
        }
        if request.count > 0 {
            return Ok(Handled::returning(request.count));
        }
        // A thread that keeps trying needs time to pass.
        let pause = self.pause_if_spinning(request.id, request.registers);
        pause.map(Handled::Done).ok_or(Errno::EAGAIN.into())
    }

    fn has_deliverable_signal(&self, id: Id) -> bool {
        let tid = self.thread(id).tid;
        let blocked = sys::blocked_signals(tid).unwrap_or(u64::MAX);
        sys::pending_signals(tid).is_ok_and(|[own, of_process]| (own | of_process) & !blocked != 0)
    }

    /// Records an unsupported call, and returns its error.
    fn refuse(&mut self, name: impl Into<String>, error: Errno) -> CallError {
        if self.notices.len() < MAX_NOTICES {
            self.notice(Notice::UnsupportedCall { name: name.into() });
        }
        error.into()
    }

    fn is_netlink(&mut self, socket: Inode) -> bool {
        self.stack().socket(socket).is_netlink()
    }
}

/// A socket's send timeout. The kernel has rounded it up to a tick, whose length depends on the
/// machine; rounding it further removes the difference.
fn send_timeout_ns(socket: &OwnedFd) -> Option<u64> {
    let timeout_ns = sys::sockets::send_timeout_ns(socket)?;
    Some(timeout_ns.next_multiple_of(super::sockets::WHOLE_TICKS_NS))
}
