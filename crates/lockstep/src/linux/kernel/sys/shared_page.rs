//! A page of memory that this process shares with the programs that it supervises.

use std::io;
use std::ops::Deref;
use std::ptr::{self, NonNull};
use std::sync::atomic::AtomicU64;

use nix::libc;

/// The number of 64-bit words in the page.
pub(crate) const PAGE_WORDS: usize = 512;

/// A page of System V shared memory, mapped here. A program maps it by one call of `shmat`, which
/// needs no descriptor.
#[derive(Debug)]
pub(crate) struct SharedPage {
    id: i32,
    words: NonNull<[AtomicU64; PAGE_WORDS]>,
}

impl SharedPage {
    pub(crate) fn new() -> io::Result<SharedPage> {
        // SAFETY: the calls take numbers, and null pointers where they permit one. `shmat` returns
        // a whole page of this process, aligned and zeroed, and nothing but `drop` unmaps it.
        unsafe {
            let id = libc::shmget(libc::IPC_PRIVATE, size_of::<[AtomicU64; PAGE_WORDS]>(), 0o600);
            if id < 0 {
                return Err(io::Error::last_os_error());
            }
            let address = libc::shmat(id, ptr::null(), 0);
            let error = io::Error::last_os_error();
            // Others can still map it. It is freed once no process has it mapped, however they end.
            libc::shmctl(id, libc::IPC_RMID, ptr::null_mut());
            if address.addr() == usize::MAX {
                return Err(error);
            }
            Ok(SharedPage { id, words: NonNull::new_unchecked(address.cast()) })
        }
    }

    /// The id to pass to `shmat`.
    pub(crate) fn id(&self) -> i32 {
        self.id
    }
}

impl Deref for SharedPage {
    type Target = [AtomicU64; PAGE_WORDS];

    fn deref(&self) -> &Self::Target {
        // SAFETY: the page stays mapped for as long as this value lives, and every access to an
        // atomic word is sound, even if another process writes it.
        unsafe { self.words.as_ref() }
    }
}

impl Drop for SharedPage {
    fn drop(&mut self) {
        // SAFETY: the page was mapped at this address by `new`, and no reference into it outlives
        // this value.
        unsafe {
            libc::shmdt(self.words.as_ptr().cast());
        }
    }
}

#[cfg(test)]
mod tests {
    use std::sync::atomic::Ordering;

    use super::*;

    #[test]
    fn a_page_can_be_written_and_read() {
        let page = SharedPage::new().expect("the system has shared memory");
        page[PAGE_WORDS - 1].store(7, Ordering::Relaxed);
        assert_eq!(
            (page[0].load(Ordering::Relaxed), page[PAGE_WORDS - 1].load(Ordering::Relaxed)),
            (0, 7)
        );
    }
}
