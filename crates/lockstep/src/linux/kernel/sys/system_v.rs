//! Ownership of the kernel's System V objects and POSIX message queues, which outlive their creator
//! unless they are removed.

use std::ffi::CString;
use std::ptr;
use std::sync::atomic::{AtomicU64, Ordering};

use nix::errno::Errno;
use nix::libc;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum ObjectKind {
    Memory,
    Semaphores,
    Queue,
}

/// Keeps an object in existence, and removes it when dropped.
#[derive(Debug)]
pub(crate) struct OwnedObject {
    kind: ObjectKind,
    id: i32,
    /// The user who created it.
    creator: Option<u32>,
    /// Where a segment is attached to this process. It is already marked for removal, so the kernel
    /// frees it even if this process is killed.
    address: Option<*mut libc::c_void>,
}

impl OwnedObject {
    /// `size` matters only for a segment.
    pub(crate) fn new(kind: ObjectKind, id: i32, size: u64, creator: Option<u32>) -> OwnedObject {
        let mut object = OwnedObject { kind, id, creator, address: None };
        if kind == ObjectKind::Memory {
            // SAFETY: the kernel chooses an unused address, and nothing reads the memory there.
            let address = unsafe { libc::shmat(id, ptr::null(), libc::SHM_RDONLY) };
            if address.addr() != usize::MAX {
                // Otherwise the program would count one more attachment while another run forks.
                // SAFETY: the range is the segment's, and no child uses it.
                unsafe { libc::madvise(address, size as usize, libc::MADV_DONTFORK) };
                object.address = Some(address);
                object.remove();
            }
        }
        object
    }

    /// Whether the kernel counts this process among those that have attached the segment.
    pub(crate) fn is_attached(&self) -> bool {
        self.address.is_some()
    }

    /// The permissions and the content of a segment. `None` for any other object.
    pub(crate) fn segment(&self) -> Option<Segment> {
        let address = self.address?;
        // SAFETY: the kernel fills the status. The segment has that size and stays attached, and
        // no thread of its program runs.
        unsafe {
            let mut status = std::mem::zeroed::<libc::shmid_ds>();
            Errno::result(libc::shmctl(self.id, libc::IPC_STAT, &raw mut status)).ok()?;
            let content = std::slice::from_raw_parts(address.cast(), status.shm_segsz).to_vec();
            Some(Segment { status, content })
        }
    }

    /// Without `CAP_SYS_ADMIN`, as in a container, even root may remove only its own objects. A
    /// child then becomes the creator; a thread would make this whole process untraceable.
    fn remove(&self) {
        let (Err(Errno::EPERM), Some(user)) = (self.try_remove(), self.creator) else { return };
        let (flags, user) = (libc::c_long::from(libc::CLONE_FILES), libc::c_long::from(user));
        // SAFETY: the child has its own copy of the memory, and only makes system calls. It shares
        // the table of descriptors, so it keeps no file open, and it sends no signal when it ends.
        unsafe {
            let child = libc::syscall(libc::SYS_clone, flags, 0_usize, 0_usize, 0_usize, 0_usize);
            if child == 0 {
                libc::syscall(libc::SYS_setuid, user);
                libc::_exit(self.try_remove().is_err().into());
            }
            let wait = || Errno::result(libc::waitpid(child as i32, ptr::null_mut(), libc::__WALL));
            while child > 0 && wait() == Err(Errno::EINTR) {}
        }
    }

    fn try_remove(&self) -> nix::Result<i32> {
        // SAFETY: `IPC_RMID` takes only numbers.
        Errno::result(unsafe {
            match self.kind {
                ObjectKind::Memory => libc::shmctl(self.id, libc::IPC_RMID, ptr::null_mut()),
                ObjectKind::Semaphores => libc::semctl(self.id, 0, libc::IPC_RMID),
                ObjectKind::Queue => libc::msgctl(self.id, libc::IPC_RMID, ptr::null_mut()),
            }
        })
    }
}

/// A segment of shared memory at one moment.
pub(crate) struct Segment {
    status: libc::shmid_ds,
    pub(crate) content: Vec<u8>,
}

impl Segment {
    /// Creates an equal segment, and returns it with its id.
    pub(crate) fn create(&self) -> nix::Result<(OwnedObject, i32)> {
        let (size, mut status) = (self.content.len(), self.status);
        // SAFETY: the new segment has the size of the content, and is attached during the copy.
        unsafe {
            let id = Errno::result(libc::shmget(libc::IPC_PRIVATE, size, 0o600))?;
            let object = OwnedObject::new(ObjectKind::Memory, id, size as u64, None);
            let address = libc::shmat(id, ptr::null(), 0);
            Errno::result(address.addr() as isize)?;
            ptr::copy_nonoverlapping(self.content.as_ptr(), address.cast(), size);
            libc::shmdt(address);
            Errno::result(libc::shmctl(id, libc::IPC_SET, &raw mut status))?;
            Ok((object, id))
        }
    }
}

impl Drop for OwnedObject {
    fn drop(&mut self) {
        match self.address {
            // SAFETY: `new` attached the segment at this address, and nothing refers to its memory.
            Some(address) => unsafe {
                libc::shmdt(address);
            },
            None => self.remove(),
        }
    }
}

/// The name of a POSIX message queue, which is removed when this is dropped.
#[derive(Debug)]
pub(crate) struct QueueName(pub(crate) CString);

impl QueueName {
    pub(crate) fn unique() -> QueueName {
        static COUNT: AtomicU64 = AtomicU64::new(0);
        let number = COUNT.fetch_add(1, Ordering::Relaxed);
        let name = format!("glomers-{:08x}-{number:016x}", std::process::id());
        QueueName(CString::new(name).expect("the name has no zero byte"))
    }
}

impl Drop for QueueName {
    fn drop(&mut self) {
        // SAFETY: the name is a valid C string.
        unsafe { libc::syscall(libc::SYS_mq_unlink, self.0.as_ptr()) };
    }
}

#[cfg(test)]
mod tests {
    use std::os::unix::process::CommandExt;
    use std::process::Command;

    use super::*;

    #[test]
    fn a_child_of_the_supervisor_inherits_no_segment() {
        const SIZE: usize = 100_000;
        // SAFETY: the call takes only numbers.
        let id = unsafe { libc::shmget(libc::IPC_PRIVATE, SIZE, 0o600) };
        let segment = OwnedObject::new(ObjectKind::Memory, id, SIZE as u64, None);
        let address = segment.address.expect("it is attached").addr();
        // SAFETY: nothing refers to the segment's memory.
        let has_segment = move || unsafe { libc::shmdt(ptr::without_provenance(address)) } == 0;
        let check = move || if has_segment() { Err(Errno::EEXIST.into()) } else { Ok(()) };
        // SAFETY: `check` only makes a system call.
        let status = unsafe { Command::new("true").pre_exec(check).status() };
        assert!(status.expect("the child has no segment").success());
    }
}
