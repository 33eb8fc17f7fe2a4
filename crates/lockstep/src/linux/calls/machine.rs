//! A program's queries about the machine: the number of CPUs, its CPU quota, its current CPU, and
//! what else runs there.

use nix::libc;

use crate::linux::kernel::arch::Registers;
use crate::linux::kernel::memory::{read_path, write_below_stack, write_i32};
use crate::linux::kernel::{CallError, Id, sys};
use crate::linux::models::cpu_files;
use crate::linux::net::host_files;
use crate::linux::supervisor::thread::{Action, After, CallResult, Saved};
use crate::linux::supervisor::tree::Tree;
use crate::program::Program;

/// The directory of the control groups, and the files in it that contain CPU limits.
const CONTROL_GROUPS: &[u8] = b"/sys/fs/cgroup/";
const CPU_LIMITS: [&[u8]; 5] =
    [b"cpu.max", b"cpu.weight", b"cpu.cfs_quota_us", b"cpu.cfs_period_us", b"cpu.shares"];
/// The prefix of the directory in which Java programs publish statistics for tools such as `jstat`.
const JAVA_PERF_DATA: &[u8] = b"/tmp/hsperfdata_";

impl Tree {
    /// Always answers CPU 0 and memory node 0. .NET calls this in a loop, to measure how long it
    /// takes.
    pub(crate) fn getcpu(&mut self, id: Id, registers: &Registers) -> CallResult {
        if let Some(pause) = self.pause_if_spinning(id, registers) {
            return Ok(pause);
        }
        let tid = self.thread(id).tid;
        for address in [registers.argument(0), registers.argument(1)] {
            if address != 0 {
                write_i32(tid, address, 0)?;
            }
        }
        Ok(Action::Return(0))
    }

    /// Reports that the thread may run on all of the program's configured CPUs.
    pub(crate) fn get_affinity(&mut self, id: Id, registers: &Registers) -> CallResult {
        self.detect_go(id);
        let [size, address] = [registers.argument(1), registers.argument(2)];
        let count = self.program.cpu_count;
        let needed = count.div_ceil(64) * 8;
        if (size as usize) < needed || size % 8 != 0 {
            return Err(CallError::Errno(libc::EINVAL));
        }
        let mut mask = vec![0_u8; needed];
        for cpu in 0..count {
            mask[cpu / 8] |= 1 << (cpu % 8);
        }
        sys::write_memory(self.thread(id).tid, address, &mask)?;
        Ok(Action::Return(needed as i64))
    }

    /// Handles the trapped calls of `open`. Hides a container's CPU limit, which is irrelevant
    /// under virtual time, because the runtimes of Go, Java, Rust and others would size their
    /// thread pools by it. Hides the files of other Java programs, which a Java program would scan
    /// at startup. Replaces files about the machine's CPUs with ones that show the configured
    /// number.
    pub(crate) fn open(
        &mut self,
        id: Id,
        registers: &mut Registers,
        argument: usize,
    ) -> CallResult {
        if registers.argument(argument + 1) & libc::O_DSYNC as u64 != 0 {
            return Ok(self.open_written_through());
        }
        let tid = self.thread(id).tid;
        // Let the kernel reject a bad address.
        let path = read_path(tid, registers.argument(argument)).unwrap_or_default();
        if is_cpu_limit(&path) || path.starts_with(JAVA_PERF_DATA) {
            return Err(CallError::Errno(libc::ENOENT));
        }
        let content = || constant_content(&self.program, &path);
        let Some(path) = self.memory_files.replacement_for(&path, content) else {
            return Ok(Action::Execute);
        };
        let address = write_below_stack(tid, registers, path.as_bytes())?;
        let original = Saved::of(registers);
        registers.set_argument(argument, address);
        registers.store(tid)?;
        Ok(Action::ExecuteThen(After::Restore { original }))
    }
}

/// The content that replaces a file about the CPUs or the hosts, if it has a replacement.
pub(super) fn constant_content(program: &Program, path: &[u8]) -> Option<Vec<u8>> {
    let about_hosts = program.network.as_ref().and_then(|it| host_files::content(it, path));
    about_hosts.or_else(|| cpu_files::content(path, program.cpu_count).map(String::into_bytes))
}

fn is_cpu_limit(path: &[u8]) -> bool {
    let name = path.rsplit(|&byte| byte == b'/').next().unwrap_or_default();
    path.starts_with(CONTROL_GROUPS) && CPU_LIMITS.contains(&name)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn cpu_limit_files_are_recognized_by_directory_and_name() {
        for limit in
            ["/sys/fs/cgroup/cpu.max", "/sys/fs/cgroup/cpu,cpuacct/docker/1/cpu.cfs_quota_us"]
        {
            assert!(is_cpu_limit(limit.as_bytes()), "{limit}");
        }
        for other in
            ["/sys/fs/cgroup/memory.max", "/sys/fs/cgroup/", "cpu.max", "/data/cpu.max", ""]
        {
            assert!(!is_cpu_limit(other.as_bytes()), "{other}");
        }
    }
}
