//! Keeps the code that runs during a compilation away from every server: build scripts, macros and
//! Maven's plugins find their addresses in files that Glomers knows nothing about.

use std::env::consts::ARCH;
use std::io;

use nix::libc;
use seccompiler::{BpfProgram, SeccompAction, SeccompFilter};

/// Makes the creation of a socket fail, in this thread and in all processes that it starts.
///
/// This includes Unix sockets, at which PostgreSQL and Docker listen. Pairs of connected sockets
/// remain available.
pub(super) fn deny_sockets() -> io::Result<()> {
    apply_filter().map_err(|error| {
        io::Error::other(format!("can't disconnect the build from the network: {error}"))
    })
}

fn apply_filter() -> seccompiler::Result<()> {
    // An io_uring can create sockets too.
    let calls = [libc::SYS_socket, libc::SYS_io_uring_setup].map(|call| (call, Vec::new()));
    let denied = SeccompAction::Errno(libc::ENETUNREACH.cast_unsigned());
    let filter = SeccompFilter::new(calls.into(), SeccompAction::Allow, denied, ARCH.try_into()?)?;
    seccompiler::apply_filter(&BpfProgram::try_from(filter)?)
}
