//! The System V objects of a private machine. The kernel knows them without a key, so no other
//! program finds them, and the program sees ids that are the same in every run.

use nix::errno::Errno;
use nix::libc;

use crate::linux::kernel::sys::system_v::{ObjectKind, OwnedObject};

/// An object's id is its index here, plus one.
#[derive(Debug, Default)]
pub(crate) struct Objects(Vec<Object>);

#[derive(Debug)]
pub(crate) struct Object {
    kind: ObjectKind,
    key: i32,
    /// The bytes of a segment, or the number of semaphores.
    size: u64,
    pub(crate) kernel_id: i32,
    /// `None` once the program has removed it. A segment lasts until it is no longer attached.
    pub(crate) owned: Option<OwnedObject>,
}

impl Objects {
    /// The id of the object with this key, as `shmget` and its siblings look it up. `None` if the
    /// call creates an object.
    pub(crate) fn find(
        &self,
        kind: ObjectKind,
        key: i32,
        size: u64,
        flags: i32,
    ) -> nix::Result<Option<i64>> {
        const EXCLUSIVE: i32 = libc::IPC_CREAT | libc::IPC_EXCL;
        if key == libc::IPC_PRIVATE {
            return Ok(None);
        }
        let is_match = |it: &Object| it.kind == kind && it.key == key && it.owned.is_some();
        match self.0.iter().position(is_match) {
            None if flags & libc::IPC_CREAT != 0 => Ok(None),
            None => Err(Errno::ENOENT),
            Some(_) if flags & EXCLUSIVE == EXCLUSIVE => Err(Errno::EEXIST),
            Some(index) if kind != ObjectKind::Queue && size > self.0[index].size => {
                Err(Errno::EINVAL)
            }
            Some(index) => Ok(Some(index as i64 + 1)),
        }
    }

    /// Takes ownership of a new object, and returns its id.
    pub(crate) fn add(&mut self, kind: ObjectKind, key: i32, size: u64, kernel_id: i32) -> i64 {
        let owned = Some(OwnedObject::new(kind, kernel_id));
        self.0.push(Object { kind, key, size, kernel_id, owned });
        self.0.len() as i64
    }

    pub(crate) fn get_mut(&mut self, kind: ObjectKind, id: i32) -> Option<&mut Object> {
        let index = usize::try_from(id).ok()?.checked_sub(1)?;
        self.0.get_mut(index).filter(|object| object.kind == kind)
    }
}
