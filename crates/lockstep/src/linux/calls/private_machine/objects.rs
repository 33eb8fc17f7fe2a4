//! Translates the keys and ids of System V objects.

use std::mem::offset_of;

use nix::libc;

use crate::linux::kernel::CallError;
use crate::linux::kernel::arch::Registers;
use crate::linux::kernel::memory::{read_u64, write_words};
use crate::linux::kernel::sys::system_v::{ObjectKind, OwnedObject};
use crate::linux::kernel::sys::{Fault, Tid};
use crate::linux::supervisor::tree::Tree;

impl Tree {
    /// Returns the id of an existing object, or lets the kernel create one without a key.
    pub(super) fn get_object(
        &mut self,
        registers: &mut Registers,
        kind: ObjectKind,
        flags: usize,
    ) -> Result<Option<i64>, CallError> {
        let (key, flags) = (registers.argument(0) as i32, registers.argument(flags) as i32);
        let found = self.private_machine().objects.find(kind, key, size(registers, kind), flags)?;
        if found.is_none() {
            registers.set_argument(0, libc::IPC_PRIVATE as u64);
        }
        Ok(found)
    }

    pub(super) fn created_object(&mut self, registers: &mut Registers, kind: ObjectKind) {
        let (key, kernel_id) = (registers.argument(0) as i32, registers.result() as i32);
        let id = self.private_machine().objects.add(kind, key, size(registers, kind), kernel_id);
        registers.set_result(id);
    }

    pub(super) fn use_object(
        &mut self,
        registers: &mut Registers,
        kind: ObjectKind,
    ) -> Result<(), CallError> {
        let object = self.private_machine().objects.get_mut(kind, registers.argument(0) as i32);
        registers.set_argument(0, object.ok_or(CallError::Errno(libc::EINVAL))?.kernel_id as u64);
        Ok(())
    }

    /// `shmctl`, `semctl` or `msgctl` has succeeded.
    pub(super) fn controlled_object(
        &mut self,
        tid: Tid,
        registers: &Registers,
        kind: ObjectKind,
        command: usize,
    ) -> Result<(), Fault> {
        let objects = &mut self.private_machine().objects;
        let Some(object) = objects.get_mut(kind, registers.argument(0) as i32) else {
            return Ok(());
        };
        match registers.argument(command) as i32 {
            libc::IPC_RMID => object.owned = None,
            // PostgreSQL refuses to start if another process has attached its old segment.
            libc::IPC_STAT if object.owned.as_ref().is_some_and(OwnedObject::is_attached) => {
                let count = registers.argument(2) + offset_of!(libc::shmid_ds, shm_nattch) as u64;
                write_words(tid, count, [read_u64(tid, count)?.saturating_sub(1)])?;
            }
            _ => {}
        }
        Ok(())
    }
}

/// The size argument of `shmget`, or that of `semget`, which is an `int`.
fn size(registers: &Registers, kind: ObjectKind) -> u64 {
    let size = registers.argument(1);
    if kind == ObjectKind::Memory { size } else { u64::from(size as u32) }
}
