//! Pipes without a name.

use std::collections::BTreeMap;
use std::os::fd::OwnedFd;
use std::os::unix::fs::fchown;

use nix::fcntl::{FcntlArg, OFlag, SpliceFFlags, fcntl, open, tee};
use nix::sys::stat::{FileStat, Mode, fstat};
use nix::unistd::{pipe2, read, write};

use super::{MAX_UNREAD_BYTES, MUCH_UNREAD};
use crate::linux::kernel::copying::{Numbered, Refusal, Restorer, require};
use crate::linux::kernel::sys;
use crate::linux::models::handle::link_to;

#[derive(Default)]
pub(super) struct Pipe {
    capacity: i32,
    /// Only its owner can open it again, as `/dev/stderr`.
    owner: (u32, u32),
    unread: Vec<u8>,
}

/// The end for reading and the one for writing, each with whether an open file has it.
pub(super) struct NewPipe([(OwnedFd, bool); 2]);

impl Pipe {
    pub(super) fn add_end(
        &mut self,
        end: &OwnedFd,
        status: &FileStat,
        flags: OFlag,
    ) -> Result<(), Refusal> {
        require(!flags.contains(OFlag::O_DIRECT), "it has a pipe for packets")?;
        self.capacity = fcntl(end, FcntlArg::F_GETPIPE_SZ)?;
        self.owner = (status.st_uid, status.st_gid);
        let length = sys::unread_bytes(end);
        if length > 0 && flags & OFlag::O_ACCMODE != OFlag::O_WRONLY {
            require(length <= MAX_UNREAD_BYTES, MUCH_UNREAD)?;
            let (output, input) = pipe2(OFlag::O_CLOEXEC)?;
            self.unread = vec![0; length];
            tee(end, &input, length, SpliceFFlags::SPLICE_F_NONBLOCK)?;
            require(read(&output, &mut self.unread)? == length, MUCH_UNREAD)?;
        }
        Ok(())
    }
}

pub(super) fn create(
    saved: &BTreeMap<u64, Pipe>,
    restorer: &mut Restorer,
) -> Result<BTreeMap<u64, NewPipe>, Refusal> {
    let mut pipes = BTreeMap::new();
    for (&inode, Pipe { capacity, owner, unread }) in saved {
        let (output, input) = pipe2(OFlag::O_CLOEXEC | OFlag::O_NONBLOCK)?;
        fcntl(&input, FcntlArg::F_SETPIPE_SZ(*capacity))?;
        fchown(&input, Some(owner.0), Some(owner.1))?;
        require(write(&input, unread)? == unread.len(), MUCH_UNREAD)?;
        restorer.numbers.insert((Numbered::Pipe, inode), fstat(&input)?.st_ino);
        pipes.insert(inode, NewPipe([(output, false), (input, false)]));
    }
    Ok(pipes)
}

impl NewPipe {
    /// A new open file. An end that is never opened closes with this value.
    pub(super) fn open(&mut self, flags: OFlag) -> Result<OwnedFd, Refusal> {
        let mode = flags & OFlag::O_ACCMODE;
        let (end, is_taken) = &mut self.0[usize::from(mode == OFlag::O_WRONLY)];
        if mode == OFlag::O_RDWR || std::mem::replace(is_taken, true) {
            let flags = mode | OFlag::O_CLOEXEC | OFlag::O_NONBLOCK;
            return Ok(open(&link_to(end), flags, Mode::empty())?);
        }
        Ok(end.try_clone()?)
    }
}
