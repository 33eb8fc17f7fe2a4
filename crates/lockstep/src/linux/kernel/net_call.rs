//! The system calls that are handled differently for a program with a simulated network.

/// A call that may involve a simulated socket, or may block on a full socket or pipe.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum NetCall {
    Socket,
    Bind,
    Listen,
    Connect,
    Accept,
    Shutdown,
    LocalAddress,
    PeerAddress,
    SetOption,
    GetOption,
    Send(Layout),
    Receive(Layout),
    SendFile,
    /// `sendmmsg`.
    SendMany,
    Splice,
    /// An `ioctl` about sockets or network interfaces.
    Control,
    Uname,
}

/// How a call's arguments describe its buffers, flags and address.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Layout {
    /// As in `write`.
    Buffer,
    /// As in `writev`.
    Vector,
    /// As in `sendto` and `recvfrom`.
    Addressed,
    /// As in `sendmsg` and `recvmsg`.
    Message,
}
