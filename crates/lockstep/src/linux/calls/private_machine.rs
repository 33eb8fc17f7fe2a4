//! Makes calls act on a private machine. This wraps the other handlers: it translates a call's
//! arguments before they see it, and its results after they are done.
//!
//! - `paths`: the calls that take or return a path, and the files in `/proc`;
//! - `objects`: the calls of System V.

mod objects;
mod paths;

use std::fs::{self, File};
use std::mem::offset_of;
use std::os::unix::fs::FileExt;

use nix::libc;

use crate::linux::kernel::arch::Registers;
use crate::linux::kernel::call::MachineCall;
use crate::linux::kernel::memory::{below_stack, read_u64, write_words};
use crate::linux::kernel::sys::{Fault, Tid};
use crate::linux::kernel::{CallError, Id, arch, sys};
use crate::linux::models::machine::PrivateMachine;
use crate::linux::models::machine::statistics::{
    DISK_BYTES, FREE_DISK_BYTES, FREE_MEMORY_KIB, MEMORY_KIB, RESIDENT_KIB,
};
use crate::linux::supervisor::thread::{Action, After, CallResult, ChangedCall, Saved};
use crate::linux::supervisor::tree::Tree;

impl Tree {
    /// Handles a call with `handler`, after translating it if the program has a private machine.
    pub(super) fn on_private_machine(
        &mut self,
        id: Id,
        registers: &mut Registers,
        handler: fn(&mut Tree, Id, &mut Registers) -> CallResult,
    ) -> CallResult {
        if self.machine.is_none() {
            return handler(self, id, registers);
        }
        // One is left over if the thread blocked in the kernel.
        self.thread_mut(id).changed_call = None;
        let Some(call) = arch::machine_call(registers.call_number()) else {
            return handler(self, id, registers);
        };
        if registers.may_modify_files(call) {
            let machine = self.private_machine();
            machine.modifications += 1;
            machine.may_have_own_descriptors = true;
        }
        let (tid, original) = (self.thread(id).tid, Saved::of(registers));
        let mut changed =
            ChangedCall { call, original, overwritten: None, substitute: None, file_time: None };
        if let Some(result) = self.translate_call(id, registers, &mut changed)? {
            return Ok(Action::Return(result));
        }
        if Saved::of(registers) != original {
            registers.store(tid)?;
        } else if !has_result_to_change(&changed) {
            return handler(self, id, registers);
        }
        let after = match handler(self, id, registers) {
            Ok(Action::Execute) => After::Restore { original },
            Ok(Action::ExecuteThen(after)) => after,
            // An exec that fails keeps its translated path, which no caller looks at again.
            Ok(Action::Exec) => return Ok(Action::Exec),
            unexecuted => {
                undo(tid, registers, &changed);
                registers.store(tid)?;
                return unexecuted;
            }
        };
        self.thread_mut(id).changed_call = Some(Box::new(changed));
        Ok(Action::ExecuteThen(after))
    }

    /// Changes the arguments in `registers`, or returns the call's result.
    fn translate_call(
        &mut self,
        id: Id,
        registers: &mut Registers,
        changed: &mut ChangedCall,
    ) -> Result<Option<i64>, CallError> {
        match changed.call {
            MachineCall::Paths(paths) | MachineCall::Statfs { paths } => {
                self.translate_paths(id, registers, paths, changed)?;
            }
            MachineCall::Readlink { path } => return self.readlink(id, registers, path, changed),
            MachineCall::Open { path } => self.translate_open(id, registers, path, changed)?,
            MachineCall::Stat { path, .. } => self.translate_stat(id, registers, path, changed)?,
            MachineCall::Statx => self.translate_stat(id, registers, Some(1), changed)?,
            MachineCall::SocketAddress => self.translate_socket_path(id, registers, changed)?,
            MachineCall::Sysinfo => return self.sysinfo(id, registers.argument(0)).map(Some),
            MachineCall::GetObject { kind, flags } => {
                return self.get_object(registers, kind, flags);
            }
            MachineCall::UseObject { kind, .. } => self.use_object(registers, kind)?,
            MachineCall::Getcwd | MachineCall::Getrusage | MachineCall::Wait4 => {}
        }
        Ok(None)
    }

