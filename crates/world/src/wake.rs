//! Ending a wait from outside.

use std::io::{self, PipeReader, PipeWriter, Read, Write};
use std::os::fd::{AsFd, BorrowedFd, OwnedFd};
use std::sync::Arc;

use nix::fcntl::{FcntlArg, OFlag, fcntl};

/// Ends a [`World::turn`](crate::World::turn) that waits, from another thread or a signal handler.
/// Cheap to clone.
#[derive(Debug, Clone)]
pub struct WakeHandle {
    writer: Arc<PipeWriter>,
}

impl WakeHandle {
    /// Ends the turn that is waiting now, or else makes the next one return at once. Never blocks.
    pub fn wake(&self) {
        // If the pipe is full, a wake-up is already pending. If it is closed, the world is gone.
        let _ = (&*self.writer).write(&[1]);
    }

    /// A descriptor that also wakes the world when a byte is written to it. It is for signal
    /// handlers, which may do little else; see `signal_hook::low_level::pipe`. Writing to it never
    /// blocks.
    ///
    /// # Errors
    /// If the system has no descriptor left.
    pub fn to_descriptor(&self) -> io::Result<OwnedFd> {
        self.writer.as_fd().try_clone_to_owned()
    }
}

#[derive(Debug)]
pub(crate) struct WakePipe {
    reader: PipeReader,
    writer: Arc<PipeWriter>,
}

impl WakePipe {
    pub(crate) fn new() -> io::Result<Self> {
        let (reader, writer) = io::pipe()?;
        for end in [reader.as_fd(), writer.as_fd()] {
            fcntl(end, FcntlArg::F_SETFL(OFlag::O_NONBLOCK))?;
        }
        Ok(Self { reader, writer: Arc::new(writer) })
    }

    pub(crate) fn handle(&self) -> WakeHandle {
        WakeHandle { writer: Arc::clone(&self.writer) }
    }

    pub(crate) fn readable(&self) -> BorrowedFd<'_> {
        self.reader.as_fd()
    }

    /// Drains the pipe. Returns whether there were any wake-ups.
    pub(crate) fn clear(&mut self) -> bool {
        let mut bytes = [0; 64];
        let mut was_woken = false;
        while let Ok(count @ 1..) = self.reader.read(&mut bytes) {
            was_woken |= count > 0;
        }
        was_woken
    }
}
