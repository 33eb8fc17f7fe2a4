//! Finds the pipes that are smaller than they would be on an idle machine.
//!
//! Once a user's pipes exceed `fs.pipe-user-pages-soft`, new ones are small, and none can grow
//! (`pipe(7)`). A writer then waits earlier, which changes the order of the threads.

use std::collections::BTreeMap;
use std::os::fd::OwnedFd;

use nix::fcntl::{FcntlArg, fcntl};
use nix::sys::stat::fstat;

use crate::linux::kernel::copying::{Numbered, copy_rules};

/// The capacity of a new pipe with pages of 4 KiB, and the default of `fs.pipe-max-size`.
const DEFAULT_BYTES: i32 = 64 << 10;
const MAX_BYTES: i32 = 1 << 20;

/// The capacities that the program has asked for, by inode.
#[derive(Debug, Default)]
pub(crate) struct Pipes {
    requests: BTreeMap<u64, i32>,
}

copy_rules!(Pipes {
    requests: translated(|old, restorer| {
        Ok(old.iter().map(|(&it, &bytes)| (restorer.number(Numbered::Pipe, it), bytes)).collect())
    }),
});

impl Pipes {
    pub(crate) fn observe_request(&mut self, inode: u64, bytes: i32) {
        if bytes <= MAX_BYTES {
            self.requests.insert(inode, bytes);
        }
    }

    pub(crate) fn is_small(&self, pipe: &OwnedFd) -> bool {
        let requested =
            fstat(pipe).ok().and_then(|status| self.requests.get(&status.st_ino).copied());
        fcntl(pipe, FcntlArg::F_GETPIPE_SZ).is_ok_and(|it| it < requested.unwrap_or(DEFAULT_BYTES))
    }
}
