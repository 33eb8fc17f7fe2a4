//! Translates the paths that calls take and return, and substitutes the files in `/proc`.

use std::fs;
use std::mem::offset_of;
use std::os::unix::ffi::OsStrExt;
use std::path::PathBuf;
use std::time::Duration;

use nix::libc;

use super::replace_arguments;
use crate::linux::calls::machine::constant_content;
use crate::linux::kernel::arch::Registers;
use crate::linux::kernel::call::MachineCall;
use crate::linux::kernel::memory::{read_path, write_words};
use crate::linux::kernel::sys::{Fault, Tid};
use crate::linux::kernel::{CallError, Id, sys};
use crate::linux::models::machine::paths::as_path;
use crate::linux::models::machine::statistics;
use crate::linux::models::rng::{Rng, Stream};
use crate::linux::supervisor::thread::ChangedCall;
use crate::linux::supervisor::tree::Tree;

const CONTROL_GROUPS: &[u8] = b"/sys/fs/cgroup/";
/// The offset of the four times in `struct statx`.
const STATX_TIMES: u64 = 64;
/// The offset of the path in `struct sockaddr_un`.
const SOCKET_PATH: usize = offset_of!(libc::sockaddr_un, sun_path);

impl Tree {
    pub(super) fn translate_paths(
        &mut self,
        id: Id,
        registers: &mut Registers,
        arguments: &[usize],
        changed: &mut ChangedCall,
    ) -> Result<(), Fault> {
        let tid = self.thread(id).tid;
        let translate = |&argument: &usize| {
            let real = self.real_path(&path_in(tid, registers, argument))?;
            Some((argument, terminated(&real)))
        };
        let values: Vec<_> = arguments.iter().filter_map(translate).collect();
        replace_arguments(tid, registers, &values, changed)
    }

    pub(super) fn translate_open(
        &mut self,
        id: Id,
        registers: &mut Registers,
        argument: usize,
        changed: &mut ChangedCall,
    ) -> Result<(), CallError> {
        let tid = self.thread(id).tid;
        let path = path_in(tid, registers, argument);
        if path.starts_with(CONTROL_GROUPS) {
            return Err(CallError::Errno(libc::ENOENT));
        }
        let machine = self.private_machine();
        machine.may_have_own_descriptors |= machine.paths.may_be_own(&path);
        let real = match self.substitute_content(id, &path) {
            Some(content) => {
                let file = self.private_machine().substitute(&content);
                let file = file.map_err(|_| CallError::Errno(libc::EIO))?;
                Some(changed.substitute.insert(file).as_os_str().as_bytes().to_vec())
            }
            None => self.real_path(&path),
        };
        let value = real.map(|real| (argument, terminated(&real)));
        Ok(replace_arguments(tid, registers, value.as_slice(), changed)?)
    }

    pub(super) fn translate_stat(
        &mut self,
        id: Id,
        registers: &mut Registers,
        argument: Option<usize>,
        changed: &mut ChangedCall,
    ) -> Result<(), Fault> {
        let tid = self.thread(id).tid;
        let path = argument.map(|argument| path_in(tid, registers, argument)).unwrap_or_default();
        let real = self.real_path(&path);
        let descriptor =
            if argument == Some(0) { libc::AT_FDCWD } else { registers.argument(0) as i32 };
        let now = Duration::from_nanos(self.unix_time_ns());
        changed.file_time = absolute(tid, descriptor, real.as_ref().unwrap_or(&path))
            .and_then(|path| self.private_machine().paths.file_time(&path, now));
        let value = argument.zip(real.as_deref().map(terminated));
        replace_arguments(tid, registers, value.as_slice(), changed)
    }

    pub(super) fn translate_socket_path(
        &mut self,
        id: Id,
        registers: &mut Registers,
        changed: &mut ChangedCall,
    ) -> Result<(), Fault> {
        let tid = self.thread(id).tid;
        let length = (registers.argument(2) as u32 as usize).min(size_of::<libc::sockaddr_un>());
        let mut address = vec![0; length];
        let family = (libc::AF_UNIX as libc::sa_family_t).to_ne_bytes();
        if sys::read_memory(tid, registers.argument(1), &mut address).is_err()
            || !address.starts_with(&family)
        {
            return Ok(());
        }
        let path = address[SOCKET_PATH..].split(|&byte| byte == 0).next().unwrap_or_default();
        let Some(real) = self.real_path(path) else { return Ok(()) };
        let address = [&family[..], &terminated(&real)].concat();
        let length = address.len() as u64;
        replace_arguments(tid, registers, &[(1, address)], changed)?;
        registers.set_argument(2, length);
        Ok(())
    }

    /// Returns the result for `/proc/self`, and translates any other path.
    pub(super) fn readlink(
        &mut self,
        id: Id,
        registers: &mut Registers,
        argument: usize,
        changed: &mut ChangedCall,
    ) -> Result<Option<i64>, CallError> {
        let thread = self.thread(id);
        if path_in(thread.tid, registers, argument) != b"/proc/self" {
            self.translate_paths(id, registers, &[argument], changed)?;
            return Ok(None);
        }
        let mut target = thread.process.to_string().into_bytes();
        target.truncate(registers.argument(argument + 2) as usize);
        sys::write_memory(thread.tid, registers.argument(argument + 1), &target)?;
        Ok(Some(target.len() as i64))
    }