    /// Restores the arguments of a translated call that has returned, and translates its result.
    pub(crate) fn finish_machine_call(&mut self, id: Id, registers: &mut Registers) {
        let Some(changed) = self.thread_mut(id).changed_call.take() else { return };
        let tid = self.thread(id).tid;
        undo(tid, registers, &changed);
        if registers.result() < 0 {
            return;
        }
        // The kernel has just written to the same addresses.
        let _fault = match changed.call {
            MachineCall::Getcwd => self.translate_returned_path(tid, registers, 0),
            MachineCall::Readlink { path } => {
                self.translate_returned_path(tid, registers, path + 1)
            }
            MachineCall::Stat { .. } | MachineCall::Statx => paths::write_times(tid, &changed),
            MachineCall::Statfs { .. } => write_disk_size(tid, registers.argument(1)),
            MachineCall::Getrusage => {
                let address = registers.argument(1) + offset_of!(libc::rusage, ru_maxrss) as u64;
                write_words(tid, address, [RESIDENT_KIB, 0, 0, 0])
            }
            MachineCall::Wait4 if registers.result() > 0 => {
                write_words(tid, registers.argument(3), [0; 18])
            }
            MachineCall::GetObject { kind, .. } => {
                self.created_object(registers, kind);
                Ok(())
            }
            MachineCall::UseObject { kind, command: Some(command) } => {
                self.controlled_object(tid, registers, kind, command)
            }
            _ => Ok(()),
        };
    }

    fn sysinfo(&self, id: Id, address: u64) -> Result<i64, CallError> {
        let uptime_s = self.monotonic_ns() / 1_000_000_000;
        let [total, free] = [MEMORY_KIB << 10, FREE_MEMORY_KIB << 10];
        // After the uptime: three load averages, six sizes, the number of processes, two more
        // sizes, and the unit of the sizes.
        let words = [uptime_s, 0, 0, 0, total, free, 0, 0, 0, 0, 1, 0, 0, 1];
        write_words(self.thread(id).tid, address, words)?;
        Ok(0)
    }

    fn private_machine(&mut self) -> &mut PrivateMachine {
        self.machine.as_mut().expect("calls are translated only for a private machine")
    }
}

fn has_result_to_change(changed: &ChangedCall) -> bool {
    match changed.call {
        MachineCall::Paths(_) | MachineCall::Open { .. } | MachineCall::SocketAddress => false,
        MachineCall::Stat { .. } | MachineCall::Statx => changed.file_time.is_some(),
        MachineCall::Wait4 => changed.original.argument(3) != 0,
        _ => true,
    }
}

/// Points arguments to new values below the thread's stack. The stack of a goroutine may end there,
/// so the memory's old content is saved.
fn replace_arguments(
    tid: Tid,
    registers: &mut Registers,
    values: &[(usize, Vec<u8>)],
    changed: &mut ChangedCall,
) -> Result<(), Fault> {
    if values.is_empty() {
        return Ok(());
    }
    let bytes: Vec<u8> = values.iter().flat_map(|(_, value)| value).copied().collect();
    let mut address = below_stack(registers, bytes.len());
    let mut overwritten = vec![0; bytes.len()];
    if sys::read_memory(tid, address, &mut overwritten).is_err() {
        // Only this way of reading makes the stack grow.
        File::open(format!("/proc/{tid}/mem"))
            .and_then(|memory| memory.read_exact_at(&mut overwritten, address))
            .map_err(|_| Fault)?;
    }
    sys::write_memory(tid, address, &bytes)?;
    changed.overwritten = Some((address, overwritten));
    for (argument, value) in values {
        registers.set_argument(*argument, address);
        address += value.len() as u64;
    }
    Ok(())
}

/// Restores what the translation of a call changed.
fn undo(tid: Tid, registers: &mut Registers, changed: &ChangedCall) {
    changed.original.restore(registers);
    if let Some((address, bytes)) = &changed.overwritten {
        // It fails only if the process is gone.
        let _fault = sys::write_memory(tid, *address, bytes);
    }
    if let Some(path) = &changed.substitute {
        // The machine's directory is removed in the end anyway.
        let _result = fs::remove_file(path);
    }
}

/// Overwrites the sizes in a `struct statfs`, unless it describes a file system without any.
fn write_disk_size(tid: Tid, address: u64) -> Result<(), Fault> {
    let block_bytes = read_u64(tid, address + offset_of!(libc::statfs, f_bsize) as u64)?;
    let blocks = address + offset_of!(libc::statfs, f_blocks) as u64;
    if block_bytes == 0 || read_u64(tid, blocks)? == 0 {
        return Ok(());
    }
    let [total, free] = [DISK_BYTES, FREE_DISK_BYTES].map(|bytes| bytes / block_bytes);
    // All, free and available blocks, then all and free inodes.
    write_words(tid, blocks, [total, free, free, total, free])
}
