//! The System V objects of a private machine. The kernel knows them without a key, so no other
//! program finds them, and the program sees ids that are the same in every run. POSIX message
//! queues have unique names instead.

use std::collections::BTreeMap;
use std::ffi::CString;

use nix::errno::Errno;
use nix::libc;

use crate::linux::kernel::copying::{
    Copyable, Numbered, Refusal, Saved, Saver, constant, copy_rules,
};
use crate::linux::kernel::sys::system_v::{ObjectKind, OwnedObject, QueueName};

#[derive(Debug, Default)]
pub(crate) struct Objects {
    /// An object's id is its index here, plus one.
    all: Vec<Object>,
    queues: BTreeMap<Vec<u8>, QueueName>,
}

copy_rules!(Objects { all: nested, queues: empty("it has a message queue") });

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

impl Copyable for Object {
    fn save(&self, saver: &mut Saver) -> Result<Saved<Self>, Refusal> {
        let Object { kind, key, size, kernel_id: old_id, ref owned } = *self;
        let Some(owned) = owned else {
            return Ok(constant(move || Object { kind, key, size, kernel_id: -1, owned: None }));
        };
        let refusal = || Refusal::new("it has System V semaphores or a message queue");
        let segment = owned.segment().ok_or_else(refusal)?;
        saver.bytes += segment.content.len();
        Ok(Box::new(move |restorer| {
            let (owned, kernel_id) = segment.create()?;
            restorer.numbers.insert((Numbered::Segment, old_id as u64), kernel_id as u64);
            Ok(Object { kind, key, size, kernel_id, owned: Some(owned) })
        }))
    }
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
        match self.all.iter().position(is_match) {
            None if flags & libc::IPC_CREAT != 0 => Ok(None),
            None => Err(Errno::ENOENT),
            Some(_) if flags & EXCLUSIVE == EXCLUSIVE => Err(Errno::EEXIST),
            Some(index) if kind != ObjectKind::Queue && size > self.all[index].size => {
                Err(Errno::EINVAL)
            }
            Some(index) => Ok(Some(index as i64 + 1)),
        }
    }

    /// Takes ownership of a new object, and returns its id.
    pub(crate) fn add(
        &mut self,
        kind: ObjectKind,
        key: i32,
        size: u64,
        kernel_id: i32,
        creator: Option<u32>,
    ) -> i64 {
        let owned = Some(OwnedObject::new(kind, kernel_id, size, creator));
        self.all.push(Object { kind, key, size, kernel_id, owned });
        self.all.len() as i64
    }

    /// Whether the program has a segment with this id in the kernel, and has not removed it.
    pub(crate) fn has_segment(&self, kernel_id: u64) -> bool {
        let mut segments = self.all.iter().filter(|it| it.kind == ObjectKind::Memory);
        segments.any(|it| it.owned.is_some() && it.kernel_id as u64 == kernel_id)
    }

    /// The kernel's name for a POSIX message queue.
    pub(crate) fn queue(&mut self, name: Vec<u8>) -> &CString {
        &self.queues.entry(name).or_insert_with(QueueName::unique).0
    }

    pub(crate) fn get_mut(&mut self, kind: ObjectKind, id: i32) -> Option<&mut Object> {
        let index = usize::try_from(id).ok()?.checked_sub(1)?;
        self.all.get_mut(index).filter(|object| object.kind == kind)
    }
}