    /// Translates the result of `getcwd` or `readlink`. The argument after the buffer is its size.
    pub(super) fn translate_returned_path(
        &mut self,
        tid: Tid,
        registers: &mut Registers,
        buffer: usize,
    ) -> Result<(), Fault> {
        let mut real = vec![0; registers.result() as usize];
        sys::read_memory(tid, registers.argument(buffer), &mut real)?;
        let size = registers.argument(buffer + 1) as usize;
        let (path, end) = real.split_at(real.len() - usize::from(real.ends_with(&[0])));
        let visible = self.private_machine().paths.visible(path);
        // A path that fills the buffer may be truncated, and the caller then tries a larger one.
        let fits = |visible: &Vec<u8>| path.len().max(visible.len()) < size;
        if let Some(mut visible) = visible.filter(fits) {
            visible.extend(end);
            registers.set_result(visible.len() as i64);
            visible.resize(visible.len().max(real.len()), 0);
            sys::write_memory(tid, registers.argument(buffer), &visible)?;
        }
        Ok(())
    }

    /// The real path for one that the program uses, if they differ.
    fn real_path(&self, path: &[u8]) -> Option<Vec<u8>> {
        let Some(rest) = path.strip_prefix(b"/proc/") else {
            return self.machine.as_ref()?.paths.real(path);
        };
        let translate = |part: &[u8]| {
            let thread = self.threads.get(&str::from_utf8(part).ok()?.parse().ok()?)?;
            Some(thread.tid.to_string().into_bytes())
        };
        let parts = rest.split(|&byte| byte == b'/');
        let parts: Vec<_> = parts.map(|part| translate(part).unwrap_or(part.to_vec())).collect();
        Some([b"/proc/", &parts.join(&b'/')[..]].concat()).filter(|real| real != path)
    }

    /// The content of a file that describes the machine. This includes the replacements that every
    /// program gets, because a process of another user can't open the supervisor's descriptors.
    fn substitute_content(&mut self, id: Id, path: &[u8]) -> Option<Vec<u8>> {
        constant_content(&self.program, path)
            .or_else(|| Some(self.proc_file(id, path)?.into_bytes()))
    }

    fn proc_file(&mut self, id: Id, path: &[u8]) -> Option<String> {
        let name = str::from_utf8(path.strip_prefix(b"/proc/")?).ok()?;
        let mut bytes = [0; 16];
        match name {
            "sys/kernel/random/uuid" => self.rng.fill(&mut bytes),
            "sys/kernel/random/boot_id" => {
                Rng::new(self.program.seed, Stream::Ids).fill(&mut bytes);
            }
            _ => {
                let uptime_s = self.monotonic_ns() / 1_000_000_000;
                return statistics::of_machine(name, uptime_s)
                    .or_else(|| self.process_statistics(id, name));
            }
        }
        Some(statistics::uuid(bytes))
    }

    /// `path` is relative to `/proc`.
    fn process_statistics(&self, id: Id, path: &str) -> Option<String> {
        let (directory, name) = path.split_once('/')?;
        if name.starts_with("net/") {
            return statistics::of_machine(name, 0);
        }
        let (directory, name) = match name.strip_prefix("task/") {
            Some(rest) => rest.split_once('/')?,
            None => (directory, name),
        };
        let subject = match directory {
            "self" => self.thread(id).process,
            "thread-self" => id,
            // A listing of the directory has the kernel's ids.
            number => self.id_of(number.parse().ok()?) as Id,
        };
        let tid = self.threads.get(&subject)?.tid;
        let real = || fs::read_to_string(format!("/proc/{tid}/{name}")).ok();
        statistics::of_process(name, real, |tid| self.id_of(tid) as Id)
    }
}

/// Overwrites all times in the result of `stat` or `statx` with the file's virtual time.
pub(super) fn write_times(tid: Tid, changed: &ChangedCall) -> Result<(), Fault> {
    let Some(time) = changed.file_time else { return Ok(()) };
    let (address, count) = match changed.call {
        MachineCall::Stat { buffer, .. } => {
            (changed.original.argument(buffer) + offset_of!(libc::stat, st_atime) as u64, 3)
        }
        _ => (changed.original.argument(4) + STATX_TIMES, 4),
    };
    let words = [time.as_secs(), u64::from(time.subsec_nanos())];
    (0..count).try_for_each(|index| write_words(tid, address + 16 * index, words))
}

/// The path in an argument. It is empty if the address is bad, which the kernel then reports.
fn path_in(tid: Tid, registers: &Registers, argument: usize) -> Vec<u8> {
    read_path(tid, registers.argument(argument)).unwrap_or_default()
}

fn terminated(path: &[u8]) -> Vec<u8> {
    [path, &[0]].concat()
}

/// Resolves a path against a thread's descriptor or its current directory.
fn absolute(tid: Tid, descriptor: i32, path: &[u8]) -> Option<PathBuf> {
    if path.starts_with(b"/") {
        return Some(as_path(path).to_owned());
    }
    let base = match descriptor {
        libc::AT_FDCWD => fs::read_link(format!("/proc/{tid}/cwd")).ok()?,
        _ => fs::read_link(format!("/proc/{tid}/fd/{descriptor}")).ok()?,
    };
    Some(if path.is_empty() { base } else { base.join(as_path(path)) })
}
