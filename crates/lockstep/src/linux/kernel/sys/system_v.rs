//! Ownership of the kernel's System V objects, which outlive their creator unless they are removed.

use std::ptr;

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
    /// Where a segment is attached to this process. It is already marked for removal, so the kernel
    /// frees it even if this process is killed.
    address: Option<*mut libc::c_void>,
}

impl OwnedObject {
    pub(crate) fn new(kind: ObjectKind, id: i32) -> OwnedObject {
        let mut object = OwnedObject { kind, id, address: None };
        if kind == ObjectKind::Memory {
            // SAFETY: the kernel chooses an unused address, and nothing reads the memory there.
            let address = unsafe { libc::shmat(id, ptr::null(), libc::SHM_RDONLY) };
            if address.addr() != usize::MAX {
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

    fn remove(&self) {
        // SAFETY: `IPC_RMID` takes only numbers.
        unsafe {
            match self.kind {
                ObjectKind::Memory => libc::shmctl(self.id, libc::IPC_RMID, ptr::null_mut()),
                ObjectKind::Semaphores => libc::semctl(self.id, 0, libc::IPC_RMID),
                ObjectKind::Queue => libc::msgctl(self.id, libc::IPC_RMID, ptr::null_mut()),
            };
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
